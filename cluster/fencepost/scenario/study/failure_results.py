"""The answer of the standard failures: a row for each kind with its worst case, and the cause of each broken check."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report import CheckResult, RunResult
from fencepost.analysis.report.check_findings import CheckFindings, failed_checks
from fencepost.analysis.report.failures import blamed_settings, failures_of
from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import Figures, bound_legend
from fencepost.analysis.report.figures.one_table import fitted, reason_text
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.analysis.report.layout import wrapped
from fencepost.analysis.report.markdown import Failure
from fencepost.analysis.report.remarks import merged_sentences
from fencepost.analysis.report.terminal import REPLAY_PREFIX, fails_on_purpose, unchecked_loss
from fencepost.analysis.report.variants import brief_table
from fencepost.analysis.verdicts import BY_NAME, FAIL, INCONCLUSIVE, PASS, VERDICTS, VerdictWords, worst
from fencepost.analysis.wording import count, listed, some_of
from fencepost.lab.selectors import COORDINATOR_TOPICS
from fencepost.scenario.study.failure_cases import ChosenFailures

LINES_MAX = 37
"""With the lines that a command prints meanwhile and at its end, the answer has at most 45."""

_ROWS_MAX = 16
_NAMED_CHECKS_MAX = 3
_WITHOUT_COORDINATOR = {
    COORDINATOR_TOPICS["group"]: "its groups cannot commit or rebalance",
    COORDINATOR_TOPICS["txn"]: "its transactions cannot begin or end",
}


class BrokenCheck(NamedTuple):
    """A check that failed or was undecided, with the run in which it did worst."""

    failure: Failure
    result: RunResult
    settings: tuple[str, ...]

    @property
    def text(self) -> str:
        """The case, what the check found in it, and the cause."""
        failure = self.failure
        return f"{failure.subject}: {failure.finding} {failure.cause}".strip()


class FailureResults:
    """Collects the runs of the chosen failures, each on `seed_count` seeds."""

    def __init__(self, chosen: ChosenFailures, seed_count: int) -> None:
        self.chosen, self.seed_count = chosen, seed_count
        self.results: list[RunResult] = []
        self.expected_count = len(chosen.plans) * seed_count

    def by_row(self) -> dict[str, list[RunResult]]:
        """Return the runs of each kind, and then of each of the scenario's own variants."""
        rows: dict[str, list[RunResult]] = {self.chosen.row_of(plan.variant): [] for plan in self.chosen.plans}
        for result in self.results:
            rows[self.chosen.row_of(result.variant)].append(result)
        return {row: results for row, results in rows.items() if results}

    def expected_by_row(self) -> dict[str, int]:
        """Return how many runs each row will have."""
        cases = Counter(self.chosen.row_of(plan.variant) for plan in self.chosen.plans)
        return {row: number * self.seed_count for row, number in cases.items()}

    @property
    def is_complete(self) -> bool:
        """Whether all runs have finished."""
        return len(self.results) == self.expected_count

    @property
    def verdict(self) -> VerdictWords:
        """The worst verdict of the runs. It is at best inconclusive until all have finished."""
        return worst([_verdict(self.results), PASS if self.is_complete else INCONCLUSIVE])

    def worst_run(self, results: Sequence[RunResult] = ()) -> RunResult:
        """Return the worst of some runs, by default of all."""
        return max(results or self.results, key=self._severity)

    def worst_first(self, results: Sequence[RunResult]) -> list[RunResult]:
        """Return some runs in the order of `worst_run`."""
        return sorted(results, key=self._severity, reverse=True)

    def _severity(self, result: RunResult) -> tuple[int, int, list[float], float]:
        """Every margin counts, because all runs that pass have the same one on a check such as `no-lost-acks`."""
        excesses = sorted((_badness(check)[1] for check in result.checks if check.margin), reverse=True)
        waits_s = [] if self.chosen.lags(result.variant) else [delay.longest.value for delay in result.delays]
        return VERDICTS.index(BY_NAME[result.verdict]), result.lost, excesses, max(waits_s, default=0)

    def broken_checks(self) -> list[BrokenCheck]:
        """Return each check that was not as expected in some run, the undecided ones last."""
        runs: dict[str, list[tuple[CheckResult, RunResult]]] = {}
        for result in self.results:
            for check in result.checks:
                if not check.is_as_expected:
                    runs.setdefault(check.id, []).append((check, result))
        worst_runs = [max(own, key=lambda pair: _badness(pair[0])) for own in runs.values()]
        worst_runs.sort(key=lambda pair: pair[0].outcome == "unknown")
        return [
            BrokenCheck(
                failures_of(replace(result, checks=(check,)), result.variant or "")[0],
                result,
                blamed_settings(check, result),
            )
            for check, result in worst_runs
        ]

    def table(self) -> Table:
        """Return a row for each kind. A cell has the worst value of any of its runs."""
        of_runs = brief_table(self.results)
        figures = {id(result): row.runs[0] for result, row in zip(self.results, of_runs.rows, strict=True)}
        rows = []
        for name, results in self.by_row().items():
            runs = [
                _without_times(figures[id(result)]) if self.chosen.lags(result.variant) else figures[id(result)]
                for result in results
            ]
            rows.append(Row([name], [_greatest(runs)], _verdict(results).word, _reason(results)))
        table = replace(of_runs, headings=["failure"], rows=rows)
        waits = [wait for wait in (WRITE_WAIT, READ_WAIT) if table.values(wait)]
        others = [figure for figure in table.columns if figure not in waits and not self._repeats(table, figure, waits)]
        return replace(table, columns=[*waits, *others])

    @staticmethod
    def _repeats(table: Table, figure: Figure, waits: Sequence[Figure]) -> bool:
        return figure.is_time and any(table.cells(figure) == table.cells(wait) for wait in waits)

    def headline(self) -> str:
        """Return the `sentences` as one text."""
        return " ".join(self.sentences())

    def sentences(self) -> list[str]:
        """Return the finding, and what became of the records. A loss belongs to the first item, which is a heading."""
        lost = [row for row, results in self.by_row().items() if any(map(_has_lost, results))]
        if lost:
            return [f"{self._finding()} Acknowledged records were lost in {listed(lost)}."]
        is_known = all(result.is_read_back for result in self.results)
        return [self._finding(), "No acknowledged record was lost."] if is_known else [self._finding()]

    def closing_line(self) -> str:
        """Return a command's last line."""
        return self.verdict.closing_line(self._finding() + self.loss_note())

    def loss_note(self) -> str:
        """Return what follows a pass that lost records, with a leading space."""
        with_loss = sum(bool(unchecked_loss(result)) for result in self.results)
        is_unchecked = with_loss and self.verdict is PASS
        return f" {count(with_loss, 'run')} lost or skipped records, which no check forbids." if is_unchecked else ""

    def _finding(self) -> str:
        verdicts = {row: _verdict(results) for row, results in self.by_row().items()}
        kinds = {case.kind for case in self.chosen.cases.values()}
        of_kinds = [verdict for row, verdict in verdicts.items() if row in kinds]
        of_own = [verdict for row, verdict in verdicts.items() if row not in kinds]
        verdict = worst(verdicts.values())
        groups = [(of_kinds, f"{count(len(of_kinds), 'kind')} of failure"), (of_own, count(len(of_own), "own variant"))]
        if not self.is_complete and verdict is not FAIL:
            return f"Only {len(self.results)} of {self.expected_count} runs finished."
        if verdict is PASS:
            return f"{self._passed_checks()} under {' and '.join(total for own, total in groups if own)}."
        subject = " and ".join(f"{own.count(verdict)} of {total}" for own, total in groups if verdict in own)
        return f"{subject} {'broke a check' if verdict is FAIL else 'could not be decided'}."

    def _passed_checks(self) -> str:
        """A run also passes with a check that fails as expected, or that its backend cannot observe."""
        is_partial = any(check.unseen for result in self.results for check in result.checks)
        holds = "observable check holds" if is_partial else "check holds"
        names = failed_checks(map(CheckFindings.of, self.results))
        if not names:
            return f"Every {holds}"
        rows = [row for row, results in self.by_row().items() if any(map(fails_on_purpose, results))]
        failed = f"{noun_for(len(names), 'Check')} {listed(names)} failed as expected in {some_of(rows)}."
        return f"{failed} Every other {holds}"

    def notes(self) -> list[str]:
        """Return what the answer covers, the most important first."""
        reasons: dict[str, list[str]] = {}
        for kind, reason in self.chosen.left_out.items():
            reasons.setdefault(reason, []).append(kind)
        left_out = "; ".join(f"{', '.join(kinds)} ({reason})" for reason, kinds in reasons.items())
        variants = {result.variant for result in self.results}
        ran = [case for name, case in self.chosen.cases.items() if name in variants]
        assumed = list(dict.fromkeys(note for case in ran for note in case.notes))
        lags = "In the cases named -lagging, followers lag before the crash, and waits are not judged."
        limits_waits = any(check.may_limit_outage for result in self.results for check in result.checks)
        notes = [
            next(_lost_coordinators(self.results), ""),
            left_out and f"Left out: {left_out}.",
            " ".join(assumed),
            lags if any(case.lags for case in ran) else "",
            "" if limits_waits else "No check limits a wait. Add one, such as finally: delay(CLIENT) < 15s.",
            f"Each row is the worst of its targets and of {count(self.seed_count, 'seed')}.",
        ]
        return list(filter(None, notes))

    def remarks(self) -> list[str]:
        """Return what some runs did not cover, or did otherwise than stated."""
        noted = {note for case in self.chosen.cases.values() for note in case.notes}
        remarks = (remark for result in self.results for remark in result.remarks if remark.text not in noted)
        return list(merged_sentences(remarks).values())

    def lines(self, *, verbose: bool = False) -> list[str]:
        """Return the answer without its closing line. Unless it is `verbose`, that has at most `LINES_MAX` lines."""
        table = self.table()
        head = [*wrapped(self.headline(), 0, 0), "", *_table_lines(table, verbose=verbose), ""]
        tail = [line for note in self.notes() for line in wrapped(note, 0, 2)]
        causes = [list(_cause_lines(broken)) for broken in self.broken_checks()]
        remarks = [wrapped(f"○ {remark}", 0, 2) for remark in self.remarks()]
        if verbose:
            return [*head, *self._case_lines(), "", *_joined(causes), *_joined(remarks), *tail]
        room = LINES_MAX - len(head) - len(tail)
        if len(_joined(causes)) > room - bool(remarks):
            causes = _merged_causes(self.broken_checks())
        shown_causes = _fitting(causes, room - bool(remarks), "further cause", at_least=1)
        return [*head, *shown_causes, *_fitting(remarks, room - len(shown_causes), "remark"), *tail]

    def _case_lines(self) -> list[str]:
        by_case = replace(self.chosen, cases={})
        results = FailureResults(by_case, self.seed_count)
        results.results = self.results
        return _table_lines(replace(results.table(), headings=["variant"]), verbose=True)


