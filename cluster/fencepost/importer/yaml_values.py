"""Access to YAML documents whose structure has not been validated."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import yaml

from fencepost.importer.limits import EXPANDED_BYTES_MAX, YAML_BYTES_MAX, too_large
from fencepost.lab.yaml_size import expanded_bytes
from fencepost.tools.errors import usage


@dataclass(frozen=True)
class Replacement:
    """A value that replaces the one in an earlier Compose file instead of merging with it. None removes that value."""

    value: object


class _RepeatedKeyError(yaml.MarkedYAMLError):
    """Files that were joined without `---` form one document, in which the last of them would replace the others."""


class _TagTolerantLoader(yaml.SafeLoader):
    """Reads Compose's `!reset` and `!override`, and ignores other application tags."""

    def construct_document(self, node: yaml.Node) -> Any:
        check_aliases(node)
        seen = set()
        for key, _ in node.value if isinstance(node, yaml.MappingNode) else ():
            if isinstance(key, yaml.ScalarNode) and key.value != "<<":
                if key.value in seen:
                    raise _RepeatedKeyError(problem_mark=key.start_mark)
                seen.add(key.value)
        return super().construct_document(node)


def check_aliases(document: yaml.Node) -> None:
    """Raise LabError if aliases make a document too large. One that contains itself raises RecursionError."""
    if expanded_bytes(document) > EXPANDED_BYTES_MAX:
        raise too_large("YAML's aliases expand it to", EXPANDED_BYTES_MAX >> 20, "MiB", "Check its anchors.")


def _untagged(loader: yaml.SafeLoader, _: str, node: yaml.Node) -> object:
    if isinstance(node, yaml.MappingNode):
        return loader.construct_mapping(node, deep=True)
    return loader.construct_sequence(node, deep=True) if isinstance(node, yaml.SequenceNode) else node.value


yaml.add_multi_constructor("!", _untagged, _TagTolerantLoader)
yaml.add_constructor("!reset", lambda loader, node: Replacement(None), _TagTolerantLoader)
yaml.add_constructor("!override", lambda loader, node: Replacement(_untagged(loader, "", node)), _TagTolerantLoader)


def load_documents(text: str, source: str) -> list[Any]:
    """Parse YAML or JSON. Raises LabError without quoting the text, which may hold a secret."""
    is_like_json = text.lstrip()[:1] == "{"
    if is_like_json:
        with suppress(ValueError, RecursionError):  # YAML's parser is slower, but accepts more and locates errors
            return [json.loads(text)]
    if len(text) > YAML_BYTES_MAX:
        raise too_large(f"{source} has", YAML_BYTES_MAX >> 20, "MiB of YAML", "Give it as JSON: kubectl get -o json")
    try:
        return list(yaml.load_all(text.replace("\t", " ") if is_like_json else text, _TagTolerantLoader))
    except (yaml.YAMLError, RecursionError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        where = source if mark is None else f"{source}, line {mark.line + 1},"
        if isinstance(error, _RepeatedKeyError):
            remedy = "Separate documents with a line of ---, or give each file on its own."
            raise usage(f"{where} repeats a top-level key.", remedy) from None
        raise usage(f"{where} is not valid YAML.", "Fix the syntax. If it is a template, render it first.") from None


def mapping(value: object, *path: str) -> dict[str, Any]:
    """Return the mapping at a path, or an empty one."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return {str(key): child for key, child in value.items()} if isinstance(value, dict) else {}


def sequence(value: object) -> list[Any]:
    """Return a list, treating a single value as a list of one."""
    return value if isinstance(value, list) else [] if value is None else [value]


def config_text(value: object) -> str:
    """Format a YAML value as it would appear in a properties file."""
    scalars = (element for element in sequence(value) if not isinstance(element, list | dict))
    return ",".join(str(scalar).lower() if isinstance(scalar, bool) else str(scalar) for scalar in scalars)


def config_map(value: object, what: str) -> dict[str, str]:
    """Return Kafka configs that are written as a mapping. Raises LabError for another form, instead of losing them."""
    if value and not isinstance(value, dict):
        raise usage(f"{what} is not a mapping.", "Write each config as name: value.")
    return {name: config_text(entry) for name, entry in mapping(value).items() if entry is not None}


def count(value: object, what: str, most: int = 1000) -> int:
    """Return a whole number. Raises LabError."""
    text = config_text(value)
    if not text.isdecimal() or len(text) > 20 or int(text) > most:
        raise usage(f"{what} must be a whole number up to {most:,}.", "If the file is a template, render it first.")
    return int(text)
