"""Judges `mastergate doctor` by real failovers. setups/table.py lists the set-ups, and REDIS_SERVER names another server.

Each set-up gets a network namespace for each machine. A client writes through Mastergate, and doctor gives its verdict. Then the master's
process or its whole machine dies. The set-up survives if the client writes again and finds its data.
"""

import pytest
import servers
from namespaces import apart
from setups.rig import Rig
from setups.table import BROKEN, SETUPS, SOUND

# A starved sentinel does nothing for 30 s (TILT), and a split vote costs 10 s more.
PATIENCE_SECONDS = 45
# After a warning about a broken set-up, the outcome cannot change the verdict.
SHORT_PATIENCE_SECONDS = 10


def judge(name, rig):
    rig.start()
    rig.write_data()
    status, findings = rig.ask_doctor()
    print(*(f"{finding['severity']} [{finding['id']}] {finding['problem']}" for finding in findings), sep="\n")
    rig.lose_master()
    trouble = rig.lasting_trouble(SHORT_PATIENCE_SECONDS if status and name in BROKEN else PATIENCE_SECONDS)

    def named(*severities):
        return {finding["id"] for finding in findings if finding["severity"] in severities}

    assert not trouble or status != 0 or named("unchecked"), f"doctor has missed it: {trouble}"
    if name in SOUND:
        assert status == 0 and not named("warning", "critical"), "a false alarm"
        assert not trouble, "the set-up is not sound"
    if len(SETUPS[name].machines) == 1:
        assert "one-machine" in named("notice")


@pytest.mark.parametrize("name", SETUPS)
def test_verdict_foretells_the_failover(name, program, tmp_path):
    apart(lambda: judge(name, Rig(SETUPS[name], tmp_path, str(servers.program()), str(program))))