def _verdict(results: Sequence[RunResult]) -> VerdictWords:
    return worst(BY_NAME[result.verdict] for result in results)


def _lost_coordinators(results: Sequence[RunResult]) -> Iterator[str]:
    """Describe each passed run that ended without a coordinator. Members read on without one, so no wait shows it."""
    for result in results:
        for outage in result.outages:
            effect = _WITHOUT_COORDINATOR.get(outage.name.rpartition("-")[0])
            is_lasting = outage.kind == "partition" and outage.is_lower_bound
            if effect and is_lasting and BY_NAME[result.verdict] is PASS:
                yield f"{result.variant} breaks no check, but {outage.name} {outage.harm}. Meanwhile, {effect}."


def _has_lost(result: RunResult) -> bool:
    return result.lost > 0 or (result.overtime is not None and result.overtime.lost > 0)


def _reason(results: Sequence[RunResult]) -> str:
    unexpected = [check for result in results for check in result.checks if not check.is_as_expected]
    if not unexpected and any(map(fails_on_purpose, results)):
        return "failed as expected"
    violated = [check for check in unexpected if check.outcome != "unknown"]
    return reason_text(check.id for check in violated or unexpected)


def _badness(check: CheckResult) -> tuple[bool, float]:
    """Order the results of one check. A margin counts as a share of its limit, so that checks compare too."""
    excess = check.violation_count if check.margin is None else check.margin.excess / (abs(check.margin.limit) or 1)
    return check.outcome != "unknown", excess


