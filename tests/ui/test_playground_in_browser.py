"""The playground of an exported site, in Chromium from a plain file server."""

import re

import pytest
from playwright.sync_api import expect
from tests.ui.exported_site import CHROMIUM, TIMEOUT_MS, browser_page, served, shared_site

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = [
    pytest.mark.live,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
    pytest.mark.thorough,
]
expect.set_options(timeout=TIMEOUT_MS)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with served(shared_site(tmp_path_factory)) as url:
        yield url


@pytest.fixture
def page():
    with browser_page() as opened:
        errors = []
        opened.context.set_default_timeout(TIMEOUT_MS)
        opened.context.grant_permissions(["clipboard-read", "clipboard-write"])
        opened.context.on("weberror", lambda error: errors.append(str(error.error)))
        yield opened
    assert errors == []


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def drag_line_below(page, broker):
    handle, target = page.locator("#split rect").bounding_box(), page.locator(f"#target-{broker}").bounding_box()
    page.mouse.move(handle["x"] + 40, handle["y"] + 10)
    page.mouse.down()
    page.mouse.move(handle["x"] + 40, target["y"] + target["height"] + 30, steps=3)
    page.mouse.up()


def test_link_and_saved_scenario_repeat_a_loss(page, site, tmp_path):
    headline = page.locator("#headline")
    page.goto(site)
    page.get_by_role("link", name="Open the playground").click()
    button(page, "p1 acks 1").click()
    expect(page.locator("#timeline")).to_contain_text("set p1 to acks=1")
    expect(page.locator("#stage")).to_contain_text("position")  # the consumers have joined, so p1 is connected
    drag_line_below(page, "b1")
    button(page, "10×").click()
    expect(headline).to_contain_text("will be lost")
    button(page, "Heal the network split").click()
    expect(headline).to_contain_text("are lost")
    button(page, "Pause").click()
    (lost,) = re.findall(r"(\d+) acknowledged records are lost", headline.inner_text())

    button(page, "Copy link").click()
    expect(page.get_by_role("alert")).to_contain_text("Link copied")
    window = page.context.new_page()
    window.goto(page.evaluate("navigator.clipboard.readText()"))
    expect(window.locator("#headline")).to_contain_text(f" {lost} acknowledged records are lost")

    with window.expect_download() as download:
        button(window, "Save as scenario").click()
    download.value.save_as(tmp_path / "saved.yaml")
    result = run_in_simulation(make_plan(read_document((tmp_path / "saved.yaml").read_text())), 1, "").result
    assert (result.verdict, result.lost) == ("as-expected", int(lost))


@pytest.mark.extended
def test_keyboard_breaks_the_cluster_and_replaces_an_action_after_a_damaged_link(page, site):
    headline = page.locator("#headline")
    page.goto(f"{site}?playground=<img src=x>")
    expect(page.locator("#detail")).to_contain_text("This link is damaged")
    page.get_by_role("link", name="Start over").press("Enter")
    button(page, "Pause").press("Enter")
    page.get_by_role("slider", name="Network split").press("ArrowDown")
    expect(headline).to_contain_text("b1 is cut off")
    page.keyboard.press("Home")
    expect(headline).to_contain_text("all replicas are in sync")
    button(page, "Break or repair b2").press("Enter")
    page.keyboard.press("Enter")
    expect(headline).to_have_text("Leader b2 is down.")
    expect(button(page, "Break or repair b2")).to_be_focused()
    assert ".kill.b2_" in page.url and "split" not in page.url
    expect(button(page, "p3 acks all")).to_have_count(0)
    button(page, "Add a producer").press("Enter")
    expect(button(page, "p3 acks all")).to_have_attribute("aria-pressed", "true")
