"""Writes values and changes as YAML. A change leaves the rest of a user's text, with its comments, as it is."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

from fencepost.scenario import Document, ScenarioError, read_document
from fencepost.scenario.language.default_ids import default_id
from fencepost.scenario.language.document import read_mapping, read_value
from fencepost.scenario.study.variations import parse_variation

_VERSION_KEY = re.compile(r"""(?:^|[{,])[ \t]*["']?lab["']?\s*:\s*["']?v\d""", re.MULTILINE)

_Replacement = tuple[int, int, str]


def is_scenario(text: str) -> bool:
    """Whether a text is meant as a scenario, even if it is not valid YAML."""
    return _VERSION_KEY.search(text) is not None


def split_values(text: str) -> tuple[str, ...]:
    """Split a list of values as `--vary` does."""
    return tuple(filter(None, parse_variation(f"={text}").values))


def one_value(value: Any) -> str:
    """Return a value as `--set` and `--vary` read it."""
    if not isinstance(value, str):
        return _flow(value)
    with suppress(ScenarioError):
        if read_value(value) == value and split_values(value) == (value,):
            return value
    return json.dumps(value, ensure_ascii=False)


def dumped(document: Document) -> str:
    """Return a document as a file."""
    text: str = yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=120, default_flow_style=None)
    return text


def rewritten(text: str, document: Document) -> str:
    """Return the text of a scenario, changed as little as possible so that it reads as `document`."""
    text = text if text.endswith("\n") else f"{text}\n"
    with suppress(ScenarioError, yaml.YAMLError):
        written, root = read_mapping(text, ""), yaml.compose(text, yaml.SafeLoader)
        assert root is not None, "the text has a mapping"
        replacements = _replacements(text, root, written, document, "")
        changed = text
        for start, end, new in reversed(list(replacements)):
            changed = changed[:start] + new + changed[end:]
        if read_document(changed) == document:
            return changed
    # With aliases, for example, one place in the text stands for several values.
    comments = [f"{line.strip()}\n" for line in text.splitlines() if line.lstrip().startswith("#")]
    return "".join(comments) + dumped(document)


def _flow(value: Any) -> str:
    text: str = yaml.safe_dump([value], sort_keys=False, allow_unicode=True, default_flow_style=True, width=2**30)
    return text.strip()[1:-1]


def _replacements(text: str, node: yaml.Node, old: Any, new: Any, name: str) -> Iterator[_Replacement]:
    """Yield the changes to a node in the order of the text. A block changes line by line, and anything else whole."""
    if old == new:
        return
    is_block = isinstance(node, yaml.CollectionNode) and not node.flow_style
    if not (is_block and new and type(old) is type(new)):
        yield node.start_mark.index, _end(node), _flow(new)
        return
    is_list = isinstance(node, yaml.SequenceNode)
    if is_list:
        old, new = _by_id(old, name), _by_id(new, name)
        entries = [(key, item, item) for key, item in zip(old, node.value, strict=False)]
    else:
        entries = [(key.value, key, value) for key, value in node.value]
    for key, first, value in entries:
        if key in new and key in old:
            yield from _replacements(text, value, old[key], new[key], key)
        elif key in old or key in new:
            yield text.rfind("\n", 0, first.start_mark.index) + 1, _next_line(text, value), ""
    end = _next_line(text, node)
    for key in new:
        if key not in old:
            entry = f"- {_flow(new[key])}\n" if is_list else _entry(key, new[key])
            yield end, end, "".join(" " * node.start_mark.column + line for line in entry.splitlines(keepends=True))


def _entry(key: str, value: Any) -> str:
    if key == "steps" and isinstance(value, list) and value:
        return "steps:\n" + "".join(f"  - {_flow(step)}\n" for step in value)
    return f"{_flow(key)}: {_flow(value)}\n"


def _by_id(items: list[Any], section: str) -> dict[str, Any]:
    return {
        str(item["id"]) if isinstance(item, dict) and "id" in item else default_id(section, index): item
        for index, item in enumerate(items)
    }


def _end(node: yaml.Node) -> int:
    """A block's own end mark is at the next key, after that key's comments."""
    while isinstance(node, yaml.CollectionNode) and not node.flow_style:
        node = node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1]
    return int(node.end_mark.index)


def _next_line(text: str, node: yaml.Node) -> int:
    return text.index("\n", _end(node) - 1) + 1
