"""Group findings by anomaly and by the reason that permits them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.causes.contract import PermittedAnomaly
from fencepost.analysis.causes.facts import Fact
from fencepost.analysis.causes.history_causes import explain_in_history
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.logs.timeline import DiskFault
from fencepost.analysis.outcomes.checker import HistoryReport
from fencepost.analysis.outcomes.findings import Finding

NOT_PERMITTED = "Fencepost found no cause"

_NOUNS: Mapping[str, tuple[str, str]] = {
    "lost-write": ("acknowledged record skipped for good", "acknowledged records skipped for good"),
    "unseen": ("acknowledged record lost", "acknowledged records lost"),
    "removed": ("acknowledged record removed", "acknowledged records removed"),
    "blocked": ("stored record not readable", "stored records not readable"),
    "vanished": ("record lost that was read before", "records lost that were read before"),
    "inconsistent-offsets": ("offset given to two records", "offsets given to two records"),
    "duplicate": ("record stored again", "records stored again"),
    "moved": ("record lost and stored again", "records lost and stored again"),
    "aborted-read": ("aborted or failed record read", "aborted or failed records read"),
    "nonmonotonic-send": ("record out of order", "records out of order"),
    "poll-skip": ("poll that skipped records", "polls that skipped records"),
    "int-poll-skip": ("poll with a gap between its records", "polls with a gap between their records"),
    "int-nonmonotonic-poll": ("poll whose offsets decreased", "polls whose offsets decreased"),
    "group-skip": ("record that a group skipped", "records that a group skipped"),
    "group-repeat": ("record that a group processed again", "records that a group processed again"),
    "nonmonotonic-poll": ("poll that went back", "polls that went back"),
    "share-archived": ("record that a share group gave up", "records that a share group gave up"),
    "share-skip": ("record that a share group skipped", "records that a share group skipped"),
    "share-removed": (
        "record deleted before a share group finished it",
        "records deleted before a share group finished them",
    ),
    "share-unprocessed": ("record accepted and not processed", "records accepted and not processed"),
    "share-repeat": ("record that a share group processed again", "records that a share group processed again"),
    "share-aborted-read": (
        "aborted record that a share group processed",
        "aborted records that a share group processed",
    ),
}
_REPETITIONS = {
    "duplicate": "{count:,} copies of {records}",
    "group-repeat": "{count:,} repeats of {records}",
    "aborted-read": "{records}, {count:,} times in all",
}
"""The anomalies that can happen to one record several times, and how to state both numbers."""


@dataclass(frozen=True, slots=True)
class AnomalySummary:
    """The findings of one anomaly that have the same explanation: permitted for one reason, or for none."""

    anomaly: str
    count: int
    permitted: bool
    reason: str
    source: str
    first: str
    first_finding: Finding
    event: str = ""
    cause: str = "unknown"
    proof: tuple[Fact, ...] = ()
    """The facts that `event` states."""
    records: int | None = None
    """The number of different records, if the anomaly can recur for one."""

    @property
    def sentence(self) -> str:
        """Return a summary such as `3 acknowledged records lost: permitted, acks=1: …`."""
        singular, plural = _NOUNS.get(self.anomaly, (self.anomaly, self.anomaly))
        verdict = "permitted" if self.permitted else "NOT PERMITTED"
        records = self.records or self.count
        subject = f"{records:,} {singular if records == 1 else plural}"
        if records < self.count:  # it happened to some records more than once
            subject = _REPETITIONS[self.anomaly].format(count=self.count, records=subject)
        return f"{subject}: {verdict}, {self.reason}"

    def to_json(self) -> dict[str, Any]:
        """Return the object that `--json` prints."""
        names = "anomaly", "count", "permitted", "reason", "source", "first", "event", "cause", "sentence"
        return {name: getattr(self, name) for name in names}


def summarize(explained: Iterable[tuple[Finding, PermittedAnomaly | None]]) -> tuple[AnomalySummary, ...]:
    """Return one summary per anomaly and reason, those that are not permitted first."""
    by_reason: defaultdict[tuple[str, str], list[Finding]] = defaultdict(list)
    first_causes: dict[tuple[str, str], PermittedAnomaly | None] = {}
    for finding, cause in explained:
        key = finding.anomaly, "" if cause is None else cause.reason
        by_reason[key].append(finding)
        first_causes.setdefault(key, cause)
    summaries = [_summary(findings, first_causes[key]) for key, findings in by_reason.items()]
    return tuple(sorted(summaries, key=lambda summary: summary.permitted))


def _summary(findings: list[Finding], cause: PermittedAnomaly | None) -> AnomalySummary:
    """Return the summary of findings with one reason. `cause` is that of the first, which serves as the example.

    `count` is how often the anomaly happened. Some anomalies can happen to one record several times, and for those
    `records` is the number of different records. A record that is stored three times has a count of 2, and 1 record.
    """
    first = findings[0]
    explanation = cause or PermittedAnomaly("unknown", NOT_PERMITTED, "")
    return AnomalySummary(
        anomaly=first.anomaly,
        count=sum(finding.count for finding in findings),
        permitted=cause is not None,
        reason=explanation.reason,
        source=explanation.source,
        first=first.message,
        first_finding=first,
        event=explanation.event,
        cause=explanation.code,
        proof=explanation.proof,
        records=(_count_records(findings) or None) if first.anomaly in _REPETITIONS else None,
    )


def _count_records(findings: Iterable[Finding]) -> int:
    """Count the different records in some findings. A record that two groups repeated counts once for each."""
    records: set[tuple[object, ...]] = set()
    for finding in findings:
        group = finding.consumer_group if finding.anomaly == "group-repeat" else ""
        identity = finding.appender or finding.batch or finding.value  # an offset may have held several records
        offsets = range(finding.offset, finding.offset + finding.count)
        records.update((finding.key, group, identity, offset) for offset in offsets)
    return len(records)


def summarize_history(
    report: HistoryReport, setting: Setting, faults_of: Callable[[str], DiskFault]
) -> tuple[AnomalySummary, ...]:
    """Return the summaries of a history file. `faults_of` gives the disk faults of a partition's replicas."""
    findings = report.findings.all()
    return summarize(
        (finding, explain_in_history(finding, report, setting, faults_of(finding.key))) for finding in findings
    )
