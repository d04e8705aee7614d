"""Turns a scenario into a plan: applies the variant and overrides, resolves all names, and collects the errors."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Any, TypeVar

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS, check_config
from fencepost.base.config.releases import ConfigTable
from fencepost.base.errors import KafkaError
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.own_clients import RESERVED_NAMES
from fencepost.base.security.listeners import PLAINTEXT
from fencepost.lab.errors import LabError
from fencepost.lab.operations.validation import topics_after
from fencepost.lab.security.credentials import ADMIN, SECURITY
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.spec import BrokerSpec, ClusterSpec, RackLatency, TopicSpec, numbered_cluster
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.client_files.precedence import check_settled, without_replaced
from fencepost.scenario.language.conditions.expressions import Vocabulary
from fencepost.scenario.language.default_ids import with_default_ids
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.client_configs import check_client
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.keys.cluster import PREFILL, ClusterSection, Network, Topic
from fencepost.scenario.language.keys.failures import FAILURES
from fencepost.scenario.language.keys.field_types import IDENTIFIER, VerdictWord, with_parsed_booleans
from fencepost.scenario.language.keys.legacy import legacy_properties
from fencepost.scenario.language.keys.library_configs import definition
from fencepost.scenario.language.keys.scenario import KEY_PLACES, Scenario, check_schema
from fencepost.scenario.language.node_counts import with_patch
from fencepost.scenario.language.planning.accepted_outages import without_accepted_waits
from fencepost.scenario.language.planning.broker_targets import BrokerChoice, every_broker, named_in
from fencepost.scenario.language.planning.check_planner import plan_check
from fencepost.scenario.language.planning.failure_documents import (
    omission_warnings,
    sets_failures,
    with_early_overrides,
    with_long_form,
    with_placeholder,
    without_failure,
)
from fencepost.scenario.language.planning.instances import expand
from fencepost.scenario.language.planning.keyed_records import compacted_topics
from fencepost.scenario.language.planning.lesson_planner import guided_variants, lesson_problems, variant_problems
from fencepost.scenario.language.planning.measuring import check_max_rate, check_window
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.planning.restart_configs import (
    feature_properties,
    restart_properties,
)
from fencepost.scenario.language.planning.standard_failures import FailureCase, StandardFailures, generate
from fencepost.scenario.language.planning.step_order import never_fired
from fencepost.scenario.language.planning.step_planner import StepPlanner, bound_names
from fencepost.scenario.language.planning.what_if import OBSERVATIONS, observation_problems, without_expected_failures
from fencepost.scenario.language.setting_names import with_settings

_T = TypeVar("_T")
PARTITION_COUNTS = {
    "__consumer_offsets": "offsets.topic.num.partitions",
    "__transaction_state": "transaction.state.log.num.partitions",
    "__share_group_state": "share.coordinator.state.topic.num.partitions",
}
"""The config with the partition count of each internal topic."""


def make_plan(document: Document, variant: str | None = None, overrides: tuple[str, ...] = ()) -> Plan:
    """Patch a document with a variant and overrides, and validate it. Raises ScenarioError."""
    (plan,) = make_plans(document, [variant], overrides)
    return plan


def make_plans(document: Document, variants: Sequence[str | None], overrides: tuple[str, ...] = ()) -> list[Plan]:
    """Return the plan of each variant. The cases of `failures` are generated once for all. Raises ScenarioError."""
    document = with_default_ids(document)
    if not has_failures(document, overrides):
        return [_variant_plan(document, variant, overrides) for variant in variants]
    changed, _ = with_early_overrides(document, overrides)
    brokers = partial(named_in, set(filter(None, variants)) - set(check_schema(changed).variants))
    failures = standard_failures(changed, brokers=brokers)
    return [_plan_with_failures(document, variant, overrides, failures) for variant in variants]


def _variant_plan(document: Document, variant: str | None, overrides: tuple[str, ...]) -> Plan:
    base = check_schema(document)
    if variant is None and not overrides and base.failures is None:
        return _Planner(document, base, None, {}).plan()
    if variant is None:
        return _made_plan(document, base, None, overrides)
    if variant not in base.variants:
        raise ScenarioError([f"unknown variant {variant!r}{did_you_mean(variant, base.variants)}"])
    try:
        return _made_plan(with_patch(document, base.variants[variant].patch), base, variant, overrides)
    except ScenarioError as error:
        raise ScenarioError([f"variant {variant}: {problem}" for problem in error.problems]) from None


def _made_plan(document: Document, base: Scenario, variant: str | None, overrides: tuple[str, ...]) -> Plan:
    verdicts = {} if variant is None else base.variants[variant].verdicts
    document, paths = with_settings(document, overrides)
    document = without_replaced(document)
    scenario = check_schema(document)
    stated, failures = document, scenario.failures
    warnings: tuple[str, ...] = ()
    if failures is not None:
        document = without_failure(document)
        warnings = omission_warnings(stated, document)
        scenario = check_schema(document)
    if (exempted := without_accepted_waits(document, scenario)) is not document:
        document, scenario = exempted, check_schema(exempted)
    removed = {check.id for check in base.expect} - {check.id for check in scenario.expect}
    if removed.intersection(scenario.observations):  # a change that removes a check need not edit the list too
        document = {**document, OBSERVATIONS: [name for name in scenario.observations if name not in removed]}
        scenario = check_schema(document)
    plan = _Planner(document, scenario, variant, verdicts).plan()
    plan = replace(plan, is_overridden=bool(overrides), overridden_paths=paths, warnings=warnings)
    if failures is not None and variant is None:  # the cases can be planned again from the baseline's document
        return replace(plan, document=stated, scenario=scenario.model_copy(update={FAILURES: failures}))
    return plan


def has_failures(document: Document, overrides: tuple[str, ...]) -> bool:
    """Whether a scenario has the key `failures`, or gets it from an override."""
    return FAILURES in document or any(sets_failures(override) for override in overrides)


def _plan_with_failures(
    document: Document, variant: str | None, overrides: tuple[str, ...], failures: StandardFailures
) -> Plan:
    """Plan a case of the standard failures, the baseline, or one of the scenario's own variants."""
    changed, later = with_early_overrides(document, overrides)
    variants = _variants_with(failures.cases, changed)
    cases = [*failures.cases, *failures.spare_cases]
    if overrides and variant not in (None, *variants, *(case.name for case in cases)):
        # A search keeps its cases, even if a change makes one redundant.
        cases += standard_failures(document, brokers=partial(named_in, [variant or ""])).cases
    case = next((case for case in cases if case.name == variant), None)
    if case is None:
        plan = _variant_plan(with_long_form(document) | {"variants": variants}, variant, overrides)
        if variant is None:  # its document can be changed, and then gets the cases for those changes
            return replace(plan, document=plan.document | {"variants": document.get("variants", {})})
        return plan
    plan = _variant_plan(changed | {"variants": variants | {case.name: case.variant}}, variant, later)
    _, early_paths = with_settings(with_long_form(document), [each for each in overrides if each not in later])
    paths = (*early_paths, *plan.overridden_paths)
    return replace(plan, is_overridden=bool(overrides), overridden_paths=paths, warnings=case.notes)


