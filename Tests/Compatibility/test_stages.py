"""The release check never takes a stage for passed that has not, and the former targets of make keep working."""

import os
import signal
import subprocess
import tomllib

import pytest
import records
from processes import eventually

CHECK = records.ROOT / "Tests/Tools/check.py"
WAITING = "\nlane = 'waiting'"
FORMER_TARGETS = """
    allocations bench browser check-deb check-deploy conformance containers doctor-judge failover-waits fuzz guides hit-counter http-clients
    instructions isolation job-queues kubernetes migration-rate pods pods-tls round-trips sanitize sentinel-clients soak status-page
    steady-libraries storms test-integration test-matrix test-servers write-histories"""
# As on a busy machine, the command runs before Popen has returned.
SLOW_START = """
import subprocess, time
start = subprocess.Popen.__init__
def start_slowly(self, words, **options):
    start(self, words, **options)
    time.sleep(1 if "sleeper" in words[-1] else 0)
subprocess.Popen.__init__ = start_slowly
"""


class Tree:
    """A repository whose stages write their names into a journal."""

    def __init__(self, folder):
        self.root = folder / "tree"
        self.journal = folder / "journal"
        self.journal.touch()
        (self.root / "Tests/Tools").mkdir(parents=True)
        (self.root / ".gitignore").write_text(".build\n")
        self.git("init")

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *words], cwd=self.root, check=True, capture_output=True)

    def commit(self, **stages):
        """Each stage is its command, or that and further lines of the table."""
        text = 'last_release = "released"\n[levels.test]\n[levels.ci]\nOPTIMISED = ".build/ci"\n'
        text += '[levels.release]\nOPTIMISED = ".build/shipped"\n[levels.long]\n'
        for name, entry in stages.items():
            command, _, more = entry.partition("\n")
            level = "" if "level =" in more else "level = 'ci'"
            text += f"[stages.{name}]\nabout = ''\n{level}\nrun = ['echo {name} >>{self.journal}; {command}']\n{more}\n"
        (self.root / "Tests/Tools/stages.toml").write_text(text)
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "stages")

    def check(self, *words, level="release", **variables):
        """Returns the exit status, the results in the final table, and the stages that have run."""
        self.journal.write_text("")
        command = [CHECK, "--root", self.root, *(["--level", level] if level else []), *words]
        # A shell's background job ignores SIGINT, and so would the check.
        result = subprocess.run(
            command, env=os.environ | variables, capture_output=True, text=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)
        )
        rows = [line for line in result.stdout.rpartition("\n\n")[2].splitlines() if " s  " in line]
        return result.returncode, [line[:8].strip() for line in rows], self.journal.read_text().split()


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def test_check_goes_on_after_a_failure_and_never_forgets_it(tree, tmp_path):
    tree.commit(first=f"test -e {tmp_path}/mended", second="true")
    assert tree.check() == (1, ["FAILED", "passed"], ["first", "second"])
    (tmp_path / "mended").touch()
    assert tree.check() == (1, ["FAILED", "passed"], [])
    assert tree.check("first") == (1, ["FAILED", "passed"], ["first"])


def test_check_keeps_the_failure_of_another_that_runs_meanwhile(tree):
    tree.commit(first=f"{CHECK} --root . --level release second >/dev/null; true", second="false")
    assert tree.check("first") == (1, ["passed", "FAILED"], ["first", "second"])


@pytest.mark.parametrize("name", ["INT", "TERM"])
def test_interrupted_check_resumes(tree, tmp_path, name):
    tree.commit(builds="true", first="true", second=f"test -e {tmp_path}/again || {{ kill -{name} $PPID; exit 1; }}", third="true")
    assert tree.check() == (130, ["passed", "passed", "not run", "not run"], ["builds", "first", "second"])
    (tmp_path / "again").touch()
    assert tree.check() == (0, ["passed"] * 4, ["builds", "second", "third"])


@pytest.mark.parametrize("starts_slowly", [False, True])
def test_interruption_keeps_a_failure_and_ends_the_stage(tree, tmp_path, starts_slowly):
    (tmp_path / "sitecustomize.py").write_text(SLOW_START if starts_slowly else "")
    # The table gets a second command by the quotes.
    tree.commit(first=f"false', 'exec >/dev/null 2>&1; sleep 600 & echo $! >{tmp_path}/sleeper; kill $PPID; wait")
    assert tree.check(PYTHONPATH=str(tmp_path)) == (130, ["FAILED"], ["first"])
    assert eventually(lambda: not os.path.exists(f"/proc/{(tmp_path / 'sleeper').read_text().strip()}/cwd"))


def test_lanes_run_beside_the_other_stages_with_the_same_seed_and_are_awaited(tree, tmp_path):
    def meets(own, other):
        return f'echo $SEED >{tmp_path}/{own}; timeout 30 sh -c "until cmp -s {tmp_path}/{own} {tmp_path}/{other}; do sleep 0.02; done"'

    tree.commit(
        builds="true",
        conformance=meets("conformance", "first") + WAITING,
        browser="sleep 0.3; false" + WAITING,
        storms="test $(nice) -eq 19\nlane = 'idle'",
        first=meets("first", "conformance"),
    )
    status, results, ran = tree.check()
    assert (status, results) == (1, ["passed", "passed", "FAILED", "passed", "passed"])
    assert sorted(ran) == ["browser", "builds", "conformance", "first", "storms"]
    assert tree.check()[2] == ["builds"]


