"""A route with `standalone: true` answers as a server of its own does: with scripts, databases and flushes."""

import hashlib
import itertools
import shlex

from clients import HTTP, RESP, RESP2, RESP3, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import eventually, wait_until
from slots import Move, slot_of
from stages import CALM
from topologies import Fleet

NUMBERS = itertools.count()
POOLS = ["cluster", "server"]
ADD_JOB = "local id = redis.call('incr', KEYS[1]) redis.call('hset', ARGV[1] .. id, 'data', KEYS[1]) return id"
COUNT = "return redis.call('incr', ARGV[1])"

COMMANDS = """
SET a a; MSET b a c b; MGET a b c d; EXISTS a b d; RENAME c d; COPY d e; DEL d e; SET 7 7; GET 7; SET '' empty; GET ''; DEL '' 7
SET {own}a 1; KEYS {own}*; UNLINK {own}a; BITOP AND bits a b; OBJECT ENCODING bits; LCS a b; TYPE bits; INCR a; GET; NOSUCH a; PING; ECHO a
RPUSH list 3 1 2 4 5; LMOVE list other LEFT LEFT; RPOPLPUSH list other; SORT list STORE sorted; SORT sorted BY nosort GET '#' LIMIT 0 2
LMPOP 2 absent list LEFT; LMPOP 1 absent LEFT; LMPOP x list LEFT; BLMPOP 0.01 1 list LEFT; BLPOP absent list 0.01
ZADD 2 1 x 2 y; ZADD z 5 y; ZUNIONSTORE sum 2 2 z WEIGHTS 2 2; ZDIFF 2 sum z; ZMPOP 1 sum MIN; ZRANGESTORE part z 0 -1; BZPOPMIN part 0.01
GEOADD geo 13 38 p; GEORADIUS geo 13 38 1 km STORE km; ZCARD km; SADD s 1; SINTERCARD 2 s s; SMOVE s t 1; PFADD h 1; PFMERGE g h
XADD x 1-1 x x; XGROUP CREATE x x 0; XREADGROUP GROUP x x COUNT 1 STREAMS x >; XREAD STREAMS absent x 0 0; XACK x x 1-1; PUBLISH a a
MOVE a 1; MOVE a 1; MOVE b 0; MOVE b 16; MOVE b x; COPY b a DB 1; COPY b a DB 1 REPLACE; COPY b b DB 15; COPY b b DB 0; COPY b b DB -1
DBSIZE; KEYS bi?s; SCAN 0 MATCH bi* COUNT 1000000; SCAN 0 TYPE stream COUNT 1000000; SCAN x; FLUSHDB now; FLUSHDB ASYNC; DBSIZE; RANDOMKEY
SET only 1; RANDOMKEY; KEYS *
"""

SCRIPTS = [
    "return {KEYS, ARGV, #KEYS, #ARGV}",
    "redis.call('set', KEYS[1], 'text')\n\nredis.call('incr', KEYS[1])",
    "\nreturn redis.call('incr', ('%s'):format(KEYS[1]), ')')",
    "local rcall = redis.call\nlocal function f()\n  return rcall('incr', KEYS[1])\nend\nreturn f()",
    "#!lua\n-- a comment\nreturn redis.call('incr', KEYS[1])",
    "#!lua flags=no-writes\nreturn redis.call('get', KEYS[1])",
    "#!lua",
    "\n\nerror('own')",
    "\nreturn nothing",
    "\n\nreturn (",
    "return redis.call(",
    "return redis.call()",
    "return redis.call('get', {})",
    "return redis.pcall('incr', KEYS[1])",
    "local ok, message = pcall(redis.call, 'incr', KEYS[1]) return {message, redis.call('get', KEYS[1])}",
    "--[==[ ' ]==] return {'return redis.call(1)', [[return redis.call(2)]], \"\\\" return redis.call(3)\"}",
    "redis.call('set', 1234567890123456, 1) return redis.call('keys', '123*')",
    "redis.call('select', 2) redis.call('set', ARGV[1], 2) redis.call('select', 0) return redis.call('get', ARGV[1])",
    "return redis.call('select', 16)",
    "redis.setresp(3) redis.call('xadd', 'x', '*', 'f', 'v') return (next(redis.call('xread', 'streams', 'x', 0).map))",
    "return {redis.sha1hex(''), redis.acl_check_cmd('get', 'a'), redis.status_reply('FINE')}",
    "local function down(n) if n == 0 then return 0 end return down(n - 1) end return down(100000)",
    "local keys = {} for i = 1, 7000 do keys[i] = 'k' .. i end return redis.call('exists', unpack(keys))",
    "return rawget(_G, 'server') and server.call('get', ARGV[2])",
    "#!lua flags=no-cluster\nreturn redis.call('get', KEYS[1])",
    "#!lua flags=no-cluster,no-writes\r\nreturn redis.call('del', KEYS[1])",
    "return _G.redis.call('get', _G.KEYS[1])",
    "return loadstring([[return loadstring('return redis.call(...) -- inner')('get', ...)]])('k')",
    "local pieces = {[[('get', 'k')]], 'return redis.call'} return load(function() return table.remove(pieces) end)()",
    "return {select(2, loadstring('end')), select(2, pcall(loadstring('error(1)')))}",
    "redis.call('set', 1.1, 1) redis.call('s' .. 'et', 1e18, 0.1) return {redis.call('keys', '1.*'), redis.call('get', 1e18)}",
    "",
]


