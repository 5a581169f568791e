"""Servers that one cell may break, and what `mastergate doctor` and a running instance find there."""

import json
import re
import subprocess

from clients import RESP2
from gate import SETTINGS
from matrix import expect, expect_equal, promise
from migrations import Move
from processes import PATIENCE, eventually
from servers import PASSWORD
from stages import CALM
from topologies import OneServer


def alone(**variants):
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


def quotes(finding):
    return re.findall("`(.*?)`", finding["cure"])


class Clinic(Move):
    def admit(self, kind, **options):
        self.layout = self.servers(kind, **options)
        self.settings = self.layout.settings() | ({"redis.password": PASSWORD} if "password" in options else {})
        self.entrust(self.layout.home.master, self.layout.home.prefix)
        return self.layout.home

    def entrust(self, master, prefix=""):
        """Stores data, which no cure may lose."""
        self.keeper, self.kept = master, prefix + "kept"
        master.direct.must("SET", self.kept, "data")

    def run(self, *words):
        return subprocess.run([self.cell.scene.program, *words], capture_output=True, text=True, timeout=PATIENCE, check=False)

    def doctor(self, *flags):
        file = self.workspace.subfolder(f"doctor-{next(self.run_numbers)}") / "mastergate.yaml"
        settings = {"failover.hold": SETTINGS["failover.hold"]} | self.settings
        file.write_text(json.dumps({name: value for name, value in settings.items() if value is not None}))
        result = self.run("doctor", "--config", file, *flags)
        expect("-secret" not in result.stdout + result.stderr, f"a password is shown: {result}")
        return result

    def findings(self):
        """Those of the running instance, if there is one."""
        self.last = json.loads(self.gates[-1].admin("GET", "/status") if self.gates else self.doctor("--json").stdout)["findings"]
        return self.last

    def find(self, name, server, about):
        named = [each for each in self.findings() if each["id"] == name and about in each["problem"]]
        return [each for each in named if not server or each["server"] == server.address]

    def sees(self, name, severity, server=None, about="", cure=""):
        found = eventually(lambda: [each for each in self.find(name, server, about) if each["severity"] == severity and cure in each["cure"]])
        expect(found, f"no {severity} {name} about '{about}' with the cure '{cure}' among {self.last}")
        return found[0]

    def sees_no(self, name, server=None, about=""):
        expect(eventually(lambda: not self.find(name, server, about)), f"{name} stays: {self.last}")

    def cure(self, finding, *daemons, about=""):
        """Runs the commands that the cure quotes. The finding must go, and the data stay."""
        for daemon in daemons:
            for command in quotes(finding):
                daemon.direct.must(*command.replace("PASSWORD", PASSWORD).split())
        self.sees_no(finding["id"], next((daemon for daemon in daemons if daemon.address == finding["server"]), None), about)
        expect_equal(self.keeper.direct.must("GET", self.kept), "data", f"the data after the cure of {finding['id']}")

    def configure(self, finding, about=""):
        """Takes the setting that the cure quotes."""
        name, value = quotes(finding)[0].split(": ")
        self.settings[name] = value
        self.sees_no(finding["id"], about=about)

    def grant(self, pools):
        """Gives Mastergate users of its own, with just the rights that doctor prints. `pools` has the shards of each pool, in order."""
        for prefix, user in [("redis.", "proxy"), ("redis.watch_", "monitor"), ("sentinel.", "asker")]:
            self.settings |= {f"{prefix}user": user, f"{prefix}password": PASSWORD}
        remaining = iter(pools)
        for line in self.doctor("--acl").stdout.splitlines():
            if line.endswith("Redis server"):
                shards = next(remaining)
                daemons = [server for shard in shards for server in shard.servers]
            elif line.endswith("sentinel"):
                daemons = [shard.sentinel for shard in shards]
            else:
                for daemon in daemons:
                    daemon.direct.must(*line.replace("PASSWORD", PASSWORD).split())
