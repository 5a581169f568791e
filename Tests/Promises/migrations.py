"""Old and new servers, two instances, checked clients, and a `mastergate migrate` that can be stopped at each step."""

import contextlib
import itertools
import json
import select
import socket
import threading
from collections.abc import Callable
from typing import Any

from clients import NoReply, RESPClient, is_error
from gate import Gate
from matrix import Cell, expect, expect_equal
from processes import HOST, PATIENCE, Process, Workspace, wait_until
from servers import Daemon
from topologies import Cluster, Layout, OneServer

LAYOUTS = {"server": OneServer, "sentinels": Layout, "cluster": Cluster, "tag": Cluster, "standalone": Cluster}
ROUTES = {"tag": {"pool": "new", "hash_tag": "b"}, "standalone": {"pool": "new", "hash_tag": "b", "standalone": True}}
# Each step is known by words that the run sends, in this order.
STEPS = {
    "copy": [b"RESTORE"],
    "verify": [b"RESTORE", b"SCAN"],
    "disarm": [b"quorum"],
    "pause": [b"lease"],
    "drain": [b"_complete"],
    "fence": [b"_complete", b"REPLICAOF"],
    "record": [b"_moved"],
}
PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"


class Breakpoint:
    """Relays the connections of a run, and holds back the first request of one step until `proceed` is set."""

    def __init__(self, daemons: list[Daemon], step: str) -> None:
        self.words = list(STEPS[step])
        self.reached = threading.Event()
        self.proceed = threading.Event()
        self.ended = threading.Event()
        self.listeners = {socket.create_server((HOST, 0)): daemon for daemon in daemons}
        self.peers: dict[socket.socket, socket.socket] = {}
        self.clients: set[socket.socket] = set()
        self.thread = threading.Thread(target=self.relay)
        self.thread.start()

    def address_map(self) -> list[str]:
        return [f"{daemon.address}={HOST}:{listener.getsockname()[1]}" for listener, daemon in self.listeners.items()]

    def relay(self) -> None:
        while not self.ended.is_set():
            for ready in select.select([*self.listeners, *self.peers], [], [], 0.05)[0]:
                if ready in self.listeners:
                    self.accept(ready)
                elif ready in self.peers and not self.forward(ready):
                    self.peers.pop(self.peers[ready]).close()
                    self.peers.pop(ready).close()

    def accept(self, listener: socket.socket) -> None:
        client = listener.accept()[0]
        try:
            server = socket.create_connection((HOST, self.listeners[listener].port))
        except OSError:
            client.close()
            return
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.peers |= {client: server, server: client}
        self.clients.add(client)

    def forward(self, sender: socket.socket) -> bool:
        with contextlib.suppress(OSError):
            data = sender.recv(1 << 20)
            if self.words and sender in self.clients and self.words[0] in data:
                self.words.pop(0)
                if not self.words:
                    self.reached.set()
                    self.proceed.wait(4 * PATIENCE)
            if data and not self.ended.is_set():
                self.peers[sender].sendall(data)
                return True
        return False

    def close(self) -> None:
        self.ended.set()
        self.proceed.set()
        self.thread.join(PATIENCE)
        for each in [*self.listeners, *self.peers]:
            each.close()


class Writer(threading.Thread):
    """Appends rising numbers to a list of its own, and remembers the answers."""

    STYLES = ("command", "transaction", "script", "digest", "pinned")

    def __init__(self, key: str, style: str, client: RESPClient) -> None:
        super().__init__()
        self.key = key
        self.style = style
        self.client = client
        self.acknowledged: list[int] = []
        self.failures: dict[int, Any] = {}
        self.ended = threading.Event()
        self.digest = client.must("SCRIPT", "LOAD", PUSH + " -- by digest")
        if style == "pinned":
            client.must("CLIENT", "SETNAME", "pinned")
        self.start()

    def append(self, number: int) -> Any:
        if self.style == "transaction":
            reply = self.client.transaction(["RPUSH", self.key, number], ["LLEN", self.key])
            return reply[0] if isinstance(reply, list) else reply
        if self.style == "pinned":
            return self.client.pipeline(["EVAL", "return 1", 1, self.key], ["RPUSH", self.key, number])[1]
        words = {"script": ["EVAL", PUSH, 1], "digest": ["EVALSHA", self.digest, 1]}.get(self.style, ["RPUSH"])
        return self.client.call(*words, self.key, number)

    def run(self) -> None:
        with contextlib.closing(self.client):
            for number in range(100_000):
                reply = self.append(number)
                if isinstance(reply, int):
                    self.acknowledged.append(number)
                else:
                    self.failures[number] = reply
                # A faster pace would leave a run of the debug build no CPU to catch up with eleven writers.
                if isinstance(reply, NoReply) or self.ended.wait(0.05):
                    return

    def await_progress(self) -> None:
        goal = len(self.acknowledged) + 2
        wait_until(lambda: len(self.acknowledged) >= goal or not self.is_alive(), f"{self.key} is written to")

    def check(self, reader: RESPClient) -> None:
        self.ended.set()
        self.join(PATIENCE)
        stored = [int(number) for number in reader.must("LRANGE", self.key, 0, -1)]
        unknown = {number for number, reply in self.failures.items() if isinstance(reply, NoReply) or is_error(reply, "UNKNOWN")}
        expect_equal(stored, sorted(set(stored)), f"the order of {self.key}")
        expect_equal([number for number in stored if number not in unknown], self.acknowledged, f"the writes to {self.key}")


