"""Each kind of cause is named in a run where it is true, and not in one that only resembles it.

Every fact of a cause must refer to events of the trace. Where the cause is a setting, the same seed runs with the fix.
"""

from __future__ import annotations

import asyncio
import json
from contextlib import nullcontext
from typing import NamedTuple

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.errors import KafkaError
from tests.analysis.causes.cause_runs import HEADER, reasons, simulate
from tests.analysis.outcomes.group_events import evaluate, write
from tests.analysis.outcomes.traced_partition import commit, consumed

import fencepost
from fencepost.analysis.causes import contract
from fencepost.analysis.report import terminal_text
from fencepost.base.trace.clients import ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import RecordFailed, RecordSent
from fencepost.scenario import make_plan, read_document, run_story
from fencepost.testing.sim import Sim
from fencepost.testing.simulated_histories import SimulatedHistories

TOPIC = "cluster/topics/orders/config/"
SHOP = "clients:\n  shop: {produce: orders, rate: 10/s, config: {linger.ms: 0}}\n"
NOT_IDEMPOTENT = "clients/shop/config/enable.idempotence=false"


class Case(NamedTuple):
    text: str
    broken: tuple[str, ...]
    anomaly: str
    reason: str
    fix: tuple[str, ...] = ()
    other: str = ""
    """The reason for other records with the same anomaly, which the fix does not remove."""


STRANDED_LEADER = (
    SHOP
    + """
steps:
  - {id: lag, at: 2s, drop: "b2, b3 -> b1", for: 1s}
  - {id: crash, at: 2500ms, kill: b1, for: 4s}
"""
)
LAST_REPLICA = (
    SHOP
    + """
steps:
  - {id: away, at: 1s, stop: "b2, b3", for: 3s}
  - {id: dark, at: 3500ms, power-off: b1, for: 4s}
"""
)
LATE_READER = SHOP + "  reader: {consume: orders, group: g, starts: 4s, config: {auto.offset.reset: earliest}}\n"
CRASHING_READER = (
    SHOP
    + """\
  reader: {consume: orders, group: g, work: 300ms, commit: after,
           config: {auto.offset.reset: earliest, session.timeout.ms: 6000}}
steps: [{id: crash, at: 5s, kill: reader, for: 1s}]
"""
)
SLEEPING_READER = (
    SHOP
    + """\
  reader: {consume: orders, group: g, commit: after, config: {auto.offset.reset: earliest}}
steps:
  - {id: off, at: 4s, stop: reader, for: 3s}
"""
)
UNCLEAN = f"{TOPIC}unclean.leader.election.enable=true"
LATEST = "clients/reader/config/auto.offset.reset=latest"
EARLIEST = "clients/reader/config/auto.offset.reset=earliest"
BROKER = "cluster/config/"
SHORT_RETENTION = (
    f"{TOPIC}retention.ms=1000",
    f"{TOPIC}segment.ms=500",
    f"{BROKER}log.retention.check.interval.ms=200",
    f"{BROKER}log.initial.task.delay.ms=0",
)
LOST_RESPONSE = SHOP + "steps: [{id: lose, at: 2s, lose-reply: b1, apis: [Produce], count: 1}]"
BATCHES_IN_FLIGHT = (
    SHOP
    + """
steps:
  - {id: hold, at: 2s, hold: b1 -> shop, for: 1s}
  - {id: crash, at: 2500ms, kill: brokers, for: 1s}
"""
)
REJECTED_RETRY = (
    SHOP
    + """
steps:
  - {id: hold, at: 2s, hold: b1 -> shop, for: 1s}
  - {id: crash, at: 2250ms, kill: b1, for: 3s}
  - {id: wait, at: 2250ms, fail: b2, apis: [Produce], error: NOT_ENOUGH_REPLICAS, count: 3}
  - {id: reject, at: 2250ms, fail: b2, apis: [Produce], error: RECORD_LIST_TOO_LARGE, count: 1}
"""
)
LATE_ABORT = """
clients:
  shop: {produce: orders, rate: 2/s, transactional-id: x, transaction: 900ms, abort-every: 2,
         config: {request.timeout.ms: 200}}
steps:
  - {id: late, at: 1500ms, slow: shop -> brokers, apis: [EndTxn], count: 1, latency: 550ms}
"""
TRANSACTION_V1 = (
    "duration=4s",
    "cluster/topics/orders/replicas=[[b1], [b1]]",
    "cluster/features/transaction.version=1",
)
TRANSACTION_V2 = ("cluster/features/transaction.version=2",)
TWO_FAILOVERS = (
    SHOP
    + """
steps:
  - {id: lag, at: 1s, slow: "b2, b3 -> brokers", apis: [Fetch], latency: 400ms, direction: backward, for: 6s}
  - {id: first, at: 2s, kill: b1}
  - {id: moved, after: first, when: leader(orders-0) == b2}
  - {id: second, after: moved + 200ms, kill: b2}
"""
)
LONG_TRANSACTION = "clients:\n  shop: {produce: orders, rate: 2/s, transactional-id: x, transaction: 3s}\n"
OLD_TRUNCATION = "cluster/legacy/truncation=high-watermark"
LATE_RECORDS = (
    SHOP
    + """\
  job: {produce: orders, rate: 2/s, count: 4, transactional-id: job, transaction: 1s,
        config: {delivery.timeout.ms: 1500, request.timeout.ms: 1000}}
steps: [{id: late, at: 1250ms, hold: job -> b1, apis: [Produce], for: 4s}]
"""
)
UNVERIFIED = ("cluster/features/transaction.version=1", "cluster/legacy/transaction-verification=none")

