"""Translate the settings of `fencepost test` into the keys of a scenario's program."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.message_names import split_message
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.contract import RESULTS, Contract
from fencepost.scenario.language.programs.program import ANY_PORT
from fencepost.scenario.language.programs.service_settings import CONTRACT, GROUPS, SETTINGS
from fencepost.service.suite.options import describe_problem, format_of, read_samples
from fencepost.service.suite.record_templates import read_record_templates
from fencepost.service.suite.settings_file import SuiteSettings, as_arguments

_TOPIC_SETTINGS = (
    "template",
    "sample",
    "records",
    "key",
    "key-format",
    "key-schema",
    "key-message",
    "header",
    "format",
    "schema",
    "message",
)
_VERDICT_KEYS = ("guarantee", "strict", "output-id", "recovery")
VERDICT_SETTINGS = (*_VERDICT_KEYS, "no-filter", *(setting.name for setting in GROUPS[CONTRACT]))
"""The settings that apply to a saved test."""


def program_keys(settings: SuiteSettings, notify: Callable[[str], None] = lambda _: None) -> Document:
    """Return the keys, in which settings that were not given are empty. Raises LabError (usage).

    `notify` gets a sentence for each part of the user's files that the test does not use.
    """
    values = settings.values
    inputs, sample = values.get("input", []), values.get("sample")
    templates, by_topic = _inputs(values, settings.directory or Path())
    program: Document = {
        **_start(values),
        "cwd": settings.directory,
        "config-files": [str(path.absolute()) for path in values.get("config-file", ())],
        "verify": {
            "input": next(iter([*inputs, *by_topic]), None),
            "inputs": by_topic,
            "feed": {"run": values.get("feed"), "url": values.get("feed-url")},
            "templates": [*templates, *(read_samples(sample) if sample else ())],
            "yields": values.get("no-filter") and [1],
            **_encodings(values),
        },
    }
    for name, value in values.items():
        if target := SETTINGS[name].target:
            section, _, key = target.rpartition("/")
            (program.setdefault(section, {}) if section else program)[key] = value
    _add_contract(program, settings)
    _add_records(program["verify"], settings, notify)
    return program


def _add_records(verify: Document, settings: SuiteSettings, notify: Callable[[str], None]) -> None:
    """Read the records files. An input topic without any other templates uses its records in the project file."""
    project, common_file = settings.project, settings.values.get("records")
    if common_file:
        verify["records"] = read_record_templates(common_file, notify)
    files: dict[str, Path] = {}
    for topic in filter(None, dict.fromkeys([verify["input"], *verify["inputs"]])):
        keys = verify["inputs"].get(topic, verify)
        own_file = keys.pop("records", None) if keys is not verify else None
        if own_file is None and not (keys["templates"] or verify["templates"] or common_file):
            own_file = project.records_file(topic)
        if own_file is not None:
            keys["records"] = read_record_templates(own_file, notify)
        if file := own_file or (None if keys["templates"] else common_file):
            files[topic] = file
    for note in project.notes(verify, files):
        notify(note)


def contract_keys(settings: SuiteSettings) -> Document:
    """Return the contract that the settings state. Raises LabError (usage)."""
    keys = {
        setting.name: settings.values[setting.name] for setting in GROUPS[CONTRACT] if setting.name in settings.values
    }
    try:
        return Contract.model_validate(keys).to_document()
    except ValidationError as error:
        name, *path = error.errors()[0]["loc"] or ("",)
        where = [settings.label(str(name)), *(part for part in path if isinstance(part, str))] if name else []
        remedy = f"For example: {name}: {SETTINGS[str(name)].example}" if name else "Correct the contract."
        raise LabError(": ".join([*where, describe_problem(error)]), remedy, USAGE) from None


def written_topics(settings: SuiteSettings) -> list[str]:
    """Return the topics to which the service writes its normal output. Raises LabError (usage)."""
    values, contract = settings.values, Contract.model_validate(contract_keys(settings))
    named = [name for name in contract.destinations if name != RESULTS and name not in sink_keys(values)]
    topics = dict.fromkeys([*values.get("output", ()), *named, *values.get("via", ())])
    return [name for name in topics if name not in contract.dead_letter]


def verdict_keys(settings: SuiteSettings) -> Document:
    """Return the keys of `verify` that only affect the verdict, so that they can apply to a saved run."""
    values = settings.values
    keys = {name: values[name] for name in _VERDICT_KEYS if name in values}
    return keys | {"contract": contract_keys(settings)} | ({"yields": [1]} if values.get("no-filter") else {})


def sink_keys(values: Mapping[str, Any]) -> Document:
    """Return the settings of each sink by its name. Raises LabError (usage)."""
    described = values.get("sinks") or {}
    if not isinstance(described, dict):
        raise LabError("`sinks` must map each sink to its settings.", "See `fencepost test --init`.", USAGE)
    return {str(name): described.get(name) or {} for name in [*values.get("sink", ()), *described]}


def _add_contract(program: Document, settings: SuiteSettings) -> None:
    """Add the contract and the sinks. A topic that the contract names needs no entry in `output`."""
    verify, sinks, keys = program["verify"], sink_keys(settings.values), contract_keys(settings)
    if both := [name for name in sinks if name in program.get("dependencies", ())]:
        raise LabError(f"{both[0]} is both a sink and a dependency.", "Fencepost serves a sink itself.", USAGE)
    contract, listed = Contract.model_validate(keys), verify.get("output", [])
    if RESULTS in contract.destinations and not verify.get("results") and RESULTS not in listed:
        remedy = "Add a `results` command. For a topic of that name, list it in `output`."
        raise LabError("The contract names `results`, but nothing prints them.", remedy, USAGE)
    named = [name for name in contract.destinations if name != RESULTS and name not in sinks]
    topics = sorted(dict.fromkeys([*listed, *named]), key=lambda name: name in contract.dead_letter)
    verify |= {"contract": keys, "sinks": sinks, "output": topics}
    program["dependencies"] = {**program.get("dependencies", {}), **dict.fromkeys(sinks, ANY_PORT)}


def _inputs(values: Mapping[str, Any], directory: Path) -> tuple[list[str | None], Document]:
    """Return the common templates, and the keys of each input topic if there are several."""
    names, described = values.get("input", []), values.get("inputs") or {}
    if not isinstance(described, dict) or not all(isinstance(keys or {}, dict) for keys in described.values()):
        raise LabError("`inputs` must map each topic to its settings.", "See `fencepost test --init`.", USAGE)
    given = {name: described.get(name) or {} for name in [*(names if len(names) > 1 else ()), *described]}
    by_topic = {str(name): _topic_keys(keys, directory) for name, keys in given.items()}
    common = []
    for template in values.get("template", ()):
        topic, _, text = (template or "").partition("=")
        if text and topic in by_topic:
            by_topic[topic]["templates"] = [*by_topic[topic]["templates"], text]
        else:
            common.append(template)
    return common, by_topic


def _topic_keys(settings: Mapping[str, Any], directory: Path) -> Document:
    """Translate one topic's settings, which have the same names as those for all input."""
    if unknown := [name for name in settings if name not in _TOPIC_SETTINGS]:
        cause = f"inputs: unknown setting {unknown[0]!r}{did_you_mean(unknown[0], _TOPIC_SETTINGS)}"
        raise LabError(cause, f"A topic may have {', '.join(_TOPIC_SETTINGS)}.", USAGE)
    keys = dict(settings)
    template, sample = keys.pop("template", []), keys.pop("sample", None)
    templates = template if isinstance(template, list) else [template]
    keys["templates"] = [*templates, *(read_samples(directory / str(sample)) if sample else ())]
    if "records" in keys:
        keys["records"] = directory / str(keys["records"])
    keys["headers"] = keys.pop("header", None)
    key_schema = keys.pop("key-schema", None)
    keys["key-encoding"] = _key_encoding(
        directory / str(key_schema) if key_schema else None, keys.pop("key-message", None)
    )
    if encoding := {name: keys.pop(name) for name in ("format", "schema", "message") if name in keys}:
        schema = directory / str(encoding["schema"]) if "schema" in encoding else None
        keys["encoding"] = {**encoding, "schema": schema, "format": encoding.get("format") or format_of(schema)}
    return keys


