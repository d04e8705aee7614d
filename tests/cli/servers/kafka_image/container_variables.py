"""The variables of a Kafka container, and the node that they describe."""

from __future__ import annotations

from fencepost.cli.servers.kafka_image import settings
from fencepost.cli.servers.kafka_image.node import plan

MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
MAP = "LISTENER_SECURITY_PROTOCOL_MAP"
VOTERS = "CONTROLLER_QUORUM_VOTERS"
COMBINED = {
    "NODE_ID": "7",
    "PROCESS_ROLES": "broker,controller",
    VOTERS: "7@127.0.0.1:7003",
    "LISTENERS": "OUT://:7001,in://127.0.0.1:7002,CONTROLLER://127.0.0.1:7003",
    "ADVERTISED_LISTENERS": "OUT://localhost:17001",
    MAP: "OUT:PLAINTEXT,IN:PLAINTEXT,UNUSED:SSL",
    "INTER_BROKER_LISTENER_NAME": "IN",
}


def planned(variables, prefix="KAFKA_", **others):
    spec, _ = plan(settings.of_container({prefix + name: value for name, value in variables.items()} | others))
    return spec
