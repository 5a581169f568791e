"""Connections and their state survive a failover."""

from clients import CLOSED, RESP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, promise
from servers import WRITER
from stages import CALM, CRASH, Moment


@promise(CRASH)
def test_connection_survives(cell):
    client = cell.connect()
    client.must("SET", cell.key(), "before")
    assert [client.must("GET", cell.key()) for _ in range(2)] == ["before"] * 2
    yield Moment.REPLACED
    expect_equal(client.call("GET", cell.key()), "before", "GET")
    expect_equal(client.call("SET", cell.key(), "after"), "OK", "SET")
    expect_equal(cell.stored(cell.key()), "after", "the value at the new master")
    expect_equal(client.call("GET", cell.key()), "after", "GET after SET")


@promise(CRASH, RESP)
def test_user_name_and_protocol_survive(cell):
    client = cell.connect(login=WRITER)
    client.must("CLIENT", "SETNAME", cell.name)
    client.must("HSET", cell.key(), "field", "value")
    yield Moment.REPLACED
    expect_equal(client.call("ACL", "WHOAMI"), WRITER[0], "the user")
    expect_equal(client.call("CLIENT", "GETNAME"), cell.name, "the name")
    expect_equal(client.call("HGETALL", cell.key()), {"field": "value"} if cell.protocol == RESP3 else ["field", "value"], "HGETALL")


@promise(CRASH, where=lambda layout: layout.has_databases)
def test_database_survives(cell):
    client = cell.connect()
    client.select(3)
    client.must("INCR", cell.key())
    yield Moment.REPLACED
    expect_equal(client.call("INCR", cell.key()), 2, "INCR in database 3")
    expect_equal(cell.stored(cell.key()), None, "the value in database 0")


@promise(CRASH)
def test_loaded_script_survives(cell):
    client = cell.connect()
    digest = client.must("SCRIPT", "LOAD", f"return redis.call('INCR', KEYS[1]) -- {cell.name}")
    yield Moment.REPLACED
    expect_equal(client.call("EVALSHA", digest, 1, cell.key()), 1, "EVALSHA")


@promise(CALM, [RESP2])
def test_nothing_runs_after_a_client_has_killed_itself(cell):
    client = cell.connect()
    replies = client.pipeline(["CLIENT", "KILL", "ID", client.must("CLIENT", "ID"), "SKIPME", "no"], ["SET", cell.key(), 1])
    expect(replies[0] == 1 and (replies[1] == CLOSED or is_error(replies[1], "UNKNOWN")), f"the replies: {replies}")
    expect_equal(cell.connect().call("EXISTS", cell.key()), 0, "EXISTS")