def on_a_fleet(protocols=(RESP2,), **variants):
    return promise(CALM, protocols, lambda layout: layout is Fleet, **variants)


def digest(script):
    return hashlib.sha1(script.encode()).hexdigest()


class Route:
    """A standalone route with a tag that no other cell has. In the cluster, its master is not the first one."""

    def __init__(self, cell, pool="cluster"):
        needs_version(7, 0, feature="a standalone route")
        fleet = cell.layout
        self.cell = cell
        self.shard = {"cluster": fleet.other, "server": fleet.new, "watched": fleet.watched}[pool]
        self.pool = {"cluster": [shard.master.address for shard in fleet.cluster]} if pool == "cluster" else self.shard.pool()
        names = (f"t{next(NUMBERS)}" for _ in range(1000))
        name = next(name for name in names if not is_error(self.master.call("EXISTS", name)))
        self.tag = f"{{{name}}}"
        self.settings = {"pool": "main", "hash_tag": name, "standalone": True}

    @property
    def master(self):
        return self.shard.master.direct

    def gate(self, *routes, **settings):
        pools = {"main": self.pool, "copy": self.cell.layout.mirror.pool()}
        return self.cell.own_gate({"pools": pools, "routes": list(routes or [self.settings])} | settings)


def plain_client(cell):
    client = cell.layout.old.master.connect()
    cell.clients.append(client)
    client.must("FLUSHALL")
    client.must("SCRIPT", "FLUSH")
    client.must("HELLO", 3 if cell.protocol == RESP3 else 2)
    return client


def expect_as_on_a_plain_server(cell, route, commands):
    commands = commands + [command for number in (0, 1, 2, 15) for command in (["SELECT", number], ["DBSIZE"], ["GET", "a"])]
    replies = cell.connect(route.gate()).pipeline(*commands)
    compared = zip(commands, replies, plain_client(cell).pipeline(*commands), strict=True)
    wrong = [f"{command}: {reply}, directly {wanted}" for command, reply, wanted in compared if reply != wanted]
    expect(not wrong, "\n".join(wrong))


@on_a_fleet(RESP, pool=POOLS, way=["alone", "queued", "named_in_script", "passed_to_script"])
def test_commands_have_the_replies_of_a_plain_server(cell, pool, way):
    forms = {
        "alone": lambda words: [words],
        "queued": lambda words: [["MULTI"], words, ["EXEC"]],
        "named_in_script": lambda words: [["EVAL", f"\nreturn redis.call({', '.join(map(repr, words))})", 0]],
        "passed_to_script": lambda words: [["EVAL", "return redis.pcall(unpack(ARGV))", 0, *words]],
    }
    lines = [shlex.split(text) for text in COMMANDS.strip().replace("\n", ";").split(";")]
    # A node of Redis 7.0 refuses every GET of SORT.
    commands = [command for words in lines if pool == "server" or "nosort" not in words for command in forms[way](words)]
    expect_as_on_a_plain_server(cell, Route(cell, pool), [*commands, ["SELECT", 2], *commands])


