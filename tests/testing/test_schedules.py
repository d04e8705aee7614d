"""A seeded test plays the schedules of `fencepost test`. Correct applications pass each, and broken ones fail."""

import asyncio
import re
from ast import literal_eval
from contextlib import nullcontext, suppress
from functools import cache

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.errors import KafkaError
from tests.testing.chosen_schedules import only
from tests.testing.pytest_messages import notes_of, warnings_of
from tests.testing.reported_bugs import after
from tests.testing.scheduled_bugs import CONFIG, GROUP, copier, counter, scheduled_test, transactional
from tests.testing.unguided_bugs import batches, bill

from fencepost import CheckFailed, Inconclusive, simulated
from fencepost.testing.random_faults.error_faults import leaderless_writes
from fencepost.testing.random_faults.hits import summary_text
from fencepost.testing.schedules.coverage import omission_warnings
from fencepost.testing.schedules.playback import WAIT_S_MAX
from fencepost.testing.schedules.selection import candidates
from fencepost.testing.schedules.steps import faults_of, strikes_broker

pytestmark = [pytest.mark.thorough, pytest.mark.filterwarnings("ignore::fencepost.PartialPass")]

SCHEDULES = [one for one in candidates(["invoices"], requested="all-retriable-errors") if not one.verify.inject]
BY_NAME = {schedule.name: schedule for schedule in SCHEDULES}
SCALES_OUT = {"scale_out": True}
SIMILAR_SCHEDULES = {"sigterm-writing", "sigkill-working", "write-errors", "commit-errors", "group-coordinator-loss"}
"""Their kinds of steps all occur in other schedules."""


def on_smallest_cluster(name):
    """Return the options for one schedule, with a single broker unless the schedule takes one down."""
    return only(name) | {"brokers": 3 if any(map(strikes_broker, faults_of(BY_NAME[name]))) else 1}


@cache
def correct_run(name):
    """Return the warnings and the summary of a correct application."""
    needs_transactions = {"transactions", "transactional-commits"} & set(BY_NAME[name].verify.needs)
    application, guarantee = (transactional, "exactly-once") if needs_transactions else (copier, "at-least-once")
    test = scheduled_test(application, guarantee=guarantee, **on_smallest_cluster(name))
    return warnings_of(test), summary_text(test.fencepost_setup.tallies[""].seeds.values())


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.extended) if name in SIMILAR_SCHEDULES else name for name in BY_NAME]
)
@pytest.mark.extended_except(
    r"\[(?!broker-gone-|all-retriable|intermittent|dropped-reads|leader-changes|rolling|txn-|sigterm-committing)"
)
def test_correct_application_passes_and_every_step_takes_effect(name):
    warnings, _ = correct_run(name)
    assert not warnings


@pytest.mark.parametrize(("name", "withholds"), [("retriable-errors", True), ("all-retriable-errors", False)])
def test_summary_says_how_to_get_the_withheld_errors(name, withholds):
    _, summary = correct_run(name)
    assert ("select the schedule all-retriable-errors" in summary) == withholds


def test_summary_names_the_errors_that_were_not_returned():
    _, summary = correct_run("retriable-errors")
    assert "COORDINATOR_LOAD_IN_PROGRESS to SyncGroup" in summary
    assert "NOT_LEADER_OR_FOLLOWER" not in summary
    assert "EndTxn" not in summary


