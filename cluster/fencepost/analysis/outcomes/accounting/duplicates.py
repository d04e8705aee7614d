"""Find stored records of observed clients that are copies of earlier ones.

Two records are the same message if their decoded keys and values are equal. Headers do not count, because frameworks
add a new ID to each attempt.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.ledger import LedgerBatch
from fencepost.analysis.logs.attempts import Repetition, original_of
from fencepost.analysis.outcomes.accounting.logs import batch_finding, inconclusive_batch
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.analysis.outcomes.findings import Finding
from fencepost.analysis.wording import span
from fencepost.base.plain_text import shown


def find_duplicates(evidence: Evidence) -> None:
    """Add a finding for each copy. Where the contents of records are not known, the check is inconclusive."""
    # Only the batches of users' clients that a read_committed consumer gets are compared.
    visible = [batch for batch in evidence.observed if evidence.ledger.transactions.is_visible(batch)]
    _compare_contents(evidence, [batch for batch in visible if batch in evidence.records])
    if any(not _is_fully_on_disk(evidence, batch) for batch in visible):
        _compare_summaries(evidence, visible)


def _is_fully_on_disk(evidence: Evidence, batch: LedgerBatch) -> bool:
    """Whether all records of a batch were read from a replica's disk."""
    return len(evidence.records.get(batch, ())) == batch.event.count


def _compare_contents(evidence: Evidence, batches: Iterable[LedgerBatch]) -> None:
    """Add a finding for each record on disk that has the topic, key and value of an earlier one."""
    first_stored: dict[tuple[object, ...], tuple[LedgerBatch, int]] = {}
    for batch in batches:
        for record in evidence.records[batch]:
            if record.value is None:  # deleting a key twice duplicates nothing
                continue
            content = batch.event.topic, record.key, record.value
            original, original_offset = first_stored.setdefault(content, (batch, record.offset))
            if original is not batch or original_offset != record.offset:
                finding = _duplicate(evidence, original, [original_offset], batch, record.offset)
                evidence.findings.add(replace(finding, value=shown(record.value.decode("utf-8", "replace"))))


def _compare_summaries(evidence: Evidence, batches: Sequence[LedgerBatch]) -> None:
    """Find duplicates among batches that are no longer fully on disk, by what the trace recorded about them.

    The trace has a checksum of each batch and of its first record, which misses a copy in the middle of a batch. So the
    check is inconclusive in two cases. One is a batch that follows an unacknowledged, unreadable one of the same client
    and topic, which it may repeat unless the producer was idempotent. The other arises if the replicas' disks were
    read: an unreadable batch that has several records, or is compressed.
    """
    visible = set(batches)
    # By client and topic: the first batch that is not fully on disk, and that its client may have sent again.
    unacknowledged: dict[tuple[str, str], LedgerBatch] = {}
    for batch in batches:
        event, is_fully_on_disk = batch.event, _is_fully_on_disk(evidence, batch)
        # Report a batch that repeats an earlier one, unless the comparison of contents on disk has covered both.
        if repetition := original_of(batch, visible.__contains__):
            original, copied_records = repetition
            was_compared_by_content = is_fully_on_disk and _is_fully_on_disk(evidence, original)
            if not was_compared_by_content:
                offsets = original.offsets[:copied_records]
                evidence.findings.add(_duplicate(evidence, original, offsets, batch, event.base_offset))
        elif earlier := unacknowledged.get((event.client, event.topic)):
            place = f"{earlier.log.key}@{earlier.offsets[0]}"
            reason = (
                f"{shown(event.client)} got no acknowledgement for {place} and may have resent it in another batch. "
                f"{remedies.KEEP_RECORDS}"
            )
            evidence.findings.add_inconclusive("duplicate", inconclusive_batch(evidence, reason, batch))
        if is_fully_on_disk:
            continue
        is_idempotent = event.producer_id >= 0
        may_be_resent = batch.acknowledged_us is None and event.acks != 0 and not is_idempotent
        if may_be_resent:
            unacknowledged.setdefault((event.client, event.topic), batch)
        # The trace has a checksum of only the first record, so the rest of a larger batch cannot be compared.
        has_first_record_checksum = event.first_record >= 0  # the trace has -1 for a compressed batch
        is_identified_by_first_record = event.count <= 1 and has_first_record_checksum
        if evidence.replicas and not is_identified_by_first_record:
            reason = (
                f"{batch.log.key}@{event.base_offset} can no longer be read, so its records cannot be compared. "
                f"{remedies.KEEP_RECORDS}"
            )
            evidence.findings.add_inconclusive("duplicate", inconclusive_batch(evidence, reason, batch))


def _duplicate(
    evidence: Evidence, original: LedgerBatch, offsets: Sequence[int], copy: LedgerBatch, again_at: int
) -> Finding:
    """Return the finding that some records of `original` are stored again, from the offset `again_at` in `copy`."""
    place = f"{original.log.key}@{span(offsets[0], offsets[-1] + 1)}"
    message = f"{place} was stored again at {copy.log.key}@{again_at} by {shown(copy.event.client)}"
    # Did the library retry it, or the application resend it? The producer's history decides, or else the trace.
    if kind := evidence.sent.repetition(original, offsets[0], copy, again_at):
        repetition = Repetition(kind, original)
    else:
        repetition = evidence.ledger.repetitions.of_copy(original, offsets[0], copy, again_at, evidence.records)
    return replace(
        batch_finding(evidence, "duplicate", message, original, offsets),
        again_at=again_at if copy.log is original.log else -1,  # an offset in another log would mislead
        time_us=copy.appended_us,
        process=copy.event.client,
        owners=evidence.ledger.connections.names(copy.connection),
        repetition=repetition,
    )
