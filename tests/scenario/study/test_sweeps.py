"""A sweep validates everything first, reports each run as it was, and keeps the user's text as text."""

import csv
import io
import json
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from tests.scenario.study.sweep_runs import (
    DOCUMENT,
    OF_P1,
    OF_R1,
    STEADY,
    WAIT,
    measured,
    planned,
    results_with,
    simulated,
)

from fencepost.analysis.report.csv_rows import write_csv
from fencepost.analysis.report.figures.definitions import LOST, READ_WAIT, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.figures.text import table_lines
from fencepost.analysis.report.remarks import remarks_of
from fencepost.api.results import Sweep
from fencepost.cli.runs import study_command
from fencepost.cli.runs.single_run import run_and_save
from fencepost.scenario import ScenarioError, make_plan
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats import plots
from fencepost.scenario.study.formats.files import notebook_html
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.variations import parse_variation

RELEASED_COLUMNS = "variant,seed,verdict,acked,failed,unknown,lost,duplicates,leaderless_s,p50_ms,p99_ms,"


def test_comma_in_brackets_or_quotes_belongs_to_its_value():
    assert parse_variation("a=[[b1, b2]], {x: 1, y: 2},'c,d'").values == ("[[b1, b2]]", "{x: 1, y: 2}", "'c,d'")


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("acks", "clients/p1/acks"),
        ("linger.ms", "clients/p1/config/linger.ms"),
        ("r1/request.timeout.ms", "clients/r1/config/request.timeout.ms"),
        ("min.insync.replicas", "cluster/config/min.insync.replicas"),
        ("retention.ms", "cluster/topics/t/config/retention.ms"),
        ("t/min.insync.replicas", "cluster/topics/t/config/min.insync.replicas"),
        ("latency", "steps/lag/latency"),
        ("duration", "duration"),
        ("step-jitter", "step-jitter"),
    ],
)
def test_short_name_stands_for_its_only_path(name, path):
    assert full_paths(name, DOCUMENT) == [path]


@pytest.mark.parametrize("name", ["linger.ms", "*/linger.ms", "p*/linger.ms", "clients/*/config/linger.ms"])
def test_one_name_sets_or_varies_a_setting_of_all_clients_that_have_it(name):
    second = "clients/p2={produce: t, config: {linger.ms: 1}}"
    (varied,) = planned(f"{name}=7", overrides=(second,)).combinations
    for overrides in (varied.overrides, (second, f"{name}=7")):
        clients = make_plan(DOCUMENT, None, overrides).clients.values()
        assert [client.config.get("linger.ms") for client in clients] == ["7", None, "7"]


def test_compression_ratio_stands_for_the_producers_with_a_size():
    document = make_plan(DOCUMENT, None, ("clients/p2={produce: t, size: 1KB}",)).document
    assert full_paths("compression-ratio", document) == ["clients/p2/compression-ratio"]


def test_pattern_of_configs_matches_only_the_stated_ones():
    stated = [
        "cluster/config/controller.quorum.fetch.timeout.ms",
        "cluster/config/controller.quorum.election.timeout.ms",
    ]
    document = make_plan(DOCUMENT, None, tuple(f"{path}=100" for path in stated)).document
    assert full_paths("controller.quorum.*.timeout.ms", document) == stated


def test_set_takes_top_level_keys_and_corrects_a_misspelled_part():
    assert make_plan(DOCUMENT, None, ("seed=4",)).scenario.seed == 4
    with pytest.raises(ScenarioError, match="did you mean clients"):
        make_plan(DOCUMENT, None, ("clinets/p1/acks=1",))


