"""What the clients write. Each workload has keys of its own, on which every write leaves a trace."""

import dataclasses
import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from typing import Any

from clients import HTTP, NoReply

from . import checker
from .checker import Finding, Outcome, Write
from .recorder import NOT_SENT, Connection, Recorder
from .topologies import Shard, must

Step = Callable[[Recorder], None]


class Workload(ABC):
    def __init__(self, shard: Shard, round_number: int) -> None:
        self.shard = shard
        self.key = f"{shard.tag}{round_number}:{type(self).__name__.lower()}"
        self.second_key = f"{self.key}:second"
        self.writes: list[Write] = []

    @abstractmethod
    def write(self, client: Recorder) -> None: ...

    @abstractmethod
    def check(self) -> Iterator[Finding]:
        """Judges the history by what the master has now."""

    def steps(self) -> list[Step]:
        """Each is repeated by clients of its own."""
        return [self.write]

    def history(self) -> list[Write]:
        return list(self.writes)

    def stored_list(self, key: str) -> list[str]:
        return list(must(self.shard.master, "LRANGE", key, 0, -1))

    def stored_number(self, key: str) -> int:
        return int(must(self.shard.master, "GET", key) or 0)


def pipeline(connection: Connection, commands: list[list[str]]) -> list[Any]:
    replies = connection.pipeline(*commands) if len(commands) > 1 else [connection.call(*commands[0])]
    # What comes after a timeout would be the reply to an earlier command.
    answered = next((index for index, reply in enumerate(replies) if isinstance(reply, NoReply)), len(replies))
    return [replies[min(index, answered)] for index in range(len(replies))]


class Appends(Workload):
    def write(self, client: Recorder) -> None:
        elements = [client.new_element() for _ in range(client.chance.randint(1, 5))]
        self.writes.extend(client.write(elements, lambda connection: pipeline(connection, [["RPUSH", self.key, each] for each in elements])))

    def check(self) -> Iterator[Finding]:
        return checker.check_pushes(self.writes, self.stored_list(self.key))


class Increments(Workload):
    """Its clients come and go."""

    def write(self, client: Recorder) -> None:
        self.writes.extend(client.write([""], lambda connection: [connection.call("INCR", self.key)]))
        if client.chance.random() < 0.3:
            client.disconnect()

    def check(self) -> Iterator[Finding]:
        return checker.check_counter(self.writes, self.stored_number(self.key))


class Pairs(Workload):
    """Each write raises a counter and pushes an element."""

    def check(self) -> Iterator[Finding]:
        return checker.check_pairs(self.writes, self.stored_list(self.key), self.stored_number(self.second_key))


class Transactions(Pairs):
    def write(self, client: Recorder) -> None:
        element = client.new_element()
        send = self.watched if client.protocol != HTTP and client.chance.random() < 0.4 else self.plain
        self.writes.extend(client.write([element], lambda connection: [send(connection, element)]))

    def plain(self, connection: Connection, element: str) -> object:
        return connection.transaction(["INCR", self.second_key], ["RPUSH", self.key, element])

    def watched(self, connection: Connection, element: str) -> object:
        """The client does the adding, so the counter goes wrong if a conflict is overlooked."""
        watching, count = pipeline(connection, [["WATCH", self.second_key], ["GET", self.second_key]])
        if watching != "OK" or not isinstance(count, str | None):
            return NOT_SENT
        return connection.transaction(["SET", self.second_key, int(count or 0) + 1], ["RPUSH", self.key, element])


class Scripts(Pairs):
    TEXT = "redis.call('INCR', KEYS[2]) return redis.call('RPUSH', KEYS[1], ARGV[1])"

    def write(self, client: Recorder) -> None:
        element = client.new_element()
        self.writes.extend(client.write([element], lambda connection: [connection.call("EVAL", self.TEXT, 2, self.key, self.second_key, element)]))


class Queue(Workload):
    """Pops move their elements to a second list, so both lists together are all that was pushed."""

    def __init__(self, shard: Shard, round_number: int) -> None:
        super().__init__(shard, round_number)
        self.pops: list[Write] = []

    def steps(self) -> list[Step]:
        return [self.write, self.pop]

    def history(self) -> list[Write]:
        return self.writes + self.pops

    def write(self, client: Recorder) -> None:
        element = client.new_element()
        (push,) = client.write([element], lambda connection: [connection.call("RPUSH", self.key, element)])
        # The length of a list that also shrinks is not the element's place.
        self.writes.append(dataclasses.replace(push, number=0))

    def pop(self, client: Recorder) -> None:
        """Two pops for each push keep the queue empty, so that the blocking ones wait."""
        move = [self.key, self.second_key, "LEFT", "RIGHT"]
        self.pops.extend(client.write([""], lambda connection: [connection.call("BLMOVE", *move, 1)]))
        self.pops.extend(client.write([""], lambda connection: [connection.call("LMOVE", *move)]))

    def check(self) -> Iterator[Finding]:
        taken = self.stored_list(self.second_key)
        yield from checker.check_pushes(self.writes, taken + self.stored_list(self.key))
        yield from checker.check_pops(self.pops, taken)


class DirectAppends(Workload):
    """Its client bypasses Mastergate, and has no promise beyond Redis's own. But Mastergate must not make it lose more."""

    counts_from = math.inf

    def write(self, client: Recorder) -> None:
        element = client.new_element()
        (push,) = client.write([element], lambda connection: [connection.call("RPUSH", self.key, element)])
        self.writes.append(push)
        if push.outcome is not Outcome.ACKNOWLEDGED:
            client.disconnect()

    def check(self) -> Iterator[Finding]:
        return checker.check_survival(self.writes, self.stored_list(self.key), self.counts_from)


WORKLOADS: list[Callable[[Shard, int], Workload]] = [Appends, Increments, Transactions, Scripts, Queue]
