"""Explains each jump of a recorded consumer's position.

A history has every seek and every poll. So any other jump is the library's: it resumed at a committed offset, or reset
its position. Libraries do not announce that, but brokers trace the lookups that it takes. Applications make the same
lookups to measure their lag, so one counts only in these cases:

- A poll continues at its offset.
- It belongs to a seek, and the group commits its offset without having polled the records before that.
- The library needed it, after an assignment or an invalid position, and no poll contradicts it.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.clients.cursor import ChangeCause, PositionChange, ReadCursor
from fencepost.analysis.clients.ledger import Ledger
from fencepost.analysis.clients.model import Client
from fencepost.analysis.clients.position_changes import diverges_at
from fencepost.analysis.clients.recorded.polls import NumberedEvent, PolledOffset
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.base.trace.clients import OffsetListed, RequestFailed
from fencepost.base.trace.groups import ConsumerAssigned, GroupAssigned, OffsetFetched
from fencepost.base.trace.histories import EARLIEST, LATEST, SeekCalled

_ENDS_BY_RESET_POLICY = {"earliest": (EARLIEST,), "latest": (LATEST,), "none": ()}


class _Jump(Struct, eq=False):
    """A position change that one of some consumers may have made, at a step of the trace.

    `is_expected`: the library had to make it, or the application called seek. `is_followed`: a poll continued there.
    """

    number: int
    change: PositionChange
    consumers: Sequence[Client]
    is_expected: bool
    is_followed: bool = False
    other_end: _Jump | None = None
    """An earlier lookup of the log's other end for the same reset. Only one of the two can be the consumer's."""


class _PendingReset(Struct):
    """Why a consumer has to look up one of the `ends` of the log. `jump` is its first such lookup."""

    cause: ChangeCause
    cause_us: int
    ends: tuple[int, ...]
    is_certain: bool
    jump: _Jump | None = None


class Positions:
    """Follows the `members` of a group through the steps of one partition. `observed` has its committed offsets."""

    def __init__(self, ledger: Ledger, observed: ReadCursor, members: Mapping[str, Client]) -> None:
        self._ledger = ledger
        self._observed = observed
        """The group's progress as the brokers saw it, which supplies its committed offsets."""
        self._members = members
        self._jumps: list[_Jump] = []
        """Every change of position that a member may have made, in order. Later polls show which ones happened."""
        self._latest_polled: dict[Client, PolledOffset] = {}
        """The last record that each consumer polled."""
        self._polled_us: dict[int, int] = {}
        """When each offset was last polled."""
        self._pending_resets: dict[Client, _PendingReset] = {}
        """The consumers that have to ask for the start or the end of the log, each with the reason."""
        self._without_position = set(members.values() if observed.ownership.owner is None else ())
        """The consumers that have been given the partition, and have no position yet."""
        self._latest_listings: dict[int, NumberedEvent] = {}
        """The latest ListOffsets response for each requested timestamp."""
        self._owner = ""
        """The ID of the member that the partition was last assigned to, or empty before the first assignment."""
        self._is_new_owner = False
        """Whether the partition has moved to another member, and no poll has followed a jump since."""
        self._position = -1
        """The group's position, or -1 before its first one."""

    def changes(self) -> list[tuple[int, PositionChange]]:
        """Return the position changes that happened, each with the number of its step.

        A jump happened if it was a seek or the library had to make it (`is_expected`), if a poll continued there
        (`is_followed`), or if a commit confirms it. The other lookups may only have measured the lag.
        """
        happened = (
            jump
            for jump in self._jumps
            if jump.is_expected or jump.is_followed or self._is_confirmed_by_commit(jump.change)
        )
        return [(jump.number, jump.change) for jump in happened]

    def _is_confirmed_by_commit(self, change: PositionChange) -> bool:
        """Whether the group committed the target of a forward seek without polling the records that it passed.

        If no record follows a seek to the end of the log, only that commit shows where the seek has led. A consumer
        that polled the records in between may have reached the same offset by reading, so its commit proves nothing.
        """
        is_forward_seek = change.cause == "seek" and 0 <= change.previous < change.offset
        if not is_forward_seek:
            return False
        by_members = (commit for commit in self._observed.commits.since_mark if not commit.is_by_operator)
        commit = next((commit for commit in by_members if commit.offset == change.offset), None)
        if commit is None:
            return False
        # A commit after the seek is in doubt only if those records were polled since the seek. A commit before the seek
        # is in doubt if they were ever polled.
        since_us = change.time_us if commit.time_us >= change.time_us else 0
        passed_offsets = range(change.previous, change.offset)
        return not any(offset in self._polled_us and self._polled_us[offset] >= since_us for offset in passed_offsets)

    def follow(self, step: NumberedEvent) -> None:
        """Apply an event other than a poll that may move a member's position, or make it look up a new one.

        Only a simulated consumer's calls are complete and in order with the brokers' events. `_senders` returns the
        members that a request can have come from.
        """
        group = self._observed.group
        match event := step.event:
            case SeekCalled() if step.node in self._members:
                self._on_seek(step, self._members[step.node], event.offset)
            case GroupAssigned() | ConsumerAssigned() if event.group == group:
                self._is_new_owner |= self._owner not in ("", event.member)
                self._owner, self._without_position = event.member, set(self._senders(step))
            case OffsetFetched() if event.group == group:
                self._on_offset_fetched(step, event)
            case RequestFailed(api="OffsetFetch"):
                for consumer in self._without_position.intersection(self._senders(step)):
                    # A library may reset its position if it cannot get the committed offset.
                    self._require_reset(consumer, "lookup-failed", step.time_us, is_certain=consumer.is_simulated)
            case RequestFailed(error="OFFSET_OUT_OF_RANGE"):
                # Another consumer may have the same client ID, so the error is not always this group's.
                is_groups_error = self._is_outside_log(step) or self._is_of_a_member(step.connection)
                for consumer in self._senders(step):
                    self._require_reset(consumer, "out-of-range", step.time_us, is_certain=is_groups_error)
            case OffsetListed():
                self._on_listed(step, event)

    def polled(self, delivery: PolledOffset) -> None:
        """Apply a polled record: find the jump from which its consumer has been reading, and set `delivery.change`.

        A jump is a possible change of position: a seek, or an offset that OffsetFetch or ListOffsets returned. The
        explanations are tried in this order:

        - an expected jump since the consumer's last poll, which is a seek or one that the library had to make;
        - no jump, because the record is the next after the consumer's previous one;
        - any other jump.
        """
        consumer = delivery.consumer
        self._polled_us[delivery.offset] = delivery.poll.time_us
        previous = self._latest_polled.get(consumer)
        first_recent = bisect_left(self._jumps, previous.poll.number if previous else 0, key=lambda jump: jump.number)
        since_last_poll = [jump for jump in self._jumps[first_recent:] if consumer in jump.consumers]

        followed = self._leading_to(delivery, [jump for jump in since_last_poll if jump.is_expected])
        if followed is None and previous is not None and self._is_next_record(previous.offset + 1, delivery):
            delivery.change = previous.change  # the consumer simply read on
            self._note_not_followed(consumer, since_last_poll)
        else:
            followed = followed or self._unexpected_jump(delivery, previous, since_last_poll)
            delivery.change, followed.is_followed = followed.change, True
            # If a reset looked up both ends of the log, the consumer went to this one and not to the other.
            if followed.other_end is not None:
                followed.other_end.is_expected = False
            self._without_position.discard(consumer)
            self._is_new_owner = False
            self._note_not_followed(consumer, [jump for jump in since_last_poll if jump.number > followed.number])

        if consumer.is_simulated:  # otherwise this poll may be traced late, and be older than the need for a reset
            self._pending_resets.pop(consumer, None)
        self._latest_polled[consumer], self._position = delivery, delivery.offset + 1

    def _unexpected_jump(self, delivery: PolledOffset, previous: PolledOffset | None, recent: Sequence[_Jump]) -> _Jump:
        """Return the jump that leads to a delivery, if no seek or required reset does. Add one if none fits.

        In the simulator, it must be among the `recent` ones, since the consumer's last poll. On real brokers, an older
        one may fit, because polls are traced late.
        """
        possible = recent if delivery.consumer.is_simulated else [jump for jump in self._jumps if not jump.is_followed]
        return self._leading_to(delivery, possible) or self._add_jump_without_lookup(delivery, previous, recent)

    @staticmethod
    def _note_not_followed(consumer: Client, bypassed: Sequence[_Jump]) -> None:
        """Record that a consumer did not follow some lookups. A seek is certain, because its history has it."""
        for jump in bypassed:
            if jump.change.cause != "seek":
                jump.consumers = [other for other in jump.consumers if other is not consumer]
                jump.is_expected &= bool(jump.consumers)

    def _leading_to(self, delivery: PolledOffset, jumps: Sequence[_Jump]) -> _Jump | None:
        """Return the latest of some jumps after which a delivery is the next record."""
        return next((jump for jump in reversed(jumps) if self._is_next_record(jump.change.offset, delivery)), None)

    def _is_next_record(self, position: int, delivery: PolledOffset) -> bool:
        """Whether a delivery is the next from a position: only markers, aborted and compacted records are between."""
        if position >= delivery.offset:
            return position == delivery.offset
        log, writes = delivery.log, self._ledger.writes
        between = log.by_appender(delivery.appender.epoch, max(position, log.compacted_below), delivery.offset)
        return not any(writes.consumable(log, appender, offsets) for appender, offsets in between)

    def _add_jump_without_lookup(
        self, delivery: PolledOffset, previous: PolledOffset | None, recent: Sequence[_Jump]
    ) -> _Jump:
        """Add a jump for a polled record that no seek and no OffsetFetch or ListOffsets response leads to.

        A consumer that detects a truncation returns to where the new leader's log ended (KIP-320). If the record is the
        next one from such an offset, that is the cause. Otherwise it is unknown. `recent` has the possible jumps since
        the `previous` record that this consumer polled.
        """
        if expected := [jump for jump in recent if jump.is_expected]:
            position = expected[-1].change.offset
        else:
            position = -1 if previous is None else previous.offset + 1
        log, poll = delivery.log, delivery.poll
        ends_at_elections = (leader.inherited.end for leader in log.leaders)
        truncations = (end for end in ends_at_elections if diverges_at(log, end, position))
        truncated_to = next((end for end in truncations if self._is_next_record(end, delivery)), None)
        change = PositionChange("unknown", poll.time_us, delivery.client, position, delivery.offset)
        if truncated_to is not None:
            change = replace(change, cause="truncation", offset=truncated_to)
        self._jumps.append(_Jump(poll.number, change, (), is_expected=True))
        return self._jumps[-1]

    def _senders(self, step: NumberedEvent) -> list[Client]:
        """Return the members that a request can have come from.

        On real brokers, a history may begin after its client's first requests. So a request from before every history
        belongs to the first member that fits it.
        """
        owners = (member for member in self._members.values() if member.may_own(step.connection))
        running = [member for member in owners if not member.has_ended(step.time_us)]
        if opened := [member for member in running if member.opened_us <= step.time_us]:
            return opened
        may_be_traced_late = [member for member in running if not member.is_simulated]
        return may_be_traced_late[:1]

    def _is_of_a_member(self, connection: ObservedConnection) -> bool:
        """Whether every recorded consumer that can have a connection is a simulated member of this group."""
        consumers = (client for client in self._ledger.histories.instances.values() if client.role == "consumer")
        return all(
            client.is_simulated and client.name in self._members for client in consumers if client.may_own(connection)
        )

    def _is_outside_log(self, step: NumberedEvent) -> bool:
        """Whether the group's position was below the log's start or beyond its end at the time of a step."""
        log = self._ledger.timeline.logs[self._observed.key][-1]
        leaders = [leader for leader in log.leaders if leader.began_us <= step.time_us]
        if self._position < 0 or not leaders:
            return False
        start = max((deletion.below for deletion in log.deletions if deletion.time_us <= step.time_us), default=0)
        return not start <= self._position <= leaders[-1].end_before(step.time_us)

    def _add_jump(
        self, step: NumberedEvent, change: PositionChange, consumers: Sequence[Client], *, is_expected: bool
    ) -> _Jump:
        """Add a jump that one of some consumers may have made. Only an expected one moves the group's position.

        `is_expected`: the application called seek, or the library had to make this jump.
        """
        change = replace(change, is_new_owner=self._is_new_owner)
        self._jumps.append(_Jump(step.number, change, consumers, is_expected))
        if is_expected:
            self._position = change.offset
        # These consumers have a position now, so a later OffsetFetch of theirs may only inspect the group's offset.
        if is_expected and change.cause != "out-of-range":  # that reset may have begun before the assignment
            self._without_position.difference_update(consumers)
        return self._jumps[-1]

    def _on_seek(self, step: NumberedEvent, consumer: Client, offset: int) -> None:
        """Add the jump of a seek, or wait for the ListOffsets response that tells where the seek leads.

        A seek to the start or the end of the log has a negative `offset`, which is the timestamp that ListOffsets takes
        for that end. On real brokers, the response may have been traced before the seek. So the latest such response is
        added as a possible jump, which counts only if a poll or a commit confirms it.
        """
        self._without_position.discard(consumer)
        self._pending_resets.pop(consumer, None)
        client = consumer.client_id or next(iter(self._observed.clients), consumer.name)
        change = PositionChange("seek", step.time_us, client, self._position, offset, cause_us=step.time_us)
        if offset >= 0:
            self._add_jump(step, change, [consumer], is_expected=True)
            return
        self._pending_resets[consumer] = _PendingReset(
            "seek", step.time_us, ends=(offset,), is_certain=consumer.is_simulated
        )
        if not consumer.is_simulated and offset in self._latest_listings:
            change = replace(change, offset=self._latest_listings[offset].event.offset, lookup=offset)
            self._add_jump(step, change, [consumer], is_expected=False)

    def _on_offset_fetched(self, step: NumberedEvent, event: OffsetFetched) -> None:
        """Add a jump to the committed offset, or note that a reset must follow if there is none.

        A consumer that has no position yet must act on the response, so its jump or reset is certain. A consumer that
        has one may only be inspecting the group's offset.
        """
        # Why the coordinator returned this offset, such as that an operator had reset it, or that it had expired.
        causes_by_response = self._observed.commits.explanations
        cause, cause_us = causes_by_response.get((step.time_us, event.offset), ("committed-offset", step.time_us))
        senders = self._senders(step)
        without_position = [sender for sender in senders if sender in self._without_position]
        for consumer in without_position:
            self._pending_resets.pop(consumer, None)
        if event.offset >= 0:
            change = PositionChange(cause, step.time_us, event.client, self._position, event.offset, cause_us=cause_us)
            self._add_jump(step, change, without_position or senders, is_expected=bool(without_position))
            return
        for consumer in senders:
            if consumer not in self._pending_resets:
                self._require_reset(consumer, cause, cause_us, is_certain=consumer in without_position)

    def _require_reset(self, consumer: Client, cause: ChangeCause, cause_us: int, *, is_certain: bool) -> None:
        """Note that a consumer has to look up the end of the log that its `auto.offset.reset` names.

        If its policy is not known, either end fits. Unless `is_certain`, the consumer may not need a reset at all.
        """
        pending = self._pending_resets.get(consumer)
        has_unfinished_seek = pending is not None and pending.cause == "seek" and pending.jump is None
        if not has_unfinished_seek:  # that seek replaces the invalid position
            ends = _ENDS_BY_RESET_POLICY.get(consumer.reset_policy, (EARLIEST, LATEST))
            self._pending_resets[consumer] = _PendingReset(cause, cause_us, ends, is_certain)

    def _on_listed(self, step: NumberedEvent, event: OffsetListed) -> None:
        """Add the jump that a ListOffsets response leads to, if a consumer had to look up that end of the log.

        A consumer has a pending reset if it lacks a valid position, or has sought to the start or the end of the log.
        The reset lists the `ends` that the consumer may go to, and remembers the `jump` of the first matching response.

        If the reset is certain, the consumer is assumed to follow that first response (`is_expected`). A later response
        needs confirmation, because the application may only have been measuring its lag.
        """
        self._latest_listings[event.timestamp] = step
        resetting = [member for member in self._senders(step) if member in self._pending_resets]
        waiting = [member for member in resetting if event.timestamp in self._pending_resets[member].ends]
        if not waiting:
            return
        # Prefer a reset that no lookup has served yet, then a certain one, and then the latest.
        resets = (self._pending_resets[member] for member in waiting)
        reset = max(resets, key=lambda reset: (reset.jump is None, reset.is_certain, reset.cause_us))
        first_jump = reset.jump
        if first_jump is not None and first_jump.change.lookup == LATEST and event.timestamp == EARLIEST:
            # Both ends match only if `auto.offset.reset` is not known. The lookup of the latest offset may then have
            # measured the lag, so it is no longer assumed that the consumer went there.
            first_jump.is_expected = False

        previous = self._position if first_jump is None else first_jump.change.previous
        change = PositionChange(
            reset.cause,
            step.time_us,
            event.client,
            previous,
            event.offset,
            lookup=event.timestamp,
            cause_us=reset.cause_us,
        )
        jump = self._add_jump(step, change, waiting, is_expected=reset.is_certain and first_jump is None)
        if first_jump is not None and first_jump.change.lookup != event.timestamp:
            jump.other_end = first_jump
        for consumer in waiting:
            self._pending_resets[consumer].jump = self._pending_resets[consumer].jump or jump
