"""`mastergate migrate` moves a live dataset, and instances with `moves_to` follow with their clients."""

import os
import signal
import subprocess
import time
from unittest import mock

import pytest
import servers
from clients import RESP2, is_error
from groups import Group
from matrix import expect, expect_equal, needs_version, promise, server_lacks
from migrations import STEPS, Move, output_of, quorum_of, restart
from network import Network
from processes import HOST, eventually, wait_until
from selection import thorough, version_dependent
from stages import CALM
from topologies import OneServer

LIBRARY = "#!lua name=greetings\nredis.register_function('greet', function() return 'hello' end)"
LATER = 4_000_000_000_000
DATASET = [
    ["SET", "text", "a\r\nb", "PXAT", LATER],
    ["SET", "", ""],
    ["SET", b"\xff\x00", "binary"],
    ["RPUSH", "list", *range(1500)],
    ["SADD", "set", *(f"m{number}" for number in range(1500))],
    ["HSET", "hash", *range(3000)],
    ["ZADD", "scores", 0.1, "a", "-inf", "b", 1e300, "c"],
    ["PFADD", "visitors", "a", "b"],
    ["XGROUP", "CREATE", "empty", "group", 0, "MKSTREAM"],
    *(["XADD", "stream", f"{number}-1", "field", number] for number in range(1, 13)),
    ["XGROUP", "CREATE", "stream", "group", 0],
    ["XREADGROUP", "GROUP", "group", "worker", "COUNT", 3, "STREAMS", "stream", ">"],
    ["XDEL", "stream", "2-1", "12-1"],
]
READS = [
    ["MGET", "text", "", b"\xff\x00", "key:99"],
    ["PEXPIRETIME", "text"],
    ["LRANGE", "list", 0, -1],
    ["SORT", "set", "ALPHA"],
    ["HMGET", "hash", *range(3000)],
    ["ZRANGEBYSCORE", "scores", 0.1, 0.1],
    ["PFCOUNT", "visitors"],
    ["XPENDING", "empty", "group"],
    ["XRANGE", "stream", "-", "+"],
    ["XPENDING", "stream", "group"],
]


def alone(**variants):
    """These promises need two sets of servers, so each starts its own."""
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


@pytest.fixture(autouse=True)
def recent_server():
    needs_version(7, 0, feature="a migration")


def fill(server):
    for command in DATASET:
        server.direct.must(*command)
    return [server.direct.must(*read) for read in READS]


def status(gate):
    return gate.admin("GET", "/?format=json")


@alone(way=["server_to_sentinels", "sentinels_to_cluster", "server_to_tag", "sentinels_to_standalone"])
@version_dependent
def test_a_cutover_keeps_all_data_and_clients(cell, way):
    with Move(cell) as move:
        move.arrange(*way.split("_to_"))
        before = fill(move.source)
        move.load()
        blocked = move.connect()
        blocked.send("BLPOP", "jobs", 0)
        subscriber = move.connect()
        subscriber.must("SUBSCRIBE", "news")
        output = move.migrate("--cutover")
        expect("will follow: 2" in output, output)
        advice = output.partition("moved:")[2]
        expect(all(replica.address in advice for replica in move.old.replicas), f"an old replica is not named: {advice}")
        expect_equal('hash_tag: "b"' in advice, way.endswith(("tag", "standalone")), f"whether the tag is in {advice}")
        move.check_writes()
        client = move.connect()
        expect_equal(client.pipeline(*READS), before, "the data")
        client.must("RPUSH", "jobs", "one")
        expect_equal(blocked.receive(), ["jobs", "one"], "the blocked client's reply")
        subscriber.patience = 0.2
        heard = eventually(lambda: client.must("PUBLISH", "news", "moved") is not None and subscriber.message() == ["message", "news", "moved"])
        expect(heard, "the subscription is lost")
        expect(is_error(move.source.direct.call("GET", "text"), "MASTERDOWN"), "the source still answers")
        move.gates[0].await_ready()


@alone(far=["source", "target"])
@thorough
def test_a_cutover_works_with_far_servers(cell, far):
    with Move(cell) as move:
        move.arrange("sentinels", "cluster")
        before = fill(move.source)
        move.load()
        network = Network([move.source] if far == "source" else [shard.master for shard in move.new.shards])
        move.callback(network.close)
        network.latency_seconds = 0.05
        output_of(move.start("--cutover", more={"redis.address_map": network.address_map()}), status=0)
        assert network.opened, "the run has bypassed the relays"
        move.check_writes()
        expect_equal(move.connect().pipeline(*READS), before, "the data")


