"""A RESP connection that keeps the type of each value, and separates replies from messages."""

import socket
from typing import NamedTuple

from clients import RESPClient

MESSAGES = ("message", "pmessage", "smessage", "invalidate")


class Frame(NamedTuple):
    # The byte with which RESP marks the type.
    kind: str
    value: str | tuple

    def __str__(self):
        if isinstance(self.value, tuple):
            return f"{self.kind}[{' '.join(map(str, self.value))}]"
        return self.kind + self.value

    @property
    def parts(self):
        return self.value if isinstance(self.value, tuple) else ()

    @property
    def is_message(self):
        return bool(self.parts) and self.parts[0].value in MESSAGES


SILENCE = Frame("", "silence")
CLOSED = Frame("", "closed")
QUEUED = Frame("+", "QUEUED")


class Connection(RESPClient):
    def __init__(self, port, patience, login=None):
        super().__init__(port)
        self.logged_in(login)
        self.patience = patience
        self.replies = []
        # As text, with one invalidation for each key.
        self.messages = []
        self.is_closed = False

    def has_input(self):
        if self.is_closed:
            return False
        self.socket.setblocking(False)
        try:
            if not self.input:
                self.socket.recv(1, socket.MSG_PEEK)
        except BlockingIOError:
            return False
        except ConnectionError:
            pass
        return True

    def read(self):
        """Adds one frame to the replies or the messages. Returns whether more can be expected."""
        self.socket.settimeout(self.patience)
        try:
            frame = self.read_frame()
        except TimeoutError:
            frame = SILENCE
        except ConnectionError:
            frame = CLOSED
            self.is_closed = True
        if frame.is_message:
            self.keep_message(frame)
        else:
            self.replies.append(frame)
        return frame not in (SILENCE, CLOSED)

    def take_replies(self, count):
        """Stops early at an error, which replaces all confirmations of a subscription."""
        while len(self.replies) < count and not any(reply.kind == "-" for reply in self.replies) and self.read():
            pass
        taken = self.replies[:count]
        del self.replies[:count]
        return taken

    def take_message(self, message):
        while message not in self.messages:
            if not self.read():
                self.replies.pop()
                return False
        self.messages.remove(message)
        return True

    def keep_message(self, frame):
        if frame.parts[0].value == "invalidate":
            self.messages += [f"invalidate {key}" for key in frame.parts[1].parts or ["all"]]
        else:
            self.messages.append(str(frame))

    def read_frame(self):
        while (end := self.input.find(b"\r\n")) < 0:
            self.fill()
        line = self.take(end)
        kind = line[0]
        text = line[1:]
        if kind not in "$=*~>%" or text == "-1":
            return Frame(kind, text)
        if kind in "$=":
            return Frame(kind, self.take(int(text)))
        parts = []
        while len(parts) < int(text) * (2 if kind == "%" else 1):
            part = self.read_frame()
            # Redis before 7.2 writes pushes into the middle of the reply to EXEC.
            if part.kind == ">" and part.is_message:
                self.keep_message(part)
            else:
                parts.append(part)
        return Frame(kind, tuple(parts))
