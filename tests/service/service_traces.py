"""Constructed traces of a service `app` that copies three inputs from in-0 to out-0."""

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.base.trace.clients import OffsetListed, ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import BatchAppended, PartitionRoleChanged, Traced
from fencepost.base.trace.groups import GroupAssigned, OffsetCommitted, OffsetFetched
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.live_activity import LiveActivity
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.recording.tracker import ANYWHERE, InputTracker, TrackedInput
from fencepost.service.verdict.diagnosis.loss_causes import explain_loss
from fencepost.service.verdict.evidence.timeline import Timelines

FETCH = RecordsFetched("app", "in", 0, 0, 2, 3, 0, 3, 3)
COMMIT = OffsetCommitted("g", 1, "in", 0, 3, 0, "app")
RESTART = [ProgramExited("service-1", -9, True), ProgramStarted("service-1")]
RESET_OF_RETRIES = [
    GroupAssigned("g", 2, "n", ("retry-0",), "app"),
    OffsetFetched("g", "retry", 0, -1, 0, "app"),
    OffsetListed("app", "retry", 0, -1, 1),
    OffsetCommitted("g", 2, "retry", 0, 1, 0, "app"),
]
OUTPUT_US = 99


def appended(offset, acks=-1, topic="out", **fields):
    return ProduceAppended("app", topic, 0, offset, 1, 0, acks, **fields)


def unanswered(offset):
    return [appended(offset), ProduceCompleted("app", "out", 0, offset, 1, 0, -1, responded=False)]


def acknowledged(offset, acks=-1):
    return [appended(offset, acks), ProduceCompleted("app", "out", 0, offset, 1, 0, acks)]


def activity_of(events):
    """Pass the events to a real ledger, one per microsecond from 1, on partitions that b2 leads."""
    checks = InvariantSet([], Setting())
    activity = LiveActivity("service", lambda client: client == "app", checks.ledger)

    def emit(time_us, event):
        traced = Traced(time_us, "service" if isinstance(event, ProgramExited | ProgramStarted) else "b2", event)
        checks.on_event(traced)
        activity.on_event(traced)

    for topic in ("in", "other", "out", "retry", "retry-2"):
        emit(0, PartitionRoleChanged(topic, 0, "leader", 0, 0, 0))
    emit(0, BatchAppended("in", 0, "leader", 0, 2, 0))
    for time_us, event in enumerate(events, start=1):
        if isinstance(event, ProduceAppended):
            emit(time_us, BatchAppended(event.topic, 0, "leader", event.base_offset, event.base_offset, 0))
        emit(time_us, event)
    return activity


def tracker_of(outputs, yields=(1,)):
    """Three inputs with one key. `outputs` lists the input behind each output record."""
    record = ServiceRecord(b"k", b"", (), "in")
    tracker = InputTracker(100, yields, [TrackedInput(n, record, 0, partition=0, offsets=[n]) for n in range(3)])
    tracker.required = 3
    for offset, number in enumerate(outputs):
        tracker.add_output(ServiceRecord(None, b"%d" % number, (), "out", 0, offset), [number], OUTPUT_US)
    return tracker


def submitted(tracker, acknowledged_numbers):
    """Turn the inputs into ones that were given to the service directly."""
    for entry in tracker.inputs:
        entry.record, entry.partition, entry.offsets = ServiceRecord(b"k", b""), -1, []
        entry.is_acknowledged = entry.number in acknowledged_numbers
    return tracker


def loss_cause(activity, tracker, **keys):
    """Explain why the last input has no output."""
    timelines = Timelines(Verify.model_validate(keys or {"input": "in", "output": "out"}), tracker, activity)
    return explain_loss(timelines, timelines.of(tracker.inputs[2], ANYWHERE))


def mentioned_inputs(records, record, count):
    """Return which of the first `count` inputs have their IDs where a record may hold one."""
    return records.numbers_in(" ".join(text for _, text in records.id_parts(record)), count)
