"""A client that closes its connection, or only its sending side, fares as at Redis. The operator can see why each connection has ended."""

import contextlib
import re
import socket
import struct

from clients import CLOSED, HTTP, RESP2, RESP3, RESPClient, is_error, verdict
from matrix import expect, expect_equal, needs_version, promise
from processes import eventually, wait_until
from servers import WATCHER
from stages import CALM, CONFIRMED
from test_blocking import block
from test_observer import Rig, alone
from topologies import TOPOLOGIES, OneServer


def disconnects(gate):
    """The number of Redis clients' connections that have ended, by reason."""
    samples = re.findall(r'^mastergate_client_disconnects_total\{listener="resp",reason="(\w+)"\} (\d+)', gate.admin("GET", "/metrics"), re.M)
    return {reason: int(count) for reason, count in samples if count != "0"}


def dropped(gate):
    """The number of commands that were dropped, by reason."""
    samples = re.findall(r'^mastergate_commands_dropped_total\{reason="(\w+)"\} (\d+)', gate.admin("GET", "/metrics"), re.M)
    return {reason: int(count) for reason, count in samples if count != "0"}


def is_dropped(reply):
    return verdict(reply) == "NOMASTER" and "dropped" in reply.text


def send_and_half_close(client, *commands):
    """The end arrives together with the commands."""
    client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    for command in commands:
        client.send(*command)
    client.socket.shutdown(socket.SHUT_WR)


def expect_element_after_half_close(cell, gate):
    client = cell.connect(gate)
    client.must("RPUSH", cell.key(), "first", "second")
    client.must("BLPOP", cell.key(), 0)
    send_and_half_close(client, ["BLPOP", cell.key(), 0])
    expect_equal(client.receive(), [cell.key(), "second"], "BLPOP")


@promise(CALM)
def test_half_closed_pop_gets_its_element(cell):
    expect_element_after_half_close(cell, cell.gate())


@promise(CONFIRMED, [RESP2], without=["single"])
def test_half_closed_confirmed_pop_gets_its_element(cell):
    expect_element_after_half_close(cell, cell.gate({"writes.confirm": "replicas"}))


