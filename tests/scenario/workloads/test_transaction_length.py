"""A transaction stays open for its stated time, whenever the next record is due."""

from itertools import pairwise

import pytest

from fencepost.base.trace.events import RecordSent
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionDecided
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: transactions
duration: 20s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1}, copies: {partitions: 1}}
clients:
  bank: {produce: orders, rate: 10/m, transactional-id: bank, transaction: 1s}
"""


def timing(text, client, *overrides):
    """Return the seconds for which each transaction of a client was open, and those between its records."""
    run = run_in_simulation(make_plan(read_document(text), overrides=overrides), 1, "")
    assert run.result.verdict == "as-expected"
    sent_us, decided_us = (
        [traced.time_us for traced in select(run.trace, kind) if traced.node == client]
        for kind in (RecordSent, TransactionDecided)
    )
    lengths_s = [
        (end_us - min(time_us for time_us in sent_us if time_us > previous_us)) / 1e6
        for previous_us, end_us in pairwise([0, *decided_us])
    ]
    return lengths_s, [(later - earlier) / 1e6 for earlier, later in pairwise(sent_us)]


@pytest.mark.parametrize(
    ("interval_s", "length_s", "library"),
    [
        (6, 1, "java"),
        (2, 3, "java"),
        pytest.param(1, 2, "java", marks=pytest.mark.extended),
        pytest.param(6, 1, "aiokafka", marks=pytest.mark.extended),
    ],
)
def test_producer_commits_after_the_stated_time_and_keeps_its_rate(interval_s, length_s, library):
    keys = (f"rate={60 // interval_s}/m", f"transaction={length_s}s", f"library={library}")
    lengths_s, intervals_s = timing(SCENARIO, "bank", *(f"clients/bank/{key}" for key in keys))
    assert len(lengths_s) >= 3
    assert lengths_s[:-1] == pytest.approx([length_s] * (len(lengths_s) - 1), abs=0.1)  # the run may end the last
    assert intervals_s == pytest.approx([interval_s] * len(intervals_s), abs=0.1)


@pytest.mark.extended
def test_slow_copier_does_not_hold_its_transaction_until_the_next_batch():
    lengths_s, _ = timing(f"{SCENARIO}  copier: {{transact: orders, to: copies, rate: 10/m}}", "copier")
    assert max(lengths_s) < 1
