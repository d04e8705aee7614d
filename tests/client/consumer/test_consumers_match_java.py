"""Our consumers in the simulator behave as Kafka's did on processes. consumer_schedules.py updates the recordings."""

import pytest
from consumer_drivers import ModelConsumers
from consumer_schedules import RECORDED, SCHEDULES, transcript


@pytest.mark.parametrize("name", SCHEDULES)
def test_simulated_consumer_matches_recorded_java_consumer(name):
    assert transcript(name, ModelConsumers(), "sim") == (RECORDED / f"{name}.txt").read_text()
