"""The one list of differences between Mastergate and a plain Redis.

An `Inherent` difference follows from the topology. A `Fault` is Mastergate's: delete its entry with the fix.
"""

import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Allowance:
    reason: str
    topologies: tuple
    # Regular expressions for the beginnings of these fields of a Difference.
    subject: str
    actual: str
    expected: str = ""
    # A regular expression for any part of its history.
    history: str = ""
    pipelined_only: bool = False
    # Whether only the reply differs, so that the comparison can go on.
    same_state: bool = False

    def covers(self, difference):
        fields = [(self.subject, difference.subject), (self.actual, difference.actual), (self.expected, difference.expected)]
        return all(re.match(pattern, text) for pattern, text in fields) and re.search(self.history, difference.history)


class Inherent(Allowance):
    pass


class Fault(Allowance):
    pass


PLAIN = ("single", "sentinels", "cache")
READ_POLICIES = ("replica_reads", "master_reads")
ONE_POOL = (*READ_POLICIES, "mirror")
POOLS = ("routes", "removed_prefix")
CLUSTERS = ("cluster", "hash_tag", "standalone")
SHARDED = POOLS + CLUSTERS
ROUTED = ONE_POOL + SHARDED
ALL = PLAIN + ROUTED
# No server sees a transaction as the client sends it: the proxy collects it first.
COLLECTING = (*SHARDED, "mirror")

TWO_SHARDS = r"(?=.*\bh:)(?=.*\bo:)"
OPEN_TRANSACTION = r"(WATCH|MULTI)"
OF_CONNECTION = r"in MULTI: (AUTH|HELLO|SELECT|CLIENT|[PS]?(UN)?SUBSCRIBE)"
NOT_IN_TRANSACTION = "-ERR (this command concerns the client's connection|Command not allowed inside a transaction)"
OF_ALL_MASTERS = r"in MULTI: (KEYS|SCAN|DBSIZE|RANDOMKEY|FLUSH|SCRIPT|PUBSUB|WAIT)"
NOT_ON_ONE_MASTER = "-ERR this command (concerns all|concerns several|would change more)"
REFUSED = "-(NOPERM|ERR unknown|ERR wrong number)"

ALLOWED = [
    Inherent("one command cannot be atomic on two masters", (*POOLS, "cluster"), rf"(RENAME|MSETNX) {TWO_SHARDS}", "-CROSS"),
    Inherent("sets of two pools are not combined", POOLS, f"SUNION {TWO_SHARDS}", "-CROSSROUTE"),
    Inherent("a transaction runs on one master", (*POOLS, "cluster"), "in MULTI|WATCH", "-CROSS", history=OPEN_TRANSACTION + TWO_SHARDS),
    Inherent("a transaction cannot ask all masters", SHARDED, OF_ALL_MASTERS, NOT_ON_ONE_MASTER),
    Inherent("a collected transaction runs on a link of the proxy", COLLECTING, OF_CONNECTION, NOT_IN_TRANSACTION),
    Inherent("earlier writes may have taken another link than the transaction", ALL, "in EXEC: WAIT", "-ERR within MULTI", same_state=True),
    Inherent("EXEC reports what is refused in a pipeline", COLLECTING, "in MULTI", r"\+QUEUED", REFUSED, pipelined_only=True, same_state=True),
    Inherent("trying a command would end the watching", COLLECTING, "in MULTI", r"\+QUEUED", REFUSED, history="WATCH", same_state=True),
    Inherent("each master judges its part of a divided write", (*POOLS, "cluster"), f"(MSET|DEL|UNLINK) {TWO_SHARDS}", "-UNKNOWN a part", "-NOPERM"),
    Inherent("the pools may hold the keys of others", (*POOLS, "hash_tag"), "FLUSH(DB|ALL)", "-ERR this command would change more"),
    Inherent("a cluster has one database", ("cluster", "hash_tag"), "SELECT [1-9]", "-ERR (SELECT is not allowed|DB index is out of range)"),
    Inherent(
        "a page of a scan comes from one master",
        (*POOLS, "cluster", "hash_tag"),
        "SCAN 0",
        r"\*\[\$[1-9]",
        r"\*",
        pipelined_only=True,
        same_state=True,
    ),
    Inherent("the proxy knows SETINFO on older servers too", ALL, "CLIENT SETINFO", r"\+OK|-ERR", "-ERR unknown subcommand", same_state=True),
    Inherent("a login replaces the links that have tracked", COLLECTING, "messages", "invalidate all", "nothing", history="TRACKING ON.*AUTH"),
    Inherent("a pattern belongs to the pool of its keys", POOLS, "in MULTI", "-CROSSROUTE", history="KEYS"),
    Inherent("a login must be allowed to restore the options", COLLECTING, "", "closed", history=r"(TRACKING|NO-\w+) ON.*AUTH limited"),
    Inherent("a shard channel is not in the slot of the hash tag", ("hash_tag", "standalone"), "in MULTI", "-CROSSSLOT", history="MULTI.*; SPUBLISH"),
    Inherent(
        "a script without keys declares the tag itself",
        ("standalone",),
        "",
        "-NOPERM.*key",
        history="AUTH limited.*(SCAN|DBSIZE|RANDOMKEY|FLUSH|EVAL)",
    ),
    Fault("MSET's pairs are checked before the user's rights", CLUSTERS, "MSET", "-ERR wrong number", "-NOPERM", same_state=True),
    Fault("a database's number is checked before the user's rights", ROUTED, "SELECT 99", "-ERR DB index", "-NOPERM", same_state=True),
    Fault("a subscriber's context is checked first", COLLECTING, "", "-ERR Can't execute", "-NOPERM|-ERR unknown.*'(NO-T|SETI)", same_state=True),
    Fault("CLIENT INFO does not show that a watched key has changed", ROUTED, "CLIENT INFO", "flags=", "flags=.*d", history="WATCH", same_state=True),
]
