"""The simulator's throughput and latency agree with what `python -m tests.parity.throughput` recorded on Kafka."""

import csv
from statistics import linear_regression

import pytest
from tests.parity.throughput import points

from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.scenario import run_in_simulation


def recorded(name):
    return list(csv.DictReader((points.FOLDER / name).read_text().splitlines()))


def simulated(plan):
    return figures_of(run_in_simulation(plan, 1, "", measures_waits=False).result).by_name()


def label(point):
    return "{}-{}-{}".format(point["batch.size"], point["linger.ms"], point["acks"])


def test_every_point_of_the_sweep_is_recorded():
    assert list(map(label, recorded("kafka.csv"))) == list(map(label, points.TUNING_POINTS))


@pytest.mark.thorough
@pytest.mark.soak_except("2048-0-1|4096-0-all")
@pytest.mark.parametrize("kafka", recorded("kafka.csv"), ids=label)
def test_point_is_within_a_fifth_of_kafka(kafka):
    figures = simulated(points.tuning_plan(kafka))
    for name in ("records_per_second", "records_per_batch", "steady_p50_ms"):
        assert figures[name] == pytest.approx(float(kafka[name]), rel=0.2), name


@pytest.mark.thorough
def test_batch_with_acks_all_costs_one_round_trip_to_the_followers_as_on_kafka():
    def round_trips_per_batch(rows):
        round_trips_ms = [2 * int(row["follower_ms"]) for row in rows]
        return linear_regression(round_trips_ms, [1000 / float(row["records_per_second"]) for row in rows]).slope

    kafka = [row for row in recorded("round-trips.csv") if row["jvm"] == "warm"]
    simulation = [point | simulated(points.round_trip_plan(point)) for point in points.ROUND_TRIP_POINTS[1::2]]
    assert [round_trips_per_batch(kafka), round_trips_per_batch(simulation)] == pytest.approx([1, 1], abs=0.1)
