"""The counts of records that a group does not need name the config that excuses them."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough


def result_of(clients, *, topic=""):
    scenario = f"""
        lab: v2
        name: excused
        duration: 5s
        cluster:
          brokers: 1
          controllers: 1
          config: {{offsets.topic.num.partitions: 1, log.cleaner.backoff.ms: 500, log.retention.check.interval.ms: 500}}
          topics: {{t: {{partitions: 2, config: {{{topic}}}}}}}
        clients: {{{clients}}}"""
    return run_in_simulation(make_plan(read_document(scenario)), 1, "", is_hashing=False).result


def test_records_before_the_first_position_name_the_offset_reset():
    late = "late: {consume: t, group: late, library: librdkafka}"
    whole = "whole: {consume: t, group: whole, config: {auto.offset.reset: earliest}}"
    late_group, whole_group = result_of(f"p: {{produce: t, rate: 4/s}}, {late}, {whole}").groups
    assert str(late_group).endswith(" before its first position (auto.offset.reset=latest)")
    assert str(whole_group) == "whole: 20 processed"


@pytest.mark.parametrize(
    ("config", "label"),
    [
        ("cleanup.policy: compact", " removed (cleanup.policy=compact), "),
        ("retention.ms: 500", " removed, "),
    ],
)
def test_removed_records_name_the_policy_only_after_compaction(config, label):
    (topic,) = result_of("p: {produce: t, rate: 4/s, keys: 2}", topic=f"segment.ms: 1000, {config}").records
    assert label in str(topic)
