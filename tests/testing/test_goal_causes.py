"""`verify` gives the verdict and the cause code of `fencepost test`.

The first applications have the mistakes of the bundled services, and must fail as their recorded runs do. The others
name the GitHub issue whose mistake they take over, mostly from another client library. Their expected causes are
model-labelled.
"""

import asyncio
import json
import signal
from contextlib import nullcontext, suppress

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import KafkaConnectionError, KafkaError
from tests.service.suite.recorded_runs import RUNS
from tests.testing.consumer_config import CONFIG
from tests.testing.reported_bugs import FIRST, Shop, after, polls, source

from fencepost import CheckFailed, Inconclusive, simulated

CONSUMER = {
    "group_id": "billing",
    "auto_offset_reset": "earliest",
    "enable_auto_commit": False,
    "session_timeout_ms": 2000,
    "heartbeat_interval_ms": 200,
}
APPLICATIONS = {}


COMPARED_RUNS = set()


def application(kind, code, partitions=1, brokers=1, **goal):
    def register(run):
        APPLICATIONS[run.__name__] = run, (kind, code), partitions, brokers, goal
        return run

    return register


def bundled(name, kind="", **options):
    """Register the twin of a bundled service. test_recorded_runs.py shows that `fencepost test` has its finding."""
    COMPARED_RUNS.add(name)
    recorded_kind, code = RUNS[name].finding
    return application(kind or recorded_kind, code, **options)


async def write(producer, record):
    await producer.send_and_wait("invoices", record.value, record.key)


async def reject_next_write(shop):
    await shop.sim.fail("brokers", apis=["Produce"], topics=["invoices"], error="UNKNOWN_SERVER_ERROR", count=1)


async def second_member_joins(shop):
    async with shop.clients():
        await asyncio.sleep(1)


@bundled("read-uncommitted")
async def reads_uncommitted(shop):
    async with AIOKafkaProducer(bootstrap_servers=shop.sim.bootstrap, transactional_id="shop") as producer:
        await producer.begin_transaction()
        await producer.send_and_wait("orders", b"aborted")
        await producer.abort_transaction()
    await shop.feed()
    async with shop.clients(isolation_level="read_committed" if shop.is_fixed else "read_uncommitted") as clients:
        async for records in polls(clients[0]):
            for record in records:
                await write(clients[1], record)
            await clients[0].commit()


@bundled("swallow-abort")
async def swallows_an_abort(shop):
    await shop.feed()
    async with shop.clients(producer={"transactional_id": "billing"}) as (consumer, producer):
        async for records in polls(consumer, 2):
            await producer.begin_transaction()
            for record in records:
                await write(producer, record)
            await producer.send_offsets_to_transaction(after(*records), "billing")
            if shop.once("abort"):
                await producer.abort_transaction()
                if shop.is_fixed:
                    consumer.seek(FIRST, 0)
            else:
                await producer.commit_transaction()


async def copy(shop, delay_s=0, **options):
    async with shop.clients(**options) as (consumer, producer):
        while True:
            for record in (await consumer.getmany(timeout_ms=500)).get(FIRST, []):
                await asyncio.sleep(delay_s)
                await write(producer, record)
                if not options.get("enable_auto_commit"):
                    with suppress(KafkaError):
                        await consumer.commit(after(record))


@bundled("acks-1", brokers=3)
async def produces_with_acks_1(shop):
    async def main():
        async with shop.clients(producer={"acks": "all" if shop.is_fixed else 1}) as (consumer, producer):
            async for records in polls(consumer):
                for record in records:
                    await asyncio.sleep(0.2)
                    await write(producer, record)
                await consumer.commit()

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("hw(invoices-0) == 4")
    await shop.sim.hold("leader(invoices-0) -> followers(invoices-0)", for_="1s")
    await asyncio.sleep(0.5)
    await shop.sim.kill("leader(invoices-0)", for_="5s")


@bundled("auto-commit")
async def commits_automatically(shop):
    await shop.feed()
    shop.start("billing", lambda: copy(shop, 0.3, enable_auto_commit=not shop.is_fixed))
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.kill("billing", for_="100ms")


