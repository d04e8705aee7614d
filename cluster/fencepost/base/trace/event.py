"""The base class of trace events, their time and node, and their JSON form."""

from __future__ import annotations

from dataclasses import make_dataclass
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar

from msgspec import NODEFAULT, Struct
from msgspec.structs import fields

_REGISTRY: dict[str, type[TraceEvent]] = {}


class _DataclassFields:
    """Keeps `dataclasses.asdict`, `fields` and `replace` working on events, which are part of the Python API."""

    def __get__(self, _: object, owner: Any) -> Any:
        return _dataclass_fields(owner)


@cache
def _dataclass_fields(struct: Any) -> Any:
    specs = [
        (field.name, field.type) if field.required else (field.name, field.type, field.default)
        for field in fields(struct)
    ]
    return vars(make_dataclass(struct.__name__, specs))["__dataclass_fields__"]


class TraceEvent(Struct, frozen=True, gc=False, tag_field="kind"):
    """The base of every event; `kind` is its name in JSON. Fields hold scalars or tuples of them.

    A run keeps hundreds of thousands of events. Structs are built in C, and the garbage collector ignores them.
    """

    __dataclass_fields__ = _DataclassFields()
    kind: ClassVar[str] = "TraceEvent"

    def __init_subclass__(cls) -> None:
        cls.kind = cls.__name__
        _REGISTRY[cls.__name__] = cls

    def with_nested_types(self) -> TraceEvent:
        """Return an event that was read from plain JSON, with the lists inside its tuples converted."""
        return self


if TYPE_CHECKING:
    import typing_extensions

    _Event_co = typing_extensions.TypeVar("_Event_co", bound=TraceEvent, default=TraceEvent, covariant=True)
else:  # a type variable can have a default only from Python 3.13
    _Event_co = TypeVar("_Event_co", bound=TraceEvent, covariant=True)


class Traced(Struct, Generic[_Event_co], frozen=True, gc=False, rename={"time_us": "t"}):
    """One event with its stamp: when (microseconds on the run's clock) and on which node (`b1`, `c1`, `p1`, `lab`)."""

    __dataclass_fields__ = _DataclassFields()
    time_us: int
    node: str
    event: _Event_co

    def to_json(self) -> dict[str, Any]:
        """Return the flat form that `events.jsonl` holds."""
        event = self.event
        row: dict[str, Any] = {"t": self.time_us, "node": self.node, "kind": event.kind}
        for name, _ in _fields_of(event.kind):  # asdict would double the cost of writing an event
            row[name] = getattr(event, name)
        return row

    @staticmethod
    def from_json(row: dict[str, Any]) -> Traced:
        """Read the flat form back; a field that an older release did not write has its default.

        Raises KeyError for an unknown kind or a missing field.
        """
        kind = row["kind"]
        values: list[Any] = []
        for name, default in _fields_of(kind):
            value = row.get(name, default)
            if value is NODEFAULT:
                raise KeyError(name)
            values.append(tuple(value) if type(value) is list else value)
        return Traced(row["t"], row["node"], _REGISTRY[kind](*values).with_nested_types())


def event_classes() -> list[type[TraceEvent]]:
    """Return the class of every kind of event."""
    return list(_REGISTRY.values())


def event_class(kind: str) -> type[TraceEvent]:
    """Return the class of a kind of event. Raises KeyError."""
    return _REGISTRY[kind]


@cache
def _fields_of(kind: str) -> tuple[tuple[str, Any], ...]:
    return tuple((field.name, field.default) for field in fields(_REGISTRY[kind]))
