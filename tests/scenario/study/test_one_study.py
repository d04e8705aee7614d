"""Variants, values, seeds and the standard failures are one study, with one ranking and one answer."""

import csv
import io
import json
import random
import shlex
from dataclasses import replace
from itertools import pairwise
from unittest.mock import MagicMock
from xml.etree import ElementTree

import pytest
from tests.scenario.study.sweep_runs import DOCUMENT, FAILURES, SHORT, Results, limit, outcome, planned

from fencepost.analysis.report.check_findings import CheckFindings
from fencepost.analysis.report.figures.definitions import LOST, WRITE_WAIT, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.measured_checks import MeasuredCheck
from fencepost.analysis.report.result import Margin
from fencepost.cli.runs import single_run
from fencepost.cli.runs.study_output import FailuresOutput
from fencepost.scenario import make_plan, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study import running
from fencepost.scenario.study.formats.markdown import markdown_summary
from fencepost.scenario.study.formats.terminal import answer_lines
from fencepost.scenario.study.outcome import Outcome, severity
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.study.running import Done, Workers, run_study, simulate
from fencepost.scenario.study.study import StudyRequest, plan_study
from fencepost.scenario.study.variations import parse_variation

WAIT = Figure("wait")
LIMIT = "--set=expect=[{id: quick, finally: 'delay(p1) < 200ms'}]"


def test_ranking_is_by_verdict_then_loss_then_limits_then_harm_then_closeness():
    best_to_worst = [
        outcome(checks=(limit("a", 1),)),
        outcome(checks=(limit("a", 9),)),
        outcome(values={WAIT: 5}, checks=(limit("a", 5),)),
        outcome(values={LOST: 1}),
        outcome("inconclusive"),
        outcome("crashed"),
        outcome("different", {WAIT: 90}, (limit("a", 11),)),
        outcome("different", checks=(limit("a", 12),)),
        outcome("different", {LOST: 1}, (limit("a", 11),)),
    ]
    assert all(severity(better) < severity(worse) for better, worse in pairwise(best_to_worst))


@pytest.mark.thorough
@pytest.mark.extended_except("^0$")
@pytest.mark.parametrize("design", range(6))
def test_same_runs_as_variants_values_and_seeds_have_the_same_verdicts_and_worst_run(design, monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)
    draw = random.Random(design)
    latencies, first = [f"{value}ms" for value in draw.sample(range(20, 200), 2)], draw.randrange(2, 1000)
    seeds = [first, first + 1]
    checks = [{"id": "quick", "finally": f"delay(p1) < {draw.randrange(100, 500)}ms"}]
    document = patched(DOCUMENT, {"variants": None, "step-jitter": "300ms", "timer-phases": "varied"})
    document["expect"] = checks
    patches = {f"v{each}": {"patch": {"steps": {"lag": {"latency": each}}}} for each in latencies}

    def runs(document, **options):
        study = plan_study(StudyRequest(document=document, **options))
        results = Results(study, (done.outcome for done in run_study(study, simulate, Workers(1))))

        def key(run):
            return "".join(run.combination.values) or run.combination.variant.removeprefix("v"), run.seed

        return {key(run): run for run in results.all()}, key(results.answer.worst)

    with_variants = document | {"variants": patches}
    as_values, worst = runs(
        document, variations=[parse_variation(f"latency={','.join(latencies)}")], seed=first, seeds=2
    )
    by_seed = [runs(with_variants, variants=list(patches), seed=seed) for seed in seeds]
    by_variant = [runs(with_variants, variant=name, seed=first, seeds=2) for name in patches]
    for studies in (by_seed, by_variant):
        found = {key: run for own, _ in studies for key, run in own.items()}
        assert {key: run.verdict for key, run in found.items()} == {key: run.verdict for key, run in as_values.items()}
        (own_worst,) = (own_worst for own, own_worst in studies if worst in own)
        assert own_worst == worst


