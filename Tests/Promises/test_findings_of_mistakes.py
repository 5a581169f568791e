"""Each mistake in connecting, on each leg, gives one leading finding. That finding names the setting, and its fix ends it."""

import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from certificates import certificate
from clinic import Clinic, alone
from matrix import expect, expect_equal, needs_version
from network import Network
from processes import HOST, wait_until
from selection import thorough
from servers import PASSWORD, Sentinel, Server, await_meeting, version

USER, USER_PASSWORD = "proxy", "proxy-secret"
# The section of the settings for each leg, and the setting with its addresses. The leg "master" is that to the Redis which the sentinels name.
LEGS = {
    "sentinels": ("sentinel", "sentinel.addresses"),
    "master": ("redis", None),
    "upstream": ("redis", "upstream"),
    "cluster": ("redis", "cluster"),
}


class Site:
    """A master with three sentinels, and a cluster. With `identity`, all want TLS, a client certificate and a password."""

    def __init__(self, workspace, identity=None):
        self.workspace, self.identity = workspace, identity
        password = PASSWORD if identity else None
        self.master = self.start(Server(workspace, password))
        self.sentinels = [self.sentinel() for _ in range(3)]
        self.nodes = [self.start(Server(workspace, password, clustered=True, configuration=["tls-cluster yes"] * bool(identity))) for _ in range(3)]
        for index, node in enumerate(self.nodes):
            node.direct.must("CLUSTER", "ADDSLOTSRANGE", 16384 * index // 3, 16384 * (index + 1) // 3 - 1)
            node.direct.must("CLUSTER", "SET-CONFIG-EPOCH", index + 1)
            for other in self.nodes[:index]:
                node.direct.must("CLUSTER", "MEET", HOST, other.public_port, other.bus)
        wait_until(lambda: all("cluster_state:ok" in node.direct.must("CLUSTER", "INFO") for node in self.nodes), "the cluster stands")
        await_meeting(self.sentinels)

    def sentinel(self):
        sentinel = Sentinel(self.workspace, "mymaster", self.master, [], quorum=2)
        sentinel.configuration = [line.replace(f" {self.master.port} 2", f" {self.master.public_port} 2") for line in sentinel.configuration]
        if self.identity:
            sentinel.password = PASSWORD
            sentinel.configuration.append(f"requirepass {PASSWORD}")
        return self.start(sentinel)

    def start(self, daemon):
        """The test itself keeps to the plain port."""
        daemon.public_port = self.workspace.port() if self.identity else daemon.port
        daemon.configuration += [f"user {USER} on >{USER_PASSWORD} ~* &* +@all", "protected-mode yes"]
        if self.identity:
            daemon.configuration += [f"tls-port {daemon.public_port}", "tls-replication yes", f"tls-key-file {self.identity[1]}"]
            daemon.configuration += [f"tls-cert-file {self.identity[0]}", f"tls-ca-cert-file {self.identity[0]}"]
        daemon.start()
        return daemon

    def daemons(self, leg):
        return {"sentinels": self.sentinels, "cluster": self.nodes}.get(leg, [self.master])

    def settings(self, leg):
        """Those that work."""
        source = "sentinels" if leg == "master" else leg
        settings = {LEGS[source][1]: [f"{HOST}:{daemon.public_port}" for daemon in self.daemons(source)], "failover.hold": "20m"}
        for section in ["redis", "sentinel"] if self.identity and source == "sentinels" else ["redis"] if self.identity else []:
            settings |= {f"{section}.tls_ca": self.identity[0], f"{section}.tls_cert": self.identity[0], f"{section}.tls_key": self.identity[1]}
            settings |= {f"{section}.password": PASSWORD, f"{section}.tls": True}
        return settings


@dataclass
class Mistake:
    name: str
    site: Site
    leg: str
    # What is set otherwise than in the settings that work; None for a setting that is left out.
    changes: dict
    # What the finding must name.
    setting: str
    # The values that only the operator knows, if they are not those of the site.
    known: dict = field(default_factory=dict)


def mistakes(plain, secure, stranger, closed_ports):
    for leg, (section, addresses) in LEGS.items():
        user, password, tls, ca, cert, key = (f"{section}.{name}" for name in ("user", "password", "tls", "tls_ca", "tls_cert", "tls_key"))
        login = {user: USER, password: USER_PASSWORD}
        yield Mistake("wrong password", secure, leg, {password: "mistyped"}, password)
        # Behind sentinels and before one server, clients may bring the password of Redis.
        if leg in ("sentinels", "cluster"):
            yield Mistake("no password", secure, leg, {password: None}, password)
        yield Mistake("user", secure, leg, login | {user: "mistyped"}, user, login)
        yield Mistake("right", plain, leg, login | {user: f"limited-{leg}"}, user, login | {user: f"limited-{leg}"})
        yield Mistake("authority", secure, leg, {ca: stranger[0]}, ca)
        yield Mistake("no client certificate", secure, leg, {cert: None, key: None}, cert)
        yield Mistake("wrong client certificate", secure, leg, {cert: stranger[0], key: stranger[1]}, cert)
        yield Mistake("TLS off", secure, leg, {tls: None, ca: None, cert: None, key: None}, tls)
        yield Mistake("TLS on", plain, leg, {tls: True}, tls)
        if addresses:
            yield Mistake("port", plain, leg, {addresses: [f"{HOST}:{port}" for port in closed_ports]}, addresses)
            # The resolver refuses so long a label by itself, and asks no server.
            yield Mistake("host name", plain, leg, {addresses: ["x" * 64 + ".invalid:6379"]}, addresses)
    yield Mistake("master name", plain, "sentinels", {"sentinel.master_names": "mistyped"}, "sentinel.master_names")


def causes(clinic, settings):
    file = clinic.workspace.subfolder(f"doctor-{next(clinic.run_numbers)}") / "mastergate.yaml"
    file.write_text(json.dumps({name: value for name, value in settings.items() if value is not None}))
    result = clinic.run("doctor", "--json", file)
    expect(result.stdout, f"doctor refuses {settings}: {result.stderr}")
    return [finding for finding in json.loads(result.stdout)["findings"] if not finding["cause"] and finding["severity"] != "unchecked"]


def follow(finding, mistake, settings):
    """Runs the commands of the steps, and corrects only the settings that the steps name."""
    right = mistake.site.settings(mistake.leg) | mistake.known
    for step in finding["steps"]:
        if step["command"] and mistake.name != "master name":
            for daemon in mistake.site.daemons(mistake.leg):
                with contextlib.closing(daemon.connect()) as client:
                    client.must(*step["command"].replace("PASSWORD", PASSWORD).split())
        named = set(re.findall(r"[a-z_]+(?:\.[a-z_]+)*", step["text"]))
        settings |= {name: value for name, value in right.items() if name in named}
    # The values in later steps are for the case that the first step does not apply.
    settings |= dict(re.findall(r"`([a-z_.]+): (\w+)`", finding["steps"][0]["text"]))


def check(clinic, mistake, usual):
    """`usual` has the ids that the right settings give."""
    title = f"{mistake.name} on the leg {mistake.leg}"
    settings = mistake.site.settings(mistake.leg) | mistake.changes
    found = causes(clinic, settings)
    new = [finding for finding in found if finding["id"] not in usual]
    expect_equal(len(new), 1, f"{title}: the number of causes among {found}")
    finding = new[0]
    expect(finding is found[0] or finding["severity"] == "notice", f"{title}: the cause does not come first in {found}")
    expect(
        mistake.setting in finding["problem"] + finding["steps"][0]["text"] + finding["cure"] * (mistake.name == "protected mode"),
        f"{title}: {finding}",
    )
    expect("dead master" not in finding["cure"] or mistake.name in ("port", "host name", "TLS on"), f"{title}: refused is not dead: {finding}")
    follow(finding, mistake, settings)
    left = [finding for finding in causes(clinic, settings) if finding["id"] not in usual]
    expect_equal(left, [], f"{title}: the findings after {finding['cure']}")


@alone()
@thorough
def test_each_mistake_has_one_cause_and_a_fix_that_works(cell):
    needs_version(7, 0, feature="ACL DRYRUN")
    with Clinic(cell) as clinic, ThreadPoolExecutor(10) as executor:
        workspace = clinic.workspace
        plain, secure = Site(workspace), Site(workspace, certificate(workspace.folder, "own"))
        for leg in LEGS:
            for daemon in plain.daemons(leg):
                daemon.direct.must("ACL", "SETUSER", f"limited-{leg}", "on", f">{USER_PASSWORD}", "~*", "&*", "-@all")
        usual = {leg: {finding["id"] for finding in causes(clinic, plain.settings(leg))} for leg in LEGS}
        table = mistakes(plain, secure, certificate(workspace.folder, "stranger"), [workspace.port() for _ in range(3)])
        runs = [executor.submit(check, clinic, mistake, usual[mistake.leg]) for mistake in table]
        failures = [str(run.exception()) for run in runs if run.exception()]
        expect(not failures, "\n".join(failures))
        if version() < (7, 2):
            check_protected_mode(clinic, plain, usual)


def check_protected_mode(clinic, site, usual):
    """The fix gives the servers a password, so these come last, and one at a time."""
    for leg in ("sentinels", "master", "cluster"):
        # Redis before 7.2 takes another loopback address for another machine.
        outsider = Network(site.daemons(leg), source="127.0.0.2")
        clinic.callback(outsider.close)
        password = f"{LEGS[leg][0]}.password"
        changes = {"redis.address_map": outsider.address_map()}
        if leg == "sentinels":
            finding = causes(clinic, site.settings(leg) | changes)[0]
            expect("protected mode" in finding["problem"] and "requirepass" in finding["cure"] and password in finding["cure"], finding)
            for sentinel in site.sentinels:
                sentinel.kill()
                sentinel.configuration.append(f"requirepass {PASSWORD}")
                sentinel.password = PASSWORD
                sentinel.start()
            await_meeting(site.sentinels)
            left = causes(clinic, site.settings(leg) | changes | {password: PASSWORD})
            expect_equal([finding for finding in left if finding["id"] not in usual[leg]], [], "the findings after the fix")
        else:
            changes |= {"sentinel.password": PASSWORD} if leg == "master" else {}
            check(clinic, Mistake("protected mode", site, leg, changes, password, {password: PASSWORD}), usual[leg])
