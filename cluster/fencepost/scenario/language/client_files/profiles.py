"""Selects the documents of a Spring Boot file that apply to some profiles."""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.client_files.names import letters
from fencepost.scenario.language.client_files.syntax import Entry, ParsedFile

NO_PROFILE = "default"
"""Spring activates this profile if no other is active."""

_PROFILE = re.compile(r"[^\s!&|(),]+")
_CONDITIONS = (
    "spring.config.activate.onprofile",
    "spring.config.activate.oncloudplatform",
    "spring.profiles",  # before Spring Boot 2.4
)


@dataclass(frozen=True)
class ProfileDocument:
    """A document, which applies if all its conditions hold. A condition is an expression such as `prod & !eu`."""

    file: ParsedFile
    entries: Sequence[Entry]
    conditions: tuple[str, ...]

    @property
    def profiles(self) -> list[str]:
        """The profiles that its conditions name."""
        return [name for condition in self.conditions for name in _PROFILE.findall(condition)]

    def applies_to(self, active: Collection[str]) -> bool:
        """Raises LabError if a condition is invalid."""
        try:
            return all(_holds(condition, active) for condition in self.conditions)
        except (SyntaxError, RecursionError, MemoryError):
            cause = f"{self.file.name} has an invalid profile expression."
            raise LabError(cause, "Combine profiles with !, & and |.", USAGE) from None


def relaxed(parts: Iterable[str]) -> str:
    """Return a property's name in a form that is equal for `batch-size`, `batchSize` and `batch_size`."""
    return ".".join(map(letters, parts))


def documents_of(file: ParsedFile) -> list[ProfileDocument]:
    """Return a file's documents with their conditions."""
    return [ProfileDocument(file, entries, tuple(_values(entries, _CONDITIONS))) for entries in file.documents]


def with_included(chosen: Sequence[str], documents: Sequence[ProfileDocument]) -> set[str]:
    """Return the chosen profiles, those that the files always include, and the members of their groups."""
    entries = [entry for document in documents if not document.conditions for entry in document.entries]
    active = {*chosen, *_PROFILE.findall(",".join(_values(entries, ["spring.profiles.include"])))}
    while True:
        groups = [relaxed(["spring", "profiles", "group", name]) for name in active]
        members = set(_PROFILE.findall(",".join(_values(entries, groups))))
        if members <= active:
            return active
        active |= members


def _values(entries: Sequence[Entry], names: Collection[str]) -> list[str]:
    """Return the value of each of some properties. The items of a list such as `name[0]` are joined with commas."""
    items: dict[str, list[str]] = {}
    for entry in entries:
        name = re.sub(r"\.\d+$", "", relaxed(entry.parts))
        if entry.value and name in names:
            items.setdefault(name, []).append(entry.value)
    return [",".join(values) for values in items.values()]


def _holds(condition: str, active: Collection[str]) -> bool:
    """Spring's operators are a subset of Python's. A comma separates alternatives."""
    expression = _PROFILE.sub(lambda name: str(name[0] in active), condition)
    for operator, word in (("!", " not "), ("&", " and "), ("|", " or "), (",", " or ")):
        expression = expression.replace(operator, word)
    return _evaluate(ast.parse(expression.strip(), mode="eval").body)


def _evaluate(node: ast.expr) -> bool:
    match node:
        case ast.Constant(value):
            return bool(value)
        case ast.UnaryOp(ast.Not(), operand):
            return not _evaluate(operand)
        case ast.BoolOp(ast.And(), values):
            return all(map(_evaluate, values))
        case ast.BoolOp(ast.Or(), values):
            return any(map(_evaluate, values))
    raise SyntaxError
