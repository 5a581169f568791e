"""The lanes of a release check: processes that run some of its stages beside the others, and add their results to the same record."""

import contextlib
import os
import subprocess
from pathlib import Path

WAITING, IDLE = "waiting", "idle"
STAGES = {
    # They mostly wait for timeouts and failovers.
    WAITING: """
        write-histories running-allocations round-trips memory-peaks failover-waits doctor-judge conformance job-queues sentinel-clients
        steady-libraries http-clients front-ends browser status-page check-deploy pods-tls hit-counter check-deb""".split(),  # noqa: SIM905
    # Real time does not matter to them, so they get only the CPU that the others leave.
    IDLE: ["storms", "fuzz-targets"],
}
# These come last, with only the idle lane beside them. Load makes replies late, which changes the count of instructions. Kubernetes takes both cores.
ALONE = ("instructions", "kubernetes")
LOWEST_PRIORITY = 19


def lane_of(stage: str) -> str | None:
    return next((lane for lane, stages in STAGES.items() if stage in stages), None)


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

    def start(self, stages: list[str]) -> None:
        for lane in sorted(set(filter(None, map(lane_of, stages)))):
            log = self.record.with_suffix(f".{lane}.log")
            print(f"The lane {lane} runs meanwhile, and writes to {log}", flush=True)
            with log.open("a") as file:
                # Linux shares the CPU among sessions, however many processes each has.
                self.processes[lane] = subprocess.Popen(
                    [*self.command, lane], stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True
                )

    def runs(self, stage: str) -> bool:
        return lane_of(stage) in self.processes

    def make_room_for(self, stage: str) -> None:
        if stage in ALONE and WAITING in self.processes:
            self.processes[WAITING].wait()

    def wait(self) -> None:
        for process in self.processes.values():
            process.wait()
