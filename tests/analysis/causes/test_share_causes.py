"""Each cause of a share group's anomaly is named where it is true, and not in a trace that only resembles it."""

import pytest
from tests.analysis.causes.cause_runs import reasons, simulate
from tests.analysis.outcomes.group_events import evaluate, stored
from tests.analysis.outcomes.share_events import (
    BEGUN,
    DELETED,
    RELEASED,
    WHERE,
    acknowledge,
    deliver,
    loaded,
    processed,
    start,
)

from fencepost.analysis.causes import contract
from fencepost.base.trace import shares

RESET = "b1", shares.ShareStateReset(*WHERE[:-1])
ACCEPTED = [*deliver(2, 3), *processed(2), acknowledge("accept", 2, 3)]
CONFIRMED = "b1", shares.ShareRecordsAcknowledged(*WHERE, "m1", 2, 2, "accept", 0, 30_000, is_confirmed=True)
AGAIN = [*deliver(2, 3, 2), *processed(2)]


def closed(member):
    return "b1", shares.ShareSessionClosed(*WHERE, member)


def released_by(member):
    return "b1", shares.ShareRecordsAcknowledged(*WHERE, member, 2, 2, "release", 0, 30_000)


def anomalies(steps):
    result = evaluate("worked-at-least-once", [*BEGUN, *processed(0, 1), *steps]).to_json()
    reasons(result, "")
    return [(one["name"], one["cause"], one["count"]) for one in result["anomalies"]]


REPEATS = {
    "lock expired": ([*deliver(2, 3, lock_ms=0), *processed(2), *AGAIN], "lock-expired"),
    "lock expired during the work": ([*deliver(2, 3, lock_ms=0), *AGAIN, *processed(2)], "lock-expired"),
    "lock still held": ([*deliver(2, 3), *processed(2), *AGAIN], "unknown"),
    "released after the work": ([*deliver(2, 3), *processed(2), acknowledge("release", 2, 3), *AGAIN], "released"),
    "released without work": ([*RELEASED, *AGAIN, *processed(2)], "unknown"),
    "released without work after an expiry": (
        [*deliver(2, 3, lock_ms=0), *deliver(2, 3, 2), acknowledge("release", 2, 3), *AGAIN, *processed(2)],
        "lock-expired",
    ),
    "released by another member": ([*deliver(2, 3), *processed(2), released_by("m2"), *AGAIN], "unknown"),
    "released or expired": ([*deliver(2, 3, lock_ms=0), *AGAIN, acknowledge("release", 2, 3), *AGAIN], "unknown"),
    "session closed": ([*deliver(2, 3), *processed(2), closed("m1"), *AGAIN], "session-closed"),
    "another session closed": ([*deliver(2, 3), *processed(2), closed("m2"), *AGAIN], "unknown"),
    "loaded while locked": ([*deliver(2, 3), *processed(2), loaded(2), *AGAIN], "share-state-loaded"),
    "loaded after an expiry": ([*deliver(2, 3, lock_ms=0), *processed(2), loaded(2), *AGAIN], "lock-expired"),
    "acceptance not confirmed": ([*ACCEPTED, loaded(2), *AGAIN], "share-state-loaded"),
    "acceptance confirmed": ([*ACCEPTED, CONFIRMED, loaded(2), *AGAIN], "unknown"),
    "reset": ([*ACCEPTED, CONFIRMED, RESET, loaded(2), *AGAIN], "operator-reset"),
    "reset before the first delivery": ([RESET, *ACCEPTED, loaded(2), *AGAIN], "share-state-loaded"),
    "one delivery": ([*deliver(2, 3), *processed(2, 2)], "unknown"),
}


@pytest.mark.parametrize(("steps", "cause"), REPEATS.values(), ids=REPEATS)
def test_repeat_gets_its_true_cause(steps, cause):
    assert anomalies([*steps, acknowledge("accept", 2, 3)]) == [("share-repeat", cause, 1)]


def loaded_without_state(offset):
    return "b1", shares.SharePartitionLoaded(*WHERE, offset, 4, is_reset=True)


