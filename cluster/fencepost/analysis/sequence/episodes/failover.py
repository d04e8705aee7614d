"""A partition's failover, from the old leader's last heartbeat to the new leader's first write, with any truncation."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from math import inf
from typing import Any

from fencepost.analysis.account.of_partition import Partition
from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.sequence.circumstances import Circumstances, latest
from fencepost.analysis.sequence.conversation import Conversation, awaited
from fencepost.analysis.sequence.episodes.episode import (
    Episode,
    Events,
    choose,
    last_delivered,
    last_request,
    part_of,
    partition_of,
    request_of,
    some,
    truncating_fetch,
    with_responses,
)
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.query import Query, QueryError
from fencepost.analysis.wording import count, listed
from fencepost.base.ids import TopicPartition, is_internal_partition
from fencepost.base.trace.events import (
    BatchAppended,
    BrokerStateChanged,
    LogTruncated,
    PartitionRoleChanged,
    RaftAppended,
    RaftCommitted,
    TopicDeleted,
    Traced,
)
from fencepost.base.trace.selection import select
from fencepost.protocol.capture.message import GRPC, CapturedMessage, errors_in


def failovers(conversation: Conversation) -> dict[str, list[Events]]:
    """Return each partition's changes of leader, as the events with which the old and the new one began to lead."""
    leaders: dict[tuple[str, int | None], Traced[Any]] = {}
    by_partition: dict[str, list[Events]] = {}
    for traced, incarnation in with_incarnations(conversation.trace, PartitionRoleChanged):
        event = traced.event
        if event.role != "leader":
            continue
        partition = partition_of(event)
        old = leaders.setdefault((partition, incarnation), traced)
        if event.leader_epoch > old.event.leader_epoch:
            leaders[partition, incarnation] = traced
            if old.node != traced.node:
                by_partition.setdefault(partition, []).append([old, traced])
    return by_partition


def failover_episode(conversation: Conversation, query: Query) -> Episode:
    """Return a change of a partition's leader. Raises QueryError."""
    partition, by_partition = query.subject, failovers(conversation)
    if partition not in by_partition:
        others = some(sorted(by_partition, key=is_internal_partition))
        raise QueryError(f"No failover of {partition} was observed. Partitions that had one: {others}.")
    predecessors = {new: old for old, new in by_partition[partition]}
    (new,) = choose(conversation, query, [[successor] for successor in predecessors], "failover")
    old_leader = predecessors[new].node
    next_us = min((successor.time_us for successor in predecessors if successor.time_us > new.time_us), default=inf)

    def of_partition(start_us: int, end_us: float, kind: Any) -> Iterator[Traced[Any]]:
        return (
            traced for traced in conversation.events(start_us, end_us, kind) if partition_of(traced.event) == partition
        )

    write = next(
        (append for append in of_partition(new.time_us, next_us, BatchAppended) if append.node == new.node), None
    )
    truncations = list(of_partition(new.time_us, next_us, LogTruncated))
    heartbeat = last_delivered(
        conversation,
        new.time_us,
        ("BrokerHeartbeat",),
        lambda message: message.source == old_leader and not message.is_response,
    )
    start_us = heartbeat[0].time_us if heartbeat else new.time_us
    roles = of_partition(start_us, write.time_us if write else next_us, PartitionRoleChanged)
    events = [role for role in roles if role.event.leader_epoch == new.event.leader_epoch]
    messages = with_responses(conversation, heartbeat) + _metadata_updates(conversation, events, partition)
    messages += _attempts(conversation, start_us, (write or new).time_us, old_leader, new)
    if write is not None:
        events.append(write)
        messages += _first_write(conversation, write, start_us)
    for truncated in truncations:
        messages += truncating_fetch(conversation, truncated)
    events += truncations
    circumstances = Circumstances(conversation, partition)
    commit_messages, commit_events = _raft_commit(conversation, circumstances, new)
    messages += commit_messages
    faults = faults_in_the_way(conversation, start_us, max(traced.time_us for traced in events), {old_leader}, messages)
    states = conversation.events(start_us, new.time_us, BrokerStateChanged)
    fencing = [change for change in states if conversation.name(change.event.broker) == old_leader][:1]
    title = f"{new.node} replaces {old_leader} as the leader of {partition}."
    for truncation in truncations:
        title += f" {truncation.node} truncates {count(truncation.event.from_offset - truncation.event.to_offset)}."
    missing = ""
    if diverged := _diverged_replicas(conversation, new, next_us):
        title += f" Records that {new.node} lacks remain on {listed(diverged)}."
        if next_us == inf:
            missing = f"{listed(diverged)} to rejoin, and truncate the records that {new.node} lacks"
    is_complete = write is not None or next_us < inf
    return Episode.of(
        title,
        messages,
        [*faults, *commit_events, *fencing, *events],
        partition=partition,
        is_complete=is_complete,
        awaited=missing,
        waiting_for=partial(awaited, Partition(conversation.run, TopicPartition.parse(partition)).leader_wait),
        has_broadcasts=True,
    )


