"""The adapter for built-in workloads. Each of their records has a unique value, which identifies its send."""

from __future__ import annotations

from collections import Counter, defaultdict, deque

from fencepost.analysis.clients.model import ANY_PARTITION, Client, Delivery, Send, SendStage
from fencepost.analysis.clients.subscribers import Subscribers
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.handlers import Handlers
from fencepost.analysis.cluster.ranges import Ranges
from fencepost.base.ids import TopicPartition, partition_key
from fencepost.base.own_clients import is_probe
from fencepost.base.trace.clients import ProduceCompleted
from fencepost.base.trace.events import (
    CLIENT_EXITS,
    ConsumerPlaced,
    PhaseBegan,
    RecordAcknowledged,
    RecordConsumed,
    RecordFailed,
    RecordSent,
    RecordUnknown,
    Traced,
)
from fencepost.base.trace.faults import ClientFaulted
from fencepost.base.trace.shares import ShareRecordProcessed
from fencepost.base.trace.transactions import TransactionDecided, TransactionResolved
from fencepost.base.trace.waits import (
    COMMIT,
    TransactionWritten,
    WorkloadBlocked,
    WorkloadEnded,
    WorkloadLost,
    WorkloadStarted,
)

_BLOCKED_CALL = ""
"""The key of a pending call that has no record yet. Its wait belongs to the workload's next record."""

_CANCELLED = "cancelled"
"""What a `produce` step reports instead of an error if the fault phase ends before its record has an outcome."""


