"""Load a suite's scenario files, and put the user's service in place of their placeholders.

A schedule has a client named `service`, and topics named `input` and `output`.
"""

from __future__ import annotations

import copy
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.base.config.releases import config_release
from fencepost.base.features import VERSION_CONFIG
from fencepost.base.input_shape import BACKLOG_RECORDS
from fencepost.base.retriable_errors import ALL_RETRIABLE
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.selectors import did_you_mean
from fencepost.runtime.desktop_files import is_desktop_file
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_document
from fencepost.scenario.language.programs.contract import Contract, Latest, Total
from fencepost.scenario.language.programs.program import Capability, Program, Verify
from fencepost.scenario.language.project_file import located
from fencepost.scenario.library import FOLDER
from fencepost.service.recording.recording import OUTAGE
from fencepost.service.result import Profile
from fencepost.service.running.config_files import read_templates
from fencepost.service.suite.catalogue import STANDARD_SUITE, schedule_text, shared_cluster, with_kafka_timeouts
from fencepost.service.suite.project import Project

if TYPE_CHECKING:
    from fencepost.lab.targets.kafka.distribution import KafkaDistribution
    from fencepost.scenario.language.planning.plan import Plan, PlannedStep

EXAMPLE = FOLDER / "example"
SERVICE = "service"
BASELINE = "baseline"
AGAIN, CONTROL = f"{BASELINE}-again", f"{BASELINE}-control"

NEXT_COMMIT = "next-commit"
"""The ID of a step whose delay must cover the service's commit interval."""

_AWAITS_LAG = re.compile(r"\blag\(output-0\)")
_FIRST_OUTPUT = re.compile(r"(?<![\w.-])output-0\b")
_ROLES = ("input", "output")
_SCHEDULE_KEYS = (
    "needs",
    "backlog",
    "may-skip-backlog",
    "keep-backlog",
    "inject",
    "yields",
    "rate",
    "stall-timeout",
    "may-exit",
    "may-read-aborted",
    "requires-progress",
    "remove-killed-members",
)
"""The keys of `verify` that a schedule may set. Commands and their environment come from the command line only."""

LACKING: dict[Capability, str] = {
    "input": "the service has no input topic",
    "input-topic": "the service has no input topic",
    "output": "the service has no output topic",
    "results": "the service writes only to Kafka",
    "group": "the service joins no consumer group",
    "group-coordinator": "the service neither joins a consumer group nor commits offsets",
    "scale-out": "the service joins no consumer group",
    "commits": "the service commits no offsets",
    "no-commits": "the service commits offsets",
    "bootstrap-list": "the service is given only one broker's address; {bootstrap} has all of them",
    "transactions": "the service uses no transactions",
    "transactional-commits": "the service commits no offsets in transactions",
    "classic-commits": "the service commits no offsets as a member of a classic group, outside transactions",
    "registry": "the service does not use the schema registry",
    "dead-letters": "no input of the baseline went to that dead-letter topic",
}

_DELETING_PREFIXES = ("retention.", "cleanup.policy")
_NO_DELETION = {"log.cleaner.enable": "false", "log.initial.task.delay.ms": str(24 * 3_600_000)}
"""The verdict reads the topics back, so a deleted record would count as lost, and a compacted duplicate would not
count. These configs leave the topics' own as they are, which a service may check."""
_DELETION_PAUSED = "Retention and compaction are paused, because the test must read every input and output"


