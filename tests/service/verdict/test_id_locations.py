"""An ID counts in one location of each destination, and a mention elsewhere counts for nothing."""

import base64
import json

import pytest
from tests.service.verdict.input_ids import COUNT, FIRST_ID
from tests.service.verdict.output_shapes import BROKEN, COPIES, CORRECT, DEAD_LETTERS, DROPPED, IDS, output
from tests.service.verdict.row_verdicts import ROWS, verdict


@pytest.mark.parametrize("name", CORRECT)
def test_correct_service_passes_without_a_stated_location(check, name):
    expected, outputs = CORRECT[name]
    assert verdict(check(f"{DEAD_LETTERS}guarantee: exactly-once", lambda _: outputs, healed_us=2)) == expected


@pytest.mark.thorough
@pytest.mark.parametrize("name", BROKEN)
def test_service_that_drops_inputs_is_no_plain_pass(check, name):
    expected, outputs = BROKEN[name]
    assert verdict(check(DEAD_LETTERS, lambda _: outputs, healed_us=2)) == expected


@pytest.mark.parametrize(
    ("name", "stated"),
    [
        ("two kinds", "value"),
        ("errors among outputs", "value"),
        ("pairs", "value"),
        ("pairs in text", "value"),
        ("deletes", "key"),
    ],
)
def test_stated_location_replaces_an_assumption(check, name, stated):
    assert check(f"{COPIES}output-id: {stated}", lambda _: CORRECT[name][1]).status == "pass"


@pytest.mark.parametrize("outputs", [CORRECT["dead letter with the last success"][1], BROKEN["complaint"][1]])
def test_dead_letter_that_names_an_input_of_another_partition_is_undecided(check, outputs):
    assert verdict(check(DEAD_LETTERS, lambda _: outputs, healed_us=2, partitions=2)) == "undecided"


@pytest.mark.parametrize("name", [name for name, (expected, _) in CORRECT.items() if expected == "undecided"])
def test_location_does_not_matter_if_the_guarantee_allows_a_loss(check, name):
    assert check(f"{DEAD_LETTERS}guarantee: at-most-once", lambda _: CORRECT[name][1], healed_us=2).status == "pass"


def test_notice_about_an_input_that_has_a_dead_letter_leaves_no_doubt(check):
    letters = [output({"id": number}, topic="dead") for number in DROPPED]
    result = check(DEAD_LETTERS, lambda _: [*BROKEN["notice with only the ID"][1], *letters], healed_us=2)
    assert verdict(result) in ("pass", "warn")


def copy_with_error(number, value):
    return output(value, topic="dead", exception=f"Listener failed for batch [{number}, {number + 1}]")


def id_with_batch(number, _):
    return output({"id": number, "batch": [number, number + 1]}, topic="dead")


def only_batch(number, _):
    return output({"batch": [number, number + 1]}, topic="dead")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("letter", "status"), [(copy_with_error, "undecided"), (id_with_batch, "undecided"), (only_batch, "pass")]
)
def test_dead_letter_for_one_input_does_not_plainly_count_for_the_rest_of_its_batch(check, letter, status):
    def service(inputs, *, abandons_batch=True):
        for number, record in zip(IDS, inputs, strict=True):
            if number in DROPPED:
                yield letter(number, record.value.decode())
            elif not abandons_batch or number - 1 not in DROPPED:
                yield output({"order": number})

    assert verdict(check(DEAD_LETTERS, service, healed_us=2)) == status
    if letter is not only_batch:
        assert check(DEAD_LETTERS, lambda inputs: service(inputs, abandons_batch=False), healed_us=2).status == "pass"


CHAINS = {
    "field": (COPIES, lambda own, other: output({"previous": other, "order": own}), "field:order"),
    "nested": (COPIES, lambda own, other: output({"body": json.dumps({"id": own, "after": other})}), "field:body.id"),
    "header": (COPIES, lambda own, other: output({"order": own}, after=other), "field:order"),
    "key": (COPIES, lambda own, other: output({"previous": other}, key=own), "key"),
    "text": (COPIES, lambda own, other: output(f"order {own} follows order {other}"), "the first ID in value"),
    "csv": (COPIES, lambda own, other: output(f"{other},{own}"), "the last ID in value"),
    "row": (ROWS, lambda own, other: output(f"{other}|{own}|5", topic=""), "column:2"),
}


