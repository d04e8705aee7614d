"""Loads the scenario that a command names, and reports its problems."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Annotated, NoReturn

import typer

from fencepost.cli.show import print_error, say
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.text_files import UnreadableFile, read_text

SetOption = Annotated[
    list[str] | None, typer.Option("--set", metavar="PATH=VALUE", help="Override a value: clients/p1/acks=1.")
]


def load(file: Path, *, is_saved: bool = False, notify: Callable[[str], None] = say) -> dict[str, object]:
    """Read a scenario file, or a bundled scenario by its name. `is_saved`: a run wrote it. Raises ScenarioError.

    `notify` gets a sentence for each reduced import from which the scenario takes its cluster.
    """
    from fencepost.scenario import ScenarioError, read_document
    from fencepost.scenario.language.project_file import located
    from fencepost.scenario.language.saved_scenarios import upgraded
    from fencepost.scenario.library import scenario_file

    path = scenario_file(file)
    try:
        text = read_text(path)
    except UnreadableFile as error:  # reported after the file name, like every other problem
        raise ScenarioError([f"{error.problem}. {error.remedy}" if path.exists() else error.problem]) from None
    notices: list[str] = []
    stated = read_document(upgraded(text) if is_saved else text)
    document = located(stated, path.absolute().parent, on_reduction=notices.append)
    for notice in dict.fromkeys(notices):
        notify(f"{notice}.")
    return document


def exit_with_problems(file: Path, problems: Sequence[str], overrides: Sequence[str] = ()) -> NoReturn:
    """Print a scenario's problems and exit with the usage code."""
    report_problems(file, problems, overrides)
    raise typer.Exit(USAGE)


def report_problems(file: Path, problems: Sequence[str], overrides: Sequence[str] = ()) -> None:
    """Print a scenario's problems. They get line numbers unless an override may have caused them."""
    from fencepost.scenario import line_of

    try:
        text = "" if overrides else read_text(file)
    except LabError:
        text = ""
    for problem in problems:
        line = line_of(text, problem)
        print_error(f"{file}: {problem}" if line is None else f"{file}:{line}: {problem}")
