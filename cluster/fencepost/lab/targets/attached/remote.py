"""A cluster that is known only by its nodes' addresses. It accepts the faults that nodes apply to themselves."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from fencepost.base.addresses import (
    host_and_port,
)
from fencepost.base.fault_catalogue import CATALOGUE
from fencepost.base.ids import NodeId
from fencepost.base.security.listeners import PLAINTEXT, SASL_PLAINTEXT, SASL_SSL, SSL
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.private_files import write_privately
from fencepost.lab.security.credentials import USERS_FILE, token_in
from fencepost.lab.spec import BrokerSpec
from fencepost.lab.targets.attached.discovery import FoundCluster, address_of, check_names, identify_peer
from fencepost.lab.targets.attached.target import AttachedTarget
from fencepost.lab.text_files import read_text
from fencepost.rpc.watch_pb2 import LogLines, Member
from fencepost.runtime.live.processes.launch_spec import LOG_FILE, LaunchSpec
from fencepost.runtime.live.processes.launcher import NodeExit

_MEMBERS_POLL_S = 5.0
_TLS_FILES = ("nodes.pem", "ca.pem", "ca-key.pem", "admin.pem", "client.pem")
_SECURITY_FILES = {SASL_PLAINTEXT: (USERS_FILE,), SSL: _TLS_FILES, SASL_SSL: (*_TLS_FILES, USERS_FILE)}

log = logging.getLogger(__name__)


class RemoteTarget(AttachedTarget):
    """`security` is a copy of the nodes' security folder, which is only read."""

    kind = "remote"

    def __init__(
        self, discovered: FoundCluster, security: Path | None, *, name: str, directory: Path | None, trace: bool
    ) -> None:
        self._security_files = _read_security(security, discovered.seed.protocol)
        self._log_positions: dict[str, LogLines] = {}
        self._reading_logs = asyncio.Lock()
        super().__init__(
            discovered.spec,
            name=name,
            directory=directory,
            trace=trace,
            launcher=_NoProcesses(),
            addresses=discovered.addresses,
            cluster_id=discovered.seed.cluster_id,
        )
        self._calls.token = token_in(security)

    @property
    def attachment(self) -> Mapping[str, str]:
        """The arguments with which `find_target` attaches another process to this cluster."""
        addresses = [self.addresses[name] for name in self._awake_nodes() or self.node_names]
        return {
            "where": ",".join(host_and_port(address.host, address.rpc_port) for address in addresses),
            "security": str(super()._security_folder()) if self._security_files else "",
        }

    def _security_folder(self) -> Path:
        """Return a private copy, because client properties with local paths are written to it."""
        folder = super()._security_folder()
        for name, content in self._security_files.items():
            folder.mkdir(mode=0o700, exist_ok=True)
            write_privately(folder / name, content)
        return folder

    def is_running(self, name: str) -> bool:
        """Assume that every node runs, because an exit looks the same as a network failure."""
        return True

    @property
    def unsupported_faults(self) -> list[str]:
        """The verbs that need access to a node's process or files."""
        of_processes = [kind.verb for kind in CATALOGUE if kind.takes == "nodes" and not kind.spares_processes]
        return sorted({*super().unsupported_faults, *of_processes, "disconnect"})

    def check_fault(self, verb: str, names: Sequence[str]) -> None:
        """Raise LabError if a fault needs access to a node's process or files."""
        if verb in self.unsupported_faults and any(name in self.node_names for name in names):
            raise _no_access(verb)
        super().check_fault(verb, names)

    def provision_broker(self, name: str) -> None:
        """Raise LabError, because there is no host to start a broker on."""
        raise _no_access("add-broker")

    async def fetch_logs(self) -> None:
        """Append the nodes' new log lines to the files in their local directories."""
        async with self._reading_logs:
            await asyncio.gather(*map(self._fetch_log, self._awake_nodes()))

    async def _fetch_log(self, name: str) -> None:
        new = await self._calls.read_log(name, self._log_positions.get(name, LogLines()))
        if new is None:
            return
        self._log_positions[name] = LogLines(process=new.process, end=new.end)
        gap = [f"({new.missed} lines are missing here; the node's own output has them)"] if new.missed else []
        self.directory(name).mkdir(exist_ok=True)
        with (self.directory(name) / LOG_FILE).open("a", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in (*gap, *new.lines))

    async def _follow_changes(self) -> None:
        """Find the brokers that join or move. Also fetch the logs, so that those of a dead node can be read."""
        reported: set[str] = set()
        while True:
            await asyncio.sleep(_MEMBERS_POLL_S)
            nodes = await self._calls.identify_all(self._awake_nodes())
            peers = {(peer.node_id, peer.host, peer.rpc_port): peer for node in nodes.values() for peer in node.peers}
            steps: list[Callable[[], Awaitable[None]]] = [self.fetch_logs]
            steps += [partial(self._update_member, peer) for peer in peers.values()]
            for step in steps:
                try:
                    await step()
                except (LabError, OSError) as error:
                    if str(error) not in reported:
                        reported.add(str(error))
                        log.warning("Cannot follow a node: %s", error)

    async def _update_member(self, peer: Member) -> None:
        name = next((name for name, node_id in self.node_ids.items() if node_id == peer.node_id), "")
        if name:
            previous = self.addresses[name]
            has_moved = self.is_unreachable(name) and (previous.host, previous.rpc_port) != (peer.host, peer.rpc_port)
            is_new_broker = peer.is_broker and name not in self.broker_addresses
            if not has_moved and not is_new_broker:
                return
        identity = await identify_peer(peer, self.cluster_id, self.access.identity, self._calls.token)
        if identity is None:
            return
        address = address_of(identity.node)
        if name:
            self._calls.move(name, address.host, address.rpc_port)
        else:
            name = identity.node.name
            check_names((*self.node_names, name))
            self._calls.add(name, NodeId(peer.node_id), address)
            self.tracing.node_runs(name, is_starting=False)
        self.addresses = {**self.addresses, name: address}
        if identity.node.is_broker:
            self._set_broker(name, identity.node)

    def _set_broker(self, name: str, broker: Member) -> None:
        if name not in self.broker_addresses:
            brokers = (*self.spec.brokers, BrokerSpec(name, broker.rack))
            self.spec = replace(self.spec, brokers=brokers, given_ids={**self.node_ids, name: NodeId(broker.node_id)})
            self.node_names, self.node_ids = self.spec.node_names, self.spec.node_ids
            self._data.record_shape(self.spec)
        self.broker_addresses = {**self.broker_addresses, name: self.addresses[name].kafka}
        self.bootstrap = ",".join(self.broker_addresses.values())