@alone(feature=["top_level", "confirmed_writes", "cache", "replica_reads", "prefix", "service"])
@thorough
def test_a_cutover_works_with_other_settings(cell, feature):
    with Move(cell) as move:
        move.arrange("sentinels", "sentinels")
        move.settings |= {
            "top_level": move.old.pool() | {"moves_to": "new", "pools": {"new": move.new.home.pool()}},
            "confirmed_writes": {"writes.confirm": "replicas"},
            "cache": {"cache.keys": ["key:*"]},
            "replica_reads": {"redis.read_policy": "replica"},
            "prefix": {"routes": [{"prefix": "script", "pool": "old"}, {"pool": "old"}]},
            "service": {"services": {"shop": {"routes": [{"pool": "old"}], "writes.report_losses": False}}},
        }[feature]
        move.load()
        reader = move.connect()
        expect_equal([reader.call("GET", "key:1") for _ in range(3)], ["value:1"] * 3, "the value before")
        move.migrate("--cutover")
        move.target.direct.must("SET", "key:1", "new")
        move.new.home.settle()
        expect_equal(reader.call("GET", "key:1"), "new", "the value afterwards")
        if feature == "replica_reads":
            move.gates[-1].rewrite({"redis.read_policy": None})
            move.gates[-1].command("RELOAD")
        move.check_writes()


@alone()
@thorough
def test_a_cutover_works_with_passwords_and_tls(cell):
    with Move(cell) as move:
        move.arrange(password=servers.PASSWORD)
        pem = str(move.workspace.folder / "server.pem")
        key = str(move.workspace.folder / "server.key")
        request = f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=redis -addext subjectAltName=IP:{HOST}"
        subprocess.run([*request.split(), "-keyout", key, "-out", pem], check=True, capture_output=True)
        for name, server in [("old", move.source), ("new", move.target)]:
            port = move.workspace.port()
            if is_error(server.direct.call("CONFIG", "SET", "tls-cert-file", pem, "tls-key-file", key, "tls-ca-cert-file", pem, "tls-port", port)):
                server_lacks("TLS")
            move.settings["pools"][name] |= {"servers": [f"{HOST}:{port}"], "tls": True, "tls_ca": pem, "tls_cert": pem, "tls_key": key}
        move.settings["pools"]["old"] |= {"password": servers.PASSWORD}
        move.settings["pools"]["new"] |= {"user": servers.WRITER[0], "password": servers.WRITER[1]}
        move.load()
        expect("secret" not in move.migrate("--cutover"), "a password is printed")
        move.check_writes()


@alone(target=["server", "standalone"])
def test_every_database_moves(cell, target):
    with Move(cell) as move:
        move.arrange(target=target)
        if target == "standalone":
            move.target.direct.must("SET", "stranger{b}", "stays")
        move.serve()
        client = move.connect()
        client.pipeline(["SELECT", 1], ["SET", "key:1", "one"], ["SET", "traveller", "far"])
        move.migrate()
        output_of(move.disturb("pause", lambda: client.must("MOVE", "traveller", 15)), status=0)
        expect_equal(client.pipeline(["GET", "key:1"], ["KEYS", "*"]), ["one", ["key:1"]], "database 1")
        expect_equal(client.pipeline(["SELECT", 15], ["GET", "traveller"]), ["OK", "far"], "database 15")
        expect_equal(client.pipeline(["SELECT", 0], ["GET", "key:1"], ["DBSIZE"]), ["OK", "value:1", 100], "database 0")
        expect_equal(move.target.direct.must("EXISTS", "stranger{b}"), int(target == "standalone"), "another application's key")


@alone()
def test_the_last_changes_move_even_if_tracking_is_silent_about_them(cell):
    with Move(cell) as move:
        move.arrange()
        fill(move.source)
        changes = [["XACK", "stream", "group", "1-1"], ["FUNCTION", "LOAD", LIBRARY], ["PERSIST", "text"], ["DEL", "list"]]
        output_of(move.disturb("pause", lambda: move.source.direct.pipeline(*changes)), status=0)
        expect_equal(move.target.direct.must("XPENDING", "stream", "group")[0], 2, "the pending entries")
        expect_equal(move.target.direct.pipeline(["FCALL", "greet", 0], ["TTL", "text"], ["EXISTS", "list"]), ["hello", -1, 0], "the rest")


