"""A large request passes in pieces. Not so over HTTP, where a body is read whole, within http.max_body and memory.unfinished."""

import hashlib
import re
import time

from clients import CLOSED, HTTP, RESP, RESP2, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import backed_up, eventually, wait_until
from stages import CALM, CRASH, HALTED, SMALL_VALUES, Moment
from subscribers import WEBSOCKET, Subscriber
from topologies import Cluster, Routed

MEGABYTE = 1 << 20
SIZE = 24 * MEGABYTE


@promise(CALM, RESP)
def test_large_request_needs_little_memory(cell):
    # The peak of a process never falls, so each cell needs a new one.
    gate = cell.own_gate()
    client = cell.connect(gate)
    assert client.call("SET", cell.key(), "small") == "OK"
    before = gate.peak_memory()
    expect_equal(client.call("SET", cell.key(), b"x" * SIZE), "OK", "SET")
    growth = gate.peak_memory() - before
    length = cell.home.master.direct.must("STRLEN", cell.key())
    cell.home.master.direct.must("DEL", cell.key())
    expect_equal(length, SIZE, "the length of the value")
    expect(growth < SIZE / 2, f"memory has grown by {growth // MEGABYTE} MB for a value of {SIZE // MEGABYTE} MB")


@promise(CALM, [RESP2], where=lambda layout: layout.has_shards)
def test_long_pipelines_that_wait_for_their_links_need_little_memory(cell):
    gate, count = cell.own_gate({"memory.max": "64mb", "redis.warm_links": 0}), 10_000
    clients = [cell.connect(gate) for _ in range(10)]
    for client in clients:
        client.pipeline(*[["GET", cell.key()]] * 100)
    before = gate.peak_memory()
    cell.home.master.process.freeze()
    try:
        for client in clients:
            client.send_all([["INCR", cell.key()]] * count)
        gate.catch_up()
    finally:
        cell.home.master.process.thaw()
    last = max(client.receive() for client in clients for _ in range(count))
    growth = (gate.peak_memory() - before) // MEGABYTE
    expect_equal(last, count * len(clients), "the last count")
    expect(growth < 32, f"memory has grown by {growth} MB")


@promise(CALM, [RESP2], command=["EVAL", "EVALSHA", "keyless", "MSET", "PUBLISH"])
def test_any_large_request_needs_little_memory(cell, command):
    gate, keys, value = cell.own_gate(), [cell.key("one"), cell.key("two")], b"x" * SIZE
    client, script = cell.connect(gate), f"return {{#ARGV[1], unpack(KEYS)}} -- {cell.name}"
    # One master gets to know it, and not the one with the keys.
    client.must("EVAL", script, 1, cell.key(shard=cell.layout.shards[-1]), "")
    request, expected = {
        "EVAL": (["EVAL", script, 2, *keys, value], [SIZE, *keys]),
        "EVALSHA": (["EVALSHA", hashlib.sha1(script.encode()).hexdigest(), 2, *keys, value], [SIZE, *keys]),
        "keyless": (["EVAL", script, 0, value], [SIZE]),
        # In a cluster, one with several keys is held whole.
        "MSET": (["MSET", *[keys[0], 1] * (not isinstance(cell.layout, Cluster)), keys[1], value], "OK"),
        "PUBLISH": (["PUBLISH", keys[0], value], 0),
    }[command]
    before = gate.peak_memory()
    reply = client.call(*request)
    growth = gate.peak_memory() - before
    length = cell.home.master.direct.must("STRLEN", keys[1])
    cell.home.master.direct.must("DEL", *keys)
    expect_equal([reply, length], [expected, SIZE * (command == "MSET")], "the reply, and the length of the value")
    expect(growth < SIZE / 2, f"memory has grown by {growth // MEGABYTE} MB for a value of {SIZE // MEGABYTE} MB")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_keys_of_a_large_request_are_renamed(cell):
    routes = [{"prefix": "home:", "pool": "home", "remove_prefix": True, "hash_tag": "t"}, {"pool": "other"}]
    client, keys = cell.connect(cell.own_gate({"routes": routes})), [cell.key("one"), cell.key("two")]
    reply = client.call("EVAL", "return {#ARGV[2], ARGV[1], unpack(KEYS)}", 2, *keys, keys[0], b"x" * SIZE)
    expect_equal(reply, [SIZE, keys[0], *(key.replace("home:", "{t}") for key in keys)], "what the script sees")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_large_script_keeps_its_own_error(cell):
    reply = cell.connect().call("EVAL", "return redis.error_reply('MOVED 1 a:1')", 1, cell.key(), b"x" * SIZE)
    expect(is_error(reply, "MOVED"), f"the reply: {reply}")


