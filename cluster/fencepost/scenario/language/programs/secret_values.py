"""Keeps the values of a program's variables and input headers out of saved files, because they may be secrets.

A saved scenario or command has `{env:NAME}` in place of such a value, and a run fills that in from its environment.
Where the program's commands or data repeat the value, `{env:NAME}` refers to the program's own variable, and
`{env:NAME.1}` to a part of it, such as the password in a URL.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, NamedTuple

from fencepost.scenario.language.document import Document, read_value

_REFERENCE = re.compile(r"(?<!\$)\{env:([\w.-]+)\}")
_PLACEHOLDER_OR_SCHEME = re.compile(r"\{[\w.:-]+\}|^[a-z+:]+://")
_SETTING = re.compile(
    r"(?:.*/)?(?P<section>env|headers)(?:/(?P<name>[^/]+))?|(?!clients/|topics/)(?:[^/]+/)?(?P<short>[A-Z][A-Z0-9_]*)"
)
"""The path of variables or headers, or of one of them. A variable may also have a short name, as in `app/TOKEN`."""
_WORD_OR_NUMBER = re.compile(r"[a-z]{1,11}|-?\d{1,11}|-?\d+\.\d+")
_SWITCHES = ("true", "false", "none", "null")

_LENGTH_MIN = 6
"""A shorter value, such as `1` or `debug`, also occurs in unrelated text."""
_CREDENTIAL_LENGTH_MIN = 4

_CREDENTIAL_NAME = re.compile(
    r"(pass(word|wd|phrase)|pwd|secret|token|(api|access|secret|private)[_.-]?key|authorization|cookie|credentials?"
    r"|(^|[/_.-])(pass|pw|pin))([_.-]?\d+)?$",
    re.IGNORECASE,
)
_CREDENTIAL_PARTS = (
    re.compile(r"^(?:Bearer|Basic|Token) +(\S+)", re.IGNORECASE),
    re.compile(r"^[^:/@\s]*:([^@\s]+)@"),  # the rest of a URL after its scheme
    re.compile(r"""(?:password|secret|token|key)=["']?([^\s"';&]+)""", re.IGNORECASE),
)
_TEXT_KEYS = ("run", "processes", "setup", "teardown", "feed", "results", "check", "templates", "final-values")
"""The keys of a program that have commands or data. The others have names, which stay as they are."""


class Secret(NamedTuple):
    """A value or a part of it, and the name that refers to it. A credential is recognized by its name or its form."""

    name: str
    text: str
    is_credential: bool

    @property
    def is_plain(self) -> bool:
        """Whether it is a word or a number, which a record or a command may have for other reasons."""
        return _WORD_OR_NUMBER.fullmatch(self.text) is not None

    @property
    def pattern(self) -> str:
        """A regular expression that finds it, but not inside a longer number or, if it is short, a longer word."""
        if self.text.isdigit():
            return rf"(?<![0-9]){self.text}(?![0-9])"
        escaped = re.escape(self.text)
        return escaped if len(self.text) >= _LENGTH_MIN else rf"(?<![A-Za-z]){escaped}(?![A-Za-z])"


def secrets_of(program: Document) -> list[Secret]:
    """Return what a program's output must not have, longest first. A name in the contract, such as a topic, is none."""
    public = json.dumps(_names_only(program).get("verify"), default=str, ensure_ascii=False)
    secrets: dict[str, Secret] = {}
    for secret in sorted(_candidates(program), key=lambda secret: (-len(secret.text), not secret.is_credential)):
        is_long = len(secret.text) >= (_CREDENTIAL_LENGTH_MIN if secret.is_credential else _LENGTH_MIN)
        is_switch = secret.text.lower() in _SWITCHES
        if is_long and not is_switch and secret.text not in public:
            secrets.setdefault(secret.text, secret)
    return list(secrets.values())


def referring(program: Document) -> Callable[[str], str]:
    """Return a function that replaces a program's secrets by references to them, in its commands or its data."""
    secrets = [secret for secret in secrets_of(program) if secret.is_credential or not secret.is_plain]
    references = {secret.text: f"{{env:{secret.name}}}" for secret in secrets}
    pattern = re.compile("|".join([_REFERENCE.pattern, *(secret.pattern for secret in secrets)]))
    return lambda text: pattern.sub(lambda match: references.get(match[0], match[0]), text)


def saved_value(name: str, value: Any, *, is_header: bool) -> Any:
    """Return what is saved in place of the value of a variable or a header."""
    return f"{{env:{_variable(name, is_header)}}}" if _is_literal(str(value)) else value


def saved_override(override: str) -> str:
    """Return the saved form of an argument of `--set`."""
    path, _, text = override.partition("=")
    if (setting := _SETTING.fullmatch(path)) is None:
        return override
    is_header, name = setting["section"] == "headers", setting["name"] or setting["short"]
    if name is not None:
        return f"{path}={json.dumps(saved_value(name, text, is_header=is_header))}" if _is_literal(text) else override
    if not isinstance(values := read_value(text), dict):
        return override
    return f"{path}={json.dumps({key: saved_value(key, value, is_header=is_header) for key, value in values.items()})}"


def saved_labels(path: str, values: tuple[str, ...]) -> tuple[str, ...]:
    """Return how a sweep names the values of a setting. Credentials are numbered."""
    if _SETTING.fullmatch(path) and any(part.is_credential for value in values for part in _parts(path, value)):
        return tuple(f"secret {number}" for number in range(1, len(values) + 1))
    return values


