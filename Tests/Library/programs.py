"""Ports and child processes for a check that is a program of its own. The processes end with that program."""

import atexit
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import IO, Any

from backends import end_servers, shared_ports

ROOT = str(Path(__file__).resolve().parents[2])
PROCESSES: list[subprocess.Popen[Any]] = []


def free_ports(count: int) -> list[int]:
    """Returns ports of this process's own block, because the kernel may choose the same port twice before anybody listens there.

    The ports go to the end of the block's queue at once, so that no caller has to give them back.
    """
    ports: list[int] = [shared_ports().take() for _ in range(count)]
    shared_ports().give_back(ports)
    return ports


def free_port() -> int:
    return free_ports(1)[0]


def start(words: Sequence[str], log: IO[Any] | int | None = None) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(words, stdout=log, stderr=log, stdin=subprocess.DEVNULL)
    PROCESSES.append(process)
    return process


@atexit.register
def end_all() -> None:
    end_servers()
    for process in PROCESSES:
        if process.poll() is None:
            process.kill()
            process.wait()
