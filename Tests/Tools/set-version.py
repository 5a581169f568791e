#!/usr/bin/env python3
"""Sets the version of a release everywhere: program, image, package, manifests, chart and changelogs.

Tests/Tools/set-version.py 0.3.0
Tests/Tools/set-version.py --check 0.3.0     # changes nothing, and fails if a place has another version
"""

import argparse
import datetime
import email.utils
import re
import sys
from pathlib import Path

VERSION = r"\d+\.\d+\.\d+"
# What stands before the version in each file.
PLACES = {
    "Sources/mastergate/Main.swift": r'let version = "',
    "Tests/Deployment/test_kubernetes.py": r"library/mastergate:",
    "docker/Dockerfile": r"ARG VERSION=",
    "k8s/README.md": r" mastergate:",
    "k8s/base/mastergate/mastergate.yaml": r"image: mastergate:",
    "k8s/helm/mastergate/Chart.yaml": r"^(?:version|appVersion): ",
    "k8s/overlays/production/kustomization.yaml": r"/mastergate, newTag: ",
}
CHANGELOG, DEBIAN_CHANGELOG = ".github/CHANGELOG.md", "docker/debian/changelog"


def with_version(name: str, text: str, version: str) -> str:
    changed, count = re.subn(f"({PLACES[name]}){VERSION}", rf"\g<1>{version}", text, flags=re.MULTILINE)
    if count == 0:
        sys.exit(f"{name} no longer names a version where this script looks for it")
    return changed


def with_section(text: str, version: str, now: datetime.datetime) -> str:
    if f"\n## [{version}]" in text:
        return text
    if "\n## [Unreleased]\n" not in text:
        sys.exit(f"{CHANGELOG} has no section [Unreleased]")
    return text.replace("\n## [Unreleased]\n", f"\n## [Unreleased]\n\n## [{version}] - {now:%Y-%m-%d}\n")


def with_entry(text: str, version: str, now: datetime.datetime) -> str:
    if text.startswith(f"mastergate ({version}-"):
        return text
    maintainer = re.findall(r"^ -- (.*>)", text, flags=re.MULTILINE)[0]
    head = f"mastergate ({version}-1) unstable; urgency=medium"
    return f"{head}\n\n  * New upstream release.\n\n -- {maintainer}  {email.utils.format_datetime(now)}\n\n{text}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("version")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parents[2], help="the source tree")
    options = parser.parse_args()
    version, now = options.version, datetime.datetime.now(datetime.UTC)
    if not re.fullmatch(VERSION, version):
        sys.exit(f"expected a version such as 1.2.3, found {version!r}")
    old = {name: (options.root / name).read_text() for name in [*PLACES, CHANGELOG, DEBIAN_CHANGELOG]}
    present = re.findall(rf"\(({VERSION})-", old[DEBIAN_CHANGELOG])[0]
    if [int(part) for part in version.split(".")] < [int(part) for part in present.split(".")]:
        sys.exit(f"{version} is older than the present version, {present}")
    new = {name: with_version(name, old[name], version) for name in PLACES}
    new[CHANGELOG] = with_section(old[CHANGELOG], version, now)
    new[DEBIAN_CHANGELOG] = with_entry(old[DEBIAN_CHANGELOG], version, now)
    changed = [name for name in new if new[name] != old[name]]
    if options.check and changed:
        sys.exit(f"not at {version}: {', '.join(changed)}")
    for name in changed:
        (options.root / name).write_text(new[name])
        print(name)


if __name__ == "__main__":
    main()
