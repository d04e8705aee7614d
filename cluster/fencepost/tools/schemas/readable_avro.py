"""Avro as people write it: decimals as numbers, dates and times in ISO 8601, and optional values without a wrapper."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

from fastavro.schema import SchemaParseException

from fencepost.lab.schemas.avro_format import AvroSchema, parse_avro
from fencepost.lab.schemas.avro_json import AvroJson
from fencepost.tools.errors import usage
from fencepost.tools.schemas.readable_json import decimal_of, parse_decimal, read_exact, unscaled_bytes, write_exact

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_TIME_TYPES = {"date": ("date", timedelta(days=1))} | {
    f"{kind}-{name}": (kind, unit)
    for kind in ("time", "timestamp", "local-timestamp")
    for name, unit in (("millis", timedelta(milliseconds=1)), ("micros", timedelta(microseconds=1)))
}
"""What each logical type counts, and in which unit."""

_EXAMPLES = {
    "date": "2027-03-06",
    "time": "14:30:00",
    "timestamp": "2027-03-06T14:30:00Z",
    "local-timestamp": "2027-03-06T14:30:00",
}


class ReadableAvro(AvroSchema):
    """Encodes what it decodes. Dates and times may also be given as their stored numbers."""

    def __init__(self, text: str, imports: Mapping[str, str]) -> None:
        super().__init__(text, imports)
        try:
            self._json = _LogicalJson(*parse_avro(text, imports))
        except SchemaParseException as error:
            raise usage(f"Invalid Avro schema: {error}", "Correct its logical types.") from error

    def _parse(self, text: str) -> Any:
        return read_exact(text)

    def _format(self, value: Any) -> str:
        return write_exact(value)


class _LogicalJson(AvroJson):
    def _value(self, given: Any, schema: Any, path: str) -> Any:
        schema = self._defined(schema)
        logical = _logical_type(schema)
        try:
            if logical == "decimal":
                limits = schema.get("scale", 0), schema.get("precision"), schema.get("size")
                return unscaled_bytes(parse_decimal(given), *limits)
            if logical and isinstance(given, str):
                given = _time_number(given, logical)
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
        is_fraction = isinstance(given, Decimal) and not isinstance(schema, list)
        return super()._value(float(given) if is_fraction else given, schema, path)

    def _json(self, value: Any, schema: Any) -> Any:
        schema = self._defined(schema)
        logical = _logical_type(schema)
        if logical == "decimal":
            return decimal_of(value, schema.get("scale", 0))
        return _time_text(value, logical) if logical else super()._json(value, schema)

    def _json_of_branch(self, value: Any, union: list[Any]) -> Any:
        wrapped = super()._json_of_branch(value, union)
        if wrapped is None or sum(branch != "null" for branch in union) > 1:
            return wrapped
        ((name, held),) = wrapped.items()
        resembles_wrapper = isinstance(held, dict) and list(held) in ([name], [name.rpartition(".")[2]])
        return wrapped if resembles_wrapper else held


def _logical_type(schema: Any) -> str:
    """Avro ignores a logical type that is unknown, or does not suit its underlying type."""
    if not isinstance(schema, dict):
        return ""
    logical = str(schema.get("logicalType"))
    suitable = ("bytes", "fixed") if logical == "decimal" else ("int", "long") if logical in _TIME_TYPES else ()
    return logical if schema["type"] in suitable else ""


def _time_text(number: int, logical: str) -> str | int:
    """A number that is no time of day, or is beyond the year 9999, stays a number."""
    kind, unit = _TIME_TYPES[logical]
    try:
        moment = _EPOCH + number * unit
    except OverflowError:
        return number
    if kind == "date":
        return moment.date().isoformat()
    digits = "milliseconds" if logical.endswith("millis") else "microseconds"
    if kind == "time":
        return moment.time().isoformat(digits) if moment.date() == _EPOCH.date() else number
    return moment.replace(tzinfo=None).isoformat(timespec=digits) + ("Z" if kind == "timestamp" else "")


def _time_number(text: str, logical: str) -> int:
    kind, unit = _TIME_TYPES[logical]
    problem = ValueError(f"{text!r} is not a {logical}, such as {_EXAMPLES[kind]}")
    try:
        if kind == "date":
            moment = datetime.combine(date.fromisoformat(text), time())
        elif kind == "time":
            moment = datetime.combine(_EPOCH.date(), time.fromisoformat(text))
        else:
            moment = datetime.fromisoformat(text)
    except ValueError:
        raise problem from None
    number, rest = divmod(moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH, unit)
    if rest or (moment.tzinfo is not None) != (kind == "timestamp"):
        raise problem
    return number
