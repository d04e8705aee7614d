"""TxnOffsetCommit (API 28), versions 0 to 6: commit a group's offsets as part of a transaction.

The offsets are written to `__consumer_offsets`, and are pending until the transaction's marker. Meanwhile, OffsetFetch
with `require_stable` returns UNSTABLE_OFFSET_COMMIT (KIP-447).

The transaction is first verified with its coordinator. If it is not open, the error is TRANSACTION_ABORTABLE, or
INVALID_TXN_STATE before version 4. In version 5, verification also adds the group's partition to it (KIP-890).

Version 2 adds leader epochs. Version 3 adds the group member, which is validated as in OffsetCommit:
ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. Version 6 (Kafka 4.4) has topic IDs, and the errors
STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND (KIP-1319).
"""

from __future__ import annotations

from typing import Any

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.groups import OffsetCommitAsked, TxnOffsetCommitted
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.apis.offset_commit import validate_partitions
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.coordinator import CONSUMER_OFFSETS
from fencepost.server.broker.requests.request import Request
from fencepost.server.broker.transactions.membership import COORDINATOR_UNAVAILABLE_ERRORS, admit
from fencepost.server.groups import CommitOffset, MemberIdentity
from fencepost.server.storage import NO_SEQUENCE

ABORTABLE_SINCE = 4
ADDS_SINCE = 5
TOPIC_IDS_SINCE = MEMBER_EPOCHS_SINCE = 6

Commits = dict[TopicPartition, CommitOffset]


async def handle(context: BrokerContext, request: Request, message: Message) -> Fields:
    """Write the valid offsets, and return an error code for each partition."""
    is_by_id = request.version >= TOPIC_IDS_SINCE
    # Resolve topic IDs once: a topic may be deleted while the request waits.
    names = [context.image().topic_names.get(topic.topic_id) if is_by_id else topic.name for topic in message.topics]
    topics = list(zip(names, message.topics, strict=True))
    commits, errors = validate_partitions(context, topics)
    if commits:
        errors.update(await _commit(context, request, message, commits))

    def error_of(name: str | None, number: int) -> ErrorCode:
        return ErrorCode.UNKNOWN_TOPIC_ID if name is None else errors[TopicPartition(name, number)]

    return {
        "topics": [
            {
                **({"topic_id": topic.topic_id} if is_by_id else {"name": name}),
                "partitions": [
                    {
                        "partition_index": part.partition_index,
                        "error_code": error_of(name, part.partition_index),
                    }
                    for part in topic.partitions
                ],
            }
            for name, topic in topics
        ]
    }


async def _commit(
    context: BrokerContext, request: Request, message: Message, commits: Commits
) -> dict[TopicPartition, ErrorCode]:
    group_id: str = message.group_id
    if not group_id:
        return dict.fromkeys(commits, ErrorCode.INVALID_GROUP_ID)
    verification_error = await _verify_transaction(context, request.version, message)
    if verification_error is not ErrorCode.NONE:
        return dict.fromkeys(commits, verification_error)
    identity = MemberIdentity(
        getattr(message, "member_id", ""),
        getattr(message, "group_instance_id", None),
        getattr(message, "generation_id", -1),
    )
    client = request.client_id or ""
    if context.tracer.enabled:
        for key, commit in commits.items():
            context.tracer.emit(
                OffsetCommitAsked(group_id, *key, commit.offset, client, identity.member_id, identity.generation)
            )
    producer = (message.producer_id, message.producer_epoch)
    supports_member_epoch = request.version >= MEMBER_EPOCHS_SINCE
    try:
        errors: dict[TopicPartition, ErrorCode] = await context.groups.submit(
            group_id,
            lambda shard, token, now: shard.commit(
                token, group_id, identity, commits, now, supports_member_epoch=supports_member_epoch, producer=producer
            ),
        )
    except KafkaError as error:
        return dict.fromkeys(commits, error.code)
    if context.tracer.enabled:
        for key in (key for key, code in errors.items() if code is ErrorCode.NONE):
            committed = group_id, identity.generation, key.topic, key.partition, commits[key].offset
            context.tracer.emit(TxnOffsetCommitted(*committed, message.producer_id, message.transactional_id, client))
    return errors


async def _verify_transaction(context: BrokerContext, version: int, message: Any) -> ErrorCode:
    """Verify the group's partition with the transaction coordinator. After NONE, the caller must write at once."""
    number = context.groups.partition_for(message.group_id)
    partition = None
    if number is not None:
        partition = context.replicas.get(TopicPartition(CONSUMER_OFFSETS.name, number))
    if partition is None or not partition.is_leader:
        return ErrorCode.NOT_COORDINATOR
    producer = (message.producer_id, message.producer_epoch)
    adds = version >= ADDS_SINCE
    errors = await admit(context, message.transactional_id, producer, {partition: NO_SEQUENCE}, adds=adds)
    error = errors[partition.topic_partition]
    if error is ErrorCode.PRODUCER_FENCED:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    if error is ErrorCode.TRANSACTION_ABORTABLE and version < ABORTABLE_SINCE:
        return ErrorCode.INVALID_TXN_STATE
    if error in COORDINATOR_UNAVAILABLE_ERRORS:
        return ErrorCode.COORDINATOR_NOT_AVAILABLE
    if error is ErrorCode.CONCURRENT_TRANSACTIONS and not adds:
        return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS  # older clients can retry this error
    return error
