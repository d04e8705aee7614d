"""The finished runs of a sweep: as rows of data, as the table of figures, and as a verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import harm_amounts, in_order, range_of
from fencepost.analysis.report.figures.one_table import reason_text
from fencepost.analysis.report.figures.table import Row, Table, table_of
from fencepost.analysis.report.remarks import merged_sentences, sentences
from fencepost.analysis.verdicts import BY_NAME, FAIL, INCONCLUSIVE, PASS, VerdictWords, worst
from fencepost.analysis.wording import count
from fencepost.base.plain_text import shown
from fencepost.scenario.language.document import read_value
from fencepost.scenario.study.columns import with_main_columns
from fencepost.scenario.study.combinations import Combination, SweepPlan
from fencepost.scenario.study.distribution import headline_of, range_footnotes
from fencepost.scenario.study.ranges.rounds import Searches
from fencepost.scenario.study.ranges.thresholds import RangeResult, common_sentence, conclusion_of
from fencepost.scenario.study.remarks import settings_of, with_rows
from fencepost.scenario.study.runs import CRASHED, MeasuredRun

_FIRST_FIGURES = tuple(map(Figure, ("acked", "failed", "unknown", "lost", "duplicates", "leaderless", "p50", "p99")))
"""Every row begins with these, whatever the scenario measures."""

_WINDOW = (Figure("window_from"), Figure("window_until"))
_LOSSES = frozenset(map(Figure, ("lost", "dropped", "skipped")))


class SweepResults:
    """Collects runs in any order. `replay` returns the command that repeats a combination with a seed."""

    def __init__(self, plan: SweepPlan, backend: str, replay: Callable[[Combination, int], str]) -> None:
        self.plan, self.backend, self._replay = plan, backend, replay
        self.run_count = 0
        self._table: Table | None = None
        self._searches = None if plan.span is None else Searches(plan)
        combinations = plan.combinations if self._searches is None else self._searches.combinations
        self._runs: dict[Combination, list[MeasuredRun]] = {combination: [] for combination in combinations}
        self._figures: dict[Figure, Figure] = {}
        """Each run arrives with its own copies of the keys, which would be most of its memory."""

    def add(self, run: MeasuredRun) -> None:
        """Keep a finished run."""
        shared = self._figures
        values = {shared.setdefault(figure, figure): value for figure, value in run.figures.values.items()}
        harmful = frozenset(shared[figure] for figure in run.figures.harmful)
        shared.update((whole, whole) for whole in run.figures.with_applications().values.keys() - shared.keys())
        self._runs[run.combination].append(replace(run, figures=replace(run.figures, values=values, harmful=harmful)))
        self.run_count += 1
        self._table = None
        if self._searches is not None:
            self._searches.add(run)
            self._runs = {combination: self._runs.get(combination, []) for combination in self._searches.combinations}

    @property
    def combinations(self) -> list[Combination]:
        """The combination of each row of the table."""
        return list(self._runs)

    @property
    def expected_count(self) -> int:
        """The number of runs of the whole sweep. Until a range has its answers, it is an estimate."""
        return self.plan.run_count if self._searches is None else self.run_count + self._searches.remaining_runs

    @property
    def is_complete(self) -> bool:
        """Whether all runs have finished."""
        return self.run_count == self.expected_count

    def range_column(self, table: Table) -> int:
        """Return the position of the range among a table's headings, which may begin with the variant."""
        return len(table.headings) - len(self.plan.variations) + self.plan.range_index

    def ranges(self) -> list[RangeResult]:
        """Return the result of each search, if the sweep has a range."""
        if self._searches is None:
            return []
        table, results = self.table(), []
        column, rows = self.range_column(table), dict(zip(self._runs, table.rows, strict=True))
        for search in self._searches.all:
            others = settings_of(table, rows[search.start])
            del others[column]
            name, label = table.headings[column], ", ".join(others)
            results.append(RangeResult(name, label, self._searches.span, self.plan, search, self._runs))
        return results

    def _common_windows(self) -> list[str]:
        assert self._searches is not None
        names, lines = _short_names([variation.name for variation in self.plan.variations]), []
        for searches, windows in self._searches.across_variants:
            others = [f"{name}={value}" for name, value in zip(names, searches[0].start.values, strict=True)]
            del others[self.plan.range_index]
            lines.append(common_sentence(names[self.plan.range_index], self._searches.span, windows, others))
        return lines

    def by_combination(self) -> list[list[MeasuredRun]]:
        """Return the runs of each row of the table, by seed."""
        return [sorted(runs, key=lambda run: run.seed) for runs in self._runs.values()]

    def runs(self) -> list[MeasuredRun]:
        """Return the runs in the order of the table."""
        return [run for runs in self.by_combination() for run in runs]

    def replay(self, run: MeasuredRun) -> str:
        """Return the command that repeats a run."""
        return self._replay(run.combination, run.seed)

    def rows(self) -> Iterator[dict[str, Any]]:
        """Yield each run for CSV, JSON and pandas. All have the same keys, with None for what was not measured."""
        further = [figure for figure in in_order(self._figures) if figure not in _FIRST_FIGURES]
        for run in self.runs():
            values = run.conclusive_figures.with_applications().values
            row: dict[str, Any] = {"variant": run.combination.variant or "", "seed": run.seed, "verdict": run.verdict}
            row |= {figure.name: values.get(figure) for figure in _FIRST_FIGURES}
            for variation, text in zip(self.plan.variations, run.combination.values, strict=True):
                row[variation.name] = int(text) if type(read_value(text)) is int else text
            row |= {figure.name: values.get(figure) for figure in further}
            row |= {"problem": run.problem, "replay": self.replay(run)}
            yield row | {"lower_bounds": "; ".join(run.figures.with_applications().lower_bound_names())}

    def table(self) -> Table:
        """Return the table with a row for each combination."""
        if self._table is None:
            self._table = with_main_columns(self.wide_table(), self.plan)
        return self._table

    def wide_table(self) -> Table:
        """Return that table with every figure that differs or is harmful."""
        headings = _short_names([variation.name for variation in self.plan.variations])
        shows_variant = not headings or len({combination.variant for combination in self._runs}) > 1
        rows, stated = [], self.plan.figures
        for combination, runs in zip(self._runs, self.by_combination(), strict=True):
            variant = [combination.variant or "as written"] if shows_variant else []
            figures = [run.conclusive_figures.for_table(stated) for run in runs]
            rows.append(Row([*variant, *combination.values], figures, _verdicts(runs), _reason(runs)))
        return table_of(["variant", *headings] if shows_variant else headings, rows)

    def headline(self) -> str:
        """Return how many runs had each harm. The seeds of each variant get a line, as does each search."""
        if ranges := self.ranges():
            return "\n".join([*self._common_windows(), *(result.headline() for result in ranges)])
        table, has_faults = self.table(), self.plan.has_faults
        if self.plan.variations:
            return headline_of(table, self.by_combination(), has_faults=has_faults).text
        lines = []
        for row, runs in zip(table.rows, self.by_combination(), strict=True):
            if runs:
                label = f"{shown(row.labels[0])}: " if len(table.rows) > 1 else ""
                lines.append(label + headline_of(Table((), [row], table.columns), [runs], has_faults=has_faults).text)
        return "\n".join(lines)

    def footnotes(self) -> Sequence[str]:
        """Return the findings that neither the headline nor the table has."""
        if self._searches is not None:
            return range_footnotes(self.runs())
        if not self.plan.variations or not self.run_count:
            return []
        return headline_of(self.table(), self.by_combination(), has_faults=self.plan.has_faults).footnotes

    def warnings(self) -> list[str]:
        """Return each warning of any run once, with the rows that it concerns."""
        merged = merged_sentences(remark for run in self.runs() for remark in run.remarks)

        def warnings_of(run: MeasuredRun) -> list[str]:
            return [*run.combination.warnings, *(merged[remark.key] for remark in run.remarks if remark.key in merged)]

        return list(with_rows(self.table(), self.by_combination(), warnings_of))

    def remarks(self) -> list[str]:
        """Return the warnings and the notes, each with its prefix."""
        notes = self.notes()
        return [*(f"warning: {warning}" for warning in self.warnings()), *(f"note: {note}" for note in notes)]

    def notes(self, figures: Sequence[Figure] | None = None) -> list[str]:
        """Return the notes on some figures, by default on the table's columns."""
        table, notes = self.table(), []
        figures = table.columns if figures is None else figures
        if table.values(_WINDOW[0]) and any(figure.definition.is_windowed for figure in figures):
            start, end = (range_of(edge, table.runs) for edge in _WINDOW)
            notes.append(f"throughput and steady latencies are measured from {start} until {end}")
        if any(figure.kind in ("records_per_second", "bytes_per_second") for figure in figures):
            notes += with_rows(table, self.by_combination(), _notes)
        return notes

    def further_notes(self, figures: Sequence[Figure]) -> list[str]:
        """Return the notes that some figures need, beyond those on the table's columns."""
        given = self.notes()
        return [note for note in self.notes(figures) if note not in given]

    def worst_run(self) -> MeasuredRun | None:
        """Return the run with the most of the worst kind of harm, or None if no run had any."""
        harmed = (run for run in self.runs() if any(harm_amounts(run.figures)))
        return max(harmed, key=lambda run: harm_amounts(run.figures), default=None)

    def moments_hint(self, setting: str = "the key step-jitter: 500ms") -> str:
        """Return a hint if several seeds passed with their steps at the same times, or else an empty string."""
        if self.plan.repeats_moments and self.verdict is PASS:
            return f"All seeds tried the same moments. To vary them, add {setting}"
        return ""

    @property
    def detail(self) -> str:
        """The backend and the size of the sweep."""
        combinations, seeds = count(len(self._runs), "combination"), count(len(self.plan.seeds), "seed")
        if self._searches is not None:
            return f"{self.backend} · {combinations} · {count(self.run_count, 'run')}"
        return f"{self.backend} · {combinations} \N{MULTIPLICATION SIGN} {seeds}"

    @property
    def verdict(self) -> VerdictWords:
        """The verdict of all runs, or of all searches. A sweep with a crashed or missing run does not pass."""
        if ranges := self.ranges():
            has_crashed = any(run.verdict == CRASHED for run in self.runs())
            return INCONCLUSIVE if has_crashed else worst(result.verdict for result in ranges)
        verdicts = [INCONCLUSIVE if run.verdict == CRASHED else BY_NAME[run.verdict] for run in self.runs()]
        return worst([*verdicts, PASS if self.is_complete else INCONCLUSIVE])

    @property
    def exit_code(self) -> int:
        """That of a crashed run's error, or else that of the verdict."""
        return max((run.error_code for run in self.runs()), default=0) or self.verdict.exit_code

    def closing_line(self) -> str:
        """Return the command's last line."""
        runs, ranges = self.runs(), self.ranges()
        if ranges:
            passed = [run for result in ranges for run in result.working_runs]
            sentences = [conclusion_of(ranges), *(self._common_windows() if len(self.plan.variations) == 1 else ())]
        else:
            passed = [run for run in runs if run.verdict == PASS.run]
            total, failed = count(self.plan.run_count, "run"), sum(run.verdict == FAIL.run for run in runs)
            if failed:
                sentences = [f"{failed} of {total} did not end as expected."]
            else:
                sentences = [f"{len(passed)} of {total} ended as expected."]
        if crashed := sum(run.verdict == CRASHED for run in runs):
            sentences.append(f"{crashed} crashed.")
        if not ranges and not self.is_complete:
            sentences.append(f"{self.expected_count - len(runs)} did not finish.")
        if self.verdict is PASS:
            sentences.append(_unchecked_harm(passed, "those runs" if ranges else "them"))
        return self.verdict.closing_line(" ".join(filter(None, sentences)))


