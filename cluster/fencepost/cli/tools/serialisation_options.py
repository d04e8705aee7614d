"""Options for key and value serialization. Kafka's tools do not have these."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

if TYPE_CHECKING:
    from fencepost.tools.schemas.serialization import Serialization

_FORMATS = "string, json, avro or protobuf. Default: that of the schema file, or string."
_SCHEMAS = ".avsc, JSON Schema, .proto or .proto#Message."

KeyFormatOption = Annotated[str | None, typer.Option("--key-format", help=f"Key format: {_FORMATS}")]
ValueFormatOption = Annotated[str | None, typer.Option("--value-format", help=f"Value format: {_FORMATS}")]
KeySchemaOption = Annotated[
    Path | None, typer.Option("--key-schema", help=f"The keys' schema: {_SCHEMAS}", metavar="FILE")
]
ValueSchemaOption = Annotated[
    Path | None, typer.Option("--value-schema", help=f"The values' schema: {_SCHEMAS}", metavar="FILE")
]
KeyMessageOption = Annotated[
    str | None, typer.Option("--key-message", help="Protobuf message type of keys. Default: the first in the file.")
]
ValueMessageOption = Annotated[
    str | None, typer.Option("--value-message", help="Protobuf message type of values. Default: the first in the file.")
]
RegistryOption = Annotated[
    str | None,
    typer.Option(
        "--schema-registry",
        help="The registry whose schema IDs the records carry, or '' for none. Default: the running cluster's.",
        metavar="URL",
    ),
]


def chosen_format(given: str | None, schema: Path | None) -> str:
    """Return the format of keys or values. Raises LabError (usage)."""
    from fencepost.lab.schemas.formats import implied_format

    if given is not None:
        return given
    return "string" if schema is None else implied_format(schema, "Name it with --value-format or --key-format.")


def with_cluster_registry(
    keys: Serialization, values: Serialization, servers: str
) -> tuple[Serialization, Serialization]:
    """Use the registry that belongs to the brokers, unless --schema-registry is given."""
    from fencepost.tools.client.local_cluster import registry_of

    if values.registry is not None or keys.format == values.format == "string":
        return keys, values
    url = registry_of(servers)
    return replace(keys, registry=url, is_registry_optional=True), replace(
        values, registry=url, is_registry_optional=True
    )
