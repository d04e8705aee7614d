"""A program's environment in one run: addresses, ports, variables, proxies and containers.

A placeholder for a dependency has two values. The program gets the proxy. Its set-up, feed and results commands get the
dependency itself, so that no fault affects the evidence.
"""

from __future__ import annotations

import os
import re
import secrets
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from pathlib import Path

from fencepost.lab.http_proxy import loopback_exemptions
from fencepost.lab.targets.local.ports import HeldPorts
from fencepost.scenario.language.programs.program import ANY_PORT, REGISTRY, DockerNetwork, Program
from fencepost.service.compose.network import PrivateNetwork
from fencepost.service.compose.project import ComposeProject, read_model
from fencepost.service.processes.masking import NO_MASK, Mask
from fencepost.service.processes.process import Launch
from fencepost.service.processes.proxy import Address, Proxy
from fencepost.service.recording.placeholders import fill
from fencepost.service.running.config_files import read_templates, write_config_files

BOOTSTRAP_VARIABLES = (
    "BOOTSTRAP_SERVERS",
    "KAFKA_BOOTSTRAP_SERVERS",
    "KAFKA_BROKERS",
    "SPRING_KAFKA_BOOTSTRAP_SERVERS",
)
REGISTRY_VARIABLES = ("SCHEMA_REGISTRY_URL", "KAFKA_SCHEMA_REGISTRY_URL", "SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL")

_LOOPBACK = "127.0.0.1"
_CONTAINER_PORT = re.compile(r"(?<!\$)\{([\w.-]+):(\d+)\}")


