"""A mirror can run what it gets."""

import re

from clients import RESP, RESP2, is_error
from matrix import expect, expect_equal, promise
from processes import eventually, wait_until
from shards import Shard
from stages import CALM
from topologies import Cluster


@promise(CALM, where=lambda layout: layout.has_mirror, before=["routes", "one_pool"])
def test_new_mirror_gets_the_scripts_of_before(cell, before):
    mirror, routes = cell.layout.mirror, cell.layout.settings()["routes"]
    gate = cell.own_gate({"routes": [{"pool": "home"}] + [{"prefix": "copy:", "pool": "copy"}] * (before == "routes")})
    digest = cell.connect(gate).must("SCRIPT", "LOAD", f"return redis.call('INCR', KEYS[1]) -- {cell.name}")
    mirror.master.direct.must("SCRIPT", "FLUSH")
    gate.reload({"routes": routes})
    # A service that had one pool closes its connections.
    wait_until(lambda: "configuration read again" in gate.process.log.read_text(), "the configuration is read")
    gate.catch_up()
    client = cell.connect(gate)
    wait_until(lambda: client.must("SET", cell.key("seen"), 1) and cell.stored(cell.key("seen"), mirror), "the mirror gets copies")
    client.must("EVALSHA", digest, 1, cell.key())
    expect(eventually(lambda: cell.stored(cell.key(), mirror) == "1"), "the script has not run at the mirror")


@promise(CALM, [RESP2], where=lambda layout: layout.has_mirror)
def test_mirror_gets_a_push_before_the_pop_that_it_wakes(cell):
    worker, producer, mirror = cell.connect(), cell.connect(), cell.layout.mirror
    monitor = mirror.master.connect()
    monitor.must("MONITOR")
    for job in range(10):
        blocked = cell.home.master.direct.must("INFO", "clients")
        worker.send("BLPOP", cell.key(), 0)
        wait_until(lambda before=blocked: blocked_count(cell.home.master.direct.must("INFO", "clients")) > blocked_count(before), "the worker blocks")
        producer.must("RPUSH", cell.key(), job)
        assert worker.receive() == [cell.key(), str(job)]
    worker.must("SET", cell.key("done"), 1)
    expect(eventually(lambda: cell.stored(cell.key("done"), mirror)), "the mirror does not get the last write")
    # A pop waits only a millisecond for its push, which a starved server can exceed.
    pops = [command for command in seen(monitor, cell.key("done")) if command in ("RPUSH", "LPOP")][::2].count("LPOP")
    expect(pops < 5, f"{pops} of 10 pops have overtaken their pushes")


@promise(CALM, where=lambda layout: layout.has_mirror)
def test_mirror_gets_what_ran_however_large_the_reply(cell):
    client, mirror, value = cell.connect(), cell.layout.mirror, "x" * (1 << 20)
    client.must("SET", cell.key(), value)
    # Only the master refuses to count it.
    cell.home.master.direct.must("SET", cell.key("word"), "word")
    results = client.transaction(["GET", cell.key()], ["INCR", cell.key("word")], ["GET", cell.key()], ["INCR", cell.key("count")])
    expect(results[0] == results[2] == value and is_error(results[1], "ERR") and results[3] == 1, f"the results: {results[1::2]}")
    expect(client.call("GETDEL", cell.key()) == value, "GETDEL returns another value")
    client.must("SET", cell.key("done"), 1)
    expect(eventually(lambda: cell.stored(cell.key("done"), mirror)), "the mirror does not get the last write")
    expect_equal([cell.stored(cell.key(name), mirror) for name in ("key", "word", "count")], [None, None, "1"], "the keys at the mirror")


@promise(CALM, [RESP2], where=lambda layout: layout.has_mirror, database=["refused", "accepted"])
def test_mirror_runs_nothing_in_another_database(cell, database):
    mirror, key, is_refused = cell.layout.mirror, cell.key(), database == "refused"
    client = cell.connect(cell.own_gate())
    mirror.master.direct.must("ACL", "SETUSER", "default", "-select" if is_refused else "+select")
    try:
        client.pipeline(["SET", key, 0], ["SELECT", 1], ["SET", key, 1], ["SELECT", 0], ["APPEND", key, "x"], ["SET", cell.key("done"), 1])
        expect(eventually(lambda: cell.stored(cell.key("done"), mirror)), "the mirror does not get the last write")
    finally:
        mirror.master.direct.must("ACL", "SETUSER", "default", "+select")
    values = mirror.master.direct.pipeline(["GET", key], ["SELECT", 1], ["GETDEL", key], ["SELECT", 0])[::2]
    expect_equal(values, ["0x", None if is_refused else "1"], "the values in databases 0 and 1")
    cell.home.master.direct.pipeline(["SELECT", 1], ["DEL", key], ["SELECT", 0])


