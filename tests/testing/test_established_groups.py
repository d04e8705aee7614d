"""A seeded test is about an application that has been running, also if its group starts at the latest offset."""

import asyncio
import time

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.chosen_schedules import only
from tests.testing.pytest_messages import warnings_of
from tests.testing.reported_bugs import after
from tests.testing.scheduled_bugs import CONFIG, GROUP, copier, scheduled_test
from tests.testing.unguided_bugs import bill

from fencepost import CheckFailed, Inconclusive, simulated
from fencepost.testing.schedules import selection
from fencepost.testing.schedules.coverage import omission_warnings

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::fencepost.PartialPass")]


async def default_consumer(sim, bug, _table):
    consumer = AIOKafkaConsumer("orders", group_id="billing", enable_auto_commit=False)
    async with consumer, AIOKafkaProducer(enable_idempotence=True) as producer:
        if bug == "seeks to the end":
            await consumer.seek_to_end()
        async for order in consumer:
            if bug == "commits first":
                await consumer.commit(after(order))
            await asyncio.sleep(0.02)
            await bill(producer, order)
            sim.processed(order)
            if bug != "never commits":
                await consumer.commit(after(order))


@pytest.mark.parametrize("name", ["sigkill-working", "sigkill-committing", "startup-errors"])
def test_default_consumer_passes_with_one_warning(name):
    text = warnings_of(scheduled_test(default_consumer, brokers=1, **only(name)))
    assert text.count('Fix: set auto_offset_reset="earliest"') == 1


@pytest.mark.parametrize("bug", ["seeks to the end", "never commits", "commits first"])
@pytest.mark.extended_except("seeks|first")
def test_loss_after_the_first_position_fails(bug):
    with pytest.raises(CheckFailed, match="lost"):
        scheduled_test(default_consumer, bug, brokers=1, **only("sigkill-writing"))()


def test_application_that_skipped_all_input_does_not_pass():
    with pytest.raises((CheckFailed, Inconclusive)):
        scheduled_test(default_consumer, brokers=1, orders=1, faults=None, seeds=1)()


@pytest.mark.extended
def test_random_faults_wait_for_the_first_commits_of_an_application_without_output():
    @simulated(1, {"orders": 3, "invoices": 1}, config=CONFIG, faults=["kill"], seeds=5)
    async def test(sim):
        await sim.feed("orders", [f"order-{number}" for number in range(40)])
        service = asyncio.create_task(sim.client("billing", default_consumer, args=[sim, "", {}], restart=True))
        await sim.verify(group="billing", input="orders")
        service.cancel()

    assert "started at the latest offset, and skipped" in warnings_of(test)


async def needs_time(_sim, bug, _table):
    async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer() as producer:
        segment_end, committed = time.monotonic() + 50, {}
        while True:
            polled = await consumer.getmany(timeout_ms=50_000)
            if bug == "commits ahead when idle" and not polled:
                await consumer.commit({partition: offset + 1 for partition, offset in committed.items()})
            if bug == "drops a poll between segments" and time.monotonic() > segment_end:
                segment_end += 50
                continue
            for orders in polled.values():
                for order in orders:
                    await bill(producer, order)
                committed |= after(*orders)
                await consumer.commit(committed)


@pytest.mark.parametrize(
    ("name", "bug"), [("idle-kill", "commits ahead when idle"), ("steady-input", "drops a poll between segments")]
)
def test_bug_that_needs_time_to_pass_fails(name, bug):
    with pytest.raises(CheckFailed, match="lost"):
        scheduled_test(needs_time, bug, brokers=1, **only(name))()


def play_second(name, monkeypatch):
    schedules = [schedule for schedule in selection.catalogue() if schedule.name in ("sigkill-working", name)]
    monkeypatch.setattr(selection, "catalogue", lambda: schedules)


@pytest.mark.parametrize("name", ["idle-kill", "steady-input"])
@pytest.mark.extended
def test_own_timeout_below_a_long_schedule_is_no_failure(name, monkeypatch, capsys):
    @simulated(1, {"orders": 2, "invoices": 1}, config=CONFIG, faults="random", seeds=2)
    async def test(sim):
        await sim.feed("orders", orders_for([0, 1] * 20))
        service = asyncio.create_task(sim.client("billing", copier, args=[sim, "", {}], restart=True))
        await asyncio.wait_for(sim.verify(group="billing", input="orders", output="invoices"), 60)
        service.cancel()

    play_second(name, monkeypatch)
    test()
    assert f"{name} (the test timed out" in capsys.readouterr().err


async def ends_when_idle(_sim, bug, _table):
    async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer() as producer:
        while polled := await consumer.getmany(timeout_ms=60_000):
            for orders in polled.values():
                for order in orders:
                    await bill(producer, order)
                await consumer.commit(after(*orders))
        if bug == "crashes":
            raise TimeoutError


def test_application_that_returns_when_idle_gets_a_warning(monkeypatch):
    play_second("idle-kill", monkeypatch)
    assert "returned within 65 s" in warnings_of(scheduled_test(ends_when_idle, brokers=1, seeds=2))
    with pytest.raises((CheckFailed, TimeoutError)):
        scheduled_test(ends_when_idle, "crashes", brokers=1, seeds=2, client={"restart": False})()


def test_long_schedules_come_last_and_need_no_seed():
    names = [schedule.name for schedule in selection.candidates(["invoices", "receipts", "audit"])]
    coverage = {"seeds": {name: seed for seed, name in enumerate(names, 1)}, "obstacles": {}, "optional": []}
    assert not list(omission_warnings(coverage, len(names) - 2))
    assert f"seeds={len(names)}" in next(omission_warnings(coverage, len(names) - 3))


def orders_for(partitions):
    return [
        {"key": f"order-{number}", "value": "tea", "partition": partition}
        for number, partition in enumerate(partitions)
    ]


def test_partition_whose_input_comes_late_is_committed_before_the_faults():
    @simulated(1, {"orders": 2, "invoices": 1}, config=CONFIG, **only("sigkill-writing"))
    async def test(sim):
        await sim.feed("orders", orders_for([0] * 21 + [1] * 19))
        service = asyncio.create_task(sim.client("billing", default_consumer, args=[sim, "", {}], restart=True))
        await sim.verify(group="billing", input="orders", output="invoices")
        service.cancel()

    assert "started at the latest offset, and skipped" in warnings_of(test)


def test_feed_waits_for_no_commit_if_no_fault_does():
    @simulated(1, {"orders": 2, "invoices": 1}, config=CONFIG, seeds=1)
    async def test(sim):
        service = asyncio.create_task(sim.client("billing", default_consumer, args=[sim, "", {}]))
        await asyncio.sleep(5)
        await sim.feed("orders", orders_for([0] * 11 + [1]))
        await asyncio.wait_for(sim.verify(group="billing", input="orders", output="invoices"), 60)
        service.cancel()

    assert "skipped" not in warnings_of(test)
