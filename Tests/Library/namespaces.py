"""Hosts in network namespaces, and the router between them, which is the namespace of this process. No packet can leave them."""

import contextlib
import ctypes
import itertools
import os
import socket
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from clients import CLOSED, RESPClient
from processes import Process, die_with_parent, eventually

SUBNET = "10.77.0.0/16"
LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNS, CLONE_NEWUSER, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x10000000, 0x20000000, 0x40000000
# Sentinels may be in TILT mode for 30 s, and a full synchronisation may follow.
SETUP_SECONDS = 90


class RigError(Exception):
    """The run cannot go on."""


class ChildFailed(AssertionError):
    """Its text is the traceback of that process."""


def wait_for(what: str, condition: Callable[[], object]) -> None:
    if not eventually(condition, SETUP_SECONDS, pause_max=0.3):
        raise RigError(f"waited {SETUP_SECONDS} s for {what}")


def run(*command: str, lines: Iterable[str] = ()) -> str:
    result = subprocess.run(command, input="".join(f"{line}\n" for line in lines), capture_output=True, text=True, timeout=SETUP_SECONDS)
    if result.returncode:
        raise RigError(f"{' '.join(command)}: {result.stdout}{result.stderr}")
    return result.stdout.strip()


def apart(work: Callable[[], object], own_network: bool = True) -> None:
    """Calls `work` as the first process of new namespaces, and fails if it does. The kernel ends all of their processes afterwards."""

    def unshare() -> None:
        user, group = os.geteuid(), os.getegid()
        if LIBC.unshare(CLONE_NEWNS | CLONE_NEWPID | (CLONE_NEWNET if own_network else 0) | (CLONE_NEWUSER if user else 0)) != 0:
            raise RigError(f"this needs root or user namespaces: {os.strerror(ctypes.get_errno())}")
        for name, text in {"setgroups": "deny", "uid_map": f"0 {user} 1", "gid_map": f"0 {group} 1"}.items() if user else []:
            Path("/proc/self", name).write_text(text)
        in_child(mount_and_work)

    def mount_and_work() -> None:
        run("mount", "--make-rprivate", "/")
        run("mount", "-t", "proc", "proc", "/proc")
        work()

    in_child(unshare)


def in_child(work: Callable[[], object]) -> None:
    sys.stdout.flush()
    with tempfile.TemporaryFile("w+", buffering=1) as report:
        if (child := os.fork()) == 0:
            status = 1
            try:
                die_with_parent()
                work()
                status = 0
            except BaseException as error:
                print(error if isinstance(error, ChildFailed) else traceback.format_exc(), file=report)
            finally:
                sys.stdout.flush()
                os._exit(status)
        if status := os.waitpid(child, 0)[1]:
            report.seek(0)
            raise ChildFailed(report.read() or f"the process has ended with the status {status}")


class Host:
    """A machine that runs one program. Its address outlives the program, so a dead server refuses connections."""

    def __init__(self, folder: Path, number: int) -> None:
        self.name = folder.name
        self.folder = folder
        self.ip = f"10.77.{number}.2"
        self.port = 7000 + number
        self.bus = self.port + 10000
        self.address = f"{self.ip}:{self.port}"
        self.command: list[str] = []
        folder.mkdir()
        self.holder = Process(["unshare", "--net", "sleep", "infinity"], folder)
        namespace = f"/proc/{self.holder.child.pid}/ns/net"
        wait_for("a network namespace", lambda: os.readlink(namespace) != os.readlink("/proc/self/ns/net"))
        self.enter = ["nsenter", f"--net={namespace}"]
        gateway = f"10.77.{number}.1"
        cable = f"link add {self.name} up type veth peer name uplink netns {self.holder.child.pid}"
        run("ip", "-batch", "-", lines=[cable, f"address add {gateway}/30 dev {self.name}"])
        inner = ["link set lo up", "link set uplink up", f"address add {self.ip}/30 dev uplink", f"route add {SUBNET} via {gateway}"]
        run(*self.enter, "ip", "-batch", "-", lines=inner)

    def start(self, *arguments: str) -> None:
        self.process = Process([*self.enter, *self.command, *arguments], self.folder)
        wait_for(f"{self.name} to listen", self.is_listening)

    def is_listening(self) -> bool:
        self.process.assert_alive()
        with socket.socket() as probe:
            return probe.connect_ex((self.ip, self.port)) == 0

    def call(self, *command: object) -> Any:
        """Uses a new connection, because sentinels close those of a server that they reconfigure. No partition is in its way."""
        try:
            with contextlib.closing(RESPClient(self.port, self.ip)) as client:
                return client.call(*command)
        except OSError:
            return CLOSED

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")


class Router:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.hosts: list[Host] = []
        # Nested partitions may overlap, and the kernel refuses the same rule twice with one priority.
        self.depth = 0
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

    def add(self, kind: str, count: int) -> list[Host]:
        for _ in range(count):
            number = len(self.hosts) + 1
            self.hosts.append(Host(self.folder / f"{kind}{number}", number))
        return self.hosts[-count:]

    @contextlib.contextmanager
    def partition(self, side: list[Host], others: list[Host] | None = None) -> Iterator[None]:
        """Silently drops the packets between `side` and the others, which are all by default."""
        rules = []
        for near, far in itertools.product(side, self.hosts if others is None else others):
            if far not in side:
                rules += [f"from {near.ip} to {far.ip}", f"from {far.ip} to {near.ip}"]
        self.depth += 1
        run("ip", "-batch", "-", lines=(f"rule add {rule} priority {self.depth} blackhole" for rule in rules))
        try:
            yield
        finally:
            run("ip", "-batch", "-", lines=(f"rule delete {rule} priority {self.depth} blackhole" for rule in rules))
            self.depth -= 1