@bundled("reset-latest", "lost")  # input that a test writes itself is always required
async def starts_at_the_latest_offset(shop):
    await shop.feed(range(4))
    shop.start("billing", lambda: copy(shop, auto_offset_reset="earliest" if shop.is_fixed else "latest"))
    await asyncio.sleep(2)
    await shop.feed(range(4, 8))


@bundled("no-idempotence")
async def is_not_idempotent(shop):
    await shop.feed()
    producer = {"enable_idempotence": shop.is_fixed, "acks": "all", "request_timeout_ms": 500}
    shop.start("billing", lambda: copy(shop, 0.2, producer=producer))
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.lose_reply("brokers", apis=["Produce"], count=1)


@bundled("ignore-delivery-errors")
async def ignores_delivery_errors(shop):
    await shop.feed()
    await reject_next_write(shop)
    async with shop.clients() as (consumer, producer):
        async for records in polls(consumer, 2):
            sends = [await producer.send("invoices", record.value, record.key) for record in records]
            results = await asyncio.gather(*sends, return_exceptions=True)
            if shop.is_fixed and any(isinstance(result, KafkaError) for result in results):
                consumer.seek(FIRST, records[0].offset)
            else:
                await consumer.commit()


@bundled("no-flush")
async def commits_on_shutdown_without_a_flush(shop):
    async def main():
        stopping = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopping.set)
        async with shop.clients() as (consumer, producer):
            while not stopping.is_set():
                for record in (await consumer.getmany(timeout_ms=500)).get(FIRST, []):
                    if shop.is_fixed or not stopping.is_set():
                        await asyncio.sleep(0.3)
                        await write(producer, record)
                await consumer.commit()

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.restart("billing")


@bundled("one-bootstrap", brokers=3)
async def knows_one_bootstrap_server(shop):
    async def main():
        servers = shop.sim.bootstrap if shop.is_fixed else shop.sim.bootstrap.split(",")[0]
        while True:
            consumer = AIOKafkaConsumer("orders", bootstrap_servers=servers, **CONSUMER)
            producer = AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True)
            try:
                async with consumer, producer:
                    async for record in consumer:
                        await asyncio.sleep(0.2)
                        await write(producer, record)
                        await consumer.commit(after(record))
            except KafkaConnectionError:
                await consumer.stop()
                await producer.stop()
                await asyncio.sleep(1)

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.kill("billing", for_="5s")
    await shop.sim.kill("b1")


@bundled("offsets-outside")
async def commits_its_offsets_outside_the_transaction(shop):
    async def main():
        options = {"producer": {"transactional_id": "billing"}, "isolation_level": "read_committed"}
        async with shop.clients(**options) as (consumer, producer):
            async for record in consumer:
                async with producer.transaction():
                    await write(producer, record)
                    if shop.is_fixed:
                        await producer.send_offsets_to_transaction(after(record), "billing")
                await asyncio.sleep(0.5)
                if not shop.is_fixed:
                    await consumer.commit(after(record))

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 4")
    await asyncio.sleep(0.2)
    await shop.sim.kill("billing", for_="100ms")


@bundled("join-in-memory")
async def keeps_the_first_of_a_pair_in_memory(shop):
    """Both sides of this join are in one topic, and each gets an output once the pair is complete."""
    stored = []

    async def main():
        waiting = stored if shop.is_fixed else []
        async with shop.clients() as (consumer, producer):
            async for record in consumer:
                waiting.append(record)
                while record.offset % 2 and waiting:
                    await write(producer, waiting.pop(0))
                await consumer.commit(after(record))

    await shop.feed(range(3))
    shop.start("billing", main)
    await asyncio.sleep(2)
    await shop.sim.kill("billing", for_="100ms")
    await shop.feed(range(3, 8))


@bundled("streams-at-least-once", totals={"output": "count"}, guarantee="exactly-once")
async def stores_its_count_before_its_offsets(shop):
    counts = {"written": 0}

    async def main():
        async with shop.clients() as (consumer, producer):
            async for record in consumer:
                counts["written"] = record.offset + 1 if shop.is_fixed else counts["written"] + 1
                await producer.send_and_wait("invoices", json.dumps({"count": counts["written"]}).encode())
                await asyncio.sleep(0.5)
                await consumer.commit(after(record))

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.kill("billing", for_="100ms")


