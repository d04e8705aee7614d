"""What a passing check states was true in that run. Each rule has a use that it catches, and one that it accepts."""

import pytest

from fencepost.scenario import make_plan, read_document, run_in_simulation

pytestmark = pytest.mark.thorough


def result_of(text, topic="{replicas: [[b1, b2, b3]]}", profile="fast"):
    cluster = f"cluster: {{controllers: 1, profile: {profile}, topics: {{orders: {topic}}}}}"
    return run_in_simulation(make_plan(read_document(f"lab: v2\nname: pass\n{cluster}\n{text}")), 1, "").result


def outcomes(result, count):
    return [check.outcome for check in result.checks[:count]]


def test_send_that_timed_out_counts_against_a_limit_on_failed():
    result = result_of("""
duration: 4s
clients: {shop: {produce: orders, rate: 5/s, config: {delivery.timeout.ms: 600, request.timeout.ms: 500}}}
steps: [{id: hang, at: 1s, pause: b1, for: 1s}]
expect:
  - finally: failed(shop) == 0
  - always: failed < 1
  - never: failed(shop) > 0
  - sometimes: failed(shop) > 0
  - finally: failed(shop) < 50
  - {always: failed(shop) == 0, between: [0s, hang]}
""")
    assert result.failed == 0
    assert outcomes(result, 6) == [*["violated"] * 4, "holds", "holds"]
    assert f"failed(shop) was 0, plus {result.unknown} with a timeout" in result.checks[0].detail


def test_check_covers_each_firing_of_its_step():
    result = result_of("""
duration: 13s
clients: {shop: {produce: orders, rate: 5/s}}
steps:
  - {id: hiccup, at: 1s, every: {period: 4s, count: 3}, pause: b2, for: 200ms}
  - {id: mark, at: 3s, every: {period: 4s, count: 3}, note: two seconds later}
  - {id: jam, at: 5500ms, slow: b3 -> b1, latency: 900ms, for: 1s}
expect:
  - {always: delay(shop) < 500ms, within: 2s, of: hiccup}
  - {always: delay(shop) < 500ms, between: [hiccup, mark]}
  - {always: delay(shop) < 500ms, between: [hiccup.end, hiccup + 2s]}
  - {sometimes: acked(shop) < 20, within: 2s, of: hiccup}
  - {always: delay(shop) < 5s, within: 2s, of: hiccup}
  - {always: no-lost-acks, within: 2s, of: hiccup}
  - {always: delay(shop) < 5s, within: 6s, of: hiccup}
""")
    assert outcomes(result, 7) == [*["violated"] * 4, "holds", "holds", "unknown"]
    late, _, _, _, quick = result.checks[:5]
    assert (late.id, late.window_s) == ("check-1", (5.0, 7.0))
    assert late.detail.startswith("firing 2 of hiccup: ")
    assert quick.detail == "for each of 3 firings of hiccup"
    assert [value > 500 for _, value in quick.term_values] == [True]


def test_last_window_of_an_endless_repetition_may_outlast_the_run():
    result = result_of("""
duration: 6s
clients: {shop: {produce: orders, rate: 5/s}}
steps: [{id: hiccup, at: 1s, every: 2s, pause: b2, for: 200ms}]
expect: [{always: delay(shop) < 1s, within: 2s, of: hiccup}]
""")
    assert (result.verdict, result.checks[0].detail) == ("as-expected", "for each of 2 firings of hiccup")


@pytest.mark.parametrize(
    ("count", "every", "outcome"),
    [(100, "1s", "holds"), (7, "1s", "violated"), (100, "{period: 1s, count: 4}", "unknown")],
)
def test_last_firing_may_be_too_late_for_its_condition(count, every, outcome):
    result = result_of(f"""
duration: 4s
clients: {{shop: {{produce: orders, rate: 5/s, count: {count}}}}}
steps: [{{id: hiccup, at: 1s, every: {every}, pause: b3, for: 400ms}}]
expect: [{{sometimes: lag(orders-0) > 0, between: [hiccup, hiccup.end]}}]
""")
    assert outcomes(result, 1) == [outcome]


def test_each_firing_needs_a_recovery_of_its_own():
    text = """
duration: 17s
clients: {shop: {produce: orders, rate: 5/s}}
steps:
  - {id: crash, at: 1s, every: {period: 8s, count: 2}, kill: b2, for: 4s}
  - {at: 12s, isolate: b2, for: %s}
expect: [{eventually: isr-full, within: 3s, of: crash.end}]
"""
    assert outcomes(result_of(text % "500ms"), 1) == ["holds"]
    assert outcomes(result_of(text % "5s"), 1) == ["violated"]


