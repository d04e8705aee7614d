"""Adds a file's entries to a reading, as settings or as entries that are not used."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.placeholders import Lookup, Resolver, UnknownValueError
from fencepost.scenario.language.client_files.settings import Reading, Setting
from fencepost.scenario.language.keys.config_from import Place, Side

NO_SETTING = "no setting of a Kafka client"

_KEY = re.compile(r"[A-Za-z][\w.-]{0,79}")
_UNKNOWN_GROUP = "app"

Conversion = Callable[[str], str | None]


@dataclass(frozen=True)
class EntryReader:
    """Reads the entries of one section, which is meant for `side`."""

    reading: Reading
    section: Place
    side: Side | None
    lookup: Lookup | None = None

    def add_named(self, name: str, value: str | None, *, is_nested: bool = False) -> None:
        """Add an entry that has the library's own name. `is_nested`: its name spans the keys of several mappings."""
        if name == names.GROUP_ID:
            self.add_group(value)
        elif names.is_not_needed(name):
            return
        elif names.names_class(name, value or ""):
            self.add_unused("it names a class", name)
        elif name in names.SETTINGS:
            self.add_setting(name, name, value)
        elif not _KEY.fullmatch(name) or not (value or "").strip("="):  # it may be a stray line of a password
            self.add_unused(NO_SETTING, "an entry without a name or a value")
        elif (meant := names.near_miss(name)) is not None:
            self.add_unknown(meant, name, f"is not the library's name for {meant}")
        elif not is_nested and names.may_be_setting(name, value or ""):
            self.add_unknown(name, name, "is not a config of the built-in clients")
        else:
            self.add_unused(NO_SETTING, name)

    def add_setting(self, name: str, key: str, value: str | None, convert: Conversion = str) -> None:
        """Add a setting that the file calls `key`. `convert` returns the library's form of a value."""
        resolver = Resolver(self.lookup)
        try:
            converted = None if value is None else convert(resolver.resolve(value))
        except UnknownValueError as error:
            self.add_unknown(name, key, str(error))
            return
        variables = tuple(resolver.defaults_used)
        self.reading.settings.append(Setting(name, converted, self._place(key), self.side, variables=variables))

    def add_unknown(self, name: str, key: str, problem: str) -> None:
        """Add a setting that the scenario must state."""
        self.reading.settings.append(Setting(name, None, self._place(key), self.side, problem))

    def add_unused(self, reason: str, key: str) -> None:
        """Add an entry that the result lists."""
        self.reading.unused.append((self.side, reason, key))

    def add_group(self, value: str | None) -> None:
        """Record that the consumer has a group, even if its name is unknown."""
        self.reading.group = _UNKNOWN_GROUP
        with suppress(UnknownValueError):
            self.reading.group = Resolver(self.lookup).resolve(value or "")

    def _place(self, key: str) -> Place:
        return self.section.model_copy(update={"key": key})
