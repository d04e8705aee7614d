"""A failed goal shows the call at which the application went wrong, whether it writes to a topic or to a database."""

import asyncio
from contextlib import suppress

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError
from tests.testing.consumer_config import CONFIG
from tests.testing.early_commits import new_consumer
from tests.testing.reported_bugs import FIRST, Shop, after

from fencepost import CheckFailed, Inconclusive, simulated

pytestmark = pytest.mark.thorough


async def closes_after_a_failed_commit(sim, consumer, producer, record):
    await sim.fail("brokers", apis=["OffsetCommit"], error="REBALANCE_IN_PROGRESS", for_="200ms")
    with suppress(KafkaError):
        await consumer.commit(after(record))
    await consumer.stop()


async def drops(sim, consumer, producer, record):
    """The loop continues with the next record."""


async def hangs(sim, consumer, producer, record):
    await asyncio.Event().wait()


async def seeks_ahead(sim, consumer, producer, record):
    consumer.seek(FIRST, record.offset + 2)


async def pauses(sim, consumer, producer, record):
    consumer.seek(FIRST, record.offset)
    consumer.pause(FIRST)


async def stops_polling(sim, consumer, producer, record):
    await finish(sim, producer, record)
    await asyncio.Event().wait()


async def ignores_a_send_that_never_leaves(sim, consumer, producer, record):
    with suppress(KafkaError):
        await producer.send_and_wait("invoices", record.value, key=bytes(2_000_000))


async def retries_for_ever(sim, consumer, producer, record):
    while True:
        await ignores_a_send_that_never_leaves(sim, consumer, producer, record)
        await asyncio.sleep(1)


async def finish(sim, producer, record):
    await producer.send_and_wait("invoices", record.value)
    sim.processed(record, group="billing")


def failure(run, has_output, brokers=1, error=CheckFailed):
    """Return the only finding and the report."""

    @simulated(brokers, {"orders": 1, "invoices": 1}, seeds=1, profile="fast", config=CONFIG)
    async def test(sim):
        shop = Shop(sim, partitions=1, is_fixed=False)
        await shop.feed()
        await run(shop)
        output = {"output": "invoices", "id": "value"} if has_output else {}
        await sim.verify(group="billing", input="orders", timeout="6s", **output)

    with pytest.raises(error) as raised:
        test()
    (finding,) = raised.value.result["findings"]
    return finding, str(raised.value)


def worker(mistake, *, commits_past=False, record_s=0.01):
    """Return an application that makes a mistake in place of its work on offset 3."""

    async def run(shop):
        async def main():
            async with shop.clients() as (consumer, producer):
                async for record in consumer:
                    await asyncio.sleep(record_s)
                    if mistake and record.offset == 3:
                        await mistake(shop.sim, consumer, producer, record)
                        continue
                    await finish(shop.sim, producer, record)
                    if commits_past or record.offset < 3:
                        await consumer.commit(after(record))
                await asyncio.Event().wait()

        shop.start("billing", main)

    return run


@pytest.mark.parametrize("has_output", [True, False], ids=["topic", "database"])
@pytest.mark.parametrize(
    ("mistake", "kind", "code", "proof"),
    [
        (closes_after_a_failed_commit, "stall", "consumer-closed", ["CallRaised", "ConsumerClosed"]),
        (drops, "stall", "not-processed", ["Polled"]),
        (drops, "lost", "not-processed", ["Polled", "Committed"]),
        (hangs, "stall", "not-processed", ["Polled"]),
        (seeks_ahead, "stall", "seek", ["Polled", "Sought"]),
        (seeks_ahead, "lost", "seek", ["Polled", "Sought"]),
        (pauses, "stall", "paused", ["Polled", "Paused"]),
        (stops_polling, "stall", "stopped-polling", ["LastPolled"]),
    ],
)
@pytest.mark.extended_except("drops|(closes|seeks_ahead-lost|pauses).*database|(hangs|seeks_ahead-stall|stops).*topic")
def test_cause_has_the_consumers_last_calls(mistake, kind, code, proof, has_output):
    finding, report = failure(worker(mistake, commits_past=kind == "lost"), has_output)
    assert (finding["kind"], finding["cause"]["code"]) == (kind, code), report
    assert [line["kind"] for line in finding["cause"]["proof"]] == proof
    assert all(line["text"] in report for line in finding["cause"]["proof"])
    assert "raise the timeout" not in report
    assert "ConsumerStoppedError" not in report
    assert "permitted" not in report


@pytest.mark.parametrize(
    ("mistake", "kind", "code"),
    [
        (ignores_a_send_that_never_leaves, "stall", "delivery-error"),
        (ignores_a_send_that_never_leaves, "lost", "delivery-error"),
        (retries_for_ever, "stall", "not-recovered"),
    ],
)
def test_send_that_no_broker_saw_is_matched_by_its_id(mistake, kind, code):
    finding, report = failure(worker(mistake, commits_past=kind == "lost"), has_output=True)
    assert (finding["kind"], finding["cause"]["code"]) == (kind, code), report
    assert "Its send to invoices raises MessageSizeTooLargeError" in report


@pytest.mark.parametrize("has_output", [True, False], ids=["topic", "database"])
def test_slow_application_is_advised_to_raise_the_timeout(has_output):
    finding, report = failure(worker(None, commits_past=True, record_s=1), has_output)
    assert finding["cause"]["code"] == "still-working"
    assert "raise the timeout" in report


