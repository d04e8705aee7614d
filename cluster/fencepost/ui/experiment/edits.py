"""Turns what the user did in the column into `--set` and `--vary` options."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import filterfalse

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.quantities import DURATION, parse_duration_us
from fencepost.scenario import Document, ScenarioError
from fencepost.scenario.language.document import patched, read_value
from fencepost.scenario.language.keys.failures import FAILURES
from fencepost.scenario.language.planning.failure_documents import sets_failures
from fencepost.scenario.language.planning.standard_failures import SEEDS as FAILURE_SEEDS
from fencepost.scenario.language.planning.what_if import WHAT_IF
from fencepost.scenario.study.ranges.values import is_range
from fencepost.scenario.study.variations import Variation
from fencepost.ui.experiment.checks import check_limits, with_limit
from fencepost.ui.experiment.draft import ExperimentDraft, open_draft
from fencepost.ui.experiment.faults import free_id, new_step
from fencepost.ui.experiment.form import items_of, setting_groups, valid_plan, written_values
from fencepost.ui.experiment.nodes import NODE_PATHS, ZONES, NodeLayout, without_racks
from fencepost.ui.experiment.scenario_text import one_value, rewritten, split_values
from fencepost.ui.experiment.services import service_changes
from fencepost.ui.runs.sources import parse_source, seed_count

_DEFAULT = "null"
_GROUPED_DIGITS = re.compile(r"(?<![\d,])[1-9]\d{0,2}(?:,\d{3})+(?!,?\d)")
_SPACE_BEFORE_UNIT = re.compile(r"(?<=\d)\s+(?=[a-z]+$)")
_AMOUNT = re.compile(r"\d+(?:\.\d+)?[a-z]+")


def edited(draft: ExperimentDraft, edit: object) -> ExperimentDraft:
    """Apply one edit. Raises ScenarioError or LabError if no draft can hold it, not if the result is merely invalid."""
    match edit:
        case {"path": str(path), "typed": str(typed)} if path.startswith("expect/"):
            result = _with_check_field(draft, path, typed.strip())
        case {"path": str(path), "index": int(index), "typed": str(typed)} if path == ZONES:
            if index:
                raise LabError("The zones cannot be compared.", "Run each number of zones in turn.", USAGE)
            result = _with_valid_base(_with_zones(draft, typed.strip()))
        case {"path": str(path), "index": int(index), "typed": str(typed)}:
            _require_one_meaning(typed)
            _require_milliseconds(path, typed)
            result = _with_valid_base(_with_names_kept(draft, _with_typed(draft, path, index, typed)))
        case {"verb": str(verb), "target": str(target)}:
            result = _with_names_kept(draft, _with_fault(draft, verb, target))
        case {"copy": str(source), "to": str(target)}:
            result = _with_names_kept(draft, _with_service(draft, source, target))
        case {"check": {"id": str()} as check}:
            result = _with_check(draft, check)
        case {"suggested": str(list_item)}:
            result = _with_check(draft, *read_value(list_item))
        case {"tuned": [*settings]}:
            result = _with_tuned(draft, tuple(map(str, settings)))
        case {"remove": str(path)}:
            result = _without_item(draft, path)
        case {"seeds": str(typed)}:
            seeds = seed_count(typed.strip() or "1")
            result = draft.changed(seeds=seeds if seeds > 1 or draft.tries_failures else None)
        case {"failures": bool(is_wanted)}:
            result = _with_failures(draft, is_wanted=is_wanted)
        case {"variants": [*names]}:
            result = _with_variants(draft, tuple(map(str, names)))
        case {"stated": True}:
            stated = draft.stated
            result = _with_variations(draft, stated.variations)
            result = result.changed(seeds=stated.seeds if stated.seeds > 1 else None)
            if stated.variants:
                result = _with_variants(result, tuple(stated.variants))
        case {"text": str(text)}:
            result = draft.as_file.with_text(text or "\n")
        case {"since": str(query)}:
            result = _with_what_if(draft, query)
        case {"plain": True}:
            result = draft.as_file.changed(changes=(), vary=(), variant="", variants=(), seed=None)
        case _:
            raise LabError("The page sent an unknown edit.", "Reload the page.", USAGE)
    return result


def _with_what_if(draft: ExperimentDraft, earlier_query: str) -> ExperimentDraft:
    """Write `what-if` into a text that was edited since an earlier run, because no option shows that it is changed."""
    if not draft.source.text or valid_plan(draft) is None:
        return draft
    earlier = open_draft(parse_source(earlier_query))
    if valid_plan(earlier) is None or not (earlier.needs_what_if and draft.needs_what_if):
        return draft
    if earlier.is_changed or written_values(earlier.plan.document) != written_values(draft.plan.document):
        return draft.with_text(rewritten(draft.text, {**draft.written, WHAT_IF: True}))
    return draft


def _require_one_meaning(typed: str) -> None:
    """A comma separates values, but in `1,000` it may separate thousands."""
    if number := _GROUPED_DIGITS.search(typed):
        one, several = number[0].replace(",", ""), ", ".join(str(int(part)) for part in number[0].split(","))
        raise LabError(
            f"Is {number[0]} one value or several?", f"Write {one} for one, or {several} for several.", USAGE
        )


def _require_milliseconds(path: str, typed: str) -> None:
    """Kafka's configs take no unit, unlike the durations in the other fields."""

    def in_milliseconds(amount: re.Match[str]) -> str:
        return f"{parse_duration_us(amount[0]) / 1000:.15g}" if DURATION.fullmatch(amount[0]) else amount[0]

    if path.endswith(".ms") and (plain := _AMOUNT.sub(in_milliseconds, typed)) != typed:
        raise LabError("Kafka takes milliseconds, without a unit.", f"Write {plain}.", USAGE)


