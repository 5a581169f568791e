"""What a dimension is, and what it has at hand for one run at one size."""

import contextlib
import reprlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol, TypeVar

from clients import Error, HTTPClient, NoReply, RESPClient
from gate import Gate
from servers import Server
from topologies import Layout

SINGLE, CLUSTER, ROUTES = "single", "cluster", "routes"
WITH_ROUTES = (SINGLE, CLUSTER, ROUTES)
Command = Sequence[object]
AnyClient = TypeVar("AnyClient", bound=RESPClient | HTTPClient)


class Meter(Protocol):
    def measuring(self, gate: Gate) -> contextlib.AbstractContextManager[None]:
        """Measures what the running program does meanwhile."""

    def run(self, *arguments: str) -> None:
        """Measures a subcommand from its start to its end."""


class Trial(contextlib.ExitStack):
    """Its end closes its clients, and undoes its settings."""

    def __init__(self, size: int, topology: str, layout: Layout, gate: Gate, meter: Meter) -> None:
        super().__init__()
        self.size = size
        self.topology = topology
        self.layout = layout
        self.gate = gate
        self.meter = meter

    def measured(self) -> contextlib.AbstractContextManager[None]:
        return self.meter.measuring(self.gate)

    def keep(self, client: AnyClient) -> AnyClient:
        self.callback(client.close)
        return client

    def resp(self) -> RESPClient:
        return self.keep(RESPClient(self.gate.resp_port))

    def http(self) -> HTTPClient:
        return self.keep(HTTPClient(self.gate.http_port))

    @property
    def masters(self) -> list[Server]:
        return [shard.master for shard in self.layout.shards]

    def names(self) -> list[str]:
        """As many as the size, spread over all slots or pools. They are equally long at each size, so that their bytes grow as their number."""
        prefixes = [shard.prefix for shard in self.layout.shards] if self.topology == ROUTES else ["key:"]
        return [f"{prefixes[number % len(prefixes)]}{number:07}" for number in range(self.size)]

    def home_names(self) -> list[str]:
        """The same in one slot, at the master that a failover replaces."""
        return [f"{self.layout.home.prefix}{number:07}" for number in range(self.size)]

    def store(self, *commands: Command) -> None:
        """Bypasses Mastergate, whose memory would otherwise have grown before it is measured. In a cluster, only a key's owner obeys."""
        replies = [master.direct.pipeline(*commands) for master in self.masters]
        for command, answers in zip(commands, zip(*replies, strict=True), strict=True):
            assert not all(isinstance(answer, Error | NoReply) for answer in answers), f"{reprlib.repr(command)}: {answers}"

    def reload(self, changes: dict[str, Any]) -> None:
        self.callback(self.apply, {name: self.gate.settings.get(name) for name in changes})
        self.apply(changes)

    def apply(self, changes: dict[str, Any]) -> None:
        self.gate.rewrite(changes)
        reply = self.gate.command("RELOAD")
        assert not isinstance(reply, Error | NoReply), f"the reload has failed: {reply}"


@dataclass(frozen=True)
class Dimension:
    """As a decorator, it makes a row of a function."""

    # N. With a single master, a request of over about 100 KB or a pipeline of over 1,024 commands takes a costlier way.
    # Both sizes must be on one side of such a step, which would otherwise look like growth.
    size: int
    topologies: tuple[str, ...] = (SINGLE, CLUSTER)
    # N behind a single master, if that differs.
    single_size: int | None = None
    # The main thread watches the servers, so its count grows with the time. It is left out unless it does the row's work.
    counts_main_thread: bool = False
    # Whether it leaves links, scripts or the like in the process, which would change the counts of later rows.
    leaves_traces: bool = False
    # Whether it measures a process of its own, and not the running one.
    is_subcommand: bool = False
    # Whether the count may be nearly the same at each size, because the kernel moves the bytes or a low limit ends the work.
    may_be_flat: bool = False
    # Whether it waits for the servers, and so repeats some of its work more or less often.
    depends_on_timing: bool = False

    @property
    def has_steady_fixed_part(self) -> bool:
        """Only such a part is taken off. Too high an estimate of it would look like growth."""
        return not (self.counts_main_thread or self.depends_on_timing)

    def __call__(self, work: Callable[[Trial], None]) -> None:
        assert work.__name__ not in ROWS, f"there are two dimensions {work.__name__}"
        ROWS[work.__name__] = {topology: Row(work.__name__, work, self, self.size_behind(topology)) for topology in self.topologies}

    def size_behind(self, topology: str) -> int:
        return self.single_size if topology == SINGLE and self.single_size else self.size


class Row(NamedTuple):
    name: str
    work: Callable[[Trial], None]
    dimension: Dimension
    size: int

    @property
    def least_size(self) -> int:
        return max(1, self.size // 20)


# By name and topology.
ROWS: dict[str, dict[str, Row]] = {}


def expect(actual: object, wanted: object) -> None:
    if actual != wanted:
        raise AssertionError(f"got {str(actual)[:300]} instead of {str(wanted)[:100]}")


def expect_confirmations(client: RESPClient, kind: str, names: list[str]) -> None:
    """Several masters may confirm subscriptions in any order."""
    expect(sorted(confirmation(client) for _ in names), sorted((kind, name) for name in names))


def confirmation(client: RESPClient) -> tuple[str, str]:
    reply = client.message()
    assert isinstance(reply, list), f"got {reply} instead of a confirmation"
    return reply[0], reply[1]
