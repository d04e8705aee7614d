"""Lists and validates the runs of a sweep."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain, combinations, compress, product
from math import prod

from fencepost.analysis.outages.tracking.tracker import is_fault
from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.figures.definitions import TOTALS, Figure, figure_named
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.planning.failure_documents import with_long_form
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.step_jitter import movable_steps
from fencepost.scenario.language.programs.secret_values import saved_labels
from fencepost.scenario.language.setting_names import full_paths, with_setting
from fencepost.scenario.language.setting_values import known_values, stated_value
from fencepost.scenario.run.backends.launch import World, require_backend
from fencepost.scenario.run.checks.checked_figures import compared_figures
from fencepost.scenario.study.ranges.missing_check import missing_check_problem
from fencepost.scenario.study.ranges.search import CONFIRMING_SEEDS_MIN
from fencepost.scenario.study.ranges.values import ValueRange, parse_range
from fencepost.scenario.study.variations import Variation, override_warning, value_text, variations_of

COMBINATIONS_MAX = 1_000
RUNS_MAX = 10_000


@dataclass(frozen=True, slots=True)
class Combination:
    """A variant, with one value of each variation. `overrides` set those values, after the user's own."""

    variant: str | None
    values: tuple[str, ...]
    overrides: tuple[str, ...]
    warnings: tuple[str, ...] = ()
    """Those about the variations, which a single run does not have."""
    paths: tuple[str, ...] = ()
    """The settings that are varied."""
    range_paths: tuple[str, ...] = ()
    """Those of them that a range varies."""
    own_value: str = ""
    """The scenario's value of `range_paths`, if that is known."""
    is_default: bool = False
    """Whether the scenario states none of `range_paths`."""


@dataclass(frozen=True, slots=True)
class SweepPlan:
    """Every combination runs on every seed. With a range, the combinations are its ends, from which searches start."""

    document: Document
    variations: Sequence[Variation]
    combinations: Sequence[Combination]
    seeds: range
    repeats_moments: bool = False
    """Whether there are several seeds, and all fire the timed steps at the same times."""
    figures: Sequence[Figure] = ()
    """The figures to show, if the scenario chooses them."""
    checked_figures: frozenset[Figure] = frozenset()
    has_faults: bool = True
    asks_for_throughput: bool = False
    span: ValueRange | None = None
    unchecked: Sequence[Combination] = ()
    """The ends of a range for which the scenario has no check of its own."""
    expects_violation: bool = False

    @property
    def range_index(self) -> int:
        """The position of the range among the variations. Only for a sweep that has one."""
        return [variation.has_range for variation in self.variations].index(True)

    @property
    def warnings(self) -> list[str]:
        """The warnings that are known before the first run."""
        return sorted({warning for combination in self.combinations for warning in combination.warnings})

    @property
    def run_count(self) -> int:
        """The number of runs, which is only an estimate for a range."""
        return len(self.combinations) * len(self.seeds)

    def runs(self) -> Iterator[tuple[Combination, int]]:
        """Yield the runs seed by seed, so that an interrupted sweep has as many combinations as possible."""
        return ((combination, seed) for seed in self.seeds for combination in self.combinations)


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
    return StatedSweep(variations_of(sweep.vary), sweep.seeds, list(dict.fromkeys(sweep.variants)), figures)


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


def check_stated_sweep(plan: Plan, backend: World | None = None) -> None:
    """Raise ScenarioError if the scenario states a sweep that is invalid, or that a backend cannot run."""
    if plan.scenario.sweep is not None:
        stated = stated_sweep(plan)
        variants = stated.variants or [None]
        sweep = plan_sweep(plan.document, stated.variations, range(stated.seeds), variants=variants, backend=backend)
        if sweep.unchecked:
            raise ScenarioError([f"sweep: {missing_check_problem(sweep.unchecked[0].variant)}"])


