"""An operator leads a running Mastergate to other servers: reload, pause, resume and upgrade."""

import collections
import contextlib
import http.client
import json
import os
import select
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from clients import RESP2, NoReply, is_error
from gate import Gate
from matrix import expect, expect_equal, needs_version, promise
from processes import HOST, Workspace, eventually, wait_until
from stages import CALM
from topologies import Cluster, Layout, OneServer

LAYOUTS = {"fixed": OneServer, "watched": Layout, "sharded": Cluster}
# In a cluster, this key belongs to the shard `home`.
KEY = "{b}count"


def alone(**variants):
    """These promises need two sets of servers, so each starts its own."""
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


class Site:
    """A Mastergate, its servers and its operator."""

    def __init__(self, cell):
        self.cell = cell
        self.workspace = Workspace(cell.scene.workspace.subfolder(cell.name), cell.scene.workspace.ports)
        self.background = ThreadPoolExecutor(8)
        self.successors = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.successors:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)
        self.workspace.close()
        self.background.shutdown()

    def servers(self, kind="fixed"):
        layout = LAYOUTS[kind](self.workspace, 0 if kind == "fixed" else 1)
        for shard in layout.shards:
            shard.settle()
        return layout

    def serve(self, source, more=None):
        self.gate = Gate(self.workspace, self.cell.scene.program, source | {"threads": 2} | (more or {}))
        self.lasting = {name: value for name, value in self.gate.settings.items() if name not in source}
        self.gate.await_ready()

    def connect(self):
        client = self.cell.connect(self.gate)
        client.must("PING")
        return client

    def put(self, path):
        with contextlib.closing(http.client.HTTPConnection(HOST, self.gate.admin_port, timeout=60)) as connection:
            connection.request("PUT", path)
            response = connection.getresponse()
            text = response.read().decode().strip()
        if path == "/upgrade" and response.status == 200:
            self.successors.append(int(text.split()[1]))
        return response.status, text

    def order(self, path):
        status, text = self.put(path)
        expect_equal(status, 200, f"{path} says {text}")
        return text

    def write(self, source):
        self.gate.file.write_text(json.dumps(self.lasting | source, indent=2))

    def reload(self, source):
        self.write(source)
        expect_equal(self.order("/reload"), "reloaded", "the reload")

    def held_write(self, client=None):
        client = client or self.cell.connect(self.gate)
        client.send("INCR", KEY)
        expect(not select.select([client.socket], [], [], 0.2)[0], "a write has not waited")
        return client

    @contextlib.contextmanager
    def load(self):
        """Clients count on shared links and on links of their own. Yields the list that gets all their replies."""
        replies = []
        is_over = threading.Event()

        def count_up(client):
            for _ in range(100_000):
                batch = client.pipeline(*[["INCR", KEY]] * 20)
                replies.extend(batch)
                if is_over.is_set() or not isinstance(batch[-1], int):
                    return

        clients = [self.connect() for _ in range(6)]
        for client in clients[:2]:
            client.must("WATCH", KEY)
        runs = [self.background.submit(count_up, client) for client in clients]
        try:
            yield replies
        finally:
            is_over.set()
        for run in runs:
            run.result()
        expect_equal([reply for reply in replies if not isinstance(reply, int)], [], "the failed writes")


def count(layout):
    return int(layout.home.master.direct.must("GET", KEY) or 0)


def pools(**layouts):
    return {"pools": {name: layout.settings() if layout.has_shards else layout.home.pool() for name, layout in layouts.items()}}


def routed(layout, other):
    return pools(other=other, main=layout) | {"routes": [{"prefix": "other:", "pool": "other"}, {"pool": "main"}]}


def await_more(replies):
    goal = len(replies) + 200
    expect(eventually(lambda: len(replies) > goal), f"the clients do not go on: {replies[-1:]}")


@alone()
def test_reload_leads_to_any_kind_of_servers(cell):
    with Site(cell) as site:
        fixed, watched, sharded, second = layouts = [site.servers(kind) for kind in ("fixed", "watched", "sharded", "sharded")]
        site.serve(fixed.settings())
        steps = [(layout, layout.settings()) for layout in (watched, sharded, second, fixed, sharded)]
        steps += [(layout, pools(main=layout)) for layout in (fixed, second, watched)]
        steps += [(layout, routed(layout, fixed)) for layout in (watched, sharded, second, watched)]
        steps += [(fixed, fixed.settings())]
        expected = dict.fromkeys(layouts, 0)
        for layout, source in steps:
            site.reload(source)
            expected[layout] += 1
            expect_equal(cell.connect(site.gate).call("INCR", KEY), expected[layout], f"the write after {source}")
            expect_equal([count(one) for one in layouts], list(expected.values()), f"the counts after {source}")
            site.gate.await_ready()
            series = collections.Counter(line.rpartition(" ")[0] for line in site.gate.admin("GET", "/metrics").splitlines())
            expect_equal([name for name, times in series.items() if times > 1], [], "repeated metrics")