def _read_security(folder: Path | None, protocol: str) -> dict[str, str]:
    """Return the files that a watcher needs. For a missing one, it would generate credentials that no node accepts."""
    if protocol == PLAINTEXT:  # as on a separate controller, whose brokers may still require a login
        return {USERS_FILE: read_text(folder / USERS_FILE)} if folder and (folder / USERS_FILE).exists() else {}
    if folder is None:
        raise LabError(f"The cluster uses {protocol}.", "Pass --security-dir with a copy of the nodes' own.", USAGE)
    return {name: read_text(folder / name) for name in _SECURITY_FILES[protocol]}


def _no_access(verb: str) -> LabError:
    cause = f"{verb} needs access to the node's process, and this cluster is attached by address."
    return LabError(cause, "Do that on the node's host, or use a network fault such as isolate.", USAGE)


class _NoProcesses:
    """A `NodeLauncher` for nodes on other hosts."""

    def __init__(self) -> None:
        self.on_exit: Callable[[NodeExit], None] = lambda _exit: None
        self.on_gone: Callable[[], None] = lambda: None

    async def connect(self) -> None:
        """There is nothing to prepare."""

    def pid(self, name: str) -> int | None:
        return None

    async def spawn(self, order: LaunchSpec) -> int:
        raise _no_access("start")

    async def signal(self, name: str, number: int) -> None:
        raise _no_access("A signal")

    async def ended(self, name: str) -> NodeExit:
        raise _no_access("stop")

    async def close(self) -> None:
        """The nodes keep running."""

    def last_words(self) -> str:
        return ""
