"""A supervisor and a live view forget deleted topics, groups and transactional IDs, and no result changes."""

import re
from functools import cache
from types import SimpleNamespace

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from msgspec.structs import replace
from tests.lab.supervisor.observed_cluster import follow, observed, reachable
from tests.lab.supervisor.snapshot_views import SHARED_CLUSTER, brokers_view

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster import deleted_names
from fencepost.analysis.cluster.metrics.prometheus import prometheus_text
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.logs.timeline import Leadership, PartitionLog
from fencepost.analysis.views.frames import Frames
from fencepost.base.trace.clients import ClientConnected, ClientDisconnected, OffsetListed, RecordsFetched
from fencepost.base.trace.events import NodeStarted, NodeStopped, PartitionMetadataApplied, TopicDeleted, Traced
from fencepost.base.trace.groups import GroupAssigned, GroupStateChanged, OffsetFetched
from fencepost.lab import LAB
from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import RETENTION_S, ExperimentRecording
from fencepost.lab.supervisor.experiment_recorder import ExperimentRecorder
from fencepost.lab.supervisor.trace_log import MARK, TraceLog
from fencepost.scenario import make_plan, read_document, run_story
from fencepost.scenario.run.checks.evaluation import evaluate_trace

pytestmark = pytest.mark.thorough

ROUNDS = 12
DOCUMENT = """
lab: v2
name: churn
duration: 1h
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  topics: {orders: {replication-factor: 2}}
  config:
    group.initial.rebalance.delay.ms: 0
    offsets.retention.check.interval.ms: 1000
    offsets.topic.num.partitions: 1
    transaction.state.log.num.partitions: 1
    transaction.remove.expired.transaction.cleanup.interval.ms: 1000
    transactional.id.expiration.ms: 2000
"""


async def _use_once(lab, name):
    await lab.create_topic(topic=name, replication_factor=2, config={"min.insync.replicas": 2})
    connection = {"bootstrap_servers": "b1:9092", "client_id": "app"}
    async with AIOKafkaProducer(transactional_id=name, **connection) as producer, producer.transaction():
        await producer.send(name, b"tea")
    async with AIOKafkaConsumer(name, group_id=name, auto_offset_reset="earliest", **connection) as consumer:
        await consumer.getone()


@cache
def churned(*, reuses_name=False):
    """Return a cluster and its trace. Round N uses the name `scratch-N`. Finally, b2 restarts and replays all that.

    With `reuses_name`, every round uses `scratch-0`, and the last one keeps its topic.
    """

    async def story(lab):
        for number in range(ROUNDS):
            name = f"scratch-{0 if reuses_name else number}"
            await _use_once(lab, name)
            if not reuses_name or number < ROUNDS - 1:
                await lab.delete_topic(topic=name)
        await lab.sleep("5s")
        await lab.restart("b2")
        await lab.sleep("3s")

    document = read_document(DOCUMENT)
    spec = make_plan(document).cluster
    trace = run_story(document, story, on="sim", seed=1).trace
    return spec, [traced for traced in trace if traced.node in spec.node_names]


@pytest.fixture(autouse=True)
def _keep_two(monkeypatch):
    monkeypatch.setattr(deleted_names, "DELETED_NAMES_KEPT", 2)


def forget_all(log):
    for ages in (2, 4):
        log.model.forget_deleted(log.state.now_us + ages * deleted_names.DELETED_NAME_AGE_US_MAX)


def scratch_names(root):
    """Return the names that occur anywhere in an object's data, except in sentences."""
    words = (value for value in reachable(root) if isinstance(value, str) and " " not in value)
    return set(re.findall(r"scratch-\d+", " ".join(words)))


def test_supervisor_keeps_only_the_newest_names_and_all_totals(tmp_path):
    spec, trace = churned()
    log, whole = follow(TraceLog(spec, tmp_path, 1 << 30), trace), ClusterState(spec.node_ids)
    for traced in trace:
        whole.apply(traced)
    assert len(scratch_names(whole)) == ROUNDS
    assert 2 <= len(scratch_names(log)) <= 4
    metrics = [sorted(prometheus_text(state, whole.now_us).splitlines()) for state in (log.state, whole)]
    assert metrics[0] == metrics[1]
    assert not re.search(r"scratch|\(deleted\)", str(metrics))
    log.model.forget_deleted(whole.now_us + 2 * deleted_names.DELETED_NAME_AGE_US_MAX)
    assert not log.state.incarnations.deleted and not log.state.groups and not log.state.transactions
    assert log.ledger.acknowledgements.lost_total() == 0


