"""Options for key and value serialization. Kafka's tools do not have these."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

_FORMATS = "string, json, avro or protobuf."

KeyFormatOption = Annotated[str, typer.Option("--key-format", help=f"Key format: {_FORMATS}")]
ValueFormatOption = Annotated[str, typer.Option("--value-format", help=f"Value format: {_FORMATS}")]
KeySchemaOption = Annotated[
    Path | None, typer.Option("--key-schema", help="The keys' schema: .avsc, JSON Schema, .proto.", metavar="FILE")
]
ValueSchemaOption = Annotated[
    Path | None, typer.Option("--value-schema", help="The values' schema: .avsc, JSON Schema, .proto.", metavar="FILE")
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
        help="Schema registry URL. Records then carry a schema ID, in Confluent's wire format.",
        metavar="URL",
    ),
]
