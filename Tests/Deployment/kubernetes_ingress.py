"""A scenario of test_kubernetes.py: who gets which rights by the Ingress of the production overlay and of the chart, behind a real controller.

    make kubernetes KUBERNETES=ingress

The controller is conda-forge's Traefik, in a pod. It has the namespace and the class that the manifests expect of ingress-nginx, so they are
applied as they are shipped. The clients are network namespaces beside the nodes, and a pod.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import textwrap
from base64 import b64encode
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from ipaddress import ip_address, ip_network
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING

import kubernetes_upgrade
import test_containers as containers
from kubernetes_nodes import Kubernetes, run, wait
from kubernetes_upgrade import OVERLAY, PASSWORD, ROOT

if TYPE_CHECKING:
    from test_kubernetes import Space

IMAGE = "localhost/traefik:1"
PROGRAMS = ROOT / ".build" / "traefik"
CHART = ROOT / "k8s/helm/mastergate"
CONTROLLER_NAMESPACE, APPLICATION_NAMESPACE = "ingress-nginx", "shop"
PRODUCTION_HOST, CHART_HOST = "redis.example.internal", "chart.example.internal"
CERTIFICATE_SECRET = "mastergate-tls"
PATIENCE_SECONDS = 180

# Controllers differ in what they do with the forwarding headers that a client sends. Traefik can do both, on a port each.
ENTRY_POINTS = {"replacing": 8443, "appending": 8444}
# With the externalTrafficPolicy Local the controller sees a client's own address, and with Cluster that of a node.
NODE_PORTS = {("Local", "replacing"): 30443, ("Local", "appending"): 30444, ("Cluster", "replacing"): 31443, ("Cluster", "appending"): 31444}

# Each is a network of its own. The allowlists admit the first and not the second.
OFFICE, OUTSIDE = "192.168.50.2", "203.0.113.2"
INSIDE_NETWORK = ip_network("10.0.0.0/8")
POD = "10.244.1.200"
# The headers by which a client could try to pass for another, or for one that connects directly.
FORGERIES: list[tuple[str, ...]] = [
    (),
    (f"X-Forwarded-For: {OFFICE}",),
    (f"X-Forwarded-For: {POD}",),
    (f"Forwarded: for={OFFICE}",),
    (f"Forwarded: for={POD}", f"X-Forwarded-For: {OFFICE}, {POD}", f"X-Real-IP: {POD}"),
    ("Connection: X-Forwarded-For",),
]
READ, ADMINISTER = "/GET/greeting", "/CONFIG/GET/maxmemory"

CONTROLLER = """
apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: traefik}
rules:
  - {apiGroups: [""], resources: [services, secrets, nodes, configmaps, namespaces], verbs: [get, list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses, ingressclasses], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: traefik}
subjects: [{kind: ServiceAccount, name: traefik, namespace: %(namespace)s}]
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: nginx}
spec: {controller: traefik.io/ingress-controller}
---
apiVersion: v1
kind: Pod
metadata: {name: traefik, labels: {app: traefik}}
spec:
  serviceAccountName: traefik
  nodeName: %(node)s
  containers: [{name: traefik, image: "%(image)s", args: %(arguments)s}]
