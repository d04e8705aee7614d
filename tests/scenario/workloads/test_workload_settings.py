"""Workload keys and configs take effect, and workloads behave like processes under faults."""

from __future__ import annotations

import asyncio
import io
import json
import socket
from types import SimpleNamespace

import fastavro
import psutil
import pytest

from fencepost.base.trace.clients import ClientConnected, RecordsFetched
from fencepost.base.trace.events import ConsumerPlaced, RecordConsumed, RecordFailed, RecordSent, RecordUnknown
from fencepost.base.trace.groups import ConsumerAssigned
from fencepost.base.trace.waits import WorkloadFailed
from fencepost.lab.errors import LabError
from fencepost.scenario import Lab, Plan, Run, ScenarioError, make_plan, read_document, run_in, run_story
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.libraries import library_of
from fencepost.scenario.workloads.records import RecordSource
from fencepost.scenario.workloads.value_formats import AVRO_SCHEMA

CLUSTER = """
lab: v1
name: workloads
duration: 6s
cluster:
  brokers: 1
  controllers: 1
  config:
    group.initial.rebalance.delay.ms: 0
    group.min.session.timeout.ms: 100
    offsets.topic.num.partitions: 1
    offsets.topic.replication.factor: 1
    transaction.state.log.num.partitions: 1
    transaction.state.log.replication.factor: 1
    transaction.state.log.min.isr: 1
  topics: {orders: {partitions: 4}, copies: {partitions: 4}}
"""


def planned(text: str, *overrides: str) -> Plan:
    return make_plan(read_document(CLUSTER + text), overrides=overrides)


def passing(text: str, *overrides: str) -> Run:
    run = run_in("sim", planned(text, *overrides), 1, "")
    assert run.result.verdict == "as-expected", [check for check in run.result.checks if not check.is_as_expected]
    return run


def events(run: Run, kind: type, node: str = "") -> list:
    return [one.event for one in run.trace if isinstance(one.event, kind) and node in ("", one.node)]


@pytest.mark.thorough
@pytest.mark.parametrize(("verb", "loses_its_batch"), [("kill", True), ("stop", False), ("pause", False)])
def test_only_a_killed_producer_loses_its_unsent_batch(verb: str, loses_its_batch: bool) -> None:
    run = passing(f"""
clients: {{p1: {{produce: orders, rate: 10/s, config: {{linger.ms: 1000}}}}}}
steps: [{{id: fault, at: 500ms, {verb}: p1, for: 2s}}]
expect: [{{id: continues, finally: acked(p1) > 20}}, {{id: unique-names, finally: no-duplicates}}]
""")
    assert {event.error for event in events(run, RecordUnknown)} == ({"killed"} if loses_its_batch else set())


@pytest.mark.thorough
@pytest.mark.parametrize(("verb", "verdict"), [("stop", "holds"), ("kill", "violated"), ("pause", "violated")])
def test_only_a_stopped_member_leaves_before_its_session_times_out(verb: str, verdict: str) -> None:
    passing(f"""
clients: {{w1: {{consume: orders, group: g, config: {{session.timeout.ms: 2000, heartbeat.interval.ms: 200}}}}}}
steps: [{{id: fault, at: 2s, {verb}: w1}}]
expect:
  - {{id: leaves, eventually: group-state(g) == Empty, within: 1s, of: fault, verdict: {verdict}}}
  - {{id: expires, eventually: group-state(g) == Empty, within: 3s, of: fault}}
""")


