"""Explain a service's anomalies from the trace. Without matching evidence, the cause is reported as unknown."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import (
    ClientConnected,
    OffsetListed,
    ProduceAppended,
    ProduceCompleted,
    RecordsFetched,
    RequestFailed,
)
from fencepost.base.trace.events import BrokerStateChanged, StepFired
from fencepost.base.trace.groups import JoinRequested, OffsetCommitted, OffsetFetched, TxnOffsetCommitted
from fencepost.base.trace.programs import ProgramExited, ProgramStarted
from fencepost.base.trace.transactions import TransactionEnded, TransactionStateChanged
from fencepost.scenario.service.activity import Activity
from fencepost.scenario.service.ledger import Entry, Ledger
from fencepost.scenario.service.result import Cause

UNKNOWN = Cause("unknown", "unknown. Nothing that the brokers saw explains it; see the service's log.")

_LATEST = -1
_NEVER_US = 1 << 62
_BEFORE_CRASH_US = 10_000_000
_OFFSET_APIS = ("AddOffsetsToTxn", "TxnOffsetCommit")
_COORDINATOR_ERRORS = (
    "NOT_COORDINATOR",
    "COORDINATOR_NOT_AVAILABLE",
    "COORDINATOR_LOAD_IN_PROGRESS",
    "CONCURRENT_TRANSACTIONS",
)
_ROUTINE_ERRORS = ("MEMBER_ID_REQUIRED", "UNSUPPORTED_VERSION", "CONCURRENT_TRANSACTIONS")


def explain_truncation(writes: Sequence[tuple[str, ProduceCompleted]]) -> Cause:
    """Explain writes that a new leader lacked."""
    node, first = writes[0]
    log = (first.topic, first.partition, first.leader_epoch)
    last = max(w.base_offset + w.count - 1 for _, w in writes if (w.topic, w.partition, w.leader_epoch) == log)
    offsets = f"offset {last}" if last == first.base_offset else f"offsets {first.base_offset}-{last}"
    what = f"{node} {'acknowledged' if first.acks else 'received'} {first.topic}-{first.partition} {offsets}"
    if first.acks not in (0, 1):
        fix = "check the replication factor, min.insync.replicas and unclean.leader.election.enable."
        return Cause("cluster", f"{what} with acks=all, but the next leader did not have that data.", fix)
    client = f'client "{shown(first.client)}" produces with acks={first.acks}.'
    return Cause("acks", f"{client} {what} and failed before a follower had a copy.", "set acks=all.")


def explain_rejection(batch: ProduceCompleted) -> Cause:
    """Explain a rejected write that was not repeated."""
    client = f'client "{shown(batch.client)}"'
    if batch.acks == 0:
        return Cause("acks", f"{client} produces with acks=0, so it never saw {batch.error}.", "set acks=all.")
    return Cause(
        "delivery-error",
        f"writes of {client} were rejected with {batch.error}, and it moved on without writing those records.",
        "check the result of every send, and retry or exit without committing. Review retries and delivery.timeout.ms.",
    )


def explain_retry(batch: ProduceAppended) -> Cause:
    """Explain a record that was sent again after it had been stored."""
    text = f'client "{shown(batch.client)}" resent records that were stored but not acknowledged'
    if batch.producer_id < 0:
        return Cause("retry", f"{text}, and it is not idempotent.", "set enable.idempotence=true.")
    fix = "leave retries to the producer: idempotence does not cover a second send() call."
    return Cause("resend", f"{text}, with a new producer ID or sequence number.", fix)


def skipped_by_reset(activity: Activity, topic: str, entry: Entry) -> int | None:
    """Return when the program jumped over an input to the end of its partition, if it did."""
    if not activity.fetch_times_us(topic, entry.partition, entry.offsets[0]):
        for time_us, _, listed in activity.timed(OffsetListed):
            is_latest = (listed.topic, listed.partition, listed.timestamp) == (topic, entry.partition, _LATEST)
            if is_latest and listed.offset > entry.offsets[0]:
                return time_us
    return None


def explain_loss(activity: Activity, ledger: Ledger, topic: str, entry: Entry) -> Cause:
    """Explain an input that was passed over without output."""
    if skipped_by_reset(activity, topic, entry) is not None:
        text = f"the service looked up the latest offset of {topic} and started there. It never fetched these records."
        return Cause("offset-reset", text, "set auto.offset.reset=earliest.")
    fetches_us = activity.fetch_times_us(topic, entry.partition, entry.offsets[0])
    if not fetches_us:
        return UNKNOWN
    # The output was due between the fetch and the next output of the same partition.
    later = (each for each in ledger.entries[entry.number + 1 :] if each.partition == entry.partition)
    start_us, end_us = fetches_us[0], next((each.output_us for each in later if each.output_us), _NEVER_US)
    writes = [batch for time_us, _, batch in activity.timed(ProduceCompleted) if start_us <= time_us <= end_us]
    truncated = activity.truncated_writes()
    if any(batch in writes for _, batch in truncated):
        return explain_truncation(truncated)
    rejected = next((batch for batch in writes if batch.error != "NONE"), None)
    if writes and writes[0].acks == 0:
        text = f'client "{shown(writes[0].client)}" produces with acks=0, so it cannot notice a write that fails.'
        return Cause("acks", text, "set acks=all.")
    commit = activity.commit_past(topic, entry.partition, entry.offsets[0])
    producers = {batch.producer_id for batch in activity.events(ProduceAppended)}
    aborts_us = [
        t for t, _, end in activity.timed(TransactionEnded) if not end.is_commit and end.producer_id in producers
    ]
    if commit and any(fetches_us[-1] <= time_us <= commit[0] for time_us in aborts_us):
        text = "the service fetched them, aborted a transaction, and then committed past them without a new fetch."
        return Cause("abort-without-rewind", text, "after an abort, seek the consumer back to its committed offsets.")
    if commit and any(commit[0] <= time_us <= end_us for time_us, _, _ in activity.timed(ProgramExited)):
        if any(start_us <= t <= commit[0] and _stops(activity, step) for t, _, step in activity.timed(StepFired)):
            text = "after SIGTERM the service committed their offsets and exited, although their output was not stored."
            return Cause("commit-on-shutdown", text, "on shutdown, flush first, and commit only if that succeeded.")
        text = "the service committed their offsets although their output was not stored, and then its process ended."
        fix = "commit only after the output is confirmed: check each write's result, and set enable.auto.commit=false."
        return Cause("commit-before-write", text, fix)
    return UNKNOWN if rejected is None else explain_rejection(rejected)


def _stops(activity: Activity, step: StepFired) -> bool:
    names = {activity.name, *(started.instance for started in activity.events(ProgramStarted))}
    return step.action in ("stop", "restart") and not names.isdisjoint(step.targets)


def explain_duplicate(activity: Activity, topic: str, entry: Entry) -> Cause:
    """Explain an input that has too many outputs."""
    if entry.injection == "duplicate":
        text = "the input held these records twice, as after a retry upstream, and the service processed both copies."
        return Cause("duplicate-input", text, "deduplicate by ID.")
    fetches_us = activity.fetch_times_us(topic, entry.partition, entry.offsets[0])
    found = (activity.write_of(output.topic, output.partition, output.offset) for output in entry.outputs)
    writes = sorted(filter(None, found), key=lambda write: write[0])
    is_refetched = len(fetches_us) > 1
    for time_us, batch in writes[:-1]:
        is_reprocessed = is_refetched and (batch.producer_id >= 0 or fetches_us[-1] > time_us)
        if not activity.was_acknowledged(batch) and not is_reprocessed:
            return explain_retry(batch)
    if not is_refetched:
        return UNKNOWN
    text = "the service stored their output, and then fetched and processed them again."
    if not writes:
        return Cause("reprocessed", text, "make the write idempotent, or store the offsets in the same transaction.")
    if not activity.is_transactional():
        return Cause(
            "reprocessed", text, "write output and offsets in one transaction; for at-most-once, commit first."
        )
    if activity.timed(OffsetCommitted) and not activity.timed(TxnOffsetCommitted):
        text += " It commits offsets outside its transactions."
        return Cause("reprocessed", text, "commit offsets with sendOffsetsToTransaction, not with the consumer.")
    return Cause("reprocessed", text, "send the next offset to read, with the consumer's current group metadata.")


def explain_phantom(activity: Activity, topic: str) -> Cause:
    """Explain output for input that was never committed."""
    for fetch in activity.events(RecordsFetched):
        if fetch.topic == topic and not fetch.committed_only:
            text = f'client "{shown(fetch.client)}" fetches with read_uncommitted, which includes aborted records.'
            return Cause("read-uncommitted", text, "set isolation.level=read_committed.")
    return UNKNOWN


def explain_reordering(activity: Activity, entry: Entry) -> Cause:
    """Explain an output that was stored after that of a later input."""
    for time_us, _, batch in activity.timed(ProduceCompleted):
        if batch.error != "NONE" and batch.producer_id < 0 and entry.sent_us <= time_us <= (entry.output_us or 0):
            text = f'client "{shown(batch.client)}" is not idempotent, and later writes overtook one that failed.'
            return Cause("retry", text, "set enable.idempotence=true, or max.in.flight.requests.per.connection=1.")
    return UNKNOWN


def explain_crash(activity: Activity, time_us: int) -> Cause:
    """Explain an exit by the error response that preceded it."""
    failure = _last_failure(activity, time_us - _BEFORE_CRASH_US, time_us)
    if failure is None:
        return UNKNOWN
    text = f"the service exited after {failure.api} returned {failure.error}."
    return Cause("unhandled-error", text, "handle the error, or upgrade the client library if it should have retried.")


def explain_stall(activity: Activity, start_us: int, end_us: int, *, first_broker_down: bool) -> Cause:
    """Explain a period without progress."""
    launched_us, connected_us = activity.latest_us(ProgramStarted), activity.latest_us(ClientConnected)
    exits = [event for time_us, event in activity.exits() if start_us <= time_us <= end_us]
    if first_broker_down and 0 < connected_us < min(launched_us, start_us):
        text = "the service connected to no other broker while the first bootstrap server was down."
        return Cause("one-bootstrap-server", text, "list several brokers in bootstrap.servers.")
    if len(exits) > 1:
        text = f"the service exits again after each restart: {exits[-1].last_line}"
        return Cause("crash-loop", text, "handle the error; send unreadable records to a dead-letter topic.")
    if known := librdkafka_hang(activity):
        return known
    failure = _last_failure(activity, 0, end_us)
    if failure is None:
        return UNKNOWN
    libraries = sorted({shown(each.software) for each in activity.events(ClientConnected) if each.software})
    text = f"unknown. The last error that the service received was {failure.error} from {failure.api}."
    return Cause("unknown", text, f"see its log, and look for known hangs in {', '.join(libraries) or 'its client'}.")


def librdkafka_hang(activity: Activity) -> Cause | None:
    """Recognize two known hangs by the request that the client never sent."""
    if not any("rdkafka" in each.software for each in activity.events(ClientConnected)):
        return None
    fix = "restart the service when it makes no progress, and see https://github.com/confluentinc/librdkafka/issues/"
    active_us = max(activity.latest_us(kind) for kind in (OffsetFetched, RecordsFetched, JoinRequested, ProgramStarted))
    if any(
        time_us > active_us and (each.api, each.error) == ("OffsetFetch", "NOT_COORDINATOR")
        for time_us, _, each in activity.timed(RequestFailed)
    ):
        text = "OffsetFetch returned NOT_COORDINATOR, and the consumer read nothing afterwards."
        return Cause("client-bug", f"{text} This matches a known bug in librdkafka.", f"{fix}5586")
    begun_us, epoch = 0, -1
    for time_us, _, change in activity.timed(TransactionStateChanged):
        if change.state == "Ongoing":
            begun_us, epoch = time_us, change.producer_epoch
        elif change.producer_epoch == epoch:  # the client ended it; a timeout bumps the epoch
            begun_us = 0
    if any(
        time_us > begun_us and each.api in _OFFSET_APIS and each.error not in _COORDINATOR_ERRORS
        for time_us, _, each in activity.timed(RequestFailed)
    ):
        return None  # it did send them, and the error reached the application
    launched_us = activity.latest_us(ProgramStarted)
    has_lost_broker = any(
        t > launched_us and each.state == "fenced" for t, _, each in activity.timed(BrokerStateChanged)
    )
    if has_lost_broker and launched_us < activity.latest_us(TxnOffsetCommitted) < begun_us:
        text = "a broker left the cluster, and the producer never added offsets to its last transaction."
        return Cause("client-bug", f"{text} This matches a known bug in librdkafka.", f"{fix}5511")
    return None


def _last_failure(activity: Activity, start_us: int, end_us: int) -> RequestFailed | None:
    failures = reversed(activity.timed(RequestFailed))
    return next(
        (each for t, _, each in failures if start_us <= t <= end_us and each.error not in _ROUTINE_ERRORS), None
    )
