"""Queries that keep tallies of partitions agree with a full recomputation after every event."""

import pickle
from random import Random

import pytest
import yaml
from tests.analysis.outcomes.traced_partition import append, metadata, role, up

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.cluster.metrics.catalogue import METRICS
from fencepost.analysis.cluster.partition_tallies import PartitionTallies
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.cluster.updates.outdating import with_outdating
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import Traced
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.run.checks.guarantees import setting_of

SCENARIO = """
lab: v2
name: tallies
duration: 12s
cluster:
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics:
    orders: {partitions: 3, replication-factor: 3}
    copies: {partitions: 4, replication-factor: 2}
    doomed: {partitions: 1, replication-factor: 2}
clients:
  shop: {produce: orders, rate: 5/s}
  other: {produce: doomed, rate: 2/s}
  worker: {consume: orders, group: billing, config: {metadata.max.age.ms: 2000}}
  reader: {consume: doomed, group: audit, config: {metadata.max.age.ms: 2000}}
  copier: {transact: orders, to: copies, config: {metadata.max.age.ms: 2000}}
steps:
  - {at: 2s, kill: leader(orders-0), for: 3s}
  - {at: 3s, add-partitions: {topic: orders, total: 4}}
  - {at: 6s, delete-topic: doomed}
  - {at: 7s, create-topic: {topic: doomed, partitions: 2}}
  - {at: 7s, isolate: b2, for: 2s}
  - {at: 9s, stop: b3, for: 1s}
  - {at: 11s, pause: b1, for: 1s}
"""
GAUGES = ("UnderReplicatedPartitions", "UnderMinIsrPartitionCount", "LeaderCount", "MaxLag")
GAUGES += ("OfflinePartitionsCount", "PreferredReplicaImbalanceCount", "GlobalTopicCount", "topic-partitions")
SELECTIONS = {
    "UnderReplicated": {},
    "LogEndOffset": {"node": "b2", "topic": "orders"},
    "LastStableOffsetLag": {"topic": "copies"},
    "Size": {"topic": "orders", "partition": "1"},
    "lag": {"consumergroup": "billing"},
    "current-offset": {"topic": "doomed"},
    "partition-in-sync-replica": {},
    "partition-current-offset": {"topic": "orders"},
}


def answers(state):
    return {
        "led": state.all_partitions_led(),
        "electable": state.electable_partitions_led(),
        "isr-full": state.isr_full(),
        "in sync": state.in_sync_replicas(),
        "elected": state.all_leaders_elected(),
        "failed in ISR": frozenset(unnoticed.in_reported_isr(state)),
        "failed leaders": frozenset(unnoticed.as_any_leader(state)),
        **{group: state.group_lag(group) for group in ("billing", "audit", "copier")},
        **{name: frozenset(METRICS[name].read(state, state.now_us)) for name in GAUGES},
        **{name: METRICS[name].value(state, state.now_us, selection) for name, selection in SELECTIONS.items()},
        "consumers": tuple(map(state.consumer_lag, ("worker", "reader"))),
        "members": state.shared_lag("billing", {"worker"}),
        "fetchers": tuple(map(state.fetch_lag, state.observed.values())),
    }


def from_series(state, name):
    gauge, wanted = METRICS[name], SELECTIONS[name].items()
    series = gauge.read(state, state.now_us)
    values = [value for labels, value in series if wanted <= dict(zip(gauge.labels, labels, strict=True)).items()]
    return gauge.combine(values) if values else None


def recomputed(state):
    kept, state.tallies = state.tallies, PartitionTallies()
    full = answers(state)
    state.tallies = kept
    return full


@pytest.mark.extended
@pytest.mark.parametrize(
    ("seed", "share_applied", "share_read"),
    [(1, 1, 0.2), (2, 0.9, 0.1), pytest.param(1, 1, 1, marks=pytest.mark.soak)],
)
def test_tallies_equal_a_full_recomputation(seed, share_applied, share_read):
    plan = make_plan(yaml.safe_load(SCENARIO))
    trace, setting = run_in_simulation(plan, seed, "", is_hashing=False).trace, setting_of(plan)
    random, state, seen = Random(seed), ClusterState(setting=setting), []
    model, applied_kinds = TraceModel(state), state.handlers.keys()
    apply = model.apply if share_applied == 1 else state.apply  # the ledger needs every event
    for traced in trace:
        if random.random() < share_applied:
            apply(traced)
        if traced.event.kind in applied_kinds and random.random() < share_read:
            seen.append(answers(state))
            assert seen[-1] == recomputed(state), traced
            assert (seen[-1]["billing"] or 0) == sum(state.group_lags("billing").values())
            assert all(seen[-1][name] == from_series(state, name) for name in SELECTIONS), traced
    unchanged = [name for name in seen[0] if len({one[name] for one in seen}) == 1]
    assert unchanged == ([] if share_applied == 1 else ["consumers", "members"])


@pytest.fixture
def state():
    state = ClusterState()
    for node, event in (up("b1"), metadata("b1", 1, 0, at=1), role("b1", "leader", 0, 0)):
        state.apply(Traced(0, node, event))
    state.partition("other", 0)
    return state


def partitions_read(state):
    read = []
    state.tallies.count("test", read.append, state.partitions)
    return read


def test_event_about_a_partition_outdates_only_that_one(state):
    assert len(partitions_read(state)) == 2
    state.apply(Traced(1, *append("b1", "leader", 0, 9)))
    assert partitions_read(state) == [TopicPartition("orders", 0)]
    assert partitions_read(state) == []


def test_unknown_event_outdates_everything_even_if_it_names_a_partition(state):
    partitions_read(state)
    node, event = append("b1", "leader", 0, 9)
    with_outdating("new-kind", lambda *_: None)(state, Traced(1, node, event), event)
    assert len(partitions_read(state)) == 2


def test_state_with_tallies_can_be_pickled(state):
    expected = answers(state)
    assert answers(pickle.loads(pickle.dumps(state))) == expected