@dataclass(frozen=True, slots=True)
class ServiceUnderTest:
    """The service under test. `client` has its scenario keys; `topics` has partition counts that the user chose."""

    name: str
    client: Document
    topics: Mapping[str, int] = field(default_factory=dict)
    outage: str | None = None
    port: int = 0
    parallel: bool | None = None
    kafka: KafkaDistribution | None = None
    """If set, the schedules run on this Apache Kafka."""
    kafka_version: str = ""
    broker_configs: Mapping[str, str] = field(default_factory=dict)
    project: Project = field(default_factory=Project)
    unused: Sequence[str] = ()
    """A sentence for each part of the project file or of a records file that the test does not use."""

    @property
    def ignored_configs(self) -> list[str]:
        """A warning for each setting that has no effect. On Apache Kafka, all broker configs have one."""
        release = config_release({VERSION_CONFIG: self.kafka_version, **self.broker_configs})
        configs = [] if self.kafka else ignored_configs(DEFINITIONS, self.broker_configs, release)
        for topic in () if self.kafka else self.project.cluster.topics.values():
            configs += ignored_configs(TOPIC_DEFINITIONS, topic.config, release)
        paused = [_DELETION_PAUSED] if self.may_delete_records else []
        return list(dict.fromkeys([*configs, *self.unused, *paused]))

    @property
    def may_delete_records(self) -> bool:
        """Whether the options or the project file state a retention or a cleanup policy."""
        of_topics = (name for topic in self.project.cluster.topics.values() for name in topic.config)
        names = (name.removeprefix("log.") for name in (*self.broker_configs, *of_topics))
        return any(name.startswith(_DELETING_PREFIXES) for name in names)

    @property
    def has_one_address(self) -> bool:
        """Whether the service's settings give it a single broker. Those of its feed and other commands do not count."""
        settings = str([self.client.get(key) for key in ("run", "processes", "env")])
        if self.client.get("config-files"):
            settings += "".join(read_templates(Program.model_validate(self.client)).values())
        # A Compose project's own address for Kafka leads to any live broker, which would hide that it has only one.
        is_single = "compose" in self.client or bool(re.search(r"\{broker(\.host|\.port)?\}", settings))
        return is_single and "{bootstrap}" not in settings


