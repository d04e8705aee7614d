"""The Python interface to a run: inject faults, wait, check and heal. YAML scenarios run through it too.

A call such as `kill` is a step without a trigger, and is validated like one. Scheduled steps enter through `perform`.

    async def story(lab: Lab) -> None:
        await lab.sleep("5s")
        await lab.kill("leader(orders-0)", as_="victim")
        await lab.wait("leader(orders-0) != $victim", timeout="15s")
        async with lab.fault("slow", "followers(orders-0) -> leader(orders-0)", latency="300ms"):
            await lab.sleep("4s")
        lab.check("durable", finally_="no-lost-acks")

Selectors are resolved at the time of the call. Faults that are still active are healed when the story ends.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Coroutine, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field, replace
from random import Random
from typing import Any

import msgspec
from pydantic import ValidationError

from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.report import CheckResult
from fencepost.analysis.wording import count
from fencepost.base.config.configs import DEFINITIONS
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.fault_hits import Hits
from fencepost.base.ids import TopicPartition
from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import (
    TIMED_OUT,
    ControllerActivated,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    StepEnded,
    StepFired,
    base_step,
)
from fencepost.base.trace.faults import ClientRetired, FaultHits
from fencepost.base.trace.waits import OperationRequested, WorkloadLost
from fencepost.base.units import US_PER_SECOND
from fencepost.lab import LAB, LabError, Target
from fencepost.lab.client.router import Rejected
from fencepost.lab.faults.actions import FaultAction, bindings_of, join_selectors, resolve_action
from fencepost.lab.faults.clients import CoroutineClient
from fencepost.lab.faults.injector import HEALED, FaultInjector
from fencepost.lab.faults.instances import Rollout
from fencepost.lab.faults.parsing import check_client_ids
from fencepost.lab.faults.resolved_fault import ResolvedFault, named
from fencepost.lab.faults.verbs import FaultVerbs, scenario_keys
from fencepost.lab.operations.models import Operation, Produce
from fencepost.lab.operations.operator import Operator
from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.selectors import Bindings, NothingSelected, Pick, SetDifference, did_you_mean
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.conditions.expressions import Expression, Scope
from fencepost.scenario.language.keys.reconfiguration import ClientSettings, Reconfiguration
from fencepost.scenario.language.keys.scenario import Check
from fencepost.scenario.language.keys.steps import FullStep
from fencepost.scenario.language.planning.check_planner import plan_check
from fencepost.scenario.language.planning.plan import (
    HealAction,
    OperationAction,
    PlannedCheck,
    PlannedStep,
    ScaleAction,
)
from fencepost.scenario.language.planning.step_planner import StepPlanner
from fencepost.scenario.language.validation_errors import describe_error_detail
from fencepost.scenario.run.checks.evaluation import evaluate_now
from fencepost.scenario.run.checks.observer import Observer
from fencepost.scenario.run.checks.skipped_time import doubt_from_skips, obstacle_to_skip
from fencepost.scenario.run.checks.watches import current_values
from fencepost.scenario.run.phases.idle_steps import IdleSteps

_ROLE_CHANGES = (
    ControllerActivated.kind,
    NodeFaulted.kind,
    NodeStarted.kind,
    PartitionMetadataApplied.kind,
    StepFired.kind,
)
"""Events after which an empty selector may match; a step binds variables."""


_ERRORS_MAX = 3
"""The most errors of sends that a failed condition lists."""


@dataclass(frozen=True, slots=True)
class Broken:
    """A performed step: the ID by which it is healed, and its targets."""

    id: str
    targets: tuple[str, ...]
    _hits: Hits | None = field(default=None, repr=False, compare=False)
    error: LabError | None = field(default=None, repr=False)
    """Why the cluster rejected an operator step that is not optional."""
    verb: str = ""

    @property
    def hits(self) -> int | None:
        """How many messages, requests or disk operations the step has affected; None if its verb does not count
        them.
        """
        return None if self._hits is None else self._hits.count


class Lab(FaultVerbs[Coroutine[Any, Any, Broken]]):
    """Controls the cluster of one run. Durations are strings with a unit; selectors and conditions are as in YAML.

    `target` gives direct access to the cluster, for operations that no step provides.
    """

    def __init__(
        self,
        target: Target,
        observer: Observer,
        faults: FaultInjector,
        planner: StepPlanner,
        expect: Callable[[PlannedCheck, int], None],
        *,
        reconfigure: Callable[[str, ClientSettings], Callable[[], None]],
        bindings: dict[str, tuple[str, ...]],
        seed: int,
        duration_us: int,
    ) -> None:
        self.bindings = bindings
        self.duration_us = duration_us
        self.optional_ids: list[str] = []
        self.fired: dict[str, PlannedStep] = {}
        """The step of each firing so far, by the ID of its fault."""
        self.idle_steps = IdleSteps(faults, self.fired)
        self.target = self._target = target
        self._observer = observer
        self.trace = observer.trace
        self.faults = faults
        faults.instances.declare(planner.vocabulary.applications)
        self._planner = planner
        self._expect = expect
        self._reconfigure = reconfigure
        self._temporary_changes: dict[str, list[Callable[[], None]]] = {}  # how to undo each, by its firing's ID
        self._operator = Operator(
            target, faults, committed_topic_id=self._topic_id, obstacle_to_skip=self._obstacle_to_skip
        )
        self.interrupted_operations = 0
        """How many operator steps were still waiting for their response when they were cancelled."""
        self._rejections: dict[str, Rejected] = {}
        self._hits: dict[str, Hits] = {}
        self._clients: dict[str, CoroutineClient] = {}
        self._unattended: list[CoroutineClient] = []  # no longer awaited by any call, but may be restarted
        self._unfinished: dict[str, None] = {}  # calls of `do` that have not returned, or were cancelled
        self._seed = seed
        self._count = 0
        self._waiting: list[asyncio.Task[None]] = []
        self._began_us = target.now_us()

    # --- waiting -----------------------------------------------------------------------------------

    def now_us(self) -> int:
        """Microseconds since the faults began."""
        return self._target.now_us() - self._began_us

    async def sleep(self, duration: str) -> None:
        """Sleep for a duration on the cluster's clock."""
        await self.pass_us(parse_duration_us(duration))

    async def pass_us(self, duration_us: int) -> None:
        """Sleep for a number of microseconds on the cluster's clock."""
        await asyncio.sleep(max(0, duration_us) / US_PER_SECOND)

    async def wait(self, condition: str, timeout: str = "30s", id: str | None = None) -> bool:  # noqa: A002, ASYNC109
        """Wait until a condition is true. Return False on timeout; checks that refer to `id` are then unknown."""
        if await self.perform(self._read({"when": condition, "timeout": timeout}, id)) is None:
            return False
        self._require_measured(condition, is_true=True)
        return True

    def is_true(self, condition: str) -> bool:
        """Whether a condition is true now. Raises LabError if that depends on time that was skipped."""
        scope = self._observer.scope
        scope.now_us = self._target.now_us()
        self._learn_topics()
        is_true = self._planner.expression(condition).is_true(scope)
        self._require_measured(condition, is_true=is_true)
        return is_true

    def _require_measured(self, condition: str, *, is_true: bool) -> None:
        """Unlike a check, a Boolean cannot be inconclusive."""
        scope = self._observer.scope
        if scope.view.skips and doubt_from_skips(self._planner.expression(condition), scope, was_true=is_true):
            raise LabError(
                f"Whether {condition} depends on the time that skip-time did not simulate.",
                "Evaluate it before the skip, or use a check with `between`.",
            )

    def describe_values(self, condition: str) -> str:
        """Return the current values of a condition's terms, such as `acked(shop) was 37`, and the errors of sends."""
        scope = self._observer.scope
        scope.now_us = self._target.now_us()
        errors = Counter((send.producer.subject, send.error) for send in self._observer.ledger.clients.errors())
        failed = (
            f"{count(sends, 'send')} of {shown(name)} ended with {shown(error)}"
            for (name, error), sends in errors.most_common(_ERRORS_MAX)
        )
        return "; ".join(filter(None, (current_values(self._planner.expression(condition), scope), *failed)))

    def evaluate(
        self, condition: str, on_pass: Callable[[Expression, Scope], None] | None = None
    ) -> CheckResult | None:
        """Check a condition now. Return None if it needs the whole run."""
        scope = self._observer.scope
        scope.now_us = self._target.now_us()
        self._learn_topics()
        expression = self._planner.expression(condition, at_end=True)
        if expression.at_end_only or expression.outages:
            return None
        result = evaluate_now(condition, expression, scope)
        if on_pass is not None and result.outcome == "holds":
            on_pass(expression, scope)
        return result

    # --- injecting and healing ---------------------------------------------------------------------

    async def do(self, verb: str, argument: Any, id: str | None = None, **options: Any) -> Broken:  # noqa: A002
        """Perform a step. Options are its keys, with `_` for `-`, and `as_` and `for_`.

        `client_ids` declares more clients that selectors may name. Raises ScenarioError for an invalid step, LabError
        if the backend cannot do it, and TimeoutError if a selector matches nothing within `timeout`.
        """
        try:
            await self._introduce(verb, argument, options.pop("client_ids", ()), options)
        except ValueError as error:
            raise ScenarioError([f"{verb}: {error}"]) from None
        step = self._read({verb: argument, **scenario_keys(options)}, id)
        self._unfinished[step.id] = None
        try:
            broken = await self.perform(step)
        except Exception:
            self._unfinished.pop(step.id, None)
            raise
        self._unfinished.pop(step.id, None)
        if broken is None:
            raise TimeoutError(f"{verb} {argument}: the selector matched nothing in time")
        if step.lasts_us is not None:
            lasts_us = step.lasts_us
            self._later(lambda: self.heal(broken.id), lasts_us)
        return broken

    @asynccontextmanager
    async def fault(self, verb: str, argument: Any, id: str | None = None, **options: Any) -> AsyncIterator[Broken]:  # noqa: A002
        """Inject a fault for the duration of a block, and heal it even if the block raises."""
        broken = await self.do(verb, argument, id, **options)
        try:
            yield broken
        finally:
            await self.heal(broken.id)

    def _inject(self, verb: str, argument: Any, options: dict[str, Any]) -> Coroutine[Any, Any, Broken]:
        return self.do(verb, argument, **options)

    def hits(self, what: str) -> int:
        """Return how many messages or requests a step's faults have affected so far."""
        counts = [hits.count for fault_id, hits in self._hits.items() if what in (fault_id, base_step(fault_id))]
        return sum(counts)

    async def heal(self, what: str = "all") -> None:
        """Heal one fault by ID, or all faults. An ended fault is ignored. Raises ScenarioError for an unknown ID."""
        self._undo_changes(what)
        if what == "all":
            await self.faults.heal_all(is_final=False)
            return
        if base_step(what) not in self._planner.step_ids:
            raise ScenarioError([f"heal: there is no step {what!r}{did_you_mean(what, self._planner.step_ids)}"])
        for fault in self.faults.active:
            if fault.fault_id == what or fault.fault_id.startswith(f"{what}/"):
                await self.faults.heal(fault.fault_id)

    def _undo_changes(self, what: str) -> None:
        for fault_id in [
            change_id for change_id in self._temporary_changes if what in ("all", change_id, base_step(change_id))
        ]:
            for undo in self._temporary_changes.pop(fault_id):
                undo()
            self._target.emit(LAB, StepEnded(fault_id, HEALED))

    def active(self, what: str) -> bool:
        """Whether a fault with this step ID is active."""
        return what in map(base_step, (*self._temporary_changes, *(fault.fault_id for fault in self.faults.active)))

    def when_healed(self, call: Callable[[str], None]) -> None:
        """Set a callback that receives the ID of each fault when it ends."""
        self.faults.on_end = call

    async def close(self) -> None:
        """Cancel pending timed heals, because the run heals everything.

        Exceptions from timed heals and from restarted clients propagate.
        """
        for step in self._unfinished:
            self._target.emit(LAB, FaultHits(step, 0, final=True, reason="had not finished when the test ended"))
        for task in self._waiting:
            task.cancel()
        for outcome in await asyncio.gather(*self._waiting, return_exceptions=True):
            if isinstance(outcome, Exception):
                raise outcome
        self._operator.lift_throttles()
        self._undo_changes("all")
        for name in self._clients:
            self.faults.leave_down(name)
        for client in self._unattended:
            await client.cancel()

    def note(self, text: str) -> None:
        """Add a note to the trace."""
        self._count += 1
        self._target.emit(LAB, StepFired(f"note-{self._count}", "note", (), text, cuts=()))

    # --- clients -----------------------------------------------------------------------------------

    @property
    def bootstrap(self) -> str:
        """Kafka's `bootstrap.servers` of the cluster."""
        return self._target.bootstrap

    @property
    def state(self) -> ClusterState:
        """The cluster's state now. Do not change it."""
        return self._observer.view

    @property
    def partitions(self) -> Collection[TopicPartition]:
        """Every partition that the cluster has or had."""
        return self._observer.ledger.timeline.logs.keys()

    @property
    def locked_out(self) -> Collection[str]:
        """The users whose password a step has changed, or that lack a permission which a step revoked."""
        return self._operator.locked_out

    async def client(
        self, name: str, main: Callable[[], Coroutine[Any, Any, None]], *, controllable: bool = True
    ) -> None:
        """Run a client until it ends, and propagate its exceptions.

        On real processes, its `client_id` must be `name`. Faults can name it from now on, and each restart calls `main`
        again. The call also returns when the client is killed or stopped without `for_`.
        """
        if name in RESERVED_NAMES:
            raise ScenarioError([f"client {name}: Fencepost uses this name itself: choose another"])
        if name in self._target.node_names or (name in self._clients and self._clients[name].state != "down"):
            raise ScenarioError([f"client {name}: a node or a running client already has this name"])
        client = self._clients[name] = CoroutineClient(self._target, name, main)
        self._planner.allows_any_client_id = True
        self._declare(name)
        if controllable:
            self.faults.add_client(name, client)
        client.launch()
        await client.wait()

    def client_control(self, name: str) -> CoroutineClient:
        """Return the control of a client that `client` has started."""
        return self._clients[name]

    async def _introduce(self, verb: str, argument: Any, client_ids: Sequence[str], options: dict[str, Any]) -> None:
        """Register the clients and brokers that a call names for the first time. Raises ValueError."""
        if verb in BY_VERB and BY_VERB[verb].group != "process":  # the injector knows which clients it controls
            check_client_ids(BY_VERB[verb], client_ids, options)
        for name in client_ids:
            self._declare(name)
        if verb == "add-broker":
            await self.faults.provision_brokers(join_selectors(argument))
            self._planner.vocabulary = replace(self._planner.vocabulary, nodes=self._target.node_names)
            self._observer.view.brokers = tuple(broker.name for broker in self._target.spec.brokers)

    def _declare(self, name: str) -> None:
        words, view = self._planner.vocabulary, self._observer.view
        if name not in words.clients:
            self._planner.vocabulary = replace(words, clients=(*words.clients, name))
        self.faults.meet([name])
        if name not in view.clients:
            view.clients = (*view.clients, name)
            view.workloads[name] = view.client(name)

    # --- checking ----------------------------------------------------------------------------------

    def check(self, id: str, **statement: Any) -> None:  # noqa: A002
        """Add a check, as `expect:` does: `always=`, `never=`, `sometimes=`, `eventually=` or `finally_=`.

        An invariant is evaluated from the start of the run, and a condition from now on. Raises ScenarioError.
        """
        keys = scenario_keys(statement)
        self._learn_topics()
        try:
            planned = plan_check(Check.model_validate({"id": id, **keys}), self._planner)
        except (ValidationError, ValueError) as error:
            raise ScenarioError([f"check {id}: {_text(error)}"]) from None
        self._expect(planned, self._target.now_us())

    # --- step execution, shared by schedules and the calls above -----------------------------------

    async def perform(self, step: PlannedStep, fault_id: str = "") -> Broken | None:
        """Wait for a step's condition, resolve its targets, and act. Return None if either wait times out."""
        fault_id = fault_id or step.id
        if step.when is not None and step.when.is_sampled:
            await self._target.settle()  # the condition may depend on an earlier step's events
        is_due = step.when is None or await self._observer.until(step.when, step.timeout_us)
        if not (is_due or step.fires_on_timeout):
            self._target.emit(LAB, StepEnded(fault_id, TIMED_OUT))
            return None
        if step.action is None:
            self._fire(step, fault_id, ())
            return Broken(fault_id, ())
        targets = await self._act(step, fault_id)
        if targets is None:
            self._target.emit(LAB, StepEnded(fault_id, TIMED_OUT))
            return None
        rejected = self._rejections.pop(step.id, None)
        error = None if rejected is None or step.is_optional else rejected.as_error(step.verb)
        return Broken(fault_id, targets, self._hits.get(fault_id), error, step.verb or "")

    async def _act(self, step: PlannedStep, fault_id: str) -> tuple[str, ...] | None:
        """Perform a step's action. Return its targets, or None if a selector matched nothing in time."""
        await self._target.settle()
        rng = Random(f"{self._seed}/steps/{fault_id}")
        match step.action:
            case HealAction(healed):
                self._fire(step, fault_id, ())
                await self.heal(healed)
                return ()
            case Reconfiguration() as change:
                names = self._planner.vocabulary.instances_of(change.client)
                current = tuple(name for name in names if name not in self.faults.instances.retired)
                self._fire(step, fault_id, current, options="" if step.lasts_us is None else change.temporary_values)
                undos = [self._reconfigure(name, change) for name in names]
                if step.lasts_us is not None:
                    self._temporary_changes[fault_id] = undos
                return current
            case ScaleAction(client, instances):
                added, retired = self.faults.instances.scale(client, instances)
                self._fire(step, fault_id, (*added, *retired), options=f"to={instances}")
                await self.faults.scale(added, retired)
                return (*added, *retired)
            case OperationAction(operation):
                self._fire(step, fault_id, ())
                if not isinstance(operation, Produce):
                    self._target.emit(LAB, _requested(fault_id, operation))
                await self._operate(step.id, fault_id, operation)
                return ()
            case FaultAction() as action:
                order = await self._resolve(action, rng, step.timeout_us)
                return None if order is None else await self._break(step, fault_id, action, order)
        raise AssertionError(step.action)

    def _partition_count(self, topic: str) -> int:
        self._observer.catch_up()
        return self._observer.view.partition_count(topic)

    def _obstacle_to_skip(self) -> str:
        self._observer.catch_up()
        exited_hosts = [name for name, client in self._clients.items() if client.state == "down"]
        return obstacle_to_skip(self._observer.view, self._observer.ledger.clients, exited_hosts)

    def _topic_id(self, topic: str) -> str:
        # The trace of real nodes arrives late, and in combined mode it has only the brokers' metadata.
        if self._target.kind != "sim" or self._target.spec.combined:
            return ""
        self._observer.catch_up()
        metadata = self._observer.view.metadata(TopicPartition(topic, 0))
        return "" if metadata is None else metadata.topic_id

    async def _operate(self, step: str, fault_id: str, operation: Operation) -> None:
        """Perform an operator's step. A rejection is kept for `perform`, and is not raised."""
        if isinstance(operation, Produce):
            await self._operator.produce(step, operation, self._partition_count(operation.topic) or 1)
            return
        with self._reporting_outcome(step, fault_id):
            await self._operator.perform(step, operation, self._partition_count)

    @contextmanager
    def _reporting_outcome(self, step: str, fault_id: str) -> Iterator[None]:
        """Record that the cluster rejected an operator's requests, or that the run ended first."""
        try:
            yield
        except Rejected as rejected:  # the trace has it, and the verdict accounts for it
            self._rejections[step] = rejected
        except asyncio.CancelledError:
            self.interrupted_operations += 1
            if fault_id == step:  # a repeated step needs to succeed only once
                reason = "was interrupted before the cluster had confirmed it"
                self._target.emit(LAB, FaultHits(step, 0, final=True, reason=reason))
            raise

    async def _resolve(self, action: FaultAction, rng: Random, timeout_us: int) -> ResolvedFault | None:
        """Resolve a fault's selectors, waiting while one of them matches nothing. Returns None on timeout."""
        resolved: list[ResolvedFault] = []
        # A fault on the network also covers the instances that are added while it lasts.
        retired = self.faults.instances.retired if BY_VERB[action.verb].group == "process" else ()

        def matches() -> bool:
            with suppress(NothingSelected):
                view, everyone, instances = self._observer.view, self.faults.everyone, self._current_instances(action)
                resolved.append(
                    resolve_action(action, view, everyone, rng, self.bindings, instances=instances, retired=retired)
                )
            return bool(resolved)

        return resolved[0] if await self._observer.until_true(matches, _ROLE_CHANGES, timeout_us) else None

    def _current_instances(self, action: FaultAction) -> Bindings:
        """Return the clients that the name of each application selects now.

        A program is one target, whose instances get a signal together, unless the fault has to tell them apart.
        """
        instances, applications = self.faults.instances, self._planner.vocabulary.applications
        has_pick = any(isinstance(selector, Pick | SetDifference) for selector in action.selectors())
        needs_instances = has_pick or action.verb == "rolling-restart"
        return {
            name: instances.current(name)
            for name, application in applications.items()
            if not application.is_program or (needs_instances and len(application.names) > 1)
        }

    def _rollout(self, step: PlannedStep) -> Rollout:
        """Return how a step restarts clients. The instances that are added from now on have its settings too."""

        def configure(name: str) -> None:
            if name in step.restart_settings:
                self._reconfigure(name, step.restart_settings[name])

        for name in filter(self.faults.instances.retired.__contains__, step.restart_settings):
            configure(name)
        return Rollout(step.strategy, configure)

    async def _break(
        self, step: PlannedStep, fault_id: str, action: FaultAction, order: ResolvedFault
    ) -> tuple[str, ...]:
        """Bind a fault's targets to the step's `as` name, trace the step, inject the fault, and return its targets."""
        self.faults.check(order)
        sides = dict(zip(action.sides, map(named, order.sides), strict=True))
        targets = order.targets if sides else named(order.names)
        if step.remember is not None:
            self._observer.catch_up()  # earlier events must not see the new name
            self.bindings.update(bindings_of(step.remember, action, order))
        labelled = tuple(f"{side}:{name}" for side, members in sides.items() for name in members)
        fired = msgspec.structs.replace(
            self.faults.prepare(fault_id, order).order.fired(fault_id),
            targets=labelled or (*targets, *named(order.towards)),
            note=step.note,
            files=tuple(order.setting("files") or ()),
            options=_options_text(order),
        )
        self.fired[fault_id] = step
        self._target.emit(LAB, fired)
        lost = [name for name in targets if step.loses_clients and name not in self._target.node_names]
        for name in lost:
            self._target.emit(name, WorkloadLost())
        if order.setting("drain"):
            with self._reporting_outcome(step.id, fault_id):
                async with self._operator.decommissioning(fault_id, order.names):
                    await self.faults.break_(fault_id, order)
            return targets
        fault = await self.faults.break_(fault_id, order, step.lasts_us, self._rollout(step))
        for name in filter(self._planner.reads_alone, lost):  # healing must not start it, with records to catch up on
            self.faults.instances.retire(name)
            self._target.emit(LAB, ClientRetired(name))
        self.idle_steps.record(step, fault)
        if fault.hits is not None:
            self._hits[fault_id] = fault.hits
        if kind_of(order.verb).takes_down and step.lasts_us is None:
            # No restart is scheduled, so the calls of `client` that await these clients must return.
            for client in [self._clients[name] for name in targets if name in self._clients]:
                client.release_waiters()
                self._unattended.append(client)
        return targets

    def _fire(self, step: PlannedStep, fault_id: str, targets: tuple[str, ...], *, options: str = "") -> None:
        """Trace a step that is no fault."""
        self.fired[fault_id] = step
        action = step.verb or ("when" if step.when else "note")
        if step.when and not step.verb and not step.note:
            options = step.when.text
        self._target.emit(LAB, StepFired(fault_id, action, targets, step.note, options=options, cuts=()))

    # --- helpers -----------------------------------------------------------------------------------

    def _learn_topics(self) -> None:
        """Accept the names of partitions that the program's own clients have created."""
        topics = dict(self._planner.vocabulary.topics)
        for topic, index in self._observer.view.partitions:
            topics[topic] = max(topics.get(topic, 0), index + 1)
        self._planner.vocabulary = replace(self._planner.vocabulary, topics=topics)

    def _read(self, keys: dict[str, Any], id: str | None) -> PlannedStep:  # noqa: A002
        """Validate a call's keys as a scenario's step, and register its ID. Raises ScenarioError."""
        self._count += 1
        self._learn_topics()
        name = id or f"step-{self._count}"
        try:
            trigger = {} if "when" in keys else {"at": "0s"}
            planned = self._planner.step(FullStep.model_validate({"id": name, **trigger, **keys}))
        except (ValidationError, ValueError) as error:
            raise ScenarioError([f"{name}: {_text(error)}"]) from None
        if name not in self._planner.step_ids:
            self._planner.step_ids.append(name)  # checks may name it from now on
        if planned.is_optional:
            self.optional_ids.append(name)
        return planned

    def _later(self, call: Callable[[], Awaitable[None]], after_us: int) -> None:
        async def wait() -> None:
            await self.pass_us(after_us)
            await call()

        self._waiting.append(asyncio.create_task(wait()))


