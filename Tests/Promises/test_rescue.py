"""A master that lacks writes is not served while another server has them, and one that is cut off gets none."""

import json
import os
import shutil
import subprocess
import time

from clients import CLOSED, RESP2, is_error
from groups import Group, await_in_step, concerns
from matrix import expect, expect_equal, needs_version, promise
from processes import HOST, PATIENCE, eventually, wait_until
from selection import thorough, version_dependent
from stages import RESCUE
from topologies import OneServer


def once(layout):
    return layout is OneServer


def restart(master, *configuration, sync_delay=600):
    """As a supervisor does it. The delay keeps a busy machine from deciding the race with the replicas."""
    master.configuration += ["repl-diskless-sync yes", f"repl-diskless-sync-delay {sync_delay}", *configuration]
    master.kill()
    master.start()


def count_past_a_snapshot(group, client):
    """The snapshot has 1, and 2 is acknowledged."""
    needs_version(7, 0, feature="an offset in the master's dump")
    client.must("INCR", "count")
    group.master.direct.must("SAVE")
    client.must("INCR", "count")


def findings(gate):
    return {finding["id"]: finding for finding in json.loads(gate.admin("GET", "/status"))["findings"]}


def allow_restore(cell, gate, *flags):
    command = [cell.scene.program, "allow-restore", "--admin", f"{HOST}:{gate.admin_port}", *flags]
    subprocess.run(command, capture_output=True, timeout=PATIENCE, check=True)


def default_gate(cell, group, settings=None):
    gate = cell.own_gate({"upstream": [], "sentinel.addresses": [sentinel.address for sentinel in group.sentinels]} | (settings or {}))
    gate.await_ready()
    return gate


@promise(RESCUE, [RESP2], where=once)
@version_dependent
def test_master_that_restarts_empty_is_replaced_by_default(cell):
    with Group(cell) as group:
        group.master.direct.must("INCR", "count")
        wait_until(lambda: all(replica.direct.call("GET", "count") for replica in group.replicas), "the replicas have the write")
        client = cell.connect(default_gate(cell, group))
        (group.master.folder / "dump.rdb").unlink(missing_ok=True)
        restart(group.master)
        expect_equal([client.call("GET", "count"), group.epoch()], ["1", 1], "the value, and the number of failovers")


@promise(RESCUE, [RESP2], where=once, mistake=["address", "name"])
def test_reload_to_sentinels_that_name_no_master_is_refused(cell, mistake):
    with Group(cell) as group:
        gate = default_gate(cell, group)
        changes = {"address": {"sentinel.addresses": [f"{HOST}:{cell.home.workspace.port()}"]}, "name": {"sentinel.master_names": ["mistyped"]}}
        gate.rewrite(changes[mistake])
        reply = gate.command("RELOAD")
        expect(is_error(reply) and "no sentinel in sentinel.addresses names a master" in reply.text, f"the reload: {reply}")
        expect_equal(cell.connect(gate).call("INCR", "count"), 1, "INCR")


@promise(RESCUE, where=once)
@version_dependent
def test_master_that_is_cut_off_answers_reads_and_takes_no_write(cell):
    with Group(cell) as group:
        gate = default_gate(cell, group, {"failover.hold": "1s", "sentinel.silence_timeout": None})
        client, pinned = cell.connect(gate), cell.connect(gate, protocol=RESP2)
        client.must("SET", "key", "before")
        pinned.must("CLIENT", "TRACKING", "on")
        group.replicas[0].process.freeze()
        for sentinel in group.sentinels[1:]:
            sentinel.kill()
        wait_until(lambda: "writes-stalled" in findings(gate), "the master counts as cut off")
        gate.catch_up()
        script = ["EVAL", "return redis.call('SET', KEYS[1], 'lost')", 1, "key"]
        for command in (["SET", "key", "lost"], ["SET", "key", "x" * (3 << 20)], script):
            reply = client.call(*command)
            expect(is_error(reply) and "sentinel.on_quorum_loss: serve" in reply.text, f"{command[0]}: {reply}")
        expect("NOMASTER" in str(client.transaction(["SET", "key", "lost"])), "the transaction is not refused")
        expect(is_error(pinned.call("SET", "key", "lost"), "NOMASTER"), "a client with a link of its own is not refused")
        expect_equal(cell.connect(gate, protocol=RESP2).call("BLPOP", "jobs", 0), CLOSED, "a worker")
        expect_equal([client.call("GET", "key"), pinned.call("GET", "key")], ["before", "before"], "the reads")
        gate.rewrite({"sentinel.on_quorum_loss": "serve"})
        gate.command("RELOAD")
        expect_equal([client.call("INCR", "count"), pinned.call("INCR", "count")], [1, 2], "the writes after the reload")


