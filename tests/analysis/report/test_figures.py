"""Each figure measures what its definition says, and the outputs of a run agree on it."""

from collections import Counter

import pytest
from tests.analysis.report.figure_runs import run

from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, figures_of, latencies_ms
from fencepost.analysis.report.figures.steady_state import RecordTimes
from fencepost.analysis.report.figures.table import Row, table_of
from fencepost.analysis.report.figures.text import table_lines, time_legend
from fencepost.analysis.report.harm import harms
from fencepost.base.trace.events import RecordAcknowledged, RecordSent, Traced
from fencepost.scenario.run.output.records import records_of

FENCED = """
lab: v2
name: cut-off-site
duration: 7s
cluster:
  controllers: 1
  profile: fast
  topics: {pay: {replicas: [[b1, b2, b3]]}}
clients:
  west: {produce: pay, rate: 5/s, acks: 1}
steps:
  - {id: wan, at: 1s, partition: {west: [b1, west], east: [rest]}, for: 5s}
"""
PAUSE = """
lab: v2
name: short-pause
duration: 9s
cluster:
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  shop: {produce: orders, rate: 5/s}
  billing: {consume: orders, group: billing, config: {auto.offset.reset: earliest}}
steps:
  - {id: gc, at: 6s, pause: b2, for: 1500ms}
"""
FALLING_BEHIND = """
lab: v2
name: followers-fall-behind
duration: 14s
cluster:
  controllers: 1
  capacity: {bandwidth: 100KB/s}
  config: {replica.lag.time.max.ms: 5000}
  topics: {logs: {replicas: [[b1, b2, b3]]}}
clients:
  cache: {produce: logs, rate: 2/s, size: 8KB, acks: 1}
steps:
  - {id: growth, at: 1s, reconfigure: {client: cache, rate: 10/s}, for: 9s}
"""
SHORT_TIMEOUT = """
lab: v2
name: short-timeout
duration: 5s
cluster:
  controllers: 1
  topics: {orders: {replicas: [[b1, b2, b3]]}}
clients:
  shop: {produce: orders, rate: 5/s, config: {request.timeout.ms: 100, enable.idempotence: false, retries: 3}}
steps:
  - {id: gc, at: 1s, pause: b2, for: 2s}
"""


def test_latency_is_measured_from_send_to_acknowledgement():
    trace = [Traced(0, "p1", RecordSent("t", 0, str(number))) for number in range(101)]
    trace += [Traced(number * 1000, "p1", RecordAcknowledged("t", 0, str(number), number)) for number in range(101)]
    assert latencies_ms(RecordTimes(trace)) == (50.0, 99.0)
    assert latencies_ms(RecordTimes(trace[:101])) == (None, None)


def test_table_has_every_figure_that_differs_or_is_harmful_within_80_columns():
    steady, failed = Figure("wait", "steady", "producer"), Figure("failed")
    waits = [Figure("wait", f"reader-{number}", "group") for number in range(9)]
    runs = [
        Figures({steady: 0.01, failed: 41, **dict.fromkeys(waits, wait_s)}, frozenset([failed])) for wait_s in (1, 5)
    ]
    table = table_of(["variant"], [Row(["name"], [figures]) for figures in runs])
    assert (table.columns[1:], table.others) == ([failed, *waits], [steady])
    lines = table_lines(table)
    assert max(map(len, lines)) <= 80 and "".join(lines).count("5.0 s") == 9


def test_legend_explains_the_times_of_an_outage_only_if_there_are_several():
    def legend(values, **options):
        harmful = frozenset(figure for figure, time_s in values.items() if time_s > 1)
        return " ".join(time_legend(table_of([], [Row([], [Figures(values, harmful)])]), **options))

    times = {Figure("offline"): 0.8, Figure("unwritable"): 1.7, Figure("wait"): 2.5}
    assert legend(times).startswith("Total outage: ") and "Wait: " in legend(times)
    assert legend(times, follows_lanes=True).startswith("Offline: ")
    assert not legend({Figure("wait"): 2.5})


@pytest.mark.thorough
def test_send_that_timed_out_is_unknown_everywhere():
    done = run(SHORT_TIMEOUT)
    text, records = terminal_text(done.result), list(records_of(done))
    assert text.lower().count("failed") == text.count("failed 0") == 1 and "UNKNOWN" in text
    unknown = [record["outcome"] for record in records if record["send"] == "unknown"]
    assert unknown and unknown == ["stored"] * done.result.unknown
    assert sum(record["copies"] - 1 for record in records) == done.result.duplicates


@pytest.mark.thorough
def test_replaced_leader_still_serves_and_its_reader_has_an_outage():
    done = run(FENCED, "clients/r1={consume: pay, config: {auto.offset.reset: earliest}}")
    outages_s = {outage.name: outage.duration_s for outage in done.result.outages}
    assert "b1" not in outages_s and outages_s["r1"] > 5
    assert Counter(record["outcome"] for record in records_of(done))["lost"] == done.result.lost > 0


@pytest.mark.thorough
def test_fenced_broker_that_acknowledges_nothing_is_out_of_service():
    assert "b1" in [outage.name for outage in run(FENCED, "clients/west/acks=all").result.outages]


@pytest.mark.thorough
def test_first_join_is_no_harm_but_a_shorter_outage_is():
    figures = figures_of(run(PAUSE).result)
    assert [figure.subject for figure in figures.harms("wait")] == ["shop"]
    assert [figure.subject for figure in figures.harms("stall")] == ["billing"]
    assert harms(run(PAUSE, "steps/gc/pause=billing").result)[0].startswith("Group billing had an outage of 1.")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("fault", "is_harm"), [("slow: shop -> brokers, latency: 5ms", False), ("pause: billing", True)]
)
def test_first_join_during_a_fault_is_harm_only_if_it_takes_longer(fault, is_harm):
    result = run(PAUSE, f"steps=[{{id: early, at: 500ms, {fault}, for: 5s}}]").result
    assert any("billing" in sentence for sentence in harms(result)) == is_harm, harms(result)


@pytest.mark.thorough
def test_downtime_is_the_total_with_its_periods():
    result = run(FALLING_BEHIND).result
    (topic,) = result.topics
    assert (
        f"{Figure('unwritable').text(topic.unwritable_s)} in total, in {topic.unwritable_periods} " in harms(result)[0]
    )


@pytest.mark.thorough
def test_conditions_take_every_unit_of_a_duration():
    limits = ("1d", "0.5h", "1m", "9000000us", "1500000us")
    checks = [
        f"expect/c{index}={{id: c{index}, finally: outage(orders) < {limit}}}" for index, limit in enumerate(limits)
    ]
    outcomes = [check.outcome for check in run(SHORT_TIMEOUT, *checks).result.checks]
    assert outcomes[:5] == ["holds"] * 4 + ["violated"]
