"""Decides whether a batch is a client library's retry, an application's resend, or new.

The decision is made once, when a broker sees the batch, and is stored on it. Counts, checks, causes and the web UI read
it through the functions here.

    retry   It matches an earlier attempt in content and timestamp, and its client may have missed the response.
    resend  It begins with the key and value of an earlier batch, and is no retry of it.
    new     Neither.

The trace has only a summary of each batch. For single records, a client's history decides, or else `inference`.
"""

from __future__ import annotations

from collections import OrderedDict, defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Generic, Literal, TypeVar

from msgspec import Struct

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.retries import RETRYABLE_BATCHES_MAX, RETRYABLE_US_MAX, Match, compare, includes_all
from fencepost.analysis.logs.batch import Attempt, LedgerBatch, Rejection
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.client.errors import RETRIABLE
from fencepost.protocol.records import Record

_CONTENTS_KEPT = 10_000
"""In a running cluster, a resend is recognized among this many batches."""

_RETRIABLE_ERRORS = frozenset(code.name for code in RETRIABLE)

StoredRecords = Mapping[LedgerBatch, Sequence[Record]]
A = TypeVar("A", bound=Attempt)


class Repetition(Struct, frozen=True):
    """Who sent the records of an `earlier` attempt again. It is unknown if the evidence fits both."""

    kind: Literal["retry", "resend", "unknown"]
    earlier: Attempt


class _Recent(Generic[A]):
    """Attempts by key. With a `limit`, the oldest keys are evicted."""

    def __init__(self, limit: int | None) -> None:
        self._limit = limit
        # An OrderedDict finds its oldest key faster, but takes twice the memory.
        self._by_key: dict[Hashable, list[A]] = {} if limit is None else OrderedDict()

    def get(self, key: Hashable) -> Sequence[A]:
        """Return the attempts with a key."""
        return self._by_key.get(key, ())

    def has_attempt_since(self, time_us: int) -> bool:
        return any(attempts[-1].arrived_us >= time_us for attempts in reversed(self._by_key.values()))

    def add(self, key: Hashable, attempt: A) -> list[A]:
        """Add an attempt, and return the list of attempts with its key, which ends with this one.

        With a limit, memory is bounded in two ways. The middle of a long list is dropped, so that only its first and
        its latest attempts remain. And if there are too many keys, the oldest is dropped.
        """
        if key in self._by_key:
            attempts = self._by_key[key]
            attempts.append(attempt)
        else:
            attempts = self._by_key[key] = [attempt]
        if self._limit is not None:
            del attempts[RETRYABLE_BATCHES_MAX:-RETRYABLE_BATCHES_MAX]
            if len(self._by_key) > self._limit:
                del self._by_key[next(iter(self._by_key))]
        return attempts

    def forget(self, gone: DeletedNames) -> None:
        """Remove the batches of deleted topics. The lists change in place, because later batches share them."""
        for attempts in self._by_key.values():
            attempts[:] = [
                attempt for attempt in attempts if not (isinstance(attempt, LedgerBatch) and attempt.log.is_among(gone))
            ]
        drop_keys(lambda key: not self._by_key[key], self._by_key)


