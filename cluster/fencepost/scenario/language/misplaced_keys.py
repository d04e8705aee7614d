"""Shows the corrected line for a key that is valid in another place of a scenario."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from functools import cached_property
from typing import Any, NamedTuple

from fencepost.lab.strict_models import Strict, UnknownKeyError

_TYPO_SIMILARITY = 0.85
_PLAIN = re.compile(r"[\w$][\w$ ()./%+=<>-]*")
"""A string that needs no quotes."""


class _Place(NamedTuple):
    """The keys that an `owner` takes, either directly or in its mapping `section`."""

    owner: type[Strict]
    section: str
    keys: Collection[str]


@dataclass(frozen=True)
class KeyPlaces:
    """`owners` says where each part of a scenario is written. If several take a key, the first is suggested."""

    owners: Mapping[type[Strict], str]
    sections: Mapping[tuple[type[Strict], str], Collection[str]]
    """The keys of each mapping that has no model, such as a client's `config`."""
    synonyms: Mapping[tuple[type[Strict], str], Sequence[str]]
    """What an owner calls a key that means something else in another place."""
    objections: Mapping[type[Strict], Callable[[str, Mapping[str, object]], str]]
    """Says why an owner with some keys would reject a further one even in the right section."""

    def describe(self, error: UnknownKeyError) -> str:
        """Return the error's message, with the corrected line if there is one."""
        if error.model not in self.owners:
            return str(error)
        known = error.model.known_keys()
        unknown = {key: value for key, value in error.given.items() if key not in known}
        value, dotted = unknown[error.key], re.sub("[-_]", ".", str(error.key))
        object_to = self.objections.get(error.model)
        objection = object_to(dotted, error.given) if object_to else ""
        remedy = objection or self.remedy(error.key, value, error.model) or self.remedy(dotted, value, error.model)
        if spellings := _spellings(error.key, known):
            remedy = remedy and f"did you mean {spellings[0]}? Otherwise, {remedy}"
        else:
            remedy = _with_value_as_key(unknown, known) or remedy
        return f"unknown key {error.key!r}; {remedy}" if remedy else str(error)

    def remedy(self, key: str, value: object, owner: type[Strict], section: str = "") -> str:
        """Say where to write a key of an owner's section. Return "" if it is valid there, or nowhere."""
        if not section and (synonyms := self.synonyms.get((owner, key))):
            return "write " + " or ".join(f"`{synonym}: {_flow(value)}`" for synonym in synonyms)
        places = [place for place in self._places if key in place.keys]
        if not places or any((place.owner, place.section) == (owner, section) for place in places):
            return ""
        place = next((place for place in places if place.owner is owner), places[0])
        line = f"{key}: {_flow(value)}"
        if place.section:
            line = f"{place.section}: {{{line}}}"
        if place.owner is not owner:
            return f"write `{line}` {self.owners[place.owner]}"
        return f"write `{line}` next to {section}" if section else f"write `{line}`"

    @cached_property
    def _places(self) -> list[_Place]:
        places = [_Place(owner, "", owner.known_keys()) for owner in self.owners]
        places += [_Place(owner, section, keys) for (owner, section), keys in self.sections.items()]
        for owner in self.owners:
            for name, field in owner.model_fields.items():
                model = field.annotation
                if isinstance(model, type) and issubclass(model, Strict) and model not in self.owners:
                    places.append(_Place(owner, field.alias or name, model.known_keys()))
        return places


def _spellings(key: object, known: Sequence[str]) -> list[str]:
    return get_close_matches(str(key), known, n=1, cutoff=_TYPO_SIMILARITY)


def _with_value_as_key(unknown: Mapping[str, Any], known: Sequence[str]) -> str:
    """Turn `action: kill, target: b1` into `kill: b1`."""
    for key, value in unknown.items():
        if value in known and not _spellings(key, known):
            match [other for other in unknown if other != key]:
                case [other]:
                    return f"write `{value}: {_flow(unknown[other])}` in place of {key} and {other}"
                case _:
                    return f"write `{value}: ...` in place of `{key}: {value}`"
    return ""


def _flow(value: object) -> str:
    """Format a value for a line of YAML. A mapping or a list is abbreviated."""
    if isinstance(value, dict | list):
        return "{...}" if isinstance(value, dict) else "[...]"
    if isinstance(value, str) and _PLAIN.fullmatch(value):
        return value
    return json.dumps(value, ensure_ascii=False, default=str)
