"""Broken applications and their correct twins, for cases that the oracle's generator lacks."""

import asyncio
from contextlib import suppress

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.errors import KafkaError
from tests.scenario.run.evidence_runs import document, run

from fencepost.analysis.report import terminal_text
from fencepost.scenario import run_story
from fencepost.testing.sim import Sim

ORDERS = TopicPartition("orders", 0)


def result_of(story, *checks):
    return run_story({**document("", *checks), "duration": "5m"}, lambda lab: story(Sim(lab, 1))).result


def assert_outcome(result, outcome, *causes):
    assert result.checks[0].outcome == outcome, terminal_text(result)
    assert [one.cause for one in result.anomalies] == list(causes), terminal_text(result)


async def feed(sim, first, end, topic="orders"):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="feeder", acks="all") as producer:
        for number in range(first, end):
            await producer.send_and_wait(topic, b"%d" % number)


def consumer_of(sim, *topics, client_id="billing", **options):
    defaults = {"group_id": "billing", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    return AIOKafkaConsumer(*topics, bootstrap_servers=sim.bootstrap, client_id=client_id, **defaults | options)


async def drain(sim, consumer, *, reports=True):
    """Process records until none arrives for two seconds, and return them."""
    done = []
    while polled := await consumer.getmany(timeout_ms=2000):
        done += [record for records in polled.values() for record in records]
    for record in done if reports else ():
        sim.processed(record, group="billing")
    return done


class SeekOnAssignment(ConsumerRebalanceListener):
    def __init__(self, seek):
        self._seek = seek

    def on_partitions_revoked(self, revoked):
        """Nothing is committed."""

    async def on_partitions_assigned(self, assigned):
        await self._seek()


@pytest.mark.thorough
@pytest.mark.parametrize("subscribes", [True, False])
@pytest.mark.parametrize(("start", "outcome", "causes"), [(0, "holds", ()), (1, "violated", ("seek",))])
def test_first_seek_past_a_backlog_skips_it(subscribes, start, outcome, causes):
    async def story(sim):
        await feed(sim, 0, 5)
        async with consumer_of(sim) as consumer:

            async def seek():
                consumer.seek(ORDERS, start)

            if subscribes:
                consumer.subscribe(["orders"], listener=SeekOnAssignment(seek))
            else:
                consumer.assign([ORDERS])
                await seek()
            await drain(sim, consumer)

    assert_outcome(result_of(story, "worked-at-least-once"), outcome, *causes)


@pytest.mark.thorough
@pytest.mark.parametrize("reports", [True, False])
@pytest.mark.parametrize(("ahead", "outcome", "causes"), [(0, "holds", ()), (1, "violated", ("committed-offset",))])
def test_commit_beyond_the_log_end_skips_a_later_record(reports, ahead, outcome, causes):
    async def story(sim):
        await feed(sim, 0, 5)
        async with consumer_of(sim, "orders") as consumer:
            await drain(sim, consumer, reports=reports)
            await consumer.commit({ORDERS: 5 + ahead})
        await feed(sim, 5, 8)

    assert_outcome(result_of(story, "worked-at-least-once"), outcome, *causes)


@pytest.mark.thorough
@pytest.mark.parametrize("reports", [True, False])
@pytest.mark.parametrize("seeks", [True, False])
def test_seek_to_the_end_after_a_restart_skips_the_backlog(reports, seeks):
    async def story(sim):
        for first in (0, 5):
            await feed(sim, first, first + 5)
            async with consumer_of(sim) as consumer:
                listener = SeekOnAssignment(consumer.seek_to_end) if seeks and first else None
                consumer.subscribe(["orders"], listener=listener)
                await drain(sim, consumer, reports=reports)
                await feed(sim, 100 + first, 102 + first)
                await drain(sim, consumer, reports=reports)
                await consumer.commit()

    expected = ("violated", "seek") if seeks else ("holds",)
    result = result_of(story, "worked-at-least-once")
    assert_outcome(result, *(("unknown",) if not (seeks or reports) else expected))


@pytest.mark.thorough
@pytest.mark.parametrize(("topic", "outcome"), [("orders", "holds"), ("ordres", "unknown")])
def test_feeder_records_are_not_evidence_for_service_that_writes_to_a_missing_topic(topic, outcome):
    async def story(sim):
        await feed(sim, 0, 3)
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", request_timeout_ms=1000) as shop:
            with suppress(KafkaError):
                await shop.send_and_wait(topic, b"tea")

    plan = {**document("", "no-lost-acks"), "duration": "5m"}
    plan["cluster"]["config"]["auto.create.topics.enable"] = False
    assert_outcome(run_story(plan, lambda lab: story(Sim(lab, 1))).result, outcome)


@pytest.mark.thorough
@pytest.mark.parametrize("reports", [True, False])
def test_rewind_to_the_committed_offset_at_a_new_leader_stays_with_its_group(reports):
    async def story(sim):
        async with consumer_of(sim) as consumer:
            consumer.assign([ORDERS])
            for first in (0, 2, 4):
                await feed(sim, first, first + 2)
                await drain(sim, consumer, reports=reports and not first)
                await consumer.commit({ORDERS: 2})
            await sim.kill("leader(orders-0)")
            consumer.seek(ORDERS, 2)
            await asyncio.sleep(3)
            await feed(sim, 6, 8)
            await drain(sim, consumer, reports=reports)
            await consumer.commit()

    result = result_of(story, "worked-at-least-once")
    assert_outcome(result, "holds")
    assert result.groups[0].processed + result.groups[0].delivered == 8


@pytest.mark.thorough
@pytest.mark.parametrize("reports", [True, False])
def test_consumer_that_keeps_its_position_in_a_recreated_topic_skips_records(reports):
    async def story(sim):
        await feed(sim, 0, 3)
        async with consumer_of(sim) as consumer:
            consumer.assign([ORDERS])
            await drain(sim, consumer, reports=reports)
            await consumer.commit()
        await sim.fault("delete-topic", "orders")
        await sim.create_topic("orders")
        await feed(sim, 10, 16)
        async with consumer_of(sim) as consumer:
            consumer.assign([ORDERS])
            consumer.seek(ORDERS, 3)
            await drain(sim, consumer, reports=reports)
            await consumer.commit()

    result = result_of(story, "worked-at-least-once")
    assert (result.checks[0].outcome, result.groups[0].skipped) == ("violated", 3), terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize("second", ["billing", "billing-2"])
def test_second_topic_whose_records_are_dropped_is_not_covered_by_the_first(second):
    async def story(sim):
        await sim.create_topic("refunds")
        await feed(sim, 0, 3)
        await feed(sim, 0, 3, "refunds")
        async with consumer_of(sim, "orders", "refunds") as consumer:
            for record in await drain(sim, consumer, reports=False):
                sim.processed(record, group="billing" if record.topic == "orders" else second)
            await consumer.commit()

    result = result_of(story, "worked-at-least-once")
    assert (result.checks[0].outcome == "holds") == (second == "billing"), terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize("scope", [{"topic": "ordres"}, {"client": "biling"}, {"group": "biling"}])
def test_misspelled_scope_does_not_pass(scope):
    async def story(sim):
        await feed(sim, 0, 3)
        async with consumer_of(sim, "orders") as consumer:
            await drain(sim, consumer)
        sim.check("scoped", finally_="worked-at-least-once", **scope)

    assert_outcome(result_of(story), "unknown")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("level", "reports", "outcome", "aborted"),
    [
        ("read_committed", True, "holds", 0),
        ("read_uncommitted", True, "violated", 1),
        ("read_committed", False, "unknown", 0),
        ("read_uncommitted", False, "unknown", 0),
    ],
)
def test_aborted_record_is_not_skipped_and_must_not_be_processed(level, reports, outcome, aborted):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="shop") as shop:
            for number in range(3):
                await shop.begin_transaction()
                await shop.send_and_wait("orders", b"%d" % number)
                await (shop.abort_transaction if number == 1 else shop.commit_transaction)()
        async with consumer_of(sim, "orders", isolation_level=level) as consumer:
            await drain(sim, consumer, reports=reports)
            await consumer.commit()

    result = result_of(story, "worked-at-least-once", "aborted-never-read")
    assert [one.outcome for one in result.checks[:2]] == ["holds", outcome], terminal_text(result)
    assert result.groups[0].aborted == aborted
    assert [one.cause for one in result.anomalies] == ["read-uncommitted"] * aborted


