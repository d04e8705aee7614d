"""Contracts with deletes, windows, subtraction and required fields, from the settings file to the verdict."""

import json
from collections import Counter
from dataclasses import replace

import pytest
from tests.service.verdict.input_ids import COUNT, FIRST_ID

from fencepost.lab.errors import LabError
from fencepost.service.recording.records import ServiceRecord, iso_time


def record(document, key=None):
    return ServiceRecord(key, json.dumps(document).encode(), (), "out")


TABLE = """key: "{entity}"\nresults: [rows]\ntemplate: ['{"city": "c{id}"}', %s]
latest: {key: {key: column:1}, fields: {city: column:2}%s}"""
TOMBSTONES, DELETES = TABLE % ("null", ""), TABLE % ("""'{"op": "d", "id": {id}}'""", ", delete: {op: d}")


@pytest.mark.parametrize("settings", [TOMBSTONES, DELETES])
@pytest.mark.parametrize("on_delete", ["remove", "ignore", "blank", "remove for ever"])
def test_deleted_key_must_have_no_row_until_its_next_value(check, settings, on_delete):
    def table(inputs):
        rows, deleted = {}, set()
        for one in inputs:
            if city := json.loads(one.value or "{}").get("city"):
                rows[one.key] = city.encode()
            elif on_delete == "blank":
                rows[one.key] = b""
            elif on_delete != "ignore":
                rows.pop(one.key, None)
                deleted |= {inputs[0].key} if on_delete == "remove for ever" else set()
        return [ServiceRecord(None, key + b"|" + city) for key, city in rows.items() if key not in deleted]

    assert check(settings, table).status == ("pass" if on_delete == "remove" else "fail")


@pytest.mark.parametrize(("forwards", "status"), [(True, "pass"), (False, "fail")])
def test_deleted_key_in_a_topic_must_end_with_a_tombstone(check, forwards, status):
    def copy(inputs):
        return [ServiceRecord(one.key, one.value, (), "out") for one in inputs if one.value or forwards]

    contract = "expect: {out: 1}\nlatest: {key: key, fields: city}"
    assert check("""key: "{entity}"\ntemplate: ['{"city": "c{id}"}', null]\n""" + contract, copy).status == status


WINDOWS = """output: out\nevent-time: 1s\ntemplate: '{"id": {id}, "at": {time}}'
totals: {output: count, window: {size: 10s, %s}}"""


def window_counts(name=lambda start_ms: start_ms, shift_ms=0, windows=slice(None)):
    def service(inputs):
        assert all(json.loads(one.value)["at"] == one.timestamp for one in inputs)
        counts = Counter((one.timestamp + shift_ms) // 10_000 * 10_000 for one in inputs)
        return [record({"window": name(start), "count": count}) for start, count in counts.items()][windows]

    return service


@pytest.mark.parametrize(
    ("keys", "service", "status"),
    [
        ("start: window", window_counts(), "pass"),
        ("start: window", window_counts(iso_time), "pass"),
        ("end: window", window_counts(lambda start_ms: start_ms / 1000 + 10), "pass"),
        ("start: window", window_counts(shift_ms=1000), "fail"),
        ("start: window", window_counts(windows=slice(-1)), "fail"),
        ("start: window, closes-after: 0s", window_counts(windows=slice(-1)), "pass"),
        ("start: window, closes-after: 0s", window_counts(windows=slice(-2)), "fail"),
        ("start: window, closes-after: 1h", window_counts(), "inconclusive"),
        ("start: window", lambda inputs: [*window_counts()(inputs), record({"alive": True})], "pass"),
        ("start: window", window_counts(lambda _: "Monday"), "inconclusive"),
        ("start: window", lambda inputs: [*window_counts()(inputs), record({"window": 10, "count": 1})], "fail"),
    ],
)
def test_each_window_has_its_own_total(check, keys, service, status):
    assert check(WINDOWS % keys, service).status == status


@pytest.mark.parametrize(
    ("keys", "total"),
    [("add: n, subtract: fee", 630 - 36), ("add: n, subtract: {type: out}", -18), ("subtract: {type: out}", 0)],
)
def test_total_can_subtract(check, keys, total):
    templates = ['{"id": {id}, "n": {n}, "fee": 1, "type": "TYPE"}'.replace("TYPE", name) for name in ("in", "out")]
    settings = f"output: out\ntemplate: {json.dumps(templates)}\ntotals: {{output: sum, {keys}}}"
    assert check(settings, lambda _: [record({"sum": total})]).status == "pass"
    assert check(settings, lambda _: [record({"sum": total + 1})]).status == "fail"


ENRICHED = """output: out\ntemplate: '{"id": {id}, "n": {n}}'\nrequire: {present: customer.name, equal: {n: total}}"""


@pytest.mark.parametrize("guarantee", ["at-least-once", "at-most-once"])
@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"total": "7.0"}, ""),
        ({"customer": {"name": None}}, "without customer.name"),
        ({"customer": None}, "without customer.name"),
        ({"total": 8}, "whose total should be 7"),
    ],
)
def test_output_needs_its_required_fields(check, guarantee, change, problem):
    def enrich(inputs):
        for order in (json.loads(one.value) for one in inputs):
            fields = {"id": order["id"], "total": order["n"], "customer": {"name": "x"}}
            yield record(fields | (change if order["n"] == 7 else {}))

    result = check(f"{ENRICHED}\nguarantee: {guarantee}", enrich)
    assert result.status == ("fail" if problem else "pass")
    assert all(problem in finding.evidence and finding.ids == (FIRST_ID + 7,) for finding in result.findings)


