"""`mastergate migrate` looks before its irreversible step, and believes no record that the servers contradict."""

from typing import Any

import pytest
from clients import RESP2, is_error
from groups import Group
from matrix import Cell, expect, expect_equal, needs_version, promise
from migrations import Move, output_of, restart
from processes import eventually, wait_until
from selection import thorough, version_dependent
from servers import Sentinel
from stages import CALM
from topologies import OneServer

LIBRARY = "#!lua name=greetings\nredis.register_function('greet', function() return '%s' end)"


def alone(**variants: list[str]) -> Any:
    """These promises need two sets of servers, so each starts its own."""
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


@pytest.fixture(autouse=True)
def recent_server() -> None:
    needs_version(7, 0, feature="a migration")


def libraries(move: Move) -> list[str]:
    return sorted(library[1] for library in move.target.direct.must("FUNCTION", "LIST"))


def make_record_one_of_0_4_0(move: Move, state: str) -> None:
    name = min((name for name in libraries(move) if name.startswith("mastergate")), key=len)
    move.target.direct.must("FUNCTION", "FLUSH")
    move.target.direct.must("FUNCTION", "LOAD", f"#!lua name={name}\nredis.register_function('{name}_{state}', function() end)")


@alone()
@version_dependent
def test_a_cutover_stops_until_each_lack_of_the_target_is_overridden(cell: Cell) -> None:
    with Move(cell) as move:
        move.needs_no_follower = False
        move.arrange()
        move.target.configuration += ["databases 2", 'rename-command LPOS ""']
        move.target.kill()
        move.target.start()
        move.target.direct.must("PING")
        move.settings["pools"]["alias"] = {"servers": [f"localhost:{move.source.port}"]}
        client = move.source.connect()
        move.callback(client.close)
        move.source.direct.must("ACL", "SETUSER", "billing", "on", ">secret", "~*", "&*", "+@all")
        move.source.direct.must("CONFIG", "SET", "notify-keyspace-events", "Ex")
        client.pipeline(["AUTH", "billing", "secret"], ["SELECT", 5], ["LPOS", "list", "a"], ["SUBSCRIBE", "__keyevent@0__:expired"])
        causes = {
            "--ignore-followers": "no instance",
            "--ignore-pools": "the pool alias",
            "--ignore-users": "the user billing",
            "--ignore-databases": "database 5",
            "--ignore-key-events": "notify-keyspace-events",
            "--ignore-modules": "LPOS",
        }
        move.expect_refusal(move.start("--cutover"), *causes, *causes.values())
        output = move.migrate("--cutover", *causes)
        expect(all(cause in output for cause in causes.values()), f"a warning is missing: {output}")


@alone(lack=["rights_under_tag", "password", "default_password", "late_client", "unused_user"])
@thorough
def test_the_users_of_clients_must_work_at_the_target(cell: Cell, lack: str) -> None:
    with Move(cell) as move:
        move.arrange(target="tag" if lack == "rights_under_tag" else "server")
        move.source.direct.must("ACL", "SETUSER", "billing", "on", ">secret", "~key:*", "+@all")
        if lack in ("rights_under_tag", "password"):
            move.target.direct.must("ACL", "SETUSER", "billing", "on", ">other" if lack == "password" else ">secret", "~key:*", "+@all")
        if lack == "default_password":
            for name, server in [("old", move.source), ("new", move.target)]:
                server.direct.must("CONFIG", "SET", "requirepass", name)
                move.settings["pools"][name] |= {"password": name}
        move.serve()

        def log_in() -> None:
            move.connect().pipeline(["AUTH", "billing", "secret"], ["GET", "key:1"])

        if lack == "unused_user":
            output = move.migrate("--cutover")
            expect("warning: the user billing does not exist" in output, output)
        elif lack == "late_client":
            move.expect_refusal(move.disturb("verify", log_in), "the user billing, which does not exist")
        elif lack == "default_password":
            move.expect_refusal(move.start("--cutover"), "the user default, which has other passwords")
        else:
            log_in()
            expect("clients will work after the cutover: no" in move.migrate(), "the rehearsal says yes")
            move.expect_refusal(move.start("--cutover"), "has other passwords" if lack == "password" else "{b}key:any-name")


