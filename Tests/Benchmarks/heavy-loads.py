#!/usr/bin/env python3
"""Compares Mastergate with HAProxy and twemproxy under the loads that are hardest for shared connections.

    taskset -c 1 python3 Tests/Benchmarks/heavy-loads.py [--program path/to/mastergate] [--rounds 40]

The proxies have one thread each, and take turns before one Redis, as in turns.py. Each figure is Mastergate's, divided by that of the
better other proxy, so above 1 Mastergate loses. The CPU time is that of the proxy and Redis together.
"""

import argparse
import contextlib
import dataclasses
import shutil
import statistics
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import turns
from backends import start_server
from programs import free_port

ROOT = Path(__file__).resolve().parents[2]
PASSWORD = "a-long-password"
SMALL = "v" * 100


@dataclasses.dataclass
class Load:
    title: str
    commands: list[str]
    clients: int = 50
    # twemproxy knows no transactions, blocking commands or subscriptions.
    suits_twemproxy: bool = False
    # Each request has a connection of its own, and only Redis checks its password.
    logs_in: bool = False
    # A direct client keeps Redis busy, so only the time counts.
    has_batch_job: bool = False


LOADS = [
    Load("SET and GET of 4 KB", ["SET page " + "v" * 4000, "GET page"], suits_twemproxy=True),
    Load("SET and GET of 67 KB", ["SET page " + "v" * 67_000, "GET page"], suits_twemproxy=True),
    Load("SET of 10 KB beside a batch job", ["SET page " + "v" * 10_000], has_batch_job=True),
    Load("80 clients, each with pipelines of 1,000 GETs of 2 KB", ["GET row"] * 1000, clients=80),
    Load("a connection and an AUTH for each GET", [f"AUTH {PASSWORD}", "GET row"], clients=16, logs_in=True),
    Load("a list of 100,000 elements", ["LRANGE list 0 -1"], clients=2),
    Load("pipelines of 10,000 commands", [f"SET key {SMALL}", "GET key"] * 5000, clients=2),
    Load("transactions of 1,000 commands", ["MULTI", *[f"SET key {SMALL}"] * 1000, "EXEC"], clients=4),
    Load("blocking pops", ["BRPOPLPUSH list list 2"]),
    Load("SUBSCRIBE and UNSUBSCRIBE", ["SUBSCRIBE task", "UNSUBSCRIBE task"]),
]


def start_redis(stack: contextlib.ExitStack, folder: Path, load: Load) -> tuple[int, int]:
    """Returns the server's port and its process id."""
    server = start_server(folder)
    stack.callback(server.kill)
    server.direct.must("SET", "row", "v" * 2000)
    server.direct.must("RPUSH", "list", *(f"element:{number:05}" for number in range(100_000)))
    server.direct.must("ZADD", "scores", *(word for number in range(50) for word in (number, f"player:{number}")))
    if load.has_batch_job:
        turns.start(stack, f"redis-benchmark -p {server.port} -c 1 -P 10000 -n 100000000 -q ZUNIONSTORE ranking 1 scores", server.port)
    if load.logs_in:
        server.direct.must("CONFIG", "SET", "requirepass", PASSWORD)
    return server.port, int(server.info("server")["process_id"])


def proxy_commands(program: str, folder: Path, redis: int, load: Load) -> dict[int, str]:
    """Returns the command line for each port, Mastergate's first."""
    own, haproxy, twemproxy = free_port(), free_port(), free_port()
    commands = {own: program + turns.USUAL.format(redis=redis, port=own, http=free_port())}
    relay = f"listen redis\n mode tcp\n bind 127.0.0.1:{haproxy}\n server one 127.0.0.1:{redis}\n"
    (folder / "haproxy.cfg").write_text("global\n nbthread 1\n maxconn 400\n" + relay)
    commands[haproxy] = f"haproxy -db -f {folder}/haproxy.cfg"
    if load.suits_twemproxy and shutil.which("nutcracker"):
        (folder / "twemproxy.yml").write_text(f"pool:\n  listen: 127.0.0.1:{twemproxy}\n  redis: true\n  servers:\n   - 127.0.0.1:{redis}:1\n")
        commands[twemproxy] = f"nutcracker -c {folder}/twemproxy.yml -a 127.0.0.1 -s {free_port()}"
    return commands


def ratio_to_best(figures: list[list[float]]) -> float:
    """Takes the figure of each round for each proxy, Mastergate's first."""
    return max(statistics.median(own / other for own, other in zip(figures[0], peer, strict=True)) for peer in figures[1:])


def measure(program: str, driver: str, load: Load, rounds: int) -> str:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        redis, redis_process = start_redis(stack, folder, load)
        commands = proxy_commands(program, folder, redis, load)
        targets = [f"{port}:{turns.start(stack, command, port)}:{redis_process}" for port, command in commands.items()]
        plan = turns.Measure(turns.resp(*load.commands), load.clients, 1, "close" if load.logs_in else "keep")
        costs: list[list[float]] = [[] for _ in targets]
        times: list[list[float]] = [[] for _ in targets]
        for index, requests, cpu, passed, _ in turns.turns(driver, plan, targets, rounds):
            costs[index].append(cpu / requests)
            times[index].append(passed / requests)
    cost = "" if load.has_batch_job else f"{ratio_to_best(costs):.2f}"
    return f"| {load.title} | {cost} | {ratio_to_best(times):.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=str(ROOT / ".build/release/mastergate"))
    parser.add_argument("--rounds", type=int, default=40)
    options = parser.parse_args()
    if not shutil.which("haproxy"):
        print("The heavy loads are skipped, because HAProxy is missing: apt-get install haproxy nutcracker")
        return
    with tempfile.TemporaryDirectory() as folder:
        driver = turns.build("turns", folder)
        print("| load | CPU time | time |\n|---|--:|--:|")
        for load in LOADS:
            print(measure(options.program, driver, load, options.rounds), flush=True)


if __name__ == "__main__":
    main()