@alone()
def test_master_stays_watched_when_another_name_comes_and_goes(cell):
    with Site(cell) as site:
        watched = site.servers("watched")
        sentinel = watched.home.sentinel
        sentinel.direct.must("SENTINEL", "MONITOR", "second", HOST, site.servers().home.master.port, 1)
        site.serve(watched.settings())
        client = site.connect()
        for names in (["mymaster", "second"], ["mymaster"]):
            site.reload({"sentinel": {"addresses": [sentinel.address], "master_names": names}})
            site.gate.await_ready()
            expect_equal(site.gate.status_of(site.gate.admin_port, "GET", "/readyz?pool=second"), 200 if "second" in names else 404, "second")
        watched.home.replace_master()
        successor = watched.home.replicas[0]
        expect(eventually(lambda: f"tcp_port:{successor.port}" in str(client.call("INFO", "server"))), "the failover is not followed")


@alone(change=["servers", "removal", "cluster", "confirmed"])
def test_reload_waits_for_the_write_in_flight(cell, change):
    with Site(cell) as site:
        old = site.servers({"cluster": "sharded", "confirmed": "watched"}.get(change, "fixed"))
        new = site.servers()
        site.serve(pools(main=old) | ({"writes.confirm": "replicas"} if change == "confirmed" else {}))
        client = site.connect()
        client.must("SET", KEY, 10)
        master = old.home.master
        master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
        client.send("INCR", KEY)
        wait_until(lambda: master.info("clients")["blocked_clients"] != "0", "the write has arrived")
        reload = site.background.submit(site.reload, pools(next=new) if change == "removal" else pools(main=new))
        time.sleep(0.3)
        master.direct.must("CLIENT", "UNPAUSE")
        expect_equal(client.receive(), 11, "the write in flight")
        reload.result()
        expect_equal(site.connect().call("INCR", KEY), 1, "the next write")


@alone()
def test_former_server_gets_nothing_while_the_next_is_sought(cell):
    with Site(cell) as site:
        old = site.servers()
        new = site.servers()
        site.serve(old.settings())
        client = site.connect()
        new.home.master.process.freeze()
        site.reload(new.settings())
        site.held_write(client)
        new.home.master.process.thaw()
        expect_equal([client.receive(), count(old), count(new)], [1, 0, 1], "the reply and the counts")


@alone()
def test_reload_leaves_a_frozen_server(cell):
    with Site(cell) as site:
        old = site.servers()
        site.serve(old.settings(), {"failover.hold": "1s"})
        client = site.connect()
        old.home.master.process.freeze()
        site.held_write(client)
        site.reload(site.servers().settings())
        site.gate.await_ready()
        expect_equal(site.connect().call("INCR", KEY), 1, "the first write at the new server")


@alone(kind=["fixed", "sharded"])
def test_each_write_runs_once_across_reloads(cell, kind):
    with Site(cell) as site:
        layouts = [site.servers(kind), site.servers(kind)]
        site.serve(layouts[1].settings())
        with site.load() as replies:
            for layout in layouts * 4:
                await_more(replies)
                site.reload(layout.settings())
        expect_equal(sum(map(count, layouts)), len(replies), "the writes that ran")
        expect("cuts off" not in site.gate.log(), "a reload has waited in vain")


@alone(kind=["fixed", "sharded", "routed"])
def test_pause_under_load_leaves_nothing_in_flight(cell, kind):
    with Site(cell) as site:
        layout = site.servers("fixed" if kind == "fixed" else "sharded")
        site.serve(routed(layout, site.servers()) if kind == "routed" else pools(main=layout))
        site.connect().send("BLPOP", "{b}queue", 0)
        with site.load() as replies:
            for query in ["", "?master=main"] * 4:
                await_more(replies)
                expect_equal(site.order("/pause" + query).partition(": ")[2], "paused; nothing is in flight", "the pause")
                before = count(layout)
                time.sleep(0.05)
                expect_equal(count(layout), before, "the count during the pause")
                site.order("/resume" + query)


@alone()
def test_pause_outlasts_reloads(cell):
    with Site(cell) as site:
        fixed = site.servers()
        sharded = site.servers("sharded")
        site.serve(pools(main=fixed))
        steps = [
            ("?master=main", pools(main=sharded), "?master=main", 1),
            ("?master=main", pools(main=fixed), "", 1),
            ("", pools(added=sharded), "", 2),
            ("", routed(fixed, sharded), "?master=main", 2),
        ]
        for paused, source, resumed, expected in steps:
            site.order("/pause" + paused)
            site.reload(source)
            client = site.held_write()
            site.order("/resume" + resumed)
            expect_equal(client.receive(), expected, f"the write that has waited for {source}")
        expect_equal(site.order("/resume?master=added"), "added: resumed", "resuming a removed pool")
        expect_equal(site.put("/resume?master=unknown")[0], 404, "resuming an unknown pool")


