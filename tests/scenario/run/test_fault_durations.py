"""A fault that did not last as stated shows its real duration, and no table lists an untried value as passed."""

import re
from contextlib import nullcontext

import pytest

import fencepost
from fencepost.analysis.report.comparison import comparison_text
from fencepost.analysis.report.terminal import verdict_label
from fencepost.runtime.worker import Worker
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.backends.launch import run_in

pytestmark = pytest.mark.thorough

HEAD = """
lab: v2
name: durations
duration: 6s
overtime: false
cluster: {brokers: 2, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1]]}}}
clients: {shop: {produce: orders, rate: 2/s}}
"""
OVER = ", because the run's duration was over"


@pytest.fixture(scope="module", autouse=True)
def shared_worker():
    """Each sweep would start its own worker, which takes longer than its runs."""
    with Worker() as worker, pytest.MonkeyPatch.context() as patch:
        patch.setattr("fencepost.api.calls.Worker", lambda: nullcontext(worker))
        yield


def scenario(fault, others=""):
    return read_document(f"{HEAD}steps: [{{id: down, at: 1s, {fault}}}, {others}]")


def result_of(document, *overrides, variant=None):
    return run_in_simulation(make_plan(document, variant, overrides), 1, "").result


@pytest.mark.parametrize(
    ("fault", "others", "warning"),
    [
        ("kill: b1, for: 30s", "", f"step down lasted only 5s instead of 30s{OVER}"),
        ("pause: shop, for: 30s", "", f"step down lasted only 5s instead of 30s{OVER}"),
        ("reconfigure: {client: shop, rate: 1/s}, for: 30s", "", f"step down lasted only 5s instead of 30s{OVER}"),
        ("isolate: b1, for: 4s", "{at: 2s, heal: all}", "step down lasted only 1s instead of 4s"),
        ("kill: brokers, for: 4s", "{at: 2s, start: b1}", "step down lasted only 1s instead of 4s"),
        ("pause: b1, for: 4s", "{at: 2s, restart: b1}", "step down lasted only 1s instead of 4s"),
        ("kill: b1, for: 1s", "{at: 1500ms, power-off: b1, for: 4s}", "step down lasted 4.5s instead of 1s"),
        ("pause: b1, every: 4s, for: 2s", "", f"a firing of step down lasted only 1s instead of 2s{OVER}"),
        ("crash-loop: b1, down: 1m", "", f"step down kept a process down for only 5s instead of 60s{OVER}"),
        ("stop: b1, for: 5s", "", None),
        ("kill: b1", "", None),
    ],
)
def test_run_warns_of_a_duration_unlike_the_stated_one(fault, others, warning):
    result = result_of(scenario(fault, others))
    assert [text for text in result.warnings if "instead of" in text] == ([warning] if warning else [])
    assert result.verdict == "as-expected"


def test_slow_shutdown_is_shown_but_its_downtime_counts_as_tried():
    result = result_of(scenario("stop: b1, for: 1s"), "cluster/restarts={shutdown-time: 3s}")
    assert re.search(r"lasted 4\S* instead of 1s, including the time to shut down", str(result.warnings))
    assert not any(remark.untried for remark in result.remarks)


@pytest.mark.parametrize(
    ("fault", "setting", "values"),
    [
        ("stop: b1, for: 1s", "down/for", ["2s", "10m"]),
        ("stop: b1, for: 1s", "/steps/down/", [{"for": "2s"}, {"for": "10m"}]),
        ("pause: b1, for: 100ms, every: {period: 2s}", "steps/down/every/count", [2, 50]),
        ("pause: b1, for: 100ms, every: 2s", "down/every", ["2s", "1m"]),
        ("crash-loop: b1, up: 1s", "down/up", ["1s", "1m"]),
        ("crash-loop: shop, up: 1s", "down/up", ["1s", "1m"]),
        ("fail: b1, apis: [Produce], error: NOT_ENOUGH_REPLICAS, count: 1", "down/count", [2, 5000]),
        ("lose-reply: b1, apis: [Produce], count: 1, optional: true", "steps/down/lose-reply", ["b1", "b2"]),
    ],
)
def test_sweep_is_inconclusive_for_a_value_that_it_did_not_try(fault, setting, values):
    sweep = fencepost.sweep(scenario(fault), {setting: values}, jobs=1)
    assert [row["verdict"] for row in sweep] == ["as-expected", "inconclusive"]
    assert sweep.rows[1]["problem"].startswith("step down ")


