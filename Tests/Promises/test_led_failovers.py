"""With `failover.leader: mastergate`, a master whose process ends is replaced although no timer of the sentinels or the cluster runs out."""

import json
import signal
from typing import Any

from clinic import Clinic, alone
from groups import Group
from matrix import Cell, expect, expect_equal, needs_version
from processes import HOST, wait_until
from selection import thorough, version_dependent
from servers import PASSWORD, Server

LEADING = {"failover.leader": "mastergate"}


def await_witness(master: Server, others: int) -> None:
    wait_until(lambda: master.direct.must("PUBSUB", "NUMSUB", "__sentinel__:hello")[1] > others, "the silent connection is subscribed")


def counted(gate: Any, name: str) -> list[str]:
    return [line for line in gate.admin("GET", "/metrics").splitlines() if line.startswith(f"mastergate_failovers_{name}_total")]


def settings_of(group: Group) -> dict[str, Any]:
    return LEADING | {"sentinel.addresses": [sentinel.address for sentinel in group.sentinels]}


@alone(ending=["kill", "terminate", "planned"])
@version_dependent
def test_the_preferred_replica_takes_over_with_just_the_printed_rights(cell: Cell, ending: str) -> None:
    needs_version(7, 0, feature="rights to subcommands")
    with Group(cell, priorities=(100, 10, 100)) as group, Clinic(cell) as clinic:
        servers = [group.master, *group.replicas]
        for sentinel in group.sentinels:
            sentinel.direct.must("SENTINEL", "SET", "mymaster", "parallel-syncs", 1)
        clinic.settings = settings_of(group)
        for prefix, user in [("redis.watch_", "monitor"), ("sentinel.", "asker")]:
            clinic.settings |= {f"{prefix}user": user, f"{prefix}password": PASSWORD}
        for line in clinic.doctor("--acl").stdout.replace("PASSWORD", PASSWORD).splitlines():
            for daemon in servers if " monitor " in line else group.sentinels if " asker " in line else []:
                daemon.direct.must(*line.split())
        gate = clinic.serve()
        client = clinic.connect()
        client.must("INCR", "count")
        # The sentinels and the listener for hellos subscribe too.
        await_witness(group.master, others=len(group.sentinels) + 1)
        wait_until(lambda: client.call("WAIT", 3, 100) == 3, "the replicas have the write")
        if ending == "planned":
            wait_until(lambda: clinic.run("failover", "--admin", f"{HOST}:{gate.admin_port}").returncode == 0, "the master is moved")
        else:
            group.master.process.child.send_signal(signal.SIGKILL if ending == "kill" else signal.SIGTERM)
        successor = group.replicas[1]
        wait_until(lambda: counted(gate, "led") == ['mastergate_failovers_led_total{name="mymaster"} 1'], "Mastergate has led a failover")
        expect_equal(client.call("INCR", "count"), 2, "the next write")
        followers = [server for server in (servers if ending == "planned" else group.replicas) if server is not successor]
        wait_until(lambda: all(server.follows(successor) for server in followers), "the others follow")
        wait_until(lambda: all(sentinel.names(successor) for sentinel in group.sentinels), "the sentinels name the successor")
        peers = [len(sentinel.direct.must("SENTINEL", "SENTINELS", "mymaster")) for sentinel in group.sentinels]
        expect_equal(peers, [2, 2, 2], "the peers of each sentinel")
        expect("\nreplicaof" not in (successor.folder / "conf").read_text(), "the successor would restart as a replica")


@alone()
@version_dependent
def test_a_replica_of_a_cluster_takes_over(cell: Cell) -> None:
    with Clinic(cell) as clinic:
        home = clinic.admit("cluster")
        clinic.settings |= LEADING
        gate = clinic.serve()
        client = clinic.connect()
        client.must("INCR", "{b}count")
        await_witness(home.master, others=0)
        home.settle()
        home.master.kill()
        wait_until(lambda: any(line.endswith(" 1") for line in counted(gate, "led")), "Mastergate has led a failover")
        expect_equal(client.call("INCR", "{b}count"), 2, "the next write")


@alone()
@thorough
def test_a_renamed_command_leaves_the_failover_to_a_sentinel(cell: Cell) -> None:
    needs_version(7, 0, feature="ACL DRYRUN")
    group = Group(cell, priorities=(100,))
    group.replicas[0].configuration.append("rename-command CONFIG OTHER")
    for sentinel in group.sentinels:
        sentinel.configuration.append("sentinel rename-command mymaster CONFIG OTHER")
    with group, Clinic(cell) as clinic:
        clinic.settings = settings_of(group)
        expect("Mastergate would not lead a failover" in clinic.doctor().stdout, "doctor does not say so")
        gate = clinic.serve()
        wait_until(lambda: clinic.run("failover", "--admin", f"{HOST}:{gate.admin_port}").returncode == 0, "the master is moved")
        expect_equal(counted(gate, "not_led"), ['mastergate_failovers_not_led_total{name="mymaster",reason="command_refused"} 1'], "the metric")


@alone()
@thorough
def test_doctor_says_whether_mastergate_would_lead_and_takes_no_vote(cell: Cell) -> None:
    needs_version(7, 0, feature="rights to subcommands")
    with Group(cell) as group, Clinic(cell) as clinic:
        clinic.settings = settings_of(group)
        expect_equal(json.loads(clinic.doctor("--json").stdout)["pools"][0]["would_lead"], True, "the answer")
        group.sentinels[0].direct.must("ACL", "SETUSER", "default", "-sentinel|is-master-down-by-addr")
        clinic.sees("cannot-lead", "warning", about=group.sentinels[0].address, cure="+sentinel|is-master-down-by-addr")
        expect(all("+new-epoch" not in sentinel.process.log.read_text() for sentinel in group.sentinels), "an epoch was taken")
