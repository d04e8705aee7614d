"""A browser page that the tests of a module take turns on."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Error, Page
from tests.ui.exported_site import browser_page

_CLEAR_STORAGE = """() => {
  if (location.protocol === "about:") return;
  Storage.prototype.setItem = () => {}; // the page runs until the next navigation
  localStorage.clear();
  sessionStorage.clear();
}"""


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
