"""The cells that fail today because of Mastergate. A cell that is listed here and passes fails the suite: remove it then."""

from dataclasses import dataclass
from fnmatch import fnmatchcase

import servers
from clients import HTTP, PROTOCOLS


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


ONE_MASTER = ("single", "sentinels", "cache")
ROUTERS = ("cluster", "routes", "replica_reads", "mirror")
ALL = ONE_MASTER + ROUTERS

ISSUES = [
    Issue("far_pipeline_*", ALL, "a large reply ends pipelining", "Cost", variant="large_replies"),
    Issue("far_pipeline_*", ONE_MASTER, "scans go one by one", "Cost", variant="scans"),
    Issue("far_pipeline_*", ROUTERS, "scans go one by one over HTTP", "Cost", (HTTP,), variant="scans"),
    Issue("far_tracked_reads_*", ONE_MASTER, "CLIENT CACHING waits for an empty link", "Cost"),
    Issue("far_handshake_*", ONE_MASTER, "each command of a handshake uses up a link", "Cost"),
    Issue("far_short_script_*", ALL, "the distance counts as the script's time", "connections were opened"),
    Issue("far_300_users_*", ROUTERS, "a router has room for 256 users", "replies differ"),
    Issue("far_clients_wait_*", ALL, "each new link wakes all clients that wait", "CPU time|silence"),
    Issue("far_idle_master_*", ALL, "every master gets spare links", "no client uses"),
    Issue("slow_server_runs_*", ALL, "reads on a slow link run again", "reads at the servers|connections|silence"),
    Issue("slow_master_serves_*", ALL, "a slow master counts as dead", "replies differ"),
    Issue("slow_master_stays_*", ALL, "a slow master counts as dead", "/readyz|connections"),
    Issue("slow_handshakes_*", ALL, "links are given up during a slow handshake", "replies differ|connections were opened"),
    Issue("gap_in_the_network_*", ALL, "redis.tcp_user_timeout ends links with commands in flight", "replies differ"),
    Issue("stalled_master_fails_*", ALL, "redis.tcp_user_timeout ends links with a full window", "replies differ"),
    Issue("stalled_master_holds_*", ALL, "new clients wait for the first server", "silence"),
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
