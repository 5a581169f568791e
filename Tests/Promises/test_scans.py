"""A scan through a failover is complete or fails. With scan.restart, it is complete."""

from clients import is_error
from matrix import expect, promise
from stages import CRASH, Moment

# Each server has an order of its own. The chance that a foreign cursor misses none of so many is nil.
COUNT = 200


@promise(CRASH, command=["SCAN", "SSCAN"], mode=["plain", "restart"])
def test_scan_is_complete_or_fails(cell, command, mode):
    # Names of more than 64 bytes keep a set from being stored as a list, which is returned at once.
    names = {cell.key(f"{number:070}") for number in range(COUNT)}
    if command == "SCAN":
        cell.home.master.direct.must("MSET", *(word for name in names for word in (name, 1)))
    else:
        cell.home.master.direct.must("SADD", cell.key(), *names)
    client = cell.connect(cell.gate({"scan.restart": True} if mode == "restart" else {}))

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
    yield Moment.DEAD
    # Sent now, the cursor has to wait, and cannot be judged by what Mastergate knew when it came.
    ask(cursor, 1000)
    yield Moment.REPLACED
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