def arrange_redis_8_and_valkey(move):
    if servers.version() < (8, 0) or "valkey" in servers.program():
        server_lacks("the dumps of Redis 8")
    if "VALKEY_SERVER" not in os.environ:
        pytest.skip("VALKEY_SERVER names no target; make test-servers sets it")
    with mock.patch("servers.program", side_effect=[servers.program(), os.environ["VALKEY_SERVER"]]):
        move.arrange()


@alone()
@version_dependent
def test_keys_are_rebuilt_where_valkey_refuses_the_dumps_of_redis_8(cell):
    with Move(cell) as move:
        arrange_redis_8_and_valkey(move)
        before = fill(move.source)
        move.source.direct.must("HPEXPIREAT", "hash", LATER, "FIELDS", 1, 2)
        move.load()
        expect("rebuilt by commands" in move.migrate("--cutover"), "nothing was rebuilt")
        move.check_writes()
        expect_equal(move.connect().pipeline(*READS), before, "the data")
        expect_equal(move.connect().call("HPEXPIRETIME", "hash", "FIELDS", 2, 2, 4), [LATER, -1], "the fields' expiry")


@alone()
@version_dependent
def test_expiry_of_members_is_not_dropped_at_a_target_without_it(cell):
    with Move(cell) as move:
        arrange_redis_8_and_valkey(move)
        move.source.direct.must("SADD", "members", "a", "b")
        if is_error(move.source.direct.call("SPEXPIREAT", "members", LATER, "MEMBERS", 1, "b")):
            server_lacks("members that expire")
        # Otherwise the statistics would show that clients use a command that the target lacks.
        move.source.direct.must("CONFIG", "RESETSTAT")
        move.expect_refusal(move.start("--cutover"), "members", "SPEXPIREAT")


def stream_state(server, key):
    groups = [dict(zip(group[::2], group[1::2], strict=True)) for group in server.direct.must("XINFO", "GROUPS", key)]
    pending = [server.direct.must("XPENDING", key, group["name"], "-", "+", 10_000) for group in groups]
    return [
        server.direct.must("XRANGE", key, "-", "+"),
        server.direct.must("PEXPIRETIME", key),
        [(group["name"], group["consumers"], group["last-delivered-id"]) for group in groups],
        [[(entry_id, consumer, count) for entry_id, consumer, _, count in entries] for entries in pending],
    ]


@alone()
@version_dependent
def test_a_long_stream_is_mended_in_the_pause_and_rebuilt_only_if_replaced(cell):
    def entries(key, numbers, odd=0):
        return [["XADD", key, f"{number}-1", "job", "odd" if number == odd else number] for number in numbers]

    with Move(cell) as move:
        arrange_redis_8_and_valkey(move)
        move.source.direct.pipeline(
            *entries("live", range(1, 3001)),
            *entries("replaced", range(1, 3001)),
            *entries("successor", range(1, 3001), odd=1500),
            *(["XGROUP", "CREATE", "live", group, 0] for group in ("group", "gone")),
            ["XREADGROUP", "GROUP", "group", "first", "COUNT", 1200, "STREAMS", "live", ">"],
            ["XDEL", "live", "1100-1"],
        )
        changes = [
            *entries("live", range(3001, 3011)),
            ["XTRIM", "live", "MINID", 100],
            ["XREADGROUP", "GROUP", "group", "second", "STREAMS", "live", ">"],
            ["XDEL", "live", "2000-1", "3005-1"],
            ["XACK", "live", "group", "5-1", "1150-1"],
            ["XCLAIM", "live", "group", "third", 0, "1000-1"],
            ["XGROUP", "DESTROY", "live", "gone"],
            ["PEXPIREAT", "live", LATER],
            ["RENAME", "successor", "replaced"],
        ]
        run, stop = move.start_until("pause")
        move.source.direct.pipeline(*changes)
        states = [stream_state(move.source, key) for key in ("live", "replaced")]
        added = move.target.calls()["xadd"]
        stop.proceed.set()
        output_of(run, status=0)
        expect_equal([stream_state(move.target, key) for key in ("live", "replaced")], states, "the streams")
        expect_equal(move.target.calls()["xadd"] - added, 10 + 3000, "the entries written in the pause")