@pytest.mark.parametrize(
    ("name", "bug", "harm"),
    [
        pytest.param("leader-loss", "acks=1", "lost", marks=pytest.mark.extended),
        ("lost-responses", "no idempotence", "duplicate"),
        ("write-errors-invoices", "ignores errors", "lost"),
        ("sigkill-writing", "commits first", "lost"),
        ("sigkill-after-commit", "commits first", "lost"),
        ("sigkill-working", "commits first", "lost"),
        ("sigterm-writing", "commits at shutdown", "lost"),
        ("sigterm-working", "commits at shutdown", "lost"),
        ("sigkill-committing", "", "duplicate"),
        pytest.param("sigterm-committing", "", "duplicate", marks=pytest.mark.extended),
        ("sigkill-after-write", "", "duplicate"),
        ("long-pause", "", "duplicate"),
        ("abortable-errors", "commits anyway", "lost"),
        ("broker-gone", "needs every broker", "stalled"),
        ("stale-generation", "stops after a failed commit", "stalled"),
        pytest.param("dropped-writes", "no idempotence", "duplicate", marks=pytest.mark.extended),
    ],
)
@pytest.mark.extended_except(r"\[(?!sigterm-writing|sigkill-working)")
def test_broken_application_fails(name, bug, harm):
    application = transactional if bug == "commits anyway" else copier
    guarantee = "exactly-once" if harm == "duplicate" else "at-least-once"
    with pytest.raises(CheckFailed) as found:
        scheduled_test(application, bug, guarantee=guarantee, **on_smallest_cluster(name))()
    assert harm in str(found.value).partition("\n")[0].lower()
    assert name in notes_of(found.value)


def retrying(attempts):
    async def main(_sim, _bug, _table):
        async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer(acks="all") as producer:
            async for order in consumer:
                for _ in range(attempts):
                    with suppress(KafkaError):
                        await producer.send_and_wait("invoices", order.value, order.key)
                        break
                    await asyncio.sleep(3)
                await consumer.commit()

    return main


def test_denial_outlasts_the_retries_of_an_output():
    with pytest.raises(CheckFailed, match="lost"):
        scheduled_test(retrying(9), brokers=1, **only("write-errors-invoices"))()


@pytest.mark.extended
def test_summary_says_that_the_application_outlasted_the_denial(capsys):
    scheduled_test(retrying(1000), brokers=1, seeds=2)()
    assert "Not checked: what the application does if writes stay denied for over 30 s." in capsys.readouterr().err


