"""Compare the results of one scenario on several backends.

A difference has a reason only if the scenario accepts it, the configuration permits it, or a check lacked evidence.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct

from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.figures.table import Row, table_of
from fencepost.analysis.report.figures.text import side_by_side
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.analysis.report.terminal import verdict_label

_UNSEEN = "not seen"
_UNLISTED = "not violated"
"""A result lists some built-in checks, such as `clients-recover`, only if they fail."""

_ALWAYS_SHOWN = ("acked", "failed", "unknown", "duplicates", "leaderless")
_ABOUT_RECORDS = {"lost": ("unseen", "vanished", "lost-write", "moved"), "duplicates": ("duplicate", "moved")}
_COUNT_OF_INVARIANT = {"no-lost-acks": "lost", "no-duplicates": "duplicates"}


class Difference(Struct, frozen=True):
    """A check or count that differs between targets. `reason` is empty if the difference is unexplained."""

    what: str
    values: tuple[tuple[str, str], ...]
    reason: str

    @property
    def sentence(self) -> str:
        """Return a summary such as `durable: violated on sim, holds on kafka: ...`."""
        values = ", ".join(f"{value} on {target}" for target, value in self.values)
        return f"{self.what}: {values}: {self.reason or 'Fencepost found no reason'}"


def differences(results: Sequence[RunResult]) -> tuple[Difference, ...]:
    """Return what differs between runs of one variant on several targets."""
    differing = check_differences(results)
    for what, anomalies in _ABOUT_RECORDS.items():
        counts = tuple((result.target, str(getattr(result, what))) for result in results)
        if len({count for _, count in counts}) > 1:
            differing.append(Difference(f"{what} records", counts, _permission(results, anomalies)))
    return tuple(differing)


def check_differences(results: Sequence[RunResult]) -> list[Difference]:
    """Return the checks whose outcomes differ between the targets that can observe them."""
    differences = []
    for check_id in _check_ids(results):
        outcomes = ((result.target, _outcome(_check(result, check_id))) for result in results)
        values = tuple((target, outcome) for target, outcome in outcomes if outcome != _UNSEEN)
        if len({"holds" if outcome == _UNLISTED else outcome for _, outcome in values}) > 1:
            differences.append(Difference(check_id, values, _reason(check_id, results)))
    return differences


def comparison_text(results: Sequence[RunResult]) -> str:
    """Return the table of one variant, and a line for each difference."""
    return "\n".join([*comparison_table(results), *(f"≠ {difference.sentence}" for difference in differences(results))])


def comparison_table(results: Sequence[RunResult]) -> list[str]:
    """Return the lines of a table with a column for each target."""
    first = results[0]
    variant = "" if first.variant is None else f" [{first.variant}]"
    rows = [Row([result.target], [figures_of(result).for_table()], verdict_label(result)) for result in results]
    outages = [outage for result in results for outage in result.outages if outage.kind in CLIENT_KINDS]
    names = {delay.name: delay.application for result in results for delay in result.delays}
    stalls = [Figure("stall", names.get(outage.name) or outage.name, outage.kind) for outage in outages]
    table = table_of([f"{first.scenario}{variant}"], rows, always=[*map(Figure, _ALWAYS_SHOWN), *stalls])
    checks = [[name, *(_outcome(_check(result, name)) for result in results)] for name in _check_ids(results)]
    return side_by_side(table, checks)


def _check_ids(results: Sequence[RunResult]) -> list[str]:
    return list(dict.fromkeys(check.id for result in results for check in result.checks))


def _check(result: RunResult, check_id: str) -> CheckResult | None:
    return next((check for check in result.checks if check.id == check_id), None)


def _outcome(check: CheckResult | None) -> str:
    if check is None:
        return _UNLISTED
    return _UNSEEN if check.unseen else check.outcome


def _reason(check_id: str, results: Sequence[RunResult]) -> str:
    checks = [check for result in results if (check := _check(result, check_id)) is not None]
    if checks[0].expected == "any":
        return "the scenario accepts any verdict"
    if unknown := [check.detail for check in checks if check.outcome == "unknown" and not check.unseen]:
        return unknown[0]
    if counted := _COUNT_OF_INVARIANT.get(checks[0].statement):
        return _permission(results, _ABOUT_RECORDS[counted])
    return ""


def _permission(results: Sequence[RunResult], anomalies: Sequence[str]) -> str:
    """Return the reason that the anomalies are permitted, or an empty string unless all of them are."""
    matching = [anomaly for result in results for anomaly in result.anomalies if anomaly.name in anomalies]
    if not matching or not all(anomaly.permitted for anomaly in matching):
        return ""
    return f"the configuration permits it: {matching[0].reason}"
