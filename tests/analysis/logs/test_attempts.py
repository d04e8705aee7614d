"""The ledger's decision whether a batch is a client's retry, an application's resend, or new."""

import pytest
from tests.analysis.outcomes.group_events import FAILOVER, write
from tests.analysis.outcomes.traced_partition import BEGUN

from fencepost.analysis.cluster.retries import Match, compare
from fencepost.analysis.logs.attempts import original_of
from fencepost.analysis.views.frames import Frames
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import StepFired, Traced

ORDER = {"value": "tea", "first_record": 9, "first_timestamp": 5}
FAULT = StepFired("cut", "isolate", ("b1",))


def batch(**fields):
    return ProduceAppended("shop", "orders", 0, 0, 1, 0, 1, **fields)


def frames_of(steps):
    frames = Frames()
    frames.take(Traced(time_us, node, event) for time_us, (node, event) in enumerate([*BEGUN, *steps], 1))
    return frames


@pytest.mark.parametrize(
    ("one", "other", "match"),
    [
        ({}, {}, Match.NONE),
        ({"first_record": 9}, {"first_record": 9}, Match.NONE),
        (ORDER, ORDER | {"first_record": 8}, Match.NONE),
        (ORDER, {"first_timestamp": 5}, Match.TIMESTAMP),
        (ORDER | {"checksum": 1}, ORDER | {"checksum": 2}, Match.FIRST_RECORD),
        ({"checksum": 1}, {"checksum": 1}, Match.CHECKSUM),
    ],
)
def test_missing_fields_never_match(one, other, match):
    assert compare(batch(**one), batch(**other)) is match


@pytest.mark.parametrize(
    ("response", "again", "kind"),
    [
        ({}, {"checksum": 7, "connection": 2, **ORDER}, "retry"),
        ({}, {"checksum": 8, "connection": 2, **ORDER}, "retry"),
        ({"error": "REQUEST_TIMED_OUT"}, {"checksum": 7, **ORDER}, "retry"),
        ({}, {"checksum": 7, **ORDER}, "resend"),
        (None, {"checksum": 7, **ORDER}, "resend"),
        ({}, {"checksum": 8, "connection": 2, **ORDER, "first_timestamp": 6}, "unknown"),
        ({}, {"checksum": 8, "connection": 2, **ORDER, "first_timestamp": 6, "producer_id": 1}, "resend"),
        ({}, {"checksum": 7, "connection": 2, "client": "feeder", **ORDER}, "resend"),
        ({}, {"checksum": 8, "connection": 2, **ORDER, "first_record": 10}, "new"),
        ({"responded": False}, {"checksum": 8, "connection": 2, "first_timestamp": 5}, "new"),
    ],
    ids=[
        "reconnected", "rebuilt", "after an error", "acknowledged on the connection", "still in flight",
        "new timestamp", "new timestamp with idempotence", "other client", "other record",
        "compressed in the same millisecond",
    ],
)  # fmt: skip
def test_second_batch_is_a_retry_a_resend_or_new(response, again, kind):
    steps = write(0, 1, checksum=7, **ORDER)[:2]
    if response is not None:
        steps.append(("b1", ProduceCompleted("shop", "orders", 0, 0, 1, 0, 1, 7, **response)))
    ledger = frames_of([*steps, *write(1, 2, **again)]).ledger
    ledger.repetitions.handlers[FAULT.kind](Traced(0, "lab", FAULT), FAULT)
    second = ledger.writes.latest
    found = original_of(second, lambda _: True)
    assert ("new" if found is None else ledger.repetitions.of_copy(found[0], 0, second, 1, {}).kind) == kind


def test_equal_batch_on_a_new_connection_is_a_resend_if_nothing_can_have_lost_the_response():
    ledger = frames_of([*write(0, 1, checksum=7, **ORDER), *write(1, 2, checksum=7, connection=2, **ORDER)]).ledger
    original, _ = original_of(ledger.writes.latest, lambda _: True)
    assert ledger.repetitions.of_copy(original, 0, ledger.writes.latest, 1, {}).kind == "resend"


def test_retry_of_a_truncated_batch_is_no_copy():
    steps = [*write(0, 1, checksum=7, **ORDER), *FAILOVER, *write(0, 1, node="b2", epoch=1, checksum=7, **ORDER)]
    retry = frames_of(steps).ledger.writes.latest
    assert len(retry.attempts) == 2
    assert original_of(retry, lambda one: one.survives) is None


def test_merged_append_is_not_pending_after_unmerged_responses():
    appended = write(0, 2)[0], ("b1", ProduceAppended("shop", "orders", 0, 0, 2, 0, 1))
    responses = [("b1", ProduceCompleted("shop", "orders", 0, offset, 1, 0, 1, 7 + offset)) for offset in (0, 1)]
    client = frames_of([*appended, *responses]).cluster.observed["shop"]
    assert (client.sent, client.acked) == (2, 2)
