"""The summary of one run: the report's first screen, the terminal's checks, and where its worst harm is."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.report.check_findings import CheckFindings, checks_sentence
from fencepost.analysis.report.figures.measurement import client_outages, figures_of
from fencepost.analysis.report.harm import harms
from fencepost.analysis.report.harm import summary as harm_summary
from fencepost.analysis.report.html.overview import overview
from fencepost.analysis.report.leading_check import is_condition_quoted, leading_check
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.analysis.report.summary.chain_picture import chain_picture
from fencepost.analysis.report.summary.stored_run import stored_run
from fencepost.analysis.report.terminal import (
    check_text,
    checks_text,
    closing_line,
    counts_line,
    headline,
    record_sentences,
    steady_state_sentences,
    unchecked_loss,
)
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.base.json_objects import with_all_fields


def run_summary(result: RunResult) -> dict[str, Any]:
    """Return the summary. Its `compared` lets the page compare it with other runs."""
    leading = leading_check(result)
    harm = result.accounts[0].harm if result.accounts else None
    checks = [
        {**check_text(check)._asdict(), "is_notable": check.is_notable, "is_as_expected": check.is_as_expected}
        for check in result.checks
    ]
    jitter = [f"step-jitter: {result.step_times_text}"] if result.step_times else []
    releases = [f"Kafka release: {', '.join(result.kafka_versions)}"] if result.kafka_versions else []
    summary = overview(result)._asdict() | {
        "counts": [counts_line(result), *jitter, *releases],
        "recovery": _recovery_sentence(result),
        "throughput": steady_state_sentences(result),
        "warnings": result.remarks_beside_checks,
        "outcomes": list(record_sentences(result)),
        "obstacles": result.obstacles,
        "closing": closing_line([result]),
        "short_sentences": _short_sentences(result),
        "short_closing": _short_closing(result),
        "short_checks": _short_checks(result, leading),
        "checks": checks,
        "failed_checks": CheckFindings.of(result).failed,
        "harm": harm and _pictured(harm),
        "compared": stored_run(result),
    }
    if chain := chain_picture(result):
        summary["chain"] = chain
    return {name: with_all_fields(value) for name, value in summary.items()}


def _short_sentences(result: RunResult) -> list[str]:
    """Return the headline for a page whose verdict, just below it, names the undecided checks."""
    if result.verdict == "inconclusive":
        return harms(result) or headline(result)
    first, *others = headline(result)
    begins_with_checks = first not in harm_summary(result)
    finding = "" if begins_with_checks else checks_sentence([("", [CheckFindings.of(result)])])
    return [f"{finding} {first}".strip(), *others]


def _short_closing(result: RunResult) -> str:
    """Return the verdict for a page whose headline, just above it, has stated the loss."""
    return PASS.closing_line(checks_text(result)) if unchecked_loss(result) else closing_line([result])


def _short_checks(result: RunResult, leading: CheckResult | None) -> list[str]:
    """Return the unexpected checks, without what the headline and the verdict above them have stated."""
    lines = []
    for check in result.checks:
        is_headline = result.verdict == FAIL.run and check is leading and is_condition_quoted(check)
        if check.is_as_expected or is_headline:
            continue
        text = check_text(check)
        lines.append(text.statement if check.outcome == "violated" else f"{text.statement} {text.outcome}")
    return lines


def _recovery_sentence(result: RunResult) -> str:
    """Say how the outages of a run with faults ended. If one had not, the headline says so."""
    outages = [outage for of_client in client_outages(result).values() for outage in of_client]
    outages += [
        outage for outage in result.outages if outage.kind in ("partition", "controllers") and not outage.is_internal
    ]
    outages.sort(key=lambda outage: outage.end_s)
    if not result.timeline.steps or not result.acked or any(outage.is_lower_bound for outage in outages):
        return ""
    if figures_of(result).is_cut_short:
        return "Service was not back to normal when the run ended."
    if helped := [outage for outage in outages if outage.ended != "itself"]:
        return f"{helped[-1].subject} {helped[-1].harm}, {helped[-1].until}."
    failing = [outage.subject for outage in result.outages if outage.kind == "broker" and outage.is_lower_bound]
    still_failing = f" {failing[0]} was still not serving when the run ended." if failing else ""
    if not outages:
        return f"No topic or running client had an outage.{still_failing}"
    end = duration_text(outages[-1].end_s)
    if result.overtime and outages[-1].end_s > result.overtime.load_until_s > 0:
        end += ", after the load had stopped"
    has_recurred = len({(outage.kind, outage.name, outage.problem) for outage in outages}) < len(outages)
    if has_recurred:
        return f"Outages recurred, and each ended by itself. The last one ended at {end}.{still_failing}"
    recovered = "Service" if failing else "The cluster"
    return f"{recovered} recovered by itself: the last outage ended at {end}.{still_failing}"


def _pictured(harm: Harm) -> Harm:
    """Return a harm with the period that its picture shows."""
    if harm.kind != "partition-state":
        return harm
    failed_s = harm.end_s + 0.001  # its time is rounded to milliseconds, and may precede the change
    return replace(harm, start_s=failed_s, end_s=failed_s)
