"""What the Cluster and Group views draw after a network fault, in a real browser."""

from __future__ import annotations

import pytest
from playwright.sync_api import Page, expect
from tests.ui.exported_site import CHROMIUM

from fencepost.ui.runs.sources import Source

pytestmark = [
    pytest.mark.live,
    pytest.mark.thorough,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium on PATH"),
]

CUT_LEADER = """
lab: v2
name: cut-leader
duration: 5s
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, offsets.topic.replication.factor: 2}
  topics: {orders: {replicas: [[b1, b2]]}}
clients:
  shop: {produce: orders, rate: 2/s, config: {request.timeout.ms: 1000}}
  billing: {consume: orders, group: billing, committed: end, commit: after}
steps: [{at: 1s, drop: b1 -> rest, rate: 100%, for: 3s}]
"""
_COLORS = "(shapes) => [...new Set(shapes.map((shape) => getComputedStyle(shape).fill))]"


def test_dropped_links_are_a_split_and_the_groups_legend_has_the_color_of_its_records(page: Page, url: str) -> None:
    address, stage = f"{url}&{Source(text=CUT_LEADER).query}", page.locator("#stage")
    page.goto(f"{address}#t=3.5&view=cluster")
    expect(page.locator("main")).to_contain_text("A network split cuts off b1")
    expect(stage.get_by_text("b2, billing, c1, shop")).to_be_visible()

    page.goto(f"{address}#t=999&view=group")
    expect(stage).to_contain_text("before the committed offset")
    page.wait_for_function("() => session.player.end")
    assert page.evaluate("session.player.latest('partition/orders-0/leader')") == "b2"
    legend, records = (stage.locator(f"rect.{kind}.dim").evaluate_all(_COLORS) for kind in ("sample", "cell"))
    assert len(legend) == 1 and records == legend
