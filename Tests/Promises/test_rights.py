"""Each feature works with just the rights that `mastergate doctor --acl` prints."""

from clinic import Clinic, alone, quotes
from matrix import expect, expect_equal, needs_version
from migrations import output_of
from processes import HOST, eventually
from selection import thorough
from servers import WRITER

FEATURES = {
    "plain": {},
    "confirmed": {"writes.confirm": "replicas", "writes.without_replica": "accept"},
    "cache": {"cache.keys": ["{b}*"]},
    "replicas": {"redis.read_policy": "prefer_replica"},
}


def work(clinic):
    client = clinic.connect()
    client.must("SET", "{b}key", "value")
    expect_equal([client.call("GET", "{b}key") for _ in range(3)], ["value"] * 3, "the reads")
    expect_equal(client.call("EVALSHA", client.must("SCRIPT", "LOAD", "return redis.call('GET', KEYS[1])"), 1, "{b}key"), "value", "the script")
    expect_equal(client.pipeline(["MULTI"], ["DEL", "{b}key"], ["EXEC"])[-1], [1], "the transaction")
    client.must("DBSIZE")
    client.must("BLPOP", "{b}list", 0.01)
    clinic.gates[-1].admin("GET", "/")
    report = clinic.doctor().stdout
    expect("[rights-missing]" not in report and "not checked: 0" in report, report)
    return client


def expect_no_refusal(shards):
    for shard in shards:
        for daemon in shard.servers + ([shard.sentinel] if hasattr(shard, "sentinel") else []):
            daemon.forget_connection()
            expect_equal(daemon.direct.must("ACL", "LOG"), [], f"the refusals at {daemon.address}")


@alone(kind=["sentinels", "cluster"], feature=list(FEATURES))
def test_feature_needs_no_other_rights(cell, kind, feature):
    needs_version(7, 0, feature="rights to subcommands")
    with Clinic(cell) as clinic:
        clinic.admit(kind)
        clinic.settings |= FEATURES[feature]
        clinic.grant([clinic.layout.shards])
        gate = clinic.serve()
        work(clinic).must("WAIT", 0, 1)
        if (kind, feature) == ("sentinels", "confirmed"):
            expect(eventually(lambda: clinic.run("failover", "--admin", f"{HOST}:{gate.admin_port}").returncode == 0), "the failover fails")
            clinic.connect().must("SET", "key", "after")
        expect_no_refusal(clinic.layout.shards)


@alone()
@thorough
def test_move_to_a_standalone_route_needs_no_other_rights(cell):
    needs_version(7, 0, feature="rights to subcommands")
    with Clinic(cell) as clinic:
        clinic.arrange("server", "standalone")
        unrestricted = dict(clinic.settings)
        clinic.grant([[clinic.old], clinic.new.shards])
        clinic.serve()
        restricted = clinic.settings
        clinic.settings = unrestricted
        output_of(clinic.start("--cutover"), status=0)
        clinic.settings = restricted
        expect_equal(work(clinic).call("GET", "key:1"), "value:1", "a moved key")
        expect_no_refusal([clinic.old, *clinic.new.shards])


@alone(kind=["sentinels", "cluster"], dry_run=["allowed", "refused"])
def test_doctor_finds_each_needed_right_and_changes_nothing(cell, kind, dry_run):
    needs_version(7, 0, feature="rights to subcommands")
    needed = {"role", "info", "wait", "set", "pexpire", "pexpireat", "pexpiretime", "select", "client|kill", "client|pause"}
    needed |= {"asking", "readonly", "cluster|failover"} if kind == "cluster" else {"client|tracking"}
    with Clinic(cell) as clinic:
        home = clinic.admit(kind)
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1], "writes.confirm": "replicas"}
        clinic.settings |= FEATURES["replicas" if kind == "cluster" else "cache"]
        for server in home.servers:
            server.direct.must("ACL", "SETUSER", WRITER[0], "+acl" if dry_run == "allowed" else "-acl")
        home.master.direct.must("ACL", "SETUSER", WRITER[0], *(f"-{command}" for command in needed))
        finding = clinic.sees("rights-missing", "critical", home.master)
        expect_equal({rule[1:] for rule in quotes(finding)[0].split() if rule[0] == "+"}, needed, "the missing rights")
        clinic.cure(finding, home.master)
        home.master.direct.must("ACL", "SETUSER", WRITER[0], "resetkeys", "~app:*")
        clinic.cure(clinic.sees("rights-missing", "warning", home.master), home.master)
        expect_equal([home.master.direct.call("DBSIZE"), home.master.info("replication")["role"]], [1, "master"], "the keys and the role")
