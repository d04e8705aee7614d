"""Scenario keys for a client that is an external program, and for the guarantee that it is tested against."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Literal

from pydantic import BeforeValidator, Field, ValidationInfo, field_validator, model_validator

from fencepost.analysis.scenario_defaults import PROGRAM_KEYS, instance_names
from fencepost.base.addresses import (
    parse_address,
)
from fencepost.lab.strict_models import ConfigText, Strict, TextList
from fencepost.scenario.language.keys.field_types import Command, DurationUs, Flag, Identifier, PerSecond
from fencepost.scenario.language.programs.contract import RESULTS, BaselineCheck, Contract, Sink
from fencepost.scenario.language.programs.feed import Feed

Guarantee = Literal["at-least-once", "at-most-once", "exactly-once"]
Format = Literal["string", "json", "avro", "protobuf"]
KeyFormat = Literal["string", "long", "int", "none"]
Capability = Literal[
    "input",
    "input-topic",
    "output",
    "results",
    "group",
    "group-coordinator",
    "commits",
    "no-commits",
    "transactions",
    "transactional-commits",
    "classic-commits",
    "scale-out",
    "bootstrap-list",
    "registry",
    "dead-letters",
]
Injection = Literal["aborted", "duplicate", "malformed", "dead-letter"]
"""Special input after the faults. `dead-letter` is a single malformed record during the first fault instead."""

PROGRAM_INSTANCES_MAX = 32

PROGRAM_VALUES = (
    "working",
    "hits",
    "commits",
    "joined",
    "left",
    "crashes",
    "probed",
    "settled",
    "gave-up",
    "weak-writes",
)
"""Numeric condition functions that take a program's name, such as `working(billing)`."""

REGISTRY = "registry"
RESPONSES = "-responses"
ERRORS = "-errors"
ANY_PORT = "auto"
"""In place of a dependency's address: a free local port, on which the set-up command starts it."""

_EVENT_STEP_US_MAX = 86_400_000_000
_PLACEHOLDERS = (
    "bootstrap",
    "broker",
    REGISTRY,
    "dir",
    "unique",
    "instance",
    "port",
    "id",
    "uuid",
    "ref",
    "n",
    "key",
    "value",
)


Templates = Annotated[
    list[str | None],
    BeforeValidator(
        lambda given: [given] if isinstance(given, str) else given, json_schema_input_type=str | list[str | None]
    ),
]
"""The values of the inputs, which are used in turn. Null is a tombstone."""


class Encoding(Strict):
    """How record keys or values are serialized. `schema` is a file and `message` a Protobuf message in it."""

    format: Format = "string"
    schema_: str | None = None
    message: str | None = None


class RecordTemplate(Strict):
    """A line of a records file, as a template. The key and the value are JSON text, so that numbers keep each digit."""

    value: str
    key: str = "null"
    headers: dict[str, ConfigText | None] = Field(default_factory=dict)


class InputTopic(Strict):
    """The records of one input topic. A key that is left out has the value that `verify` gives it."""

    templates: Templates = Field(default_factory=list)
    records: list[RecordTemplate] = Field(default_factory=list)
    key: ConfigText | None = None
    key_format: KeyFormat | None = None
    key_encoding: Encoding | None = None
    headers: dict[str, ConfigText] | None = None
    encoding: Encoding | None = None


class LearnedTotal(Strict):
    """A running total in the output: its name among the value's numbers, and each input's group and amount."""

    field: str
    inputs: list[tuple[int, float]] = Field(min_length=1)


IdPart = Literal["all", "first", "last", "labeled", "copy", "first item", "last item"]


class LearnedLocation(Strict):
    """Where the baseline's outputs in one destination had the IDs of one input topic."""

    input_topic: str
    destination: str
    field: str
    part: IdPart = "all"
    label: str = ""
    has_batches: bool = False
    mentions: list[str] = Field(default_factory=list)


