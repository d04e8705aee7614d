"""A running total beside an ID is learned from the baseline, and must end at the sum of its inputs."""

import random
from collections import Counter
from dataclasses import asdict

import pytest
from service_histories import COMMIT, FETCH, activity_of

from fencepost.base.trace.groups import GroupAssigned, OffsetFetched
from fencepost.scenario.language.program import Verify
from fencepost.scenario.service.records import RecordFormat, ServiceRecord, choose_first_id
from fencepost.scenario.service.totals import Totals
from fencepost.scenario.service.tracker import InputTracker, TrackedInput

FIRST_ID = choose_first_id(0)
KEYS = {"input": "in", "output": "out"}
RECORDS = RecordFormat(Verify.model_validate(KEYS), FIRST_ID)
FIRST, SECOND = (
    [GroupAssigned("g", 1, one, ("in-0",), "app"), OffsetFetched("g", "in", 0, 0, 0, "app")] for one in "mn"
)
REFETCHED, RESTARTED = [*FIRST, FETCH, *SECOND, FETCH], [*FIRST, FETCH, COMMIT, *SECOND]
RESET = "reset"
JSON = '{{"id": {id}, "account": "a-{group}", "amount": {amount}, "balance": {total}}}'


def processed(order, text=JSON, *, groups=5, amount=lambda n: n % 60, key="{id}", topic="out", start=0, silent=()):
    """Return the tracker of a service that adds up its inputs in `order`. Those in `silent` have no output."""
    tracker, totals = InputTracker(FIRST_ID), Counter()
    for number in range(max(one for one in order if one != RESET) + 1):
        tracker.inputs.append(TrackedInput(number, ServiceRecord(b"%d" % number, b"", (), "in"), 0, None, 0, [number]))
    for offset, number in enumerate(order):
        if number == RESET:
            totals.clear()
            continue
        group = number % groups
        totals[group] += amount(number)
        values = {"id": FIRST_ID + number, "group": group, "amount": amount(number), "total": start + totals[group]}
        values |= {"row": offset + 1, "note": "word " * (offset % 3)}
        record = ServiceRecord(key.format(**values).encode(), text.format(**values).encode(), (), topic, 0, offset)
        if number not in silent:
            tracker.add_output(record, [number], 99)
    return tracker


def shuffled(count, seed=1):
    return random.Random(seed).sample(range(count), count)


def baseline(**service):
    return Totals(Verify.model_validate(KEYS), processed(shuffled(120, seed=2), **service), RECORDS)


def findings(tracker, total, events=(), **keys):
    verify = Verify.model_validate({**KEYS, "learned": {"total": asdict(total)}, **keys})
    return Totals(verify, tracker, RECORDS).findings(activity_of(events))


def check(tracker, total, events=(), **keys):
    return [(each.severity, each.cause.code) for each in findings(tracker, total, events, **keys)]


@pytest.mark.parametrize(
    "service",
    [
        {},
        {"groups": 60},
        {"groups": 1},
        {"groups": 1, "amount": lambda n: 5},
        {"amount": lambda n: 1},
        {"amount": lambda n: -0.1 * (n % 60)},
        {"text": "{id} {total}", "key": "{group}"},
        {"text": "{id}|{group}|{total}", "topic": ""},
        {"text": "row {row}: {note}order {id} brings a-{group} to {total}."},
    ],
)
def test_total_is_right_in_any_order_and_wrong_after_a_repeat_or_a_reset(service):
    total, order = baseline(**service).learn(), shuffled(200)
    assert check(processed(order, **service), total, REFETCHED) == []
    assert check(processed([*order[:90], 7, *order[90:]], **service), total, REFETCHED) == [("fail", "reprocessed")]
    assert check(processed([*order[:90], RESET, *order[90:]], **service), total, RESTARTED) == [("fail", "state-lost")]


@pytest.mark.parametrize(
    ("service", "is_growing"),
    [
        ({"text": "{id} a-{group} row {row}"}, True),
        ({"groups": 1, "amount": lambda n: 1}, True),
        ({"amount": lambda n: n}, True),
        ({"start": 1_800_000_000_000}, False),
        ({"text": "{id} a-{group} {amount}"}, False),
    ],
)
def test_row_number_or_timestamp_is_not_a_total(service, is_growing):
    totals = Totals(Verify.model_validate(KEYS), processed(range(120), **service), RECORDS)
    assert (totals.learn(), totals.has_growing_number()) == (None, is_growing)


def test_total_of_a_service_that_filters_is_not_learned():
    tracker = processed(range(120))
    tracker.yields = (1, 0)
    assert Totals(Verify.model_validate(KEYS), tracker, RECORDS).learn() is None


def test_evidence_names_the_group_and_both_values():
    (finding,) = findings(processed([*range(10), 7]), baseline().learn())
    assert finding.evidence.startswith("the total for a-2 reaches 16, but its inputs add up to 9.")


def test_total_may_continue_from_an_earlier_run():
    assert check(processed(range(100), start=4000), baseline().learn()) == []


def test_input_that_was_lost_or_given_twice_may_have_counted():
    total = baseline().learn()
    assert check(processed(range(100), silent=[7]), total) == []
    assert check(processed([*range(7), *range(8, 100)]), total) == []
    tracker = processed([*range(100), 7])
    tracker.inputs[7].submissions = 2
    assert check(tracker, total) == []


def test_unprocessed_input_at_the_end_does_not_hide_a_repeat():
    tracker = processed([*range(50), 7, *range(50, 120)], groups=1, silent=range(100, 120))
    assert check(tracker, baseline(groups=1).learn(), REFETCHED) == [("fail", "reprocessed")]


def test_total_that_drops_without_a_cause_is_a_warning_and_compare_ids_ignores_it():
    total, tracker = baseline().learn(), processed([*range(50), RESET, *range(50, 100)])
    assert check(tracker, total) == [("warn", "unknown")]
    assert check(tracker, total, RESTARTED, compare="ids") == []


def test_repeat_that_replaces_the_only_output_of_its_group_is_wrong():
    tracker = processed([*range(30), 7], groups=60)
    del tracker.inputs[7].outputs[0]
    assert check(tracker, baseline(groups=60).learn(), REFETCHED) == [("fail", "reprocessed")]
