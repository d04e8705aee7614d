"""The keys and types of the scenario language, as pydantic models and as a JSON Schema for editors."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Annotated, Any, Literal

from pydantic import Discriminator, Field, Tag, ValidationError, field_validator, model_validator

from fencepost.analysis.scenario_defaults import default_library, is_program
from fencepost.base.config.configs import DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.manual import manual_page
from fencepost.lab.quantities import SEEDS_MAX
from fencepost.lab.strict_models import BuiltOnUse, Strict, TextList
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.default_ids import with_default_ids
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.client_configs import CLIENT_CONFIGS, role_problem
from fencepost.scenario.language.keys.clients import Client as Client  # noqa: PLC0414
from fencepost.scenario.language.keys.cluster import Broker, ClusterSection, Topic
from fencepost.scenario.language.keys.config_from import ClientFiles
from fencepost.scenario.language.keys.failures import FailuresKey, KindList, StandardKind
from fencepost.scenario.language.keys.field_types import DurationUs, Flag, Identifier, VerdictWord
from fencepost.scenario.language.keys.imported import Imported
from fencepost.scenario.language.keys.lesson import Incident, Lesson
from fencepost.scenario.language.keys.steps import FullStep
from fencepost.scenario.language.misplaced_keys import KeyPlaces
from fencepost.scenario.language.programs.program import Program
from fencepost.scenario.language.validation_errors import problems_of


def _client_model(given: object) -> str:
    return "Program" if isinstance(given, Program) or is_program(given) else "Client"


AnyClient = Annotated[
    Annotated[Client, Tag("Client")] | Annotated[Program, BuiltOnUse(Program), Tag("Program")],
    Discriminator(_client_model),
]

SETTLED = "settled"
CHECK_KINDS = ("always", "never", "sometimes", "eventually", "finally")


class Check(Strict):
    """A condition or invariant, the period in which it is evaluated, and the expected verdict."""

    id: Identifier = Field("check", description="by default check-1, check-2 and so on, by position")
    always: str | None = None
    never: str | None = None
    sometimes: str | None = None
    eventually: str | None = None
    finally_: str | None = None
    within: DurationUs | None = None
    of: str | None = None
    between: tuple[str, str] | None = None
    topic: str = ""
    """Limits an invariant about records to one topic."""
    client: str = ""
    """Limits the invariant to one client, by its name or client ID."""
    group: str = ""
    """Limits the invariant to one consumer group."""
    under: KindList | None = None
    """With `failures`: the kinds to which it applies, by default all. `no-failure` adds a run without a failure."""
    verdict: VerdictWord = "holds"
    optional: Flag = False
    """If true, the run may pass although an invariant had no evidence, or the backend cannot observe this check."""

    @property
    def kinds(self) -> tuple[str, ...]:
        """The check kinds that are set. A valid check has exactly one."""
        return tuple(kind for kind in CHECK_KINDS if self.statement(kind) is not None)

    def statement(self, kind: str) -> str | None:
        """Return the condition or invariant of a kind."""
        text: str | None = getattr(self, "finally_" if kind == "finally" else kind)
        return text

    @model_validator(mode="after")
    def _one_kind_one_scope(self) -> Check:
        if len(self.kinds) != 1:
            raise ValueError(f"a check has one of {', '.join(CHECK_KINDS)}")
        if (self.within is None) != (self.of is None):
            raise ValueError("within: DURATION and of: STEP must be used together")
        if self.between is not None and self.within is not None:
            raise ValueError("a check has one scope: within/of or between")
        if self.finally_ is not None and (self.between or self.within):
            raise ValueError("finally is evaluated at the end and has no scope")
        return self


class Variant(Strict):
    """The same scenario with one thing changed, and the verdicts that change with it."""

    patch: dict[str, Any] = Field(default_factory=dict)
    verdicts: dict[str, VerdictWord] = Field(default_factory=dict)
    failure: StandardKind | None = Field(default=None, description="Set in the variants that `failures` generates.")


class SweepSection(Strict):
    """What `run --sweep` runs: every combination of the values in `vary`, which are listed by path or short name."""

    vary: dict[str, list[Any] | str] = Field(min_length=1, description="A list of values, or a range such as 1s..60s.")
    seeds: int = Field(default=1, ge=1, le=SEEDS_MAX)
    variants: TextList = Field(default_factory=list, description="Run these, and not the scenario as written.")
    figures: TextList = Field(default_factory=list, description="The columns and plots, such as lost or wait_s.")


class Measure(Strict):
    """The window for throughput and steady latencies. By default it leaves out start-up and the final healing."""

    from_: DurationUs | None = None
    until: DurationUs | None = None


class Found(Strict):
    """The failure that `explore` found: the violated checks, or the error that ended the run and its cause.

    `trace_hash` identifies the run, and is stable within one version of Fencepost.
    """

    checks: TextList = Field(default_factory=list)
    error: str = ""
    cause: str = ""
    trace_hash: str = ""


def _with_defaults(name: str, client: dict[str, Any], library: str) -> dict[str, Any]:
    """Add a workload's library. A copier without transactions is always in a group, by default that of its name."""
    is_plain_copier = client.get("consume") is not None and client.get("to") is not None
    lacks_group = is_plain_copier and client.get("group") is None
    return {"library": library, **client, **({"group": name} if lacks_group else {})}


