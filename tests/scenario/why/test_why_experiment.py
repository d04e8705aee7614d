"""An experiment finds the change that matters, shows what a remedy costs, and says what it could not decide."""

import json
import subprocess
import sys
from collections import defaultdict
from functools import cache
from pathlib import Path

import pytest
from tests.cli.in_process import run_in_process
from tests.scenario.why.lossy_scenario import CLUSTER, ONE_OF_TWO

from fencepost.analysis.report.figures.measurement import Figures
from fencepost.cli.runs.why_output import findings_text
from fencepost.scenario import make_all_plans, make_plan, read_document, run_in_simulation
from fencepost.scenario.language.planning.broker_session import SHORT_SESSION_RISK
from fencepost.scenario.language.planning.step_jitter import jittered
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.why.experiment import Experiment, Observed, observe
from fencepost.scenario.why.findings import findings_of
from fencepost.scenario.why.variants import variants_text
from fencepost.ui.jobs.why_job import explain

EITHER = f"{ONE_OF_TWO.partition('expect')[0]}  - {{id: stall, at: 2s, hold: shop -> brokers, for: 2s}}"
LAST_REPLICA = f"""{CLUSTER}
steps:
  - {{id: follower, at: 500ms, stop: b2, for: 4s}}
  - {{id: disk, at: 3s, wipe: b1, for: 1s}}
"""


@pytest.fixture(autouse=True)
def without_processes(monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)


@cache
def observe_once(document_json, seed):
    return observe(json.loads(document_json), seed)


@pytest.fixture(autouse=True)
def shared_trials(monkeypatch):
    """Several tests make the same trials."""
    monkeypatch.setattr(
        "fencepost.scenario.why.experiment.observe", lambda document, seed: observe_once(json.dumps(document), seed)
    )


def experiment_on(text, **options):
    plan = make_plan(read_document(text))
    return Experiment(plan, run_in_simulation(plan, 1, "").result, seeds=3, **options)


def finished(text, **options):
    experiment = experiment_on(text, **options)
    experiment.run(1)
    return experiment, findings_of(experiment)


@pytest.mark.thorough
def test_only_the_step_that_matters_is_listed_and_its_variant_passes():
    experiment, findings = finished(ONE_OF_TWO)
    assert [row.label for row in findings.changes] == ["without step cut"]
    assert {row.label: row.seeds for row in findings.others}["without step blip"] == 1
    assert max(map(len, findings_text(findings, verbose=True).splitlines())) <= 80
    plans = make_all_plans(read_document(variants_text(experiment)))
    assert [plan.variant for plan in plans] == [None, "without-step-cut"]
    assert {run_in_simulation(plan, 1, "").result.verdict for plan in plans} == {"as-expected"}


@pytest.mark.thorough
def test_two_faults_that_each_suffice_are_shown_as_smallest_sets():
    _, findings = finished(EITHER)
    assert sorted(findings.smallest_sets) == [("cut",), ("stall",)]
    assert [row.label for row in findings.changes] == ["without steps cut and stall"]
    assert "No single change helps" in findings.remarks[0]


@pytest.mark.thorough
@pytest.mark.extended
def test_remedy_that_trades_loss_for_a_wait_shows_both():
    _, findings = finished(LAST_REPLICA)
    remedy = next(row for row in findings.changes if row.label == "with min.insync.replicas=2")
    assert (remedy.figures[0].kind, remedy.figures[0].is_reduced) == ("lost", True)
    assert "wait" in [figure.kind for figure in remedy.new_harms]
    kinds = [cell.kind for cell in remedy.cells]
    assert {"wait", "unwritable", "offline"} <= set(kinds) and kinds.count("lost") == 1
    assert "offline" in findings_text(findings)


@pytest.mark.thorough
@pytest.mark.extended
def test_seed_keeps_its_step_times_and_phases_with_every_change(monkeypatch):
    timings = defaultdict(set)

    def recording_run(plan, seed, *arguments, **options):
        timings[seed] |= {
            (step.at_us, plan.varies_phases(seed)) for step in jittered(plan, seed).steps if step.id == "cut"
        }
        return run_in_simulation(plan, seed, *arguments, **options)

    monkeypatch.setattr("fencepost.scenario.run.backends.trial.run_in_simulation", recording_run)
    experiment, _ = finished(ONE_OF_TWO.replace("at: 500ms", "at: 1900ms") + "step-jitter: 1s")
    (first,), (second,), (third,) = (timings[seed] for seed in (1, 2, 3))
    times_us, has_drawn_phases = zip(first, second, third, strict=True)
    assert len(set(times_us)) == 3 and has_drawn_phases == (False, True, True)
    as_written, without_cut = (jittered(plan, 1) for plan in make_all_plans(read_document(variants_text(experiment))))
    assert as_written.steps[1].at_us == times_us[0]
    assert without_cut.scenario.duration == as_written.scenario.duration


@pytest.mark.thorough
@pytest.mark.parametrize("is_pinned", [False, True])
def test_setting_that_helps_on_one_phase_is_listed_only_for_pinned_phases_and_with_a_caveat(monkeypatch, is_pinned):
    experiment = experiment_on(ONE_OF_TWO + ("timer-phases: fixed" if is_pinned else ""))

    def observe_luck(document, seed):
        is_lucky = "profile" not in document["cluster"] and not make_plan(document).varies_phases(seed)
        return Observed(Figures(dict.fromkeys(experiment.studied, 0)) if is_lucky else experiment.baseline.runs[0])

    monkeypatch.setattr("fencepost.scenario.why.experiment.observe", observe_luck)
    experiment.run(1)
    findings = findings_of(experiment)
    assert [row.label for row in findings.changes] == (["with profile at its default"] if is_pinned else [])
    assert ("timer-phases=varied" in findings_text(findings)) == is_pinned