@pytest.mark.thorough
@pytest.mark.parametrize(("count", "verdict"), [(2, "as-expected"), (50, "inconclusive")])
def test_run_that_never_reaches_a_changed_value_is_inconclusive_by_itself(count, verdict):
    repeated = {"id": "lag", "at": "100ms", "every": {"period": "300ms", "count": 50}, "pause": "r1", "for": "10ms"}
    document = DOCUMENT | {"steps": [repeated]}
    assert run_in_simulation(make_plan(document, None, (f"lag/every/count={count}",)), 1, "").result.verdict == verdict
    assert run_in_simulation(make_plan(document, None, ("acks=1",)), 1, "").result.verdict == "as-expected"


@pytest.mark.thorough
def test_each_replay_has_the_verdict_of_its_row(command):
    repeated = "--set=steps/lag/every/period=300ms", "--set=steps/lag/for=100ms"
    printed = command("--vary=steps/lag/every/count=3,50", *repeated, "--json", "--no-report").stdout
    rows = list(map(json.loads, printed.splitlines()))
    assert [row["verdict"] for row in rows] == ["as-expected", "inconclusive"]
    for row in rows:
        replayed = command(*shlex.split(row["replay"])[3:], "--json", "--no-report")
        assert json.loads(replayed.stdout)["verdict"] == row["verdict"]


@pytest.mark.parametrize(
    ("overrides", "paths"),
    [
        ((), ["clients/p1/config/request.timeout.ms", "clients/r1/config/request.timeout.ms"]),
        (("cluster/config/request.timeout.ms=5000",), ["cluster/config/request.timeout.ms"]),
    ],
)
def test_short_name_means_the_clients_unless_it_is_stated_for_the_brokers(overrides, paths):
    assert full_paths("request.timeout.ms", make_plan(DOCUMENT, None, overrides).document) == paths


def test_figure_of_each_failed_check_leads_every_table_and_has_its_cause():
    study, names = planned("acks=1,all"), [f"a-rather-long-name-{number}" for number in range(3)]
    counts = dict.fromkeys(map(Figure, ("failed", "unknown", "duplicates", "skipped", "repeated")), 1_000_000)
    checks = (limit("holds", 5), *(limit(name, 30) for name in names))
    values = counts | {WRITE_WAIT: 7}
    answer = Results(study, [outcome("different", values, checks, each) for each in study.combinations]).answer
    titles = [f"delay({name})" for name in names]
    assert [figure.title for figure in answer.tables.wide.columns[:3]] == titles
    assert markdown_summary(answer, "").tables[0].headings[2:5] == titles
    text = "\n".join(answer_lines(answer))
    assert text.count("30 s") == 6 and all(f"Cause of {name}." in " ".join(text.split()) for name in names)
    assert "--verbose" not in "".join(answer_lines(answer, verbose=True))


def test_wait_that_never_ends_has_no_figure():
    study = planned("acks=1")
    endless = limit("p1", 30)._replace(margin=Margin(2, 10, "s", is_endless=True))
    answer = Results(study, [outcome("different", checks=(endless,), combination=study.combinations[0])]).answer
    assert answer.table.cells(endless.figures[0]) == ("no end",)


def test_values_of_the_standard_failures_are_side_by_side_with_the_cause():
    study = planned("linger.ms=5,50", document=FAILURES)

    def run(each):
        seconds = 30 if (each.kind, each.values) == ("broker-silent", ("50",)) else 9
        return outcome("different" if seconds > 10 else "as-expected", None, (limit("shop", seconds),), each)

    answer = Results(study, map(run, study.combinations)).answer
    lines = [line.split() for line in answer_lines(answer)]
    assert ["linger.ms=5", "linger.ms=50"] in lines
    assert ["broker-silent", "PASS", "9.0", "s", "FAIL", "30", "s"] in lines
    assert [cause.text for cause in answer.causes] == ["Cause of shop."]
    assert [row.cells[0] for row in markdown_summary(answer, "").tables[0].rows] == ["broker-crash", "broker-silent"]


