"""Evaluate checks over a trace and build the result, for a scenario run or for a cluster that is still running."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from math import inf

from fencepost.analysis.clients.client_values import result_totals
from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS, white_box_of
from fencepost.analysis.outages.degradation import client_services
from fencepost.analysis.outages.delays import delays_of
from fencepost.analysis.outages.explanation import Explanation
from fencepost.analysis.outages.growing_lags import growing_lags
from fencepost.analysis.outages.limits import latency_caveat
from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.outages.saturation import overloads_at_healing
from fencepost.analysis.outages.topics import downtimes
from fencepost.analysis.outages.tracker import OutageTracker
from fencepost.analysis.outages.unfinished import UnfinishedWait, unfinished_waits, untried_clients, untried_records
from fencepost.analysis.outcomes.checker import HistoryOperation
from fencepost.analysis.outcomes.evidence import Evidence, ReplicaLog
from fencepost.analysis.report import CheckResult, Outcome, RunResult, TopicResult, given_up, verdict_of
from fencepost.analysis.report.remarks import UNCOUNTED_SENDS, Remark, remarks_of
from fencepost.analysis.report.timeline import timeline_of
from fencepost.base.config.configs import Configs
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import READER
from fencepost.base.trace.events import (
    NodeFaulted,
    NodeReady,
    PhaseBegan,
    RecordAcknowledged,
    StepFired,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import LAB, ClusterSpec
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope, Sensitivity
from fencepost.scenario.language.planning.plan import PlannedCheck, PlannedStep
from fencepost.scenario.run.checks.built_in_checks import anomalies_of, check_contract, check_invariants, story_of
from fencepost.scenario.run.checks.checked_figures import checked_values
from fencepost.scenario.run.checks.guarantees import cluster_setting
from fencepost.scenario.run.checks.kafka_notes import kafka_notes
from fencepost.scenario.run.checks.lower_bounds import LongerWaits, untried_fault_caveat, wait_in_test
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.recovery_watch import RecoveryWatch, watch_for
from fencepost.scenario.run.checks.releases import release_warnings, traced_versions
from fencepost.scenario.run.checks.repeated_reads import has_read_again
from fencepost.scenario.run.checks.skipped_time import with_skipped_time, with_skipped_waits
from fencepost.scenario.run.checks.start_up import with_start_up_advice
from fencepost.scenario.run.checks.verdicts import (
    NO_RECORDS,
    CheckEvaluator,
    checks_without_steps,
    missed_steps,
    require_one_observable,
    unfired_steps,
)
from fencepost.scenario.run.checks.watches import Watch, scope_of
from fencepost.scenario.run.checks.without_load import awaits_without_load, is_watched_without_load

SAMPLE_US = 100_000
"""How often conditions that change with time alone, such as rates, are evaluated."""

_TOTALS = {"lost": "no-lost-acks", "duplicates": "no-duplicates"}
"""The totals in every result, and the invariants that count them."""

_CLIENTS_RECOVER = "clients-recover"
_CAPACITY_LIFTED = "when the final healing lifted cluster/capacity, so the run does not show that it recovers"

StallCause = Callable[[str, Collection[str]], str]
"""Given a workload and the topics that lost records, returns why the scenario intentionally stalls it, if it does."""


def evaluate_trace(
    spec: ClusterSpec,
    trace: Sequence[Traced],
    checks: Sequence[str | PlannedCheck],
    *,
    since_us: int = 0,
    now_us: int = 0,
    state_at_mark: Callable[[], ClusterState | None] = lambda: None,
    name: str = "cluster",
    backend: str = "local",
    replicas: Mapping[TopicPartition, Mapping[str, ReplicaLog]] | None = None,
    bindings: Mapping[str, tuple[str, ...]] | None = None,
    optional_steps: Collection[str] = (),
) -> RunResult:
    """Evaluate invariants, given by name, and planned checks on what a running cluster has done since `since_us`.

    `trace` must begin with the cluster, or with a snapshot that ends in the exact state at `since_us`, of which
    `state_at_mark` returns a new copy. With `replicas`, records are compared by content and not only by checksum.
    Raises ValueError for an unknown invariant.
    """
    planned = [named_check(check) if isinstance(check, str) else check for check in checks]
    evaluation = Evaluation(spec, cluster_setting(spec), planned)
    evaluation.bindings.update(bindings or {})
    observer = evaluation.observer
    start = next((index for index, traced in enumerate(trace) if traced.time_us >= since_us), len(trace))
    start_us = since_us or (trace[0].time_us if trace else 0)
    sampled_us = start_us
    for traced in trace[:start]:
        observer.on_event(traced)
    if (state := state_at_mark()) is not None:
        observer.view.restore(state)
    for traced in (Traced(start_us, LAB, PhaseBegan("faults")), *trace[start:]):
        while evaluation.has_watches and sampled_us + SAMPLE_US <= traced.time_us:
            sampled_us += SAMPLE_US
            observer.sample(sampled_us)
        observer.on_event(traced)
    earlier = (traced.event.step for traced in trace[:start] if isinstance(traced.event, StepFired))
    evaluation.optional_steps.update(optional_steps, earlier & observer.moments.refused.keys())
    view = observer.view
    view.now_us = max(view.now_us, now_us)  # an outage continues in a cluster that emits no events
    watermarks = {key: partition.committed.end for key, partition in view.partitions.items()}
    evidence = Evidence(
        view.now_us, replicas=replicas or {}, high_watermarks=watermarks, is_running=True, since_us=since_us
    )
    elapsed_s = _seconds(view.now_us - start_us)
    evaluate_again = partial(evaluate_trace, spec, trace, since_us=since_us, now_us=now_us, state_at_mark=state_at_mark)
    result = with_start_up_advice(evaluation.result(evidence), evaluation, evaluate_again)
    return replace(result, scenario=name, target=backend, virtual_s=elapsed_s, wall_s=elapsed_s)


def named_check(name: str) -> PlannedCheck:
    """Return the check that an invariant holds. Raises ValueError for an unknown name."""
    if name not in INVARIANTS:
        raise ValueError(f"unknown invariant {name!r}{did_you_mean(name, INVARIANTS)}")
    return PlannedCheck(name, "finally", name, name, None, None, None, None, "holds")


class Evaluation:
    """The checks of one run. Pass every event to `observer.on_event`, then call `result` once.

    `sees_inside` and `sees_disks` say whether the backend provides the nodes' trace and their logs. Without
    `keeps_details`, single records are not tracked, and `result` must not be called.
    """

    def __init__(
        self,
        spec: ClusterSpec,
        setting: Setting,
        checks: Sequence[PlannedCheck],
        *,
        clients: Sequence[str] = (),
        steps: Sequence[PlannedStep] = (),
        sees_inside: bool = True,
        sees_disks: bool = True,
        has_capacity: bool = False,
        keeps_details: bool = True,
    ) -> None:
        self._has_capacity = has_capacity
        self._steps = steps
        configs = Configs.of(spec.properties, spec.profile)
        self._join_delay_us = 1000 * configs.integer("group.initial.rebalance.delay.ms")
        self.warm_up_us = 0
        """How much of the run its scenario declares to be start-up."""
        self.has_duration = False
        """Whether a `duration` ends the run, and not a test."""
        self.load_ended_us: int | None = None
        """When the load stopped, if that was before the final healing."""
        self.has_outlasted_timeouts = False
        """Whether the faults then stayed until the timeouts had passed."""
        self.was_waiting = False
        self.open_checks: set[str] = set()
        """The checks that more time under the faults could change. `result` completes this and `was_waiting`."""
        self._has_cut_fault_short = False
        """Whether the final healing ended a single fault before its `for` did."""
        self._awaited_at_healing: set[str] = set()
        """The `eventually` checks that overtime would follow to their deadlines."""
        self._lags_at_healing: list[UnfinishedWait] = []
        self._counts_at_healing: dict[str, Value] = {}
        self._presets = spec.presets
        self.optional_steps = {step.id for step in steps if step.is_optional}
        self.sees_inside, self._sees_disks = sees_inside, sees_disks
        view = ClusterState(
            node_ids=spec.node_ids,
            brokers=[broker.name for broker in spec.brokers],
            controllers=spec.controllers,
            clients=clients,
            racks=spec.racks,
            passing=[name for name in setting.clients if name not in (*clients, READER)],
        )
        built_in = [INVARIANTS[name] for name in (*white_box_of(setting), *_TOTALS.values(), _CLIENTS_RECOVER)]
        invariants = [invariant_type() for invariant_type in built_in if keeps_details and self._sees(invariant_type)]
        self.invariants = InvariantSet(invariants, setting, view, keeps_details=keeps_details)
        self.bindings: dict[str, tuple[str, ...]] = {}
        scope = Scope(view, self.bindings, acknowledgements=self.ledger.acknowledgements, clients=self.ledger.clients)
        self.outages = scope.outages = OutageTracker(self.invariants.model, is_traced=sees_inside)
        self.observer = Observer(self.invariants, (), scope)
        self.invariants.model.subscribe({PhaseBegan.kind: self._on_phase})
        self.checks: list[PlannedCheck] = []
        self.watches: dict[str, Watch] = {}
        for check in checks:
            self.expect(check)

    @property
    def history(self) -> Sequence[HistoryOperation]:
        """The operations of the workloads, once `result` was called."""
        return self.invariants.operations

    @property
    def ledger(self) -> Ledger:
        """The record ledger, which is up to date whenever the observer is."""
        return self.invariants.ledger

    @property
    def has_watches(self) -> bool:
        """Whether any check is a condition over time."""
        return bool(self.watches)

    @property
    def checks_of_waits(self) -> set[str]:
        """The IDs of the checks on an outage, a delay or a latency."""
        return {check.id for check in self.checks if check.expression and check.expression.waits}

    def expect(self, check: PlannedCheck, now_us: int | None = None) -> None:
        """Add a check. An invariant also covers the past. Raises ScenarioError for an ID that is in use."""
        if any(existing.id == check.id for existing in self.checks):
            raise ScenarioError([f"check {check.id}: the check id {check.id!r} appears twice"])
        self.checks.append(check)
        if check.invariant is not None and check.invariant not in self.invariants.by_name:
            if self._sees(INVARIANTS[check.invariant]):
                self.observer.consult(INVARIANTS[check.invariant]())
        elif check.expression is not None and check.kind != "finally":
            self.watches[check.id] = watch_for(check, now_us)
            self.observer.watch(self.watches[check.id])

    def stop_load(self, now_us: int) -> None:
        """Note that the duration is over, although the faults stay."""
        self.observer.catch_up()
        self.load_ended_us = self.observer.scope.now_us = now_us
        self.outages.sends.end_load(now_us)
        for watch in self.watches.values():
            watch.before_step(self.observer.scope)
            watch.is_load_over = True
            if not is_watched_without_load(watch, self.observer.scope):
                watch.ended_us = now_us

    def awaits_failure_detection(self) -> set[str]:
        """Return the watched checks whose condition rests on a failure that the cluster has not noticed yet."""
        scope, checks = self.observer.scope, set()
        for name, watch in self.watches.items():
            _, end_us = scope_of(watch.check, self.observer.moments)
            is_in_window = end_us is None or end_us >= scope.now_us
            is_followed = is_in_window or (isinstance(watch, RecoveryWatch) and watch.is_undisturbed)
            is_open = is_followed and watch.ended_us is None and not watch.is_decided
            if is_open and watch.expression.unnoticed_failures(scope):
                checks.add(name)
        return checks

    def awaits_deadline(self) -> set[str]:
        """Return the `eventually` checks that are still watched, and have neither been met nor reached a deadline."""
        checks = set()
        for name, watch in self.watches.items():
            _, end_us = scope_of(watch.check, self.observer.moments)
            is_awaited = isinstance(watch, RecoveryWatch) and watch.ended_us is None and not watch.is_decided
            if is_awaited and end_us is not None and end_us >= self.observer.scope.now_us:
                checks.add(name)
        return checks

    def limits_s(self, waits: Sequence[UnfinishedWait]) -> list[float]:
        """Return the lengths with which checks compare any of these waits."""
        scope = self.observer.scope
        limits_ms: list[float] = []
        for condition in (check.expression for check in self.checks if check.expression and check.expression.outages):
            if any(side.term.depends_on(wait, scope.view) for side in condition.sensitivities for wait in waits):
                limits_ms += (ms for read in condition.constants if isinstance(ms := read(scope), int | float))
        return [limit_ms / 1000 for limit_ms in limits_ms]

    def result(
        self, evidence: Evidence, further: Sequence[CheckResult] = (), explain_stall: StallCause = lambda _, __: ""
    ) -> RunResult:
        """Return the result, with the caller's `further` checks. The caller fills in the run's name and seed.

        After the checks are evaluated, an outcome becomes unknown if a wait that the run cut short could change it, or
        if it may be due to a step that did not fire. A client that stalled without an intended cause adds the check
        `clients-recover`.
        """
        invariants, observer = self.invariants, self.observer
        observer.raise_failure()
        start_us, end_us = observer.phases["faults"], observer.phases.get("heal", evidence.time_us)
        invariants.at_end(evidence, start_us)
        evidence = invariants.evidence
        evaluator = CheckEvaluator(observer.moments, start_us, end_us, evidence)
        checks = [*self._stated_and_built_in_checks(evaluator, evidence, start_us), *further]
        explanation = Explanation(self.outages, observer.trace, evidence.since_us, evidence.time_us)
        outages, topics = explanation.outages(), self._topics(evidence, explanation, end_us)
        unfinished = unfinished_waits(self.outages, evidence.time_us)
        self.was_waiting = any(wait.is_of_application and wait.period.began_us <= end_us for wait in unfinished)
        overloads = self._overloads(unfinished, end_us)
        lags = self._lags_at_healing if "heal" in observer.phases else growing_lags(self.outages, evidence.time_us)
        undecided = self._undecided(checks, [*unfinished, *lags], overloads)
        self.open_checks.update(undecided, self._untried_checks(checks, evidence.time_us))
        self.open_checks |= self._awaited_at_healing & {check.id for check in checks if check.outcome == "unknown"}
        if overloads:  # catching up without load would show nothing about these
            self.open_checks -= {check.id for check in self.checks if _is_about_recovery(check)}
        checks = [self._withdrawn(check, undecided[check.id]) if check.id in undecided else check for check in checks]
        stall_causes = self._stall_causes(evidence, topics, explain_stall)
        if not all(stall_causes.values()):
            checks.append(self._evaluate(evaluator, named_check(_CLIENTS_RECOVER)))
        final = self._accounting_for_missed_steps(checks, evidence.since_us)
        delays = delays_of(self.outages, evidence.time_us, self._join_delay_us, self.warm_up_us, unfinished)
        story = story_of(invariants, start_us)
        counts = result_totals(observer.view)
        return RunResult(
            scenario="",
            variant=None,
            target="",
            seed=0,
            verdict=verdict_of(final),
            checks=final,
            sent=counts["sent"],
            acked=counts["acked"],
            failed=counts["failed"],
            unknown=counts["unknown"],
            consumed=counts["consumed"],
            lost=invariants.by_name[_TOTALS["lost"]].count,
            duplicates=invariants.by_name[_TOTALS["duplicates"]].count,
            leaderless_s=_seconds(observer.leader_gaps.total_us(end_us)),
            story=story.text,
            history=story.record,
            replay="",
            anomalies=anomalies_of(invariants.summaries, observer.trace),
            given_up=given_up(self.ledger.clients.failures, start_us),
            slowest_start_s=_slowest_start_s(observer.trace),
            topics=topics,
            records=tuple(evidence.topics),
            groups=tuple(evidence.groups),
            obstacles=tuple(explanation.obstacles.values()),
            outages=outages,
            downtimes=tuple(explanation.downtimes(outages)),
            elections=explanation.elections(end_us) if self.sees_inside else None,
            clients=tuple(client_services(explanation, outages, delays)),
            delays=delays,
            timeline=timeline_of(explanation, outages, delays, end_us),
            run_remarks=tuple(self._remarks(evidence, overloads, stall_causes)),
            kafka_versions=traced_versions(observer.trace),
            healing_s=_seconds(end_us - start_us) if "heal" in observer.phases else None,
            has_outlasted_timeouts=self.has_outlasted_timeouts,
        )

    def _stated_and_built_in_checks(
        self, evaluator: CheckEvaluator, evidence: Evidence, start_us: int
    ) -> list[CheckResult]:
        """Return the results of `self.checks` in their order, followed by the two that every run has."""
        scope = replace(self.observer.scope, now_us=evidence.time_us)
        stated = []
        for check in self.checks:
            own = self._evaluator_for(check, evaluator)
            result = own.with_scope_caveat(check, self._evaluate(own, check))
            result = with_skipped_time(result, check, self.watches.get(check.id), self.observer.moments, scope)
            if self.has_duration and result.outcome == "holds" and not (result.caveat or check.moments):
                result = replace(result, caveat=untried_fault_caveat(check, self.outages))
            stated.append(replace(result, may_limit_outage=_may_limit_outage(check)))
        return [
            *require_one_observable(stated),
            check_invariants(self.invariants, start_us),
            check_contract(self.invariants.summaries, evidence.read_back or evidence.is_running),
        ]

    def _evaluator_for(self, check: PlannedCheck, evaluator: CheckEvaluator) -> CheckEvaluator:
        """Time without load does not fill a check's window, unless the check awaits something that needs no load."""
        watch = self.watches.get(check.id)
        if self.load_ended_us is None or (watch and awaits_without_load(watch, self.observer.scope)):
            return evaluator
        return CheckEvaluator(evaluator.moments, evaluator.start_us, self.load_ended_us, evaluator.evidence)

    def _overloads(self, unfinished: Sequence[UnfinishedWait], heal_us: int) -> list[UnfinishedWait]:
        """Return the waits that may have ended only because the final healing lifted the cluster's capacity."""
        if not self._has_capacity:
            return []
        of_clients = (wait for wait in unfinished if wait.kind in CLIENT_KINDS and not wait.is_first_transaction)
        return [*overloads_at_healing(self.outages, self.observer.trace, heal_us), *of_clients]

    def _stall_causes(
        self, evidence: Evidence, topics: Sequence[TopicResult], explain_stall: StallCause
    ) -> dict[str, str]:
        """Return each stalled client's intended cause, or an empty string if it has none.

        No client is returned if the scenario itself checks `clients-recover`.
        """
        if any(check.invariant == _CLIENTS_RECOVER for check in self.checks):
            return {}
        lost_from = [counts.topic for counts in topics if counts.lost]
        return {name: explain_stall(name, lost_from) for name in evidence.stalled}

    def _accounting_for_missed_steps(self, results: Sequence[CheckResult], since_us: int) -> tuple[CheckResult, ...]:
        """Return the results that remain if a required step did not fire, or its fault hit nothing."""
        moments, optional = self.observer.moments, self.optional_steps
        idle = [describe_miss(miss) for step, miss in moments.misses(since_us).items() if step not in optional]
        missed = [step for step in missed_steps(self._steps, moments) if step not in optional]
        return checks_without_steps(missed, results, idle)

    def _remarks(
        self, evidence: Evidence, overloads: Sequence[UnfinishedWait], stall_causes: Mapping[str, str]
    ) -> Iterator[Remark]:
        """Yield the steps that fell short, what was not shown to recover, and where Kafka may differ."""
        moments, trace = self.observer.moments, self.observer.trace
        yield from remarks_of("unfired", unfired_steps(self._steps, moments))
        for step, miss in moments.misses(evidence.since_us).items():
            if step in self.optional_steps:
                yield Remark("missed", f"optional step {describe_miss(miss)}", step)
        yield from self._short_repeats()
        if overloads:
            yield Remark("unrecovered", f"{overloads[0].clause} {_CAPACITY_LIFTED}", "cluster/capacity")
        for name, cause in stall_causes.items():
            if cause:
                yield Remark("unrecovered", f"{name} did not recover, because {cause}")
        yield from kafka_notes(trace, evidence.setting.voters, evidence.since_us, presets=self._presets)
        yield from release_warnings(trace, evidence.setting.voters)

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        if event.phase == "heal":
            self.open_checks = self.awaits_failure_detection()
            timed = (step for step in self._steps if step.lasts_us is not None and step.every is None)
            self._has_cut_fault_short = any(step.id in self.outages.state.active_steps for step in timed)
            self._lags_at_healing = list(growing_lags(self.outages, traced.time_us))
            sides = (side for check in self.checks if check.expression for side in check.expression.sensitivities)
            scope = self.observer.scope
            self._counts_at_healing = {side.text: side.read(scope) for side in sides if side.term.is_progress}
            awaited = self.awaits_deadline()
            self._awaited_at_healing = {name for name in awaited if is_watched_without_load(self.watches[name], scope)}

    def _undecided(
        self, results: Sequence[CheckResult], waits: Sequence[UnfinishedWait], overloads: Sequence[UnfinishedWait]
    ) -> dict[str, UnfinishedWait]:
        """Return the IDs of the checks whose outcome a longer wait could change, each with that wait."""
        observer, undecided = self.observer, {}
        scope = replace(
            observer.scope, totals={word: self.invariants.by_name[name].count for word, name in _TOTALS.items()}
        )
        longer = LongerWaits([*overloads, *waits], scope, observer.phases.get("heal"), self._counts_at_healing)
        for check, result in zip(self.checks, results, strict=False):  # the built-in checks come last
            holds, watch = result.outcome == "holds", self.watches.get(check.id)
            if overloads and holds and _is_about_recovery(check):
                undecided[check.id] = overloads[0]
            elif result.outcome != "unknown" and (
                wait := longer.that_could_change(check, observer.moments, watch, holds=holds)
            ):
                undecided[check.id] = wait
        return undecided

    def _untried_checks(self, results: Sequence[CheckResult], now_us: int) -> set[str]:
        """Return the IDs of the checks that a client's first record under the last fault could change.

        If that record has not been sent yet, it affects only the limits on waits. If it is on its way to a reader, it
        also affects the counts of progress, but says nothing about the reader's lag or errors.
        """
        if not self.has_duration:
            return set()
        limits = self.checks_of_waits
        counts = {check.id for check in self.checks if check.expression and check.expression.counts_progress}
        records = list(untried_records(self.outages, now_us))
        sends = [wait for wait in records if wait.kind == "producer"]
        checks = set(self._undecided(results, sends, ()))
        checks |= (limits | counts).intersection(self._undecided(results, records, ()))
        if limits:
            checks |= limits.intersection(self._undecided(results, list(untried_clients(self.outages, now_us)), ()))
        return checks

    def _withdrawn(self, result: CheckResult, wait: UnfinishedWait) -> CheckResult:
        """Make a result unknown because of an unfinished wait, or violated if it needs one that never ended."""
        condition = next(check.expression for check in self.checks if check.id == result.id)
        sides = condition.sensitivities if condition else ()
        if self._have_stalled_together(sides):
            return result
        is_permanent = self.has_outlasted_timeouts and not self._has_cut_fault_short
        if is_permanent and condition and condition.counts_progress:
            counts = "; ".join(f"{side.text} was {self._counts_at_healing[side.text]}" for side in sides)
            return replace(result, outcome="violated", detail=f"{counts}, and {wait.clause}")
        is_limit = result.outcome == "holds" and len(sides) == 1 and sides[0].term.measure in ("outage", "delay")
        spans_overtime = wait.period.began_us <= (self.load_ended_us or 0)
        if is_permanent and is_limit and spans_overtime and not wait.is_backlog:
            return replace(result, outcome="violated", detail=f"{wait.clause} after the timeouts had passed")
        is_running = "heal" not in self.observer.phases
        if self._has_capacity and (wait.overload or wait.is_backlog) and not wait.is_first_transaction:
            detail = f"{wait.clause} {_CAPACITY_LIFTED}. Lower the load"
        elif not self.has_duration:
            detail = wait_in_test(wait)
        else:
            detail = f"{wait.clause} when the run ended, and a longer wait could change this. End its cause earlier"
        return replace(result, outcome="unknown", detail=detail, pending=is_running, observed="")

    def _have_stalled_together(self, sides: Sequence[Sensitivity]) -> bool:
        """Whether a comparison of two counts, such as `consumed(r) == acked(p)`, was true after the timeouts."""
        if not self.has_outlasted_timeouts:
            return False
        counts = [self._counts_at_healing[side.text] for side in sides if side.term.is_progress]
        return len(counts) > 1 and sides[0].compare(*counts)

    def _differ_only_in_late_records(self, condition: Expression, scope: Scope) -> bool:
        """Whether a reader's and a writer's count differ only in the records that the final healing delivered.

        A reader does not wait for all of those, and may get some whose sends have timed out.
        """
        sides = {side.term.measure: side for side in condition.sensitivities}
        if sides.keys() != {"reads", "writes"} or not self._have_stalled_together(condition.sensitivities):
            return False
        allows_repeats = sides["reads"].is_true_at(scope, inf)
        if allows_repeats:
            return True
        readers, trace, heal_us = list(self.outages.reads.readers()), self.observer.trace, self.observer.phases["heal"]
        return not any(has_read_again(name, readers, trace, heal_us) for name in condition.subjects_of("consumed"))

    def _short_repeats(self) -> Iterator[Remark]:
        for step in self._steps:
            fired = self.observer.moments.times_fired(step.id)
            if step.every is not None and 0 < fired < (step.every.count or 0):
                text = f"step {step.id} fired only {fired} of {step.every.count} times"
                yield Remark("repeats", text, untried=f"steps/{step.id}/every/count")

    def _sees(self, what: type[Invariant] | Expression) -> bool:
        """Whether the backend provides what an invariant or a condition needs."""
        has_disks = self._sees_disks or isinstance(what, Expression) or not what.needs_disks
        return has_disks and (self.sees_inside or not what.needs_insight)

    def _evaluate(self, evaluator: CheckEvaluator, check: PlannedCheck) -> CheckResult:
        """Return one check's result. An optional invariant that lacks evidence accepts any outcome."""
        wanted = check.expression if check.invariant is None else INVARIANTS[check.invariant]
        if wanted is not None and not self._sees(wanted):
            return evaluator.unseen(check)
        if check.invariant is not None:
            result = evaluator.of_invariant(check, self.invariants.by_name[check.invariant])
            is_moot = (
                check.is_optional
                and result.outcome == "unknown"
                and (result.lacks_evidence or result.evidence_count == 0)
            )
            return replace(result, expected="any") if is_moot else result
        assert check.expression is not None
        totals = {word: self.invariants.by_name[name] for word, name in _TOTALS.items()}
        scope = replace(self.observer.scope)
        compared_counts: Mapping[str, Value] = {}
        if check.expression.outages or (check.expression.waits and check.moments):
            result = evaluator.of_waits(check, scope, totals, self.watches.get(check.id))
        elif check.kind == "finally":
            result = evaluator.at_end(check, scope, totals)
            if result.outcome == "violated" and self._differ_only_in_late_records(check.expression, scope):
                result, compared_counts = replace(result, outcome="holds", detail=""), self._counts_at_healing
        else:
            result = evaluator.of_watch(check, self.watches[check.id])
            is_throughout = check.kind in ("always", "never") and not check.moments
            if result.outcome != "violated" and is_throughout and check.expression.counts_losses:
                result = evaluator.at_end(check, scope, totals)  # a loss may show only after the next election
        values = checked_values(check, self.watches.get(check.id), self.observer.moments, scope, compared_counts)
        return _qualified(replace(result, term_values=tuple(values)), check.expression, scope)

    def _topics(self, evidence: Evidence, explanation: Explanation, end_us: int) -> tuple[TopicResult, ...]:
        """Return each topic's downtime and counts. `lost` is None if a count of zero would lack evidence."""
        durability = self.invariants.by_name[_TOTALS["lost"]]
        acked = Counter(
            traced.event.topic
            for traced in select(evidence.trace, RecordAcknowledged)
            if type(traced.event) is RecordAcknowledged
        )
        for batch in evidence.observed:
            absence = evidence.ledger.transactions.absence(batch, is_final=evidence.read_back)
            if batch.acknowledged_us is not None and absence != "aborted":
                acked[batch.event.topic] += batch.event.count
        lost = Counter({counts.topic: counts.lost for counts in evidence.topics})
        lost_in = sorted(
            {violation.partition for violation in durability.violations if violation.partition is not None}
        )
        results = []
        for topic, writes, reads in downtimes(explanation, end_us):
            is_known = durability.can_finish(evidence) and all(
                reason.topic not in ("", topic) for reason in durability.inconclusive
            )
            result = TopicResult(
                topic,
                writable=not writes.periods,
                readable=not reads.periods,
                unwritable_s=_seconds(writes.total_us),
                unreadable_s=_seconds(reads.total_us),
                acked=acked[topic],
                lost=lost[topic] if lost[topic] or (is_known and acked[topic]) else None,
                unwritable_until_healed=writes.until_healed,
                unreadable_until_healed=reads.until_healed,
                unwritable_after_healing_s=_seconds(writes.after_healing_us),
                unreadable_after_healing_s=_seconds(reads.after_healing_us),
                lost_partitions=tuple(key.partition for key in lost_in if key.topic == topic),
                unwritable_periods=writes.periods,
                unreadable_periods=reads.periods,
                unwritable_is_lower_bound=writes.is_lower_bound,
                unreadable_is_lower_bound=reads.is_lower_bound,
            )
            results.append(result)
        return tuple(results)


