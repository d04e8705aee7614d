"""Our client in the simulator behaves as Kafka's Java client did on processes. record.py updates the recordings."""

import pytest
from drivers import ModelDriver
from harness import RECORDED, transcript
from record import SCHEDULES


@pytest.mark.parametrize("name", SCHEDULES)
def test_simulated_client_matches_recorded_java_client(name):
    assert transcript(SCHEDULES[name], ModelDriver(), "sim") == SCHEDULES[name].recorded.read_text()


def test_every_recording_has_a_schedule():
    assert {path.stem for path in RECORDED.iterdir()} == set(SCHEDULES)
