"""A client that sends at a fixed rate over one connection, whatever comes back, as the libraries of Node, Java and .NET do."""

import collections
import contextlib
import socket
import threading
import time

from clients import NoReply, RESPClient, encoded, path_of
from ways import UPGRADE

PAUSE_SECONDS = 0.02
ROUNDS_MAX = 20_000
PADDING = "x" * 1000


class FramedClient(RESPClient):
    """Reads replies as a Redis client does, from frames of another protocol."""

    def __init__(self, port):
        super().__init__(port)
        self.frames = self.socket.makefile("rb")

    def close(self):
        self.frames.close()
        super().close()

    def read_bytes(self, count):
        data = self.frames.read(count)
        if len(data) < count:
            raise ConnectionResetError
        return data


class WebSocketClient(FramedClient):
    TEXT, BINARY = 1, 2

    def __init__(self, port):
        super().__init__(port)
        fields = "".join(f"{name}: {value}\r\n" for name, value in UPGRADE.items())
        self.socket.sendall(f"GET /.raw HTTP/1.1\r\nHost: localhost\r\n{fields}\r\n".encode())
        head = [*iter(self.frames.readline, b"\r\n")]
        assert b" 101 " in head[0], head

    def send_all(self, commands):
        message = encoded(commands)
        self.socket.sendall(bytes([0x80 | self.BINARY, 0x80 | 126]) + len(message).to_bytes(2, "big") + bytes(4) + message)

    def fill(self):
        first, length = self.read_bytes(2)
        payload = self.read_bytes(int.from_bytes(self.read_bytes(2), "big") if length == 126 else length)
        if first & 0x0F in (self.TEXT, self.BINARY):
            self.input += payload


class HTTP2Client(FramedClient):
    """Each command has a stream of its own. The replies are given in the order of the commands."""

    DATA, HEADERS, RESET, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
    END_STREAM, END_HEADERS = 1, 4
    STREAMS_MAX = 100

    def __init__(self, port):
        super().__init__(port)
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send_frame(self.SETTINGS, 0, 0, b"")
        self.send_frame(self.WINDOW_UPDATE, 0, 0, (1 << 30).to_bytes(4, "big"))
        self.next_stream = 1
        self.awaited = collections.deque()
        self.unsent = collections.deque()
        self.bodies = collections.defaultdict(bytes)
        self.ended = set()
        self.lock = threading.Lock()

    def send_frame(self, kind, flags, stream, payload):
        self.socket.sendall(len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload)

    @staticmethod
    def literal(text):
        """RFC 7541, sections 5.1 and 5.2, for up to 16 KB."""
        rest = len(text) - 127
        return bytes([len(text)] if rest < 0 else [127, rest & 127 | 128, rest >> 7]) + text.encode()

    def send_all(self, commands):
        with self.lock:
            self.unsent += commands
            while self.unsent and len(self.awaited) < self.STREAMS_MAX:
                fields = {":method": "GET", ":scheme": "http", ":authority": "localhost", ":path": path_of(*self.unsent.popleft()) + ".raw"}
                block = b"".join(b"\0" + self.literal(name) + self.literal(value) for name, value in fields.items())
                self.awaited.append(self.next_stream)
                self.send_frame(self.HEADERS, self.END_STREAM | self.END_HEADERS, self.next_stream, block)
                self.next_stream += 2

    def fill(self):
        head = self.read_bytes(9)
        kind, flags, stream = head[3], head[4], int.from_bytes(head[5:], "big")
        payload = self.read_bytes(int.from_bytes(head[:3], "big"))
        if kind == self.RESET:
            raise ConnectionResetError
        if kind == self.DATA:
            self.bodies[stream] += payload
        if kind in (self.DATA, self.HEADERS) and flags & self.END_STREAM:
            self.ended.add(stream)
        while self.awaited and self.awaited[0] in self.ended:
            body = self.bodies.pop(self.awaited.popleft())
            # The gateway's own errors are JSON in any format.
            self.input += b"-%s\r\n" % body.strip() if body.startswith(b"{") else body
        self.send_all([])


def subscriber(gate):
    client = gate.client()
    client.must("HELLO", 3)
    client.send("SUBSCRIBE", "steady")
    client.message()
    return client


WAYS = {
    "resp": lambda gate: gate.client(),
    "subscriber": subscriber,
    "websocket": lambda gate: WebSocketClient(gate.http_port),
    "http2": lambda gate: HTTP2Client(gate.http_port),
}


class SteadyClient:
    """In each round it reads its key, and then writes the number of the round there."""

    def __init__(self, gate, way, key):
        self.client = WAYS[way](gate)
        # The master stays away until all cells of the stage are ready, and the test has a limit of its own.
        self.client.patience = ROUNDS_MAX * PAUSE_SECONDS
        self.key = key
        # The rounds that are due, and the two replies of each one that is answered.
        self.rounds = 0
        self.replies = []
        self.extra_rounds = 0
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.keep_sending, self.keep_reading)]
        for thread in self.threads:
            thread.start()

    def burst(self, byte_count):
        """Sends so much at once, beside its steady flow."""
        self.extra_rounds += byte_count // len(PADDING)

    def keep_sending(self):
        began = time.monotonic()
        with contextlib.suppress(OSError):
            while self.rounds < ROUNDS_MAX and not self.stopping.wait(PAUSE_SECONDS / 2):
                due = int((time.monotonic() - began) / PAUSE_SECONDS) + self.extra_rounds
                first, self.rounds = self.rounds, max(self.rounds, due)
                for number in range(first, self.rounds):
                    self.client.send_all([["GET", self.key], ["SET", self.key, f"{number}{PADDING}"]])

    def keep_reading(self):
        while len(self.replies) < ROUNDS_MAX:
            self.replies.append((self.client.receive(), self.client.receive()))
            if any(isinstance(reply, NoReply) for reply in self.replies[-1]):
                return

    def close(self):
        self.stopping.set()
        with contextlib.suppress(OSError):
            self.client.socket.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join(RESPClient.patience)
        self.client.close()