@pytest.mark.thorough
def test_run_without_harm_needs_no_trial():
    _, findings = finished(f"{CLUSTER}  mailer: {{consume: orders, group: mail}}")
    assert (findings.as_written, findings.runs) == (None, 0)
    assert "no harm" in findings_text(findings)


@pytest.mark.thorough
@pytest.mark.parametrize("runs_max", [1, 3, 8])
def test_budget_is_kept_and_no_conclusion_is_drawn_from_part_of_the_seeds(runs_max):
    _, findings = finished(ONE_OF_TWO, runs_max=runs_max)
    assert (findings.runs, findings.is_finished) == (runs_max, False)
    assert [row.label for row in findings.changes] == (["without step cut"] if runs_max == 8 else [])
    assert "No single change" not in findings_text(findings)


@pytest.mark.thorough
def test_interrupt_keeps_the_finished_trials():
    experiment = experiment_on(ONE_OF_TWO)

    def interrupt():
        if experiment.run_count == 9:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        experiment.run(1, interrupt)
    findings = findings_of(experiment)
    assert ([row.label for row in findings.changes], findings.is_finished) == (["without step cut"], False)
    assert "without step cut" in findings_text(findings)


@pytest.mark.thorough
def test_web_job_emits_each_trial_and_returns_the_variants(tmp_path):
    (tmp_path / "small.yaml").write_text(ONE_OF_TWO)
    messages = []
    end = explain({"query": f"scenario={tmp_path / 'small.yaml'}&seed=4"}, messages.append)
    assert len(messages) == end["findings"]["runs"]
    saved = read_document(end["variants"])
    assert (saved["seed"], list(saved["variants"])) == (4, ["without-step-cut"])


@pytest.mark.thorough
@pytest.mark.live
def test_command_prints_and_saves_its_findings(tmp_path):
    (tmp_path / "small.yaml").write_text(ONE_OF_TWO)
    command = [Path(sys.executable).with_name("fencepost"), "run", "small.yaml", "--why"]
    command += ["--seeds=3", "--json", "--report=run", "--save-variants=variants.yaml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    result, why = map(json.loads, done.stdout.splitlines())
    assert result["verdict"] == "as-expected"
    assert why["why"] == json.loads((tmp_path / "run" / "why.json").read_text())
    assert "without step cut" in (tmp_path / "run" / "report.html").read_text()
    assert "without-step-cut" in (tmp_path / "variants.yaml").read_text()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("option", "message"),
    [("--on=local", "needs the simulator"), ("--save-variants=small.yaml", "small.yaml already exists")],
)
def test_misuse_is_rejected_before_any_run(tmp_path, option, message):
    (tmp_path / "small.yaml").write_text(ONE_OF_TWO)
    done = run_in_process("run", "small.yaml", "--why", option, directory=tmp_path)
    assert (done.returncode, done.stdout) == (2, "")
    assert message in done.stderr


@pytest.mark.thorough
@pytest.mark.extended
def test_cure_of_an_internal_topic_comes_first_with_its_values_and_then_the_fault():
    _, findings = finished("""
lab: v2
name: two-brokers
duration: 4s
overtime: false
cluster:
  brokers: 2
  controllers: 1
  profile: fast
  config: {transaction.state.log.num.partitions: 1}
  topics: {trades: {replicas: [[b1, b2]]}}
clients:
  trader: {produce: trades, rate: 2/s, transactional-id: trader, transaction: 500ms}
steps: [{id: patch, at: 1s, stop: b2}]
""")
    assert findings.sections[0].rows[0].labels == ("with transaction.state.log.min.isr=1 (was 2)",)
    assert findings.sections[-1].rows[0].labels == ("without step patch",)


@pytest.mark.thorough
def test_changes_with_equal_figures_share_a_row():
    experiment = experiment_on(ONE_OF_TWO.replace("rate: 5/s", "rate: 5/s, config: {max.block.ms: 6000}"))
    experiment.baseline.runs.extend(experiment.baseline.runs * 2)
    for tested in experiment.tested:
        tested.runs += [Observed(Figures(dict.fromkeys(experiment.studied, 0)))] * 3
    findings = findings_of(experiment)
    settings, placement, faults = findings.sections
    assert "move a coordinator" in placement.title
    free, weaker = settings.rows
    assert "with profile at its default (kafka, was fast)" in free.labels
    assert weaker.remarks == ("weakens a guarantee: sends fail after a shorter outage",)
    assert faults.rows[0].labels == ("without step blip", "without step cut")
    assert "without step blip, or\n" in findings_text(findings)


@pytest.mark.thorough
def test_saved_variants_state_the_risk_of_a_shorter_broker_session():
    experiment, _ = finished("""
lab: v2
name: failover
duration: 12s
cluster: {brokers: 2, controllers: 1, topics: {orders: {replicas: [[b1, b2]]}}}
clients: {shop: {produce: orders, rate: 1/s}}
steps: [{id: crash, at: 1s, kill: b1}]
""")
    text = variants_text(experiment)
    assert "with-broker-session-timeout-ms" in text and SHORT_SESSION_RISK in text
    assert len(make_all_plans(read_document(text))) > 2
