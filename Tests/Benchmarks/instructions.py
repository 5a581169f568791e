#!/usr/bin/env python3
"""Counts the instructions outside the kernel that a request costs, by valgrind's callgrind. Unlike a time, the count hardly varies.

    make instructions                                # fails if a count is 5 % above that in Tests/Benchmarks/instructions.json
    Tests/Benchmarks/instructions.py --only hget hpipe --top 20
    Tests/Benchmarks/instructions.py --record             # after a change that is worth its cost, or with another toolchain

50 clients send at once to the program of `make build` with one thread. Work that the clock paces (sweeps, samples, reports of late replies)
is shown apart and not judged: valgrind slows the program fifty times, so each request would get fifty times its share.
"""

import argparse
import collections
import contextlib
import json
import platform
import re
import resource
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import backends
import turns
from clients import RESPClient, encoded
from programs import free_port

ROOT = Path(__file__).resolve().parents[2]
RECORD = ROOT / "Tests/Benchmarks/instructions.json"
HOST = "127.0.0.1"
CLIENTS = 50
RISE_MAX = 1.05
PATIENCE_SECONDS = 120
WARMING_ROUNDS = 30
PASSWORD = "worker-secret"
POP = "*3\r\n$5\r\nBLPOP\r\n$4\r\njobs\r\n$1\r\n0\r\n"
# The symbols of the functions with which paced work begins. Their closures must not match, or the closures' work would be taken off twice.
# The sweep begins in the closure that its ticker is given, because the ticker itself only schedules that closure.
PACED = (r".*6WorkerC11beginSweeps.*yycfU_TA", r".*10takeSample.*OwnerVtF", r".*15noteLateReplies[^y]*yyF")


class Load(NamedTuple):
    topology: str
    request: str
    depth: int
    # Each reply contains it once.
    mark: str = turns.VALUE
    # Whether Redis has a password that only the clients know, and each client has a name.
    is_named: bool = False
    # So many other workers have blocked once, and have left their links idle.
    idle_links: int = 0

    @property
    def rounds(self) -> int:
        return 400 if self.depth == 1 else 100


LOADS = {
    "get": Load("single", turns.GET, 1),
    "get_p16": Load("single", turns.GET, 16),
    "hget": Load("single", turns.HTTP_GET, 1),
    "hpipe": Load("single", turns.HTTP_GET, 16),
    "cluster_p16": Load("cluster", turns.GET, 16),
    "mirror_p16": Load("mirror", turns.SET, 16, "+OK"),
    "pop": Load("single", POP, 1),
    "pop_idle": Load("single", POP, 1, idle_links=2000),
    "named": Load("single", POP, 1, is_named=True),
    "named_idle": Load("single", POP, 1, is_named=True, idle_links=2000),
}
# A row, the row that it is compared with, and the largest ratio.
RATIOS = [("named", "pop", 1.3), ("pop_idle", "pop", 1.1), ("named_idle", "named", 1.1)]


class Profile:
    """One thread's file of callgrind."""

    def __init__(self, path: Path) -> None:
        self.own: collections.Counter[str] = collections.Counter()
        self.paced = 0
        names: dict[str, str] = {}
        function = callee = ""
        is_call = False
        for line in path.read_text(errors="replace").splitlines():
            if named := re.match(r"(c?)fn=\((\d+)\) ?(.*)", line):
                callee = names.setdefault(named[2], named[3])
                function = function if named[1] else callee
            elif line.startswith("calls="):
                is_call = True
            elif cost := re.match(r"[-+*\d]+ (\d+)", line):
                if not is_call:
                    self.own[function] += int(cost[1])
                elif is_paced(callee) and not is_paced(function):
                    self.paced += int(cost[1])
                is_call = False


def is_paced(symbol: str) -> bool:
    return any(re.fullmatch(pattern, symbol) for pattern in PACED)


def check_paced(program: Path) -> None:
    """Ends the tool if a function was renamed or inlined, because its work would then be judged as that of the requests."""
    symbols = subprocess.check_output(["nm", "--format=just-symbols", program], text=True).splitlines()
    for pattern in PACED:
        if not any(re.fullmatch(pattern, symbol) for symbol in symbols):
            raise SystemExit(f"No function of {program} matches {pattern}. Correct PACED in {Path(__file__).name}.")


