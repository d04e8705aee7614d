"""An incident's file chooses the curve of its symptom."""

import pytest

from fencepost.scenario import ScenarioError, make_plan, run_in

pytestmark = pytest.mark.thorough


def result_with(**picture):
    document = {
        "lab": "v2",
        "name": "stall",
        "incident": {"symptom": "Writes stall.", "cause": "A pause.", "metric": "None", "fix": "Wait.", **picture},
        "duration": "4s",
        "cluster": {"brokers": 1, "controllers": 1, "topics": {"orders": {"partitions": 1}}},
        "clients": {"p1": {"produce": "orders", "rate": "5/s", "count": 15}},
        "steps": [{"id": "stall", "at": "900ms", "pause": "b1", "for": "2s"}],
        "variants": {"fix": {"patch": {"steps": {"wake": {"at": "1s", "resume": "b1"}}}}},
    }
    return run_in("sim", make_plan(document), 1, "").result


def test_wait_peaks_when_the_pause_ends():
    curve = result_with(chart={"wait": "p1", "steps": {"stall": "b1 stalls", "wake": "b1 wakes"}}).incident.curve
    assert max(curve.points, key=lambda point: point[1]) == pytest.approx((2.9, 1.9), abs=0.15)
    assert curve.figure == "up to 1.9 s"
    assert [step.text for step in curve.steps] == ["b1 stalls"]


@pytest.mark.parametrize(("value", "last"), [("acked(p1)", 15), ("delay(p1)", 1.9)])
def test_value_is_a_count_or_in_seconds(value, last):
    curve = result_with(chart={"value": value}).incident.curve
    assert curve.points[-1][1] == pytest.approx(last, abs=0.05)
    assert curve.title == value


@pytest.mark.parametrize(
    ("chart", "problem"),
    [
        ({"wait": "p2"}, "no waits of 'p2'"),
        ({"value": "lag(r1)"}, "r1"),
        ({"value": "acked(p1) > 3"}, "not a measured number"),
        ({"value": "leader(orders-0)"}, "not a measured number"),
        ({"value": "lag(group:absent)"}, "never had a value"),
        ({"wait": "p1", "steps": {"stal": "b1 stalls"}}, "no step 'stal'"),
    ],
)
def test_wrong_chart_is_reported_and_keeps_the_verdict(chart, problem):
    result = result_with(chart=chart)
    assert (result.verdict, result.incident.curve) == ("as-expected", None)
    assert problem in result.incident.chart_problem


@pytest.mark.parametrize(
    "picture",
    [
        {"chart": {}},
        {"chart": {"wait": "p1", "value": "acked(p1)"}},
        {"chart": {"wait": "p1"}, "picture": {"at": "1s", "view": "cluster"}},
    ],
)
def test_incident_has_one_picture(picture):
    with pytest.raises(ScenarioError, match="use either"):
        result_with(**picture)
