"""A node's ID and roles, and the voters of its cluster."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

from fencepost.base.addresses import WILDCARD_HOSTS, host_and_port, parse_bootstrap_server
from fencepost.base.ids import NodeId, id_text
from fencepost.cli.servers.kafka_image.listeners import Listeners, RpcAddress, rpc_address
from fencepost.cli.servers.kafka_image.settings import ZOOKEEPER, Settings, comma_separated
from fencepost.cli.servers.kafka_image.storage import START_EMPTY, Membership, load_membership
from fencepost.cli.servers.kafka_image.zookeeper import FIRST_GENERATED_ID, WhileWaiting, ZooKeeper
from fencepost.cli.servers.kafka_image.zookeeper_registry import Registration
from fencepost.cli.show import say
from fencepost.lab.errors import USAGE, LabError
from fencepost.server.node.config import Voter
from fencepost.server.raft import METADATA_DIRECTORY

VOTERS = "controller.quorum.voters"
_BOOTSTRAP = "controller.quorum.bootstrap.servers"
_INITIAL = "initial.controllers"  # Bitnami's KAFKA_INITIAL_CONTROLLERS
_ROLES = "process.roles"
_NODE_ID_MAX = 2**31 - 1
_DIRECTORY_ID = re.compile(r":[\w-]{22}$")


@dataclass(frozen=True, slots=True)
class StatedQuorum:
    """What the settings say. Without `roles`, a node is a broker, and also a controller if it is a voter."""

    node_id: NodeId
    roles: Sequence[str]
    voters: Sequence[Voter]
    bootstrap_servers: Sequence[tuple[str, int]]
    uses_zookeeper: bool
    generates_id: bool
    """Whether `node_id` is provisional."""

    @property
    def is_broker(self) -> bool:
        """Whether the node serves clients."""
        return not self.roles or "broker" in self.roles

    @property
    def own_address(self) -> tuple[str, int] | None:
        """This node's address among the stated voters."""
        return next(((voter.host, voter.rpc_port) for voter in self.voters if voter.node_id == self.node_id), None)

    @property
    def is_self_contained(self) -> bool:
        """Whether the node is a broker and the only controller, so that it needs no other."""
        has_both_roles = not self.roles or {*self.roles} == {"broker", "controller"}
        return has_both_roles and len(self.voters or self.bootstrap_servers) <= 1


def take_quorum(settings: Settings) -> StatedQuorum:
    """Read the settings. Raises LabError."""
    roles = comma_separated(settings.take(_ROLES))
    if not {*roles} <= {"broker", "controller"}:
        raise settings.error(_ROLES, "has an unknown role", "Write broker, controller, or broker,controller.")
    for variable in settings.environment:
        if re.fullmatch(r"(KAFKA_)?(NODE_ID|BROKER_ID|CONTROLLER_QUORUM_VOTERS)_COMMAND", variable):
            remedy = f"Replace it with KAFKA_{variable.removeprefix('KAFKA_').removesuffix('_COMMAND')}."
            raise LabError(f"{variable} is not supported.", remedy, USAGE)
    voters = _voters(settings, VOTERS) or _voters(settings, _INITIAL)
    servers = [] if voters else comma_separated(settings.take(_BOOTSTRAP))
    addresses = [_address(settings, _BOOTSTRAP, server) for server in servers]
    uses_zookeeper = bool(settings.values.get(ZOOKEEPER)) and not (voters or servers or "controller" in roles)
    number = settings.take("node.id", "broker.id", default="-1")
    generates_id = uses_zookeeper and number == "-1"
    if number == "-1" and len(voters or servers) <= 1:
        number = str(FIRST_GENERATED_ID) if uses_zookeeper else str(voters[0].node_id if voters else 1)
    if not number.isdecimal() or int(number) > _NODE_ID_MAX:
        name = "broker.id" if "broker.id" in settings.values and "node.id" not in settings.values else "node.id"
        raise settings.error(name, "is missing or is not a node ID", "Give each node its own number, from 0 on.")
    return StatedQuorum(
        NodeId(int(number)), () if uses_zookeeper else roles, voters, addresses, uses_zookeeper, generates_id
    )