@alone()
def test_a_rehearsal_changes_nothing_at_the_source(cell):
    with Move(cell) as move:
        move.arrange("sentinels")
        move.source.direct.must("FUNCTION", "LOAD", LIBRARY)

        def state():
            return move.source.direct.must("DEBUG", "DIGEST"), (move.source.folder / "conf").read_text(), move.quorum()

        before = state()
        expect("expected pause:" in move.migrate(), "no pause is told")
        expect_equal(state(), before, "the source")
        expect("client|pause" not in move.source.calls(), "the source was paused")
        move.source.direct.must("DEL", "key:1")
        move.migrate()
        expect_equal(move.target.direct.must("DEBUG", "DIGEST"), state()[0], "the second copy")


def kill_at(cell, victim, step):
    with Move(cell) as move:
        move.arrange("sentinels", append_only=victim in ("source", "target"))
        move.load()
        run, stop = move.start_until(step, "--pause", "4s")
        if victim == "migrate":
            run.kill()
            stop.close()
        elif victim == "instance":
            move.gates[0].process.kill()
            move.serve(is_ready=False)
        else:
            restart({"source": move.source, "target": move.target, "sentinel": move.old.sentinel}[victim])
        stop.proceed.set()
        wait_until(lambda: run.child.poll() is not None, "the run has ended")
        move.await_writes()
        move.migrate("--cutover")
        move.check_writes(allows_errors=victim not in ("migrate", "sentinel"))
        expect_equal(move.target.direct.must("DBSIZE"), 101 + len(move.writers), "the keys at the target")


@alone(step=["fence", "record"])
@thorough
def test_a_killed_run_costs_no_write(cell, step):
    kill_at(cell, "migrate", step)


@alone(victim=["migrate", "instance", "source", "target", "sentinel"], step=list(STEPS))
@thorough
def test_no_killed_process_costs_a_write(cell, victim, step):
    kill_at(cell, victim, step)


@alone(step=["disarm", "pause", "drain", "fence"])
def test_an_interrupted_run_turns_back_or_finishes(cell, step):
    with Move(cell) as move:
        move.arrange("sentinels")
        run, stop = move.start_until(step)
        run.child.terminate()
        stop.proceed.set()
        if step == "fence":
            output_of(run, status=0)
            expect("a former run" in move.migrate(), "a rehearsal claims the cutover")
        else:
            move.expect_refusal(run, "interrupted", "--abort")
            expect_equal([move.quorum(), move.source.direct.call("DEL", "key:1")], [1, 1], "the quorum and a write")


@alone(file=["absent", "unwritable"])
@thorough
def test_a_source_without_a_configuration_file_moves_only_on_request(cell, file):
    with Move(cell) as move:
        move.arrange()
        folder = move.workspace.subfolder("configuration")
        (folder / "conf").touch()
        files = [] if file == "absent" else [str(folder / "conf")]
        move.source.process.child.args = [servers.program(), *files, "--bind", HOST, "--port", str(move.source.port)]
        restart(move.source)
        folder.rename(folder.with_name("elsewhere"))
        move.load()
        move.expect_refusal(move.start("--cutover"), "--fence-until-restart")
        expect("a restart may lift the fence" in move.migrate("--cutover", "--fence-until-restart"), "there is no warning")
        move.check_writes()


@alone()
@thorough
def test_a_mistake_is_told_with_its_cure(cell):
    with Move(cell) as move:
        move.arrange()
        expect("has moves_to: old" in output_of(move.start("new"), status=64), "the right pool is not named")
        expect("mastergate migrate --help" in output_of(move.start("--pause", "5"), status=64), "the usage is another command's")
        bare = move.workspace.start([cell.scene.program, "migrate"], move.workspace.subfolder("bare"))
        expect("give --config" in output_of(bare, status=64), "the missing file is not named")


