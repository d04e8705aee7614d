"""Verdicts for combinations of contract keys, and for outputs that the generated recordings do not have."""

import json
from collections import Counter
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.service.service_traces import mentioned_inputs
from tests.service.simulated_services import FIRST_ID, SHAPES, simulate

from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import BatchAppended, PartitionRoleChanged, Traced
from fencepost.base.trace.groups import OffsetCommitted
from fencepost.base.trace.programs import ProgramExited
from fencepost.scenario.language.programs.program import Program, Verify
from fencepost.service.recording.fields import field_text
from fencepost.service.recording.output_numbers import as_number
from fencepost.service.recording.records import RecordFormat, ServiceRecord
from fencepost.service.running.check_command import CheckAnswer
from fencepost.service.running.startup import address_hint
from fencepost.service.verdict.comparison.assessment import assess

CHECK = {"contract": {"check": ["check"]}, "answer": CheckAnswer()}
KEYED_BY_CUSTOMER = 1  # with this seed, no input in the other partition can be the last of its key


def kinds(result):
    return [(each.kind, each.severity, each.cause.code) for each in result.findings]


def with_rows(run, rows, earlier=()):
    outputs, before = (
        [ServiceRecord(None, row.encode(), offset=at) for at, row in enumerate(each)] for each in (rows, earlier)
    )
    run.recording = replace(run.recording, outputs=outputs, earlier_results=before)
    return run


def is_second_order(order):
    return order["id"] == FIRST_ID + 1


def is_first_kind(order):
    return order["amount"] == 1.25


# --- combinations ----------------------------------------------------------------------------------


@pytest.mark.parametrize(("shape", "amount"), [("sum-rows", 1.25), ("latest-row", 2), ("count-records", 1)])
def test_ignore_beside_final_values_does_not_require_an_output_for_each_id(shape, amount):
    contract = SHAPES[shape][1] | {"ignore": {"amount": amount}}
    assert simulate(shape, drops=lambda order: order["amount"] == amount).result(contract=contract).status == "pass"
    assert {kind for kind, _, _ in kinds(simulate(shape).result(contract=contract))} == {"value"}


def test_ignored_input_does_not_show_that_a_partition_has_recovered():
    run = simulate("sum-rows", count=80, drops=is_first_kind)
    stuck = [one for one in run.orders if one["is_after_faults"] and one["partition"] and not is_first_kind(one)]
    letters = [ServiceRecord(None, b"%d" % one["id"], (), "dead", 0, at) for at, one in enumerate(stuck)]
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, *letters])
    contract = SHAPES["sum-rows"][1] | {"ignore": {"amount": 1.25}, "dead-letter": "dead"}
    assert "dead-lettered" in run.result(contract=contract).inconclusive


def test_inputs_without_the_field_of_first_per_are_not_repeats_of_each_other():
    run = simulate("copy")
    assert run.result(contract={"expect": {"invoices": 1}, "first-per": "header:request"}).status == "pass"


def test_order_is_checked_beside_a_check_command():
    run = simulate("copy")
    inputs = [replace(entry, record=replace(entry.record, key=b"k")) for entry in run.recording.inputs]
    run.recording = replace(run.recording, inputs=inputs)
    assert run.result(ordered=True, **CHECK).status == "pass"
    run.recording = replace(run.recording, outputs=[replace(one, offset=-one.offset) for one in run.recording.outputs])
    assert kinds(run.result(ordered=True, **CHECK)) == [("reordered", "fail", "unknown")]


def test_output_for_aborted_input_fails_although_the_check_command_never_sees_that_input():
    run = simulate("copy")
    run.recording.inputs[30].injection, run.recording.inputs[30].offsets = "aborted", []
    assert kinds(run.result(**CHECK)) == [("phantom", "fail", "read-uncommitted")]


def test_value_from_an_aborted_transaction_fails_at_most_once_also_if_its_cause_is_unknown():
    run = simulate("latest-row", seed=KEYED_BY_CUSTOMER)
    run.events = [
        Traced(one.time_us, one.node, replace(one.event, committed_only=True))
        if isinstance(one.event, RecordsFetched)
        else one
        for one in run.events
    ]
    run.recording.inputs[29].injection, run.recording.inputs[29].offsets = "aborted", []
    assert kinds(run.result(guarantee="at-most-once")) == [("value", "fail", "unknown")]


