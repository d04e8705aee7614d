"""A student's work in the web UI outlasts the server, the port, other tabs and failed saves."""

import json
from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.course.assignments.assignment_answers import CORRECT, source_of
from tests.ui.progress_page import pytestmark as pytestmark  # noqa: PLC0414 - for pytest
from tests.ui.progress_page import reset as reset  # noqa: PLC0414 - for pytest
from tests.ui.progress_page import wait_until_saved
from tests.ui.ui_server import served

from fencepost.course.progress import Progress, load_progress, save_answer
from fencepost.course.submissions import own_submission


def type_code(page, source):
    page.click(".cm-content")
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.insert_text(source)
    expect(page.locator(".cm-content")).to_contain_text(source.strip().splitlines()[-1].strip())


def export(page):
    page.get_by_role("button", name="Export progress").click()
    page.get_by_label("Your name").fill("Ann")
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    return json.loads(Path(download.value.path()).read_text())


def test_solved_assignment_is_exported_after_a_restart_on_another_port(page, home, url):
    source = source_of("high-watermark", CORRECT["high-watermark"]["waits-for-unknown"])
    with served(home) as first:  # `url` has its port meanwhile, so the two differ
        page.goto(f"{first}&assignment=high-watermark")
        type_code(page, source)
        page.keyboard.press("Control+Enter")
        expect(page.locator("#verdict")).to_have_text("Your code passes all 10 tests.")
        wait_until_saved(page)
    page.goto(f"{url}&assignment=")
    expect(page.get_by_text("✓ solved")).to_have_count(1)
    page.goto(url)
    exported = export(page)
    assert exported["assignments"] == {"high-watermark": source}
    assert exported == own_submission("Ann").model_dump()


@pytest.mark.extended
def test_two_tabs_keep_both_drafts(page, url):
    tabs = {"high-watermark": page, "election": page.context.new_page()}
    for name, tab in tabs.items():
        tab.goto(f"{url}&assignment={name}")
    for name, tab in tabs.items():
        type_code(tab, f"# {name}")
    for tab in tabs.values():
        wait_until_saved(tab)
    assert load_progress().drafts == {name: f"# {name}" for name in tabs}


def test_outdated_tab_cannot_overwrite_a_draft_and_loses_nothing(page, url):
    other, code = page.context.new_page(), page.locator(".cm-content")
    page.goto(f"{url}&assignment=")
    link = page.locator(".assignments a[href$='=election']")
    link.wait_for()
    other.goto(f"{url}&assignment=election")
    type_code(other, "# first")
    wait_until_saved(other)
    link.click()
    expect(code).to_have_text("# first")

    type_code(other, "# newer")
    wait_until_saved(other)
    type_code(page, "# outdated")
    expect(page.locator("#conflict")).to_contain_text("Not saved")
    type_code(page, "# still outdated")
    page.reload()
    expect(code).to_have_text("# newer")
    assert load_progress().drafts == {"election": "# newer"}

    page.get_by_role("button", name="Use them instead").click()
    expect(code).to_have_text("# still outdated")
    wait_until_saved(page)
    type_code(other, "# outdated in turn")
    other.get_by_role("button", name="Load the newer version").click()
    expect(other.locator(".cm-content")).to_have_text("# still outdated")
    type_code(other, "# last")
    wait_until_saved(other)
    assert load_progress().drafts == {"election": "# last"}


@pytest.mark.parametrize("is_edited", [True, pytest.param(False, marks=pytest.mark.extended)])
def test_run_in_an_outdated_tab_is_handed_in_only_if_the_student_keeps_its_code(page, url, is_edited):
    def run(tab):
        tab.click("#run")
        expect(tab.locator("#tally")).not_to_have_text("not run")
        expect(tab.locator("#run")).to_contain_text("Run")
        wait_until_saved(tab)

    def handed_in():
        newer.goto(url)
        return export(newer)["assignments"]

    save_answer("drafts", "election", "# first" if is_edited else "# outdated")
    newer = page.context.new_page()
    for tab in (page, newer):
        tab.goto(f"{url}&assignment=election")
        tab.locator(".cm-content").wait_for()
    type_code(newer, "# newer")
    run(newer)
    if is_edited:
        type_code(page, "# outdated")
    run(page)
    expect(page.locator("#conflict")).to_contain_text("Not saved")
    assert handed_in() == {"election": "# newer"}

    with page.expect_response(lambda response: '"assignments"' in (response.request.post_data or "")):
        page.get_by_role("button", name="Replace it with this one").click()
    assert handed_in() == {"election": "# outdated"}


