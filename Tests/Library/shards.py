"""A master with its replicas, and the three ways in which a dead master is replaced."""

import contextlib

from processes import HOST, eventually, wait_until
from servers import Sentinel, Server, fields, version


class Shard:
    """A master at a fixed address. It is replaced by starting it again."""

    clustered = False

    def __init__(self, workspace, prefix, replicas, **options):
        self.workspace = workspace
        # Keys that begin so belong here.
        self.prefix = prefix
        self.master = Server(workspace, clustered=self.clustered, **options)
        self.replicas = [Server(workspace, clustered=self.clustered, **options) for _ in range(replicas)]
        for spare in self.replicas[1:]:
            spare.configuration.append("replica-priority 200")

    @property
    def servers(self):
        return [self.master, *self.replicas]

    def start(self):
        self.master.start()
        # A replica that finds no master tries again only after a second.
        self.master.direct.must("PING")
        for replica in self.replicas:
            if not self.clustered:
                replica.configuration.append(f"replicaof {HOST} {self.master.port}")
            replica.start()

    def pool(self):
        return {"servers": [self.master.address]}

    def settle(self):
        """Waits until the master takes writes and every replica has acknowledged all of them."""
        wait_until(lambda: all(replica.follows(self.master) for replica in self.replicas), "the replicas follow their master")
        wait_until(lambda: isinstance(self.master.direct.call("INCR", self.prefix + "settled"), int), "the master takes writes")
        wait_until(self.has_replicated, "the replicas have caught up")

    def has_replicated(self):
        # A former master that follows the new one counts too: a smaller number could leave out the wrong replica.
        count = max(len(self.replicas), int(self.master.info("replication")["connected_slaves"]))
        return self.master.direct.must("WAIT", count, 100) >= count

    def stop_replication(self):
        """Writes from now on are lost with the master."""
        self.settle()
        # A replica whose login fails tries once a second. One whose SYNC is refused would try without a pause.
        self.log_replicas_in_with("wrong")
        self.master.direct.must("CLIENT", "KILL", "TYPE", "replica")
        self.keep_data()

    def allow_replication(self):
        self.log_replicas_in_with(self.master.password or "")

    def log_replicas_in_with(self, password):
        for replica in self.replicas:
            replica.direct.must("CONFIG", "SET", "masterauth", password)

    def keep_data(self):
        self.master.direct.must("SAVE")

    def replace_master(self):
        self.master.start()
        wait_until(lambda: self.master.direct.call("PING") == "PONG", "the master has loaded its data")

    def await_master(self):
        self.settle()

    @contextlib.contextmanager
    def frozen_replicas(self):
        for replica in self.replicas:
            replica.process.freeze()
        try:
            yield
        finally:
            for replica in self.replicas:
                replica.process.thaw()


class PromotingShard(Shard):
    """The first replica takes over."""

    def keep_data(self):
        pass

    def await_master(self):
        self.master = self.replicas.pop(0)
        wait_until(lambda: self.master.info("replication")["role"] == "master", "the replica is promoted")
        self.settle()


class SentinelShard(PromotingShard):
    def start(self):
        super().start()
        self.sentinel = Sentinel(self.workspace, "mymaster", self.master, self.replicas)
        for replica in self.replicas:
            replica.direct.must("INFO", "server")
        self.sentinel.start()
        # A command such as `migrate` connects only once.
        self.sentinel.connect().close()

    def pool(self):
        return {"sentinel": {"addresses": [self.sentinel.address]}}

    def replace_master(self):
        wait_until(lambda: self.sentinel.reaches(self.replicas[0]), "the sentinel reaches the first replica")
        self.sentinel.fail_over()

    def await_master(self):
        super().await_master()
        wait_until(lambda: self.sentinel.names(self.master), "the sentinel names the new master")


class ClusterShard(PromotingShard):
    clustered = True

    def settle(self):
        wait_until(lambda: all(fields(node.direct.must("CLUSTER", "INFO"))["cluster_state"] == "ok" for node in self.servers), "the cluster is up")
        super().settle()

    def replace_master(self):
        self.replicas[0].direct.must("CLUSTER", "FAILOVER", "TAKEOVER")

    def hand_over(self, by_vote=True):
        """Lets the first replica take over from a master that is well, and which then follows it.

        A former master gets no votes until the others have heard that it is a replica, and a lost election is not repeated.
        """
        former, successor = self.master, self.replicas[0]

        def has_taken_over():
            return former.info("replication")["role"] == "slave"

        if not (by_vote and successor.direct.must("CLUSTER", "FAILOVER") and eventually(has_taken_over, patience=6)):
            successor.direct.call("CLUSTER", "FAILOVER", "TAKEOVER")
        wait_until(has_taken_over, "the replica has taken over")
        self.master, self.replicas[0] = successor, former
        for spare in self.replicas[1:]:
            self.attach(spare)

    def attach(self, replica):
        """A replica that hears of a failover from the former master first stays behind that one for good (redis/redis#15472)."""
        name = self.master.direct.must("CLUSTER", "MYID")
        wait_until(lambda: replica.follows(self.master) or replica.direct.call("CLUSTER", "REPLICATE", name) == "OK", "a replica is attached")


def form_cluster(shards):
    """Writes each node's view of the cluster before it starts: gossip would take seconds to get there."""

    def name(node):
        return f"{node.port:05}" * 8

    def line(node, viewer, role, master, epoch, slots=""):
        flags = f"myself,{role}" if node is viewer else role
        # Without the ID of a shard, each node makes up its own. Valkey can then leave a replica behind its dead master, or crash at SPUBLISH.
        shard_name = next(name(shard.master) for shard in shards if node in shard.servers)
        details = f",,shard-id={shard_name}" if version() >= (7, 2) else ""
        return f"{name(node)} {node.address}@{node.bus}{details} {flags} {master} 0 0 {epoch} connected {slots}".strip()

    count = len(shards)
    for viewer in (node for shard in shards for node in shard.servers):
        lines = []
        for index, shard in enumerate(shards):
            slots = f"{16384 * index // count}-{16384 * (index + 1) // count - 1}"
            lines.append(line(shard.master, viewer, "master", "-", index + 1, slots))
            lines += [line(replica, viewer, "slave", name(shard.master), index + 1) for replica in shard.replicas]
        (viewer.folder / "nodes.conf").write_text("\n".join([*lines, f"vars currentEpoch {count} lastVoteEpoch 0\n"]))
