"""CreateTopics (API 19), versions 2 to 7: topics with partitions, replicas and configs.

The active controller decides; see `fencepost.server.controller.topics` for what it checks. Each topic gets its own
error. -1 for partitions or replication factor means the cluster's default (version 4, KIP-464); here older versions may
say so too. Version 5 returns what was made with its configs (KIP-525), version 7 the topic's id. The reply is sent when
this broker has applied the new metadata, or the timeout is over (departure: Kafka does not wait for the broker). No
authorizer, no policies.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from fencepost.base.config.configs import TOPIC_DEFINITIONS, kept_value
from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.long_work import LongWork
from fencepost.protocol.wire import Fields, Message, topic_id_of
from fencepost.rpc import controller_pb2
from fencepost.server.broker.apis.describe_configs import RESOURCES_PER_TURN, topic_entries
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.controller_calls import ask_controller, milliseconds, until_applied
from fencepost.server.broker.time_slicing import run_time_sliced


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    """Ask the controller to create the topics."""
    timeout_ms = milliseconds(message.timeout)
    refused = {topic.name: error for topic in message.topics if (error := _refusal_of(context, topic)) is not None}
    wanted = [topic for topic in message.topics if topic.name not in refused]
    answers = [_refused(name, error.code, error.message) for name, error in refused.items()]
    if wanted:
        answers += await _create(context, wanted, message.validate_only, timeout_ms)
    return {"topics": answers}


def _refused(name: str, error: ErrorCode, text: str) -> Fields:
    return {"name": name, "error_code": error, "error_message": text or None, "configs": ()}


def _refusal_of(context: BrokerContext, topic: Message) -> KafkaError | None:
    """Return why a client may not have a topic that the lab could have: one with segments that are smaller."""
    if topic.name in context.image().topics:
        return None
    for entry in topic.configs:
        definition = TOPIC_DEFINITIONS.get(entry.name)
        if definition is not None and definition.lab_least is not None and entry.value is not None:
            try:
                definition.check(entry.name, definition.kept(entry.value))
            except KafkaError as error:
                return error
    return None


async def _create(
    context: BrokerContext, wanted: Sequence[Message], validate_only: bool, timeout_ms: int
) -> list[Fields]:
    try:
        reply = await ask_controller(context, "CreateTopics", _request_of(wanted, validate_only), timeout_ms)
    except KafkaError as error:
        return [_refused(topic.name, error.code, error.message) for topic in wanted]
    created = [topic_id_of(result.topic_id) for result in reply.topics if result.error_code == ErrorCode.NONE]
    if not validate_only:
        await until_applied(context, lambda image: all(id_ in image.topic_names for id_ in created), timeout_ms)
    given = {topic.name: {entry.name: entry.value for entry in topic.configs} for topic in wanted}
    return await run_time_sliced(_results(context, reply.topics, given))


def _results(
    context: BrokerContext, results: Sequence[Any], given: Mapping[str, Mapping[str, str]]
) -> LongWork[list[Fields]]:
    told = []
    for result in results:
        told.append(_result(context, result, given[result.name]))
        if len(told) % RESOURCES_PER_TURN == 0:
            yield
    return told


def _request_of(wanted: Sequence[Message], validate_only: bool) -> controller_pb2.CreateTopicsRequest:
    topics = [
        controller_pb2.NewTopic(
            name=topic.name,
            partitions=topic.num_partitions,
            replication_factor=topic.replication_factor,
            assignments=[
                controller_pb2.ManualAssignment(partition=manual.partition_index, replicas=manual.broker_ids)
                for manual in topic.assignments
            ],
            configs=[
                controller_pb2.ConfigEntry(name=entry.name, value=kept_value(entry.name, entry.value))
                for entry in topic.configs
            ],
        )
        for topic in wanted
    ]
    return controller_pb2.CreateTopicsRequest(topics=topics, validate_only=validate_only)


def _result(context: BrokerContext, result: Any, given: Mapping[str, str]) -> Fields:
    if result.error_code != ErrorCode.NONE:
        return _refused(result.name, ErrorCode(result.error_code), result.error_message)
    overrides = {entry.name: entry.value for entry in result.configs}
    return {
        "name": result.name,
        "topic_id": topic_id_of(result.topic_id),
        "num_partitions": result.partitions,
        "replication_factor": result.replication_factor,
        "configs": [
            {
                "name": entry["name"],
                "value": given.get(str(entry["name"]), entry["value"]),  # as the client wrote it
                "read_only": entry["read_only"],
                "config_source": entry["config_source"],
                "is_sensitive": entry["is_sensitive"],
            }
            for entry in topic_entries(context, overrides)
        ],
    }
