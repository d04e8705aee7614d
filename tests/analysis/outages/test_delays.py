"""What counts as a record's delay, and the condition that limits it."""

import asyncio
import warnings
from contextlib import suppress
from itertools import pairwise
from random import Random

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError
from tests.analysis.outages.outage_runs import ONE_REPLICA, SHOP, WORKER, expecting, outage_of
from tests.scenario.run.result_runs import run
from tests.testing.billing_application import outcome

from fencepost import PartialPass, simulated
from fencepost.analysis.outages.delay import Lane
from fencepost.analysis.outages.tracking.backlog import PartitionBacklog
from fencepost.analysis.outages.tracking.read_delays import ReadDelays
from fencepost.analysis.outages.wait_times import CELLS_MAX, WaitTimes, step_for
from fencepost.scenario import ScenarioError

SHORT_TIMEOUTS = "clients/shop/config={delivery.timeout.ms: 1000, request.timeout.ms: 500}"
once = simulated(brokers=1, topics={"orders": 1}, seeds=1, profile="fast", config={"offsets.topic.num.partitions": 1})


def delay_of(result, name):
    return next(delay for delay in result.delays if delay.name == name)


def outcomes(result, count):
    return [check.outcome for check in result.checks[:count]]


@pytest.mark.thorough
def test_group_waits_from_the_send_and_not_from_the_append():
    limits = expecting("delay(shop) < 2s", "delay(group:billing) < 2s", "delay(worker) < 5s", "delay(group:typo) < 5s")
    result = run(SHOP + WORKER + "steps: [{id: s, at: 2s, isolate: shop, for: 3s}]" + limits)
    assert outcomes(result, 4) == ["violated", "violated", "holds", "unknown"]
    billing = delay_of(result, "billing")
    assert billing.longest_s == pytest.approx(delay_of(result, "shop").longest_s, abs=0.05) == billing.unusual_s
    assert billing.records == result.sent and max(filter(None, billing.lane.waited_s)) == billing.longest_s
    assert list(result.to_json()["delays"][0])[:5] == ["name", "kind", "longest_s", "failed", "pending"]


@pytest.mark.thorough
def test_record_from_before_a_group_started_counts_from_that_start():
    result = run(SHOP + WORKER, "clients/worker/starts=4s", "cluster/topics/orders/records=20")
    billing = delay_of(result, "billing")
    assert billing.longest_s < 1 and (billing.unusual_s, billing.records) == (0, 20 + result.sent)
    assert result.sent == delay_of(result, "shop").records, "the records that a topic starts with are no sends"


@pytest.mark.thorough
def test_new_group_at_the_latest_offset_waits_for_no_earlier_record():
    text = SHOP + "  late: {consume: orders, group: live, commit: after, starts: 8s}"
    settings = "cluster/profile=kafka", "duration=15s", "cluster/topics/orders/partitions=4"
    result = run(text + expecting("delay(group:live) < 1s", "lag(group:live) < 10", kind="always"), *settings)
    assert outcomes(result, 2) == ["holds", "holds"]


@pytest.mark.thorough
def test_record_that_still_waits_at_the_end_is_pending_and_counts_in_full():
    steps = "steps: [{id: s, at: 2s, add-partitions: {topic: orders, total: 2}}, {id: r, at: 3s, restart: shop}]"
    result = run(SHOP + WORKER + steps + expecting("delay(worker) < 1m", "delay(worker) < 2s"), "overtime=false")
    assert delay_of(result, "billing").pending > 0 and outcomes(result, 2) == ["unknown", "violated"]
    refresh = "clients/worker/config/metadata.max.age.ms=70000"
    result = run(SHOP + WORKER + steps + expecting("delay(worker) < 1m"), refresh)
    assert delay_of(result, "billing").pending == 0 and outcomes(result, 1) == ["violated"]


@pytest.mark.thorough
def test_failed_send_violates_a_limit_and_its_group_is_out_meanwhile():
    steps = "steps: [{id: s, at: 1s, isolate: shop, for: 4s}]" + expecting("delay(shop) < 2s", "outage(worker) < 3s")
    result = run(SHOP + WORKER + steps, ONE_REPLICA, SHORT_TIMEOUTS)
    shop = delay_of(result, "shop")
    assert shop.failed == result.failed + result.unknown == sum(sends.count for sends in shop.errors) > 0
    assert (sum(shop.lane.failed), sum(shop.lane.unknown)) == (result.failed, result.unknown)
    assert outcomes(result, 2) == ["violated", "violated"] and "delivery.timeout.ms=1000" in result.checks[0].detail