@alone()
@thorough
def test_an_instance_follows_however_it_spells_the_source(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange()
        written = move.settings["pools"]
        alias = written | {"old": written["old"] | {"servers": [f"localhost:{move.source.port}"]}}
        move.settings = {"pools": alias}
        move.serve()
        both = written | {"old": written["old"] | {"servers": [move.source.address, f"localhost:{move.source.port}"]}}
        move.migrate()
        move.settings = {"pools": both}
        expect("will follow: 1" in move.migrate("--cutover"), "the instance is not counted")
        expect_equal(move.connect().call("APPEND", "key:1", "!"), 8, "a write after the cutover")
        move.source.kill()
        move.settings = {"pools": alias}
        move.serve()
        expect_equal(move.connect().call("GET", "key:1"), "value:1!", "the value at an instance that starts without the source")


@alone(proof=["emptied_target", "lifted_fence", "source_in_use"])
@version_dependent
def test_the_record_of_an_undone_cutover_misleads_nobody(cell: Cell, proof: str) -> None:
    with Move(cell) as move:
        move.arrange()
        move.migrate("--cutover")
        move.source.direct.pipeline(["REPLICAOF", "NO", "ONE"], ["SET", "key:1", "newer"])
        if proof != "lifted_fence":
            make_record_one_of_0_4_0(move, "moved")
        if proof == "emptied_target":
            move.target.direct.must("FLUSHALL")
        pools = move.settings["pools"]
        if proof == "source_in_use":
            move.settings = {"pools": {"old": move.old.pool()}}
        gate = move.serve()
        move.settings = {"pools": pools}
        gate.rewrite(move.settings)
        expect(not is_error(gate.command("RELOAD")), "the reload is refused")
        expect(eventually(lambda: "cutover that was undone" in gate.log()), "the log is silent")
        expect_equal(move.connect().call("GET", "key:1"), "newer", "the value before the second attempt")
        if proof != "emptied_target":
            move.expect_refusal(move.start("--cutover"), "has lost its fence", "empty it")
            expect_equal(move.target.direct.must("DBSIZE"), 100, "the keys that clients have had")
            move.target.direct.must("FLUSHALL")
        move.migrate("--cutover")
        expect_equal(move.connect().call("APPEND", "key:1", "!"), 6, "a write after the second attempt")
        expect_equal(move.target.direct.must("GET", "key:1"), "newer!", "the value at the target")


@alone()
@thorough
def test_clients_stay_at_the_target_when_the_source_restarts_with_its_data_and_no_fence(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange(target="standalone", append_only=True)
        move.serve()
        move.migrate("--cutover")
        move.connect().must("SET", "key:1", "newer")
        move.source.kill()
        move.source.start()
        wait_until(lambda: move.source.direct.call("GET", "key:1") == "value:1", "the source has loaded its data")
        move.serve()
        expect_equal(move.connect().call("GET", "key:1"), "newer", "the value at a new instance")
        for flag in ("--cutover", "--abort"):
            move.expect_refusal(move.start(flag), "instances serve their clients from there")


@alone()
def test_target_is_not_called_empty_before_its_last_master_is_asked(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange(target="standalone", append_only=True)
        move.serve()
        move.migrate("--cutover")
        move.connect().must("SET", "key:1", "newer")
        move.source.kill()
        move.source.start()
        wait_until(lambda: move.source.direct.call("GET", "key:1") == "value:1", "the source has loaded its data")
        keyless = move.new.bare.master
        for server in (move.source, move.target):
            server.process.freeze()
        # No timer asks the target anew between the following steps.
        move.settings["redis.probe_interval"] = "5s"
        gate = move.serve(is_ready=False)
        wait_until(lambda: f"{keyless.address}=" in gate.log(), "a master without the keys is known")
        keyless.process.freeze()
        move.source.process.thaw()
        wait_until(lambda: "upstream answers" in gate.log(), "the known masters are asked for the record")
        move.target.process.thaw()
        wait_until(lambda: f"{move.target.address}=" in gate.log(), "the master with the keys is known")
        keyless.process.thaw()
        expect_equal(move.connect().call("GET", "key:1"), "newer", "the value at a new instance")


@alone()
@thorough
def test_an_emptied_copy_completes_no_cutover(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange()
        run, stop = move.start_until("record")
        run.kill()
        stop.close()
        move.target.direct.must("FLUSHALL")
        gate = move.serve(is_ready=False)
        expect(eventually(lambda: "no complete copy" in gate.log()), "the log is silent")
        expect("no complete copy" in output_of(move.start("--cutover"), status=1), "the run is silent")


@alone(stranger=["new_key", "new_value", "after_flush", "beside_0_4_0"])
@version_dependent
def test_no_run_removes_what_others_have_written(cell: Cell, stranger: str) -> None:
    with Move(cell) as move:
        move.arrange()
        move.source.direct.must("FUNCTION", "LOAD", LIBRARY % "hello")
        move.migrate()
        if stranger == "beside_0_4_0":
            make_record_one_of_0_4_0(move, "copying")
        if stranger == "after_flush":
            move.target.direct.must("FLUSHALL")
        key = "key:1" if stranger in ("new_value", "after_flush") else "theirs"
        move.target.direct.pipeline(["SET", key, "theirs"], ["FUNCTION", "LOAD", "REPLACE", LIBRARY % "theirs"])
        before = move.target.direct.must("DEBUG", "DIGEST")
        move.expect_refusal(move.start("--cutover"), f'"{key}"')
        output_of(move.start("--abort"), status=0 if stranger == "after_flush" else 1)
        expect_equal(move.target.direct.must("DEBUG", "DIGEST"), before, "the target's keys")
        move.target.direct.must("DEL", key)
        move.migrate("--abort")
        expect_equal([move.target.direct.must("DBSIZE"), libraries(move)], [0, ["greetings"]], "what is left without that key")


@alone()
@thorough
def test_a_copy_is_still_known_after_a_restart_of_the_target(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange(append_only=True)
        move.source.direct.pipeline(["SADD", "set", *(f"m{number}" for number in range(1500))], ["HSET", "hash", *range(3000)])
        move.migrate()
        restart(move.target)
        move.migrate("--abort")
        expect_equal([move.target.direct.must("DBSIZE"), libraries(move)], [0, []], "the target")


@alone()
def test_a_stray_sentinel_does_not_choose_the_source(cell: Cell) -> None:
    with Group(cell, priorities=()) as ours, Move(cell) as move:
        move.arrange()
        ours.master.direct.must("SET", "ours", 1)
        move.source.direct.must("SET", "theirs", 1)
        stray = Sentinel(move.workspace, "mymaster", move.source, [])
        stray.configuration.append("sentinel config-epoch mymaster 7")
        stray.start()
        move.callback(stray.kill)
        stray.direct.must("PING")
        addresses = [sentinel.address for sentinel in (stray, *ours.sentinels)]
        move.settings["pools"]["old"] = {"sentinel": {"addresses": addresses, "master_name": "mymaster"}, "moves_to": "new"}
        move.migrate()
        expect_equal(move.target.direct.must("MGET", "ours", "theirs"), ["1", None], "the copies")


@alone()
@thorough
def test_a_large_stream_is_not_said_to_change_with_the_groups_of_another(cell: Cell) -> None:
    with Move(cell) as move:
        move.arrange()
        move.source.direct.must("EVAL", "for i = 1, 14000 do redis.call('xadd', KEYS[1], '*', 'text', string.rep('x', 2000)) end", 1, "audit")
        move.source.direct.must("XGROUP", "CREATE", "jobs", "group", "$", "MKSTREAM")
        run = move.start("--pause", "3s")
        wait_until(
            lambda: move.source.direct.call("XREADGROUP", "GROUP", "group", "c", "STREAMS", "jobs", ">") or run.child.poll() is not None, "it ends"
        )
        output_of(run, status=0)
        expect_equal(move.target.direct.must("XLEN", "audit"), 14000, "the length of the copy")
