"""Runs a dimension at its sizes: under callgrind for the instructions, and natively for the memory."""

import contextlib
import shlex
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import backends
from gate import Gate
from instructions import PATIENCE_SECONDS, Profile
from processes import Process, Workspace
from topologies import Cluster, Layout, OneServer, Routed

from dimensions.trial import CLUSTER, ROUTES, SINGLE, Meter, Row, Trial

FACTOR = 10
# The allocator takes memory in steps, and the kernel counts it in batches. Less growth than this is noise.
MEMORY_FLOOR = 1024 * 1024
# The same for the instructions of a row that may be flat.
FLAT_FLOOR = 1_000_000
SERVER_CONFIGURATION = ("databases 1024",)


class MasterWithReplica(OneServer):
    """Mastergate serves the one that says it is the master, so a failover needs no sentinel, and can be repeated at once."""

    def settings(self) -> dict[str, Any]:
        return {"upstream": [server.address for server in self.home.servers]}


LAYOUTS: dict[str, type[Layout]] = {SINGLE: MasterWithReplica, CLUSTER: Cluster, ROUTES: Routed}


class Programs(NamedTuple):
    native: Path
    counted: Path


class Growth(NamedTuple):
    small: float
    large: float
    floor: float = 1

    @property
    def ratio(self) -> float:
        return max(self.large, self.floor) / max(self.small, self.floor)


def prepare_programs(program: Path, folder: Path) -> Programs:
    programs = Programs(folder / "mastergate", folder / "counted")
    # Debian 12's valgrind gives up on DWARF 5, and the symbols are enough.
    subprocess.run(["strip", "--strip-debug", "-o", programs.native, program], check=True)
    words = ["valgrind", "--tool=callgrind", "--separate-threads=yes", "--dump-line=no", "--callgrind-out-file=profile", str(programs.native)]
    # glibc copies large blocks with one instruction, which callgrind counts once for each byte. Small blocks would then seem 30 times cheaper.
    tunables = ":".join(f"glibc.cpu.x86_rep_{name}_threshold=0x7fffffff" for name in ("movsb", "stosb"))
    programs.counted.write_text(f'#!/bin/sh\nGLIBC_TUNABLES={tunables} exec {shlex.join(words)} "$@"\n')
    programs.counted.chmod(0o755)
    return programs


@contextlib.contextmanager
def subcommand(workspace: Workspace, program: Path, arguments: tuple[str, ...]) -> Iterator[Process]:
    process = workspace.start([program, *arguments], workspace.subfolder(f"command-{len(workspace.processes)}"))
    yield process
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.child.wait(PATIENCE_SECONDS)
    assert process.child.returncode == 0, f"{arguments[0]} has failed: {process.log.read_text(errors='replace')[-1000:]}"


class InstructionMeter:
    def __init__(self, workspace: Workspace, program: Path, counts_main_thread: bool) -> None:
        self.workspace = workspace
        self.program = program
        self.counts_main_thread = counts_main_thread
        self.profiles: list[Profile] = []

    @contextlib.contextmanager
    def measuring(self, gate: Gate) -> Iterator[None]:
        # The clients of the last trial have left, and the work for that must not count here.
        gate.catch_up()
        self.tell(gate, "--zero")
        yield
        gate.catch_up()
        self.tell(gate, "--dump")
        self.collect(gate.process)

    def run(self, *arguments: str) -> None:
        with subcommand(self.workspace, self.program, arguments) as process:
            pass
        self.collect(process)

    @staticmethod
    def tell(gate: Gate, order: str) -> None:
        subprocess.run(["callgrind_control", order, str(gate.process.child.pid)], capture_output=True, check=True)

    def collect(self, process: Process) -> None:
        """Adds up the files of the threads, of which the main thread's is the first."""
        files = sorted(process.log.parent.glob("profile*-*"))
        assert files, "callgrind has written no profile"
        total, *others = map(Profile, files if self.counts_main_thread else files[1:])
        for other in others:
            total.own += other.own
            total.paced += other.paced
        self.profiles.append(total)
        for file in files:
            file.unlink()


class Memory(NamedTuple):
    peak: int
    code: int
    data: int

    @classmethod
    def of(cls, process: Process) -> "Memory":
        return cls(*[1024 * int(process.status(field)) for field in ("VmHWM", "RssFile", "RssAnon")])


