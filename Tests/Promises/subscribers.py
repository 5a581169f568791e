"""One interface for a subscriber over RESP, over an HTTP stream and over a WebSocket."""

import base64
import itertools
import json
import select

from clients import HTTP, PROTOCOLS, path_of
from processes import eventually, wait_until

WEBSOCKET = "websocket"
FRONTENDS = (*PROTOCOLS, WEBSOCKET)
UPGRADE = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": base64.b64encode(bytes(16))}
LAST_CHUNK = b"\r\n0\r\n\r\n"
# The other frames of these tests have only ASCII in them, and none is 0x88 bytes long.
CLOSE_FRAME = b"\x88"


class Subscriber:
    numbers = itertools.count()

    def __init__(self, cell, gate, command, name, frontend=None):
        self.frontend = frontend or cell.protocol
        client = cell.connect(gate, HTTP if self.frontend == WEBSOCKET else self.frontend)
        self.socket = client.socket
        self.received = bytearray()
        self.has_ended = False
        if self.frontend == WEBSOCKET:
            client.request("GET", "/.json", headers=UPGRADE)
            wait_until(lambda: self.has_received("\r\n\r\n"), "the WebSocket is open")
            self.send_frame(command, name)
        elif self.frontend == HTTP:
            client.request("GET", path_of(command, name), headers={"Accept": "text/event-stream"})
        else:
            client.send(command, name)
        wait_until(lambda: self.has_received(name), "the subscription is confirmed")

    def send_frame(self, *command):
        text = json.dumps(command).encode()
        self.socket.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)

    def poll(self):
        if not self.has_ended and select.select([self.socket], [], [], 0.01)[0]:
            try:
                data = self.socket.recv(65536)
            except ConnectionError:
                data = b""
            self.received += data
            self.has_ended = not data or self.received.endswith(LAST_CHUNK) or CLOSE_FRAME in data

    def has_received(self, text):
        self.poll()
        return text.encode() in self.received

    def hears(self, publisher, channel):
        """Publishes again and again, because what is published while a subscription moves may be lost."""
        text = f"news-{next(self.numbers)}-"

        def is_decided():
            publisher.call("PUBLISH", channel, text)
            return self.has_received(text) or self.has_ended

        eventually(is_decided)
        return text.encode() in self.received
