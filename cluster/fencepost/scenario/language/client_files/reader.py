"""Reads the files that configure one client."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.profiles import NO_PROFILE, relaxed
from fencepost.scenario.language.client_files.sections import Sections
from fencepost.scenario.language.client_files.settings import Reading, Setting
from fencepost.scenario.language.client_files.spring import ROOT, is_spring, profiles_of, read_spring
from fencepost.scenario.language.client_files.syntax import ParsedFile, split_key
from fencepost.scenario.language.keys.config_from import Side


@dataclass(frozen=True)
class Source:
    """A file, and what follows `#` in its name: a section, or Spring's profiles."""

    file: ParsedFile
    selector: str | None = None

    @property
    def profiles(self) -> list[str] | None:
        """The chosen profiles, or None if the source is not `spring.kafka`. Raises LabError for an unknown one."""
        if not is_spring(self.file):
            return None
        if self.selector is None or relaxed(split_key(self.selector.replace("/", "."))[:2]) == ROOT:
            return []
        known = profiles_of(self.file)
        chosen = [name.strip() for name in self.selector.split(",")]
        if set(chosen) <= set(known):
            return chosen
        if chosen == ["none"]:
            return [NO_PROFILE]
        if Sections(self.file).has(self.selector):
            return None
        cause = f"{self.file.name} has no profile {self.selector}, and no such section with a Kafka client setting."
        raise LabError(cause, f"Leave out the #, to read {ROOT}, or name a profile: {', '.join(known)}.", USAGE)


def split_name(name: str) -> tuple[str, str | None]:
    """Split `FILE#Section` into the file and the selector."""
    file, has_selector, selector = name.rpartition("#")
    return (file, selector) if has_selector else (name, None)


def read_client(sources: Sequence[Source], sides: Collection[Side]) -> Reading:
    """Return the settings of a client with some sides. Later files win. Raises LabError."""
    readings = []
    for is_application, group in groupby(sources, key=lambda source: source.profiles is not None):
        if is_application:
            own = list(group)
            chosen = [name for source in own for name in source.profiles or ()]
            readings.append(read_spring([source.file for source in own], chosen, sides))
        else:
            readings += [_read_section(source, sides) for source in group]
    reading = _merged(readings, sources)
    if len(sources) == 1 and len(sides) > 1 and len({side for side, _ in reading.homes}) == 1:
        # A copier's only file may be named after one side, and still have the settings that only the other has.
        reading.settings = [
            replace(each, side=None) if names.only_side(each.name, reading.library or "java") else each
            for each in reading.settings
        ]
    return reading


def _read_section(source: Source, sides: Collection[Side]) -> Reading:
    sections = Sections(source.file)
    return sections.read(sections.select(source.selector), sides)


def _merged(readings: Sequence[Reading], sources: Sequence[Source]) -> Reading:
    merged = Reading()
    for reading in readings:
        if merged.library and reading.library not in (None, merged.library):
            files = " and ".join(dict.fromkeys(source.file.name for source in sources))
            raise LabError(f"{files} are for both Spring and .NET.", "Name the files of one application.", USAGE)
        stated = {each.name for each in merged.settings}  # a framework's default does not override an earlier file
        merged.settings += [each for each in reading.settings if not (each.is_implied and each.name in stated)]
        merged.unused += reading.unused
        merged.listener = reading.listener or merged.listener
        merged.homes += reading.homes
        merged.library = reading.library or merged.library
        merged.group = reading.group or merged.group
    return merged


def settings_of(reading: Reading, side: Side, library: str) -> dict[str, Setting]:
    """Return the settings that one side ends up with, by their usual names."""
    own = (each for each in reading.settings if each.side in (side, None))
    last = {names.usual_name(each.name, library): each for each in own}
    return {
        name: each
        for name, each in last.items()
        if names.only_side(each.name, library) in (side, None) and (each.value is not None or each.problem)
    }
