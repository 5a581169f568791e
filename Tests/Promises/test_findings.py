"""Each finding appears when a real set-up is broken, and goes with its cure."""

import json
import time

from clients import is_error
from clinic import Clinic, alone
from groups import Group
from matrix import expect, expect_equal
from migrations import restart
from processes import HOST, eventually, wait_until
from selection import thorough
from servers import PASSWORD, WATCHER, WRITER

KINDS = ["sentinels", "cluster"]
# The setting that breaks a master, and the severity.
MISCONFIGURATIONS = {
    "min-replicas": ("min-replicas-to-write", 2, "critical"),
    "no-persistence": ("save", "", "notice"),
    "masterauth": ("masterauth", "", "warning"),
}


@alone()
def test_sound_set_up_has_no_warning_and_stays_unchanged(cell):
    with Clinic(cell) as clinic, Group(cell) as group:
        clinic.settings = {"sentinel.addresses": [group.sentinels[0].address], "writes.confirm": "replicas"}
        expect(eventually(lambda: clinic.doctor().returncode == 0), clinic.doctor().stdout)
        pool = json.loads(clinic.doctor("--json").stdout)["pools"][0]
        expect_equal((len(pool["sentinels"]), len(pool["masters"][0]["replicas"]), pool["failover_ms"]), (3, 2, 602000), "the topology")
        expect_equal(group.master.info("persistence")["rdb_changes_since_last_save"], "0", "the writes")


@alone(kind=KINDS)
def test_misconfigured_servers(cell, kind):
    with Clinic(cell) as clinic:
        home = clinic.admit(kind, password=PASSWORD)
        for name, (setting, value, severity) in MISCONFIGURATIONS.items():
            home.master.direct.must("CONFIG", "SET", setting, value)
            clinic.cure(clinic.sees(name, severity, home.master), home.master)
        home.master.direct.must("CONFIG", "SET", "maxmemory", 1000)
        clinic.sees("maxmemory", "critical", home.master)
        expect_equal(clinic.doctor().returncode, 2, "the exit status")
        home.master.direct.must("CONFIG", "SET", "maxmemory", "1gb")
        clinic.sees_no("maxmemory")
        setting, barring, curing = ("replica-priority", 0, 100) if kind == "sentinels" else ("cluster-replica-no-failover", "yes", "no")
        home.replicas[0].direct.must("CONFIG", "SET", setting, barring)
        expect(f"SET {setting} {curing}" in clinic.sees("no-replica", "warning", home.master)["cure"], "the cure is another one")
        home.replicas[0].direct.must("CONFIG", "SET", setting, curing)
        clinic.sees_no("no-replica", home.master)


@alone(kind=KINDS)
def test_logins_and_rights(cell, kind):
    with Clinic(cell) as clinic:
        home = clinic.admit(kind)
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1], "redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}
        for server, name, severity in [(home.master, "password-refused", "critical"), (home.replicas[0], "user-missing", "warning")]:
            server.direct.must("ACL", "SETUSER", WRITER[0], "resetpass")
            clinic.sees(name, severity, server)
            server.direct.must("ACL", "SETUSER", WRITER[0], f">{WRITER[1]}")
            clinic.sees_no(name)
        clinic.settings["writes.confirm"] = "replicas"
        home.master.direct.must("ACL", "SETUSER", WATCHER[0], "-wait", "-config")
        clinic.sees("not-checked", "unchecked")
        clinic.cure(clinic.sees("rights-missing", "warning", home.master), home.master)
        clinic.sees_no("not-checked")