def _text(error: Exception) -> str:
    if isinstance(error, ValidationError):
        return "; ".join(describe_error_detail(problem) for problem in error.errors())
    return str(error)


def _options_text(order: ResolvedFault) -> str:
    formats: dict[str, Callable[[Any], str]] = {
        "apis": ",".join,
        "topics": ",".join,
        "partitions": ",".join,
        "latency": lambda time_us: f"{time_us / 1000:.10g}ms",
        "rate": lambda fraction: f"{fraction * 100:g}%",
        "bandwidth": lambda per_second: f"{per_second / 1000:.10g}KB/s",
    }
    formats |= {"request-time": formats["latency"], "handler-rate": formats["bandwidth"]}
    return " ".join(f"{name}={text(value)}" for name, text in formats.items() if (value := order.setting(name)))


def _requested(step: str, operation: Operation) -> OperationRequested:
    """Describe an operator step. A permission or a quota is about its user or client, not about its topic."""
    given = operation.model_dump(by_alias=True, exclude_unset=True, exclude_none=True)
    configs = given.pop("set", {})
    owners = [given[key] for key in ("user", "client") if key in given]
    subjects = owners or [
        str(subject) for value in given.values() for subject in (value if isinstance(value, list) else [value])
    ]
    for name, value in configs.items():
        is_public = "broker" not in given or (name in DEFINITIONS and not DEFINITIONS[name].is_sensitive)
        given[name] = value if is_public else "(hidden)"
    arguments = (
        f"{key}={','.join(map(str, value)) if isinstance(value, list) else value}" for key, value in given.items()
    )
    return OperationRequested(step, " ".join(arguments), tuple(subjects))
