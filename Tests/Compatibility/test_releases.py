"""Today's program and manifests against the record of the last release, and against older records of what users have stored."""

import functools
import json

import accepted
import configurations
import manifests
import pytest
import records
import stored_keys
import surface

ADVICE = "Bring it back, or give the upgrade step in .github/CHANGELOG.md and list the change in Tests/Compatibility/accepted.py."
VARIANTS = [(release, variant) for release in records.releases_with("manifests") for variant in records.load(release, "manifests")]


def expect_only(meant, found, release):
    if complaints := accepted.complaints(found, meant):
        pytest.fail("\n".join([f"Changed since the release {release}:", *complaints, ADVICE]), pytrace=False)


@functools.cache
def rendered(recipe):
    return manifests.fixed_fields(manifests.render(records.ROOT / "k8s", json.loads(recipe)))


def test_the_program_keeps_what_the_last_release_had(surface_now):
    found = surface.changes(records.load(records.LAST, "surface"), surface_now)
    expect_only(accepted.since(records.LAST, accepted.IN_THE_PROGRAM), found, records.LAST)


@pytest.mark.parametrize("release", records.releases_with("configurations"))
def test_configurations_mean_what_they_meant(release, program):
    found = []
    for name, record in records.load(release, "configurations").items():
        now = configurations.values(program, record["file"])
        found += [records.Change(name, key, value, now.get(key)) for key, value in record["values"].items() if now.get(key) != value]
    expect_only(accepted.since(release, accepted.IN_THE_CONFIGURATIONS), found, release)


@pytest.mark.parametrize("release", records.releases_with("keys"))
def test_keys_are_stored_where_the_release_stored_them(release, program):
    before = records.load(release, "keys")
    now = stored_keys.observe(program)
    assert {key: now.get(key) for key in before} == before


@pytest.mark.parametrize(("release", "variant"), VARIANTS)
def test_the_manifests_can_be_applied_over_the_release(release, variant):
    record = records.load(release, "manifests")[variant]
    try:
        now = rendered(json.dumps(record["recipe"]))
    except manifests.NoRenderer as reason:
        pytest.skip(str(reason))
    meant = [change for change in accepted.since(release, accepted.IN_THE_MANIFESTS) if change.part == variant]
    expect_only(meant, manifests.changes(variant, record["objects"], now), release)


@pytest.mark.parametrize("entry", accepted.IN_THE_PROGRAM + accepted.IN_THE_CONFIGURATIONS + accepted.IN_THE_MANIFESTS, ids=lambda entry: entry.step)
def test_an_accepted_change_has_its_upgrade_step(entry):
    assert entry.release in records.RELEASES
    assert f"#### {entry.step}" in (records.ROOT / ".github/CHANGELOG.md").read_text().splitlines()
