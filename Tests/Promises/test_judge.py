"""Redis is the judge: a sequence of commands has the same replies, messages and final data through Mastergate as on a plain server.

judge/allowed.py lists the exceptions. These variables change a run:

    JUDGE_SEEDS=500                         the number of random sequences in each cell; a disturbed cell runs a multiple of it
    JUDGE_FIRST=1000                        the first seed, instead of 0
    JUDGE_FAULTS=show                       also reports the differences that are listed as faults
    JUDGE_SEQUENCE='MULTI; KEYS *; EXEC'    runs only this sequence; add -k disturbed if it has a disturbance
"""

import contextlib
import os
import re

from clients import RESP, RESP2, RESP3
from judge import crossings, sequences
from judge.allowed import ALLOWED, SUBSCRIBER_LOGS_IN, Allowance, Fault, Loss
from judge.court import Court
from judge.disturbances import SETTINGS, Disturbances
from judge.disturbed_trial import DisturbedTrial
from judge.trial import Trial
from matrix import expect, promise
from selection import thorough
from stages import DISTURBED, JUDGED
from topologies import Cluster, Layout, OneServer

PACES = ["steps", "pipelined"]
SEEDS = int(os.environ.get("JUDGE_SEEDS", "30"))
FIRST = int(os.environ.get("JUDGE_FIRST", "0"))


def sequences_for(protocol, pace):
    """The four cells of a topology share the work."""
    if text := os.environ.get("JUDGE_SEQUENCE"):
        return [sequences.steps(text)]
    share = 2 * RESP.index(protocol) + PACES.index(pace)
    generated = [sequences.generate(4 * number + share) for number in range(FIRST, FIRST + SEEDS)]
    return sequences.CHOSEN + sequences.each_command_in_a_transaction()[share::4] + generated


def entries_for(topology, kind):
    return [entry for entry in ALLOWED if isinstance(entry, kind) and topology.name in entry.topologies]


def allowances_for(topology, pace):
    allowances = [entry for entry in entries_for(topology, Allowance) if pace == "pipelined" or not entry.pipelined_only]
    if os.environ.get("JUDGE_FAULTS") == "show":
        return [entry for entry in allowances if not isinstance(entry, Fault)]
    return allowances


def expect_no_findings(trial):
    expect(not trial.findings, "\n".join([f"{len(trial.findings)} kinds of difference", *trial.findings.values()]))


@promise(JUDGED, RESP, pace=PACES)
def test_sequences_end_as_on_a_plain_server(cell, pace):
    greeting = ["HELLO 3"] if cell.protocol == RESP3 else []
    with contextlib.closing(Court(cell)) as court:
        trial = Trial(court, pace == "pipelined", allowances_for(cell.scene.topology, pace))
        for sequence in sequences_for(cell.protocol, pace):
            trial.judge(greeting + sequence)
            # Each silence takes the whole patience.
            if any("silence" in kind for kind in trial.findings):
                break
    expect_no_findings(trial)


def judge_disturbed(cell, settings):
    """Each sequence chooses its own protocol and pace, so that one cell has them all."""
    topology = cell.scene.topology
    plot = [step for step in crossings.PLOT if step != "!failover" or topology.layout is not OneServer]
    if text := os.environ.get("JUDGE_SEQUENCE"):
        plot = crossings.disturbances_of(sequences.steps(text))
        drawn = [crossings.Crossing(sequences.steps(text), 0, pace == "pipelined") for pace in PACES]
    else:
        # The first cell needs enough to meet a fault that takes three kinds of state.
        count = SEEDS * (15 if topology.name == "sentinels" and not settings else 6)
        drawn = [crossings.generate(f"{topology.name} {number}", plot, topology.name) for number in range(FIRST, FIRST + count)]
        if topology.name in SUBSCRIBER_LOGS_IN.topologies:
            # A disturbed comparison cannot go on behind a closed connection.
            drawn = [crossing for crossing in drawn if not re.search(SUBSCRIBER_LOGS_IN.history, "; ".join(crossing.sequence))]
    with contextlib.closing(Court(cell, SETTINGS | settings)) as court:
        trial = DisturbedTrial(court, Disturbances(court), plot, allowances_for(topology, "steps"), entries_for(topology, Loss))
        trial.judge(drawn)
    expect_no_findings(trial)


@promise(DISTURBED, [RESP2], without=["master_reads", "removed_prefix", "hash_tag"])
def test_disturbed_sequences_end_as_on_a_plain_server(cell):
    judge_disturbed(cell, {})


@promise(DISTURBED, [RESP2], where=lambda layout: layout in (Layout, Cluster), without=["master_reads", "replica_reads", "cache"])
@thorough
def test_disturbed_sequences_with_confirmed_writes(cell):
    judge_disturbed(cell, {"writes.confirm": "replicas"})
