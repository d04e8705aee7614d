"""A range finds the boundary between values that work and values that do not, and claims none without evidence."""

import csv
import json
import random
from decimal import Decimal
from itertools import islice, pairwise

import pytest
from tests.scenario.study.sweep_runs import DOCUMENT, Results, in_rounds, limit, planned

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.measured_checks import Explanation, MeasuredCheck
from fencepost.api.results import Sweep
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.study.formats.plots import plots_of
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.ranges.missing_check import missing_check_problem
from fencepost.scenario.study.ranges.search import Windows, next_step
from fencepost.scenario.study.ranges.values import is_range, parse_range
from fencepost.scenario.study.stated_sweep import stated_sweep
from fencepost.scenario.study.study import check_stated_sweep

SEEDS = range(1, 21)
CHECK = "expect=[{id: quick, finally: 'delay(p1) < 200ms'}]"


def searched(text, works):
    span, outcomes = parse_range("x", text), {}
    while not isinstance(step := next_step(span, SEEDS, outcomes), Windows):
        for value, seed in step:
            assert span.low <= value <= span.high and seed not in outcomes.setdefault(value, {})
            outcomes[value][seed] = works(value, seed)
    return step, outcomes


def swept(works, *vary, bad="different", order=list, limit=None, **options):
    """Search linger.ms without simulating. A run that does not work loses a record."""

    def run(combination, seed):
        if works(int(combination.values[-1]), seed, *combination.values[:-1]):
            return Outcome(combination, seed, "as-expected", Figures({LOST: 0}))
        outcome = {"different": "violated", "inconclusive": "unknown"}.get(bad)
        checks = (MeasuredCheck("quick", outcome, Explanation("a problem")),) if outcome else ()
        return Outcome(combination, seed, bad, Figures({LOST: 1}, frozenset([LOST])), checks)

    plan = planned(*vary, "linger.ms=10..1000", overrides=(CHECK,), **options)
    return Results(plan, islice(in_rounds(plan, run, order), limit))


@pytest.mark.parametrize(
    ("text", "values"),
    [
        ("4000..60000", "4000 20000 60000"),
        ("1..3", "1 2 3"),
        ("1s..60s", "1s 8s 60s"),
        ("100ms..2m", "100ms 3s 2m"),
        ("0s..10s", "0s 300ms 10s"),
        ("0..10s", "0s 300ms 10s"),
        ("0..50%", "0% 0.7% 50%"),
        ("-30s..30s", "-30s 0s 30s"),
        ("10/s..2000/s", "10/s 100/s 2000/s"),
        ("6/m..10/s", "6/m 1/s 10/s"),
        ("100B..1MB", "100B 10000B 1MB"),
        ("1KiB .. 1MiB", "1KiB 30KiB 1MiB"),
        ("10KB/s..1MB/s", "10KB/s 100KB/s 1MB/s"),
        ("1%..50%", "1% 7% 50%"),
        ("0.1..0.9", "0.1 0.3 0.9"),
        ("1..9223372036854775807", "1 3000000000 9223372036854775807"),
    ],
)
def test_middle_of_a_range_is_round_and_has_a_unit(text, values):
    span = parse_range("x", text)
    assert [*map(span.text, (span.low, span.between(span.low, span.high), span.high))] == values.split()


@pytest.mark.parametrize("text", ["../data", "'1..5'", "a..b", "1.5", "v1..2", "seq 1..5", "1st..last"])
def test_other_text_with_dots_is_a_value(text):
    assert not is_range(text)


@pytest.mark.parametrize("text", ["1..12", "0..100000", "4000..60000", "0s..60s", "-30s..30s", "0.1..0.9"])
@pytest.mark.parametrize("is_high_good", [True, False])
def test_search_brackets_any_boundary_within_its_precision(text, is_high_good):
    span, draw = parse_range("x", text), random.Random(1)
    for _ in range(5):
        boundary = span.low + (span.high - span.low) * Decimal(draw.uniform(0.01, 0.99))
        answer, outcomes = searched(text, lambda value, _, at=boundary: (value > at) == is_high_good)
        ((working, failing),) = answer.boundaries
        low, high = sorted((working, failing))
        assert low < boundary < high and (working == high) == is_high_good
        assert high - low <= max(min(abs(low), abs(high)) / 10, span.is_whole)
        assert len(outcomes[working]) == 20 and sum(len(by_seed) > 1 for by_seed in outcomes.values()) <= 12


