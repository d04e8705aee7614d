"""Faults and operator steps on a running cluster, requested from the command line, Python or HTTP.

Targets are remembered by name, so healing affects the same nodes even if their roles have changed.
"""

from __future__ import annotations

import asyncio
import logging
import os
import random
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any

import msgspec

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.features import BROKER_VERSIONS, DEFAULT_VERSION
from fencepost.base.kafka_releases import release_order
from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.base.trace.events import StepEnded, StepFired
from fencepost.lab.client.security import ClientSecurity
from fencepost.lab.errors import USAGE, LabError, sentence
from fencepost.lab.faults.actions import FaultAction, bindings_of, check_action, parse_action, resolve_action
from fencepost.lab.faults.clients import ClientControl
from fencepost.lab.faults.fault import FaultRecord
from fencepost.lab.faults.injector import HEALED, FaultInjector
from fencepost.lab.faults.resolved_fault import ResolvedFault
from fencepost.lab.faults.stored_faults import decode_faults
from fencepost.lab.security.credentials import ADMIN
from fencepost.lab.selectors import ROLES, Name, NothingSelected, did_you_mean, parts_of
from fencepost.lab.supervisor.zookeeper_differences import can_lose_quorum, quorum_loss
from fencepost.lab.targets.interface import LAB, Attached
from fencepost.lab.targets.local.node_status import Observation
from fencepost.lab.targets.local.target import LocalTarget
from fencepost.rpc.inspect_pb2 import Activity, DescribeReply

if TYPE_CHECKING:
    from fencepost.lab.operations.operator import Operator

_POLL_S = 0.05
_PRODUCE_S = 60.0
_HEAL_RETRY_S = 1.0

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class BreakRequest:
    """A requested step. `selectors` are its targets, the sides of a partition, or the two ends of a link.

    `settings` are its parsed options, and `clients` the Kafka client IDs that selectors may name. `written` has the
    verb's argument and the options as the user gave them. `sides` names the sides of a partition, and `variable` is
    bound to the targets.
    """

    verb: str
    selectors: tuple[str, ...]
    settings: Mapping[str, Any] = field(default_factory=dict)
    clients: tuple[str, ...] = ()
    for_ms: float = 0.0
    written: Mapping[str, Any] = field(default_factory=dict)
    sides: tuple[str, ...] = ()
    variable: str = ""


@dataclass(slots=True)
class ManualFault:
    """A step that was performed. Times are milliseconds since 1970."""

    request: BreakRequest
    since_ms: int
    fault: FaultRecord
    ended_ms: int | None = None
    warnings: tuple[str, ...] = ()
    """The stops that did not end gracefully, the nodes that the step did not reach, and its ignored configs."""

    @property
    def fault_id(self) -> str:
        """The ID by which the fault is healed."""
        return self.fault.fault_id

    @property
    def until_ms(self) -> int | None:
        """The time at which the fault heals automatically, if it has a duration."""
        return round(self.since_ms + self.request.for_ms) if self.request.for_ms else None

    @property
    def targets(self) -> tuple[str, ...]:
        """The nodes and clients that the fault affects."""
        return self.fault.targets

    @property
    def hits(self) -> int | None:
        """How many messages or requests the fault has affected; None unless it is a link or request fault."""
        return None if self.fault.hits is None else self.fault.hits.count

    @property
    def clients_seen(self) -> tuple[str, ...]:
        """The client IDs that were connected while the fault was active."""
        return self.fault.report().clients_seen

    @property
    def fired(self) -> StepFired:
        """The step's `StepFired` event."""
        return msgspec.structs.replace(self.fault.order.fired(self.fault_id), targets=self.targets)

    @property
    def step(self) -> dict[str, Any]:
        """The action and options in the form of a scenario step, with the targets resolved."""
        order, takes = self.fault.order, BY_VERB[self.request.verb].takes
        if takes == "operation":
            return dict(self.request.written)
        others = "rest" if ANY_CLIENT in order.rest else "clients"
        groups = [",".join(others if name == ANY_CLIENT else name for name in group) for group in order.groups]
        return {**self.request.written, order.verb: groups if takes == "sides" else " -> ".join(groups)}