def test_application_is_not_blamed_while_a_fault_blocks_it():
    async def is_cut_off(sim, consumer, producer, record):
        await sim.hold("billing -> brokers")
        await finish(sim, producer, record)

    finding, report = failure(worker(is_cut_off), has_output=True)
    assert finding["cause"]["code"] == "unknown", report


@pytest.mark.parametrize("has_output", [True, False], ids=["topic", "database"])
def test_commit_that_takes_effect_after_the_restart_belongs_to_the_killed_process(has_output):
    async def run(shop):
        is_committing = asyncio.Event()

        async def commits_first(sim, consumer, producer, record):
            link = "leader(__consumer_offsets-0) -> followers(__consumer_offsets-0)"
            await sim.hold(link, apis=["Fetch"], for_="800ms")
            is_committing.set()
            await consumer.commit(after(record))

        await worker(commits_first, commits_past=True)(shop)
        await is_committing.wait()
        await asyncio.sleep(0.1)
        await shop.sim.kill("billing", for_="100ms")

    finding, report = failure(run, has_output, brokers=3)
    assert finding["cause"]["code"] == "commit-before-write", report
    assert "A commit that was sent before the process ended takes effect" in report


@pytest.mark.parametrize(("commits", "kind"), [(True, "lost"), (False, "stall")])
def test_sink_that_reports_nothing_is_undecided_but_has_its_history(commits, kind):
    async def run(shop):
        async def main():
            async with shop.clients() as (consumer, _):
                async for _ in consumer:
                    if commits:
                        await consumer.commit()

        shop.start("billing", main)

    finding, report = failure(run, has_output=False, error=Inconclusive)
    assert (finding["kind"], finding["cause"]["code"]) == (kind, "not-processed"), report
    assert all(line["text"] in report for line in finding["cause"]["proof"])


def test_sink_that_never_commits_is_told_how_to_check_for_repeats():
    @simulated(1, {"orders": 1}, seeds=1, profile="fast", config=CONFIG)
    async def test(sim):
        shop = Shop(sim, partitions=1, is_fixed=True)
        await shop.feed([0])
        async with shop.clients() as (consumer, _):
            shop.finish(await consumer.getone())
            await sim.verify(group="billing", input="orders", guarantee="exactly-once", timeout="1s")

    with pytest.raises(Inconclusive, match="stores offsets elsewhere, check worked-at-least-once"):
        test()


def test_rejected_write_of_an_earlier_process_does_not_explain_a_dropped_poll():
    @simulated(1, {"orders": 1, "invoices": 1}, seeds=1, profile="fast", config=CONFIG)
    async def test(sim):
        shop = Shop(sim, partitions=1, is_fixed=False)

        async def main():
            async with shop.clients() as (consumer, producer):
                if not shop.once("start"):
                    await consumer.getone()
                    await consumer.getone()
                async for record in consumer:
                    await finish(sim, producer, record)
                    await consumer.commit()

        await shop.feed()
        await sim.fail("brokers", apis=["Produce"], topics=["invoices"], error="UNKNOWN_SERVER_ERROR", count=1)
        shop.tasks.append(asyncio.create_task(sim.client("billing", main, restart=True)))
        await sim.verify(group="billing", input="orders", output="invoices", id="value", timeout="10s")

    with pytest.raises(CheckFailed) as raised:
        test()
    causes = [finding["cause"] for finding in raised.value.result["findings"]]
    assert [cause["code"] for cause in causes] == ["skipped-on-redelivery", "not-processed"]
    assert all([line["kind"] for line in cause["proof"][-2:]] == ["Polled", "Committed"] for cause in causes)


@pytest.mark.parametrize("stale_offsets", [{}, {FIRST: 1}])
def test_transaction_that_omits_a_partition_is_shown(stale_offsets):
    @simulated(1, {"orders": 2, "invoices": 1}, seeds=1, profile="fast", config=CONFIG)
    async def test(sim):
        async def copy(producer, records, offsets):
            async with producer.transaction():
                await producer.send_offsets_to_transaction(offsets, "billing")
                for record in records:
                    await producer.send_and_wait("invoices", record.value)

        async def main():
            async with AIOKafkaProducer(transactional_id="billing") as producer:
                async with new_consumer() as consumer:
                    first, omitted, last = sorted([await consumer.getone() for _ in range(3)], key=lambda r: r.value)
                    await copy(producer, [first], after(first))
                    await copy(producer, [omitted, last], after(last) | stale_offsets)
                async with new_consumer() as consumer:
                    repeated = await consumer.getone()
                    await copy(producer, [repeated], after(repeated))

        async with AIOKafkaProducer() as shop:
            for number, partition in enumerate([0, 0, 1]):
                await shop.send_and_wait("orders", b"order-%d" % number, partition=partition)
        await sim.client("billing", main)
        await sim.verify(group="billing", input="orders", output="invoices", id="value", guarantee="exactly-once")

    with pytest.raises(CheckFailed, match="1 duplicate") as raised:
        test()
    for text in ("Its transaction commits with offsets for orders-1, but none for orders-0.", "every partition"):
        assert (text in str(raised.value)) == (not stale_offsets)
