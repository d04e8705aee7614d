"""Kafka's formatters for `__consumer_offsets` and `__transaction_state`. Each skips the records of other types.

Those of Kafka 4.2 print JSON with the fields of the value's version, and no line break. Those that 4.0 removed print
a line of Scala's `toString`.
"""

from __future__ import annotations

import json
from base64 import b64encode
from collections.abc import Callable, Mapping

from fencepost.base.ids import NO_EPOCH, id_text
from fencepost.protocol.wire import INT16, Cursor, MalformedMessage
from fencepost.server.groups import record_codec as group_codec
from fencepost.server.groups.classic.record_codec import read_group
from fencepost.server.groups.requests import NO_TIMESTAMP
from fencepost.server.transactions import record_codec as transaction_codec
from fencepost.server.transactions.transaction import NO_PRODUCER_ID
from fencepost.tools.errors import FAILED, UnreadableRecord
from fencepost.tools.records.message_formatter import ConsumedRecord

Fields = dict[str, object]


def format_internal(formatter: str, record: ConsumedRecord) -> bytes:
    """Return what one of `INTERNAL_FORMATTERS` prints. Raises LabError for a record that it cannot decode."""
    try:
        return b"" if record.key is None else INTERNAL_FORMATTERS[formatter](record.key, record.value).encode()
    except MalformedMessage as error:
        raise UnreadableRecord(
            f"{formatter} could not read offset {record.offset} of {record.topic}-{record.partition}: {error}.",
            "Check that the formatter is the one for this topic.",
            FAILED,
        ) from error


def _offset_json(key: bytes, value: bytes | None) -> str:
    decoded = group_codec.read_key(key)
    if not isinstance(decoded, group_codec.OffsetKey):
        return ""
    topic, partition = decoded.partition
    return _json(key, {"group": decoded.group_id, "topic": topic, "partition": partition}, value, _offset_fields)


def _group_json(key: bytes, value: bytes | None) -> str:
    group_id = _classic_group_id(key)
    return "" if group_id is None else _json(key, {"group": group_id}, value, _group_fields)


def _transaction_json(key: bytes, value: bytes | None) -> str:
    name = transaction_codec.read_key(key)
    return "" if name is None else _json(key, {"transactionalId": name}, value, _transaction_fields)


def _json(key: bytes, key_fields: Fields, value: bytes | None, fields_of: Callable[[bytes], Fields]) -> str:
    record = {
        "key": {"type": _version(key), "data": key_fields},
        "value": None if value is None else {"version": _version(value), "data": fields_of(value)},
    }
    return json.dumps(record, ensure_ascii=False, separators=(",", ":"))


def _offset_fields(value: bytes) -> Fields:
    commit, version = group_codec.read_offset(value), _version(value)
    return {
        "offset": commit.offset,
        **_only_if(version >= 3, leaderEpoch=commit.leader_epoch),
        "metadata": commit.metadata,
        "commitTimestamp": commit.commit_timestamp_ms,
        **_only_if(version == 1, expireTimestamp=commit.expires_ms),
        **({} if commit.topic_id is None else {"topicId": id_text(commit.topic_id)}),
    }


def _group_fields(value: bytes) -> Fields:
    group, version = read_group("", value), _version(value)
    members = [
        {
            "memberId": member.member_id,
            **_only_if(version >= 3, groupInstanceId=member.instance_id),
            "clientId": member.client_id,
            "clientHost": member.client_host,
            **_only_if(version >= 1, rebalanceTimeout=member.rebalance_timeout_ms),
            "sessionTimeout": member.session_timeout_ms,
            "subscription": b64encode(member.metadata_for(group.protocol)).decode(),
            "assignment": b64encode(member.assignment).decode(),
        }
        for member in group.members.values()
    ]
    return {
        "protocolType": group.protocol_type or "",
        "generation": group.generation,
        "protocol": group.protocol,
        "leader": group.leader,
        **_only_if(version >= 2, currentStateTimestamp=group.state_timestamp_ms),
        "members": members,
    }


