"""Output without IDs is compared with the baseline's by the final value of each key."""

import pytest
from tests.service.service_traces import COMMIT, FETCH, activity_of

from fencepost.base.trace.groups import GroupAssigned, OffsetFetched
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.records import RecordFormat, ServiceRecord, choose_first_id
from fencepost.service.result import Aggregates, Cause, Profile, ServiceFinding, ServiceResult
from fencepost.service.verdict.comparison.final_values import final_values, has_updates, value_findings
from fencepost.service.verdict.like_baseline.repeats import unreliable_aggregates_reason

RECORDS = RecordFormat(Verify(input="in", output=["out"]), choose_first_id(0))


def outputs(*pairs):
    return [ServiceRecord(key, value, (), "out", 0, offset) for offset, (key, value) in enumerate(pairs)]


def joined(member):
    return [GroupAssigned("g", 1, member, ("in-0",), "app"), OffsetFetched("g", "in", 0, 0, 0, "app")]


def test_last_value_of_each_key_counts_and_a_tombstone_deletes_it():
    found = outputs((b"a", b"1"), ((7).to_bytes(8), (300).to_bytes(8)), (b"a", b"2"), (b"c", b"1"), (b"c", None))
    assert final_values(found, RECORDS) == {"key a in out": "2", "key 7 in out": "300"}
    assert (has_updates(found[:2]), has_updates(found)) == (False, True)


def test_binary_values_that_differ_stay_different():
    assert final_values(outputs((b"a", b"\x80")), RECORDS) != final_values(outputs((b"a", b"\x81")), RECORDS)


def test_last_field_of_a_row_is_its_value_and_repeated_rows_count():
    rows = [ServiceRecord(None, line) for line in (b"tea|eu|3", b"jam 2", b"jam 1", b"42")]
    assert final_values(rows, RECORDS) == {"row tea|eu": "3", "row jam": "1, 2", "the result": "42"}


@pytest.mark.parametrize(
    ("actual", "events", "guarantee", "expected"),
    [
        ({"a": "3"}, [], "at-least-once", []),
        ({"a": "5"}, [*joined("m"), FETCH, *joined("n"), FETCH], "at-least-once", [("fail", "reprocessed")]),
        ({"a": "5"}, [*joined("m"), FETCH, COMMIT], "at-most-once", [("fail", "unknown")]),
        ({"a": "1"}, [*joined("m"), FETCH, COMMIT, *joined("n")], "exactly-once", [("fail", "state-lost")]),
        ({"a": "1,050"}, [], "at-most-once", [("fail", "unknown")]),
        ({}, [], "at-most-once", [("warn", "unknown")]),
        ({"a": "3", "b": "x"}, [], "at-least-once", [("fail", "unknown")]),
    ],
)
def test_value_that_differs_from_the_baseline_is_reported_with_its_cause(actual, events, guarantee, expected):
    keys = {"input": "in", "output": "out", "guarantee": guarantee, "learned": {"final-values": {"a": "3"}}}
    found = value_findings(Verify.model_validate(keys), actual, activity_of(events))
    assert [(each.severity, each.cause.code) for each in found] == expected


def test_final_values_are_trusted_only_if_they_repeat_and_depend_on_all_input():
    first = Aggregates(1, 600, {"a": "3"}, is_all_output=True)
    same = ServiceResult(profile=Profile(aggregates=first))
    difference = ServiceFinding("value", "fail", 1, "", Cause("unknown", ""), "a ends with 2.")
    other = ServiceResult((difference,), profile=Profile(aggregates=Aggregates(1, 600, {"a": "2"}, is_all_output=True)))
    assert unreliable_aggregates_reason(first, same, other) == unreliable_aggregates_reason(first, same) == ""
    assert unreliable_aggregates_reason(first, other, other) == "two runs without faults differ: a ends with 2"
    assert "cannot show a loss" in unreliable_aggregates_reason(first, same, same)
    assert "did not complete" in unreliable_aggregates_reason(first, same, ServiceResult(inconclusive="crashed"))
