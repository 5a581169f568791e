"""What one client has written through an instance, every other client finds, although a replica that lacks it answers their other reads."""

import contextlib

from clients import HTTP, RESP2
from matrix import expect, expect_equal, needs_version, promise, server_lacks
from processes import eventually, wait_until
from stages import LAGGING
from subscribers import WEBSOCKET, Subscriber
from topologies import Routed, Standalone

# A pool with replica reads can have no cache.
SETTINGS = {"redis.read_policy": "prefer_replica", "threads": 3, "thread_fill": 0, "cache.keys": None}
DECLARED = {"redis.scripts_declare_keys": True}
SET_DECLARED = "return redis.call('SET', KEYS[1], 'new')"
SET_COMPOSED = "return redis.call('SET', KEYS[1]:sub(1, -6) .. 'key', 'new')"


class Application:
    """Connections on all threads: one that writes, and several that only read. `key` will be written, `cold` never."""

    def __init__(self, cell, settings=None, database=0, gate=None):
        self.cell = cell
        self.replica = cell.home.replicas[0]
        self.gate = gate or cell.gate(SETTINGS | (settings or {}))
        self.key, self.cold, self.other = cell.key(), cell.key("cold"), cell.key("other")
        self.writer = cell.connect(self.gate, RESP2)
        self.readers = [cell.connect(self.gate) for _ in range(3)]
        for client in [self.writer, *self.readers] if database else []:
            client.select(database)
        self.writer.must("MSET", self.key, "old", self.cold, "cold", self.other, "new")
        self.expect_return_to_replica()

    def reads_at_replica(self, key):
        before = self.replica.calls().get("exists", 0)
        for reader in self.readers:
            reader.must("EXISTS", key)
        return self.replica.calls().get("exists", 0) - before == len(self.readers)

    def expect_return_to_replica(self):
        expect(eventually(lambda: self.reads_at_replica(self.key)), "the key is not read at a replica that has it")

    @contextlib.contextmanager
    def lag(self):
        """The replica stays connected and answers reads, but applies no writes."""
        self.replica.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
        try:
            yield
        finally:
            self.replica.direct.must("CLIENT", "UNPAUSE")

    def expect_reply(self, reply, *command):
        expect_equal([reader.call(*command) for reader in self.readers], [reply] * len(self.readers), command[0])

    def expect_cold_at_replica(self):
        expect(self.reads_at_replica(self.cold), "a key that nobody wrote is read at the master")


def write_watched(app):
    for command in [("WATCH", app.key), ("MULTI",), ("SET", app.key, "new"), ("EXEC",)]:
        app.writer.must(*command)


def write_silently(app):
    app.writer.send_all([("CLIENT", "REPLY", "OFF"), ("SET", app.key, "new")])
    wait_until(lambda: app.cell.stored(app.key) == "new", "the write has run")


def write_inline(app):
    app.writer.must("WATCH", app.key)
    app.writer.socket.sendall(f"SET {app.key} new\r\n".encode())
    assert app.writer.receive() == "OK"


def write_over_websocket(app):
    socket = Subscriber(app.cell, app.gate, "ECHO", "open", WEBSOCKET)
    socket.send_frame("SET", app.key, "new")
    wait_until(lambda: socket.has_received("OK"), "the write is answered")


WRITES = {
    "plain": lambda app: app.writer.must("SET", app.key, "new"),
    "several_keys": lambda app: app.writer.must("MSET", app.other, "new", app.key, "new"),
    "renamed": lambda app: app.writer.must("RENAME", app.other, app.key),
    "transaction": lambda app: app.writer.transaction(("SET", app.key, "new")),
    "watched": write_watched,
    "inline": write_inline,
    "silent": write_silently,
    "large": lambda app: app.writer.must("SET", app.key, "new" * 7_000_000),
    "http": lambda app: app.cell.connect(app.gate, HTTP).must("SET", app.key, "new"),
    "http_transaction": lambda app: app.cell.connect(app.gate, HTTP).transaction(("SET", app.key, "new")),
    "websocket": write_over_websocket,
}


@promise(LAGGING, [RESP2], way=list(WRITES))
def test_only_the_written_key_is_read_at_the_master(cell, way):
    app = Application(cell)
    with app.lag():
        WRITES[way](app)
        app.expect_reply("new", "GETRANGE", app.key, 0, 2)
        app.expect_cold_at_replica()
    app.expect_return_to_replica()


