"""Each improvement on Apache Kafka acts only with the safeguards."""

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.log_dirs import ReplicaPlaced
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, read_document, run_in

both_ways = pytest.mark.parametrize("safeguards", [False, True])


def run(text, safeguards=False):
    document = {"lab": "v2", "name": "safeguards", **read_document(text)}
    config = {"fencepost.safeguards.enable": safeguards, **document["cluster"].get("config", {})}
    document["cluster"] = {"brokers": 2, "controllers": 1, **document["cluster"], "config": config}
    return run_in("sim", make_plan(document), 1, "")


AS_ON_KAFKA = {
    "distant follower limits a producer": """
duration: 4s
cluster: {topics: {far: {replicas: [[b1, b2]]}}}
clients: {p1: {produce: far, rate: 25/s, count: 50, starts: 1500ms, size: 10KB}}
steps: [{id: distance, at: 1s, slow: b2 -> b1, latency: 35ms, direction: both}]
expect: [{id: as-on-kafka, finally: "latency(p1, max) > 1s"}]
""",
    "new leader waits for the fetch in flight": """
duration: 9s
cluster:
  config: {replica.fetch.wait.max.ms: 10000}
  topics: {idle: {replicas: [[b2, b1]]}, moved: {replicas: [[b1, b2]]}}
clients: {p1: {produce: moved, rate: 1/s, starts: 2s}}
steps:
  - {id: order, at: 1s, reassign: {partition: moved-0, to: [b2, b1]}}
  - {id: elect, at: 3s, elect: {preferred: moved-0}}
expect: [{id: as-on-kafka, finally: "latency(p1, max) > 4s"}]
""",
    "disabling ELR strands an offline partition": """
duration: 20s
cluster: {brokers: 3, topics: {solo: {replicas: [[b2]]}}}
steps:
  - {id: stop, at: 1s, stop: [b2, b3]}
  - {id: elr-off, at: 4s, feature: {downgrade: eligible.leader.replicas.version, to: 0}}
  - {id: other, at: 14s, start: b3}
  - {id: owner, at: 15s, start: b2}
  - {id: rescue, at: 19s, elect: {unclean: solo-0}, optional: true}
expect: [{id: as-on-kafka, always: leader(solo-0) == none, within: 3s, of: owner}]
""",
    "enabling ELR strands an offline partition": """
duration: 8s
cluster: {profile: fast, features: {eligible.leader.replicas.version: 0}, topics: {solo: {replicas: [[b2]]}}}
steps:
  - {id: crash, at: 1s, kill: b2}
  - {id: elr-on, at: 3s, feature: {upgrade: eligible.leader.replicas.version, to: 1}}
  - {id: owner, at: 4s, start: b2}
  - {id: rescue, at: 7s, elect: {unclean: solo-0}, optional: true}
expect: [{id: as-on-kafka, always: leader(solo-0) == none, within: 2s, of: owner}]
""",
    "moves on one thread take turns": """
duration: 12s
cluster:
  brokers: 1
  config: {log.dirs: "/d1,/d2", replica.fetch.max.bytes: 1000, replica.alter.log.dirs.io.max.bytes.per.second: 30000}
  topics: {aa: {replicas: [[b1]], records: 40, record-size: 10KB}, cc: {replicas: [[b1]], records: 1}}
steps:
  - {id: large, at: 1s, move-replica: {partition: aa-0, to: /d2}}
  - {id: small, at: 2500ms, move-replica: {partition: cc-0, to: /d1}}
expect: [{id: as-on-kafka, always: moving(cc-0).size == 1, between: [small + 1s, small + 8s]}]
""",
    "moved replica is not synced": """
duration: 55s
cluster: {brokers: 1, config: {log.dirs: "/d1,/d2"}, topics: {aa: {replicas: [[b1]]}}}
clients: {p1: {produce: aa, rate: 10/s, count: 20}}
steps:
  - {id: move, at: 50s, move-replica: {partition: aa-0, to: /d2}}
  - {id: outage, at: 52s, power-off: b1}
expect: [{id: as-on-kafka, finally: lost > 0}]
""",
}


