"""Which cells a run takes. The rules draw nothing by chance: a tree always runs the same cells.

quick   `make test`. The promises of the main job behind sentinels, often enough to have each protocol and each value of a variant once.
wide    CI, after `quick`, and without its cells. Each promise in the same way on one topology. A promise that is `thorough`, or starts
        servers of its own, runs only its first variant. Each other promise also runs on two topologies that take turns: a cluster, routes,
        and the two in which only the clients can log in. The judge runs on each topology.
newer   CI and `make release-check`, on the other servers. Each promise on shared servers once, and the undisturbed judge once on each topology.
        Of the promises that start servers of their own, those that are `version_dependent`.
all     `make release-check`, and `make long-check` on the other servers. The product of promises, topologies, protocols and variants.
"""

import zlib
from collections import defaultdict
from fnmatch import fnmatchcase

from stages import DISTURBED
from topologies import TOPOLOGIES, promise_name

# Promises that agree on a topology share its servers and its failovers.
MAIN = ["sentinels", "cluster", "routes"]
# Neighbours differ most, and a promise takes two neighbours.
TAKING_TURNS = ["cluster", "client_password", "routes", "client_users"]
PREFERRED = [*MAIN, *(topology.name for topology in TOPOLOGIES)]
# The files about the main job: a client reaches the current master, and is told the truth in a failover.
MAIN_JOB = ("blocking", "connections", "outages", "pipelines", "restoration", "subscriptions", "transactions", "verdicts")
# The password and the allowlist belong to that job too, and need no sentinels.
GUARDS = ("guards.each_guard_holds_in_every_way_or_is_warned_of",)
# The files whose promises start servers of their own, the slowest first.
OWN_SERVERS = ["test_rescue", "test_led_failovers", "test_followers", "test_migration*", "test_findings*", "test_observer", "test_cut_over"]


def thorough(function):
    """Marks a slow promise: `make test` leaves it out, and CI runs only its first variant."""
    function.is_thorough = True
    return function


def version_dependent(function):
    """Marks a promise with servers of its own that CI runs on the newer servers too."""
    function.is_version_dependent = True
    return function


def is_judge(function):
    return function.__module__ == "test_judge"


def is_thorough(function):
    return hasattr(function, "is_thorough")


def place_among_own_servers(function):
    return next((place for place, pattern in enumerate(OWN_SERVERS) if fnmatchcase(function.__module__, pattern)), None)


def has_own_servers(function):
    return place_among_own_servers(function) is not None


def choices(case):
    return {("protocol", case.protocol), *case.variant.items()}


def cover(cases):
    """Few of the cells of one promise and topology, among which is each protocol and each value of a variant. The first cell is the first."""
    missing = set().union(*map(choices, cases))
    chosen = []
    while missing:
        chosen.append(max(cases, key=lambda case: len(choices(case) & missing)))
        missing -= choices(chosen[-1])
    return chosen


def in_turn(covers):
    """One cell of each topology."""
    return [cells[turn % len(cells)] for turn, cells in enumerate(covers)]


def taking_turns(function, cells):
    """As many of the cells as there are on a cluster and on routes. The promise's name decides which topologies they have."""
    turn = zlib.crc32(function.__name__.encode())
    candidates = [case for case in cells if case.topology.name in TAKING_TURNS]
    candidates.sort(key=lambda case: (TAKING_TURNS.index(case.topology.name) + turn) % len(TAKING_TURNS))
    return candidates[: sum(case.topology.name in MAIN for case in candidates)]


def is_of_main_job(case):
    name = promise_name(case.function)
    return name in GUARDS or (case.topology.name == "sentinels" and name.partition(".")[0] in MAIN_JOB)


def quick(function, covers):
    return covers[0] if is_of_main_job(covers[0][0]) and not is_thorough(function) else []


def wide(function, covers):
    if has_own_servers(function):
        return covers[0][:1]
    cells = in_turn(covers) if is_judge(function) else taking_turns(function, in_turn(covers))
    first = covers[0][:1] if is_thorough(function) else covers[0]
    return {*first, *cells} - set(quick(function, covers))


def newer(function, covers):
    if has_own_servers(function) and not hasattr(function, "is_version_dependent"):
        return []
    return in_turn(covers) if is_judge(function) and covers[0][0].stage != DISTURBED else covers[0][:1]


RULES = {"quick": quick, "wide": wide, "newer": newer}


def select(cases, rule):
    promises = defaultdict(lambda: defaultdict(list))
    for case in sorted(cases, key=lambda case: PREFERRED.index(case.topology.name)):
        promises[case.function][case.topology.name].append(case)
    return {case for function, topologies in promises.items() for case in RULES[rule](function, [cover(cells) for cells in topologies.values()])}
