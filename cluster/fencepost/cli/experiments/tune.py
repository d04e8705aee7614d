"""`fencepost tune`: one configuration with which every variant of a scenario passes.

Exit codes: 0 a confirmed configuration, 1 none was found, 2 a bad scenario, 3 inconclusive, 130 interrupted.
"""

from __future__ import annotations

import json
import shlex
import sys
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TextIO

import typer

from fencepost.cli.options import WHICH_COMMAND, JsonOption
from fencepost.cli.runs.process_setup import prepare
from fencepost.cli.runs.progress_bar import clear_progress, show_status
from fencepost.cli.runs.scenario_files import exit_with_problems, load
from fencepost.cli.summary_file import SummaryCommand, SummaryOption, prepare_summary, write_summary
from fencepost.lab.quantities import SEEDS_MAX

if TYPE_CHECKING:
    from fencepost.analysis.verdicts import VerdictWords
    from fencepost.scenario.tune.running import Progress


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
    from fencepost.scenario.language.programs.secret_values import saved_override
    from fencepost.scenario.study.variations import parse_variation
    from fencepost.scenario.tune.problem import Problem
    from fencepost.scenario.tune.running import run_search
    from fencepost.scenario.tune.text import summary_of

    if scheduler and jobs:
        raise typer.BadParameter("--jobs cannot be combined with --scheduler: Dask workers set their own concurrency.")
    time_limit_us = None if for_ is None else duration_us(for_, "--for")
    prepare()
    overrides, varied = tuple(override or ()), vary or []
    try:
        problem = Problem(load(file), list(map(parse_variation, varied)), overrides, seed, seeds)
        if summary:
            note_inputs(problem.plans)
            prepare_summary(summary)
        with closing(_Output(str(file), as_json=as_json)) as output:
            result = run_search(
                problem, output.update, jobs=jobs, scheduler=scheduler, time_limit_us=time_limit_us
            ).result()
    except ScenarioError as error:
        exit_with_problems(file, error.problems, (*overrides, *varied))
    if summary:
        options = [*(("--vary", each) for each in varied), *(("--set", each) for each in overrides)]
        words = [word for option, text in options for word in (option, saved_override(text))]
        words += [f"--{name}={number}" for name, number in (("seed", seed), ("seeds", seeds)) if number is not None]
        write_summary(summary, summary_of(result, shlex.join(["fencepost", "tune", str(file), *words])))
    raise typer.Exit(result.verdict.exit_code)


class _Output:
    """Prints the answer once it is confirmed, and the rest on `close`. After Ctrl-C, that is the best so far."""

    def __init__(self, file: str, *, as_json: bool) -> None:
        self._file, self._as_json = file, as_json
        self._last: Progress | None = None
        self._last_line, self._has_headline = "", False

    def update(self, progress: Progress) -> None:
        from fencepost.scenario.tune.finding import Finding
        from fencepost.scenario.tune.settings import assignments_of
        from fencepost.scenario.tune.text import early_warning, headline_lines, progress_line, why_dropped

        earlier = Finding() if self._last is None else self._last.step.finding
        self._last, step = progress, progress.step
        for candidate in step.finding.dropped[len(earlier.dropped) :]:
            _print([why_dropped(candidate)], sys.stderr)
        is_trying_pairs = step.finding.kind == "unconfirmed" and bool(step.finding.unmoved)
        if is_trying_pairs and step.finding.unmoved != earlier.unmoved:
            _print(early_warning(progress.result()), sys.stderr)
        line = progress_line(step.stage, assignments_of(step.finding.configuration))
        if step.runs and line != self._last_line:
            _print([line], sys.stderr)
            self._last_line = line
        if step.finding.kind == "confirmed" and not (self._has_headline or self._as_json):
            _print(headline_lines(progress.result()), sys.stdout)
            self._has_headline = True
        show_status(f"{step.stage} · {len(progress.trials)} runs")

    def close(self) -> None:
        from fencepost.scenario.tune.text import detail_lines, headline_lines

        clear_progress()
        if self._last is None or not self._last.trials:
            return
        result = self._last.result(self._file)
        if self._as_json:
            print(json.dumps(result.to_json()), flush=True)
        else:
            *details, closing_line = detail_lines(result)
            _print([*([] if self._has_headline else headline_lines(result)), "", *details], sys.stdout)
            _print([closing_line], sys.stdout, result.verdict)


def _print(lines: list[str], stream: TextIO, verdict: VerdictWords | None = None) -> None:
    from fencepost.cli.runs.screen import shown

    clear_progress()
    print(shown(*lines, verdict=verdict), file=stream, flush=True)