def evaluate_now(statement: str, expression: Expression, scope: Scope) -> CheckResult:
    """Evaluate a condition on the current state, by the rules for a `finally` check of a running cluster."""
    assert scope.outages is not None
    outcome: Outcome = "holds" if expression.is_true(scope) else "violated"
    result = _qualified(CheckResult(statement, "finally", statement, outcome, "holds"), expression, scope)
    result = with_skipped_waits(result, expression, scope)
    waits = [*unfinished_waits(scope.outages, scope.now_us), *growing_lags(scope.outages, scope.now_us)]
    if result.outcome == "holds" and (wait := LongerWaits(waits, scope).that_could_break(expression)):
        return replace(result, outcome="unknown", detail=wait_in_test(wait), pending=True)
    return result


def _qualified(result: CheckResult, expression: Expression, scope: Scope) -> CheckResult:
    """Withdraw a condition's pass if it has no evidence, and add what its values leave out."""
    assert scope.outages is not None
    holds = result.outcome == "holds"
    if holds and expression.is_vacuous(scope):
        return replace(result, outcome="unknown", detail=NO_RECORDS)
    of_latencies = (latency_caveat(scope.outages, name) for name in expression.subjects_of("latency"))
    caveat = next(filter(None, of_latencies), result.caveat)
    if holds and expression.omits_unknown_sends(scope):
        return replace(result, caveat=f"It {UNCOUNTED_SENDS}. {caveat}".rstrip(), omits_unknown_sends=True)
    return replace(result, caveat=caveat)


