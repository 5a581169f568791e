"""The cells that fail today because of Mastergate. A cell that is listed here and passes fails the suite: remove it then."""

from dataclasses import dataclass
from fnmatch import fnmatchcase

import servers
from clients import PROTOCOLS, RESP, RESP2


@dataclass(frozen=True)
class Issue:
    # The name of the test without "test_"; * stands for any text.
    promise: str
    topologies: tuple
    reason: str
    # A regular expression for the complaint. Any other complaint is a new fault.
    symptom: str
    protocols: tuple = PROTOCOLS
    variant: str | None = None
    # The oldest version of the server with which it fails.
    since: tuple = (0, 0)
    # Whether the fault is that no reply comes. The cell then waits only briefly.
    hangs: bool = False
    # Whether it fails with Valkey too.
    valkey: bool = True


# Behind these, Mastergate hands commands to a server that it emulates, which has rules of its own.
EMULATED = ("cluster", "routes", "replica_reads", "mirror")
DIRECT = ("single", "sentinels", "cache")

NO_CLUSTER = "without redis.password, the cluster is never found"
NO_BUSY = "during BUSY, a script that needs a new link in another database gets no answer"

ISSUES = [
    Issue("large_request_needs_little_memory", EMULATED, "a request is read whole, and copied", "memory has grown"),
    Issue("loaded_script_survives", ("single",), "scripts are not loaded into a server that has restarted", "NOSCRIPT", since=(7, 0)),
    Issue("busy_*_without_a_link", DIRECT, NO_BUSY, "silence", RESP, "script", hangs=True, valkey=False),
    Issue("tracking_is_restored", DIRECT, "a client that tracks with REDIRECT, or its listener, is disconnected", "closed", (RESP2,)),
    Issue("client_brings_its_login", ("cluster",), NO_CLUSTER, "silence", hangs=True),
    Issue("stranger_gets_nothing", ("cluster",), NO_CLUSTER, "silence", hangs=True),
    Issue("wrong_password_is_refused", ("cluster",), NO_CLUSTER, "silence", hangs=True),
]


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