class Scenario(Strict):
    """One cluster, some clients, one fault schedule and the checks."""

    lab: Literal["v1", "v2"]
    """The language version. It sets the clients' default `library`: aiokafka in v1, java in v2."""
    name: Identifier
    description: str = ""
    lesson: Annotated[Lesson, BuiltOnUse(Lesson)] | None = None
    incident: Annotated[Incident, BuiltOnUse(Incident)] | None = None
    imported: Annotated[Imported, BuiltOnUse(Imported)] | None = None
    found: Found | None = None
    only: list[Literal["sim", "local", "docker", "kafka"]] = Field(default_factory=list)
    seed: int = 1
    timer_phases: Literal["varied", "fixed"] | None = None
    """Whether a seed draws the phases of periodic timers. By default it does, except for the file's own seed and in a
    run that expects a violation."""
    what_if: bool | None = None
    """Whether this is a changed copy, to which the original's expected failures do not apply."""
    duration: DurationUs = 60_000_000
    """How long the load lasts, or `settled`: until the clients have recovered. The default is then only an estimate."""
    overtime: bool | None = None
    """Whether the faults stay beyond `duration` while something waits. By default they do, but a lesson or an imported
    scenario has overtime only for an open check."""
    step_jitter: DurationUs = Field(0, description="each seed delays each timed step by up to this much, such as 500ms")
    step_times: Literal["varied"] | None = None
    """Whether each seed but the file's own delays all steps by one short time, and draws the phases of timers."""
    measure: Measure | None = None
    cluster: ClusterSection = Field(default_factory=ClusterSection)
    all_clients: dict[str, AnyClient] = Field(default_factory=dict, alias="clients")
    client_files: dict[str, Annotated[ClientFiles, BuiltOnUse(ClientFiles)]] = Field(
        default_factory=dict, description="Written by Fencepost: where the settings of `config-from` came from."
    )
    steps: list[Annotated[FullStep, BuiltOnUse(FullStep)]] = Field(default_factory=list)
    failures: FailuresKey | None = Field(
        default=None,
        description="Try the standard failures: all, or a list of kinds. "
        f"For other questions, see {manual_page('scenarios.md#choose-a-command')}.",
    )
    expect: list[Check] = Field(default_factory=list)
    observations: TextList = Field(default_factory=list)
    """The IDs of the checks that only describe this run. With `what-if`, they may have any outcome."""
    variants: dict[str, Variant] = Field(default_factory=dict)
    sweep: Annotated[SweepSection, BuiltOnUse(SweepSection)] | None = None

    _is_settled: bool = False

    @property
    def is_settled(self) -> bool:
        """Whether it has `duration: settled`."""
        return self._is_settled

    @property
    def steps_until_us(self) -> int:
        """Until when a step may begin."""
        return sys.maxsize if self._is_settled else self.duration

    @property
    def summary(self) -> str:
        """One or two sentences for listings. An exercise's summary does not reveal its solution."""
        if self.incident is not None:
            return self.incident.symptom
        if self.lesson is None:
            return self.description
        return self.lesson.teaches if self.lesson.exercise is None else f"Exercise: {self.lesson.title or self.name}"

    @property
    def clients(self) -> dict[str, Client]:
        """The built-in workloads as they are written. `Plan.clients` has one for each instance."""
        return {name: client for name, client in self.all_clients.items() if isinstance(client, Client)}

    @property
    def measures_throughput(self) -> bool:
        """Whether a single run reports the figures of the window. Sweeps always have them."""
        return self.measure is not None or any(client.has_max_rate for client in self.clients.values())

    @property
    def programs(self) -> dict[str, Program]:
        """The external programs by name."""
        return {name: client for name, client in self.all_clients.items() if isinstance(client, Program)}

    @model_validator(mode="before")
    @classmethod
    def _with_client_defaults(cls, given: Any) -> Any:
        if not isinstance(given, dict) or not isinstance(given.get("clients"), dict):
            return given
        library = default_library(given)
        clients = {
            name: _with_defaults(name, client, library)
            if isinstance(client, dict) and not is_program(client)
            else client
            for name, client in given["clients"].items()
        }
        return {**given, "clients": clients}

    @model_validator(mode="wrap")
    @classmethod
    def _with_settled_duration(cls, given: Any, validate: Callable[[Any], Scenario]) -> Scenario:
        is_settled = isinstance(given, dict) and given.get("duration") == SETTLED
        scenario = validate({key: value for key, value in given.items() if key != "duration"} if is_settled else given)
        scenario._is_settled |= is_settled
        unpaced = next((name for name, client in scenario.clients.items() if client.has_max_rate), None)
        if unpaced and (is_settled or scenario.failures is not None):
            needing = f"duration: {SETTLED}" if is_settled else "`failures`"
            raise ValueError(
                f"{unpaced} has rate: max, whose backlog never ends, and {needing} waits for that: write a rate"
            )
        return scenario

    @field_validator("failures", mode="before")
    @classmethod
    def _failures_have_value(cls, given: Any) -> Any:
        if given is None:
            raise ValueError("it has no value: write all, or a list of kinds such as [broker-crash, deploy]")
        return given

    @model_validator(mode="after")
    def _under_needs_failures(self) -> Scenario:
        if self.failures is None and (check := next((check for check in self.expect if check.under), None)):
            raise ValueError(f"check {check.id} has `under`, which needs `failures`: add failures: all, or remove it")
        return self

    @field_validator("duration")
    @classmethod
    def _time_passes(cls, duration_us: int) -> int:
        if duration_us == 0:
            raise ValueError("must be longer than 0s: write how long the faults last, such as 60s")
        return duration_us


