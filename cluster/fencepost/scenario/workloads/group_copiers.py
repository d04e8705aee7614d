"""A copier that shares its input with the other members of a group (KIP-447).

Each member has its own transactional ID, so no producer epoch fences a member that the group has replaced. Its
generation does: the coordinator rejects its offsets, and it aborts the transaction, rewinds and polls again.

It has a rebalance listener, so partitions are revoked only in a poll, when no transaction is open.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from fencepost.base.ids import TopicPartition
from fencepost.base.trace.events import ConsumerPlaced
from fencepost.lab import Target
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.workloads.base import Workload
from fencepost.scenario.workloads.consumers import partitions_to_read
from fencepost.scenario.workloads.transactional_copy import Polled, TransactionalCopy


class GroupCopier(TransactionalCopy):
    """One member. It runs on the model of the Java client."""

    def __init__(self, target: Target, name: str, client: Client, seed: int) -> None:
        super().__init__(target, name, client, seed)
        self._finished: set[TopicPartition] = set()  # those that it has copied to their final end
        self._members = [self]

    @classmethod
    def accepts(cls, client: Client) -> bool:
        """Accept clients with `transact` and a group."""
        return client.transact is not None and client.group is not None

    def meet(self, workloads: Iterable[Workload]) -> None:
        """Find the copiers of the same group."""
        copiers = (workload for workload in workloads if isinstance(workload, GroupCopier))
        self._members = [copier for copier in copiers if copier.client.group == self.client.group]

    def on_revoked(self, revoked: Iterable[TopicPartition]) -> None:
        """Do nothing, because no transaction is open."""

    async def _before_revocation(self) -> None:
        """Do nothing. Without a listener, KIP-848 would revoke partitions in the middle of a transaction."""

    def on_assigned(self, assignment: list[TopicPartition]) -> None:
        """Trace the partitions that the member now owns."""
        self.emit(ConsumerPlaced(tuple(map(str, sorted(assignment))), by_group=True))

    async def _open_input(self, consumer: Any) -> None:
        consumer.subscribe(self.client.read_topics, listener=self, on_revoke=self._before_revocation)

    async def _transact(self, producer: Any, consumer: Any, polled: Polled) -> bool:
        """Abort after an error, and stay in the group. If the error is fatal, so is the abort."""
        try:
            return await super()._transact(producer, consumer, polled)
        except self.library.error as error:
            if self._log.is_ending:
                raise
            await self._log.end(producer, commit=False, reason=error)
            return False

    def _committer(self, consumer: Any) -> object:
        return consumer.group_metadata()

    async def _is_at_the_end(self, consumer: Any) -> bool:
        """Wait for the whole group. A dead member's session may yet expire, and leave its partitions to this one."""
        if not consumer.is_stable or not await super()._is_at_the_end(consumer):
            return False
        self._finished.update(consumer.assignment())
        finished = {partition for member in self._members for partition in member._finished}
        return finished.issuperset(await partitions_to_read(self, consumer))
