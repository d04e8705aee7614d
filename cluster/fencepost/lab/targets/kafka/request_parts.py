"""Finds the topics and partitions that a client's requests concern, for faults that fail only some of them."""

from __future__ import annotations

from fencepost.lab.targets.kafka.frames import RequestFrame
from fencepost.protocol.wire import ApiKey, TopicKey, decode_fetch_request
from fencepost.protocol.wire.partial_errors import Part, named_parts


class RequestParts:
    """Follows one connection from its start, because a request can rely on earlier ones.

    A fetch session has partitions that its requests no longer name, and topic IDs come from Metadata responses. All
    proxies of a cluster share `topic_names`. The methods raise MalformedMessage.
    """

    def __init__(self, topic_names: dict[TopicKey, str]) -> None:
        self._topic_names = topic_names
        self._fetched: dict[Part, None] = {}

    def on_request(self, request: RequestFrame) -> None:
        """Update the partitions of the fetch session."""
        if request.header.api_key != ApiKey.FETCH or not request.is_known:
            return
        message = decode_fetch_request(request.header.version, request.body)
        self._fetched = dict.fromkeys(message.partitions_in_session(self._fetched))

    def on_response(self, request: RequestFrame, frame: bytes) -> None:
        """Learn the names of topics."""
        if request.header.api_key != ApiKey.METADATA or not request.is_known:
            return
        for topic in request.decode_response(frame).topics:
            if topic.name:
                self._topic_names[getattr(topic, "topic_id", None) or topic.name] = topic.name

    def topics_of_parts(self, request: RequestFrame) -> dict[Part, str]:
        """Return the parts of the latest request, each with the name of its topic."""
        if not request.is_known:
            return {}
        api_key, version = request.header.api_key, request.header.version
        if api_key == ApiKey.FETCH:
            parts = list(self._fetched)
        else:
            parts = named_parts(api_key, version, request.body, self._topic_names.values())
        return {part: self._topic_names.get(part[0]) or str(part[0]) for part in parts}
