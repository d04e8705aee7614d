"""The private Docker network of one run, through which containers reach the brokers and proxies on this machine.

With an engine on this machine's kernel, those listen on the network's gateway address. With any other engine they
listen on loopback, a relay container takes the gateway's place, and each broker has a second listener for it.
"""

from __future__ import annotations

import json
import os
import secrets
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.security.listeners import Listener
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.docker.routes import is_local
from fencepost.lab.targets.local.ports import HeldPorts
from fencepost.scenario.language.programs.program import DockerNetwork
from fencepost.service.compose.relay import DEFAULT_IMAGE, IMAGE_VARIABLE, Relay, relay_command, running_relay
from fencepost.service.processes.commands import with_output
from fencepost.service.processes.proxy import Address, Proxy

_LOOPBACK = "127.0.0.1"
_CLEAN_UP = (
    'read _; cd /; docker compose -p "$0" down -v -t 0 --remove-orphans; docker rm -f "$0"; docker network rm "$0"'
)
"""Runs when standard input closes, which happens even if Fencepost gets SIGKILL."""


@dataclass(frozen=True, slots=True)
class PrivateNetwork(DockerNetwork):
    """`cluster_options` are arguments for `LocalTarget`. `relayed` maps a broker's address to that for containers."""

    cluster_options: Mapping[str, Any] = field(default_factory=dict)
    relay: Relay | None = None
    relayed: Mapping[Address, Address] = field(default_factory=dict)

    async def expose(self, proxy: Proxy, port: int = 0) -> Address:
        """Make a proxy reachable for containers at the gateway, and return that address. Raises LabError."""
        if self.relay is not None:
            address = await proxy.listen(Address(_LOOPBACK, 0))
            return self.relay.expose(port or address.port, address)
        try:
            return await proxy.listen(Address(self.gateway, port))
        except LabError as error:
            remedy = f"{error.remedy} Or set {IMAGE_VARIABLE}={DEFAULT_IMAGE}, which needs no fixed port here."
            raise LabError(error.cause, remedy) from None


@contextmanager
def private_network(cluster: ClusterSpec, first_port: int) -> Iterator[PrivateNetwork]:
    """Create a network. Afterwards, remove it and the Compose project of the same name. Raises LabError."""
    name = f"fencepost-{secrets.token_hex(6)}"
    environment = {key: value for key, value in os.environ.items() if key != "COMPOSE_FILE"}
    with subprocess.Popen(
        ["/bin/sh", "-c", _CLEAN_UP, name],
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    ):
        _docker("network", "create", "--internal", name)
        description = json.loads(_docker("network", "inspect", name))[0]
        gateway = gateway_of(description)
        image = os.environ.get(IMAGE_VARIABLE)
        if not image and is_local(gateway, description.get("Id", "")):
            yield PrivateNetwork(name, gateway, {"kafka_host": gateway})
            return
        with running_relay(relay_command(name, image or DEFAULT_IMAGE)) as relay, closing(HeldPorts()) as ports:
            yield relayed_network(name, relay, cluster, first_port, ports)


def gateway_of(network: Mapping[str, Any]) -> str:
    """Return the IPv4 gateway from Docker's or Podman's description of a network, or an empty string."""
    gateways = [subnet.get("Gateway") for subnet in network.get("IPAM", {}).get("Config") or ()]
    gateways += [subnet.get("gateway") for subnet in network.get("subnets") or ()]
    return next((gateway for gateway in gateways if gateway and ":" not in gateway), "")


def relayed_network(name: str, relay: Relay, cluster: ClusterSpec, first_port: int, ports: HeldPorts) -> PrivateNetwork:
    """Give each broker a listener for this machine and one that advertises the relay. Raises LabError."""
    if cluster.has_stable_bootstrap:
        cause = "Containers that reach the brokers through a relay cannot have a stable bootstrap address."
        raise LabError(cause, "Remove cluster.network.stable_bootstrap, or use a Docker engine on Linux.", USAGE)
    count = len(cluster.brokers)
    own_port = first_port or ports.choose(_LOOPBACK, count)
    relay_port = ports.choose(_LOOPBACK, count, range(own_port, own_port + count))
    relayed = {
        Address(_LOOPBACK, own_port + number): relay.expose(port, Address(_LOOPBACK, port))
        for number, port in enumerate(range(relay_port, relay_port + count))
    }
    host, protocol = relayed[Address(_LOOPBACK, own_port)].host, cluster.protocol
    listeners = Listener(protocol, own_port, protocol), Listener("CONTAINERS", relay_port, protocol, host)
    return PrivateNetwork(name, host, {"listeners": listeners}, relay, relayed)


def _docker(*arguments: str) -> str:
    try:
        return subprocess.run(["docker", *arguments], capture_output=True, text=True, check=True).stdout
    except FileNotFoundError:
        raise LabError("The docker command is not on the PATH.", "Install Docker with its Compose plugin.") from None
    except subprocess.CalledProcessError as error:
        cause = with_output(f"docker {' '.join(arguments[:2])} failed.", error.stderr)
        raise LabError(cause, "Check that the Docker engine runs and that you may use it.") from None
