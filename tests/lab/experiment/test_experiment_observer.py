"""What the supervisor records of an experiment from the brokers' events alone, and for how long it traces."""

from types import SimpleNamespace

import pytest

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.event import Traced
from fencepost.base.trace.groups import OffsetRemoved
from fencepost.base.trace.shares import ShareStateReset
from fencepost.lab.experiment.observer import ExperimentObserver
from fencepost.lab.experiment.recording import ExperimentRecording
from fencepost.lab.supervisor.experiment_recorder import ExperimentRecorder
from fencepost.scenario import make_plan, run_in_simulation

SECOND = 1_000_000


def observed(step, duration, *later_steps, consumers=(), **producer):
    """Return the recording of a simulated run, and the run's result."""
    document = {
        "lab": "v2",
        "name": "observed",
        "duration": duration,
        "cluster": {"brokers": 2, "controllers": 1, "topics": {"t": {"replicas": [["b1", "b2"]]}}},
        "clients": {"p1": {"produce": "t", "rate": "2/s", "acks": "all", **producer}, **dict(consumers)},
        "steps": [{"id": "fault", **step}, *later_steps],
    }
    run = run_in_simulation(make_plan(document), 1, "", is_hashing=False)
    model, recording = TraceModel(ClusterState(), keeps_details=False, follows_reads=False), ExperimentRecording()
    observer, due_us = ExperimentObserver(model, [], recording, 0, 0), SECOND
    for traced in run.trace:
        while due_us < traced.time_us:
            observer.update(due_us)
            due_us += SECOND
        if traced.node not in document["clients"]:
            model.apply(traced)
    return recording, run.result


@pytest.mark.thorough
@pytest.mark.parametrize(("is_idempotent", "duplicates"), [(False, 1), (True, 0)])
def test_retries_count_as_duplicates_only_if_they_are_stored_again(is_idempotent, duplicates):
    step = {"at": "1s", "lose-reply": "b1", "apis": ["Produce"], "count": 1}
    recording, result = observed(step, "3s", config={"enable.idempotence": is_idempotent})
    assert sum(recording.duplicates.values()) == result.duplicates == duplicates


@pytest.mark.thorough
def test_operations_are_recorded_once_and_relative_to_their_logs():
    reset = {"group": "g", "topic": "t", "partition": 0}
    done_and_recorded = [
        ("reset-offsets", reset | {"to": 0}, reset | {"to": "earliest"}),
        ("reset-offsets", reset | {"to": 7}, reset | {"to": "latest", "lag": 3}),
        ("reset-offsets", reset | {"to": "latest", "lag": 2}, None),
        ("delete-records", {"partition": "t-0", "before": 4}, {"partition": "t-0", "keep": 6}),
        ("delete-records", {"partition": "t-0", "keep": 1}, None),
        ("delete-records", {"partition": "t-0"}, None),
        ("add-partitions", {"topic": "t", "total": 3}, None),
        ("add-partitions", {"topic": "t", "total": 4}, None),
        ("delete-topic", {"topic": "t"}, None),
        ("create-topic", {"topic": "t", "partitions": 2, "replication-factor": 2}, None),
    ]
    steps = [{"id": f"s{i}", "at": f"{i + 2}s", verb: done} for i, (verb, done, _) in enumerate(done_and_recorded)]
    restart = {"id": "replay", "at": "12s", "kill": "b2", "for": "1s"}
    recording, _ = observed(steps[0], "15s", *steps[1:], restart, rate="20/s", count=10)
    assert [(operation.verb, operation.arguments) for operation in recording.operations[1:]] == [
        (verb, recorded or done) for verb, done, recorded in done_and_recorded
    ]


@pytest.mark.parametrize(
    ("event", "verbs"),
    [
        (ShareStateReset("g", "t", "id", 0), ["reset-share-group"]),
        (OffsetRemoved("g", "t", 0, "deleted"), ["delete-offsets"]),
        (OffsetRemoved("g", "t", 0, "group-deleted"), ["delete-offsets"]),
        (OffsetRemoved("g", "t", 0, "expired"), []),
        (OffsetRemoved("g", "t", 0, "topic-deleted"), []),
    ],
)
def test_offsets_that_an_administrator_discards_are_recorded(event, verbs):
    model, recording = TraceModel(ClusterState(), keeps_details=False, follows_reads=False), ExperimentRecording()
    ExperimentObserver(model, [], recording, 0, 0)
    model.apply(Traced(SECOND, "b1", event))
    assert [operation.verb for operation in recording.operations] == verbs


@pytest.mark.thorough
def test_steady_producer_that_never_returns_has_a_stall_and_no_known_wait():
    recording, _ = observed({"at": "4.2s", "kill": "b1"}, "22s", count=8)
    (writer,) = recording.writers
    assert 8 < writer.last_s - writer.blocked_s < 15
    evidence = writer.waits.measure(0, 60)
    assert evidence.stall_s > 8 and max(evidence.seen_s, evidence.by_timestamps_s) < 1


@pytest.mark.thorough
@pytest.mark.parametrize(("producer", "is_unknown"), [({"rate": "0.02/s"}, True), ({"count": 1}, False)])
def test_wait_after_a_single_write_is_unknown_unless_the_producer_has_left(producer, is_unknown):
    recording, _ = observed({"at": "2s", "kill": "b1"}, "20s", **producer)
    (writer,) = recording.writers
    assert writer.blocked_s is None and bool(writer.waits.stalls) == is_unknown


@pytest.mark.thorough
def test_wait_for_a_group_that_starts_again_is_recorded_with_that_start():
    consumers = {"reader": {"consume": "t", "group": "g"}}
    recording, _ = observed({"at": "5s", "stop": "reader", "for": "2s"}, "12s", consumers=consumers)
    (restart,) = recording.restarts
    assert 4 < restart.longest_wait_s < 6 and max(recording.read_waits_s.values()) < 1


@pytest.mark.parametrize(("ended_ms", "until_s"), [(None, 100 + 3600), (130_000, 130 + 60)])
def test_tracing_ends_even_if_a_fault_is_never_healed(ended_ms, until_s):
    fault = SimpleNamespace(since_ms=100_000, ended_ms=ended_ms)
    faults = SimpleNamespace(history=[fault], active=[] if ended_ms else [fault])
    assert ExperimentRecorder(None, faults, None)._traced_until_s() == until_s


@pytest.mark.thorough
def test_clients_are_recorded_with_the_software_that_they_announced():
    consumers = {
        "r1": {"consume": "t", "group": "g", "committed": "end"},
        "r2": {"consume": "t", "library": "aiokafka"},
    }
    recording, _ = observed({"at": "1s", "pause": "b2", "for": "100ms"}, "2s", consumers=consumers)
    software = {client.client: client.software for client in (*recording.writers, *recording.readers)}
    assert software == {"p1": "fencepost 4.2", "r1": "fencepost 4.2", "r2": ""}
