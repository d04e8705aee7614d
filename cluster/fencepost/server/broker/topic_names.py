"""Converts between topic names and topic IDs (KIP-516) for the offset APIs."""

from __future__ import annotations

from typing import Any

from fencepost.protocol.wire import Fields
from fencepost.server.broker.context import BrokerContext

BY_ID_FROM = 10
"""The first version of OffsetCommit and OffsetFetch with topic IDs (KIP-848, KIP-1157)."""


def topic_name(context: BrokerContext, version: int, topic: Any) -> str | None:
    """Return the name of a request's topic; None for an unknown topic ID."""
    if version < BY_ID_FROM:
        name: str = topic.name
        return name
    return context.image().topic_names.get(topic.topic_id)


def topic_key(version: int, topic: Any) -> Fields:
    """Return the field that identifies a topic in a response: its name or its ID, as in the request."""
    return {"name": topic.name} if version < BY_ID_FROM else {"topic_id": topic.topic_id}
