"""One group's progress in one partition: what it received and processed, and every change of its position."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Literal, NamedTuple

from msgspec import Struct, field

from fencepost.analysis.cluster.deleted_names import DeletedNames, drop_keys
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.logs.timeline import Leadership, PartitionLog
from fencepost.base.ids import TopicPartition

ChangeCause = Literal[
    "committed-offset",
    "operator-reset",
    "no-offset",
    "offset-expired",
    "offset-deleted",
    "offset-lost",
    "out-of-range",
    "truncation",
    "refetch",
    "seek",
    "lookup-failed",
    "unknown",
]


class TimedOffset(NamedTuple):
    """An offset at a time. It covers only the records that existed then, because a truncated offset is reused."""

    offset: int
    time_us: int


class Report(NamedTuple):
    """An application reported that it has processed the record that a leader appended at an offset."""

    appender: Leadership
    offset: int
    time_us: int


class Abort(NamedTuple):
    """A transaction was aborted while a group had received records from `offset` on, and had not committed them."""

    producer_id: int
    offset: int
    time_us: int


class BeforeAbort(NamedTuple):
    """The offsets that were `reported` and uncommitted at an abort, and those with no sign of being done again."""

    reported: Ranges
    possibly_undone: Ranges


class LedgerCommit(Struct):
    """A committed offset. `is_by_operator`: it was not written by a consumer of the group."""

    offset: int
    time_us: int
    client: str
    is_by_operator: bool = False

    def as_reset(self, previous: int) -> PositionChange:
        """Return the jump from the position `previous` that an operator's commit causes."""
        return PositionChange(
            "operator-reset", self.time_us, client="", previous=previous, offset=self.offset, cause_us=self.time_us
        )


class PositionChange(Struct, frozen=True):
    """A jump of a consumer's position to `offset`, as opposed to advancing by reading.

    `previous` is -1 for a group's first position. `lookup` is the timestamp of its ListOffsets request, if it made one.
    `cause_us` is when the offset was committed, removed or lost. `is_by_other`: the previous fetch came from another
    instance.
    """

    cause: ChangeCause
    time_us: int
    client: str
    previous: int
    offset: int
    lookup: int | None = None
    cause_us: int = 0
    is_new_owner: bool = False
    is_by_other: bool = False


class RecordRange(Struct):
    """Consecutive records of one leader that a client fetched, or processed again, since `change`."""

    appender: Leadership
    first: int
    end: int
    time_us: int
    client: str
    change: PositionChange | None
    committed_only: bool = False
    """Whether they were fetched with isolation.level=read_committed."""

    @property
    def offsets(self) -> range:
        """The offsets of the run's records."""
        return range(self.first, self.end)

    @property
    def follows_rewind(self) -> bool:
        """Whether these records were fetched because the group's own consumer went back to them.

        `change` is the latest jump of the position before these records. It must have gone back over the first of them:
        a jump from 10 to 5 explains a range that begins at 5 to 9. After an operator's reset, the jump was the reset's,
        and the consumer only resumes there.

        A Fetch request names no group, so an apparent jump may really be an unrelated consumer with the same client ID.
        That is suspected if the jump looks like a seek or a repeated fetch, and came from another instance than the
        previous fetch, although the partition has no new owner.
        """
        change = self.change
        if change is not None and change.cause == "operator-reset":
            return change.offset <= self.first
        if change is None or not change.offset <= self.first < change.previous:
            return False
        is_unexplained = change.cause in ("seek", "refetch")
        may_be_other_reader = change.is_by_other and is_unexplained and not change.is_new_owner
        return not may_be_other_reader


class Owner(Struct, frozen=True):
    """The member that a partition is assigned to, and its connection to the coordinator."""

    member: str
    connection: ObservedConnection
    is_static: bool
    since_us: int


def _ranges_by_appender() -> defaultdict[Leadership, Ranges]:
    return defaultdict(Ranges)