def plan_rehearsal(document: Document, overrides: tuple[str, ...], case: FailureCase) -> Plan:
    """Plan the case of a `Rehearsal`. It has no failure, so the overrides of that step do not apply."""
    changed, _ = with_early_overrides(with_default_ids(document), overrides)
    return _variant_plan(changed | {"variants": {case.name: case.variant}}, case.name, ())


def standard_failures(
    document: Document, overrides: tuple[str, ...] = (), brokers: BrokerChoice = every_broker
) -> StandardFailures:
    """Return the cases of a scenario's `failures`, of which there are none without that key. Raises ScenarioError."""
    if not has_failures(document, overrides):
        return StandardFailures()
    document, _ = with_early_overrides(with_default_ids(document), overrides)
    wanted = check_schema(document).failures
    if wanted is None:
        return StandardFailures()
    return generate(_variant_plan(with_placeholder(document), None, ()), wanted, document, brokers)


def with_failures(
    document: Document, overrides: tuple[str, ...] = (), brokers: BrokerChoice = every_broker
) -> Document:
    """Return a document whose `variants` begin with the cases of its `failures`. Raises ScenarioError."""
    cases = standard_failures(document, overrides, brokers).cases
    return document | {"variants": _variants_with(cases, document)} if cases else document


def _variants_with(cases: Sequence[FailureCase], document: Document) -> Document:
    """Return the cases, and then the scenario's own variants."""
    require_free_names(cases, document)
    own: Document = document.get("variants", {})
    return {case.name: case.variant for case in cases} | own


