"""Plots in which the master stays the master, but is slow, stalled, or hard to reach."""

import contextlib
import enum
import threading
import time

from processes import PATIENCE

# Mastergate's own values, in place of the generous ones that the other promises run with.
DEFAULT_TIMERS = dict.fromkeys(["failover.hold", "redis.connect_timeout", "redis.probe_timeout", "redis.tcp_user_timeout"])


class Condition(enum.Enum):
    BEGUN = "the condition has just begun"
    LASTING = "it has lasted longer than Mastergate's short timeouts"
    OVER = "all is well again"


def stall(scene):
    with contextlib.ExitStack() as stack:
        for shard in scene.layout.victims:
            stack.callback(shard.master.process.thaw)
            shard.master.process.freeze()
        yield Condition.BEGUN
        time.sleep(3)
        yield Condition.LASTING
    yield Condition.OVER


def lose_packets(scene):
    with contextlib.ExitStack() as stack:
        for side in scene.sides:
            stack.enter_context(side.network.gap())
        yield Condition.BEGUN
        time.sleep(2)
    yield Condition.OVER


def overload(scene):
    """Three clients keep each server busy with commands of 100 ms."""
    ended = threading.Event()

    def keep_busy(client):
        with contextlib.closing(client):
            for _ in range(10 * PATIENCE):
                if not ended.is_set():
                    client.must("DEBUG", "SLEEP", 0.1)

    threads = [threading.Thread(target=keep_busy, args=[server.connect()]) for server in scene.layout.home.servers * 3]
    for thread in threads:
        thread.start()
    try:
        yield Condition.BEGUN
    finally:
        ended.set()
        for thread in threads:
            thread.join(PATIENCE)
    yield Condition.OVER


def delay_replies(scene):
    for side in scene.sides:
        side.network.latency_seconds = 1.2
    yield Condition.BEGUN
    time.sleep(1.5)
    yield Condition.LASTING


def delay_handshakes(scene):
    for side in scene.sides:
        side.network.handshake_seconds = 0.012
    yield Condition.BEGUN
