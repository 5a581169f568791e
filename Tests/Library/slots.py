"""Moves slots between the masters of a Redis Cluster, as `redis-cli --cluster reshard` does."""

import contextlib

from processes import HOST, wait_until
from servers import Server, fields


def slot_of(server, key):
    return server.direct.must("CLUSTER", "KEYSLOT", key)


def name_of(server):
    return server.direct.must("CLUSTER", "MYID")


def knows_as_master(server, other):
    name = name_of(other)
    nodes = [line.split() for line in server.direct.must("CLUSTER", "NODES").splitlines()]
    return any(node[0] == name and "master" in node[2].split(",") for node in nodes)


class Move:
    """One slot on its way."""

    def __init__(self, slot, source, target):
        self.slot, self.source, self.target = slot, source, target
        wait_until(lambda: knows_as_master(target, source) and knows_as_master(source, target), "both nodes have heard of the last failover")
        target.direct.must("CLUSTER", "SETSLOT", slot, "IMPORTING", name_of(source))
        source.direct.must("CLUSTER", "SETSLOT", slot, "MIGRATING", name_of(target))

    def carry(self, *keys):
        for key in keys or self.source.direct.must("CLUSTER", "GETKEYSINSLOT", self.slot, 100_000):
            self.source.direct.must("MIGRATE", HOST, self.target.port, key, 0, 60_000)

    def finish(self, masters):
        self.carry()
        for master in [self.target, *(other for other in masters if other is not self.target)]:
            master.direct.must("CLUSTER", "SETSLOT", self.slot, "NODE", name_of(self.target))
        # The new owner's epoch must be the highest that anybody knows, or the next move could lose against this one.
        wait_until(lambda: len({current_epoch(master) for master in masters}) == 1, "all masters know the new epoch")


def current_epoch(server):
    return fields(server.direct.must("CLUSTER", "INFO"))["cluster_current_epoch"]


@contextlib.contextmanager
def empty_master(workspace, masters):
    """A master without slots that has joined the cluster. It must have none again when it leaves."""
    new = Server(workspace, clustered=True)
    new.configuration.append("cluster-require-full-coverage no")
    new.start()
    name = name_of(new)
    for master in masters:
        new.direct.must("CLUSTER", "MEET", HOST, master.port, master.bus)
    wait_until(lambda: all(name in master.direct.must("CLUSTER", "NODES") for master in masters), "the masters know the new one")
    wait_until(lambda: all(name_of(master) in new.direct.must("CLUSTER", "NODES") for master in masters), "it knows them")
    wait_until(lambda: fields(new.direct.must("CLUSTER", "INFO"))["cluster_state"] == "ok", "it serves")
    try:
        yield new
    finally:
        new.kill()
