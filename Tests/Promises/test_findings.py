"""Each source of evidence reaches the findings from real servers. Tests/DiagnosisTests has the rules, one by one."""

import json
import re
import time

from clients import is_error
from clinic import Clinic, alone, quotes
from groups import Group
from matrix import expect, expect_equal, needs_version
from migrations import restart
from processes import HOST, eventually, wait_until
from selection import thorough
from servers import PASSWORD, WATCHER, WRITER, version


@alone()
def test_sound_set_up_has_no_warning_and_stays_unchanged(cell):
    with Clinic(cell) as clinic, Group(cell) as group:
        clinic.settings = {"sentinel.addresses": [group.sentinels[0].address], "writes.confirm": "replicas"}
        expect(eventually(lambda: clinic.doctor().returncode == 0), clinic.doctor().stdout)
        pool = json.loads(clinic.doctor("--json").stdout)["pools"][0]
        expect_equal((len(pool["sentinels"]), len(pool["masters"][0]["replicas"]), pool["failover_ms"]), (3, 2, 602000), "the topology")
        expect_equal(group.master.info("persistence")["rdb_changes_since_last_save"], "0", "the writes")


@alone()
def test_misconfigured_servers(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels", password=PASSWORD)
        home.master.direct.must("CONFIG", "SET", "min-replicas-to-write", 2)
        clinic.cure(clinic.sees("min-replicas", "critical", home.master), home.master)
        clinic.cure(clinic.sees("no-persistence", "notice", home.master), home.master)
        home.master.direct.must("CONFIG", "SET", "masterauth", "")
        clinic.cure(clinic.sees("masterauth", "warning", home.master), home.master)
        home.master.direct.must("CONFIG", "SET", "maxmemory", 1000)
        clinic.sees("maxmemory", "critical", home.master)
        expect_equal(clinic.doctor().returncode, 2, "the exit status")
        home.master.direct.must("CONFIG", "SET", "maxmemory", "1gb")
        clinic.sees_no("maxmemory")
        home.replicas[0].direct.must("CONFIG", "SET", "replica-priority", 0)
        clinic.cure(clinic.sees("no-replica", "warning", home.master), home.replicas[0])


@alone()
def test_logins_and_rights(cell):
    needs_version(7, 0, feature="ACL DRYRUN")
    with Clinic(cell) as clinic:
        home = clinic.admit("cluster")
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1], "redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}
        home.master.direct.must("ACL", "SETUSER", WRITER[0], "resetpass")
        clinic.sees("password-refused", "critical", home.master)
        home.master.direct.must("ACL", "SETUSER", WRITER[0], f">{WRITER[1]}")
        clinic.sees_no("password-refused")
        home.replicas[0].direct.must("ACL", "SETUSER", WRITER[0], "resetpass")
        clinic.sees("user-missing", "warning", home.replicas[0])
        home.replicas[0].direct.must("ACL", "SETUSER", WRITER[0], f">{WRITER[1]}")
        clinic.sees_no("user-missing")
        clinic.settings["writes.confirm"] = "replicas"
        home.master.direct.must("ACL", "SETUSER", WATCHER[0], "-wait", "-config")
        clinic.sees("not-checked", "unchecked")
        clinic.cure(clinic.sees("rights-missing", "warning", home.master), home.master)
        clinic.sees_no("not-checked", about="refuses")


@alone(kind=["sentinels", "server", "cluster"])
def test_servers_with_a_new_password_are_not_called_dead(cell, kind):
    with Clinic(cell) as clinic:
        clinic.admit(kind, password=PASSWORD)
        gate = clinic.serve()
        for server in [server for shard in clinic.layout.shards for server in shard.servers]:
            server.direct.must("CONFIG", "SET", "requirepass", "changed")
            server.direct.must("CLIENT", "KILL", "TYPE", "normal")
        clinic.sees("password-refused", "critical", cure="Correct redis.password")
        expect(eventually(lambda: "does not answer" not in gate.command("STATUS")), gate.command("STATUS"))
        expect_equal(clinic.findings()[0]["id"], "password-refused", "the first finding")
        expect("due to act" not in gate.command("STATUS"), gate.command("STATUS"))


