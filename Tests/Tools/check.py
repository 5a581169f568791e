#!/usr/bin/env python3
"""Runs the stages of stages.toml, goes on after a failure, and ends with a table of their results.

    check.py guides pods                 # these stages; `make guides` does the same
    check.py --level ci                  # all stages of that level, and of those below it
    check.py --level release             # the same, but it resumes: each commit's results are kept in .build/release-check
                                         # After the builds, the stages that have a lane run beside the others.
    check.py --level release pods        # these stages of that check again. A stage that has failed once stays failed.
    check.py --level long                # only the stages of that level. It resumes too, by .build/long-check
    check.py --list

Exit status: 0 if all have passed, 1 if one has failed, 3 if none has failed but one was not run, 130 after an interruption.
"""

import argparse
import contextlib
import difflib
import fcntl
import hashlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
import tomllib
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from lanes import IDLE, Lanes, enter

PASSED, FAILED, NOT_RUN = "passed", "FAILED", "not run"
EXIT_FAILED, EXIT_INCOMPLETE, EXIT_INTERRUPTED = 1, 3, 130
# The stage that makes a level's program. It runs again when a check resumes, because another commit may have been built meanwhile.
BUILDS = "builds"
# It repeats no level below it.
LONG = "long"
# They take hours, and so keep their results.
RESUMING_LEVELS = ("release", LONG)
# Only this level is long enough to need lanes.
LEVEL_WITH_LANES = "release"
PROGRAMS = {"debug": ("debug-program", ".build/debug/mastergate"), "optimised": (".build/release/mastergate", ".build/release/mastergate")}
# They narrow a check too, but no command of the table names them.
NARROWING_VARIABLES = """
    MAKEFLAGS MAKELEVEL LTO MASTERGATE_TESTS MASTERGATE_THREADS THREADS PYTEST_ADDOPTS REDIS_SERVER REDIS_SUITE STORM_SEED PROMISE_DEFAULTS
    FEWER_SEEDS JUDGE_SEEDS JUDGE_FIRST JUDGE_SEQUENCE POLICIES RELOAD_SEEDS REQUEST_DRAWS WORLD""".split()  # noqa: SIM905
CLEANING_UP_SECONDS = 10
# A stage installs what it wants below this folder itself, if it reaches the registry.
FETCHED = ".build/"


@dataclass
class Stage:
    name: str
    about: str
    run: list[str]
    level: str | None = None
    program: str | None = None
    build: str | None = None
    needs: list[str] = field(default_factory=list)
    wants: list[str] = field(default_factory=list)
    includes: list[str] = field(default_factory=list)
    replaces: list[str] = field(default_factory=list)
    if_changed: list[str] = field(default_factory=list)
    lane: str | None = None
    alone: bool = False

    @property
    def draws_seeds(self) -> bool:
        return any("$SEED" in command for command in self.run)


@dataclass
class Attempt:
    result: str
    seconds: int = 0
    remark: str = ""


