"""What the watch makes of a server that is slow, loading, broken or a stranger, and how much it asks."""

import contextlib
import os
import re
import subprocess
import time

import pytest
from clients import RESP2, is_error
from gate import Gate
from matrix import PADDING, expect, expect_equal, needs_version, promise, server_lacks
from processes import HOST, Workspace, backed_up, eventually, wait_until
from servers import WRITER, Sentinel, Server
from shards import Shard
from stages import CALM
from topologies import Cluster, Layout, OneServer, Routed

LAYOUTS = {"fixed": OneServer, "watched": Layout, "sharded": Cluster, "routed": Routed}
IMPATIENT = {"redis.probe_timeout": "200ms"}
# How often a question may come beside its regular pace: at the start, and for a checkup.
EXTRA_QUESTIONS = 3


def alone(**variants):
    """These promises damage their servers or count all commands, so each starts its own."""
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


class Rig:
    def __init__(self, cell):
        self.cell = cell
        self.gate = None
        self.program = cell.scene.program
        self.workspace = Workspace(cell.scene.workspace.subfolder(cell.name), cell.scene.workspace.ports)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.workspace.close()

    def start(self, kind, replicas=1, **options):
        self.layout = LAYOUTS[kind](self.workspace, replicas, **options)
        for shard in self.layout.shards:
            shard.settle()
        self.key = self.layout.home.prefix + "key"
        return self.layout.home

    def launch(self, settings):
        return Gate(self.workspace, self.program, self.layout.settings() | settings)

    def serve(self, settings):
        self.gate = self.launch(settings)
        self.gate.await_ready()
        client = self.cell.connect(self.gate)
        client.must("SET", self.key, "ours")
        return client

    def deliver_read(self, client):
        """Returns when a read of the key, which must be a long one, has reached the frozen master."""
        client.send("GET", self.key)
        wait_until(lambda: backed_up(self.layout.home.master.port, PADDING), "the read has reached the frozen master")

    def expect_readiness(self, status, words):
        expect(eventually(lambda: words in self.gate.admin("GET", "/readyz")), f"/readyz says {self.gate.admin('GET', '/readyz')}")
        expect_equal(self.gate.status_of(self.gate.admin_port, "GET", "/readyz"), status, "/readyz")


@contextlib.contextmanager
def frozen(server):
    server.process.freeze()
    yield
    server.process.thaw()


def questions(server, action=lambda: None):
    """How often the server runs each command during 75 actions."""
    server.direct.must("CONFIG", "RESETSTAT")
    for _ in range(75):
        action()
        time.sleep(0.02)
    return server.calls()


def expect_few_questions(server, per_second, action=lambda: None):
    """A slow machine only raises the bounds."""
    began = time.monotonic()
    asked = questions(server, action)
    seconds = time.monotonic() - began
    for name, pace in per_second.items():
        expect(asked.get(name, 0) <= EXTRA_QUESTIONS + pace * seconds, f"the commands of {seconds:.1f} s: {asked}")


def observers(server):
    """The addresses from which the server is asked again and again. Sentinels are known by their names."""
    sentinels = re.findall(r" addr=(\S+) .* name=sentinel", server.direct.must("CLIENT", "LIST"))
    with contextlib.closing(server.connect()) as monitor:
        monitor.must("MONITOR")
        lines = (monitor.receive().lower() for _ in range(1000))
        questions = filter(None, (re.search(r'(\S+)\] "(?:role|info|cluster)"', line) for line in lines))
        # A new link asks once.
        askers = []
        for question in questions:
            askers.append(question[1])
            if askers.count(question[1]) == 10:
                break
    return {address for address in askers if askers.count(address) > 2} - set(sentinels)