def plan_sweep(
    document: Document,
    variations: Sequence[Variation],
    seeds: range,
    *,
    variants: Sequence[str | None] = (None,),
    overrides: tuple[str, ...] = (),
    backend: World | None = None,
    figures: Sequence[Figure] = (),
) -> SweepPlan:
    """Return a sweep whose combinations are all valid, on `backend` if that is given. Raises ScenarioError."""
    for variation in variations:
        check_values(variation)
    span = _only_range(variations)
    labelled = [each if each.has_range else _labelled(each) for each in variations]
    stated = labelled
    is_ranged = [variation.has_range for variation in variations]
    if span is not None:
        seeds = range(seeds.start, max(seeds.stop, seeds.start + CONFIRMING_SEEDS_MIN))
        variations, labelled = _with_ends(variations, span), _with_ends(labelled, span)
    if variations:
        check_size(len(variants) * prod(len(variation.values) for variation in variations), len(seeds))
    if seeds[SEEDS_MAX:]:
        raise ScenarioError([f"the limit is {SEEDS_MAX:,} seeds: use fewer"])
    combinations = []
    unchecked = []
    checked: frozenset[Figure] = frozenset()
    has_jitter = has_exact_steps = has_faults = asks_for_throughput = expects_violation = False
    for variant in variants:
        plan = make_plan(document, variant, overrides)
        path_lists = [full_paths(variation.name, plan.document) for variation in variations]
        paths = list(chain.from_iterable(path_lists))
        _check_paths(paths, list(_overridden_paths(document, variant, overrides)))
        range_paths = tuple(chain.from_iterable(compress(path_lists, is_ranged)))
        own_value = _own_value(plan, range_paths) if range_paths else ""
        is_stated = any(stated_value(plan.document, path.split("/")) is not None for path in range_paths)
        is_default = bool(own_value) and not is_stated
        for values, labels in zip(_value_lists(variations), _value_lists(labelled), strict=True):
            assignments = [f"{path}={value}" for own, value in zip(path_lists, values, strict=True) for path in own]
            combination = Combination(variant, labels, (*overrides, *assignments), (), (), range_paths, own_value)
            varied = _validated(document, combination, assignments, backend)
            warnings = tuple(filter(None, (override_warning(path, varied) for path in paths)))
            combinations.append(replace(combination, warnings=warnings, paths=tuple(paths), is_default=is_default))
            if span is not None and not varied.checks:
                unchecked.append(combinations[-1])
            expects_violation |= varied.expects_violation
            has_jitter |= varied.scenario.step_jitter > 0
            has_exact_steps |= _has_exact_steps(varied)
            has_faults |= any(is_fault(step.verb) for step in varied.steps)
            asks_for_throughput |= varied.scenario.measures_throughput
            checked = checked.union(*map(compared_figures, varied.checks))
    if len(unchecked) < len(combinations) and len(variants) > 1:  # the checks may all be in the variants
        unchecked = [combination for combination in unchecked if combination.variant is not None]
    repeats_moments = len(seeds) > 1 and has_exact_steps and not has_jitter
    return SweepPlan(
        document,
        stated,
        combinations,
        seeds,
        repeats_moments=repeats_moments,
        figures=figures,
        checked_figures=checked,
        has_faults=has_faults,
        asks_for_throughput=asks_for_throughput,
        span=span and span.for_setting(combinations[0].own_value),
        unchecked=[combination for combination in unchecked if combination.variant == unchecked[0].variant],
        expects_violation=expects_violation,
    )


def with_range_value(sweep: SweepPlan, combination: Combination, value: str) -> Combination:
    """Return a combination with another value of the sweep's range. Raises ScenarioError if that is invalid."""
    assignments = {path: f"{path}={value}" for path in combination.range_paths}
    overrides = tuple(assignments.get(override.partition("=")[0], override) for override in combination.overrides)
    values = list(combination.values)
    values[sweep.range_index] = value
    changed = replace(combination, values=tuple(values), overrides=overrides)
    _validated(sweep.document, changed, list(assignments.values()), None)
    return changed


