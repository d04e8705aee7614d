"""Merges the files that clients name with `config-from` into their scenario.

This happens once, when the scenario's file is read, as for a project file. The values become the client's own keys, and
the section `client-files` records where they came from. So overrides, sweeps and saved runs need no file.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from fencepost.analysis.scenario_defaults import default_library, is_program
from fencepost.analysis.wording import first_few_text
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.precedence import CLIENT_KEYS, is_stated, values_of
from fencepost.scenario.language.client_files.reader import Source, read_client, settings_of, split_name
from fencepost.scenario.language.client_files.settings import SIDES, Reading, Setting
from fencepost.scenario.language.client_files.syntax import parse
from fencepost.scenario.language.document import Document, patch_between, patched
from fencepost.scenario.language.keys.config_from import CLIENT_FILES, CONFIG_FROM, ClientFiles, Home, Origin, Side

_FILES_MAX = 16
_LISTED_MAX = 40
_DECIDING_KEYS = ("library", "to", "transact", "group", "commit")
_ACKS = {"0": 0, "1": 1, "-1": "all", "all": "all"}
_JAVA_WITHOUT_EFFECT = re.compile(
    r"client\.dns\.lookup|enable\.metrics\.push|metrics\..*|auto\.include\.jmx\.reporter|(?:send|receive)\.buffer\.bytes"
)
_FIXED_BY_TRANSACT = {"acks": ("all", "-1"), "enable.idempotence": ("true",), "enable.auto.commit": ("false",)}


def with_client_files(document: Document, folder: Path) -> Document:
    """Return a scenario whose clients have the settings of their files, in its variants too. Raises ScenarioError.

    A malformed part is left for validation to report.
    """
    merged = _with_files(document, folder)
    if not isinstance(document.get("variants"), dict):
        return merged
    variants = dict(document["variants"])
    for name, variant in variants.items():
        match variant:
            case {"patch": {"clients": dict() as changes}} if _needs_files(changes, merged):
                try:
                    changed = {"clients": patched(document.get("clients", {}), changes)}
                    wanted = _with_files(document | changed, folder)
                except ScenarioError as error:
                    raise ScenarioError([f"variant {name}: {problem}" for problem in error.problems]) from None
                patch = patch_between(_client_sections(merged), _client_sections(wanted))
                others = {key: value for key, value in variant["patch"].items() if key != "clients"}
                variants[name] = variant | {"patch": others | patch}
    return merged | {"variants": variants}


def _needs_files(changes: Document, merged: Document) -> bool:
    """Whether a patch changes which files a client reads, or which of their settings it takes."""

    def changes_reading(name: str, keys: Any) -> bool:
        if not isinstance(keys, dict):
            return False
        has_files = name in merged.get(CLIENT_FILES, ())
        return CONFIG_FROM in keys or (has_files and not keys.keys().isdisjoint(_DECIDING_KEYS))

    return any(changes_reading(name, keys) for name, keys in changes.items())


def _client_sections(document: Document) -> Document:
    return {key: document[key] for key in ("clients", CLIENT_FILES) if key in document}


def _with_files(document: Document, folder: Path) -> Document:
    clients = document.get("clients")
    if not isinstance(clients, dict) or not isinstance(document.get(CLIENT_FILES, {}), dict):
        return document
    merged, records, problems = dict(clients), {}, []
    for name, keys in clients.items():
        if not isinstance(keys, dict) or CONFIG_FROM not in keys or is_program(keys):
            continue
        try:
            merged[name], records[name] = _merged_client(keys, folder, default_library(document))
        except LabError as error:
            problems.append(f"clients/{name}/{CONFIG_FROM}: {error.cause} {error.remedy}")
    if problems:
        raise ScenarioError(problems)
    if not records:
        return document
    return document | {"clients": merged, CLIENT_FILES: document.get(CLIENT_FILES, {}) | records}


def _merged_client(keys: Document, folder: Path, library: str) -> tuple[Document, Document]:
    """Return a client's keys with the values of its files, and its entry in `client-files`. Raises LabError."""
    files = _file_names(keys[CONFIG_FROM])
    own = {key: value for key, value in keys.items() if key != CONFIG_FROM}
    if not isinstance(own.get("config", {}), dict):
        raise LabError("The client's config is not a mapping.", "Write it as {name: value}.")
    sides = _sides(own)
    reading = read_client([_source(name, folder) for name in files], sides)
    if reading.library is not None:
        own = {"library": reading.library} | own
    merge = _Merge(own, sides, str(own.get("library", library)))
    merge.add(reading)
    record = ClientFiles.model_validate(
        {"files": files, "origins": merge.origins, "homes": list(_homes(reading, sides)), "not-used": merge.not_used}
    )
    return merge.keys(), record.model_dump(by_alias=True, exclude_defaults=True)


def _file_names(given: object) -> list[str]:
    files: list[Any] = given if isinstance(given, list) else [given]
    are_names = all(isinstance(name, str) and split_name(name)[0].strip() and "\0" not in name for name in files)
    if not are_names or not 0 < len(files) <= _FILES_MAX:
        raise LabError("It names no file.", f'Write a file, "FILE#Section", or a list of up to {_FILES_MAX}.')
    return files


def _source(name: str, folder: Path) -> Source:
    file, selector = (name, None) if (folder / name).is_file() else split_name(name)
    return Source(parse(read_text(folder / file), file), selector)


def _sides(keys: Document) -> list[Side]:
    has_side = {
        "producer": keys.get("produce") or keys.get("to"),
        "consumer": keys.get("consume") or keys.get("transact"),
    }
    return [side for side in SIDES if has_side[side]]


