"""A scan through a failover is complete or fails. With scan.restart, it is complete."""

from clients import is_error
from matrix import expect, promise
from stages import CRASH, Moment

# Each server has an order of its own. The chance that a foreign cursor misses none of so many is nil.
COUNT = 200
# A new link asks anew who the server is. So that a scan keeps the link it began on, there are no spare ones, and scans take turns.
ONE_LINK = {"redis.warm_links": 0}


@promise(CRASH, command=["SCAN", "SSCAN"], mode=["plain", "restart"])
def test_scan_is_complete_or_fails(cell, command, mode):
    yield from scan(cell, cell.gate(ONE_LINK | {"scan.restart": mode == "restart"}, purpose="scans"), command, mode, Moment.REPLACED)


@promise(CRASH)
def test_held_scan_is_complete_or_fails(cell):
    """The cursor has to wait for the new master, and cannot be judged by what Mastergate knew when it came."""
    yield from scan(cell, cell.own_gate(ONE_LINK), "SCAN", "plain", Moment.DEAD)


def scan(cell, gate, command, mode, resumed):
    # Names of more than 64 bytes keep a set from being stored as a list, which is returned at once.
    names = {cell.key(f"{number:070}") for number in range(COUNT)}
    if command == "SCAN":
        cell.home.master.direct.must("MSET", *(word for name in names for word in (name, 1)))
    else:
        cell.home.master.direct.must("SADD", cell.key(), *names)
    client = cell.connect(gate)

    def ask(cursor, count):
        words = ["SCAN", cursor, "MATCH", cell.key("*")] if command == "SCAN" else ["SSCAN", cell.key(), cursor]
        client.send(*words, "COUNT", count)

    cursor, seen = "0", set()
    for _ in range(1000):
        ask(cursor, COUNT // 5)
        cursor, page = client.receive()
        seen.update(page)
        assert cursor != "0" and seen != names, "the scan has ended before the failover"
        if len(seen) >= COUNT // 3:
            break
    yield resumed
    ask(cursor, 1000)
    if resumed != Moment.REPLACED:
        yield Moment.REPLACED
    client.patience = cell.patience
    for _ in range(1000):
        reply = client.receive()
        if mode == "plain" and is_error(reply) and "cursor" in reply.text:
            return
        expect(isinstance(reply, list), f"{command}: {reply}")
        cursor, page = reply
        seen.update(page)
        if cursor == "0":
            break
        ask(cursor, 1000)
    expect(cursor == "0", "the scan does not end")
    expect(seen == names, f"the scan has missed {len(names - seen)} of {COUNT} without an error")