class Learned(Strict):
    """The baseline measurements that `fencepost test` passes to the other schedules."""

    cycle: int | None = Field(default=None, ge=1)
    record_time: DurationUs = 0
    output_delay: DurationUs = 0
    commit_interval: DurationUs = 0
    committing_groups: dict[str, int] = Field(default_factory=dict)
    """By partition, how many groups committed there. The faults wait for those commits."""

    written_topics: list[str] = Field(default_factory=list)
    """The topics that got writes without any fault."""

    first_id: int | None = Field(default=None, ge=100_000_000, le=999_000_000)
    inputs: int | None = Field(default=None, ge=1)
    first_time: int | None = Field(default=None, ge=0)
    """The event time of the first input, in milliseconds."""

    omitted: int = Field(default=0, ge=0)
    """How many early inputs to leave out, to see whether the final values depend on them."""

    final_values: dict[str, str] | None = None
    contents: list[str] = Field(default_factory=list)
    """The output of the first, second, ... input with its IDs masked, or an empty string. The list repeats."""

    totals: list[LearnedTotal] = Field(default_factory=list)
    contract: Contract | None = None
    """The contract that the baseline proposed."""

    equal_outputs: list[str] | None = None
    """The destinations in which one input had equal outputs without any fault, so that those are not copies."""

    unexplained: list[str] = Field(default_factory=list)
    """The kinds of findings that the baseline had for no known cause, so that a fault does not explain them."""

    holds_records: Flag = False
    """Whether the baseline's last records had no output until more arrived. Other runs need not wait to see that."""

    locations: list[LearnedLocation] = Field(default_factory=list)
    filled_fields: dict[str, list[str]] = Field(default_factory=dict)
    """For each destination, the fields that had a value in every output."""