def _unchecked_harm(passed: Sequence[MeasuredRun], subject: str) -> str:
    """Return the sentence that must accompany a PASS if its checks permitted a loss or an outage."""
    if with_loss := sum(not _LOSSES.isdisjoint(run.figures.harmful) for run in passed):
        return f"{with_loss} of {subject} lost or skipped records."
    unlimited = [run for run in passed if run.has_unlimited_outage]
    if unlimited and any(run.limits_outages for run in passed):
        return f"{len(unlimited)} of {subject} had an outage without a limit."
    return "No check limits outages." if unlimited else ""


def _notes(run: MeasuredRun) -> list[str]:
    return [note for note in run.figures.notes if note not in sentences(run.remarks)]


def _verdicts(runs: Sequence[MeasuredRun]) -> str:
    counts = Counter(run.label for run in runs)
    passes_first = sorted(counts.most_common(), key=lambda pair: pair[0] in (INCONCLUSIVE.label, FAIL.label))
    return ", ".join(f"{number} {verdict}" for verdict, number in passes_first) or "not run"


def _reason(runs: Sequence[MeasuredRun]) -> str:
    """A rejected setting says more than a failed check, which says more than an undecided one."""
    unexpected = [check for run in runs for check in run.unexpected_checks]
    failed = [name for name, outcome in unexpected if outcome != "unknown"]
    errors = [error for run in runs for error in run.rejections]
    return reason_text(errors or failed or [name for name, _ in unexpected])


def _short_names(names: Sequence[str]) -> list[str]:
    """Return a heading for each varied setting, shortened if they still differ then."""
    short = list(map(_short_name, names))
    return short if len(set(short)) == len(short) else list(names)


def _short_name(name: str) -> str:
    """Return the last part of a whole path. A step's key keeps its step, and a short name stays as it was given."""
    if name.startswith(("cluster/", "clients/")):
        return name.rpartition("/")[2]
    return name.removeprefix("steps/")
