"""A client that writes through one instance of Mastergate, or past them all, and notes what it is told."""

import http.client
import itertools
import random
import time
from collections.abc import Callable
from typing import Any

from clients import HTTP, RESP2, RESP3, Error, HTTPClient, NoReply, RESPClient, is_error, verdict
from namespaces import Host

from .checker import Outcome, Write
from .topologies import HTTP_PORT, MASTER_NAME

REFUSALS = ("NOMASTER", "NOREPLICAS", "EXECABORT", "READONLY", "LOADING", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN")
NOT_SENT = NoReply("not sent")

Connection = RESPClient | HTTPClient


def outcome_of(reply: object) -> Outcome:
    if reply == NOT_SENT or is_error(reply, *REFUSALS) or verdict(reply) == "NOMASTER":
        return Outcome.REFUSED
    if isinstance(reply, Error | NoReply):
        return Outcome.UNKNOWN
    return Outcome.EMPTY if reply is None else Outcome.ACKNOWLEDGED


class Recorder:
    def __init__(self, name: str, proxy: Host, protocol: str, seed: float, origin: float) -> None:
        self.name = f"{name}/{protocol}/{proxy.name}"
        self.proxy = proxy
        self.protocol = protocol
        self.chance = random.Random(seed)
        self.origin = origin
        self.numbers = itertools.count(1)
        self.connection: Connection | None = None

    def new_element(self) -> str:
        return f"{self.name}#{next(self.numbers)}"

    def write(self, elements: list[str], send: Callable[[Connection], list[Any]]) -> list[Write]:
        """`send` returns a reply for each element. Of a transaction, the last reply counts."""
        began = time.monotonic() - self.origin
        replies = self.exchange(send, len(elements))
        ended = time.monotonic() - self.origin
        if any(isinstance(reply, NoReply) for reply in replies):
            self.disconnect()
        writes = []
        for element, whole in zip(elements, replies, strict=True):
            reply = whole[-1] if isinstance(whole, list) else whole
            popped = reply if isinstance(reply, str) else ""
            number = reply if isinstance(reply, int) else 0
            error = str(reply) if isinstance(reply, Error | NoReply) else ""
            writes.append(Write(self.name, outcome_of(reply), began, ended, element or popped, number, error))
        return writes

    def exchange(self, send: Callable[[Connection], list[Any]], count: int) -> list[Any]:
        try:
            connection = self.connection or self.connect()
        except OSError:
            return [NOT_SENT] * count
        try:
            return send(connection)
        except (OSError, http.client.HTTPException) as error:
            return [NoReply(type(error).__name__)] * count

    def connect(self) -> Connection:
        self.connection = HTTPClient(HTTP_PORT, host=self.proxy.ip) if self.protocol == HTTP else RESPClient(self.proxy.port, self.proxy.ip)
        if self.protocol == RESP3 and not isinstance(self.connection.call("HELLO", 3), dict):
            raise ConnectionRefusedError
        return self.connection

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


class DirectRecorder(Recorder):
    """Asks a sentinel for the master whenever it connects, as a client library does."""

    def __init__(self, name: str, sentinels: list[Host], seed: float, origin: float) -> None:
        super().__init__(name, sentinels[0], RESP2, seed, origin)
        self.sentinels = sentinels

    def connect(self) -> Connection:
        master = self.chance.choice(self.sentinels).call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME)
        if not isinstance(master, list):
            raise ConnectionRefusedError
        self.connection = RESPClient(int(master[1]), master[0])
        return self.connection