class Table:
    def __init__(self, root: Path) -> None:
        content = tomllib.loads((root / "Tests/Tools/stages.toml").read_text())
        self.levels: dict[str, dict[str, str]] = content["levels"]
        self.installed: dict[str, str] = content.get("installed", {})
        self.named: dict[str, str] = content.get("named", {})
        self.last_release: str | None = content.get("last_release")
        self.root = root
        self.stages = {name: Stage(name, **entry) for name, entry in content["stages"].items()}

    def of_level(self, level: str) -> list[Stage]:
        levels = list(self.levels)
        taken = [LONG] if level == LONG else levels[: levels.index(level) + 1]
        stages = [stage for stage in self.stages.values() if stage.level in taken or stage.name == BUILDS]
        replaced = {name for stage in stages for name in stage.replaces}
        return [stage for stage in stages if stage.name not in replaced and (not stage.if_changed or self.has_changed(stage.if_changed))]

    def has_changed(self, folders: list[str]) -> bool:
        """Whether more than the version differs from the last release. If git cannot tell, it does."""
        if not self.last_release:
            return True
        # A line of that kind has the version, and nothing behind it.
        version_line = r"(mastergate:|VERSION=|^version: |^appVersion: |/mastergate, newTag: )[0-9]+\.[0-9]+\.[0-9]+\}?$"
        command = ["git", "diff", "--quiet", f"-I{version_line}", self.last_release, "--", *folders, ":!docker/debian/changelog", ":!*.md"]
        return subprocess.run(command, cwd=self.root, capture_output=True).returncode != 0

    def with_included(self, names: list[str]) -> list[Stage]:
        wanted = {*names, *(included for name in names for included in self.stages[name].includes)}
        return [stage for stage in self.stages.values() if stage.name in wanted]

    def with_early_builds(self, due: list[Stage]) -> list[Stage]:
        """Lets the stage `builds` also build for the others, on the core that linking leaves idle.

        The result is left to those stages: each builds the same again, from the cache, and shows the cause of a failure.
        """
        early = "".join(f"({stage.build}) >/dev/null 2>&1 & " for stage in due if stage.build and not self.lack(stage.needs))
        return [
            replace(stage, run=[f"{early}({command}); status=$?; wait; exit $status" for command in stage.run])
            if early and stage.name == BUILDS
            else stage
            for stage in due
        ]

    def environment_of(self, level: str, root: Path) -> dict[str, str]:
        """No variable of the caller may make a level check less."""
        named = {name for stage in self.stages.values() for command in stage.run for name in re.findall(r"\$\{?([A-Z_]+)", command)}
        environment = {name: value for name, value in os.environ.items() if name not in {*named, *NARROWING_VARIABLES}} | self.levels[level]
        if "OPTIMISED" in environment:
            environment["PROGRAM"] = str(root / environment["OPTIMISED"] / "release/mastergate")
        return environment

    def lack(self, tools: list[str]) -> str:
        """Returns the sentence about those that are missing; empty if none is."""
        missing = [tool for tool in tools if not is_there(tool, self.root)]
        from_debian = [tool for tool in missing if tool not in ("root", "micromamba") and not tool.startswith(FETCHED)]
        packages = [self.named.get(tool) or self.installed.get(tool, tool) for tool in from_debian]
        hint = f" (apt-get install {' '.join(packages)})" if packages else ""
        return f"it needs {', '.join(missing)}{hint}" if missing else ""


def is_there(tool: str, root: Path) -> bool:
    if tool == "root":
        return os.geteuid() == 0
    return (root / tool).exists() if "/" in tool else shutil.which(tool) is not None


