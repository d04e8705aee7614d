"""Contracts and proposals, checked on recordings of simulated services."""

import asyncio
import json
import sys
from collections import Counter
from dataclasses import replace

import pytest
from tests.service.simulated_services import FIRST_ID, simulate

from fencepost.base.trace.clients import ClientDisconnected, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import Traced
from fencepost.lab.errors import LabError
from fencepost.scenario.language.programs.program import Verify
from fencepost.service.recording.fields import field_text, is_same
from fencepost.service.recording.recording_file import load_recording, save_recording
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.result import Cause, ServiceFinding
from fencepost.service.running.check_command import check_lines, run_check
from fencepost.service.suite.report import ScheduleOutcome, SuiteReport
from fencepost.service.verdict.checks.input_checks import check_input
from fencepost.service.verdict.comparison.assessment import assess
from fencepost.service.verdict.evaluation import evaluate
from fencepost.service.verdict.proposal import repeating_pattern


def proposal_for(run, **keys):
    return run.as_baseline(is_stated=False, **keys)


def with_outputs(run, keep):
    run.recording = replace(run.recording, outputs=list(filter(keep, run.recording.outputs)))
    return run


def kinds(result):
    return [(each.kind, each.severity, each.cause.code) for each in result.findings]


# --- proposals -------------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("shape", "contract"),
    [
        ("copy", {"expect": {"invoices": 1}}),
        ("equal-rows", {"expect": {"results": 3, "invoices": 1}}),
        ("router", {"one-of": ["approved", "rejected"]}),
        ("filter", {"expect": {"invoices": [0, 1, 1, 1, 1, 1]}}),
        ("charge", {"expect": {"payments": 1}}),
    ],
)
def test_baseline_proposes_a_contract_that_it_also_passes_when_stated(shape, contract):
    run = simulate(shape, count=120)
    proposed = proposal_for(run)
    assert (proposed.status, proposed.profile.contract) == ("pass", contract | {"dead-letter": "dead"})
    assert run.as_baseline(contract=proposed.profile.contract).status == "pass"


def test_router_that_also_filters_gets_a_pattern():
    run = simulate("router", count=120, drops=lambda order: order["amount"] == 1)
    assert proposal_for(run).profile.contract["pattern"] == [1, 0, 1, 1, 1, 1]


@pytest.mark.thorough
def test_output_that_fits_no_contract_is_inconclusive_until_one_is_stated():
    run = simulate("copy", count=120, drops=lambda order: order["status"] in ("s17", "s90"))
    proposed = proposal_for(run)
    assert (proposed.status, proposed.findings) == ("inconclusive", ())
    assert "2 of 120 inputs lack output" in proposed.summary
    assert "Nearest contract: expect: {invoices: 1}" in proposed.summary
    assert run.as_baseline().summary == "2 records lost"
    assert proposal_for(run, yields=[1]).summary == "2 records lost"


def test_baseline_that_fits_no_contract_has_no_duplicates_either():
    run = simulate("copy", "retry", count=120, drops=lambda order: order["status"] == "s90")
    assert proposal_for(run, guarantee="exactly-once").status == "inconclusive"


@pytest.mark.thorough
def test_input_that_lacks_one_of_its_rows_does_not_lower_the_proposal():
    run = with_outputs(simulate("numbered-rows", count=120), lambda row: row.value != b"%d|line c" % (FIRST_ID + 119))
    assert proposal_for(run).inconclusive.startswith("1 of 120 inputs lack output")


@pytest.mark.thorough
def test_single_extra_row_is_a_duplicate_and_does_not_raise_the_proposal():
    run = simulate("equal-rows", count=120)
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, ServiceRecord(None, b"%d" % FIRST_ID)])
    assert kinds(proposal_for(run)) == [("duplicated", "allowed", "unknown")]


@pytest.mark.thorough
def test_further_output_that_differs_fails_as_a_duplicate_only_under_a_stated_contract():
    run = simulate("copy", count=120)
    alert = ServiceRecord(None, b"limit exceeded by %d" % (FIRST_ID + 17), (), "invoices", 0, 500)
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, alert])
    proposed = proposal_for(run, guarantee="exactly-once")
    assert (proposed.status, proposed.findings) == ("inconclusive", ())
    assert proposed.summary.startswith("1 of 120 inputs have further, different outputs in invoices")
    assert (proposal_for(run).status, run.as_baseline(guarantee="exactly-once").summary) == ("pass", "1 duplicate")


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["final-values", "running-totals", "outputs"])
@pytest.mark.parametrize("others", [{}, {"expect": {"invoices": 1}}])
def test_stated_comparison_for_which_the_baseline_has_nothing_is_inconclusive(name, others):
    result = simulate("copy", count=120).as_baseline(contract=others | {"like-baseline": name})
    assert result.inconclusive.startswith(f"`like-baseline: {name}` cannot be checked")


