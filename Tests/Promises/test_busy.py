"""While a script runs too long, clients get the server's BUSY."""

from clients import PROTOCOLS, RESP2, NoReply, is_error
from matrix import expect, expect_equal, promise
from processes import eventually
from stages import ENDLESS_SCRIPT, Moment


def expect_busy(cell, client, *command):
    yield Moment.BUSY
    client.send(*command)
    yield Moment.BUSY
    reply = client.receive()
    expect(is_error(reply, "BUSY"), f"{command[0]}: {reply}")
    yield Moment.IDLE


@promise(ENDLESS_SCRIPT)
def test_busy_is_passed_on(cell):
    client = cell.connect(cell.gate(purpose="busy"))
    client.must("INCR", cell.key())
    yield from expect_busy(cell, client, "INCR", cell.key())
    expect_equal(client.call("INCR", cell.key()), 2, "the next INCR")


@promise(ENDLESS_SCRIPT, where=lambda layout: layout.has_databases, request=["command", "script"])
def test_busy_is_passed_on_without_a_link(cell, request):
    """No command has run in this database yet, so a new link is needed, and the master refuses its SELECT."""
    client = cell.connect(cell.gate({"redis.warm_links": 0}, purpose=request))
    client.select(5 + PROTOCOLS.index(cell.protocol))
    yield from expect_busy(cell, client, *(["INCR"] if request == "command" else ["EVAL", "return 1", 1]), cell.key())


@promise(ENDLESS_SCRIPT, [RESP2], where=lambda layout: layout.has_databases)
def test_transaction_without_a_link_is_refused_whole(cell):
    client = cell.connect(cell.gate({"redis.warm_links": 0}, purpose="transaction"))
    client.select(4)
    yield Moment.BUSY
    replies = client.pipeline(["MULTI"], ["INCR", cell.key()], ["EXEC"])
    expect(is_error(replies[-1]), f"the replies: {replies}")
    yield Moment.IDLE
    # The refusal of a link is remembered for a moment.
    expect(eventually(lambda: client.call("GET", cell.key()) is None), "the transaction has left a value, or BUSY lasts")


@promise(ENDLESS_SCRIPT, [RESP2], command=["DBSIZE", "RANDOMKEY"])
def test_read_of_all_masters_is_busy_too(cell, command):
    client = cell.connect(cell.gate(purpose="busy"))
    client.must(command)
    yield from expect_busy(cell, client, command)


@promise(ENDLESS_SCRIPT, [RESP2], where=lambda layout: layout.has_shards)
def test_new_command_does_not_wait_for_a_busy_master(cell):
    client = cell.connect(cell.own_gate())
    client.must("DBSIZE")
    yield Moment.BUSY
    reply = client.call("NO.SUCH", cell.key(shard=cell.layout.other))
    expect(is_error(reply, "ERR"), f"the reply: {reply}")


STATEFUL = {"MULTI": [], "WATCH": ["home:busy"], "BLPOP": ["home:busy", 0.01], "CLIENT": ["ID"], "SUBSCRIBE": ["home:busy"]}


@promise(ENDLESS_SCRIPT, [RESP2], where=lambda layout: layout.has_databases, command=list(STATEFUL))
def test_busy_closes_no_client_of_another_database(cell, command):
    client = cell.connect(cell.gate(purpose="busy database"))
    client.select(3)
    client.must("GET", cell.key())
    yield Moment.BUSY
    for request in ([command, *STATEFUL[command]], ["PING"]):
        reply = client.call(*request)
        expect(not isinstance(reply, NoReply), f"{request[0]}: {reply}")
    yield Moment.IDLE
    reply = client.call("PING")
    expect(not isinstance(reply, NoReply), f"PING afterwards: {reply}")
