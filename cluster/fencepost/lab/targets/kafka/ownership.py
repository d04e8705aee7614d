"""What a run may change on an external cluster: the topics that it created, and groups that were unused.

Only a successful CreateTopics response proves that a topic belongs to the run, and only while the name still has the
topic ID of that response. Requests that are not known to be safe are rejected, so a new step is safe by default.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from uuid import UUID

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.errors import ErrorCode
from fencepost.lab.client.kafka_client import TIMEOUT_S, KafkaClient, NoResponse
from fencepost.lab.errors import USAGE, LabError
from fencepost.protocol.wire import ApiKey, Fields, Message, api_name

_RETRY_S = 0.1
_TOPIC_RESOURCE = 2
_COORDINATOR_MOVING = (
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.NOT_COORDINATOR,
)

_TOPICS_CHANGED: Mapping[ApiKey, Callable[[Fields], Iterable[str | None]]] = {
    **dict.fromkeys(
        (ApiKey.ALTER_PARTITION_REASSIGNMENTS, ApiKey.CREATE_PARTITIONS, ApiKey.DELETE_RECORDS, ApiKey.OFFSET_COMMIT),
        lambda request: [topic.get("name") for topic in request["topics"]],
    ),
    ApiKey.ELECT_LEADERS: lambda request: [topic["topic"] for topic in request.get("topic_partitions") or ()] or [None],
    ApiKey.INCREMENTAL_ALTER_CONFIGS: lambda request: [
        resource["resource_name"] if resource["resource_type"] == _TOPIC_RESOURCE else None
        for resource in request["resources"]
    ],
    ApiKey.WRITE_TXN_MARKERS: lambda request: [
        topic["name"] for marker in request["markers"] for topic in marker["topics"]
    ],
}
"""The topics that a request changes. None stands for anything else, such as a broker or all topics."""

_log = logging.getLogger(__name__)


class NotOwned(LabError):
    """The run would have touched something that it did not create."""


class Ownership:
    """Creates, verifies and deletes the topics of one run."""

    def __init__(self, client: KafkaClient, addresses: Sequence[str]) -> None:
        self._client = client
        self._addresses = addresses
        self._topics: dict[str, UUID] = {}
        self._unconfirmed: list[str] = []
        self._groups: list[str] = []

    async def create_topics(self, request: Fields) -> Sequence[Message]:
        """Send a CreateTopics request and return its results. Raises NotOwned if one of the topics exists."""
        names = [topic["name"] for topic in request["topics"]]
        address, existing = await self._topic_ids(names, self._addresses)
        if existing:
            cause = f"The topic {next(iter(existing))} exists on that cluster."
            raise NotOwned(cause, "Use topic names in the scenario that the cluster does not have.", USAGE)
        self._unconfirmed = names
        try:
            # Never retried: TOPIC_ALREADY_EXISTS would not show whether the first attempt or another client created it.
            response = await self._client.request(address, ApiKey.CREATE_TOPICS, request, version=7, timeout_s=15.0)
        except NoResponse as error:
            remedy = f"The run may have created {', '.join(names)}. Check, delete them if so, and run it again."
            raise NoResponse(f"CreateTopics: {error.cause}", remedy) from error
        results: Sequence[Message] = response.topics
        self._topics = {topic.name: topic.topic_id for topic in results if topic.error_code == ErrorCode.NONE}
        self._unconfirmed = [topic.name for topic in results if topic.error_code == ErrorCode.REQUEST_TIMED_OUT]
        if appeared := [topic.name for topic in results if topic.error_code == ErrorCode.TOPIC_ALREADY_EXISTS]:
            cause = f"The topic {appeared[0]} exists on that cluster, but was not listed a moment ago."
            remedy = (
                "If the controller changed just then, this run may have created it. "
                f"Delete {', '.join(appeared)} if no other client did, or use other topic names."
            )
            raise NotOwned(cause, remedy, USAGE)
        return results

    async def wait_until_visible(self) -> None:
        """Wait until every broker knows the new topics. After that, an unknown topic is a deleted one."""
        for address in self._addresses:
            while True:
                _, topic_ids = await self._topic_ids(list(self._topics), [address])
                if topic_ids.keys() == self._topics.keys():
                    break
                await asyncio.sleep(_RETRY_S)

    async def claim_group(self, group: str) -> None:
        """Let the run use a group. Raises NotOwned if it has members or committed offsets."""
        error, is_used = await self._inspect_group(group)
        while error in _COORDINATOR_MOVING:
            await asyncio.sleep(_RETRY_S)
            error, is_used = await self._inspect_group(group)
        if error != ErrorCode.NONE:
            raise LabError(f"Cannot describe the group {group}: {error.name}.", "Check the user's ACLs for the group.")
        if is_used:
            cause = f"The group {group} has members or committed offsets on that cluster."
            raise NotOwned(cause, "Use a group name in the scenario that the cluster does not have.", USAGE)
        self._groups.append(group)

    async def verify(self, address: str | None = None) -> None:
        """Check that the topics still have their IDs, on one broker or on any. Raises NotOwned or NoResponse."""
        _, current = await self._topic_ids(list(self._topics), [address] if address else self._addresses)
        for name, topic_id in self._topics.items():
            if current.get(name) != topic_id:
                raise NotOwned(
                    f"Another client deleted or recreated the topic {name}, so the run was stopped.",
                    "Use topic names that nothing else on the cluster uses. A recreated topic is left in place.",
                )

    async def check_request(self, api: ApiKey, fields: Fields) -> None:
        """Raise NotOwned if a request would change something that the run did not create."""
        if _is_read_only(api, fields):
            return
        changed = _TOPICS_CHANGED[api](fields) if api in _TOPICS_CHANGED else [None]
        foreign = [f"the topic {name}" if name else "the cluster" for name in changed if name not in self._topics]
        if "group_id" in fields and fields["group_id"] not in self._groups:
            foreign.append(f"the group {fields['group_id']}")
        if foreign:
            cause = f"{api_name(api)} would change {foreign[0]}, which this run did not create."
            raise NotOwned(cause, "Remove the step, or run without --bootstrap-server.", USAGE)
        await self.verify()

    async def delete_topics(self) -> None:
        """Delete the run's topics by ID, which also removes their committed offsets. Logs what may be left."""
        reason = ""
        for address in self._addresses:
            if not self._topics:
                break
            topics = [{"name": None, "topic_id": topic_id} for topic_id in self._topics.values()]
            request = {"topics": topics, "timeout": timedelta(seconds=TIMEOUT_S)}
            try:
                response = await self._client.request(address, ApiKey.DELETE_TOPICS, request, version=6)
            except LabError as error:
                reason = error.cause
                continue
            for result in response.responses:
                if result.error_code in (ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_ID):
                    self._topics = {
                        name: topic_id for name, topic_id in self._topics.items() if topic_id != result.topic_id
                    }
                else:
                    reason = f"{result.error_code.name}."
        if self._topics:
            _log.warning("Could not delete %s: %s Delete them manually.", ", ".join(self._topics), reason)
        if self._unconfirmed:
            _log.warning("Did not delete %s: the cluster never confirmed their creation.", ", ".join(self._unconfirmed))

    async def _topic_ids(self, names: Sequence[str], addresses: Sequence[str]) -> tuple[str, dict[str, UUID]]:
        """Return the broker that responded, and the IDs of the topics that exist."""
        request = {"topics": [{"name": name} for name in names], "allow_auto_topic_creation": False}
        address, response = await self._client.request_any(addresses, ApiKey.METADATA, request, version=12)
        for topic in response.topics:
            if topic.topic_id is None and topic.error_code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                cause = f"Cannot describe the topic {topic.name}: {topic.error_code.name}."
                raise LabError(cause, "Check the topic's name and the user's ACLs.")
        return address, {topic.name: topic.topic_id for topic in response.topics if topic.topic_id is not None}

    async def _inspect_group(self, group: str) -> tuple[ErrorCode, bool]:
        key = {"key_type": 0, "coordinator_keys": [group]}
        _, located = await self._client.request_any(self._addresses, ApiKey.FIND_COORDINATOR, key, version=4)
        (coordinator,) = located.coordinators
        if coordinator.error_code != ErrorCode.NONE:
            return coordinator.error_code, True
        address = host_and_port(coordinator.host, coordinator.port)
        request = {"groups": [{"group_id": group, "topics": None}]}
        (offsets,) = (await self._client.request(address, ApiKey.OFFSET_FETCH, request, version=8)).groups
        listed = await self._client.request(address, ApiKey.LIST_GROUPS, {}, version=4)
        has_members = any(
            listing.group_id == group and listing.group_state not in ("Empty", "Dead") for listing in listed.groups
        )
        return offsets.error_code or listed.error_code, has_members or any(topic.partitions for topic in offsets.topics)


def _is_read_only(api: ApiKey, fields: Fields) -> bool:
    if api == ApiKey.METADATA:
        return not (fields.get("topics") and fields.get("allow_auto_topic_creation", True))
    return api in (ApiKey.FIND_COORDINATOR, ApiKey.OFFSET_FETCH) or api.name.startswith(("DESCRIBE_", "LIST_"))
