"""Each failure that Kafka has too is exempt by its own pattern, and the same symptom of a broker's bug is not."""

from __future__ import annotations

from pathlib import Path

import pytest
from tests.mutants.compaction_mutants import keep_the_older_of_two_values
from tests.mutants.coordinator_mutants import never_finish_loading
from tests.search import stuck_clients
from tests.search.exemptions import exempting_known_patterns
from tests.search.stuck_clients import PATTERNS

from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

CLUSTER = """
lab: v2
name: stuck
duration: 7s
cluster:
  brokers: 1
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, auto.create.topics.enable: false}
  topics: {orders: {partitions: 1}}
"""

STORIES = {
    stuck_clients.needs_a_disabled_transaction_version: """
clients: {stuck: {produce: orders, rate: 4/s, transactional-id: shop, transaction: 1s}}
steps: [{at: 2500ms, feature: {downgrade: transaction.version, to: 0}}]
""",
    stuck_clients.retries_an_overtaken_batch: """
clients: {stuck: {produce: orders, rate: 20/s, count: 40, starts: 1s}}
overtime: false
steps:
  - {at: 0s, slow: b1 -> stuck, latency: 200ms}
  - {at: 0s, fail: b1, apis: [Produce], error: NOT_LEADER_OR_FOLLOWER, count: 1}
""",
    stuck_clients.awaits_a_lost_join: """
clients: {stuck: {consume: orders, group: g1}}
steps:
  - {id: joining, when: group-state(g1) == PreparingRebalance}
  - {after: joining + 100ms, power-off: b1, for: 1s}
""",
    stuck_clients.awaits_an_epoch_of_a_deleted_topic: """
clients:
  p1: {produce: orders, rate: 5/s}
  stuck: {consume: orders, group: g1, starts: 2s, config: {auto.offset.reset: earliest}}
steps:
  - {at: 0s, restart: b1}
  - {at: 3900ms, hold: stuck -> b1, apis: [Fetch, Metadata], for: 1s}
  - {at: 4s, delete-topic: {topic: orders}}
  - {at: 4100ms, create-topic: {topic: orders}}
  - {at: 4200ms, restart: stuck}
""",
}


def run_of(story: str, cluster: str = CLUSTER):
    return run_in_simulation(make_plan(read_document(cluster + story)), 1, "")


@pytest.mark.extended_except(r"\[(?!needs_a_disabled|awaits_an_epoch)")
@pytest.mark.parametrize("pattern", PATTERNS)
def test_known_pattern_is_exempt(pattern) -> None:
    run = run_of(STORIES[pattern])
    assert run.result.verdict == "different"
    assert [shows for shows in PATTERNS if shows("stuck", run.trace)] == [pattern]
    assert exempting_known_patterns(run).verdict == "as-expected"


def test_power_loss_does_not_exempt_a_coordinator_that_never_loads(monkeypatch) -> None:
    never_finish_loading(monkeypatch)
    run = run_of("clients: {stuck: {consume: orders, group: g1}}\nsteps: [{at: 2s, power-off: b1, for: 1s}]")
    assert exempting_known_patterns(run).verdict == "different"


ELR_DISABLED = """
lab: v2
name: elr-disabled
duration: 7s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {replicas: [[b1]]}}
clients: {stuck: {consume: orders, group: g1}, p1: {produce: orders, rate: 1/s}}
steps:
  - {at: 1s, kill: b1, for: 4s}
  - {at: 3s, feature: {downgrade: eligible.leader.replicas.version, to: 0}}
"""


@pytest.mark.extended
def test_partition_whose_elr_was_dropped_while_it_was_offline_is_exempt() -> None:
    run = run_of("  - {at: 1s, kill: b2, for: 3s}", ELR_DISABLED)  # unfencing b2 first empties the ELR
    assert run.result.verdict == "different"
    assert exempting_known_patterns(run).verdict == "as-expected"  # although its records cannot be read back


@pytest.mark.extended
def test_disabling_elr_exempts_nothing_if_the_partition_got_a_leader(monkeypatch) -> None:
    never_finish_loading(monkeypatch)
    assert exempting_known_patterns(run_of("", ELR_DISABLED)).verdict == "different"


