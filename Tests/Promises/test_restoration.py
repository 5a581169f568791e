"""A client that waits or listens misses nothing unawares when its link is replaced."""

from clients import RESP3, NoReply
from matrix import expect, expect_equal, promise
from processes import wait_until
from stages import CALM, CRASH, Moment
from subscribers import FRONTENDS, Subscriber
from test_blocking import block
from topologies import Layout


@promise(CRASH, stream=["filled", "missing"])
def test_read_from_the_end_misses_no_entry(cell, stream):
    gate = cell.gate(purpose="ends of streams")
    client = cell.connect(gate)
    if stream == "filled":
        client.must("XADD", cell.key(), "1-1", "field", "old")
    block(cell, client, "XREAD", "BLOCK", 0, "STREAMS", cell.key(), "$")
    yield Moment.FROZEN
    # A dying process can still accept a connection, and a read that loses two links is given up.
    gate.process.freeze()
    yield Moment.KILLED
    gate.process.thaw()
    yield Moment.DEAD
    # The entries of all cells reach the new master before their reads do.
    gate.process.freeze()
    yield Moment.REPLACED
    cell.home.master.direct.must("XADD", cell.layout.stored_name(cell.key()), "2-1", "field", "awaited")
    yield Moment.REPLACED
    gate.process.thaw()
    reply = client.receive()
    expect("awaited" in str(reply) and "old" not in str(reply), f"XREAD: {reply}")


@promise(CRASH, FRONTENDS)
def test_pattern_is_restored(cell):
    subscriber = Subscriber(cell, cell.gate(), "PSUBSCRIBE", cell.key("*"))
    yield Moment.REPLACED
    expect(subscriber.hears(cell.home.master.direct, cell.key()), f"no message after {subscriber.received[-200:]}")


@promise(CRASH, [RESP3], where=lambda layout: layout is Layout, request=["reads", "list"])
def test_subscriber_with_requests_in_flight_is_restored(cell, request):
    """With replica reads, these requests do not use the subscriber's own link. They need one that is held back for subscribers."""
    gate = cell.own_gate({"redis.read_policy": "prefer_replica", "cache.keys": None})
    subscriber = cell.connect(gate)
    subscriber.send("SUBSCRIBE", cell.key("news"))
    subscriber.message()
    subscriber.must("SET", cell.key(), "written")
    commands = [["GET", cell.key("other")], ["GET", cell.key()]] if request == "reads" else [["CLIENT", "LIST"]]
    yield Moment.FROZEN
    subscriber.send_all(commands)
    gate.catch_up()
    yield Moment.REPLACED
    expect_equal(cell.connect(gate).call("PUBLISH", cell.key("news"), "text"), 1, "the number of subscribers")
    replies = [subscriber.receive() for _ in commands]
    expect(not any(isinstance(reply, NoReply) for reply in replies), f"the replies: {replies}")
    expect_equal(subscriber.message(), ["message", cell.key("news"), "text"], "the message")


@promise(CALM, FRONTENDS)
def test_refused_resubscription_leaves_nobody_deaf(cell):
    """Redis disconnects a subscriber whose user loses the channel. The client must learn of that, or hear again when the right is back."""
    servers = [server for shard in cell.layout.shards for server in shard.servers]

    def change_user(*rules):
        for server in servers:
            server.direct.must("ACL", "SETUSER", cell.name, *rules)

    def is_told():
        return subscriber.has_received("NOPERM") or subscriber.has_ended

    def is_refused():
        return any(cell.key() in str(server.direct.must("ACL", "LOG")) for server in servers)

    # Redis 6.2 disconnects nobody who loses `allchannels`, so the user gets a pattern.
    change_user("on", ">secret", "~*", "+@all", "resetchannels", "&?*")
    if cell.layout.has_mirror:
        cell.layout.mirror.master.direct.must("ACL", "SETUSER", cell.name, "on", ">secret", "~*", "+@all")
    subscriber = Subscriber(cell, cell.own_gate({"redis.user": cell.name, "redis.password": "secret"}), "SUBSCRIBE", cell.key())
    # Behind routes, a refusal by any pool that was heard before must count.
    if cell.layout.has_shards and cell.layout.has_databases:
        servers = cell.home.servers
    change_user("resetchannels", "&__redis__:*")
    wait_until(lambda: is_told() or is_refused(), "the resubscription is refused")
    change_user("allchannels")
    expect(is_told() or subscriber.hears(cell.home.master.direct, cell.key()) or is_told(), "the subscriber is deaf")


@promise(CALM, FRONTENDS)
def test_subscriber_whose_link_ends_at_the_same_master_is_disconnected(cell):
    shards = [*cell.layout.shards, *([cell.layout.mirror] if cell.layout.has_mirror else [])]
    servers = [server for shard in shards for server in shard.servers]
    for server in servers:
        server.direct.must("ACL", "SETUSER", cell.name, "on", ">secret", "~*", "+@all", "allchannels")
    subscriber = Subscriber(cell, cell.own_gate({"redis.user": cell.name, "redis.password": "secret"}), "PSUBSCRIBE", cell.key("*"))
    killed = sum(server.direct.must("CLIENT", "KILL", "USER", cell.name, "TYPE", "pubsub") for server in servers)
    expect(killed > 0, "the subscriber has no link")
    expect(not subscriber.hears(cell.home.master.direct, cell.key()), "a message follows the gap")
    expect(subscriber.has_ended, "the subscriber is still connected")
