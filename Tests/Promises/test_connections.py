"""Connections and their state survive a failover."""

import re
import socket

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
def test_link_is_found_clean_after_a_client(cell):
    gate = cell.own_gate({"redis.check_links": True})
    client = cell.connect(gate)
    for _ in range(5):
        client.must("WATCH", cell.key())
        assert client.transaction(["INCR", cell.key()])
        cell.home.settle()
        client.must("GET", cell.key())
    expect("has left state on" not in gate.log(), f"the log: {gate.log()[-500:]}")


@promise(CALM, [RESP2])
def test_nothing_runs_after_a_client_has_killed_itself(cell):
    client = cell.connect()
    replies = client.pipeline(["CLIENT", "KILL", "ID", client.must("CLIENT", "ID"), "SKIPME", "no"], ["SET", cell.key(), 1])
    expect(replies[0] == 1 and (replies[1] == CLOSED or is_error(replies[1], "UNKNOWN")), f"the replies: {replies}")
    expect_equal(cell.connect().call("EXISTS", cell.key()), 0, "EXISTS")


# Redis reads about one in 32 of these as CLIENT REPLY OFF. Which ones, depends on the seed of its hash function.
DISGUISES = [["CLIENT", f"REPLY\0{number}", "OFF"] for number in range(500)]
UNANSWERED = {"disguise": DISGUISES, "ack": [["REPLCONF", "ACK", 1]], "later_ack": [["REPLCONF", "capa", "eof", "GETACK", "*"]]}


@promise(CALM, RESP, request=list(UNANSWERED))
def test_client_is_let_go_after_a_request_without_reply(cell, request):
    client = cell.connect()
    client.send_all(UNANSWERED[request])
    client.socket.shutdown(socket.SHUT_WR)
    replies = (client.receive() for _ in range(len(DISGUISES) + 1))
    expect_equal(next(reply for reply in replies if not is_error(reply, "ERR")), CLOSED, "what follows the errors")


@promise(CALM, RESP, where=lambda layout: layout.has_shards or layout.has_mirror)
def test_router_refuses_what_may_have_no_reply_or_several(cell):
    client = cell.connect()
    writes = [[f"SET\0{number}", cell.key(), 1] for number in range(2000)]
    commands = [*DISGUISES, *writes, ["SYNC"], ["PSYNC", "?", -1], ["REPLCONF", "ACK", 1], ["SCRIPT", "DEBUG", "SYNC"]]
    for command, reply in zip(commands, client.pipeline(*commands), strict=True):
        expect(is_error(reply, "ERR") and re.search("zero byte|about one server|no route can take it", reply.text), f"{command}: {reply}")
    expect(is_error(client.transaction(["SET", cell.key(), 1], ["REPLCONF", "ACK", 1]), "EXECABORT"), "the transaction was not aborted")
    expect_equal(client.pipeline(["SCRIPT", "DEBUG", "NO"], ["EXISTS", cell.key()]), ["OK", 0], "the next replies")


def replies_among_monitor_lines(client):
    lines = (client.receive() for _ in range(10_000))
    return (line for line in lines if not re.match(r"\d+\.\d+ \[", str(line)))


@promise(CALM, RESP)
def test_second_monitor_holds_up_no_reply(cell):
    client = cell.connect()
    client.send_all([["MONITOR"], ["MONITOR"], ["ECHO", cell.name]])
    replies = replies_among_monitor_lines(client)
    expect_equal([next(replies), next(replies)], ["OK", cell.name], "the replies")


@promise(CALM, RESP)
def test_quit_ends_a_monitor(cell):
    client = cell.connect()
    client.must("MONITOR")
    client.send("QUIT")
    replies = replies_among_monitor_lines(client)
    expect_equal([next(replies), next(replies)], ["OK", CLOSED], "the replies")
