"""Grades an answer to an exercise in the simulator. It uses no threads or processes, so it also runs in a browser."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from msgspec import Struct

from fencepost.analysis.report import RunResult
from fencepost.base.trace.events import Traced
from fencepost.course.feedback import feedback
from fencepost.course.missions import unmet_goals
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.lesson import Exercise
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.scenario.run.backends.launch import run_in_simulation


class Grade(Struct, frozen=True):
    """The outcome after `runs` runs. `result` and `trace` are of the run that decided it, or else of the first."""

    solved: bool
    runs: int
    result: RunResult
    trace: Sequence[Traced]
    goals: tuple[str, ...] = ()
    """The goals of a mission that were not reached."""
    conditions: Mapping[str, Expression | None] = {}
    """By the ID of each check."""

    @property
    def seed(self) -> int:
        """The seed of the run to show."""
        return self.result.seed

    @property
    def unmet(self) -> list[str]:
        """The goals that this run missed, each with what happened instead, and the steps that had no effect."""
        missed = (check for check in self.result.checks if not check.is_as_expected)
        checks = [feedback(check, self.result, self.conditions.get(check.id)) for check in missed]
        return [*self.goals, *checks, *self.result.unfired]


def grade(document: Document, exercise: Exercise, on_run: Callable[[int], object] | None = None) -> Grade:
    """Run an exercise that has an answer merged in, up to the first run that breaks the cluster.

    That run is a counterexample, or the solution if the task `breaks` something. `on_run` receives the number of
    completed runs. Raises ScenarioError if the scenario cannot be simulated.
    """
    plan = make_plan(document)
    if problems := simulation_problems(plan):
        raise ScenarioError(problems)
    conditions = {check.id: check.expression for check in plan.checks}
    if exercise.mission is not None:  # the learner acted on what this seed showed
        run = run_in_simulation(plan, plan.scenario.seed, "", is_hashing=False)
        goals = unmet_goals(plan, exercise.mission, run.trace)
        return Grade(not goals, 1, run.result, run.trace, tuple(goals), conditions)
    first = None
    for seed in range(1, exercise.runs + 1):
        run = run_in_simulation(plan, seed, "", is_hashing=False)
        if on_run is not None:
            on_run(seed)
        if (run.result.verdict == "as-expected") == exercise.breaks:
            return Grade(exercise.breaks, seed, run.result, run.trace, conditions=conditions)
        first = first or run
    assert first is not None, "an exercise has at least one run"
    return Grade(not exercise.breaks, exercise.runs, first.result, first.trace, conditions=conditions)


def simulation_problems(plan: Plan) -> list[str]:
    """Return the reasons why a plan cannot run in the simulator alone. A file's commands are never executed."""
    problems = [f"clients/{name}/run: programs are not started in lessons and exercises" for name in plan.programs]
    if plan.scenario.only and "sim" not in plan.scenario.only:
        problems.append("only: lessons and exercises run in the simulator")
    return problems or list(unsupported_features(plan, "sim", is_attached=False))
