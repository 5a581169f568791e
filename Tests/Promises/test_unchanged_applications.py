"""Applications that are written for one server run on a cluster: with split transactions, or with all their keys under one hash tag."""

from clients import RESP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, promise, server_lacks
from servers import READER
from stages import CALM
from topologies import Cluster

SPLIT = {"redis.cross_slot_transactions": "split"}


def is_cluster(layout):
    return layout is Cluster


def keys_of_all_masters(cell):
    # The last one is in another slot of the first master.
    return [cell.key(shard=shard) for shard in cell.layout.shards] + [f"{{f}}{cell.name}"]


def routed(cell, *routes, **settings):
    return cell.gate({"cluster": [], "pools": {"main": cell.layout.settings()}, "routes": list(routes)} | settings)


@promise(CALM, where=is_cluster, way=["cluster", "route"])
def test_split_transaction_has_the_replies_of_one_server(cell, way):
    client = cell.connect(cell.gate(SPLIT) if way == "cluster" else routed(cell, {"prefix": "{", "pool": "main"}, **SPLIT))
    a, b, c, d = keys_of_all_masters(cell)
    results = client.transaction(
        ["PING"], ["MSET", a, 1, b, 2, d, 4], ["INCR", b], ["RPUSH", c, "x"], ["INCR", c], ["MGET", d, b, a], ["DEL", a, c, d]
    )
    expect(is_error(results.pop(4), "WRONGTYPE"), "INCR of a list has no error")
    expect_equal(results, ["PONG", "OK", 3, 1, ["4", "3", "1"], 3], "the results")


def practised(cell):
    """A client of a Mastergate that has seen every master discard a transaction."""
    client = cell.connect(cell.own_gate(SPLIT))
    keys = keys_of_all_masters(cell)
    assert client.transaction(*(["DEL", key] for key in keys)) == [0] * 4
    return client, keys


@promise(CALM, where=is_cluster)
def test_single_commands_of_a_split_transaction_have_their_own_results(cell):
    client, (a, b, c, d) = practised(cell)
    client.must("RPUSH", c, "x")
    results = client.transaction(["SET", a, 1], ["INCRBY", b, 5], ["INCR", c], ["GET", d])
    expect(is_error(results.pop(2), "WRONGTYPE"), "INCR of a list has no error")
    expect_equal(results, ["OK", 5, None], "the results")
    expect_equal(client.call("MGET", a, b), ["1", "5"], "the values")


@promise(CALM, [RESP2], where=is_cluster, fault=["memory", "discard"])
def test_all_parts_or_none_run_when_a_master_begins_to_refuse(cell, fault):
    client, (a, b, c, _) = practised(cell)
    other = cell.connect(cell.last_gate)
    change, undo = {
        "memory": (["CONFIG", "SET", "maxmemory", 1], ["CONFIG", "SET", "maxmemory", 0]),
        "discard": (["ACL", "SETUSER", "default", "-discard"], ["ACL", "SETUSER", "default", "+discard"]),
    }[fault]
    master = cell.layout.shards[2].master.direct
    master.must(*change)
    try:
        replies = client.pipeline(["MULTI"], ["INCR", a], ["INCR", b], ["INCR", c], ["EXEC"])
        values = other.call("MGET", a, b, c)
    finally:
        master.must(*undo)
    if fault == "memory":
        expect(is_error(replies[-1], "EXECABORT"), f"EXEC: {replies[-1]}")
    else:
        expect_equal(replies[-1], [1, 1, 1], "EXEC")
    expect_equal(values, [None if fault == "memory" else "1"] * 3, "the values")


@promise(CALM, RESP)
def test_library_that_checks_the_role_finds_none_behind_the_sentinel_port(cell):
    client = cell.connect(cell.gate({"listen.sentinel": f"127.0.0.1:{cell.scene.workspace.port()}"}))
    client.must("CLIENT", "SETINFO", "LIB-NAME", "ioredis")
    first, second = str(client.must("INFO")), str(client.must("INFO"))
    expect("loading:0" in first and "role:" not in first, f"the first INFO: {first[:200]}")
    expect("role:master" in second, "the second INFO has no role")


@promise(CALM, where=is_cluster)
def test_transaction_over_several_slots_is_refused_by_default(cell):
    a, b, _, _ = keys_of_all_masters(cell)
    reply = cell.connect().transaction(["SET", a, 1], ["SET", b, 1])
    expect(is_error(reply, "EXECABORT", "CROSSSLOT"), f"EXEC: {reply}")
    expect_equal(cell.stored(a), None, "the first value")


@promise(CALM, [RESP2], where=is_cluster, fault=["arity", "rights", "rename"])
def test_refused_command_aborts_every_part(cell, fault):
    a, b, c, d = keys_of_all_masters(cell)
    user = (cell.name, "secret")
    for shard in cell.layout.shards:
        shard.master.direct.must("ACL", "SETUSER", user[0], "on", ">secret", "+@all", f"~{a}", f"~{b}", f"~{c}")
    client = cell.connect(cell.gate(SPLIT), login=user)
    last = {"arity": ["GET"], "rights": ["INCR", d], "rename": ["RENAME", a, b]}[fault]
    replies = client.pipeline(["MULTI"], ["INCR", a], ["INCR", b], last, ["EXEC"], ["MGET", a, b])
    expect(is_error(replies[-2], "EXECABORT"), f"EXEC: {replies[-2]}")
    expect_equal(replies[-1], [None, None], "the values")


