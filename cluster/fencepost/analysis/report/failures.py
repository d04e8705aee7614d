"""The failed checks of a result for a summary: what each needed and found, and the cause that its account states."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account
from fencepost.analysis.report.account_text import shown_links
from fencepost.analysis.report.figures.definitions import Figure, wait_text
from fencepost.analysis.report.harm import shown_anomalies
from fencepost.analysis.report.markdown import Failure
from fencepost.analysis.report.result import CheckResult, RunResult

_MAJOR_SHARE = 0.25
"""Besides the longest part of a wait, those with this share of it are named."""

_FIGURES_OF_HARM: Mapping[str, tuple[str, ...]] = {
    "write": ("lost", "duplicates"),
    "order": ("reordered",),
    "read": ("skipped", "repeated", "aborted"),
    "failed-send": ("failed", "unknown"),
    "send-wait": ("wait",),
    "read-wait": ("wait",),
    "partition-outage": ("unwritable", "offline"),
    "quorum-outage": ("inactive",),
}


class _Cause(NamedTuple):
    """The cause of a failed check, or else that of the run's worst harm."""

    text: str = ""
    is_of_other_harm: bool = False

    @property
    def sentences(self) -> str:
        return f"The run's worst harm may be related. {self.text}" if self.is_of_other_harm else self.text


def failures_of(result: RunResult, subject: str = "") -> list[Failure]:
    """Return each check that was not as expected, the undecided ones last. A cause is stated once."""
    unexpected = [check for check in result.checks if not check.is_as_expected]
    unexpected.sort(key=lambda check: check.outcome == "unknown")
    failures: list[Failure] = []
    stated: set[_Cause] = set()
    for check in unexpected:
        cause = _cause(check, result) if check.outcome == "violated" else _Cause()
        failures.append(Failure(subject, _finding(check), "" if cause in stated else cause.sentences, check.id))
        stated |= {cause, cause._replace(is_of_other_harm=True)}
    return failures


def cause_of(account: Account) -> str:
    """Return the main parts of a wait, or else the events that a setting decided. Each has its settings."""
    parts = [link for link in shown_links(account) if link.wait_s is not None]
    if not parts:
        return " ".join(dict.fromkeys(link.text for link in account.links if link.configs))
    longest, *others = sorted(parts, key=lambda part: part.wait_s or 0, reverse=True)
    major = [part for part in others if (part.wait_s or 0) >= _MAJOR_SHARE * (account.wait_s or 0)]
    return " ".join(f"{part.text} That took {wait_text(part.wait_s or 0)}." for part in (longest, *major))


def blamed_settings(check: CheckResult, result: RunResult) -> tuple[str, ...]:
    """Return the settings that decided the longest part of the wait that a check is about, if it is about one."""
    for account in result.accounts:
        if account.harm and account.parts and _is_about(check, account.harm):
            return tuple(map(str, max(account.parts, key=lambda part: part.wait_s or 0).configs))
    return ()


def _finding(check: CheckResult) -> str:
    detail = check.detail.removesuffix(".")
    if check.outcome == "unknown":
        return f"Check {check.id} could not be decided: {detail}."
    if check.outcome == "holds":
        return f"Check {check.id} held, but should have failed: {check.kind} {check.statement}."
    name = check.id if check.id == check.statement else f"{check.id} ({check.kind} {check.statement})"
    found = check.observed or "".join(check.violations[:1]).removesuffix(".") or detail
    total = f" ({check.violation_count:,} violations in all)" if check.violation_count > 1 else ""
    return f"Check {name} failed: {found}{total}." if found else f"Check {name} failed."


def _cause(check: CheckResult, result: RunResult) -> _Cause:
    harmed = [(account.harm, account) for account in result.accounts if account.harm]
    for harm, account in harmed:
        if _is_about(check, harm):
            return _Cause(_cause_of_harm(harm, account, result))
    for harm, account in harmed[:1]:
        if cause := _cause_of_harm(harm, account, result):
            return _Cause(cause, is_of_other_harm=True)
    return _Cause(f"{result.obstacles[0]}." if result.obstacles else "")


def _is_about(check: CheckResult, harm: Harm) -> bool:
    if any(
        place.offset >= 0 and (place.partition, place.offset) == (harm.partition, harm.offset)
        for place in check.sightings
    ):
        return True
    if check.wait is not None and check.wait.path and not check.sightings:
        return harm.path == tuple(name for _, name in check.wait.path)
    subject = harm.group or harm.client or harm.partition.rpartition("-")[0]
    start_s, end_s = check.window_s or (harm.start_s, harm.end_s)
    is_in_window = harm.end_s == 0 or (harm.start_s <= end_s and start_s <= harm.end_s)  # a record's harm has no times
    return is_in_window and any(check.is_about(Figure(kind, subject)) for kind in _FIGURES_OF_HARM.get(harm.kind, ()))


def _cause_of_harm(harm: Harm, account: Account, result: RunResult) -> str:
    """The cause of a record's anomaly comes with the setting that permits it."""
    for anomaly in shown_anomalies(result.anomalies):
        if (
            not account.parts
            and harm.offset >= 0
            and (anomaly.partition, anomaly.offset) == (harm.partition, harm.offset)
        ):
            return f"{anomaly.sentence}. {anomaly.label}: {anomaly.event}." if anomaly.event else f"{anomaly.sentence}."
    return cause_of(account)
