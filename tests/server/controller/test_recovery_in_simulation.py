"""With the safeguards, whole clusters elect the right replica after all three have failed."""

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.scenario import make_plan, read_document, run_in

CLUSTER = """
lab: v2
name: recovery
duration: 14s
cluster:
  controllers: 1
  profile: fast
  config:
    fencepost.safeguards.enable: true
    log.initial.task.delay.ms: 0
    log.flush.start.offset.checkpoint.interval.ms: 500
  topics: {orders: {replicas: [[b1, b2, b3]]}}
expect:
  - {id: durable, finally: no-lost-acks}
  - {id: end, always: hw(orders-0) == 30, between: [first + 12s, first + 13s]}
steps:
  - {id: first, at: 300ms, produce: {topic: orders, count: 10}}
  - {id: second, at: 2500ms, produce: {topic: orders, count: 20}}
"""
OUTAGES = {
    "registration of the intact replica empties the ELR": (
        {"min.insync.replicas": 2},
        """
  - {id: stale, at: 1s, stop: b3}
  - {id: intact, at: 3s, kill: b2, for: 7s}
  - {id: empty, at: 5s, wipe: b1, for: 2s}
  - {id: late-report, at: 9s, slow: b2 -> controllers, latency: 5ms, for: 3s}
  - {id: back, at: 11s, start: b3}
""",
    ),
    "intact replica outside the ELR returns after the last leader": (
        {},
        """
  - {id: intact, at: 3s, kill: [b2, b3], for: 7s}
  - {id: empty, at: 5s, wipe: b1, for: 4s}
""",
    ),
    "only intact log is trimmed": (
        {},
        """
  - {id: stale, at: 1s, stop: b3, for: 7s}
  - {id: trim, at: 3s, delete-records: {partition: orders-0}}
  - {id: trimmed, at: 4s, power-off: b2, for: 4s}
  - {id: empty, at: 6s, wipe: b1, for: 2s}
""",
    ),
    "only intact log began at the end of a trimmed one": (
        {},
        """
  - {id: stale, at: 1s, stop: b3, for: 9s}
  - {id: behind, at: 1s, stop: b2, for: 3s}
  - {id: trim, at: 3s, delete-records: {partition: orders-0}}
  - {id: trimmed, at: 6s, kill: b2, for: 4s}
  - {id: empty, at: 8s, wipe: b1, for: 2s}
""",
    ),
    "running broker has lost the replica's directory": (
        {"log.dirs": "/d1,/d2", "metadata.log.dir": "/meta"},
        """
  - {id: disk, at: 2s, disk-error: b3, operations: [write], directory: /d1}
  - {id: crash, at: 5s, kill: [b1, b2], for: 2s}
""",
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", OUTAGES)
def test_log_continues_at_its_end(name):
    config, steps = OUTAGES[name]
    document = read_document(CLUSTER + steps)
    document["cluster"]["config"].update(config)
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


DEPOSED_LEADER = """
lab: v2
name: deposed-leader
duration: 9s
cluster: {controllers: 1, profile: fast, topics: {orders: {replicas: [[b1, b2]]}}}
steps:
  - {id: first, at: 100ms, produce: {topic: orders, count: 2}}
  - {id: apart, at: 500ms, partition: {one: [b1], other: [b2]}, for: 5s}
  - {id: epoch-0, at: 600ms, produce: {topic: orders, count: 3, acks: 1}}
  - {id: prefer-b2, at: 800ms, reassign: {partition: orders-0, to: [b2, b1]}}
  - {id: elect-b2, at: 900ms, elect: {preferred: orders-0}}
  - {id: epoch-1, at: 1s, produce: {topic: orders, count: 6, acks: 1}}
  - {id: b1-commits-epoch-0, at: 1500ms, kill: b2, for: 4s}
  - {id: crash, at: 4s, kill: b1, for: 2500ms}
expect:
  - {id: kept, always: hw(orders-0) == 5, between: [crash + 4s, crash + 4500ms]}
"""


@pytest.mark.thorough
@pytest.mark.parametrize("safeguards", [False, True])
def test_intact_last_leader_beats_deposed_leader_with_higher_epoch(safeguards):
    document = read_document(DEPOSED_LEADER)
    document["cluster"]["config"] = {"fencepost.safeguards.enable": safeguards}
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
@pytest.mark.parametrize("safeguards", [False, True])
def test_intact_last_leader_beats_deposed_leader_of_compacted_log(safeguards):
    document = read_document(DEPOSED_LEADER)
    writes = [step for step in document["steps"] if "produce" in step]
    document["steps"] = [step for step in document["steps"] if step not in writes]
    keyed = {"produce": "orders", "keys": ["a"], "rate": "100/s", "acks": 1}
    document["clients"] = {
        step["id"]: keyed | {"starts": step["at"], "count": step["produce"]["count"]} for step in writes
    }
    document["cluster"]["config"] = {"fencepost.safeguards.enable": safeguards, "log.cleaner.backoff.ms": 100}
    document["cluster"]["config"]["log.flush.interval.messages"] = 1  # only synced segments are compacted
    document["cluster"]["config"]["replica.fetch.wait.max.ms"] = 50  # so that b2 learns what is committed
    document["cluster"]["topics"]["orders"]["config"] = {"cleanup.policy": "compact", "segment.ms": 100}
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


CORRUPT_ELR_MEMBER = """
lab: v2
name: corrupt-elr-member
duration: 12s
cluster:
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2}
  topics: {orders: {replicas: [[b1, b2]]}}
clients:
  reader: {consume: orders, starts: 1500ms, config: {auto.offset.reset: earliest}}
steps:
  - {at: 100ms, produce: {topic: orders, count: 10}}
  - {at: 500ms, stop: b2, for: 3s}
  - {at: 1s, bit-rot: b1, files: ["orders-0/*.log"], for: 5s}
  - {at: 2s, partition: {one: [b1], other: [b2]}, for: 6s}
  - {at: 2500ms, pause: b1, for: 2500ms}
  - {at: 6500ms, stop: b2, for: 2s}
expect:
  - finally: no-lost-acks
"""
ELR_DISABLED = """
lab: v2
name: elr-disabled
duration: 9s
cluster:
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2}
  topics: {orders: {replicas: [[b1, b2]]}}
steps:
  - {at: 100ms, produce: {topic: orders, count: 10}}
  - {at: 500ms, stop: b2, for: 4s}
  - {at: 1s, wipe: b1, for: 5s}
  - {at: 3s, feature: {downgrade: eligible.leader.replicas.version, to: 0}}
expect:
  - finally: no-lost-acks
"""


@pytest.mark.thorough
@pytest.mark.parametrize("safeguards", [False, True])
@pytest.mark.parametrize("scenario", [CORRUPT_ELR_MEMBER, ELR_DISABLED], ids=["corrupt-elr-member", "elr-disabled"])
def test_safeguards_keep_what_kafka_keeps(scenario, safeguards):
    document = read_document(scenario)
    document["cluster"]["config"]["fencepost.safeguards.enable"] = safeguards
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
def test_kafka_permits_the_loss_if_one_registration_empties_the_elr_and_elects_the_last_leader():
    document = read_document(ELR_DISABLED)
    document["steps"][1:] = [{"at": "1s", "kill": "b2", "for": "6s"}, {"at": "3s", "wipe": "b1", "for": "2s"}]
    document["expect"] = [{"finally": "lost == 10"}]
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)


@pytest.mark.thorough
def test_election_before_a_commit_breaks_no_promise_when_the_only_copy_is_wiped_later():
    document = read_document(DEPOSED_LEADER.replace("kill: b1", "wipe: b1"))
    document["cluster"]["config"] = {"fencepost.safeguards.enable": True}
    document["expect"] = [{"finally": "lost == 3"}]
    result = run_in("sim", make_plan(document), 1, "").result
    assert result.verdict == "as-expected", terminal_text(result)
