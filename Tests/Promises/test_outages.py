"""Programs live through an outage as they do on a direct connection, and what was held is released rightly."""

import contextlib
import select
import socket
import time

from clients import CLOSED, HTTP, RESP, RESP2, path_of, verdict
from gate import OPEN_FILES
from matrix import expect, expect_equal, promise
from processes import PATIENCE, eventually, wait_until
from stages import CALM, CRASH, Moment
from subscribers import FRONTENDS, Subscriber

DIRECT = {"failover.connections": "direct"}
SHORT_HOLD = {"failover.hold": "1s"}


def served(cell, gate):
    """On a busy machine, a short hold can also end while there is a master."""
    client = cell.open(gate)
    wait_until(lambda: client.call("SET", cell.key(), "before") == "OK", "a write is answered")
    return client


@promise(CRASH, [RESP2, HTTP], command=["INCR", "EVAL", "DBSIZE"])
def test_commands_fail_at_once_after_the_hold(cell, command):
    gate = cell.gate(SHORT_HOLD)
    client = served(cell, gate)
    words = {"INCR": [cell.key("count")], "EVAL": ["return redis.call('INCR', KEYS[1])", 1, cell.key("count")], "DBSIZE": []}[command]
    yield Moment.DEAD
    # If each waited for the hold, these would take longer than any test may.
    verdicts = []

    def has_enough():
        verdicts.append(verdict(client.call(command, *words)))
        return len(verdicts) > 2 * PATIENCE

    expect(eventually(has_enough, pause_max=0), f"only {len(verdicts)} replies")
    expect_equal(set(verdicts), {"NOMASTER"}, "the verdicts")
    yield Moment.REPLACED
    expect(eventually(lambda: client.call("INCR", cell.key("count")) == 1), "the new master is not found, or a refused command has run")


# Any master of a cluster can carry the channels.
@promise(CRASH, [RESP2, HTTP], where=lambda layout: layout.has_databases)
def test_subscription_fails_after_the_hold(cell):
    client = served(cell, cell.gate(SHORT_HOLD))
    yield Moment.DEAD
    if cell.protocol == HTTP:
        client.request("GET", path_of("PSUBSCRIBE", cell.key()))
    else:
        client.send("PSUBSCRIBE", cell.key())
    reply = client.receive()
    expect(verdict(reply) == "NOMASTER", f"PSUBSCRIBE: {reply}")


@promise(CRASH, [RESP2], setting=["close", "unknown"])
def test_pop_that_finds_no_master_follows_the_setting(cell, setting):
    client = served(cell, cell.gate(SHORT_HOLD | ({"failover.blocking": "unknown"} if setting == "unknown" else {})))
    yield Moment.DEAD
    reply = client.call("BLPOP", cell.key("jobs"), 0)
    expect(reply == CLOSED if setting == "close" else verdict(reply) == "NOMASTER", f"BLPOP: {reply}")


@promise(CRASH, [RESP2])
def test_disconnected_pop_with_large_input_leaves_others_served(cell):
    """Freed memory of this size is unmapped, so a late look at the refused request would end the process."""
    gate = cell.own_gate(SHORT_HOLD)
    worker, other = served(cell, gate), served(cell, gate)
    yield Moment.DEAD
    reply = worker.call("BLPOP", cell.key("x" * 400_000), 0)
    expect_equal(reply, CLOSED, "BLPOP")
    expect_equal(verdict(other.call("INCR", cell.key("count"))), "NOMASTER", "the verdict for another client")


@promise(CRASH, [RESP2, HTTP], command=["INCR", "MULTI"])
def test_direct_connection_ends_with_the_hold(cell, command):
    client = served(cell, cell.gate(SHORT_HOLD | DIRECT))
    yield Moment.DEAD
    reply = client.transaction(["INCR", cell.key("count")]) if command == "MULTI" else client.call("INCR", cell.key("count"))
    expect(verdict(reply) == "NOMASTER" if cell.protocol == HTTP else reply == CLOSED, f"{command}: {reply}")


@promise(CRASH, RESP, without=["replica_reads", "cache"])
def test_direct_connection_ends_after_the_replies_that_are_due(cell):
    gate, key = cell.own_gate(DIRECT), cell.long_key()
    writer, reader, idle = (cell.connect(gate) for _ in range(3))
    writer.must("INCR", key)
    writer.must("INCR", cell.key("other"))
    reader.must("GET", key)
    idle.must("GET", key)
    yield Moment.FROZEN
    with cell.delivery():
        writer.send_all([["GET", cell.key("other")], ["INCR", key], ["GET", key]])
    yield Moment.DEAD
    reader.send("GET", key)
    yield Moment.REPLACED
    expect_equal([writer.receive(), writer.receive()], ["1", CLOSED], "what the client with a write on its way gets")
    expect_equal([reader.receive(), idle.call("GET", key)], ["1", "1"], "the reads of the other clients")


