"""With `flush.messages`, the leader syncs an append before it wakes its followers (Kafka: `UnifiedLog.append`)."""

from __future__ import annotations

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_plan, read_document, run_in

pytestmark = pytest.mark.thorough


def run(body: str, *, duration: str, flush_messages: int = 1, config: str = "") -> None:
    orders = f"{{replicas: [[b1, b2]], config: {{flush.messages: {flush_messages}}}}}"
    cluster = f"{{brokers: 2, controllers: 1, topics: {{orders: {orders}}}, config: {{{config}}}}}"
    lines = ["lab: v2", "name: syncs", f"duration: {duration}", f"cluster: {cluster}"]
    lines += [line.removeprefix(" " * 8) for line in body.splitlines()]
    result = run_in("sim", make_plan(read_document("\n".join(lines))), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.parametrize("flush_messages", [1, 3])
def test_replicated_write_waits_for_the_sync_of_the_leader_and_then_of_the_follower(flush_messages: int) -> None:
    run(
        f"""
        clients: {{p1: {{produce: orders, rate: 2/s, count: {flush_messages}, acks: all, starts: 1s}}}}
        steps:
          - {{id: slow, at: 0s, disk-slow: brokers, latency: 1s}}
          - {{id: written, when: leo(orders-0) == {flush_messages}, timeout: 5s}}
        expect:
          - {{id: waits, always: hw(orders-0) == {flush_messages - 1}, between: [written, written + 1900ms]}}
          - {{id: commits, eventually: hw(orders-0) == {flush_messages}, within: 2100ms, of: written}}
        """,
        duration="5s",
        flush_messages=flush_messages,
        config="replica.fetch.wait.max.ms: 20000",
    )


def test_fetch_that_expires_during_a_long_sync_gets_the_batch_that_is_being_synced() -> None:
    """Kafka's reads do not take the log's lock. With syncs of 2 s, its writes took 2.1 to 2.5 s."""
    run(
        """
        clients: {p1: {produce: orders, rate: 12/m, count: 3, acks: all, starts: 1s}}
        steps: [{id: slow, at: 0s, disk-slow: brokers, latency: 2s}]
        expect: [{id: syncs-overlap, finally: "latency(p1, max) < 2600ms"}]
        """,
        duration="15s",
    )


def test_follower_stays_in_sync_while_appends_queue_for_the_disk_of_the_leader() -> None:
    """In Kafka, those appends wait for the log's lock, so they do not count as lag."""
    producers = ", ".join(f"p{n}: {{produce: orders, count: 1, acks: 1, starts: {1000 + 20 * n}ms}}" for n in range(4))
    run(
        f"""
        clients: {{{producers}}}
        steps: [{{id: slow, at: 0s, disk-slow: b1, latency: 2s}}]
        expect:
          - {{id: in-sync, always: b2 in isr(orders-0)}}
          - {{id: commits, eventually: hw(orders-0) == 4, within: 10s, of: slow}}
        """,
        duration="10s",
        config="replica.lag.time.max.ms: 1000",
    )
