"""A command that only the server knows runs where its keys are, or is refused."""

import servers
from clients import CLOSED, RESP, is_error
from matrix import expect, expect_equal, promise
from stages import RENAMED
from topologies import Routed


def expect_refusal(cell, reply):
    expect(is_error(reply, "ERR") and "COMMAND INFO does not tell the keys" in reply.text, f"the reply: {reply}")
    for shard in cell.layout.shards:
        expect_equal(shard.master.direct.must("KEYS", f"*{cell.name}:new"), [], "the keys that were written")


@promise(RENAMED, first_use=["alone", "transaction"])
def test_new_command_runs_where_its_key_is(cell, first_use):
    client = cell.connect(cell.own_gate())
    for shard in cell.layout.shards:
        call = ["ADDTEXT", cell.key(shard=shard), "abc"]
        expect_equal(client.transaction(call) if first_use == "transaction" else [client.call(*call)], [3], "the write")
        expect_equal(cell.stored(cell.key(shard=shard), shard), "abc", "the value")
        shard.settle()
        expect_equal(client.call("TEXT.LENGTH", cell.key(shard=shard)), 3, "the read")


@promise(RENAMED)
def test_new_write_is_seen_by_the_next_read(cell):
    client = cell.connect()
    for length in range(1, 6):
        expect_equal(client.call("ADDTEXT", cell.key(), "x"), length, "the write")
        cell.home.settle()
        expect_equal([client.call("GET", cell.key()) for _ in range(2)], ["x" * length] * 2, "the reads")


@promise(RENAMED)
def test_new_command_may_count_its_keys(cell):
    cell.home.master.direct.must("ZADD", cell.key(), 1, "member")
    client = cell.connect()
    reply = client.call("UNITE", cell.key("new"), 1, cell.key())
    if isinstance(cell.layout, Routed) and servers.version() < (7, 0):
        return expect_refusal(cell, reply)
    expect_equal(reply, 1, "the reply")
    expect_equal(cell.home.master.direct.must("ZCARD", cell.key("new")), 1, "the size of the result")
    if cell.layout.has_shards:
        reply = client.call("UNITE", cell.key("new"), 1, cell.key(shard=cell.layout.other))
        expect(is_error(reply, "CROSSSLOT", "CROSSROUTE"), f"with keys of two masters: {reply}")


@promise(RENAMED)
def test_new_command_is_never_guessed(cell):
    """Mastergate's user may not call COMMAND."""
    user, password = servers.INCURIOUS
    client = cell.connect(cell.gate({"redis.user": user, "redis.password": password}))
    for shard in cell.layout.shards:
        reply = client.call("ADDTEXT", cell.key("new", shard), "abc")
        if isinstance(cell.layout, Routed):
            expect_refusal(cell, reply)
        else:
            expect_equal((reply, cell.stored(cell.key("new", shard), shard)), (3, "abc"), "the reply and the value")
        expect_equal(client.call("SET", cell.key(shard=shard), 1), "OK", "a built-in command")


@promise(RENAMED)
def test_missing_command_gets_the_servers_error(cell):
    for name in ("NOSUCH", "object|encoding"):
        reply = cell.connect().call(name, cell.key())
        expect(is_error(reply, "ERR") and "unknown command" in reply.text, f"{name}: {reply}")


@promise(RENAMED, RESP, where=lambda layout: layout.has_databases)
def test_state_of_a_new_command_stays_or_ends_the_connection(cell):
    gate = cell.own_gate()
    # The first client uses the command before the server has described it.
    for _ in range(2):
        client = cell.connect(gate)
        expect_equal(client.call("CHOOSE", 3), "OK", "the new command")
        expect_equal([client.call("SET", cell.key(), "chosen"), client.call("GET", cell.key())], ["OK", "chosen"], "the next commands")
        expect_equal(cell.connect(gate).call("EXISTS", cell.key()), 0, "the key of another client")
        links = [line for line in cell.home.master.direct.must("CLIENT", "LIST").splitlines() if " db=3 " in line]
        for line in links:
            cell.home.master.direct.must("CLIENT", "KILL", "ID", line.split()[0][3:])
        gate.catch_up()
        expect_equal(client.call("GET", cell.key()), CLOSED, "a command after the state is lost")