@promise(CONFIRMED, [RESP2], without=["single"])
def test_half_closed_confirmed_pop_needs_no_marker(cell):
    master = cell.home.master.direct
    # The watch then cannot read the marker of a link that has ended.
    master.must("ACL", "SETUSER", WATCHER[0], "-client")
    try:
        gate = cell.own_gate({"writes.confirm": "replicas", "redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]})
        expect_element_after_half_close(cell, gate)
    finally:
        master.must("ACL", "SETUSER", WATCHER[0], "+@all")


@alone()
def test_half_closed_pop_that_awaits_its_replica_outlives_the_master(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    with Rig(cell) as rig:
        home = rig.start("watched", replicas=2)
        client = rig.serve({"writes.confirm": "replicas"})
        client.must("RPUSH", "jobs", "first", "second")
        client.must("BLPOP", "jobs", 0)
        with home.frozen_replicas():
            send_and_half_close(client, ["BLPOP", "jobs", 0])
            wait_until(lambda: home.master.direct.must("LLEN", "jobs") == 0, "the pop has run")
            # Redis has sent all of its former turn once it answers again.
            home.master.direct.must("PING")
            home.master.kill()
        home.replace_master()
        expect_equal(client.receive(), ["jobs", "second"], "BLPOP")


@promise(CALM, [RESP2])
def test_half_closed_pipeline_runs_up_to_the_pop_that_blocks(cell):
    client = cell.connect()
    pop, count = ["BLPOP", cell.key(), 0], ["INCR", cell.key("count")]
    send_and_half_close(client, ["RPUSH", cell.key(), "job"], pop, count, pop, count)
    expect_equal([client.receive() for _ in range(4)], [1, [cell.key(), "job"], 1, CLOSED], "the replies")
    expect_equal(cell.stored(cell.key("count")), "1", "the count")


@promise(CALM, [RESP2, HTTP])
def test_blocked_client_that_has_closed_takes_no_element(cell):
    client = cell.connect()
    block(cell, client, "BLPOP", cell.key(), 0)
    client.socket.shutdown(socket.SHUT_WR)
    expect_equal(client.receive(), CLOSED, "BLPOP")
    expect_equal(cell.connect().pipeline(["RPUSH", cell.key(), "job"], ["LLEN", cell.key()]), [1, 1], "the list")


@promise(CALM, [RESP2], mode=["OFF", "SKIP"])
def test_silenced_pop_is_cancelled_when_its_client_closes(cell, mode):
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.send("CLIENT", "REPLY", mode)
    block(cell, client, "BLPOP", cell.key(), 0)
    send_and_half_close(client, ["PING"], ["CLIENT", "REPLY", "ON"])
    expect_equal(client.receive(), CLOSED, "the reply")
    # A client that waits in vain is closed too, but only after 30 s, and for another reason.
    expect_equal([*disconnects(gate)], ["client_closed"], "the reasons")


@promise(CALM, [RESP2], where=lambda layout: not layout.has_shards and not layout.has_mirror)
def test_half_closed_client_gets_replies_that_cannot_be_counted(cell):
    client = cell.connect()
    send_and_half_close(client, ["MULTI"], ["HELLO", 2], ["DISCARD"], ["ECHO", "last"])
    expect_equal([client.receive() for _ in range(5)], ["OK", "QUEUED", "OK", "last", CLOSED], "the replies")


@promise(CALM, [RESP2])
def test_pipeline_runs_to_its_end_although_nobody_reads(cell):
    client = cell.connect()
    client.must("SET", cell.key(), 0)
    # Each change of the link waits for replies.
    send_and_half_close(client, *[["INCR", cell.key()], ["EVAL", "return 1", 1, cell.key()], ["CLIENT", "GETNAME"], ["INFO", "cpu"]] * 10)
    client.close()
    expect(eventually(lambda: cell.stored(cell.key()) == "10"), f"only {cell.stored(cell.key())} of 10 writes have run")


@promise(CALM, [RESP2])
def test_watch_of_a_client_that_leaves_in_a_hold_breaks_no_later_transaction(cell):
    gate = cell.own_gate()
    endings = [[["MULTI"], ["INCR", cell.key()], ["EXEC"]], [["MULTI"], ["DISCARD"]], [["UNWATCH"]], [["RESET"]]]
    leaving = [cell.connect(gate) for _ in endings]
    for client in leaving:
        client.must("WATCH", cell.key("watched"))
    gate.command("PAUSE")
    for client, ending in zip(leaving, endings, strict=True):
        client.send_all(ending)
    gate.catch_up()
    for client in leaving:
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
    wait_until(lambda: sum(disconnects(gate).values()) == len(leaving), "the departed clients are let go")
    gate.command("RESUME")
    # Together they take every link that was given back.
    following = [cell.connect(gate) for _ in endings]
    for client in following:
        client.must("WATCH", cell.key("unchanged"))
    cell.connect(gate).must("SET", cell.key("watched"), "changed")
    for client in following:
        client.must("MULTI")
        client.must("SET", cell.key(), "written")
        expect_equal(client.call("EXEC"), ["OK"], "EXEC")


@promise(CALM, [RESP3])
def test_held_commands_run_only_for_clients_that_stay(cell):
    gate = cell.own_gate()
    states = [["PING"], ["CLIENT", "SETNAME", "worker"], ["CLIENT", "ID"], ["WATCH", cell.key("other")], ["CLIENT", "TRACKING", "ON"], ["MULTI"]]
    leaving, staying = ([cell.connect(gate) for _ in states] for _ in range(2))
    clients = list(zip(leaving + staying, states * 2, strict=True))
    for client, state in clients:
        client.must(*state)
    gate.command("PAUSE")
    for client, state in clients:
        client.send_all([["MULTI"], ["INCR", cell.key()], ["EXEC"], ["ECHO", "done"]][state == ["MULTI"] :])
    for client in leaving:
        client.close()
    wait_until(lambda: sum(disconnects(gate).values()) == len(leaving), "the departed clients are let go")
    gate.command("RESUME")
    for client in staying:
        expect(any(client.receive() == "done" for _ in range(4)), "a client that has stayed lacks its replies")
    expect_equal(cell.stored(cell.key()), str(len(staying)), "the transactions that have run")


@promise(CALM, [RESP2], where=lambda layout: layout is OneServer)
def test_pop_that_finds_no_link_is_dropped_with_its_client(cell):
    gate = cell.own_gate({"redis.dedicated_links_max": 16})
    # The log names the bound earlier: a spare link counts while it is being opened, and the next client can still get that link.
    for _ in range(16):
        block(cell, cell.connect(gate), "BLPOP", cell.key("empty"), 0)
    client = cell.connect(gate)
    send_and_half_close(client, ["BLPOP", cell.key(), 0])
    reply = client.receive()
    expect(is_dropped(reply) and client.receive() == CLOSED, f"BLPOP: {reply}")
    expect_equal(disconnects(gate), {"left_in_hold": 1}, "the reasons")


@promise(CALM, [RESP2], without=[topology.name for topology in TOPOLOGIES if not topology.logins])
def test_load_runs_although_redis_has_closed_the_link_of_a_stranger(cell):
    gate = cell.own_gate({"threads": 1})
    # The pool has a spare link for the first one.
    for _ in range(4):
        with contextlib.closing(RESPClient(gate.resp_port)) as stranger:
            reply = stranger.call("SET", cell.key(), "x" * 100_000)
            expect(is_error(reply, "ERR") and stranger.receive() == CLOSED, f"the stranger's SET: {reply}")
        gate.catch_up()
    with contextlib.closing(RESPClient(gate.resp_port)) as client:
        send_and_half_close(client, ["AUTH", *next(gate.logins)], *[["INCR", cell.key()]] * 100)
        expect_equal([client.receive() for _ in range(101)], ["OK", *range(1, 101)], "the replies")


@promise(CALM, [RESP2, HTTP])
def test_commands_that_are_dropped_in_a_hold_are_answered_counted_and_logged(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.must("SET", cell.key(), 0)
    gate.command("PAUSE")
    count = 1 if cell.protocol == HTTP else 3000
    send_and_half_close(client, *[["INCR", cell.key()]] * count)
    replies = [client.receive() for _ in range(count)]
    expect(all(map(is_dropped, replies)), f"the replies: {set(replies)}")
    gate.command("RESUME")
    expect_equal(dropped(gate), {"left_in_hold": count}, "the dropped commands")

    def logged():
        return sum(int(number) for number in re.findall(r"commands were dropped.*commands=(\d+)", gate.log()))

    expect(eventually(lambda: logged() == count), f"the log: {gate.log()[-500:]}")
    expect_equal(cell.connect(gate).call("GET", cell.key()), "0", "the counter")


@promise(CALM, [RESP2], where=lambda layout: layout is OneServer)
def test_each_end_is_counted_and_logged_with_its_reason(cell):
    gate = cell.own_gate({"log.level": "debug", "listen.max_bulk": "1mb"})
    cell.connect(gate).call("QUIT")
    cell.connect(gate).close()
    for _ in range(3):
        cell.connect(gate).socket.sendall(b"*2\r\n$3\r\nGET\r\n$2000000\r\n")
    victim = cell.connect(gate)
    victim.must("CLIENT", "SETNAME", "worker-7")
    port = victim.socket.getsockname()[1]
    victim.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    victim.close()
    wait_until(lambda: gate.log().count("client disconnected") == 6, "each end is logged")
    expect_equal(disconnects(gate), {"requested": 1, "client_closed": 1, "value_length": 3, "network_error": 1}, "the reasons")
    lines = [line for line in gate.log().splitlines() if "client disconnected" in line]
    (ordinary,) = [line for line in lines if "debug" not in line.lower()]
    expect("listen.max_bulk" in ordinary, f"the setting is not named: {ordinary}")
    expect(any("worker-7" in line and f":{port}" in line and "network_error" in line for line in lines), f"the client is not named: {lines}")
