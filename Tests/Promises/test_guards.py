"""A guard that is written holds in every way, or the settings are refused."""

import contextlib
import json
import os
import random
import re

from clients import HTTP
from clinic import Clinic, alone
from drawn_guards import NEIGHBOUR, OUTSIDER, TOKEN_OF_DATABASE_1, VISITORS, Guard, GuardedGate, drawn_guards
from gate import Gate
from matrix import expect, expect_equal
from processes import HOST, wait_until
from servers import Server
from ways import HTTP_WAYS, Visitor, by_resp, send

# The reply to each names the database.
COMMANDS = [["GET", "app:k"], ["GETRANGE", "other", "0", "-1"], ["GETEX", "app:k"], ["XREAD", "STREAMS", "app:s", "0"]]


def database_in(answer):
    """Returns None if the command was refused."""
    found = re.search(r"database-(\d)", answer)
    return found and int(found[1])


def started_server(clinic, *configuration):
    server = Server(clinic.workspace, configuration=list(configuration))
    server.start()
    wait_until(lambda: "Ready to accept" in server.process.log.read_text(), "the server has started")
    return server


def check_ways(gate, guards, dice, about):
    is_common = all(guard.setting.startswith("client.") for guard in guards)
    has_tokens = any(guard.setting == "http.tokens" and guard.value for guard in guards)
    for visitor in VISITORS:
        words = dice.choice(COMMANDS)
        seen = {
            name: database_in(way(gate, visitor, words))
            for name, way in (HTTP_WAYS | ({"RESP": by_resp} if is_common and not visitor.forwarded else {})).items()
        }
        database = int(has_tokens and visitor.login == TOKEN_OF_DATABASE_1)
        expect({*seen.values()} in ({None}, {database}), f"{about}: {words} by {visitor} reaches the databases {seen}")


@alone()
def test_each_guard_holds_in_every_way_or_is_refused(cell):
    first = int(os.environ.get("SEED", "1"))
    count = int(os.environ.get("POLICIES", "3" if os.environ.get("FEWER_SEEDS") == "1" else "12"))
    drawn = {f"seed {seed}": drawn_guards(random.Random(seed)) for seed in range(first, first + count)}
    fixed = {
        "both ports": [Guard("client.password", "YAML", "one-secret"), Guard("client.allow", "flag", HOST)],
        "a database": [Guard("http.tokens", "variable", "*")],
    }
    with Clinic(cell) as clinic:
        server = started_server(clinic)
        for database in (1, 0):
            value = f"database-{database}"
            server.direct.pipeline(("SELECT", database), ("MSET", "app:k", value, "other", value), ("XADD", "app:s", "*", "field", value))
        for name, guards in (fixed | drawn).items():
            with contextlib.closing(GuardedGate(cell, server, guards)) as gate:
                expect("-secret" not in gate.check.stderr, f"{name}: a secret is shown")
                expect(gate.check.returncode in ((0,) if name in fixed else (0, 78)), gate.check)
                if gate.process:
                    check_ways(gate, guards, random.Random(name), f"{name}, {guards}")
                    expect("-secret" not in gate.process.log.read_text(), f"{name}: a secret is logged")


def findings(gate):
    return {finding["id"] for finding in json.loads(gate.admin("GET", "/?format=json"))["findings"]}


@alone(reloads_on_change=["true", "false"])
def test_refused_reload_is_a_finding_until_the_file_agrees(cell, reloads_on_change):
    gate = cell.own_gate({"reload_on_change": reloads_on_change})
    gate.rewrite({"failover.connections": "direct"})
    gate.command("RELOAD")
    expect("reload-refused" in findings(gate) and "failover.connections" in gate.admin("GET", "/readyz"), findings(gate))
    gate.rewrite({"failover.connections": None})
    wait_until(lambda: "reload-refused" not in findings(gate), "the finding is gone")


@alone()
def test_password_applies_when_its_missing_file_appears(cell):
    gate = cell.own_gate({"reload_on_change": True})
    secret = gate.file.with_name("password")
    gate.rewrite({"client.password": f"file:{secret}"})
    gate.command("RELOAD")
    secret.write_text("late-secret")
    wait_until(lambda: send(gate.http_port, Visitor(), "/PING")[0] == 401, "the password is in force")


@alone()
def test_web_server_that_hides_its_clients_is_refused(cell):
    gate = cell.own_gate({"http.trusted_proxies": [HOST], "http.forwarded_allow": ["10.0.0.0/8"], "http.health": True})
    for visitor, path in [(Visitor(forwarded="10.1.0.5"), "/PING"), (Visitor(), "/readyz"), (Visitor(address=NEIGHBOUR), "/PING")]:
        expect_equal(send(gate.http_port, visitor, path)[0], 200, f"the status of {visitor}")
    hidden = [Visitor(), Visitor(address=NEIGHBOUR, forwarded=OUTSIDER)]
    expect_equal([send(gate.http_port, visitor, "/PING")[0] for visitor in hidden], [403, 403], "the statuses of hidden clients")
    gate.rewrite({"client.accepted_gaps": ["http.trusted_proxies"]})
    gate.command("RELOAD")
    statuses = [send(gate.http_port, visitor, "/PING")[0] for visitor in [*hidden, Visitor(forwarded=OUTSIDER)]]
    expect_equal(statuses, [200, 200, 403], "the statuses with the accepted gap")


@alone()
def test_wrong_login_is_told_from_a_missing_one_and_not_logged(cell):
    gate = cell.own_gate({"client.password": "typed-secret", "log.access": 100})
    expect("are required" in cell.open(gate, HTTP).call("PING").text, "the answer without a login")
    expect("is wrong" in cell.open(gate, HTTP, ("typed-secret", "")).call("PING").text, "the answer to a wrong login")
    by_resp(gate, Visitor("typed-secret default"), ["PING"])
    send(gate.http_port, Visitor(":typed-secret"), "/typed-secret")
    wait_until(lambda: gate.log().count("user=(unknown)") == 2 and "command=(UNKNOWN)" in gate.log(), "the requests are logged")
    expect("typed-secret" not in gate.log().lower(), gate.log())


@alone()
def test_instance_is_not_ready_without_the_password_of_redis(cell):
    with Clinic(cell) as clinic:
        server = started_server(clinic, "requirepass redis-secret")
        gate = Gate(clinic.workspace, cell.scene.program, {"upstream": f"{HOST}:{server.port}", "client.password": "one-secret"})
        wait_until(lambda: "set redis.password" in gate.admin("GET", "/readyz"), "the cause is named")
        expect_equal(gate.status_of(gate.admin_port, "GET", "/readyz"), 503, "the status")
        expect("redis.password" in send(gate.http_port, Visitor(":one-secret"), "/GET/k")[1], "the answer does not name the setting")
        gate.reload({"redis.password": "redis-secret"})
        gate.await_ready()
