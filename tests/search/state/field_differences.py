"""Finds the fields in which two values differ."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from msgspec import Struct
from msgspec.structs import asdict


class Difference(NamedTuple):
    """The name of the comparison that failed, and the values that differ."""

    kind: str
    text: str


def differences(
    kind: str, path: str, held: object, rebuilt: object, ignored: Collection[str] = ()
) -> Iterator[Difference]:
    """Compare a value in memory with a rebuilt one. A struct's field is compared unless `ignored` names it."""
    if held == rebuilt:
        return
    if isinstance(held, Struct) and isinstance(rebuilt, type(held)):
        for name, value in asdict(held).items():
            if name not in ignored:
                yield from differences(kind, f"{path}.{name}", value, getattr(rebuilt, name), ignored)
    elif isinstance(held, Mapping) and isinstance(rebuilt, Mapping):
        for key in {**held, **rebuilt}:
            yield from differences(kind, f"{path}[{key}]", held.get(key), rebuilt.get(key), ignored)
    elif isinstance(held, list | tuple) and isinstance(rebuilt, list | tuple) and len(held) == len(rebuilt):
        for index, pair in enumerate(zip(held, rebuilt, strict=True)):
            yield from differences(kind, f"{path}[{index}]", *pair, ignored)
    else:
        yield Difference(kind, f"{path} is {held!r} in memory, but {rebuilt!r} when rebuilt")
