"""A small scenario to sweep, and hand-written results for it."""

from fencepost.analysis.report.figures.definitions import LOST, Figure
from fencepost.analysis.report.figures.measurement import Figures
from fencepost.scenario import read_document
from fencepost.scenario.study.combinations import plan_sweep
from fencepost.scenario.study.results import SweepResults
from fencepost.scenario.study.runs import MeasuredRun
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


def planned(*vary, seeds=1, **options):
    return plan_sweep(DOCUMENT, list(map(parse_variation, vary)), range(1, seeds + 1), **options)


def results_with(sweep, outcomes, figure=LOST):
    """Give each run a verdict and a value, seed by seed."""
    results = SweepResults(sweep, "sim", lambda combination, seed: f"replay {combination.overrides} {seed}")
    for (combination, seed), (verdict, value) in zip(sweep.runs(), outcomes, strict=False):
        figures = Figures() if value is None else Figures({figure: value}, frozenset([figure] if value else []))
        results.add(MeasuredRun(combination, seed, verdict, figures, is_untried=verdict == "inconclusive"))
    return results


WAIT, STEADY = Figure("wait"), Figure("steady_p50")
OF_P1, OF_R1 = Figure("wait", "p1", "producer"), Figure("wait", "r1", "consumer")


def measured(sweep, values_by_run, harmful=(LOST, WAIT), lower_bounds=()):
    results = results_with(sweep, [])
    for (combination, seed), values in zip(sweep.runs(), values_by_run, strict=True):
        harms = frozenset(filter(values.get, harmful))
        figures = Figures({LOST: 0} | values, harms, lower_bounds=frozenset(lower_bounds))
        if WAIT in values and OF_P1 not in values:
            figures = figures.with_greatest(OF_P1, [WAIT])
        results.add(MeasuredRun(combination, seed, "as-expected", figures))
    return results