class Verify(Strict):
    """Feed a program with input and check its output against a delivery guarantee."""

    input: str | None = None
    inputs: dict[str, InputTopic] = Field(default_factory=dict)
    """Additional input topics, or per-topic settings."""

    feed: Feed | None = None
    via: TextList = Field(default_factory=list)
    """Topics that one part of the program writes and another reads."""

    output: TextList = Field(default_factory=list)
    results: Command | None = None
    sinks: dict[Identifier, Sink] = Field(default_factory=dict)
    contract: Contract = Field(default_factory=Contract)
    guarantee: Guarantee = "at-least-once"
    ordered: Flag = False
    strict: Flag = False
    id: str = "auto"
    output_id: str | None = None
    templates: Templates = Field(default_factory=list)
    records: list[RecordTemplate] = Field(default_factory=list)
    key: ConfigText | None = None
    key_format: KeyFormat = "string"
    key_encoding: Encoding | None = None
    headers: dict[str, ConfigText] = Field(default_factory=dict)
    input_encoding: Encoding = Field(default_factory=Encoding)
    output_encoding: Encoding = Field(default_factory=Encoding)
    event_time: DurationUs | None = None
    """By how much the timestamp grows from one input to the next."""

    registry: Flag = False
    registry_port: int = Field(default=0, ge=0, le=65_535)
    rate: PerSecond = 10.0
    compare: Literal["auto", "ids", "values"] = "auto"
    backlog: Flag = False
    may_skip_backlog: Flag = False
    keep_backlog: Flag = False
    inject: Injection | None = None
    yields: list[Annotated[int, Field(ge=0)]] | Literal["learn"] = Field(default_factory=lambda: [1])
    """How many outputs the first, second, ... input yields. The list repeats."""

    may_exit: Flag = False
    """Whether the faults include an error that a client cannot retry, so that an exit is no crash."""

    may_read_aborted: Flag = False
    """Whether the real input may have no transactions, so that a failure with `inject: aborted` is only a warning."""

    requires_progress: Flag = False
    """Whether the cluster stays usable during the faults, so that a stall fails even if healing them would end it."""

    remove_killed_members: Flag = False
    """Whether a restart first removes the group members of the processes that a step has killed or stopped."""

    needs: list[Capability] = Field(default_factory=list)
    needs_weak_acks: str | None = None
    """A topic. The run is skipped unless the program writes to it with acks=0 or acks=1 during the faults."""

    start_timeout: DurationUs = 45_000_000
    stall_timeout: DurationUs | None = None
    recovery: DurationUs | None = None
    """The longest time after a fault until the program processes new input again."""

    learned: Learned = Field(default_factory=Learned)

    @property
    def input_topics(self) -> list[str]:
        """The topics that are fed, the main one first."""
        return [] if self.input is None else list(dict.fromkeys([self.input, *self.inputs]))

    @property
    def destinations(self) -> list[str]:
        """The names of all places that the program writes to. The main one is first, and dead letters are last."""
        names = [*([RESULTS] if self.results else []), *self.sinks, *self.output]
        return sorted(names, key=lambda name: name in self.contract.dead_letter)

    def topic_of(self, destination: str) -> str:
        """Return the `topic` of a destination's records, which is empty for the rows that `results` prints."""
        return "" if destination == RESULTS and self.results else destination

    @property
    def main_output(self) -> str:
        """The topic or sink that must get output, or an empty string for the rows that `results` prints."""
        return self.topic_of(self.destinations[0])

    @property
    def effective_contract(self) -> Contract:
        """The contract that the user stated or, if that is not complete, the one that the baseline proposed."""
        return self.contract if self.contract.is_complete else self.learned.contract or self.contract

    @property
    def proposes_contract(self) -> bool:
        """Whether this run has yet to find out which outputs an input yields."""
        return self.yields == "learn" and not self.contract.is_complete

    def setting_name(self, key: str) -> str:
        """Return how advice refers to a setting."""
        return f"--{key}"

    def compares(self, check: BaselineCheck) -> bool:
        """Whether a comparison with the baseline may apply. A complete contract has only those that it lists."""
        return self.compare == "auto" and (not self.contract.is_complete or check in self.contract.like_baseline)

    @property
    def is_baseline(self) -> bool:
        """Whether this is a run without faults, in which the program's normal behavior can be measured."""
        return self.backlog or self.yields == "learn"

    @property
    def requires_backlog(self) -> bool:
        """Whether even a new group must process the input from before its first start."""
        return self.backlog and not self.may_skip_backlog and self.yields != "learn"

    @property
    def has_input(self) -> bool:
        """Whether Fencepost gives the program its input."""
        return self.input is not None or self.feed is not None

    @property
    def injects_malformed(self) -> bool:
        """Whether some inputs cannot be parsed. They have no ID, and neither has their output."""
        return self.inject in ("malformed", "dead-letter")

    @property
    def has_tombstones(self) -> bool:
        """Whether some inputs have no value."""
        sources: list[Verify | InputTopic] = [self, *self.inputs.values()]
        values = (record.value for source in sources for record in source.records)
        return "null" in values or any(None in source.templates for source in sources)

    @field_validator("event_time")
    @classmethod
    def _usable_step(cls, step_us: int | None) -> int | None:
        if step_us is not None and not 1_000 <= step_us <= _EVENT_STEP_US_MAX:
            raise ValueError("the time from one input to the next must be from 1ms to 24h")
        return step_us

    @field_validator("recovery")
    @classmethod
    def _usable_limit(cls, limit_us: int | None) -> int | None:
        if limit_us == 0:
            raise ValueError("no service recovers in no time: write a limit such as 20s")
        return limit_us

    @field_validator("id", "output_id")
    @classmethod
    def _known_location(cls, text: str | None, info: ValidationInfo) -> str | None:
        is_column = info.field_name == "output_id" and re.fullmatch(r"column:[1-9][0-9]{0,3}", text or "")
        if text is not None and not is_column and not re.fullmatch(r"auto|key|value|(header|field):.+", text):
            raise ValueError(f"{text!r} is not an ID location: write auto, key, value, header:NAME or field:PATH")
        return text

    @model_validator(mode="after")
    def _has_consistent_sources(self) -> Verify:
        if not self.destinations:
            raise ValueError("give output, a topic, or results, a command that prints the processed IDs")
        if self.input is not None and self.feed is not None:
            raise ValueError("give either input, a topic, or a feed that submits to the service")
        if self.feed is not None and self.has_tombstones:
            raise ValueError("only an input topic can have tombstones; for a feed, use `delete` in `latest`")
        if self.feed is not None and self.compare == "values":
            raise ValueError("final values can be compared only with an input topic, not with a feed")
        if not {*self.input_topics, *self.output}.isdisjoint(self.via):
            raise ValueError("a topic in via cannot be the input or the output")
        if not self.has_input and (self.results is not None or self.ordered or self.templates):
            raise ValueError("results, ordered and templates need an input topic or a feed")
        if not self.has_input and self.records:
            raise ValueError("records needs an input topic or a feed")
        if (self.output_id or "").startswith("column:") and self.results is None:
            raise ValueError("only the rows of a results command have columns; write output-id: field:PATH")
        if self.registry_port and not self.registry:
            raise ValueError("registry-port needs the registry, which is turned off")
        if self.inputs and self.input is None:
            raise ValueError("inputs needs input, the main input topic")
        if self.compare == "values" and not self.has_input:
            raise ValueError("final values can be compared only for a service that is given input")
        if not set(self.input_topics).isdisjoint(self.output):
            raise ValueError("input and output must be different topics")
        return self

    @model_validator(mode="after")
    def _has_one_kind_of_templates(self) -> Verify:
        sources: list[Verify | InputTopic] = [self, *self.inputs.values()]
        if any(source.records and source.templates for source in sources):
            raise ValueError("give either records, or templates and a sample")
        return self

    @model_validator(mode="after")
    def _has_consistent_contract(self) -> Verify:
        contract, destinations = self.contract, self.destinations
        if not self.has_input and (self.sinks or contract != Contract()):
            raise ValueError("a contract or a sink needs an input topic or a feed")
        if both := [name for name in self.sinks if name in (*self.output, *self.input_topics, *self.via, RESULTS)]:
            raise ValueError(f"{both[0]} would have two meanings: rename the sink")
        if unknown := [name for name in contract.destinations if name not in destinations]:
            raise ValueError(f"the contract names {unknown[0]}, but the destinations are {', '.join(destinations)}")
        if set(destinations) <= set(contract.dead_letter):
            raise ValueError("the only output is a dead-letter topic: also name the normal output")
        if contract.is_complete and self.compare == "values":
            raise ValueError("compare: values would ignore the contract; write like-baseline: final-values instead")
        return self

    @model_validator(mode="after")
    def _has_something_to_check(self) -> Verify:
        if self.ordered and self.id == "key":
            raise ValueError("order is checked among records that share a key, so the ID cannot be the key")
        if self.yields != "learn" and not any(self.yields):
            raise ValueError("yields expects no output at all, so nothing would be checked")
        return self


