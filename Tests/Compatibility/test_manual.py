"""The manual lists exactly the differences that the judge of Tests/Promises allows."""

import runpy

import records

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
    allowed = runpy.run_path(records.ROOT / "Tests/Promises/judge/allowed.py")["ALLOWED"]
    rows = [["difference", *SET_UPS.values()], ["---", *[":-:"] * len(SET_UPS)]]
    topologies = {}
    for entry in allowed:
        topologies.setdefault(entry.reason, set()).update(entry.topologies)
    rows += [[reason, *("•" if name in names else "" for name in SET_UPS)] for reason, names in topologies.items()]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def test_table_of_differences_is_the_list_of_the_judge():
    limits = (records.ROOT / "Sources/mastergate/Documentation.docc/Limits.md").read_text()
    assert f"\n\n{table()}\n" in limits, f"Limits.md must have this table:\n{table()}"