@pytest.mark.parametrize(("work", "outcome"), [("1ms", "holds"), ("400ms", "violated")])
def test_final_lag_leaves_out_the_probe(work, outcome):
    result = result_of(f"""
duration: 5s
clients:
  shop: {{produce: orders, rate: 5/s}}
  r1: {{consume: orders, group: g, commit: after, work: {work}, config: {{auto.offset.reset: earliest}}}}
expect: [{{finally: "metric(lag, group:g) == 0"}}]
""")
    assert outcomes(result, 1) == [outcome]


@pytest.mark.parametrize(("starts", "verdict"), [("0s", "inconclusive"), ("1500ms", "as-expected")])
def test_expired_certificate_needs_a_new_connection(starts, verdict):
    text = f"""
duration: 3s
clients: {{shop: {{produce: orders, rate: 5/s, starts: {starts}}}}}
steps: [{{at: 1200ms, expire-certificate: b1, for: 1s}}]
"""
    assert result_of(text, profile="fast, security: both").verdict == verdict


@pytest.mark.parametrize(("keys", "verdict"), [("", "inconclusive"), (", for: 1s", "as-expected")])
def test_clock_fault_needs_a_running_node(keys, verdict):
    steps = f"[{{at: 500ms, kill: b3{keys}}}, {{at: 1s, clock: b3, bump: 1m}}]"
    assert result_of(f"duration: 3s\nclients: {{shop: {{produce: orders}}}}\nsteps: {steps}").verdict == verdict


def test_window_that_the_run_cut_short_decides_nothing():
    result = result_of("""
duration: 3s
overtime: false
clients: {shop: {produce: orders, rate: 5/s, acks: 1}}
steps: [{id: freeze, at: 2500ms, pause: b2}]
expect:
  - {always: no-lost-acks, within: 60s, of: freeze}
  - {always: isr-full}
  - {always: no-lost-acks, between: [0s, freeze]}
  - {always: isr-full, within: 200ms, of: freeze}
""")
    assert outcomes(result, 4) == ["unknown", "unknown", "holds", "holds"]


def test_check_of_aborted_reads_names_the_consumer_that_it_exempts():
    result = result_of("""
duration: 5s
clients:
  shop: {produce: orders, rate: 4/s, transactional-id: shop, transaction: 1s, abort-every: 2}
  careless: {consume: orders, config: {auto.offset.reset: earliest}}
  careful: {consume: orders, config: {isolation.level: read_committed, auto.offset.reset: earliest}}
expect: [{finally: aborted-never-read}, {finally: aborted-never-read, client: careful}]
""")
    assert outcomes(result, 2) == ["holds", "holds"]
    assert [check.detail.startswith("Consumer careless") for check in result.checks[:2]] == [True, False]


@pytest.mark.parametrize(("keys", "outcome"), [("", "unknown"), ("count: 1", "holds")])
def test_limit_is_unknown_if_the_run_ends_before_the_next_record_meets_the_fault(keys, outcome):
    result = result_of(f"""
duration: 2s
overtime: false
clients: {{shop: {{produce: orders, rate: 6/m, {keys}}}}}
steps: [{{at: 1s, kill: b2}}]
expect: [{{finally: outage(shop) < 1m}}]
""")
    assert outcomes(result, 1) == [outcome]


@pytest.mark.parametrize(
    ("rate", "is_idle"),
    [("producer-byte-rate: 1KB/s", False), ("producer-byte-rate: 9MB/s", True), ("consumer-byte-rate: 1KB/s", True)],
)
def test_quota_that_delays_nothing_passes_and_is_named(rate, is_idle):
    result = result_of(f"""
duration: 2s
clients: {{shop: {{produce: orders, rate: 10/s, size: 1KB}}}}
steps: [{{id: limit, at: 200ms, quota: {{client: shop, {rate}}}}}]
""")
    assert result.verdict == "as-expected"
    assert ("the quota of step limit delayed no request" in result.warnings) == is_idle


def test_deadline_after_a_fault_that_outlasts_the_duration_is_awaited():
    result = result_of("""
duration: 5s
clients: {shop: {produce: orders, rate: 5/s}}
steps: [{id: crash, at: 1s, kill: b2, for: 6s}]
expect: [{eventually: isr-full, within: 3s, of: crash.end}, {eventually: isr-full, within: 1ms, of: crash.end}]
""")
    assert outcomes(result, 2) == ["holds", "violated"]


def test_check_with_the_id_of_a_built_in_one_decides_the_verdict():
    result = result_of("""
duration: 1s
clients: {shop: {produce: orders, rate: 5/s}}
expect: [{id: recovered, finally: acked == 0}, {id: contract, finally: acked > 0}]
""")
    assert (outcomes(result, 2), result.verdict) == (["violated", "holds"], "different")
