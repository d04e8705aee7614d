"""Resolves the steps, checks, conditions and variants that a lesson refers to."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from msgspec import Struct

from fencepost.analysis.sequence.query import Query, parse_query
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.keys.lesson import GuidedMoment, Lesson
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.planning.plan import StepTime
from fencepost.scenario.language.planning.step_planner import StepPlanner


class PlannedMoment(Struct, frozen=True):
    """A guided moment with its trigger and conditions parsed."""

    source: GuidedMoment
    after: StepTime | None
    when: Expression | None
    conditions: tuple[Expression, ...]
    messages: Query | None


def plan_moment(moment: GuidedMoment, steps: StepPlanner, check_ids: Collection[str]) -> PlannedMoment:
    """Parse one moment. Raises ValueError if it names something that the scenario lacks."""
    return PlannedMoment(
        source=moment,
        after=None if moment.after is None else steps.moment(moment.after),
        when=None if moment.when is None else steps.expression(moment.when),
        conditions=tuple(steps.expression(text) for text in moment.check if text not in check_ids),
        messages=parse_query(moment.messages) if moment.messages else None,
    )


def _moment_problems(path: str, moment: GuidedMoment, steps: StepPlanner, check_ids: Collection[str]) -> Iterator[str]:
    """Yield a validation error if the moment at `lesson/PATH` names something that the scenario lacks."""
    try:
        plan_moment(moment, steps, check_ids)
    except ValueError as error:
        yield f"lesson/{path}: {error}"


def lesson_problems(scenario: Scenario, steps: StepPlanner) -> Iterator[str]:
    """Yield a validation error for each broken reference in the scenario's lesson."""
    lesson = scenario.lesson
    if lesson is None:
        return
    check_ids = [check.id for check in scenario.expect]
    moments = {f"moments/{number}": moment for number, moment in enumerate(lesson.moments)}
    if lesson.opening is not None:
        moments["opening"] = lesson.opening.moment
    for path, moment in moments.items():
        yield from _moment_problems(path, moment, steps, check_ids)
    yield from _unknown_checks("answer-check", lesson.answer_check, check_ids)
    yield from _unknown_checks("symptoms", lesson.symptoms, check_ids)
    yield from _unknown_checks("observations", lesson.observations, check_ids)
    yield from _unknown_checks("in-production/check", lesson.in_production.check, check_ids)
    for variant, path in named_variants(lesson).items():
        if scenario.variants and variant not in scenario.variants:  # a saved run has no variants
            yield f"lesson/{path}: unknown variant {variant!r}{did_you_mean(variant, scenario.variants)}"


def named_variants(lesson: Lesson) -> dict[str, str]:
    """Map every variant that a lesson refers to, also in its questions, to a path in the lesson."""
    return dict.fromkeys(lesson.cited_variants, "questions") | guided_variants(lesson)


def guided_variants(lesson: Lesson) -> dict[str, str]:
    """Map the variants of a lesson's change or branches to their paths in the lesson."""
    if lesson.change is not None:
        return {lesson.change.variant: "change"}
    return {variant: f"branches/variants/{variant}" for variant in lesson.branch_by_variant}


def variant_moments(lesson: Lesson, variant: str) -> dict[str, GuidedMoment]:
    """Return the moments of one of the `guided_variants`, by their paths in the lesson."""
    path, moments = guided_variants(lesson)[variant], lesson.moments_of(variant)
    if variant in lesson.branch_by_variant:
        return {f"{path}/moments/{number}": moment for number, moment in enumerate(moments)}
    return {path: moments[0]} if moments else {}


def variant_problems(lesson: Lesson, variant: str, steps: StepPlanner, check_ids: Collection[str]) -> Iterator[str]:
    """Yield a validation error for each broken reference to the steps and checks of one of the `guided_variants`."""
    for path, moment in variant_moments(lesson, variant).items():
        yield from _moment_problems(path, moment, steps, check_ids)
    if branch := lesson.branch_by_variant.get(variant):
        yield from _unknown_checks(f"{guided_variants(lesson)[variant]}/answer-check", branch.answer_check, check_ids)


def _unknown_checks(path: str, names: Collection[str], check_ids: Collection[str]) -> Iterator[str]:
    for name in names:
        if name not in check_ids:
            yield f"lesson/{path}: unknown check {name!r}{did_you_mean(name, check_ids)}"
