"""Hand-written events of share groups."""

from tests.analysis.outcomes.group_events import stored

from fencepost.base.trace import clients, shares
from fencepost.base.trace.events import LogStartMoved

WHERE = "workers", "orders", "id", 0, 0


def loaded(start):
    return "b1", shares.SharePartitionLoaded(*WHERE, start, start)


def deliver(first, end, attempt=1, lock_ms=30_000):
    return [
        ("b1", shares.ShareRecordsAcquired(*WHERE, "m1", first, end - 1, attempt, 2, 0, lock_ms)),
        ("b1", clients.ShareRecordsFetched("app", "workers", "orders", 0, first, end - 1, end - first, attempt)),
    ]


def acknowledge(kind, first, end):
    return "b1", shares.ShareRecordsAcknowledged(*WHERE, "m1", first, end - 1, kind, 0, 30_000)


def start(offset):
    return "b1", shares.ShareStartOffsetStored(*WHERE, offset)


def processed(*offsets, group="workers"):
    return [("lab", clients.RecordProcessed(group, "orders", 0, offset)) for offset in offsets]


BEGUN = [loaded(0), *stored(0, 4), *deliver(0, 2), acknowledge("accept", 0, 2), start(2)]
RELEASED = [*deliver(2, 3), acknowledge("release", 2, 3)]
DELETED = "b1", LogStartMoved("orders", 0, "leader", 3, "delete-records")
