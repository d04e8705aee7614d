"""`committed`, with which a scenario starts from a group that has been running."""

import pytest
from tests.scenario.run.instance_runs import SHOP, plan_of, run_of

from fencepost.base.own_clients import SET_UP
from fencepost.base.trace.events import RecordConsumed
from fencepost.lab.errors import LabError
from fencepost.scenario import ScenarioError

MEMBER = "consume: orders, group: g"
STORED = ("cluster/topics/orders/records=8",)
CHECK = "{finally: worked-at-least-once}"
CRASH = "{at: 2s, kill: w, for: 1s}"
SHORT_SESSION = "config: {session.timeout.ms: 6000}"


@pytest.mark.parametrize(
    ("clients", "problem"),
    [
        ("w: {consume: orders, committed: end}", "committed is for a consumer in a consumer group"),
        ("w: {consume: orders, share-group: s, committed: end}", "committed is for a consumer in a consumer group"),
        (f"w: {{{MEMBER}, committed: latest}}", "write start or end"),
        (f"v: {{{MEMBER}, committed: start}}, w: {{{MEMBER}, committed: end}}", "give both the same"),
        ("w: {consume: later, group: g, committed: end}", "a step creates later"),
    ],
)
def test_offsets_that_cannot_be_committed_are_rejected(clients, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of("{at: 1s, create-topic: {topic: later}}", clients=clients)


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", ["classic", "consumer"])
@pytest.mark.parametrize(("committed", "reset", "stored"), [("end", "earliest", 0), ("start", "latest", 8)])
def test_group_resumes_at_its_offsets_whatever_its_reset_policy(protocol, committed, reset, stored):
    config = f"{{group.protocol: {protocol}, auto.offset.reset: {reset}}}"
    clients = f"shop: {{{SHOP}, count: 4}}, w: {{{MEMBER}, starts: 3s, config: {config}}}"
    run = run_of("", CHECK, clients, overrides=(*STORED, f"w/committed={committed}"))
    assert sum(traced.node == "w" for traced in run.trace if isinstance(traced.event, RecordConsumed)) == stored + 4
    assert run.result.verdict == "as-expected"


@pytest.mark.thorough
def test_skip_of_a_new_group_names_the_key():
    run = run_of(CRASH, CHECK, f"shop: {{{SHOP}}}, w: {{{MEMBER}, {SHORT_SESSION}}}")
    assert run.result.checks[0].outcome == "violated"
    assert "`committed: end`" in repr(run.result)


@pytest.mark.thorough
def test_set_up_prevents_the_skip_and_is_no_cause_of_the_repeats():
    run = run_of(CRASH, CHECK, f"shop: {{{SHOP}}}, w: {{{MEMBER}, {SHORT_SESSION}, committed: end}}")
    assert run.result.verdict == "as-expected"
    assert "repeats records processed after the last commit" in repr(run.result)
    assert SET_UP not in repr(run.result)
    assert "`committed: end`" not in repr(run.result)


@pytest.mark.thorough
def test_reset_before_the_first_read_is_a_skip_that_does_not_name_the_key():
    clients = f"shop: {{{SHOP}}}, w: {{{MEMBER}, starts: 5s, committed: end}}"
    run = run_of("{at: 3s, reset-offsets: {group: g, topic: orders, to: latest}}", CHECK, clients)
    assert run.result.checks[0].outcome == "violated"
    assert "operator" in repr(run.result)
    assert "`committed: end`" not in repr(run.result)


@pytest.mark.thorough
def test_group_without_a_coordinator_names_the_replication_factor():
    unattainable = "cluster/config/offsets.topic.replication.factor=3"
    with pytest.raises(LabError) as raised:
        run_of(clients=f"w: {{{MEMBER}, committed: end}}", overrides=(unattainable,))
    assert "offsets.topic.replication.factor" in raised.value.remedy
