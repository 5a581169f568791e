"""The comparison of programs notices each kind of loss or change in what a program prints, and lets additions pass."""

import copy

import accepted
import pytest
import records
import surface
from records import Change


def flag(*names, kind="option", **more):
    spellings = [{"kind": "short" if len(name) == 1 else "long", "name": name} for name in names]
    return {"kind": kind, "names": spellings, "isOptional": True, "isRepeating": False, **more}


def program():
    run = [flag("upstream", "u", isRepeating=True, abstract="Redis (MASTERGATE_UPSTREAM)"), flag("print-config", kind="flag")]
    explain = [{"kind": "positional", "isOptional": True, "isRepeating": False}, flag("admin", defaultValue="127.0.0.1:9379")]
    return {
        "help": {
            "defaultSubcommand": "run",
            "subcommands": [
                {"commandName": "run", "arguments": run},
                {"commandName": "rules", "subcommands": [{"commandName": "explain", "arguments": explain}]},
            ],
        },
        "reference": "| key | default | what it sets |\n|---|---|---|\n| `hold` | `15s` | How long ↻ |\n| `user` |  | Who |\n",
        "metrics": (
            '# TYPE up gauge\nup{name="a",addr="127.0.0.1:1"} 1\n# TYPE errors_total counter\nerrors_total 0\n'
            '# TYPE wait histogram\nwait_bucket{le="0.1"} 0\nwait_bucket{le="+Inf"} 0\nwait_sum 0\nwait_count 0\n'
        ),
        "status": {"ready": True, "claim": None, "masters": [{"epoch": 1}, {"epoch": None}]},
    }


def changes_by(edit):
    def read(printed):
        return surface.merge(
            surface.read_help(printed["help"]),
            surface.read_settings(printed["reference"]),
            surface.read_metrics("s", printed["metrics"]),
            surface.read_status("s:", printed["status"]),
        )

    later = program()
    edit(later)
    return [str(change) for change in surface.changes(read(program()), read(later))]


def text(part, old, new):
    def edit(printed):
        assert old in printed[part]
        printed[part] = printed[part].replace(old, new)

    return edit


def of_run(printed):
    return printed["help"]["subcommands"][0]["arguments"]


def of_explain(printed):
    return printed["help"]["subcommands"][1]["subcommands"][0]["arguments"]


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        (lambda p: p["help"]["subcommands"].pop(), "commands: rules explain is gone"),
        (lambda p: p["help"].update(defaultSubcommand="rules"), "commands: mastergate without a command was 'run', is 'rules'"),
        (lambda p: of_run(p).pop(), "flags: run --print-config is gone"),
        (lambda p: of_run(p)[0]["names"].pop(), "flags: run -u is gone"),
        (lambda p: of_run(p)[1].update(kind="option"), "flags: run --print-config was 'flag', is 'option'"),
        (lambda p: of_run(p)[0].update(isRepeating=False), "repeatable flags: run --upstream is gone"),
        (lambda p: of_run(p)[0].update(abstract="Redis (MASTERGATE_REDIS)"), "variables: run MASTERGATE_UPSTREAM is gone"),
        (lambda p: of_run(p).append(flag("new", isOptional=False)), "commands: run was 'requires nothing', is 'requires --new'"),
        (lambda p: of_explain(p).pop(0), "flags: rules explain argument 1 is gone"),
        (lambda p: of_explain(p)[1].update(defaultValue=":1"), "flag defaults: rules explain --admin was '127.0.0.1:9379', is ':1'"),
        (text("reference", "`user`", "`login`"), "settings: user is gone"),
        (text("reference", "15s", "20s"), "settings: hold was '15s', is '20s'"),
        (text("reference", "`user` |  |", "`user` | `me` |"), "settings: user was '', is 'me'"),
        (text("reference", "↻", ""), "reloadable settings: hold is gone"),
        (text("metrics", "errors_total 0\n", ""), "metrics: s: errors_total is gone"),
        (text("metrics", "up gauge", "up counter"), "metrics: s: up was 'gauge {addr,name}', is 'counter {addr,name}'"),
        (text("metrics", ',addr="127.0.0.1:1"', ""), "metrics: s: up was 'gauge {addr,name}', is 'gauge {name}'"),
        (text("metrics", "errors_total 0", 'errors_total{pool="a"} 0'), "metrics: s: errors_total was 'counter {}', is 'counter {pool}'"),
        (text("metrics", '"0.1"', '"0.2"'), "label values: s: wait le=0.1 is gone"),
        (lambda p: p["status"].pop("claim"), "status fields: s: .claim is gone"),
        (lambda p: p["status"].update(ready="yes"), "status fields: s: .ready was 'boolean', is 'text'"),
        (lambda p: p["status"].update(masters=[{}]), "status fields: s: .masters[].epoch is gone"),
        (lambda p: p["status"]["masters"].pop(0), "status fields: s: .masters[].epoch was 'number', is 'null'"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_change_is_noticed(edit, expected):
    assert expected in changes_by(edit)


@pytest.mark.parametrize(
    "edit",
    [
        lambda p: of_run(p).append(flag("new")),
        lambda p: of_explain(p)[1].update(isRepeating=True),
        text("reference", "Who |", "Who it is ↻ |\n| `new` | `1` | More |"),
        text("metrics", '127.0.0.1:1"} 1\n', '127.0.0.1:2"} 0\n# TYPE new gauge\nnew 1\n'),
        lambda p: p["status"].update(claim="a:1", ready=False, new=1),
    ],
)
def test_an_addition_passes(edit):
    assert changes_by(edit) == []


@pytest.mark.parametrize("part", sorted(records.load(records.LAST, "surface")))
def test_each_part_of_the_real_program_is_compared(part, surface_now):
    name, value = min(surface_now[part].items())
    later = copy.deepcopy(surface_now)
    later[part][name] = "another"
    assert surface.changes(surface_now, later) == [Change(part, name, value, "another")]
    del later[part][name]
    assert surface.changes(surface_now, later) == [Change(part, name, value, None)]


def test_an_exception_covers_its_own_change_and_no_other():
    meant, further = Change("settings", "hold", "15s", "20s"), Change("settings", "hold", "15s", "30s")
    assert accepted.complaints([meant], [meant]) == []
    assert str(further) in accepted.complaints([further], [meant])
    assert accepted.complaints([], [meant]) == [f"in accepted.py, but not found: {meant}"]
    assert accepted.since("b", [accepted.Accepted("a", "step", [meant])]) == []
