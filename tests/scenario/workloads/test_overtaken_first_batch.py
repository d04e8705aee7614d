"""A broker accepts any sequence number from an unknown producer, so a second batch can overtake a failed first one.

Kafka's `TransactionManager.canRetry` then retries the first one until it expires, without a new epoch.
"""

from __future__ import annotations

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation, try_document, with_override

SCENARIO = """
lab: v2
name: first-batch-overtaken
duration: 4s
overtime: false
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {partitions: 1}}}
clients:
  p1: {produce: orders, rate: 20/s, count: 40, starts: 1s}
steps:
  - {id: slow, at: 0s, slow: b1 -> p1, latency: 200ms}
  - {id: first, at: 0s, fail: b1, apis: [Produce], error: NOT_LEADER_OR_FOLLOWER, count: 1}
"""


@pytest.mark.thorough
@pytest.mark.parametrize(("in_flight", "is_stuck"), [(5, True), (1, False)])
def test_producer_is_stuck_only_with_several_batches_in_flight(in_flight: int, is_stuck: bool) -> None:
    setting = f"clients/p1/config={{max.in.flight.requests.per.connection: {in_flight}}}"
    stalls = try_document(with_override(read_document(SCENARIO), setting), 1, "").stalled
    assert ["OUT_OF_ORDER_SEQUENCE_NUMBER" in stall for stall in stalls] == ([True] if is_stuck else [])


@pytest.mark.thorough
@pytest.mark.parametrize("is_overtaken", [True, False])
def test_account_names_the_requests_in_flight_only_if_a_later_batch_was_appended(is_overtaken: bool) -> None:
    injected = SCENARIO.replace("NOT_LEADER_OR_FOLLOWER, count: 1", "OUT_OF_ORDER_SEQUENCE_NUMBER, for: 3s")
    plan = make_plan(read_document(SCENARIO if is_overtaken else injected), None, ())
    account = run_in_simulation(plan, 1, "", is_hashing=False).result.accounts[0]
    configs = [str(config) for part in account.parts if part.kind == "overtaken-batch" for config in part.configs]
    assert configs == (["max.in.flight.requests.per.connection=5"] if is_overtaken else [])
