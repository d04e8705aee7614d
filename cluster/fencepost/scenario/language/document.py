"""Reads, patches and overrides a scenario's YAML, and maps paths to line numbers.

The loader avoids the implicit conversions of YAML 1.1. Patches follow RFC 7396, but address list items by their `id`.
"""

from __future__ import annotations

import copy
import json
import re
from collections.abc import Callable, Iterator, Sequence
from difflib import get_close_matches
from functools import lru_cache
from typing import Any

import yaml

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.default_ids import default_id, with_default_ids
from fencepost.scenario.language.keys.config_from import CLIENT_FILES

Document = dict[str, Any]

NESTING_MAX = 64
"""The maximum nesting depth of a document."""

NODES_MAX = 100_000
"""The maximum number of scalars, lists and mappings in a document, with aliases expanded."""

_ITEM_KINDS = (
    *BY_VERB, "heal", "reconfigure", "scale", "when", "always", "never", "sometimes", "eventually", "finally",
)  # fmt: skip
"""A complete step or check has one of these keys."""

_HIDDEN = re.compile("[\u00a0\u2000-\u200f\u202f\u2060\u3000\ufeff]")
"""Invisible characters that YAML does not treat as spaces."""

_SCENARIO_KEY = re.compile(r"""^["']?(lab|cluster)["']?[ \t]*:""", re.MULTILINE)
_DEPLOYMENT_KEY = re.compile(r"^(services|apiVersion)[ \t]*:", re.MULTILINE)
"""Found in the text, because a manifest may have several documents, which a scenario's parser rejects."""

_TOO_MUCH = f"the document expands to more than {NODES_MAX} values"


class _Yaml12Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]  # the browser has no libyaml
    """A loader with YAML 1.2's plain scalars: `on`, `no`, `1:30`, `010` and `4.10` stay strings."""

    def construct_object(self, node: yaml.Node, deep: bool = False) -> Any:
        """Give a line to the plain errors that PyYAML raises for a value such as `!!int x`."""
        try:
            return super().construct_object(node, deep)
        except (ValueError, LookupError, AttributeError):
            problem = f"the value is not a valid {node.tag.rpartition(':')[2]}"
            raise yaml.MarkedYAMLError(problem=problem, problem_mark=node.start_mark) from None


_Yaml12Loader.yaml_implicit_resolvers = {}
_Yaml12Loader.add_implicit_resolver("tag:yaml.org,2002:bool", re.compile(r"^(?:true|false)$"), list("tf"))
_Yaml12Loader.add_implicit_resolver("tag:yaml.org,2002:int", re.compile(r"^-?(?:0|[1-9][0-9]*)$"), list("-0123456789"))
_Yaml12Loader.add_implicit_resolver("tag:yaml.org,2002:null", re.compile(r"^(?:~|null|)$"), ["~", "n", ""])
_Yaml12Loader.add_implicit_resolver("tag:yaml.org,2002:merge", re.compile(r"^<<$"), ["<"])


def _composed(text: str) -> yaml.Node | None:
    """Parse YAML text into nodes. Raises ScenarioError if it is invalid or too large."""
    try:
        _check_size(text)
        node = yaml.compose(text, Loader=_Yaml12Loader)
    except yaml.YAMLError as error:
        raise _not_yaml(error, text) from None
    if node is not None:
        _count(node, {})
    return node


def _check_size(text: str) -> None:
    """Reject a document that is too deep or too large, before anything traverses it."""
    depth = 0
    for number, event in enumerate(yaml.parse(text, Loader=_Yaml12Loader)):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
        if depth > NESTING_MAX or number > 2 * NODES_MAX:  # a list and a mapping have two events
            many = f"this is nested more than {NESTING_MAX} deep" if depth > NESTING_MAX else _TOO_MUCH
            raise ScenarioError([many]) if event.start_mark is None else _error_at(event.start_mark.line, many)


