"""Connect to the Docker engine, translate its errors, and find a cluster's containers."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from fencepost.base.installation import install_advice
from fencepost.lab.errors import LabError

IMAGE = "fencepost"
"""The image that is built of Fencepost's Dockerfile."""

CLUSTER_LABEL = "fencepost.cluster"
"""On the containers and the network of a cluster, with a value that no other cluster has."""


def open_engine() -> Any:
    """Return a client of the engine that DOCKER_HOST, or its default, leads to. Raises LabError."""
    try:
        import docker
    except ImportError:
        cause = "Container clusters need the Docker SDK for Python, which is not installed."
        raise LabError(cause, install_advice("docker")) from None
    try:
        engine = docker.from_env()
        engine.ping()
    except (docker.errors.DockerException, OSError) as error:
        cause = f"Cannot connect to the Docker engine: {error}"
        raise LabError(cause, "Start one: `docker info` must work. DOCKER_HOST selects the engine.") from None
    return engine


@contextmanager
def engine_errors(what: str) -> Iterator[None]:
    """Turn what the engine refuses into a LabError."""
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
    """End and remove the containers of a cluster, and its network, as far as they are there.

    Containers of an application that joined the network lose it, and run on.
    """
    import docker

    mine = {"label": f"{CLUSTER_LABEL}={label}"}
    for container in engine.containers.list(all=True, filters=mine, ignore_removed=True):
        with suppress(docker.errors.NotFound):
            container.remove(force=True)
    for network in engine.networks.list(filters=mine, greedy=True):
        for guest in network.containers:
            network.disconnect(guest, force=True)
        network.remove()
