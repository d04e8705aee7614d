"""Keeps a program's secrets out of saved scenarios and commands.

These have `{env:NAME}` in place of a secret, and a run fills that in: from the program's own variable or header of
that name, or else from its environment. `{env:NAME.1}` is a part of an own variable, such as the password in a URL,
and `{env:NAME.json}` is a secret as it appears inside a JSON string.
"""

from __future__ import annotations

import copy
import json
import os
import re
from collections.abc import Callable, Mapping
from itertools import count
from typing import Any
from urllib.parse import quote

from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_value
from fencepost.scenario.language.programs.broker_secrets import SENSITIVE_CONFIGS, saved_configs
from fencepost.scenario.language.programs.credentials import PLACEHOLDER, credentials_in
from fencepost.scenario.language.programs.secret_list import (
    COMMAND_KEYS,
    DATA_KEYS,
    REFERENCE,
    Secret,
    inherited_containers,
    literal_parts,
    named_values,
    parts_of,
    referenced_variables,
    secrets_of,
    sections,
    variable_name,
    with_references_filled,
    with_texts,
)

_SETTING = re.compile(
    r"(?:.*/)?(?P<section>env|headers)(?:/(?P<name>[^/]+))?|(?!clients/|topics/)(?:[^/]+/)?(?P<short>[A-Z][A-Z0-9_]*)"
)
"""The path of variables or headers, or of one of them. A variable may also have a short name, as in `app/TOKEN`."""

_ENCODINGS: Mapping[str, Callable[[str], str]] = {
    "": lambda text: text,
    ".json": lambda text: json.dumps(text, ensure_ascii=False)[1:-1],
    ".ascii": lambda text: json.dumps(text)[1:-1],
    ".url": lambda text: quote(text, safe="", errors="surrogatepass"),
}
"""By the suffix of a reference."""


class _References:
    """Replaces a program's secrets by references to them. `taken` is as for `saved_program`."""

    def __init__(self, program: Document, taken: dict[str, str] | None = None) -> None:
        secrets = [secret for secret in secrets_of(program, taken) if _may_be_replaced(secret)]
        self._ambiguous = {secret.text: secret.name for secret in secrets if secret.is_ambiguous}
        self._names: dict[str, str] = {}
        patterns: dict[str, str] = {}
        # A shell has expanded "$DATABASE_URL", and the same variable will do when the run is repeated.
        anywhere = [*(secret for secret in secrets if not secret.is_ambiguous), *inherited_containers(program)]
        for suffix, encode in _ENCODINGS.items():
            for secret in anywhere:
                text = encode(secret.text)
                self._names.setdefault(text, secret.name + suffix)
                patterns.setdefault(text, secret.bounded(re.escape(text)))
        longest_first = [patterns[text] for text in sorted(patterns, key=len, reverse=True)]
        placeholder = rf"(?<!\$){PLACEHOLDER.pattern}"  # a shell's ${NAME:-default} can hold a secret
        self._pattern = re.compile("|".join([REFERENCE.pattern, *longest_first, placeholder]))

    def in_data(self, text: str) -> str:
        """Replace the secrets in a text. An ambiguous one is replaced only in the place of a password."""
        text = self._pattern.sub(lambda match: _reference(self._names.get(match[0])) or match[0], text)
        if not any(secret in text for secret in self._ambiguous):
            return text
        places = {(found.start, found.text) for found in credentials_in(text) if found.text in self._ambiguous}
        for start, secret in sorted(places, reverse=True):
            text = text[:start] + _reference(self._ambiguous[secret]) + text[start + len(secret) :]
        return text

    def in_argument(self, word: str) -> str:
        """Also replace an ambiguous secret that is the whole argument, or follows `-p` or `user:`."""
        for secret, name in self._ambiguous.items():
            if match := re.fullmatch(rf"(-[A-Za-z]=?|[\w.-]+:|)({re.escape(secret)})", word):
                return match[1] + _reference(name)
        return self.in_data(word)


def referring(program: Document) -> Callable[[str], str]:
    """Return a function that replaces a program's secrets by references to them, in an argument or a value."""
    return _References(program).in_argument


def saved_value(name: str, value: Any, *, is_header: bool) -> Any:
    """Return what is saved in place of the value of a variable or a header."""
    return f"{{env:{variable_name(name, is_header=is_header)}}}" if _is_literal(str(value)) else value


def saved_override(override: str) -> str:
    """Return the saved form of an argument of `--set`."""
    path, _, text = override.partition("=")
    if any(name in override for name in SENSITIVE_CONFIGS):
        text = _saved_config_text(path, text)
        override = f"{path}={text}"
    if (setting := _SETTING.fullmatch(path)) is None:
        return _saved_text_override(path, text) if _has_text(path, text) else override
    is_header, name = setting["section"] == "headers", setting["name"] or setting["short"]
    if name is not None:
        return f"{path}={json.dumps(saved_value(name, text, is_header=is_header))}" if _is_literal(text) else override
    if not isinstance(values := read_value(text), dict):
        return override
    return f"{path}={json.dumps({key: saved_value(key, value, is_header=is_header) for key, value in values.items()})}"


