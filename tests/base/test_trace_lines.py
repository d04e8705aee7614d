"""The fast encoding of trace events is byte for byte that of the standard library."""

from __future__ import annotations

import json
from dataclasses import fields
from typing import Any, get_args, get_type_hints

import pytest

from fencepost.base.trace.cuts import Cut
from fencepost.base.trace.event import Traced, TraceEvent, event_class
from fencepost.base.trace.events import BatchAppended, LogStartMoved, RecordConsumed, RecordSent
from fencepost.base.trace_lines import decode_line, decode_lines, encode_lines

KINDS = sorted({each.kind for each in TraceEvent.__subclasses__() if each.__module__.startswith("fencepost.")})


def example(annotation: Any, text: str) -> Any:
    if annotation is Cut:
        return Cut((text,), (text, text), apis=(text,))
    inner = get_args(annotation)
    if inner:
        return (example(inner[0], text),) if ... in inner else example(inner[0], text)
    return {int: -7, float: 0.5, bool: True, str: text}[annotation]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "text", ["orders", 'a"b\\\n', "größe\u2028", "\udc80", ',"kind":"', ',"event":{"kind":"}\n', ","], ids=ascii
)
def test_every_event_round_trips(text: str) -> None:
    for kind in map(event_class, KINDS):
        hints = get_type_hints(kind)
        assert not {"t", "node", "event"} & hints.keys(), "the stamp uses these names"
        traced = Traced(5, text, kind(*(example(hints[field.name], text) for field in fields(kind))))
        line = encode_lines([traced])
        assert line.decode() == json.dumps(traced.to_json(), separators=(",", ":")) + "\n"
        assert decode_line(line) == traced
        batch = [Traced(4, "b1", LogStartMoved("t", 0, "leader", 3)), traced, traced]
        assert decode_lines(encode_lines(batch)) == batch


def test_a_field_that_an_earlier_release_lacked_gets_its_default() -> None:
    line = '{"t":9,"node":"b1","kind":"LogStartMoved","topic":"t","partition":0,"role":"leader","log_start_offset":3}'
    assert decode_line(line, origin_us=4) == Traced(5, "b1", LogStartMoved("t", 0, "leader", 3))


@pytest.mark.parametrize("separators", [(",", ":"), (", ", ": ")])
@pytest.mark.parametrize("ending", ["", "\n", "\r\n"])
def test_the_layout_of_a_line_does_not_matter(separators, ending) -> None:
    traced = Traced(5, "b1", RecordSent("t", 0, "value", "key"))
    row = traced.to_json()
    for name in row:
        for reordered in ({name: row[name]} | row, dict(sorted(row.items(), key=lambda item: item[0] == name))):
            assert decode_line(json.dumps(reordered, separators=separators) + ending) == traced


@pytest.mark.parametrize("line", ["", "{", '{"t":9,"node":"b1","kind":"PhaseBegan","phase":"end"'])
def test_a_truncated_line_is_rejected(line) -> None:
    with pytest.raises(json.JSONDecodeError):
        decode_line(line)


def test_events_round_trip_through_dicts() -> None:
    for event in (BatchAppended("orders", 0, "leader", 1, 2, 3), RecordConsumed("orders", 0, 1, "p1-1")):
        traced = Traced(5, "b1", event)
        assert Traced.from_json(traced.to_json()) == traced