@promise(CALM, [RESP2], where=lambda layout: layout.has_mirror)
def test_renamed_keys_in_a_reply_are_no_difference(cell):
    gate = cell.own_gate({"routes": [{"pool": "home", "hash_tag": "t", "mirrors": [{"pool": "copy", "compare": True}]}]})
    client, key = cell.connect(gate), cell.key()

    client.must("XADD", key, "1-1", "field", 1)
    wait_until(lambda: cell.layout.mirror.master.direct.must("EXISTS", "{t}" + key), "the mirror gets copies")
    assert client.must("XREAD", "STREAMS", key, 0)[0][0] == key
    wait_until(lambda: sum(compared(gate)), "the replies are compared")
    expect_equal(compared(gate), [1, 0], "the same and the differing replies")
    client.must("DEL", key)


@promise(CALM, [RESP2], where=lambda layout: layout is Cluster)
def test_cluster_as_a_mirror_gets_transactions_of_several_slots(cell):
    source = Shard(cell.home.workspace, "", 0)
    source.start()
    pools = {"source": source.pool(), "copy": cell.layout.settings()}
    client = cell.connect(cell.own_gate({"cluster": [], "pools": pools, "routes": [{"pool": "source", "mirrors": [{"pool": "copy"}]}]}))
    shards = [cell.home, cell.layout.other]
    assert client.transaction(*(["INCR", cell.key(shard=shard)] for shard in shards)) == [1, 1]
    expect(eventually(lambda: all(cell.stored(cell.key(shard=shard), shard) == "1" for shard in shards)), "the mirror lacks a key")
    source.master.kill()


@promise(CALM, RESP, where=lambda layout: layout.has_mirror)
def test_only_other_values_are_a_difference(cell):
    gate = cell.own_gate({"routes": [{"pool": "home", "mirrors": [{"pool": "copy", "compare": True}]}]})
    client, mirror, (fields, scores, stream) = cell.connect(gate), cell.layout.mirror.master.direct, map(cell.key, "hzx")
    client.must("XADD", stream, "1-1", "field", 1)
    wait_until(lambda: mirror.must("EXISTS", stream), "the mirror gets copies")
    client.pipeline(["HSET", fields, "a", 1], ["HGETALL", fields], ["GET", cell.key()], ["XREAD", "STREAMS", stream, 0])
    client.pipeline(["ZADD", scores, 1.5, "a"], ["ZRANGE", scores, 0, -1, "WITHSCORES"])
    wait_until(lambda: sum(compared(gate)) == 6, "the replies are compared")
    mirror.pipeline(["HSET", fields, "a", 2], ["SET", cell.key(), ""])
    client.pipeline(["HGETALL", fields], ["GET", cell.key()])
    wait_until(lambda: sum(compared(gate)) == 8, "the others are compared")
    expect_equal(compared(gate), [6, 2], "the same and the differing replies")


def compared(gate):
    """How many replies of the mirror were the same, and how many differed."""
    text = gate.admin("GET", "/metrics")
    return [sum(map(int, re.findall(rf'^mastergate_mirror_replies_total\S*"{result}"\S* (\d+)', text, re.M))) for result in ("same", "differing")]


def seen(monitor, last):
    """The names of the commands that MONITOR shows before the one with the argument `last`."""
    names = []
    while last not in (line := monitor.receive()):
        names.append(line.split('"')[1])
    monitor.close()
    return names


def blocked_count(information):
    return int(information.partition("blocked_clients:")[2].split()[0])


