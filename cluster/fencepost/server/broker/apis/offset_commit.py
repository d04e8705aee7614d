"""OffsetCommit (API 8), versions 0 to 10: commit a group's offsets.

The response waits until all in-sync replicas of `__consumer_offsets` have the offsets, so a fenced coordinator cannot
acknowledge them. An unknown topic gets UNKNOWN_TOPIC_OR_PARTITION, or UNKNOWN_TOPIC_ID from version 10 on. Metadata
longer than `offset.metadata.max.bytes` gets OFFSET_METADATA_TOO_LARGE. The request's other offsets are still committed.

Version 0 is for offsets in ZooKeeper, so it gets UNSUPPORTED_VERSION, as with KRaft. Version 1 has a commit time.
Versions 2 to 4 have a retention time. Version 6 adds the leader epoch, and 7 static members. From version 9 on, the
generation may be a member epoch (KIP-848): an old one gets STALE_MEMBER_EPOCH, and a missing group GROUP_ID_NOT_FOUND.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.base.trace.groups import OffsetCommitAsked, OffsetCommitted
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.request import Request
from fencepost.server.broker.topic_names import BY_ID_FROM, topic_key, topic_name
from fencepost.server.coordination.decisions import Decision
from fencepost.server.coordination.moments import Moment
from fencepost.server.groups import CommitOffset, GroupShard, MemberIdentity

NO_RETENTION = NO_TIMESTAMP = -1

MEMBER_EPOCHS_FROM = 9


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    """Commit the valid offsets, and return an error code for each partition."""
    version = request.version
    topics = [(topic_name(context, version, topic), topic) for topic in message.topics]
    commits, errors = validate_partitions(context, topics, _retention_ms(message))
    identity = MemberIdentity(
        message.member_id, getattr(message, "group_instance_id", None), message.generation_id_or_member_epoch
    )
    if version == 0:
        errors.update(dict.fromkeys(commits, ErrorCode.UNSUPPORTED_VERSION))
    elif commits:
        errors.update(await _commit(context, request, message.group_id, identity, commits))
    unknown = ErrorCode.UNKNOWN_TOPIC_ID if version >= BY_ID_FROM else ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

    def error_of(topic: Message, number: int) -> ErrorCode:
        name = topic_name(context, version, topic)
        return unknown if name is None else errors.get(TopicPartition(name, number), unknown)

    return {
        "topics": [
            {
                **topic_key(version, topic),
                "partitions": [
                    {
                        "partition_index": part.partition_index,
                        "error_code": error_of(topic, part.partition_index),
                    }
                    for part in topic.partitions
                ],
            }
            for topic in message.topics
        ]
    }


def validate_partitions(
    context: BrokerContext, topics: Sequence[tuple[str | None, Message]], retention_ms: int = NO_RETENTION
) -> tuple[dict[TopicPartition, CommitOffset], dict[TopicPartition, ErrorCode]]:
    """Return the offsets of partitions that exist, and the errors of the others. TxnOffsetCommit uses this too.

    Each topic comes with its name, which is None for an unknown topic ID.
    """
    wall_ms = context.clock.wall_ms()
    expires_ms = -1 if retention_ms == NO_RETENTION else wall_ms + retention_ms
    image = context.image()
    commits: dict[TopicPartition, CommitOffset] = {}
    errors: dict[TopicPartition, ErrorCode] = {}
    for name, topic in topics:
        if name is None:
            continue
        topic_id = getattr(topic, "topic_id", None)
        for part in topic.partitions:
            key = TopicPartition(name, part.partition_index)
            if image.partition(key) is None:
                errors[key] = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
                continue
            leader_epoch = getattr(part, "committed_leader_epoch", NO_EPOCH)
            metadata = part.committed_metadata or ""
            stated_ms = getattr(part, "commit_timestamp", NO_TIMESTAMP)
            commit_ms = wall_ms if stated_ms == NO_TIMESTAMP else stated_ms
            commits[key] = CommitOffset(part.committed_offset, leader_epoch, metadata, commit_ms, expires_ms, topic_id)
    return commits, errors


def _retention_ms(message: Message) -> int:
    retention: Any = getattr(message, "retention_time", NO_RETENTION)
    return retention if isinstance(retention, int) else round(retention.total_seconds() * 1000)


async def _commit(
    context: BrokerContext,
    request: Request,
    group_id: str,
    identity: MemberIdentity,
    commits: dict[TopicPartition, CommitOffset],
) -> dict[TopicPartition, ErrorCode]:
    version, client = request.version, request.client_id or ""
    if context.tracer.enabled:
        for key, commit in commits.items():
            context.tracer.emit(
                OffsetCommitAsked(group_id, *key, commit.offset, client, identity.member_id, identity.generation)
            )
    epoch = context.groups.epoch_of(group_id)

    def decide(shard: GroupShard, token: int, now: Moment) -> Decision:
        has_epochs = version >= MEMBER_EPOCHS_FROM
        decision = shard.commit(token, group_id, identity, commits, now, supports_member_epoch=has_epochs)
        if not context.tracer.enabled:
            return decision
        (response,) = decision.completions
        events = [
            OffsetCommitted(group_id, identity.generation, key.topic, key.partition, commits[key].offset, epoch, client)
            for key, code in response.reply.items()
            if code is ErrorCode.NONE
        ]
        return replace(decision, commit_traces=events)

    try:
        errors: dict[TopicPartition, ErrorCode] = await context.groups.submit(group_id, decide)
    except KafkaError as error:
        return dict.fromkeys(commits, error.code)
    return errors
