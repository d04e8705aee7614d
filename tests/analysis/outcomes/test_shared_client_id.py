"""A member that stops fetching, or never starts, does not pass on the fetches of a reader with its client ID."""

import pytest
from tests.analysis.outcomes.group_events import committed, evaluate, fetch, lookup, stored, write
from tests.analysis.outcomes.traced_partition import BEGUN, append, commit, metadata, role

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.outages.queries.limits import longest_outage
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.base.trace import clients, groups
from fencepost.base.trace.events import NodeStarted, PhaseBegan, StepEnded, StepFired, Traced

PYTHON, KCAT = "confluent-kafka-python 2.8", "librdkafka 2.3"
COORDINATOR = 9
HEALED = "lab", StepEnded("cut", "healed")
BLACKHOLE = [("lab", StepFired("cut", "blackhole", ("b1",))), HEALED]
HOLD_REQUESTS = "lab", StepFired("cut", "hold", ("b1",))


def connect(number, software=PYTHON, node="b1", host="127.0.0.1"):
    return node, clients.ClientConnected("app", number, host, software=software)


def close(number):
    return "b1", clients.ClientDisconnected("app", number)


def join(offset, member="m1", software=PYTHON):
    return [
        connect(COORDINATOR, software),
        ("b1", groups.GroupStateChanged("billing", "Stable", 1, (member,), member)),
        ("b1", groups.GroupAssigned("billing", 1, member, ("orders-0",), "app", connection=COORDINATOR)),
        ("b1", groups.OffsetFetched("billing", "orders", 0, offset, 0, "app")),
    ]


def reads(first, end, connection):
    return [step for at in range(first, end) for step in (*stored(at, at + 1), fetch(at, at + 1, connection))]


def passes(steps):
    """Return whether worked-at-least-once holds, and whether an outage under 15 s does, with a second per step."""
    model = TraceModel(ClusterState({"b1": 1, "b2": 2}, ("b1", "b2")))
    tracker = OutageTracker(model)
    for second, (node, event) in enumerate([*BEGUN, ("lab", PhaseBegan("faults")), *steps]):
        model.apply(Traced(second * 1_000_000, node, event))
    longest = longest_outage(tracker, "group", "billing", model.state.now_us)
    worst_us = (longest.worst_us or float("inf")) if longest.uncertainty else longest.length_us
    return evaluate("worked-at-least-once", steps, 1_000_000).checks[0].outcome == "holds", worst_us < 15_000_000


STARTED = [*join(-1), connect(1), lookup(-2, 0), *reads(0, 4, 1), committed(4)]
RESUMED = [committed(0), *join(0)]


@pytest.mark.parametrize(
    ("between", "is_one_reader"),
    [
        ([], False),
        ([close(1)], True),
        (BLACKHOLE, False),
        (BLACKHOLE[:1], False),
        ([*BLACKHOLE, close(1)], True),
        ([HOLD_REQUESTS], True),
        ([HOLD_REQUESTS, HEALED], False),
        ([("lab", StepFired("cut", "disconnect", ("b1",))), HEALED], True),
        ([("b1", clients.RequestThrottled("app", "Fetch", 60_000, 1))], True),
        ([("b1", clients.RequestThrottled("app", "Fetch", 1000, 1))], False),
        ([("b1", NodeStarted(1, ("broker",)))], True),
    ],
    ids=[
        *("open", "closed", "after a blackhole", "in a blackhole", "closed in a blackhole", "held request"),
        *("released request", "detached broker", "muted", "no longer muted", "restarted broker"),
    ],
)
def test_new_connection_is_the_member_only_if_its_old_one_may_have_closed(between, is_one_reader):
    steps = [*STARTED, *between, connect(2), *reads(4, 12, 2), committed(12)]
    assert passes(steps) == (is_one_reader, is_one_reader)


def test_close_that_a_fault_has_delayed_shows_a_reconnection():
    steps = [*STARTED, HOLD_REQUESTS, connect(2), *reads(4, 8, 2), HEALED, close(1), *reads(8, 14, 2)]
    assert passes(steps) == (True, True)


def test_simulated_blackhole_hides_a_close_for_good():
    steps = [*join(-1), connect(1, host="app"), lookup(-2, 0), *reads(0, 4, 1), *BLACKHOLE]
    assert passes([*steps, connect(2, host="app"), *reads(4, 12, 2)])[1]


NEVER_COMMITS = [*join(-1), connect(1), lookup(-2, 0), *reads(0, 4, 1)]
OUT_OF_RANGE = "b1", clients.RequestFailed("app", "Fetch", "OFFSET_OUT_OF_RANGE", partitions=("orders-0",))


