"""Sends a sequence through Mastergate, and yields where the outcome differs from that of the plain Redis."""

import contextlib
import itertools
from dataclasses import dataclass

from processes import eventually

from judge.allowed import ALLOWED, Respite
from judge.canonical import canonical
from judge.court import contents
from judge.frames import CLOSED, Connection, Frame
from judge.reference import Recorder

WITH_RESPITE = {entry.step for entry in ALLOWED if isinstance(entry, Respite)}


@dataclass(frozen=True)
class Difference:
    # The step, after "in MULTI: " for its reply in a transaction, and after "in EXEC: " for its part of the result.
    # Or one of "messages", "data" and "mirror".
    subject: str
    expected: str
    actual: str
    # The steps that had been sent, joined by "; ".
    history: str
    # The place of the step in its sequence.
    index: int

    def __str__(self):
        return f"{self.subject}\n    Redis:      {self.expected[:200]}\n    Mastergate: {self.actual[:200]}"


class Comparison:
    def __init__(self, court, names, sequence, records, is_pipelined, patience):
        self.court = court
        self.names = names
        self.sequence = sequence
        self.is_pipelined = is_pipelined
        self.patience = patience
        self.records = records
        self.sent = []
        self.client = Connection(court.gate.resp_port, patience, court.login)
        self.peer = Connection(court.gate.resp_port, patience, court.login)

    def close(self):
        """Lets the rest of an abandoned pipeline run, so that it cannot reach the next sequence."""
        if len(self.sent) < len(self.records):
            self.client.send_all([["RESET"], ["QUIT"]])
            for _ in range(1000):
                if not self.client.read():
                    break
        self.client.close()
        self.peer.close()

    def difference(self, subject, expected, actual, index=None):
        index = len(self.sequence) if index is None else index
        return Difference(subject, self.names.abbreviate(expected), self.names.abbreviate(actual), "; ".join(self.sent), index)

    def batches(self, records):
        if not self.is_pipelined:
            return [[entry] for entry in records]
        groups = itertools.groupby(records, lambda entry: (entry.is_of_peer, entry.index < len(self.sequence)))
        return [list(group) for _, group in groups]

    def differences(self, data):
        for batch in self.batches(self.records):
            self.send(batch)
            yield from self.compare_batch(batch)
            self.court.replicate()
        yield from self.surplus_messages()
        yield from self.compare_data(data)

    def sender(self, batch):
        return self.peer if batch[0].is_of_peer else self.client

    def send(self, batch):
        self.sender(batch).send_all([self.names.words(entry.step) for entry in batch])

    def compare_batch(self, batch):
        for entry in batch:
            self.sent.append(entry.step)
            replies = self.sender(batch).take_replies(len(entry.replies))
            # Redis closes the connection behind some errors.
            if entry.replies[len(replies) :] == [CLOSED]:
                replies += self.sender(batch).take_replies(1)
            yield from self.compare_replies(entry, replies)
        if any(entry.step in WITH_RESPITE for entry in batch):
            self.court.let_masters_see_closes()
        yield from self.missing_messages(batch)

    def compare_replies(self, entry, replies):
        if entry.step == "EXEC" and entry.queued and is_result(entry.replies, entry.queued) and is_result(replies, entry.queued):
            for queued, expected, actual in zip(entry.queued, entry.replies[0].parts, replies[0].parts, strict=True):
                yield from self.compare("in EXEC: ", queued, [expected], [actual])
            return
        if entry.step.startswith("SCAN 0") and replies and not self.is_pipelined:
            replies = [self.finish_scan(entry.step, replies[0])]
        yield from self.compare("" if entry.queued is None else "in MULTI: ", entry, entry.replies, replies)

    def compare(self, context, entry, expected, actual):
        expected = canonical(entry.step, expected)
        actual = canonical(entry.step, actual)
        if expected != actual and entry.step == "CLIENT INFO" and "db=" in expected and "db=" in actual:
            for wanted in expected.split():
                name = wanted.partition("=")[0] + "="
                found = next((field for field in actual.split() if field.startswith(name)), "nothing")
                if wanted not in actual.split():
                    yield self.difference(context + entry.step, wanted, found, entry.index)
        elif expected != actual:
            yield self.difference(context + entry.step, expected, actual, entry.index)

    def finish_scan(self, step, reply):
        """Joins the pages of several masters."""
        keys = ()
        for _ in range(20):
            if len(reply.parts) != 2:
                break
            cursor, page = reply.parts
            keys += page.parts
            if cursor.value == "0":
                return Frame(reply.kind, (cursor, Frame(page.kind, keys)))
            self.client.send("SCAN", cursor.value, *self.names.words(step)[2:])
            (reply,) = self.client.take_replies(1)
        return reply

    def due_messages(self, batch):
        """Redis broadcasts invalidations at the end of a turn of its loop. A RESET in the same pipeline has ended the tracking by then."""
        messages = []
        for place, entry in enumerate(batch):
            is_cut_off = any(later.step == "RESET" for later in batch[place + 1 :]) and self.is_broadcasting_at(entry)
            messages += [message for message in entry.messages if not (is_cut_off and is_invalidation_of_key(message))]
        return messages

    def is_broadcasting_at(self, moment):
        """Whether the client's last accepted choice of tracking, up to that record, is BCAST."""
        is_broadcasting = False
        for entry in self.records:
            is_accepted = not any(reply.kind == "-" for reply in entry.replies)
            if is_accepted and entry.step.startswith(("CLIENT TRACKING O", "RESET")):
                is_broadcasting = "BCAST" in entry.step
            if entry.index >= moment.index:
                break
        return is_broadcasting

    def missing_messages(self, batch):
        messages = self.due_messages(batch)
        for index, message in enumerate(messages):
            # Redis joins the invalidations of one turn of its loop.
            is_joined = message.startswith("invalidate") and message in messages[:index]
            if not is_joined and not self.client.take_message(message):
                yield self.difference("messages", message, "closed" if self.client.is_closed else "silence")

    def surplus_messages(self):
        invalidations = {message for entry in self.records for message in entry.messages if message.startswith("invalidate")}
        for message in self.client.messages:
            if message not in invalidations:
                yield self.difference("messages", "nothing", message)

    def compare_data(self, data):
        yield from self.compare_entries("data", self.court.placed(data), self.court.stored())
        if self.court.layout.has_mirror:
            mirror = self.court.layout.mirror.master
            if not eventually(lambda: contents(mirror) == data, self.patience):
                yield from self.compare_entries("mirror", data, contents(mirror))

    def compare_entries(self, subject, expected, actual):
        if expected != actual:
            yield self.difference(subject, ascii(sorted(expected - actual)), ascii(sorted(actual - expected)))


def is_invalidation_of_key(message):
    return message.startswith("invalidate") and message != "invalidate all"


def is_result(replies, queued):
    return len(replies) == 1 and replies[0].kind == "*" and len(replies[0].parts) == len(queued)


def first_difference(court, sequence, is_pipelined, patience, is_passed_over):
    names = court.names()
    court.reference.direct.must("FLUSHALL")
    records = Recorder(court.reference, names, court.login).record(sequence)
    if not records:
        return None
    data = contents(court.reference)
    court.empty()
    with contextlib.closing(Comparison(court, names, sequence, records, is_pipelined, patience)) as comparison:
        return next((difference for difference in comparison.differences(data) if not is_passed_over(difference)), None)
