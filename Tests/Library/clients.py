"""Clients for RESP2, RESP3 and HTTP with one interface. Errors, silence and a closed connection are replies like any other."""

import base64
import http.client
import json
import socket
import urllib.parse
from dataclasses import dataclass

from processes import HOST, PATIENCE

RESP2, RESP3, HTTP = "resp2", "resp3", "http"
RESP = (RESP2, RESP3)
PROTOCOLS = (*RESP, HTTP)


@dataclass(frozen=True)
class Error:
    text: str
    status: int | None = None


@dataclass(frozen=True)
class NoReply:
    why: str


SILENCE, CLOSED = NoReply("silence"), NoReply("closed")


class Push(list):
    """A message that RESP3 marks as not being a reply."""


def is_error(reply, *words):
    """Whether the reply is an error, and begins with one of the words if any are given."""
    return isinstance(reply, Error) and (not words or reply.text.partition(" ")[0] in words)


def verdict(reply):
    """NOMASTER or UNKNOWN if the reply says so in the way of its protocol."""
    if is_error(reply) and reply.status:
        return {503: "NOMASTER", 504: "UNKNOWN"}.get(reply.status)
    return reply.text.partition(" ")[0] if is_error(reply, "NOMASTER", "UNKNOWN") else None


def encoded(commands):
    parts = []
    for command in commands:
        parts.append(b"*%d\r\n" % len(command))
        for word in command:
            data = word if isinstance(word, bytes) else str(word).encode()
            parts += [b"$%d\r\n" % len(data), data, b"\r\n"]
    return b"".join(parts)


class Client:
    patience = PATIENCE

    def call(self, *command):
        self.send(*command)
        return self.receive()

    def must(self, *command):
        """Runs a command of the set-up."""
        reply = self.call(*command)
        assert not isinstance(reply, Error | NoReply), f"{str(command)[:200]}: {reply}"
        return reply

    def transaction(self, *commands):
        self.send_transaction(*commands)
        return self.receive_transaction()

    def receive(self):
        self.socket.settimeout(self.patience)
        try:
            return self.read_reply()
        except TimeoutError:
            return SILENCE
        except ConnectionError:
            return CLOSED


class RESPClient(Client):
    def __init__(self, port, host=HOST):
        self.socket = socket.create_connection((host, port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = bytearray()
        self.pushes = []

    def close(self):
        self.socket.close()

    def logged_in(self, login):
        """Returns the client, after its AUTH if there is a login."""
        if login:
            self.must("AUTH", *login)
        return self

    def select(self, database):
        self.must("SELECT", database)

    def send(self, *command):
        self.send_all([command])

    def send_all(self, commands):
        self.socket.settimeout(max(PATIENCE, self.patience))
        try:
            self.socket.sendall(encoded(commands))
        except ConnectionError:
            return  # The next receive reports it.

    def pipeline(self, *commands):
        self.send_all(commands)
        return [self.receive() for _ in commands]

    def send_transaction(self, *commands):
        self.send_all([["MULTI"], *commands, ["EXEC"]])
        self.queued = len(commands)

    def receive_transaction(self):
        """Returns the reply to EXEC."""
        for _ in range(self.queued + 1):
            if isinstance(reply := self.receive(), NoReply):
                return reply
        return self.receive()

    def message(self):
        """The next message of a subscription or of tracking."""
        if self.pushes:
            return self.pushes.pop(0)
        return super().receive()

    def receive(self):
        for _ in range(100_000):
            if not isinstance(reply := super().receive(), Push):
                return reply
            self.pushes.append(reply)
        raise AssertionError("endless pushes")

    def read_reply(self):
        while (end := self.input.find(b"\r\n")) < 0:
            self.fill()
        kind, line = chr(self.input[0]), self.take(end)[1:]
        if kind == "_" or (kind in "$*" and line == "-1"):
            return None
        if kind in "$=":
            return self.take(int(line))[4 if kind == "=" else 0 :]
        if kind in "*~>":
            return (Push if kind == ">" else list)(self.read_reply() for _ in range(int(line)))
        if kind == "%":
            return {self.read_reply(): self.read_reply() for _ in range(int(line))}
        return {"+": str, "-": Error, ":": int, "(": int, ",": float, "#": "t".__eq__}[kind](line)

    def take(self, count):
        while len(self.input) < count + 2:
            self.fill()
        text = self.input[:count].decode("latin-1")
        del self.input[: count + 2]
        return text

    def fill(self):
        data = self.socket.recv(65536)
        if not data:
            raise ConnectionResetError
        self.input += data


class HTTPClient(Client):
    """One keep-alive connection, which is never opened again."""

    def __init__(self, port, login=None, host=HOST):
        self.connection = http.client.HTTPConnection(host, port, timeout=PATIENCE)
        self.connection.connect()
        self.connection.auto_open = False
        self.socket = self.connection.sock
        self.database = None
        self.headers = {"Authorization": "Basic " + base64.b64encode(":".join(login).encode()).decode()} if login else {}

    def close(self):
        self.connection.close()

    def select(self, database):
        self.database = database

    def request(self, method, path, body=None, headers=()):
        self.socket.settimeout(PATIENCE)
        self.connection.request(method, path, body, self.headers | dict(headers))

    def post(self, path, value):
        self.request("POST", path, json.dumps(value).encode(), {"Content-Type": "application/json"})

    def send(self, *command):
        if self.database is None:
            self.post("/", words(command))
        else:
            self.request("GET", path_of(self.database, *command))

    def pipeline(self, *commands):
        self.post("/pipeline", [words(command) for command in commands])
        replies = self.receive()
        return replies if isinstance(replies, list) else [replies] * len(commands)

    def send_transaction(self, *commands):
        self.post("/multi-exec", [words(command) for command in commands])

    def receive_transaction(self):
        return self.receive()

    def follow(self, *command):
        """Turns the connection into a stream of events."""
        self.request("GET", path_of(*command), headers={"Accept": "text/event-stream"})
        self.stream = self.connection.getresponse()
        assert self.stream.status == 200, self.stream.read()

    def read_reply(self):
        response = self.connection.getresponse()
        body = json.loads(response.read())
        return [reply_in(part, response.status) for part in body] if isinstance(body, list) else reply_in(body, response.status)


def words(command):
    return [str(word) for word in command]


def path_of(*parts):
    return "".join("/" + urllib.parse.quote(word, safe="").replace(".", "%2E") for word in words(parts))


def reply_in(answer, status):
    """Reads both forms of an answer: {"result": …} for a JSON command, and {"GET": …} for a path."""
    ((name, value),) = answer.items()
    if name == "error":
        return Error(value["message"] if isinstance(value, dict) else value, status)
    if name != "result" and isinstance(value, list) and value and isinstance(value[0], bool):
        return value[1] if value[0] else Error(value[1], status)
    return value
