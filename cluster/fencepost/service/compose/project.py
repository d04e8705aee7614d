"""Run a program's Compose project: Compose builds and creates the containers, and faults signal the tested ones."""

from __future__ import annotations

import asyncio
import copy
import json
import os
import re
import sys
from collections.abc import Mapping, Sequence
from functools import cache, partial
from pathlib import Path

from fencepost.lab.compose_files import with_override
from fencepost.lab.errors import LabError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.programs.program import Compose
from fencepost.service.compose.keys import ENGINE_KEYS
from fencepost.service.compose.model import (
    COMPLETED,
    ComposeModel,
    namespace_owners,
    network_owner,
    redirect,
    rename_references,
)
from fencepost.service.compose.network import PrivateNetwork
from fencepost.service.processes.commands import run_command, with_output
from fencepost.service.processes.masking import NO_MASK, Mask
from fencepost.service.processes.process import Container, Launch
from fencepost.service.processes.proxy import Address, Proxy

_COMMAND_S = 1_800.0  # enough to pull or build images
_HEALTHY_S = 300.0
_POLL_S = 0.5
_NEVER_S = "86400"  # Fencepost sends SIGKILL itself, after the grace period
_REMEDY = "Check that `docker compose up` works for this project."
_STARTED = "service_started"
_SECONDS = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
_SECCOMP_FILE = re.compile(r"^(seccomp[=:])(?!unconfined$|builtin$)(.*)")
_UP = ("compose", "up", "--detach", "--no-build", "--pull", "never", "--no-recreate", "--no-deps")
_START_WITH_COMPOSE = """
since=$(docker inspect --format '{{.State.FinishedAt}}' "$0") || exit
COMPOSE_PROGRESS=quiet docker "$@" || { docker kill "$0" >/dev/null 2>&1; exit 1; }
case $since in 0001*) since=0 ;; esac
docker logs --follow --since "$since" "$0"
exit "$(docker wait "$0")"
"""
"""Runs `docker "$@"`, which starts the container $0, and then behaves like `docker start --attach`."""


async def read_model(compose: Compose, cwd: str | None, dependencies: Sequence[str]) -> ComposeModel:
    """Let Compose resolve the user's files. Raises LabError."""
    paths = [Path(Path.cwd(), cwd or "", file) for file in compose.files]
    if len(paths) == 1:
        paths = with_override(paths[0])
    files = [word for path in paths for word in ("-f", str(path))]
    command = ["docker", "compose", *files, "--profile", "*", "config", "--format", "json"]
    done = await run_command(Launch(command, os.environ, cwd), _COMMAND_S)
    document = json.loads(done.checked("docker compose config", _REMEDY))
    return ComposeModel(document, compose, dependencies, os.environ.get("COMPOSE_PROFILES", "").split(","))


