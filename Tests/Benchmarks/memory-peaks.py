#!/usr/bin/env python3
"""The peak of Mastergate's memory when requests or messages pile up, in a container of 128 and of 512 MiB, with default settings.

The peak is that of resident memory without the pages of files, which the kernel can take back. Beside it stands the most that the kernel's
buffers of Mastergate's sockets have held. Two small clients take part in each situation, and must stay connected.

The limit is only shown to Mastergate, in a mount namespace. With --enforce, it runs in a control group below that of this tool, and the kernel
kills it at the limit (root).

It ends with 1 if a peak reaches 90 % of the limit, if the process is killed, or if a small client is disconnected.
"""

import argparse
import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from backends import Backend
from clients import RESPClient
from gate import SETTINGS, Gate
from processes import HOST, allow_many_sockets

ROOT = Path(__file__).resolve().parents[2]
MEBIBYTE = 1 << 20
SHARE_MAX = 0.9
# Loopback's own segments are so large that the kernel would give each socket far larger buffers than a network does.
SEGMENT_BYTES = 1400
# By then, Mastergate has returned the pages of files that only its start has read.
STARTUP_SECONDS = 3.5
QUIET_SECONDS = 3
BURST_SECONDS_MAX = 60


def upload(key: int, size: int) -> bytes:
    return b"PUT /SET/key%d HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n" % (key, size) + bytes(size)


def write(key: int, size: int) -> bytes:
    name = b"key%d" % key
    return b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n" % (len(name), name, size, bytes(size))