def check_sweeps_are_paced(found: Profile) -> None:
    """Ends the tool if the sweep has begun elsewhere than PACED says, because the count would then vary with the machine's speed."""
    sweep_cost = sum(cost for symbol, cost in found.own.items() if "5sweep" in symbol)
    if sweep_cost > found.paced:
        raise SystemExit(f"The sweeps took {sweep_cost} instructions, but only {found.paced} count as paced. Correct PACED in {Path(__file__).name}.")


def start_server(stack: contextlib.ExitStack, folder: str, is_cluster: bool = False) -> str:
    server = backends.start_server(folder, is_clustered=is_cluster)
    stack.callback(server.kill)
    port: int = server.port
    client = ["redis-cli", "-p", str(port)]
    if is_cluster:
        subprocess.check_output([*client, "CLUSTER", "ADDSLOTSRANGE", "0", "16383"])
    for _ in range(10 * PATIENCE_SECONDS):
        if subprocess.check_output([*client, "SET", "key", turns.VALUE]).startswith(b"OK"):
            return f"{HOST}:{port}"
        time.sleep(0.1)
    raise SystemExit(f"the server at port {port} takes no writes")


def start_servers(stack: contextlib.ExitStack, folder: str, topology: str) -> dict[str, object]:
    """Returns the settings that lead to them."""
    if topology == "cluster":
        return {"cluster": [start_server(stack, folder, is_cluster=True)]}
    if topology == "single":
        return {"upstream": start_server(stack, folder)}
    pools = {name: {"servers": [start_server(stack, folder)]} for name in ("main", "shadow")}
    return {"pools": pools, "routes": [{"pool": "main", "mirrors": [{"pool": "shadow"}]}]}


def prepare_queue(stack: contextlib.ExitStack, address: str, load: Load) -> RESPClient:
    """Returns a direct client of the server, which now has a job for every pop."""
    direct = stack.enter_context(contextlib.closing(RESPClient(int(address.rpartition(":")[2]))))
    direct.must("RPUSH", "jobs", *[turns.VALUE] * (CLIENTS * (WARMING_ROUNDS + load.rounds)))
    if load.is_named:
        direct.must("CONFIG", "SET", "requirepass", PASSWORD)
    return direct


def greet(client: socket.socket, *command: str) -> None:
    client.sendall(encoded([command]))
    if (reply := client.recv(1 << 16)) != b"+OK\r\n":
        raise SystemExit(f"{command[0]} has failed: {reply[:200]!r}")


def leave_idle_links(workers: list[socket.socket], direct: RESPClient) -> None:
    for worker in workers:
        worker.sendall(b"BLPOP other 0\r\n")
    for _ in range(10 * PATIENCE_SECONDS):
        if f"blocked_clients:{len(workers)}\r" in direct.must("INFO", "clients"):
            break
        time.sleep(0.1)
    else:
        raise SystemExit(f"the {len(workers)} other workers do not all block")
    direct.must("RPUSH", "other", *["job"] * len(workers))
    for worker in workers:
        worker.recv(1 << 16)


def connect(port: int, process: subprocess.Popen[bytes], log: Path) -> socket.socket:
    for _ in range(10 * PATIENCE_SECONDS):
        if process.poll() is not None:
            raise SystemExit(f"the program has ended with status {process.returncode}:\n{log.read_text(errors='replace')[-2000:]}")
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection((HOST, port), PATIENCE_SECONDS)
        time.sleep(0.1)
    raise SystemExit(f"the program does not listen at port {port}")


def send(clients: list[socket.socket], load: Load, rounds: int) -> None:
    for _ in range(rounds):
        for client in clients:
            client.sendall(load.request.encode() * load.depth)
        for client in clients:
            replies = b""
            while replies.count(load.mark.encode()) < load.depth:
                part = client.recv(1 << 16)
                if not part or part.startswith((b"-", b"HTTP/1.1 5")):
                    raise SystemExit(f"a request has failed: {part[:200]!r}")
                replies += part


