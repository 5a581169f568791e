"""The comparison of manifests notices each change that Kubernetes refuses, and lets the others pass."""

import shutil

import manifests
import pytest
import records
import yaml


def changes_between(kind, before, after):
    def read(text):
        return manifests.fixed_fields([{"kind": kind, "metadata": {"name": "x"}, **yaml.safe_load(text)}])

    return [change.name.removeprefix(f"{kind} ") for change in manifests.changes("variant", read(before), read(after))]


@pytest.mark.parametrize(
    ("kind", "field", "before", "after"),
    [
        ("StatefulSet", "spec.selector", "spec: {selector: {matchLabels: {a: b}}}", "spec: {selector: {matchLabels: {a: b, c: d}}}"),
        ("StatefulSet", "spec.serviceName", "spec: {serviceName: a}", "spec: {serviceName: b}"),
        ("StatefulSet", "spec.volumeClaimTemplates", "spec: {volumeClaimTemplates: [{metadata: {name: a}}]}", "spec: {}"),
        ("StatefulSet", "spec.podManagementPolicy", "spec: {}", "spec: {podManagementPolicy: Parallel}"),
        ("Deployment", "spec.selector", "spec: {selector: {matchLabels: {a: b}}}", "spec: {selector: {matchLabels: {a: c}}}"),
        ("DaemonSet", "spec.selector", "spec: {selector: {matchLabels: {a: b}}}", "spec: {selector: {matchLabels: {a: c}}}"),
        ("Job", "spec.template", "spec: {template: {spec: {containers: [{image: a}]}}}", "spec: {template: {spec: {containers: [{image: b}]}}}"),
        ("Service", "spec.clusterIP", "spec: {clusterIP: None}", "spec: {}"),
        ("Service", "spec.clusterIP", "spec: {}", "spec: {clusterIP: None}"),
        ("Service", "spec.ipFamilies.0", "spec: {ipFamilies: [IPv4]}", "spec: {ipFamilies: [IPv6, IPv4]}"),
        ("StorageClass", "parameters", "parameters: {type: a}", "parameters: {type: b}"),
        ("StorageClass", "provisioner", "provisioner: a", "provisioner: b"),
        ("StorageClass", "reclaimPolicy", "{}", "reclaimPolicy: Retain"),
        ("StorageClass", "volumeBindingMode", "{}", "volumeBindingMode: WaitForFirstConsumer"),
        ("PersistentVolumeClaim", "spec.storageClassName", "spec: {}", "spec: {storageClassName: fast}"),
        ("PersistentVolumeClaim", "spec.accessModes", "spec: {accessModes: [ReadWriteOnce]}", "spec: {accessModes: [ReadWriteMany]}"),
        ("PersistentVolumeClaim", "spec.resources", "spec: {resources: {requests: {storage: 2Gi}}}", "spec: {resources: {requests: {storage: 1Gi}}}"),
        ("RoleBinding", "roleRef", "roleRef: {name: a}", "roleRef: {name: b}"),
        ("ClusterRoleBinding", "roleRef", "roleRef: {name: a}", "roleRef: {name: b}"),
        ("Secret", "type", "{}", "type: kubernetes.io/tls"),
        ("Secret", "data", "{immutable: true, data: {a: b}}", "{immutable: true, data: {a: c}}"),
        ("ConfigMap", "data", "{immutable: true, data: {a: b}}", "{immutable: true, data: {a: c}}"),
        ("CustomResourceDefinition", "spec.scope", "spec: {scope: Namespaced, versions: []}", "spec: {scope: Cluster, versions: []}"),
        ("CustomResourceDefinition", "version v1", "spec: {versions: [{name: v1}]}", "spec: {versions: [{name: v2}]}"),
    ],
)
def test_a_field_that_cannot_be_updated_is_noticed(kind, field, before, after):
    assert changes_between(kind, before, after) == [f"x {field}"]


def test_an_immutable_config_map_must_stay_immutable():
    assert "x immutable" in changes_between("ConfigMap", "{immutable: true, data: {a: b}}", "{data: {a: b}}")


@pytest.mark.parametrize("kind", manifests.WITH_DATA)
def test_a_new_name_for_what_has_data_is_noticed(kind):
    assert changes_between(kind, "{}", "metadata: {name: y}") == ["x"]


@pytest.mark.parametrize(
    ("kind", "before", "after"),
    [
        ("StatefulSet", "spec: {replicas: 3, template: {a: b}}", "spec: {replicas: 5, template: {a: c}, podManagementPolicy: OrderedReady}"),
        ("Deployment", "{}", "metadata: {name: y}"),
        ("Service", "spec: {selector: {a: b}, ipFamilies: [IPv4]}", "spec: {selector: {a: c}, ipFamilies: [IPv4, IPv6]}"),
        ("ConfigMap", "data: {a: b}", "{immutable: true, data: {a: c}}"),
        ("Secret", "data: {a: b}", "{type: Opaque, data: {a: c}}"),
        ("Pod", "{metadata: {name: x, annotations: {helm.sh/hook: test}}, spec: {a: b}}", "spec: {a: c}"),
    ],
)
def test_an_update_that_kubernetes_takes_passes(kind, before, after):
    assert changes_between(kind, before, after) == []


def test_only_a_job_that_deletes_itself_is_left_out():
    staying, leaving = {"kind": "Job", "spec": {}}, {"kind": "Job", "spec": {"ttlSecondsAfterFinished": 60}}
    assert manifests.lasting([staying, leaving]) == [staying]


@pytest.mark.parametrize(
    ("variant", "file", "old", "new", "expected"),
    [
        ("overlays/production", "overlays/production/settings.yaml", "20Gi", "30Gi", "StatefulSet mastergate/redis spec.volumeClaimTemplates"),
        ("overlays/demo", "base/kustomization.yaml", "includeTemplates", "includeSelectors", "Deployment mastergate-demo/mastergate spec.selector"),
        ("chart with redis.yaml", "helm/mastergate/templates/redis.yaml", "Parallel", "OrderedReady", "mastergate-redis spec.podManagementPolicy"),
    ],
)
def test_a_change_is_noticed_through_the_renderer(variant, file, old, new, expected, tmp_path):
    k8s = shutil.copytree(records.ROOT / "k8s", tmp_path / "k8s", ignore=shutil.ignore_patterns("secrets"))
    (k8s / file).write_text((k8s / file).read_text().replace(old, new))
    record = records.load(records.LAST, "manifests")[variant]
    try:
        now = manifests.fixed_fields(manifests.render(k8s, record["recipe"]))
    except manifests.NoRenderer as reason:
        pytest.skip(str(reason))
    assert any(change.name.endswith(expected) for change in manifests.changes(variant, record["objects"], now))


def test_a_renderer_that_cannot_be_installed_says_why(tmp_path, monkeypatch):
    monkeypatch.setattr(manifests, "TOOLS", tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(manifests.NoRenderer, match=r"helm is not installed.*No such file or directory: 'micromamba'"):
        manifests.render(records.ROOT / "k8s", {"values": {}})