def require_free_names(cases: Sequence[FailureCase], document: Document) -> None:
    """Raise ScenarioError if one of the scenario's own variants would replace a case."""
    own = document.get("variants", {})
    if taken := [case.name for case in cases if case.name in own and own[case.name] != case.variant]:
        raise ScenarioError([f"variants/{name}: a standard failure has this name: choose another" for name in taken])


def make_all_plans(
    document: Document, overrides: tuple[str, ...] = (), brokers: BrokerChoice = every_broker
) -> tuple[Plan, ...]:
    """Return the plans of the base scenario and of every variant, so that all of them are validated."""
    variants = check_schema(with_failures(document, overrides, brokers)).variants
    return tuple(make_plans(document, [None, *variants], overrides))


def check_lesson(plan: Plan) -> None:
    """Raise ScenarioError if the lesson refers to something that the scenario lacks.

    Running does not require this: edited and saved copies of a lesson drop steps, checks and variants.
    """
    problems = list(lesson_problems(plan.scenario, step_planner(plan.scenario, plan.cluster)))
    if problems := problems or _guided_variant_problems(plan):
        raise ScenarioError(problems)


def _guided_variant_problems(plan: Plan) -> list[str]:
    """A lesson's change and branches refer to the steps and checks of their variants."""
    lesson = plan.scenario.lesson
    if lesson is None or not plan.scenario.variants:
        return []
    problems: list[str] = []
    for variant in guided_variants(lesson):
        changed = plan if plan.variant == variant else make_plan(plan.document, variant)
        steps = step_planner(changed.scenario, changed.cluster)
        problems += variant_problems(lesson, variant, steps, [check.id for check in changed.checks])
    return problems


def internal_topics(scenario: Scenario) -> dict[str, int]:
    """Return the partition counts of the coordinators' internal topics, which selectors may name."""
    configs = scenario.cluster.config
    return {name: int(configs.get(config, DEFINITIONS[config].default)) for name, config in PARTITION_COUNTS.items()}


def cluster_spec(scenario: Scenario) -> ClusterSpec:
    """Return the scenario's cluster specification. Raises ScenarioError if it is invalid."""
    wanted = scenario.cluster
    brokers, controllers = _nodes(wanted)
    brokers += _added_brokers(scenario, [broker.name for broker in brokers])
    if wanted.version is not None:
        brokers = tuple(replace(broker, version=broker.version or wanted.version) for broker in brokers)
    workloads = expand(scenario).workloads
    users = () if wanted.security == "none" else (ADMIN, *workloads, *scenario.programs)
    spec = ClusterSpec(
        brokers=brokers,
        controllers=tuple(controllers),
        controller_racks={name: rack for name, rack in controllers.items() if rack},
        client_racks={name: rack for name, client in workloads.items() for rack in client.racks},
        combined=wanted.combined,
        profile=wanted.profile,
        properties={
            **wanted.config,
            **({VERSION_CONFIG: wanted.version} if wanted.version else {}),
            **feature_properties(wanted.features, brokers),
            **restart_properties(wanted.restarts),
            **legacy_properties(wanted.legacy),
        },
        topics=tuple(
            TopicSpec(
                name, topic.partitions, topic.replication_factor, dict(topic.config), tuple(map(tuple, topic.replicas))
            )
            for name, topic in wanted.topics.items()
        ),
        storage_writeback_ms=wanted.storage.writeback // 1000,
        latency_ms=wanted.network.latency / 1000,
        jitter_ms=wanted.network.jitter / 1000,
        grace_us=wanted.restarts.grace,
        has_stable_bootstrap=wanted.network.stable_bootstrap,
        protocol=SECURITY.get(wanted.security, PLAINTEXT),
        users={name: f"{name}-secret" for name in users},
    )
    spec = replace(spec, rack_latencies=_rack_latencies(wanted.network, spec))
    _check_cluster(spec)
    return spec if wanted.voters is None else _with_voters(spec, wanted.voters)