def saved_labels(path: str, values: tuple[str, ...]) -> tuple[str, ...]:
    """Return how a sweep names the values of a setting. Credentials are numbered."""
    if _SETTING.fullmatch(path):
        has_credential = any(part.is_credential for value in values for part in parts_of(path, value))
    else:
        has_credential = any(saved_override(f"{path}={value}") != f"{path}={value}" for value in values)
    return tuple(f"secret {number}" for number in range(1, len(values) + 1)) if has_credential else values


def saved_program(program: Document, taken: dict[str, str] | None = None) -> Document:
    """Return a copy of a program's keys that can be saved.

    `taken` has the variables that stand for a value already. Another value of the same name gets `NAME_2`.
    """
    if program.keys().isdisjoint(("env", "verify", *COMMAND_KEYS)):  # a built-in client
        return copy.deepcopy(program)
    taken = {} if taken is None else taken
    references = _References(program, taken)
    saved: Document = with_texts(program, references.in_data, DATA_KEYS)
    saved = with_texts(saved, references.in_argument, COMMAND_KEYS)
    for values, is_header in sections(saved):
        for name, value in values.items():
            if _is_literal(text := str(value)):
                variable = variable_name(name, is_header=is_header)
                numbered = (variable if number == 1 else f"{variable}_{number}" for number in count(1))
                values[name] = f"{{env:{next(free for free in numbered if taken.setdefault(free, text) == text)}}}"
    return saved


def without_secrets(document: Document, taken: dict[str, str] | None = None) -> Document:
    """Return a scenario that can be saved. Its variants and its sweep are included."""
    saved = dict(document)
    taken = {} if taken is None else taken
    saved |= {key: saved_configs(document[key]) for key in ("cluster", "steps") if key in document}
    if isinstance(clients := document.get("clients"), dict):
        for keys in filter(None, clients.values()):
            taken.update(dict.fromkeys([*_variables_in_values(keys), *_outside_variables(keys)], ""))
        saved["clients"] = {name: keys and saved_program(keys, taken) for name, keys in clients.items()}
    if variants := document.get("variants"):
        saved["variants"] = {
            name: {**keys, "patch": without_secrets(keys["patch"], taken)} if keys.get("patch") else keys
            for name, keys in variants.items()
        }
    if vary := (document.get("sweep") or {}).get("vary"):
        saved["sweep"] = {**document["sweep"], "vary": {path: _saved_list(path, vary[path]) for path in vary}}
    return saved


def unset_variables(program: Document) -> list[str]:
    """Return the variables that a program refers to, and that the environment lacks."""
    stated = {secret.variable for secret in named_values(program)}
    in_texts = [name for name in _outside_variables(program) if name not in stated]
    needed = dict.fromkeys([*_variables_in_values(program), *in_texts])
    return [name for name in needed if name not in os.environ]


def from_environment(value: str) -> str:
    """Fill in each `{env:NAME}` that is set."""
    return with_references_filled(value, os.environ)


def with_secrets(program: Document) -> Document:
    """Return a program's keys with all references filled in. This is the inverse of `saved_program`."""
    texts = {
        secret.name + suffix: encode(secret.text)
        for suffix, encode in _ENCODINGS.items()
        for secret in named_values(program)
    }
    filled: Document = with_texts(program, lambda text: with_references_filled(text, texts))
    for values, _ in sections(filled):
        values.update({name: from_environment(value) for name, value in values.items() if isinstance(value, str)})
    return filled


def _may_be_replaced(secret: Secret) -> bool:
    """A command that has the word `test` must not come to depend on an unrelated variable with that value."""
    if secret.is_inherited and secret.is_ambiguous:
        return False
    return secret.is_credential or not secret.is_plain


def _reference(name: str | None) -> str:
    return f"{{env:{name}}}" if name else ""


def _variables_in_values(program: Document) -> list[str]:
    return REFERENCE.findall(str([values for values, _ in sections(program)]))


def _outside_variables(program: Document) -> list[str]:
    """Return the variables that commands and data refer to, apart from the program's own."""
    own = (variable_name(name, is_header=is_header) for values, is_header in sections(program) for name in values)
    stems = {name.partition(".")[0] for name in own}
    return [name for name in referenced_variables(program) if name not in stems]


def _has_text(path: str, text: str) -> bool:
    """Whether an override sets a command or a template, or a whole program."""
    keys = {*path.split("/"), *re.findall(r"""([\w-]+)["']?:""", text)}
    return not keys.isdisjoint((*COMMAND_KEYS, "templates"))


def _value_of(text: str) -> Any:
    try:
        return read_value(text)
    except ScenarioError:  # a variant's change has its string without quotes
        return text


def _saved_config_text(path: str, text: str) -> str:
    name = path.rpartition("/")[2]
    value = text if name in SENSITIVE_CONFIGS and text != "null" else _value_of(text)
    saved = saved_configs(value, name)
    return text if saved == value else json.dumps(saved)


def _saved_text_override(path: str, text: str) -> str:
    value = _value_of(text)
    is_program = isinstance(value, dict) and not value.keys().isdisjoint(COMMAND_KEYS)
    saved = saved_program(value) if is_program else saved_program({"run": value})["run"]
    return f"{path}={text if saved == value else json.dumps(saved)}"


def _is_literal(value: str) -> bool:
    return bool(literal_parts(value)) and not REFERENCE.search(value)


def _saved_list(path: str, values: list[Any]) -> list[Any]:
    texts = tuple(map(str, values))
    return values if (labels := saved_labels(path, texts)) == texts else list(labels)
