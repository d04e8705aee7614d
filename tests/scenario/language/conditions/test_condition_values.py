"""Every value of the condition language changes only on the events that it declares."""

from __future__ import annotations

import pytest
import yaml

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.ids import TopicPartition
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.conditions.values import VALUES, VALUES_OF, Argument
from fencepost.scenario.library import FOLDER

SCENARIO = """
lab: v2
name: everything-changes
duration: 14s
cluster:
  brokers: 3
  controllers: 2
  voters: [c1]
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1, log.cleaner.backoff.ms: 500,
           log.retention.check.interval.ms: 500, log.dirs: "/disk1,/disk2"}
  topics:
    t: {replicas: [[b1, b2]], config: {unclean.leader.election.enable: true, retention.ms: 4000, segment.bytes: 1024}}
    u: {replicas: [[b3, b2]], config: {min.insync.replicas: 2}}
    v: {replicas: [[b3]], config: {cleanup.policy: compact, segment.bytes: 1024}}
clients:
  p1: {produce: t, rate: 4/s, acks: all}
  p2: {produce: v, rate: 3/s, keys: 4}
  t1: {transact: t, to: u, rate: 2/s}
  r1: {consume: t, group: g, config: {auto.offset.reset: earliest, auto.commit.interval.ms: 1000}}
steps:
  - {id: add, at: 1s, add-controller: c2}
  - {id: move, at: 2s, move-replica: {partition: t-0, broker: b1, to: /disk2}}
  - {id: follower, at: 4s, kill: b2, for: 5s}
  - {id: leader, at: 7s, pause: b1, for: 5s}
expect:
  - {id: produced, finally: acked > 0}
"""

PARTITIONS = [TopicPartition(topic, 0) for topic in "tuv"]
ARGUMENTS = {
    Argument.NONE: [()],
    Argument.PARTITION: [(partition,) for partition in PARTITIONS],
    Argument.KEY: [("g",), ("t1",)],
    Argument.RACK: [("a",)],
    Argument.CLIENT: [("p1",), ("t1",), ("r1",)],
    Argument.NODE: [("c1",)],
    Argument.REPLICA: [("b1", PARTITIONS[0]), ("b2", PARTITIONS[1])],
}


@pytest.mark.thorough
def test_values_change_only_on_their_declared_events() -> None:
    """`always` and `never` would miss a change on any other event."""
    plan = make_plan(yaml.safe_load(SCENARIO))
    trace = run_in_simulation(plan, 1, "", is_hashing=False).trace
    terms = [
        (value, arguments)
        for value in VALUES
        for arguments in ([("group:g",), ("txn:t1",)] if value.name == "coordinator" else ARGUMENTS[value.argument])
    ]
    state = ClusterState(plan.cluster.node_ids, ["b1", "b2", "b3"], ["c1", "c2"], plan.expansion.names)
    previous = [value.read(state, *arguments) for value, arguments in terms]
    changed, undeclared = set(), {}
    for traced in trace:
        reported = state.reports_itself("t1")
        state.apply(traced)
        # With its first output, a transactional client's own counts replace the brokers'. Nothing has really changed.
        is_handover = state.reports_itself("t1") != reported
        current = [value.read(state, *arguments) for value, arguments in terms]
        for (value, arguments), before, after in zip(terms, previous, current, strict=True):
            if before != after:
                changed.add(value.name)
                if traced.event.kind not in value.kinds and not is_handover:
                    undeclared[value.name, arguments, traced.event.kind] = (before, after)
        previous = current
    assert not undeclared, "\n".join(map(str, undeclared.items()))
    unchanged = {value.name for value in VALUES if value.kinds} - changed
    assert unchanged <= {"failed", "unknown", "overwritten-entries", "commit-lag"}  # that needs the clients' ledger


@pytest.mark.thorough
def test_overwritten_entries_change_only_on_their_declared_events() -> None:
    """The scenario above has too few voters to overwrite an entry."""
    (value,) = [value for value in VALUES if value.name == "overwritten-entries"]
    plan = make_plan(read_document((FOLDER / "lessons/47-log-repair.yaml").read_text()))
    state = ClusterState(plan.cluster.node_ids, ["b1"], ["c1", "c2", "c3"], plan.expansion.names)
    changed_on = set()
    for traced in run_in_simulation(plan, 1, "", is_hashing=False).trace:
        before = value.read(state)
        state.apply(traced)
        if value.read(state) != before:
            changed_on.add(traced.event.kind)
    assert changed_on and changed_on <= set(value.kinds)


def test_no_value_is_defined_twice() -> None:
    assert sum(map(len, VALUES_OF.values())) == len(VALUES)
