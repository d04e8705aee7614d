"""Converts the numbers of JSON, which keep all of their digits, to and from their stored forms.

The conversions raise ValueError instead of changing a number, unless their name says that they round.
"""

from __future__ import annotations

import json
import math
import re
import struct
from collections import deque
from decimal import Context, Decimal, InvalidOperation
from typing import Any

import msgspec

NOT_FINITE = ("NaN", "Infinity", "-Infinity")
"""JSON has no such numbers, so Avro and Protobuf write these strings."""

_ENCODER = msgspec.json.Encoder(decimal_format="number")
_DIGITS = re.compile(r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?")
_STRING_OR_NAN = re.compile(r'"(?:[^"\\]|\\.)*"|NaN')
_FLOAT = struct.Struct("<f")
_EXPONENT_MAX = 1000
_SHOWN_LENGTH_MAX = 60


def write_exact(value: Any) -> str:
    """Return compact JSON."""
    return _ENCODER.encode(value).decode()


def read_decimals(text: str) -> Any:
    """Like `json.loads`, but with a Decimal in place of each float. Raises ValueError."""
    try:
        return json.loads(text, parse_float=Decimal, parse_constant=Decimal)
    except InvalidOperation:
        raise ValueError("the exponent of a number is out of range") from None


def write_decimals(value: Any, **options: Any) -> str:
    """Like `json.dumps`. A Decimal is written as a float, unless that would change its value."""
    too_long: deque[Decimal] = deque()

    def stand_in(number: Decimal) -> float:
        if Decimal(repr(float(number))) == number:
            return float(number)
        too_long.append(number)
        return math.nan  # the encoder has no way to write a number's own text

    text = json.dumps(value, default=stand_in, **options)
    return _STRING_OR_NAN.sub(lambda token: str(too_long.popleft()) if token[0] == "NaN" else token[0], text)


def quoted(given: Any) -> str:
    """Return a JSON value as an error message shows it."""
    return shortened(repr(given) if isinstance(given, str) else write_exact(given))


def shortened(text: str) -> str:
    """Return the start of a text, if it is too long for an error message."""
    return text if len(text) <= _SHOWN_LENGTH_MAX else f"{text[: _SHOWN_LENGTH_MAX - 3]}..."


def is_number(given: Any) -> bool:
    """Whether a JSON value is a number. Python counts booleans as integers."""
    return type(given) in (int, Decimal)


def whole_number(given: Any, kind: str, allowed: range) -> int:
    """Read an integer, which may be written as 1.0 or 1e3."""
    if type(given) is int and given in allowed:
        return given
    if type(given) is Decimal and allowed.start <= given < allowed.stop and given == int(given):
        return int(given)
    expected = f"a whole number from {allowed.start} to {allowed.stop - 1}"
    raise ValueError(f"{quoted(given)} is not a valid {kind}; write {expected}")


def nearest_double(given: Any, kind: str = "double") -> float:
    """Round a number to 64 bits."""
    if not is_number(given):
        if given in NOT_FINITE:
            return float(given)
        raise ValueError(f"{quoted(given)} is not a valid {kind}; write a number, such as 1.5")
    stored = float(Decimal(given))
    if math.isinf(stored):
        raise ValueError(f"{quoted(given)} is too large for a {kind}")
    return stored


def nearest_float(given: Any) -> float:
    """Round a number to 32 bits."""
    try:
        return float(_FLOAT.unpack(_FLOAT.pack(nearest_double(given, "float")))[0])
    except OverflowError:
        raise ValueError(f"{quoted(given)} is too large for a float, whose limit is 3.4e38") from None


def exact_double(given: Any) -> float:
    """Return the double that has every digit of a number. 0.1 has one, and 9007199254740993 has none."""
    stored = nearest_double(given)
    if is_number(given) and not _has_digits_of(stored, given):
        raise ValueError(f"{quoted(given)} has too many digits for a double; the nearest is {stored!r}")
    return stored


def exact_float(given: Any) -> float:
    """Return a number that is the same in 32 bits as in 64."""
    stored = nearest_float(given)
    if stored != exact_double(given):
        raise ValueError(f"{quoted(given)} has too many digits for a float")
    return stored


def _has_digits_of(stored: float, given: int | Decimal) -> bool:
    if Decimal(repr(stored)) == given:  # JavaScript and Go write 1e20 as an integer, padded with zeros
        return True
    if isinstance(given, int):
        return stored == given
    # C's printf writes more digits than are needed, as in 0.10000000000000001.
    return Context(prec=len(given.as_tuple().digits)).create_decimal_from_float(stored) == given


def decimal_of(unscaled: bytes, scale: int) -> Decimal:
    """Read a decimal whose digits are a big-endian integer in two's complement."""
    return Decimal(f"{int.from_bytes(unscaled, signed=True)}E{-scale}")


def parse_decimal(given: Any) -> Decimal:
    """Read a JSON number, or a string that holds one."""
    if not is_number(given) and not (isinstance(given, str) and _DIGITS.fullmatch(given)):
        raise ValueError(f'{quoted(given)} is not a decimal number, such as 19.99 or "19.99"')
    try:
        number = Decimal(given)
    except InvalidOperation:
        raise ValueError(f"{quoted(given)} is out of range") from None
    if abs(number.adjusted()) > _EXPONENT_MAX:
        raise ValueError(f"{quoted(given)} is out of range")
    return number


def scale_of(number: Decimal) -> int:
    """Return the number of decimal places that a number is written with."""
    return max(0, -int(number.as_tuple().exponent))


def unscaled_bytes(number: Decimal, scale: int, precision: int | None = None, size: int | None = None) -> bytes:
    """The inverse of `decimal_of`."""
    numerator, denominator = number.as_integer_ratio()
    unscaled: int
    unscaled, rest = divmod(numerator * 10**scale, denominator)
    if rest:
        raise ValueError(f"{quoted(number)} has more than {scale} decimal places")
    if precision is not None and abs(unscaled) >= 10**precision:
        raise ValueError(f"{quoted(number)} has more than {precision - scale} digits before the decimal point")
    needed = max(unscaled, ~unscaled).bit_length() // 8 + 1
    if size is not None and needed > size:
        raise ValueError(f"{quoted(number)} does not fit in {size} bytes")
    return unscaled.to_bytes(size or needed, signed=True)
