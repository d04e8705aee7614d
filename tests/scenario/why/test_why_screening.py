"""Cheaper runs rule changes out, and only full runs confirm a change or give a figure."""

from dataclasses import replace

import pytest

from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.cli.runs.why_output import WhyRequest, findings_text
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.language.document import patched
from fencepost.scenario.study.pools import process_pool
from fencepost.scenario.why.experiment import Experiment, Observed
from fencepost.scenario.why.findings import findings_of
from fencepost.scenario.why.harm import harm_of
from fencepost.scenario.why.screening import Screening, screenings

pytestmark = pytest.mark.thorough

DOCUMENT = read_document("""
lab: v2
name: small
duration: 20s
cluster:
  brokers: 1
  controllers: 1
  topics: {orders: {}}
clients:
  shop: {produce: orders, rate: 20/s}
steps: [{id: cut, at: 500ms, pause: b1, for: 2s}]
""")
PLAN = make_plan(DOCUMENT)
WAIT, LOST = Figure("wait", "shop", "producer"), Figure("lost", "orders")
REMEDY = "with request.timeout.ms=3000"
TOGETHER = "only tried together with other changes"
CURED = Figures({WAIT: 0.25})


@pytest.fixture(scope="module")
def result():
    return run_in_simulation(PLAN, 1, "").result


@pytest.fixture(autouse=True)
def without_processes(monkeypatch):
    monkeypatch.setattr(process_pool, "_IS_IN_PROCESS", True)


@pytest.fixture
def explain(monkeypatch, result):
    """Run an experiment in which only REMEDY matters. `screened` and `full` have its figures on each seed."""

    def findings(screened, full, cheap_baseline=None, **options):
        original = harm_of(PLAN, result)

        def observe(document, seed):
            is_full = document["duration"] != "8s"
            if document["clients"]["shop"].get("config") == {"request.timeout.ms": 3000}:
                return Observed((full if is_full else screened)[seed - 1] or original)
            return Observed(original if is_full else cheap_baseline or original)

        monkeypatch.setattr("fencepost.scenario.why.experiment.observe", observe)
        experiment = Experiment(PLAN, result, **options)
        experiment.run(1)
        return findings_of(experiment)

    return findings


@pytest.mark.extended
def test_screening_lists_the_same_changes_as_full_runs(monkeypatch, result):
    screened, full = Experiment(PLAN, result), Experiment(PLAN, result)
    screened.run(1)
    monkeypatch.setattr("fencepost.scenario.why.experiment.screenings", lambda *_: ())
    full.run(1)
    assert (screened.screening, full.screening) == (Screening({"shop": 10}, 8), None)
    (confirmed,), (reference,) = findings_of(screened).changes, findings_of(full).changes
    assert confirmed.label == reference.label == "without step cut"
    assert confirmed.figures[0].values == reference.figures[0].values[:2]


@pytest.mark.parametrize(
    "patch",
    [
        {"cluster": {"capacity": {"bandwidth": "1MB/s"}}},
        {"steps": {"cap": {"at": "1s", "quota": {"client": "shop", "producer-byte-rate": "1KB/s"}}}},
        {"steps": {"cap": {"at": "1s", "throttle": "shop -> brokers", "bandwidth": "1KB/s"}}},
        {"steps": {"cap": {"at": "1s", "limit": "b1", "request-time": "50ms"}}},
    ],
)
def test_scenario_with_a_limit_on_throughput_is_not_screened(result, patch):
    assert not list(screenings(make_plan(patched(DOCUMENT, patch)), result, [WAIT]))


@pytest.mark.parametrize(
    "patch",
    [
        {"cluster": {"network": {"latency": "25ms"}}},
        {"cluster": {"topics": {"orders": {"config": {"retention.bytes": 1000}}}}},
        {"clients": {"mailer": {"consume": "orders", "group": "mail", "work": "10ms"}}},
        {"steps": {"lossy": {"at": "1s", "drop": "shop -> brokers", "rate": "20%"}}},
        {"steps": {"flaky": {"at": "1s", "lose-reply": "brokers", "apis": ["Produce"], "rate": "10%"}}},
    ],
)
def test_ordinary_settings_leave_it_to_the_cheaper_run(result, patch):
    assert list(screenings(make_plan(patched(DOCUMENT, patch)), result, [WAIT]))