@alone(source=["sentinels", "cluster"])
def test_no_write_waits_for_a_pool_that_a_reload_has_removed(cell, source):
    with Move(cell) as move:
        old = move.servers(source)
        pools = {"new": move.servers("server").home.pool()}
        move.settings = {"pools": {"old": old.settings() if old.has_shards else old.home.pool()}, "writes.confirm": "replicas", "failover.hold": "8s"}
        gate = move.serve()
        client = move.connect()
        # The writer keeps its link. On a new one, the write would wait for the link's marker, and would rightly go to the new pool.
        client.must("WATCH", old.home.prefix)
        client.must("INCR", old.home.prefix)
        old.home.master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
        client.send("INCR", old.home.prefix)
        wait_until(lambda: old.home.master.info("clients")["blocked_clients"] != "0", "the write is at the master")
        gate.rewrite({"pools": pools})
        expect(not is_error(gate.command("RELOAD")), "the reload is refused")
        client.patience = 3
        reply = client.receive()
        expect(is_error(reply, "UNKNOWN"), f"the write gets {reply}")


@alone(cause=["stall", "unpause"])
@thorough
def test_the_fence_fails_once_writes_have_gone_on(cell, cause):
    with Move(cell) as move:
        move.arrange("sentinels")
        move.load()
        run, stop = move.start_until("fence", "--pause", "3s" if cause == "stall" else "20s")
        if cause == "unpause":
            move.source.direct.must("CLIENT", "UNPAUSE")
        move.await_writes()
        stop.proceed.set()
        expect("without a cutover" in output_of(run, status=0), "the first attempt has succeeded")
        move.check_writes()


@alone(target=["sentinels", "cluster"], step=["copy", "drain"])
@thorough
def test_a_failover_at_the_target_ends_the_run(cell, target, step):
    with Move(cell) as move:
        move.arrange("sentinels", target)

        def fail_over():
            move.new.home.replace_master()
            wait_until(lambda: move.new.home.replicas[0].info("replication")["role"] == "master", "the replica is promoted")

        move.expect_refusal(move.disturb(step, fail_over, "--pause", "3s"), "the pool new")
        expect_equal(move.quorum(), 1, "the quorum")


@alone()
@thorough
def test_a_failover_at_the_source_ends_the_run(cell):
    with Move(cell) as move:
        move.arrange("sentinels")
        move.serve()
        move.source.direct.must("SET", "text", "kept")
        move.old.settle()
        run = move.disturb("disarm", move.old.replace_master)
        expect("failover" in output_of(run, status=1), "the cause is not told")
        move.source.kill()
        move.old.await_master()
        move.source = move.old.master
        wait_until(lambda: str(move.source.port) in move.old.sentinel.direct.must("SENTINEL", "MASTER", "mymaster"), "the failover is over")
        expect_equal(move.connect().call("APPEND", "text", "!"), 5, "a write at the next master")
        move.migrate("--cutover")
        expect_equal(move.connect().call("GET", "text"), "kept!", "the value")


@alone()
@thorough
def test_the_replicas_of_the_target_confirm_the_last_round(cell):
    with Move(cell) as move:
        move.arrange(target="sentinels")
        move.expect_refusal(move.disturb("drain", move.new.home.replicas[0].process.freeze, "--pause", "1s"), "did not confirm")


@alone(event=["eviction", "target_flush", "stranger", "source_flush", "swap"])
@thorough
def test_whatever_spoils_the_copy_ends_the_run(cell, event):
    with Move(cell) as move:
        move.arrange()
        eviction = [["CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", 1], ["CONFIG", "SET", "maxmemory", 0]]
        step, server, commands, words = {
            "eviction": ("drain", move.target, eviction, "has evicted keys"),
            "target_flush": ("drain", move.target, [["FLUSHALL"]], "FLUSHALL"),
            "stranger": ("verify", move.target, [["SET", "key:7", "other"]], '"key:7" differs'),
            "source_flush": ("pause", move.source, [["FLUSHDB"]], "FLUSHDB"),
            "swap": ("pause", move.source, [["SWAPDB", 0, 1]], "SWAPDB"),
        }[event]
        move.expect_refusal(move.disturb(step, lambda: server.direct.pipeline(*commands)), words)


