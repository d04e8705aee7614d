"""Check that consumers received records in order and without gaps, and measure their lag."""

from __future__ import annotations

from collections.abc import Mapping

from fencepost.analysis.outcomes.checker.operations import OK, HistoryOperation
from fencepost.analysis.outcomes.checker.versions import KeyVersions
from fencepost.analysis.outcomes.findings import Finding, Findings, Value

Versions = Mapping[str, KeyVersions]


def poll_orders(versions: Versions, operations: list[HistoryOperation], findings: Findings) -> None:
    """Find skips and rewinds in the records that each consumer received.

    A consumer's position becomes unknown when it gets a new assignment, and when a poll does not succeed. Keys that a
    poll lists as rebalanced are not checked within that poll.
    """
    positions = _ConsumerIndexes(versions, findings)
    for operation in operations:
        if operation.name in ("assign", "subscribe"):
            positions.placed(operation)
        elif operation.outcome != OK:
            if operation.name in ("poll", "txn") and not operation.is_open:
                positions.forget(operation.process)
        elif operation.polls:
            positions.polled(operation)


class _ConsumerIndexes:
    """Each consumer's last position, as an index in each key's version order."""

    def __init__(self, versions: Versions, findings: Findings) -> None:
        self._versions = versions
        self._findings = findings
        self._last: dict[str, dict[str, int]] = {}
        self._subscribed: dict[str, bool] = {}

    def placed(self, operation: HistoryOperation) -> None:
        self._subscribed[operation.process] = operation.name == "subscribe"
        self.forget(operation.process)

    def forget(self, process: str) -> None:
        self._last.pop(process, None)

    def polled(self, operation: HistoryOperation) -> None:
        """Report each record of a poll that does not directly follow the consumer's previous one of its key."""
        last_indexes = self._last.setdefault(operation.process, {})
        for key in operation.rebalanced:
            last_indexes.pop(key, None)
        for key, records in operation.polls:
            if not records:
                continue
            versions = self._versions[key]
            indexes = versions.indexes
            previous_index = last_indexes.get(key)
            is_within_poll = False
            for offset, value in records:
                index = indexes[offset]
                if previous_index is not None and index != previous_index + 1:
                    may_be_rebalance = is_within_poll and key in operation.rebalanced
                    if not may_be_rebalance and not versions.may_skip(previous_index + 1, index):
                        previous = versions.sorted_offsets[previous_index]
                        self._report_jump(operation, key, offset, value, within=is_within_poll, previous=previous)
                previous_index, is_within_poll = index, True
            assert previous_index is not None
            last_indexes[key] = previous_index

    def _report_jump(
        self, operation: HistoryOperation, key: str, offset: int, value: Value, *, within: bool, previous: int
    ) -> None:
        """Add the finding for a jump from the offset `previous`. One `within` a poll is internal, or `int-`."""
        is_skip = offset > previous
        anomaly = ("int-" if within else "") + ("poll-skip" if is_skip else "nonmonotonic-poll")
        what = "skipped records that other consumers received, and continued with" if is_skip else "went back to"
        message = f"{operation.process} {what} {value} at {key}@{offset}"
        subscribed = self._subscribed.get(operation.process, False)
        process, time_us = operation.process, operation.ended_us
        self._findings.add(
            Finding(anomaly, message, key, offset, value, process, time_us, subscribed, previous=previous)
        )


def worst_realtime_lag_us(versions: Versions, operations: list[HistoryOperation]) -> int:
    """Return a lower bound on the worst staleness of any poll, or 0 (Jepsen's `worst-realtime-lag`).

    Staleness is the time from when any client first saw a record after the poll's newest one until the poll began.
    """
    superseded = _superseded(versions, operations)
    worst = 0
    for operation in operations:
        if operation.outcome != OK:
            continue
        for key, records in operation.polls:
            if records:
                index = versions[key].indexes[max(offset for offset, _ in records)]
                since_us = superseded[key][index]
                if since_us is not None and operation.invoked_us - since_us > worst:
                    worst = operation.invoked_us - since_us
    return worst


def _superseded(versions: Versions, operations: list[HistoryOperation]) -> dict[str, list[int | None]]:
    """For each index of each key, return when a later record was first seen, or None if none was."""
    superseded: dict[str, list[int | None]] = {}
    for key, seen_us in _first_seen_us(versions, operations).items():
        superseded[key] = [None] * len(seen_us)
        earliest_later_us: int | None = None
        for index in reversed(range(len(seen_us))):
            superseded[key][index] = earliest_later_us
            own_us = seen_us[index]
            if own_us is not None and (earliest_later_us is None or own_us < earliest_later_us):
                earliest_later_us = own_us
    return superseded


def _first_seen_us(versions: Versions, operations: list[HistoryOperation]) -> dict[str, list[int | None]]:
    """For each index of each key, return when a successful send or poll first showed that record, if one did."""
    seen_us: dict[str, list[int | None]] = {key: [None] * len(known.indexes) for key, known in versions.items()}
    for operation in operations:
        if operation.outcome != OK:
            continue
        records = [(key, offset) for key, _, offset in operation.sends if offset >= 0]
        records += [(key, offset) for key, polled in operation.polls for offset, _ in polled]
        for key, offset in records:
            index = versions[key].indexes[offset]
            first_us = seen_us[key][index]
            if first_us is None or operation.ended_us < first_us:
                seen_us[key][index] = operation.ended_us
    return seen_us