KEY_PLACES = KeyPlaces(
    owners={
        Scenario: "at the top level",
        ClusterSection: "under cluster",
        Client: "in a client",
        Topic: "in a topic, under cluster/topics",
        FullStep: "in a step",
        Check: "in a check, under expect",
        Broker: "in a broker, under cluster/brokers",
        Variant: "in a variant",
    },
    sections={
        (Client, "config"): CLIENT_CONFIGS,
        (Topic, "config"): TOPIC_DEFINITIONS,
        # Kafka's clients have the same security configs, so one on a client is not meant for the brokers.
        (ClusterSection, "config"): {name for name in DEFINITIONS if not name.startswith(("ssl.", "sasl."))},
        (Variant, "patch"): Scenario.known_keys(),
    },
    synonyms={(FullStep, "duration"): ["for"], (Client, "topic"): ["produce", "consume"]},
    objections={Client: role_problem},
)


def check_schema(document: Document) -> Scenario:
    """Return the scenario that a document describes. Raises ScenarioError with all invalid keys."""
    document = with_default_ids(document)
    try:
        return Scenario.model_validate(document)
    except ValidationError as error:
        raise ScenarioError(problems_of(document, error, KEY_PLACES.describe)) from None


def json_schema() -> Document:
    """Return the language as a JSON Schema, for editors."""
    schema: Document = Scenario.model_json_schema(by_alias=True, mode="validation")
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", **schema}
