"""gRPC's status codes and service descriptions, independent of its transport.

The generated stubs and the server use these, so that a simulation does not need grpcio. grpcio accepts them too.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import Any

from msgspec import Struct

ACCEPTS_CHUNKS = ("fencepost-accepts", "chunks")
"""The header of a broker that can fetch metadata in chunks. The lab reads all of it at once."""


class StatusCode(IntEnum):
    """The codes that Fencepost uses, with gRPC's numbers."""

    OK = 0
    CANCELLED = 1
    UNKNOWN = 2
    INVALID_ARGUMENT = 3
    DEADLINE_EXCEEDED = 4
    FAILED_PRECONDITION = 9
    UNIMPLEMENTED = 12
    UNAVAILABLE = 14


class MethodHandler(Struct, frozen=True):
    """One method of a servicer. Exactly one of the last four fields is set."""

    request_deserializer: Callable[[bytes], Any]
    response_serializer: Callable[[Any], bytes]
    unary_unary: Any = None
    unary_stream: Any = None
    stream_unary: Any = None
    stream_stream: Any = None

    @property
    def request_streaming(self) -> bool:
        return bool(self.stream_unary or self.stream_stream)

    @property
    def response_streaming(self) -> bool:
        return bool(self.unary_stream or self.stream_stream)


class ServiceHandler:
    """The methods of one service."""

    def __init__(self, name: str, methods: Mapping[str, MethodHandler]) -> None:
        self._by_path = {f"/{name}/{method}": handler for method, handler in methods.items()}

    def service(self, call_details: Any) -> MethodHandler | None:
        """Return the handler of an incoming call."""
        return self._by_path.get(call_details.method)
