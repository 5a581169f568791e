"""What a client has set on its connection holds, whichever link its next command takes."""

import itertools

from clients import RESP2, RESP3, is_error
from matrix import expect, expect_equal, promise
from stages import CALM, CONFIRMED, CRASH, Moment


def add_user(cell):
    """Returns the login of a user that every server knows."""
    shards = [*cell.layout.shards, *([cell.layout.mirror] if cell.layout.has_mirror else [])]
    for server in (server for shard in shards for server in shard.servers):
        server.direct.must("ACL", "SETUSER", cell.name, "on", ">secret", "~*", "+@all", "allchannels")
    return cell.name, "secret"


@promise(CRASH, [RESP2], where=lambda layout: layout.has_databases, without=["single"])
def test_login_after_a_failover_keeps_the_database(cell):
    login = add_user(cell)
    client = cell.connect(login=login)
    client.must("SELECT", 1)
    client.must("CLIENT", "ID")
    yield Moment.REPLACED
    client.must("AUTH", *login)
    client.must("EVAL", "return redis.call('SET', KEYS[1], 'written')", 1, cell.key())
    expect_equal(client.call("GET", cell.key()), "written", "the key in database 1")


@promise(CALM, [RESP2], key=["unchanged", "changed"])
def test_login_keeps_a_watch(cell, key):
    client = cell.connect()
    client.must("WATCH", cell.key())
    client.must("HELLO", 3, "AUTH", *add_user(cell))
    if key == "changed":
        cell.connect().must("SET", cell.key(), 5)
    expect_equal(client.transaction(["INCR", cell.key()], ["ACL", "WHOAMI"]), None if key == "changed" else [1, cell.name], "EXEC")


@promise(CALM, [RESP2], where=lambda layout: layout.has_databases)
def test_login_with_a_refused_name_keeps_the_database(cell):
    client = cell.connect()
    client.must("SELECT", 1)
    client.must("SET", cell.key(), "in 1")
    assert is_error(client.call("HELLO", 2, "AUTH", *add_user(cell), "SETNAME", "a b"))
    expect_equal(client.call("GET", cell.key()), "in 1", "the key in database 1")


@promise(CALM, [RESP2], where=lambda layout: not layout.has_shards and not layout.has_mirror)
def test_refusal_by_the_proxy_follows_client_reply(cell):
    client = cell.connect()
    refused, skip = ["CLIENT", "TRACKING", "ON", "REDIRECT", 999_999], ["CLIENT", "REPLY", "SKIP"]
    client.send_all([skip, refused, ["ECHO", "first"], skip, ["HELLO", 2], refused, ["ECHO", "last"]])
    replies = [client.receive() for _ in range(3)]
    expect(replies[::2] == ["first", "last"] and is_error(replies[1]), f"the replies: {replies}")


@promise(CONFIRMED, [RESP2], where=lambda layout: not layout.has_shards and not layout.has_mirror, without=["single"])
def test_second_reply_is_not_taken_for_that_of_a_marker(cell):
    def replies(client):
        client.send_all([["SET", cell.key(), "new", "IFDEQ", "1", "GET"], ["ECHO", "last"]])
        return list(itertools.islice(iter(client.receive, "last"), 3))

    client = cell.connect(cell.gate({"writes.confirm": "replicas"}))
    client.must("SET", cell.key(), "old")
    expect_equal(replies(client), replies(cell.home.master.direct), "the replies")


@promise(CALM, [RESP3], where=lambda layout: layout.has_databases and layout.has_shards)
def test_write_behind_a_refused_select_does_not_run(cell):
    gate = cell.own_gate({"failover.pause_hold": "1s"})
    client = cell.connect(gate)
    client.must("CLIENT", "TRACKING", "ON")
    gate.command("PAUSE")
    client.send_all([["SELECT", 4], ["INCR", cell.key()]])
    assert is_error(client.receive(), "NOMASTER")
    gate.command("RESUME")
    client.receive()
    expect_equal(cell.stored(cell.key()), None, "the key in database 0")


def redirected_pair(cell):
    tracker, target = cell.connect(), cell.connect()
    tracker.must("CLIENT", "TRACKING", "ON", "REDIRECT", target.must("CLIENT", "ID"))
    return tracker, target


def expect_invalidation(cell, tracker, target):
    tracker.must("GET", cell.key())
    cell.home.master.direct.must("SET", cell.layout.stored_name(cell.key()), "changed")
    # A failover invalidates all keys.
    messages = (target.message() for _ in range(100))
    expect_equal(next(message for message in messages if message != ["invalidate", None]), ["invalidate", [cell.key()]], "the message")


@promise(CRASH, [RESP3])
def test_target_of_a_redirection_needs_no_subscription(cell):
    tracker, target = redirected_pair(cell)
    expect_invalidation(cell, tracker, target)
    yield Moment.REPLACED
    expect_equal(target.message(), ["invalidate", None], "the message after the failover")
    expect_invalidation(cell, tracker, target)


@promise(CALM, [RESP3])
def test_refused_tracking_leaves_the_redirection_as_it_was(cell):
    tracker, target = redirected_pair(cell)
    assert is_error(tracker.call("CLIENT", "TRACKING", "ON", "BCAST"))
    expect_invalidation(cell, tracker, target)
