"""Compares results with the stored ones, which `stored_results.py` describes.

    pytest tests/pinned -k 'demo or services'    compare some
    pytest tests/pinned --rewrite-pinned         store the current results

A refactoring changes no result. A correction rewrites them in a commit of its own, whose diff shows its effect.
If only a checksum differs, run the case on both commits with `--basetemp=FOLDER`, and compare the two `output.txt`.

Add an assertion about all bundled scenarios here. A test about one of them shares its runs: see `bundled_runs.py`.
"""

import json
from pathlib import Path

import pytest
import typer
from tests.analysis.outages import test_generated_outages
from tests.course.lesson_claims import false_claims
from tests.course.real_state import false_facts
from tests.oracle.designs import draw_full
from tests.oracle.trials import try_with_and_without_histories
from tests.pinned.agreement import assert_outputs_agree
from tests.pinned.bundled_runs import about, plans_of
from tests.pinned.outputs import Output
from tests.pinned.run_errors import check_indexed_errors, errors_in
from tests.pinned.stored_results import WITH_WORDING, Pins, read_index
from tests.pinned.summaries import run_summary, service_summary
from tests.service.suite import recorded_runs
from typer.testing import CliRunner

from fencepost.analysis.report import terminal_text
from fencepost.cli.experiments import test as test_command
from fencepost.course.evidence import evidence_problems
from fencepost.scenario.library import known_scenario, known_scenarios

CASES = {
    "scenarios": [known.name for known in known_scenarios() if not known.is_exercise and not known.is_mission],
    "services": list(recorded_runs.RUNS),
    "oracle": range(1, 41),
    "outages": range(12),
}

MAIN_VARIANTS = {
    "compaction-under-kills": ("compact-and-delete", "brief-tombstones"),
    "controller-minority-partition": (),
    "game-day": ("zone-silent-a",),
    "leader-crash-acks-all": (),
    "pipeline": ("consumer-crash-router-1",),
    "power-loss-last-replica": (),
    "rolling-deployment": ("cooperative",),
}
"""By long scenario: the variants that are compared in `.ci/run`, besides the scenario as written.

The others have a setting or a fault that a lesson or an incident has too, in a much shorter run.
"""

FURTHER_ORACLE_SEEDS = (3, 5, 7, 10, 11, 12, 14, 19, 20, 22, 29, 31, 32, 34, 36, 37, 40)
"""Every choice in their designs, and every cause and part of a wait in their results, also occurs with another seed."""

SLOW_ORACLE_SEEDS = (1, 8, 13, 15, 21, 24, 27, 28, 33)


def cases_of(kind, extended):
    return [pytest.param(case, marks=pytest.mark.extended if case in extended else ()) for case in CASES[kind]]


@pytest.fixture
def check_outputs(pytestconfig, tmp_path):
    def check(case, outputs, summarize):
        whole = tmp_path / "output.txt"
        whole.write_text("\n".join(output.everything() for output in outputs), encoding="utf-8")
        if pytestconfig.getoption("rewrite_pinned"):
            Pins().store(case, outputs, summarize)
        elif changes := Pins().differences(case, outputs, summarize):
            advice = f"The whole output is in {whole}. If it is correct, run again with --rewrite-pinned."
            pytest.fail(f"{changes}\n{advice}", pytrace=False)

    return check


@pytest.fixture
def check_results(check_outputs):
    """Assertions about the result of every simulated run belong here."""

    def check(case, results):
        for result in results:
            assert_outputs_agree(result)
        check_outputs(case, list(map(Output.of_run, results)), run_summary)

    return check


def test_every_case_is_stored_and_nothing_else():
    pins, cases = Pins(), {f"{kind}/{name}" for kind, names in CASES.items() for name in names}
    assert set(pins.folder.glob("*/*")) == {path for case in cases for path in pins.text_paths(case)}
    assert set(read_index(pins.checksums)) == cases
    assert {*read_index(pins.fields).values(), *WITH_WORDING} <= cases


@pytest.mark.thorough
@pytest.mark.parametrize("name", cases_of("scenarios", extended=MAIN_VARIANTS))
def test_scenarios(name, run_of, check_results, pytestconfig):
    known, lesson = known_scenario(name), plans_of(name)[None].scenario.lesson
    results, errors = [], {}
    for plan, run, states, _ in map(run_of, plans_of(name)):
        if known.is_lesson:
            assert false_claims(lesson, plan, run.trace) + false_facts(plan, run.trace, states) == [], plan.variant
            assert list(evidence_problems(lesson, plan, run)) == []
        assert run.result.verdict == "as-expected", terminal_text(run.result)
        if known.is_incident and plan.variant in (None, "fix"):
            assert run.result.incident.curve or plan.scenario.incident.picture, run.result.incident.chart_problem
        results.append(run.result)
        errors[plan.variant or ""] = errors_in(run.trace)
    check_results(f"scenarios/{name}", results)
    if known.is_lesson or known.is_incident:
        check_indexed_errors(name, errors, rewrite=pytestconfig.getoption("rewrite_pinned"))


@pytest.mark.thorough
@about(*MAIN_VARIANTS)
def test_main_variants_of_long_scenarios(name, run_of, pytestconfig):
    outputs = {}
    for variant in (None, *MAIN_VARIANTS[name]):
        result = run_of(variant).result
        assert result.verdict == "as-expected", terminal_text(result)
        assert_outputs_agree(result)
        outputs[list(plans_of(name)).index(variant)] = Output.of_run(result)
    is_rewriting = pytestconfig.getoption("rewrite_pinned")  # test_scenarios stores all variants
    if not is_rewriting and (changes := Pins().differences_of_runs(f"scenarios/{name}", outputs, run_summary)):
        pytest.fail(f"{changes}\nIf this is correct, run `make pinned ARGS=--rewrite-pinned`.", pytrace=False)


@pytest.mark.thorough
@pytest.mark.parametrize("name", CASES["services"])
def test_services(name, check_outputs, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    app = typer.Typer(add_completion=False)
    test_command.register(app)
    Path("fencepost-test.yaml").write_text(recorded_runs.RUNS[name].contract or "{}")
    arguments = ["--recheck", str(recorded_runs.unpack(name, Path("saved")))]
    text = CliRunner().invoke(app, arguments, catch_exceptions=False).stdout
    document = CliRunner().invoke(app, ["--json", *arguments], catch_exceptions=False).stdout
    output = Output(text.replace(str(tmp_path), "."), json.loads(document.replace(str(tmp_path), ".")))
    check_outputs(f"services/{name}", [output], service_summary)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", cases_of("oracle", extended=FURTHER_ORACLE_SEEDS + SLOW_ORACLE_SEEDS))
def test_oracle(seed, check_results):
    recorded, unwatched = try_with_and_without_histories(draw_full(seed))
    assert recorded.disagreements == [], recorded.text
    check_results(f"oracle/{seed}", [recorded.result, unwatched.result])


@pytest.mark.thorough
@pytest.mark.parametrize("seed", cases_of("outages", extended=(3, 4, 5, 6, 7, 8, 10)))  # the slowest
def test_outages(seed, check_results):
    result, problems = test_generated_outages.compare(seed)
    assert problems == [], terminal_text(result)
    check_results(f"outages/{seed}", [result])
