"""What client libraries send on each new connection, and the errors that they hide."""

from clients import HTTP, RESP, RESP2, RESPClient, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import eventually
from servers import WRITER
from stages import CALM
from topologies import Cluster

HELLO, NAME, VERSION = ["HELLO", 3], ["CLIENT", "SETINFO", "LIB-NAME", "library"], ["CLIENT", "SETINFO", "LIB-VER", "1.0"]
MAINTENANCE = ["CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "internal-ip"]
# The pipelines of each library. Those of Python were recorded, the others read in their source. Some need an option for READONLY or CAPA.
GREETINGS = {
    "redis-py 8.2.1": [[HELLO], [MAINTENANCE], [NAME], [VERSION]],
    "valkey-py 6.2.0": [[NAME], [VERSION]],
    "valkey-glide 2.6.0": [[HELLO], [NAME, VERSION], [["INFO", "REPLICATION"]]],
    "go-redis 9.22.0": [[["hello", 3]], [["readonly"]], [[word.lower() for word in MAINTENANCE]], [NAME, VERSION]],
    "node-redis 6.2.1": [[HELLO, ["READONLY"], VERSION, NAME, MAINTENANCE]],
    "valkey-swift": [[HELLO, NAME, VERSION, ["READONLY"], ["CLIENT", "CAPA", "redirect"]]],
}


def with_login(pipelines, login):
    """A library that greets with HELLO logs in by that command."""
    if not login:
        return pipelines
    (first, *rest), *others = pipelines
    if first[0].upper() != "HELLO":
        return [[["AUTH", *login]], *pipelines]
    return [[[*first, "AUTH", *("default", *login)[-2:]], *rest], *others]


def named_client(cell, gate=None):
    needs_version(7, 2, feature="CLIENT SETINFO")
    client = cell.connect(gate)
    client.must("CLIENT", "SETINFO", "LIB-NAME", "shop")
    client.must("CLIENT", "SETINFO", "LIB-VER", "1.2")
    return client


@promise(CALM, RESP)
def test_client_info_names_the_library(cell):
    reply = named_client(cell).must("CLIENT", "INFO")
    expect({"lib-name=shop", "lib-ver=1.2"} <= set(reply.split()), f"CLIENT INFO: {reply}")


@promise(CALM, RESP)
def test_wrong_password_after_setinfo_is_answered(cell):
    """Redis 8.8 does not answer a refused AUTH while an earlier reply is unsent, so nothing may precede it in one write."""
    client = named_client(cell, cell.own_gate())
    # Leaves a spare link behind.
    cell.connect(cell.own_gate()).must("BLPOP", cell.key(), 0.01)
    reply = client.call("AUTH", WRITER[0], "wrong")
    expect(is_error(reply, "WRONGPASS"), f"AUTH: {reply}")


@promise(CALM, [RESP2])
def test_greetings_cost_no_connections(cell):
    gate = cell.relayed_gate({"redis.warm_links": 0})

    def visit(library):
        client = RESPClient(gate.resp_port)
        for pipeline in with_login(GREETINGS[library], next(gate.logins)):
            for command, reply in zip(pipeline, client.pipeline(*pipeline), strict=True):
                if command[1:2] in (["MAINT_NOTIFICATIONS"], ["CAPA"]):
                    expect_equal(reply, cell.home.master.direct.call(*command), f"the reply to {library}")
        client.must("SET", cell.key(), library)
        client.close()

    for library in GREETINGS:
        visit(library)
        before = cell.relays.opened
        for _ in range(20):
            visit(library)
        expect(cell.relays.opened - before < 10, f"20 clients of {library} have cost {cell.relays.opened - before} connections")


@promise(CALM, pattern=["databases", "DATA*", "*"])
def test_number_of_databases_is_what_select_accepts(cell, pattern):
    """StackExchange.Redis believes that number, and does not read the reply to its SELECT."""

    def settings(reply):
        pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2], strict=True)
        return {name.lower(): value for name, value in pairs}

    gate = cell.gate()
    told = settings(cell.connect(gate).must("CONFIG", "GET", pattern))
    expect_equal(set(told), set(settings(cell.home.master.direct.must("CONFIG", "GET", pattern))), "the names of the settings")
    count, client = int(told["databases"]), cell.connect(gate, RESP2)
    expect(client.call("SELECT", count - 1) == "OK" and is_error(client.call("SELECT", count)), f"CONFIG GET reports {count} databases")


@promise(CALM, [RESP2, HTTP], where=lambda layout: layout is Cluster)
def test_operator_is_told_of_crossslot(cell):
    gate = cell.own_gate()
    client = cell.connect(gate)
    client.must("MSET", cell.key(), 1, cell.key(shard=cell.layout.other), 2)
    assert "cross-slot" not in gate.admin("GET", "/?format=json")
    assert is_error(client.call("RENAME", cell.key(), cell.key(shard=cell.layout.other)), "CROSSSLOT")
    expect(eventually(lambda: "listen.presents" in gate.admin("GET", "/?format=json")), "the status has no advice")
