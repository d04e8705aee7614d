"""Verdicts that need what the application did, because another application would cause the same traffic."""

import asyncio
from contextlib import suppress
from functools import partial

import pytest
from aiokafka import AIOKafkaConsumer, TopicPartition
from aiokafka.errors import KafkaError
from tests.doubles.billing_clients import (
    ORDERS,
    consumer_of,
    drain,
    feed,
    offsets_after,
    poll,
    process,
    producer_of,
    run_successor,
    verdict,
)
from tests.testing.copying_application import copy

import fencepost
from fencepost.base.trace import histories
from fencepost.base.trace.clients import RequestFailed
from fencepost.testing.simulated_histories import SimulatedHistories

ONCE = "worked-at-least-once", "worked-at-most-once"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("reports", "after_abort", "expected"),
    [
        ("inside", "continues", ["aborted-transaction"]),
        ("inside", "rewinds", "pass"),
        ("inside", "repeats", "pass"),
        ("inside", "resends", "pass"),
        ("after", "continues", ["committed-offset"]),
        ("after", "rewinds", "pass"),
        ("before", "continues", "inconclusive"),
        ("before", "rewinds", ["seek"]),
        ("before", "resends", "pass"),
        ("before", "carries over", "pass"),
    ],
)
def test_abort_undoes_the_work_inside_its_transaction(reports, after_abort, expected):
    assert verdict(lambda sim: copy(sim, reports, after_abort), *ONCE) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("reports", "after_abort", "expected"),
    [("inside", "continues", "inconclusive"), ("inside", "rewinds", "inconclusive"), ("after", "rewinds", "pass")],
)
def test_report_before_an_abort_is_inconclusive_without_histories(reports, after_abort, expected, monkeypatch):
    monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    assert verdict(lambda sim: copy(sim, reports, after_abort), *ONCE) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("after_abort", "expected"), [("resends", "pass"), ("carries over", "pass"), ("gives up", "inconclusive")]
)
def test_aborted_work_without_histories_passes_only_if_it_is_done_again(after_abort, expected, monkeypatch):
    monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    assert verdict(lambda sim: copy(sim, "inside", after_abort), "worked-at-least-once") == expected


def test_records_that_were_all_redone_after_an_abort_are_evidence(monkeypatch):
    async def application(sim):
        await feed(sim)
        async with consumer_of(sim) as consumer, producer_of(sim, transactional_id="billing") as producer:
            records = await poll(consumer)
            for end in (producer.abort_transaction, producer.commit_transaction):
                await producer.begin_transaction()
                process(sim, records)
                await producer.send_and_wait("invoices", b"total")
                await producer.send_offsets_to_transaction(offsets_after(records), "billing")
                await end()

    monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    assert verdict(application, "worked-at-least-once") == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize("has_histories", [True, False])
def test_equal_output_of_other_records_does_not_replace_aborted_work(has_histories, monkeypatch):
    if not has_histories:
        monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    assert verdict(lambda sim: copy(sim, "inside", "continues", invoice=b"paid"), *ONCE) == "inconclusive"


@pytest.mark.thorough
def test_equal_output_of_the_next_record_in_one_poll_does_not_replace_aborted_work():
    async def application(sim):
        await feed(sim)
        async with consumer_of(sim) as consumer, producer_of(sim, transactional_id="billing") as producer:
            for record in await poll(consumer):
                await producer.begin_transaction()
                await producer.send_and_wait("invoices", b"+1")
                process(sim, [record])
                await producer.send_offsets_to_transaction(offsets_after([record]), "billing")
                await (producer.abort_transaction if record.offset == 2 else producer.commit_transaction)()

    assert verdict(application, *ONCE) == "inconclusive"


