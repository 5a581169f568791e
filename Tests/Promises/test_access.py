"""The allowlist and the password hold for every way in, and settings that admit more than they appear to are refused."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import random
import re
import subprocess

from access_model import CLIENTS, COMMANDS, NEIGHBOUR, PROXY, Origin, Policy, Table
from clients import path_of
from clinic import Clinic, alone
from matrix import expect, expect_equal, server_lacks
from processes import HOST, PATIENCE, eventually, wait_until
from servers import Server
from ways import UPGRADE

BEHIND_A_PROXY = {"http.trusted_proxies": [PROXY], "http.token": "full-secret"}
BEARER = {"Authorization": "Bearer full-secret"}
ONE_NETWORK = {"http.acl": ["ip=10.0.0.0/8 +*"], "http.acl_default": "deny"}


def status_of(gate, path, headers, body=None, source=PROXY):
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE, source_address=(source, 0))) as connection:
        connection.request("POST" if body else "GET", path, body, headers)
        return connection.getresponse().status


def tokens_file(cell, tokens):
    file = cell.scene.workspace.folder / f"tokens-{os.urandom(8).hex()}.json"
    file.write_text(json.dumps(tokens))
    file.chmod(0o600)
    return str(file)


def check_config(cell, settings, *flags):
    file = cell.scene.workspace.folder / f"settings-{os.urandom(8).hex()}.yaml"
    file.write_text(json.dumps({"upstream": f"{HOST}:1"} | settings))
    file.chmod(0o600)
    return subprocess.run([cell.scene.program, "check-config", "--config", file, *flags], capture_output=True, text=True, timeout=PATIENCE)


def drawn_route(dice):
    """Returns the address that connects, its header fields, and every origin that the client may have; none if a stranger names it."""
    peer = dice.choice([PROXY, PROXY, PROXY, NEIGHBOUR])
    fields, named = {}, []
    for name, form in [("X-Forwarded-For", "{}"), ("Forwarded", 'for="{}"')]:
        if dice.random() < 0.55:
            # A client can write what stands before its own address.
            chain = dice.sample(CLIENTS, dice.randint(1, 2))
            fields[name] = ", ".join(form.format(f"[{each}]" if ":" in each and name == "Forwarded" else each) for each in chain)
            named.append(Origin(chain[-1], is_forwarded=True))
    if named:
        return peer, fields, named if peer == PROXY else []
    return peer, fields, [Origin(peer, is_forwarded=False)]


def is_served(gate, dice, login, peer, fields, command):
    words = COMMANDS[command][0]
    path, body = dice.choice([(path_of(*words), None), ("/", json.dumps(words)), ("/multi-exec", json.dumps([words]))])
    return status_of(gate, path, fields | {"Authorization": login.authorization()}, body, peer) == 200


@alone()
def test_every_layer_must_allow_and_the_table_agrees(cell):
    first = int(os.environ.get("SEED", "1"))
    verdicts = set()
    for seed in range(first, first + int(os.environ.get("POLICIES", "18"))):
        dice = random.Random(seed)
        policy = Policy(dice)
        settings = policy.settings() | {"http.tokens": tokens_file(cell, policy.tokens())}
        refusal = check_config(cell, settings)
        if refusal.returncode:
            expect(all("http.acl: " in line for line in refusal.stderr.splitlines()), refusal)
            continue
        gate = cell.own_gate(settings)
        printed = check_config(cell, gate.settings, "--access").stdout
        expect("secret" not in printed, f"the table shows a secret:\n{printed}")
        table = Table(printed)
        for _ in range(150):
            login, command = dice.choice(policy.logins), dice.choice([*COMMANDS])
            peer, fields, origins = drawn_route(dice)
            served = is_served(gate, dice, login, peer, fields, command)
            extents = {table.extent(login, origin, command) for origin in origins}
            about = f"seed {seed}: {command} by {login.name} from {peer} with {fields}, under {settings} and {policy.tokens()}"
            expect_equal(served, bool(origins) and all(policy.allows(login, origin, command) for origin in origins), about)
            expect("no" not in extents if served else extents != {"yes"}, f"{about}: served is {served}, but the table says\n{printed}")
            verdicts.add(served)
    expect_equal(verdicts, {True, False}, "the verdicts")


@alone()
def test_forwarded_allowlist_holds_for_streams_and_is_logged(cell):
    gate = cell.own_gate(BEHIND_A_PROXY | {"http.forwarded_allow": ["10.0.0.0/8"]})
    ways = [("/PING", {}, 200), ("/subscribe/news", {"Accept": "text/event-stream"}, 200), ("/.json", UPGRADE, 101)]
    for path, fields, served in ways:
        statuses = [status_of(gate, path, BEARER | fields | {"X-Forwarded-For": client}) for client in ("10.1.0.5", "203.0.113.9", "unknown")]
        expect_equal(statuses, [served, 403, 403], f"the statuses of {path}")
    expect(eventually(lambda: "peer=203.0.113.9" in gate.log()), "the log does not name the client")


@alone()
def test_reload_of_the_forwarded_allowlist_ends_a_stream(cell):
    gate = cell.own_gate(BEHIND_A_PROXY | {"http.forwarded_allow": ["10.0.0.0/8"]})
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.http_port, timeout=PATIENCE)) as connection:
        connection.request("GET", "/subscribe/news", None, BEARER | {"Accept": "text/event-stream", "X-Forwarded-For": "10.1.0.5"})
        stream = connection.getresponse()
        expect_equal(stream.readline(), b"data: subscribe,news,1\n", "the first line")
        gate.reload({"http.forwarded_allow": ["10.2.0.0/16"]})
        expect(not all(stream.readline() for _ in range(4)), "the stream goes on")


@alone()
def test_rule_holds_for_every_spelling_of_the_password(cell):
    gate = cell.own_gate({"http.password": "gate-secret", "http.acl": ["auth=default:gate-secret -del"]})
    basic = ["Basic " + base64.b64encode(pair).decode() for pair in (b"default:gate-secret", b":gate-secret")]
    for authorization in [*basic, "Bearer gate-secret"]:
        statuses = [status_of(gate, f"/{command}/{cell.name}", {"Authorization": authorization}) for command in ("GET", "DEL")]
        expect(statuses[0] == 200 and statuses[1] in (400, 403), f"{authorization} gets {statuses}")


# The settings, and the lines of which each ends the refusal. The refusal quotes the first one's setting.
GAPS = {
    "no password": ({"http.base_path": "/redis"}, [{"http.password": "gate-secret"}, {"client.accepted_gaps": ["http.password"]}]),
    "path": ({"client.password": "/run/secrets/clients"}, [{"client.password": "value:/run/secrets/clients"}]),
    "no TLS": ({"redis.tls_server_name": "redis.example"}, [{"redis.tls": True}, {"redis.tls": False}]),
}


@alone(gap=list(GAPS))
def test_gap_is_refused_until_a_line_closes_it(cell, gap):
    settings, cures = GAPS[gap]
    check = check_config(cell, settings)
    expect(check.returncode == 78 and f"`{next(iter(cures[0]))}: " in check.stderr, check)
    for cure in cures:
        cured = check_config(cell, settings | cure)
        expect(cured.returncode == 0 and "warning" not in cured.stderr, cured)


@alone()
def test_token_lifts_a_rule_only_on_purpose(cell):
    gate = cell.own_gate(BEHIND_A_PROXY | ONE_NETWORK)
    outsider = BEARER | {"X-Forwarded-For": "203.0.113.9"}
    expect(status_of(gate, "/PING", outsider) != 200, "the outsider is served")
    expect_equal(status_of(gate, "/PING", BEARER | {"X-Forwarded-For": "10.1.0.5"}), 200, "the status of an insider")
    gate.reload({"http.token_rights": "replace"})
    wait_until(lambda: status_of(gate, "/PING", outsider) == 200, "the outsider is served")


@alone()
def test_token_is_revoked_although_the_reload_is_refused(cell):
    file = tokens_file(cell, {"old-secret": "+ping", "new-secret": "+ping"})
    gate = cell.own_gate({"http.tokens": file})
    gate.rewrite({"threads": 7})
    pathlib.Path(file).write_text(json.dumps({"new-secret": "+ping"}))
    gate.command("RELOAD")
    statuses = [status_of(gate, "/PING", {"Authorization": f"Bearer {token}"}) for token in ("old-secret", "new-secret")]
    expect_equal(statuses, [401, 200], "the statuses")


def admin_status(gate, path, headers):
    with contextlib.closing(http.client.HTTPConnection(HOST, gate.admin_port, timeout=PATIENCE)) as connection:
        connection.request("PUT", path, None, headers)
        return connection.getresponse().status


@alone()
def test_admin_port_is_no_side_door(cell):
    gate = cell.own_gate({"http.proxy_protocol": True, "client.accepted_gaps": ["http.password"]})
    command, token = "/log_level?level=info", {"Authorization": "Bearer admin-secret"}
    statuses = [admin_status(gate, *request) for request in [(command, {}), (command, {"X-Real-IP": "10.1.0.5"}), ("/try?path=/PING", {})]]
    expect_equal(statuses, [200, 403, 403], "the statuses without a token")
    gate.rewrite({"admin.token": "admin-secret"})
    gate.command("RELOAD")
    expect_equal([admin_status(gate, command, fields) for fields in ({}, token)], [403, 200], "the statuses beside a token")


@alone(login=["client.password", "redis.watch_password"])
def test_key_names_are_hidden_if_clients_need_a_login(cell, login):
    with Clinic(cell) as clinic:
        needs_password = login != "client.password"
        server = Server(clinic.workspace, configuration=["requirepass own-secret"] * needs_password)
        server.start()
        wait_until(lambda: "Ready to accept" in server.process.log.read_text(), "the server has started")
        gate = cell.own_gate({"upstream": f"{HOST}:{server.port}", "admin.hide_keys": None, login: "own-secret"})
        with contextlib.closing(gate.client()) as client:
            for command in [("AUTH", "own-secret"), ("SET", "mail:alice", "x" * 300_000), ("GET", "mail:alice")]:
                client.must(*command)
        page = eventually(lambda: re.search(r"\(hidden\)|mail:alice", gate.admin("GET", "/status?format=text")))
        expect_equal(page[0], "(hidden)", "the name of the key")


@alone()
def test_key_of_another_type_than_its_certificate_is_refused(cell):
    folder = cell.scene.workspace.subfolder(f"keys-{os.urandom(4).hex()}")
    for kind in ("ed25519", "rsa:2048"):
        request = f"openssl req -x509 -newkey {kind} -nodes -days 9 -subj /CN=test".split()
        subprocess.run([*request, "-keyout", folder / f"{kind[:3]}.key", "-out", folder / f"{kind[:3]}.crt"], capture_output=True, check=True)
    check = check_config(cell, {"tls_cert": str(folder / "rsa.crt"), "tls_key": str(folder / "ed2.key")})
    expect(check.returncode == 78 and "another type" in check.stderr, check)


@alone()
def test_doctor_quotes_the_name_of_a_user(cell):
    flags = ["--acl", "--upstream", f"{HOST}:1", "--redis-user", "o'neill", "--redis-password", "own-secret"]
    lines = subprocess.run([cell.scene.program, "doctor", *flags], capture_output=True, text=True, timeout=PATIENCE, check=True).stdout
    expect('ACL SETUSER "o\'neill" on' in lines, lines)


@alone()
def test_folder_of_authorities_needs_a_certificate_and_trusts_it(cell):
    with Clinic(cell) as clinic:
        folder, key, port = clinic.workspace.subfolder("authorities"), clinic.workspace.folder / "key", clinic.workspace.port()
        clinic.settings = {"upstream": f"{HOST}:{port}", "tls_ca": str(folder)}
        empty = check_config(cell, clinic.settings)
        expect(empty.returncode == 78 and "holds no certificate" in empty.stderr and "holds no certificate" in clinic.doctor().stderr, empty)
        request = f"openssl req -x509 -newkey ed25519 -nodes -days 99 -subj /CN=test -addext subjectAltName=IP:{HOST}".split()
        subprocess.run([*request, "-keyout", key, "-out", folder / "ca.crt"], capture_output=True, check=True)
        tls = [f"tls-port {port}", f"tls-cert-file {folder / 'ca.crt'}", f"tls-key-file {key}", "tls-auth-clients no"]
        server = Server(clinic.workspace, configuration=tls)
        server.start()
        if not eventually(lambda: re.search("Ready to accept|FATAL", server.process.log.read_text()))[0].startswith("Ready"):
            server_lacks("TLS")
        expect(eventually(lambda: all(each["severity"] != "critical" for each in clinic.findings())), clinic.last)
