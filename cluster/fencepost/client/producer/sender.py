"""Sends what the accumulator and the transaction have ready. It runs only when something has changed or is due."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from functools import partial
from typing import Any

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import NO_OFFSET
from fencepost.client.connection import NEWEST
from fencepost.client.errors import (
    COORDINATOR_MOVED,
    LEADER_MOVED,
    BrokerError,
    ClientError,
    Disconnect,
    TransactionAborted,
    UnsupportedVersion,
)
from fencepost.client.metadata import NO_TOPIC_ID, BrokerEndpoint
from fencepost.client.network import CoordinatorType, NetworkClient
from fencepost.client.producer.accumulator import Accumulator
from fencepost.client.producer.batch import ProducerBatch
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.transactions import TransactionManagerState, TransactionRequest, Transactions
from fencepost.client.timing import Alarm, Signal, now_ms
from fencepost.protocol.wire import ApiKey, Fields, Message
from fencepost.protocol.wire.produce import TOPIC_IDS_FROM

_Sent = dict[tuple[str | int, int], ProducerBatch]
"""The batches of a request, by the topic name or ID and the partition that the response has.

An ID is stored as its integer, because hashing a UUID is slow.
"""


class Sender:
    """The producer's send loop. Set `alarm` to schedule a run. `progress` fires after each run."""

    def __init__(self, config: ProducerConfig, network: NetworkClient, accumulator: Accumulator) -> None:
        self.alarm = Alarm(self._run)
        self.progress = Signal()
        self._config = config
        self._loop = asyncio.get_running_loop()
        self._acks = config.required_acks
        self._timeout = timedelta(milliseconds=config.produce_timeout_ms or config.request_timeout_ms)
        self._network = network
        self._accumulator = accumulator
        self._transactions = accumulator.transactions
        self._coordinators: dict[tuple[CoordinatorType, str], BrokerEndpoint] = {}
        self._attempt: asyncio.Task[None] | None = None
        network.changed.callbacks.append(self.alarm.set_now)
        self.alarm.set_now()

    def close(self) -> None:
        """Send nothing more."""
        self.alarm.close()
        if self._attempt is not None:
            self._attempt.cancel()

    def _run(self) -> None:
        # As in Java, batches are neither sent nor expired while a request to a coordinator is outstanding.
        if self._attempt is None and self._transactions is not None and not self._transactions.is_idle:
            self._run_transactions(self._transactions)
        if self._attempt is None and self._accumulator.incomplete:
            self._run_batches()
        self.progress.notify()

    def _run_batches(self) -> None:
        accumulator, now = self._accumulator, now_ms(self._loop)
        if (expiry_ms := accumulator.next_expiry_ms()) <= now:
            accumulator.expire(now)
            self.alarm.set_now()  # the transaction or the epoch must deal with the gap first
            return
        self.alarm.set(expiry_ms)
        while accumulator.queues:
            has_sent = False
            leaders, next_ms = accumulator.ready(now)
            for leader, partitions in leaders.items():
                if self._network.ready(leader, now) and (batches := accumulator.drain(partitions, now)):
                    self._produce(leader, batches)
                    has_sent = True
            if not has_sent:
                self.alarm.set(next_ms)
                return

    def _produce(self, leader: BrokerEndpoint, batches: list[ProducerBatch]) -> None:
        sent: _Sent = {}
        request = partial(self._build_request, batches, sent)
        try:
            response = self._network.send(
                leader, ApiKey.PRODUCE, request, has_response=self._acks != 0, **self._send_options(batches)
            )
        except UnsupportedVersion as error:
            response = self._loop.create_future()
            response.set_exception(error)
        response.add_done_callback(partial(self._on_produce_response, batches, sent))

    def _send_options(self, batches: list[ProducerBatch]) -> dict[str, Any]:
        return {"max_version": NEWEST if self._transactions is None else self._transactions.max_produce_version}

    def _build_request(self, batches: list[ProducerBatch], sent: _Sent, version: int) -> Fields:
        config, by_id = self._config, version >= TOPIC_IDS_FROM
        topics: dict[str | int, dict[str, Any]] = {}
        for batch in batches:
            name, number = batch.partition
            topic_id = self._network.metadata.topic_ids.get(name, NO_TOPIC_ID)
            key = topic_id.int if by_id else name
            if key not in topics:
                topics[key] = ({"topic_id": topic_id} if by_id else {"name": name}) | {"partition_data": []}
            records = batch.encode(self._accumulator.codec, is_transactional=config.transactional_id is not None)
            topics[key]["partition_data"].append({"index": number, "records": records})
            sent[key, number] = batch
        return {
            "transactional_id": config.transactional_id,
            "acks": self._acks,
            "timeout": self._timeout,
            "topic_data": list(topics.values()),
        }

    def _on_produce_response(self, batches: list[ProducerBatch], sent: _Sent, result: asyncio.Future[Message]) -> None:
        self.alarm.set_now()
        try:
            response = result.result()
        except ClientError as error:
            for batch in batches:
                self._accumulator.on_error(batch, _as_produce_error(error), NO_OFFSET, now_ms())
            return
        if response is None:  # acks=0
            for batch in batches:
                self._accumulator.on_success(batch, NO_OFFSET)
            return
        for topic in response.responses:
            key = topic.name if hasattr(topic, "name") else (topic.topic_id or NO_TOPIC_ID).int
            for entry in topic.partition_responses:
                if sent_batch := sent.get((key, entry.index)):
                    if entry.error_code:
                        self._on_partition_error(sent_batch, entry, getattr(response, "node_endpoints", ()))
                    else:
                        self._accumulator.on_success(sent_batch, entry.base_offset)

    def _on_partition_error(self, batch: ProducerBatch, response: Message, endpoints: Any) -> None:
        error = BrokerError(response.error_code, getattr(response, "error_message", None))
        if error.code is ErrorCode.REQUEST_TIMED_OUT:  # the request carries the client's timeout
            has_own_config = self._config.produce_timeout_ms is not None
            error.due_to(self._config.limit("produce.timeout.ms" if has_own_config else "request.timeout.ms"))
        batch.may_be_stored |= response.base_offset >= 0
        self._accumulator.on_error(batch, error, getattr(response, "log_start_offset", NO_OFFSET), now_ms())
        if error.code in LEADER_MOVED and hasattr(response, "current_leader"):
            self._network.metadata.apply_leader_hint(batch.partition, response.current_leader, endpoints)

    def _run_transactions(self, transactions: Transactions) -> None:
        accumulator = self._accumulator
        if transactions.state == TransactionManagerState.ABORTING:
            accumulator.abort(TransactionAborted("the transaction was aborted"), _is_unsent)
        transactions.resolve_sequences()
        if transactions.error is not None:
            is_fatal = transactions.state == TransactionManagerState.FATAL_ERROR
            accumulator.abort(transactions.error, lambda batch: is_fatal or _is_unsent(batch))
        request = transactions.next_request(has_incomplete_batches=bool(accumulator.incomplete))
        if transactions.recover_from_denied_id():
            self.alarm.set(now_ms() + self._config.retry_backoff_ms)
        if request is not None:
            self._attempt = asyncio.create_task(self._send_to_coordinator(transactions, request))

    async def _send_to_coordinator(self, transactions: Transactions, request: TransactionRequest) -> None:
        """Send one request to the coordinator, without retrying."""
        network, key = self._network, request.coordinator
        if request.backoff_ms:
            await asyncio.sleep(request.backoff_ms / 1000)
        try:
            if key is not None and key not in self._coordinators:
                self._coordinators[key] = await network.find_coordinator(*key)
            node = await network.any_node() if key is None else self._coordinators[key]
            if network.is_unavailable(node):
                raise Disconnect(ConnectionError("waiting to reconnect"))
            response = await network.request(node, request.api, request.fields, max_version=request.max_version)
        except ClientError as error:
            transactions.on_error(request, error)
            has_moved = True
        else:
            code = transactions.on_response(request, response)
            is_commit_timeout = request.api == ApiKey.TXN_OFFSET_COMMIT and code == ErrorCode.REQUEST_TIMED_OUT
            has_moved = code in COORDINATOR_MOVED or is_commit_timeout
        if has_moved and key is not None:
            self._coordinators.pop(key, None)
        self._attempt = None
        self.alarm.set_now()


def _is_unsent(batch: ProducerBatch) -> bool:
    return batch.sequence < 0


def _as_produce_error(error: ClientError) -> ClientError:
    """Return the error that an application sees for a request that got no response."""
    if not isinstance(error, Disconnect):
        return error
    is_timeout = isinstance(error.reason, TimeoutError)
    code = ErrorCode.REQUEST_TIMED_OUT if is_timeout else ErrorCode.NETWORK_EXCEPTION
    result = BrokerError(code, str(error)).due_to(*error.limits)
    result.__cause__ = error.reason
    return result
