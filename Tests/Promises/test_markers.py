"""Applications do not see the markers of confirmed writes, and markers go with their connections."""

from clients import HTTP, RESP, RESP2, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import PATIENCE, eventually, wait_until
from stages import CONFIRMED_CRASH, MARKERS, Moment
from test_confirmed_writes import CONFIRM, await_replicas, confirming
from topologies import OneServer

PREFIX = "__mastergate:"
# More than DBSIZE would scan.
MANY = 5000
FRUGAL = ("frugal", "frugal-secret")


def has_one_master(layout):
    return not layout.has_shards


def empty(cell):
    for shard in cell.layout.shards:
        shard.master.direct.must("FLUSHALL")


def markers(cell, database=0):
    direct = cell.home.master.direct
    keys = direct.pipeline(["SELECT", database], ["KEYS", f"{PREFIX}*"], ["SELECT", 0])[1]
    return {key for key in keys if "watch:" not in key}


def own_client(cell, **options):
    gate = cell.own_gate(CONFIRM)
    await_replicas(cell, gate)
    return cell.connect(gate, **options)


def mark(cell, client):
    """Writes until the client's link has a marker: after a flush, it takes a write to notice that the former one is gone."""
    before = markers(cell)
    wait_until(lambda: client.must("DEL", cell.key("absent")) == 0 and markers(cell) - before, "there is a new marker")


def fill(cell, count):
    keys = sorted(cell.key(str(number)) for number in range(count))
    if keys:
        cell.home.master.direct.must("MSET", *(word for key in keys for word in (key, 1)))
    return keys


def scanned(client):
    keys = set()
    cursor = "0"
    for _ in range(1000):
        cursor, page = client.must("SCAN", cursor, "COUNT", 1000)
        keys.update(page)
        if cursor == "0":
            break
    return sorted(keys)


def add_frugal_user(cell, *rights):
    for shard in cell.layout.shards:
        for server in shard.servers:
            server.direct.must("ACL", "SETUSER", FRUGAL[0], "reset", "on", f">{FRUGAL[1]}", "~*", "+@connection", "+set", "+pexpireat", *rights)


@promise(MARKERS)
def test_markers_of_all_instances_are_hidden(cell):
    empty(cell)
    client = confirming(cell)
    mark(cell, confirming(cell, {"threads": 1}))
    for count in (0, 1, MANY):
        keys = fill(cell, count)
        expect_equal(client.call("DBSIZE"), count, "DBSIZE")
        expect_equal(scanned(client), keys, "SCAN")
        _, listed, size, *drawn = client.pipeline(["DEL", cell.key("absent")], ["KEYS", "*"], ["DBSIZE"], *[["RANDOMKEY"]] * 10)
        expect_equal([size, sorted(listed)], [count, keys], "DBSIZE and KEYS behind a write")
        expect(set(drawn) <= set(keys or [None]), f"RANDOMKEY: {drawn}")


@promise(MARKERS, [RESP2])
def test_large_database_is_counted_without_a_scan(cell):
    empty(cell)
    client = confirming(cell)
    mark(cell, client)
    fill(cell, MANY)
    before = cell.home.master.calls()
    expect_equal(client.call("DBSIZE"), MANY, "DBSIZE")
    after = cell.home.master.calls()
    expect(all(after.get(name) == before.get(name) for name in ("scan", "keys")), "the keys were listed")


@promise(MARKERS, where=has_one_master)
def test_markers_are_hidden_in_a_transaction(cell):
    empty(cell)
    client = confirming(cell)
    mark(cell, client)
    key = cell.key()
    commands = [["RANDOMKEY"], ["DBSIZE"], ["RPUSH", key, PREFIX], ["KEYS", "*"], ["LRANGE", key, 0, -1], ["DBSIZE"], ["RANDOMKEY"]]
    results = [None, 0, 1, [key], [PREFIX], 1, key]
    expect_equal(client.transaction(*commands), results, "the results")
    if cell.protocol != HTTP:
        client.select(3)
        for command in [["MULTI"], *commands]:
            client.must(*command)
        expect_equal(client.call("EXEC"), results, "the results in steps, in another database")


