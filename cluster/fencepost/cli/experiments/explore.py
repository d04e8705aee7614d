"""`fencepost explore`: many seeds, each with a fault schedule of its own, on all cores of one machine or of many.

A failure is shrunk to a small scenario file, which `fencepost replay` runs again.
Exit codes: 0 all held, 1 something broke, 2 a bad scenario, 3 a run was inconclusive.
"""

from __future__ import annotations

import json
import shlex
import sys
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE, PASS, RUN_VERDICTS, VerdictWords
from fencepost.cli.options import WHICH_COMMAND
from fencepost.cli.runs.consent import AllowExec, Port, consent_options, with_consent
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.runs.scenario_files import SetOption, exit_with_problems, load
from fencepost.lab.quantities import SEEDS_MAX

if TYPE_CHECKING:
    from fencepost.scenario import Document, Exploration, Failure, Trial
    from fencepost.scenario.language.programs.program import Execution


def register(app: typer.Typer) -> None:
    app.command("explore", epilog=WHICH_COMMAND)(explore)


def explore(
    file: Annotated[
        Path, typer.Argument(metavar="FILE|NAME", help="A scenario: its cluster, clients and guarantees are used.")
    ],
    *,
    seeds: Annotated[int, typer.Option(min=1, max=SEEDS_MAX, help="How many seeds to try.")] = 100,
    first: Annotated[int | None, typer.Option(min=0, help="The first seed. Default: 1.")] = None,
    continues: Annotated[
        bool, typer.Option("--continue", help="Begin with the first seed that was not tried before.")
    ] = False,
    keep_going: Annotated[bool, typer.Option("--keep-going", help="Do not stop at the first failure.")] = False,
    shrinking: Annotated[
        bool, typer.Option("--shrink/--no-shrink", help="Reduce each failure to a small scenario file.")
    ] = True,
    seed: Annotated[int | None, typer.Option(help="Replay one seed and show its schedule.")] = None,
    override: SetOption = None,
    jobs: Annotated[int | None, typer.Option(min=1, help="Worker processes. Default: one per core.")] = None,
    scheduler: Annotated[
        str, typer.Option(metavar="ADDRESS", help="Try the seeds on the workers of a Dask scheduler, tcp://host:8786.")
    ] = "",
    allow_exec: AllowExec = False,
    port: Port = 0,
    as_json: Annotated[bool, typer.Option("--json", help="Print one JSON object per seed.")] = False,
) -> None:
    """Inject random faults into a scenario's cluster, and check that Kafka's guarantees for its settings hold."""
    from fencepost.scenario import Exploration, ExploredSeeds, ScenarioError, make_plan
    from fencepost.scenario.explore.budget import schedules_of
    from fencepost.scenario.explore.omissions import omissions
    from fencepost.scenario.explore.search import ProgramTrials, TrialPool, simulated_trials
    from fencepost.scenario.language.setting_names import with_setting

    if continues and first is not None:
        raise typer.BadParameter("--first and --continue are mutually exclusive.")
    if scheduler and jobs is not None:
        raise typer.BadParameter("--jobs cannot be combined with --scheduler: Dask workers set their own concurrency.")
    try:
        document = load(file)
        for assignment in override or ():
            document = with_setting(document, assignment)
        schedules = schedules_of(document)
        plan = make_plan(schedules(1))  # so that an invalid scenario is reported once, not by every worker
        plan = with_consent(plan, ["local"], allow_exec=allow_exec, port=port)
    except ScenarioError as error:
        exit_with_problems(file, error.problems, override or ())
    if plan.execution is not None and (scheduler or (jobs or 1) > 1):
        raise typer.BadParameter("Programs run on this machine, one seed at a time: leave out --jobs and --scheduler.")
    prepare()
    command = ["fencepost", "explore", str(file), *consent_options(plan)]
    for assignment in override or ():
        command += ["--set", assignment]
    _print_notes(omissions(schedules))
    required = [check.id for check in schedules.stated.kept if not check.optional]
    if seed is not None:
        trial = _show_one(command, schedules(seed), seed, plan.execution, as_json=as_json)
        _print_warnings([trial], printed=[] if as_json else [trial])
        raise typer.Exit(_conclude([trial], required, as_json=as_json))
    begin = ExploredSeeds(document).first_untried if continues else (1 if first is None else first)
    if continues:
        typer.echo(f"continuing with seed {begin}", err=True)
    reporter = _Reporter(seeds, as_json)
    with ExitStack() as stack:
        pool: TrialPool
        if plan.execution is not None:
            pool, shrinking = ProgramTrials(plan.execution), False
        else:
            pool = stack.enter_context(simulated_trials(jobs, scheduler))
        exploration = Exploration(document, pool, lambda seed: _replay(command, seed), is_hashing=as_json)
        reporter.explore(exploration, range(begin, begin + seeds), keep_going=keep_going, shrinking=shrinking)
    _print_warnings(reporter.trials, reporter.printed)
    raise typer.Exit(_conclude(reporter.trials, required, as_json=as_json))


def _print_notes(notes: Sequence[str]) -> None:
    from fencepost.analysis.report.layout import wrapped

    for note in notes:
        typer.echo("\n".join(wrapped(note, 0, 2)), err=True)


def _print_warnings(trials: Sequence[Trial], printed: Sequence[Trial]) -> None:
    from fencepost.scenario.explore.trial import warnings_of

    _print_notes([f"warning: {text}" for text in warnings_of(trials, printed)])


