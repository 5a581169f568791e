"""Single faults. When one returns, every program runs again and the network is whole."""

import contextlib
import math
import os
import random
import time
from collections.abc import Callable, Iterator

from namespaces import SETUP_SECONDS, Host, wait_for

from .topologies import DOWN_AFTER_SECONDS, Shard, Topology, must, replication

# How long a master that lacks writes may take those of direct clients.
REPLACEMENT_SECONDS = 1.5


class Target:
    """Whom a fault hits, and for how long."""

    def __init__(self, topology: Topology, shard: Shard, chance: random.Random) -> None:
        self.topology = topology
        self.shard = shard
        self.chance = chance
        self.master = shard.master
        self.replica = chance.choice(shard.replicas)
        self.proxy = chance.choice(topology.proxies)
        self.partition = topology.router.partition
        self.zone = topology.zone
        # A client that asks the sentinels itself must lose no write that it has begun after this time.
        self.direct_writes_count_from = math.inf

    def spare_direct_writes(self, after_seconds: float = 0) -> None:
        self.direct_writes_count_from = time.monotonic() + after_seconds

    def endure(self) -> None:
        time.sleep(DOWN_AFTER_SECONDS * self.chance.uniform(2.5, 4))

    def await_successor(self) -> None:
        wait_for("a promotion", lambda: any(replication(replica).get("role") == "master" for replica in self.shard.replicas))
        time.sleep(self.chance.uniform(1, 3))


Fault = Callable[[Target], None]
COMMON: dict[str, Fault] = {}
SENTINELS_ONLY: dict[str, Fault] = {}


def common(fault: Fault) -> Fault:
    return COMMON.setdefault(fault.__name__, fault)


def sentinels_only(fault: Fault) -> Fault:
    return SENTINELS_ONLY.setdefault(fault.__name__, fault)


@contextlib.contextmanager
def dead(*hosts: Host) -> Iterator[None]:
    for host in hosts:
        host.process.kill()
    yield
    for host in hosts:
        host.start()


@contextlib.contextmanager
def frozen(host: Host) -> Iterator[None]:
    host.process.freeze()
    yield
    host.process.thaw()


@common
def kill_master(target: Target) -> None:
    """The master crashes, and returns when it has been replaced."""
    with dead(target.master):
        target.await_successor()


@common
def kill_replica(target: Target) -> None:
    """A replica crashes with the sentinels of its zone."""
    with dead(*target.zone(target.replica)):
        target.endure()


@common
def kill_proxy(target: Target) -> None:
    """An instance of Mastergate crashes."""
    target.spare_direct_writes()
    with dead(target.proxy):
        target.endure()


@common
def power_failure(target: Target) -> None:
    """The master's zone ends without closing a connection. Its last writes reach no replica."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(target.partition([target.master], target.shard.replicas))
        time.sleep(0.2)
        stack.enter_context(target.partition(target.zone(target.master)))
        stack.enter_context(dead(*target.zone(target.master)))
        target.await_successor()


@common
def freeze_master(target: Target) -> None:
    """The master stands still until it has been replaced."""
    with frozen(target.master):
        target.await_successor()


@common
def freeze_replica(target: Target) -> None:
    """A replica stands still."""
    with frozen(target.replica):
        target.endure()


@common
def freeze_proxy(target: Target) -> None:
    """An instance stands still."""
    target.spare_direct_writes()
    with frozen(target.proxy):
        target.endure()


@common
def cut_master(target: Target) -> None:
    """Nobody reaches the master."""
    with target.partition([target.master]):
        target.await_successor()


@common
def cut_master_briefly(target: Target) -> None:
    """Only the instances reach the master, until about the time of the election."""
    with target.partition([target.master], target.topology.servers + target.topology.sentinels):
        time.sleep(DOWN_AFTER_SECONDS * target.chance.uniform(1, 1.8))
    time.sleep(DOWN_AFTER_SECONDS)


@common
def cut_replica(target: Target) -> None:
    """A replica's zone is cut off."""
    with target.partition(target.zone(target.replica)):
        target.endure()


@common
def cut_proxy(target: Target) -> None:
    """Only its clients reach an instance."""
    with target.partition([target.proxy]):
        target.endure()


@common
def cut_between_zones(target: Target) -> None:
    """The zones of the master and a replica reach all but each other."""
    with target.partition(target.zone(target.master), target.zone(target.replica)):
        target.endure()


@common
def split_brain(target: Target) -> None:
    """An instance is cut off with the master's zone."""
    with target.partition([target.proxy, *target.zone(target.master)]):
        target.await_successor()


@common
def split_brain_with_replica(target: Target) -> None:
    """The same, and a replica there goes on acknowledging."""
    with target.partition([target.proxy, target.replica, *target.zone(target.master)]):
        target.endure()


