"""Transactional workloads keep up with their input, recover from client failures, and report every record's outcome."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from fencepost.base.trace.events import PhaseBegan, RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.selection import select
from fencepost.base.trace.transactions import TransactionResolved
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.phases import runner
from fencepost.scenario.workloads.libraries.java_consumer import JavaConsumer
from fencepost.scenario.workloads.transactional_copy import TransactionalCopy
from fencepost.scenario.workloads.transactional_producers import TransactionalProducer
from fencepost.server.broker.transactions.coordinator import TransactionCoordinator

SCENARIO = """
lab: v1
name: copied
duration: DURATION
cluster:
  controllers: 1
  profile: fast
  network: {latency: LATENCY}
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 2, replication-factor: 3}, copies: {partitions: 2, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 60/s, config: {enable.idempotence: true}}
  t1: {transact: orders, to: copies, rate: 10/s}
expect:
  - {id: exactly-once, finally: copied-exactly-once}
"""


def scenario(duration: str, latency: str) -> str:
    return SCENARIO.replace("DURATION", duration).replace("LATENCY", latency)


@pytest.mark.thorough
@pytest.mark.extended
def test_copier_keeps_up_on_high_latency_network() -> None:
    run = run_in_simulation(make_plan(read_document(scenario("15s", "40ms"))), 1, "")
    assert run.result.verdict == "as-expected", run.result.checks


@pytest.mark.thorough
@pytest.mark.parametrize(
    "client", ["transact: orders, to: copies", "produce: copies, transactional-id: t1, transaction: 30s"]
)
def test_transaction_interrupted_at_end_of_run_has_unknown_outcome(
    client: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(runner, "FINISH_S", 0.01)
    monkeypatch.setattr(TransactionalProducer, "extra_recovery_s", 0.0)
    text = scenario("5s", "40ms").replace("transact: orders, to: copies", client) + "overtime: false\n"
    run = run_in_simulation(make_plan(read_document(text)), 1, "")
    resolved = [traced.event for traced in run.trace if isinstance(traced.event, TransactionResolved)]
    assert resolved[-1].outcome == "unknown"
    mine = [traced.event for traced in run.trace if traced.node == "t1"]
    sent = {event.value for event in mine if isinstance(event, RecordSent)}
    reported = {event.value for event in mine if isinstance(event, RecordAcknowledged | RecordFailed | RecordUnknown)}
    assert sent == reported


@pytest.mark.thorough
@pytest.mark.extended
def test_duplicates_in_input_are_copied_without_violation() -> None:
    text = scenario("4s", "1ms").replace(", config: {enable.idempotence: true}", "")
    text += "steps: [{id: deaf, at: 2s, lose-reply: brokers, apis: [Produce], rate: 50%, for: 1s}]\n"
    run = run_in_simulation(make_plan(read_document(text)), 1, "")
    assert run.result.duplicates > 0, "the input should contain duplicates"
    assert run.result.verdict == "as-expected", run.result.checks


@pytest.mark.thorough
@pytest.mark.parametrize(
    "fault",
    [
        pytest.param(
            'at: 3s, partition: {one: "leader(__consumer_offsets-0)", other: [controllers]}, for: 2s',
            id="its coordinator is replaced and still responds",
        ),
        pytest.param("at: 4s, isolate: t1, for: 6s", id="it is cut off when the writers stop"),
    ],
)
def test_copier_skips_no_record_under_network_faults(fault: str) -> None:
    text = scenario("8s", "1ms").replace("60/s", "4/s") + f"steps: [{{id: fault, {fault}}}]\n"
    run = run_in_simulation(make_plan(read_document(text)), 1, "")
    assert run.result.verdict == "as-expected", run.result.checks


BREAKING = """
steps:
  - {id: gone, at: 2s, kill: "coordinator(txn:t1)", for: 1s}
  - {id: deaf, at: 2s, lose-reply: brokers, apis: [FindCoordinator], for: 2s}
expect:
  - {id: goes-on, eventually: rate(acked(t1)) > 5, within: 4s, of: deaf.end}
"""


@pytest.mark.thorough
def test_failed_transactional_producer_is_replaced_with_same_transactional_id() -> None:
    """An aiokafka producer fails permanently if a connection closes during its FindCoordinator request."""
    client = "produce: copies, transactional-id: t1, transaction: 300ms"
    text = scenario("8s", "1ms").replace("transact: orders, to: copies", client).partition("expect:")[0] + BREAKING
    run = run_in_simulation(make_plan(read_document(text)), 1, "")
    assert run.result.verdict == "as-expected", run.result.checks
    assert run.result.unknown > 0, "the fault should interrupt a transaction"


LATE_WRITER = """
lab: v2
name: late-writer
duration: 12s
overtime: false
cluster:
  controllers: 1
  profile: fast
  network: {latency: LATENCY}
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {replication-factor: 3}, copies: {replication-factor: 3}, archive: {replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 2/s, transactional-id: shop, transaction: 500ms}
  t1: {transact: orders, to: copies, rate: 10/s}
  t2: {transact: copies, to: archive, rate: 10/s}
