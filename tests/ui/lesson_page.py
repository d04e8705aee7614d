"""Operates the page of a lesson."""

import pytest
from tests.ui.exported_site import CHROMIUM

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]


@pytest.fixture
def open_lesson(page, url, home):
    """A function that opens a lesson at one of its moments, which are numbered from 1."""
    (home / "learned.json").unlink(missing_ok=True)  # an earlier test may have made the prediction
    page.set_viewport_size({"width": 1366, "height": 768})
    page.emulate_media(reduced_motion="reduce")

    def open_at(name, moment):
        page.goto(f"{url}&scenario={name}&predict=1")
        page.wait_for_function("() => globalThis.session?.player.isComplete")
        page.locator("button.choice").first.click()
        advance(page, moment)
        return page

    return open_at


def rendered(page):
    page.evaluate("() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def advance(page, steps=1):
    for _ in range(steps):
        page.locator("#next").click()
        rendered(page)


def run_change(page):
    while "change" not in page.locator("#next").inner_text():
        advance(page)
    advance(page)
    page.wait_for_selector("#figures")
    rendered(page)
