"""When the denial of writes ends, and when the loss of a leader is skipped."""

from unittest.mock import Mock

import pytest

from fencepost.base.units import US_PER_SECOND
from fencepost.service.running.error_path import GiveUpWait, why_acks_need_no_test

DENIED = "TOPIC_AUTHORIZATION_FAILED"


def wait_for(error=DENIED, exits_s=(), *, has_left=False, commits_later_input=False, has_moved_past=True, **facts):
    """The fault begins at 1.5 s and first rejects a write at 2 s. `unwritten` inputs are committed without output."""
    rejections = [*facts.get("other_rejections", ()), (2, error)]
    activity = Mock(
        rejections=lambda: [(at_s * US_PER_SECOND, Mock(error=name)) for at_s, name in rejections],
        exits=lambda: [(at_s * US_PER_SECOND, Mock()) for at_s in exits_s],
        has_left_groups=lambda: has_left,
    )
    unwritten = facts.get("unwritten", [])
    seen = Mock(
        is_consuming=lambda _: commits_later_input,
        has_moved_past=lambda *_: has_moved_past,
        has_only_values=False,
        activity=activity,
        verify=Mock(guarantee=facts.get("guarantee", "at-least-once"), needs=facts.get("needs", [])),
        tracker=Mock(inputs=unwritten, lacks_output=unwritten.__contains__),
    )
    steps = Mock(injected_errors=lambda: {error: 1.5 * US_PER_SECOND}, faults=lambda: ["denial"])
    return GiveUpWait(seen, activity, steps, facts.get("feeder"))


@pytest.mark.parametrize(
    "facts",
    [
        {"error": "NOT_LEADER_OR_FOLLOWER"},
        {"exits_s": [5]},
        {"has_left": True},
        {"feeder": Mock(failure="status 500")},
        {"commits_later_input": True},
        {"commits_later_input": True, "unwritten": ["a"], "guarantee": "at-most-once"},
    ],
)
def test_denial_ends_when_nothing_is_left_to_see(facts):
    wait = wait_for(**facts)
    assert (wait.is_over(10 * US_PER_SECOND), wait.is_over(60 * US_PER_SECOND), wait.expired_s) == (True, True, 0)


@pytest.mark.parametrize(
    "facts",
    [
        {},
        {"exits_s": [1]},
        {"feeder": Mock(failure=None)},
        {"feeder": Mock(failure="status 500"), "unwritten": ["a"]},
        {"commits_later_input": True, "has_moved_past": False},
        {"commits_later_input": True, "unwritten": ["a"]},
        {"other_rejections": [(1, DENIED), (1.8, "MESSAGE_TOO_LARGE")]},
    ],
)
def test_denial_lasts_until_its_limit_while_the_service_may_be_retrying(facts):
    wait = wait_for(**facts)
    assert (wait.is_over(31 * US_PER_SECOND), wait.is_over(32 * US_PER_SECOND), wait.expired_s) == (False, True, 30)


@pytest.mark.parametrize(
    ("facts", "silent_s"), [({}, 22), ({"other_rejections": [(31, DENIED)]}, 1), ({"needs": ["dead-letters"]}, 0)]
)
def test_longer_denial_shortens_the_wait_for_a_service_that_has_stopped_writing(facts, silent_s):
    wait = wait_for(**facts)
    assert (wait.is_over(10 * US_PER_SECOND), wait.is_over(32 * US_PER_SECOND)) == (False, True)
    assert wait.silent_s == silent_s


def test_denial_ends_once_the_inputs_that_were_passed_have_output():
    unwritten = ["a"]
    wait = wait_for(commits_later_input=True, unwritten=unwritten)
    assert not wait.is_over(10 * US_PER_SECOND)
    unwritten[:] = ["committed later"]
    assert wait.is_over(11 * US_PER_SECOND)


@pytest.mark.parametrize(
    ("writes", "has_waited", "reason"),
    [
        ([("dead", 1), ("invoices", -1)], True, ""),
        ([("dead", -1), ("dead", 0)], True, ""),
        ([("invoices", -1)], False, ""),
        ([("invoices", 1), ("dead", -1)], False, "the service writes to dead with acks=all"),
        ([("invoices", 1)], True, "the service wrote nothing to dead during the fault"),
    ],
)
def test_leader_loss_is_skipped_only_without_a_weak_write_to_its_topic(writes, has_waited, reason):
    activity = Mock(batches=[Mock(appended_us=1, event=Mock(topic=topic, acks=acks)) for topic, acks in writes])
    found = why_acks_need_no_test(activity, "dead", 0, has_waited=has_waited, is_routine=False)
    assert found.partition(";")[0] == reason


def test_durable_write_to_a_topic_in_routine_use_does_not_end_the_wait():
    activity = Mock(batches=[Mock(appended_us=1, event=Mock(topic="dead", acks=-1))])
    assert why_acks_need_no_test(activity, "dead", 0, has_waited=False, is_routine=True) == ""
    assert "only with acks=all" in why_acks_need_no_test(activity, "dead", 0, has_waited=True, is_routine=True)
