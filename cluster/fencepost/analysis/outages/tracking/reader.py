"""Measures how long records waited for one group or consumer while it made no progress on their partition.

A record waits from its send, as in `read_delays`, so a reader also stalls while its records cannot reach the log.
Progress is a record of the current log that the reader had not finished before. A consumer works through what it has
fetched in order, so a partition is not stalled while its owner makes progress on records that were there before that
partition was fetched. The time that a built-in member is configured to take excuses only its own partitions.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Literal

from msgspec import Struct, field
from msgspec.structs import replace

from fencepost.analysis.clients.model import DeliveryStage
from fencepost.analysis.logs.timeline import Leadership
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.thresholds import OUTAGE_US
from fencepost.analysis.outages.tracking.backlog import Backlog, ReadyRecords
from fencepost.analysis.outages.tracking.fetch_streams import FetchStreams
from fencepost.analysis.outages.tracking.read_delays import ReadDelays
from fencepost.analysis.outages.tracking.send_times import NO_RECORD
from fencepost.analysis.outages.wait_times import PartitionWaits, WaitTimes
from fencepost.base.ids import TopicPartition


class Progress(Struct):
    """The times at which a member made progress, and since when each of those records had been ready."""

    times_us: array[int] = field(default_factory=lambda: array("q"))
    ready_us: array[int] = field(default_factory=lambda: array("q"))


class Stay(Struct):
    """What happened while a reader was at one offset."""

    owners: tuple[str, ...] = ()
    ready_us: int | None = None
    """Since when it could fetch the next record."""
    other_work: list[Period] = field(default_factory=list)
    """When the owner was busy with records of other partitions that were ahead in its queue."""


class Position(Struct):
    """A reader's state in one partition. It has been at `offset` since `moved_us`."""

    offset: int
    moved_us: int
    followed_us: int
    """Since when the reader has been expected to read this partition."""
    waits: PartitionWaits
    delays: ReadDelays
    owner: str = ""
    stay: Stay = field(default_factory=Stay)
    long_stays: dict[int, Stay] = field(default_factory=dict)
    """By their end: the earlier stays that were long enough for an outage."""
    fetched_us: int = 0
    """When a broker first sent the record at `offset`, if that was after `moved_us`."""
    examined_us: int = 0
    """Up to when the owner's work on other partitions has been taken into account."""
    finished: set[int] = field(default_factory=set)
    """Kept only for readers that may finish records out of order."""
    offsets: array[int] = field(default_factory=lambda: array("q"))
    """The offset that it left at each of `waits.served_us`."""
    dropped_ends: dict[Leadership, int] = field(default_factory=dict)
    """By former leader: the offset after the last of its dropped records that the reader has finished."""
    lost_end: int = 0
    """Its offset when an election last moved it back."""
    late_reads: list[tuple[Leadership, int, int]] = field(default_factory=list)
    """Those that it finished after their loss: the former leader, the last offset, and the time."""
    dropped_reads_us: array[int] = field(default_factory=lambda: array("q"))
    """When it finished a record that the log no longer had."""
    resets: list[tuple[range, int]] = field(default_factory=list)
    """For a consumer without a group: the offsets that auto.offset.reset took it past, and when."""

    @property
    def active_us(self) -> int:
        """When it last moved, or its owner last worked on a record that was ahead in the queue."""
        return self.stay.other_work[-1].ended_us if self.stay.other_work else self.moved_us

    def note_reset(self, offset: int, now_us: int) -> None:
        """Record a jump to an offset, unless it goes back or the reader has yet to finish its first record."""
        if self.delays.finished and offset > self.offset:
            self.resets.append((range(self.offset, offset), now_us))

    def stay_during(self, stall: Period) -> Stay:
        moves_us = self.waits.served_us
        index = bisect_right(moves_us, stall.began_us)
        return self.long_stays.get(moves_us[index], Stay()) if index < len(moves_us) else self.stay

    def offset_at(self, time_us: int) -> int:
        """Return its offset at a time: the one that it left with its next move, or else the current one."""
        index = bisect_right(self.waits.served_us, time_us)
        return self.offsets[index] if index < len(self.offsets) else self.offset


