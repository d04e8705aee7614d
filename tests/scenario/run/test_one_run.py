"""The counts, records, waits and checks of a result describe one run, also if a fault outlasts its duration."""

import pytest
from tests.pinned.agreement import assert_outputs_agree

from fencepost.analysis.report import harm
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import figures_of
from fencepost.base.trace.events import OvertimeBegan, RecordSent
from fencepost.base.trace.selection import select
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.run.backends.launch import record_in_simulation
from fencepost.scenario.run.output.records import records_of

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: one-run
duration: {duration_s}s
{keys}
cluster:
  controllers: 1
  config: {{group.initial.rebalance.delay.ms: 0}}
  topics: {{orders: {{partitions: {partitions}, replication-factor: 3, config: {{min.insync.replicas: 2}}}}}}
clients: {{{clients}}}
steps: [{steps}]
expect: [{expect}]
"""
SHOP = "shop: {produce: orders, rate: 5/s, size: 1KB}"
MEMBER = "{consume: orders, group: g, commit: after, config: {auto.offset.reset: earliest, max.poll.records: 5}}"
GROUP = f"{SHOP}, r1: {MEMBER}"
ALL_READ = "finally: consumed >= acked(shop)"
LOW_LAG = "finally: 'metric(lag, group:g) < 5'"


def plan(clients, steps, checks=(), *, duration_s=10, partitions=1, keys=""):
    expect = ", ".join(f"{{id: c{number}, {check}}}" for number, check in enumerate(checks))
    return make_plan(read_document(SCENARIO.format_map(locals())))


def run(clients, steps, outcomes, **options):
    done = run_in_simulation(plan(clients, steps, outcomes, **options), 1, "")
    assert {text: check.outcome for text, check in zip(outcomes, done.result.checks, strict=False)} == outcomes
    assert_outputs_agree(done.result)
    return done


def test_counts_and_records_have_the_failures_that_the_check_saw():
    shop = "shop: {produce: orders, rate: 5/s, config: {delivery.timeout.ms: 8000, request.timeout.ms: 3000}}"
    done = run(shop, "{at: 2s, stop: followers(orders-0)}", {"finally: failed(shop) == 0": "violated"}, duration_s=4)
    result, rows = done.result, list(records_of(done))
    assert result.checks[0].detail == f"failed(shop) was {result.failed}"
    assert result.failed == sum(row["send"] == "failed" for row in rows) == result.outages[0].failed - result.unknown
    assert result.sent == len(rows) == result.delays[0].records == 20


def test_figure_keeps_the_backlog_that_overtime_cleared():
    result = run(GROUP, "{at: 2s, reconfigure: {client: r1, work: 400ms}}", {}).result
    group = next(delay for delay in result.delays if delay.kind == "group")
    assert group.pending == 0
    assert figures_of(result).amount(Figure("pending", "g", "group")) == result.overtime.backlogs[0].records > 10


def test_probe_of_a_late_fault_is_in_no_count():
    done = run(
        GROUP.replace("5/s", "1/s"), "{at: 9500ms, slow: b3, latency: 5ms}", {"finally: delay(r1) < 5s": "holds"}
    )
    result = done.result
    assert result.overtime.until_s > result.overtime.from_s == 10
    counts = result.sent, result.acked, result.consumed, result.records[0].stored, result.groups[0].total
    assert {*counts, result.topics[0].acked, len(list(records_of(done))), *(own.records for own in result.delays)} == {
        10
    }


def test_lost_probe_violates_no_lost_acks_and_is_in_no_count():
    steps = "{at: 3500ms, partition: {old: [leader(orders-0), shop], new: [rest]}}"
    outcomes = {"finally: no-lost-acks": "violated", "finally: outage(orders) > 1s": "holds"}
    result = run("shop: {produce: orders, rate: 1/s, acks: 1}", steps, outcomes, duration_s=4).result
    assert (result.lost, result.overtime.lost) == (0, 1)
    assert "1 acknowledged probe sent after the duration was lost." in harm.summary(result)
    assert "No record was lost." not in harm.summary(result)


@pytest.mark.parametrize(("keys", "outcome"), [("", "holds"), ("overtime: false", "unknown")])
def test_scenario_can_heal_on_time(keys, outcome):
    done = run(
        SHOP, "{at: 2s, kill: leader(orders-0)}", {"finally: outage(shop) < 15s": outcome}, duration_s=4, keys=keys
    )
    assert (done.result.healing_s == 4) == (done.result.overtime is None) == bool(keys)


def test_recorded_trace_is_that_of_the_result():
    planned = plan(SHOP, "{at: 2s, kill: leader(orders-0)}", duration_s=4)
    trace, trace_hash = record_in_simulation(planned, 1, lambda _: None)
    assert trace_hash == run_in_simulation(planned, 1, "").result.trace_hash
    assert len(list(select(trace, OvertimeBegan))) == 1


@pytest.mark.extended_except("pause|260ms|for: 5s|quota|shop ->")
@pytest.mark.parametrize(
    ("step", "outcome"),
    [
        ("at: 7s, pause: leader(orders-0)", "holds"),
        ("at: 5s, pause: r1, for: 8s", "holds"),
        ("at: 2s, slow: brokers -> r1, latency: 300ms", "holds"),
        ("at: 2s, reconfigure: {client: r1, work: 600ms}, for: 5s", "holds"),
        ("at: 2s, reconfigure: {client: r1, work: 600ms}", "violated"),
        ("at: 2s, reconfigure: {client: r1, work: 260ms}", "violated"),
        ("at: 1s, quota: {client: r1, consumer-byte-rate: 1KB/s}", "violated"),
        ("at: 2s, throttle: brokers -> r1, bandwidth: 2KB/s", "violated"),
        ("at: 2s, throttle: brokers -> r1, bandwidth: 4KB/s", "holds"),
        ("at: 2s, throttle: shop -> brokers, bandwidth: 1KB/s", "holds"),
        ("at: 7s, isolate: r1", "violated"),
    ],
)
def test_reader_passes_after_catching_up_unless_it_was_too_slow(step, outcome):
    run(GROUP, f"{{{step}}}", {ALL_READ: outcome, LOW_LAG: outcome}, duration_s=12, partitions=2)


@pytest.mark.extended_except(r"\[(?!work: 100ms)")
@pytest.mark.parametrize(
    ("settings", "steps", "outcome"),
    [
        ("work: 300ms", "{at: 4s, isolate: shop, for: 9s}", "violated"),
        ("work: 50ms", "{at: 4s, isolate: shop, for: 9s}", "holds"),
        ("work: 150ms", "{at: 1s, every: 4s, pause: r1, for: 3s}", "violated"),
        ("work: 10ms", "{at: 1s, every: 4s, pause: r1, for: 3s}", "holds"),
        ("work: 100ms, starts: 9s", "", "holds"),
    ],
)
def test_blocked_reader_is_still_compared_with_its_load(settings, steps, outcome):
    run(GROUP.replace("group: g", f"group: g, {settings}"), steps, {ALL_READ: outcome})


def test_transactional_producer_probes_each_partition_that_failed():
    config = "{delivery.timeout.ms: 3000, request.timeout.ms: 1000}"
    shop = f"shop: {{produce: orders, rate: 5/s, transactional-id: job, transaction: 1s, config: {config}}}"
    steps = "{at: 2s, fail: brokers, apis: [Produce], error: NOT_ENOUGH_REPLICAS, for: 6s}"
    result = run(shop, steps, {"finally: outage(shop) < 20s": "holds"}, duration_s=4, partitions=3).result
    assert result.failed + result.unknown > 1
    assert not result.has_outlasted_timeouts


def test_repeats_in_overtime_do_not_make_up_for_unread_records():
    member = MEMBER.replace("group: g", "group: g, work: 500ms").replace("}}", ", max.poll.interval.ms: 2000}}")
    result = run(f"{SHOP}, r1: {member}", "", {ALL_READ: "violated"}).result
    assert result.consumed > result.acked


def test_probes_with_acks_0_do_not_count_as_arrived():
    steps = "{id: f, at: 2s, stop: one(followers(orders-0)), for: 6s}"
    outcomes = {"eventually: isr-full, within: 20s, of: f": "holds"}
    result = run(SHOP.replace("}", ", acks: 0}"), steps, outcomes, duration_s=4).result
    assert result.delays[0].arrived == result.sent == 20


def test_headline_has_the_backlog_at_the_duration():
    result = run(GROUP, "{at: 2s, reconfigure: {client: r1, work: 600ms}}", {}).result
    (backlog,) = result.overtime.backlogs
    assert f"At 10 s, group g had processed only {50 - backlog.records} of 50 records." in harm.summary(result)
    assert result.consumed == result.groups[0].processed == 50


@pytest.mark.parametrize(("end", "effect"), [("", "kept the faults"), (", for: 1s", "extended the run")])
def test_headline_says_that_overtime_kept_a_fault_only_if_one_was_active(end, effect):
    result = run(SHOP, f"{{at: 2s, kill: leader(orders-0){end}}}", {}, duration_s=4).result
    assert f"Overtime {effect} from 4 s to 12 s." in harm.summary(result)


@pytest.mark.parametrize("keys", ["", "overtime: false"])
def test_reader_waits_for_the_last_transaction(keys):
    shop = "shop: {produce: orders, rate: 10/s, transactional-id: job, transaction: 1s}"
    reader = "r1: {consume: orders, config: {auto.offset.reset: earliest, isolation.level: read_committed}}"
    steps = "{at: 2s, slow: one(followers(orders-0)), latency: 200ms}"
    result = run_in_simulation(plan(f"{shop}, {reader}", steps, duration_s=6, keys=keys), 1, "").result
    assert result.consumed == result.acked > 0


@pytest.mark.extended_except(r"\[(?!.*kill: b3)")
@pytest.mark.parametrize(
    ("steps", "outcome"),
    [
        ("{id: f, at: 3s, reconfigure: {client: r1, work: 300ms}}", "violated"),
        ("{id: f, at: 3s, reconfigure: {client: r1, work: 300ms}, for: 6s}", "holds"),
        ("{id: f, at: 3s, pause: r1, for: 3s}, {at: 12s, reconfigure: {client: r1, work: 900ms}}", "holds"),
        ("{id: f, at: 3s, reconfigure: {client: r1, work: 300ms}}, {at: 15s, kill: b3, for: 1s}", "violated"),
    ],
)
def test_dip_of_a_growing_lag_is_no_recovery_unless_a_later_step_caused_the_growth(steps, outcome):
    run(GROUP, steps, {"eventually: 'lag(group:g) < 8', within: 10s, of: f": outcome}, duration_s=18)


@pytest.mark.parametrize(("lasts", "outcome"), [("", "violated"), (", for: 3s", "holds")])
def test_early_dip_does_not_end_the_load_for_a_deadline(lasts, outcome):
    steps = f"{{id: f, at: 4900ms, reconfigure: {{client: r1, work: 300ms}}{lasts}}}"
    run(GROUP, steps, {"eventually: lag(r1) < 2, within: 15s, of: f": outcome}, duration_s=5)


@pytest.mark.extended_except("16")
@pytest.mark.parametrize("duration_s", [14, 16, 18])
def test_lag_that_falls_with_each_commit_has_recovered(duration_s):
    clients = f"{SHOP}, r1: {{consume: orders, group: g}}"
    outcomes = {"eventually: 'lag(group:g) < 8', within: 10s, of: f": "holds"}
    run(clients, "{id: f, at: 3s, kill: one(followers(orders-0)), for: 1s}", outcomes, duration_s=duration_s)


@pytest.mark.parametrize(("bandwidth", "outcome"), [("3KB/s", "violated"), ("3KB/s, for: 6s", "holds")])
def test_dip_of_a_followers_growing_lag_is_no_recovery(bandwidth, outcome):
    steps = f"{{id: f, at: 2s, throttle: leader(orders-0) -> one(followers(orders-0)), bandwidth: {bandwidth}}}"
    outcomes = {"eventually: lag(orders-0) < 5, within: 12s, of: f": outcome}
    run(SHOP.replace("}", ", acks: 1}"), steps, outcomes, duration_s=15)


@pytest.mark.parametrize(("lasts", "outcome"), [(", for: 7s", "holds"), ("", "violated")])
def test_load_goes_on_for_a_deadline_after_the_duration(lasts, outcome):
    outcomes = {
        "eventually: isr-full, within: 20s, of: f": outcome,
        "finally: acked(shop) == 25": "holds",
        "finally: outage(shop) < 15s": "holds",
        "finally: no-lost-acks": "holds",
    }
    result = run(SHOP, f"{{id: f, at: 2s, stop: leader(orders-0){lasts}}}", outcomes, duration_s=5).result
    assert (
        harm.summary(result)[-1]
        == f"The load went on, uncounted, until {result.overtime.load_until_s:.0f} s for check c0."
    )


def test_load_for_a_deadline_breaks_no_limit_that_held():
    steps = "{id: f, at: 2s, stop: one(followers(orders-0)), for: 10s}, {at: 3s, slow: leader(orders-0), latency: 1ms}"
    steps += ", {at: 4900ms, reconfigure: {client: r1, work: 190ms}}"
    outcomes = {"eventually: isr-full, within: 20s, of: f": "holds", "always: 'lag(group:g) < 4'": "holds"}
    run(GROUP, steps, outcomes, duration_s=5)


def test_load_stops_at_the_duration_if_it_could_break_a_limit():
    steps = (
        "{id: f, at: 2s, stop: one(followers(orders-0)), for: 10s}, {at: 2s, reconfigure: {client: r1, work: 600ms}}"
    )
    outcomes = {"eventually: isr-full, within: 30s, of: f": "unknown", "finally: delay(r1) < 20s": "holds"}
    assert run(GROUP, steps, outcomes).result.overtime.loaded_checks == ()


def test_final_isr_includes_the_coordinators_partitions():
    run(GROUP, "{at: 2s, pause: coordinator(group:g)}", {"finally: isr-full": "holds"}, duration_s=4)


def test_backlog_that_is_skipped_later_is_not_subtracted_from_the_processed_records():
    member = "{consume: orders, group: g, config: {session.timeout.ms: 20000}}"
    result = run(f"{SHOP}, r1: {member}", "{at: 2s, kill: r1, for: 1s}", {}).result
    (backlog,) = result.overtime.backlogs
    assert result.groups[0].skipped == backlog.records
    assert f"At 10 s, group g had a backlog of {backlog.records} records." in harm.summary(result)


def test_rejected_probes_are_drawn_as_failures_and_not_counted():
    shop = "shop: {produce: orders, rate: 1/s, config: {delivery.timeout.ms: 2000, request.timeout.ms: 1000}}"
    result = run(
        shop, "{at: 1500ms, fail: brokers, apis: [Produce], error: TOPIC_AUTHORIZATION_FAILED}", {}, duration_s=4
    ).result
    lane = result.delays[0].lane
    assert result.failed == result.sent - result.acked == 2
    in_overtime = list(zip(lane.waited_s, lane.failed, strict=True))[lane.overtime_cell :]
    assert {failed > 0 for waited_s, failed in in_overtime if waited_s is not None} == {True}


def test_producer_whose_records_are_too_large_sends_no_probe():
    done = run("shop: {produce: orders, rate: 1/s, size: 2KB, config: {max.request.size: 1000}}", "", {}, duration_s=3)
    assert done.result.failed == len(list(select(done.trace, RecordSent))) == 3
    assert "Service did not recover in " in " ".join(harm.summary(done.result))


@pytest.mark.parametrize("checks", [{}, {"finally: delay(shop) < 1m": "holds", "finally: failed(shop) == 0": "holds"}])
@pytest.mark.parametrize("ending", ["", ", for: 5900ms"])
def test_slow_record_that_was_sent_just_before_the_duration_ends_in_overtime(checks, ending):
    shop = "shop: {produce: orders, rate: 30/m}"
    result = run(shop, f"{{at: 300ms, slow: shop -> brokers, latency: 1200ms{ending}}}", checks, duration_s=6.3).result
    assert result.delays[0].records == 4
    assert not result.delays[0].longest.is_lower_bound


def test_first_slow_record_at_the_end_decides_a_limit():
    shop, steps = "shop: {produce: orders, rate: 30/m}", "{at: 1s, hold: shop -> leader(orders-0), nth: 3}"
    result = run(shop, steps, {"finally: delay(shop) < 1m": "holds"}, duration_s=6.3).result
    assert result.delays[0].longest_end_s - result.delays[0].longest_s > 6
    assert result.delays[0].longest_s > 3
