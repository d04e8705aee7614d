"""Tells a group's fetches of a partition from those of another reader with the same client ID.

A Fetch request names no group, so only its connection shows who sent it. A connection is an *outsider* if it was
reading before the group got the partition, or if it began elsewhere in the log while the group's connection read on.
Its fetches are no progress. But one that begins where the group would, at its committed offset if it has one, may be a
member that was slower to start than another reader. A connection from another library than the members' never counts.

Any other connection may be the group's. If two such *rivals* read side by side, the fetches of both count as progress,
and the slower one shows how much longer than measured the group may have waited.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from msgspec import Struct
from msgspec.structs import replace

from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.outages.thresholds import HANDOVER_US
from fencepost.analysis.outages.tracking.backlog import ReadyRecords


class FetchStream(Struct, eq=False):
    """The fetches of one partition on one connection. The latest had the offsets from `first` up to `end`."""

    connection: ObservedConnection
    began_us: int
    first: int
    end: int
    longest_wait_us: int = 0
    joined_elsewhere: bool = False
    """Whether it began beside another reader, and neither at that reader's position nor at the group's start."""

    def is_continued_by(self, connection: ObservedConnection, offset: int) -> bool:
        """Whether a new connection may be this reader's, after a reconnection or a change of leader."""
        if self.connection.closed_us is not None:
            return True
        if not self.first <= offset <= self.end or self.connection.is_on_other_host(connection):
            return False
        return connection.node != self.connection.node or connection.opened_us > self.began_us

    def wait_us(self, records: ReadyRecords, offset: int, now_us: int) -> int:
        """Return how long the record at an offset has been ready for it."""
        ready_us = records.since_us(offset)
        return 0 if ready_us is None else now_us - max(ready_us, self.began_us)


def _has_left(old: ObservedConnection, new: ObservedConnection) -> bool:
    """Whether a connection's reader needs a new one, because it is closed or leads to a former leader."""
    return old.closed_us is not None or old.node != new.node