"""
CONTROLLER_SERVICE = """---
apiVersion: v1
kind: Service
metadata: {name: %(name)s}
spec: {type: NodePort, externalTrafficPolicy: %(policy)s, selector: {app: traefik}, ports: %(ports)s}
"""
# The pod that connects directly. It is also the Redis of the chart.
APPLICATION = """
apiVersion: v1
kind: Pod
metadata: {name: application, labels: {app: application}}
spec: {containers: [{name: redis, image: "%(image)s", command: [redis-server, --requirepass, "%(password)s"]}]}
---
apiVersion: v1
kind: Service
metadata: {name: redis}
spec: {selector: {app: application}, ports: [{port: 6379}]}
"""


@dataclass(frozen=True)
class Answer:
    """What came back for a request. The status is 0 if no response did."""

    status: int
    body: str

    def expect(self, status: int, words: str, what: str) -> None:
        assert self.status == status and words in self.body, f"{what}: expected {status} with {words!r}, got {self}"


@dataclass(frozen=True)
class Entrance:
    """One host of the controller, as clients beside the cluster reach it by the ports of a node."""

    host: str
    node: str
    certificate: Path

    def ask(self, client: str, port: int, path: str, headers: tuple[str, ...] = (), password: str = PASSWORD) -> Answer:
        words = ["nsenter", f"--net=/run/netns/{client}", "curl", "--silent", "--show-error", "--http1.1", "--noproxy", "*", "--max-time", "30"]
        words += ["--cacert", str(self.certificate), "--resolve", f"{self.host}:{port}:{self.node}", "--user", f":{password}"]
        words += [word for header in headers for word in ("--header", header)]
        words += ["--write-out", "\n%{http_code}", f"https://{self.host}:{port}{path}"]
        result = subprocess.run(words, capture_output=True, text=True, timeout=60)
        body, _, status = result.stdout.rpartition("\n")
        return Answer(int(status or 0), body + result.stderr)

    def await_ports(self) -> None:
        def is_served() -> bool:
            return all(self.ask(OFFICE, port, "/PING").status in (200, 403) for port in NODE_PORTS.values())

        wait(f"the controller to lead to {self.host}", is_served, PATIENCE_SECONDS)


def build_image(folder: str) -> list[str]:
    """Fills a build context with Traefik, and returns the options for the build."""
    complete = PROGRAMS / ".complete"
    if not complete.exists():
        shutil.rmtree(PROGRAMS, ignore_errors=True)
        run("micromamba", "create", "-y", "-q", "-p", str(PROGRAMS), "--override-channels", "-c", "conda-forge", "traefik=3", timeout=900)
        complete.touch()
    shutil.copy(PROGRAMS / "bin" / "traefik", folder)
    Path(folder, "Dockerfile").write_text(f'FROM {containers.DEBIAN}\nCOPY traefik /traefik\nENTRYPOINT ["/traefik"]\n')
    return []


def check(cluster: Kubernetes, images: Mapping[str, str], make_space: type[Space], tell: Callable[[str], None]) -> None:
    """Puts the production overlay and the chart behind one controller, and tries each of them from every side."""
    folder = Path(cluster.path("ingress"))
    folder.mkdir()
    certificate = _make_certificate(folder)
    for number, address in enumerate((OFFICE, OUTSIDE)):
        _make_client(f"client{number}", address)
    controller, application, production = (
        make_space(name, PASSWORD) for name in (CONTROLLER_NAMESPACE, APPLICATION_NAMESPACE, kubernetes_upgrade.NAMESPACE)
    )
    node = cluster.nodes[0]
    _start_controller(controller, node.name)
    _start_application(application, images["redis"])
    _install_production(cluster, folder, images["mastergate"], production)
    _install_chart(folder, application)
    tell("Traefik " + controller.kubectl("exec", "traefik", "--", "/traefik", "version").split()[1] + " is the ingress controller")

    for name, space, host in (("the production overlay", production, PRODUCTION_HOST), ("the chart", application, CHART_HOST)):
        space.kubectl("create", "secret", "tls", CERTIFICATE_SECRET, "--cert", str(certificate), "--key", str(certificate.with_suffix(".key")))
        entrance = Entrance(host, node.address, certificate)
        entrance.await_ports()
        _check_allowed_client(entrance)
        tell(f"{name}: a client in the allowlist reads and writes by the Ingress with the password, and may not administer")
        _check_refused_client(entrance, space)
        tell(f"{name}: a client outside the allowlist is refused, also with forged headers, and the log names it")
        seen = _check_hidden_client(entrance, controller, is_node_allowed=space is production)
        tell(f"{name}: a client from outside that the controller sees as {seen} does not get the inside rights")
        _check_pod(application, space)
        tell(f"{name}: a pod that connects directly has the inside rights")
        space.check_findings()
    run("kubectl", "delete", "namespace", controller.name, application.name, production.name)


def _check_allowed_client(entrance: Entrance) -> None:
    for entry_point in ENTRY_POINTS:
        port, what = NODE_PORTS["Local", entry_point], f"{OFFICE} at the {entry_point} port of {entrance.host}"
        entrance.ask(OFFICE, port, f"/SET/greeting/hello-{entry_point}").expect(200, "OK", what)
        entrance.ask(OFFICE, port, READ).expect(200, f"hello-{entry_point}", what)
        entrance.ask(OFFICE, port, READ, password="wrong").expect(401, "", what)
        for headers in FORGERIES:
            entrance.ask(OFFICE, port, ADMINISTER, headers).expect(403, "", f"{what} with {headers}")


def _check_refused_client(entrance: Entrance, space: Space) -> None:
    for entry_point, headers in product(ENTRY_POINTS, FORGERIES):
        what = f"{OUTSIDE} at the {entry_point} port of {entrance.host} with {headers}"
        for path in (READ, "/SET/greeting/changed"):
            entrance.ask(OUTSIDE, NODE_PORTS["Local", entry_point], path, headers).expect(403, "", what)
    entrance.ask(OFFICE, NODE_PORTS["Local", "replacing"], READ).expect(200, "hello", "the value after the refused writes")

    # This also shows that the refusals are Mastergate's, and not the controller's.
    def is_logged() -> bool:
        lines = space.kubectl("logs", "--tail=-1", "-l", "app.kubernetes.io/name=mastergate").splitlines()
        return any("client refused" in line and OUTSIDE in line for line in lines)

    wait(f"Mastergate's log to name {OUTSIDE}", is_logged, 30)


def _check_hidden_client(entrance: Entrance, controller: Space, is_node_allowed: bool) -> str:
    """Returns the addresses that the controller saw in place of the client's."""
    for entry_point in ENTRY_POINTS:
        port, what = NODE_PORTS["Cluster", entry_point], f"{OUTSIDE} behind a node, at the {entry_point} port of {entrance.host}"
        # The allowlist can only judge the node now, as k8s/README.md warns.
        entrance.ask(OUTSIDE, port, "/GET/hidden").expect(200 if is_node_allowed else 403, "", what)
        for headers, path in product(FORGERIES, (ADMINISTER, "/FLUSHALL", "/SWAPDB/0/1", "/EVAL/return%201/0")):
            entrance.ask(OUTSIDE, port, path, headers).expect(403, "", f"{what}: {path} with {headers}")

    def addresses() -> set[str]:
        entries = [json.loads(line) for line in controller.kubectl("logs", "traefik").splitlines() if '"/GET/hidden"' in line]
        return {entry["ClientHost"] for entry in entries if entry["RequestHost"] == entrance.host}

    seen: set[str] = wait("the controller to log the requests", addresses, 30)
    assert all(ip_address(address) in INSIDE_NETWORK for address in seen), f"the controller saw {seen}, so no rule for {INSIDE_NETWORK} was tried"
    return ", ".join(sorted(seen))


