"""A comparison that stops at each disturbance, so that one disturbance serves many sequences."""

import dataclasses
import itertools

from judge.allowed import ALLOWED, Silencer
from judge.comparison import Comparison
from judge.crossings import CLOSE, HOLDS, is_disturbance
from judge.disturbed_reference import given_up
from judge.frames import Connection

# Among the differences: the comparison waits for a disturbance to begin, or to end.
WAITING = object()
SILENCING = {entry.step for entry in ALLOWED if isinstance(entry, Silencer)}


class DisturbedComparison(Comparison):
    def close(self):
        self.client.close()
        self.peer.close()

    def wait_at_most(self, patience):
        self.patience = patience
        self.client.patience = patience
        self.peer.patience = patience

    def batches(self, records):
        batches = []
        for is_alone, group in itertools.groupby(records, lambda entry: is_disturbance(entry.step) or entry.step == CLOSE):
            entries = list(group)
            batches += [[entry] for entry in entries] if is_alone else super().batches(entries)
        return batches

    def proceed(self):
        batches = self.batches(self.records)
        while batches:
            batch = batches.pop(0)
            if is_disturbance(batch[0].step):
                yield from self.live_through(batch, batches)
            else:
                self.send(batch)
                yield from self.compare_batch(batch)
        yield from self.surplus_messages()

    def live_through(self, disturbance, batches):
        """Takes the first of the remaining batches, if that is sent during the disturbance."""
        yield WAITING
        if disturbance[0].step not in HOLDS or not batches or is_disturbance(batches[0][0].step):
            yield WAITING
            yield from self.compare_batch(disturbance)
            return
        held = batches.pop(0)
        if held[0].step == CLOSE:
            yield from self.depart()
            return
        self.send(held)
        yield WAITING
        if any(entry.step in SILENCING for entry in held):
            disturbance = [dataclasses.replace(disturbance[0], messages=[])]
        yield from self.compare_batch(disturbance)
        yield from self.compare_batch(held)

    def depart(self):
        self.client.send_all([self.names.words(self.sequence[place]) for place in given_up(self.sequence)])
        self.client.close()
        self.sent.append(CLOSE)
        yield WAITING
        self.client = Connection(self.court.gate.resp_port, self.patience, self.court.login)
