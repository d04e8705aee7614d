"""Keeps the counts and latencies of each client in the cluster's state, for conditions and views."""

from __future__ import annotations

from collections import Counter

from fencepost.analysis.clients.activity import Clients
from fencepost.analysis.clients.model import Client, Delivery, Interruption, Send
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.meters import Timer


class Counts:
    """Subscribes itself. The brokers' own counts of each client ID are in `cluster.observed_clients`."""

    def __init__(self, state: ClusterView, clients: Clients) -> None:
        self._state = state
        clients.on.called.append(self._on_called)
        clients.on.ended.append(self._on_ended)
        clients.on.withdrawn.append(self._on_withdrawn)
        clients.on.interrupted.append(self._on_interrupted)
        clients.on.delivered.append(self._on_delivered)

    def _on_called(self, send: Send) -> None:
        """Count a record that one of Fencepost's built-in producers has sent. Only those sends have a `record`."""
        if send.record is not None:
            report = self._state.client(send.producer.name)
            report.sent += not send.is_probe
            report.topics.add(send.record.topic)
            report.size_bytes += send.record.size
            # A producer that writes during the start phase only prepares the topics, and is left out of totals.
            report.fills_topics = self._state.phase == "start"

    def _on_ended(self, send: Send) -> None:
        """Count the outcome and the latency of a send that its own producer reports.

        That producer is either a workload, which is one of Fencepost's built-in clients, or an application's producer
        that records its calls in a history.
        """
        producer = send.producer
        if producer.source == "workload":
            self._on_workload_send(send)
        elif producer.source == "history":
            # Errors are kept under the producer's name until its client ID is known, and then move to that ID.
            if producer.client_id and producer.name in self._state.unidentified_errors:
                self._errors_of(producer).update(self._state.unidentified_errors.pop(producer.name))
            # The count is 0 for a call without a record. A rejection for content or an ACL is a certain failure.
            if send.has_failed and send.count:
                self._errors_of(producer)["failed" if send.is_rejected else send.outcome] += 1
            if not send.is_abandoned:  # otherwise its wait was counted when its client closed or exited
                # `late_us` is the time for which the outcome was ready before the application polled for it.
                self._add_latency(producer, send.called_us, send.ended_us - send.late_us)

    def _errors_of(self, producer: Client) -> Counter[str]:
        """Return the counts of a producer's failed sends: under its client ID, or its name while that is unknown.

        A history that states no client ID gets one with its first acknowledgement.
        """
        if producer.client_id:
            return self._state.observed_client(producer.client_id).send_errors
        return self._state.unidentified_errors.setdefault(producer.name, Counter())

    def _on_workload_send(self, send: Send) -> None:
        """Count the outcome of a built-in producer's send, and its latency if the trace also has its call."""
        report = self._state.client(send.producer.name)
        if send.is_lost:
            report.sent -= not send.is_probe
            return
        if send.record is not None:
            report.latency.at(send.ended_us).add(send.ended_us - send.called_us)
        if send.outcome == "acknowledged":
            report.topics.add(send.partition.topic)
            report.ack_times_us.append(send.ended_us)
        if send.is_probe:
            return
        if send.outcome == "acknowledged":
            report.acked += 1
        elif send.outcome == "failed":
            report.failed += 1
        else:
            report.unknown += 1

    def _on_withdrawn(self, send: Send) -> None:
        """Stop counting a failure, because the application repeats the send, as it does after a full queue."""
        errors = self._errors_of(send.producer)
        errors[send.outcome] = max(0, errors[send.outcome] - 1)  # a mark may have reset the count since the failure

    def _on_interrupted(self, interruption: Interruption) -> None:
        """Count how long the pending sends of a client had waited when it closed or exited."""
        if interruption.cause != "paused":
            client = interruption.client
            for send in interruption.sends:
                self._add_latency(client, send.called_us, client.known_until_us(interruption.time_us))

    def _add_latency(self, producer: Client, called_us: int, ended_us: int) -> None:
        if producer.source == "workload":
            timer = self._state.client(producer.name).latency
        else:
            timer = producer.latency = producer.latency or Timer()
        timer.at(self._state.now_us).add(max(0, ended_us - called_us))

    def _on_delivered(self, delivery: Delivery) -> None:
        """Advance a built-in consumer's position, and count the record unless it was released or rejected."""
        if delivery.stage != "processed" or delivery.consumer.source != "workload":
            return
        report, position = self._state.client(delivery.consumer.name), delivery.offsets[-1] + 1
        if delivery.share_group:  # its records are finished in any order
            position = max(position, report.positions.get(delivery.partition, 0))
        if delivery.traced is None or not self._state.incarnations.is_of_deleted_topic(delivery.traced):
            report.positions[delivery.partition] = position
            self._state.tallies.outdate(delivery.partition)
        if delivery.acknowledgement in ("", "accept"):
            report.consumed += not delivery.is_probe
            report.consume_times_us.append(delivery.time_us)
