"""JSON, with or without a JSON Schema.

JSON's numbers are decimal, so they are validated as written. As floats, 19.99 would be no multiple of 0.01.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from decimal import Context, Decimal, InvalidOperation, localcontext
from fractions import Fraction
from typing import Any

from fencepost.base.json_text import on_one_line, read_record
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.schemas.numbers import shortened

_EXPONENT_MAX = 1000
"""Bounds the time that exact arithmetic takes."""


class _Number(Decimal):
    """A number with a fraction or an exponent, which jsonschema can check as it checks an integer.

    Overriding `multipleOf` would not do: jsonschema returns to its own validator wherever it meets a `$schema`.
    """

    def __mod__(self, divisor: Any) -> Any:
        return _fraction(self) % _fraction(divisor)  # Decimal's own remainder is limited to 28 digits

    def __rmod__(self, dividend: Any) -> Any:
        return _fraction(dividend) % _fraction(self)

    def __repr__(self) -> str:
        return str(self)


def _fraction(number: int | Decimal) -> Fraction:
    if isinstance(number, Decimal) and not _is_in_range(number):
        raise OverflowError
    return Fraction(number)


def _is_in_range(number: Decimal) -> bool:
    return number.is_finite() and abs(number.adjusted()) <= _EXPONENT_MAX


class JsonSchema:
    """Validates that values are JSON and, if there is a schema, that they match it."""

    def __init__(self, text: str | None, imports: Mapping[str, str]) -> None:
        """`imports` maps `$ref` names to schemas. Raises LabError (usage) for an invalid schema."""
        self.text = text or ""
        self._validator: Any = None
        self._has_whole_fractions = True
        """Whether 1.0 is an integer, as it is from draft 6 on."""
        if text is not None:
            from jsonschema import Draft7Validator, SchemaError
            from jsonschema.validators import validator_for
            from referencing import Registry
            from referencing.jsonschema import DRAFT7

            try:
                schema = self._read(text)
                kind = validator_for(schema)
                if not kind(kind.META_SCHEMA).is_valid(schema):  # without $schema, Confluent's tools assume draft 7
                    kind = validator_for(schema, default=Draft7Validator)
                kind.check_schema(schema)
                resources = [(name, DRAFT7.create_resource(self._read(imported))) for name, imported in imports.items()]
            except (ValueError, ArithmeticError, TypeError, AttributeError, SchemaError, RecursionError) as error:
                raise LabError(f"Invalid JSON Schema: {_first_line(error)}", "See json-schema.org.", USAGE) from error
            self._validator = kind(schema, registry=Registry().with_resources(resources))
            self._has_whole_fractions = self._validator.is_type(1.0, "integer")

    def encode(self, text: str, *, framed: bool) -> bytes:
        """Return the line unchanged. Raises ValueError if it is invalid."""
        read_record(text)  # stricter than the check, and explains syntax errors
        if self._validator is not None:
            self._check(self._read(text))
        return text.encode()

    def decode(self, payload: bytes, *, framed: bool) -> str:
        """Return the value on one line. Raises ValueError if it is invalid."""
        text = payload.decode(json.detect_encoding(payload))
        value = self._read(text)  # lenient, because other clients wrote it
        if self._validator is not None:
            self._check(value)
        return on_one_line(text)

    def _read(self, text: str) -> Any:
        return json.loads(text, parse_float=self._number, parse_constant=_Number)

    def _number(self, text: str) -> int | _Number:
        try:
            number = _Number(text)
        except InvalidOperation:
            raise ValueError("the exponent of a number is out of range") from None
        is_whole = _is_in_range(number) and number == number.to_integral_value()
        return int(number) if is_whole and self._has_whole_fractions else number

    def _check(self, value: object) -> None:
        from jsonschema.exceptions import best_match
        from referencing.exceptions import Unresolvable

        try:
            with localcontext(Context(traps=[])):  # a comparison with NaN is false, as it is for a float
                error = best_match(self._validator.iter_errors(value))
        except Unresolvable as missing:
            raise ValueError(f"the schema refers to {missing.ref}, which cannot be resolved") from missing
        except OverflowError:
            raise ValueError("a number is too large or too small to be checked") from None
        if error is not None:
            raise ValueError(f"{error.json_path}: {_without_long_value(error)}")


def _without_long_value(error: Any) -> str:
    """jsonschema's messages begin with the whole value, which would crowd out what is expected of it."""
    value = repr(error.instance)
    return str(error.message.replace(value, shortened(value), 1))


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0]
