"""Guards that are drawn with their sources, and an instance that runs with them."""

import json
import os
import subprocess
from dataclasses import dataclass

from processes import HOST, PATIENCE, wait_until
from ways import Visitor, send

NEIGHBOUR, INSIDER, OUTSIDER = "127.0.0.2", "10.1.0.5", "203.0.113.9"
# Weakest first.
SOURCES = ["webdis.json", "YAML", "variable", "flag"]
NETWORKS = [HOST, NEIGHBOUR, "127.0.0.0/8"]
VALUES = {
    "client.password": ["one-secret", "two-secret"],
    "http.password": ["one-secret", "two-secret"],
    "http.token": ["full-secret", "read-secret"],
    "http.read_only_token": ["read-secret"],
    "client.allow": NETWORKS,
    "listen.allow": NETWORKS,
    "http.allow": NETWORKS,
    "http.forwarded_allow": ["10.0.0.0/8"],
    "http.acl_default": ["deny"],
    "http.acl": [
        "-getex",
        "+get",
        "~app:*",
        "-xread",
        f"ip={NEIGHBOUR} -*",
        f"ip={HOST} +*",
        "auth=app:app-secret +get",
        "auth=app:app-secret -getex",
    ],
    "http.tokens": ["+get +xread", "readonly", "-getex", "~app:*", "*"],
}
WEBDIS_RULES = [
    {"disabled": ["GETEX", "XREAD"]},
    {"ip": NEIGHBOUR, "enabled": ["*"]},
    {"http_basic_auth": "app:app-secret", "enabled": ["GETEX"]},
    {"http_basic_auth": "app:app-secret"},
]
TOKEN_OF_DATABASE_1 = "file-secret"
LOGINS = [None, ":one-secret", ":two-secret", "app:app-secret", "full-secret", "read-secret", TOKEN_OF_DATABASE_1]
VISITORS = [Visitor(login, *place) for login in LOGINS for place in [(HOST, INSIDER), (HOST, OUTSIDER), (HOST, None), (NEIGHBOUR, None)]]


@dataclass
class Guard:
    setting: str
    source: str
    # For http.tokens, the rights in its file.
    value: str | dict


def drawn_guards(dice):
    guards = [Guard("http.acl", "webdis.json", dice.choice(WEBDIS_RULES))] if dice.random() < 0.3 else []
    for setting in dice.sample([*VALUES], dice.randint(2, 4)):
        values = dice.sample(VALUES[setting], min(len(VALUES[setting]), dice.choice([1, 1, 1, 2])))
        if setting != "http.acl_default" and dice.random() < 0.2:
            values[-1] = ""
        sources = sorted(dice.sample(SOURCES[1:], len(values)), key=SOURCES.index)
        guards += [Guard(setting, source, value) for source, value in zip(sources, values, strict=True)]
    return guards


class GuardedGate:
    """Has the `guards`, and whatever else they need. It has no process if they are refused."""

    def __init__(self, cell, server, guards):
        workspace = cell.scene.workspace
        self.folder = workspace.subfolder(f"guarded-{os.urandom(8).hex()}")
        self.resp_port, self.http_port, admin_port = workspace.port(), workspace.port(), workspace.port()
        ports = {"listen": self.resp_port, "http": self.http_port, "admin": admin_port}
        settings = {f"{name}.address": f"{HOST}:{port}" for name, port in ports.items()}
        settings |= {"upstream": f"{HOST}:{server.port}", "threads": 1, "http.dialect": "mastergate", "http.websockets": True, "failover.hold": "1m"}
        if any(guard.setting == "http.forwarded_allow" for guard in guards):
            settings["http.trusted_proxies"] = [HOST]
        self.launcher, self.flags = ["env"], []
        if any(guard.source == "webdis.json" for guard in guards):
            rules = [guard.value for guard in guards if guard.source == "webdis.json"]
            self.flags += ["--webdis-config", self.written("webdis.json", {"acl": rules})]
        for guard in guards:
            self.add(guard, settings)
        self.flags += ["--config", self.written("mastergate.yaml", settings)]
        self.launcher.append(cell.scene.program)
        self.check = subprocess.run([*self.launcher, "check-config", *self.flags], capture_output=True, text=True, timeout=PATIENCE)
        self.process = None
        if self.check.returncode:
            return
        self.process = workspace.start([*self.launcher, "run", *self.flags], self.folder)
        wait_until(lambda: self.process.assert_alive() or send(admin_port, Visitor(), "/readyz")[0] == 200, "Mastergate is ready")

    def add(self, guard, settings):
        value = guard.value
        if guard.setting == "http.tokens" and value:
            value = self.written(f"{guard.source}.json", {TOKEN_OF_DATABASE_1: {"rights": value, "connection_string": "redis://ignored/1"}})
        flag = "--" + guard.setting.replace(".", "-").replace("_", "-")
        if guard.source == "YAML":
            settings[guard.setting] = value
        elif guard.source == "variable":
            self.launcher.append(f"MASTERGATE_{guard.setting.replace('.', '_').upper()}={value}")
        elif guard.source == "flag":
            self.flags += [f"{flag}={value}"] if value else [flag, ""]

    def written(self, name, content):
        file = self.folder / name
        file.write_text(json.dumps(content))
        file.chmod(0o600)
        return str(file)

    def close(self):
        if self.process:
            self.process.kill()
