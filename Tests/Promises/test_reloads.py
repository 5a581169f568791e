"""A change of configuration is a change of topology: no connected client notices it.

RELOAD_SEEDS=20 tries more series of random reloads.
"""

import os
import random
import select
from collections import Counter

import writers
from clients import HTTP, PROTOCOLS, RESP2, RESP3, Error, NoReply
from configurations import configurations
from matrix import expect, expect_equal, promise
from processes import PATIENCE, eventually, wait_until
from selection import thorough
from stages import CALM
from subscribers import FRONTENDS, Subscriber
from topologies import Fleet

CHANGES = [
    "pool_to_moved_pool",
    "pool_to_clustered_pool",
    "routes_to_new_routes",
    "mirror_to_swapped_mirror",
    "mirror_to_one_route",
    "one_route_to_hash_tag",
    "sentinel_to_standalone",
    "upstream_to_new_upstream",
    "upstream_to_sentinel",
    "sentinel_to_cluster",
    "cluster_to_routes",
    "routes_to_read_policy",
]
ROUTED = ["routes", "new_routes", "mirror", "hash_tag", "standalone"]
SERIES = {"routed": ROUTED, "all": [*ROUTED, "upstream", "new_upstream", "sentinel", "read_policy", "cluster", "one_route"]}
SEEDS = [f"seed{number}" for number in range(int(os.environ.get("RELOAD_SEEDS", "1")))]


def fleet(layout):
    return layout is Fleet


class Operator:
    """Starts Mastergate with the first of the named configurations, and reloads it with the others."""

    def __init__(self, cell, names, more_settings=None):
        self.series = [configurations(cell.layout)[name] for name in names]
        self.place = 0
        self.gate = cell.own_gate(self.current.settings | (more_settings or {}))

    @property
    def current(self):
        return self.series[self.place]

    def order(self, *words):
        reply = self.gate.command(*words)
        expect(not isinstance(reply, Error | NoReply), f"{words[0]}: {reply}")

    def reload(self):
        removed = dict.fromkeys(self.current.settings)
        self.place += 1
        self.gate.rewrite(removed | self.current.settings)
        self.order("RELOAD")


def connect(cell, gate, protocol=None):
    client = cell.connect(gate, protocol)
    client.must("EXISTS", cell.key())
    return client


def blocked_count(shard):
    return int(shard.master.info("clients")["blocked_clients"])


def expect_written_once(cell, operator, client):
    old, new = operator.series
    expect_equal(client.receive(), 1, "RPUSH")
    expect_equal(client.call("RPUSH", cell.key(), "second"), 2, "the next RPUSH")
    copies = ["first", "second"] if new.shard is cell.layout.mirror else []
    expect(eventually(lambda: old.elements(cell.key()) == copies), f"the former pool has {old.elements(cell.key())}")
    expect_equal(new.elements(cell.key()), ["first", "second"], "the new pool")


@promise(CALM, [RESP2, HTTP], where=fleet, change=CHANGES)
def test_next_write_follows_a_reload(cell, change):
    operator = Operator(cell, change.split("_to_"))
    client = connect(cell, operator.gate)
    operator.reload()
    client.send("RPUSH", cell.key(), "first")
    expect_written_once(cell, operator, client)


def write_through_pause(cell, change, *pool):
    operator = Operator(cell, change.split("_to_"))
    client = connect(cell, operator.gate)
    operator.order("PAUSE", *pool)
    client.send("RPUSH", cell.key(), "first")
    operator.gate.catch_up()
    operator.reload()
    if not pool:
        expect(not select.select([client.socket], [], [], 0.05)[0], "the reload has ended the pause")
    operator.order("RESUME", *pool)
    expect_written_once(cell, operator, client)


@promise(CALM, [RESP2, HTTP], where=fleet, change=CHANGES[:5])
def test_write_for_a_paused_pool_follows_a_reload(cell, change):
    write_through_pause(cell, change, "old")


@promise(CALM, [RESP2, HTTP], where=fleet, change=CHANGES)
def test_pause_of_everything_outlasts_a_reload(cell, change):
    write_through_pause(cell, change)


