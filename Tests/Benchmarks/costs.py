#!/usr/bin/env python3
"""Measures the tables of the manual and Tests/Benchmarks with turns.py.

Each line has the first program's microseconds of CPU for a request, and the others' ratios.

Tests/Benchmarks/costs.py floor            # against the C programs that do the least
Tests/Benchmarks/costs.py routes replicas  # against the same program without these settings
"""

import argparse
import contextlib
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import turns
from backends import start_server
from programs import free_port

ROOT = Path(__file__).resolve().parents[2]
PORTS = " --listen 127.0.0.1:{port} --http 127.0.0.1:{http} --admin off --threads 1"
ROUTED = "get,get_p16,multi,script,hget,hpipe"
MEASURES = {
    "floor": "get,set,get_p16,set_p16,ping1,c1000,churn,big1m,multi,script,hget,hput,h1000,hpipe,hbig",
    "threads": "get,get_p16,c1000,hget",
    "webdis": "hget,hput,hpipe,h1000,h1",
    "splice": "big1m",
    "cluster": "get,get_p16,keys_p16",
    "routes": ROUTED,
    "replicas": ROUTED,
    "mirror": "set,set_p16",
    "cache": "ping1,get,get_p16,keys,keys_p16,setkeys_p16",
    "tag": "set,set_p16,script",
    "split": "ten,ten_multi",
    "confirm": "set,set_p16,get,get_p16,hget",
}
TEN = [f"SET key{number} {turns.VALUE}" for number in range(10)]
turns.MEASURES.update(ten=turns.Measure(turns.resp(*TEN)), ten_multi=turns.Measure(turns.resp("MULTI", *TEN, "EXEC")))


@dataclass
class Bench:
    stack: contextlib.ExitStack
    folder: str
    program: str
    redis: int

    def mastergate(self, name: str, settings: dict[str, object]) -> str:
        path = Path(self.folder, f"{name}.yaml")
        path.write_text(json.dumps(settings))
        return f"{self.program} --config {path}{PORTS}"

    def another_server(self, *configuration: str, is_clustered: bool = False) -> str:
        server = start_server(self.folder, *configuration, is_clustered=is_clustered)
        self.stack.callback(server.kill)
        return str(server.address)

    def replica(self) -> str:
        address = self.another_server(f"replicaof 127.0.0.1 {self.redis}")
        self.await_text(address, "master_link_status:up", "INFO", "replication")
        return address

    @staticmethod
    def await_text(address: str, text: str, *command: str) -> None:
        for _ in range(300):
            if text in subprocess.check_output(["redis-cli", "-u", f"redis://{address}", *command], text=True):
                return
            time.sleep(0.1)
        raise SystemExit(f"{address} does not report {text}")

    def cluster(self) -> list[str]:
        nodes = [self.another_server(is_clustered=True) for _ in range(3)]
        subprocess.run(["redis-cli", "--cluster", "create", *nodes, "--cluster-yes"], stdout=subprocess.DEVNULL, check=True, timeout=60)
        return nodes

    def filled_cluster(self) -> list[str]:
        """A cluster with the keys of the single server, so that the replies are the same."""
        nodes = self.cluster()
        for node in nodes:
            self.await_text(node, "cluster_state:ok", "CLUSTER", "INFO")
        copying = ["redis-cli", "--cluster", "import", nodes[0], "--cluster-from", f"127.0.0.1:{self.redis}", "--cluster-copy"]
        subprocess.run(copying, stdout=subprocess.DEVNULL, check=True, timeout=120)
        return nodes

    def webdis(self) -> str:
        """Webdis takes its port from a file only."""
        if not shutil.which("webdis"):
            raise SystemExit("there is no webdis in PATH; its source is at https://github.com/nicolasff/webdis")
        settings = {"redis_port": self.redis, "http_host": "127.0.0.1", "http_port": "PORT", "threads": 1, "logfile": f"{self.folder}/webdis.log"}
        Path(self.folder, "webdis.in").write_text(json.dumps(settings).replace('"PORT"', "PORT"))
        return f"sh -c 'cd {self.folder} && sed s/PORT/{{http}}/ webdis.in > webdis.json && exec webdis webdis.json'"

    def commands(self, table: str) -> list[str]:
        """The programs to compare, the yardstick first."""
        master = f"127.0.0.1:{self.redis}"
        plain = self.mastergate("plain", {"upstream": master})
        if table in ("floor", "threads"):
            tcp, http = (turns.build(name, self.folder, "-levent") for name in ("floor-tcp", "floor-http"))
            floors = [f"{tcp} lmux {{port}} {self.redis}", f"{http} gw {{http}} {self.redis}"]
            return [*floors, plain if table == "floor" else plain.replace("--threads 1", "--threads 2")]
        if table == "webdis":
            return [plain, self.webdis()]
        if table == "splice":
            return [plain, self.mastergate(table, {"upstream": master, "splice_min": 0})]
        if table == "cluster":
            return [plain, self.mastergate(table, {"cluster": self.filled_cluster()})]
        if table == "confirm":
            self.replica(), self.replica()
            return [plain, self.mastergate(table, {"upstream": master, "writes": {"confirm": "replicas"}})]
        if table == "split":
            return [self.mastergate(table, {"cluster": self.cluster(), "redis": {"cross_slot_transactions": "split"}})]
        if table == "tag":
            ways: dict[str, dict[str, object]] = {"removed": {"remove_prefix": True}, "tagged": {"hash_tag": "jobs"}}
            ways["standalone"] = {"hash_tag": "jobs", "standalone": True}
            pools = {"main": {"servers": [master]}}
            return [self.mastergate(name, {"pools": pools, "routes": [{"prefix": "k", "pool": "main", **way}]}) for name, way in ways.items()]
        settings: dict[str, object]
        if table == "cache":
            settings = {"upstream": master, "cache": {"keys": ["key*"]}}
        elif table == "replicas":
            settings = {"upstream": [master, self.replica()], "redis": {"read_policy": "prefer_replica"}}
        else:
            prefixes = [{"prefix": f"k{number}:", "pool": "other"} for number in range(40)]
            routes = [*prefixes, {"pool": "main"}] if table == "routes" else [{"pool": "main", "mirrors": [{"pool": "other"}]}]
            settings = {"pools": {"main": {"servers": [master]}, "other": {"servers": [self.another_server()]}}, "routes": routes}
        return [plain, self.mastergate(table, settings)]


