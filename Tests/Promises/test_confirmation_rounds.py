"""Confirmed writes at a master that is idle, full or restarted."""

import time

from clients import RESP2, is_error
from matrix import expect, expect_equal, needs_version, promise
from processes import wait_until
from servers import WATCHER
from stages import EVERY_DAY
from test_confirmed_writes import CONFIRM, await_replicas
from topologies import Cluster, OneServer, Routed


def has_own_watch(layout):
    return layout in (OneServer, Routed, Cluster)


def own_client(cell, settings=None):
    gate = cell.own_gate(CONFIRM | (settings or {}))
    await_replicas(cell, gate)
    return cell.connect(gate)


@promise(EVERY_DAY, [RESP2], where=has_own_watch)
def test_idle_proxy_changes_no_data(cell):
    master = cell.home.master
    own_client(cell).must("SET", cell.key(), 1)
    before = master.info("persistence")["rdb_changes_since_last_save"]
    time.sleep(2)
    expect_equal(master.info("persistence")["rdb_changes_since_last_save"], before, "the number of changes")
    expect_equal(master.direct.must("KEYS", "__mastergate:*watch:*"), [], "the keys of the watch")


@promise(EVERY_DAY, [RESP2], where=lambda layout: layout is OneServer)
def test_idle_watch_that_may_not_call_info_asks_calmly(cell):
    master = cell.home.master
    master.direct.must("ACL", "SETUSER", WATCHER[0], "-info")
    try:
        own_client(cell, {"redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]})
        began, before = time.monotonic(), master.calls()["role"]
        time.sleep(1)
        rate = (master.calls()["role"] - before) / (time.monotonic() - began)
        expect(rate < 50, f"{rate:.0f} ROLE a second")
    finally:
        master.direct.must("ACL", "SETUSER", WATCHER[0], "+@all")


@promise(EVERY_DAY, [RESP2], where=has_own_watch, policy=["noeviction", "volatile-lru"], rights=["+eval", "-eval"])
def test_full_master_asks_its_replicas_for_each_pop(cell, policy, rights):
    master, queue, count = cell.home.master, cell.key(), 20
    client = own_client(cell, {"redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]})
    client.must("RPUSH", queue, *range(count))
    master.direct.pipeline(["ACL", "SETUSER", WATCHER[0], rights], ["CONFIG", "SET", "maxmemory-policy", policy], ["CONFIG", "SET", "maxmemory", 1])
    try:
        assert is_error(master.direct.call("SET", cell.key("more"), 1), "OOM")
        before = cell.home.replicas[0].calls().get("replconf", 0)
        expect_equal([client.call("LPOP", queue) for _ in range(count)], [str(number) for number in range(count)], "the pops")
        # A replica that is not asked would tell its offset only once a second.
        asked = cell.home.replicas[0].calls()["replconf"] - before
        expect(asked >= count / 2, f"the replica was asked {asked} times")
    finally:
        master.direct.pipeline(["ACL", "SETUSER", WATCHER[0], "+@all"], ["CONFIG", "SET", "maxmemory", 0])


@promise(EVERY_DAY, [RESP2], where=lambda layout: layout in (OneServer, Cluster))
def test_write_that_waits_through_a_clean_restart_gets_its_reply(cell):
    needs_version(7, 0, feature="PEXPIRETIME")
    client, key, master = own_client(cell), cell.key(), cell.home.master
    client.must("SET", key, 0)
    master.direct.must("CLIENT", "PAUSE", 60_000, "WRITE")
    client.send("INCR", key)
    wait_until(lambda: master.info("clients")["blocked_clients"] != "0", "the write waits at the master")
    # Redis 7.0 crashes if a connection that has used WAIT has to wait in SHUTDOWN.
    master.forget_connection()
    master.direct.call("SHUTDOWN", "SAVE")
    master.kill()
    master.start()
    expect_equal([client.receive(), cell.stored(key)], [1, "1"], "INCR, and the value")
    cell.home.settle()
