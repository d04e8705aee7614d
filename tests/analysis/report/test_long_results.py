"""A result with repeated records fits 30 lines, and keeps its account and its cause."""

from dataclasses import replace

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.lanes import lane_lines
from fencepost.analysis.report.timeline import Timeline
from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: member-dies
duration: 20s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 2, replication-factor: 1}}
clients:
  shop: {produce: orders, rate: 4/s, size: 20KB}
  w1: &worker {consume: orders, group: g, work: 10ms, config: {auto.offset.reset: earliest, session.timeout.ms: 6000}}
  w2: *worker
steps:
  - {id: loss, at: 8s, kill: w2}
expect:
  - {id: prompt, finally: "outage(group:g) < 3s"}
"""


@pytest.fixture(scope="module")
def result():
    return run_in_simulation(make_plan(read_document(SCENARIO)), 1, "fencepost run x.yaml", is_hashing=False).result


def test_result_with_repeats_fits_and_keeps_what_explains_it(result):
    text = terminal_text(result)
    assert len(text.splitlines()) <= 28, text  # the report's path and the verdict follow
    for kept in (
        "Why a record waited",
        "session.timeout.ms=6000",
        "processed again",
        "Cause: ",
        " repeated, ",
        "g) was",
    ):
        assert kept in text


def test_verbose_result_has_the_owners(result):
    assert "owners in group g" in terminal_text(result, verbose=True)


def test_result_that_cannot_fit_keeps_its_owners(result):
    assert "owners in group g" in terminal_text(replace(result, obstacles=("An obstacle.",) * 20))


def test_axis_goes_with_the_last_lane(result):
    calm = replace(result, timeline=Timeline(20), delays=tuple(one for one in result.delays if one.name == "shop"))
    assert lane_lines(calm)
    assert lane_lines(calm, omits_quiet=True) == []
