#!/usr/bin/env python3
"""Runs the tests that `swift build --build-tests` has built, and the suites in Python, side by side, and names the slowest tests.

    Tests/Tools/run-tests.py                     # the unit tests, the simulation, and the promises of the main job
    Tests/Tools/run-tests.py --integration       # the other tests in Swift, the compatibility with the last release, and the API of Kubernetes
    Tests/Tools/run-tests.py --swift             # all tests in Swift, and no others
    Tests/Tools/run-tests.py Unseen Promises     # the jobs of either kind whose names contain one of these words
    Tests/Tools/run-tests.py --jobs 1 --times    # one after another, with the CPU time of each

Tests with servers mostly wait, so several processes of them run at once. Tests that only compute run in processes of their own at
a lower priority, so that they hardly delay a test that depends on a clock. Jobs that keep every core busy, or
need one for themselves, run before the others with servers, one at a time.

With STRICT_SKIPS=1, a job fails if it skips a test for another reason than the kind or version of the server.
"""

import argparse
import difflib
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from enum import Enum, auto
from pathlib import Path
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[2]
SERVER_TARGET = "IntegrationTests"
# These use sockets and timers, though no server, so they keep their priority.
TIMED_TARGETS = {"EventLoopTests", "MastergateTests", "UpstreamTests"}
# Each of its suites is a job, so that they share the cores and the short ones report first.
SIMULATION_TARGET = "SimulationTests"
# So does this one, which starts servers.
REAL_SENTINELS = "SimulationTests.RealSentinelTests"
# With the thread sanitizer, the hundreds of names of a lying sentinel take most of a core.
SOLITARY_SUITES: set[str] = {"LyingSentinels"}
# The first one is the longest only with the many seeds of a release check.
LONGEST_GROUPS = ("LedFailoverTests", "TwinTests", "StormTests", "FanoutTests", "RescueTests", "ReadSimulationTests", "IdleCostTests", "CleanLink")
# A larger suite is divided, so that no process is left to run alone at the end.
TESTS_PER_JOB = 6
# At the lowest priority, any busy program beside the tests would starve them.
COMPUTING_NICENESS = 4
# It ends a job that hangs. Beside other busy programs, the promises can take half an hour.
JOB_SECONDS_MAX = int(os.environ.get("JOB_SECONDS_MAX", "3600"))
SLOWEST_COUNT = 20
# Words in the reasons of the skips that CI accepts. The second kind repeats a test that has run, with other seeds.
EXPLAINED_SKIPS = ("the server lacks ", "new seeds are drawn by make soak")


class Kind(Enum):
    COMPUTING = auto()
    # Only computing jobs run beside it.
    SOLITARY = auto()
    WAITING = auto()


@dataclass(frozen=True)
class Job:
    name: str
    command: list[str]
    # The option that names the file for the report.
    report_option: str
    kind: Kind
    # How many tests it must report; None if that is not known before.
    test_count: int | None = None
    is_integration: bool = False


@dataclass
class Result:
    job: Job
    output: str
    seconds: float
    cpu_seconds: float
    counts: Counter[str] = field(default_factory=Counter)
    skipped: list[str] = field(default_factory=list)
    # The seconds and the name of each test.
    times: list[tuple[float, str]] = field(default_factory=list)
    # Why it has failed; empty if it has not.
    failure: str = ""


def swift_job(name: str, runner: list[str], patterns: Iterable[str], test_count: int, kind: Kind, is_integration: bool = False) -> Job:
    filters = [word for pattern in patterns for word in ("--filter", "^" + re.escape(pattern))]
    return Job(name, runner + filters, "--xunit-output", kind, test_count, is_integration)


