"""Creates aiokafka producers that cannot disturb an external cluster's own topics and transactions."""

from __future__ import annotations

from typing import Any

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError, NodeNotReadyError

from fencepost.lab import LabError, Target
from fencepost.lab.client.kafka_client import NoResponse
from fencepost.lab.targets.admin_client import ExternalCluster
from fencepost.lab.targets.producers import own_transactional_id
from fencepost.protocol.wire import ApiKey
from fencepost.scenario.workloads.libraries.aiokafka_internals import producer_with_backoff


def new_producer(target: Target, **arguments: Any) -> AIOKafkaProducer:
    """Return `AIOKafkaProducer(**arguments)`, with safeguards if the cluster is external."""
    if arguments.get("transactional_id") is not None:
        arguments["transactional_id"] = own_transactional_id(target, arguments["transactional_id"])
    producer = producer_with_backoff(**arguments)
    if not isinstance(target, ExternalCluster):
        return producer
    cluster: ExternalCluster = target
    send = producer.client.send

    async def verified_send(node_id: int, request: Any, **options: Any) -> Any:
        # aiokafka addresses topics by name, so its retries would reach a topic that was recreated meanwhile.
        if request.API_KEY == ApiKey.PRODUCE:
            try:
                await cluster.verify_topics(node_id)
            except NoResponse as error:
                raise NodeNotReadyError(error.cause) from error
            except LabError as error:
                raise KafkaError(error.cause) from error
        return await send(node_id, request, **options)

    producer.client.send = verified_send
    return producer
