"""A run's duration keeps two thirds of the time axis, however long its overtime is."""

import re
from dataclasses import replace

import pytest
from tests.analysis.report.lane_runs import crash, delay, row
from tests.scenario.run.result_runs import run

from fencepost.analysis.outages.delay import Lane
from fencepost.analysis.report.html.lane_chart import lane_chart, time_ticks
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.result import Overtime
from fencepost.analysis.report.time_axis import TimeAxis
from fencepost.analysis.report.timeline import StepLane, Timeline

CUT = StepLane("cut", "x", ((5.0, 10.0),))


def without_overtime(length_s, *delays):
    return replace(crash(), delays=delays, timeline=Timeline(length_s, (CUT,)), overtime=None)


def with_overtime(length_s, *delays, from_s=10.0, load_until_s=10.0):
    overtime = Overtime(from_s=from_s, load_until_s=load_until_s, until_s=length_s, backlog_s=0.0)
    return replace(without_overtime(length_s, *delays), overtime=overtime)


def cells(result, label):
    """Return a row without its label, and the width of the axis."""
    scale = lane_lines(result)[0]
    return row(result, label)[scale.index("0 s") :], scale.index("  LONGEST") - scale.index("0 s")


@pytest.mark.parametrize("length_s", [15.1, 16.0, 130.0, 910.0])
@pytest.mark.parametrize("name", ["a", "a" * 8, "a" * 11, "a" * 21])
def test_duration_has_two_thirds_of_the_terminal(length_s, name):
    result = with_overtime(length_s, delay(name))
    (step, columns), (load, _) = cells(result, "cut"), cells(result, "load")
    assert 2 / 3 <= (step.rindex("━") + 1) / columns < 0.7
    assert load.index("▲") == step.rindex("━") + 1 and "stopped at 10 s" in load


def test_compressed_part_is_marked_and_explained():
    scale, *_, legend = lane_lines(with_overtime(910.0, delay()))
    assert re.fullmatch(r" +0 s +10 s»+ 910 s  LONGEST", scale)
    assert legend.endswith("» time compressed")


def test_short_overtime_only_adds_the_mark_of_the_load():
    plain, longer = without_overtime(15.0, delay()), with_overtime(15.0, delay())
    assert [line for line in lane_lines(longer) if line != row(longer, "load")] == lane_lines(plain)
    chart = lane_chart(longer)
    assert chart._replace(boxes=chart.boxes[:-1]) == lane_chart(plain)


def test_overtime_that_was_saved_without_its_start_is_not_drawn():
    plain, saved = without_overtime(90.0, delay()), with_overtime(90.0, delay(), from_s=0.0, load_until_s=0.0)
    assert (lane_lines(saved), lane_chart(saved)) == (lane_lines(plain), lane_chart(plain))


def test_load_that_went_on_stops_in_the_compressed_part():
    step, load = lane_chart(with_overtime(110.0, load_until_s=60.0)).boxes
    assert step.boxes[0][:2] == pytest.approx((100 / 3, 100 / 3), abs=0.01)
    assert (load.caption, load.boxes[0].left) == ("stopped at 60 s", pytest.approx(250 / 3, abs=0.01))


def test_wide_cells_of_overtime_are_drawn_at_their_times():
    failed = (0,) * 12 + (3, 0, 0)  # from 50 s to 70 s, which is the middle of overtime
    result = with_overtime(110.0, replace(delay(), lane=Lane(1.0, (0.1,) * 15, failed, (), 10, 20.0)))
    marks, columns = cells(result, "shop writes")
    assert marks.index("x") == pytest.approx(columns * 5 / 6, abs=1)
    assert marks[:columns].count("·") == columns - 1
    assert lane_chart(result).clients[0].curves[0].failures == "M83.33 0v12"


def test_ticks_name_both_ends_of_the_compressed_part():
    ticks = [(round(tick.place), tick.label) for tick in time_ticks(TimeAxis(910.0, 10.4))]
    assert ticks[-3:] == [(51, "8 s"), (67, "10 s"), (100, "910 s")]


@pytest.mark.thorough
def test_long_overtime_does_not_widen_the_cells_of_the_duration():
    result = run("""clients: {shop: {produce: orders, rate: 10/s}}
steps: [{id: crash, at: 2s, kill: [b1, b2, b3]}]""")
    (shop,) = result.delays
    lane = shop.lane
    assert lane.step_s == crash().delays[0].lane.step_s < lane.overtime_step_s
    assert lane.length_s >= result.overtime.until_s > 120
    first_failure = next(cell for cell, failed in enumerate(lane.failed) if failed)
    assert lane.time_at(first_failure) <= shop.errors[0].first_s < lane.time_at(first_failure + 1)
    assert sum(lane.failed) + sum(lane.unknown) == shop.failed