class Attempts:
    """Links each attempt to the earlier ones that it repeats."""

    def __init__(self, *, keeps_details: bool) -> None:
        keys_kept = None if keeps_details else 2 * RETRYABLE_BATCHES_MAX  # a checksum and a timestamp for each batch
        self._by_stream: defaultdict[tuple[str, str, int], _Recent[Attempt]] = defaultdict(lambda: _Recent(keys_kept))
        self._by_content: _Recent[LedgerBatch] = _Recent(None if keeps_details else _CONTENTS_KEPT)

    def link_retry(self, attempt: Attempt) -> None:
        """Join an attempt to the oldest one that it can be a retry of.

        The candidates are the client's recent attempts in this partition with the same checksum or first timestamp. All
        attempts to write the same records share one `attempts` list.
        """
        event = attempt.event
        recent_attempts = self._by_stream[event.client, event.topic, event.partition]
        candidates: list[Attempt] = []
        # `add` returns a list that ends with this attempt. A timestamp is wrapped so that it cannot equal a checksum.
        if event.checksum:  # it is 0 if the trace lacks it
            candidates += recent_attempts.add(event.checksum, attempt)[-RETRYABLE_BATCHES_MAX:-1]
        if event.first_timestamp >= 0:
            candidates += recent_attempts.add((event.first_timestamp,), attempt)[-RETRYABLE_BATCHES_MAX:-1]
        for earlier in candidates:
            match = compare(earlier.event, event)
            if match is Match.NONE or earlier in attempt.attempts:
                continue
            earlier_attempts = earlier.attempts or [earlier]
            # The batches match. It is a retry only if the client had a reason to repeat every earlier attempt.
            if not all(may_be_retry(other, attempt) for other in earlier_attempts):
                if match is not Match.TIMESTAMP and _needs_no_retry(earlier, attempt):
                    # The client had no reason to retry, so it sent equal records on purpose.
                    earlier.has_deliberate_duplicate = attempt.has_deliberate_duplicate = True
            elif match is Match.TIMESTAMP:  # too weak to join them
                first, second = (earlier, attempt) if _is_later(attempt, earlier) else (attempt, earlier)
                first.possible_retries = (*first.possible_retries, second)
            elif not attempt.attempts:  # it has not joined an older candidate
                joined = [*earlier_attempts, attempt]
                for member in joined:
                    member.attempts = joined

    def repeats_acknowledged(self, event: ProduceCompleted) -> bool:
        """Whether a rejected batch is identical to a recent one that was acknowledged."""
        same_checksum = self._by_stream[event.client, event.topic, event.partition].get(event.checksum)
        latest = same_checksum[-1] if same_checksum else None
        return isinstance(latest, LedgerBatch) and latest.acknowledged_us is not None

    def link_resend(self, batch: LedgerBatch) -> None:
        """Link a batch to the earlier ones of its topic that begin with the same key and value.

        Such a batch may be an application's resend. The trace has a checksum of the first record's key and value
        (`first_record`), but not for a compressed batch, which therefore matches only an identical one. A batch that
        begins with a tombstone is not linked, because deleting a key twice duplicates nothing.
        """
        event = batch.event
        is_compressed = event.first_record < 0
        if not is_compressed and event.value:
            content: Hashable = event.topic, event.first_record, event.key, event.value
        elif is_compressed and event.checksum:
            content = event.topic, event.checksum, event.count, event.first_timestamp
        else:
            return
        if len(equals := self._by_content.add(content, batch)) > 1:
            batch.equals = equals

    def compact(self, now_us: int) -> None:
        """Release the attempts of idle client IDs, and what only the recognition of resends needs."""
        for stream, recent in list(self._by_stream.items()):
            if not recent.has_attempt_since(now_us - RETRYABLE_US_MAX):
                del self._by_stream[stream]
        self._by_content = _Recent(_CONTENTS_KEPT)

    def forget(self, gone: DeletedNames) -> None:
        """Release the attempts to write to deleted topics."""
        drop_keys(lambda key: key[1] in gone.topics, self._by_stream)
        reused_names = gone.reused_names
        for (_, topic, _), recent in self._by_stream.items():
            if topic in reused_names:
                recent.forget(gone)
        self._by_content.forget(gone)


def may_be_retry(earlier: Attempt, later: Attempt) -> bool:
    """Whether a client may have had to repeat a request: it got an error or no response, or it reconnected."""
    is_same_client = (earlier.event.client, earlier.connection.host) == (later.event.client, later.connection.host)
    return earlier is not later and is_same_client and not _needs_no_retry(earlier, later)


def _needs_no_retry(earlier: Attempt, later: Attempt) -> bool:
    """Whether a client got, or can still get, a successful response to an earlier attempt, and so would not retry it.

    That holds if the earlier attempt has not failed, and the later one came over the same connection.
    """
    if isinstance(earlier, Rejection) or (earlier.is_failed and earlier.acknowledged_us is None):
        return False
    if isinstance(later, Rejection):
        return earlier.connection is later.connection
    return earlier.route == later.route  # the same connection and the same leader


def _is_later(attempt: Attempt, other: Attempt) -> bool:
    """Whether a client made `attempt` after `other`.

    Two appended batches are compared by leader epoch and offset, and not by time, because a leader that was paused can
    handle a request after its retry was handled elsewhere. A rejected attempt has no offset to compare. If `attempt`
    was rejected, it always counts as the later one. If only `other` was, the times of arrival decide.
    """
    if isinstance(attempt, Rejection) or isinstance(other, Rejection):
        return isinstance(attempt, Rejection) or attempt.arrived_us >= other.arrived_us
    return (attempt.event.leader_epoch, attempt.event.base_offset) > (other.event.leader_epoch, other.event.base_offset)


def is_final_error(rejection: Rejection) -> bool:
    """Whether a client library fails a rejected batch, instead of retrying it."""
    return rejection.event.error not in _RETRIABLE_ERRORS


def is_retried(batch: LedgerBatch) -> bool:
    """Whether a later attempt has a batch's records, or may have them because its timestamp matches."""
    return bool(batch.possible_retries) or any(
        _is_later(attempt, batch) for attempt in batch.attempts if attempt is not batch
    )


def is_superseded(batch: LedgerBatch) -> bool:
    """Whether a later leader has appended all of a batch, so that its client no longer awaits a response."""
    if not batch.attempts:
        return False
    later = (retry for retry in appended_attempts(batch) if retry.event.leader_epoch > batch.event.leader_epoch)
    return any(includes_all(batch.event, retry.event) for retry in later)


