"""Runs the study of one `fencepost run`, and writes its report and its summary."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from fencepost.analysis.report import RunResult
from fencepost.analysis.verdicts import FAIL, PASS
from fencepost.cli.runs.launcher import Launched, Launcher, Place
from fencepost.cli.runs.progress_bar import clear_progress, draw_progress
from fencepost.cli.runs.saved_runs import SavedRuns, default_folder, is_rejection, replacing_result, warn_not_saved
from fencepost.cli.runs.screen import shown
from fencepost.cli.runs.study_output import ResultsOutput, RowsOutput, StudyOutput
from fencepost.cli.summary_file import prepare_summary, write_summary
from fencepost.lab.errors import USAGE
from fencepost.lab.output_files import replacing_named, require_new, require_own, require_places, require_replaceable
from fencepost.runtime.sim import SimulationError
from fencepost.scenario import Plan
from fencepost.scenario.study.answer.against import against
from fencepost.scenario.study.answer.answer import Answer
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.outcome import CRASHED, Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.running import Launch, Workers, run_study, simulate
from fencepost.scenario.study.study import Study, StudyRequest

if TYPE_CHECKING:
    from fencepost.cli.runs.base_study import BaseStudy


@dataclass(frozen=True, kw_only=True)
class OutputFiles:
    """The requested outputs. `folder` is that of `--report`, and `variants` the file of `--save-variants`."""

    has_report: bool
    folder: Path | None = None
    saves_every_row: bool = False
    records: Path | None = None
    summary: Path | None = None
    variants: Path | None = None

    def require(self, patterns: Sequence[str] = ()) -> None:
        """Check the files that the options name, given the command's output in `folder`. Raises LabError (usage)."""
        require_places([self.records, self.variants, self.summary], self.folder, patterns)
        if self.records is not None:
            require_replaceable(self.records)
        if self.variants is not None:
            require_new(self.variants)
        prepare_summary(self.summary, self.folder)