@pytest.mark.thorough
@pytest.mark.parametrize(("level", "outcome"), [("read_committed", "holds"), ("read_uncommitted", "unknown")])
def test_one_groups_reports_do_not_excuse_another_that_received_an_aborted_record(level, outcome):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="shop") as shop:
            for end in (shop.abort_transaction, shop.commit_transaction):
                await shop.begin_transaction()
                await shop.send_and_wait("orders", b"order")
                await end()
        async with consumer_of(sim, "orders", isolation_level="read_committed") as consumer:
            await drain(sim, consumer)
        async with consumer_of(sim, "orders", client_id="mail", group_id="mail", isolation_level=level) as consumer:
            await drain(sim, consumer, reports=False)

    assert_outcome(result_of(story, "aborted-never-read"), outcome)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("order", "outcome"),
    [((0, 1, 2, 3), "holds"), ((1, 3, 0, 2), "holds"), ((0, 1, 2, 3, 0), "holds"), ((2, 1, 0, 3), "violated")],
    ids=["in order", "keys in parallel", "repeat", "one key in parallel"],
)
def test_records_of_one_key_must_be_processed_in_order(order, outcome):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as shop:
            for number in range(4):
                await shop.send_and_wait("orders", b"%d" % number, key=b"customer-%d" % (number % 2))
        async with consumer_of(sim, "orders") as consumer:
            records = await drain(sim, consumer, reports=False)
        for offset in order:
            sim.processed(records[offset], group="billing")

    by_key, by_partition = result_of(story, "per-key-order", "per-partition-order").checks[:2]
    assert (by_key.outcome, by_partition.outcome) == (outcome, "holds")
    assert ("key customer-0: group billing processed orders-0@0 after @2" in by_key.detail) == (outcome == "violated")
    assert bool(by_partition.detail) == (order[:4] != (0, 1, 2, 3))


