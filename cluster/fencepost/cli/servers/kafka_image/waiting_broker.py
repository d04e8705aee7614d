"""Passes the health checks of an empty broker that cannot start its node, because it does not know its cluster yet."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterator, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from msgspec.structs import replace

from fencepost.base.errors import KafkaError
from fencepost.base.security.scram import ITERATIONS_MIN, SCRAM_BY_NAME, credential_of, salted_password
from fencepost.cli.servers.container_health import healthy_while_waiting, ready_file
from fencepost.lab.errors import LabError
from fencepost.runtime.live.processes.launch_spec import LaunchSpec
from fencepost.runtime.live.runtime import LiveRuntime
from fencepost.server.metadata import MetadataImage
from fencepost.server.node.broker_role import BrokerRole


@contextmanager
def passing_health_checks(spec: LaunchSpec, scram_users: Mapping[str, str]) -> Iterator[None]:
    """Listen in a thread, because looking up a stopped broker's name can block for seconds. Raises LabError."""
    image = _image_with_users(spec.config.cluster_id, scram_users)
    opened, done = Future[None](), Future[None]()
    # The cluster ID is provisional, so it must not be stored in the broker's own directories.
    with TemporaryDirectory(dir=ready_file().parent) as scratch, ThreadPoolExecutor(1) as thread:
        serving = thread.submit(asyncio.run, _serve(spec, image, Path(scratch), opened, done))
        try:
            wait((opened, serving), return_when=FIRST_COMPLETED)
            if opened.done():
                yield
        finally:
            done.set_result(None)
        try:
            serving.result()
        except (KafkaError, OSError) as error:
            raise LabError("The node failed to start.", str(error)) from None


def _image_with_users(cluster_id: str, passwords: Mapping[str, str]) -> MetadataImage:
    credentials = {}
    for user, password in passwords.items():
        for mechanism in SCRAM_BY_NAME.values():
            salt = os.urandom(16)
            salted = salted_password(mechanism, password, salt, ITERATIONS_MIN)
            credentials[user, mechanism] = credential_of(mechanism, salted, salt, ITERATIONS_MIN)
    return replace(MetadataImage.empty(cluster_id), scram_credentials=credentials)


async def _serve(
    spec: LaunchSpec, image: MetadataImage, scratch: Path, opened: Future[None], done: Future[None]
) -> None:
    config = spec.config
    with closing(LiveRuntime(config.name, scratch, names=spec.names)) as runtime:
        listener = BrokerRole(config, runtime, config.configs()).interim_listener
        try:
            await listener.start(image)
            async with healthy_while_waiting(config.node_id):
                opened.set_result(None)
                await asyncio.wrap_future(done)
        finally:
            await listener.stop()
