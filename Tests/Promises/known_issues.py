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
    # If not, the cells run only with --runxfail: for a fault that takes long to show, or does not show in each of them.
    runs: bool = True


PLAIN = ("single", "sentinels", "cache")
ROUTED = ("routes", "replica_reads", "mirror")
CLUSTERS = ("cluster", "hash_tag")
FLEET = ("fleet",)

ISSUES = [
    Issue("read_from_the_end_misses_no_entry", PLAIN + ROUTED, "$ is sent again as it is", "silence", runs=False),
    Issue("refused_resubscription_*", ROUTED + CLUSTERS, "the router drops the refusal", "deaf", runs=False),
    Issue("refused_resubscription_*", PLAIN, "the gateway drops the refusal", "deaf", protocols=("http", "websocket"), runs=False),
    Issue("narrow_pattern_fetches_few_keys", ("hash_tag", "removed_prefix"), "the pattern is not rewritten", "have sent", runs=False),
    Issue("mirror_gets_its_part_of_a_transaction", ("mirror",), "the first key decides", "mirrored key", variant="last", runs=False),
    Issue("client_info_names_the_library", ROUTED + CLUSTERS, "the router forgets the library", "CLIENT INFO", runs=False),
    Issue("wrong_password_after_setinfo_is_answered", PLAIN, "SETINFO and AUTH go in one write", "silence", since=(8, 0), valkey=False, runs=False),
    Issue("next_write_follows_a_reload", FLEET, "some reloads close or strand clients", "RELOAD|RPUSH|pool", runs=False),
    Issue("write_for_a_paused_pool_follows_a_reload", FLEET, "a waiting write keeps its former plan", "RPUSH|pool", runs=False),
    Issue("pause_of_everything_outlasts_a_reload", FLEET, "a waiting write keeps its former plan", "PAUSE|RELOAD|RPUSH|pool", runs=False),
    Issue("blocked_client_follows_a_reload", FLEET, "blocked clients stay at the former pool", "RELOAD|BLPOP|XREAD", runs=False),
    Issue("subscriber_follows_a_reload", FLEET, "some reloads close or strand subscribers", "RELOAD|subscriber", runs=False),
    Issue("random_reloads_go_unnoticed", FLEET, "reloads abort open transactions and strand clients", "PAUSE|RELOAD| to ", runs=False),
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
