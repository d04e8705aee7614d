"""`fencepost tune`: one configuration with which every variant of a scenario passes.

Exit codes: 0 a confirmed configuration, 1 none was found, 2 a bad scenario, 3 inconclusive, 130 interrupted.
"""

from __future__ import annotations

import json
import shlex
import sys
import time
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.base.units import US_PER_SECOND
from fencepost.cli.options import WHICH_COMMAND, JsonOption
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.cli.summary_file import SummaryCommand, SummaryOption, prepare_summary, write_summary
from fencepost.lab.quantities import SEEDS_MAX

if TYPE_CHECKING:
    from fencepost.scenario.explore.pools import Pool
    from fencepost.scenario.tune.problem import Problem
    from fencepost.scenario.tune.result import TuneResult


class _TimeLimitError(Exception):
    """Ends a search. As an error, it also makes the pool end its runs."""

    def __init__(self, result: TuneResult) -> None:
        self.result = result


def register(app: typer.Typer) -> None:
    app.command("tune", cls=SummaryCommand, epilog=WHICH_COMMAND)(tune)


def tune(
    file: Annotated[Path, typer.Argument(metavar="FILE|NAME", help="A scenario whose variants must all pass.")],
    *,
    vary: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME=LOW..HIGH",
            help="Change only these settings, within a range or a list such as A,B. Default: the likely causes.",
        ),
    ] = None,
    override: Annotated[
        list[str] | None, typer.Option("--set", metavar="PATH=VALUE", help="Override a value before the search.")
    ] = None,
    seed: Annotated[int | None, typer.Option(help="The first seed. Default: the scenario's.")] = None,
    seeds: Annotated[
        int | None, typer.Option(help="Confirm the answer on this many seeds. Default: 20.", min=1, max=SEEDS_MAX)
    ] = None,
    jobs: Annotated[
        int | None, typer.Option(help="Simulate at most this many runs at once. Default: by core count.", min=1)
    ] = None,
    scheduler: Annotated[str, typer.Option(metavar="ADDRESS", help="Run on the workers of this Dask scheduler.")] = "",
    for_: Annotated[
        str | None,
        typer.Option("--for", metavar="DURATION", help="End with the best so far after this long, such as 2m."),
    ] = None,
    as_json: JsonOption = False,
    summary: SummaryOption = None,
) -> None:
    """Find settings with which the checks of every variant hold, and the window in which each setting works."""
    from fencepost.cli.runs.input_files import note_inputs
    from fencepost.lab.faults.parsing import duration_us
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.explore.pools import open_pool
    from fencepost.scenario.explore.process_pool import usable_cores
    from fencepost.scenario.language.programs.secret_values import saved_override
    from fencepost.scenario.sweep.variations import parse_variation
    from fencepost.scenario.tune.problem import Problem
    from fencepost.scenario.tune.text import summary_of

    if scheduler and jobs:
        raise typer.BadParameter("--jobs cannot be combined with --scheduler: Dask workers set their own concurrency.")
    deadline_s = inf if for_ is None else time.monotonic() + duration_us(for_, "--for") / US_PER_SECOND
    prepare()
    overrides, varied = tuple(override or ()), vary or []
    try:
        problem = Problem(load(file), list(map(parse_variation, varied)), overrides, seed, seeds)
        if summary:
            note_inputs(problem.plans)
            prepare_summary(summary)
        with open_pool(jobs or usable_cores(), scheduler) as pool:
            result = _solve(problem, pool, str(file), deadline_s, as_json=as_json)
    except _TimeLimitError as limit:
        result = limit.result
    except ScenarioError as error:
        exit_with_problems(file, error.problems, (*overrides, *varied))
    if summary:
        options = [*(("--vary", each) for each in varied), *(("--set", each) for each in overrides)]
        words = [word for option, text in options for word in (option, saved_override(text))]
        words += [f"--{name}={number}" for name, number in (("seed", seed), ("seeds", seeds)) if number is not None]
        write_summary(summary, summary_of(result, shlex.join(["fencepost", "tune", str(file), *words])))
    raise typer.Exit(result.verdict.exit_code)


def _solve(problem: Problem, pool: Pool, file: str, deadline_s: float, *, as_json: bool) -> TuneResult:
    """Print the answer once it is confirmed, and the rest at the end. Ctrl-C or an error prints the best so far."""
    from fencepost.cli.runs.screen import shown
    from fencepost.scenario.tune.result import result_of
    from fencepost.scenario.tune.settings import assignments_of
    from fencepost.scenario.tune.text import detail_lines, early_warning, headline_lines, progress_line

    progress = problem.solve(pool)
    step, trials = next(progress)
    has_headline, reported = False, ""
    try:
        for step, trials in progress:
            line = progress_line(step.stage, assignments_of(step.finding.configuration))
            if step.runs and line != reported:
                warning = early_warning(result_of(problem, step.finding, trials)) if step.finding.unmoved else []
                clear_progress()
                print(shown("\n".join([*warning, line])), file=sys.stderr, flush=True)
                reported = line
            if step.finding.kind == "confirmed" and not (has_headline or as_json):
                clear_progress()
                print(shown("\n".join(headline_lines(result_of(problem, step.finding, trials)))), flush=True)
                has_headline = True
            show_status(f"{step.stage} · {len(trials)} runs")
            if step.runs and time.monotonic() >= deadline_s:
                break
    finally:
        clear_progress()
        result = result_of(problem, step.finding, trials, file)
        if trials and as_json:
            print(json.dumps(result.to_json()), flush=True)
        elif trials:
            lines = [*([] if has_headline else headline_lines(result)), "", *detail_lines(result)]
            print(shown("\n".join(lines)), flush=True)
    if step.runs:
        raise _TimeLimitError(result)
    return result
