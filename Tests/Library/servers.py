"""The server under test, as a master, a replica, a node of a cluster or a sentinel."""

import functools
import os
import re
import shutil
import subprocess
from pathlib import Path

from clients import CLOSED, RESPClient
from processes import HOST, wait_until

# The Makefile puts links to the server there if the machine has only redis-tools.
LINKS = Path(__file__).resolve().parents[2] / ".build/redis"
PASSWORD = "default-secret"
# Redis does not replicate users, so every server is started with them.
WRITER, READER, WATCHER = ("writer", "writer-secret"), ("reader", "reader-secret"), ("watcher", "watcher-secret")
SETTER, INCURIOUS = ("setter", "setter-secret"), ("incurious", "incurious-secret")
RIGHTS = {WRITER: "+@all", SETTER: "+set +wait", READER: "+@read +@connection +@transaction +@scripting", WATCHER: "+@all"}
RIGHTS[INCURIOUS] = "+@all -command"
LISTENER = ("listener", "listener-secret")
RIGHTS[LISTENER] = "+@all resetchannels &*allowed*"
# The users of a topology in which each client is an ACL user.
APPLICATIONS = tuple((f"application{number}", f"application{number}-secret") for number in range(3))
RIGHTS |= dict.fromkeys(APPLICATIONS, "+@all")


@functools.cache
def program():
    name = os.environ.get("REDIS_SERVER", "redis-server")
    path = shutil.which(name) or shutil.which(name, path=LINKS)
    assert path, f"there is no program {name}; run make redis, or set REDIS_SERVER"
    return os.path.abspath(path)


@functools.cache
def banner():
    return subprocess.run([program(), "--version"], capture_output=True, text=True, check=True).stdout.strip()


def version():
    """Major and minor version. Valkey's numbers continue those of Redis 7.2."""
    return tuple(int(part) for part in re.search(r"v=(\d+)\.(\d+)", banner()).groups())


class Daemon:
    """What servers and sentinels have in common."""

    arguments = ()

    def __init__(self, workspace, port, password=None):
        self.workspace = workspace
        self.port = port
        self.address = f"{HOST}:{port}"
        self.password = password
        self.folder = workspace.subfolder(f"{type(self).__name__.lower()}-{port}")
        self.configuration = [f"bind {HOST}", f"port {port}"]
        self.control = None

    def start(self):
        (self.folder / "conf").write_text("\n".join(self.configuration) + "\n")
        self.process = self.workspace.start([program(), self.folder / "conf", *self.arguments], self.folder)

    def kill(self):
        self.process.kill()
        self.forget_connection()

    def forget_connection(self):
        if self.control:
            self.control.close()
        self.control = None

    def connect(self):
        def attempt():
            self.process.assert_alive()
            try:
                return RESPClient(self.port)
            except ConnectionRefusedError:
                return None

        client = wait_until(attempt, f"{self.address} listens")
        if self.password:
            client.must("AUTH", self.password)
        return client

    @property
    def direct(self):
        """A connection that does not go through Mastergate."""
        self.control = self.control or self.connect()
        return self.control

    def info(self, section):
        # A sentinel disconnects the clients of a server that it reconfigures.
        if (reply := self.direct.call("INFO", section)) == CLOSED:
            self.forget_connection()
            reply = self.direct.must("INFO", section)
        return fields(reply)


def fields(text):
    return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)


class Server(Daemon):
    def __init__(self, workspace, password=None, append_only=False, clustered=False, renamed=(), configuration=()):
        fixed_bus = clustered and version() < (7, 0)
        super().__init__(workspace, workspace.port(also_at=10000 if fixed_bus else 0), password)
        self.configuration += ['save ""', "repl-diskless-sync no", "repl-timeout 600", *configuration]
        self.configuration += [f"user {name} on >{secret} ~* &* {rights}" for (name, secret), rights in RIGHTS.items()]
        self.configuration += [f'rename-command {name} "{new}"' for name, new in renamed]
        if password:
            self.configuration += [f"requirepass {password}", f"masterauth {password}"]
        if version() >= (7, 0):
            self.configuration.append("enable-debug-command local")
        if append_only:
            self.configuration += ["appendonly yes", "appendfsync always"]
        if clustered:
            self.bus = self.port + 10000 if fixed_bus else workspace.port()
            # No node acts on a timer: the tests decide when a failover happens.
            self.configuration += ["cluster-enabled yes", "cluster-node-timeout 600000", "cluster-allow-replica-migration no"]
            if version() >= (8, 12) and banner().startswith("Redis"):
                self.configuration.append("cluster-bus-port-protected-mode no")
            self.configuration += [] if fixed_bus else [f"cluster-port {self.bus}"]

    def follows(self, master):
        state = self.info("replication")
        return state.get("master_port") == str(master.port) and state["master_link_status"] == "up"

    def calls(self):
        """How often each command has run."""
        return {name.removeprefix("cmdstat_"): int(re.match(r"calls=(\d+)", text)[1]) for name, text in self.info("commandstats").items()}


class Sentinel(Daemon):
    """By default it decides alone, and never finds a master down by itself."""

    arguments = ("--sentinel",)

    def __init__(self, workspace, name, master, replicas, quorum=1, down_after_milliseconds=600000):
        super().__init__(workspace, workspace.port())
        self.name = name
        self.configuration += [f"sentinel monitor {name} {HOST} {master.port} {quorum}"]
        self.configuration += [f"sentinel down-after-milliseconds {name} {down_after_milliseconds}"]
        self.configuration += [f"sentinel known-replica {name} {HOST} {replica.port}" for replica in replicas]
        self.configuration += [f"sentinel parallel-syncs {name} 9"]
        if master.password:
            self.configuration += [f"sentinel auth-pass {name} {master.password}"]

    def fail_over(self):
        # It refuses until it has heard from a replica.
        wait_until(lambda: self.direct.call("SENTINEL", "FAILOVER", self.name) == "OK", "the sentinel begins a failover")

    def listed(self, kind):
        """Its REPLICAS or SENTINELS."""
        return [dict(zip(entry[::2], entry[1::2], strict=True)) for entry in self.direct.must("SENTINEL", kind, self.name)]

    def replica(self, server):
        """What it knows of that replica."""
        return next((entry for entry in self.listed("REPLICAS") if entry["port"] == str(server.port)), {})

    def connected_peers(self):
        """Their ids."""
        return {entry["runid"] for entry in self.listed("SENTINELS") if "disconnected" not in entry["flags"]}

    def reaches(self, server):
        entry = self.replica(server)
        return entry.get("runid") and "disconnected" not in entry["flags"]

    def names(self, server):
        return self.direct.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self.name) == [HOST, str(server.port)]


def await_meeting(sentinels):
    """A sentinel counts a peer as soon as it hears the peer's hello. It connects later, and may still list the id from before a restart."""
    ids = {sentinel: sentinel.direct.must("SENTINEL", "MYID") for sentinel in sentinels}
    wait_until(lambda: all(each.connected_peers() == set(ids.values()) - {ids[each]} for each in sentinels), "the sentinels have met")
