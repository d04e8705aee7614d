"""The `produce` step: a temporary producer that sends records one at a time and traces their outcomes."""

from __future__ import annotations

import asyncio

from fencepost.base.errors import ErrorCode
from fencepost.base.trace.events import RecordAcknowledged, RecordFailed, RecordSent, RecordUnknown
from fencepost.client.errors import BrokerError, ClientError
from fencepost.client.producer.producer import Producer
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.operations.models import Produce
from fencepost.lab.targets.interface import Target
from fencepost.lab.targets.producers import REJECTIONS, new_producer

REQUEST_TIMEOUT_MS = {"kafka": 10_000, "steady": 10_000, "fast": 2_000}
"""By profile: how long the step, and an aiokafka workload, waits for a response and retries a record."""


class StepProducer:
    """The producer of one step. Values stay unique when the step is repeated."""

    def __init__(self, target: Target, name: str, security: ClientSecurity) -> None:
        self._target = target
        self._name = name
        self._security = security
        self._sent = 0

    async def run(self, operation: Produce, partition_count: int) -> list[str]:
        """Send the records, and return the error of each one that was not acknowledged."""
        failures: list[str] = []

        async def main() -> None:
            timeouts = ("request.timeout.ms", "delivery.timeout.ms")
            properties = dict.fromkeys(timeouts, str(REQUEST_TIMEOUT_MS[self._target.spec.profile]))
            properties |= {"acks": str(operation.acks), "enable.idempotence": "false", "linger.ms": "0"}
            producer = new_producer(self._target, self._name, properties, self._security)
            try:
                for _ in range(operation.count):
                    partition = self._sent % partition_count if operation.partition is None else operation.partition
                    if error := await self._send(producer, operation.topic, partition):
                        failures.append(error)
            finally:
                producer.close_now()

        client = self._target.spawn_client(self._name, main)
        try:
            await client.wait()
        except asyncio.CancelledError:
            await client.stop()  # or it would keep writing during the read-back
            raise
        return failures

    async def _send(self, producer: Producer, topic: str, partition: int) -> str:
        name, emit = self._name, self._target.emit
        value = f"{name}-{self._sent:06d}"
        self._sent += 1
        emit(name, RecordSent(topic, partition, value))
        try:
            if partition not in await producer.partitions_for(topic):  # `send` would wait for it to be created
                raise BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
            stored = await (await producer.send(topic, value.encode(), partition=partition))
        except asyncio.CancelledError:
            emit(name, RecordUnknown(topic, partition, value, "cancelled"))
            raise
        except ClientError as error:
            outcome = RecordFailed if error.code in REJECTIONS or error.is_never_stored else RecordUnknown
            emit(name, outcome(topic, partition, value, error.name))
            return error.name
        emit(name, RecordAcknowledged(topic, partition, value, stored.offset))
        return ""
