"""A scenario with `failures` gets one short answer, from the command line and from Python."""

import json
import re
import shlex
from dataclasses import replace
from functools import cache

import pytest
from tests.cli.in_process import run_in_process
from tests.scenario.study.sweep_runs import Results, planned, simulated

import fencepost
from fencepost.analysis.report import CheckResult
from fencepost.analysis.report.result import Margin
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.library import known_scenario
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.terminal import LINES_MAX, answer_lines
from fencepost.scenario.study.outcome import Outcome, severity
from fencepost.ui.experiment.draft import ExperimentDraft
from fencepost.ui.runs.sources import Source

pytestmark = pytest.mark.thorough

SCENARIO = """
lab: v2
name: small
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.min.session.timeout.ms: 1000}
  topics: {orders: {}}
clients:
  shop: {produce: orders, rate: 2/s}
  worker: {consume: orders, group: billing, committed: end, config: {session.timeout.ms: 9000}}
failures: {kinds: [consumer-crash, consumer-pause], consumer-pause: {for: 1s}}
expect:
  - {id: reads, finally: "delay(group:billing) < 4s"}
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "small.yaml").write_text(SCENARIO)
    return lambda *options: run_in_process("run", "small.yaml", "--jobs", 1, *options, directory=tmp_path)


def test_plain_run_has_a_row_for_each_kind_and_a_cause_that_replays(run, tmp_path):
    done = run("--summary", "answer.md", "--report", "saved")
    lines = done.stdout.splitlines()
    assert done.returncode == 1 and lines[-1] == "FAIL: 1 of 2 kinds of failure broke a check."
    assert lines[0].startswith("✖ consumer-crash-worker breaks reads")
    assert re.search(r"^consumer-crash +FAIL: reads .*\nconsumer-pause +PASS ", done.stdout, re.MULTILINE)
    assert done.stdout.count("session.timeout.ms=9000") == 1
    (replay,) = re.findall("replay: fencepost (.*)", done.stdout)
    assert run_in_process(*shlex.split(replay), "--no-report", directory=tmp_path).returncode == 1
    assert "| consumer-pause | PASS |" in (tmp_path / "answer.md").read_text()
    replayed = run_in_process("replay", "saved/consumer-pause-worker", directory=tmp_path)
    assert replayed.returncode == 0, replayed.stdout + replayed.stderr


def test_json_has_the_whole_result_of_each_run_of_one_kind(run):
    done = run("--variant", "consumer-pause", "--seeds", 2, "--json", "--no-report")
    runs = [json.loads(line) for line in done.stdout.splitlines()]
    assert [(each["variant"], each["seed"]) for each in runs] == [("consumer-pause-worker", seed) for seed in (1, 2)]
    assert done.returncode == 0 and all(each["checks"][0]["margin"] for each in runs)


def test_limit_under_some_kinds_has_no_figure_in_the_other_rows_and_a_note(tmp_path):
    limit = {"under": ["no-failure", "consumer-pause"]}
    (tmp_path / "small.yaml").write_text(json.dumps(patched(read_document(SCENARIO), {"expect": {"reads": limit}})))
    options = ("--jobs", 1, "--seeds", 1, "--no-report", "--set", "failures/consumer-pause/for=5s")
    done = run_in_process("run", "small.yaml", *options, directory=tmp_path)
    assert done.returncode == 1 and re.search(
        r"^no-failure +PASS .*\nconsumer-crash +PASS +- ", done.stdout, re.MULTILINE
    )
    assert "Check reads applies only under no-failure and consumer-pause." in done.stdout
    assert "No check applies under consumer-crash." in done.stdout


def test_records_need_one_case(run):
    done = run("--records", "records.csv")
    assert done.returncode == 2 and "choose a case" in done.stderr


@pytest.mark.extended
def test_python_runs_every_case_and_not_the_baseline():
    document = read_document(SCENARIO)
    done = fencepost.run(document)
    assert (done.verdict, done.variant, len(done.runs)) == ("different", "consumer-crash-worker", 6)
    assert repr(done).endswith("FAIL: 1 of 2 kinds of failure broke a check.")
    assert {row["variant"] for row in fencepost.sweep(document, seeds=1)} == {run.variant for run in done.runs}


@pytest.fixture(scope="module")
def passed():
    return run_in_simulation(make_plan(read_document(SCENARIO), "consumer-pause-worker"), 1, "fencepost run").result


@cache
def example():
    return planned(document=read_document(known_scenario("game-day").path.read_text()))


def results_of_example(result, seed_count=1, last=None):
    *cases, last_case = example().combinations
    outcomes = [*(Outcome.of(case, result) for case in cases), Outcome.of(last_case, last or result)]
    return Results(replace(example(), seeds=range(seed_count)), outcomes)


def test_answer_stays_short_with_many_broken_checks(passed):
    checks = tuple(CheckResult(f"check-{number}", "finally", "lost == 0", "violated", "holds") for number in range(40))
    lines = answer_lines(results_of_example(replace(passed, checks=checks, verdict="different")).answer)
    assert len(lines) <= LINES_MAX and any("further causes" in line for line in lines)


def test_answer_without_all_its_runs_is_no_pass(passed):
    assert results_of_example(passed).closing_line() == "PASS: Every check holds under 14 kinds of failure."
    assert results_of_example(passed, seed_count=2).closing_line().startswith("INCONCLUSIVE: Only 25 of 50 runs")


@pytest.mark.parametrize(
    ("changes", "finding", "verdict"),
    [
        (
            {"outcome": "violated", "expected": "violated"},
            "Check reads failed as expected in client-cut. Every other check holds under 14 kinds of failure.",
            "PASS: failed as expected",
        ),
        ({"outcome": "unknown", "unseen": True}, "Every observable check holds under 14 kinds of failure.", "PASS"),
    ],
)
def test_pass_does_not_claim_a_check_that_did_not_hold(passed, changes, finding, verdict):
    answer = results_of_example(passed, last=replace(passed, checks=(replace(passed.checks[0], **changes),))).answer
    assert answer.findings.heading[0] == finding
    assert answer.table.rows[-1].verdict_with_reason == verdict


@pytest.mark.parametrize("has_limit", [True, False])
def test_worst_of_passed_runs_is_nearest_its_limit_or_else_waited_longest(passed, has_limit):
    durable = CheckResult("durable", "finally", "no-lost-acks", "holds", "holds", margin=Margin(0, 0))

    def run_with(seed, wait_s):
        reads = replace(passed.checks[0], margin=Margin(wait_s, 4, "s"))
        if has_limit:
            return replace(passed, seed=seed, checks=(durable, reads))
        return replace(passed, seed=seed, checks=(durable,), delays=(replace(passed.delays[0], longest_s=wait_s),))

    runs = [run_with(1, 1.0), run_with(2, 3.0), run_with(3, 2.0)]
    outcomes = [Outcome.of(Combination(None), run) for run in runs]
    assert [run.seed for run in sorted(outcomes, key=severity, reverse=True)] == [2, 3, 1]


def test_web_form_opens_a_case():
    draft = ExperimentDraft(Source(text=SCENARIO, variant="consumer-crash-worker"), SCENARIO)
    assert make_plan(draft.document).steps == draft.plan.steps


@pytest.mark.thorough
def test_coordinator_that_commits_is_not_lost_although_a_silent_controller_has_replaced_it():
    cluster = {"controllers": 1, "topics": {"orders": {"partitions": 3, "replication-factor": 3}}}
    clients = {
        "shop": {"produce": "orders", "rate": "2/s"},
        "w": {"consume": "orders", "group": "g", "committed": "end"},
    }
    document = {"lab": "v2", "name": "e", "cluster": cluster, "clients": clients, "failures": ["controller-silent"]}
    study = planned(document=document)
    (result,) = (run_in_simulation(plan, 1, "").result for plan in study.plans)
    findings = Results(study, [Outcome.of(study.combinations[0], result)]).answer.findings
    assert findings.verdict.word == "PASS" and "cannot commit" not in " ".join(findings.notes)
    assert not [outage for outage in result.outages if outage.kind == "partition"]


@pytest.mark.parametrize("copies", [1, pytest.param(2, marks=pytest.mark.extended)])
def test_answer_names_a_lost_coordinator_that_breaks_no_check(copies):
    cluster = {"brokers": 3, "config": {"offsets.topic.replication.factor": copies}}
    cluster["topics"] = {"orders": {"replication-factor": 3}}
    changes = {"cluster": cluster, "failures": {"kinds": ["broker-crash"]}}
    document = patched(read_document(SCENARIO), changes) | {"expect": [{"finally": "no-lost-acks"}]}
    study = planned(document=document)
    findings = Results(study, (simulated(document, *run) for run in study.runs())).answer.findings
    assert findings.verdict.word == "PASS"
    assert ("its groups cannot commit or rebalance" in " ".join(findings.notes)) == (copies == 1)


def test_table_of_a_chain_names_its_limits_by_their_ids_and_reports_lost_output(tmp_path):
    config = {
        "session.timeout.ms": 3000,
        "heartbeat.interval.ms": 500,
        "auto.commit.interval.ms": 200,
        "linger.ms": 3000,
    }
    router = {"consume": "orders", "to": "copies", "committed": "end", "config": config}
    document = patched(
        read_document(SCENARIO),
        {"cluster": {"topics": {"copies": {}}}, "clients": {"router": router, "worker": {"consume": "copies"}}},
    )
    document["failures"] = ["consumer-crash"]
    document["expect"] = [
        {"id": "everyday", "finally": "delay(shop -> group:billing, p90) < 5s", "under": ["no-failure"]},
        {"id": "tracked", "finally": "delay(shop -> group:billing) < 60s"},
    ]
    (tmp_path / "chain.yaml").write_text(json.dumps(document))
    output = run_in_process("run", "chain.yaml", "--jobs", 1, "--seeds", 1, "--no-report", directory=tmp_path).stdout
    assert "A copier lost output in consumer-crash." in output and "No acknowledged record" not in output
    assert re.search(r"^failure +verdict +tracked +everyday ", output, re.MULTILINE)
    assert "p90" not in output and "lower bound" not in output
