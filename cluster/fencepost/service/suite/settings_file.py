"""Read and create the settings file of `fencepost test`, and combine it with the command line."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

from pydantic import BeforeValidator, Field, StrictInt, TypeAdapter, ValidationError

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.output_files import create, require_folder_of, write_named
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import ConfigText
from fencepost.lab.text_files import read_text
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import locate, read_mapping
from fencepost.scenario.language.keys.field_types import Flag
from fencepost.scenario.language.programs.service_settings import GROUPS, SETTINGS, ServiceSetting
from fencepost.service.suite.options import describe_problem
from fencepost.service.suite.project import Project
from fencepost.service.verdict.comparison.expectation import one_line

_REQUIRED = ("run", "input", "output")
_INTRODUCTION = """\
# Settings of `fencepost test`. Flags of the same names override them, and paths start at this file's directory.
# A command is a list of arguments, or a string for the shell. Quote a value that begins with a {placeholder}.
"""
_PROPOSED = "# The contract that the baseline proposed. Correct it if the service should do something else.\n"
_HELP = "`fencepost test --init` in an empty directory writes a file with all settings."


@dataclass(slots=True)
class SuiteSettings:
    """Values by setting name. `origins` has the file and line of those that came from a file."""

    values: dict[str, Any] = field(default_factory=dict)
    origins: dict[str, str] = field(default_factory=dict)
    directory: Path | None = None
    project: Project = field(default_factory=Project)
    """What `read_project` has read."""

    def read_project(self) -> None:
        """Read the file that `from` names, once all flags are applied. Raises LabError (usage)."""
        if "from" not in self.values:
            return
        self.project = Project.read(self.values["from"])
        if self.project.has_schemas and not self.values.setdefault("registry", True):
            cause = f"{self.project.file} has schemas, which need the registry."
            raise LabError(cause, f"Remove the setting that turns it off ({self.label('registry')}).", USAGE)

    def override(self, name: str, given: Any) -> None:
        """Apply a flag. Pairs are merged with the file's, and every other value is replaced."""
        value = _normalized(SETTINGS[name], given)
        self.values[name] = {**self.values.get(name, {}), **value} if SETTINGS[name].kind == "pairs" else value
        self.origins.pop(name, None)

    @property
    def is_quick(self) -> bool:
        """Whether `quick` selects the schedules. `only` overrides it, but the file never overrides a flag."""
        outranks_only = "only" in self.origins and "quick" not in self.origins
        return bool(self.values.get("quick")) and (outranks_only or not self.values.get("only"))

    def label(self, key: str) -> str:
        """Return how an error refers to a setting, given its name or its key in a scenario."""
        name = next((setting.name for setting in SETTINGS.values() if setting.target.rpartition("/")[2] == key), key)
        return f"{self.origins[name]}: {name}" if name in self.origins else f"--{name}"


def read_settings(path: Path) -> SuiteSettings:
    """Read a settings file. Raises LabError (usage)."""
    text = read_text(path)
    try:
        document = read_mapping(text, "write one setting per line, such as input: orders")
    except ScenarioError as error:
        raise LabError(f"{path}: {error}", _HELP, USAGE) from None
    directory = path.absolute().parent
    settings = SuiteSettings(directory=directory)
    # An empty `input:` must not turn the test into the weaker one for a producer.
    empty = {name: None for name in SETTINGS if name not in document and locate(text, [name])[0]}
    for name, given in (document | empty).items():
        origin = f"{path}, line {locate(text, [name])[1] or 1}"
        if name not in SETTINGS:
            raise LabError(f"{origin}: unknown setting {name!r}{did_you_mean(name, list(SETTINGS))}", _HELP, USAGE)
        setting = SETTINGS[name]
        example = f"For example: {name}: {setting.example}"
        if given is None and name in ("key", "key-format"):
            example += ". For null keys, write key-format: none"
        if given is None or (name == "input" and given == []):
            raise LabError(f"{origin}: {name} has no value.", f"Remove the line, or complete it. {example}", USAGE)
        try:
            value = _normalized(setting, TypeAdapter(_type_of(setting)).validate_python(given))
        except ValidationError as error:
            raise LabError(f"{origin}: {name}: {describe_problem(error)}", example, USAGE) from None
        if setting.kind == "path":
            value = directory / value
        settings.values[name] = [directory / path for path in value] if setting.kind == "paths" else value
        settings.origins[name] = origin
    return settings


def create_settings(path: Path) -> None:
    """Write a file in which all settings but the required ones are comments. Raises LabError (usage) if it exists."""
    lines = [_INTRODUCTION]
    for title, group in GROUPS.items():
        lines += [f"# --- {title} ---", ""]
        for setting in group:
            lines += [
                f"# {setting.help}",
                f"{'' if setting.name in _REQUIRED else '# '}{setting.name}: {setting.example}",
                "",
            ]
    create(path, "\n".join(lines))


def require_room_for_contract(path: Path) -> None:
    """Check before the test that `append_contract` will work. Raises LabError (usage)."""
    require_folder_of(path)
    if _with_settings(path, {"any-setting": 1}) is None:
        remedy = "Write one setting per line, or omit --write-contract."
        raise LabError(f"Lines cannot be added to {path}.", remedy, USAGE)


def append_contract(path: Path, keys: Mapping[str, Any]) -> None:
    """Add settings to the end of a file, which may not exist yet. Raises LabError (usage) if that would break it."""
    if (text := _with_settings(path, keys)) is None:
        raise LabError(f"Lines cannot be added to {path}.", f"Add these settings yourself: {one_line(keys)}", USAGE)
    write_named(path, text)


def _with_settings(path: Path, keys: Mapping[str, Any]) -> str | None:
    """Return a file's text with further settings at its end, or None if that would break it."""
    before = read_text(path) if path.exists() else ""
    stated = read_mapping(before, "") if path.exists() else {}
    added = [f"{one_line({name: value})}\n" for name, value in keys.items() if name not in stated]
    text = "".join([before.rstrip("\n") + "\n\n" if before.strip() else "", _PROPOSED, *added])
    try:
        return text if read_mapping(text, "") == {**keys, **stated} else None
    except ScenarioError:
        return None


def as_arguments(command: Any) -> Any:
    """Turn a shell command into arguments. Any other value is returned unchanged."""
    return ["/bin/sh", "-c", command] if isinstance(command, str) and command else command


def _type_of(setting: ServiceSetting) -> Any:
    lowest, highest = setting.limits
    as_list = BeforeValidator(lambda given: given if isinstance(given, list) else [given])
    if setting.name == "template":  # null is a tombstone
        return Annotated[list[ConfigText | None], as_list]
    texts = Annotated[list[ConfigText], as_list]
    types: Mapping[str, Any] = {
        "number": Annotated[StrictInt, Field(ge=lowest, le=highest)],
        "switch": Flag,
        "names": texts,
        "texts": texts,
        "paths": texts,
        "pairs": dict[str, ConfigText],
        "command": Annotated[list[ConfigText], Field(min_length=1), BeforeValidator(as_arguments)],
        "data": Any,
    }
    return types.get(setting.kind, ConfigText)


def _normalized(setting: ServiceSetting, value: Any) -> Any:
    if setting.kind == "names":
        return list(dict.fromkeys(name.strip() for text in value for name in text.split(",")))
    return as_arguments(value) if setting.kind == "command" else value