@pytest.mark.parametrize(("row", "severity"), [("c0|s1|1", "warn"), ("c0|s2|1", "warn"), ("c0|void|2", "fail")])
def test_at_most_once_permits_an_old_or_partly_updated_row_but_no_invented_value(row, severity):
    fields = {"status": "column:2", "amount": "column:3"}
    run = simulate("latest-row", seed=KEYED_BY_CUSTOMER)
    rows = {one["customer"]: f"{one['customer']}|{one['status']}|{one['amount']}" for one in run.orders}
    contract = {"latest": {"key": {"customer": "column:1"}, "fields": fields}}
    result = with_rows(run, (rows | {"c0": row}).values()).result(contract=contract, guarantee="at-most-once")
    assert kinds(result) == [("value", severity, "unknown")]


@pytest.mark.parametrize(("has_resumed", "status"), [(True, "warn"), (False, "inconclusive")])
def test_totals_that_never_change_again_do_not_pass_at_most_once_beside_other_output(has_resumed, status):
    run = simulate("copy", "idempotent-replay")
    rows = [ServiceRecord(None, b"orders|10")]
    changed_us = run.recording.ending.healed_us + (1 if has_resumed else -1)
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, *rows], unmatched_us=[changed_us])
    contract = {"expect": {"invoices": 1}, "totals": {"output": "column:2"}}
    assert run.result(contract=contract, results=["rows"], guarantee="at-most-once").status == status


@pytest.mark.thorough
def test_pattern_without_a_destination_counts_rows_that_are_equal_without_faults():
    keys = {"contract": {"pattern": 4}}
    baseline = simulate("equal-rows").as_baseline(**keys)
    assert (baseline.status, simulate("equal-rows", "replay").result(baseline, **keys).status) == ("pass", "pass")
    assert simulate("equal-rows", "commit-first").result(baseline, **keys).summary == "1 record lost"


def test_run_in_which_no_input_was_required_is_inconclusive():
    run = simulate("copy", "commit-first")
    run.recording = replace(run.recording, required=0)
    assert "none was checked" in run.result().inconclusive


def charged_twice(keys):
    """Return a run with two requests for each input. `keys` gives their paths, and their trace headers differ."""
    run = simulate("charge")
    requests = [
        replace(request, key=key, headers=(("traceparent", b"%d" % attempt),))
        for request in run.recording.outputs
        for attempt, key in enumerate(keys(request.offset))
    ]
    run.recording = replace(run.recording, outputs=requests)
    return run


def test_retried_request_with_new_headers_does_not_replace_its_sibling():
    contract, both, same = {"expect": {"payments": 2}}, [b"POST /authorize", b"POST /capture"], [b"POST /authorize"] * 2
    baseline = charged_twice(lambda _: both).as_baseline(contract=contract)
    run = charged_twice(lambda number: same if number == 9 else both)
    assert run.result(baseline, contract=contract).summary == "1 record lost"
    equal = charged_twice(lambda _: same)
    assert equal.result(equal.as_baseline(contract=contract), contract=contract).status == "pass"


def without_late_commits(run):
    """Let partition 1 fetch, but commit nothing after the faults."""
    run.events = [
        one
        for one in run.events
        if not (isinstance(one.event, OffsetCommitted) and one.event.partition)
        or one.time_us < run.recording.ending.healed_us
    ]
    return run


@pytest.mark.thorough
@pytest.mark.parametrize(("shape", "keys"), [("sum-rows", {}), ("latest-row", {}), ("copy", CHECK)])
def test_partition_that_is_fetched_but_never_processed_after_the_faults_does_not_pass(shape, keys):
    stuck = simulate(
        shape, seed=KEYED_BY_CUSTOMER, drops=lambda order: order["partition"] and order["id"] >= FIRST_ID + 28
    )
    assert "orders-1 after the faults" in without_late_commits(stuck).result(**keys).inconclusive
    assert without_late_commits(simulate(shape)).result(**keys).status == "pass"