CASES = {
    "acks=1": Case(
        STRANDED_LEADER, ("clients/shop/acks=1",), "unseen", contract.ACKS_1.reason, ("clients/shop/acks=all",)
    ),
    "acks=0": Case(
        STRANDED_LEADER, ("clients/shop/acks=0",), "unseen", contract.ACKS_0.reason, ("clients/shop/acks=all",)
    ),
    "acks=0, but committed": Case(
        SHOP + "steps: [{id: blank, at: 3s, wipe: brokers, for: 1s}]",
        ("clients/shop/acks=0", "clients/shop/count=20", "clients/shop/config/linger.ms=250"),
        "unseen",
        "at least min.insync.replicas replicas",
    ),
    "acks=0, compressed and committed": Case(
        SHOP + "steps: [{id: blank, at: 3s, wipe: brokers, for: 1s}]",
        ("clients/shop/acks=0", "clients/shop/count=20", "clients/shop/config/compression.type=gzip"),
        "unseen",
        contract.ACKS_0.unproven().reason,
    ),
    "acks=0, but deleted": Case(
        SHOP + "steps: [{id: purge, at: 2s, delete-records: {partition: orders-0}}]",
        ("clients/shop/acks=0",),
        "unseen",
        contract.ACKS_0_OR_DELETED.reason,
    ),
    "last replica loses power": Case(
        LAST_REPLICA, (), "unseen", "min.insync.replicas=1", (f"{TOPIC}min.insync.replicas=2",)
    ),
    "unclean election after a power loss": Case(LAST_REPLICA, (UNCLEAN,), "unseen", contract.UNCLEAN_ELECTION.reason),
    "all replicas lose power": Case(
        SHOP + "steps: [{id: dark, at: 3s, power-off: brokers, for: 1s}]",
        (),
        "unseen",
        "at least min.insync.replicas replicas",
        (f"{TOPIC}flush.messages=1",),
    ),
    "retry": Case(
        LOST_RESPONSE,
        (NOT_IDEMPOTENT,),
        "duplicate",
        contract.RETRIES.reason,
        ("clients/shop/config/enable.idempotence=true",),
    ),
    "expired producer": Case(
        LOST_RESPONSE,
        (
            f"{BROKER}producer.id.expiration.ms=500",
            f"{BROKER}producer.id.expiration.check.interval.ms=100",
            "clients/shop/config/retry.backoff.ms=2000",
            "clients/shop/config/retry.backoff.max.ms=2000",
        ),
        "duplicate",
        contract.PRODUCER_EXPIRED.reason,
        (f"{BROKER}producer.id.expiration.ms=60000",),
    ),
    "retention": Case(
        SLEEPING_READER, SHORT_RETENTION, "group-skip", contract.RETENTION.reason, (f"{TOPIC}retention.ms=60000",)
    ),
    "position before the log": Case(
        SLEEPING_READER + "  - {id: purge, at: 5s, delete-records: {partition: orders-0, before: 45}}",
        (LATEST,),
        "group-skip",
        "the consumer's position was outside the log, so auto.offset.reset=latest applied",
        (EARLIEST,),
        other=contract.DELETE_RECORDS.reason,
    ),
    "new partition": Case(
        SHOP
        + """\
  reader: {consume: orders, group: g, config: {metadata.max.age.ms: 5000}}
steps: [{id: grow, at: 2s, add-partitions: {topic: orders, total: 2}}]
""",
        (LATEST, "clients/shop/config/metadata.max.age.ms=500"),
        "group-skip",
        "the group had no committed offset, so auto.offset.reset=latest applied",
        (EARLIEST,),
    ),
    "expired offset": Case(
        SLEEPING_READER + "  - {id: later, at: 5s, clock: brokers, bump: 2m, for: 1s}",
        (LATEST, f"{BROKER}offsets.retention.minutes=1", f"{BROKER}offsets.retention.check.interval.ms=200"),
        "group-skip",
        "the group's committed offset had expired, so auto.offset.reset=latest applied",
        (f"{BROKER}offsets.retention.minutes=60",),
    ),
    "deleted offset": Case(
        SLEEPING_READER
        + """\
  - {id: purge, at: 4500ms, delete-topic: orders}
  - {id: again, at: 5s, create-topic: {topic: orders, replication-factor: 3}}
""",
        (LATEST,),
        "group-skip",
        "the group's committed offset had been deleted, so auto.offset.reset=latest applied",
        (EARLIEST,),
        other=contract.TOPIC_DELETED.reason,
    ),
    "lost offset": Case(
        SLEEPING_READER + "  - {id: dark, at: 5s, power-off: brokers, for: 500ms}",
        (f"{TOPIC}flush.messages=1",),
        "group-repeat",
        "the coordinator had lost the group's committed offset",
        (f"{BROKER}log.flush.interval.messages=1",),
    ),
    "delete-records": Case(
        SHOP + "steps: [{id: purge, at: 2s, delete-records: {partition: orders-0}}]",
        (),
        "removed",
        contract.DELETE_RECORDS.reason,
    ),
    "topic deleted": Case(
        SHOP + "steps: [{id: purge, at: 2s, delete-topic: orders}]", (), "removed", contract.TOPIC_DELETED.reason
    ),
    "commit after the work": Case(
        CRASHING_READER, (), "group-repeat", contract.REDELIVERY.reason, ("clients/reader/commit=before",)
    ),
    "commit before the work": Case(
        CRASHING_READER,
        ("clients/reader/commit=before",),
        "group-skip",
        contract.EARLY_COMMIT.reason,
        ("clients/reader/commit=after",),
    ),
    "operator's reset": Case(
        SLEEPING_READER + "  - {id: skip, at: 6s, reset-offsets: {group: g, topic: orders, to: latest}}",
        (),
        "group-skip",
        contract.OPERATOR_RESET.reason,
    ),
    "replaced static member": Case(
        SHOP
        + """\
  old: {consume: orders, group: g, config: {group.instance.id: a, auto.offset.reset: earliest}}
  new: {consume: orders, group: g, starts: 5s, config: {group.instance.id: a, auto.offset.reset: earliest}}
""",
        (),
        "group-repeat",
        contract.FORMER_OWNER.reason,
    ),
    "former leader is behind": Case(
        SHOP
        + """\
  z: {consume: orders, group: g, library: aiokafka, config: {metadata.max.age.ms: 12000, auto.offset.reset: latest}}
  a: {consume: orders, group: g, library: aiokafka, starts: 3s}
steps:
  - {id: move, at: 1s, reassign: {partition: orders-0, to: [b2, b3, b1]}}
  - {id: elect, at: 1500ms, elect: {preferred: orders-0}}
  - {id: lag, at: 2s, hold: b1 -> b2, apis: [Fetch], for: 12s}
  - {id: leave, at: 10s, stop: a}
""",
        ("duration=16s",),
        "group-skip",
        "a follower that was behind rejected the consumer's position",
    ),
    "read_uncommitted": Case(
        """
clients:
  shop: {produce: orders, rate: 5/s, transactional-id: shop, transaction: 1s, abort-every: 2}
  reader: {consume: orders, config: {auto.offset.reset: earliest}}
""",
        (),
        "aborted-read",
        contract.READ_UNCOMMITTED.reason,
        ("clients/reader/config/isolation.level=read_committed",),
    ),
    "injected reset": Case(
        LATE_READER + "steps: [{id: lie, at: 5s, fail: b1, apis: [Fetch], error: OFFSET_OUT_OF_RANGE, count: 1}]",
        (),
        "group-repeat",
        contract.INJECTED_ERROR.reason,
    ),
    "real reset after an injected one": Case(
        SLEEPING_READER
        + """\
  - {id: lie, at: 2s, fail: b1, apis: [Fetch], error: OFFSET_OUT_OF_RANGE, count: 1}
  - {id: purge, at: 5s, delete-records: {partition: orders-0, before: 45}}
""",
        (),
        "group-skip",
        contract.DELETE_RECORDS.reason,
    ),
    "injected acknowledgement": Case(
        SHOP + "steps: [{id: lie, at: 2s, fail: b1, apis: [Produce], error: DUPLICATE_SEQUENCE_NUMBER, count: 1}]",
        (),
        "unseen",
        contract.INJECTED_ERROR.reason,
    ),
    "loss after an injected error": Case(
        STRANDED_LEADER + "  - {id: lie, at: 2100ms, fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, count: 1}",
        ("clients/shop/acks=1",),
        "unseen",
        contract.ACKS_1.reason,
    ),
    "reloaded producer state": Case(
        BATCHES_IN_FLIGHT,
        (),
        "duplicate",
        contract.PRODUCER_STATE_RELOADED.reason,
        ("clients/shop/config/max.in.flight.requests.per.connection=1",),
    ),
    "retry after another batch failed": Case(REJECTED_RETRY, (), "duplicate", contract.RETRY_IN_NEW_EPOCH.reason),
    "stored batch whose retry failed": Case(REJECTED_RETRY, (), "aborted-read", contract.FAILED_RETRY.reason),
    "restart without idempotence": Case(BATCHES_IN_FLIGHT, (NOT_IDEMPOTENT,), "duplicate", contract.RETRIES.reason),
    "late EndTxn": Case(LATE_ABORT, TRANSACTION_V1, "unseen", contract.LATE_END_TXN.reason, TRANSACTION_V2),
    "power loss after a harmless late EndTxn": Case(
        LATE_ABORT.replace("550ms", "100ms") + "  - {id: dark, at: 3s, power-off: brokers, for: 500ms}",
        TRANSACTION_V1,
        "unseen",
        "replication factor 1",
    ),
    "legacy truncation": Case(
        TWO_FAILOVERS, (OLD_TRUNCATION,), "unseen", "legacy truncation", ("cluster/legacy=null",)
    ),
    "acks=1 with legacy truncation": Case(
        STRANDED_LEADER, (OLD_TRUNCATION, "clients/shop/acks=1"), "unseen", contract.ACKS_1.reason
    ),
    "unclean election with legacy truncation": Case(
        LAST_REPLICA.replace("power-off", "kill"), (OLD_TRUNCATION, UNCLEAN), "unseen", contract.UNCLEAN_ELECTION.reason
    ),
    "power loss with legacy truncation": Case(
        SHOP + "steps: [{id: dark, at: 3s, power-off: brokers, for: 1s}]",
        (OLD_TRUNCATION,),
        "unseen",
        "at least min.insync.replicas replicas",
    ),
    "operator's abort": Case(
        LONG_TRANSACTION + "steps: [{id: abort, at: 2s, abort-transaction: {partition: orders-0}}]",
        ("duration=4s",),
        "unseen",
        contract.OPERATOR_ABORT.reason,
    ),
    "late EndTxn after a rejected abort": Case(
        LATE_ABORT + "  - {id: abort, at: 0s, abort-transaction: {partition: orders-0}, optional: true}",
        TRANSACTION_V1,
        "unseen",
        contract.LATE_END_TXN.reason,
    ),
    "compaction without keys": Case(
        SHOP.replace("rate: 10/s", "rate: 5/s, keys: [a], starts: 1s")
        + """\
steps:
  - {id: keyless, at: 500ms, produce: {topic: orders, count: 3}}
  - {id: compact, at: 2s, config: {topic: orders, set: {cleanup.policy: compact, segment.ms: 500}}}
""",
        ("duration=4s", f"{BROKER}log.cleaner.backoff.ms=500"),
        "unseen",
        contract.KEYLESS_COMPACTED.reason,
    ),
    "hanging transaction": Case(
        LATE_RECORDS, UNVERIFIED, "blocked", contract.UNVERIFIED_TRANSACTION.reason, ("cluster/legacy=null",)
    ),
}


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!hanging|commit |expired offset|retention|all replicas)")  # pins have these
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_scenario_gets_its_true_cause(case):
    found = reasons(simulate(case.text, *case.broken)[1].result.to_json(), case.anomaly)
    found = [reason for reason in found if reason != case.other]
    assert any(reason.startswith(case.reason) for reason in found), found
    assert len(found) == 1 or case.reason == contract.FORMER_OWNER.reason  # its successor also resumes at the commit


