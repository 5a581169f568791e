"""Records what a plain Redis does at each step of a sequence."""

import contextlib
from dataclasses import dataclass

from processes import wait_until

from judge.court import contents
from judge.frames import QUEUED, SILENCE, Connection

# Shows any surplus reply, in whatever state the connection is.
ENDING = ["RESET", "ECHO end"]


@dataclass
class Record:
    index: int
    step: str
    replies: list
    # Those that the first connection has received, whoever sent the step.
    messages: list
    # The records of the commands that were queued before this step. None outside a transaction.
    queued: list | None

    @property
    def is_of_peer(self):
        return self.step.startswith("peer ")


def record(court, sequence):
    """The records and the final data. There are no records if Redis itself breaks the protocol."""
    server = court.reference
    server.direct.must("FLUSHALL")
    records = []
    queued = None
    with contextlib.closing(Connection(server.port, 0.05)) as client, contextlib.closing(Connection(server.port, 0.05)) as peer:
        server.direct.must("PING")
        for index, step in enumerate([*sequence, *ENDING]):
            sender = peer if step.startswith("peer ") else client
            sender.send(*court.words(step))
            await_replies(server, step)
            for connection in {client, sender}:
                while connection.has_input() and connection.read():
                    pass
            if SILENCE in sender.replies or (queued is not None and step in ("CLIENT REPLY OFF", "CLIENT REPLY SKIP")):
                return [], set()
            records.append(Record(index, step, sender.replies, client.messages, queued if sender is client else None))
            sender.replies = []
            client.messages = []
            if client.is_closed:
                break
            if sender is client:
                queued = queued_after(records[-1])
    return records, contents(server)


def await_replies(server, step):
    """Redis has one thread. After two turns of its loop, it has written all that it has to say, so silence needs no timer."""
    server.direct.must("PING")
    if step.startswith(("B", "XREAD", "WAIT", "FLUSH")):
        wait_until(lambda: server.info("clients")["blocked_clients"] == "0", "the command has ended")
    server.direct.must("PING")


def queued_after(last):
    reply = " ".join(map(str, last.replies))
    if last.queued is None:
        return [] if (last.step, reply) == ("MULTI", "+OK") else None
    if last.step.startswith("EXEC") or reply == "+RESET" or (last.step, reply) == ("DISCARD", "+OK"):
        return None
    return [*last.queued, last] if last.replies == [QUEUED] else last.queued