@pytest.mark.parametrize("name", CHAINS)
def test_output_that_mentions_its_predecessor_does_not_replace_that_ones_output(check, name):
    settings, make, location = CHAINS[name]
    outputs = {own: make(own, other) for own, other in zip(IDS, [None, *IDS], strict=False)}
    correct = check(f"{settings}guarantee: exactly-once", lambda _: outputs.values())
    assert (correct.status, *correct.id_locations.values()) == ("pass", location)
    broken = check(settings, lambda _: [record for own, record in outputs.items() if own not in DROPPED])
    assert [(finding.kind, list(finding.ids)) for finding in broken.findings] == [("lost", DROPPED)]


@pytest.mark.parametrize("template", ["order-{own} order-{other}", "order-{other}/order-{own}"])
def test_loss_is_found_without_a_baseline_although_two_ids_look_like_a_list(check, template):
    outputs = [output(template.format(own=own, other=max(own - 1, FIRST_ID))) for own in IDS if own not in DROPPED]
    result = check(COPIES, lambda _: outputs)
    assert [(finding.kind, list(finding.ids)) for finding in result.findings] == [("lost", DROPPED)]


BATCHES = {
    "list": lambda ids: output({"orders": ids}, key=ids[0]),
    "objects": lambda ids: output({"first": ids[0], "lines": [{"id": number} for number in ids]}),
    "mapping": lambda ids: output({f"order-{number}": 5 for number in ids}),
    "json-lines": lambda ids: output("\n".join(json.dumps({"id": number}) for number in ids)),
    "separated": lambda ids: output(",".join(f"order-{number}" for number in ids)),
    "text": lambda ids: output(" and ".join(f"{number} was billed" for number in ids)),
}


@pytest.mark.parametrize("name", BATCHES)
def test_batch_counts_for_each_of_its_items(check, name):
    def batches(ids):
        return lambda _: [BATCHES[name](ids[start : start + 3]) for start in range(0, len(ids), 3)]

    assert check(f"{COPIES}guarantee: exactly-once", batches(IDS)).status == "pass"
    assert check(COPIES, batches([number for number in IDS if number != IDS[4]])).summary == "1 record lost"


def test_join_has_a_location_for_each_input_topic(check):
    joined = [output({"order": order, "payment": order + 1}) for order in IDS[::2]]
    result = check(f"{COPIES}guarantee: exactly-once", lambda _: joined, topics="[orders, payments]")
    assert (result.status, result.id_locations) == ("pass", {"out": "field:order and field:payment"})