@pytest.mark.thorough
@pytest.mark.extended_except("acks|retry|EndTxn|commit before|uncommitted|last replica|expired producer")
@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.fix])
def test_setting_that_a_cause_names_removes_the_anomaly(name):
    case = CASES[name]
    found = reasons(simulate(case.text, *case.broken, *case.fix)[1].result.to_json(), case.anomaly)
    assert set(found) <= {case.other}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("overrides", "timeout_ms", "expected"),
    [
        ((), 600_000, [contract.OPEN_TRANSACTION.reason]),
        (UNVERIFIED, 600_000, [contract.OPEN_TRANSACTION.reason]),
        ((), 1000, []),
    ],
    ids=["left open", "only resembles a hanging one", "short transaction.timeout.ms"],
)
def test_records_behind_an_abandoned_transaction_get_their_true_cause(overrides, timeout_ms, expected):
    async def story(lab):
        sim = Sim(lab, 1)
        options = {"transactional_id": "job", "transaction_timeout_ms": timeout_ms}
        producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, **options)
        await producer.start()
        await producer.begin_transaction()
        await producer.send_and_wait("orders", b"unfinished")
        await producer.client.close()
        await asyncio.sleep(2)

    cleanup = f"{BROKER}transaction.abort.timed.out.transaction.cleanup.interval.ms=500"
    document = make_plan(read_document(HEADER + SHOP), None, (*overrides, cleanup, "clients/shop/rate=2/s")).document
    assert reasons(run_story(document, story, seed=1).result.to_json(), "blocked") == expected