def test_stage_that_needs_a_quiet_machine_runs_after_the_others(tree):
    tree.commit(builds="true", instructions="true\nalone = true", browser=f"sleep 0.5; echo ended >>{tree.journal}{WAITING}", last="true")
    ran = tree.check()[2]
    assert (len(ran), ran[-1]) == (5, "instructions")


def test_interruption_ends_the_lanes_and_fails_none_of_their_stages(tree, tmp_path):
    sleeper = tmp_path / "sleeper"
    tree.commit(
        builds="true",
        browser=f"sleep 600 & echo $! >{sleeper}; wait{WAITING}",
        first=f'timeout 30 sh -c "until test -s {sleeper}; do sleep 0.02; done"; kill $PPID; exit 1',
    )
    assert tree.check()[:2] == (130, ["passed", "not run", "not run"])
    assert eventually(lambda: not os.path.exists(f"/proc/{sleeper.read_text().strip()}/cwd"))


def test_no_lane_tests_the_program_of_an_earlier_build(tree):
    tree.commit(builds="false", browser="true\nprogram = 'debug'" + WAITING)
    assert tree.check() == (1, ["FAILED", "not run"], ["builds"])


def test_only_a_stage_that_shows_its_seed_gets_a_new_one(tree):
    tree.commit(fixed="! printenv SEED", drawn='test -n "$SEED"')
    assert tree.check(SEED="5")[0] == 0


def test_results_belong_to_one_commit(tree):
    tree.commit(first="true", second="true")
    assert tree.check()[0] == 0
    tree.commit(first="true", second="true")
    assert tree.check("second") == (3, ["not run", "passed"], ["second"])
    (tree.root / "new file").write_text("uncommitted")
    assert tree.check("first") == (3, ["passed", "not run"], ["first"])


def test_result_does_not_count_if_the_files_have_changed_meanwhile(tree):
    tree.commit(first="echo more >>.gitignore", second="true")
    assert tree.check() == (3, ["not run", "not run"], ["first"])


def test_missing_tool_is_not_run(tree):
    tree.commit(whole="true\nneeds = ['no-such-tool']", part="true\nwants = ['no-such-tool']")
    assert tree.check() == (3, ["not run", "not run"], ["part"])
    assert tree.check(level="ci") == (3, ["not run", "passed"], ["part"])


def test_every_stage_gets_the_one_program_unless_its_build_has_failed(tree):
    tree.commit(builds="true", user=f"test $PROGRAM = {tree.root}/.build/shipped/release/mastergate\nprogram = 'debug'")
    assert tree.check(PROGRAM="/another") == (0, ["passed", "passed"], ["builds", "user"])
    tree.commit(builds="false", user="true\nprogram = 'debug'")
    assert tree.check() == (1, ["FAILED", "not run"], ["builds"])


def test_build_of_a_stage_that_is_due_runs_within_builds_and_decides_nothing(tree):
    early = f"build = 'sleep 0.2; echo early >>{tree.journal}; false'"
    tree.commit(builds="true", first="true", image=f"true\n{early}", lacking=f"true\n{early}\nneeds = ['/no/such/tool']")
    assert tree.check() == (3, ["passed", "passed", "passed", "not run"], ["builds", "early", "first", "image"])
    assert tree.check()[2] == ["builds"]
    tree.commit(builds="exit 1", image="true\nbuild = 'true'")
    assert tree.check()[1] == ["FAILED", "passed"]


def test_only_a_stage_that_is_run_by_its_name_can_be_narrowed(tree):
    tree.commit(first='test -z "$CELLS" && ! printenv PYTEST_ADDOPTS')
    assert tree.check(CELLS="few", PYTEST_ADDOPTS="--collect-only")[0] == 0
    assert tree.check("first", level=None, CELLS="few")[0] == 1


def test_long_check_runs_only_its_own_stages_and_a_release_none_of_them(tree):
    tree.commit(builds="true", some="true", whole="true\nlevel = 'release'\nreplaces = ['some']", search="true\nlevel = 'long'")
    ran = [tree.check(level=level)[2] for level in ("ci", "release", "long", "long")]
    assert ran == [["builds", "some"], ["builds", "whole"], ["builds", "search"], ["builds"]]


def test_release_runs_a_stage_only_if_more_than_the_version_has_changed_in_its_folders(tree):
    manifest = tree.root / "k8s/manifest.yaml"
    manifest.parent.mkdir()

    def runs_with(text):
        manifest.write_text(text)
        tree.commit(first="true", kubernetes="true\nif_changed = ['k8s']")
        return "kubernetes" in tree.check()[2]

    assert runs_with("image: mastergate:1.0.0\n---\nimage: redis:7.4.0\n"), "git does not know the last release"
    tree.git("tag", "released")
    assert not runs_with("image: mastergate:1.1.0\n---\nimage: redis:7.4.0\n")
    assert runs_with("image: mastergate:1.1.0\n---\nimage: redis:7.4.1\n")


def test_former_targets_are_stages():
    stages = tomllib.loads((CHECK.parent / "stages.toml").read_text())["stages"]
    assert set(FORMER_TARGETS.split()) - set(stages) == set()
    assert {name for stage in stages.values() for name in stage.get("includes", []) + stage.get("replaces", [])} - set(stages) == set()
