"""What the tests in Python share. The promises have a plan of their own."""

import os
import signal
import subprocess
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
    parser.addoption("--only", default="", help="the set-ups or scenarios to run, with spaces between them")


def pytest_configure():
    # The fixtures end their servers then, too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_collection_modifyitems(config, items):
    if names := config.getoption("--only").split():
        items[:] = [item for item in items if hasattr(item, "callspec") and item.callspec.id in names]
        if unknown := set(names) - {item.callspec.id for item in items}:
            raise pytest.UsageError(f"There is no set-up or scenario {', '.join(unknown)}. --collect-only lists them.")


@pytest.fixture(scope="session")
def program(request):
    program = request.config.getoption("--program") or Path(programs.ROOT, ".build/debug/mastergate")
    is_runnable = program.is_file() and os.access(program, os.X_OK)
    if not is_runnable or not subprocess.run([program.resolve(), "--version"], capture_output=True).stdout.startswith(b"mastergate "):
        pytest.fail(f"{program} is no working Mastergate. Build one by `make debug-program`, or name another with --program.", pytrace=False)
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
def start_mastergate(program):
    """Starts Mastergate with its defaults and these flags, and returns its ports once it is ready. All programs end with the test."""

    def start(*flags):
        ports = dict(zip(("listen", "http", "admin"), programs.free_ports(3), strict=True))
        process = programs.start([program, "run", *(f"--{name}={HOST}:{port}" for name, port in ports.items()), *flags])

        def is_ready():
            assert process.poll() is None, f"Mastergate has ended with {process.returncode}"
            return urllib.request.urlopen(f"http://{HOST}:{ports['admin']}/readyz", timeout=10)

        wait("Mastergate to be ready", is_ready)
        return SimpleNamespace(**ports)

    yield start
    programs.end_all()