class Compose(Strict):
    """Faults affect `services`. `support` also runs, as does everything that either depends on.

    `replace` names the Kafka services that Fencepost does not recognize by their image or their settings.
    """

    files: TextList = Field(min_length=1)
    services: TextList = Field(min_length=1)
    support: TextList = Field(default_factory=list)
    replace: TextList = Field(default_factory=list)


class Program(Strict):
    """A client that is an external command. It gets SIGKILL if it is still running `grace` after SIGTERM."""

    run: Command = Field(default_factory=list)
    processes: dict[Identifier, Command] = Field(default_factory=dict)
    compose: Compose | None = None
    setup: Command | None = None
    teardown: Command | None = None
    dependencies: dict[Identifier, str] = Field(default_factory=dict)
    instances: int = Field(default=1, ge=1, le=PROGRAM_INSTANCES_MAX)
    env: dict[str, ConfigText] = Field(default_factory=dict)
    config_files: TextList = Field(default_factory=list)
    """Templates that are written to `{dir}` with their placeholders replaced."""

    cwd: str | None = None
    grace: DurationUs = 10_000_000
    verify: Verify | None = None

    @field_validator("dependencies")
    @classmethod
    def _valid_dependencies(cls, given: dict[str, str]) -> dict[str, str]:
        for name, address in given.items():
            if address != ANY_PORT:
                try:
                    parse_address(address)
                except ValueError:
                    remedy = f"write HOST:PORT, or {ANY_PORT} for a free port"
                    raise ValueError(f"{address!r} is not an address: {remedy}") from None
            if name in _PLACEHOLDERS:
                raise ValueError(f"{{{name}}} is another placeholder: choose a different name")
        return given

    @model_validator(mode="after")
    def _has_a_port_for_each_sink(self) -> Program:
        if self.verify:
            for name in self.verify.sinks:
                if self.dependencies.get(name) != ANY_PORT:
                    raise ValueError(f"the sink {name} must also be a dependency with the address {ANY_PORT}")
        return self

    @model_validator(mode="after")
    def _has_one_launch_method(self) -> Program:
        if sum(bool(getattr(self, key)) for key in PROGRAM_KEYS) != 1:
            raise ValueError("give either a command to run, several processes, or a Compose file")
        if both := self.processes.keys() & {*self.dependencies, "broker"}:
            raise ValueError(f"{{{min(both)}.port}} would have two meanings: rename the process")
        return self

    @model_validator(mode="after")
    def _has_usable_config_files(self) -> Program:
        names = [path.name for path in self.config_paths]
        if twice := [name for name in names if names.count(name) > 1]:
            raise ValueError(f"two config files would be written to {{dir}}/{twice[0]}: rename one")
        if names and self.compose:
            raise ValueError("a container cannot read a config file in {dir}; it keeps its own address for Kafka")
        return self

    @property
    def config_paths(self) -> list[Path]:
        """The templates of the config files. A relative path starts where the commands run."""
        return [Path(self.cwd or "", name) for name in self.config_files]

    @property
    def commands(self) -> list[list[str]]:
        """All commands that the program's keys specify."""
        files = [f"--file={file}" for file in self.compose.files] if self.compose else []
        compose = files and ["docker", "compose", *files, "up"]
        check = self.verify.contract.check if self.verify else None
        return list(filter(None, [self.run, *self.processes.values(), compose, *self.helper_commands, check]))

    @property
    def helper_commands(self) -> list[list[str]]:
        """The commands that prepare, fill and read the program's data store."""
        checks = [self.verify.feed.run if self.verify.feed else None, self.verify.results] if self.verify else []
        return list(filter(None, [self.setup, *checks, self.teardown]))

    @property
    def proxy_names(self) -> tuple[str, ...]:
        """The names by which steps address the program's dependencies.

        `NAME-responses` stands for the responses of each, and `NAME-errors` makes a sink respond with an error.
        """
        names = [*self.dependencies, *([REGISTRY] if self.verify and self.verify.registry else [])]
        errors = [name + ERRORS for name in self.verify.sinks] if self.verify else []
        return (*(target for name in names for target in (name, name + RESPONSES)), *errors)

    def instance_names(self, name: str) -> tuple[str, ...]:
        """Return the names by which steps address single instances."""
        return instance_names(name, self.instances)


@dataclass(frozen=True, slots=True)
class DockerNetwork:
    """The Docker network of one run. The brokers listen on its gateway address."""

    name: str
    gateway: str


@dataclass(frozen=True, slots=True)
class Execution:
    """The user's consent to execute a scenario's commands. Only a command line may create it, never a document.

    `port` is the first broker's port (0 picks free ones). Logs are kept in `directory`, if there is one.
    """

    port: int = 0
    directory: Path | None = None
    network: DockerNetwork | None = None
