"""Builds one set-up: a network namespace for each machine, servers and sentinels on them, and Mastergate on a machine of its own."""

import contextlib
import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from clients import CLOSED, Error, NoReply, RESPClient
from namespaces import SETUP_SECONDS, SUBNET, Host, RigError, Router, run, wait_for
from processes import Process, eventually
from servers import fields
from shards import form_cluster

MASTER_NAME = "mymaster"
DOWN_AFTER_SECONDS = 2
REPLY_SECONDS = 3
# 4 MB, spread over all shards, so that a replica can be too small for them.
DATA = {f"key:{number}": f"{number:04}" * 10_000 for number in range(100)}


@dataclass(frozen=True)
class Logins:
    """Who logs in with what. The lines go into the files of all servers and all sentinels."""

    server_lines: Sequence[str] = ()
    sentinel_lines: Sequence[str] = ()
    settings: dict[str, str] = field(default_factory=dict)
    # The arguments of AUTH, for the judge at servers and sentinels, and for the application at Mastergate.
    judge: Sequence[str] = ()
    application: Sequence[str] = ()


@dataclass(frozen=True)
class Setup:
    """Machines are numbered from 1. The first master is lost, with its machine unless `loses_machine` is off."""

    # The machines of each master and its replicas, the master first.
    shards: Sequence[Sequence[int]] = ((1, 2, 3),)
    # Without sentinels, the shards are a cluster.
    sentinels: Sequence[int] = (1, 2, 3)
    quorum: int = 2
    logins: Logins = field(default_factory=Logins)
    server_lines: Sequence[str] = ()
    replica_lines: Sequence[str] = ()
    # Runs once everything works, and Mastergate too.
    damage: Callable[["Rig"], None] | None = None
    loses_machine: bool = True

    @property
    def machines(self) -> set[int]:
        return set(self.sentinels).union(*self.shards)


class Member:
    """A server, a sentinel or Mastergate. Several may share a machine."""

    def __init__(self, machine: Host, port: int, login: Sequence[str]) -> None:
        self.machine = machine
        self.port = port
        self.bus = port + 10000
        self.address = f"{machine.ip}:{port}"
        self.login = login
        self.folder = machine.folder / str(port)
        self.folder.mkdir()

    def start(self, command: Sequence[str], lines: Sequence[str]) -> None:
        """The command reads the lines from the file `conf`."""
        self.command = command
        self.lines = lines
        (self.folder / "conf").write_text("".join(f"{line}\n" for line in lines))
        self.process = Process([*self.machine.enter, *command], self.folder)
        wait_for(f"{self.address} to answer", self.answers)

    def restart(self, adding: Sequence[str] = (), without: str | None = None) -> None:
        """Starts from a new file, as a deployment does: what the process wrote into the old one is gone."""
        self.process.kill()
        self.start(self.command, [*(line for line in self.lines if not without or without not in line), *adding])

    def answers(self) -> bool:
        self.process.assert_alive()
        return bool(self.call("PING") == "PONG")

    @contextlib.contextmanager
    def client(self) -> Iterator[RESPClient]:
        with contextlib.closing(RESPClient(self.port, self.machine.ip)) as client:
            client.patience = REPLY_SECONDS
            yield client

    def call(self, *command: object) -> Any:
        return self.pipeline([command])[0]

    def pipeline(self, commands: Sequence[Sequence[object]]) -> list[Any]:
        """Uses a new connection. The replies end with the first failure, which may be that of the login."""
        replies = []
        try:
            with self.client() as client:
                if self.login and (reply := client.call("AUTH", *self.login)) != "OK":
                    return [reply]
                client.send_all(commands)
                for _ in commands:
                    replies.append(client.receive())
                    if has_failed(replies[-1]):
                        break
        except OSError:
            replies.append(CLOSED)
        return replies

    def must(self, *command: object) -> Any:
        if has_failed(reply := self.call(*command)):
            raise RigError(f"{self.address} answers {command[0]} with {reply}")
        return reply

    def info(self, section: str) -> dict[str, str]:
        return dict(fields(str(self.call("INFO", section))))


def has_failed(reply: object) -> bool:
    return isinstance(reply, Error | NoReply)


@dataclass
class Shard:
    servers: list[Member]

    @property
    def master(self) -> Member:
        return self.servers[0]

    @property
    def replicas(self) -> list[Member]:
        return self.servers[1:]

    def is_linked(self) -> bool:
        return all(replica.info("replication").get("master_link_status") == "up" for replica in self.replicas)

    def is_copied(self) -> bool:
        return all(replica.call("DBSIZE") == self.master.call("DBSIZE") for replica in self.replicas)