def test_deleted_group_is_forgotten_although_its_topic_stays():
    model = TraceModel(ClusterState(), keeps_details=False)
    model.apply(
        Traced(1, "b1", OffsetFetched("scratch-0", "orders", 0, offset=-1, epoch=0, client="app")),
        Traced(2, "b1", GroupStateChanged("scratch-0", "Dead", generation=0, members=(), leader="")),
    )
    for ages in (2, 4):
        model.forget_deleted(ages * deleted_names.DELETED_NAME_AGE_US_MAX)
    assert not scratch_names(model.ledger)


def test_restarted_broker_does_not_bring_forgotten_topics_back(tmp_path):
    spec, trace = churned()
    restart = max(index for index, traced in enumerate(trace) if isinstance(traced.event, NodeStarted))
    log, recording = TraceLog(spec, tmp_path, 1 << 30), ExperimentRecording()
    ExperimentObserver(log.model, [], recording, 0, 0.0)
    follow(log, [*trace[:restart], Traced(trace[restart].time_us, LAB, MARK)])
    changes, seen, mark = list(recording.config_changes), set(), log.mark
    follow(log, trace[restart:], lambda: seen.update(key.topic for key in log.state.partitions))
    assert "scratch-0" in scratch_names(trace[restart:]) - scratch_names(mark.state())
    assert not scratch_names(seen)
    assert recording.config_changes == changes
    events = [*mark.snapshot, *trace[restart:]]
    result = evaluate_trace(spec, events, list(INVARIANTS), since_us=mark.time_us, state_at_mark=mark.state)
    assert not [check.id for check in result.checks if check.violation_count]


def test_live_view_keeps_only_the_newest_names():
    frames, page = Frames(), {}
    for traced in churned()[1]:
        for frame in filter(None, [*frames.take([traced]), frames.forget_deleted(traced.time_us)]):
            page |= frame.changes
    assert 2 <= len(scratch_names(frames)) <= 4
    assert {key: value for key, value in page.items() if value} == {
        key: value for key, value in frames.state.items() if value
    }


def _visits(count):
    """Return the trace of a topic, and of a consumer that reads each record on a new connection, a minute apart."""
    trace = list(churned(reuses_name=True)[1])
    fetch = next(one for one in reversed(trace) if isinstance(one.event, RecordsFetched))
    for number in range(1000, 1000 + count):
        events = [
            ClientConnected("app", number),
            replace(fetch.event, connection=number, first_offset=number, last_offset=number),
            OffsetListed("app", "scratch-0", 0, timestamp=-1, offset=number + 1, connection=number),
            ClientDisconnected("app", number),
        ]
        time_us = trace[-1].time_us + 60_000_000
        trace += [Traced(time_us, fetch.node, event) for event in events]
    return trace


def test_live_view_does_not_grow_with_closed_connections():
    def kept_connections(visits):
        frames = Frames()
        for traced in _visits(visits):
            frames.take([traced])
            frames.forget_deleted(traced.time_us)
        return sum(isinstance(value, ObservedConnection) for value in reachable(frames))

    assert kept_connections(30) == kept_connections(15)


@pytest.mark.parametrize(
    ("closed_ages", "is_last_fetcher", "is_kept"), [(2, False, False), (2, True, True), (0, False, True)]
)
def test_stream_is_kept_if_its_connection_closed_recently_or_fetched_last(closed_ages, is_last_fetcher, is_kept):
    trace, model = _visits(2), TraceModel(ClusterState(), keeps_details=False)
    model.apply(*trace)
    connection = model.ledger.connections.get(trace[-1].node, 1001 if is_last_fetcher else 1000, "app")
    model.forget_deleted(trace[-1].time_us + closed_ages * deleted_names.DELETED_NAME_AGE_US_MAX)
    assert ((connection, ("scratch-0", 0)) in model.ledger.reads._streams) == is_kept


@pytest.mark.parametrize("is_recreated", [False, True])
def test_topic_that_lost_records_is_kept(tmp_path, is_recreated):
    spec, trace, _, _ = brokers_view(SHARED_CLUSTER)
    log, end_us = follow(TraceLog(spec, tmp_path, 1 << 30), trace), trace[-1].time_us
    lost = log.ledger.acknowledgements.lost_total()
    follow(log, [Traced(end_us, node, TopicDeleted("orders", 1000)) for node in spec.node_names])
    if is_recreated:
        old = next(
            one.event for one in trace if type(one.event) is PartitionMetadataApplied and one.event.topic == "orders"
        )
        follow(log, [Traced(end_us, "b1", replace(old, topic_id="new", metadata_offset=1001))])
    forget_all(log)
    assert log.ledger.acknowledgements.lost_total() == lost > 0


