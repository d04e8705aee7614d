"""The hash of a run's instants and messages."""

from __future__ import annotations

import pytest

from fencepost.runtime.sim.recording import NOTES_PER_BLOCK, StepRecorder


def digest(instants_per_update: int) -> str:
    recorder = StepRecorder(is_hashing=True)
    for instant in range(3 * NOTES_PER_BLOCK):
        recorder.notes.append(float(instant))
        if instant % instants_per_update == 0:
            recorder.update()
        recorder.notes += ["b1>b2", instant] * (instant % 4)
    return recorder.digest()


@pytest.mark.parametrize("instants_per_update", [64, 10 * NOTES_PER_BLOCK])
def test_hash_does_not_depend_on_when_it_is_updated(instants_per_update: int) -> None:
    assert digest(instants_per_update) == digest(1)