@pytest.mark.parametrize(
    ("before", "start", "is_member"),
    [
        ([], [], True),
        ([], [fetch(3, 4, 2)], True),
        ([], [fetch(0, 4, 2)], False),
        ([], [lookup(-1, 4, 2)], False),
        ([], [lookup(-2, 0, 2), lookup(-1, 4, 2)], True),
        ([lookup(-1, 4)], [lookup(-1, 4, 2)], True),
        ([], [OUT_OF_RANGE, lookup(-1, 4, 2)], True),
        ([], [*join(-1), lookup(-1, 4, 2)], True),
    ],
    ids=["reads on", "lost response", "from the start", "from the end", "watermarks", "lag", "reset", "rebalance"],
)
def test_reconnection_resumes_at_the_position_of_the_member(before, start, is_member):
    steps = [*NEVER_COMMITS, *before, *BLACKHOLE, close(1), connect(2), *start, *reads(4, 12, 2)]
    assert passes(steps)[1] == is_member


@pytest.mark.parametrize("has_committed", [False, True])
@pytest.mark.parametrize(
    "start",
    [
        [*RESUMED, *stored(0, 2), connect(2)],
        [committed(2), *stored(0, 2), *join(2), connect(2), lookup(-1, 2, 2)],
        [*join(-1), connect(1), lookup(-2, 0), *reads(0, 1, 1), close(1), *stored(1, 2), connect(2)],
    ],
    ids=["beyond the committed offset", "from the end", "beyond the last fetch"],
)
def test_connection_that_chose_its_own_offset_is_the_members_once_the_group_commits(start, has_committed):
    assert passes([*start, *reads(2, 10, 2), *([committed(10)] if has_committed else [])])[1] == has_committed


@pytest.mark.parametrize(
    ("start", "end", "is_member"),
    [
        ([fetch(2, 4, 2)], [], True),
        ([fetch(0, 4, 2)], [], False),
        ([lookup(-1, 4, 2), fetch(2, 4, 2)], [], False),
        ([*map(connect, range(3, 8)), fetch(2, 4, 2)], [], False),
        ([fetch(2, 4, 2)], [connect(3), fetch(4, 12, 3)], False),
    ],
    ids=["rewinds", "from the start", "tail", "starts later", "member starts later"],
)
def test_new_owner_may_rewind_from_its_committed_offset_and_never_commit(start, end, is_member):
    steps = [*stored(0, 4), committed(4), connect(2), *join(4), *start, *reads(4, 12, 2), *end]
    assert passes(steps)[1] == is_member


def test_member_that_rejoins_resumes_on_its_connection():
    assert passes([*STARTED, *join(4, "m2"), *reads(4, 12, 1)])[1]


def test_new_owner_that_starts_after_another_reader_may_have_waited():
    steps = [*STARTED, close(1), *join(4, "m2"), connect(2), fetch(0, 4, 2), *reads(4, 12, 2), close(2)]
    assert not passes([*steps, connect(3), fetch(4, 12, 3), committed(12)])[1]


def commits_every(count, first, end, connection):
    return [
        step for at in range(first, end, count) for step in (*reads(at, at + count, connection), committed(at + count))
    ]


@pytest.mark.parametrize(
    ("before", "after", "is_member"),
    [
        (commits_every(1, 0, 8, 1), commits_every(1, 8, 16, 2), True),
        (commits_every(1, 0, 8, 1), reads(8, 16, 2), False),
        (commits_every(1, 0, 8, 1), [*reads(8, 16, 2), committed(16)], True),
        (commits_every(1, 0, 8, 1), [*reads(8, 16, 2), *join(8, "m2")], False),
        (commits_every(4, 0, 8, 1), reads(8, 15, 2), True),
        (commits_every(8, 0, 8, 1), reads(8, 30, 2), True),
    ],
    ids=["commits", "stops committing", "commits late", "is replaced", "commit is not due", "has committed once"],
)
def test_member_that_commits_regularly_commits_after_a_reconnection(before, after, is_member):
    assert passes([*join(-1), connect(1), lookup(-2, 0), *before, close(1), connect(2), *after])[1] == is_member


def test_member_that_returns_to_its_position_shows_that_another_had_taken_over():
    steps = [*STARTED, *reads(4, 6, 1), close(1), connect(2), *reads(6, 14, 2), connect(3), fetch(6, 14, 3)]
    assert not passes([*steps, *side_by_side(14, 16, (2, 3)), committed(16)])[1]


