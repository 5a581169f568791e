"""Connections and their state survive a failover."""

from clients import RESP, RESP3
from matrix import expect_equal, promise
from servers import WRITER
from stages import CRASH, Moment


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
