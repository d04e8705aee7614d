"""Lists and validates the combinations of a case with the values of some settings."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import chain, combinations, compress, product

from fencepost.analysis.plurals import noun_for
from fencepost.analysis.report.terminal import AS_WRITTEN
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_value
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.target_support import World
from fencepost.scenario.language.programs.secret_values import saved_labels
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.language.setting_values import known_values, stated_value
from fencepost.scenario.study.ranges.values import ValueRange, parse_range
from fencepost.scenario.study.variations import Variation, override_warning, value_text

COMBINATIONS_MAX = 1_000
RUNS_MAX = 10_000


@dataclass(frozen=True, slots=True)
class Combination:
    """A variant on a backend, with one value of each variation. `overrides` set those values, after the user's own."""

    variant: str | None
    values: tuple[str, ...] = ()
    overrides: tuple[str, ...] = ()
    backend: World = "sim"
    kind: str = ""
    """If the variant is a case of the standard failures, its kind."""
    checks_waits: bool = True
    limited_checks: tuple[str, ...] = ()
    """Its checks that apply only under some kinds."""
    seed_offset: int = 0
    """How far its first seed is from the study's, because a variant may state its own."""
    changes: tuple[str, ...] = ()
    varied: tuple[tuple[str, str], ...] = ()
    """These two are those of its plan."""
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

    @property
    def name(self) -> str:
        """The name of its variant."""
        return self.variant or AS_WRITTEN

    @property
    def assignments(self) -> tuple[str, ...]:
        """The overrides that set its values."""
        return self.overrides[len(self.overrides) - len(self.paths) :]


def with_values(
    document: Document,
    case: Combination,
    plan: Plan,
    variations: Sequence[Variation],
    span: ValueRange | None,
    *,
    omitted: Collection[Sequence[str]],
) -> Iterator[tuple[Combination, Plan]]:
    """Yield each combination of a case with the values, and its plan. A range has its ends. Raises ScenarioError.

    A combination is left out if it has all the assignments of an entry in `omitted`.
    """
    if not variations:
        yield case, plan
        return
    is_ranged = [variation.has_range for variation in variations]
    labelled_variations = [each if each.has_range else labelled(each) for each in variations]
    if span is not None:
        variations, labelled_variations = _with_ends(variations, span), _with_ends(labelled_variations, span)
    path_lists = [full_paths(variation.name, plan.document) for variation in variations]
    paths = tuple(chain.from_iterable(path_lists))
    _check_paths(paths, plan.overridden_paths)
    range_paths = tuple(chain.from_iterable(compress(path_lists, is_ranged)))
    own_value = _own_value(plan, range_paths) if range_paths else ""
    is_stated = any(stated_value(plan.document, path.split("/")) is not None for path in range_paths)
    is_default = bool(own_value) and not is_stated
    case = replace(case, paths=paths, range_paths=range_paths, own_value=own_value, is_default=is_default)
    for values, labels in zip(_value_lists(variations), _value_lists(labelled_variations), strict=True):
        assignments = [f"{path}={value}" for own, value in zip(path_lists, values, strict=True) for path in own]
        if any(map(set(assignments).issuperset, omitted)):
            continue
        combination = replace(case, values=labels, overrides=(*case.overrides, *assignments))
        varied = varied_plan(document, combination, assignments)
        warnings = tuple(filter(None, (override_warning(path, varied) for path in paths)))
        yield replace(combination, warnings=warnings), varied


def with_range_value(document: Document, combination: Combination, index: int, value: str) -> Combination:
    """Return a combination with another value of the range, which is variation `index`. Raises ScenarioError."""
    assignments = {path: f"{path}={value}" for path in combination.range_paths}
    overrides = tuple(assignments.get(override.partition("=")[0], override) for override in combination.overrides)
    values = list(combination.values)
    values[index] = value
    changed = replace(combination, values=tuple(values), overrides=overrides)
    varied_plan(document, changed, list(assignments.values()))
    return changed


def only_range(variations: Sequence[Variation]) -> ValueRange | None:
    """Return the range among some variations, if there is one. Raises ScenarioError."""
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


def labelled(variation: Variation) -> Variation:
    """Return a variation with labels in place of any secret values, and with counts for lists of nodes."""
    if variation.name.rpartition("/")[2] in ("brokers", "controllers"):
        values = map(read_value, variation.values)
        counts = tuple(str(len(value) if isinstance(value, list) else value) for value in values)
        if all(map(str.isdecimal, counts)) and len(set(counts)) == len(counts):
            return replace(variation, values=counts)
    return replace(variation, values=saved_labels(variation.name, variation.values))


def _own_value(plan: Plan, paths: Sequence[str]) -> str:
    """Return the distinct values that a scenario has for some settings, stated or by default."""
    defaults = known_values(plan)
    values = [stated_value(plan.document, path.split("/"), defaults.get(path)) for path in paths]
    return " and ".join(dict.fromkeys(value_text(value) for value in values if value is not None))


def _value_lists(variations: Sequence[Variation]) -> Iterator[tuple[str, ...]]:
    return product(*(variation.values for variation in variations))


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


def _check_paths(paths: Sequence[str], overridden: Sequence[str]) -> None:
    """Reject a value that another would replace, because its rows would name a value that never applied."""
    for outer, inner in combinations(sorted(paths), 2):
        if f"{inner}/".startswith(f"{outer}/"):
            raise ScenarioError([f"{inner} is varied twice: list all of its values in one place"])
    for path in overridden:
        if path in paths:
            raise ScenarioError([f"{path} is both set and varied: leave out one of the two"])


def varied_plan(document: Document, combination: Combination, assignments: Sequence[str]) -> Plan:
    """Return the plan of a combination, whose values `assignments` set. Raises ScenarioError."""
    with naming_values(assignments):
        return make_plan(document, combination.variant, combination.overrides)


@contextmanager
def naming_values(assignments: Sequence[str]) -> Iterator[None]:
    """Begin each problem of a ScenarioError with the values that caused it."""
    try:
        yield
    except ScenarioError as error:
        prefix = f"with {' and '.join(assignments)}: " if assignments else ""
        raise ScenarioError(error.problems, context=prefix) from None
