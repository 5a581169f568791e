"""A cluster answers like one server while its slots and masters change."""

import itertools
import re

import servers
from clients import HTTP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, needs_version, promise, server_lacks
from processes import eventually, wait_until
from slots import Move, empty_master, slot_of
from stages import MOVING
from topologies import Cluster

NUMBERS = itertools.count()


def on_a_cluster(protocols=(RESP2,), **variants):
    return promise(MOVING, protocols, lambda layout: layout is Cluster, **variants)


class Slot:
    """A slot of `shard` that no other cell uses."""

    def __init__(self, cell, shard):
        self.master, self.masters = shard.master, [each.master for each in cell.layout.shards]
        self.tag = next(tag for tag in (f"{{t{next(NUMBERS)}}}" for _ in range(1000)) if not is_error(self.master.direct.call("EXISTS", tag)))
        self.number = slot_of(self.master, self.tag)

    def begin(self, target):
        return Move(self.number, self.master, target)


def await_blocked(master):
    wait_until(lambda: master.info("clients")["blocked_clients"] != "0", "the client is blocked")


@on_a_cluster([RESP2, HTTP])
def test_keys_of_a_moving_slot_are_answered_one_by_one(cell):
    client, slot = cell.connect(), Slot(cell, cell.home)
    stays, gone, absent, left, right = (slot.tag + name for name in ("stays", "gone", "absent", "left", "right"))
    client.must("MSET", stays, 1, gone, 2)
    for key in (left, right):
        client.must("SADD", key, key, "both")
    move = slot.begin(cell.layout.other.master)
    move.carry(gone, left)
    try:
        expect_equal(client.call("MGET", stays, cell.key(), gone, absent), ["1", None, "2", None], "MGET")
        expect_equal(client.call("SINTER", left, right), ["both"], "SINTER")
        expect_equal(client.call("MSET", stays, 3, absent, 4, gone, 5, cell.key(), 6), "OK", "MSET of several slots")
        expect_equal(client.call("MGET", absent, gone, stays), ["4", "5", "3"], "MGET after MSET")
        expect_equal(client.call("MSET", stays, 3, cell.key(), 6, gone, "x" * (9 << 20)), "OK", "a large MSET")
        expect_equal(client.call("DEL", stays, gone, absent, gone), 3, "DEL")
    finally:
        move.finish(slot.masters)


def await_notice_of(begin, scanner):
    """Returns the move that has begun. A cursor stands for the slots and their moves."""
    cursor = scanner.must("SCAN", 0, "COUNT", 10_000)[0]
    move = begin()
    wait_until(lambda: scanner.must("SCAN", 0, "COUNT", 10_000)[0] != cursor, "Mastergate has noticed the move")
    return move


@on_a_cluster(way=["cluster", "standalone"])
def test_pipeline_for_a_moving_slot_keeps_its_order_and_its_mset_whole(cell, way):
    slot = Slot(cell, cell.home)
    routes = [{"prefix": "job:", "pool": "main", "hash_tag": slot.tag.strip("{}"), "standalone": True}, {"pool": "main"}]
    if way == "standalone":
        needs_version(7, 0, feature="a standalone route")
    gate = cell.own_gate({"cluster": [], "pools": {"main": cell.layout.settings()}, "routes": routes} if way == "standalone" else {})
    prefix, stored = (slot.tag, slot.tag) if way == "cluster" else ("job:", slot.tag + "job:")
    client, other = cell.connect(gate), cell.connect(gate)
    client.must("MSET", prefix + "a", "old", prefix + "b", "old", prefix + "c", "old")
    move = await_notice_of(lambda: slot.begin(cell.layout.other.master), cell.connect(gate))
    move.carry(stored + "b")
    refusals = slot.master.info("errorstats").get("errorstat_TRYAGAIN")
    try:
        client.send_all([["MSET", prefix + "a", "first", prefix + "b", "first"], ["SET", prefix + "a", "second"]])
        other.send_all([["EVAL", "return redis.call('SET', KEYS[1], 'first')", 1, prefix + "c"], ["SET", prefix + "c", "second"]])
        # Redis 6.2 answers ASK where later versions answer TRYAGAIN.
        eventually(lambda: slot.master.info("errorstats").get("errorstat_TRYAGAIN") != refusals, patience=1)
        expect_equal(slot.master.direct.must("GET", stored + "a"), "old", "the key that has not moved")
    finally:
        move.finish(slot.masters)
    expect_equal([each.receive() for each in (client, client, other, other)], ["OK"] * 4, "the replies")
    expect_equal(client.call("MGET", prefix + "a", prefix + "b", prefix + "c"), ["second", "first", "second"], "the values")


