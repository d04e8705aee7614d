"""A download has what its page shows."""

import csv

import pytest
from playwright.sync_api import expect
from tests.ui.exported_site import CHROMIUM
from tests.ui.incident_sample import INCIDENT
from tests.ui.run_page import click, download

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

SWEEP = "scenario=demo&vary=acks=1,all&seeds=2"
COMPARISON = "scenario=demo&variant=acks-1&b-scenario=demo&b-variant=acks-1&b-set=clients/p1/acks=all"
STATED = """#headline, #detail, .verdict, #results th, #results td, #selected-run > .row p, #moment-title, #checks li,
    .sweep-plots text, .incident-picture text, .cause-and-fix p, #account li"""


def open_download(page, tmp_path):
    """Replace the page with its download, and check that they state the same."""
    stated = page.locator(STATED)
    online = stated.all_text_contents()
    page.goto(download(page, "Download as HTML", tmp_path / "saved.html").as_uri())
    expect(stated).to_have_text(online)


def downloaded_rows(page, tmp_path):
    with download(page, "Download CSV", tmp_path / "saved.csv").open(newline="") as file:
        return list(csv.DictReader(file))


def test_sweep_has_its_headline_table_plots_and_selected_run(page, url, tmp_path):
    page.goto(f"{url}&{SWEEP}")
    page.wait_for_selector("#watch")
    click(page, "acks=all")
    expect(page.locator("#selected-run")).to_contain_text("No record was lost")
    page.wait_for_selector("#watch")
    assert [(row["acks"], row["lost"] == "0") for row in downloaded_rows(page, tmp_path)] == [
        *[("1", False)] * 2,
        *[("all", True)] * 2,
    ]
    open_download(page, tmp_path)
    expect(page.locator("#headline")).to_contain_text("2 of 4 runs lost records")
    expect(page.locator(".sweep-plots figure").first).to_be_visible()
    click(page, "acks=1")
    expect(page.locator("#selected-run code").first).to_contain_text("--set clients/p1/acks=1")


@pytest.mark.extended
def test_incident_has_both_curves(page, url, home, tmp_path):
    (home / "stall.yaml").write_text(INCIDENT)
    page.goto(f"{url}&scenario=stall.yaml")
    expect(page.locator(".symptom")).to_have_count(2)
    click(page, "Change the experiment")
    assert [row["variant"] for row in downloaded_rows(page, tmp_path)] == ["", "fix"]
    page.get_by_text("Details: checks").click()
    open_download(page, tmp_path)
    expect(page.locator(".symptom")).to_have_count(2)


@pytest.mark.extended
def test_comparison_has_both_runs_under_their_names(page, url, tmp_path):
    page.goto(f"{url}&{COMPARISON}")
    page.wait_for_selector("#results .amount")
    page.wait_for_selector("#watch")
    names = page.locator("#results tbody th").all_text_contents()
    lost = page.locator("#results tbody td:first-of-type").all_text_contents()
    rows = downloaded_rows(page, tmp_path)
    assert ([row["variant"] for row in rows], [row["lost"] for row in rows]) == (names, lost)
    assert lost[0] != lost[1] == "0"
    open_download(page, tmp_path)


@pytest.mark.extended
def test_download_from_the_sequence_view_opens_on_the_result(page, url, tmp_path):
    page.goto(f"{url}&scenario=demo&variant=acks-1")
    page.wait_for_selector("#watch")
    stated = page.locator(STATED)
    online = stated.all_text_contents()
    click(page, "Nodes")
    click(page, "Sequence")
    page.goto(download(page, "Download as HTML", tmp_path / "saved.html").as_uri())
    expect(stated).to_have_text(online)
