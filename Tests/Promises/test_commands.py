"""Every command in the server's own COMMAND reaches the server of its keys."""

import collections
import itertools

import servers
from clients import HTTP, NoReply, is_error, verdict
from matrix import expect, promise, server_lacks
from stages import CALM
from topologies import Routed

KEY = object()

# Calls whose keys depend on words that cannot be guessed from the arity. The key of MIGRATE does not exist, so it connects nowhere.
SPELLED = {
    "eval": ["return 1", 1, KEY],
    "eval_ro": ["return 1", 1, KEY],
    "evalsha": ["0" * 40, 1, KEY],
    "evalsha_ro": ["0" * 40, 1, KEY],
    "fcall": ["missing", 1, KEY],
    "fcall_ro": ["missing", 1, KEY],
    "xread": ["STREAMS", KEY, 0],
    "xreadgroup": ["GROUP", "group", "consumer", "STREAMS", KEY, ">"],
    "migrate": ["127.0.0.1", 0, KEY, 0, 1],
    "stralgo": ["LCS", "KEYS", KEY, KEY],
    # Redis 6 does not list subcommands.
    "memory": ["USAGE", KEY],
    "object": ["ENCODING", KEY],
    "xgroup": ["DESTROY", KEY, "group"],
    "xinfo": ["STREAM", KEY],
}

Command = collections.namedtuple("Command", "name arity flags first last step")


def commands_with_keys(server):
    for entry in server.must("COMMAND"):
        for name, arity, flags, first, last, step, *_ in entry[9] if len(entry) > 9 and entry[9] else [entry]:
            # Shard channels and the cursor of CLUSTERSCAN count as keys here, but are none. The conditions of EXEC need a transaction.
            if (first or "movablekeys" in flags) and "pubsub" not in flags and name not in ("clusterscan", "exec"):
                yield Command(name, arity, flags, first, last, step)


def differs_from_7_0(server, command):
    """Whether the command is missing or different in Redis 7.0."""
    if servers.version() < (7, 2):
        return servers.version() < (7, 0) and command.name in ("pfdebug", "stralgo")
    _, fields = server.must("COMMAND", "DOCS", command.name)
    documentation = dict(zip(fields[::2], fields[1::2], strict=True))
    versions = [documentation.get("since", "99.0"), *(version for version, _ in documentation.get("history", []))]
    return any(tuple(map(int, version.split(".")[:2])) > (7, 0) for version in versions)


def call_of(server, command, length, key):
    """A call of this many words in which the server finds the key and no other. It may well be wrong in other ways."""
    name = command.name.split("|")
    count = length - len(name)
    if command.name in SPELLED:
        shapes = [SPELLED[command.name]]
    elif "movablekeys" in command.flags:
        shapes = itertools.product([1, KEY], repeat=count)
    else:
        places = range(command.first, command.last % length + 1, command.step)
        shapes = [[KEY if place in places else 1 for place in range(len(name), length)]]
    for shape in shapes:
        words = [*name, *(key if word is KEY else word for word in shape)]
        keys = server.call("COMMAND", "GETKEYS", *words)
        if isinstance(keys, list) and set(keys) == {key}:
            return words
    return None


def calls_of(server, command, key):
    """The shortest call, and a longer one if the command takes that: options are added over the years."""
    lengths = [abs(command.arity)] if command.arity > 0 or command.step > 1 or command.name in SPELLED else range(-command.arity, 3 - command.arity)
    calls = list(filter(None, (call_of(server, command, length, key) for length in lengths)))
    assert calls, f"no call of {command.name} was found; add one to SPELLED"
    return calls[:2]


CATALOGUE = {}


def catalogue(server, age):
    """The commands of this age with their calls, for the key "?". The server is asked once."""
    if not CATALOGUE:
        found = {"as_in_7_0": [], "other": []}
        # WATCH changes the way of all commands after it.
        for command in sorted(commands_with_keys(server), key=lambda command: (command.name == "watch", command.name)):
            found["other" if differs_from_7_0(server, command) else "as_in_7_0"].append((command, calls_of(server, command, "?")))
        assert len(found["as_in_7_0"]) > 100
        CATALOGUE.update(found)
    return CATALOGUE[age]


@promise(CALM, age=["as_in_7_0", "other"])
def test_command_reaches_the_server_of_its_keys(cell, age):
    """The commands that Redis 7.0 does not have in this form have cells of their own, so that a fault with them hides nothing else."""
    commands = [entry for entry in catalogue(cell.home.master.direct, age) if cell.protocol != HTTP or entry[0].name != "watch"]
    if age == "other" and isinstance(cell.layout, Routed) and servers.version() < (7, 0):
        # Redis 6 does not tell where their keys are, so routes refuse them.
        commands = [entry for entry in commands if "movablekeys" not in entry[0].flags]
    if not commands:
        server_lacks("commands that are newer than Redis 7.0")
    gate = cell.own_gate() if age == "other" and cell.layout.has_shards else cell.gate()
    # No default can be right for two shards.
    for shard in cell.layout.shards[:2]:
        client = cell.connect(gate)
        for server in shard.servers:
            server.direct.must("CONFIG", "RESETSTAT")
        for command, calls in commands:
            for number, call in enumerate(calls):
                key = cell.key(f"{command.name}{number}", shard)
                if {"blocking", "noscript"} & set(command.flags):
                    # A key of the wrong type ends a blocking command at once. Redis 6 marks those only as forbidden in scripts.
                    shard.master.direct.must("SET", key, 1)
                reply = client.call(*(key if word == "?" else word for word in call))
                expect(not (isinstance(reply, NoReply) or verdict(reply) or is_error(reply, "MOVED", "ASK")), f"{call}: {reply}")
        at_master, *at_replicas = [server.calls() for server in shard.servers]
        missing = []
        for command, calls in commands:
            counts = [at_master, *at_replicas] if "readonly" in command.flags else [at_master]
            if sum(count.get(command.name, 0) for count in counts) < len(calls):
                missing.append(command.name)
        expect(not missing, f"these did not reach the server of their keys: {' '.join(missing)}")
