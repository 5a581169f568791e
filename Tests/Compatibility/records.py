"""The records of the releases, and how something differs from them."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
FOLDER = Path(__file__).resolve().parent / "releases"
RELEASES = sorted(path.name for path in FOLDER.glob("*") if path.is_dir())
# Only the last release has a record of its surface. Of an older one, only what guards stored data is kept.
(LAST,) = (path.parent.name for path in FOLDER.glob("*/surface.json"))


@dataclass(frozen=True)
class Change:
    """An item of a release that is different now. `after` is None if it is gone."""

    part: str
    name: str
    before: str
    after: str | None

    def __str__(self) -> str:
        return f"{self.part}: {self.name} " + ("is gone" if self.after is None else f"was {self.before!r}, is {self.after!r}")


def releases_with(name: str) -> list[str]:
    return [release for release in RELEASES if (FOLDER / release / f"{name}.json").exists()]


def load(release: str, name: str) -> Any:
    return json.loads((FOLDER / release / f"{name}.json").read_text())


def save(release: str, name: str, record: object) -> None:
    (FOLDER / release).mkdir(parents=True, exist_ok=True)
    (FOLDER / release / f"{name}.json").write_text(json.dumps(record, indent=1, sort_keys=True) + "\n")
