"""The gRPC methods of a node, and whether a caller is admitted to them."""

from __future__ import annotations

import importlib
import pkgutil

import grpc
from tests.lab.targets.attached.stub_node import HOST

from fencepost import rpc
from fencepost.lab.targets.local.rpc import open_lab_channel

METHODS = {
    f"{service.name}.{method.name}": f"/{service.full_name}/{method.name}"
    for module in pkgutil.iter_modules(rpc.__path__, f"{rpc.__name__}.")
    if module.name.endswith("_pb2")
    for service in importlib.import_module(module.name).DESCRIPTOR.services_by_name.values()
    for method in service.methods
}
FOR_CONTROLLERS = {"Raft.Deliver", "Controller.RegisterBroker", "Watch.Identify", "Inspect.Describe"}
FOR_BROKERS = {"Replication.Fetch", "Transactions.WriteMarkers", "ShareStates.ReadState"}
SAMPLE = FOR_CONTROLLERS | FOR_BROKERS | {"Watch.ReadLog", "Lab.SetLinkRules", "Inspect.DescribeActivity"}


async def admitted(port, token="", names=SAMPLE):
    """Return the methods that get past the login. The request is malformed, so that none has an effect."""
    async with open_lab_channel("", HOST, port, token) as channel:
        codes = {name: await channel.unary_unary(METHODS[name])(b"\xff", timeout=30).code() for name in names}
    assert grpc.StatusCode.UNAVAILABLE not in codes.values()
    return {name for name, code in codes.items() if code is not grpc.StatusCode.UNAUTHENTICATED}
