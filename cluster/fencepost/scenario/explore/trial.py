"""Run one trial of a scenario, and describe its failure so that it can be compared with another."""

from __future__ import annotations

import time
import traceback
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from fencepost.analysis.report import RunResult, terminal_text
from fencepost.analysis.report.remarks import NOT_IN_EXPLORE, Remark
from fencepost.analysis.verdicts import FAIL, INCONCLUSIVE
from fencepost.analysis.wording import listed
from fencepost.base.trace.events import RecordAcknowledged, RecordConsumed
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.programs.program import Execution
from fencepost.scenario.run.backends.launch import run_in
from fencepost.scenario.run.backends.trial import Crash, run_trial
from fencepost.scenario.run.phases.runner import Run

_PACKAGE = Path(__file__).parents[2]
_COMPOSITE_CHECKS = ("invariants", "contract")
"""Checks of every run whose violations begin with the name of an invariant or of an anomaly."""


@dataclass(frozen=True, slots=True)
class Failure:
    """How a run failed: the failed checks, or the error that aborted it. Both are empty if it did not fail."""

    checks: tuple[str, ...] = ()
    error: str = ""
    cause: str = ""
    """The type of the exception behind the error, and the function that raised it. Older files do not have it."""
    line: int = field(default=0, compare=False)
    """The cause's line. It is not saved, so that a file still reproduces its failure after the code has moved."""

    def is_like(self, other: Failure) -> bool:
        """Whether two failures are of the same kind: the same error and cause, or a failed check in common."""
        if self.error or other.error:
            details = ((self.cause, other.cause), (self.line, other.line))
            return self.error == other.error and all(a == b for a, b in details if a and b)
        return any(check in other.checks for check in self.checks)

    def includes(self, other: Failure) -> bool:
        """Whether this failure shows all of another one. A lost record must not be shrunk to a mere duplicate."""
        return self.is_like(other) and set(self.checks) >= set(other.checks)

    def __str__(self) -> str:
        return f"{self.error}: {self.cause}" if self.cause else self.error or ", ".join(self.checks)


def crash_of(error: BaseException) -> Failure:
    """Describe an error by its innermost cause, and the last place in this package that the cause passed through."""
    cause = error
    while (inner := cause.exceptions[0] if isinstance(cause, BaseExceptionGroup) else cause.__cause__) is not None:
        cause = inner
    frames = traceback.extract_tb(cause.__traceback__)
    own = [frame for frame in frames if Path(frame.filename).is_relative_to(_PACKAGE)] or frames
    if not own:
        return Failure(error=type(error).__name__, cause=type(cause).__name__)
    place = f"{'/'.join(Path(own[-1].filename).parts[-2:])}:{own[-1].name}"
    return Failure(error=type(error).__name__, cause=f"{type(cause).__name__} in {place}", line=own[-1].lineno or 0)


@dataclass(frozen=True, slots=True)
class Trial:
    """The outcome of one run. `verdict` is a run's verdict or `crashed`; `failure` is None when all was as expected."""

    seed: int
    verdict: str
    failure: Failure | None
    text: str
    virtual_s: float
    wall_s: float
    trace_hash: str | None
    stalled: tuple[str, ...] = ()
    """The workloads that did not recover, each with its symptom. They fail a trial only if it expects recovery."""

    evidence: dict[str, int] = field(default_factory=dict)
    """How many items each check was evaluated on."""

    records: dict[str, int] = field(default_factory=dict)
    """The number of records that each workload had acknowledged or received."""

    traffic: int = 0
    """The total of such records over all clients, including programs."""

    undecided: tuple[str, ...] = ()
    """The checks that neither held nor failed."""

    remarks: tuple[Remark, ...] = ()


def warnings_of(trials: Sequence[Trial], printed: Sequence[Trial] = ()) -> list[str]:
    """Return each remark once, unless the text of a `printed` trial has it."""
    seen = {remark.key for trial in printed for remark in trial.remarks}
    warnings = []
    for trial in trials:
        for remark in trial.remarks:
            if remark.kind in NOT_IN_EXPLORE or remark.key in seen:
                continue
            seen.add(remark.key)
            example = f"for example in seed {trial.seed}"
            is_in_all = all(remark in other.remarks for other in trials)
            warnings.append(remark.text if is_in_all else f"{remark.text} ({example})")
    return warnings