class Workloads:
    """`is_seen_by_brokers` tells whether brokers trace a client's requests. Apache Kafka's do not."""

    def __init__(self, subscribers: Subscribers, view: ClusterView, *, keeps_details: bool) -> None:
        self._subscribers = subscribers
        self._view = view
        self._keeps_details = keeps_details
        self.clients: dict[str, Client] = {}
        """By name: the workloads, which are the producers and consumers that are built into Fencepost."""
        self.running: dict[str, WorkloadStarted] = {}
        """By name: the settings of the workloads that have a process now."""
        self.probe_counts: Counter[str] = Counter()
        """By workload: how many probes it has sent."""
        self.stored_probes: Counter[str] = Counter()
        """By workload: how many of those a client has seen in the log."""
        self.probe_offsets: defaultdict[TopicPartition, Ranges] = defaultdict(Ranges)
        """The offsets at which a client last saw a probe."""
        self.first_probe_us: int | None = None
        self._topics: dict[str, str] = {}
        """By workload: the topic that it writes."""
        self._is_run_ending = False
        """Whether the run has begun to stop its clients, so that a send which ends with an exit is no failure."""
        self._lost: set[str] = set()
        """The workloads that were lost with their machine, until they start again."""
        self._without_offset: dict[str, Send] = {}
        """By value: the sends whose offset is not known. A consumer may receive a record before its producer knows."""
        self._awaiting_response: defaultdict[tuple[str, TopicPartition], deque[Send]] = defaultdict(deque)
        """By workload and partition: the sends of an open transaction that no broker has responded to."""
        self._awaiting_end: dict[str, SendStage] = {}
        """The workloads that only wait for their transaction's end, and whether they have asked for it yet."""
        self.handlers: Handlers = {
            PhaseBegan.kind: self._on_phase,
            WorkloadStarted.kind: self._on_started,
            WorkloadBlocked.kind: self._on_blocked,
            WorkloadEnded.kind: self._on_ended,
            ClientFaulted.kind: self._on_faulted,
            WorkloadLost.kind: self._on_lost,
            RecordSent.kind: self._on_sent,
            RecordAcknowledged.kind: self._on_acknowledged,
            RecordFailed.kind: self._on_failed,
            RecordUnknown.kind: self._on_failed,
            TransactionWritten.kind: self._on_awaiting_end,
            TransactionDecided.kind: self._on_awaiting_end,
            TransactionResolved.kind: self._on_transaction_resolved,
            ConsumerPlaced.kind: self._on_placed,
            RecordConsumed.kind: self._on_consumed,
            ShareRecordProcessed.kind: self._on_share_processed,
        }

    def client(self, name: str, now_us: int) -> Client:
        """Return a workload. It stays the same client when its process restarts."""
        if name not in self.clients:
            application = self._view.setting.client(name).application
            self.clients[name] = Client(name, "workload", now_us, client_id=name, application=application)
        return self.clients[name]

    def on_response(self, time_us: int, response: ProduceCompleted) -> None:
        """End the wait for the records of a batch in a transaction. The workload reports only the transaction's end."""
        awaiting = self._awaiting_response.get((response.client, partition_key(response.topic, response.partition)))
        if awaiting and response.is_acknowledged:
            for _ in range(min(response.count, len(awaiting))):
                send = awaiting.popleft()
                send.responded_us = time_us
                for notify in self._subscribers.responded:
                    notify(send, time_us)
                # The send now waits only if its workload is waiting for the transaction to end.
                send.waiting_us = time_us if response.client in self._awaiting_end else None

    def _on_phase(self, traced: Traced, event: PhaseBegan) -> None:
        self._is_run_ending |= event.phase == "heal"

    def _on_started(self, traced: Traced, event: WorkloadStarted) -> None:
        client = self.client(traced.node, traced.time_us)
        client.group, client.transactional_id = event.group, event.transactional_id
        self._topics[traced.node] = event.writes
        self.running[traced.node] = event
        self._lost.discard(traced.node)

    def _on_blocked(self, traced: Traced, event: WorkloadBlocked) -> None:
        """Add a pending send for a producer's call that blocks, as it does while it waits for metadata.

        The call has no record yet, so the send has a count of 0 and no particular partition. It is kept under the key
        `_BLOCKED_CALL`, and the producer's next record takes over its wait. A blocked commit of offsets is no send.
        """
        producer = self.client(traced.node, traced.time_us)
        if event.what != COMMIT and _BLOCKED_CALL not in producer.pending:
            partition = partition_key(self._topics.get(traced.node, ""), ANY_PARTITION)
            called_us = traced.time_us - event.waited_us
            send = producer.pending[_BLOCKED_CALL] = Send(producer, partition, called_us, called_us, count=0)
            for notify in self._subscribers.called:
                notify(send)

    def _on_ended(self, traced: Traced, event: WorkloadEnded) -> None:
        """End the wait of a workload's call that was still blocked, and had no record yet, when the workload exited.

        A workload reports an outcome for each record before it exits, so any record that lacks one stays pending.
        """
        self.running.pop(traced.node, None)
        client = self.client(traced.node, traced.time_us)
        blocked = [_BLOCKED_CALL] if _BLOCKED_CALL in client.pending else []
        self._subscribers.interrupt(client, traced.time_us, "exited" if event.problem else "finished", blocked)

    def _on_faulted(self, traced: Traced, event: ClientFaulted) -> None:
        if event.client in self.clients and event.state in ("paused", *CLIENT_EXITS):
            client = self.clients[event.client]
            self._subscribers.interrupt(client, traced.time_us, "paused" if event.state == "paused" else "exited")

    def _on_lost(self, traced: Traced, event: WorkloadLost) -> None:
        self._lost.add(traced.node)
        self.client(traced.node, traced.time_us).pending.pop(_BLOCKED_CALL, None)

    def _on_sent(self, traced: Traced, event: RecordSent) -> None:
        """Add a pending send of a built-in producer. If its call had blocked, its wait began with that call.

        `waiting_us` is since when the producer has waited for brokers, or None while it does not. `_BLOCKED_CALL` is
        the key of a pending call that had no record yet, as while it waited for metadata.
        """
        now_us = called_us = traced.time_us
        producer = self.clients.get(traced.node) or self.client(traced.node, now_us)
        waiting_us = now_us
        if _BLOCKED_CALL in producer.pending:
            blocked = producer.pending.pop(_BLOCKED_CALL)
            called_us, waiting_us = blocked.called_us, now_us if blocked.waiting_us is None else blocked.waiting_us
        send = Send(
            producer, partition_key(event.topic, event.partition), called_us, waiting_us, record=event, queued_us=now_us
        )
        producer.pending[event.value] = send
        if is_probe(event.value):
            self.probe_counts[traced.node] += 1
            self.first_probe_us = self.first_probe_us or now_us
        if self._keeps_details:
            self._without_offset[event.value] = send
        if producer.transactional_id:  # its outcome comes with the transaction's end, so only brokers show its own wait
            if producer.name in self._view.observed:
                self._awaiting_response[producer.name, send.partition].append(send)
            else:
                producer.hides_transaction_waits, send.waiting_us = True, None
        for notify in self._subscribers.called:
            notify(send)

    def _on_acknowledged(self, traced: Traced, event: RecordAcknowledged) -> None:
        """End a send that succeeded, and tell the subscribers its offset if they do not know it yet.

        They do if a consumer received the record before this acknowledgement. With acks=0, the offset is negative,
        because the producer never learns it.
        """
        send = self._end(traced, event, "acknowledged")
        if event.offset >= 0 and self._without_offset.pop(event.value, None) is not None:
            self._report_offset(send, event.offset)
        send.offset = event.offset
        if self.probe_counts and event.offset >= 0:
            self._note_offset(send.partition, event.offset, event.value)
        for notify in self._subscribers.ended:
            notify(send)

    def _on_failed(self, traced: Traced, event: RecordFailed | RecordUnknown) -> None:
        """End a send that has failed or whose outcome is unknown. One that the run's end cut off is no failure."""
        send = self._end(traced, event, "failed" if isinstance(event, RecordFailed) else "unknown")
        send.error, send.limits = event.error, event.limits
        send.is_cut_off = event.error == _CANCELLED or (self._is_run_ending and event.error in CLIENT_EXITS)
        send.is_lost = traced.node in self._lost and event.error in CLIENT_EXITS
        if isinstance(event, RecordFailed):
            self._without_offset.pop(event.value, None)
            if event.blocked_us:  # the call to send it never returned, so its wait began when that call did
                send.stage, send.blocked_us = "blocked", event.blocked_us
                send.called_us = min(send.called_us, send.queued_us - event.blocked_us)
        for notify in self._subscribers.ended:
            notify(send)

    def _end(self, traced: Traced, event: RecordAcknowledged | RecordFailed | RecordUnknown, outcome: str) -> Send:
        """Return the send that an outcome is for. If the trace lacks its call, the send has no `record`."""
        now_us = traced.time_us
        producer = self.clients.get(traced.node) or self.client(traced.node, now_us)
        send = producer.pending.pop(event.value, None)
        if send is None:
            send = Send(
                producer,
                partition_key(event.topic, event.partition),
                called_us=now_us,
                waiting_us=None,
                queued_us=now_us,
            )
        send.outcome, send.ended_us = outcome, now_us
        return send

    def _note_offset(self, partition: TopicPartition, offset: int, value: str) -> None:
        """Record whether an offset holds a probe. After a truncation, another record may have taken it."""
        if is_probe(value):
            self.probe_offsets[partition].add(offset, offset + 1)
        else:
            self.probe_offsets[partition].remove(offset, offset + 1)

    def _report_offset(self, send: Send, offset: int) -> None:
        if self.probe_counts and send.is_probe:
            self.stored_probes[send.producer.name] += 1
        send.offset = offset
        for notify in self._subscribers.located:
            notify(send)

    def _on_awaiting_end(self, traced: Traced, event: TransactionWritten | TransactionDecided) -> None:
        """Restart the waits of a transaction's idle sends. A response that a broker has sent may never have arrived."""
        is_decided = isinstance(event, TransactionDecided)
        self._awaiting_end[traced.node] = "ending-transaction" if is_decided else "open-transaction"
        for send in self.client(traced.node, traced.time_us).pending.values():
            if send.waiting_us is None:
                send.waiting_us = traced.time_us

    def _on_transaction_resolved(self, traced: Traced, event: TransactionResolved) -> None:
        """Prepare the pending sends of a transaction that has ended for their outcomes, which are reported next.

        These sends end together, so all those of one partition count as waiting since the earliest of their waits
        began. A send's `waiting_us` is when its wait began, or None if it is not waiting. If the transaction's outcome
        is unknown, each send also notes whether the producer had asked to end the transaction.
        """
        pending = self.client(traced.node, traced.time_us).pending
        sends = [pending[value] for value in event.values if value in pending]
        stage = self._awaiting_end.pop(traced.node, "open-transaction")
        earliest_wait_start_us: dict[TopicPartition, int] = {}
        for send in sends:
            if send.waiting_us is not None:
                earliest_wait_start_us[send.partition] = min(
                    send.waiting_us, earliest_wait_start_us.get(send.partition, send.waiting_us)
                )
        for send in sends:
            self._awaiting_response.pop((traced.node, send.partition), None)
            send.waiting_us = earliest_wait_start_us.get(send.partition)
            if event.outcome == "unknown":
                send.stage = stage

    def _on_placed(self, traced: Traced, event: ConsumerPlaced) -> None:
        for notify in self._subscribers.assigned:
            notify(self.client(traced.node, traced.time_us), traced.time_us, event.by_group)

    def _on_consumed(self, traced: Traced, event: RecordConsumed) -> None:
        """Tell the subscribers that a built-in consumer has processed a record.

        If the record's producer has not learned its offset yet, this delivery supplies it. Each value identifies one
        send.
        """
        partition = partition_key(event.topic, event.partition)
        if event.value in self._without_offset:
            self._locate_by_delivery(event.value, partition, event.offset)
        consumer = self.clients.get(traced.node) or self.client(traced.node, traced.time_us)
        delivery = Delivery(
            consumer, partition, (event.offset,), traced.time_us, "processed", record=event, traced=traced
        )
        if self.probe_counts:
            delivery.is_probe = is_probe(event.value)
            self._note_offset(partition, event.offset, event.value)
        for notify in self._subscribers.delivered:
            notify(delivery)

    def _on_share_processed(self, traced: Traced, event: ShareRecordProcessed) -> None:
        """Tell the subscribers that a built-in share consumer has processed a record, and how it acknowledged it.

        If the record's producer has not learned its offset yet, this delivery supplies it. Each value identifies one
        send.
        """
        partition = partition_key(event.topic, event.partition)
        if event.value in self._without_offset:
            self._locate_by_delivery(event.value, partition, event.offset)
        consumer = self.client(traced.node, traced.time_us)
        delivery = Delivery(consumer, partition, (event.offset,), traced.time_us, "processed", traced=traced)
        delivery.share_group, delivery.acknowledgement = event.group, event.acknowledgement
        delivery.is_probe = is_probe(event.value)
        for notify in self._subscribers.delivered:
            notify(delivery)

    def _locate_by_delivery(self, value: str, partition: TopicPartition, offset: int) -> None:
        """Take a send's offset from a consumer that received its record before the producer learned that offset."""
        if self._without_offset[value].partition == partition:  # an application may copy the value to another topic
            self._report_offset(self._without_offset.pop(value), offset)