def _with_typed(draft: ExperimentDraft, path: str, index: int, typed: str) -> ExperimentDraft:
    """Replace one of a setting's values with those typed, which may be none. An index beyond the last adds them."""
    settings = {setting.path: setting for group in setting_groups(draft) for setting in group.settings}
    setting = settings.get(path)
    values = list(setting.values or [setting.default or _DEFAULT]) if setting else [_DEFAULT]
    values[index : index + 1] = map(_without_space_in_duration, split_values(typed))
    values = list(dict.fromkeys(values)) or [_DEFAULT]
    for value in values:
        try:
            read_value(value)
        except ScenarioError:
            raise LabError(f"{value} is not YAML.", "Close its brackets, or put quotes around it.", USAGE) from None
    if path in NODE_PATHS:
        values = [NodeLayout(draft).written(path, value) for value in values]
    return _with_values(draft, path, values)


def _without_space_in_duration(typed: str) -> str:
    """A table prints `20 s`, and a scenario has `20s`."""
    return joined if DURATION.fullmatch(joined := _SPACE_BEFORE_UNIT.sub("", typed)) else typed


def _with_zones(draft: ExperimentDraft, typed: str) -> ExperimentDraft:
    """Spread the nodes over a number of zones. A client that was in every zone stays in every zone."""
    layout = NodeLayout(draft)
    zones, spread = layout.in_zones(typed)
    if zones == layout.zones:
        return draft
    for path, value in written_values(draft.document).items():
        is_rack_list = path.startswith("clients/") and path.endswith("/rack") and isinstance(value, list)
        is_varied = any(path in draft.paths_of(variation.name) for variation in draft.variations)
        if is_rack_list and not is_varied and set(map(str, value)) == set(layout.zones):
            spread[path] = [one_value(zones or None)]
    for path, values in spread.items():
        draft = _with_values(draft, path, values)
    return draft


def _with_values(draft: ExperimentDraft, path: str, values: Sequence[str]) -> ExperimentDraft:
    # One variation may cover several clients, whose rows then change together.
    variations = {variation.name: variation for variation in draft.variations}
    name = next((name for name in variations if path in draft.paths_of(name)), "")
    paths = draft.paths_of(name) if name else [path]
    draft = draft.changed(changes=tuple(change for change in _whole_changes(draft) if _path(change) not in paths))
    if path in NODE_PATHS:  # their values are counts only if the form shows no racks
        values = [without_racks(draft, path, value) for value in values]
    if len(values) > 1 or is_range(values[0]):
        name = name or _short_name(draft, path)
        return _with_variations(draft, list((variations | {name: Variation(name, tuple(values))}).values()))
    written = written_values(draft.document)
    # Variants may have other values, so among them even the written value is a change.
    differing = [path for path in paths if draft.source.variants or one_value(written.get(path)) != values[0]]
    draft = draft.changed(changes=(*draft.source.changes, *(f"{path}={values[0]}" for path in differing)))
    return _with_variations(draft, [variation for variation in variations.values() if variation.name != name])


