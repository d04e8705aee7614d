"""The IDs of steps and checks that state none: `step-1`, `check-2`, by their position in the list."""

from __future__ import annotations

from typing import Any

_PREFIXES = {"steps": "step", "expect": "check"}


def default_id(section: str, index: int) -> str:
    """Return the name of a list's item that has no ID. Items of other lists go by their index."""
    return f"{_PREFIXES[section]}-{index + 1}" if section in _PREFIXES else str(index)


def with_default_ids(document: dict[str, Any]) -> dict[str, Any]:
    """Return the document with an ID in each step and check. Malformed parts are left for the schema to report."""
    sections = [section for section in _PREFIXES if isinstance(document.get(section), list)]
    return document | {section: _with_ids(section, document[section]) for section in sections}


def _with_ids(section: str, items: list[Any]) -> list[Any]:
    stated = [item.get("id") for item in items if isinstance(item, dict)]
    named = list(items)
    for index, item in enumerate(items):
        if isinstance(item, dict) and "id" not in item:
            name = default_id(section, index)
            while name in stated:  # a saved scenario states such IDs, and the user may insert a step into it
                name += "b"
            named[index] = {"id": name, **item}
    return named
