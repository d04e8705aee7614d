"""The summaries of `fencepost run`: of one run or its variants, and of a sweep."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from fencepost.analysis.report import RunResult, differences
from fencepost.analysis.report.failures import failures_of
from fencepost.analysis.report.figures.measurement import bound_legend, harm_amounts
from fencepost.analysis.report.figures.one_table import summary_table
from fencepost.analysis.report.markdown import Failure, MarkdownSummary
from fencepost.analysis.report.variants import brief_table, name_of, remark_sentences
from fencepost.analysis.verdicts import BY_EXIT_CODE, PASS
from fencepost.analysis.wording import listed
from fencepost.scenario.study.failure_results import FailureResults
from fencepost.scenario.study.one_table import brief
from fencepost.scenario.study.remarks import settings_of
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.runs import CRASHED, MeasuredRun

_PLACES = {
    "sim": "in the simulator",
    "local": "on real processes",
    "docker": "in containers",
    "kafka": "on Apache Kafka",
}
_REMARKS_MAX = 3
_EXPLAINED_RUNS_MAX = 3


def summary_of_runs(results: Sequence[RunResult], exit_code: int, closing_line: str, command: str) -> MarkdownSummary:
    """Return the summary of one run, or of several variants or backends."""
    table, verdict = brief_table(results), BY_EXIT_CODE[exit_code]
    names = [row.labels[0] if len(results) > 1 else "" for row in table.rows]
    failures = [each for result, name in zip(results, names, strict=True) for each in failures_of(result, name)]
    seeds = listed(list(dict.fromkeys(str(result.seed) for result in results)))
    return MarkdownSummary(
        verdict=verdict,
        reason=closing_line.removeprefix(verdict.closing_line("")),
        basis=_basis(results[0].scenario, [result.target for result in results], f"seed {seeds}"),
        tables=[summary_table(table, [result.verdict != PASS.run for result in results])],
        failures=[*_unexplained_differences(results), *failures],
        notes=[
            _incident_text(results),
            *bound_legend(table.columns, table.runs),
            *_remarks(remark_sentences(results, results)),
        ],
        command=command,
    )


def summary_of_failures(results: FailureResults, command: str) -> MarkdownSummary:
    """Return the summary of the standard failures."""
    table, first = results.table(), results.results[0]
    seeds = sorted({result.seed for result in results.results})
    return MarkdownSummary(
        verdict=results.verdict,
        reason=results.headline(),
        basis=_basis(first.scenario, [first.target], _seeds_text(seeds)),
        tables=[summary_table(table, [row.verdict != PASS.word for row in table.rows])],
        failures=[
            failure._replace(subject=f"{failure.subject}, seed {result.seed}")
            for failure, result, _ in results.broken_checks()
        ],
        notes=[" ".join(results.notes()), *bound_legend(table.columns, table.runs), *_remarks(results.remarks())],
        command=command,
    )


def summary_of_sweep(
    results: SweepResults, command: str, explain: Callable[[MeasuredRun], Sequence[Failure]]
) -> MarkdownSummary:
    """Return the summary of seeds, a sweep or a range. `explain` returns the failures of a run with their causes."""
    table, seeds = brief(results.table(), results.plan), results.plan.seeds
    runs_by_row = results.by_combination()
    rows = dict(zip(results.combinations, table.rows, strict=True))
    failures = []
    for run in _explained_runs(results):
        settings = settings_of(table, rows[run.combination]) if len(rows) > 1 else []
        subject = ", ".join([*settings, f"seed {run.seed}"])
        own = [] if run.verdict == CRASHED else explain(run)
        failures += [
            failure._replace(subject=subject) for failure in own or [Failure("", f"{run.label}: {run.problem}")]
        ]
    seeds_text = _seeds_text(seeds)
    headlines = results.headline().splitlines() if results.plan.variations else []
    if ranges := results.ranges():
        seeds_text = f"up to {len(seeds)} seeds for each value"
    summarized = summary_table(table, [any(run.verdict != PASS.run for run in runs) for runs in runs_by_row])
    if ranges:
        decisive = {combination for result in ranges for combination in result.decisive_combinations}
        kept = [row for combination, row in zip(rows, summarized.rows, strict=True) if combination in decisive]
        summarized = summarized._replace(rows=kept)
    notes = [" ".join([*headlines, *results.footnotes()]), *bound_legend(table.columns, table.runs)]
    return MarkdownSummary(
        verdict=results.verdict,
        reason=results.closing_line().removeprefix(results.verdict.closing_line("")),
        basis=_basis(results.plan.document.get("name", ""), [results.backend], seeds_text),
        tables=[summarized],
        failures=failures,
        notes=[*notes, *_remarks([*results.warnings(), results.moments_hint("--set step-jitter=500ms")])],
        command=command,
    )


def _seeds_text(seeds: Sequence[int]) -> str:
    return f"seed {seeds[0]}" if len(seeds) == 1 else f"seeds {seeds[0]} to {seeds[-1]}"


def _unexplained_differences(results: Sequence[RunResult]) -> Iterator[Failure]:
    """A comparison of backends fails on these, even if every run passed."""
    for name in dict.fromkeys(map(name_of, results)):
        for difference in differences([result for result in results if name_of(result) == name]):
            if not difference.reason:
                yield Failure(name, f"The backends differ in {difference.sentence}.")


def _incident_text(results: Sequence[RunResult]) -> str:
    """Return an incident's symptom and the figure of its chart, because it passes if it is reproduced."""
    stories = [(name_of(result), result.incident) for result in results if result.incident]
    charted = [f"{story.curve.title} ({name}): {story.curve.figure}." for name, story in stories if story.curve]
    return " ".join([f"This is an incident. Symptom: {stories[0][1].symptom}", *charted]) if stories else ""


def _explained_runs(results: SweepResults) -> list[MeasuredRun]:
    """Return the runs next to a range's boundaries, or else the most harmed run with each problem."""
    runs = sorted(results.runs(), key=lambda run: (run.verdict == CRASHED, harm_amounts(run.figures)), reverse=True)
    by_problem: dict[str, MeasuredRun] = {}
    for run in runs:
        if run.problem:
            by_problem.setdefault(run.problem, run)
    crashed = [run for run in by_problem.values() if run.verdict == CRASHED]
    nearest = [near for result in results.ranges() if (near := result.nearest_failure) and near not in crashed]
    return ([*crashed, *nearest] if nearest else list(by_problem.values()))[:_EXPLAINED_RUNS_MAX]


def _basis(scenario: str, backends: Sequence[str], seeds: str) -> str:
    places = listed([_PLACES.get(backend, f"on {backend}") for backend in dict.fromkeys(backends)])
    return f"Scenario {scenario} ran {places}, with {seeds}."


def _remarks(sentences: Sequence[str]) -> list[str]:
    """Return one paragraph, or none."""
    stated = [sentence.removesuffix(".") for sentence in sentences if sentence]
    if len(stated) > _REMARKS_MAX:
        stated[_REMARKS_MAX:] = [f"{len(stated) - _REMARKS_MAX} more in the command's output"]
    return [f"Remarks: {' · '.join(stated)}."] if stated else []
