"""A member of a KIP-848 group or a share group (Java: `AbstractMembershipManager`).

The coordinator computes the assignment, and heartbeats carry it. There is no barrier: each member has its own epoch,
and moves to its target at its own pace.

    JOINING        Heartbeats have epoch 0, until a response has a target.
    RECONCILING    The target differs from what the member owns. It has yet to revoke and assign partitions.
    ACKNOWLEDGING  The member owns its target, and reports that at once. Only then can others get what it revoked.
    STABLE         The coordinator knows what the member owns.
    FENCED         The coordinator rejected the member's epoch or ID. It drops its partitions, and joins again.
    STALE          The member left because the application did not poll in time. It joins again at the next `poll`.
    FATAL          The member cannot continue.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from random import Random
from typing import Any
from uuid import UUID

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import TopicId, TopicPartition, id_text
from fencepost.base.timer_phases import NEW_PROCESS, TimerPhases
from fencepost.base.units import NEVER
from fencepost.client.consumer.config import ConsumerConfig, FetchConfig
from fencepost.client.consumer.wire import by_topic, ms
from fencepost.client.errors import COORDINATOR_MOVED, BrokerError
from fencepost.protocol.wire import Fields, Message

Partitions = tuple[tuple[TopicId, int], ...]

_JOIN_EPOCH = 0
_LEAVE_EPOCH = -1
_STATIC_LEAVE_EPOCH = -2


class EpochMemberState(Enum):
    """The member's state, as in Java's `MemberState`."""

    JOINING = auto()
    RECONCILING = auto()
    ACKNOWLEDGING = auto()
    STABLE = auto()
    FENCED = auto()
    STALE = auto()
    FATAL = auto()


class EpochMember:
    """Builds the member's heartbeats, and applies the responses. Its ID lasts as long as the process (KIP-1082)."""

    def __init__(
        self, config: FetchConfig, topics: Sequence[str], rng: Random, phases: TimerPhases = NEW_PROCESS
    ) -> None:
        self.member_id = id_text(UUID(int=rng.getrandbits(128), version=4))
        self.state = EpochMemberState.JOINING
        self.epoch = _JOIN_EPOCH
        self.last_epoch = -1
        """The latest epoch that the coordinator gave it."""
        self.target: Partitions | None = None
        self.owned: Partitions | None = None
        self._config = config
        self._topics = topics
        self._rng = rng
        self._phases = phases
        self._topic_names: dict[TopicId, str] = {}
        self._sent: Fields = {}
        self._is_in_flight = False
        self._stated_interval_ms = self._interval_ms = self._sent_ms = self._retry_ms = self._failures = 0

    @property
    def is_in_group(self) -> bool:
        """Whether the member sends heartbeats."""
        return self.state not in (EpochMemberState.FENCED, EpochMemberState.STALE, EpochMemberState.FATAL)

    def next_heartbeat_ms(self) -> int:
        """Return the time at which a heartbeat is due."""
        if self._is_in_flight or not self.is_in_group:
            return NEVER
        if self.state is EpochMemberState.ACKNOWLEDGING or self._failures or not self._sent:
            return self._retry_ms
        return self._sent_ms + self._interval_ms

    def heartbeat_timeout(self) -> dict[str, Any]:
        """Return the options of a heartbeat that does not have the usual timeout."""
        is_shorter = 0 < self._stated_interval_ms < self._config.request_timeout_ms
        if not (is_shorter and self._config.rules.heartbeat_expires_with_interval):
            return {}
        limit = f"group.consumer.heartbeat.interval.ms={self._stated_interval_ms}"
        return {"timeout_ms": self._stated_interval_ms, "limit": limit}

    def heartbeat_request(self, now_ms: int) -> Fields:
        """Return a heartbeat. It omits the fields that the coordinator already has."""
        self._is_in_flight, self._sent_ms = True, now_ms
        if self.state is EpochMemberState.ACKNOWLEDGING:
            self.state = EpochMemberState.STABLE if self.owned == self.target else EpochMemberState.RECONCILING
        fields, last_sent = self._description(), {} if self.state is EpochMemberState.JOINING else self._sent
        self._sent = fields
        return {**self._identity(), **{name: value for name, value in fields.items() if last_sent.get(name) != value}}

    def on_response(self, response: Message, now_ms: int) -> None:
        """Apply the response to a heartbeat. Raises BrokerError for an error that the application must see."""
        code = response.error_code
        if code:
            self.on_failure(now_ms)
        self._is_in_flight = False
        if not self.is_in_group:
            return
        if code in (ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.UNKNOWN_MEMBER_ID):
            self.state, self.epoch, self._retry_ms = EpochMemberState.FENCED, _JOIN_EPOCH, 0
        elif code is ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            raise BrokerError(code, response.error_message)
        elif code and code not in (*COORDINATOR_MOVED, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS):
            self.state = EpochMemberState.FATAL
            raise BrokerError(code, response.error_message)
        elif not code:
            self.epoch, self._interval_ms = response.member_epoch, response.heartbeat_interval // ms(1)
            self._stated_interval_ms = self._interval_ms
            self.last_epoch = self.epoch if self.epoch > 0 else self.last_epoch
            self._failures = self._retry_ms = 0
            if response.assignment is not None:
                topics = response.assignment.topic_partitions
                self._on_target(tuple(sorted((one.topic_id, number) for one in topics for number in one.partitions)))
            if self.state is EpochMemberState.STABLE and self.owned:  # joining takes as long as in Kafka
                self._interval_ms = self._phases.delay_ms("heartbeat", self._interval_ms)

    def _on_target(self, target: Partitions) -> None:
        """Reconcile every new target, as Java does (`LocalAssignment.localEpoch`).

        One that the member already owns may take back partitions that it never acquired. The coordinator waits for
        their revocation.
        """
        is_new, self.target = target != self.target, target
        if is_new or target != self.owned:
            self.state = EpochMemberState.RECONCILING
        elif self.state is EpochMemberState.RECONCILING:
            self.state = EpochMemberState.STABLE

    def on_failure(self, now_ms: int, *, is_fatal: bool = False) -> None:
        """Back off. The coordinator may have missed the heartbeat, so the next one has all fields."""
        self._is_in_flight, self._sent = False, {}
        self._retry_ms = now_ms + self._config.retry_backoff(self._failures, self._rng)
        self._failures += 1
        if is_fatal:
            self.state = EpochMemberState.FATAL

    def resolve(self, partitions: Partitions, topic_ids: Mapping[str, TopicId]) -> list[TopicPartition] | None:
        """Return partitions by name, or None if the metadata lacks one of their topics."""
        names = self._topic_names
        names |= {topic_id: name for name, topic_id in topic_ids.items()}
        if any(topic_id not in names for topic_id, _ in partitions):
            return None
        return [TopicPartition(names[topic_id], number) for topic_id, number in partitions]

    def on_reconciled(self, partitions: Partitions) -> None:
        """Note that the application owns a target, which may no longer be the latest."""
        self.state, self.owned = EpochMemberState.ACKNOWLEDGING, partitions
        # The acknowledgement names the partitions even if they are unchanged.
        self._sent = {name: value for name, value in self._sent.items() if name != "topic_partitions"}

    def rejoin(self) -> None:
        """Join again, once the application has dropped all partitions."""
        self.state, self.epoch, self.target, self.owned, self._sent = (
            EpochMemberState.JOINING,
            _JOIN_EPOCH,
            None,
            None,
            {},
        )

    def leave(self) -> Fields:
        """Return the last heartbeat. The coordinator keeps a static member's partitions until its session ends."""
        self.state = EpochMemberState.STALE
        self.epoch = _STATIC_LEAVE_EPOCH if self._identity().get("instance_id") else _LEAVE_EPOCH
        return self._identity()

    def _identity(self) -> Fields:
        config = self._config
        identity = {"group_id": config.group_id, "member_id": self.member_id, "member_epoch": self.epoch}
        return {**identity, "instance_id": config.group_instance_id} if isinstance(config, ConsumerConfig) else identity

    def _description(self) -> Fields:
        config = self._config
        fields = {"rack_id": config.client_rack or None, "subscribed_topic_names": self._topics}
        if not isinstance(config, ConsumerConfig):
            return fields
        return {
            **fields,
            "rebalance_timeout": ms(config.max_poll_interval_ms),
            "server_assignor": config.group_remote_assignor,
            "topic_partitions": by_topic(self.owned or (), "topic_id"),
        }
