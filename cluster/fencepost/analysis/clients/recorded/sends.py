"""Finds the call of `send` behind each stored record.

Two copies of one send are a library's retry, and copies of two sends are the application's resend. A record is out of
order if its producer accepted it before one that precedes it in the log. A resend after an error has the place of the
send that failed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

from fencepost.analysis.clients import remedies
from fencepost.analysis.clients.model import Client, Send
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.logs.attempts import StoredRecords
from fencepost.analysis.logs.batch import LedgerBatch, record_at
from fencepost.base.trace.recorder import checksum_of, crc_of

_EQUAL_SENDS_MAX = 64
"""A test may send one value thousands of times. Only their acknowledgements tell those apart."""

_ANY_KEY, _UNREADABLE_KEY = "any key", "unreadable key"


class _Place(NamedTuple):
    """A stored record, and its rank in an order of sending."""

    rank: int
    batch: LedgerBatch
    offset: int


class SentRecords:
    """Joins the sends of all histories with the `records` of the final logs."""

    def __init__(self, sends: Iterable[Send], records: StoredRecords) -> None:
        self._records = records
        self._acknowledged: dict[tuple[LedgerBatch, int], Send] = {}
        self._by_content: defaultdict[tuple[str, int], list[Send]] = defaultdict(list)
        self._first: dict[Send, Send] = {}
        self._unidentified: dict[Client, Send] = {}
        """Each producer's first failed send without a checksum, whose resend cannot be recognized."""
        self.abandoned: dict[Send, None] = {}
        """The failed sends whose key and value were not sent again."""
        first: dict[tuple[object, ...], Send] = {}
        for send in sends:
            if send.batch is not None:
                self._acknowledged.setdefault((send.batch, send.offset), send)
            if send.checksum >= 0:
                producer, topic = send.producer, send.partition.topic
                self._by_content[topic, crc_of(send.checksum)].append(send)
                message = producer.host, producer.stated_id, topic, send.requested_partition, send.checksum
                self._first[send] = first.setdefault(message, send)
            elif send.has_failed:
                self._unidentified.setdefault(send.producer, send)
            if (earlier := self.first_send(send)) is not send:
                self.abandoned.pop(earlier, None)
            elif send.has_failed and not send.producer.transactional_id:
                self.abandoned[send] = None

    def first_send(self, send: Send) -> Send:
        """Return the first time that the same application sent a record's key and value."""
        return self._first.get(send, send)

    def senders(self, batch: LedgerBatch, offset: int) -> list[Send]:
        """Return the sends that a stored record can come from: usually one, or none if no history has it."""
        if send := self._acknowledged.get((batch, offset)):
            return [send]
        if not self._by_content:
            return []
        checksum, timestamp = self._identity(batch, offset)
        equal = self._by_content.get((batch.event.topic, checksum), ())
        if len(equal) > _EQUAL_SENDS_MAX:
            return []
        found = [
            candidate
            for candidate in equal
            if _may_be_in(candidate, batch) and self._timestamp(candidate) in (-1, timestamp)
        ]
        stamped_by_library = [
            candidate for candidate in found if candidate.timestamp < 0 and self._timestamp(candidate) == timestamp
        ]
        return stamped_by_library or found

    def _identity(self, batch: LedgerBatch, offset: int) -> tuple[int, int]:
        """Return a record's checksum and timestamp. Of a deleted batch, the trace has those of the first record."""
        if record := record_at(self._records.get(batch, ()), offset):
            return checksum_of(record.key, record.value), record.timestamp
        event = batch.event
        return (event.first_record, event.first_timestamp) if offset == event.base_offset else (-1, -1)

    def _timestamp(self, send: Send) -> int:
        if send.timestamp >= 0 or send.batch is None:
            return send.timestamp
        return self._identity(send.batch, send.offset)[1]

    def repetition(
        self, original: LedgerBatch, offset: int, copy: LedgerBatch, again_at: int
    ) -> Literal["retry", "resend", "unknown"] | None:
        """Return who sent a record again that is stored twice, or None if the histories lack one of the two."""
        first, second = self.senders(original, offset), self.senders(copy, again_at)
        if not first or not second:
            return None
        if set(first).isdisjoint(second):
            return "resend"
        if len(first) == len(second) == 1:
            return "retry"
        return "resend" if original.event.acks == 0 else "unknown"  # without a response, nothing is retried

    def covers(self, batch: LedgerBatch) -> bool:
        """Whether the histories show where each record of a batch belongs in the order of sending."""
        may_be_resend = any(producer.may_own(batch.connection) for producer in self._unidentified)
        return not may_be_resend and all(self._is_ordered(batch, offset) for offset in batch.offsets)

    def _is_ordered(self, batch: LedgerBatch, offset: int) -> bool:
        senders = self.senders(batch, offset)
        return len(senders) == 1 or (bool(senders) and self.first_send(senders[0]).has_failed)

    def possible_resends(self) -> Iterator[Overtaken]:
        """Yield the records that may be a late resend, because a watched producer gave no checksum of what failed."""
        first: dict[tuple[object, ...], tuple[LedgerBatch, range]] = {}
        for (batch, offset), send in self._acknowledged.items():
            failed, place = self._unidentified.get(send.producer), (batch, range(offset, offset + 1))
            if failed is None or send.producer.is_simulated or batch.event.transactional_id:
                continue
            is_later = failed.partition.topic == send.partition.topic and failed.rank < send.rank
            if is_later and (ahead := first.setdefault((send.producer, batch.log), place)) != place:
                uncertainty = (
                    f"{batch.log.key}@{offset} may be the resend of an earlier send that failed. To decide it, "
                    "serialize each key and value before you pass them to the producer"
                )
                yield Overtaken(*place, *ahead, uncertainty, has_other_overtakers=True)

    def overtaken(self, batches: Sequence[LedgerBatch]) -> Iterator[Overtaken]:
        """Yield the late records among a log's batches, with the last-sent record ahead, and that of the same key.

        A deleted record may have had the same key, so the last-sent one of those counts too.
        """
        latest: dict[tuple[object, ...], _Place] = {}
        stored: set[tuple[str, Send]] = set()
        unknown_clients: set[str] = set()
        for batch, offset in ((in_log, held) for in_log in batches for held in in_log.offsets):
            if not self._is_ordered(batch, offset):
                unknown_clients.add(batch.event.client)
                continue
            senders, record = self.senders(batch, offset), record_at(self._records.get(batch, ()), offset)
            send, first = senders[-1], self.first_send(senders[-1])
            is_resend = first.has_failed and first is not send and not batch.event.transactional_id
            uncertainty = ""
            if batch.event.client in unknown_clients:
                uncertainty = (
                    f"{batch.log.key}@{offset} was overtaken, unless a record that cannot be identified is its copy. "
                    f"{remedies.READ_BACK}"
                )
            for order, ranked, may_be_late in (("first", first, is_resend), ("own", senders[0], len(senders) == 1)):
                if (order, ranked) in stored:
                    continue
                stored.add((order, ranked))
                keys = _ANY_KEY, _UNREADABLE_KEY if record is None else record.key
                streams = dict.fromkeys((order, call.producer, key) for call in (ranked, send) for key in keys)
                ahead = dict.fromkeys(_advance(latest, streams, _Place(ranked.rank, batch, offset)))
                deleted = (latest.get((order, call.producer, _UNREADABLE_KEY)) for call in (ranked, send))
                ahead |= dict.fromkeys(
                    overtaker for overtaker in deleted if overtaker is not None and overtaker.rank > ranked.rank
                )
                for overtaker in ahead if may_be_late else ():
                    late, early = range(offset, offset + 1), range(overtaker.offset, overtaker.offset + 1)
                    yield Overtaken(batch, late, overtaker.batch, early, uncertainty, send=ranked)


def _advance(
    latest: dict[tuple[object, ...], _Place], streams: Iterable[tuple[object, ...]], place: _Place
) -> Iterator[_Place]:
    """Make a record the last-sent one of its streams, or else yield the one that is."""
    for stream in streams:
        if latest.get(stream, place).rank > place.rank:
            yield latest[stream]
        else:
            latest[stream] = place


def _may_be_in(send: Send, batch: LedgerBatch) -> bool:
    never_left = send.outcome == "failed"
    is_later = send.producer.is_simulated and send.called_us > batch.appended_us
    is_for_partition = send.requested_partition in (-1, batch.event.partition)
    return is_for_partition and send.producer.may_own(batch.connection) and not (never_left or is_later)