def _homes(reading: Reading, sides: Sequence[Side]) -> Iterator[Home]:
    for side in sides:
        if places := [place for own, place in reading.homes if own in (side, None)]:
            yield Home(side=side, place=places[-1])


@dataclass
class _Merge:
    """Adds the settings of files to a client's `own` keys, which win. A null among them leaves a setting out."""

    own: Document
    sides: Sequence[Side]
    library: str
    origins: list[Origin] = field(default_factory=list)
    _unused: dict[str, dict[str, None]] = field(default_factory=dict)

    def add(self, reading: Reading) -> None:
        """Raises LabError."""
        by_side = {side: settings_of(reading, side, self.library) for side in self.sides}
        for side, settings in by_side.items():
            for name, setting in settings.items():
                self._add_setting(_key(name, side, by_side, self.library), side, setting)
        for setting in reading.listener.values():
            self._add_listener_setting(setting)
        for setting in reading.settings:
            sides = {setting.side, names.only_side(setting.name, self.library)} - {None}
            if not setting.is_implied and (len(sides) > 1 or not sides.issubset(self.sides)):
                self._leave_out(f"for a {min(map(str, sides.difference(self.sides) or sides))}", setting.place.key)
        for own_side, reason, key in reading.unused:
            self._leave_out(reason if own_side in (*self.sides, None) else f"for a {own_side}", key)

    def _add_setting(self, key: str, side: Side, setting: Setting) -> None:
        is_transact = "transact" in self.own
        if is_stated(key, setting.value, values_of(self.own), self.library):
            return
        if setting.is_implied and "share-group" in self.own:
            return
        if is_transact and (key == "transactional-id" or setting.value in _FIXED_BY_TRANSACT.get(key, ())):
            return
        if key == "transactional-id" and setting.value == "":
            return
        if self.library != "librdkafka" and _JAVA_WITHOUT_EFFECT.fullmatch(setting.name):
            self._leave_out("no effect on a run", setting.place.key)
            return
        value, problem = setting.value or "", setting.problem
        if key == "acks" and not problem:
            is_valid = value.lower() in _ACKS and not is_transact
            value, problem = (str(_ACKS[value.lower()]), "") if is_valid else ("", self._acks_problem)
        if key == "transactional-id":
            self._require_transaction(setting)
        fields = {"setting": key, "place": setting.place, "side": side, "value": value, "problem": problem}
        self.origins.append(Origin.model_validate(fields | {"variables": list(setting.variables)}))

    def _add_listener_setting(self, setting: Setting) -> None:
        if reason := self._why_unused(setting):
            if not setting.is_implied:
                self._leave_out(reason, setting.place.key)
            return
        fields = {"setting": setting.name, "place": setting.place, "side": "consumer", "problem": setting.problem}
        self.origins.append(
            Origin.model_validate(fields | {"value": setting.value or "", "variables": list(setting.variables)})
        )

    def _why_unused(self, setting: Setting) -> str:
        """Return why a setting of the listener container does not apply to the client, or an empty string."""
        is_copier = bool(self.own.get("consume") and self.own.get("to"))
        is_member = is_copier or bool(self.own.get("group"))
        is_about_commits = setting.name != "instances"
        if not is_member:
            return "for a member of a consumer group"
        if is_about_commits and "transact" in self.own:
            return "the transaction commits the offsets"
        if setting.name == "commit" and setting.is_implied and not is_copier:
            return "it sends nothing"
        stated = values_of(self.keys())
        if is_stated(setting.name, setting.value, stated, self.library):
            return f"the scenario has {setting.name}" if setting.name in stated else "it commits in another way"
        return ""

    @property
    def _acks_problem(self) -> str:
        return "is not all, as transactions require" if "transact" in self.own else "is not 0, 1 or all"

    def _require_transaction(self, setting: Setting) -> None:
        if "transaction" not in self.own:
            needed = (
                "transact in place of consume" if "to" in self.own else "how long each stays open, as transaction: 1s"
            )
            raise LabError(
                f"{setting.place} turns on transactions.", f"Write {needed}, or transactional-id: null to have none."
            )

    def _leave_out(self, reason: str, key: str) -> None:
        self._unused.setdefault(reason, {})[key] = None

    @property
    def not_used(self) -> list[str]:
        """The entries that the client does not get, in one text for each reason."""
        return [f"{first_few_text(list(keys), _LISTED_MAX)} ({reason})" for reason, keys in self._unused.items()]

    def keys(self) -> Document:
        """Return the client's keys."""
        values = {origin.setting: origin.value for origin in self.origins if not origin.problem}
        stated = {
            key: _ACKS[values.pop(key)] if key == "acks" else values.pop(key) for key in CLIENT_KEYS if key in values
        }
        config = _without_nulls(values | self.own.get("config", {}))
        return _without_nulls(self.own | stated | {"config": config or None})


def _key(name: str, side: Side, by_side: Mapping[Side, Mapping[str, Setting]], library: str) -> str:
    """Return a setting's key in the client. A copier's has a prefix if only one of its sides gets that value."""
    setting = by_side[side][name]
    if name == "acks":
        return "acks"
    if name == names.TRANSACTIONAL_ID:
        return "transactional-id"
    of_sides = [settings.get(name) for settings in by_side.values()]
    is_common = all(each is not None and (each.name, each.value) == (setting.name, setting.value) for each in of_sides)
    is_ambiguous = names.only_side(name, library) is None and name in names.SETTINGS
    return f"{side}.{setting.name}" if is_ambiguous and not is_common else setting.name


def _without_nulls(values: Document) -> Document:
    return {key: value for key, value in values.items() if value is not None}
