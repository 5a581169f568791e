#!/usr/bin/env python3
"""How long a client waits when the master goes: with `failover.leader: redis`, with `mastergate`, and with redis-py's own support.

    make failover-waits
    python3 Tests/Benchmarks/failover-waits.py --rounds 5 --only kill,planned

Each round starts a master, two replicas and three sentinels, or a cluster of three masters and a replica, on loopback. A client sends a write
every 20 ms and repeats one that fails. Its wait is the longest time from a first attempt to the next acknowledged write. redis-py (from PyPI)
runs in the rounds in which Mastergate does not lead. In the others, the former master is then started again, and the last column has the time
from its first answer until it is a replica. The table has the medians.

The row `busy` adds one connection that sends 10,000 writes a second, whatever comes back. Its figure is the time from the calm client's first
write after the outage until the busy one has caught up: each reply then comes within 100 ms.

It ends with 1 if a client never writes again, or if the busy one takes more than 1.5 s to catch up.
"""

import argparse
import contextlib
import importlib
import math
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import programs
from backends import SentinelGroup, start_cluster
from blocking_redis import Redis
from environments import libraries
from processes import eventually
from programs import free_port
from waiting import wait, wait_for

PACKAGE = "redis==7.1.0"
HOST = "127.0.0.1"
PACE_SECONDS = 0.02
RETURN_POLLS_MAX = 1500
# By who leads. 180 s is the default of Redis. After a split vote, sentinels that lead wait for twice this time before they vote again.
FAILOVER_TIMEOUT_MILLISECONDS = {"mastergate": 180_000, "redis": 5000}
# Its slot is 3300, which the first master of the cluster has.
KEY = "{b}count"
BUSY_RATE = 10_000
BUSY_SECONDS_MAX = 120
USUAL_LAG_SECONDS = 0.1
CATCHING_UP_SECONDS_MAX = 1.5
ROUTES = ("through Mastergate", "with redis-py alone")
LOG_BYTES_MAX = 2000


class Fault(NamedTuple):
    title: str
    # None for `mastergate failover`.
    ending: signal.Signals | None
    timeout_milliseconds: int = 5000
    is_cluster: bool = False
    has_busy_client: bool = False


FAULTS = {
    "kill": Fault("SIGKILL", signal.SIGKILL),
    "kill-default": Fault("SIGKILL, `down-after-milliseconds 30000`", signal.SIGKILL, 30_000),
    "terminate": Fault("SIGTERM", signal.SIGTERM),
    "planned": Fault("`mastergate failover`", None),
    "cluster": Fault("SIGKILL in a cluster", signal.SIGKILL, is_cluster=True),
    "busy": Fault("SIGKILL: a connection with 10,000 commands a second catches up after a further", signal.SIGKILL, has_busy_client=True),
}


class Servers:
    def __init__(self, folder: Path, fault: Fault, leader: str) -> None:
        if fault.is_cluster:
            nodes = start_cluster(folder, [1, 0, 0], fault.timeout_milliseconds)
            self.master = nodes[0]
            self.deciders: list[int] = [node.port for node in nodes]
        else:
            group = SentinelGroup(folder, fault.timeout_milliseconds, FAILOVER_TIMEOUT_MILLISECONDS[leader])
            self.master = group.servers[group.master()]
            self.deciders = group.sentinels

    def time_return(self) -> float:
        """Starts the former master unless it runs, and returns the seconds until it is a replica."""
        if self.master.process.child.poll() is not None:
            self.master.start()
        wait_for(self.master.port)
        began = time.monotonic()
        for _ in range(RETURN_POLLS_MAX):
            # Its new role ends the connection.
            with contextlib.suppress(OSError, EOFError):
                if "role:slave" in Redis(self.master.port).command("INFO", "replication"):
                    return time.monotonic() - began
            time.sleep(PACE_SECONDS)
        raise SystemExit("The former master has not become a replica.")


class Writer(threading.Thread):
    def __init__(self, write: Callable[[], object], errors: tuple[type[Exception], ...]) -> None:
        super().__init__(daemon=True)
        self.write = write
        self.errors = errors
        self.goes_on = True
        self.longest_seconds = 0.0
        self.acknowledged_at = 0.0
        self.longest_wait_ended_at = 0.0

    def run(self) -> None:
        began = None
        while self.goes_on:
            began = began or time.monotonic()
            try:
                self.write()
                self.acknowledged_at = time.monotonic()
                if self.acknowledged_at - began > self.longest_seconds:
                    self.longest_seconds = self.acknowledged_at - began
                    self.longest_wait_ended_at = self.acknowledged_at
                began = None
            except self.errors:
                pass
            time.sleep(PACE_SECONDS)