def test_loss_is_stated_for_its_own_value_and_the_worst_value_leads_the_page():
    study = planned("linger.ms=5,50", document=FAILURES)

    def run(each):
        has_lost = (each.kind, each.values) == ("broker-crash", ("50",))
        return outcome("different", {LOST: 1}, combination=each) if has_lost else outcome(combination=each)

    findings = Results(study, map(run, study.combinations)).answer.findings
    assert [len(sentences) for sentences in findings.headline] == [1, 2]
    assert findings.heading[0].startswith("linger.ms=50: ") and "lost in broker-crash" in findings.heading[0]


@pytest.mark.parametrize(("values", "has_risk"), [("500,9000", True), ("9000,12000", False)])
def test_sweep_that_shortens_the_broker_session_states_the_risk(values, has_risk):
    study = planned(f"broker.session.timeout.ms={values}")
    answer = Results(study, (outcome(combination=each) for each in study.combinations)).answer
    assert ("healthy brokers can be fenced" in " ".join(answer.findings.notes)) == has_risk


def test_worst_value_of_a_lower_limit_is_the_lowest():
    study, rate = planned(document=FAILURES), Figure("checked_value", "lowest rate(acked(shop))")

    def run(each, value):
        check = MeasuredCheck("busy", "holds", None, Margin(value, 1, "", "lower"), (rate,))
        return replace(outcome(checks=(check,), combination=each), figures=Figures({LOST: 0, rate: value}))

    answer = Results(study, map(run, study.combinations, (5, 2, 3, 4))).answer
    assert answer.table.cells(rate) == ("2", "3")


def test_crashed_case_is_an_outcome_and_no_pass():
    study = planned(document=FAILURES)
    first, *others = study.combinations
    crashed = Outcome(first, 1, "crashed", error="KeyError: 'b1'", error_code=4)
    answer = Results(study, [crashed, *(outcome(combination=each) for each in others)]).answer
    assert (answer.exit_code, answer.findings.verdict.word, answer.table.rows[0].verdict) == (
        4,
        "INCONCLUSIVE",
        "crashed",
    )
    assert "KeyError" in answer.causes[0].finding and "No acknowledged" not in str(answer.findings.headline)


def test_runs_arrive_in_order_and_an_interrupt_keeps_those_ahead(monkeypatch):
    def arrivals(*_):
        yield from ((number, Done(number)) for number in (3, 1, 0))
        raise KeyboardInterrupt

    pool, seen = MagicMock(map_unordered=arrivals), []
    pool.__exit__.return_value = None
    monkeypatch.setattr(running, "open_pool", lambda *_: pool)
    with pytest.raises(KeyboardInterrupt):
        seen.extend(done.outcome for done in run_study(planned(seeds=4), simulate, Workers()))
    assert seen == [0, 1, 3]


@pytest.mark.thorough
def test_seeds_have_a_report_and_variants_have_rows(command, tmp_path):
    assert command("--seeds=2", "--report=seeds").exit_code == 0
    assert (tmp_path / "seeds/report.html").exists()
    rows = csv.DictReader(io.StringIO(command("--all-variants", "--csv").stdout))
    assert [(row["variant"], bool(row["p50_ms"])) for row in rows] == [("", True), ("slower", True)]
    assert not (tmp_path / "runs").exists()


@pytest.mark.thorough
def test_sweep_opens_in_the_web_ui_and_its_failure_has_a_cause(command, monkeypatch, tmp_path):
    serve_page = MagicMock()
    monkeypatch.setattr("fencepost.cli.clusters.ui.serve_page", serve_page)
    done = command("--vary=latency=5ms,300ms", LIMIT, "--ui", "--report=saved")
    serve_page.assert_called_once_with({"run": "saved"})
    assert done.exit_code == 1 and "latency=300ms: Check quick" in done.stdout
    (cause,) = json.loads((tmp_path / "saved/summary.json").read_text())["comparison"]["causes"]
    assert "That took" in cause