def _with_fault(draft: ExperimentDraft, verb: str, target: str) -> ExperimentDraft:
    step = new_step(draft.plan, verb, target, _taken_ids(draft, "steps"))
    return draft.changed(changes=(*draft.source.changes, f"steps/{step['id']}={one_value(step)}"))


def _with_service(draft: ExperimentDraft, source: str, target: str) -> ExperimentDraft:
    if source not in draft.plan.scenario.cluster.topics:
        raise LabError(f"The topic {source} is gone.", "Choose another one.", USAGE)
    added = service_changes(draft.document, NodeLayout(draft), source, target)
    return draft.changed(changes=(*_whole_changes(draft), *added))


def _with_failures(draft: ExperimentDraft, *, is_wanted: bool) -> ExperimentDraft:
    """Add or remove the standard failures. They run with all of the scenario's own variants."""
    unset = draft.changed(changes=tuple(filterfalse(sets_failures, draft.source.changes)))
    edited = _with_some_failures(without_chosen_variant(unset)) if is_wanted else _without_failures(unset)
    has_default_seeds = edited.source.seeds in (1, FAILURE_SEEDS)
    return edited.changed(seeds=None) if has_default_seeds else edited


def _with_some_failures(draft: ExperimentDraft) -> ExperimentDraft:
    """Keep the failures that the file has, or else add all."""
    return draft if FAILURES in draft.written else draft.changed(changes=(*draft.source.changes, f"{FAILURES}=all"))


def _without_failures(draft: ExperimentDraft) -> ExperimentDraft:
    removal = f"{FAILURES}={_DEFAULT}"
    return draft.changed(changes=(*draft.source.changes, removal)) if FAILURES in draft.written else draft


def _with_check(draft: ExperimentDraft, check: Document) -> ExperimentDraft:
    check = check | {"id": free_id(check["id"], _taken_ids(draft, "expect"))}
    return draft.changed(changes=(*draft.source.changes, f"expect/{check['id']}={one_value(check)}"))


def _taken_ids(draft: ExperimentDraft, section: str) -> set[str]:
    """With the ID of a variant's step or check, a new one would replace it once the variant runs."""
    documents = [draft.written, draft.document, *(variant.patch for variant in draft.plan.scenario.variants.values())]
    return {str(item["id"]) for document in documents for item in items_of(document, section).values()}


def _with_check_field(draft: ExperimentDraft, path: str, typed: str) -> ExperimentDraft:
    owner, _, key = path.rpartition("/")
    draft = draft.changed(changes=tuple(change for change in _whole_changes(draft) if _path(change) != path))
    check = items_of(draft.document, "expect").get(owner, {})
    if key not in check_limits(check):
        raise LabError("The check has changed.", "Press Escape, and edit it again.", USAGE)
    if "," in typed or is_range(typed):
        raise LabError("A check has one limit.", "Write one value, such as 5s or 1000.", USAGE)
    if typed.startswith("-"):
        raise LabError("A limit cannot be negative.", "Write one such as 5s or 1000.", USAGE)
    value = with_limit(check, key, _without_space_in_duration(typed))
    if value == check[key] and not draft.source.variants:
        return draft
    return draft.changed(changes=(*draft.source.changes, f"{path}={one_value(value)}"))


def _without_item(draft: ExperimentDraft, path: str) -> ExperimentDraft:
    """Remove a step, check, client or topic, with its changes. What refers to it stays, as a mistake."""

    def is_outside(other: str) -> bool:
        return not f"{other}/".startswith(f"{path}/")

    variations = [variation for variation in draft.variations if any(map(is_outside, draft.paths_of(variation.name)))]
    changes = tuple(change for change in _whole_changes(draft) if is_outside(_path(change)))
    draft = _with_variations(draft, variations).changed(changes=changes)
    is_written = any(group.path == path for group in setting_groups(draft))
    return draft.changed(changes=(*changes, f"{path}={_DEFAULT}")) if is_written else draft