def _count(node: yaml.Node, counts: dict[int, int]) -> int:
    """Count the nodes with aliases expanded. Raises ScenarioError for too many nodes or for invalid keys."""
    if isinstance(node, yaml.ScalarNode):
        return 1
    if id(node) in counts:
        if not counts[id(node)]:
            raise _error_at(node.start_mark.line, "an alias refers to a value that contains it")
        return counts[id(node)]
    counts[id(node)] = 0  # marks the node as in progress, to detect cycles
    parts = node.value
    if isinstance(node, yaml.MappingNode):
        _check_keys(node)
        parts = [value for _, value in node.value]
    count = 1 + len(parts) + sum(_count(part, counts) for part in parts)
    if count > NODES_MAX:
        raise _error_at(node.start_mark.line, _TOO_MUCH)
    counts[id(node)] = count
    return count


def _check_keys(node: yaml.MappingNode) -> None:
    seen = set()
    for key, _ in node.value:
        if key.tag not in ("tag:yaml.org,2002:str", "tag:yaml.org,2002:merge"):
            shown = key.value if isinstance(key, yaml.ScalarNode) else "of this mapping"
            raise _error_at(key.start_mark.line, f"the key {shown} must be a string")
        if key.value in seen:
            raise _error_at(key.start_mark.line, f"the key {key.value!r} appears twice")
        seen.add(key.value)


def _error_at(line_index: int, problem: str) -> ScenarioError:
    return ScenarioError([f"line {line_index + 1}: {problem}"], line=line_index + 1)


def _constructed(text: str) -> Any:
    """Return the value of a YAML text. Explicit keys override those merged by `<<`. Raises ScenarioError."""
    node = _composed(text)
    loader = _Yaml12Loader("")
    try:
        return None if node is None else loader.construct_document(node)
    except yaml.YAMLError as error:
        raise _not_yaml(error, text) from None


def read_document(text: str) -> Document:
    """Read a scenario. Top-level keys with a null value are dropped, and each step and check gets an ID.

    A null `failures` stays, and is rejected later: the run would pass without having tried anything.
    Raises ScenarioError if the text is not a mapping, or is invalid YAML (with the line number).
    """
    if not _SCENARIO_KEY.search(text) and (key := _DEPLOYMENT_KEY.search(text)):
        kind = "a Compose file" if key[1] == "services" else "a Kubernetes manifest"
        raise ScenarioError([f"this is {kind}, not a scenario. Convert it: fencepost import FILE > dev.yaml"])
    return with_default_ids(read_mapping(text, "a scenario is a mapping that begins with lab: v2", kept="failures"))


def read_mapping(text: str, otherwise: str, kept: str = "") -> Document:
    """Read a YAML mapping and drop its top-level keys with a null value, except the key `kept`.

    Raises ScenarioError with the message `otherwise` if the text is not a mapping.
    """
    document = _constructed(text)
    if not isinstance(document, dict):
        raise ScenarioError([otherwise])
    return {key: value for key, value in document.items() if value is not None or key == kept}


def _not_yaml(error: yaml.YAMLError, text: str) -> ScenarioError:
    """Describe a syntax error on one line."""
    mark = getattr(error, "problem_mark", None)
    if mark is None:
        return ScenarioError([f"this is not YAML: {error}"])
    line = mark.line + 1
    problem = f"this is not YAML: line {line}, column {mark.column + 1}: {getattr(error, 'problem', error)}"
    return ScenarioError([problem + _invisible_cause(text.split("\n")[:line])], line=line)


def _invisible_cause(lines: Sequence[str]) -> str:
    """Return a clause about the first tab or hidden character that may have caused a syntax error."""
    for number, line in enumerate(lines, 1):
        if line[: len(line) - len(line.lstrip())].count("\t"):
            return f"; line {number} begins with a tab, but YAML requires spaces"
        hidden = _HIDDEN.search(line)
        if hidden is not None:
            return f"; line {number} contains an invisible character (U+{ord(hidden[0]):04X}); retype it"
    return ""


