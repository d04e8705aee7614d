"""Which records count as skipped, and which limits on a delay they violate."""

import asyncio
from contextlib import nullcontext

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

import fencepost
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

NEW_PARTITION = """
lab: v2
name: new-partition
duration: 14s
cluster: {brokers: 1, controllers: 1, config: {offsets.topic.num.partitions: 1}, topics: {orders: {partitions: 1}}}
clients:
  shop: {produce: orders, rate: 4/s, config: {metadata.max.age.ms: 1000}}
  w: {consume: orders, group: billing, config: {metadata.max.age.ms: 10000}}
steps: [{id: grow, at: 6s, add-partitions: {topic: orders, total: 2}}]
expect:
  - {id: whole, finally: "delay(group:billing) < 20s"}
  - {id: member, never: delay(w) > 20s}
  - {id: during, always: delay(w) < 20s, between: [8s, 12s]}
  - {id: before, always: delay(w) < 20s, between: [4s, 5s]}
  - {id: after, always: delay(w) < 20s, between: [12s, end]}
  - {id: producer, finally: delay(shop) < 20s}
"""
RESET = """
lab: v2
name: reset
duration: 14s
cluster: {brokers: 1, controllers: 1, config: {offsets.topic.num.partitions: 1}, topics: {orders: {partitions: 1}}}
clients:
  shop: {produce: orders, rate: 4/s}
  w: {consume: orders, group: billing}
steps:
  - {at: 5s, stop: w, for: 3s}
  - {at: 7s, reset-offsets: {group: billing, topic: orders, to: latest}}
expect: [{finally: "delay(group:billing) < 20s"}]
"""
EARLY_COMMIT = """
lab: v2
name: early-commit
duration: 16s
cluster: {brokers: 1, controllers: 1, config: {offsets.topic.num.partitions: 1}, topics: {orders: {partitions: 1}}}
clients:
  shop: {produce: orders, rate: 10/s}
  w: {consume: orders, group: billing, commit: before, work: 120ms, config: {session.timeout.ms: 6000}}
steps: [{id: kill, at: 8s, kill: w, for: 1s}]
expect:
  - {id: before, always: delay(w) < 60s, between: [4s, kill]}
  - {id: after, always: delay(w) < 60s, between: [kill, end]}
"""
WITHOUT_GROUP = """
lab: v2
name: without-group
duration: 12s
cluster:
  brokers: 1
  controllers: 1
  config: {log.retention.check.interval.ms: 500, log.initial.task.delay.ms: 0}
  topics: {orders: {partitions: 1, config: {segment.ms: 1000}}}
clients:
  shop: {produce: orders, rate: 4/s, keys: 2}
  w: {consume: orders, config: {auto.offset.reset: earliest}}
steps: [{at: 3s, pause: w, for: 7s}]
expect: [{id: delay, finally: delay(w) < 60s}]
"""
RETENTION = "cluster/topics/orders/config/retention.ms=2000"
COMPACTION = "cluster/topics/orders/config/cleanup.policy=compact", "cluster/config/log.cleaner.backoff.ms=500"
RESTART = "steps=[{at: 3s, stop: w, for: 3s}]"
LATEST = "clients/w/config/auto.offset.reset=latest"
NEW_GROUP = """
lab: v2
name: new-group
duration: 8s
cluster:
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 6, replication-factor: 3}}
clients:
  shop: {produce: orders, rate: 5/s}
  worker: {consume: orders, group: billing, instances: 3, config: {group.protocol: consumer}}
expect: [{id: worked, finally: worked-at-least-once}]
"""


def result_of(text, *overrides):
    return run_in_simulation(make_plan(read_document(text), None, overrides), 1, "", is_hashing=False).result


def unexpected(result):
    return {check.id: check.outcome for check in result.checks if not check.is_as_expected}


def test_skip_violates_the_limits_whose_scope_includes_it():
    assert unexpected(result_of(NEW_PARTITION)) == dict.fromkeys(["whole", "member", "during"], "violated")
    assert not unexpected(result_of(NEW_PARTITION, "clients/w/config/auto.offset.reset=earliest"))


def test_skip_counts_when_the_group_resumes_and_not_when_it_commits():
    assert unexpected(result_of(EARLY_COMMIT)) == {"after": "violated"}


@pytest.mark.parametrize("changes", [(RETENTION,), (RESTART, LATEST)], ids=["retention", "restart"])
def test_skip_of_a_consumer_without_a_group_violates_its_limit(changes):
    assert unexpected(result_of(WITHOUT_GROUP, *changes)) == {"delay": "violated"}


@pytest.mark.parametrize(
    "changes",
    [(RESTART,), (RETENTION, "steps=[]", "clients/w/starts=8s"), (RESTART, LATEST, *COMPACTION)],
    ids=["reads-again", "before-first-position", "compacted"],
)
def test_consumer_without_a_group_that_misses_nothing_meets_its_limit(changes):
    assert not unexpected(result_of(WITHOUT_GROUP, *changes))


@pytest.mark.parametrize("seeks", [False, True])
def test_deletion_ahead_of_a_users_consumer_violates_its_limit_unless_it_seeks(seeks):
    @fencepost.simulated(topics={"orders": 1}, controllers=1, seeds=1)
    async def test(sim):
        orders = TopicPartition("orders", 0)
        consumer = AIOKafkaConsumer(
            "orders", bootstrap_servers=sim.bootstrap, auto_offset_reset="earliest", client_id="app"
        )
        async with consumer, AIOKafkaProducer(bootstrap_servers=sim.bootstrap) as producer:
            await producer.send_and_wait("orders", b"read")
            await consumer.getone()
            consumer.pause(orders)
            await asyncio.sleep(1)
            for value in b"deleted", b"kept":
                await producer.send_and_wait("orders", value)
            if seeks:
                consumer.seek(orders, 2)
            await sim.fault("delete-records", {"partition": "orders-0", "before": 2})
            consumer.resume(orders)
            await consumer.getone()
        sim.check("delay(app) < 60s")

    with nullcontext() if seeks else pytest.raises(fencepost.CheckFailed, match="app skipped orders-0@1,"):
        test()


def test_reset_by_an_operator_violates_no_limit():
    result = result_of(RESET)
    assert result.groups[0].skipped and not unexpected(result)


def test_offset_that_is_looked_up_during_a_revocation_is_no_first_position():
    result = result_of(NEW_GROUP)
    assert result.groups[0].before_subscription > 4 and not unexpected(result)


def test_offset_of_a_member_that_is_killed_before_it_commits_is_the_first_position():
    changes = "clients/worker/instances=1", "clients/shop/starts=3s", "duration=55s", "clients/shop/count=10"
    result = result_of(NEW_GROUP, *changes, "steps=[{at: 2s, kill: worker, for: 1s}]")
    assert unexpected(result) == {"worked": "violated"}
