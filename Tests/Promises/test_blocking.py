"""failover.blocking decides what a blocked client gets when its master dies."""

import time

from clients import CLOSED, HTTP, RESP2, verdict
from matrix import expect, expect_equal, promise
from processes import eventually, wait_until
from stages import CALM, CRASH, LOST_LINKS, SENTINEL_FAILOVER, Moment
from topologies import Layout, OneServer

# In seconds.
HOLD = 3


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
    if setting == "close" and cell.protocol != HTTP:
        expect_equal(reply, CLOSED, "BLPOP")
    else:
        expect(verdict(reply) == "UNKNOWN", f"BLPOP: {reply}")
        expect_equal(client.call("RPUSH", cell.key(), "job"), 1, "RPUSH")
        expect_equal(client.call("LLEN", cell.key()), 1, "the jobs that nobody has taken")


@promise(SENTINEL_FAILOVER, [RESP2], where=lambda layout: layout is Layout, without=["replica_reads", "cache"])
def test_blocked_pop_follows_a_master_that_is_moved(cell):
    workers = [cell.connect() for _ in range(3)]
    for worker in workers:
        block(cell, worker, "BLPOP", cell.key(), 0)
    yield Moment.CONNECTED
    yield Moment.MOVED
    # The sentinel has closed the connections to the new master.
    cell.clients.append(cell.home.replicas[0].connect())
    cell.clients[-1].must("RPUSH", cell.key(), *["job"] * len(workers))
    expect_equal([worker.receive() for worker in workers], [[cell.key(), "job"]] * len(workers), "BLPOP")


@promise(CALM, [RESP2], without=["cache"], room=["for its name", "for no name"])
def test_named_worker_opens_no_connection_for_a_pop(cell, room):
    worker = cell.connect(cell.relayed_gate({"redis.warm_links": 0} | ({"redis.named_links": 0} if room == "for no name" else {})))
    worker.must("CLIENT", "SETNAME", "worker")
    worker.must("RPUSH", cell.key(), *range(31))
    worker.must("BLPOP", cell.key(), 0)
    before = cell.relays.opened_for_clients
    for left in range(30, 0, -1):
        # A build with assertions checks each link before it lends it again. A pop that overtook that round trip would need another link.
        expect_equal(worker.call("LLEN", cell.key()), left, "the jobs")
        worker.must("BLPOP", cell.key(), 0)
    opened = cell.relays.opened_for_clients - before
    expect(opened < 3, f"30 pops have opened {opened} connections")
    expect_equal(worker.call("CLIENT", "GETNAME"), "worker", "the name")


def expect_entry(cell, client):
    cell.home.master.direct.must("XADD", cell.layout.stored_name(cell.key()), "1-1", "field", "awaited")
    reply = client.receive()
    expect(isinstance(reply, list | dict) and "awaited" in str(reply), f"XREAD: {reply}")


@promise(CRASH)
def test_blocked_read_waits_on(cell):
    gate = cell.gate(purpose="blocked reads")
    client = cell.connect(gate)
    block(cell, client, "XREAD", "BLOCK", 0, "STREAMS", cell.key(), "0-0")
    yield Moment.FROZEN
    # The other cells go first, so that Mastergate stands still only briefly.
    yield Moment.FROZEN
    # A dying process can still accept a connection. A read that is sent again on that has lost two links, and is given up.
    gate.process.freeze()
    yield Moment.KILLED
    gate.process.thaw()
    yield Moment.REPLACED
    expect_entry(cell, client)


@promise(LOST_LINKS)
def test_long_blocked_read_waits_on(cell):
    """failover.hold counts from the loss of the link, not from when the read began to block."""
    client = cell.connect(cell.gate({"failover.hold": f"{HOLD}s"}))
    block(cell, client, "XREAD", "BLOCK", 0, "STREAMS", cell.key(), "0-0")
    old_enough = time.monotonic() + HOLD + 0.2
    yield Moment.CONNECTED
    time.sleep(max(0, old_enough - time.monotonic()))
    yield Moment.LINKS_LOST
    expect_entry(cell, client)


@promise(CALM, [RESP2], where=lambda layout: layout is OneServer)
def test_blocked_read_runs_again_on_a_new_connection(cell):
    """Idle connections may have ended together with the lost one."""
    master = cell.home.master.direct

    def reading():
        return {int(line.split()[0][3:]) for line in master.must("CLIENT", "LIST").splitlines() if "flags=b" in line and "cmd=xread " in line}

    others = reading()
    client = cell.connect(cell.own_gate())
    client.send("XREAD", "BLOCK", 0, "STREAMS", cell.key(), "0-0")
    (first,) = eventually(lambda: reading() - others)
    cell.connect(cell.last_gate).must("BLPOP", cell.key("idle"), 0.01)
    newest = max(int(line.split()[0][3:]) for line in master.must("CLIENT", "LIST").splitlines())
    master.must("CLIENT", "KILL", "ID", first)
    (second,) = eventually(lambda: reading() - others)
    expect(second > newest, "the read has taken an idle connection")
    expect_entry(cell, client)


@promise(CALM, [RESP2])
def test_client_with_further_commands_can_be_unblocked(cell):
    client, other = cell.connect(), cell.connect()
    number = client.must("CLIENT", "ID")
    client.send_all([["BLPOP", cell.key(), 0], ["GET", cell.key()]])
    expect(eventually(lambda: other.call("CLIENT", "UNBLOCK", number) == 1), "CLIENT UNBLOCK does not find the client")
    expect_equal([client.receive(), client.receive()], [None, None], "the replies")
