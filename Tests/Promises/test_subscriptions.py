"""Subscriptions and tracking stand again on the new master."""

import select

from clients import CLOSED, HTTP, RESP, RESP2, RESP3, NoReply, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import eventually, wait_until
from servers import LISTENER
from slots import Move, slot_of
from stages import CALM, CRASH, THERE_AND_BACK, Moment
from topologies import Cluster, Routed


def subscribe(client, command, name):
    client.send(command, name)
    confirmation = client.message()
    assert confirmation == [command.lower(), name, 1], confirmation


def ping(client):
    """The promise holds from the client's next command on."""
    reply = client.call("PING")
    expect(reply in ("PONG", ["pong", ""]), f"PING: {reply}")


def is_subscribed(cell, channel):
    return any(shard.master.direct.must("PUBSUB", "NUMSUB", channel)[1] for shard in cell.layout.shards)


@promise(CRASH, RESP, command=["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"])
def test_subscription_is_restored(cell, command):
    sharded = command == "SSUBSCRIBE"
    if sharded:
        needs_version(7, 0, feature=command)
    subscriber, publisher, channel = cell.connect(), cell.connect(), cell.key()
    subscribe(subscriber, command, channel)
    yield Moment.REPLACED
    ping(subscriber)
    publisher.must("SPUBLISH" if sharded else "PUBLISH", channel, "news")
    message = subscriber.message()
    expect(isinstance(message, list) and message[-2:] == [channel, "news"], f"the message: {message}")


@promise(CRASH, [HTTP])
def test_event_stream_is_restored(cell):
    subscriber, publisher, channel = cell.connect(), cell.connect(), cell.key()
    subscriber.follow("SUBSCRIBE", channel)
    wait_until(lambda: is_subscribed(cell, channel), "the subscription stands")
    yield Moment.REPLACED
    received = bytearray()

    # A stream has no next command to wait for, and what is published during the switch may be lost.
    def message_arrives():
        publisher.must("PUBLISH", channel, "news")
        if select.select([subscriber.socket], [], [], 0.02)[0]:
            data = subscriber.socket.recv(65536)
            expect(data, "the stream was closed")
            received.extend(data)
        return b"news" in received

    expect(eventually(message_arrives), f"no message in {bytes(received)}")


@promise(CALM, RESP, sender=["transaction", "script"])
def test_message_reaches_its_subscriber(cell, sender):
    subscriber, publisher, channel = cell.connect(), cell.connect(), cell.name
    subscribe(subscriber, "SUBSCRIBE", channel)
    if sender == "transaction":
        assert isinstance(publisher.transaction(["SET", cell.key(), 1], ["PUBLISH", channel, "news"]), list)
    else:
        publisher.must("EVAL", "return redis.call('PUBLISH', ARGV[1], 'news')", 1, cell.key(), channel)
    expect_equal(subscriber.message(), ["message", channel, "news"], "the message")
    publisher.must("PUBLISH", channel, "next")
    expect_equal(subscriber.message(), ["message", channel, "next"], "the message after it")


LAYOUTS = {
    "removed_prefix": [{"prefix": "home:", "pool": "home", "remove_prefix": True}, {"pool": "other"}],
    "mirror_in_default_pool": [{"prefix": "home:", "pool": "home", "mirrors": [{"pool": "other"}]}, {"pool": "other"}],
}


@promise(CALM, RESP, where=lambda layout: layout is Routed, routes=LAYOUTS, command=["PUBLISH", "SPUBLISH"])
def test_routed_message_arrives_once(cell, routes, command):
    if command == "SPUBLISH":
        needs_version(7, 0, feature=command)
    gate = cell.gate({"routes": LAYOUTS[routes], "pools": {"home": cell.home.pool(), "other": cell.layout.other.pool()}})
    subscriber, publisher, channel = cell.connect(gate), cell.connect(gate), cell.key("channel")
    subscribe(subscriber, "SSUBSCRIBE" if command == "SPUBLISH" else "SUBSCRIBE", channel)
    for text in ("first", "second", "third"):
        publisher.transaction(["SET", cell.key(), 1], [command, channel, text])
        expect_equal(subscriber.message()[1:], [channel, text], "the message of a transaction")
        publisher.must(command, channel, text.upper())
        expect_equal(subscriber.message()[1:], [channel, text.upper()], "the plain message")