@pytest.mark.thorough
def test_producer_with_acks_0_has_arrivals_instead_of_a_delay():
    text = SHOP + "steps: [{id: s, at: 2s, isolate: shop, for: 2s}]" + expecting("delay(shop) < 1m")
    result = run(text, "clients/shop/acks=0")
    shop = delay_of(result, "shop")
    assert (shop.longest_s, outcomes(result, 1)) == (None, ["unknown"])
    assert shop.arrived == result.records[0].stored


@pytest.mark.thorough
def test_committed_reader_waits_for_a_transaction_but_not_for_an_aborted_one():
    result = run("""clients:
  job: {produce: orders, rate: 5/s, transactional-id: job, transaction: 1s, abort-every: 2}
  strict: {consume: orders, config: {isolation.level: read_committed, auto.offset.reset: earliest}}""")
    strict, job = delay_of(result, "strict"), delay_of(result, "job")
    assert 1 <= strict.longest_s < 2 and strict.records == result.acked
    assert (job.failed, job.unusual_s, strict.unusual_s) == (0, 0, 0)


@pytest.mark.extended
def test_rejected_records_are_an_outage_of_their_producer_only():
    result = run(SHOP + WORKER + "  wide: {produce: orders, rate: 1/s, size: 2MB}")
    assert outage_of(result, "wide").failed == delay_of(result, "wide").failed == result.failed
    assert [outage.name for outage in result.outages] == ["wide"] and result.topics[0].writable


@pytest.mark.thorough
def test_topic_that_serves_another_producer_is_not_down():
    result = run(SHOP + "  other: {produce: orders, rate: 5/s}\nsteps: [{id: s, at: 1s, isolate: shop, for: 3s}]")
    assert outage_of(result, "shop").duration_s > 2 and result.topics[0].writable


@pytest.mark.parametrize("subject", ["orders", "topic:orders", "b1", "controllers", "shopp", ""])
def test_delay_of_anything_but_a_client_or_group_is_rejected(subject):
    with pytest.raises(ScenarioError, match="expected a client"):
        run(SHOP + expecting(f"delay({subject}) < 2s"))


@pytest.mark.thorough
@pytest.mark.extended_except("reader-delay|shop-outage")
@pytest.mark.parametrize("value", ["outage", "delay"])
@pytest.mark.parametrize("role", ["shop", "reader"])
def test_instance_is_not_hidden_by_another_with_its_client_id(role, value):
    @once
    async def test(sim, name):
        async def shop():
            async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer:
                for _ in range(16):
                    await producer.send_and_wait("orders", b"tea")
                    await asyncio.sleep(0.5)

        async def reader():
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap) as consumer:
                async for _ in consumer:
                    pass

        readers = [asyncio.create_task(sim.client(f"reader-{pod}", reader)) for pod in "ab"]
        shops = asyncio.gather(*(sim.client(f"shop-{pod}", shop) for pod in "ab"))
        await asyncio.sleep(2)
        await sim.isolate(f"{role}-a", for_="4s")
        await shops
        await asyncio.sleep(1)
        sim.check(f"{value}({name}) < 2s")
        for task in readers:
            task.cancel()

    assert outcome(test, name=f"{role}-a").startswith("CheckFailed")
    with warnings.catch_warnings(action="ignore", category=PartialPass):  # the readers report no processing
        assert outcome(test, name=f"{role}-b") == "passed"


@pytest.mark.thorough
def test_record_whose_response_is_lost_still_counts_from_its_call():
    @once
    async def test(sim):
        options = {"group_id": "billing", "client_id": "worker", "auto_offset_reset": "earliest"}
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **options) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", linger_ms=3000) as producer,
        ):
            await producer.send_and_wait("orders", b"first")
            sim.processed(await consumer.getone())
            await sim.hold("clients -> brokers", apis=["Produce"], for_="6s")
            await sim.hold("brokers -> clients", apis=["Produce"])
            await producer.send("orders", b"tea")
            sim.processed(await consumer.getone())
            sim.check("delay(group:billing) < 5s")

    assert outcome(test).startswith("CheckFailed")