def _with_voters(spec: ClusterSpec, voters: list[str]) -> ClusterSpec:
    try:
        return replace(spec, properties={**spec.properties, **spec.voters_config(voters)})
    except LabError as error:
        raise ScenarioError([f"cluster/voters: {error.cause} {error.remedy}"]) from None


def _nodes(wanted: ClusterSection) -> tuple[tuple[BrokerSpec, ...], dict[str, str]]:
    """Return the brokers, and the rack of each controller by name."""
    counts = [nodes if isinstance(nodes, int) else len(nodes) for nodes in (wanted.brokers, wanted.controllers)]
    try:
        numbered = numbered_cluster(counts[0], counts[1], combined=wanted.combined)
    except LabError as error:
        raise ScenarioError([f"cluster: {error.cause}"]) from None
    capacity, controllers = wanted.storage.capacity, numbered.controllers
    brokers = tuple(replace(broker, disk_bytes=capacity) for broker in numbered.brokers)
    if not isinstance(wanted.brokers, int):
        brokers = tuple(
            BrokerSpec(broker.id, broker.rack, broker.joins_later, broker.capacity or capacity, broker.version or "")
            for broker in wanted.brokers
        )
        if wanted.combined:
            controllers = tuple(broker.name for broker in brokers[: counts[1]])
    if isinstance(wanted.controllers, int):
        return brokers, dict.fromkeys(controllers, "")
    return brokers, {controller.id: controller.rack for controller in wanted.controllers}


def _rack_latencies(network: Network, spec: ClusterSpec) -> tuple[RackLatency, ...]:
    listed = [RackLatency(*link.between, link.latency / 1000, link.jitter / 1000) for link in network.links]
    if network.rack_latency is None:
        return tuple(listed)
    pairs = list(combinations(sorted(set(spec.racks.values())), 2))
    if not pairs:
        raise ScenarioError(["cluster/network/rack-latency: needs at least two racks; give the nodes a rack"])
    overridden = [set(link.between) for link in network.links]
    return (
        *listed,
        *(RackLatency(*pair, network.rack_latency / 1000) for pair in pairs if set(pair) not in overridden),
    )


def _check_cluster(spec: ClusterSpec) -> None:
    """Raise ScenarioError for an invalid cluster. The lab's remedies are about flags, so they are omitted."""
    problems = []
    try:
        replace(spec, topics=()).check()
    except LabError as error:
        raise ScenarioError([f"cluster: {error.cause}{_misplaced(spec.properties, ClusterSection)}"]) from None
    for topic in spec.topics:
        try:
            replace(spec, topics=(topic,)).check()
        except LabError as error:
            problems.append(f"cluster/topics/{topic.name}: {error.cause}{_misplaced(topic.configs, Topic)}")
    if problems:
        raise ScenarioError(problems)


def _misplaced(configs: Mapping[str, str], owner: type[ClusterSection | Topic]) -> str:
    """Return a sentence for each config that is valid in another place."""
    remedies = {name: KEY_PLACES.remedy(name, value, owner, "config") for name, value in configs.items()}
    return "".join(f" To set {name}, {remedy}." for name, remedy in remedies.items() if remedy)


def _added_brokers(scenario: Scenario, existing: list[str]) -> tuple[BrokerSpec, ...]:
    """Return the brokers that steps add later. Their IDs and addresses are reserved from the start."""
    added = [name.strip() for step in scenario.steps for name in (step.argument("add-broker") or "").split(",")]
    names = dict.fromkeys(name for name in added if re.fullmatch(IDENTIFIER, name))
    return tuple(
        BrokerSpec(name, joins_later=True, disk_bytes=scenario.cluster.storage.capacity)
        for name in names
        if name not in existing
    )


def _all_topics(scenario: Scenario) -> dict[str, int]:
    """Return the partition count of every topic, including those that steps create or extend."""
    topics = {name: topic.partitions for name, topic in scenario.cluster.topics.items()}
    for step in scenario.steps:
        for operation in filter(None, map(step.argument, ("create-topic", "add-partitions"))):
            topics = dict(topics_after(operation, topics))
    return topics