@promise(CALM, RESP, command=["GET", "GETDEL"])
def test_large_reply_needs_little_memory(cell, command):
    cell.home.master.direct.must("SET", cell.key(), b"x" * SIZE)
    cell.home.settle()
    gate = cell.own_gate()
    client = cell.connect(gate)
    before = gate.peak_memory()
    length = len(client.call(command, cell.key()))
    growth = gate.peak_memory() - before
    cell.home.master.direct.must("DEL", cell.key())
    expect_equal(length, SIZE, "the length of the value")
    expect(growth < SIZE / 2, f"memory has grown by {growth // MEGABYTE} MB for a value of {SIZE // MEGABYTE} MB")


@promise(CALM, [RESP2])
def test_large_request_keeps_its_place(cell):
    client = cell.connect()
    value = b"x" * (9 * MEGABYTE)
    key = cell.key()
    replies = client.pipeline(["SET", key, "a"], ["APPEND", key, value], ["APPEND", key, "b"], ["STRLEN", key], ["DEL", key])
    expect_equal(replies, ["OK", len(value) + 1, len(value) + 2, len(value) + 2, 1], "the replies")


@promise(CRASH, [RESP2])
def test_large_request_that_is_cut_short_has_not_run(cell):
    client = cell.connect()
    client.must("SET", cell.key("other"), 1)
    key, value = cell.key().encode(), b"x" * (9 * MEGABYTE)
    client.socket.sendall(b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s" % (len(key), key, len(value), value[:MEGABYTE]))
    yield Moment.REPLACED
    client.socket.sendall(value[MEGABYTE:] + b"\r\n")
    reply = client.receive()
    # If it had no link yet, it runs at the new master.
    expect(reply == "OK" or is_error(reply, "NOMASTER"), f"SET: {reply}")
    expect_equal(client.call("STRLEN", cell.key()), len(value) if reply == "OK" else 0, "the length of the value")
    client.must("DEL", cell.key())


@promise(SMALL_VALUES, [RESP2], megabytes=["4", "9"])
def test_rest_of_a_refused_value_does_not_run(cell, megabytes):
    client, line = cell.connect(), f"INCR {cell.key('canary')}\r\n".encode()
    yield Moment.LIMITED
    reply = client.call("SET", cell.key(), line * (int(megabytes) * MEGABYTE // len(line)))
    expect(is_error(reply) or reply == CLOSED, f"SET: {reply}")
    expect(client.call("PING") in ("PONG", CLOSED), "the next reply is not that of the next command")
    expect_equal(cell.stored(cell.key("canary")), None, "the counter that the value names")


@promise(SMALL_VALUES, [RESP2], where=lambda layout: not layout.has_shards, without=["client_password", "client_users"], taker=["SET", "EVAL"])
def test_link_that_redis_closes_behind_a_refusal_goes_to_nobody_else(cell, taker):
    gate, master = cell.own_gate({}), cell.home.master
    # They leave idle links, so that no newer one lies above the culprit's.
    watchers = [cell.connect(gate) for _ in range(4)]
    for command in (["WATCH", cell.key()], ["UNWATCH"]):
        for watcher in watchers:
            watcher.must(*command)
    culprit = watchers[0]
    yield Moment.LIMITED
    master.process.freeze()
    words = ["SET"] if taker == "SET" else ["EVAL", "return 1", 1]
    culprit.send(*words, cell.key(), b"x" * (MEGABYTE + 1))
    wait_until(lambda: not backed_up(gate.resp_port, 1), "Mastergate has read the value")
    gate.catch_up()
    gate.process.freeze()
    master.process.thaw()
    for _ in range(2):
        master.direct.must("PING")
    # A new client is read one turn after the refusal, in the turn that also brings the link's reset.
    other = cell.open(gate)
    other.send_transaction(["INCR", cell.key("n")])
    gate.process.thaw()
    expect_equal(other.receive_transaction(), [1], "the other client's transaction")
    reply = culprit.receive()
    expect(is_error(reply, "ERR") and "Protocol error" in reply.text, f"{taker}: {reply}")


@promise(CALM, [HTTP])
def test_large_result_of_a_transaction_needs_little_memory(cell):
    size, count = MEGABYTE // 2, 96
    cell.home.master.direct.must("SET", cell.key(), "x" * size)
    # Results of writes are read ahead of the client up to this limit, so with the default the peak would depend on the client's speed.
    gate = cell.own_gate({"client.output_limit": "8mb"})
    client = cell.connect(gate)
    # The first transaction takes a link of its own, and later ones may share one.
    assert client.transaction(["STRLEN", cell.key()]) == [size]
    before = gate.peak_memory()
    results = client.transaction(["INCR", cell.key("n")], ["INCR", cell.key()], *[["GET", cell.key()]] * count)
    growth = gate.peak_memory() - before
    cell.home.master.direct.must("DEL", cell.key())
    expect(results[0] == 1 and is_error(results[1], "ERR"), f"the first results: {results[:2]}"[:200])
    expect_equal([len(result) for result in results[2:]], [size] * count, "the lengths of the values")
    expect(growth < size * count / 2, f"memory has grown by {growth // MEGABYTE} MB for a result of {size * count // MEGABYTE} MB")


@promise(CALM, [RESP2], where=lambda layout: layout.has_shards or layout.has_mirror)
def test_open_transaction_counts_towards_the_limit(cell):
    """Before one master, the server holds it."""
    gate = cell.own_gate({"memory.max": "32mb"})
    client = cell.connect(gate)
    client.must("MULTI")
    for _ in range(100):
        if CLOSED in client.pipeline(*[["SET", cell.key(), b"x" * 30_000]] * 20):
            break
    expect_equal(client.receive(), CLOSED, "the connection")
    expect_equal(cell.connect(gate).call("SET", cell.key(), b"x" * MEGABYTE), "OK", "SET of another client")


@promise(CALM, [HTTP], megabytes=["3", "20"])
def test_websocket_says_that_a_command_with_too_large_a_reply_was_run(cell, megabytes):
    """The smaller reply fits into memory, but not as JSON."""
    gate = cell.own_gate({"memory.max": "8mb"})
    key = f"{cell.layout.client_prefix(cell.home)}large-frame-{megabytes}"
    cell.home.master.direct.must("SETRANGE", key, int(megabytes) * MEGABYTE, "x")
    client = Subscriber(cell, gate, "SUBSCRIBE", key, WEBSOCKET)
    client.send_frame("GETDEL", key)
    eventually(lambda: client.has_received(" run") or client.has_ended)
    expect(b"the command was run" in client.received and b'":503' not in client.received, client.received[-300:])
    expect_equal(cell.home.master.direct.call("EXISTS", key), 0, "the number of such keys")


@promise(CALM, [RESP2, HTTP])
def test_requests_that_pile_up_stay_within_the_limit(cell):
    """Each is far below the size from which on a request passes in pieces."""
    count, value = 150, "x" * 60_000
    gate = cell.own_gate({"memory.max": "2mb"})
    small, *uploaders = [cell.connect(gate) for _ in range(1 + count)]
    keys = [cell.key(f"upload-{index}") for index in range(count)]
    small.must("SET", cell.key(), "before")
    gate.command("PAUSE")
    before = gate.peak_memory()
    small.send("SET", cell.key(), "small")
    for client, key in zip(uploaders, keys, strict=True):
        client.send("SET", key, value)
    gate.catch_up()
    growth = gate.peak_memory() - before
    gate.command("RESUME")
    replies = [client.receive() for client in uploaders]
    stored = [cell.stored(key) == value for key in keys]
    small_reply = small.receive()
    small.must("DEL", *keys)
    expect_equal(small_reply, "OK", "SET of the small client")
    expect(growth < count * len(value) * 0.6, f"memory has grown by {growth // 1024} KB")
    # A client that is disconnected cannot know.
    untrue = [reply for reply, is_stored in zip(replies, stored, strict=True) if reply != CLOSED and is_stored != (reply == "OK")]
    expect_equal(untrue, [], "the replies that the data contradict")
    expect("OK" in replies, "no upload was kept")
    refusals = [reply for reply in replies if reply != "OK"]
    expect(all(reply == CLOSED or "memory" in str(reply) for reply in refusals), f"the refusals: {set(map(str, refusals))}")
    expect("memory.max" in gate.log(), "the log does not name the setting")
    expect(eventually(lambda: held_bytes(gate) < 100_000), f"{held_bytes(gate)} bytes still count as held")


def held_bytes(gate):
    return int(re.search(r"^mastergate_held_bytes (\d+)", gate.admin("GET", "/metrics"), re.MULTILINE)[1])


def hold_requests_that_fit(cell, request, hold="20m"):
    """Returns a paused Mastergate, and the clients whose requests take most of its memory."""
    gate = cell.own_gate({"memory.max": "4mb", "failover.hold": hold, "failover.pause_hold": "20m"})
    clients = [cell.connect(gate) for _ in range(100)]
    for client in clients:
        client.must("SET", cell.key(), "before")
    gate.command("PAUSE")
    for client in clients:
        if request == "command":
            client.send("SET", cell.key(), "x" * 30_000)
        else:
            client.send_transaction(["SET", cell.key(), "x" * 30_000])
    wait_until(lambda: held_bytes(gate) >= len(clients) * 30_000, "Mastergate holds the requests")
    gate.catch_up()
    return gate, clients


def expect_all_to_succeed(clients, request):
    replies = [client.receive() if request == "command" else client.receive_transaction() for client in clients]
    expect_equal({str(reply) for reply in replies}, {"OK" if request == "command" else "['OK']"}, "the replies")


@promise(CRASH, [RESP2, HTTP], without=["mirror"], request=["command", "transaction"])
def test_requests_that_fit_in_an_outage_run_after_it(cell, request):
    """Each is copied when it is sent, so they must not all be sent at once. The copies for a mirror outlast the replies, and need room."""
    gate, clients = hold_requests_that_fit(cell, request)
    yield Moment.REPLACED
    gate.command("RESUME")
    expect_all_to_succeed(clients, request)


@promise(HALTED, [HTTP, RESP2], without=["mirror"], request=["command", "transaction"])
def test_held_requests_wait_for_a_slow_master(cell, request):
    """Only replies free the copies. A frozen master fills a shared link; one that pauses writes still takes new links for transactions."""
    master = cell.home.master
    if request == "transaction":
        needs_version(6, 2, feature="CLIENT PAUSE WRITE")
    # The hold is for a missing link, which a frozen master cannot give. It does not limit the wait for a reply.
    gate, clients = hold_requests_that_fit(cell, request, hold="2s" if request == "transaction" else "20m")
    if request == "command":
        master.process.freeze()
    else:
        master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    try:
        gate.command("RESUME")
        # Time for the copies to pile up, and for the hold to pass.
        time.sleep(2.5)
    finally:
        master.process.thaw()
        if request == "transaction":
            master.direct.must("CLIENT", "UNPAUSE")
    expect_all_to_succeed(clients, request)


@promise(CALM, [HTTP, RESP2], without=["mirror"])
def test_blocked_request_holds_up_no_other_when_memory_is_short(cell):
    gate = cell.own_gate({"memory.max": "4mb", "failover.pause_hold": "20m"})
    blocked, *idle = [cell.connect(gate) for _ in range(150)]
    for client in [blocked, *idle]:
        client.must("SET", cell.key(), "before")
    gate.command("PAUSE")
    blocked.send("BLPOP", cell.key("q" * 30_000), 0)
    writers = []
    # They leave no room for a copy, but nobody is evicted.
    while held_bytes(gate) < 4 * MEGABYTE:
        writers.append(idle.pop())
        writers[-1].send_transaction(["SET", cell.key(), "x" * 30_000])
        gate.catch_up()
    gate.command("RESUME")
    expect_all_to_succeed(writers, "transaction")


@promise(CALM, [HTTP])
def test_message_to_many_streams_stays_within_the_limit(cell):
    """One read becomes a copy for each stream. The message is larger than what the kernel takes of it at once."""
    count, size = 40, 6 * MEGABYTE
    gate = cell.own_gate({"memory.max": "24mb"})
    for _ in range(count):
        Subscriber(cell, gate, "SUBSCRIBE", cell.key())
    bystander = Subscriber(cell, gate, "SUBSCRIBE", cell.key("other"))
    before = gate.peak_memory()
    publisher = cell.connect(cell.gate(), RESP2)
    publisher.must("PUBLISH", cell.key(), b"x" * size)
    expect(bystander.hears(publisher, cell.key("other")), "the stream of another channel has ended")
    growth = gate.peak_memory() - before
    expect(growth < count * size / 3, f"memory has grown by {growth // MEGABYTE} MB")
