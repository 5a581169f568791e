"""Generates sequences that cross a client's state with disturbances.

A step that begins with "!" is a disturbance; disturbances.py has them. In a pause or a crash, the next step or pipeline is sent while commands
wait. At "close", the client gives up the steps that it has sent since the disturbance, and goes on with a new connection.

These sequences run side by side, so they have no step that concerns all keys.
"""

import random
from typing import NamedTuple

import servers

from judge.allowed import COLLECTING, FAILOVERS
from judge.sequences import DATA, FILL, PEER_WRITES, draw, steps

# The disturbances of a run, in their order. Each sequence lives through a few neighbours.
PLOT = steps("!pause; !lost-links; !reload; !failover; !pause; !move; !crash; !lost-links")
HOLDS = ("!pause", "!crash")
CLOSE = "close"

# Just above client.large_reply, and so large that it arrives in several pieces.
SIZES = ["<70000>", "<300000>"]
WRITES = steps("INCR h:count; RPUSH h:list w; APPEND h:c 1; EVAL <script> 1 h:count")
OPTIONS = steps("CLIENT ID; CLIENT SETNAME shop; CLIENT NO-EVICT ON; CLIENT NO-TOUCH ON")
LOGINS = steps("AUTH writer writer-secret; AUTH watcher watcher-secret")
QUESTIONS = steps("CLIENT GETNAME; ACL WHOAMI; CLIENT TRACKINGINFO; HGETALL h:hash; MGET h:a o:a; INCR o:a")
TRACKING_STANDS = "EXISTS h:nothing"
TRACKING = [f"CLIENT TRACKING ON {mode}".strip() for mode in ("", "OPTOUT", "NOLOOP", "BCAST PREFIX h:")]
SUBSCRIBING = steps("SUBSCRIBE h:news; SUBSCRIBE h:news o:news; PSUBSCRIBE h:n*; SSUBSCRIBE h:part")
PUBLISHING = steps("peer PUBLISH h:news text; peer PUBLISH h:news <70000>; peer PUBLISH o:news text; peer SPUBLISH h:part text")


class Crossing(NamedTuple):
    sequence: list
    # The place of its first disturbance in the plot.
    start: int
    is_pipelined: bool


def is_disturbance(step):
    return step.startswith("!")


def disturbances_of(sequence):
    return [step for step in sequence if is_disturbance(step)]


def state(chance):
    groups = [["CLIENT ID"], ["SELECT 1", "SELECT 2"], OPTIONS, LOGINS]
    greeting = chance.choice([[], ["HELLO 3"]])
    if greeting:
        groups += [TRACKING, SUBSCRIBING]
    chance.shuffle(groups)
    return greeting + [chance.choice(group) for group in groups if chance.random() < 0.45]


def large(chance):
    size = chance.choice(SIZES)
    return chance.choice([[f"SET h:large {size}", "GET h:large"], [f"peer SET h:large {size}", "GET h:large"], [f"ECHO {size}"]])


def transaction(chance):
    inside = draw(chance, 3, WRITES, DATA)
    if chance.random() < 0.15:
        inside += [step.removeprefix("peer ") for step in large(chance)]
    return ["MULTI", *inside, chance.choice(["EXEC"] * 8 + ["DISCARD", "RESET"])]


def watch(chance):
    between = draw(chance, 3, ["GET h:a"], ["peer SET h:a 8"], [*DATA, "UNWATCH", "WATCH h:b"])
    return ["WATCH h:a", *between, *(large(chance) if chance.random() < 0.3 else []), *transaction(chance)]


def login(chance):
    return [chance.choice(LOGINS), *chance.choice([transaction, script, pop])(chance)]


def script(chance):
    return [chance.choice(["SCRIPT LOAD <script>", "EVAL <script> 1 h:count"]), "EVALSHA <sha> 1 h:count"]


def pop(chance):
    return ["RPUSH h:queue x y", chance.choice(["BLPOP h:queue 1", "BLMOVE h:queue h:done LEFT RIGHT 1"])]


def messages(chance):
    return ["GET h:a", *draw(chance, 4, PEER_WRITES, PUBLISHING)]


def subscription(chance):
    return [chance.choice(SUBSCRIBING), *draw(chance, 3, PUBLISHING, PUBLISHING, ["UNSUBSCRIBE h:news", *SUBSCRIBING]), "RESET"]


def commands(chance):
    return draw(chance, 4, DATA, WRITES, QUESTIONS, [*OPTIONS, "RESET"])


def departure(chance, before):
    """Writes that the client gives up and repeats. They end its transaction, if it has one."""
    writes = draw(chance, 2, WRITES)
    is_open = next((step for step in reversed(before) if step in ("MULTI", "EXEC", "DISCARD", "RESET")), None) == "MULTI"
    given_up = [*writes, "EXEC"] if is_open else chance.choice([writes, ["MULTI", *writes, "EXEC"]])
    return [*given_up, CLOSE, *writes]


def fits(topology, before, step):
    """Whether the topology takes the step, and the manual leaves only one outcome."""
    if step.startswith("SELECT"):
        return topology != "cluster"
    if step in LOGINS and topology in COLLECTING:
        # The client is told to forget its keys at some later moment.
        return not set(TRACKING) & set(before)
    if step in TRACKING and servers.version() < (7, 0):
        # RareDifferences.md: an invalidation in the middle of a reply breaks that reply, or the restoration of the client.
        return step.endswith("NOLOOP")
    return True


def with_pings(sequence):
    """Only after a failover, and only for subscriptions, does the peer wait until the client is restored. Otherwise a PING must show that."""
    is_broadcast = any("BCAST" in step for step in sequence)
    cuts = ["!lost-links", "!move", *(FAILOVERS if is_broadcast else [])]
    may_be_deaf = False
    for step in sequence:
        may_be_deaf = may_be_deaf or step in cuts
        if may_be_deaf and (step in PUBLISHING or (is_broadcast and step.startswith("peer "))):
            may_be_deaf = False
            yield "PING"
            # A subscriber's PING shows only that its subscriptions stand. Changes before its tracking does are reported as a flush.
            yield from [TRACKING_STANDS] if is_broadcast else []
        yield step


def with_peer_in_same_database(sequence):
    for step in sequence:
        yield step
        if step.startswith("SELECT"):
            yield f"peer {step}"
        if step == "RESET" and any(each.startswith("SELECT") for each in sequence):
            yield "peer SELECT 0"


def generate(seed, plot, topology):
    chance = random.Random(seed)
    sequence = state(chance)
    for activity in chance.choices([watch, watch, transaction, login, login, script, large, messages, subscription, commands], k=2):
        sequence += activity(chance)
    sequence += [*draw(chance, 2, QUESTIONS), *messages(chance)]
    start = chance.randrange(len(plot))
    disturbances = plot[start : start + chance.randint(1, 3)]
    places = sorted(chance.randrange(1, len(sequence)) for _ in disturbances)
    if disturbances[-1] in HOLDS and chance.random() < 0.4:
        sequence[places[-1] :] = departure(chance, sequence[: places[-1]])
    for place, disturbance in reversed(list(zip(places, disturbances, strict=True))):
        sequence.insert(place, disturbance)
    sequence = [step for place, step in enumerate(sequence) if fits(topology, sequence[:place], step)]
    return Crossing([FILL, *with_pings(list(with_peer_in_same_database(sequence)))], start, chance.random() < 0.4)