class Surroundings:
    """`scratch` is the program's `{dir}`, which survives restarts and is deleted with the cluster."""

    def __init__(
        self,
        program: Program,
        bootstrap: str,
        scratch: Path,
        network: DockerNetwork | None = None,
        mask: Mask = NO_MASK,
    ) -> None:
        self.mask = mask
        self.scratch = scratch.resolve()
        self.registry_url = ""
        """The schema registry's own URL, which no fault affects, or an empty string."""
        self.proxies: dict[str, Proxy] = {}
        self.ports: list[int] = []
        self._chosen_ports = HeldPorts()
        self._program = program
        self._bootstrap = bootstrap
        self._network = network
        self._project: ComposeProject | None = None
        self._proxied: dict[str, Address] = {}
        self._unique = f"fencepost_{secrets.token_hex(6)}"
        self._instance_values: list[dict[str, object]] = []

    async def open(self, registry_url: str, resources: AsyncExitStack) -> None:
        """Start the proxies and the supporting containers, and write the config files. Raises LabError."""
        program = self._program
        self.scratch.mkdir(parents=True, exist_ok=True)
        self.registry_url = registry_url
        resources.callback(self._chosen_ports.close)
        for number in range(1, program.instances + 1):
            ports = {f"{name}.port": self._new_port() for name in program.processes}
            self._instance_values.append({"instance": number, "port": next(iter(ports.values()), self._new_port())})
            self._instance_values[-1] |= ports
        addresses = {
            name: Address(_LOOPBACK, self._new_port()) if text == ANY_PORT else Address.parse(text)
            for name, text in program.dependencies.items()
        }
        if program.compose is not None:
            assert isinstance(self._network, PrivateNetwork), "a run with containers creates their network first"
            model = await read_model(program.compose, program.cwd, [address.host for address in addresses.values()])
            directory = Path(Path.cwd(), program.cwd or "", program.compose.files[0]).parent
            self._project = ComposeProject(model, self._network, self.scratch / "compose.json", directory, self.mask)
            if model.registry_ports and not registry_url:
                self.registry_url = start_registry(resources)
            elif model.built_in_registry_ports and not registry_url:  # the test's own records do not use it
                addresses[REGISTRY] = Address.parse(start_registry(resources).removeprefix("http://"))
        if self.registry_url:
            addresses[REGISTRY] = Address.parse(self.registry_url.removeprefix("http://"))
        for name, address in addresses.items():
            await self._add_proxy(name, address, resources)
        if self._project is not None:
            await self._start_containers(self._project, resources)
        templates = read_templates(program)
        write_config_files(templates, self.scratch, self.values(1, is_proxied=True))
        for number in range(1, program.instances + 1):
            write_config_files(templates, self.scratch / str(number), self.values(number, is_proxied=True))

    def launches(self, number: int) -> list[Launch]:
        """Return how to start the processes or containers of one instance."""
        if self._project is not None:
            return self._project.launches(number, has_own_grace="grace" in self._program.model_fields_set)
        values = self.values(number, is_proxied=True)
        return [
            self._launch(command, {**values, "port": values.get(f"{name}.port", values["port"])}, name)
            for name, command in (self._program.processes or {"": self._program.run}).items()
        ]

    def helper(self, command: Sequence[str], number: int = 1, more: Mapping[str, object] | None = None) -> Launch:
        """Return how to run a set-up, feed or results command. `more` has further placeholders for its arguments."""
        return self._launch(command, {**self.values(number), **(more or {})})

    def values(self, number: int, *, is_proxied: bool = False) -> dict[str, object]:
        """Return the placeholders for one instance."""
        direct = {name: proxy.upstreams[0] for name, proxy in self.proxies.items()}
        relayed = self._project.network.relayed if self._project and is_proxied else {}
        brokers = [relayed.get(broker, broker) for broker in self._brokers()]
        addresses = {**(self._proxied if is_proxied else direct), "broker": brokers[0]}
        values: dict[str, object] = {
            "bootstrap": ",".join(map(str, brokers)),
            "dir": self.scratch,
            "unique": self._unique,
        }
        for name, address in addresses.items():
            values |= {name: address, f"{name}.host": address.host, f"{name}.port": address.port}
        values[REGISTRY] = f"http://{addresses[REGISTRY]}" if REGISTRY in addresses else ""
        return values | self._instance_values[number - 1]

    async def _add_proxy(self, name: str, address: Address, resources: AsyncExitStack) -> None:
        verify = self._program.verify
        port = verify.registry_port if verify and name == REGISTRY else 0
        if self._project and port in (
            *self._project.model.registry_ports,
            *self._project.model.built_in_registry_ports,
        ):
            port = 0  # `expose_registry` listens there
        if self._project is not None and (service := self._project.model.service_at(address.host)):
            port, address = address.port, Address(_LOOPBACK, self._new_port())
            self._project.publish(service, 1, port, address)
            self._project.intercept(service)
        proxy = self.proxies[name] = Proxy(name, [address])
        resources.push_async_callback(proxy.close)
        listening = (
            self._project.network.expose(proxy, port) if self._project else proxy.listen(Address(_LOOPBACK, port))
        )
        self._proxied[name] = await listening

    async def _start_containers(self, project: ComposeProject, resources: AsyncExitStack) -> None:
        program, model, network = self._program, project.model, project.network
        # A relay's port has the same number as the listener that advertises it.
        brokers = [Address(broker.host, network.relayed.get(broker, broker).port) for broker in self._brokers()]
        bootstrap = Proxy("Kafka", brokers)  # clients then connect to the brokers directly
        resources.push_async_callback(bootstrap.close)
        for port in model.kafka_ports:
            await network.expose(bootstrap, port)
        if REGISTRY in self.proxies:
            await project.expose_registry(self.proxies[REGISTRY])
        project.add_instances(program.instances)
        for name, port_text in sorted(set(_CONTAINER_PORT.findall(program.model_dump_json()))):
            if name not in (*model.tested, *model.support):
                continue  # not a placeholder
            for number, values in enumerate(self._instance_values, start=1):
                address = Address(_LOOPBACK, self._new_port())
                project.publish(name, number, int(port_text), address)
                values[f"{name}:{port_text}"] = address
        for number in range(1, program.instances + 1):
            values = self.values(number, is_proxied=True)
            variables = {name: fill(text, values) for name, text in program.env.items()}
            project.set_variables(number, {"FENCEPOST_INSTANCE": str(number), **variables})
        await project.start()

    def _launch(self, command: Sequence[str], values: Mapping[str, object], part: str = "") -> Launch:
        # As in a container, each instance has its own temporary directory. Kafka Streams keeps its state there.
        temporary = self.scratch / f"tmp-{values['instance']}"
        temporary.mkdir(parents=True, exist_ok=True)
        environment = {
            "PYTHONUNBUFFERED": "1",
            **os.environ,
            **loopback_exemptions(os.environ),
            **dict.fromkeys(BOOTSTRAP_VARIABLES, self._bootstrap),
            **dict.fromkeys(REGISTRY_VARIABLES if self.registry_url else (), str(values[REGISTRY])),
            "FENCEPOST_DIR": str(self.scratch),
            "FENCEPOST_INSTANCE": str(values["instance"]),
            "FENCEPOST_UNIQUE": self._unique,
            "TMPDIR": str(temporary),
            **{name: fill(value, values) for name, value in self._program.env.items()},
            **(self._project.environment if self._project else {}),
        }
        java_options = environment.get("JAVA_TOOL_OPTIONS", "")
        environment["JAVA_TOOL_OPTIONS"] = f'-Djava.io.tmpdir="{temporary}" {java_options}'.rstrip()
        return Launch([fill(word, values) for word in command], environment, self._program.cwd, part, mask=self.mask)

    def _brokers(self) -> list[Address]:
        return [Address.parse(text) for text in self._bootstrap.split(",")]

    def _new_port(self) -> int:
        self.ports.append(self._chosen_ports.choose(_LOOPBACK))
        return self.ports[-1]


def start_registry(resources: AsyncExitStack) -> str:
    """Start an empty schema registry, and return its URL."""
    # Imported here because the schema libraries take long to load.
    from fencepost.tools.schemas.registry_server import serve_registry  # noqa: PLC0415
    from fencepost.tools.schemas.registry_store import SchemaStore  # noqa: PLC0415

    return resources.enter_context(serve_registry(SchemaStore(), _LOOPBACK, 0))
