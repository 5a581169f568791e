import pytest


@pytest.fixture
def browser(tmp_path):
    # Imported only now, so that pytest has rewritten the assertions of that module.
    from test_browser import DevTools

    browser = DevTools(str(tmp_path / "profile"))
    yield browser
    browser.end()
