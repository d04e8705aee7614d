"""Counting a group's rebalances and moved partitions."""

import pytest

from fencepost.analysis.clients.group_values import changes
from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import PhaseBegan, Traced
from fencepost.base.trace.groups import ConsumerAssigned, ConsumerGone, GroupAssigned, GroupStateChanged
from fencepost.scenario import make_plan, read_document
from fencepost.scenario.run.checks.evaluation import evaluate_trace

BOTH = ("t-0", "t-1")


def counts(*events):
    """Return the rebalances and moves after some events. A number sets the time in seconds."""
    state, time_us = ClusterState(), 0
    for event in events:
        if isinstance(event, int | float):
            time_us = round(event * 1e6)
        else:
            state.apply(Traced(time_us, "b1", event))
    return changes(state, "g", "rebalances"), changes(state, "g", "moved")


def generation(number, **owned):
    return [GroupAssigned("g", number, member, partitions) for member, partitions in owned.items()]


def epoch(number, state, *members):
    return GroupStateChanged("g", state, number, members, "")


FIRST = generation(1, a=("t-0",), b=("t-1",))
ALONE = [epoch(1, "Stable", "a"), ConsumerAssigned("g", "a", 1, BOTH, instance="one")]
SECOND_JOINS = [
    epoch(2, "Reconciling", "a", "b"),
    ConsumerAssigned("g", "b", 2, ()),
    ConsumerAssigned("g", "a", 1, ("t-0",)),
    epoch(2, "Stable", "a", "b"),
    ConsumerAssigned("g", "b", 2, ("t-1",)),
]


@pytest.mark.parametrize(
    ("later", "expected"),
    [
        pytest.param([], (0, 0), id="first join"),
        pytest.param(generation(2, a=BOTH), (1, 1), id="a member leaves"),
        pytest.param(generation(2, a=("t-0",), b=("t-1",)), (1, 0), id="same owners"),
        pytest.param(generation(1, b=("t-1",)), (0, 0), id="a static member returns"),
        pytest.param(generation(2, a=("t-0",), b=(), c=()) + generation(3, c=("t-1",)), (2, 1), id="cooperative"),
        pytest.param([epoch(2, "Empty"), *generation(3, c=BOTH)], (1, 2), id="empty in between"),
        pytest.param([epoch(2, "Dead"), *generation(1, c=BOTH)], (1, 2), id="deleted in between"),
        pytest.param([PhaseBegan("heal"), *generation(2, a=BOTH)], (0, 0), id="final healing"),
        pytest.param([epoch(2, "Empty"), PhaseBegan("test"), *generation(3, c=BOTH)], (0, 0), id="next test"),
    ],
)
def test_classic_group(later, expected):
    assert counts(*FIRST, *later) == expected


def test_members_that_start_together_are_one_start_up():
    assert counts(*ALONE, 0.1, *SECOND_JOINS[:2], 5, *SECOND_JOINS[2:]) == (0, 0)


def test_a_later_member_causes_a_rebalance():
    assert counts(*ALONE, 2, *SECOND_JOINS) == (1, 1)


def test_a_departure_ends_the_start_up_at_once():
    leaves = [ConsumerGone("g", "b"), epoch(3, "Assigning", "a"), epoch(3, "Stable", "a")]
    assert counts(*ALONE, *SECOND_JOINS, *leaves, ConsumerAssigned("g", "a", 3, BOTH)) == (1, 1)


def test_a_static_member_of_the_new_protocol_is_the_same_owner():
    returns = [ConsumerGone("g", "a"), ConsumerAssigned("g", "a2", 2, ("t-0",), instance="one")]
    assert counts(*ALONE, 2, *SECOND_JOINS, *returns) == (1, 1)


def test_polled_states_show_the_rebalances_but_not_the_moves():
    formed = [epoch(-1, "PreparingRebalance", "a"), epoch(1, "Stable", "a")]
    assert counts(*formed, epoch(1, "Stable", "b")) == (0, None)
    assert counts(*formed, epoch(3, "Stable", "a", "b")) == (2, None)
    assert counts(*formed, epoch(1, "Empty"), epoch(3, "Stable", "b")) == (1, None)


def test_unknown_without_the_epochs_of_the_group():
    assert counts(ConsumerAssigned("g", "a", 1, BOTH)) == (None, None)


@pytest.mark.parametrize(
    ("events", "outcome"), [(ALONE, "holds"), (ALONE[1:], "unknown")], ids=["with epochs", "as on Apache Kafka"]
)
def test_a_check_needs_the_epochs_of_the_group(events, outcome):
    plan = make_plan(read_document("{lab: v2, name: n, expect: [{finally: rebalances(g) == 0}]}"))
    result = evaluate_trace(plan.cluster, [Traced(1, "b1", event) for event in events], plan.checks)
    assert result.checks[0].outcome == outcome
