"""A recreated topic raises no false alarm, and the old topic excuses nothing in the new one."""

import pytest
from tests.analysis.invariants import recreated_runs
from tests.analysis.invariants.generated_runs import outcome_of

from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.checks.guarantees import setting_of

pytestmark = pytest.mark.thorough

LATE_BROKERS = """
lab: v2
name: late-brokers
duration: 7s
cluster:
  brokers: 3
  controllers: 1
  config: {auto.create.topics.enable: false, log.cleanup.policy: compact, log.roll.ms: 300, log.cleaner.backoff.ms: 300}
  network: {latency: 20ms}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  p1: {produce: orders, rate: 10/s, keys: 3}
  r1: {consume: orders, config: {auto.offset.reset: earliest}}
steps:
  - {id: late, at: 3s, slow: controllers -> brokers, apis: [FollowMetadata], latency: 800ms}
  - {id: delete, at: 4s, delete-topic: orders}
  - {id: create, at: 4200ms, create-topic: {topic: orders, replicas: [[LEADER, b2]]}}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: latest, finally: compaction-keeps-the-latest}
"""


@pytest.fixture(scope="module", params=["b1", "b3"])
def plan(request):
    return make_plan(read_document(LATE_BROKERS.replace("LEADER", request.param)))


@pytest.fixture(scope="module")
def run(plan):
    return run_in_simulation(plan, 1, "")


def test_late_brokers_cause_no_alarm_and_no_lasting_outage(run):
    (topic,) = run.result.topics
    assert run.result.verdict == "as-expected"
    assert [anomaly.name for anomaly in run.result.anomalies] == ["removed"]
    assert not topic.unwritable_until_healed
    assert topic.unwritable_s < 1.5


@pytest.mark.parametrize("name", ["no-lost-acks", "compaction-keeps-the-latest"])
def test_higher_offsets_of_the_old_topic_do_not_supersede_a_lost_record(plan, run, name):
    reads = [traced.event for traced in run.trace if isinstance(traced.event, RecordConsumed)]
    *_, last = (read for read in reads if read.final and read.value.startswith("p1"))
    assert last.offset + 3 < max(read.offset for read in reads)
    checker = InvariantSet([INVARIANTS[name]()], setting_of(plan))
    checker.on_events([traced for traced in run.trace if traced.event != last])
    checker.at_end(Evidence(run.trace[-1].time_us, read_back=True))
    assert [violation.value for violation in checker.by_name[name].violations] == [last.value]


def test_reused_offsets_are_inconclusive_if_brokers_are_only_polled(plan, run):
    polled = ("PartitionMetadataApplied", "TopicDeleted", "PartitionRoleChanged")
    trace = [traced for traced in run.trace if traced.node[0] not in "bc" or traced.event.kind in polled]
    names = "single-value-per-offset", "per-partition-order", "no-lost-acks", "aborted-never-read"
    checker = InvariantSet([INVARIANTS[name]() for name in names], setting_of(plan))
    checker.on_events(trace)
    checker.at_end(Evidence(trace[-1].time_us, read_back=True))
    found = [(len(one.violations), bool(one.inconclusive)) for one in checker.by_name.values()]
    assert found == [(0, True), (0, True), (0, True), (0, False)]


def test_reads_from_a_late_broker_do_not_end_the_waits_of_the_new_topics_records():
    document = read_document(LATE_BROKERS.replace("LEADER", "b1"))
    document["steps"][0] = {"id": "late", "at": "3s", "hold": "controllers -> b3", "apis": ["FollowMetadata"]}
    document["steps"].append({"id": "avoid", "at": "3s", "drop": "p2 -> b3"})
    document["clients"]["p2"] = {"produce": "orders", "rate": "2/s", "starts": "4600ms"}
    document["cluster"]["topics"]["orders"] = {"replicas": [["b3"]]}
    document["cluster"]["config"]["log.cleanup.policy"] = "delete"
    delays = {delay.name: delay.longest_s for delay in run_in_simulation(make_plan(document), 1, "").result.delays}
    assert delays["r1"] > 1.5


def test_transaction_can_have_one_offset_in_the_old_topic_and_in_the_new_one():
    document = read_document(LATE_BROKERS.replace("LEADER", "b1"))
    del document["steps"][0], document["expect"][1]
    document["cluster"]["features"] = {"transaction.version": 1}
    document["cluster"]["config"] |= {"log.cleanup.policy": "delete", "transaction.state.log.num.partitions": 1}
    document["clients"] = {"p1": {"produce": "orders", "rate": "4/s", "transactional-id": "shop", "transaction": "5s"}}
    run = run_in_simulation(make_plan(document), 1, "")
    acks = [traced for traced in run.trace if isinstance(traced.event, RecordAcknowledged)]
    in_old_topic, in_new_topic = (traced for traced in acks if traced.event.offset == 0)
    assert in_old_topic.time_us == in_new_topic.time_us
    assert run.result.verdict == "as-expected"
    assert [anomaly.name for anomaly in run.result.anomalies] == ["removed"]


def test_reading_the_new_topic_is_no_return_to_a_trimmed_record_of_the_old_one():
    document = read_document(LATE_BROKERS.replace("LEADER", "b1"))
    document["cluster"] |= {"profile": "fast", "network": {}}
    document["cluster"]["config"] |= {"log.cleanup.policy": "delete", "offsets.topic.num.partitions": 1}
    document["clients"]["r1"] |= {"group": "g", "commit": "after", "work": "100ms"}
    document["clients"]["r1"]["config"] |= {"session.timeout.ms": 600, "heartbeat.interval.ms": 200}
    document["steps"][:1] = [
        {"id": "kill", "at": "1s", "kill": "r1", "for": "1s"},
        {"id": "trim", "at": "1500ms", "delete-records": {"partition": "orders-0"}},
    ]
    del document["expect"][1]
    result = run_in_simulation(make_plan(document), 1, "").result
    assert result.verdict == "as-expected"
    assert "group-skip" in [anomaly.name for anomaly in result.anomalies]


def test_rejection_by_a_broker_that_does_not_know_the_new_topic_names_that_topic():
    document = read_document(LATE_BROKERS.replace("LEADER", "b1"))
    document["steps"][0] = {"id": "late", "at": "3s", "hold": "controllers -> b1", "apis": ["FollowMetadata"]}
    document["steps"].append({"id": "avoid", "at": "3s", "drop": "p2 -> b1", "apis": ["Metadata"], "optional": True})
    document["clients"] = {"p2": {"produce": "orders", "rate": "10/s", "keys": 3, "starts": "4600ms", "acks": 1}}
    plan = make_plan(document)
    checker = InvariantSet([], setting_of(plan))
    checker.on_events(run_in_simulation(plan, 1, "").trace)
    rejected = [rejection.event for rejection in checker.ledger.writes.rejections]
    assert {event.topic for event in rejected if event.error == "UNKNOWN_TOPIC_ID"} == {"orders"}


def test_weakest_setting_covers_the_new_topic(plan):
    assert setting_of(plan).topic("orders").replication_factor == 2


@pytest.mark.extended_except(r"\[[13]\]")
@pytest.mark.soak_except(r"\[[0-5]\]")
@pytest.mark.parametrize("seed", range(200))
def test_generated_run_has_no_alarm_and_planted_anomalies_are_found(seed):
    outcome = outcome_of(seed, recreated_runs.scenario)
    assert (outcome.alarms, outcome.missed) == ([], [])