def beside_single_replica(application, bug="", **options):
    @simulated(topics={"orders": 2, "invoices": 2}, config=CONFIG, **options)
    async def test(sim):
        await sim.create_topic("audit", 3, replication_factor=1)
        await sim.feed("orders", [(f"order-{number}", "tea") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", application, args=[sim, bug, {}], restart=True))
        await sim.verify(group="billing", input="orders", output="invoices")
        service.cancel()

    return test


@pytest.mark.extended
def test_unused_topic_with_one_replica_prevents_no_schedule():
    assert not warnings_of(beside_single_replica(copier, **only("broker-gone")))
    with pytest.raises(CheckFailed, match="lost"):
        beside_single_replica(copier, "acks=1", **only("leader-loss"))()


@pytest.mark.extended
def test_broker_returns_if_the_application_begins_to_use_a_topic_with_one_replica():
    async def audits_late(_sim, _bug, _table):
        async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer(acks="all") as producer:
            async for orders in batches(consumer):
                for order in orders:
                    for partition in range(3 if order.key == b"order-20" else 0):
                        await producer.send_and_wait("audit", order.value, partition=partition)
                    await producer.send_and_wait("invoices", order.value, order.key)
                await consumer.commit()

    with pytest.raises(Inconclusive, match="a topic that the test uses has no more replicas"):
        beside_single_replica(audits_late, **only("broker-gone"))()


def dead_letter_test(invalid_numbers, ignored_errors=(), pause_s=0, *, attempts=1, acks="all", brokers=1, **options):
    is_in_background, retries = options.pop("is_in_background", False), []

    async def dead_letter(producer, order):
        for _ in range(attempts - 1):
            with suppress(KafkaError):
                return await producer.send_and_wait("dead", order.value, order.key)
            await asyncio.sleep(5)
        return await producer.send_and_wait("dead", order.value, order.key)

    async def try_dead_letter(producer, order):
        with suppress(KafkaError):
            await dead_letter(producer, order)

    async def main():
        async with (
            AIOKafkaConsumer("orders", **GROUP) as consumer,
            AIOKafkaProducer(acks="all") as producer,
            AIOKafkaProducer(acks=acks, enable_idempotence=acks == "all") as error_producer,
        ):
            async for orders in batches(consumer):
                for order in orders:
                    is_invalid = int(order.key.removeprefix(b"order-")) in invalid_numbers
                    if is_invalid and is_in_background:
                        retries.append(asyncio.create_task(try_dead_letter(error_producer, order)))
                    elif is_invalid:
                        with suppress(*ignored_errors):
                            await dead_letter(error_producer, order)
                            continue
                        await asyncio.sleep(pause_s)
                    else:
                        await producer.send_and_wait("invoices", order.value, order.key)
                await consumer.commit()

    @simulated(brokers, {"orders": 1, "invoices": 1, "dead": 1}, config=CONFIG, **options)
    async def test(sim):
        await sim.feed("orders", [(f"order-{number}", "{}") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", main, restart=True))
        await sim.verify(group="billing", input="orders", output="invoices", dead_letter="dead")
        service.cancel()

    return test


def test_dead_letter_must_be_stored_before_its_input_is_committed():
    assert not warnings_of(dead_letter_test([20], **only("write-errors-dead")))
    with pytest.raises(CheckFailed, match="lost"):
        dead_letter_test([20], [KafkaError], **only("write-errors-dead"))()


def test_restart_does_not_hide_an_input_that_is_skipped_after_a_pause():
    with pytest.raises(CheckFailed, match="lost"):
        dead_letter_test([20], [KafkaError], pause_s=120, **only("write-errors-dead"))()


@pytest.mark.extended
def test_denial_outlasts_the_retries_of_a_dead_letter():
    assert not warnings_of(dead_letter_test([20], attempts=6, **only("write-errors-dead")))
    with pytest.raises(CheckFailed, match="lost"):
        dead_letter_test([20], [KafkaError], attempts=6, **only("write-errors-dead"))()


@pytest.mark.extended
def test_denial_outlasts_retries_in_the_background():
    assert not warnings_of(dead_letter_test([20], attempts=100, is_in_background=True, **only("write-errors-dead")))
    with pytest.raises(CheckFailed, match="lost"):
        dead_letter_test([20], attempts=5, is_in_background=True, **only("write-errors-dead"))()


@pytest.mark.extended
def test_dead_letter_must_survive_the_loss_of_its_leader():
    assert not warnings_of(dead_letter_test([20], brokers=3, **only("leader-loss-dead")))
    with pytest.raises(CheckFailed, match="lost"):
        dead_letter_test([20], acks=1, brokers=3, **only("leader-loss-dead"))()


def test_leader_of_an_unused_dead_letter_topic_proves_nothing():
    with pytest.raises(Inconclusive, match="wrote no dead letter"):
        dead_letter_test([], acks=1, brokers=3, **only("leader-loss-dead"))()


def pausing_test(outputs, commit_every, *, skips):
    """Each output has a group, which keeps polling while its worker pauses after a failed write."""

    async def write(producer, topic, order):
        while True:
            try:
                return await producer.send_and_wait(topic, order.value, order.key)
            except KafkaError:
                await asyncio.sleep(120)
                if skips:
                    return None

    async def work(consumer, topic, queue):
        async with AIOKafkaProducer(acks="all") as producer:
            while order := await queue.get():
                await write(producer, topic, order)
                if (order.offset + 1) % commit_every == 0:
                    await consumer.commit({TopicPartition(order.topic, order.partition): order.offset + 1})

    async def copy_to(topic):
        queue = asyncio.Queue()
        async with AIOKafkaConsumer("orders", **GROUP | {"group_id": topic}) as consumer, asyncio.TaskGroup() as tasks:
            tasks.create_task(work(consumer, topic, queue))
            async for order in consumer:
                queue.put_nowait(order)

    async def main():
        await asyncio.gather(*map(copy_to, outputs))

    @simulated(1, dict.fromkeys(["orders", *outputs], 1), config=CONFIG, **only("write-errors-invoices"))
    async def test(sim):
        await sim.feed("orders", [(f"order-{number}", "{}") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", main, restart=True))
        await sim.verify(group="invoices", input="orders", output="invoices")
        service.cancel()

    return test


@pytest.mark.parametrize(
    ("outputs", "commit_every"),
    [(["invoices"], 1), (["invoices", "audit"], 1), (["invoices"], 20)],
    ids=["one-group", "two-groups", "no-commit-yet"],
)
@pytest.mark.extended
def test_restart_waits_for_the_commit_of_polled_input(outputs, commit_every):
    assert not warnings_of(pausing_test(outputs, commit_every, skips=False))
    with pytest.raises(CheckFailed, match="lost"):
        pausing_test(outputs, commit_every, skips=True)()


def test_restart_does_not_wait_for_the_commit_of_a_lookup_topic():
    async def main():
        async with AIOKafkaConsumer("orders", "prices", **GROUP) as consumer, AIOKafkaProducer(acks="all") as producer:
            async for record in consumer:
                while record.topic == "orders":
                    with suppress(KafkaError):
                        await bill(producer, record)
                        await consumer.commit({TopicPartition("orders", 0): record.offset + 1})
                        break
                    await asyncio.sleep(1)

    @simulated(1, {"orders": 1, "prices": 1, "invoices": 1}, config=CONFIG, **only("write-errors-invoices"))
    async def test(sim):
        async with AIOKafkaProducer(acks="all") as producer:
            await producer.send_and_wait("prices", b"1")
        await sim.feed("orders", [(f"order-{number}", "{}") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", main, restart=True))
        await asyncio.wait_for(sim.verify(group="billing", input="orders", output="invoices"), WAIT_S_MAX)
        service.cancel()

    assert not warnings_of(test)


@pytest.mark.extended
def test_valid_input_needs_no_dead_letter_unless_that_schedule_is_listed():
    test = dead_letter_test([], faults=["fail", "stop"])
    test(fencepost_seed=1)
    seeds = test.fencepost_setup.tallies[""].seeds
    planned = seeds[1]["coverage"]["seeds"]
    assert not list(omission_warnings(seeds[1]["coverage"], len(planned) - 1))
    assert not warnings_of(lambda: test(fencepost_seed=planned["write-errors-dead"]))
    assert "incomplete: write-errors-dead (the application wrote no dead letter" in summary_text(seeds.values())
    with pytest.raises(Inconclusive, match="wrote no dead letter"):
        dead_letter_test([], **only("write-errors-dead"))()


def test_error_that_ends_aiokafkas_consumer_is_returned_only_on_request():
    assert "all-retriable-errors" not in {schedule.name for schedule in candidates(["invoices"])}
    scheduled_test(copier, client={"restart": False}, brokers=1, **only("retriable-errors"))()
    with pytest.raises(CheckFailed, match="COORDINATOR_LOAD_IN_PROGRESS from SyncGroup"):
        scheduled_test(copier, client={"restart": False}, brokers=1, **only("all-retriable-errors"))()


def stale_cache_test(client, bug="stale cache", **options):
    return scheduled_test(counter, bug, client=client, brokers=1, **{"faults": ["stop", "pause"], "seeds": 2} | options)


@pytest.mark.extended
def test_stale_cache_fails_and_the_printed_schedule_repeats_that():
    with pytest.raises(AssertionError, match="wrong count") as found:
        stale_cache_test(SCALES_OUT)()
    faults = literal_eval(re.search(r"faults=(\[.*)", notes_of(found.value))[1])
    assert faults == [{"schedule": "second-instance"}]
    with pytest.raises(AssertionError, match="wrong count"):
        stale_cache_test({}, faults=faults)(fencepost_seed=2)
    stale_cache_test({}, bug="", faults=faults)(fencepost_seed=2)


def test_failure_with_a_second_instance_is_inconclusive_until_the_test_says_whether_one_can_run(capsys):
    with pytest.raises(Inconclusive, match=r"failed when a second instance.*wrong count"):
        stale_cache_test({})()
    assert "instance" not in warnings_of(stale_cache_test({}, bug=""))
    assert "instance" not in warnings_of(stale_cache_test({"scale_out": False}))
    assert "cannot run: second-instance (sim.client has scale_out=False)" in capsys.readouterr().err


def test_too_few_seeds_name_the_omitted_schedules_and_enough_play_all(capsys):
    def test(seeds):
        return scheduled_test(counter, brokers=1, faults=["kill"], seeds=seeds)

    assert "omitted" not in warnings_of(test(2))
    summary = capsys.readouterr().err
    assert re.search(r"^  1 of \d+ schedules played in full", summary, re.MULTILINE)
    assert "txn-coordinator-loss (the service uses no transactions)" in summary
    text = warnings_of(scheduled_test(counter, brokers=1, faults=["clients"], seeds=2))
    assert "omitted: long-pause and sigkill-working. They need seeds=4" in text


@pytest.mark.parametrize(
    ("application", "name", "options", "reason"),
    [
        (copier, "abortable-errors", {}, "commits no offsets in transactions"),
        (copier, "broker-gone", {}, "no more replicas than min.insync.replicas"),
        (copier, "write-errors-invoice", {}, "Check its name"),
        (copier, "sigkill-writing", {"orders": 1}, "the input ran out"),
        (transactional, "second-instance", {}, "share one transactional_id"),
    ],
)
def test_listed_schedule_that_is_not_played_is_inconclusive(application, name, options, reason):
    with pytest.raises(Inconclusive, match=reason):
        scheduled_test(application, brokers=1, **only(name), **options)()


@pytest.mark.parametrize(
    ("faults", "message"),
    [
        ([{"schedule": "long-paws"}], "It has leader-loss"),
        ([{"schedule": "long-pause", "for": "1s"}], "Remove the other keys"),
        ([{"schedule": "long-pause"}, {"schedule": "leader-loss"}], "a run plays one schedule"),
    ],
)
def test_invalid_schedule_is_rejected(faults, message):
    with pytest.raises(ValueError, match=message):
        simulated(faults=faults)


def test_broker_returns_after_the_verdict():
    @simulated(topics={"orders": 2}, config=CONFIG, **only("broker-gone"))
    async def test(sim):
        await sim.feed("orders", [f"order-{number}" for number in range(40)])
        service = asyncio.create_task(sim.client("billing", counter, args=[sim, "", {}]))
        await sim.finish_input()
        assert not sim.is_true("isr-full")
        await sim.verify(group="billing", input="orders")
        assert sim.is_true("isr-full")
        service.cancel()

    test()


@pytest.mark.parametrize("partitions", [1, 6])
@pytest.mark.extended_except("6")
def test_leader_loss_finds_the_leader_of_the_next_write(partitions):
    topics = {"orders": partitions, "invoices": partitions}
    with pytest.raises(CheckFailed, match="lost"):
        scheduled_test(copier, "acks=1", topics=topics, **only("leader-loss"))()


@pytest.mark.parametrize("goal", [{}, {"output": "invoices"}, None])
@pytest.mark.parametrize("order_of_work", [list, reversed])
@pytest.mark.extended_except("reversed|goal1")
def test_commits_that_go_backwards_warn(order_of_work, goal):
    @simulated(1, {"orders": 1, "invoices": 1}, seeds=1, config=CONFIG)
    async def test(sim):
        async def main():
            async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer() as producer:
                async for orders in batches(consumer):
                    for order in order_of_work(orders):
                        await bill(producer, order)
                        sim.processed(order)
                        await consumer.commit(after(order))
                    await consumer.commit()

        await sim.feed("orders", [(f"order-{number}", "tea") for number in range(12)])
        service = asyncio.create_task(sim.client("billing", main))
        if goal is None:
            await sim.finish_input()
        else:
            await sim.verify(group="billing", input="orders", **goal)
        service.cancel()

    assert warnings_of(test).count("went backwards: in generation 1") == (order_of_work is reversed)


def test_failure_that_0_7_0_printed_repeats():
    faults = [{"pause": "billing", "for": "14s", "on": "poll 1 of billing"}]
    with pytest.raises(CheckFailed, match=r"10 duplicates: orders-0 offset 0 \(ID order-0\)"):
        scheduled_test(copier, guarantee="exactly-once", faults=faults)(fencepost_seed=1)


async def expects_consecutive_offsets(_sim, _bug, _table):
    expected = {}
    async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer() as producer:
        async for order in consumer:
            if expected.get(order.partition, order.offset) == order.offset:
                await bill(producer, order)
                expected[order.partition] = order.offset + 1
                await consumer.commit(after(order))


def seed_with_gaps(test):
    test(fencepost_seed=1)
    return test.fencepost_setup.tallies[""].seeds[1]["coverage"]["seeds"]["input-gaps"]


def test_goal_that_gaps_in_offsets_break_is_a_failure():
    test = scheduled_test(expects_consecutive_offsets, brokers=1)
    seed = seed_with_gaps(test)
    with pytest.raises(CheckFailed):
        test(fencepost_seed=seed)


def test_own_assertion_about_offsets_does_not_fail_a_correct_application():
    @simulated(1, {"orders": 1, "invoices": 1}, config=CONFIG, faults="random")
    async def test(sim):
        await sim.feed("orders", [(f"order-{number}", "tea") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", retrying(1000), args=[sim, "", {}], restart=True))
        await sim.verify(group="billing", input="orders", output="invoices")
        service.cancel()
        assert sim.is_true("hw(orders-0) == 40")

    seed = seed_with_gaps(test)
    test(fencepost_seed=seed)
    played = test.fencepost_setup.tallies[""].seeds[seed]["coverage"]["played"]
    assert played == {"input-gaps": "the test asserts on end offsets"}


@pytest.mark.parametrize("drops_after_gap", [False, True])
@pytest.mark.extended_except("True")
def test_own_assertion_that_only_gaps_between_records_break_is_no_pass(drops_after_gap):
    async def store(rows):
        async with AIOKafkaConsumer("orders", **GROUP) as consumer:
            async for order in consumer:
                if order.offset == len(rows) or not drops_after_gap:
                    rows.add(order.key)
                await consumer.commit(after(order))

    @simulated(1, {"orders": 1}, config=CONFIG, faults="random")
    async def test(sim):
        rows = set()
        await sim.feed("orders", [(f"order-{number}", "tea") for number in range(40)])
        service = asyncio.create_task(sim.client("billing", store, args=[rows], restart=True))
        await sim.finish_input()
        await asyncio.sleep(10)
        service.cancel()
        assert len(rows) == 40
        assert sim.is_true("hw(orders-0) == 40")

    seed = seed_with_gaps(test)
    with pytest.raises(Inconclusive, match="offsets had gaps") if drops_after_gap else nullcontext():
        test(fencepost_seed=seed)


async def skips_a_partition_whose_leader_is_gone(sim, _bug, _table):
    async with AIOKafkaConsumer("orders", **GROUP) as consumer, AIOKafkaProducer(acks="all") as producer:
        started_with_all_brokers = sim.is_true("isr-full")
        async for order in consumer:
            is_stuck = order.partition == 0 and started_with_all_brokers and not sim.is_true("isr-full")
            if not is_stuck:
                await bill(producer, order)
                await consumer.commit(after(order))


def test_no_restart_rescues_an_application_while_a_broker_is_gone():
    with pytest.raises(CheckFailed):
        scheduled_test(skips_a_partition_whose_leader_is_gone, **only("broker-gone"))()


async def finishes_transactions_before_a_rebalance(_sim, _bug, _table):
    working = asyncio.Lock()

    class Listener(ConsumerRebalanceListener):
        async def on_partitions_revoked(self, revoked):
            async with working:
                pass

        def on_partitions_assigned(self, assigned):
            pass

    async with AIOKafkaProducer(transactional_id="billing") as producer, AIOKafkaConsumer(**GROUP) as consumer:
        consumer.subscribe(["orders"], listener=Listener())
        async for orders in batches(consumer):
            async with working, producer.transaction():
                for order in orders:
                    await bill(producer, order)
                await producer.send_offsets_to_transaction(after(*orders), "billing")


@pytest.mark.extended
def test_transaction_that_outlasts_a_rebalance_repeats_its_input():
    """aiokafka rejoins in the background and rewinds. Its commit has no generation, so no broker can reject it."""
    faults = [{"schedule": "long-pause"}, leaderless_writes("billing") | {"for": "12s", "on": "send 12 of billing"}]
    options = {"brokers": 1, "guarantee": "exactly-once", "faults": faults, "seeds": 1}
    with pytest.raises(CheckFailed, match="before its partitions are revoked"):
        scheduled_test(transactional, **options)()
    scheduled_test(finishes_transactions_before_a_rebalance, **options)()