@pytest.mark.thorough
@pytest.mark.parametrize(("commits", "outcome"), [(True, "holds"), (False, "violated")])
def test_restart_with_latest_before_the_first_commit_skips_records(commits, outcome):
    async def story(sim):
        for first in (0, 10):
            async with consumer_of(sim, "orders", auto_offset_reset="latest") as consumer:
                await drain(sim, consumer)
                if first:
                    await feed(sim, 20, 22)
                    await drain(sim, consumer)
                if commits:
                    await consumer.commit()
            await feed(sim, first, first + 3)

    assert result_of(story, "worked-at-least-once").checks[0].outcome == outcome


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("start", "outcomes", "causes"),
    [(None, ["unknown", "holds"], []), (0, ["unknown", "unknown"], []), (4, ["violated", "holds"], ["seek"])],
)
def test_consumer_with_another_client_id_that_commits_for_a_group_belongs_to_it(start, outcomes, causes):
    async def story(sim):
        await feed(sim, 0, 3)
        async with consumer_of(sim, "orders") as consumer:
            await drain(sim, consumer, reports=False)
            await consumer.commit()
        await feed(sim, 3, 6)
        async with consumer_of(sim, client_id="job") as job:
            job.assign([ORDERS])
            if start is not None:
                job.seek(ORDERS, start)
            await drain(sim, job, reports=False)
            await job.commit()

    result = result_of(story, "worked-at-least-once", "worked-at-most-once")
    assert [one.outcome for one in result.checks[:2]] == outcomes, terminal_text(result)
    assert [one.cause for one in result.anomalies] == causes
    assert result.groups[0].delivered == 6 - len(causes)


@pytest.mark.thorough
@pytest.mark.parametrize(("commits", "outcome"), [(True, "holds"), (False, "unknown")])
def test_feeder_records_are_not_evidence_for_service_that_never_commits(commits, outcome):
    async def story(sim):
        await feed(sim, 0, 3)
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", transactional_id="shop") as shop:
            await shop.begin_transaction()
            await shop.send_and_wait("orders", b"tea")
            if commits:
                await shop.commit_transaction()

    assert_outcome(result_of(story, "no-lost-acks"), outcome)


@pytest.mark.thorough
@pytest.mark.parametrize(("size", "outcome"), [(1, "holds"), (500, "unknown")])
def test_feeder_records_are_not_evidence_for_service_with_the_same_client_id(size, outcome):
    async def story(sim):
        await sim.config(topic="orders", set={"max.message.bytes": 200})
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="feeder") as shop:
            with suppress(KafkaError):
                await shop.send_and_wait("orders", b"x" * size)
            await feed(sim, 0, 3)

    assert_outcome(result_of(story, "no-lost-acks"), outcome)


