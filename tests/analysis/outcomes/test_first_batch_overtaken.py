"""Kafka accepts any sequence number from a producer that a log does not know, so its first batch can be overtaken."""

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_plan, read_document, run_in_simulation

DOCUMENT = """
lab: v2
name: overtaken
duration: 5s
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1, b2], [b2, b1]]}}}
clients:
  p1: {produce: orders, rate: 1/s, count: 3, partitioner: round-robin, config: {metadata.max.age.ms: 1500}}
steps:
  - {id: lag, at: 0s, hold: b2 -> b1, apis: [Fetch], for: 4s}
  - {id: split, at: 500ms, partition: {old: [b1], new: [b2, c1]}, for: 3s}
  - {id: silence, at: 1800ms, lose-reply: b2, apis: [Produce], count: 1}
expect:
  - {id: once, finally: no-duplicates, verdict: violated}
  - {id: ordered, finally: per-partition-order, verdict: violated}
"""


@pytest.mark.thorough
def test_duplicate_and_reordering_have_the_overtaken_batch_as_their_cause():
    result = run_in_simulation(make_plan(read_document(DOCUMENT)), 1, "").result
    text = " ".join(terminal_text(result).split())
    assert result.verdict == "as-expected", text
    cause = "b2 appended a later batch from p1 at offset 0"
    assert cause in text and sum(cause in anomaly.event for anomaly in result.anomalies) == 2, text