def test_member_may_return_to_the_end_of_a_truncated_log():
    steps = [*NEVER_COMMITS, append("b2", "follower", 0, 0), metadata("b2", 2, 1, (2,), at=2)]
    steps += [role("b2", "leader", 1, 1), connect(1, node="b2")]
    for at in range(1, 12):
        steps += [*write(at, at + 1, node="b2", epoch=1), commit("b2", at + 1, 1), fetch(at, at + 1, 1, "b2", 1)]
    assert passes(steps)[1]


def test_former_owner_may_keep_its_connection():
    steps = [*STARTED, *join(4, "m2"), connect(2), *reads(4, 12, 2)]
    assert passes(steps)[1]
    assert "client ID" not in evaluate("worked-at-least-once", steps).checks[0].detail


def test_fault_does_not_excuse_a_connection_that_has_fetched_since():
    steps = [*STARTED, *BLACKHOLE, *reads(4, 6, 1), connect(2), *reads(6, 14, 2), committed(14)]
    assert passes(steps) == (False, False)


def test_member_that_reads_on_passes_beside_a_brief_reader():
    steps = [*STARTED, connect(2), *reads(4, 5, 2), close(2), fetch(4, 5), *reads(5, 12, 1)]
    assert passes([*steps[:-5], committed(10), *steps[-5:], committed(12)])[0]


@pytest.mark.parametrize("has_exited", [False, True])
def test_known_reader_may_be_the_one_that_finds_the_new_leader(has_exited):
    steps = [*STARTED, connect(2), lookup(-2, 0, 2), fetch(0, 4, 2), *([close(2)] if has_exited else [])]
    steps += [append("b2", "follower", 0, 3), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 4)]
    steps += [*write(4, 8, node="b2", epoch=1), commit("b2", 8, 1), connect(1, node="b2")]
    assert passes([*steps, fetch(4, 8, node="b2", epoch=1), committed(8)])[0] == has_exited


@pytest.mark.parametrize(
    ("start", "is_member"),
    [
        ([*join(-1), connect(1), lookup(-2, 0), connect(2)], False),
        ([*join(-1, software=""), connect(1, ""), connect(2, ""), lookup(-2, 0, 2), lookup(-2, 0)], False),
        ([*RESUMED, connect(2, KCAT)], False),
        ([*RESUMED, connect(2)], True),
        ([*join(-1), connect(1), lookup(-2, 0), close(1), connect(2)], True),
        ([*join(-1), connect(2), lookup(-2, 0, 2), connect(1), lookup(-2, 0), lookup(-1, 0)], True),
        ([*join(-1, software="kgo 1"), connect(1, "kgo 1"), lookup(-2, 0), connect(2, "kgo 1")], True),
    ],
    ids=["idle lookup", "two lookups", "other library", "alone", "reconnected", "lag monitor", "fetch connection"],
)
def test_first_fetch_is_the_members_unless_another_reader_shows(start, is_member):
    assert passes([*start, *reads(0, 8, 2)]) == (is_member, is_member)


@pytest.mark.parametrize("also_commits", [False, True])
def test_fetches_that_only_another_group_commits_are_no_evidence(also_commits):
    by_cache = "b1", groups.OffsetCommitted("cache", -1, "orders", 0, 8, 0, "app")
    steps = [*RESUMED, connect(2), *reads(0, 8, 2), by_cache, *([committed(8)] if also_commits else [])]
    assert passes(steps) == (also_commits, also_commits)


def assigned(group, member, offset):
    return [
        ("b1", groups.OffsetCommitted(group, 1, "orders", 0, offset, 0, "app")),
        ("b1", groups.GroupStateChanged(group, "Stable", 1, (member,), member)),
        ("b1", groups.GroupAssigned(group, 1, member, ("orders-0",), "app", connection=COORDINATOR)),
        ("b1", groups.OffsetFetched(group, "orders", 0, offset, 0, "app")),
    ]


def side_by_side(first, end, connections):
    return [
        step
        for at in range(first, end)
        for step in (*stored(at, at + 1), *(fetch(at, at + 1, connection) for connection in connections))
    ]


@pytest.mark.parametrize("group", ["billing", "audit"])
@pytest.mark.parametrize("later_readers", [(1, 3), (3, 1), (2, 3), (3, 2), (3,)])
def test_handover_in_either_of_two_groups_excuses_one_silent_connection(group, later_readers):
    steps = [connect(COORDINATOR), *assigned("billing", "m1", 0), *assigned("audit", "m2", 0), connect(1), connect(2)]
    steps += [*side_by_side(0, 3, (1, 2)), *assigned(group, "m3", 3), connect(3), *side_by_side(3, 14, later_readers)]
    assert passes(steps)[1] == (len(later_readers) == 2)