@pytest.mark.thorough
@both_ways
@pytest.mark.parametrize("name", AS_ON_KAFKA)
def test_outcome_is_kafkas_unless_safeguarded(name, safeguards):
    result = run(AS_ON_KAFKA[name], safeguards).result
    failed = [check.id for check in result.checks if check.outcome != "holds"]
    assert failed == (["as-on-kafka"] if safeguards else []), terminal_text(result)


TRANSACTIONS = """
duration: 4s
cluster: {brokers: 1, config: {transaction.state.log.num.partitions: 1}, topics: {orders: {replicas: [[b1]]}}}
clients: {p1: {produce: orders, rate: 2/s, transactional-id: shop, transaction: 1s}}
"""


@pytest.mark.thorough
@both_ways
def test_first_lookups_get_retriable_errors_unless_safeguarded(safeguards):
    errors = {one.event.error for one in select(run(TRANSACTIONS, safeguards).trace, RequestFailed)}
    assert errors == (set() if safeguards else {"COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"})


@pytest.mark.thorough
@pytest.mark.parametrize(("level", "safeguards", "stops"), [(0, False, True), (0, True, False), (1, False, False)])
def test_producer_stops_at_transaction_version_0_unless_safeguarded(level, safeguards, stops):
    step = f"steps: [{{id: down, at: 2s, feature: {{downgrade: transaction.version, to: {level}}}}}]"
    finished = run(TRANSACTIONS + step, safeguards)
    errors = {one.event.error for one in select(finished.trace, RequestFailed)}
    assert ("UNSUPPORTED_VERSION" in errors, finished.result.acked < 6) == (stops, stops)


@pytest.mark.thorough
@pytest.mark.parametrize(("at", "warns"), [("500ms", False), ("2s", True)])
def test_result_warns_of_a_crash_during_a_move(at, warns):
    text = AS_ON_KAFKA["moves on one thread take turns"].partition("  - {id: small")[0]
    result = run(f"{text}  - {{id: crash, at: {at}, kill: b1}}").result
    assert any("during a move" in one for one in result.warnings) == warns


def test_leaders_are_spread_over_the_log_directories():
    topics = "{orders: {replicas: [[b1, b2], [b2, b1], [b1, b2], [b2, b1]]}}"
    trace = run(f"duration: 1s\ncluster: {{config: {{log.dirs: '/d1,/d2'}}, topics: {topics}}}").trace
    placed = {one.event.partition: one.event.directory for one in select(trace, ReplicaPlaced) if one.node == "b1"}
    assert {placed[0], placed[2]} == {"/d1", "/d2"}


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["drop: brokers -> p1", "hold: brokers -> p1", "slow: brokers -> p1, latency: 5s"])
def test_delayed_responses_end_with_the_broker_and_their_retries_are_stored_again(fault):
    text = f"""
duration: 12s
cluster: {{profile: fast, topics: {{orders: {{replicas: [[b1, b2]]}}}}}}
clients: {{p1: {{produce: orders, rate: 5/s, count: 20}}}}
steps:
  - {{id: late, when: acked(p1) >= 10, {fault}, for: 5s}}
  - {{id: crash, after: late + 3s, kill: brokers, for: 3s}}
"""
    assert run(text).result.duplicates == 5


@pytest.mark.thorough
@pytest.mark.parametrize(("stated", "replicas"), [("", 3), (", offsets.topic.replication.factor: 1", 1)])
def test_internal_topic_gets_replicas_on_later_brokers_unless_its_factor_is_stated(stated, replicas):
    text = f"""
duration: 10s
cluster: {{brokers: 1, topics: {{orders: {{replicas: [[b1]]}}}}, config: {{offsets.topic.num.partitions: 1{stated}}}}}
clients: {{p1: {{produce: orders, rate: 2/s}}, r1: {{consume: orders, group: shop}}}}
steps: [{{id: grow, at: 5s, add-broker: [b2, b3, b4]}}]
expect: [{{id: replicated, finally: "isr(__consumer_offsets-0).size == {replicas}"}}]
"""
    result = run(text, safeguards=True).result
    assert [check.outcome for check in result.checks if check.id == "replicated"] == ["holds"], terminal_text(result)
