"""Detects the format of each input file from its content, and passes it to the matching reader."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from fencepost.importer.compose import read_compose
from fencepost.importer.compose_project import ComposeFile
from fencepost.importer.helm import read_stateful_sets, values_error
from fencepost.importer.inventory import Inventory
from fencepost.importer.properties import read_properties
from fencepost.importer.strimzi import read_strimzi
from fencepost.importer.topic_description import ROW, read_topic_description
from fencepost.importer.yaml_values import load_documents, mapping, sequence
from fencepost.lab.text_files import read_text, text_lines
from fencepost.tools.errors import usage

_YAML = re.compile(r"""\A\s*\{|^[ \t]*["']?(?:apiVersion|kind|services)["']?[ \t]*:""", re.MULTILINE)
_NESTED_YAML = re.compile(r"^[\w-]+:[ \t]*(?:[|>][+-]?|#.*)?\n(?:[ \t]*(?:#.*)?\n)*[ -] *[^\s#]", re.MULTILINE)
_TERRAFORM = re.compile(r"""^(?:(?:resource|module|variable|provider)\s+"|(?:locals|terraform)\s*\{)""", re.MULTILINE)
_PROGRAM = re.compile(r"\A#!/|^[ \t]*(?:[})\]]+[,;]?[ \t]*$|```|</\w)|^[^#!\n]*<<-?[ '\"]*[A-Z]+\b", re.MULTILINE)
"""Scripts, blocks and markup. Any text parses as properties, including the ones that such a file only embeds."""

_COMPOSE_KEYS = {"version", "name", "networks", "volumes", "configs", "secrets"}
_BYTES_MAX = 256 << 20  # the description of about two million partitions
_FORMATS = (
    "Give server, producer or consumer properties, the output of kafka-topics --describe, "
    "Strimzi resources, Terraform files, or a Compose file with KAFKA_* variables."
)


@dataclass
class _Projects:
    """The files of the formats in which several files form one description."""

    resources: list[dict[str, Any]] = field(default_factory=list)
    compose: list[ComposeFile] = field(default_factory=list)
    terraform: dict[Path, str] = field(default_factory=dict)
    terraform_states: list[dict[str, Any]] = field(default_factory=list)

    def add_yaml(self, path: Path, source: str, text: str) -> None:
        documents = [mapping(each) for each in load_documents(text, source)]
        items = (mapping(item) for each in documents for item in sequence(each.get("items", each)))
        resources = [item for item in items if "kind" in item]
        compose = [(path, each) for each in documents if _is_compose(each)]
        states = [each for each in documents if "terraform_version" in each]
        if not (resources or compose or states):
            raise values_error(path, source, next(iter(documents), {}), _FORMATS)
        self.resources += resources
        self.compose += compose
        self.terraform_states += states


def read_files(inventory: Inventory, paths: Sequence[Path], rack_count: int = 0) -> None:
    """Add every file to the inventory; `-` is standard input. `rack_count` is from `--rack`. Raises LabError."""
    projects = _Projects()
    for path in dict.fromkeys(paths):
        if str(path) == "-":
            source, text = "Standard input", "\n".join(text_lines(sys.stdin.buffer, "Standard input"))
        else:
            source, text = str(path), read_text(path, or_latin_1=True, bytes_max=_BYTES_MAX)
        is_named_properties = path.suffix == ".properties"
        if path.name.endswith((".tf", ".tfvars", ".tfvars.json")) or _TERRAFORM.search(text):
            projects.terraform[path] = text
        elif path.suffix in (".yaml", ".yml", ".json") or _YAML.search(text):
            projects.add_yaml(path, source, text)
        elif ROW.search(text):
            read_topic_description(inventory, text, source)
        elif not is_named_properties and _NESTED_YAML.search(text):
            projects.add_yaml(path, source, text)
        elif (not is_named_properties and _PROGRAM.search(text)) or not read_properties(inventory, text, source):
            raise usage(f"{source} does not describe Kafka brokers, topics or clients.", _FORMATS)
    _read_projects(inventory, projects, rack_count)
    if not any((inventory.nodes, inventory.unnumbered, inventory.topics, inventory.producers, inventory.consumers)):
        raise usage("The input does not describe Kafka brokers, topics or clients.", _FORMATS)


def _read_projects(inventory: Inventory, projects: _Projects, rack_count: int) -> None:
    with_services = [path for path, document in projects.compose if document.get("services")]
    if not read_compose(inventory, projects.compose) and with_services:
        remedy = "If its Kafka services have a profile, resolve it first: docker compose --profile NAME config"
        raise usage(f"{with_services[0]} does not describe Kafka brokers, topics or clients.", f"{_FORMATS} {remedy}")
    if projects.terraform or projects.terraform_states:
        from fencepost.importer.terraform.resources import read_terraform  # noqa: PLC0415 - slow to import

        read_terraform(inventory, projects.terraform, projects.terraform_states, rack_count)
    has_nodes = inventory.has_described_nodes or any(each["kind"] == "Kafka" for each in projects.resources)
    read_strimzi(inventory, projects.resources if has_nodes else read_stateful_sets(inventory, projects.resources))


def _is_compose(document: dict[str, Any]) -> bool:
    """A project may keep its networks or volumes in a file without services."""
    keys = {key for key in document if not key.startswith("x-")}
    return bool(keys & {"services", "include"}) or (bool(keys) and keys <= _COMPOSE_KEYS)
