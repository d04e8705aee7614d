"""A request that passes Apache Kafka's proxy. It is decoded only as far as a fault or an observer needs."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property

from fencepost.base.ports import Buffer
from fencepost.protocol.wire import (
    INT32,
    ApiKey,
    Cursor,
    MalformedMessage,
    Message,
    body_of,
    decode_produce_request,
    decode_request,
    decode_response,
    frame_response,
    is_flexible,
    read_request_header,
    version_range,
)

_RESPONSE_TAGS_AT = 8
"""The size and the correlation ID precede the tagged fields of a response header."""


class RequestFrame:
    """All frames include their size. Whatever decodes one raises MalformedMessage."""

    def __init__(self, frame: bytes) -> None:
        self.frame = frame
        self.header = read_request_header(memoryview(frame)[4:])

    @property
    def is_known(self) -> bool:
        """Whether Fencepost can decode this version of the API."""
        return self.header.version in known_versions(self.header.api_key)

    @cached_property
    def body(self) -> memoryview:
        """The request without its header."""
        return body_of(memoryview(self.frame)[4:], self.header, self._is_flexible())

    @cached_property
    def message(self) -> Message:
        """The decoded request."""
        return decode_request(self.header.api_key, self.header.version, self.body)

    @property
    def expects_response(self) -> bool:
        """False only for Produce with acks=0."""
        return self.header.api_key != ApiKey.PRODUCE or decode_produce_request(self.header.version, self.body).acks != 0

    def decode_response(self, frame: bytes) -> Message:
        """Decode the response to this request."""
        self._require_known()
        return decode_response(self.header.api_key, self.header.version, memoryview(frame)[4:])

    def response_frame(self, body: Sequence[Buffer]) -> bytes:
        """Return a response to this request."""
        return b"".join(frame_response(self.header.api_key, self._is_flexible(), self.header.correlation_id, body))

    def response_body(self, frame: bytes) -> memoryview:
        """Return the response to this request without its header."""
        cursor = Cursor(memoryview(frame), _RESPONSE_TAGS_AT)
        if self._is_flexible() and self.header.api_key != ApiKey.API_VERSIONS:
            cursor.tags()
        return memoryview(frame)[cursor.position :]

    def with_body(self, body: bytes) -> bytes:
        """Return the frame of this request with another body."""
        header = self.frame[4 : len(self.frame) - len(self.body)]
        return INT32.pack(len(header) + len(body)) + header + body

    def _is_flexible(self) -> bool:
        self._require_known()
        return is_flexible(self.header.api_key, self.header.version)

    def _require_known(self) -> None:
        if not self.is_known:
            raise MalformedMessage(f"version {self.header.version} of API {self.header.api_key} is unknown")


def known_versions(api_key: int) -> range:
    """Return the versions of an API that Fencepost can decode."""
    try:
        oldest, newest = version_range(api_key)
    except KeyError:
        return range(0)
    return range(oldest, newest + 1)