class ComposeProject:
    """The containers of one run. `environment` makes a plain `docker compose` command refer to them.

    `directory` is that of the user's project.
    """

    def __init__(
        self, model: ComposeModel, network: PrivateNetwork, file: Path, directory: Path, mask: Mask = NO_MASK
    ) -> None:
        self._mask = mask
        self.model = model
        self.network = network
        self.environment = {"COMPOSE_PROJECT_NAME": network.name, "COMPOSE_FILE": str(file)}
        self._file = file
        self._directory = directory
        self._document = model.isolated(network.name, network.gateway)
        self._services: dict[str, Document] = self._document["services"]
        self._bases = model.add_builds(self._services, file.parent)
        self._containers: dict[str, str] = {}
        self._started: set[str] = set()
        for service in self._services.values():  # `docker compose config` leaves only this path relative
            for index, option in enumerate(service.get("security_opt", ())):
                if profile := _SECCOMP_FILE.match(option):
                    service["security_opt"][index] = f"{profile[1]}{directory / profile[2]}"

    async def expose_registry(self, proxy: Proxy) -> None:
        """Make a proxy reachable at the ports of the replaced schema registries. Raises LabError."""
        for port in self.model.registry_ports:
            await self.network.expose(proxy, port)
        for port in self.model.built_in_registry_ports:
            try:
                await self.network.expose(proxy, port)
            except LabError as error:  # most projects with such a broker do not use its registry
                _warn_once(f"Redpanda's schema registry is not replaced at port {port}. {error.cause}")

    def intercept(self, host: str) -> None:
        """Send the tested services' connections for a supporting service to the gateway."""
        for name in self.model.tested:
            owner = self._services[network_owner(self._services, name)]
            redirect(owner, self.model.names_seen_by(name, [host]), self.network.gateway)

    def add_instances(self, count: int) -> None:
        """Copy the tested services for each further instance."""
        for name in self.model.tested:
            for number in range(2, count + 1):
                service = self._services[self._service_name(name, number)] = copy.deepcopy(self._services[name])
                rename_references(service, partial(self._service_name, number=number))
                if service.pop("build", None):  # the first instance builds the image
                    service["pull_policy"] = "never"

    def set_variables(self, number: int, variables: Mapping[str, str]) -> None:
        """Add to the environment of one instance's containers."""
        escaped = {key: value.replace("$", "$$") for key, value in variables.items()}
        for name in self.model.tested:
            self._services[self._service_name(name, number)].setdefault("environment", {}).update(escaped)

    def publish(self, name: str, number: int, port: int, address: Address) -> None:
        """Make a container's port reachable at an address of this machine."""
        owner = network_owner(self._services, self._service_name(name, number))
        if self.network.relay is not None:
            self.network.relay.publish(address, Address(owner, port))
        else:
            self._services[owner].setdefault("ports", []).append(f"{address}:{port}")

    async def start(self) -> None:
        """Create all containers, and start the supporting ones. Raises LabError."""
        self._file.touch(0o600)  # it has the resolved secrets
        self._file.write_text(json.dumps(self._document))
        if (variables := self._directory / ".env").is_file():  # a secret's `environment` is read at each start
            self._file.with_name(".env").symlink_to(variables)
        for name in self._bases:
            await self._docker("compose", "build", name)
        await self._docker("compose", "create", "--build")
        listed = await self._docker("compose", "ps", "--all", "--format", "{{.Service}} {{.ID}}")
        self._containers = dict(line.split() for line in listed.splitlines())
        names = list(self.model.support)
        for name in names:  # the list grows by the tested services whose namespaces are needed now
            names += [owner for owner in namespace_owners(self._services[name]) if owner not in names]
        if names:
            await self._docker(*_UP, *names)
        deadline_s = asyncio.get_running_loop().time() + _HEALTHY_S
        for name in self.model.support:
            while not await self._is_ready(name):
                if asyncio.get_running_loop().time() > deadline_s:
                    raise await self._error(name, f"is not ready after {_HEALTHY_S:g} s")
                await asyncio.sleep(_POLL_S)

    def launches(self, number: int, *, has_own_grace: bool) -> list[Launch]:
        """Return how to start one instance's containers. With `has_own_grace`, `stop_grace_period` does not apply."""
        return [self._launch(name, number, has_own_grace) for name in self.model.tested]

    def _launch(self, part: str, number: int, has_own_grace: bool) -> Launch:
        name = self._service_name(part, number)
        service, container_id = self._services[name], self._containers[name]
        if all(key in ENGINE_KEYS or key.startswith("x-") for key in service):
            start, stop = (
                ["docker", "start", "--attach", container_id],
                ["docker", "stop", "-t", _NEVER_S, container_id],
            )
        else:
            start = ["/bin/sh", "-c", _START_WITH_COMPOSE, container_id, *_UP, name]
            stop = ["docker", "compose", "stop", "-t", _NEVER_S, name]
        period = None if has_own_grace else service.get("stop_grace_period")
        waits = {
            self._service_name(other, number): condition
            for other, condition in self.model.conditions(part).items()
            if other in self.model.tested
        }
        owners = {owner: _STARTED for owner in namespace_owners(service) if owner not in self.model.support}
        return Launch(
            start,
            {**os.environ, **self.environment},
            str(self._file.parent),
            part,
            Container(container_id, stop),
            grace_s=None if period is None else _seconds(period),
            wait_for_dependencies=partial(self._wait_to_start, name, waits, owners) if waits or owners else None,
        )

    async def _wait_to_start(self, name: str, conditions: Mapping[str, str], owners: Mapping[str, str]) -> None:
        """As with a restart policy, `depends_on` applies only once. A shared namespace must exist at every start."""
        await self._wait_for(owners if name in self._started else {**owners, **conditions})
        self._started.add(name)

    async def _wait_for(self, conditions: Mapping[str, str]) -> None:
        """Wait until other tested services have started or are healthy. The run's own timeouts end the wait."""
        for name, condition in conditions.items():
            while True:
                status, health, _ = await self._state(name)
                if condition == COMPLETED and status != "created":  # it is restarted, so it never stays finished
                    break
                if status == "running" and (health == "healthy" or condition != "service_healthy"):
                    break
                await asyncio.sleep(_POLL_S)

    async def _state(self, name: str) -> tuple[str, str, int]:
        """Return a container's status, health and exit code. One without a health check counts as healthy."""
        state = json.loads(await self._docker("inspect", "--format", "{{json .State}}", self._containers[name]))
        return state["Status"], (state.get("Health") or {}).get("Status") or "healthy", state.get("ExitCode", 0)

    async def _is_ready(self, name: str) -> bool:
        status, health, exit_code = await self._state(name)
        if status == "exited":
            if exit_code:
                raise await self._error(name, f"exited with status {exit_code}")
            return True
        if health == "unhealthy":
            raise await self._error(name, "is unhealthy")
        return status == "running" and health == "healthy" and name not in self.model.jobs

    async def _error(self, name: str, problem: str) -> LabError:
        log = await self._docker("compose", "logs", "--no-log-prefix", "--tail", "20", name)
        output = self._mask.in_text(log)
        remedy = "Directories of this machine are mounted read-only; a second Compose file can give it a volume."
        return LabError(with_output(f"The Compose service {name} {problem}.", output), f"{_REMEDY} {remedy}")

    async def _docker(self, *arguments: str) -> str:
        environment = {**os.environ, **self.environment}
        launch = Launch(["docker", *arguments], environment, str(self._file.parent), mask=self._mask)
        return (await run_command(launch, _COMMAND_S)).checked(f"docker {' '.join(arguments[:2])}", _REMEDY)

    def _service_name(self, name: str, number: int) -> str:
        return name if number == 1 or name not in self.model.tested else f"{name}-instance-{number}"


@cache
def _warn_once(text: str) -> None:
    sys.stderr.write(f"Warning: {text}\n")  # the processes that run schedules discard log messages


def _seconds(duration: str) -> float:
    """Parse a duration as Compose prints it, such as 1m30s."""
    return sum(float(amount) * _SECONDS[unit] for amount, unit in re.findall(r"([\d.]+)([^\d.]+)", duration))
