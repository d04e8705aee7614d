"""Access to YAML documents whose structure has not been validated."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import yaml

from fencepost.tools.errors import usage


@dataclass(frozen=True)
class Replacement:
    """A value that replaces the one in an earlier Compose file instead of merging with it. None removes that value."""

    value: object


class _TagTolerantLoader(yaml.SafeLoader):
    """Reads Compose's `!reset` and `!override`, and ignores other application tags."""


def _untagged(loader: yaml.SafeLoader, _: str, node: yaml.Node) -> object:
    if isinstance(node, yaml.MappingNode):
        return loader.construct_mapping(node, deep=True)
    return loader.construct_sequence(node, deep=True) if isinstance(node, yaml.SequenceNode) else node.value


yaml.add_multi_constructor("!", _untagged, _TagTolerantLoader)
yaml.add_constructor("!reset", lambda loader, node: Replacement(None), _TagTolerantLoader)
yaml.add_constructor("!override", lambda loader, node: Replacement(_untagged(loader, "", node)), _TagTolerantLoader)


def load_documents(text: str, source: str) -> list[Any]:
    """Parse YAML or JSON. Raises LabError without quoting the text, which may hold a secret."""
    try:
        return list(yaml.load_all(text.replace("\t", " ") if text.lstrip()[:1] == "{" else text, _TagTolerantLoader))
    except (yaml.YAMLError, RecursionError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        where = source if mark is None else f"{source}, line {mark.line + 1},"
        raise usage(f"{where} is not valid YAML.", "Fix the syntax. If it is a template, render it first.") from None


def mapping(value: object, *path: str) -> dict[str, Any]:
    """Return the mapping at a path, or an empty one."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return {str(key): each for key, each in value.items()} if isinstance(value, dict) else {}


def sequence(value: object) -> list[Any]:
    """Return a list, treating a single value as a list of one."""
    return value if isinstance(value, list) else [] if value is None else [value]


def config_text(value: object) -> str:
    """Format a YAML value as it would appear in a properties file."""
    scalars = (each for each in sequence(value) if not isinstance(each, list | dict))
    return ",".join(str(each).lower() if isinstance(each, bool) else str(each) for each in scalars)


def count(value: object, what: str, most: int = 1000) -> int:
    """Return a whole number. Raises LabError."""
    text = config_text(value)
    if not text.isdecimal() or int(text) > most:
        raise usage(f"{what} must be a whole number up to {most:,}.", "If the file is a template, render it first.")
    return int(text)
