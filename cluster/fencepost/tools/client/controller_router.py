"""Routes the requests of an admin tool that was given `--bootstrap-controller` (KIP-919)."""

from __future__ import annotations

from types import SimpleNamespace

from fencepost.base.errors import ErrorCode
from fencepost.lab.client.router import Rejected
from fencepost.protocol.wire import ApiKey, Message
from fencepost.tools.client.bootstrap_router import BootstrapRouter
from fencepost.tools.errors import failure


class ControllerRouter(BootstrapRouter):
    """Controllers take the place of brokers. They forward nothing, so requests go to the active one."""

    endpoint_type = 2

    async def any_broker_or_controller(self) -> str:
        """Return the active controller. Raises Rejected if there is none."""
        active = (await self.metadata()).controller_id
        if active < 0:
            self._prefer_next_server()  # this one may be cut off from the majority
            raise Rejected(ErrorCode.NOT_CONTROLLER, "No controller is active. That needs a majority of the voters.")
        return await self._address_of(active)

    async def metadata(self, *topics: str) -> Message:
        """Return the controllers in the form of a Metadata response, which they do not serve. Raises Rejected."""
        cluster = await self.request(
            ApiKey.DESCRIBE_CLUSTER,
            {"endpoint_type": self.endpoint_type},
            tolerated=(ErrorCode.MISMATCHED_ENDPOINT_TYPE,),
        )
        if cluster.error_code or getattr(cluster, "endpoint_type", None) != self.endpoint_type:
            raise failure(f"{await self.any_broker()} is a broker, not a controller.", "Pass it as --bootstrap-server.")
        nodes = [
            SimpleNamespace(node_id=broker.broker_id, host=broker.host, port=broker.port, rack=None)
            for broker in cluster.brokers
        ]
        return SimpleNamespace(brokers=nodes, controller_id=cluster.controller_id, topics=())

    def _prefer_next_server(self) -> None:
        self._bootstrap = [*self._bootstrap[1:], self._bootstrap[0]]
        self._address = None
