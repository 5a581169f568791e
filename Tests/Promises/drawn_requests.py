"""Draws requests from the server's own description of its commands, with options and with mistakes."""

from clients import is_error

# They would stop or reconfigure the server, fork it, or make it connect somewhere.
HARMFUL = ("SHUTDOWN", "DEBUG", "REPLICAOF", "SLAVEOF", "FAILOVER", "MIGRATE", "SYNC", "PSYNC", "REPLCONF", "CLUSTER", "MODULE", "PFSELFTEST")
HARMFUL += ("SAVE", "BGSAVE", "BGREWRITEAOF", "CONFIG SET", "CONFIG REWRITE", "ACL SETUSER", "CLIENT KILL", "CLIENT PAUSE", "SCRIPT DEBUG")

VALUES = {
    "integer": ["0", "1", "1", "1", "2", "-1", "100"],
    "double": ["0", "1", "1.5", "-1", "100"],
    "unix-time": ["1", "4000000000"],
    "pattern": ["*", "a*"],
    "string": ["a", "a", "b", "0", "1", "1-1", "*", "-", "+", "$", ">", "0123456789abcdef", "return 1"],
    # For a server without COMMAND DOCS.
    "option": ["NX", "XX", "GET", "EX", "CH", "INCR", "COUNT", "MATCH", "WITHSCORES", "REV", "LEFT", "STORE", "HELP", "LIST", "0", "1", "1", "a"],
}
MISTAKES = ["", "x", "-1", "0", "0.5", "nan", "inf", "9" * 20, "a b", "a\r\n+b", "a\0b"]

# By the group of commands: the command that creates its key, and the words after the key.
CONTENTS = {
    "string": ["SET", "1"],
    "bitmap": ["SET", "a"],
    "list": ["RPUSH", "a", "b", "1"],
    "hash": ["HSET", "a", "1", "b", "text"],
    "set": ["SADD", "a", "b", "1"],
    "sorted-set": ["ZADD", "1", "a", "2", "b"],
    "geo": ["GEOADD", "1", "1", "a", "1.5", "1", "b"],
    "hyperloglog": ["PFADD", "a"],
    "stream": ["XADD", "1-1", "a", "b"],
}


def filling(prefix):
    """The requests that give the keys their first contents. The keys of other groups keep what drawn requests have written."""
    requests = [["DEL", prefix + "missing", *(prefix + group for group in CONTENTS)]]
    requests += [[name, prefix + group, *words] for group, (name, *words) in CONTENTS.items()]
    return [*requests, ["XGROUP", "CREATE", prefix + "stream", "a", "0"]]


def descriptions(client):
    """The entries of COMMAND DOCS by name, in a fixed order."""
    client.must("HELLO", 3)
    commands = client.call("COMMAND", "DOCS")
    if is_error(commands):
        commands = {entry[0]: guessed_description(abs(entry[1]), entry[3]) for entry in client.must("COMMAND")}
    for command in list(commands.values()):
        commands |= command.get("subcommands", {})
    named = {name.upper().replace("|", " "): command for name, command in commands.items()}
    return {name: named[name] for name in sorted(named) if not name.startswith(HARMFUL)}


def guessed_description(arity, first_key):
    required = [{"type": "key" if place == first_key else "string"} for place in range(1, arity)]
    return {"group": "generic", "arguments": [*required, {"type": "option", "flags": ["optional", "multiple"]}]}


def size(description):
    return 1 + sum(size(argument) for argument in description.get("arguments", []))


def draw_requests(chance, commands, prefix, draws_per_argument):
    """Pairs of a command's name and a request. A command with many options is drawn more often."""
    names = [name for name, command in commands.items() for _ in range(draws_per_argument * min(size(command), 20))]
    chance.shuffle(names)
    drawn = ((name, (*name.split(), *draw_arguments(chance, commands[name], prefix))) for name in names)
    return list(dict.fromkeys(drawn))


def draw_arguments(chance, command, prefix):
    keys = [prefix + group for group in [*CONTENTS, "missing"]]
    if command["group"] != "generic":
        keys += [prefix + command["group"]] * 30
    words = [word for argument in command.get("arguments", []) for word in spell(chance, argument, keys)]
    if chance.random() < 0.35:
        # A word is added, replaced or left out.
        place = chance.randint(0, len(words))
        words[place : place + chance.randint(0, 1)] = chance.choices(MISTAKES, k=chance.choice([0, 1, 1, 1]))
    return words


def spell(chance, argument, keys):
    flags = argument.get("flags", [])
    if "optional" in flags and chance.random() < 0.5:
        return
    for turn in range(chance.choice([1, 1, 2]) if "multiple" in flags else 1):
        if "token" in argument and (turn == 0 or "multiple_token" in flags):
            yield argument["token"]
        if argument["type"] == "oneof":
            yield from spell(chance, chance.choice(argument["arguments"]), keys)
        elif argument["type"] == "block":
            for part in argument["arguments"]:
                yield from spell(chance, part, keys)
        elif argument["type"] == "key":
            yield chance.choice(keys)
        elif argument["type"] != "pure-token":
            yield chance.choice(VALUES[argument["type"]])