@promise(CALM, where=lambda layout: layout.has_mirror, place=["first", "last"])
def test_mirror_gets_its_part_of_a_transaction(cell, place):
    routes = [{"prefix": "user:", "pool": "home", "mirrors": [{"pool": "copy"}]}, {"pool": "home"}]
    client = cell.connect(cell.gate({"routes": routes}))
    keys = [f"user:{cell.name}", cell.key()]
    assert client.transaction(*(["INCR", key] for key in (keys if place == "first" else reversed(keys)))) == [1, 1]
    client.must("SET", f"user:{cell.name}:done", 1)
    wait_until(lambda: cell.stored(f"user:{cell.name}:done", cell.layout.mirror), "the mirror has the next write")
    expect_equal(cell.stored(keys[0], cell.layout.mirror), "1", "the mirrored key")


def await_copies(cell, gate):
    expect(not is_error(reply := gate.command("PAUSE")), f"the pause: {reply}")
    return cell.home.master.direct, cell.layout.mirror.master.direct


@promise(CALM, RESP, where=lambda layout: layout.has_mirror, manner=["alone", "queued"])
def test_mirror_gets_the_effect_of_what_ran(cell, manner):
    gate = cell.own_gate({"routes": [{"prefix": "x:", "remove_prefix": True, "pool": "home", "mirrors": [{"pool": "copy"}]}, {"pool": "home"}]})
    client, stream, members = cell.connect(gate), cell.key("stream"), cell.key("set")
    lines = [f"SADD x:{members} " + " ".join(map(str, range(50))), f"SPOP x:{members}", f"SPOP x:{members} 20", f"XADD x:{stream} NOMKSTREAM * f 0"]
    lines += [f"XADD x:{stream} MAXLEN = 5 * f *"] * 7 + [f"XGROUP CREATE x:{stream} BLOCK 0"]
    lines += [f"XREADGROUP GROUP BLOCK BLOCK BLOCK 0 COUNT 3 BLOCK 0 STREAMS x:{stream} >", f"XAUTOCLAIM x:{stream} BLOCK heir 0 0 COUNT 2"]
    lines += [f"XREADGROUP GROUP BLOCK heir STREAMS x:{stream} 0", f"XREADGROUP GROUP BLOCK heir NOACK COUNT 1 STREAMS x:{stream} >"]
    cell.layout.mirror.master.direct.must("CLIENT", "PAUSE", 200)
    replies = (client.pipeline if manner == "alone" else client.transaction)(*(line.split() for line in lines))
    assert not any(map(is_error, replies)), replies
    home, mirror = await_copies(cell, gate)
    for question in (["SORT", members], ["XRANGE", stream, "-", "+"], ["XINFO", "GROUPS", stream], ["XPENDING", stream, "BLOCK"]):
        expect_equal(mirror.call(*question), home.must(*question), question[0])


@promise(CALM, [RESP2], where=lambda layout: layout.has_mirror, scripts=["allowed", "refused"])
def test_mirror_keeps_the_entries_of_concurrent_producers(cell, scripts):
    gate = cell.own_gate({"threads": 2})
    producers = [cell.connect(gate) for _ in range(4)]
    cell.layout.mirror.master.direct.must("ACL", "SETUSER", "default", "+eval" if scripts == "allowed" else "-eval")
    try:
        for number in range(200):
            for name, producer in enumerate(producers):
                producer.send("XADD", cell.key(), "*", name, number)
            assert not any(is_error(producer.receive()) for producer in producers)
        entries = await_copies(cell, gate)[1].must("XRANGE", cell.key(), "-", "+")
    finally:
        cell.layout.mirror.master.direct.must("ACL", "SETUSER", "default", "+eval")
    for name in "0123":
        expect_equal([int(fields[1]) for _, fields in entries if fields[0] == name], list(range(200)), "the entries of a producer")


@promise(CALM, [RESP2], where=lambda layout: layout.has_mirror)
def test_copies_for_a_silent_mirror_count_as_dropped(cell):
    gate, mirror = cell.own_gate({"redis.command_timeout": "2s"}), cell.layout.mirror
    client = cell.connect(gate)
    wait_until(lambda: client.must("SET", cell.key(), 1) and cell.stored(cell.key(), mirror), "the mirror gets copies")
    mirror.master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    try:
        client.must("SET", cell.key(), 2)
        dropped = re.compile(r'^mastergate_mirrored_commands_total\S*"dropped"\S* [1-9]', re.M)
        expect(eventually(lambda: dropped.search(gate.admin("GET", "/metrics"))), "no copy counts as dropped")
    finally:
        mirror.master.direct.must("CLIENT", "UNPAUSE")
