"""The terminal shows each combination of a sweep once, below a short headline."""

from dataclasses import replace

import pytest
from tests.scenario.sweep.test_sweeps import OF_P1, WAIT, measured, planned, results_with

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.scenario.sweep.one_table import fitted

HARMS = tuple(map(Figure, ("lost", "skipped", "failed", "unknown", "duplicates", "repeated")))
LONG_NAMES = "max.in.flight.requests.per.connection=1,5", "p1/connections.max.idle.ms=9000"


def test_figure_that_is_the_same_in_every_row_becomes_a_sentence():
    results = measured(planned("acks=1,all"), [{WAIT: 2}, {WAIT: 9}])
    heading, *_, sentence = fitted(results.table(), results.plan).lines
    assert "lost" not in heading and sentence == "In every row: records lost 0."


def test_unknown_figure_stays_a_column():
    results = results_with(planned("acks=1,all"), [("inconclusive", 0)] * 2)
    assert "records lost" in fitted(results.table(), results.plan).lines[0]


@pytest.mark.parametrize(("amount", "fits"), [(5, True), (1_000_000, False)])
def test_headings_wrap_before_the_least_harmful_figures_are_omitted(amount, fits):
    harms = HARMS[:4] if fits else HARMS
    results = measured(planned(*LONG_NAMES), [dict.fromkeys(harms, value) for value in (0, amount)], harms)
    lines, table = fitted(results.table(), results.plan)
    assert max(map(len, lines)) <= 80 and sum(line.startswith("5 ") for line in lines) == 1
    assert table.columns == list(harms[: len(table.columns)])
    assert (len(table.columns) == len(harms)) == fits == ("--verbose" not in lines[-1] + lines[-2])
    assert set(harms) <= {*table.columns, *table.others}


def test_headline_has_two_sentences_and_its_caveat_follows_the_table():
    results = measured(planned("acks=1,all"), [dict.fromkeys(HARMS, value) for value in (3, 0)], HARMS)
    assert results.headline() == "1 of 2 runs lost records, with acks=1. 1 of 2 runs skipped records, with acks=1."
    assert results.footnotes() == ["With only 1 seed, a difference can be chance."]


@pytest.mark.parametrize("is_unlimited", [True, False])
def test_last_line_says_that_no_check_limits_an_outage(is_unlimited):
    sweep = planned("acks=1")
    (run,) = measured(sweep, [{LOST: 0, OF_P1: 45}]).runs()
    results = results_with(sweep, [])
    results.add(replace(run, has_unlimited_outage=is_unlimited))
    assert results.closing_line().endswith("No check limits outages.") == is_unlimited
