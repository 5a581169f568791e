#!/usr/bin/python3
"""Records a release in place of the last one, so that the tests compare every later state with it."""

import argparse
from pathlib import Path

import accepted
import configurations
import manifests
import records
import stored_keys
import surface

RUNS = 3


def remove_record(release: str) -> None:
    """Keeps the configurations or manifests if the new release has changed them: they are the only sample of what users have stored."""
    changed = {"configurations": accepted.IN_THE_CONFIGURATIONS, "manifests": accepted.IN_THE_MANIFESTS}
    folder = records.FOLDER / release
    for path in list(folder.iterdir()):
        if not accepted.since(release, changed.get(path.stem, [])):
            path.unlink()
    if not any(folder.iterdir()):
        folder.rmdir()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("release", help="the name of the record: the release's commit or tag")
    parser.add_argument("--program", type=Path, default=records.ROOT / ".build/debug/mastergate", help="the release's program")
    parser.add_argument("--k8s", type=Path, default=records.ROOT / "k8s", help="the release's manifests")
    arguments = parser.parse_args()
    if arguments.release in records.RELEASES:
        parser.error(f"{arguments.release} is recorded already. A change that is meant belongs in accepted.py")

    first, *others = (surface.observe(arguments.program.resolve()) for _ in range(RUNS))
    # What differs between two runs of the same program would fail tests by chance.
    for change in {change for other in others for change in surface.changes(first, other)}:
        print(f"left out, because it is not the same in each run: {change}")
        first[change.part].pop(change.name, None)
    for scene, outcome in list(first["scenes"].items()):
        if outcome != "runs":
            print(f"left out: the scene {scene} is {outcome}")
            del first["scenes"][scene]

    variants = {}
    for variant, recipe in manifests.recipes(arguments.k8s).items():
        objects = manifests.fixed_fields(manifests.lasting(manifests.render(arguments.k8s, recipe)))
        variants[variant] = {"recipe": recipe, "objects": {name: fields for name, fields in objects.items() if fields}}
    meanings = configurations.observe(arguments.program.resolve())
    keys = stored_keys.observe(arguments.program.resolve())
    records.save(arguments.release, "configurations", meanings)
    records.save(arguments.release, "keys", keys)
    records.save(arguments.release, "surface", first)
    records.save(arguments.release, "manifests", variants)
    remove_record(records.LAST)
    print(f"recorded {sum(map(len, first.values()))} items of the program and {len(variants)} variants of the manifests")


if __name__ == "__main__":
    main()
