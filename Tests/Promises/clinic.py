"""Servers that one cell may break, and what `mastergate doctor` and a running instance find there."""

import json
import re
import subprocess

from clients import RESP2
from matrix import expect, promise
from migrations import Move
from processes import PATIENCE, eventually
from servers import PASSWORD
from stages import CALM
from topologies import OneServer


def alone(**variants):
    return promise(CALM, [RESP2], where=lambda layout: layout is OneServer, **variants)


class Clinic(Move):
    def admit(self, kind, **options):
        self.layout = self.servers(kind, **options)
        self.settings = self.layout.settings() | ({"redis.password": PASSWORD} if "password" in options else {})
        return self.layout.home

    def run(self, *words):
        return subprocess.run([self.cell.scene.program, *words], capture_output=True, text=True, timeout=PATIENCE, check=False)

    def doctor(self, *flags):
        file = self.workspace.subfolder(f"doctor-{next(self.run_numbers)}") / "mastergate.yaml"
        file.write_text(json.dumps(self.settings))
        result = self.run("doctor", "--config", file, *flags)
        expect("-secret" not in result.stdout + result.stderr, f"a password is shown: {result}")
        return result

    def findings(self):
        """Those of the running instance, if there is one."""
        self.last = json.loads(self.gates[-1].admin("GET", "/status") if self.gates else self.doctor("--json").stdout)["findings"]
        return self.last

    def find(self, name, server):
        return next((each for each in self.findings() if each["id"] == name and (not server or each["server"] == server.address)), None)

    def sees(self, name, severity, server=None):
        finding = eventually(lambda: self.find(name, server))
        expect(finding and finding["severity"] == severity, f"no {severity} {name} among {self.last}")
        return finding

    def sees_no(self, name, server=None):
        expect(eventually(lambda: not self.find(name, server)), f"{name} stays: {self.last}")

    def cure(self, finding, *daemons):
        """Runs the command that the cure quotes."""
        for daemon in daemons:
            daemon.direct.must(*re.search("`(.*?)`", finding["cure"])[1].replace("PASSWORD", PASSWORD).split())
        self.sees_no(finding["id"], daemons[0] if finding["server"] == daemons[0].address else None)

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