@alone(kind=list(LAYOUTS))
def test_stalled_master_stays_ready_and_keeps_its_one_observer(cell, kind):
    with Rig(cell) as rig:
        home = rig.start(kind)
        rig.key += "x" * PADDING
        # The read must be on its way before the master counts as slow.
        client = rig.serve({"redis.probe_timeout": "2s", "redis.read_policy": "prefer_master"})
        before = observers(home.master)
        expect_equal(len(before), 1, "the watch's connections")
        wait_until(lambda: "is slow" not in rig.gate.admin("GET", "/readyz"), "the master is healthy")
        with frozen(home.master):
            rig.deliver_read(client)
            rig.expect_readiness(200, "is slow")
            time.sleep(2.2)
        expect_equal(client.receive(), "ours", "the reply")
        expect_equal(home.replicas[0].calls().get("get", 0), 0, "reads at the replica")
        expect_equal(observers(home.master), before, "the watch's connections")


@alone()
def test_write_after_a_stall_of_mastergate_waits_for_the_new_master(cell):
    """The former master still takes writes, until the sentinel makes it a replica."""
    with Rig(cell) as rig:
        home = rig.start("watched")
        client = rig.serve({"failover.stall_limit": None})
        home.settle()
        former = home.master
        with frozen(rig.gate):
            client.send("APPEND", rig.key, "!")
            home.replace_master()
            wait_until(lambda: home.sentinel.names(home.replicas[0]), "the sentinel names the new master")
            # Longer than the default limit, however fast the failover was.
            time.sleep(0.5)
        expect_equal(client.receive(), 5, "the reply")
        # The sentinel has disconnected the clients of the servers.
        home.replicas[0].forget_connection()
        expect_equal(home.replicas[0].direct.must("GET", rig.key), "ours!", "the value at the new master")
        expect(former.info("replication")["role"] != "master" or "append" not in former.calls(), "the former master has got the write")
        expect(eventually(lambda: "the process stalled" in rig.gate.log()), "the log does not say it")


@alone()
def test_stall_below_the_limit_holds_no_command(cell):
    with Rig(cell) as rig:
        home = rig.start("watched")
        client = rig.serve({"failover.stall_limit": "10m"})
        # Nobody could confirm the master.
        home.sentinel.process.freeze()
        with frozen(rig.gate):
            time.sleep(0.5)
        expect_equal(client.call("APPEND", rig.key, "!"), 5, "the reply")
        expect("the process stalled" not in rig.gate.log(), "a stall is reported")


@alone(kind=["fixed", "watched", "sharded"])
def test_master_that_is_always_late_is_adopted(cell, kind):
    with Rig(cell) as rig:
        master = rig.start(kind).master
        with contextlib.closing(master.connect()) as sleeper:
            sleeper.send("DEBUG", "SLEEP", 0.5)
            gate = rig.launch({"redis.probe_timeout": "20ms"})

            def is_ready():
                time.sleep(0.05)
                sleeper.send("DEBUG", "SLEEP", 0.2)
                sleeper.receive()
                return gate.admin("GET", "/readyz").count("is slow")

            expect(eventually(is_ready), "the master is not adopted")
        expect_equal(cell.connect(gate).call("SET", rig.key, 1), "OK", "the reply")


@alone()
def test_reads_leave_a_master_that_is_called_down(cell):
    with Rig(cell) as rig:
        home = rig.start("watched")
        client = rig.serve(IMPATIENT | {"redis.read_policy": "prefer_master"})
        home.settle()
        wait_until(lambda: f"replicas={home.replicas[0].address}" in rig.gate.log(), "the replica may answer reads")
        home.sentinel.direct.must("SENTINEL", "SET", "mymaster", "quorum", 2, "down-after-milliseconds", 500)
        with frozen(home.master):
            expect_equal(cell.connect(rig.gate).call("GET", rig.key), "ours", "the reply")
            rig.expect_readiness(503, "does not answer")
        client.must("PING")


