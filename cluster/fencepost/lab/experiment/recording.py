"""What the supervisor remembers of recent experiments. It has no secrets, and nothing from within a record.

Times are seconds since 1970.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf
from operator import attrgetter
from typing import Any, TypeVar

from fencepost.analysis.outages.observed_waits import ObservedWaits

_Value = TypeVar("_Value")

AFTERMATH_S = 60.0
"""An experiment ends when no fault has been active for this long."""

PAUSE_MAX_S = 300.0
"""A scenario shortens longer pauses between steps. By then, Kafka's default timeouts have expired."""

RETENTION_S = 3600.0
"""How much is remembered of the time before the latest fault or heal, and before the present."""

_LEAD_IN_S = 30.0
"""A scenario needs less than this of the time before its first step."""


@dataclass(frozen=True, slots=True)
class TopicLayout:
    """A topic's configs, the replicas and the leader of each partition, and the offsets that it holds."""

    configs: dict[str, str]
    replicas: list[list[str]]
    leaders: list[str | None]
    records: int


@dataclass(frozen=True, slots=True)
class ClusterLayout:
    """The cluster just before a step, or when it is saved. `configs` are the static ones and dynamic defaults."""

    at_s: float
    topics: dict[str, TopicLayout]
    configs: dict[str, str]
    active_controller: str | None
    features: dict[str, int] = field(default_factory=dict)
    """The feature levels that the metadata has records of."""
    last_change_s: float = inf
    """The time of the latest recorded change that it includes. The trace lags, so one before `at_s` may be missing."""


@dataclass(slots=True)
class ObservedWriter:
    """The producers that wrote to a topic with one client ID and the same settings."""

    client: str
    topic: str
    acks: int
    is_idempotent: bool
    first_s: float
    last_s: float
    """When the last of its batches arrived, or was last known to be waiting."""
    is_transactional: bool = False
    partitions: set[int] = field(default_factory=set)
    record_bytes: int = 0
    was_connected: bool = False
    """Whether it had written already when observing began."""
    sent: dict[int, tuple[float, int]] = field(default_factory=dict)
    """By second: when its first record arrived, and how many did."""
    waits: ObservedWaits = field(default_factory=ObservedWaits)
    blocked_s: float | None = None
    """When it was last served, if its partition has been in trouble from then until `last_s`."""
    has_left: bool = False
    """Whether it disconnected after its last batch, before any trouble."""
    software: str = ""
    """The name and version of the library that it announced, if any."""


@dataclass(slots=True)
class ObservedReader:
    """A consumer of one topic. `protocol` is classic, consumer or share if it has a group."""

    client: str
    topic: str
    group: str
    protocol: str
    first_s: float
    last_s: float
    is_read_committed: bool = False
    software: str = ""
    """The name and version of the library that it announced, if any."""


@dataclass(slots=True)
class GroupRestart:
    """A group that had been reading got partitions again, after a time without any."""

    group: str
    at_s: float
    longest_wait_s: float = 0.0
    """Of the records that were appended before that. `read_waits_s` has only the part of their waits after it."""


@dataclass(slots=True)
class ObservedOperation:
    """A change of a topic, its records or a group's offsets in it, as the verb and the arguments of a step.

    No step has the verbs `delete-offsets` and `reset-share-group`.
    """

    at_s: float
    topic: str
    verb: str
    arguments: dict[str, Any]


@dataclass(slots=True)
class ExperimentRecording:
    """The lists are in order of time."""

    now_s: float = 0.0
    layouts: list[ClusterLayout] = field(default_factory=list)
    config_changes: list[tuple[float, str, dict[str, str | None]]] = field(default_factory=list)
    """When which configs of a topic changed, by whatever tool."""
    operations: list[ObservedOperation] = field(default_factory=list)
    samples: list[tuple[float, list[dict[str, Any]]]] = field(default_factory=list)
    """The rows of the sample clients after each change."""
    writers: list[ObservedWriter] = field(default_factory=list)
    readers: list[ObservedReader] = field(default_factory=list)
    read_waits_s: dict[int, float] = field(default_factory=dict)
    """By second: the longest time for which a record had waited in the log to be fetched."""
    restarts: list[GroupRestart] = field(default_factory=list)
    unfetched: list[tuple[float, float]] = field(default_factory=list)
    """From when until the last observation a record has been waiting to be fetched."""
    losses: list[tuple[float, int]] = field(default_factory=list)
    """When how many records were lost."""
    duplicates: dict[int, int] = field(default_factory=dict)
    """By second: how many records a producer's retries appended again, at least."""
    incomplete_s: float = 0.0
    """The last time at which harm could have gone unseen, because events were missing or an election was due."""
    leader_silenced_s: float = 0.0
    """When a leader last died or was paused. The trace may lack its last acknowledgements."""

    @property
    def changes(self) -> list[ObservedOperation]:
        """The operations and the config changes, in order of time."""
        configs = [
            ObservedOperation(at_s, topic, "config", {"topic": topic, "set": changed})
            for at_s, topic, changed in self.config_changes
        ]
        return sorted((*self.operations, *configs), key=attrgetter("at_s"))

    def release(self, changed_s: float) -> None:
        """Release old observations. `changed_s` is the time of the latest fault or heal."""

        def is_kept(first_s: float, last_s: float) -> bool:
            return _is_of_experiment(first_s, last_s, changed_s) or last_s >= self.now_s - RETENTION_S

        def kept(by_second: dict[int, _Value]) -> dict[int, _Value]:
            return {second: value for second, value in by_second.items() if is_kept(second, second)}

        self.writers = [writer for writer in self.writers if is_kept(writer.first_s, writer.last_s)]
        self.readers = [reader for reader in self.readers if is_kept(reader.first_s, reader.last_s)]
        self.losses = [(at_s, records) for at_s, records in self.losses if is_kept(at_s, at_s)]
        self._release_changes(is_kept)
        self.read_waits_s = kept(self.read_waits_s)
        self.duplicates = kept(self.duplicates)
        for writer in self.writers:
            writer.sent = kept(writer.sent)
            writer.waits.release(is_kept)

    def release_between_experiments(self, changed_s: float, now_s: float, is_known: Callable[[str], bool]) -> None:
        """Release changes of topics, and the clients of topics that are no longer known, without waiting for an hour.

        Call it only after `RETENTION_S` without a fault. Until then, one scenario can span that fault and the next.
        """

        def is_kept(first_s: float, last_s: float) -> bool:
            return _is_of_experiment(first_s, last_s, changed_s) or last_s >= now_s - _LEAD_IN_S

        def is_client_kept(client: ObservedWriter | ObservedReader) -> bool:
            return is_known(client.topic) or is_kept(client.first_s, client.last_s)

        self.writers = list(filter(is_client_kept, self.writers))
        self.readers = list(filter(is_client_kept, self.readers))
        self._release_changes(is_kept)

    def _release_changes(self, is_kept: Callable[[float, float], bool]) -> None:
        self.config_changes = [change for change in self.config_changes if is_kept(change[0], change[0])]
        self.restarts = [restart for restart in self.restarts if is_kept(restart.at_s, restart.at_s)]
        self.operations = [operation for operation in self.operations if is_kept(operation.at_s, operation.at_s)]


def _is_of_experiment(first_s: float, last_s: float, changed_s: float) -> bool:
    return first_s <= changed_s + PAUSE_MAX_S and last_s >= changed_s - RETENTION_S
