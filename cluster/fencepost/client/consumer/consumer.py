"""The consumer that applications call (Java: `KafkaConsumer`).

Each turn of `poll` advances the group's rebalance, looks up missing positions, returns buffered records, and sends
fetches. Between turns it sleeps until a response, a timer or new metadata wakes it.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from fencepost.base.config.types import reset_duration_ms
from fencepost.base.ids import TopicPartition
from fencepost.base.units import NEVER
from fencepost.client.consumer.background import CLOSE_TIMEOUT_MS, Background
from fencepost.client.consumer.classic_group import ClassicMembership
from fencepost.client.consumer.classic_member import Generation
from fencepost.client.consumer.config import ConsumerConfig
from fencepost.client.consumer.epoch_group import ConsumerMembership
from fencepost.client.consumer.fetch_session import FetchSessionHandler
from fencepost.client.consumer.fetcher import Fetcher
from fencepost.client.consumer.group import NO_CALLBACKS, GroupMetadata, Membership, Offsets, RebalanceCallbacks
from fencepost.client.consumer.positions import FetchPosition, Lookup, Phase, Positions, listed_offsets
from fencepost.client.consumer.records import ConsumerRecord
from fencepost.client.consumer.wire import by_topic, ms
from fencepost.client.errors import ClientError, IllegalState
from fencepost.client.metadata import BrokerEndpoint
from fencepost.client.security import UNSECURED, Security
from fencepost.client.timing import now_ms
from fencepost.protocol.wire import ApiKey, Message

_EARLIEST = -2
_LATEST = -1


class Consumer:
    """Create it in a running event loop, call `assign` or `subscribe`, and close it. Its calls raise ClientError."""

    def __init__(
        self, config: ConsumerConfig, bootstrap: Sequence[tuple[str, int]], security: Security = UNSECURED
    ) -> None:
        self._config = config
        self._loop = asyncio.get_running_loop()
        self._background = Background(config, bootstrap, security)
        self._network, self._metadata = self._background.network, self._background.metadata
        self._positions = Positions(self._metadata, config.auto_offset_reset, self._start_lookup)
        self._fetcher = Fetcher(config, self._network, self._positions)
        self._group = None if config.group_id is None else Membership(config, self._background, self._positions)
        self._topics: list[str] = []
        self._is_subscribed = False

    def assign(self, partitions: Iterable[TopicPartition]) -> None:
        """Read these partitions, without joining a group."""
        if self._is_subscribed:
            raise IllegalState("the group assigns the partitions of a consumer that has subscribed")
        self._positions.assign(partitions)
        self._topics = sorted({partition.topic for partition in self._positions.states})
        self._metadata.set_topics(self._topics)

    def subscribe(self, topics: Iterable[str], callbacks: RebalanceCallbacks = NO_CALLBACKS) -> None:
        """Join the group at the next `poll`."""
        self._require_group()
        if self._topics:
            raise IllegalState("the consumer already has a subscription or an assignment")
        self._topics, self._is_subscribed = sorted(topics), True
        self._metadata.set_topics(self._topics)
        kind = ClassicMembership if self._config.group_protocol.lower() == "classic" else ConsumerMembership
        self._group = kind(self._config, self._background, self._positions, callbacks, self._topics)

    def assignment(self) -> list[TopicPartition]:
        """Return the partitions assigned to this consumer."""
        return list(self._positions.states)

    def generation(self) -> Generation:
        """Return the member's ID, and its generation or epoch."""
        return self._require_group().generation

    def group_metadata(self) -> GroupMetadata:
        """Return the member's identity, for a commit in a transaction."""
        generation, config = self._require_group().last_generation, self._config
        assert config.group_id is not None
        return GroupMetadata(config.group_id, *generation, config.group_instance_id)

    @property
    def is_stable(self) -> bool:
        """Whether the consumer has its assignment, and knows of no rebalance."""
        return self._group is None or self._group.is_stable

    async def poll(self, timeout_ms: int) -> list[ConsumerRecord]:
        """Return the next records, or none after the timeout. Each partition's records are in order."""
        if not self._topics:
            raise IllegalState("the consumer has no subscription and no assignment")
        deadline_ms, background, group = now_ms(self._loop) + timeout_ms, self._background, self._group
        background.begin_poll()
        try:
            while True:
                background.raise_error()
                self._metadata.raise_errors(self._topics)
                if group is not None:
                    await group.on_poll(deadline_ms)
                self._positions.start_lookups()
                records = []
                if self._fetcher.buffer:
                    records = self._fetcher.collect()
                    self._positions.start_lookups()  # for the positions that were out of range
                now = now_ms(self._loop)
                retry_ms = self._fetcher.send_fetches(now)
                if records or now >= deadline_ms:
                    return records
                await background.changed.wait(min(deadline_ms, retry_ms, group.next_auto_commit_ms if group else NEVER))
        finally:
            if self._is_subscribed:  # only a member can be late
                background.end_poll()

    def suspend_work(self) -> None:
        """Take part in the group, but fetch and commit nothing. This sets up a run, and is not a call of Java's."""
        self._positions.is_suspended = True

    def resume_work(self) -> None:
        """Fetch and commit from the next `poll` on."""
        self._positions.is_suspended = False

    def seek(self, partition: TopicPartition, offset: int) -> None:
        """Seek to an offset."""
        self._positions.seek(partition, FetchPosition(offset))

    def seek_to_beginning(self, partitions: Iterable[TopicPartition]) -> None:
        """Seek to the log start offsets."""
        for partition in partitions:
            self._positions.reset(partition, "earliest")

    async def position(self, partition: TopicPartition, timeout_ms: int | None = None) -> int:
        """Return the offset of the next record that `poll` returns."""
        state = self._positions[partition]
        if not state.has_valid_position:
            async with self._background.time_limit("position", timeout_ms):
                while not state.has_valid_position:
                    self._background.raise_error()
                    self._positions.start_lookups()
                    await self._background.changed.wait()
        return state.position.offset

    def uncommitted(self) -> Offsets:
        """Return the positions that have moved since their last commit. Idle partitions are not among them."""
        return {} if self._positions.is_suspended else dict(self._positions.uncommitted)

    async def commit(self, offsets: Offsets | None = None, timeout_ms: int | None = None) -> None:
        """Commit offsets, by default all positions, and wait for the result (Java: `commitSync`)."""
        async with self._background.time_limit("commit", timeout_ms):
            await self._require_group().commit(self._positions.consumed() if offsets is None else offsets)

    async def committed(self, partitions: Collection[TopicPartition], timeout_ms: int | None = None) -> Offsets:
        """Return the group's offsets for those partitions that have one."""
        group = self._require_group()
        async with self._background.time_limit("committed", timeout_ms):
            return await group.with_retries(partial(group.fetch_offsets, partitions))

    async def end_offsets(
        self, partitions: Collection[TopicPartition], timeout_ms: int | None = None
    ) -> dict[TopicPartition, int]:
        """Return the high watermarks, or with read_committed the last stable offsets."""
        metadata, topics = self._metadata, sorted({partition.topic for partition in partitions})
        offsets: dict[TopicPartition, int] = {}

        async def list_at(leader: BrokerEndpoint, led: list[TopicPartition]) -> None:
            try:
                response = await self._list_offsets(leader, dict.fromkeys(led, _LATEST))
                offsets.update((partition, position.offset) for partition, position in listed_offsets(response))
            except ClientError as error:
                if not error.is_retriable:
                    raise

        metadata.add_topics(topics)
        async with self._background.time_limit("the offset lookup", timeout_ms):
            while True:
                metadata.raise_errors(topics)
                by_leader: dict[BrokerEndpoint, list[TopicPartition]] = {}
                for partition in partitions:
                    if partition not in offsets and (leader := metadata.leader(partition)) is not None:
                        by_leader.setdefault(leader, []).append(partition)
                await asyncio.gather(*(list_at(leader, led) for leader, led in by_leader.items()))
                if all(partition in offsets for partition in partitions):
                    return offsets
                await self._background.refresh_metadata()

    async def partitions_for(self, topic: str, timeout_ms: int | None = None) -> list[TopicPartition]:
        """Wait until a topic exists, and return its partitions."""
        self._metadata.add_topics([topic])
        async with self._background.time_limit("partitions_for", timeout_ms):
            while topic not in self._metadata.partition_counts:
                self._metadata.raise_errors([topic])
                await self._background.changed.wait()
        return [TopicPartition(topic, number) for number in range(self._metadata.partition_counts[topic])]

    async def close(self, timeout_ms: int = CLOSE_TIMEOUT_MS) -> None:
        """Auto-commit, leave the group and end the fetch sessions, as far as the timeout allows."""
        timeout_ms = min(timeout_ms, self._config.request_timeout_ms)
        deadline_ms = now_ms() + timeout_ms
        try:
            with suppress(ClientError):
                if self._group is not None:
                    await self._group.commit_before_release(timeout_ms)
                async with self._background.time_limit("close", deadline_ms - now_ms()):
                    if self._group is not None:
                        await self._group.leave()
                    await asyncio.gather(*map(self._close_session, self._fetcher.sessions.values()))
        finally:
            self._background.close()

    def _require_group(self) -> Membership:
        if self._group is None:
            raise IllegalState("the consumer has no group.id")
        return self._group

    async def _close_session(self, session: FetchSessionHandler) -> None:
        if session.is_open and not self._network.is_unavailable(session.node):
            with suppress(ClientError):  # the broker evicts it eventually
                await self._network.request(session.node, ApiKey.FETCH, session.build_close_request())

    def _start_lookup(self, lookup: Lookup) -> None:
        self._background.spawn(self._look_up(lookup))

    async def _look_up(self, lookup: Lookup) -> None:
        positions, group = self._positions, self._group
        try:
            if lookup.leader is None:
                committed = await group.with_retries(lambda: group.fetch_offsets(lookup.unresolved())) if group else {}
                positions.on_committed_offsets(lookup, committed)
            elif lookup.phase is Phase.AWAIT_RESET:
                timestamps = {key: _timestamp(state.reset_strategy) for key, state in lookup.partitions.items()}
                positions.on_listed_offsets(lookup, await self._list_offsets(lookup.leader, timestamps))
            else:
                response = await self._network.request(
                    lookup.leader, ApiKey.OFFSET_FOR_LEADER_EPOCH, lookup.validation_request()
                )
                positions.on_epoch_ends(lookup, response)
        except ClientError as error:
            if not error.is_retriable and lookup.unresolved():
                self._background.report(error)
        if lookup.unresolved():
            self._background.changed.notify()
            self._metadata.request_update()
            await asyncio.sleep(self._config.retry_backoff_ms / 1000)
            positions.end_lookup(lookup)

    async def _list_offsets(self, leader: BrokerEndpoint, timestamps: Mapping[TopicPartition, int]) -> Message:
        epoch_of = self._metadata.leader_epoch
        entries = (
            (key.topic, {"partition_index": key.partition, "current_leader_epoch": epoch_of(key), "timestamp": at})
            for key, at in timestamps.items()
        )
        request = {
            "replica_id": -1,
            "isolation_level": int(self._config.reads_committed),
            "topics": by_topic(entries, "name"),
            "timeout": ms(self._config.request_timeout_ms),
        }
        return await self._network.request(leader, ApiKey.LIST_OFFSETS, request)


def _timestamp(strategy: str) -> int:
    """Return the timestamp with which ListOffsets finds the offset for a value of `auto.offset.reset`."""
    age_ms = reset_duration_ms(strategy)
    if age_ms is not None:
        return int(time.time() * 1000) - age_ms
    return _EARLIEST if strategy == "earliest" else _LATEST
