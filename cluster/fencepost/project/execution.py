"""Carries out planned changes with the operator steps. Each one can be repeated after an interruption."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, TypeVar

from fencepost.base.config.configs import Configs
from fencepost.base.ids import TopicPartition
from fencepost.lab.client.existing_topic import is_as_requested
from fencepost.lab.client.router import Rejected
from fencepost.lab.errors import LabError
from fencepost.lab.spec import ClusterSpec, TopicSpec
from fencepost.lab.supervisor.manual_faults import BreakRequest
from fencepost.lab.supervisor.server import Supervisor
from fencepost.lab.targets.active_controller import ClusterStateError
from fencepost.lab.targets.local.node_status import Observation
from fencepost.project.plan import Plan
from fencepost.project.progress import BROKERS, Outcome, Progress, Step
from fencepost.project.topics import Replicas, TopicChange, TopicPlanner
from fencepost.project.usage import abort_transaction, delete_group
from fencepost.protocol.wire import ApiKey
from fencepost.server.metadata import BROKER_RESOURCE, TOPIC_RESOURCE, MetadataImage

if TYPE_CHECKING:
    from fencepost.project.fills import Fill

_Result = TypeVar("_Result")

_STEPS_AT_ONCE = 16
_WAIT_S = 120.0
_UNFENCE_TIMEOUT_S = 15.0
_POLL_S = 0.03
_REPEAT = (
    "See `fencepost ps [--name NAME]` and `fencepost faults [--name NAME]`, and then repeat the command. "
    "It continues where it stopped."
)


@contextmanager
def _explained(what: str) -> Iterator[None]:
    try:
        yield
    except Rejected as rejected:
        raise rejected.as_error(what) from None


class Execution:
    """All methods record in `progress` how far they get, and raise LabError."""

    def __init__(self, supervisor: Supervisor, plan: Plan, progress: Progress) -> None:
        self._supervisor = supervisor
        self._target = supervisor.target
        self._faults = supervisor.faults
        self._plan = plan
        self._progress = progress

    async def validate(self) -> None:
        """Have a broker validate the configs. This also shows that it accepts the administrator's requests."""
        defaults = self._plan.configs.changes
        try:
            with _explained("Changing the brokers' configs"):
                await self._alter(BROKER_RESOURCE, "", defaults, validate_only=True)
            # The broker would check a topic against the old defaults. The plan has checked it against the new ones.
            for change in () if defaults else self._plan.topics:
                with _explained(f"Changing the configs of {change.topic.name}"):
                    await self._alter(TOPIC_RESOURCE, change.topic.name, change.validated_configs, validate_only=True)
        except LabError as error:
            raise LabError(error.cause, f"{error.remedy}\nNothing was changed.", error.exit_code) from error

    async def remove_clients(self) -> None:
        """Abort a reset's transactions, which could still commit offsets, and then delete its groups."""
        reset = self._plan.reset
        if not reset.transactions and not reset.groups:
            return
        configs = Configs.of(self._target.spec.properties, self._target.spec.profile)
        with self._faults.operator.router() as router:
            for name in reset.transactions:
                with self._applying(Step.ABORT_TRANSACTION, name, f"Aborting the transaction of {name}"):
                    await abort_transaction(router, name, configs)
            for name in reset.groups:
                with self._applying(Step.DELETE_GROUP, name, f"Deleting the group {name}"):
                    await delete_group(router, name)

    async def delete_topics(self) -> None:
        """Delete a reset's topics."""
        if names := list(self._plan.reset.topics):
            deletion = self._target.delete_topics(names)
            await self._in_one_call(Step.DELETE_TOPIC, names, deletion, lambda image, name: name not in image.topics)

    async def add_brokers(self, wanted: ClusterSpec) -> None:
        """Start the new brokers, with their stated racks."""
        if self._plan.brokers:
            self._target.spec = replace(self._target.spec, rack_cycle=wanted.rack_cycle)
            with self._applying(Step.ADD_BROKERS, BROKERS, "Adding brokers"):
                await self._faults.break_(BreakRequest("add-broker", (",".join(self._plan.brokers),)))

    async def change_broker_configs(self) -> None:
        """Set the dynamic configs of all brokers."""
        for change in self._plan.topics:
            name = change.topic.name
            with self._applying(Step.INTERIM_CONFIGS, name, f"Changing the configs of {name}"):
                await self._alter(TOPIC_RESOURCE, name, change.interim_configs)
        for name, configs in self._plan.configs.removals.items():
            with self._applying(Step.BROKER_CONFIGS, name, f"Changing the configs of {name}"):
                await self._alter(BROKER_RESOURCE, str(self._target.node_ids[name]), dict.fromkeys(configs), via=name)
        with self._applying(Step.BROKER_CONFIGS, BROKERS, "Changing the brokers' configs"):
            await self._alter(BROKER_RESOURCE, "", self._plan.configs.changes)

    async def register_schemas(self) -> dict[str, int]:
        """Register the new schemas, and return the ID of every stated one by subject."""
        ids = {}
        for plan in (plan for plans in self._plan.schemas.values() for plan in plans):
            subject = plan.schema.subject
            with self._applying(Step.REGISTER_SCHEMA, subject, f"Registering {subject}"):
                ids[subject] = await asyncio.to_thread(plan.registered_id, self._supervisor.schema_registry)
        return ids

    async def change_topics(self) -> None:
        """Create and change the topics. Return when the brokers have applied that and every other change."""
        adopted = await self._create_topics()
        self._progress.record(Step.CREATE_TOPIC, [change.topic.name for change in adopted], Outcome.UNKNOWN)
        topics = [*self._plan.topics, *adopted]
        # New partitions get as many replicas as the first one has, so the existing ones move first.
        moved = [change.topic.name for change in topics if change.moves]
        self._progress.record(Step.REASSIGN, moved, Outcome.UNKNOWN)
        await self._reassign({partition: to for change in topics for partition, to in change.moves.items()})
        self._progress.record(Step.REASSIGN, moved, Outcome.APPLIED)
        grown = [change.topic for change in topics if change.adds_partitions]
        totals = [{"topic": topic.name, "total": topic.partitions} for topic in grown]
        await self._perform(Step.ADD_PARTITIONS, "add-partitions", totals)
        if placed := [topic for topic in grown if topic.placement]:
            planner = TopicPlanner(await self._target.read_metadata(), self._target.spec, self._plan.usable)
            await self._reassign({partition: to for topic in placed for partition, to in planner.moves(topic).items()})
        # These come last, because a lower retention deletes records for good.
        configured = [{"topic": change.topic.name, "set": change.configs} for change in topics if change.configs]
        await self._perform(Step.TOPIC_CONFIGS, "config", configured)
        self._progress.record(Step.CREATE_TOPIC, [change.topic.name for change in adopted], Outcome.APPLIED)
        changes_brokers = self._plan.configs.changes or self._plan.configs.removals
        if changes_brokers or self._plan.reset.topics or any(change.descriptions for change in topics):
            await self._until_applied()

    async def fill(self, fill: Fill, schema_ids: Mapping[str, int]) -> None:
        """Write a topic's initial records."""
        from fencepost.scenario.workloads.prefill import write_records  # slow to import

        with self._applying(Step.FILL, fill.files.name, f"Filling {fill.files.name}"):
            await write_records(self._target, fill.files, fill.records(schema_ids))

    @contextmanager
    def _applying(self, step: Step, subject: str, what: str) -> Iterator[None]:
        """Record the outcome of one change. Only the cluster's rejection proves that it had no effect."""
        self._progress.record(step, [subject], Outcome.UNKNOWN)
        try:
            yield
        except Rejected as rejected:
            if not rejected.is_retriable:
                self._progress.record(step, [subject], Outcome.NOT_APPLIED)
            raise rejected.as_error(what) from None
        self._progress.record(step, [subject], Outcome.APPLIED)

    async def _in_one_call(
        self,
        step: Step,
        topics: Collection[str],
        call: Awaitable[_Result],
        is_applied: Callable[[MetadataImage, str], bool],
    ) -> _Result:
        """Record the outcome of a call for several topics. If it fails, the metadata shows which ones it changed."""
        self._progress.record(step, topics, Outcome.UNKNOWN)
        try:
            result = await call
        except LabError:
            with suppress(LabError):  # without a controller, the outcomes stay unknown
                image = await self._target.read_metadata()
                for name in topics:
                    self._progress.record(
                        step, [name], Outcome.APPLIED if is_applied(image, name) else Outcome.NOT_APPLIED
                    )
            raise
        self._progress.record(step, topics, Outcome.APPLIED)
        return result

    async def _alter(
        self, kind: int, name: str, configs: Mapping[str, str | None], *, via: str = "", validate_only: bool = False
    ) -> None:
        """Change a resource's configs, through the broker `via` or any other. Raises Rejected."""
        if not configs:
            return
        from fencepost.lab.operations.operator import config_request  # slow to import

        request = {**config_request(kind, name, configs), "validate_only": validate_only}
        with self._faults.operator.router() as router:
            await router.request(ApiKey.INCREMENTAL_ALTER_CONFIGS, request, router.to_broker(via) if via else None)

    async def _create_topics(self) -> list[TopicChange]:
        """Create the new topics, and return the changes for those that a client has auto-created first.

        A client that still uses a topic does that as soon as a reset deletes it, and would do so after each retry too.
        """
        new = {change.topic.name: change.topic for change in self._plan.topics if change.is_new}
        if not new:
            return []
        creation = self._create(list(new.values()))
        image = await self._in_one_call(Step.CREATE_TOPIC, new, creation, lambda now, name: self._has(now, new[name]))
        if image is None:
            return []
        planner = TopicPlanner(image, self._target.spec, self._plan.usable)
        return [planner.plan(topic) for topic in new.values() if topic.name in image.topics]

    async def _create(self, topics: Sequence[TopicSpec]) -> MetadataImage | None:
        """Return the metadata if a request was rejected, because some topics may then be another client's.

        A busy machine fences healthy brokers for a moment, so a lack of brokers is retried.
        """
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + _UNFENCE_TIMEOUT_S
        image = None
        while topics:
            try:
                await self._target.request_topics(topics)
                break
            except ClusterStateError:
                if loop.time() > deadline_s:
                    raise
            await asyncio.sleep(_POLL_S)
            image = await self._target.read_metadata()
            topics = [topic for topic in topics if topic.name not in image.topics]
        return image

    def _has(self, image: MetadataImage, topic: TopicSpec) -> bool:
        if topic.name not in image.topics:
            return False
        replicas = [partition.replicas for partition in image.topics[topic.name].partitions]
        return is_as_requested(topic.request_fields(self._target.node_ids), replicas, image.topic_configs(topic.name))

    async def _perform(self, step: Step | None, verb: str, arguments: Sequence[Mapping[str, object]]) -> None:
        """Perform an operator step for each argument. With a `step`, each one is that change of a topic."""
        if not arguments:
            return
        from fencepost.lab.operations.validation import parse_operation  # slow, and not always needed

        counts = (await self._target.observe()).topics()

        async def perform(number: int, argument: Mapping[str, object]) -> None:
            subject = str(argument.get("topic") or argument["partition"])
            what = f"{verb} of {subject}"
            operation = parse_operation(verb, argument)
            with _explained(what) if step is None else self._applying(step, subject, what):
                await self._faults.operator.perform(f"up-{number}", operation, lambda name: counts.get(name, 0))

        await _in_batches(partial(perform, number, argument) for number, argument in enumerate(arguments))

    async def _reassign(self, moves: Mapping[TopicPartition, Replicas]) -> None:
        if not moves:
            return
        await self._perform(
            None, "reassign", [{"partition": str(partition), "to": [*to]} for partition, to in moves.items()]
        )

        def unfinished(observation: Observation) -> list[str]:
            states = {TopicPartition(state.topic, state.partition): state for state in observation.known()}
            running = {self._target.node_ids[name] for name in observation.replies}
            return [
                str(partition)
                for partition, state in states.items()
                if partition in moves
                and (
                    tuple(observation.names(state.replicas)) != moves[partition]
                    or not running.intersection(state.replicas).issubset(state.isr)
                )
            ]

        await self._until_none(unfinished, "The reassignment continues, but has not finished for")

    async def _until_applied(self) -> None:
        offset = (await self._target.read_metadata()).offset

        def lagging(observation: Observation) -> list[str]:
            serving = [name for name in observation.brokers if name in observation.replies]
            unfenced = [name for name in serving if not observation.is_fenced(name)]
            return [name for name in unfenced if observation.replies[name].metadata_offset < offset]

        await self._until_none(lagging, "The changes are committed, but have not reached")
        await self._faults.wait_until_in_effect("create-topic")

    async def _until_none(self, pending: Callable[[Observation], list[str]], cause: str) -> None:
        loop = asyncio.get_running_loop()
        deadline_s = loop.time() + _WAIT_S
        while names := pending(await self._target.observe()):
            if loop.time() > deadline_s:
                raise LabError(f"{cause} {', '.join(names[:5])}.", _REPEAT)
            await asyncio.sleep(_POLL_S)


async def _in_batches(calls: Iterable[Callable[[], Awaitable[None]]]) -> None:
    """Make several calls at a time. After a failure, those in flight finish, so that their outcomes are known."""
    remaining = iter(calls)
    while batch := list(islice(remaining, _STEPS_AT_ONCE)):
        for outcome in await asyncio.gather(*(call() for call in batch), return_exceptions=True):
            if outcome is not None:
                raise outcome
