"""Find every anomaly of a history, in time linear in the number of records."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping

from msgspec import Struct

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.outcomes.checker.cycles import cycles
from fencepost.analysis.outcomes.checker.groups import group_deliveries
from fencepost.analysis.outcomes.checker.operations import FAIL, OK, UNKNOWN, HistoryOperation
from fencepost.analysis.outcomes.checker.reads import poll_orders, worst_realtime_lag_us
from fencepost.analysis.outcomes.checker.versions import KeyVersions, version_orders
from fencepost.analysis.outcomes.checker.writes import (
    aborted_reads,
    duplicates,
    inconsistent_offsets,
    lost_writes,
    send_orders,
    unseen,
    vanished,
)
from fencepost.analysis.outcomes.findings import Findings


class HistoryReport(Struct, frozen=True):
    """The findings and record counts of a history. `unseen` is only checked if it `has_final_reading`."""

    findings: Findings
    operations: int
    sent: int
    acked: int
    failed: int
    unknown: int
    read: int
    has_final_reading: bool
    history: list[HistoryOperation]
    versions: Mapping[str, KeyVersions]
    end_us: int

    @property
    def worst_realtime_lag_us(self) -> int:
        """The maximum staleness of any poll. Only `fencepost check` shows it."""
        return worst_realtime_lag_us(self.versions, self.history)


def check_history(
    operations: Iterable[HistoryOperation],
    setting: Setting | None = None,
    read_us: int | None = None,
) -> HistoryReport:
    """Run every check on a history of client operations, and return the anomalies with counts of sends and reads.

    `setting` determines which records may be absent, and which consumers see aborted ones. `versions` has, for each
    partition, the values that clients saw at each offset.

    A final read fetches the logs again at the end of the run. Without one, a record that no consumer saw may just be
    unread, so the checks `unseen` and `vanished` are omitted. `read_us` is the time by which every partition had been
    read back from start to end. Without it, a final read proves nothing about offsets before its first record.
    """
    history = list(operations)
    versions = version_orders(history, setting or Setting(), read_us)
    findings = Findings()
    has_final_reading = read_us is not None or any(
        operation.final and operation.outcome == OK and operation.name in ("poll", "txn") for operation in history
    )
    lost_writes(versions, findings)
    if has_final_reading:
        unseen(versions, findings)
        vanished(versions, findings)
    inconsistent_offsets(versions, findings)
    duplicates(versions, findings, needs_sender=False)
    aborted_reads(versions, history, findings)
    poll_orders(versions, history, findings)
    group_deliveries(versions, history, setting or Setting(), findings)
    send_orders(versions, history, findings)
    cycles(versions, history, findings)
    sends_by_outcome: Counter[str] = Counter()
    for operation in history:
        sends_by_outcome[operation.outcome] += len(operation.sends)
    return HistoryReport(
        findings=findings,
        operations=len(history),
        sent=sends_by_outcome.total(),
        acked=sends_by_outcome[OK],
        failed=sends_by_outcome[FAIL],
        unknown=sends_by_outcome[UNKNOWN],
        read=sum(len(records) for operation in history if operation.outcome == OK for _, records in operation.polls),
        has_final_reading=has_final_reading,
        history=history,
        versions=versions,
        end_us=max([read_us or 0, *(operation.ended_us for operation in history)]),
    )