def test_deduplication_is_not_reported_as_loss():
    seen = set()
    run = simulate("copy", count=120, drops=lambda order: order["account"] in seen or seen.add(order["account"]))
    proposed = proposal_for(with_outputs(run, lambda output: output.offset < 5))
    assert (proposed.status, proposed.findings) == ("inconclusive", ())
    assert "first-per: account" in proposed.summary


def test_row_that_a_later_input_overwrites_is_not_reported_as_loss():
    run = simulate("copy", count=120)
    rows = [
        ServiceRecord(None, b"a%d|%d" % (number % 5, FIRST_ID + number), offset=number) for number in range(115, 120)
    ]
    inputs = run.recording.inputs[:120]
    run.recording = replace(run.recording, inputs=inputs, outputs=rows)
    proposed = proposal_for(run, results=["rows"])
    assert (proposed.status, proposed.findings) == ("inconclusive", ())
    assert "latest: {key: {account: " in proposed.summary


def test_backlog_that_was_never_fetched_is_lost_and_not_filtered():
    run = simulate("copy", count=120, drops=lambda order: order["offset"] < 6)
    run.events = [
        one for one in run.events if not (isinstance(one.event, RecordsFetched) and one.event.first_offset < 6)
    ]
    assert proposal_for(run).summary == "12 records lost"


@pytest.mark.parametrize("period", [1, 2, 3, 7, 11, 60])
def test_pattern_is_found_only_if_it_repeats_exactly(period):
    counts = ([1, *(number * number % 3 for number in range(period - 1))] * 130)[:130]
    assert (list(repeating_pattern(counts, 60)) * 130)[:130] == counts
    assert repeating_pattern([0, *counts[1:]], 60) is None
    assert repeating_pattern([None, *counts[1:]], 60) == repeating_pattern(counts, 60)


@pytest.mark.thorough
def test_output_only_in_a_secondary_topic_is_inconclusive():
    result = proposal_for(simulate("copy", count=120), output=["paid", "invoices"])
    assert result.status == "inconclusive"
    assert "nothing reached paid" in result.summary


@pytest.mark.thorough
def test_proposed_route_that_gets_nothing_after_the_faults_is_inconclusive():
    baseline, run = proposal_for(simulate("router", count=120)), simulate("router", "idempotent-replay")
    moved = [
        replace(each, topic="rejected") if int(each.value) > FIRST_ID + 20 else each for each in run.recording.outputs
    ]
    run.recording = replace(run.recording, outputs=moved)
    assert "nothing reached approved after the faults" in run.result(baseline, is_stated=False).inconclusive
    assert run.result().status == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize(("mishap", "code"), [("replay", "reprocessed"), ("retry", "unknown")])
def test_input_that_takes_two_routes_names_both(mishap, code):
    run = simulate("router", mishap)
    first, second = (
        one for one in run.recording.outputs if [v for _, v in run.stored[one.topic]].count(one.value.decode()) > 1
    )
    other = replace(second, topic="approved" if first.topic == "rejected" else "rejected", offset=99)
    run.recording = replace(run.recording, outputs=[other if one is second else one for one in run.recording.outputs])
    (finding,) = run.result().findings
    assert (finding.severity, finding.cause.code) == ("fail", code)
    assert "has output in both approved and rejected" in finding.evidence


# --- counts and dead letters -----------------------------------------------------------------------


def test_duplicate_in_one_destination_does_not_replace_a_row_in_another():
    run = with_outputs(
        simulate("equal-rows", "replay"), lambda output: output.topic or output.value != b"%d" % FIRST_ID
    )
    (lost,) = [each for each in run.result().findings if each.kind == "lost"]
    assert "has 0 of 3 outputs in results" in lost.evidence


@pytest.mark.thorough
def test_repeated_row_does_not_replace_its_sibling():
    baseline, run = simulate("numbered-rows", count=120).as_baseline(), simulate("numbered-rows")
    first, second = b"%d|line a" % FIRST_ID, b"%d|line b" % FIRST_ID
    outputs = [replace(each, value=first) if each.value == second else each for each in run.recording.outputs]
    run.recording = replace(run.recording, outputs=outputs)
    assert run.result(baseline).summary == "1 record lost"


