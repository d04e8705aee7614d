"""What a record waits for before a reader has finished it: its write, its commit, a member, a replica, or others."""

from __future__ import annotations

from functools import cache, partial
from itertools import groupby
from typing import Any

from msgspec.structs import replace

from fencepost.analysis.account import faults
from fencepost.analysis.account.backlog import Backlog
from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Config
from fencepost.analysis.account.of_group import GroupWait, work_wait
from fencepost.analysis.account.of_partition import Partition, coordinator_of, coordinator_wait
from fencepost.analysis.account.of_rejection import expired_transaction
from fencepost.analysis.account.of_request import Requests, error_causes
from fencepost.analysis.account.of_send import OpenTransaction, SendWait
from fencepost.analysis.account.overlap import SLIVER_US, Overlap
from fencepost.analysis.account.reason import Now, Reason, between, grouped, node_of
from fencepost.analysis.account.records import Record, appends_of, sent_record
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.outages.outage import OFFSETS_TOPIC
from fencepost.base.ids import TRANSACTION_TOPIC
from fencepost.base.trace import events
from fencepost.base.trace.clients import FetchRedirected, ProduceAppended, RecordsFetched, RequestFailed
from fencepost.base.trace.events import Traced
from fencepost.base.trace.shares import ShareMemberAssigned, ShareRecordProcessed, ShareRecordsAcquired
from fencepost.base.trace.transactions import TransactionEnded, TransactionTimedOut
from fencepost.base.trace.waits import COMMIT, TransactionWritten, WorkloadBlocked, WorkloadFailed

_BEHIND_OTHERS = ("quota", "busy", "backlog", "full-fetch")
"""These last as long as they do because of the earlier records."""
_STEADY_US = 250_000
"""A reader that finishes a record this often is working through a backlog."""
_FIRST_FETCH_US = 2_000_000
"""A few requests do not explain a longer time from an assignment to its first record."""
_FAILURE_US = 1_250_000
"""A built-in client waits a second after a failure."""


