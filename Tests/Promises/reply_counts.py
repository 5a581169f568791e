"""Counts the replies of a plain server to one request. No timer decides: a reply ends where the reply to the next request begins."""

import io
import select

from processes import wait_until

ONCE = "1 reply"
UNANSWERED = "no reply"
# These block their client only until a thread of the server has done the work.
THREADED = ("flush", "vadd", "vsim")
BEGINNING = b"$9\r\nbeginning\r\n"
END = b"$7\r\nthe end\r\n"


class ReplyCounter:
    def __init__(self, server):
        self.server = server
        self.client = server.connect()

    def close(self):
        self.client.close()

    def outcome(self, preparation, request):
        """ONCE, or what the request has got instead."""
        self.client.send_all([*preparation, ["ECHO", "beginning"], request, ["RESET"], ["ECHO", "the end"]])
        ending = wait_until(self.read, f"the server has handled {request}")
        if ending != END:
            self.reconnect()
            return ending
        replies = self.client.input.partition(BEGINNING)[2].removesuffix(END).removesuffix(b"+RESET\r\n")
        self.client.input.clear()
        return describe(replies)

    def read(self):
        while select.select([self.client.socket], [], [], 0.002)[0]:
            try:
                self.client.fill()
            except ConnectionError:
                return "a closed connection"
            if self.client.input.endswith(END):
                return END
        return UNANSWERED if self.is_blocked() else None

    def is_blocked(self):
        clients = self.server.direct.must("CLIENT", "LIST").splitlines()
        return any("flags=b" in line and not line.partition(" cmd=")[2].lower().startswith(THREADED) for line in clients)

    def reconnect(self):
        self.server.direct.must("CLIENT", "KILL", "TYPE", "normal")
        self.client.close()
        self.client = self.server.connect()


def describe(replies):
    stream = io.BytesIO(replies)
    count = 0
    try:
        while stream.tell() < len(replies):
            skip_value(stream)
            count += 1
    except ValueError:
        return "a malformed reply"
    return {0: UNANSWERED, 1: ONCE}.get(count, f"{count} replies")


def skip_value(stream):
    line = stream.readline()
    kind = line[:1]
    if not line.endswith(b"\r\n") or kind not in b"+-:,(#_$=!*~>%":
        raise ValueError(line)
    if kind in b"$=!" and (length := int(line[1:])) >= 0 and stream.read(length + 2)[length:] != b"\r\n":
        raise ValueError(line)
    if kind in b"*~>%":
        for _ in range(int(line[1:]) * (2 if kind == b"%" else 1)):
            skip_value(stream)
