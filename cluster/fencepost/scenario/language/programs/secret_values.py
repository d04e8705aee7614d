"""Keeps the values of a program's variables and input headers out of saved files, because they may be secrets.

A saved scenario or command has `{env:NAME}` in place of such a value, and a run fills that in from its environment.
"""

from __future__ import annotations

import copy
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any

from fencepost.scenario.language.document import Document

_REFERENCE = re.compile(r"(?<!\$)\{env:([\w.-]+)\}")
_PLACEHOLDER_OR_SCHEME = re.compile(r"\{[\w.:-]+\}|^[a-z+:]+://")
_OVERRIDE = re.compile(r"((?:[^=]*/)?(env|headers)/([^/=]+))=(.*)", re.DOTALL)


def literal_parts(value: str) -> list[str]:
    """Return the parts of a value that could be secret. `http://{api}` has none."""
    return [part for part in _PLACEHOLDER_OR_SCHEME.split(value) if any(map(str.isalnum, part))]


def saved_value(name: str, value: Any, *, is_header: bool) -> Any:
    """Return what is saved in place of the value of a variable or a header."""
    text = str(value)
    if not literal_parts(text) or _REFERENCE.search(text):
        return value
    variable = f"HEADER_{name.upper().replace('-', '_')}" if is_header else name
    return "{env:" + re.sub(r"[^\w.-]", "_", variable) + "}"


def saved_override(override: str) -> str:
    """Return the saved form of an argument of `--set`."""
    if (match := _OVERRIDE.fullmatch(override)) is None:
        return override
    path, section, name, value = match.groups()
    saved = saved_value(name, value, is_header=section == "headers")
    return override if saved == value else f'{path}="{saved}"'


def saved_program(program: Document) -> Document:
    """Return a copy of a program's keys that can be saved."""
    saved = copy.deepcopy(program)
    for values, is_header in _sections(saved):
        values.update({name: saved_value(name, value, is_header=is_header) for name, value in values.items()})
    return saved


def without_secrets(document: Document) -> Document:
    """Return a scenario that can be saved. Its variants are included."""
    saved = dict(document)
    if isinstance(clients := document.get("clients"), dict):
        saved["clients"] = {name: keys and saved_program(keys) for name, keys in clients.items()}
    if variants := document.get("variants"):
        saved["variants"] = {
            name: {**keys, "patch": without_secrets(keys["patch"])} if keys.get("patch") else keys
            for name, keys in variants.items()
        }
    return saved


def stated_values(program: Document) -> list[str]:
    """Return the values of a program's variables and headers, as they were written."""
    return [str(value) for values, _ in _sections(program) for value in values.values()]


def referenced_variables(value: str) -> list[str]:
    """Return the names in a value's `{env:NAME}` placeholders."""
    return _REFERENCE.findall(value)


def from_environment(values: Mapping[str, str]) -> dict[str, str]:
    """Fill in each `{env:NAME}` that is set. A run checks first that all are; a recheck needs none."""
    return {
        name: _REFERENCE.sub(lambda match: os.environ.get(match[1], match[0]), value) for name, value in values.items()
    }


def _sections(program: Document) -> Iterator[tuple[Document, bool]]:
    """Yield the mappings that may have secrets, and whether they are headers."""
    if program.get("env"):
        yield program["env"], False
    verify = program.get("verify") or {}
    for keys in (verify, *(verify.get("inputs") or {}).values()):
        if keys and keys.get("headers"):
            yield keys["headers"], True
