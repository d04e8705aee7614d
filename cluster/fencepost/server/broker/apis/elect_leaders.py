"""ElectLeaders (API 43), versions 0 to 2: run preferred or unclean leader elections (KIP-183, KIP-460).

Version 0 supports only preferred elections. A null list selects all partitions, and the response then omits those that
need no election. The request is forwarded to the controller. The response may arrive before this broker has applied the
new leaders.
"""

from __future__ import annotations

from fencepost.base.errors import ErrorCode, KafkaError
from fencepost.base.trace.events import ElectionRequested
from fencepost.protocol.wire import Fields, Message
from fencepost.rpc import controller_pb2
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.forwarding.controller_calls import call_controller, milliseconds

PREFERRED, UNCLEAN = 0, 1


async def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    named = message.topic_partitions
    if named == ():
        return {"replica_election_results": ()}
    request = controller_pb2.ElectLeadersRequest(
        election_type=getattr(message, "election_type", PREFERRED),
        partitions=[
            controller_pb2.TopicPartitionName(topic=topic.topic, partition=number)
            for topic in named or ()
            for number in topic.partitions
        ],
        all_partitions=named is None,
    )
    try:
        if request.election_type not in (PREFERRED, UNCLEAN):
            raise KafkaError(ErrorCode.INVALID_REQUEST, f"Unknown election type {request.election_type}.")
        if context.tracer.enabled:
            for partition in (
                [("", -1)]
                if named is None
                else [(requested.topic, requested.partition) for requested in request.partitions]
            ):
                context.tracer.emit(ElectionRequested(*partition, unclean=request.election_type == UNCLEAN))
        response = await call_controller(context, "ElectLeaders", request, milliseconds(message.timeout))
    except KafkaError as error:
        failure = {"error_code": error.code, "error_message": error.message}
        return {  # set on each partition too: version 0 has no top-level error
            "error_code": error.code,
            "replica_election_results": [
                {
                    "topic": topic.topic,
                    "partition_result": [{"partition_id": number, **failure} for number in topic.partitions],
                }
                for topic in named or ()
            ],
        }
    by_topic: dict[str, list[Fields]] = {}
    for result in response.partitions:
        by_topic.setdefault(result.topic, []).append(
            {
                "partition_id": result.partition,
                "error_code": ErrorCode(result.error_code),
                "error_message": result.error_message or None,
            }
        )
    return {
        "replica_election_results": [
            {"topic": topic, "partition_result": results} for topic, results in by_topic.items()
        ]
    }