@promise(MARKERS, RESP, where=lambda layout: layout is OneServer)
def test_markers_are_hidden_in_a_transaction_that_changes_the_database(cell):
    empty(cell)
    client = confirming(cell)
    mark(cell, client)
    client.select(1)
    results = client.transaction(["SET", "key", 1], ["SCAN", 0, "COUNT", 1000], ["DBSIZE"], ["SELECT", 0], ["DBSIZE"], ["KEYS", "*"])
    expect_equal(results, ["OK", ["0", ["key"]], 1, "OK", 0, []], "the results")


@promise(MARKERS, [RESP2], where=has_one_master)
def test_markers_are_hidden_from_a_former_subscriber(cell):
    empty(cell)
    client = confirming(cell)
    mark(cell, client)
    for command in (["SUBSCRIBE", "news"], ["UNSUBSCRIBE"], ["MULTI"], ["KEYS", "*"]):
        client.must(*command)
    expect_equal(client.call("EXEC"), [[]], "the results")


@promise(MARKERS, [RESP2], where=has_one_master)
def test_former_subscriber_keeps_its_link_for_the_next_subscription(cell):
    client = confirming(cell)
    links = set()
    for _ in range(10):
        client.must("SUBSCRIBE", "news", "more-news")
        client.receive()
        lines = cell.home.master.direct.must("CLIENT", "LIST", "TYPE", "pubsub").splitlines()
        links.update(line.split()[0] for line in lines if " sub=2 " in line)
        client.must("UNSUBSCRIBE")
        client.receive()
    expect(0 < len(links) < 10, f"{len(links)} connections for 10 subscriptions")


@promise(MARKERS, RESP, where=has_one_master)
def test_user_without_scripts_gets_the_servers_count(cell):
    empty(cell)
    add_frugal_user(cell, "+@transaction", "+keys", "+dbsize")
    client = confirming(cell, login=FRUGAL)
    key = cell.key()
    commands = [["SET", key, 1], ["KEYS", "*"], ["DBSIZE"]]
    for replies in (client.pipeline(*commands), client.transaction(*commands)):
        expect(isinstance(replies, list) and replies[:2] == ["OK", [key]] and isinstance(replies[2], int), f"the replies: {replies}")
    expect(is_error(client.call("RANDOMKEY"), "NOPERM"), "RANDOMKEY is not refused")


@promise(MARKERS, [RESP2, HTTP])
def test_marker_goes_with_a_blocked_client(cell):
    empty(cell)
    database = 2 if cell.layout.has_databases else 0
    # In Redis 6.2, SELECT is no part of @connection.
    add_frugal_user(cell, "+blpop", "+select")
    client = own_client(cell, login=FRUGAL if cell.protocol == RESP2 else None)
    client.select(database)
    client.send("BLPOP", cell.key(), 500)
    wait_until(lambda: "cmd=blpop" in cell.home.master.direct.must("CLIENT", "LIST") and markers(cell, database), "it waits")
    client.close()
    expect(eventually(lambda: not markers(cell, database)), "its marker stays")


@promise(MARKERS, [RESP2], where=has_one_master, last=["MULTI", "SUBSCRIBE news", "SELECT 1"])
def test_marker_goes_with_a_client_that_has_state(cell, last):
    empty(cell)
    client = confirming(cell)
    client.must("CLIENT", "TRACKING", "ON")
    mark(cell, client)
    client.must(*last.split())
    client.call("SET", cell.key(), 1)
    client.close()
    expect(eventually(lambda: not markers(cell) and not markers(cell, 1)), "a marker stays")


@promise(MARKERS, [RESP2])
def test_markers_go_at_shutdown(cell):
    empty(cell)
    gate = cell.own_gate(CONFIRM)
    await_replicas(cell, gate)
    mark(cell, cell.connect(gate))
    cell.scene.gates = {identity: other for identity, other in cell.scene.gates.items() if other is not gate}
    gate.process.child.terminate()
    gate.process.child.wait(PATIENCE)
    # A busy master may run the removal after Mastergate has stopped waiting for it.
    expect(eventually(lambda: not markers(cell)), "the markers stay")


@promise(CONFIRMED_CRASH, [RESP2])
def test_markers_go_after_a_failover(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client = own_client(cell)
    before = markers(cell)
    client.must("SET", cell.key(), 1)
    made = {key for key in markers(cell) - before if not key.endswith("index")}
    assert made
    yield Moment.REPLACED
    expect_equal(client.call("INCR", cell.key()), 2, "INCR")
    expect(eventually(lambda: not made & markers(cell)), "the marker of the lost link stays")