def test_count_keeps_the_rate_and_failed_check_is_not_screened(result):
    assert list(screenings(PLAN, result, [LOST, WAIT])) == [Screening({}, 8)]
    assert not list(screenings(PLAN, result, [Figure("check", "enough")]))


@pytest.mark.parametrize(("stated_seeds", "full_runs"), [(None, 2), (4, 4)])
def test_figures_come_only_from_full_runs(explain, stated_seeds, full_runs):
    findings = explain([Figures({WAIT: 0.5})] * 5, [CURED] * 5, seeds=stated_seeds)
    assert [(row.label, row.figures[0].values) for row in findings.changes] == [(REMEDY, (0.25,) * full_runs)]
    assert [(row.label, row.figures[0].values, row.remarks[-1]) for row in findings.others] == [
        ("without step cut", (), "only screened"),
        ("with broker.session.timeout.ms=3000 and broker.heartbeat.interval.ms=750", (), TOGETHER),
        ("with replica.lag.time.max.ms=10000", (), TOGETHER),
    ]
    assert "screened" in findings_text(findings)


def test_standard_remedy_runs_in_full_if_no_screened_setting_helps(explain):
    findings = explain([None] * 5, [CURED] * 5)
    assert [(row.label, row.seeds, row.remarks) for row in findings.changes] == [(REMEDY, 5, ())]
    assert {row.remarks for row in findings.others if row.label.startswith("with ")} == {(TOGETHER,)}


def test_change_that_helps_only_in_cheaper_runs_is_not_listed(explain):
    assert not explain([CURED] * 5, [CURED, None]).changes


@pytest.mark.parametrize("undecided", [Figures(), replace(CURED, lower_bounds=frozenset({WAIT}))])
def test_crashed_or_cut_short_screening_does_not_rule_a_change_out(explain, undecided):
    assert [(row.label, row.seeds) for row in explain([undecided] * 5, [CURED] * 5).changes] == [(REMEDY, 5)]


def test_cost_on_a_late_seed_is_confirmed_in_full(explain):
    runs = [*[CURED] * 4, Figures({WAIT: 0.25, LOST: 3}, frozenset({LOST}))]
    (row,) = explain(runs, runs).changes
    assert (row.seeds, [cell.kind for cell in row.new_harms]) == (5, ["lost"])


def test_cheaper_run_with_another_harm_is_not_used(explain):
    findings = explain([None] * 5, [CURED] * 5, cheap_baseline=CURED)
    assert [(row.label, row.seeds) for row in findings.changes] == [(REMEDY, 5)]
    assert "screened" not in findings_text(findings)


def test_finding_is_named_once(explain, result, capsys):
    assert [row.label for row in explain([CURED] * 5, [CURED] * 5).changes] == [REMEDY]
    WhyRequest(None, None, 1, "", None, as_json=False, verbose=True).explain(PLAN, result, None)
    assert capsys.readouterr().err.count(REMEDY) == 1


def test_earlier_finding_is_kept_if_an_unlikely_change_adds_seeds(monkeypatch, result):
    original = harm_of(PLAN, result)

    def observe(document, _seed):
        config = document["clients"]["shop"].get("config", {})
        if config.get("batch.size") == 1638:  # only its screening has a loss, so it runs in full on every seed
            is_full = document["duration"] != "8s"
            return Observed(CURED if is_full else Figures({WAIT: 0.25, LOST: 3}, frozenset({LOST})))
        return Observed(original if "cut" in str(document) else CURED)

    monkeypatch.setattr("fencepost.scenario.why.experiment.observe", observe)
    experiment = Experiment(PLAN, replace(result, accounts=()))
    experiment.run(1)
    rows = [(row.label, row.seeds) for row in findings_of(experiment).changes]
    assert sorted(rows) == [("with batch.size=1638 for shop", 5), ("without step cut", 5)]