class BusyWriter:
    """Sends at a fixed rate over one connection. Each reply is one line."""

    def __init__(self, port: int) -> None:
        self.connection = socket.create_connection((HOST, port), BUSY_SECONDS_MAX)
        self.began_at = time.monotonic()
        self.answered_count = 0
        # When a reply has last come, and when one has last come late.
        self.answered_at = 0.0
        self.lagged_at = 0.0
        for work in (self.keep_sending, self.keep_reading):
            threading.Thread(target=work, daemon=True).start()

    def keep_sending(self) -> None:
        sent_count = 0
        with contextlib.suppress(OSError):
            while (seconds := time.monotonic() - self.began_at) < BUSY_SECONDS_MAX:
                due_count = int(seconds * BUSY_RATE)
                self.connection.sendall(b"*2\r\n$4\r\nINCR\r\n$4\r\nbusy\r\n" * (due_count - sent_count))
                sent_count = due_count
                time.sleep(0.002)

    def keep_reading(self) -> None:
        with contextlib.suppress(OSError):
            while replies := self.connection.recv(1 << 20):
                now = time.monotonic()
                if now - (self.began_at + self.answered_count / BUSY_RATE) > USUAL_LAG_SECONDS:
                    self.lagged_at = now
                self.answered_count += replies.count(b"\n")
                self.answered_at = now

    def seconds_to_catch_up(self, served_at: float) -> float:
        wait("the busy client to catch up", lambda: self.answered_at > max(served_at, self.lagged_at) + 1, 60)
        self.connection.close()
        return max(0, self.lagged_at - served_at)


def measure(library: Any, program: str, fault: Fault, leader: str, folder: Path) -> list[float]:
    """Returns the wait through Mastergate, and that of redis-py alone; or, if Mastergate leads, the time until the former master follows.

    With a busy client, it returns that client's further wait, and no second figure.
    """
    servers = Servers(folder, fault, leader)
    port, admin = free_port(), f"{HOST}:{free_port()}"
    source = ["--cluster" if fault.is_cluster else "--sentinel", ",".join(f"{HOST}:{decider}" for decider in servers.deciders)]
    flags = ["--listen", f"{HOST}:{port}", "--http", "off", "--admin", admin, "--failover-leader", leader]
    programs.start([program, "run", *source, *flags], subprocess.DEVNULL)
    wait_for(port)
    # The writer repeats by itself, without the library's pauses.
    at_once = importlib.import_module("redis.retry").Retry(importlib.import_module("redis.backoff").NoBackoff(), 0)
    clients = [library.Redis(HOST, port, socket_timeout=60, retry=at_once)]
    has_rival = leader == "redis" and not fault.has_busy_client
    if has_rival and fault.is_cluster:
        clients.append(library.RedisCluster(HOST, servers.deciders[1], retry=at_once))
    elif has_rival:
        clients.append(library.Sentinel([(HOST, decider) for decider in servers.deciders]).master_for("mymaster", retry=at_once))
    errors = (library.RedisError, library.exceptions.RedisClusterException, OSError)
    writers = [Writer(partial(client.incr, KEY), errors) for client in clients]
    for writer in writers:
        writer.start()
    busy = BusyWriter(port) if fault.has_busy_client else None
    time.sleep(2)
    for writer in writers:
        writer.longest_seconds = 0
    if fault.ending:
        servers.master.process.child.send_signal(fault.ending)
        servers.master.process.child.wait(30)
    else:
        subprocess.run([program, "failover", "--admin", admin], check=True, capture_output=True, timeout=40)
    ended = time.monotonic() + 0.1
    if not eventually(lambda: all(writer.acknowledged_at > ended for writer in writers), fault.timeout_milliseconds / 1000 + 30, pause_max=0.1):
        waiting = [route for route, writer in zip(ROUTES, writers, strict=False) if writer.acknowledged_at <= ended]
        logs = "\n".join(f"{log.parent.name}:\n{log.read_text(errors='replace')[-LOG_BYTES_MAX:]}" for log in sorted(folder.glob("*/log")))
        raise SystemExit(f"{logs}\n{fault.title}, led by {leader}: no write has been acknowledged {' or '.join(waiting)}.")
    for writer in writers:
        writer.goes_on = False
        writer.join(5)
    if busy:
        seconds = [busy.seconds_to_catch_up(writers[0].longest_wait_ended_at), math.nan]
    else:
        seconds = [writer.longest_seconds for writer in writers] + ([] if leader == "redis" else [servers.time_return()])
    programs.end_all()
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=os.path.join(programs.ROOT, ".build/release/mastergate"))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default=",".join(FAULTS), metavar="FAULT,...", help="of %(default)s")
    options = parser.parse_args()
    if unknown := set(options.only.split(",")) - set(FAULTS):
        parser.error(f"no such fault: {', '.join(sorted(unknown))}")
    sys.path.insert(0, libraries("failover-waits", PACKAGE))
    library = importlib.import_module("redis")
    print("| the client's longest wait | redis-py alone | `failover.leader: redis` | `mastergate` | a returned master follows after |")
    print("|---|--:|--:|--:|--:|")
    for fault in (FAULTS[name] for name in options.only.split(",")):
        rounds = []
        for _ in range(max(1, options.rounds)):
            with tempfile.TemporaryDirectory(prefix="mastergate-waits-", ignore_cleanup_errors=True) as folder:
                following, alone = measure(library, options.program, fault, "redis", Path(folder))
            with tempfile.TemporaryDirectory(prefix="mastergate-waits-", ignore_cleanup_errors=True) as folder:
                rounds.append([alone, following, *measure(library, options.program, fault, "mastergate", Path(folder))])
        medians = [statistics.median(column) for column in zip(*rounds, strict=True)]
        cells = ["" if math.isnan(median) else f"{median * 1000:,.0f} ms" for median in medians]
        print(f"| {' | '.join([fault.title, *cells])} |", flush=True)
        if fault.has_busy_client and any(median > CATCHING_UP_SECONDS_MAX for median in medians):
            raise SystemExit(f"The busy client has not caught up within {CATCHING_UP_SECONDS_MAX} s.")


if __name__ == "__main__":
    main()
