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
        last = self._last.setdefault(operation.process, {})
        for key in operation.rebalanced:
            last.pop(key, None)
        for key, records in operation.polls:
            if not records:
                continue
            versions = self._versions[key]
            indexes = versions.indexes
            before = last.get(key)
            within = False
            for offset, value in records:
                index = indexes[offset]
                is_excused = within and key in operation.rebalanced
                jumps = before is not None and index != before + 1 and not is_excused
                if jumps and before is not None and not versions.may_skip(before + 1, index):
                    self._wrong(operation, key, offset, value, within=within, previous=versions.sorted_offsets[before])
                before, within = index, True
            assert before is not None
            last[key] = before

    def _wrong(
        self, operation: HistoryOperation, key: str, offset: int, value: Value, *, within: bool, previous: int
    ) -> None:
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
    known: dict[str, list[int | None]] = {
        key: [None] * len(key_versions.indexes) for key, key_versions in versions.items()
    }
    for operation in operations:
        if operation.outcome != OK:
            continue
        time_us = operation.ended_us
        seen = [(key, offset) for key, _, offset in operation.sends if offset >= 0]
        seen += [(key, offset) for key, records in operation.polls for offset, _ in records]
        for key, offset in seen:
            times = known[key]
            index = versions[key].indexes[offset]
            first = times[index]
            if first is None or time_us < first:
                times[index] = time_us
    for key, times in known.items():
        later: int | None = None
        behind: list[int | None] = [None] * len(times)
        for index in range(len(times) - 1, -1, -1):
            behind[index] = later
            own = times[index]
            if own is not None and (later is None or own < later):
                later = own
        known[key] = behind
    return known
