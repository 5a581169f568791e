"""What the SDKs of Upstash and other web applications send."""

import base64
import contextlib
import gzip
import http.client
import json
import socket

from clinic import alone
from matrix import expect, expect_equal
from processes import HOST, PATIENCE

TOKEN = "a+b/c-secret="
BINARY = b"\x89PNG\xff\x00"


def connect(gate):
    return contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE))


def ask(cell, path, value=None, headers=None, gate=None, token=TOKEN):
    """Returns the response with its parsed body. A `value` that is not bytes is sent as JSON."""
    body = value if isinstance(value, bytes | None) else json.dumps(value).encode()
    with connect(gate or cell.gate({"http.token": TOKEN})) as connection:
        connection.request("POST" if body else "GET", path, body, ({"Authorization": f"Bearer {token}"} if token else {}) | (headers or {}))
        response = connection.getresponse()
        text = response.read()
        response.value = json.loads(gzip.decompress(text) if response.getheader("Content-Encoding") == "gzip" else text)
        return response


@alone()
def test_null_refuses_its_command_alone(cell):
    key = cell.key()
    expect_equal(ask(cell, "/", ["SET", key, None]).status, 400, "the status")
    results = ask(cell, "/pipeline", [["INCR", key], ["INCR", None], ["INCR", key]]).value
    expect(results[0::2] == [{"result": 1}, {"result": 2}] and "null" in results[1]["error"], results)
    expect_equal(ask(cell, "/multi-exec", [["INCR", key], ["INCR", None]]).status, 400, "the status of a transaction")
    expect_equal([cell.stored(key), cell.stored("null")], ["2", None], "the values")


@alone()
def test_token_in_the_query_may_be_encoded(cell):
    statuses = [ask(cell, f"/ping?_token={token}", token=None).status for token in (TOKEN, "a%2Bb%2Fc-secret%3D", "a%2Bb")]
    expect_equal(statuses, [200, 200, 401], "the statuses")


@alone()
def test_url_may_end_with_a_slash(cell):
    answers = [ask(cell, path, [["INCR", cell.key()]]).value for path in ("//pipeline", "//multi-exec")]
    expect_equal(answers, [[{"result": 1}], [{"result": 2}]], "the answers")


@alone()
def test_expiry_in_the_query_is_never_dropped(cell):
    key, plain = cell.key(), {"gate": cell.gate(), "token": None}
    ask(cell, f"/SET/{key}?EX=100", b"value", **plain)
    expect(0 < cell.home.master.direct.must("TTL", key) <= 100, "the key does not expire")
    refused = [ask(cell, f"/HSET/{key}:hash/field/1?EX=100", **plain), ask(cell, f"/hset/{key}:hash/field/1?EX=100")]
    refused.append(ask(cell, "/?EX=100", ["SET", f"{key}:json", "1"]))
    expect_equal([response.status for response in refused], [400, 400, 400], "the statuses")
    expect_equal(cell.home.master.direct.must("EXISTS", f"{key}:hash", f"{key}:json"), 0, "the number of keys without an expiry")


@alone()
def test_json_command_keeps_binary_data_or_says_so(cell):
    key = cell.key()
    ask(cell, f"/set/{key}", BINARY)
    encoded = {"result": base64.b64encode(BINARY).decode()}
    for path, value, expected in [("/", ["GET", key], encoded), ("/pipeline", [["GET", key]], [encoded]), (f"/get/{key}", None, encoded)]:
        expect_equal(ask(cell, f"{path}?encoding=base64", value).value, expected, f"the answer at {path}")
        expect_equal(ask(cell, path, value).getheader("X-Mastergate-Encoding"), "utf-8-replaced", f"the header at {path}")


@alone()
def test_json_command_is_compressed(cell):
    key, text = cell.key(), "text " * 20_000
    ask(cell, "/", ["SET", key, text])
    one = {"result": text}
    # The last answer is so long that it comes in chunks.
    for path, value, expected in [("/", ["GET", key], one), ("/multi-exec", [["GET", key]], [one]), ("/pipeline", [["GET", key]] * 40, [one] * 40)]:
        response = ask(cell, path, value, {"Accept-Encoding": "gzip"})
        expect(response.getheader("Content-Encoding") == "gzip" and response.value == expected, f"{path}: {response.getheaders()}")


@alone()
def test_second_line_of_a_message_is_no_message(cell):
    with connect(cell.gate({"http.token": TOKEN})) as connection:
        connection.request("GET", f"/subscribe/{cell.name}", None, {"Authorization": f"Bearer {TOKEN}", "Accept": "text/event-stream"})
        stream = connection.getresponse()
        expect(stream.readline().startswith(b"data: subscribe") and stream.readline() == b"\n", "the subscription is not confirmed")
        ask(cell, "/", ["PUBLISH", cell.name, "one\nmessage,other,two"])
        lines = [stream.readline().decode() for _ in range(3)]
        # The SDK takes each line that begins with "data: " for a message. A browser joins the lines.
        expect_equal(lines, [f"data: message,{cell.name},one\n", "data:message,other,two\n", "\n"], "the lines")


@alone()
def test_refusal_arrives_behind_a_large_body(cell):
    expect_equal(ask(cell, "/set/key", b"x" * (32 << 20), token="wrong").status, 401, "the status")


def call_over_websocket(gate, token, command):
    with socket.create_connection((HOST, gate.http_port), timeout=PATIENCE) as connection, connection.makefile("rb") as answers:
        fields = f"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}=="
        connection.sendall(f"GET /.json HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n{fields}\r\n\r\n".encode())
        expect(any(answers.readline() == b"\r\n" for _ in range(30)), "the head does not end")
        message = json.dumps(command).encode()
        connection.sendall(bytes([0x81, 0x80 | len(message), 0, 0, 0, 0]) + message)
        return json.loads(answers.read(answers.read(2)[1]))


@alone()
def test_url_of_a_token_only_selects_the_database(cell):
    url, key = {"connection_string": "redis://ignored/3"}, cell.key()
    file = cell.scene.workspace.folder / "selecting-tokens.json"
    file.write_text(json.dumps({"selecting": url, "confined": url | {"rights": "db=3"}}))
    gate = cell.own_gate({"http.tokens": str(file)})

    def status(token, *command):
        return ask(cell, "/", command, gate=gate, token=token).status

    script = ["EVAL", "return redis.call('INCR', KEYS[1])", 1, key]
    expect_equal([status("selecting", *script), status("selecting", "SCAN", 0)], [200, 200], "the statuses of a script and of SCAN")
    expect_equal([call_over_websocket(gate, "selecting", ["INCR", key]), cell.stored(key)], [{"INCR": 2}, None], "the values in 3 and in 0")
    batches = [ask(cell, path, [["INCR", key]], gate=gate, token="selecting").value for path in ("/pipeline", "/multi-exec")]
    expect_equal([*batches, cell.stored(key)], [[{"result": 3}], [{"result": 4}], None], "a pipeline and a transaction in 3, and the value in 0")
    others = [["MOVE", key, 0], ["COPY", key, key, "DB", 0], ["SWAPDB", 0, 3], ["FLUSHALL"], ["SELECT", 0]]
    expect_equal([command for command in others if status("selecting", *command) == 200], [], "the commands that reach another database")
    expect(status("confined", *script) != 200, "db= lets a script run")