def _key_encoding(schema: Path | None, message: str | None) -> Document:
    if message and schema is None:
        raise LabError("The key's Protobuf message needs a schema.", "Name its file with --key-schema.", USAGE)
    return {
        "format": format_of(schema, "End its name in .avsc, .proto or .json."),
        "schema": schema,
        "message": message,
    }


def has_registry(values: Mapping[str, Any]) -> bool:
    """Whether the test runs a schema registry."""
    has_schema = values.get("schema") or {values.get("format"), values.get("output-format")} & {"avro", "protobuf"}
    topics = values["inputs"].values() if isinstance(values.get("inputs"), dict) else ()
    has_own_schema = any(isinstance(keys, dict) and keys.keys() & {"schema", "key-schema"} for keys in topics)
    is_implied = has_schema or has_own_schema or values.get("key-schema") or values.get("registry-port")
    return bool(values.get("registry", is_implied))


def _start(values: Mapping[str, Any]) -> Document:
    run, files = values.get("run"), [str(file.absolute()) for file in values.get("compose", ())]
    if bool(files) != bool(values.get("service")):
        remedy = "Give both --compose FILE and --service NAMES."
        raise LabError("A Compose test needs the file and the services under test.", remedy, USAGE)
    if files and run:
        raise LabError("The service has both a command and a Compose file.", "Remove one of them.", USAGE)
    if files:
        others = {key: values.get(key) for key in ("support", "replace")}
        return {"compose": {"files": files, "services": values["service"], **others}}
    if isinstance(run, dict):
        return {"processes": {name: as_arguments(command) for name, command in run.items()}}
    if not run:
        remedy = "Put it after --, as in `-- python billing.py`, or write a settings file with `fencepost test --init`."
        raise LabError("The command that starts the service is missing.", remedy, USAGE)
    return {"run": as_arguments(run)}


def _encodings(values: Mapping[str, Any]) -> Document:
    schema, message, registry = values.get("schema"), values.get("message"), values.get("registry")
    output_format, output_schema = values.get("output-format"), values.get("output-schema")
    format_ = values.get("format") or format_of(schema)
    if format_ in ("avro", "protobuf") and values.get("input") and schema is None:
        raise LabError(f"Input in the format {format_} needs a schema.", "Name its file with --schema.", USAGE)
    input_file, in_path = split_message(schema) if schema else (None, None)
    output_has_input_message = registry is False and not output_schema  # otherwise each record names its own
    return {
        "input-encoding": {"format": format_, "schema": schema, "message": message},
        "key-encoding": _key_encoding(values.get("key-schema"), values.get("key-message")),
        "output-encoding": {
            "format": output_format or format_of(output_schema) or format_,
            "schema": output_schema or (None if output_format else input_file),
            "message": values.get("output-message") or ((message or in_path) if output_has_input_message else None),
        },
        "registry": has_registry(values),
    }
