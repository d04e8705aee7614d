"""`fencepost validate`: report errors in scenarios. Lessons and exercises are also simulated."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, cast

import typer

from fencepost.cli.runs.scenario_files import load, report_problems
from fencepost.lab.errors import USAGE, LabError

if TYPE_CHECKING:
    from fencepost.scenario import Plan, World


def register(app: typer.Typer) -> None:
    app.command("validate")(validate)


def validate(
    files: Annotated[list[Path], typer.Argument(metavar="FILE...", help="Scenarios.")],
    on: Annotated[
        str | None,
        typer.Option(
            metavar="sim|local|docker|kafka",
            help="The backend that must be able to run them. Default: those under `only`, or else as with `run`.",
        ),
    ] = None,
) -> None:
    """Find mistakes in scenarios and all their variants, such as an unknown key, broker or config.

    It also runs the simulator, to check an exercise's solution and the points at which a lesson pauses. No command in
    a file is executed.
    """
    from fencepost.scenario import ScenarioError
    from fencepost.scenario.language.planning.planner import check_lesson
    from fencepost.scenario.study.cases import plans_to_validate

    code = 0
    for file in files:
        try:
            plans, kinds = plans_to_validate(load(file))
            check_lesson(plans[0])
            _check_backends(plans, on)
            _check_sweep(plans, on)
            _check_files(plans)
            _review(file, plans[0])
        except ScenarioError as error:
            code = USAGE
            report_problems(file, error.problems)
        else:
            typer.echo(f"{file}: sound, with {_contents(len(plans) - 1 - len(kinds), len(kinds))}")
    raise typer.Exit(code)


def _contents(variants: int, kinds: int) -> str:
    from fencepost.analysis.wording import count

    if not kinds:
        return count(variants, "variant")
    return f"{count(kinds, 'kind')} of failure" + (f" and {count(variants, 'variant')}" if variants else "")


def _backends(plans: Sequence[Plan], on: str | None) -> Sequence[World]:
    """Return the backends for some plans that one command runs."""
    if on is not None:
        return [cast("World", on)]  # `require_backend` rejects an unknown one
    has_programs = any(plan.programs for plan in plans)
    return plans[0].scenario.only or ["local" if has_programs else "sim"]


def _check_backends(plans: Sequence[Plan], on: str | None) -> None:
    """Raise ScenarioError as `run` would. A variant with its own `only` is checked on those backends."""
    from fencepost.scenario.language.planning.target_support import require_backend

    for plan in plans:
        has_own = plan.scenario.only and plan.scenario.only != plans[0].scenario.only
        for backend in plan.scenario.only if has_own else _backends([plan], on):
            require_backend(plan, backend)


def _check_files(plans: Sequence[Plan]) -> None:
    """Raise ScenarioError with the first mistake in each schema and records file."""
    from fencepost.scenario import ScenarioError

    problems: dict[str, None] = {}
    for plan in plans:
        for name, topic in plan.scenario.cluster.topics.items():
            if topic.files:
                from fencepost.scenario.workloads.topic_files import file_errors

                for error in file_errors(name, topic, plan.cluster):
                    problems[f"cluster/topics/{name}: {error.cause} {error.remedy}"] = None
    if problems:
        raise ScenarioError(list(problems))


def _check_sweep(plans: Sequence[Plan], on: str | None) -> None:
    if (sweep := plans[0].scenario.sweep) is not None:
        from fencepost.scenario.study.study import check_stated_sweep

        swept = [plan for plan in plans if plan.variant in sweep.variants] or plans[:1]
        for backend in _backends(swept, on):
            check_stated_sweep(plans[0], backend)


def _review(file: Path, plan: Plan) -> None:
    """Print the warnings about a lesson. Raises ScenarioError for its errors."""
    if plan.scenario.lesson is None:
        return
    from fencepost.course.review import review
    from fencepost.runtime.worker import silence_clients
    from fencepost.scenario import ScenarioError

    silence_clients()
    try:
        findings = list(review(plan))
    except LabError as error:
        raise ScenarioError([f"lesson: it cannot be simulated: {error.cause}"]) from None
    report_problems(file, [f"{finding.text} (warning)" for finding in findings if finding.is_warning])
    if errors := [finding.text for finding in findings if not finding.is_warning]:
        raise ScenarioError(errors)
