"""Detects the format of each input file from its content, and passes it to the matching reader."""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from fencepost.lab.text_files import read_text, text_lines
from fencepost.scenario.importer.compose import read_compose
from fencepost.scenario.importer.compose_project import ComposeFile
from fencepost.scenario.importer.inventory import Inventory
from fencepost.scenario.importer.properties import read_properties
from fencepost.scenario.importer.strimzi import read_strimzi
from fencepost.scenario.importer.topic_description import ROW, read_topic_description
from fencepost.scenario.importer.yaml_values import load_documents, mapping, sequence
from fencepost.tools.errors import usage

_YAML = re.compile(r"""\A\s*\{|^[ \t]*["']?(?:apiVersion|kind|services)["']?[ \t]*:""", re.MULTILINE)
_BYTES_MAX = 256 << 20  # the description of about two million partitions
_FORMATS = (
    "Give server, producer or consumer properties, the output of kafka-topics --describe, "
    "Strimzi resources, or a Compose file with KAFKA_* variables."
)


def read_files(inventory: Inventory, paths: Sequence[Path]) -> None:
    """Add every file to the inventory; `-` is standard input. Raises LabError."""
    resources: list[dict[str, Any]] = []
    compose_files: list[ComposeFile] = []
    for path in dict.fromkeys(paths):
        if str(path) == "-":
            source, text = "Standard input", "\n".join(text_lines(sys.stdin.buffer, "Standard input"))
        else:
            source, text = str(path), read_text(path, or_latin_1=True, bytes_max=_BYTES_MAX)
        if path.suffix in (".yaml", ".yml", ".json") or _YAML.search(text):
            documents = load_documents(text, source)
            items = (mapping(item) for each in documents for item in sequence(mapping(each).get("items", each)))
            found = [item for item in items if "kind" in item]
            resources += found
            projects = [(path, mapping(each)) for each in documents if {"services", "include"} & mapping(each).keys()]
            compose_files += projects
            is_known = bool(found or projects)
        elif ROW.search(text):
            read_topic_description(inventory, text, source)
            is_known = True
        else:
            is_known = read_properties(inventory, text, source)
        if not is_known:
            raise usage(f"{source} does not describe Kafka brokers, topics or clients.", _FORMATS)
    if compose_files and not read_compose(inventory, compose_files):
        remedy = "If its Kafka services have a profile, resolve it first: docker compose --profile NAME config"
        raise usage(
            f"{compose_files[0][0]} does not describe Kafka brokers, topics or clients.", f"{_FORMATS} {remedy}"
        )
    read_strimzi(inventory, resources)
    if not any((inventory.nodes, inventory.unnumbered, inventory.topics, inventory.producers, inventory.consumers)):
        raise usage("The input does not describe Kafka brokers, topics or clients.", _FORMATS)
