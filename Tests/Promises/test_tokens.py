"""Open connections log in again when Mastergate's password changes, and no client notices."""

import contextlib
import itertools
import re
import threading
from concurrent.futures import ThreadPoolExecutor

from clients import HTTP, RESP, RESP2
from matrix import expect, expect_equal, promise
from network import Network
from processes import eventually, wait_until
from stages import CALM, CONFIRMED
from subscribers import Subscriber
from topologies import Layout


class Tokens:
    """A user whose password changes, and relays that see which one each connection has shown last."""

    def __init__(self, cell, settings=None):
        self.user = cell.name
        shards = cell.layout.shards + ([cell.layout.mirror] if cell.layout.has_mirror else [])
        self.servers = [server for shard in shards for server in shard.servers]
        self.network = Network(self.servers)
        self.set_user("on", "~*", "&*", "+@all", ">token-1")
        login = {"redis.user": self.user, "redis.password": "token-1", "redis.address_map": self.network.address_map()}
        self.gate = cell.own_gate(login | (settings or {}))

    def set_user(self, *rules):
        for server in self.servers:
            server.direct.must("ACL", "SETUSER", self.user, *rules)

    def renew(self):
        self.set_user(">token-2")
        self.gate.reload({"redis.password": "token-2"})

    def outdated(self):
        """The last requests of the connections that a managed server would close."""
        sent = [bytes(each.requests) for each in self.network.connections if not each.client.is_closing()]
        return [requests[-80:] for requests in sent if re.findall(rb"token-\d", requests)[-1:] == [b"token-1"]]

    def expect_outdated(self, count):
        expect(eventually(lambda: len(self.outdated()) <= count), f"connections with the former token: {self.outdated()}")

    def close(self):
        self.network.close()


@contextlib.contextmanager
def repeating(*steps):
    """Calls each step with 1, 2, 3… in a thread of its own."""
    ended = threading.Event()

    def repeat(step):
        for number in itertools.takewhile(lambda _: not ended.is_set(), range(1, 1_000_000)):
            step(number)

    with ThreadPoolExecutor(len(steps)) as threads:
        runs = [threads.submit(repeat, step) for step in steps]
        try:
            yield
        finally:
            ended.set()
        for run in runs:
            run.result()


def blocked_worker(cell, tokens, protocol=None):
    worker = cell.connect(tokens.gate, protocol)
    before = tokens.network.mentions("BRPOP")
    worker.send("BRPOP", cell.key("jobs"), 0)
    wait_until(lambda: tokens.network.mentions("BRPOP") > before, "the worker blocks")
    return worker


def renew_under_load(cell, tokens):
    writer, pinned, subscriber, watcher, queuer = (cell.connect(tokens.gate) for _ in range(5))
    direct, channel = cell.home.master.direct, cell.key("news")
    workers = [blocked_worker(cell, tokens, protocol) for protocol in (cell.protocol, HTTP)]
    listener = Subscriber(cell, tokens.gate, "SUBSCRIBE", cell.key("events"), HTTP)
    subscriber.send("SUBSCRIBE", channel)
    subscriber.message()
    watcher.pipeline(["CLIENT", "SETNAME", "watcher"], ["WATCH", cell.key("watched")])
    queuer.pipeline(["MULTI"], ["INCR", cell.key("queued")])
    pinned.must("WATCH", cell.key("pinned"))
    pinned.send_all([["INCR", cell.key("pinned")]] * 50)

    def write(number):
        expect_equal(writer.call("INCR", cell.key()), number, "INCR")
        writer.must("PUBLISH", channel, number)
        expect_equal(subscriber.message(), ["message", channel, str(number)], "the message")

    def pipeline(number):
        expect_equal(pinned.call("INCR", cell.key("pinned")), number, "INCR in an endless pipeline")

    with repeating(write, pipeline):
        tokens.renew()
        tokens.expect_outdated(1)
        expect_equal(queuer.call("EXEC"), [1], "the open transaction")
        tokens.expect_outdated(0)
    expect_equal(watcher.transaction(["INCR", cell.key("watched")]), [1], "the transaction after WATCH")
    expect_equal(watcher.call("CLIENT", "GETNAME"), "watcher", "the name")
    direct.must("RPUSH", cell.key("jobs"), "job", "job")
    expect_equal([worker.receive() for worker in workers], [[cell.key("jobs"), "job"]] * 2, "BRPOP")
    expect(listener.hears(writer, cell.key("events")), "the HTTP subscriber is deaf")
    expect("token-" not in tokens.gate.log(), "the log shows a token")
    if cell.layout.has_mirror:
        expect(eventually(lambda: cell.stored(cell.key(), cell.layout.mirror) == cell.stored(cell.key())), "the mirror lacks writes")


@promise(CALM, RESP)
def test_new_password_goes_unnoticed(cell):
    with contextlib.closing(Tokens(cell)) as tokens:
        renew_under_load(cell, tokens)


@promise(CONFIRMED, [RESP2], where=lambda layout: layout is Layout)
def test_new_password_goes_unnoticed_with_confirmed_writes(cell):
    with contextlib.closing(Tokens(cell, {"writes.confirm": "replicas"})) as tokens:
        renew_under_load(cell, tokens)


@promise(CALM, [RESP2])
def test_early_password_costs_no_link(cell):
    with contextlib.closing(Tokens(cell)) as tokens:
        silent, monitor = cell.connect(tokens.gate), cell.connect(tokens.gate)
        follower = cell.connect(tokens.gate, HTTP)
        follower.follow("XREAD", "BLOCK", 0, "STREAMS", cell.key("stream"), "$")
        worker = blocked_worker(cell, tokens)
        monitor.must("MONITOR")
        silent.send_all([["CLIENT", "REPLY", "OFF"], ["INCR", cell.key()]])
        tokens.gate.reload({"redis.password": "token-2"})
        wait_until(lambda: "refuses the new password" in tokens.gate.log(), "the password is refused")
        expect_equal(cell.connect(tokens.gate).transaction(["INCR", cell.key("new")]), [1], "a new client's transaction")
        expect_equal(tokens.network.mentions("BRPOP"), 1, "the number of BRPOPs")
        tokens.set_user(">token-2")
        tokens.expect_outdated(0)
        silent.send("INCR", cell.key())
        expect_equal(silent.pipeline(["CLIENT", "REPLY", "ON"], ["INCR", cell.key()]), ["OK", 3], "the replies after the silence")
        silent.must("RPUSH", cell.key("jobs"), "job")
        expect_equal(worker.receive(), [cell.key("jobs"), "job"], "BRPOP")
        expect(eventually(lambda: silent.must("INCR", cell.key("seen")) and b":seen" in monitor.socket.recv(1 << 20)), "the monitor is deaf")
        entry = silent.must("XADD", cell.key("stream"), "*", "field", 1)
        expect(any(entry.encode() in follower.stream.readline() for _ in range(20)), "the follower misses the entry")


@promise(CALM, [RESP2], where=lambda layout: layout.has_shards)
def test_command_that_cannot_be_unblocked_keeps_its_link(cell):
    with contextlib.closing(Tokens(cell)) as tokens:
        worker = blocked_worker(cell, tokens)
        tokens.set_user("-client")
        tokens.renew()
        wait_until(lambda: tokens.network.mentions("UNBLOCK"), "Mastergate has tried to unblock")
        tokens.expect_outdated(1)
        cell.home.master.direct.must("RPUSH", cell.key("jobs"), "job")
        expect_equal(worker.receive(), [cell.key("jobs"), "job"], "BRPOP")
        tokens.expect_outdated(0)