@pytest.mark.thorough
def test_failed_condition_names_the_errors_of_a_recorded_producer():
    @once
    async def test(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", max_request_size=99) as producer:
            with suppress(KafkaError):
                await producer.send_and_wait("orders", b"x" * 100)
        sim.check("failed(shop) == 0")

    assert "1 send of shop ended with MessageSizeTooLargeError" in outcome(test)


@pytest.mark.parametrize("seed", range(5))
def test_lane_has_the_age_of_the_oldest_wait(seed):
    rng, parts, length_us = Random(seed), [WaitTimes(), WaitTimes()], 10 ** (6 + seed)
    waits = [sorted(7 + rng.randrange(length_us // rng.choice([1, 9])) for _ in "ab") for _ in range(40)]
    for began_us, ended_us in waits:
        rng.choice(parts).add(began_us, ended_us)
    step_us, middle_us = step_for(length_us), 7 + length_us // 2
    edges_us = [*range(7, middle_us, step_us), *range(middle_us, 8 + length_us + 3 * step_us, 3 * step_us)]
    ages_us = WaitTimes.merged(parts).ages_us(edges_us)
    assert len(ages_us) <= CELLS_MAX
    for (low_us, high_us), age_us in zip(pairwise(edges_us), ages_us, strict=True):
        inside = [min(ended, high_us) - began for began, ended in waits if began < high_us and ended >= low_us]
        assert age_us == max(inside, default=None)


@pytest.mark.parametrize("columns", [1, 2, 3, 7, 50])
def test_resampled_lane_keeps_its_peak_and_its_failures(columns):
    lane = Lane(1.0, (None, 0.5, 9.0, None, 2.0), (0, 1, 0, 0, 3)).resampled(columns, 5.0)
    assert (len(lane.waited_s), max(filter(None, lane.waited_s)), sum(lane.failed)) == (columns, 9.0, 4)


def test_reports_out_of_order_or_before_their_append_finish_only_their_own_record():
    backlog, waits, first = PartitionBacklog(), WaitTimes(), 5_000_000_000
    delays = ReadDelays(backlog, waits, first, began_us=0)
    backlog.sent.put(first, 3, 10)
    for offset in (first + 2, first + 3, 2**60, first):
        delays.finish_only(offset, 30)
    backlog.sent.put(first + 3, 2, 40)
    assert delays.pending(committed_only=False, intact_from=0) == (2, 10)
    assert (delays.finished, waits.longest_us) == (3, 20)


BILLING = {"group_id": "billing", "client_id": "worker", "auto_offset_reset": "earliest"}


async def produce(sim, *topics):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer:
        for topic in topics:
            await producer.send_and_wait(topic, b"tea")


@pytest.mark.thorough
def test_group_limit_is_inconclusive_if_its_records_may_have_waited_in_a_producer_with_acks_0():
    @once
    async def test(sim):
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks=0) as producer,
        ):
            await sim.hold("clients -> brokers", apis=["Produce"], for_="3s")
            await producer.send("orders", b"tea")
            sim.processed(await consumer.getone())
            sim.check("delay(group:billing) < 2s")

    assert outcome(test).startswith("Inconclusive")


@pytest.mark.thorough
@pytest.mark.parametrize("value", ["outage", "delay"])
def test_limit_is_inconclusive_while_a_new_group_cannot_look_up_its_start_in_one_partition(value):
    @simulated(brokers=2, topics={"orders": 2}, seeds=1, profile="fast", config={"offsets.topic.num.partitions": 1})
    async def test(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
            for partition in range(2):
                await producer.send_and_wait("orders", b"tea", partition=partition)
        await sim.fail("b2", apis=["ListOffsets"], error="NOT_LEADER_OR_FOLLOWER")
        async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer:
            sim.processed(await consumer.getone())
            await asyncio.sleep(4)
            sim.check(f"{value}(group:billing) < 3s")

    assert "received no record of orders-" in outcome(test)


@pytest.mark.thorough
@pytest.mark.parametrize("group", [None, "billing"])
def test_record_of_a_consumer_that_assigns_its_partitions_waits_until_it_is_processed(group):
    @once
    async def test(sim):
        async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, **BILLING | {"group_id": group}) as consumer:
            consumer.assign([TopicPartition("orders", 0)])
            await produce(sim, "orders", "orders")
            first = await consumer.getone()
            sim.processed(await consumer.getone())
            await asyncio.sleep(3)
            sim.processed(first)
            sim.check("delay(worker) < 2s")

    assert outcome(test).startswith("CheckFailed")


@pytest.mark.thorough
def test_report_of_a_consumer_on_another_machine_is_no_progress_of_a_group():
    @once
    async def test(sim):
        async def audit():
            async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, auto_offset_reset="earliest") as own:
                async for record in own:
                    sim.processed(record)

        async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer:
            auditor = asyncio.create_task(sim.client("auditor", audit))
            await produce(sim, "orders", "orders")
            sim.processed(await consumer.getone())
            await asyncio.sleep(3)
            sim.check("delay(group:billing) < 2s")
            auditor.cancel()

    assert outcome(test).startswith("CheckFailed")


def test_client_id_with_several_values_of_acks_has_no_count_of_arrivals():
    @once
    async def test(sim):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks=0) as producer:
            await producer.send_and_wait("orders", b"tea")
            await produce(sim, "orders")
        sim.check("delay(shop) > 1m")

    message = outcome(test)
    assert "shop writes" in message and "arrived" not in message