class Rig:
    def __init__(self, setup: Setup, folder: Path, server: str, program: str) -> None:
        self.setup = setup
        self.server = server
        self.program = program
        self.router = Router(folder)
        self.firewalls = contextlib.ExitStack()
        self.members: list[Member] = []
        machines = self.router.add("machine", max(setup.machines) + 1)
        self.shards = [Shard([self.place(machines[number - 1]) for number in numbers]) for numbers in setup.shards]
        self.servers = list(self.members)
        self.master = self.shards[0].master
        self.replicas = self.shards[0].replicas
        self.sentinels = [self.place(machines[number - 1]) for number in setup.sentinels]
        self.proxy = Member(machines[-1], 6379, setup.logins.application)

    def place(self, machine: Host) -> Member:
        self.members.append(Member(machine, 7001 + len(self.members), self.setup.logins.judge))
        return self.members[-1]

    def start(self) -> None:
        self.start_servers()
        wait_for("the replicas to follow", lambda: all(shard.is_linked() for shard in self.shards))
        self.start_sentinels()
        wait_for("all to know each other", self.is_settled)
        self.start_proxy()
        if self.setup.damage:
            self.setup.damage(self)
            # Until then, the sentinels have not noticed it.
            time.sleep(DOWN_AFTER_SECONDS + 2)

    def start_servers(self) -> None:
        lines = ["protected-mode no", "repl-diskless-sync-delay 0", *self.setup.logins.server_lines, *self.setup.server_lines]
        if self.sentinels:
            following = [f"replicaof {self.master.machine.ip} {self.master.port}"]
        else:
            form_cluster(self.shards)
            following = []
            lines += ["cluster-enabled yes", f"cluster-node-timeout {DOWN_AFTER_SECONDS * 1000}"]
        # Masters first, so that none is replaced before it has started.
        for shard in self.shards:
            shard.master.start([self.server, "./conf"], [f"port {shard.master.port}", *lines])
        for shard in self.shards:
            for replica in shard.replicas:
                replica.start([self.server, "./conf"], [f"port {replica.port}", *lines, *following, *self.setup.replica_lines])

    def start_sentinels(self) -> None:
        lines = [
            "protected-mode no",
            f"sentinel monitor {MASTER_NAME} {self.master.machine.ip} {self.master.port} {self.setup.quorum}",
            f"sentinel down-after-milliseconds {MASTER_NAME} {DOWN_AFTER_SECONDS * 1000}",
            f"sentinel failover-timeout {MASTER_NAME} 5000",
            *self.setup.logins.sentinel_lines,
        ]
        for sentinel in self.sentinels:
            sentinel.start([self.server, "./conf", "--sentinel"], [f"port {sentinel.port}", *lines])

    def start_proxy(self) -> None:
        settings: dict[str, object] = {"listen.address": self.proxy.address, "client.allow": [SUBNET], "threads": 1, **self.setup.logins.settings}
        # The judge's clients bring no password, also where Mastergate has one for Redis.
        settings["client.accepted_gaps"] = ["client.password"]
        settings["sentinel.addresses" if self.sentinels else "cluster"] = [member.address for member in self.sentinels or self.servers]
        self.proxy.start([self.program, "--config", "conf"], [json.dumps(settings, indent=2)])

    def is_settled(self) -> bool:
        if self.sentinels:
            return all(self.knows_all(sentinel) for sentinel in self.sentinels)
        return all(
            "cluster_state:ok" in server.must("CLUSTER", "INFO") and not re.search(r"\bfail\b|disconnected", server.must("CLUSTER", "NODES"))
            for server in self.servers
        )

    def knows_all(self, sentinel: Member) -> bool:
        rows = sentinel.must("SENTINEL", "REPLICAS", MASTER_NAME) + sentinel.must("SENTINEL", "SENTINELS", MASTER_NAME)
        peers = [dict(zip(row[::2], row[1::2], strict=True)) for row in rows]
        return (
            len(peers) == len(self.replicas) + len(self.sentinels) - 1
            and all(peer["flags"] in ("slave", "sentinel") and peer.get("master-link-status") != "err" for peer in peers)
            and sentinel.info("sentinel").get("sentinel_tilt") == "0"
        )

    def block(self, side: Sequence[Member], others: Sequence[Member]) -> None:
        """Puts a firewall between their machines for the rest of the run."""
        self.firewalls.enter_context(self.router.partition([member.machine for member in side], [member.machine for member in others]))

    def write_data(self) -> None:
        commands = [("SET", key, value) for key, value in DATA.items()]
        wait_for("Mastergate to take the data", lambda: not has_failed(self.proxy.pipeline(commands)[-1]))
        # Replication is asynchronous, which is no fault of a set-up. A broken replica never gets there.
        eventually(lambda: all(shard.is_copied() for shard in self.shards), 5, pause_max=0.3)

    def ask_doctor(self) -> tuple[int, list[dict[str, Any]]]:
        """Returns the exit status and the findings."""
        command = [*self.proxy.machine.enter, self.program, "doctor", "--json", "--config", "conf"]
        # Variables would override the file, and the running instance has none.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MASTERGATE")}
        result = subprocess.run(command, cwd=self.proxy.folder, env=environment, capture_output=True, text=True, timeout=SETUP_SECONDS)
        (self.router.folder / "doctor.json").write_text(result.stdout)
        try:
            return result.returncode, json.loads(result.stdout)["findings"]
        except ValueError as error:
            raise RigError(f"doctor ended with {result.returncode} and no report: {result.stderr}") from error

    def lose_master(self) -> None:
        if not self.setup.loses_machine:
            self.master.process.kill()
            return
        # The link first: a machine that loses power closes no connection.
        run(*self.master.machine.enter, "ip", "link", "set", "uplink", "down")
        for member in self.members:
            if member.machine is self.master.machine:
                member.process.kill()

    def trouble(self) -> str | None:
        """What keeps the application from working now. The hash tags lead a write to each shard."""
        replies = self.proxy.pipeline([*(("SET", f"after:{{{key}}}", 1) for key in DATA), *(("GET", key) for key in DATA)])
        if isinstance(replies[-1], Error):
            return str(replies[-1].text.partition(" ")[0])
        if isinstance(replies[-1], NoReply):
            return "no reply"
        return None if replies[len(DATA) :] == list(DATA.values()) else "data lost"

    def lasting_trouble(self, seconds: float) -> str | None:
        """None as soon as the application works."""
        deadline = time.monotonic() + seconds
        while (trouble := self.trouble()) and time.monotonic() < deadline:
            time.sleep(0.5)
        return trouble
