"""Translate the settings of `fencepost test` into the keys of a scenario's program."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fencepost.base.service_settings import SETTINGS
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario.language.document import Document
from fencepost.scenario.suite.options import format_of, read_samples
from fencepost.scenario.suite.settings_file import Settings, as_arguments


def program_keys(settings: Settings) -> Document:
    """Return the keys, in which settings that were not given are empty. Raises LabError (usage)."""
    values = settings.values
    inputs, sample = values.get("input", []), values.get("sample")
    if len(inputs) > 1:
        raise LabError("Only one input topic can be fed.", "Create the others with --topic.", USAGE)
    program: Document = {
        **_start(values),
        "cwd": settings.directory,
        "verify": {
            "input": next(iter(inputs), None),
            "templates": [*values.get("template", ()), *(read_samples(sample) if sample else ())],
            "yields": values.get("no-filter") and [1],
            **_encodings(values),
        },
    }
    for name, value in values.items():
        if target := SETTINGS[name].target:
            section, _, key = target.rpartition("/")
            (program.setdefault(section, {}) if section else program)[key] = value
    return program


def has_registry(values: Mapping[str, Any]) -> bool:
    """Whether the test runs a schema registry."""
    has_schema = values.get("schema") or {values.get("format"), values.get("output-format")} & {"avro", "protobuf"}
    return bool(values.get("registry", has_schema))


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
    return {
        "input-encoding": {"format": format_, "schema": schema, "message": message},
        "output-encoding": {
            "format": output_format or format_of(output_schema) or format_,
            "schema": output_schema or (None if output_format else schema),
            "message": values.get("output-message") or (message if registry is False and not output_schema else None),
        },
        "registry": has_registry(values),
    }
