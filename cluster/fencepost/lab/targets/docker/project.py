"""Finds the nodes among the containers of a Compose project, and reads their keys. All calls block."""

from __future__ import annotations

import io
import tarfile
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

import msgspec

from fencepost.base.ids import NodeId
from fencepost.base.security.listeners import Listener, parse_listeners
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.lab.security.credentials import security_protocol
from fencepost.lab.spec import BrokerSpec, ClusterSpec
from fencepost.lab.targets.attached.discovery import check_names
from fencepost.lab.targets.docker.engine import engine_errors
from fencepost.lab.targets.docker.launcher import NETWORK_PORT, RPC_PORT, endpoints_of
from fencepost.lab.targets.docker.volume_files import storage_of
from fencepost.lab.targets.local.data_directory import SECURITY_FILES
from fencepost.runtime.live.processes.node_record import RECORD_VARIABLE, NodeRecord

_PROJECT = "com.docker.compose.project"
SERVICE = "com.docker.compose.service"
_ONE_OFF = "com.docker.compose.oneoff"
_ENDPOINTS_FOLDER, _ENDPOINTS_FILE = "/var/tmp", "fencepost-networks.json"
_POLL_S = 0.25
_KEYS_TIMEOUT_S = 120.0
_START_S = 20.0
"""How long after its start a container may still turn out to be a node."""


@dataclass(frozen=True, slots=True)
class ComposeNode:
    """A container that runs a node."""

    container: Any
    record: NodeRecord

    @property
    def service(self) -> str:
        """Its name in the Compose file."""
        return str(self.container.labels[SERVICE])


def variables_of(container: Any) -> dict[str, str]:
    """Return a container's environment."""
    return dict(line.partition("=")[::2] for line in container.attrs["Config"]["Env"] or ())


def candidates(engine: Any, project: str = "") -> list[Any]:
    """Return the services' containers that have Fencepost's image, by default of all projects. Raises LabError."""
    label = f"{_PROJECT}={project}" if project else _PROJECT
    with engine_errors("The containers cannot be listed"):
        containers = engine.containers.list(all=True, filters={"label": label}, ignore_removed=True)
    return [
        container
        for container in containers
        if container.labels[_PROJECT] and container.labels.get(_ONE_OFF) != "True"
        if variables_of(container).keys() & {RECORD_VARIABLE, "FENCEPOST_NODE_ID"}
    ]


def node_in(container: Any) -> ComposeNode | None:
    """Return the node that a candidate runs or has run, if any. Raises LabError."""
    variables = variables_of(container)
    try:
        if "FENCEPOST_NODE_ID" in variables:
            return ComposeNode(container, _record_of_variables(variables))
        with engine_errors(f"{container.name} cannot be inspected"):
            content = _read_file(container, variables[RECORD_VARIABLE])
        return ComposeNode(container, msgspec.json.decode(content, type=NodeRecord)) if content else None
    except (ValueError, msgspec.DecodeError) as error:
        cause = f"The settings of {container.name} cannot be read: {error}."
        raise LabError(cause, f"See `docker logs {container.name}`, and use the same release here.") from None


def find_nodes(engine: Any, project: str) -> list[ComposeNode]:
    """Return a project's nodes by ID, once all have started. Raises LabError unless they form a cluster."""
    deadline_s = time.monotonic() + _START_S
    while True:
        inspected = [(container, node_in(container)) for container in candidates(engine, project)]
        others = [container for container, node in inspected if node is None]
        if not any(map(_may_be_starting, others)) or time.monotonic() > deadline_s:
            break
        time.sleep(_POLL_S)
    nodes = sorted((node for _, node in inspected if node is not None), key=lambda node: node.record.node_id)
    if not nodes:
        raise _no_node_error(engine, project, others)
    _require_one_cluster(project, nodes)
    check_names(node.record.name for node in nodes)
    return nodes


def spec_of(nodes: Sequence[ComposeNode]) -> ClusterSpec:
    """Return the description of the nodes' cluster."""
    records = [node.record for node in nodes]
    brokers = tuple(BrokerSpec(record.name, record.rack) for record in records if "broker" in record.roles)
    return ClusterSpec(
        brokers=brokers,
        controllers=tuple(record.name for record in records if "controller" in record.roles),
        combined=len(brokers) == len(records),
        given_ids={record.name: NodeId(record.node_id) for record in records},
        protocol=security_protocol(variables_of(nodes[0].container).get("FENCEPOST_SECURITY", "")),
    )


def _record_of_variables(variables: Mapping[str, str]) -> NodeRecord:
    """Describe a node that has the variables of `fencepost node`. A read-only container has no record."""

    def option(name: str, default: object = "") -> str:
        return variables.get(f"FENCEPOST_{name}") or str(default)

    protocol = security_protocol(option("SECURITY"))
    listeners: tuple[Listener, ...]
    if option("LISTENERS"):
        listeners = parse_listeners(option("LISTENERS"), option("ADVERTISED_LISTENERS"), otherwise=protocol)
    else:
        listeners = (Listener(protocol, int(option("PORT", NETWORK_PORT)), protocol, option("ADVERTISED_HOST")),)
    return NodeRecord(
        cluster_id=option("CLUSTER_ID"),
        node_id=int(option("NODE_ID")),
        name=option("NAME", f"n{option('NODE_ID')}"),
        roles=tuple(role.strip() for role in option("ROLES", "broker").split(",")),
        rack=option("RACK"),
        host=option("HOST"),
        rpc_port=int(option("RPC_PORT", RPC_PORT)),
        listeners=listeners,
        directory=option("DATA_DIR", "/var/lib/fencepost"),
    )


