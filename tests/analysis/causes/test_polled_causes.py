"""Causes in a run whose brokers were only polled, as on Apache Kafka. A filtered simulated trace stands in for it."""

from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.scenario import make_plan, read_document, run_in
from fencepost.scenario.run.checks.guarantees import setting_of

SCENARIO = """
lab: v2
name: recreated
duration: 3s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {records: 3}}}
steps:
  - {id: delete, at: 1s, delete-topic: orders}
  - {id: create, at: 2s, create-topic: {topic: orders}}
"""
POLLED = ("PartitionMetadataApplied", "PartitionRoleChanged", "BatchAppended", "HighWatermarkAdvanced", "TopicDeleted")


def test_records_of_a_deleted_topic_are_explained_by_the_deletion():
    plan = make_plan(read_document(SCENARIO))
    trace = run_in("sim", plan, 1, "").trace
    checked = InvariantSet([], setting_of(plan))
    checked.on_events([one for one in trace if one.node not in ("b1", "c1") or one.event.kind in POLLED])
    checked.at_end(Evidence(trace[-1].time_us, read_back=True))
    assert {one.anomaly: one.cause for one in checked.summaries}["removed"] == "topic-deleted"