class Move(contextlib.ExitStack):
    def __init__(self, cell: Cell) -> None:
        super().__init__()
        self.cell = cell
        self.workspace = Workspace(cell.scene.workspace.subfolder(cell.name), cell.scene.workspace.ports)
        self.callback(self.workspace.close)
        self.gates: list[Gate] = []
        self.writers: list[Writer] = []
        self.run_numbers = itertools.count()
        self.needs_no_follower = True

    def servers(self, kind: str, **options: Any) -> Layout:
        layout = LAYOUTS[kind](self.workspace, 0 if kind == "server" else 1, **options)
        for shard in layout.shards:
            shard.settle()
            shard.master.direct.must("DEL", shard.prefix + "settled")
        return layout

    def arrange(self, source: str = "server", target: str = "server", **options: Any) -> None:
        self.old = self.servers(source, **options).home
        self.new = self.servers(target, **options)
        self.source = self.old.master
        self.target = self.new.home.master
        pool = self.new.settings() if self.new.has_shards else self.new.home.pool()
        self.settings = {"pools": {"old": self.old.pool() | {"moves_to": ROUTES.get(target, "new")}, "new": pool}}
        self.source.direct.pipeline(*(["SET", f"key:{number}", f"value:{number}"] for number in range(100)))

    def serve(self, is_ready: bool = True) -> Gate:
        gate = Gate(self.workspace, self.cell.scene.program, self.settings | {"threads": 2})
        self.gates.append(gate)
        if is_ready:
            gate.await_ready()
        return gate

    def connect(self) -> RESPClient:
        return self.cell.connect(self.gates[-1])

    def load(self) -> None:
        """Starts two instances with writers of every style, and a writer at the source itself."""
        for gate in [self.serve(), self.serve()]:
            self.writers += [Writer(f"{style}:{gate.resp_port}", style, RESPClient(gate.resp_port)) for style in Writer.STYLES]
        self.direct_writer = Writer("direct", "command", self.source.connect())
        for writer in [*self.writers, self.direct_writer]:
            self.callback(writer.ended.set)
            writer.await_progress()

    def await_writes(self) -> None:
        for writer in self.writers:
            writer.await_progress()

    def check_writes(self, allows_errors: bool = False) -> None:
        self.await_writes()
        for writer in [*self.writers, self.direct_writer]:
            writer.check(self.connect())
        if not allows_errors:
            expect_equal({writer.key: writer.failures for writer in self.writers if writer.failures}, {}, "the clients' errors")

    def start(self, *flags: str, more: dict | None = None) -> Process:
        folder = self.workspace.subfolder(f"migrate-{next(self.run_numbers)}")
        (folder / "mastergate.yaml").write_text(json.dumps(self.settings | (more or {})))
        # No pause may run out because the machine is busy.
        pause = [] if "--pause" in flags else ["--pause", "20s"]
        alone = ["--ignore-followers"] if self.needs_no_follower and not self.gates else []
        return self.workspace.start([self.cell.scene.program, "migrate", "--config", "mastergate.yaml", *pause, *alone, *flags], folder)

    def start_until(self, step: str, *flags: str) -> tuple[Process, Breakpoint]:
        shards = [self.old, *self.new.shards]
        stop = Breakpoint([shard.master for shard in shards] + [shard.sentinel for shard in shards if hasattr(shard, "sentinel")], step)
        self.callback(stop.close)
        run = self.start("--cutover", *flags, more={"redis.address_map": stop.address_map()})
        wait_until(lambda: run.assert_alive() or stop.reached.is_set(), f"the run has come to the step {step}")
        return run, stop

    def disturb(self, step: str, disturbance: Callable[[], Any], *flags: str) -> Process:
        run, stop = self.start_until(step, *flags)
        disturbance()
        stop.proceed.set()
        return run

    def migrate(self, *flags: str) -> str:
        wait_until(lambda: "name=mastergate-migrate" not in self.source.direct.must("CLIENT", "LIST"), "the former run is gone")
        return output_of(self.start(*flags), status=0)

    def expect_refusal(self, run: Process, *words: str) -> None:
        output = output_of(run, status=1)
        expect(all(word in output for word in words), f"the refusal lacks {words}: {output}")
        expect_equal(self.source.info("replication")["role"], "master", "the source's role")

    def quorum(self) -> int:
        return quorum_of(self.old.sentinel)


def quorum_of(sentinel: Daemon) -> int:
    view = sentinel.direct.must("SENTINEL", "MASTER", "mymaster")
    return int(view[view.index("quorum") + 1])


def output_of(run: Process, status: int) -> str:
    run.child.wait(2 * PATIENCE)
    output = run.log.read_text()
    expect_equal(run.child.returncode, status, f"the status after {output}")
    return output


def restart(daemon: Daemon) -> None:
    """Kills a server or a sentinel, and starts it with the file that it has rewritten."""
    daemon.kill()
    daemon.process = daemon.workspace.start(daemon.process.child.args, daemon.folder)
    wait_until(lambda: daemon.info("default").get("loading") != "1", "it has started again")
