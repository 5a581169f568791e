#!/usr/bin/env python3
"""Copies the same keys from one server to a cluster of three masters, by `mastergate migrate` and by `redis-cli --cluster import`.

Each time is that of the whole command: for Mastergate it includes checks, verification and rehearsal. A tenth of the keys is moved as well,
to show whether memory grows with the dataset.
"""

import argparse
import contextlib
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from processes import Ports, Workspace, wait_until
from servers import Server, banner
from shards import ClusterShard, form_cluster

ROOT = Path(__file__).resolve().parents[2]
VALUE_BYTES = 100
SECONDS_MAX = 1800


def measure(workspace: Workspace, command: list[str]) -> tuple[float, float]:
    """Returns the seconds and the peak megabytes of a command."""
    started = time.monotonic()
    process = workspace.start(command, workspace.subfolder(f"run-{len(workspace.processes)}"))
    kilobytes = 0
    while process.child.poll() is None and time.monotonic() - started < SECONDS_MAX:
        # The peak of getrusage would include the memory of this process, from before the exec.
        with contextlib.suppress(StopIteration, subprocess.TimeoutExpired):
            kilobytes = int(process.status("VmHWM"))
            process.child.wait(0.02)
    if process.child.returncode != 0:
        sys.exit(f"{command[0]} has failed: {process.log.read_text()[-1000:]}")
    return time.monotonic() - started, kilobytes / 1024


def compare(workspace: Workspace, program: str, key_count: int) -> None:
    source = Server(workspace)
    shards = [ClusterShard(workspace, "", 0) for _ in range(3)]
    form_cluster(shards)
    nodes = [shard.master for shard in shards]
    for server in [source, *nodes]:
        server.start()
    wait_until(lambda: all("cluster_state:ok" in node.direct.must("CLUSTER", "INFO") for node in nodes), "the cluster is up")
    file = workspace.folder / "mastergate.yaml"
    file.write_text(json.dumps({"upstream": source.address, "moves_to": "new", "pools": {"new": {"cluster": [nodes[0].address]}}}))

    def row(name: str, command: list[str], count: int) -> float:
        source.direct.must("DEBUG", "POPULATE", count, "key", VALUE_BYTES)
        for node in nodes:
            node.direct.must("FLUSHALL")
        seconds, megabytes = measure(workspace, command)
        if sum(node.direct.must("DBSIZE") for node in nodes) != count:
            sys.exit(f"{name} has not copied all keys")
        print(f"| `{name}` | {count:,} | {seconds:.1f} | {count / seconds:,.0f} | {megabytes:.0f} MB |", flush=True)
        return seconds

    print(f"{banner()}\n\n| command | keys | seconds | keys a second | peak memory |\n|---|---|---|---|---|")
    migration = [program, "migrate", "--config", str(file)]
    row("mastergate migrate", migration, key_count // 10)
    own = row("mastergate migrate", migration, key_count)
    importing = ["redis-cli", "--cluster", "import", nodes[0].address, "--cluster-from", source.address, "--cluster-copy"]
    other = row("redis-cli --cluster import", importing, key_count)
    print(f"\nmastergate migrate is {other / own:.1f} times as fast")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(Workspace(Path(folder), Ports())) as workspace:
        compare(workspace, str(options.program.resolve()), options.keys)


if __name__ == "__main__":
    main()
