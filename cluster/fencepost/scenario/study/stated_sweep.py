"""Reads the `sweep` that a scenario states."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from fencepost.analysis.report.figures.definitions import TOTALS, Figure, figure_named
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.study.variations import Variation, variations_of


@dataclass(frozen=True, slots=True)
class StatedSweep:
    """The `sweep` of a scenario. The defaults are those of a sweep that does not use it."""

    variations: Sequence[Variation] = ()
    seeds: int = 1
    variants: Sequence[str] = ()
    figures: Sequence[Figure] = ()


def stated_sweep(plan: Plan) -> StatedSweep:
    """Return the sweep that a scenario states. Raises ScenarioError without one."""
    if (sweep := plan.scenario.sweep) is None:
        raise ScenarioError(["the scenario states no sweep: add one, such as sweep: {vary: {acks: [1, all]}}"])
    figures = [_stated_figure(name, plan) for name in sweep.figures]
    tries_failures = plan.scenario.failures is not None and not sweep.variants
    seeds = FAILURE_SEEDS if tries_failures and "seeds" not in sweep.model_fields_set else sweep.seeds
    return StatedSweep(variations_of(sweep.vary), seeds, list(dict.fromkeys(sweep.variants)), figures)


def _stated_figure(name: str, plan: Plan) -> Figure:
    """Return the figure that a sweep names. A consumer in a group stands for its group."""
    if (figure := figure_named(name)) is None:
        raise ScenarioError([f"sweep/figures: unknown figure {name!r}{did_you_mean(name.partition('(')[0], TOTALS)}"])
    if not figure.subject:
        return figure
    named = dict(_figures_by_name(figure.kind, plan))
    if name in named:
        return named[name]
    if plan.scenario.programs and figure.definition.subject not in ("run", "check"):
        return figure  # only the run shows their client IDs and groups
    choices = ", ".join([Figure(figure.kind).name, *named][:4])
    raise ScenarioError([f"sweep/figures: the scenario has no figure {name!r}: write one such as {choices}"])


def _figures_by_name(kind: str, plan: Plan) -> Iterator[tuple[str, Figure]]:
    """Yield the figure of each subject that the scenario declares, under each name that means it."""
    total = Figure(kind)
    subject = total.definition.subject
    if subject == "topic":
        yield from ((f"{total.name}({topic})", Figure(kind, topic)) for topic in plan.scenario.cluster.topics)
    for name, client in {**plan.stated_clients, **plan.clients}.items():
        group = client.group or client.share_group
        if subject == "group" and group:
            figure = Figure(kind, group)
        elif subject in ("producer", "client") and client.writes:
            figure = Figure(kind, name, "producer" if subject == "client" else "")
        elif subject == "client":
            figure = Figure(kind, group, "group") if group else Figure(kind, name, "consumer")
        else:
            continue
        yield from ((figure.name, figure), (f"{total.name}({name})", figure))
