"""`verify` tells broken applications from their correct twins, and does not pass on what it cannot match."""

import asyncio
import warnings

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from tests.testing.billing_application import (
    BILLING,
    EXACTLY,
    GOAL,
    INVOICES,
    TOPICS,
    billing,
    feed,
    invoice,
    once,
    outcome,
)

from fencepost import LabError, PartialPass
from fencepost.testing.expectations import GoalKeys
from fencepost.testing.goals import in_simulation
from fencepost.testing.goals.goal import Goal, read_goal

TOTAL = {"output": "invoices", "totals": {"key": "key", "add": "price", "output": "sum"}}
LATEST = {"output": "invoices", "latest": {"key": "key", "fields": "order"}}
DEAD = INVOICES | {"dead_letter": "dead"}
PRICED = INVOICES | {"require": {"equal": "price"}}
CASES = {
    "copies": (invoice, INVOICES | EXACTLY, {}, "passed", ""),
    "drops-one": (lambda n: invoice(n) * (n != 2), INVOICES, {}, "CheckFailed", "1 record lost: orders-0 offset 2"),
    "drops-all": (lambda _: [], INVOICES, {}, "CheckFailed: The goal is not met", "4 records lost"),
    "may-drop": (lambda n: invoice(n) * (n != 2), INVOICES | {"guarantee": "at-most-once"}, {}, "passed", ""),
    "may-not-drop-all": (lambda _: [], INVOICES | {"guarantee": "at-most-once"}, {}, "Inconclusive", "nothing has"),
    "starts-late": (invoice, INVOICES, {"auto_offset_reset": "latest"}, "CheckFailed", "looked up the latest offset"),
    "repeats": (lambda n: invoice(n) * 2, INVOICES | EXACTLY, {}, "CheckFailed", "4 duplicates"),
    "may-repeat": (lambda n: invoice(n) * 2, INVOICES, {}, "passed", ""),
    "invents": (lambda n: invoice(n) + invoice(9), INVOICES, {}, "CheckFailed", "4 phantom records"),
    "reverses": (lambda n: invoice(3 - n), INVOICES | {"ordered": True}, {}, "CheckFailed", "out of order"),
    "never-commits": (invoice, INVOICES | EXACTLY, {"commits": False}, "Inconclusive", "has not committed"),
    "has-no-group": (invoice, INVOICES | {"group": ""}, {"commits": False, "group_id": None}, "passed", ""),
    "filters": (lambda n: invoice(n) * (n != 2), INVOICES | {"ignore": {"order": 2}}, {}, "passed", ""),
    "fails-to-filter": (invoice, INVOICES | {"ignore": {"order": 2}}, {}, "CheckFailed", "unexpected output"),
    "one-dead-letter": (lambda n: invoice(n, "invoices" if n else "dead"), DEAD, {}, "passed", ""),
    "only-dead-letters": (lambda n: invoice(n, "dead"), DEAD, {}, "Inconclusive", "nothing has reached invoices"),
    "sums": (lambda n: [("invoices", {"sum": 5 * n + 5})], TOTAL, {}, "passed", ""),
    "sums-wrongly": (lambda n: [("invoices", {"sum": 5 * n})], TOTAL, {}, "CheckFailed", "add up to 20"),
    "keeps-latest": (invoice, LATEST, {}, "passed", ""),
    "keeps-stale": (lambda n: invoice(min(n, 2)), LATEST, {}, "CheckFailed", "wrong final value"),
    "id-in-text": (
        lambda n: [("invoices", f"invoice {n}")],
        INVOICES | {"output_id": "value", "id_pattern": r"\d+"},
        {},
        "passed",
        "",
    ),
    "batches": (
        lambda n: [("invoices", {"ids": [n - 1, n]})] * (n % 2),
        INVOICES | {"output_id": "ids"},
        {},
        "passed",
        "",
    ),
    "mentions-one": (
        lambda n: [("invoices", {"previous": f"#{n - 1}", "order": f"#{n}"})] * (n != 1),
        INVOICES | {"output_id": "value", "id_pattern": r"-?\d+"},
        {},
        "CheckFailed",
        "1 record lost: orders-0 offset 1",
    ),
    "shared-id": (invoice, {"output": "invoices"}, {}, "Inconclusive", "have the same ID in key"),
    "shared-id-of-firsts": (invoice, {"output": "invoices", "first_per": "order"}, {}, "Inconclusive", "same ID"),
    "second-output": (
        invoice,
        INVOICES | LATEST | {"output": ["invoices", "dead"]},
        {},
        "CheckFailed",
        "4 records lost",
    ),
    "enriches": (lambda n: [("invoices", {"order": n, "price": 5})], PRICED, {}, "passed", ""),
    "writes-null": (
        lambda n: [("invoices", {"order": n, "price": 5 if n else None})],
        PRICED,
        {},
        "CheckFailed",
        "price",
    ),
    "misspelled-field": (invoice, INVOICES | {"require": {"equal": "prise"}}, {}, "Inconclusive", "no input has it"),
    "missing-id": (invoice, INVOICES | {"id": "number"}, {}, "Inconclusive", "has no ID in number"),
    "wrong-output-id": (invoice, INVOICES | {"output_id": "key"}, {}, "Inconclusive", "Set output_id"),
    "keeps-repeat": (invoice, INVOICES | EXACTLY | {"first_per": "order"}, {"numbers": [1, 1]}, "CheckFailed", "1 dup"),
    "no-input": (invoice, INVOICES, {"numbers": []}, "Inconclusive", "no record to orders"),
    "wrong-group": (invoice, INVOICES | {"group": "biling"}, {}, "Inconclusive", "did you mean"),
    "reports": (lambda _: [None], EXACTLY | {"ordered": True}, {}, "passed", ""),
    "reports-none": (lambda _: [], {}, {}, "Inconclusive", "cluster.processed"),
    "reports-some": (lambda n: [None] * (n < 3), {}, {"commits": False}, "CheckFailed", "1 of 4 records unfinished"),
    "reports-twice": (lambda _: [None, None], EXACTLY, {}, "CheckFailed", "worked-at-most-once"),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", CASES)
def test_verdict(name):
    handle, goal, options, verdict, reason = CASES[name]
    text = outcome(billing, handle=handle, goal=goal, **options)
    assert text.startswith(verdict), text
    assert reason in text


def test_total_of_a_consumer_without_a_group_must_include_the_input_that_it_never_fetched():
    @once
    async def test(sim):
        await feed(sim, [0])
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, auto_offset_reset="earliest") as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer,
        ):
            await producer.send_and_wait("invoices", b'{"sum": 5}', key=(await consumer.getone()).key)
        await feed(sim, [1])
        await sim.verify(**GOAL | TOTAL | {"group": ""}, timeout="500ms")

    assert outcome(test).startswith("CheckFailed: The goal is not met. stalled")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("dead_letters", "expected"),
    [(2, "passed"), (3, "Inconclusive: The goal is undecided: the last inputs"), (12, "not met. did not recover")],
)
def test_dead_letters_after_the_faults_are_no_recovery(dead_letters, expected):
    @once
    async def test(sim):
        await feed(sim, [0])
        await sim.slow("app -> brokers", latency="1ms", for_="100ms", optional=True)
        await asyncio.sleep(1)
        await feed(sim, range(1, 1 + dead_letters))
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer,
        ):
            for number in range(1 + dead_letters):
                await producer.send_and_wait("dead" if number else "invoices", (await consumer.getone()).value)
            await consumer.commit()
        await sim.verify(**GOAL | DEAD, timeout="500ms")

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        assert expected in outcome(test)
    assert not [warning for warning in caught if warning.category is PartialPass]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("has_fault", "dead_letters", "expected"),
    [(True, 3, "still works"), (False, 12, "still works"), (False, 3, "passed")],
)
@pytest.mark.filterwarnings("ignore::fencepost.PartialPass")
def test_backlog_that_ends_in_dead_letters_is_no_pass(has_fault, dead_letters, expected):
    @once
    async def test(sim):
        await feed(sim, range(2 + dead_letters))
        if has_fault:
            await sim.slow("app -> brokers", latency="1ms", for_="100ms", optional=True)
            await asyncio.sleep(1)
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer,
        ):
            for number in range(2 + dead_letters):
                await producer.send_and_wait("invoices" if number < 2 else "dead", (await consumer.getone()).value)
            await consumer.commit()
        await sim.verify(**GOAL | DEAD, timeout="500ms")

    assert expected in outcome(test)