def test_reused_name_keeps_only_its_living_topic(tmp_path):
    spec, trace = churned(reuses_name=True)
    log, whole = follow(TraceLog(spec, tmp_path, 1 << 30), trace), TraceLog(spec, tmp_path / "whole", 1 << 30)
    whole.model.apply(*trace)
    forget_all(log)
    timeline, now_us = log.ledger.timeline, log.state.now_us
    assert len(timeline.logs["scratch-0", 0]) == 1
    assert not log.state.incarnations.all_deleted()
    assert len(timeline.configs.during("scratch-0", "b1", 0, now_us)) < ROUNDS

    def results(one):
        return (
            sorted(prometheus_text(one.state, now_us).splitlines()),
            repr(one.ledger.timeline.logs["scratch-0", 0][-1].versions),
            one.ledger.timeline.configs.during("scratch-0", "b1", now_us, now_us),
            one.ledger.acknowledgements.lost_total(),
        )

    assert results(log) == results(whole)


def test_replaced_topic_is_kept_for_a_late_broker(tmp_path):
    spec, trace = churned(reuses_name=True)
    deleted_us = next(traced.time_us for traced in trace if isinstance(traced.event, TopicDeleted))
    log = follow(
        TraceLog(spec, tmp_path, 1 << 30), [one for one in trace if one.node != "b2" or one.time_us < deleted_us]
    )
    forget_all(log)
    assert [kept.incarnation for kept in log.ledger.timeline.logs["scratch-0", 0]] == [0, ROUNDS - 1]


def test_live_view_of_a_reused_name_does_not_change():
    def shown(frames):
        return {key: value for key, value in frames.state.items() if value and "scratch-0-0" in key}

    forgetful, whole = Frames(), Frames()
    for traced in churned(reuses_name=True)[1]:
        list(whole.take([traced]))
        list(forgetful.take([traced]))
        forgetful.forget_deleted(traced.time_us)
    assert shown(forgetful) == shown(whole) != {}


@pytest.mark.parametrize("holder", ["supervisor", "live view"])
def test_nothing_refers_to_the_log_of_a_replaced_topic(tmp_path, holder):
    spec, trace = churned(reuses_name=True)
    if holder == "supervisor":
        root, _, _ = observed(spec, trace, tmp_path)
        forget_all(root)
    else:
        root = Frames()
        list(root.take(trace))
        for ages in (2, 4):
            root.forget_deleted(trace[-1].time_us + ages * deleted_names.DELETED_NAME_AGE_US_MAX)
    logs = [value for value in reachable(root) if isinstance(value, PartitionLog) and value.key.topic == "scratch-0"]
    assert [log.incarnation for log in logs] == [ROUNDS - 1]
    known = {leader for logs in root.ledger.timeline.logs.values() for log in logs for leader in log.leaders}
    assert {value for value in reachable(root.ledger.reads.cursors) if isinstance(value, Leadership)} <= known


@pytest.mark.parametrize(
    ("fault_s", "is_active", "is_kept"),
    [(None, False, False), (-5000, False, False), (-5000, True, True), (-1000, False, True), (1, False, True)],
)
def test_clients_of_forgotten_topics_stay_while_a_scenario_can_include_them(tmp_path, fault_s, is_active, is_kept):
    origin_s = 10_000
    log, recording, observer = observed(*churned(), tmp_path, origin_s)
    history = [] if fault_s is None else [SimpleNamespace(since_ms=1000 * (origin_s + fault_s), ended_ms=None)]
    recorder = ExperimentRecorder(None, SimpleNamespace(history=history, active=history if is_active else []), None)
    recorder._recording = recording
    recorder._release_old(observer, origin_s + 100)
    if is_kept:
        assert (
            len(recording.writers) == len(recording.readers) == len(scratch_names(recording.config_changes)) == ROUNDS
        )
    else:
        assert 2 <= len(scratch_names((log, observer))) <= 4
    recorder._release_old(observer, origin_s + 2 * RETENTION_S)
    assert len(recording.writers) == (ROUNDS if fault_s == 1 else 0)  # the latest experiment can always be saved


def test_consumer_of_a_forgotten_topic_is_absent_although_its_client_id_is_connected(tmp_path):
    spec, trace = churned()
    hidden = ClientDisconnected | GroupAssigned | NodeStopped
    restart = max(index for index, traced in enumerate(trace) if isinstance(traced.event, NodeStarted))
    log, recording, observer = observed(
        spec, [traced for traced in trace[:restart] if not isinstance(traced.event, hidden)], tmp_path
    )
    assert log.state.observed["app"].connections and {reader.group for reader in recording.readers} == {""}
    forget_all(log)
    observer.traffic.list_members(RETENTION_S)
    assert max(reader.last_s for reader in recording.readers) < RETENTION_S