@pytest.mark.parametrize(("value", "status"), [(b"", "pass"), (None, "fail")])
def test_null_header_is_absent(check, value, status):
    def tag(inputs):
        return [ServiceRecord(None, one.value, (("tenant", value),), "out") for one in inputs]

    assert check("output: out\nrequire: {present: 'header:tenant'}", tag).status == status


def test_output_that_refers_to_another_input_is_compared_with_its_own(check):
    def link(_):
        return [
            record({"id": FIRST_ID + n, "first": FIRST_ID, "total": n, "customer": {"name": "x"}}) for n in range(COUNT)
        ]

    assert check(ENRICHED, link).status == "pass"


@pytest.mark.parametrize(("required", "status"), [(COUNT - 1, "pass"), (COUNT, "fail")])
def test_row_may_be_incomplete_if_the_service_was_stopped_in_the_middle_of_it(check, required, status):
    rows = [ServiceRecord(None, b"%d|%s" % (FIRST_ID + n, b"x" * (n < COUNT - 1))) for n in range(COUNT)]
    assert check("results: [rows]\nrequire: {present: 'column:2'}", lambda _: rows, required).status == status


def test_tombstone_for_a_delete_needs_no_fields(check):
    def copy(inputs):
        return [replace(one, topic="out", value=one.value if b"city" in one.value else None) for one in inputs]

    settings = DELETES.replace("results: [rows]", "output: out").replace("column:1", "key").replace("column:2", "city")
    assert check(settings + "\nheader: {id: '{id}'}\nrequire: {present: city}", copy).status == "pass"


@pytest.mark.parametrize(("has_key", "status"), [(True, "pass"), (False, "fail")])
def test_event_with_the_key_of_a_tombstone_is_no_phantom(check, has_key, status):
    def announce(inputs):
        return [record(json.loads(one.value) if one.value else {"deleted": has_key and int(one.key)}) for one in inputs]

    settings = """key: "{entity}"\ntemplate: ['{"id": {id}}', null]\nid: field:id\nexpect: {out: 1}"""
    assert check(settings, announce).status == status


def test_required_field_in_output_without_ids_is_inconclusive(check):
    result = check("output: out\ntotals: {output: n}\nrequire: {present: name}", lambda _: [record({"n": COUNT})])
    assert "`require` checked nothing" in result.inconclusive


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (TOMBSTONES.replace("{entity}", "{id}"), "No key of the input ends with a delete"),
        (TOMBSTONES.replace("{key: column:1}", "{city: column:1}"), "lacks the key"),
        (TABLE % ("null, null", ""), "Every key"),
        (DELETES.replace("{op: d}", "{op: x}"), "No key of the input ends with a delete"),
        (WINDOWS.replace("event-time: 1s", "") % "start: w", "needs inputs with event times"),
        (WINDOWS.replace("1s", "0s") % "start: w", "from 1ms to 24h"),
        (WINDOWS % "start: a, end: b", "either start or end"),
        ("output: out\ntotals: {output: n, subtract: {id: refund}}", "No input has a value"),
        (
            """output: out\ntemplate: '{"id": {id}, "fee": 0}'\ntotals: {output: n, add: id, subtract: fee}""",
            "No input subtracts",
        ),
        ("output: out\nkey: '{entity}'\ntemplate: [null]", "Every input is a tombstone"),
        ("output: out\nrequire: {in: out}", "nothing would be checked"),
        ("output: out\nrequire: {equal: amount}", "the input has none"),
    ],
)
def test_contract_that_cannot_be_checked_is_a_usage_error(check, settings, message):
    with pytest.raises(LabError, match=message) as raised:
        check(settings, list)
    assert raised.value.exit_code == 2


