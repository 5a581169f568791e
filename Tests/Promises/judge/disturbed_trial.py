"""Takes many sequences through one plot of disturbances, and shortens those that differ from the plain Redis."""

import collections
import itertools

from processes import PATIENCE, eventually

from judge.court import contents
from judge.crossings import CLOSE, TRACKING_STANDS, is_disturbance
from judge.disturbed_comparison import WAITING, DisturbedComparison
from judge.disturbed_reference import DisturbedRecorder
from judge.trial import SHORT_WAIT, kind_of

# Each of these kinds adds dozens of sequences to two more runs.
SHORTENED_MAX = 16


class DisturbedTrial:
    def __init__(self, court, disturbances, plot, allowances, losses):
        self.court = court
        self.disturbances = disturbances
        self.plot = plot
        # No step can be left out and tried again, so only those after which the comparison can go on.
        self.allowances = [allowance for allowance in allowances if allowance.same_state]
        self.losses = losses
        self.numbers = itertools.count()
        self.patience = PATIENCE
        # One report for each kind of difference.
        self.findings = {}

    def judge(self, crossings):
        kinds = collections.defaultdict(list)
        for crossing, difference in zip(crossings, self.run(crossings), strict=True):
            if difference:
                kinds[disturbed_kind(difference)].append((crossing, difference))
        examples = {kind: min(found, key=length) for kind, found in kinds.items()}
        if examples:
            # Printed first, in case the servers do not survive the shortening.
            print(*(report(*example) for example in examples.values()), sep="\n")
            examples |= self.shorten(dict(list(examples.items())[:SHORTENED_MAX]))
        self.findings = {kind: f"{len(kinds[kind])} times: {report(*example)}" for kind, example in examples.items()}

    def run(self, crossings):
        """The first difference of each, or None."""
        self.court.reference.direct.must("FLUSHALL")
        self.court.empty()
        comparisons = {}
        runs = {}
        found = {}

        def advance(places):
            for place in places:
                comparisons[place].wait_at_most(self.patience)
                outcome = next((each for each in runs[place] if each is WAITING or not self.is_allowed(each)), None)
                if outcome is WAITING:
                    continue
                found[place] = outcome
                del runs[place]
                comparisons[place].close()
                if outcome and "silence" in outcome.actual:
                    # The cell has failed, and each further silence would take the whole patience.
                    self.patience = SHORT_WAIT

        for moment, disturbance in enumerate([*self.plot, None]):
            for place, crossing in enumerate(crossings):
                if crossing.start == moment:
                    comparisons[place] = self.begin(crossing)
                    runs[place] = comparisons[place].proceed()
                    advance([place])
            if runs:
                with self.disturbances.during(disturbance):
                    advance(list(runs))
                advance(list(runs))
        in_data = self.data_differences(comparisons)
        return [found[place] or in_data.get(place) for place in range(len(crossings))]

    def begin(self, crossing):
        names = self.court.names(f"{next(self.numbers)}:")
        records = DisturbedRecorder(self.court.reference, names, self.court.login, self.losses).record(crossing.sequence)
        assert records, f"the plain Redis has not answered {crossing.sequence}"
        return DisturbedComparison(self.court, names, crossing.sequence, records, crossing.is_pipelined, self.patience)

    def is_allowed(self, difference):
        return any(allowance.covers(difference) for allowance in self.allowances)

    def data_differences(self, comparisons):
        """After the whole plot, so that a write shows however late it has run."""
        data = contents(self.court.reference)
        found = self.compare_keys(comparisons, "data", self.court.placed(data), self.court.stored())

        def at_mirror():
            return self.compare_keys(comparisons, "mirror", data, contents(self.court.layout.mirror.master))

        if self.court.layout.has_mirror and not eventually(lambda: at_mirror().keys() <= found.keys(), self.patience):
            return at_mirror() | found
        return found

    def compare_keys(self, comparisons, subject, expected, actual):
        missing = by_key(expected - actual)
        surplus = by_key(actual - expected)
        found = {}
        for key in sorted({*missing, *surplus}):
            place = next((place for place, comparison in comparisons.items() if comparison.names.abbreviate(key) != key), None)
            assert place is not None, f"no sequence has written {key}"
            owner = comparisons[place]
            (difference,) = owner.compare_entries(f"{subject} {owner.names.abbreviate(key)}", missing[key], surplus[key])
            if not self.is_allowed(difference):
                found[place] = difference
        return found

    def shorten(self, examples):
        """One run finds the steps that can go alone. A second one leaves out more and more of those together."""
        singles = [(kind, [place]) for kind, (crossing, _) in examples.items() for place in removable(crossing.sequence)]
        needless = collections.defaultdict(list)
        for kind, places, _ in self.recurring(examples, singles):
            needless[kind] += places
        groups = [(kind, places[first:]) for kind, places in needless.items() for first in range(len(places))]
        shortest = dict(examples)
        for kind, _, example in self.recurring(examples, groups):
            shortest[kind] = min(shortest[kind], example, key=length)
        return shortest

    def recurring(self, examples, omissions):
        """The omissions of steps after which the same kind of difference comes again."""
        crossings = [without(examples[kind][0], places) for kind, places in omissions]
        for (kind, places), crossing, difference in zip(omissions, crossings, self.run(crossings), strict=True):
            if difference and disturbed_kind(difference) == kind:
                yield kind, places, (crossing, difference)


def by_key(entries):
    keys = collections.defaultdict(set)
    for entry in entries:
        *_, key, _, _ = entry
        keys[key].add(entry)
    return keys


def disturbed_kind(difference):
    if CLOSE in difference.history.split("; "):
        return "after a departure"
    return "not queued" if difference.expected == "+QUEUED" else kind_of(difference)


def removable(sequence):
    """Without its PING or its HELLO, a sequence can differ for another reason."""
    return [place for place, step in enumerate(sequence) if not is_disturbance(step) and step not in (CLOSE, "PING", TRACKING_STANDS, "HELLO 3")]


def without(crossing, places):
    return crossing._replace(sequence=[step for place, step in enumerate(crossing.sequence) if place not in places])


def length(example):
    return len(example[0].sequence)


def report(crossing, difference):
    return f"{difference}\n    {'Pipelined:' if crossing.is_pipelined else 'Sequence: '}  {'; '.join(crossing.sequence)}"