def _raft_commit(
    conversation: Conversation, circumstances: Circumstances, new: Traced[Any]
) -> tuple[list[CapturedMessage], Events]:
    """Return how the controllers replicated and committed the entry that names the new leader."""
    states = [change for change in circumstances.states if change.event.leader_epoch == new.event.leader_epoch]
    if (state := latest(states, new.time_us)) is None:
        return [], []
    index = state.event.metadata_offset
    proposals = (
        append
        for append in select(conversation.trace, RaftAppended)
        if append.event.index == index and append.event.summary
    )
    if (proposal := latest(proposals, state.time_us)) is None:
        return [], []
    commits = conversation.events(proposal.time_us, state.time_us, RaftCommitted)
    commit = next((commit for commit in commits if commit.event.index >= index), state)

    def has_entry(message: CapturedMessage) -> bool:
        if message.is_response:
            return bool(message.field("match_index", index) >= index)
        return message.fields is None or any(entry["index"] == index for entry in message.fields["entries"])

    replication = conversation.messages.between(proposal.time_us, commit.time_us, ("AppendEntries",))
    return list(filter(has_entry, replication)), [proposal, commit]


def _diverged_replicas(conversation: Conversation, new: Traced[Any], end_us: float) -> list[str]:
    """Return the replicas that at `end_us` have records of earlier leaders beyond the new one's first offset."""
    ends: dict[str, int] = {}
    events = list(
        with_incarnations(conversation.trace, BatchAppended, LogTruncated, PartitionRoleChanged, TopicDeleted)
    )
    own_incarnation = next(incarnation for traced, incarnation in events if traced == new)
    for traced, incarnation in events:
        event, node = traced.event, traced.node
        if traced.time_us > end_us or (event.topic, incarnation) != (new.event.topic, own_incarnation):
            continue
        if isinstance(event, TopicDeleted):
            return []
        if event.partition != new.event.partition:
            continue
        if isinstance(event, LogTruncated):
            ends[node] = min(ends.get(node, 0), event.to_offset)
        elif isinstance(event, BatchAppended):
            ends[node] = event.last_offset + 1 if event.leader_epoch < new.event.leader_epoch else 0
        elif event.role != "offline":
            is_earlier = traced.time_us < new.time_us
            ends[node] = event.log_end_offset if is_earlier else min(ends.get(node, 0), event.log_end_offset)
    return sorted(node for node, end in ends.items() if end > new.event.log_end_offset)


def _metadata_updates(conversation: Conversation, roles: Events, partition: str) -> list[CapturedMessage]:
    """Return the last update of the partition that each replica received before it changed its role."""

    def update_before(role: Traced) -> list[CapturedMessage]:
        def matches(message: CapturedMessage) -> bool:
            return (
                message.target == role.node
                and message.is_response
                and (message.fields is None or bool(part_of(message, partition)))
            )

        return last_delivered(conversation, role.time_us, ("FollowMetadata",), matches)

    return [message for role in roles for message in update_before(role)]


def _attempts(
    conversation: Conversation, start_us: int, end_us: int, old_leader: str, new: Traced[Any]
) -> Iterator[CapturedMessage]:
    """Yield the old leader's heartbeats, each follower's first Fetch, and the first of each rejected write."""
    partition = partition_of(new.event)
    seen: set[tuple[str, ...]] = set()
    for message in conversation.messages.between(start_us, new.time_us, ("BrokerHeartbeat", "ElectLeaders")):
        if message.api == "ElectLeaders" or (message.source == old_leader and not message.is_response):
            yield message
    if not conversation.has_fields:
        return
    for message in conversation.messages.between(start_us, end_us, ("Fetch", "Produce")):
        part = part_of(message, partition)
        is_replica_fetch = message.protocol == GRPC and not message.is_response
        is_in_new_epoch = is_replica_fetch and part.get("current_leader_epoch") == new.event.leader_epoch
        is_rejected_write = message.api == "Produce" and errors_in(part)
        key = message.source, message.target, *errors_in(part)
        if (is_in_new_epoch or is_rejected_write) and key not in seen:
            seen.add(key)
            yield from request_of(conversation, message)
            yield message


def _first_write(conversation: Conversation, write: Traced[Any], start_us: int) -> list[CapturedMessage]:
    """Return the request of a write, and its producer's last lookup of the leader."""
    partition = partition_of(write.event)
    requests = last_request(
        conversation, write, ("Produce",), lambda message: not message.fields or bool(part_of(message, partition))
    )
    if not requests or requests[0].time_us < start_us:  # a coordinator wrote it
        return []
    producer = requests[0].source
    lookups = last_delivered(
        conversation, requests[0].time_us, ("Metadata",), lambda message: message.target == producer
    )
    if not lookups or lookups[0].time_us < start_us:
        return requests
    return request_of(conversation, lookups[0]) + lookups + requests
