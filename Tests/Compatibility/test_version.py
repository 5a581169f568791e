"""One script sets the version everywhere."""

import re
import shutil
import subprocess

import pytest
import records

FOLDERS = ["Sources/mastergate", "Tests/Tools", "Tests/Deployment", "docker", "k8s", ".github"]


@pytest.fixture
def tree(tmp_path):
    for folder in FOLDERS:
        shutil.copytree(records.ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    return tmp_path


def set_version(tree, *arguments):
    command = [records.ROOT / "Tests/Tools/set-version.py", "--root", tree, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)


def version(tree):
    return re.search(r'let version = "(.*)"', (tree / "Sources/mastergate/Main.swift").read_text())[1]


def test_every_place_has_the_programs_version(tree):
    checked = set_version(tree, "--check", version(tree))
    assert checked.returncode == 0, checked.stderr


def test_no_manifest_keeps_the_former_version(tree):
    former = version(tree)
    assert set_version(tree, "--check", "99.0.0").returncode == 1
    assert version(tree) == former
    assert set_version(tree, "99.0.0").returncode == 0
    assert version(tree) == "99.0.0"
    manifests = [*(tree / "k8s").rglob("*.yaml"), tree / "docker/Dockerfile"]
    assert [path.name for path in manifests if former in path.read_text()] == []
    assert (tree / "docker/debian/changelog").read_text().startswith("mastergate (99.0.0-1)")
    assert "\n## [99.0.0] - " in (tree / ".github/CHANGELOG.md").read_text()


@pytest.mark.parametrize(("given", "words"), [("0.0.1", "older than the present version"), ("v1", "such as 1.2.3")])
def test_wrong_version_changes_nothing(tree, given, words):
    former = version(tree)
    assert words in set_version(tree, given).stderr
    assert version(tree) == former