def version_of(root: Path) -> str:
    """Names the code under test: the commit, and the changes that are not committed."""

    def git(*words: str) -> bytes:
        result = subprocess.run(["git", *words], cwd=root, capture_output=True)
        if result.returncode != 0:
            raise SystemExit(f"This check belongs to a commit, but git says: {result.stderr.decode().strip()}")
        return result.stdout

    new_files = [root / os.fsdecode(name) for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0") if name]
    changes = git("diff", "--binary", "HEAD") + b"".join(bytes(path) + path.read_bytes() for path in new_files if path.is_file())
    commit = git("rev-parse", "--short=12", "HEAD").decode().strip()
    return f"{commit}-with-changes-{hashlib.sha256(changes).hexdigest()[:8]}" if changes else commit


class Record:
    """All attempts at each stage. With a path, they outlast the run."""

    def __init__(self, path: Path | None = None) -> None:
        self.path = path
        self.seed: int = random.randrange(1000, 1_000_000_000)
        self.attempts: dict[str, list[Attempt]] = {}
        self.load()

    def load(self) -> None:
        if self.path and self.path.exists():
            kept = json.loads(self.path.read_text())
            self.seed = kept["seed"]
            self.attempts = {name: [Attempt(**each) for each in attempts] for name, attempts in kept["attempts"].items()}

    def add(self, stage: Stage, attempt: Attempt) -> None:
        if not self.path:
            self.attempts.setdefault(stage.name, []).append(attempt)
            return
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            # Another check of this commit may have added results meanwhile, and a failure among them must stay.
            self.load()
            self.attempts.setdefault(stage.name, []).append(attempt)
            attempts = {name: [asdict(each) for each in attempts] for name, attempts in self.attempts.items()}
            self.path.with_suffix(".new").write_text(json.dumps({"seed": self.seed, "attempts": attempts}, indent=2))
            self.path.with_suffix(".new").replace(self.path)

    def verdict(self, stage: Stage) -> Attempt:
        attempts = self.attempts.get(stage.name, [Attempt(NOT_RUN, remark="its turn has not come")])
        failure = next((attempt for attempt in attempts if attempt.result == FAILED), None)
        if failure is None:
            return attempts[-1]
        return Attempt(FAILED, failure.seconds, "a later try has passed" if attempts[-1].result == PASSED else failure.remark)


class Runner:
    def __init__(self, table: Table, root: Path, level: str | None, record: Record) -> None:
        self.table = table
        self.root = root
        self.level = level
        self.environment = table.environment_of(level, root) if level else dict(os.environ)
        self.environment["PYTHONDONTWRITEBYTECODE"] = "1"
        self.seed = self.environment.get("SEED", str(record.seed))
        self.is_interrupted = False
        self.has_build_failed = False

    def succeeds(self, command: str, **variables: str) -> bool:
        try:
            # An interruption can come before Popen returns, while the command already runs.
            return subprocess.Popen(["sh", "-c", command], cwd=self.root, env=self.environment | variables).wait() == 0
        except KeyboardInterrupt:
            end_descendants()
            raise

    def install(self, tools: list[str]) -> None:
        if packages := [self.table.installed[tool] for tool in tools if tool in self.table.installed and not is_there(tool, self.root)]:
            self.succeeds("make packages", PACKAGES=" ".join(packages))

    def attempt(self, stage: Stage) -> Attempt:
        self.install(stage.needs)
        if lack := self.table.lack(stage.needs):
            return Attempt(NOT_RUN, remark=lack)
        # The program of an earlier build may still be there.
        if stage.program and self.has_build_failed:
            return Attempt(NOT_RUN, remark="the build has failed")
        began = time.monotonic()
        results: list[bool] = []
        try:
            for result in self.run(stage):
                results.append(result)
        except KeyboardInterrupt:
            self.is_interrupted = True
        has_passed = all(results)
        seconds = round(time.monotonic() - began)
        self.has_build_failed |= stage.name == BUILDS and not has_passed
        seed = f"seed {self.seed}" if stage.draws_seeds else ""
        if not has_passed:
            return Attempt(FAILED, seconds, seed)
        if self.is_interrupted:
            return Attempt(NOT_RUN, seconds, "it was interrupted")
        if lack := self.table.lack(stage.wants):
            return Attempt(PASSED if self.level == "ci" else NOT_RUN, seconds, f"a part was left out: {lack}")
        return Attempt(PASSED, seconds, seed)

    def run(self, stage: Stage) -> Iterator[bool]:
        """Yields for each command whether it has succeeded."""
        program = self.environment.get("PROGRAM", "")
        if stage.program and not program:
            target, program = PROGRAMS[stage.program]
            if not self.succeeds(f"make {target}"):
                yield False
                return
        variables = {"PROGRAM": str(self.root / program)} if program else {}
        # Some promises read this variable too, and must keep their fixed seeds in the other stages.
        variables |= {"SEED": self.seed} if stage.draws_seeds else {}
        for command in stage.run:
            yield self.succeeds(command, **variables)


def children_of(parent: int) -> list[int]:
    return [int(child) for child in subprocess.run(["pgrep", "-P", str(parent)], capture_output=True).stdout.split()]


def end_descendants() -> None:
    """Ctrl-C has reached them too, and they get a moment to clean up. A signal to this process alone has not."""
    family = children_of(os.getpid())
    for member in family:
        family += children_of(member)
    for ending, seconds in [(signal.SIGTERM, 2), (signal.SIGKILL, CLEANING_UP_SECONDS)]:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline and any(os.path.exists(f"/proc/{member}/cwd") for member in family):
            time.sleep(0.05)
        for member in family:
            with contextlib.suppress(OSError):
                os.kill(member, ending)


def row(stage: Stage, attempt: Attempt) -> str:
    return f"{attempt.result:8}{attempt.seconds:6} s  {stage.name:20} {attempt.remark}".rstrip()


def report(title: str, stages: list[Stage], record: Record) -> int:
    verdicts = [record.verdict(stage) for stage in stages]
    results = {verdict.result for verdict in verdicts}
    summary, status = (FAILED, EXIT_FAILED) if FAILED in results else ("incomplete", EXIT_INCOMPLETE) if NOT_RUN in results else (PASSED, 0)
    print(f"\n{title}", *map(row, stages, verdicts), f"{summary}, in {sum(verdict.seconds for verdict in verdicts)} s", sep="\n")
    return status


def run_in_turn(due: list[Stage], runner: Runner, record: Record, version: str | None, lanes: Lanes | None) -> None:
    """Leaves the stages that have a lane to `lanes`, once the programs are built."""
    for stage in sorted(runner.table.with_early_builds(due), key=lambda each: each.alone):
        if lanes and lanes.runs(stage.lane):
            continue
        if lanes and stage.alone:
            lanes.wait(excepting=IDLE)
        print(f"== {stage.name}: {stage.about}", flush=True)
        attempt = runner.attempt(stage)
        if version and version_of(runner.root) != version:
            print(f"The files have changed during the stage {stage.name}, so its result does not count. The check ends here.", flush=True)
            subprocess.run(["git", "status", "--short"], cwd=runner.root)
            break
        record.add(stage, attempt)
        print(f"== {row(stage, attempt)}", flush=True)
        if runner.is_interrupted:
            return
        if lanes and stage.name == BUILDS and attempt.result == PASSED:
            # apt takes one user at a time.
            runner.install([tool for each in due for tool in each.needs])
            lanes.start({each.lane for each in due if each.lane})
    if lanes:
        lanes.wait()


def check(table: Table, root: Path, level: str | None, names: list[str], lane: str | None) -> int:
    version = version_of(root) if level in RESUMING_LEVELS else None
    record = Record(root / f".build/{level}-check/{version}.json" if version else None)
    shown = table.of_level(level) if level else table.with_included(names)
    title = f"The {level} check of {version}" if version else f"The level {level}" if level else "The stages"
    if lane:
        shown = [stage for stage in shown if stage.lane == lane]
    if level and names:
        due = [stage for stage in shown if stage.name in [BUILDS, *names]]
    else:
        due = [stage for stage in shown if stage.name == BUILDS or record.verdict(stage).result == NOT_RUN]
    runner = Runner(table, root, level, record)
    has_lanes = level == LEVEL_WITH_LANES and not names and not lane
    lane_command = [sys.executable, __file__, "--root", str(root), "--level", LEVEL_WITH_LANES, "--lane"]
    try:
        run_in_turn(due, runner, record, version, Lanes(lane_command, record.path) if has_lanes and record.path else None)
    except KeyboardInterrupt:
        end_descendants()
        runner.is_interrupted = True
    record.load()
    status = report(title, shown, record)
    if runner.is_interrupted:
        print("Interrupted." + (" Run it again to resume." if version else ""))
        return EXIT_INTERRUPTED
    return status


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="STAGE")
    parser.add_argument("--level", choices=["test", "ci", "release", LONG])
    parser.add_argument("--lane", help=argparse.SUPPRESS)
    parser.add_argument("--list", action="store_true", help="print the stages, each with its level")
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parents[2], help="the source tree")
    options = parser.parse_args()
    table = Table(options.root)
    if options.list:
        print(f"{'level':8}{'stage':21}checks")
        for stage in table.stages.values():
            print(f"{stage.level or 'by name':8}{stage.name:21}{stage.about}")
        return 0
    known = [stage.name for stage in table.of_level(options.level)] if options.level else list(table.stages)
    for name in options.names:
        if name not in known:
            hint = "".join(f" Did you mean {nearest}?" for nearest in difflib.get_close_matches(name, known, n=1))
            parser.error(f"there is no stage {name}{' at that level' if options.level else ''}. `make stages` lists them.{hint}")
    if not options.level and not options.names:
        parser.error("name a stage or a level. `make stages` lists them.")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if options.lane:
        enter(options.lane)
    return check(table, options.root.resolve(), options.level, options.names, options.lane)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(EXIT_INTERRUPTED)