@on_a_fleet(RESP)
def test_scripts_keep_their_results_digests_and_line_numbers(cell):
    route = Route(cell)
    commands = [["SCRIPT", "FLUSH"]]
    for script in SCRIPTS:
        call = ["EVALSHA", digest(script).upper(), 1, "k", "a", "k"]
        exists = ["SCRIPT", "EXISTS", digest(script), "none"]
        commands += [call, exists, ["SCRIPT", "LOAD", script], exists, call, ["MULTI"], ["EVAL", script, *call[2:]], exists, ["EXEC"]]
    commands += [
        ["SCRIPT", "FLUSH"],
        call,
        ["EVAL", COUNT, 0, "n"],
        ["EVALSHA", digest(COUNT), 0, "n"],
        ["EVAL_RO", COUNT, 0, "n"],
        ["EVAL", COUNT, 2],
        ["EVAL", COUNT, "00", "n"],
        ["SELECT", -1],
    ]
    expect_as_on_a_plain_server(cell, route, commands)


@on_a_fleet([RESP2, HTTP], pool=POOLS)
def test_stored_names_are_those_of_every_release(cell, pool):
    route = Route(cell, pool)
    client = cell.connect(route.gate())
    client.must("SET", "k", 0)
    client.select(15)
    large = "x" * (1 if cell.protocol == HTTP else 9 << 20)
    client.must("SET", "k", large)
    client.must("EVAL", ADD_JOB, 1, "id", "job:", large)
    stored = sorted(name.replace(route.tag, "{tag}") for name in route.master.must("KEYS", f"*{route.tag}*"))
    expect_equal(stored, ["db15:{tag}id", "db15:{tag}job:1", "db15:{tag}k", "{tag}k"], "the stored keys")


@on_a_fleet(pool=POOLS)
def test_flush_of_many_pages_keeps_its_order_and_the_keys_of_others(cell, pool):
    route = Route(cell, pool)
    client = cell.connect(route.gate())
    others = [f"other{route.tag}", f"db1:x{route.tag}"]
    route.master.must("MSET", others[0], 1, others[1], 1)
    fill = ["EVAL", "for i = 1, 45000 do redis.call('set', i, i) end", 0]
    replies = client.pipeline(
        ["SET", "k", 0], ["SELECT", 1], fill, ["DBSIZE"], ["FLUSHDB"], fill, ["DBSIZE"], ["SELECT", 0], ["DBSIZE"], ["FLUSHALL"]
    )
    expect_equal(replies, ["OK", "OK", None, 45000, "OK", None, 45000, "OK", 1, "OK"], "the replies")
    expect_equal(sorted(route.master.must("KEYS", f"*{route.tag}*")), sorted(others), "the keys that are left")


@on_a_fleet()
def test_user_needs_the_right_to_the_command_that_a_script_stands_for(cell):
    route = Route(cell, "server")
    route.master.must("ACL", "SETUSER", cell.name, "on", ">secret", "+@all", "-flushdb", "-keys", "-move", f"~*{route.tag}*")
    client = cell.connect(route.gate(), login=(cell.name, "secret"))
    client.select(1)
    client.must("SET", "k", 1)
    for command in (["FLUSHDB"], ["KEYS", "*"], ["MOVE", "k", 2], ["EVAL", "return redis.call('flushdb')", 0]):
        expect(is_error(client.call(*command)), f"{command} has run")
    expect_equal(client.call("DBSIZE"), 1, "DBSIZE")


@on_a_fleet()
def test_move_with_an_option_reaches_no_real_database(cell):
    client = cell.connect(Route(cell, "server").gate())
    client.must("SET", "k", 1)
    expect(is_error(client.call("MOVE", "k", 1, "REPLACE")), "MOVE has run")
    expect_equal(client.call("GET", "k"), "1", "the value")


@on_a_fleet()
def test_script_is_known_to_another_instance_and_never_runs_without_its_tag(cell):
    route = Route(cell)
    script = f"{COUNT} -- {route.tag}"
    first = cell.connect(route.gate())
    second = cell.connect(route.gate(threads=2))
    route.master.must("SCRIPT", "LOAD", script)
    expect(is_error(second.call("EVALSHA", digest(script), 0, "n"), "NOSCRIPT"), "the unchanged script has run")
    first.must("SCRIPT", "LOAD", script)
    expect_equal(second.call("EVALSHA", digest(script), 0, "n"), 1, "EVALSHA")
    expect_equal(first.pipeline(["KEYS", "*"], ["DBSIZE"]), [["n"], 1], "the keys")