class Trial:
    """One instance in front of one backend, with its clients."""

    def __init__(self, backend: Backend, gate: Gate, limit: int, stack: contextlib.ExitStack) -> None:
        self.gate = gate
        self.limit = limit
        self.stack = stack
        self.masters = [shard.master for shard in backend.layout.shards]
        self.socket_bytes = 0
        self.peak_bytes = 0
        self.small = {self.served(gate.http_port, upload(0, 1)): upload(0, 1), self.served(gate.resp_port, write(0, 1)): write(0, 1)}
        time.sleep(STARTUP_SECONDS)

    def served(self, port: int, request: bytes) -> socket.socket:
        client = self.stack.enter_context(socket.socket())
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, SEGMENT_BYTES)
        client.settimeout(60)
        client.connect((HOST, port))
        client.sendall(request)
        assert client.recv(4096), "a client was disconnected before the burst"
        client.setblocking(False)
        return client

    def burst(self, port: int, count: int, request: Callable[[int, int], bytes], size: int, trouble: Callable[[], None]) -> None:
        clients = [self.served(port, request(key, 1)) for key in range(count)]
        trouble()
        for client, small_request in self.small.items():
            client.send(small_request)
        # A hundred keys reach every master, and need little memory here.
        requests = [memoryview(request(key, size)) for key in range(100)]
        unsent = {client: requests[index % len(requests)] for index, client in enumerate(clients)}
        began = progress_at = time.monotonic()
        while (now := time.monotonic()) < min(progress_at + QUIET_SECONDS, began + BURST_SECONDS_MAX):
            for client, rest in list(unsent.items()):
                try:
                    unsent[client] = rest[client.send(rest) :]
                    progress_at = now
                except BlockingIOError:
                    continue
                except OSError:
                    unsent[client] = rest[:0]
                if not unsent[client]:
                    del unsent[client]
            self.sample()

    def sample(self) -> None:
        self.sample_peak()
        self.sample_sockets()
        time.sleep(0.1)

    def sample_peak(self) -> None:
        """The kernel's peak includes the pages of files. If Mastergate returns some after the peak, the result is too high by a few MB."""
        # A killed process has no figures.
        with contextlib.suppress(StopIteration):
            file_bytes = int(self.gate.process.status("RssFile")) * 1024
            self.peak_bytes = max(self.peak_bytes, self.gate.peak_memory() - file_bytes)

    def sample_sockets(self) -> None:
        ends = [f"sport = :{self.gate.http_port}", f"sport = :{self.gate.resp_port}", *(f"dport = :{master.port}" for master in self.masters)]
        listing = subprocess.run(["ss", "-Htmn", f"( {' or '.join(ends)} )"], check=True, capture_output=True, text=True).stdout
        # Received, reserved and queued for sending; see ss(8).
        figures = re.findall(r"skmem:\(r(\d+),.*?,f(\d+),w(\d+),", listing)
        self.socket_bytes = max(self.socket_bytes, sum(int(figure) for three in figures for figure in three))

    def dead_master(self) -> None:
        def kill() -> None:
            for master in self.masters:
                master.process.kill()
            time.sleep(0.5)

        self.burst(self.gate.http_port, 2500 * self.limit // 128, upload, 60_000, kill)

    def frozen(self, port: int, request: Callable[[int, int], bytes]) -> None:
        def freeze() -> None:
            for master in self.masters:
                master.process.freeze()

        self.burst(port, 1000, request, 1_000_000, freeze)

    def event_streams(self) -> None:
        request = b"GET /SUBSCRIBE/news HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n\r\n"
        for _ in range(1000 * self.limit // 128):
            self.served(self.gate.http_port, request)
        with contextlib.closing(RESPClient(self.gate.resp_port)) as publisher:
            assert publisher.call("PUBLISH", "news", b"x" * 250_000) != 0, "nobody listens"
        for _ in range(QUIET_SECONDS * 5):
            self.sample()

    def have_small_clients_stayed(self) -> bool:
        return all(is_open(client) for client in self.small)


def is_open(client: socket.socket) -> bool:
    try:
        return bool(client.recv(65536) and client.recv(65536))
    except BlockingIOError:
        return True
    except OSError:
        return False


SITUATIONS: dict[str, tuple[str, Callable[[Trial], None]]] = {
    "uploads": ("the master is dead; 2,500 HTTP clients for each 128 MiB upload 60 KB", Trial.dead_master),
    "frozen": ("Redis is frozen; 1,000 clients send 1 MB each", lambda trial: trial.frozen(trial.gate.resp_port, write)),
    "frozen-http": ("the same by HTTP", lambda trial: trial.frozen(trial.gate.http_port, upload)),
    "streams": ("a message of 250 KB goes to 1,000 event streams for each 128 MiB", Trial.event_streams),
}


@contextlib.contextmanager
def control_group(limit: int) -> Iterator[str]:
    """Yields the shell's words that enter a new group with that limit."""
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    older = [f"memory{path}" for _, controllers, path in lines if "memory" in controllers.split(",")]
    group = Path(f"/sys/fs/cgroup/{older[0] if older else lines[-1][2]}/mastergate-{os.getpid()}")
    try:
        group.mkdir()
    except OSError as error:
        raise SystemExit(f"This machine cannot enforce a limit: {error}") from error
    try:
        (group / ("memory.limit_in_bytes" if older else "memory.max")).write_text(str(limit * MEBIBYTE))
        yield f"sh -c 'echo $$ >{group}/cgroup.procs && exec \"$@\"' sh"
    finally:
        group.rmdir()


def shown_limit(limit: int, folder: Path) -> str:
    """Returns the shell's words that start a program where the kernel's files show that limit."""
    (folder / "cgroup").mkdir()
    (folder / "cgroup/memory.max").write_text(f"{limit * MEBIBYTE}\n")
    return f"unshare --map-root-user --mount sh -c 'mount --bind {folder}/cgroup /sys/fs/cgroup && exec \"$@\"' sh"


class Result(NamedTuple):
    text: str
    holds: bool


def measure(options: argparse.Namespace, situation: Callable[[Trial], None], topology: str, limit: int) -> Result:
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="mastergate-memory-"))
        words = stack.enter_context(control_group(limit)) if options.enforce else shown_limit(limit, Path(folder))
        launcher = Path(folder) / "launcher"
        launcher.write_text(f'#!/bin/sh\nexec {words} {options.program.resolve()} "$@"\n')
        launcher.chmod(0o755)
        backend = stack.enter_context(contextlib.closing(Backend(topology, folder, replicas=0)))
        gate = Gate(backend.workspace, launcher, dict.fromkeys(SETTINGS) | backend.layout.settings() | {"threads": 1 if limit <= 128 else 2})
        gate.await_ready()
        trial = Trial(backend, gate, limit, stack)
        situation(trial)
        if gate.process.child.poll() is not None:
            return Result("killed", holds=False)
        trial.sample_peak()
        peak = trial.peak_bytes / MEBIBYTE
        have_stayed = trial.have_small_clients_stayed()
        text = f"{peak:.0f} + {trial.socket_bytes / MEBIBYTE:.0f}{'' if have_stayed else '; a small client was disconnected'}"
        return Result(text, holds=have_stayed and peak < limit * SHARE_MAX)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("--only", nargs="+", choices=SITUATIONS, default=list(SITUATIONS))
    parser.add_argument("--limits", nargs="+", type=int, default=[128, 512], metavar="MIB")
    parser.add_argument("--enforce", action="store_true")
    options = parser.parse_args()
    if not os.access(options.program, os.X_OK):
        parser.error(f"there is no program at {options.program}")
    allow_many_sockets()
    columns = [(topology, limit) for limit in options.limits for topology in ("sentinels", "cluster")]
    print("| MiB of the process + of its sockets |", " | ".join(f"{topology}, {limit} MiB" for topology, limit in columns), "|")
    print("|---|" + "--:|" * len(columns))
    results: list[Result] = []
    for title, situation in (SITUATIONS[name] for name in options.only):
        row = [measure(options, situation, topology, limit) for topology, limit in columns]
        print("|", " | ".join([title, *(result.text for result in row)]), "|", flush=True)
        results += row
    return 0 if all(result.holds for result in results) else 1


if __name__ == "__main__":
    sys.exit(main())
