#!/usr/bin/env python3
"""Prints a table in Markdown: round trips and connections at Redis, directly and through Mastergate in each topology.

The servers, relays and workloads are those of the promise matrix. Round trips are counted, not timed.
"""

import argparse
import contextlib
import functools
import os
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Promises"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import workloads
from clients import Error, NoReply
from gate import Gate
from processes import Ports, Workspace, die_with_parent
from sides import ProxiedSide, Side
from topologies import TOPOLOGIES, Layout, OneServer, Topology

Workload = Callable[[Side], Callable[[], object]]

ROOT = Path(__file__).resolve().parents[2]
RUNS = 3
FAILED = "fails"
DIRECT = Topology("direct", OneServer)
MAIN_TOPOLOGIES = [topology for topology in TOPOLOGIES if "*" in topology.promises and not topology.logins]
COLUMNS = {topology.name: topology for topology in [*MAIN_TOPOLOGIES, Topology("confirmed", Layout, {"writes.confirm": "replicas"})]}
ROWS: dict[str, Workload] = {
    "one `GET`": workloads.one_read,
    "a transaction in one write": workloads.transaction,
    "pipeline: 100 `SET` and `GET`": workloads.reads_and_writes,
    "pipeline: 200 `GET`, eight of 300 KB": workloads.large_replies,
    "pipeline: 30 `HSCAN`": workloads.scans,
    "pipeline: 30 reads after `CLIENT CACHING`": workloads.tracked_reads,
    "pipeline: 30 short scripts": workloads.scripts,
    "connect, `GET`": workloads.new_client,
    "connect, `AUTH` as a user, two `SETINFO`, `SETNAME`, `GET`": workloads.own_user,
}


def measure(side: Side, workload: Workload) -> str:
    operation = workload(side)
    operation()
    side.settle()
    costs = []
    for _ in range(RUNS):
        replies, cost = side.measure(operation)
        if not isinstance(replies, list) or any(isinstance(reply, Error | NoReply) for reply in replies):
            print(f"{workload.__name__}: {str(replies)[:200]}", file=sys.stderr)
            return FAILED
        costs.append((cost.round_trips, cost.connections))
    round_trips, connections = sorted(costs)[RUNS // 2]
    return f"{round_trips}; {connections}"


def column(program: Path, topology: Topology) -> list[str]:
    with tempfile.TemporaryDirectory(prefix="mastergate-round-trips-") as folder, contextlib.closing(Workspace(Path(folder), Ports())) as workspace:
        layout = topology.layout(workspace, replicas=1)
        for shard in layout.shards:
            shard.settle()
        cells = []
        for workload in ROWS.values():
            with contextlib.ExitStack() as stack:
                side = (Side if topology == DIRECT else ProxiedSide)(layout, workload.__name__)
                stack.callback(side.close)
                if isinstance(side, ProxiedSide):
                    gate = Gate(workspace, program, layout.settings() | topology.settings | {"redis.address_map": side.network.address_map()})
                    stack.callback(gate.process.kill)
                    gate.await_ready()
                    side.use(gate)
                cells.append(measure(side, workload))
        return cells


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("topologies", nargs="*", metavar="TOPOLOGY", help=f"any of {', '.join(COLUMNS)}; by default all")
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate", help="the mastergate program to measure")
    arguments = parser.parse_args()
    if not os.access(arguments.program, os.X_OK):
        parser.error(f"there is no program at {arguments.program}")
    if unknown := [name for name in arguments.topologies if name not in COLUMNS]:
        parser.error(f"there is no topology named {unknown[0]}; choose from {', '.join(COLUMNS)}")
    topologies = [DIRECT, *(COLUMNS[name] for name in arguments.topologies or COLUMNS)]
    with ProcessPoolExecutor(2, initializer=die_with_parent) as executor:
        columns = list(executor.map(functools.partial(column, arguments.program.resolve()), topologies))
    print(f"Round trips to Redis; connections opened there. The median of {RUNS} runs after a first one, with all keys at one master.\n")
    print("| workload |", " | ".join(topology.name.replace("_", " ") for topology in topologies), "|")
    print("|---|" + "--:|" * len(topologies))
    for row in zip(ROWS, *columns, strict=True):
        print("|", " | ".join(row), "|")
    return 1 if any(FAILED in cells for cells in columns) else 0


if __name__ == "__main__":
    sys.exit(main())