@pytest.mark.thorough
def test_crashed_variant_does_not_end_the_others_and_is_an_error_in_junit(command, monkeypatch, tmp_path):
    run_in = single_run.run_in
    monkeypatch.setattr(
        single_run,
        "run_in",
        lambda on, plan, *rest, **options: run_in(on, plan, *rest, **options) if plan.variant else 1 / 0,
    )
    done = command("--all-variants", "--report=saved")
    assert done.exit_code == 4 and "as written: crashed: ZeroDivisionError" in done.stdout
    suites = ElementTree.parse(tmp_path / "saved/junit.xml").getroot()
    assert sorted(suite.get("errors") for suite in suites) == ["0", "1"]


@pytest.mark.parametrize(("seeds", "text"), [(1, "seeds 1 and 40."), (3, "seeds 1 to 3 and 40 to 42.")])
def test_basis_has_the_seeds_of_a_variant_that_states_its_own(seeds, text):
    document = FAILURES | {"variants": {"own": {"patch": {"seed": 40, "duration": "1s"}}}}
    study = plan_study(StudyRequest(document=document, seeds=seeds))
    assert Results(study).answer.basis.endswith(text)


def test_worst_seed_of_several_variants_names_its_variant():
    study = planned(seeds=2, has_all_variants=True)
    runs = (
        outcome(values={WAIT: 9} if (each.variant, seed) == ("slower", 2) else None, combination=each, seed=seed)
        for each, seed in study.runs()
    )
    assert Results(study, runs).answer.most_harmed.finding.startswith("The worst seed was 2, for slower (")


def test_value_with_unfinished_runs_is_not_said_to_pass_beside_one_that_failed():
    study = planned("linger.ms=5,50,500", document=FAILURES, seeds=2)
    failed, passed, *_ = study.combinations
    findings = Results(study, [outcome("different", combination=failed), outcome(combination=passed)]).answer.findings
    assert findings.reason == "1 of 3 combinations did not pass under every failure."
    assert [sentences[0] for sentences in findings.headline[1:]] == [
        "linger.ms=50: Only 1 of 8 runs finished.",
        "linger.ms=500: Only 0 of 8 runs finished.",
    ]
    assert findings.notes[-1] == "Each row is the worst of its finished runs. In all, 2 of 24 have finished."


@pytest.mark.thorough
def test_all_variants_have_a_row_even_if_the_scenario_states_none(command, tmp_path):
    (tmp_path / "short.yaml").write_text(SHORT.partition("variants:")[0])
    (row,) = csv.DictReader(io.StringIO(command("--all-variants", "--csv").stdout))
    assert (row["verdict"], bool(row["p50_ms"])) == ("as-expected", True)


@pytest.mark.parametrize(("finished", "claims_all"), [(1, False), (2, True)])
def test_page_says_that_every_check_holds_only_once_every_variant_has_run(finished, claims_all):
    study = plan_study(StudyRequest(document=DOCUMENT, has_all_variants=True))
    holding = CheckFindings(all_hold=True, has_limit=True)
    runs = (replace(outcome(combination=each), findings=holding) for each in study.combinations[:finished])
    assert ("Every check holds" in " ".join(Results(study, runs).page()["sentences"])) == claims_all


def test_early_line_of_the_standard_failures_names_each_varied_setting(capsys):
    study = planned("linger.ms=5,50", "clients/shop/rate=1/s", document=FAILURES)
    FailuresOutput(study=study).add(outcome("different", None, (limit("shop", 30),), study.combinations[0]), None)
    assert capsys.readouterr().out == "✖ broker-crash-b1 with linger.ms=5, rate=1/s breaks shop\n"