@alone()
def test_slow_paused_dead_and_loading_master(cell):
    needs_version(7, 0, feature="loading-process-events-interval-bytes")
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
        clinic.sees("no-master", "critical", cure="Do not start a dead master")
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
    needs_version(7, 0, feature="a new login after SENTINEL SET")
    with Clinic(cell) as clinic:
        sentinel = clinic.admit("sentinels", password=PASSWORD).sentinel
        sentinel.direct.must("SENTINEL", "SET", "mymaster", "quorum", 2)
        clinic.sees("no-quorum", "warning", cure="Start more sentinels")
        # The running instance serves on, but a new one would not believe this sentinel.
        expect_equal(clinic.doctor().returncode, 2, "the exit status")
        sentinel.direct.must("SENTINEL", "SET", "mymaster", "quorum", 1)
        clinic.sees_no("no-quorum")
        sentinel.direct.must("SENTINEL", "SET", "mymaster", "auth-pass", "")
        restart(sentinel)
        clinic.cure(clinic.sees("sentinel-blind", "warning", about="the master"), sentinel)


@alone()
@thorough
def test_frozen_and_dead_sentinel(cell):
    needs_version(7, 0, feature="SENTINEL DEBUG")
    with Clinic(cell) as clinic, Group(cell) as group:
        *others, victim = group.sentinels
        clinic.settings = {"sentinel.addresses": [sentinel.address for sentinel in others]}
        victim.process.freeze()
        clinic.sees("sentinel-down", "warning", victim)
        # A sentinel enters TILT mode after it has stood still for two seconds.
        time.sleep(2)
        victim.process.thaw()
        clinic.sees("sentinel-tilt", "warning", victim)
        # The cure is to wait, which this shortens.
        victim.direct.must("SENTINEL", "DEBUG", "tilt-period", 1000)
        clinic.sees_no("sentinel-tilt")
        clinic.sees_no("sentinel-down")
        victim.kill()
        clinic.entrust(group.master)
        clinic.cure(clinic.sees("dead-sentinels", "warning"), *others)


@alone()
def test_replica_out_of_reach_or_dead(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels")
        replica = home.replicas[0]
        clinic.settings["redis.address_map"] = [f"{replica.address}={HOST}:{clinic.workspace.port()}"]
        clinic.sees("address-unreachable", "warning", replica)
        del clinic.settings["redis.address_map"]
        clinic.sees_no("address-unreachable")
        clinic.settings["writes.confirm"] = "replicas"
        home.stop_replication()
        clinic.sees("replica-down", "notice", replica)
        clinic.sees("writes-unprotected", "critical", home.master)
        home.allow_replication()
        clinic.sees_no("replica-down")
        clinic.sees_no("writes-unprotected", home.master)


@alone(way=["program", "console"])
def test_failover_to_a_server_without_the_user_needs_force(cell, way):
    with Clinic(cell) as clinic:
        replica = clinic.admit("sentinels").replicas[0]
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1], "redis.watch_user": WATCHER[0], "redis.watch_password": WATCHER[1]}
        replica.direct.must("ACL", "DELUSER", WRITER[0])
        gate = clinic.serve()
        failover = ["failover", "--admin", f"{HOST}:{gate.admin_port}"]
        clinic.sees("user-missing", "warning")
        expect("--force" in clinic.run(*failover).stderr, "the failover is not refused")
        expect(replica.address in str(gate.command("FAILOVER")), "the console's failover is not refused")
        if way == "console":
            expect(eventually(lambda: not is_error(gate.command("FAILOVER", "mymaster", "force"))), "the forced failover fails")
        else:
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


