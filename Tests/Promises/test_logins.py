"""Clients may bring the password or an ACL user, and get no more than the server allows them."""

from clients import HTTP, RESP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, promise
from processes import eventually
from servers import PASSWORD, READER, WATCHER, WRITER
from stages import CALM, LOCKED
from topologies import Cluster

DEFAULT = ("default", PASSWORD)
HTTP_LOGINS = {"http.acl": ["+*", *(f"auth={name}:{secret} user={name} +*" for name, secret in (DEFAULT, WRITER, READER))]}
# A login for Mastergate's own questions. Clients do not get its rights.
WATCHED = HTTP_LOGINS | {"redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}


def log_in(cell, gate, login):
    client = cell.open(gate, login=login)
    if cell.protocol == RESP3:
        reply = client.call("HELLO", 3, "AUTH", *login)
        expect(isinstance(reply, dict), f"HELLO: {reply}")
    elif cell.protocol == RESP2:
        expect_equal(client.call("AUTH", *(login[1:] if login == DEFAULT else login)), "OK", "AUTH")
    return client


@promise(LOCKED, where=lambda layout: layout is not Cluster, login=["password", "user"])
def test_client_brings_the_only_login(cell, login):
    """Mastergate has no login at all. A cluster tells its slots to nobody without one."""
    client = log_in(cell, cell.gate(HTTP_LOGINS, ready=False), DEFAULT if login == "password" else WRITER)
    expect_equal(client.call("SET", cell.key(), "value"), "OK", "SET")
    expect_equal(client.call("GET", cell.key()), "value", "GET")
    # Mastergate must ask the masters about a name that it does not know.
    reply = client.call("NOSUCH", cell.key())
    expect(is_error(reply, "ERR") and "unknown command" in reply.text, f"NOSUCH: {reply}")


@promise(LOCKED, login=["password", "user"])
def test_client_brings_its_login(cell, login):
    client = log_in(cell, cell.gate(WATCHED, ready=False), DEFAULT if login == "password" else WRITER)
    for shard in cell.layout.shards:
        expect_equal(client.call("SET", cell.key(shard=shard), "value"), "OK", "SET")
        expect_equal(client.call("GET", cell.key(shard=shard)), "value", "GET")


@promise(CALM, [RESP2])
def test_login_with_an_invalid_name_is_refused(cell):
    reply = cell.connect().call("HELLO", 2, "AUTH", *WRITER, "SETNAME", "two words")
    expect(is_error(reply, "ERR"), f"HELLO: {reply}")


@promise(CALM)
def test_user_has_only_its_own_rights(cell):
    cell.home.master.direct.must("SET", cell.key(), "value")
    cell.home.settle()
    client = log_in(cell, cell.gate(HTTP_LOGINS), READER)
    expect_equal(client.call("GET", cell.key()), "value", "GET")
    reply = client.call("SET", cell.key(), "overwritten")
    expect(is_error(reply, "NOPERM"), f"SET: {reply}")
    expect_equal(cell.stored(cell.key()), "value", "the value")


@promise(CALM, RESP, state=["name", "watch", "tracking"])
def test_next_user_has_none_of_the_former_ones_rights(cell, state):
    client = log_in(cell, cell.gate(), WRITER)
    client.must(*{"name": ["CLIENT", "SETNAME", cell.name], "watch": ["WATCH", cell.key()], "tracking": ["CLIENT", "TRACKING", "ON"]}[state])
    client.must("SET", cell.key(), "value")
    client.must("HELLO", 3, "AUTH", *READER)
    reply = client.call("SET", cell.key(), "overwritten")
    expect(is_error(reply, "NOPERM"), f"SET: {reply}")
    expect_equal(cell.stored(cell.key()), "value", "the value")


@promise(CALM, [RESP2], password=["right", "wrong"])
def test_login_behind_a_large_reply_keeps_user_and_database(cell, password):
    client = cell.connect()
    client.must("SELECT", 1 if cell.layout.has_databases else 0)
    client.must("SET", cell.key(), "x" * 300_000)
    cell.home.settle()
    client.must("AUTH", *READER)
    client.pipeline(["GET", cell.key()], ["AUTH", READER[0], READER[1] if password == "right" else "wrong"])
    expect_equal(len(client.call("GET", cell.key()) or ""), 300_000, "the length of the value")
    reply = client.call("DEL", cell.key())
    expect(is_error(reply, "NOPERM"), f"DEL: {reply}")


@promise(CALM, [RESP2], kilobytes=["600", "9000"])
def test_large_request_runs_as_the_clients_user(cell, kilobytes):
    """It takes a link of its own, right after the login has had one."""
    reply = log_in(cell, cell.gate(), READER).call("SET", cell.key(), b"x" * (int(kilobytes) << 10))
    expect(is_error(reply, "NOPERM"), f"SET: {reply}")
    expect_equal(cell.stored(cell.key()), None, "the value")


@promise(LOCKED, [RESP2], kilobytes=["600", "9000"])
def test_large_request_follows_the_login(cell, kilobytes):
    client = log_in(cell, cell.gate(WATCHED, ready=False), WRITER)
    replies = client.pipeline(["APPEND", cell.key(), b"x" * (int(kilobytes) << 10)], ["DEL", cell.key()])
    expect_equal(replies, [int(kilobytes) << 10, 1], "the replies")


@promise(LOCKED, [RESP2, HTTP])
def test_stranger_gets_nothing(cell):
    gate = cell.gate(WATCHED, ready=False)
    # Others have used the links, and have filled the cache.
    member = log_in(cell, gate, WRITER)
    expect_equal(member.call("SET", cell.key(), "value"), "OK", "SET")
    expect_equal(member.call("GET", cell.key()), "value", "GET")
    stranger = cell.open(gate)
    for command in (["GET", cell.key()], ["SET", cell.key(), "overwritten"]):
        reply = stranger.call(*command)
        expect(is_error(reply), f"{command[0]}: {reply}")
    expect_equal(cell.stored(cell.key()), "value", "the value")


@promise(LOCKED, [RESP2])
def test_stranger_is_told_to_log_in(cell):
    gate = cell.gate(WATCHED, ready=False)
    log_in(cell, gate, WRITER).must("SET", cell.key(), "value")
    for command in (["SUBSCRIBE", "news"], ["PSUBSCRIBE", "*"], ["UNSUBSCRIBE"], ["MONITOR"], ["CLIENT", "TRACKING", "ON"], ["MULTI"], ["PING"]):
        reply = cell.open(gate).call(*command)
        expect(is_error(reply, "NOAUTH"), f"{command[0]}: {reply}")


TOO_LONG = {"value": ["SET", "key", "x" * 20_000], "arguments": ["DEL", *"abcdefghijk"]}


@promise(LOCKED, [RESP2], where=lambda layout: not layout.has_shards, without=["replica_reads", "mirror"], excess=list(TOO_LONG))
def test_stranger_whom_redis_disconnects_harms_no_other(cell, excess):
    gate = cell.own_gate(WATCHED)
    culprit, other = cell.open(gate), cell.open(gate)
    for stranger in (culprit, other):
        assert is_error(stranger.call("PING"), "NOAUTH")
    gate.command("PAUSE")
    culprit.send_all([["INCR", cell.key()], TOO_LONG[excess]])
    gate.catch_up()
    other.send("INCR", cell.key())
    gate.catch_up()
    gate.command("RESUME")
    reply = other.receive()
    expect(is_error(reply, "NOAUTH"), f"the other stranger's write: {reply}")
    reply = culprit.receive()
    expect(is_error(reply, "NOAUTH"), f"the write before the long request: {reply}")
    reply = culprit.receive()
    expect(is_error(reply, "ERR") and "Protocol error: unauthenticated" in reply.text, f"the long request: {reply}")


@promise(LOCKED, [RESP2], where=lambda layout: not layout.has_shards, without=["replica_reads", "mirror", "cache"])
def test_refusal_of_a_value_that_is_still_being_sent_arrives(cell):
    gate = cell.gate(WATCHED, ready=False)
    # Only in some rounds does a write meet the reset before the refusal is read.
    for _ in range(40):
        stranger = cell.open(gate)
        assert is_error(stranger.call("PING"), "NOAUTH")
        reply = stranger.call("SET", cell.key(), b"x" * 3_000_000)
        expect(is_error(reply, "ERR") and "Protocol error: unauthenticated" in reply.text, f"SET: {reply}")


@promise(LOCKED, [RESP2])
def test_refused_discard_fails_no_other_command(cell):
    stranger = cell.open(cell.gate(WATCHED, ready=False))
    assert is_error(stranger.call("PING"), "NOAUTH")
    replies = stranger.pipeline(["DISCARD"], ["INCR", cell.key()])
    expect(all(is_error(reply, "NOAUTH") for reply in replies), f"the replies: {replies}")


@promise(LOCKED, RESP)
def test_wrong_password_is_refused(cell):
    client = cell.open(cell.gate(WATCHED, ready=False))
    reply = client.call(*(["HELLO", 3] if cell.protocol == RESP3 else []), "AUTH", WRITER[0], "wrong")
    expect(is_error(reply, "WRONGPASS"), f"AUTH: {reply}")
    reply = client.call("SET", cell.key(), "value")
    expect(is_error(reply, "NOAUTH"), f"SET: {reply}")


def set_user(cell, name, password):
    for server in (server for shard in cell.layout.shards for server in shard.servers):
        server.direct.must("ACL", "SETUSER", name, "on", "resetpass", f">{password}", "~*", "&*", "+@all")


def connections_of(cell, name):
    return cell.home.master.direct.must("CLIENT", "LIST").count(f" user={name} ")


def visit(cell, gate, login, *command):
    client = log_in(cell, gate, login)
    client.must(*command)
    client.close()


@promise(CALM, RESP)
def test_connections_do_not_pile_up_with_the_logins_of_two_users(cell):
    gate = cell.own_gate()
    web, jobs = (f"{cell.name}-web", "secret"), (f"{cell.name}-jobs", "secret")
    set_user(cell, *web)
    set_user(cell, *jobs)
    worker = log_in(cell, gate, jobs)
    for number in range(40):
        visit(cell, gate, web, "RPUSH", cell.key(), number)
        worker.must("BLPOP", cell.key(), 0)
    counts = [connections_of(cell, name) for name, _ in (web, jobs)]
    expect(max(counts) <= 3, f"the two users have {counts} connections")


@promise(CALM, [RESP2])
def test_connections_do_not_pile_up_with_the_logins_of_many_users(cell):
    gate = cell.own_gate()
    for number in range(60):
        set_user(cell, f"{cell.name}-{number}", "secret")
        log_in(cell, gate, (f"{cell.name}-{number}", "secret")).close()
        gate.catch_up()

    def count():
        return sum(server.direct.must("CLIENT", "LIST").count(f" user={cell.name}-") for shard in cell.layout.shards for server in shard.servers)

    expect(eventually(lambda: count() <= 20), f"the users that have left have {count()} connections")


@promise(CALM, [RESP2], without=["mirror"])
def test_other_logins_leave_a_worker_its_former_password(cell):
    gate = cell.own_gate()
    set_user(cell, cell.name, "former")
    worker = log_in(cell, gate, (cell.name, "former"))

    def pop():
        cell.home.master.direct.must("RPUSH", cell.key(), "job")
        return worker.call("BLPOP", cell.key(), 0)

    assert pop() == [cell.key(), "job"]
    set_user(cell, cell.name, "next")
    for _ in range(3):
        visit(cell, gate, WRITER, "GET", cell.key("page"))
        expect_equal(pop(), [cell.key(), "job"], "the pop after another user's login")
        reply = cell.open(gate).call("AUTH", cell.name, "former")
        expect(is_error(reply, "WRONGPASS"), f"a login with the former password: {reply}")
        expect_equal(pop(), [cell.key(), "job"], "the pop after a refused login")


@promise(CALM, [RESP2])
def test_nothing_remains_of_logins_whose_clients_have_left(cell):
    gate = cell.own_gate({"redis.idle_link_timeout": "1s"})
    servers = [cell.layout.mirror.master] if cell.layout.has_mirror else []
    servers += [server for shard in cell.layout.shards for server in shard.servers]
    for server in servers:
        server.direct.must("ACL", "SETUSER", cell.name, "on", "~*", "+@all", *(f">token{number}" for number in range(10)))
    stayer = log_in(cell, gate, WRITER)
    for number in range(10):
        visit(cell, gate, (cell.name, f"token{number}"), "SET", cell.key(), number)

    def remaining():
        return sum(server.direct.must("CLIENT", "LIST").count(f" user={cell.name} ") for server in servers)

    expect(eventually(lambda: remaining() == 0), f"{remaining()} connections remain")
    expect_equal(stayer.call("ACL", "WHOAMI"), WRITER[0], "the user of a client that has been idle meanwhile")


REFUSALS = {
    "write": lambda client, key: client.call("SET", key, "overwritten"),
    "flush": lambda client, key: client.call("FLUSHALL"),
    "script": lambda client, key: client.call("EVAL", "return redis.call('SET', KEYS[1], 'overwritten')", 1, key),
    "transaction": lambda client, key: client.transaction(["SET", key, "overwritten"]),
}


@promise(CALM, where=lambda layout: layout.has_mirror, attempt=REFUSALS)
def test_mirror_gets_nothing_that_was_refused(cell, attempt):
    gate, mirror = cell.gate(HTTP_LOGINS), cell.layout.mirror
    mirror.master.direct.must("SET", cell.key(), "value")
    client = cell.connect(gate, login=READER)
    reply = REFUSALS[attempt](client, cell.key())
    assert is_error(reply), reply
    # Clients of one thread keep their order at the mirror, so whatever was copied before this write is there with it.
    cell.connect(gate, login=WRITER).must("SET", cell.key("later"), 1)
    expect(eventually(lambda: cell.stored(cell.key("later"), mirror)), "the mirror does not get a write that has run")
    expect_equal(cell.stored(cell.key(), mirror), "value", "the value at the mirror")


@promise(LOCKED, [RESP2, HTTP], where=lambda layout: layout.has_mirror)
def test_mirror_gets_nothing_from_a_stranger(cell):
    stranger = cell.open(cell.gate(WATCHED))
    # Whether a stranger is answered is another promise.
    stranger.patience = 0.5
    assert stranger.call("SET", cell.key(), "value") != "OK"
    expect(not eventually(lambda: cell.stored(cell.key(), cell.layout.mirror), patience=0.2), "the mirror has the write")