@on_a_cluster([RESP3], way=["own", "redirected"])
def test_invalidation_follows_the_value_that_it_has_overtaken(cell, way):
    client, key, late = cell.connect(), Slot(cell, cell.home).tag, Slot(cell, cell.layout.other)
    listener = client if way == "own" else cell.connect()
    client.must("CLIENT", "TRACKING", "ON", *(["REDIRECT", listener.must("CLIENT", "ID")] if way == "redirected" else []))
    cell.home.master.direct.must("SET", key, "old")
    reads = cell.home.master.calls().get("get", 0)
    late.master.direct.must("CLIENT", "PAUSE", 600_000, "WRITE")
    try:
        client.send_all([["SET", late.tag, 1], ["GET", key]])
        wait_until(lambda: cell.home.master.calls().get("get", 0) > reads, "the value is read")
        cell.last_gate.catch_up()
        cell.home.master.direct.must("SET", key, "new")
        expect_equal(listener.message(), ["invalidate", [key]], "the message while the other master is late")
    finally:
        late.master.direct.must("CLIENT", "UNPAUSE")
    expect_equal([client.message(), client.message(), listener.message()], ["OK", "old", ["invalidate", [key]]], "what follows")


def await_read_at(replica, client, key):
    """With the policy `replica`, reads are refused until the replica is known to be fit."""
    before = replica.calls().get("get", 0)
    wait_until(lambda: not is_error(client.call("GET", key)) and replica.calls().get("get", 0) > before, "the replica answers reads")


@on_a_cluster(policy=["prefer_replica", "replica"])
def test_moving_slot_is_read_at_its_master(cell, policy):
    client, slot = cell.connect(cell.own_gate({"redis.read_policy": policy})), Slot(cell, cell.home)
    cell.home.master.direct.must("MSET", slot.tag + "gone", "value", slot.tag + "stays", "value")
    await_read_at(cell.home.replicas[0], client, slot.tag + "gone")
    move = await_notice_of(lambda: slot.begin(cell.layout.other.master), client)
    move.carry(slot.tag + "gone")
    cell.home.settle()
    try:
        expect_equal(client.call("GET", slot.tag + "gone"), "value", "GET")
        expect_equal(client.pipeline(["GET", slot.tag + "gone"], ["MGET", slot.tag + "gone", cell.key()]), ["value", ["value", None]], "the replies")
        expect_equal(client.call("MGET", slot.tag + "gone", slot.tag + "absent"), ["value", None], "MGET of a moved and an absent key")
    finally:
        move.finish(slot.masters)


@on_a_cluster([RESP2, HTTP])
def test_next_slot_of_a_resharding_is_read_at_its_master(cell):
    gate, replica = cell.own_gate({"redis.read_policy": "replica"}), cell.home.replicas[0]
    client, first, second = cell.connect(gate), Slot(cell, cell.home), Slot(cell, cell.home)
    cell.home.master.direct.must("SET", second.tag, "value")

    def replica_answers():
        reads = replica.calls().get("get", 0)
        # It is refused until the replica has answered the watch.
        client.call("GET", cell.key())
        return replica.calls().get("get", 0) > reads

    wait_until(replica_answers, "the replica answers reads")
    moves = [first.begin(cell.layout.other.master)]
    try:
        expect(eventually(lambda: not replica_answers()), "the replica of a master that gives slots away answers reads")
        moves.append(second.begin(cell.layout.other.master))
        moves[1].carry()
        expect_equal(client.call("GET", second.tag), "value", "GET")
    finally:
        for move in moves:
            move.finish(first.masters)
    expect(eventually(replica_answers), "reads do not return to the replica")


