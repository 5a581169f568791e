"""The lanes of a release check: processes that run some of its stages beside the others, and add their results to the same record."""

import contextlib
import os
import subprocess
from pathlib import Path

# It gets only the CPU that the others leave.
IDLE = "idle"
LOWEST_PRIORITY = 19


def enter(lane: str) -> None:
    """Gives this process the lane's priority."""
    if lane != IDLE:
        return
    os.nice(LOWEST_PRIORITY)
    # That counts only within this session. A kernel that does not group sessions lacks the file.
    with contextlib.suppress(OSError):
        Path("/proc/self/autogroup").write_text(str(LOWEST_PRIORITY))


class Lanes:
    def __init__(self, command: list[str], record: Path) -> None:
        """`command` runs the lane whose name is appended to it."""
        self.command = command
        self.record = record
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, lanes: set[str]) -> None:
        for lane in sorted(lanes):
            log = self.record.with_suffix(f".{lane}.log")
            print(f"The lane {lane} runs meanwhile, and writes to {log}", flush=True)
            with log.open("a") as file:
                # Linux shares the CPU among sessions, however many processes each has.
                self.processes[lane] = subprocess.Popen(
                    [*self.command, lane], stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True
                )

    def runs(self, lane: str | None) -> bool:
        return lane in self.processes

    def wait(self, excepting: str | None = None) -> None:
        for lane, process in self.processes.items():
            if lane != excepting:
                process.wait()