@pytest.mark.thorough
@pytest.mark.parametrize("options", [BILLING, {"client_id": "worker"}])
def test_limit_is_inconclusive_if_a_consumer_never_polls_one_of_its_partitions(options):
    @simulated(brokers=1, topics={"orders": 1, "refunds": 1}, seeds=1, profile="fast")
    async def test(sim):
        orders, refunds = TopicPartition("orders", 0), TopicPartition("refunds", 0)
        async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, **options) as consumer:
            consumer.assign([orders, refunds])
            await asyncio.sleep(1)
            await produce(sim, "refunds", "orders")
            await asyncio.sleep(0.1)
            sim.processed(await consumer.getone(orders))
            await asyncio.sleep(4)
            sim.check("delay(worker) < 3s")

    assert "received no record of refunds-0" in outcome(test)


@pytest.mark.thorough
def test_readable_record_waits_for_its_group_until_it_is_lost():
    steps = "steps: [{id: s, at: 1s, isolate: worker, for: 4500ms}, {id: w, at: 4s, wipe: b1}]"
    result = run(SHOP + WORKER + steps + expecting("delay(worker) < 2900ms"), ONE_REPLICA, "overtime=false")
    assert result.lost and outcomes(result, 1) == ["violated"]
    (rewind,) = [anomaly for anomaly in result.anomalies if anomaly.name == "nonmonotonic-poll"]
    assert "no committed offset" not in rewind.reason, "that was the reason for its first position"


@pytest.mark.thorough
@pytest.mark.parametrize("subject", ["shop", "group:billing"])
def test_limit_is_inconclusive_if_the_application_cancels_its_wait(subject):
    @once
    async def test(sim):
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer,
        ):
            await producer.send_and_wait("orders", b"first")
            sim.processed(await consumer.getone())
            await sim.hold("clients -> brokers", apis=["Produce"], for_="5s")
            for _ in range(2):
                with suppress(TimeoutError):
                    await asyncio.wait_for(producer.send_and_wait("orders", b"tea"), 0.5)
            for _ in range(2):
                sim.processed(await consumer.getone())
            sim.check(f"delay({subject}) < 3s")

    assert "some sends of shop failed" in outcome(test)


@pytest.mark.thorough
@pytest.mark.parametrize(("group", "expected"), [("", "Inconclusive"), ("billing", "CheckFailed")])
def test_limit_is_inconclusive_if_a_report_may_be_for_either_of_two_groups(group, expected):
    @once
    async def test(sim):
        audit = BILLING | {"group_id": "audit", "client_id": "auditor"}
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **audit) as auditor,
        ):
            await produce(sim, "orders")
            record, _ = await consumer.getone(), await auditor.getone()
            await asyncio.sleep(4)
            sim.processed(record, group=group)
            sim.check("delay(group:billing) < 3s")

    assert outcome(test).startswith(expected)


@pytest.mark.thorough
@pytest.mark.parametrize(("value", "values"), [("failed(app)", [b"x" * 100, b"tea"]), ("failed", [b"x" * 100])])
def test_send_that_fails_before_its_client_id_is_known_is_counted(value, values):
    @once
    async def test(sim):
        await produce(sim, "orders")
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, max_request_size=99) as producer:
            for payload in values:
                with suppress(KafkaError):
                    await producer.send_and_wait("orders", payload)
        sim.check(f"{value} == 0")

    assert outcome(test).startswith("CheckFailed")