@pytest.mark.thorough
@pytest.mark.parametrize("aborts", [True, False], ids=["aborted before its offsets", "never ended"])
def test_work_in_transactions_that_never_commit_meets_no_goal(aborts):
    async def application(sim):
        await feed(sim)
        async with consumer_of(sim) as consumer, producer_of(sim, transactional_id="billing") as producer:
            records = await poll(consumer)
            await producer.begin_transaction()
            await producer.send_and_wait("invoices", b"total")
            process(sim, records)
            if aborts:
                await producer.abort_transaction()
            else:
                await producer.send_offsets_to_transaction(offsets_after(records), "billing")
            with pytest.raises(fencepost.Inconclusive, match=r"work\s+on\s+6\s+records"):
                await sim.verify(group="billing", input="orders", timeout="1s")

    assert verdict(application, "worked-at-least-once") == "inconclusive"


@pytest.mark.thorough
def test_goal_names_the_check_for_a_consumer_that_stores_its_own_offsets():
    async def application(sim):
        await feed(sim)
        async with AIOKafkaConsumer(
            bootstrap_servers=sim.bootstrap, group_id="billing", enable_auto_commit=False
        ) as own:
            own.assign([ORDERS])
            own.seek(ORDERS, 0)
            process(sim, await poll(own))
        with pytest.raises(fencepost.Inconclusive, match=r"check\s+worked-at-least-once\s+instead"):
            await sim.verify(group="billing", input="orders", timeout="1s")

    assert verdict(application, "worked-at-least-once") == "pass"


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize(
    ("failed", "last", "expected"),
    [
        ((b"u1", b"23"), (b"u12", b"3"), "pass"),
        ((b"u12", None), (b"u12", b""), "pass"),
        ((b"u12", b"3"), (b"u12", b"3"), ["sent-late"]),
    ],
    ids=["longer key", "tombstone", "resend"],
)
def test_resend_must_have_the_same_key_and_the_same_value(failed, last, expected):
    async def application(sim):
        async with producer_of(sim) as producer:
            await sim.fail("brokers", apis=["Produce"], error="MESSAGE_TOO_LARGE", count=1)
            for key, value in (failed, (b"u12", b"7"), last):
                with suppress(KafkaError):
                    await producer.send_and_wait("orders", value, key, partition=0)

    assert verdict(application, "per-key-order") == expected


async def requeue_batch(sim, resent):
    async def send(value):
        batch = producer.create_batch()
        batch.append(key=b"ada", value=value, timestamp=None)
        await (await producer.send_batch(batch, "orders", partition=0))

    async with producer_of(
        sim, request_timeout_ms=300, value_serializer=lambda text: text.encode("utf-16")
    ) as producer:
        await send("tea")
        await sim.kill("b1", for_="1s")
        with pytest.raises(KafkaError):
            await send("milk")
        await asyncio.sleep(4)
        await send("rice")
        await send(resent)


@pytest.mark.thorough
def test_batch_that_is_queued_again_behind_a_later_one_is_out_of_order():
    assert verdict(partial(requeue_batch, resent="milk"), "per-key-order") == ["sent-late"]


@pytest.mark.thorough
def test_order_passes_if_a_failed_send_has_no_equal_resend():
    assert verdict(partial(requeue_batch, resent="milk, attempt 2"), "per-key-order") == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize(("joins", "expected"), [(False, "pass"), (True, "inconclusive")])
def test_seek_of_a_consumer_that_only_measures_the_lag_skips_nothing(joins, expected):
    async def application(sim):
        await feed(sim)
        await run_successor(sim)
        await feed(sim, [6, 7])
        if joins:
            other = consumer_of(sim)
        else:
            other = AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, group_id="billing", enable_auto_commit=False)
            other.assign([ORDERS])
        async with other:
            await other.seek_to_end(ORDERS)
            assert await other.position(ORDERS) - await other.committed(ORDERS) == 2

    assert verdict(application, "worked-at-least-once") == expected


