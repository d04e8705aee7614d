"""Throughput and latency agree with what a scenario's links allow, and no threshold changes a figure."""

import pytest

from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.analysis.report.harm import harms
from fencepost.base.trace.events import ControllerActivated, NodeFaulted, RaftRoleChanged, RecordSent
from fencepost.base.trace.selection import select
from fencepost.protocol.records import Compression, compress
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.workloads import producers
from fencepost.scenario.workloads.records import RecordSource

ONE_BROKER = """
lab: v2
name: one-broker
duration: 3s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1}
  topics: {events: {}}
clients:
  app: {produce: events, rate: 20/s, size: 1KB, acks: 1, config: {buffer.memory: 65536, batch.size: 4096}}
"""
DISTANT = "cluster/network={latency: 50ms, jitter: 0ms}"
UNPACED = "clients/app/rate=max"
REPLICATED = (
    "cluster/brokers=3",
    "cluster/topics/events={replicas: [[b1, b2, b3]], config: {min.insync.replicas: 2}}",
    "clients/app/acks=all",
)


def plan_of(*overrides):
    return make_plan(read_document(ONE_BROKER), None, overrides)


def measured(*overrides):
    run = run_in_simulation(plan_of(*overrides), 1, "")
    return run, figures_of(run.result, run.trace).by_name()


@pytest.mark.thorough
def test_unpaced_producer_sends_five_full_batches_in_each_round_trip():
    run, figures = measured(DISTANT, UNPACED)
    assert figures["records_per_batch"] == 3
    assert figures["records_per_second"] == pytest.approx(5 * 3 / 0.1, rel=0.06)
    assert figures["bytes_per_second"] == pytest.approx(1000 * figures["records_per_second"], abs=1)
    assert "to 3s: " in terminal_text(run.result) and not run.result.steady_state.limits
    assert run.result.to_json()["steady_state"].items() <= figures.items()


@pytest.mark.thorough
@pytest.mark.parametrize("acks", [0, 1])
def test_throughput_excludes_the_backlog_that_the_healing_drains(acks):
    run, figures = measured("cluster/capacity={bandwidth: 10KB/s}", f"clients/app/acks={acks}", "measure={}")
    assert 7 <= figures["records_per_second"] <= 11 and figures["acked"] > 50
    assert not run.result.steady_state.limits


@pytest.mark.thorough
def test_steady_latencies_exclude_connecting_and_the_first_join():
    reader = "clients/r={consume: events, group: g, config: {auto.offset.reset: earliest}}"
    run, figures = measured(DISTANT, reader, "duration=8s")
    assert figures["steady_p99_ms"] == pytest.approx(105, abs=2) and figures["p99_ms"] > 150
    assert 105 <= figures["end_to_end_p50_ms(group:g)"] <= figures["end_to_end_p99_ms"] < 250
    assert figures["wait_s(group:g)"] < 1 and run.result.delays[0].longest_s > 3
    assert "offered rate of app" in figures_of(run.result, run.trace).notes[0]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("setting", "limit"), [("rate=20/s", "offered rate"), ("count=15", "count"), ("starts=1s", "late start")]
)
def test_result_says_that_the_producer_limits_its_throughput(setting, limit):
    run, figures = measured("measure={from: 500ms, until: 2s}", f"clients/app/{setting}")
    assert (figures["window_from_s"], figures["window_until_s"]) == (0.5, 2)
    assert any(f"the {limit} of app limits" in warning for warning in run.result.warnings)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("override", "keeps_up"),
    [
        ("cluster/topics/events/partitions=4", True),
        ("cluster/capacity={bandwidth: 10KB/s}", False),
        ("steps=[{id: gc, at: 3500ms, pause: b1}]", False),
    ],
)
def test_large_batches_do_not_hide_what_limits_the_throughput(override, keeps_up):
    config = "clients/app/config={batch.size: 16384, linger.ms: 1000, buffer.memory: 1000000}"
    run, _ = measured("duration=5s", "measure={}", "clients/app/rate=13/s", config, override)
    assert bool(run.result.steady_state.limits) == keeps_up


@pytest.mark.thorough
def test_end_to_end_latency_includes_a_fault_before_the_first_record():
    pause = "steps=[{id: gc, at: 500ms, pause: r, for: 2s}]"
    _, figures = measured("clients/r={consume: events}", "clients/app/starts=600ms", pause)
    assert figures["end_to_end_p99_ms"] == pytest.approx(1900, abs=50)


@pytest.mark.parametrize(
    ("overrides", "problem"),
    [
        ([UNPACED], "State a latency, .* or a capacity"),
        ([UNPACED, "cluster/network/latency=0ms"], "nothing would limit"),
        ([UNPACED, DISTANT, "clients/app/config/buffer.memory=999999999"], "lower buffer.memory"),
        ([UNPACED, DISTANT, "clients/app/library=aiokafka"], "needs library: java"),
        (["clients/r={consume: events, rate: max}"], "is for a producer"),
        (["clients/app/rate=unlimited"], "50/s, or max"),
        (["measure/from=3s"], "the period is empty"),
        (["measure/until=0s"], "the period is empty"),
        (["measure/until=4s"], "after the run's end"),
        (["clients/app/compression-ratio=0.2"], "how many times smaller"),
        (["clients/app/compression-ratio=.nan"], "how many times smaller"),
        (["clients/p={produce: events, compression-ratio: 2}"], "add a size"),
    ],
)
def test_invalid_measurement_is_rejected_with_a_remedy(overrides, problem):
    with pytest.raises(ScenarioError, match=problem):
        plan_of(*overrides)