@promise(RESCUE, [RESP2], where=once, start=["old snapshot", "slow loading"])
def test_restarted_master_is_replaced_once(cell, start):
    with Group(cell) as group:
        gates = [group.gate({"threads": threads}) for threads in (1, 2)]
        clients = [cell.connect(gate) for gate in gates]
        clients[1].pipeline(*[["SET", number, os.urandom(1000).hex()] for number in range(2000)])
        count_past_a_snapshot(group, clients[0])
        clients[1].must("INCR", "count")
        restart(group.master, *(["key-load-delay 500", "loading-process-events-interval-bytes 1024"] if start == "slow loading" else []))
        wait_until(lambda: any("is being replaced" in gate.log() for gate in gates), "Mastergate has noticed")
        expect_equal([client.call("GET", "count") for client in clients], ["3", "3"], "the reads")
        expect_equal([client.call("INCR", "count") for client in clients], [4, 5], "the writes")
        expect_equal(group.epoch(), 1, "the number of failovers")
        expect(not any("were lost" in gate.log() for gate in gates), "a loss is reported")
        cures = [findings(gate).get("stale-master", {}).get("cure", "") for gate in gates]
        expect(any("allow-restore" in cure for cure in cures), f"the cures: {cures}")


@promise(RESCUE, [RESP2], where=once)
@thorough
@version_dependent
def test_master_with_an_append_only_file_is_replaced_only_if_that_lacks_writes(cell):
    needs_version(7, 0, feature="markers")
    with Group(cell, append_only=True) as group:
        gate = group.gate()
        client = cell.connect(gate)
        client.must("SELECT", 3)
        client.must("INCR", "count")
        restart(group.master, sync_delay=1)
        expect_equal([client.call("INCR", "count"), group.epoch()], [2, 0], "the count, and the number of failovers")
        await_in_step(gate, group.replicas)
        (log,) = group.master.folder.glob("appendonlydir/*.incr.aof")
        size = log.stat().st_size
        client.must("INCR", "count")
        group.master.kill()
        os.truncate(log, size)
        restart(group.master)
        expect_equal([client.call("INCR", "count"), group.epoch()], [4, 1], "the count, and the number of failovers")


@promise(RESCUE, [RESP2], where=once, permit=["given", "revoked"])
@thorough
def test_one_instance_allows_a_restore_for_all(cell, permit):
    with Group(cell) as group:
        told, other = (group.gate({"threads": threads}) for threads in (1, 2))
        client = cell.connect(other)
        count_past_a_snapshot(group, client)
        backup = shutil.copy(group.master.folder / "dump.rdb", group.master.folder / "backup")
        allow_restore(cell, told)
        if permit == "revoked":
            allow_restore(cell, told, "--revoke")
        # The replicas have the permit when they have this write.
        client.must("INCR", "count")
        group.master.direct.must("SAVE")
        shutil.copy(backup, group.master.folder / "dump.rdb")
        restart(group.master, sync_delay=1)
        expected = [2, 0] if permit == "given" else [4, 1]
        expect_equal([client.call("INCR", "count"), group.epoch()], expected, "the count, and the number of failovers")


@promise(RESCUE, [RESP2], where=once)
@thorough
def test_writes_that_stand_still_for_a_detached_replica_are_a_finding(cell):
    with Group(cell) as group:
        gate, detached = group.gate(), group.replicas[1]
        detached.direct.must("REPLICAOF", "NO", "ONE")
        finding = eventually(lambda: findings(gate).get("writes-stalled"))
        expect_equal([finding["server"], finding["severity"]], [detached.address, "critical"], "the finding")
        expect("stop its process" in finding["cure"], f"the cure: {finding['cure']}")
        detached.kill()
        expect(eventually(lambda: "writes-stalled" not in findings(gate)), "the finding stays")
        expect_equal(cell.connect(gate).call("INCR", "count"), 1, "INCR")


@promise(RESCUE, [RESP2], where=once)
def test_instance_that_starts_after_the_restart_rescues_too(cell):
    with Group(cell) as group:
        former = group.gate()
        count_past_a_snapshot(group, cell.connect(former))
        cell.scene.stop_gates(cell.name)
        restart(group.master)
        expect_equal(cell.connect(cell.own_gate(former.settings)).call("GET", "count"), "2", "GET")


@promise(RESCUE, [RESP2], where=once)
def test_replicas_that_the_sentinels_do_not_list_are_promoted(cell):
    with Group(cell) as group:
        for replica in group.replicas:
            replica.direct.must("CONFIG", "SET", "replica-announced", "no")
        wait_until(lambda: not any(sentinel.direct.must("SENTINEL", "REPLICAS", "mymaster") for sentinel in group.sentinels), "none is listed")
        client = cell.connect(group.gate())
        count_past_a_snapshot(group, client)
        restart(group.master)
        expect_equal(client.call("INCR", "count"), 3, "INCR")


@promise(RESCUE, [RESP2], where=once)
def test_promotion_of_a_replica_that_was_cut_off_is_undone(cell):
    with Group(cell, priorities=(1, 50)) as group:
        stale, current = group.replicas
        idle, busy = (group.gate({"threads": threads}) for threads in (1, 2))
        client = cell.connect(busy)
        for name, value in [("masterauth", "wrong"), ("repl-diskless-sync", "yes"), ("repl-diskless-sync-delay", 600)]:
            stale.direct.must("CONFIG", "SET", name, value)
        stale.direct.must("CLIENT", "KILL", "TYPE", "master")
        expect_equal(client.call("INCR", "count"), 1, "INCR")
        await_in_step(idle, [current])
        group.sentinels[0].fail_over()
        wait_until(lambda: all(f'new="{stale.address}' in gate.log() for gate in (idle, busy)), "the stale replica is the master")
        expect_equal(cell.connect(idle).call("GET", "count"), "1", "the read at an instance that has not written")
        expect_equal(client.call("INCR", "count"), 2, "the next INCR")
        expect("were lost" not in busy.log(), "a loss is reported")