def test_dead_letters_settle_their_inputs_and_show_in_the_result():
    run = simulate("equal-rows", "dead-letters")
    result = run.result(guarantee="exactly-once")
    assert result.status == "pass"
    assert f"{len(run.stored['dead'])} dead-lettered" in result.summary


def test_dead_letters_are_not_recovery():
    run = simulate("copy", "dead-letters-for-ever")
    assert (kinds(run.result()), run.result().recovery_s) == ([("stall", "fail", "not-recovered")], None)
    run.recording = replace(run.recording, ending=replace(run.recording.ending, stall=None))
    assert "did not wait" in run.result().inconclusive


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("is_dropped", "place"),
    [(lambda order, output: not output.topic, " in results"), (lambda order, output: order["partition"] == 1, "")],
)
def test_at_most_once_permits_losses_but_not_output_that_never_resumes(is_dropped, place):
    run = simulate("equal-rows", "skip-in-outage")
    assert run.result(guarantee="at-most-once").status == "pass"
    later = {str(order["id"]): order for order in run.orders if order["is_after_faults"]}

    def is_kept(output):
        order = later.get(output.value.decode().split()[-1])
        return not order or not is_dropped(order, output)

    with_outputs(run, is_kept)
    assert "did not wait" in run.result(guarantee="at-most-once").inconclusive
    stall = ServiceFinding("stall", "fail", 1, "stalled", Cause("unknown", ""))
    run.recording = replace(run.recording, ending=replace(run.recording.ending, stall=stall))
    result = run.result(guarantee="at-most-once")
    assert (result.summary, result.recovery_s, kinds(result)[0]) == (
        "did not recover",
        None,
        ("stall", "fail", "not-recovered"),
    )
    assert f"got no output{place} with no fault active" in result.findings[0].evidence


@pytest.mark.thorough
def test_unused_topic_that_later_gets_a_copy_of_everything_is_a_dead_letter_topic_only_if_stated():
    baseline, run = proposal_for(simulate("copy", count=120)), simulate("copy", "dead-letters-for-ever")
    letters = [output for output in run.recording.outputs if output.topic == "dead"]
    invoices = [replace(output, topic="invoices", offset=100 + output.offset) for output in letters]
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, *invoices])
    proposed = run.result(baseline, is_stated=False)
    assert (proposed.status, run.result().status) == ("inconclusive", "fail")
    assert "also has output in dead" in proposed.summary


def test_event_beside_a_dead_letter_is_not_a_duplicate_and_needs_no_unique_key():
    run = with_outputs(simulate("equal-rows"), lambda output: output.topic or output.value != b"%d" % FIRST_ID)
    letter = ServiceRecord(None, b"failed %d" % FIRST_ID, (), "dead", 0, 0)
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, letter])
    assert kinds(run.result(guarantee="exactly-once")) == [("partial", "warn", "partial-output")]


# --- advice ----------------------------------------------------------------------------------------


def rejected_twice(shape):
    """Return a run in which a client without an ID retried a rejected write once."""
    run, events = simulate(shape, "rejected-write"), []
    for traced in run.events:
        event = traced.event
        if isinstance(event, ProduceCompleted) and event.error != "NONE":
            again = ProduceCompleted("", event.topic, 0, -1, 1, -1, -1, event.checksum, error=event.error)
            events += [type(traced)(traced.time_us, traced.node, again)] * 2
        else:
            events.append(traced)
    run.events = events
    run.extent = replace(run.extent, client_ids=["app", ""])
    return run


def test_service_that_retries_is_not_told_to_retry_and_has_no_empty_name():
    (finding,) = rejected_twice("copy").result().findings
    assert finding.cause.text.startswith(
        "writes of the service were rejected with NOT_ENOUGH_REPLICAS. It tried one 2 times"
    )
    assert finding.cause.fix.startswith("when the retries run out")


@pytest.mark.thorough
def test_event_that_is_missing_beside_its_row_gets_advice_for_both():
    (finding,) = rejected_twice("equal-rows").result().findings
    assert "row already exists" in finding.cause.fix


def test_repeated_request_gets_an_idempotency_key_as_advice():
    (finding,) = simulate("charge", "replay").result(guarantee="exactly-once").findings
    assert "idempotency key" in finding.cause.fix