steps:
  - {id: cut-off, at: 5s, isolate: p1}
expect:
  - {id: exactly-once, finally: copied-exactly-once}
"""


def run_late_writer(latency: str = "1ms", seed: int = 1) -> runner.Run:
    return run_in_simulation(make_plan(read_document(LATE_WRITER.replace("LATENCY", latency))), seed, "")


def failed_checks(run: runner.Run) -> set[str]:
    return {check.id for check in run.result.checks if check.violations}


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!1\])")
@pytest.mark.parametrize("seed", [1, 2])
def test_chained_copiers_copy_what_a_writer_commits_after_the_faults_are_healed(seed: int) -> None:
    run = run_late_writer(seed=seed)
    healed_us = next(one.time_us for one in run.trace if one.event == PhaseBegan("heal"))
    late = {one.node for one in select(run.trace, RecordAcknowledged) if one.time_us > healed_us}
    assert late == {"p1", "t1", "t2"}
    assert run.result.verdict == "as-expected", run.result.checks


@pytest.mark.thorough
def test_copier_that_skips_the_last_records_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    copy_batch = TransactionalCopy._copy_batch

    async def skip_at_the_end(self: TransactionalCopy, producer: object, consumer: JavaConsumer) -> bool:
        if self.is_run_ending:
            return bool(await consumer.getmany(timeout_ms=200))
        return await copy_batch(self, producer, consumer)

    monkeypatch.setattr(TransactionalCopy, "_copy_batch", skip_at_the_end)
    assert failed_checks(run_late_writer()) == {"exactly-once"}


@pytest.mark.thorough
def test_copier_that_is_stuck_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    copy_batch = TransactionalCopy._copy_batch

    async def stop_at_the_end(self: TransactionalCopy, producer: object, consumer: JavaConsumer) -> bool:
        return not self.is_run_ending and await copy_batch(self, producer, consumer)

    monkeypatch.setattr(TransactionalCopy, "_copy_batch", stop_at_the_end)
    assert failed_checks(run_late_writer()) == {"exactly-once", "clients-recover"}


@pytest.mark.thorough
def test_copier_waits_for_the_marker_of_the_last_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    write_markers = TransactionCoordinator._write_markers_and_complete

    async def write_late(self: TransactionCoordinator, hosted: Any, transaction: Any) -> None:
        if transaction.transactional_id == "shop":
            await asyncio.sleep(8)
        await write_markers(self, hosted, transaction)

    monkeypatch.setattr(TransactionCoordinator, "_write_markers_and_complete", write_late)
    text = LATE_WRITER.replace("LATENCY", "1ms").replace("isolate: p1", "pause: t2, for: 1s")
    run = run_in_simulation(make_plan(read_document(text)), 1, "")
    assert run.result.verdict == "as-expected", run.result.checks


@pytest.mark.thorough
def test_copier_that_skips_every_record_fails_beside_one_that_works(monkeypatch: pytest.MonkeyPatch) -> None:
    copy_batch = TransactionalCopy._copy_batch

    async def skip_in_t2(self: TransactionalCopy, producer: object, consumer: JavaConsumer) -> bool:
        if self.name == "t2":
            return bool(await consumer.getmany(timeout_ms=200))
        return await copy_batch(self, producer, consumer)

    monkeypatch.setattr(TransactionalCopy, "_copy_batch", skip_in_t2)
    assert failed_checks(run_late_writer()) == {"exactly-once"}


@pytest.mark.thorough
def test_copier_that_never_starts_owes_no_copies() -> None:
    text = LATE_WRITER.replace("LATENCY", "1ms").replace("to: archive", "to: archive, starts: 100s")
    assert not failed_checks(run_in_simulation(make_plan(read_document(text)), 1, ""))


@pytest.mark.thorough
def test_copier_starts_again_after_its_input_was_recreated() -> None:
    steps = """
steps:
  - {at: 2s, stop: t1, for: 2s}
  - {at: 3s, delete-topic: {topic: orders}}
"""
    document = read_document(scenario("5s", "1ms").replace("lab: v1", "lab: v2").replace("60/s", "5/s") + steps)
    document["cluster"]["config"]["num.partitions"] = 2  # the producer creates it again
    assert run_in_simulation(make_plan(document | {"expect": []}), 1, "").result.verdict == "as-expected"