@pytest.mark.parametrize("text", ["1..12", "0..1000", "4000..60000", "0s..60s", "-30s..30s", "0.1..0.9"])
@pytest.mark.parametrize("share", ["0.7", "1"])
def test_claimed_side_is_tried_in_steps_of_at_most_a_fifth(text, share):
    span = parse_range("x", text)
    answer, outcomes = searched(text, lambda value, _: value <= span.high * Decimal(share))
    (window,) = answer.windows
    for low, high in pairwise(sorted(value for value in outcomes if value <= window.high)):
        is_next_to_zero = 0 in (low, high) and high - low <= span.high / 1000
        assert is_next_to_zero or high - low <= max(min(abs(low), abs(high)) / 5, span.is_whole)


def test_failure_on_the_claimed_side_splits_it_into_confirmed_windows():
    answer, outcomes = searched("5000..20000", lambda value, _: value <= 13_000 and not 6800 < value < 8300)
    first, second = answer.windows
    assert first.low == 5000 and first.high <= 6800 < first.above and second.below < 8300 <= second.low
    assert second.high <= 13_000 < second.above
    assert all(len(outcomes[working]) == len(SEEDS) for working, _ in answer.boundaries)


@pytest.mark.parametrize(("text", "failing"), [("0..1000", "1"), ("0s..10s", "10ms")])
def test_search_ends_if_only_zero_works(text, failing):
    answer, _ = searched(text, lambda value, _: value == 0)
    assert [(good, parse_range("x", text).text(bad)) for good, bad in answer.boundaries] == [(0, failing)]


def test_search_continues_after_a_late_seed_fails_and_probes_with_that_seed():
    answer, outcomes = searched("1000..60000", lambda value, seed: value >= (25_000 if seed == 17 else 5000))
    ((working, failing),) = answer.boundaries
    assert failing < 25_000 <= working <= Decimal("1.1") * failing
    assert sum(map(len, outcomes.values())) <= 120


@pytest.mark.parametrize(
    ("works", "kind"),
    [
        (lambda value, seed: True, "all"),
        (lambda value, seed: False, "none"),
        (lambda value, seed: seed != 20, "none"),
        (lambda value, seed: value > 100 or seed != 20, "threshold"),
        (lambda value, seed: 200 < value < 400, "not monotonic"),
        (lambda value, seed: not 200 < value < 400, "not monotonic"),
    ],
)
def test_ends_that_agree_at_first_are_examined_further(works, kind):
    assert searched("10..1000", works)[0].kind == kind


@pytest.mark.parametrize(
    ("works", "headline", "closing"),
    [
        (
            lambda value, seed: value >= 100,
            "Every check holds from linger.ms=100, on 20 of 20 seeds. With 95, quick fails on 3 of 3. "
            "The default is 5.",
            "PASS: the checks hold from linger.ms=100.",
        ),
        (lambda value, seed: value <= 100, "Every check holds up to linger.ms=100,", "PASS: the checks hold up to"),
        (lambda value, seed: True, "Every check holds at all 29 values tried", "PASS: the checks hold throughout"),
        (lambda value, seed: False, "No value works", "FAIL: no value tried in linger.ms=10..1000 works."),
        (lambda value, seed: value == 100, "The results are not monotonic", "INCONCLUSIVE: the results are not"),
    ],
)
def test_headline_and_verdict_state_the_answer(works, headline, closing):
    results = swept(works)
    assert results.headline().startswith(headline) and results.closing_line().startswith(closing)
    assert results.is_complete and len(list(results.rows())) == results.expected_count


