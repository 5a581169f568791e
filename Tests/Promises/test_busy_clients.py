"""A client that never waits for its replies gets through whatever a calm one gets through, and is told the truth."""

import contextlib
import re
import socket
import time

from clients import CLOSED, HTTP, RESP2, RESP3, Error, NoReply, is_error, verdict, words
from matrix import expect, expect_equal, promise
from processes import eventually, wait_until
from servers import LISTENER
from stages import CALM, CRASH, STEADY_CRASH, Moment
from steady import WAYS, SteadyClient
from test_departures import dropped, is_dropped, send_and_half_close
from topologies import OneServer

# More than failover.client_memory and redis.link_buffer.
BACKLOG_BYTES = 1_300_000
# The least backlog that a test makes, which must be worked off within the patience.
ROUNDS_PER_STEP = BACKLOG_BYTES // 1000


@contextlib.contextmanager
def steady_client(cell, gate, way):
    with contextlib.closing(SteadyClient(gate, way, cell.key())) as steady:
        wait_until(lambda: steady.replies, "the steady client is served")
        yield steady


def pile_up(steady, gate):
    before = steady.rounds
    steady.burst(BACKLOG_BYTES)
    wait_until(lambda: steady.rounds > before + BACKLOG_BYTES // 1000 + 25, "the backlog is sent, and half a second has passed")
    gate.catch_up()


def expect_caught_up(steady, way):
    """Returns the errors that the client has got."""
    due = steady.rounds + 10
    # On a busy machine the outage is longer, and so is the backlog. So the patience is for each step, and not for all of it.
    for step in [*range(0, due, ROUNDS_PER_STEP), due]:
        has_advanced = eventually(lambda step=step: len(steady.replies) > step)
        expect(has_advanced, f"only {len(steady.replies)} of {steady.rounds} rounds are answered: {steady.replies[-1]!s:.200}")
    rounds = steady.replies[: due + 1]
    expect_equal(rounds[-1][1], "OK", "the last write")
    # The streams of HTTP/2 have no order.
    for number, (value, _) in enumerate(rounds if way != "http2" else []):
        is_older = not isinstance(value, str) or (value != "OK" and int(value.rstrip("x")) < number)
        expect(is_older, f"the read of round {number} has seen {value!s:.8}")
    return [reply for both in rounds for reply in both if isinstance(reply, Error | NoReply)]


def expect_to_survive_crash(cell, way, settings):
    gate = cell.gate(settings, purpose="steady")
    with steady_client(cell, gate, way) as steady:
        yield Moment.DEAD
        pile_up(steady, gate)
        yield Moment.REPLACED
        errors = expect_caught_up(steady, way)
        expect(all(is_error(error) and "unknown" in error.text.lower() for error in errors), f"the errors: {set(errors)}")


@promise(STEADY_CRASH, [RESP2], way=list(WAYS))
def test_steady_client_catches_up_after_a_crash(cell, way):
    yield from expect_to_survive_crash(cell, way, {})


@promise(STEADY_CRASH, [RESP2], without=["single"], way=["resp", "websocket"])
def test_steady_client_catches_up_with_confirmed_writes(cell, way):
    yield from expect_to_survive_crash(cell, way, {"writes.confirm": "replicas"})


@promise(CALM, [RESP2], way=list(WAYS))
def test_steady_client_catches_up_after_a_pause(cell, way):
    gate = cell.own_gate()
    with steady_client(cell, gate, way) as steady:
        gate.command("PAUSE")
        pile_up(steady, gate)
        gate.command("RESUME")
        expect_equal(expect_caught_up(steady, way), [], "the errors")


@promise(CRASH, [RESP2, HTTP])
def test_hold_of_two_seconds_leaves_no_copy_of_a_retried_call(cell):
    """As Redisson does, the caller tries again on another connection, and leaves the first one open."""
    gate = cell.gate({"failover.hold": "2s"})
    connections = [cell.connect(gate) for _ in range(3)]
    for connection in connections:
        wait_until(lambda each=connection: each.call("GET", cell.key()) is None, "a read is answered")
    call = ["EVAL", "return redis.call('INCR', KEYS[1])", 1, cell.key()]
    yield Moment.DEAD
    expect_equal([verdict(connection.call(*call)) for connection in connections[:2]], ["NOMASTER"] * 2, "the verdicts")
    yield Moment.REPLACED
    expect(eventually(lambda: verdict(connections[2].call(*call)) != "NOMASTER"), "the new master is not found")
    expect_equal(cell.stored(cell.key()), "1", "the runs of the call")


@contextlib.contextmanager
def stalled_master(cell):
    # Until Redis polls again, epoll keeps the socket that was served last ahead of those that receive something in the stall.
    cell.home.master.direct.must("PING")
    cell.home.master.process.freeze()
    try:
        yield
    finally:
        cell.home.master.process.thaw()


def pipeline_that_must_wait(cell, reason):
    """Its last write cannot be sent before the first one is answered."""
    write = ["RPUSH", cell.key(), "value"]
    return [write] * 41 if reason == "length" else [write, ["EVAL", "return 1", 1, cell.key()], write]


def end_in_a_stall(cell, commands, end, seconds=1):
    """Returns a client that has sent the commands, has waited for a stalled master, and has then been given to `end`."""
    gate = cell.own_gate({"redis.warm_links": 0})
    client = cell.connect(gate)
    client.must("RPUSH", cell.key(), "first")
    with stalled_master(cell):
        if cell.protocol == HTTP:
            client.post("/pipeline", [words(command) for command in commands])
        else:
            client.send_all(commands)
        gate.catch_up()
        time.sleep(seconds)
        end(client)
        gate.catch_up()
    return client


def pushes(commands):
    return sum(command[0] == "RPUSH" for command in commands)


def pushed(cell):
    return cell.home.master.direct.must("LLEN", cell.layout.stored_name(cell.key())) - 1


@promise(CALM, [RESP2, HTTP], where=lambda layout: not layout.has_mirror, milliseconds=["0", "100", "400"])
def test_tail_of_a_client_that_leaves_in_a_stall_runs_before_a_newer_write(cell, milliseconds):
    gate = cell.own_gate({"threads": 1})
    leaving, newer = cell.connect(gate), cell.connect(gate, RESP2)
    for client in leaving, newer:
        client.must("SET", cell.key(), "first")
    commands = [["SET", cell.key(), "old"]] * 41
    with stalled_master(cell):
        if cell.protocol == HTTP:
            leaving.post("/pipeline", [words(command) for command in commands])
        else:
            leaving.send_all(commands)
        time.sleep(int(milliseconds) / 1000)
        leaving.close()
        # Only time shows the stall.
        gate.catch_up()
        time.sleep(0.3)
        gate.catch_up()
        newer.send("SET", cell.key(), "new")
        gate.catch_up()
    expect_equal(newer.receive(), "OK", "the newer write")
    wait_until(lambda: ended(gate), "the client is let go")
    expect_equal((cell.stored(cell.key()), dropped(gate)), ("new", {}), "the value, and the dropped commands")


@promise(CALM, [RESP2, HTTP], milliseconds=["100", "400"])
def test_long_tail_of_a_client_that_leaves_in_a_stall_is_dropped(cell, milliseconds):
    """Redis would run it in turns with the program's next writes, and drops it for a direct client."""
    commands = [["RPUSH", cell.key(), "x" * 100]] * 500
    end_in_a_stall(cell, commands, lambda client: client.close(), int(milliseconds) / 1000)
    expect(eventually(lambda: dropped(cell.last_gate)), "no command is counted as dropped")
    expect(pushed(cell) < 100, f"{pushed(cell)} writes have run")


def ended(gate):
    return re.search(r"^mastergate_client_disconnects_total\S* [1-9]", gate.admin("GET", "/metrics"), re.M)


@promise(CALM, [RESP2], history=["0", "100"])
def test_load_that_pauses_before_its_end_outlasts_a_stall(cell, history):
    """With a history, so long a pipeline takes a link of its own."""
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.must("RPUSH", cell.key(), "first")
    for _ in range(int(history)):
        client.must("LLEN", cell.key())
    with stalled_master(cell):
        client.send_all([["RPUSH", cell.key(), "x" * 200]] * 3000)
        time.sleep(0.5)
        client.socket.shutdown(socket.SHUT_WR)
        gate.catch_up()
    expect_equal([client.receive() for _ in range(3000)][-1], 3001, "the last reply")


@promise(CALM, [RESP2, HTTP], milliseconds=["100", "1000"])
def test_nothing_runs_late_for_a_client_that_has_given_up_in_a_stall(cell, milliseconds):
    commands = pipeline_that_must_wait(cell, "script")
    end_in_a_stall(cell, commands, lambda client: client.close(), int(milliseconds) / 1000)
    expect(eventually(lambda: dropped(cell.last_gate)), "no command is counted as dropped")
    expect(0 < pushed(cell) < pushes(commands), f"{pushed(cell)} writes have run")
    count = sum(dropped(cell.last_gate).values())
    expect(count >= pushes(commands) - pushed(cell), f"only {count} commands are counted, and {pushed(cell)} writes have run")


@promise(CALM, [RESP2], reason=["length", "script"])
def test_load_whose_end_comes_in_a_stall_runs_whole(cell, reason):
    commands = pipeline_that_must_wait(cell, reason)
    client = end_in_a_stall(cell, commands[:-1], lambda client: send_and_half_close(client, commands[-1]))
    expect_equal([client.receive() for _ in commands][-1], 1 + pushes(commands), "the last reply")
    expect_equal((client.receive(), dropped(cell.last_gate)), (CLOSED, {}), "the end, and the dropped commands")


@promise(CALM, [RESP2])
def test_nothing_runs_late_for_a_client_that_has_given_up_behind_a_tcp_proxy(cell):
    """Such a proxy closes only its sending side, and acknowledges the replies."""
    commands = pipeline_that_must_wait(cell, "script")
    client = end_in_a_stall(cell, commands, lambda client: client.socket.shutdown(socket.SHUT_WR))
    replies = [client.receive() for _ in commands]
    expect(is_dropped(replies[-1]), f"the last reply: {replies[-1]}")
    expect_equal(pushed(cell), sum(not is_dropped(reply) for reply in replies), "the writes that have run, beside those without an error")


@promise(CALM, [RESP2], where=lambda layout: layout is OneServer)
def test_load_without_a_link_outlasts_a_stall(cell):
    write = ["RPUSH", cell.key(), "value"]
    client = end_in_a_stall(cell, [["SELECT", 5], write], lambda client: send_and_half_close(client, write))
    expect_equal([client.receive() for _ in range(3)], ["OK", 1, 2], "the replies")


@promise(CALM, [HTTP], reason=["length", "script"])
def test_pipeline_whose_end_comes_in_a_stall_tells_what_has_run(cell, reason):
    """Its reply leaves only as a whole, so nothing can ask the client's kernel beforehand."""
    commands = pipeline_that_must_wait(cell, reason)
    replies = end_in_a_stall(cell, commands, lambda client: client.socket.shutdown(socket.SHUT_WR)).receive()
    expect(isinstance(replies, list) and len(replies) == len(commands), f"the reply: {replies}")
    results = [reply for command, reply in zip(commands, replies, strict=True) if command[0] == "RPUSH" and not is_error(reply)]
    expect_equal(len(results), pushed(cell), "the results, beside the writes that have run")
    errors = [reply for reply in replies if is_error(reply)]
    expect(all("dropped" in error.text for error in errors), f"the errors: {set(errors)}")
    expect_equal(sum(dropped(cell.last_gate).values()), len(errors), "the dropped commands")


@promise(CALM, [RESP2], reason=["length", "script"])
def test_pipeline_with_its_end_right_behind_it_outlasts_a_stall(cell, reason):
    gate = cell.own_gate({"redis.warm_links": 0})
    client = cell.connect(gate)
    client.must("RPUSH", cell.key(), "first")
    commands = pipeline_that_must_wait(cell, reason)
    with stalled_master(cell):
        time.sleep(0.5)
        send_and_half_close(client, *commands)
        gate.catch_up()
        time.sleep(0.7)
    expect_equal([client.receive() for _ in commands][-1], 1 + pushes(commands), "the last reply")


LATER_WRITES = {
    "command": lambda key: [["DEL", key]],
    "transaction": lambda key: [["MULTI"], ["DEL", key], ["EXEC"]],
    "script": lambda key: [["EVAL", "return redis.call('DEL', KEYS[1])", 1, key]],
}


@promise(CALM, [RESP2], without=["replica_reads", "cache"], link=["shared", "own"], write=list(LATER_WRITES))
def test_retried_read_does_not_see_the_write_behind_it(cell, link, write):
    client = cell.connect(cell.relayed_gate())
    token, page = cell.key("token"), cell.key("page")
    commands = [["GET", token], ["GET", page], ["PING"], *LATER_WRITES[write](token)]
    if link == "own":
        client.must("CLIENT", "NO-EVICT" if cell.home.master.direct.call("CLIENT", "NO-EVICT", "OFF") == "OK" else "TRACKING", "ON")
    # Transactions and scripts share a link only after they have run a few times.
    for _ in range(12):
        client.pipeline(*commands)
    client.must("MSET", token, "valid", page, "text")
    mentions = cell.relays.mentions(page)

    def has_run():
        # Where the write waits for the replies before it, it is not in flight.
        return cell.relays.mentions(page) > mentions and (eventually(lambda: cell.stored(token) is None, patience=0.3) or write != "command")

    with cell.lost_replies(until=has_run):
        client.send_all(commands)
    first, second, pong = [client.receive() for _ in commands][:3]
    expect(first == "valid" or verdict(first) == "UNKNOWN", f"the read of the deleted key: {first}")
    expect_equal(pong, "PONG", "PING")
    # A script may use keys that it does not declare.
    may_write_any_key = write == "script"
    expect(second == "text" or (may_write_any_key and verdict(second) == "UNKNOWN"), f"the read of another key: {second}")


@promise(CALM, [RESP2], without=["replica_reads"], read=["EXISTS", "KEYS", "DBSIZE"])
def test_retried_read_of_several_keys_does_not_see_the_write_behind_it(cell, read):
    client = cell.connect(cell.relayed_gate())
    token = cell.key("token")
    request = {"EXISTS": ["EXISTS", cell.key("other"), token], "KEYS": ["KEYS", cell.key("*")], "DBSIZE": ["DBSIZE"]}[read]
    client.must("SET", token, "valid")
    before = client.must(*request)
    mentions = cell.relays.mentions(cell.key("mute"))

    def has_run():
        return cell.relays.mentions(cell.key("mute")) > mentions and (eventually(lambda: cell.stored(token) is None, patience=0.3) or True)

    with cell.lost_replies(until=has_run):
        client.send_all([["EXISTS", cell.key("mute")], request, ["DEL", token]])
    reply = [client.receive() for _ in range(3)][1]
    expect(reply == before or verdict(reply) == "UNKNOWN", f"{read}: {reply}, before the DEL {before}")


def subscriptions_among_reads(cell, names):
    return [command for name in names for command in (["SUBSCRIBE", name], ["GET", cell.key()])]


@promise(CALM, [RESP3])
def test_refused_subscription_keeps_its_place_in_a_pipeline(cell):
    client = cell.connect(login=LISTENER)
    client.must("SET", cell.key(), "value")
    cell.home.settle()
    client.send_all(subscriptions_among_reads(cell, ["allowed1", "forbidden", "allowed2"]))
    replies = [client.message() for _ in range(6)]
    expect(is_error(replies.pop(2), "NOPERM"), f"the replies: {replies}")
    expect_equal(replies, [["subscribe", "allowed1", 1], "value", "value", ["subscribe", "allowed2", 2], "value"], "the other replies")


@promise(CALM, [RESP3], where=lambda layout: not layout.has_shards and not layout.has_mirror)
def test_subscriptions_in_a_pipeline_outlive_their_link(cell):
    gate = cell.relayed_gate()
    client = cell.connect(gate)
    client.must("SET", cell.key(), "value")
    cell.home.settle()
    names = [cell.key(f"channel{number}") for number in range(5)]
    with cell.lost_replies(until=lambda: cell.relays.mentions(names[0])):
        client.send_all(subscriptions_among_reads(cell, names))
    wanted = [reply for count, name in enumerate(names, 1) for reply in (["subscribe", name, count], "value")]
    expect_equal([client.message() for _ in wanted], wanted, "the replies")
    cell.connect(gate).must("PUBLISH", names[-1], "news")
    expect_equal(client.message(), ["message", names[-1], "news"], "the message")


@promise(CALM, [RESP3], without=["cache"])
def test_subscriber_that_never_stops_reading_gets_its_messages(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.send("SUBSCRIBE", cell.name)
    client.message()
    count = 30_000
    client.send_all([["GET", cell.key()]] * count)
    client.receive()
    cell.home.master.direct.must("PUBLISH", cell.name, "news")
    cell.connect(gate).must("PUBLISH", cell.name, "news")
    # Each further read takes the place of an answered one, so the proxy always has more.
    for _ in range(10):
        for _ in range(count // 3):
            client.receive()
        if client.pushes:
            return
        client.send_all([["GET", cell.key()]] * (count // 3))
    expect(client.pushes, "the message waits until the client pauses")
