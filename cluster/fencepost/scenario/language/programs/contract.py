"""Scenario keys that state what a program must output for its input."""

from __future__ import annotations

import re
from typing import Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field, PlainSerializer, StrictInt, model_validator

from fencepost.lab.strict_models import ConfigText, Strict, TextList
from fencepost.scenario.language.keys.field_types import Command, DurationUs

RESULTS = "results"
"""As a destination: the lines that the results command prints."""

BaselineCheck = Literal["final-values", "running-totals", "outputs"]
DeadLetterEncoding = Literal["base64", "hex"]
HeldRecords = Literal["warn", "allow", "forbid"]


def _as_list(given: object) -> object:
    return given if isinstance(given, list) else [given]


def _field_name(text: str) -> str:
    if not re.fullmatch(r"column:[1-9][0-9]{0,3}|(header|field):.+|[^:]+", text):
        raise ValueError(f"{text!r} is not a field: write a JSON path, key, value, header:NAME or column:N, from 1")
    return text


def _field_pairs(given: object) -> object:
    """Read `a` and `[a, b]` as fields that have the same name in the input and the output."""
    names = given if isinstance(given, list) else [given]
    return {name: name for name in names} if all(isinstance(name, str) for name in names) else given


def _duration_text(time_us: int) -> str:
    return f"{time_us // 1000}ms" if time_us % 1_000_000 else f"{time_us // 1_000_000}s"


def _alternative(given: object) -> object:
    return {given: 1} if isinstance(given, str) else given


Count = Annotated[StrictInt, Field(ge=0)]
Counts = Annotated[list[Count], Field(min_length=1), BeforeValidator(_as_list)]
"""How many outputs the first, second, ... input yields. The list repeats."""

FieldName = Annotated[ConfigText, AfterValidator(_field_name)]
FieldPairs = Annotated[dict[FieldName, FieldName], BeforeValidator(_field_pairs)]
"""Maps fields of the input to fields of the output."""

FieldValues = dict[FieldName, Annotated[list[ConfigText], Field(min_length=1), BeforeValidator(_as_list)]]
"""Selects the inputs in which any of the fields has one of its values."""

_Duration = Annotated[DurationUs, PlainSerializer(_duration_text)]

Alternative = Annotated[
    dict[str, Annotated[StrictInt, Field(ge=1)]], Field(min_length=1), BeforeValidator(_alternative)
]


class Latest(Strict):
    """The last output for each key has the `fields` of the last input with that key.

    After a tombstone, or an input with one of the values in `delete`, the key has no row or ends with a tombstone.
    """

    key: Annotated[FieldPairs, Field(min_length=1)]
    fields: Annotated[FieldPairs, Field(min_length=1)]
    delete: FieldValues = Field(default_factory=dict)
    in_: str | None = None


class Window(Strict):
    """Tumbling windows of event time. `start` or `end` is the field of the output that names a window.

    With `closes-after`, a window's result is due only once the input is that far past its end.
    """

    size: _Duration
    start: FieldName | None = None
    end: FieldName | None = None
    closes_after: _Duration | None = None

    @property
    def size_ms(self) -> int:
        """The length of a window."""
        return self.size // 1000

    @property
    def field(self) -> str:
        """Whichever of `start` and `end` is given."""
        return self.start or self.end or ""

    @model_validator(mode="after")
    def _is_complete(self) -> Window:
        if (self.start is None) == (self.end is None):
            raise ValueError("give either start or end: the field of the output that has that time of its window")
        if self.size_ms < 1:
            raise ValueError("a window must be at least 1ms long")
        return self


class Total(Strict):
    """The field `output` ends at the sum of the inputs' field `add` for each key, or at their count without `add`.

    `subtract` is another field to take away, or the values that make an input count negatively.
    """

    key: FieldPairs = Field(default_factory=dict)
    add: FieldName | None = None
    subtract: FieldName | FieldValues | None = None
    output: FieldName
    window: Window | None = None
    in_: str | None = None


class Required(Strict):
    """Each output has the `present` fields, and not as nulls. `equal` maps fields of its input to its own."""

    present: Annotated[list[FieldName], BeforeValidator(_as_list)] = Field(default_factory=list)
    equal: FieldPairs = Field(default_factory=dict)
    in_: str | None = None

    @model_validator(mode="after")
    def _names_a_field(self) -> Required:
        if not self.present and not self.equal:
            raise ValueError("name fields in present or equal, or nothing would be checked")
        return self