@pytest.mark.thorough
def test_lost_record_is_not_removed_by_the_deletion_of_its_successor():
    purge = "  - {id: purge, at: 7s, delete-records: {partition: orders-0}}"
    result = simulate(STRANDED_LEADER + purge, "clients/shop/acks=1")[1].result.to_json()
    assert reasons(result, "unseen") == [contract.ACKS_1.reason]
    assert reasons(result, "removed") == [contract.DELETE_RECORDS.reason]


@pytest.mark.thorough
def test_aborted_record_that_two_consumers_read_is_one_record():
    text = """
clients:
  shop: {produce: orders, rate: 10/s, count: 3, transactional-id: shop, transaction: 1s, abort-every: 1}
  audit: {consume: orders, config: {auto.offset.reset: earliest}}
  mail: {consume: orders, config: {auto.offset.reset: earliest}}
"""
    (found,) = simulate(text, "duration=2s")[1].result.to_json()["anomalies"]
    assert found["sentence"].startswith("3 aborted or failed records read, 6 times in all: permitted")


ABSENT_FOLLOWER = """
clients:
  shop: {produce: orders, rate: 5/s, count: 5, keys: 100000, transactional-id: shop, transaction: 2s, abort-every: 1}
  other: {produce: orders, rate: 5/s, keys: 100000}
  next: {produce: orders, rate: 5/s, count: 3, keys: 100000, transactional-id: TXN, transaction: 1s, starts: 6s}
steps:
  - {id: away, at: 1500ms, stop: b3, for: 6s}
  - {id: hand-over, at: 8500ms, reassign: {partition: orders-0, to: [b3]}}
"""
COMPACTING = (
    "duration=10s",
    f"{BROKER}log.cleaner.backoff.ms=300",
    *(f"{TOPIC}{one}" for one in ("cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0.01")),
)


