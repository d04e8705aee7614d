"""Lets the open waits of a run end: at `duration` the load stops, and the faults stay.

That lasts until nothing waits, or the longest timeout of what waits has passed. What still waits then has not
recovered, and every other wait is exact. A simulation does this in a `second_run`. A real cluster cannot repeat a run,
and waits only briefly.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence

from fencepost.analysis.outages.unfinished import UnfinishedWait, awaits_arrival, waiting_now
from fencepost.base.config.configs import Configs
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.producer.config import ProducerConfig
from fencepost.scenario.language.keys.client_configs import DELIVERY_TIMEOUT
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.run.checks.evaluation import Evaluation

SIMULATED_S_MAX = 900.0
"""A timeout may be set to weeks, as Kafka Streams does for delivery.timeout.ms."""
REAL_S_MAX = 5.0

_POLL_S = 0.5
_NEXT_RECORD_S_MAX = 300.0
_LIBRDKAFKA_DELIVERY_TIMEOUT_MS = 300_000
_REACTION_S = 10
"""The time that a run leaves after a timeout, for the election, rebalance or retry that follows it."""


def may_delay_healing(plan: Plan) -> bool:
    """Whether a run that cannot be repeated may have overtime.

    A lesson or a staged violation may need the healing on time. A check on the final backlog would see it drain.
    """
    if plan.scenario.lesson is not None or plan.expects_violation or plan.programs:
        return False
    final = (check.expression for check in plan.checks if check.expression and check.kind == "finally")
    return not any(side.term.measure in ("lag", "reads") for condition in final for side in condition.sensitivities)


async def try_last_fault(evaluation: Evaluation, try_fault: Callable[[int], float]) -> float:
    """Wait until the producers have sent under the last fault, if a check limits waits. Return the seconds taken.

    Otherwise, a limit would hold only because the run ended between two records.
    """
    fault_us = evaluation.outages.last_fault_us()
    if fault_us is None or not evaluation.checks_of_waits:
        return 0.0
    due_s = min(try_fault(fault_us), _NEXT_RECORD_S_MAX)
    if due_s:
        await asyncio.sleep(due_s)
    return due_s


async def let_waits_end(plan: Plan, evaluation: Evaluation, now_us: Callable[[], int], limit_s: float) -> bool:
    """Wait for at most `limit_s`, after the load has stopped. Return whether something outlasted the timeouts."""
    began_us, timeout_s = now_us(), 0.0
    while True:
        await asyncio.sleep(_POLL_S)
        evaluation.observer.catch_up()
        waits = list(waiting_now(evaluation.outages, now_us()))
        checked_s = evaluation.limits_s(waits)
        waits = [wait for wait in waits if wait.is_of_application]
        if not (waits or checked_s or _may_decide_check(evaluation)):
            return False
        timeout_s = max(timeout_s, _timeout_s(plan, waits, evaluation.outages.faulted_clients))
        elapsed_s = (now_us() - began_us) / US_PER_SECOND
        has_outlasted = elapsed_s >= timeout_s + _REACTION_S
        can_reach_checked = any(elapsed_s <= length_s < limit_s for length_s in checked_s)
        if elapsed_s >= limit_s or (has_outlasted and not can_reach_checked):
            return has_outlasted and bool(waits or checked_s)


def _may_decide_check(evaluation: Evaluation) -> bool:
    """Whether more time could decide a check, although no client is known to wait."""
    if evaluation.checks_of_waits and awaits_arrival(evaluation.outages):
        return True
    return bool(evaluation.awaits_failure_detection() or evaluation.awaits_deadline())


def _timeout_s(plan: Plan, waits: Sequence[UnfinishedWait], stopped: set[str]) -> float:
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
    for client in clients:
        own_ms = {"request.timeout.ms": ProducerConfig.request_timeout_ms}
        if client.writes:
            is_librdkafka = client.library == "librdkafka"
            delivery_ms = _LIBRDKAFKA_DELIVERY_TIMEOUT_MS if is_librdkafka else ProducerConfig.delivery_timeout_ms
            own_ms[DELIVERY_TIMEOUT] = delivery_ms
        if client.is_transactional:
            own_ms["transaction.timeout.ms"] = ProducerConfig.transaction_timeout_ms
        if client.share_group is not None:
            own_ms["session.timeout.ms"] = configs.integer("group.share.session.timeout.ms")
        elif client.config.get("group.protocol", "").lower() == "consumer":
            own_ms["session.timeout.ms"] = configs.integer("group.consumer.session.timeout.ms")
        elif client.group is not None:
            own_ms["session.timeout.ms"] = ConsumerConfig.session_timeout_ms
        for name, value in client.config.items():
            if name.endswith(".timeout.ms") or name in ("max.block.ms", "max.poll.interval.ms"):
                own_ms[name] = int(value)
        timeouts_ms += own_ms.values()
    return max(timeouts_ms) / 1000


def _reader_timeout_s(clients: Iterable[Client]) -> float:
    """Return how long a reader can keep stale metadata, or wait for a rebalance."""
    timeouts_ms = [0]
    for client in clients:
        if client.reads:
            timeouts_ms.append(int(client.config.get("metadata.max.age.ms", ConsumerConfig.metadata_max_age_ms)))
        if client.group is not None:
            timeouts_ms.append(int(client.config.get("max.poll.interval.ms", ConsumerConfig.max_poll_interval_ms)))
    return max(timeouts_ms) / 1000