def _without_times(figures: Figures) -> Figures:
    return replace(figures, values={figure: value for figure, value in figures.values.items() if not figure.is_time})


def _greatest(runs: Sequence[Figures]) -> Figures:
    """Return the greatest value of each figure. A zero is unknown if some run could not measure it."""
    values: dict[Figure, float | None] = {}
    for figure in {figure: None for run in runs for figure in run.values}:
        own = [run.values[figure] for run in runs if figure in run.values]
        greatest = max((value for value in own if value is not None), default=None)
        values[figure] = None if None in own and not greatest else greatest
    return Figures(
        values,
        harmful=frozenset(figure for run in runs for figure in run.harmful),
        lower_bounds=frozenset(figure for run in runs for figure in run.lower_bounds if figure in run.values),
    )


def _table_lines(table: Table, *, verbose: bool) -> list[str]:
    """A long table of the scenario's own variants keeps the rows that did not pass."""
    by_attention = sorted(table.rows, key=lambda row: row.verdict == PASS.word)
    omitted = [] if verbose else by_attention[_ROWS_MAX:]
    lines, shown = fitted(replace(table, rows=[row for row in table.rows if row not in omitted]), [LOST])
    if omitted:
        passed = sum(row.verdict == PASS.word for row in omitted)
        lines.append(f"--verbose adds {count(len(omitted), 'row')}, of which {passed} passed.")
    return [*lines, *bound_legend(shown.columns, shown.runs)]


