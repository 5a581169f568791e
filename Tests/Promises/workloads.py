"""What clients do when round trips are counted. Each workload prepares a side, and returns an operation that returns its replies."""

from clients import HTTP, SILENCE, is_error
from servers import WRITER

SHORT_SCRIPT = "return redis.call('EXISTS', KEYS[1])"


def reads(side, count):
    # Each key is another one, so that no read can stand for a second.
    return [["GET", side.key(number)] for number in range(count)]


def pipelined(side, commands, first=()):
    client = side.connect()
    # Mastergate lets a client have more commands in flight once its replies have been small.
    client.pipeline(*reads(side, 300))
    for command in first:
        client.must(*command)
    return lambda: client.pipeline(*commands)


def one_read(side):
    client = side.connect()
    return lambda: [client.call("GET", side.key())]


def reads_and_writes(side):
    return pipelined(side, [command for number in range(50) for command in (["SET", side.key(number), number], ["GET", side.key(number)])])


def large_replies(side):
    commands = reads(side, 200)
    for number in range(0, 200, 25):
        commands[number] = ["GET", side.key(f"large{number}")]
        side.store("SET", commands[number][1], "x" * 300_000)
    return pipelined(side, commands)


def scans(side):
    side.store("HSET", side.key("hash"), "field", "value")
    return pipelined(side, [["HSCAN", side.key("hash"), 0]] * 30)


def tracked_reads(side):
    commands = [command for read in reads(side, 30) for command in (["CLIENT", "CACHING", "YES"], read)]
    return pipelined(side, commands, first=[["HELLO", 3], ["CLIENT", "TRACKING", "ON", "OPTIN"]])


def scripts(side):
    return pipelined(side, [["EVAL", SHORT_SCRIPT, 1, side.key(number)] for number in range(30)])


def transaction(side):
    client = side.connect()
    return lambda: client.transaction(["SET", side.key(), 1], ["INCR", side.key()])


def visit(side, login, greeting):
    def operation():
        client = side.open(login)
        for command in greeting if side.protocol != HTTP else []:
            reply = client.call(*command)
            # Libraries ignore that SETINFO is unknown before Redis 7.2.
            if reply != "OK" and not ("SETINFO" in command and is_error(reply, "ERR")):
                return [reply]
        reply = client.call("GET", side.key())
        client.close()
        return [reply]

    return operation


def new_client(side):
    return visit(side, None, [])


def own_user(side):
    library = [["CLIENT", "SETINFO", "LIB-NAME", "library"], ["CLIENT", "SETINFO", "LIB-VER", "1.0"]]
    return visit(side, WRITER, [["AUTH", *WRITER], *library, ["CLIENT", "SETNAME", "shop"]])


def own_user_and_database(side):
    return visit(side, WRITER, [["AUTH", *WRITER], ["CLIENT", "SETNAME", "shop"], ["SELECT", 1 if side.layout.has_databases else 0]])


def all_at_once(clients, command):
    """Each client sends `command(its number)` before any reply is read."""
    for number, client in enumerate(clients):
        client.send(*command(number))
    return replies_of(clients)


def replies_of(clients):
    """One reply of each client, up to the first that does not come."""
    replies = []
    for client in clients:
        replies.append(client.receive())
        if replies[-1] == SILENCE:
            break
    return replies