@promise(CALM, RESP, where=is_cluster, rival=["changes", "rests"])
def test_watched_part_decides_for_all(cell, rival):
    client, (a, b, c, d) = cell.connect(cell.gate(SPLIT)), keys_of_all_masters(cell)
    client.must("WATCH", a)
    if rival == "changes":
        cell.home.master.direct.must("SET", a, 7)
    expect_equal(client.transaction(["INCR", b], ["INCR", d], ["INCR", a]), None if rival == "changes" else [1, 1, 1], "EXEC")
    expect_equal(client.call("MGET", b, d), [None, None] if rival == "changes" else ["1", "1"], "the other values")
    expect(is_error(client.call("WATCH", b, c), "CROSSSLOT"), "keys of several slots are watched")


@promise(CALM, [RESP2], where=is_cluster)
def test_aborted_split_transaction_watches_no_longer(cell):
    client, (a, b, _, _) = cell.connect(cell.gate(SPLIT), login=READER), keys_of_all_masters(cell)
    client.must("WATCH", a)
    expect(is_error(client.pipeline(["MULTI"], ["GET", a], ["INCR", b], ["EXEC"])[-1], "EXECABORT"), "EXEC has run")
    cell.home.master.direct.must("SET", a, 1)
    expect_equal(client.transaction(["GET", a]), ["1"], "the next transaction")


@promise(CALM, where=is_cluster, prefix=["none", "kept", "removed"])
def test_keys_under_a_hash_tag_are_those_of_one_server(cell, prefix):
    route = {"pool": "main", "hash_tag": "b"} | {"none": {}, "kept": {"prefix": "q:"}, "removed": {"prefix": "q:", "remove_prefix": True}}[prefix]
    client = cell.connect(routed(cell, route, *[{"pool": "main"}] * (prefix != "none")))
    high, low, done = (f"q:{cell.name}:{name}" for name in ("high", "{low}", "done"))
    expect_equal(client.transaction(["RPUSH", low, "one", "two"], ["SET", done, 0]), [2, "OK"], "the transaction")
    expect_equal(client.call("BRPOP", high, low, 1), [low, "two"], "BRPOP")
    expect_equal(client.call("EVAL", "return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])", 2, low, high), "one", "the script")
    expect_equal(sorted(client.call("KEYS", f"*{cell.name}:*")), [done, high], "KEYS")
    expect(is_error(client.call("FLUSHDB"), "ERR"), "FLUSHDB is not refused")
    expect_equal(cell.stored("{b}" + done.removeprefix("q:" if prefix == "removed" else "")), "0", "the value at the master")


@promise(CALM, [RESP3], where=is_cluster)
def test_invalidation_names_a_key_without_its_tag(cell):
    gate = routed(cell, {"pool": "main", "hash_tag": "b"})
    client = cell.connect(gate)
    client.must("CLIENT", "TRACKING", "ON")
    client.must("GET", cell.name)
    cell.connect(gate).must("SET", cell.name, 1)
    expect_equal(client.message(), ["invalidate", [cell.name]], "the message")


@promise(CALM, RESP, where=is_cluster)
def test_random_key_is_none_without_the_tag(cell):
    cell.home.master.direct.must("SET", cell.key(), 1)
    expect_equal(cell.connect(routed(cell, {"pool": "main", "hash_tag": "unused"})).call("RANDOMKEY"), None, "RANDOMKEY")


@promise(CALM, RESP, where=is_cluster, command=["SUBSCRIBE", "PSUBSCRIBE"], flag=list("KESTIV"))
def test_event_names_a_key_without_its_tag(cell, command, flag):
    master, key = cell.home.master.direct, cell.name
    channel, payload = {
        "K": (f"__keyspace@0__:{key}", "hset"),
        "E": ("__keyevent@0__:hset", key),
        "S": (f"__subkeyspace@0__:{key}", "hset|1:f"),
        "T": ("__subkeyevent@0__:hset", f"{len(key)}:{key}|1:f"),
        "I": (f"__subkeyspaceitem@0__:{key}\nf", "hset"),
        "V": (f"__subkeyspaceevent@0__:hset|{key}", "1:f"),
    }[flag]
    if is_error(master.call("CONFIG", "SET", "notify-keyspace-events", f"h{flag}")):
        server_lacks("events about fields")
    try:
        gate = routed(cell, {"pool": "main", "hash_tag": "b"})
        subscriber = cell.connect(gate)
        subscriber.send(command, channel if command == "SUBSCRIBE" else channel[:-1] + "*")
        subscriber.message()
        cell.connect(gate).must("HSET", key, "f", 1)
        expect_equal(subscriber.message()[-2:], [channel, payload], "the event")
    finally:
        master.must("CONFIG", "SET", "notify-keyspace-events", "")


@promise(CALM, [RESP2], where=is_cluster, mode=["refuse", "split"])
def test_transaction_with_keys_that_only_the_server_finds_runs_whole_or_not_at_all(cell, mode):
    """Redis 8.8 finds a key in an XREAD that lacks an id. Other servers find none, and run the rest."""
    client, (a, b, c, _) = cell.connect(cell.gate({"redis.cross_slot_transactions": mode})), keys_of_all_masters(cell)
    last = c if mode == "split" else cell.key("near")
    reply = client.transaction(["INCR", a], ["XREAD", "STREAMS", b, b, 0], ["INCR", last])
    expect(isinstance(reply, list) or is_error(reply, "CROSSSLOT", "EXECABORT"), f"EXEC: {reply}")
    expect_equal(client.call("MGET", a, last), [None, None] if is_error(reply) else ["1", "1"], "the counters")
