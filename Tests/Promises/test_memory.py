"""A large request passes in pieces. Not so over HTTP, where a body is read whole, within http.max_body and memory.unfinished."""

from clients import RESP
from matrix import expect, expect_equal, promise
from stages import CALM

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
