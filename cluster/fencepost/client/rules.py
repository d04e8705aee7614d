"""The decisions in which client libraries differ. Numbers are configs instead.

A rule that takes more than a branch is a subclass, in the module that it names. The other modules then stay
comparable with the Java client's source.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Rules:
    """The defaults are the Java client's."""

    asks_only_connected_brokers: bool = False
    """Metadata and coordinator lookups use an open connection, even a silent one (`sparse_network`)."""
    scan_interval_ms: int = 1
    """How often timeouts are checked."""
    queues_records: bool = False
    """The producer's limits count records, and a send never blocks (`producer.record_queue`)."""
    is_sequence_gap_fatal: bool = False
    """An idempotent producer stops for good when a leader lacks acknowledged records."""
    works_between_polls: bool = False
    """The consumer fetches and commits in the background (`consumer.prefetching`, `consumer.background_group`)."""
    uses_fetch_sessions: bool = True
    heartbeat_expires_with_interval: bool = False
    """A KIP-848 heartbeat times out when the next one is due."""
    leaves_at_next_poll: bool = False
    """A KIP-848 member that exceeds `max.poll.interval.ms` only stops its heartbeats, and so keeps its partitions."""
    follower_lease_ms: int | None = None
    """How long a consumer stays with the follower that the leader chose, if that is not `metadata.max.age.ms`."""

    def next_scan_ms(self, at_ms: int, phase_ms: int) -> int:
        """Return when a timeout at `at_ms` is noticed, if one of the scans is at `phase_ms`."""
        return at_ms + (phase_ms - at_ms) % self.scan_interval_ms


JAVA = Rules()
LIBRDKAFKA = Rules(
    asks_only_connected_brokers=True,
    scan_interval_ms=1_000,
    queues_records=True,
    is_sequence_gap_fatal=True,
    works_between_polls=True,
    uses_fetch_sessions=False,
    heartbeat_expires_with_interval=True,
    leaves_at_next_poll=True,
    follower_lease_ms=300_000,
)
