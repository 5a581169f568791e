"""The changes since a release that are meant. Each names the heading in CHANGELOG.md that tells users how to upgrade."""

import json
from dataclasses import dataclass

from records import Change


@dataclass(frozen=True)
class Accepted:
    release: str
    step: str
    changes: list[Change]


def _with_pool(name: str, kind: str, *labels: str) -> Change:
    before, after = ",".join(labels), ",".join(sorted([*labels, "pool"]))
    return Change("metrics", f"two_masters: mastergate_{name}", f"{kind} {{{before}}}", f"{kind} {{{after}}}")


def _claim_templates(size: str, *, labelled: bool, fast: bool) -> str:
    metadata = {"name": "data"} | ({"labels": {"app.kubernetes.io/part-of": "mastergate"}} if labelled else {})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}} | ({"storageClassName": "fast"} if fast else {})
    return json.dumps([{"metadata": metadata, "spec": spec}], sort_keys=True)


IN_THE_PROGRAM = [
    Accepted("25c6b35", "A plus sign in a path", [Change("answers", "GET /ECHO/a+b", '{"ECHO":"a b"}', '{"ECHO":"a+b"}')]),
    Accepted("25c6b35", "Problems in the status JSON", [Change("status fields", "sentinels: /?format=json .problems[]", "text", "object")]),
    Accepted("25c6b35", "Blocked clients in a crash", [Change("answers", "BLPOP when the sentinels' master dies", "-UNKNOWN", "closed")]),
    *(
        Accepted(release, "Blocked clients in an outage", [Change("answers", "BLPOP when a single server dies", "-UNKNOWN", "closed")])
        for release in ("eeca4ec", "52833d72", "v0.3.0", "v0.4.0")
    ),
    Accepted("25c6b35", "Idle HTTP connections", [Change("settings", "http.idle_timeout", "60s", "75s")]),
    Accepted(
        "25c6b35",
        "Metrics of a single server",
        [
            Change("metrics", "one_server: mastergate_replicas", "gauge {name,state}", None),
            Change("metrics", "one_server: mastergate_sentinel_quorum", "gauge {name}", None),
            Change("label values", "one_server: mastergate_replicas name=mymaster", "yes", None),
            Change("label values", "one_server: mastergate_replicas state=offline", "yes", None),
            Change("label values", "one_server: mastergate_replicas state=online", "yes", None),
            Change("label values", "one_server: mastergate_sentinel_quorum name=mymaster", "yes", None),
        ],
    ),
    Accepted(
        "25c6b35",
        "Metrics of several masters",
        [
            _with_pool("commands_total", "counter", "class"),
            _with_pool("error_replies_total", "counter", "class"),
            _with_pool("held_clients", "gauge"),
            _with_pool("held_clients_total", "counter"),
            _with_pool("readonly_replies_total", "counter"),
            _with_pool("refused_no_master_total", "counter"),
            _with_pool("requests_run_again_total", "counter"),
            _with_pool("unknown_outcomes_total", "counter"),
            _with_pool("upstream_connections", "gauge", "state"),
            _with_pool("upstream_connections_total", "counter"),
            _with_pool("upstream_errors_total", "counter", "kind"),
            _with_pool("upstream_latency_seconds", "histogram", "le"),
        ],
    ),
]

IN_THE_CONFIGURATIONS: list[Accepted] = []

IN_THE_MANIFESTS = [
    Accepted(
        "25c6b35",
        "The production overlay",
        [
            Change("overlays/production", "PersistentVolumeClaim mastergate/redisinsight spec.storageClassName", "null", "fast"),
            Change(
                "overlays/production",
                "StatefulSet mastergate/redis spec.volumeClaimTemplates",
                _claim_templates("20Gi", labelled=False, fast=True),
                _claim_templates("20Gi", labelled=True, fast=True),
            ),
            Change(
                "overlays/production",
                "StatefulSet mastergate/sentinel spec.volumeClaimTemplates",
                _claim_templates("64Mi", labelled=True, fast=False),
                _claim_templates("64Mi", labelled=True, fast=True),
            ),
        ],
    ),
]


def since(release: str, accepted: list[Accepted]) -> list[Change]:
    return [change for entry in accepted if entry.release == release for change in entry.changes]


def complaints(found: list[Change], meant: list[Change]) -> list[str]:
    """An exception that no longer applies is a fault too: the changelog would tell users something false."""
    unexpected = [str(change) for change in found if change not in meant]
    return unexpected + [f"in accepted.py, but not found: {change}" for change in meant if change not in found]
