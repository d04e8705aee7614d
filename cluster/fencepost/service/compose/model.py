"""Rewrite a Compose project so that it runs without its Kafka and shares no data or address with any other project.

The input is what `docker compose config` prints, so includes, overrides and variables are already resolved.
"""

from __future__ import annotations

import copy
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from fencepost.base.addresses import is_ipv6
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.selectors import did_you_mean
from fencepost.runtime.desktop_files import is_desktop_file
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.program import Compose
from fencepost.service.compose import addresses
from fencepost.service.compose.images import Builds
from fencepost.service.compose.keys import NAMESPACE_KEYS, REMOVED_KEYS

NETWORK = "fencepost"
COMPLETED = "service_completed_successfully"

_KAFKA_PORT = 9092
_NOT_NAMES = ("", "0.0.0.0", *addresses.LOCAL_HOSTS)
_ENGINE_SOCKETS = ("/var/run/docker.sock", "/run/host-services/ssh-auth.sock")
"""An engine in a virtual machine has these paths even if this machine does not."""


class ComposeModel:
    """Decides which services run and which ones Fencepost replaces. Raises LabError (usage) for an unknown service.

    `profiles` are those that the user has enabled.
    """

    def __init__(
        self, document: Document, compose: Compose, dependencies: Iterable[str] = (), profiles: Collection[str] = ()
    ) -> None:
        self._document = document
        self._services: dict[str, Document] = document.get("services", {})
        for name in (*compose.services, *compose.support, *compose.replace):
            if name not in self._services:
                cause = f"The Compose file has no service {name!r}{did_you_mean(name, list(self._services))}"
                raise LabError(cause, "List them with `docker compose config --services`.", USAGE)
        self.tested = list(compose.services)
        chosen = [*compose.services, *compose.support, *filter(None, map(self.service_at, dependencies))]
        enabled = {*profiles, *(profile for name in chosen for profile in self._services[name].get("profiles", ()))}
        self._active = {
            name
            for name, service in self._services.items()
            if "*" in enabled or not service.get("profiles") or enabled.intersection(service["profiles"])
        }
        others = {name: service for name, service in self._services.items() if name not in chosen}
        brokers = [name for name, service in others.items() if name in compose.replace or addresses.is_kafka(service)]
        registries = [name for name, service in others.items() if addresses.is_registry(service)]
        self.replaced = list(dict.fromkeys([*brokers, *registries]))
        kafka_ports = {port for name in brokers for _, port in addresses.kafka_addresses(others[name])}
        self.kafka_ports = kafka_ports or ({_KAFKA_PORT} if brokers else set())
        self.registry_ports = {port for name in registries for _, port in addresses.registry_addresses(others[name])}
        built_in = {port for name in brokers for _, port in addresses.registry_addresses(others[name])}
        self.built_in_registry_ports = built_in - self.registry_ports
        """The ports of the registries that brokers have, whether or not the project uses them."""
        skipped = {*self.replaced, *(name for name, service in others.items() if addresses.is_zookeeper(service))}
        for name in chosen:  # the list grows as dependencies are added
            chosen += [dependency for dependency in self._needs(name) if dependency not in {*chosen, *skipped}]
        self.support = [name for name in dict.fromkeys(chosen) if name not in self.tested]

    @property
    def jobs(self) -> set[str]:
        """The services that must finish before others start, such as migrations."""
        waits = (self.conditions(name) for name in (*self.tested, *self.support))
        return {name for conditions in waits for name, condition in conditions.items() if condition == COMPLETED}

    def conditions(self, name: str) -> dict[str, str]:
        """Return the condition that a service waits for in each of its dependencies."""
        return {
            other: dependency["condition"] for other, dependency in self._services[name].get("depends_on", {}).items()
        }

    def service_at(self, host: str) -> str | None:
        """Return the service that a host name refers to in the tested containers."""
        linked = (target for name in self.tested for alias, target in _links(self._services[name]) if alias == host)
        return next(linked, None) or next((name for name in self._services if host in self.host_names(name)), None)

    def host_names(self, *names: str) -> list[str]:
        """Return the names by which all containers reach some services."""
        hosts: list[Any] = []
        for name in names:
            service = self._services[name]
            hosts += [name, service.get("container_name"), service.get("hostname")]
            hosts += [
                alias
                for network in service.get("networks", {}).values()
                for alias in (network or {}).get("aliases", ())
            ]
            hosts += [host for host, _ in addresses.kafka_addresses(service) + addresses.registry_addresses(service)]
        return [host for host in dict.fromkeys(hosts) if host and host not in _NOT_NAMES and not is_ipv6(host)]

    def names_seen_by(self, name: str, targets: Collection[str]) -> list[str]:
        """Return the host names of some services, with the aliases that one service's links give them."""
        aliases = [alias for alias, target in _links(self._services[name]) if target in targets]
        return list(dict.fromkeys([*self.host_names(*targets), *aliases]))

    def isolated(self, network: str, gateway: str) -> Document:
        """Return the project with only the services that run, which find the replaced ones at `gateway`.

        Raises LabError (usage) if a service cannot run in such a project.
        """
        document: Document = {
            key: copy.deepcopy(self._document[key]) for key in ("secrets", "configs", "models") if key in self._document
        }
        # Without their names and drivers, volumes and networks belong to the project and start empty.
        document["volumes"] = {name: {} for name in self._document.get("volumes", ())}
        document["networks"] = {
            name: {"internal": bool((settings or {}).get("internal"))}
            for name, settings in {"default": None, **self._document.get("networks", {})}.items()
        } | {NETWORK: {"external": True, "name": network}}
        names = (*self.tested, *self.support)
        services = document["services"] = {name: self._isolated_service(name, document["volumes"]) for name in names}
        for name in names:
            redirect(services[network_owner(services, name)], self.names_seen_by(name, self.replaced), gateway)
        return document

    def add_builds(self, services: Document, directory: Path) -> list[str]:
        """Make isolated services use new builds, and return those to build first. Raises LabError (usage)."""
        return Builds(services, self._document, self._active, directory).apply()

    def _needs(self, name: str) -> list[str]:
        waits = self._services[name].get("depends_on", {})
        return [
            other for other, dependency in waits.items() if dependency.get("required", True) or other in self._active
        ]

    def _isolated_service(self, name: str, volumes: Document) -> Document:
        service = {key: copy.deepcopy(value) for key, value in self._services[name].items() if key not in REMOVED_KEYS}
        if "provider" in service:
            cause = f"The Compose service {name} has a provider, whose resources a test cannot isolate."
            raise LabError(cause, "Replace it with a container in a second Compose file.", USAGE)
        kept = ("resources",) if name in self.tested else ("resources", "restart_policy")
        service["deploy"] = {key: value for key, value in service.get("deploy", {}).items() if key in kept}
        if name in self.tested:
            service["restart"] = "no"
        service["depends_on"] = {
            key: dependency for key, dependency in service.get("depends_on", {}).items() if key in self.support
        }
        if "links" in service:
            service["links"] = [link for link in service["links"] if link.split(":")[0] in self.tested + self.support]
        rename_references(service, partial(self._shared_service, name))
        for entry in service.get("volumes_from", ()):
            if entry.startswith("container:") and not entry.endswith(":ro"):
                cause = f"The Compose service {name} could write to data outside the test: volumes_from has {entry}."
                raise LabError(cause, "Make that entry end in `:ro`, or remove it in a second Compose file.", USAGE)
        if service.get("network_mode", "bridge") in ("bridge", "default"):
            service.pop("network_mode", None)
            service["networks"] = self._networks(name)
        for mount in service.get("volumes", ()):
            if mount["type"] == "bind" and _is_empty(mount["source"].replace("$$", "$")):
                source = re.sub(r"\W+", "-", f"host{mount['source']}")
                volumes[source] = {}
                mount.pop("bind", None)
                mount |= {"type": "volume", "source": source}
            elif mount["type"] == "bind":
                mount["read_only"] = True
        return service

    def _networks(self, name: str) -> Document:
        service = self._services[name]
        own_names = [name, *filter(None, [service.get("container_name"), service.get("hostname")])]
        networks = {}
        for network, settings in (service.get("networks") or {"default": None}).items():
            kept = {key: value for key, value in (settings or {}).items() if not key.endswith(("_address", "_ips"))}
            aliases = [
                alias for alias in dict.fromkeys([*own_names, *kept.get("aliases", ())]) if alias not in _NOT_NAMES
            ]
            networks[network] = kept | {"aliases": aliases}
        return networks | {NETWORK: {}}

    def _shared_service(self, name: str, target: str) -> str:
        """Return the service, or the container outside the test, whose namespace or volumes `name` shares.

        Raises LabError (usage) for a service that does not run.
        """
        running = (*self.tested, *self.support)
        owners = {f"container:{self._services[other].get('container_name')}": other for other in running}
        if target in running or target.startswith("container:"):
            return owners.get(target, target)
        cause = f"The Compose service {name} shares a namespace or volumes with {target}, which does not run in a test."
        raise LabError(cause, "Change that in a second Compose file.", USAGE)


