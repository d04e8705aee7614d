"""Every use of aiokafka's private attributes by the workloads. Check this module for each new aiokafka release.

The patches that the simulator needs for determinism are in `runtime/sim/aiokafka_patches.py`.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.errors import KafkaTimeoutError, RequestTimedOutError

from fencepost.base.timer_phases import TimerPhases
from fencepost.client.timing import TIMER_PHASES


def producer_with_backoff(*, retry_backoff_ms: int = 100, **arguments: Any) -> AIOKafkaProducer:
    """Return an `AIOKafkaProducer` that waits `retry_backoff_ms` between attempts to find a missing leader."""
    producer = AIOKafkaProducer(retry_backoff_ms=retry_backoff_ms, **arguments)
    back_off_without_leader(producer.client, retry_backoff_ms)
    return producer


def back_off_without_leader(client: Any, retry_backoff_ms: int) -> None:
    """Space the metadata requests of an `AIOKafkaClient` while one of its partitions has no leader.

    The Java client and librdkafka do so too. aiokafka's busy loop sends thousands of requests a second, which dominate
    the cost of a run.
    """
    update = client._metadata_update
    next_attempt = 0.0

    async def update_after_backoff(metadata: Any, topics: Any) -> Any:
        nonlocal next_attempt
        clock = asyncio.get_running_loop().time
        if clock() < next_attempt:
            await asyncio.sleep(next_attempt - clock())
        is_updated = await update(metadata, topics)
        # aiokafka 0.12 learns all topics when it bootstraps, and then names none.
        if any(_lacks_a_leader(metadata, topic) for topic in topics or client.cluster.topics()):
            next_attempt = clock() + retry_backoff_ms / 1000
        return is_updated

    client._metadata_update = update_after_backoff


def _lacks_a_leader(metadata: Any, topic: str) -> bool:
    partitions = metadata.partitions_for_topic(topic) or ()
    return not partitions or any(
        metadata.leader_for_partition(TopicPartition(topic, number)) == -1 for number in partitions
    )


def report_timeouts(client: Any) -> None:
    """Make an `AIOKafkaClient` raise RequestTimedOutError for every request that times out.

    aiokafka 0.14 raises KeyError instead if another task has already dropped the connection that it tries to close.
    """
    send = client.send

    async def send_or_time_out(*arguments: Any, **options: Any) -> Any:
        try:
            return await send(*arguments, **options)
        except KeyError as error:
            if isinstance(error.__context__, TimeoutError):
                raise RequestTimedOutError from error
            raise

    client.send = send_or_time_out


def patch_consumer(consumer: Any, retry_backoff_ms: int) -> None:
    """Apply both workarounds to an `AIOKafkaConsumer`."""
    back_off_without_leader(consumer._client, retry_backoff_ms)
    report_timeouts(consumer._client)


def expire_deliveries(producer: Any) -> Exception:
    """Fail a producer's pending records with a timeout, although they may be in flight. Return an error to raise."""
    producer._message_accumulator.fail_all(KafkaTimeoutError())
    error: Exception = KafkaTimeoutError()
    return error


def has_fatal_error(producer: Any) -> bool:
    """Whether a transactional producer must not be called again. aiokafka's own `transaction()` checks this too."""
    return bool(producer._txn_manager.is_fatal_error())


def _apply_phases(coordinator: Any, phases: TimerPhases) -> None:
    """Shorten the first intervals of a group member's heartbeats and automatic commits, once it has joined."""
    commit_if_due, send_heartbeats = coordinator._maybe_do_autocommit, coordinator._heartbeat_routine

    async def commit_in_phase(assignment: Any) -> Any:
        if elapsed := phases.elapsed("auto-commit"):
            delay_s = (1 - elapsed) * coordinator._auto_commit_interval_ms / 1000
            coordinator._next_autocommit_deadline = time.monotonic() + delay_s
        return await commit_if_due(assignment)

    async def send_heartbeats_in_phase() -> None:
        if elapsed := phases.elapsed("heartbeat"):
            try:
                await asyncio.sleep((1 - elapsed) * coordinator._heartbeat_interval_ms / 1000)
                await coordinator.ensure_coordinator_known()
                await coordinator._do_heartbeat()
            except asyncio.CancelledError:
                return  # aiokafka awaits the task that it has cancelled
        await send_heartbeats()

    coordinator._maybe_do_autocommit = commit_in_phase
    coordinator._heartbeat_routine = send_heartbeats_in_phase


class WorkloadConsumer(AIOKafkaConsumer):  # type: ignore[misc]  # aiokafka is untyped
    """An AIOKafkaConsumer that commits and looks up topics like the other libraries' adapters."""

    def subscribe(self, topics: list[str], listener: Any) -> None:
        """Join the group."""
        if (phases := TIMER_PHASES.get()).is_drawing:
            _apply_phases(self._coordinator, phases)
        self._rebalances = _RebalanceAdapter(listener)
        super().subscribe(topics, listener=self._rebalances)

    def suspend_work(self) -> None:
        """Take part in the group, but fetch and commit nothing. Call it right after `subscribe`."""
        self._rebalances.pause = self.pause
        self._coordinator._do_commit_offsets = _commit_nothing

    def resume_work(self) -> None:
        """Fetch and commit from now on."""
        self._rebalances.pause = None
        del self._coordinator._do_commit_offsets
        self.resume(*self.assignment())

    async def partitions_for(self, topic: str) -> set[int]:
        """Return the partitions of a topic. aiokafka's public calls would make the broker create it."""
        return (await self._client.fetch_all_metadata()).partitions_for_topic(topic) or set()

    async def commit(self) -> None:
        """Commit only the positions that have moved, so that idle partitions cost no writes."""
        assignment = self._subscription.subscription.assignment  # `position()` would wait for unknown positions
        committed = self._rebalances.committed
        moved = {
            partition: state._position
            for partition, state in (assignment._tp_state.items() if assignment else ())
            if state._position is not None and state._position != committed.get(partition)
        }
        await super().commit(moved or None)
        committed.update(moved)


async def _commit_nothing(*_: Any) -> None:
    """Stand in for a commit. Turning off automatic commits would stop their timer."""


class _RebalanceAdapter(ConsumerRebalanceListener):  # type: ignore[misc]  # aiokafka is untyped
    def __init__(self, listener: Any) -> None:
        self.committed: dict[TopicPartition, int] = {}
        self.pause: Callable[..., None] | None = None
        """If set, it is called with each new assignment."""
        self._listener = listener

    async def on_partitions_revoked(self, revoked: list[TopicPartition]) -> None:
        self._listener.on_revoked()

    async def on_partitions_assigned(self, assigned: list[TopicPartition]) -> None:
        self.committed = {}
        if self.pause is not None:
            self.pause(*assigned)
        self._listener.on_assigned(assigned)
