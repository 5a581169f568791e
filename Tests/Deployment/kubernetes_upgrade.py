"""A scenario of test_kubernetes.py: the production overlay is upgraded from 0.1.0 by the changelog's commands, and keeps its volumes.

    make kubernetes KUBERNETES=production_upgrade

The earlier manifests come from git's history. They run today's program: what is tried is the manifests and their scripts.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from kubernetes_nodes import CONTROL, Kubernetes, run, wait

if TYPE_CHECKING:
    from test_kubernetes import Space, Writers

ROOT = Path(__file__).resolve().parents[2]
RELEASE = "25c6b35"
LAST_RELEASE: str = tomllib.loads((ROOT / "Tests/Tools/stages.toml").read_text())["last_release"]
HEADING = "#### The production overlay"
OVERLAY = "k8s/overlays/production"
NAMESPACE, PASSWORD = "mastergate", "for-the-test-only"
WORKLOADS = ("statefulset/redis", "statefulset/sentinel", "deployment/mastergate")
KEYS = 1000
# The earlier network policies look for the cluster's DNS in pods. Here it runs beside the API server.
NAMES_POLICY = f"""
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{name: names-outside-pods}}
spec:
  podSelector: {{}}
  policyTypes: [Egress]
  egress:
    - to: [{{ipBlock: {{cidr: {CONTROL}/32}}}}]
      ports: [{{protocol: UDP, port: 53}}, {{protocol: TCP, port: 53}}]
