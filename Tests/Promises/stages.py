"""A stage is a set of running servers that many cells share, and what happens to them.

On a stage with a plot, promises are generators. Each one runs until it yields the moment that it waits for, so one failover serves all of them.
"""

import enum
from collections.abc import Callable
from dataclasses import dataclass, field

import conditions
import servers
from clients import is_error
from processes import wait_until


class Moment(enum.Enum):
    UNREPLICATED = "what the master acknowledges now will be lost"
    FROZEN = "the master reads nothing, and Mastergate does not know"
    KILLED = "the master's process has ended"
    DEAD = "the master is dead, and Mastergate has seen its connections end"
    REPLACED = "there is a new master, with a replica"
    CONNECTED = "the master is about to close its connections, or to be moved"
    MOVED = "the first replica is the master, and the former master still runs as one"
    LINKS_LOST = "the master has closed its connections"
    BUSY = "the master runs a script that does not end"
    IDLE = "the script has ended"
    LIMITED = "the master takes no value of more than 1 MB"


def crash(scene):
    layout = scene.layout
    for shard in layout.victims:
        shard.stop_replication()
    yield Moment.UNREPLICATED
    layout.home.master.process.freeze()
    yield Moment.FROZEN
    for shard in layout.victims:
        shard.master.kill()
    yield Moment.KILLED
    for gate in scene.gates.values():
        gate.catch_up()
    yield Moment.DEAD
    for shard in layout.victims:
        shard.allow_replication()
        shard.replace_master()
    for shard in layout.victims:
        shard.await_master()
    yield Moment.REPLACED


def fail_over_by_sentinel(scene):
    home = scene.layout.home
    yield Moment.CONNECTED
    home.replace_master()
    wait_until(lambda: home.sentinel.names(home.replicas[0]), "the sentinel names the new master")
    yield Moment.MOVED


def lose_links(scene):
    master = scene.layout.home.master
    yield Moment.CONNECTED
    assert master.direct.must("CLIENT", "KILL", "TYPE", "normal") > 0
    yield Moment.LINKS_LOST


def run_endless_script(scene):
    master = scene.layout.home.master
    master.direct.must("CONFIG", "SET", "lua-time-limit", 1)
    runner = master.connect()
    runner.send("EVAL", "for i = 1, 1e11 do end", 0)
    wait_until(lambda: is_error(master.direct.call("PING"), "BUSY"), "the master is busy")
    yield Moment.BUSY
    master.direct.must("SCRIPT", "KILL")
    assert is_error(runner.receive())
    runner.close()
    master.direct.must("CONFIG", "SET", "lua-time-limit", 5000)
    yield Moment.IDLE


def limit_values(scene):
    master = scene.layout.home.master
    master.direct.must("CONFIG", "SET", "proto-max-bulk-len", "1mb")
    try:
        yield Moment.LIMITED
    finally:
        master.direct.must("CONFIG", "SET", "proto-max-bulk-len", "512mb")


@dataclass(frozen=True)
class Stage:
    # Stages with the same cast run on the same servers, one after the other.
    cast: str
    plot: Callable | None = None
    replicas: int = 1
    options: dict = field(default_factory=dict, compare=False)


CALM = Stage("calm")
LOST_LINKS = Stage("calm", lose_links)
ENDLESS_SCRIPT = Stage("calm", run_endless_script)
# With a second replica, the new master has one too.
CRASH = Stage("crash", crash, replicas=2)
# The same for confirmed writes, whose marker keys other promises would find.
CONFIRMED = Stage("confirmed", replicas=2)
CONFIRMED_CRASH = Stage("confirmed", crash, replicas=2)
# A steady client sends for as long as the master is dead, so its backlog must not depend on the time that other cells take.
STEADY_CRASH = Stage("steady", crash, replicas=2)
SENTINEL_FAILOVER = Stage("sentinel_failover", fail_over_by_sentinel)
# The cells of each replace the master in their own way.
HANDOVER, FAILBACK, EMPTY_RESTART, STRICT_MASTER = (Stage(cast, replicas=2) for cast in ("handover", "failback", "empty_restart", "strict_master"))
# The cells of these two empty the servers.
MARKERS = Stage("markers", replicas=2)
JUDGED = Stage("judged")
# Its cells empty the servers, and replace the master several times.
DISTURBED = Stage("disturbed")
MOVED_RESTART = Stage("moved_restart", replicas=2)
# The cells of these start servers of their own.
RESCUE = Stage("rescue", replicas=0)
FOLLOWERS = Stage("followers", replicas=0)
# Its cells fill and restart servers.
EVERY_DAY = Stage("every_day", replicas=2)
THERE_AND_BACK = Stage("there_and_back")
# Its cells move slots, add masters and stop them. Each leaves the cluster in order, though not as it was.
MOVING = Stage("moving")
# Its cells pause the replica and empty the servers.
LAGGING = Stage("lagging")
# Its cells count the blocked clients of the servers.
RELOADED = Stage("reloaded")
# Its cells freeze the master, and pause its writes.
HALTED = Stage("halted")
DURABLE = Stage("durable", options={"append_only": True})
LOCKED = Stage("locked", options={"password": servers.PASSWORD})
# Under other names, they are commands that only the server knows.
RENAMED = Stage("renamed", options={"renamed": [("APPEND", "ADDTEXT"), ("STRLEN", "TEXT.LENGTH"), ("ZUNIONSTORE", "UNITE"), ("SELECT", "CHOOSE")]})
# The servers refuse a longer value as soon as it is announced, and close the connection.
SMALL_VALUES = Stage("calm", limit_values)
# As before Redis 6.
WITHOUT_HELLO = Stage("without_hello", options={"renamed": [("HELLO", "")]})
# The conditions. A direct client runs beside the proxied one, and is the judge.
FAR = Stage("conditions")
SLOW = Stage("conditions", conditions.overload)
VERY_SLOW = Stage("conditions", conditions.delay_replies)
SLOW_TO_CONNECT = Stage("conditions", conditions.delay_handshakes)
GAP = Stage("conditions", conditions.lose_packets)
STALLED = Stage("conditions", conditions.stall)

# The slowest come first, so that the workers finish together.
STAGES = [RESCUE, FOLLOWERS, DISTURBED, EVERY_DAY, RELOADED, FAR, SLOW, VERY_SLOW, SLOW_TO_CONNECT, GAP, STALLED]
STAGES += [CRASH, CONFIRMED, CONFIRMED_CRASH, MOVING, HANDOVER, FAILBACK, THERE_AND_BACK, EMPTY_RESTART, MOVED_RESTART, STRICT_MASTER, DURABLE]
STAGES += [SENTINEL_FAILOVER]
STAGES += [STEADY_CRASH, LAGGING, HALTED, JUDGED, MARKERS, CALM, LOST_LINKS, ENDLESS_SCRIPT, SMALL_VALUES, LOCKED, RENAMED, WITHOUT_HELLO]