def test_summary_names_a_request_that_brokers_reject_without_any_fault():
    run = simulate("copy", count=120)
    run.events.insert(20, Traced(run.events[20].time_us, "b1", ClientDisconnected("app", 1, "it is too old")))
    report = SuiteReport("app", run.verify(), (), (), [ScheduleOutcome("baseline", "", run.as_baseline())], 1.0)
    assert "Without any fault, brokers closed 1 connection of the service: it is too old." in report.footer(None)
    assert report.exit_code == 0


# --- final values ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("clause", "reason"),
    [
        ({"key": {"account": "column:2"}, "output": "column:2"}, "has an input's key"),
        ({"key": {"account": "column:1"}, "output": "balance"}, "has the field balance"),
        ({"key": {"account": "column:1"}, "output": "column:1"}, "is not a number"),
        ({"key": {"account": "column:1"}, "output": "column:2", "in": "dead"}, "nothing reached dead"),
    ],
)
def test_contract_that_does_not_describe_the_output_is_inconclusive(clause, reason):
    result = simulate("sum-rows").result(contract={"totals": clause})
    assert result.status == "inconclusive"
    assert reason in result.summary


def test_total_continues_from_the_rows_of_an_earlier_run():
    run = simulate("sum-rows")
    rows = [(row.value.decode().split("|"), row) for row in run.recording.outputs]
    outputs = [replace(row, value=f"{key}|{float(total) + 1000:,.2f}".encode()) for (key, total), row in rows]
    run.recording = replace(run.recording, outputs=outputs)
    assert run.result().status == "fail"
    earlier = [replace(row, value=f"{key}|1000".encode()) for (key, _), row in rows]
    run.recording = replace(run.recording, earlier_results=earlier)
    assert run.result().status == "pass"


def statement(count, mishap, *, is_per_order):
    """Return a run whose rows have an order's ID, its account and a sum. A replay adds its amount again."""
    run, totals, rows = simulate("copy", mishap, seed=3, count=count), Counter(), {}
    for _, invoice in run.stored["invoices"]:
        order = run.orders[int(invoice.split()[1]) - FIRST_ID]
        key = order["id"] if is_per_order else order["account"]
        totals[key] += order["amount"] + 1
        rows[order["id"]] = f"{order['id']} {order['account']} {totals[key]}".encode()
    outputs = [ServiceRecord(None, row, offset=offset) for offset, row in enumerate(rows.values())]
    run.recording = replace(run.recording, outputs=outputs)
    return run


@pytest.mark.thorough
@pytest.mark.parametrize(("is_per_order", "clause"), [(True, "outputs"), (False, "running-totals")])
def test_sum_beside_an_id_fails_if_a_record_counts_twice(is_per_order, clause):
    keys = {"is_stated": False, "results": ["rows"]}
    baseline = statement(120, "none", is_per_order=is_per_order).as_baseline(**keys)
    assert baseline.profile.contract["like-baseline"] == clause
    correct, wrong = (statement(40, mishap, is_per_order=is_per_order) for mishap in ("idempotent-replay", "replay"))
    assert kinds(correct.result(baseline, **keys)) == []
    assert kinds(wrong.result(baseline, **keys)) == [("value", "fail", "reprocessed")]
    assert kinds(wrong.result(baseline, results=["rows"], contract={"expect": {"results": 1}})) == []
    stated = {"results": ["rows"], "contract": baseline.profile.contract}
    assert statement(120, "none", is_per_order=is_per_order).as_baseline(**stated).status == "pass"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("shape", "mishap", "code"),
    [
        ("latest-row", "skip-in-outage", "dependency-error"),
        ("latest-row", "commit-first", "commit-before-write"),
        ("latest-record", "rejected-write", "unknown"),  # its output has no ID
        ("latest-record", "wrong-branch", "unknown"),
    ],
)
def test_stale_value_has_the_cause_of_its_lost_update(shape, mishap, code):
    results = (simulate(shape, mishap, seed).result() for seed in range(6))
    assert {finding.cause.code for result in results for finding in result.findings} == {code}


def test_second_row_for_a_key_breaks_latest():
    run = simulate("latest-row")
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, run.recording.outputs[0]])
    assert run.result().summary == "1 key with several rows"


@pytest.mark.parametrize(
    ("value", "name", "text"),
    [
        (b'{"a": {"unitPrice": 1.5}}', "a.unit_price", "1.5"),
        (b'{"key": true}', "field:key", "true"),
        (b"tea | 1,050", "column:2", "1,050"),
        (b'"tea, green",7', "column:2", "7"),
        (b"tea  7", "column:2", "7"),
        (b"tea", "column:2", None),
        (b"tea", "header:X-ID", "9"),
        (None, "value", None),
    ],
)
def test_fields_are_read_from_json_columns_and_headers(value, name, text):
    assert field_text(ServiceRecord(b"k", value, (("x-id", b"9"),)), name) == text


