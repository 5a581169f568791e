from pathlib import Path

import pytest
import surface
from records import ROOT


def pytest_addoption(parser):
    parser.addoption("--program", type=Path, default=ROOT / ".build/debug/mastergate", help="the Mastergate to compare with the releases")


@pytest.fixture(scope="session")
def program(request):
    program = request.config.getoption("--program")
    if not program.is_file():
        pytest.fail(f"there is no {program}: build it, or name another with --program", pytrace=False)
    return program.resolve()


@pytest.fixture(scope="session")
def surface_now(program):
    return surface.observe(program)