@pytest.mark.thorough
@pytest.mark.parametrize("client", ["billing", "monitor"])
@pytest.mark.parametrize("action", ["looks", "reports", "commits", "commits automatically", "joins"])
def test_consumer_that_only_looks_ahead_of_its_group_skips_nothing(action, client):
    async def application(sim):
        await feed(sim)
        async with consumer_of(sim, client_id="billing") as member:
            await drain(sim, member)
        await feed(sim, [6, 7, 8])
        options = {"client_id": client, "enable_auto_commit": action == "commits automatically"}
        other = AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, group_id="billing", **options)
        if action == "joins":
            other.subscribe(["orders"])
        else:
            other.assign([ORDERS])
        async with other:
            other.seek(ORDERS, 8)
            newest = await other.getone()
            if action == "reports":
                process(sim, [newest])
            elif action == "commits":
                await other.commit()

    assert (verdict(application, "worked-at-least-once") == "pass") == (action == "looks")


@pytest.mark.thorough
def test_commit_that_fails_after_a_repeat_is_not_its_cause():
    @fencepost.simulated(1, {"orders": 1}, seeds=1, profile="fast")
    async def test(sim):
        await feed(sim)
        async with consumer_of(sim) as consumer:
            process(sim, await poll(consumer))
            consumer.unsubscribe()
            await asyncio.sleep(0.3)
            consumer.subscribe(["orders"])
            process(sim, [await consumer.getone()])
            await sim.fail("brokers", apis=["OffsetCommit"], error="ILLEGAL_GENERATION", count=1)
            with suppress(KafkaError):
                await consumer.commit()
        sim.check("worked-at-most-once")

    with pytest.raises(fencepost.CheckFailed) as failure:
        test()
    (anomaly,) = failure.value.result["anomalies"]
    assert {"CommitFailed", "ErrorSent"}.isdisjoint(fact["kind"] for fact in anomaly["proof"])


@pytest.mark.thorough
def test_abort_is_inconclusive_if_nothing_connects_the_producer_to_the_group():
    assert verdict(lambda sim: copy(sim, "inside", "continues", sends_offsets=False), *ONCE) == "inconclusive"


@pytest.mark.thorough
def test_abort_of_the_tests_own_input_undoes_no_work():
    async def application(sim):
        await feed(sim)
        async with producer_of(sim, transactional_id="shop") as producer:
            await producer.begin_transaction()
            await producer.send_and_wait("orders", b"cancelled", partition=1)
            async with consumer_of(sim, isolation_level="read_committed") as consumer:
                await drain(sim, consumer)
            await producer.abort_transaction()

    assert verdict(application, *ONCE) == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize(("sees_response", "expected"), [(True, ["acks-1"]), (False, "pass")])
def test_record_is_acknowledged_only_if_its_caller_saw_that(sees_response, expected):
    async def application(sim):
        async with producer_of(sim, acks=1, request_timeout_ms=500, compression_type="gzip") as producer:
            await producer.send_and_wait("orders", b"tea", partition=0)
            await asyncio.sleep(1)
            await sim.hold("leader(orders-0) -> followers(orders-0)")
            if not sees_response:
                await sim.hold("leader(orders-0) -> app")
            with suppress(KafkaError):
                await producer.send_and_wait("orders", b"milk" * 50, partition=0)
            await sim.kill("leader(orders-0)")
            await asyncio.sleep(3)
        assert sim.is_true(f"unknown == {int(not sees_response)}")

    assert verdict(application, "no-lost-acks", brokers=2) == expected


