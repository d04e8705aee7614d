"""A member of a share group (KIP-932; Java: `KafkaShareConsumer`).

Members share partitions, and have no positions. With `share.acknowledgement.mode=implicit`, the next `poll` or `commit`
accepts the records of the last `poll`. With `explicit`, the application acknowledges each record first.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress

from msgspec.structs import replace

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.consumer.background import CLOSE_TIMEOUT_MS, Background, Coordinator
from fencepost.client.consumer.config import ShareConsumerConfig
from fencepost.client.consumer.epoch_group import Heartbeats
from fencepost.client.consumer.epoch_member import EpochMember, EpochMemberState
from fencepost.client.consumer.fetcher import handle_fetch_error
from fencepost.client.consumer.records import ConsumerRecord, RecordReader
from fencepost.client.consumer.share_session import (
    AcknowledgementCallback,
    Acknowledgements,
    AcknowledgeType,
    SharePartitionId,
    ShareSessionHandler,
)
from fencepost.client.consumer.wire import by_topic
from fencepost.client.errors import LEADER_MOVED, BrokerError, ClientError, IllegalState
from fencepost.client.security import UNSECURED, Security
from fencepost.client.timing import now_ms
from fencepost.protocol.wire import ApiKey, Fields, Message

_RecordId = tuple[str, int, int]  # topic, partition and offset

_GROUP_RESOURCE = 32


class ShareConsumer:
    """Create it in a running event loop, and close it. Its calls raise ClientError."""

    def __init__(
        self,
        config: ShareConsumerConfig,
        topics: Iterable[str],
        bootstrap: Sequence[tuple[str, int]],
        security: Security = UNSECURED,
        on_acknowledged: AcknowledgementCallback = lambda partition, acknowledgements, code: None,
    ) -> None:
        if config.group_id is None:
            raise IllegalState("a share consumer needs a group.id")
        self._config = config
        self._topics = sorted(topics)
        self._on_acknowledged = on_acknowledged
        self._background = background = Background(config, bootstrap, security)
        self._network, self._metadata = background.network, background.metadata
        self._metadata.set_topics(self._topics)
        self._coordinator = Coordinator(background, config.group_id)
        self._member = EpochMember(config, self._topics, self._network.rng, self._network.phases)
        self._heartbeats = Heartbeats(ApiKey.SHARE_GROUP_HEARTBEAT, self._member, background, self._coordinator)
        self._assignment: list[SharePartitionId] = []
        self._routed_version = -1
        self._sessions: dict[int, ShareSessionHandler] = {}
        self._buffer: deque[tuple[ShareSessionHandler, SharePartitionId, Message]] = deque()
        self._in_flight: dict[_RecordId, tuple[ShareSessionHandler, SharePartitionId]] = {}
        self._decisions: dict[_RecordId, AcknowledgeType] = {}
        self._errors: dict[TopicPartition, ErrorCode] = {}
        self._wants_records = False
        self._sender = background.spawn(self._run())

    def assignment(self) -> list[TopicPartition]:
        """Return the partitions assigned to this consumer. Other members may read them too."""
        return [partition.name for partition in self._assignment]

    @property
    def is_stable(self) -> bool:
        """Whether the consumer has its assignment."""
        return self._member.state is EpochMemberState.STABLE

    async def poll(self, timeout_ms: int) -> list[ConsumerRecord]:
        """Return the next records, or none after the timeout. Whole batches can exceed `max.poll.records`."""
        self._accept_implicitly()
        if len(self._decisions) < len(self._in_flight):
            raise IllegalState("acknowledge all records before the next poll")
        self._queue_decisions()
        deadline_ms, background = now_ms() + timeout_ms, self._background
        background.begin_poll()
        try:
            if self._member.state is EpochMemberState.STALE:
                self._member.rejoin()
                self._heartbeats.rescheduled.notify()
            while True:
                background.raise_error()
                self._coordinator.raise_error()
                self._metadata.raise_errors(self._topics)
                if records := self._collect():
                    self._start_commit()
                    return records
                if not self._wants_records:  # nothing is prefetched, because locks expire
                    self._wants_records = True
                    background.changed.notify()
                if now_ms() >= deadline_ms:
                    return []
                await background.changed.wait(deadline_ms)
        finally:
            background.end_poll()

    def acknowledge(self, record: ConsumerRecord, kind: AcknowledgeType = AcknowledgeType.ACCEPT) -> None:
        """Accept, release or reject a record of the last `poll`. The next `poll` or `commit` sends the decision.

        Until then, another call replaces it (Java: `ShareInFlightBatch`).
        """
        key = record.topic, record.partition, record.offset
        if key not in self._in_flight or self._config.share_acknowledgement_mode != "explicit":
            raise IllegalState("only a record of the last poll can be acknowledged, and only in explicit mode")
        self._decisions[key] = kind

    async def commit(self) -> dict[TopicPartition, ErrorCode]:
        """Send the acknowledgements, and return the errors of the partitions where they failed."""
        self._accept_implicitly()
        self._queue_decisions()
        self._errors, sessions = {}, self._sessions.values()
        self._start_commit()
        await self._background.changed.wait_for(lambda: not any(session.is_committing for session in sessions))
        return self._errors

    async def start_offsets(self, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, tuple[int, int]]:
        """Return the offset below which the group has finished, and its lag (Java: `listShareGroupOffsets`).

        Either is -1 if it is unknown. The offset is unknown until the group's first acknowledgement.
        """
        request = {"groups": [{"group_id": self._config.group_id, "topics": by_topic(partitions, "topic_name")}]}
        await self._coordinator.wait()
        (group,) = (await self._coordinator.request(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, request)).groups
        if group.error_code:
            raise BrokerError(group.error_code, group.error_message)
        return {
            TopicPartition(topic.topic_name, entry.partition_index): (entry.start_offset, getattr(entry, "lag", -1))
            for topic in group.topics
            for entry in topic.partitions
            if not entry.error_code
        }

    async def offset_reset(self) -> str:
        """Return the group's `share.auto.offset.reset` (Java: `describeConfigs`)."""
        resource = {"resource_type": _GROUP_RESOURCE, "resource_name": self._config.group_id}
        request = {"resources": [{**resource, "configuration_keys": ["share.auto.offset.reset"]}]}
        await self._coordinator.wait()
        (result,) = (await self._coordinator.request(ApiKey.DESCRIBE_CONFIGS, request)).results
        if result.error_code:
            raise BrokerError(result.error_code, result.error_message)
        return str(result.configs[0].value)

    async def close(self, timeout_ms: int = CLOSE_TIMEOUT_MS) -> None:
        """Send the acknowledgements, release all other records, and leave the group."""
        self._sender.cancel()
        self._queue_decisions()
        try:
            with suppress(ClientError):
                async with self._background.time_limit("close", min(timeout_ms, self._config.request_timeout_ms)):
                    await asyncio.gather(*map(self._close_session, self._sessions.values()))
                    await self._heartbeats.stop()
        finally:
            self._background.close()

    def _accept_implicitly(self) -> None:
        if self._config.share_acknowledgement_mode == "implicit":
            self._decisions = dict.fromkeys(self._in_flight, AcknowledgeType.ACCEPT)

    def _queue_decisions(self) -> None:
        """Hand the decisions to the sessions, which may send them at any time."""
        for key, kind in self._decisions.items():
            session, partition = self._in_flight.pop(key)
            session.unsent.setdefault(partition, {})[key[2]] = kind
        self._decisions = {}

    def _start_commit(self) -> None:
        for session in self._sessions.values():
            if session.unsent:
                session.commit_deadline_ms = now_ms() + self._config.default_api_timeout_ms
                self._background.changed.notify()

    def _collect(self) -> list[ConsumerRecord]:
        records: list[ConsumerRecord] = []
        while self._buffer and len(records) < self._config.max_poll_records:
            session, partition, data = self._buffer.popleft()
            try:
                if data.error_code:
                    handle_fetch_error(partition.name, data.error_code, self._metadata)
                else:
                    records += self._read(session, partition, data)
            except ClientError as error:
                self._background.report(error)
        if not records:
            self._background.raise_error()
        return records

    def _read(self, session: ShareSessionHandler, partition: SharePartitionId, data: Message) -> list[ConsumerRecord]:
        """A response has whole batches, of which only some offsets may be acquired."""
        counts = {
            offset: acquired.delivery_count
            for acquired in data.acquired_records
            for offset in range(acquired.first_offset, acquired.last_offset + 1)
        }
        reader = RecordReader(partition.name, data.records or b"", min(counts), check_crcs=self._config.check_crcs)
        records = [
            replace(record, delivery_count=counts.pop(record.offset)) for record in reader if record.offset in counts
        ]
        self._in_flight |= {(*partition.name, record.offset): (session, partition) for record in records}
        if counts:
            session.unsent.setdefault(partition, {}).update(dict.fromkeys(counts, AcknowledgeType.GAP))
        return records

    async def _run(self) -> None:
        """Follow the assignment and the leaders, and send each session's next request."""
        while True:
            self._reconcile()
            if self._routed_version != self._metadata.version:
                self._route()
            await self._background.changed.wait(min(map(self._send, self._sessions.values()), default=NEVER))

    def _reconcile(self) -> None:
        """Take a new assignment at once. Locks, not ownership, keep two members from processing one record."""
        member = self._member
        if member.state is EpochMemberState.RECONCILING and member.target is not None:
            if (names := self._heartbeats.resolve(member.target)) is not None:
                self._assign([SharePartitionId(name, ids[0]) for name, ids in zip(names, member.target, strict=True)])
                member.on_reconciled(member.target)
                self._heartbeats.rescheduled.notify()
        elif not member.is_in_group:
            if self._assignment:
                self._assign([])
            if member.state is EpochMemberState.FENCED:
                member.rejoin()
                self._heartbeats.rescheduled.notify()

    def _assign(self, partitions: list[SharePartitionId]) -> None:
        self._assignment, self._routed_version = partitions, -1

    def _route(self) -> None:
        self._routed_version = self._metadata.version
        for session in self._sessions.values():
            session.wanted = {}
        for partition in self._assignment:
            if (leader := self._metadata.leader(partition.name)) is None:
                self._metadata.request_update()
                continue
            if leader.id not in self._sessions:
                self._sessions[leader.id] = ShareSessionHandler(
                    self._config, self._member.member_id, leader, self._report
                )
            self._sessions[leader.id].node = leader
            self._sessions[leader.id].wanted[partition] = None

    def _send(self, session: ShareSessionHandler) -> int:
        """Send a request if one is due. Return the time at which a delayed one is due."""
        if session.is_in_flight:
            return NEVER
        for partition in list(session.unsent):
            leader = self._metadata.leader(partition.name)
            if leader is not None and leader.id != session.node.id:  # the locks ended with the old leader
                session.fail_unsent(ErrorCode.NOT_LEADER_OR_FOLLOWER, partition)
        if session.commit_deadline_ms is not None and not session.is_open:
            session.fail_unsent(ErrorCode.SHARE_SESSION_NOT_FOUND)
        if not session.unsent:
            session.commit_deadline_ms = None
        is_commit = session.commit_deadline_ms is not None
        if not is_commit and not (self._wants_records and (session.wanted or session.unsent)):
            return NEVER
        if now_ms() < session.backoff.until_ms:
            return session.backoff.until_ms
        api = ApiKey.SHARE_ACKNOWLEDGE if is_commit else ApiKey.SHARE_FETCH
        request = session.acknowledge_request() if is_commit else session.fetch_request()
        self._background.spawn(self._exchange(session, api, request))
        return NEVER

    async def _exchange(self, session: ShareSessionHandler, api: ApiKey, request: Fields) -> None:
        try:
            response = await self._network.request(session.node, api, request)
        except ClientError as error:
            session.on_failure(error.code)
            if not error.is_retriable:
                raise
            return
        for partition, data in session.on_response(api, response, now_ms()):
            if data.error_code in LEADER_MOVED:
                self._metadata.apply_leader_hint(partition.name, data.current_leader, response.node_endpoints)
            if api is ApiKey.SHARE_FETCH and (data.error_code or data.acquired_records):
                self._buffer.append((session, partition, data))
                self._wants_records &= not data.acquired_records

    def _report(self, partition: TopicPartition, acknowledgements: Acknowledgements, code: ErrorCode) -> None:
        if code:
            self._errors[partition] = code
        self._on_acknowledged(partition, acknowledgements, code)
        self._background.changed.notify()

    async def _close_session(self, session: ShareSessionHandler) -> None:
        await self._background.changed.wait_for(lambda: not session.is_in_flight)
        if session.is_open:
            await self._exchange(session, ApiKey.SHARE_ACKNOWLEDGE, session.acknowledge_request(is_final=True))
        session.fail_unsent(ErrorCode.SHARE_SESSION_NOT_FOUND)
