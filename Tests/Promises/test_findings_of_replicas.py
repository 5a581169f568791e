"""Set-ups that work today, and would fail in or after a failover."""

import re
import subprocess
import time

from clinic import Clinic, alone
from matrix import expect, expect_equal, needs_version, server_lacks
from migrations import restart
from processes import HOST, eventually, wait_until
from selection import thorough
from servers import PASSWORD, WRITER, Server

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
def test_instance_finds_what_only_the_master_has(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels")
        replica = home.replicas[0]
        user = ["ACL", "SETUSER", "shop", "on", f">{PASSWORD}", "~*", "+@all"]
        home.master.direct.must(*user)
        replica.direct.must("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        replica.direct.must("CONFIG", "SET", "maxmemory", 1000)
        clinic.serve()
        clinic.sees("users-differ", "warning", replica, about="shop")
        clinic.sees("maxmemory", "warning", replica, about="refuse writes")
        clinic.gates.pop().process.kill()
        replica.direct.must(*user)
        clinic.sees_no("users-differ")


@alone()
def test_sentinel_user_without_rights(cell):
    needs_version(7, 0, feature="rights to subcommands")
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels")
        home.sentinel.direct.must("ACL", "SETUSER", "asker", "on", f">{PASSWORD}", "+@all", "-subscribe", "-sentinel|failover")
        clinic.settings |= {"sentinel.user": "asker", "sentinel.password": PASSWORD}
        clinic.cure(clinic.sees("rights-missing", "warning", home.sentinel, about="SENTINEL FAILOVER and SUBSCRIBE"), home.sentinel)


@alone()
def test_end_of_a_certificate_is_a_metric(cell):
    with Clinic(cell) as clinic:
        certificate, key, port = clinic.workspace.folder / "certificate", clinic.workspace.folder / "key", clinic.workspace.port()
        request = f"openssl req -x509 -newkey ed25519 -nodes -days 1 -subj /CN=test -addext subjectAltName=IP:{HOST}".split()
        subprocess.run([*request, "-keyout", key, "-out", certificate], capture_output=True, check=True)
        end = time.time() + 86400
        files = [f"tls-cert-file {certificate}", f"tls-ca-cert-file {certificate}", f"tls-key-file {key}"]
        server = Server(clinic.workspace, configuration=[f"tls-port {port}", "tls-auth-clients no", *files])
        server.start()
        if not eventually(lambda: re.search("Ready to accept|FATAL", server.process.log.read_text()))[0].startswith("Ready"):
            server_lacks("TLS")
        clinic.settings = {"upstream": [f"{HOST}:{port}"], "redis.tls_ca": str(certificate)}
        gate = clinic.serve()
        sample = rf'mastergate_server_certificate_end_timestamp_seconds{{.*addr="{HOST}:{port}"}} (\d+)'
        told = wait_until(lambda: re.search(sample, gate.admin("GET", "/metrics")), "the certificate has been read")
        expect(abs(int(told[1]) - end) < 600, told[0])
        clinic.sees_no("certificate-ends")


@alone()
def test_url_in_place_of_a_file_keeps_its_password(cell):
    with Clinic(cell) as clinic:
        result = clinic.run("doctor", f"redis://user:{PASSWORD}@{HOST}:1")
        expect_equal(result.returncode, 2, "the exit status")
        expect("cannot be read" in result.stderr and PASSWORD not in result.stderr, result.stderr)
