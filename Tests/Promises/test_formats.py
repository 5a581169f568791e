"""Each format of Mastergate's own dialect gives the right value, or an error. Python's parsers read the answers back."""

import base64
import contextlib
import gzip
import http.client
import io
import json
import random
import socket
import struct
from urllib.parse import quote
from xml.etree import ElementTree

from clinic import alone
from matrix import expect, expect_equal
from processes import HOST, PATIENCE

TOKEN = "a-long-token-for-files"
PAGE = "http://app.example"
SEPARATOR = b"~|~"
TEXTS = [b"", b"a", b"12", b" ", b'"', b"\\", b"\\udc80", b"<", b"&amp;", b"]]>", b"\t", b"\r", b"\n", b"\0", b"\x1b"]
UNICODE = [text.encode() for text in ("\xe9", "\u20ac", "\u2028", "\ufffd", "\uffff", "\U0001f600")]
NO_UTF8 = [b"\xff", b"\x80", b"\xc3", b"\xed\xa0\x80", b"\xed\xb2\x80", b"\xf4\x90\x80\x80"]
REPLY_COUNT = 200


def ask(gate, path, headers=None, method="GET", body=None):
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        response.body = response.read()
        return response


def drawn_value(draw, depth):
    kind = draw.choice(["string", "string", "integer", "nil", "list"] if depth < 3 else ["string"])
    if kind == "list":
        return [drawn_value(draw, depth + 1) for _ in range(draw.randrange(5))]
    if kind == "string":
        return b"".join(draw.choices(draw.choice([TEXTS, TEXTS + UNICODE, TEXTS + UNICODE + NO_UTF8]), k=draw.randrange(4)))
    return draw.randrange(-(2**40), 2**40) if kind == "integer" else None


def in_lua(value):
    if isinstance(value, list):
        return "{" + ",".join(map(in_lua, value)) + "}"
    if isinstance(value, bytes):
        return "'" + "".join(f"\\{byte:03}" for byte in value) + "'"
    return "false" if value is None else str(value)


def generated(cell, seed, ending):
    """Yields replies of a script that are not nil, each with the body that shows it."""
    draw = random.Random(seed)
    for _ in range(REPLY_COUNT):
        value = drawn_value(draw, depth=0)
        if value is not None:
            yield value, ask(cell.gate(), f"/EVAL/{quote('return ' + in_lua(value))}/0{ending}").body


def from_json(value):
    if isinstance(value, list):
        return [from_json(element) for element in value]
    return value.encode(errors="surrogateescape") if isinstance(value, str) else value


def from_xml(element):
    if element.tag == "array":
        return [from_xml(child) for child in element]
    if element.tag == "string":
        text = (element.text or "").encode()
        return base64.b64decode(text) if element.get("encoding") == "base64" else text
    return {"integer": int, "nil": lambda _: None}[element.tag](element.text)


def from_resp(stream):
    line = stream.readline()
    kind, number = line[:1], int(line[1:])
    if kind == b":":
        return number
    if kind == b"*":
        return [from_resp(stream) for _ in range(number)]
    return None if number < 0 else stream.read(number + 2)[:-2]


def places(value):
    if isinstance(value, list):
        return [place for element in value for place in places(element)]
    return [b"%d" % value if isinstance(value, int) else value or b""]


@alone()
def test_json_reads_back(cell):
    for value, body in generated(cell, 1, ".json"):
        expect_equal(from_json(json.loads(body.decode())["EVAL"]), value, "the value")


@alone()
def test_raw_reads_back(cell):
    for value, body in generated(cell, 2, ".raw"):
        expect_equal(from_resp(io.BytesIO(body)), value, "the value")


@alone()
def test_text_reads_back(cell):
    for value, body in generated(cell, 3, f".txt?sep={quote(SEPARATOR)}"):
        expect_equal(body.split(SEPARATOR), places(value) or [b""], "the elements")


@alone()
def test_xml_reads_back(cell):
    for value, body in generated(cell, 4, ".xml"):
        is_document = isinstance(value, bytes) and value.lstrip(b" \t\r\n").startswith(b"<")
        expect_equal(body if is_document else from_xml(ElementTree.fromstring(body)[0]), value, "the value")


@alone()
def test_text_has_a_line_for_each_element(cell):
    one, none, other = (cell.key(name) for name in ("one", "none", "other"))
    cell.home.master.direct.must("MSET", one, 1, other, 23)
    path = f"/MGET/{one}/{none}/{other}"
    bodies = [ask(cell.gate(), path + ending).body for ending in (".txt", ".txt?sep=,", ".txt?sep=", ".bin", "?type=text/csv")]
    expect_equal(bodies, [b"1\n\n23", b"1,,23", b"123", b"123", b"1\n\n23"], "the bodies")
    cell.home.master.direct.must("SET", one, "two\nlines")
    expect_equal(ask(cell.gate(), f"{path}.txt").status, 406, "the status of a list that would look longer")


@alone()
def test_json_never_damages_a_value(cell):
    key = cell.key()
    cell.home.master.direct.must("RPUSH", key, b"\x89PNG\xff")
    read = ask(cell.gate(), f"/LINDEX/{key}/0")
    expect(read.status == 406 and b"?encoding=base64" in read.body, read.body)
    expect_equal(from_json(json.loads(ask(cell.gate(), f"/LPOP/{key}").body)["LPOP"]), b"\x89PNG\xff", "the popped value")