def _show_one(
    command: Sequence[str], schedule: Document, seed: int, execution: Execution | None, *, as_json: bool
) -> Trial:
    from fencepost.scenario import try_document

    if not as_json:
        for step in schedule["steps"]:
            typer.echo(f"  {step}", err=True)
    trial = try_document(schedule, seed, _replay(command, seed), execution=execution, narrated=RUN_VERDICTS)
    print(json.dumps(_row(trial)) if as_json else trial.text)
    return trial


@dataclass
class _Reporter:
    """Prints the progress and the failures of an exploration."""

    wanted: int
    as_json: bool
    trials: list[Trial] = field(default_factory=list)
    printed: list[Trial] = field(default_factory=list)
    virtual_s: float = 0.0
    began_s: float = field(default_factory=time.perf_counter)

    def explore(self, exploration: Exploration, seeds: range, *, keep_going: bool, shrinking: bool) -> None:
        """Run the seeds, and stop at the first failure unless `keep_going` is set."""
        for trial in exploration.tries(seeds):
            self._report_trial(trial)
            if trial.failure is not None and trial.verdict != "inconclusive":
                if shrinking and not exploration.is_shrunk(trial.failure):
                    _shrink(exploration, trial, trial.failure)
                if not keep_going:
                    break
            _show(self._count(), len(self.trials))
        clear_progress()
        elapsed_s = time.perf_counter() - self.began_s
        typer.echo(f"{len(self.trials)} seeds, {self._failed()} failed, in {elapsed_s:.0f} s", err=self.as_json)

    def _failed(self) -> int:
        return sum(trial.verdict != "as-expected" for trial in self.trials)

    def _count(self) -> str:
        tried, elapsed_s = len(self.trials), time.perf_counter() - self.began_s
        left_s = (self.wanted - tried) * elapsed_s / tried
        return (
            f"{tried}/{self.wanted} seeds · {self._failed()} failed · {tried / elapsed_s:.1f} seeds/s · "
            f"{self.virtual_s / elapsed_s:.0f} virtual s per s · {_duration(left_s)} left"
        )

    def _report_trial(self, trial: Trial) -> None:
        self.trials.append(replace(trial, text=""))
        self.virtual_s += trial.virtual_s
        if self.as_json:
            print(json.dumps(_row(trial)), flush=True)
        elif trial.verdict != "as-expected":
            clear_progress()
            print(trial.text, flush=True)
            self.printed.append(self.trials[-1])
        elif trial.stalled:
            clear_progress()
            typer.echo(f"warning: seed {trial.seed}: {'; '.join(trial.stalled)}", err=True)


def _shrink(exploration: Exploration, trial: Trial, failure: Failure) -> None:
    clear_progress()
    typer.echo(f"shrinking seed {trial.seed} ({failure}) …", err=True)
    shrunk = exploration.shrink(trial, failure)
    typer.echo(f"{shrunk.shrinking} {shrunk.steps} steps are left: {shrunk.path}", err=True)
    typer.echo(f"replay: fencepost replay {shlex.quote(str(shrunk.path))}", err=True)


def _replay(command: Sequence[str], seed: int) -> str:
    return shlex.join([*command, "--seed", str(seed)])


def _conclude(trials: Sequence[Trial], required: Sequence[str], *, as_json: bool) -> int:
    """Print the verdict of all seeds together, and return the exit code."""
    from fencepost.analysis.wording import count

    verdict, seeds = _verdict(trials, required), count(len(trials), "seed")
    reasons = {
        PASS: f"no failure in {seeds}.",
        INCONCLUSIVE: f"too little evidence in {seeds}.",
        FAIL: f"{sum(trial.verdict in ('different', 'crashed') for trial in trials)} of {seeds} failed.",
    }
    if not as_json:
        typer.echo(verdict.closing_line(reasons[verdict]))
    return verdict.exit_code


def _verdict(trials: Sequence[Trial], required: Sequence[str]) -> VerdictWords:
    """Report the checks that lacked evidence, and return the verdict."""
    from fencepost.scenario.explore.trial import missing_evidence

    verdicts = {trial.verdict for trial in trials}
    if not verdicts.isdisjoint(("different", "crashed")):
        return FAIL
    if reason := missing_evidence(trials, required):
        typer.echo(f"inconclusive: in all seeds together, {reason}. `fencepost run` on the file shows why.", err=True)
        return INCONCLUSIVE
    checks = dict.fromkeys(name for trial in trials for name in trial.evidence)
    if unproven := [name for name in checks if not any(trial.evidence.get(name) for trial in trials)]:
        typer.echo(f"warning: no seed had evidence for {', '.join(unproven)}", err=True)
    return INCONCLUSIVE if "inconclusive" in verdicts else PASS


def _row(trial: Trial) -> dict[str, Any]:
    return {
        "seed": trial.seed,
        "verdict": trial.verdict,
        "virtual_s": trial.virtual_s,
        "wall_s": round(trial.wall_s, 3),
        "trace_hash": trial.trace_hash,
        "stalled": trial.stalled,
        "evidence": trial.evidence,
        "text": "" if trial.failure is None else trial.text,
    }


def _duration(seconds: float) -> str:
    minutes, left_s = divmod(round(seconds), 60)
    return f"{minutes} min {left_s:02d} s" if minutes else f"{left_s} s"


def _show(text: str, done: int) -> None:
    if sys.stderr.isatty():
        show_status(text)
    elif done % 25 == 0:
        sys.stderr.write(f"{text}\n")
