"""Compares a client's keys with what its files gave it. The scenario's own keys win, under every spelling."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.clients import split_prefix
from fencepost.scenario.language.keys.config_from import ClientFiles, Origin
from fencepost.scenario.language.keys.scenario import Scenario

CLIENT_KEYS = ("acks", "transactional-id")
"""The settings that are keys of a client, and not in its `config`."""


def values_of(keys: Document) -> Document:
    """Return the settings that a client's keys state, named as in `Origin.setting`."""
    config = keys.get("config")
    own = {key: keys[key] for key in (*CLIENT_KEYS, "commit") if key in keys}
    return (config if isinstance(config, dict) else {}) | own


def is_stated(setting: str, value: str | None, stated: Mapping[str, object], library: str) -> bool:
    """Whether some settings of a client replace one from its files."""
    prefix, name = split_prefix(setting)
    if name == "enable.auto.commit" and stated.get("commit") is not None and value != "false":
        return True
    is_one_sided = names.only_side(name, library) is not None
    return any(
        names.usual_name(own_name, library) == names.usual_name(name, library)
        and (is_one_sided or own_prefix in ("", prefix))
        for own_prefix, own_name in map(split_prefix, stated)
    )


def without_replaced(document: Document, scenario: Scenario) -> Document:
    """Remove the files' values that a variant or an override states under another name, such as an alias."""
    for name in scenario.client_files.keys() & scenario.clients.keys():
        files, library = scenario.client_files[name], scenario.clients[name].library
        values = values_of(document["clients"][name])
        own = {key: value for key, value in values.items() if files.origin(key, value) is None}
        replaced = [key for key in values if key not in own and is_stated(key, str(values[key]), own, library)]
        if replaced:
            document = patched(document, {"clients": {name: {"config": dict.fromkeys(replaced)}}})
    return document


def file_warnings(document: Document, scenario: Scenario) -> Iterator[str]:
    """Yield what a result must say about the clients' files: the defaults that it took, and what it did not use."""
    for name in filter(scenario.client_files.__contains__, scenario.clients):
        files = scenario.client_files[name]
        for setting, value in values_of(document["clients"][name]).items():
            if (origin := files.origin(setting, value)) is not None and origin.variables:
                variables = " and ".join(f"${{{variable}}}" for variable in origin.variables)
                yield f"{name} has {setting}={value}, from the default of {variables} in {origin.place.file}"
        client = scenario.clients[name]
        if client.commits_after_sends and "commit" not in client.model_fields_set and _is_from_spring(files):
            yield (
                f"{name} commits only when its sends are acknowledged. Spring's container does not wait for them, "
                "so your listener must. If it does, write commit: after"
            )
        if files.not_used:
            yield f"not used by {name}, from {', '.join(files.files)}: {'; '.join(files.not_used)}"


def _is_from_spring(files: ClientFiles) -> bool:
    return any(home.place.style.startswith("spring") for home in files.homes)


def check_settled(files: ClientFiles, keys: Document, library: str) -> None:
    """Raise ValueError if the files leave a setting unknown, and the client's keys do not state it."""
    unknown = (each for each in files.origins if each.problem)
    problems = [_unsettled(each) for each in unknown if not is_stated(each.setting, None, values_of(keys), library)]
    if problems:
        raise ValueError(" ".join(dict.fromkeys(problems)))


def _unsettled(origin: Origin) -> str:
    def written(value: str) -> str:
        entry = f"{origin.setting}: {value}"
        return entry if origin.setting in CLIENT_KEYS else f"config: {{{entry}}}"

    can_be_stated = origin.setting in CLIENT_KEYS or split_prefix(origin.setting)[1] in names.SETTINGS
    remedy = f"Write {written('VALUE')}, or null" if can_be_stated else f"Write {written('null')}"
    return f"{origin.place} {origin.problem}. {remedy} to leave it out."
