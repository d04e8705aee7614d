"""The types of single values in a scenario, such as durations, rates and sizes."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import BaseModel, BeforeValidator, Field

from fencepost.lab.quantities import (
    parse_duration_us,
    parse_flag,
    parse_offset_us,
    parse_rate_per_second,
    parse_share,
    parse_size_bytes,
)
from fencepost.lab.strict_models import ConfigText

RECORD_BYTES_MAX = 16 * 2**20


def with_parsed_booleans(written: Any, parsed: Any) -> Any:
    """Replace each text such as `FALSE` that the schema parsed as a boolean, for the code that reads documents.

    The YAML loader cannot do this, because a record's value or an environment variable must keep its spelling.
    """
    if isinstance(written, str):
        return parsed if isinstance(parsed, bool) else written
    if isinstance(parsed, BaseModel):
        fields = type(parsed).model_fields
        parsed = {fields[name].alias: getattr(parsed, name) for name in parsed.model_fields_set}
    if isinstance(written, dict) and isinstance(parsed, dict):
        return {key: with_parsed_booleans(value, parsed.get(key)) for key, value in written.items()}
    if isinstance(written, list) and isinstance(parsed, list) and len(written) == len(parsed):
        return list(map(with_parsed_booleans, written, parsed))
    return written


def _command(given: object) -> object:
    if isinstance(given, str):
        raise ValueError("write the command as a list, such as [python, billing.py]; for a shell, [sh, -c, '...']")
    return given


Command = Annotated[list[ConfigText], Field(min_length=1), BeforeValidator(_command)]
Flag = Annotated[bool, BeforeValidator(parse_flag)]
DurationUs = Annotated[int, BeforeValidator(parse_duration_us, json_schema_input_type=str)]
OffsetUs = Annotated[int, BeforeValidator(parse_offset_us, json_schema_input_type=str)]
SizeBytes = Annotated[int, BeforeValidator(parse_size_bytes, json_schema_input_type=str)]
RecordSize = Annotated[int, Field(le=RECORD_BYTES_MAX), BeforeValidator(parse_size_bytes, json_schema_input_type=str)]
PerSecond = Annotated[float, BeforeValidator(parse_rate_per_second, json_schema_input_type=str)]
Share = Annotated[float, BeforeValidator(parse_share, json_schema_input_type=str)]
IDENTIFIER = r"[a-z][a-z0-9-]*"
Identifier = Annotated[str, Field(pattern=f"^{IDENTIFIER}$")]
VerdictWord = Literal["holds", "violated", "any"]