@application("lost", "dropped-on-revoke")
async def commits_a_batch_that_it_drops_on_revocation(shop):
    """redpanda-data/connect#4009"""
    queue = []

    async def on_revoked(consumer, _):
        queue.clear()
        if not shop.is_fixed:
            await consumer.commit()

    async def main():
        async with shop.clients(on_revoked) as (consumer, producer):
            while True:
                for records in (await consumer.getmany(timeout_ms=300)).values():
                    queue.extend(records)
                if queue:
                    await write(producer, record := queue.pop(0))
                    with suppress(KafkaError):
                        await consumer.commit(after(record))

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 2")
    await second_member_joins(shop)


@application("lost", "not-processed")
async def commits_although_its_handler_failed(shop):
    """mateusjunges/laravel-kafka#394. No event shows the handler's error."""
    await shop.feed()
    async with shop.clients() as (consumer, producer):
        async for (record,) in polls(consumer, 1):
            if record.offset != 3 or not shop.once("error"):
                await write(producer, record)
            elif shop.is_fixed:
                consumer.seek(FIRST, record.offset)
                continue
            await consumer.commit()


@application("duplicated", "reprocessed", partitions=2)
async def commits_only_the_last_partition_of_a_batch(shop):
    """ordermentum/steveo#1054"""
    await shop.feed()
    for _ in range(2):
        async with shop.clients() as (consumer, producer):
            async for records in polls(consumer):
                for record in records:
                    await write(producer, record)
                await consumer.commit(after(*records) if shop.is_fixed else after(records[-1]))


@application("lost", "committed-offset")
async def commits_one_more_after_an_empty_poll(shop):
    """weiboad/kafka-php#188. The skipped record is never fetched."""

    async def main():
        async with shop.clients() as (consumer, producer):
            while True:
                records = (await consumer.getmany(timeout_ms=500)).get(FIRST, [])
                for record in records:
                    await write(producer, record)
                if consumer.assignment():
                    await consumer.commit({FIRST: await consumer.position(FIRST) + (not records and not shop.is_fixed)})

    await shop.feed(range(4))
    shop.start("billing", main)
    await asyncio.sleep(3)
    await shop.sim.stop("billing", for_="1s")
    await shop.feed(range(4, 8))


@application("lost", "commit-on-shutdown")
async def commits_past_unfinished_sends_on_shutdown(shop):
    """akka/alpakka-kafka#1242"""

    async def main():
        async with shop.clients() as (consumer, producer):
            try:
                while True:
                    for record in (await consumer.getmany(timeout_ms=500)).get(FIRST, []):
                        await asyncio.sleep(0.3)
                        await write(producer, record)
                        await consumer.commit(after(record))
            finally:
                if not shop.is_fixed:
                    await consumer.commit()

    await shop.feed()
    shop.start("billing", main)
    await shop.sim.wait("leo(invoices-0) == 2")
    await shop.sim.restart("billing")


@application("lost", "skipped-on-redelivery")
async def marks_an_input_as_seen_before_its_write(shop):
    """apache/pulsar#5218"""
    await shop.feed()
    await reject_next_write(shop)
    seen = set()
    async with shop.clients() as (consumer, producer):
        async for (record,) in polls(consumer, 1):
            try:
                if record.value not in seen:
                    seen.update(() if shop.is_fixed else [record.value])
                    await write(producer, record)
                await consumer.commit()
            except KafkaError:
                consumer.seek(source(record), record.offset)


@application("duplicated", "resend")
async def sends_again_after_its_own_timeout(shop):
    """pragmaticalabs/pragmatica#1237"""
    await shop.feed()
    async with shop.clients(producer={"enable_idempotence": True}) as (consumer, producer):
        async for (record,) in polls(consumer, 1):
            if record.offset == 3:
                await shop.sim.slow("brokers -> app", apis=["Produce"], latency="2s", for_="1s")
            try:
                await asyncio.wait_for(write(producer, record), None if shop.is_fixed else 1)
            except TimeoutError:
                await write(producer, record)
            await consumer.commit()


