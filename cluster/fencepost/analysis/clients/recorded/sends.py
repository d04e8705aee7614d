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
from fencepost.analysis.clients.model import ANY_PARTITION, Client, Send
from fencepost.analysis.clients.overtaken import Overtaken
from fencepost.analysis.logs.attempts import StoredRecords
from fencepost.analysis.logs.batch import LedgerBatch, record_at
from fencepost.analysis.logs.timeline import PartitionLog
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
        """Index the sends by their stored record and by content, and link each resend to the first equal send.

        A send's `checksum` is negative if its key and value could not be observed.
        """
        self._records = records
        self._acknowledged: dict[tuple[LedgerBatch, int], Send] = {}
        """By batch and offset: the send whose acknowledgement named that record."""
        self._by_content: defaultdict[tuple[str, int], list[Send]] = defaultdict(list)
        """By topic and the CRC of key and value."""
        self._first_equal_send: dict[Send, Send] = {}
        """For each send: the first one of the same application with the same destination, key and value."""
        self._first_failure_without_checksum: dict[Client, Send] = {}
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
                self._first_equal_send[send] = first.setdefault(message, send)
            elif send.has_failed:
                self._first_failure_without_checksum.setdefault(send.producer, send)
            if (earlier := self.first_send(send)) is not send:
                self.abandoned.pop(earlier, None)  # the application has sent it again after all
            elif send.has_failed and not send.producer.transactional_id:
                self.abandoned[send] = None

    def first_send(self, send: Send) -> Send:
        """Return the first time that the same application sent a record's key and value."""
        return self._first_equal_send.get(send, send)

    def senders(self, batch: LedgerBatch, offset: int) -> list[Send]:
        """Return the sends that a stored record can come from: usually one, or none if no history has it.

        If an acknowledgement named the record's offset, that send is the only one. Otherwise, a send fits if it has the
        record's content, and its timestamp is the record's or is unknown (-1). If very many sends have that content,
        they cannot be told apart, and none is returned.
        """
        if send := self._acknowledged.get((batch, offset)):
            return [send]
        if not self._by_content:
            return []
        checksum, timestamp = self._checksum_and_timestamp(batch, offset)
        same_content = self._by_content.get((batch.event.topic, checksum), ())
        if len(same_content) > _EQUAL_SENDS_MAX:
            return []
        possible = [
            send for send in same_content if _may_be_in(send, batch) and self._timestamp(send) in (-1, timestamp)
        ]
        # An application may give several sends the same timestamp, so one that the library chose is better evidence.
        # `send.timestamp` is negative if the application gave none.
        stamped_by_library = [send for send in possible if send.timestamp < 0 and self._timestamp(send) == timestamp]
        return stamped_by_library or possible

    def _checksum_and_timestamp(self, batch: LedgerBatch, offset: int) -> tuple[int, int]:
        """Return a stored record's checksum and timestamp, or -1 for both if they are unknown.

        If the batch is no longer on disk, the trace still has those of its first record.
        """
        if record := record_at(self._records.get(batch, ()), offset):
            return checksum_of(record.key, record.value), record.timestamp
        event = batch.event
        return (event.first_record, event.first_timestamp) if offset == event.base_offset else (-1, -1)

    def _timestamp(self, send: Send) -> int:
        """Return the timestamp that the application gave a send, or else that of its acknowledged record, or -1."""
        if send.timestamp >= 0 or send.batch is None:
            return send.timestamp
        return self._checksum_and_timestamp(send.batch, send.offset)[1]

    def repetition(
        self, original: LedgerBatch, offset: int, copy: LedgerBatch, again_at: int
    ) -> Literal["retry", "resend", "unknown"] | None:
        """Return who sent a record again that is stored twice, or None if the histories lack one of the two.

        The record is at `offset` in the batch `original`, and at `again_at` in the batch `copy`. Two copies of one call
        of `send` are the library's retry. Copies of two calls are the application's resend.
        """
        first, second = self.senders(original, offset), self.senders(copy, again_at)
        if not first or not second:
            return None
        if set(first).isdisjoint(second):
            return "resend"
        if len(first) == len(second) == 1:
            return "retry"
        # Several equal calls fit both copies, so they may come from one call or from two.
        return "resend" if original.event.acks == 0 else "unknown"  # acks=0 is never retried

    def covers(self, batch: LedgerBatch) -> bool:
        """Whether the producers' recorded calls show where each record of a batch belongs in the order of sending.

        A resend takes the place of the send that failed, and is recognized by its checksum. So if the batch's producer
        has a failed send without a checksum, any record may be the resend, and no record's place is known.
        """
        may_be_resend = any(producer.may_own(batch.connection) for producer in self._first_failure_without_checksum)
        return not may_be_resend and all(self._has_known_place(batch, offset) for offset in batch.offsets)

    def _has_known_place(self, batch: LedgerBatch, offset: int) -> bool:
        """Whether a stored record's place in the order of sending is known.

        It is known if only one send can have produced the record. If several equal sends can, it is known only if the
        first send of that content failed, because all of its resends take its place.
        """
        senders = self.senders(batch, offset)
        return len(senders) == 1 or (bool(senders) and self.first_send(senders[0]).has_failed)

    def possible_resends(self) -> Iterator[Overtaken]:
        """Yield, as uncertain, the records that may be the late resend of a failed send whose content is unknown.

        Outside the simulator, a recorded send has no checksum if its key and value were not yet serialized. If it
        fails, any later send to the same topic may be its resend. The first of those in each log cannot be late. Each
        of the others, if it is the resend, was overtaken by that first one.
        """
        first_after_failure: dict[tuple[Client, PartitionLog], tuple[LedgerBatch, range]] = {}
        for (batch, offset), send in self._acknowledged.items():
            failed = self._first_failure_without_checksum.get(send.producer)
            if failed is None or send.producer.is_simulated or batch.event.transactional_id:
                continue
            if failed.partition.topic != send.partition.topic or send.rank <= failed.rank:
                continue
            record = batch, range(offset, offset + 1)
            ahead = first_after_failure.setdefault((send.producer, batch.log), record)
            if ahead != record:
                uncertainty = (
                    f"{batch.log.key}@{offset} may be the resend of an earlier send that failed. To decide it, "
                    "serialize each key and value before you pass them to the producer"
                )
                yield Overtaken(*record, *ahead, uncertainty, has_other_overtakers=True)

    def overtaken(self, batches: Sequence[LedgerBatch]) -> Iterator[Overtaken]:
        """Yield the records among a log's batches that are stored after one that their producer accepted later.

        Suppose that the send of A fails, B is sent, A is sent again, and the log has B and then A. The order
        `by_first_send` gives a resend the place of the send that failed, so it finds that B overtook A. The order
        `by_own_send` gives every send its own place, so it finds only the records that were reordered after the call.
        """
        by_first_send, by_own_send = _SendOrder(), _SendOrder()
        with_unidentified_records: set[str] = set()
        for batch, offset in ((stored, offset) for stored in batches for offset in stored.offsets):
            if not self._has_known_place(batch, offset):
                with_unidentified_records.add(batch.event.client)
                continue
            uncertainty = ""
            # An earlier record of this client could not be matched to a send, and may be a copy of this one in its
            # proper place.
            if batch.event.client in with_unidentified_records:
                uncertainty = (
                    f"{batch.log.key}@{offset} was overtaken, unless a record that cannot be identified is its copy. "
                    f"{remedies.READ_BACK}"
                )
            senders, record = self.senders(batch, offset), record_at(self._records.get(batch, ()), offset)
            key = _UNREADABLE_KEY if record is None else record.key
            last_send = senders[-1]
            first_send = self.first_send(last_send)
            is_resend = first_send.has_failed and first_send is not last_send and not batch.event.transactional_id

            # Both orders get every record. But the first reports only resends, and the second only the records that
            # have one possible send.
            orders = (by_first_send, first_send, is_resend), (by_own_send, senders[0], len(senders) == 1)
            for order, send, is_checked in orders:
                overtakers = order.add(send, last_send.producer, key, _Place(send.rank, batch, offset))
                if not is_checked:
                    continue
                for ahead in overtakers:
                    late, early = range(offset, offset + 1), range(ahead.offset, ahead.offset + 1)
                    yield Overtaken(batch, late, ahead.batch, early, uncertainty, send=send)


