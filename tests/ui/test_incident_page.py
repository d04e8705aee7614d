"""An incident on the Result page, in its report and in the terminal."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.cli.in_process import run_in_process
from tests.ui.exported_site import CHROMIUM
from tests.ui.incident_sample import CHART, INCIDENT, SYMPTOM

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

FILES = {
    "chart": INCIDENT,
    "drawing": INCIDENT.replace(CHART, ""),
    "useless-fix": INCIDENT.replace("500ms", "2s"),
}


@pytest.fixture(scope="module", autouse=True)
def _scenario_files(home: Path) -> None:
    for name, text in FILES.items():
        (home / f"{name}.yaml").write_text(text.replace("name: stall", f"name: {name}"))


def run_all_variants(home: Path, name: str) -> tuple[list[str], Path]:
    """Return the printed lines and the report."""
    printed = run_in_process("run", f"{name}.yaml", "--all-variants", "--jobs", 1, directory=home).stdout
    return printed.splitlines(), next(home.glob(f"runs/{name}/*/report.html"))


def assert_symptom_and_both_runs(page) -> None:
    page.get_by_text("With the fix", exact=True).wait_for()
    expect(page.locator("h1:visible")).to_have_text(SYMPTOM)
    for text in ("The incident", "The broker pauses.", "Shorten the pause.", "step stall: for=500ms (was 3s)"):
        expect(page.get_by_text(text, exact=True)).to_be_in_viewport()
    assert "PASS" not in page.locator("main").inner_text()


def test_fix_joins_without_a_click_and_the_rest_opens_on_request(page, url):
    page.goto(f"{url}&scenario=chart.yaml")
    assert_symptom_and_both_runs(page)
    expect(page.locator("#experiment")).to_have_count(0)
    page.get_by_role("button", name="Change the experiment").click()
    expect(page.locator("#experiment")).to_be_visible()
    page.get_by_text("Details: ").click()
    expect(page.locator(".verdict")).to_be_visible()
    page.get_by_role("button", name="Compare all figures with the fix").click()
    expect(page.locator("#results")).to_contain_text("passed")
    expect(page.locator("#selected-run")).to_contain_text("Fix in this run")


def test_fix_names_the_default_that_it_replaces_and_has_a_field(page, url, home):
    fix = "clients: {p1: {config: {linger.ms: 1}}}, steps: {stall: {for"
    (home / "default.yaml").write_text(FILES["drawing"].replace("steps: {stall: {for", fix))
    page.goto(f"{url}&scenario=default.yaml")
    expect(page.get_by_text("p1: linger.ms=1 (was 5)")).to_be_visible()
    page.get_by_role("button", name="Change the experiment").click()
    expect(page.get_by_label("Producer p1: linger.ms", exact=True)).to_have_attribute("placeholder", "5")


@pytest.mark.extended_except("chart")
@pytest.mark.parametrize(("name", "picture"), [("chart", "p1's </script> wait"), ("drawing", "Partition view")])
def test_saved_runs_start_with_the_symptom(page, url, home, name, picture):
    lines, report = run_all_variants(home, name)
    assert "  seed " in lines[0]
    assert lines[1] == f"  Symptom: {SYMPTOM}"
    for address in (report.as_uri(), f"{url}&run={report.parent}"):
        page.goto(address)
        assert_symptom_and_both_runs(page)
        expect(page.get_by_role("img", name=picture).first).to_be_visible()


@pytest.mark.extended
def test_site_without_a_simulator_draws_the_recorded_fix(page, home):
    command = [sys.executable, "-m", "fencepost", "export", "site", "chart.yaml", "--only", "none", "--jobs", "1"]
    subprocess.run(command, cwd=home, check=True)
    for query in ("scenario=chart", "scenario=chart&variant=fix"):
        page.goto(f"{(home / 'site/index.html').as_uri()}?{query}")
        for name in ("The incident", "With the fix"):
            expect(page.get_by_text(name, exact=True)).to_be_visible()


def test_unexpected_verdict_of_the_fix_is_not_folded_away(page, url, home):
    _, report = run_all_variants(home, "useless-fix")
    for address in (report.as_uri(), f"{url}&scenario=useless-fix.yaml"):
        page.goto(address)
        expect(page.get_by_text("FAIL: ").first).to_be_in_viewport()
        expect(page.get_by_text("With the fix", exact=True)).to_have_count(0)