@pytest.mark.thorough
@pytest.mark.extended_except("shop")
@pytest.mark.parametrize(("successor", "anomaly"), [("next", "blocked"), ("shop", "aborted-read")])
@pytest.mark.parametrize(("retention_ms", "causes"), [(500, ["marker-expired"]), (60_000, [])])
def test_leader_that_missed_a_compacted_marker_is_the_cause(successor, anomaly, retention_ms, causes):
    retention = f"{TOPIC}delete.retention.ms={retention_ms}"
    result = simulate(ABSENT_FOLLOWER.replace("TXN", successor), *COMPACTING, retention)[1].result.to_json()
    assert len(reasons(result, anomaly)) == len(causes)
    assert [one["cause"] for one in result["anomalies"]] == causes


@pytest.mark.thorough
def test_json_refers_to_the_events_of_a_cause():
    case = CASES["acks=1"]
    _, run = simulate(case.text, *case.broken)
    (fact,) = next(one for one in run.result.to_json()["anomalies"] if one["name"] == "unseen")["proof"]
    (event,) = json.loads(json.dumps(fact["events"]))
    assert (fact["kind"], event["kind"], event["role"]) == ("TookOver", "PartitionRoleChanged", "leader")
    assert event in [one.to_json() for one in run.trace]


@pytest.mark.thorough
def test_headline_opens_with_a_group_that_missed_most_records():
    late = simulate(LATE_READER, "clients/reader/starts=6s", "clients/reader/config/auto.offset.reset=latest")[1].result
    assert terminal_text(late).splitlines()[1].startswith("  Group g processed only ")
    assert terminal_text(simulate(LATE_READER)[1].result).splitlines()[1].startswith("  None of ")


@pytest.mark.thorough
@pytest.mark.parametrize("member", ["group: g, config: {auto.offset.reset: earliest}", "share-group: g"])
def test_pass_names_a_workload_that_processed_aborted_records(member):
    text = f"""
clients:
  shop: {{produce: orders, rate: 2/s, transactional-id: shop, transaction: 1s, abort-every: 2}}
  reader: {{consume: orders, {member}}}
expect: [{{id: clean, finally: aborted-never-read}}]
"""
    result = simulate(text, "duration=7s")[1].result
    assert result.checks[0].detail.startswith("Group g processed aborted records, as read_uncommitted allows")
    assert result.checks[0].evidence_count == result.acked, "the probe is no record of the run"


# --- applications that only the brokers see --------------------------------------------------------

ORDERS = TopicPartition("orders", 0)


@pytest.fixture(
    params=[pytest.param(True, id="recorded"), pytest.param(False, id="inferred", marks=pytest.mark.thorough)]
)
def has_histories(request, monkeypatch):
    """Run a simulated test as users do, and again with only what brokers see."""
    if not request.param:
        monkeypatch.setattr(SimulatedHistories, "patches", lambda _: ())
    return request.param


def failure_of(check, application):
    """Run an application that must fail a check, and return the result's JSON."""

    @fencepost.simulated(
        topics={"orders": 1}, controllers=1, seeds=1, profile="fast", config={"offsets.topic.num.partitions": 1}
    )
    async def test(sim):
        await application(sim)
        sim.check(check)

    with pytest.raises(fencepost.CheckFailed) as failed:
        test()
    return failed.value.result


async def send(sim, numbers):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer:
        for number in numbers:
            await producer.send_and_wait("orders", b"%d" % number)
            await asyncio.sleep(0.05)


def consumer_of(sim, *topics):
    options = {"group_id": "g", "client_id": "app", "auto_offset_reset": "earliest", "enable_auto_commit": False}
    return AIOKafkaConsumer(*topics, bootstrap_servers=sim.bootstrap, **options)


async def process(sim, consumer, count):
    for _ in range(count):
        sim.processed(await consumer.getone(), group="g")
        await asyncio.sleep(0.01)


def restarting(first_life):
    async def application(sim):
        await send(sim, range(5))
        async with consumer_of(sim, "orders") as consumer:
            await first_life(sim, consumer)
        async with consumer_of(sim, "orders") as consumer:
            await process(sim, consumer, 1)

    return application


async def commits_one_short(sim, consumer):
    await process(sim, consumer, 5)
    await consumer.commit({ORDERS: 4})


async def works_after_its_commit(sim, consumer):
    await process(sim, consumer, 4)
    await consumer.commit({ORDERS: 4})
    await process(sim, consumer, 1)


async def overwrites_its_commit(sim, consumer):
    await process(sim, consumer, 5)
    await consumer.commit({ORDERS: 5})
    await consumer.commit({ORDERS: 2})


async def seeks_back(sim):
    await send(sim, range(5))
    async with consumer_of(sim, "orders") as consumer:
        await process(sim, consumer, 5)
        consumer.seek(ORDERS, 0)
        await process(sim, consumer, 5)


