"""Upgrades, new passwords, certificates and unusual but valid input disturb nobody, and mistakes get their true cause."""

import contextlib
import http.client
import re
import socket
import ssl
import subprocess
import threading

from certificates import certificate
from clients import RESPClient, encoded
from clinic import Clinic, alone
from gate import Gate
from matrix import expect, expect_equal
from processes import HOST, PATIENCE, eventually, wait_until
from selection import thorough
from servers import PASSWORD
from test_cut_over import Site


def start(clinic, settings):
    gate = Gate(clinic.workspace, clinic.cell.scene.program, clinic.settings | settings)
    gate.await_ready()
    return gate


@alone()
def test_kept_probe_reaches_the_successor_whose_status_names_the_former_clients(cell):
    with Site(cell) as site:
        site.serve(site.servers().settings())
        client = site.connect()
        client.must("CLIENT", "SETNAME", "crawler")
        client.pipeline(*[["GET", "key"]] * 1000)
        with socket.create_connection((HOST, site.gate.admin_port), PATIENCE) as kept:
            kept.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert kept.recv(4096).startswith(b"HTTP/1.1 200")
            site.order("/upgrade")
            expect_equal(kept.recv(4096), b"", "what the kept connection gets")
        client.must("PING")
        named = f"the former process {site.gate.process.child.pid} still serves 1 client (noisiest: crawler at "
        expect(eventually(lambda: named in site.gate.admin("GET", "/status?format=text")), "the status lacks the former process")
        client.close()
        expect(eventually(lambda: "former process" not in site.gate.admin("GET", "/status?format=text")), "the status names an ended process")


@alone()
@thorough
def test_password_that_the_replicas_still_use_is_found_and_the_manuals_steps_survive_a_failover(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("sentinels", password=PASSWORD)
        for server in home.servers:
            server.direct.must("ACL", "SETUSER", "default", ">next", f"<{PASSWORD}")
            server.password = "next"
        clinic.settings["redis.password"] = "next"
        clinic.sees("masterauth", "warning", home.replicas[0], cure="auth-pass")
        home.sentinel.direct.must("SENTINEL", "SET", home.sentinel.name, "auth-pass", "next")
        for server in home.servers:
            server.direct.must("CONFIG", "SET", "masterauth", "next")
            server.direct.must("CONFIG", "SET", "requirepass", "next")
        clinic.sees_no("masterauth")
        home.sentinel.fail_over()
        wait_until(lambda: any(each.info("replication").get("connected_slaves") != "0" for each in home.replicas), "the new master has a replica")


@alone()
def test_final_dot_of_a_host_makes_no_difference(cell):
    with Clinic(cell) as clinic:
        clinic.admit("server")
        gate = start(clinic, {"http.hosts": ["a.example", "b.example.:81"], "http.password": "a-long-random-word"})

        def status(host):
            with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE)) as connection:
                connection.request("GET", "/PING", headers={"Host": host, "Authorization": "Bearer a-long-random-word"})
                return connection.getresponse().status

        hosts = {"a.example.": 200, "A.example.:80": 200, "b.example:81": 200, "b.example.:82": 421, "a.example..": 421}
        expect_equal({host: status(host) for host in hosts}, hosts, "the statuses")


@alone()
def test_certificate_fits_a_name_with_a_final_dot_and_the_own_one_is_watched(cell):
    with Clinic(cell) as clinic:
        crt, key = certificate(clinic.workspace.folder, "redis.example")
        port = clinic.workspace.port()
        home = clinic.admit("server")
        for name, value in {"tls-key-file": key, "tls-cert-file": crt, "tls-ca-cert-file": crt, "tls-port": port}.items():
            home.master.direct.must("CONFIG", "SET", name, value)
        clinic.settings = {"upstream": f"{HOST}:{port}", "redis.tls_ca": crt, "redis.tls_cert": crt, "redis.tls_key": key}
        gate = start(clinic, {"redis.tls_server_name": "Redis.example."})
        left = re.search(r'^mastergate_certificate_remaining_seconds\{front="redis"\} (\d+)', gate.admin("GET", "/metrics"), re.MULTILINE)
        expect_equal(round(int(left[1]) / 86400), 90, "the days that are left")


@alone()
def test_client_that_ends_tls_without_an_alert_gets_its_replies(cell):
    with Clinic(cell) as clinic:
        crt, key = certificate(clinic.workspace.folder, "gate")
        clinic.admit("server")
        port = clinic.workspace.port()
        start(clinic, {"listen.tls_address": f"{HOST}:{port}", "listen.tls_cert": crt, "listen.tls_key": key})
        plain = socket.create_connection((HOST, port), PATIENCE)
        with plain.dup() as raw, ssl.create_default_context(cafile=crt).wrap_socket(plain, server_hostname=HOST) as secure:
            secure.sendall(encoded([["INCR", "n"]] * 3))
            raw.shutdown(socket.SHUT_WR)
            expect_equal(secure.makefile("rb").read(), b":1\r\n:2\r\n:3\r\n", "the replies")


@alone()
def test_key_with_a_passphrase_is_named_as_the_cause(cell):
    with Clinic(cell) as clinic:
        crt, key = certificate(clinic.workspace.folder, "gate")
        subprocess.run(["openssl", "pkey", "-in", key, "-aes256", "-passout", "pass:sesame", "-out", key + ".locked"], check=True)
        result = clinic.run("check-config", "--upstream", f"{HOST}:1", "--tls-ca", crt, "--tls-cert", crt, "--tls-key", key + ".locked")
        expect(result.returncode and "the key is encrypted" in result.stderr, f"check-config: {result}")


@alone()
def test_proxy_that_closes_at_unknown_commands_is_named_as_the_cause(cell):
    def serve(listener):
        with contextlib.suppress(OSError):
            for _ in range(10_000):
                with listener.accept()[0] as peer, contextlib.suppress(OSError):
                    while peer.recv(4096) == encoded([["PING"]]):
                        peer.sendall(b"+PONG\r\n")

    with Clinic(cell) as clinic, socket.create_server((HOST, 0)) as listener:
        threading.Thread(target=serve, args=[listener], daemon=True).start()
        clinic.settings = {"upstream": f"{HOST}:{listener.getsockname()[1]}"}
        finding = clinic.sees("cannot-connect", "critical", about="answers PING, but closes the connection")
        expect("tls" not in finding["cure"], f"the cure: {finding['cure']}")
        listener.shutdown(socket.SHUT_RDWR)


@alone()
@thorough
def test_command_may_have_as_many_arguments_as_at_the_server(cell):
    with Clinic(cell) as clinic:
        home = clinic.admit("server")
        command = ["EXISTS", *["kept"] * 1_100_000]
        with contextlib.closing(RESPClient(start(clinic, {}).resp_port)) as client:
            expect_equal(client.call(*command), home.master.direct.call(*command), "the reply")
