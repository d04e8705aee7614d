"""Plans every change that a cluster needs, and collects the reasons why it cannot be made."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import SCHEMAS_FILE, name_flag, naming_cluster
from fencepost.lab.spec import TopicSpec
from fencepost.project.brokers import ConfigPlan, brokers_to_add, node_differences, plan_configs
from fencepost.project.ownership import other_files, recorded_files, require_harmless_configs, require_resettable
from fencepost.project.reset import ResetPlan, plan_reset, require_no_members
from fencepost.project.state import AppliedFile, CurrentState, DesiredState
from fencepost.project.topics import TopicChange, TopicPlanner
from fencepost.project.validation import TrialMetadata

if TYPE_CHECKING:
    from fencepost.project.fills import Fill
    from fencepost.project.schemas import SchemaPlan
    from fencepost.scenario.workloads.topic_files import TopicFiles

_PROBLEMS_MAX = 10


@dataclass(slots=True)
class Plan:
    """`usable` has the rack of each broker that can take replicas, and `fills` the topics that get their records."""

    reset: ResetPlan = field(default_factory=ResetPlan)
    brokers: list[str] = field(default_factory=list)
    usable: dict[str, str] = field(default_factory=dict)
    configs: ConfigPlan = field(default_factory=ConfigPlan)
    topics: list[TopicChange] = field(default_factory=list)
    schemas: dict[str, list[SchemaPlan]] = field(default_factory=dict)
    fills: list[Fill] = field(default_factory=list)
    record_digests: dict[str, str] = field(default_factory=dict)
    unwritten: list[str] = field(default_factory=list)
    """The existing topics whose `records` are not those that they were created with."""
    files: dict[str, AppliedFile] | None = None
    """The next value of `Applied.files`."""


def plan_changes(state: CurrentState, desired: DesiredState) -> Plan:
    """Return the changes. Raises one LabError with every problem."""
    if desired.resets:
        require_resettable(state, desired)
    plan, problems = Plan(files=recorded_files(state, desired)), _Problems(state.name)
    with problems.collected():
        if desired.states_nodes:
            plan.brokers = brokers_to_add(state.spec, desired.spec, state.broker_states, state.name)
        if not state.can_grow and any(name not in state.broker_states for name in plan.brokers):
            command = f"fencepost down --purge{name_flag(state.name)}"
            remedy = f"Start a new one: choose another --name, or delete this one with `{command}`."
            raise LabError("A cluster of containers cannot grow.", remedy, USAGE)
    # The topics' problems would only follow from these. Many remedies remove brokers or data, so name whose they are.
    problems.raise_any(*other_files(state, desired))
    if desired.resets:
        with problems.collected():
            require_no_members(state.usage)
        plan.reset = plan_reset(state, desired)
        state = replace(state, image=plan.reset.applied_to(state.image))
    racks = {broker.name: broker.rack for broker in (*state.spec.brokers, *desired.spec.brokers)}
    plan.usable = {name: racks[name] for name in (*state.responsive, *plan.brokers)}
    trial = TrialMetadata(state.image, state.spec)
    _plan_brokers(state, desired, plan, trial, problems)
    planner = TopicPlanner(state.image, state.spec, plan.usable)
    for topic in desired.spec.topics:
        with problems.collected():
            change = planner.plan(_completed(topic, desired, planner))
            plan.topics.append(planner.protected(change, plan.configs.changes))
            trial.change_topic(plan.topics[-1])
    with problems.collected():
        trial.check_partition_limit([change.topic for change in plan.topics])
    _plan_schemas(state, desired, plan, problems)
    _plan_records(state, desired, plan, trial.broker_defaults, problems)
    problems.raise_any(*other_files(state, desired))
    require_harmless_configs(state, desired, [change.topic for change in plan.topics], trial.broker_defaults)
    return plan


def _plan_brokers(
    state: CurrentState, desired: DesiredState, plan: Plan, trial: TrialMetadata, problems: _Problems
) -> None:
    shared, node_ids = state.image.broker_configs(None), state.spec.node_ids
    names = {*desired.config_names, *(shared if desired.resets else ())}
    plan.configs = plan_configs(state.spec, desired.spec, shared, names)
    if desired.resets:
        own = {name: dict(state.image.broker_configs(node_ids[name])) for name in state.responsive}
        plan.configs.removals = {name: configs for name, configs in own.items() if configs}
    of_nodes = node_differences(state.spec, desired.spec) if desired.file else []
    if restart := ", ".join([*desired.needs_restart, *of_nodes, *plan.configs.needs_restart]):
        command = f"fencepost down{name_flag(state.name)}"
        remedy = f"Stop the cluster with `{command}`, which keeps its data, and repeat this command."
        problems.errors.append(LabError(f"These changes need a restart: {restart}.", remedy, USAGE))
    with problems.collected():
        for name, configs in plan.configs.removals.items():
            trial.change_broker_configs(node_ids[name], dict.fromkeys(configs))
        trial.change_broker_configs(None, plan.configs.changes)


def _completed(topic: TopicSpec, desired: DesiredState, planner: TopicPlanner) -> TopicSpec:
    """A file states everything about its topics, but `--topic orders:6` only the partitions."""
    if topic.name in desired.contents or desired.resets:
        return planner.with_coordinator_configs(topic)
    topic = planner.completed(topic, desired.stated_fields[topic.name])
    if desired.keeps_extra_partitions:
        return replace(topic, partitions=max(topic.partitions, planner.partition_count(topic.name)))
    return topic


def _plan_schemas(state: CurrentState, desired: DesiredState, plan: Plan, problems: _Problems) -> None:
    if with_schemas := [files for files in desired.contents.values() if files.schemas]:
        from fencepost.project.schemas import SchemaPlanner  # slow, and only a file needs it

        planner = SchemaPlanner(state.data / SCHEMAS_FILE)
        for files in with_schemas:
            with problems.collected():
                plan.schemas[files.name] = [planner.plan(schema) for schema in files.schemas]


def _plan_records(
    state: CurrentState, desired: DesiredState, plan: Plan, defaults: Mapping[str, str], problems: _Problems
) -> None:
    earlier = state.applied
    plan.record_digests = {name: each for name, each in earlier.record_digests.items() if name in state.image.topics}
    for change in plan.topics:
        if (files := desired.contents.get(change.topic.name)) is None:
            continue
        with problems.collected():
            if change.is_new or files.name in earlier.unfilled_topics:
                if files.topic.records:
                    from fencepost.project.fills import plan_fill  # slow, and only a file needs it

                    plan.fills.append(plan_fill(files, _known_schema_ids(files, plan), state, defaults))
                plan.record_digests[files.name] = files.digest()
            elif _has_other_records(files, earlier.record_digests.get(files.name)):
                plan.unwritten.append(files.name)


def _known_schema_ids(files: TopicFiles, plan: Plan) -> Mapping[str, int]:
    """A schema that is not registered yet gets 0, which no stored record has."""
    known = {each.schema.subject: each.schema_id for each in plan.schemas.get(files.name, ())}
    return {schema.subject: known.get(schema.subject) or 0 for schema in files.schemas}


def _has_other_records(files: TopicFiles, created_with: str | None) -> bool:
    if not files.topic.records:
        return False
    if created_with is None:  # an earlier release may have written generated records, but never those of a file
        return files.records_file is not None
    return files.digest() != created_with


class _Problems:
    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self.errors: list[LabError] = []

    @contextmanager
    def collected(self) -> Iterator[None]:
        try:
            with naming_cluster(self._cluster):  # the remedy becomes part of another error's cause
                yield
        except LabError as error:
            self.errors.append(error)

    def raise_any(self, *context: str) -> None:
        if self.errors:
            lines = [str(error) for error in self.errors[:_PROBLEMS_MAX]]
            if len(self.errors) > _PROBLEMS_MAX:
                lines.append(f"... and {len(self.errors) - _PROBLEMS_MAX} more.")
            raise LabError("\n".join([*lines, *context]), "Nothing was changed.", self.errors[0].exit_code)