@alone()
def test_client_sets_up_its_connection_and_reads_while_the_master_is_dead(cell):
    needs_version(7, 0, feature="EVAL_RO")
    with Rig(cell) as rig:
        home = rig.start("fixed")
        rig.serve(IMPATIENT | {"redis.read_policy": "prefer_master"})
        home.settle()
        wait_until(lambda: f"replicas={home.replicas[0].address}" in rig.gate.log(), "the replica may answer reads")
        home.master.kill()
        client = cell.connect(rig.gate)
        for command in [f"HELLO 2 AUTH {' '.join(WRITER)}", "CLIENT SETNAME shop", "CLIENT SETINFO LIB-VER 1", "CLIENT ID", "SELECT 1", "SELECT 0"]:
            client.must(*command.split())
        expect_equal(client.call("GET", rig.key), "ours", "the read")
        expect_equal(client.call("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, rig.key), "ours", "the script")


@alone()
def test_slow_master_is_left_only_for_a_promoted_replica(cell):
    with Rig(cell) as rig:
        home = rig.start("fixed")
        rival = Server(rig.workspace)
        client = rig.serve(IMPATIENT | {"upstream": [home.master.address, rival.address, home.replicas[0].address]})
        rival.start()
        home.settle()
        wait_until(lambda: all(server.calls().get("role") for server in (rival, home.replicas[0])), "the other servers are observed")
        with frozen(home.master):
            rig.expect_readiness(200, "is slow")
            home.replicas[0].direct.must("REPLICAOF", "NO", "ONE")
            expect_equal(client.call("GET", rig.key), "ours", "the reply")


@alone(command=["subscribe", "ssubscribe"])
def test_new_subscription_waits_for_a_stalled_cluster(cell, command):
    with Rig(cell) as rig:
        rig.start("sharded", replicas=0)
        client = rig.serve(IMPATIENT)
        client.must("DBSIZE")
        # An earlier shard channel stays at its master, however slow that is.
        has_earlier = command == "ssubscribe"
        if has_earlier:
            needs_version(7, 0, feature="SSUBSCRIBE")
            client.must(command, "{news}old")
        with contextlib.ExitStack() as stall:
            for shard in rig.layout.shards:
                stall.enter_context(frozen(shard.master))
            client.send(command, "{news}")
            # Longer than commands wait for a subscriber that is being restored.
            time.sleep(4)
        expect_equal(client.receive(), [command, "{news}", 2 if has_earlier else 1], "the reply")


@alone(kind=list(LAYOUTS))
def test_loading_master_is_called_so(cell, kind):
    needs_version(7, 0, feature="loading-process-events-interval-bytes")
    with Rig(cell) as rig:
        master = rig.start(kind).master
        client = rig.serve({"failover.hold": "1s"})
        master.direct.must("DEBUG", "POPULATE", 10000, rig.key, 100)
        master.direct.must("SAVE")
        master.kill()
        master.configuration += ["key-load-delay 5000", "loading-process-events-interval-bytes 1024"]
        master.start()
        rig.expect_readiness(200 if kind == "sharded" else 503, "is loading")

        def refusal():
            reply = client.call("GET", rig.key)
            expect(is_error(reply, "NOMASTER", "LOADING"), f"the reply: {reply}")
            return str(reply)

        if kind == "sharded":
            # The workers learn it with the node's next map, one answer later than /readyz.
            wait_until(lambda: "loading" in refusal(), "the workers know that the master is loading")
        text = refusal()
        expect("loading" in text, f"the reply: {text}")
        expect(eventually(lambda: "is loading" in rig.gate.log()), "the log does not say it")


@alone(kind=["fixed", "watched", "sharded"])
def test_master_that_cannot_save_is_degraded(cell, kind):
    with Rig(cell) as rig:
        master = rig.start(kind, replicas=0).master
        client = rig.serve({})
        (master.folder / "dump.rdb").mkdir()
        master.direct.must("CONFIG", "SET", "save", "3600 1")
        master.direct.must("BGSAVE")
        rig.expect_readiness(200, "MISCONF")
        expect_equal(client.call("GET", rig.key), "ours", "a read")
        expect(is_error(client.call("SET", rig.key, 1), "MISCONF"), "a write does not get the server's error")


@alone(kind=["fixed", "watched"])
def test_replica_of_another_master_answers_no_reads(cell, kind):
    with Rig(cell) as rig:
        home = rig.start(kind)
        listed = {"upstream": [server.address for server in home.servers]} if kind == "fixed" else {}
        rig.serve(listed | {"redis.read_policy": "prefer_replica"})
        other = Shard(rig.workspace, "", 0)
        other.start()
        other.master.direct.must("SET", rig.key, "theirs")
        home.replicas[0].direct.must("REPLICAOF", HOST, other.master.port)
        expect(eventually(lambda: "belongs to another master" in rig.gate.log()), "the stranger is not noticed")
        expect_equal({cell.connect(rig.gate).call("GET", rig.key) for _ in range(4)}, {"ours"}, "the replies")


@alone(kind=["watched", "sharded"])
def test_busy_master_gets_few_questions(cell, kind):
    with Rig(cell) as rig:
        master = rig.start(kind).master
        client = rig.serve({"redis.read_policy": "prefer_replica"})
        expect_few_questions(master, {"info": 10}, lambda: client.must("SET", rig.key, 1))


@alone()
def test_loss_report_can_be_turned_off(cell):
    with Rig(cell) as rig:
        master = rig.start("fixed").master
        client = rig.serve({"writes.report_losses": False})
        expect_few_questions(master, {"info": 0.5, "role": 5}, lambda: client.must("SET", rig.key, 1))


@alone()
def test_refused_questions_become_rare(cell):
    with Rig(cell) as rig:
        master = rig.start("fixed").master
        master.direct.must("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@dangerous")
        rig.serve({"redis.user": "app", "redis.password": "secret", "redis.probe_interval": "10ms"})
        questions(master)
        expect(int(master.info("stats")["total_error_replies"]) <= 6, f"the errors: {master.info('errorstats')}")


@alone()
def test_lost_shard_is_polled_calmly_and_replaced_without_an_epoch(cell):
    needs_version(7, 0, feature="ADDSLOTSRANGE")
    with Rig(cell) as rig:
        home = rig.start("sharded")
        client = rig.serve({})
        lost = rig.layout.bare
        name = lost.master.direct.must("CLUSTER", "MYID")
        lost.master.kill()
        rig.expect_readiness(200, "does not answer")
        client.send("SET", lost.prefix, 1)
        time.sleep(0.5)
        expect_few_questions(home.master, {"cluster|nodes": 10})
        new = Server(rig.workspace, clustered=True)
        new.start()
        new.direct.must("CLUSTER", "ADDSLOTSRANGE", 16384 * 2 // 3, 16383)
        survivors = home.servers + rig.layout.other.servers
        for node in survivors:
            node.direct.must("CLUSTER", "FORGET", name)
        for node in survivors:
            new.direct.must("CLUSTER", "MEET", HOST, node.port, node.bus)
        expect_equal(client.receive(), "OK", "the reply")


@alone()
def test_planned_failover_avoids_a_sentinel_in_tilt(cell):
    with Rig(cell) as rig:
        home = rig.start("watched")
        tilted = Sentinel(rig.workspace, "mymaster", home.master, home.replicas)
        tilted.configuration.append("sentinel myid " + "0" * 40)
        tilted.start()
        tilted.direct.must("PING")
        rig.serve({"sentinel": {"addresses": [home.sentinel.address, tilted.address]}})
        with frozen(tilted):
            time.sleep(2.2)
        wait_until(lambda: tilted.info("sentinel")["sentinel_tilt"] == "1", "the sentinel is in TILT mode")
        command = [cell.scene.program, "failover", "--admin", f"{HOST}:{rig.gate.admin_port}"]
        wait_until(lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0, "the failover is done")
        expect("+try-failover" not in tilted.process.log.read_text(), "the sentinel in TILT mode was asked")


@alone()
def test_dead_sentinels_count_against_the_majority(cell):
    with Rig(cell) as rig:
        sentinel = rig.start("watched").sentinel
        sentinel.kill()
        sentinel.configuration += [f"sentinel known-sentinel mymaster {HOST} {rig.workspace.port()} {digit * 40}" for digit in "12"]
        sentinel.start()
        rig.serve({})
        rig.expect_readiness(200, "1 of the 3")


def confine(rig, cell):
    """Gives Mastergate a hosts file of its own, with the name redis.test, and returns its path."""
    unshare = ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode:
        pytest.skip("a hosts file of its own needs a mount namespace")
    folder = rig.workspace.folder
    (folder / "hosts").write_text(f"{HOST} redis.test\n")
    (folder / "nsswitch.conf").write_text("hosts: files\n")
    mounts = " && ".join(f"mount --bind {folder / name} /etc/{name}" for name in ("hosts", "nsswitch.conf"))
    rig.program = folder / "confined"
    rig.program.write_text(f'#!/bin/sh\nexec {" ".join(unshare)} sh -c \'{mounts} && exec "$@"\' sh {cell.scene.program} "$@"\n')
    rig.program.chmod(0o755)
    return folder / "hosts"


@alone()
def test_master_that_loads_at_a_new_address_is_replaced(cell):
    needs_version(7, 0, feature="loading-process-events-interval-bytes")
    with Rig(cell) as rig:
        master = rig.start("watched").master
        hosts = confine(rig, cell)
        client = rig.serve({"redis.address_map": [f"{master.address}=redis.test:{master.port}"], "writes.confirm": "replicas"})
        master.direct.pipeline(*[["SET", number, os.urandom(1000).hex()] for number in range(2000)], ["SAVE"])
        client.must("SET", rig.key, "newer")
        master.configuration += ["bind 127.0.0.2", "protected-mode no", "key-load-delay 500", "loading-process-events-interval-bytes 1024"]
        master.kill()
        hosts.write_text("127.0.0.2 redis.test\n")
        master.start()
        expect_equal(client.call("GET", rig.key), "newer", "the reply")


@alone(kind=["fixed", "watched", "sharded"])
def test_name_that_stops_resolving_keeps_its_address(cell, kind):
    with Rig(cell) as rig:
        master = rig.start(kind).master
        hosts = confine(rig, cell)
        client = rig.serve({"redis.address_map": [f"{master.address}=redis.test:{master.port}"]})
        hosts.write_text("")
        master.direct.must("CLIENT", "KILL", "TYPE", "normal")
        expect(eventually(lambda: "no longer resolves" in rig.gate.log()), "the log does not say it")
        expect(eventually(lambda: observers(master)), "the watch does not come back")
        expect_equal(client.call("GET", rig.key), "ours", "the reply")


@alone(certified=["name", "address"])
def test_nodes_that_announce_host_names_are_reached_by_tls(cell, certified):
    needs_version(7, 0, feature="cluster-announce-hostname")
    with Rig(cell) as rig:
        host, subject = ("localhost", "DNS:localhost") if certified == "name" else (HOST, f"IP:{HOST}")
        certificate = rig.workspace.folder / "certificate"
        key = rig.workspace.folder / "key"
        request = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName={subject}".split()
        subprocess.run([*request, "-keyout", key, "-out", certificate], capture_output=True, check=True)
        nodes = {rig.workspace.port(): Server(rig.workspace, clustered=True) for _ in range(2)}
        for index, (port, node) in enumerate(nodes.items()):
            node.configuration += [f"tls-port {port}", f"tls-cert-file {certificate}", f"tls-ca-cert-file {certificate}", f"tls-key-file {key}"]
            node.configuration += ["tls-auth-clients no", "tls-cluster yes", "cluster-announce-hostname localhost"]
            node.start()
            if not eventually(lambda node=node: re.search("Ready to accept|FATAL", node.process.log.read_text()))[0].startswith("Ready"):
                server_lacks("TLS")
            node.direct.must("CLUSTER", "ADDSLOTSRANGE", 8192 * index, 8192 * index + 8191)
        seed, other = nodes
        nodes[other].direct.must("CLUSTER", "MEET", HOST, seed, nodes[seed].bus)
        settings = {"cluster": [f"{host}:{seed}"], "redis.tls_ca": str(certificate), "redis.address_map": [f"localhost:{seed}={HOST}:{seed}"]}
        wait_until(lambda: all("state:ok" in node.direct.must("CLUSTER", "INFO") for node in nodes.values()), "the cluster is up")
        client = cell.connect(Gate(rig.workspace, rig.program, settings))
        expect_equal([client.call("SET", name, 1) for name in "ab"], ["OK", "OK"], "the replies of both nodes")