@common
def planned_failover(target: Target) -> None:
    """`mastergate failover`, or CLUSTER FAILOVER."""
    target.spare_direct_writes()
    target.topology.plan_failover(target.replica, target.proxy)
    target.await_successor()


@common
def forced_failover(target: Target) -> None:
    """SENTINEL FAILOVER, or CLUSTER FAILOVER FORCE."""
    target.topology.force_failover(target.replica, target.chance)
    target.await_successor()


@sentinels_only
def promote_stale_replica(target: Target) -> None:
    """A replica is cut off with a minority of sentinels, which get their votes before it has caught up."""
    topology = target.topology
    # Two of five are a quorum, so they begin the failover during the partition. One of three is not.
    side = [target.replica, *target.chance.sample(topology.sentinels, len(topology.sentinels) // 2)]
    # After a real partition, too, each connection resumes when its own timer fires.
    with target.partition(side, topology.servers):
        with target.partition(side, topology.sentinels + topology.proxies):
            time.sleep(DOWN_AFTER_SECONDS + 2.5)
        time.sleep(4)


@sentinels_only
def restart_cleanly(target: Target) -> None:
    """The master gets SIGTERM, and is started again at once."""
    target.spare_direct_writes()
    stop(target.master)
    target.master.start()


def stop(server: Host) -> None:
    server.process.child.terminate()
    server.process.child.wait(SETUP_SECONDS)


@contextlib.contextmanager
def restarting_from_log(target: Target) -> Iterator[None]:
    """The block ends the master's process."""
    master = target.master
    configure([master], "appendfsync", "always")
    configure([master], "appendonly", "yes")
    settled = ("aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0")
    wait_for("the append-only file", lambda: all(field in str(master.call("INFO", "persistence")) for field in settled))
    yield
    master.start("--appendonly", "yes")
    target.topology.settle()
    configure([master], "appendonly", "no")


@sentinels_only
def restart_cleanly_from_log(target: Target) -> None:
    """The same with an append-only file, which keeps no offset."""
    target.spare_direct_writes()
    with restarting_from_log(target):
        stop(target.master)


@common
def restart_from_log(target: Target) -> None:
    """The master crashes, and is back with all of its append-only file."""
    target.spare_direct_writes()
    with restarting_from_log(target):
        target.master.process.kill()


@common
def restart_from_short_log(target: Target) -> None:
    """The same without the file's last second, as after a power failure."""
    with restarting_from_log(target):
        log = max(target.master.folder.glob("appendonlydir/*.incr.aof"), key=os.path.getmtime)
        size = log.stat().st_size
        time.sleep(1)
        target.master.process.kill()
        os.truncate(log, size)
        target.spare_direct_writes(after_seconds=REPLACEMENT_SECONDS)


def crash_after_snapshot(master: Host, *arguments: str) -> None:
    wait_for("a snapshot", lambda: master.call("SAVE") == "OK")
    time.sleep(1)
    master.process.kill()
    master.start(*arguments)


@common
def restart_from_snapshot(target: Target) -> None:
    """The master crashes, and is back with an older snapshot before it is missed."""
    crash_after_snapshot(target.master)
    target.spare_direct_writes(after_seconds=REPLACEMENT_SECONDS)


def crash_and_load(target: Target, seconds: float, *arguments: str) -> None:
    # A loading server answers each time that it has read 1 KB, so the values are larger, and cannot be compressed.
    ballast = [word for number in range(1000) for word in (f"{target.shard.tag}ballast:{number}", target.chance.randbytes(1100))]
    must(target.master, "MSET", *ballast)
    microseconds = int(seconds * 1e6 / must(target.master, "DBSIZE"))
    crash_after_snapshot(target.master, "--key-load-delay", str(microseconds), "--loading-process-events-interval-bytes", "1024", *arguments)
    time.sleep(seconds)
    wait_for("the end of the load", lambda: "\nloading:0" in str(target.master.call("INFO", "persistence")))
    target.spare_direct_writes(after_seconds=REPLACEMENT_SECONDS)
    configure([target.master], "key-load-delay", "0")


def configure(servers: list[Host], name: str, value: str) -> None:
    wait_for(f"the servers to take {name}", lambda: all(server.call("CONFIG", "SET", name, value) == "OK" for server in servers))


@common
def load_for_long(target: Target) -> None:
    """The same, and it loads until the sentinels find the replicas too old to promote."""
    crash_and_load(target, 12 * DOWN_AFTER_SECONDS)


@common
def load_with_disk_sync(target: Target) -> None:
    """The same with a load of 3 s and `repl-diskless-sync no`: the replicas copy it without a delay."""
    configure(target.shard.servers, "repl-diskless-sync", "no")
    crash_and_load(target, 3, "--repl-diskless-sync", "no")
    target.topology.settle()
    configure(target.shard.servers, "repl-diskless-sync", "yes")
