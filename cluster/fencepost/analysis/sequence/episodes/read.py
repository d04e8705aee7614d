"""A record, from its send until a group or consumer has processed it, processed it again, or moved past it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.of_read import ReadWait
from fencepost.analysis.account.records import Record
from fencepost.analysis.outages.outage import duration_text
from fencepost.analysis.sequence.circumstances import Circumstances, latest
from fencepost.analysis.sequence.conversation import Conversation, awaited
from fencepost.analysis.sequence.episodes.client_messages import client_failures, is_setback
from fencepost.analysis.sequence.episodes.episode import Episode, Events, part_of, partition_of
from fencepost.analysis.sequence.episodes.record import Write
from fencepost.analysis.sequence.faults import faults_in_the_way
from fencepost.analysis.sequence.followed_record import FollowedRecord
from fencepost.analysis.sequence.sends import value_of
from fencepost.base.trace.events import PhaseBegan, RecordConsumed, RecordSent, Traced
from fencepost.base.trace.groups import (
    GroupStateChanged,
    OffsetCommitted,
    OffsetRemoved,
)
from fencepost.base.trace.selection import select
from fencepost.base.trace.shares import ShareRecordProcessed, ShareRecordsAcquired, ShareStartOffsetStored
from fencepost.base.trace.transactions import TransactionEnded
from fencepost.base.trace.waits import WorkloadStarted
from fencepost.base.units import US_PER_SECOND
from fencepost.protocol.capture.message import CapturedMessage

_COMMIT_APIS = ("OffsetCommit", "TxnOffsetCommit")


def members_of(conversation: Conversation, harm: Harm) -> list[str]:
    """Return the built-in clients that a harm concerns. Only they report what they process."""
    started = select(conversation.trace, WorkloadStarted)
    return sorted(
        {start.node for start in started if start.node == harm.client or "" != harm.group == start.event.group}
    )


def processed_by(conversation: Conversation, members: list[str]) -> Events:
    """Return the events with which some consumers finished records. A record that is released is not finished."""
    events: Iterator[Traced[Any]] = select(conversation.trace, RecordConsumed, ShareRecordProcessed)
    return [
        traced
        for traced in events
        if traced.node in members and getattr(traced.event, "acknowledgement", "") != "release"
    ]


def read_episode(conversation: Conversation, harm: Harm, record: FollowedRecord) -> Episode:
    """Return the episode of a record that a leader appended, for the reader that a harm concerns."""
    read = _Read(conversation, harm, record)
    messages = read.messages()
    return Episode.of(
        read.title(), messages, read.events(messages), partition=str(record.partition), waiting_for=read.waiting_for
    )


class _Read:
    def __init__(self, conversation: Conversation, harm: Harm, record: FollowedRecord) -> None:
        self._conversation, self._record, self._group = conversation, record, harm.group
        self._partition = str(record.partition)
        self._path = next((copy for copy in record.copies if copy.loss is None), record.copies[-1])
        self._offset = self._path.offset
        self._circumstances = Circumstances(conversation, self._partition)
        self._write = Write(conversation, record, self._circumstances)
        self._members = members_of(conversation, harm)
        self._progress = [
            traced
            for traced in processed_by(conversation, self._members)
            if partition_of(traced.event) == self._partition
        ]
        since_append = [traced for traced in self._progress if traced.time_us >= self._path.append.time_us]
        self._processings = list(filter(self._is_of_record, since_append))
        self._ends = self._processings[: 2 if harm.kind == "read" else 1]
        """The processings that are drawn, or else the event with which the reader moved past the record."""
        self._ends = self._ends or self._passing(since_append)[:1]
        read_back = [began for began in select(conversation.trace, PhaseBegan) if began.event.phase == "read-back"]
        self._start_us = max(record.start_us, conversation.zero_us)
        self._end_us = (self._ends or read_back or conversation.trace)[-1].time_us
        self._of_members = list(conversation.messages.between(self._start_us, self._end_us, parties=self._members))
        self._states = self._of_group(GroupStateChanged)
        wait = replace(harm, start_s=conversation.seconds(self._start_us), end_s=conversation.seconds(self._end_us))
        stored = Record(record.partition, record.producer, record.start_us, self._offset)
        self._read_wait = ReadWait(conversation.run, stored, wait)

    def _of_group(self, *kinds: Any) -> Events:
        """Return the group's events of some kinds, except those about other partitions."""
        events: Events = [
            traced for traced in select(self._conversation.trace, *kinds) if traced.event.group == self._group
        ]
        return [
            traced
            for traced in events
            if not hasattr(traced.event, "topic") or partition_of(traced.event) == self._partition
        ]

    def _is_of_record(self, processed: Traced[Any]) -> bool:
        send = self._record.send
        return bool(processed.event.value == value_of(send) if send else processed.event.offset == self._offset)

    def _passing(self, processed: Events) -> Events:
        if starts := self._of_group(ShareStartOffsetStored):  # a share group finishes records in any order
            return [start for start in starts if start.event.start_offset > self._offset]
        return [traced for traced in processed if traced.event.offset > self._offset]

    def title(self) -> str:
        name, reader = f"{self._partition}@{self._offset}", "The group" if self._group else self._members[0]
        waited = duration_text((self._end_us - self._start_us) / US_PER_SECOND)
        if not self._ends:
            return f"{reader} has not processed {name} when the run ends."
        first, last = self._ends[0], self._ends[-1]
        if not self._processings:
            offset = last.event.start_offset if isinstance(last.event, ShareStartOffsetStored) else last.event.offset
            return f"{reader} never processes {name}, and continues at offset {offset}."
        if first is not last:
            return f"{first.node} processes {name}, and {last.node} processes it again."
        return f"{first.node} processes {name} after {waited}."

    def messages(self) -> list[CapturedMessage]:
        """Return the record's write and fetches, and what moved or held up the reader's position."""
        chosen = [
            message for message in self._write.messages if message.api == "Produce" and message.time_us > self._start_us
        ]
        commits: set[int | None] = set()
        is_committed = False
        for message in self._of_members:
            part = part_of(message, self._partition)
            if message.api in _COMMIT_APIS and not is_committed and part.get("committed_offset", -1) > self._offset:
                commits.add(message.id)
                chosen.append(message)
            elif message.request_id in commits:
                is_committed = not is_setback(message, self._partition)
                chosen.append(message)
            elif self._moves_position(message) or is_setback(message, self._partition):
                chosen.append(message)
        return chosen

    def _moves_position(self, message: CapturedMessage) -> bool:
        part = part_of(message, self._partition)
        if message.api in ("Fetch", "ShareFetch"):
            offsets = self._offset, *(end.event.offset for end in select(self._ends, RecordConsumed))
            batches = part.get("records") or ()
            return any(
                batch["base_offset"] <= offset <= batch["last_offset"] for batch in batches for offset in offsets
            )
        if message.api == "LeaveGroup":
            return not message.is_response
        if message.api == "ListOffsets":
            has_jumped = len(self._ends) > 1 or (self._ends and not self._processings)
            return bool(part and has_jumped)
        return bool(part) and message.api == "OffsetFetch"

    def events(self, messages: list[CapturedMessage]) -> Events:
        conversation, start_us, end_us = self._conversation, self._start_us, self._end_us
        coordinators = {state.node for state in self._states}
        parties = {*self._members, *coordinators, self._record.producer, *self._circumstances.parties(start_us, end_us)}
        locks = self._of_group(ShareRecordsAcquired)
        sent = conversation.events(start_us, self._path.append.time_us, RecordSent)
        events = [
            *(traced for traced in sent if self._record.send and traced.event == self._record.send.record),
            *self._path.events("appended", "committed"),
            *self._path.events("deleted", "topic-deleted")[:1],
            *self._circumstances.changes(start_us, end_us),
            *client_failures(conversation, self._members, start_us, end_us),
            *(state for state in self._states if state.event.state != "CompletingRebalance"),
            *self._of_group(OffsetRemoved),
            *(lock for lock in locks if lock.event.first_offset <= self._offset <= lock.event.last_offset),
            *filter(self._is_of_record, self._of_group(ShareRecordProcessed)),
            *self._ends,
        ]
        if self._is_blocked((start_us + end_us) // 2):
            markers = conversation.events(start_us, end_us, TransactionEnded)
            events += [marker for marker in markers if partition_of(marker.event) == self._partition][-1:]
            parties |= {
                start.node for start in select(conversation.trace, WorkloadStarted) if start.event.transactional_id
            }
        faults = faults_in_the_way(conversation, start_us, end_us, parties, messages)
        return faults + [traced for traced in events if start_us <= traced.time_us <= end_us]

    def _is_blocked(self, time_us: int) -> bool:
        """Whether the reader's last fetch with read_committed found the record beyond the last stable offset."""
        fetches = [message for message in self._of_members if message.api == "Fetch" and message.time_us <= time_us]
        if not any(fetch.field("isolation_level") for fetch in fetches):
            return False
        responses = (part_of(fetch, self._partition) for fetch in reversed(fetches) if fetch.is_response)
        part = next(filter(None, responses), None)
        return part is not None and bool(part["last_stable_offset"] <= self._offset < part["high_watermark"])

    def waiting_for(self, time_us: int) -> str:
        if time_us < self._start_us:
            return ""
        if self._path.commit is None or time_us < self._path.commit.time_us:
            return self._write.waiting_for(time_us)
        if not latest(self._processings, time_us):
            return awaited(self._read_wait, time_us)
        commit = latest(self._of_group(OffsetCommitted), time_us)
        return f"The group's last commit is offset {commit.event.offset}" if commit else "No offset is committed"
