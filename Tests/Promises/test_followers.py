"""Only a replica that can take over confirms writes, and only a reply that is understood."""

import contextlib
import socket
import threading

from clients import RESP2, is_error
from groups import Group, await_in_step, concerns
from matrix import expect, expect_equal, promise
from processes import HOST, PATIENCE, eventually, wait_until
from stages import FOLLOWERS
from topologies import OneServer

SENTINELS = {"sentinels": 3, "fixed address": 0}


def once(layout):
    return layout is OneServer


@contextlib.contextmanager
def migration_tool(master):
    """Follows by PSYNC and acknowledges all that it has read. Nothing listens at the port that it announces."""
    port = master.workspace.port()
    with socket.create_connection((HOST, master.port), PATIENCE) as link, link.makefile("rb") as stream:

        def request(line):
            link.sendall(line)
            # The master sends empty lines while it prepares the snapshot.
            return next(reply for reply in stream if reply.strip())

        def follow(offset):
            with contextlib.suppress(OSError):
                for piece in iter(stream.read1, b""):
                    offset += len(piece)
                    link.sendall(b"REPLCONF ACK %d\r\n" % offset)

        request(b"REPLCONF listening-port %d\r\n" % port)
        start = int(request(b"PSYNC ? -1\r\n").split()[2])
        stream.read(int(request(b"")[1:]))
        follower = threading.Thread(target=follow, args=[start])
        follower.start()
        try:
            wait_until(lambda: str(port) in str(master.direct.must("ROLE")[2]), "the master lists the tool")
            yield f"{HOST}:{port}"
        finally:
            link.shutdown(socket.SHUT_RDWR)
            follower.join()


@promise(FOLLOWERS, [RESP2], where=once, source=list(SENTINELS))
def test_followers_that_cannot_take_over_confirm_nothing(cell, source):
    with Group(cell, priorities=(100, 0), sentinels=SENTINELS[source]) as group, migration_tool(group.master) as tool:
        heir, barred = group.replicas
        gate = group.gate({"failover.hold": "1s"}, in_step=[heir])
        for words in (f"{barred.address} cannot take over", f"{tool} confirms nothing"):
            expect(eventually(lambda words=words: words in concerns(gate)), f"the concerns: {concerns(gate)}")
        heir.kill()
        await_in_step(gate, [])
        expect(is_error(reply := cell.connect(gate).call("INCR", "count"), "NOREPLICAS"), f"INCR: {reply}")
        expect("degraded" in gate.admin("GET", "/readyz"), "it is not degraded")


@promise(FOLLOWERS, [RESP2], where=once, source=list(SENTINELS))
def test_follower_that_cannot_take_over_delays_nothing(cell, source):
    with Group(cell, priorities=(100, 0), sentinels=SENTINELS[source]) as group:
        heir, barred = group.replicas
        gate = group.gate(in_step=[heir])
        wait_until(lambda: "cannot take over" in concerns(gate), "its priority is known")
        barred.process.freeze()
        expect_equal([cell.connect(gate).call("INCR", "count"), heir.direct.call("GET", "count")], [1, "1"], "INCR, and the replica's value")
        expect(f"replica={barred.address}" not in gate.log(), "the write has waited until the follower was dropped")


@promise(FOLLOWERS, [RESP2], where=once)
def test_server_with_another_reply_to_role_confirms_nothing_and_is_named(cell):
    # TIME stands in for a ROLE of another form.
    with Group(cell, sentinels=0, renamed=[("ROLE", ""), ("TIME", "ROLE")]) as group:
        gate = cell.gate({"upstream": group.master.address, "writes.confirm": "replicas", "failover.hold": "1s"}, cell.name, ready=False)
        expect(eventually(lambda: "reply to ROLE is not that of a Redis master" in gate.log()), "the log has no word of it")
        expect(is_error(reply := cell.connect(gate).call("INCR", "count")), f"INCR: {reply}")
        expect_equal(group.master.direct.call("GET", "count"), None, "the value")