class _SendOrder:
    """Follows the records of a log, and remembers the last-sent one of each producer, overall and for each key."""

    def __init__(self) -> None:
        self._last_sent: dict[tuple[Client, object], _Place] = {}
        self._stored: set[Send] = set()

    def add(self, send: Send, resender: Client, key: object, place: _Place) -> list[_Place]:
        """Add the next record of a log, and return records that are stored before it although they were sent after it.

        `place.rank` is the record's position in the order of sending. It is compared with the records of the producer
        of `send`, and with those of `resender`, which sent it last and may be a restarted instance of that producer.

        For each producer, at most three records are returned: the one that it sent last, the last with this `key`, and
        the last whose key cannot be read and so may be the same. If `send` is already in the log, this record is a
        duplicate and is not late.
        """
        if send in self._stored:
            return []
        self._stored.add(send)
        producers = dict.fromkeys((send.producer, resender))
        overtakers: list[_Place] = []
        for producer_and_key in ((producer, stream_key) for producer in producers for stream_key in (_ANY_KEY, key)):
            last_sent = self._last_sent.get(producer_and_key, place)
            if last_sent.rank > place.rank:
                overtakers.append(last_sent)
            else:
                self._last_sent[producer_and_key] = place
        unreadable = (self._last_sent.get((producer, _UNREADABLE_KEY), place) for producer in producers)
        overtakers += [last_sent for last_sent in unreadable if last_sent.rank > place.rank]
        return list(dict.fromkeys(overtakers))


def _may_be_in(send: Send, batch: LedgerBatch) -> bool:
    """Whether a send's partition, producer, outcome and time allow that its record is in a batch."""
    is_certainly_not_stored = send.outcome == "failed"
    # Only in the simulator do producers and brokers share a clock.
    was_called_after_append = send.producer.is_simulated and send.called_us > batch.appended_us
    is_for_partition = send.requested_partition in (ANY_PARTITION, batch.event.partition)
    return (
        is_for_partition
        and send.producer.may_own(batch.connection)
        and not (is_certainly_not_stored or was_called_after_append)
    )