@on_a_cluster(policy=["prefer_replica", "replica"])
def test_moved_key_is_not_read_at_a_replica_that_lacks_it(cell, policy):
    if "Valkey" in servers.banner():
        server_lacks("a way to move a slot to a master whose replica is behind, as Valkey does")
    client, slot, other = cell.connect(cell.own_gate({"redis.read_policy": policy})), Slot(cell, cell.home), cell.layout.other
    replica = other.replicas[0]
    cell.home.master.direct.must("SET", slot.tag, "value")
    await_read_at(replica, client, cell.key(shard=other))
    # A client that has used a cursor stays with the master for a while.
    scanner = cell.connect(cell.last_gate)
    cursor = scanner.must("SCAN", 0, "COUNT", 10_000)[0]
    # It answers, but runs nothing of its master.
    replica.direct.pipeline(["READONLY"], ["CLIENT", "PAUSE", 600_000, "WRITE"])
    try:
        slot.begin(other.master).finish(slot.masters)
        wait_until(lambda: replica.direct.call("GET", slot.tag) is None, "the replica knows of the move")
        wait_until(lambda: scanner.must("SCAN", 0, "COUNT", 10_000)[0] != cursor, "Mastergate has noticed the move")
        expect_equal([client.call("GET", slot.tag), client.call("MGET", slot.tag, cell.key())], ["value", ["value", None]], "the replies")
    finally:
        replica.direct.must("CLIENT", "UNPAUSE")
    await_read_at(replica, client, slot.tag)


@on_a_cluster([RESP2, HTTP], command=["XREAD", "XREADGROUP"])
def test_blocked_reader_misses_no_entry(cell, command):
    reader, writer, slot = cell.connect(), cell.connect(), Slot(cell, cell.home)
    key = slot.tag + "stream"
    writer.must("XADD", key, "1-1", "n", "old")
    writer.must("XGROUP", "CREATE", key, "group", "$")
    reader.send(
        *([command, "GROUP", "group", "reader"] if command == "XREADGROUP" else [command]), "BLOCK", 0, "STREAMS", key, ">$"[command == "XREAD"]
    )
    await_blocked(slot.master)
    move = slot.begin(cell.layout.other.master)
    move.carry(key)
    writer.must("XADD", key, "2-1", "n", "new")
    move.finish(slot.masters)
    reply = reader.receive()
    expect("2-1" in str(reply) and "1-1" not in str(reply), f"{command}: {reply}")


@on_a_cluster()
def test_reader_of_a_deleted_stream_is_told_so(cell):
    needs_version(7, 0, feature="the end of XREADGROUP with its stream")
    reader, key = cell.connect(), Slot(cell, cell.home).tag
    reader.must("XGROUP", "CREATE", key, "group", "$", "MKSTREAM")
    reader.send("XREADGROUP", "GROUP", "group", "reader", "BLOCK", 0, "STREAMS", key, ">")
    await_blocked(cell.home.master)
    cell.connect().must("DEL", key)
    reply = reader.receive()
    expect(is_error(reply, "UNBLOCKED", "NOGROUP"), f"XREADGROUP: {reply}")


@on_a_cluster([RESP3], state=["moving", "moved"])
def test_absent_key_is_invalidated_when_its_slot_moves(cell, state):
    client, slot = cell.connect(), Slot(cell, cell.home)
    client.must("CLIENT", "TRACKING", "ON")
    assert client.call("GET", slot.tag) is None
    move = slot.begin(cell.layout.other.master)
    if state == "moved":
        move.finish(slot.masters)
    cell.connect(protocol=RESP2).must("SET", slot.tag, 1)
    message = client.message()
    if state == "moving":
        move.finish(slot.masters)
    expect(message in (["invalidate", None], ["invalidate", [slot.tag]]), f"the message: {message}")


