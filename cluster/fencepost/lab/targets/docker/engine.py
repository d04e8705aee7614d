"""Connect to the Docker engine, translate its errors, and find a cluster's containers.

Every call of the Docker SDK blocks, and can take seconds. Make none on an event loop, where it would stall the clients.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from fencepost.lab.errors import LabError
from fencepost.lab.installation import install_advice

IMAGE = "fencepost"
"""The image that Fencepost's Dockerfile builds."""

CLUSTER_LABEL = "fencepost.cluster"
"""The label on a cluster's containers and network. Its value is unique to the cluster."""

ALIVE = ("running", "paused")
"""The states of a container that has a process."""


def open_engine() -> Any:
    """Connect to the engine at DOCKER_HOST, or at the default address. Raises LabError."""
    from fencepost.lab.http_proxy import is_local, loopback_exemptions  # loads urllib, which a local `up` does not need

    try:
        import docker
    except ImportError:
        cause = "Container clusters need the Docker SDK for Python, which is not installed."
        raise LabError(cause, install_advice("docker")) from None
    try:
        if is_local(os.environ.get("DOCKER_HOST", "")):  # the SDK takes proxies only from the environment
            os.environ.update(loopback_exemptions(os.environ))
        engine = docker.from_env()
        engine.ping()
    except (docker.errors.DockerException, OSError, ValueError) as error:
        cause = f"Cannot connect to the Docker engine: {error}"
        raise LabError(cause, "Start one: `docker info` must work. DOCKER_HOST selects the engine.") from None
    return engine


def open_engine_with(image: str) -> Any:
    """Connect to the engine. Raises LabError if it is unreachable or does not have an image."""
    engine = open_engine()
    with engine_errors(f"The image {image} cannot be looked up"):
        if not engine.images.list(image):
            remedy = "Build it from Fencepost's source, `docker build -t fencepost .`, or choose --image."
            raise LabError(f"The Docker engine has no image called {image}.", remedy)
    return engine


@contextmanager
def engine_errors(what: str) -> Iterator[None]:
    """Convert Docker errors to LabError."""
    import docker

    try:
        yield
    except docker.errors.APIError as error:
        cause = f"{what}: {error.explanation or error}"
        remedy = f"`docker ps -a --filter label={CLUSTER_LABEL}` lists other clusters' containers."
        raise LabError(cause, remedy) from error
    except (docker.errors.DockerException, OSError) as error:
        raise LabError(
            f"{what}: lost the connection to the Docker engine: {error}", "Check that `docker info` works."
        ) from error


def remove_cluster(engine: Any, label: str) -> None:
    """Remove a cluster's containers and its network, if they exist.

    Application containers that joined the network are disconnected from it, and keep running.
    """
    import docker

    mine = {"label": f"{CLUSTER_LABEL}={label}"}
    for container in engine.containers.list(all=True, filters=mine, ignore_removed=True):
        with suppress(docker.errors.NotFound):
            container.remove(force=True, v=True)
    for network in engine.networks.list(filters=mine, greedy=True):
        for guest in network.containers:
            network.disconnect(guest, force=True)
        network.remove()