@promise(CALM, [RESP2, HTTP], where=fleet, change=CHANGES, command=["BLPOP", "XREAD"])
def test_blocked_client_follows_a_reload(cell, change, command):
    operator = Operator(cell, change.split("_to_"))
    old, new = operator.series
    client = connect(cell, operator.gate)
    client.send(*(["BLPOP", cell.key(), 0] if command == "BLPOP" else ["XREAD", "BLOCK", 0, "STREAMS", cell.key(), "$"]))
    wait_until(lambda: blocked_count(old.shard), "the client is blocked")
    operator.reload()
    key = new.tag + cell.key()
    new.shard.master.direct.must(*(["RPUSH", key, "job"] if command == "BLPOP" else ["XADD", key, "*", "field", "job"]))
    reply = client.receive()
    expect(isinstance(reply, list | dict) and "job" in str(reply), f"{command}: {reply}")
    expect(eventually(lambda: not blocked_count(old.shard)), "a link is still blocked at the former pool")


@promise(CALM, [RESP2], where=fleet, change=["upstream_to_new_upstream", "clustered_pool_to_pool"])
def test_blocked_client_follows_a_reload_without_idle_links(cell, change):
    operator = Operator(cell, change.split("_to_"), {"redis.warm_links": 0})
    old, new = operator.series
    client = connect(cell, operator.gate)
    client.send("BLPOP", cell.key(), 0)
    wait_until(lambda: blocked_count(old.shard), "the client is blocked")
    operator.reload()
    new.shard.master.direct.must("RPUSH", cell.key(), "job")
    expect_equal(client.receive(), [cell.key(), "job"], "BLPOP")


@promise(CALM, [RESP2], where=fleet, change=["routes_to_new_routes", "one_route_to_hash_tag"])
def test_half_sent_write_does_not_reach_the_former_pool(cell, change):
    operator = Operator(cell, change.split("_to_"))
    old, new = operator.series
    client = connect(cell, operator.gate)
    megabyte = b"x" * 1_000_000
    client.socket.sendall(f"*3\r\n$5\r\nRPUSH\r\n${len(cell.key())}\r\n{cell.key()}\r\n$10000000\r\n".encode() + 9 * megabyte)
    operator.reload()
    client.socket.sendall(megabyte + b"\r\n")
    reply = client.receive()
    expect_equal(len(old.elements(cell.key())), 0, "elements in the former pool")
    expect_equal(len(new.elements(cell.key())), 0 if "not executed" in str(reply) else reply, "elements in the new pool")


@promise(CALM, [RESP2], where=fleet, servers=["upstream", "cluster"])
def test_half_sent_write_runs_if_its_pool_stays(cell, servers):
    operator = Operator(cell, [servers])
    client = connect(cell, operator.gate)
    megabyte = b"x" * 1_000_000
    client.socket.sendall(f"*3\r\n$5\r\nRPUSH\r\n${len(cell.key())}\r\n{cell.key()}\r\n$10000000\r\n".encode() + 9 * megabyte)
    operator.gate.rewrite({"faults": [{"type": "error", "percentage": 100, "commands": ["SCARD"]}]})
    operator.order("RELOAD")
    client.socket.sendall(megabyte + b"\r\n")
    expect_equal(client.receive(), 1, "RPUSH")
    expect(isinstance(client.call("SCARD", cell.key("other")), Error), "the next command meets the new fault")


@promise(CALM, [RESP3], where=fleet)
def test_former_pool_invalidates_nothing(cell):
    operator = Operator(cell, ["mirror", "swapped_mirror"])
    client = connect(cell, operator.gate)
    client.must("CLIENT", "TRACKING", "ON", "BCAST")
    operator.reload()
    client.must("EXISTS", cell.key())
    for configuration, name in zip(operator.series, ["former", "present"], strict=True):
        configuration.shard.master.direct.must("SET", configuration.tag + cell.key(name), 1)
    received = bytearray()
    wait_until(lambda: received.extend(client.socket.recv(65536)) or b"present" in received, "the new pool reports the change")
    expect(b"former" not in received, f"invalidations: {received}")


@promise(CALM, FRONTENDS, where=fleet, change=CHANGES)
def test_subscriber_follows_a_reload(cell, change):
    operator = Operator(cell, change.split("_to_"))
    subscribers = [Subscriber(cell, operator.gate, "SUBSCRIBE", cell.key()), Subscriber(cell, operator.gate, "PSUBSCRIBE", cell.key("*"))]
    operator.reload()
    for subscriber in subscribers:
        is_heard = subscriber.hears(operator.current.shard.master.direct, cell.key())
        expect(is_heard, f"the subscriber is {'closed' if subscriber.has_ended else 'deaf'}")


