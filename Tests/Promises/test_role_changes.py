"""Nobody makes the master follow itself through Mastergate, and no sentinel changes a role there."""

from clients import HTTP, RESP2, is_error
from matrix import expect, expect_equal, promise
from processes import HOST
from stages import CALM


def has_one_master(layout):
    return not layout.has_shards and not layout.has_mirror


@promise(CALM, [RESP2, HTTP], where=has_one_master)
def test_master_never_follows_itself(cell):
    gate, master = cell.gate(), cell.home.master
    client = cell.connect(gate)
    for target in [(HOST, master.port), ("localhost", master.port), (HOST, gate.resp_port)]:
        replies = [client.call("REPLICAOF", *target), client.transaction(["SET", cell.key(), 1], ["SLAVEOF", *target])]
        expect(all(map(is_error, replies)) and "follow itself" in replies[0].text, f"{target} gets {replies}")
    expect_equal((master.info("replication")["role"], cell.stored(cell.key())), ("master", None), "the role and the key")


@promise(CALM, [RESP2], where=has_one_master)
def test_only_a_sentinel_is_refused_other_role_changes(cell):
    client = cell.connect()
    expect_equal(client.transaction(["REPLICAOF", "NO", "ONE"]), ["OK"], "an operator's transaction")
    client.must("CLIENT", "SETNAME", "sentinel-0123abcd-cmd")
    expect(is_error(client.call("SLAVEOF", "NO", "ONE")) and is_error(client.transaction(["SLAVEOF", "NO", "ONE"])), "the sentinel is obeyed")
