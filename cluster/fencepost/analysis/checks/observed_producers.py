"""Find lost, duplicated and reordered records of producers that only the brokers report.

Where the brokers' view cannot decide a question, a doubt is recorded, which makes the check inconclusive.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from fencepost.analysis.checks.evidence import Evidence
from fencepost.analysis.checks.history import Doubt, Finding
from fencepost.analysis.checks.history.versions import KeyVersions
from fencepost.analysis.checks.ledger import Batch
from fencepost.analysis.checks.timeline import PartitionLog
from fencepost.analysis.model.wording import span
from fencepost.base.plain_text import shown
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.protocol.records import Record


def stored_records(evidence: Evidence) -> dict[Batch, Sequence[Record]]:
    """Return the records of each observed batch that is on a replica's disk."""
    wanted = {(one.log.key, one.event.base_offset, one.event.leader_epoch): one for one in evidence.observed}
    found: dict[Batch, Sequence[Record]] = {}
    for partition, replicas in evidence.replicas.items() if wanted else ():
        for replica in replicas.values():
            for stored in replica.batches:
                batch = wanted.pop((partition, stored.base_offset, stored.leader_epoch), None)
                if batch is not None and batch.log.removal is None:
                    found[batch] = stored.records
    return found


def check_producers(evidence: Evidence, versions: Mapping[str, KeyVersions]) -> None:
    """Add findings and doubts about the observed batches to `evidence.findings`."""
    for time_us, event in evidence.ledger.unmatched:
        if time_us >= evidence.since_us and evidence.ledger.is_observed(event, time_us):
            place = f"{event.topic}-{event.partition}@{event.base_offset}"
            evidence.findings.doubts["unseen"] = Doubt(f"{place} was acknowledged, but its append is not in the trace")
    fetched = _fetched_offsets(evidence)
    for batch in evidence.observed:
        if batch.acknowledged_us is not None and evidence.ledger.decision(batch) is not False:
            _check_kept(evidence, batch, versions, fetched.get(batch.log, set()))
    for batch in evidence.ledger.batches:  # with acks=0, not even a workload knows where its records are
        if batch.event.acks == 0 and (missing := _missing_from_read_back(evidence, batch, versions)):
            message = f"{batch.log.key}@{missing[0]} was committed, and the read-back did not return it"
            evidence.findings.add(_finding("vanished", message, batch, missing))
    visible = [batch for batch in evidence.observed if evidence.ledger.is_visible(batch)]
    _compare_contents(evidence, [batch for batch in visible if batch in evidence.records])
    _compare_checksums(evidence, visible)
    _check_order(evidence, visible)


def _missing_from_read_back(evidence: Evidence, batch: Batch, versions: Mapping[str, KeyVersions]) -> list[int]:
    """Return the offsets of a batch that the read-back should have returned according to the trace, and did not."""
    log = batch.log
    if not evidence.read_back or log.removal is not None or not evidence.ledger.is_visible(batch):
        return []
    start = max(log.compacted_below, batch.deleted_below)
    end = evidence.stable_offsets.get(log.key, 0)
    returned = versions[str(log.key)].final_at if str(log.key) in versions else {}
    return [offset for offset in batch.offsets if start <= offset < end and offset not in returned]


def _fetched_offsets(evidence: Evidence) -> dict[PartitionLog, set[int]]:
    """Return what consumers fetched from the logs in which records were deleted. A recreated topic has new logs."""
    fetched: dict[PartitionLog, set[int]] = {}
    for batch in evidence.observed:
        log = batch.log
        if (log.deletions or log.removal) and log not in fetched:
            fetched[log] = set()
            for time_us, fetch in evidence.ledger.fetches[log.key]:
                if batch.appended_us <= time_us and (log.removal is None or time_us <= log.removal.time_us):
                    fetched[log].update(range(fetch.first_offset, fetch.last_offset + 1))
    return fetched


def _check_kept(evidence: Evidence, batch: Batch, versions: Mapping[str, KeyVersions], fetched: set[int]) -> None:
    findings, log, client = evidence.findings, batch.log, shown(batch.event.client)
    if evidence.ledger.is_visible(batch) is False:
        gone: Sequence[Sequence[int]] = [batch.offsets]
        later = [one for one in evidence.ledger.at(log.key, batch.offsets[0]) if one is not batch and one.log is log]
        if any(one.acknowledged_us is not None for one in later):
            message = f"{log.key}@{batch.offsets[0]} was acknowledged to {client}, and for another record too"
            findings.add(_finding("inconsistent-offsets", message, batch, batch.offsets[:1]))
    else:
        deleted = range(batch.offsets.start, min(batch.offsets.stop, batch.deleted_below))
        gone = [[one for one in deleted if one not in fetched], _missing_from_read_back(evidence, batch, versions)]
        if log.removal is None and (reason := _unsettled(evidence, batch)):
            findings.doubts.setdefault("unseen", Doubt(reason, is_pending=True))
    for offsets in filter(None, gone):
        message = f"{log.key}@{span(offsets[0], offsets[-1] + 1)} was acknowledged to {client} and is gone"
        findings.add(_finding("unseen", message, batch, offsets))


def _unsettled(evidence: Evidence, batch: Batch) -> str:
    """Return why a batch that is still in the log may yet be lost, or nothing."""
    model, log = evidence.ledger.timeline.model, batch.log
    leader = model.acting_leader(log.key)
    if leader is None or leader.leader_epoch != model.leader_epoch(log.key):
        return f"{log.key} has no leader, so it is not known yet which records survive"
    if not log.was_committed(batch.leader, batch.offsets[-1]):
        return f"{log.key}@{batch.offsets[0]} was acknowledged but is not replicated yet"
    return ""