@pytest.mark.parametrize(
    ("works", "lowest", "highest"),
    [
        (lambda value, seed: value >= 100, 100, 100),
        (lambda value, seed: value <= 100, 100, 100),
        (lambda value, seed: 50 <= value <= 400, 80, 250),
    ],
)
def test_page_opens_on_the_threshold_or_inside_the_window(works, lowest, highest):
    summary = swept(works).page()
    assert lowest <= int(summary["rows"][summary["recommended_row"]]["labels"][0]) <= highest
    assert swept(lambda *_: False).page()["recommended_row"] is None


def test_result_without_a_threshold_gives_and_marks_its_windows():
    results = swept(lambda value, seed: not 200 < value < 400)
    assert "Every check holds with linger.ms=10..190 and 400..1000. With 205, quick fails" in results.headline()
    assert results.closing_line().endswith("the checks hold with linger.ms=10..190 and 400..1000.")
    assert (Sweep(results).thresholds, Sweep(results).windows) == ({"": None}, {"": [("10", "190"), ("400", "1000")]})
    assert [label for _, label in plots_of(results.answer)[0].thresholds] == ["190", "400"]


def test_seed_that_failed_is_tried_on_the_next_value_before_all_the_others():
    answer, outcomes = searched("10..1000", lambda value, seed: value >= (500 if seed == 17 else 100))
    confirmed = [value for value, by_seed in outcomes.items() if len(by_seed) == len(SEEDS)]
    assert sorted(confirmed) == [100, answer.windows[0].low]


@pytest.mark.parametrize(("name", "has_fractions"), [("log.cleaner.min.cleanable.ratio", True), ("linger.ms", False)])
def test_whole_ends_have_fractions_between_them_if_the_setting_has(name, has_fractions):
    span = planned(f"{name}=0..1").span
    assert (span.between(span.low, span.high) is not None) == has_fractions


def test_inconclusive_run_is_no_success():
    assert "quick is inconclusive on 3 of 3" in swept(lambda value, _: value >= 100, bad="inconclusive").headline()
    assert swept(lambda *_: False, bad="inconclusive").answer.exit_code == 1


def test_threshold_beside_a_crash_does_not_pass():
    assert swept(lambda value, _: value >= 100, bad="crashed").closing_line().startswith("INCONCLUSIVE")


@pytest.mark.parametrize("missing", [1, 17, 30])
def test_interrupted_search_claims_nothing(missing, tmp_path):
    def works(value, _):
        return value >= 100

    results = swept(works, limit=swept(works).count - missing)
    assert "no answer yet" in results.save(tmp_path).read_text()
    assert (results.answer.exit_code, Sweep(results).thresholds) == (3, {"": None})


def test_more_seeds_are_all_used_to_confirm():
    assert "on 50 of 50 seeds" in swept(lambda value, _: value >= 100, seeds=50).headline()


def test_rows_do_not_depend_on_the_order_in_which_runs_end():
    def works(value, seed):
        return value >= 20 * seed

    assert list(swept(works).rows()) == list(swept(works, order=reversed).rows())


def test_each_combination_has_its_own_threshold_and_mark():
    results = swept(lambda value, _, acks: value >= (100 if acks == "1" else 300), "acks=1,all")
    assert Sweep(results).thresholds == {"acks=1": "100", "acks=all": "300"}
    assert results.headline().splitlines()[1].startswith("acks=all: Every check holds from linger.ms=300")
    (plot,) = plots_of(results.answer)
    places = {point.text.partition(":")[0]: point.x for series in plot.series for point in series.points}
    assert plot.thresholds == [(places["acks=1, linger.ms=100"], "100"), (places["acks=all, linger.ms=300"], "300")]
    assert results.page()["experiment"]["vary"] == ["acks=1,all", "linger.ms=10..1000"]


def test_each_variant_has_its_own_threshold():
    results = swept(lambda value, _: value >= 100, variants=[None, "slower"])
    assert Sweep(results).thresholds == {"variant=as written": "100", "variant=slower": "100"}


