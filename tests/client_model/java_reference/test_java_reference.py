"""Our client in the simulator behaves as Kafka's Java client did on processes. record.py updates the recordings."""

import pytest
from drivers import ModelDriver
from harness import RECORDED, recording, transcript
from record import SCHEDULES


@pytest.mark.thorough
@pytest.mark.parametrize("name", SCHEDULES)
def test_simulated_client_matches_recorded_java_client(name):
    assert transcript(name, ModelDriver(), "sim") == recording(name).read_text()


def test_every_recording_has_a_schedule():
    assert {path.stem for path in RECORDED.iterdir()} == set(SCHEDULES)
