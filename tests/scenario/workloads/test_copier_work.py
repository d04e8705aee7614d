"""A copier's work counts against Kafka's timeouts from its first send, and never against the copier's own limits."""

from __future__ import annotations

import pytest

from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionResolved, TransactionTimedOut
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SLOW_COPIER = """
lab: v2
name: slow-copier
duration: 5s
cluster:
  brokers: 1
  controllers: 1
  config:
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transaction.abort.timed.out.transaction.cleanup.interval.ms: 500
  topics: {orders: {partitions: 1, records: 2}, invoices: {partitions: 1}}
clients:
  copier: {transact: orders, to: invoices, work: 3s, config: {transaction.timeout.ms: 1000}}
expect:
  - {id: once, finally: copied-exactly-once}
"""


def run_with(*overrides: str):
    return run_in_simulation(make_plan(read_document(SLOW_COPIER), None, overrides), 1, "", is_hashing=False)


def violated(run) -> set[str]:
    return {check.id for check in run.result.checks if check.outcome == "violated"}


@pytest.mark.parametrize("library", ["java", "aiokafka"])
@pytest.mark.extended_except("java")
def test_copier_that_outlasts_its_transaction_copies_nothing_and_names_the_timeout(library: str) -> None:
    run = run_with(f"clients/copier/library={library}")
    assert violated(run) == {"once", "clients-recover"}
    assert {"transaction.timeout.ms=1000", "work=3000ms"} <= {*map(str, run.result.accounts[0].configs)}


def test_work_before_the_first_send_does_not_count_against_the_transaction() -> None:
    run = run_with("clients/copier/config/max.poll.records=1")
    assert run.result.verdict == "as-expected", run.result.checks
    assert not [*select(run.trace, TransactionTimedOut)]


@pytest.mark.parametrize("keys", [(), ("clients/copier/group=billing",)], ids=["alone", "group"])
@pytest.mark.extended_except("alone")
def test_long_work_after_the_duration_is_finished(keys: tuple[str, ...]) -> None:
    """Each batch takes longer than the limit for the copier's calls, and the second is aborted and repeated."""
    slow = "work=70s", "abort-every=2", "config={transaction.timeout.ms: 100000, max.poll.records: 2}"
    run = run_with("cluster/topics/orders/records=4", *(f"clients/copier/{key}" for key in slow), *keys)
    assert run.result.verdict == "as-expected", run.result.checks
    assert run.result.acked == 4


def test_step_changes_the_work_of_a_copier() -> None:
    step = "steps=[{id: slow, at: 1s, reconfigure: {client: copier, work: 3s}}]"
    quick = "clients/copier/work=1ms", "clients/copier/starts=2s"
    assert not violated(run_with(*quick))
    assert "once" in violated(run_with(*quick, step))


@pytest.mark.parametrize("library", ["java", "aiokafka"])
@pytest.mark.extended_except("java")
@pytest.mark.parametrize(("work", "has_expired"), [("55s", False), ("65s", True)])
def test_copier_has_the_transaction_timeout_of_its_library(library: str, work: str, has_expired: bool) -> None:
    keys = f"library={library}", f"work={work}", "config=null"
    run = run_with(*(f"clients/copier/{key}" for key in keys))
    assert {traced.event.timeout_ms for traced in select(run.trace, TransactionTimedOut)} == (
        {60_000} if has_expired else set()
    )


def test_java_copier_polls_as_many_records_as_its_library() -> None:
    run = run_with("cluster/topics/orders/records=600", "clients/copier/work=0s", "clients/copier/config=null")
    assert max(len(traced.event.values) for traced in select(run.trace, TransactionResolved)) == 500