class Ownership(Struct):
    """Which member of a group has a partition, and when the instance that read it last changed."""

    owner: Owner | None = None
    hosts: set[str] = field(default_factory=set)
    """The machines from which its owners have connected. An empty name is a machine that is not known."""
    first_assigned_us: int | None = None
    has_new_owner: bool = False
    is_resuming: bool = False
    """The partition was assigned, and nothing has been fetched since."""
    is_revoked: bool = False
    """The coordinator has told the owner to give the partition up, and has not assigned it again."""
    replaced_us: int | None = None
    """When an instance that had received records was last killed, stopped or replaced."""
    vanished_us: int | None = None
    """When the partition's owner disconnected without leaving the group, unless it has reconnected since."""

    def mark(self) -> None:
        """Forget the instances that ended in earlier tests."""
        self.replaced_us = self.vanished_us = None


class Commits(Struct):
    """A group's committed offset in a partition. The fields from `loaded` on cover the time since the last mark."""

    latest: LedgerCommit | None = None
    by_log: dict[PartitionLog, TimedOffset] = field(default_factory=dict)
    """The latest offset in each incarnation of the topic."""
    removal: tuple[str, int] | None = None
    """Why and when the committed offset was removed, if no commit followed."""
    loaded: int | None = None
    """The offset that a new coordinator found in its log, or -1 for none, if no commit followed."""
    since_mark: list[LedgerCommit] = field(default_factory=list)
    explanations: dict[tuple[int, int], tuple[ChangeCause, int]] = field(default_factory=dict)
    """By the time and offset of an OffsetFetch response: the `cause` and `cause_us` of a position that follows it."""
    first_request_us: int | None = None
    """When the group first requested a commit after it had received records."""
    has_plain: bool = False
    has_transactional: bool = False
    aborts: list[Abort] = field(default_factory=list)

    def after_mark(self) -> Commits:
        """Return what a new test begins with: the committed offset, without the commits that led to it."""
        return Commits(self.latest, self.by_log, self.removal)


class Ambiguity(Struct):
    """What the evidence since the last mark cannot decide. A check that depends on it is inconclusive."""

    maybe_aborted: Ranges = field(default_factory=Ranges)
    """The offsets whose outcome depends on whether some work was part of an aborted transaction."""
    unwritten_report: int | None = None
    """An offset that was reported as processed when no record had it. Such a report is ignored."""
    possible_repeats: Ranges = field(default_factory=Ranges)
    """The reused offsets whose second report was attributed to another record, and may be for the same one."""
    possible_skips: dict[int, int] = field(default_factory=dict)
    """The reused offsets whose only report may be for the lost record, with the time of that report."""
    is_shared: bool = False
    """Whether a cursor has the fetches of two readers that cannot be told apart, of which only one is the group's."""


