"""Lists a draft's settings by their owner. It reads the document, so that an invalid value can be corrected there."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.fault_catalogue import kind_of
from fencepost.scenario import Document, Plan, ScenarioError
from fencepost.scenario.language.keys.failures import FAILURES, as_mapping
from fencepost.scenario.language.keys.lesson import FIX_VARIANT
from fencepost.ui.experiment.checks import check_limits, check_title
from fencepost.ui.experiment.draft import ExperimentDraft
from fencepost.ui.experiment.faults import action_of, step_title
from fencepost.ui.experiment.nodes import BROKERS, CONTROLLERS, NODE_PATHS, ZONES, NodeLayout
from fencepost.ui.experiment.scenario_text import one_value
from fencepost.ui.experiment.settings import help_for, known_settings, setting_warnings

_COMPARED_PLANS_MAX = 20
_CLIENT_TITLES = {"produce": "Producer", "consume": "Consumer", "transact": "Processor"}
_CLIENT_WIRING = (*_CLIENT_TITLES, "to", "group", "share-group")
_REPAIRS = ("heal", "start", "restart", "resume")
_OTHER_TRIGGERS = ("after", "every", "when")
_STEP_DETAILS = ("as", "note", "optional", "timeout", "direction", "apis")


@dataclass(frozen=True, slots=True)
class FormRow:
    """One row. It has no `values` while it is at its default. The search finds those that are not shown."""

    path: str
    label: str
    values: tuple[str, ...]
    default: str
    placeholder: str
    help: str
    is_shown: bool
    warning: str = ""
    """Why a value that is valid does not do what it says."""


@dataclass(frozen=True, slots=True)
class SettingGroup:
    """The cluster, a topic, a client, a step, a check, or the run itself, whose `path` is empty."""

    path: str
    title: str
    settings: list[FormRow] = field(default_factory=list)


def failures_title(draft: ExperimentDraft) -> str:
    """Return the column's words for the standard failures, or an empty string if the draft has none."""
    if not draft.tries_failures:
        return ""
    kinds = as_mapping(draft.document[FAILURES]).get("kinds", "all")
    return "All standard failures" if kinds == "all" else f"Standard failures: {one_value(kinds).strip('[]')}"


def valid_plan(draft: ExperimentDraft) -> Plan | None:
    """Return the plan of the draft's document, or None while that is invalid."""
    with suppress(ScenarioError):
        return draft.changed(variants=()).plan if draft.source.variants else draft.plan
    return None


def written_values(document: Document) -> dict[str, Any]:
    """Return the settings that a document states, by path."""
    sections = ("cluster", "clients", "duration", "step-jitter", "measure")
    values = dict(_leaves({key: document[key] for key in sections if key in document}, ""))
    for path, step in items_of(document, "steps").items():
        values |= {f"{path}/{key}": value for key, value in step.items() if key != "id"}
    return values


def items_of(document: Document, section: str) -> dict[str, Document]:
    """Return the steps or the checks, by path."""
    items = document.get(section)
    listed = items if isinstance(items, list) else []
    return {f"{section}/{item['id']}": item for item in listed if isinstance(item, dict) and "id" in item}