class Sink(Strict):
    """An HTTP API that Fencepost serves. Requests with the same `idempotency-key` take effect once."""

    status: int = Field(default=200, ge=200, le=299)
    body: ConfigText = "{}"
    idempotency_key: FieldName | None = None


class Contract(Strict):
    """What is correct output. A destination is a topic, a sink or `results`."""

    expect: dict[str, Counts] = Field(default_factory=dict)
    one_of: list[Alternative] = Field(default_factory=list)
    pattern: Counts | None = None
    """Multiplies the counts of `expect` and `one-of` for the first, second, ... input."""

    cycle: Annotated[StrictInt, Field(ge=1)] | None = None
    """After how many inputs `{n}` starts again. A list of counts can depend on that."""

    ignore: FieldValues = Field(default_factory=dict)
    first_per: Annotated[list[FieldName], BeforeValidator(_as_list)] = Field(default_factory=list)
    dead_letter: TextList = Field(default_factory=list)
    dead_letter_id: FieldName | None = None
    """The field in which a dead letter has its input's ID. By default it may be any."""

    dead_letter_encoding: DeadLetterEncoding | None = None
    """How a dead letter encodes its copy of the input."""

    held_records: HeldRecords = "warn"
    """Whether the program may keep the output of its last records until more input arrives."""

    latest: Annotated[list[Latest], BeforeValidator(_as_list)] = Field(default_factory=list)
    totals: Annotated[list[Total], BeforeValidator(_as_list)] = Field(default_factory=list)
    require: Annotated[list[Required], BeforeValidator(_as_list)] = Field(default_factory=list)
    check: Command | None = None
    like_baseline: Annotated[list[BaselineCheck], BeforeValidator(_as_list)] = Field(default_factory=list)

    @property
    def counts_outputs(self) -> bool:
        """Whether it says how many outputs an input yields. Beside final values, `ignore` only selects their inputs."""
        is_filter = self.ignore and not self.latest and not self.totals
        return bool(self.expect or self.one_of or self.pattern or self.first_per or is_filter)

    @property
    def checks_state(self) -> bool:
        """Whether it has a part that can be checked only once all input is processed."""
        return bool(self.latest or self.totals or self.check)

    @property
    def is_complete(self) -> bool:
        """Whether it says what correct output is. Dead-letter topics and required fields alone do not."""
        return self.counts_outputs or self.checks_state

    @property
    def has_lists(self) -> bool:
        """Whether an input's output depends on its position."""
        return any(len(counts) > 1 for counts in (*self.expect.values(), self.pattern or ()))

    @property
    def counted(self) -> list[str]:
        """The destinations whose outputs are counted per input."""
        return [*self.expect, *dict.fromkeys(name for alternative in self.one_of for name in alternative)]

    @property
    def destinations(self) -> list[str]:
        """All destinations that it names, with dead-letter topics last."""
        clauses: list[Latest | Total | Required] = [*self.latest, *self.totals, *self.require]
        return list(
            dict.fromkeys([*self.counted, *(clause.in_ for clause in clauses if clause.in_), *self.dead_letter])
        )

    def to_document(self) -> dict[str, Any]:
        """Return the keys in their shortest form."""
        document = self.model_dump(by_alias=True, exclude_defaults=True)
        if self.expect:
            document["expect"] = {
                name: counts[0] if len(counts) == 1 else counts for name, counts in self.expect.items()
            }
        if self.one_of:
            document["one-of"] = [
                next(iter(alternative)) if list(alternative.values()) == [1] else alternative
                for alternative in self.one_of
            ]
        for name in ("first-per", "dead-letter", "latest", "totals", "require", "like-baseline"):
            if len(document.get(name, ())) == 1:
                document[name] = document[name][0]
        return document

    @model_validator(mode="after")
    def _is_consistent(self) -> Contract:
        names = [*self.counted, *self.dead_letter]
        if twice := [name for name in names if names.count(name) > 1]:
            raise ValueError(f"{twice[0]} may be in only one of expect, one-of and dead-letter")
        if len(self.one_of) == 1:
            raise ValueError("one-of needs at least two destinations; for a single one, use expect")
        expects_nothing = self.expect and not self.one_of and not any(map(any, self.expect.values()))
        if expects_nothing or not any(self.pattern or [1]):
            raise ValueError("the contract expects no output at all, so nothing would be checked")
        return self
