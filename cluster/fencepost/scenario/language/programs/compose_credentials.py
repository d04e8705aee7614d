"""Finds the credentials in a Compose project's files. It runs without Docker, because `--recheck` needs them too."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

from fencepost.lab.compose_files import with_override
from fencepost.scenario.language.programs.credentials import (
    Credential,
    credentials_in_command,
    credentials_in_file,
    readable_text,
)

_VARIABLE = re.compile(r"\$\{?(?P<name>\w+)(?::?-(?P<default>[^}]*))?\}?")


def compose_credentials(files: Sequence[Path]) -> Iterator[Credential]:
    """Yield the credentials in Compose files, in those that they include, and in their env and secret files."""
    pending = with_override(files[0]) if len(files) == 1 else list(files)
    for file in pending:  # the list grows as included files are found
        text = readable_text(file)
        yield from credentials_in_file(text)
        project = _parsed(text)
        services = list(_entries(project, "services").values())
        for command in _commands(project):
            yield from credentials_in_command([word.replace("$$", "$") for word in command])
        included = _paths(project.get("include"), "path") + _paths([_entries(s, "extends") for s in services], "file")
        known = {os.path.realpath(path) for path in pending}
        pending += [file.parent / name for name in included if os.path.realpath(file.parent / name) not in known]
        for name in (".env", *_paths(_env_files(project), "path")):
            for folder in dict.fromkeys([file.parent, files[0].parent]):  # an override's paths start at the first file
                yield from credentials_in_file(readable_text(folder / name))
        for label, secret in _entries(project, "secrets").items():
            for name in _paths(secret, "file"):
                yield from _secret_file_credentials(label, readable_text(file.parent / name))


def _secret_file_credentials(label: str, text: str) -> Iterator[Credential]:
    if len(lines := text.strip().splitlines()) == 1:
        yield Credential(label, lines[0])
    yield from credentials_in_file(text)


def _parsed(text: str) -> dict[str, Any]:
    try:
        project = yaml.load(text, yaml.BaseLoader)  # this loader builds only text, and ignores tags such as !reset
    except yaml.YAMLError:  # Compose reports this when the run begins
        return {}
    return project if isinstance(project, dict) else {}


def _service_parts(project: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the services, and the fragments that they merge in."""
    parts = [*project.values(), *_entries(project, "services").values()]
    parts += [_entries(part, "<<") for part in parts]
    return [part for part in parts if isinstance(part, dict)]


def _env_files(project: dict[str, Any]) -> list[Any]:
    return [part.get("env_file") for part in _service_parts(project)]


def _commands(project: dict[str, Any]) -> Iterator[list[str]]:
    """Yield the arguments of each service's command and health check."""
    for part in _service_parts(project):
        yield [*_arguments(part.get("entrypoint")), *_arguments(part.get("command"))]
        check = _entries(part, "healthcheck").get("test")
        yield [check] if isinstance(check, str) else _arguments(check)  # a shell reads the string


def _arguments(command: Any) -> list[str]:
    if isinstance(command, list):
        return [word for word in command if isinstance(word, str)]
    try:
        return shlex.split(command) if isinstance(command, str) else []
    except ValueError:  # Compose reports the open quote when the run begins
        return []


def _entries(part: Any, key: str) -> dict[str, Any]:
    entries = part.get(key) if isinstance(part, dict) else None
    return entries if isinstance(entries, dict) else {}


def _paths(part: Any, key: str) -> list[str]:
    """Return the paths in a text, a list, or a mapping that has them under `key`."""
    if isinstance(part, list):
        return [path for item in part for path in _paths(item, key)]
    if isinstance(part, dict):
        return _paths(part.get(key), key)
    if not part:
        return []
    return [os.path.expanduser(_VARIABLE.sub(lambda match: os.getenv(match["name"]) or match["default"] or "", part))]
