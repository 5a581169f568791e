from pathlib import Path

import pytest
from processes import Ports, Workspace


def pytest_addoption(parser):
    parser.addoption("--program", type=Path, default=Path(__file__).parents[2] / ".build/debug/mastergate", help="the Mastergate to test")


@pytest.fixture(scope="session")
def ports():
    return Ports()


@pytest.fixture
def workspace(tmp_path, ports):
    workspace = Workspace(tmp_path, ports)
    yield workspace
    workspace.close()
