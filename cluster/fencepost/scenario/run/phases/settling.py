"""Decides when a run with `duration: settled` ends its load.

Once the steps are over, the load continues until all of this has held for a few seconds:

- The cluster has noticed its failed nodes, and every group is stable with the members that run.
- Each member that lost its coordinator has committed again, and each producer has met the failure in each partition.
- The checks' scopes are covered, and each `count` that a check depends on has been sent.
- Every backlog is gone or steady, or else has no bound.

What the first two wait for may never happen, as without a quorum, so each gives up when its timeouts have passed. A
backlog has no bound if it still grows after its timeouts. No timeout can help a member that is always at work.
Growth shows nothing while the input is temporary: a producer has a `count`, or a copier is catching up.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from fencepost.analysis.cluster import unnoticed
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.queries.growing_lags import growing_lags
from fencepost.analysis.outages.queries.trends import (
    WINDOW_US,
    BacklogHistory,
    Sample,
    has_yet_to_idle,
    is_falling_behind,
    is_saturated,
    may_be_saturated,
    trend_span_us,
)
from fencepost.analysis.outages.queries.unfinished import UnfinishedWait, waiting_now
from fencepost.analysis.outages.tracking.producers import ProducerWaits
from fencepost.analysis.outages.tracking.reader import Reader
from fencepost.analysis.wording import listed
from fencepost.base.config.configs import Configs
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.argument_text import as_argument
from fencepost.lab.selectors import coordinator
from fencepost.scenario.language.conditions.expressions import Term
from fencepost.scenario.language.conditions.metric_arguments import parse_quantile
from fencepost.scenario.language.keys.clients import source_topics
from fencepost.scenario.language.planning.failure_targets import ROUND_US_MAX, written_partitions
from fencepost.scenario.language.planning.plan import Plan, PlannedCheck
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.run_end import Settlement
from fencepost.scenario.run.checks.watches import scope_of
from fencepost.scenario.run.phases.checked_counts import awaited_producers
from fencepost.scenario.run.phases.overtime import REACTION_S, longest_timeout_s, timeout_of_waits_s
from fencepost.scenario.workloads.clients import Workloads

_POLL_S = 0.5
_CALM_US = 3 * US_PER_SECOND
"""The longest of the usual heartbeat intervals, after which a member knows of a rebalance."""
_REACTION_US = REACTION_S * US_PER_SECOND
_STABLE_STATES = ("Stable", "Empty", "Dead")

_Client = ProducerWaits | Reader


class Settling:
    """Follows one run. `play` returns when its load may end."""

    def __init__(self, plan: Plan, target: Target, evaluation: Evaluation, workloads: Workloads) -> None:
        self._plan, self._target, self._evaluation, self._workloads = plan, target, evaluation, workloads
        self._outages, self._view = evaluation.outages, evaluation.observer.view
        configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
        self._broker_session_us = configs.integer("broker.session.timeout.ms") * 1000
        self._origin_us = self._now_us = target.now_us()
        self._changed_us = self._origin_us + max((client.starts for client in plan.clients.values()), default=0)
        """When a step was last in progress, or the last client starts."""
        self._steady_since_us = self._changed_us
        """Since when nothing but the backlogs has changed."""
        self._controller: tuple[str | None, int] = (None, 0)
        """The active controller, and since when."""
        self._coordinators: dict[str, str | None] = {}
        self._cut_off_us: dict[str, int] = {}
        """By member: when it lost its coordinator."""
        self._histories: dict[_Client, BacklogHistory] = {}
        self._behind_us: dict[_Client, int] = {}
        """When each of those clients was last behind."""
        self._temporary_input_us: dict[_Client, int] = {}
        """When each of those clients last had input whose rate was going to fall."""

    async def play(self, are_steps_over: Callable[[], bool]) -> None:
        """Wait until the run has settled or has reached its limit, and record the waits that had not ended."""
        unsettled_us, limit_us = self._origin_us, self._origin_us + self._plan.duration_max_us
        endless: dict[_Client, UnfinishedWait] = {}
        while self._now_us < min(limit_us, unsettled_us + _CALM_US):
            await asyncio.sleep(_POLL_S)
            self._evaluation.observer.catch_up()
            self._now_us = self._target.now_us()
            self._follow_roles()
            if not are_steps_over():
                self._changed_us = max(self._changed_us, self._now_us)
                self._evaluation.timers.begin()
            if self._now_us <= self._changed_us:
                unsettled_us = self._steady_since_us = self._now_us
                continue
            behind = self._sample_backlogs()
            endless = {client: wait for client, wait in endless.items() if client in behind}
            if is_changing := self._is_changing():
                self._steady_since_us = self._now_us
                for history in self._histories.values():
                    history.restart_trend()
            if is_changing or self._awaits_backlogs(behind, endless) or self._lacking_records(endless.values()):
                unsettled_us = self._now_us
        if self._now_us >= unsettled_us + _CALM_US:
            settlement = Settlement([*endless.values(), *map(_never_ending, self._checked_lags())])
        else:
            settlement = self._at_limit(list(endless.values()))
        self._evaluation.end.settlement = settlement

    def _at_limit(self, endless: Sequence[UnfinishedWait]) -> Settlement:
        still_open = [*waiting_now(self._outages, self._now_us), *self._checked_lags()]
        causes = {check.id: cause for check in self._evaluation.checks if (cause := self._unsettled_for(check))}
        return Settlement(endless, still_open, causes, self._lacking_records(endless))

    def _unsettled_for(self, check: PlannedCheck) -> str:
        """Return what has yet to happen that could break a check, apart from the end of a wait."""
        end_us = scope_of(check, self._evaluation.observer.moments)[1]
        if end_us is not None and end_us <= self._now_us:  # overtime covers the rest of any other scope
            return ""
        if self._awaits_cluster() and (nodes := self._unnoticed_nodes()):
            return unnoticed.describe(nodes)
        for group in self._running_members():
            if self._is_about_group(check, group) and self._awaits_group(group) and self._is_due_to_rebalance(group):
                return f"group {shown(group)} had yet to complete a rebalance"
        return ""

    def _is_changing(self) -> bool:
        return (
            self._awaits_cluster()
            or any(map(self._awaits_group, self._running_members()))
            or any(map(self._awaits_records, self._producers()))
            or any(map(self._awaits_check, self._evaluation.checks))
            or any(not self._has_outlasted_timeouts(wait, self._changed_us) for wait in self._checked_lags())
        )

    def _is_running(self, name: str) -> bool:
        workload = self._workloads.controls.get(name)
        return workload is None or workload.state == "running"

    def _has_passed(self, timeout_s: float, since_us: int) -> bool:
        return self._now_us >= since_us + timeout_s * US_PER_SECOND + _REACTION_US

    # --- the cluster and the groups ---------------------------------------------------------------

    def _follow_roles(self) -> None:
        view = self._view
        if (active := view.active_controller()) != self._controller[0]:
            self._controller = active, self._now_us
        for group, members in self._running_members().items():
            earlier, current = self._coordinators.get(group), coordinator(view, f"group:{as_argument(group)}")
            self._coordinators[group] = current
            for name in members:
                if (earlier and earlier != current) or unnoticed.cannot_heartbeat(view, name, current):
                    self._cut_off_us.setdefault(name, self._now_us)

    def _awaits_cluster(self) -> bool:
        """A failed controller can get a healthy broker fenced, and its successor begins every session again."""
        view = self._view
        faulted = {target for step in view.active_steps.values() for target in step.targets}
        began_us = max(self._outages.last_fault_us() or 0, self._controller[1])
        if not faulted.isdisjoint(view.node_names()) and self._now_us < began_us + self._broker_session_us:
            return True
        is_unnoticed = bool(self._unnoticed_nodes())
        return is_unnoticed and not self._has_passed(longest_timeout_s(self._plan, ()), self._changed_us)

    def _unnoticed_nodes(self) -> set[str]:
        view = self._view
        return unnoticed.as_controller(view) or unnoticed.as_any_leader(view) or unnoticed.in_any_isr(view)

    def _running_members(self) -> dict[str, list[str]]:
        members: dict[str, list[str]] = {}
        for name, client in self._plan.clients.items():
            if group := client.group or client.share_group:
                members.setdefault(group, []).extend(filter(self._is_running, [name]))
        return members

    def _awaits_group(self, name: str) -> bool:
        """A member works on without its coordinator until its session ends, so no wait shows that loss."""
        members, group = self._running_members()[name], self._view.groups.get(name)
        commits_us = self._outages.last_commit_of_client_us
        is_cut_off = any(commits_us.get(member, 0) < self._cut_off_us.get(member, 0) for member in members)
        if group is None or not group.state:  # some backends do not show it
            is_stable = True
        else:
            is_stable = group.state in _STABLE_STATES and len(group.members) == len(members)
        if is_stable and not is_cut_off and not unnoticed.in_group(self._view, name):
            return False
        in_group = (own for own in self._plan.clients.values() if name in (own.group, own.share_group))
        clients = (own.as_consumer.model_copy(update={"to": None}) for own in in_group)  # sends have their own backlog
        since_us = max(self._changed_us, self._evaluation.timers.last_removal_us([name]))
        return not self._has_passed(longest_timeout_s(self._plan, clients), since_us)

    def _is_due_to_rebalance(self, name: str) -> bool:
        group = self._view.groups.get(name)
        is_rebalancing = group is not None and bool(group.state) and group.state not in _STABLE_STATES
        return is_rebalancing or bool(unnoticed.in_group(self._view, name))

    def _is_about_group(self, check: PlannedCheck, group: str) -> bool:
        """Whether a check names a group or its members, or else is not limited to writes."""
        if check.expression is None:
            scopes = INVARIANTS[check.invariant or ""].scopes
            return not scopes or "group" in scopes
        names = (self._plan.names_of(client) for client in self._plan.clients)
        subjects = check.expression.subjects
        return not subjects or any(group in own and not subjects.isdisjoint(own) for own in names)

    # --- the records and the checks ---------------------------------------------------------------

    def _producers(self) -> Iterator[ProducerWaits]:
        return (own for own in self._outages.sends.producers.values() if self._is_running(own.name))

    def _awaits_records(self, producer: ProducerWaits) -> bool:
        """Whether a producer has yet to send to each of its partitions, since the failure and in every scope."""
        client = self._plan.clients.get(producer.name)
        if client is None or client.produce is None or not producer.unsent.has_more:
            return False
        starts_us = (scope_of(check, self._evaluation.observer.moments)[0] or 0 for check in self._evaluation.checks)
        since_us = max(self._origin_us + client.starts, self._outages.last_fault_us() or 0, *starts_us)
        if self._now_us >= since_us + ROUND_US_MAX:
            return False
        sent = [sum(began_us >= since_us for began_us, _ in own.rows(since_us)) for own in producer.partitions.values()]
        if client.partitioner == "sticky":  # overtime tries its other partitions
            return not any(sent)
        return not all(sent) or sum(sent) < len(written_partitions(self._plan, client))

    def _awaits_check(self, check: PlannedCheck) -> bool:
        """Overtime awaits an `eventually` about a state. Only a run without faults awaits a percentile's records."""
        condition = check.expression
        if condition is None:
            return False
        if self._outages.first_fault_us is None and any(map(self._lacks_samples, condition.terms)):
            return True
        times_us = scope_of(check, self._evaluation.observer.moments)
        if check.kind == "eventually" and not condition.sensitivities:
            times_us = times_us[0], None
        return any(self._now_us <= time_us for time_us in times_us if time_us is not None)

    def _lacking_records(self, endless: Collection[UnfinishedWait]) -> dict[str, str]:
        """Return the unfinished `count` that each check depends on, unless the records would wait for good."""
        stuck = {wait.name for wait in endless if wait.kind == "producer"}
        sending = {own.name for own in self._producers() if own.unsent.has_more} - stuck
        observer, causes = self._evaluation.observer, {}
        for check in self._evaluation.checks:
            if check.expression is None or scope_of(check, observer.moments)[1] is not None:
                continue
            terms = [side.term for side in check.expression.sensitivities]
            is_blocked = any(term.depends_on(wait, self._view) for term in terms for wait in endless)
            awaited = sending.intersection(awaited_producers(self._plan, check.expression, observer.scope))
            if awaited and not is_blocked:
                causes[check.id] = f"{shown(min(awaited))} had not sent its `count`"
        return causes

    def _lacks_samples(self, term: Term) -> bool:
        """Whether a percentile is still just the maximum."""
        fraction = parse_quantile(term.options[0]) if term.function in ("delay", "latency") and term.options else None
        if fraction is None or fraction == 1:
            return False
        readers = self._outages.reads.named("group" if term.subject_kind == "group" else "client", term.subject)
        records = sum(map(_finished, [*self._outages.sends.named(term.subject)] or readers))
        has_more = any(producer.topic and producer.unsent.has_more for producer in self._producers())
        return has_more and records < round(1 / (1 - fraction))

    def _checked_lags(self) -> list[UnfinishedWait]:
        """Return the lags that grow although no client waits, if a check is about them."""
        conditions = (check.expression for check in self._evaluation.checks if check.expression)
        terms = [side.term for condition in conditions for side in condition.sensitivities]
        lags = growing_lags(self._outages, self._now_us) if any(term.measure == "lag" for term in terms) else ()
        return [lag for lag in lags if any(term.depends_on(lag, self._view) for term in terms)]

    # --- the backlogs -----------------------------------------------------------------------------

    def _sample_backlogs(self) -> list[_Client]:
        """Return the running clients that are behind. One that has been up to date for a while begins afresh."""
        readers = (reader for reader in self._outages.reads.readers() if any(map(self._is_running, reader.members)))
        clients: list[_Client] = [*self._producers(), *readers]
        behind = []
        for client in clients:
            sample, is_behind = self._sample(client)
            if is_behind:
                behind.append(client)
                self._behind_us[client] = self._now_us
                self._histories.setdefault(client, BacklogHistory(self._now_us))
            elif self._now_us >= self._behind_us.get(client, 0) + _CALM_US:
                self._histories.pop(client, None)
            if client in self._histories:
                self._histories[client].samples.append(sample)
        return behind

    def _sample(self, client: _Client) -> tuple[Sample, bool]:
        now_us = self._now_us
        if isinstance(client, Reader):
            waiting = self._outages.waiting_for(client, now_us)
            may_be_busy = (may_be_saturated, partial(has_yet_to_idle, since_us=self._steady_since_us))
            is_behind = waiting.is_overdue or any(self._members_that(is_busy, client) for is_busy in may_be_busy)
            return Sample(now_us, waiting.count, waiting.longest_us, _finished(client)), is_behind
        waits = client.current(now_us) if client.client.pending or client.unsent.has_more else []
        age_us = max((now_us - wait.began_us for wait in waits), default=0)
        return Sample(now_us, len(client.client.pending), age_us, _finished(client)), age_us >= client.expected_delay_us

    def _members_that(self, is_busy: Callable[[Reader, str, int, int], bool], reader: Reader) -> list[str]:
        members = (own for name, own in self._workloads.controls.items() if name in reader.members)
        return [
            own.name
            for own in members
            if own.state == "running" and is_busy(reader, own.name, own.client.work, self._now_us)
        ]

    def _overloaded_members(self, reader: Reader) -> list[str]:
        """Return the members that do little but work, unless another member's records are very late too."""
        busy = self._members_that(is_saturated, reader)
        late = (own for key, own in reader.positions.items() if reader.lag(key, self._now_us, WINDOW_US))
        return busy if reader.is_share_group or all(position.owner in busy for position in late) else []

    def _awaits_backlogs(self, behind: Sequence[_Client], endless: dict[_Client, UnfinishedWait]) -> bool:
        """Whether a backlog is neither steady nor without a bound. Those without one are added to `endless`."""
        is_open = False
        trends = {
            client: self._histories[client].trend(self._trend_us(client)) for client in behind if client not in endless
        }
        catching_up = [client for client, trend in trends.items() if trend == "unknown" and isinstance(client, Reader)]
        for client, trend in trends.items():
            if self._has_temporary_input(client, catching_up):
                self._temporary_input_us[client] = self._now_us
            span_us, lasting_input_us = self._trend_us(client), self._temporary_input_us.get(client, 0)
            has_lasting_input = self._now_us >= lasting_input_us + span_us
            may_be_endless = trend == "stuck" or (trend == "growing" and has_lasting_input)
            falls_behind = isinstance(client, Reader) and bool(self._members_that(is_falling_behind, client))
            if falls_behind and not may_be_endless:
                span_us = self._histories[client].slow_growth_us(lasting_input_us, span_us)
                may_be_endless = span_us > 0
            if may_be_endless and (wait := self._without_bound(client, span_us, is_stuck=trend == "stuck")):
                endless[client] = wait
            elif trend != "steady" or falls_behind:
                is_open = True
        return is_open

    def _trend_us(self, client: _Client) -> int:
        members = client.members if isinstance(client, Reader) else ()
        workloads = (own for name, own in self._workloads.controls.items() if name in members)
        return trend_span_us(max((own.client.work for own in workloads), default=0))

    def _has_temporary_input(self, client: _Client, catching_up: Sequence[Reader]) -> bool:
        """Whether some of a client's records come from a producer with a `count`, or a copier that is catching up."""
        clients = self._plan.clients
        names = set(client.members) if isinstance(client, Reader) else {client.name}
        topics = {topic for name in names & clients.keys() for topic in source_topics(clients.values(), clients[name])}
        sources = {name for name, own in clients.items() if own.writes in topics}
        sending = {producer.name for producer in self._producers() if producer.unsent.has_more}
        has_count = any(clients[name].count for name in (sources | names) & sending & clients.keys())
        return has_count or any(not sources.isdisjoint(own.members) for own in catching_up if own is not client)

    def _without_bound(self, client: _Client, span_us: int, *, is_stuck: bool) -> UnfinishedWait | None:
        """Return a wait that has grown for a span of time, unless a timeout may yet end it."""
        history, now_us = self._histories[client], self._now_us
        kind = client.kind if isinstance(client, Reader) else "producer"
        wait = UnfinishedWait(kind, client.name, Period(now_us, now_us), client.names)
        busy = self._overloaded_members(client) if isinstance(client, Reader) and not is_stuck else []
        if not busy and not self._has_outlasted_timeouts(wait, max(self._changed_us, history.began_us)):
            return None
        subject = f"{kind} {shown(client.name)}"
        finished, arrived = history.rates(span_us)
        if is_stuck:
            cause = (
                f"{subject} makes no progress{' in some partitions' if finished else ''}, and every timeout has passed"
            )
            return replace(wait, period=Period(now_us - history.samples[-1].age_us, now_us), no_end=cause)
        cause = f"{subject} finishes {finished:.3g} of {arrived:.3g} records per second"
        if busy:
            work_ms = self._workloads.controls[busy[0]].client.work / 1000
            cause += f", and lacks capacity: the work of {listed(list(map(shown, busy)))} takes {work_ms:g} ms a record"
        if not busy:
            cause += ", and every timeout has passed"
        return replace(wait, no_end=cause, is_backlog=bool(busy))

    def _has_outlasted_timeouts(self, wait: UnfinishedWait, since_us: int) -> bool:
        timers = self._evaluation.timers
        stopped = [name for name in self._plan.clients if not self._is_running(name)]
        since_us = max(since_us, timers.last_removal_us([wait.name] if wait.kind == "group" else []))
        return self._has_passed(timeout_of_waits_s(self._plan, [wait], stopped), since_us)


def _finished(client: _Client) -> int:
    if isinstance(client, Reader):
        return sum(position.delays.finished for position in client.positions.values())
    return sum(len(waits.served_us) for waits in client.partitions.values())


def _never_ending(lag: UnfinishedWait) -> UnfinishedWait:
    what = "cannot commit" if lag.kind == "group" else "does not replicate"
    return replace(
        lag, no_end=f"{lag.kind} {shown(lag.name)} {what} {shown(lag.lagging_in)}, and every timeout has passed"
    )
