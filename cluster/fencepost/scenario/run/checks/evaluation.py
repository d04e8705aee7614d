"""Evaluate checks over a trace and build the result, for a scenario run or for a cluster that is still running."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from fencepost.analysis.account.of_wait import with_reasons
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.clients.client_values import result_totals
from fencepost.analysis.clients.dropped_copies import dropped_copies
from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.cluster.fault_hits import describe_miss
from fencepost.analysis.cluster.running_timers import RunningTimers
from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.invariants.invariant import Invariant
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS, white_box_of
from fencepost.analysis.moments.near_miss import near_miss
from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.outages.queries.chains import ChainWaits
from fencepost.analysis.outages.queries.degradation import client_services
from fencepost.analysis.outages.queries.delays import delays_of
from fencepost.analysis.outages.queries.explanation import Explanation
from fencepost.analysis.outages.queries.growing_lags import growing_lags
from fencepost.analysis.outages.queries.saturation import overloads_at
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait, unfinished_waits
from fencepost.analysis.outages.tracking.tracker import OutageTracker
from fencepost.analysis.outcomes.checker import HistoryOperation
from fencepost.analysis.outcomes.evidence import Evidence, ReplicaLog
from fencepost.analysis.report import CheckResult, RunResult, given_up, verdict_of
from fencepost.analysis.report.accounts import accounts_of
from fencepost.analysis.report.narration import moments_of
from fencepost.analysis.report.owner_lanes import owner_lanes
from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.analysis.report.timeline import timeline_of
from fencepost.analysis.verdicts import RUN_VERDICTS
from fencepost.base.config.configs import Configs
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import READER
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import (
    PhaseBegan,
    StepFired,
    Traced,
    base_step,
)
from fencepost.base.units import to_seconds
from fencepost.lab import LAB, ClusterSpec
from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.comparisons import Value
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.planning.plan import PlannedCheck, PlannedStep
from fencepost.scenario.run.checks.built_in_checks import anomalies_of, check_contract, check_invariants, story_of
from fencepost.scenario.run.checks.checked_figures import checked_values, limited_waits, with_subjects, with_wait
from fencepost.scenario.run.checks.doubts import CAPACITY_LIFTED, CLIENTS_RECOVER, Found, Limits, RunFacts, settle
from fencepost.scenario.run.checks.firings import for_firing, settle_firings
from fencepost.scenario.run.checks.guarantees import cluster_setting
from fencepost.scenario.run.checks.kafka_notes import kafka_notes
from fencepost.scenario.run.checks.lower_bounds import LongerWaits
from fencepost.scenario.run.checks.margins import margin_of_condition, margin_of_invariant
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.recovery_watch import watch_for
from fencepost.scenario.run.checks.releases import release_warnings, traced_versions
from fencepost.scenario.run.checks.rollouts import unfinished_rollouts
from fencepost.scenario.run.checks.run_end import RunEnd
from fencepost.scenario.run.checks.run_figures import group_changes, overtime_of, slowest_start_s, topic_results
from fencepost.scenario.run.checks.start_up import with_start_up_advice
from fencepost.scenario.run.checks.verdicts import (
    CheckEvaluator,
    checks_of_steps,
    is_observable,
    missed_steps,
    require_one_observable,
    unfired_steps,
)
from fencepost.scenario.run.checks.watches import StepTimes, Watch, window_of
from fencepost.scenario.run.checks.without_load import awaits_without_load

SAMPLE_US = 100_000
"""How often conditions that change with time alone, such as rates, are evaluated."""

_TOTALS = {"lost": "no-lost-acks", "duplicates": "no-duplicates"}
"""The totals in every result, and the invariants that count them."""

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
    limits: Limits | None = None,
    certain: Sequence[CheckResult] = (),
) -> RunResult:
    """Evaluate invariants, given by name, and planned checks on what a running cluster has done since `since_us`.

    `trace` must begin with the cluster, or with a snapshot that ends in the exact state at `since_us`, of which
    `state_at_mark` returns a new copy. With `replicas`, records are compared by content and not only by checksum.
    The `certain` checks were decided without the trace. Raises ValueError for an unknown invariant.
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
        while evaluation.watches and sampled_us + SAMPLE_US <= traced.time_us:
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
    elapsed_s = to_seconds(view.now_us - start_us)
    evaluate_again = partial(evaluate_trace, spec, trace, since_us=since_us, now_us=now_us, state_at_mark=state_at_mark)
    result = evaluation.result(evaluation.found(evidence, limits=limits), certain)
    result = with_start_up_advice(result, evaluation, evaluate_again)
    return replace(result, scenario=name, target=backend, virtual_s=elapsed_s, wall_s=elapsed_s)


