"""The state keys and record rows of share groups (KIP-932).

    share/orders-0/g1    {start, finished}: the start offset, and how many later records are acknowledged or archived
                         On a live page, records below `unknown_below` may have been delivered although no row says so

A `share` row gives a range of offsets a new state in one group. Its details are {group, state, member, member_id,
deliveries}, and for a lock its `until` time and whether it `is_last`, so that its expiry archives the record.
"""

from __future__ import annotations

from itertools import groupby
from typing import Any, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.base.ids import TopicPartition
from fencepost.base.trace import shares
from fencepost.base.trace.event import Traced

_FINAL_STATES = {"accept": "acknowledged", "reject": "rejected", "gap": "gap"}


class _Lock(NamedTuple):
    member: str
    deliveries: int
    is_last: bool


class _ShareWindow(Struct):
    start: int = 0
    locks: dict[int, _Lock] = field(default_factory=dict)
    finished: Ranges = field(default_factory=Ranges)
    finished_earlier: int = 0
    """At least this many more were finished before the trace began."""
    unknown_below: int = 0


class ShareFold:
    """Follows the locks and acknowledgements of each share partition."""

    def __init__(self, out: FrameBuilder) -> None:
        self._out = out
        self._partitions: dict[shares.ShareEvent, _ShareWindow] = {}
        self._restored: dict[tuple[str, TopicPartition], _ShareWindow] = {}
        out.model.on_forget.append(self._forget)

    @property
    def handlers(self) -> Handlers:
        return {
            shares.SharePartitionLoaded.kind: self._on_loaded,
            shares.ShareRecordsAcquired.kind: self._on_acquired,
            shares.ShareRecordsAcknowledged.kind: self._on_acknowledged,
            shares.ShareSessionClosed.kind: self._on_session_closed,
            shares.ShareStartOffsetStored.kind: self._on_start_offset,
            shares.ShareStateReset.kind: self._on_reset,
        }

    def restore(self, group: str, key: TopicPartition, start: int, lag: int) -> None:
        """Add the progress that a coordinator has stored. Which later records the group has finished is unknown."""
        if start >= 0 and (group, key) not in self._restored:
            event, leader = shares.ShareEvent(group, key.topic, "", key.partition), self._out.cluster.acting_leader(key)
            window = self._restored[group, key] = _ShareWindow(start)
            window.unknown_below = 0 if leader is None else leader.high_watermark
            if leader is not None and lag >= 0:
                window.finished_earlier = max(0, leader.high_watermark - start - lag)
            self._put_window(event, window)

    def restore_deliveries(self, share: Any) -> None:
        """Add the state of each record as a leader reports it (`Activity.Share`)."""
        event = shares.ShareEvent(share.group, share.topic, "", share.partition)
        window = _ShareWindow(share.start_offset)
        self._restored[share.group, TopicPartition(share.topic, share.partition)] = window
        for run in share.deliveries:
            offsets, lock = range(run.first, run.end), _Lock(run.member, run.count, run.count >= share.delivery_limit)
            if run.state == "acquired":
                window.locks |= dict.fromkeys(offsets, lock)
                self._add_row(event, offsets, run.state, lock, until=run.lock_left_ms * 1000)
            elif run.state != "available":
                window.finished.add(run.first, run.end)
                self._add_row(event, offsets, run.state if run.count else "gap", lock)
            elif run.count:
                self._add_row(event, offsets, "released", lock)
        self._put_window(event, window)

    def _forget(self, gone: DeletedNames) -> None:
        drop_keys(lambda key: gone.has_either(key.group, key.topic), self._partitions)
        reused_names, incarnations = gone.reused_names, self._out.cluster.incarnations
        drop_keys(lambda key: key.topic in reused_names and not incarnations.has_id(key.topic_id), self._partitions)
        drop_keys(lambda key: gone.has_either(key[0], key[1].topic), self._restored)

    def _partition(self, event: shares.ShareEvent) -> _ShareWindow:
        key = shares.ShareEvent(event.group, event.topic, event.topic_id, event.partition)
        if key not in self._partitions:
            restored = self._restored.pop((event.group, TopicPartition(event.topic, event.partition)), None)
            self._partitions[key] = restored or _ShareWindow()
        return self._partitions[key]

    def _on_loaded(self, traced: Traced, event: shares.SharePartitionLoaded) -> None:
        self._release(event, list(self._partition(event).locks))  # locks exist only in the leader's memory
        self._on_start_offset(traced, event)

    def _on_start_offset(
        self, traced: Traced, event: shares.SharePartitionLoaded | shares.ShareStartOffsetStored
    ) -> None:
        partition = self._partition(event)
        passed_unseen = abs(event.start_offset - partition.start) - len(partition.finished.below(event.start_offset))
        partition.finished_earlier = max(0, partition.finished_earlier - max(0, passed_unseen))
        partition.start = max(0, event.start_offset)
        partition.locks = {offset: lock for offset, lock in partition.locks.items() if offset >= partition.start}
        self._put_progress(event)

    def _on_reset(self, traced: Traced, event: shares.ShareStateReset) -> None:
        window = self._partition(event)
        window.finished, window.finished_earlier = Ranges(), 0
        partition = self._out.cluster.partitions.get(TopicPartition(event.topic, event.partition))
        end = 0 if partition is None else partition.led.end
        self._add_row(event, range(end), "new", _Lock("", 0, is_last=False))

    def _on_acquired(self, traced: Traced, event: shares.ShareRecordsAcquired) -> None:
        partition, offsets = self._partition(event), range(event.first_offset, event.last_offset + 1)
        lock = _Lock(event.member, event.delivery_count, event.delivery_count >= event.delivery_limit)
        partition.locks |= dict.fromkeys(offsets, lock)
        partition.finished.remove(offsets.start, offsets.stop)
        self._add_row(event, offsets, "acquired", lock, until=traced.time_us + event.lock_ms * 1000)
        self._put_progress(event)

    def _on_acknowledged(self, traced: Traced, event: shares.ShareRecordsAcknowledged) -> None:
        if event.is_confirmed:
            return
        partition, offsets = self._partition(event), range(event.first_offset, event.last_offset + 1)
        if event.acknowledgement == "release":
            self._release(event, [offset for offset in offsets if offset in partition.locks])
            return
        unknown = _Lock(event.member, 1, is_last=False)  # acquired before the trace began
        for lock, group in groupby(offsets, key=lambda offset: partition.locks.get(offset, unknown)):
            run = list(group)
            span = range(run[0], run[-1] + 1)
            if event.acknowledgement == "renew":
                self._add_row(event, span, "acquired", lock, until=traced.time_us + event.lock_ms * 1000)
            else:
                self._add_row(event, span, _FINAL_STATES[event.acknowledgement], lock)
        if event.acknowledgement != "renew":
            partition.finished.add(offsets.start, offsets.stop)
            for offset in offsets:
                partition.locks.pop(offset, None)
            self._put_progress(event)

    def _on_session_closed(self, traced: Traced, event: shares.ShareSessionClosed) -> None:
        locks = self._partition(event).locks
        self._release(event, [offset for offset, lock in locks.items() if lock.member == event.member])

    def _release(self, event: shares.ShareEvent, offsets: list[int]) -> None:
        partition = self._partition(event)
        released = [(offset, partition.locks.pop(offset)) for offset in sorted(offsets)]
        for (_, lock), group in groupby(
            enumerate(released), key=lambda numbered: (numbered[1][0] - numbered[0], numbered[1][1])
        ):
            run = [offset for _, (offset, _) in group]
            self._add_row(event, range(run[0], run[-1] + 1), "archived" if lock.is_last else "released", lock)
            if lock.is_last:
                partition.finished.add(run[0], run[-1] + 1)
        self._put_progress(event)

    def _add_row(self, event: shares.ShareEvent, offsets: range, state: str, lock: _Lock, **more: Any) -> None:
        client = self._out.state.get(f"member/{event.group}/{lock.member}", "")
        details = {
            "group": event.group,
            "state": state,
            **lock._asdict(),
            "member": client,
            "member_id": lock.member,
            **more,
        }
        name = f"{event.topic}-{event.partition}"
        self._out.frame.records.append((name, offsets.start, offsets.stop, -1, "", "share", details))

    def _put_progress(self, event: shares.ShareEvent) -> None:
        self._put_window(event, self._partition(event))

    def _put_window(self, event: shares.ShareEvent, partition: _ShareWindow) -> None:
        out, name = self._out, f"{event.topic}-{event.partition}"
        partition.finished = partition.finished.within(partition.start)
        out.include("groups", event.group)
        out.include(f"group/{event.group}/partitions", name)
        out.put(f"group/{event.group}/protocol", "share")
        progress = {"start": partition.start, "finished": len(partition.finished) + partition.finished_earlier}
        if partition.unknown_below > partition.start:
            progress["unknown_below"] = partition.unknown_below
        out.put(f"share/{name}/{event.group}", progress)