class ReadWait:
    """The wait of one record for a group, or for a consumer without one."""

    def __init__(self, run: IndexedRun, record: Record, harm: Harm) -> None:
        group, start_us, end_us = harm.group, run.time_us(harm.start_s), run.time_us(harm.end_s)
        self._run, self._record, self._group = run, record, group
        self._start_us, self._end_us = start_us, end_us
        self._partition = partition = Partition(run, record.partition)
        self._readers = run.members(group) if group else [harm.client]
        self._is_shared = any(run.workload(name, start_us).is_share_group for name in self._readers)
        self._members = GroupWait(run, group, partition.names[0], start_us) if group else None
        self._backlog = Backlog(partition, self._readers, (events.RecordConsumed, ShareRecordProcessed), start_us)
        self._requests = cache(partial(Requests, partition, since_us=start_us))
        self._sends = cache(self._send_wait)
        self._stored_us = self._storage_time(end_us)
        self._send = SendWait(
            partition, record.producer, record.sent_us, end_us, stored_us=self._stored_us, offset=record.offset
        )
        marks = between(partition.watermarks, 0, end_us)
        self._commits = [next(same) for _, same in groupby(marks, self._is_committed)]
        """When the leader's high watermark passed the record. That of a new leader may be below it again."""
        self._transactions = self._open_transactions()
        writers = {first.event.client for first, _ in self._transactions}
        self._writers = {name: OpenTransaction(run, name, end_us) for name in writers}
        self._reads = run.of(events.RecordConsumed, partition=record.partition)
        self._reads_by_client = grouped(self._reads, node_of)
        self._unassigned_reader = self._reader_without_assignment(end_us)
        needs = self._replica_shortage, self._reader_need, self._response_need, self._work_need
        self._overlap = Overlap(self._wait, end_us, *needs)

    def _reader_without_assignment(self, end_us: int) -> str:
        """Return the member that read the record although its group was still waiting, as one may after a pause."""
        read = Now(end_us - SLIVER_US, 0).next(self._reads, lambda one: one.node in self._readers)
        return read.node if read and self._members and self._members(Now(read.time_us, 0)) else ""

    def _storage_time(self, end_us: int) -> int | None:
        """Return when a leader appended the record. None stands for never."""
        run, record = self._run, self._record
        if not run.is_traced:
            return record.acknowledged_us
        own = appends_of(run, record.partition, record.offset, record.sent_us, end_us)
        by_leader = [one for one in own if one.node == self._partition.leader(Now(one.time_us, 0))]
        stored = by_leader or own  # a former leader that resumes may append it, too
        return stored[-1].time_us if stored else None

    def _is_committed(self, mark: Traced[Any]) -> bool:
        return bool(mark.event.high_watermark > self._record.offset)

    def _open_transactions(self) -> list[tuple[Traced[ProduceAppended], Traced[TransactionEnded] | None]]:
        """Return the first batch and the marker of each transaction that was open at the record's offset."""
        run, record = self._run, self._record
        fetches = (fetch for name in self._readers for fetch in run.of(RecordsFetched, client=name)[:1])
        is_configured = any(run.setting.client(name).isolation == "read_committed" for name in self._readers)
        if not (is_configured or any(fetch.event.committed_only for fetch in fetches)):
            return []
        began: dict[int, Traced[ProduceAppended]] = {}
        ended = []
        for traced in run.of(ProduceAppended, TransactionEnded, partition=record.partition):
            event = traced.event
            if isinstance(event, TransactionEnded):
                if (first := began.pop(event.producer_id, None)) and event.offset > record.offset:
                    ended.append((first, traced))
            elif event.transactional_id and event.base_offset <= record.offset:
                began.setdefault(event.producer_id, traced)
        return [*((first, None) for first in began.values()), *reversed(ended)]

    def __call__(self, now: Now) -> Reason | None:
        """Return what the record waits for at a moment, or None if the trace does not show that."""
        reason = self._overlap(now)
        if reason is None or reason.kind not in _BEHIND_OTHERS:
            return reason
        causes = self._backlog.causes(has_quota=reason.kind == "quota")
        if reason.kind == "quota":
            return reason.because(causes)
        owned = self._members.owned_by(reason.subject, now) if self._members and not self._is_shared else ()
        overload = self._backlog.overload(reason.subject, now.time_us, owned)
        if self._members and any(event.kind == "overloaded" for event in overload):
            overload += self._members.imbalance(reason.subject, now)
        return replace(reason, partitions=self._partition.names).because(causes, overload, self._lost_work(reason))

    def _lost_work(self, reason: Reason) -> list[Reason]:
        """Return the timeout that makes a busy copier begin its records again."""
        if reason.kind != "busy":
            return []
        expired = expired_transaction(self._run, reason.subject, self._start_us, self._end_us)
        limits = self._run.client_configs(reason.subject, "max.poll.records")
        return [replace(each, configs=(*each.configs, *limits)) for each in expired]

    def _replica_shortage(self, now: Now) -> Reason | None:
        mark = now.last(self._commits)
        is_committed = mark is not None and self._is_committed(mark) and not now.is_before(self._stored_us)
        return None if is_committed else self._partition.replica_shortage(now)

    def _reader_need(self, now: Now) -> Reason | None:
        """Return what would keep the record from its reader even if the leader had it ready."""
        if self._is_shared:
            return self._members.share_wait(now) if self._members else None
        if self._unassigned_reader and not self._absence(now, self._unassigned_reader):
            return None
        if self._members is not None and (reason := self._members(now)):
            return reason
        reader = self._reader(now)
        return self._absence(now, reader) if reader else None

    def _response_need(self, now: Now) -> Reason | None:
        """Return the fetch for which a silent broker keeps the reader waiting."""
        if reader := self._reader(now):
            return None if self._absence(now, reader) else self._requests(reader).response_wait(now)
        successor = self._members.next_owner(now) if self._members else None
        later = self._response_need(Now(successor.time_us, 0)) if successor else None
        ends_with_fault = later is not None and later.kind in ("former-leader", "silent-leader")
        if later and ends_with_fault and not now.is_before(later.causes[0].time_us):
            return replace(later, kind="stale-leader")
        return None

    def _work_need(self, now: Now) -> Reason | None:
        """Return the reader's work on an earlier record of the partition."""
        reader = self._reader(now)
        work_us = self._run.workload(reader, now.time_us).work_us
        read = now.next(self._reads_by_client.get(reader, ())) if work_us else None
        return work_wait(self._run, now, reader) if read and not now.is_before(read.time_us - work_us) else None

    def _reader(self, now: Now) -> str:
        """Return the client that has the partition, or an empty string if no single one has."""
        if self._members is None:
            return self._readers[0]
        owner = None if self._is_shared else self._members.owner(now)
        return owner.client if owner else ""

    def _absence(self, now: Now, reader: str) -> Reason | None:
        absent = faults.absence(self._run, now, reader)
        return Reason("client-away", reader, evidence=absent[0].evidence).because(absent) if absent else None

    def _wait(self, now: Now) -> Reason | None:
        if now.is_before(self._stored_us):
            return self._send(now)
        if (mark := now.last(self._commits)) and not self._is_committed(mark):
            reason = self._partition.commit_wait(now, self._record.offset, max(self._stored_us or 0, mark.time_us))
            return reason and reason.because(self._uncommitted())
        if reason := self._transaction_wait(now):
            return reason
        if self._members is not None and not self._is_shared:
            return self._members(now) or self._owner_wait(now, self._members)
        if self._members is not None and (reason := self._lock_wait(now) or self._members.share_wait(now)):
            return reason
        present = [name for name in self._readers if not faults.absence(self._run, now, name)]
        return next(filter(None, (self._reader_wait(now, name) for name in present or self._readers)), None)

    def _owner_wait(self, now: Now, members: GroupWait) -> Reason | None:
        if (owner := members.owner(now)) is None:
            return self._partition.leader_wait(now)
        if faults.absence(self._run, now, owner.client):
            return None  # the trace does not show whether it is still a member
        reason = self._reader_wait(now, owner.client)
        if reason is None or reason.kind != "busy":
            return reason
        return reason.because(members.stopped_heartbeats(now, owner), members.held_up_rebalance(now, owner))

    def _uncommitted(self) -> list[Reason]:
        batches = between(self._run.of(ProduceAppended, partition=self._record.partition), 0, self._stored_us or 0)
        reader = self._group or self._readers[0]
        return [Reason("uncommitted", batches[-1].node, (reader,), self._partition.names, evidence=(batches[-1],))]

    def _transaction_wait(self, now: Now) -> Reason | None:
        run = self._run
        for first, marker in self._transactions:
            if not now.is_before(marker.time_us if marker else None):
                continue
            producer, name = first.event.client, first.event.transactional_id
            until_us = marker.time_us if marker else run.trace[-1].time_us
            timeouts = between(run.of(TransactionTimedOut, transactional_id=name), first.time_us, until_us)[:1]
            held = self._writers[producer].write_wait(now)
            if stuck := coordinator_wait(run, now, TRANSACTION_TOPIC, name) or (None if timeouts else held):
                return stuck
            causes = faults.last_absence(run, now, producer, first.time_us)
            causes = causes or faults.link_faults(run, now, producer, self._partition.leader(now))
            causes += held.causes if held else ()
            configs = tuple(Config("transaction.timeout.ms", str(one.event.timeout_ms), producer) for one in timeouts)
            written = between(run.of(TransactionWritten, node=producer), first.time_us, until_us)
            is_still_writing = bool(written) and now.is_before(written[0].time_us)
            if is_still_writing and not causes:
                configs += run.client_configs(producer, "transaction")
            reason = Reason("transaction", producer, (), self._partition.names, configs, evidence=(first,))
            kind = "committed" if marker and marker.event.is_commit else "aborted"
            return reason.because(causes, [Reason(kind, producer, evidence=(marker,))] if marker else [])
        return None

    def _lock_wait(self, now: Now) -> Reason | None:
        """A share group delivers a record again only when the lock of a member that has vanished expires."""
        run, record = self._run, self._record
        locks = [
            lock
            for lock in run.of(ShareRecordsAcquired, partition=record.partition)
            if lock.event.group == self._group and lock.event.first_offset <= record.offset <= lock.event.last_offset
        ]
        if (lock := now.last(locks)) is None or not now.is_before(lock.time_us + 1000 * lock.event.lock_ms):
            return None
        holder = self._members_by_id().get(lock.event.member, "")
        if not (gone := faults.last_absence(run, now, holder, lock.time_us)) or gone[-1].kind == "resumed":
            return self._reader_wait(now, holder) if holder else None
        configs = (Config("group.share.record.lock.duration.ms", str(lock.event.lock_ms)),)
        return Reason("lock", holder, configs=configs, evidence=(lock,)).because(gone)

    def _members_by_id(self) -> dict[str, str]:
        return {one.event.member: one.event.client for one in self._run.of(ShareMemberAssigned, group=self._group)}

    def _reader_wait(self, now: Now, reader: str) -> Reason | None:
        run = self._run
        requests = self._requests(reader)
        return (
            self._absence(now, reader)
            or work_wait(run, now, reader)
            or self._copy_wait(now, reader)
            or self._replica_wait(now, reader, requests)
            or requests.wait(now)
            or self._offsets_wait(now, reader)
            or self._failure_wait(now, reader)
            or requests.delay(now)
            or self._fetch_wait(now, reader)
            or self._full_fetch_wait(now, reader)
            or self._backlog_wait(now, reader)
            or self._first_fetch_wait(now, reader)
        )

    def _copy_wait(self, now: Now, reader: str) -> Reason | None:
        """A copier that waits for its sends reads nothing meanwhile."""
        run = self._run
        copier = run.workload(reader, now.time_us)
        if not copier.writes or (last_sent := now.last(run.of(events.RecordSent, node=reader))) is None:
            return None
        outcome = now.next(run.of(events.RecordAcknowledged, events.RecordFailed, events.RecordUnknown, node=reader))
        if outcome is None or not copier.awaits_copies:
            return None
        sent = run.of(events.RecordSent, value=outcome.event.value)[0]
        return self._sends(sent)(now) if sent.time_us <= last_sent.time_us else None

    def _send_wait(self, sent: Traced[events.RecordSent]) -> SendWait:
        copy = sent_record(self._run, sent)
        assert copy.outcome is not None
        partition = Partition(self._run, copy.partition)
        return SendWait(partition, copy.producer, copy.sent_us, copy.outcome.time_us, offset=copy.offset)

    def _replica_wait(self, now: Now, reader: str, requests: Requests) -> Reason | None:
        """A consumer stays with the follower that its leader chose until a request fails or its lease ends."""
        run, partition = self._run, self._partition
        redirections = run.of(FetchRedirected, partition=partition.key)
        redirection = now.last([one for one in redirections if one.event.client == reader])
        if redirection is None:
            return None
        replica, election = run.name(redirection.event.replica), partition.last_election(now)
        obstacles = faults.obstacles(run, now, replica, reader)
        causes = obstacles or faults.link_faults(run, now, replica, redirection.node)
        is_silent = bool(causes) and causes[0].kind in ("paused", "powered-off", "fault")
        has_new_leader = election is not None and election.time_us > redirection.time_us
        if not is_silent or has_new_leader or requests.has_failed(now, replica, redirection.time_us):
            return None
        if obstacles:
            kind, timer = "read-replica", run.client_configs(reader, "request.timeout.ms")
        else:  # the follower responds, so no request times out
            kind, timer = "lagging-replica", run.client_configs(reader, "metadata.max.age.ms")
            if timer and timer[0].name != "metadata.max.age.ms":  # librdkafka's counterpart does not limit its lease
                kind, timer = "kept-replica", ()
        configs = (*run.client_configs(reader, "client.rack"), *timer)
        return Reason(kind, reader, (replica,), partition.names, configs, evidence=(redirection,)).because(causes)

    def _offsets_wait(self, now: Now, reader: str) -> Reason | None:
        """A member needs its coordinator to commit, and to find its position after an assignment."""
        run = self._run
        if self._members is None or (owner := self._members.owner(now)) is None:
            return None
        awaits_copies = run.workload(reader, now.time_us).awaits_copies  # then it commits after their outcomes
        finished = now.last(run.of(events.RecordAcknowledged if awaits_copies else events.RecordConsumed, node=reader))
        finished_us = finished.time_us if finished else 0
        blocks = [one for one in run.of(WorkloadBlocked, node=reader) if one.event.what == COMMIT]
        block = Now(finished_us, 0).next(blocks)
        is_committing = block is not None and block.time_us - block.event.waited_us <= finished_us + _STEADY_US
        if not is_committing and finished_us > owner.time_us:
            return None
        reason = coordinator_wait(run, now, OFFSETS_TOPIC, self._group)
        if reason is None and (coordinator := coordinator_of(run, OFFSETS_TOPIC, self._group)):
            requests = Requests(coordinator, reader, min(self._start_us, finished_us or self._start_us))
            reason = requests.wait(now) or requests.delay(now)
        if block is None or not is_committing:
            return reason
        if reason is None:
            return Reason("offset-commit", reader, (self._group,), evidence=(block,))
        return reason.because([Reason("commit-blocked", reader, (self._group,), evidence=(block,))])

    def _failure_wait(self, now: Now, reader: str) -> Reason | None:
        failure = now.last(self._run.of(WorkloadFailed, node=reader))
        if failure is None or not now.is_before(failure.time_us + _FAILURE_US):
            return None
        error = now.last(self._run.of(RequestFailed, client=reader))
        causes = error_causes(self._run, error) if error else []
        return Reason("failure", reader, detail=failure.event.problem, evidence=(failure,)).because(causes)

    def _fetch_wait(self, now: Now, reader: str) -> Reason | None:
        run = self._run
        configs = run.client_configs(reader, "fetch.min.bytes", "fetch.max.wait.ms")
        if not any(config.name == "fetch.min.bytes" and int(config.value) > 1 for config in configs):
            return None
        fetch = now.next(run.of(RecordsFetched, client=reader))
        if fetch is None or now.is_before(fetch.time_us - run.client_us(reader, "fetch.max.wait.ms")):
            return None
        return Reason("fetch-wait", reader, configs=configs, evidence=(fetch,))

    def _full_fetch_wait(self, now: Now, reader: str) -> Reason | None:
        """A consumer has one fetch of a partition in flight, so the size of a response limits its throughput."""
        limits = self._run.client_configs(reader, "max.partition.fetch.bytes", "fetch.max.bytes")
        fetch = self._requests(reader).steady_response(now)
        if not limits or fetch is None or not isinstance(event := fetch.event, RecordsFetched):
            return None
        limit = min(limits, key=lambda config: int(config.value))
        readable_end = event.last_stable_offset if event.committed_only else event.high_watermark
        was_left_out = event.last_offset < self._record.offset < readable_end
        is_full = 2 * event.size_bytes > int(limit.value)  # it has only whole batches
        return Reason("full-fetch", reader, configs=(limit,), evidence=(fetch,)) if was_left_out and is_full else None

    def _first_fetch_wait(self, now: Now, reader: str) -> Reason | None:
        """After an assignment, a member looks up its position, and waits for the fetch that it has in progress."""
        owner = self._members.owner(now) if self._members else None
        if owner is None:
            return None
        first = Now(owner.time_us, 0).next(self._reads, lambda read: read.node == reader)
        if first is None or first.time_us - owner.time_us > _FIRST_FETCH_US or not now.is_before(first.time_us):
            return None
        return Reason("first-fetch", reader, partitions=self._partition.names, evidence=(owner.traced, first))

    def _backlog_wait(self, now: Now, reader: str) -> Reason | None:
        finished = self._run.of(events.RecordConsumed, ShareRecordProcessed, node=reader)
        last, following = now.last(finished), now.next(finished)
        if last is None or following is None or following.time_us - last.time_us > _STEADY_US:
            return None
        return Reason("backlog", reader, evidence=(last,))