@dataclass(kw_only=True)
class StudyCommand:
    """`explain` is called with the worst run. `report` is where the web UI opens the result, once there is one."""

    request: StudyRequest
    study: Study
    place: Place
    workers: Workers
    output: StudyOutput
    files: OutputFiles
    explain: Callable[[Plan, RunResult, SavedRuns | None], None] | None = None
    base: BaseStudy | None = None
    report: Path | None = field(default=None, init=False)
    _saved: SavedRuns | None = field(default=None, init=False)

    @property
    def _has_saved_runs(self) -> bool:
        """Whether the report has whole runs, with a folder for each variant. Otherwise it has only their figures."""
        has_one_run_each = len(self.study.seeds) == 1 or self.study.is_simulated
        return self.files.has_report and has_one_run_each and not self.study.is_sweep

    @property
    def _saves_afterwards(self) -> bool:
        """A simulation can be repeated, so only the runs worth looking at are saved. Remote workers can save none."""
        is_remote = bool(self.workers.scheduler) and not self.study.is_single_run
        return self.study.is_simulated and (self.study.has_failures or is_remote)

    def run(self) -> int:
        """Return the exit code. After Ctrl-C or an error, the finished runs are reported first.

        Raises ScenarioError, LabError and OSError.
        """
        outcomes = OutcomeSet(self.study)
        with self._replacing_outputs() as restore:
            try:
                self._run_all(outcomes)
                of_base = None if self.base is None else self.base.run(self.place, self.workers)
            except BaseException as error:
                if outcomes.count and not (isinstance(error, Exception) and is_rejection(error)):
                    self.output.close(self._finish(outcomes, is_interrupted=True))
                raise
            answer = self._finish(outcomes, of_base)
            if _is_rejected(outcomes):
                restore()
        if self._saved is not None and self._saved.newest is not None:
            self.report = self._saved.newest if self.study.is_single_run else self._saved.place
        has_tunable_failure = self.study.has_failures and answer.findings.verdict is FAIL and self.study.is_simulated
        if has_tunable_failure and not (self.output.as_json or isinstance(self.output, RowsOutput)):
            print(shown(f"  find settings: {self.place.tune_command(self.request)}"))
        self.output.close(answer)
        if self.files.summary is not None:
            self._write_summary(self.files.summary, answer)
        return answer.exit_code

    @contextmanager
    def _replacing_outputs(self) -> Iterator[Callable[[], None]]:
        """Check every output, and remove an earlier command's result. The yielded function restores a sweep's."""
        files, (first, *others) = self.files, self.study.plans
        patterns: Sequence[str] = ()
        if files.folder is None:
            files.require()  # first, because choosing the default folder creates it
        if self._has_saved_runs:
            _, seed = next(self.study.runs())
            self._saved = SavedRuns.of(
                files.folder, first, seed, has_variants=bool(others), targets=self.study.backends, others=others
            )
            patterns = self._saved.patterns
        elif files.folder is not None:
            from fencepost.scenario.study.formats.files import SWEEP_FILES

            require_own(files.folder, patterns := SWEEP_FILES)
        if files.folder is not None:
            files.require(patterns)
        with ExitStack() as stack:
            if self._saved is not None:
                stack.callback(self._saved.finish)  # the finished variants get their report even after an interrupt
                stack.enter_context(self._saved.replacing_earlier())
            stack.enter_context(replacing_named(files.records, is_rejection))
            yield stack.enter_context(replacing_result(files.folder if self._saved is None else None, patterns))

    def _run_all(self, outcomes: OutcomeSet) -> None:
        study, output = self.study, self.output
        saved = None if self._saves_afterwards else self._saved
        is_shown_early = study.is_single_run and isinstance(output, ResultsOutput)  # before its report is written
        launch: Launch[Launched | None] = simulate
        if output.needs_results or saved or self.files.records or not study.is_simulated:
            narrates = isinstance(output, ResultsOutput) and not output.as_json
            show = output.show if is_shown_early and isinstance(output, ResultsOutput) else None
            launch = Launcher(self.place, saved and saved.part(), self.files.records, narrates, show)
        has_latency = study.is_sweep or isinstance(output, RowsOutput) or self._saved is None
        has_latency &= not isinstance(output, ResultsOutput)
        workers = replace(self.workers, may_run_here=not study.is_sweep)
        output.begin()
        try:
            self._draw_progress(outcomes)
            with closing(run_study(study, launch, workers, measures_latency=has_latency)) as runs:
                for done in runs:
                    clear_progress()
                    outcomes.add(done.outcome)
                    self._merge(done.kept)
                    if not is_shown_early:
                        output.add(done.outcome, done.kept)
                    self._draw_progress(outcomes)
        except SimulationError:
            combination, seed = next(study.runs())
            name = study.plans[0].scenario.name
            typer.echo(f"CRASHED  {name}  seed {seed}\n  replay: {study.replay_of(combination, seed)}", err=True)
            raise
        finally:
            clear_progress()

    def _draw_progress(self, outcomes: OutcomeSet) -> None:
        if not self.study.is_single_run:
            draw_progress(outcomes.count, outcomes.expected_count)

    def _merge(self, launched: Launched | None) -> None:
        if self._saved is not None and launched is not None and launched.saved is not None:
            self._saved.merge(launched.saved)

    def _finish(self, outcomes: OutcomeSet, of_base: Answer | None = None, *, is_interrupted: bool = False) -> Answer:
        answer = answer_of(outcomes)
        if self.base is not None and of_base is not None:
            answer = against(answer, of_base, self.base.settings)
        try:
            self.output.finish(answer, outcomes, self._saved)
            if self._saved is not None and self._saves_afterwards and not is_interrupted:
                self._repeat(self._worth_saving(answer), self._saved)
        finally:  # save the answer even if the output pipe is closed
            if self._saved is not None and not self.study.is_single_run:
                self._saved.add_answer(answer, outcomes)
            elif self._saved is None and self.files.has_report and not _is_rejected(outcomes):
                self._save_figures(answer, outcomes)
        if self.explain is not None and not is_interrupted and (worst := answer.worst) and worst.verdict != CRASHED:
            self.explain(self.study.plan_of(worst.combination), self._result_of(worst), self._saved)
        return self.output.amended(answer)

    def _worth_saving(self, answer: Answer) -> list[Outcome]:
        """Return at most one run of each variant: the worst of all, else that of a cause, else that of its row."""
        of_rows = (row.outcomes[0] for row in answer.rows if row.outcomes)
        chosen = [run for run in of_rows if self.files.saves_every_row or run.verdict != PASS.run]
        chosen += filter(None, [*(cause.outcome for cause in answer.causes), answer.worst])
        return list({run.combination: run for run in chosen if run.verdict != CRASHED}.values())

    def _repeat(self, outcomes: Sequence[Outcome], saved: SavedRuns | None) -> list[RunResult]:
        """Simulate some runs again on this machine, for their whole results."""
        runs, results = [(outcome.combination, outcome.seed) for outcome in outcomes], []
        launch, workers = Launcher(self.place, saved and saved.part()), Workers(self.workers.jobs, may_run_here=True)
        for done in run_study(self.study, launch, workers, only=runs, measures_latency=False) if runs else ():
            self._merge(done.kept)
            results += [done.kept.finished.result] if done.kept else []
        return results

    def _result_of(self, outcome: Outcome) -> RunResult:
        printed = self.output.results if isinstance(self.output, ResultsOutput) else []
        known = [*printed, *(self._saved.results if self._saved else ())]
        own = (each for each in known if (each.variant, each.seed) == (outcome.combination.variant, outcome.seed))
        return next(own, None) or self._repeat([outcome], None)[0]

    def _save_figures(self, answer: Answer, outcomes: OutcomeSet) -> None:
        from fencepost.scenario.study.formats.files import save_sweep

        try:
            page = save_sweep(answer, outcomes, self.files.folder or default_folder(self.study.plans[0], "sweep"))
        except OSError as error:
            if self.files.folder is not None:
                raise
            warn_not_saved(error)
        else:
            self.report = page.parent
            typer.echo(f"report: {page}", err=True)

    def _write_summary(self, file: Path, answer: Answer) -> None:
        """Write the file of `--summary`, with the assumptions of an import."""
        from fencepost.scenario.study.formats.markdown import markdown_summary

        command = self.place.command(self.request, self.study, None if self.base is None else self.base.file)
        summary, plans = markdown_summary(answer, command), self.study.plans
        if imported := plans[0].scenario.imported:
            texts = (*imported.not_understood, *imported.assumptions)
            caveats = " ".join(f"{text.removesuffix('.')}." for text in texts)
            summary = replace(summary, notes=[*summary.notes, caveats and f"The cluster was imported. {caveats}"])
        write_summary(file, summary, [plan.document["clients"][name] for plan in plans for name in plan.programs])


def _is_rejected(outcomes: OutcomeSet) -> bool:
    return all(outcome.error_code == USAGE for outcome in outcomes.all())
