"""Chooses the folder in which a command saves its runs, and reports when it cannot be written."""

from __future__ import annotations

import glob
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from itertools import count, product
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from fencepost.lab.output_files import empty_own, is_usage_error, remove_own, replacing, require_own, safe_name

if TYPE_CHECKING:
    from fencepost.analysis.report import RunResult
    from fencepost.analysis.report.html.page import Section
    from fencepost.analysis.report.html.replay import Replay
    from fencepost.base.trace.events import Traced
    from fencepost.scenario import Plan, Run, RunFolder
    from fencepost.scenario.study.answer.answer import Answer
    from fencepost.scenario.study.formats.page import SourceOf
    from fencepost.scenario.study.outcome import Outcome
    from fencepost.scenario.study.outcome_set import OutcomeSet


class SavedRuns:
    """Saves the runs of one command. A write error is only a warning unless the user chose the folder."""

    def __init__(self, folder: RunFolder, *, is_requested: bool, patterns: Sequence[str] = ()) -> None:
        self.place = folder.place
        self.patterns = patterns
        """The files that the command may write or delete, if the user chose the folder."""
        self._folder = folder
        self._is_explicit = is_requested
        self._is_broken = self._is_part = False
        self._error: OSError | None = None

    @classmethod
    def of(
        cls,
        directory: Path | None,
        plan: Plan,
        seed: int,
        *,
        has_variants: bool,
        targets: Sequence[str] = ("sim",),
        others: Sequence[Plan] = (),
    ) -> SavedRuns:
        """Choose the folder for a command that runs `plan` and `others`.

        Raises LabError or OSError if a file of the user's is in the way. The runs belong inside `replacing_earlier`.
        """
        from fencepost.scenario.run.output.run_folder import RunFolder

        folder = RunFolder(
            directory or default_folder(plan, str(seed)),
            has_variants=has_variants,
            has_targets=len(targets) > 1,
            may_compress=directory is None,
            scenario=plan.scenario.name,
        )
        if directory is None:
            return cls(folder, is_requested=False)
        plans = [plan, *others]
        patterns = [*folder.patterns(plans, targets), *_log_patterns(plans, targets)]
        require_own(directory, patterns)
        return cls(folder, is_requested=True, patterns=patterns)

    @contextmanager
    def replacing_earlier(self) -> Iterator[None]:
        """Remove the earlier result from a folder that the user chose. See `replacing_result`."""
        with replacing_result(self.place if self._is_explicit else None, self.patterns):
            try:
                yield
            except Exception as error:
                self._is_broken |= self._is_explicit and is_rejection(error)  # the folder is being restored
                raise

    @property
    def newest(self) -> Path | None:
        """The folder of the most recently saved run."""
        return None if self._is_broken else self._folder.newest

    def add(self, plan: Plan, done: Run, messages: Iterable[Traced], replay: Replay | None = None) -> None:
        """Save one run. Raises OSError if a folder that the user chose cannot be written."""
        self._try(lambda: self._folder.add(plan, done, messages, replay))

    @property
    def results(self) -> list[RunResult]:
        """Those of the saved runs."""
        return [run.result for run in self._folder.runs]

    def part(self) -> SavedRuns | None:
        """Return what a run is saved with, or None if saving has failed. A part leaves its write error to `merge`."""
        if self._is_broken:
            return None
        part = SavedRuns(self._folder.part(), is_requested=False)
        part._is_part = True
        return part

    def merge(self, part: SavedRuns) -> None:
        """Include a part's run in the report. Raises OSError as `add` does."""
        self._folder.merge(part._folder)
        if part._error is not None and not self._is_broken:
            self._fail(part._error)

    def add_findings(self, findings: Section, documents: Mapping[str, object]) -> bool:
        """Save the findings of an imported cluster, and return whether that worked. Raises OSError as `add` does."""
        self._try(lambda: self._folder.add_findings(findings, documents))
        return not self._is_broken

    def add_answer(self, answer: Answer, outcomes: OutcomeSet) -> None:
        """Open the report on the table of an answer, whose rows open the runs that were saved."""
        folders = {(run.result.variant, run.result.target, run.result.seed): run.folder for run in self._folder.runs}

        def source_of(run: Outcome) -> dict[str, str] | None:
            folder = folders.get((run.combination.variant, run.combination.backend, run.seed))
            return None if folder is None else {"run": folder, "seed": str(run.seed)}

        self._add_table(answer, source_of)
        self._folder.unfinished = [(combination.variant, why) for combination, why in outcomes.unfinished()]

    def compare_saved(self) -> None:
        """Open the report on a table of the saved runs, if there are several."""
        from fencepost.analysis.report.summary.stored_run import stored_run
        from fencepost.scenario.study.answer.stored_runs import answer_of_stored

        sources = [{"run": run.folder, "seed": str(run.result.seed)} for run in self._folder.runs]
        if len(sources) > 1:
            self._add_table(answer_of_stored(list(map(stored_run, self.results))), lambda run: sources[run.seed])

    def _add_table(self, answer: Answer, source_of: SourceOf) -> None:
        from fencepost.analysis.report.html.page import Section
        from fencepost.scenario.study.formats.page import led_by_incident, page_data
        from fencepost.scenario.study.formats.terminal import answer_lines

        data = page_data(answer, source_of)
        if any(own.outcomes and not row["runs"] for own, row in zip(answer.rows, data["rows"], strict=True)):
            data["legend"] += " Rows that passed have no saved run. With --ui or --report, every row has one."
        is_incident = any(result.incident for result in self.results[:1])
        text = "\n".join(answer_lines(answer, verbose=True))
        self._folder.add_table(Section(led_by_incident(data) if is_incident else data, text))

    def add_why(self, result: RunResult, findings: Section) -> None:
        """Save what `--why` found about a saved run. Raises OSError as `add` does."""
        self._try(lambda: self._folder.add_why(result, findings))

    def write(self) -> Path | None:
        """Write the report of what was added so far, and return where it is. Raises OSError as `add` does."""
        self._try(self._folder.finish)
        return None if self._is_broken or not self._folder.has_report else self._folder.report

    def finish(self) -> None:
        """Write the report and print its path. Raises OSError as `add` does."""
        report = self.write()
        if not self._is_explicit and self._folder.newest is None:
            with suppress(OSError):  # no run ended, so the folder is empty unless a program wrote its logs there
                self.place.rmdir()
        if report is not None:
            typer.echo(f"report: {report}", err=True)

    def _try(self, write: Callable[[], None]) -> None:
        if self._is_broken:
            return
        try:
            write()
        except OSError as error:
            error.filename = error.filename or str(self.place)  # only opening a file names it, and writing does not
            self._fail(error)

    def _fail(self, error: OSError) -> None:
        if self._is_explicit:
            raise error
        self._is_broken, self._error = True, error
        if not self._is_part:
            warn_not_saved(error)