class ManualFaults:
    """Injects and heals the faults of one running cluster."""

    def __init__(self, target: LocalTarget) -> None:
        self.bindings: dict[str, tuple[str, ...]] = {}
        """The cluster's `$variables`, for the selectors and conditions of every client."""
        self.before_step: Callable[[], Awaitable[None]] | None = None
        self._target = target
        self._rng = random.Random(os.urandom(8))
        self._table = FaultInjector(target, (), self._rng, restarts_crashed=True)
        self._table.on_end = self._ended
        self._table.admin_security = self._admin_security
        self._clients: dict[str, ClientControl] = {}
        self._performed: dict[str, ManualFault] = {}
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._healing: dict[asyncio.Task[None], None] = {}
        self._count = 0

    @property
    def active(self) -> list[ManualFault]:
        """The active faults, oldest first."""
        return [self._performed[fault.fault_id] for fault in self._table.active]

    @property
    def history(self) -> list[ManualFault]:
        """Every step since the cluster started, oldest first."""
        return list(self._performed.values())

    def add_client(self, name: str, control: ClientControl) -> None:
        """Let faults select a client that the supervisor runs. Process faults that it already has end."""
        self.remove_client(name)
        self._clients[name] = control
        self._table.add_client(name, control)

    def remove_client(self, name: str) -> None:
        """Undo `add_client`. The client's process faults end without starting or resuming it."""
        if self._clients.pop(name, None) is not None:
            self._table.remove_client(name)

    def client_state(self, name: str) -> str:
        """Return `running`, `paused`, `killed` or `stopped` for a client of `add_client`."""
        state = self._clients[name].state
        if state != "down":
            return state
        kinds = [BY_VERB[fault.request.verb] for fault in self.active if name in fault.targets]
        return "killed" if any(kind.ends_process == "abruptly" for kind in kinds) else "stopped"

    def is_member(self, name: str) -> bool:
        """Whether a node has joined the cluster and has not been removed."""
        return self._table.is_member(name)

    async def refresh(self) -> None:
        """Bring the hit counts up to date, and end the faults that are spent."""
        await self._table.refresh_hits()

    async def take_over(self) -> None:
        """Adopt the faults that a killed watcher has left on an attached cluster."""
        if isinstance(self._target, Attached) and await self._target.take_over_faults(self._adopt):
            await self._table.store()

    async def _adopt(self, faults: str) -> None:
        for stored in decode_faults(faults):
            for_ms = stored.origin.get("request", {}).get("for_ms")
            self._set_end(stored.fault_id, stored.origin["since_ms"] + for_ms if for_ms else None)
            fault = await self._table.adopt(stored)
            if fault is None:
                continue
            of_scenario = {"verb": fault.verb, "selectors": [",".join(fault.targets)]}
            request = msgspec.convert(stored.origin.get("request", of_scenario), BreakRequest)
            manual = ManualFault(request, stored.origin.get("since_ms", _now_ms()), fault)
            self._performed[fault.fault_id] = manual
            self._target.emit(LAB, manual.fired)
            if manual.until_ms is not None:
                self._heal_after(fault.fault_id, max(0, manual.until_ms - _now_ms()) / 1000)

    def _set_end(self, fault_id: str, until_ms: int | None) -> None:
        if isinstance(self._target, Attached):
            self._target.set_end(fault_id, None if until_ms is None else until_ms / 1000)

    def _unreached(self, order: ResolvedFault) -> list[str]:
        """Return a warning for each node that has not received a fault's rules."""
        if not BY_VERB[order.verb].spares_processes or order.verb == "disconnect":
            return []
        is_of_links = BY_VERB[order.verb].group == "network"  # every node gets those rules
        return [
            f"{name} is unreachable, so it applies {order.verb} only once it can be reached again."
            for name in self._target.node_names
            if (is_of_links or name in order.targets) and self._target.is_unreachable(name)
        ]

    async def break_(self, request: BreakRequest) -> ManualFault:
        """Perform a step. Raises LabError if it is invalid, selects nothing, or fails."""
        if self.before_step is not None:
            await self.before_step()
        if BY_VERB[request.verb].takes == "operation":
            self._table.check_backend(ResolvedFault(request.verb))
            return await self._operate(request)
        if request.verb == "add-broker":
            await self._table.provision_brokers(request.selectors[0])
        action, order, cluster = await self._resolve(request)
        self._table.check(order)
        await self._table.require_effect(order)
        if request.verb == "remove-broker" and self._target.is_ours:
            self._require_survivors(order.names, cluster)
        with self._recorded(request, order) as manual:
            earlier_stops = len(self._target.failed_stops)
            self._set_end(manual.fault_id, manual.until_ms)
            await (self._drain_and_remove(manual.fault) if order.setting("drain") else self._inject(manual.fault))
            manual.warnings = (*self._target.failed_stops[earlier_stops:], *self._unreached(order))
            manual.warnings += self._older_controllers() if request.written.get("version") else ()
            if can_lose_quorum(order):
                manual.warnings += (*quorum_loss(cluster, [order, *(fault.order for fault in self._table.active)]),)
            if request.verb == "expire-timer" and manual.fault.has_missed:  # only the node knows whether it leads
                cause = f"{request.verb} {manual.fault.report().reason}."
                raise LabError(cause, "`fencepost top --controllers [--name NAME]` shows the roles.", USAGE)
        if request.variable:
            self.bindings.update(bindings_of(request.variable, action, order))
        if request.verb == "add-broker":
            await self._until_registered(order.names)
        if request.for_ms and manual.fault in self._table.active:
            self._heal_after(manual.fault_id, request.for_ms / 1000)
        return manual

    async def _inject(self, fault: FaultRecord) -> None:
        try:
            await self._table.inject(fault)
        finally:
            self._target.record_removed(self._table.removed_brokers)

    async def _drain_and_remove(self, fault: FaultRecord) -> None:
        from fencepost.lab.client.router import Rejected

        try:
            async with self.operator.decommissioning(fault.fault_id, fault.targets):
                await self._inject(fault)
        except Rejected as rejected:
            raise rejected.as_error(fault.verb) from None

    def _require_survivors(self, leaving: Collection[str], cluster: Observation) -> None:
        """Raise LabError (usage) if the cluster could never start again without these nodes."""
        if strangers := [name for name in leaving if name not in cluster.brokers]:
            raise LabError(f"{strangers[0]} is not a broker.", "Use remove-controller, or stop.", USAGE)
        remaining = {name for name in self._target.node_names if self.is_member(name) and name not in leaving}
        removal = f"Removing {', '.join(leaving)} would leave the cluster"
        if remaining.isdisjoint(cluster.brokers):
            raise LabError(f"{removal} without a broker.", "Add another broker first, or use stop.", USAGE)
        voters = cluster.voters()
        has_quorum = 2 * len(remaining.intersection(voters)) > len(voters)
        if not has_quorum and any(name in voters for name in leaving):
            cause = f"{removal} without a majority of its controllers ({', '.join(voters)})."
            raise LabError(cause, "Use stop, after which the node returns with the next start.", USAGE)

    async def _until_registered(self, brokers: tuple[str, ...]) -> None:
        """Wait for new brokers, because the next step usually assigns replicas to them."""
        deadline_s = time.monotonic() + self._target.start_s
        while time.monotonic() < deadline_s:
            replies = (await self._target.observe()).replies
            if all(name in replies and not replies[name].fenced for name in brokers):
                return
            await asyncio.sleep(_POLL_S)
        raise LabError(
            f"{', '.join(brokers)} has not joined the cluster.",
            "See `fencepost ps [--name NAME]` and `fencepost logs [--name NAME]`.",
        )

    @contextmanager
    def _recorded(self, request: BreakRequest, order: ResolvedFault) -> Iterator[ManualFault]:
        """Record a step before it is performed, because a slow one can be listed and healed meanwhile."""
        self._count += 1
        while f"f{self._count}" in self._performed:  # an adopted fault keeps its ID
            self._count += 1
        manual = ManualFault(request, _now_ms(), self._table.prepare(f"f{self._count}", order))
        manual.fault.origin = {"request": asdict(request), "since_ms": manual.since_ms}
        self._performed[manual.fault_id] = manual
        self._target.emit(LAB, manual.fired)
        try:
            yield manual
        except LabError:
            if manual.fault not in self._table.active:
                del self._performed[manual.fault_id]
                if BY_VERB[request.verb].is_lasting:
                    self._target.emit(LAB, StepEnded(manual.fault_id, HEALED))
            raise

    @cached_property
    def operator(self) -> Operator:
        """The cluster's administrator. What it does outside `break_` is not listed as a step."""
        from fencepost.lab.operations.operator import Operator  # pydantic would slow down every start

        return Operator(self._target, self._table, self._admin_security())

    def _admin_security(self) -> ClientSecurity:
        from fencepost.lab.targets.admin_client import with_routes

        properties = self._target.access.client_properties(ADMIN).get("librdkafka", {})
        return with_routes(self._target, ClientSecurity.from_properties(properties))

    async def _operate(self, request: BreakRequest) -> ManualFault:
        from fencepost.lab.client.router import Rejected
        from fencepost.lab.operations import models, validation

        verb, cluster = request.verb, await self._target.observe()
        if not cluster.replies:
            raise LabError(
                f"{verb} failed: no node responds.", "`fencepost faults [--name NAME]` lists the active faults."
            )
        try:
            operation = validation.parse_operation(verb, request.written[verb])
            spec, users = self._target.spec, self._target.access.users or None
            validation.check_operation(operation, cluster.brokers, cluster.topics(), users, spec.config_release)
            dynamic = spec.controllers if spec.initial_voters else ()
            validation.check_voter_change(operation, dynamic, "create the cluster with --voters")
        except ValueError as error:
            raise LabError(sentence(f"{verb}: {error}"), f"Example: {BY_VERB[verb].example}", USAGE) from None
        with self._recorded(request, ResolvedFault(verb)) as manual:
            if isinstance(operation, models.Produce):
                await _all_acknowledged(
                    self.operator.produce(manual.fault_id, operation, cluster.partition_count(operation.topic))
                )
                return manual
            try:
                await self.operator.perform(manual.fault_id, operation, cluster.partition_count)
            except Rejected as rejected:
                raise rejected.as_error(verb) from None
            manual.warnings = tuple(f"{text}." for text in validation.ignored_in(operation, self.newest_release))
            await self.wait_until_in_effect(verb)
            return manual

    async def wait_until_in_effect(self, verb: str) -> None:
        """Wait until the brokers have applied an operator step."""
        from fencepost.lab.operations.propagation import wait_until_in_effect

        await wait_until_in_effect(verb, self._target.spec, self._table, self._describe_nodes)

    @property
    def newest_release(self) -> str:
        """The newest Kafka release as which a node has been started."""
        spec = self._target.spec
        versions = [spec.config_release, *(broker.version for broker in spec.brokers)]
        versions += [str(fault.request.written.get("version") or "") for fault in self.history]
        return max(filter(None, versions), key=release_order)

    def _older_controllers(self) -> tuple[str, ...]:
        """Return a warning if only Fencepost could finalize the upgrade, because it does not check the controllers."""
        spec, version_of = self._target.spec, self._target.version_of
        ranks = {name: BROKER_VERSIONS.index(version_of(name) or DEFAULT_VERSION) for name in spec.node_names}
        oldest_broker = min(ranks[broker.name] for broker in spec.brokers)
        older = ", ".join(name for name in spec.controllers if ranks[name] < oldest_broker)
        warning = f"Upgrade {older} too. Unlike Fencepost, Kafka cannot finalize an upgrade with older controllers."
        return (warning,) if older else ()

    async def _describe_nodes(self) -> Mapping[str, DescribeReply]:
        return (await self._target.observe()).replies

    async def heal(self, what: str) -> list[ManualFault]:
        """Undo one fault by its ID, the faults of a node or client, or `all`.

        Raises LabError when there is no such fault, or one cannot be healed now. The others are still healed.
        """
        healed = self._faults_called(what)
        problems: list[LabError] = []
        for fault in healed:
            try:
                await self._table.heal(fault.fault_id)
            except LabError as problem:
                problems.append(problem)
        if problems:
            raise problems[0]
        return healed

    def _faults_called(self, what: str) -> list[ManualFault]:
        if what == "all":
            return self.active
        if (fault := self._performed.get(what)) is not None:
            # The caller cannot know whether a fault has just ended by itself.
            if fault in self.active or fault.fault.spent.is_set():
                return [fault]
        elif own := [fault for fault in self.active if what in fault.targets and what not in fault.fault.order.rest]:
            return own
        is_target = what in self._target.node_names or what in self._clients
        cause = f"No active fault names {what}." if is_target else f"No fault is called {what}."
        active_ids = ", ".join(fault.fault_id for fault in self.active) or "none"
        raise LabError(cause, f"Active faults: {active_ids}. `fencepost faults [--name NAME]` lists them.", USAGE)

    async def close(self) -> None:
        """Undo what would outlast the cluster, which is about to stop."""
        await self._table.close()

    def node_state(self, name: str) -> str:
        """Return `running`, `paused`, `unreachable`, `killed`, `stopped`, `removed` or `crashed`."""
        if name in self._target.paused:
            return "paused"
        if self._target.is_unreachable(name) or self._target.is_silent(name):
            return "unreachable"
        if self._target.is_running(name):
            return "running"
        if name in self._table.removed_brokers:
            return "removed"
        if name in self._target.crashes:
            return "crashed"
        last_exit = self._target.last_exits.get(name)
        return "stopped" if last_exit is None or last_exit.state == "stopped" else "killed"

    async def _resolve(self, request: BreakRequest) -> tuple[FaultAction, ResolvedFault, Observation]:
        nodes = self._target.node_names
        groups = dict(zip(request.sides or map(str, range(len(request.selectors))), request.selectors, strict=True))
        try:
            action = parse_action(request.verb, groups, request.settings)
            require_bound(action.variables, self.bindings)
            bound_clients = (
                target for name in action.variables for target in self.bindings[name] if target not in nodes
            )
            clients = tuple(dict.fromkeys((*request.clients, *self._clients, *bound_clients)))
            clients += await self._connected_among(action, (*nodes, *clients))
            cluster = await self._target.observe(clients)
            check_action(action, nodes, clients, cluster.topics(), list(cluster.racks.values()))
            return action, resolve_action(action, cluster, (*nodes, *clients), self._rng, self.bindings), cluster
        except ValueError as error:
            remedy = f"See `fencepost break {request.verb} --help`."
            if BY_VERB[request.verb].group == "network":
                remedy += (
                    " To name a client that is not connected, declare its ID with --client (client_ids in Python)."
                )
            raise LabError(sentence(str(error)), remedy, USAGE) from None
        except NothingSelected as error:
            raise LabError(
                f"{error}.",
                "`fencepost topic describe [--name NAME]` and `fencepost ps [--name NAME]` show the current roles.",
            ) from None

    async def _connected_among(self, action: FaultAction, known_names: Collection[str]) -> tuple[str, ...]:
        """Return the other names in a fault's selectors that are the IDs of connected clients."""
        names = [part.text for selector in action.selectors() for part in parts_of(selector) if isinstance(part, Name)]
        unknown = [name for name in dict.fromkeys(names) if name not in (*known_names, *ROLES, *RESERVED_NAMES)]
        if not unknown or not BY_VERB[action.verb].takes_clients:
            return ()
        activities = map(Activity.FromString, (await self._target.activity()).values())
        connected = {connection.client for activity in activities for connection in activity.connections}
        return tuple(name for name in unknown if name in connected)

    def _ended(self, fault_id: str) -> None:
        self._performed[fault_id].ended_ms = _now_ms()
        timer = self._timers.pop(fault_id, None)
        if timer is not None:
            timer.cancel()

    def _heal_after(self, fault_id: str, delay_s: float) -> None:
        def start() -> None:
            task = asyncio.create_task(self._heal_or_retry(fault_id))
            self._healing[task] = None  # the loop itself holds tasks weakly
            task.add_done_callback(self._healing.pop)

        self._timers[fault_id] = asyncio.get_running_loop().call_later(delay_s, start)

    async def _heal_or_retry(self, fault_id: str) -> None:
        try:
            await self._table.heal(fault_id)
        except (LabError, OSError) as error:
            log.error("Healing %s failed: %s", fault_id, error)
            if self._performed[fault_id].fault in self._table.active:
                self._heal_after(fault_id, _HEAL_RETRY_S)


def require_bound(variables: Iterable[str], bound: Collection[str]) -> None:
    """Raise LabError (usage) for a variable that no fault has bound."""
    for name in variables:
        if name not in bound:
            remedy = "Name a fault's targets with `as` (`as_=` in Python, `--as` in a command). A kill binds $victim."
            raise LabError(sentence(f"${name} is not defined{did_you_mean(name, bound)}"), remedy, USAGE)


def _now_ms() -> int:
    return time.time_ns() // 1_000_000


async def _all_acknowledged(producing: Awaitable[list[str]]) -> None:
    remedy = "Some records may have been written. `fencepost faults [--name NAME]` lists the active faults."
    try:
        errors = await asyncio.wait_for(producing, _PRODUCE_S)
    except TimeoutError:
        raise LabError(f"produce did not finish within {_PRODUCE_S:g} s.", remedy) from None
    if errors:
        raise LabError(f"produce: {len(errors)} of the records got no acknowledgement ({errors[0]}).", remedy)
