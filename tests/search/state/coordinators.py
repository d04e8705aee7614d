"""Compares each coordinator's state with what its successor would load from the log."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from msgspec.structs import replace
from tests.search.state.field_differences import Difference, differences
from tests.search.state.log_model import Batch

from fencepost.base.ids import TopicPartition
from fencepost.protocol.records import read_batch_records
from fencepost.server.broker import BrokerContext
from fencepost.server.broker.coordinator.hosted_shard import ShardState
from fencepost.server.coordination.shard import Shard
from fencepost.server.groups.classic.group import ClassicGroup
from fencepost.server.groups.classic.states import GroupState
from fencepost.server.groups.shard import AnyGroup, GroupShard
from fencepost.server.groups.share.group import ShareGroup
from fencepost.server.share.shard import ShareShard
from fencepost.server.transactions.shard import TransactionShard
from fencepost.server.transactions.transaction import Transaction

_TIMERS = ("expires_ms", "join_deadline_ms", "sync_deadline_ms", "revoke_deadline_ms", "initial_delay_left_ms")
_WAITING_REQUESTS = ("join_token", "sync_token", "is_pending_sync", "pending", "is_new", "has_new_members")
_UNSTORED_IN_GROUPS = (*_TIMERS, *_WAITING_REQUESTS, "topics_seen")
_UNSTORED_IN_TRANSACTIONS = ("last_epoch", "is_stuck")


def compare_coordinators(
    context: BrokerContext, logs: Mapping[TopicPartition, Sequence[Batch]], failed_writes: Sequence[Transaction]
) -> Iterator[Difference]:
    comparisons = (
        (context.groups, _compare_groups),
        (context.transactions, partial(_compare_transactions, failed_writes)),
        (context.shares, _compare_shares),
    )
    for coordinator, compare in comparisons:
        for number, partition in context.replicas.of_topic(coordinator.topic.name).items():
            key, hosted = partition.topic_partition, coordinator._shards.get(number)
            if key not in logs:
                continue
            yield from differences("coordinators", f"{key}: has a shard", hosted is not None, partition.is_leader)
            if hosted is not None and hosted.state is ShardState.ACTIVE:
                rebuilt = coordinator._make_shard()
                _load(rebuilt, logs[key], partition.log.log_start_offset)
                yield from compare(hosted._shard, rebuilt)


def _load(shard: Shard, batches: Sequence[Batch], start_offset: int) -> None:
    """Replay a log without the broker's loader, which may be what is wrong."""
    for header, marker, content in batches:
        if marker is not None:
            shard.replay_marker(marker.producer_id, marker.is_commit)
        elif not header.is_control and header.next_offset > start_offset:
            for record in read_batch_records(content, 0, header):
                if header.is_transactional:
                    shard.replay_pending(header.producer_id, record.key, record.value)
                else:
                    shard.replay(record.key, record.value)
    shard.loaded(0)


def _compare_transactions(
    failed_writes: Sequence[Transaction], held: TransactionShard, rebuilt: TransactionShard
) -> Iterator[Difference]:
    """As in Kafka, a coordinator does not apply a write that timed out, although it stays in the log."""
    compare = partial(differences, "transactions", ignored=_UNSTORED_IN_TRANSACTIONS)
    for name in held._transactions | rebuilt._transactions:
        loaded = rebuilt._transactions.get(name)
        has_timed_out = any(not list(compare(name, written, loaded)) for written in failed_writes)
        if not has_timed_out:
            yield from compare(name, held._transactions.get(name), loaded)


def _compare_shares(held: ShareShard, rebuilt: ShareShard) -> Iterator[Difference]:
    return differences("share-state", "state", held._states, rebuilt._states)


def _compare_groups(held: GroupShard, rebuilt: GroupShard) -> Iterator[Difference]:
    yield from differences("offsets", "committed", held._offsets._by_group, rebuilt._offsets._by_group)
    yield from differences("offsets", "pending", held._offsets._pending._by_key, rebuilt._offsets._pending._by_key)
    for group_id in held._groups | rebuilt._groups:
        group, loaded = held._groups.get(group_id), rebuilt._groups.get(group_id)
        if isinstance(group, ClassicGroup):
            # As in Kafka, a classic group is stored only at the end of a rebalance.
            is_rebalancing = group.state not in (GroupState.STABLE, GroupState.EMPTY)
            if is_rebalancing or (group.generation == 0 and loaded is None):
                continue
        yield from differences("groups", group_id, _stored_part(group), _stored_part(loaded), _UNSTORED_IN_GROUPS)


def _stored_part(group: AnyGroup | None) -> AnyGroup | None:
    if isinstance(group, ShareGroup):
        return replace(group, initializing=dict.fromkeys(group.initializing, 0))
    if isinstance(group, ClassicGroup):
        members = {
            member_id: replace(member, protocols=tuple(each for each in member.protocols if each[0] == group.protocol))
            for member_id, member in group.members.items()
        }
        return replace(group, members=members)
    return group
