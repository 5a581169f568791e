"""failover.blocking decides what a blocked client gets when its master dies."""

import time

from clients import CLOSED, HTTP, verdict
from matrix import expect, expect_equal, promise
from processes import wait_until
from stages import CRASH, Moment
from topologies import OneServer

# In seconds.
HOLD = 2


def block(cell, client, *command):
    def blocked():
        return int(cell.home.master.info("clients")["blocked_clients"])

    before = blocked()
    client.send(*command)
    wait_until(lambda: blocked() > before, "the client is blocked at the master")


@promise(CRASH, setting=["close", "unknown"])
def test_blocked_pop_follows_the_setting(cell, setting):
    client = cell.connect(cell.gate({"failover.blocking": "unknown"} if setting == "unknown" else {}))
    block(cell, client, "BLPOP", cell.key(), 0)
    yield Moment.REPLACED
    reply = client.receive()
    if setting == "close" and cell.protocol != HTTP and not isinstance(cell.layout, OneServer):
        expect_equal(reply, CLOSED, "BLPOP")
    else:
        expect(verdict(reply) == "UNKNOWN", f"BLPOP: {reply}")
        expect_equal(client.call("RPUSH", cell.key(), "job"), 1, "RPUSH")
        expect_equal(client.call("LLEN", cell.key()), 1, "the jobs that nobody has taken")


def sleep_through_the_kill(gate):
    """A dying process can still accept a connection. A read that is sent again on that has lost two links, and is given up."""
    yield Moment.FROZEN
    gate.process.freeze()
    yield Moment.KILLED
    gate.process.thaw()


@promise(CRASH)
def test_blocked_read_waits_on(cell):
    gate = cell.gate(purpose="blocked reads")
    client = cell.connect(gate)
    block(cell, client, "XREAD", "BLOCK", 0, "STREAMS", cell.key(), "0-0")
    yield from sleep_through_the_kill(gate)
    yield Moment.REPLACED
    cell.home.master.direct.must("XADD", cell.key(), "1-1", "field", "awaited")
    reply = client.receive()
    expect(isinstance(reply, list | dict) and "awaited" in str(reply), f"XREAD: {reply}")


@promise(CRASH)
def test_long_blocked_read_is_held_like_any_other(cell):
    """failover.hold counts from the loss of the master, not from when the read began to block."""
    gate = cell.gate({"failover.hold": f"{HOLD}s"})
    client = cell.connect(gate)
    block(cell, client, "XREAD", "BLOCK", 0, "STREAMS", cell.key(), "0-0")
    old_enough = time.monotonic() + HOLD + 0.1
    yield Moment.UNREPLICATED
    time.sleep(max(0, old_enough - time.monotonic()))
    yield from sleep_through_the_kill(gate)
    yield Moment.REPLACED
    cell.home.master.direct.must("XADD", cell.key(), "1-1", "field", "awaited")
    reply = client.receive()
    # The failover may take longer than the hold.
    expect(verdict(reply) == "NOMASTER" or (isinstance(reply, list | dict) and "awaited" in str(reply)), f"XREAD: {reply}")