def named_check(name: str) -> PlannedCheck:
    """Return the check that an invariant holds. Raises ValueError for an unknown name."""
    if name not in INVARIANTS:
        raise ValueError(f"unknown invariant {name!r}{did_you_mean(name, INVARIANTS)}")
    return PlannedCheck(name, "finally", name, name, None, None, None, None, "holds")


class Evaluation:
    """The checks of one run. Pass every event to `observer.on_event`, then call `found` once, and `result`.

    `sees_inside` and `sees_disks` say whether the backend provides the nodes' trace and their logs. Without
    `keeps_details`, single records are not tracked, and neither of those may be called.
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
        self.unfinished_producers: Collection[str] = ()
        """The built-in producers that would have sent more in a longer run."""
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
        built_in = [INVARIANTS[name] for name in (*white_box_of(setting), *_TOTALS.values(), CLIENTS_RECOVER)]
        invariants = [invariant_type() for invariant_type in built_in if keeps_details and self._sees(invariant_type)]
        self.invariants = InvariantSet(invariants, setting, view, keeps_details=keeps_details)
        self.bindings: dict[str, tuple[str, ...]] = {}
        scope = Scope(view, self.bindings, acknowledgements=self.ledger.acknowledgements, clients=self.ledger.clients)
        self.outages = scope.outages = OutageTracker(self.invariants.model, is_traced=sees_inside)
        scope.chains = ChainWaits(self.invariants.trace, self.outages)
        self.observer = Observer(self.invariants, scope)
        self.checks: list[PlannedCheck] = []
        self.watches: dict[str, Watch] = {}
        self.end = RunEnd(self.observer, self.outages, self.checks, self.watches, steps)
        self.end.subscribe()
        self.timers = RunningTimers(view)
        self.observer.model.subscribe(self.timers.handlers)
        self.observer.model.subscribe({StepFired.kind: self._on_step})
        self._unfinished: Sequence[UnfinishedWait] = ()
        self._stall_causes: Mapping[str, str] = {}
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

    def expect(self, check: PlannedCheck, now_us: int | None = None) -> None:
        """Add a check. An invariant also covers the past. Raises ScenarioError for an ID that is in use."""
        if any(existing.id == check.id for existing in self.checks):
            raise ScenarioError([f"check {check.id}: the check id {check.id!r} appears twice"])
        self._add(check, now_us)
        if check.moments:
            for firing in range(1, self.observer.moments.times_fired(check.moments[0].step)):
                self._add_firing(check, firing, now_us)

    def _on_step(self, traced: Traced, event: StepFired) -> None:
        """Apply the checks of a repeated step to its new firing. One in overtime has no load, and so tests nothing."""
        step = base_step(event.step)
        firing = self.observer.moments.times_fired(step) - 1
        if not firing or self.end.overtime is not None:
            return
        for check in [check for check in self.checks if check.moments and not check.repeats]:
            if check.moments[0].step == step:
                self.observer.drop_finished_watches()
                self._add_firing(check, firing, None)

    def _add_firing(self, check: PlannedCheck, firing: int, now_us: int | None) -> None:
        if (copy := for_firing(check, firing, self.observer.moments, self._steps)) is not None:
            self._add(copy, now_us)

    def _add(self, check: PlannedCheck, now_us: int | None) -> None:
        self.checks.append(check)
        if check.invariant is not None and check.invariant not in self.invariants.by_name:
            if self._sees(INVARIANTS[check.invariant]):
                self.observer.consult(INVARIANTS[check.invariant]())
        elif check.expression is not None and check.kind != "finally" and not check.expression.covers_scope:
            self.watches[check.id] = watch_for(check, now_us)
            self.observer.watch(self.watches[check.id])

    def found(
        self,
        evidence: Evidence,
        further: Sequence[CheckResult] = (),
        explain_stall: StallCause = lambda _, __: "",
        limits: Limits | None = None,
    ) -> list[Found]:
        """Return what each check saw: the stated ones, the two that every run has, and the caller's `further` ones.

        A client that stalled without an intended cause adds the check `clients-recover`.
        """
        invariants, observer = self.invariants, self.observer
        observer.raise_failure()
        start_us, end_us = observer.phases["faults"], observer.phases.get("heal", evidence.time_us)
        invariants.at_end(evidence, start_us)
        evidence = invariants.evidence
        self._unfinished = unfinished_waits(self.outages, evidence.time_us)
        run = self._facts(evidence, limits or Limits())
        evaluator = CheckEvaluator(observer.moments, start_us, end_us, evidence, self.sees_inside, self._sees_disks)
        built_in = (
            check_invariants(invariants, start_us),
            check_contract(invariants.summaries, evidence.read_back or evidence.is_running),
            *further,
        )
        found = [self._found(check, evaluator, run) for check in self.checks]
        found += (Found(result, None, None, evaluator, run) for result in built_in)
        if not any(check.invariant == CLIENTS_RECOVER for check in self.checks):
            lost_from = [counts.topic for counts in evidence.topics if counts.lost]
            self._stall_causes = {name: explain_stall(name, lost_from) for name in evidence.stalled}
        if not all(self._stall_causes.values()):
            found.append(self._found(named_check(CLIENTS_RECOVER), evaluator, run))
        return found

    def result(
        self,
        found: Sequence[Found],
        certain: Sequence[CheckResult] = (),
        *,
        narrated: Collection[str] = RUN_VERDICTS,
        described: Callable[[RunResult], RunResult] = lambda result: result,
        further_checks: Callable[[RunResult], Iterable[CheckResult]] = lambda _: (),
    ) -> RunResult:
        """Apply the doubts to what the checks saw, and return the result with its final verdict.

        `described` adds the run's name, seed and remarks. `further_checks` are those that need the rest of the result.
        """
        invariants, observer, evidence, run = self.invariants, self.observer, self.invariants.evidence, found[-1].run
        start_us, end_us = observer.phases["faults"], observer.phases.get("heal", evidence.time_us)
        settled = settle_firings(found, self._steps)
        stated = [check for check in self.checks if not check.repeats]
        checks = (
            *map(with_subjects, require_one_observable(settled[: len(stated)]), stated),
            *settled[len(stated) :],
            *checks_of_steps(*self._missed_steps(evidence)),
            *run.limits.stalls.checks(end_us),
            *certain,
        )
        verdict = verdict_of(checks)
        explanation = Explanation(self.outages, observer.trace, evidence.since_us, evidence.time_us)
        outages = explanation.outages()
        delays = delays_of(self.outages, evidence.time_us, self._join_delay_us, self.warm_up_us, self._unfinished)
        counts, stop = result_totals(observer.view), self.end.load_stop
        groups = tuple(group_changes(observer.view, sees_inside=self.sees_inside))
        result = RunResult(
            scenario="",
            variant=None,
            target="",
            seed=0,
            verdict=verdict,
            checks=checks,
            sent=counts["sent"],
            acked=counts["acked"],
            failed=counts["failed"],
            unknown=counts["unknown"],
            consumed=counts["consumed"],
            lost=invariants.by_name[_TOTALS["lost"]].count,
            duplicates=invariants.by_name[_TOTALS["duplicates"]].count,
            leaderless_s=to_seconds(observer.view.leader_gaps.total_us(end_us)),
            history=story_of(invariants, start_us),
            replay="",
            virtual_s=to_seconds(evidence.time_us - start_us),
            anomalies=anomalies_of(invariants.summaries, observer.trace),
            given_up=given_up(self.ledger.clients.failures, start_us),
            slowest_start_s=slowest_start_s(observer.trace),
            topics=topic_results(invariants.by_name[_TOTALS["lost"]], evidence, explanation, end_us),
            records=tuple(evidence.topics),
            groups=tuple(evidence.groups),
            dropped_copies=dropped_copies(observer.trace) if evidence.read_back else (),
            obstacles=tuple(explanation.obstacles.values()),
            obstacle_subjects=tuple(explanation.obstacles.items()),
            outages=outages,
            downtimes=tuple(explanation.downtimes(outages)),
            elections=explanation.elections(end_us) if self.sees_inside else None,
            clients=tuple(client_services(explanation, outages, delays)),
            delays=delays,
            timeline=replace(timeline_of(explanation, outages, delays, end_us), groups=groups),
            run_remarks=(*run.limits.stalls.remarks(verdict), *self._remarks(evidence, run.overloads)),
            kafka_versions=traced_versions(observer.trace),
            healing_s=to_seconds(end_us - start_us) if "heal" in observer.phases else None,
            has_outlasted_timeouts=self.end.has_outlasted_timeouts,
            overtime=None if stop is None else overtime_of(self.outages, stop.waits, delays, evidence),
        )
        result = described(result)
        if further := tuple(further_checks(result)):
            checks = (*result.checks, *further)
            result = replace(result, checks=checks, verdict=verdict_of(checks))
        return self._narrated(result, start_us, end_us) if result.verdict in narrated else result

    def _narrated(self, result: RunResult, start_us: int, end_us: int) -> RunResult:
        trace, view = self.observer.trace, self.observer.view
        run = IndexedRun(trace, start_us, self.invariants.evidence.setting, is_traced=self.sees_inside)
        return replace(
            result,
            timeline=replace(result.timeline, owners=tuple(owner_lanes(run, view.groups.values(), end_us))),
            outages=with_reasons(run, result.outages),
            accounts=accounts_of(result, run, end_us),
            moments=moments_of(trace, view.names, start_us, end_us),
            near_miss=near_miss(trace, view.brokers, start_us, end_us) if self.sees_inside else None,
        )

    def overloads(self, unfinished: Sequence[UnfinishedWait], now_us: int) -> list[UnfinishedWait]:
        """Return the waits that may end only because the load stops, or the healing lifts the cluster's capacity."""
        if not self._has_capacity:
            return []
        has_fault = self.outages.first_fault_us is not None  # overtime shows whether a wait for a fault ends
        waits = (*(wait for wait in self.end.waits_at_duration if wait.is_backlog or not has_fault), *unfinished)
        of_clients = (wait for wait in waits if wait.kind in CLIENT_KINDS and not wait.is_first_transaction)
        return [*overloads_at(self.outages, self.observer.trace, self.outages.duration_end_us(now_us)), *of_clients]

    def _facts(self, evidence: Evidence, limits: Limits) -> RunFacts:
        healing, now_us = self.end.healing, evidence.time_us
        end_us = now_us if healing is None else healing.time_us
        saturated = overloads_at(self.outages, self.observer.trace, end_us) if self._has_capacity else ()
        lags = growing_lags(self.outages, now_us) if healing is None else healing.waits
        totals = {word: self.invariants.by_name[name].count for word, name in _TOTALS.items()}
        longer = LongerWaits(
            [*self._unfinished, *lags, *saturated],
            replace(self.observer.scope, totals=totals),
            heal_us=None if healing is None else healing.time_us,
            counts_at_healing={} if healing is None else healing.values,
            has_duration=self.has_duration,
        )
        missed, idle, unfinished = self._missed_steps(evidence)
        missed_steps = f"without {', '.join(missed)}" if missed else "; ".join((*unfinished, *idle))
        overloads = self.overloads(self._unfinished, now_us)
        return RunFacts(
            longer,
            self.end,
            overloads,
            self._has_capacity,
            missed_steps,
            limits,
            self.unfinished_producers,
            self.invariants.skips,
        )

    def _missed_steps(self, evidence: Evidence) -> tuple[list[str], list[str], list[str]]:
        """Return the required steps that did not fire. Describe idle faults and unfinished rollouts."""
        moments, optional = self.observer.moments, self.optional_steps
        missed = [step for step in missed_steps(self._steps, moments) if step not in optional]
        unfinished = self._unfinished_rollouts(evidence)
        misses = moments.misses(evidence.since_us)
        idle = [describe_miss(miss) for step, miss in misses.items() if step not in optional and step not in unfinished]
        return missed, idle, list(unfinished.values())

    def _unfinished_rollouts(self, evidence: Evidence) -> dict[str, str]:
        end_us = self.outages.duration_end_us(evidence.time_us)
        return unfinished_rollouts(self._steps, self.observer.moments, self.observer.trace, end_us)

    def _remarks(self, evidence: Evidence, overloads: Sequence[UnfinishedWait]) -> Iterator[Remark]:
        """Yield the steps that fell short, what was not shown to recover, and where Kafka may differ."""
        moments, trace = self.observer.moments, self.observer.trace
        yield from remarks_of("unfired", unfired_steps(self._steps, moments))
        unfinished = self._unfinished_rollouts(evidence)
        for step, miss in moments.misses(evidence.since_us).items():
            if step in self.optional_steps and step not in unfinished:
                yield Remark("missed", f"optional step {describe_miss(miss)}", step)
        yield from self._short_repeats()
        if overloads:
            yield Remark("unrecovered", f"{overloads[0].clause} {CAPACITY_LIFTED}", "cluster/capacity")
        for name, cause in self._stall_causes.items():
            if cause:
                yield Remark("unrecovered", f"{name} did not recover, because {cause}")
        yield from kafka_notes(trace, evidence.setting.voters, evidence.since_us, presets=self._presets)
        yield from release_warnings(trace, evidence.setting.voters)

    def _short_repeats(self) -> Iterator[Remark]:
        for step in self._steps:
            fired = self.observer.moments.times_fired(step.id)
            if step.every is not None and 0 < fired < (step.every.count or 0):
                text = f"step {step.id} fired only {fired} of {step.every.count} times"
                yield Remark("repeats", text, untried=f"steps/{step.id}/every/count")

    def _sees(self, invariant: type[Invariant]) -> bool:
        return is_observable(invariant, sees_inside=self.sees_inside, sees_disks=self._sees_disks)

    def _found(self, check: PlannedCheck, evaluator: CheckEvaluator, run: RunFacts) -> Found:
        """Time without load does not fill a check's window, unless the check awaits something that needs no load."""
        watch, load_end_us = self.watches.get(check.id), self.end.load_end_us(check)
        if load_end_us is not None and not (watch and awaits_without_load(watch, self.observer.scope)):
            evaluator = replace(evaluator, faults_end_us=load_end_us)
        if not evaluator.sees(check):
            result = evaluator.unseen(check)
        elif check.invariant is not None:
            result = evaluator.of_invariant(check, self.invariants.by_name[check.invariant])
            lacks_evidence = result.outcome == "unknown" and (result.lacks_evidence or result.evidence_count == 0)
            if check.is_optional and lacks_evidence:
                result = replace(result, expected="any")
            result = replace(result, margin=margin_of_invariant(result))
        else:
            result = self._of_condition(check, watch, evaluator)
        return Found(replace(result, may_limit_outage=_may_limit_outage(check)), check, watch, evaluator, run)

    def _of_condition(self, check: PlannedCheck, watch: Watch | None, evaluator: CheckEvaluator) -> CheckResult:
        condition = check.expression
        assert condition is not None
        totals = {word: self.invariants.by_name[name] for word, name in _TOTALS.items()}
        scope = replace(self.observer.scope, window=window_of(check, self.observer.moments))
        compared_counts: Mapping[str, Value] = {}
        if condition.outages or (condition.waits and check.moments):
            result = evaluator.of_waits(check, scope, totals, watch)
        elif watch is None and (slow := self.end.slow_reader(check)):
            compared_counts = self.end.values_under_load(check, slow)
            result = evaluator.under_load(check, scope, compared_counts, f"{slow.kind} {shown(slow.name)}")
        elif watch is None:
            result = evaluator.at_end(check, scope, totals)
        elif self.end.is_lag_growing(watch):
            result = evaluator.of_growing_lag(check, watch)
        else:
            result = evaluator.of_watch(check, watch)
            is_throughout = check.kind in ("always", "never") and not check.moments
            if result.outcome != "violated" and is_throughout and condition.counts_losses:
                result = evaluator.at_end(check, scope, totals)  # a loss may show only after the next election
        values = tuple(checked_values(check, watch, self.observer.moments, scope, compared_counts))
        result = replace(result, term_values=values, limited_waits=tuple(limited_waits(check, scope)))
        result = replace(result, margin=margin_of_condition(result, check, watch, scope, evaluator))
        return with_wait(result, condition, scope, evaluator.start_us)


def evaluate_now(statement: str, expression: Expression, scope: Scope) -> CheckResult:
    """Evaluate a condition on the current state, by the rules for a `finally` check of a running cluster."""
    assert scope.outages is not None
    expression = expression.with_timeouts_as_failures(wanted=True)
    holds, now_us = expression.is_true(scope), scope.now_us
    check = PlannedCheck(statement, "finally", statement, None, expression, None, None, None, "holds")
    result = CheckResult(statement, "finally", statement, "holds" if holds else "violated", "holds")
    waits = [*unfinished_waits(scope.outages, now_us), *growing_lags(scope.outages, now_us)]
    evaluator = CheckEvaluator(StepTimes(), scope.began_us, now_us, Evidence(now_us, is_running=True))
    return settle(Found(result, check, None, evaluator, RunFacts(LongerWaits(waits, scope))))


def _may_limit_outage(check: PlannedCheck) -> bool:
    if check.expression is None:
        return check.invariant in (CLIENTS_RECOVER, "no-stuck-lso") and check.expected == "violated"
    return check.kind in ("always", "never", "eventually") or any(term.is_duration for term in check.expression.terms)
