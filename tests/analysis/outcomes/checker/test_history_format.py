"""Parsing history files. A malformed line is rejected with its number, the problem and the expected form."""

from __future__ import annotations

import json
import re

import pytest
from tests.analysis.outcomes.checker.histories import lines_of, poll, send

from fencepost.analysis.outcomes.checker import HistoryError, HistoryReader

BEGUN = '{"time_us": 1, "process": "p1", "type": "invoke", "operation": "send", "send": [["k", "a"]]}'


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("{", "is not JSON: a history has one object per line"),
        ('{"process": "p1",}', "is not JSON: column 18: there is a comma before the }"),
        (
            '{"process": "p1", "type": "ok", "time_us": 2, "poll": {"k": [[0, "a"]], "k": [[1, "b"]]}}',
            "is not JSON: the key 'k' appears twice",
        ),
        (
            '{"process": "p1", "type": "ok", "time_us": 2, "poll" : {"k": [[0, "a"]], "k": [[1, "b"]]}}',
            "is not JSON: the key 'k' appears twice",
        ),
        ("[]", "must be an object"),
        ("{}", "'process' must name the client, not null"),
        ('{"process": "p", "type": "done"}', "'type' must be invoke, ok, fail, unknown or setting, not \"done\""),
        ('{"process": "p", "type": ["ok"]}', "'type' must be invoke, ok, fail, unknown or setting, not [\"ok\"]"),
        ('{"process": "p", "type": "ok", "id": [1, 2]}', "'id' must be a number or a string, not [1, 2]"),
        ('{"process": "p", "type": "invoke", "id": {}}', "'id' must be a number or a string, not {}"),
        ('{"process": "p", "type": "ok"}', "p ends an operation that it did not begin"),
        ('{"process": "p", "type": "ok", "id": 7}', "p (id 7) ends an operation that it did not begin"),
        ('{"process": "p", "type": "invoke", "operation": "read"}', "'operation' must be one of send, poll"),
        ('{"process": "p", "type": "invoke", "operation": "poll"}', "'time_us' must be a whole number"),
        ('{"process": "p", "type": "invoke", "operation": "send", "time_us": 1}', 'a send needs "send"'),
        (BEGUN, "p1 begins an operation before its last one ended; give each an 'id'"),
        (
            '{"process": "p1", "type": "ok", "time_us": 2, "send": [["k"]]}',
            "a send is [key, value] or [key, value, off",
        ),
        ('{"process": "p1", "type": "ok", "time_us": 2, "send": {}}', "'send' must be a list"),
        ('{"process": "p1", "type": "ok", "time_us": 2, "send": [["k", "b", 0]]}', "p1 did not begin to send 'b' to k"),
        ('{"process": "p1", "type": "ok", "time_us": 2, "pol": {}}', "unknown field 'pol'; did you mean poll?"),
        ('{"process": "p1", "type": "ok", "time_us": 2, "final": "yes"}', "'final' must be true or false, not \"yes\""),
        ("[" * 100_000, "is not a history: it is nested too deeply"),
        ('{"process": "p1", "type": "ok", "time_us": 2, "poll": []}', "'poll' must be an object"),
        ('{"process": "p1", "type": "ok", "time_us": 2, "poll": {"k": 1}}', "the poll of k must be a list"),
        (
            '{"process": "p1", "type": "ok", "time_us": 2, "poll": {"k": [["a", 0]]}}',
            "a record of k is [offset, value]",
        ),
        ('{"process": "p1", "type": "ok", "time_us": 2, "rebalanced": "k"}', "'rebalanced' must be a list"),
        ('{"process": "p1", "type": "ok", "operation": "poll", "time_us": 2}', "p1 began 'send' and ends 'poll'"),
    ],
)
def test_malformed_line_is_rejected_with_its_number(line: str, problem: str) -> None:
    with pytest.raises(HistoryError, match=f"line 3: {re.escape(problem)}"):
        list(HistoryReader().read([BEGUN, "\n", line]))


def test_concurrent_sends_are_matched_by_id() -> None:
    rows = [*send("p1", "a", 0), *send("p1", "b", 1)]
    rows = [rows[0] | {"id": 1}, rows[2] | {"id": 2}, rows[3] | {"id": 2}, rows[1] | {"id": 1}]
    assert [one.sends[0][1] for one in HistoryReader().read(lines_of(rows))] == ["b", "a"]


def test_uncompleted_operation_is_unknown() -> None:
    (left,) = HistoryReader().read(lines_of(send("p1", "a", 0)[:1]))
    assert (left.outcome, left.is_open) == ("unknown", True)


def test_jepsen_info_type_is_read_as_unknown() -> None:
    (left,) = HistoryReader().read(lines_of(send("p1", "a", None, how="info")))
    assert left.outcome == "unknown"


def test_reader_exposes_the_setting_line() -> None:
    reader = HistoryReader()
    setting = {"type": "setting", "clients": {"p1": {"acks": "1"}}}
    assert len(list(reader.read([json.dumps(setting), *lines_of(poll("c", (0, "a")))]))) == 1
    assert reader.setting == setting


def test_second_setting_is_rejected() -> None:
    with pytest.raises(HistoryError, match="line 2: a history may have only one setting"):
        list(HistoryReader().read(['{"type": "setting"}', '{"type": "setting"}']))


def test_extra_fields_from_other_tools_are_ignored() -> None:
    row = send("p1", "a", 0)[0] | {"node": "b1", "error": "none"}
    assert len(list(HistoryReader().read(lines_of([row])))) == 1


def test_a_number_and_its_text_are_the_same_value() -> None:
    """A producer may log a counter as a number, while a consumer logs the string that it read."""
    lines = (
        '{"time_us": 1, "process": "p", "type": "invoke", "operation": "send", "send": [["t-0", 7]]}',
        '{"time_us": 2, "process": "p", "type": "ok", "send": [["t-0", 7, 0]]}',
        '{"time_us": 3, "process": "c", "type": "invoke", "operation": "poll", "final": true}',
        '{"time_us": 4, "process": "c", "type": "ok", "poll": {"t-0": [[0, "7"]]}}',
    )
    sent, read = HistoryReader().read(lines)
    assert sent.sends == (("t-0", "7", 0),)
    assert read.polls == (("t-0", ((0, "7"),)),)
