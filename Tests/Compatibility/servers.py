"""Starts Redis and Mastergate on 127.0.0.1, talks to them, and ends them."""

import contextlib
import http.client
import json
import os
import random
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

PORTS = range(9500, 10000)
# Only a failure waits this long. A sentinel that was kept from the CPU for 2 s does nothing for 30 s.
PATIENCE = 120
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("MASTERGATE_")}


def wait(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            if condition():
                return
        time.sleep(0.1)
    raise AssertionError(f"waited {PATIENCE} s in vain for {what}")


def connect(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), PATIENCE)


def ask(port: int, *commands: str) -> str:
    """Returns the replies to inline commands, as they come over the wire."""
    with connect(port) as link:
        link.sendall("".join(f"{command}\r\n" for command in (*commands, "PING")).encode())
        replies = b""
        while not replies.endswith(b"+PONG\r\n"):
            part = link.recv(65536)
            if not part:
                raise ConnectionError(f"closed after {replies!r}")
            replies += part
        return replies.decode(errors="replace")


@dataclass(frozen=True)
class Response:
    status: int
    media_type: str
    text: str


def request(port: int, path: str, method: str = "GET") -> Response:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as link:
        link.request(method, path)
        response = link.getresponse()
        media_type = response.getheader("Content-Type", "").partition(";")[0]
        return Response(response.status, media_type, "" if media_type == "text/event-stream" else response.read().decode())


@dataclass(frozen=True)
class Gate:
    """A running Mastergate."""

    resp: int
    http: int
    admin: int
    configuration: Path

    def metrics(self) -> str:
        return request(self.admin, "/metrics").text

    def status(self, page: str = "/?format=json") -> Any:
        return json.loads(request(self.admin, page).text)


class Unsupported(Exception):
    """The program refuses a configuration, as a release does that is older than the feature."""


class Lab(contextlib.ExitStack):
    """A folder, ports and processes, all of which end with the `with` block."""

    def __init__(self, program: Path) -> None:
        super().__init__()
        self.program = program
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="mastergate-compatibility-")))
        self.servers: dict[int, subprocess.Popen[bytes]] = {}

    def port(self) -> int:
        for port in random.sample(PORTS, len(PORTS)):
            # The name keeps other threads and other runs from the port until its server listens.
            with contextlib.ExitStack() as attempt, socket.socket() as probe, contextlib.suppress(OSError):
                attempt.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0mastergate-compatibility-{port}")
                probe.bind(("127.0.0.1", port))
                self.push(attempt.pop_all())
                return port
        raise AssertionError(f"no port is free in {PORTS}")

    def redis(self, *options: object) -> int:
        port = self.port()
        fixed = ("--bind", "127.0.0.1", "--port", port, "--save", "", "--dbfilename", f"{port}.rdb", "--repl-diskless-sync-delay", 0)
        self.servers[port] = self._start(port, "redis-server", *fixed, *options)
        return port

    def replica(self, master: int) -> int:
        port = self.redis("--replicaof", "127.0.0.1", master)
        wait("a replica to catch up", lambda: "master_link_status:up" in ask(port, "INFO replication"))
        return port

    def sentinel(self, **masters: int) -> int:
        port = self.port()
        lines = ["bind 127.0.0.1", f"port {port}"]
        for name, master in masters.items():
            # A busy machine must not look like a dead master.
            lines += [f"sentinel monitor {name} 127.0.0.1 {master} 1", f"sentinel down-after-milliseconds {name} {PATIENCE * 1000}"]
        (self.folder / "sentinel.conf").write_text("\n".join(lines) + "\n")
        self._start(port, "redis-server", "sentinel.conf", "--sentinel")
        return port

    def mastergate(self, settings: dict[str, object], is_ready: bool = True) -> Gate:
        gate = Gate(self.port(), self.port(), self.port(), self.folder / "mastergate.yaml")
        gate.configuration.write_text(
            "".join(f"{key}: {json.dumps(value)}\n" for key, value in {**settings, "threads": 1, "reload_on_change": False}.items())
        )
        words = ["--config", str(gate.configuration)]
        for flag, port in (("--listen", gate.resp), ("--http", gate.http), ("--admin", gate.admin)):
            words += [flag, f"127.0.0.1:{port}"]
        self._start(gate.admin, self.program, "run", *words)
        wait("/readyz" if is_ready else "/livez", lambda: request(gate.admin, "/readyz" if is_ready else "/livez").status == 200)
        return gate

    def _start(self, port: int, *words: object) -> "subprocess.Popen[bytes]":
        """Returns when the process listens on `port`."""
        log = self.folder / f"{port}.log"
        with log.open("w") as output:
            process = subprocess.Popen(
                list(map(str, words)), cwd=self.folder, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        self.callback(process.wait)
        self.callback(process.kill)

        def listens() -> bool:
            if process.poll() == os.EX_CONFIG:
                raise Unsupported(log.read_text().strip())
            assert process.returncode is None, f"{words[0]} has ended:\n{log.read_text()}"
            connect(port).close()
            return True

        wait(f"{words[0]} to listen", listens)
        return process
