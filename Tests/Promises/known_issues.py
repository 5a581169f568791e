"""The cells that fail today because of Mastergate. A cell that is listed here and passes fails the suite: remove it then."""

from dataclasses import dataclass
from fnmatch import fnmatchcase

import servers
from subscribers import FRONTENDS


@dataclass(frozen=True)
class Issue:
    # The name of the test without "test_"; * stands for any text.
    promise: str
    topologies: tuple
    reason: str
    # A regular expression for the complaint. Any other complaint is a new fault.
    symptom: str
    protocols: tuple = FRONTENDS
    variant: str | None = None
    # The oldest version of the server with which it fails.
    since: tuple = (0, 0)
    # Whether the fault is that no reply comes. The cell then waits only briefly.
    hangs: bool = False
    # Whether it fails with Valkey too.
    valkey: bool = True


ISSUES = []


def find(promise, topology, protocol, variants):
    for issue in ISSUES:
        if (
            fnmatchcase(promise, issue.promise)
            and topology in issue.topologies
            and protocol in issue.protocols
            and issue.variant in (None, *variants)
            and servers.version() >= issue.since
            and (issue.valkey or not servers.banner().startswith("Valkey"))
        ):
            return issue
    return None