@promise(LAGGING)
def test_every_kind_of_read_finds_the_write(cell):
    app = Application(cell)
    with app.lag():
        app.writer.must("SET", app.key, "new")
        app.expect_reply(["cold", None, "new"], "MGET", app.cold, cell.key("far", cell.layout.shards[-1]), app.key)
        app.expect_reply(["cold", "new"], "MGET", app.cold, app.key)
        expect_equal(app.readers[0].pipeline(*[("GET", app.cold), ("GET", app.key)] * 50), ["cold", "new"] * 50, "a pipeline")
        app.writer.must("ZADD", cell.key("scores"), 1, "member")
        app.expect_reply(["member"], "ZUNION", 2, cell.key("none"), cell.key("scores"))
        expect_equal(cell.connect(app.gate, RESP2).call("KEYS", cell.key("sc*")), [cell.key("scores")], "KEYS")
        app.expect_cold_at_replica()


@promise(LAGGING, [RESP2])
def test_script_finds_a_key_that_it_has_not_declared(cell):
    needs_version(7, 0, feature="EVAL_RO")
    app = Application(cell)
    with app.lag():
        app.writer.must("SET", app.key, "new")
        app.expect_reply("new", "EVAL_RO", "return redis.call('GET', KEYS[1]:sub(1, -6) .. 'key')", 1, app.other)


@promise(LAGGING, [RESP2])
def test_key_that_a_script_composes_is_found(cell):
    app = Application(cell)
    with app.lag():
        app.writer.must("EVAL", SET_COMPOSED, 1, app.other)
        app.expect_reply("new", "GET", app.key)
    app.expect_return_to_replica()


@promise(LAGGING, [RESP2], where=lambda layout: layout is not Standalone)
def test_script_that_declares_its_keys_leaves_others_to_the_replica(cell):
    app = Application(cell, DECLARED)
    with app.lag():
        app.writer.must("EVAL", SET_DECLARED, 1, app.key)
        app.expect_reply("new", "GET", app.key)
        app.expect_cold_at_replica()


@promise(LAGGING, [RESP2], where=lambda layout: layout.has_shards)
def test_script_concerns_only_its_own_master(cell):
    app = Application(cell)
    with app.lag():
        app.writer.must("SET", app.key, "new")
        app.writer.must("EVAL", SET_DECLARED, 1, cell.key(shard=cell.layout.other))
        app.expect_cold_at_replica()


@promise(LAGGING, [RESP2], command=["FLUSHDB", "SWAPDB 0 9"])
def test_emptied_database_is_found_empty(cell, command):
    app = Application(cell, DECLARED)
    with app.lag():
        # Some topologies refuse the command. The key is still there then.
        is_emptied = app.writer.call(*command.split()) == "OK"
        expect(is_emptied or cell.layout.has_shards or not cell.layout.has_databases, f"{command} is refused")
        app.expect_reply(None if is_emptied else cell.stored(app.key), "GET", app.key)
    app.expect_return_to_replica()


@promise(LAGGING, [RESP2, HTTP], where=lambda layout: layout.has_databases or layout is Standalone)
def test_write_in_another_database_is_found(cell):
    app = Application(cell, database=3)
    with app.lag():
        app.writer.must("SET", app.key, "new")
        app.expect_reply("new", "GET", app.key)
        app.expect_cold_at_replica()


@promise(LAGGING, [RESP2])
def test_write_of_a_woken_command_is_found(cell):
    app = Application(cell)
    source, target = cell.key("source"), cell.key("target")
    app.writer.send("BRPOPLPUSH", source, target, 0)
    wait_until(lambda: cell.home.master.info("clients")["blocked_clients"] == "1", "the client is blocked")
    # Then the replica has everything up to a time after the command was sent.
    cell.connect(app.gate).must("SET", app.key, "new")
    app.expect_return_to_replica()
    with app.lag():
        cell.home.master.direct.must("LPUSH", cell.layout.stored_name(source), "job")
        app.expect_reply(["job"], "LRANGE", target, 0, -1)
        app.expect_cold_at_replica()


@promise(LAGGING, [RESP2])
def test_write_is_found_before_the_writer_has_its_reply(cell):
    _, side = cell.sides(SETTINGS)
    app = Application(cell, gate=side.gate)
    with app.lag():
        side.network.latency_seconds = 0.2
        app.writer.send("SET", app.key, "new")
        wait_until(lambda: cell.stored(app.key) == "new", "the write has run")
        expect_equal(app.readers[0].call("GET", app.key), "new", "GET")