@on_a_fleet(carried=["declared", "composed"])
def test_scripts_and_listings_wait_while_the_slot_moves(cell, carried):
    route = Route(cell)
    gate = route.gate()
    cell.connect(gate).must("MSET", "declared", 0, "composed", 10, "n", 20)
    target = cell.layout.bare.master
    script = "redis.call('incr', KEYS[1]) return redis.call('incr', 'composed')"
    cell.connect(gate).must("SCRIPT", "LOAD", script)
    move = Move(slot_of(route.shard.master, route.tag), route.shard.master, target)
    move.carry(route.tag + carried)
    commands = [["EVALSHA", digest(script), 1, "declared"], ["EVAL", COUNT, 0, "n"], ["DBSIZE"], ["KEYS", carried], ["SCAN", 0, "MATCH", carried]]
    clients = [cell.connect(gate) for _ in commands]
    target.direct.must("CONFIG", "RESETSTAT")
    for client, command in zip(clients, commands, strict=True):
        client.send(*command, *["COUNT", 10000] * (command[0] == "SCAN"))
    wait_until(lambda: int(target.info("stats")["total_error_replies"]) > 50, "the commands have been refused for a while")
    move.finish([shard.master for shard in cell.layout.cluster])
    expect_equal([client.receive() for client in clients], [11, 21, 3, [carried], ["0", [carried]]], "the replies")
    expect_equal(clients[0].call("GET", "declared"), "1", "the number of runs")


@on_a_fleet()
def test_script_and_database_outlive_a_reload_and_a_failover(cell):
    route = Route(cell)
    gate = route.gate({"pool": "copy"})
    client = cell.connect(gate)
    client.select(3)
    call = ["EVALSHA", client.must("SCRIPT", "LOAD", f"{COUNT} -- {route.tag}"), 0, "n"]
    gate.rewrite({"routes": [route.settings]})
    assert not is_error(gate.command("RELOAD"))
    expect_equal(client.call(*call), 1, "after the reload")
    route.shard.hand_over()
    expect_equal(client.call(*call), 2, "after the failover")
    expect_equal(route.master.must("GET", f"db3:{route.tag}n"), "2", "the stored value")


@on_a_fleet(pool=POOLS, prefix=["kept", "removed"])
def test_route_with_a_prefix_stands_beside_others(cell, pool, prefix):
    route = Route(cell, pool)
    client = cell.connect(route.gate(route.settings | {"prefix": "q:", "remove_prefix": prefix == "removed"}, {"pool": "main"}))
    outside = f"{{b}}{route.tag}"
    loaded = client.must("SCRIPT", "LOAD", ADD_JOB)
    for name in ("q:", outside):
        expect_equal(client.call("EVALSHA", loaded, 1, f"{name}id", name), 1, "the job's id")
        expect_equal(client.call("HGET", f"{name}1", "data"), f"{name}id", "the job")
    expect(is_error(client.call("EVAL", COUNT, 1, "q:id", outside), "CROSSROUTE"), "a script has used the key of another route")
    expect(is_error(client.call("FLUSHDB"), "ERR"), "FLUSHDB is not refused")
    client.select(1)
    expect_equal(client.pipeline(["INCR", "q:id"], ["KEYS", "*"]), [1, ["q:id"]], "database 1")
    expect("only database 0" in str(client.call("INCR", f"{outside}id")), "the other route has a database 1")


@on_a_fleet()
def test_keys_of_two_standalone_routes_are_counted_and_flushed_together(cell):
    route = Route(cell)
    client = cell.connect(route.gate(route.settings, Route(cell).settings | {"prefix": "q:"}))
    replies = client.pipeline(["MSET", "a", 1, "q:a", 1, "q:b", 1], ["DBSIZE"], ["FLUSHDB"], ["SET", "q:c", 1], ["RANDOMKEY"], ["DBSIZE"])
    expect_equal(replies, ["OK", 3, "OK", "OK", "q:c", 1], "the replies")


@on_a_fleet(pool=POOLS)
def test_watched_key_is_that_of_its_database(cell, pool):
    rounds = [[["SELECT", 1], ["WATCH", "a"], ["SELECT", other], ["SET", "a", 1], ["SELECT", 0], ["MULTI"], ["PING"], ["EXEC"]] for other in (1, 2)]
    expect_as_on_a_plain_server(cell, Route(cell, pool), rounds[0] + rounds[1])


