"""A scenario can set a group's configs in a step, and the consumer configs of a transactional copy."""

from __future__ import annotations

import pytest

from fencepost.scenario import ScenarioError, make_plan, read_document, run_in_simulation

HEADER = """
lab: v2
name: settings
duration: 6s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1,
           share.coordinator.state.topic.num.partitions: 1}
  topics: {jobs: {replication-factor: 3}, copies: {replication-factor: 3}}
"""

LATE_WORKER = """
clients:
  shop: {produce: jobs, rate: 10/s, count: 10}
  w1: {consume: jobs, share-group: workers, starts: 2s}
steps:
  - {id: set, at: 1s, config: CHANGE}
"""


def run(text):
    return run_in_simulation(make_plan(read_document(HEADER + text)), 1, "").result


@pytest.mark.thorough
@pytest.mark.parametrize(("group", "consumed"), [("workers", 10), ("others", 0)])
def test_config_step_changes_only_the_group_that_it_names(group, consumed):
    change = f"{{group: {group}, set: {{share.auto.offset.reset: earliest}}}}"
    assert run(LATE_WORKER.replace("CHANGE", change)).consumed == consumed


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ("{group: workers, set: {retention.ms: 5}}", "unknown config 'retention.ms'"),
        ("{group: workers, set: {share.auto.offset.reset: first}}", "share.auto.offset.reset"),
        ("{group: workers, topic: jobs, set: {retention.ms: 5}}", "either a topic, a broker or a group"),
    ],
)
def test_invalid_group_config_step_is_rejected(change, problem):
    with pytest.raises(ScenarioError, match=problem):
        make_plan(read_document(HEADER + LATE_WORKER.replace("CHANGE", change)))


@pytest.mark.thorough
@pytest.mark.extended_except(r"\[(?!aiokafka)")
@pytest.mark.parametrize("library", ["java", "aiokafka"])
def test_late_copier_that_resets_to_latest_misses_earlier_records(library):
    result = run(f"""
clients:
  shop: {{produce: jobs, rate: 4/s}}
  t1: {{transact: jobs, to: copies, starts: 2s, library: {library}, config: {{auto.offset.reset: latest}}}}
expect:
  - {{id: once, finally: copied-exactly-once}}
""")
    stored = {one.topic: one.stored for one in result.records}
    assert 0 < stored["copies"] < stored["jobs"]
    assert result.checks[0].outcome == "violated"


@pytest.mark.thorough
def test_copier_that_reads_uncommitted_copies_aborted_records():
    result = run("""
clients:
  shop: {produce: jobs, rate: 4/s, transactional-id: shop, transaction: 1s, abort-every: 2}
  t1: {transact: jobs, to: copies, config: {isolation.level: read_uncommitted}}
""")
    stored = {one.topic: one.stored for one in result.records}
    assert stored["copies"] > stored["jobs"]