async def reports_twice(sim):
    await send(sim, range(1))
    async with consumer_of(sim, "orders") as consumer:
        record = await consumer.getone()
        for _ in range(2):
            sim.processed(record, group="g")


async def successor_reports_twice(sim):
    await send(sim, range(1))
    async with consumer_of(sim, "orders") as consumer:
        await consumer.getone()
    async with consumer_of(sim, "orders") as consumer:
        record = await consumer.getone()
        for _ in range(2):
            sim.processed(record, group="g")


@pytest.mark.thorough
@pytest.mark.extended_except("inferred|seek|no second")
@pytest.mark.parametrize(
    ("application", "cause"),
    [
        (restarting(commits_one_short), contract.COMMIT_BEHIND),
        (restarting(works_after_its_commit), contract.REDELIVERY),
        (restarting(overwrites_its_commit), contract.COMMIT_BEHIND),
        (seeks_back, contract.SEEK),
        (reports_twice, contract.PROCESSED_TWICE),
        (successor_reports_twice, contract.FETCHED_TWICE),
    ],
    ids=[
        "one short",
        "work after the commit",
        "older commit last",
        "seek",
        "no second fetch",
        "no work before the restart",
    ],
)
@pytest.mark.usefixtures("has_histories")
def test_repeat_gets_its_true_cause(application, cause):
    assert reasons(failure_of("worked-at-most-once", application), "group-repeat") == [cause.reason]


async def seeks_to_the_end_and_commits(sim):
    await restarting(works_after_its_commit)(sim)
    consumer = consumer_of(sim)

    class Listener(ConsumerRebalanceListener):
        async def on_partitions_revoked(self, revoked):
            pass

        async def on_partitions_assigned(self, assigned):
            await consumer.seek_to_end(*assigned)

    await send(sim, range(5, 8))
    consumer.subscribe(["orders"], listener=Listener())
    async with consumer:
        await consumer.getmany(timeout_ms=1000)
        await consumer.commit()
        await send(sim, [8])
        await process(sim, consumer, 1)


async def commits_the_end_of_an_idle_partition(sim):
    await restarting(works_after_its_commit)(sim)
    await send(sim, range(5, 8))
    async with consumer_of(sim) as consumer:
        consumer.assign([ORDERS])
        await consumer.seek_to_end()
        await consumer.commit()


async def commits_ahead(sim, consumer):
    await process(sim, consumer, 2)
    await consumer.commit({ORDERS: 4})


async def resumes_at_a_new_coordinator(sim):
    options = {"group_id": "g", "client_id": "app", "enable_auto_commit": False}
    async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, **options) as consumer:
        consumer.assign([ORDERS])
        await consumer.position(ORDERS)
        await send(sim, range(5))
        await process(sim, consumer, 2)
        await consumer.commit()
        await sim.kill("coordinator(group:g)")
        await sim.hold("brokers -> brokers", apis=["Fetch"])
    await asyncio.sleep(1.5)
    async with AIOKafkaConsumer(bootstrap_servers=sim.bootstrap, **options) as consumer:
        consumer.assign([ORDERS])
        await asyncio.sleep(0.3)
        await sim.heal()
        await consumer.position(ORDERS)
        await send(sim, [5])
        await process(sim, consumer, 1)


@pytest.mark.thorough
def test_reset_after_the_response_of_a_new_coordinator_is_no_bug_in_the_cluster(has_histories):
    (reason,) = reasons(failure_of("worked-at-least-once", resumes_at_a_new_coordinator), "group-skip")
    reset = "so auto.offset.reset=latest applied" if has_histories else "and the consumer went to the latest offset"
    assert reason == f"a coordinator did not have the group's commit, {reset}"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("application", "cause"),
    [
        (seeks_to_the_end_and_commits, contract.SEEK),
        (commits_the_end_of_an_idle_partition, contract.END_COMMITTED),
        (restarting(commits_ahead), contract.UNPROCESSED_COMMIT),
    ],
    ids=["seek before a commit", "nothing after the commit", "commit without a seek"],
)
def test_skip_gets_its_true_cause(application, cause, has_histories):
    if has_histories and cause is contract.END_COMMITTED:
        cause = contract.SEEK
    assert reasons(failure_of("worked-at-least-once", application), "group-skip") == [cause.reason]


@pytest.mark.thorough
def test_commit_of_the_log_end_violates_no_delay_limit(has_histories):
    @fencepost.simulated(topics={"orders": 1}, controllers=1, seeds=1, config={"offsets.topic.num.partitions": 1})
    async def test(sim):
        await commits_the_end_of_an_idle_partition(sim)
        sim.check("delay(group:g) < 60s")

    with nullcontext() if has_histories else pytest.raises(fencepost.Inconclusive, match="perhaps by a seek"):
        test()


async def commits_after_an_operators_abort(sim):
    producer = AIOKafkaProducer(bootstrap_servers=sim.bootstrap, transactional_id="shop")
    async with producer, producer.transaction():
        await producer.send_and_wait("orders", b"first")
        await sim.fault("abort-transaction", {"partition": "orders-0"})
        await producer.send_and_wait("orders", b"second")
    await asyncio.sleep(0.1)


