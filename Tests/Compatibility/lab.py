"""Runs a Mastergate of any release before the servers of the promise matrix, and talks to both."""

import contextlib
import http.client
import json
import os
import socket
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "Library"))

from processes import Ports, Workspace
from servers import Sentinel, Server
from waiting import waiter

# Only a failure waits this long. A sentinel that was kept from the CPU for 2 s does nothing for 30 s.
PATIENCE = 120
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("MASTERGATE_")}
PORTS = Ports()
wait = waiter(PATIENCE, (ConnectionError,))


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
        self.workspace = Workspace(self.folder, PORTS)
        self.callback(self.workspace.close)
        self.servers: dict[int, Server] = {}

    def port(self) -> int:
        return self.workspace.port()

    def redis(self, *configuration: str, is_clustered: bool = False) -> int:
        server = Server(self.workspace, clustered=is_clustered, configuration=configuration)
        server.start()
        server.connect().close()
        self.servers[server.port] = server
        return server.port

    def replica(self, master: int) -> int:
        port = self.redis(f"replicaof 127.0.0.1 {master}")
        wait("a replica to catch up", lambda: "master_link_status:up" in ask(port, "INFO replication"))
        return port

    def sentinel(self, **masters: int) -> int:
        (first, master), *others = masters.items()
        sentinel = Sentinel(self.workspace, first, self.servers[master], [])
        for name, port in others:
            # A busy machine must not look like a dead master.
            sentinel.configuration += [f"sentinel monitor {name} 127.0.0.1 {port} 1", f"sentinel down-after-milliseconds {name} 600000"]
        sentinel.start()
        sentinel.connect().close()
        return sentinel.port

    def mastergate(self, settings: dict[str, object], is_ready: bool = True) -> Gate:
        gate = Gate(self.port(), self.port(), self.port(), self.folder / "mastergate.yaml")
        gate.configuration.write_text(
            "".join(f"{key}: {json.dumps(value)}\n" for key, value in {**settings, "threads": 1, "reload_on_change": False}.items())
        )
        words = ["--config", str(gate.configuration)]
        for flag, port in (("--listen", gate.resp), ("--http", gate.http), ("--admin", gate.admin)):
            words += [flag, f"127.0.0.1:{port}"]
        process = self.workspace.start([self.program, "run", *words], self.workspace.subfolder(f"mastergate-{gate.admin}"))
        path = "/readyz" if is_ready else "/livez"

        def answers() -> bool:
            if process.child.poll() == os.EX_CONFIG:
                raise Unsupported(process.log.read_text().strip())
            process.assert_alive()
            return request(gate.admin, path).status == 200

        wait(path, answers)
        return gate