@on_a_cluster([RESP2, HTTP], state=["moving", "moved"], mode=["plain", "restart"], way=["cluster", "route"])
def test_scan_misses_no_key_that_moves_to_an_earlier_master(cell, state, mode, way):
    routes = {"cluster": [], "pools": {"main": cell.layout.settings()}, "routes": [{"prefix": "{", "pool": "main"}]} if way == "route" else {}
    gate, slot = cell.gate({"scan.restart": mode == "restart"} | routes), Slot(cell, cell.layout.bare)
    client, keys = cell.connect(gate), {f"{slot.tag}{number}" for number in range(20)}
    client.must("MSET", *(word for key in keys for word in (key, 1)))
    scan = lambda cursor: client.call("SCAN", cursor, "MATCH", slot.tag + "*", "COUNT", 10_000)  # noqa: E731
    # The first master is done.
    cursor, found = scan(0)
    move = slot.begin(cell.home.master)
    move.carry()
    if state == "moved":
        move.finish(slot.masters)
    for _ in range(20):
        if is_error(reply := scan(cursor)):
            break
        cursor, found = reply[0], found + reply[1]
        if cursor == "0":
            break
    if state == "moving":
        move.finish(slot.masters)
    expect(set(found) == keys or (mode == "plain" and is_error(reply) and "cursor" in reply.text), f"{len(set(found))} keys, then {reply}")


@on_a_cluster(moves=["there_and_back", "crossing"])
def test_scan_is_refused_if_keys_move_and_the_owners_stay(cell, moves):
    client, first, last = cell.connect(), Slot(cell, cell.home), Slot(cell, cell.layout.bare)
    client.must("SET", last.tag, 1)

    def pages(cursor, count):
        for _ in range(count):
            if is_error(reply := client.call("SCAN", cursor, "COUNT", 10_000)):
                return reply
            cursor = reply[0]
        return cursor

    if moves == "crossing":
        begun = [first.begin(last.master), last.begin(first.master)]
        # After a whole scan, the moves are known.
        pages(0, 3)
        cursor = pages(0, 2)
        begun[1].carry()
        reply = pages(cursor, 1)
        for move in begun:
            move.finish(first.masters)
    else:
        pages(0, 3)
        cursor = pages(0, 2)
        last.begin(first.master).finish(first.masters)
        Move(last.number, first.master, last.master).finish(first.masters)
        # A refusal comes with the last page, or right after it.
        reply = pages(cursor, 2)
    expect(is_error(reply) and "cursor" in reply.text, f"the end of the scan: {reply}")


@on_a_cluster()
def test_master_without_slots_belongs_to_the_cluster(cell):
    client, slot = cell.connect(), Slot(cell, cell.home)
    with empty_master(cell.home.workspace, slot.masters) as new:
        move = slot.begin(new)
        try:
            expect_equal(client.call("SET", slot.tag, "value"), "OK", "SET")
            expect_equal(new.direct.must("DBSIZE"), 1, "the keys of the new master")
            expect_equal(client.call("KEYS", slot.tag), [slot.tag], "KEYS")
            client.must("FLUSHALL")
            expect_equal(new.direct.must("DBSIZE"), 0, "its keys after FLUSHALL")
        finally:
            move.source.direct.must("CLUSTER", "SETSLOT", slot.number, "STABLE")
    expect(eventually(lambda: isinstance(client.call("DBSIZE"), int)), "DBSIZE fails once it has left")


@on_a_cluster()
def test_no_master_answers_for_one_without_slots_that_is_lost(cell):
    gate, masters = cell.own_gate(), [shard.master for shard in cell.layout.shards]
    counter, lister = cell.connect(gate), cell.connect(gate)
    keys = [Slot(cell, shard).tag + cell.name for shard in cell.layout.shards]
    counter.must("MSET", *(word for key in keys for word in (key, 1)))
    with empty_master(cell.home.workspace, masters) as new:
        wait_until(lambda: counter.must("DBSIZE") and "dbsize" in new.calls(), "the new master is asked")
        asked = masters[0].calls()
        new.process.freeze()
        counter.send("DBSIZE")
        lister.send("KEYS", f"*}}{cell.name}")
        wait_until(lambda: masters[0].calls()["dbsize"] > asked["dbsize"], "the others have answered")
    expect_equal(counter.receive(), sum(master.direct.must("DBSIZE") for master in masters), "DBSIZE")
    expect_equal(sorted(lister.receive()), sorted(keys), "KEYS")


