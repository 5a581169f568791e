#!/usr/bin/env python3
"""Thousands of subscribers, or of blocked workers, through a failover, with 20,000 open files for Mastergate.

    python3 Tests/Benchmarks/crowd.py                      # 900 and 9,000 of each
    python3 Tests/Benchmarks/crowd.py --counts 100,1000 --program .build/debug/mastergate

Each client has a link of its own, so 9,000 need 18,000 files. The master is moved by `mastergate failover`. Then every subscriber must hear one
message, and every worker must get one job. The table has Mastergate's peak memory above that without clients, and its CPU time from the
beginning of the failover until all are served. It ends with 1 if a client is not served.
"""

import argparse
import os
import resource
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import programs
from backends import SentinelGroup
from blocking_redis import Redis
from programs import free_port
from waiting import wait, wait_for

OPEN_FILES = 20_000
PATIENCE_SECONDS = 30


def cpu_seconds(process: int) -> float:
    return sum(int((task / "schedstat").read_text().split()[0]) for task in Path(f"/proc/{process}/task").iterdir()) / 1e9


def peak_megabytes(process: int) -> float:
    lines = Path(f"/proc/{process}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) / 1024


def receives(client: socket.socket, text: bytes, deadline: float) -> bool:
    received = b""
    try:
        while text not in received:
            client.settimeout(max(0.01, deadline - time.monotonic()))
            if not (more := client.recv(4096)):
                return False
            received += more
    except OSError:
        return False
    return True


def measure(program: str, kind: str, count: int, folder: Path) -> bool:
    cluster = SentinelGroup(folder)
    port: int = free_port()
    admin = f"127.0.0.1:{free_port()}"
    flags = ["--sentinel", ",".join(f"127.0.0.1:{each}" for each in cluster.sentinels), "--listen", f"127.0.0.1:{port}", "--admin", admin]
    with (folder / "mastergate.log").open("wb") as log:
        process: int = programs.start(["prlimit", f"--nofile={OPEN_FILES}", program, "run", *flags, "--http", "off"], log).pid
    wait_for(port, folder)
    sender = Redis(port)
    # A first PING in capitals would mark it as Redisson, whose writes wait for less than 3 s.
    sender.command("ping")
    memory_before = peak_megabytes(process)
    clients = [socket.create_connection(("127.0.0.1", port)) for _ in range(count)]
    for client in clients:
        client.sendall(b"SUBSCRIBE news\r\n" if kind == "subscribers" else b"BLPOP jobs 0\r\n")
    field = "pubsub_clients" if kind == "subscribers" else "blocked_clients"

    def are_there() -> bool:
        master = Redis(cluster.master())
        return bool(master.command("PUBSUB", "NUMSUB", "news")[1] == count or f"{field}:{count}\r" in master.command("INFO", "clients"))

    wait(f"{count} {kind}", are_there)
    wait("the replicas", cluster.is_in_sync)
    cpu_before, began = cpu_seconds(process), time.monotonic()
    subprocess.run([program, "failover", "--admin", admin], capture_output=True, check=True)
    sender.command(*(["PUBLISH", "news", "awaited"] if kind == "subscribers" else ["RPUSH", "jobs", *["awaited"] * count]))
    served = sum(receives(client, b"awaited", began + PATIENCE_SECONDS) for client in clients)
    seconds, cpu, memory = time.monotonic() - began, cpu_seconds(process) - cpu_before, peak_megabytes(process) - memory_before
    print(f"| {count} {kind} | {served} | {seconds:.1f} s | {cpu:.2f} s | {memory:.1f} MB |", flush=True)
    for client in clients:
        client.close()
    return served == count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=os.path.join(programs.ROOT, ".build/release/mastergate"))
    parser.add_argument("--counts", default="900,9000", metavar="COUNT,...")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print("| clients | served | after | CPU time | memory |\n|---|--:|--:|--:|--:|")
    results = []
    for kind in ("subscribers", "workers"):
        for count in map(int, options.counts.split(",")):
            with tempfile.TemporaryDirectory(prefix="mastergate-crowd-", ignore_cleanup_errors=True) as folder:
                results.append(measure(options.program, kind, count, Path(folder)))
                programs.end_all()
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