DELETED_KEY = """
lab: v2
name: deleted-key
duration: 6s
cluster:
  controllers: 1
  profile: fast
  config: {log.cleaner.backoff.ms: 300, log.roll.ms: 300, log.cleaner.min.cleanable.ratio: "0.01"}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {cleanup.policy: compact, delete.retention.ms: 500}}}
clients:
  writer: {produce: orders, keys: [tea], count: 1}
  deleter: {produce: orders, keys: [tea], values: [null], count: 1, starts: 1500ms}
  other: {produce: orders, keys: [milk], rate: 5/s}
expect: [{id: compaction-keeps-the-latest, finally: compaction-keeps-the-latest}]
"""


def test_follower_that_missed_an_expired_tombstone_is_exempt() -> None:
    run = run_of("steps: [{at: 1s, stop: b3}]", DELETED_KEY)
    assert (run.result.verdict, exempting_known_patterns(run).verdict) == ("different", "as-expected")


def test_transaction_that_a_coordinator_loaded_before_its_commit_is_exempt() -> None:
    text = (Path(__file__).parents[1] / "parity/coordinators/reloaded-transaction-is-forgotten.yaml").read_text()
    run = run_of("", text.replace("id: once", "id: copied-exactly-once").replace(", verdict: violated", ""))
    assert (run.result.verdict, exempting_known_patterns(run).verdict) == ("different", "as-expected")


def test_wrong_compaction_is_not_exempt(monkeypatch) -> None:
    keep_the_older_of_two_values(monkeypatch)
    checks = exempting_known_patterns(run_of("", DELETED_KEY)).checks
    assert not next(check for check in checks if check.id == "compaction-keeps-the-latest").is_as_expected


LAST_ELIGIBLE_REPLICA = """
lab: v2
name: last-eligible-replica
duration: 9s
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  topics: {orders: {replicas: [[b1, b2]], config: {min.insync.replicas: 2}}}
clients: {p1: {produce: orders, rate: 10/s, count: 5}}
expect: [{id: no-lost-acks, always: no-lost-acks}]
steps:
  - {at: 1s, stop: b2}
  - {at: 2s, power-off: b1, for: 4s}
  - {at: 2s, drop: b2 -> c1, apis: [RegisterBroker], for: 3s}
  - {at: 3s, start: b2}
"""


@pytest.mark.parametrize(("verb", "verdict"), [("stop", "as-expected"), ("kill", "different")])
def test_loss_is_exempt_only_if_the_eligible_replica_was_stopped_during_startup(verb, verdict) -> None:
    run = run_of(f"  - {{at: 4s, {verb}: b2, for: 2s}}", LAST_ELIGIBLE_REPLICA)
    assert run.result.lost > 0
    assert exempting_known_patterns(run).verdict == verdict


@pytest.mark.extended
def test_copier_whose_commit_cannot_be_completed_at_transaction_version_0_is_exempt() -> None:
    story = """
clients: {p1: {produce: orders, rate: 4/s}, stuck: {transact: orders, to: copies, starts: 1s}}
expect: [{id: copied-exactly-once, finally: copied-exactly-once}]
overtime: false
steps:
  - {at: 0s, hold: b1 -> b2, apis: [WriteTxnMarkers], for: 4s}
  - {id: ending, when: txn-state(stuck) == PrepareCommit}
  - {after: ending, feature: {downgrade: transaction.version, to: 0}}
  - {after: ending + 500ms, kill: stuck, for: 100ms}
"""
    cluster = CLUSTER.replace("brokers: 1", "brokers: 2").replace(
        "topics: {", "topics: {__transaction_state: {replicas: [[b1]]}, copies: {replicas: [[b2]]}, "
    )
    run = run_of(story, cluster.replace("config: {", "config: {transaction.state.log.num.partitions: 1, "))
    assert not any(one.event.error == "UNSUPPORTED_VERSION" for one in select(run.trace, RequestFailed))
    assert (run.result.verdict, exempting_known_patterns(run).verdict) == ("different", "as-expected")
