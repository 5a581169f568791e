"""Compares what clients were told with the data that are left. It does no input or output."""

import itertools
import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum, auto


class Outcome(StrEnum):
    ACKNOWLEDGED = auto()
    # A normal reply that says that nothing has changed: a pop without an element, or a transaction whose watched key has changed.
    EMPTY = auto()
    # The client was told that the write did not run.
    REFUSED = auto()
    # It may have run, once.
    UNKNOWN = auto()


class Anomaly(StrEnum):
    LOST = auto()
    DOUBLED = auto()
    REORDERED = auto()
    GHOST = auto()
    TORN = auto()
    STUCK = auto()


@dataclass(frozen=True)
class Write:
    client: str
    outcome: Outcome
    # In seconds of one clock. The writes of a pipeline share both.
    began: float
    ended: float
    # The unique element that was pushed or popped.
    element: str = ""
    # What the reply has given as the length of the list or the value of the counter.
    number: int = 0
    error: str = ""

    def __str__(self) -> str:
        told = self.error or self.number or self.outcome
        return f"{self.element or 'a write'} by {self.client}, from {self.began:.3f} to {self.ended:.3f} s, told {told}"


@dataclass(frozen=True)
class Finding:
    anomaly: Anomaly
    evidence: Write | str


# The writes of each client are in the order in which it has sent them.
History = Sequence[Write]


def having(outcome: Outcome, history: History) -> list[Write]:
    return [write for write in history if write.outcome is outcome]


def check_pushes(history: History, elements: Sequence[str]) -> Iterator[Finding]:
    """Each element is there as often as its outcome allows, and behind those that were acknowledged or pipelined before it."""
    copies = Counter(elements)
    for write in history:
        count = copies[write.element]
        if count > 1:
            yield Finding(Anomaly.DOUBLED, write)
        if count == 0 and write.outcome is Outcome.ACKNOWLEDGED:
            yield Finding(Anomaly.LOST, write)
        if count > 0 and write.outcome in (Outcome.REFUSED, Outcome.EMPTY):
            yield Finding(Anomaly.GHOST, write)
    for element in sorted(copies.keys() - {write.element for write in history}):
        yield Finding(Anomaly.GHOST, f"nobody has sent {element}")
    places = {element: place for place, element in enumerate(elements, 1) if copies[element] == 1}
    yield from check_order([(write, places[write.element]) for write in history if write.element in places])


def check_survival(history: History, elements: Sequence[str], since: float) -> Iterator[Finding]:
    """Each acknowledged element is there whose write has begun after `since`."""
    stored = set(elements)
    for write in having(Outcome.ACKNOWLEDGED, history):
        if write.began >= since and write.element not in stored:
            yield Finding(Anomaly.LOST, write)


def check_order(placed: Sequence[tuple[Write, int]]) -> Iterator[Finding]:
    """Takes the writes in the order of the history, each with its place in the data. One with an unknown outcome may run late."""
    first_end_behind = math.inf
    first_turn_behind: dict[str, int] = {}
    for turn, (write, place) in sorted(enumerate(placed), key=lambda item: -item[1][1]):
        own_turn = first_turn_behind.get(write.client, turn)
        if first_end_behind < write.began or own_turn < turn or write.number not in (0, place):
            yield Finding(Anomaly.REORDERED, write)
        if write.outcome is Outcome.ACKNOWLEDGED:
            first_end_behind = min(first_end_behind, write.ended)
            first_turn_behind[write.client] = min(own_turn, turn)


def check_pairs(history: History, elements: Sequence[str], count: int) -> Iterator[Finding]:
    """Each write has pushed an element and raised a counter, as one step."""
    yield from check_pushes(history, elements)
    if count != len(elements):
        yield Finding(Anomaly.TORN, f"the list has {len(elements)} elements, and its counter is {count}")


def check_counter(history: History, value: int) -> Iterator[Finding]:
    acknowledged = having(Outcome.ACKNOWLEDGED, history)
    # If a number was given out again, the earlier increment has been undone.
    owners = {write.number: write for write in sorted(acknowledged, key=lambda write: write.ended)}
    lost = [write for write in acknowledged if write.number > value or owners[write.number] is not write]
    yield from (Finding(Anomaly.LOST, write) for write in lost)
    if not lost:
        yield from check_order([(write, write.number) for write in acknowledged])
    most = len(acknowledged) + len(having(Outcome.UNKNOWN, history))
    if value > most:
        # Increments look alike, so a refused one that ran cannot be told from a second run.
        yield Finding(Anomaly.DOUBLED if value > len(history) else Anomaly.GHOST, f"the counter is {value}, and at most {most} increments ran")


def check_pops(history: History, taken: Sequence[str]) -> Iterator[Finding]:
    """`taken` is the list to which the pops have moved their elements."""
    unclaimed = set(taken)
    received = set()
    for write in having(Outcome.ACKNOWLEDGED, history):
        if write.element in received:
            yield Finding(Anomaly.DOUBLED, write)
        elif write.element not in unclaimed:
            yield Finding(Anomaly.LOST, write)
        received.add(write.element)
        unclaimed.discard(write.element)
    doubts = len(having(Outcome.UNKNOWN, history))
    if len(unclaimed) > doubts:
        yield Finding(Anomaly.GHOST, f"no client has received {sorted(unclaimed)}, and only {doubts} pops are in doubt")


def check_resumed(history: History, clients: Iterable[str], since: float) -> Iterator[Finding]:
    served = {write.client for write in having(Outcome.ACKNOWLEDGED, history) if write.began >= since}
    last = {write.client: write for write in history}
    for client in clients:
        if client not in served:
            yield Finding(Anomaly.STUCK, last.get(client, f"{client} has had no reply"))


def longest_pause(history: History) -> float:
    """The longest time between two acknowledgements."""
    moments = sorted(write.ended for write in having(Outcome.ACKNOWLEDGED, history))
    return max((later - earlier for earlier, later in itertools.pairwise(moments)), default=0)