# --- numbers and rows ------------------------------------------------------------------------------


@pytest.mark.parametrize("row", ["7\t12", "a1\t12345"])
def test_row_with_a_tab_is_text_even_if_it_has_the_size_of_a_binary_integer(row):
    assert field_text(ServiceRecord(None, row.encode()), "column:2") == row.split("\t")[1]
    assert field_text(ServiceRecord(None, (7).to_bytes(len(row)), topic="counts"), "value") == "7"


@pytest.mark.parametrize(
    ("text", "number"), [("-$1,050.50", -1050.5), ("$-5", -5), ("+5", 5), ("--5", None), ("-$-5", None), ("-", None)]
)
def test_sign_may_precede_a_currency_sign(text, number):
    assert as_number(text) == number


def test_integer_value_whose_bytes_are_all_printable_still_has_its_id():
    record_id = int.from_bytes(b"0abc")
    records = RecordFormat(Verify(input="in", output=["out"]), record_id - 1)
    assert mentioned_inputs(records, ServiceRecord(None, b"0abc", topic="out"), 3) == (1,)


def balances(amount_of, *, start=0, replayed=1):
    """Return a run in which a restart makes one input count `replayed` times."""
    run, totals = simulate("sum-rows", "replay"), Counter()
    fetches = Counter(
        (one.event.partition, one.event.first_offset) for one in run.events if isinstance(one.event, RecordsFetched)
    )
    for entry in run.recording.inputs:
        content = json.loads(entry.record.value) | {"amount": amount_of(entry.number)}
        entry.record = replace(entry.record, value=json.dumps(content).encode())
        times = 0 if entry.number >= 40 else replayed if fetches[entry.partition, entry.offsets[0]] > 1 else 1
        totals[content["account"]] += times * content["amount"]
    rows = [f"{account}|{start + total}" for account, total in totals.items()]
    return with_rows(run, rows, [f"{account}|{start}" for account in totals])


def test_debit_that_counts_twice_is_a_replay_although_the_balance_is_too_low():
    twice, never = (balances(lambda _: -7, start=1000, replayed=times) for times in (2, -1))
    assert kinds(twice.result(guarantee="at-most-once")) == [("value", "fail", "reprocessed")]
    assert kinds(never.result(guarantee="at-most-once")) == [("value", "warn", "state-lost")]


def test_replay_explains_only_the_total_whose_input_was_fetched_again():
    run = balances(lambda _: 7, replayed=2)
    (finding,) = run.result().findings
    assert finding.histories[0].lines[finding.histories[0].proof[0]].text.endswith("again.")
    assert kinds(run.result(learned={"unexplained": ["value"]})) == [("value", "fail", "unknown")]
    rows = [f"a{at}|{56 if f'key a{at}' in finding.evidence else 99}" for at in range(5)]
    assert kinds(with_rows(run, rows).result()) == [("value", "fail", "unknown")]


def test_total_of_credits_and_debits_does_not_show_whether_input_was_lost_or_repeated():
    def amount_of(number):
        return -7 if number % 2 else 100

    assert balances(amount_of).result().status == "pass"
    run = balances(amount_of, replayed=2)
    assert kinds(run.result()) == [("value", "fail", "unknown")]
    assert run.result(guarantee="at-most-once").status == "inconclusive"


@pytest.mark.parametrize(("value", "status"), [("(5.00)", "inconclusive"), ("", "fail")])
def test_total_that_is_not_a_number_has_no_cause(value, status):
    run = simulate("sum-rows", "idempotent-replay")
    _, *rows = [row for _, row in run.stored["results"]]
    result = with_rows(run, [f"{run.stored['results'][0][1].split('|')[0]}|{value}", *rows]).result()
    assert result.status == status
    assert {each.cause.code for each in result.findings} <= {"unknown"}