@alone()
def test_option_is_never_stored_or_dropped(cell):
    key = cell.key()
    cell.home.master.direct.must("SET", key, "old")
    statuses = [ask(cell.gate(), path, method="POST", body=b"").status for path in (f"/SET/{key}?XX", f"/APPEND/{key}/more?NX")]
    expect_equal([statuses, cell.stored(key)], [[400, 400], "old"], "the statuses and the value")


@alone()
def test_download_is_not_resumed_in_another_value(cell):
    key = cell.key()
    cell.home.master.direct.must("SET", key, "first value")
    rest = {"Range": "bytes=5-", "If-Match": ask(cell.gate(), f"/GET/{key}.bin").getheader("ETag")}
    expect(ask(cell.gate(), f"/GET/{key}.bin", rest).body.endswith(b" value"), "the unchanged value is refused")
    cell.home.master.direct.must("SET", key, "other bytes")
    expect_equal(ask(cell.gate(), f"/GET/{key}.bin", rest).status, 412, "the status")


@alone()
def test_write_does_not_run_without_its_condition(cell):
    key = cell.key()
    cell.home.master.direct.must("SET", key, "old")
    conditions = [{"If-Match": '"other"'}, {"If-None-Match": "*"}, {"Content-Range": "bytes 3-5/6"}]
    statuses = [ask(cell.gate(), f"/SET/{key}", condition, "PUT", b"new").status for condition in conditions]
    expect_equal([statuses, cell.stored(key)], [[400] * 3, "old"], "the statuses and the value")


@alone()
def test_element_of_a_listed_page_may_only_read(cell):
    gate, key = cell.gate({"http.cors_origins": [PAGE]}), cell.key()
    cell.home.master.direct.must("SET", key, "old")
    image = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors", "Sec-Fetch-Dest": "image", "Referer": f"{PAGE}/"}
    read = ask(gate, f"/GET/{key}.png", image)
    expect_equal([read.body, read.getheader("Cross-Origin-Resource-Policy")], [b"old", "cross-origin"], "the image")
    refused = [ask(gate, f"/SET/{key}/new", image), ask(gate, f"/GET/{key}.png", image | {"Referer": f"{PAGE}.org/"})]
    expect_equal([[response.status for response in refused], cell.stored(key)], [[405, 403], "old"], "the statuses and the value")


@alone()
def test_only_a_value_that_shrinks_is_compressed(cell):
    key, noise, accept = cell.key(), random.Random(5).randbytes(60_000), {"Accept-Encoding": "gzip"}
    cell.home.master.direct.must("SET", key, noise)
    expect(ask(cell.gate(), f"/GET/{key}.bin", accept).body == noise, "the noise is changed")
    text = b"A line of text.\n" * 2000
    cell.home.master.direct.must("APPEND", key, text)
    expect(gzip.decompress(ask(cell.gate(), f"/GET/{key}.bin", accept).body) == noise + text, "the text behind the noise is changed")


@alone()
def test_token_gets_a_file(cell):
    key = cell.key()
    cell.home.master.direct.must("SET", key, b"\x89PNG\xff")
    answer = ask(cell.gate({"http.token": TOKEN}), f"/get/{key}?type=image/png&filename=logo.png&_token={TOKEN}")
    expect_equal([answer.body, answer.getheader("Content-Type")], [b"\x89PNG\xff", "image/png"], "the file")
    expect("logo.png" in answer.getheader("Content-Disposition"), "the file has no name")


@alone()
def test_backlog_of_large_entries_reaches_a_prompt_reader(cell):
    gate, key, count = cell.gate({"client.output_limit": "8mb"}), cell.key(), 150
    cell.home.master.direct.pipeline(*(["XADD", key, f"{number}-1", "text", "x" * 200_000] for number in range(count)))
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE)) as connection:
        connection.request("GET", f"/XREAD/STREAMS/{key}/0", headers={"Accept": "text/event-stream"})
        ids = (line.split()[1].decode() for line in connection.getresponse() if line.startswith(b"id: "))
        wanted = ["0", *(f"{number}-1" for number in range(count))]
        received = [next(ids, None) for _ in wanted]
    cell.home.master.direct.must("DEL", key)
    expect_equal(received, wanted, "the events of one connection")


@alone()
def test_many_streams_of_large_entries_stay_within_memory_max(cell):
    gate, keys = cell.own_gate({"memory.max": "64mb"}), [cell.key(f"stream{number}") for number in range(100)]
    cell.home.master.direct.pipeline(*(["XADD", key, "1-1", "text", "x" * 1_000_000] for key in keys))
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE)) as connection:
        connection.request("GET", "/XREAD/STREAMS/" + "/".join(keys) + "/0" * len(keys), headers={"Accept": "text/event-stream"})
        names = (line.split()[1].decode() for line in connection.getresponse() if line.startswith(b"event: "))
        received = [next(names, None) for _ in keys]
        cell.home.master.direct.must("XADD", keys[7], "2-1", "text", "last")
        received.append(next(names, None))
    cell.home.master.direct.must("DEL", *keys)
    expect_equal(received, [*keys, keys[7]], "the streams of the events")


@alone()
def test_http2_announces_no_head_that_nghttp2_would_refuse(cell):
    empty_settings, head_size = b"\0\0\0\4\0\0\0\0\0", 6
    with socket.create_connection((HOST, cell.gate().http_port), PATIENCE) as connection, connection.makefile("rb") as frames:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + empty_settings)
        length = int.from_bytes(frames.read(9)[:3], "big")
        expect_equal(dict(struct.iter_unpack(">HI", frames.read(length)))[head_size], 64 << 10, "the announced size")