@alone()
def test_server_too_old_for_a_standalone_route(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("server")
        clinic.settings = {"pools": {"main": home.pool()}, "routes": [{"pool": "main", "hash_tag": "jobs", "standalone": True}]}
        found = clinic.find("command-missing", home.master, about="standalone route")
        expect_equal(len(found), int(version() < (7, 0)), f"the warnings among {clinic.last}")


@alone()
def test_renamed_command(cell):
    with Clinic(cell) as clinic:
        master = clinic.admit("server", renamed=[("PEXPIREAT", "")]).master
        clinic.settings["writes.confirm"] = "replicas"
        clinic.sees("command-missing", "warning", master, cure="without a rename-command for PEXPIREAT")
        master.kill()
        master.configuration.remove('rename-command PEXPIREAT ""')
        master.start()
        clinic.sees_no("no-master")
        clinic.sees_no("command-missing")


@alone()
@thorough
def test_migration_that_is_cut_short(cell):
    needs_version(7, 0, feature="a migration")
    with Clinic(cell) as clinic:
        clinic.arrange("sentinels")
        run, stop = clinic.start_until("pause")
        run.kill()
        stop.close()
        finding = clinic.sees("sentinels-disarmed", "warning")
        clinic.migrate(quotes(finding)[0].removeprefix("mastergate migrate "))
        clinic.sees_no("sentinels-disarmed")
        clinic.target.kill()
        clinic.sees("move-stuck", "critical", cure="restore the target pool")
        restart(clinic.target)
        clinic.migrate("--cutover")
        clinic.sees_no("move-stuck")


@alone()
@thorough
def test_no_master_for_lack_of_the_right_sentinel(cell):
    with Clinic(cell) as clinic:
        sentinel = clinic.admit("sentinels").sentinel
        clinic.settings = {"upstream": sentinel.address}
        clinic.sees("no-master", "critical", cure="to sentinel.addresses")
        expect_equal([finding["id"] for finding in clinic.last], ["no-master"], "the findings")
        clinic.settings = {"sentinel.addresses": [sentinel.address], "sentinel.master_names": "typo"}
        clinic.configure(clinic.sees("unknown-master", "critical", about="they know: mymaster"))
        sentinel.kill()
        clinic.sees("sentinel-down", "warning", sentinel, about="nobody listens")
        expect_equal([finding["id"] for finding in clinic.last], ["cannot-connect", "no-master", "no-quorum", "sentinel-down"], "the findings")
        sentinel.start()
        clinic.sees_no("no-master")


@alone(kind=["sentinels", "cluster"])
@thorough
def test_demo_has_no_warning(cell, kind):
    needs_version(7, 0, feature="ACL DRYRUN")
    with Clinic(cell) as clinic:
        demo = clinic.workspace.start([cell.scene.program, "demo", *(["--cluster"] if kind == "cluster" else [])], clinic.workspace.folder)
        admin = wait_until(lambda: demo.assert_alive() or re.search(r"Watch: +http://(.*?)/", demo.log.read_text()), "the demo stands")[1]

        def findings():
            return json.loads(clinic.run("status", "--json", "--admin", admin).stdout)["findings"]

        notices = {("no-persistence", "notice"), ("one-machine", "notice")}
        expect(eventually(lambda: {(each["id"], each["severity"]) for each in findings()} == notices), findings())


@alone()
def test_server_at_the_port_of_mastergate(cell):
    with Clinic(cell) as clinic:
        master = clinic.admit("server").master
        clinic.settings["listen.address"] = master.address
        clinic.sees("cannot-connect", "critical", master, about="own port", cure="listen.address")
        clinic.settings |= dict.fromkeys(["upstream", "listen.address"], f"{HOST}:{clinic.workspace.port()}")
        expect_equal([each["cause"] for each in clinic.findings() if each["id"] == "cannot-connect"], [None], "the causes of cannot-connect")
        clinic.settings["upstream"] = master.address
        clinic.settings["listen.address"] = f"{HOST}:{clinic.workspace.port()}"
        clinic.sees_no("cannot-connect")
