"""`fencepost assignment`: write a replication rule, and test it inside simulated brokers."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fencepost.cli.show import fitted, say, show_lines, show_table
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import create
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.text_files import read_text

if TYPE_CHECKING:
    from fencepost.course.assignments.catalogue import ProgrammingAssignment


def register(app: typer.Typer) -> None:
    app.command("assignment")(assignment)


def assignment(
    name: Annotated[str | None, typer.Argument(metavar="NAME", help="Without it, the assignments are listed.")] = None,
    file: Annotated[
        Path | None,
        typer.Argument(metavar="FILE", dir_okay=False, help="Your answer, by default NAME.py. Created if missing."),
    ] = None,
    *,
    hint: Annotated[bool, typer.Option("--hint", help="After a failure, show hints.")] = False,
    seeds: Annotated[int, typer.Option(min=1, max=SEEDS_MAX, help="The number of random schedules.")] = 8,
    timeout: Annotated[int, typer.Option(min=1, max=86_400, help="Seconds allowed for all tests.")] = 120,
) -> None:
    """Test your own Python version of one of Kafka's rules, such as who becomes leader, in a simulated cluster.

    This executes FILE with your permissions, as `python FILE` would. For other people's answers, see `fencepost grade`.
    """
    from fencepost.course.assignments.catalogue import ASSIGNMENTS, find_assignment
    from fencepost.course.assignments.terminal import starter_file
    from fencepost.scenario.errors import ScenarioError

    if name is None:
        show_table(("NAME", "TASK"), [(assignment.name, assignment.title) for assignment in ASSIGNMENTS])
        say(f"Start with: fencepost assignment {ASSIGNMENTS[0].name}")
        return
    try:
        chosen = find_assignment(name)
    except ScenarioError as error:
        raise LabError(str(error), "`fencepost assignment` lists them.", USAGE) from None
    path = file or Path(f"{name}.py")
    if not path.exists():
        create(path, starter_file(chosen))
        command = shlex.join(["fencepost", "assignment", name, str(path)])
        say(f"Created {path} with the task. Edit it, then run: {command}")
        # A script that names a missing file must not see a pass.
        raise typer.Exit(0 if file is None else USAGE)
    raise typer.Exit(_test(chosen, path, seeds, timeout, shows_hints=hint))


def _test(chosen: ProgrammingAssignment, path: Path, seeds: int, timeout_s: int, *, shows_hints: bool) -> int:
    from fencepost.analysis.verdicts import BY_NAME
    from fencepost.course.assignments.catalogue import HINTS
    from fencepost.course.assignments.subprocess_grading import grade_in_subprocess
    from fencepost.course.assignments.terminal import explanation, outcome_line

    source = read_text(path)
    _save_progress(chosen.name, source, is_solved=False)
    passed = 0
    for outcome in grade_in_subprocess(chosen, source, random_runs=seeds, timeout_s=timeout_s):
        typer.echo(outcome_line(outcome))
        passed += outcome.verdict == "passed"
    if outcome.diagnosis is not None:
        show_lines(["", *map(fitted, explanation(outcome.diagnosis, source, str(path)))])
        hints = HINTS[outcome.diagnosis.call.rule] if outcome.diagnosis.call else ()
        if hints:
            show_lines(
                ["", *(fitted(f"Hint: {hint}") for hint in hints)] if shows_hints else ["", "--hint shows hints."]
            )
    verdict = BY_NAME[outcome.verdict]
    if verdict.exit_code == 0:
        _save_progress(chosen.name, source, is_solved=True)
    typer.echo(f"\n{passed} of {len(chosen.titles)} tests pass.")
    typer.echo(verdict.closing_line(f"the assignment is {'not solved yet' if verdict.exit_code else 'solved'}."))
    return verdict.exit_code


def _save_progress(name: str, source: str, *, is_solved: bool) -> None:
    from fencepost.course.progress import save_answer

    try:
        save_answer("assignments", name, source, is_solved=is_solved)
    except LabError as error:
        say(f"Could not save your progress: {error}")