@on_a_fleet()
def test_ping_tells_of_the_master_with_the_keys(cell):
    route = Route(cell)
    client = cell.connect(route.gate())
    client.must("PING")
    route.master.must("CONFIG", "SET", "lua-time-limit", 500)
    cell.connect(cell.last_gate).send("EVAL", "while true do end", 0)
    is_told = eventually(lambda: is_error(client.call("PING"), "BUSY"))
    expect_equal(client.call("SCRIPT", "KILL"), "OK", "SCRIPT KILL")
    wait_until(lambda: route.master.call("CONFIG", "SET", "lua-time-limit", 5000) == "OK", "the script has ended")
    expect(is_told, "another master answers PING")


@on_a_fleet()
def test_what_cannot_be_translated_is_refused(cell):
    client = cell.connect(Route(cell).gate())
    expect("EVAL instead" in str(client.call("FCALL", "f", 1, "k")), "FCALL is not refused")
    expect(is_error(client.call("SWAPDB", 0, 1), "ERR"), "SWAPDB is not refused")
    expect("out of range" in str(client.call("SELECT", 16)), "SELECT 16 is not refused")


@on_a_fleet()
def test_mirror_gets_scripts_databases_and_flushes(cell):
    route = Route(cell)
    mirror = cell.layout.mirror.master.direct
    mirror.must("SET", f"other{route.tag}", 1)
    client = cell.connect(route.gate(route.settings | {"mirrors": [{"pool": "copy"}]}))
    client.select(1)
    client.pipeline(
        ["SET", "gone", 1], ["FLUSHALL"], ["SCRIPT", "LOAD", COUNT], ["EVALSHA", digest(COUNT), 0, "n"], ["XADD", "x", "*", "f", "x" * 1_100_000]
    )
    wanted = [f"db1:{route.tag}n", f"db1:{route.tag}x", f"other{route.tag}"]
    expect(eventually(lambda: sorted(mirror.must("KEYS", f"*{route.tag}*")) == wanted), "the mirror has other keys")


@on_a_fleet(pool=["cluster", "watched"])
def test_replica_has_the_databases(cell, pool):
    route = Route(cell, pool)
    route.master.must("SET", f"db1:{route.tag}k", 1)
    client = cell.connect(route.gate(**{"redis.read_policy": "replica"}))
    client.select(1)
    expect(eventually(lambda: client.call("GET", "k") == "1"), "the replica lacks the key")


@on_a_fleet([RESP3], topic=["__keyspace@1__:k", "__keyevent@1__:set", "__key*@1__:k*", "__keyevent@[12]__:*"])
def test_events_name_the_database(cell, topic):
    route = Route(cell)
    subscriber = cell.connect(route.gate())
    route.master.must("CONFIG", "SET", "notify-keyspace-events", "KE$")
    subscriber.send("PSUBSCRIBE" if "*" in topic else "SUBSCRIBE", topic)
    subscriber.message()
    cell.connect(cell.last_gate).pipeline(["SET", "k0", 1], ["APPEND", "k", 1], ["SELECT", 1], ["SET", "k", 1])
    route.master.must("CONFIG", "SET", "notify-keyspace-events", "")
    expect_equal(subscriber.message()[-2:], ["__keyevent@1__:set", "k"] if "event" in topic else ["__keyspace@1__:k", "set"], "the event")


@on_a_fleet([RESP3])
def test_script_reaches_subscribers_and_tracking_clients(cell):
    gate = Route(cell).gate()
    client = cell.connect(gate)
    client.select(1)
    client.pipeline(["CLIENT", "TRACKING", "ON"], ["GET", "k"])
    subscriber = cell.connect(gate)
    subscriber.send("SUBSCRIBE", cell.name)
    subscriber.message()
    script = "redis.call('select', 1) redis.call('set', 'k', 1) return redis.call('publish', ARGV[1], 1)"
    expect_equal(cell.connect(gate).call("EVAL", script, 0, cell.name), 1, "the number of subscribers")
    expect_equal(client.message(), ["invalidate", ["k"]], "the message")


@on_a_fleet([RESP3])
def test_own_flush_is_reported_despite_noloop(cell):
    client = cell.connect(Route(cell).gate())
    client.pipeline(["CLIENT", "TRACKING", "ON", "NOLOOP"], ["SET", "k", 1], ["GET", "k"], ["FLUSHDB"])
    expect_equal(client.message(), ["invalidate", None], "the message")
