"""Records what a plain Redis does at each step of a sequence."""

from dataclasses import dataclass

from processes import wait_until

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


class Recorder:
    """Serves one sequence. The patience is for the rest of a reply that has begun."""

    def __init__(self, server, names, login, patience=0.05):
        self.login = login
        self.server = server
        self.names = names
        self.client = Connection(server.port, patience, login)
        self.peer = Connection(server.port, patience, login)
        self.queued = None
        server.direct.must("PING")

    def record(self, sequence):
        """There are no records if Redis itself breaks the protocol."""
        records = []
        try:
            for index, step in enumerate([*sequence, *ENDING]):
                sender = self.peer if step.startswith("peer ") else self.client
                self.run(sender, step)
                if SILENCE in sender.replies or (self.queued is not None and step in ("CLIENT REPLY OFF", "CLIENT REPLY SKIP")):
                    return []
                records.append(Record(index, step, sender.replies, self.client.messages, self.queued if sender is self.client else None))
                sender.replies = []
                self.client.messages = []
                if self.client.is_closed:
                    break
                if sender is self.client:
                    self.queued = queued_after(records[-1])
        finally:
            self.client.close()
            self.peer.close()
        return records

    def run(self, sender, step):
        sender.send(*self.names.words(step))
        self.collect(sender, step)

    def collect(self, sender, step):
        await_replies(self.server, step)
        for connection in {self.client, sender}:
            while connection.has_input() and connection.read():
                pass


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
