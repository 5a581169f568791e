"""Nothing runs twice, and NOMASTER (503) and UNKNOWN (504) are true."""

from clients import CLOSED, RESP2, RESP3, is_error, verdict
from matrix import expect, expect_equal, promise
from processes import eventually, wait_until
from stages import CALM, CRASH, Moment

COUNT = "return redis.call('INCR', KEYS[1])"
WRITES = {"command": lambda key: ["INCR", key], "script": lambda key: ["EVAL", COUNT, 1, key]}

# Word for word what Mastergate and the servers say.
SCRIPT_ERRORS = {
    "NOMASTER": "the master does not answer; the command was not executed",
    "UNKNOWN": "the link to the master was lost before the reply came; the command may have been executed",
    "READONLY": "You can't write against a read only replica.",
    "LOADING": "Redis is loading the dataset in memory",
    "MASTERDOWN": "Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    "MOVED": "3999 127.0.0.1:6381",
    "ASK": "3999 127.0.0.1:6381",
    "TRYAGAIN": "Multiple keys request during rehashing of slot",
    "CLUSTERDOWN": "The cluster is down",
    "NOSCRIPT": "No matching script. Please use EVAL.",
}


@promise(CRASH)
def test_write_waits_for_the_new_master(cell):
    client = cell.connect()
    client.must("INCR", cell.key())
    yield Moment.DEAD
    client.send("INCR", cell.key())
    yield Moment.REPLACED
    expect_equal(client.receive(), 2, "INCR")
    expect_equal(cell.stored(cell.key()), "2", "the counter")


@promise(CRASH)
def test_nomaster_means_not_run(cell):
    client = cell.open(cell.gate({"failover.hold": "200ms"}))
    # On a busy machine, so short a hold can also end while there is a master.
    if cell.protocol == RESP3:
        wait_until(lambda: isinstance(client.call("HELLO", 3), dict), "HELLO is answered")
    wait_until(lambda: client.call("INCR", cell.key()) == 1, "a write is answered")
    yield Moment.DEAD
    client.send("INCR", cell.key())
    # The cells wait side by side.
    yield Moment.DEAD
    reply = client.receive()
    expect(verdict(reply) == "NOMASTER", f"INCR without a master: {reply}")
    yield Moment.REPLACED
    expect(eventually(lambda: verdict(client.call("INCR", cell.key())) != "NOMASTER"), "the new master is not found")
    expect_equal(cell.stored(cell.key()), "2", "the counter")


@promise(CRASH)
def test_write_on_its_way_is_unknown(cell):
    client, key = cell.connect(cell.own_gate()), cell.long_key()
    client.must("INCR", key)
    yield Moment.FROZEN
    with cell.delivery():
        client.send("INCR", key)
    yield Moment.REPLACED
    reply = client.receive()
    expect(verdict(reply) == "UNKNOWN", f"INCR: {reply}")
    expect_equal(client.call("INCR", key), 2, "the next INCR")


@promise(CALM, [RESP2])
def test_client_on_its_way_is_closed_if_that_is_wanted(cell):
    client, key = cell.connect(cell.relayed_gate({"failover.connections": "close"})), cell.key()
    client.must("INCR", key)
    with cell.lost_replies(until=lambda: cell.stored(key) != "1"):
        client.send("INCR", key)
    expect_equal(client.receive(), CLOSED, "INCR")


@promise(CRASH, request=["transaction", "script"])
def test_repeated_request_waits_for_the_new_master(cell, request):
    """Transactions and scripts take other links once some have run."""
    client = cell.connect()
    send, receive = client.send_transaction, client.receive_transaction
    if request == "script":
        send, receive = lambda command: client.send("EVAL", COUNT, 1, command[1]), lambda: [client.receive()]
    for number in range(1, 21):
        send(["INCR", cell.key()])
        assert receive() == [number]
    yield Moment.DEAD
    send(["INCR", cell.key()])
    yield Moment.REPLACED
    expect_equal(receive(), [21], "the reply")
    expect_equal(cell.stored(cell.key()), "21", "the counter")


@promise(CALM, write=WRITES)
def test_write_without_a_reply_runs_once(cell, write):
    client, key = cell.connect(cell.relayed_gate()), cell.key()
    client.must(*WRITES[write](key))
    with cell.lost_replies(until=lambda: cell.stored(key) != "1"):
        client.send(*WRITES[write](key))
    reply = client.receive()
    expect(verdict(reply) == "UNKNOWN", f"the write: {reply}")
    expect_equal(client.call("INCR", key), 3, "the next INCR")


# In these there is no next master, or the read does not go to the master alone.
@promise(CRASH, without=["single", "replica_reads", "cache"])
def test_lone_read_is_not_tried_on_the_next_master(cell):
    """It may be what has crashed the last one."""
    client, key = cell.connect(cell.own_gate()), cell.long_key()
    client.must("GET", key)
    yield Moment.FROZEN
    with cell.delivery():
        client.send("GET", key)
    yield Moment.REPLACED
    reply = client.receive()
    expect(verdict(reply) == "UNKNOWN", f"GET: {reply}")
    expect_equal(client.call("GET", key), None, "the next GET")


@promise(CALM, word=SCRIPT_ERRORS)
def test_error_of_a_script_is_its_own(cell, word):
    text = f"{word} {SCRIPT_ERRORS[word]}"
    # A second run ends without an error, so that a repetition shows at once.
    script = "if redis.call('INCR', KEYS[1]) == 1 then return redis.error_reply(ARGV[1]) end"
    client = cell.connect()
    # A script that has been short takes another link.
    for _ in range(12 if word in ("MOVED", "READONLY", "NOMASTER") else 0):
        client.must("INCR", cell.key("warm"))
        client.must("EVAL", script, 1, cell.key("warm"), text)
    reply = client.call("EVAL", script, 1, cell.key(), text)
    expect_equal(cell.stored(cell.key()), "1", "the runs of the script")
    expect(is_error(reply) and reply.text == text and reply.status not in (503, 504), f"EVAL: {reply}")
