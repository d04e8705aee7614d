"""Rewrites pydantic's errors for scenario authors, with a path such as `steps/crash/kill` and a line number."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from pydantic import ValidationError

from fencepost.lab.strict_models import UnknownKeyError
from fencepost.scenario.language.document import locate

_PLACE = re.compile(r"(?:variant (?P<variant>\S+): )?(?P<path>[A-Za-z0-9_.$/-]+): ")
_UNKNOWN_KEY = re.compile(r"unknown key '([^']+)'")

_EXPECTED_TYPES = {
    **dict.fromkeys(("int_type", "int_parsing", "int_from_float"), "a whole number"),
    "string_type": "a string",
    **dict.fromkeys(("list_type", "tuple_type"), "a list, such as [a, b]"),
    **dict.fromkeys(("dict_type", "model_type"), "a mapping, such as {name: value}"),
}
"""What to write instead, by the type of a pydantic error."""


def problems_of(
    document: Any,
    error: ValidationError,
    describe_key: Callable[[UnknownKeyError], str] = str,
    *,
    within: Sequence[str] = (),
    whole: str = "scenario",
) -> tuple[str, ...]:
    """Return one line for each validation error.

    `within` is the path of a document that is part of another. `whole` is the place of an error that has no path.
    """

    def describe(problem: Mapping[str, Any]) -> str:
        cause = problem.get("ctx", {}).get("error")
        return describe_key(cause) if isinstance(cause, UnknownKeyError) else describe_error_detail(problem)

    problems = [("/".join([*within, *_path(document, each["loc"])]) or whole, each) for each in error.errors()]
    others = [f"{where}/" for where, problem in problems if not _is_list_for_number(problem)]

    def has_better_error(where: str, problem: Mapping[str, Any]) -> bool:
        """Where a number or a list is allowed, an invalid list has its own error."""
        return _is_list_for_number(problem) and any(other.startswith(f"{where}/") for other in others)

    described = ((where, describe(problem)) for where, problem in problems if not has_better_error(where, problem))
    return tuple(dict.fromkeys(f"{where}: {text}" if where else text for where, text in described))


def _is_list_for_number(problem: Mapping[str, Any]) -> bool:
    return problem["type"] == "int_type" and isinstance(problem["input"], list)


def describe_error_detail(problem: Mapping[str, Any]) -> str:
    """Describe one pydantic error by saying what to write instead."""
    given, limits = problem.get("input"), problem.get("ctx", {})
    match problem["type"]:
        case "missing" if isinstance(problem["loc"][-1], int):
            return f"there must be {problem['loc'][-1] + 1}: an item is missing"
        case "missing":
            return f"{problem['loc'][-1]} is missing"
        case "string_pattern_mismatch":
            return f"{given!r} must be in lower case, with dashes between words"
        case "literal_error":
            return f"write {limits['expected'].replace(chr(39), '')}, not {_short(given)}"
        case "greater_than_equal":
            return f"must be {limits['ge']} or more, not {_short(given)}"
        case "less_than_equal":
            return f"must be {limits['le']} or less, not {_short(given)}"
        case kind if kind in _EXPECTED_TYPES:
            return f"write {_EXPECTED_TYPES[kind]}, not {_short(given)}"
    return str(problem["msg"]).removeprefix("Value error, ")


def line_of(text: str, problem: str) -> int | None:
    """Return the 1-based line number that a validation error refers to, or None if it is not in the text.

    A variant's error is looked up in the variant first, and then in the part of the scenario that it patches.
    """
    match = _PLACE.match(problem)
    if match is None:
        return None
    path = [part for part in match["path"].split("/") if part != "scenario"]
    key = _UNKNOWN_KEY.search(problem)
    path += [] if key is None else [key[1]]
    inside = [] if match["variant"] is None else ["variants", match["variant"]]
    prefixes = [[*inside, "patch"], inside, []] if inside else [[]]
    locations = [(locate(text, [*prefix, *path]), len(prefix)) for prefix in prefixes]
    (depth, line), _ = max(locations, key=lambda location: location[0][0] - location[1])  # ties go to the first match
    return line if depth else None


def _short(given: object) -> str:
    """Format an input value as in YAML, truncating it if it is long."""
    words: Mapping[object, str] = {None: "nothing", True: "true", False: "false"}
    text = words[given] if given is None or isinstance(given, bool) else repr(given)
    return text if len(text) <= 60 else f"{text[:57]}..."


def _path(document: Any, location: Sequence[int | str]) -> list[str]:
    """Return the parts of an error's path, such as `steps/crash/kill`. List items are named by their ID."""
    parts: list[str] = []
    at: Any = document
    for part in location:
        if isinstance(part, int) and isinstance(at, list) and part < len(at):
            at = at[part]
            parts.append(str(at.get("id", part)) if isinstance(at, dict) else str(part))
        elif isinstance(at, dict) and part in at:
            at = at[part]
            parts.append(str(part))
        # other parts are pydantic's own names, such as a union member's, and are skipped
    return parts
