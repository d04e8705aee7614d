"""Workloads in share groups and KIP-848 groups: their scenario keys, and what they do with records."""

from collections import Counter

import pytest

from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation, try_document
from fencepost.scenario.explore.trial import missing_evidence

SCENARIO = """
lab: v2
name: shared
duration: 4s
cluster:
  controllers: 1
  profile: fast
  config:
    group.share.auto.offset.reset: earliest
    group.share.delivery.count.limit: 3
    offsets.topic.num.partitions: 1
    share.coordinator.state.topic.num.partitions: 1
  topics: {jobs: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: jobs, rate: 20/s, count: 10, poison: [4]}
  w1: {consume: jobs, KEYS}
"""


def plan_with(keys, expect=""):
    return make_plan(read_document(SCENARIO.replace("KEYS", keys) + expect))


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!on-poison: (reject, reject|release-))")
@pytest.mark.parametrize(
    ("keys", "decisions"),
    [
        ("on-poison: skip", {"accept": 10}),
        ("on-poison: reject, commit: after", {"accept": 9, "reject": 1}),
        ("on-poison: release", {"accept": 9, "release": 3}),
        ("on-poison: release, release: 100%", {"release": 30}),
        ("on-poison: reject, reject: 100%", {"reject": 10}),
    ],
)
def test_share_member_acknowledges_as_configured_up_to_the_delivery_limit(keys, decisions):
    expect = "expect: [{id: all, finally: share-no-record-skipped}, {id: count, never: consumed(w1) > 10}]"
    run = run_in_simulation(plan_with(f"share-group: s, {keys}", expect), 1, "")
    events = [traced.event for traced in run.trace if isinstance(traced.event, ShareRecordProcessed)]
    assert Counter(event.acknowledgement for event in events) == decisions
    assert run.result.verdict == "as-expected"


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ("share-group: s, group: g", "leave group and partition out"),
        ("share-group: s, library: aiokafka", "share-group needs library: java"),
        ("share-group: s, commit: before", "acknowledges records after its work"),
        ("share-group: s, release: 60%, reject: 60%", "add up to more than 100%"),
        ("share-group: s, reject: 1%, config: {share.acknowledgement.mode: implicit}", "accepts every record"),
        ("share-group: s, config: {auto.offset.reset: earliest}", "put group.share.auto.offset.reset in cluster"),
        ("share-group: s, config: {enable.auto.commit: true}", "not a config of this client"),
        ("group: g, release: 10%", "release is for a consumer in a share group"),
        ("group: g, on-poison: reject", "needs a share group"),
        ("group: g, config: {group.protocol: consumer, session.timeout.ms: 9000}", "the broker sets this"),
        ("config: {auto.offset.reset: 'by_duration:1h'}", "write an ISO 8601 duration"),
    ],
)
def test_contradictory_keys_are_rejected(keys, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_with(keys)


@pytest.mark.parametrize(
    ("keys", "auto_commit", "reset"),
    [("group: g", "True", "latest"), ("group: g, commit: after", "False", "latest"), ("starts: 1s", "False", "latest")],
)
def test_consumer_has_java_defaults_unless_it_commits_manually(keys, auto_commit, reset):
    properties = plan_with(keys).clients["w1"].consumer_properties
    assert (properties["enable.auto.commit"], properties["auto.offset.reset"]) == (auto_commit, reset)


@pytest.mark.thorough
def test_exploration_counts_the_deliveries_of_a_share_consumer_as_evidence():
    trial = try_document(read_document(SCENARIO.replace("KEYS", "share-group: s, on-poison: skip")), 1, "")
    assert (trial.records["w1"], missing_evidence([trial])) == (10, "")


@pytest.mark.thorough
def test_safeguards_do_not_restart_a_group_on_a_leader_that_missed_the_topics_deletion():
    steps = """
steps:
  - {at: 1s, reassign: {partition: jobs-0, to: [b1]}}
  - {at: 1s, reassign: {partition: __share_group_state-0, to: [b2]}}
  - {at: 2s, hold: c1 -> b1, apis: [FollowMetadata], for: 800ms}
  - {at: 2100ms, delete-topic: {topic: jobs}}
expect: [{finally: share-acknowledgements-kept}]
"""
    document = read_document(SCENARIO.replace("KEYS", "share-group: s") + steps)
    document["cluster"]["config"]["fencepost.safeguards.enable"] = True
    document["clients"]["p1"] = {"produce": "jobs", "rate": "20/s"}
    assert try_document(document, 1, "").failure is None
