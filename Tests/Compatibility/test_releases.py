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

ADVICE = "Bring it back, or list the change in Tests/Compatibility/accepted.py, as the README beside it says."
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


def test_each_accepted_change_has_its_upgrade_step_or_was_in_no_doc():
    changelog = (records.ROOT / ".github/CHANGELOG.md").read_text()
    entries = accepted.IN_THE_PROGRAM + accepted.IN_THE_CONFIGURATIONS + accepted.IN_THE_MANIFESTS
    assert [objection for entry in entries if (objection := accepted.objection(entry, changelog))] == []


def test_each_accepted_change_has_its_record():
    assert {entry.release for entry in accepted.IN_THE_PROGRAM} <= {records.LAST}
    assert {entry.release for entry in accepted.IN_THE_CONFIGURATIONS} <= set(records.releases_with("configurations"))
    assert {entry.release for entry in accepted.IN_THE_MANIFESTS} <= set(records.releases_with("manifests"))


def test_a_change_to_what_users_have_stored_always_has_an_upgrade_step():
    assert all(isinstance(entry, accepted.Accepted) for entry in accepted.IN_THE_CONFIGURATIONS + accepted.IN_THE_MANIFESTS)