class ReadCursor(Struct, eq=False):
    """One group in one partition. A cursor without a `group` collects the fetches of a client ID that have none.

    Coordinators provide `ownership` and `commits`. The rest comes from fetches, or from the members' histories.
    """

    group: str
    key: TopicPartition
    clients: dict[str, None] = field(default_factory=dict)
    ownership: Ownership = field(default_factory=Ownership)
    commits: Commits = field(default_factory=Commits)
    ambiguity: Ambiguity = field(default_factory=Ambiguity)
    is_recorded: bool = False
    """Whether it was built from the histories of the group's members, and not inferred from fetches."""

    # The latest fetch
    connection: ObservedConnection | None = None
    last_fetch: range = range(0)
    fetched_us: int = 0
    client_fetches: dict[str, range] = field(default_factory=dict)
    """Each client ID's latest fetch."""

    # The position
    position: int = -1
    positions: dict[PartitionLog, TimedOffset] = field(default_factory=dict)
    last_processed: int = -1
    first_change: PositionChange | None = None
    start: int | None = None
    """The position at the last mark, or else the first one. Older records below it are out of scope."""
    marked_position: int | None = None

    # What has happened since the last mark
    is_active: bool = False
    changes: list[PositionChange] = field(default_factory=list)
    delivered: defaultdict[Leadership, Ranges] = field(default_factory=_ranges_by_appender)
    deliveries: list[RecordRange] = field(default_factory=list)
    redeliveries: list[RecordRange] = field(default_factory=list)
    fetched_compacted: Ranges = field(default_factory=Ranges)
    """The offsets that it fetched after a compaction had covered them, so that they may have had no record."""
    processed: defaultdict[Leadership, Ranges] = field(default_factory=_ranges_by_appender)
    repeats: list[RecordRange] = field(default_factory=list)
    first_reports: list[Report] = field(default_factory=list)
    """The first report of each record, in the order of processing. Built-in workloads process in the log's order."""
    rolled_back: Ranges = field(default_factory=Ranges)
    """The offsets that were processed only in aborted transactions."""
    abandoned: Ranges = field(default_factory=Ranges)
    """The offsets whose consumers have ended, and that a successor has sought past."""

    @property
    def fetched(self) -> Mapping[Leadership, Ranges]:
        """The offsets that were fetched from each leader, or nothing if the cursor was built from histories.

        Without histories, a report of processing can be matched to one of these records only by its offset.
        """
        return {} if self.is_recorded else self.delivered

    @property
    def has_used_last_fetch(self) -> bool:
        """Whether a report or a commit shows that the latest fetch was not discarded."""
        is_committed = self.commits.latest is not None and self.commits.latest.time_us > self.fetched_us
        return is_committed or self.last_processed in self.last_fetch

    @property
    def first_unused(self) -> int | None:
        """The first offset of the latest fetch that is neither reported nor committed, so it may not have arrived."""
        committed = -1 if self.commits.latest is None else self.commits.latest.offset
        offset = max(self.last_fetch.start, self.last_processed + 1, committed)
        return offset if offset in self.last_fetch else None

    def may_be_member(self, connection: ObservedConnection) -> bool:
        """Whether a connection can belong to one of the partition's owners, as far as its host shows."""
        hosts = self.ownership.hosts
        if not hosts or "" in hosts or not connection.machine:  # one of the machines is not known
            return True
        return connection.machine in hosts

    def is_owned_elsewhere(self, connection: ObservedConnection) -> bool:
        """Whether the partition's owner is known to be on another machine than a connection."""
        machine = "" if self.ownership.owner is None else self.ownership.owner.connection.machine
        return bool(machine and connection.machine) and machine != connection.machine

    def is_read_by_other(self, connection: ObservedConnection) -> bool:
        """Whether the latest fetch came from another instance than a connection's."""
        return self.connection is not None and self.connection.is_other_instance(connection)

    def mark(self) -> None:
        """Begin a new test on a shared cluster, and forget what was fetched and processed in earlier ones.

        The group's `start` becomes its current position or its committed offset, whichever is higher. If it has neither
        (a position of -1 means none), `start` stays as it is.
        """
        if self.position >= 0 or self.commits.latest is not None:
            self.start = max(self.position, 0 if self.commits.latest is None else self.commits.latest.offset)
        self.marked_position, self.is_active = self.start, False
        self.ownership.mark()
        self.commits, self.ambiguity = self.commits.after_mark(), Ambiguity()
        self.delivered, self.processed, self.fetched_compacted = _ranges_by_appender(), _ranges_by_appender(), Ranges()
        self.deliveries, self.redeliveries, self.repeats, self.changes, self.first_reports = [], [], [], [], []

    def forget(self, gone: DeletedNames) -> None:
        """Release what was read from the deleted topics that had this partition's name."""
        leaders = {leader for log in self.positions if log.is_among(gone) for leader in log.leaders}
        drop_keys(lambda log: log.is_among(gone), self.positions, self.commits.by_log)
        if leaders:
            drop_keys(lambda leader: leader in leaders, self.delivered, self.processed)
            for runs in (self.deliveries, self.redeliveries, self.repeats):
                runs[:] = [run for run in runs if run.appender not in leaders]
            self.first_reports = [report for report in self.first_reports if report.appender not in leaders]

    def set_position(self, change: PositionChange, log: PartitionLog) -> None:
        """Record a jump of the position. The first one also sets where the group started."""
        self.changes.append(change)
        if self.first_change is None:
            self.first_change = change
        if self.start is None:
            self.start = change.offset
        self.position, self.positions[log] = change.offset, TimedOffset(change.offset, change.time_us)
        self.is_active = True

    def deliver(
        self, appender: Leadership, first: int, end: int, time_us: int, client: str, *, committed_only: bool
    ) -> None:
        """Record that a client fetched records that one leader had appended."""
        delivered = self.delivered[appender]
        change = self.changes[-1] if self.changes else None
        if first < delivered.end:
            for again in delivered.within(first, end):
                _extend(self.redeliveries, RecordRange(appender, again.start, again.stop, time_us, client, change))
        delivered.add(first, end)
        _extend(self.deliveries, RecordRange(appender, first, end, time_us, client, change, committed_only))

    def latest_delivery(self, offset: int, client: str = "") -> RecordRange | None:
        """Return the latest fetch of an offset by one client, or by any."""
        for run in reversed(self.deliveries):
            if run.first <= offset < run.end and client in ("", run.client):
                return run
        return None

    def unprocessed_predecessor(self, fetch: RecordRange, offset: int) -> RecordRange | None:
        """Return the fetch of another record that had the same `offset` as one in `fetch`, and is still unprocessed.

        After a truncation, the group may have received both the lost record and its replacement at one offset. An
        application's report of processing names only the offset, so it may be for the lost record. The two records are
        told apart by the leaders that appended them.
        """
        other_leaders = [
            leader for leader, offsets in self.delivered.items() if leader is not fetch.appender and offset in offsets
        ]
        if not other_leaders:
            return None
        # If the record in `fetch` was fetched twice, a second report is taken to be for that record again. The
        # exception is an offset in `possible_skips`, whose first report may already have been for the lost record.
        is_fetched_again = any(
            again.appender is fetch.appender and offset in again.offsets for again in self.redeliveries
        )
        if is_fetched_again and offset not in self.ambiguity.possible_skips:
            return None
        for other in reversed(self.deliveries):
            if (
                other.appender in other_leaders
                and offset in other.offsets
                and offset not in self.processed[other.appender]
            ):
                return other
        return None

    def process(
        self, appender: Leadership, offset: int, time_us: int, client: str, change: PositionChange | None
    ) -> None:
        """Record that a record was processed. If that is a repeat, `change` led to it."""
        processed = self.processed[appender]
        if offset not in processed:
            processed.add(offset, offset + 1)
            return
        _extend(self.repeats, RecordRange(appender, offset, offset + 1, time_us, client, change))

    def adopt(self, other: ReadCursor) -> None:
        """Take over the fetches of a client that has been identified as this group's consumer.

        `other` has collected them while the client's group was unknown, because a Fetch request names no group. They
        replace this cursor's own fetches and position.
        """
        self.connection, self.last_fetch, self.position = other.connection, other.last_fetch, other.position
        self.positions, self.first_change, self.start = other.positions, other.first_change, other.start
        self.delivered, self.deliveries, self.redeliveries = other.delivered, other.deliveries, other.redeliveries
        self.changes, self.fetched_us, self.ownership.is_resuming = other.changes, other.fetched_us, False
        self.fetched_compacted, self.ambiguity.is_shared = other.fetched_compacted, other.ambiguity.is_shared
        self.clients |= other.clients

    def continue_with(self, other: ReadCursor) -> None:
        """Add the fetches of a client that has been identified as another consumer of this group.

        `other` has the fetches that were collected while that client's group was unknown. The client counts as having
        replaced the previous consumer at its first fetch. It may run on another machine, so the known `hosts` are
        cleared, and `may_be_member` then accepts any connection.
        """
        self.changes = sorted((*self.changes, *other.changes), key=lambda change: change.time_us)
        for run in other.deliveries:
            self.deliver(run.appender, run.first, run.end, run.time_us, run.client, committed_only=run.committed_only)
        self.connection, self.last_fetch, self.position = other.connection, other.last_fetch, other.position
        self.fetched_us, self.ownership.is_resuming = other.fetched_us, False
        self.positions |= other.positions
        self.fetched_compacted |= other.fetched_compacted
        self.client_fetches |= other.client_fetches
        self.clients |= other.clients
        self.ownership.hosts.clear()
        self.ownership.replaced_us = max(self.ownership.replaced_us or 0, other.deliveries[0].time_us)


def offsets_of(runs: Iterable[RecordRange], appender: Leadership, offsets: range) -> Ranges:
    """Return the offsets within a range at which some runs have a leader's records."""
    return Ranges(*(run.offsets for run in runs if run.appender is appender)).within(offsets.start, offsets.stop)


def _extend(runs: list[RecordRange], run: RecordRange) -> None:
    """Append a range, or merge it into the last one if it directly follows that and has the same origin.

    The origin is the leader, the client, the isolation level, and the latest jump of the position (`change`).
    """
    last = runs[-1] if runs else None
    if (
        last
        and last.end == run.first
        and last.change is run.change
        and (last.appender, last.client, last.committed_only) == (run.appender, run.client, run.committed_only)
    ):
        last.end = run.end
    else:
        runs.append(run)