def _is_about_recovery(check: PlannedCheck) -> bool:
    """Whether a check is about the state after the healing. Unlike a fault, a capacity is meant to apply then too."""
    if check.expression is None:
        return check.invariant == _CLIENTS_RECOVER
    is_about_waits = any(side.term.measure != "lag" for side in check.expression.sensitivities)
    is_about_state = not is_about_waits and any(term.function not in _TOTALS for term in check.expression.terms)
    return check.kind == "finally" and is_about_state


def _may_limit_outage(check: PlannedCheck) -> bool:
    if check.expression is None:
        return check.invariant in (_CLIENTS_RECOVER, "no-stuck-lso") and check.expected == "violated"
    return check.kind in ("always", "never", "eventually") or any(term.is_duration for term in check.expression.terms)


def _seconds(time_us: int) -> float:
    return round(time_us / US_PER_SECOND, 3)


def _slowest_start_s(trace: Sequence[Traced]) -> float:
    """Return the longest time from restarting a broker until it served clients."""
    started_us: dict[str, int] = {}
    longest_us = 0
    for traced in select(trace, NodeFaulted, NodeReady):
        event = traced.event
        if isinstance(event, NodeFaulted):
            started_us.pop(event.target, None)
            if event.state == "started":
                started_us[event.target] = traced.time_us
        elif isinstance(event, NodeReady) and traced.node in started_us:
            longest_us = max(longest_us, traced.time_us - started_us.pop(traced.node))
    return _seconds(longest_us)
