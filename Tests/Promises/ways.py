"""Each way to send one command. All return what has come back as text, which is empty if the connection was refused."""

import base64
import contextlib
import http.client
import json
import socket
from dataclasses import dataclass

from clients import path_of
from processes import HOST, PATIENCE

UPGRADE = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}


@dataclass(frozen=True)
class Visitor:
    # With a colon, a user and a password; otherwise a token.
    login: str | None = None
    address: str = HOST
    forwarded: str | None = None

    def fields(self):
        fields = {"X-Forwarded-For": self.forwarded} if self.forwarded else {}
        if self.login:
            fields["Authorization"] = "Basic " + base64.b64encode(self.login.encode()).decode() if ":" in self.login else "Bearer " + self.login
        return fields


def send(port, visitor, path, body=None, fields=(), read=lambda response, _: response.read()):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=PATIENCE, source_address=(visitor.address, 0))) as connection:
        try:
            connection.request("POST" if body else "GET", path, body, visitor.fields() | dict(fields))
            response = connection.getresponse()
        except ConnectionError:
            return None, ""
        return response.status, read(response, connection.sock).decode() if response.status < 300 else ""


def by_websocket(gate, visitor, words):
    def exchange(response, connection):
        message = json.dumps(words).encode()
        connection.sendall(bytes([0x81, 0x80 + len(message)]) + bytes(4) + message)
        length = response.fp.read(2)[1]
        return response.fp.read(int.from_bytes(response.fp.read(2), "big") if length == 126 else length)

    return send(gate.http_port, visitor, "/.json", fields=UPGRADE, read=exchange)[1]


def by_events(gate, visitor, words):
    def first_event(response, _):
        lines = (response.readline() for _ in range(9))
        return next(line for line in lines if line.startswith((b"data:", b"{")))

    return send(gate.http_port, visitor, path_of(*words), fields={"Accept": "text/event-stream"}, read=first_event)[1]


def by_resp(gate, visitor, words):
    login = f"AUTH {visitor.login.removeprefix(':')}\r\n" if visitor.login else "PING\r\n"
    try:
        with socket.create_connection((HOST, gate.resp_port), PATIENCE, (visitor.address, 0)) as connection:
            connection.sendall(f"{login}{' '.join(words)}\r\nQUIT\r\n".encode())
            return connection.makefile().read()
    except ConnectionError:
        return ""


HTTP_WAYS = {
    "path": lambda gate, visitor, words: send(gate.http_port, visitor, path_of(*words))[1],
    "JSON": lambda gate, visitor, words: send(gate.http_port, visitor, "/", json.dumps(words))[1],
    "/pipeline": lambda gate, visitor, words: send(gate.http_port, visitor, "/pipeline", json.dumps([words]))[1],
    "/multi-exec": lambda gate, visitor, words: send(gate.http_port, visitor, "/multi-exec", json.dumps([words]))[1],
    "WebSocket": by_websocket,
    "events": by_events,
}
