"""The one list of differences between Mastergate and a plain Redis.

An `Inherent` difference follows from the topology. A `Fault` is Mastergate's: delete its entry with the fix.
A `Loss` is what a disturbance takes from a client. It excuses no reply: the plain Redis is made to lose the same, and stays the judge.

Each reason is quoted from the manual: from the named page, which may be a module's guide, or else from a table of differences.
Tests/Compatibility/test_manual.py checks that.
"""

import enum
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
    page: str | None = None

    def covers(self, difference):
        fields = [(self.subject, difference.subject), (self.actual, difference.actual), (self.expected, difference.expected)]
        return all(re.match(pattern, text) for pattern, text in fields) and re.search(self.history, difference.history)


class Inherent(Allowance):
    pass


class Fault(Allowance):
    pass


class SharedKey(Inherent):
    """It covers a key only if both clients have written it, or if one has copied it from a key that the other has written."""

    READS = ("GET", "MGET", "TYPE", "LRANGE", "WATCH")

    def covers(self, difference):
        key = difference.subject.split()[-1]
        steps = [step.split() for step in difference.history.split("; ") if step]
        of_peer = {word for step in steps if step[0] == "peer" for word in step[2:]}
        writes = [step for step in steps if step[0] != "peer" and step[0].upper() not in self.READS and key in step]
        is_shared = any(key in of_peer or (step[0] == "COPY" and step[1] in of_peer) for step in writes)
        return super().covers(difference) and is_shared


class Lost(enum.Enum):
    WATCH = enum.auto()
    TRANSACTION = enum.auto()
    TRACKED_KEYS = enum.auto()
    IDENTIFIED_CLIENT = enum.auto()
    SUBSCRIBER = enum.auto()


@dataclass(frozen=True)
class Loss:
    reason: str
    topologies: tuple
    disturbances: tuple
    lost: Lost
    page: str


@dataclass(frozen=True)
class Silencer:
    """A step after which the messages that a disturbance causes are not due, if the step is sent during that disturbance."""

    reason: str
    step: str
    page: str


@dataclass(frozen=True)
class Respite:
    """After a batch with this step, each master gets one turn of its loop before the next step is sent."""

    reason: str
    step: str
    page: str


PLAIN = ("single", "sentinels", "client_password", "client_users", "cache")
READ_POLICIES = ("replica_reads", "master_reads")
ONE_POOL = (*READ_POLICIES, "mirror")
POOLS = ("routes", "removed_prefix")
CLUSTERS = ("cluster", "hash_tag", "standalone")
SHARDED = POOLS + CLUSTERS
ROUTED = ONE_POOL + SHARDED
ALL = PLAIN + ROUTED
# No server sees a transaction as the client sends it: the proxy collects it first.
COLLECTING = (*SHARDED, "mirror")
FORWARDING = PLAIN + READ_POLICIES

FAILOVERS = ("!failover", "!crash")

TWO_SHARDS = r"(?=.*\bh:)(?=.*\bo:)"
OPEN_TRANSACTION = r"(WATCH|MULTI)"
OF_CONNECTION = r"in MULTI: (AUTH|HELLO|SELECT|CLIENT|[PS]?(UN)?SUBSCRIBE)"
NOT_IN_TRANSACTION = "-ERR (this command concerns the client's connection|Command not allowed inside a transaction)"
OF_ALL_MASTERS = r"in MULTI: (KEYS|SCAN|DBSIZE|RANDOMKEY|FLUSH|SCRIPT|PUBSUB|WAIT)"
NOT_ON_ONE_MASTER = "-ERR this command (concerns all|concerns several|would change more)"
REFUSED = "-(NOPERM|ERR unknown|ERR wrong number)"
# Redis 6.2 has other words, and checks the right before it looks for the subcommand.
NO_SUBCOMMAND = "-ERR [Uu]nknown subcommand|-NOPERM.*'client' command or its subcommand"
ANOTHER_ERROR = "A command that Redis would refuse anyway can get another error"
ABORTED = "With a single master, the remaining commands of an open transaction get `QUEUED`, and `EXEC` gets `-EXECABORT`."
AS_IN_A_FAILOVER = "If Mastergate loses a client's connection to Redis, its `WATCH`, open transaction and tracked keys fare as in a [failover]"

SUBSCRIBER_LOGS_IN = Inherent("A login as another user disconnects a subscriber", COLLECTING, "", "closed", history=r"(?<!UN)SUBSCRIBE .*AUTH")