@on_a_cluster()
def test_stranger_at_the_address_of_a_master_is_not_served(cell):
    gate, bare = cell.own_gate({"failover.hold": "1s"}), cell.layout.bare
    client, key, slot = cell.connect(gate), Slot(cell, bare).tag, Slot(cell, cell.home)
    wait_until(lambda: client.call("SET", key, "ours") == "OK", "the master is used")
    stranger = servers.Server(bare.workspace)
    stranger.port = bare.master.port
    stranger.configuration.append(f"port {stranger.port}")
    bare.master.kill()
    try:
        gate.catch_up()
        client.send("SET", key, "held")
        stranger.start()
        wait_until(lambda: "not a node of a Redis Cluster" in gate.log(), "Mastergate has noticed")
        replies = [client.receive()]
        # Any change makes a new map.
        move = slot.begin(cell.layout.other.master)
        replies += [client.call("GET", key), client.call("DBSIZE")]
        for node in (move.source, move.target):
            node.direct.must("CLUSTER", "SETSLOT", slot.number, "STABLE")
        expect_equal(stranger.direct.must("DBSIZE"), 0, "the stranger's keys")
    finally:
        stranger.kill()
        bare.master.start()
        bare.settle()
    expect(all(is_error(reply, "NOMASTER") for reply in replies), f"the replies: {replies}")
    expect(eventually(lambda: client.call("SET", key, "again") == "OK"), "the master is not served again")


@on_a_cluster()
def test_master_that_is_down_at_the_start_is_not_left_out(cell):
    bare = cell.layout.bare
    bare.master.kill()
    try:
        client = cell.connect(cell.own_gate({"failover.hold": "300ms"}))
        replies = [client.call(*command) for command in (["DBSIZE"], ["KEYS", "*"], ["SCAN", 0], ["FLUSHALL"])]
    finally:
        bare.master.start()
        bare.settle()
    expect(all(is_error(reply, "NOMASTER") for reply in replies), f"the replies: {replies}"[:300])
    expect(eventually(lambda: isinstance(client.call("DBSIZE"), int)), "DBSIZE fails with all masters")


@on_a_cluster()
def test_lost_watch_is_not_left_on_a_link(cell):
    client, slot = cell.connect(cell.own_gate({"redis.check_links": True})), Slot(cell, cell.home)
    move = slot.begin(cell.layout.other.master)
    try:
        client.must("WATCH", slot.tag)
        expect_equal(client.transaction(["GET", slot.tag]), None, "EXEC")
    finally:
        move.finish(slot.masters)
    key = Slot(cell, cell.layout.other).tag
    client.must("WATCH", key)
    move.target.direct.must("SET", slot.tag, 1)
    expect_equal(client.transaction(["INCR", key]), [1], "the next transaction")
    expect("has left state on" not in cell.last_gate.log(), "a link was not clean")


@on_a_cluster()
def test_slot_without_an_owner_is_shown_as_unserved(cell):
    gate, slot = cell.gate(), Slot(cell, cell.layout.bare)

    def unserved():
        return re.search(r"^mastergate_cluster_slots_unserved\S* (\d+)$", gate.admin("GET", "/metrics"), re.M)[1]

    slot.master.direct.must("CLUSTER", "DELSLOTS", slot.number)
    try:
        expect(eventually(lambda: unserved() == "1"), "the slot counts as served")
    finally:
        slot.master.direct.must("CLUSTER", "ADDSLOTS", slot.number)
        cell.layout.bare.settle()
    expect(eventually(lambda: unserved() == "0"), "the slot still counts as unserved")


