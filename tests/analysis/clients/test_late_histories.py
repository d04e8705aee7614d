"""On real brokers, a history is traced after the requests that it describes, and may lack names and checksums."""

import pytest
from tests.analysis.outcomes.group_events import committed, evaluate, fetch, join, lookup, processed, stored, write
from tests.analysis.outcomes.traced_partition import append, commit, metadata, role

from fencepost.base.trace.histories import LATEST, ClientOpened, RecordsPolled, SeekCalled, SendCalled, SendEnded


def sends(*outcomes):
    """Return a history of sends, each given by its checksum and its offset, or None for an error."""
    events = [ClientOpened("producer")]
    for serial, (checksum, offset) in enumerate(outcomes):
        end = SendEnded(serial, "unknown") if offset is None else SendEnded(serial, "acknowledged", 0, offset)
        events += SendCalled(serial, "orders", checksum=checksum), end
    return [("shop#1", one) for one in events]


def received(*offsets):
    unknown = (-1,) * len(offsets)
    return "billing#1", RecordsPolled("orders", 0, offsets, unknown, unknown)


def polled(*offsets):
    return [received(*offsets), *processed(*offsets)]


@pytest.mark.parametrize(
    ("history", "outcome"),
    [([(7, None)], "holds"), ([(7, 1)], "violated"), ([(8, None)], "violated"), ([(7, None), (7, 1)], "violated")],
    ids=["error", "success", "error of another record", "successful resend"],
)
def test_error_withdraws_only_the_acknowledgement_of_its_own_record(history, outcome):
    steps = [*stored(0, 1), append("b2", "follower", 0, 0), *write(1, 2, first_record=7)]
    steps += [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 1), commit("b2", 1, 1), *sends(*history)]
    assert evaluate("no-lost-acks", steps).checks[0].outcome == outcome


@pytest.mark.parametrize(("failed", "outcome"), [(7, "holds"), (8, "violated"), (-1, "unknown")])
def test_order_after_an_error_needs_the_checksum_of_the_failed_record(failed, outcome):
    steps = [*stored(0, 1), *stored(1, 2), *sends((failed, None), (7, 0), (8, 1))]
    assert evaluate("per-partition-order", steps).checks[0].outcome == outcome


def test_seek_is_found_although_its_lookup_was_traced_first():
    steps = [*stored(0, 6), *join(-1), lookup(-2, 0), fetch(0, 2), lookup(LATEST, 6), *stored(6, 7), fetch(6, 7)]
    steps += [("billing#1", ClientOpened("consumer")), *polled(0, 1), ("billing#1", SeekCalled("orders", 0, LATEST))]
    (skip,) = evaluate("worked-at-least-once", [*steps, *polled(6), committed(7)]).anomalies
    assert (skip.count, [fact.kind for fact in skip.proof]) == (4, ["Sought"])


def test_committed_seek_is_the_cause_although_some_records_were_polled_earlier():
    back, ahead = (("billing#1", SeekCalled("orders", 0, offset)) for offset in (0, LATEST))
    steps = [*stored(0, 6), *join(-1), lookup(-2, 0), fetch(0, 3), ("billing#1", ClientOpened("consumer"))]
    steps += [*polled(0, 1, 2), back, ahead, lookup(LATEST, 6), committed(6)]
    (skip,) = evaluate("worked-at-least-once", steps).anomalies
    assert (skip.count, [fact.kind for fact in skip.proof]) == (3, ["Sought"])


def test_group_with_an_unwatched_member_is_judged_by_its_fetches():
    steps = [*stored(0, 4), *join(-1), lookup(-2, 0), fetch(0, 2), ("billing#1", ClientOpened("consumer"))]
    steps += [*polled(0, 1), committed(2), *join(2, "m2"), fetch(2, 4, 2), *processed(2, 3), committed(4)]
    result = evaluate("worked-at-least-once", steps)
    assert (result.checks[0].outcome, result.groups[0].processed) == ("holds", 4)


def test_seek_over_prefetched_records_is_a_skip_without_reports():
    steps = [*stored(0, 6), *join(-1), lookup(-2, 0), fetch(0, 6), ("billing#1", ClientOpened("consumer"))]
    steps += [received(0, 1), ("billing#1", SeekCalled("orders", 0, 4)), fetch(4, 6), received(4, 5), committed(6)]
    (skip,) = evaluate("worked-at-least-once", steps).anomalies
    assert (skip.count, skip.cause) == (2, "seek")


@pytest.mark.parametrize(
    ("watched", "outcome"),
    [((0, 1), "unknown"), ((2, 3), "unknown"), ((), "holds")],
    ids=["commit beyond its polls", "watched late", "no poll"],
)
def test_missing_polls_are_inconclusive_and_no_skip_without_reports(watched, outcome):
    steps = [*stored(0, 4), *join(-1), lookup(-2, 0), fetch(0, 4), ("billing#1", ClientOpened("consumer"))]
    result = evaluate("worked-at-least-once", [*steps, *map(received, watched), committed(4)])
    assert (result.checks[0].outcome, result.groups[0].skipped) == (outcome, 0)


def test_seek_is_the_cause_although_its_commit_was_traced_first():
    steps = [*stored(0, 6), *join(-1), lookup(-2, 0), fetch(0, 6), fetch(4, 6), committed(6)]
    steps += [("billing#1", ClientOpened("consumer")), received(0, 1), ("billing#1", SeekCalled("orders", 0, 4))]
    (skip,) = evaluate("worked-at-least-once", [*steps, received(4, 5)]).anomalies
    assert (skip.count, skip.cause) == (2, "seek")


def test_uncommitted_fetch_of_an_unwatched_member_is_a_possible_repeat_without_reports():
    steps = [*stored(0, 2), *join(-1), lookup(-2, 0), fetch(0, 2), *join(-1, "m2"), lookup(-2, 0, 2), fetch(0, 2, 2)]
    steps += [("billing#1", ClientOpened("consumer")), received(0, 1), committed(2)]
    assert evaluate("worked-at-most-once", steps).checks[0].outcome == "unknown"


def test_repeat_by_an_unwatched_member_is_not_a_second_report_of_the_watched_one():
    steps = [*stored(0, 2), *join(-1), lookup(-2, 0), fetch(0, 2), ("billing#1", ClientOpened("consumer"))]
    steps += [*polled(0, 1), committed(1), *join(1, "m2"), fetch(1, 2, 2), *processed(1), committed(2)]
    (repeat,) = evaluate("worked-at-most-once", steps).anomalies
    assert repeat.cause == "committed-offset"
