"""A difference from the last release passes only with an upgrade step that is not yet released, or if no doc showed it."""

import pytest
from accepted import Accepted, Undocumented, objection
from record import remove_record
from records import LAST, Change, save

CHANGELOG = """# Changelog

Read the upgrade steps first.

## [Unreleased]

### Added

- A new flag.

### Upgrade steps from 2.0.0

- **The hold is 20 s.** Set `hold: 15s`
  to keep the former one.

#### A long step

Move the volumes.

### Fixed

- A crash.

## [2.0.0] - 2030-01-01

- A note.

### Upgrade steps from 1.0.0

- Rename the claims.
"""
HOLD = [Change("settings", "hold", "15s", "20s")]
METRIC = [Change("metrics", "s: guests", "gauge {}", None)]


@pytest.mark.parametrize("words", ["The hold is 20 s.", "Set `hold: 15s` to keep the former one.", "A long step", "Move the volumes."])
def test_words_of_an_unreleased_step_pass(words):
    assert objection(Accepted(LAST, words, HOLD), CHANGELOG) is None


@pytest.mark.parametrize("words", ["The hold is 30 s.", "A new flag.", "A crash.", "Rename the claims.", "Upgrade steps", "from 2.0.0", "", " "])
def test_other_words_do_not_pass(words):
    assert objection(Accepted(LAST, words, HOLD), CHANGELOG)


def test_a_step_no_longer_passes_once_it_is_released():
    released = CHANGELOG.replace("## [Unreleased]\n", "## [Unreleased]\n\n## [3.0.0] - 2030-02-01\n")
    assert "[Unreleased] has no such words" in objection(Accepted(LAST, "The hold is 20 s.", HOLD), released)


def test_an_older_record_takes_a_released_step_and_no_other_words():
    assert objection(Accepted("older", "Rename the claims.", HOLD), CHANGELOG) is None
    assert objection(Accepted("older", "A note.", HOLD), CHANGELOG)


def test_what_no_doc_showed_needs_a_reason_and_no_step():
    assert objection(Undocumented(LAST, "No page names it.", METRIC), CHANGELOG) is None
    assert objection(Undocumented(LAST, " ", METRIC), CHANGELOG)


@pytest.mark.parametrize("changes", [HOLD, [*METRIC, Change("reloadable settings", "hold", "yes", None)]])
def test_a_setting_is_never_undocumented(changes):
    assert "needs an upgrade step" in objection(Undocumented(LAST, "No page names it.", changes), CHANGELOG)


@pytest.mark.parametrize(("changed_since", "kept"), [("older", []), ("last", ["last", "last/manifests.json"])])
def test_a_replaced_record_keeps_only_the_stored_data_that_has_changed(changed_since, kept, tmp_path, monkeypatch):
    monkeypatch.setattr("records.FOLDER", tmp_path)
    monkeypatch.setattr("accepted.IN_THE_MANIFESTS", [Accepted(changed_since, "Move the volumes.", [Change("base", "claim", "there", None)])])
    for name in ("surface", "configurations", "keys", "manifests"):
        save("last", name, {})
    remove_record("last")
    assert sorted(str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*")) == kept
