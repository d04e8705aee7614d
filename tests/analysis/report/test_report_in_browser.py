"""The report in a real browser: on a wide and on a narrow screen, in light and in dark."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright
from reported_runs import HOSTILE, SCENARIO, reported_runs
from tests.ui.exported_site import CHROMIUM

import fencepost
from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.html.page import Section
from fencepost.cli.runs.saved_runs import SavedRuns
from fencepost.scenario import RunFolder, read_document

pytestmark = [
    pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed (apt-get install chromium)"),
    pytest.mark.live,
    pytest.mark.thorough,
]

# Finds text with too little contrast against its background (WCAG 2.2, success criterion 1.4.3).
FAINT_TEXT = """() => {
  const canvas = Object.assign(document.createElement("canvas"), {width: 1, height: 1});
  const brush = canvas.getContext("2d", {willReadFrequently: true});
  const rgba = (color) => {
    brush.clearRect(0, 0, 1, 1); brush.fillStyle = color; brush.fillRect(0, 0, 1, 1);
    const [r, g, b, a] = brush.getImageData(0, 0, 1, 1).data;
    return [r, g, b, a / 255];
  };
  const over = (top, below) => [0, 1, 2].map(i => top[i] * top[3] + below[i] * (1 - top[3]));
  const luminance = (c) => {
    const [r, g, b] = c.slice(0, 3).map(v => v / 255).map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const found = [];
  for (const element of document.querySelectorAll("body *")) {
    const text = [...element.childNodes].filter(n => n.nodeType === 3).map(n => n.data.trim()).join("");
    const style = getComputedStyle(element);
    if (!text || !element.checkVisibility() || element.closest("svg")) continue;
    const layers = [];
    for (let at = element; at; at = at.parentElement) layers.unshift(rgba(getComputedStyle(at).backgroundColor));
    let below = [255, 255, 255];
    for (const layer of layers) below = over(layer, below);
    const ink = over(rgba(style.color), below);
    const [light, dark] = [luminance(ink), luminance(below)].sort((a, b) => b - a);
    const size = parseFloat(style.fontSize), bold = parseInt(style.fontWeight) >= 700;
    const wanted = size >= 24 || (bold && size >= 18.66) ? 3 : 4.5;
    const ratio = (light + 0.05) / (dark + 0.05);
    if (ratio < wanted) found.push(`${text.slice(0, 40)}: ${ratio.toFixed(2)}`);
  }
  return found;
}"""

# Finds elements that overflow the viewport on the right, except those that their container clips on purpose.
OVERHANGING = """() => [...document.querySelectorAll("main *, header *")]
  .filter(e => e.checkVisibility() && e.getBoundingClientRect().right > document.documentElement.clientWidth + 1)
  .filter(e => !e.closest(".compared-runs, .why, svg"))
  .map(e => `${e.tagName}.${e.className.baseVal ?? e.className} ${e.textContent.trim().slice(0, 30)}`)"""


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = RunFolder(tmp_path_factory.mktemp("seen") / "run", has_variants=True)
    kept = SavedRuns(folder, is_requested=True)
    for plan, run in reported_runs():
        kept.add(plan, run, ())
    row = {"label": HOSTILE, "remarks": [], "figures": [], "cells": []}
    why = {"heading": "One change.", "as_written": row, "sections": [], "others": [], "remarks": []}
    kept.add_why(run.result, Section(why, "Why: one change."))
    kept.compare_saved()
    return kept.write()


@pytest.fixture(scope="module")
def long_report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    kept = RunFolder(tmp_path_factory.mktemp("long"), has_variants=False)
    with patch("fencepost.analysis.report.html.replay.PLAYED_EVENTS_MAX", 0):
        kept.add(*reported_runs()[1])
    kept.finish()
    return kept.report


@pytest.fixture(scope="module")
def sweep_report(tmp_path_factory: pytest.TempPathFactory) -> Path:
    sweep = fencepost.sweep(read_document(SCENARIO), {"acks": [1, "all"]}, jobs=1)
    return sweep.save(tmp_path_factory.mktemp("sweep"))


@pytest.fixture(scope="module")
def browser(report: Path, long_report: Path, sweep_report: Path) -> Iterator[Browser]:
    """Depends on the reports, because a simulation cannot run while Playwright's event loop is running."""
    with sync_playwright() as playwright:
        # The page is trusted, and Chromium has no sandbox for root, which CI runs as.
        started = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
        yield started
        started.close()


@pytest.fixture(params=[(1280, "light"), (400, "dark")], ids=lambda p: f"{p[0]}-{p[1]}")
def page(request: pytest.FixtureRequest, browser: Browser, report: Path) -> Iterator[Page]:
    width, scheme = request.param
    opened = browser.new_page(viewport={"width": width, "height": 900}, color_scheme=scheme)
    messages: list[str] = []
    opened.on("console", lambda message: messages.append(message.text))
    opened.on("pageerror", lambda error: messages.append(str(error)))
    requested: list[str] = []
    opened.on("request", lambda sent: requested.append(sent.url))
    opened.goto(report.as_uri())
    yield opened
    assert messages == [], "the browser console should have no errors"
    assert [url for url in requested if not url.startswith("data:")] == [report.as_uri()], (
        "the page should make no external requests"
    )
    opened.close()


@pytest.mark.extended_except("light")
def test_report_opens_with_the_comparison_and_its_worst_run(page: Page) -> None:
    """Nothing waits here, because tools that print a page rely on its load event."""
    assert page.locator("h1").inner_text().endswith(f"acks=1 lost {reported_runs()[1][1].result.lost} records.")
    assert "failed as expected" in page.locator("#results tr", has_text="acks-1").inner_text()
    assert "acknowledged records were lost" in page.locator("#selected-run").inner_text()
    page.get_by_role("button", name="as written").click()
    expect(page.locator("#selected-run")).to_contain_text("No record was lost")
    expect(page.locator("#why")).to_have_count(0)


@pytest.mark.extended_except("dark")
def test_all_sections_are_legible_and_users_text_stays_text(page: Page) -> None:
    page.get_by_text("About the scenario").click()
    for part in ("#results", "#moment svg", ".run-lanes", "#account", "#checks"):
        expect(page.locator(part).first).to_be_visible()
    for part in ("#commands", "#why"):
        expect(page.locator(part)).to_contain_text(HOSTILE)
    expect(page.locator(".about")).to_contain_text("Step crash: the <b>leader</b> dies")
    assert page.title() == "short-crash · Fencepost"
    assert page.evaluate(OVERHANGING) == []
    assert page.evaluate(FAINT_TEXT) == []


@pytest.mark.extended_except("light")
def test_event_opens_the_player_at_its_time(page: Page) -> None:
    event = page.locator("#account .events button").nth(1)
    at_s = float(event.locator("time").inner_text().split()[0])
    event.click()
    assert float(page.locator("#clock").inner_text().split()[0]) == pytest.approx(at_s, abs=0.051)
    page.go_back()
    expect(page.locator("#results")).to_be_visible()


def test_report_has_the_terminals_text_without_scripts(browser: Browser, report: Path, sweep_report: Path) -> None:
    page = browser.new_page(java_script_enabled=False)
    page.goto(report.as_uri())
    text = page.locator("main").inner_text()
    for _, run in reported_runs():
        assert terminal_text(run.result) in text
    assert "Why: one change." in text and text.splitlines()[-1].startswith("PASS")
    page.goto(sweep_report.as_uri())
    expect(page.locator("main")).to_contain_text("1 of 2 runs lost records")
    page.close()


def test_run_that_is_too_long_to_play_has_its_result(browser: Browser, long_report: Path) -> None:
    page = browser.new_page()
    page.goto(long_report.as_uri())
    expect(page.locator("#headline")).to_contain_text("acknowledged records were lost")
    expect(page.locator(".next-steps")).to_contain_text("fencepost ui")
    page.get_by_role("button", name="Topics").click()
    expect(page.locator("#headline")).to_have_text("This file has no replay of the run.")
    page.close()


def test_sweep_has_its_plots_and_the_commands_of_each_row(browser: Browser, sweep_report: Path) -> None:
    page = browser.new_page()
    page.goto(sweep_report.as_uri())
    expect(page.locator("#headline")).to_contain_text("1 of 2 runs lost records")
    expect(page.locator(".sweep-plots figure").first).to_be_visible()
    page.get_by_role("button", name="acks=all", exact=True).click()
    expect(page.locator("#selected-run")).to_contain_text("The runs of acks=all")
    page.close()
    assert sweep_report.stat().st_size < 30_000, "it needs none of the views that play a run"


@pytest.mark.extended
def test_contrast_and_overflow_checks_detect_a_bad_page(browser: Browser) -> None:
    page = browser.new_page(viewport={"width": 400, "height": 400})
    page.set_content(
        "<body><main><p style='color:#bbb;background:#fff'>faint</p><p style='width:900px'>wide</p></main>"
    )
    assert page.evaluate(FAINT_TEXT) != []
    assert page.evaluate(OVERHANGING) != []
    page.close()
