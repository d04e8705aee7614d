"""A seeded sample of the checker's false-alarm and missed-anomaly test. `generated_runs` runs any number of seeds."""

from __future__ import annotations

import pytest
from tests.analysis.invariants.generated_runs import outcome_of, scenario


@pytest.mark.thorough
@pytest.mark.parametrize(
    "seeds",
    [range(1, 11), *(pytest.param(range(first, first + 25), marks=pytest.mark.soak) for first in (11, 36, 61, 86))],
    ids=str,
)
def test_correct_brokers_raise_no_alarm_and_every_planted_anomaly_does(seeds: range) -> None:
    outcomes = [outcome_of(seed) for seed in seeds]
    assert [one for one in outcomes if one.alarms or one.missed] == []
    assert {name for one in outcomes for name in one.planted} == {"loss", "duplicate", "skip"}
    assert any(one.reasons for one in outcomes), "some runs have anomalies that need an explanation"


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [12, pytest.param(23, marks=pytest.mark.extended), 52, 63, 154])
def test_seeds_that_exposed_checker_bugs_pass(seed: int) -> None:
    """They did so in runs without overtime, which would add minutes of waiting to some."""
    outcome = outcome_of(seed, lambda seed: scenario(seed) | {"overtime": False})
    assert (outcome.alarms, outcome.missed) == ([], [])
