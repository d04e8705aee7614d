"""Measures how long records waited for one group or consumer while it made no progress on their partition.

A record waits from its send, as in `read_delays`, so a reader also stalls while its records cannot reach the log.
Progress is a record that the reader had not finished before. A consumer works through what it has fetched in order, so
a partition is not stalled while its owner makes progress on records that were there before that partition was fetched.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from typing import Literal, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.clients.model import DeliveryStage, Send
from fencepost.analysis.outages.backlog import Backlog, ReadyRecords
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.read_delays import ReadDelays
from fencepost.analysis.outages.send_times import NO_RECORD
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.wait_times import WaitTimes
from fencepost.base.ids import TopicPartition


class Progress(Struct):
    """The times at which a member made progress, and since when each of those records had been ready."""

    times_us: array[int] = field(default_factory=lambda: array("q"))
    ready_us: array[int] = field(default_factory=lambda: array("q"))


class _OtherWork(NamedTuple):
    """A partition's owner worked on other partitions at `work_us`, after this one had waited since `since_us`."""

    since_us: int
    work_us: int


class Position(Struct):
    """A reader's state in one partition. It has not been stalled before `active_us`."""

    offset: int
    moved_us: int
    active_us: int
    delays: ReadDelays
    owner: str = ""
    owners: tuple[str, ...] = ()
    """Every owner since it last moved."""
    fetched_us: int = 0
    """When a broker first sent the record at `offset`, if that was after `moved_us`."""
    examined_us: int = 0
    """Up to when the owner's work on other partitions has been taken into account."""
    other_work: _OtherWork | None = None
    finished: set[int] = field(default_factory=set)
    """Kept only for readers that may finish records out of order."""
    times_us: array[int] = field(default_factory=lambda: array("q"))
    offsets: array[int] = field(default_factory=lambda: array("q"))
    """The offset that it left at each of `times_us`."""
    divided_waits: list[Period] = field(default_factory=list)
    """The waits during which its owner worked on other partitions. Even a short one prolongs an earlier outage."""

    def offset_at(self, time_us: int) -> int:
        """Return its offset at a time: the one that it left with its next move, or else the current one."""
        index = bisect_right(self.times_us, time_us)
        return self.offsets[index] if index < len(self.offsets) else self.offset