@promise(LAGGING, [RESP2], state=["blocked", "queuing"])
def test_writer_that_leaves_keeps_no_key_at_the_master(cell, state):
    app = Application(cell)
    if state == "blocked":
        app.writer.send("BRPOPLPUSH", cell.key("source"), app.key, 0)
        wait_until(lambda: cell.home.master.info("clients")["blocked_clients"] == "1", "the client is blocked")
    else:
        app.writer.pipeline(("WATCH", app.key), ("MULTI",), ("EVAL", SET_DECLARED, 1, app.key))
    app.writer.close()
    app.expect_return_to_replica()


@promise(LAGGING, [RESP2], writes=["unconfirmed", "confirmed"])
def test_subscriber_finds_what_a_message_announces(cell, writes):
    # The first confirmed write of a link waits for the replica before it is sent, so the writer must keep its link.
    app = Application(cell, {"writes.confirm": "replicas", "redis.shared_links": 1} if writes == "confirmed" else {})
    # While a master of the pool has no replica, writers borrow links of their own. Watching a key keeps the link.
    if writes == "confirmed" and len(cell.layout.shards) > 1:
        app.writer.must("WATCH", app.other)
    app.writer.must("SET", app.other, "new")
    subscriber = cell.home.master.connect()
    subscriber.must("CONFIG", "SET", "notify-keyspace-events", "K$")
    subscriber.must("SUBSCRIBE", f"__keyspace@0__:{cell.layout.stored_name(app.key)}")
    # A confirmed write has no reply while the replica lags.
    with contextlib.closing(subscriber), app.lag():
        app.writer.send("SET", app.key, "new")
        assert subscriber.message()[-1] == "set"
        app.expect_reply("new", "GET", app.key)
    app.expect_return_to_replica()


@promise(LAGGING, [RESP2])
def test_unwritten_keys_stay_with_the_replica_under_load(cell):
    app = Application(cell)
    before = app.replica.calls().get("get", 0)
    with app.lag():
        for turn in range(100):
            app.writer.pipeline(*[("SET", cell.key(f"hot{turn}.{number}"), turn) for number in range(30)])
            app.readers[0].must("GET", cell.key(f"cold{turn}"))
            expect_equal(app.readers[0].call("GET", cell.key(f"hot{turn}.0")), str(turn), "GET")
    count = app.replica.calls().get("get", 0) - before
    expect(count >= 97, f"the replica has answered {count} of 100 reads")


@promise(LAGGING, [RESP2], where=lambda layout: layout is Routed)
def test_write_through_another_service_is_found(cell):
    routes = [{"pool": "home"}]
    services = {"reads": {"read_policy": "prefer_replica", "routes": routes}, "writes": {"routes": routes, "cache": {"keys": ["home:*"]}}}
    app = Application(cell, {"redis.read_policy": None, "routes": None, "services": services})
    writer = cell.connect(app.gate, HTTP)
    writer.headers["Host"] = "writes"
    expect_equal(writer.call("GET", app.other), "new", "the cached key")
    with app.lag():
        writer.must("SET", app.key, "new")
        app.expect_reply("new", "GET", app.key)
        app.expect_cold_at_replica()
        app.writer.must("SET", app.other, "newer")
        expect_equal(writer.call("GET", app.other), "newer", "the cached key")


@promise(LAGGING, [RESP2])
def test_reload_turns_the_promise_on(cell):
    app = Application(cell, gate=cell.own_gate(SETTINGS | {"redis.read_own_writes": False}))
    with app.lag():
        app.writer.must("SET", app.key, "new")
        app.expect_reply("old", "GET", app.key)
        app.gate.reload({"redis.read_own_writes": True})
        expect(eventually(lambda: app.readers[0].call("GET", app.key) == "new"), "the write before the reload is not found")
    app.expect_return_to_replica()
    with app.lag():
        app.writer.must("SET", app.key, "newer")
        app.expect_reply("newer", "GET", app.key)


@promise(LAGGING, [RESP2], near=["master", "replica"])
def test_any_reads_in_its_own_zone(cell, near):
    server = cell.home.master if near == "master" else cell.home.replicas[0]
    for each in cell.home.servers:
        if each.direct.call("CONFIG", "SET", "availability-zone", "here" if each is server else "there") != "OK":
            server_lacks("zones, which need Valkey")
    gate = cell.own_gate(SETTINGS | {"redis.read_policy": "any", "redis.read_zone": "here"})
    clients = [cell.connect(gate) for _ in range(12)]

    def all_read_in_zone():
        before = server.calls().get("get", 0)
        for client in clients:
            client.must("GET", cell.key())
        return server.calls().get("get", 0) - before == len(clients)

    # The first reads may come before the replica is known.
    expect(eventually(all_read_in_zone), "reads leave the zone")
