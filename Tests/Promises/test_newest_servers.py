"""What the newest Redis and Valkey do otherwise than their predecessors."""

import contextlib
import re
import time

import servers
from clients import is_error
from clinic import Clinic, alone
from gate import Gate
from matrix import expect, expect_equal, needs_version, server_lacks
from processes import eventually, wait_until
from selection import version_dependent
from servers import PASSWORD

AS_REDIS = ["CONFIG", "SET", "extended-redis-compatibility", "yes"]


def connect(clinic, settings, login=None):
    clinic.gate = Gate(clinic.workspace, clinic.cell.scene.program, clinic.settings | settings, [login])
    clinic.gate.await_ready()
    return contextlib.closing(clinic.gate.client())


def hits(gate):
    return sum(map(int, re.findall(r"^mastergate_cache_reads_total.*hit.* (\d+)$", gate.admin("GET", "/metrics"), re.MULTILINE)))


def await_hit(clinic, client, *read):
    before = hits(clinic.gate)
    wait_until(lambda: client.must(*read) and hits(clinic.gate) > before, "a read is answered from memory")


@alone()
@version_dependent
def test_cache_notices_changes_of_keys_that_its_own_user_may_not_read(cell):
    with Clinic(cell) as clinic:
        server = clinic.admit("server").master.direct
        server.must("ACL", "SETUSER", "proxy", "on", f">{PASSWORD}", "~config:open", "+@all")
        server.must("MSET", "config:open", "old", "config:price", "old")
        with connect(clinic, {"redis.user": "proxy", "redis.password": PASSWORD, "cache.keys": ["config:*"]}, servers.WRITER) as client:
            await_hit(clinic, client, "GET", "config:open")
            if servers.version() < (8, 10):
                await_hit(clinic, client, "GET", "config:price")
            expect_equal([client.call("GET", "config:price") for _ in range(3)], ["old"] * 3, "the reads")
            server.must("SET", "config:price", "new")
            expect(eventually(lambda: client.call("GET", "config:price") == "new", 5), "the old value stays")


@alone(kind=["hash", "set"])
@version_dependent
def test_cache_asks_the_server_whether_parts_of_a_key_expire(cell, kind):
    """Valkey is asked under the name and version of a Redis in which nothing of that kind expires."""
    fill, expire, reads = {
        "hash": (["HSET", "key", "a", 1, "b", 1], ["HPEXPIRE", "key", 700, "FIELDS", 1, "b"], [["HKEYS", "key"], ["HVALS", "key"]]),
        "set": (["SADD", "key", "a", "b"], ["SPEXPIRE", "key", 700, "MEMBERS", 1, "b"], [["SMEMBERS", "key"], ["SMISMEMBER", "key", "a", "b"]]),
    }[kind]
    with Clinic(cell) as clinic:
        server = clinic.admit("server").master.direct
        server.call(*AS_REDIS)
        server.must(*fill)
        server.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        with connect(clinic, {"cache.keys": ["key"]}) as client:
            await_hit(clinic, client, *reads[0])
            if is_error(client.call(*expire)):
                return await_hit(clinic, client, *reads[1])
            for read in reads * 2:
                client.must(*read)
            time.sleep(0.71)
            expect_equal([client.call(*read) for read in reads], [server.call(*read) for read in reads], "the replies")


@alone()
@version_dependent
def test_nested_transaction_ends_as_at_a_valkey_that_calls_itself_redis(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("cluster")
        for shard in clinic.layout.shards:
            if is_error(shard.master.direct.call(*AS_REDIS)):
                server_lacks("extended-redis-compatibility")
        commands = [["MULTI"], ["SET", clinic.kept, "data"], ["MULTI"], ["EXEC"]]
        with connect(clinic, {}) as client:
            expected = home.master.direct.pipeline(*commands)
            expect(eventually(lambda: client.pipeline(*commands)[-1] == expected[-1]), f"EXEC does not get {expected[-1]}")


@alone()
def test_worker_in_a_blocking_command_that_only_the_server_knows_follows_a_planned_failover(cell):
    needs_version(7, 0, feature="a flag for blocking commands in COMMAND")
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels", renamed=[("BLMOVE", "BTAKE")])
        with connect(clinic, {}) as worker, contextlib.closing(clinic.gate.client()) as producer:
            worker.send("BTAKE", "jobs", "busy", "LEFT", "RIGHT", 0)
            wait_until(lambda: home.master.info("clients")["blocked_clients"] == "1", "the worker waits")
            wait_until(lambda: "flags=b" in producer.must("CLIENT", "LIST"), "Mastergate has learned the command")
            wait_until(lambda: not is_error(clinic.gate.command("FAILOVER")), "the failover has succeeded")
            producer.must("RPUSH", "jobs", "job")
            expect_equal(worker.receive(), "job", "the worker's reply")


@alone()
@version_dependent
def test_lost_connections_pin_no_scripts_of_a_user_without_info(cell):
    needs_version(7, 0, feature="statistics of subcommands")
    with Clinic(cell) as clinic:
        master = clinic.admit("server", password=PASSWORD).master
        master.direct.must("ACL", "SETUSER", "shop", "on", f">{PASSWORD}", "~*", "+@all", "-@dangerous")
        with connect(clinic, {"redis.password": None}, ("shop", PASSWORD)) as client:
            digests = []
            for number in range(20):
                client.must("EVAL", f"return {number}", 0)
                digests.append(client.must("EVAL", "return redis.sha1hex(ARGV[1])", 0, f"return {number}"))
            wait_until(lambda: master.calls().get("script|load") == 1, "the server is marked")
            for is_emptied in (False, True):
                if is_emptied:
                    master.direct.must("SCRIPT", "FLUSH")
                master.direct.must("CLIENT", "KILL", "TYPE", "normal")
                wait_until(lambda: client.call("EVALSHA", digests[7], 0) == 7, "the script runs")
                expect_equal(master.calls()["script|load"] > 1, is_emptied, "whether scripts were loaded")
