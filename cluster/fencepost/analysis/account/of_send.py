"""What a send waits for: a quota, a connection, a leader, its own backoff or timeout, or the commit."""

from __future__ import annotations

from functools import cache, partial
from sys import maxsize
from typing import Any, NamedTuple

from msgspec.structs import replace

from fencepost.analysis.account import faults
from fencepost.analysis.account.backlog import Backlog
from fencepost.analysis.account.link import Config
from fencepost.analysis.account.of_group import work_wait
from fencepost.analysis.account.of_partition import Partition, coordinator_of, coordinator_wait
from fencepost.analysis.account.of_request import Requests
from fencepost.analysis.account.overlap import Blocker, Overlap
from fencepost.analysis.account.reason import Events, Now, Reason, between, last_by, time_of, where
from fencepost.analysis.account.run import IndexedRun
from fencepost.base.ids import TRANSACTION_TOPIC, TopicPartition
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import RecordAcknowledged, RecordSent, Traced
from fencepost.base.trace.transactions import TransactionDecided
from fencepost.base.trace.waits import METADATA, TRANSACTIONS, TransactionWritten, WorkloadBlocked

_ALL_REPLICAS = -1
_BLOCKED_KINDS = {METADATA: "no-metadata", TRANSACTIONS: "initializing"}
_IN_FLIGHT_MAX = 5
"""An idempotent producer cannot have more requests in flight."""
_HELD_US = 250_000
"""A request that a broker holds for less time is not worth naming as the obstacle of another."""

_PROMPT_US = 20_000
"""A send that ends sooner has not waited for a backoff."""


class _Attempt(NamedTuple):
    """A batch that a broker held from `arrived_us` until `time_us`."""

    time_us: int
    arrived_us: int
    traced: Traced[Any]


def _is_ahead(batch: ProduceCompleted | ProduceAppended, offset: int | None) -> bool:
    """Whether a batch was acknowledged without the record at an offset."""
    if offset is None or not (isinstance(batch, ProduceCompleted) and batch.is_acknowledged):
        return False
    return offset < 0 or batch.base_offset + batch.count <= offset


def _held_batches(run: IndexedRun, producer: str) -> Events:
    """Return the completions of a producer's batches that waited long for their replicas."""

    def is_held(batch: Traced[ProduceCompleted]) -> bool:
        event = batch.event
        return event.latency_us >= _HELD_US and event.acks == _ALL_REPLICAS and event.base_offset >= 0

    return where(run.of(ProduceCompleted, client=producer), is_held)


def _appended_batches(run: IndexedRun, producer: str, partition: TopicPartition) -> tuple[Events, Events]:
    """Return the completions of a producer's batches that a leader appended, and the appends that have none."""

    def place(batch: Traced[ProduceAppended | ProduceCompleted]) -> tuple[str, int, int]:
        return batch.node, batch.event.leader_epoch, batch.event.base_offset

    completions, appends = (run.of(kind, partition=partition) for kind in (ProduceCompleted, ProduceAppended))
    completions = where(completions, lambda one: one.event.client == producer and one.event.base_offset >= 0)
    completed = set(map(place, completions))
    return completions, where(appends, lambda one: one.event.client == producer and place(one) not in completed)