def is_rejection(error: Exception) -> bool:
    """Whether an error rejects the scenario or the options. Only a run finds some of these, as in a later variant."""
    from fencepost.scenario import ScenarioError

    return isinstance(error, ScenarioError) or is_usage_error(error)


def replacing_result(folder: Path | None, patterns: Sequence[str]) -> AbstractContextManager[Callable[[], None]]:
    """Remove an earlier result from the folder of `--report`, so that an interrupt or an error leaves no old PASS.

    A rejection restores it, and so does the function that this yields. Raises LabError or OSError.
    """
    from fencepost.scenario.run.output.run_folder import RESULT_FILES

    return nullcontext(lambda: None) if folder is None else replacing(folder, [*patterns, *RESULT_FILES], is_rejection)


@contextmanager
def preparing_run(folder: Path | None, records: Path | None = None) -> Iterator[None]:
    """Remove the earlier result of `--report` and `--records` if the block fails, unless it rejects the input.

    The block precedes the checks of the outputs, so a file of the user's may be there, and stays.
    """
    from fencepost.scenario.run.output.run_folder import RESULT_FILES

    try:
        yield
    except BaseException as error:
        if not (isinstance(error, Exception) and (is_rejection(error) or isinstance(error, typer.BadParameter))):
            if folder is not None:
                remove_own(folder, RESULT_FILES)
            if records is not None:
                empty_own(records)
        raise


def log_folder(plan: Plan, target: str) -> Path:
    """Return the subfolder with the logs and recordings of a run's programs."""
    return Path("logs", safe_name(plan.variant) if plan.variant else "", target)


def _log_patterns(plans: Sequence[Plan], targets: Sequence[str]) -> Iterator[str]:
    for plan, target in product(plans, targets):
        if plan.programs:
            from fencepost.service.running.programs import program_files

            folder = glob.escape(log_folder(plan, target).as_posix())
            yield from (f"{folder}/{pattern}" for pattern in program_files(plan.programs))


def warn_not_saved(error: OSError) -> None:
    """Report that the default folder could not be written."""
    what = ": ".join(str(part) for part in (error.strerror, error.filename) if part)
    typer.echo(f"The run was not saved: {what}. Choose a place with --report.", err=True)


def default_folder(plan: Plan, suffix: str) -> Path:
    """Create and return a folder such as `runs/demo/20260102-030405-SUFFIX`."""
    return _new_folder(Path("runs", plan.scenario.name), f"{time.strftime('%Y%m%d-%H%M%S')}-{suffix}")


def _new_folder(parent: Path, name: str) -> Path:
    """Create a folder that no other command uses, even one that starts in the same second."""
    folder = parent / name
    with suppress(OSError):  # saving the run fails in the same way, and reports that after the verdict
        parent.mkdir(parents=True, exist_ok=True)
        for attempt in count(2):
            with suppress(FileExistsError):
                folder.mkdir()
                break
            folder = parent / f"{name}-{attempt}"
    return folder
