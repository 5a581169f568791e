"""Redis is the judge: a sequence of commands has the same replies, messages and final data through Mastergate as on a plain server.

judge/allowed.py lists the exceptions. These variables change a run:

    JUDGE_SEEDS=500                         the number of random sequences in each cell
    JUDGE_FAULTS=show                       also reports the differences that are listed as faults
    JUDGE_SEQUENCE='MULTI; KEYS *; EXEC'    runs only this sequence
"""

import contextlib
import os

from clients import RESP, RESP3
from judge import sequences
from judge.allowed import ALLOWED, Fault
from judge.court import Court
from judge.trial import Trial
from matrix import expect, promise
from stages import JUDGED

PACES = ["steps", "pipelined"]
SEEDS = int(os.environ.get("JUDGE_SEEDS", "30"))


def sequences_for(protocol, pace):
    """The four cells of a topology share the work."""
    if text := os.environ.get("JUDGE_SEQUENCE"):
        return [sequences.steps(text)]
    share = 2 * RESP.index(protocol) + PACES.index(pace)
    generated = [sequences.generate(4 * number + share) for number in range(SEEDS)]
    return sequences.CHOSEN + sequences.each_command_in_a_transaction()[share::4] + generated


def allowances_for(topology, pace):
    allowances = [entry for entry in ALLOWED if topology.name in entry.topologies and (pace == "pipelined" or not entry.pipelined_only)]
    if os.environ.get("JUDGE_FAULTS") == "show":
        return [entry for entry in allowances if not isinstance(entry, Fault)]
    return allowances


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
    expect(not trial.findings, "\n".join([f"{len(trial.findings)} kinds of difference", *trial.findings.values()]))
