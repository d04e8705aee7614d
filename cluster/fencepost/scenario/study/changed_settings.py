"""Lists the settings in which a scenario differs from its base, for `run --against`."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

from fencepost.base.plain_text import shown
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.config_from import CLIENT_FILES
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.programs.secret_values import without_secrets
from fencepost.scenario.language.setting_values import known_values

ARROW = "→"

_WITHOUT_EFFECT = ("lab", "name", "lesson", "sweep", "seed", CLIENT_FILES)
_UNSET = "not set"
_Path = tuple[str, ...]


@dataclass(frozen=True)
class Design:
    """A scenario with its overrides. The `folder` of its file differs between checkouts, so paths omit it."""

    plan: Plan
    folder: Path

    @cached_property
    def document(self) -> Document:
        """What it states, without secrets."""
        stated = without_secrets(self.plan.document)
        return {key: value for key, value in stated.items() if key not in _WITHOUT_EFFECT}

    def text(self, path: _Path, value: Any) -> str:
        """Return a stated value, or else the default that applies."""
        if value is None:
            default = self._defaults.get("/".join(path))
            return _UNSET if default is None else f"{self.text(path, default)} (default)"
        text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        return text.removeprefix(f"{self.folder}/")

    def file_of(self, path: _Path, value: Any) -> str:
        """Return the application's file that gave a client a setting, or an empty string."""
        files = self.plan.scenario.client_files.get(path[1]) if path[0] == "clients" and len(path) > 2 else None
        origin = files and files.origin(path[-1], value)
        return origin.place.file if origin else ""

    @cached_property
    def _defaults(self) -> dict[str, Any]:
        return known_values(self.plan)


def changed_settings(base: Design, own: Design) -> list[str]:
    """Return a line for each difference, such as `app.yml: session.timeout.ms 15000 → 30000`."""
    lines = []
    for path, was, now in _differences((), base.document, own.document):
        if _is_whole_item(path, was, now):
            lines.append(f"{'/'.join(path)} is {'new' if was is None else 'gone'}")
        elif (was_text := base.text(path, was)) != (now_text := own.text(path, now)):
            file = own.file_of(path, now) or base.file_of(path, was)
            name = f"{file}: {path[-1]}" if file else "/".join(path)
            lines.append(f"{name} {was_text} {ARROW} {now_text}")
    return list(map(shown, dict.fromkeys(lines)))


def _differences(path: _Path, was: Any, now: Any) -> Iterator[tuple[_Path, Any, Any]]:
    was_parts, now_parts = _parts(was), _parts(now)
    if was_parts is None or now_parts is None or _is_whole_item(path, was, now):
        yield path, was, now
        return
    for key in {**was_parts, **now_parts}:
        if was_parts.get(key) != now_parts.get(key):
            yield from _differences((*path, key), was_parts.get(key), now_parts.get(key))


def _parts(value: Any) -> dict[str, Any] | None:
    """Return the inner values by name, or None for a single value. Steps and checks go by their IDs."""
    if value is None:
        return {}
    if isinstance(value, dict):
        return value
    if isinstance(value, list) and value and all(isinstance(item, dict) and "id" in item for item in value):
        return {item["id"]: item for item in value}
    return None


def _is_whole_item(path: _Path, was: Any, now: Any) -> bool:
    """Whether only one side has a client, topic, step, check or variant."""
    is_item = path[:-1] in (("clients",), ("cluster", "topics"), ("steps",), ("expect",), ("variants",))
    return is_item and (was is None or now is None)
