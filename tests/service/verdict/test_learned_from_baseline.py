"""The baseline decides where outputs have their IDs, and shows which of their fields always have a value."""

import pytest
from tests.service.verdict.output_shapes import COPIES, CORRECT, DEAD_LETTERS, DROPPED, IDS, KEPT, each_of, output
from tests.service.verdict.row_verdicts import ROWS, verdict

from fencepost.service.recording.records import ServiceRecord
from fencepost.service.suite.schedules import learned_keys


@pytest.fixture
def after_baseline(check):
    def run(baseline, under_fault, settings=COPIES):
        profile = check(settings, lambda _: baseline, healed_us=2, backlog=True).profile
        return check(settings, lambda _: under_fault, healed_us=2, learned=learned_keys(profile))

    return run


@pytest.mark.thorough
@pytest.mark.parametrize("name", CORRECT)
def test_schedule_with_the_outputs_of_the_baseline_is_no_worse(after_baseline, name):
    expected, outputs = CORRECT[name]
    assert verdict(after_baseline(outputs, outputs, DEAD_LETTERS)) in (expected, "pass")


@pytest.mark.parametrize(
    "make", [lambda n: {"order": n, "previous": n - 1}, lambda n: {"order": n, "seen": [n - 1, n]}]
)
def test_fault_cannot_move_the_location_to_a_mention(after_baseline, make):
    result = after_baseline(each_of(IDS, make), each_of(IDS[1::2], make))
    assert (result.summary, result.id_locations) == ("18 records lost", {"out": "field:order"})


@pytest.mark.parametrize(
    "make", [lambda ids: {"orders": ids, "last": ids[0]}, lambda ids: "invoice " + " skipped ".join(map(str, ids))]
)
def test_second_id_that_only_a_fault_adds_needs_a_stated_location(after_baseline, make):
    under_fault = each_of(KEPT, lambda n: make([n, n - 1] if n - 1 in DROPPED else [n]))
    result = after_baseline(each_of(IDS, lambda n: make([n])), under_fault)
    assert result.status == "inconclusive"
    assert "--output-id" in result.inconclusive


def test_list_may_grow_under_a_fault(after_baseline):
    pairs = each_of(IDS[::2], lambda n: {"orders": [n, n + 1]})
    assert after_baseline(each_of(IDS, lambda n: {"orders": [n]}), pairs).status == "pass"


def invoice(number, **changes):
    return output({"order": number, "total": 25, "lines": [{"price": 5}], "note": None} | changes, key=number)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("degraded", "evidence"),
    [
        (lambda n: output({"order": n, "error": "no price"}), "no price"),
        (lambda n: invoice(n, total=None), "no value in field:total:"),
        (lambda n: invoice(n, lines=[{"price": 5}, {}]), "no value in field:lines.*.price:"),
        (lambda n: output(f"order {n} failed"), "failed"),
        (lambda n: ServiceRecord(b"%d" % n, None, (), "out"), "is a tombstone"),
    ],
)
def test_output_without_the_fields_of_the_baseline_is_undecided(after_baseline, degraded, evidence):
    result = after_baseline([*map(invoice, IDS)], [*map(invoice, KEPT), *map(degraded, DROPPED)])
    (finding,) = [finding for finding in result.findings if finding.cause.code == "missing-fields"]
    assert (finding.doubt, finding.count) == ("may have wrong values", len(DROPPED))
    assert evidence in finding.evidence


def test_output_that_the_baseline_filtered_is_undecided(check):
    outputs = [*map(invoice, [*IDS[::2], IDS[5]])]
    learned = {"contract": {"expect": {"out": [1, 0]}}}
    result = check("output: out\n", lambda _: outputs, healed_us=2, learned=learned)
    assert (result.summary, result.possible_failure) == ("1 unexpected output", "may have wrong output")


@pytest.mark.parametrize("null", ["null", ""])
def test_null_in_place_of_a_plain_value_is_a_warning(after_baseline, null):
    baseline = [output("25", key=n) for n in IDS]
    under_fault = [output(null if n in DROPPED else "25", key=n) for n in IDS]
    assert after_baseline(baseline, under_fault).summary == "4 outputs with missing fields"


def test_null_inside_a_json_string_is_a_warning(after_baseline):
    def wrapped(total):
        return each_of(IDS, lambda n: {"order": n, "body": f'{{"total": {total}}}'})

    assert after_baseline(wrapped("25"), wrapped("null")).status == "warn"


@pytest.mark.parametrize(
    ("usual", "degraded", "field"),
    [
        (lambda n: output({"order": n}, total=25), lambda n: output({"order": n}), "header:total"),
        (lambda n: output({"order": n}, key=7), lambda n: output({"order": n}), "key"),
        (lambda n: output([n, 25, None]), lambda n: output([n, None, None]), "field:1"),
        (lambda n: output([n, {"total": 25}]), lambda n: output([n, {"total": None}]), "field:1.total"),
        (lambda n: output(f"{n};25;EUR"), lambda n: output(f"{n};;EUR"), "semicolon-separated column 2"),
    ],
)
def test_warning_names_the_part_of_the_record_that_has_no_value(after_baseline, usual, degraded, field):
    (finding,) = after_baseline([*map(usual, IDS)], [*map(usual, KEPT), *map(degraded, DROPPED)]).findings
    assert finding.count == len(DROPPED)
    assert f"no value in {field}:" in finding.evidence


def test_shorter_list_passes(after_baseline):
    assert after_baseline(each_of(IDS, lambda n: [n, None, 25]), each_of(IDS, lambda n: [n, None])).status == "pass"


def test_null_column_is_a_warning(after_baseline):
    def rows(without_total):
        return [output(f"{n}|{'' if n in without_total else 25}|EUR", topic="") for n in IDS]

    assert after_baseline(rows([]), rows(DROPPED), ROWS).summary == "4 outputs with missing fields"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("settings", "changed"),
    [
        (COPIES, lambda n: invoice(n, total=0, retried=True)),
        (DEAD_LETTERS, lambda n: output({"order": n}, topic="dead")),
        (COPIES + "require: {present: order}", lambda n: invoice(n, total=None)),
    ],
)
def test_added_fields_dead_letters_and_stated_fields_pass(after_baseline, settings, changed):
    under_fault = [*map(invoice, KEPT), *map(changed, DROPPED)]
    assert after_baseline([*map(invoice, IDS)], under_fault, settings).status == "pass"
