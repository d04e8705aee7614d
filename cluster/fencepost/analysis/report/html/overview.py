"""A run's harm, lanes and events, for its Result page and for a notebook."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from fencepost.analysis.report import harm
from fencepost.analysis.report.account_text import AccountRow, account_rows
from fencepost.analysis.report.html.lane_chart import LaneChart, lane_chart
from fencepost.analysis.report.incident import IncidentStory
from fencepost.analysis.report.result import RunResult
from fencepost.analysis.report.terminal import (
    checks_text,
    has_unlimited_outage,
    headline,
    is_proven_by,
    unchecked_loss,
    verdict_label,
    why_command,
)
from fencepost.analysis.verdicts import BY_NAME, FAIL, INCONCLUSIVE, VerdictWords

_STORIES_MAX = 4
_SUGGESTED_LIMITS_S = (10, 5, 2, 1)
TONES = {FAIL: "bad", INCONCLUSIVE: "warn"}


class Overview(NamedTuple):
    """One run. `accounts` has the title and rows of each account, and `stories` the further proof of each anomaly."""

    sentences: Sequence[str]
    is_bad: bool
    title: str
    closing: str
    tone: str
    lanes: LaneChart
    accounts: Sequence[tuple[str, Sequence[AccountRow]]]
    stories: Sequence[tuple[str, Sequence[AccountRow]]]
    why_command: str
    suggested_check: str
    incident: IncidentStory | None


def overview(result: RunResult) -> Overview:
    """Return the first screen of a run, from the values that the terminal shows."""
    verdict = BY_NAME[result.verdict]
    is_bad = harm.has_loss(result) or any(check.is_failure for check in result.checks)
    reason = ". ".join(filter(None, (checks_text(result), unchecked_loss(result))))
    return Overview(
        sentences=headline(result),
        is_bad=is_bad,
        title=verdict_label(result),
        closing=verdict.closing_line(reason),
        tone=_tone(verdict, is_bad=is_bad),
        lanes=lane_chart(result),
        accounts=[(account.title, account_rows(account)) for account in result.accounts if account.links],
        stories=list(_stories(result))[:_STORIES_MAX],
        why_command=why_command(result),
        suggested_check=_suggested_check(result),
        incident=result.incident,
    )


def _tone(verdict: VerdictWords, *, is_bad: bool) -> str:
    """A run that passes is green only if it lost nothing and violated no check."""
    return TONES.get(verdict, "" if is_bad else "good")


def _stories(result: RunResult) -> Iterator[tuple[str, Sequence[AccountRow]]]:
    for anomaly in harm.shown_anomalies(result.anomalies):
        facts = () if is_proven_by(result.accounts, anomaly) else anomaly.proof
        yield anomaly.sentence, [AccountRow(fact.at_s, "cluster", fact.text) for fact in facts]


def _suggested_check(result: RunResult) -> str:
    """Return a check that this run's first outage fails, unless a check already limits outages."""
    if not has_unlimited_outage(result):
        return ""
    first = result.outages[0]
    limit_s = next((limit_s for limit_s in _SUGGESTED_LIMITS_S if limit_s <= first.duration_s), _SUGGESTED_LIMITS_S[-1])
    is_ambiguous = first.kind != "group" and any(topic.topic == first.name for topic in result.topics)
    term = f"outage(client:{first.name})" if is_ambiguous else first.term
    return f'- {{id: available, finally: "{term} < {limit_s}s"}}'
