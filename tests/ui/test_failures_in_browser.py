"""From limits to settings in a real browser: the standard failures, their table, and Find settings."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, Route, expect
from tests.cli.in_process import run_in_process
from tests.ui.experiment_page import Experimenter
from tests.ui.exported_site import CHROMIUM, new_page
from tests.ui.small_failures import SMALL_FAILURES

from fencepost.ui.runs.sources import Source

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

EXPECTED_VIOLATION = """
lab: v2
name: lingering
duration: 1s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {replication-factor: 1}}}
clients: {shop: {produce: orders, rate: 10/s, config: {linger.ms: 900}}}
variants:
  far:
    patch:
      steps: [{at: 0s, slow: shop -> b1, latency: 10ms}]
      expect: [{id: quick, finally: delay(shop) < 250ms}]
    verdicts: {quick: violated}
"""
_PASSES_LIMIT = """(track) => track.firstChild.getBoundingClientRect().width
  > parseFloat(getComputedStyle(track, "::after").left)"""


def expect_table_of_kinds(page: Page) -> None:
    expect(page.locator("#headline")).to_have_text("1 of 2 kinds of failure broke a check.")
    expect(page.locator("#results tbody th")).to_have_text(["broker-pause", "consumer-crash"])
    expect(page.locator("#results tbody td:last-child")).to_have_text(["PASS", "FAIL: reads"])
    expect(page.locator("#results thead")).to_contain_text("reads: limit 9 s")
    assert [track.evaluate(_PASSES_LIMIT) for track in page.locator("#results .limited").all()] == [False, True]
    expect(page.locator("#causes")).to_contain_text("session.timeout.ms=14000")
    wait = page.locator("#results td:has(.limited)").last.inner_text().strip()
    expect(page.locator("#selected-run h2").first).to_have_text(f"Why a record waited {wait} for billing")
    expect(page.locator("#causes")).to_contain_text(f"delay(group:billing) was {wait}.")
    expect(page.locator("#account")).to_have_count(1)


def test_failures_have_a_row_for_each_kind_that_opens_its_worst_run(page: Page, url: str) -> None:
    page.goto(f"{url}&{Source(text=SMALL_FAILURES, seeds=1).query}")
    expect_table_of_kinds(page)
    expect(page.get_by_role("button", name="Find settings")).to_be_visible()
    page.get_by_role("button", name="broker-pause", exact=True).click()
    expect(page.locator("#selected-run > .row")).to_contain_text(re.compile(r"^broker-pause-\w+: "))


def test_home_page_leads_to_the_standard_failures_which_the_form_removes_and_adds(page: Page, url: str) -> None:
    user = Experimenter(page)
    page.goto(url)
    page.get_by_role("link", name="Test my limits").click()
    expect(page.locator("#headline")).to_have_text("Which failures break your limits?")
    expect(page.get_by_label("Writes of shop wait less than: limit")).to_be_in_viewport()
    user.press("Remove All standard failures")
    assert user.command == "fencepost run game-day --set failures=null"
    user.press("+ All standard failures")
    assert user.command == "fencepost run game-day"
    expect(page.locator("#run-experiment")).to_have_text(re.compile(r"Run \d+ rows . 3 seeds"))


def test_expected_violation_opens_on_the_comparison_and_leads_to_settings(page: Page, url: str) -> None:
    page.goto(f"{url}&{Source(text=EXPECTED_VIOLATION).query}")
    expect(page.locator("#headline")).to_have_text("Check quick failed in 1 of 2 runs (far).")
    expect(page.locator(".verdict").first).to_contain_text("PASS")
    expect(page.locator(".expectation").first).to_contain_text("the scenario expects quick to fail")
    expect(page.get_by_role("button", name="Find settings")).to_be_visible()
    page.goto(f"{url}&{Source(text=EXPECTED_VIOLATION, variant='far').query}")
    expect(page.locator("#headline")).to_contain_text(re.compile("^Check quick "))
    expect(page.get_by_role("button", name="Find settings")).to_be_visible()


@pytest.mark.extended
@pytest.mark.parametrize(
    ("source", "headline"),
    [
        (Source(text=EXPECTED_VIOLATION, variant="far"), "Every check holds in all 2 runs."),
        (Source(text=SMALL_FAILURES, seeds=1), "Every check holds under 2 kinds of failure."),
    ],
    ids=["variant", "kinds"],
)
def test_applied_settings_make_the_checks_hold(page: Page, url: str, source: Source, headline: str) -> None:
    user = Experimenter(page)
    page.goto(f"{url}&{source.query}")
    user.press("Find settings")
    expect(page.locator("dialog [role=status]")).to_contain_text("so far")
    user.press("Stop")
    expect(page.locator("dialog progress")).to_have_count(0)
    page.keyboard.press("Escape")
    user.press("Find settings")
    user.press("Apply and run")
    expect(page.locator("#headline")).to_have_text(headline)
    expect(page.locator("#results")).to_contain_text("→")
    expect(page.locator("#selected-run .next-steps")).to_be_visible()
    expect(page.get_by_role("button", name="Find settings")).to_have_count(0)


def test_report_and_saved_folder_open_on_the_table_of_kinds(page: Page, url: str, home: Path) -> None:
    (home / "small.yaml").write_text(SMALL_FAILURES)
    run_in_process("run", "small.yaml", "--seeds", 1, "--jobs", 1, directory=home)
    (folder,) = (home / "runs" / "small").iterdir()
    for address in ((folder / "report.html").as_uri(), f"{url}&{Source(run=str(folder)).query}"):
        page.goto(address)
        expect_table_of_kinds(page)
        expect(page.get_by_role("button", name="broker-pause", exact=True)).to_be_disabled()


def test_form_accepts_no_edit_until_its_url_is_final(page: Page, url: str) -> None:
    held: list[Route] = []

    def hold(route: Route) -> None:
        held.append(route)

    with new_page(page.context.browser) as own:
        own.route("**/api/watch*", hold, times=1)
        own.goto(f"{url}&{Source(text=SMALL_FAILURES.replace('1s}}', '9m}}')).query}")
        expect(own.locator("#experiment")).to_be_visible()
        assert own.evaluate("async () => (await import('/static/experiment/draft.js')).draftOf(session)") is None
        held[0].continue_()
        Experimenter(own).enter("Producer shop: library", "librdkafka")
        assert "seeds=3" in own.url
        own.reload()
        expect(own.get_by_label("Producer shop: library", exact=True)).to_have_value("librdkafka")


def test_finished_rows_survive_a_reload_while_the_table_runs(page: Page, url: str) -> None:
    page.goto(f"{url}&{Source(text=SMALL_FAILURES, seeds=500).query}")
    page.locator("#run-experiment").click()
    page.wait_for_function("() => Object.keys(sessionStorage).some((key) => key.startsWith('sweep '))")
    page.reload()
    expect(page.locator("#results tbody th")).to_have_text(["broker-pause", "consumer-crash"])
    expect(page.locator("#experiment-status")).to_contain_text("Stopped: ")


@pytest.mark.extended
def test_pipeline_from_the_form_has_its_values_side_by_side_and_its_chain(page: Page, url: str, home: Path) -> None:
    user = Experimenter(page)
    page.goto(f"{url}&{Source(text=SMALL_FAILURES.replace(', consumer-crash', ''), seeds=1).query}")
    expect(page.locator("#selected-run")).to_be_visible()
    user.press("+ Service")
    user.activate(page.get_by_role("menuitem", name="Copy orders to a new topic"))
    user.settle()
    user.add_check("From shop to reader")
    user.enter("Consumer worker: session.timeout.ms", "9000, 14000")
    user.run_sweep()
    expect(page.locator("#results [scope=colgroup]")).to_have_count(2)
    expect(page.locator("#chain")).to_contain_text("orders-out")
    user.saved(page.get_by_role("button", name="Download as HTML"), home)
    page.goto((home / "small.html").as_uri())
    expect(page.locator("#libraries")).to_contain_text("java for shop")
    expect(page.locator("#chain")).to_be_visible()
