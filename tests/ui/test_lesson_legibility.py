"""On a projector, every step of every lesson fits the screen, and its text is large enough and not covered.

A reload changes nothing at any step.
"""

import pytest
from playwright.sync_api import expect
from tests.ui.lesson_legibility import PROJECTOR, problems_of
from tests.ui.lesson_page import advance, open_lesson, pytestmark, rendered  # noqa: F401

from fencepost.scenario.library import known_scenarios

LESSONS = [known.name for known in known_scenarios() if known.is_lesson]
ONE_FOR_EACH_VIEW = {
    "overview": "why-replicas",
    "cluster": "leaders-do-not-come-home",
    "topic": "batching",
    "partition": "acks-1-loses",
    "group": "commit-before-or-after",
    "transactions": "isolation-level",
    "quorum": "figure-8",
    "metrics": "latency-of-the-slowest",
    "records": "topics-and-offsets",
}


SHOWN = (
    """() => ["header", "#guide", ".top", "#stage", "footer"].map((one) => document.querySelector(one).textContent)"""
)
SPLIT_WORDS = """() => [...document.querySelectorAll(".commands span")]
  .filter((word) => word.offsetHeight > 1.5 * parseFloat(getComputedStyle(word).lineHeight))
  .filter((word) => word.offsetWidth < 0.8 * word.parentElement.offsetWidth)
  .map((word) => `${word.textContent} / split`)"""


def changed_by_reload(page):
    """The library is held back until the run has arrived, as when the server has the run in its cache."""
    before, held = page.evaluate(SHOWN), []

    def hold(route):
        held.append(route)

    with page.route("**/api/library", hold):
        with page.expect_request("**/api/library"):
            page.reload()
        page.wait_for_function("() => globalThis.session && !session.isLoading")
        rendered(page)
        held.pop().continue_()
        expect(page.locator(".counter")).to_be_visible()
    rendered(page)
    rendered(page)
    return [f"{old} / reloaded: {new}" for old, new in zip(before, page.evaluate(SHOWN), strict=True) if old != new]


@pytest.mark.extended
@pytest.mark.parametrize(
    "lesson",
    [pytest.param(name, marks=() if name in ONE_FOR_EACH_VIEW.values() else pytest.mark.soak) for name in LESSONS],
)
def test_every_step_is_legible_and_survives_a_reload(open_lesson, lesson):  # noqa: F811
    page, found = open_lesson(lesson, 0), {}
    page.set_viewport_size(PROJECTOR)
    while True:
        rendered(page)
        rendered(page)  # a step can change the height of the timeline, and the view is then drawn again
        if problems := problems_of(page) + page.evaluate(SPLIT_WORDS) + changed_by_reload(page):
            found[page.locator(".counter").inner_text()] = problems
        if not page.locator("#next").count():
            break
        is_change = "change" in page.locator("#next").inner_text()
        advance(page)
        if is_change:
            page.wait_for_selector("#figures")
    assert found == {}
