"""The findings for a service that is given no input. They are queries on the record ledger."""

from __future__ import annotations

import re
import zlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.programs import ProgramExited
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.activity import Activity
from fencepost.service.recording.produced import (
    Identify,
    StoredOutput,
    identities_by_batch,
    names_id,
    process_of,
    starts_again,
    stored_outputs,
)
from fencepost.service.recording.records import ServiceRecord
from fencepost.service.result import LOST_RECORDS, Cause, ServiceFinding, Severity, counted
from fencepost.service.verdict.comparison.findings import duplicate_severity, loss_severity
from fencepost.service.verdict.diagnosis import causes
from fencepost.service.verdict.evidence.facts import WriteRejected
from fencepost.service.verdict.evidence.run_facts import RunFacts

_SERIAL = re.compile(r"[^0-9]*([0-9]{1,18})[^0-9]*")
_HOW_TO_SETTLE = (
    "the brokers cannot show whether the service reported that to its caller. To find out, give it a --feed. "
    "If it numbers its records, name that field with --id. If it may drop records, use --guarantee at-most-once."
)
_HARMLESS_GAP_MAX = 1
"""A kill can roll back the transaction that took an ID, which leaves a gap and loses nothing."""


class _Duplicate(NamedTuple):
    cause: Cause
    description: str
    is_producer_retry: bool


def producer_findings(
    verify: Verify, outputs: Sequence[ServiceRecord], activity: Activity, identify: Identify, until_us: int
) -> Iterator[ServiceFinding]:
    """Yield the findings for writes that the brokers lost, stored twice, or rejected and never stored.

    `identify` returns a record's ID. A write that was rejected after `until_us` may yet be retried, and is left out.
    """
    if lost := [batch for batch in activity.lost_batches() if batch.write.event.topic in verify.output]:
        count, cause = sum(batch.write.event.count for batch in lost), causes.explain_lost_batch(activity, lost[0])
        yield ServiceFinding("lost", loss_severity(verify, cause), count, f"{counted(count, 'record')} lost", cause)
    stored = stored_outputs(verify, outputs, activity, identify)
    yield from _duplicates(verify, stored, activity)
    yield from _never_stored(verify, outputs, stored, activity, until_us)


def _never_stored(
    verify: Verify, outputs: Sequence[ServiceRecord], stored: Sequence[StoredOutput], activity: Activity, until_us: int
) -> Iterator[ServiceFinding]:
    """Report the batches that a broker rejected, and whose first record never reached the output afterwards.

    That is normally undecided, because the service may have passed the error on to its own caller. It is a loss only if
    the process ended before it could write again, and the IDs in the service's records show that some are missing: they
    are consecutive numbers, except for a gap at the restart. There is one finding for all such batches, and the first
    batch supplies its cause.
    """
    checksums = {zlib.crc32((output.key or b"") + (output.value or b"")) for output in outputs}
    # `first_record` is the checksum of a batch's first record, so the retries of a batch share one entry. It is
    # negative if that record could not be read.
    dropped = {
        batch.first_record: (arrived_us, batch)
        for arrived_us, batch in activity.rejections()
        if batch.topic in verify.output and arrived_us < until_us
        if batch.first_record >= 0 and batch.first_record not in checksums
    }
    if not dropped:
        return
    first_us, first = next(iter(dropped.values()))
    next_write_us = next((batch.appended_us for batch in activity.batches if batch.appended_us > first_us), until_us)
    has_ended = any(first_us < ended.time_us < next_write_us for ended in activity.select(ProgramExited))
    # With acks=0, the producer never saw the error and had nothing pending.
    was_pending_at_exit = has_ended and first.acks != 0
    first_batch_key = first.topic, first.first_record
    times_us = [
        time_us
        for time_us, rejection in activity.rejections()
        if (rejection.topic, rejection.first_record) == first_batch_key
    ]
    when, partition = RunFacts(activity).at(times_us[0]), TopicPartition(first.topic, first.partition)
    rejected = WriteRejected(when, partition, has_id=True, event=first, attempts=len(times_us), last_us=times_us[-1])
    cause = (
        causes.explain_unsent(first.error, rejected)
        if was_pending_at_exit
        else causes.explain_rejection(activity, rejected)
    )
    evidence = ""
    # If the next process numbers its records from the beginning again, their IDs cannot show a gap.
    if was_pending_at_exit and starts_again(stored):
        cause = causes.RENUMBERED
    elif was_pending_at_exit:
        gap = _gap_at_restart(stored)
        if gap is not None and len(gap) == 0:
            return  # they were sent again with other content, such as a new timestamp
        if gap is not None and len(gap) > _HARMLESS_GAP_MAX:
            evidence = f"the IDs are consecutive, except that {gap[0]} to {gap[-1]} are missing at the restart."
            summary = f"{counted(len(gap), 'record')} lost"
            yield ServiceFinding("lost", loss_severity(verify, cause), len(gap), summary, cause, evidence)
            return
        evidence = "the brokers cannot show whether the service had accepted them. To find out, give it a --feed."
    # Not a proven loss: the service may have reported the error to its own caller.
    severity: Severity = "allowed" if verify.guarantee == "at-most-once" else "warn"
    summary = f"{counted(len(dropped), 'rejected batch', 'rejected batches')} never stored"
    finding = ServiceFinding("dropped", severity, len(dropped), summary, cause, evidence)
    # Without a gap in the IDs, the records were sent again with other content.
    was_resent = _has_consecutive_ids(stored) and all(_is_between(stored, time_us) for time_us, _ in dropped.values())
    if severity == "warn" and not was_pending_at_exit and not was_resent:
        finding = replace(finding, evidence=_HOW_TO_SETTLE, doubt=LOST_RECORDS)
    yield finding


