"""A transaction runs whole or not at all.

Those that are sent to a frozen master have a Mastergate of their own: another client could take the link that they need.
"""

import select

from clients import RESP, RESP2, is_error, verdict
from matrix import expect, expect_equal, promise
from processes import wait_until
from stages import CALM, CRASH, JUDGED, Moment
from topologies import Cluster


def increments(keys):
    return [["INCR", key] for key in keys]


@promise(CALM)
def test_transaction_runs_whole(cell):
    keys = [cell.key("a"), cell.key("b"), cell.key("a")]
    expect_equal(cell.connect().transaction(*increments(keys)), [1, 1, 2], "EXEC")
    expect_equal([cell.stored(key) for key in keys], ["2", "1", "2"], "the counters")


@promise(CALM)
def test_refused_command_aborts_the_transaction(cell):
    reply = cell.connect().transaction(["INCR", cell.key()], ["INCR"], ["INCR", cell.key()])
    expect(is_error(reply), f"EXEC: {reply}")
    expect_equal(cell.stored(cell.key()), None, "the counter")


@promise(CALM, where=lambda layout: layout.has_shards)
def test_transaction_over_two_masters_is_refused(cell):
    shards = [cell.home, cell.layout.other]
    reply = cell.connect().transaction(*increments(cell.key(shard=shard) for shard in shards))
    expect(is_error(reply) and not verdict(reply), f"EXEC: {reply}")
    expect_equal([cell.stored(cell.key(shard=shard), shard) for shard in shards], [None, None], "the counters")


@promise(JUDGED, RESP, where=lambda layout: layout is Cluster)
def test_transaction_is_answered_when_all_masters_have_flushed(cell):
    client, other = cell.connect(), cell.layout.other
    client.must("SET", cell.key(shard=other), "old")
    client.pipeline(["MULTI"], ["FLUSHALL"], ["SET", cell.key(), "new"])
    other.master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    try:
        client.send("EXEC")
        wait_until(lambda: other.master.info("clients")["blocked_clients"] != "0", "the flush is at the other master")
        expect(not select.select([client.socket], [], [], 0.1)[0], "EXEC is answered before the flush")
    finally:
        other.master.direct.must("CLIENT", "UNPAUSE")
    expect_equal(client.receive(), ["OK", "OK"], "EXEC")
    expect_equal([cell.stored(cell.key()), cell.stored(cell.key(shard=other), other)], ["new", None], "the values")


@promise(JUDGED, RESP, where=lambda layout: layout is Cluster)
def test_transaction_tells_of_a_master_that_has_not_flushed(cell):
    client, other = cell.connect(), cell.layout.other.master.direct
    malformed, _ = client.transaction(["FLUSHALL", "SOON"], ["GET", cell.key()])
    expect(is_error(malformed, "ERR"), f"a malformed FLUSHALL gets {malformed}")
    other.must("ACL", "SETUSER", "default", "-flushall")
    try:
        reply = client.transaction(["FLUSHALL"], ["GET", cell.key()])
    finally:
        other.must("ACL", "SETUSER", "default", "+@all")
    expect(is_error(reply, "UNKNOWN"), f"EXEC: {reply}")


@promise(CRASH, RESP)
def test_open_transaction_is_not_run_in_part(cell):
    client, keys = cell.connect(), [cell.key("a"), cell.key("b")]
    client.must("MULTI")
    client.must("INCR", keys[0])
    yield Moment.REPLACED
    expect_equal(client.call("INCR", keys[1]), "QUEUED", "INCR")
    reply = client.call("EXEC")
    expect(reply == [1, 1] or is_error(reply, "EXECABORT"), f"EXEC: {reply}")
    expect_equal([cell.stored(key) for key in keys], [None, None] if is_error(reply) else ["1", "1"], f"the counters after {reply}")


@promise(CRASH, RESP)
def test_watch_is_not_forgotten(cell):
    client = cell.connect()
    client.must("WATCH", cell.key())
    yield Moment.REPLACED
    cell.home.master.direct.must("SET", cell.layout.stored_name(cell.key()), "changed")
    expect_equal(client.transaction(["SET", cell.key(), "overwritten"]), None, "EXEC")
    expect_equal(cell.stored(cell.key()), "changed", "the value")


@promise(CRASH)
def test_transaction_on_its_way_is_not_run_again(cell):
    client, keys = cell.connect(cell.own_gate()), [cell.key(), cell.long_key()]
    # A frozen master would not complete a new link.
    client.must("GET", cell.key())
    assert client.transaction(*increments(keys)) == [1, 1]
    yield Moment.FROZEN
    with cell.delivery():
        client.send_transaction(*increments(keys))
    yield Moment.REPLACED
    reply = client.receive_transaction()
    expect(verdict(reply) == "UNKNOWN", f"EXEC: {reply}")
    expect_equal(client.transaction(*increments(keys)), [2, 2], "the next transaction")


@promise(CALM)
def test_transaction_without_a_reply_runs_once(cell):
    client, keys = cell.connect(cell.relayed_gate()), [cell.key(), cell.key("other")]
    assert client.transaction(*increments(keys)) == [1, 1]
    with cell.lost_replies(until=lambda: cell.stored(keys[0]) != "1"):
        client.send_transaction(*increments(keys))
    reply = client.receive_transaction()
    expect(verdict(reply) == "UNKNOWN", f"EXEC: {reply}")
    expect_equal(client.transaction(*increments(keys)), [3, 3], "the next transaction")


@promise(CALM, [RESP2])
def test_exec_with_an_argument_ends_the_transaction(cell):
    client = cell.connect()
    replies = [client.call(*command) for command in (["MULTI"], ["INCR", cell.key()], ["EXEC", "x"], ["GET", cell.key()])]
    expect(is_error(replies[2], "EXECABORT") and replies[3] is None, f"the replies: {replies}")


@promise(CALM, RESP, command=["DISCARD", "EXEC"])
def test_end_without_a_transaction_gets_the_error_of_the_server(cell, command):
    expect_equal(cell.connect().call(command).text, f"ERR {command} without MULTI", command)
