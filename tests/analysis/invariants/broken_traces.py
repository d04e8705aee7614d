"""Hand-written traces that violate each invariant."""

from __future__ import annotations

from fencepost.base.trace.events import (
    ControllerActivated,
    HighWatermarkAdvanced,
    LogStartMoved,
    PartitionMetadataApplied,
    PartitionRoleChanged,
    RaftRoleChanged,
    RecordAcknowledged,
    RecordConsumed,
    RecordSent,
    TraceEvent,
)
from fencepost.base.trace.groups import (
    ConsumerAssigned,
    GroupAssigned,
    GroupStateChanged,
    OffsetCommitAsked,
    OffsetCommitted,
    OffsetFetched,
)


def acked(value: str, offset: int) -> list[tuple[str, TraceEvent]]:
    return [sent(value), ("p1", RecordAcknowledged("orders", 0, value, offset))]


def sent(value: str) -> tuple[str, TraceEvent]:
    return "p1", RecordSent("orders", 0, value)


def read(value: str, offset: int, final: bool = True) -> tuple[str, TraceEvent]:
    return "reader", RecordConsumed("orders", 0, offset, value, final)


def leads(node: str, epoch: int) -> tuple[str, TraceEvent]:
    return node, PartitionRoleChanged("orders", 0, "leader", epoch, 0, 0)


def starts_at(node: str, offset: int) -> tuple[str, TraceEvent]:
    return node, PartitionRoleChanged("orders", 0, "follower", 0, 9, 9, offset)


def trimmed(node: str, offset: int) -> tuple[str, TraceEvent]:
    return node, LogStartMoved("orders", 0, "leader", offset, "retention")


def watermark(node: str, offset: int, epoch: int, role: str = "leader") -> tuple[str, TraceEvent]:
    return node, HighWatermarkAdvanced("orders", 0, role, offset, epoch)


def owns(member: str, generation: int, *partitions: str) -> tuple[str, TraceEvent]:
    return "b1", GroupAssigned("g", generation, member, partitions)


def commit_request(offset: int) -> tuple[str, TraceEvent]:
    return "b1", OffsetCommitAsked("g", "orders", 0, offset)


def committed(epoch: int, offset: int) -> list[tuple[str, TraceEvent]]:
    return [
        commit_request(offset),
        ("b1", OffsetCommitted("g", 1, "orders", 0, offset, epoch)),
    ]


def generation(number: int) -> tuple[str, TraceEvent]:
    return "b1", GroupStateChanged("g", "Stable", number, ("m1",), "m1")


def consumer_assigned(member: str, epoch: int, *partitions: str) -> tuple[str, TraceEvent]:
    return "b1", ConsumerAssigned("g", member, epoch, partitions)


def fetched(epoch: int, offset: int) -> tuple[str, TraceEvent]:
    return "b1", OffsetFetched("g", "orders", 0, offset, epoch)


def worked(member: str, value: str, offset: int) -> tuple[str, TraceEvent]:
    return member, RecordConsumed("orders", 0, offset, value)


FOUR = [step for offset, value in enumerate("abcd") for step in acked(value, offset)]
READ = [read(value, offset) for offset, value in enumerate("abcd")]


def assigned(epoch: int, replicas: tuple[int, ...], isr: tuple[int, ...], adding: tuple[int, ...] = ()):
    return "b1", PartitionMetadataApplied("orders", 0, 1, 0, epoch, replicas, isr, (), epoch, adding_replicas=adding)


BROKEN = {
    "reassignment-waits-for-isr": [assigned(1, (3, 1, 2), (1, 2), adding=(3,)), *[assigned(2, (3, 1), (1,))] * 2],
    "log-start-needs-deletion": [starts_at("b1", 0), trimmed("b2", 3), starts_at("b1", 4)],
    "no-lost-acks": [*acked("a", 0), *acked("b", 1), read("a", 0), read("b", 1, final=False)],
    "no-duplicates": [read("a", 0), read("a", 1)],
    "per-partition-order": [sent("a"), sent("b"), read("b", 0), read("a", 1)],
    "single-value-per-offset": [*acked("a", 0), read("b", 0)],
    "one-leader-per-epoch": [leads("b1", 3), leads("b2", 3)],
    "one-active-controller-per-epoch": [("c1", ControllerActivated(1)), ("c2", RaftRoleChanged(1, "leader", 102))],
    "high-watermark-monotonic-per-epoch": [watermark("b1", 5, 0), watermark("b1", 4, 0)],
    "consumers-below-high-watermark": [
        watermark("b1", 1, 0),
        watermark("b2", 9, 0, role="follower"),
        read("a", 1, final=False),
    ],
    "one-owner-per-generation": [owns("m1", 1, "orders-0", "orders-1"), owns("m2", 1, "orders-1")],
    # m1 must revoke orders-1, but has not acknowledged the revocation.
    "one-owner-at-a-time": [
        consumer_assigned("m1", 1, "orders-0", "orders-1"),
        consumer_assigned("m1", 1, "orders-0"),
        consumer_assigned("m2", 2, "orders-1"),
    ],
    "committed-offsets-kept": [
        *committed(1, 5),
        *committed(1, 7),
        fetched(2, 5),
    ],
    "worked-at-least-once": [*FOUR, worked("w1", "a", 0), worked("w2", "c", 2), *READ],
    "worked-at-most-once": [*FOUR, worked("w1", "a", 0), worked("w1", "b", 1), worked("w2", "b", 1), *READ],
    "commits-fenced-by-generation": [generation(2), *committed(1, 5)],
}
