"""Child processes that cannot outlive the run, their ports, and waiting for conditions."""

import ctypes
import os
import resource
import signal
import socket
import struct
import subprocess
import threading
import time
from pathlib import Path

# Only a failing test waits this long. It is more than the 30 s for which a starved sentinel stops acting (TILT).
PATIENCE = int(os.environ.get("PROMISE_PATIENCE", "45"))

NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, DUMP_REQUEST, NLMSG_DONE, TCP_ESTABLISHED = 4, 20, 0x301, 3, 1
HOST = "127.0.0.1"
PR_SET_PDEATHSIG = 1
prctl = ctypes.CDLL(None).prctl


def die_with_parent():
    prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL))


def allow_many_sockets():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def threads_of(process):
    return os.listdir(f"/proc/{process.child.pid}/task")


def is_asleep(thread):
    """Whether the thread neither runs, nor waits for the CPU or a disk."""
    try:
        with open(f"/proc/{thread}/task/{thread}/stat", "rb", buffering=0) as file:
            return file.read().rpartition(b") ")[2][:1] not in (b"R", b"D")
    except (FileNotFoundError, ProcessLookupError):
        return True


def eventually(condition, patience=PATIENCE, pause_max=0.05):
    """Returns the first true value of the condition, or its last value when the time is up."""
    deadline = time.monotonic() + patience
    pause = 0.002
    while not (value := condition()) and time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(pause * 1.5, pause_max)
    return value


def wait_until(condition, what):
    """Waits for a step of the set-up."""
    value = eventually(condition)
    assert value, f"timed out waiting until {what}"
    return value


def listen(port):
    try:
        return socket.create_server((HOST, port))
    except OSError:
        return None


def is_free(port):
    if listener := listen(port):
        listener.close()
    return listener is not None


class Ports:
    """A block of ports. Listening on its first one claims it against other workers and other runs."""

    ALL = range(10000, 15000)
    BLOCK = 200
    REFUSED_BY_BROWSERS = 10080

    def __init__(self):
        self.lock = threading.Lock()
        for first in self.ALL[:: self.BLOCK]:
            self.claim = listen(first)
            if self.claim:
                self.free = [port for port in range(first + 1, first + self.BLOCK) if port != self.REFUSED_BY_BROWSERS]
                return
        raise AssertionError(f"every block of ports in {self.ALL} is taken")

    def take(self, also_at=0):
        with self.lock:
            port = next((port for port in self.free if is_free(port) and is_free(port + also_at)), None)
            assert port, "no port is free"
            self.free.remove(port)
        return port

    def give_back(self, ports):
        with self.lock:
            self.free += ports


class Workspace:
    """Owns a folder, ports and processes, and gives them up together."""

    def __init__(self, folder, ports):
        self.folder = folder
        self.ports = ports
        self.taken = []
        self.processes = []

    def port(self, also_at=0):
        self.taken.append(self.ports.take(also_at))
        return self.taken[-1]

    def subfolder(self, name):
        (self.folder / name).mkdir()
        return self.folder / name

    def start(self, command, folder):
        self.processes.append(Process(command, folder))
        return self.processes[-1]

    def close(self):
        for process in reversed(self.processes):
            process.kill()
        self.ports.give_back(self.taken)
        self.processes, self.taken = [], []


class Process:
    def __init__(self, command, folder):
        self.log = folder / "log"
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MASTERGATE")}
        with self.log.open("ab") as log:
            self.child = subprocess.Popen(
                command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent
            )

    def assert_alive(self):
        assert self.child.poll() is None, f"{self.child.args[0]} ended with {self.child.returncode}:\n{self.log.read_text(errors='replace')[-3000:]}"

    def status(self, field):
        lines = Path(f"/proc/{self.child.pid}/status").read_text().splitlines()
        return next(line.split()[1] for line in lines if line.startswith(f"{field}:"))

    def cpu_seconds(self):
        """By the process's own clock: /proc counts in ticks of 10 ms, which is all that a short workload takes."""
        clock = ctypes.c_int()
        assert ctypes.CDLL(None).clock_getcpuclockid(self.child.pid, ctypes.byref(clock)) == 0
        return time.clock_gettime(clock.value)

    def freeze(self):
        self.child.send_signal(signal.SIGSTOP)
        wait_until(lambda: self.status("State") == "T", "the process has stopped")

    def thaw(self):
        self.child.send_signal(signal.SIGCONT)

    def kill(self):
        self.child.kill()
        self.child.wait()


def backed_up(port, count):
    """The ports of the peers from which the kernel has received at least `count` bytes that the server at this port has not read.

    See sock_diag(7). /proc/net/tcp says the same, but lists every closed connection too, which takes seconds on a busy machine.
    """
    request = struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, 1 << TCP_ESTABLISHED) + struct.pack("!H46x", port)
    peers = set()
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(request), SOCK_DIAG_BY_FAMILY, DUMP_REQUEST) + request)
        for _ in range(1000):
            data = kernel.recv(65536)
            while data:
                length, kind = struct.unpack_from("=IH", data)
                if kind == NLMSG_DONE:
                    return peers
                assert kind == SOCK_DIAG_BY_FAMILY, "the kernel does not list its sockets"
                (local, peer), (unread,) = struct.unpack_from("!HH", data, 20), struct.unpack_from("=I", data, 72)
                if local == port and unread >= count:
                    peers.add(peer)
                data = data[length:]
    raise AssertionError("an endless list of sockets")