@pytest.mark.parametrize(
    ("vary", "options", "message"),
    [
        (["acks"], {}, "such as acks=1,all"),
        (["acks=1,"], {}, "a value is missing"),
        (["acks=1,1"], {}, "listed twice"),
        (["acks=1,7"], {}, "with clients/p1/acks=7"),
        (["ackz=1"], {}, "did you mean"),
        (["seed=1,2"], {}, "number of seeds"),
        (["latency=1ms"], {"overrides": ("cluster/network/latency=1ms",)}, "could mean"),
        (["*=1"], {}, "matches every setting"),
        (["x*/acks=1"], {}, "no setting"),
        (["p1/acks=1"], {"overrides": ("acks=0",)}, "both set and varied"),
        (["acks=1", "clients/p1/acks=all"], {}, "varied twice"),
        (["acks=1"], {"overrides": ("clients/p1/acks=0",)}, "both set and varied"),
        (["acks=0,1"], {"seeds": 5001}, "the limit is"),
    ],
)
def test_bad_sweep_is_rejected_before_any_run(vary, options, message):
    with pytest.raises(ScenarioError, match=message):
        planned(*vary, **options)


@pytest.mark.thorough
def test_variant_runs_with_given_seed():
    first, slower = (simulated(DOCUMENT, Combination(variant, (), ()), 3) for variant in (None, "slower"))
    figures = first.figures.by_name()
    assert (first.verdict, first.seed, figures["acked"], slower.figures.by_name()["acked"]) == (
        "as-expected",
        3,
        20,
        10,
    )
    assert 0 < figures["p50_ms"] <= figures["p99_ms"]


def test_table_of_seeds_counts_verdicts_and_shows_ranges_and_medians():
    results = results_with(planned(seeds=3), [("as-expected", 0), ("different", 4), ("as-expected", 0)])
    *_, row, median = table_lines(results.table(), with_medians=True)
    assert "2 passed, 1 failed  0 to 4" in row and median.split() == ["median", "0"]
    assert results.answer.exit_code == 1


@pytest.mark.parametrize(
    ("lost", "headline", "worst_seed"),
    [
        ([2, 0, 15], "2 of 3 seeds lost 2 to 15 records.", 3),
        ([0, 1, 1], "2 of 3 seeds lost 1 record.", 2),
        ([0, 0, 0], "No acknowledged record was lost in the 3 seeds tried.", None),
        ([0, 0], "No acknowledged record was lost in the 2 seeds tried.", None),
        ([0, None, 0], "For 1 of 3 seeds, it is not known whether records were lost.", None),
    ],
)
def test_seeds_lead_with_how_often_and_how_much(lost, headline, worst_seed):
    results = results_with(planned(seeds=3), [("as-expected", value) for value in lost])
    worst = results.answer.most_harmed
    assert (results.headline(), worst and worst.outcome.seed) == (headline, worst_seed)


@pytest.mark.parametrize(
    ("vary", "seeds", "lost", "headline"),
    [
        ("acks=0,1,all", 1, [4, 4, 0], "2 of 3 runs lost records, all with acks=0 or acks=1."),
        ("acks=0,1,all", 1, [4], "1 of 1 run lost 4 records."),
        ("acks=1,all", 2, [3, 0, 0, 0], "1 of 4 runs lost records, with acks=1."),
        (
            "acks=1,all",
            2,
            [3, 0, 4, None],
            "2 of 4 runs lost records, all with acks=1. For 1 of 4 runs, it is not known whether records were lost.",
        ),
        (
            "rate=1/s,2/s,3/s,4/s,5/s",
            1,
            [0, 0, 0, 4, 4],
            "2 of 5 runs lost records, all with rate=4/s or rate=5/s.",
        ),
        (
            "linger.ms=" + ",".join(map(str, range(20))),
            1,
            [0, 4] * 10,
            "10 of 20 runs lost 4 records. Records lost: 0 for linger.ms=0; 4 for linger.ms=19.",
        ),
    ],
)
def test_headline_names_what_the_affected_runs_share(vary, seeds, lost, headline):
    results = results_with(planned(vary, seeds=seeds), [("as-expected", value) for value in lost])
    assert results.headline().partition(" With only")[0] == headline