"""


def upgrade(cluster: Kubernetes, image: str, space: Space, writers: type[Writers], tell: Callable[[str], None]) -> None:
    """Upgrades twice: as somebody who reads the changelog first, and as somebody whose plain apply has been refused."""
    prepare_cluster(cluster)
    for is_refused_first in (False, True):
        folder = Path(cluster.path(f"upgrade-{is_refused_first}"))
        before, after = _checkouts(folder)
        for checkout in (before, after):
            fill_in(checkout, cluster, image)

        run("kubectl", "apply", "-k", str(before / OVERLAY))
        space.kubectl("apply", "-f", "-", input=NAMES_POLICY)
        settle(space)
        client = space.client()
        for number in range(KEYS):
            assert client.command("SET", f"kept:{number}", number) == "OK"
        claims, sentinels = _claims(space), _sentinel_ids(space)
        assert len(claims) == 7, claims
        tell(f"the production overlay of {RELEASE} is there, with {len(claims)} volumes")

        writing = writers(space)
        if is_refused_first:
            _see_refusal(after)
            tell("a plain apply is refused for both StatefulSets and RedisInsight's claim")
        run("sh", "-ec", _commands(), cwd=after, timeout=900)
        settle(space)

        assert _claims(space) == claims, f"the volumes were {claims}, and are {_claims(space)}"
        ids = _sentinel_ids(space)
        assert ids == sentinels, f"the sentinels had the ids {sentinels}, and have {ids}"
        assert "redis-passwords" not in space.kubectl("get", "pods", "-o", "json"), "a pod of the earlier release is left"
        values = space.client().command("MGET", *(f"kept:{number}" for number in range(KEYS)))
        assert values == [str(number) for number in range(KEYS)], f"the kept keys are not served: {str(values)[:200]}"
        # From now on nothing more is needed.
        run("kubectl", "apply", "-k", str(after / OVERLAY))
        space.check_redis_version()
        # Each of the four writers can be with both Mastergates when they end.
        writing.finish("upgraded by the changelog's commands, with the same volumes and data", closedMax=8)
        space.check_findings()
        run("kubectl", "delete", "namespace", space.name)


def _commands() -> str:
    section = (ROOT / ".github/CHANGELOG.md").read_text().partition(f"\n{HEADING}\n")[2]
    block = re.search(r"^```sh\n(.*?)^```$", section, re.M | re.S)
    assert block, f"CHANGELOG.md has no commands below {HEADING}"
    return block[1]


def prepare_cluster(cluster: Kubernetes) -> None:
    """Adds what the overlay expects: the storage class `fast` beside the default one, and the kinds of Prometheus Operator.

    Each call adds volumes, because one that was bound is never bound again.
    """
    items: list[dict[str, object]] = [
        {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "fast"}, "provisioner": "kubernetes.io/no-provisioner"}
    ]
    anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
    # More than are needed, so that a claim that is made anew finds an empty volume, as it would in a cloud.
    first = len(list(Path(cluster.path("volumes")).glob("fast-*")))
    for number in range(first, first + 16):
        place = Path(cluster.path(f"volumes/fast-{number}"))
        place.mkdir()
        volume = {
            "capacity": {"storage": "20Gi"},
            "accessModes": ["ReadWriteOnce"],
            "storageClassName": "fast",
            "nodeAffinity": anywhere,
            "local": {"path": str(place)},
        }
        items.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": place.name}, "spec": volume})
    for kind in ("ServiceMonitor", "PrometheusRule"):
        plural, group = f"{kind.lower()}s", "monitoring.coreos.com"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        definition = {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        }
        metadata = {"name": f"{plural}.{group}"}
        items.append({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": metadata, "spec": definition})
    run("kubectl", "apply", "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    run("kubectl", "wait", "--for=condition=established", "crd", "--all")


def last_version() -> str:
    chart: str = run("git", "-C", str(ROOT), "show", f"{LAST_RELEASE}:k8s/helm/mastergate/Chart.yaml")
    return chart.partition("\nappVersion: ")[2].split()[0]


def check_out(release: str, folder: Path) -> Path:
    """Puts the folder k8s of that release into `folder`, and returns `folder`."""
    folder.mkdir(parents=True)
    run("git", "-C", str(ROOT), "archive", "-o", str(folder / "k8s.tar"), release, "k8s")
    run("tar", "-xf", str(folder / "k8s.tar"), "-C", str(folder))
    return folder


def _checkouts(folder: Path) -> tuple[Path, Path]:
    before, after = check_out(RELEASE, folder / "before"), folder / "after"
    shutil.copytree(ROOT / "k8s", after / "k8s", ignore=shutil.ignore_patterns("secrets"))
    return before, after


def fill_in(checkout: Path, cluster: Kubernetes, image: str) -> None:
    """Provides the passwords and the image, as a user does."""
    overlay = checkout / OVERLAY
    (overlay / "secrets").mkdir()
    for name in ("redis", "sentinel", "clients"):
        (overlay / "secrets" / name).write_text(PASSWORD)
    kustomization = overlay / "kustomization.yaml"
    text = kustomization.read_text()
    named = re.search(r"newName: (\S+), newTag: ([\w.]+)", text)
    assert named, f"{kustomization} names no image"
    for node in cluster.nodes:
        run("ctr", "-a", node.runtime, "-n", "k8s.io", "images", "tag", "--force", image, f"{named[1]}:{named[2]}")
    # There is no image of RedisInsight here. Its claim is bound without a pod.
    kustomization.write_text(text + "replicas:\n  - {name: redisinsight, count: 0}\n")


def settle(space: Space) -> None:
    # The autoscaler adds the second Mastergate.
    wait("two Mastergates", lambda: space.kubectl("get", "deployment/mastergate", "-o", "jsonpath={.spec.replicas}") == "2")
    space.roll_out(*WORKLOADS)
    wait("the former Mastergates to end", lambda: space.pods_are_ready("app.kubernetes.io/name=mastergate"))
    wait("all sentinels to be heard", lambda: space.status().count("agrees") == 3)


def _see_refusal(checkout: Path) -> None:
    result = subprocess.run(["kubectl", "apply", "-k", checkout / OVERLAY], capture_output=True, text=True, timeout=300)
    refused = set(re.findall(r'(\w+)(?:\.apps)? "([\w-]+)" is invalid', result.stderr))
    expected = {("StatefulSet", "redis"), ("StatefulSet", "sentinel"), ("PersistentVolumeClaim", "redisinsight")}
    assert result.returncode and refused == expected, result.stderr


def _claims(space: Space) -> dict[str, tuple[str, str]]:
    """The identity of each claim, and the volume that it is bound to."""
    items = json.loads(space.kubectl("get", "pvc", "-o", "json"))["items"]
    assert all(item["status"]["phase"] == "Bound" and "deletionTimestamp" not in item["metadata"] for item in items), items
    return {item["metadata"]["name"]: (item["metadata"]["uid"], item["spec"]["volumeName"]) for item in items}


def _sentinel_ids(space: Space) -> list[str]:
    """A sentinel makes up its id once, and keeps it on its volume."""
    return [space.kubectl("exec", f"sentinel-{number}", "--", "grep", "^sentinel myid ", "/data/sentinel.conf") for number in range(3)]