def _read_file(container: Any, path: str) -> bytes:
    """Return a container's file, or nothing if it is missing."""
    if storage_of(container, path) == "tmpfs":  # which the engine cannot copy from
        failed, content = container.exec_run(["cat", path]) if container.status == "running" else (True, b"")
        return b"" if failed else bytes(content)
    if (packed := _archive(container, path)) is None:
        return b""
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        file = archive.extractfile(archive.getmembers()[0])
        return b"" if file is None else file.read()


def _archive(container: Any, path: str) -> bytes | None:
    import docker

    try:
        return b"".join(container.get_archive(path)[0])
    except docker.errors.NotFound:
        return None


def _may_be_starting(container: Any) -> bool:
    if container.status != "running":
        return False
    return time.time() - datetime.fromisoformat(container.attrs["State"]["StartedAt"]).timestamp() < _START_S


def _no_node_error(engine: Any, project: str, others: Sequence[Any]) -> LabError:
    if others:
        services = ", ".join(sorted({container.labels[SERVICE] for container in others}))
        remedy = (
            f"These services have the image: {services}. See `docker compose -p {project} logs`. If one runs a whole "
            f"cluster, use the commands there: docker compose -p {project} exec SERVICE fencepost top"
        )
    else:
        projects = ", ".join(sorted({container.labels[_PROJECT] for container in candidates(engine)})) or "none"
        remedy = f"Projects with Fencepost's image: {projects}. `docker compose ls` shows all."
    return LabError(f"The Compose project {project} has no Fencepost node.", remedy, USAGE)


def _require_one_cluster(project: str, nodes: Sequence[ComposeNode]) -> None:
    records = [node.record for node in nodes]
    ids, quorums = {record.node_id for record in records}, {record.voters for record in records if record.voters}
    if len({record.cluster_id for record in records}) > 1 or len(quorums) > 1 or len(ids) < len(records):
        services = ", ".join(f"{node.service} (node {node.record.node_id})" for node in nodes)
        remedy = "Give each cluster its own Compose project, or attach to one by a node's HOST:RPC_PORT."
        raise LabError(f"The nodes of {project} do not form one cluster: {services}.", remedy, USAGE)
    missing = [f"the controller {voter}" for voters in quorums for voter in voters if voter not in ids]
    if not any("broker" in record.roles for record in records):
        missing.append("a broker")
    if missing:
        remedy = f"Start all nodes. `docker compose -p {project} logs` shows why one failed."
        raise LabError(f"No container of {project} has run {missing[0]}.", remedy)


def save_endpoints(container: Any) -> None:
    """Store a container's networks in it, because the watcher may be killed while the container is disconnected."""
    if container.attrs["HostConfig"].get("ReadonlyRootfs") or not (endpoints := endpoints_of(container)):
        return
    content, member, packed = msgspec.json.encode(endpoints), tarfile.TarInfo(_ENDPOINTS_FILE), io.BytesIO()
    member.size = len(content)
    with tarfile.open(fileobj=packed, mode="w") as archive:
        archive.addfile(member, io.BytesIO(content))
    container.put_archive(_ENDPOINTS_FOLDER, packed.getvalue())


def saved_endpoints(node: ComposeNode) -> dict[str, dict[str, Any]]:
    """Return what `save_endpoints` has stored, or else the container's first network."""
    if saved := _read_file(node.container, f"{_ENDPOINTS_FOLDER}/{_ENDPOINTS_FILE}"):
        return msgspec.json.decode(saved, type=dict[str, dict[str, Any]])
    return {node.container.attrs["HostConfig"]["NetworkMode"]: {"aliases": [node.service]}}


def read_node_key(node: ComposeNode) -> str:
    """Return the key that the node's RPC port requires, if its record names one. Raises LabError."""
    with engine_errors(f"The key of {node.record.name} cannot be read"):
        return _read_file(node.container, node.record.key_file).decode() if node.record.key_file else ""


def wait_for_access(engine: Any, project: str, node: ComposeNode) -> bytes:
    """Return the archived keys and passwords that the nodes share, once they have created them. Raises LabError."""
    path = variables_of(node.container).get("FENCEPOST_SECURITY_DIR", "")
    deadline_s = time.monotonic() + _KEYS_TIMEOUT_S
    with engine_errors(f"The keys of {node.record.name} cannot be read"):
        while (packed := complete_access(node.container, path)) is None:
            is_running = any(container.status == "running" for container in candidates(engine, project))
            if not is_running or time.monotonic() > deadline_s:
                remedy = f"Start the project. `docker compose -p {project} logs` shows why a node failed."
                raise LabError(f"{node.record.name} has no keys in FENCEPOST_SECURITY_DIR ({path}).", remedy)
            time.sleep(_POLL_S)
    return packed


def complete_access(container: Any, path: str) -> bytes | None:
    """Return a container's security folder as a tar archive, or None until a node has created all its keys."""
    if (packed := _archive(container, path)) is None:
        return None
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        # It is written after the keys. With an incomplete copy, the lab would generate keys that no node accepts.
        return packed if any(Path(name).name == "client.properties" for name in archive.getnames()) else None


def unpack_access(packed: bytes, folder: Path) -> None:
    """Extract from an archived security folder only the files that are deleted on detaching. Clients need no others."""
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        for member in archive:
            path = Path(member.name)
            if path.name in SECURITY_FILES and (file := archive.extractfile(member)) is not None:
                write_privately(folder / path.name, file.read().decode())