@dataclass(frozen=True, slots=True)
class FaultSchedule:
    """One scenario file of a suite."""

    name: str
    description: str
    verify: Verify
    document: Document
    steps: tuple[PlannedStep, ...] = field(compare=False, repr=False)
    """The planned steps of `document`, which still have its placeholders."""
    omits_input: bool = False
    variant_of: str = ""
    template: str = ""
    """The name before a topic, dependency or sink was put into it, such as `write-errors-TOPIC`."""
    only_output: str = ""
    """If set, the service's other topics get the input's leader, so that a fault can hit this one alone."""
    is_for_error_path: bool = False
    """Whether `only_output` is a dead-letter or retry topic, which may get no write."""

    @property
    def is_on_request(self) -> bool:
        """Whether the schedule runs only on request, because it tests more than a delivery guarantee promises."""
        return self.verify.inject == "duplicate" or self.verify.injects_malformed or self.returns_withheld_errors

    @property
    def returns_withheld_errors(self) -> bool:
        """Whether it returns the retriable errors that can fail a correct service."""
        return any(step.get("error") == ALL_RETRIABLE for step in self.document.get("steps", ()))

    @property
    def writes_input_topic(self) -> bool:
        """Whether the schedule adds records that only a topic can hold."""
        return self.verify.inject == "aborted" or self.verify.injects_malformed

    def with_steps(self, steps: list[Document]) -> FaultSchedule:
        """Return a copy that has these steps instead."""
        document = self.document | {"steps": steps}
        return replace(self, document=document, steps=_plan(document).steps)

    def with_verify(self, keys: Document) -> FaultSchedule:
        """Return a copy in which these keys of `verify` are replaced."""
        document = copy.deepcopy(self.document)
        verify = document["clients"][SERVICE]["verify"]
        verify |= keys
        return replace(self, document=document, verify=Verify.model_validate(verify))

    def as_requested(self) -> FaultSchedule:
        """Return the schedule for a user who named it, and so stated that its input can occur."""
        return self.with_verify({"may-read-aborted": False}) if self.verify.may_read_aborted else self

    def skip_reason(self, service: ServiceUnderTest, profile: Profile) -> str:
        """Return why the schedule does not apply to a service, or an empty string."""
        has = {*profile.capabilities, *(() if service.has_one_address else ["bootstrap-list"])}
        has |= {"group-coordinator"} if has & {"group", "commits"} else set()
        has |= {"dead-letters"} if self.only_output in profile.written_topics else set()
        needs: list[Capability] = [*self.verify.needs, *(("input-topic",) if self.writes_input_topic else ())]
        reason = next((LACKING[need] for need in needs if need not in has), "")
        has_durable_writes = self.only_output in set(profile.written_topics).difference(profile.weak_outputs)
        # The baseline says nothing about the writes that a failing dependency causes.
        tests_baseline_acks = self.verify.needs_weak_acks and "dead-letters" in needs
        if not reason and tests_baseline_acks and has_durable_writes:
            reason = f"the service writes to {self.only_output} with acks=all"
        needs_steady_output = not reason and self.only_output and not self.is_for_error_path
        if needs_steady_output and self.only_output not in _written_per_input(service.client["verify"], profile):
            reason = f"the baseline's inputs had no required output in {self.only_output}"
        return reason or self.kafka_obstacle(service, profile)

    def kafka_obstacle(self, service: ServiceUnderTest, profile: Profile | None = None) -> str:
        """Return why the schedule cannot run on the Apache Kafka that the user chose, or an empty string."""
        if service.kafka is None:
            return ""
        from fencepost.scenario.language.planning.target_support import unsupported_features  # noqa: PLC0415

        plan = _plan(self.bind(service, profile))
        if plan.scenario.only and "kafka" not in plan.scenario.only:
            return f"it is for {' and '.join(plan.scenario.only)} only"
        awaited = {term.text for step in plan.steps if step.when for term in step.when.terms}
        if profile and profile.uses_consumer_protocol and awaited & {f"joined({SERVICE})", f"left({SERVICE})"}:
            return "on Apache Kafka, Fencepost does not see the members of a group with group.protocol=consumer"
        return next(iter(unsupported_features(plan, "kafka")), "")

    def bind(self, service: ServiceUnderTest, profile: Profile | None = None) -> Document:
        """Return the scenario for one service. `profile` is what the baseline found."""
        document, client = copy.deepcopy(self.document), copy.deepcopy(service.client)
        if self.verify.requires_progress and (service.has_one_address or service.port):
            document = _spare_first_broker(document)
        placeholder = document["clients"][SERVICE]
        verify = {key: value for key, value in placeholder["verify"].items() if key in _SCHEDULE_KEYS}
        if profile is not None:
            # The service is known to start, and now competes with other clusters for the CPU.
            verify |= {"yields": list(profile.yields), "start-timeout": f"{120 + 4 * profile.start_s:.0f}s"}
        verify |= client["verify"]
        if "recovery" in verify:  # the shortcuts that save a test's time would also shorten the recovery
            verify.pop("remove-killed-members", None)
            document["cluster"] = with_kafka_timeouts(document["cluster"])
        if profile is not None:
            verify["learned"] = learned_keys(profile) | ({"omitted": BACKLOG_RECORDS} if self.omits_input else {})
            if profile.aggregates is not None and profile.aggregates.is_all_output:
                verify["compare"] = "values"
        document["clients"][SERVICE] = {**client, "instances": placeholder.get("instances", 1), "verify": verify}

        if service.kafka_version:
            document["cluster"]["version"] = service.kafka_version
        document["cluster"].setdefault("config", {}).update(service.broker_configs)
        if service.may_delete_records:
            document["cluster"]["config"] |= _NO_DELETION
        if "event-time" in verify:  # event time may run ahead of the clock, by more than Kafka 4 accepts by default
            document["cluster"]["config"].setdefault("log.message.timestamp.after.max.ms", str(2**63 - 1))
        inputs = [verify["input"], *verify.get("inputs", ())] if "input" in verify else []
        names = {"input": inputs, "output": _fault_targets(verify, profile or Profile())}
        topics = document["cluster"]["topics"]
        layouts = {role: topics.pop(role) for role in _ROLES}
        if layouts["output"] == shared_cluster()["topics"]["output"] and _needs_one_output_partition(verify, profile):
            del layouts["output"]["replicas"][1:]
        topics |= {name: copy.deepcopy(layouts[role]) for role in _ROLES for name in names[role]}
        if self.only_output:
            names["output"].sort(key=lambda name: name != self.only_output)
            for name in names["output"][1:] if "replicas" in layouts["input"] else ():
                topics[name]["replicas"] = [list(layouts["input"]["replicas"][0])]
        for name, count in service.topics.items():
            topic = topics.setdefault(name, copy.deepcopy(layouts["input"]))
            topic["partitions"] = count
            if replicas := topic.get("replicas"):
                topic["replicas"] = [list(replicas[number % len(replicas)]) for number in range(count)]
        service.project.add_to(document["cluster"], verify)
        awaits_lag = any(_AWAITS_LAG.search(step.get("when", "")) for step in document.get("steps", ()))
        awaited = _written_partition(topics, names["output"], profile or Profile()) if awaits_lag else 0
        if awaits_lag:
            _spare_blocking_outputs(topics, names["output"], awaited, layouts["input"], profile or Profile())
        renamed = {role: (names[role] or [*names["input"], *names["output"], role])[0] for role in _ROLES}
        for section in ("steps", "expect"):
            text = _FIRST_OUTPUT.sub(f"output-{awaited}", json.dumps(document.get(section, [])))
            document[section] = _rename_topics(json.loads(text), renamed)
        if self.verify.needs_weak_acks:
            verify["needs-weak-acks"] = renamed.get(self.verify.needs_weak_acks, self.verify.needs_weak_acks)
        if awaits_lag and profile is not None:
            _spare_unnamed_topics(document, f"{renamed['output']}-{awaited}", layouts["input"], profile)
        for step in document["steps"]:
            _adapt_waits(step, service, profile or Profile())
        return document