@alone(obstacle=["keys", "tagged_keys", "database", "functions", "rights", "sentinels", "other_run", "full"])
@thorough
def test_what_cannot_be_moved_is_refused_by_name(cell, obstacle):
    with Move(cell) as move:
        move.arrange(target="cluster" if obstacle == "database" else "server")
        if obstacle in ("tagged_keys", "functions"):
            move.settings["pools"]["old"]["moves_to"] = {"pool": "new", "hash_tag": "b", "standalone": True}
        server, command, words = {
            "keys": (move.target, ["SET", "theirs", 1], 'not empty: it has the key "theirs"'),
            "tagged_keys": (move.target, ["SET", "db3:{b}theirs", 1], 'not empty: it has the key "db3:{b}theirs"'),
            "database": (move.source, ["MOVE", "key:1", 3], "keys in database 3"),
            "functions": (move.source, ["FUNCTION", "LOAD", LIBRARY], "function library greetings"),
            "rights": (move.source, ["ACL", "SETUSER", "default", "-replicaof"], "refuses REPLICAOF"),
            "sentinels": (move.source, ["SUBSCRIBE", "__sentinel__:hello"], "sentinels watch"),
            "other_run": (move.source, ["CLIENT", "SETNAME", "mastergate-migrate"], "another migration"),
            "full": (move.source, ["CONFIG", "SET", "maxmemory", 1], "CONFIG SET maxmemory"),
        }[obstacle]
        client = server.connect()
        move.callback(client.close)
        client.must(*command)
        move.expect_refusal(move.start("--cutover"), words)
        output_of(move.start("--abort"), status=0)
        expect_equal(move.target.direct.must("DBSIZE"), int(server is move.target), "the keys at the target")


@alone(target=["same", "valkey"])
@version_dependent
def test_a_type_moves_if_the_target_restores_it(cell, target):
    with Move(cell) as move:
        if target == "same":
            move.arrange()
        else:
            arrange_redis_8_and_valkey(move)
        if is_error(move.source.direct.call("VADD", "vectors", "VALUES", 2, 1, 1, "a")):
            server_lacks("a module with a type")
        if target == "valkey":
            move.expect_refusal(move.start("--cutover", "--ignore-modules"), '"vectors" has the type vectorset')
            return
        output_of(move.disturb("pause", lambda: move.source.direct.must("VADD", "vectors", "VALUES", 2, 1, 2, "b")), status=0)
        expect_equal(move.target.direct.must("VCARD", "vectors"), 2, "the vectors")


@alone()
@thorough
def test_a_big_hot_key_is_refused_by_name(cell):
    with Move(cell) as move:
        move.arrange()
        move.source.direct.must("SETRANGE", "big", 30_000_000, "x")
        run = move.start("--cutover", "--pause", "900ms")
        for _ in range(1_000_000):
            if run.child.poll() is not None:
                break
            move.source.direct.pipeline(*[["SETBIT", "big", 0, bit] for bit in (0, 1)] * 100)
        move.expect_refusal(run, '"big"', "--pause")


@alone()
@thorough
def test_disarmed_sentinels_show_until_the_run_is_aborted(cell):
    with Move(cell) as move:
        move.arrange("sentinels")
        gate = move.serve()
        run, stop = move.start_until("pause")
        expect(eventually(lambda: "migrate --abort" in status(gate)), "the status is silent")
        output_of(move.start("--abort"), status=0)
        stop.proceed.set()
        move.expect_refusal(run, "is lost")
        expect_equal(move.quorum(), 1, "the quorum")
        expect_equal(move.target.direct.pipeline(["DBSIZE"], ["FUNCTION", "LIST"]), [0, []], "the target")
        move.migrate("--cutover")
        expect("cannot be aborted" in output_of(move.start("--abort"), status=1), "an abort after the cutover")
        expect_equal([move.quorum(), move.target.direct.must("DBSIZE")], [1001, 100], "the quorum and the keys")


@alone(step=["pause", "fence"])
@thorough
def test_an_abort_rearms_the_sentinels_of_a_dead_master_unless_that_may_be_fenced(cell, step):
    with Move(cell) as move:
        move.arrange("sentinels")
        run, stop = move.start_until(step)
        run.kill()
        stop.close()
        move.source.kill()
        output = output_of(move.start("--abort"), status=0 if step == "pause" else 1)
        expect_equal([move.quorum(), move.target.direct.must("DBSIZE")], [1 if step == "pause" else 1001, 100], "the quorum and the copy")
        expect_equal("SENTINEL SET mymaster quorum 1" in output, step == "fence", f"whether the command is in {output}")


