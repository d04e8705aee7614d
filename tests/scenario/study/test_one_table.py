"""The terminal shows each combination of a sweep once, below a short headline."""

from dataclasses import replace

import pytest
from tests.scenario.study.sweep_runs import (
    OF_P1,
    WAIT,
    measured,
    planned,
    results_with,
)

from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.figures.one_table import brief, fitted
from fencepost.analysis.report.figures.table import Row, Table
from fencepost.scenario.study.answer.row_names import with_rows

HARMS = tuple(map(Figure, ("lost", "skipped", "failed", "unknown", "duplicates", "repeated")))
LONG_NAMES = "max.in.flight.requests.per.connection=1,5", "p1/connections.max.idle.ms=9000"


def test_figure_that_is_the_same_in_every_row_becomes_a_sentence_if_the_table_is_too_wide():
    results = measured(planned("acks=1,all"), [{WAIT: 2}, {WAIT: 9}])
    assert fitted(results.answer.table, ()).lines[0].endswith("  lost")
    results = measured(planned("acks=1,all"), [dict.fromkeys(HARMS, 1_000_000_000)] * 2, HARMS)
    assert "In every row: lost 1,000,000,000; " in fitted(results.answer.table, ()).lines[-3]


def test_unknown_figure_stays_a_column():
    results = results_with(planned("acks=1,all"), [("inconclusive", 0)] * 2)
    assert "lost" in fitted(results.answer.table, ()).lines[0]


@pytest.mark.parametrize(("amount", "fits"), [(5, True), (1_000_000, False)])
def test_headings_wrap_before_the_least_harmful_figures_are_omitted(amount, fits):
    harms = HARMS[:4] if fits else HARMS
    results = measured(planned(*LONG_NAMES), [dict.fromkeys(harms, value) for value in (0, amount)], harms)
    lines, table = fitted(results.answer.table, ())
    assert max(map(len, lines)) <= 80 and sum(line.startswith("5 ") for line in lines) == 1
    assert table.columns == list(harms[: len(table.columns)])
    assert (len(table.columns) == len(harms)) == fits == ("--verbose" not in lines[-1] + lines[-2])
    assert set(harms) <= {*table.columns, *table.others}


def test_headline_has_two_sentences_and_its_caveat_follows_the_table():
    results = measured(planned("acks=1,all"), [dict.fromkeys(HARMS, value) for value in (3, 0)], HARMS)
    assert results.headline() == "1 of 2 runs lost records, with acks=1. 1 of 2 runs skipped records, with acks=1."
    assert results.answer.findings.notes == ["With only 1 seed, a difference can be chance."]


@pytest.mark.parametrize("is_unlimited", [True, False])
def test_last_line_says_that_no_check_limits_an_outage(is_unlimited):
    sweep = planned("acks=1")
    (run,) = measured(sweep, [{LOST: 0, OF_P1: 45}]).all()
    results = results_with(sweep, [])
    results.add(replace(run, has_unlimited_outage=is_unlimited))
    assert results.closing_line().endswith("No check limits outages.") == is_unlimited


def test_last_line_does_not_deny_the_limit_of_another_variant():
    sweep = planned("acks=1,all")
    limited, unlimited = measured(sweep, [{LOST: 0, OF_P1: 45}] * 2).all()
    results = results_with(sweep, [])
    results.add(replace(limited, limits_outages=True))
    results.add(replace(unlimited, has_unlimited_outage=True))
    assert results.closing_line().endswith("expected. 1 of them had an outage without a limit.")


@pytest.mark.parametrize(
    ("term_ms", "reason", "is_shown"),
    [(2000, "", False), (6000, "", False), (6000, "fresh", True), (500, "", True)],
    ids=["equal", "start-up in a pass", "start-up that fails the check", "window without the longest wait"],
)
def test_time_of_a_check_has_a_column_only_if_it_adds_to_the_wait(term_ms, reason, is_shown):
    term = Figure("checked_time", "delay(till)")
    rows = [
        Row(["a"], [Figures({WRITE_WAIT: 9, term: 9000})]),
        Row(["b"], [Figures({WRITE_WAIT: 2, term: term_ms})], reason=reason),
    ]
    assert (term in brief(Table(["variant"], rows, [WRITE_WAIT, term]), [term]).columns) == is_shown


@pytest.mark.parametrize(
    ("term_ms", "is_harmful", "other_reader", "has_wait"),
    [(6000, False, False, False), (500, False, False, False), (500, True, False, True), (6000, False, True, True)],
    ids=["start-up", "usual wait outside the window", "harm outside the window", "reader without a check"],
)
def test_wait_that_differs_from_its_check_has_only_the_column_of_the_check(term_ms, is_harmful, other_reader, has_wait):
    term, own = Figure("checked_time", "delay(group:g)"), Figure("wait", "g", "group")
    values = {READ_WAIT: 2, own: 2, term: term_ms} | ({Figure("wait", "h", "group"): 1} if other_reader else {})
    run = Figures(values, frozenset([own] if is_harmful else []), limited_waits=((term, own),))
    table = Table(["variant"], [Row(["a"], [run], reason="fresh")], [READ_WAIT, term])
    assert brief(table, [term]).columns == ([READ_WAIT, term] if has_wait else [term])
    assert brief(table, [term], [READ_WAIT]).columns == [READ_WAIT, term]


def test_rebalances_have_a_column_only_if_they_are_checked_or_chosen():
    rebalances = Figure("rebalances")
    table = Table(["variant"], [Row(["a"], [Figures({WRITE_WAIT: 9, rebalances: 2})])], [WRITE_WAIT, rebalances])
    assert brief(table, []).others == [rebalances]
    assert brief(table, [rebalances]).columns == brief(table, [], [rebalances]).columns == table.columns


def test_note_on_many_rows_names_only_the_first_and_the_last():
    results = measured(planned("linger.ms=1,2,3,4,5,6,7"), [{LOST: 0}] * 7)
    (note,) = with_rows(
        results.table(),
        list(results.by_combination().values()),
        lambda run: ["slow"] * (run.combination.values != ("1",)),
    )
    assert note == "slow (6 of 7 rows, the first with linger.ms=2 and the last with linger.ms=7)"