def _is_between(stored: Sequence[StoredOutput], time_us: int) -> bool:
    """Whether outputs were stored before and after a time. A loss at either end leaves no gap in the IDs."""
    return stored[0].batch.appended_us < time_us < stored[-1].batch.appended_us


def _has_consecutive_ids(stored: Sequence[StoredOutput]) -> bool:
    serials = {int(serial[1]) for output in stored if (serial := _SERIAL.fullmatch(output.id))}
    return bool(serials) and len(serials) == max(serials) - min(serials) + 1


def _gap_at_restart(stored: Sequence[StoredOutput]) -> range | None:
    """Return the record IDs that are missing between the service's first process and the later ones.

    For example, if the first process wrote `order-1` to `order-5`, and its successors `order-9` to `order-12`, the
    result is 6 to 8. It is an empty range if nothing is missing. It is None if the IDs cannot show a gap: each must
    contain one number, both sets must be consecutive and not empty, and the later set must be the higher one.
    """
    serials = [(int(serial[1]), output.process) for output in stored if (serial := _SERIAL.fullmatch(output.id))]
    earlier = {number for number, process in serials if process == stored[0].process}
    later = {number for number, _ in serials} - earlier
    is_consecutive = all(ids and max(ids) - min(ids) + 1 == len(ids) for ids in (earlier, later))
    if len(serials) < len(stored) or not is_consecutive or min(later) < max(earlier):
        return None
    return range(max(earlier) + 1, min(later))


def _duplicates(verify: Verify, stored: Sequence[StoredOutput], activity: Activity) -> Iterator[ServiceFinding]:
    """Report the records that a service without input stored twice, with one finding for each cause.

    If the user has said which field identifies a record, every copy counts. Without that, equal records may be
    intended. They all count only if each has a known cause. Otherwise only the producer's retries do.
    """
    duplicates: list[_Duplicate] = []
    for copy in activity.copies(identities_by_batch(stored)):
        if process_of(activity, copy.first_us) != process_of(activity, copy.again_us):
            cause = causes.RESENT_AFTER_RESTART
        else:
            cause = (None if copy.is_in_one_batch else causes.explain_retry(activity, copy.repeat)) or causes.UNKNOWN
        duplicates.append(_Duplicate(cause, copy.description, is_producer_retry=copy.repeat.kind == "retry"))
    # Where equal content is normal, as with heartbeats, only a retry is certainly the same record.
    content_identifies_record = names_id(verify) or all(duplicate.cause != causes.UNKNOWN for duplicate in duplicates)
    by_cause: dict[Cause, list[str]] = defaultdict(list)
    for duplicate in duplicates:
        if content_identifies_record or (duplicate.cause != causes.UNKNOWN and duplicate.is_producer_retry):
            by_cause[duplicate.cause].append(duplicate.description)
    for cause, messages in by_cause.items():
        summary, severity = counted(len(messages), "duplicate"), duplicate_severity(verify, cause)
        yield ServiceFinding("duplicated", severity, len(messages), summary, cause, f"{messages[0]}.")