def _only_range(variations: Sequence[Variation]) -> ValueRange | None:
    ranged = [variation for variation in variations if variation.has_range]
    if not ranged:
        return None
    if len(ranged) > 1:
        names = " and ".join(variation.name for variation in ranged)
        raise ScenarioError([f"{names} each have a range, and a sweep can search only one: list the other's values"])
    name, values = ranged[0].name, ranged[0].values
    if len(values) > 1:
        raise ScenarioError(
            [f"{name}: write either one range or a list of values, and quote any text that is no range"]
        )
    return parse_range(name, values[0])


def _with_ends(variations: Sequence[Variation], span: ValueRange) -> list[Variation]:
    ends = span.text(span.low), span.text(span.high)
    return [replace(variation, values=ends) if variation.has_range else variation for variation in variations]


def _labelled(variation: Variation) -> Variation:
    return replace(variation, values=saved_labels(variation.name, variation.values))


def _own_value(plan: Plan, paths: Sequence[str]) -> str:
    """Return the distinct values that a scenario has for some settings, stated or by default."""
    defaults = known_values(plan)
    values = [stated_value(plan.document, path.split("/"), defaults.get(path)) for path in paths]
    return " and ".join(dict.fromkeys(value_text(value) for value in values if value is not None))


def _value_lists(variations: Sequence[Variation]) -> Iterator[tuple[str, ...]]:
    return product(*(variation.values for variation in variations))


def _has_exact_steps(plan: Plan) -> bool:
    """Whether `step-jitter` would move a step that has no jitter of its own."""
    movable = movable_steps(plan)
    return any(step.id in movable and not (step.every and step.every.jitter_us) for step in plan.steps)


def check_values(variation: Variation) -> None:
    """Raise ScenarioError for a list of values that makes no sense."""
    if variation.name.strip("/") == "seed":
        raise ScenarioError(["seed is not a setting to vary: give the first seed and the number of seeds"])
    if not variation.values or "" in variation.values:
        raise ScenarioError([f"{variation.name}: a value is missing; write null to leave the setting at its default"])
    if len(set(variation.values)) < len(variation.values):
        raise ScenarioError([f"{variation.name}: a value is listed twice; to repeat a run, use more seeds"])


def check_size(combination_count: int, seed_count: int) -> None:
    """Raise ScenarioError if a sweep exceeds the limits."""
    run_count = combination_count * seed_count
    if combination_count > COMBINATIONS_MAX or run_count > RUNS_MAX:
        rows = f"{combination_count:,} {noun_for(combination_count, 'combination')}"
        size = f"the sweep has {rows} and {run_count:,} runs"
        limit = f"the limit is {COMBINATIONS_MAX:,} combinations and {RUNS_MAX:,} runs"
        raise ScenarioError([f"{size}, and {limit}: use fewer values or seeds"])


def _overridden_paths(document: Document, variant: str | None, overrides: Sequence[str]) -> Iterator[str]:
    if variant is not None and overrides:
        variants = make_plan(document, variant, tuple(overrides)).scenario.variants  # they include generated ones
        document = patched(with_long_form(document), variants[variant].patch)
    for override in overrides:
        yield from full_paths(override.partition("=")[0], document)
        document = with_setting(document, override)


def _check_paths(paths: Sequence[str], overridden: Sequence[str]) -> None:
    """Reject a value that another would replace, because its rows would name a value that never applied."""
    for outer, inner in combinations(sorted(paths), 2):
        if f"{inner}/".startswith(f"{outer}/"):
            raise ScenarioError([f"{inner} is varied twice: list all of its values in one place"])
    for path in overridden:
        if path in paths:
            raise ScenarioError([f"{path} is both set and varied: leave out one of the two"])


def _validated(document: Document, combination: Combination, assignments: Sequence[str], backend: World | None) -> Plan:
    try:
        plan = make_plan(document, combination.variant, combination.overrides)
        if backend is not None:
            require_backend(plan, backend)
    except ScenarioError as error:
        prefix = f"with {' and '.join(assignments)}: " if assignments else ""
        raise ScenarioError([prefix + problem for problem in error.problems]) from None
    return plan