def _transaction_fields(value: bytes) -> Fields:
    transaction = transaction_codec.read_transaction("", value)
    previous_id, next_id = transaction.previous_producer_id, transaction.next_producer_id
    topics = [
        {"topic": topic, "partitionIds": numbers}
        for topic, numbers in transaction_codec.numbers_by_topic(transaction.partitions).items()
    ]
    return {
        "producerId": transaction.producer_id,
        **_only_if(previous_id != NO_PRODUCER_ID, previousProducerId=previous_id),
        **_only_if(next_id != NO_PRODUCER_ID, nextProducerId=next_id),
        "producerEpoch": transaction.epoch,
        "transactionTimeoutMs": transaction.timeout_ms,
        "transactionStatus": transaction_codec.STATE_NUMBERS[transaction.state],
        "transactionPartitions": None if transaction_codec.has_null_partitions(value) else topics,
        "transactionLastUpdateTimestampMs": transaction.update_ms,
        "transactionStartTimestampMs": transaction.start_ms,
        **_only_if(transaction.client_version != 0, clientTransactionVersion=transaction.client_version),
    }


def _offset_line(key: bytes, value: bytes | None) -> str:
    decoded = group_codec.read_key(key)
    if not isinstance(decoded, group_codec.OffsetKey):
        return ""
    name = f"[{decoded.group_id},{decoded.partition.topic},{decoded.partition.partition}]"
    if value is None:
        return f"{name}::NULL\n"
    commit = group_codec.read_offset(value)
    epoch = "Optional.empty" if commit.leader_epoch == NO_EPOCH else f"Optional[{commit.leader_epoch}]"
    expiry = _scala_option(None if commit.expires_ms == NO_TIMESTAMP else commit.expires_ms)
    return (
        f"{name}::OffsetAndMetadata(offset={commit.offset}, leaderEpoch={epoch}, metadata={commit.metadata}, "
        f"commitTimestamp={commit.commit_timestamp_ms}, expireTimestamp={expiry})\n"
    )


def _group_line(key: bytes, value: bytes | None) -> str:
    group_id = _classic_group_id(key)
    if group_id is None:
        return ""
    if value is None:
        return f"{group_id}::NULL\n"
    group = read_group(group_id, value)
    members = ", ".join(
        f"{member_id} -> MemberMetadata(memberId={member_id}, groupInstanceId={_scala_option(member.instance_id)}, "
        f"clientId={member.client_id}, clientHost={member.client_host}, sessionTimeoutMs={member.session_timeout_ms}, "
        f"rebalanceTimeoutMs={member.rebalance_timeout_ms}, supportedProtocols=List({group.protocol}))"
        for member_id, member in group.members.items()
    )
    return (
        f"{group_id}::GroupMetadata(groupId={group_id}, generation={group.generation}, "
        f"protocolType={_scala_option(group.protocol_type)}, currentState={group.state.value}, "
        f"members=HashMap({members}))\n"
    )


def _transaction_line(key: bytes, value: bytes | None) -> str:
    name = transaction_codec.read_key(key)
    if name is None:
        return f"unknown::version={_version(key)}\n"
    if value is None:
        return f"{name}::NULL\n"
    transaction = transaction_codec.read_transaction(name, value)
    return (
        f"{name}::TransactionMetadata(transactionalId={name}, producerId={transaction.producer_id}, "
        f"producerEpoch={transaction.epoch}, txnTimeoutMs={transaction.timeout_ms}, state={transaction.state.value}, "
        f"pendingState=None, topicPartitions=HashSet({', '.join(map(str, transaction.partitions))}), "
        f"txnStartTimestamp={transaction.start_ms}, txnLastUpdateTimestamp={transaction.update_ms})\n"
    )


def _classic_group_id(key: bytes) -> str | None:
    decoded = group_codec.read_key(key)
    return decoded.group_id if decoded and _version(key) == group_codec.RecordType.CLASSIC_GROUP else None


def _version(key_or_value: bytes) -> int:
    return Cursor(key_or_value).number(INT16)


def _only_if(is_present: bool, **fields: object) -> Fields:
    return fields if is_present else {}


def _scala_option(value: object) -> str:
    return "None" if value is None else f"Some({value})"


INTERNAL_FORMATTERS: Mapping[str, Callable[[bytes, bytes | None], str]] = {
    "OffsetsMessageFormatter": _offset_json,
    "GroupMetadataMessageFormatter": _group_json,
    "TransactionLogMessageFormatter": _transaction_json,
    "GroupMetadataManager$OffsetsMessageFormatter": _offset_line,
    "GroupMetadataManager$GroupMetadataMessageFormatter": _group_line,
    "TransactionLog$TransactionLogMessageFormatter": _transaction_line,
}
"""By the names of Kafka's classes."""