def profile(program: Path, load: Load) -> Profile:
    """Returns that of the thread which serves the clients."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        settings = Path(folder, "mastergate.yaml")
        source = start_servers(stack, folder, load.topology)
        direct = prepare_queue(stack, str(source["upstream"]), load) if load.request == POP else None
        settings.write_text(json.dumps(source | ({"redis.idle_link_timeout": "1h"} if load.idle_links else {})))
        port = free_port()
        front = "http" if load.request == turns.HTTP_GET else "listen"
        ports = {"listen": "off", "http": "off", "admin": "off", front: f"{HOST}:{port}"}
        # Debian 12's valgrind gives up on DWARF 5, and the symbols are enough.
        copy = Path(folder, "mastergate")
        subprocess.run(["strip", "--strip-debug", "-o", copy, program], check=True)
        command = ["valgrind", "--tool=callgrind", "--separate-threads=yes", f"--callgrind-out-file={folder}/profile", str(copy)]
        command += [f"--config={settings}", "--threads=1", *(f"--{name}={address}" for name, address in ports.items())]
        log = Path(folder, "log")
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=stack.enter_context(log.open("w"))))
        stack.callback(process.kill)
        everyone = [stack.enter_context(connect(port, process, log)) for _ in range(CLIENTS + load.idle_links)]
        clients, others = everyone[:CLIENTS], everyone[CLIENTS:]
        if load.is_named:
            for client in everyone:
                greet(client, "AUTH", PASSWORD)
            for client in clients:
                greet(client, "CLIENT", "SETNAME", "worker")
        if direct and others:
            leave_idle_links(others, direct)
        send(clients, load, WARMING_ROUNDS)
        subprocess.run(["callgrind_control", "--zero", str(process.pid)], capture_output=True, check=True)
        send(clients, load, load.rounds)
        subprocess.run(["callgrind_control", "--dump", str(process.pid)], capture_output=True, check=True)
        return max((Profile(path) for path in Path(folder).glob("profile*")), key=lambda each: each.own.total())


def print_costliest(found: Profile, count: int, requests: int) -> None:
    lines = "".join(f"{cost / requests:10.0f}  {symbol}\n" for symbol, cost in found.own.most_common(count))
    subprocess.run(["swift", "demangle", "--simplified"], input=lines, text=True, check=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--top", type=int, default=0, help="show so many of the costliest functions")
    parser.add_argument("--record", action="store_true", help="make these counts the recorded ones")
    options = parser.parse_args()
    if not options.program.is_file():
        parser.error(f"there is no program at {options.program}; `make build` builds it")
    check_paced(options.program)
    record = json.loads(RECORD.read_text())
    counts = record.setdefault(platform.machine(), {})
    # Under valgrind, the program cannot raise its own limit.
    files_max = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 20_000)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    faults = []
    measured: dict[str, int] = {}
    for name in options.only:
        load = LOADS[name]
        requests = CLIENTS * load.rounds * load.depth
        found = profile(options.program, load)
        check_sweeps_are_paced(found)
        count = measured[name] = round((found.own.total() - found.paced) / requests)
        print(f"{name:12} {count:6} instructions, recorded {counts.get(name, 'none')}; paced work {found.paced / requests:.0f}", flush=True)
        if options.top:
            print_costliest(found, options.top, requests)
        if options.record:
            counts[name] = count
        elif name not in counts:
            faults.append(f"{name} has no count for {platform.machine()}")
        elif count > RISE_MAX * counts[name]:
            faults.append(f"{name} has risen by {100 * (count / counts[name] - 1):.0f} %")
    for name, base, ratio_max in RATIOS:
        if name in measured and base in measured and measured[name] > ratio_max * measured[base]:
            faults.append(f"{name} costs {measured[name] / measured[base]:.2f} times as much as {base}, and may cost {ratio_max} times")
    if options.record:
        RECORD.write_text(json.dumps(record, indent=2) + "\n")
    if faults:
        print(f"{'; '.join(faults)}. --top 20 shows the costliest functions, and --record accepts the counts.", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