@alone()
def test_replica_in_place_of_the_master_and_forgotten_password(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels", password=PASSWORD)
        clinic.settings = {"upstream": [home.replicas[0].address]}
        expect("redis.password" in clinic.sees("not-checked", "unchecked")["cure"], "the cure is another one")
        clinic.settings["redis.password"] = PASSWORD
        clinic.sees("no-master", "critical", home.replicas[0])
        clinic.settings["upstream"].append(home.master.address)
        clinic.sees_no("no-master")


@alone()
def test_failed_save(cell):
    with Clinic(cell) as clinic:
        master = clinic.admit("server").master
        (master.folder / "dump.rdb").mkdir()
        master.direct.pipeline(["CONFIG", "SET", "save", "3600 1"], ["BGSAVE"])
        wait_until(lambda: is_error(master.direct.call("PING"), "MISCONF"), "the save has failed")
        finding = clinic.sees("save-failed", "critical")
        (master.folder / "dump.rdb").rmdir()
        clinic.cure(finding, master)


@alone()
def test_slow_paused_dead_and_loading_master(cell):
    with Clinic(cell) as clinic:
        master = clinic.admit(
            "server", configuration=["lua-time-limit 1", "key-load-delay 100000", "loading-process-events-interval-bytes 1024", "rdbcompression no"]
        ).master
        gate = clinic.serve()
        script = master.connect()
        clinic.callback(script.close)
        script.send("EVAL", "for i = 1, 1e11 do end", 0)
        clinic.cure(clinic.sees("slow-master", "warning"), master)
        gate.command("PAUSE")
        clinic.sees("paused", "warning")
        gate.command("RESUME")
        clinic.sees_no("paused")
        master.direct.pipeline(["DEBUG", "POPULATE", 1000, "key", 2000], ["SAVE"])
        master.kill()
        clinic.sees("no-master", "critical")
        master.start()
        clinic.sees("loading", "critical")
        master.direct.must("CONFIG", "SET", "key-load-delay", 0)
        clinic.sees_no("loading")
        clinic.sees_no("no-master")


@alone()
def test_cluster_that_serves_nothing_is_red(cell):
    with Clinic(cell) as clinic:
        clinic.admit("cluster")
        gate = clinic.serve()
        clinic.layout.bare.master.kill()
        clinic.sees("slots-unserved", "critical")
        expect_equal(json.loads(gate.admin("GET", "/?format=json"))["state"], "unavailable", "the state")
        expect('id="slots-unserved",severity="critical"} 1' in gate.admin("GET", "/metrics"), "the metric is missing")
        clinic.layout.bare.master.start()
        clinic.sees_no("slots-unserved")


@alone()
def test_misconfigured_sentinel(cell):
    with Clinic(cell) as clinic:
        sentinel = clinic.admit("sentinels", password=PASSWORD).sentinel
        clinic.sees("few-voters", "notice")
        for name, quorum in [("no-quorum", 2), ("sentinels-disarmed", 1001)]:
            sentinel.direct.must("SENTINEL", "SET", "mymaster", "quorum", quorum)
            clinic.sees(name, "warning")
            expect_equal(clinic.doctor().returncode, 1, "the exit status")
            sentinel.direct.must("SENTINEL", "SET", "mymaster", "quorum", 1)
            clinic.sees_no(name)
        sentinel.direct.must("SENTINEL", "SET", "mymaster", "auth-pass", "")
        restart(sentinel)
        clinic.cure(clinic.sees("sentinel-blind", "warning"), sentinel)


@alone()
@thorough
def test_frozen_and_dead_sentinel(cell):
    with Clinic(cell) as clinic, Group(cell) as group:
        *others, victim = group.sentinels
        clinic.settings = {"sentinel.addresses": [sentinel.address for sentinel in others]}
        victim.process.freeze()
        clinic.sees("sentinel-down", "warning", victim)
        # A sentinel enters TILT mode after it has stood still for two seconds.
        time.sleep(2)
        victim.process.thaw()
        clinic.sees("sentinel-tilt", "warning", victim)
        restart(victim)
        clinic.sees_no("sentinel-tilt")
        clinic.sees_no("sentinel-down")
        victim.kill()
        clinic.cure(clinic.sees("dead-sentinels", "warning"), *others)


@alone(kind=KINDS)
def test_replica_out_of_reach_or_dead(cell, kind):
    with Clinic(cell) as clinic:
        home = clinic.admit(kind)
        replica = home.replicas[0]
        clinic.settings["redis.address_map"] = [f"{replica.address}={HOST}:{clinic.workspace.port()}"]
        clinic.sees("address-unreachable", "warning", replica)
        del clinic.settings["redis.address_map"]
        clinic.sees_no("address-unreachable")
        clinic.settings["writes.confirm"] = "replicas"
        clinic.sees("confirmation-limited", "notice", home.master)
        home.stop_replication()
        clinic.sees("replica-down", "notice", replica)
        clinic.sees("writes-unprotected", "critical", home.master)
        home.allow_replication()
        clinic.sees_no("replica-down")
        clinic.sees_no("writes-unprotected", home.master)


@alone()
def test_failover_to_a_server_without_the_user_needs_force(cell):
    with Clinic(cell) as clinic:
        replica = clinic.admit("sentinels").replicas[0]
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1], "redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}
        replica.direct.must("ACL", "DELUSER", WRITER[0])
        failover = ["failover", "--admin", f"{HOST}:{clinic.serve().admin_port}"]
        clinic.sees("user-missing", "warning")
        expect("--force" in clinic.run(*failover).stderr, "the failover is not refused")
        expect(eventually(lambda: clinic.run(*failover, "--force").returncode == 0), "the forced failover fails")


@alone()
@thorough
def test_stuck_mirror(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("server")
        mirror = clinic.servers("server").home
        clinic.settings = {"pools": {"home": home.pool(), "copy": mirror.pool()}, "routes": [{"pool": "home", "mirrors": [{"pool": "copy"}]}]}
        clinic.serve()
        mirror.master.process.freeze()
        client = clinic.connect()
        for _ in range(1000):
            client.must("SET", "key", "x" * 50_000)
        clinic.sees("mirror-stuck", "warning")
        mirror.master.process.thaw()
        clinic.sees_no("mirror-stuck")
