"""The checker accepts what one Redis could have done, and names each way of breaking it."""

import pytest

from . import checker
from .checker import Outcome, Write


def write(element="", number=0, at=0, client="one", outcome="acknowledged"):
    return Write(client, Outcome(outcome), at, at + 0.5, element, number)


def names(findings):
    return " ".join(finding.anomaly for finding in findings)


PUSHES = {
    "in order": ([write("a", 1), write("b", 2, at=1)], "ab", ""),
    "concurrent": ([write("a", 2), write("b", 1, client="two")], "ba", ""),
    "unknown and absent": ([write("a", outcome="unknown")], "", ""),
    "unknown and late": ([write("a", outcome="unknown"), write("b", 1, at=1)], "ba", ""),
    "refused and absent": ([write("a", outcome="refused")], "", ""),
    "missing": ([write("a", 1), write("b", 1, at=1)], "b", "lost"),
    "twice": ([write("a", 2)], "aa", "doubled"),
    "unknown and twice": ([write("a", outcome="unknown")], "aa", "doubled"),
    "refused and present": ([write("a", outcome="refused")], "a", "ghost"),
    "aborted and present": ([write("a", outcome="empty")], "a", "ghost"),
    "never sent": ([], "a", "ghost"),
    "against the pipeline": ([write("a", 2), write("b", 1)], "ba", "reordered"),
    "against the clock": ([write("a", 2), write("b", 1, at=1, client="two")], "ba", "reordered"),
    "against the reply": ([write("a", 2)], "a", "reordered"),
    "unknown and early": ([write("a", 2), write("b", outcome="unknown")], "ba", "reordered"),
}
COUNTERS = {
    "exact": ([write(number=1), write(number=2)], 2, ""),
    "unknown and counted": ([write(outcome="unknown"), write(number=2)], 2, ""),
    "unknown and not counted": ([write(outcome="unknown"), write(number=1)], 1, ""),
    "too low": ([write(number=1), write(number=2)], 1, "lost"),
    "loss hidden by an unknown": ([write(number=1), write(number=1, at=1), write(outcome="unknown")], 2, "lost"),
    "too high": ([write(number=2)], 2, "doubled"),
    "refused and counted": ([write(outcome="refused")], 1, "ghost"),
    "backwards": ([write(number=2), write(number=1, at=1, client="two")], 2, "reordered"),
}
POPS = {
    "received": ([write("a"), write(outcome="empty")], "a", ""),
    "unknown and taken": ([write(outcome="unknown")], "a", ""),
    "undone": ([write("a")], "", "lost"),
    "received twice": ([write("a"), write("a", client="two")], "a", "doubled"),
    "empty and taken": ([write(outcome="empty"), write(outcome="unknown")], "ab", "ghost"),
}


@pytest.mark.parametrize(("history", "elements", "wanted"), PUSHES.values(), ids=PUSHES)
def test_pushes(history, elements, wanted):
    assert names(checker.check_pushes(history, elements)) == wanted


@pytest.mark.parametrize(("history", "value", "wanted"), COUNTERS.values(), ids=COUNTERS)
def test_counter(history, value, wanted):
    assert names(checker.check_counter(history, value)) == wanted


@pytest.mark.parametrize(("history", "taken", "wanted"), POPS.values(), ids=POPS)
def test_pops(history, taken, wanted):
    assert names(checker.check_pops(history, taken)) == wanted


@pytest.mark.parametrize(("elements", "count", "wanted"), [("a", 1, ""), ("a", 0, "torn"), ("", 0, "lost")])
def test_pairs(elements, count, wanted):
    assert names(checker.check_pairs([write("a", 1)], elements, count)) == wanted


def test_every_client_must_write_again():
    history = [write(at=5), write(at=1, client="two"), write(at=5, client="two", outcome="refused")]
    assert names(checker.check_resumed(history, ["one"], since=4)) == ""
    assert names(checker.check_resumed(history, ["one", "two", "silent"], since=4)) == "stuck stuck"


def test_refusals_do_not_end_a_pause():
    assert checker.longest_pause([write(), write(at=2, outcome="refused"), write(at=5), write(at=6)]) == 5


def test_only_later_writes_of_a_direct_client_must_survive():
    history = [write("early"), write("kept", at=2), write("refused", at=3, outcome="refused"), write("late", at=4)]
    assert [finding.evidence.element for finding in checker.check_survival(history, ["kept"], since=1)] == ["late"]
