"""The supervisor: the process behind `fencepost up`. It owns a local cluster and its faults, and serves commands.

If it is killed instead of shut down, its nodes exit with it.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import socket
import time
import traceback
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from typing import Any

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.release import __version__
from fencepost.base.security.listeners import Listener
from fencepost.lab.errors import COULD_NOT_START, USAGE, LabError, UnknownOutcome
from fencepost.lab.home import (
    SOCKET_FILE,
    TRACE_DIRECTORY,
    cluster_home,
    forget_empty_home,
    last_start,
    make_cluster_home,
    name_flag,
    naming_cluster,
    note_data_directory,
    note_end,
    note_start,
    own_data_directory,
    remove_cluster_home,
    remove_merged_trace,
)
from fencepost.lab.security.credentials import ADMIN
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.supervisor.capture_buffer import CaptureBuffer
from fencepost.lab.supervisor.client import is_running, reachable_socket
from fencepost.lab.supervisor.experiment_recorder import ExperimentRecorder
from fencepost.lab.supervisor.fault_commands import FaultCommands
from fencepost.lab.supervisor.installation import installed_at_ns, restart_needed
from fencepost.lab.supervisor.lifetime import Lifetime
from fencepost.lab.supervisor.manual_faults import ManualFaults
from fencepost.lab.supervisor.topic_commands import TopicCommands
from fencepost.lab.supervisor.trace_subscriptions import TRACE_LIMIT_BYTES, TraceSubscriptions
from fencepost.lab.targets.interface import Attached, RoutesClients
from fencepost.lab.targets.local.data_directory import holds_node_data, remove_data
from fencepost.lab.targets.local.node_status import Observation
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.runtime.live.processes.launcher import NodeExit

_LINE_BYTES_MAX = 1 << 20

Command = Callable[[dict[str, Any]], Awaitable[Any]]
Stream = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


class Supervisor:
    """Runs one cluster under a name until a stop is requested, or until its nodes are lost."""

    def __init__(
        self,
        name: str,
        spec: ClusterSpec,
        *,
        data_directory: Path | None = None,
        kafka_port: int,
        reuses_ports: bool = True,
        listeners: Sequence[Listener] = (),
        users_file: Path | None = None,
        trace: bool,
        trace_limit_bytes: int = TRACE_LIMIT_BYTES,
        is_watched: bool = False,
        make_target: Callable[..., LocalTarget] = LocalTarget,
        on_crash: Callable[[NodeExit], None] = lambda _end: None,
        lifetime: Lifetime | None = None,
        command: str = "fencepost up",
    ) -> None:
        self._command = command  # the command line that restarts the cluster
        self._installed_at_ns = installed_at_ns()
        self.name = name
        self._lifetime = lifetime or Lifetime()
        self._lifetime.check()
        self._directory = cluster_home(name)
        if is_running(name):
            raise LabError(
                f"A cluster called {name} is running.",
                f"End it with `fencepost down --name {name}`, or choose another --name.",
            )
        make_cluster_home(name)
        directory = data_directory or own_data_directory(name)
        self._data_path = directory
        self._has_earlier_data = holds_node_data(directory)
        try:
            self.target = make_target(
                spec,
                name=name,
                directory=directory,
                kafka_port=kafka_port,
                listeners=listeners,
                users_file=users_file,
                ports_before=last_start(name)[1] if reuses_ports else None,
                trace=trace,
            )
        except LabError:
            forget_empty_home(name)
            raise
        note_data_directory(name, directory)
        self._on_crash = on_crash
        self.faults = ManualFaults(self.target)
        remove_merged_trace(name)
        self.tracing = TraceSubscriptions(
            self.target, self.faults, self._directory / TRACE_DIRECTORY, trace_limit_bytes
        )
        if trace or is_watched:
            self.tracing.trace_permanently()
        self.experiment = ExperimentRecorder(self.target, self.faults, self.tracing)
        self.commands: dict[str, Command] = {
            "ps": self._ps_now,
            "admin-access": self._admin_access,
            "fetch-logs": lambda _request: self.target.fetch_logs(),
            "down": self._down,
            **FaultCommands(self.faults).commands,
            **TopicCommands(self.target, self.faults).commands,
            **self.experiment.commands,
            "activity": self._activity,
            "watch": self._watch,
            "messages": CaptureBuffer(self.target, self.tracing).read,
            "renew-watch": self._renew_watch,
        }
        self.before_ready: list[Callable[[], Awaitable[object]]] = []
        """Further steps of the start, which run in order once the nodes accept writes."""
        self.companions = AsyncExitStack()
        """What runs beside the nodes, such as sample clients. It is closed before they stop."""
        self.companions.push_async_callback(self.experiment.close)
        self.schema_registry = ""
        """The URL of its schema registry, if it has one."""
        self.stated_messages: Mapping[str, str] = {}
        """By subject, the Protobuf message type that a project file gives a topic's keys or values."""
        self.streams: dict[str, Stream] = {}
        """The handlers that take over a connection whose request names a `stream` instead of a command."""
        self.ready = asyncio.Event()
        self.http: Mapping[str, str] = {}
        """The `url`, `token` and `ui` address of its web server, if it has one."""
        self._stopping = asyncio.Event()
        self._stop_reason = ""
        self.stop_warnings: list[str] = []
        """A sentence for each node that did not stop gracefully with the cluster."""
        self._server: asyncio.AbstractServer | None = None

    async def run(self, on_ready: Callable[[dict[str, Any]], None]) -> bool:
        """Start the cluster, call `on_ready` when it accepts acks=all, and serve until it is stopped.

        Returns whether it became ready before that. Raises LabError.
        """
        note_end(self.name, "Its supervisor was killed, or the machine shut down.")  # overwritten on any other exit
        try:
            with naming_cluster(self.name):
                was_ready = await self._serve_until_stopped(on_ready)
            self._note_end(self._stop_reason)
            return was_ready
        except Exception as error:
            self._note_end(error.cause.partition("\n")[0].rstrip(".:") if isinstance(error, LabError) else repr(error))
            raise
        finally:
            await self._close()

    async def _serve_until_stopped(self, on_ready: Callable[[dict[str, Any]], None]) -> bool:
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            loop.add_signal_handler(number, self._stop, f"its supervisor received {number.name}")
        stopping = asyncio.create_task(self._stopping.wait())
        lost = asyncio.create_task(self.target.lost.wait())
        starting = asyncio.create_task(self._start())
        watching = asyncio.create_task(self._lifetime.wait_for_watched_process())
        watching.add_done_callback(
            lambda _: self._stop(f"process {self._lifetime.until_exit_of} exited (--until-exit-of)")
        )
        try:
            await asyncio.wait((starting, stopping), return_when=asyncio.FIRST_COMPLETED)
            if not starting.done():
                return False
            ready = starting.result()
            self.target.on_crash = self._on_crash  # until now a crash was a failed start
            on_ready(ready)
            self.ready.set()
            await asyncio.wait((stopping, lost), timeout=self._lifetime.for_s, return_when=asyncio.FIRST_COMPLETED)
            if lost.done():
                remedy = f"Start again: fencepost up{name_flag(self.name) or '.'}"
                raise LabError("The nodes' parent process died, and all nodes with it.", remedy)
            self._stop("its time limit expired (--for)")
            await self.companions.aclose()
            if not self.target.is_ours:
                await self.faults.heal("all")
            elif not self._lifetime.is_temporary:  # data that is discarded needs no controlled shutdown
                await self.faults.close()
                earlier_stops = len(self.target.failed_stops)
                await self.target.stop_all()
                self.stop_warnings = self.target.failed_stops[earlier_stops:]
            return True
        finally:
            for task in (starting, stopping, lost, watching):
                task.cancel()
            await asyncio.gather(starting, stopping, lost, watching, return_exceptions=True)

    def _stop(self, reason: str) -> None:
        """Begin to shut down. Only the first reason is recorded."""
        self._stop_reason = self._stop_reason or reason
        self._stopping.set()

    def _note_end(self, reason: str) -> None:
        note_end(self.name, f"It ended at {time.strftime('%Y-%m-%d %H:%M:%S')}: {reason}.", self.stop_warnings)

    async def _start(self) -> dict[str, Any]:
        began_s = time.monotonic()
        with suppress(FileNotFoundError):
            (self._directory / SOCKET_FILE).unlink()  # left by a supervisor that was killed
        with reachable_socket(self._directory) as address:
            # Listen before the nodes start, to reserve the name and to allow `ps` and `down` during startup.
            listener = socket.socket(socket.AF_UNIX)
            listener.bind(address)
        (self._directory / SOCKET_FILE).chmod(0o600)  # whatever the umask, and before it accepts connections
        self._server = await asyncio.start_unix_server(self._serve, sock=listener, limit=_LINE_BYTES_MAX)
        await self.target.start()
        await self.faults.take_over()
        ports = {node: address.kafka_port for node, address in self.target.addresses.items() if address.kafka_port}
        note_start(self.name, self._command, ports)
        for step in self.before_ready:
            await step()
        given = self.target.access.client_properties()
        access = {"client_properties": given} if given else {}
        return {**self._ps(), **access, "started_in_s": round(time.monotonic() - began_s, 3)}

    async def _close(self) -> None:
        if self._server is not None:
            self._server.close()
            with suppress(FileNotFoundError):
                (self._directory / SOCKET_FILE).unlink()
        try:
            await self.companions.aclose()
        finally:
            await self.target.close()
        # A start that was rejected or interrupted must not cost data that it found.
        if self._lifetime.is_temporary and (self.ready.is_set() or not self._has_earlier_data):
            remove_data(self._data_path, self.name)
            remove_cluster_home(self.name)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            request = _request_in(await reader.readuntil(b"\n"))
            if request is not None and (stream := self.streams.get(str(request.get("stream")))):
                await stream(reader, writer)
            elif request is not None:
                is_same_release = request.get("release", __version__) == __version__
                response = await self._respond(request.get("request", request)) if is_same_release else {}
                writer.write(json.dumps({"release": __version__, **response}).encode() + b"\n")
                await writer.drain()
        except (ConnectionError, asyncio.IncompleteReadError, asyncio.LimitOverrunError):
            pass  # the client disconnected, or sent an unterminated line
        finally:
            writer.close()

    async def _respond(self, request: dict[str, Any]) -> dict[str, Any]:
        try:
            return {"result": await self.execute(str(request.get("command", "")), **request)}
        except LabError as error:
            problem = {"cause": error.cause, "remedy": error.remedy, "exit_code": error.exit_code}
            return {"error": problem, "is_outcome_unknown": isinstance(error, UnknownOutcome)}
        except Exception:  # noqa: BLE001  # sent to the client: the log of a temporary cluster is deleted
            cause, remedy = traceback.format_exc().rstrip(), "This is a bug in Fencepost."
            return {"error": {"cause": cause, "remedy": remedy, "exit_code": COULD_NOT_START}}

    async def execute(self, name: str, /, **arguments: Any) -> Any:
        """Run one of `commands`, for the control socket or the HTTP API. Raises LabError."""
        if name not in self.commands:
            remedy = (
                f"It may have started without --trace: restart it with `fencepost up --trace{name_flag(self.name)}`."
            )
            raise LabError(f"This cluster does not know the command {name}.", remedy, USAGE)
        try:
            with naming_cluster(self.name):
                return await self.commands[name](arguments)
        except LabError:
            raise
        except Exception as error:
            if installed_at_ns() != self._installed_at_ns:
                raise restart_needed(self.name, self._command) from error
            if not isinstance(error, OSError):
                raise
            # A node's files may be missing or read-only.
            cause = ": ".join(str(part) for part in (name, error.strerror or repr(error), error.filename) if part)
            remedy = f"`fencepost faults{name_flag(self.name)}` lists the active faults."
            raise LabError(f"{cause}.", remedy, COULD_NOT_START) from error

    async def _ps_now(self, request: dict[str, Any]) -> dict[str, Any]:
        observation = await self.target.observe()
        if not self.target.is_ours and len(observation.replies) < len(self.target.node_names):
            await self.target.tracing.catch_up(timeout_s=None)  # distinguishes an unreachable node from a slow one
            observation = await self.target.observe()
        nodes = [self._node(name, observation) for name in self.target.node_names]
        status = {**self._ps(), "active_controller": observation.active_controller(), "nodes": nodes}
        if isinstance(self.target, Attached):
            status["attachment"] = self.target.attachment
            status["other_watcher"] = await self.target.other_watcher()
            status["unsupported_faults"] = self.target.unsupported_faults
        return status | ({"http": self.http} if self.http and request.get("with_http") else {})

    def _ps(self) -> dict[str, Any]:
        target = self.target
        later = [broker.name for broker in target.spec.brokers if broker.joins_later]
        added = [target.broker_addresses[name] for name in later if self.faults.is_member(name)]
        removed = [address for name, address in target.broker_addresses.items() if not self.faults.is_member(name)]
        bootstrap = [address for address in (*target.bootstrap.split(","), *added) if address not in removed]
        controllers = [
            host_and_port(target.addresses[name].host, port) for name, port in target.spec.controller_ports.items()
        ]
        return {
            "name": self.name,
            "supervisor_pid": os.getpid(),
            "bootstrap": ",".join(bootstrap),
            **({"bootstrap_controllers": ",".join(controllers)} if controllers else {}),
            **({"routes": target.client_routes} if isinstance(target, RoutesClients) else {}),
            "cluster_id": target.cluster_id,
            "data_directory": str(self._data_path),
            "profile": target.spec.profile,
            "nodes": [self._node(name, None) for name in target.node_names],
            **({"schema_registry": self.schema_registry} if self.schema_registry else {}),
        }

    def _node(self, name: str, observation: Observation | None) -> dict[str, Any]:
        target = self.target
        address = target.addresses[name]
        roles = list(target.roles(name))
        state = self.faults.node_state(name)
        problem = "it does not respond" if target.is_silent(name) else "it is disconnected"
        return {
            "name": name,
            "id": int(target.node_ids[name]),
            "roles": roles,
            "rack": target.spec.racks.get(name),
            "kafka_version": target.version_of(name),
            "state": state,
            "crash": target.crashes[name].description if name in target.crashes else None,
            "fenced": None if observation is None or "broker" not in roles else observation.is_fenced(name),
            **({"unreachable": target.tracing.problem(name) or problem} if state == "unreachable" else {}),
            "pid": target.pid(name),
            "kafka": address.kafka if address.kafka_port else None,
            "rpc": host_and_port(address.host, address.rpc_port),
            "directory": str(target.directory(name)),
        }

    async def _admin_access(self, request: dict[str, Any]) -> dict[str, Any]:
        """Return the nodes, how recent their metadata is, and the administrator's client properties."""
        if request.get("needs_login") and isinstance(self.target, RoutesClients):  # a tool may bring its own
            self.target.require_client_access()
        observation = await self.target.observe()
        return {
            **self._ps(),
            "metadata_offsets": {name: reply.metadata_offset for name, reply in observation.replies.items()},
            "properties": self.target.access.client_properties(ADMIN).get("librdkafka", {}),
            "stated_messages": self.stated_messages,
        }

    async def _down(self, _request: dict[str, Any]) -> dict[str, Any]:
        unhealed = await self._heal_attached(self.target) if isinstance(self.target, Attached) else ""
        self._stop("`fencepost down` stopped it")
        # Respond as soon as the shutdown begins. The client then waits for this process to exit.
        return {
            "name": self.name,
            "data_directory": str(self._data_path),
            "is_kept": not self._lifetime.is_temporary,
            "unhealed": unhealed,
            "owns_data": self.target.is_ours,
            "supervisor_pid": os.getpid(),
        }

    async def _heal_attached(self, target: Attached) -> str:
        """Heal a cluster that keeps running. Return what may be left, because that must not prevent the detach."""
        try:
            await self.faults.take_over()
            await self.faults.heal("all")
        except LabError as error:
            return f"Not every fault was healed. {error.cause} Attach again to heal the rest."
        if nodes := ", ".join(target.unhealed_nodes):
            return f"Faults may remain on the unreachable {nodes}. Restart the node, or attach again when it is back."
        if owner := await target.other_watcher():
            return f"The faults of another watcher stay active: {owner}."
        return ""

    async def _watch(self, _request: dict[str, Any]) -> dict[str, Any]:
        return await self.tracing.subscribe()

    async def _activity(self, _request: dict[str, Any]) -> dict[str, str]:
        return {name: message.hex() for name, message in (await self.target.activity()).items()}

    async def _renew_watch(self, _request: dict[str, Any]) -> None:
        await self.tracing.renew()


def _request_in(line: bytes) -> dict[str, Any] | None:
    """Parse a request line. Return None unless it is a JSON object."""
    try:
        request = json.loads(line)
    except ValueError:
        return None
    return request if isinstance(request, dict) else None