def without_chosen_variant(draft: ExperimentDraft) -> ExperimentDraft:
    """Return a draft for all variants. Changes to steps and checks that they do not share move into the text.

    As options, those would apply to the other variants too, which lack the items or use their IDs for others.
    """
    unshared, changes = _unshared_items(draft), _whole_changes(draft)
    own = tuple(change for change in changes if "/".join(_path(change).split("/")[:2]) in unshared)
    if own and not draft.source.variants:
        changed, name = draft.changed(changes=own).document, draft.source.variant
        patch = {section: changed.get(section, []) for section in (_path(change).split("/")[0] for change in own)}
        document = patched(draft.written, {"variants": {name: {"patch": patch}}} if name else patch)
        others = tuple(change for change in changes if change not in own)
        draft = draft.with_text(rewritten(draft.text, document)).changed(changes=others)
    return draft.changed(variant="", variants=())


def _unshared_items(draft: ExperimentDraft) -> set[str]:
    """Return the paths of the draft's steps and checks that some variant lacks, or has in another form."""

    def items(variant: str) -> dict[str, Document]:
        document = draft.changed(variant=variant, changes=tuple(filter(sets_failures, draft.source.changes))).document
        return items_of(document, "steps") | items_of(document, "expect")

    if draft.tries_failures:  # its cases keep all of them
        return set()
    of_each = [items(name) for name in ("", *draft.written.get("variants", ()))]
    return {path for path, item in items(draft.source.variant).items() if any(own.get(path) != item for own in of_each)}


def _with_tuned(draft: ExperimentDraft, settings: tuple[str, ...]) -> ExperimentDraft:
    """Apply the answer of `tune` to all variants, in place of the varied values among which it chose."""
    draft = without_chosen_variant(draft).changed(vary=())
    tuned = {path for setting in settings for path in draft.paths_of(_path(setting))}
    kept = (change for change in _whole_changes(draft) if _path(change) not in tuned)
    draft = draft.changed(changes=(*kept, *settings))
    names = ("", *draft.written.get("variants", ()))
    draft = _with_variants(draft, names) if len(names) > 1 else draft
    is_table = draft.source.is_sweep or draft.tries_failures
    return draft if is_table else draft.changed(seeds=1)  # only a table compares it with the earlier settings


def _with_variants(draft: ExperimentDraft, names: tuple[str, ...]) -> ExperimentDraft:
    whole = draft.changed(variant="", variants=())
    if len(names) > 1:
        return whole if whole.tries_failures else whole.changed(variants=names)
    return whole.changed(variant=names[0])


def _with_variations(draft: ExperimentDraft, variations: Sequence[Variation]) -> ExperimentDraft:
    def quoted(value: str) -> str:
        return value if split_values(value) == (value,) else one_value(value)

    return draft.changed(
        vary=tuple(f"{variation.name}={','.join(map(quoted, variation.values))}" for variation in variations)
    )


def _with_names_kept(before: ExperimentDraft, after: ExperimentDraft) -> ExperimentDraft:
    """Write out a short name whose meaning the edit would change, as a second slow link does to `latency`."""
    variations = []
    for variation in after.variations:
        paths = before.paths_of(variation.name)
        is_changed = variation in before.variations and len(paths) == 1 and not after.means(variation.name, paths[0])
        variations.append(Variation(paths[0], variation.values) if is_changed else variation)
    return _with_variations(after, variations)


def _with_valid_base(draft: ExperimentDraft) -> ExperimentDraft:
    """Write the first of the varied values into the scenario, if only the values that they hide are invalid.

    `run` validates a scenario before it varies it. Two brokers would be too few for a written replication factor of 3,
    although the column shows 1 and 2.
    """
    if not draft.source.vary or valid_plan(draft) is not None:
        return draft
    firsts = [f"{variation.name}={variation.stated_values[0]}" for variation in draft.variations]
    first = draft.changed(changes=(*draft.source.changes, *firsts))
    return first.as_file if valid_plan(first) is not None and not first.as_file.source.changes else draft


def _short_name(draft: ExperimentDraft, path: str) -> str:
    """Return the shortest name of a setting. Those of steps stay whole, so that a heading names the step."""
    parts = path.replace("/config/", "/").split("/")
    names = () if parts[0] == "steps" else (parts[-1], "/".join(parts[-2:]))
    return next((name for name in names if draft.means(name, path)), path)


def _whole_changes(draft: ExperimentDraft) -> list[str]:
    """Return the changes with whole paths, which keep their meaning when another change is removed."""
    changes = []
    for index, change in enumerate(draft.source.changes):
        name, _, value = change.partition("=")
        paths = draft.changed(changes=draft.source.changes[:index]).paths_of(name)
        changes += [f"{path}={value}" for path in paths or [name]]
    return changes


def _path(change: str) -> str:
    return change.partition("=")[0]
