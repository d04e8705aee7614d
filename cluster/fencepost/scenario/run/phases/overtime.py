"""Lets the open waits of a run end: at `duration` the load stops, and the faults stay.

That lasts until nothing waits, or the longest timeout of what waits has passed without a sign that the wait may end:
see `RunningTimers`. What still waits then has not recovered, and every other wait is exact. A real cluster waits only
briefly, unless the scenario states `overtime: true`.

Each fault with a `for` lasts as stated. A record that a producer sends after the duration is a probe: its wait
is measured, but it is in no count.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence

from fencepost.analysis.cluster.steps import StepExecution
from fencepost.analysis.outages.outage import CLIENT_KINDS
from fencepost.analysis.outages.queries.unfinished import (
    UnfinishedWait,
    awaits_arrival,
    pending_records,
    unfinished_waits,
    waiting_now,
)
from fencepost.base.config.client_configs import is_timeout
from fencepost.base.config.configs import Configs
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import LoadStopped, OvertimeBegan, StepEnded
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.lab import LAB, Target
from fencepost.scenario.language.keys.client_configs import DELIVERY_TIMEOUT
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.library_configs import counterpart
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.checks.evaluation import Evaluation
from fencepost.scenario.run.checks.open_checks import OpenChecks
from fencepost.scenario.run.phases.fault_durations import active_timed_faults
from fencepost.scenario.workloads.clients import Workloads

SIMULATED_S_MAX = 900.0
"""A timeout may be set to weeks, as Kafka Streams does for delivery.timeout.ms."""
FAULTS_S_MAX = 900.0
REAL_WAITS_S_MAX = 5.0

_POLL_S = 0.5
_NEXT_RECORD_S_MAX = 300.0
_SILENT_BROKER_TIMEOUTS = ("socket.timeout.ms", "api.version.request.timeout.ms")
REACTION_S = 10
"""The time that a run leaves after a timeout, for the election, rebalance or retry that follows it."""


def may_have_overtime(plan: Plan) -> bool:
    """Whether a run's faults may stay beyond its duration. Users' own code decides for itself when it is done."""
    return plan.script is None and not plan.programs and plan.scenario.overtime is not False


def awaits_faults(plan: Plan) -> bool:
    """Whether a fault with a `for` outlasts a run's duration. A lesson or an import ends with its story."""
    if plan.scenario.overtime is not None:
        return plan.scenario.overtime
    return plan.scenario.lesson is None and plan.scenario.imported is None


def _awaits_real_waits(plan: Plan) -> bool:
    """Whether waits prolong a real run. A few seconds could spoil a story's timing, or half drain a backlog."""
    if plan.scenario.overtime:
        return True
    final = (check.expression for check in plan.checks if check.expression and check.kind == "finally")
    checks_backlog = any(side.term.measure in ("lag", "reads") for own in final for side in own.sensitivities)
    return not (plan.scenario.lesson is not None or plan.expects_violation or checks_backlog)


