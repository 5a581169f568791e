#!/usr/bin/env python3
"""Checks that confirmed writes survive any single fault, on real servers and with real packet loss.

    Tests/Promises/write-histories.py                                       # every fault once, behind sentinels
    Tests/Promises/write-histories.py --topology cluster --server valkey-server
    Tests/Promises/write-histories.py --seed 7 --repeat 5 kill_master cut_replica
    Tests/Promises/write-histories.py --confirm none split_brain            # must fail

In each round, clients write over RESP and HTTP through two instances while one fault comes and goes. Then their histories are
compared with the master's data. A round fails if it finds one of these:

    lost        an acknowledged write is missing
    doubled     a write ran twice, or two pops got the same element
    reordered   a write is not where its reply said, or has passed an earlier one
    ghost       a write ran although its client was told that it did not
    torn        only a part of a transaction or script is there, or WATCH has missed a change
    stuck       a client cannot write although the servers are well

Behind sentinels, one more client asks them itself. It must lose nothing in a planned failover, at a restart with all data, or once a
stale master has been back for 1.5 s.

The seed fixes the order of the faults, their victims and the commands, but not the timing. It needs iproute2, util-linux, and
root or user namespaces.
"""

import argparse
import functools
import os
import random
import shutil
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Library"))

from histories.checker import Anomaly, Finding, Outcome, longest_pause
from histories.faults import COMMON, SENTINELS_ONLY
from histories.rounds import Round
from histories.topologies import Cluster, Sentinels
from namespaces import RigError, Router, apart, run

ROOT = Path(__file__).resolve().parents[2]
FAULTS = COMMON | SENTINELS_ONLY
EXAMPLES_MAX = 2


def executable(name: str) -> str:
    if not (path := shutil.which(name)):
        raise argparse.ArgumentTypeError(f"there is no program {name}")
    return os.path.abspath(path)


def read_options() -> argparse.Namespace:
    lines = [f"  {name + '*' * (name in SENTINELS_ONLY):26}{fault.__doc__}" for name, fault in FAULTS.items()]
    epilog = "\n".join(["faults (* only behind sentinels):", *lines])
    parser = argparse.ArgumentParser(description=__doc__, epilog=epilog, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faults", nargs="*", metavar="FAULT", help="all by default")
    parser.add_argument("--topology", choices=["sentinels", "cluster"], default="sentinels")
    parser.add_argument("--sentinels", type=int, choices=[3, 5], default=5, help="how many (5); the quorum is 2")
    parser.add_argument("--server", type=executable, default=os.environ.get("REDIS_SERVER", "redis-server"), help="Redis from 7.0 on, or Valkey")
    parser.add_argument("--program", type=executable, default=str(ROOT / ".build/release/mastergate"), help="the mastergate program to test")
    parser.add_argument("--confirm", choices=["replicas", "none"], default="replicas", help="the setting writes.confirm")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="a new one by default")
    parser.add_argument("--repeat", type=int, default=1, help="how often each fault comes")
    parser.add_argument("--pause", type=float, default=0.1, help="how many seconds a client waits between its writes, on average")
    parser.add_argument("--keep", action="store_true", help="keep the logs and histories even if all is well")
    options = parser.parse_args()
    possible = COMMON if options.topology == "cluster" else FAULTS
    options.faults = options.faults or list(possible)
    for name in options.faults:
        if name not in possible:
            parser.error(f"{name} is no fault of this topology; there are: {', '.join(possible)}")
    if options.repeat < 1 or options.pause < 0:
        parser.error("--repeat must be at least 1, and --pause at least 0")
    return options


def show(title: str, findings: list[Finding]) -> bool:
    """Returns whether all is well."""
    print(f"{'FAILED' if findings else 'ok':6} {title}", flush=True)
    for anomaly in Anomaly:
        if evidence := [finding.evidence for finding in findings if finding.anomaly is anomaly]:
            print(f"       {len(evidence)} {anomaly}:", *evidence[:EXAMPLES_MAX], sep="\n         ")
    return not findings


def figures(played: Round) -> str:
    counts = Counter(write.outcome for write in played.history())
    pause = max(longest_pause(workload.history()) for workload in played.workloads if workload is not played.direct)
    return ", ".join(f"{counts[outcome]} {outcome}" for outcome in Outcome if outcome is not Outcome.EMPTY) + f"; longest pause {pause:.1f} s"


def verdicts(options: argparse.Namespace, folder: Path) -> Iterator[bool]:
    print(f"{run(options.server, '--version').partition(' sha=')[0]}, {options.topology}, writes.confirm: {options.confirm}, seed {options.seed}")
    router = Router(folder)
    topology = Cluster(router) if options.topology == "cluster" else Sentinels(router, options.sentinels)
    topology.start(options.server, options.program, options.confirm)
    chance = random.Random(options.seed)
    names = options.faults * options.repeat
    chance.shuffle(names)
    sound = []
    for number, name in enumerate(names, 1):
        title = f"{time.strftime('%T')} round {number}, {name}"
        promotions = topology.promotions()
        current = Round(topology, number, random.Random(chance.random()), options.pause)
        try:
            findings = current.play(FAULTS[name]) + current.check()
        except RigError as error:
            raise RigError(f"{title}: {error}") from error
        finally:
            (folder / f"round{number}-{name}").write_text("".join(f"{write}\n" for write in current.history()))
        if not findings:
            sound.append(current)
        yield show(f"{title}: {figures(current)}; {topology.promotions() - promotions} promoted", findings)
    if sound:
        yield show("the data of the rounds that passed, at the end", [finding for earlier in sound for finding in earlier.check()])


def judge(options: argparse.Namespace) -> None:
    folder = Path(tempfile.mkdtemp(prefix="write-histories-"))
    print(f"logs and histories, which stay after a failure: {folder}")
    failures = list(verdicts(options, folder)).count(False)
    assert failures == 0, f"{failures} rounds have failed"
    if not options.keep:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    apart(functools.partial(judge, read_options()))
