"""Commands of a pipeline that lose their link run again as they would have run."""

from clients import RESP2
from matrix import expect_equal, promise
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
