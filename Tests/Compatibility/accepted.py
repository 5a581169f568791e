"""The changes since a release that are meant. Each names the heading in CHANGELOG.md that tells users how to upgrade."""

import json
from dataclasses import dataclass

from records import Change


@dataclass(frozen=True)
class Accepted:
    release: str
    step: str
    changes: list[Change]


def _claim_templates(size: str, *, labelled: bool, fast: bool) -> str:
    metadata = {"name": "data"} | ({"labels": {"app.kubernetes.io/part-of": "mastergate"}} if labelled else {})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}} | ({"storageClassName": "fast"} if fast else {})
    return json.dumps([{"metadata": metadata, "spec": spec}], sort_keys=True)


IN_THE_PROGRAM: list[Accepted] = []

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