def test_sweep_is_inconclusive_for_a_client_that_starts_after_the_run():
    document = scenario("pause: b2") | {"clients": {"shop": {"produce": "orders"}, "late": {"consume": "orders"}}}
    sweep = fencepost.sweep(document, {"clients/late/starts": ["2s", "1m"]}, jobs=1)
    assert [row["verdict"] for row in sweep] == ["as-expected", "inconclusive"]
    assert "before late was due to start" in sweep.rows[1]["problem"]


def test_runs_share_one_warning_and_their_pass_is_qualified():
    sweep = fencepost.sweep(scenario("kill: b1, for: 1h"), {"down/at": ["1s", "2s"]}, seeds=2, jobs=1)
    (warning,) = [text for text in sweep.warnings if "instead of" in text]
    assert re.match(r"step down lasted only 4s to 5s instead of 3600s", warning)
    assert "2 passed (fault cut short)" in repr(sweep)


def test_variant_whose_duration_did_not_apply_is_not_listed_as_passed():
    variants = {"long": {"patch": {"steps": {"down": {"for": "1h"}}}}}
    result = result_of(scenario("kill: b1, for: 1s") | {"variants": variants}, variant="long")
    assert verdict_label(result) == "not tried (fault cut short)"


@pytest.mark.parametrize(
    ("checks", "label"),
    [([], "passed (loss permitted)"), ([{"finally": "no-lost-acks", "verdict": "violated"}], "failed as expected")],
)
def test_tables_never_have_a_bare_pass_beside_a_loss(checks, label, tmp_path):
    document = scenario("wipe: b1, for: 1s") | {"expect": checks}
    sweep = fencepost.sweep(document, {}, seeds=1, jobs=1)
    tables = repr(sweep), sweep.save(tmp_path).read_text(), comparison_text([result_of(document)])
    assert all(label in table for table in tables)
    assert sweep.rows[0]["verdict"] == "as-expected"


def test_fault_that_ends_in_overtime_gets_no_warning():
    result = result_of(scenario("kill: b1, for: 30s"), "overtime=true")
    assert (result.fault_durations, result.healing_s > 31) == ((), True)


ABSENT_MEMBER = """
lab: v2
name: absent-member
duration: 3s
cluster:
  brokers: 1
  controllers: 1
  config:
    group.initial.rebalance.delay.ms: 0
    offsets.retention.check.interval.ms: 5000
    offsets.retention.minutes: 1
    offsets.topic.num.partitions: 1
  topics: {orders: {records: 5}}
clients: {billing: {consume: orders, group: g, commit: after, config: {auto.offset.reset: earliest}}}
steps: [{id: away, at: 2s, stop: billing, for: 1s}]
expect: [{always: worked-at-most-once}]
"""


@pytest.mark.parametrize(("lasts", "verdict"), [("30s", "as-expected"), ("80s", "different"), ("1h", "inconclusive")])
def test_fault_lasts_as_stated_although_nothing_waits(lasts, verdict):
    """The group's offsets expire after a minute."""
    assert result_of(read_document(ABSENT_MEMBER), f"away/for={lasts}").verdict == verdict


@pytest.mark.live
def test_fault_on_real_processes_outlasts_the_duration():
    overrides = "overtime=true", "duration=1200ms", "cluster/combined=true"
    result = run_in("local", make_plan(scenario("pause: b2, for: 2s"), None, overrides), 1, "").result
    assert "down" not in [duration.step for duration in result.fault_durations if duration.is_cut_short]
    assert result.verdict == "as-expected"


@pytest.mark.extended
def test_latency_of_a_run_without_an_acknowledgement_is_empty():
    document = scenario("kill: b1") | {"clients": {"shop": {"produce": "orders", "starts": "2s", "count": 1}}}
    document["clients"]["shop"]["config"] = {"max.block.ms": 500, "delivery.timeout.ms": 600, "request.timeout.ms": 500}
    (row,) = fencepost.sweep(document, {}, seeds=1, jobs=1)
    assert (row["acked"], row["p50_ms"], row["p99_ms"]) == (0, None, None)