def _spare_first_broker(document: Document) -> Document:
    """Swap b1 and b3. A service that was given only the address of b1 cannot be required to work without it."""
    text = json.dumps({section: document[section] for section in ("cluster", "steps")})
    return {**document, **json.loads(re.sub(r"\bb[13]\b", lambda name: "b3" if name[0] == "b1" else "b1", text))}


def _needs_one_output_partition(keys: Document, profile: Profile | None) -> bool:
    """Whether the verdict or the service may depend on the order of the output, which only a partition has."""
    if profile is None:  # the baseline looks for running totals and final values
        return True
    verify = Verify.model_validate(keys)
    checks_order = verify.ordered or not verify.has_input
    checks_last_values = verify.contract.checks_state or profile.totals or profile.aggregates
    reads_own_output = verify.via or set(verify.output) & set(profile.read_topics)
    return bool(checks_order or checks_last_values or reads_own_output)


def _written_per_input(verify: Document, profile: Profile) -> set[str]:
    """Return the topics that a fault is sure to hit, unlike one that gets a record only now and then."""
    contract = Contract.model_validate(profile.contract or {})
    topics = {*contract.destinations, *verify.get("via", ())}
    clauses: list[Latest | Total] = [*contract.latest, *contract.totals]
    if not contract.counted or any(clause.in_ is None for clause in clauses):
        topics.add(Verify.model_validate(verify).main_output)
    return topics.difference(profile.unused_outputs, contract.dead_letter)


def _fault_targets(verify: Document, profile: Profile) -> list[str]:
    """Return the topics that the service writes. Steps name the first: one in steady use, preferably with weak acks."""
    order = ("via", "output") if "results" in verify or "sinks" in verify else ("output", "via")
    topics = [topic for key in order for topic in verify.get(key, ())]
    steady = _written_per_input(verify, profile) if profile.contract else topics
    return sorted(
        topics,
        key=lambda topic: (topic in profile.unused_outputs, topic not in steady, topic not in profile.weak_outputs),
    )


def _written_partition(topics: Document, outputs: Sequence[str], profile: Profile) -> int:
    """Return a partition of the first output that the baseline wrote, and that this schedule's topic has."""
    if not outputs:
        return 0
    topic, number = topics[outputs[0]], profile.first_written.get(outputs[0], 0)
    return number if number < topic.get("partitions", len(topic.get("replicas", ()))) else 0


def _spare_blocking_outputs(
    topics: Document, outputs: Sequence[str], awaited: int, layout: Document, profile: Profile
) -> None:
    """Give the input's replicas to the partitions with acks=all, except the one for whose lag a step waits.

    A service that waits for such a write while replication is stalled would never reach the others.
    """
    for name in outputs:
        if name not in profile.weak_outputs and layout.get("replicas") and (replicas := topics[name].get("replicas")):
            kept = awaited if name == outputs[0] else None
            spared = layout["replicas"][0]
            # All partitions of a topic need the same number of replicas.
            filling = [] if kept is None else [broker for broker in replicas[0] if broker not in spared]
            moved = [*spared, *filling][: len(replicas[0])]
            topics[name]["replicas"] = [own if number == kept else list(moved) for number, own in enumerate(replicas)]


