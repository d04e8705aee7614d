"""What a node in a container records about itself, so that `fencepost attach` can find it, even while it is down.

The container's variables would not do: a command or a mounted file can change them, and an init job may have them too.
"""

from __future__ import annotations

import logging
import os
from dataclasses import dataclass, field
from pathlib import Path

import msgspec

from fencepost.base.security.listeners import Listener
from fencepost.runtime.atomic_files import write_atomically
from fencepost.runtime.live.processes.launch_spec import LaunchSpec

RECORD_VARIABLE = "FENCEPOST_NODE_FILE"
"""The image sets it to the path of the record."""


@dataclass(frozen=True, slots=True)
class NodeRecord:
    """`host` is the name by which other nodes reach it, and `directory` has its data."""

    cluster_id: str
    node_id: int
    name: str
    roles: tuple[str, ...]
    rack: str
    host: str
    rpc_port: int
    listeners: tuple[Listener, ...]
    directory: str
    voters: tuple[int, ...] = ()
    rpc_bind_host: str = ""
    key_file: str = ""
    token: str = field(default="", repr=False)


def recorded_token() -> str:
    """Return the token of this container's previous start, if it has recorded one."""
    try:
        return msgspec.json.decode(Path(os.environ[RECORD_VARIABLE]).read_bytes(), type=NodeRecord).token
    except (KeyError, OSError, msgspec.DecodeError):
        return ""


def write_record(launch: LaunchSpec) -> None:
    """Record a starting node, if it runs in the image."""
    if not (path := os.environ.get(RECORD_VARIABLE)):
        return
    config = launch.config
    record = NodeRecord(
        cluster_id=config.cluster_id,
        node_id=config.node_id,
        name=config.name,
        roles=tuple(config.roles),
        rack=config.rack,
        host=config.host,
        rpc_port=config.rpc_port,
        listeners=tuple(  # without any passwords
            Listener(
                listener.name,
                listener.port,
                listener.protocol,
                listener.advertised_host,
                listener.advertised_port,
                listener.host,
            )
            for listener in (config.kafka_listeners if config.is_broker else ())
        ),
        directory=str(Path(launch.directory).absolute()),
        voters=() if config.auto_join else tuple(sorted(voter.node_id for voter in config.voters)),
        rpc_bind_host=launch.bind_host or config.host,
        key_file=launch.identity,
        token=launch.login.token,
    )
    try:
        write_atomically(Path(path), msgspec.json.encode(record).decode(), is_private=bool(record.token))
    except OSError as error:
        message = "`fencepost attach` may not find this node: cannot write %s (%s). Set %s to a path on a volume"
        logging.getLogger(__name__).warning(message, path, error.strerror, RECORD_VARIABLE)
