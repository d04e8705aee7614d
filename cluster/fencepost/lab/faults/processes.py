"""Applies process faults to single nodes and clients, and records why each one is down."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial
from random import Random
from typing import Any

from fencepost.base.fault_catalogue import CATALOGUE, kind_of
from fencepost.base.trace.faults import ClientFaulted, ShutdownTimedOut
from fencepost.lab.errors import LabError
from fencepost.lab.faults.clients import ClientControl, CoroutineClient
from fencepost.lab.faults.fault import DOWN
from fencepost.lab.faults.files import with_files
from fencepost.lab.faults.instances import Instances
from fencepost.lab.targets import damage
from fencepost.lab.targets.interface import (
    LAB,
    HasGracePeriods,
    Readdressable,
    ReportsHalts,
    ReusesAddresses,
    Target,
    Upgradable,
)
from fencepost.server.node.waiting.shared_future import result_of
from fencepost.server.restart_times import SHUTDOWN_TIME

_ABSENT = "absent"
_CRASHED = "crashed"
_REMOVED = "remove-broker"

_UP = ("running", "paused")
_NOT_RUNNING = (_UP, "is not running", "Start it first: `fencepost break start {} [--name NAME]`.")
_ALREADY_RUNNING = ("is running", "Only a node that is down can be started.")
_ALSO_WHILE_DOWN = ("wipe", "damage", "readdress", "remove-broker")
PRECONDITIONS = {
    **{kind.verb: _NOT_RUNNING for kind in CATALOGUE if kind.takes_down and kind.verb not in _ALSO_WHILE_DOWN},
    "pause": (("running",), "is already paused", "`fencepost ps [--name NAME]` shows the state of every node."),
    "resume": (("paused",), "is not paused", "`fencepost ps [--name NAME]` shows the state of every node."),
    "start": ((*DOWN, _CRASHED), *_ALREADY_RUNNING),
    "add-broker": ((*DOWN, _CRASHED, _ABSENT), *_ALREADY_RUNNING),
}
"""For each verb, the states of a node in which it has an effect, and otherwise the problem and the remedy."""

_CLIENT_CHANGES = {
    "kill": (("running", "paused"), "killed"),
    "stop": (("running",), "stopped"),
    "start": (("down",), "started"),
    "pause": (("running",), "paused"),
    "resume": (("paused",), "resumed"),
}
"""For each verb, the states of a client in which it has an effect, and the word that the trace records."""


class ProcessControl:
    """Serializes the changes to each process. The backend reports whether a node is running or paused.

    A node that exited where Kafka's would not has hit a bug. Unless `restarts_crashed`, it stays down so the run fails.
    """

    def __init__(self, target: Target, rng: Random, *, restarts_crashed: bool) -> None:
        self.instances = Instances()
        self._target = target
        self._rng = rng
        self._restarts_crashed = restarts_crashed
        self._down = {
            broker.name: _REMOVED if broker.is_removed else _ABSENT
            for broker in target.spec.brokers
            if broker.joins_later
        }
        """The nodes that are down on purpose, each with the verb that took it down."""
        # Nodes with a faulty or limited disk may exit by themselves.
        self._faulty_disks = dict.fromkeys(broker.name for broker in target.spec.brokers if broker.disk_bytes)
        self._past_crashes: set[str] = set()  # healing may have started these nodes again
        self._locks = {name: asyncio.Lock() for name in target.node_names}
        self._slow_shutdowns: dict[str, asyncio.Future[None]] = {}
        self._controls: dict[str, ClientControl] = {}
        self._clients_down: dict[str, None] = {}  # by a fault: one that has finished its work is not restarted

    @property
    def removed_brokers(self) -> tuple[str, ...]:
        """The brokers that were removed permanently."""
        return tuple(name for name, verb in self._down.items() if verb == _REMOVED)

    def is_member(self, name: str) -> bool:
        """Whether a node has joined the cluster and has not been removed."""
        return self._down.get(name) not in (_ABSENT, _REMOVED)

    def has_crashed(self, name: str) -> bool:
        """Whether a bug or a signal has ever ended a node, and not a fault or an error that it reported."""
        return name in self._past_crashes or self._is_down_by_crash(name)

    def _is_down_by_crash(self, name: str) -> bool:
        return isinstance(self._target, ReportsHalts) and self._target.has_crashed(name)

    def controls(self, name: str) -> bool:
        """Whether a name is that of a node, or of a client whose process can be signalled."""
        return name in self._locks

    def takes_grace(self, name: str) -> bool:
        """Whether a step can set the grace period of a node or client. A program has only its own."""
        return name not in self._controls or isinstance(self._controls[name], CoroutineClient)

    def client_ids(self, name: str) -> Sequence[str]:
        """Return the Kafka client IDs of a client."""
        return self._controls[name].client_ids if name in self._controls else (name,)

    def add_client(self, name: str, control: ClientControl) -> None:
        """Register a client's process."""
        self._controls[name] = control
        self._locks.setdefault(name, asyncio.Lock())
        self.leave_down(name)

    def remove_client(self, name: str) -> None:
        """Stop controlling a client's process."""
        del self._controls[name], self._locks[name]
        self.leave_down(name)

    def add_absent_broker(self, name: str) -> None:
        """Register a broker that add-broker will start."""
        self._down[name], self._locks[name] = _ABSENT, asyncio.Lock()

    def leave_down(self, name: str) -> None:
        """Do not restart a client when the fault that took it down is healed."""
        self._clients_down.pop(name, None)

    def expect_disk_errors(self, names: Sequence[str]) -> None:
        """Treat a later exit of these nodes as the effect of a disk fault."""
        self._faulty_disks |= dict.fromkeys(names)

    def require_effect(self, verb: str, names: Sequence[str]) -> None:
        """Raise LabError if a verb of PRECONDITIONS would change none of these nodes and clients."""
        states, problem, remedy = PRECONDITIONS[verb]
        if not any(self._state(name) in states for name in names):
            name = names[0]
            if self._state(name) == _ABSENT:
                raise LabError(f"{name} has not been added to the cluster.", "Use add-broker.")
            problem = problem if self._state(name) in _UP or "pause" not in verb else "is not running"
            raise LabError(f"{name} {problem}.", remedy.format(name))

    async def apply(
        self,
        verb: str,
        name: str,
        *,
        is_undo: bool = False,
        folders: Sequence[str] = (),
        settings: Mapping[str, Any] | None = None,
    ) -> bool:
        """Apply a verb to a node or client, shielded from cancellation, and return whether that changed it.

        `folders` limits a wipe to one log directory. Of the fault's `settings`, `grace` applies to a process that is
        stopped, `version` to a node that is started, and `reused-by` to one that is readdressed.
        """
        change = self._change_serialized(verb, name, is_undo, folders, settings or {})
        return await result_of(asyncio.ensure_future(change))

    async def _change_serialized(
        self, verb: str, name: str, is_undo: bool, folders: Sequence[str], settings: Mapping[str, Any]
    ) -> bool:
        """Serialize the changes to one process, because a stop takes time. A crash interrupts a slow shutdown."""
        if name in self._slow_shutdowns and kind_of(verb).ends_process == "abruptly":
            self._slow_shutdowns[name].cancel()
        async with self._locks[name]:
            if name in self._controls:
                return await self._change_client(verb, name, settings, is_undo=is_undo)
            if self._down.get(name) == _REMOVED and (is_undo or verb == "restart"):
                return False  # only a step that starts or adds it brings it back
            if verb == "wipe":
                has_changed = await self._change(verb, name, settings)
                if has_changed:
                    await with_files(self._target, name, partial(damage.wipe, folders=folders))
                return has_changed
            if verb == "restart":
                if await self._change("stop", name, settings) and self._target.is_running(name):
                    return True  # the fault that interrupted the shutdown decides when the node starts
            elif verb == "add-broker" and self._state(name) == _ABSENT:
                self._down[name] = "stop"
            return await self._change("start" if verb in ("restart", "add-broker") else verb, name, settings)

    async def _change_client(self, verb: str, name: str, settings: Mapping[str, Any], *, is_undo: bool) -> bool:
        if is_undo and verb == "start" and (name not in self._clients_down or name in self.instances.retired):
            return False
        if verb in ("start", "restart"):  # a step that names a retired instance brings it back
            self.instances.retired.discard(name)
            self.instances.unstarted.discard(name)
        control, has_changed = self._controls[name], False
        for change in {"stop": ("resume", "stop"), "restart": ("resume", "stop", "start")}.get(verb, (verb,)):
            states, traced = _CLIENT_CHANGES[change]
            if control.state not in states:
                continue
            if change == "stop" and isinstance(control, CoroutineClient):
                outcome = await control.stop(settings.get("grace"))
            else:
                outcome = await getattr(control, change)()
            has_changed = True
            if outcome == "killed":
                self._target.emit(LAB, ShutdownTimedOut(name))
            self._target.emit(LAB, ClientFaulted(name, outcome or traced))
            if change in DOWN:
                self._clients_down[name] = None
            elif change == "start":
                self._clients_down.pop(name, None)
        return has_changed

    def _state(self, name: str) -> str:
        """Return running or paused; for a node that is down, the verb that took it down, _ABSENT or _CRASHED."""
        if name in self._controls:
            return "stop" if self._controls[name].state == "down" else self._controls[name].state
        if self._down.get(name) == _ABSENT or not self._target.is_running(name):
            return self._down.get(name, _CRASHED)
        return "paused" if self._target.is_paused(name) else "running"

    async def _change(self, verb: str, name: str, settings: Mapping[str, Any]) -> bool:
        state = self._state(name)
        if state == _CRASHED:
            self._handle_crash(verb, name)
            state = self._state(name)
        if verb in DOWN and state in _UP:
            if kind_of(verb).ends_process == "gracefully" and state == "paused":
                await self._target.resume(name)  # a frozen process cannot stop gracefully
            self._down[name] = verb
            await self._end_process(verb, name, settings)
        elif state in DOWN:
            if verb == "start" and "version" in settings:
                assert isinstance(self._target, Upgradable), "the injector has checked the backend"
                self._target.set_version(name, settings["version"])
            return await self._change_while_down(verb, name, state, settings)
        elif verb == "pause" and state == "running":
            await self._target.pause(name)
        elif verb == "resume" and state == "paused":
            await self._target.resume(name)
        else:
            return False
        return True

    async def _end_process(self, verb: str, name: str, settings: Mapping[str, Any]) -> None:
        """Take a node down. If a crash interrupts a slow shutdown, return early and leave the process to that fault."""
        if kind_of(verb).ends_process != "gracefully" or not self._target.spec.delay_s(SHUTDOWN_TIME):
            await self._take_down(verb, name, settings)
            return
        shutdown = self._slow_shutdowns[name] = asyncio.ensure_future(self._take_down(verb, name, settings))
        try:
            await asyncio.wait([shutdown])
        finally:
            del self._slow_shutdowns[name]
        if not shutdown.cancelled():
            shutdown.result()

    def _handle_crash(self, verb: str, name: str) -> None:
        """Treat an expected exit as a kill. Raises LabError if a fault targets a node that exited unexpectedly."""
        # A simulated node exits only where Kafka's would: any other exit ends the run.
        target = self._target
        has_halted = target.kind == "sim" or (isinstance(target, ReportsHalts) and target.has_halted(name))
        is_disk_error = name in self._faulty_disks and not self._is_down_by_crash(name)
        if self._restarts_crashed or is_disk_error or has_halted:
            self._down[name] = "kill"
        elif verb not in ("start", "resume"):
            self._down[name] = "kill"
            self._past_crashes.add(name)  # a script may catch the error
            raise LabError(f"{name} is not running: it exited by itself.", "See its log.")

    async def _change_while_down(self, verb: str, name: str, state: str, settings: Mapping[str, Any]) -> bool:
        match verb:
            case "power-off" if state in ("kill", "stop"):
                self._down[name] = verb
                await self._target.power_off(name)
                return self._target.kind == "sim"  # only a simulated page cache is known after its process has ended
            case "remove-broker":
                self._down[name] = verb
            case "wipe" | "readdress":
                await self._take_down(verb, name, settings)
            case "start":
                if self._is_down_by_crash(name):  # during the shutdown that the fault requested
                    self._past_crashes.add(name)
                await self._target.start_node(name)
                del self._down[name]
            case _:
                return False
        return True

    async def _take_down(self, verb: str, name: str, settings: Mapping[str, Any]) -> None:
        grace_us = settings.get("grace", self._target.spec.grace_us)
        match verb:
            case "kill":
                await self._target.kill(name)
            case "stop" | "remove-broker" if grace_us is not None:
                assert isinstance(self._target, HasGracePeriods), "every backend that can stop a node has them"
                await self._target.stop_within(name, grace_us)
            case "stop" | "remove-broker":
                await self._target.stop(name)
            case "power-off":
                await self._target.power_off(name)
            case "torn-write":
                await self._target.crash(name)
                await with_files(self._target, name, partial(damage.tear, rng=self._rng))
            case "readdress":
                self._readdress(name, settings.get("reused-by"))
                if self._target.is_running(name):
                    await self._target.kill(name)
            case "wipe" | "damage":
                if self._target.is_running(name):
                    await self._target.kill(name)
            case _:
                raise AssertionError(f"{verb} takes a node down, but has no implementation")

    def _readdress(self, name: str, reused_by: str | None) -> None:
        if reused_by is None:
            assert isinstance(self._target, Readdressable), "the catalogue lists the backends that support it"
            self._target.readdress(name)
        else:
            assert isinstance(self._target, ReusesAddresses), "the catalogue lists the backends that support it"
            self._target.reuse_address(name, reused_by)
