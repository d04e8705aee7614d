"""Reads `spring.kafka` from Spring Boot's files.

Spring first merges its files property by property. A client then gets these, of which the later ones win:

    1. The listener container's `enable.auto.commit=false`. The container commits after each batch instead.
    2. `spring.kafka.properties`
    3. The typed properties of its side. `isolation-level` has a default, which therefore overrides step 2.
    4. The `properties` of its side
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.entries import EntryReader
from fencepost.scenario.language.client_files.profiles import (
    NO_PROFILE,
    ProfileDocument,
    documents_of,
    relaxed,
    with_included,
)
from fencepost.scenario.language.client_files.sections import Sections
from fencepost.scenario.language.client_files.settings import SIDES, Reading, Setting
from fencepost.scenario.language.client_files.spring_listener import add_listener_property, default_commit
from fencepost.scenario.language.client_files.spring_values import TYPED
from fencepost.scenario.language.client_files.syntax import Entry, ParsedFile, split_key
from fencepost.scenario.language.keys.config_from import Place, Side, Style

ROOT = "spring.kafka"

_CANONICAL_NAME = re.compile(r"[a-z0-9.-]+")
_NO_PROPERTY = "Spring Boot does not pass it to the client"


@dataclass(frozen=True)
class _Property:
    entry: Entry
    document: ProfileDocument

    def section(self, name: str) -> Place:
        return _place(self.document.file, name, ",".join(self.document.conditions))


def is_spring(file: ParsedFile) -> bool:
    """Whether a file has something under `spring.kafka`."""
    return any(relaxed(entry.parts[:2]) == ROOT and len(entry.parts) > 2 for entry in file.entries)


def profiles_of(file: ParsedFile) -> list[str]:
    """Return the profiles that a file can be read with."""
    named = [name for document in documents_of(file) for name in document.profiles]
    groups = [entry.parts[3] for entry in file.entries if relaxed(entry.parts[:-1]) == "spring.profiles.group"]
    return list(dict.fromkeys([*named, *groups, NO_PROFILE]))


def read_spring(files: Sequence[ParsedFile], chosen: Sequence[str], sides: Collection[Side]) -> Reading:
    """Read the files of one application. Raises LabError if no profile is chosen, although one matters to `sides`."""
    documents = [document for file in files for document in documents_of(file)]
    if not chosen:
        _require_no_choice(documents, sides)
    active = with_included(chosen or [NO_PROFILE], documents)
    reading = _read([document for document in documents if document.applies_to(active)], files[-1])
    if not chosen and _activates_other_files(documents):
        reading.unused.append((None, "list the profile's file in config-from", "spring.profiles.active"))
    for document in documents:
        _require_one_spelling(document)
    for file in files:
        sections = Sections(file)
        for section in sections.of_clients:
            if relaxed(section[:2]) != ROOT and sections.has_needed_settings(section):
                reading.unused.append((None, f"it is outside {ROOT}", f"{file.name}#{sections.title(section)}"))
    return reading


def _activates_other_files(documents: Sequence[ProfileDocument]) -> bool:
    """Whether the only file names an active profile, whose settings would then be in a file of their own."""
    entries = (entry for document in documents for entry in document.entries)
    has_active = any(relaxed(entry.parts[:3]) == "spring.profiles.active" for entry in entries)
    return has_active and len(documents) == 1


def _require_one_spelling(document: ProfileDocument) -> None:
    """Which of `batch-size` and `batchSize` Spring prefers depends on their spellings and their order."""
    first: dict[str, Entry] = {}
    for entry in document.entries:
        earlier = first.setdefault(relaxed(entry.parts), entry)
        is_conflict = earlier.path != entry.path and earlier.value != entry.value
        if is_conflict and relaxed(entry.parts[:2]) == ROOT and not names.is_not_needed(".".join(entry.parts[2:])):
            cause = f"{document.file.name} gives {'.'.join(entry.parts)} two values, under different spellings."
            raise LabError(cause, "Remove one.", USAGE)


def _require_no_choice(documents: Sequence[ProfileDocument], sides: Collection[Side]) -> None:
    def values(applied: Sequence[ProfileDocument]) -> dict[tuple[Side, str], tuple[str | None, str]]:
        reading = _read(applied, documents[-1].file)
        settings = [*reading.settings, *reading.listener.values()]
        return {
            (side, each.name): (each.value, each.problem)
            for side in sides
            for each in settings
            if each.side in (side, None) and names.only_side(each.name, "java") in (side, None)
        }

    plain = values([document for document in documents if not document.conditions])
    for document in documents:
        applied = [each for each in documents if each is document or not each.conditions]
        if document.conditions and values(applied) != plain:
            name = document.file.name
            choices = ", ".join(f"{name}#{each}" for each in profiles_of(document.file) if each != NO_PROFILE)
            raise LabError(
                f"In {name}, the profile {', '.join(document.conditions)} changes a Kafka setting.",
                f"Choose one: {choices}, or {name}#{NO_PROFILE} for none.",
                USAGE,
            )


def _place(file: ParsedFile, section: str, profile: str = "") -> Place:
    style: Style = "spring-properties" if file.syntax == "properties" else "spring-yaml"
    return Place(file=file.name, section=section, style=style, profile=profile)


def _read(documents: Sequence[ProfileDocument], last_file: ParsedFile) -> Reading:
    properties = [_Property(entry, document) for document in documents for entry in document.entries]
    exact = {".".join(each.entry.parts): each.entry.value or "" for each in properties}
    by_relaxed_name = {relaxed(each.entry.parts): each.entry.value or "" for each in properties}

    def lookup(name: str) -> str | None:
        is_relaxed = _CANONICAL_NAME.fullmatch(name) is not None
        return by_relaxed_name.get(relaxed(split_key(name))) if is_relaxed else exact.get(name)

    common, typed, own = Reading(), Reading(), Reading()
    for each in properties:
        parts, value = each.entry.parts[2:], each.entry.value
        if relaxed(each.entry.parts[:3]) == "spring.config.import":
            common.unused.append((None, "list the imported files in config-from", "spring.config.import"))
        if relaxed(each.entry.parts[:2]) != ROOT or not parts:
            continue
        side = next((side for side in SIDES if side == names.letters(parts[0])), None)
        section, parts = (ROOT, parts) if side is None else (f"{ROOT}.{side}", parts[1:])
        if len(parts) > 1 and names.letters(parts[0]) == "properties":
            reader = EntryReader(common if side is None else own, each.section(f"{section}.properties"), side, lookup)
            _add_map_entry(reader, ".".join(parts[1:]), each.entry)
        elif parts and side is not None:
            _add_typed(EntryReader(typed, each.section(section), side, lookup), side, ".".join(parts), value)
        elif parts:
            _add_other(EntryReader(common, each.section(section), None, lookup), ".".join(parts), value)

    def implied(name: str, key: str, value: str) -> Setting:
        place = _place(last_file, f"{ROOT}.consumer").model_copy(update={"key": key})
        return Setting(name, value, place, "consumer", is_implied=True)

    last_typed = {(each.side, each.name): each for each in typed.settings}
    return Reading(
        settings=[
            implied("enable.auto.commit", "enable-auto-commit", "false"),
            *common.settings,
            implied("isolation.level", "isolation-level", "read_uncommitted"),
            *(each for each in last_typed.values() if each.value is not None or each.problem),
            *own.settings,
        ],
        library="java",
        unused=[*common.unused, *typed.unused, *own.unused],
        homes=[(side, _place(last_file, f"{ROOT}.{side}.properties")) for side in SIDES],
        listener={"commit": default_commit(_place(last_file, ROOT))} | common.listener,
        group=own.group or typed.group or common.group,
    )


def _add_map_entry(reader: EntryReader, name: str, entry: Entry) -> None:
    if entry.is_list and name in names.SETTINGS:  # Spring adds an index to the name, which the client then ignores
        reader.add_unused(f"{_NO_PROPERTY} as a list", name)
    else:
        reader.add_named(name, entry.value or "")


def _add_typed(reader: EntryReader, side: Side, key: str, value: str | None) -> None:
    by_relaxed_name = {names.letters(name): typed for name, typed in TYPED[side].items()}
    relaxed_key = relaxed(key.split("."))
    if relaxed_key in by_relaxed_name:
        name, convert = by_relaxed_name[relaxed_key]
        reader.add_setting(name, key, value, convert)
    elif relaxed_key == "groupid":
        reader.add_group(value)
    elif value and not names.is_not_needed(key):
        reader.add_unused(_NO_PROPERTY, f"{side}.{key}")


def _add_other(reader: EntryReader, key: str, value: str | None) -> None:
    """Add a property that is neither in a side nor in `properties`."""
    relaxed_key = relaxed(key.split("."))
    part = relaxed_key.partition(".")[0]
    if not value or names.is_not_needed(key) or relaxed_key == "template.defaulttopic":
        return
    if part in ("listener", "retry"):
        add_listener_property(replace(reader, side="consumer"), key, value)
    elif part in ("admin", "streams"):
        reader.add_unused("it is for another client", part)
    else:
        reader.add_unused(_NO_PROPERTY, key)