def measure(load: str, name: str, commands: list[str], rounds: int) -> str:
    front = turns.front(turns.MEASURES[name])
    with contextlib.ExitStack() as proxies:
        targets = []
        for command in (command for command in commands if f"{{{front}}}" in command):
            ports = {"port": free_port(), "http": free_port()}
            targets.append(f"{ports[front]}:{turns.start(proxies, command.format(**ports), ports[front])}")
        return f"{name:11} " + " |".join(turns.compare(load, turns.MEASURES[name], targets, rounds))


def process_of(redis: int) -> str:
    information = subprocess.check_output(["redis-cli", "-p", str(redis), "INFO", "server"], text=True)
    return information.split("process_id:")[1].split()[0]


def script_time(load: str, redis: int, commands: list[str], rounds: int) -> str:
    """The master's microseconds for a script of one command behind each proxy."""
    script = "return(redis.call('get',KEYS[1]))"
    with contextlib.ExitStack() as proxies:
        targets = []
        for command in commands:
            port = free_port()
            turns.start(proxies, command.format(port=port, http=free_port()), port)
            digest = subprocess.check_output(["redis-cli", "-p", str(port), "SCRIPT", "LOAD", script], text=True).strip()
            targets.append(f"{port}:{process_of(redis)}")
        calls = {name: turns.Measure(turns.resp(f"{name} {text} 1 key")) for name, text in [("EVALSHA", digest), ("EVAL", script)]}
        return "\n".join(f"master, {name} " + " |".join(turns.compare(load, call, targets, rounds)) for name, call in calls.items())


def master_time(load: str, redis: int, confirming: str, rounds: int) -> str:
    """The master's microseconds for SET and WAIT sent straight to it, and for a confirmed SET."""
    process = process_of(redis)
    waiting = turns.Measure(turns.SET + turns.resp("WAIT 2 0"))
    with contextlib.ExitStack() as proxies:
        port = free_port()
        turns.start(proxies, confirming.format(port=port, http=free_port()), port)
        direct = float(turns.compare(load, waiting, [f"{redis}:{process}"], rounds)[0])
        confirmed = float(turns.compare(load, turns.MEASURES["set"], [f"{port}:{process}"], rounds)[0])
    return f"{'master':11} {direct:7.2f} |{confirmed:7.2f} = {confirmed / direct:.3f}"


def two_loads(load: str, names: list[str], command: str, rounds: int) -> str:
    """Compares two loads on one proxy. They take turns too, or the ratio would be that of the machine's speeds."""
    with contextlib.ExitStack() as stack:
        port = free_port()
        target = f"{port}:{turns.start(stack, command.format(port=port, http=free_port()), port)}"

        def cost(name: str) -> float:
            return float(statistics.median(cpu / count / 1000 for _, count, cpu, *_ in turns.turns(load, turns.MEASURES[name], [target], 3)))

        pairs = [(cost(names[0]), cost(names[1])) for _ in range(rounds)]
    first, second = (statistics.median(costs) for costs in zip(*pairs, strict=True))
    return f"{names[0]} {first:.2f} | {names[1]} {second:.2f} = {statistics.median(b / a for a, b in pairs):.3f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", nargs="+", choices=MEASURES)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("--rounds", type=int, default=100)
    options = parser.parse_args()
    if not options.program.exists():
        parser.error(f"there is no program at {options.program}; `make build` builds it")
    for table in options.tables:
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            load = turns.build("turns", folder)
            bench = Bench(stack, folder, str(options.program), turns.start_redis(stack, folder))
            commands = bench.commands(table)
            print(table)
            if table == "split":
                print(two_loads(load, MEASURES[table].split(","), commands[0], options.rounds))
                continue
            for name in MEASURES[table].split(","):
                print(measure(load, name, commands, options.rounds), flush=True)
            if table == "tag":
                print(script_time(load, bench.redis, commands[1:], options.rounds))
            if table == "confirm":
                print(master_time(load, bench.redis, commands[1], options.rounds))


if __name__ == "__main__":
    main()
