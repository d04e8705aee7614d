"""Runs a scenario as written and with each change, on several seeds, within a budget of runs.

A change is dropped at the first seed after which it cannot have reduced a harm, so most changes cost one run.
A seed has the same timer phases and step times with every change. Its faults hit the same `roles`, and a setting
that helps must also do so at other `moments`.

What the run's accounts name is tested first. The other settings rarely matter, so several share a run, and each gets
its own only if that affects a harm. Once a setting has helped, the unlikely changes are skipped.

If a cheaper form of the scenario has the same harms, each change is first screened on that, with all seeds. One that
passes is confirmed on the scenario as written. Two seeds suffice for that, unless they differ from the screening.
If no setting then reduces the worst harm, the standard remedies that were ruled out run in full after all.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice
from typing import NamedTuple

from fencepost.analysis.report import RunResult
from fencepost.analysis.report.figures.definitions import Figure
from fencepost.analysis.report.figures.measurement import Figures, has_lower_bound, values_of
from fencepost.analysis.report.remarks import NOT_IN_WHY, Remark, merged_sentences
from fencepost.base.trace.faults import TimeSkipped
from fencepost.base.trace.selection import select
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.explore.reductions import fewer_steps
from fencepost.scenario.explore.shrink import shrink
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.planning.broker_session import (
    has_controller_failover,
    shortens_broker_session,
)
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.planner import make_plan
from fencepost.scenario.language.planning.resolved import resolved_document
from fencepost.scenario.language.planning.step_jitter import exact_times_patch
from fencepost.scenario.run.backends.trial import Crash, run_trial
from fencepost.scenario.run.phases.runner import Run
from fencepost.scenario.study.pools.choice import Pool, open_pool
from fencepost.scenario.why import omissions, roles
from fencepost.scenario.why.changes import Change, can_combine, combined, paths_of, runnable
from fencepost.scenario.why.comparison import Baseline
from fencepost.scenario.why.guarantees import Weakening, delays_discovery, weakened
from fencepost.scenario.why.harm import DAMAGE, OVERLAPPING, SEND_ERRORS, harm_of, harm_rank, studied
from fencepost.scenario.why.moments import other_moments
from fencepost.scenario.why.remedies import remedies
from fencepost.scenario.why.screening import Screening, screenings
from fencepost.scenario.why.setting_table import added_conflicts, java_name, trade_off_of
from fencepost.scenario.why.suspects import Suspects
from fencepost.scenario.why.tuning import SLOW_TIMERS, harms_of, shorter_timers, tuned_settings
from fencepost.scenario.why.values import values_text

SEEDS = 5
RUNS_MAX = 200

_CONFIRMING_SEEDS = 2
"""That of the run to explain, and one with other timer phases."""

_SEEDS_FACTOR_MAX = 4
"""A harm that only some seeds have gets up to this many times as many seeds."""

_BATCH = 8
"""The changes that run side by side. They are finished before others begin, in case the experiment ends early."""

_COMBINED_MAX = 4
"""The changes that share a run. With more, too many runs would have an effect, and be repeated for each change."""

_NOT_REPEATED = ("lesson", "observations", "incident", "found", "imported")
_STEP_CHECKS = ("steps", "faults")
_RECOVERY_CHECKS = ("recovered", "clients-recover")
_MISSED_SKIP = "its step skip-time was rejected or did not fire, so the effect of that change is unknown."


@dataclass(frozen=True, slots=True)
class Observed:
    """One run of the experiment. `outcomes` are those of its checks, and `error` is set if it could not finish."""

    harm: Figures
    outcomes: Mapping[str, str] = field(default_factory=dict)
    error: str = ""
    remarks: tuple[Remark, ...] = ()
    has_missed_skip: bool = False
    """Whether a required `skip-time` step did not happen. No setting stops time, so that is no cure."""
    firings: tuple[roles.Firing, ...] = ()
    retargeting: Document = field(default_factory=dict)
    """The patch with which its faults hit the same roles as in the run to explain."""
    has_missed_role: bool = False

    @property
    def has_idle_steps(self) -> bool:
        """Whether a required step did not fire, or hit nothing."""
        return any(check in self.outcomes for check in _STEP_CHECKS)


@dataclass(slots=True)
class Tested:
    """A change and its runs so far, in the order of the seeds."""

    change: Change
    values: str = ""
    """The new and the old value of a setting."""
    weakened: tuple[Weakening, ...] = ()
    runs: list[Observed] = field(default_factory=list)
    delays_discovery: bool = False
    """Whether clients find added partitions later, so that the harm of that can come after the run."""
    risks_fencing: bool = False
    """Whether it shortens the broker session of a cluster with several controllers."""
    screened: list[Figures] = field(default_factory=list)
    """The figures of its cheaper runs, which are never shown."""
    is_screened_out: bool = False
    is_ruled_out_with_others: bool = False
    """Whether a run with this and other changes had the same harms as the scenario."""
    unrelated: tuple[Figure, ...] = ()
    """The harms that it could reduce only by lucky timing."""
    moved: list[Figures] = field(default_factory=list)
    """The figures of its runs with the faults at other moments, which are never shown."""
    is_unreliable: bool = False
    """Whether it shortens the main part of a wait, but helped at only a minority of the other moments."""

    @property
    def dodges_fault(self) -> bool:
        """Whether a fault missed its role in every run, and could not be aimed at it."""
        return bool(self.runs) and all(run.has_missed_role for run in self.runs)

    @property
    def harms(self) -> list[Figures]:
        """The figures of each run."""
        return [run.harm for run in self.runs]


class _PlannedRun(NamedTuple):
    """A run to make. An omitted step or client has no `target_roles`."""

    document: Document
    seed: int
    target_roles: tuple[roles.TargetRole, ...]


class _BudgetSpent(Exception):
    """The experiment may start no more runs."""


def require_simulation(plan: Plan, backends: Sequence[str] = ("sim",)) -> None:
    """Raise ScenarioError unless the plan runs in the simulator."""
    if plan.programs:
        cause = f"it cannot run the program of {', '.join(plan.programs)}"
        raise ScenarioError([f"--why needs the simulator, and {cause}: use a built-in workload in its place"])
    if list(backends) != ["sim"]:
        raise ScenarioError(["--why needs the simulator, which repeats a run exactly: leave out --on, or use --on sim"])


def observe(document: Document, seed: int) -> Observed:
    """Run a scenario in the simulator."""
    plan = make_plan(document)
    outcome = run_trial(plan, seed, partial(_observed, plan))
    return Observed(Figures(), error=f"seed {seed}: {outcome.text}") if isinstance(outcome, Crash) else outcome


def _observed(plan: Plan, run: Run) -> Observed:
    outcomes = {check.id: check.outcome for check in run.result.checks}
    required_skips = sum(step.verb == "skip-time" and not step.is_optional for step in plan.steps)
    has_missed_skip = len([*select(run.trace, TimeSkipped)]) < required_skips
    return Observed(
        harm_of(plan, run.result),
        outcomes,
        remarks=run.result.remarks,
        has_missed_skip=has_missed_skip,
        firings=roles.firings_of(plan, run.trace),
    )


def _observe_numbered(number: int, document: Document, seed: int) -> tuple[int, Observed]:
    return number, observe(document, seed)


def _harms_in(runs: Sequence[Figures]) -> set[Figure]:
    """Checks are left out, because a cheaper run can violate one merely by having fewer records."""
    return {figure for run in runs for figure in run.harmful if figure.kind != "check"}


def _is_as_bad(added: Figure, original: Figure) -> bool:
    """A longer wait does not count, because it is the usual price of a cure."""
    is_other_send_error = added.kind in SEND_ERRORS and original.kind in SEND_ERRORS
    return is_other_send_error or (added.kind in (*DAMAGE, *SEND_ERRORS) and harm_rank(added) <= harm_rank(original))


class Experiment:
    """The state of one experiment. It is consistent after every run, so it can be reported after an interrupt."""

    def __init__(
        self,
        plan: Plan,
        result: RunResult,
        *,
        seeds: int | None = None,
        runs_max: int = RUNS_MAX,
        is_exhaustive: bool = False,
    ) -> None:
        """A stated number of `seeds` applies to every change that helps. `is_exhaustive` gives each its own runs."""
        resolved = resolved_document(plan, result.seed)
        self.document = {key: value for key, value in resolved.items() if key not in _NOT_REPEATED}
        self.seed = result.seed
        self.stated_phases = plan.scenario.timer_phases
        self.has_drawn_phases = plan.varies_phases(result.seed)
        """Whether the seed drew the timers' phases of the run to explain."""
        self._remarked = {remark.key for remark in result.remarks}
        self.runs_max = runs_max
        self.run_count = 0
        self.is_finished = False
        self._plan = make_plan(self.document)
        self._as_written = [harm_of(plan, result)]
        self._violated = {check.id for check in result.checks if check.outcome == "violated"}
        self._result = result
        self._confirming_seeds = seeds or _CONFIRMING_SEEDS
        self.seeds = seeds or SEEDS
        self.baseline = Baseline(self._as_written, self.seeds)
        self.screening: Screening | None = None
        self._screened_baseline = Baseline([], self.seeds)
        self.studied: tuple[Figure, ...] = studied(self._as_written[0], result.failed_checks)
        self._is_exhaustive = is_exhaustive
        self._suspects = Suspects.of(self._plan, result.accounts)
        self._target_roles: tuple[roles.TargetRole, ...] = ()
        self.tested: list[Tested] = []
        self.skipped: list[Change] = []
        self.invalid: list[Change] = []
        """The changes with which the scenario is not valid."""
        self.sufficient: list[tuple[str, ...]] = []
        """If no single step is needed: the smallest sets of steps that cause the harm. An empty set needs no step."""
        self._on_run: Callable[[], None] = lambda: None
        if self.studied:
            self._add(self._changes())

    @property
    def repeatable(self) -> list[Figure]:
        """The studied harms that recur on enough seeds to be compared."""
        return [figure for figure in self.studied if self.baseline.recurrences(figure) >= self.baseline.required]

    @property
    def _compared(self) -> Sequence[Figure]:
        """Never empty, although further seeds can show that no harm is repeatable."""
        return self.repeatable or self.studied

    def reduces(self, tested: Tested, figure: Figure) -> bool:
        """Whether the runs of a change so far have all reduced a harm, and luck cannot explain that."""
        return figure not in tested.unrelated and self.baseline.is_reduced(figure, tested.harms)

    def may_help(self, tested: Tested) -> bool:
        """Whether the runs of a change so far have all reduced one of the harms."""
        return any(self.reduces(tested, figure) for figure in self.repeatable)

    @property
    def is_cut_short(self) -> bool:
        """Whether a compared harm is a lower bound as written, so that a longer run may show more changes to help."""
        return any(has_lower_bound(figure, self._as_written) for figure in self.repeatable)

    def prevents_recovery(self, tested: Tested) -> bool:
        """Whether a change leaves the cluster or a client stuck. A client that never sends also loses nothing."""
        checks = [check for check in _RECOVERY_CHECKS if check not in self._violated]
        return any(run.outcomes.get(check) == "violated" for run in tested.runs for check in checks)

    def added_harms(self, tested: Tested) -> list[Figure]:
        """Return the harms that a change causes or increases, the worst first."""
        runs = tested.harms
        harmful = {figure for run in runs for figure in run.harmful if figure.kind not in ("check", *OVERLAPPING)}
        return sorted(
            (figure for figure in harmful if self.baseline.is_increased(figure, runs)),
            key=lambda figure: (harm_rank(figure), -max(values_of(figure, runs)), figure),
        )

    def is_trade(self, tested: Tested) -> bool:
        """Whether a change gives up a guarantee, or causes a harm as bad as the worst one."""
        gives_up_guarantee = any(weakening.is_given_up for weakening in tested.weakened)
        causes_as_bad = any(_is_as_bad(added, self.repeatable[0]) for added in self.added_harms(tested))
        return gives_up_guarantee or causes_as_bad or self.prevents_recovery(tested)

    def new_remarks(self, tested: Tested) -> list[str]:
        """Return the remarks that the run as written lacks. A check that seems repaired may only be inconclusive."""
        undecided = [
            f"check {check}: It is then inconclusive."
            for check in sorted(self._violated)
            if any(run.outcomes.get(check) == "unknown" for run in tested.runs)
        ]
        new = (remark for run in tested.runs for remark in run.remarks if remark.key not in self._remarked)
        return [*merged_sentences(new, NOT_IN_WHY).values(), *undecided]

    def is_decided(self, tested: Tested) -> bool:
        """Whether a change needs no more runs."""
        if not tested.runs:
            return tested.is_screened_out or tested.is_ruled_out_with_others
        if self._confirms_account(tested.change, tested.harms):
            return True
        has_every_seed = len(tested.runs) == len(self._as_written)
        return not self.may_help(tested) or (has_every_seed and not self._differs_from_screening(tested))

    def _confirms_account(self, change: Change, runs: Sequence[Figures]) -> bool:
        """Whether the worst harm is gone without a suspected cause. The account predicts that, so two seeds suffice."""
        if self._is_exhaustive or change.can_be_cure or len(runs) < self._confirming_seeds:
            return False
        worst = self.studied[0]
        is_usual = self.baseline.recurrences(worst) == len(self._as_written)
        is_gone = self.baseline.is_reduced(worst, runs) and not any(self.baseline.recurs(worst, run) for run in runs)
        return is_usual and is_gone and self._suspects.include(change)

    def _differs_from_screening(self, tested: Tested) -> bool:
        """Whether the seeds that were only screened could change what is said about a change."""
        if len(tested.runs) >= self.seeds or self.screening is None:
            return False
        shows_every_harm = _harms_in(tested.harms) >= _harms_in(tested.screened)
        return not (self._reduces_same_harms_when_screened(tested) and shows_every_harm)

    def _reduces_same_harms_when_screened(self, tested: Tested) -> bool:
        return all(
            self.baseline.is_reduced(figure, tested.harms)
            == self._screened_baseline.is_reduced(figure, tested.screened)
            for figure in self.studied
        )

    def run(self, jobs: int, on_run: Callable[[], None] = lambda: None, scheduler: str = "") -> None:
        """Run the trials on `jobs` processes, or with a Dask `scheduler`. `on_run` is called after each."""
        self._on_run = on_run
        if self.studied:
            with open_pool(jobs, scheduler) as pool:
                try:
                    self._run_all(pool)
                except _BudgetSpent:
                    return
        self.is_finished = True

    def _run_all(self, pool: Pool) -> None:
        self._find_target_roles(pool)
        self._choose_screening(pool)
        self._repeat_as_written(pool, self._as_written, self.baseline.required)
        if not self.repeatable:
            return
        steps = [tested for tested in self.tested if tested.change.kind == "step"]
        standard = [tested for tested in self.tested if tested.change.origin == "standard"]
        suspected = [tested for tested in self.tested if self._is_suspected_setting(tested.change)]
        self._test(pool, suspected)
        self._test(pool, steps)
        self._find_sufficient_steps(pool, steps)
        unlikely = [tested for tested in self.tested if self._is_unlikely(tested.change)]
        likely = [tested for tested in self.tested if not self._is_unlikely(tested.change)]
        self._rule_out_together(pool, likely, self.screening)
        self._test(pool, likely)
        if self._has_answer():
            self.tested = likely
            self.skipped += (tested.change for tested in unlikely)
        else:
            self._rule_out_together(pool, unlikely, self.screening)
            self._test(pool, self.tested)  # an unlikely change can add seeds, which the others then need too
        if self.screening is not None and not any(map(self._is_remedy, self.tested)):
            for tested in standard:
                tested.is_screened_out = tested.is_ruled_out_with_others = False
            self._rule_out_together(pool, standard, None)
            self._run_in_full(pool, self.tested)
            self._move_faults(pool, self.tested)

    def _is_suspected_setting(self, change: Change) -> bool:
        """The account of a record names few settings, so every known cure for its harm is a suspect."""
        worst = self._compared[0]
        cures_records = worst.kind in change.cures and not worst.is_time
        return change.is_setting and (cures_records or self._suspects.include(change))

    def _has_answer(self) -> bool:
        """Whether the unlikely changes can be skipped. No account shows what a check without a figure depends on."""
        kind = self._compared[0].kind
        is_explained = kind in DAMAGE or (self._suspects.is_complete and kind != "check")
        return is_explained and not self._is_exhaustive and any(map(self._is_remedy, self.tested))

    def _is_unlikely(self, change: Change) -> bool:
        """Whether no account points to a probe or a placement, or a change omits the clients that measure the harm."""
        if change.kind != "client":
            # An account cannot name a timer that never expired, although a shorter one might have ended the wait.
            sets_slow_timer = any(java_name(path[-1]) in SLOW_TIMERS for path in paths_of(change.patch))
            may_end_wait = sets_slow_timer and self._suspects.include_client_of(change)
            is_known_cure = any(figure.kind in change.cures for figure in self.studied)
            is_likely = may_end_wait or is_known_cure or self._suspects.include(change)
            return change.origin in ("probe", "placement") and not is_likely
        clients = self._plan.stated_clients
        kept = [name for name in clients if name not in change.patch["clients"]]
        keeps_producer = any(clients[name].writes for name in kept)
        keeps_harmed_client = any(harms_of(self._plan, name, self.repeatable[:1]) for name in kept)
        return not (keeps_producer and keeps_harmed_client)

    def _is_remedy(self, tested: Tested) -> bool:
        """Whether a setting that a user could adopt reduces the worst harm, and does not trade or postpone it."""
        is_reduced = any(self.reduces(tested, worst) for worst in self.repeatable[:1])
        is_doubtful = self.is_trade(tested) or tested.delays_discovery or tested.dodges_fault or tested.is_unreliable
        return tested.change.can_be_cure and is_reduced and not (is_doubtful or tested.risks_fencing)

    def _rule_out_together(self, pool: Pool, changes: Sequence[Tested], screening: Screening | None) -> None:
        """Try several settings in one run. More harm rules nothing out, because one may hide another's effect."""
        baseline = self.baseline if screening is None else self._screened_baseline
        groups = self._combinations([tested for tested in changes if self._may_share_run(tested)])
        calls = [self._trial(0, combined([tested.change for tested in group]), screening) for group in groups]
        for number, run in self._observe(pool, calls):
            if baseline.is_unaffected(self._compared, run.harm) and not run.has_missed_skip:
                for tested in groups[number]:
                    tested.is_ruled_out_with_others = True

    def _may_share_run(self, tested: Tested) -> bool:
        """A bundle or a placement nearly always has some effect."""
        change = tested.change
        needs_own_run = self._is_exhaustive or change.origin in ("bundle", "placement")
        is_unsuspected = change.is_setting and not self._is_suspected_setting(change)
        return is_unsuspected and not needs_own_run and not tested.runs and not self.is_decided(tested)

    def _combinations(self, changes: Sequence[Tested]) -> list[list[Tested]]:
        groups: list[list[Tested]] = []
        for tested in changes:
            for group in groups:
                together = [other.change for other in (*group, tested)]
                if len(together) <= _COMBINED_MAX and can_combine(together, self.document):
                    group.append(tested)
                    break
            else:
                groups.append([tested])
        return [group for group in groups if len(group) > 1]

    def _find_target_roles(self, pool: Pool) -> None:
        """Repeat the run to explain if a suspected step can miss its role, because a result does not have the roles."""
        if not self._suspects.steps.isdisjoint(roles.steps_that_can_miss(self._plan)):
            for _, run in self._observe(pool, [self._trial(0, None)]):
                self._target_roles = roles.target_roles_of(self._result.accounts, run.firings)

    def _choose_screening(self, pool: Pool) -> None:
        """Use the first cheaper form that has the harms of the run, if they also recur on every seed."""
        original = self._as_written[0]
        for screening in screenings(self._plan, self._result, self.studied):
            runs = self._unchanged_runs(pool, range(1), screening)
            has_same_amounts = not any(
                figure.differs([original.amount(figure), runs[0].amount(figure)]) for figure in self.studied
            )
            has_same_harms = _harms_in(runs) == _harms_in([original]) and runs[0].lower_bounds == original.lower_bounds
            if has_same_amounts and has_same_harms:
                break
        else:
            return
        runs += self._unchanged_runs(pool, range(1, self.seeds), screening)
        self._as_written += self._unchanged_runs(pool, range(1, self._confirming_seeds))
        if all(self.baseline.recurs(figure, run) for figure in self.studied for run in (*runs, *self._as_written)):
            self.screening, self._screened_baseline = screening, Baseline(runs, self.seeds)
            self.baseline = Baseline(self._as_written, self._confirming_seeds)

    def _changes(self) -> Iterator[Change]:
        plan = self._plan
        standard = list(remedies(plan, {figure.kind for figure in self.studied}, self._suspects.links))
        restored = {path for remedy, change in standard if remedy.is_default for path in paths_of(change.patch)}
        yield from omissions.omitted_steps(plan)
        yield from (change for _, change in standard)
        defaults = [change for change in omissions.default_settings(plan) if set(paths_of(change.patch)) - restored]
        yield from (change for change in defaults if change.origin != "workload")
        timers = shorter_timers(plan, self._suspects.main_configs)
        for tuned in (*tuned_settings(plan, self.studied, self._suspects.configs), *timers):
            is_in_remedy = any(patched(change.patch, tuned.patch) == change.patch for _, change in standard)
            if not is_in_remedy and runnable(tuned, self.document):
                yield tuned
        yield from (change for change in defaults if change.origin == "workload")
        yield from omissions.omitted_clients(plan)

    def _add(self, changes: Iterator[Change] | Sequence[Change]) -> list[Tested]:
        added = []
        for change in changes:
            if (valid := runnable(change, self.document)) is None or self._adds_conflict(valid):
                self.invalid.append(change)
            elif not valid.is_setting:
                added.append(Tested(valid))
            elif (tested := self._setting(valid)).unrelated != self.studied or self._is_exhaustive:
                added.append(tested)
            else:
                self.skipped.append(valid)
        self.tested += added
        return added

    def _adds_conflict(self, change: Change) -> bool:
        return change.is_setting and bool(added_conflicts(self._plan, make_plan(change.applied_to(self.document))))

    def _setting(self, change: Change) -> Tested:
        plan, changed = self._plan, make_plan(change.applied_to(self.document))
        unrelated = tuple(figure for figure in self.studied if self._suspects.is_unrelated(change, figure))
        strengthens_guarantee = bool(unrelated and weakened(changed, plan))
        return Tested(
            replace(change, trade_off=trade_off_of(change, plan, changed)),
            values_text(change, plan, changed),
            weakened(plan, changed),
            delays_discovery=delays_discovery(plan, changed),
            risks_fencing=has_controller_failover(plan) and shortens_broker_session(plan, changed),
            unrelated=() if strengthens_guarantee else unrelated,
        )

    def _trial(
        self, index: int, change: Change | None, screening: Screening | None = None, moment: Document | None = None
    ) -> _PlannedRun:
        """Return the scenario and the seed of a run. Index 0 has the seed of the run to explain."""
        seed = self.seed + index
        document = patched(self.document, exact_times_patch(self._plan, seed))
        document = patched(document, moment or {})
        if index:  # also if a violation is expected, because a cure must not depend on one phase
            document["timer-phases"] = self.stated_phases or "varied"
        if change is not None:
            document = change.applied_to(document)
        target_roles = self._target_roles if change is None or change.is_setting else ()
        return _PlannedRun(document if screening is None else screening.applied_to(document), seed, target_roles)

    def _unchanged_runs(self, pool: Pool, indexes: range, screening: Screening | None = None) -> list[Figures]:
        observed = dict(self._observe(pool, [self._trial(index, None, screening) for index in indexes]))
        return [observed[number].harm for number in sorted(observed)]

    def _repeat_as_written(self, pool: Pool, runs: list[Figures], required: int) -> None:
        """Add seeds to `runs` until the worst harm has recurred often enough, and make them the baseline."""
        baseline = Baseline(runs, required)
        while missing := min(
            required - baseline.recurrences(self.studied[0]), _SEEDS_FACTOR_MAX * required - len(runs)
        ):
            runs += self._unchanged_runs(pool, range(len(runs), len(runs) + missing))
        self._as_written, self.baseline = runs, baseline

    def _test(self, pool: Pool, changes: Sequence[Tested]) -> None:
        while batch := [tested for tested in changes if not self.is_decided(tested)][:_BATCH]:
            if self.screening is not None:
                self._screen(pool, batch)
            self._run_in_full(pool, batch)
            self._move_faults(pool, batch)

    def _move_faults(self, pool: Pool, changes: Sequence[Tested]) -> None:
        """A setting counts against a harm only if it also reduces it at most of the other moments.

        One moment suffices for the timer that decided most of a wait, because shortening that is not luck.
        """
        moments = other_moments(self._plan) if self._suspects.steps else []
        majority = len(moments) // 2 + 1

        def screening_of(tested: Tested) -> Screening | None:
            return self.screening if self._reduces_same_harms_when_screened(tested) else None

        def unconfirmed(tested: Tested, required: int = majority) -> list[Figure]:
            baseline = self.baseline if screening_of(tested) is None else self._screened_baseline
            at_best = [replace(run, lower_bounds=frozenset()) for run in tested.moved]
            reduced = (figure for figure in self.repeatable if self.reduces(tested, figure))
            return [one for one in reduced if sum(baseline.is_reduced(one, [run]) for run in at_best) < required]

        settings = [tested for tested in changes if tested.change.can_be_cure and not tested.moved]
        for index, moment in enumerate(moments, start=1):
            pending = [tested for tested in settings if unconfirmed(tested)]
            calls = [self._trial(index, tested.change, screening_of(tested), moment) for tested in pending]
            for number, observed in self._observe(pool, calls):
                pending[number].moved.append(observed.harm)
        for tested in settings if moments else ():
            is_main_timer = self._suspects.include_main_config_of(tested.change)
            doubtful, never_reduced = unconfirmed(tested), unconfirmed(tested, required=1)
            excused = [one for one in doubtful if is_main_timer and one.is_time and one not in never_reduced]
            tested.unrelated += tuple(one for one in doubtful if one not in excused)
            tested.is_unreliable = bool(excused)

    def _run_in_full(self, pool: Pool, changes: Sequence[Tested]) -> None:
        while undecided := [tested for tested in changes if not self.is_decided(tested)]:
            if any(len(tested.runs) == len(self._as_written) for tested in undecided):
                # It differs from its screening. The copy keeps the findings consistent until all seeds have run.
                self._repeat_as_written(pool, list(self._as_written), self.seeds)
            calls = [self._trial(len(tested.runs), tested.change) for tested in undecided]
            for number, observed in self._observe(pool, calls):
                tested = undecided[number]
                prevents_skip = tested.change.is_setting and observed.has_missed_skip and not self._result.unfired
                tested.runs.append(Observed(Figures(), error=_MISSED_SKIP) if prevents_skip else observed)

    def _needs_screening(self, tested: Tested) -> bool:
        is_settled = tested.is_screened_out or self._confirms_account(tested.change, tested.screened)
        return len(tested.screened) < self.seeds and not is_settled

    def _screen(self, pool: Pool, changes: Sequence[Tested]) -> None:
        while remaining := [tested for tested in changes if self._needs_screening(tested)]:
            calls = [self._trial(len(tested.screened), tested.change, self.screening) for tested in remaining]
            for number, observed in self._observe(pool, calls):
                tested = remaining[number]
                tested.screened.append(observed.harm)
                # A run that crashed, or ended during a shorter wait, does not rule a change out.
                at_best = [replace(run, lower_bounds=frozenset()) for run in tested.screened if run.values]
                related = (figure for figure in self.studied if figure not in tested.unrelated)
                may_help = any(self._screened_baseline.is_reduced(figure, at_best) for figure in related)
                tested.is_screened_out = bool(at_best) and not may_help

    def _find_sufficient_steps(self, pool: Pool, singles: Sequence[Tested]) -> None:
        """If the worst harm remains without any one step, find each smallest set of steps that causes it."""
        if not self.repeatable:
            return
        figure, steps = self.repeatable[0], omissions.acting_steps(self._plan)
        is_needed = any(
            not any(self.baseline.recurs(figure, run) for run in tested.harms or tested.screened) for tested in singles
        )
        if len(steps) < 2 or is_needed:
            return
        tried: dict[tuple[str, ...], bool] = {tuple(steps): True}

        def is_caused_by(kept: Sequence[str]) -> bool:
            if tuple(kept) not in tried:
                change = omissions.without_steps(self._plan, [step for step in steps if step not in kept])
                valid = runnable(change, self.document)
                calls = [] if valid is None else [self._trial(0, valid)]
                tried[tuple(kept)] = any(
                    self.baseline.recurs(figure, run.harm) for _, run in self._observe(pool, calls)
                )
            return tried[tuple(kept)]

        def first_causing(candidates: Sequence[Document]) -> int | None:
            return next((number for number, kept in enumerate(candidates) if is_caused_by(kept["steps"])), None)

        sufficient: list[tuple[str, ...]] = []
        remaining = steps
        while () not in sufficient and is_caused_by(remaining):
            smallest = shrink({"steps": remaining}, first_causing, tries_max=self.runs_max, reductions=[fewer_steps])
            sufficient.append(tuple(smallest.document["steps"]))
            remaining = [step for step in remaining if step not in sufficient[-1]]
        self.sufficient = sufficient
        causes = [step for step in steps if step not in remaining]
        if len(causes) > 1:
            self._test(pool, self._add([omissions.without_steps(self._plan, causes)]))

    def _observe(self, pool: Pool, calls: Sequence[_PlannedRun]) -> Iterator[tuple[int, Observed]]:
        """Yield each run with its index. One whose fault missed its role is replaced by one that aims at it."""
        patches: dict[int, Document] = {}
        for number, run in self._observe_within_budget(pool, dict(enumerate(calls))):
            missed = roles.missed_roles(calls[number].target_roles, run.firings)
            if missed and (patch := roles.retargeting(calls[number].document, missed)):
                patches[number] = patch
            else:
                yield number, replace(run, has_missed_role=bool(missed))
        aimed = {n: calls[n]._replace(document=patched(calls[n].document, patch)) for n, patch in patches.items()}
        for number, run in self._observe_within_budget(pool, aimed):
            has_missed_role = bool(roles.missed_roles(calls[number].target_roles, run.firings))
            yield number, replace(run, retargeting=patches[number], has_missed_role=has_missed_role)

    def _observe_within_budget(self, pool: Pool, calls: Mapping[int, _PlannedRun]) -> Iterator[tuple[int, Observed]]:
        """Yield each run with its index as it ends. Raises _BudgetSpent after the last one that the budget allows."""
        allowed = self.runs_max - self.run_count
        numbered = ((number, trial.document, trial.seed) for number, trial in calls.items())
        for finished in pool.map_unordered(_observe_numbered, islice(numbered, allowed)):
            self.run_count += 1
            yield finished
            self._on_run()
        if len(calls) > allowed:
            raise _BudgetSpent
