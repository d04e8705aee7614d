"""Each group processes the same records in the simulator as in a recorded run of Apache Kafka."""

import pytest
from tests.parity.schedules import fixtures
from tests.parity.schedules.group_cases import copies_of, generate_group_cases, only_cases
from tests.parity.schedules.replay import unreproduced_groups

from fencepost.scenario.language.document import patched
from fencepost.scenario.run.phases import runner

UNREPRODUCED = {
    "groups-failovers-by-reading": ["one-share-member-restarts-below-min-isr"],
    "groups-leaders-by-reading": ["unstable"],
}
"""They depend on how long Kafka took for a failover, and for a producer's start. See the package's docstring."""

PADDED_WITH_DOTS = "groups-replicas-by-reading"
"""Kafka compressed values that were padded only with dots, so the simulator must too. A new recording would not."""


@pytest.mark.thorough
@pytest.mark.extended_except("groups-(lost-offsets-|shares-)?by-reading")
@pytest.mark.parametrize("name", fixtures.recorded_names(fixtures.WITH_GROUPS))
def test_groups_process_the_same_records_as_on_kafka(name, monkeypatch):
    if name == PADDED_WITH_DOTS:
        monkeypatch.setattr(runner, "may_compress", lambda *_: False)
    assert unreproduced_groups(fixtures.load(name), ignored=UNREPRODUCED.get(name, ())) == {}


@pytest.mark.parametrize(("name", "group"), [("groups-001", "share-3"), ("groups-003", "share-18")])
def test_share_group_under_a_quota_is_a_race_on_kafka(name, group):
    copies = fixtures.load(f"{name}-{group}")
    assert copies["scenario"] == copies_of(fixtures.load(name)["scenario"], group, len(copies["outcome"]["groups"]))
    outcomes = {outcome for by_producer in copies["outcome"]["groups"].values() for outcome in by_producer.values()}
    assert len(outcomes) > 1


def test_generator_still_produces_the_recorded_schedule():
    assert generate_group_cases(1) == fixtures.load("groups-001")["scenario"]


@pytest.mark.thorough
def test_first_assignment_that_is_too_quick_is_found():
    fixture = fixtures.load("groups-002")
    fixture["scenario"] = only_cases(fixture["scenario"], ["share-8"])
    fixture = patched(fixture, {"scenario": {"cluster": {"config": {"fencepost.safeguards.enable": True}}}})
    others = fixture["outcome"]["groups"].keys() - {"share-8"}
    assert list(unreproduced_groups(fixture, attempts=1, ignored=others)) == ["share-8"]
