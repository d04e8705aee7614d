"""Reads the table of client configs, and validates values as the Java clients do."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, cast

from fencepost.base.config.client_table import TABLE

_WHOLE = re.compile(r"[+-]?[0-9]{1,19}")
_MAX = {"SHORT": 2**15 - 1, "INT": 2**31 - 1, "LONG": 2**63 - 1}
_SHORT_BOOLEANS = {"1": "true", "t": "true", "0": "false", "f": "false"}

Role = Literal["producer", "consumer", "both"]
Support = Literal["modeled", "ignored", "ignored-by-model", "real-only", "default-only"]
"""`ignored` has no effect on any backend. The simulator rejects a `real-only` value that could affect a run, and every
backend rejects a `default-only` value other than the default."""


class TradeOffs(NamedTuple):
    """The costs of a `lower` and of a `higher` value. For a flag, false is the lower one."""

    lower: str = ""
    higher: str = ""


@dataclass(frozen=True, slots=True)
class Property:
    """One config of librdkafka. A number has `bounds`, an enumeration has `choices`, and a text has neither."""

    names: tuple[str, ...]
    """The usual name, and then its aliases."""
    default: str | None
    bounds: tuple[int, int] | None
    choices: tuple[str, ...]
    role: Role
    support: Support
    allows_fraction: bool
    is_off_at_zero: bool
    fields: tuple[str, ...]
    """The fields of the model that it sets, if it is a modeled number."""

    def normalized(self, value: str) -> str:
        """Return a value with the words of an enumeration in lower case, and a Boolean as `true` or `false`."""
        word = value.lower() if self.choices else value
        if word == "inherit" and word in self.choices:  # a topic's codec, from a producer that has no other
            return "none"
        return _SHORT_BOOLEANS.get(word, word) if self.choices == ("true", "false") else word

    def problem(self, value: str) -> str:
        """Return why librdkafka or the built-in clients reject a value, or an empty string."""
        if self.bounds is not None:
            low, high = self.bounds
            pattern = r"-?[0-9]{1,10}(\.[0-9]{1,6})?" if self.allows_fraction else r"-?[0-9]{1,10}"
            is_valid = re.fullmatch(pattern, value) and low <= float(value) <= high
            return "" if is_valid else f"write a number from {low} to {high}"
        is_valid_choice = not self.choices or self.normalized(value) in self.choices
        return "" if is_valid_choice else f"write {' or '.join(self.choices)}"


@dataclass(slots=True)
class Entry:
    """One entry of the table. A config that only librdkafka has is listed under librdkafka's name, without `values`."""

    name: str
    role: Role
    values: str = ""
    tags: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    librdkafka: Property | None = None
    trade_offs: TradeOffs | None = None
    cost_of_default: str = ""

    @property
    def counterpart(self) -> str | None:
        """The name of librdkafka's config for the same job, if Java's name is not among its aliases."""
        if self.librdkafka is None:
            return self.tags.get("counterpart", (None,))[0]
        return None if self.name in self.librdkafka.names else self.librdkafka.names[0]


def _tags(words: list[str]) -> dict[str, tuple[str, ...]]:
    pairs = (word.partition("=") for word in words)
    return {tag: tuple(values.split(",")) if values else () for tag, _, values in pairs}


def _property(line: str, role: str, support: str = "modeled", fields: tuple[str, ...] = ()) -> Property:
    names, default, values, *words = line.split()
    tags = _tags(words)
    low, is_number, high = values.partition("..")
    return Property(
        tuple(names.split(",")),
        None if default == "-" else default,
        (int(float(low)), int(high or _MAX["INT"])) if is_number else None,
        tuple(values.split("|")) if "|" in values else (),
        cast("Role", tags.get("role", (role,))[0]),
        cast("Support", tags.get("support", (support,))[0]),
        allows_fraction="." in low,
        is_off_at_zero="off-at-zero" in tags,
        fields=tags.get("fields", fields),
    )