@pytest.mark.thorough
def test_keyed_transactions_are_copied_exactly_once_although_both_clients_are_killed() -> None:
    run = passing("""
clients:
  p1: {produce: orders, rate: 10/s, keys: [a, b, c], size: 100B, transactional-id: job, transaction: 1s, abort-every: 3}
  t1: {transact: orders, to: copies, rate: 5/s}
steps:
  - {id: copy-dies, when: sent(t1) > 3, kill: t1, for: 1s}
  - {id: producer-dies, when: sent(p1) == 45, kill: p1}
expect:
  - {id: atomic, finally: transactions-atomic}
  - {id: closed, finally: no-stuck-lso}
""")
    stored = [event for event in events(run, RecordConsumed) if event.final and event.value.startswith("p1-")]
    copied = sorted(event.value.rpartition("@")[0] for event in stored if event.topic == "copies")
    assert copied and copied == sorted(event.value for event in stored if event.topic == "orders")
    assert {event.key for event in events(run, RecordSent, "t1")} == {"a", "b", "c"}
    assert {event.size for event in events(run, RecordSent, "p1")} == {101}
    assert {event.error for event in events(run, RecordFailed, "p1")} == {"aborted"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("assignor", "first"),
    [("org.apache.kafka.clients.consumer.RangeAssignor", "orders-1"), ("roundrobin", "orders-2"), ("sticky", None)],
)
def test_assignors_split_prefilled_topic_and_auto_commit_advances_offsets(assignor: str, first: str | None) -> None:
    config = f"partition.assignment.strategy: {assignor}, enable.auto.commit: true, auto.commit.interval.ms: 500"
    text = f"""
clients: {{w1: &w {{consume: orders, group: g, config: {{{config}}}}}, w2: *w}}
expect: [{{id: committed, sometimes: committed(g) == 20}}, {{id: durable, finally: no-lost-acks}}]
"""
    run = passing(text, "cluster/topics/orders/records=20", "cluster/topics/orders/record-size=1KB")
    halves = {event.partitions for event in events(run, ConsumerPlaced) if len(event.partitions) == 2}
    assert len(halves) == 2 and (first is None or ("orders-0", first) in halves)


@pytest.mark.thorough
def test_a_consumer_with_a_rack_fetches_from_the_follower_there() -> None:
    run = passing(
        "clients: {p1: {produce: orders, rate: 2/s}, r1: {consume: orders, rack: b, config: {client.rack: b}}}",
        "cluster/brokers=[{id: b1, rack: a}, {id: b2, rack: b}]",
        "cluster/topics/orders={partitions: 1, replicas: [[b1, b2]]}",
        "cluster/config/replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
        "cluster/network/rack-latency=40ms",
        'expect=[{id: distant, finally: "latency(p1, p50) >= 80ms"}]',
    )
    assert "r1" in {event.client for event in events(run, RecordsFetched, "b2")}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("keys", "error"), [("timestamp: 2h", "InvalidTimestampError"), ("size: 2MB", "MessageSizeTooLargeError")]
)
def test_rejected_record_is_reported_as_failed(keys: str, error: str) -> None:
    run = passing(f"clients: {{p1: {{produce: orders, count: 2, {keys}}}}}")
    assert [event.error for event in events(run, RecordFailed)] == [error] * 2


@pytest.mark.thorough
def test_clients_follow_a_topic_that_steps_create_and_extend() -> None:
    text = """
clients:
  p1: {produce: late, rate: 10/s, config: {metadata.max.age.ms: 500}}
  r1: {consume: late}
steps:
  - {id: create, at: 1s, create-topic: {topic: late, partitions: 2}}
  - {id: extend, at: 3s, add-partitions: {topic: late, total: 3}}
"""
    run = passing(text, "cluster/config/auto.create.topics.enable=false")
    assert {event.partition for event in events(run, RecordSent)} == {0, 1, 2}
    assert {event.partition for event in events(run, RecordConsumed, "r1")} == {0, 1}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("client", "verdict"),
    [
        ("group: g, work: 5s", "holds"),
        ("group: g, config: {auto.offset.reset: latest}", "holds"),
        ("group: g, starts: 1h", "holds"),
        ("group: g, config: {auto.offset.reset: none}", "violated"),
        ("config: {auto.offset.reset: none}", "violated"),
    ],
)
def test_slow_or_idle_consumer_counts_as_recovered_but_stuck_one_does_not(client: str, verdict: str) -> None:
    text = f"""
clients: {{r1: {{consume: orders, {client}}}, p1: {{produce: copies, count: 1}}}}
expect: [{{id: recovers, finally: clients-recover, verdict: {verdict}}}]
"""
    passing(text, "cluster/topics/orders/records=40")


