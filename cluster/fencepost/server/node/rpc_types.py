"""The interface of both RPC transports, for annotations only. The simulated one implements a part of grpc.aio's."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from grpc.aio import AioRpcError as RpcError
    from grpc.aio import Channel, Server, ServicerContext, StreamStreamCall
else:
    Channel = RpcError = Server = ServicerContext = StreamStreamCall = Any

__all__ = ["Channel", "RpcError", "Server", "ServicerContext", "StreamStreamCall"]
