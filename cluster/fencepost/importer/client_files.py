"""Adds the producers and consumers that an application's file configures. Each section is a client of its own."""

from __future__ import annotations

from collections.abc import Collection

from fencepost.importer.client_settings import LIBRDKAFKA_ONLY
from fencepost.importer.configs import invalid_value
from fencepost.importer.inventory import ImportedClient, Inventory
from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.client_files.reader import Source, read_client, settings_of
from fencepost.scenario.language.client_files.sections import Section, Sections
from fencepost.scenario.language.client_files.settings import SIDES, Reading, side_named_in
from fencepost.scenario.language.client_files.spring import is_spring
from fencepost.scenario.language.client_files.syntax import FileSyntaxError, ParsedFile, parse
from fencepost.scenario.language.keys.config_from import Side

_NEEDS_LIBRDKAFKA = "only librdkafka has these, so add --library librdkafka"
_UNKNOWN_TRANSACTIONAL_ID = "imported"


def read_client_file(inventory: Inventory, text: str, source: str, selector: str | None = None) -> bool:
    """Add the clients of a file, or of one section. Return False if it is no such file. Raises LabError."""
    try:
        file = parse(text, source)
    except FileSyntaxError:
        if selector is not None or "bootstrap" in text.lower():
            raise
        return False
    if selector is not None or is_spring(file):
        _add_reading(inventory, read_client([Source(file, selector)], SIDES), source)
        return True
    sections = Sections(file)
    clients = _client_sections(sections)
    is_inherited = file.syntax == "ini" and () in clients and not any((side,) in sections.of_clients for side in SIDES)
    covered: set[Side] = set()
    for section in sorted(clients, key=lambda section: not section):
        reading = sections.read(section)
        sides = _sides(reading, inventory)
        if not section and is_inherited and covered:  # the top level is a client only where no section is one
            sides = [side for side in sides if side not in covered]
            if not sides:
                continue
        _add_reading(inventory, reading, source, sides)
        covered.update(sides)
    return bool(clients)


def add_properties(inventory: Inventory, file: ParsedFile, sides: Collection[Side]) -> None:
    """Add a file of plain properties, whose sides are known."""
    sections = Sections(file)
    for section in dict.fromkeys([(), *_client_sections(sections)]):
        _add_reading(inventory, sections.read(section, sides=()), file.name, () if section else sides)


def _client_sections(sections: Sections) -> list[Section]:
    """Return the sections that each configure a client. A Helm chart's values or a topic can have the same names."""
    has_headings = sections.file.syntax == "ini"
    found = [
        section
        for section in sections.of_clients
        if has_headings or not section or sections.has_address(section) or side_named_in("/".join(section))
    ]
    if has_headings and found and () not in found and any((side,) in found for side in SIDES):
        found.append(())
    return [section for section in found if not (section and section[-1] in SIDES and section[:-1] in found)]


def _add_reading(inventory: Inventory, reading: Reading, source: str, sides: Collection[Side] = ()) -> None:
    notes, library = inventory.notes, reading.library or inventory.library
    for setting in reading.settings:
        if setting.name in LIBRDKAFKA_ONLY and library == "java" and reading.library is None:
            notes.cannot_apply(_NEEDS_LIBRDKAFKA, setting.name)
    for setting in reading.listener.values():
        if not setting.is_implied:
            notes.omit("only config-from reads it", setting.place.key)
    for _, reason, key in reading.unused:
        notes.omit(reason, key)
    sides = sides or _sides(reading, inventory)
    for setting in reading.settings:
        own_side = names.only_side(setting.name, library)
        is_taken = any(setting.side in (side, None) and own_side in (side, None) for side in sides)
        if not is_taken and not setting.is_implied:
            notes.omit(f"only a {own_side} has it", setting.name)
    if not sides:
        notes.cannot_apply("no producer or consumer settings", source)
    if "producer" in sides:
        inventory.producers.append(ImportedClient(library, _config(inventory, reading, "producer")))
    if "consumer" in sides:
        group = {names.GROUP_ID: reading.group} if reading.group else {}
        inventory.consumers.append(ImportedClient(library, _config(inventory, reading, "consumer") | group))


def _sides(reading: Reading, inventory: Inventory) -> Collection[Side]:
    """Return the sides that a file configures."""
    library = reading.library or inventory.library
    stated = [setting for setting in reading.settings if not setting.is_implied]
    named = {setting.side for setting in stated}
    if reading.library != "java":  # Spring always has a place for both sides
        named.update(side for side, _ in reading.homes)
    evident = {names.only_side(setting.name, library) for setting in stated if setting.side is None}
    if None in evident and named - {None}:  # a part that is common to the sides
        return SIDES
    if reading.group and (named != {"producer"} or reading.library == "java"):
        evident.add("consumer")
    return [side for side in SIDES if side in named | evident] or (SIDES if stated or reading.library else ())


def _config(inventory: Inventory, reading: Reading, side: Side) -> dict[str, str]:
    config = {}
    for setting in settings_of(reading, side, reading.library or inventory.library).values():
        if setting.variables:
            inventory.notes.assume("Assumed the default of the placeholder in", setting.name)
        if setting.value is not None:
            config[setting.name] = setting.value
        elif setting.name in names.ACKS:
            raise invalid_value("acks")
        elif setting.name == names.TRANSACTIONAL_ID:
            config[setting.name] = _UNKNOWN_TRANSACTIONAL_ID
        else:
            inventory.notes.cannot_apply(f"it {setting.problem}", setting.place.key)
    return config
