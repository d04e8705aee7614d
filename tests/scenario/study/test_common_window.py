"""A range over several variants also finds the window in which all of them pass."""

import pytest
from tests.scenario.study.sweep_runs import Results, in_rounds, planned

from fencepost.scenario.study.outcome import Outcome

pytestmark = pytest.mark.thorough

CHECK = "expect=[{id: quick, finally: 'delay(p1) < 200ms'}]"


def swept(as_written, slower):
    def run(combination, seed):
        works = (slower if combination.variant else as_written)(int(combination.values[0]), seed)
        return Outcome(combination, seed, "as-expected" if works else "different")

    plan = planned("linger.ms=10..1000", overrides=(CHECK,), variants=[None, "slower"])
    results = Results(plan, in_rounds(plan, run))
    assert results.is_complete
    return results


def test_window_between_two_thresholds_is_confirmed_in_both_variants():
    results = swept(lambda value, _: value >= 100, lambda value, _: value <= 300)
    assert results.headline().splitlines()[0] == "All variants pass with linger.ms=100..300."
    assert sum(run.combination.values[0] in ("100", "300") for run in results.all()) == 2 * 2 * 20


def test_edge_that_fails_in_another_variant_on_a_late_seed_is_not_claimed():
    results = swept(lambda value, _: value >= 100, lambda value, seed: value <= 300 and (value, seed) != (100, 19))
    assert "100.." not in results.headline().splitlines()[0]


def test_thresholds_without_an_overlap_are_no_window():
    results = swept(lambda value, _: value >= 300, lambda value, _: value <= 100)
    assert "No linger.ms that was tried suits all variants." in results.closing_line()


def test_decisive_values_are_the_ends_and_both_sides_of_the_threshold():
    first, _ = swept(lambda value, _: value >= 100, lambda value, _: True).answer.searched.results
    low, failing, working, high = sorted(int(each.values[0]) for each in first.decisive_combinations)
    assert (low, working, high) == (10, 100, 1000)
    assert 90 <= failing < 100
