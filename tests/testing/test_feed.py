"""`sim.feed` stores each record once and in order: as a backlog, as traffic, and after the faults."""

import asyncio
import re
import time
from contextlib import nullcontext

import pytest
from tests.testing.early_commits import ORDERS, new_consumer
from tests.testing.small_producer import SMALL

from fencepost import CheckFailed, Inconclusive, simulated
from fencepost.base.input_shape import shape_of
from fencepost.testing.feeding.records import read_records


def test_every_number_of_records_has_a_backlog_and_is_divided_completely():
    for total in range(1, 100):
        shape = shape_of(total)
        assert sum(shape) == total and shape.backlog > 0 and min(shape) >= (total > 2)


@pytest.mark.parametrize(
    ("records", "message"),
    [
        ("tea", "a list of records"),
        ({"key": "tea"}, "a list of records"),
        ({"tea", "coffee"}, "a list of records"),
        (20, "a list of records"),
        ([], "no records"),
        ([7], "json.dumps"),
        ([{"id": 7}], "json.dumps"),
        ([{7: 7}], "json.dumps"),
        ([("order", {"id": 7})], "json.dumps"),
        ([("order", "tea", 0)], "(key, value)"),
        ([{"value": "tea", "partition": -1}], "partition"),
        ([{"value": "tea", "partition": 2}], "last partition is 1"),
    ],
)
def test_invalid_records_are_rejected_with_a_remedy(records, message):
    with pytest.raises((TypeError, ValueError), match=re.escape(message)):
        read_records(records, 2)


def consumed(records, seed=1, **options):
    """Return the records that a consumer got, in the order of their offsets, and when each of its processes started."""
    orders, starts_ms = {}, []

    @simulated(topics={"orders": 1}, **SMALL, **options)
    async def test(sim):
        async def main():
            starts_ms.append(time.time() * 1000)
            async with new_consumer() as consumer:
                async for order in consumer:
                    orders[order.offset] = order
                    sim.processed(order)
                    await consumer.commit()

        await sim.feed("orders", records)
        service = asyncio.create_task(sim.client("billing", main, restart=True))
        await sim.verify(group="billing", input="orders")
        sim.check("worked-at-least-once")
        service.cancel()

    test(fencepost_seed=seed)
    return list(orders.values()), starts_ms


@pytest.mark.thorough
def test_each_form_of_a_record_arrives():
    full = {"key": "k", "value": None, "headers": {"trace": "7"}, "partition": 0, "timestamp_ms": 1767225600000}
    orders, _ = consumed(iter(["thé", (b"\xff", b""), full]))
    assert [(one.key, one.value) for one in orders] == [(None, "thé".encode()), (b"\xff", b""), (b"k", None)]
    assert (list(orders[2].headers), orders[2].timestamp) == ([("trace", b"7")], full["timestamp_ms"])


@pytest.mark.thorough
def test_input_arrives_before_during_and_after_a_fault_at_the_pace_of_the_seed():
    def times_ms(seed):
        faults = [{"kill": "billing", "for": "10s", "on": "poll 1 of billing"}]
        orders, (first_ms, second_ms) = consumed(ORDERS, seed, brokers=1, faults=faults)
        sent_ms = [order.timestamp for order in orders]
        assert sent_ms[4] <= first_ms < sent_ms[5] < second_ms < sent_ms[15]
        return sent_ms

    assert times_ms(1) == times_ms(1) != times_ms(2)


@pytest.mark.thorough
def test_request_faults_spare_the_feed():
    writes = {"fail": "brokers", "apis": ["Produce"], "error": "TOPIC_AUTHORIZATION_FAILED"}
    with pytest.raises(Inconclusive, match="this fault hit nothing"):
        consumed(ORDERS, seeds=1, faults=[{**writes, "for": "5s", "on": "poll 1 of billing"}])


@pytest.mark.thorough
def test_loss_of_the_leader_neither_drops_nor_repeats_input():
    orders, _ = consumed(ORDERS, faults=[{"kill": "leader(orders-0)", "for": "20s", "on": "poll 6 of billing"}])
    assert [order.key.decode() for order in orders] == [key for key, _ in ORDERS]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("topics", "records", "error", "message"),
    [
        (["orders"], ORDERS, Inconclusive, "ended before sim.feed had sent its last 15 records"),
        (["ordres"], ORDERS, ValueError, "did you mean"),
        (["orders", "orders"], ORDERS, ValueError, "in one call"),
        (["orders"], [b"x" * 2_000_000], Inconclusive, "could not write to orders"),
    ],
)
def test_input_that_is_not_written_fails_the_test(topics, records, error, message):
    @simulated(1, {"orders": 1}, seeds=1)
    async def test(sim):
        for topic in topics:
            await sim.feed(topic, records)

    with pytest.raises(error, match=message):
        test()


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["kill", "wipe"])
def test_no_lost_acks_checks_the_records_of_a_feed(fault):
    @simulated(1, {"orders": 1}, seeds=1, profile="fast", **SMALL)
    async def test(sim):
        await sim.feed("orders", ["tea"] * 5)
        await sim.finish_input()
        await sim.fault(fault, "b1", for_="1s")
        await asyncio.sleep(5)
        sim.check("no-lost-acks")

    with pytest.raises(CheckFailed, match="5 acknowledged records") if fault == "wipe" else nullcontext():
        test()