class Reader:
    """A group, or a consumer without one."""

    def __init__(self, name: str, stage: DeliveryStage, backlog: Backlog, now_us: int, *, is_group: bool) -> None:
        """Begin to measure how long records wait for a group, or for a consumer without one."""
        self.name, self.stage = name, stage
        """`stage` says when a record counts as finished: once it is fetched, polled or processed."""
        self.kind: Literal["group", "consumer"] = "group" if is_group else "consumer"
        self.began_us = now_us
        self.was_running = False
        """Whether built-in members had joined before measuring began, so that it has no start-up."""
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
        self.fetch_streams: dict[TopicPartition, dict[str, FetchStreams]] = {}
        """By partition and client ID, if fetches are all that is seen of it."""
        self.has_unattributed_reports = False
        """Whether a report of processing may have been for it or for another reader."""
        self._read_delays: dict[str, list[tuple[int, int]]] = {}
        """By built-in member: since when it has had each delay, which is its work on a record and fetch.max.wait.ms."""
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
        self._backlog = backlog

    def configure(self, member: str, read_delay_us: int, now_us: int) -> None:
        """Record the delay that a built-in member's settings cause for the records that it begins from now on."""
        settings = self._read_delays.setdefault(member, [])
        if not settings or settings[-1][1] != read_delay_us:
            settings.append((now_us, read_delay_us))

    def records(self, key: TopicPartition) -> ReadyRecords:
        """Return the records of a partition that this reader is to get."""
        partition = self._backlog.partitions[key]
        return partition.committed if self.reads_committed else partition.all

    def awaits_marker(self) -> bool:
        """Whether a transaction's marker may yet give it records. That is written after the producer's commit."""
        return self.reads_committed and any(self._backlog.partitions[key].open_transactions for key in self.positions)

    def expect(self, key: TopicPartition, offset: int, since_us: int) -> Position:
        """Return the position in a partition. If there is none, begin to follow it from `offset`, as of `since_us`."""
        if key not in self.positions:
            waits = PartitionWaits()
            delays = ReadDelays(self._backlog.partitions[key], waits, offset, self.began_us)
            self.positions[key] = Position(offset, moved_us=since_us, followed_us=since_us, waits=waits, delays=delays)
        return self.positions[key]

    def assign(self, key: TopicPartition, member: str, now_us: int) -> None:
        """Record a partition's new owner, which has yet to fetch its records.

        An owner's work on other partitions can excuse a wait in this one. The new owner's work does so only from now
        on.
        """
        self._update_stay(key, now_us)
        self.assigned_us.setdefault(member, now_us)
        position = self.positions[key]
        position.owner, position.stay.owners = member, tuple(dict.fromkeys((*position.stay.owners, member)))
        position.fetched_us, position.examined_us = 0, now_us

    def fetched(self, key: TopicPartition, offsets: Sequence[int], now_us: int) -> None:
        """Record when a broker first sent the record at the reader's position.

        That is when the record entered the consumer's queue. Records of other partitions that were ready by then may be
        ahead of it, so the time spent on those is not a stall. `fetched_us` is 0 until this happens.
        """
        position = self.positions.get(key)
        if position is None or not offsets:
            return
        is_first_fetch_of_next = not position.fetched_us and offsets[-1] >= position.offset
        if is_first_fetch_of_next:
            is_late = now_us - max(position.moved_us, position.active_us) >= OUTAGE_US
            if is_late:  # it must not excuse the wait before it
                self._update_stay(key, now_us)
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
        position = self.positions.get(key) or self.expect(key, offsets[0], self.began_us)
        if key in self._backlog.replaced.keys:
            names = (member,) if self.is_built_in else self.names
            kept = self._backlog.replaced.count_current(key, offsets, names)
            if kept < len(offsets):
                self._finish_dropped(key, offsets[kept:], now_us)
                offsets = offsets[:kept]
            if not offsets:
                return
        last_offset = offsets[-1]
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
        position.owner = position.owner or member  # the stay that ends here was that of the earlier owner
        self._move(key, max(last_offset + 1, position.offset), now_us)
        position.owner, position.stay.owners = member, (member,)
        progress = self.progress[member]
        progress.times_us.append(now_us)
        progress.ready_us.append(self.records(key).since_us(last_offset) or now_us)

    def _finish_dropped(self, key: TopicPartition, offsets: Sequence[int], now_us: int) -> None:
        """Note records that an election has dropped. They are no progress, because other records get their offsets."""
        position, appender = self.positions[key], self._backlog.replaced.former_appender(key, offsets[-1])
        if appender is None:
            return
        if unread := len(offsets) - bisect_left(offsets, position.dropped_ends.get(appender, 0)):
            position.dropped_ends[appender] = offsets[-1] + 1
            position.late_reads.append((appender, offsets[-1], now_us))
            position.dropped_reads_us.append(now_us)
            position.delays.finished += unread

    def count_unmeasured(self, key: TopicPartition, now_us: int) -> None:
        """Count a record of a deleted topic, whose offset says nothing about the current log."""
        self.positions[key].dropped_reads_us.append(now_us)
        self.positions[key].delays.finished += 1

    def pass_restored(self, key: TopicPartition, now_us: int) -> None:
        """Move past the dropped records that it has finished, if a new leader has brought them back."""
        position = self.positions[key]
        for appender, finished_end in position.dropped_ends.items():
            end = self._backlog.replaced.restored_end(key, appender, finished_end)
            if end > position.offset:
                reads = [(last, time_us) for leader, last, time_us in position.late_reads if leader is appender]
                position.delays.restore(end, reads, position.lost_end, now_us)
                position.offset = end

    def skip_to(self, key: TopicPartition, offset: int, now_us: int) -> None:
        """Record that the reader is not going to get the records below an offset."""
        self.positions[key].delays.skip_to(offset, now_us)
        if offset > self.positions[key].offset:
            self._move(key, offset, now_us)

    def truncate(self, key: TopicPartition, end: int, now_us: int) -> None:
        """Record that a new leader's log ends at an offset.

        The lost records stop waiting, and a position beyond that offset moves back to it. That is no progress, so a
        stall continues, and with it the `stay`.
        """
        position = self.positions[key]
        position.delays.lose(end, self.records(key).end_at(now_us), now_us)
        position.delays.truncate(end)
        if end < position.offset:
            if appender := self._backlog.replaced.former_appender(key, position.offset - 1):
                position.dropped_ends[appender] = position.lost_end = position.offset
            stay = position.stay
            self._move(key, end, now_us)
            position.stay = position.long_stays[now_us] = stay
            position.waits.moved_back_us += (now_us,)

    def rewind(self, key: TopicPartition, offset: int, now_us: int) -> None:
        """Go back to an offset. A wait in progress keeps its start, and otherwise the records wait from now on."""
        position = self.positions[key]
        position.moved_us = self.waiting_since_us(key) or now_us
        position.offset, position.finished = offset, set()

    def _move(self, key: TopicPartition, offset: int, now_us: int) -> None:
        """Continue at another offset. A long wait at the old one (a `stay`) is kept, because it may be an outage."""
        position = self.positions[key]
        if now_us - position.moved_us >= OUTAGE_US:
            self._update_stay(key, now_us)
            position.long_stays[now_us] = position.stay
            # The record that it waited for gets no row if it is read again after a reset, or is released.
            if (since_us := self.waiting_since_us(key)) is not None and now_us - since_us >= OUTAGE_US:
                position.waits.other_waits.append(Period(since_us, now_us))
        if position.offsets and now_us - position.moved_us > self.longest_stall_us:
            since_us = max(position.active_us, self._backlog.partitions[key].sent.at(offset - 1))
            self.longest_stall_us = max(self.longest_stall_us, now_us - since_us)
        position.waits.served_us.append(now_us)
        position.offsets.append(position.offset)
        if offset < position.offset:
            position.finished = {finished for finished in position.finished if finished < offset}
        position.offset, position.moved_us, position.fetched_us = offset, now_us, 0
        position.stay = Stay((position.owner,))

    def waiting_since_us(self, key: TopicPartition) -> int | None:
        """Return since when records have waited at the current position, even if they cannot be fetched yet."""
        position = self.positions[key]
        ready_us = self.records(key).since_us(position.offset)
        if ready_us is not None and ready_us <= position.moved_us:
            return position.moved_us
        sent_us = self._backlog.partitions[key].oldest_sent_us(position.offset, committed_only=self.reads_committed)
        since_us = sent_us if ready_us is None else min(sent_us, ready_us)
        return None if since_us == NO_RECORD else max(position.moved_us, since_us)

    def stalls(
        self, key: TopicPartition, now_us: int, current: Sequence[Period] = (), unwritten: Sequence[Period] = ()
    ) -> Iterator[Period]:
        """Yield the long periods in which records of a partition waited, and the reader did not move on in it.

        The caller adds the waits that the reader has not stored: the `current` one, and those for `unwritten` records,
        which did not reach the log. The time in which the owner was catching up on other partitions is cut out.
        """
        position, more_waits = self.positions[key], [*current, *unwritten]
        self._update_stay(key, now_us)
        if position.long_stays:  # a record that it has not reached yet may have waited through those too
            unread, since_us = position.delays.pending(committed_only=self.reads_committed, intact_from=NO_RECORD)
            if unread and since_us < position.moved_us:
                more_waits.append(Period(since_us, position.moved_us))
        for whole in position.waits.stalls(key, more_waits, OUTAGE_US):
            stay = position.stay_during(whole)
            stall = replace(whole, began_us=max(whole.began_us, position.followed_us), clients=stay.owners)
            stall = replace(stall, ready_us=stay.ready_us or stall.ended_us)
            was_starved = bool(stay.other_work) and any(wait.overlap_us(stall) > 0 for wait in unwritten)
            yield from self._without(stay.other_work, stall, was_starved=was_starved)

    def _without(self, other_work: Sequence[Period], stall: Period, *, was_starved: bool) -> Iterator[Period]:
        """Yield the parts of a stall in which the owner was not catching up, and was idle for as long as an outage.

        Brief work is no recovery. If a partition waits from 10 s to 20 s, and its owner works only from 15 s to 15.2 s,
        that is one stall. Brief work just before the end is catching up, unless the reader `was_starved` of records.
        """
        idle_since_us, was_idle = stall.began_us, False
        for work in (work for work in other_work if work.overlap_us(stall) >= 0):
            was_idle |= work.began_us - idle_since_us >= self.shortest_outage_us(stall.clients, work.began_us)
            idle_since_us = work.ended_us
            is_just_before_end = stall.ended_us - work.ended_us <= work.length_us
            is_catching_up = work.length_us >= OUTAGE_US or (is_just_before_end and not was_starved)
            if is_catching_up:
                if was_idle:
                    yield replace(stall, ended_us=work.began_us, is_open=False)
                stall, was_idle = replace(stall, began_us=work.ended_us), False
        if was_idle or stall.ended_us - idle_since_us >= self.shortest_outage_us(stall.clients, stall.ended_us):
            yield stall

    def _update_stay(self, key: TopicPartition, now_us: int) -> None:
        """Bring up to date the periods that excuse a wait in a partition, because its owner was busy with others.

        For example, a member fetches orders-0 and orders-1 together, and works through orders-0 for 5 s. That is no
        stall of orders-1. Such periods are kept in the `stay`, the state of the wait at the present offset, which began
        at `moved_us`. Earlier calls have covered the work up to `examined_us`.
        """
        position = self.positions[key]
        ready_us = position.stay.ready_us = self.records(key).since_us(position.offset)
        if ready_us is None or position.owner not in self.progress:
            return
        progress, other_work = self.progress[position.owner], position.stay.other_work
        # A record is ahead in the queue if it was ready by the time that this partition's record entered it.
        # A margin of twice the consumer's configured delay (its work on a record and fetch.max.wait.ms) is added.
        queued_us = max(ready_us, position.moved_us, position.fetched_us)
        first = bisect_right(progress.times_us, max(ready_us, position.moved_us, position.examined_us))
        position.examined_us = now_us
        for work_us, other_ready_us in zip(progress.times_us[first:], progress.ready_us[first:], strict=True):
            delay_us = self._delay_of_record_us(position.owner, work_us)
            if other_ready_us > queued_us + 2 * delay_us:
                continue
            if other_work and work_us - other_work[-1].ended_us < OUTAGE_US + delay_us:
                other_work[-1] = Period(other_work[-1].began_us, work_us)
            else:
                other_work.append(Period(work_us, work_us))

    @property
    def first_progress_us(self) -> int | None:
        return min((progress.times_us[0] for progress in self.progress.values()), default=None)

    @property
    def tables(self) -> list[WaitTimes]:
        return [table for position in self.positions.values() for table in (position.waits, position.delays.passed)]

    @property
    def read_delays_us(self) -> list[int]:
        """Every delay that the settings of its members have caused."""
        return [delay_us for settings in self._read_delays.values() for _, delay_us in settings] or [0]

    def shortest_outage_us(self, owners: Iterable[str], ended_us: int) -> int:
        """Return the shortest stall that is an outage, given its end and the members that owned its partition.

        Only the record in progress excuses a stall. If a member finished one at that time, it is that member's.
        """
        members = list(self._read_delays if self.is_share_group else owners)  # in a share group, any may get a record
        finishers = [member for member in members if self._has_finished_at(member, ended_us)]
        working = finishers or members
        return OUTAGE_US + max((self._delay_of_record_us(member, ended_us) for member in working), default=0)

    def _has_finished_at(self, member: str, time_us: int) -> bool:
        return member in self.progress and bool(Period(time_us, time_us + 1).count_of(self.progress[member].times_us))

    def _delay_of_record_us(self, member: str, time_us: int) -> int:
        """Return the configured delay of the record that a member finished at a time, or may have been working on.

        A record keeps the settings with which it was begun. That was after the member had finished the previous one.
        """
        settings = self._read_delays.get(member, [(0, 0)])
        if len(settings) == 1:
            return settings[0][1]
        times_us = self.progress[member].times_us if member in self.progress else ()
        earlier = bisect_left(times_us, time_us)
        previous_finish_us = times_us[earlier - 1] if earlier else 0
        has_finished = self._has_finished_at(member, time_us)
        delays_us = []
        for (since_us, delay_us), (until_us, _) in pairwise([*settings, (time_us, 0)]):
            earliest_start_us = max(previous_finish_us, time_us - delay_us - OUTAGE_US)
            latest_start_us = (time_us - delay_us if has_finished else time_us) + OUTAGE_US
            may_have_applied = since_us <= latest_start_us and earliest_start_us <= until_us
            if may_have_applied:
                delays_us.append(delay_us)
        return max(delays_us, default=0)

    def streams_of(self, key: TopicPartition) -> Iterable[FetchStreams]:
        return self.fetch_streams.get(key, {}).values()

    def all_streams(self) -> Iterator[tuple[TopicPartition, str, FetchStreams]]:
        for key, by_client in self.fetch_streams.items():
            yield from ((key, client, streams) for client, streams in by_client.items())

    def unseen_wait_us(self, now_us: int) -> int:
        """Return how much longer than measured it may have waited, if another reader's fetches look like its own."""
        by_partition = ((self.records(key), streams) for key, _, streams in self.all_streams())
        waits_us = (wait for records, streams in by_partition for wait in streams.rivals_waits_us(records, now_us))
        return max(waits_us, default=0)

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
        return self.records(key).before(time_us).waiting(self.positions[key].offset_at(time_us - 1), time_us - age_us)