@promise(CALM, [RESP2], where=lambda layout: layout is Routed)
def test_frozen_pool_keeps_no_subscription(cell):
    subscriber, server, kept, ended = cell.connect(), cell.home.master, cell.key("kept"), cell.key("ended")
    subscribe(subscriber, "SUBSCRIBE", kept)
    wait_until(lambda: server.direct.must("PUBSUB", "NUMSUB", kept)[1], "the pool has the first subscription")
    server.process.freeze()
    try:
        for command, count in [("subscribe", 2), ("unsubscribe", 1)]:
            subscriber.send(command, ended)
            expect_equal(subscriber.message(), [command, ended, count], "the confirmation")
    finally:
        server.process.thaw()
    for channel in (ended, kept):
        server.direct.must("PUBLISH", channel, "news")
    expect_equal(subscriber.message(), ["message", kept, "news"], "the next message")
    wait_until(lambda: server.direct.must("PUBSUB", "NUMSUB", ended) == [ended, 0], "the pool has ended the subscription")


@promise(CALM, RESP)
def test_subscriber_that_does_not_read_needs_little_memory(cell):
    gate = cell.own_gate({"client.output_limit": "1MB", "client.output_grace": "100ms"})
    subscriber, publisher = cell.connect(gate), cell.connect(gate)
    subscribe(subscriber, "SUBSCRIBE", cell.key())
    before = gate.peak_memory()
    for _ in range(100):
        publisher.must("PUBLISH", cell.key(), "x" * (256 << 10))
    expect(gate.peak_memory() - before < 12 << 20, "its messages have been held")


@promise(CALM, [RESP2], before=["nothing", "subscription"])
def test_refused_subscription_takes_none_of_its_channels(cell, before):
    client, publisher = cell.connect(login=LISTENER), cell.connect()
    first, second, last = (cell.key(f"allowed{number}") for number in range(3))
    if before == "subscription":
        client.must("SUBSCRIBE", cell.key("allowed"))
    reply = client.call("SUBSCRIBE", first, cell.key("secret"), cell.key("hidden"), second)
    expect(is_error(reply, "NOPERM"), f"SUBSCRIBE: {reply}")
    expect_equal(client.call("SUBSCRIBE", last), ["subscribe", last, 1 + (before == "subscription")], "the next subscription")
    for channel in (first, second, last):
        publisher.must("PUBLISH", channel, "news")
    expect_equal(client.message(), ["message", last, "news"], "the first message")


@promise(CALM, RESP)
def test_refused_tracking_is_not_in_effect(cell):
    client = cell.connect()
    replies = client.pipeline(["CLIENT", "TRACKING", "ON", "OPTIN", "OPTOUT"], ["CLIENT", "CACHING", "YES"], ["CLIENT", "GETREDIR"])
    expect(is_error(replies[0], "ERR") and is_error(replies[1], "ERR") and replies[2] == -1, f"the replies: {replies}")


def expect_invalidation(listener, key, by_name):
    """Reads messages up to the one that names the key. Unless `by_name`, one that drops all keys will do."""
    for _ in range(10):
        message = listener.message()
        expect(not isinstance(message, NoReply), f"no invalidation: {message}")
        if message[-1] == [key] or (message[-1] is None and not by_name):
            return
    expect(False, "endless invalidations of other keys")


@promise(CRASH, RESP)
def test_tracking_is_restored(cell):
    client = listener = cell.connect()
    redirection = []
    if cell.protocol == RESP2:
        listener = cell.connect()
        redirection = ["REDIRECT", listener.must("CLIENT", "ID")]
        subscribe(listener, "SUBSCRIBE", "__redis__:invalidate")
    client.must("CLIENT", "TRACKING", "ON", *redirection)
    old, new = cell.key("old"), cell.key("new")
    client.must("GET", old)
    yield Moment.REPLACED
    expect_equal(client.call("PING"), "PONG", "PING")
    # The new master does not know what the client has read before.
    cell.home.master.direct.must("SET", old, 1)
    expect_invalidation(listener, old, by_name=False)
    expect_equal(client.call("GET", new), None, "GET")
    cell.home.master.direct.must("SET", new, 1)
    expect_invalidation(listener, new, by_name=True)


@promise(CALM, (RESP2,))
def test_invalidations_follow_a_listener_that_has_lost_its_link(cell):
    client, listener = cell.connect(), cell.connect()
    number = listener.must("CLIENT", "ID")
    subscribe(listener, "SUBSCRIBE", "__redis__:invalidate")
    # Another thread may serve the listener.
    wait_until(lambda: client.call("CLIENT", "TRACKING", "ON", "REDIRECT", number) == "OK", "the listener is known")
    old, new = cell.key("old"), cell.key("new")
    client.must("GET", old)
    cell.home.master.direct.must("CLIENT", "KILL", "TYPE", "pubsub")
    cell.home.master.direct.must("SET", old, 1)
    expect_invalidation(listener, old, by_name=False)
    expect_equal(client.call("GET", new), None, "GET")
    cell.home.master.direct.must("SET", new, 1)
    expect_invalidation(listener, new, by_name=True)


