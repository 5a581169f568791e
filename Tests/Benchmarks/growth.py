#!/usr/bin/env python3
"""Counts instructions and peak memory at a size N and at 10 N, for each dimension in which a load or a configuration can grow.

    make growth                                      # fails if a row grows by more than 13 times
    Tests/Benchmarks/growth.py --only transaction 'http2_*' --behind cluster --top 20

Linear work grows by 10 times, and quadratic work by up to 100. README.md has the method, and `dimensions` has the rows.
"""

import argparse
import contextlib
import fnmatch
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Promises"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from dimensions import ROWS
from dimensions.measuring import FACTOR, LAYOUTS, Bench, Growth, prepare_programs
from dimensions.trial import Row
from instructions import ROOT, check_paced, print_costliest
from processes import allow_many_sockets

GROWTH_MAX = 13
# Below these, the count is mostly of something else than the row's work.
GROWTH_MIN = 2.5
INSTRUCTIONS_MIN = 200_000
COLUMNS = ["dimension", "behind", "N", "instructions at N", "at 10 N", "ratio", "KB at N", "at 10 N", "ratio"]


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def cells_of(growth: Growth, unit: int = 1) -> list[str]:
    return [f"{growth.small / unit:,.0f}", f"{growth.large / unit:,.0f}", f"{growth.ratio:.1f}"]


def judge(row: Row, instructions: Growth, memory: Growth) -> list[str]:
    faults = []
    if not row.dimension.may_be_flat and (instructions.small < INSTRUCTIONS_MIN or instructions.ratio < GROWTH_MIN):
        faults.append("too little of the count depends on N")
    elif instructions.ratio > GROWTH_MAX:
        faults.append(f"the instructions grow by {instructions.ratio:.1f} times")
    if memory.ratio > GROWTH_MAX:
        faults.append(f"the memory grows by {memory.ratio:.1f} times")
    return faults


def measure_rows(bench: Bench, rows: list[Row], top: int) -> list[str]:
    """Returns the faults. A row that cannot be measured is one, and does not keep the others from running."""
    faults = []
    for row in rows:
        try:
            memory = bench.peak_memory(row)
            instructions, profile = bench.instructions(row)
        except (AssertionError, OSError) as error:
            print_row(row.name, bench.topology, f"{row.size:,}", "failed", *[""] * 5)
            faults.append(f"{row.name}, {bench.topology}: {error!r}")
            bench.close()
            continue
        print_row(row.name, bench.topology, f"{row.size:,}", *cells_of(instructions), *cells_of(memory, 1024))
        if top:
            print_costliest(profile, top, FACTOR * row.size)
        faults += [f"{row.name}, {bench.topology}: {fault}" for fault in judge(row, instructions, memory)]
    return faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, default=ROOT / ".build/release/mastergate")
    parser.add_argument("--only", nargs="+", default=["*"], metavar="PATTERN", help=f"of these: {', '.join(ROWS)}")
    parser.add_argument("--behind", nargs="+", choices=LAYOUTS, default=list(LAYOUTS))
    parser.add_argument("--top", type=int, default=0, help="show so many of the costliest functions at 10 N, with their instructions for each item")
    options = parser.parse_args()
    if not options.program.is_file():
        parser.error(f"there is no program at {options.program}; `make build` builds it")
    for pattern in options.only:
        if not any(set(ROWS[name]) & set(options.behind) for name in fnmatch.filter(ROWS, pattern)):
            parser.error(f"no dimension behind {' or '.join(options.behind)} matches {pattern}")
    chosen = [name for name in ROWS if any(fnmatch.fnmatch(name, pattern) for pattern in options.only)]
    check_paced(options.program)
    allow_many_sockets()
    print_row(*COLUMNS)
    print("|---|---|" + "--:|" * 7)
    faults = []
    with tempfile.TemporaryDirectory(prefix="mastergate-growth-") as folder:
        programs = prepare_programs(options.program, Path(folder))
        for topology in options.behind:
            with contextlib.closing(Bench(Path(folder), topology, programs)) as bench:
                faults += measure_rows(bench, [ROWS[name][topology] for name in chosen if topology in ROWS[name]], options.top)
    if faults:
        print(*faults, "--only NAME --top 20 shows the costliest functions of a row.", sep="\n", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
