"""Check that consumers received records in order and without gaps, and measure their lag."""

from __future__ import annotations

from fencepost.analysis.outcomes.checker.operations import OK, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import Versions
from fencepost.analysis.outcomes.findings import Finding, Findings, Value


def poll_orders(versions: Versions, operations: list[HistoryOperation], findings: Findings) -> None:
    """Find skips and rewinds in the records that each consumer received.

    A consumer's position becomes unknown when it gets a new assignment, and when a poll does not succeed. Partitions
    that a poll lists as rebalanced are not checked within that poll.
    """
    positions = _ConsumerPositions(versions, findings)
    for operation in operations:
        if operation.name in ("assign", "subscribe"):
            positions.on_assignment(operation)
        elif operation.outcome != OK:
            if operation.name in ("poll", "txn") and not operation.is_open:
                positions.forget(operation.process)
        elif operation.polls:
            positions.on_poll(operation)


class _ConsumerPositions:
    """Each consumer's last position, as the rank of an offset in each partition."""

    def __init__(self, versions: Versions, findings: Findings) -> None:
        self._versions = versions
        self._findings = findings
        self._last_ranks: dict[str, dict[str, int]] = {}
        self._subscribed: dict[str, bool] = {}

    def on_assignment(self, operation: HistoryOperation) -> None:
        """Note whether a group or the consumer itself chose its partitions. Its positions are unknown from here on."""
        self._subscribed[operation.process] = operation.name == "subscribe"
        self.forget(operation.process)

    def forget(self, process: str) -> None:
        self._last_ranks.pop(process, None)

    def on_poll(self, operation: HistoryOperation) -> None:
        """Report each record of a poll that does not directly follow the consumer's previous one of its partition.

        Records are compared by rank: their position among all offsets that clients saw. So the gaps that transaction
        markers leave between offsets are not skips.
        """
        last_ranks = self._last_ranks.setdefault(operation.process, {})
        for partition in operation.rebalanced:
            last_ranks.pop(partition, None)
        for partition, records in operation.polls:
            if not records:
                continue
            versions = self._versions[partition]
            rank_of_offset = versions.rank_of_offset
            previous_rank = last_ranks.get(partition)
            is_within_poll = False
            for offset, value in records:
                rank = rank_of_offset[offset]
                if previous_rank is not None and rank != previous_rank + 1:
                    may_be_rebalance = is_within_poll and partition in operation.rebalanced
                    if not may_be_rebalance and not versions.may_skip(previous_rank + 1, rank):
                        previous = versions.sorted_offsets[previous_rank]
                        self._report_jump(operation, partition, offset, value, within=is_within_poll, previous=previous)
                previous_rank, is_within_poll = rank, True
            assert previous_rank is not None
            last_ranks[partition] = previous_rank

    def _report_jump(
        self, operation: HistoryOperation, partition: str, offset: int, value: Value, *, within: bool, previous: int
    ) -> None:
        """Add the finding for a consumer that jumped from the offset `previous` to `offset`.

        As in Jepsen, the anomaly has the prefix `int-` (internal) if both records are `within` one poll.
        """
        is_skip = offset > previous
        anomaly = ("int-" if within else "") + ("poll-skip" if is_skip else "nonmonotonic-poll")
        what = "skipped records that other consumers received, and continued with" if is_skip else "went back to"
        message = f"{operation.process} {what} {value} at {partition}@{offset}"
        subscribed = self._subscribed.get(operation.process, False)
        process, time_us = operation.process, operation.ended_us
        self._findings.add(
            Finding(
                anomaly, message, partition, offset, value, process, time_us, subscribed=subscribed, previous=previous
            )
        )


def worst_realtime_lag_us(versions: Versions, operations: list[HistoryOperation]) -> int:
    """Return a lower bound on the worst staleness of any poll, or 0 (Jepsen's `worst-realtime-lag`).

    Staleness is the time from when any client first saw a record after the poll's newest one until the poll began.
    """
    later_seen_us = _later_record_seen_us(versions, operations)
    worst_us = 0
    for operation in operations:
        if operation.outcome != OK:
            continue
        for partition, records in operation.polls:
            if records:
                newest_rank = versions[partition].rank_of_offset[max(offset for offset, _ in records)]
                stale_since_us = later_seen_us[partition][newest_rank]
                if stale_since_us is not None and operation.invoked_us - stale_since_us > worst_us:
                    worst_us = operation.invoked_us - stale_since_us
    return worst_us


def _later_record_seen_us(versions: Versions, operations: list[HistoryOperation]) -> dict[str, list[int | None]]:
    """Return, for each record, the earliest time at which any client saw a record at a higher offset.

    From then on, a poll that ends with that record is stale. Each partition has a list with one entry for each seen
    offset, in order. An entry is None if no later record was seen.
    """
    later_seen_us: dict[str, list[int | None]] = {}
    for partition, seen_us in _first_seen_us(versions, operations).items():
        later_seen_us[partition] = [None] * len(seen_us)
        earliest_later_us: int | None = None
        for rank in reversed(range(len(seen_us))):
            later_seen_us[partition][rank] = earliest_later_us
            own_us = seen_us[rank]
            if own_us is not None and (earliest_later_us is None or own_us < earliest_later_us):
                earliest_later_us = own_us
    return later_seen_us


def _first_seen_us(versions: Versions, operations: list[HistoryOperation]) -> dict[str, list[int | None]]:
    """Return when a successful send or poll first showed each record, or None if none did.

    Each partition has a list with one entry for each seen offset, in order.
    """
    seen_us: dict[str, list[int | None]] = {
        partition: [None] * len(order.rank_of_offset) for partition, order in versions.items()
    }
    for operation in operations:
        if operation.outcome != OK:
            continue
        records = [(partition, offset) for partition, _, offset in operation.sends if offset >= 0]
        records += [
            (partition, offset) for partition, polled_records in operation.polls for offset, _ in polled_records
        ]
        for partition, offset in records:
            rank = versions[partition].rank_of_offset[offset]
            first_us = seen_us[partition][rank]
            if first_us is None or operation.ended_us < first_us:
                seen_us[partition][rank] = operation.ended_us
    return seen_us
