"""The summary of one run: the report's first screen, the terminal's checks, and where its worst harm is."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.report.figures.measurement import client_outages, figures_of
from fencepost.analysis.report.harm import harms
from fencepost.analysis.report.html.overview import overview
from fencepost.analysis.report.leading_check import is_condition_quoted, leading_check
from fencepost.analysis.report.result import CheckResult, RunResult
from fencepost.analysis.report.summary.of_table import stored_run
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
from fencepost.analysis.report.variants import ComparedRun
from fencepost.analysis.report.worst_harm import worst_harm
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.base.json_objects import with_all_fields


def run_summary(result: RunResult) -> dict[str, Any]:
    """Return the summary. Its `compared` is the input of `comparison_summary`."""
    # The picture is of the headline's harm, unless a check failed that should have held.
    leading = leading_check(result)
    deciding = tuple(check for check in result.checks if check is leading or not check.is_as_expected)
    harm = worst_harm(replace(result, checks=deciding)) or worst_harm(result)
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
        "harm": harm and _located(harm, result),
        "compared": stored_run(ComparedRun.of(result)),
    }
    return {name: with_all_fields(value) for name, value in summary.items()}


def _short_sentences(result: RunResult) -> list[str]:
    """Return the headline for a page whose verdict, just below it, names the undecided checks."""
    if result.verdict == "inconclusive":
        return harms(result) or headline(result)
    return headline(result)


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


def _located(harm: Harm, result: RunResult) -> Harm:
    """Add the period and the partition that the result knows for a harm."""
    if harm.kind in ("write", "order", "read"):
        times_s = _times_of_record(harm, result)
        return replace(harm, start_s=min(times_s, default=0.0), end_s=max(times_s, default=0.0))
    if harm.kind == "partition-state":
        failed_s = harm.end_s + 0.001  # its time is rounded to milliseconds, and may precede the change
        return replace(harm, start_s=failed_s, end_s=failed_s)
    for delay in result.delays:
        if harm.kind == "failed-send" and delay.name == harm.client and delay.errors:
            errors = delay.errors[0]
            harm = replace(harm, topics=delay.topics, start_s=errors.first_s, end_s=errors.last_s)
    for outage in result.outages:
        is_at_same_time = outage.start_s <= harm.end_s and harm.start_s <= outage.end_s
        if outage.name in (harm.client, harm.group) and is_at_same_time and outage.partitions:
            start_s = min(harm.start_s, outage.start_s) if harm.kind == "failed-send" else harm.start_s
            return replace(harm, partition=outage.partitions[0], start_s=start_s)
    return harm


def _times_of_record(harm: Harm, result: RunResult) -> list[float]:
    """Return the times of the facts about a harmed record, and of the checks that it violated."""
    record = harm.partition, harm.offset
    facts = [
        fact for anomaly in result.anomalies if (anomaly.partition, anomaly.offset) == record for fact in anomaly.proof
    ]
    places = [
        place for check in result.checks for place in check.sightings if (place.partition, place.offset) == record
    ]
    return [fact.at_s for fact in facts] or [place.at_s for place in places]
