"""OffsetFetch (API 9), versions 0 to 10: return a group's committed offsets.

Only offsets that are committed to `__consumer_offsets` are returned. A partition without one gets -1 and no error, even
if the group does not exist. A null topic list selects all partitions with an offset (version 2).

Versions:
- 5 adds leader epochs.
- 7 adds `require_stable` (KIP-447). An offset that an open transaction may change then gets UNSTABLE_OFFSET_COMMIT,
  which consumers retry.
- 8 batches groups.
- 9 adds the member ID and epoch (KIP-848), with the errors UNKNOWN_MEMBER_ID and STALE_MEMBER_EPOCH.
- 10 adds topic IDs, with the error UNKNOWN_TOPIC_ID. An offset that was committed with the ID of an earlier topic of
  the same name is not returned.

A coordinator that has been replaced without knowing it returns stale offsets, as in Kafka. So does a new one to a
request without `require_stable`, until its high watermark has caught up.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import NO_EPOCH, TopicPartition
from fencepost.base.trace.groups import OffsetFetched, OffsetRemoved
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.requests.request import Request
from fencepost.server.broker.topic_names import BY_ID_FROM, topic_key, topic_name
from fencepost.server.groups import NO_COMMIT, UNSTABLE, CommitOffset, MemberIdentity

GROUP_ERROR_FROM = 2
"""The first version with a group-level error code. Before it, the error is set on each partition."""

BATCHED_FROM = 8

FetchedOffsets = Mapping[TopicPartition, CommitOffset] | ErrorCode


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    if request.version == 0:  # for offsets in ZooKeeper
        return {"topics": [_topic_error(0, topic, ErrorCode.UNSUPPORTED_VERSION) for topic in message.topics]}
    if request.version < BATCHED_FROM:
        return await _group_response(context, request, message, message)
    return {
        "groups": [
            {"group_id": group.group_id, **await _group_response(context, request, message, group)}
            for group in message.groups
        ]
    }


async def _group_response(context: BrokerContext, request: Request, message: Message, group: Any) -> Fields:
    version = request.version
    require_stable = getattr(message, "require_stable", False)
    identity = MemberIdentity(getattr(group, "member_id", None) or "", None, getattr(group, "member_epoch", -1))
    # Resolve topic IDs once: a topic may be created or deleted while the request waits.
    names = [topic_name(context, version, topic) for topic in group.topics or ()]
    partitions = None if group.topics is None else _partitions(group.topics, names)
    fetched = await _fetch(context, request, group.group_id, partitions, identity, require_stable=require_stable)
    if isinstance(fetched, ErrorCode):
        if version >= GROUP_ERROR_FROM:
            return {"error_code": fetched, "topics": ()}
        return {"topics": [_topic_error(version, topic, fetched) for topic in group.topics]}
    if group.topics is None:
        return {"topics": _all_topics(context, version, fetched)}
    unknown_last = sorted(zip(group.topics, names, strict=True), key=lambda pair: pair[1] is None)  # as in Kafka
    return {"topics": [_topic(version, topic, name, fetched) for topic, name in unknown_last]}


def _partitions(topics: Sequence[Any], names: Sequence[str | None]) -> list[TopicPartition]:
    return [
        TopicPartition(name, number)
        for topic, name in zip(topics, names, strict=True)
        if name is not None
        for number in topic.partition_indexes
    ]


async def _fetch(
    context: BrokerContext,
    request: Request,
    group_id: str,
    partitions: Sequence[TopicPartition] | None,
    identity: MemberIdentity,
    *,
    require_stable: bool,
) -> FetchedOffsets:
    epoch, topics = context.groups.epoch_of(group_id), context.image().topics
    try:
        if not require_stable and context.groups.look_up(group_id, lambda shard: shard.is_catching_up):
            epoch = NO_EPOCH
        fetched: FetchedOffsets = await context.groups.submit(
            group_id, lambda shard, token, now: shard.fetch(token, group_id, partitions, identity, require_stable)
        )
    except KafkaError as error:
        return error.code
    if isinstance(fetched, ErrorCode):
        return fetched
    outdated = []
    if request.version >= BY_ID_FROM and partitions is not None:
        outdated = [key for key, commit in fetched.items() if commit.topic_id not in (None, topics[key.topic].topic_id)]
    fetched = {**fetched, **dict.fromkeys(outdated, NO_COMMIT)}
    if context.tracer.enabled:
        for key in outdated:
            context.tracer.emit(OffsetRemoved(group_id, *key, "topic-deleted"))
        for key, commit in ((key, commit) for key, commit in fetched.items() if commit is not UNSTABLE):
            context.tracer.emit(OffsetFetched(group_id, *key, commit.offset, epoch, request.client_id or ""))
    return fetched


def _topic(version: int, topic: Any, name: str | None, commits: Mapping[TopicPartition, CommitOffset]) -> Fields:
    if name is None:
        return _topic_error(version, topic, ErrorCode.UNKNOWN_TOPIC_ID)
    parts = [_part(number, commits[TopicPartition(name, number)]) for number in topic.partition_indexes]
    return {**topic_key(version, topic), "partitions": parts}


def _topic_error(version: int, topic: Any, error: ErrorCode) -> Fields:
    parts = [{**_part(number, NO_COMMIT), "error_code": error} for number in topic.partition_indexes]
    return {**topic_key(version, topic), "partitions": parts}


def _all_topics(context: BrokerContext, version: int, commits: Mapping[TopicPartition, CommitOffset]) -> list[Fields]:
    parts: dict[str, list[Fields]] = {}
    for key in sorted(commits):
        parts.setdefault(key.topic, []).append(_part(key.partition, commits[key]))
    topics = context.image().topics
    if version < BY_ID_FROM:
        return [{"name": name, "partitions": partitions} for name, partitions in parts.items()]
    return [
        {"topic_id": topics[name].topic_id, "partitions": partitions}
        for name, partitions in parts.items()
        if name in topics
    ]


def _part(number: int, commit: CommitOffset) -> Fields:
    if commit is UNSTABLE:
        return {**_part(number, NO_COMMIT), "error_code": ErrorCode.UNSTABLE_OFFSET_COMMIT}
    return {
        "partition_index": number,
        "committed_offset": commit.offset,
        "committed_leader_epoch": commit.leader_epoch,
        "metadata": commit.metadata,
    }
