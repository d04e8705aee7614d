"""Solves an assignment in Chromium, with nothing but an exported site."""

import json
import zipfile

import pytest
from playwright.sync_api import expect
from tests.course.assignments.assignment_answers import CORRECT, WRONG
from tests.ui.assignment_page import run
from tests.ui.exported_site import CHROMIUM, TIMEOUT_MS, browser_page, served, shared_site

pytestmark = [pytest.mark.live, pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH")]


@pytest.mark.extended
def test_assignment_is_solved_in_an_exported_site(tmp_path_factory):
    expect.set_options(timeout=TIMEOUT_MS)
    site = shared_site(tmp_path_factory)
    with zipfile.ZipFile(next(site.glob("engine/app-*.zip"))) as app:
        assert not [name for name in app.namelist() if b"def high_watermark(current" in app.read(name)]
    with served(site) as url, browser_page() as page:
        requests, errors = [], []
        page.on("request", lambda request: requests.append(request.url))
        page.on("pageerror", errors.append)
        page.goto(url)
        expect(page.locator("#progress")).to_have_text("0 of 2 completed")  # the exercise can be solved here
        page.get_by_role("button", name="Help").click()
        assert set(page.locator("#dialog a").all_inner_texts()) == {"Lesson: leader crash"}
        page.keyboard.press("Escape")
        page.get_by_role("link", name="Programming assignments").click()
        page.get_by_role("link", name="Write the high watermark rule").click()

        run(page, "print('<b>?</b>') | while True: pass")
        expect(page.locator("#verdict")).to_have_text("Your code has an error in line 3.")
        expect(page.locator("#call pre")).to_have_text("<b>?</b>")

        run(page, WRONG["high-watermark"]["ignores-joining"][0])
        expect(page.locator("#verdict")).to_contain_text("records that the next leader lacks")
        expect(page.locator("#call")).to_contain_text("joining[b3]")
        expect(page.locator(".decisive")).to_contain_text("return min(")
        page.get_by_role("button", name="b3 becomes leader").click()
        expect(page.locator(".graded svg")).to_contain_text("leader, leader epoch 1")

        run(page, CORRECT["high-watermark"]["waits-for-unknown"])
        expect(page.locator("#verdict")).to_have_text("Your code passes all 10 tests.")
        handed_in = page.evaluate("async () => (await import('course/progress.js')).submission('A')")
        assert "None in ends" in json.dumps(handed_in["assignments"])

        page.reload()  # the code is kept, and does not run by itself
        expect(page.locator(".cm-content")).to_contain_text("None in ends")
        expect(page.locator("#run")).to_contain_text("Run")
        expect(page.locator("#tally")).to_have_text("10 of 10 pass")
        page.click(".cm-content")
        page.keyboard.insert_text("# changed")
        page.reload()
        expect(page.locator("#tally")).to_have_text("not run; your earlier code passed")
        assert [one for one in requests if not one.startswith((url, "data:", "blob:"))] == errors == []
