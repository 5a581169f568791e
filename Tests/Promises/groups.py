"""A master with replicas and three sentinels that belongs to one cell, which may do anything to it."""

import json

from processes import HOST, wait_until
from servers import Sentinel, Server, await_meeting


class Group:
    def __init__(self, cell, priorities=(100, 100), sentinels=3, **options):
        self.cell = cell
        workspace = cell.home.workspace
        self.master = Server(workspace, **options)
        self.replicas = [Server(workspace) for _ in priorities]
        for replica, priority in zip(self.replicas, priorities, strict=True):
            replica.configuration += [f"replicaof {HOST} {self.master.port}", f"replica-priority {priority}"]
        self.sentinels = [Sentinel(workspace, "mymaster", self.master, self.replicas) for _ in range(sentinels)]
        for sentinel in self.sentinels:
            # They would need seconds to find each other.
            peers = [f"sentinel known-sentinel mymaster {HOST} {peer.port} {peer.port:040}" for peer in self.sentinels if peer is not sentinel]
            sentinel.configuration += [f"sentinel myid {sentinel.port:040}", *peers]

    def __enter__(self):
        for server in [self.master, *self.replicas]:
            server.start()
            server.direct.must("INFO", "server")
        wait_until(lambda: all(replica.follows(self.master) for replica in self.replicas), "the replicas follow their master")
        for sentinel in self.sentinels:
            sentinel.start()
        wait_until(lambda: all(sentinel.reaches(replica) for sentinel in self.sentinels for replica in self.replicas), "the replicas are known")
        await_meeting(self.sentinels)
        return self

    def __exit__(self, *_):
        for daemon in [*self.sentinels, self.master, *self.replicas]:
            daemon.kill()

    def gate(self, settings=None, in_step=None):
        """A Mastergate with confirmed writes, once those replicas are in step; by default all."""
        source = {"upstream": self.master.address}
        if self.sentinels:
            source = {"upstream": [], "sentinel.addresses": [sentinel.address for sentinel in self.sentinels]}
        gate = self.cell.own_gate(source | {"writes.confirm": "replicas"} | (settings or {}))
        await_in_step(gate, self.replicas if in_step is None else in_step)
        return gate

    def epoch(self):
        """How many failovers there have been."""
        states = [sentinel.direct.must("SENTINEL", "MASTER", "mymaster") for sentinel in self.sentinels]
        return max(int(state[state.index("config-epoch") + 1]) for state in states)


def protection(gate):
    facts = json.loads(gate.admin("GET", "/?format=json"))["masters"][0]["confirmed_writes"]
    return facts[0] if facts else {"replicas_in_step": [], "concerns": []}


def concerns(gate):
    return "; ".join(protection(gate)["concerns"])


def await_in_step(gate, replicas):
    addresses = sorted(replica.address for replica in replicas)
    wait_until(lambda: protection(gate)["replicas_in_step"] == addresses, f"the replicas in step are {addresses}")