@application("stall", "paused")
async def stays_paused_after_a_rebalance(shop):
    """reactor/reactor-kafka#259"""

    async def on_assigned(consumer, assigned):
        if not shop.once("assignment") and not shop.is_fixed:
            consumer.pause(*assigned)

    async def main():
        async with shop.clients(on_assigned=on_assigned) as (consumer, producer):
            async for record in consumer:
                await write(producer, record)
                await consumer.commit()

    await shop.feed(range(4))
    shop.start("billing", main)
    await asyncio.sleep(2)
    await second_member_joins(shop)
    await shop.feed(range(4, 8))


@application("duplicated", "reprocessed")
async def commits_to_the_wrong_topic(shop):
    """allegro/hermes#446. aiokafka rejects such a commit, so it is left out."""
    await shop.feed()
    for _ in range(2):
        async with shop.clients() as (consumer, producer):
            async for records in polls(consumer):
                for record in records:
                    await write(producer, record)
                if shop.is_fixed:
                    await consumer.commit()


@application("lost", "delivery-error")
async def logs_a_failed_send(shop):
    """PostHog/posthog#6881"""
    await shop.feed()
    await reject_next_write(shop)
    async with shop.clients() as (consumer, producer):
        async for (record,) in polls(consumer, 1):
            try:
                await write(producer, record)
            except KafkaError:
                if shop.is_fixed:
                    await write(producer, record)
            await consumer.commit()


@application("duplicated", "reprocessed")
async def retries_an_old_commit_on_revocation(shop):
    """spring-projects/spring-kafka#3186"""
    unconfirmed = {}

    async def on_revoked(consumer, _):
        if unconfirmed:
            await consumer.commit(dict(unconfirmed))
            unconfirmed.clear()

    async def main():
        async with shop.clients(on_revoked) as (consumer, producer):
            async for record in consumer:
                await write(producer, record)
                try:
                    await consumer.commit(after(record))
                except KafkaError:
                    unconfirmed.update(after(record))
                else:
                    if shop.is_fixed:
                        unconfirmed.clear()

    await shop.feed()
    await shop.sim.fail("brokers", apis=["OffsetCommit"], error="UNKNOWN_SERVER_ERROR", count=1)
    shop.start("billing", main)
    await asyncio.sleep(3)
    await second_member_joins(shop)
    await asyncio.sleep(3)


def failures(name, is_fixed):
    """Return the kind and the cause of each finding that fails the goal."""
    run, (kind, _), partitions, brokers, keys = APPLICATIONS[name]

    @simulated(brokers, {"orders": partitions, "invoices": 1}, seeds=1, profile="fast", config=CONFIG)
    async def test(sim):
        await run(Shop(sim, partitions, is_fixed))
        guarantee = "exactly-once" if kind == "duplicated" else "at-least-once"
        goal = {"group": "billing", "input": "orders", "output": "invoices", "id": "value", "guarantee": guarantee}
        await sim.verify(**goal | keys, timeout="15s")

    try:
        test()
    except CheckFailed as error:
        findings = (finding for finding in error.result["findings"] if finding["severity"] == "fail")
        return [(finding["kind"], finding["cause"]["code"]) for finding in findings]
    return None


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
@pytest.mark.parametrize("name", APPLICATIONS)
@pytest.mark.extended_except(r"\[(?!.*(last_partition|old_commit|logs_a|acks_1))")
def test_application_fails_for_its_cause_until_it_is_fixed(name):
    # These meet their goal once they are fixed, but their state outlives a kill in a closure.
    has_state = name in ("keeps_the_first_of_a_pair_in_memory", "stores_its_count_before_its_offsets")
    with pytest.raises(Inconclusive, match="may rest on memory") if has_state else nullcontext():
        assert failures(name, is_fixed=True) is None
    assert failures(name, is_fixed=False) == [APPLICATIONS[name][1]]


def test_every_bundled_mistake_between_topics_has_a_twin():
    """A goal needs an input topic and output topics, so it cannot check a feed, a data store or a plain producer."""
    between_topics = {name for name, run in RUNS.items() if "--input" in run.arguments and "--output " in run.arguments}
    assert {name for name in between_topics if RUNS[name].finding} == COMPARED_RUNS
