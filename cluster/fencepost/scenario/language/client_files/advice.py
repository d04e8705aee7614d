"""Describes what to write in a client's file to give it a new value of a setting. No file is edited."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from fencepost.scenario.language.client_files import dotnet, names
from fencepost.scenario.language.client_files.precedence import is_stated, values_of
from fencepost.scenario.language.client_files.spring_values import TYPED
from fencepost.scenario.language.keys.clients import split_prefix
from fencepost.scenario.language.keys.config_from import ClientFiles, Home, Origin, Place
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_names import full_paths

_JSON_LITERAL = re.compile(r"-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?|true|false")


@dataclass(frozen=True)
class FileEdit:
    """A line to write in a section of a file, in that file's spelling."""

    file: str
    section: str
    line: str
    remark: str = ""


def edits_for(plan: Plan, assignments: Iterable[str]) -> tuple[FileEdit, ...]:
    """Return the edits for some settings, each as `--set` takes it."""
    if not plan.scenario.client_files:
        return ()
    pairs = (assignment.partition("=") for assignment in assignments)
    paths = [(path, value) for name, _, value in pairs for path in full_paths(name, plan.document)]
    return tuple(dict.fromkeys(edit for path, value in paths for edit in file_edits(plan, path, value)))


def file_edits(plan: Plan, path: str, value: str) -> list[FileEdit]:
    """Return the edits for a setting's whole path, or none if it does not belong in a client's file."""
    match path.split("/"):
        case ["clients", client, "config", setting]:
            pass
        case ["clients", client, "acks" as setting]:
            pass
        case _:
            return []
    files = plan.scenario.client_files.get(client)
    if files is None:
        return []
    library = plan.stated_clients[client].library
    prefix, name = split_prefix(setting)
    stated = values_of(plan.document["clients"][client])
    own = {key: each for key, each in stated.items() if files.origin(key, each) is None}
    edits = []
    for home in files.homes:
        if prefix not in ("", f"{home.side}.") or names.only_side(name, library) not in (home.side, None):
            continue
        origin = _origin(files, home, name, library)
        remarks = list(_remarks(origin, client, is_overridden=is_stated(f"{home.side}.{name}", value, own, library)))
        place = origin.place if origin and not _is_shared(plan, client, origin, prefix) else _new_place(home, name)
        remarks += [f"{other} reads this too" for other in _other_readers(plan, client, home)]
        section = f"{place.section} (profile {place.profile})" if place.profile else place.section
        edits.append(FileEdit(place.file, section, _line(place, name, value), "; ".join(remarks)))
    return list(dict.fromkeys(edits))


def _origin(files: ClientFiles, home: Home, name: str, library: str) -> Origin | None:
    """Return where the files give a setting to one side."""
    of_side = (each for each in files.origins if each.side == home.side)
    usual = names.usual_name(name, library)
    return next((each for each in of_side if names.usual_name(split_prefix(each.setting)[1], library) == usual), None)


def _is_shared(plan: Plan, client: str, origin: Origin, prefix: str) -> bool:
    """Whether changing a value where it is would also change a side for which the new value is not meant."""
    for name, files in plan.scenario.client_files.items():
        has_other_side = any(each.place == origin.place and each.side != origin.side for each in files.origins)
        if has_other_side and (name != client or prefix):
            return True
    return False


def _other_readers(plan: Plan, client: str, home: Home) -> list[str]:
    """Return the other clients whose same side has the same section."""
    return [name for name, files in plan.scenario.client_files.items() if name != client and home in files.homes]


def _remarks(origin: Origin | None, client: str, *, is_overridden: bool) -> Iterator[str]:
    if origin is not None and origin.variables:
        yield f"or set {' and '.join(origin.variables)}"
    if is_overridden:
        yield f"and remove it from {client} in the scenario"


def _new_place(home: Home, name: str) -> Place:
    """Return the place for a setting that the files lack. Spring has typed properties for some."""
    place = home.place
    if place.style == "dotnet":
        return place.model_copy(update={"key": dotnet.as_property(name, "")[0]})
    typed = [key for key, (own, _) in TYPED[home.side].items() if own == name]
    if typed and place.style.startswith("spring"):
        return place.model_copy(update={"section": place.section.removesuffix(".properties"), "key": typed[0]})
    return place.model_copy(update={"key": name})


def _line(place: Place, name: str, value: str) -> str:
    if value == "null":
        return f"remove {place.key}"
    is_property = place.key != name and dotnet.setting_of(place.key) is not None
    if is_property and place.style in ("dotnet", "json"):
        value = dotnet.as_property(name, value)[1]
    literal = value if _JSON_LITERAL.fullmatch(value) else json.dumps(value)
    match place.style:
        case "dotnet" | "json":
            return f'"{place.key}": {literal}'
        case "toml":
            return f'"{place.key}" = {literal}'
        case "yaml" | "spring-yaml":
            return f"{place.key}: {value}"
        case "ini":
            return f"{place.key}={value}"
    return f"{'.'.join(filter(None, [*place.section.split('/'), place.key]))}={value}"