def _entry(text: str, role: Role, support: str) -> Entry:
    first, *details = text.splitlines()
    if support:
        own = _property(first, role, support)
        entry = Entry(own.names[0], role, librdkafka=own)
    else:
        name, values, *words = first.split()
        entry = Entry(name, role, values, _tags(words))
    for detail in details:
        match detail.split(maxsplit=1):
            case ["librdkafka", line]:
                entry.librdkafka = _property(line, role, fields=(entry.name,))
            case ["costs", costs]:
                entry.trade_offs = TradeOffs(*(cost.strip() for cost in costs.split("|")))
            case ["omitted", cost]:
                entry.cost_of_default = cost
            case _:
                raise ValueError(f"{entry.name}: unknown line {detail!r}")
    return entry


def _read(table: str) -> Iterator[Entry]:
    for section in table.split("[")[1:]:
        heading, _, body = section.partition("]")
        role, _, support = heading.partition(" ")
        for text in re.split(r"\n(?! )", body.strip()):  # an entry ends before the next line without an indent
            yield _entry(text, cast("Role", role), support)


def _number(values: str) -> tuple[str, int | None, int | None]:
    kind, _, bounds = values.partition(":")
    low, _, high = bounds.partition("..")
    return kind, int(low) if low else None, int(high) if high else None


ENTRIES = tuple(_read(TABLE))
JAVA: Mapping[str, Entry] = {entry.name: entry for entry in ENTRIES if entry.values}

NUMBERS = {name: _number(entry.values) for name, entry in JAVA.items() if entry.values.startswith(tuple(_MAX))}
"""The type, minimum and maximum of each integer config."""
BOOLEANS = frozenset(name for name, entry in JAVA.items() if entry.values == "true|false")
_CHOICES = {name: entry.values for name, entry in JAVA.items() if "|" in entry.values and name not in BOOLEANS}
WORDS = {name: tuple(words.split("|")) for name, words in _CHOICES.items() if "any-case" not in JAVA[name].tags}
"""The valid values of each enumerated config. They are case-sensitive."""
WORDS_IN_ANY_CASE = {name: tuple(words.split("|")) for name, words in _CHOICES.items() if name not in WORDS}


def tagged(tag: str) -> dict[str, tuple[str, ...]]:
    """Return Java's names of the configs that have a tag, each with the tag's values, in the table's order."""
    return {name: entry.tags[tag] for name, entry in JAVA.items() if tag in entry.tags}


def is_timeout(name: str) -> bool:
    """Whether a client or a broker gives up on something after a config's time."""
    return name.endswith(".timeout.ms") or (name in JAVA and "timeout" in JAVA[name].tags)


def validation_error(name: str, value: str) -> str | None:
    """Return the message with which Kafka's clients reject a value. None if it is valid or the config is unknown."""
    if name in NUMBERS:
        return _number_error(name, value)
    if name in BOOLEANS and value.lower() not in ("true", "false"):
        return "Expected value to be either true or false"
    words = WORDS.get(name, ())
    if words and value not in words and not (name == "auto.offset.reset" and value.startswith("by_duration:")):
        return f"String must be one of: {', '.join(words)}"
    words = WORDS_IN_ANY_CASE.get(name, ())
    if words and value.upper() not in words:
        return f"String must be one of: {', '.join(words)}"
    return None


def unit(name: str) -> str | None:
    """Return a config's unit, based on its name's suffix."""
    units = {".ms": "milliseconds", ".bytes": "bytes", ".size": "bytes", ".memory": "bytes", ".seconds": "seconds"}
    return next((unit for ending, unit in units.items() if name.endswith(ending)), None)


def _number_error(name: str, value: str) -> str | None:
    kind, least, greatest = NUMBERS[name]
    number = int(value) if _WHOLE.fullmatch(value) else None
    if number is None or abs(number) > _MAX[kind]:
        return f"Not a number of type {kind}"
    if least is not None and number < least:
        return f"Value must be at least {least}"
    if greatest is not None and number > greatest:
        return f"Value must be no more than {greatest}"
    return None
