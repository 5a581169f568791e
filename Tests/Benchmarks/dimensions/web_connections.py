"""The dimensions of HTTP/2, WebSockets, event streams and the admin port."""

import json

from clients import HTTPClient, RESPClient, encoded
from steady import HTTP2Client, WebSocketClient

from dimensions.trial import SINGLE, Dimension, Trial, expect, expect_confirmations
from dimensions.web_requests import REPEATS, UNCHANGED_ELEMENTS, extra_fields, fetch, store_list

FRAGMENT_BYTES = 1024
FINAL, MASKED = 0x80, 0x80


def http2_frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def post_by_http2(client: HTTP2Client, path: str, parts: list[bytes], fields: dict[str, str]) -> object:
    """Each part of the body is one frame. All go in one write, because the number of reads would otherwise depend on the timing."""
    stream = client.next_stream
    client.next_stream += 2
    client.awaited.append(stream)
    fields = {":method": "POST", ":scheme": "http", ":authority": "localhost", ":path": path} | fields
    block = b"".join(b"\0" + client.literal(name) + client.literal(value) for name, value in fields.items())
    frames = [http2_frame(client.HEADERS, client.END_HEADERS, stream, block)]
    frames += [http2_frame(client.DATA, 0, stream, part) for part in parts]
    client.socket.sendall(b"".join(frames) + http2_frame(client.DATA, client.END_STREAM, stream, b""))
    return client.receive()


# 10 N bytes must fit into the first window of a stream.
@Dimension(2000)
def http2_frames(trial: Trial) -> None:
    client = trial.keep(HTTP2Client(trial.gate.http_port))
    with trial.measured():
        expect(post_by_http2(client, "/APPEND/key.raw", [b"x"] * trial.size, {}), trial.size)


@Dimension(200)
def http2_streams(trial: Trial) -> None:
    client = trial.keep(HTTP2Client(trial.gate.http_port))
    with trial.measured():
        expect(client.pipeline(*(["INCR", key] for key in trial.names())), [1] * trial.size)


@Dimension(9)
def http2_headers(trial: Trial) -> None:
    client = trial.keep(HTTP2Client(trial.gate.http_port))
    with trial.measured():
        for number in range(5 * REPEATS):
            expect(post_by_http2(client, "/APPEND/key.raw", [b"x"], extra_fields(trial, number)), number + 1)


def websocket_frame(first_byte: int, payload: bytes) -> bytes:
    """For up to 64 KB. A mask of zeros leaves the payload as it is."""
    length = bytes([MASKED | len(payload)]) if len(payload) < 126 else bytes([MASKED | 126]) + len(payload).to_bytes(2, "big")
    return bytes([first_byte]) + length + bytes(4) + payload


class LongMessageClient(WebSocketClient):
    """Sends each command as a message in fragments, and reads frames of any length."""

    def send_all(self, commands: list[list[object]]) -> None:
        frames = []
        for command in commands:
            message = encoded([command])
            for start in range(0, len(message), FRAGMENT_BYTES):
                end = start + FRAGMENT_BYTES
                frames.append(websocket_frame((self.BINARY if start == 0 else 0) | (FINAL if end >= len(message) else 0), message[start:end]))
        self.socket.sendall(b"".join(frames))

    def fill(self) -> None:
        first_byte, length = self.read_bytes(2)
        if length >= 126:
            length = int.from_bytes(self.read_bytes(2 if length == 126 else 8), "big")
        payload = self.read_bytes(length)
        if first_byte & 0x0F <= self.BINARY:
            self.input += payload


@Dimension(UNCHANGED_ELEMENTS)
def elements_by_websocket(trial: Trial) -> None:
    elements = store_list(trial)
    client = trial.keep(LongMessageClient(trial.gate.http_port))
    with trial.measured():
        expect(client.call("LRANGE", "list", 0, -1), elements)


@Dimension(1500)
def websocket_fragments(trial: Trial) -> None:
    client = trial.keep(LongMessageClient(trial.gate.http_port))
    value = b"x" * (trial.size * FRAGMENT_BYTES)
    with trial.measured():
        expect(client.call("APPEND", "key", value), len(value))


@Dimension(200)
def websocket_subscriptions(trial: Trial) -> None:
    client = trial.keep(LongMessageClient(trial.gate.http_port))
    names = trial.names()
    with trial.measured():
        for command in ("subscribe", "unsubscribe"):
            client.send_all([[command, name] for name in names])
            expect_confirmations(client, command, names)


def next_event(client: HTTPClient) -> list[object]:
    for _ in range(20):
        if (line := client.stream.readline()).startswith(b"data:"):
            event: list[object] = json.loads(line.removeprefix(b"data:"))["SUBSCRIBE"]
            return event
    raise AssertionError("the stream has no further event")


def follow_channels(trial: Trial, groups: list[list[str]]) -> None:
    """Each group of channels has a client, and each channel gets a message."""
    with trial.measured():
        clients = [trial.http() for _ in groups]
        for client, names in zip(clients, groups, strict=True):
            client.follow("SUBSCRIBE", *names)
            trial.callback(client.stream.close)
            expect(sorted(next_event(client)[:2] for _ in names), [["subscribe", name] for name in names])
        trial.masters[0].direct.pipeline(*(["PUBLISH", name, "news"] for names in groups for name in names))
        for client, names in zip(clients, groups, strict=True):
            expect([next_event(client) for _ in names], [["message", name, "news"] for name in names])


@Dimension(300)
def event_stream_channels(trial: Trial) -> None:
    follow_channels(trial, [trial.names()])


@Dimension(60)
def event_stream_clients(trial: Trial) -> None:
    follow_channels(trial, [[name] for name in trial.names()])


@Dimension(100)
def listed_clients(trial: Trial) -> None:
    """The admin port lists them, and behind a cluster Mastergate itself answers CLIENT LIST."""
    with trial.measured():
        clients = [trial.resp() for _ in range(trial.size)]
        for client in clients:
            expect(client.call("GET", "key"), None)
        trial.gate.command("CLIENTS")
        expect("clients" in trial.gate.admin("GET", "/?format=json"), True)
        listed = clients[0].must("CLIENT", "LIST").splitlines()
        if trial.topology != SINGLE:
            expect(len(listed), trial.size)


@Dimension(150, (SINGLE,), counts_main_thread=True, may_be_flat=True)
def admin_url(trial: Trial) -> None:
    path = "/livez?" + "&".join(["a=b"] * trial.size)
    with trial.measured():
        for _ in range(REPEATS):
            fetch(trial.keep(HTTPClient(trial.gate.admin_port)), path)


@Dimension(400, (SINGLE,), counts_main_thread=True)
def admin_idle_connections(trial: Trial) -> None:
    """Both sizes are far above the 64 connections that the port keeps."""
    with trial.measured():
        for _ in range(trial.size):
            trial.keep(RESPClient(trial.gate.admin_port))
        fetch(trial.keep(HTTPClient(trial.gate.admin_port)), "/livez")