@alone()
@thorough
def test_a_run_that_has_lost_the_source_cannot_overwrite_its_successor(cell):
    with Move(cell) as move:
        move.arrange()
        run, stop = move.start_until("copy")
        move.source.direct.must("CLIENT", "KILL", "TYPE", "normal")
        move.source.direct.must("SET", "key:1", "newer")
        move.migrate("--cutover")
        stop.proceed.set()
        output_of(run, status=1)
        expect_equal(move.target.direct.must("GET", "key:1"), "newer", "the value")


@alone()
@thorough
def test_an_instance_asks_the_target_before_it_uses_an_unfenced_source(cell):
    with Move(cell) as move:
        move.arrange()
        move.migrate("--cutover")
        move.target.direct.must("FLUSHALL")
        move.source.kill()
        move.source.start()
        move.target.process.freeze()
        gate = move.serve(is_ready=False)
        client = cell.open(gate)
        client.send("SET", "text", "new")
        wait_until(lambda: "upstream answers" in gate.log(), "the source is found")
        time.sleep(0.3)
        move.target.process.thaw()
        expect_equal(client.receive(), "OK", "the write")
        expect_equal([server.direct.must("KEYS", "*") for server in (move.source, move.target)], [[], ["text"]], "the keys")
        client.must("FUNCTION", "FLUSH")
        expect(eventually(lambda: move.target.direct.must("FUNCTION", "LIST")), "the record is not restored")


@alone()
@thorough
def test_no_client_moves_to_a_target_that_has_lost_the_copy(cell):
    with Move(cell) as move:
        move.arrange()
        gate = move.serve()
        output_of(move.disturb("fence", lambda: restart(move.target)), status=1)
        expect(eventually(lambda: "no complete copy" in status(gate)), "the status is silent")
        expect("no complete copy" in output_of(move.start("--cutover"), status=1), "the next run is silent")
        move.source.direct.must("REPLICAOF", "NO", "ONE")
        expect_equal(move.connect().call("GET", "key:1"), "value:1", "the value at the source")


@alone()
@thorough
def test_sentinels_that_the_configuration_omits_are_disarmed_too(cell):
    with Move(cell) as move, Group(cell) as group:
        move.arrange()
        move.source = group.master
        move.settings["pools"]["old"] = {"sentinel.addresses": [group.sentinels[0].address], "moves_to": "new"}
        group.sentinels[2].kill()
        move.expect_refusal(move.start("--cutover"), group.sentinels[2].address)
        group.sentinels[2].start()
        group.sentinels[2].direct.must("PING")
        move.migrate("--cutover")
        expect_equal([quorum_of(sentinel) for sentinel in group.sentinels], [1001] * 3, "the quorums")


@alone()
@thorough
def test_an_instance_that_starts_after_the_fence_completes_the_move(cell):
    with Move(cell) as move:
        move.arrange("sentinels", "cluster")
        run, stop = move.start_until("record")
        run.kill()
        stop.close()
        restart(move.source)
        move.serve()
        expect_equal(move.connect().call("DBSIZE"), 100, "the keys")


@alone()
@thorough
def test_upgrades_work_before_and_after_a_cutover(cell):
    with Move(cell) as move:
        move.arrange(target="standalone")
        move.load()

        def upgrade():
            successor = os.pidfd_open(int(move.gates[-1].admin("PUT", "/upgrade").split()[1]))
            move.callback(os.close, successor)
            move.callback(signal.pidfd_send_signal, successor, signal.SIGKILL)

        upgrade()
        # A former process stays for as long as it has a client.
        move.connect().must("PING")
        move.migrate("--cutover")
        upgrade()
        move.check_writes()


@alone()
@thorough
def test_moves_to_comes_and_goes_by_reloads(cell):
    with Move(cell) as move:
        move.arrange()
        pools = move.settings["pools"]
        move.settings = {"pools": {"old": move.old.pool()}}
        move.load()

        def reload(wanted):
            for gate in move.gates:
                gate.rewrite({"pools": wanted})
                expect(not is_error(gate.command("RELOAD")), "the reload is refused")
            move.await_writes()

        move.settings = {"pools": pools}
        reload(pools)
        move.gates[0].file.write_text("a mistake")
        move.migrate("--cutover")
        move.await_writes()
        move.source.kill()
        reload(pools)
        reload({"new": pools["new"]})
        move.check_writes()
