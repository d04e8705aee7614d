"""A node that runs without a supervisor. It creates the cluster's users, and keeps existing passwords."""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Mapping

from fencepost.base.security.scram import SCRAM_BY_NAME
from fencepost.lab.errors import LabError
from fencepost.lab.targets.local.rpc import NodeCalls
from fencepost.lab.targets.node_layout import NodeAddress
from fencepost.server.node.config import NodeConfig, Voter
from fencepost.server.node.node import Node
from fencepost.server.node.runtime import Runtime

_log = logging.getLogger(__name__)

_POLL_S = 0.02


class NodeWithUsers(Node):
    """A node with the passwords of its cluster, by SCRAM mechanism and user. `identity` has the nodes' shared key."""

    def __init__(
        self,
        config: NodeConfig,
        runtime: Runtime,
        *,
        users: Mapping[str, Mapping[str, str]],
        identity: str,
        token: str = "",
    ) -> None:
        super().__init__(config, runtime)
        self._users = {SCRAM_BY_NAME[mechanism]: passwords for mechanism, passwords in users.items()}
        self._calls = NodeCalls({}, {}, identity, token)
        self._controller_names: list[str] = []
        self._link_controllers(config.voters)
        self._has_pending_users = True

    @property
    def has_joined(self) -> bool:
        """Also waits for the users, because a client does not retry a failed login."""
        return super().has_joined and not self._has_pending_users

    async def run(self) -> None:
        """Serve until a stop is requested, and stop gracefully."""
        async with asyncio.TaskGroup() as tasks:
            creating_users = tasks.create_task(self._create_users())
            await super().run()
            creating_users.cancel()

    def set_controllers(self, controllers: tuple[Voter, ...]) -> None:
        """Also sends pending users to the new addresses."""
        super().set_controllers(controllers)
        self._link_controllers(controllers)

    def _link_controllers(self, controllers: tuple[Voter, ...]) -> None:
        for voter in controllers:
            name = str(voter.node_id)
            if name in self._controller_names:
                self._calls.move(name, voter.host, voter.rpc_port)
            else:
                self._calls.add(name, voter.node_id, NodeAddress(voter.host, voter.rpc_port))
                self._controller_names.append(name)

    async def _create_users(self) -> None:
        """Send the users to the active controller as soon as there is one, and wait until this node has them."""
        calls, names = self._calls, list(self._controller_names)
        try:
            for mechanism, passwords in self._users.items():
                await calls.set_users(names, passwords, keep_existing=True, timeout_s=math.inf, only=mechanism)
        except LabError as error:
            _log.error("could not create the SCRAM users: %s", error.cause)
            return
        finally:
            await calls.close()
        expected = {(user, mechanism) for mechanism, passwords in self._users.items() for user in passwords}
        while not (super().has_joined and expected <= self.image.scram_credentials.keys()):  # noqa: ASYNC110 - no event
            await asyncio.sleep(_POLL_S)
        self._has_pending_users = False