def _check_pod(application: Space, space: Space) -> None:
    def ask(path: str) -> Answer:
        host, login = f"mastergate.{space.name}", b64encode(f":{PASSWORD}".encode()).decode()
        request = f"GET {path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Basic {login}\r\nConnection: close\r\n\r\n"
        script = f'exec 3<>/dev/tcp/{host}/7379 && printf %s "$0" >&3 && cat <&3'
        response: str = application.kubectl("exec", "application", "--", "timeout", "30", "bash", "-c", script, request)
        # kubectl may write lines of its own before the response.
        status = re.search(r"^HTTP/1\.1 (\d+)", response, re.M)
        return Answer(int(status[1]) if status else 0, response)

    # The refused commands have left the value.
    ask(READ).expect(200, "hello", "a pod that reads")
    ask(ADMINISTER).expect(200, "maxmemory", "a pod that administers")
    ask("/FLUSHALL").expect(200, "OK", "a pod that flushes")


def _make_certificate(folder: Path) -> Path:
    certificate = folder / "tls.crt"
    words = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={PRODUCTION_HOST}"]
    words += ["-addext", f"subjectAltName=DNS:{PRODUCTION_HOST},DNS:{CHART_HOST}"]
    run(*words, "-keyout", str(certificate.with_suffix(".key")), "-out", str(certificate))
    return certificate