def locate(text: str, path: Sequence[str]) -> tuple[int, int | None]:
    """Return how many parts of a path exist in a YAML text, and the 1-based line number of the last of them.

    List items are addressed by `id` or by index.
    """
    node = _cached_nodes(text)
    line = None
    for depth, part in enumerate(path):
        child = _children(node, path[depth - 1] if depth else "").get(part)
        if child is None:
            return depth, line
        mark, node = child
        line = mark.line + 1
    return len(path), line


@lru_cache(maxsize=1)
def _cached_nodes(text: str) -> yaml.Node | None:
    """Return the nodes of a text: cached, because every validation error needs a line number."""
    try:
        return _composed(text)
    except ScenarioError:
        return None


@lru_cache(maxsize=64)
def _children(node: yaml.Node | None, section: str) -> dict[str, tuple[yaml.Mark, yaml.Node]]:
    """Return a node's children by name, each with its start position. Cached, like the nodes."""
    if isinstance(node, yaml.MappingNode):
        return {key.value: (key.start_mark, value) for key, value in node.value if isinstance(key, yaml.ScalarNode)}
    children: dict[str, tuple[yaml.Mark, yaml.Node]] = {}
    if isinstance(node, yaml.SequenceNode):
        for number, item in enumerate(node.value):
            parts = item.value if isinstance(item, yaml.MappingNode) else ()
            name = next((value.value for key, value in parts if key.value == "id"), default_id(section, number))
            children.setdefault(str(name), (item.start_mark, item))
            children.setdefault(str(number), (item.start_mark, item))
    return children


def read_value(text: str) -> Any:
    """Parse the value of an override as YAML: a number, a string, a list or null."""
    try:
        return _constructed(text)
    except ScenarioError as error:
        raise ScenarioError([f"{text!r}: {problem}" for problem in error.problems]) from None


def patched(document: Any, patch: Any) -> Any:
    """Apply a merge patch. Null deletes a key, and a mapping applied to a list patches the list's items by ID.

    A new ID appends a step or a check. Raises ScenarioError if the ID looks like a misspelling.
    """
    if isinstance(document, dict) and isinstance(patch, dict):
        document = document | {key: [] for key in ("steps", "expect") if key in patch and key not in document}
        return with_default_ids(_merged(document, patch))
    return _merged(document, patch)


