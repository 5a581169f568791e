"""Slow is not dead: what succeeds on a direct connection succeeds through Mastergate, with its default timeouts."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from clients import HTTP, RESP2, is_error
from conditions import DEFAULT_TIMERS, Condition
from matrix import expect, expect_as_direct, expect_equal, promise
from network import can_drop_packets
from processes import wait_until
from servers import WRITER
from stages import FAR, GAP, SLOW, SLOW_TO_CONNECT, STALLED, VERY_SLOW
from topologies import Cluster, OneServer, Routed
from workloads import all_at_once

BOTH = [RESP2, HTTP]
USERS = {"http.acl": ["+*", f"auth={WRITER[0]}:{WRITER[1]} user={WRITER[0]} +*"]}
# For a reply that must come while a condition lasts. A longer wait would use up the hold of the other cells.
REPLY_SECONDS = 10


def in_background(function, *arguments, **options):
    executor = ThreadPoolExecutor(1)
    future = executor.submit(function, *arguments, **options)
    executor.shutdown(wait=False)
    return future


def many_writers(side):
    clients = [side.connect() for _ in range(100)]
    yield
    yield all_at_once(clients, lambda number: ["APPEND", side.key(number), "x" * 10_000])


def large_pipeline(side):
    client = side.connect()
    yield
    yield client.pipeline(*[["APPEND", side.key(), "x" * 40_000]] * 20)


def own_link(side):
    """A script that is called for the first time does not share a link."""
    client = side.connect()
    client.must("EVAL", "return 1", 1, side.key())
    yield
    yield [client.call("EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", 1, side.key(), "x" * 800_000)]


# Each connects, yields, and then yields its replies. APPEND replies with the length, which shows a second run.
WRITERS = {writer.__name__: writer for writer in (many_writers, large_pipeline, own_link)}


def expect_writes_as_direct(cell, sides, writers):
    runs = [WRITERS[writers](side) for side in sides]
    for run in runs:
        next(run)
    yield Condition.BEGUN
    direct, proxied = [in_background(next, run) for run in runs]
    yield Condition.OVER
    expect_as_direct(proxied.result(), direct.result())


@promise(STALLED, BOTH, writers=WRITERS)
def test_stalled_master_fails_no_write(cell, writers):
    # A relay would go on reading, and the master's receive window must fill up.
    yield from expect_writes_as_direct(cell, cell.sides(DEFAULT_TIMERS, relayed=False), writers)


@promise(GAP, BOTH, writers=["large_pipeline", "own_link"])
def test_gap_in_the_network_fails_no_write(cell, writers):
    if not can_drop_packets():
        pytest.skip("this kernel lets only root drop the packets of a socket")
    yield from expect_writes_as_direct(cell, cell.sides(DEFAULT_TIMERS), writers)


def first_write(side, login, shard=None, patience=None):
    client = side.open(login, shard)
    client.patience = patience or client.patience
    if login and side.protocol != HTTP and (reply := client.call("AUTH", *login)) != "OK":
        return reply
    return client.call("INCR", side.key(login[0] if login else "default", shard))


def expect_newcomers_as_direct(sides, **options):
    """One client has a user of its own, and one has none."""
    direct, proxied = [[in_background(first_write, side, login, **options) for login in (None, WRITER)] for side in sides]
    # The cells wait side by side.
    yield Condition.LASTING
    expect_as_direct([each.result() for each in proxied], [each.result() for each in direct])


@promise(STALLED, BOTH, where=lambda layout: layout.has_shards)
def test_stalled_master_holds_up_no_new_client_of_another(cell):
    direct, proxied = cell.sides(DEFAULT_TIMERS | USERS, relayed=False)
    proxied.connect()
    yield Condition.LASTING
    yield from expect_newcomers_as_direct([direct, proxied], shard=cell.layout.bare, patience=REPLY_SECONDS)


@promise(STALLED, [RESP2], where=lambda layout: layout is Cluster)
def test_stalled_shard_holds_up_no_command_without_a_key(cell):
    sides = cell.sides(DEFAULT_TIMERS, relayed=False)
    yield Condition.LASTING
    replies = []
    for side in sides:
        client = side.open(shard=cell.layout.bare)
        client.patience = REPLY_SECONDS
        expect(is_error(client.call("SELECT", 99), "ERR"), "SELECT of a missing database gets no error")
        replies.append([client.call(*command) for command in (["PUBLISH", side.name, 1], ["SUBSCRIBE", cell.name])])
    expect_as_direct(replies[1], replies[0])


def expect_same_connections(proxied, opened, closed):
    expect_equal(proxied.network.closed - closed, 0, "the connections that were given up")
    # With replica reads, the client may use one of the servers for the first time.
    allowed = 3 if "read_policy" in str(proxied.gate.settings) else 0
    added = proxied.network.opened_for_clients - opened
    expect(added <= allowed, f"{added} connections were opened")


@promise(SLOW, BOTH)
def test_slow_server_runs_each_read_once(cell):
    direct, proxied = sides = cell.sides(DEFAULT_TIMERS)
    clients = {side: side.connect() for side in sides}
    proxied.settle()

    def read(side):
        return [clients[side].call("BITCOUNT", side.key(f"read{number}")) for number in range(6)]

    yield Condition.BEGUN
    opened, closed = proxied.network.opened_for_clients, proxied.network.closed
    wanted, replies = [in_background(read, side) for side in sides]
    yield Condition.BEGUN
    expect_as_direct(replies.result(), wanted.result())
    yield Condition.OVER
    expect_equal(proxied.network.mentions("BITCOUNT"), direct.network.mentions("BITCOUNT"), "the reads at the servers")
    expect_same_connections(proxied, opened, closed)


@promise(VERY_SLOW, BOTH)
def test_slow_master_serves_new_clients(cell):
    direct, proxied = cell.sides(DEFAULT_TIMERS | USERS)
    proxied.connect()
    yield Condition.LASTING
    yield from expect_newcomers_as_direct([direct, proxied])


@promise(VERY_SLOW, [RESP2])
def test_slow_master_stays_ready_and_connected(cell):
    direct, proxied = sides = cell.sides(DEFAULT_TIMERS)
    clients = {side: side.connect() for side in sides}
    gate = proxied.gate
    proxied.settle()

    def write(side):
        return [clients[side].call("INCR", side.key()) for _ in range(3)]

    def readiness():
        time.sleep(0.1)
        return gate.status_of(gate.admin_port, "GET", "/readyz")

    yield Condition.BEGUN
    opened, closed = proxied.network.opened_for_clients, proxied.network.closed
    wanted, replies = [in_background(write, side) for side in (direct, proxied)]
    statuses = in_background(lambda: {readiness() for _ in range(30)})
    yield Condition.LASTING
    yield Condition.LASTING
    expect_as_direct(replies.result(), wanted.result())
    expect_equal(statuses.result(), {200}, "/readyz")
    expect_same_connections(proxied, opened, closed)


@promise(FAR, [RESP2], where=lambda layout: layout is OneServer)
def test_replica_that_is_the_first_to_be_slow_keeps_its_links(cell):
    _, proxied = cell.sides(DEFAULT_TIMERS | {"redis.read_policy": "prefer_replica"})
    gate = proxied.gate
    wait_until(lambda: f"replicas={cell.home.replicas[0].address}" in gate.log(), "the replica may answer reads")
    proxied.connect()
    proxied.settle()
    begun = len(gate.log())
    # Whatever the master is asked after the replica is answered late too, however long the replica takes.
    proxied.network.latency_from_request_to[cell.home.replicas[0]] = 1.5
    wait_until(lambda: gate.log()[begun:].count("a server is slow") >= 2, "both servers are slow")
    expect("a replica no longer gets reads" not in gate.log()[begun:], "reads have moved to a master that is as slow")


@promise(SLOW_TO_CONNECT, BOTH)
def test_slow_handshakes_fail_no_client(cell):
    direct, proxied = sides = cell.sides(DEFAULT_TIMERS)
    count = 300
    for side in sides:
        side.store("RPUSH", side.key(), *["job"] * count)
    proxied.connect()

    def serve(side):
        # Both need a link for each client.
        command = ["BLMOVE", side.key(), side.key("taken"), "LEFT", "LEFT", 0] if cell.protocol == HTTP else ["SUBSCRIBE", "news"]
        return all_at_once([side.open() for _ in range(count)], lambda _: command)

    yield Condition.BEGUN
    before = proxied.opened()
    wanted, replies = [in_background(serve, side) for side in sides]
    yield Condition.BEGUN
    expect_as_direct(replies.result(), wanted.result())
    opened = proxied.opened() - before
    # Behind routes, a channel is heard in every pool. Some more are spare links.
    pools = len(cell.layout.shards) if isinstance(cell.layout, Routed) else 1
    expect(opened <= 1.1 * pools * direct.network.opened, f"{opened} connections were opened, directly {direct.network.opened}")
