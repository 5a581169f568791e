"""A mirror can run what it gets."""

from matrix import expect, promise
from processes import eventually, wait_until
from stages import CALM


@promise(CALM, where=lambda layout: layout.has_mirror, before=["routes", "one_pool"])
def test_new_mirror_gets_the_scripts_of_before(cell, before):
    mirror, routes = cell.layout.mirror, cell.layout.settings()["routes"]
    gate = cell.own_gate({"routes": [{"pool": "home"}] + [{"prefix": "copy:", "pool": "copy"}] * (before == "routes")})
    digest = cell.connect(gate).must("SCRIPT", "LOAD", f"return redis.call('INCR', KEYS[1]) -- {cell.name}")
    mirror.master.direct.must("SCRIPT", "FLUSH")
    gate.reload({"routes": routes})
    # A service that had one pool closes its connections.
    wait_until(lambda: "configuration read again" in gate.process.log.read_text(), "the configuration is read")
    gate.catch_up()
    client = cell.connect(gate)
    wait_until(lambda: client.must("SET", cell.key("seen"), 1) and cell.stored(cell.key("seen"), mirror), "the mirror gets copies")
    client.must("EVALSHA", digest, 1, cell.key())
    expect(eventually(lambda: cell.stored(cell.key(), mirror) == "1", cell.patience), "the script has not run at the mirror")