def step_planner(scenario: Scenario, spec: ClusterSpec) -> StepPlanner:
    """Return a planner that knows every name that the scenario's steps and conditions may use."""
    topics = _all_topics(scenario) | internal_topics(scenario)
    racks = tuple(dict.fromkeys(spec.racks.values()))
    clients = expand(scenario)
    words = Vocabulary(
        spec.node_names,
        tuple(dict.fromkeys((*clients.names, *clients.applications))),
        topics,
        racks,
        bool(spec.users),
        spec.uses_tls,
        programs=tuple(scenario.programs),
        log_dirs=spec.log_dirs,
        dynamic_controllers=spec.controllers if spec.initial_voters else (),
        dedicated_controllers=() if spec.combined else spec.controllers,
        applications=clients.applications,
        routes=clients.routes,
    )
    step_ids = [step.id for step in scenario.steps]
    return StepPlanner(words, step_ids, bound_names(scenario.steps), clients.workloads, spec.config_release)


class _Planner:
    """Validates one scenario and collects all errors before it raises."""

    def __init__(
        self, document: Document, scenario: Scenario, variant: str | None, verdicts: Mapping[str, VerdictWord]
    ) -> None:
        self.document = document
        self.scenario = scenario
        self.variant = variant
        self.verdicts = verdicts
        self.problems: list[str] = []
        self.spec = cluster_spec(scenario)
        self.expansion = expand(scenario)
        self.topics = _all_topics(scenario)
        self.steps = step_planner(scenario, self.spec)

    def plan(self) -> Plan:
        scenario = self.scenario
        self._check_identities()
        self._check_configs("cluster/config", scenario.cluster.config, DEFINITIONS)
        for name, topic in scenario.cluster.topics.items():
            self._check_configs(f"cluster/topics/{name}/config", topic.config, TOPIC_DEFINITIONS)
        for name, client in scenario.clients.items():
            self._try(f"clients/{name}", self._check_client_with_files, name, client)
            if client.has_max_rate and not self.problems:  # its configs must be valid
                self._try(f"clients/{name}", check_max_rate, client, scenario.cluster, self.spec)
        if scenario.measure is not None:
            self._try("measure", check_window, scenario.measure, scenario.steps_until_us)
        if scenario.lesson is not None:  # a learner's answer must not read the files of the machine that grades it
            self.problems += [f"{key}: a lesson cannot name a file" for key in scenario.cluster.file_keys]
        self._check_keys()
        self._check_assigned_topics()
        self._check_committed()
        self._check_programs()
        self.problems += observation_problems(scenario)
        steps = [self._try(f"steps/{step.id}", self.steps.step, step) for step in scenario.steps]
        checks = [
            self._try(f"expect/{check.id}", plan_check, check, self.steps, self.verdicts.get(check.id))
            for check in scenario.expect
        ]
        if not self.problems:
            self.problems += never_fired([step for step in steps if step is not None], scenario.steps_until_us)
        if self.problems:
            raise ScenarioError(self.problems)
        plan = Plan(
            scenario=scenario,
            variant=self.variant,
            cluster=self.spec,
            steps=tuple(step for step in steps if step is not None),
            checks=tuple(check for check in checks if check is not None),
            document=with_parsed_booleans(self.document, scenario),
            expansion=self.expansion,
        )
        return without_expected_failures(plan) if scenario.what_if else plan

    def _try(self, where: str, function: Callable[..., _T], *arguments: Any) -> _T | None:
        try:
            return function(*arguments)
        except ValueError as error:  # includes SelectorError and invalid quantities
            self.problems.append(f"{where}: {error}")
            return None

    def _check_configs(self, where: str, configs: Mapping[str, str], table: ConfigTable) -> None:
        for name, value in configs.items():
            try:
                check_config(table, name, value, self.spec.config_release)
            except KafkaError as error:
                self.problems.append(f"{where}: {error.message}")

    def _check_client_with_files(self, name: str, client: Client) -> None:
        files = self.scenario.client_files.get(name)
        if files is None:
            self._check_client(client)
            return
        check_settled(files, self.document["clients"][name], client.library)
        try:
            self._check_client(client)
        except ValueError as error:
            raise ValueError(f"{error} (with the settings of {', '.join(files.files)})") from None

    def _check_client(self, client: Client) -> None:
        for name, value in client.config.items():
            is_own = definition(client.library, name) is not None
            if not is_own and (remedy := KEY_PLACES.remedy(name, value, Client, "config")):
                raise ValueError(f"config/{name}: not a config of this client; {remedy}")
        check_client(client, self.topics)

    def _check_programs(self) -> None:
        topics = self.scenario.cluster.topics
        for name, program in self.scenario.programs.items():
            used = () if program.verify is None else (program.verify.input, *program.verify.via, *program.verify.output)
            self.problems += [
                f"clients/{name}/verify: unknown topic {topic!r}{did_you_mean(topic, topics)}"
                for topic in used
                if topic is not None and topic not in topics
            ]

    def _check_keys(self) -> None:
        """Report keyless records for compacted topics, which brokers would reject."""
        compacted = compacted_topics(self.spec)
        for name, client in self.scenario.clients.items():
            if client.produce in compacted and client.keys is None:
                self.problems.append(
                    f"clients/{name}: {client.produce} is compacted, its records need keys: give it keys"
                )
            if client.to in compacted and client.topic not in compacted:
                reason = "copies have no keys unless their source is compacted too"
                self.problems.append(f"clients/{name}: {client.to} is compacted, and {reason}")
        for step in self.scenario.steps:
            made = getattr(step, "produce", None)
            if made is not None and made.topic in compacted:
                self.problems.append(f"steps/{step.id}: {made.topic} is compacted, and a step's records have no keys")

    def _check_assigned_topics(self) -> None:
        """A consumer without a group is assigned once, so it would read no topic until the last one exists."""
        created_later = self.topics.keys() - self.scenario.cluster.topics.keys()
        for name, client in self.scenario.clients.items():
            if len(client.read_topics) > 1 and client.group is None and client.share_group is None:
                self.problems += [
                    f"clients/{name}: a step creates {topic}: give {name} a group, or add a client for that topic"
                    for topic in client.read_topics
                    if topic in created_later
                ]

    def _check_committed(self) -> None:
        """The offsets are committed before any step, and once for each group and topic."""
        stated: dict[tuple[str | None, str], str] = {}
        for name, client in self.scenario.clients.items():
            if client.committed is None:
                continue
            for topic in client.read_topics:
                if topic in self.topics and topic not in self.scenario.cluster.topics:
                    problem = f"committed needs topics that exist from the start, and a step creates {topic}"
                    self.problems.append(f"clients/{name}: {problem}: declare it in cluster/topics")
                if stated.setdefault((client.group, topic), client.committed) != client.committed:
                    problem = f"another member of {client.group} has a different `committed` for {topic}"
                    self.problems.append(f"clients/{name}: {problem}: give both the same")

    def _producing_steps(self) -> list[str]:
        """Return the IDs of `produce` steps, which are also their client IDs."""
        return [step.id for step in self.scenario.steps if "produce" in step.actions]

    def _check_identities(self) -> None:
        """Check that IDs are unique and not reserved, and that a variant's verdicts refer to existing checks."""
        check_ids = [check.id for check in self.scenario.expect]
        with_instances = [name for name, client in self.scenario.clients.items() if client.instances]
        clients = (*self.expansion.names, *with_instances)
        for what, ids in (("step", self.steps.step_ids), ("check", check_ids), ("client", clients)):
            self.problems += [
                f"the {what} id {name!r} appears twice" for name, uses in Counter(ids).items() if uses > 1
            ]
        named = {
            "cluster": self.spec.node_names,
            "clients": clients,
            "steps": self._producing_steps(),
        }
        for section, names in named.items():
            reserved = (name for name in names if name in RESERVED_NAMES)
            self.problems += [f"{section}/{name}: Fencepost uses this name itself: choose another" for name in reserved]
        for name in clients:
            if name in self.spec.node_names:
                nodes = ", ".join(self.spec.node_names)
                self.problems.append(f"clients/{name}: the nodes are called {nodes}: choose another name, such as r1")
            if name == PREFILL and any(topic.records for topic in self.scenario.cluster.topics.values()):
                self.problems.append(f"clients/{name}: this name is reserved for filling topics: choose another")
            if name == ADMIN and self.spec.users:
                self.problems.append(
                    f"clients/{name}: this name is reserved for the administrator: choose another, such as r1"
                )
        for name in self.verdicts:
            if name not in check_ids:
                self.problems.append(f"verdicts: there is no check {name!r}{did_you_mean(name, check_ids)}")