def rename_references(service: Document, rename: Callable[[str], str]) -> None:
    """Replace what a service shares namespaces and volumes with. `rename` gets `NAME` or `container:NAME`."""
    for key in NAMESPACE_KEYS:
        if service.get(key, "").startswith(("service:", "container:")):
            target = rename(service[key].removeprefix("service:"))
            service[key] = target if target.startswith("container:") else f"service:{target}"
    for index, entry in enumerate(service.get("volumes_from", ())):
        target = re.sub(":r[ow]$", "", entry)
        service["volumes_from"][index] = rename(target) + entry.removeprefix(target)


def namespace_owners(service: Document) -> list[str]:
    """Return the services that must be running when a service starts, because it joins their namespaces."""
    values = [service.get(key, "") for key in NAMESPACE_KEYS]
    return [value.removeprefix("service:") for value in values if value.startswith("service:")]


def network_owner(services: Document, name: str) -> str:
    """Return the service that has the addresses, ports and hosts file that a service uses."""
    while (mode := services[name].get("network_mode", "")).startswith("service:"):
        name = mode.removeprefix("service:")
    return name


def redirect(service: Document, hosts: Iterable[str], address: str) -> None:
    """Make host names resolve to an address in a service's containers, which takes precedence over Docker's DNS."""
    if service.get("network_mode", "").startswith("container:"):
        return  # it has the hosts file of a container outside the test
    entries = service.get("extra_hosts", [])
    entries = [f"{host}={value}" for host, value in entries.items()] if isinstance(entries, Mapping) else entries
    names = list(hosts)
    kept = [entry for entry in entries if re.split("[=:]", entry)[0] not in names]
    service["extra_hosts"] = [*kept, *(f"{host}={address}" for host in names)]


def _links(service: Document) -> list[tuple[str, str]]:
    """Return each link's alias and target."""
    return [(link.split(":")[-1], link.split(":")[0]) for link in service.get("links", ())]


def _is_empty(source: str) -> bool:
    if source in _ENGINE_SOCKETS:
        return False
    path = Path(source)
    try:
        return not path.exists() or (path.is_dir() and all(is_desktop_file(child.name) for child in path.iterdir()))
    except PermissionError:  # a container's user owns it, so it has data
        return False
