"""The search box, in the served web UI and in an exported site that is opened from disk."""

import pytest
from playwright.sync_api import expect
from tests.ui.course_export import export
from tests.ui.exported_site import CHROMIUM

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

OWN = """
lab: v2
name: own
duration: 1s
cluster: {brokers: 1, controllers: 1, topics: {orders: {partitions: 1}}}
lesson:
  title: Zebras
  teaches: <u>Stripes</u></script>
  predict: Which
  choices: [A, B]
  answer: A
  questions:
    - {ask: <u>Gnus</u>, answer: <u>Horns</u>, view: partition, evidence: [{at: 500ms, check: isr-full}]}
"""


@pytest.mark.extended
def test_home_screen_finds_an_error_and_links_to_incidents(page, url):
    page.goto(f"{url}&search=NotEnoughReplicasException")
    assert "min.insync.replicas" in page.locator(".found .card").inner_text()
    assert "scenario=site-loss" in page.get_by_role("link", name="Incident: site loss").get_attribute("href")
    page.keyboard.press("/")
    page.keyboard.press("Escape")
    page.locator(".chapters").wait_for()


def test_exported_site_is_searched_by_keyboard_and_shows_markup_as_text(page, tmp_path):
    (tmp_path / "own.yaml").write_text(OWN)
    assert export(tmp_path / "site", tmp_path / "own.yaml", "--only", "none", "--jobs", 1)[0] == 0
    page.goto((tmp_path / "site/index.html").as_uri())
    page.get_by_role("searchbox").wait_for()
    page.keyboard.type("/zebra")
    page.locator(".found").get_by_text("<u>Stripes</u></script>").wait_for()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    page.get_by_role("button", name="Search").wait_for()
    assert "scenario=own" in page.url

    page.keyboard.type("/<u>zebra</u>")
    expect(page.locator("dialog .found u")).to_have_count(0)
    expect(page.locator("dialog .found")).to_contain_text("Zebras")
    page.get_by_role("searchbox").fill("NOT_ENOUGH_REPLICAS")
    expect(page.locator("dialog .found")).to_contain_text("fencepost run site-loss")
    expect(page.locator("dialog .found a")).to_have_count(0)  # the site has none of those runs
    page.go_back()
    expect(page.locator("#search")).to_have_value("zebra")

    page.keyboard.type("/gnus")
    expect(page.locator("#search-results")).to_contain_text("<u>Gnus</u><u>Horns</u>")
    page.get_by_role("link", name="Watch it").click()
    expect(page.locator("#guide")).to_contain_text("<u>Gnus</u><u>Horns</u>")
    assert page.evaluate("session.player.time - session.player.zero") == 500_000
    assert page.evaluate("session.view.name") == "partition"
    expect(page.get_by_role("navigation")).to_have_count(0)
    page.get_by_role("button", name="Show all controls").click()
    expect(page.get_by_role("navigation", name="Tabs")).to_be_visible()

    page.get_by_role("link", name="Fencepost").click()
    expect(page.locator("#progress")).to_contain_text("0 of")
    page.get_by_role("searchbox").fill("xylophone")
    page.get_by_role("button", name="All questions with answers").click()
    expect(page.locator("#search-results")).to_contain_text("<u>Gnus</u><u>Horns</u>")
