"""The manual lists exactly the differences that the judge of Tests/Promises allows."""

import runpy

import records

MANUAL = records.ROOT / "Sources/mastergate/Documentation.docc"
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


def table():
    rows = [["difference", *SET_UPS.values()], ["---", *[":-:"] * len(SET_UPS)]]
    topologies = {}
    for entry in ALLOWED:
        if entry.page is None:
            topologies.setdefault(entry.reason, set()).update(entry.topologies)
    rows += [[reason, *("•" if name in names else "" for name in SET_UPS)] for reason, names in topologies.items()]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def test_table_of_differences_is_the_list_of_the_judge():
    limits = (MANUAL / "Limits.md").read_text()
    assert f"\n\n{table()}\n" in limits, f"Limits.md must have this table:\n{table()}"


def test_each_reason_of_the_judge_is_in_the_manual():
    for entry in ALLOWED:
        page = entry.page or "Limits.md"
        (path,) = records.ROOT.glob(f"Sources/*/*.docc/{page}")
        assert entry.reason in " ".join(path.read_text().split()), f"{page} does not say: {entry.reason}"