class FetchStreams:
    """The connections that read one partition with the client ID of one of a group's members."""

    def __init__(self, earlier: Iterable[FetchStream], now_us: int) -> None:
        """Begin at the group's first assignment. The `earlier` streams have read the partition with that client ID."""
        self._streams: dict[ObservedConnection, FetchStream] = {}
        self._outsiders = {one.connection: one.end for one in earlier if one.began_us < now_us - HANDOVER_US}
        """The offset at which each continues. The margin allows for the clocks of two brokers."""
        self._former_owners: set[ObservedConnection] = set()
        """Each may have one more fetch in flight."""
        self._replaced: dict[ObservedConnection, FetchStream] = {}
        """The streams that another connection seemed to continue. One that fetches again is a rival after all."""
        self._successors: dict[ObservedConnection, tuple[ObservedConnection, int]] = {}
        """By replaced connection: the one that seemed to continue it, and from which offset."""
        self._owners: list[str] = []
        self._before_new_owner: set[ObservedConnection] = set()
        """The connections that were reading when the partition changed hands. They may stay open without fetching."""
        self._libraries: set[str] = set()
        self._assigned_us = self.owned_since_us = now_us
        self.readers = 0
        """The most readers that were seen at one time, including outsiders."""

    def assign(self, member: str, now_us: int, library: str = "") -> bool:
        """Give the partition to a member, and return whether another had it. The only reader so far then loses it."""
        has_changed_hands = self._owners[-1:] not in ([], [member])
        self._libraries.add(library)
        self.owned_since_us = now_us
        if self._owners[-1:] != [member]:
            self._owners.append(member)
            self._before_new_owner.update(self._streams)
            if len(self._streams) == 1:
                self._former_owners.add(self._streams.popitem()[0])
        return has_changed_hands

    def note_handover(self) -> None:
        """The partition has changed hands in some group, so one of several readers may be the former owner."""
        if len(self._streams) > 1:
            self._before_new_owner.update(self._streams)

    def add_idle_rival(self, connection: ObservedConnection, offset: int) -> None:
        """Add a connection that has looked up the group's first offset, and has not fetched from it."""
        if not self._streams:
            self._streams[connection] = FetchStream(connection, self.owned_since_us, offset, offset)

    def fetched(
        self,
        connection: ObservedConnection,
        offsets: Sequence[int],
        records: ReadyRecords,
        now_us: int,
        committed: int | None = None,
    ) -> bool:
        """Follow a fetch, and return whether it may be the group's. `committed` is the group's offset."""
        first, end = offsets[0], offsets[-1] + 1
        if not connection.may_use(self._libraries):
            return False
        if self._outsiders.pop(connection, None) == first:  # after a jump, it may be following an assignment
            self._outsiders[connection] = end
            return False
        if connection in self._former_owners:
            self._former_owners.remove(connection)
            return True
        has_changed_hands = len(self._owners) > 1  # a new owner begins elsewhere too, while a former one may read on
        if connection in self._successors:
            self._replace_another(*self._successors.pop(connection))
        stream = self._streams.get(connection) or self._replaced.get(connection)
        if stream is None:
            may_be_first_fetch = committed in (None, first) and not has_changed_hands
            stream = self._add(connection, first, now_us, may_be_first_fetch=may_be_first_fetch)
            if may_be_first_fetch and (ready_us := records.since_us(first)) is not None:
                stream.longest_wait_us = max(stream.longest_wait_us, now_us - max(ready_us, self._assigned_us))
        self._streams[connection] = stream
        stream.longest_wait_us = max(stream.longest_wait_us, stream.wait_us(records, first, now_us))
        stream.first, stream.end = first, end
        if len(self._streams) > 1 and not (stream.joined_elsewhere or has_changed_hands):
            self._exclude_latecomers()
        if committed is not None:
            self._retire_closed(committed)
        self.readers = max(self.readers, len(self._streams) + len(self._outsiders))
        return True

    def rivals_waits_us(self, records: ReadyRecords, now_us: int) -> Iterator[int]:
        """Yield the past and the present wait of each connection that may be the group's, if it had a rival."""
        if self.readers > 1:
            for stream in self._streams.values():
                yield stream.longest_wait_us
                has_reconnected = stream.connection in self._replaced and stream.connection.closed_us is not None
                if not has_reconnected:
                    yield stream.wait_us(records, stream.end, now_us)

    def _add(
        self, connection: ObservedConnection, offset: int, now_us: int, *, may_be_first_fetch: bool
    ) -> FetchStream:
        """Continue a reader's stream on its new connection, or begin the stream of another reader."""
        # An outsider reconnects too, and its new connection cannot be told from the group's.
        at_offset = (one for one, end in self._outsiders.items() if end == offset)
        moved = (one for one in at_offset if self._streams or _has_left(one, connection))
        if (outsider := next(moved, None)) is not None:
            del self._outsiders[outsider]
            return FetchStream(connection, now_us, offset, offset)
        those_gone_first = sorted(self._streams.values(), key=lambda one: not _has_left(one.connection, connection))
        stream = next((known for known in those_gone_first if self._continues(known, connection, offset)), None)
        if stream is None:
            is_elsewhere = all(not known.first <= offset <= known.end for known in self._streams.values())
            joined_elsewhere = bool(self._streams) and is_elsewhere and not may_be_first_fetch
            return FetchStream(connection, now_us, offset, offset, joined_elsewhere=joined_elsewhere)
        if may_be_first_fetch and offset < stream.first:  # a reader that reconnects does not go back that far
            self.readers = max(self.readers, 2)
        self._replaced[stream.connection] = self._streams.pop(stream.connection)
        self._successors[stream.connection] = connection, offset
        return replace(stream, connection=connection)

    def _replace_another(self, successor: ObservedConnection, offset: int) -> None:
        """The reader that a new owner seemed to continue reads on, so the former owner is another at that offset."""
        for connection, stream in self._streams.items():
            may_be_former_owner = connection in self._before_new_owner and connection is not successor
            if may_be_former_owner and successor in self._streams and stream.is_continued_by(successor, offset):
                continued = self._streams[successor]
                continued.longest_wait_us = max(continued.longest_wait_us, stream.longest_wait_us)
                self._replaced[connection] = self._streams.pop(connection)
                self._successors[connection] = successor, offset
                return

    def _continues(self, stream: FetchStream, connection: ObservedConnection, offset: int) -> bool:
        is_still_there = stream.connection.is_open_beside(connection)
        if is_still_there and stream.connection not in self._before_new_owner:
            return False
        return stream.is_continued_by(connection, offset)

    def _retire_closed(self, committed: int) -> None:
        """No record waits for a closed connection that the group has committed past."""
        for connection, stream in self._streams.items():
            if connection.closed_us is not None and stream.end < committed:
                self._replaced[connection] = stream

    def _exclude_latecomers(self) -> None:
        """The established connection has read on, so those that began elsewhere have not replaced it."""
        for stream in [stream for stream in self._streams.values() if stream.joined_elsewhere]:
            self._outsiders[stream.connection] = self._streams.pop(stream.connection).end
