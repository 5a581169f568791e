import pytest
import surface


@pytest.fixture(scope="session")
def surface_now(program):
    return surface.observe(program)
