"""What the tests in Python share. The promises have a plan of their own."""

import urllib.request
from pathlib import Path
from types import SimpleNamespace

import programs
import pytest
from processes import HOST, Ports, Workspace
from waiting import wait


def pytest_addoption(parser):
    parser.addoption("--program", type=Path, help="the Mastergate to test; the debug build by default")
    parser.addoption("--seeds", type=int, default=6, help="how many random cold starts")
    parser.addoption("--first", type=int, default=0, help="the seed of the first one")


@pytest.fixture(scope="session")
def program(request):
    program = request.config.getoption("--program") or Path(programs.ROOT, ".build/debug/mastergate")
    if not program.is_file():
        pytest.fail(f"There is no {program}. Build it, or name another with --program.", pytrace=False)
    return program.resolve()


@pytest.fixture(scope="session")
def ports():
    return Ports()


@pytest.fixture
def workspace(tmp_path, ports):
    workspace = Workspace(tmp_path, ports)
    yield workspace
    workspace.close()


@pytest.fixture
def start_mastergate(program, tmp_path):
    """Starts Mastergate with its defaults and these flags, and returns its ports once it is ready. All programs end with the test."""

    def start(*flags):
        ports = dict(zip(("listen", "http", "admin"), programs.free_ports(3), strict=True))
        with (tmp_path / "mastergate.log").open("ab") as log:
            programs.start([program, "run", *(f"--{name}={HOST}:{port}" for name, port in ports.items()), *flags], log)
        wait(f"Mastergate to be ready; see {log.name}", lambda: urllib.request.urlopen(f"http://{HOST}:{ports['admin']}/readyz", timeout=10))
        return SimpleNamespace(**ports)

    yield start
    programs.end_all()
