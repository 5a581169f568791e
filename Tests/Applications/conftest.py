import shutil

import pytest


@pytest.fixture
def chromium():
    return shutil.which("chromium") or pytest.skip("chromium is not installed")


@pytest.fixture
def browser(chromium, tmp_path):
    # Imported only now, so that pytest has rewritten the assertions of that module.
    from test_browser import DevTools

    browser = DevTools(str(tmp_path / "profile"))
    yield browser
    browser.end()
