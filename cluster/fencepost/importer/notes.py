"""What an import assumed, did not understand, or left out.

Every file, resource and key that could affect placement or durability is either applied, or recorded here as an
assumption or as not understood. The findings repeat those two lists, because an all-clear depends on them. Readers list
the keys that they apply or know to be irrelevant, so a key that is new to them is reported by default.

A value that decides a finding is read, is a documented default, or is unknown. A note about a guessed or skipped one
names it with `unknown`, and the findings that depend on it then say so (`survival/unknowns.py`).

Notes hold the names of configs but never their values, which may be secret.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from fencepost.analysis.wording import first_few_text
from fencepost.importer.yaml_values import mapping, sequence
from fencepost.scenario.language.keys.imported import UnknownValue

UNUSED_WITH_KRAFT = "the cluster uses KRaft, not ZooKeeper"

_LISTED_MAX = 40

_Subjects = dict[str, dict[str, None]]
KnownKeys = Mapping[str, "KnownKeys | None"]
"""A tree of keys. A leaf covers everything below it."""


class Notes:
    """The notes of one import, grouped by their text."""

    def __init__(self) -> None:
        self.unknown: set[UnknownValue] = set()
        self._remarks: _Subjects = {}
        self._assumptions: _Subjects = {}
        self._not_understood: _Subjects = {}

    def remark(self, text: str, *subjects: str) -> None:
        """Record a step of the import that cannot make a finding wrong."""
        _record(self._remarks, text, subjects)

    def omit(self, reason: str, subject: str) -> None:
        """Record something that is not in the scenario, and does not affect placement or durability."""
        self.remark(f"Left out ({reason})", subject)

    def assume(self, text: str, *subjects: str, unknown: UnknownValue | None = None) -> None:
        """Record a choice that the input does not confirm."""
        _record(self._assumptions, text, subjects)
        if unknown is not None:
            self.unknown.add(unknown)

    def cannot_apply(self, reason: str, subject: str, *, unknown: UnknownValue | None = None) -> None:
        """Record something that is not in the scenario, although it could affect placement or durability."""
        _record(self._not_understood, f"Not understood ({reason})", [subject])
        if unknown is not None:
            self.unknown.add(unknown)

    def check_keys(self, owner: str, value: object, known_keys: KnownKeys, prefix: str = "") -> None:
        """Record each key of a document that is not known."""
        for key, inner in mapping(value).items():
            below = known_keys.get(key)
            if key not in known_keys or (below and not isinstance(inner, dict | list | None)):
                self.cannot_apply(f"keys of {owner}", prefix + key)
            elif below:
                for element in sequence(inner):
                    self.check_keys(owner, element, below, f"{prefix}{key}.")

    @property
    def remarks(self) -> list[str]:
        """The notes that the findings do not repeat."""
        return list(_lines(self._remarks))

    @property
    def assumptions(self) -> list[str]:
        """A sentence for each assumption."""
        return list(_lines(self._assumptions))

    @property
    def not_understood(self) -> list[str]:
        """A line for each reason why a part of the input was not applied."""
        return list(_lines(self._not_understood))

    def __iter__(self) -> Iterator[str]:
        return iter([*self.remarks, *self.assumptions, *self.not_understood])


def known_keys(leaves: str = "", **branches: KnownKeys) -> KnownKeys:
    """Return a tree from the names of its leaves, separated by spaces, and its subtrees."""
    return {**dict.fromkeys(leaves.split()), **branches}


def _record(notes: _Subjects, text: str, subjects: Sequence[str]) -> None:
    notes.setdefault(text, {}).update(dict.fromkeys(subjects))


def _lines(notes: _Subjects) -> Iterator[str]:
    for text, subjects in sorted(notes.items()):
        line = f"{text}: {first_few_text(list(subjects), _LISTED_MAX)}" if subjects else f"{text}."
        yield "".join(character if character.isprintable() else "?" for character in line)
