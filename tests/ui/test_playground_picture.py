"""What the playground and its missions show, in Chromium with the simulator of `fencepost ui`."""

import re
import zlib
from itertools import combinations

import pytest
from playwright.sync_api import expect
from tests.ui.exported_site import CHROMIUM

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

OFFSET_LABELS = """() => [...document.querySelectorAll("#stage text.cell-label")]
  .map((text) => text.getBoundingClientRect()).map((box) => [box.left, box.right, Math.round(box.top)])"""


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def open_paused(page, url, at_s, *actions):
    text = "_".join(["v1.s1.b3.t3.p2.w2", *(f"{at * 1_000_000}.{words}" for at, words in actions)])
    page.goto(f"{url}&playground={text}_{zlib.crc32(text.encode()):08x}#t={at_s}")
    expect(page.locator("#clock")).to_have_text(f"{at_s:.3f} s")


def test_first_mission_is_solved_from_its_hints_and_leads_to_the_next(page, url):
    page.goto(url)
    page.get_by_role("link", name="Start the missions").click()
    button(page, "Show a hint").click()
    expect(page.locator("#hint")).to_contain_text("Every order has the same key")
    expect(button(page, "p1 keys 1")).to_have_attribute("aria-pressed", "true")
    expect(button(page, "p1 acks all")).to_have_count(0)
    button(page, "Another hint").click()
    expect(page.locator("#hint")).to_contain_text("Set p1’s keys to “6”.")
    button(page, "p1 keys 6").click()
    button(page, "4×").click()
    expect(page.locator("#solved")).to_contain_text("hashes each key")
    page.get_by_role("link", name="Next mission").click()
    expect(button(page, "w1 speed full")).to_be_visible()
    expect(page.get_by_role("link", name="1. Spread orders over all partitions (solved)")).to_be_visible()


@pytest.mark.extended
def test_mission_on_a_phone_shows_the_producers_arrow_and_its_records(page, url):
    page.set_viewport_size({"width": 390, "height": 844})
    page.goto(f"{url}&playground=mission&scenario=survive-a-crash#t=2.1")
    expect(page.locator("#stage .link.flow")).to_have_count(1)
    expect(page.locator("#stage .token.ack")).to_have_count(1)


@pytest.mark.extended
def test_redraw_does_not_go_through_the_whole_run_again(page, url):
    open_paused(page, url, 2)
    script = """async () => {
      let calls = 0;
      session.player.segments = () => (calls++, []);
      session.update();
      await new Promise(requestAnimationFrame);
      return calls;
    }"""
    assert page.evaluate(script) == 0


def test_count_of_lost_records_leads_to_the_first_one(page, url):
    open_paused(page, url, 17, (1, "acks.p1.1"), (3, "split.b1.p1"), (13, "heal.split-2"))
    page.locator("#stage .lost-count").click()
    expect(page.locator("#stage")).to_contain_text("Acknowledged, then lost")


@pytest.mark.extended
def test_picture_follows_a_kill_after_a_loss(page, url):
    loss = (1, "acks.p1.1"), (3, "split.b1.p1"), (13, "heal.split-2")
    open_paused(page, url, 19.1, *loss, (18, "kill.b3"))
    detail, clock = page.locator("#detail"), page.locator("#clock")
    expect(page.locator("#headline")).to_contain_text("b3")
    expect(page.locator("#earlier")).to_contain_text(re.compile(r"Earlier, \d+ acknowledged records were lost, .* s"))
    latest_s = 19.1 + float(re.match(r"b3 is fenced within ([\d.]+) s", detail.inner_text())[1])

    assert page.locator("#stage .token").count() > 0
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 390, "height": 844})
    expect(page.locator("#stage")).to_contain_text("orders-2 in sync")
    expect(page.locator("#stage .token")).to_have_count(0)
    pairs = combinations(page.evaluate(OFFSET_LABELS), 2)
    assert [(a, b) for a, b in pairs if a[2] == b[2] and min(a[1], b[1]) > max(a[0], b[0])] == []

    page.set_viewport_size({"width": 1400, "height": 850})
    steps = 0
    while "is fenced within" in detail.inner_text():
        before = clock.inner_text()
        button(page, "Step →").click()
        expect(clock).not_to_have_text(before)
        steps += 1
    assert steps < 30, "a step skips the events that change nothing"
    fenced_us = page.evaluate("session.player.history('node/b3/fenced').at(-1).t - session.player.zero")
    assert latest_s - 1.2 < fenced_us / 1e6 < latest_s + 0.1, "the controller checks sessions every 1.125 s"

    button(page, "Topics").click()
    expect(page.locator("#stage")).to_contain_text("p2#")
    labels = page.locator("#stage text.cell-label").all_text_contents()
    assert len(labels) == len(set(labels))


@pytest.mark.extended
def test_broker_that_cannot_finish_stopping_says_so_and_offers_no_kill(page, url):
    open_paused(page, url, 5, (1, "kill.c1"), (2, "kill.c2"), (3, "stop.b1"))
    expect(page.locator("#stage")).to_contain_text("stopping")
    button(page, "Break or repair b1").click()
    expect(page.locator("#menu")).to_contain_text("once it has shut down")
    expect(page.locator("#menu")).not_to_contain_text("Kill")
