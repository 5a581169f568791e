"""One round: clients write on new keys before, during and after one fault."""

import itertools
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from clients import HTTP, RESP
from processes import eventually

from .checker import Finding, Write, check_resumed
from .faults import Fault, Target
from .recorder import DirectRecorder, Recorder
from .topologies import Topology
from .workloads import WORKLOADS, Appends, DirectAppends, Step

RESUME_SECONDS = 30
ROUND_SECONDS_MAX = 900


class Round:
    def __init__(self, topology: Topology, number: int, chance: random.Random, pause_seconds: float) -> None:
        self.topology = topology
        self.chance = chance
        self.pause_seconds = pause_seconds
        self.shard = chance.choice(topology.shards)
        self.workloads = [workload(self.shard, number) for workload in WORKLOADS]
        self.workloads += [Appends(shard, number) for shard in topology.shards if shard is not self.shard]
        self.origin = time.monotonic()
        self.ended = threading.Event()
        self.clients: dict[Recorder, Step] = {}
        for workload, proxy in itertools.product(self.workloads, topology.proxies):
            for step, protocol in itertools.product(workload.steps(), [chance.choice(RESP), HTTP]):
                self.clients[Recorder(f"{workload.key}.{step.__name__}", proxy, protocol, chance.random(), self.origin)] = step
        self.direct = DirectAppends(self.shard, number)
        if topology.sentinels:
            self.workloads.append(self.direct)
            self.clients[DirectRecorder(self.direct.key, topology.sentinels, chance.random(), self.origin)] = self.direct.write

    def history(self) -> list[Write]:
        return [write for workload in self.workloads for write in workload.history()]

    def check(self) -> list[Finding]:
        return [finding for workload in self.workloads for finding in workload.check()]

    def play(self, fault: Fault) -> list[Finding]:
        """Returns the clients that cannot write, before the fault or after it."""
        with ThreadPoolExecutor(len(self.clients)) as threads:
            runs = [threads.submit(self.keep_writing, client, step) for client, step in self.clients.items()]
            try:
                stuck = self.await_writes() or self.inflict(fault)
            finally:
                self.ended.set()
        for run in runs:
            run.result()
        self.topology.settle()
        return stuck

    def inflict(self, fault: Fault) -> list[Finding]:
        time.sleep(self.chance.uniform(1, 2))
        target = Target(self.topology, self.shard, self.chance)
        fault(target)
        self.direct.counts_from = target.direct_writes_count_from - self.origin
        self.topology.settle()
        return self.await_writes()

    def keep_writing(self, client: Recorder, step: Step) -> None:
        while not self.ended.wait(client.chance.uniform(0, 2 * self.pause_seconds)) and time.monotonic() < self.origin + ROUND_SECONDS_MAX:
            step(client)
        client.disconnect()

    def await_writes(self) -> list[Finding]:
        since = time.monotonic() - self.origin

        def stuck() -> list[Finding]:
            for proxy in self.topology.proxies:
                proxy.process.assert_alive()
            return list(check_resumed(self.history(), [client.name for client in self.clients], since))

        eventually(lambda: not stuck(), RESUME_SECONDS, pause_max=0.3)
        return stuck()