@pytest.mark.thorough
def test_producer_that_exhausts_its_count_while_stalled_is_not_recovered() -> None:
    text = """
clients: {p1: {produce: orders, rate: 5/s, count: 25, config: {enable.idempotence: true}}}
steps: [{id: error, at: 1s, fail: b1, apis: [Produce], error: UNKNOWN_SERVER_ERROR, count: 1}]
expect: [{id: recovers, finally: clients-recover, verdict: violated}]
"""
    passing(text)  # the failed batch leaves a gap in aiokafka's sequence numbers


def test_named_keys_use_java_partitioner_and_values_are_serialized() -> None:
    record = RecordSource("p1", Client(produce="orders", keys=["abc"], format="avro"), 1).next(1000)
    assert record.event.partition == 479470107 % 1000  # murmur2("abc")
    order = fastavro.schemaless_reader(io.BytesIO(record.arguments["value"]), AVRO_SCHEMA)
    assert order == json.loads(record.event.decoded) and order["customer"] == "abc"


@pytest.mark.parametrize(
    ("client", "error"),
    [
        ("produce: orders, config: {retries: 1}", "needs library: java or librdkafka"),
        ("produce: orders, config: {acks: 1}", "write `acks: 1` next to config"),
        ("produce: orders, library: librdkafka, config: {plugin.library.paths: x}", "not a config of this client"),
        ("produce: orders, size: 1GB", "clients/x/size"),
        ("produce: orders, size: 1KB, format: json", "either size or format"),
        ("produce: orders, keys: []", "a number of keys, or a list"),
        ("produce: orders, abort-every: 2", "abort-every is for a client with transactions"),
        ("consume: orders, poison: [1]", "poison is for a producer"),
        ("consume: orders, config: {group.instance.id: a}", "needs a consumer group"),
        ("consume: orders, group: g, commit: before, config: {enable.auto.commit: true}", "manual commits"),
        ("consume: orders, group: g, config: {partition.assignment.strategy: cooperative-sticky}", "assignors of"),
    ],
)
def test_a_setting_that_cannot_take_effect_is_rejected(client: str, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        planned(f"clients: {{x: {{{client}}}}}")


@pytest.mark.thorough
def test_automatic_commit_of_a_member_that_exits_at_a_poison_record_is_permitted() -> None:
    member = "{consume: orders, group: g, library: java, config: {auto.offset.reset: earliest}}"
    run = passing(f"clients: {{p1: {{produce: orders, rate: 5/s, poison: [8]}}, r1: {member}}}")
    assert {one.cause for one in run.result.anomalies} == {"committed-offset"}


@pytest.mark.live
@pytest.mark.thorough
def test_every_kind_of_workload_runs_on_librdkafka_and_can_be_killed() -> None:
    document = read_document(
        CLUSTER
        + """
clients:
  p1: {produce: orders, library: librdkafka, rate: 5/s, config: {enable.idempotence: true}}
  p2: {produce: orders, library: librdkafka, rate: 5/s, transactional-id: job, transaction: 500ms, abort-every: 2}
  t1: {transact: orders, to: copies, library: librdkafka, rate: 5/s}
  r1: {consume: copies, library: librdkafka, config: {auto.offset.reset: earliest}}
  w1: {consume: orders, group: new, library: librdkafka, commit: after, config: {group.protocol: consumer}}
  w2:
    consume: orders
    group: classic
    library: librdkafka
    config:
      {partition.assignment.strategy: cooperative-sticky, session.timeout.ms: 4000, heartbeat.interval.ms: 500,
       auto.commit.interval.ms: 500, enable.auto.offset.store: false}
expect:
  - {id: once, finally: copied-exactly-once}
  - {id: durable, finally: no-lost-acks}
  - {id: none-skipped, finally: worked-at-least-once}
  - {id: no-aborted, finally: aborted-never-read}
"""
    )

    async def story(lab: Lab) -> None:
        for condition in ("failed(p2) > 0", "consumed(r1) > 5", "committed(new) > 5", "committed(classic) > 5"):
            assert await lab.wait(condition, timeout="120s")
        for name in ("p1", "t1"):
            await lab.heal((await lab.kill(name)).id)
        async with lab.fault("pause", "w2"):
            assert await lab.wait("group-state(classic) == Empty", timeout="120s"), "the heartbeat thread is paused"

    run = run_story(document | {"duration": "600s"}, story, on="local")
    assert run.result.verdict == "as-expected", [check for check in run.result.checks if not check.is_as_expected]
    assert events(run, ConsumerAssigned)
    assert any("confluent" in event.software for event in events(run, ClientConnected) if event.client == "p1")
    children = [child.as_dict(["cmdline"])["cmdline"] or [] for child in psutil.Process().children()]
    assert not [command for command in children if "librdkafka_process" in " ".join(command)]


@pytest.mark.live
@pytest.mark.extended
def test_librdkafka_consumer_without_a_group_waits_for_a_topic_that_a_step_creates() -> None:
    text = """
clients:
  p1: {produce: late, rate: 10/s}
  r1: {consume: late, library: librdkafka, config: {auto.offset.reset: earliest}}
steps: [{id: create, at: 1s, create-topic: {topic: late, partitions: 2}}]
"""
    document = read_document(CLUSTER + text)
    document["cluster"]["config"]["auto.create.topics.enable"] = False
    run = run_in("local", make_plan(document), 1, "")
    assert run.result.verdict == "as-expected", run.result
    assert {event.partition for event in events(run, RecordConsumed, "r1")} == {0, 1}


@pytest.mark.thorough
@pytest.mark.parametrize("keys", ["group: g, config: {auto.offset.reset: earliest}", "share-group: g"])
def test_member_that_is_still_working_on_its_first_batch_at_the_end_has_recovered(keys: str) -> None:
    passing(
        f"""
clients: {{w1: {{consume: orders, library: java, work: 5s, {keys}}}}}
expect: [{{id: working, finally: clients-recover}}, {{id: unfinished, finally: consumed(w1) < 25}}]
""",
        "overtime=false",
        "cluster/topics/orders/records=100",
        "cluster/config/group.share.auto.offset.reset=earliest",
        "cluster/config/share.coordinator.state.topic.num.partitions=1",
    )


@pytest.mark.thorough
def test_java_producer_starts_over_after_its_transactions_could_not_be_initialized() -> None:
    run = passing("""
clients: {p1: {produce: orders, library: java, rate: 2/s, starts: 1s, transactional-id: job, transaction: 1s}}
steps: [{at: 0s, fail: b1, apis: [InitProducerId], error: TRANSACTIONAL_ID_AUTHORIZATION_FAILED, count: 1}]
expect: [{id: continues, finally: acked(p1) > 0}]
""")
    assert [event.problem for event in events(run, WorkloadFailed)] == [
        "cannot connect: TransactionalIdAuthorizationException"
    ]


@pytest.mark.thorough
def test_aiokafka_producer_gives_up_its_transaction_at_the_delivery_timeout() -> None:
    run = passing("""
clients:
  p1: {produce: orders, rate: 2/s, transactional-id: job, transaction: 500ms, config: {delivery.timeout.ms: 500}}
steps: [{id: stall, at: 2s, hold: p1 -> b1, apis: [Produce], for: 2s}]
expect: [{id: stops, finally: sent(p1) < 8}]
""")
    assert {event.error for event in events(run, RecordFailed)} == {"KafkaTimeoutError"}


@pytest.mark.live
@pytest.mark.thorough
def test_librdkafka_producer_names_its_timeout_and_reports_the_exit_of_its_process() -> None:
    client = Client.model_validate({"produce": "t", "library": "librdkafka", "config": {"delivery.timeout.ms": "50"}})
    library = library_of(client)

    async def use_producer(target: SimpleNamespace) -> None:
        producer = library.producer(target, "p1", client)
        try:
            await producer.start()
            with pytest.raises(library.error) as timed_out:
                await (await producer.send("t", value=b"late"))
            assert library.limits_of(target, client, timed_out.value) == ("delivery.timeout.ms=50",)
            producer.process.kill()
            producer.process.wait()
            with pytest.raises(LabError, match="The librdkafka process of p1 exited"):
                await (await producer.send("t", value=b"abandoned"))
        finally:
            producer.kill()

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(
            use_producer(
                SimpleNamespace(
                    kind="local", spec=planned("").cluster, bootstrap=f"127.0.0.1:{silent.getsockname()[1]}"
                )
            )
        )