@alone()
def test_orders_reach_the_clients_of_all_former_processes(cell):
    with Site(cell) as site:
        old = site.servers()
        new = site.servers()
        site.serve(old.settings(), {"faults": [{"type": "error", "percentage": 100, "commands": ["STRLEN"]}]})
        clients = [site.connect()]
        # The second process has no clients, and must pass the orders on nevertheless.
        site.order("/upgrade")
        for _ in range(2):
            site.order("/upgrade")
            clients.append(site.connect())
        assert is_error(clients[0].call("STRLEN", KEY))
        site.order("/faults?state=off")
        expect(eventually(lambda: all(client.call("STRLEN", KEY) == 0 for client in clients)), "faults are still injected")
        site.order("/pause")
        for client in clients:
            site.held_write(client)
        site.reload(new.settings())
        site.order("/resume")
        expect_equal(sorted(client.receive() for client in clients), [1, 2, 3], "the writes that have waited")
        expect_equal([count(old), count(new)], [0, 3], "the counts")
        os.kill(site.successors[-1], signal.SIGTERM)
        expect(eventually(lambda: site.gate.process.child.poll() == 0), "the first process outlives the service")


@alone()
def test_confirmed_write_of_a_former_process_outlives_a_crash(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    with Site(cell) as site:
        layout = Layout(site.workspace, 2)
        home = layout.home
        home.settle()
        site.serve(layout.settings(), {"writes.confirm": "replicas"})
        client = site.connect()
        client.must("INCR", KEY)
        site.order("/upgrade")
        client.must("INCR", KEY)
        home.stop_replication()
        client.send("INCR", KEY)
        wait_until(lambda: count(layout) == 3, "the write has run at the master")
        home.master.kill()
        home.allow_replication()
        home.replace_master()
        home.await_master()
        expect_equal([client.receive(), count(layout)], [3, 3], "the reply, and the count at the next master")


@alone()
def test_upgrade_never_divides_the_clients_between_servers(cell):
    with Site(cell) as site:
        old = site.servers()
        new = site.servers()
        needs_restart = {"threads": 1}
        site.serve(old.settings())
        early = site.connect()

        site.write(new.settings() | needs_restart)
        status, text = site.put("/upgrade")
        expect(status == 409 and "other servers" in text, f"an upgrade that the connected clients cannot follow: {text}")

        site.write(new.settings())
        site.order("/upgrade")
        expect_equal([early.call("INCR", KEY), site.connect().call("INCR", KEY), count(new)], [1, 2, 2], "the writes after the upgrade")

        site.write(new.settings() | needs_restart)
        site.order("/upgrade")
        site.reload(new.settings() | needs_restart)
        expect_equal(early.call("INCR", KEY), 3, "the write after a reload without a change")
        site.reload(old.settings() | needs_restart)
        expect(isinstance(early.call("INCR", KEY), NoReply), "a client that cannot follow is still served")
        expect_equal([site.connect().call("INCR", KEY), count(new)], [1, 3], "the counts")


@alone()
def test_failover_holds_the_clients_of_the_former_process(cell):
    with Site(cell) as site:
        watched = site.servers("watched")
        # Without CLIENT PAUSE at the master, only the hold protects the writes.
        watched.home.master.direct.must("ACL", "SETUSER", "watch", "on", ">secret", "~*", "&*", "+@all", "-client")
        watched.home.replicas[0].direct.must("ACL", "SETUSER", "watch", "on", ">secret", "~*", "&*", "+@all")
        site.serve(watched.settings(), {"redis.watch_user": "watch", "redis.watch_password": "secret", "failover.early_hold": "30s"})
        with site.load() as replies:
            site.order("/upgrade")
            wait_until(lambda: site.put("/failover")[0] == 200, "the master has moved")
            await_more(replies)
        expect_equal(int(site.connect().call("GET", KEY)), len(replies), "the writes that the new master has")


@alone()
def test_pause_fails_if_a_former_process_does_not_answer(cell):
    with Site(cell) as site:
        site.serve(site.servers().settings())
        site.connect()
        site.order("/upgrade")
        site.gate.process.freeze()
        status, text = site.put("/pause")
        expect(status == 409 and f"process {site.gate.process.child.pid}" in text, f"the pause says {text}")
        expect_equal(site.connect().call("INCR", KEY), 1, "a write after the refused pause")