class OvertimePhase:
    """The time between a run's duration and its final healing. Without `measures_waits`, only a check can need it."""

    def __init__(
        self,
        plan: Plan,
        target: Target,
        evaluation: Evaluation,
        workloads: Workloads,
        retired: Collection[str],
        *,
        measures_waits: bool,
    ) -> None:
        self._plan, self._target, self._evaluation, self._workloads = plan, target, evaluation, workloads
        self._retired = retired
        """The instances that the run has scaled in or replaced so far."""
        ends_with_story = plan.scenario.lesson is not None or plan.scenario.imported is not None
        self._measures_waits = plan.scenario.overtime or (measures_waits and not ends_with_story)
        self._is_simulated = target.kind == "sim"

    def is_needed(self) -> bool:
        """Whether a fault has yet to end, something waits, or a check is open. Any other run heals at once."""
        checks, waits = self._checks(), self._unfinished_waits()
        is_waiting = any(wait.is_of_application and not self._is_scaled_to_zero(wait) for wait in waits)
        if self._timed_faults():
            return True
        if not self._is_simulated:
            return is_waiting and _awaits_real_waits(self._plan)
        pending = pending_records(self._evaluation.outages, self._target.now_us())
        is_waiting |= any(record.follows_late_record for record in pending)
        return (is_waiting and self._measures_waits) or bool(checks.without_load(waits) or self._loaded(checks, waits))

    async def play(self) -> None:
        """Keep the load for the checks that need it, and then let the open waits end under the faults."""
        checks, waits, began_us = self._checks(), self._unfinished_waits(), self._target.now_us()
        loaded = self._loaded(checks, waits)
        until_us = began_us + round(SIMULATED_S_MAX * US_PER_SECOND)
        self._workloads.end_duration()
        self._target.emit(LAB, OvertimeBegan(tuple(sorted(checks.without_load(waits) | loaded)), tuple(sorted(loaded))))
        while loaded and self._target.now_us() < until_us:
            await asyncio.sleep(_POLL_S)
            loaded &= self._checks().needing_load()
        self._workloads.stop_load()
        self._target.emit(LAB, LoadStopped())
        if self._is_simulated and checks.of_waits:
            await self._try_last_fault()
        await self.let_faults_end()
        if not (self._is_simulated or self._plan.scenario.overtime):
            until_us = self._target.now_us() + round(REAL_WAITS_S_MAX * US_PER_SECOND)
        self._evaluation.end.has_outlasted_timeouts = await self._let_waits_end(until_us)

    async def let_faults_end(self) -> None:
        """Wait for the faults that are active and have a `for`."""
        if faults := self._timed_faults():
            await self._evaluation.observer.until_true(
                lambda: all(fault.ended_us is not None for fault in faults),
                [StepEnded.kind],
                round((FAULTS_S_MAX + REACTION_S) * US_PER_SECOND),
            )

    def _timed_faults(self) -> list[StepExecution]:
        """Return the active faults that are due to end soon enough."""
        if not awaits_faults(self._plan):
            return []
        active = active_timed_faults(self._plan.steps, self._evaluation.observer, self._target.now_us())
        return [fault for fault, left_us in active if left_us <= FAULTS_S_MAX * US_PER_SECOND]

    def _checks(self) -> OpenChecks:
        return OpenChecks(self._evaluation, self._target.now_us())

    def _unfinished_waits(self) -> list[UnfinishedWait]:
        return unfinished_waits(self._evaluation.outages, self._target.now_us())

    def _loaded(self, checks: OpenChecks, waits: Sequence[UnfinishedWait]) -> set[str]:
        """Return the checks for whose deadlines the load goes on. It must be the same load, and harm no other check."""
        if not self._is_simulated or not (awaited := checks.needing_load()):
            return set()
        has_other_load = any(step.verb == "produce" and step.every is not None for step in self._plan.steps)
        is_unpaced = any(workload.client.has_max_rate for workload in self._workloads.controls.values())
        is_overloaded = bool(self._evaluation.overloads(waits, self._target.now_us()))
        if has_other_load or is_unpaced or is_overloaded or not checks.tolerate_load(awaited, waits):
            return set()
        return awaited

    async def _try_last_fault(self) -> None:
        """Wait until the producers have sent under the last fault.

        Otherwise, a limit on waits would hold only because the duration ended between two records.
        """
        fault_us = self._evaluation.outages.last_fault_us()
        if fault_us is not None and (due_s := min(self._workloads.try_fault(fault_us), _NEXT_RECORD_S_MAX)):
            await asyncio.sleep(due_s)

    async def _let_waits_end(self, until_us: int) -> bool:
        """Wait until `until_us` at the latest. Return whether something outlasted the timeouts."""
        outages, timers, began_us = self._evaluation.outages, self._evaluation.timers, self._target.now_us()
        limit_s, timeout_s, restarted_us = (until_us - began_us) / US_PER_SECOND, 0.0, began_us
        settlement = self._evaluation.end.settlement
        endless = {(wait.kind, wait.name) for wait in settlement.endless if not wait.is_backlog} if settlement else ()
        timers.begin()
        while True:
            await asyncio.sleep(_POLL_S)
            checks, now_us = self._checks(), self._target.now_us()
            unserved = list(waiting_now(outages, now_us))
            checked_s = checks.limits_s(unserved)
            of_applications = [wait for wait in unserved if wait.is_of_application]
            waits = [wait for wait in of_applications if not self._is_scaled_to_zero(wait)]
            awaits_record = bool(checks.of_waits) and awaits_arrival(outages)
            awaits_cluster = checks.awaiting_failure_detection() or checks.awaiting_deadline()
            if not (waits or checked_s or awaits_record or awaits_cluster):
                return bool(of_applications)
            timeout_s = max(timeout_s, timeout_of_waits_s(self._plan, waits, outages.faulted_clients))
            restarted_us = max(restarted_us, self._last_step_us(waits))
            throttled_until_us = timers.throttled_until_us(name for wait in waits for name in wait.aliases)
            due_us = max(restarted_us + timeout_s * US_PER_SECOND, throttled_until_us)
            has_outlasted = now_us >= due_us + REACTION_S * US_PER_SECOND
            elapsed_s = (now_us - began_us) / US_PER_SECOND
            can_reach_checked = any(elapsed_s <= length_s < limit_s for length_s in checked_s)
            of_clients = [(wait.kind, wait.name) for wait in waits if wait.kind in CLIENT_KINDS]
            if of_clients and all(client in endless for client in of_clients):  # they have had their timeouts
                return True
            if elapsed_s >= limit_s or (has_outlasted and not can_reach_checked):
                return has_outlasted and bool(of_applications or checked_s)

    def _last_step_us(self, waits: Sequence[UnfinishedWait]) -> int:
        """Return when some waits last came closer to their end, after which their timeouts may apply again."""
        timers = self._evaluation.timers
        partitions = [TopicPartition.parse(wait.name) for wait in waits if wait.kind == "partition"]
        advances = [timers.has_caught_up_further(partition) for partition in partitions]  # each call updates its state
        if any(advances):
            return self._target.now_us()
        return timers.last_removal_us(wait.name for wait in waits if wait.kind == "group")

    def _is_scaled_to_zero(self, wait: UnfinishedWait) -> bool:
        """Whether a group waits that has no instance left, so that no timeout can help it."""
        members = [name for name, own in self._plan.clients.items() if wait.name in (own.group, own.share_group)]
        return wait.kind == "group" and bool(members) and all(name in self._retired for name in members)


