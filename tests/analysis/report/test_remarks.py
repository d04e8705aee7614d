"""Takes every kind of remark through every output, and states the kinds that each one omits.

JUnit prints those that have `limits_the_pass` in the JSON; `tests/junit` runs that.
"""

import asyncio
import json
import warnings
from contextlib import suppress
from dataclasses import replace
from typing import get_args

import pytest
from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError
from tests.scenario.study.sweep_runs import Results

import fencepost
from fencepost.analysis.report import terminal_text
from fencepost.analysis.report.junit import junit_xml
from fencepost.analysis.report.remarks import Kind, Remark
from fencepost.analysis.report.summary.of_run import run_summary
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.explore.trial import try_document, warnings_of
from fencepost.scenario.study.answer.stored_runs import answer_of_stored
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.terminal import answer_lines
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.study import Study
from fencepost.scenario.why import experiment as why
from fencepost.scenario.why.findings import findings_of
from fencepost.testing.html_report import render_report

pytestmark = pytest.mark.thorough

DOCUMENT = read_document("""
lab: v2
name: remarks
duration: 4s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {orders: {replicas: [[b1]]}}}
clients: {shop: {produce: orders, rate: 4/s}}
steps: [{at: 500ms, pause: b1, for: 2s}]
expect: [{id: served, finally: "latency(shop, max) < 1m"}]
""")
NOT_IN_TESTS = {"untried", "unfired", "missed", "overlap", "unprotected", "preset", "difference"}


def add_every_kind(patch):
    remarks = [Remark(kind, f"remark_{kind}") for kind in get_args(Kind)]
    patch.setattr("fencepost.scenario.run.checks.evaluation.kafka_notes", lambda *_, **__: remarks)


def omitted(output):
    return {kind for kind in get_args(Kind) if f"remark_{kind}" not in str(output)}


def partial_passes(call):
    with warnings.catch_warnings(record=True, action="always") as caught:
        call()
    return [str(warning.message) for warning in caught if warning.category is fencepost.PartialPass]


@pytest.fixture(scope="module")
def run():
    with pytest.MonkeyPatch.context() as patch:
        add_every_kind(patch)
        return run_in_simulation(make_plan(DOCUMENT), 1, "", is_hashing=False)


def sweep_of(run):
    combination = Combination(None, (), ())
    study = Study(DOCUMENT, [combination], range(1), is_sweep=True)
    return Results(study, [Outcome.of(combination, run.result, run.trace)])


OUTPUTS = {
    "terminal": lambda run: terminal_text(run.result),
    "report": lambda run: render_report(DOCUMENT, run),
    "browser": lambda run: [run_summary(run.result)[name] for name in ("warnings", "checks")],
    "browser-variants": lambda run: answer_of_stored([run_summary(run.result)["compared"]]).warnings,
    "junit.xml": lambda run: junit_xml([run.result]),
    "sweep": lambda run: answer_lines(sweep_of(run).answer, verbose=True),
    "browser-sweep": lambda run: sweep_of(run).page()["warnings"],
}


@pytest.mark.parametrize("output", OUTPUTS)
def test_output_omits_only_untried_settings(run, output):
    assert omitted(OUTPUTS[output](run)) == {"untried"}


def test_comparison_states_each_warning_once_with_its_rows(run):
    stored = run_summary(run.result)["compared"]
    warned = {"a": ["Common.", "Rare."], "b": ["Common."], "c": ["Rare.", "Common."]}
    runs = [stored | {"name": name, "warnings": texts} for name, texts in warned.items()]
    assert answer_of_stored(runs).warnings == ["Common (all rows)", "Rare (a; c)"]


def test_json_has_every_kind_and_marks_those_for_junit(run):
    remarks = json.loads(json.dumps(run.result.to_json()))["remarks"]
    assert not omitted(remarks)
    assert omitted([remark for remark in remarks if remark["limits_the_pass"]]) == NOT_IN_TESTS


def test_explore_omits_remarks_on_steps_and_figures(run, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.run.backends.trial.run_in_simulation", lambda *_, **__: run)
    trials = [try_document(DOCUMENT, seed, "") for seed in (1, 2)]
    of_steps = {"untried", "unfired", "missed", "duration", "repeats", "overlap"}
    assert omitted(warnings_of(trials)) == of_steps | {"throughput"}
    assert warnings_of(trials) == warnings_of(trials[:1])
    assert not warnings_of(trials, printed=trials[1:])


def test_why_shows_the_remarks_that_a_change_adds(run, monkeypatch):
    monkeypatch.setattr("fencepost.scenario.run.backends.trial.run_in_simulation", lambda *_, **__: run)
    failed = replace(run.result.checks[0], outcome="violated")
    experiment = why.Experiment(make_plan(DOCUMENT), replace(run.result, checks=(failed,), run_remarks=()), seeds=1)
    experiment.tested[0].runs.append(why.observe(DOCUMENT, 1))
    assert omitted(findings_of(experiment).to_json()) == {"untried", "throughput"}


def test_cluster_warns_once_of_what_limits_a_pass(run, monkeypatch):
    monkeypatch.setattr("fencepost.testing.cluster.send_command", lambda *_, **__: run.result.to_json() | {"text": ""})
    cluster = fencepost.Cluster()
    assert omitted(partial_passes(cluster.check)) == NOT_IN_TESTS
    assert partial_passes(cluster.check) == ["remark_finding"]


@pytest.mark.parametrize("is_at_once", [True, False])
def test_simulated_test_warns_of_what_limits_a_pass(is_at_once, monkeypatch):
    add_every_kind(monkeypatch)

    @fencepost.simulated(brokers=1, controllers=1, topics={"orders": 1}, seeds=1)
    async def test(sim):
        options = {"client_id": "shop", "request_timeout_ms": 1000}
        async with AIOKafkaProducer(bootstrap_servers=sim.bootstrap, **options) as producer:
            await producer.send_and_wait("orders", b"tea")
            await sim.isolate("app", for_="8s")
            with suppress(KafkaError):
                await producer.send_and_wait("orders", b"milk")
            await asyncio.sleep(9)
            await producer.send_and_wait("orders", b"sugar")
        for condition in ("failed(shop) <= 1", "latency(shop, max) < 1m"):
            if is_at_once:
                sim.check(condition)
            else:
                sim.check(finally_=condition)

    texts = partial_passes(lambda: test(fencepost_seed=1))
    assert omitted(texts) == NOT_IN_TESTS
