#!/usr/bin/env python3
"""Runs the promise matrix on servers from conda-forge.

Exit status: 0 if it passed on all of them, 1 if tests or pytest itself failed, 2 if a server or a tool is missing.
"""

import argparse
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

import conda_servers

ROOT = Path(__file__).resolve().parents[2]
PASSED, FAILED, COULD_NOT_RUN = 0, 1, 2


def run_matrix(name: str, program: Path, workers: str, cells: str) -> tuple[int, str]:
    """Returns the outcome on one server, and its line for the summary."""
    try:
        server = conda_servers.install(name)
        version = conda_servers.version(server)
        # One promise migrates from the newest Redis to Valkey.
        target = {"VALKEY_SERVER": str(conda_servers.install("valkey"))} if name == "redis" else {}
    except (conda_servers.InstallError, OSError, subprocess.SubprocessError) as error:
        return COULD_NOT_RUN, f"{name}: could not run: {error}"
    print(f"== {version}", flush=True)
    command = ["pytest-3", str(ROOT / "Tests/Promises"), "-q", "-n", workers, "--durations=20", f"--cells={cells}", f"--program={program}"]
    start = time.monotonic()
    status = subprocess.run(command, env=os.environ | target | {"REDIS_SERVER": str(server)}).returncode
    if status not in (PASSED, FAILED):
        return FAILED, f"{version}: FAILED: pytest ended with status {status}"
    return status, f"{version}: {'passed' if status == PASSED else 'FAILED'} in {time.monotonic() - start:.0f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("servers", nargs="*", metavar="SERVER", help=f"any of {', '.join(conda_servers.PACKAGES)}; by default all")
    parser.add_argument("--program", type=Path, default=ROOT / ".build/debug/mastergate", help="the mastergate program to test")
    parser.add_argument("--workers", default="auto", help="how many processes run tests side by side")
    parser.add_argument("--cells", default="all", help="the rule of Tests/Promises/selection.py that chooses the cells")
    arguments = parser.parse_args()
    if not os.access(arguments.program, os.X_OK):
        parser.error(f"could not run: there is no program at {arguments.program}")
    if shutil.which("pytest-3") is None:
        parser.error("could not run: pytest-3 is missing; install python3-pytest and python3-pytest-xdist")
    names = arguments.servers or conda_servers.PACKAGES
    results = [run_matrix(name, arguments.program.resolve(), arguments.workers, arguments.cells) for name in names]
    print("", *(line for _, line in results), sep="\n")
    outcomes = {outcome for outcome, _ in results}
    return FAILED if FAILED in outcomes else max(outcomes)


if __name__ == "__main__":
    sys.exit(main())
