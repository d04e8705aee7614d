"""Random faults kill a consumer when its commit passes unfinished work, and a pass warns if they had no occasion."""

import asyncio
import re
from ast import literal_eval

import pytest
from aiokafka import AIOKafkaProducer
from tests.testing.early_commits import (
    commits_once_the_work_has_started,
    commits_positions_on_a_timer,
    fed_test,
    flushes_only_full_batches,
    leaves_automatic_commits_on,
    new_consumer,
)
from tests.testing.pytest_messages import notes_of, warnings_of
from tests.testing.small_producer import SMALL
from tests.testing.unguided_bugs import batches, bill

from fencepost import CheckFailed, Inconclusive, simulated
from fencepost.scenario.explore.application_faults import ApplicationFaultGenerator
from fencepost.testing.random_faults import aimed_kills, shrinking

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::fencepost.PartialPass")]

APPLICATIONS = [leaves_automatic_commits_on, commits_positions_on_a_timer, commits_once_the_work_has_started]
SINKS = ["reported", "topic", "unreported"]
KILLS = ["clients", "kill"]


@pytest.fixture
def _only_aimed_kills(monkeypatch):
    monkeypatch.setattr(ApplicationFaultGenerator, "faults", lambda *_, **__: [])
    monkeypatch.setattr(aimed_kills, "_UNSEEN_NUMBER_MAX", 1)


@pytest.mark.usefixtures("_only_aimed_kills")
@pytest.mark.parametrize("application", APPLICATIONS)
@pytest.mark.extended_except("on_a_timer")
def test_sink_is_killed_at_its_early_commit_and_the_printed_fault_repeats_that(application):
    with pytest.raises(CheckFailed) as found:
        fed_test(application, False, "reported", faults=KILLS)()
    notes = notes_of(found.value)
    assert re.search(r"At commit \d+, billing committed offset \d+ of orders-0", notes)
    faults, seed = literal_eval(re.search(r"faults=(\[.*)", notes)[1]), int(re.search(r"SEED=(\d+)", notes)[1])
    with pytest.raises(CheckFailed) as again:
        fed_test(application, False, "reported", faults=faults)(fencepost_seed=seed)
    assert again.value.result["checks"] == found.value.result["checks"]


@pytest.mark.usefixtures("_only_aimed_kills")
@pytest.mark.parametrize("application", [commits_once_the_work_has_started, leaves_automatic_commits_on])
@pytest.mark.extended_except("work_has_started")
def test_database_write_needs_no_report_to_be_aimed_at(application):
    with pytest.raises(AssertionError, match="rows are missing"):
        fed_test(application, False, "unreported", faults=KILLS)()


@pytest.mark.usefixtures("_only_aimed_kills")
@pytest.mark.extended
def test_send_is_blocked_until_a_slow_timer_commits(monkeypatch):
    monkeypatch.setattr(shrinking, "_TRIES_MAX", 0)  # only the first failure matters here
    test = fed_test(commits_positions_on_a_timer, False, "topic", partitions=2)
    with pytest.raises(CheckFailed, match="lost"):
        test(fencepost_seed=26)  # any of the 40 default seeds that fails will do


@pytest.mark.parametrize(("write_s", "warns"), [(0.2, False), (0, True)])
def test_pass_warns_if_the_timer_never_met_any_work(write_s, warns):
    test = fed_test(commits_positions_on_a_timer, True, "reported", write_s=write_s, faults=KILLS, seeds=2)
    assert ("No commit happened under load" in warnings_of(test)) == warns


@pytest.mark.parametrize("sink", ["reported", "topic"])
def test_pass_warns_of_records_that_waited_for_more_input(sink):
    text = warnings_of(fed_test(flushes_only_full_batches, False, sink, faults=None, seeds=1))
    assert re.search(r"billing held \d+ polled records", text)
    assert not warnings_of(fed_test(flushes_only_full_batches, True, sink, faults=None, seeds=1))


