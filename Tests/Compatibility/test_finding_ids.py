"""Every finding has a row in the manual. Tests/DiagnosisTests provokes each one."""

import re

import records


def matches(pattern: str, *files: str) -> set[str]:
    return {name for glob in files for path in records.ROOT.glob(glob) for name in re.findall(pattern, path.read_text(), re.M)}


def ids() -> set[str]:
    return matches(r'^    case (?:\w+ = ")?([\w-]+)', "Sources/Diagnosis/FindingKind.swift")


def test_every_finding_is_in_the_manual():
    page = "Sources/mastergate/Documentation.docc/Troubleshooting.md"
    assert matches(r"^\| `([a-z-]+)` \| (?:critical|warning|notice|unchecked) \|", page) == ids()
