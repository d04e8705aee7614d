"""Sends OffsetDelete for `consumer-groups --delete-offsets`."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.base.errors import ErrorCode
from fencepost.client.consumer.wire import by_topic
from fencepost.protocol.wire import ApiKey
from fencepost.tools.admin.group_text import TopicAndPartition
from fencepost.tools.admin.groups import ERROR_PREFIX
from fencepost.tools.client.protocol_client import ProtocolClient, check
from fencepost.tools.errors import failure


def delete_offsets(
    client: ProtocolClient, group: str, partitions: Sequence[TopicAndPartition]
) -> dict[TopicAndPartition, str]:
    """Delete offsets and return an error for each partition, empty on success. Raises LabError for a group error."""
    entries = ((topic, {"partition_index": partition}) for topic, partition in partitions)
    request = {"group_id": group, "topics": by_topic(entries, "name")}
    response = client.send_to_coordinator(group, ApiKey.OFFSET_DELETE, request, ERROR_PREFIX)
    error = ErrorCode(response.error_code)
    if error is ErrorCode.GROUP_ID_NOT_FOUND:
        raise failure(f"'{group}' does not exist.", "`fencepost consumer-groups --list` lists the groups.")
    if error is ErrorCode.NON_EMPTY_GROUP:
        cause = f"Deleting offsets of a consumer group '{group}' is forbidden if the group is not empty."
        raise failure(cause, "Stop the group's members first.")
    check(error, None, f"{ERROR_PREFIX}: {group}")
    return {
        (topic.name, part.partition_index): _reason(ErrorCode(part.error_code))
        for topic in response.topics
        for part in topic.partitions
    }


def _reason(error: ErrorCode) -> str:
    return "" if error is ErrorCode.NONE else error.name