async def send_orders():
    async with AIOKafkaProducer() as shop:
        for _ in range(3):
            await shop.send_and_wait("orders", b"tea")


@pytest.mark.usefixtures("_only_aimed_kills")
def test_faults_outlast_a_slow_commit_timer():
    @simulated(1, {"orders": 1}, seeds=1, faults=KILLS, **SMALL)
    async def test(sim):
        async def main():
            async with new_consumer(enable_auto_commit=True, auto_commit_interval_ms=40_000) as consumer:
                async for order in consumer:
                    await asyncio.sleep(45 if order.offset == 2 else 0)
                    sim.processed(order)

        await send_orders()
        service = asyncio.create_task(sim.client("billing", main))
        await sim.verify(group="billing", input="orders", timeout="10s")
        service.cancel()

    with pytest.raises(CheckFailed) as found:
        test()
    assert "committed offset 3 of orders-0 before it had reported" in notes_of(found.value)


@pytest.mark.usefixtures("_only_aimed_kills")
@pytest.mark.parametrize("goal_delay_s", [0, 10])
def test_at_most_once_may_commit_first(goal_delay_s):
    finished = []

    @simulated(1, {"orders": 1}, faults=KILLS, **SMALL)
    async def test(sim):
        async def main():
            async with new_consumer() as consumer:
                async for orders in batches(consumer):
                    await consumer.commit()
                    for order in orders:
                        finished.append(order.offset)
                        sim.processed(order)

        await send_orders()
        service = asyncio.create_task(sim.client("billing", main))
        await asyncio.sleep(goal_delay_s)
        await sim.verify(group="billing", input="orders", guarantee="at-most-once", timeout="5s")
        service.cancel()

    test(fencepost_seed=1)
    assert finished == [0, 1, 2]


@pytest.mark.parametrize(
    ("sink", "goal_delay_s"), [("database", 0), ("database", 10), ("database after a send", 0), ("topic", 0)]
)
@pytest.mark.extended_except("topic|after a send")
def test_only_commit_is_aimed_at_whichever_the_seed_chooses(monkeypatch, sink, goal_delay_s):
    monkeypatch.setattr(ApplicationFaultGenerator, "faults", lambda *_, **__: [])
    monkeypatch.setattr(aimed_kills, "log_uniform", lambda *_: 7)

    @simulated(1, {"orders": 1, "invoices": 1}, faults=KILLS, **SMALL)
    async def test(sim, commits_first):
        async def main():
            async with new_consumer() as consumer, AIOKafkaProducer() as producer:
                async for order in consumer:
                    if sink == "database after a send":
                        await bill(producer, order)
                    if commits_first:
                        await consumer.commit()
                    await asyncio.sleep(0.02)
                    if sink == "topic":
                        await bill(producer, order)
                    else:
                        sim.processed(order)
                    await consumer.commit()

        await sim.feed("orders", [("order-0", "tea")])
        service = asyncio.create_task(sim.client("billing", main))
        await asyncio.sleep(goal_delay_s)
        output = {"output": "invoices"} if sink == "topic" else {}
        await sim.verify(group="billing", input="orders", timeout="5s", **output)
        service.cancel()

    # Without any report, the application may only lack the call.
    with pytest.raises(CheckFailed if sink == "topic" else Inconclusive, match="1 record lost") as found:
        test(commits_first=True, fencepost_seed=2)  # the first without a schedule
    assert "At commit 1, billing committed offset 1 of orders-0" in notes_of(found.value)
    test(commits_first=False, fencepost_seed=2)


@pytest.mark.soak
@pytest.mark.parametrize("sink", SINKS)
@pytest.mark.parametrize("application", APPLICATIONS)
def test_application_fails_until_it_is_fixed(application, sink):
    with pytest.raises(AssertionError, match=r"The goal is not met|rows are missing"):
        fed_test(application, False, sink, partitions=2)()
    fed_test(application, True, sink, partitions=2, seeds=6)()