def _cause_lines(broken: BrokenCheck) -> Iterator[str]:
    yield from wrapped(broken.text, 0, 2)
    if broken.result.replay:
        yield REPLAY_PREFIX + broken.result.replay


def _merged_causes(checks: Sequence[BrokenCheck]) -> list[list[str]]:
    """Explain only the first of the checks that blame the same settings."""
    alike: dict[object, list[BrokenCheck]] = {}
    for broken in checks:
        alike.setdefault(broken.settings or broken.failure.check, []).append(broken)
    blocks = []
    for first, *others in alike.values():
        names = [other.failure.check for other in others]
        named = names if len(names) <= _NAMED_CHECKS_MAX else [names[0], count(len(names) - 1, "other check")]
        blocks.append([*_cause_lines(first), *(wrapped(f"The same cause breaks {listed(named)}.") if named else ())])
    return blocks


def _joined(blocks: Sequence[Sequence[str]]) -> list[str]:
    return [line for block in blocks for line in block]


def _fitting(blocks: Sequence[Sequence[str]], room: int, noun: str, *, at_least: int = 0) -> list[str]:
    """Return the first blocks that fit, and a line that counts the others."""
    shown = len(blocks)
    while shown > at_least and len(_joined(blocks[:shown])) + (shown < len(blocks)) > room:
        shown -= 1
    more = [f"--verbose adds {count(len(blocks) - shown, noun)}."] if shown < len(blocks) else []
    return [*_joined(blocks[:shown]), *more]