@pytest.mark.thorough
def test_unpaced_producer_whose_sends_fail_at_once_lets_time_pass():
    _, figures = measured(DISTANT, UNPACED, "clients/app/config/max.request.size=100")
    assert figures["records_per_second"] == 0 < figures["failed"] < 100


@pytest.mark.thorough
def test_unpaced_producer_at_the_record_limit_is_an_error(monkeypatch):
    monkeypatch.setattr(producers, "UNPACED_RECORDS_MAX", 50)
    with pytest.raises(ScenarioError, match="limit of 50 records"):
        measured(DISTANT, UNPACED)


@pytest.mark.parametrize("codec", [Compression.GZIP, Compression.ZSTD])
@pytest.mark.parametrize("ratio", [1, 1.2, 2, 5, 10])
@pytest.mark.parametrize("size", [1000, 20_000])
def test_padding_compresses_by_the_stated_ratio(codec, ratio, size):
    client = plan_of(f"clients/app/size={size}B", f"clients/app/compression-ratio={ratio}").clients["app"]
    records = RecordSource("app", client, seed=1)
    batch = b"".join(records.next(partitions=1).arguments["value"] for _ in range(16))
    assert len(batch) == 16 * size
    assert len(batch) / len(compress(codec, batch, None)) == pytest.approx(ratio, rel=0.2)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("setting", "has_noise"),
    [
        ("clients/app/acks=all", False),
        ("clients/app/config/compression.type=gzip", True),
        ("cluster/topics/events/config/compression.type=zstd", True),
        ("steps=[{id: zip, at: 100ms, config: {topic: events, set: {compression.type: gzip}}}]", True),
    ],
)
def test_padding_has_noise_wherever_a_codec_is_set(setting, has_noise):
    run, _ = measured("duration=500ms", "clients/app/size=100B", setting)
    value = bytes.fromhex(next(iter(select(run.trace, RecordSent))).event.payload)
    assert (value.rstrip(b".") != b"app-000000") == has_noise


@pytest.mark.thorough
def test_short_election_is_measured_but_not_mentioned():
    timeouts = [f"cluster/config/controller.quorum.{name}.timeout.ms=200" for name in ("fetch", "election")]
    run, figures = measured("cluster/controllers=3", *timeouts, "steps=[{id: crash, at: 1s, kill: active-controller}]")
    killed_us = next(iter(select(run.trace, NodeFaulted))).time_us
    asked_us, active_us = (
        next(traced.time_us for traced in select(run.trace, kind) if traced.time_us > killed_us)
        for kind in (RaftRoleChanged, ControllerActivated)
    )
    assert figures["inactive_s"] == figures["downtime_s"] == pytest.approx((active_us - killed_us) / 1e6, abs=0.001)
    assert 0 < figures["election_s"] == pytest.approx((active_us - asked_us) / 1e6, abs=0.001)
    assert figures["elections"] >= 1 and not harms(run.result)


@pytest.mark.thorough
@pytest.mark.parametrize("length_ms", [80, 600])
def test_short_pause_is_measured_but_not_mentioned(length_ms):
    run, figures = measured("clients/r={consume: events}", f"steps=[{{id: gc, at: 1s, pause: b1, for: {length_ms}ms}}]")
    for name in ("unwritable_s", "offline_s", "downtime_s"):
        assert figures[name] == pytest.approx(length_ms / 1000, abs=0.002), name
    for name in ("stall_s(app)", "stall_s(consumer:r)"):
        assert figures[name] == pytest.approx(length_ms / 1000, abs=0.05), name
    assert not run.result.outages


@pytest.mark.thorough
@pytest.mark.parametrize(("later_step", "unwritable_s"), [("", 0), ("{id: crash, at: 5s, kill: b2}", 2)])
def test_partition_without_a_controller_is_writable_while_it_acknowledges(later_step, unwritable_s):
    steps = f"steps=[{{id: cut, at: 500ms, partition: {{one: [brokers], other: [c1]}}}}, {later_step}]"
    _, figures = measured(
        *REPLICATED, "cluster/profile=fast", "duration=7s", "overtime=false", "clients/app/rate=5/s", steps
    )
    assert figures["leaderless_s"] > 2.5
    assert figures["unwritable_s"] == pytest.approx(unwritable_s, abs=0.01)


@pytest.mark.thorough
def test_election_after_the_final_healing_is_neither_counted_nor_timed():
    _, figures = measured("cluster/controllers=3", "duration=1s", "steps=[{id: all, at: 500ms, kill: controllers}]")
    assert figures["inactive_s"] > 0.5
    assert (figures["elections"], figures["election_s"]) == (0, 0)


@pytest.mark.thorough
@pytest.mark.parametrize(("steps", "is_down"), [("[]", False), ("[{id: cut, at: 500ms, hold: app -> b1}]", True)])
def test_blocked_acks_0_producer_is_downtime_only_while_nothing_arrives(steps, is_down):
    narrow = "cluster/capacity={bandwidth: 20KB/s}"
    _, figures = measured(UNPACED, narrow, "clients/app/acks=0", "duration=8s", f"steps={steps}")
    assert figures["stall_s(app)"] > 1
    assert (figures["unwritable_s"] > 0) == is_down


@pytest.mark.thorough
def test_two_producers_with_short_names_keep_them_in_a_shared_lane():
    clients = [f"clients/{name}={{produce: events, rate: 5/s}}" for name in "ab"]
    run, _ = measured(*clients, "clients/app=null", "duration=1s")
    assert "  a, b  " in terminal_text(run.result)
