import tempfile

import pods
import pytest
from namespaces import apart


@pytest.fixture
def among_pods(program, monkeypatch):
    """Calls a function with the pods of pods.py, which are not started yet, in namespaces of their own."""
    monkeypatch.setattr(pods, "MASTERGATE", str(program))
    # The pods' user cannot enter the folders of pytest.
    with tempfile.TemporaryDirectory(prefix="mastergate-pods-") as folder:
        yield lambda scenarios: apart(lambda: pods.run_inside(scenarios, folder))