@promise(CRASH, [RESP2])
def test_direct_connection_gets_no_error_for_a_lost_transaction(cell):
    client = cell.connect(cell.gate(DIRECT))
    assert [client.call("MULTI"), client.call("INCR", cell.key())] == ["OK", "QUEUED"]
    yield Moment.REPLACED
    reply = client.call("EXEC")
    expect((reply, cell.stored(cell.key())) in [(CLOSED, None), ([1], "1")], f"EXEC: {reply}")


@promise(CRASH, [RESP2], frontend=FRONTENDS)
def test_subscribers_hear_what_was_held(cell, frontend):
    gate, channel = cell.gate({"threads": 3}), cell.key("news")
    subscribers = [Subscriber(cell, gate, "SUBSCRIBE", channel, frontend) for _ in range(4)]
    protocols = [RESP2, RESP2 if cell.scene.topology.logins else HTTP]
    publishers = [cell.connect(gate, protocol) for protocol in protocols * 2]
    for publisher in publishers:
        publisher.must("PING")
    yield Moment.DEAD
    # Every thread answers for the metrics, and has then seen its links end.
    gate.admin("GET", "/metrics")
    for number, publisher in enumerate(publishers):
        publisher.send("PUBLISH", channel, f"held-{number}")
    yield Moment.REPLACED
    for number, publisher in enumerate(publishers):
        expect(isinstance(publisher.receive(), int), "PUBLISH has failed")
        for subscriber in subscribers:
            expect(eventually(lambda each=subscriber, text=f"held-{number}": each.has_received(text)), f"heard: {subscriber.received}")


@promise(CRASH, [RESP2, HTTP])
def test_held_commands_run_in_the_order_of_their_arrival(cell):
    gate = cell.gate(purpose="order")
    gate.keep_one_login()
    clients = [cell.connect(gate) for _ in range(12)]
    for client in clients:
        client.must("GET", cell.key())
    yield Moment.DEAD
    for client in reversed(clients):
        client.send("INCR", cell.key())
        gate.catch_up()
    yield Moment.REPLACED
    expect_equal([client.receive() for client in reversed(clients)], list(range(1, 13)), "the replies")


def send_what_fits(client, commands):
    """Sends as a library does that gives up when the connection takes nothing more."""
    sink, data = client.socket, bytearray()
    for command in commands:
        data += b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in command)
    sink.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4 << 20)
    sink.settimeout(0.3)
    with contextlib.suppress(TimeoutError):
        sink.sendall(data)


@promise(CRASH, [RESP2], request=["large", "pipeline"])
def test_nothing_runs_for_a_client_that_has_left(cell, request):
    gate, key = cell.own_gate(), cell.key()
    leaving, staying = cell.connect(gate), cell.connect(gate)
    size, count = (1_300_000, 1) if request == "large" else (1000, 4000)
    yield Moment.DEAD
    send_what_fits(leaving, [["RPUSH", key, "x" * size]] * count)
    leaving.close()
    staying.send("RPUSH", cell.key("kept"), "x" * 1_100_000)
    # A router serves a half-closed client through a wait of 200 ms, such as for a redirection. The outage must be longer.
    gate.catch_up()
    time.sleep(0.5)
    gate.catch_up()
    yield Moment.REPLACED
    expect_equal(staying.receive(), 1, "the reply to the client that has stayed")
    wait_until(lambda: 'mastergate_client_connections{listener="resp"} 1\n' in gate.admin("GET", "/metrics"), "the other client is gone")
    expect_equal(staying.call("LLEN", key), 0, "the jobs of the client that has left")


def has_reply(client):
    poll = select.poll()
    poll.register(client.socket, select.POLLIN)
    return bool(poll.poll(0))


@promise(CALM, [RESP2, HTTP])
def test_open_files_serve_whoever_needs_them(cell):
    """Of 400 files, clients and their links can have 254."""
    gate = cell.own_gate({OPEN_FILES: 400, "threads": 2, "failover.blocking": "unknown"})
    plain, *workers = [cell.connect(gate) for _ in range(131)]
    # All clients must be accepted before links take the files.
    workers[-1].must("PING")

    def blocked():
        return int(cell.home.master.info("clients")["blocked_clients"])

    others = blocked()
    for worker in workers[:100]:
        worker.send("BLPOP", cell.key(), 0)
    expect(eventually(lambda: blocked() >= others + 100), f"only {blocked() - others} of 100 workers have got a link")
    for worker in workers[100:]:
        worker.send("BLPOP", cell.key(), 0)
    refused = eventually(lambda: [worker for worker in workers if has_reply(worker)])
    expect(refused, "nobody is refused at the limit")
    reply = refused[0].receive()
    expect(verdict(reply) == "NOMASTER" and "limit of open files" in reply.text, f"BLPOP at the limit: {reply}")
    expect_equal(plain.call("SET", cell.key("plain"), 1), "OK", "a command that shares its link")
