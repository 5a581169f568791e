"""The promise matrix: each promise of the guides, tried on the built program in each topology and over each protocol.

    pytest-3 Tests/Promises -n auto                    # all cells
    pytest-3 Tests/Promises -n auto --cells=quick      # those of make test; selection.py has the rules
    pytest-3 Tests/Promises -k 'cluster and scan'      # some
    pytest-3 Tests/Promises -n auto -rs                # list the skips
    REDIS_SERVER=valkey-server pytest-3 Tests/Promises --program=.build/release/mastergate

The logs of all servers and of Mastergate stay in pytest's temporary folder.
With STRICT_SKIPS=1, a cell fails if it is skipped for another reason than the kind or version of the server.
"""

import collections
import gc
import itertools
import os
import shutil
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import pytest  # noqa: E402
import servers  # noqa: E402
from matrix import SERVER_LACKS, Scene, needs_version  # noqa: E402
from processes import Ports, Workspace, allow_many_sockets, die_with_parent  # noqa: E402
from selection import RULES, has_own_servers, place_among_own_servers, select  # noqa: E402
from stages import STAGES  # noqa: E402
from topologies import Standalone  # noqa: E402

HERE = Path(__file__).resolve().parent


def pytest_addoption(parser):
    parser.addoption("--program", default=str(HERE.parents[1] / ".build/debug/mastergate"), help="the mastergate program to test")
    parser.addoption("--cells", choices=["all", *RULES], default="all", help="the rule of selection.py that chooses the cells")


def pytest_configure(config):
    allow_many_sockets()
    if hasattr(config, "workerinput"):
        die_with_parent()
    elif not os.access(config.getoption("program"), os.X_OK) and not (config.option.collectonly or config.option.help):
        raise pytest.UsageError(f"there is no program at {config.getoption('program')}; build it, or name it with --program")


def pytest_xdist_auto_num_workers():
    """Cells wait about half of their time. More workers would only starve each other, and each claims one of the 25 blocks of ports."""
    return min(2 * len(os.sched_getaffinity(0)) + 1, 12)


def pytest_unconfigure():
    # This file was compiled before it could turn that off.
    shutil.rmtree(HERE / "__pycache__", ignore_errors=True)


def pytest_report_header():
    return servers.banner()


def case_of(item):
    return item.callspec.params["case"]


def running_order(item):
    """Long groups come first. The cells that share nothing come last, and fill the time that the groups leave."""
    case = case_of(item)
    if has_own_servers(case.function):
        return len(STAGES), place_among_own_servers(case.function)
    return [stage.cast for stage in STAGES].index(case.stage.cast), case.group, STAGES.index(case.stage)


# Before -k, so that it narrows a selection and does not change it.
@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    if (rule := config.getoption("cells")) != "all":
        chosen = select([case_of(item) for item in items], rule)
        items[:] = [item for item in items if case_of(item) in chosen]
    items.sort(key=running_order)


def pytest_collection_finish():
    # The garbage collector stops all relays. On a busy machine, a pass over the collected cells outlasts redis.probe_timeout.
    gc.freeze()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    report = (yield).get_result()
    if report.skipped and os.environ.get("STRICT_SKIPS") and SERVER_LACKS not in report.longrepr[2]:
        report.outcome = "failed"
        report.longrepr = f"no version of the server explains this: {report.longrepr[2]}"


def batch_numbers(cases, size):
    """Divides the cells of each group that go through one plot into batches. All other cells are in batch 0."""
    counters = collections.defaultdict(itertools.count)
    return {case: next(counters[case.group, case.stage]) // size if case.stage.plot else 0 for case in cases}


class Theatre:
    """Keeps the servers of one batch of a group's cells running, until a cell of another batch is due."""

    # All cells of a batch live at once, many with a Mastergate of their own. In the whole matrix, each worker has such a batch at the same time.
    WHOLE_MATRIX_BATCH_SIZE = 32

    def __init__(self, request, folders):
        self.config = request.config
        self.cases = [case_of(item) for item in request.session.items]
        is_whole = self.config.getoption("cells") == "all"
        self.batches = batch_numbers(self.cases, self.WHOLE_MATRIX_BATCH_SIZE if is_whole else len(self.cases))
        self.folders = folders
        self.ports = Ports()
        self.batch = self.workspace = self.scene = None

    def judge(self, case):
        if case.topology.layout is Standalone:
            needs_version(7, 0, feature="a standalone route")
        self.scene_for(case).judge(case)

    def scene_for(self, case):
        batch = (case.group, self.batches[case])
        if batch != self.batch:
            self.close()
            self.batch, self.scene = batch, None
            self.workspace = Workspace(self.folders.mktemp(case.group), self.ports)
            cases = [other for other in self.cases if (other.group, self.batches[other]) == batch]
            program = self.config.invocation_params.dir / self.config.getoption("program")
            self.scene = Scene(self.workspace, program, case, cases)
        assert self.scene, "the servers did not start; the first cell of this group says why"
        print(f"logs: {self.workspace.folder}")
        return self.scene

    def close(self):
        if self.workspace:
            self.workspace.close()


@pytest.fixture(scope="session")
def theatre(request, tmp_path_factory):
    theatre = Theatre(request, tmp_path_factory)
    yield theatre
    theatre.close()