class SendWait:
    """A producer's batches to one partition complete in order, so each send waits for what the oldest one does.

    With `is_delivery_only`, the wait ends with the broker's response, and not with the record's transaction.
    `stored_us` is when a leader appended the record, if the wait continues after that. `offset` is the record's: -1 if
    it never got one, and None if that is not known.
    """

    def __init__(
        self,
        partition: Partition,
        producer: str,
        start_us: int,
        end_us: int,
        *,
        is_delivery_only: bool = False,
        stored_us: int | None = None,
        offset: int | None = None,
    ) -> None:
        self._is_delivery_only, self._delivered_us = is_delivery_only, stored_us or end_us
        self._run, self._partition, self._producer, self._start_us = partition.run, partition, producer, start_us
        self._requests = Requests(partition, producer, start_us)
        self._backlog = Backlog(partition, (producer,), (RecordAcknowledged,), start_us)
        self._workload = self._run.workload(producer, start_us)
        self._is_prompt = end_us - start_us < _PROMPT_US
        self._attempts = sorted(self._find_attempts(end_us), key=time_of)
        self._ahead = {attempt for attempt in self._attempts if _is_ahead(attempt.traced.event, offset)}
        batches = self._run.of(ProduceCompleted, client=producer)
        self._awaits_commit = any(batch.event.acks == _ALL_REPLICAS for batch in (*batches[:1], *batches[-1:]))
        self._held_elsewhere = [
            batch
            for batch in self._run.once(_held_batches, producer)
            if batch.time_us > start_us and (batch.event.topic, batch.event.partition) != partition.key
        ]
        self._partitions = cache(partial(Partition, self._run))
        self._transaction = OpenTransaction(self._run, producer, end_us)
        needs: list[Blocker] = [
            partition.leader_wait,
            partial(partition.cut_off, client=producer),
            self._requests.response_wait,
        ]
        needs += [partition.replica_shortage] if self._awaits_commit else []
        self._overlap = Overlap(self._wait, end_us, *needs)

    def _find_attempts(self, end_us: int) -> list[_Attempt]:
        run, key = self._run, self._partition.key
        completions, uncompleted = run.once(_appended_batches, self._producer, key)
        attempts = [
            _Attempt(one.time_us, one.time_us - one.event.latency_us, one)
            for one in between(completions, self._start_us + 1, maxsize)
            if one.time_us - one.event.latency_us < end_us
        ]
        for append in between(uncompleted, 0, end_us):
            exits = faults.processes(run, append.node)  # a broker that is killed reports no completion
            ended = Now(append.time_us, 0).next(exits, lambda one: one.event.state not in ("paused", "resumed"))
            attempts.append(_Attempt(ended.time_us if ended else end_us, append.time_us, append))
        return attempts

    def __call__(self, now: Now) -> Reason | None:
        """Return what the send waits for at a moment, or None if the trace does not show that."""
        reason = self._overlap(now)
        if self._is_prompt and reason and reason.kind == "find-leader":
            return self._linger_wait(now)
        if reason is None or reason.kind not in ("quota", "send-queue"):
            return reason
        return reason.because(self._backlog.causes(has_quota=reason.kind == "quota"))

    def rejection(self, now: Now) -> list[Reason]:
        """Return the latest rejection of the producer's batches, and what caused it."""
        return self._requests.rejection(now)

    def _wait(self, now: Now) -> Reason | None:
        run, requests = self._run, self._requests
        if absent := faults.absence(run, now, self._producer):
            return Reason("client-away", self._producer, evidence=absent[0].evidence).because(absent)
        return (
            self._in_broker(now)
            or requests.wait(now)
            or (self._partition.min_isr_wait(now) if self._awaits_commit else None)
            or (None if self._is_delivery_only else self._transaction_wait(now))
            or self._linger_wait(now)
            or self._behind_other_partition(now)
            or requests.delay(now)
            or self._blocked_call(now)
            or self._queue_wait(now)
        )

    def _blocked_call(self, now: Now) -> Reason | None:
        """Return the call that keeps the producer from making its next record."""
        run = self._run
        sent = now.last(run.of(RecordSent, node=self._producer))
        block = Now(sent.time_us if sent else 0, 0).next(run.of(WorkloadBlocked, node=self._producer))
        if block is None or block.event.what not in _BLOCKED_KINDS:
            return None
        if now.is_before(block.time_us - block.event.waited_us):
            return None
        return Reason(_BLOCKED_KINDS[block.event.what], self._producer, evidence=(block,))

    def _queue_wait(self, now: Now) -> Reason | None:
        """A request has one batch of each partition, so a record that outlasts many requests was not among them."""
        run, producer = self._run, self._producer
        in_flight = run.client_configs(producer, "max.in.flight.requests.per.connection")
        if not in_flight or (response := self._requests.steady_response(now)) is None:
            return None
        limit = int(in_flight[0].value)
        nearby_max = 2 * limit  # the batches that can be in flight before it, and after it
        if self._requests.response_count(self._delivered_us) <= nearby_max:
            return None
        configs = (*run.client_configs(producer, "batch.size"), *(in_flight if limit < _IN_FLIGHT_MAX else ()))
        return Reason("send-queue", producer, (), self._partition.names, configs, evidence=(response,))

    def _in_broker(self, now: Now) -> Reason | None:
        """Return what a broker that holds one of the producer's batches waits for."""
        attempt, partition = now.next(self._attempts), self._partition
        if attempt is None or now.is_before(attempt.arrived_us):
            return None
        broker, batch, leader = attempt.traced.node, attempt.traced.event, partition.leader(now)
        if leader and broker != leader:
            election = partition.last_election(now)
            configs = self._run.client_configs(self._producer, "request.timeout.ms")
            reason = Reason(
                "former-leader", self._producer, (broker,), partition.names, configs, evidence=(attempt.traced,)
            )
            causes = partition.away(now, broker) or partition.why_unaware(now, broker)
            return reason.because(causes, [partition.election_event(election)] if election else [])
        if batch.acks != _ALL_REPLICAS:
            return None
        commit = partition.commit_wait(now, batch.base_offset + batch.count - 1, attempt.arrived_us)
        if commit is None or commit.kind not in ("follower", "slow-follower"):
            return commit
        if commit.kind == "slow-follower":  # one that came back during the wait also has to catch up over its slow link
            returns = (faults.last_absence(self._run, now, name, self._start_us) for name in commit.parties)
            commit = commit.because(*returns)
        if attempt not in self._ahead:
            return commit
        configs = (*commit.configs, *self._queue_configs())
        queued = Reason("earlier-requests", self._producer, commit.parties, partition.names, configs, broker)
        return replace(queued, evidence=(attempt.traced,), causes=commit.causes)

    def _queue_configs(self) -> tuple[Config, ...]:
        """Return what decides how many requests are ahead of the record. Only full batches wait in the producer."""
        in_flight = self._run.client_configs(self._producer, "max.in.flight.requests.per.connection")
        if not in_flight or len(self._ahead) <= 1:
            return ()
        has_full_batches = len(self._ahead) > int(in_flight[0].value) + 1
        return self._run.client_configs(self._producer, "batch.size") if has_full_batches else in_flight

    def _behind_other_partition(self, now: Now) -> Reason | None:
        """A broker handles one request of a connection at a time, so a blocked commit holds up its other partitions."""
        leader = self._partition.leader(now)
        first = now.next(self._held_elsewhere, lambda batch: batch.node == leader)
        if first is None:
            return None
        arrived_us = first.time_us - first.event.latency_us
        if now.is_before(arrived_us) or self._requests.has_failed(now, leader, arrived_us):
            return None
        for held in between(self._held_elsewhere, first.time_us, first.time_us):  # the batches of one request
            batch = held.event
            other = self._partitions(TopicPartition(batch.topic, batch.partition))
            commit = other.commit_wait(now, batch.base_offset + batch.count - 1, arrived_us)
            if commit is None or commit.kind == "capacity":  # an overloaded broker delays every partition alike
                continue
            if held.node == leader and commit.causes:
                reason = Reason(
                    "behind-write", self._producer, (leader,), other.names, commit.configs, evidence=(held,)
                )
                return reason.because(commit.causes, self._requests.leader_change(now))
        return None

    def _transaction_wait(self, now: Now) -> Reason | None:
        """A record of a transaction has its outcome only when the transaction ends."""
        run, name = self._run, self._workload.transactional_id
        if not name:
            return None
        if stuck := coordinator_wait(run, now, TRANSACTION_TOPIC, name):
            return stuck
        decision = now.last(run.of(TransactionDecided, node=self._producer))
        if decision and decision.time_us >= self._start_us:
            coordinator = coordinator_of(run, TRANSACTION_TOPIC, name)
            requests = coordinator and Requests(coordinator, self._producer, self._start_us)
            ending = Reason("ending-transaction", self._producer, evidence=(decision,))
            return (requests and (requests.wait(now) or requests.delay(now))) or ending
        if held := self._transaction.write_wait(now):
            return held
        if working := work_wait(run, now, self._producer):
            return Reason("transaction-work", self._producer, configs=working.configs, evidence=working.evidence)
        if not self._requests.is_served_since(now, self._start_us) or not self._workload.transaction_us:
            return None
        length = run.client_configs(self._producer, "transaction")
        return self._requests.delay(now) or Reason("open-transaction", self._producer, configs=length)

    def _linger_wait(self, now: Now) -> Reason | None:
        """The default `linger.ms` is named only in a wait so short that it matters."""
        with_default_us = self._run.client_us(self._producer, "linger.ms") if self._is_prompt else 0
        if not now.is_within(self._start_us, self._start_us + max(self._workload.send_delay_us, with_default_us)):
            return None
        return Reason("linger", self._producer, configs=self._run.client_configs(self._producer, "linger.ms"))


