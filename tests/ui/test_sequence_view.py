"""The Sequence view in a real browser."""

import pytest
from confluent_kafka import Producer
from playwright.sync_api import expect
from tests.analysis.sequence.runs import CALM
from tests.ui.exported_site import CHROMIUM
from tests.ui.live_cluster import running_cluster
from tests.ui.run_page import click

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]
TIMEOUT_MS = 90_000


@pytest.fixture
def page(page):
    page.set_viewport_size({"width": 1280, "height": 720})
    page.set_default_timeout(TIMEOUT_MS)
    return page


def shows(page, selector, text):
    expect(page.locator(selector).last).to_contain_text(text, timeout=TIMEOUT_MS)


def test_record_links_to_its_messages_and_holding_one_changes_the_run(page, url, home):
    (home / "calm.yaml").write_text(CALM)
    page.goto(f"{url}&scenario=calm.yaml#t=3&view=partition&record=p1-000004")
    click(page, "Follow its messages")
    shows(page, "#headline", "b1 acknowledges orders-0@4")
    for heading in ("Produce, p1 → b1", "Fetch response, b1 →"):
        page.keyboard.press("ArrowRight")
        shows(page, ".sequence-message h2", heading)
    shows(page, ".sequence-message", "p1-000004")
    click(page, "Hold")
    shows(page, ".sequence-picture", "held by what-if-1")


@pytest.mark.extended
def test_dropped_message_stays_in_view_on_a_projector(page, url):
    page.set_viewport_size({"width": 1280, "height": 720})
    page.goto(f"{url}&scenario=two-elections#view=sequence&follow=election")
    page.get_by_role("button", name="vote granted").last.click()
    click(page, "Drop")
    dropped = page.locator("#stage text", has_text="dropped by what-if-1").first
    expect(dropped).to_be_in_viewport(ratio=0.9, timeout=TIMEOUT_MS)


@pytest.mark.extended
def test_playground_continues_differently_after_a_kill_and_a_drop(page, url):
    page.goto(f"{url}&playground=new#t=4&view=sequence&follow=record%3Dorders-0%402")
    page.get_by_role("button", name="b1 to b3: Fetch").click()
    click(page, "Kill b3")
    shows(page, ".sequence-picture", "dropped by kill-1")
    page.get_by_role("button", name="b1 to b2: Fetch").click()
    click(page, "Drop")
    shows(page, ".sequence-picture", "dropped by drop-1")


def test_running_cluster_shows_a_clients_name_and_value_as_text(page, url):
    markup = "<img src=x onerror=alert(1)>"
    with running_cluster("--topic", "orders:1:3") as (config, _):
        page.goto(f"{url}&cluster=default#view=sequence")
        shows(page, ".sequence-picture", "BrokerHeartbeat")
        producer = Producer({**config, "client.id": markup})
        producer.produce("orders", markup)
        assert producer.flush(60) == 0
        click(page, "record orders-0@0")
        shows(page, "#headline", "acknowledges orders-0@0")
        page.keyboard.press("ArrowRight")
        shows(page, ".sequence-message", f"first_value{markup}")
        expect(page.locator("#main img")).to_have_count(0)
