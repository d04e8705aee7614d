"""A small scenario to sweep, hand-written outcomes for it, and shortcuts to the parts of their answer."""

from dataclasses import replace

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.analysis.report.measured_checks import Explanation, MeasuredCheck
from fencepost.analysis.report.result import Margin
from fencepost.scenario import make_plan, read_document, run_in_simulation
from fencepost.scenario.study.answer.answering import answer_of
from fencepost.scenario.study.answer.columns import with_sweep_columns
from fencepost.scenario.study.answer.rows import rows_of
from fencepost.scenario.study.combinations import Combination
from fencepost.scenario.study.formats.files import save_sweep
from fencepost.scenario.study.formats.page import simulating_page_data
from fencepost.scenario.study.formats.rows import data_rows
from fencepost.scenario.study.outcome import Outcome
from fencepost.scenario.study.outcome_set import OutcomeSet
from fencepost.scenario.study.running import Done, run_rounds
from fencepost.scenario.study.stated_sweep import StatedSweep
from fencepost.scenario.study.study import Study, StudyRequest, cases_of, plan_study
from fencepost.scenario.study.variations import parse_variation

SHORT = """
lab: v2
name: short
duration: 1s
cluster: {brokers: 1, controllers: 1, profile: fast, topics: {t: {partitions: 1, replication-factor: 1}}}
clients: {p1: {produce: t, rate: 20/s}, r1: {consume: t}}
steps: [{id: lag, at: 100ms, slow: p1 -> brokers, latency: 5ms}]
variants: {slower: {patch: {clients: {p1: {rate: 10/s}}}}}
sweep: {vary: {rate: [5/s, 10/s]}, seeds: 2}
"""
DOCUMENT = read_document(SHORT)
FAILURES = read_document("""
lab: v2
name: two-kinds
cluster: {controllers: 1, topics: {orders: {replicas: [[b1, b2, b3]]}}}
clients: {shop: {produce: orders, rate: 2/s}}
failures: [broker-crash, broker-silent]
""")


def limit(name, seconds, limit_s=10):
    explanation = Explanation(f"Check {name} failed.", f"Cause of {name}.") if seconds > limit_s else None
    term = Figure("checked_time", f"delay({name})")
    return MeasuredCheck(
        name, "violated" if explanation else "holds", explanation, Margin(seconds, limit_s, "s"), (term,)
    )


def outcome(verdict="as-expected", values=None, checks=(), combination=None, seed=1):
    figures = Figures({LOST: 0} | (values or {}), frozenset(values or ()))
    return Outcome(combination or Combination(None), seed, verdict, figures, checks)


class Results(OutcomeSet):
    @property
    def answer(self):
        return answer_of(self)

    def headline(self):
        return "\n".join(" ".join(sentences) for sentences in self.answer.findings.headline)

    def closing_line(self):
        return self.answer.findings.closing_line

    def table(self):
        """Return the table with the columns that a sweep chooses, before a format shortens it."""
        return with_sweep_columns(rows_of(self).table(), self.study)

    def rows(self):
        return list(data_rows(self))

    def page(self):
        return simulating_page_data(self.answer, self.study)

    def save(self, folder):
        return save_sweep(self.answer, self, folder)


def planned(*vary, seeds=1, document=DOCUMENT, figures=(), **options):
    variations = list(map(parse_variation, vary))
    request = StudyRequest(document=document, variations=variations, seed=1, seeds=seeds, **options)
    study = plan_study(request, replace(cases_of(request), stated=StatedSweep(figures=figures)))
    return replace(study, replay=lambda combination, seed: f"replay {combination.overrides} {seed}")


def simulated(document, combination, seed):
    run = run_in_simulation(make_plan(document, combination.variant, combination.overrides), seed, "", is_hashing=False)
    return Outcome.of(combination, run.result, run.trace)


def in_rounds(study, outcome_of, order=list):
    """Yield the outcomes that a function gives the runs of a study."""
    return (done.outcome for done in run_rounds(study, lambda runs: [Done(outcome_of(*run)) for run in order(runs)]))


def variants_of(results):
    """Return the outcomes of a study that ran each of some results' variants once."""
    cases = [
        Combination(
            result.variant,
            backend=result.target or "sim",
            changes=result.changes,
            varied=result.varied,
            seed_offset=row,
        )
        for row, result in enumerate(results)
    ]
    return Results(Study({"name": results[0].scenario}, cases, range(1)), map(Outcome.of, cases, results))


def results_with(sweep, outcomes, figure=LOST):
    """Give each run a verdict and a value, seed by seed."""
    results = Results(sweep)
    for (combination, seed), (verdict, value) in zip(sweep.runs(), outcomes, strict=False):
        figures = Figures() if value is None else Figures({figure: value}, frozenset([figure] if value else []))
        results.add(Outcome(combination, seed, verdict, figures, is_untried=verdict == "inconclusive"))
    return results


WAIT, STEADY = Figure("wait"), Figure("steady_p50")
OF_P1, OF_R1 = Figure("wait", "p1", "producer"), Figure("wait", "r1", "consumer")


def measured(sweep, values_by_run, harmful=(LOST, WAIT), lower_bounds=()):
    results = Results(sweep)
    for (combination, seed), values in zip(sweep.runs(), values_by_run, strict=True):
        harms = frozenset(filter(values.get, harmful))
        figures = Figures({LOST: 0} | values, harms, lower_bounds=frozenset(lower_bounds))
        if WAIT in values and OF_P1 not in values:
            figures = figures.with_greatest(OF_P1, [WAIT])
        results.add(Outcome(combination, seed, "as-expected", figures))
    return results
