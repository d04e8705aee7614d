"""A container's health. A cluster is healthy while a broker serves, and a single node while it is in its cluster.

`cluster/image/health` makes the same check from a shell. It also passes in a container that runs a job and no server.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from fencepost.cli.show import say
from fencepost.lab.errors import LabError
from fencepost.runtime.live.processes.health_port import HEALTHY, HOST, serving_health, write_ready_file

if TYPE_CHECKING:
    from fencepost.runtime.live.processes.node_process import RunningNode

READY_VARIABLE = "FENCEPOST_READY_FILE"
"""A node reports its health only if this is set."""

_logger = logging.getLogger(__name__)

_UNHEALTHY = 1  # Docker reserves exit code 2
_RESPONSE_S = 10.0
_POLL_S = 0.02
_SEE_LOG = "See the container's log."

_STARTED = (
    "%s. Kafka would log: Transitioning from RECOVERY to RUNNING; Kafka Server started; "
    "[KafkaServer id=%d] started (kafka.server.KafkaServer)"
)
"""Testcontainers and users' scripts wait for one of these texts."""


def ready_file() -> Path:
    """Return the file that exists once the server has been ready."""
    return Path(os.environ.get(READY_VARIABLE, "/dev/shm/fencepost.ready"))


def note_server() -> None:
    """Record that this container is starting a node or a cluster."""
    os.environ[READY_VARIABLE] = str(ready_file())
    Path(f"{ready_file()}.server").touch()
    ready_file().unlink(missing_ok=True)  # a pod keeps the directory when its container restarts


def has_started_server() -> bool:
    """Whether `note_server` was called in this container."""
    return Path(f"{ready_file()}.server").exists()


def note_job() -> None:
    """Record that this container runs a shell or one of Kafka's scripts."""
    with suppress(OSError):  # another user may own the file. Without it, the health check only fails
        Path(f"{ready_file()}.job").touch()


async def report_health(node: RunningNode, awaits_others: Callable[[], bool] = lambda: False) -> None:
    """Announce when a node has joined its cluster, and then respond to health checks until cancelled.

    If it `awaits_others`, it is also healthy before it first joins, because they may start only once it is.
    """
    is_starting = True

    async def status() -> str:
        return HEALTHY if node.has_joined or is_starting else "The node is not in its cluster."

    while not (node.has_joined or awaits_others()):  # noqa: ASYNC110 - derived states, which have no event
        await asyncio.sleep(_POLL_S)
    async with serving_health(status) as port:
        write_ready_file(ready_file(), port)
        if not node.has_joined:
            _logger.info(_STARTED, "Waiting for other brokers", node.config.node_id)
        while not node.has_joined:  # noqa: ASYNC110
            await asyncio.sleep(_POLL_S)
        is_starting = False
        _logger.info(_STARTED, "Ready", node.config.node_id)
        await asyncio.Future()


@asynccontextmanager
async def healthy_while_waiting(node_id: int) -> AsyncIterator[None]:
    """Pass health checks before the node exists, because the brokers that it waits for may start only then."""

    async def status() -> str:
        return HEALTHY

    async with serving_health(status) as port:
        write_ready_file(ready_file(), port)
        say(_STARTED % ("Waiting for other brokers", node_id))
        yield
        ready_file().unlink(missing_ok=True)


def check_health() -> None:
    """Raise LabError unless the container's node or cluster is healthy."""
    try:
        port = int(ready_file().read_text(encoding="utf-8"))
    except (FileNotFoundError, ValueError):
        raise LabError("The cluster is not ready.", _SEE_LOG, _UNHEALTHY) from None
    status = ""
    with suppress(OSError), socket.create_connection((HOST, port), _RESPONSE_S) as peer, peer.makefile("rb") as lines:
        status = lines.readline().decode(errors="replace").strip()
    if status != HEALTHY:
        raise LabError(status or "Fencepost does not respond.", _SEE_LOG, _UNHEALTHY)
