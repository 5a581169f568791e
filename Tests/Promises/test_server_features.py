"""What only some servers can do works, or fails, as it does at the server."""

import hashlib
import time

from clients import RESP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, needs_version, promise, server_lacks
from stages import CALM, WITHOUT_HELLO
from topologies import Cluster

READS = {"HGET": ["code"], "HMGET": ["user", "missing", "code"], "HEXISTS": ["code"], "HSTRLEN": ["code"], "HGETALL": [], "HKEYS": [], "HVALS": []}
AGE = "redis.call('SET', KEYS[1], 1) return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[1]), 'REPLACE', 'IDLETIME', 1000)"


@promise(CALM)
def test_expired_field_is_not_read(cell):
    server, client = cell.home.master.direct, cell.connect()
    if is_error(server.call("HPTTL", cell.key(), "FIELDS", 1, "code")):
        server_lacks("fields that expire")
    server.must("HSET", cell.key("kept"), "user", "ann")
    cell.home.settle()
    expected = {name: client.must(name, cell.key("kept"), *fields) for name, fields in READS.items()}
    # A sweep would report the change.
    server.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    try:
        for name in READS:
            server.must("HSET", cell.key(name), "user", "ann", "code", "1234")
            server.must("HPEXPIRE", cell.key(name), 200, "FIELDS", 1, "code")
        end = time.monotonic() + 0.21
        cell.home.settle()
        for name, fields in list(READS.items()) * 2:
            client.must(name, cell.key(name), *fields)
        time.sleep(max(0, end - time.monotonic()))
        for name, fields in READS.items():
            expect_equal(client.call(name, cell.key(name), *fields), expected[name], name)
    finally:
        server.must("DEBUG", "SET-ACTIVE-EXPIRE", 1)


@promise(CALM, RESP)
def test_no_touch_leaves_the_idle_time(cell):
    needs_version(7, 2, feature="CLIENT NO-TOUCH")
    client, key = cell.connect(), cell.key()
    cell.home.master.direct.must("EVAL", AGE, 1, key)
    cell.home.settle()

    def idle_times():
        # The replicas of a cluster redirect.
        return [idle for server in cell.home.servers if isinstance(idle := server.direct.call("OBJECT", "IDLETIME", key), int)]

    expect_equal([client.call("CLIENT", "NO-TOUCH", "ON"), client.call("GET", key)], ["OK", "1"], "the replies")
    expect(min(idle_times()) >= 1000, f"the idle times after a read: {idle_times()}")
    expect_equal([client.call("CLIENT", "NO-TOUCH", "OFF"), client.call("GET", key)], ["OK", "1"], "the replies")
    expect(min(idle_times()) < 1000, f"the idle times after a usual read: {idle_times()}")


@promise(WITHOUT_HELLO, [RESP2])
def test_missing_hello_gets_an_error(cell):
    """Libraries try it first, and go on without it."""
    client = cell.connect()
    for version in (3, 2):
        reply = client.call("HELLO", version)
        expect(is_error(reply, "ERR") and "unknown command" in reply.text, f"HELLO {version}: {reply}")
        expect_equal(client.call("SET", cell.key(), version), "OK", "SET")


@promise(CALM, [RESP2], where=lambda layout: layout.has_shards, command=["EVALSHA", "EXISTS"])
def test_script_of_eval_reaches_other_masters_only_when_it_is_named(cell, command):
    """A server evicts the scripts of EVAL, but none of SCRIPT LOAD."""
    client, other = cell.connect(), cell.layout.shards[-1]
    script = f"return 7 -- {cell.name}"
    digest = hashlib.sha1(script.encode()).hexdigest()
    expect_equal(client.call("EVAL", script, 1, cell.key(shard=cell.layout.shards[0])), 7, "EVAL")
    expect_equal(other.master.direct.call("SCRIPT", "EXISTS", digest), [0], "SCRIPT EXISTS at another master")
    assert is_error(client.call("SCRIPT", "FLUSH", "nonsense"))
    if command == "EVALSHA":
        expect_equal(cell.connect().call("EVALSHA", digest.upper(), 1, cell.key(shard=other)), 7, "EVALSHA for a key of that master")
    expect_equal(client.call("SCRIPT", "EXISTS", digest), [1], "SCRIPT EXISTS")


@promise(CALM, RESP, state=["new", "tracking", "watching", "subscribed"])
def test_presented_cluster_is_one_in_every_state(cell, state):
    client = cell.connect(cell.gate({"listen.presents": "cluster"}))
    if state == "subscribed" and cell.protocol == RESP3:
        client.send("SUBSCRIBE", cell.key())
        client.message()
    elif state in ("tracking", "watching"):
        client.must(*(["WATCH", cell.key()] if state == "watching" else ["CLIENT", "TRACKING", "ON"]))
    expect_equal(client.call("CLUSTER", "SLOTS")[0][:2], [0, 16383], "the slots")
    expect("_mode:cluster" in client.call("INFO", "server"), "INFO server does not say cluster")
    expect("cluster_enabled:1" in client.call("INFO", "cluster"), "INFO cluster does not say so")
    expect("'cluster'" in str(client.call("HELLO")), "HELLO does not say cluster")


@promise(CALM, [RESP2], where=lambda layout: layout is Cluster)
def test_no_node_is_named_as_a_replica(cell):
    client = cell.connect()
    information = client.call("INFO", "replication")
    expect("connected_slaves:0" in information and "slave0" not in information, f"INFO: {information}")
    expect_equal(client.call("ROLE")[::2], ["master", []], "ROLE")


@promise(CALM, RESP, where=lambda layout: layout is Cluster)
def test_scores_of_several_masters_are_written_as_by_one(cell):
    client, other = cell.connect(), cell.key(shard=cell.layout.other)
    scores = ["0.1", "1700000000000000000", "1e21", "1e19", "1.5e-7", "0.000012", "123456.7890123", "-2.5e300", "4611686018427387904"]
    client.must("ZADD", cell.key(), *(word for number, score in enumerate(scores) for word in (score, number)))
    expect_equal(client.call("ZUNION", 2, cell.key(), other, "WITHSCORES"), client.call("ZUNION", 1, cell.key(), "WITHSCORES"), "ZUNION")


@promise(CALM, RESP, where=lambda layout: layout is Cluster, command=["ZUNION", "ZINTER"])
def test_members_of_several_masters_are_counted_as_by_one(cell, command):
    """Only Redis from 8.8 on knows the option. Other servers give their own error."""
    client, near, far = cell.connect(), cell.key("near"), cell.key(shard=cell.layout.other)
    client.must("ZADD", cell.key(), 5, "left", "inf", "both")
    for key in (near, far):
        client.must("ZADD", key, 7, "right", 9, "both")
    for weights in ([], ["WEIGHTS", 2, 0.5], ["WEIGHTS", 0, -1]):
        options = [*weights, "AGGREGATE", "COUNT", "WITHSCORES"]
        expect_equal(client.call(command, 2, cell.key(), far, *options), client.call(command, 2, cell.key(), near, *options), str(options))


@promise(CALM, RESP)
def test_hello_describes_modules_as_the_server_does(cell):
    def modules(client):
        reply = client.must("HELLO", 3 if cell.protocol == RESP3 else 2)
        client.close()
        return reply["modules"] if cell.protocol == RESP3 else reply[reply.index("modules") + 1]

    expect_equal(modules(cell.open()), modules(cell.home.master.connect()), "the modules")
