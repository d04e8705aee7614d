"""The options with which a user allows a scenario to execute its programs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

import typer

if TYPE_CHECKING:
    from fencepost.scenario import Plan

AllowExec = Annotated[bool, typer.Option("--allow-exec", help="Allow the scenario to execute its `run` commands.")]
Port = Annotated[int, typer.Option(min=0, max=65535, help="With --allow-exec: the first broker's port; 0 picks any.")]


def with_consent(plan: Plan, backends: Sequence[str], *, allow_exec: bool, port: int) -> Plan:
    """Return the plan with the user's consent to run its programs. Raises ScenarioError if that is missing."""
    if port and not (plan.programs and tuple(backends) == ("local",)):
        raise typer.BadParameter("--port applies to a scenario with programs, on the local backend.")
    if not plan.programs:
        return plan
    from fencepost.scenario.run.phases.external_programs import check_allowed
    from fencepost.service.running.execution import LocalExecution  # slow to import

    if allow_exec:
        plan = replace(plan, execution=LocalExecution(port))
    for backend in backends:
        check_allowed(plan, backend)
    return plan


def consent_options(plan: Plan) -> list[str]:
    """Return the options that repeat a plan's consent in a replay command."""
    if plan.execution is None:
        return []
    return ["--allow-exec", *(["--port", str(plan.execution.port)] if plan.execution.port else [])]