def swift_jobs(build: Path, skipped: list[str]) -> list[Job]:
    runner = [str(build / "mastergatePackageTests.xctest"), "--testing-library", "swift-testing"]
    listed = subprocess.run([*runner, "--list-tests"], check=True, capture_output=True, text=True).stdout.splitlines()
    groups: dict[str, list[str]] = defaultdict(list)
    for test in listed:
        target = test.partition(".")[0]
        if target == SERVER_TARGET and any(word in test for word in skipped):
            continue
        groups[test.rpartition("/")[0] if target in (SERVER_TARGET, SIMULATION_TARGET) else target].append(test)
    jobs = []
    # The longest first.
    for group, tests in sorted(groups.items(), key=lambda item: [name not in item[0] for name in LONGEST_GROUPS]):
        if not group.startswith(SERVER_TARGET):
            is_timed = group in TIMED_TARGETS or group == REAL_SENTINELS
            # The jobs already fill the cores. Threads within one would only contend for the runtime's reference counts.
            serial = ["--no-parallel"]
            # A simulation repeats exactly only if dictionaries have the same order in every process.
            ordered = ["env", "SWIFT_DETERMINISTIC_HASHING=1"] if group.startswith(SIMULATION_TARGET) else []
            patterns = tests if group.startswith(SIMULATION_TARGET) else [group + "."]
            jobs.append(swift_job(group, ordered + runner + serial, patterns, len(tests), Kind.WAITING if is_timed else Kind.COMPUTING))
            continue
        suite = re.split("[./]", group)[-1]
        part_count = -(-len(tests) // TESTS_PER_JOB)
        kind = Kind.SOLITARY if suite in SOLITARY_SUITES else Kind.WAITING
        for part in range(part_count):
            name = suite + (f" {part + 1}/{part_count}" if part_count > 1 else "")
            jobs.append(swift_job(name, runner, tests[part::part_count], len(tests[part::part_count]), kind, is_integration=True))
    return jobs


def python_jobs(build: Path) -> list[Job]:
    program = [f"--program={build / 'mastergate'}"]
    return [
        Job("Promises", ["pytest-3", "Tests/Promises", "-n", "auto", "--cells=quick", *program], "--junitxml", Kind.SOLITARY),
        Job("Compatibility", ["pytest-3", "Tests/Compatibility", *program], "--junitxml", Kind.WAITING, is_integration=True),
        Job("KubernetesAPI", ["pytest-3", "Tests/KubernetesAPI", *program], "--junitxml", Kind.WAITING, is_integration=True),
        Job("HistoryChecker", ["pytest-3", "Tests/Promises/histories"], "--junitxml", Kind.COMPUTING),
    ]


def check_words(words: list[str], build: Path) -> int:
    """Refuses a word that can name no job. It reads the sources, so that a typing error shows before minutes of building."""
    folders = sorted(folder.name for folder in (ROOT / "Tests").glob("*Tests") if folder.name != SERVER_TARGET)
    modules = [folder.removesuffix("Tests") for folder in folders]
    names = folders + modules + [job.name for job in python_jobs(build)]
    for target, prefix in [(SERVER_TARGET, ""), (SIMULATION_TARGET, f"{SIMULATION_TARGET}.")]:
        for file in (ROOT / "Tests" / target).rglob("*.swift"):
            names += [prefix + name for name in re.findall(r"@Suite\b.*?\b(?:struct|class|enum) ([A-Z]\w*)", file.read_text(), re.DOTALL)]
    for word in words:
        if any(word.lower() in name.lower() for name in names):
            continue
        nearest = difflib.get_close_matches(word, names, n=1, cutoff=0.8)
        hint = f"; did you mean {nearest[0]}?" if nearest else "."
        print(f"No tests have {word!r} in their name{hint}", file=sys.stderr)
        print(f"Name suites or modules, with spaces between them. These modules have tests: {' '.join(modules)}", file=sys.stderr)
        print("`make test-integration` runs all integration tests.", file=sys.stderr)
        return 2
    return 0


def read_report(path: Path, result: Result) -> None:
    for case in ElementTree.parse(path).iter("testcase"):
        result.times.append((float(case.get("time", "0")), f"{result.job.name}: {case.get('name')}"))
        skipped = case.find("skipped")
        if case.find("failure") is not None or case.find("error") is not None:
            result.counts["failed"] += 1
        elif skipped is None:
            result.counts["passed"] += 1
        else:
            result.counts["skipped"] += 1
            result.skipped.append(skipped.get("message") or skipped.text or f"{case.get('name')}: no reason given")


def run(job: Job) -> Result:
    with tempfile.TemporaryDirectory(prefix="mastergate-tests-") as folder:
        report, log = Path(folder, "report.xml"), Path(folder, "output")
        priority = ["nice", "-n", str(COMPUTING_NICENESS)] if job.kind is Kind.COMPUTING else []
        # Without --foreground the tests would leave the terminal's process group, and Ctrl-C would not reach them.
        command = [*priority, "timeout", "--foreground", str(JOB_SECONDS_MAX), *job.command, job.report_option, str(report)]
        start = time.monotonic()
        with log.open("wb") as output:
            process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        result = Result(job, log.read_text(errors="replace"), time.monotonic() - start, usage.ru_utime + usage.ru_stime)
        try:
            read_report(report, result)
        except (OSError, ElementTree.ParseError):
            result.failure = f"it ended with status {process.returncode} before its report was written"
    reported = result.counts.total()
    if not result.failure and process.returncode != 0:
        result.failure = f"status {process.returncode}"
    if not result.failure and reported != (job.test_count or max(1, reported)):
        result.failure = f"{reported} tests were reported, not {job.test_count or 'one or more'}"
    unexplained = {reason for reason in result.skipped if not any(words in reason for words in EXPLAINED_SKIPS)}
    if not result.failure and unexplained and os.environ.get("STRICT_SKIPS"):
        result.failure = f"no version of the server explains these skips: {'; '.join(sorted(unexplained))}"
    if result.failure and not result.counts["failed"]:
        result.counts["failed"] = 1
    return result


def show(result: Result, with_cpu_time: bool) -> None:
    counts = ", ".join(f"{count} {kind}" for kind, count in result.counts.items())
    cpu = f", {result.cpu_seconds:.1f} s of CPU" if with_cpu_time else ""
    print(f"{'FAILED' if result.failure else 'ok':6} {result.job.name}: {counts} ({result.seconds:.1f} s{cpu})")
    if result.failure:
        print(f"{result.output.rstrip()}\n{result.job.name}: {result.failure}\n")
    sys.stdout.flush()


def run_all(jobs: list[Job], width: int, with_cpu_time: bool) -> list[Result]:
    results = []
    computing = ThreadPoolExecutor(min(width, len(os.sched_getaffinity(0))))
    with_servers = ThreadPoolExecutor(width)
    try:
        pending = {computing.submit(run, job) for job in jobs if job.kind is Kind.COMPUTING}
        rounds = [[job] for job in jobs if job.kind is Kind.SOLITARY] + [[job for job in jobs if job.kind is Kind.WAITING]]
        current: set[Future[Result]] = set()
        while pending or rounds:
            if rounds and not current & pending:
                current = {with_servers.submit(run, job) for job in rounds.pop(0)}
                pending |= current
            done, pending = wait(pending, return_when=FIRST_COMPLETED)
            for future in done:
                results.append(future.result())
                show(results[-1], with_cpu_time)
    finally:
        for executor in (computing, with_servers):
            executor.shutdown(wait=False, cancel_futures=True)
    return results


def positive(text: str) -> int:
    if not text.isdigit() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number from 1 on")
    return int(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help="run only the jobs whose names contain one of these, in any case")
    parser.add_argument("--integration", action="store_true", help="run the integration tests in place of the others")
    parser.add_argument("--swift", action="store_true", help="run the tests in Swift of both kinds, and none in Python")
    parser.add_argument("--skip", action="append", default=[], metavar="WORD", help="leave out the integration tests whose names contain this")
    parser.add_argument("--jobs", type=positive, default=min(16, 2 * len(os.sched_getaffinity(0)) + 1), help="processes with servers at a time")
    parser.add_argument(
        "--build", type=Path, default=ROOT / os.environ.get("TEST_BUILD", ".build/debug"), help="the folder with the program and the tests"
    )
    parser.add_argument("--times", action="store_true", help="show the CPU time of each job")
    parser.add_argument("--check", action="store_true", help="only check the words, which needs no build")
    options = parser.parse_args()
    build = options.build.resolve()
    if options.check:
        return check_words(options.words, build)
    if not (build / "mastergatePackageTests.xctest").exists():
        parser.error(f"there are no tests in {build}; `make test` builds and runs them")
    jobs = ([] if options.swift else python_jobs(build)) + swift_jobs(build, options.skip)
    for word in options.words:
        if not any(word.lower() in job.name.lower() for job in jobs):
            parser.error(f"no job has {word!r} in its name; there are: {', '.join(dict.fromkeys(job.name.split()[0] for job in jobs))}")
    if options.words:
        jobs = [job for job in jobs if any(word.lower() in job.name.lower() for word in options.words)]
    elif options.integration or not options.swift:
        jobs = [job for job in jobs if job.is_integration == options.integration]

    start = time.monotonic()
    results = run_all(jobs, options.jobs, options.times)
    print("the slowest tests:")
    for seconds, name in sorted((each for result in results for each in result.times), reverse=True)[:SLOWEST_COUNT]:
        print(f"{seconds:6.1f} s  {name}")
    totals = sum((result.counts for result in results), Counter[str]())
    for reason, count in Counter(reason for result in results for reason in result.skipped).items():
        print(f"skipped {count}: {reason}")
    failed = [result.job.name for result in results if result.failure]
    if failed:
        print("failed:", ", ".join(failed))
    print(f"{len(results)} jobs in {time.monotonic() - start:.0f} s")
    print(f"{totals['passed']} passed, {totals['failed']} failed, {totals['skipped']} skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