@pytest.mark.extended
def test_check_in_an_outdated_tab_keeps_the_newer_answer_to_an_exercise(page, url):
    newer = page.context.new_page()
    answers = {page: "min.insync.replicas=1", newer: "min.insync.replicas=3"}
    for tab in (page, newer):
        tab.goto(f"{url}&scenario=keep-writing&predict=1")
        tab.locator("#answer textarea").wait_for()
    for tab in (newer, page):
        tab.locator("#answer textarea").fill(answers[tab])
        tab.get_by_role("button", name="Check answer").click()
        expect(tab.locator("#grade")).to_contain_text("Not solved yet")
        wait_until_saved(tab)
    expect(page.locator("#conflict")).to_be_visible()
    newer.goto(url)
    (handed_in,) = export(newer)["exercises"].values()
    assert answers[newer] in handed_in.values()


def test_draft_is_saved_after_a_response_was_lost(page, url):
    def lose_response(route):
        route.fetch()
        route.abort()

    page.goto(f"{url}&assignment=election")
    with page.route("**/api/progress", lose_response):
        type_code(page, "# one")
        expect(page.locator("#unsaved")).to_be_visible()
    type_code(page, "# two")
    wait_until_saved(page)
    assert load_progress().drafts == {"election": "# two"}


def test_solution_outlasts_a_broken_draft(page, url):
    save_answer("assignments", "high-watermark", "# solved", is_solved=True)
    page.goto(f"{url}&assignment=high-watermark")
    expect(page.locator("#verdict")).to_have_text("Your code passes all 10 tests.")
    type_code(page, "return 999")
    expect(page.locator("#verdict")).to_have_text("Your earlier code passed all 10 tests.")
    page.get_by_role("link", name="All assignments").click()
    page.locator(".assignments a").nth(4).click()  # it combines the earlier rules
    expect(page.locator(".cm-content")).to_contain_text("# solved")
    page.goto(f"{url}&assignment=high-watermark")
    expect(page.locator(".cm-content")).to_have_text("return 999")
    page.get_by_role("button", name="Restore my solution").click()
    expect(page.locator(".cm-content")).to_have_text("# solved")


@pytest.mark.extended
def test_later_prediction_in_another_tab_gives_way_to_the_stored_one(page, url):
    tabs = [page, page.context.new_page()]
    for tab in tabs:
        tab.goto(f"{url}&scenario=where-consumers-start&predict=1")
        tab.locator(".choice").first.wait_for()
    for number, tab in enumerate(tabs):
        tab.locator(".choice").nth(number).click()
        wait_until_saved(tab)
    for tab in tabs:
        expect(tab.locator(".choice[aria-pressed=true]")).to_have_text(load_progress().lessons["where-consumers-start"])


def test_failed_save_is_shown_and_sent_again(page, url):
    page.goto(f"{url}&assignment=election")
    with page.route("**/api/progress", lambda route: route.abort()):
        type_code(page, "# mine")
        expect(page.locator("#unsaved")).to_contain_text("not saved yet")
    expect(page.locator("#unsaved")).to_have_count(0)
    assert load_progress().drafts == {"election": "# mine"}


def test_work_in_the_browser_is_taken_over_once_and_a_reset_clears_it(page, home, url):
    save_answer("drafts", "election", "# later")
    earlier = {
        "fencepost-lessons": {"one-record": "They request it from b1"},
        "fencepost-lessons-drafts": {"high-watermark": "# draft", "election": "# earlier"},
        "fencepost-lessons-assignments": {"high-watermark": "# solved"},
        "fencepost-lessons-passed": {"high-watermark": True},
    }
    page.goto(url)
    page.evaluate("(all) => { for (const key in all) localStorage[key] = JSON.stringify(all[key]); }", earlier)
    page.reload()
    expect(page.locator("#progress")).to_contain_text("1 correct")
    progress = load_progress()
    assert progress.drafts == {"high-watermark": "# draft", "election": "# later"}
    assert (progress.assignments, progress.passed) == ({"high-watermark": "# solved"}, ["high-watermark"])

    (home / "learned.json").unlink()
    exported = export(page)
    assert (exported["lessons"], exported["assignments"]) == ({}, {})
    assert load_progress() == Progress()
