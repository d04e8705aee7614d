"""Mutants of consumer groups, committed offsets and transactions."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NodeId, TopicPartition
from fencepost.server.broker.coordinator import CONSUMER_OFFSETS, TRANSACTION_STATE, HostedShard
from fencepost.server.broker.transactions.coordinator import TransactionCoordinator
from fencepost.server.coordination.decisions import Decision
from fencepost.server.groups import SyncRequest
from fencepost.server.groups import shard as group_shard
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.operation import ClassicOperation
from fencepost.server.groups.consumer.group import ConsumerGroup
from fencepost.server.replication import Partition
from fencepost.server.storage import Log
from fencepost.server.transactions import TransactionShard, rules
from fencepost.server.transactions.transaction import Transaction


def respond_at_once(patch: pytest.MonkeyPatch, topic: str) -> None:
    original = HostedShard._respond_when_committed

    def respond(hosted: HostedShard[Any], decision: Decision) -> None:
        if hosted.partition.topic_partition.topic == topic:
            for event in decision.commit_traces:
                hosted._host.tracer.emit(event)
            hosted._respond(decision.completions)
        else:
            original(hosted, decision)

    patch.setattr(HostedShard, "_respond_when_committed", respond)


def commit_offsets_unreplicated(patch: pytest.MonkeyPatch) -> None:
    """A group coordinator responds before its record is committed."""
    respond_at_once(patch, CONSUMER_OFFSETS.name)


def never_finish_loading(patch: pytest.MonkeyPatch) -> None:
    """A group coordinator never finishes loading."""
    load = HostedShard.load

    async def load_other_topics(hosted: HostedShard[Any]) -> None:
        if hosted.partition.topic_partition.topic != CONSUMER_OFFSETS.name:
            await load(hosted)

    patch.setattr(HostedShard, "load", load_other_topics)


def write_markers_before_the_decision_is_durable(patch: pytest.MonkeyPatch) -> None:
    """A transaction coordinator writes markers before PrepareCommit is committed."""
    respond_at_once(patch, TRANSACTION_STATE.name)
    patch.setattr(TransactionShard, "set_position", lambda shard, position: None)  # no write is ever pending


def give_a_partition_to_two_members(patch: pytest.MonkeyPatch) -> None:
    """Every member receives the first member's assignment."""
    original = group_shard.sync

    def sync(operation: ClassicOperation, token: int, request: SyncRequest) -> Decision:
        assignments = [assignment for assignment in request.assignments.values() if assignment]
        same = dict.fromkeys(request.assignments, assignments[0] if assignments else b"")
        return original(operation, token, replace(request, assignments=same))

    patch.setattr(group_shard, "sync", sync)


def lose_a_marker(patch: pytest.MonkeyPatch) -> None:
    """One of a transaction's partitions counts as complete before it has its marker."""
    original = TransactionCoordinator._by_leader

    def by_leader(
        coordinator: TransactionCoordinator, remaining: dict[TopicPartition, None]
    ) -> dict[NodeId, list[TopicPartition]]:
        if len(remaining) > 1:
            remaining.popitem()
        return original(coordinator, remaining)

    patch.setattr(TransactionCoordinator, "_by_leader", by_leader)


def forget_producer_epochs(patch: pytest.MonkeyPatch) -> None:
    """A coordinator accepts requests from a fenced producer."""

    def identity_error(current: Transaction | None, producer_id: int, epoch: int) -> ErrorCode:
        is_known = current is not None and current.producer_id == producer_id
        return ErrorCode.NONE if is_known else ErrorCode.INVALID_PRODUCER_ID_MAPPING

    patch.setattr(rules, "_identity_error", identity_error)


def serve_aborted_records(patch: pytest.MonkeyPatch) -> None:
    """read_committed fetches omit the list of aborted transactions."""
    patch.setattr(Log, "aborted_transactions", lambda log, records: ())


def read_to_the_high_watermark(patch: pytest.MonkeyPatch) -> None:
    """The last stable offset is the high watermark, whatever transactions are open."""
    patch.setattr(Partition, "last_stable_offset", property(lambda replica: replica.high_watermark))


def ignore_the_generation_in_a_transaction(patch: pytest.MonkeyPatch) -> None:
    """A coordinator accepts the offsets of a transaction from any member, in any generation or epoch."""
    for kind in (ClassicGroup, ConsumerGroup):

        def validate(group: Any, identity: Any, original: Any = kind.validate_offset_commit, **how: bool) -> ErrorCode:
            return ErrorCode.NONE if how["in_transaction"] else original(group, identity, **how)

        patch.setattr(kind, "validate_offset_commit", validate)


def take_commits_of_a_lost_member(patch: pytest.MonkeyPatch) -> None:
    """A member that was removed from a group can still commit offsets."""
    patch.setattr(ClassicGroup, "validate_offset_commit", lambda group, identity, **how: ErrorCode.NONE)
