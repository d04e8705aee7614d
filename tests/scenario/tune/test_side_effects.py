"""`tune` reports the figures that its answer made worse."""

import pytest
from tests.scenario.tune.linger_scenario import LINGER

from fencepost.analysis.outages.amount import Amount
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.scenario import read_document
from fencepost.scenario.tune.side_effects import SideEffect, side_effects
from fencepost.scenario.tune.trials import Case, RunSpec, TuneTrial, simulate

ANSWER = ("session.timeout.ms=10000",)
REBALANCES, WAIT = Figure("rebalances", "billing"), Figure("wait", "shop", "producer")
UNKNOWN = Amount(0)
KINDS = {"pause-1": "pause", "pause-2": "pause", "crash-1": "crash"}


def effects(figure, values):
    """`values` has each case's value without and with the answer. None stands for a run that did not happen."""
    sides = [], []
    for case, pair in values.items():
        for side, settings, value in zip(sides, ((), ANSWER), pair, strict=True):
            if value is not None:
                amount = value if isinstance(value, Amount) else Amount(value)
                figures = {} if value is UNKNOWN else {figure: amount}
                side.append(TuneTrial(RunSpec(settings, Case(*case)), (), figures=figures))
    return side_effects(*sides, KINDS)


def test_rise_in_a_case_that_only_the_answer_has_is_reported():
    found = effects(REBALANCES, {("pause-1", 1): (0, 0), ("pause-2", 1): (None, 2)})
    assert found == [SideEffect(REBALANCES, "pause", Amount(0), Amount(2))]


def test_rise_in_one_kind_is_reported_although_another_kind_is_worse():
    found = effects(REBALANCES, {("crash-1", 1): (5, 5), ("pause-1", 1): (0, 2), ("own", 1): (0, 1)})
    assert found == [SideEffect(REBALANCES, "pause", Amount(0), Amount(2))]


@pytest.mark.parametrize(
    "values",
    [
        {("pause-1", 1): (2, 0)},
        {("pause-1", 1): (0, 2), ("pause-2", 2): (2, 0)},
        {("pause-1", 1): (0, 0), ("pause-1", 9): (UNKNOWN, 2)},
        {("pause-1", 1): (0, 0), ("crash-1", 1): (None, 2)},
    ],
    ids=["better", "the same worst value", "unknown without the answer", "a kind that only the answer has"],
)
def test_count_is_not_reported_without_a_higher_worst_value_in_the_same_runs(values):
    assert effects(REBALANCES, values) == []


@pytest.mark.parametrize(
    ("before", "after", "is_worse"),
    [(2, 4, True), (0.1, 0.5, False), (30, 32, False), (Amount(2, is_lower_bound=True), 4, False)],
)
def test_wait_is_reported_if_it_is_clearly_longer(before, after, is_worse):
    assert bool(effects(WAIT, {("pause-1", 1): (before, after)})) == is_worse


@pytest.mark.thorough
def test_simulated_trial_has_the_figures_of_its_clients():
    figures = simulate(read_document(LINGER), (), RunSpec((), Case(None, 1))).figures
    assert figures[WAIT].value == pytest.approx(0.9, abs=0.1)
    assert figures[Figure("failed", "shop")].value == 0
