"""The instances of one program: their environment, their resources, and their control by faults."""

from __future__ import annotations

import asyncio
import os
import re
import socket
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import psutil

from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import Target
from fencepost.lab.errors import LabError
from fencepost.lab.faults.clients import ClientState
from fencepost.scenario.language.program import Program
from fencepost.scenario.service.process import Instance, Launch, ProcessTree

BOOTSTRAP_VARIABLES = (
    "BOOTSTRAP_SERVERS",
    "KAFKA_BOOTSTRAP_SERVERS",
    "KAFKA_BROKERS",
    "SPRING_KAFKA_BOOTSTRAP_SERVERS",
)
REGISTRY_VARIABLES = ("SCHEMA_REGISTRY_URL", "KAFKA_SCHEMA_REGISTRY_URL", "SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL")

_QUERY_TIMEOUT_S = 60.0


def fill(text: str, values: Mapping[str, object]) -> str:
    """Replace known `{placeholders}`. Other braces, as in JSON or a shell's `${name}`, stay."""
    return re.sub(r"(?<!\$)\{(\w+)\}", lambda match: str(values.get(match[1], match[0])), text)


class Control:
    """Applies client faults to some instances of a program."""

    def __init__(self, instances: Sequence[Instance], client_ids: Callable[[], Sequence[str]] = tuple) -> None:
        self._instances = instances
        self._client_ids = client_ids

    @property
    def client_ids(self) -> Sequence[str]:
        """The Kafka client IDs that link and request faults match."""
        return self._client_ids()

    @property
    def state(self) -> ClientState:
        """The state of the most active instance."""
        return min((instance.state for instance in self._instances), key=("running", "paused", "down").index)

    async def start(self) -> None:
        """Start the instances that are down."""
        await asyncio.gather(*map(Instance.start, self._instances))

    async def stop(self) -> None:
        """Stop the instances gracefully."""
        await asyncio.gather(*map(Instance.stop, self._instances))

    async def kill(self) -> None:
        await asyncio.gather(*map(Instance.kill, self._instances))

    async def pause(self) -> None:
        await asyncio.gather(*map(Instance.pause, self._instances))

    async def resume(self) -> None:
        await asyncio.gather(*map(Instance.resume, self._instances))


class Deployment:
    """A program on one cluster. `scratch` is its `{dir}`, which survives restarts and is deleted with the cluster."""

    def __init__(self, name: str, program: Program, target: Target, scratch: Path, logs: Path) -> None:
        self.name = name
        self.program = program
        self.registry_url = ""
        self.client_ids: set[str] = set()
        self.instances = [
            Instance(each, logs / f"{each}.log", program.grace / US_PER_SECOND, partial(target.emit, name))
            for each in program.instance_names(name)
        ]
        self._target = target
        self._given_ports: set[int] = set()
        self._scratch = scratch.resolve()

    def launch(self) -> None:
        """Start every instance that no fault keeps down. Raises LabError."""
        for number, instance in enumerate(self.instances, start=1):
            instance.launch(self._expand(self.program.run, number))

    async def query(self, command: Sequence[str]) -> list[str]:
        """Run a command in the program's environment and return its lines. Raises LabError if it fails."""
        with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
            tree = ProcessTree(self._expand(command, 1), stdout, stderr)
            try:
                await tree.wait(_QUERY_TIMEOUT_S)
            finally:
                status = tree.close()
            stream = stderr if status else stdout
            stream.seek(0)
            lines = stream.read().decode(errors="replace").splitlines()
        if status:
            cause = "\n  ".join([f"The results command failed with status {status}.", *map(shown, lines[-5:])])
            raise LabError(cause, f"It must print one ID per line and exit with 0 within {_QUERY_TIMEOUT_S:g} s.")
        return lines

    def error(self, cause: str, remedy: str) -> LabError:
        """Return an error that ends with the program's log."""
        tail = self.instances[0].log_tail()
        log = "\n  | ".join(["The end of its log:", *tail]) if tail else "Its log is empty."
        return LabError(f"{cause} {log}", remedy)

    def processes(self) -> list[psutil.Process]:
        """Return the live processes of all instances."""
        return [process for instance in self.instances for process in instance.processes()]

    def is_computing(self) -> bool:
        """Whether a thread is running or waiting for a CPU, as opposed to sleeping."""
        for process in self.processes():
            with suppress(psutil.Error):
                threads = [psutil.Process(thread.id) for thread in process.threads()] if psutil.LINUX else [process]
                if any(thread.status() == psutil.STATUS_RUNNING for thread in threads):
                    return True
        return False

    def local_ports(self, status: str = psutil.CONN_ESTABLISHED) -> set[int]:
        """Return the local ports of its TCP sockets in one state."""
        ports: set[int] = set()
        for process in self.processes():
            with suppress(psutil.Error):
                ports.update(each.laddr.port for each in process.net_connections("tcp") if each.status == status)
        return ports

    def shared_resources(self) -> list[str]:
        """Return fixed ports and writable files, through which runs on different clusters would disturb each other."""
        found = {f"port {port}" for port in self.local_ports(psutil.CONN_LISTEN) - self._given_ports}
        for process in self.processes():
            with suppress(psutil.Error):
                for file in process.open_files():
                    path = Path(file.path)
                    is_private = path.is_relative_to(self._scratch) or path.name == str(process.pid)
                    if getattr(file, "mode", "r") in ("w", "r+") and not is_private:
                        found.add(file.path)
        return sorted(found)

    def _expand(self, command: Sequence[str], number: int) -> Launch:
        # As in a container, each instance has its own temporary directory. Kafka Streams keeps its state there.
        temporary = self._scratch / f"tmp-{number}"
        temporary.mkdir(parents=True, exist_ok=True)
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        self._given_ports.add(port)
        bootstrap, registry = self._target.bootstrap, self.registry_url
        values = {"bootstrap": bootstrap, "registry": registry, "dir": self._scratch, "instance": number, "port": port}
        environment = {
            "PYTHONUNBUFFERED": "1",
            **os.environ,
            **dict.fromkeys(BOOTSTRAP_VARIABLES, bootstrap),
            **dict.fromkeys(REGISTRY_VARIABLES if registry else (), registry),
            "FENCEPOST_DIR": str(self._scratch),
            "FENCEPOST_INSTANCE": str(number),
            "TMPDIR": str(temporary),
            **{name: fill(value, values) for name, value in self.program.env.items()},
        }
        java_options = environment.get("JAVA_TOOL_OPTIONS", "")
        environment["JAVA_TOOL_OPTIONS"] = f'-Djava.io.tmpdir="{temporary}" {java_options}'.rstrip()
        return Launch([fill(word, values) for word in command], environment, self.program.cwd)