@pytest.mark.thorough
@pytest.mark.usefixtures("has_histories")
def test_committed_record_that_an_operator_had_aborted_is_lost():
    result = failure_of("no-lost-acks", commits_after_an_operators_abort)
    assert reasons(result, "unseen") == [contract.OPERATOR_ABORT.reason]


async def requeues_a_rejected_record(sim):
    queue = list(range(4))
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all") as producer:
        await producer.send_and_wait("orders", b"first")
        await sim.fail("leader(orders-0)", apis=["Produce"], error="UNKNOWN_SERVER_ERROR", count=1)
        for number in queue:
            try:
                await producer.send_and_wait("orders", b"%d" % number)
            except KafkaError:
                queue.append(number)
            await asyncio.sleep(0.02)


@pytest.mark.thorough
@pytest.mark.usefixtures("has_histories")
def test_applications_own_resend_is_not_blamed_on_idempotence():
    result = failure_of("per-partition-order", requeues_a_rejected_record)
    assert reasons(result, "nonmonotonic-send") == [contract.SENT_LATE.reason]


@pytest.mark.thorough
@pytest.mark.usefixtures("has_histories")
def test_record_that_an_application_sends_twice_is_not_a_retry():
    result = failure_of("no-duplicates", lambda sim: send(sim, [1, 2, 1]))
    assert reasons(result, "duplicate") == [contract.SENT_TWICE.reason]


async def replays_with_the_same_timestamp(sim):
    async with sim.fault("slow", "b1 -> b2", latency="1ms", optional=True):
        await asyncio.sleep(0.1)
    for _ in range(2):
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop") as producer:
            await producer.send_and_wait("orders", b"1", timestamp_ms=1_700_000_000_000)


async def loses_a_response(sim):
    async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, client_id="shop", acks="all") as producer:
        await producer.send_and_wait("orders", b"first")
        await sim.lose_reply("leader(orders-0)", apis=["Produce"], count=1)
        await producer.send_and_wait("orders", b"second")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("application", "cause"),
    [(loses_a_response, contract.RETRIES), (replays_with_the_same_timestamp, contract.SENT_TWICE)],
    ids=["lost response", "fault that had ended"],
)
@pytest.mark.usefixtures("has_histories")
def test_equal_batch_is_a_retry_only_if_its_response_can_have_been_lost(application, cause):
    assert reasons(failure_of("no-duplicates", application), "duplicate") == [cause.reason]


def test_loss_with_acks_0_names_the_error_that_the_producer_never_saw():
    overrides = "clients/shop/acks=0", "clients/shop/size=2KB", f"{TOPIC}max.message.bytes=1000", "duration=1s"
    (lost,) = simulate(SHOP, *overrides)[1].result.anomalies
    assert "b1 rejected the next batch from shop with MESSAGE_TOO_LARGE" in lost.event
    assert all(fact.events for fact in lost.proof)


ORDER = {"value": "tea", "first_record": 9, "first_timestamp": 5, "producer_id": 1, "producer_epoch": 0}


@pytest.mark.parametrize(
    ("error", "first", "second", "cause"),
    [
        ("REQUEST_TIMED_OUT", {}, {"producer_epoch": 1}, contract.RETRY_IN_NEW_EPOCH),
        ("REQUEST_TIMED_OUT", {}, {"producer_id": 2}, contract.SENT_AGAIN),
        ("REQUEST_TIMED_OUT", {}, {"producer_epoch": 1, "first_timestamp": 6}, contract.SENT_TWICE),
        ("NONE", {}, {"producer_epoch": 1}, contract.SENT_TWICE),
        ("REQUEST_TIMED_OUT", {"producer_id": -1}, {"first_timestamp": 6}, contract.SENT_AGAIN),
    ],
    ids=["new epoch", "new producer", "new timestamp", "acknowledged", "new timestamp without idempotence"],
)
def test_copy_is_a_retry_in_a_new_epoch_only_if_its_producer_repeated_a_failed_request(error, first, second, cause):
    steps = [
        *write(0, 1, acks=-1, checksum=7, **ORDER | first)[:2],
        ("b1", ProduceCompleted("shop", "orders", 0, 0, 1, 0, -1, 7, error=error)),
        *write(1, 2, acks=-1, checksum=8, **ORDER | first | second),
        commit("b1", 2),
    ]
    assert reasons(evaluate("no-duplicates", steps).to_json(), "duplicate") == [cause.reason]


@pytest.mark.parametrize(
    ("error", "cause"), [("MESSAGE_TOO_LARGE", contract.SENT_LATE), ("NOT_ENOUGH_REPLICAS", contract.SENT_AGAIN)]
)
def test_late_record_with_a_new_timestamp_is_a_resend_only_if_no_library_retries_its_error(error, cause):
    rejected = ProduceCompleted("shop", "orders", 0, -1, 1, 0, 1, 7, error=error, first_record=9, first_timestamp=5)
    steps = [
        ("b1", rejected),
        *write(0, 1, value="jam", first_record=8, first_timestamp=6),
        *write(1, 2, value="tea", first_record=9, first_timestamp=7),
        commit("b1", 2),
    ]
    assert reasons(evaluate("per-partition-order", steps).to_json(), "nonmonotonic-send") == [cause.reason]


