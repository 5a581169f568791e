"""A pipeline is answered as on a direct connection, however long it is, and also if it loses its link."""

from clients import RESP2
from matrix import expect, expect_equal, promise
from stages import CALM


@promise(CALM, [RESP2], where=lambda layout: layout.has_databases)
def test_lost_reads_keep_their_databases(cell):
    client = cell.connect(cell.relayed_gate())
    for database in (1, 2, 0):
        client.must("SELECT", database)
        client.must("SET", cell.key(), f"in {database}")
    cell.home.settle()
    # The script takes a link of its own, on which all that follows is in flight at once.
    commands = [["EVAL", "return 1", 1, cell.key()]]
    commands += [command for database in (1, 2, 0) for command in (["SELECT", database], ["GET", cell.key()])]
    wanted = ["OK", "in 1", "OK", "in 2", "OK", "in 0"]
    for _ in range(2):
        expect_equal(client.pipeline(*commands)[1:], wanted, "the replies")
    scripts = cell.relays.mentions("return 1")
    with cell.lost_replies(until=lambda: cell.relays.mentions("return 1") > scripts):
        client.send_all(commands)
    expect_equal([client.receive() for _ in commands][1:], wanted, "the replies after the loss")


@promise(CALM, [RESP2])
def test_client_may_write_a_long_pipeline_before_it_reads(cell):
    """Requests and replies are each more than the buffers of the kernels hold."""
    client = cell.connect()
    value = "v" * 4000
    count = 10_000
    client.must("SET", cell.long_key(), value)
    replies = client.pipeline(*[["GET", cell.long_key()]] * count)
    expect_equal(replies.count(value), count, "the number of right replies")


@promise(CALM, [RESP2], where=lambda layout: not layout.has_shards)
def test_pause_does_not_wait_for_a_client_to_read(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    value = "v" * 6_000_000
    client.must("SET", cell.key(), value)
    client.must("WATCH", cell.key())
    client.send_all([["GET", cell.key()]] * 4)
    client.fill()
    gate.command("PAUSE")
    for line in cell.home.master.direct.must("CLIENT", "LIST", "TYPE", "normal").splitlines():
        expect("cmd=get" not in line or " omem=0 " in line, f"a failover would lose replies: {line}")
    gate.command("RESUME")
    expect_equal([client.receive() == value for _ in range(4)], [True] * 4, "the replies that are right")