@promise(THERE_AND_BACK, [RESP2], where=lambda layout: layout is Cluster)
def test_shard_channel_returns_to_a_former_master(cell):
    needs_version(7, 0, feature="shard channels")
    subscriber, publisher, home, other = cell.connect(), cell.connect(), cell.home, cell.layout.other
    stays, moves = cell.key(shard=other), "{d}"
    slot = slot_of(home.master, moves)

    def move(source, target):
        Move(slot, source.master, target.master).finish([shard.master for shard in cell.layout.shards])
        wait_until(lambda: target.master.direct.call("PUBSUB", "SHARDNUMSUB", moves)[1] or target is other, "the channel has moved")

    move(cell.layout.bare, other)
    for channel in (stays, moves):
        subscriber.must("SSUBSCRIBE", channel)
    other.hand_over()
    wait_until(lambda: other.master.direct.call("PUBSUB", "SHARDNUMSUB", moves)[1], "the channel is heard at the new master")
    move(other, home)
    other.settle()
    other.hand_over(by_vote=False)
    wait_until(lambda: other.master.direct.call("PUBSUB", "SHARDNUMSUB", stays)[1], "the other channel is back")
    other.settle()
    move(home, other)
    expect(eventually(lambda: publisher.call("SPUBLISH", moves, "last") == 1), "nobody listens")


@promise(CALM, RESP)
def test_many_channels_are_counted_as_by_one_server(cell):
    client, names = cell.connect(), [cell.key(str(number)) for number in range(3000)]
    subscribe(client, "SUBSCRIBE", names[-1])
    client.send("SUBSCRIBE", *names, names[0])
    counts = [client.message()[-1] for _ in range(3001)]
    expect(counts == [*range(2, 3001), 3000, 3000], f"the counts: {counts[:3]} … {counts[-3:]}")
    cell.connect().must("PUBLISH", names[1500], "news")
    expect_equal(client.message(), ["message", names[1500], "news"], "the message")
    client.send("UNSUBSCRIBE")
    ends = [client.message() for _ in names]
    expect({end[1] for end in ends} == set(names) and [end[2] for end in ends] == list(range(3000))[::-1], f"the ends: {ends[:3]}")


@promise(CALM, [RESP3])
def test_large_invalidation_names_every_key(cell):
    client, keys = cell.connect(), [cell.key(f"{number:0200}") for number in range(3000)]
    client.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", cell.key(""))
    cell.home.master.direct.must("MSET", *(word for key in keys for word in (key, 1)))
    message = client.message()
    cell.home.master.direct.must("DEL", *keys)
    expect(not isinstance(message, NoReply) and sorted(message[1]) == keys, f"the message: {message}"[:200])


@promise(CALM, [RESP2], where=lambda layout: not layout.has_shards)
def test_command_does_not_overtake_a_subscription_that_waits_for_its_link(cell):
    gate, master = cell.own_gate({"redis.warm_links": 0}), cell.home.master
    subscriber, publisher = cell.connect(gate), cell.connect(gate)
    publisher.must("PUBLISH", cell.key(), "early")
    subscribe(subscriber, "SUBSCRIBE", cell.key())
    limit, refused = master.direct.must("CONFIG", "GET", "maxclients")[1], master.info("stats")["rejected_connections"]
    master.direct.pipeline(["CONFIG", "SET", "maxclients", 1], ["CLIENT", "KILL", "TYPE", "pubsub"])
    try:
        wait_until(lambda: master.info("stats")["rejected_connections"] != refused, "a new link is refused")
        gate.catch_up()
        subscriber.send("PING")
        gate.catch_up()
    finally:
        master.direct.must("CONFIG", "SET", "maxclients", limit)
    expect_equal(subscriber.receive(), CLOSED, "PING behind a gap")


@promise(CRASH, [RESP2], command=["QUIT", "RESET"])
def test_subscriber_leaves_without_a_master(cell, command):
    client = cell.connect()
    subscribe(client, "SUBSCRIBE", cell.key())
    yield Moment.DEAD
    expect_equal(client.call(command), "OK" if command == "QUIT" else "RESET", command)


@promise(CALM, [RESP2])
def test_refusals_leave_later_subscriptions_alone(cell):
    event = "__keyevent@0__:set"
    for server in (server for shard in cell.layout.shards for server in shard.servers):
        server.direct.must("ACL", "SETUSER", cell.name, "on", ">secret", "+@all", "resetchannels", "&kept", f"&{event}")
    client = cell.connect(login=(cell.name, "secret"))
    subscribe(client, "SUBSCRIBE", "kept")
    for _ in range(20):
        replies = client.pipeline(["SUBSCRIBE", "no"], ["SUBSCRIBE", event, "no"], ["SUBSCRIBE", event], ["UNSUBSCRIBE", event])
        expect(all(is_error(reply, "NOPERM") for reply in replies[:2]), f"the refusals: {replies[:2]}")
        expect_equal(replies[2:], [["subscribe", event, 2], ["unsubscribe", event, 1]], "the other replies")