def _spare_unnamed_topics(document: Document, awaited: str, layout: Document, profile: Profile) -> None:
    """Before the stall, move the other topics that the service writes with acks=all to the input's replicas.

    A stalled retry topic would keep records from reaching the partition `awaited`. Such a topic is not created in
    advance, because the service or its setup command may create it, with configs of its own.
    """
    steps, counts = document["steps"], profile.replicated_topics
    unnamed = sorted(set(counts).difference(document["cluster"]["topics"], profile.weak_outputs))
    stall = next((step for step in steps if "hold" in step and "after" in step), None)
    if not unnamed or stall is None or not layout.get("replicas"):
        return
    # Once the output has a record, the topics on the way to it exist. Others may not, so the moves are optional.
    added = [{"id": "topics-exist", "after": stall["after"], "when": f"leo({awaited}) > 0", "timeout": "90s"}]
    for topic in unnamed:
        for number in range(counts[topic]):
            move = {"partition": f"{topic}-{number}", "to": list(layout["replicas"][0])}
            added.append({"id": f"spare-{len(added)}", "after": "topics-exist", "reassign": move, "optional": True})
    added.append({"id": "topics-spared", "after": added[-1]["id"], "when": f"working({SERVICE})", "timeout": "10m"})
    stall["after"] = "topics-spared"
    position = steps.index(stall)
    steps[position:position] = added


def learned_keys(profile: Profile) -> Document:
    """Return what the baseline found as the keys of `learned`."""
    times_s = {
        "record-time": profile.record_s,
        "output-delay": profile.output_delay_s,
        "commit-interval": profile.commit_interval_s,
    }
    learned: Document = {key: f"{seconds * 1000:.0f}ms" for key, seconds in times_s.items()}
    learned |= {"cycle": profile.cycle} if profile.cycle else {}
    learned |= {"first-time": profile.first_time_ms} if profile.first_time_ms else {}
    learned |= {"unexplained": list(profile.unexplained)} if profile.unexplained else {}
    learned |= {"holds-records": True} if profile.holds_records else {}
    learned |= {"contents": list(profile.contents)} if profile.contents else {}
    learned |= {"contract": copy.deepcopy(profile.contract)} if profile.contract else {}
    learned |= {} if profile.equal_outputs is None else {"equal-outputs": list(profile.equal_outputs)}
    learned |= {"committing-groups": dict(profile.committing_groups)} if profile.committing_groups else {}
    learned |= {"written-topics": list(profile.written_topics)} if profile.written_topics else {}
    if profile.locations:
        learned["locations"] = copy.deepcopy(list(profile.locations))
    if profile.filled_fields:
        learned["filled-fields"] = {name: list(fields) for name, fields in profile.filled_fields.items()}
    if profile.totals:
        learned["totals"] = [
            {"field": total.field, "inputs": list(map(list, total.inputs))} for total in profile.totals
        ]
    if aggregates := profile.aggregates:
        learned |= {
            "first-id": aggregates.first_id,
            "inputs": aggregates.inputs,
            "final-values": aggregates.final_values,
        }
    return learned


def _adapt_waits(step: Document, service: ServiceUnderTest, profile: Profile) -> None:
    anchor = step.get("after", "").partition("+")[0].strip()
    if anchor and step["id"] == OUTAGE and service.outage:
        step["after"] = f"{anchor} + {service.outage}"
    elif anchor and step["id"] == NEXT_COMMIT and profile.commit_interval_s + 1 > delay_s(step):
        step["after"] = f"{anchor} + {profile.commit_interval_s + 1:.0f}s"
    if "when" in step and "timeout" in step and not step.get("optional"):
        extra_s = 2 * (profile.commit_interval_s + profile.output_delay_s + profile.record_s)
        step["timeout"] = f"{max(_seconds(step['timeout']) + extra_s, _stall_timeout_s(service)) * 1000:.0f}ms"


def delay_s(step: Document) -> float:
    """Return the delay in a step's `after`."""
    return _seconds(step.get("after", "").partition("+")[2].strip() or "0s")


def _stall_timeout_s(service: ServiceUnderTest) -> float:
    """Return the minimum step timeout, so that no step times out before the user's `stall-timeout` or `recovery`."""
    return 1.5 * max(_seconds(service.client["verify"].get(key, "0s")) for key in ("stall-timeout", "recovery"))


