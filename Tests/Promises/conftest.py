"""The promise matrix: each promise of the guides, tried on the built program in each topology and over each protocol.

    pytest-3 Tests/Promises -n 3                       # all cells
    pytest-3 Tests/Promises -n 3 --cells=quick         # each promise on one topology
    pytest-3 Tests/Promises -k 'cluster and scan'      # some
    pytest-3 Tests/Promises -n 3 -rx                   # list the known issues
    REDIS_SERVER=valkey-server pytest-3 Tests/Promises --program=.build/release/mastergate

The logs of all servers and of Mastergate stay in pytest's temporary folder.
"""

import contextlib
import os
import shutil
import sys
import warnings
from pathlib import Path

sys.dont_write_bytecode = True

import pytest  # noqa: E402
import servers  # noqa: E402
from matrix import Scene, Starved  # noqa: E402
from processes import Ports, Workspace, allow_many_sockets, die_with_parent  # noqa: E402
from selection import quick_cases  # noqa: E402
from stages import STAGES  # noqa: E402

HERE = Path(__file__).resolve().parent
REPEATS_MAX = 2


def pytest_addoption(parser):
    parser.addoption("--program", default=str(HERE.parents[1] / ".build/debug/mastergate"), help="the mastergate program to test")
    parser.addoption("--cells", choices=["all", "quick", "rest"], default="all", help="quick: each promise on one topology; rest: all other cells")


def pytest_configure(config):
    allow_many_sockets()
    if hasattr(config, "workerinput"):
        die_with_parent()
    elif not os.access(config.getoption("program"), os.X_OK) and not (config.option.collectonly or config.option.help):
        raise pytest.UsageError(f"there is no program at {config.getoption('program')}; build it, or name it with --program")


def pytest_unconfigure():
    # This file was compiled before it could turn that off.
    shutil.rmtree(HERE / "__pycache__", ignore_errors=True)


def pytest_report_header():
    return servers.banner()


def case_of(item):
    return item.callspec.params["case"]


def pytest_collection_modifyitems(config, items):
    if (cells := config.getoption("cells")) != "all":
        quick = quick_cases([case_of(item) for item in items])
        items[:] = [item for item in items if (case_of(item) in quick) == (cells == "quick")]
    casts = [stage.cast for stage in STAGES]
    items.sort(key=lambda item: (casts.index(case_of(item).stage.cast), case_of(item).group, STAGES.index(case_of(item).stage)))


class Theatre:
    """Keeps the servers of one group of cells running, until a cell of another group is due."""

    def __init__(self, request, folders):
        self.config = request.config
        self.cases = [case_of(item) for item in request.session.items]
        self.folders = folders
        self.ports = Ports()
        self.group = self.workspace = self.scene = None

    def judge(self, case):
        for repeat in range(REPEATS_MAX + 1):
            try:
                return self.judge_on_new_servers(case) if repeat else self.scene_for(case).judge(case)
            except Starved as starved:
                if repeat == REPEATS_MAX:
                    raise
                warnings.warn(f"the cell runs again: {starved}", stacklevel=1)

    def judge_on_new_servers(self, case):
        with contextlib.closing(Workspace(self.folders.mktemp(case.group), self.ports)) as workspace:
            print(f"logs: {workspace.folder}")
            self.new_scene(workspace, case, [case]).judge(case)

    def new_scene(self, workspace, case, cases):
        program = self.config.invocation_params.dir / self.config.getoption("program")
        return Scene(workspace, program, case, cases, self.config.getoption("runxfail"))

    def scene_for(self, case):
        if case.group != self.group:
            self.close()
            self.group, self.scene = case.group, None
            self.workspace = Workspace(self.folders.mktemp(case.group), self.ports)
            cases = [other for other in self.cases if other.group == case.group]
            self.scene = self.new_scene(self.workspace, case, cases)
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
