"""How the transaction of each batch ended, from the decisions of coordinators and the markers in logs.

The two can disagree after a data loss. `decision` is what the producer was told, and `is_visible` what consumers get.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from operator import attrgetter
from typing import Any, Literal

from msgspec import Struct

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.batch import LedgerBatch
from fencepost.analysis.logs.timeline import Leadership, LogTimeline, PartitionLog
from fencepost.base.ids import TRANSACTION_TOPIC, partition_key
from fencepost.base.trace.events import Traced
from fencepost.base.trace.transactions import TransactionAcknowledged, TransactionEnded, TransactionStateChanged


class Marker(Struct, frozen=True, eq=False):
    """The end of a transaction in one partition.

    `is_replayed`: no coordinator had begun to end the producer's current transaction. One that had lost its start wrote
    the previous marker again, or an operator wrote this one.
    """

    time_us: int
    leader: Leadership
    event: TransactionEnded
    is_replayed: bool


class LedgerTransactions:
    """The transactions of each producer ID, which are numbered from 0."""

    def __init__(self, timeline: LogTimeline) -> None:
        self._timeline = timeline
        self._markers: defaultdict[tuple[PartitionLog, int], list[Marker]] = defaultdict(list)
        """By log and producer ID: the commit and abort markers that any leader wrote, in order of time."""
        self._current_number: Counter[int] = Counter()
        """By producer ID: the number of its current transaction. Earlier ones have ended, or are being ended."""
        self._prepared: dict[tuple[int, int], bool] = {}
        """By producer ID and transaction number: whether the coordinator began to commit it, or else to abort it."""
        self._commit_epochs: dict[tuple[int, int], int] = {}
        """By producer ID and transaction number: the epoch of its commit markers."""
        self._unwritten_commits: set[tuple[int, int]] = set()
        """By producer ID and transaction number: commits that a coordinator confirmed without writing any marker."""
        self._confirmed: set[tuple[int, int]] = set()
        """By producer ID and transaction number: the outcomes that a coordinator confirmed to the producer."""
        self._ongoing: set[int] = set()
        """The producer IDs with an open transaction that no coordinator has begun to end."""
        self._initialized_us: defaultdict[str, list[int]] = defaultdict(list)
        """By transactional ID: each time that a producer initialized it."""
        self._expired: dict[int, str] = {}
        """By producer ID: the forgotten transactional IDs whose batches are still in a log."""
        self.handlers: dict[str, Callable[[Traced, Any], None]] = {
            TransactionEnded.kind: self._on_marker,
            TransactionStateChanged.kind: self._on_transaction,
            TransactionAcknowledged.kind: self._on_transaction_acknowledged,
        }

    def number(self, producer_id: int) -> int:
        """Return the number of a producer's current transaction."""
        return self._current_number[producer_id]

    def has_restarted_since(self, batch: LedgerBatch) -> bool:
        """Whether a batch's transactional ID has been initialized again."""
        return any(at > batch.appended_us for at in self._initialized_us.get(batch.event.transactional_id, ()))

    def decision(self, batch: LedgerBatch) -> bool | None:
        """Return whether the coordinator committed a batch's transaction, or None while that is open.

        A batch outside a transaction counts as committed. This is the outcome for the producer. After a data loss, it
        can differ from what consumers get, which `is_visible` tells.
        """
        if not batch.event.transactional_id or self._is_unwritten_commit(batch):
            return True
        marker, prepared_commit = self.marker(batch), self._prepared_commit(batch)
        was_producer_told = (batch.event.producer_id, batch.transaction) in self._confirmed
        # `prepared_commit` is the coordinator's own decision: True to commit, False to abort, or None if it made none.
        # Once the producer was told, it overrides the next marker, which may belong to a later transaction. That
        # applies to a batch that has left the log, and to a commit as soon as any marker follows the batch.
        if was_producer_told and (not batch.survives or (prepared_commit and marker is not None)):
            return prepared_commit
        if not batch.survives and self._was_aborted_without_marker(batch, marker):
            return False
        if marker is None:
            return None
        # An operator can abort a transaction in one partition. Its producer is not told, and may still commit it.
        # Such a marker `is_replayed`: it was written while the coordinator had not begun to end the transaction.
        is_committed_later = marker.is_replayed and prepared_commit is True
        return marker.event.is_commit or is_committed_later or self.missed_commit_marker(batch)

    def _was_aborted_without_marker(self, batch: LedgerBatch, marker: Marker | None) -> bool:
        """Whether the transaction of a batch that left the log was aborted without a marker in its partition.

        A coordinator that lost the transaction writes no marker for it. Its producer ends it by starting over.
        """
        restarts_us = self._initialized_us[batch.event.transactional_id]
        index = bisect_right(restarts_us, batch.appended_us)
        has_restarted = index < len(restarts_us)
        if marker is None:
            return has_restarted or self._prepared_commit(batch) is False  # the coordinator began to abort it
        return has_restarted and restarts_us[index] < marker.time_us

    def missed_commit_marker(self, batch: LedgerBatch) -> bool:
        """Whether a batch's transaction was committed without its partition, so that it got a later one's marker.

        A leader with a hanging transaction of the same epoch accepts writes without adding the partition to the
        transaction. The coordinator then commits without writing a marker there, and the next marker in that partition
        has a higher epoch than the commit.
        """
        if self._is_unwritten_commit(batch):
            return True
        marker = self.marker(batch)
        commit_epoch = batch.event.producer_epoch + 1  # the end of each transaction raises the epoch (KIP-890)
        was_committed = self._commit_epochs.get((batch.event.producer_id, batch.transaction)) == commit_epoch
        return was_committed and marker is not None and marker.event.producer_epoch > commit_epoch

    def _is_unwritten_commit(self, batch: LedgerBatch) -> bool:
        """Whether a coordinator confirmed the commit of a batch's transaction without writing any marker."""
        return (batch.event.producer_id, batch.transaction) in self._unwritten_commits

    def is_undecided(self, batch: LedgerBatch) -> bool:
        """Whether a batch is in a transaction that no coordinator has begun to commit or abort."""
        return self.decision(batch) is None and self._prepared_commit(batch) is None

    def _prepared_commit(self, batch: LedgerBatch) -> bool | None:
        """Return True if a batch's transaction reached PrepareCommit, False for PrepareAbort, and otherwise None.

        An end that the coordinator confirmed without passing through those states counts too.
        """
        return self._prepared.get((batch.event.producer_id, batch.transaction))

    def absence(self, batch: LedgerBatch, *, is_final: bool) -> Literal["aborted", "undecided", "gone"] | None:
        """Return why no read_committed consumer will get a batch, or None if one may. Only `gone` can be a loss.

        `is_final`: the clients have stopped, so that an open transaction can no longer commit.
        """
        may_be_consumed = self.is_visible(batch) is not False  # None: it is in the log, and has no marker yet
        if may_be_consumed:
            return None
        if self.decision(batch) is False:
            return "aborted"
        if self.is_undecided(batch):
            return "aborted" if is_final else "undecided"
        return "gone"

    def has_lost_marker(self, batch: LedgerBatch) -> bool:
        """Whether a batch is in the log without the marker that committed it. After healing, none is written again."""
        is_stored_without_marker = self.is_visible(batch) is None
        return is_stored_without_marker and bool(self.decision(batch))

    def marker(self, batch: LedgerBatch) -> Marker | None:
        """Return the first marker that any leader wrote for a batch's producer after the batch.

        For a batch that has left the log, replayed markers are skipped. They repeat the end of an earlier transaction,
        or come from an operator, and so do not tell how the coordinator ended this one.
        """
        markers = self._markers[batch.log, batch.event.producer_id]
        index = bisect_left(markers, batch.appended_us, key=_time_us)
        while index < len(markers) and markers[index].is_replayed and not batch.survives:
            index += 1
        return markers[index] if index < len(markers) else None

    def marker_offsets(self, leader: Leadership) -> Ranges:
        """Return the offsets at which a leader wrote markers."""
        markers = (marker for own in self._markers.values() for marker in own if marker.leader is leader)
        return Ranges.of(sorted(marker.event.offset for marker in markers))

    def is_visible(self, batch: LedgerBatch) -> bool | None:
        """Whether a read_committed consumer gets a batch, unless it was deleted; None while its transaction is open."""
        if not batch.event.transactional_id:
            return batch.survives
        if not batch.survives:
            return False
        marker = self._surviving_marker(batch)
        return None if marker is None else marker.event.is_commit

    def _surviving_marker(self, batch: LedgerBatch) -> Marker | None:
        """Return the marker that follows a batch in the current log."""
        markers = self._markers[batch.log, batch.event.producer_id]
        for index in range(bisect_left(markers, batch.appended_us, key=_time_us), len(markers)):
            marker = markers[index]
            if marker.event.offset > batch.event.base_offset and batch.log.survives(marker.leader, marker.event.offset):
                return marker
        return None

    def compact(self, batches: Sequence[LedgerBatch]) -> None:
        """Release the decisions and markers that none of these batches needs."""
        transactions = {(batch.event.producer_id, batch.transaction) for batch in batches}
        self._prepared = {key: value for key, value in self._prepared.items() if key in transactions}
        self._commit_epochs = {key: value for key, value in self._commit_epochs.items() if key in transactions}
        self._confirmed &= transactions
        needed: defaultdict[tuple[PartitionLog, int], set[Marker]] = defaultdict(set)
        for batch in batches:
            markers = filter(None, (self.marker(batch), self._surviving_marker(batch)))
            needed[batch.log, batch.event.producer_id].update(markers)
        self._markers = defaultdict(list, {key: sorted(own, key=_time_us) for key, own in needed.items()})

    def forget(self, gone: DeletedNames, needed: set[int]) -> None:
        """Release the markers of deleted topics, and the expired producers whose IDs are not `needed`."""
        drop_keys(lambda key: key[0].is_among(gone), self._markers)
        current = self._timeline.model.transactions
        self._expired |= {current[name].producer_id: name for name in gone.transactional_ids}
        released = self._expired.keys() - needed - {producer_id for _, producer_id in self._markers}
        for producer_id in released:
            self._current_number.pop(producer_id, None)
            name = self._expired.pop(producer_id)
            if name in gone.transactional_ids or name not in current:
                self._initialized_us.pop(name, None)
        drop_keys(lambda key: key[0] in released, self._prepared, self._commit_epochs)
        self._confirmed = {key for key in self._confirmed if key[0] not in released}

    def _on_marker(self, traced: Traced, event: TransactionEnded) -> None:
        """Record a marker. It is a replay if no coordinator has begun to end its producer's ongoing transaction."""
        if leading := self._timeline.leading(traced.node, event.topic, event.partition):
            log, leader = leading
            marker = Marker(traced.time_us, leader, event, is_replayed=event.producer_id in self._ongoing)
            self._markers[log, event.producer_id].append(marker)

    def _on_transaction(self, traced: Traced, event: TransactionStateChanged) -> None:
        """Follow a coordinator's state of a transaction. A decision or a new producer begins the next number."""
        if event.state == "PrepareCommit":
            self._commit_epochs[event.producer_id, self._current_number[event.producer_id]] = event.producer_epoch
        if event.state in ("PrepareCommit", "PrepareAbort"):
            self._decide(event.producer_id, is_commit=event.state == "PrepareCommit")
        elif event.state == "Ongoing":
            self._ongoing.add(event.producer_id)
        elif event.state == "Empty":  # a producer has initialized this transactional ID
            self._initialized_us[event.transactional_id].append(traced.time_us)
            # Earlier writes belong to no later transaction, even if the coordinator has lost or never had theirs.
            self._current_number[event.producer_id] += 1
            self._ongoing.discard(event.producer_id)

    def _on_transaction_acknowledged(self, traced: Traced, event: TransactionAcknowledged) -> None:
        """Record that a producer was told that its transaction has ended.

        A coordinator that has lost the start of a transaction mistakes its EndTxn request for a retry of the previous
        transaction's. It confirms the request and writes no markers. In the trace, the transaction is then still
        ongoing, so it is decided here.
        """
        coordinator = self._timeline.model.leader(partition_key(TRANSACTION_TOPIC, event.state_partition))
        if event.producer_id in self._ongoing and traced.node == coordinator:
            if event.is_commit:
                self._unwritten_commits.add((event.producer_id, self._current_number[event.producer_id]))
            self._decide(event.producer_id, is_commit=event.is_commit)
        # Each decision begins the next number. The response confirms the last decision if it has the same outcome.
        last_decided = event.producer_id, self._current_number[event.producer_id] - 1
        if self._prepared.get(last_decided) is event.is_commit:
            self._confirmed.add(last_decided)

    def _decide(self, producer_id: int, *, is_commit: bool) -> None:
        """Record whether a producer's current transaction commits or aborts, and begin its next one."""
        self._prepared[producer_id, self._current_number[producer_id]] = is_commit
        self._current_number[producer_id] += 1
        self._ongoing.discard(producer_id)


_time_us = attrgetter("time_us")


def is_carried_over(aborted: Counter[Any], committed: Counter[Any]) -> bool:
    """Whether a later commit repeats all the output of an aborted transaction, along with new output.

    Both arguments count records by content. If the commit has equal records, different input can evidently produce the
    same output, so a match proves nothing.
    """
    return aborted < committed and all(count == 1 for count in committed.values())