def test_goal_replays_the_trace_once_however_long_it_waits(monkeypatch):
    replays = []
    real = in_simulation.evaluate_trace
    monkeypatch.setattr(in_simulation, "evaluate_trace", lambda *args, **keys: replays.append(1) or real(*args, **keys))
    assert "1 record lost" in outcome(billing, handle=lambda n: invoice(n) * (n != 2), goal=INVOICES)
    assert len(replays) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(("rewinds", "expected"), [(True, "passed"), (False, "2 records lost")])
def test_output_of_an_aborted_transaction_does_not_count(rewinds, expected):
    @once
    async def copier(sim):
        await feed(sim)
        aborts = [True]
        async with (
            AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer,
            AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="billing") as producer,
        ):
            while batches := await consumer.getmany(timeout_ms=1000, max_records=2):
                [(partition, records)] = batches.items()
                await producer.begin_transaction()
                for record in records:
                    await producer.send_and_wait("invoices", record.value)
                await producer.send_offsets_to_transaction({partition: records[-1].offset + 1}, "billing")
                if aborts and aborts.pop():
                    await producer.abort_transaction()
                    if rewinds:
                        consumer.seek(partition, 0)
                else:
                    await producer.commit_transaction()
        await sim.verify(**GOAL, **INVOICES, **EXACTLY, timeout="200ms")

    assert expected in outcome(copier)


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ({"outptu": "invoices"}, "outptu"),
        ({"output": "invoice"}, "did you mean"),
        ({"output": "orders"}, "different topics"),
        ({"input": []}, "input"),
        ({"id": "key"}, "needs an output"),
        ({"group": ""}, "needs a group"),
        ({"guarantee": "once"}, "exactly-once"),
        ({"dead_letter": "dead"}, "normal output"),
        ({"output": "invoices", "ordered": True}, "another id"),
        (INVOICES | {"id_pattern": "("}, "regular expression"),
        (INVOICES | {"check": ["true"]}, "only for"),
        ({"held_records": "allow"}, "held record from a lost one.*flush on a timer"),
        (INVOICES | {"held_records": "forbid"}, "held record from a lost one.*flush on a timer"),
    ],
)
def test_invalid_goal_is_rejected(keys, problem):
    with pytest.raises(LabError, match=problem):
        read_goal(GOAL | keys, TOPICS)


def test_every_key_of_a_goal_is_a_typed_keyword():
    assert Goal.model_fields.keys() - GoalKeys.__annotations__.keys() == {
        "check",
        "cycle",
        "held_records",
        "like_baseline",
    }


@pytest.mark.thorough
def test_pass_on_delivery_alone_does_not_warn():
    @once
    async def test(sim):
        await feed(sim, [1])
        async with AIOKafkaConsumer("orders", bootstrap_servers=sim.bootstrap, **BILLING) as consumer:
            await consumer.getone()
            await consumer.commit()
        sim.check("worked-at-least-once")

    with warnings.catch_warnings(record=True, action="always", category=PartialPass) as caught:
        test()
    assert not [warning for warning in caught if warning.category is PartialPass]


def test_outage_of_an_unknown_group_is_no_pass():
    @once
    async def test(sim):
        await feed(sim, [1])
        sim.check("outage(group:biling) < 10s")

    assert outcome(test).startswith("Inconclusive")
