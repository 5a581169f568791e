"""A scan through a failover is complete or fails. With scan.restart, it is complete."""

from clients import NoReply, is_error
from matrix import expect, promise
from processes import HOST
from stages import CALM, CRASH, Moment
from topologies import Cluster

# Each server has an order of its own. The chance that a foreign cursor misses none of so many is nil.
COUNT = 200
# A new link asks anew who the server is. So that cursors meet links that have carried a scan before the failover, there are
# as few spare links as can be, and more clients than these ask at the same time.
FEW_LINKS = {"redis.warm_links": 0}
CLIENTS = 5


@promise(CRASH, command=["SCAN", "SSCAN"], mode=["plain", "restart"])
def test_scan_is_complete_or_fails(cell, command, mode):
    gate = cell.gate(FEW_LINKS | {"scan.restart": mode == "restart"}, purpose="scans")
    yield from scan(cell, gate, command, mode, Moment.REPLACED)


@promise(CRASH)
def test_held_scan_is_complete_or_fails(cell):
    """The cursor has to wait for the new master, and cannot be judged by what Mastergate knew when it came."""
    yield from scan(cell, cell.own_gate(FEW_LINKS), "SCAN", "plain", Moment.DEAD)


@promise(CALM, where=lambda layout: layout is Cluster, mode=["plain", "restart"])
def test_redirected_scan_is_complete_or_fails(cell, mode):
    source, target, key = cell.home.master, cell.layout.other.master, cell.key()
    names = {f"{number:070}" for number in range(COUNT)}
    source.direct.must("SADD", key, *names)
    client = cell.connect(cell.gate({"scan.restart": mode == "restart"}))
    cursor, page = client.must("SSCAN", key, 0, "COUNT", COUNT // 2)
    assert cursor != "0"
    slot = source.direct.must("CLUSTER", "KEYSLOT", key)
    target.direct.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.direct.must("CLUSTER", "MYID"))
    source.direct.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.direct.must("CLUSTER", "MYID"))
    try:
        source.direct.must("MIGRATE", HOST, target.port, key, 0, 60_000)
        reply = client.call("SSCAN", key, cursor, "COUNT", 10_000)
    finally:
        target.direct.must("ASKING")
        target.direct.must("DEL", key)
        for node in (source, target):
            node.direct.must("CLUSTER", "SETSLOT", slot, "STABLE")
    if mode == "plain":
        expect(is_error(reply) and "cursor" in reply.text, f"SSCAN: {str(reply)[:200]}")
    else:
        expect(isinstance(reply, list) and {*page, *reply[1]} == names, f"SSCAN: {str(reply)[:200]}")


def scan(cell, gate, command, mode, resumed):
    # Names of more than 64 bytes keep a set from being stored as a list, which is returned at once.
    names = {cell.key(f"{number:070}") for number in range(COUNT)}
    if command == "SCAN":
        cell.home.master.direct.must("MSET", *(word for name in names for word in (name, 1)))
    else:
        cell.home.master.direct.must("SADD", cell.key(), *names)
    clients = [cell.connect(gate) for _ in range(CLIENTS)]

    def ask(client, cursor, count):
        words = ["SCAN", cursor, "MATCH", cell.key("*")] if command == "SCAN" else ["SSCAN", cell.key(), cursor]
        client.send(*words, "COUNT", count)

    def ask_together(cursor, count):
        gate.process.freeze()
        try:
            for client in clients:
                ask(client, cursor, count)
        finally:
            gate.process.thaw()

    def receive(client):
        reply = client.receive()
        expect(not isinstance(reply, NoReply), f"{command}: {reply}")
        return reply

    def finish(client, reply, found):
        for _ in range(1000):
            if mode == "plain" and is_error(reply) and "cursor" in reply.text:
                return
            expect(isinstance(reply, list), f"{command}: {reply}")
            cursor, page = reply
            found.update(page)
            if cursor == "0":
                break
            ask(client, cursor, 10_000)
            reply = receive(client)
        expect(cursor == "0", "the scan does not end")
        expect(found == names, f"the scan has missed {len(names - found)} of {COUNT} without an error")

    ask_together("0", 1)
    cursor, page = [client.receive() for client in clients][-1]
    seen = set(page)
    for _ in range(1000):
        ask(clients[0], cursor, COUNT // 5)
        cursor, page = clients[0].receive()
        seen.update(page)
        assert cursor != "0" and seen != names, "the scan has ended before the failover"
        if len(seen) >= COUNT // 3:
            break
    yield resumed
    # A cursor belongs to no connection, so each client can go on from here.
    ask_together(cursor, 10_000)
    if resumed != Moment.REPLACED:
        yield Moment.REPLACED
    # All replies come first, so that the links are free again for the next cell, however this one ends.
    for client, reply in [(client, receive(client)) for client in clients]:
        finish(client, reply, set(seen))