@pytest.mark.thorough
def test_records_of_a_partition_that_was_never_assigned_are_pending():
    async def story(sim):
        await feed(sim, 0, 3)
        async with consumer_of(sim, "orders") as consumer:
            await drain(sim, consumer)
        await sim.add_partitions(topic="orders", total=2)
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="feeder") as producer:
            await producer.send_and_wait("orders", b"tea", partition=1)

    (group,) = result_of(story, "worked-at-least-once").groups
    assert (group.processed, group.pending) == (3, 1)


@pytest.mark.thorough
def test_retries_of_requests_that_no_broker_had_read_explain_reordering():
    text = """
clients: {p1: {produce: orders, rate: 10/s, acks: all, config: {enable.idempotence: false}}}
steps:
  - {id: lag, at: 500ms, hold: followers(orders-0) -> leader(orders-0), for: 1s}
  - {id: crash, at: 1s, kill: leader(orders-0)}
"""
    result = run(text, "per-partition-order", overrides=("lab=v2", "duration=3s"))
    assert [one.cause for one in result.anomalies if one.name == "nonmonotonic-send"] == ["retry"]


def test_retention_that_deletes_the_last_value_of_a_key_violates_the_compaction_check():
    text = "clients: {p1: {produce: orders, rate: 10/s, count: 12, keys: 12}}"
    overrides = (
        "cluster/topics/orders/config={cleanup.policy: 'compact,delete', segment.ms: 200, retention.ms: 1200}",
        "cluster/config={log.cleaner.backoff.ms: 200, log.cleaner.min.compaction.lag.ms: 60000}",
    )
    result = run(text, "compaction-keeps-the-latest", overrides=overrides)
    assert (result.checks[0].outcome, result.records[0].removed > 0) == ("violated", True), terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize(("level", "outcome"), [("read_committed", "holds"), ("read_uncommitted", "violated")])
def test_aborted_record_and_its_repetition_are_processed_twice(level, outcome):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="shop") as shop:
            for end in (shop.abort_transaction, shop.commit_transaction):
                await shop.begin_transaction()
                await shop.send_and_wait("orders", b"tea")
                await end()
        async with consumer_of(sim, "orders", isolation_level=level) as consumer:
            await drain(sim, consumer)

    check = result_of(story, "worked-at-most-once").checks[0]
    assert check.outcome == outcome
    assert ("orders-0@2 after its aborted copy orders-0@0" in check.detail) == (outcome == "violated")


def test_report_that_fits_no_group_leaves_the_order_undecided():
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as shop:
            for value in (b"tea", b"milk"):
                await shop.send_and_wait("orders", value, key=b"customer")
        async with consumer_of(sim, "orders", group_id=None) as consumer:
            for record in reversed(await drain(sim, consumer, reports=False)):
                sim.processed(record)

    check = result_of(story, "per-key-order").checks[0]
    assert (check.outcome, check.detail) == (
        "unknown",
        "orders-0@1 was reported as processed, but not by which group. Pass group= to processed()",
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("failed", "stored", "by_partition", "by_key"),
    [
        (["a1 b1"], "a1 b1 c1 c2", "holds", "holds"),
        (["a1 b1"], "a2 a1 b1", "violated", "violated"),
        (["a1 b1"], "c1 a1 c2 b1", "violated", "unknown"),
        (["a1 b1"], "b2 a1 c1 b1", "violated", "unknown"),
        (["a1 b1", "b2"], "a1 b1 b2", "holds", "holds"),
        (["a1 b1", "b2"], "b1 b2", "unknown", "unknown"),
        (["a1 b1", "c1"], "a1 c1 c2", "holds", "holds"),
    ],
    ids=[
        "in order", "first is late", "new record follows", "second is late", "two batches", "first is dropped",
        "second is dropped",
    ],
)  # fmt: skip
def test_resend_of_a_failed_batch_proves_only_the_position_of_its_first_record(failed, stored, by_partition, by_key):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all") as shop:

            async def send(values):
                sends = [await shop.send("orders", one.encode(), key=one[:1].encode()) for one in values.split()]
                await asyncio.gather(*sends, return_exceptions=True)
                await asyncio.sleep(0.01)

            await send("z0")
            async with sim.fault("fail", "brokers", apis=["Produce"], error="INVALID_RECORD"):
                for values in failed:
                    await send(values)
            for value in stored.split():
                await send(value)

    result = result_of(story, "per-partition-order", "per-key-order")
    assert [check.outcome for check in result.checks[:2]] == [by_partition, by_key], terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize("compression", [None, "gzip"])
