"""Set-ups that work today, and would fail in or after a failover."""

from clinic import Clinic, alone
from matrix import expect, expect_equal, needs_version
from migrations import restart
from processes import HOST, wait_until
from selection import thorough
from servers import PASSWORD, WRITER

WATCHING = ["on", f">{PASSWORD}", "&*", "+ping", "+info", "+subscribe", "+publish", "+client|setname", "+failover"]


@alone()
@thorough
def test_sentinel_without_its_user_and_rights(cell):
    needs_version(7, 0, feature="ACL DRYRUN")
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels", password=PASSWORD)
        replica = home.replicas[0]
        home.master.direct.must("ACL", "SETUSER", "sentinel", *WATCHING)
        home.sentinel.direct.must("SENTINEL", "SET", "mymaster", "auth-user", "sentinel")
        restart(home.sentinel)
        clinic.sees("sentinel-blind", "warning", home.sentinel, about=f"the replica {replica.address}")
        replica.direct.must("ACL", "SETUSER", "sentinel", *WATCHING)
        # A sentinel logs in again only on a new connection.
        restart(home.sentinel)
        for server in home.servers:
            clinic.cure(clinic.sees("promotion-refused", "warning", server), server)
        clinic.sees_no("sentinel-blind")
        home.sentinel.fail_over()
        wait_until(lambda: home.sentinel.replica(home.master), "the cured set-up has failed over")
        expect_equal(clinic.find("sentinel-blind", None, "the master"), [], "the findings before the sentinel's next INFO")


@alone()
def test_disabled_command_of_the_sentinels(cell):
    needs_version(7, 0, feature="COMMAND LIST")
    with Clinic(cell) as clinic:
        replica = clinic.admit("sentinels").replicas[0]

        def rename(name):
            replica.kill()
            replica.configuration.append(f'rename-command SLAVEOF "{name}"')
            replica.start()
            replica.configuration.pop()

        rename("")
        clinic.sees("promotion-refused", "warning", replica, about="SLAVEOF")
        rename("OTHER")
        clinic.sees("not-checked", "unchecked", about="SLAVEOF, which is renamed")
        clinic.sees_no("promotion-refused")


@alone()
def test_replica_that_differs_from_its_master(cell):
    needs_version(7, 0, feature="ACL DRYRUN")
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels")
        replica = home.replicas[0]
        clinic.settings |= {"redis.user": WRITER[0], "redis.password": WRITER[1]}
        replica.direct.must("ACL", "SETUSER", WRITER[0], "resetkeys")
        clinic.cure(clinic.sees("user-missing", "warning", replica, about="patterns"), replica)
        home.master.direct.must("ACL", "SETUSER", "copier", "on", f">{PASSWORD}", "+@all")
        for server in home.servers:
            server.direct.must("CONFIG", "SET", "masteruser", "copier", "masterauth", PASSWORD)
        clinic.cure(clinic.sees("masterauth", "warning", replica, about="copier"), replica)
        replica.direct.must("CONFIG", "SET", "maxmemory", 1000)
        clinic.sees("maxmemory", "warning", replica)
        replica.direct.must("CONFIG", "SET", "maxmemory", "1gb")
        clinic.sees_no("maxmemory")
        home.master.direct.must("CONFIG", "SET", "notify-keyspace-events", "KEA")
        clinic.cure(clinic.sees("key-events", "warning", replica), replica)


@alone()
def test_url_in_place_of_a_file_keeps_its_password(cell):
    with Clinic(cell) as clinic:
        result = clinic.run("doctor", f"redis://user:{PASSWORD}@{HOST}:1")
        expect_equal(result.returncode, 2, "the exit status")
        expect("cannot be read" in result.stderr and PASSWORD not in result.stderr, result.stderr)
