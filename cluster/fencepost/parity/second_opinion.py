"""What `fencepost run --on sim,kafka` prints: whether the simulator reproduces a run of Apache Kafka.

Two runs of Kafka differ too, because of their replica placement, their start times and the phases of their timers. So
the simulator repeats the run with the first two, and varies the third. A difference must occur in every attempt.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from fencepost.analysis.report import RunResult, differences
from fencepost.analysis.report.comparison import check_differences, comparison_table
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import base_step
from fencepost.parity.outages import outage_differences, outages_of
from fencepost.parity.outcome import StepHit, firings, other_counts, outcome_of, step_outcomes, step_times_s
from fencepost.parity.rerun import rerun
from fencepost.parity.tolerances import (
    TOLERANCE_S,
    Finding,
    count_findings,
    figure_findings,
    outcome_findings,
    unequal_figures,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.target_support import ignored_on_kafka
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.workloads.waits import started

ATTEMPTS = 16

_LINES_MAX = 20
_RERUN = "sim as kafka"


@dataclass(frozen=True, slots=True)
class SecondOpinion:
    """The simulated run that came closest to Kafka's, and what differs in it."""

    closest: RunResult
    attempts: int
    persistent: Sequence[Finding]
    """The differences in subjects that no attempt reproduced."""
    varying: Sequence[Finding]
    """The differences in subjects that another attempt reproduced."""


def reproduce(plan: Plan, kafka: Run, attempts: int = ATTEMPTS) -> SecondOpinion:
    """Repeat Kafka's run in the simulator until it agrees, or the attempts are used up."""
    theirs = outcome_of(plan, kafka.trace, kafka.observed.changes if kafka.observed else None)
    their_outages = outages_of(plan, kafka)
    their_counts = other_counts(plan, kafka.trace)
    tried: list[tuple[list[Finding], RunResult]] = []
    for attempt in range(attempts):
        run = rerun(plan, kafka, attempt)
        findings = [
            *_check_findings(kafka.result, run.result),
            *_step_findings(step_outcomes(kafka.trace), step_outcomes(run.trace)),
            *_time_findings(step_times_s(kafka.trace), step_times_s(run.trace)),
            *_firing_findings(firings(kafka.trace), firings(run.trace)),
            *figure_findings(plan, kafka.result, run.result),
            *count_findings(plan, their_counts, other_counts(plan, run.trace)),
            *outage_differences(their_outages, outages_of(plan, run)),
            *outcome_findings(plan, theirs, outcome_of(plan, run.trace)),
        ]
        tried.append((findings, run.result))
        if not findings:
            break
    always = set.intersection(*({finding.subject for finding in attempt} for attempt, _ in tried))
    findings, closest = min(tried, key=lambda attempt: len(attempt[0]))
    return SecondOpinion(
        closest,
        len(tried),
        persistent=[finding for finding in findings if finding.subject in always],
        varying=[finding for finding in findings if finding.subject not in always],
    )


def _check_findings(kafka: RunResult, simulated: RunResult) -> Iterator[Finding]:
    for difference in check_differences([kafka, simulated]):
        (_, theirs), (_, ours) = difference.values
        yield Finding(f"check {difference.what}", f"{theirs} on Kafka; {ours} in the simulator")


def _step_findings(kafka: Mapping[str, str], simulated: Mapping[str, str]) -> Iterator[Finding]:
    for step in {**kafka, **simulated}:
        theirs, ours = (outcomes.get(step, "did not fire") for outcomes in (kafka, simulated))
        if theirs != ours:
            yield Finding(f"step {step}", f"{theirs} on Kafka; {ours} in the simulator")


def _time_findings(kafka: Mapping[str, float], simulated: Mapping[str, float]) -> Iterator[Finding]:
    for step, theirs_s in kafka.items():
        if abs(theirs_s - (ours_s := simulated.get(step, theirs_s))) > TOLERANCE_S:
            yield Finding(f"step {step}", f"fired at {theirs_s:.1f} s on Kafka; at {ours_s:.1f} s in the simulator")


def _firing_findings(kafka: Mapping[str, StepHit], simulated: Mapping[str, StepHit]) -> Iterator[Finding]:
    for name, firing in {**kafka, **simulated}.items():
        theirs, ours = (outcomes[name].text if name in outcomes else "did not fire" for outcomes in (kafka, simulated))
        may_be_missing = name == base_step(name) or firing.remaining_s < TOLERANCE_S  # the first has its own finding
        is_in_both = name in kafka and name in simulated
        if theirs != ours and (is_in_both or not may_be_missing):
            yield Finding(f"step {name}", f"{theirs} on Kafka; {ours} in the simulator")


def opinion_text(plan: Plan, results: Mapping[str, RunResult], opinion: SecondOpinion) -> str:
    """Return the table of the results by backend, with a column for the closest run, and the conclusion."""
    lines = comparison_table([*results.values(), replace(opinion.closest, target=_RERUN)])
    lines += [
        f"≠ {difference.sentence}"
        for difference in differences([result for on, result in results.items() if on != "kafka"])
    ]
    lines += [
        "",
        f"'{_RERUN}' is a simulated run with Kafka's placement, controller, and start and stop times.",
    ]
    if any(started(name, client).transactional_id for name, client in plan.clients.items()):
        lines.append("Note: the 'kafka' column can omit a wait that involves a transaction, but the comparison has it.")
    lines += [f"Note: {warning}." for warning in ignored_on_kafka(plan)]
    if unseen := [check.id for check in results["kafka"].checks if check.unseen]:
        lines.append(f"Not compared, because Kafka does not show them: {', '.join(unseen)}.")
    if not opinion.persistent and (unequal := unequal_figures(results["kafka"], opinion.closest)):
        lines.append(
            f"Note: the counts of {listed(unequal)} records are not equal. The comparison tolerates as many records "
            f"as the producers send in {TOLERANCE_S} s, up to a third of all."
        )
    if opinion.persistent:
        lines += [f"These differ from Apache Kafka in all {opinion.attempts} such runs:", *_listed(opinion.persistent)]
        lines += [f"Note: {warning}." for warning in opinion.closest.warnings]
    elif opinion.varying:
        lines.append(f"Each part agrees with Apache Kafka in one of {opinion.attempts} such runs, but no run has all.")
    else:
        lines.append(
            f"Its checks, steps, outages, leaders, ISRs and records agree with Apache Kafka, within {TOLERANCE_S} s."
        )
    if opinion.varying:
        subjects = ", ".join(dict.fromkeys(finding.subject for finding in opinion.varying))
        lines.append(f"These vary with the seed, and agree only in other runs than the one shown: {subjects}.")
    unreproduced = {finding.subject for finding in opinion.persistent}
    lines += [
        f"Do not rely on the 'sim' column for {finding.subject}: the simulator also reaches Kafka's outcome."
        for finding in _check_findings(results["kafka"], results["sim"])
        if finding.subject not in unreproduced
    ]
    return "\n".join(lines)


def _listed(findings: Sequence[Finding]) -> list[str]:
    rest = len(findings) - _LINES_MAX
    return [f"  {finding}" for finding in findings[:_LINES_MAX]] + ([f"  and {rest} more"] if rest > 0 else [])
