"""Compare the results of one scenario on several backends.

A difference is explained by a check that one backend cannot observe, by a permitted loss or duplicate that depends on
timing, or by a node that took longer to start than the check allows.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.analysis.report.terminal import aligned

_UNSEEN = "not seen"

_FIGURES = (
    ("acknowledged", "acked"),
    ("failed", "failed"),
    ("unknown", "unknown"),
    ("lost", "lost"),
    ("duplicated", "duplicates"),
)
_ABOUT_RECORDS = {"lost": ("unseen", "vanished", "lost-write", "moved"), "duplicates": ("duplicate", "moved")}
_SLOW_START_S = 3.0
"""A node whose startup is slower by more than this may miss a check's deadline."""


class Difference(Struct, frozen=True):
    """A check or count that differs between targets. `reason` is empty if the difference is unexplained."""

    what: str
    values: tuple[tuple[str, str], ...]
    reason: str

    def because(self, reason: str) -> Difference:
        """Return the difference with the given reason, unless it already has one."""
        return self if self.reason or not reason else replace(self, reason=reason)

    @property
    def sentence(self) -> str:
        """Return a summary such as `durable: violated on sim, holds on kafka: ...`."""
        values = ", ".join(f"{value} on {target}" for target, value in self.values)
        return f"{self.what}: {values}: {self.reason or 'nothing in the configuration explains it'}"


def differences(results: Sequence[RunResult]) -> tuple[Difference, ...]:
    """Return what differs between runs of one variant on several targets."""
    found = []
    for check in results[0].checks:
        outcomes = {result.target: _check(result, check.id) for result in results}
        seen = {target: one for target, one in outcomes.items() if one is not None and not one.unseen}
        if len({one.outcome for one in seen.values()}) > 1:
            values = tuple((target, one.outcome) for target, one in seen.items())
            found.append(Difference(check.id, values, _reason(check.id, results)))
    for what, anomalies in _ABOUT_RECORDS.items():
        counts = tuple((result.target, str(getattr(result, what))) for result in results)
        if len({count for _, count in counts}) > 1:
            found.append(Difference(f"{what} records", counts, _permission(results, anomalies)))
    return tuple(found)


def comparison_text(results: Sequence[RunResult]) -> str:
    """Return the table of one variant, a column for each target, and a line for each difference."""
    first = results[0]
    variant = "" if first.variant is None else f" [{first.variant}]"
    rows = [[f"{first.scenario}{variant}", *(result.target for result in results)]]
    rows.append(["verdict", *(result.verdict for result in results)])
    rows += [[check.id, *(_outcome(_check(result, check.id)) for result in results)] for check in first.checks]
    rows += [[name, *(str(getattr(result, field)) for result in results)] for name, field in _FIGURES]
    rows.append(["without a leader", *(f"{result.leaderless_s:.1f} s" for result in results)])
    return "\n".join([*aligned(rows), *(f"≠ {difference.sentence}" for difference in differences(results))])


def _check(result: RunResult, check_id: str) -> CheckResult | None:
    return next((check for check in result.checks if check.id == check_id), None)


def _outcome(check: CheckResult | None) -> str:
    if check is None or check.unseen:
        return _UNSEEN
    return check.outcome


def _reason(check_id: str, results: Sequence[RunResult]) -> str:
    checks = [check for result in results if (check := _check(result, check_id)) is not None]
    if checks[0].expected == "any":
        return "the scenario accepts any verdict"
    if unknown := [check.detail for check in checks if check.outcome == "unknown" and not check.unseen]:
        return unknown[0]
    if any(check.statement in ("no-lost-acks", "no-duplicates") for check in checks):
        return _permission(results, _ABOUT_RECORDS["lost" if "lost" in checks[0].statement else "duplicates"])
    slowest, quickest = (choose(results, key=lambda result: result.slowest_start_s) for choose in (max, min))
    if slowest.slowest_start_s - quickest.slowest_start_s > _SLOW_START_S:
        return f"a node took {slowest.slowest_start_s:.0f} s to start on {slowest.target}"
    return ""


def _permission(results: Sequence[RunResult], anomalies: Sequence[str]) -> str:
    """Return the reason that the anomalies are permitted, or an empty string unless all of them are."""
    found = [one for result in results for one in result.anomalies if one.name in anomalies]
    if not found or not all(one.permitted for one in found):
        return ""
    return f"depends on timing, and is permitted: {found[0].reason}"
