"""ListConfigResources (API 74), versions 0 and 1: list the resources that have configs (KIP-714, KIP-1142).

Version 0 lists client metrics subscriptions. Version 1 takes resource types, and an empty list selects all. Groups and
subscriptions are listed only if they have overrides. An unsupported type gets UNSUPPORTED_VERSION.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fencepost.base.errors import ErrorCode
from fencepost.protocol.wire import Fields, Message
from fencepost.server.broker.context import BrokerContext
from fencepost.server.broker.loggers import BROKER_LOGGER_RESOURCE
from fencepost.server.metadata import (
    BROKER_RESOURCE,
    CLIENT_METRICS_RESOURCE,
    GROUP_RESOURCE,
    TOPIC_RESOURCE,
    MetadataImage,
)


def _brokers(image: MetadataImage) -> list[str]:
    return [str(broker.broker_id) for broker in image.brokers.values() if not broker.fenced]


def _configured(image: MetadataImage, requested: int) -> list[str]:
    return sorted(name for kind, name in image.configs if kind == requested)


_NAMES: Mapping[int, Callable[[MetadataImage], list[str]]] = {
    TOPIC_RESOURCE: lambda image: list(image.topics),
    BROKER_RESOURCE: _brokers,
    BROKER_LOGGER_RESOURCE: _brokers,
    CLIENT_METRICS_RESOURCE: lambda image: _configured(image, CLIENT_METRICS_RESOURCE),
    GROUP_RESOURCE: lambda image: _configured(image, GROUP_RESOURCE),
}


def handle(context: BrokerContext, version: int, message: Message) -> Fields:
    requested = (
        [CLIENT_METRICS_RESOURCE] if version == 0 else list(dict.fromkeys(message.resource_types)) or list(_NAMES)
    )
    if any(kind not in _NAMES for kind in requested):
        return {"error_code": ErrorCode.UNSUPPORTED_VERSION}
    resources = [(kind, name) for kind in requested for name in _NAMES[kind](context.image())]
    return {
        "config_resources": [
            {"resource_name": name, **({"resource_type": kind} if version >= 1 else {})} for kind, name in resources
        ]
    }
