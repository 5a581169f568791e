#!/usr/bin/env python3
"""Job workers through outages, each beside the same worker without Mastergate.

    make job-queues
    python3 Tests/Applications/test_queue_outages.py --only rq,celery

The queues are those of job-queues.py, and Mastergate has `failover.connections: direct`. The outages are a restart of a single server, a master
that hangs and dies, and an outage longer than the hold. It ends with 1 if a worker exits whose twin lives, or if it lives and does no more jobs.
"""

import argparse
import importlib
import os
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import programs
from backends import SentinelGroup, start_server
from programs import free_port
from servers import Server
from waiting import wait, wait_for

job_queues = importlib.import_module("test_job_queues")
HOLD_SECONDS = 4
# Workers that exit do so at their first error.
SETTLING_SECONDS = 6


def restart(server: Server, ending: signal.Signals, seconds: float) -> None:
    server.process.child.send_signal(ending)
    server.process.child.wait()
    time.sleep(seconds)
    server.start()
    wait_for(server.port)


class Trial:
    """Each queue twice: behind Mastergate, and at the server itself."""

    def __init__(self, program: str, names: list[str], folder: Path, source: list[str], direct_port: int) -> None:
        port: int = free_port()
        flags = ["--listen", f"127.0.0.1:{port}", "--http", "off", "--admin", "off", "--failover-connections", "direct"]
        with (folder / "mastergate.log").open("wb") as log:
            programs.start([program, "run", *source, *flags], log)
        wait_for(port, folder)
        for side in ("proxied", "direct"):
            (folder / side).mkdir()
        self.proxied: list[Any] = [job_queues.Queue(name, str(folder / "proxied"), port, 1 + place) for place, name in enumerate(names)]
        self.direct: list[Any] = [job_queues.Queue(name, str(folder / "direct"), direct_port, 8 + place) for place, name in enumerate(names)]

    def run(self, what: str, outage: Callable[[], None], is_busy: bool) -> int:
        """Returns the number of faults."""
        everybody = self.proxied + self.direct
        job_queues.enqueue(everybody, 1, 0)
        job_queues.wait_until_done(everybody)
        if idle := [queue.name for queue in everybody if queue.refused or not queue.is_done()]:
            raise RuntimeError(f"these do not work before the outage: {idle}")
        if is_busy:
            job_queues.enqueue(everybody, 100, 0.1)
        time.sleep(1)
        outage()
        time.sleep(SETTLING_SECONDS)
        for queue in self.proxied:
            queue.enqueued = []
        living = [queue for queue in self.proxied if queue.worker.poll() is None]
        # An application's first attempt may meet a connection that has ended.
        job_queues.enqueue(living, 3, 0)
        job_queues.wait_until_done(living)
        faults = sum(not self.report(what, queue, twin) for queue, twin in zip(self.proxied, self.direct, strict=True))
        for thread in job_queues.at_once(everybody, lambda queue: queue.end()):
            thread.join()
        return faults

    @staticmethod
    def report(what: str, queue: Any, twin: Any) -> bool:
        lives, twin_lives = queue.worker.poll() is None, twin.worker.poll() is None
        works = lives and bool(queue.enqueued) and queue.is_done()
        is_well = works or not twin_lives
        fate = "works on" if works else "does no jobs" if lives else "has exited"
        print(f"{'ok    ' if is_well else 'FAILED'} {queue.name:8} {what}: {fate}; directly it {'lives' if twin_lives else 'has exited'}", flush=True)
        if not is_well:
            print(Path(queue.log).read_text(errors="replace")[-2000:])
        return is_well


def restart_of_a_server(program: str, names: list[str], folder: Path) -> int:
    server = start_server(folder, "appendonly yes")
    trial = Trial(program, names, folder, ["--upstream", f"127.0.0.1:{server.port}"], server.port)
    return trial.run("a restart of a single server", lambda: restart(server, signal.SIGTERM, 1), is_busy=False)


def long_outage(program: str, names: list[str], folder: Path) -> int:
    server = start_server(folder, "appendonly yes")
    trial = Trial(program, names, folder, ["--upstream", f"127.0.0.1:{server.port}", "--failover-hold", f"{HOLD_SECONDS}s"], server.port)
    return trial.run("an outage longer than the hold", lambda: restart(server, signal.SIGKILL, 2.5 * HOLD_SECONDS), is_busy=False)


def master_that_hangs_and_dies(program: str, names: list[str], folder: Path) -> int:
    cluster = SentinelGroup(folder)
    former: int = cluster.master()
    trial = Trial(program, names, folder, ["--sentinel", ",".join(f"127.0.0.1:{port}" for port in cluster.sentinels)], former)

    def hang_and_die() -> None:
        cluster.servers[former].process.freeze()
        time.sleep(0.5)
        cluster.servers[former].kill()
        wait("another master", lambda: cluster.master() != former)

    return trial.run("a master that hangs and dies", hang_and_die, is_busy=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=os.path.join(programs.ROOT, ".build/release/mastergate"))
    parser.add_argument("--only", default=",".join(job_queues.QUEUES), metavar="QUEUE,...")
    options = parser.parse_args()
    names = [name for name in options.only.split(",") if name != "sidekiq" or shutil.which(name)]
    job_queues.install()
    faults = 0
    for scenario in (restart_of_a_server, master_that_hangs_and_dies, long_outage):
        with tempfile.TemporaryDirectory(prefix="mastergate-outage-", ignore_cleanup_errors=True) as folder:
            faults += scenario(options.program, names, Path(folder))
            programs.end_all()
    print(f"{faults} faults" if faults else "no worker exits that lives without Mastergate")
    sys.exit(1 if faults else 0)


if __name__ == "__main__":
    main()
