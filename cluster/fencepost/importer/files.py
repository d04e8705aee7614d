"""Detects the format of each input file from its content, and passes it to the matching reader."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from fencepost.importer.client_files import read_client_file
from fencepost.importer.compose import read_compose
from fencepost.importer.compose_project import ComposeFile
from fencepost.importer.inventory import Inventory
from fencepost.importer.kubernetes.helm import values_error
from fencepost.importer.kubernetes.reader import read_resources
from fencepost.importer.kubernetes.resource import Resource
from fencepost.importer.limits import INPUT_BYTES_MAX, Budget, too_large
from fencepost.importer.notes import Notes
from fencepost.importer.properties import read_properties
from fencepost.importer.topic_description import ROW, read_topic_description
from fencepost.importer.yaml_values import load_documents, mapping, sequence
from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text, text_lines
from fencepost.scenario.language.client_files.reader import split_name
from fencepost.scenario.language.client_files.syntax import has_headings
from fencepost.tools.errors import usage

_YAML = re.compile(r"""\A\s*\{|^[ \t]*["']?(?:apiVersion|kind|services)["']?[ \t]*:""", re.MULTILINE)
_NESTED_YAML = re.compile(r"^[\w-]+:[ \t]*(?:[|>][+-]?|#.*)?\n(?:[ \t]*(?:#.*)?\n)*[ -] *[^\s#]", re.MULTILINE)
_TERRAFORM = re.compile(r"""^(?:(?:resource|module|variable|provider)\s+"|(?:locals|terraform)\s*\{)""", re.MULTILINE)
_PROGRAM = re.compile(r"\A#!/|^[ \t]*(?:[})\]]+[,;]?[ \t]*$|```|</\w)|^[^#!\n]*<<-?[ '\"]*[A-Z]+\b", re.MULTILINE)
"""Scripts, blocks and markup. Any text parses as properties, including the ones that such a file only embeds."""

_SPRING = re.compile(r"^spring[.:]", re.MULTILINE)
_COMPOSE_KEYS = {"version", "name", "networks", "volumes", "configs", "secrets"}
_TERRAFORM_SUFFIXES = (".tf", ".tfvars", ".tfvars.json", ".tf.json", ".tofu", ".tofu.json")
_FORMATS = (
    "Give server properties, the settings of a client, the output of kafka-topics --describe, "
    "resources of Strimzi or Confluent for Kubernetes, Terraform files, or a Compose file with KAFKA_* variables."
)


@dataclass
class _Projects:
    """The files of the formats in which several files form one description."""

    resources: list[Resource] = field(default_factory=list)
    compose: list[ComposeFile] = field(default_factory=list)
    terraform: dict[Path, str] = field(default_factory=dict)
    terraform_states: list[dict[str, Any]] = field(default_factory=list)

    def add_yaml(self, path: Path, source: str, text: str, notes: Notes) -> None:
        documents = load_documents(text, source)
        entries = [entry for document in documents for entry in sequence(mapping(document).get("items", document))]
        unknown = 0
        for entry in map(mapping, entries):
            if "kind" in entry:
                self.resources.append(Resource(entry))
            elif _is_compose(entry):
                self.compose.append((path, entry))
            elif "terraform_version" in entry:
                self.terraform_states.append(entry)
            else:
                unknown += 1
        if unknown == len(entries):
            raise values_error(path, source, mapping(next(iter(documents), None)), _FORMATS)
        if unknown:
            notes.cannot_apply("YAML documents of no known format", source, unknown="other-topics")


def read_files(inventory: Inventory, paths: Sequence[Path], rack_count: int = 0) -> None:
    """Add every file to the inventory; `-` is standard input. `rack_count` is from `--rack`. Raises LabError."""
    projects = _Projects()
    size = Budget(INPUT_BYTES_MAX, too_large("the files have", INPUT_BYTES_MAX >> 20, "MiB", "Check their names."))
    for name in dict.fromkeys(paths):
        path, selector = _without_selector(name)
        source, text = "Standard input" if str(path) == "-" else str(path), _read(path, size)
        is_named_properties = path.suffix == ".properties"
        is_for_clients = selector is not None or _SPRING.search(text) is not None
        if is_for_clients and read_client_file(inventory, text, source, selector):
            continue
        if path.name.endswith(_TERRAFORM_SUFFIXES) or _TERRAFORM.search(text):
            projects.terraform[path] = text
        elif path.suffix in (".yaml", ".yml", ".json") or _YAML.search(text):
            _add_structured(inventory, projects, path, source, text)
        elif ROW.search(text):
            read_topic_description(inventory, text, source)
        elif not is_named_properties and _NESTED_YAML.search(text):
            _add_structured(inventory, projects, path, source, text)
        elif (not is_named_properties and _PROGRAM.search(text)) or not _read_flat(inventory, text, source):
            raise usage(f"{source} does not describe Kafka brokers, topics or clients.", _FORMATS)
    _read_projects(inventory, projects, rack_count)
    if not any((inventory.nodes, inventory.unnumbered, inventory.topics, inventory.producers, inventory.consumers)):
        cause = " ".join(
            ["The input does not describe Kafka brokers, topics or clients.", *inventory.notes.not_understood]
        )
        raise usage(cause, _FORMATS)


def _without_selector(name: Path) -> tuple[Path, str | None]:
    """Split `FILE#Section`, unless a file has that very name."""
    file, selector = (str(name), None) if name.exists() else split_name(str(name))
    return Path(file), selector


def _add_structured(inventory: Inventory, projects: _Projects, path: Path, source: str, text: str) -> None:
    try:
        projects.add_yaml(path, source, text, inventory.notes)
    except LabError:  # it describes no cluster
        if not read_client_file(inventory, text, source):
            raise


def _read_flat(inventory: Inventory, text: str, source: str) -> bool:
    if has_headings(text) and read_client_file(inventory, text, source):
        return True
    return read_properties(inventory, text, source)


def _read(path: Path, size: Budget) -> str:
    if str(path) != "-":
        text = read_text(path, bytes_max=INPUT_BYTES_MAX)
        size.spend(len(text))
        return text
    lines = []
    for line in text_lines(sys.stdin.buffer, "Standard input"):
        size.spend(sys.getsizeof(line))
        lines.append(line)
    return "\n".join(lines)


def _read_projects(inventory: Inventory, projects: _Projects, rack_count: int) -> None:
    with_services = [path for path, document in projects.compose if document.get("services")]
    if not read_compose(inventory, projects.compose) and with_services:
        remedy = "If its Kafka services have a profile, resolve it first: docker compose --profile NAME config"
        raise usage(f"{with_services[0]} does not describe Kafka brokers, topics or clients.", f"{_FORMATS} {remedy}")
    if projects.terraform or projects.terraform_states:
        from fencepost.importer.terraform.resources import read_terraform  # noqa: PLC0415 - slow to import

        read_terraform(inventory, projects.terraform, projects.terraform_states, rack_count)
    read_resources(inventory, projects.resources)


def _is_compose(document: dict[str, Any]) -> bool:
    """A project may keep its networks or volumes in a file without services."""
    keys = {key for key in document if not key.startswith("x-")}
    return bool(keys & {"services", "include"}) or (bool(keys) and keys <= _COMPOSE_KEYS)