def saved_program(program: Document, taken: dict[str, str] | None = None) -> Document:
    """Return a copy of a program's keys that can be saved.

    `taken` has the variables that stand for a value already. Another value of the same name gets `NAME_2`.
    """
    saved: Document = _with_texts(program, referring(program))
    taken = {} if taken is None else taken
    for values, is_header in _sections(saved):
        for name, value in values.items():
            if _is_literal(text := str(value)):
                variable = _variable(name, is_header)
                numbered = (variable if number == 1 else f"{variable}_{number}" for number in count(1))
                values[name] = f"{{env:{next(free for free in numbered if taken.setdefault(free, text) == text)}}}"
    return saved


def without_secrets(document: Document, taken: dict[str, str] | None = None) -> Document:
    """Return a scenario that can be saved. Its variants and its sweep are included."""
    saved = dict(document)
    taken = {} if taken is None else taken
    if isinstance(clients := document.get("clients"), dict):
        for keys in filter(None, clients.values()):
            taken.update(dict.fromkeys(_referenced_variables(keys), ""))
        saved["clients"] = {name: keys and saved_program(keys, taken) for name, keys in clients.items()}
    if variants := document.get("variants"):
        saved["variants"] = {
            name: {**keys, "patch": without_secrets(keys["patch"], taken)} if keys.get("patch") else keys
            for name, keys in variants.items()
        }
    if vary := (document.get("sweep") or {}).get("vary"):
        saved["sweep"] = {**document["sweep"], "vary": {path: _saved_list(path, vary[path]) for path in vary}}
    return saved


def has_values(program: Document) -> bool:
    """Whether a program has any variable or header."""
    return any(_sections(program))


def unset_variables(program: Document) -> list[str]:
    """Return the variables that a program's values refer to, and that the environment lacks."""
    return [name for name in dict.fromkeys(_referenced_variables(program)) if name not in os.environ]


def from_environment(value: str) -> str:
    """Fill in each `{env:NAME}` that is set."""
    return _REFERENCE.sub(lambda match: os.environ.get(match[1], match[0]), value)


def with_secrets(program: Document) -> Document:
    """Return a program's keys with all references filled in. This is the inverse of `saved_program`."""
    texts = {secret.name: secret.text for secret in _candidates(program)}
    filled: Document = _with_texts(
        program, lambda text: _REFERENCE.sub(lambda match: texts.get(match[1], match[0]), text)
    )
    for values, _ in _sections(filled):
        values.update({name: from_environment(value) for name, value in values.items() if isinstance(value, str)})
    return filled


def _referenced_variables(program: Document) -> list[str]:
    return _REFERENCE.findall(str([values for values, _ in _sections(program)]))


def _candidates(program: Document) -> Iterator[Secret]:
    numbers: dict[str, Iterator[int]] = {}
    for values, is_header in _sections(program):
        for name, value in values.items():
            variable, text = _variable(name, is_header), from_environment(str(value))
            referenced = [os.environ.get(other, "") for other in _REFERENCE.findall(str(value))]
            parts = [part for whole in (text, *referenced) for part in _parts(name, whole)]
            is_first = variable not in numbers  # the headers of two topics may have one name
            own_numbers = numbers.setdefault(variable, count(1))
            for part in dict.fromkeys(parts):
                is_whole = is_first and part.text == text
                yield part._replace(name=variable if is_whole else f"{variable}.{next(own_numbers)}")


def _parts(name: str, value: str) -> Iterator[Secret]:
    """Yield the pieces of a value that a program may print on their own."""
    for literal in _literal_parts(value):
        for line in literal.splitlines():
            yield Secret(name, line.strip(), _CREDENTIAL_NAME.search(name) is not None)
        for pattern in _CREDENTIAL_PARTS:
            yield from (Secret(name, credential, True) for credential in pattern.findall(literal))


def _literal_parts(value: str) -> list[str]:
    """Return the parts of a value that could be secret. `http://{api}` has none."""
    return [part for part in _PLACEHOLDER_OR_SCHEME.split(value) if any(map(str.isalnum, part))]


def _is_literal(value: str) -> bool:
    return bool(_literal_parts(value)) and not _REFERENCE.search(value)


def _variable(name: str, is_header: bool) -> str:
    return re.sub(r"[^\w.-]", "_", f"HEADER_{name.upper().replace('-', '_')}" if is_header else name)


def _saved_list(path: str, values: list[Any]) -> list[Any]:
    texts = tuple(map(str, values))
    return values if (labels := saved_labels(path, texts)) == texts else list(labels)


def _names_only(program: Document) -> Document:
    bare: Document = _with_texts(program, lambda _: "")
    for values, _ in _sections(bare):
        values.clear()
    return bare


def _with_texts(keys: Any, change: Callable[[str], str], *, is_text: bool = False) -> Any:
    """Return a copy of some keys of a program, with a change to all commands and data."""
    if isinstance(keys, dict):
        changed = {key: _with_texts(keys[key], change, is_text=is_text or key in _TEXT_KEYS) for key in keys}
        if final_values := changed.get("final-values"):  # their names have the keys of records
            changed["final-values"] = {change(name): value for name, value in final_values.items()}
        return changed
    if isinstance(keys, list):
        return [_with_texts(item, change, is_text=is_text) for item in keys]
    return change(keys) if is_text and isinstance(keys, str) else keys


def _sections(program: Document) -> Iterator[tuple[Document, bool]]:
    """Yield the mappings that may have secrets, and whether they are headers."""
    if program.get("env"):
        yield program["env"], False
    verify = program.get("verify") or {}
    for keys in (verify, *(verify.get("inputs") or {}).values()):
        if keys and keys.get("headers"):
            yield keys["headers"], True