@pytest.mark.parametrize(("lost", "is_doubtful"), [([4, 0], True), ([4, 4], False), ([4, 0] * 3, False)])
def test_difference_between_few_seeds_can_be_chance(lost, is_doubtful):
    results = results_with(planned("acks=1,all", seeds=len(lost) // 2), [("as-expected", value) for value in lost])
    assert results.headline().endswith("a difference can be chance.") == is_doubtful


@pytest.mark.parametrize(
    ("figure", "amounts", "lower_bounds", "start"),
    [
        (LOST, [3, 24, 0, 0], (), "2 of 4 runs lost records, all with acks=1."),
        (LOST, [0, 3, 0, 0] * 2, (), "2 of 8 runs lost records, all with acks=1 and linger.ms=9."),
        (WAIT, [2, 8, 2, 8.1], (), "Longest write wait: 2.0 s for linger.ms=0; 8.0 to 8.1 s for linger.ms=9."),
        (WAIT, [2, 3, 2, 3, 4, 5, 4, 3], (), "No setting made a clear difference to these figures."),
        (WAIT, [2, 8, 2, 8], [WAIT], "No setting made a clear difference before the runs ended."),
        (WAIT, [2, 2, 2, None], (), "Longest wait: 2.0 s."),
    ],
)
def test_headline_names_only_the_settings_that_made_a_difference(figure, amounts, lower_bounds, start):
    sweep = planned("acks=1,all", "linger.ms=0,9", seeds=len(amounts) // 4)
    results = measured(sweep, [{figure: amount} for amount in amounts], lower_bounds=lower_bounds)
    assert results.headline().startswith(start)


def test_headline_names_a_setting_that_changed_only_the_verdict():
    results = results_with(planned("acks=1,all"), [("as-expected", 0), ("different", 0)])
    assert results.headline().startswith("1 of 2 runs failed a check, with acks=all.")


@pytest.mark.parametrize(
    ("overrides", "columns"),
    [
        ((), [LOST, WRITE_WAIT]),
        (("steps=[]",), [STEADY]),
        (("measure={from: 100ms}",), [LOST, WRITE_WAIT, STEADY]),
        (("expect=[{id: quick, finally: 'latency(p1, p99) < 1s'}]",), [LOST, WRITE_WAIT]),
        (("expect=[{id: once, finally: no-duplicates}]",), [LOST, WRITE_WAIT, Figure("duplicates")]),
    ],
)
def test_columns_and_their_note_follow_the_faults_and_what_was_stated(overrides, columns):
    figures = WAIT, STEADY, *map(Figure, ("p99", "duplicates", "window_from", "window_until"))
    values = [dict.fromkeys(figures, amount) for amount in (1, 9)]
    results = measured(planned("acks=1,all", overrides=overrides), values, harmful=())
    assert (results.table().columns, len(results.answer.notes_on(results.table().columns))) == (
        columns,
        STEADY in columns,
    )


@pytest.mark.parametrize("reads_s", [(45, 45), (0.6, 1.8)])
def test_wait_of_a_reader_hides_no_wait_of_a_producer(reads_s):
    values = [
        {WAIT: read_s, OF_R1: read_s, OF_P1: write_s} for read_s, write_s in zip(reads_s, (0.006, 1.8), strict=True)
    ]
    results = measured(planned("acks=1,all"), values)
    assert results.table().columns == [LOST, WRITE_WAIT, READ_WAIT]
    assert results.headline().startswith("Longest write wait: 6 ms for acks=1; 1.8 s for acks=all.")


@pytest.mark.parametrize(("producers", "cells"), [(2, ["1.0 s", "2.0 s"]), (4, ["4.0 s"])])
def test_only_a_few_producers_have_a_column_each(producers, cells):
    waits = {Figure("wait", f"p{number}", "producer"): number for number in range(1, producers + 1)}
    table = measured(planned("acks=1"), [waits]).table()
    assert list(map(table.rows[0].cell, table.columns)) == ["0", *cells]


@pytest.mark.thorough
def test_checked_terms_show_the_values_that_decided_them():
    checks = (
        "{finally: 'latency(p1, p90) < 100ms'}, {finally: 'delay(client:p1) > 300ms'},"
        "{always: 'delay(p1) < 100ms', id: early, between: [500ms, 1s]}, {always: '1 < rate(acked(p1))'}"
    )
    overrides = "duration=8s", "steps=[{at: 6s, hold: p1 -> brokers, for: 400ms}]", f"expect=[{checks}]"
    results = results_with(planned(overrides=overrides), [])
    results.add(simulated(DOCUMENT, results.study.combinations[0], 1))
    shown = {figure.title: results.table().values(figure)[0] for figure in results.table().columns}
    assert shown["final latency(p1, p90)"] < 100 < shown["delay(client:p1)"]
    assert shown["delay(p1) during early"] < 100
    assert 1 < shown["lowest rate(acked(p1))"] < 20
    assert "p99 latency" not in shown


@pytest.mark.parametrize(("overrides", "words"), [((), "not recovered"), (("steps=[]",), "not caught up")])
def test_only_a_sweep_with_faults_speaks_of_recovery(overrides, words):
    results = measured(planned("acks=1,all", overrides=overrides), [{WAIT: 3}] * 2, lower_bounds=[WAIT])
    assert words in results.headline()


def test_lower_bound_of_zero_is_no_difference_to_a_count():
    failed = Figure("failed")
    results = results_with(planned("acks=1,all", figures=[failed]), [("as-expected", 0)], failed)
    blocked = Figures({failed: 0}, lower_bounds=frozenset([failed]))
    results.add(Outcome(results.study.combinations[1], 1, "as-expected", blocked))
    assert "Failed sends" not in results.headline()


def test_chosen_figure_has_a_column_even_if_no_run_measured_it():
    assert measured(planned("acks=1,all", figures=[STEADY]), [{}, {}]).table().columns == [STEADY]


@pytest.mark.thorough
def test_checked_lag_and_consumed_have_columns(command):
    checks = "--set=expect=[{always: lag(r1) < 5}, {finally: consumed(r1) > 0}]"
    batching = "--set=fetch.min.bytes=100000", "--vary=fetch.max.wait.ms=20,500"
    options = checks, *batching, "--set=auto.offset.reset=earliest", "--no-report"
    fast, slow = map(json.loads, command(*options, "--json").stdout.splitlines())
    assert fast["checked(highest lag(r1))"] < 5 < slow["checked(highest lag(r1))"]
    assert fast["checked(final consumed(r1))"] == fast["acked"]
    assert {"lag(r1)", "consumed(r1)"} <= set(command(*options).stdout.split())


def test_plot_files_are_named_by_subject_and_include_figures_that_the_page_omits(tmp_path):
    values = [{WAIT: amount, Figure("wait", "p1", "producer"): amount, Figure("p99"): amount} for amount in (2, 9)]
    measured(planned("acks=1,all"), values).save(tmp_path)
    assert {file.name for file in tmp_path.glob("*.svg")} == {
        "wait_s.svg",
        "wait_s-p1.svg",
        "write_wait_s.svg",
        "p99_ms.svg",
    }


def test_records_missed_before_the_start_have_one_column():
    missed = Figure("missed")
    values = [{missed: amount, Figure("unread"): amount} for amount in (0, 62)]
    assert measured(planned("acks=1,all"), values, [missed]).table().columns == [LOST, missed]


@pytest.mark.parametrize(("p99s", "is_shown"), [((5, 5), False), ((5, 50), True)])
def test_harm_displaces_only_an_unchanged_percentile(p99s, is_shown):
    values = [{WAIT: 9, STEADY: 5, Figure("steady_p99"): p99} for p99 in p99s]
    results = measured(planned("acks=1,all", overrides=("steps=[]",)), values)
    assert (Figure("steady_p99") in results.table().columns) == is_shown


@pytest.mark.parametrize(("sizes", "is_shown"), [((1, 1), False), ((1, 5), True)])
def test_batch_size_is_shown_if_a_setting_changed_it(sizes, is_shown):
    batch = Figure("records_per_batch")
    results = measured(planned("linger.ms=0,9", overrides=("steps=[]",)), [{batch: size} for size in sizes])
    assert (batch in results.table().columns) == is_shown


@pytest.mark.parametrize(("lost", "plotted"), [(0, Figure("p50")), (4, LOST)])
def test_figure_outside_the_table_is_plotted_only_if_no_column_changes(lost, plotted):
    values = [{LOST: 0, Figure("p50"): 100}, {LOST: lost, Figure("p50"): 900}]
    results = measured(planned("acks=1,all"), values)
    assert Figure("p50") not in results.table().columns
    assert [plot.figure for plot in plots.plots_of(results.answer)] == [plotted]


def test_chosen_figures_get_no_other_plot():
    values = [{LOST: 0, Figure("p50"): p50} for p50 in (100, 900)]
    assert not plots.plots_of(measured(planned("acks=1,all", figures=[LOST]), values).answer)


def test_figure_that_is_always_zero_has_no_plot(tmp_path):
    backlogs = Figure("pending"), Figure("pending", "r1", "consumer"), Figure("pending", "p1", "producer")
    results = measured(planned("acks=1,all"), [dict.fromkeys(backlogs, 0)] * 2)
    assert "pending" not in results.save(tmp_path).read_text()
    assert list(tmp_path.glob("*.svg")) == []


def test_equal_columns_have_one_plot_and_a_file_each(tmp_path):
    harms = LOST, Figure("skipped")
    results = measured(planned("acks=1,all"), [dict.fromkeys(harms, amount) for amount in (4, 0)], harms)
    assert [plot.figure for plot in plots.plots_of(results.answer)] == [LOST]
    results.save(tmp_path)
    assert {file.name for file in tmp_path.glob("*.svg")} == {"lost.svg", "skipped.svg"}


@pytest.mark.thorough
@pytest.mark.extended
def test_figures_of_a_blocked_producer_are_lower_bounds(command):
    blocked = "--set=duration=5s", "--set=steps=[{id: cut, at: 2s, isolate: p1}]", "--vary=acks=all", "--no-report"
    lower_bounds = json.loads(command(*blocked, "--json").stdout)["lower_bounds"].split("; ")
    assert {"steady_p50_ms", "failed", "unknown"} <= set(lower_bounds)
    assert "steady" in command(*blocked, "--verbose").stdout and "steady" not in command(*blocked).stdout


def test_sweep_without_clients_leads_with_the_controllers():
    results, values = results_with(planned(), []), {LOST: 0, Figure("acked"): 0, Figure("inactive"): 0.312}
    results.add(Outcome(*next(iter(results.study.runs())), "as-expected", Figures(values)))
    assert results.headline() == "The cluster had no active controller for 312 ms."


def test_sweep_does_not_deny_a_loss_in_overtime():
    results, figures = results_with(planned(), []), Figures({LOST: 0, Figure("acked"): 9})
    results.add(Outcome(*next(iter(results.study.runs())), "as-expected", figures, has_lost_in_overtime=True))
    assert "lost probes that were sent after the duration" in results.headline()
    assert "No acknowledged record was lost" not in results.headline()


def test_sweep_without_acknowledged_records_does_not_claim_that_they_survived():
    results = results_with(planned(), [])
    results.add(Outcome(*next(iter(results.study.runs())), "as-expected", Figures({LOST: 0, Figure("acked"): 0})))
    assert results.headline() == "No record was acknowledged in the only seed tried."


@pytest.mark.thorough
def test_pages_say_what_each_time_means(tmp_path):
    results, times = results_with(planned(), []), {Figure("unwritable"): 9, WAIT: 3, OF_P1: 3}
    results.add(Outcome(*next(iter(results.study.runs())), "as-expected", Figures(times, frozenset(times))))
    for page in (results.save(tmp_path).read_text(), notebook_html(results.answer)):
        assert "Total outage: writes made no progress" in page and "Wait: one record" in page


def test_each_variant_has_its_own_distribution():
    results = results_with(planned(seeds=2, variants=[None, "slower"]), [("as-expected", 0), ("as-expected", 4)] * 2)
    assert results.headline().splitlines() == [
        "as written: No acknowledged record was lost in the 2 seeds tried.",
        "slower: 2 of 2 seeds lost 4 records.",
    ]


def test_one_lost_record_is_worse_than_a_long_wait():
    results = results_with(planned(seeds=2), [("as-expected", 60)], Figure("wait"))
    results.add(replace(results.all()[0], seed=2, figures=Figures({LOST: 1}, frozenset([LOST]))))
    assert results.answer.worst.seed == 2


@pytest.mark.parametrize(
    ("verdicts", "overrides", "has_hint"),
    [
        (["as-expected"] * 2, (), True),
        (["as-expected"], (), False),
        (["as-expected", "different"], (), False),
        (["as-expected"] * 2, ("step-jitter=1s",), False),
        (["as-expected"] * 2, ("steps=[]",), False),
        (["as-expected"] * 2, ("steps/lag/every={period: 200ms, jitter: 50ms}",), False),
    ],
)
def test_seeds_that_all_pass_at_the_same_moments_say_so(verdicts, overrides, has_hint):
    results = results_with(planned(seeds=len(verdicts), overrides=overrides), [(verdict, 0) for verdict in verdicts])
    assert ("step-jitter" in notebook_html(results.answer)) == has_hint


@pytest.mark.thorough
def test_jitter_that_moves_no_step_has_a_warning(command):
    printed = " ".join(command("--set=step-jitter=1s", "--vary=lag/at=0s,100ms", "--no-report").output.split())
    assert printed.count("no effect") == 1 and "(lag/at=0s)" in printed


@pytest.mark.parametrize(
    ("has_warning", "rows"),
    [
        (lambda acks, linger, seed: True, "all rows"),
        (lambda acks, linger, seed: acks == "1", "acks=1"),
        (lambda acks, linger, seed: acks == "1" or linger == "9", "acks=1; linger.ms=9"),
        (lambda acks, linger, seed: (acks, linger, seed) == ("all", "0", 2), "acks=all, linger.ms=0: 1 of 2 runs"),
    ],
)
def test_warning_appears_once_with_its_rows(has_warning, rows, tmp_path):
    results = results_with(planned("acks=1,all", "linger.ms=0,9", seeds=2), [])
    for combination, seed in results.study.runs():
        warnings = ("<b> is ignored",) if has_warning(*combination.values, seed) else ()
        results.add(Outcome(combination, seed, "as-expected", remarks=tuple(remarks_of("ignored", warnings))))
    assert Sweep(results).warnings == [f"<b> is ignored ({rows})"]
    assert repr(Sweep(results)).count("is ignored") == 1
    for page in (results.save(tmp_path).read_text(), notebook_html(results.answer)):
        assert page.count(f"&lt;b&gt; is ignored ({rows})") == 1


@pytest.mark.thorough
def test_ignored_config_is_reported_beside_the_csv(command):
    done = command("--vary=num.replica.fetchers=8", "--csv", "--no-report")
    assert "ignored" not in done.stdout and done.stderr.count("num.replica.fetchers=8 is ignored") == 1


@pytest.mark.thorough
def test_passing_seeds_print_their_errors_the_worst_seeds_command_and_the_hint(command):
    timeouts = "--set=clients/p1/config={delivery.timeout.ms: 300, request.timeout.ms: 200}"
    printed = command("--seeds=2", "--set=steps=[{id: cut, at: 200ms, isolate: p1, for: 500ms}]", timeouts).stdout
    *_, worst, replay, hint, verdict = printed.splitlines()
    assert printed.startswith("2 of 2 seeds had ") and "Timeout" in printed
    assert f"--seed {worst.split()[4]} " in replay and "--set step-jitter=500ms" in hint
    assert verdict == "PASS: 2 of 2 runs ended as expected."


def test_crashed_and_inconclusive_runs_are_never_zero():
    outcomes = [("as-expected", 0), ("crashed", None), ("inconclusive", 0), ("as-expected", 9)]
    results = results_with(planned("linger.ms=1,2,3,4,5"), outcomes)
    assert [row.cell(LOST) for row in results.table().rows] == ["0", "?", "?", "9", "-"]
    ((series,),) = (plot.series for plot in plots.plots_of(results.answer))
    assert [point.heights is None and point.has_unknown for point in series.points] == [False, True, True, False]
    assert "L" not in series.path
    assert results.closing_line() == "INCONCLUSIVE: 2 of 5 runs ended as expected. 1 crashed. 1 did not finish."


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("override", "lost"),
    [
        ("expect=[{finally: 'outage(client:absent) < 5s'}]", 0),
        ("steps=[{id: late, when: acked > 999, kill: b1}]", None),
        ("steps=[{id: idle, at: 100ms, hold: p1 -> brokers, apis: [EndTxn]}]", None),
    ],
)
def test_inconclusive_run_keeps_its_zeros_unless_a_fault_missed(override, lost):
    run = simulated(DOCUMENT, Combination(None, (), (override,)), 1)
    assert (run.verdict, run.conclusive_figures.values[LOST]) == ("inconclusive", lost)


@pytest.mark.parametrize("kind", ["checked_value", "checked"])
@pytest.mark.parametrize("values", [(-2, -1), (-1, 0), (-1, 3), (1, 3)])
def test_axis_spans_zero_and_every_value(kind, values):
    outcomes = [("as-expected", value) for value in values]
    (plot,) = plots.plots_of(results_with(planned("linger.ms=1,2"), outcomes, Figure(kind, "lowest term")).answer)
    low, high = (point.heights[1] for point in plot.series[0].points)
    assert plots.TOP <= high < low <= plots.BOTTOM
    assert "0" in [label for _, label in plot.y_ticks]


def test_point_has_the_range_of_its_seeds_and_replays_the_median():
    results = results_with(planned("latency=1s,250ms,500ms", seeds=3), [("as-expected", value) for value in range(9)])
    (plot,) = plots.plots_of(results.answer)
    first, second, last = plot.series[0].points
    assert last.x - second.x == pytest.approx(2 * (second.x - first.x), abs=0.2)
    heights = {label: height for height, label in plot.y_ticks}
    assert (last.heights[0], last.heights[2]) == (heights["0"], heights["6"])
    assert last.replay == "replay ('steps/lag/latency=1s',) 2"


def test_users_text_stays_text_in_pages_plots_and_file_names(tmp_path):
    name = "../<script>&"
    outcomes = [("as-expected", 1), ("as-expected", 5)]
    results = results_with(planned(f"clients/r1/group={name},b"), outcomes, Figure("wait", name, "group"))
    assert "<script>" not in results.save(tmp_path).read_text() + notebook_html(results.answer)
    assert name in "".join(ElementTree.parse(tmp_path / "wait_s-group-script.svg").getroot().itertext())


@pytest.mark.parametrize("text", ["=1+1", "+1", "-1", "@SUM(A1)", " =1", "\r=1"])
def test_text_is_escaped_against_csv_formulas(text):
    sweep = replace(planned(), combinations=[Combination(text, (), ())], seeds=range(-1, 0))
    stream = io.StringIO(newline="")
    write_csv(results_with(sweep, [("as-expected", 0)]).rows(), stream)
    stream.seek(0)
    assert [row[:2] for row in csv.reader(stream)] == [["variant", "seed"], [f"'{text}", "-1"]]


@pytest.mark.thorough
def test_stated_sweep_prints_a_row_per_run_that_its_command_replays(command, tmp_path):
    done = command("--sweep", "--csv", "--report=saved")
    assert (
        done.stdout.startswith(f"{RELEASED_COLUMNS}rate,") and done.stdout == (tmp_path / "saved/sweep.csv").read_text()
    )
    rows = list(csv.DictReader(io.StringIO(done.stdout)))
    assert [(row["seed"], row["acked"]) for row in rows] == [("1", "5"), ("2", "5"), ("1", "10"), ("2", "10")]
    single = json.loads(command(*rows[3]["replay"].split()[3:], "--json", "--no-report", "--records=all.csv").stdout)
    assert float(rows[3]["wait_s"]) == max(delay["longest_s"] for delay in single["delays"])
    records = csv.DictReader((tmp_path / "all.csv").read_text().splitlines())
    assert [record["outcome"] for record in records] == ["stored"] * 10


def test_interrupt_keeps_the_finished_rows(command, monkeypatch):
    def interrupt(done, total):
        if done == 1:
            raise KeyboardInterrupt

    monkeypatch.setattr(study_command, "draw_progress", interrupt)
    done = command("--vary=acks=1,all", "--json", "--no-report")
    assert done.exit_code and json.loads(done.stdout)["acks"] == 1


def test_crash_is_a_row_without_figures(command, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.study.running.run_in_simulation", lambda *_, **__: 1 / 0)
    done = command("--seeds=2", "--csv")
    assert done.exit_code == 4 and ",2,crashed,,,,,,,,,ZeroDivisionError" in done.stdout


def test_path_that_is_set_twice_suggests_a_sweep(command):
    done = command("--set=clients/p1/acks=1", "--set=clients/p1/acks=all", "--no-report")
    assert done.exit_code == 0 and "--vary clients/p1/acks=1,all" in done.output


@pytest.mark.parametrize(
    ("vary", "name", "value"), [(["acks=1"], "lost", None), ([], "skipped", None), ([], "lost", None)]
)
def test_zero_of_an_inconclusive_run_is_empty(vary, name, value):
    (row,) = results_with(planned(*vary), [("inconclusive", 0)], Figure(name)).rows()
    assert row[name] == value


@pytest.mark.parametrize(
    ("of_brokers", "of_topic"),
    [
        ("min.insync.replicas", "min.insync.replicas"),
        ("message.max.bytes", "max.message.bytes"),
        ("log.retention.hours", "retention.ms"),
    ],
)
def test_varied_broker_config_that_a_topic_overrides_has_a_warning(of_brokers, of_topic):
    vary, path = f"cluster/config/{of_brokers}=1,2", f"cluster/topics/t/config/{of_topic}"
    (warning,) = planned(vary, overrides=(f"{path}=1",)).warnings
    assert path in warning and not planned(vary).warnings


def test_heading_of_a_steps_key_names_the_step():
    sweep = planned("lag/at=200ms", "steps/lag/latency=1ms", "clients/p1/acks=1")
    assert results_with(sweep, []).table().headings == ["lag/at", "lag/latency", "acks"]


@pytest.mark.thorough
def test_records_are_saved_even_if_the_output_pipe_is_closed(tmp_path):
    def show(result):
        raise BrokenPipeError

    with pytest.raises(BrokenPipeError):
        run_and_save("sim", make_plan(DOCUMENT), 1, "", None, show=show, records_file=tmp_path / "records.csv")
    assert (tmp_path / "records.csv").read_text().count("stored") == 20


def test_chosen_figures_hide_no_loss():
    results = results_with(planned("acks=1,all", figures=[Figure("acked")]), [("different", 3), ("as-expected", 0)])
    assert results.table().columns == [LOST, Figure("acked")]


@pytest.mark.thorough
def test_stated_sweep_chooses_its_variants_and_figures(command):
    stated = "--sweep", "--no-report", "--seeds=1", "--set=sweep={variants: [slower], figures: [acked]}"
    assert command(*stated, "--csv").stdout.count("--variant slower") == 2
    assert "rate verdict records acked 5/s 1 passed 5 10/s" in " ".join(command(*stated).stdout.split())
    assert "did you mean wait_s" in command(*stated, "--set=sweep/figures=[wait]").output
