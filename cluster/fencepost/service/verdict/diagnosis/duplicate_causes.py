"""Explain surplus and reordered output from the timeline of its input."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RecordsFetched
from fencepost.base.trace.groups import OffsetCommitted, TxnOffsetCommitted
from fencepost.base.trace.transactions import TransactionStateChanged
from fencepost.service.recording.activity import NEVER_US, Activity
from fencepost.service.result import Cause
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.diagnosis.advice import setting
from fencepost.service.verdict.evidence import facts
from fencepost.service.verdict.evidence.facts import because
from fencepost.service.verdict.evidence.timeline import FactTimeline, Timelines
from fencepost.service.verdict.evidence.write_facts import batch_key


def explain_duplicate(timelines: Timelines, timeline: FactTimeline) -> Cause:
    """Explain why an input has too many outputs in the destination of its timeline.

    Either the test sent the input twice on purpose, or a retry, reprocessing or a dependency's outage repeated its
    output. If the destination is a sink, which is an HTTP API, the fix is always an idempotency key.
    """
    if timeline.entry.injection == "duplicate":
        text = "the input held these records twice, as after a retry upstream, and the service processed both copies."
        return because("duplicate-input", text, "deduplicate by ID.", *timeline.select(facts.InputStored))
    topics = [output.topic for output in timelines.tracker.outputs_of(timeline.entry, timeline.topic)]
    kept = [write for write in timeline.select(facts.WriteStored) if write.outcome == "kept"]
    copies = [write for write in kept if write.partition.topic in topics]
    cause = _explain_by_retry_or_reprocessing(timelines, timeline, copies)
    for via in timelines.verify.via:  # an earlier part of the service may have made the copies
        relayed = [write for write in kept if write.partition.topic == via]
        cause = cause or _explain_by_retry_or_reprocessing(timelines, timeline, relayed)
    cause = cause or _explain_by_dependency_outage(timeline, copies)
    if cause is None:
        return causes.UNKNOWN
    if topics[0] in timelines.verify.sinks:
        fix = "send the same idempotency key with each attempt, and name it in the sink's `idempotency-key`."
        return replace(cause, fix=fix)
    return cause


def _explain_by_retry_or_reprocessing(
    timelines: Timelines, timeline: FactTimeline, copies: list[facts.WriteStored]
) -> Cause | None:
    """Explain an input's repeated outputs by a producer's retry, a second fetch, or a restart. Otherwise return None.

    `copies` are the writes that stored those outputs, oldest first. There are none if the destination is not a topic.

    Two consecutive copies may be a producer's retry, unless they come from two instances or reprocessing explains them.
    If no retry is found, the cause is a second fetch of the input or, without one, a restart.
    """
    activity = timelines.activity
    first_us, last_us = (copies[0].time_us, copies[-1].time_us) if copies else (timeline.entry.sent_us, NEVER_US)
    refetches = [fetch for fetch in timeline.select(facts.Fetched, end_us=last_us) if fetch.is_again]
    # Without a second fetch, only a process that keeps its own queue, such as an outbox, repeats after a restart.
    may_have_own_queue = bool(copies) or not timeline.entry.offsets
    exits = timeline.select(facts.ProcessEnded, first_us, last_us) if may_have_own_queue else []
    repeats_us = [fact.time_us for fact in refetches or exits]  # when the service may have begun to process it again
    for original, copy in pairwise(copies):
        is_idempotent = original.write.event.producer_id >= 0
        # An idempotent producer's retries leave no copy, so any reprocessing is the likelier cause. For another
        # producer, it must have begun after the original was stored.
        is_reprocessed = bool(repeats_us) and (is_idempotent or repeats_us[-1] > original.time_us)
        if not is_reprocessed and not _is_of_other_producer(activity, original, copy):
            repeat = activity.repeat(original.write, original.offset, copy.write, copy.offset)
            if cause := causes.explain_retry(activity, repeat, original, copy):
                return cause
    if not repeats_us:
        return None
    has_one_source = len(timeline.stages) == 1  # otherwise it is not known which offset belongs with the output
    if has_one_source and copies and refetches and (omitted := _omitted_offset(timelines, copies[0], refetches[-1])):
        text = "a transaction committed their output without their partition's offset, so they were processed again."
        fix = "send each transaction the next offset of every partition whose records it has processed."
        return because("reprocessed", text, fix, copies[0], omitted, refetches[-1], copies[-1])
    cause = _explain_reprocessing(activity, writes_to_kafka=bool(copies)) if refetches else causes.RESENT_AFTER_RESTART
    if refetches and _has_committed_own_offset(activity, refetches[-1], first_us):
        text = (
            f"{cause.text} After that output, it had committed offset {refetches[-1].offset}, the record's own offset."
        )
        fix = f"commit the next offset to read, which is offset + 1. If it already does, {cause.fix}"
        cause = Cause(cause.code, text, fix)
    return because(cause.code, cause.text, cause.fix, *copies[:1], (refetches or exits)[-1], *copies[-1:])


def _omitted_offset(
    timelines: Timelines, original: facts.WriteStored, refetch: facts.Fetched
) -> facts.OffsetOmitted | None:
    """Return the commit of an output's transaction, if it left out the partition that was then fetched again.

    For example, a transaction stores the output for a record of orders-0, but commits only an offset of orders-1. The
    result is None if the service never commits offsets in transactions, or had committed past the record by `refetch`.
    """
    activity, producer_id = timelines.activity, original.write.event.producer_id
    offsets = activity.select(TxnOffsetCommitted)  # a service without any keeps its progress in another way
    commit = activity.commit_past(refetch.partition, refetch.offset)
    was_committed = commit is not None and commit.time_us <= refetch.time_us
    if not offsets or was_committed:
        return None
    ends = [
        change
        for change in activity.select(TransactionStateChanged)
        if change.event.producer_id == producer_id and change.event.state in ("PrepareCommit", "PrepareAbort")
    ]
    own_end = next((end for end in ends if original.time_us <= end.time_us <= refetch.time_us), None)
    if own_end is None or own_end.event.state != "PrepareCommit":
        return None
    began_us = max((end.time_us for end in ends if end.time_us < original.time_us), default=0)
    included = {
        TopicPartition(sent.event.topic, sent.event.partition)
        for sent in offsets
        if sent.event.producer_id == producer_id and began_us < sent.time_us <= own_end.time_us
    }
    if refetch.partition in included:
        return None
    return facts.OffsetOmitted(timelines.run.of(own_end), refetch.partition, tuple(sorted(included)))


def _has_committed_own_offset(activity: Activity, refetch: facts.Fetched, stored_us: int) -> bool:
    """Whether the service seems to commit the last offset that it processed, instead of the next one to read.

    There are two signs of that off-by-one error. The service committed the refetched record's own offset after its
    output was stored, at `stored_us`. And none of its commits in the partition was beyond all that it had fetched.
    """
    commits = [commit for cursor in activity.cursors(refetch.partition) for commit in cursor.commits]
    fetched = activity.select(RecordsFetched)
    fetches = [fetch for fetch in fetched if (fetch.event.topic, fetch.event.partition) == refetch.partition]
    has_caught_up = any(
        all(fetch.event.last_offset < commit.offset for fetch in fetches if fetch.time_us <= commit.time_us)
        for commit in commits
    )
    later = (commit for commit in commits if stored_us <= commit.time_us <= refetch.time_us)
    return not has_caught_up and any(commit.offset == refetch.offset for commit in later)


def _is_of_other_producer(activity: Activity, original: facts.WriteStored, copy: facts.WriteStored) -> bool:
    """Whether a copy has another producer ID that was in use before the original, as that of a second instance is."""
    producer_id = copy.write.event.producer_id
    earlier = (batch.event.producer_id for batch in activity.batches if batch.appended_us < original.time_us)
    return producer_id != original.write.event.producer_id and producer_id in earlier


def _explain_by_dependency_outage(timeline: FactTimeline, copies: list[facts.WriteStored]) -> Cause | None:
    """Explain duplicates by a dependency that failed while the input was pending, so that the service tried again.

    `copies` are the writes to Kafka that stored the duplicates. There are none if they are rows or requests.
    """
    calls = timeline.select(facts.SinkCalled)
    last_us = max((attempt.time_us for attempt in copies or calls), default=timeline.entry.output_us or NEVER_US)
    if not (outages := timeline.select(facts.DependencyFailed, end_us=last_us)):
        return None
    text = f"these records were processed while {outages[0].clause}"
    if copies:  # a unique key in the database cannot take back a record
        text += ", and their output was sent more than once."
        fix = "do not repeat a confirmed send when a call to the dependency fails, or deduplicate by ID downstream."
    else:
        text += ", so a write that succeeded may have been repeated."
        fix = "make the write idempotent, for example with a unique key."
    return because("dependency-retry", text, fix, outages[0], *(copies or calls)[:2])


def _explain_reprocessing(activity: Activity, *, writes_to_kafka: bool) -> Cause:
    """Return the cause for input that was fetched and output twice, with the fix that suits how the service writes."""
    text = "the service fetched them more than once, and stored their output again."
    if not writes_to_kafka:
        return Cause("reprocessed", text, "make the write idempotent, or store the offsets in the same transaction.")
    if not activity.is_transactional():
        return Cause(
            "reprocessed", text, "write output and offsets in one transaction; for at-most-once, commit first."
        )
    if activity.select(OffsetCommitted) and not activity.select(TxnOffsetCommitted):
        text += " It commits offsets outside its transactions."
        return Cause("reprocessed", text, "commit offsets with sendOffsetsToTransaction, not with the consumer.")
    fix = (
        "send the next offset to read, with the consumer's current group metadata. "
        "If the client takes only a group ID, finish the open transaction before its partitions are revoked."
    )
    return Cause("reprocessed", text, fix)


def explain_second_outcome(timeline: FactTimeline) -> Cause:
    """Explain an input with output in two destinations that the contract allows only as alternatives."""
    if not (again := [fetch for fetch in timeline.select(facts.Fetched) if fetch.is_again]):
        return causes.UNKNOWN
    text = "the service fetched them again, and decided differently the second time."
    fix = "store each decision by ID, and repeat it for an input that comes again."
    return because("reprocessed", text, fix, again[0])


def explain_reordering(timelines: Timelines, timeline: FactTimeline) -> Cause:
    """Explain an output that was stored after that of a later input.

    The only known cause is that a batch was rejected, and a producer without idempotence then retried it successfully.
    """
    stored_batches = {batch_key(stored.write.event) for stored in timeline.select(facts.WriteStored)}
    for rejected in timeline.select(facts.WriteRejected):
        # Idempotence does not order a record that the application sends again in a new batch.
        is_idempotent = rejected.event.producer_id >= 0
        if not is_idempotent and batch_key(rejected.event) in stored_batches:
            client = causes.client_name(rejected.event.client)
            text = f"{client} is not idempotent, and later writes overtook one that failed."
            fix = f"set {setting(timelines.activity, 'idempotence')}, or allow one request in flight."
            return because("retry", text, fix, rejected, *timeline.select(facts.WriteStored)[:1])
    return causes.UNKNOWN
