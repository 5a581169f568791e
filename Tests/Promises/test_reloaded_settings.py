"""A reload replaces only what its change concerns. Every setting that can be reloaded changes, and changes back, beside clients that wait."""

import contextlib
import json
import re
import select
import shutil
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from certificates import certificate
from clients import HTTP, RESP2, is_error
from matrix import expect, expect_equal, needs_version, promise
from network import Network
from processes import HOST, eventually, wait_until
from selection import thorough
from servers import WATCHER, WRITER
from stages import RELOADED
from subscribers import Subscriber


def each(names, value):
    return dict.fromkeys(names, value)


TOKEN = "a-token-that-is-long-enough"
NETWORK = ["127.0.0.0/8"]
OPEN_GATEWAY = {"client.accepted_gaps": ["http.password"]}
# The cache refuses to work beside reads from replicas.
CACHE = {"cache.keys": ["cached:*"], "redis.read_policy": "master"}
# These name other servers. test_reloads.py has such changes.
OTHER_SERVERS = {"upstream", "rules", "resolve"}
# A link confirms writes in one way for all its life, so these cut the links as a failover does. What is published meanwhile is missed.
OTHER_LINKS = {"writes.confirm", "writes.hold_reads"}
# The value for each setting whose default suggests no other one. A dictionary has further settings that it needs.
VALUES = {
    "sentinel.master_names": ["mymaster", "another"],
    "writes.confirm": "replicas",
    "writes.hold_reads": {"writes.hold_reads": True, "writes.confirm": "replicas"},
    "writes.without_replica": "accept",
    "redis.read_policy": "prefer_replica",
    "redis.read_max_lag": {"redis.read_max_lag": "5s", "redis.read_policy": "any"},
    "redis.read_zone": {"redis.read_zone": "127.0.0.0/8", "redis.read_policy": "prefer_master"},
    "redis.cross_slot_transactions": "split",
    "redis.info": "server",
    "log.level": "warning",
    "failover.leader": "mastergate",
    "failover.empty_master": "serve",
    "sentinel.on_quorum_loss": "refuse",
    "cache.keys": CACHE,
    "cache.commands": {"cache.commands": ["get"], **CACHE},
    "client.accepted_gaps": ["client.password"],
    "memory.max": "1gb",
    "listen.idle_timeout": "1h",
    "listen.sentinel_password": TOKEN,
    "http.max_request_line": "32kb",
    "listen.max_arguments": 1_000_000,
    "http.dialect": "webdis",
    "http.database": 1,
    "http.default_root": "/GET/index",
    "http.cors_origins": ["https://example.org"],
    "http.hosts": {"http.hosts": [HOST], **OPEN_GATEWAY},
    "http.base_path": {"http.base_path": "/redis", **OPEN_GATEWAY},
    "http.acl": ["-flushall"],
    "http.token_rights": "replace",
    "http.forwarded_header": "forwarded",
    "admin.token": {"admin.token": TOKEN, "admin.commands_allow": NETWORK},
    "admin.hosts": ["mastergate.example"],
    "readiness": "any",
    "thread_fill": 70,
    **each(["client.rate_per_address", "client.rate_per_user", "log.access"], 100_000),
    **each(["client.allow", "listen.allow", "http.allow", "admin.allow", "admin.commands_allow"], NETWORK),
    "http.trusted_proxies": {"http.trusted_proxies": NETWORK, **OPEN_GATEWAY},
    **each(["listen.proxy_protocol_from", "http.proxy_protocol_from"], NETWORK),
    "http.forwarded_allow": {"http.forwarded_allow": NETWORK, "http.trusted_proxies": NETWORK},
    **each(["redis.user", "redis.password"], {"redis.user": WRITER[0], "redis.password": WRITER[1]}),
    **each(["redis.watch_user", "redis.watch_password"], {"redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}),
    **each(["sentinel.redis_user", "sentinel.redis_password"], {"sentinel.redis_user": WATCHER[0], "sentinel.redis_password": WATCHER[1]}),
    **each(["sentinel.user", "sentinel.password"], {"sentinel.user": "default", "sentinel.password": "any"}),
}
# These take away the rights of HTTP clients, whose every request is judged. A Redis client keeps its session.
LOGINS = {
    **each(["client.user", "client.password"], {"client.user": "app", "client.password": TOKEN}),
    **each(["http.user", "http.password"], {"http.user": "app", "http.password": TOKEN}),
    **each(["client.passwords", "http.passwords"], [TOKEN]),
    **each(["http.token", "http.read_only_token"], TOKEN),
    "http.acl_default": "deny",
    "http.read_only_get": True,
}


def reloadable_defaults(program):
    table = subprocess.run([program, "config-reference"], capture_output=True, text=True, check=True).stdout
    rows = re.findall(r"^\| `([\w.]+)` \| `?(.*?)`? ?\|.*↻ \|$", table, re.M)
    assert len(rows) > 100, "the table of settings has another form"
    return {name: default for name, default in rows if name not in OTHER_SERVERS}


def other_value(name, default):
    if default in ("true", "false"):
        return default == "false"
    quantity = re.fullmatch(r"([1-9]\d*)([a-z]*)", default)
    assert quantity, f"{name} needs a value in this test"
    return f"{2 * int(quantity[1])}{quantity[2]}"


def needs_or_sets_login(changes):
    return any(name.endswith(("password", "passwords")) or name in ("writes.confirm", "redis.read_policy") for name in changes)


class Site:
    """A Mastergate with TLS on every leg, so that the settings of TLS have an effect."""

    def __init__(self, cell):
        folder = cell.scene.workspace.subfolder(cell.name)
        self.crt, self.key = certificate(folder, "first")
        self.copies = [shutil.copy(file, file + ".copy") for file in (self.crt, self.key)]
        self.tokens = folder / "tokens.json"
        self.tokens.write_text(json.dumps({TOKEN: "readonly"}))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.crt, self.key)
        sentinels = [shard.sentinel for shard in cell.layout.shards if hasattr(shard, "sentinel")]
        cell.relays = Network([*sentinels, *(server for shard in cell.layout.shards for server in shard.servers)], tls=context)
        settings = {"redis.address_map": cell.relays.address_map(), "tls_ca": self.crt}
        for front in ("listen", "http"):
            settings |= {f"{front}.tls_address": f"{HOST}:{cell.scene.workspace.port()}", f"{front}.tls_cert": self.crt, f"{front}.tls_key": self.key}
        self.gate = cell.own_gate(settings)
        self.first = dict(self.gate.settings)

    def changes(self, name, default):
        """Returns None if the setting is for another topology."""
        section, _, last = name.rpartition(".")
        prefix = section and section + "."
        if name in ("cluster", "sentinel.addresses", "sentinel.master_names"):
            seeds = self.first.get("cluster", self.first.get("sentinel.addresses"))
            if not seeds or (name == "cluster") != ("cluster" in self.first):
                return None
            # The same servers, by another list.
            return {name: VALUES.get(name) or [*reversed(seeds), f"{HOST}:{self.gate.http_port + 20000}"]}
        if last in ("tls_cert", "tls_key"):
            return {prefix + "tls_cert": self.copies[0], prefix + "tls_key": self.copies[1]}
        files = {"tls": True, "tls_ca": self.copies[0], "tls_client_ca": self.crt, "tls_server_name": HOST, "tokens": str(self.tokens)}
        value = (VALUES | LOGINS).get(name, files.get(last))
        if value is None:
            value = other_value(name, default)
        return value if isinstance(value, dict) else {name: value}

    def reload(self, changes):
        self.gate.settings = self.first
        self.gate.rewrite(changes)
        reply = self.gate.command("RELOAD")
        assert not is_error(reply), f"{changes}: {reply}"


@contextlib.contextmanager
def numbered_messages(cell):
    """Yields a function that returns how many have been published."""
    publisher, is_over = cell.home.master.connect(), threading.Event()
    published = []

    def publish():
        while len(published) < 1_000_000 and not is_over.wait(0.002):
            published.append(publisher.must("PUBLISH", cell.key("news"), f"<{len(published)}>"))

    with ThreadPoolExecutor(1) as background, contextlib.closing(publisher):
        run = background.submit(publish)
        try:
            yield lambda: len(published)
        finally:
            is_over.set()
        run.result()


class Bystanders:
    """A subscriber, a scan of all keys, a scan of one key, and a blocked pop."""

    def __init__(self, cell, gate):
        self.cell = cell
        self.subscriber = Subscriber(cell, gate, "SUBSCRIBE", cell.key("news"))
        self.scanner, self.worker = cell.connect(gate), cell.connect(gate)
        self.heard_count = 0
        cell.home.master.direct.must("SADD", cell.layout.stored_name(cell.key("set")), *(f"member{number}" for number in range(1000)))
        self.scans = [["SCAN"], ["SSCAN", cell.key("set")]]
        self.cursors = [self.scanner.must(*scan, 0, "COUNT", 1)[0] for scan in self.scans]
        assert "0" not in self.cursors

    def block(self):
        self.worker.send("BLPOP", self.cell.key("jobs"), 0)
        wait_until(lambda: self.cell.home.master.info("clients")["blocked_clients"] != "0", "the client is blocked")

    def expect_undisturbed(self, change, published_count):
        cell = self.cell
        expect(not select.select([self.worker.socket], [], [], 0)[0], f"{change}: the pop has ended")
        cell.home.master.direct.must("RPUSH", cell.layout.stored_name(cell.key("jobs")), "job")
        expect_equal(self.worker.receive(), [cell.key("jobs"), "job"], f"{change}: BLPOP")
        for place, scan in enumerate(self.scans):
            page = self.scanner.call(*scan, self.cursors[place], "COUNT", 1)
            expect(isinstance(page, list), f"{change}: {scan[0]}: {page}")
            self.cursors[place] = self.scanner.must(*scan, 0, "COUNT", 1)[0]
        if OTHER_LINKS.intersection(change.split()):
            expect(self.subscriber.hears(cell.home.master.direct, cell.key("news")), f"{change}: the subscriber is deaf")
            self.heard_count = published_count() + 1
        count = published_count() + 1
        eventually(lambda: self.subscriber.has_received(f"<{count - 1}>") or self.subscriber.has_ended, pause_max=0.002)
        numbers = [int(number) for number in re.findall(rb"<(\d+)>", self.subscriber.received)]
        heard = [number for number in numbers if self.heard_count <= number < count]
        expect(heard == list(range(self.heard_count, count)), f"{change}: {len(heard)} of {count - self.heard_count} messages")
        del self.subscriber.received[: self.subscriber.received.rindex(f"<{count - 1}>".encode())]
        self.heard_count = count


@promise(RELOADED, [RESP2, HTTP], without=["single", "mirror", "cache"])
@thorough
def test_no_bystander_notices_a_reloaded_setting(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    site = Site(cell)
    for shard in cell.layout.shards:
        shard.master.direct.must("MSET", *(word for number in range(100) for word in (cell.key(number, shard), 1)))
    bystanders = Bystanders(cell, site.gate)
    former = "the start"
    with numbered_messages(cell) as published_count:
        for name, default in reloadable_defaults(cell.scene.program).items():
            changes = site.changes(name, default)
            concerns_requests = cell.protocol == HTTP and name in (*LOGINS, "http.tokens", "http.base_path", "http.dialect", "http.database")
            concerns_login = cell.scene.topology.logins and changes and needs_or_sets_login(changes)
            if changes is None or concerns_requests or concerns_login:
                continue
            bystanders.block()
            # This takes the former change back as well.
            site.reload(changes)
            bystanders.expect_undisturbed(f"{name} after {former}", published_count)
            former = name
