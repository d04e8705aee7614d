"""What all attached clusters share: their nodes outlive the watcher, and can become unreachable without exiting."""

from __future__ import annotations

import asyncio
import logging
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from itertools import count
from typing import Any
from uuid import uuid4

from fencepost.base.config.configs import Configs
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.spec import ClusterSpec
from fencepost.lab.targets.attached.fault_notes import FaultNotes, FaultsInUse
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.lab.targets.stored_replica import StoredReplica
from fencepost.rpc.watch_pb2 import Identity

_HEALING_GRACE_S = 2.0
"""A watcher that is alive heals a fault first, so that its trace has the end."""

log = logging.getLogger(__name__)


class AttachedTarget(LocalTarget, ABC):
    """Implements `Attached`. A subclass finds the nodes, and may have access to their processes."""

    is_ours = False
    sees_disks = False

    def __init__(self, spec: ClusterSpec, **options: Any) -> None:
        super().__init__(spec, **options)
        self.after_start: Callable[[], Awaitable[None]] | None = None
        self.on_faults_released: Callable[[], None] = lambda: None
        self.id_suffix = f"-{uuid4().hex[:12]}-"
        """It follows the stated part of the transactional IDs of this watcher's producers."""
        self.remarks: list[str] = []
        """What the user should know about the nodes that were found."""
        self.before_close = AsyncExitStack()
        self._notes = FaultNotes(self._calls, self.tracing.subscription.watcher, self._awake_nodes)
        self._recording = asyncio.Lock()
        self._tasks: set[asyncio.Task[None]] = set()
        self._misnamed: dict[str, str] = {}
        self.tracing.subscription.on_connected = self._on_connected

    def version_of(self, name: str) -> str | None:
        """Return None, because a node's owner can restart it as another release at any time."""
        return None

    @property
    @abstractmethod
    def attachment(self) -> Mapping[str, str]:
        """The arguments with which `find_target` attaches another process to this cluster."""

    async def identify(self) -> None:
        """Complete `spec` with what only the nodes know. `start` does so too. Raises LabError."""

    @abstractmethod
    async def _follow_changes(self) -> None:
        """Keep the nodes and their addresses up to date, until cancelled."""

    async def start(self) -> None:
        """Watch the nodes, and return when each has responded or is unreachable. Raises LabError."""
        self._trace.start()
        await self.identify()
        for name in filter(self.is_running, self.node_names):
            self.tracing.node_runs(name, is_starting=False)
        self._in_background(self._follow_changes())
        await self.tracing.catch_up(timeout_s=None)
        for name, identity in (await self._calls.identify_all(self._awake_nodes())).items():
            self._compare_names(name, identity)
        if self.after_start is not None:
            await self.after_start()

    async def stop_all(self) -> None:
        """Do nothing: the nodes keep running."""

    async def close(self) -> None:
        """Stop watching the nodes."""
        try:
            await self.before_close.aclose()
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            await super().close()

    async def read_replica(self, name: str, topic_partition: TopicPartition, from_offset: int = 0) -> StoredReplica:
        """Raise LabError, because the disk is not accessible."""
        raise LabError(f"The disk of {name} cannot be read from here.", "Use a cluster of `fencepost up`.", USAGE)

    # --- faults -------------------------------------------------------------------------------------

    @property
    def unsupported_faults(self) -> list[str]:
        """The verbs that no node of this cluster accepts."""
        return ["add-broker", "expire-certificate"]

    def check_fault(self, verb: str, names: Sequence[str]) -> None:
        """Raise LabError if a fault cannot be applied to these nodes and clients."""
        kind = BY_VERB[verb]
        if self._misnamed and kind.group == "network" and kind.counts_hits:
            cause = f"{verb} would miss some links, because {min(self._misnamed.values())}."
            all_names = ",".join(f"{node_id}={name}" for name, node_id in self.node_ids.items())
            raise LabError(cause, f"Start every node with --names {all_names}, and attach again.", USAGE)
        is_applied_by_nodes = kind.spares_processes and verb != "disconnect"
        if is_applied_by_nodes and not self._awake_nodes() and any(map(self.tracing.problem, self.node_names)):
            raise LabError(f"No node can be reached, so {verb} was not applied.", "See `fencepost ps [--name NAME]`.")
        needs_rules = kind.spares_processes and kind.group != "network"
        for name in names:
            if needs_rules and self.tracing.problem(name):
                raise LabError(
                    f"{name} is unreachable, so it cannot apply {verb}.", "See `fencepost ps [--name NAME]`."
                )

    def set_end(self, fault_id: str, end_s: float | None) -> None:
        """Let the nodes end a fault that outlasts a time, in seconds since 1970."""
        if end_s is None:
            self._rules.ends_s.pop(fault_id, None)  # an earlier fault may have had this ID
        else:
            self._rules.ends_s[fault_id] = end_s + _HEALING_GRACE_S

    def transactional_id(self, stated: str) -> str:
        """Return an ID that no application uses. It has the stated one's coordinator, which selectors compute."""
        partitions = Configs.of(self.spec.properties, self.spec.profile).integer("transaction.state.log.num.partitions")
        candidates = (f"{stated}{self.id_suffix}{number}" for number in count())
        return next(name for name in candidates if key_hash(name) % partitions == key_hash(stated) % partitions)

    async def record_faults(self, faults: str) -> None:
        """Store the list of active faults on the nodes. Raises LabError if another watcher has faults."""
        async with self._recording:
            if faults and not self._notes.has_faults:
                await self.require_no_other_faults()
                await self._collector.reset()  # another watcher may have used the same IDs
            if faults or self._notes.has_faults:
                await self._notes.write(faults)

    async def require_no_other_faults(self) -> None:
        """Raise LabError if the nodes have faults of another watcher."""
        if await self._notes.left_by_others():
            cause = "The cluster still has the faults of a watcher that was killed."
            raise LabError(
                cause, "`fencepost faults [--name NAME]` lists them, and `fencepost heal all [--name NAME]` heals them."
            )

    async def take_over_faults(self, adopt: Callable[[str], Awaitable[None]]) -> bool:
        """Pass a killed watcher's faults to `adopt`, which sets their rules again. Returns whether there were any."""
        await self.release_if_taken_over()
        async with self._recording:
            faults = await self._notes.abandoned()
            if not faults:
                return False
            self._notes.holders.update(self.node_names)
            await self._notes.write(faults)
            async with self._rules.replacing():
                await adopt(faults)
            return True

    async def release_if_taken_over(self) -> None:
        """End this watcher's faults without undoing them, if another took them over while this one was away."""
        async with self._recording:
            if await self._notes.release_if_taken_over():
                log.warning("Another watcher took over the active faults while this one was disconnected")
                self._release_faults()

    def _release_faults(self) -> None:
        self._rules.discard()
        self._collector.discard()
        self.on_faults_released()

    async def other_watcher(self) -> str:
        """Return the connected watcher whose faults are active, unless that is this one."""
        try:
            await self._notes.left_by_others()
        except FaultsInUse as in_use:
            return in_use.owner
        return ""

    @property
    def unhealed_nodes(self) -> list[str]:
        """The unreachable nodes that may have rules of this watcher's faults."""
        return [name for name in self.node_names if name in self._notes.holders and self.is_unreachable(name)]

    def _is_awake(self, name: str) -> bool:
        return super()._is_awake(name) and not self.tracing.problem(name)

    async def _push_rules(self, names: Sequence[str]) -> None:
        """Bring nodes up to date, unless that would replace another watcher's rules."""
        await self.release_if_taken_over()
        async with self._recording:
            with suppress(FaultsInUse):
                if not await self._notes.left_by_others():
                    await super()._push_rules(names)
                    await self._notes.send(filter(self._is_awake, names))

    def _on_connected(self, name: str, is_new_process: bool) -> None:
        if is_new_process:
            self._collector.restarted(name)
        self._in_background(self._update_rules(name))

    async def _update_rules(self, name: str) -> None:
        """A new process has no rules, and a node that was unreachable may have those of faults that have ended."""
        await self._calls.reconnect(name)
        identity = (await self._calls.identify_all([name])).get(name)
        if identity is None:
            return
        self._compare_names(name, identity)
        if self._notes.has_faults or identity.faults.faults or name in self._notes.holders:
            try:
                await self._push_rules([name])
            except LabError as error:
                log.warning("The faults on %s are not up to date: %s", name, error.cause)

    def _compare_names(self, name: str, identity: Identity) -> None:
        """Note whether a node knows the nodes by their own names, on which its link rules depend."""
        names = {int(node_id): other for other, node_id in self.node_ids.items()}
        self._misnamed.pop(name, None)
        for member in (identity.node, *identity.peers):
            if names.get(member.node_id, member.name) != member.name:
                self._misnamed[name] = f"{name} knows {names[member.node_id]} as {member.name}"

    def _in_background(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