@pytest.mark.parametrize(
    ("vary", "message"),
    [
        (["linger.ms=1..5", "latency=1ms..5ms"], "can search only one"),
        (["linger.ms=1..5,9"], "either one range or a list"),
        (["linger.ms=5..1"], "from the lower value"),
        (["linger.ms=5..5"], "from the lower value"),
        (["linger.ms=5.."], "a number at each end"),
        (["linger.ms=1...5"], "a number at each end"),
        (["latency=1..5s"], "a unit of the same kind"),
        (["latency=1s..5MB"], "a unit of the same kind"),
        (["latency=1..5"], "with steps/lag/latency=1"),
    ],
)
def test_bad_range_is_rejected_before_any_run(vary, message):
    with pytest.raises(ScenarioError, match=message):
        planned(*vary)


def test_scenario_states_a_range_as_text_and_needs_a_check():
    stated = "sweep/vary/rate=5/s..50/s"
    assert stated_sweep(make_plan(DOCUMENT, None, (stated,))).variations[0].has_range
    check_stated_sweep(make_plan(DOCUMENT, None, (stated, CHECK)))
    with pytest.raises(ScenarioError, match="no check of its own"):
        check_stated_sweep(make_plan(DOCUMENT, None, (stated,)))
    with pytest.raises(ScenarioError, match="write a list"):
        stated_sweep(make_plan(DOCUMENT, None, ("sweep/vary/rate=5/s",)))


@pytest.mark.parametrize(
    ("harm", "condition"),
    [
        (LOST, "no-lost-acks"),
        (Figure("skipped"), "worked-at-least-once"),
        (Figure("failed"), "failed == 0"),
        (Figure("wait", "p1", "producer"), "delay(client:p1) < 4s"),
        (Figure("wait", "billing", "group"), "delay(group:billing) < 4s"),
    ],
)
def test_proposed_check_is_valid_and_limits_the_harm(harm, condition):
    runs = [Figures({harm: 8}, frozenset([harm])), Figures({harm: 0})]
    problem = missing_check_problem(None, runs, [make_plan(DOCUMENT, None, ("clients/r1/group=billing",))])
    overrides = "clients/r1/group=billing", f"expect={problem.partition('expect: ')[2]}"
    assert [check.statement for check in make_plan(DOCUMENT, None, overrides).checks] == [condition]


def test_search_in_which_no_value_works_has_a_cause_beside_one_with_a_threshold():
    answer = swept(lambda value, _, acks: acks == "all" and value < 100, "acks=all,1").answer
    assert answer.exit_code == 1
    assert [cause.outcome.combination.values[0] for cause in answer.causes] == ["all", "1"]


def test_check_that_fails_only_far_from_the_threshold_has_a_cause():
    def run(combination, seed):
        value = int(combination.values[0])
        checks = (limit("near", value, 100), limit("far", value, 900))
        return Outcome(combination, seed, "different" if value > 100 else "as-expected", Figures({LOST: 0}), checks)

    plan = planned("linger.ms=10..1000", overrides=(CHECK,))
    near, far = Results(plan, in_rounds(plan, run)).answer.causes
    assert (near.check, far.check, far.text, far.subject) == ("near", "far", "Cause of far.", "linger.ms=1000")
    assert int(near.outcome.combination.values[0]) <= 110


@pytest.mark.thorough
def test_range_without_a_check_is_rejected_with_one_to_add(command):
    done = command("--vary=latency=1ms..2s", "--no-report")
    assert done.exit_code == 2 and "delay(client:" in done.stderr and not done.stdout


@pytest.mark.thorough
def test_command_finds_the_threshold_and_replays_the_nearest_failure(command, tmp_path):
    done = command("--vary=latency=10ms..400ms", f"--set={CHECK}", "--set=clients/r1=null", "--report=saved")
    rows = list(csv.DictReader((tmp_path / "saved/sweep.csv").read_text().splitlines()))
    failure = next(row for row in rows if row["verdict"] == "different")
    printed = " ".join(done.stdout.split())
    assert done.exit_code == 0 and f"With {failure['latency']}, quick fails" in printed
    assert "The scenario has 5ms." in printed and failure["replay"] in printed
    plot, *_ = json.loads((tmp_path / "saved/summary.json").read_text())["comparison"]["plots"]
    assert f"up to latency={plot['thresholds'][0][1]}," in printed
