"""Makes sure that a call is served only by the node that it is meant for.

Addresses are reused, so a connection can lead to another node, or to another cluster. Each call therefore names its
recipient in a header, and any other node rejects the call before it reads a request. A stream is checked once, when it
opens, so its messages cost nothing more.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import wraps
from typing import Any
from urllib.parse import quote

from msgspec.structs import replace

from fencepost.base.ids import NodeId
from fencepost.base.rpc import MethodHandler, StatusCode
from fencepost.server.node import rpc_types

_HEADER = "fencepost-recipient"
_CALL_TYPES = ("unary_unary", "unary_stream", "stream_unary", "stream_stream")


@dataclass(frozen=True, slots=True)
class Recipient:
    """The identity of a node, whatever its address."""

    cluster_id: str
    node_id: NodeId

    def __str__(self) -> str:
        return f"node {self.node_id} of cluster {self.cluster_id!r}"

    @property
    def header(self) -> tuple[str, str]:
        """The gRPC metadata of a call to this node. Its value must be ASCII."""
        return _HEADER, f"{self.node_id}@{quote(self.cluster_id)}"


def is_wrong_recipient(error: rpc_types.RpcError) -> bool:
    """Whether a call reached another node. One with other roles lacks the service, so it does not check the header."""
    return error.code().name in (StatusCode.FAILED_PRECONDITION.name, StatusCode.UNIMPLEMENTED.name)


class RecipientCheckingServer:
    """Registers servicers with `server`, so that they reject the calls that are not meant for `own_identity`."""

    def __init__(self, server: rpc_types.Server, own_identity: Recipient) -> None:
        self._server: Any = server  # gRPC's type stubs lack `add_registered_method_handlers`
        self._own_identity = own_identity

    def add_generic_rpc_handlers(self, generic_rpc_handlers: Any) -> None:
        """Do nothing: generated code registers the same handlers by name as well."""

    def add_registered_method_handlers(self, service_name: str, method_handlers: Mapping[str, MethodHandler]) -> None:
        """Serve these methods."""
        checked = {}
        for name, handler in method_handlers.items():
            call_type = next(call_type for call_type in _CALL_TYPES if getattr(handler, call_type) is not None)
            checked[name] = replace(handler, **{call_type: self._checked(getattr(handler, call_type))})
        self._server.add_registered_method_handlers(service_name, checked)

    def _checked(self, serve: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
        _, own_value = self._own_identity.header

        @wraps(serve)
        def check_and_serve(request: Any, context: Any) -> Any:
            for key, value in context.invocation_metadata():
                if key == _HEADER and value != own_value:
                    return context.abort(StatusCode.FAILED_PRECONDITION, f"this is {self._own_identity}")
            return serve(request, context)

        return check_and_serve