class Idlers:
    """A blocked client and a subscriber for each frontend."""

    def __init__(self, cell, gate, frontends):
        self.cell = cell
        self.producer = connect(cell, gate)
        self.workers = {cell.key(f"jobs:{frontend}"): connect(cell, gate, frontend) for frontend in frontends if frontend in PROTOCOLS}
        self.subscribers = [Subscriber(cell, gate, "SUBSCRIBE", cell.key(), frontend) for frontend in frontends]

    def block(self):
        for key, worker in self.workers.items():
            worker.send("BLPOP", key, 0)

    def expect_served(self, change):
        for key, worker in self.workers.items():
            expect_equal(self.producer.call("RPUSH", key, change), 1, f"{change}: RPUSH")
            expect_equal(worker.receive(), [key, change], f"{change}: BLPOP")
        for subscriber in self.subscribers:
            expect(subscriber.hears(self.producer, self.cell.key()), f"{change}: no message over {subscriber.frontend}")


def start_writers(cell, gate, progress):
    ways = [(writers.one_by_one, 1), (writers.pipelined, 10), (writers.transaction, 3)]
    kinds = [(protocol, *way) for protocol in (RESP2, HTTP) for way in ways] + [(RESP3, writers.transaction_in_steps, 2)]
    started = []
    for protocol, send, size in kinds:
        started.append(writers.Writer(connect(cell, gate, protocol), cell.key(f"{protocol}:{send.__name__}"), send, size, progress))
        started[-1].start()
    return started


def expect_served(writer, place, change):
    eventually(lambda: writer.failure or writer.served_in == place)
    expect(not writer.failure and writer.served_in == place, f"{change}: {writer.key}: {writer.failure or 'stranded'}")


def expect_each_write_once(cell, writer, series, names):
    expect(not writer.failure, f"{writer.key}: {writer.failure}")
    stored = {configuration.shard: configuration.elements(writer.key) for configuration in series}
    counts = Counter(token for tokens in stored.values() for token in tokens)
    acknowledged = Counter(list(writer.acknowledged))
    expect(counts == acknowledged, f"{writer.key}: lost {list(acknowledged - counts)[:5]}, twice {list(counts - acknowledged)[:5]}")
    for shard, tokens in stored.items():
        expect(tokens == sorted(tokens, key=int), f"{writer.key}: the order has changed")
        for token in tokens:
            places = writer.acknowledged[token]
            is_in_place = any(series[place].shard is shard for place in places)
            expect(is_in_place, f"{writer.key}: a write for {names[places.start : places.stop]} is in the wrong pool")
    copies = cell.layout.mirror.master.direct.must("LRANGE", writer.key, 0, -1)
    expect(len(copies) == len(set(copies)), f"{writer.key}: the mirror has a write twice")


@promise(CALM, [RESP2], where=fleet, among=list(SERIES), clients=["writers", "everybody"], pause=["running", "paused"], seed=SEEDS)
@thorough
def test_random_reloads_go_unnoticed(cell, among, clients, pause, seed):
    names = SERIES[among] * 2
    random.Random(f"{clients} {pause} {seed}").shuffle(names)
    print("configurations:", *names)
    operator = Operator(cell, names)
    progress = writers.Progress()
    idlers = Idlers(cell, operator.gate, FRONTENDS if clients == "everybody" else [])
    load = start_writers(cell, operator.gate, progress)
    try:
        for place in range(1, len(names)):
            idlers.block()
            operator.gate.catch_up()
            progress.latest = place
            if pause == "paused":
                operator.order("PAUSE")
                progress.earliest = place
            operator.reload()
            progress.earliest = place
            if pause == "paused":
                operator.order("RESUME")
            change = f"{names[place - 1]} to {names[place]}"
            idlers.expect_served(change)
            for writer in load:
                expect_served(writer, place, change)
    finally:
        for writer in load:
            writer.stopping.set()
    for writer in load:
        writer.join(2 * PATIENCE)
        expect_each_write_once(cell, writer, operator.series, names)
