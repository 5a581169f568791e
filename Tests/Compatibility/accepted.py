"""The differences from a record that are meant. Each has an upgrade step in the changelog, or concerns something that no doc showed."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass

from records import LAST, Change

# AllSettings.md is made from the same text as these parts of a record.
ALWAYS_DOCUMENTED = ("settings", "reloadable settings")


@dataclass(frozen=True)
class Accepted:
    """Changes with an upgrade step. `step` quotes it from the changelog."""

    release: str
    step: str
    changes: list[Change]


@dataclass(frozen=True)
class Undocumented:
    """Changes to something that the user docs of the release did not show. `reason` says how that is known."""

    release: str
    reason: str
    changes: list[Change]


def _claim_templates(size: str, *, labelled: bool, fast: bool) -> str:
    metadata = {"name": "data"} | ({"labels": {"app.kubernetes.io/part-of": "mastergate"}} if labelled else {})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}} | ({"storageClassName": "fast"} if fast else {})
    return json.dumps([{"metadata": metadata, "spec": spec}], sort_keys=True)


IN_THE_PROGRAM: list[Accepted | Undocumented] = []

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


def since(release: str, accepted: Sequence[Accepted | Undocumented]) -> list[Change]:
    return [change for entry in accepted if entry.release == release for change in entry.changes]


def complaints(found: list[Change], meant: list[Change]) -> list[str]:
    """An exception that no longer applies is a fault too: the changelog would tell users something false."""
    unexpected = [str(change) for change in found if change not in meant]
    return unexpected + [f"in accepted.py, but not found: {change}" for change in meant if change not in found]


def objection(entry: Accepted | Undocumented, changelog: str) -> str | None:
    """Returns why the entry does not excuse its changes, or None if it does."""
    if isinstance(entry, Undocumented):
        if any(change.part in ALWAYS_DOCUMENTED for change in entry.changes):
            return "the manual shows every setting, so a change to one needs an upgrade step"
        return None if entry.reason.strip() else "the reason is empty"
    quote = " ".join(entry.step.split())
    if not quote:
        return "the quotation is empty"
    # The step for an older record may have been released already.
    where = "[Unreleased]" if entry.release == LAST else ""
    if any(quote in steps for steps in _upgrade_steps(changelog, where)):
        return None
    return f'{where or "the changelog"} has no such words below a heading "Upgrade steps": {quote}'


def _upgrade_steps(changelog: str, title: str) -> list[str]:
    """Returns the steps of each release whose title begins so, each as one line."""
    releases = [text for text in re.split(r"^## ", changelog, flags=re.M)[1:] if text.startswith(title)]
    sections = [text for release in releases for text in re.split(r"^### ", release, flags=re.M)[1:]]
    return [" ".join(text.partition("\n")[2].split()) for text in sections if text.startswith("Upgrade steps")]
