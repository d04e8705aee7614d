"""The simulator agrees with each recorded run of Apache Kafka, and the comparison notices planted differences."""

import pytest
from tests.parity.schedules import fixtures
from tests.parity.schedules.replay import closest_run

from fencepost.scenario.language.document import patched


@pytest.mark.parametrize("name", fixtures.recorded_names())
def test_simulator_agrees_with_kafka(name):
    differences, _ = closest_run(fixtures.load(name))
    assert differences == []


@pytest.mark.parametrize(
    ("patch", "expected"),
    [
        ({"config": {"broker.session.timeout.ms": 9000}}, "only Kafka has"),
        ({"topics": {"orders": {"replicas": [["b1", "b3", "b2"]]}}}, "leaders are"),
        ({"topics": {"orders": {"config": {"min.insync.replicas": 3}}}}, "NotEnoughReplicasException"),
    ],
)
def test_planted_difference_is_found(patch, expected):
    fixture = patched(fixtures.load("generated-002"), {"scenario": {"cluster": patch}})
    differences, _ = closest_run(fixture, attempts=2)
    assert any(expected in difference for difference in differences)