@pytest.mark.parametrize(("paid", "status"), [(lambda n: n, "pass"), (lambda n: n + 1, "fail")])
def test_input_with_its_own_output_lends_its_fields_to_the_one_with_its_key(check, paid, status):
    settings = """inputs: {payments: {template: '{"id": {id}, "paid": {n}}', key: "{ref}"}}\nrequire: {equal: paid}\n"""
    lines = [output({"id": number, "paid": paid(at // 2)}) for at, number in enumerate(IDS)]
    assert check(COPIES + settings, lambda _: lines, topics="orders").status == status


def test_sliding_list_that_hides_a_loss_is_undecided_unless_it_is_stated(check):
    outputs = [output({"id": n, "recent": IDS[max(0, at - 2) : at + 1]}) for at, n in enumerate(IDS) if at != 2]
    result = check(COPIES, lambda _: outputs)
    assert (result.findings[0].cause.code, result.possible_failure) == ("id-location", "may have lost records")
    assert check(f"{COPIES}output-id: field:recent", lambda _: outputs).status == "pass"


def poll_of(number):
    start = (number - FIRST_ID) // 6 * 6
    return IDS[start : start + 6]


MENTIONS = {
    "summary": (COPIES, lambda ids: [*(output({"order": n}) for n in ids), output({"seen": IDS})]),
    "poll": (COPIES, lambda ids: [output({"order": n, "poll": poll_of(n)}) for n in ids]),
    "previous": (COPIES, lambda ids: [output({"previous": n - 1, "order": n}) for n in ids]),
    "array": (COPIES, lambda ids: [output([n, n - 1]) for n in ids]),
    "attributes": (
        COPIES,
        lambda ids: [output([{"name": "order", "value": n}, {"name": "parent", "value": n - 1}]) for n in ids],
    ),
    "second output": (
        "expect: {out: 2}\n",
        lambda ids: [
            *(output({"order": n, "line": 1}) for n in IDS),
            *(output({"order": n, "line": 2} if n in ids else {"skipped": n}) for n in IDS),
        ],
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", MENTIONS)
@pytest.mark.parametrize("dropped", [IDS[0], IDS[7]])
def test_dropped_input_that_other_records_mention_is_no_pass(check, name, dropped):
    settings, service = MENTIONS[name]
    assert check(settings, lambda _: service(IDS), required=30).status == "pass"
    broken = check(settings, lambda _: service([number for number in IDS if number != dropped]), required=30)
    assert verdict(broken) in ["fail", "undecided"]


@pytest.mark.parametrize("name", ["poll", "array"])
def test_mentions_of_unfinished_inputs_are_no_duplicates(check, name):
    settings, service = MENTIONS[name]
    assert check(f"{settings}guarantee: exactly-once", lambda _: service(IDS[:33]), required=30).status == "pass"


def test_two_kinds_of_output_for_every_input_pass(check):
    outputs = [output({side: number}) for number in IDS for side in ("debit", "credit")]
    assert check("expect: {out: 2}", lambda _: outputs).status == "pass"


def test_total_that_dead_letters_may_hide_is_no_pass(check):
    dead_letters = [output({"visit": number}, topic="dead") for number in DROPPED]
    settings = "output: out\ndead-letter: dead\ntotals: {output: count, in: out}"
    assert check(settings, lambda _: [output({"count": COUNT}), *dead_letters], healed_us=2).possible_failure


def test_stated_location_overrides_the_best_one(check):
    outputs = [output({"order": number, "lines": [{"id": IDS[-1]}]}) for number in IDS]
    assert check(f"{COPIES}output-id: field:lines.*.id", lambda _: outputs).status == "fail"
    rows = [output(f"{number}|{IDS[-1]}", topic="") for number in IDS]
    assert check(f"{ROWS}output-id: column:2", lambda _: rows).status == "fail"


@pytest.mark.parametrize(
    ("notice", "status"),
    [
        (lambda number: output({"warning": f"skipped {number}"}), "undecided"),
        (lambda number: output({"order": number + 1, "skipped": number}), "fail"),
        (lambda number: output(f"order {number + 1} follows a gap at {number}", topic="dead"), "undecided"),
        (lambda number: output({"order": number + 1, "previous": number}, topic="dead"), "undecided"),
        (lambda number: output({"failed": number, "first": DROPPED[0]}, topic="dead"), "pass"),
    ],
)
def test_notice_about_a_dropped_input_is_no_output(check, notice, status):
    invoices = [output({"order": number}) for number in IDS if number not in DROPPED]
    assert verdict(check(DEAD_LETTERS, lambda _: [*invoices, *map(notice, DROPPED)], healed_us=2)) == status


@pytest.mark.parametrize(
    ("encoding", "encode"), [("base64", base64.b64encode), ("hex", lambda raw: raw.hex().encode())]
)
def test_encoded_dead_letters_make_a_loss_inconclusive_until_they_are_decoded(check, encoding, encode):
    def service(inputs, silently_dropped=None):
        for number, record in zip(IDS, inputs, strict=True):
            if number in DROPPED:
                yield output({"value": encode(record.value).decode(), "error": "no price"}, topic="dead")
            elif number != silently_dropped:
                yield output({"order": number})

    assert f"--dead-letter-encoding to {encoding}" in check(DEAD_LETTERS, service, healed_us=2).inconclusive
    settings = f"{DEAD_LETTERS}dead-letter-encoding: {encoding}"
    assert check(settings, service, healed_us=2).status == "pass"
    assert check(settings, lambda inputs: service(inputs, IDS[5]), healed_us=2).findings[0].ids == (IDS[5],)


def test_input_with_its_output_and_a_dead_letter_is_a_warning(check):
    outputs = [*(output({"order": number}) for number in IDS), output({"order": IDS[3]}, topic="dead")]
    result = check(DEAD_LETTERS, lambda _: outputs, healed_us=2)
    assert (result.status, result.findings[0].cause.code) == ("warn", "also-dead-lettered")