def _compare_contents(evidence: Evidence, batches: Iterable[Batch]) -> None:
    """Find records with the same key, value and headers in one topic, whether a client or its application resent."""
    first: dict[tuple[object, ...], tuple[Batch, int]] = {}
    for batch in batches:
        for record in evidence.records[batch]:
            if record.value is not None:  # deleting a key twice duplicates nothing
                content = (batch.event.topic, record.key, record.value, record.headers)
                original, offset = first.setdefault(content, (batch, record.offset))
                if (original, offset) != (batch, record.offset):
                    value = shown(record.value.decode("utf-8", "replace"))
                    finding = _duplicate(original, [offset], batch, record.offset)
                    evidence.findings.add(replace(finding, value=value))


def _compare_checksums(evidence: Evidence, batches: Iterable[Batch]) -> None:
    """Find resent batches among those whose contents are not available."""
    first: dict[tuple[object, ...], Batch] = {}
    unanswered: dict[tuple[str, str], Batch] = {}
    for batch in batches:
        event = batch.event
        original = first.setdefault((batch.log, event.client, event.checksum, event.count), batch)
        if original is not batch and is_retry(original, batch):
            if original not in evidence.records or batch not in evidence.records:
                evidence.findings.add(_duplicate(original, original.offsets, batch, event.base_offset))
        elif earlier := unanswered.get((event.client, event.topic)):
            place = f"{earlier.log.key}@{earlier.offsets[0]}"
            reason = f"{shown(event.client)} got no acknowledgement for {place} and may have resent it in another batch"
            evidence.findings.doubts.setdefault("duplicate", Doubt(reason))
        if batch.acknowledged_us is None and event.acks != 0 and batch not in evidence.records:
            unanswered.setdefault((event.client, event.topic), batch)


def is_retry(original: Batch, again: Batch) -> bool:
    """Whether a client may have had to resend a batch: it got no acknowledgement, or it lost the connection."""
    reconnected = (original.leader, original.event.connection) != (again.leader, again.event.connection)
    return original is not again and (reconnected or (original.acknowledged_us is None and original.event.acks != 0))


def send_order(evidence: Evidence) -> dict[Batch, int]:
    """Return the position of each observed batch in its producer's order of sending.

    That is its sequence number or, without idempotence, when a broker first saw it. A retry may be batched
    differently, so a rejected batch is also recognized by its first record.
    """
    attempts: list[tuple[int, ProduceAppended | ProduceCompleted, Batch | None]]
    attempts = [(one.appended_us, one.event, one) for one in evidence.observed]
    attempts += [(at, event, None) for at, event in evidence.ledger.rejected if at >= evidence.since_us]
    waiting: dict[tuple[object, ...], int] = {}
    order: dict[Batch, int] = {}
    for rank, (_, event, batch) in enumerate(sorted(attempts, key=lambda attempt: attempt[0])):
        marks = [("batch", event.checksum), *([("record", event.first_record)] if event.first_record >= 0 else [])]
        keys = [(event.client, event.topic, event.partition, mark) for mark in marks]
        first = min([waiting.pop(key, rank) for key in keys])
        if batch is None or (batch.acknowledged_us is None and not batch.survives):
            waiting.update(dict.fromkeys(keys, first))
        if batch is not None:
            order[batch] = first if event.producer_id < 0 else event.base_sequence
    return order


def producer_of(batch: Batch) -> tuple[str, int, int]:
    """Return what identifies the producer of a batch, within which `send_order` is comparable."""
    return batch.event.client, batch.event.producer_id, batch.event.producer_epoch


def _check_order(evidence: Evidence, batches: Iterable[Batch]) -> None:
    order = send_order(evidence)
    latest: dict[tuple[object, ...], Batch] = {}
    for batch in batches:
        key = batch.log, producer_of(batch)
        overtaker = latest.setdefault(key, batch)
        if order[batch] >= order[overtaker]:
            latest[key] = batch
            continue
        early, late = overtaker.offsets[0], batch.offsets[0]
        message = f"{shown(batch.event.client)} sent {batch.log.key}@{early} after @{late}, which it overtook"
        evidence.findings.add(replace(_finding("nonmonotonic-send", message, overtaker, [early]), previous=late))


def _duplicate(original: Batch, offsets: Sequence[int], copy: Batch, again_at: int) -> Finding:
    place = f"{original.log.key}@{span(offsets[0], offsets[-1] + 1)}"
    message = f"{place} was stored again at {copy.log.key}@{again_at} by {shown(copy.event.client)}"
    finding = _finding("duplicate", message, original, offsets)
    return replace(finding, again_at=again_at if copy.log is original.log else -1, time_us=copy.appended_us)


def _finding(anomaly: str, message: str, batch: Batch, offsets: Sequence[int]) -> Finding:
    event = batch.event
    return Finding(
        anomaly,
        message,
        str(batch.log.key),
        offsets[0],
        shown(event.value) if event.value and offsets[0] == event.base_offset else "",
        event.client,
        batch.acknowledged_us or batch.appended_us,
        acknowledged=batch.acknowledged_us is not None,
        count=len(offsets),
        appended_us=batch.appended_us,
    )