class Reader:
    """A group, or a consumer without one."""

    def __init__(self, name: str, stage: DeliveryStage, backlog: Backlog, now_us: int, *, is_group: bool) -> None:
        """Begin to measure how long records wait for a group, or for a consumer without one."""
        self.name, self.stage = name, stage
        """`stage` says when a record counts as finished: once it is fetched, polled or processed."""
        self.kind: Literal["group", "consumer"] = "group" if is_group else "consumer"
        self.began_us = now_us
        self.members: dict[str, int] = {}
        """By member: when it was first seen."""
        self.assigned_us: dict[str, int] = {}
        """When each member first got a partition."""
        self.wanted_us: dict[TopicPartition, int] = {}
        """For each partition that its recorded calls show as assigned: from when on it may want the new records."""
        self.undecided_starts: set[TopicPartition] = set()
        """The partitions that already had records when assigned, until it is seen whether it reads or skips those."""
        self.names: set[str] = set()
        """The names, machines and client IDs of the members."""
        self.is_built_in = self.is_share_group = self.finishes_out_of_order = self.reads_committed = False
        self.shares_client_id = False
        """Whether a fetch may have been for it or for another group with the same client ID."""
        self.has_unattributed_reports = False
        """Whether a report of processing may have been for it or for another reader."""
        self.read_delay_us = 0
        """The delay that a built-in consumer's own settings cause: its work on a record, and fetch.max.wait.ms."""
        self.ended_us: int | None = None
        """When the last member exited at the end of the run."""
        self.exited_with_problem = False
        """Whether any member was not working when it exited."""
        self.member_exit_us: dict[str, int] = {}
        """When each working member exited at the end of the run."""
        self.positions: dict[TopicPartition, Position] = {}
        self.progress: defaultdict[str, Progress] = defaultdict(Progress)
        """By member: when it finished records that had not been finished before."""
        self.longest_stall_us = 0
        """The longest finished stall after the first record of a partition, even if it was too short for an outage."""
        self.stalls: list[Period] = []
        """The past periods in which records of a partition waited, and it made no progress there."""
        self.delays = WaitTimes()
        self._backlog = backlog

    def records(self, key: TopicPartition) -> ReadyRecords:
        """Return the records of a partition that this reader is to get."""
        partition = self._backlog.partitions[key]
        return partition.committed if self.reads_committed else partition.all

    def expect(self, key: TopicPartition, offset: int, since_us: int) -> Position:
        """Return the position in a partition. If there is none, begin to follow it from `offset`, as of `since_us`."""
        if key not in self.positions:
            delays = ReadDelays(self._backlog.partitions[key], self.delays, offset, self.began_us)
            self.positions[key] = Position(offset, moved_us=since_us, active_us=since_us, delays=delays)
        return self.positions[key]

    def assign(self, key: TopicPartition, member: str, now_us: int) -> None:
        """Record a partition's new owner, which has yet to fetch its records.

        An owner's work on other partitions can excuse a wait in this one. The new owner's work does so only from now
        on.
        """
        self.waiting_since_us(key, now_us)  # called only to account for the former owner's work so far
        self.assigned_us.setdefault(member, now_us)
        position = self.positions[key]
        position.owner, position.owners = member, tuple(dict.fromkeys((*position.owners, member)))
        position.fetched_us, position.examined_us = 0, now_us

    def fetched(self, key: TopicPartition, last_offset: int, now_us: int) -> None:
        """Record when a broker first sent the record at the reader's position.

        That is when the record entered the consumer's queue. Records of other partitions that were ready by then may be
        ahead of it, so the time spent on those is not a stall. `fetched_us` is 0 until this happens.
        """
        position = self.positions.get(key)
        if position is not None and not position.fetched_us and last_offset >= position.offset:
            if now_us - position.active_us >= OUTAGE_US:
                # Called only to record the stalls so far. Once `fetched_us` is set, more of the owner's work on other
                # partitions counts as ahead in the queue, and that must not excuse the wait before this late fetch.
                self.waiting_since_us(key, now_us)
            position.fetched_us = now_us

    def finish(
        self, key: TopicPartition, offsets: Sequence[int], member: str, now_us: int, *, is_released: bool = False
    ) -> None:
        """Record that a member has finished some records. A share consumer may have released its record instead.

        This ends the waits of those records. Unless the last one was finished before, it is also progress, which moves
        the position and ends a stall (a period in which records waited without any progress). The member then counts as
        the partition's owner.
        """
        self.undecided_starts.discard(key)
        position, last_offset = self.positions.get(key) or self.expect(key, offsets[0], self.began_us), offsets[-1]
        if self.finishes_out_of_order or self.is_share_group:
            for finished in offsets:
                position.delays.finish_only(finished, now_us, is_released=is_released)
        else:
            if not position.delays.is_start_known:
                position.delays.start_at(offsets[0])
            position.delays.finish_through(last_offset, now_us)
        is_repeat = last_offset in position.finished if self.finishes_out_of_order else last_offset < position.offset
        if is_repeat:  # that is no progress
            return
        if self.finishes_out_of_order:
            position.finished.add(last_offset)
        # `_move` measures the stall that ends here from the owner's work. So keep the earlier owner, if there is one,
        # until it has done that.
        position.owner = position.owner or member
        self._move(key, max(last_offset + 1, position.offset), now_us)
        position.owner, position.owners = member, (member,)
        progress = self.progress[member]
        progress.times_us.append(now_us)
        progress.ready_us.append(self.records(key).since_us(last_offset) or now_us)

    def skip_to(self, key: TopicPartition, offset: int, now_us: int) -> None:
        """Record that the reader is not going to get the records below an offset."""
        self.positions[key].delays.skip_to(offset, now_us)
        if offset > self.positions[key].offset:
            self._move(key, offset, now_us)

    def truncate(self, key: TopicPartition, end: int, now_us: int) -> None:
        """Record that a new leader's log ends at an offset.

        The lost records stop waiting, and a position beyond that offset moves back to it.
        """
        self.positions[key].delays.lose(end, self.records(key).end_at(now_us), now_us)
        self.positions[key].delays.truncate(end)
        if end < self.positions[key].offset:
            self._move(key, end, now_us)

    def correct(self, send: Send) -> None:
        """Lengthen the wait of a record that was consumed before its producer reported its offset.

        Without the offset, the record could not be matched with its send, so its wait had counted only from the append.
        It now counts from the call of send, and may turn out to be long enough for a stall.
        """
        if times_us := self.positions[send.partition].delays.correct(send.offset, send.called_us):
            moved_us, finished_us = times_us
            self._add_stall(send.partition, max(send.called_us, moved_us), finished_us, ready_us=finished_us)

    def _move(self, key: TopicPartition, offset: int, now_us: int) -> None:
        """Continue at another offset, and record the wait that this ends as a stall if it was long.

        The move is added to the position's history, and the state that belongs to the old offset is reset.
        """
        position = self.positions[key]
        since_us = None
        if now_us - position.active_us >= OUTAGE_US or position.other_work:
            if (since_us := self.waiting_since_us(key, now_us)) is not None:
                self._add_stall(key, since_us, now_us, ready_us=self.ready_us(key, now_us))
            if work := position.other_work:
                was_catching_up = position.active_us - work.work_us >= OUTAGE_US
                position.divided_waits.append(Period(work.since_us, work.work_us if was_catching_up else now_us))
        elif now_us - position.active_us > self.longest_stall_us:
            since_us = max(position.active_us, self._backlog.partitions[key].sent.at(offset - 1))
        has_started = bool(position.times_us)
        if has_started and since_us is not None and now_us - since_us > self.longest_stall_us:
            self.longest_stall_us = now_us - since_us
        position.times_us.append(now_us)
        position.offsets.append(position.offset)
        if offset < position.offset:
            position.finished = {finished for finished in position.finished if finished < offset}
        position.offset, position.owners, position.fetched_us = offset, (position.owner,), 0
        position.moved_us = position.active_us = now_us
        position.other_work = None

    def waiting_since_us(self, key: TopicPartition, now_us: int) -> int | None:
        """Return since when records of a partition have waited without progress, or None if none waits.

        A record waits from its send, even while consumers cannot fetch it yet. `ready_us` is since when they can fetch
        the next one, and `active_us` is the time of the last progress.

        It also counts as progress if the partition's owner finishes records of other partitions that were ahead in its
        queue. As a side effect, this records the stalls that such work has ended.
        """
        position = self.positions[key]
        ready_us = self.records(key).since_us(position.offset)
        since_us = position.active_us
        if ready_us is None or ready_us > since_us:  # it had caught up, so the wait begins with the next send
            sent_us = self._backlog.partitions[key].oldest_sent_us(position.offset, committed_only=self.reads_committed)
            since_us = max(since_us, sent_us if ready_us is None else min(sent_us, ready_us))
        if ready_us is None:
            return None if since_us == NO_RECORD else since_us
        since_us = self._after_other_work(key, since_us, ready_us)
        position.examined_us = now_us
        idle_us, other_work = now_us - since_us, position.other_work
        if other_work is not None and since_us - other_work.work_us < idle_us:  # that work was only an interlude
            idle_us = max(idle_us, other_work.work_us - other_work.since_us)
        is_stalled = idle_us >= self.shortest_outage_us
        return self._stall_start_us(position, since_us) if is_stalled else since_us

    def _after_other_work(self, key: TopicPartition, since_us: int, ready_us: int) -> int:
        """Return when a partition's owner last finished a record that was ahead in its queue, or else `since_us`.

        A consumer works through what it has fetched in order. While it is busy with earlier records of other
        partitions, this partition is not stalled, so its `active_us` advances. A long pause before such work is
        recorded as a stall.

        This partition has waited since `since_us`, and its next record could be fetched from `ready_us` on.
        """
        position = self.positions[key]
        progress = self.progress.get(position.owner)
        if progress is None:
            return since_us
        # A record is ahead in the queue if it was ready by the time that this partition's record entered it.
        # A margin of twice the consumer's configured delay (its work on a record and fetch.max.wait.ms) is added.
        queued_us = max(ready_us, position.moved_us, position.fetched_us) + 2 * self.read_delay_us
        # Skip the work from before this wait, and the work that an earlier call has examined.
        first = bisect_right(progress.times_us, max(since_us, ready_us, position.examined_us))
        for work_us, other_ready_us in zip(progress.times_us[first:], progress.ready_us[first:], strict=True):
            is_ahead_in_queue = other_ready_us <= queued_us
            if not is_ahead_in_queue:
                continue
            # This is the first such work, or it follows a long pause. Either way, it ends a wait.
            if position.other_work is None or work_us - since_us >= self.shortest_outage_us:
                position.other_work = _OtherWork(self._stall_start_us(position, since_us), work_us)
                self._add_stall(key, position.other_work.since_us, work_us, ready_us=ready_us)
            since_us = position.active_us = work_us
        return since_us

    def awaited_unready_record(self, key: TopicPartition, time_us: int) -> bool:
        """Whether it had nothing to fetch at a time, although a record had been sent that is now known to follow."""
        offset, partition = self.positions[key].offset_at(time_us), self._backlog.partitions[key]
        has_caught_up = not self.records(key).waiting(offset, time_us)
        return has_caught_up and partition.oldest_sent_us(offset, committed_only=self.reads_committed) <= time_us

    def ready_us(self, key: TopicPartition, now_us: int) -> int:
        """Return when the next record of a partition became ready, or the present if it is not."""
        return self.records(key).since_us(self.positions[key].offset) or now_us

    @staticmethod
    def _stall_start_us(position: Position, idle_us: int) -> int:
        """Return when a partition's stall began, given that its owner has been idle since `idle_us`.

        That is normally `idle_us`. But if the owner had worked on other partitions for less than a second before, that
        was no recovery, and the wait before that work continues. For example, if a partition waits from 10 s, and its
        owner works only from 15 s to 15.2 s, the stall began at 10 s.
        """
        other_work = position.other_work
        if other_work is None:
            return idle_us
        worked_for_us = idle_us - other_work.work_us
        return other_work.since_us if worked_for_us < OUTAGE_US else idle_us

    @property
    def shortest_outage_us(self) -> int:
        """The shortest stall that is an outage."""
        return OUTAGE_US + self.read_delay_us

    @property
    def topics(self) -> set[str]:
        return {key.topic for key in self.positions}

    def unread(self) -> list[TopicPartition]:
        """Return the assigned partitions that may have records for it, and in which its position was never seen.

        Either it is undecided whether the reader starts before their existing records, or a record became ready after
        the time from which the reader wanted them.
        """
        unread = sorted(self.undecided_starts)
        for key, wanted_us in self.wanted_us.items():
            if key not in self.positions:
                ready_times_us = self.records(key).times_us
                if ready_times_us and ready_times_us[-1] > wanted_us:
                    unread.append(key)
        return unread

    def lag(self, key: TopicPartition, time_us: int, age_us: int = 0) -> int:
        """Return how many records of a partition had waited for at least `age_us`, just before a time."""
        return self.records(key).waiting(self.positions[key].offset_at(time_us - 1), time_us - age_us)

    def _add_stall(self, key: TopicPartition, began_us: int, ended_us: int, *, ready_us: int) -> None:
        if ended_us - began_us >= self.shortest_outage_us:
            owners = self.positions[key].owners
            self.stalls.append(Period(began_us, ended_us, partition=key, clients=owners, ready_us=ready_us))
