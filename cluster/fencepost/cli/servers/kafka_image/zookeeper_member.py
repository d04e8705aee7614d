"""Keeps a running broker registered in ZooKeeper, and gives its node the addresses of the brokers that join or move."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from threading import Event, Thread

from fencepost.base.errors import ErrorCode, NodeHalted
from fencepost.base.ids import NO_NODE, NodeId
from fencepost.cli.servers.container_health import report_health
from fencepost.cli.servers.kafka_image.settings import Settings
from fencepost.cli.servers.kafka_image.storage import load_membership, save_membership
from fencepost.cli.servers.kafka_image.zookeeper import ZooKeeper
from fencepost.cli.servers.kafka_image.zookeeper_registry import Registration, Roster
from fencepost.lab.errors import LabError
from fencepost.runtime.live.processes.node_process import RunningNode
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.config import Voter
from fencepost.server.node.node import Node

_POLL_MS = 200
_REFRESH_S = 5.0
_URGENT_REFRESH_S = 1.0


async def run_member(settings: Settings, directory: Path, node: RunningNode) -> None:
    """Run beside a node whose membership is stored in `directory`, and report its health."""
    assert isinstance(node, Node) and node.broker_role is not None
    interim = node.broker_role.interim_listener
    member = _Member(ZooKeeper(settings), node, directory)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(member.run())
        await report_health(node, awaits_others=lambda: interim.has_opened)


class _Member:
    def __init__(self, zookeeper: ZooKeeper, node: Node, directory: Path) -> None:
        membership = load_membership(directory)
        assert membership is not None, "it is stored before the node starts"
        self._membership = membership
        self._zookeeper = zookeeper
        self._node = node
        self._directory = directory
        address = Voter(node.config.node_id, node.config.host, node.config.rpc_port)
        self._own = Registration(address, membership.origin, membership.cluster_id, node.voters, membership.advertised)
        self._roster: Roster | None = Roster({}, membership.origin, 0)  # None while ZooKeeper does not respond
        self._conflict: LabError | None = None
        self._refresh_due = Event()

    async def run(self) -> None:
        """Run until cancelled. Raises NodeHalted if another cluster, or another broker with this ID, appears."""
        # A daemon thread, because a name look-up can block for longer than a stop may take.
        Thread(target=self._refresh, name="zookeeper", daemon=True).start()
        node = self._node
        assert node.broker_role is not None
        brokers = node.image.brokers

        def has_other_brokers(image: MetadataImage) -> bool:
            return image.brokers != brokers

        while self._conflict is None:
            if node.voters != self._own.voters or has_other_brokers(node.image):
                self._own, brokers = replace(self._own, voters=node.voters), node.image.brokers
                self._refresh_due.set()
            # Only a node that knows no other founds the quorum, so its first voter set must be committed by then.
            is_founding = len(node.config.voters) == 1 and node.image.offset == 0
            if not is_founding and (controllers := self._controllers()) != node.config.voters:
                save_membership(self._directory, replace(self._membership, voters=controllers))
                node.set_controllers(controllers)
            await node.broker_role.follower.when(has_other_brokers, _POLL_MS)
        raise NodeHalted(ErrorCode.INCONSISTENT_CLUSTER_ID, f"{self._conflict.cause} {self._conflict.remedy}")

    def _controllers(self) -> tuple[Voter, ...]:
        """Return the latest addresses. The metadata has a new broker first, but needs a leader to record a move."""
        node, roster = self._node, self._roster
        brokers = node.image.brokers if node.ready else {}  # until then, they may be outdated
        registered = [Voter(NodeId(node_id), broker.rpc.host, broker.rpc.port) for node_id, broker in brokers.items()]
        latest = registered if roster is None else [member.address for member in roster.members]
        addresses = {voter.node_id: voter for voter in (*registered, *node.config.voters, *latest, self._own.address)}
        return tuple(addresses[node_id] for node_id in sorted(addresses))

    def _refresh(self) -> None:
        try:
            while True:
                self._refresh_due.clear()
                self._roster = self._zookeeper.refresh(self._own)
                # Once ZooKeeper responds, an empty broker soon founds a cluster unless this one has registered.
                is_urgent = self._roster is None or self._node.active_controller == NO_NODE
                self._refresh_due.wait(_URGENT_REFRESH_S if is_urgent else _REFRESH_S)
        except LabError as conflict:
            self._conflict = conflict