@promise(RESCUE, [RESP2], where=once)
def test_replicas_keep_their_data_during_a_rescue_which_leaves_nothing_behind(cell):
    with Group(cell) as group:
        gate = group.gate()
        count_past_a_snapshot(group, cell.connect(gate))
        for sentinel in group.sentinels:
            sentinel.direct.must("SENTINEL", "SET", "mymaster", "rename-command", "SLAVEOF", "promotes-nobody")
        restart(group.master, sync_delay=3)
        time.sleep(6)
        expect_equal([replica.direct.call("GET", "count") for replica in group.replicas], ["2", "2"], "the replicas' values")
        cell.scene.stop_gates(cell.name)
        expect(eventually(lambda: all(replica.follows(group.master) for replica in group.replicas)), "the replicas are still kept away")
        expect_equal(group.master.direct.call("INCR", "count"), 2, "a direct write")


@promise(RESCUE, [RESP2], where=once, cause=["serve is set", "no replica is left", "sentinels refuse"])
def test_stale_master_is_served_and_reported_if_it_is_not_replaced(cell, cause):
    with Group(cell) as group:
        gate = group.gate({"failover.empty_master": "serve"} if cause == "serve is set" else {})
        client = cell.connect(gate)
        count_past_a_snapshot(group, client)
        for replica in group.replicas if cause == "no replica is left" else []:
            replica.kill()
        for sentinel in group.sentinels if cause == "sentinels refuse" else []:
            sentinel.direct.must("ACL", "SETUSER", "default", "-sentinel|failover")
        restart(group.master)
        expect(eventually(lambda: "acknowledged writes were lost" in gate.log()), "the loss is not reported")
        expect_equal([client.call("GET", "count"), group.epoch()], ["1", 0], "the value, and the number of failovers")
        reason = {"no replica is left": "no replica that can take over has the former data", "sentinels refuse": "the failover is refused"}.get(cause)
        expect(reason in gate.log() if reason else "is being replaced" not in gate.log(), "the log gives no reason, or a wrong one")


@promise(RESCUE, [RESP2], where=once)
def test_master_that_takes_no_new_connection_is_not_taken_for_restarted(cell):
    with Group(cell) as group:
        gate, direct = group.gate(), group.master.direct
        client = cell.connect(gate)
        client.must("SET", "key", 1)
        client.must("GET", "key")
        direct.must("CONFIG", "SET", "slowlog-log-slower-than", 0)
        direct.must("CONFIG", "SET", "slowlog-max-len", 100_000)
        client.must("SET", "key", 2)
        watch = next(entry[4] for entry in direct.must("SLOWLOG", "GET", 100_000) if "watch:" in str(entry[3]))
        direct.must("CONFIG", "SET", "maxclients", 1)
        direct.must("CLIENT", "KILL", watch)
        wait_until(lambda: group.master.info("stats")["rejected_connections"] != "0", "the watch is refused")
        expect_equal(client.call("GET", "key"), "2", "GET")


@promise(RESCUE, [RESP2], where=once)
def test_leader_goes_on_serving_a_full_master_that_it_cannot_watch(cell):
    with Group(cell) as group:
        source = {"upstream": [], "sentinel.addresses": [sentinel.address for sentinel in group.sentinels]}
        gate = cell.own_gate(source | {"failover.leader": "mastergate", "failover.hold": "2s", "redis.client_name": "link"})
        client, direct = cell.connect(gate), group.master.direct
        client.must("SET", "key", 1)
        # The next survey tells how far the master has come.
        time.sleep(2)
        direct.must("CONFIG", "SET", "maxclients", 1)
        for line in direct.must("CLIENT", "LIST", "TYPE", "normal").splitlines():
            if " name= " in line:
                direct.must("CLIENT", "KILL", "ID", line.split()[0].removeprefix("id="))
        wait_until(lambda: int(group.master.info("stats")["rejected_connections"]) > 2, "the watch is refused")
        expect_equal(client.call("INCR", "key"), 2, "INCR")


@promise(RESCUE, [RESP2], where=once)
def test_race_with_the_replicas_is_named_beforehand(cell):
    with Group(cell) as group:
        hasty = group.gate()
        expect(eventually(lambda: "with repl-diskless-sync no" in concerns(hasty)), f"the concerns: {concerns(hasty)}")
        group.master.direct.must("CONFIG", "SET", "repl-diskless-sync", "yes")
        sound = group.gate({"threads": 2})
        expect("diskless" not in concerns(sound) and "restarts empty" not in concerns(sound), f"the concerns: {concerns(sound)}")