def attempts_without_response(retry: Attempt) -> list[LedgerBatch]:
    """Return the earlier attempts whose responses cannot have arrived, because the client retried all their records.

    A retry does not prove that if the producer's history has the response, if the client sends equal records on
    purpose, or if a leader has since acknowledged the batch again, as an idempotent duplicate.
    """
    batches = []
    for batch in appended_attempts(retry):
        was_answered_since = batch.deduplicated_us >= retry.arrived_us
        may_be_answered = batch.is_confirmed or batch.has_deliberate_duplicate or was_answered_since
        if not may_be_answered and _is_followed_on_other_route(batch, retry) and includes_all(batch.event, retry.event):
            batches.append(batch)
    return batches


def _is_followed_on_other_route(batch: LedgerBatch, retry: Attempt) -> bool:
    """Whether a client sent `retry` after `batch`, and over another connection or to another leader.

    A route is a connection together with a leader. The order of two appended batches follows from their leader epochs.
    A rejected `retry` has only its time of arrival, and `led_epoch`: the last epoch in which the broker that rejected
    it had led the partition.
    """
    if isinstance(retry, Rejection):
        if retry.led_epoch is not None and retry.led_epoch < batch.event.leader_epoch:
            return False  # it went to an earlier leader, so it may be the first attempt, which arrived late
        return batch.connection is not retry.connection and batch.appended_us <= retry.arrived_us
    return batch.route != retry.route and batch.event.leader_epoch <= retry.event.leader_epoch


def counted_elsewhere(batch: LedgerBatch, survives: Callable[[LedgerBatch], bool]) -> int:
    """Return the number of records at the start of a dropped batch that must not be counted as lost with it.

    An election has removed `batch` from the log. If its client made several attempts to write the same records, each
    record must get one outcome, and not one for each attempt. So this is the number of records whose outcome is taken
    from another attempt. `survives` tells whether an attempt is still in the log.
    """
    # A transactional producer is idempotent, so a leader appends its retry only if the log has already lost the batch.
    if batch.event.transactional_id:
        return 0

    # A client that retried the whole batch never saw its response, and relies on the response to the retry.
    was_retried_without_response = any(
        _is_later(attempt, batch) and batch in attempts_without_response(attempt) for attempt in batch.attempts
    )
    if was_retried_without_response:
        return batch.event.count

    # The batch may itself begin with the retry of an attempt that is still in the log. If the client sends equal
    # records on purpose, such a match may be with other records, and does not count.
    others = (attempt for attempt in appended_attempts(batch) if attempt is not batch)
    still_stored = (
        attempt
        for attempt in others
        if survives(attempt) and not attempt.has_deliberate_duplicate and includes_all(attempt.event, batch.event)
    )
    return max((attempt.event.count for attempt in still_stored), default=0)


def appended_attempts(attempt: Attempt) -> list[LedgerBatch]:
    """Return the attempts to write the same records that a leader appended."""
    return [other for other in attempt.attempts if isinstance(other, LedgerBatch)]


def original_of(batch: LedgerBatch, is_visible: Callable[[LedgerBatch], bool]) -> tuple[LedgerBatch, int] | None:
    """Return the first visible batch that this one repeats, and how many of its first records are surely copies.

    A library's retry is preferred to an application's resend. Unless the batches are identical, only their first
    records are known to be equal.
    """
    retries, resends = appended_attempts(batch), batch.equals
    for repetitions in (retries, resends):  # each is in order, and includes the batch itself
        original = next((other for other in repetitions if other is batch or is_visible(other)), batch)
        if original is not batch:
            is_identical = compare(original.event, batch.event) is Match.CHECKSUM
            copied_records = min(original.event.count, batch.event.count) if is_identical else 1
            return original, copied_records
    return None


def retried_records(retry: LedgerBatch, in_flight: Sequence[LedgerBatch]) -> Iterator[tuple[LedgerBatch, int]]:
    """Yield the batches that a retry repeats, each with the least number of its records that are copied.

    `in_flight` is the batch with the retry's first record, and then the later ones of that batch's connection. When a
    connection closes, all of its requests without a response fail. librdkafka queues their records again in order, and
    builds new batches from them, so one retry can repeat many batches.
    """
    first, remaining = in_flight[0], retry.event.count
    is_identical = compare(first.event, retry.event) is Match.CHECKSUM
    has_lost_connection = first.connection is not retry.connection and first.is_pending
    if is_identical or not has_lost_connection:
        yield first, min(first.event.count, remaining) if is_identical else 1
        return
    for batch in in_flight:
        if remaining <= 0 or not batch.is_pending:
            return
        yield batch, min(batch.event.count, remaining)
        remaining -= batch.event.count
