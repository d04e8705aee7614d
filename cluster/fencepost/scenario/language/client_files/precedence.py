"""Compares a client's keys with what its files gave it. The scenario's own keys win, under every spelling."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from pydantic import ValidationError

from fencepost.analysis.scenario_defaults import default_library
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.client_files import names
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.keys.clients import split_prefix
from fencepost.scenario.language.keys.config_from import CLIENT_FILES, ClientFiles, Origin
from fencepost.scenario.language.keys.scenario import Scenario
from fencepost.scenario.language.validation_errors import problems_of

CLIENT_KEYS = ("acks", "transactional-id", "commit", "commit-each", "instances")
"""The settings that are keys of a client, and not in its `config`."""
_REMEDIES = {
    "commit": "Write what comes closest: commit: before or after, commit: after-work for a copier that does not wait "
    "for its sends, or enable.auto.commit: true with auto.commit.interval.ms under config.",
    "instances": "Write the number of consumers in all processes, as in instances: 6.",
}


def values_of(keys: Document) -> Document:
    """Return the settings that a client's keys state, named as in `Origin.setting`."""
    config = keys.get("config")
    own = {key: keys[key] for key in CLIENT_KEYS if key in keys}
    return (config if isinstance(config, dict) else {}) | own


def is_stated(setting: str, value: str | None, stated: Mapping[str, object], library: str) -> bool:
    """Whether some settings of a client replace one from its files."""
    prefix, name = split_prefix(setting)
    if name == "enable.auto.commit" and stated.get("commit") is not None and value != "false":
        return True
    if name in ("commit", "commit-each") and _commits_automatically(stated):
        return True
    if name == "commit-each" and stated.get("commit") == "before":
        return True
    is_one_sided = names.only_side(name, library) is not None
    return any(
        names.usual_name(own_name, library) == names.usual_name(name, library)
        and (is_one_sided or own_prefix in ("", prefix))
        for own_prefix, own_name in map(split_prefix, stated)
    )


def _commits_automatically(stated: Mapping[str, object]) -> bool:
    values = (value for name, value in stated.items() if split_prefix(name)[1] == "enable.auto.commit")
    return any(str(value).lower() == "true" for value in values)


def without_replaced(document: Document) -> Document:
    """Remove the files' values that a variant or an override replaces under another name, such as an alias.

    This precedes validation, to which the two would be a conflict. Raises ScenarioError for an invalid record.
    """
    for name, files, keys in _clients_with_files(document):
        library, values = str(keys.get("library", default_library(document))), values_of(keys)
        own = {key: value for key, value in values.items() if files.origin(key, value) is None}
        replaced = [key for key in values if key not in own and is_stated(key, str(values[key]), own, library)]
        for key in replaced:
            removal = {key: None} if key in CLIENT_KEYS else {"config": {key: None}}
            document = patched(document, {"clients": {name: removal}})
    return document


def _clients_with_files(document: Document) -> Iterator[tuple[str, ClientFiles, Document]]:
    """Yield the name, the files and the keys of each. A section that is no mapping is left for validation to report."""
    records, clients = document.get(CLIENT_FILES), document.get("clients")
    if not isinstance(records, dict) or not isinstance(clients, dict):
        return
    for name, record in records.items():
        if isinstance(clients.get(name), dict):
            yield name, _client_files(name, record), clients[name]


def _client_files(name: str, record: object) -> ClientFiles:
    try:
        return ClientFiles.model_validate(record)
    except ValidationError as error:
        raise ScenarioError(problems_of(record, error, within=(CLIENT_FILES, name))) from None


def file_warnings(document: Document, scenario: Scenario) -> Iterator[str]:
    """Yield what a result must say about the clients' files: what it assumed, and what it did not use."""
    for name in filter(scenario.client_files.__contains__, scenario.clients):
        files = scenario.client_files[name]
        for setting, value in values_of(document["clients"][name]).items():
            if (origin := files.origin(setting, value)) is not None and origin.variables:
                variables = " and ".join(f"${{{variable}}}" for variable in origin.variables)
                yield f"{name} has {setting}={value}, from the default of {variables} in {origin.place.file}"
        if scenario.clients[name].commits_after_sends and "commit" not in document["clients"][name]:
            yield (
                f"{name} is assumed to wait for its sends before it commits, which no setting shows. "
                "Write commit: after if your code does, or else commit: after-work"
            )
        if files.not_used:
            yield f"not used by {name}, from {', '.join(files.files)}: {'; '.join(files.not_used)}"


def check_settled(files: ClientFiles, keys: Document, library: str) -> None:
    """Raise ValueError if the files leave a setting unknown, and the client's keys do not state it."""
    unknown = (each for each in files.origins if each.problem)
    problems = [_unsettled(each) for each in unknown if not is_stated(each.setting, None, values_of(keys), library)]
    if problems:
        raise ValueError(" ".join(dict.fromkeys(problems)))


def without_unknown(document: Document, paths: Collection[str]) -> Document:
    """Stop requiring the settings at some paths, because each run will get a value for them."""
    for name, files, keys in _clients_with_files(document):
        library = str(keys.get("library", default_library(document)))
        given = dict.fromkeys(path.rpartition("/")[2] for path in paths if path.startswith(f"clients/{name}/"))
        kept = [each for each in files.origins if not (each.problem and is_stated(each.setting, None, given, library))]
        origins = [each.model_dump(by_alias=True, exclude_defaults=True) for each in kept]
        if len(kept) < len(files.origins):
            document = patched(document, {CLIENT_FILES: {name: {"origins": origins}}})
    return document


def _unsettled(origin: Origin) -> str:
    if origin.setting in _REMEDIES:
        return f"{origin.place} {origin.problem}. {_REMEDIES[origin.setting]}"

    def written(value: str) -> str:
        entry = f"{origin.setting}: {value}"
        return entry if origin.setting in CLIENT_KEYS else f"config: {{{entry}}}"

    can_be_stated = origin.setting in CLIENT_KEYS or split_prefix(origin.setting)[1] in names.SETTINGS
    remedy = f"Write {written('VALUE')}, or null" if can_be_stated else f"Write {written('null')}"
    return f"{origin.place} {origin.problem}. {remedy} to leave it out."
