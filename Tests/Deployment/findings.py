"""The check that a shipped set-up has no finding of warning or above, and no warning about its settings."""

import json
import subprocess
import time
from collections.abc import Sequence

HARMLESS = ("notice", "unchecked")
# Replicas that have just started are still copying, and a sentinel stays in TILT mode for 30 s.
SETTLE_SECONDS = 60
# An instance examines the servers every 10 s. Before that, an empty list proves nothing.
CHECKUP_SECONDS = 11


def check_none(program: Sequence[str], settings: Sequence[str] = ()) -> str:
    """Asks `doctor` and the running instance, and returns a summary. `program` is the command line that runs mastergate in the container."""
    left = _await_harmless([*program, "doctor", "--json", *settings])
    time.sleep(CHECKUP_SECONDS)
    left |= _await_harmless([*program, "status", "--json"])
    return "no warning from doctor or status" + "".join(f"; {finding}" for finding in sorted(left))


def _await_harmless(command: list[str]) -> set[str]:
    deadline = time.monotonic() + SETTLE_SECONDS
    while True:
        result = subprocess.run(command, capture_output=True, text=True, timeout=60)
        failure = f"{' '.join(command)} ended with {result.returncode}: {result.stderr}"
        assert result.stdout.startswith("{"), failure
        # These are about the settings, so waiting does not end them.
        assert not any(line.startswith("warning:") for line in result.stderr.splitlines()), failure
        findings = json.loads(result.stdout)["findings"]
        if result.returncode == 0 and all(finding["severity"] in HARMLESS for finding in findings):
            return {f"{finding['severity']}: {finding['problem']}" for finding in findings}
        assert time.monotonic() < deadline, failure + json.dumps(findings, indent=2)
        time.sleep(2)
