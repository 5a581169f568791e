"""The manual lists exactly the differences that the judge of Tests/Promises allows."""

import runpy

import pytest
import records

ALLOWED = runpy.run_path(records.ROOT / "Tests/Promises/judge/allowed.py")["ALLOWED"]
SET_UPS = {
    "single": "single master",
    "replica_reads": "replica reads",
    "mirror": "mirror",
    "routes": "routes",
    "cluster": "cluster",
    "hash_tag": "`hash_tag`",
    "standalone": "standalone",
}


# The beginnings of the rows that change a user's decision. The manual has those, and a module's guide the others.
IN_MANUAL = (
    "`RENAME`",
    "`SUNION`",
    "A transaction needs",
    "A command for all masters",
    "`AUTH`, `SELECT`",
    "`WAIT`",
    "`MSET`",
    "`FLUSHDB`",
    "There is only database 0",
    "`CLIENT SETINFO`",
)


def text_of(page):
    (path,) = records.ROOT.glob(f"Sources/*/*.docc/{page}")
    return path.read_text()


def table(page):
    rows = [["difference", *SET_UPS.values()], ["---", *[":-:"] * len(SET_UPS)]]
    topologies = {}
    for entry in sorted(ALLOWED, key=lambda entry: "single" not in getattr(entry, "topologies", ())):
        if entry.page is None and entry.reason.startswith(IN_MANUAL) == (page == "Limits.md"):
            topologies.setdefault(entry.reason, set()).update(entry.topologies)
    rows += [[reason, *("•" if name in names else "" for name in SET_UPS)] for reason, names in topologies.items()]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


@pytest.mark.parametrize("page", ["Limits.md", "RareDifferences.md"])
def test_table_of_differences_is_the_list_of_the_judge(page):
    assert f"\n\n{table(page)}\n" in text_of(page), f"{page} must have this table:\n{table(page)}"


def test_each_reason_of_the_judge_is_in_the_manual():
    for entry in ALLOWED:
        if entry.page:
            assert entry.reason in " ".join(text_of(entry.page).split()), f"{entry.page} does not say: {entry.reason}"
