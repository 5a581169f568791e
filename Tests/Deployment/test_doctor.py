#!/usr/bin/env python3
"""Judges `mastergate doctor` by real failovers.

    Tests/Deployment/test_doctor.py                                  # every set-up, two at a time
    Tests/Deployment/test_doctor.py --keep quorum-of-all cluster
    Tests/Deployment/test_doctor.py --server valkey-server

Each set-up gets a network namespace for each machine. A client writes through Mastergate, and doctor gives its verdict. Then the master's
process or its whole machine dies. The set-up survives if the client writes again and finds its data. It fails the judge in these cases:

    missed        it did not survive, although doctor ended with 0 and named nothing as unchecked
    false alarm   it is sound, and got a warning or worse
    not sound     it is listed as sound, and did not survive
    no notice     it is wholly on one machine, and lacks the notice one-machine

setups/table.py lists the set-ups. The judge needs iproute2, util-linux, and root or user namespaces. The status is 1 if a set-up has
failed, else 2 if one could not be run.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import textwrap
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from namespaces import RigError, isolate
from setups.rig import Rig
from setups.table import BROKEN, SETUPS, SOUND

ROOT = Path(__file__).resolve().parents[2]
# A starved sentinel does nothing for 30 s (TILT), and a split vote costs 10 s more.
PATIENCE_SECONDS = 45
# After a warning about a broken set-up, the outcome cannot change the verdict.
SHORT_PATIENCE_SECONDS = 10
TRIAL_SECONDS_MAX = 300
ROW = "{:7}{:28}{:8}{:9}{:12}{:6}{}"


@dataclass
class Trial:
    name: str
    status: int
    findings: list[dict[str, Any]]
    # What the client met last; None if the set-up has survived.
    trouble: str | None

    def ids(self, *severities: str) -> list[str]:
        return sorted({finding["id"] for finding in self.findings if finding["severity"] in severities})

    def faults(self) -> list[str]:
        is_sound = self.name in SOUND
        cases = {
            "missed": self.trouble and self.status == 0 and not self.ids("unchecked"),
            "false alarm": is_sound and (self.status != 0 or self.ids("warning", "critical")),
            "not sound": is_sound and self.trouble,
            "no notice": len(SETUPS[self.name].machines) == 1 and "one-machine" not in self.ids("notice"),
        }
        return [fault for fault, applies in cases.items() if applies]

    def show(self) -> None:
        faults = self.faults()
        kind = "sound" if self.name in SOUND else "broken"
        loss = "machine" if SETUPS[self.name].loses_machine else "process"
        named = self.ids("warning", "critical") + [f"({name})" for name in self.ids("notice", "unchecked")]
        print(ROW.format("FAILED" if faults else "ok", self.name, kind, loss, self.trouble or "works", str(self.status), " ".join(named)).rstrip())
        if faults:
            print(f"       {', '.join(faults)}")
            for finding in self.findings:
                print(f"       {finding['severity']} [{finding['id']}] {finding['problem']}")


def executable(name: str) -> str:
    if not (path := shutil.which(name)):
        raise argparse.ArgumentTypeError(f"there is no program {name}")
    return os.path.abspath(path)


def read_options() -> argparse.Namespace:
    lists = [f"{kind}: {', '.join(table)}" for kind, table in (("sound set-ups", SOUND), ("broken set-ups", BROKEN))]
    epilog = "\n\n".join(textwrap.fill(text, 140, break_on_hyphens=False) for text in lists)
    parser = argparse.ArgumentParser(description=__doc__, epilog=epilog, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="SETUP", help="all by default")
    parser.add_argument("--program", type=executable, default=str(ROOT / ".build/release/mastergate"), help="the mastergate program to test")
    parser.add_argument("--server", type=executable, default=os.environ.get("REDIS_SERVER", "redis-server"), help="Redis from 7.0 on, or Valkey")
    parser.add_argument("--jobs", type=int, default=2, help="how many set-ups run at a time (2)")
    parser.add_argument("--keep", action="store_true", help="keep the logs even if all is well")
    # Makes this the process of one set-up.
    parser.add_argument("--trial-in", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    options.names = list(dict.fromkeys(options.names or SETUPS))
    for name in options.names:
        if name not in SETUPS:
            parser.error(f"{name} is no set-up; --help lists them")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def play(name: str, options: argparse.Namespace) -> Trial:
    isolate()
    rig = Rig(SETUPS[name], options.trial_in, options.server, options.program)
    rig.start()
    rig.write_data()
    status, findings = rig.ask_doctor()
    rig.lose_master()
    patience = SHORT_PATIENCE_SECONDS if status and name in BROKEN else PATIENCE_SECONDS
    return Trial(name, status, findings, rig.lasting_trouble(patience))


def play_apart(name: str, options: argparse.Namespace, folder: Path) -> Trial | str:
    """In a process with namespaces of its own, whose end removes all machines. Returns the reason if there is no trial."""
    (folder / name).mkdir()
    command = [sys.executable, __file__, "--program", options.program, "--server", options.server, "--trial-in", str(folder / name), name]
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": "1"}
    try:
        result = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TRIAL_SECONDS_MAX)
    except subprocess.TimeoutExpired:
        return f"no end after {TRIAL_SECONDS_MAX} s"
    return result.stderr.strip() if result.returncode else Trial(**json.loads(result.stdout))


def judge(options: argparse.Namespace) -> int:
    folder = Path(tempfile.mkdtemp(prefix="doctor-judge-"))
    counts = Counter[str]()
    print(ROW.format("", "set-up", "kind", "loses", "afterwards", "exit", "warnings (notices, unchecked)"))
    with ThreadPoolExecutor(options.jobs) as pool:
        for name, trial in zip(options.names, pool.map(lambda name: play_apart(name, options, folder), options.names), strict=True):
            if isinstance(trial, str):
                print(f"ERROR  {name} could not be run: {trial}")
                counts["errors"] += 1
            else:
                trial.show()
                counts["failed" if trial.faults() else "passed"] += 1
            sys.stdout.flush()
    status = 1 if counts["failed"] else 2 if counts["errors"] else 0
    if status or options.keep:
        print(f"logs and reports: {folder}")
    else:
        shutil.rmtree(folder, ignore_errors=True)
    print(f"{counts['passed']} passed, {counts['failed'] + counts['errors']} failed")
    return status


def main() -> int:
    options = read_options()
    if not options.trial_in:
        return judge(options)
    try:
        print(json.dumps(asdict(play(options.names[0], options))))
    except (RigError, AssertionError, OSError, subprocess.TimeoutExpired) as error:
        print(error, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
