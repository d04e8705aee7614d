"""The schemas that kio lacks have the layout of Apache Kafka's message definitions, which kafka-python includes."""

import json
import re
from dataclasses import fields
from importlib.resources import files
from typing import get_args

import pytest

from fencepost.base.kafka_releases import newest_version
from fencepost.protocol.wire import api_name
from fencepost.protocol.wire.messages import load_request_schema, load_response_schema, part_class_of
from fencepost.protocol.wire.other_releases import DERIVATIONS

DEFINITIONS = files("kafka.protocol.schemas") / "resources"
WIRE_TYPES = {"error_code": "int16", "timedelta_i32": "int32", "timedelta_i64": "int64", "datetime_i64": "int64"}


def includes(versions, version):
    numbers = [int(number) for number in re.findall(r"\d+", versions)]
    return bool(numbers) and numbers[0] <= version and (versions.endswith("+") or version <= numbers[-1])


def defined_layout(defined, version):
    return [
        defined_layout(field["fields"], version) if "fields" in field else field["type"]
        for field in defined
        if includes(field["versions"], version)
    ]


def layout(message_class):
    found = []
    for field in fields(message_class):
        if nested := part_class_of(field.type):
            found.append(layout(nested))
        else:
            is_array = any(... in get_args(annotation) for annotation in (field.type, *get_args(field.type)))
            found.append("[]" * is_array + WIRE_TYPES.get(field.metadata["kafka_type"], field.metadata["kafka_type"]))
    return found


@pytest.mark.parametrize(
    ("api_key", "version"), [key for key in DERIVATIONS if key[1] <= newest_version(key[0], "4.2")]
)
def test_removed_version_has_kafkas_layout(api_key, version):
    for kind, load in (("Request", load_request_schema), ("Response", load_response_schema)):
        text = (DEFINITIONS / f"{api_name(api_key)}{kind}.json").read_text()
        definition = json.loads(re.sub(r"^\s*//.*$", "", text, flags=re.MULTILINE))
        message_class = load(api_key, version)
        assert layout(message_class) == defined_layout(definition["fields"], version)
        assert message_class.__flexible__ == includes(definition["flexibleVersions"], version)