@on_a_cluster()
def test_shard_that_is_gone_delays_no_greeting(cell):
    gate, bare = cell.own_gate(), cell.layout.bare
    key = Slot(cell, bare).tag
    bare.master.kill()
    try:
        gate.catch_up()
        client = cell.connect(gate, RESP3)
        expect("redis_version" in client.call("INFO", "server"), "INFO fails")
        expect_equal(client.call("CLIENT", "TRACKING", "ON"), "OK", "CLIENT TRACKING")
        expect_equal(cell.connect(gate).call("CLIENT", "TRACKING", "ON", "REDIRECT", client.must("CLIENT", "ID")), "OK", "the same with REDIRECT")
        digest = client.must("SCRIPT", "LOAD", f"return 1 -- {cell.name}")
        expect_equal(cell.connect(gate).call("PSUBSCRIBE", "__key*"), ["psubscribe", "__key*", 1], "a subscription to events about keys")
    finally:
        bare.master.start()
        bare.settle()
    expect_equal(cell.connect(gate).call("EVALSHA", digest, 1, key), 1, "EVALSHA at the master that is back")


@on_a_cluster()
def test_subscription_without_a_master_ends_with_the_hold(cell):
    needs_version(7, 0, feature="shard channels")
    gate, bare = cell.own_gate({"failover.hold": "1s"}), cell.layout.bare
    channel = Slot(cell, bare).tag
    bare.master.kill()
    try:
        gate.catch_up()
        replies = cell.connect(gate).pipeline(["SSUBSCRIBE", channel], ["GET", Slot(cell, cell.home).tag])
    finally:
        bare.master.start()
        bare.settle()
    expect(is_error(replies[0], "NOMASTER") and replies[1] is None, f"the replies: {replies}")


@on_a_cluster()
def test_shard_that_freezes_delays_no_greeting(cell):
    gate, master = cell.own_gate({"redis.probe_timeout": "1s"}), cell.layout.bare.master
    commands = [["INFO", "server"], ["SCRIPT", "LOAD", "return 2"], ["CLIENT", "TRACKING", "ON"]]
    clients = [cell.connect(gate, RESP3) for _ in commands]
    for client in clients:
        client.must("INFO", "server")
    master.process.freeze()
    try:
        for client, command in zip(clients, commands, strict=True):
            client.send(*command)
        replies = [client.receive() for client in clients]
    finally:
        master.process.thaw()
    expect(all(isinstance(reply, str) for reply in replies), f"the replies: {replies}"[:300])


@on_a_cluster()
def test_split_transaction_without_a_master_holds_nothing_up(cell):
    gate, bare = cell.own_gate({"redis.cross_slot_transactions": "split", "failover.hold": "1s"}), cell.layout.bare
    alive, dead = Slot(cell, cell.home).tag, Slot(cell, bare).tag
    bare.master.kill()
    try:
        gate.catch_up()
        replies = cell.connect(gate).pipeline(["MULTI"], ["INCR", alive], ["INCR", dead], ["EXEC"], ["GET", alive])
    finally:
        bare.master.start()
        bare.settle()
    expect(is_error(replies[3], "NOMASTER") and replies[4] is None, f"the replies: {replies}")


@on_a_cluster()
def test_first_page_keeps_the_order_of_masters_that_it_began_with(cell):
    gate, slot = cell.own_gate(), Slot(cell, cell.layout.bare)
    client, other = cell.connect(gate), cell.connect(gate)
    before = other.must("SCAN", 0, "COUNT", 10_000)[0]
    # The page is held back behind a write at a master that has no part in the move.
    paused = cell.layout.other.master
    write = ["SET", Slot(cell, cell.layout.other).tag, 1]
    paused.direct.must("CLIENT", "PAUSE", 20_000, "WRITE")
    client.send_all([write, ["SCAN", 0, "COUNT", 10_000]])
    await_blocked(paused)
    move = slot.begin(cell.home.master)
    try:
        wait_until(lambda: other.must("SCAN", 0, "COUNT", 10_000)[0] != before, "Mastergate has noticed the move")
        paused.direct.must("CLIENT", "UNPAUSE")
        _, (cursor, _) = client.receive(), client.receive()
        reply = client.call("SCAN", cursor)
    finally:
        move.finish(slot.masters)
    expect(is_error(reply) and "cursor" in reply.text, f"the second page: {reply}"[:200])
