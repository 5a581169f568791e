"""While a script runs too long, clients get the server's BUSY."""

from clients import PROTOCOLS, is_error
from matrix import expect, expect_equal, promise
from stages import ENDLESS_SCRIPT, Moment


def expect_busy(cell, client):
    yield Moment.BUSY
    client.send("INCR", cell.key())
    yield Moment.BUSY
    client.patience = cell.patience
    reply = client.receive()
    del client.patience
    expect(is_error(reply, "BUSY"), f"INCR: {reply}")
    yield Moment.IDLE


@promise(ENDLESS_SCRIPT)
def test_busy_is_passed_on(cell):
    client = cell.connect(cell.gate(purpose="busy"))
    client.must("INCR", cell.key())
    yield from expect_busy(cell, client)
    expect_equal(client.call("INCR", cell.key()), 2, "the next INCR")


@promise(ENDLESS_SCRIPT, where=lambda layout: layout.has_databases)
def test_busy_is_passed_on_without_a_link(cell):
    """No command has run in this database yet, so a new link is needed, and the master refuses its SELECT."""
    gate = cell.gate(purpose="busy")
    client = cell.connect(gate)
    client.select(5 + PROTOCOLS.index(cell.protocol))
    yield from expect_busy(cell, client)