def _seconds(duration: str) -> float:
    return parse_duration_us(duration) / US_PER_SECOND


def load_suite(folder: Path = STANDARD_SUITE) -> list[FaultSchedule]:
    """Return a folder's schedules, baseline first. Without one, the standard baseline is used. Raises LabError."""
    paths = sorted([*folder.glob("*.yaml"), *folder.glob("*.yml")])
    schedules = [_load(path) for path in paths if not is_desktop_file(path.name)]
    names = [schedule.name for schedule in schedules]
    if not names:
        raise LabError(f"{folder} has no .yaml files.", "Start from a copy: fencepost test --copy-suite DIR.", USAGE)
    if twice := [name for name in names if names.count(name) > 1]:
        raise LabError(f"Two schedules in {folder} are named {twice[0]}.", "Change `name:` in one of them.", USAGE)
    if BASELINE not in names:
        schedules.append(_load(next(STANDARD_SUITE.glob(f"*{BASELINE}.yaml"))))
    return sorted(schedules, key=lambda schedule: schedule.name != BASELINE)


def select(
    schedules: Sequence[FaultSchedule], only: Sequence[str], include: Sequence[str], skip: Sequence[str]
) -> list[FaultSchedule]:
    """Return the schedules to run. Raises LabError for an unknown name."""
    names = [schedule.name for schedule in schedules]
    originals = {schedule.variant_of for schedule in schedules if schedule.variant_of}  # some exist only as variants
    for name in (*only, *include, *(name for name in skip if name not in originals)):
        if name not in names:
            raise LabError(f"There is no schedule {name!r}{did_you_mean(name, names)}", "See --list.", USAGE)
    if BASELINE in skip:
        raise LabError("The other schedules depend on the baseline.", "Remove it from --skip.", USAGE)
    wanted = {BASELINE, *include, *(only or [schedule.name for schedule in schedules if not schedule.is_on_request])}
    wanted |= {schedule.name for schedule in schedules if schedule.variant_of in include and schedule.is_on_request}
    wanted.difference_update(excluded_names(schedules, skip))
    selected = [schedule for schedule in schedules if schedule.name in wanted]
    return [schedule.as_requested() if schedule.name in (*only, *include) else schedule for schedule in selected]


def excluded_names(schedules: Sequence[FaultSchedule], skip: Sequence[str]) -> list[str]:
    """Return the schedules that `--skip` names, and their variants for single topics."""
    return [schedule.name for schedule in schedules if schedule.name in skip or schedule.variant_of in skip]


def _load(path: Path) -> FaultSchedule:
    return parse_schedule(path, schedule_text(path))


def parse_schedule(path: Path, text: str) -> FaultSchedule:
    """Check the text of a schedule's file. Raises LabError (usage)."""
    try:
        document = located(read_document(text), path.absolute().parent)
        plan = _plan(document)
    except ScenarioError as error:
        raise LabError(f"{path}: {error}", "Correct the schedule.", USAGE) from None
    scenario = plan.scenario
    verify = scenario.programs[SERVICE].verify if list(scenario.programs) == [SERVICE] else None
    if verify is None or not set(_ROLES) <= set(scenario.cluster.topics):
        remedy = "It needs the topics `input` and `output`, and exactly one program: `service`, with `verify`."
        raise LabError(f"{path} is not a schedule.", remedy, USAGE)
    return FaultSchedule(scenario.name, scenario.description, verify, document, plan.steps)


def _plan(document: Document) -> Plan:
    from fencepost.scenario.language.planning.planner import make_plan  # noqa: PLC0415 (slow, and --recheck plans nothing)

    return make_plan(document)


def _rename_topics(value: Any, names: Mapping[str, str], key: str = "") -> Any:
    if isinstance(value, dict):
        return {name: _rename_topics(child, names, name) for name, child in value.items()}
    if isinstance(value, list):
        return [_rename_topics(child, names, key) for child in value]
    if not isinstance(value, str) or key in ("id", "after", "heal"):
        return value
    if key in ("topic", "topics"):
        return names.get(value, value)
    return re.sub(r"(?<![\w.-])(input|output)(?=-\d)", lambda match: names[match[1]], value)