def setting_groups(draft: ExperimentDraft) -> list[SettingGroup]:
    """Return the groups in the order of the column. Raises ScenarioError if the text cannot be read."""
    document, plan = draft.document, valid_plan(draft)
    written = written_values(document)
    varied = {path: variation.values for variation in draft.variations for path in draft.paths_of(variation.name)}
    defaults = _settings_before_changes(draft) if plan is None else _common_defaults(draft, plan)
    groups = {group.path: group for group in _owners(document, plan)}
    shown = {path for path, value in written.items() if _is_prominent(path, value)}
    shown |= {*NODE_PATHS, ZONES, "duration"}
    shown |= {path for path in defaults if path.endswith(("/commit", "/committed", "/library"))}
    steps = items_of(document, "steps")
    for path, step in steps.items():
        kind = kind_of(action_of(step))
        defaults |= {f"{path}/{option}": "" for option in kind.options}
        shown.discard(f"{path}/{action_of(step)}")
        if not action_of(step):  # it only waits, or has a note
            shown -= {f"{path}/after", f"{path}/when"}
        if step.keys().isdisjoint(_OTHER_TRIGGERS):
            shown.add(f"{path}/at")
        if kind.is_lasting:
            shown.add(f"{path}/for")
    shown |= varied.keys() | (_paths_of_fix(draft) & {*written, *defaults})
    # A value that was cleared keeps its field and its position, unless its step is gone.
    earlier = [
        path
        for path in written_values(draft.changed(changes=()).document)
        if not path.startswith("steps/") or path.rpartition("/")[0] in steps
    ]
    shown |= {*earlier, *written} & set(draft.changed_paths)
    rows = dict.fromkeys([*written, *sorted(shown), *defaults])
    warnings = {} if plan is None else setting_warnings(plan, draft.changed_paths)
    has_repair = any(action_of(step) in _REPAIRS for step in steps.values())
    without_duration = "until undone" if has_repair else "to the end"
    layout = NodeLayout(draft)
    written[ZONES] = len(layout.zones)
    changed = set(draft.changed_paths)
    warnings |= layout.rack_warnings({path: written[path] for path in written if changed & {path, *NODE_PATHS}})
    for path in dict.fromkeys([BROKERS, CONTROLLERS, ZONES, *filter(rows.__contains__, earlier), *rows]):
        owner = path.rpartition("/")[0]
        while owner not in groups:
            owner = owner.rpartition("/")[0]
        label = path.removeprefix(f"{owner}/").removeprefix("config/").replace("/", " ").replace("-", " ")
        values = varied.get(path, (one_value(written[path]),) if path in written else ())
        if path in NODE_PATHS:
            values = tuple(layout.shown(path, value) for value in values)
        default = "" if path in written else defaults.get(path, "")
        placeholder = {"for": without_duration, "at": "when?"}.get(label, default or "default")
        meaning, warning = help_for(path, plan), warnings.get(path, "")
        setting = FormRow(path, label, values, default, placeholder, meaning, path in shown, warning)
        groups[owner].settings.append(setting)
    limit_help = "The check's limit. A time needs a unit, as in 5s or 200ms."
    for path, check in items_of(document, "expect").items():
        groups[path].settings.extend(
            FormRow(f"{path}/{key}", "limit", (limit,), "", "?", limit_help, True)
            for key, limit in check_limits(check).items()
        )
    return list(groups.values())


def _paths_of_fix(draft: ExperimentDraft) -> set[str]:
    """Return the settings that an incident's fix changes."""
    fix = _mapping(_mapping(draft.written.get("variants")).get(FIX_VARIANT))
    return {path for path, _ in _leaves(_mapping(fix.get("patch")), "")}


def _settings_before_changes(draft: ExperimentDraft) -> dict[str, str]:
    """While a change is invalid, the settings keep their fields, but their defaults are not known."""
    plan = valid_plan(draft.changed(changes=()))
    return {} if plan is None else dict.fromkeys(known_settings(plan), "")


def _common_defaults(draft: ExperimentDraft, plan: Plan) -> dict[str, str]:
    """A default is not shown if it depends on a variant or a varied value, such as the release."""
    defaults, changes = known_settings(plan), draft.source.changes
    others = [draft.changed(variant=name, variants=()) for name in draft.source.variants]
    others += [
        draft.changed(changes=(*changes, f"{variation.name}={text}"))
        for variation in draft.variations
        for text in variation.stated_values
    ]
    if len(others) > _COMPARED_PLANS_MAX:
        return dict.fromkeys(defaults, "")
    for other in map(known_settings, filter(None, map(valid_plan, others))):
        defaults = {path: value if other.get(path) == value else "" for path, value in defaults.items()}
    return defaults


def _owners(document: Document, plan: Plan | None) -> Iterator[SettingGroup]:
    yield SettingGroup("cluster", "Cluster")
    for name in _mapping(_mapping(document.get("cluster")).get("topics")):
        yield SettingGroup(f"cluster/topics/{name}", f"Topic {name}")
    for name, client in _mapping(document.get("clients")).items():
        role = next((title for key, title in _CLIENT_TITLES.items() if key in _mapping(client)), "Client")
        keys = _mapping(client)
        is_service = "consume" in keys and "to" in keys
        title = f"Service {name}: {one_value(keys['consume'])} → {keys['to']}" if is_service else f"{role} {name}"
        yield SettingGroup(f"clients/{name}", title)
    for path, step in items_of(document, "steps").items():
        yield SettingGroup(path, step_title(step, plan))
    for path, check in items_of(document, "expect").items():
        yield SettingGroup(path, check_title(check, document))
    yield SettingGroup("", "Run")


def _is_prominent(path: str, value: Any) -> bool:
    match path.split("/"):
        case ["clients", _, key] if key in _CLIENT_WIRING:
            return False
        case ["steps", _, key]:
            return key not in _STEP_DETAILS
    is_nested = isinstance(value, list) and any(isinstance(item, list | dict) for item in value)
    return not is_nested and path != "step-jitter"


def _mapping(value: Any) -> Document:
    return value if isinstance(value, dict) else {}


def _leaves(mapping: Document, prefix: str) -> Iterator[tuple[str, Any]]:
    for key, value in mapping.items():
        if isinstance(value, dict):
            yield from _leaves(value, f"{prefix}{key}/")
        else:
            yield f"{prefix}{key}", value