def _merged(document: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return copy.deepcopy(patch)
    if isinstance(document, list):
        return _patched_list(document, patch)
    result = dict(document) if isinstance(document, dict) else {}
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = _merged(result.get(key), value)
    return result


def patch_between(before: Any, after: Any) -> Any:
    """Return the merge patch that turns one value into another."""
    if not isinstance(before, dict) or not isinstance(after, dict):
        return after
    removed = dict.fromkeys(key for key in before if key not in after)
    return removed | {key: patch_between(before.get(key), after[key]) for key in after if before.get(key) != after[key]}


def told_patch(patch: Any, path: str = "") -> Iterator[str]:
    """List the changes of a patch in the syntax of `--set`. Replaced lists of steps or checks are summarized."""
    if path == CLIENT_FILES:  # the clients' own keys show what their files changed
        return
    if isinstance(patch, dict) and patch:
        for key, value in patch.items():
            yield from told_patch(value, f"{path}/{key}" if path else str(key))
    elif (
        path in ("steps", "expect")
        and isinstance(patch, list)
        and patch
        and all(isinstance(item, dict) for item in patch)
    ):
        yield f"{path}={'; '.join(map(_item_summary, patch))}"
    else:
        yield f"{path}={patch if isinstance(patch, str) else json.dumps(patch, ensure_ascii=False)}"


def _item_summary(item: Document) -> str:
    """Summarize a step or check, such as `at 5s kill b1 for 20s`."""
    shown = {key: value for key, value in item.items() if key not in ("id", "note", "as")}
    words = (f"{key} {value if isinstance(value, str) else json.dumps(value)}" for key, value in shown.items())
    return " ".join(words) or str(item.get("id", "a note"))


def patch_in_words(patch: Any) -> str:
    """Describe a patch for readers who have not seen the file: `p1: acks=1`, `crash: stop=b1`. Checks are left out."""
    return " · ".join(changes_by_owner(patch)) or ("other checks" if patch else "")


def changes_by_owner(patch: Any, earlier: Callable[[str], str] = lambda path: "") -> list[str]:
    """Describe what a patch changes in each client, topic or step. Those with the same changes share a text.

    `earlier` returns the value that a path had before, or an empty string if that is not to be shown.
    """
    changes: dict[str, dict[str, str]] = {}
    for change in told_patch(patch):
        path, _, value = change.partition("=")
        match path.split("/"):
            case ["expect", *_] | ["steps", _, "note"]:
                continue
            case ["cluster", "topics", owner, "config", name] | ["clients", owner, "config", name]:
                pass
            case ["cluster", "config" | "features", name]:
                owner = ""
            case ["cluster", "topics", owner, first, *rest] | ["clients" | "steps", owner, first, *rest]:
                name = " ".join((first, *rest))
            case [first, *rest]:
                owner, name = "", " ".join(rest or (first,))
        replaced = "" if value == "null" else earlier(path)
        changes.setdefault(owner, {})[name] = f"{value} (was {replaced})" if replaced else value
    steps = patch.get("steps") if isinstance(patch, dict) else None
    owners: dict[str, list[str]] = {}
    for owner, values in changes.items():
        owners.setdefault(_assignments(values, is_step=isinstance(steps, dict) and owner in steps), []).append(owner)
    return [f"{', '.join(names)}: {text}".removeprefix(": ") for text, names in owners.items()]


def _assignments(values: dict[str, str], *, is_step: bool) -> str:
    """Format changed keys. If a step has a new key, its removed keys are omitted, as when `stop` replaces `kill`."""
    assigned = [f"{name}={value}" for name, value in values.items() if value != "null"]
    removed = [name for name, value in values.items() if value == "null" and not (is_step and assigned)]
    if "legacy" in removed:
        removed.remove("legacy")
        assigned.append("Kafka's current behavior")
    return ", ".join([*assigned, *([f"without {' and '.join(removed)}"] if removed else [])])


def _patched_list(items: list[Any], patch: Document) -> list[Any]:
    ids = [item.get("id") if isinstance(item, dict) else None for item in items]
    known_ids = [name for name in ids if isinstance(name, str)]
    added = [_new_item(key, value, known_ids) for key, value in patch.items() if key not in known_ids]
    kept = [(item, name) for item, name in zip(items, ids, strict=True) if name not in patch or patch[name] is not None]
    return [_merged(item, patch[name]) if name in patch else item for item, name in kept] + added


def _new_item(key: str, value: Any, known_ids: Sequence[str]) -> Any:
    """Return the item to append. A misspelled id must not add a second fault where the patch meant to change one."""
    is_complete = isinstance(value, dict) and any(name in value for name in _ITEM_KINDS)
    is_explicit = isinstance(value, dict) and value.get("id") == key
    if is_explicit or (is_complete and not get_close_matches(key, known_ids)):
        return _merged({"id": key}, value)
    remedy = f" To add it, write id: {key} in it." if is_complete else ""
    raise ScenarioError([f"a patch names {key!r}, which does not exist{did_you_mean(key, known_ids)}{remedy}"])


def with_override(document: Document, assignment: str) -> Document:
    """Apply one `path/with/slashes=value` (Kafka's config names contain dots). Raises ScenarioError."""
    path, equals, value = assignment.partition("=")
    if not equals or not path.strip("/"):
        raise ScenarioError([f"--set {assignment!r}: write a path with slashes, =, and a value"])
    if path.strip("/").count("/") >= NESTING_MAX:
        raise ScenarioError([f"--set: the path is nested more than {NESTING_MAX} deep"])
    patch: Any = read_value(value)
    for part in reversed(path.strip("/").split("/")):
        patch = {part: patch}
    result: Document = patched(document, patch)
    return result
