"""Operates the page of a run."""

from __future__ import annotations

from pathlib import Path

from playwright.sync_api import Page, expect

LOSES = """
lab: v1
name: loses
duration: 8s
cluster: {brokers: 3, controllers: 1, profile: fast, topics: {"orders": {partitions: 1, replication-factor: 3}}}
clients: {p1: {produce: orders, rate: 50/s, acks: 1}, r1: {consume: orders}}
steps:
  - {id: lag, at: 1s, slow: followers(orders-0) -> leader(orders-0), apis: [Fetch], latency: 300ms, for: 2s}
  - {id: crash, at: 2s, kill: leader(orders-0), for: 3s}
expect: [{id: durable, finally: no-lost-acks, verdict: violated}]
"""
BUSY = """
lab: v1
name: busy
duration: 6s
cluster:
  brokers: 3
  controllers: 3
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 2, replication-factor: 3}, pay: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 20/s, keys: 6, config: {linger.ms: 500}}
  t1: {produce: pay, rate: 4/s, transactional-id: pay, transaction: 5s}
  w1: {consume: orders, group: billing}
steps:
  - {id: die, at: 3s, kill: w1}
  - {id: split, at: 2s, partition: {cut: [active-controller], main: [rest]}}
"""
VARIANT = "variants: {wait-for-all: {patch: {clients: {p1: {acks: all}}}, verdicts: {durable: holds}}}\n"
TABS = {
    "Overview": ["Overview"],
    "Topics": ["Messages", "Topic", "Partition", "Records", "Transactions"],
    "Groups": ["Group", "Offsets and members"],
    "Nodes": ["Cluster", "Quorum", "Metrics"],
}
AXE = Path(__file__).parents[1] / "frontend" / "node_modules" / "axe-core" / "axe.min.js"


def click(page: Page, name: str) -> None:
    page.get_by_role("button", name=name, exact=True).click()


def show(page: Page, view: str) -> None:
    (tab,) = [tab for tab, views in TABS.items() if view in views]
    click(page, tab)
    if view != TABS[tab][0]:
        page.locator("nav.views").get_by_role("button", name=view, exact=True).click()
    expect(page.locator("nav [aria-pressed=true]").last).to_contain_text(view)


def download(page: Page, button: str, path: Path) -> Path:
    with page.expect_download() as saved:
        click(page, button)
    saved.value.save_as(path)
    return path