@pytest.mark.parametrize(("key", "outcome", "causes"), [(b"a", "holds", ()), (None, "violated", ("compaction",))])
def test_record_without_a_key_is_lost_in_a_compaction(compression, key, outcome, causes):
    async def story(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, compression_type=compression) as shop:
            await asyncio.gather(*[await shop.send("orders", b"tea" * 40, key=one) for one in (b"a", key)])
            await sim.config(topic="orders", set={"cleanup.policy": "compact", "segment.ms": 100})
            for number in range(6):
                await shop.send_and_wait("orders", b"%d" % number, key=b"a")
                await asyncio.sleep(0.2)

    plan = {**document("", "no-lost-acks"), "duration": "5m"}
    plan["cluster"]["config"]["log.cleaner.backoff.ms"] = 100
    result = run_story(plan, lambda lab: story(Sim(lab, 1))).result
    assert_outcome(result, outcome, *causes)
    assert (result.records[0].lost, result.records[0].removed > 1) == (len(causes), True)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("subscribes", "reports", "reset", "outcome", "causes"),
    [
        (True, True, "latest", "violated", ("no-offset",)),
        (True, False, "latest", "unknown", ()),
        (False, True, "latest", "unknown", ()),
        (False, True, "earliest", "holds", ("no-offset",)),
    ],
)
def test_successor_without_an_offset_passes_what_was_fetched(subscribes, reports, reset, outcome, causes):
    def consumer(sim, policy):
        return consumer_of(sim, *["orders"] * subscribes, auto_offset_reset=policy)

    async def story(sim):
        await feed(sim, 0, 4)
        async with consumer(sim, "earliest") as first:
            if not subscribes:
                first.assign([ORDERS])
            record = await first.getone()
            if reports:
                sim.processed(record, group="billing")
        await asyncio.sleep(1)
        async with consumer(sim, reset) as second:
            if not subscribes:
                second.assign([ORDERS])
            await drain(sim, second, reports=reports)

    assert_outcome(result_of(story, "worked-at-least-once"), outcome, *causes)


@pytest.mark.thorough
@pytest.mark.parametrize(("is_late", "outcome", "causes"), [(False, "violated", ("unknown",)), (True, "holds", ())])
def test_compaction_excuses_only_a_record_that_the_group_did_not_receive(is_late, outcome, causes):
    async def story(sim):
        await sim.config(topic="orders", set={"cleanup.policy": "compact", "segment.ms": 100})
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as shop:

            async def send(*values):
                for value in values:
                    await shop.send_and_wait("orders", value, key=b"price")

            async def compact():
                for value in (b"4", b"5", b"6"):
                    await asyncio.sleep(0.2)
                    await send(value)
                await asyncio.sleep(2)

            await send(b"1", b"2", b"3")
            if is_late:
                await compact()
            async with consumer_of(sim, "orders") as consumer:
                for record in await drain(sim, consumer, reports=False):
                    if record.value != b"2":
                        sim.processed(record, group="billing")
                await consumer.commit()
            if not is_late:
                await compact()

    plan = {**document("", "worked-at-least-once"), "duration": "5m"}
    plan["cluster"]["config"]["log.cleaner.backoff.ms"] = 100
    result = run_story(plan, lambda lab: story(Sim(lab, 1))).result
    assert_outcome(result, outcome, *causes)
    assert result.records[0].removed >= 2


@pytest.mark.thorough
def test_compaction_does_not_excuse_the_unread_records_of_a_deleted_topic():
    async def story(sim):
        await sim.config(topic="orders", set={"cleanup.policy": "compact", "segment.ms": 100})
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, acks="all") as shop:
            for number in range(6):  # each has its own key, so compaction removes none
                await shop.send_and_wait("orders", b"tea", key=b"%d" % number)
                await asyncio.sleep(0.2)
        await asyncio.sleep(2)
        async with consumer_of(sim, "orders") as consumer:
            for record in await drain(sim, consumer, reports=False):
                if record.offset != 1:
                    sim.processed(record, group="billing")
            await consumer.commit()
        await sim.delete_topic("orders")

    plan = {**document("", "worked-at-least-once"), "duration": "5m"}
    plan["cluster"]["config"]["log.cleaner.backoff.ms"] = 100
    result = run_story(plan, lambda lab: story(Sim(lab, 1))).result
    assert result.checks[0].outcome == "unknown", terminal_text(result)