ALLOWED = [
    Inherent("`RENAME`, `MSETNX` and the like need all keys in one pool and slot", (*POOLS, "cluster"), rf"(RENAME|MSETNX) {TWO_SHARDS}", "-CROSS"),
    Inherent("`SUNION` and the like need all keys in one pool", POOLS, f"SUNION {TWO_SHARDS}", "-CROSSROUTE"),
    Inherent(
        "A transaction needs all keys in one pool and slot", (*POOLS, "cluster"), "in MULTI|WATCH", "-CROSS", history=OPEN_TRANSACTION + TWO_SHARDS
    ),
    Inherent("A command for all masters, such as `PUBSUB SHARDCHANNELS`, aborts a transaction", SHARDED, OF_ALL_MASTERS, NOT_ON_ONE_MASTER),
    Inherent("`AUTH`, `SELECT`, `SUBSCRIBE` and most `CLIENT` commands abort a transaction", COLLECTING, OF_CONNECTION, NOT_IN_TRANSACTION),
    Inherent("`WAIT` in a transaction can give an error", ALL, "in EXEC: WAIT", "-ERR within MULTI", same_state=True),
    Inherent(
        "In a pipelined transaction, a refused command gets `QUEUED`, and `EXEC` aborts",
        COLLECTING,
        "in MULTI",
        r"\+QUEUED",
        REFUSED,
        pipelined_only=True,
        same_state=True,
    ),
    Inherent(
        "After `WATCH`, a refused command gets `QUEUED`, and `EXEC` aborts",
        COLLECTING,
        "in MULTI",
        r"\+QUEUED",
        REFUSED,
        history="WATCH",
        same_state=True,
    ),
    Inherent(
        "`MSET` and `DEL` over several masters are not atomic", (*POOLS, "cluster"), f"(MSET|DEL|UNLINK) {TWO_SHARDS}", "-UNKNOWN a part", "-NOPERM"
    ),
    Inherent("`FLUSHDB` and `FLUSHALL` are refused", (*POOLS, "hash_tag"), "FLUSH(DB|ALL)", "-ERR this command would change more"),
    Inherent(
        "There is only database 0, except with Valkey's `cluster-databases`",
        ("cluster", "hash_tag"),
        "SELECT [1-9]",
        "-ERR (SELECT is not allowed|DB index is out of range)",
    ),
    Inherent(
        "`SCAN` takes at least one page for each master",
        (*POOLS, "cluster", "hash_tag"),
        "SCAN 0",
        r"\*\[\$[1-9]",
        r"\*",
        pipelined_only=True,
        same_state=True,
    ),
    Inherent("`CLIENT SETINFO` is accepted on older servers too", ALL, "CLIENT SETINFO", r"\+OK|-ERR", NO_SUBCOMMAND, same_state=True),
    Inherent(
        "`SUNSUBSCRIBE` is accepted on Redis 6.2 too", COLLECTING, "SUNSUBSCRIBE", r".\[\$sunsubscribe", "-ERR unknown command", same_state=True
    ),
    Inherent(
        "`RESET` needs no login, although Redis 6.2.6 asks for one",
        ("client_password", "client_users"),
        "RESET",
        r"\+RESET",
        "-NOAUTH",
        same_state=True,
        page="RareDifferences.md",
    ),
    Inherent(
        ANOTHER_ERROR,
        COLLECTING,
        "",
        "-(ERR|EXECABORT.*) Can't execute|-ERR Unknown subcommand",
        r"-.*only \(P\)SUBSCRIBE",
        same_state=True,
    ),
    Inherent("`AUTH` makes a tracking client forget all keys", COLLECTING, "messages", "invalidate all", "nothing", history="TRACKING ON.*AUTH"),
    Inherent("`KEYS` ties a transaction to the pool of its pattern", POOLS, "in MULTI", "-CROSSROUTE", history="KEYS"),
    Inherent(
        "`AUTH` disconnects a client whose new user may not restore its `CLIENT` options",
        COLLECTING,
        "",
        "closed",
        history=r"(TRACKING|NO-\w+) ON.*AUTH limited",
    ),
    SUBSCRIBER_LOGS_IN,
    Inherent("`SPUBLISH` cannot share a transaction with keys", ("hash_tag", "standalone"), "in MULTI", "-CROSSSLOT", history="MULTI.*; SPUBLISH"),
    Inherent(
        "`SCAN`, `DBSIZE` and scripts without keys need the right to all keys of the tag",
        ("standalone",),
        "",
        "-NOPERM.*key",
        history="AUTH limited.*(SCAN|DBSIZE|RANDOMKEY|FLUSH|EVAL)",
    ),
    Fault(ANOTHER_ERROR, CLUSTERS, "MSET", "-ERR wrong number", "-NOPERM", same_state=True),
    Fault(ANOTHER_ERROR, ROUTED, "SELECT 99", "-ERR DB index", "-NOPERM", same_state=True),
    Fault(
        ANOTHER_ERROR,
        COLLECTING,
        "",
        "-ERR Can't execute",
        "-NOPERM|-ERR unknown.*'(NO-T|SETI)",
        same_state=True,
    ),
    Fault("`CLIENT INFO` lacks the flag `d`", ROUTED, "CLIENT INFO", "flags=", "flags=.*d", history="WATCH", same_state=True),
    Loss("If keys were watched, or a `WATCH` was in flight, `EXEC` gets null instead", ALL, FAILOVERS, Lost.WATCH, "Failover.md"),
    Loss(ABORTED, FORWARDING, FAILOVERS, Lost.TRANSACTION, "Failover.md"),
    Inherent(ABORTED, FORWARDING, "in MULTI: EXEC", "-EXECABORT the master was lost", "-EXECABORT", "!", same_state=True, page="Failover.md"),
    Loss("After a failover, Mastergate invalidates all keys", ALL, FAILOVERS, Lost.TRACKED_KEYS, "ClientLibraries.md"),
    Loss(
        "With `upstream`, a client that has asked for its `CLIENT ID` is disconnected when the server restarts.",
        ("single",),
        ("!crash",),
        Lost.IDENTIFIED_CLIENT,
        "RareDifferences.md",
    ),
    Loss(AS_IN_A_FAILOVER, ALL, ("!lost-links",), Lost.WATCH, "RareDifferences.md"),
    Loss(AS_IN_A_FAILOVER, FORWARDING, ("!lost-links",), Lost.TRANSACTION, "RareDifferences.md"),
    Loss(AS_IN_A_FAILOVER, ALL, ("!lost-links",), Lost.TRACKED_KEYS, "RareDifferences.md"),
    Loss(
        "If a subscriber's connection to Redis ends and the same process is still the master, the subscriber is disconnected",
        ALL,
        ("!lost-links",),
        Lost.SUBSCRIBER,
        "Failover.md",
    ),
    # Other seeds of the same cluster replace no link.
    Loss(
        "`EXEC` fails if the keys are now in different pools, and gets null if keys were watched",
        PLAIN + ONE_POOL + POOLS,
        ("!move",),
        Lost.WATCH,
        "ReloadsAndUpgrades.md",
    ),
    Loss(
        "If changes may have been missed, the client is told to forget all keys",
        PLAIN + ONE_POOL + POOLS,
        ("!move",),
        Lost.TRACKED_KEYS,
        "ReloadsAndUpgrades.md",
    ),
    Loss(
        "With `upstream`, the client is then disconnected if it has asked for its `CLIENT ID`.",
        ("single",),
        ("!lost-links",),
        Lost.IDENTIFIED_CLIENT,
        "RareDifferences.md",
    ),
    Inherent(
        "Other masters still report the keys that the client has read there.",
        SHARDED,
        "messages",
        r"invalidate \$o:",
        "nothing",
        "TRACKING ON.* o:.*!",
        same_state=True,
        page="RareDifferences.md",
    ),
    # It can be the last that a subscriber hears before it is disconnected.
    Inherent(
        "If changes may have been missed, the client is told to forget all keys",
        ALL,
        "messages",
        "invalidate all",
        "nothing",
        "(?=.*TRACKING ON).*SUBSCRIBE.*!lost-links$",
        same_state=True,
        page="ReloadsAndUpgrades.md",
    ),
    Silencer("`RESET` can drop messages that were on their way", "RESET", "RareDifferences.md"),
    Respite("a `PUBLISH` right behind it can still count the ended subscription", "RESET", "RareDifferences.md"),
    SharedKey(
        "Each client's commands keep their order, but those of two clients may change places.",
        ("mirror",),
        "mirror ",
        "",
        same_state=True,
        page="Routes.md",
    ),
]