def dead_letter(one):
    return replace(one, topic="dead")


@pytest.mark.parametrize(
    ("surplus", "status"), [(-1, "fail"), (0, "pass"), (2, "inconclusive"), (5, "warn"), (6, "fail")]
)
def test_dead_letters_do_not_excuse_any_total(check, surplus, status):
    def count(inputs):
        return [*map(dead_letter, inputs[:5]), record({"count": COUNT - 5 + surplus})]

    assert check("output: out\ndead-letter: dead\ntotals: {output: count}", count, healed_us=2).status == status


CHANGES = """output: out\nkey: "{entity}"\ndead-letter: dead\nlatest: {key: user, fields: city, delete: {op: d}}
template: ['{"user": {entity}, "city": "c{id}"}', '{"user": {entity}, "op": "d", "id": {id}}']"""


@pytest.mark.parametrize(
    ("on_delete", "status"),
    [
        (lambda one: replace(one, topic="out", value=None), "pass"),
        (lambda one: replace(one, topic="out", value=None, key=b"other"), "fail"),
        (dead_letter, "inconclusive"),
    ],
    ids=["tombstone", "wrong key", "dead letter"],
)
def test_delete_of_a_key_that_is_in_the_value(check, on_delete, status):
    def copy(inputs):
        return [replace(one, topic="out") if b"city" in one.value else on_delete(one) for one in inputs]

    assert check(CHANGES, copy, healed_us=2).status == status


TWO_TOPICS = """output: out\nrequire: {equal: [currency, vat]}\ninputs:
  eu: {template: '{"id": {id}, "currency": "EUR"}'}
  us: {template: '{"id": {id}, "currency": "USD", "vat": 7}'}\n"""


@pytest.mark.parametrize(("change", "status"), [({}, "pass"), ({"currency": "EUR"}, "fail")])
def test_merged_input_does_not_lend_its_fields(check, change, status):
    def merge(inputs):
        return [record(json.loads(one.value) | change) for one in inputs]

    assert check(TWO_TOPICS + "expect: {out: 1}", merge, topics="[eu, us]").status == status


@pytest.mark.parametrize(("vat", "status"), [(7, "pass"), (None, "fail")])
def test_joined_input_lends_its_fields(check, vat, status):
    def join(inputs):
        return [record(json.loads(one.value) | {"vat": vat}) for one in inputs[::2]]

    assert check(TWO_TOPICS + "expect: {out: [1, 0]}", join, topics="[eu, us]").status == status


@pytest.mark.parametrize(
    ("row", "status"),
    [(b"(%d, 'x')", "pass"), (b"(%d, None)", "fail"), (b"(%d, '')", "fail"), (b"[%d, null]", "fail")],
)
def test_row_may_be_a_tuple_or_a_list(check, row, status):
    rows = [ServiceRecord(None, row % (FIRST_ID + n)) for n in range(COUNT)]
    assert check("results: [rows]\nrequire: {present: 'column:2'}", lambda _: rows).status == status


@pytest.mark.parametrize(("lines", "status"), [([{"net": 1.0}], "pass"), ([{"net": True}], "fail"), ([], "fail")])
def test_fields_may_be_nested_in_lists(check, lines, status):
    settings = """output: out\ntemplate: '{"id": {id}, "lines": [{"net": 1}]}'
require: {present: lines.0.net, equal: lines}"""
    outputs = [record({"id": FIRST_ID + n, "lines": lines}) for n in range(COUNT)]
    assert check(settings, lambda _: outputs).status == status