def timeout_of_waits_s(plan: Plan, waits: Sequence[UnfinishedWait], stopped: Collection[str]) -> float:
    """Return the longest timeout that can end some waits. Anything can wait for another client's transaction."""
    names = {name for wait in waits for name in (wait.name, *wait.aliases)}
    clients = {name: client for name, client in plan.clients.items() if name in names or client.is_transactional}
    timeout_s = longest_timeout_s(plan, clients.values())
    if any(wait.kind == "partition" for wait in waits):  # new metadata or a rebalance would not help its readers
        return timeout_s
    return max(timeout_s, _reader_timeout_s(client for name, client in clients.items() if name not in stopped))


def longest_timeout_s(plan: Plan, clients: Iterable[Client]) -> float:
    """Return the longest time that the brokers or some clients take to give up on a peer or a record."""
    configs = Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)
    # A leader looks for lagging followers twice per replica.lag.time.max.ms.
    timeouts_ms = [configs.integer("broker.session.timeout.ms"), 1.5 * configs.integer("replica.lag.time.max.ms")]
    for client in (side for whole in clients for side in whole.sides):
        own_ms = {"request.timeout.ms": ProducerConfig.request_timeout_ms}
        if client.library == "librdkafka":
            own_ms = _librdkafka_timeouts_ms(client)
        elif client.writes:
            own_ms[DELIVERY_TIMEOUT] = ProducerConfig.delivery_timeout_ms
        if client.is_transactional:
            own_ms["transaction.timeout.ms"] = ProducerConfig.transaction_timeout_ms
        if client.share_group is not None:
            own_ms["session.timeout.ms"] = configs.integer("group.share.session.timeout.ms")
        elif client.config.get("group.protocol", "").lower() == "consumer":
            own_ms["session.timeout.ms"] = configs.integer("group.consumer.session.timeout.ms")
        elif client.group is not None:
            own_ms["session.timeout.ms"] = ConsumerConfig.session_timeout_ms
        for name, value in client.config.items():
            if is_timeout(name):
                own_ms[name] = int(value)
        timeouts_ms += own_ms.values()
    return max(timeouts_ms) / 1000


def _librdkafka_timeouts_ms(client: Client) -> dict[str, int]:
    settings = client.librdkafka
    own_ms = {"a request and a handshake": sum(map(settings.number, _SILENT_BROKER_TIMEOUTS))}
    if client.writes:
        own_ms[settings.spelling(DELIVERY_TIMEOUT)] = settings.number(DELIVERY_TIMEOUT)
    if client.group is not None:  # its own retried commit can renew a session that it has given up
        own_ms["two sessions"] = 2 * settings.number("session.timeout.ms")
    return own_ms


def _reader_timeout_s(clients: Iterable[Client]) -> float:
    """Return how long a reader can keep stale metadata, or wait for a rebalance."""
    timeouts_ms = [0]
    for client in (whole.as_consumer for whole in clients):
        if client.reads:
            refresh = counterpart(client.library, "metadata.max.age.ms") or ""
            timeouts_ms.append(int(client.config.get(refresh, ConsumerConfig.metadata_max_age_ms)))
        if client.group is not None:
            timeouts_ms.append(int(client.config.get("max.poll.interval.ms", ConsumerConfig.max_poll_interval_ms)))
    return max(timeouts_ms) / 1000
