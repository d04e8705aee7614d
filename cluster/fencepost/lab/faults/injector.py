"""Injects faults into a cluster and its clients, keeps the table of active faults, and heals them.

Every backend and every caller (scenarios, `Sim`, `Cluster`, the CLI and HTTP) goes through this class. It receives a
`ResolvedFault`, whose selectors are already names, and acts in one of three ways:

    processes   kill, stop, pause, ...     signals a node or client; healing starts or resumes it
    rules       partition, slow, fail, ... installs rules under the fault's ID; healing removes them
    tasks       crash-loop, ...            runs in the background until it is healed or finished

Faults can overlap, so a node comes back only when no active fault keeps it down:

    await injector.break_("f1", ResolvedFault("kill", ("b1",)))
    await injector.break_("f2", ResolvedFault("kill", ("b1", "b2")))   # b1 is down already: only b2 changes
    await injector.heal("f1")                                          # f2 keeps b1 down
    await injector.heal("f2")                                          # starts b1 and b2

A fault that changes nothing is not an error here. Its `report` has no hits, which makes a scenario's checks
inconclusive. A caller that prefers an error calls `require_effect` first.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby
from random import Random
from typing import Any

from fencepost.base.capacity import CapacityRule
from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.log_dirs import TOP
from fencepost.base.own_clients import OPERATOR
from fencepost.base.security.tls import CertificateRule
from fencepost.base.trace.events import StepEnded
from fencepost.base.trace.faults import ClientRetired, HealingBegan, IdleTimeoutBegan
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.errors import USAGE, LabError, sentence
from fencepost.lab.faults.clients import ClientControl
from fencepost.lab.faults.fault import DOWN, NEED_EFFECT, NEED_RUNNING_NODE, FaultRecord
from fencepost.lab.faults.files import with_files
from fencepost.lab.faults.instances import Rollout, Strategy, application_of
from fencepost.lab.faults.offline_directories import OfflineDirectories
from fencepost.lab.faults.processes import PRECONDITIONS, ProcessControl
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.rules import RuleBuilder, Rules
from fencepost.lab.faults.stored_faults import StoredFault, encode_faults
from fencepost.lab.targets import damage
from fencepost.lab.targets.interface import (
    LAB,
    Attached,
    CountsHits,
    Expandable,
    ExpectsDamage,
    HasCertificates,
    HasElectionTimers,
    HasRemoteFiles,
    Networked,
    Target,
    Upgradable,
)
from fencepost.lab.targets.topology import TOPOLOGY, rack_rules
from fencepost.runtime.links import verdict_for
from fencepost.server.node.waiting.shared_future import result_of

_CAPACITY = "(capacity)"
"""The rule ID of the stated capacity. No step can have it."""

HEALED = "healed"
BACK = {"start": (*DOWN, "restart"), "add-broker": DOWN, "remove-broker": DOWN, "resume": ("pause",)}
"""The faults that each verb ends."""


class FaultInjector:
    """Injects and heals the faults of one cluster. `restarts_crashed` is that of `ProcessControl`."""

    def __init__(self, target: Target, clients: Sequence[str], rng: Random, *, restarts_crashed: bool = False) -> None:
        self.on_end: Callable[[str], None] = lambda _fault_id: None
        self.admin_security: Callable[[], ClientSecurity | None] = lambda: None
        """Returns the administrator's login, if the cluster's description does not imply it."""
        self._target = target
        self._clients = tuple(clients)
        self._rng = rng
        self._processes = ProcessControl(target, rng, restarts_crashed=restarts_crashed)
        self.instances = self._processes.instances
        self._faults: dict[str, FaultRecord] = {}
        self._failed_disks = dict.fromkeys(broker.name for broker in target.spec.brokers if broker.disk_bytes)
        self._is_healing_all = False
        self._capacity: CapacityRule | None = None
        self._expiries: dict[str, asyncio.Task[None]] = {}
        self._offline_directories = OfflineDirectories(target)
        self._attached = target if isinstance(target, Attached) else None
        if self._attached is not None:
            self._attached.on_faults_released = self._on_faults_released
        self._counting = target if isinstance(target, CountsHits) else None
        if self._counting is not None:
            self._counting.hits.on_hit = self._on_hit

    @property
    def active(self) -> tuple[FaultRecord, ...]:
        """The active faults, oldest first."""
        return tuple(self._faults.values())

    @property
    def everyone(self) -> tuple[str, ...]:
        """All nodes and clients."""
        return (*self._target.node_names, *self._clients)

    @property
    def removed_brokers(self) -> tuple[str, ...]:
        """The brokers that were removed permanently, which healing does not start."""
        return self._processes.removed_brokers

    @property
    def may_exit(self) -> list[str]:
        """The running nodes whose disk may have returned an error. Such a node takes a moment to exit."""
        return [name for name in self._failed_disks if self._target.is_running(name)]

    @property
    def crashed(self) -> list[str]:
        """The nodes that a bug or a signal has ended, even if they are running again."""
        return [name for name in self._target.node_names if self._processes.has_crashed(name)]

    async def start_unless_crashed(self, name: str) -> None:
        """Start a node that has exited after a disk error. `ProcessControl` leaves one that has crashed down."""
        await self._processes.apply("start", name, is_undo=True)

    def is_member(self, name: str) -> bool:
        """Whether a node has joined the cluster and has not been removed."""
        return self._processes.is_member(name)

    def meet(self, clients: Sequence[str]) -> None:
        """Add clients that faults may name."""
        self._clients = tuple(dict.fromkeys((*self._clients, *clients)))

    def add_client(self, name: str, control: ClientControl) -> None:
        """Make a client's process a fault target."""
        self.meet([name])
        self._processes.add_client(name, control)

    def remove_client(self, name: str) -> None:
        """Undo `add_client`, and remove the client from the process faults that affect it."""
        self._clients = tuple(client for client in self._clients if client != name)
        self._processes.remove_client(name)
        for fault in self.active:
            if BY_VERB[fault.verb].group == "process" and name in fault.targets:
                fault.targets = tuple(target for target in fault.targets if target != name)
                if not fault.targets:
                    if fault.task is not None:
                        fault.task.cancel()
                    self._end(fault.fault_id)

    async def provision_brokers(self, names: str) -> None:
        """Prepare the brokers in a comma-separated list that the cluster does not have yet. Raises LabError."""
        for name in [name for name in map(str.strip, names.split(",")) if name not in self._target.node_names]:
            if not isinstance(self._target, Expandable):
                raise LabError("This cluster cannot grow while it runs.", "Use add-broker in a scenario file.", USAGE)
            self._target.provision_broker(name)
            self._processes.add_absent_broker(name)
            await self.refresh_clients()  # or active faults would treat the new broker as a client
            await self.set_capacity(self._capacity)

    async def set_capacity(self, capacity: CapacityRule | None) -> None:
        """Give every broker a capacity, if one is stated, until the final healing."""
        self._capacity = capacity
        if capacity is not None:
            rules = [replace(capacity, node=broker.name) for broker in self._target.spec.brokers]
            await self._target.set_node_rules(_CAPACITY, rules)

    def leave_down(self, name: str) -> None:
        """Do not restart a client when the fault that took it down is healed."""
        self._processes.leave_down(name)

    async def refresh_clients(self) -> None:
        """Apply the active faults and rack latencies again, after a client's IDs have changed."""
        if racks := rack_rules(self._target.spec):
            await self._target.set_link_rule(TOPOLOGY, self._builder(self._clients).with_client_ids(racks))
        for fault in self.active:
            async with fault.turn:
                if BY_VERB[fault.verb].counts_hits and fault.fault_id in self._faults:
                    await self._apply(fault, self._rules_of(fault))

    def is_responsive(self, name: str) -> bool:
        """Whether a node runs, is not paused, and is on the network."""
        is_disconnected = any(fault.verb == "disconnect" and name in fault.targets for fault in self.active)
        return self._target.is_running(name) and not self._target.is_paused(name) and not is_disconnected

    def impairment(self, party: str, other: str) -> tuple[bool, int]:
        """Return whether faults block the link between two nodes, and how many rules affect it."""
        rules = [rule for fault in self.active for rule in fault.rules.links]
        is_blocked = verdict_for(rules, party, other, None).stops or verdict_for(rules, other, party, None).stops
        return is_blocked, sum(rule.covers(party, other) or rule.covers(other, party) for rule in rules)

    def check_backend(self, order: ResolvedFault) -> None:
        """Raise LabError (usage) if this backend lacks a fault or an operator step."""
        if reason := BY_VERB[order.verb].why_lacking(self._target.kind, order.settings):
            cause = f"There is no {order.verb} on the {self._target.kind} backend."
            raise LabError(cause, f"{reason[0].upper()}{reason[1:]}.", USAGE)

    def check(self, order: ResolvedFault) -> None:
        """Raise LabError (usage) if this backend lacks a fault, or cannot apply it to its targets."""
        self.check_backend(order)
        kind = BY_VERB[order.verb]
        if self._attached is not None:
            self._attached.check_fault(order.verb, order.targets)
        try:
            self._folders(order)
        except ValueError as error:
            raise LabError(
                sentence(str(error)), "Leave out `directory` to affect all of a node's files.", USAGE
            ) from None
        if order.directory and self._target.kind == "kafka":
            raise LabError("A fault cannot name a log directory of Apache Kafka.", "Leave out `directory`.", USAGE)
        if order.verb == "wipe" and order.directory and TOP not in self._folders(order):
            brokers = [broker.name for broker in self._target.spec.brokers]
            for name in (name for name in order.names if name not in brokers):
                cause = f"{name} is not a broker, so it stores nothing in {order.directory}."
                raise LabError(cause, "Leave out `directory` to wipe its metadata log.", USAGE)
        if kind.group == "process":
            for name in order.names:
                if not self._processes.controls(name):
                    cause = (
                        f"{order.verb} cannot affect the client {name}, because Fencepost does not control its process."
                    )
                    raise LabError(cause, "Run it with `sim.client(...)` or under `clients:`, or use isolate.", USAGE)
            self._check_restart_options(order)

    def _check_restart_options(self, order: ResolvedFault) -> None:
        is_upgradable = isinstance(self._target, Upgradable) and self._attached is None
        if "version" in order.settings and not is_upgradable:
            raise LabError("The brokers of this cluster cannot change their version.", "Use --on sim or local.", USAGE)
        for name in order.names:
            if "grace" in order.settings and not self._processes.takes_grace(name):
                cause = f"{name} is not a built-in client, so a step cannot set its grace period."
                raise LabError(cause, "Give the program a `grace` of its own, and stop it in another step.", USAGE)
            if "version" in order.settings and name not in self._target.node_names:
                raise LabError(
                    f"{name} is a client, and version applies to nodes.", "Restart it in another step.", USAGE
                )
            if "rejoin" in order.settings and all(name != broker.name for broker in self._target.spec.brokers):
                raise LabError(f"{name} is not a broker, so it rejoins no ISR.", "Restart it in another step.", USAGE)

    def _folders(self, order: ResolvedFault) -> tuple[str, ...]:
        """Return the folders to which a disk fault is limited, if any. Raises ValueError for an unknown directory."""
        return self._target.spec.log_dirs.folders(order.setting("directory"))

    async def require_effect(self, order: ResolvedFault) -> None:
        """Raise LabError if a fault would change none of its targets in their current state."""
        if order.verb in PRECONDITIONS:
            self._processes.require_effect(order.verb, order.names)
        elif not await self._matches_anything(order):
            cause = f"{order.verb} changes nothing at {', '.join(order.targets)}."
            raise LabError(cause, f"See `fencepost break {order.verb} --help`.", USAGE)

    async def _matches_anything(self, order: ResolvedFault) -> bool:
        if order.verb == "bit-rot":
            find = partial(damage.rot_candidates, patterns=order.setting("files") or (), folders=self._folders(order))
            return any([await with_files(self._target, name, find) for name in order.names])
        if order.verb == "expire-timer":
            return any(name in self._target.spec.controllers and self.is_responsive(name) for name in order.names)
        if order.verb == "expire-certificate":
            return any(broker.name in order.names for broker in self._target.spec.brokers)
        return not BY_VERB[order.verb].counts_hits or any(self._rules_of(self.prepare("", order)))

    def prepare(self, fault_id: str, order: ResolvedFault) -> FaultRecord:
        """Return a fault for `inject`. It fixes the known clients, so that ANY_CLIENT covers all that appear later."""
        order = replace(order, clients=(*self._clients, *order.clients))
        non_clients = (*self._target.node_names, LAB, OPERATOR)
        return FaultRecord(fault_id, order, order.targets, non_clients, self._target.now_us)

    async def break_(
        self, fault_id: str, order: ResolvedFault, lasts_us: int | None = None, rollout: Rollout | None = None
    ) -> FaultRecord:
        """Check, prepare and inject a fault that the caller heals after `lasts_us`. Raises LabError."""
        self.check(order)
        if self._attached is not None:
            self._attached.set_end(fault_id, None if lasts_us is None else time.time() + lasts_us / US_PER_SECOND)
        fault = self.prepare(fault_id, order)
        fault.rollout = rollout or fault.rollout
        return await self.inject(fault)

    async def scale(self, added: Sequence[str], retired: Sequence[str]) -> None:
        """Start and gracefully stop instances. This is no fault, so there is nothing to heal."""
        starts = (self._processes.apply("start", name) for name in added)
        await asyncio.gather(*starts, *map(self._stop_retired, retired))

    async def _stop_retired(self, name: str, settings: Mapping[str, Any] | None = None) -> None:
        await self._processes.apply("stop", name, settings=settings)
        if name in self.instances.retired:  # another step may have added it again meanwhile
            self._target.emit(LAB, ClientRetired(name))

    async def inject(self, fault: FaultRecord) -> FaultRecord:
        """Inject a fault. Raises LabError if that fails; the part that took effect can still be healed."""
        await self.store(fault)  # first, because the lab may be killed at any point
        try:
            return await self._inject(fault)
        finally:
            await self.store()

    async def adopt(self, stored: StoredFault) -> FaultRecord | None:
        """Make a killed watcher's fault active here. Returns None if it affected only that watcher's own clients."""
        fault = self.prepare(stored.fault_id, stored.order)
        fault.flips, fault.origin = stored.flips, stored.origin
        if BY_VERB[fault.verb].spares_processes:
            return await self._inject(fault)
        fault.targets = tuple(name for name in stored.targets if name in self._target.node_names)
        if not fault.targets or not BY_VERB[fault.verb].is_lasting:
            return None
        fault.reached = dict.fromkeys(fault.targets, True)
        self._faults[fault.fault_id] = fault
        return fault

    def _on_faults_released(self) -> None:
        """End the faults that another watcher has adopted. It cannot adopt those of this watcher's own clients."""
        for fault in self.active:
            names_node = any(name in self._target.node_names for name in fault.targets)
            if names_node or BY_VERB[fault.verb].spares_processes:
                if fault.task is not None:
                    fault.task.cancel()
                self._end(fault.fault_id)

    async def store(self, *new: FaultRecord) -> None:
        """Keep the list of active faults on the nodes, if they outlive the lab. Raises LabError."""
        if self._attached is not None:
            await self._attached.record_faults(encode_faults((*self.active, *new)))

    async def _inject(self, fault: FaultRecord) -> FaultRecord:
        fault_id, order = fault.fault_id, fault.order
        fault.began_us = self._target.now_us()
        if order.idle_us:
            self._target.emit(LAB, IdleTimeoutBegan(fault_id, order.idle_us))
        if BY_VERB[order.verb].counts_hits and self._counting is not None:
            fault.hits = self._counting.hits.track(fault_id)
            if order.setting("count") and order.verb != "hold":  # ending a hold would release what it holds
                self._expiries[fault_id] = asyncio.create_task(self._heal_when_spent(fault))
        if BY_VERB[order.verb].is_lasting:
            self._faults[fault_id] = fault  # before it takes effect: one that fails half-way can be healed
        self._note_running_targets()
        if BY_VERB[order.verb].group == "disk":
            self._processes.expect_disk_errors(order.names)
        if BY_VERB[order.verb].damages_disk and isinstance(self._target, ExpectsDamage):
            self._target.expect_damage()
        if order.verb in ("disk-error", "disk-full"):
            self._failed_disks |= dict.fromkeys(order.names)
        async with fault.turn:
            try:
                await self._begin(fault)
            except asyncio.CancelledError:
                self._report_effect(fault)
                raise
            self._report_effect(fault)
        if order.verb in BACK:
            self._end_undone(order.verb, fault.targets)
        self._note_running_targets()
        return fault

    def _note_running_targets(self) -> None:
        """Count the hits of the faults that need a running node. Call this whenever a process may have started."""
        looping = {name for fault in self.active if fault.task is not None for name in fault.targets}
        for fault in self.active:
            if fault.verb in NEED_RUNNING_NODE:
                for name in fault.targets:
                    is_running = self._target.is_running(name) and not self._target.is_paused(name)
                    if is_running or name in looping:
                        fault.reached[name] = True

    def _report_effect(self, fault: FaultRecord) -> None:
        if fault.verb in NEED_EFFECT and not fault.is_counting:
            self._target.emit(LAB, fault.report(final=True))

    async def _begin(self, fault: FaultRecord) -> None:
        order = fault.order
        match order.verb:
            case "crash-loop":
                fault.task = asyncio.create_task(self._crash_loop(fault))
            case "rolling-restart":
                fault.task = asyncio.create_task(self._roll(fault))
            case "bit-rot":
                for name in fault.targets:
                    await with_files(self._target, name, partial(self._rot, fault, name))
            case "damage":
                await self._break_nodes(fault)
                for name in fault.targets:
                    await with_files(self._target, name, partial(self._spoil, fault, name))
            case "expire-certificate":
                await self._expire_certificates(fault)
            case "expire-timer":
                await asyncio.gather(*(self._expire_timer(fault, name) for name in fault.targets))
            case "disconnect":
                await self._disconnect(fault)
            case verb if BY_VERB[verb].spares_processes:
                await self._apply(fault, self._rules_of(fault))
            case _:
                await self._break_nodes(fault)

    def _rot(self, fault: FaultRecord, name: str, files: damage.NodeFiles) -> None:
        patterns, count = fault.order.setting("files") or (), fault.order.setting("count") or 1
        fault.flips[name] = damage.rot(files, patterns, count, self._rng, self._folders(fault.order))
        fault.reached[name] = bool(fault.flips[name])

    def _spoil(self, fault: FaultRecord, name: str, files: damage.NodeFiles) -> None:
        patterns, way = fault.order.setting("files") or (), fault.order.setting("way")
        fault.reached[name] = damage.spoil(files, patterns, way, self._rng, self._folders(fault.order)) is not None

    async def _expire_certificates(self, fault: FaultRecord) -> None:
        assert isinstance(self._target, HasCertificates), "the catalogue lists the backends that support it"
        try:
            keystores = self._target.expired_keystores(fault.targets)
        except LabError:
            del self._faults[fault.fault_id]
            raise
        await self._apply(fault, Rules(nodes=[CertificateRule(*keystore) for keystore in keystores.items()]))

    async def _expire_timer(self, fault: FaultRecord, name: str) -> None:
        assert isinstance(self._target, HasElectionTimers), "the catalogue lists the backends that support it"
        fault.reached[name] = self.is_responsive(name) and await self._target.expire_election_timer(name)

    async def _disconnect(self, fault: FaultRecord) -> None:
        assert isinstance(self._target, Networked), "the catalogue lists the backends that support it"
        for name in fault.targets:
            await self._target.disconnect(name)

    # --- rules and their hits ----------------------------------------------------------------------

    def _builder(self, clients: Sequence[str]) -> RuleBuilder:
        ids = {name: self._processes.client_ids(name) for name in clients}
        return RuleBuilder(self._target.spec, ids)

    def _rules_of(self, fault: FaultRecord) -> Rules:
        return self._builder(fault.order.clients).build(fault.fault_id, fault.order)

    async def _apply(self, fault: FaultRecord, rules: Rules) -> None:
        before, fault.rules = fault.rules, rules
        if [*rules.links] != [*before.links]:
            await self._target.set_link_rule(fault.fault_id, rules.links)
        if [*rules.nodes] != [*before.nodes]:
            await self._target.set_node_rules(fault.fault_id, rules.nodes)

    async def refresh_hits(self) -> None:
        """Bring the hit counts up to date, and end the faults that are spent."""
        if self._counting is not None:
            await self._counting.refresh_hits()
        for fault in self.active:
            if fault.spent.is_set():
                await self.heal(fault.fault_id)

    def _on_hit(self, fault_id: str) -> None:
        fault = self._faults.get(fault_id)
        if fault is None or fault.hits is None:
            return
        if not fault.has_hit:
            fault.has_hit = True
            self._target.emit(LAB, fault.report())
        if fault_id in self._expiries and fault.hits.count >= fault.order.setting("count"):
            fault.spent.set()

    async def _heal_when_spent(self, fault: FaultRecord) -> None:
        await fault.spent.wait()
        await self.heal(fault.fault_id)

    # --- nodes -------------------------------------------------------------------------------------

    async def _break_nodes(self, fault: FaultRecord) -> None:
        """Apply a fault to each target in turn. After a failure, it keeps the targets that it has already changed."""
        if isinstance(self._target, HasRemoteFiles) and BY_VERB[fault.verb].ends_process == "abruptly":
            # In turn, the later targets would keep running while the files of the first are changed.
            changes = [self._apply_to_target(fault, fault.verb, name) for name in fault.targets]
            for outcome in await asyncio.gather(*changes, return_exceptions=True):
                if isinstance(outcome, BaseException):
                    raise outcome
            return
        broken: list[str] = []
        try:
            for name in fault.targets:
                await self._apply_to_target(fault, fault.verb, name)
                broken.append(name)
        except LabError:
            fault.targets = tuple(broken)
            if not broken:
                self._faults.pop(fault.fault_id, None)
            raise

    async def _apply_to_target(self, fault: FaultRecord, verb: str, name: str) -> None:
        """Apply a verb to one target of a fault, and record whether that changed it."""
        before = fault.reached.get(name, False)
        fault.reached[name] = True  # a change that has begun completes even if this task is cancelled
        folders, settings = self._folders(fault.order), fault.order.settings
        fault.reached[name] = await self._processes.apply(verb, name, folders=folders, settings=settings) or before

    def _end_undone(self, verb: str, names: tuple[str, ...]) -> None:
        """Remove nodes that a later step started or resumed from the faults that took them down."""
        for fault in list(self._faults.values()):
            if fault.verb in BACK[verb]:
                fault.targets = tuple(name for name in fault.targets if name not in names)
                if not fault.targets:
                    self._end(fault.fault_id)

    # --- faults with a background task --------------------------------------------------------------

    async def _crash_loop(self, fault: FaultRecord) -> None:
        while True:
            for name in fault.targets:
                await self._apply_to_target(fault, "kill", name)
            await asyncio.sleep(fault.order.seconds("down"))
            for name in fault.targets:
                await self._processes.apply("start", name, is_undo=True)
            await asyncio.sleep(fault.order.seconds("up"))

    async def _roll(self, fault: FaultRecord) -> None:
        if (strategy := fault.rollout.strategy) is None:
            await self._restart_in_turn(fault)
        else:
            for _, names in groupby(fault.targets, application_of):
                await self._replace_in_turn(fault, list(names), strategy)
            for shutdown in fault.shutdowns:
                await result_of(shutdown)  # healing cancels this task, and waits for them
        self._target.emit(LAB, fault.report(final=True))
        self._end(fault.fault_id)
        await self.store()

    async def _replace_in_turn(self, fault: FaultRecord, names: Sequence[str], strategy: Strategy) -> None:
        """Replace one application's instances as a Kubernetes Deployment does. A new one is ready after `up`.

        An instance that is shutting down counts neither as available nor against the surge, so nothing waits for it.
        """
        surge, unavailable = strategy.counts(len(names))
        for first in range(0, len(names), surge + unavailable):
            batch = names[first : first + surge + unavailable]
            fault.reached |= {name: self.instances.is_staying(name) for name in batch}  # a step may have removed some
            old = [name for name in batch if fault.reached[name]]
            new = [self.instances.replace(name) for name in old]
            fault.replaced += old
            self._retire_replaced(fault, names[: first + unavailable])
            await self.scale(new, ())
            await asyncio.sleep(fault.order.seconds("up"))
        self._retire_replaced(fault, names)

    def _retire_replaced(self, fault: FaultRecord, names: Sequence[str]) -> None:
        """Begin the shutdown of those instances among `names` that the fault has replaced and not yet stopped."""
        for name in [name for name in fault.replaced if name in names]:
            fault.replaced.remove(name)
            self.instances.retire(name)
            fault.shutdowns.append(asyncio.create_task(self._stop_retired(name, fault.order.settings)))

    async def _restart_in_turn(self, fault: FaultRecord) -> None:
        for name in fault.targets:
            await self._apply_to_target(fault, "stop", name)
            await asyncio.sleep(fault.order.seconds("down"))
            fault.rollout.configure(name)
            await self._processes.apply("start", name, is_undo=True, settings=fault.order.settings)
            if "rejoin" in fault.order.settings and not await self._has_rejoined(name, fault.order.seconds("rejoin")):
                fault.out_of_sync = name
                break
            await asyncio.sleep(fault.order.seconds("up"))

    async def _has_rejoined(self, broker: str, within_s: float) -> bool:
        from fencepost.lab.faults.rejoining import has_rejoined

        return await has_rejoined(self._target, broker, within_s, self.admin_security())

    # --- healing -----------------------------------------------------------------------------------

    async def heal(self, fault_id: str) -> None:
        """Undo one fault, unless it has ended. Raises LabError if that is not possible now.

        An error of the fault's background task is raised after healing.
        """
        if self._attached is not None:
            await self._attached.release_if_taken_over()
        fault = self._faults.get(fault_id)
        if fault is None:
            return
        async with fault.turn:
            if fault_id in self._faults:  # another task may have healed it meanwhile
                await self._undo(fault)
                if not self._is_healing_all:  # a node that starts only then has not met the other faults
                    self._note_running_targets()
                await self.store()

    async def _undo(self, fault: FaultRecord) -> None:
        if self._target.kind != "sim":
            self._target.emit(LAB, HealingBegan(fault.fault_id))
        fault.ended_us = self._target.now_us()
        failure = None if fault.task is None else await _ended(fault.task)
        await self._remove_rules(fault)
        if fault.is_counting:
            self._target.emit(LAB, fault.report(final=True))
        if isinstance(self._target, Networked) and fault.verb == "disconnect":
            for name in fault.targets:
                if not self._is_kept(name, fault, ("disconnect",)):
                    await self._target.reconnect(name)
        for name, flips in fault.flips.items():
            await with_files(self._target, name, partial(damage.restore, flips=flips))
        if fault.rollout.strategy is not None:
            self._retire_replaced(fault, fault.replaced)
            await asyncio.gather(*fault.shutdowns)
        await self._restore_processes(fault)
        self._end(fault.fault_id)
        if failure is not None:
            raise failure

    async def _remove_rules(self, fault: FaultRecord) -> None:
        if fault.rules.links:
            await self._target.clear_link_rule(fault.fault_id)
        if fault.rules.nodes:
            await self._target.clear_node_rules(fault.fault_id)
        if fault.hits is not None and self._counting is not None:
            await self._counting.refresh_hits()
            self._counting.hits.faults.pop(fault.fault_id, None)

    async def _restore_processes(self, fault: FaultRecord) -> None:
        kind = BY_VERB[fault.verb]
        if kind.takes_down or (kind.interrupts_process and kind.is_lasting):
            verb = "resume" if fault.verb == "pause" else "start"
            for name in fault.targets:
                if not self._is_kept(name, fault, ("pause",) if verb == "resume" else DOWN):
                    await self._processes.apply(verb, name, is_undo=True)
        if kind.group == "disk" and not kind.takes_down:
            await self._start_crashed(fault)

    async def _start_crashed(self, fault: FaultRecord) -> None:
        """Start the nodes that exited because of a disk error."""
        for name in fault.targets:
            if not self._target.is_running(name) and not self._is_kept(name, fault, DOWN):
                await self._processes.apply("start", name, is_undo=True)

    def _is_kept(self, name: str, healed: FaultRecord, verbs: tuple[str, ...]) -> bool:
        """Whether a fault other than `healed` keeps a node down or paused."""
        others = [fault for fault in self._faults.values() if fault is not healed and name in fault.targets]
        return any(other.verb in verbs for other in others)

    async def heal_all(self, *, is_final: bool = True) -> None:
        """Heal every fault, then start every node that is down for any reason and resume every paused one.

        The final healing of a run also lifts capacities, because a full disk or an overloaded broker could not recover.
        It restarts the brokers that have an offline log directory, because only a restart brings one back.
        """
        if is_final and self._capacity is not None:
            await self._target.clear_node_rules(_CAPACITY)
        if is_final and any(broker.disk_bytes for broker in self._target.spec.brokers):
            await self._target.clear_node_rules(TOPOLOGY)
        if is_final and self._target.spec.log_dirs.has_several:
            for fault in self.active:  # first, so that no broker starts on a broken directory
                if fault.verb.startswith("disk-") and fault.rules.nodes:
                    await self._target.clear_node_rules(fault.fault_id)
        self._is_healing_all = True
        try:
            for fault in self.active:  # any may end by itself while those before it are healed
                if fault.verb == "remove-broker":
                    self._end(fault.fault_id)
                else:
                    await self.heal(fault.fault_id)
        finally:
            self._is_healing_all = False
        for name in self._target.node_names:
            if self._processes.is_member(name):
                await self._processes.apply("resume", name)
                await self._processes.apply("start", name)
        if not is_final:
            return
        for name in await self._offline_directories.brokers():
            if self._processes.is_member(name):
                await self._processes.apply("restart", name)

    async def close(self) -> None:
        """Undo what would outlast the cluster, which is about to stop and may start again on its files."""
        if self._attached is not None:  # it does not stop
            for fault in self.active:
                await self.heal(fault.fault_id)
            await self.store()
        for expiry in self._expiries.values():
            expiry.cancel()
        for fault in list(self._faults.values()):
            if fault.task is not None:
                fault.task.cancel()
            for shutdown in fault.shutdowns:
                shutdown.cancel()
            for name, flips in fault.flips.items():
                await with_files(self._target, name, partial(damage.restore, flips=flips))

    def _end(self, fault_id: str) -> None:
        if self._faults.pop(fault_id, None) is not None:
            expiry = self._expiries.pop(fault_id, None)
            if expiry is not None and expiry is not asyncio.current_task():
                expiry.cancel()
            self._target.emit(LAB, StepEnded(fault_id, HEALED))
            self.on_end(fault_id)


async def _ended(task: asyncio.Task[None]) -> Exception | None:
    """Cancel a fault's background task, and return its exception, if any."""
    task.cancel()
    outcome = (await asyncio.gather(task, return_exceptions=True))[0]
    return outcome if isinstance(outcome, Exception) else None
