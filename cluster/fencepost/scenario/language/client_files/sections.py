"""Finds the sections of a file that have client settings, and reads one of them.

A section is a heading, a mapping, or a prefix such as `kafka.`. Its subsections `producer` and `consumer` belong to it.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from pathlib import PurePath

from fencepost.analysis.wording import first_few_text
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.client_files import dotnet, names
from fencepost.scenario.language.client_files.entries import EntryReader
from fencepost.scenario.language.client_files.settings import SIDES, Reading, side_named_in
from fencepost.scenario.language.client_files.syntax import COMMON_HEADINGS, Entry, ParsedFile, split_key
from fencepost.scenario.language.keys.config_from import Place, Side

Section = tuple[str, ...]

TOP_LEVEL = "/"

_ALWAYS_OF_A_CLIENT = {*names.ADDRESSES, names.GROUP_ID}
_SOMETIMES_OF_A_CLIENT = {
    *("client.id", "security.protocol", "sasl.mechanism", "sasl.mechanisms", "sasl.jaas.config", "sasl.username"),
    *("key.serializer", "value.serializer", "key.deserializer", "value.deserializer"),
    *("debug", "log_level", "retries", "partitioner", "batch.size", "compression.type", "compression.level"),
    *("request.timeout.ms", "socket.timeout.ms", "retry.backoff.ms", "session.timeout.ms", "isolation.level"),
}
"""Other libraries have such names too."""

_UNNEEDED_PROPERTIES = {names.letters(name): name for name in (*_ALWAYS_OF_A_CLIENT, "client.id", "security.protocol")}
_KNOWN = names.SETTINGS | _ALWAYS_OF_A_CLIENT | _SOMETIMES_OF_A_CLIENT
_NAME_PARTS_MAX = max(name.count(".") for name in _KNOWN) + 1
_OF_ANOTHER_CLIENT = re.compile(r"registry|(?:^|/)admin(?:client)?$|interceptor|reporter")
_TOPIC_CONFIG = "default.topic.config."
"""The Python and Go wrappers of librdkafka accept a nested mapping of this name."""

_LISTED_MAX = 12


@dataclass(frozen=True)
class Sections:
    """The sections of a file. They are compared without regard to case."""

    file: ParsedFile

    @cached_property
    def is_dotnet(self) -> bool:
        """Whether the file has .NET's name, or spells a property as .NET does."""
        if self.file.syntax != "json":
            return False
        keys = (entry.parts[-1] for entry in self.file.entries if entry.parts)
        has_property = any(key[0].isupper() and _property_name(key) for key in keys)
        return has_property or PurePath(self.file.name).name.lower().startswith("appsettings")

    @cached_property
    def _names(self) -> dict[Section, set[str]]:
        """The known names in each section that has some."""
        found: dict[Section, set[str]] = {}
        for entry in self.file.entries:
            if (split := self._split(entry)) is not None:
                found.setdefault(_lower(split[0]), set()).add(split[1])
        return found

    @cached_property
    def of_clients(self) -> list[Section]:
        """The sections that are evidently about Kafka clients, or else those that may be."""
        candidates = [section for section in self._names if not _OF_ANOTHER_CLIENT.search("/".join(section))]
        evident = [section for section in candidates if self._is_evident(section)]
        return evident or candidates

    def _is_evident(self, section: Section) -> bool:
        is_named = re.search("kafka|producer|consumer", "/".join(section)) is not None
        is_heading = self.file.syntax == "ini" and bool(self._names[section] - {"debug", "log_level"})
        return is_named or is_heading or not self._names[section] <= _SOMETIMES_OF_A_CLIENT

    def has_address(self, section: Section) -> bool:
        """Whether a section names the brokers."""
        return not self._names.get(section, set()).isdisjoint(names.ADDRESSES)

    def has_needed_settings(self, section: Section) -> bool:
        """Whether a section has more than addresses and logins."""
        return not self._names.get(section, set()).isdisjoint(names.SETTINGS)

    def title(self, section: Section) -> str:
        """Return a section as the file spells it, in the form that follows `#`."""
        if not section:
            return TOP_LEVEL
        return "/".join(next(each.parts for each in self.file.entries if _is_in(each, section))[: len(section)])

    def has(self, selector: str) -> bool:
        """Whether a section exists, and has a client setting."""
        return _section_of(selector) in self._names

    def select(self, selector: str | None) -> Section:
        """Return the section that follows `#`. Raises LabError if it has no client setting."""
        section = _section_of(selector or "")
        if self.file.syntax == "ini" and ".".join(section) in COMMON_HEADINGS:
            section = ()
        if selector is not None:
            has_settings = section in self._names
        elif self.file.syntax == "ini":
            has_settings = any(each in self.of_clients for each in ((), *((side,) for side in SIDES)))
        else:
            has_settings = () in self.of_clients
        if not has_settings:
            whole = f"The top level of {self.file.name}" if self.of_clients else self.file.name
            raise self._choose(f"{f'{self.file.name}#{selector}' if selector else whole} has no Kafka client setting.")
        if selector is None and self._unread(section):
            raise self._choose(f"{self.file.name} has client settings in several sections.")
        return section

    def _choose(self, cause: str) -> LabError:
        if not self.of_clients:
            return LabError(cause, "Name a file that has the library's own names, such as bootstrap.servers.", USAGE)
        choices = [f"{self.file.name}#{self.title(section)}" for section in self.of_clients]
        return LabError(cause, f"Name a section that has some: {first_few_text(choices, _LISTED_MAX)}.", USAGE)

    def _unread(self, section: Section) -> list[Section]:
        """Return the sections with settings above and below a section, which its client does not get."""
        read = {*self._layers(section)}
        related = (each for each in self.of_clients if each[: len(section)] == section[: len(each)])
        return [each for each in related if each not in read and self.has_needed_settings(each)]

    def _layers(self, section: Section) -> list[Section]:
        """Return the sections that make up one, with the most specific last."""
        inherited: list[Section] = [()] if self.file.syntax == "ini" and section else []
        return [*inherited, section, *((*section, side) for side in SIDES)]

    def read(self, section: Section, sides: Collection[Side] = SIDES) -> Reading:
        """Return the settings of a section. Its name can suggest a side only among `sides`, which the client has."""
        suggested = self.side_of(section)
        reading = Reading(library="librdkafka" if self.is_dotnet else None)
        layers = self._layers(section)
        by_layer: dict[Section, list[Entry]] = {layer: [] for layer in layers}
        for entry in self.file.entries:
            if (layer := self._layer_of(entry, layers)) is not None:
                by_layer[layer].append(entry)
        for layer, entries in by_layer.items():
            if entries:
                is_subsection = len(layer) > len(section)
                side = self.side_of(layer) if is_subsection else suggested
                self._read_layer(reading, layer, entries, side if is_subsection or side in sides else None)
        for other in self._unread(section):
            reading.unused.append((None, "another section", f"{self.file.name}#{self.title(other)}"))
        return reading

    def side_of(self, section: Section) -> Side | None:
        """Return the side that the name of a section, or else of the file, suggests."""
        titles = (*reversed(section), PurePath(self.file.name).name)
        return next(filter(None, map(side_named_in, titles)), None)

    def _layer_of(self, entry: Entry, layers: list[Section]) -> Section | None:
        """Return the layer that has an entry. Settings and headings of other sections are in none."""
        layer = next((each for each in reversed(layers) if _is_in(entry, each)), None)
        if layer is None:
            return None
        if self.file.syntax == "ini" and not layer and len(entry.path) > 1:
            return None
        others = (each for each in self.of_clients if len(each) > len(layer) and each not in layers)
        return None if any(_is_in(entry, each) for each in others) else layer

    def _read_layer(self, reading: Reading, layer: Section, entries: list[Entry], side: Side | None) -> None:
        has_dotted_names = any("." in entry.path[-1] for entry in entries)
        style = "dotnet" if self.is_dotnet and not has_dotted_names else self.file.syntax
        place = Place(file=self.file.name, section=self.title(layer) if layer else "", style=style)
        reading.homes.append((side, place))
        reader = EntryReader(reading, place, side)
        for entry in entries:
            own = entry.parts[len(layer) :]
            if self.is_dotnet and len(own) == 1:
                dotnet.add_property(reader, own[0], entry.value)
            else:
                is_nested = len(split_key(entry.path[-1])) < len(own)
                reader.add_named(".".join(own).removeprefix(_TOPIC_CONFIG), entry.value, is_nested=is_nested)

    def _split(self, entry: Entry) -> tuple[Section, str] | None:
        """Return an entry's section and the library's name for it, if it has a known one."""
        parts = entry.parts
        for start in range(max(0, len(parts) - _NAME_PARTS_MAX), len(parts)):
            if (name := ".".join(parts[start:])) in _KNOWN:
                is_topic_config = ".".join([*parts[:start], ""]).endswith(_TOPIC_CONFIG)
                return parts[: start - _TOPIC_CONFIG.count(".") if is_topic_config else start], name
        if self.is_dotnet and parts and (own := _property_name(parts[-1])) is not None:
            return parts[:-1], own
        return None


def _property_name(key: str) -> str | None:
    return dotnet.setting_of(key) or _UNNEEDED_PROPERTIES.get(key.lower())


def _section_of(selector: str) -> Section:
    return _lower(tuple(split_key(selector.replace("/", "."))))


def _lower(parts: Section) -> Section:
    return tuple(part.lower() for part in parts)


def _is_in(entry: Entry, section: Section) -> bool:
    return len(entry.parts) > len(section) and _lower(entry.parts[: len(section)]) == section