def test_success_that_no_broker_acknowledged_is_no_pass():
    async def application(sim):
        async with producer_of(sim, enable_idempotence=True) as producer:
            await producer.send_and_wait("orders", b"tea")
            await sim.fail("brokers", apis=["Produce"], error="DUPLICATE_SEQUENCE_NUMBER", count=1)
            await producer.send_and_wait("orders", b"milk")

    assert verdict(application, "no-lost-acks") == "inconclusive"


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize(("order", "expected"), [("120", ["sent-late"]), ("012", "pass"), ("12", "pass")])
def test_resend_has_the_place_of_a_send_that_failed_before_it_was_serialized(order, expected):
    async def application(sim):
        async with producer_of(sim, value_serializer=str.encode) as producer:
            send = partial(producer.send_and_wait, "returns", key=b"ada", timestamp_ms=1_767_225_590_000)
            await sim.create_topic("returns")
            await sim.hold("brokers -> app", for_="1s")
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(send("0"), 0.5)  # it waits for metadata
            for value in order:
                await send(value)

    assert verdict(application, "per-key-order") == expected


@pytest.mark.thorough
def test_client_may_start_on_another_machine_and_send_batches():
    async def application(sim):
        producer = producer_of(sim)

        async def shop():
            async with producer:
                batch = producer.create_batch()
                for value in (b"tea", b"milk"):
                    batch.append(key=b"ada", value=value, timestamp=None)
                await (await producer.send_batch(batch, "orders", partition=0))

        await sim.client("shop", shop)

    assert verdict(application, "acked == 2", "no-lost-acks", "per-key-order") == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize("has_histories", [True, False])
def test_seek_is_not_explained_by_another_consumers_error(has_histories, monkeypatch):
    async def application(sim):
        await feed(sim, partitions=2)
        async with consumer_of(sim) as consumer:
            await drain(sim, consumer)
            consumer.pause(ORDERS)
            await asyncio.sleep(1)
            await feed(sim, range(6, 9))
            async with consumer_of(sim, group_id=None) as reader:
                reader.unsubscribe()
                reader.assign([other := TopicPartition("orders", 1)])
                reader.seek(other, 100)
                await reader.getone()
            await consumer.seek_to_end(ORDERS)
            consumer.resume(ORDERS)
            await feed(sim, [9])
            await drain(sim, consumer)

    if not has_histories:
        monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    assert verdict(application, "worked-at-least-once") == ["seek"]


@pytest.mark.thorough
def test_cause_of_a_repeat_names_the_commit_that_failed():
    events = []

    @fencepost.simulated(1, {"orders": 1}, seeds=1, profile="fast")
    async def test(sim):
        sim._lab.target.subscribe(lambda traced: events.append(traced.event))
        await feed(sim)
        async with consumer_of(sim) as consumer:
            process(sim, await poll(consumer))
            await sim.fail("brokers", apis=["OffsetCommit"], error="ILLEGAL_GENERATION", count=1)
            with suppress(KafkaError):
                await consumer.commit()
        await run_successor(sim)
        sim.check("worked-at-most-once")

    with pytest.raises(fencepost.CheckFailed) as failure:
        test()
    (anomaly,) = failure.value.result["anomalies"]
    assert [fact["kind"] for fact in anomaly["proof"]] == ["Processed", "CommitFailed", "Positioned"]
    assert [one.group for one in events if isinstance(one, RequestFailed) and one.injected] == ["billing"]


@pytest.mark.thorough
def test_lag_includes_a_partition_that_the_group_has_not_noticed():
    async def application(sim):
        async with consumer_of(sim) as consumer:
            await asyncio.sleep(1)
            await sim.add_partitions(topic="orders", total=3)
            await asyncio.sleep(1)
            await feed(sim, partitions=3)
            await drain(sim, consumer)

    assert verdict(application, "lag(group:billing) == 2") == "pass"


@pytest.mark.thorough
def test_recording_changes_nothing_that_brokers_see(monkeypatch):
    async def application(events, sim):
        sim._lab.target.subscribe(events.append)
        await copy(sim, "after", "rewinds")

    recorded, plain = [], []
    verdict(partial(application, recorded), *ONCE)
    monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    verdict(partial(application, plain), *ONCE)
    assert len(recorded) > len(plain)
    assert [one for one in recorded if type(one.event).__module__ != histories.__name__] == plain