SKIPS = {
    "delivery limit": (
        [*RELEASED, *deliver(2, 3, 2), acknowledge("release", 2, 3), start(3)],
        [("share-archived", "delivery-limit", 1)],
    ),
    "passed below the limit": ([*RELEASED, start(3)], [("share-skip", "unknown", 1)]),
    "accepted": ([*deliver(2, 3), acknowledge("accept", 2, 3)], [("share-unprocessed", "accepted", 1)]),
    "reset": ([RESET, loaded(4)], [("share-skip", "operator-reset", 2)]),
    "reset to an earlier offset": ([RESET, loaded(2), loaded(4)], [("share-skip", "unknown", 2)]),
    "no start offset": ([loaded_without_state(4)], [("share-skip", "no-offset", 2)]),
    "deleted": ([DELETED, start(3)], [("share-removed", "delete-records", 1)]),
    "two causes in one range": (
        [RESET, loaded(3), *stored(4, 5), loaded_without_state(4)],
        [("share-skip", "operator-reset", 1), ("share-skip", "no-offset", 1)],
    ),
}


@pytest.mark.parametrize(("steps", "expected"), SKIPS.values(), ids=SKIPS)
def test_unfinished_record_gets_its_true_cause(steps, expected):
    assert [one for one in anomalies(steps) if one[0] != "removed"] == expected


CONFIG = "cluster/config/"
SMALL_STATE = f"{CONFIG}share.coordinator.state.topic.num.partitions=1", "duration=6s"


@pytest.mark.thorough
@pytest.mark.extended_except("release")
@pytest.mark.parametrize(
    ("member", "anomaly", "cause", "broken", "fix"),
    [
        (
            "release: 50%",
            "share-archived",
            contract.DELIVERY_LIMIT,
            "delivery.count.limit=2",
            "delivery.count.limit=10",
        ),
        (
            "work: 150ms",
            "share-repeat",
            contract.LOCK_EXPIRED,
            "record.lock.duration.ms=1000",
            "record.lock.duration.ms=30000",
        ),
    ],
)
def test_setting_that_a_cause_names_removes_the_anomaly(member, anomaly, cause, broken, fix):
    def run(setting):
        text = f"clients:\n  worker: {{consume: orders, share-group: g, {member}}}\n"
        settings = (f"{CONFIG}group.share.{one}" for one in ("auto.offset.reset=earliest", setting))
        return reasons(
            simulate(text, *SMALL_STATE, "cluster/topics/orders/records=10", *settings)[1].result.to_json(), anomaly
        )

    assert run(broken) == [cause.reason]
    assert run(fix) == []


@pytest.mark.thorough
@pytest.mark.parametrize(("isolation", "outcome"), [("read_committed", "holds"), ("read_uncommitted", "unknown")])
def test_built_in_share_group_is_checked_for_aborted_records_if_it_is_read_committed(isolation, outcome):
    text = """
clients:
  shop: {produce: orders, rate: 4/s, transactional-id: shop, transaction: 500ms, abort-every: 2}
  worker: {consume: orders, share-group: g}
expect: [{id: clean, finally: aborted-never-read, group: g}]
"""
    result = simulate(text, *SMALL_STATE, f"{CONFIG}group.share.isolation.level={isolation}")[1].result
    assert result.checks[0].outcome == outcome
    assert bool(result.groups[0].aborted) == (isolation == "read_uncommitted")


@pytest.mark.thorough
def test_built_in_share_group_fails_if_its_broker_does_not_filter_aborted_records(monkeypatch):
    monkeypatch.setattr("fencepost.server.broker.share.partitions.READ_COMMITTED", 0)
    text = """
clients:
  shop: {produce: orders, rate: 4/s, transactional-id: shop, transaction: 500ms, abort-every: 2}
  worker: {consume: orders, share-group: g}
expect: [{id: clean, finally: aborted-never-read}]
"""
    result = simulate(text, *SMALL_STATE, f"{CONFIG}group.share.isolation.level=read_committed")[1].result
    assert result.checks[0].outcome == "violated"
    assert [(one.name, one.permitted) for one in result.anomalies] == [("share-aborted-read", False)]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("keys", "member", "outcome"),
    [
        ("[a]", "release: 0%", "holds"),
        ("[a]", "release: 40%", "violated"),
        ("[a, b, c, d, e, f, g, h]", "release: 40%", "holds"),
    ],
)
def test_share_group_that_processes_a_key_out_of_order_fails_per_key_order(keys, member, outcome):
    text = f"""
clients:
  shop: {{produce: orders, rate: 200/s, count: 8, keys: {keys}, starts: 4s}}
  worker: {{consume: orders, share-group: workers, work: 100ms, {member}}}
expect:
  - {{id: all, finally: per-key-order}}
  - {{id: workers, finally: per-key-order, group: workers}}
"""
    _, run = simulate(text, "duration=7s", "cluster/config/share.coordinator.state.topic.num.partitions=1")
    assert [one.outcome for one in run.result.checks[:2]] == [outcome, outcome]