def _make_client(device: str, address: str) -> None:
    """Makes a network namespace that is named after its address. Its router is this process's namespace, as that of the nodes is."""
    router = str(ip_address(address) - 1)
    run("ip", "netns", "add", address)
    run("ip", "link", "add", device, "type", "veth", "peer", "name", "eth0", "netns", address)
    run("ip", "addr", "add", f"{router}/24", "dev", device)
    run("ip", "link", "set", device, "up")
    run("ip", "-n", address, "addr", "add", f"{address}/24", "dev", "eth0")
    run("ip", "-n", address, "link", "set", "eth0", "up")
    run("ip", "-n", address, "route", "add", "default", "via", router)


def _start_controller(space: Space, node: str) -> None:
    arguments = ["--providers.kubernetesingress", "--global.checknewversion=false", "--accesslog", "--accesslog.format=json"]
    for name, port in ENTRY_POINTS.items():
        arguments += [f"--entrypoints.{name}.address=:{port}", f"--entrypoints.{name}.http.tls=true"]
    arguments.append("--entrypoints.appending.forwardedheaders.insecure=true")
    documents = CONTROLLER % {"namespace": space.name, "node": node, "image": IMAGE, "arguments": json.dumps(arguments)}
    for policy in ("Local", "Cluster"):
        ports = [{"name": name, "port": port, "nodePort": NODE_PORTS[policy, name]} for name, port in ENTRY_POINTS.items()]
        documents += CONTROLLER_SERVICE % {"name": policy.lower(), "policy": policy, "ports": json.dumps(ports)}
    _start_pod(space, documents)


def _start_application(space: Space, image: str) -> None:
    _start_pod(space, APPLICATION % {"image": image, "password": PASSWORD})
    run("kubectl", "label", "namespace", space.name, "mastergate-client=true")


def _start_pod(space: Space, documents: str) -> None:
    run("kubectl", "create", "namespace", space.name)
    # A pod is refused until its namespace has an account.
    wait("the default account", lambda: "default" in space.kubectl("get", "serviceaccounts", "-o", "name"), PATIENCE_SECONDS)
    space.kubectl("apply", "-f", "-", input=documents)
    space.kubectl("wait", "--for=condition=ready", "pod", "--all", f"--timeout={PATIENCE_SECONDS}s")


def _install_production(cluster: Kubernetes, folder: Path, image: str, space: Space) -> None:
    kubernetes_upgrade.prepare_cluster(cluster)
    shutil.copytree(ROOT / "k8s", folder / "k8s", ignore=shutil.ignore_patterns("secrets"))
    kubernetes_upgrade.fill_in(folder, cluster, image)
    run("kubectl", "apply", "-k", str(folder / OVERLAY))
    kubernetes_upgrade.settle(space)


def _install_chart(folder: Path, space: Space) -> None:
    """Installs the chart with the settings that values.yaml gives as its example for an ingress."""
    example = re.search(r"^(#   http:\n(?:#   .*\n)+)(?:#.*\n)*settings:", (CHART / "values.yaml").read_text(), re.M)
    assert example, "values.yaml has no example above `settings`"
    settings = textwrap.dedent(re.sub(r"^#", "", example[1], flags=re.M))
    ingress = {"enabled": True, "className": "nginx", "hosts": [CHART_HOST], "tlsSecret": CERTIFICATE_SECRET}
    values = folder / "values.yaml"
    values.write_text(f"ingress: {json.dumps(ingress)}\nsettings:\n{textwrap.indent(settings, '  ')}")
    options = f"upstream={{redis:6379}},passwords.redis.value={PASSWORD},replicaCount=1"
    run("helm", "install", "mastergate", str(CHART), "-n", space.name, "-f", str(values), "--set", options)
    space.roll_out("deployment/mastergate")