@pytest.mark.parametrize("committed_only", [None, False, True], ids=["no fetch", "read_uncommitted", "read_committed"])
def test_isolation_level_is_the_cause_of_reading_a_failed_record_only_if_a_fetch_shows_it(committed_only):
    steps = [("p1", RecordSent("orders", 0, "v0")), *write(0, 1, "p1", value="v0"), commit("b1", 1)]
    steps.append(("p1", RecordFailed("orders", 0, "v0", "INVALID_TXN_STATE")))
    if committed_only is not None:
        steps.append(("b1", RecordsFetched("c", "orders", 0, 0, 0, 1, 0, 1, 1, committed_only=committed_only)))
    (read,) = evaluate("aborted-never-read", [*steps, consumed(0)]).anomalies
    assert (read.name, read.permitted) == ("aborted-read", not committed_only)
    assert read.cause == ("read-uncommitted" if committed_only is False else "unknown")


def anomaly_of(text, name, *overrides):
    (found,) = (one for one in simulate(text, *overrides)[1].result.anomalies if one.name == name)
    return found


@pytest.mark.thorough
def test_record_that_a_paused_member_finishes_after_its_successor_is_no_redelivery():
    config = "{auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}"
    member = f"{{consume: orders, group: g, work: 1s, commit: after, config: {config}"
    text = f"""\
clients:
  shop: {{produce: orders, rate: 0.5/s, count: 3}}
  old: {member}}}
  new: {member}, starts: 5s}}
steps: [{{id: stall, at: 4500ms, pause: old, for: 10s}}]
"""
    assert anomaly_of(text, "group-repeat", "duration=17s").reason == contract.FORMER_OWNER.reason


@pytest.mark.thorough
def test_missing_offset_explains_only_the_records_that_were_processed_before_the_reset():
    config = "{auto.offset.reset: earliest, session.timeout.ms: 6000, heartbeat.interval.ms: 1000}"
    text = f"""\
clients:
  shop: {{produce: orders, rate: 1/s}}
  old: {{consume: orders, group: g, config: {config}}}
  new: {{consume: orders, group: g, config: {config}, starts: 5s}}
steps: [{{id: stall, at: 4500ms, pause: old, for: 10s}}]
"""
    reset, former_owner = (
        one for one in simulate(text, "duration=17s")[1].result.anomalies if one.name == "group-repeat"
    )
    assert (reset.count, reset.reason.partition(",")[0]) == (5, "the group had no committed offset")
    assert former_owner.reason == contract.FORMER_OWNER.reason


@pytest.mark.thorough
def test_reset_has_the_time_of_its_lookup_and_not_that_of_the_next_record():
    text = """\
clients:
  billing: {consume: orders, group: g, commit: after, config: {metadata.max.age.ms: 3000}}
steps:
  - {id: grow, at: 1s, add-partitions: {topic: orders, total: 2}}
  - {id: early, at: 1500ms, produce: {topic: orders, partition: 1}}
  - {id: late, at: 7s, produce: {topic: orders, partition: 1}}
"""
    assert "billing resumed orders-1 at offset 1 at 3." in anomaly_of(text, "group-skip").event


@pytest.mark.thorough
def test_blocked_records_cite_the_lost_marker_and_not_a_later_record():
    text = """\
clients:
  shop: {produce: orders, rate: 10/s, count: 2, transactional-id: shop, transaction: 3s}
steps:
  - {id: lag, at: 1500ms, stop: b2, for: 4s}
  - {id: plain, at: 4s, produce: {topic: orders, count: 3}}
  - {id: fail, at: 5s, stop: b1, for: 3s}
  - {id: later, at: 7s, produce: {topic: orders}}
"""
    blocked = anomaly_of(text, "blocked", "cluster/topics/orders/replicas=[[b1, b2]]", UNCLEAN, "duration=10s")
    assert blocked.event.endswith("without offset 2")


@pytest.mark.thorough
def test_record_that_no_broker_stored_is_not_called_acknowledged():
    text = SHOP + "expect: [{id: durable, finally: no-lost-acks}]"
    settings = "clients/shop/acks=0", "clients/shop/count=1", f"{TOPIC}max.message.bytes=20"
    shown = terminal_text(simulate(text, *settings)[1].result)
    assert "shop counted shop-000000 as delivered, and it is not in orders-0" in shown


@pytest.mark.thorough
def test_append_to_a_full_disk_is_reported_as_that():
    text = SHOP + "steps: [{id: full, at: 1s, disk-full: b1, for: 1s}]"
    assert "The disk of b1 was full" in terminal_text(simulate(text, "duration=3s")[1].result)


@pytest.mark.thorough
def test_commit_in_a_recreated_topic_does_not_pass_what_was_fetched_from_the_old_one():
    text = """
clients:
  shop: {produce: orders, rate: 20/s}
  slow: {consume: orders, group: g, work: 200ms, commit: after, config: &member {auto.offset.reset: earliest}}
  next: {consume: orders, group: g, commit: after, starts: 4s, config: *member}
steps:
  - {at: 3s, stop: slow}
  - {at: 3500ms, delete-topic: {topic: orders}}
"""
    found = simulate(text, "duration=9s", "clients/slow/config/max.poll.records=1")[1].result.anomalies
    assert {anomaly.cause for anomaly in found} == {"topic-deleted"}