def test_numbers_are_equal_in_any_spelling_but_never_rounded():
    assert is_same("1050", "$1,050.00")
    assert not is_same("-5", "5")
    assert not is_same("9007199254740993", "9007199254740992")
    assert not is_same("a=5", "5")


@pytest.mark.parametrize(
    ("contract", "message"),
    [
        ({"ignore": {"amonut": 0}}, "the field amonut"),
        ({"ignore": {"status": "new"}}, "ignores every input"),
        ({"first-per": "id"}, "No two inputs"),
        ({"first-per": "amount"}, "runs out"),
        ({"latest": {"key": "amount", "fields": "status"}}, "would hide a lost update"),
        ({"totals": {"add": "status", "output": "sum"}}, "other than zero"),
    ],
)
def test_input_that_cannot_exercise_the_contract_is_a_usage_error(contract, message):
    template = '{"id": {id}, "customer": {entity}, "amount": {n}, "status": "new"}'
    keys = {"input": "in", "output": "out", "templates": template}
    usable = {"first-per": "customer", "latest": {"key": "customer", "fields": "amount"}}
    fitting, other = (Verify.model_validate({**keys, "contract": each}) for each in (usable, contract))
    check_input(fitting, RecordFormat(fitting, FIRST_ID))
    with pytest.raises(LabError, match=message) as raised:
        check_input(other, RecordFormat(other, FIRST_ID))
    assert raised.value.exit_code == 2


# --- the check command and saved recordings --------------------------------------------------------

COUNTING = """
import json, sys
lines = [json.loads(line) for line in sys.stdin]
done = {number for line in lines if line["type"] == "output" for number in line["ids"]}
missing = [line["id"] for line in lines if line["type"] == "input" and line["required"] and line["id"] not in done]
print(*(f"fail: no invoice for {number}" for number in missing) if missing else ["pass"], sep="\\n")
"""


@pytest.mark.thorough
@pytest.mark.live
@pytest.mark.parametrize(
    ("mishap", "script", "status", "is_error"),
    [
        ("replay", COUNTING, "pass", False),
        ("commit-first", COUNTING, "fail", False),
        ("none", "print('inconclusive: too few')", "inconclusive", False),
        ("none", "print('fail: early'); raise KeyError", "inconclusive", True),
        ("none", "print('all good')", "inconclusive", True),
        ("none", "", "inconclusive", True),
    ],
)
def test_check_command_gives_the_verdict_and_its_own_failure_is_an_error(mishap, script, status, is_error):
    run, contract = simulate("copy", mishap), {"check": [sys.executable, "-S", "-c", script]}
    answer = asyncio.run(run_check(run.recorded(run.verify()), run.verify(contract=contract), None))
    result = run.result(answer=answer, contract=contract)
    assert (result.status, result.is_error) == (status, is_error)


def test_check_command_need_not_account_for_dead_letters_or_unfinished_input():
    run = simulate("copy", "dead-letters", seed=1)
    dead = {json.loads(value)["failed"] for _, value in run.stored["dead"]}
    lines = check_lines(assess(run.recorded(run.verify()), run.verify()))
    required = {line["id"] for line in lines if line.get("required")}
    assert required == {order["id"] for order in run.orders if order["is_committed"]} - dead


@pytest.mark.thorough
def test_saved_recording_gives_the_same_result_and_a_damaged_one_an_error(tmp_path):
    run, path = simulate("equal-rows", "commit-first"), tmp_path / "recording"
    before = run.result()
    save_recording(run.recorded(run.verify()), path)
    assert (evaluate(load_recording(path), run.verify()), before.status) == (before, "fail")
    path.write_bytes(path.read_bytes()[:-20])
    with pytest.raises(LabError, match="cannot be read"):
        load_recording(path)


@pytest.mark.parametrize("skipped", [60, 61, 90])
def test_losses_after_a_slow_start_are_no_pattern(skipped):
    counts = ([None] * skipped + [1] * 5 + [0] * 20 + [1] * 60)[:120]
    assert repeating_pattern(counts, 60) is None
    assert repeating_pattern(([None] * skipped + [1, 0] * 60)[:120], 60) in [(1, 0), (0, 1)]