def missing_evidence(trials: Sequence[Trial], required: Sequence[str] = ()) -> str:
    """Return why a set of trials has no evidence, or an empty string. A single trial may legitimately have none.

    Some trial must have decided each of the `required` checks.
    """
    ended = [trial for trial in trials if trial.verdict != "crashed"]
    if ended and not any(trial.traffic for trial in ended):
        return "no record was acknowledged or delivered"
    records: Counter[str] = Counter()
    for trial in ended:
        records.update(trial.records)
    if idle := [name for name, count in records.items() if not count]:
        return f"{listed(idle)} got no record acknowledged or delivered"
    undecided = [name for name in required if all(name in trial.undecided for trial in ended)]
    return f"there was too little evidence for {listed(undecided)}" if undecided else ""


def try_document(
    document: Document,
    seed: int,
    replay: str,
    is_hashing: bool = True,
    execution: Execution | None = None,
    *,
    review: Callable[[Run], RunResult] | None = None,
    narrated: Collection[str] = (FAIL.run, INCONCLUSIVE.run),
) -> Trial:
    """Run a document with a seed: in the simulator or, given consent to execute its programs, on processes.

    `review` may revise the result in the light of the trace. `narrated` has the verdicts whose text is printed.
    Raises ScenarioError for an invalid document, and LabError if real processes cannot be started.
    """
    plan = make_plan(document)
    if execution is not None:
        return _trial_of(plan, seed, review, run_in("local", replace(plan, execution=execution), seed, replay))
    began_s, summarize = time.perf_counter(), partial(_trial_of, plan, seed, review)
    outcome = run_trial(plan, seed, summarize, replay=replay, is_hashing=is_hashing, narrated=narrated)
    if not isinstance(outcome, Crash):
        return outcome
    if isinstance(error := outcome.error, ScenarioError):
        raise error
    text = f"CRASHED  seed {seed}  {type(error).__name__}: {error}\n  replay: {replay}"
    return Trial(seed, "crashed", crash_of(error), text, 0.0, time.perf_counter() - began_s, None)


def _trial_of(plan: Plan, seed: int, review: Callable[[Run], RunResult] | None, run: Run) -> Trial:
    result = run.result if review is None else review(run)
    records = Counter(
        traced.node for traced in select(run.trace, RecordAcknowledged, RecordConsumed, ShareRecordProcessed)
    )
    return Trial(
        seed,
        result.verdict,
        _failure_of(result),
        terminal_text(result),
        result.virtual_s,
        result.wall_s,
        result.trace_hash,
        next((check.violations for check in result.checks if check.statement == "clients-recover"), ()),
        {check.id: check.evidence_count for check in result.checks if check.evidence_count is not None},
        {name: records[name] for name in plan.clients},
        result.acked + result.consumed,
        tuple(check.id for check in result.checks if check.outcome == "unknown"),
        result.remarks,
    )


def fails_alike(document: Document, seed: int, failure: Failure) -> bool:
    """Whether a document fails in the same way. An invalid one does not."""
    try:
        trial = try_document(document, seed, "", is_hashing=False, narrated=())
    except ScenarioError:
        return False
    # Removing a client leaves its check without evidence, which is not the failure being shrunk.
    return trial.verdict != "inconclusive" and trial.failure is not None and trial.failure.includes(failure)


def _failure_of(result: RunResult) -> Failure | None:
    if result.verdict == "as-expected":
        return None
    failed = [check for check in result.checks if not check.is_as_expected]
    failed = [check for check in failed if check.outcome != "unknown"] or failed
    return Failure(checks=tuple(name for check in failed for name in names_of(check.id, check.violations)))


def names_of(check_id: str, violations: Sequence[str]) -> tuple[str, ...]:
    """Return the names of a check's failures. A check that covers many invariants is named by the violated ones.

    Otherwise a lost record could be shrunk to any other violation.
    """
    if check_id not in _COMPOSITE_CHECKS or not violations:
        return (check_id,)
    return tuple(dict.fromkeys(f"{check_id}/{violation.partition(':')[0]}" for violation in violations))