class OpenTransaction:
    """The transactions of a built-in producer, each of which ends only when brokers have responded to all its sends."""

    def __init__(self, run: IndexedRun, producer: str, end_us: int) -> None:
        self._run, self._producer, self._end_us = run, producer, end_us
        self._sends: dict[Traced[RecordSent], SendWait] = {}

    def write_wait(self, now: Now) -> Reason | None:
        """Return what the oldest unfinished send waits for, if the producer would otherwise end its transaction."""
        run, producer = self._run, self._producer
        progress = run.of(TransactionWritten, TransactionDecided, node=producer)
        written = now.last(progress)
        if written is None or not isinstance(written.event, TransactionWritten):
            return None
        if faults.last_absence(run, now, producer, written.time_us):
            return None
        previous = last_by(progress, written.time_us - 1)
        sends = between(run.of(RecordSent, node=producer), previous.time_us if previous else 0, written.time_us)
        if (sent := next((sent for sent in sends if self._is_unfinished(now, sent)), None)) is None:
            return None
        partition = Partition(run, TopicPartition(sent.event.topic, sent.event.partition))
        if sent not in self._sends:
            self._sends[sent] = SendWait(partition, producer, sent.time_us, self._end_us, is_delivery_only=True)
        reason = self._sends[sent](now)
        held = Reason("transaction-held", producer, partitions=partition.names, evidence=(written,))
        return reason and reason.because([held])

    def _is_unfinished(self, now: Now, sent: Traced[RecordSent]) -> bool:
        """Whether no batch that arrived after a send has been acknowledged yet."""

        def is_acknowledgement(batch: Traced[ProduceCompleted]) -> bool:
            has_arrived_later = batch.time_us - batch.event.latency_us >= sent.time_us
            return batch.event.client == self._producer and batch.event.is_acknowledged and has_arrived_later

        batches = self._run.of(ProduceCompleted, partition=(sent.event.topic, sent.event.partition))
        finish = Now(sent.time_us, 0).next(batches, is_acknowledgement)
        return now.is_before(finish.time_us if finish else None)