def find_quorum(
    settings: Settings, stated: StatedQuorum, rpc: RpcAddress, previous: Sequence[Voter], key: str, *, token: str
) -> tuple[Voter, ...]:
    """Return the voters in the order of their IDs. `previous` are those of the last start. Raises LabError."""
    own = Voter(stated.node_id, rpc.host, rpc.port)
    voters = stated.voters or [own]
    if stated.bootstrap_servers:
        say(f"{settings.source(_BOOTSTRAP)}: these controllers form a static quorum, so no voter can be added later.")
        voters = _bootstrap(stated, rpc, previous, key, token)
    elif not stated.voters:
        say(f"{settings.source(VOTERS)} is not set, so this node joins no other.")
    ids = [voter.node_id for voter in voters]
    remedy = f"List exactly the controllers in {settings.source(VOTERS)} of every node: ID@host:port,ID@host:port."
    if len({*ids}) < len(ids):
        raise LabError("Two controllers have the same ID.", remedy, USAGE)
    if "controller" in stated.roles and stated.node_id not in ids:
        raise LabError(f"Node {stated.node_id} is a controller, but is not among the voters.", remedy, USAGE)
    if {*stated.roles} == {"broker"} and stated.node_id in ids:
        raise LabError(f"Node {stated.node_id} is only a broker, so other nodes must be the voters.", remedy, USAGE)
    return tuple(sorted(voters, key=lambda voter: voter.node_id))


def find_in_zookeeper(
    settings: Settings,
    stated: StatedQuorum,
    listeners: Listeners,
    directory: Path,
    *,
    cluster_id: str,
    key: str,
    while_waiting: WhileWaiting,
) -> Membership:
    """Return the cluster of a broker that names ZooKeeper. `cluster_id` may be empty. Raises LabError."""
    zookeeper, previous = ZooKeeper(settings), load_membership(directory)
    node_id, advertised = stated.node_id, ""
    if stated.generates_id:
        host = rpc_address(settings, listeners, node_id, None).host
        advertised = ",".join(host_and_port(*listener.advertised(host)) for listener in listeners.clients)
        node_id = NodeId(previous.node_id) if previous else zookeeper.generate_id(advertised)
    rpc = rpc_address(settings, listeners, node_id, None)
    own = Registration(Voter(node_id, rpc.host, rpc.port), id_text(uuid4()), cluster_id, advertised=advertised)
    if previous is None:
        return zookeeper.join(own, rpc, key, while_waiting)
    voters = previous.voters if previous.origin else previous.voters[:1]  # only a static quorum of one can continue
    require_same_membership(settings, directory, previous, Membership(cluster_id, node_id, voters, previous.origin))
    has_lost_metadata = previous.origin and not any(directory.glob(f"{METADATA_DIRECTORY}/*"))
    return zookeeper.join(own, rpc, key, while_waiting) if has_lost_metadata else zookeeper.resume(own, previous)


def require_same_membership(settings: Settings, directory: Path, previous: Membership, current: Membership) -> None:
    """New voters have empty logs, and could elect one of themselves, which would lose all topics."""
    old_voters, new_voters = ([voter.node_id for voter in quorum.voters] for quorum in (previous, current))
    old_source, new_source = (settings.source(ZOOKEEPER if quorum.origin else VOTERS) for quorum in (previous, current))
    comparisons: list[tuple[str, object, object]] = [
        ("the cluster ID", previous.cluster_id, current.cluster_id),
        ("the node ID", previous.node_id, current.node_id),
        ("the setting", old_source, new_source),
    ]
    if current.node_id in (*old_voters, *new_voters):
        comparisons.append((f"the voters ({settings.source(VOTERS)})", old_voters, new_voters))
    for what, old, new in comparisons:
        if old != new:
            cause = f"The data in {directory} was written with {what} {old}, but this node has {new}."
            raise LabError(cause, f"Restore the setting, or give the node an empty directory: {START_EMPTY}.")


def _bootstrap(
    stated: StatedQuorum, rpc: RpcAddress, previous: Sequence[Voter], key: str, token: str
) -> Sequence[Voter]:
    if {*stated.bootstrap_servers} == {(voter.host, voter.rpc_port) for voter in previous}:
        return previous  # a restart must not need every controller
    from fencepost.cli.servers.kafka_image.bootstrap import find_voters

    own = None if {*stated.roles} == {"broker"} else rpc
    return asyncio.run(find_voters(stated.bootstrap_servers, stated.node_id, own, key, token))


def _voters(settings: Settings, config: str) -> list[Voter]:
    voters = []
    for entry in comma_separated(settings.take(config)):
        number, _, address = _DIRECTORY_ID.sub("", entry).partition("@")
        if not number.isdecimal():
            raise settings.error(config, f"has {entry!r}, which is not a voter", "Write ID@host:port.")
        voters.append(Voter(NodeId(int(number)), *_address(settings, config, address)))
    return voters


def _address(settings: Settings, config: str, text: str) -> tuple[str, int]:
    try:  # Java connects to this machine if the host is empty or a wildcard
        host, port = parse_bootstrap_server(f"localhost{text}" if text.rfind(":") == 0 else text)
    except ValueError:
        raise settings.error(config, f"has {text!r}, which is not an address", "Write host:port.") from None
    return "localhost" if host in WILDCARD_HOSTS else host, port