# --- causes ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("topic", ["metrics", "invoices"])
def test_write_without_the_id_does_not_explain_a_loss_at_the_same_time(topic):
    run = simulate("copy", "commit-first")
    write = ProduceCompleted("app", topic, 0, -1, 1, 0, 0)
    run.events = [each for one in run.events for each in (one, Traced(one.time_us, "b1", write))]
    assert kinds(run.result()) == [("lost", "fail", "commit-before-write")]


@pytest.mark.parametrize("inject", ["aborted", "duplicate"])
def test_further_input_does_not_explain_a_total_that_is_too_low(inject):
    assert kinds(simulate("sum-rows", drops=is_second_order).result(inject=inject)) == [("value", "fail", "unknown")]


@pytest.mark.thorough
def test_uncertain_input_that_outweighs_a_lost_one_is_not_taken_for_a_replay():
    run = simulate("sum-rows", "idempotent-replay", drops=is_second_order)
    letter = ServiceRecord(None, b"%d" % (FIRST_ID + 11), (), "dead", 0, 0)  # same account, and it was also applied
    run.recording = replace(run.recording, outputs=[*run.recording.outputs, letter])
    assert kinds(run.result()) == [("value", "fail", "unknown")]
    assert run.result(guarantee="at-most-once").status == "inconclusive"


@pytest.mark.parametrize(("destination", "code"), [("states", "acks"), ("invoices", "unknown")])
def test_only_a_lost_write_that_could_carry_a_total_explains_it(destination, code):
    run = simulate("count-records", drops=is_second_order)
    now_us, end = run.extent.last_us, len(run.stored[destination])
    lost = [
        BatchAppended(destination, 0, "leader", end, end, 0),
        ProduceAppended("app", destination, 0, end, 1, 0, 1),
        ProduceCompleted("app", destination, 0, end, 1, 0, 1),
    ]
    run.events += [Traced(now_us, "b1", event) for event in lost]
    run.events.append(Traced(now_us + 1, "b2", PartitionRoleChanged(destination, 0, "leader", 1, end, end)))
    run.extent = replace(run.extent, last_us=now_us + 1)
    assert kinds(run.result(output=["states", "invoices", "dead"])) == [("value", "fail", code)]


@pytest.mark.parametrize(("value", "is_named"), [(None, True), ("{bootstrap}", True), ("{broker}", False)])
def test_hint_names_the_variables_that_got_a_list_of_brokers(value, is_named):
    program = Program(run=["app"], env={"KAFKA_BROKERS": value} if value else {})
    names, _, advice = address_hint(SimpleNamespace(program=program)).partition(" to a list of brokers")
    assert ("KAFKA_BROKERS" in names) == is_named
    assert "{broker}" in advice


def test_total_that_was_not_written_after_a_redelivery_does_not_prove_a_lost_state():
    run = simulate("count-records", "idempotent-replay")
    restart_us = next(one.time_us for one in run.events if isinstance(one.event, ProgramExited))
    fetch = next(one.event for one in run.events if isinstance(one.event, RecordsFetched) and one.time_us > restart_us)
    place = fetch.partition, fetch.first_offset
    order = next(one for one in run.orders if (one["partition"], one["offset"]) == place)
    entry, key = run.recording.inputs[order["id"] - FIRST_ID], order["account"].encode()
    for other in run.recording.inputs:  # it is the only input of its account, and its output never arrived
        if other is not entry and key in other.record.value:
            other.record = replace(other.record, value=b"{}")
    run.recording = replace(run.recording, outputs=[one for one in run.recording.outputs if one.key != key])
    (finding,) = run.result().findings
    assert (finding.cause.code, finding.histories[0].id) == ("skipped-on-redelivery", str(order["id"]))


def test_each_destination_of_final_values_must_follow_the_last_input():
    run = simulate("latest-record")
    verify = run.verify(
        results=["rows"], contract={"totals": [{"output": "n", "in": one} for one in ("states", "results")]}
    )
    seen, last_us = assess(run.recorded(verify), verify), run.recording.inputs[-1].sent_us
    seen.changed_us = {"states": last_us + 1, "": last_us - 1}
    assert seen.has_lagging_state()
    seen.changed_us[""] = last_us + 1
    assert not seen.has_lagging_state()