class MemoryMeter:
    def __init__(self, workspace: Workspace, program: Path) -> None:
        self.workspace = workspace
        self.program = program
        self.growth = 0
        self.first_peak = 0

    @contextlib.contextmanager
    def measuring(self, gate: Gate) -> Iterator[None]:
        gate.catch_up()
        # This sets the peak to the present size: see proc(5).
        Path(f"/proc/{gate.process.child.pid}/clear_refs").write_text("5")
        before = Memory.of(gate.process)
        yield
        after = Memory.of(gate.process)
        # Pages of code come in as they are first needed, and are no data. If the program gives them back meanwhile, the peak says too little.
        self.growth = max(0, after.peak - before.peak - max(0, after.code - before.code), after.data - before.data)

    def run(self, *arguments: str) -> None:
        """A subcommand is never idle, so its first and smallest run stands for that."""
        peak = 0
        deadline = time.monotonic() + PATIENCE_SECONDS
        with subcommand(self.workspace, self.program, arguments) as process:
            while process.child.poll() is None and time.monotonic() < deadline:
                # A process that has ended has no such figures.
                with contextlib.suppress(StopIteration):
                    peak = max(peak, Memory.of(process).data)
                time.sleep(0.002)
        self.first_peak = self.first_peak or peak
        self.growth = max(0, peak - self.first_peak)


class NoMeter:
    def measuring(self, gate: Gate) -> contextlib.AbstractContextManager[None]:
        return contextlib.nullcontext()

    def run(self, *arguments: str) -> None:
        raise AssertionError("a subcommand needs no warming up")


class Bench:
    """The servers of one topology. Its rows share one process under callgrind, because that takes seconds to start."""

    def __init__(self, folder: Path, topology: str, programs: Programs) -> None:
        self.folder = folder
        self.topology = topology
        self.programs = programs
        self.workspaces = contextlib.ExitStack()
        self.running_layout: Layout | None = None
        self.counted_gate: Gate | None = None

    def close(self) -> None:
        """The next row starts everything anew."""
        self.workspaces.close()
        self.running_layout = None
        self.counted_gate = None

    def open_workspace(self) -> Workspace:
        workspace = backends.open_workspace(tempfile.mkdtemp(dir=self.folder))
        self.workspaces.callback(workspace.close)
        return workspace

    @property
    def layout(self) -> Layout:
        if self.running_layout is None:
            self.running_layout = LAYOUTS[self.topology](self.open_workspace(), 1, configuration=SERVER_CONFIGURATION)
            for shard in self.running_layout.shards:
                shard.settle()
        return self.running_layout

    def start_gate(self, workspace: Workspace, program: Path) -> Gate:
        gate = Gate(workspace, program, self.layout.settings())
        gate.await_ready()
        return gate

    def run_trial(self, row: Row, size: int, gate: Gate, meter: Meter) -> None:
        with Trial(size, self.topology, self.layout, gate, meter) as trial:
            trial.store(["FLUSHALL"])
            row.work(trial)

    def peak_memory(self, row: Row) -> Growth:
        """Each size gets a new process, because an old one would reuse what it has freed."""
        growths = []
        for size in (row.size, FACTOR * row.size):
            with contextlib.closing(self.open_workspace()) as workspace:
                gate = self.start_gate(workspace, self.programs.native)
                meter = MemoryMeter(workspace, self.programs.native)
                self.run_trial(row, row.least_size, gate, meter)
                self.run_trial(row, size, gate, meter)
                growths.append(meter.growth)
        return Growth(growths[0], growths[1], MEMORY_FLOOR)

    def instructions(self, row: Row) -> tuple[Growth, Profile]:
        """Returns the counts without their fixed part, and the profile at 10 N."""
        dimension = row.dimension
        gate = self.counted_gate = self.counted_gate or self.start_gate(self.open_workspace(), self.programs.counted)
        with contextlib.closing(self.open_workspace()) as workspace:
            meter = InstructionMeter(workspace, self.programs.counted, dimension.counts_main_thread or dimension.is_subcommand)

            def count_at(size: int) -> int:
                self.run_trial(row, size, gate, meter)
                return meter.profiles[-1].own.total() - meter.profiles[-1].paced

            if not dimension.is_subcommand:
                # This trial pays for what happens only once, such as Swift's lookups of types.
                self.run_trial(row, row.least_size if dimension.leaves_traces else row.size, gate, NoMeter())
            least = count_at(row.least_size) if dimension.has_steady_fixed_part else 0
            small = count_at(row.size)
            large = count_at(FACTOR * row.size)
        if dimension.leaves_traces:
            gate.process.kill()
            self.counted_gate = None
        # The line through the two smaller counts gives the count at size 0.
        fixed = max(0, least - row.least_size * (small - least) / (row.size - row.least_size))
        return Growth(small - fixed, large - fixed, FLAT_FLOOR if dimension.may_be_flat else 1), meter.profiles[-1]
