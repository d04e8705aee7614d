"""Runs a design, and compares Fencepost's result with the oracle.

Recording changes no traffic. So a trace without its histories is that of the same run with unwatched clients, and one
simulation serves for both results.
"""

from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from tests.oracle import experiment
from tests.oracle.comparison import Disagreement, disagreements, false_causes, is_inconclusive, record_causes
from tests.oracle.running_counts import running_counts
from tests.oracle.truth import truth_of

from fencepost.analysis.causes.summary import summarize
from fencepost.analysis.invariants import invariant_set
from fencepost.analysis.report import RunResult, terminal_text
from fencepost.base.trace import histories
from fencepost.runtime.sim.patches import patched
from fencepost.scenario.run.checks import evaluation
from fencepost.scenario.run.phases import runner


class Trial(NamedTuple):
    """`is_inconclusive` is None unless the application is correct, reports its processing, and lost nothing."""

    seed: int
    disagreements: list[Disagreement]
    is_inconclusive: bool | None = None
    outcomes: tuple[tuple[str, str], ...] = ()
    causes: tuple[tuple[str, int], ...] = ()
    """For each affected record: the cause that was named, and the number of true ones."""
    result: RunResult | None = None

    @property
    def text(self):
        return terminal_text(self.result)


class _RepeatableEvaluation(evaluation.Evaluation):
    def __init__(self, spec, setting, checks, **options):
        super().__init__(spec, setting, checks, **options)
        self._copy = lambda: evaluation.Evaluation(spec, setting, self.checks, **options)

    def found(self, *arguments):
        self._final_state = arguments
        return super().found(*arguments)

    def result_of(self, trace):
        """Evaluate the same checks on another trace. Those about the brokers' internals need no repetition."""
        with patched([(evaluation, "white_box_of", lambda _: ())]):
            other = self._copy()
        other.optional_steps = self.optional_steps
        with other.observer.batching():
            for traced in trace:
                other.observer.on_event(traced)
        other.ledger.writes.end()
        return other.result(other.found(*self._final_state))


@contextmanager
def _explanations():
    """Collect each finding with its cause. A result shows only the first of each kind."""
    explained = []

    def keep(findings):
        explained.extend(findings)
        return summarize(explained)

    with patched([(invariant_set, "summarize", keep)]):
        yield explained


def run_and_explain(design):
    """Return the run, the facts, and each finding with its cause."""
    with _explanations() as explained:
        return *experiment.run(design), explained


def try_design(design):
    run, facts, explained = run_and_explain(design)
    return _compare(design, facts, run.result, explained, run.trace)


def try_with_and_without_histories(design):
    """Return two trials of one run. Only the first also checks the running counts."""
    evaluations = []

    def create(*arguments, **options):
        evaluations.append(_RepeatableEvaluation(*arguments, **options))
        return evaluations[0]

    with patched([(runner, "Evaluation", create)]):
        run, facts, explained = run_and_explain(design)
    recorded = _compare(design, facts, run.result, explained, run.trace)
    with _explanations() as explained:
        result = evaluations[0].result_of(one for one in run.trace if type(one.event).__module__ != histories.__name__)
    return recorded, _compare(replace(design, has_histories=False), facts, result, explained)


def _compare(design, facts, result, explained, trace=None):
    truth, document = truth_of(design, facts), result.to_json()
    should_pass = design.is_correct and design.consumer.reports and not truth.lost and not truth.records("skipped")
    causes = list(record_causes(facts, explained))
    counts = () if trace is None else running_counts(trace, document)
    return Trial(
        design.seed,
        [*disagreements(design, facts, truth, document), *false_causes(causes), *counts],
        is_inconclusive(document) if should_pass else None,
        tuple((check.id, check.outcome) for check in result.checks if check.id in experiment.CHECKS),
        tuple((named, len(true)) for _, named, true in causes),
        result,
    )
