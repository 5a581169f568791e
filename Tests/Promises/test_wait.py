"""WAIT and WAITAOF cover every write of the client, at the servers that it wrote to and only those. Otherwise they fail."""

from clients import HTTP, RESP, is_error
from matrix import expect, expect_equal, needs_version, promise
from servers import SETTER
from stages import CRASH, DURABLE, Moment

# In milliseconds. A replica that cannot confirm will not do so later; one that can may be slow on a busy machine.
BRIEFLY, AMPLY = 50, 20_000

FORMS = {"command": ["WAIT", "WAITAOF"], "sent": ["singly", "pipelined"]}


def sharded(layout):
    return layout.has_shards


def expect_no_confirmation(reply, what):
    expect(reply == 0 or is_error(reply), f"{what}: {reply}")


def confirmations(cell, command, sent, shards, timeout):
    """Writes to each shard, and returns how many replicas are said to have the writes."""
    if command == "WAITAOF":
        needs_version(7, 2, feature=command)
    client = cell.connect()
    commands = [["SET", cell.key(shard=shard), 1] for shard in shards]
    commands.append(["WAIT", 1, timeout] if command == "WAIT" else ["WAITAOF", 0, 1, timeout])
    *written, reply = client.pipeline(*commands) if sent == "pipelined" else [client.call(*words) for words in commands]
    assert written == ["OK"] * len(shards), written
    return reply[1] if command == "WAITAOF" and isinstance(reply, list) else reply


@promise(DURABLE, **FORMS)
def test_wait_counts_a_replica_with_the_write(cell, command, sent):
    expect_equal(confirmations(cell, command, sent, [cell.home], AMPLY), 1, command)
    expect_equal(cell.home.replicas[0].direct.must("KEYS", cell.key()), [cell.key()], "the keys of the replica")


@promise(DURABLE, **FORMS)
def test_wait_does_not_count_a_frozen_replica(cell, command, sent):
    # A connection whose earlier writes are confirmed must not vouch for this one.
    cell.home.settle()
    with cell.home.frozen_replicas():
        expect_equal(confirmations(cell, command, sent, [cell.home], BRIEFLY), 0, command)


@promise(DURABLE, way=["transaction", "script"])
def test_wait_covers_a_write_within(cell, way):
    client = cell.connect()
    cell.home.settle()
    with cell.home.frozen_replicas():
        if way == "transaction":
            assert client.transaction(["INCR", cell.key()]) == [1]
        else:
            client.must("EVAL", "return redis.call('INCR', KEYS[1])", 1, cell.key())
        expect_no_confirmation(client.call("WAIT", 1, BRIEFLY), "WAIT")


@promise(DURABLE, RESP)
def test_wait_covers_a_write_before_watch(cell):
    """WATCH moves the client to a link that has not carried the write."""
    client = cell.connect()
    cell.home.settle()
    with cell.home.frozen_replicas():
        client.must("SET", cell.key(), 1)
        client.must("WATCH", cell.key())
        expect_no_confirmation(client.call("WAIT", 1, BRIEFLY), "WAIT")


@promise(DURABLE)
def test_wait_in_a_transaction_does_not_count_a_frozen_replica(cell):
    client = cell.connect()
    cell.home.settle()
    with cell.home.frozen_replicas():
        client.must("SET", cell.key(), 1)
        reply = client.transaction(["WAIT", 1, BRIEFLY])
        expect_no_confirmation(reply[0] if isinstance(reply, list) else reply, "EXEC")


@promise(DURABLE)
def test_wait_of_a_user_with_few_rights_is_true_or_fails(cell):
    """The user may not run what Mastergate sends ahead of WAIT."""
    name, secret = SETTER
    client = cell.connect(cell.gate({"http.acl": [f"auth={name}:{secret} user={name} +*"]} if cell.protocol == HTTP else {}), login=SETTER)
    cell.home.settle()
    with cell.home.frozen_replicas():
        client.must("SET", cell.key(), 1)
        expect_no_confirmation(client.call("WAIT", 1, BRIEFLY), "WAIT with a frozen replica")
    reply = client.call("WAIT", 1, AMPLY)
    expect(reply == 1 or is_error(reply), f"WAIT: {reply}")


@promise(DURABLE, where=sharded, **FORMS)
def test_wait_does_not_count_replicas_of_another_master(cell, command, sent):
    expect_equal(confirmations(cell, command, sent, [cell.layout.bare], BRIEFLY), 0, command)


@promise(DURABLE, where=sharded, **FORMS)
def test_wait_covers_every_master_that_was_written_to(cell, command, sent):
    shards = [cell.home, cell.layout.other]
    with cell.home.frozen_replicas():
        expect_equal(confirmations(cell, command, sent, shards, BRIEFLY), 0, f"{command} with a frozen replica")
    expect_equal(confirmations(cell, command, sent, shards, AMPLY), 1, command)


@promise(DURABLE, where=sharded, **FORMS)
def test_wait_ignores_masters_that_were_not_written_to(cell, command, sent):
    other = cell.layout.other
    with other.frozen_replicas():
        cell.connect().must("SET", cell.key(shard=other), "of another client")
        expect_equal(confirmations(cell, command, sent, [cell.home], AMPLY), 1, command)


@promise(CRASH, then=["at_once", "after_a_write"])
def test_wait_does_not_confirm_a_lost_write(cell, then):
    client = cell.connect()
    yield Moment.UNREPLICATED
    client.must("SET", cell.key(), 1)
    yield Moment.REPLACED
    assert cell.stored(cell.key()) is None, "the write was not lost"
    if then == "after_a_write":
        client.must("SET", cell.key("later"), 1)
    # The replica of the new master has everything, so a false 1 needs no time.
    cell.home.settle()
    expect_no_confirmation(client.call("WAIT", 1, BRIEFLY), "WAIT")
    expect_no_confirmation(client.call("WAIT", 1, BRIEFLY), "a repeated WAIT")
    expect_new_write_confirmed(cell, client)


@promise(CRASH)
def test_confirmed_write_does_not_fail_a_later_wait(cell):
    client = cell.connect()
    expect_new_write_confirmed(cell, client)
    yield Moment.REPLACED
    expect_new_write_confirmed(cell, client)


def expect_new_write_confirmed(cell, client):
    count = len(cell.home.replicas)
    client.must("SET", cell.key("new"), 1)
    expect_equal(client.call("WAIT", count, AMPLY), count, "WAIT for a new write")
