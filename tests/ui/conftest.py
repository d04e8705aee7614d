"""A browser page that the tests of a module take turns on, and a `fencepost ui` server that the modules share.

A browser cannot outlast its module: Playwright keeps an event loop running, so later tests could not start their own.
"""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from playwright.sync_api import Error, Page, expect
from tests.ui.exported_site import TIMEOUT_MS, browser_page
from tests.ui.ui_server import served

expect.set_options(timeout=TIMEOUT_MS)

_CLEAR_STORAGE = """() => {
  if (location.protocol === "about:") return;
  Storage.prototype.setItem = () => {}; // the page runs until the next navigation
  localStorage.clear();
  sessionStorage.clear();
}"""


@pytest.fixture(scope="session")
def _server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, str]]:
    folder = tmp_path_factory.mktemp("home")
    with ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("FENCEPOST_HOME", str(folder))
            address = stack.enter_context(served(folder))
        yield folder, address


@pytest.fixture(scope="module")
def home(_server: tuple[Path, str]) -> Iterator[Path]:
    """The server's working directory and FENCEPOST_HOME. Each module finds it empty."""
    folder, _ = _server
    for entry in folder.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        else:
            entry.unlink()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FENCEPOST_HOME", str(folder))
        yield folder


@pytest.fixture(scope="module")
def url(_server: tuple[Path, str], home: Path) -> str:
    """The URL of the server's home screen. It ends with the token, so append parameters with `&`."""
    return _server[1]


@pytest.fixture(scope="module")
def module_page() -> Iterator[Page]:
    with browser_page() as page:
        yield page


@pytest.fixture
def page(module_page: Page) -> Iterator[Page]:
    """A blank page that must throw no error. It is reused, because a new one fetches and compiles every script again.

    Routes and init scripts would outlast the test, so a test that adds one needs `new_page`.
    """
    page, size, errors = module_page, module_page.viewport_size, []

    def on_error(error: Error) -> None:
        errors.append(error.stack)

    page.on("pageerror", on_error)
    yield page
    page.remove_listener("pageerror", on_error)
    for other in page.context.pages[1:]:
        other.close()
    page.evaluate(_CLEAR_STORAGE)
    page.goto("about:blank")
    page.mouse.move(0, 0)
    page.set_viewport_size(size)
    page.emulate_media(color_scheme="light", reduced_motion="no-preference")
    assert errors == []
