"""A validated and parsed scenario: the steps and checks that the runner executes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.faults.instances import Strategy
from fencepost.lab.operations.models import Operation
from fencepost.lab.spec import ClusterSpec
from fencepost.scenario.language.conditions.expressions import Expression
from fencepost.scenario.language.document import Document, told_patch
from fencepost.scenario.language.keys.field_types import VerdictWord
from fencepost.scenario.language.keys.reconfiguration import Reconfiguration
from fencepost.scenario.language.keys.rollout import RestartSettings
from fencepost.scenario.language.keys.scenario import Client, Scenario
from fencepost.scenario.language.planning.instances import Expansion
from fencepost.scenario.language.programs.program import Execution, Program
from fencepost.scenario.language.programs.secret_values import saved_override

SETTLING_US_MAX = 15 * 60 * US_PER_SECOND


@dataclass(frozen=True, slots=True)
class StepTime:
    """A time relative to a step: when it fired or ended, plus an offset. Without a step, it counts as `at` does."""

    step: str
    is_end: bool = False
    plus_us: int = 0
    firing: int = 0
    """Which firing of a repeated step it counts from. The first is 0."""


@dataclass(frozen=True, slots=True)
class HealAction:
    """Heals the fault of one step, or all faults."""

    step: str


@dataclass(frozen=True, slots=True)
class OperationAction:
    """An operator action that uses Kafka's API, such as elect, reassign, config or produce."""

    operation: Operation


@dataclass(frozen=True, slots=True)
class ScaleAction:
    """Sets the number of a client's instances."""

    client: str
    count: int


Action = FaultAction | HealAction | OperationAction | Reconfiguration | ScaleAction


@dataclass(frozen=True, slots=True)
class Repetition:
    """A step's repetition: every period, plus or minus the jitter, `count` times or until the run ends."""

    period_us: int
    jitter_us: int
    count: int | None


@dataclass(frozen=True, slots=True)
class PlannedStep:
    """A validated step, with its trigger and action parsed."""

    id: str
    at_us: int | None
    after: StepTime | None
    every: Repetition | None
    when: Expression | None
    timeout_us: int
    action: Action | None
    verb: str
    lasts_us: int | None
    remember: str | None
    is_optional: bool
    note: str
    strategy: Strategy | None = None
    restart_settings: Mapping[str, RestartSettings] = field(default_factory=dict)
    """What a rolling restart sets, for each client that it may start."""
    loses_clients: bool = False
    fires_on_timeout: bool = False

    @property
    def length_max_us(self) -> int:
        """The longest that it states for its condition, its counted repetitions and its fault."""
        repeats_us = (self.every.count or 0) * self.every.period_us if self.every else 0
        return (self.timeout_us if self.when else 0) + repeats_us + (self.lasts_us or 0)

    @property
    def ends_by_itself(self) -> bool:
        """Whether it ends without another step or the final healing."""
        return self.lasts_us is not None or isinstance(self.action, OperationAction)

    @property
    def prolongs_run(self) -> bool:
        """Whether the fault phase waits for this step: a single roll whose length depends on the brokers."""
        return isinstance(self.action, FaultAction) and "rejoin" in self.action.settings and self.every is None


@dataclass(frozen=True, slots=True)
class PlannedCheck:
    """One check. Exactly one of `invariant` (a name in the registry) and `expression` is set."""

    id: str
    kind: str
    statement: str
    invariant: str | None
    expression: Expression | None
    within_us: int | None
    of: StepTime | None
    between: tuple[StepTime, StepTime | None] | None
    """Without a second time, the window lasts for the rest of the run."""
    expected: VerdictWord
    is_optional: bool = False
    scope: CheckScope = field(default_factory=CheckScope)
    repeats: str = ""
    """The ID of the stated check that this one repeats for a later firing of its step."""
    instances: Mapping[str, tuple[str, ...]] = field(default_factory=dict, compare=False)
    """The instances of each client that has some."""

    @property
    def moments(self) -> tuple[StepTime, ...]:
        """The moments that define its time window."""
        if self.between is not None:
            return tuple(filter(None, self.between))
        return () if self.of is None else (self.of,)


@dataclass(frozen=True, slots=True)
class Plan:
    """One variant of a scenario, ready to run. `document` is its source, with the variant and overrides applied."""

    scenario: Scenario
    variant: str | None
    cluster: ClusterSpec
    steps: tuple[PlannedStep, ...]
    checks: tuple[PlannedCheck, ...]
    document: Document
    expansion: Expansion
    script: Callable[[Any], Awaitable[None]] | None = None
    """A Python function that injects faults through a `Lab`, in place of the steps."""
    execution: Execution | None = None
    """The user's consent to run the scenario's programs. Without it they are rejected."""
    warnings: tuple[str, ...] = ()
    """What the caller changed although the user had stated it. The result repeats these."""
    is_overridden: bool = False
    """Whether the user changed the scenario from outside its file, as with `--set`."""
    overridden_paths: tuple[str, ...] = ()
    """The settings that `--set` or `--vary` changed. A run that never reaches one of them does not pass."""
    original_expects_violation: bool | None = None
    """With `what-if`, `expects_violation` of the stated verdicts. The run keeps the timer phases of the original."""

    def varies_phases(self, seed: int) -> bool:
        """Whether a simulation with this seed draws the phases of periodic timers.

        A file's author saw the run of its own seed, and an expected violation may need an exact race. Those runs start
        all timers together, unless the file asks for variation. With `step-jitter`, it does not rely on an exact race.
        """
        if self.scenario.timer_phases is not None:
            return self.scenario.timer_phases == "varied"
        is_own_seed = seed == self.scenario.seed
        original = self.original_expects_violation
        states_violation = self.expects_violation if original is None else original
        may_need_exact_race = states_violation and not (self.scenario.step_jitter or self.scenario.step_times)
        return not (is_own_seed or may_need_exact_race)

    @property
    def duration_max_us(self) -> int:
        """The longest that the load may last. A run has 15 minutes to settle, after the times that it names."""
        if not self.scenario.is_settled:
            return self.scenario.duration
        starts_us = [*(step.at_us or 0 for step in self.steps), *(client.starts for client in self.clients.values())]
        delays_us = [step.after.plus_us for step in self.steps if step.after]
        delays_us += [step.length_max_us for step in self.steps]
        scopes_us = [moment.plus_us + (check.within_us or 0) for check in self.checks for moment in check.moments]
        return max(starts_us, default=0) + sum(delays_us) + max(scopes_us, default=0) + SETTLING_US_MAX

    def names_of(self, instance: str) -> set[str]:
        """Return the names by which a condition can refer to an instance: its own, its client's and its group's."""
        client = self.clients[instance]
        return set(filter(None, (instance, self.stated_name(instance), client.group, client.share_group)))

    @property
    def simulator_keys(self) -> list[str]:
        """The keys that only the simulator has, except one that a case of the standard failures has added."""
        variant = self.scenario.variants.get(self.variant or "")
        is_generated = variant is not None and variant.failure is not None and "timer-phases" in variant.patch
        states_varied_phases = self.scenario.timer_phases == "varied" and not is_generated
        return self.scenario.cluster.simulator_keys + (["timer-phases"] if states_varied_phases else [])

    @property
    def expects_violation(self) -> bool:
        """Whether a check is meant to be violated."""
        return any(check.expected == "violated" for check in self.checks)

    @property
    def programs(self) -> Mapping[str, Program]:
        """The external programs by name. Their `instances` include those that the steps may add."""
        return {
            name: program.model_copy(update={"instances": len(self.expansion.applications[name].names)})
            for name, program in self.scenario.programs.items()
        }

    @property
    def clients(self) -> Mapping[str, Client]:
        """The built-in workloads by client ID, with one for each instance."""
        return self.expansion.workloads

    @property
    def stated_clients(self) -> Mapping[str, Client]:
        """The built-in workloads as the document has them. A patch must use these names."""
        return self.scenario.clients

    def stated_name(self, client: str) -> str:
        """Return a client's name in the document, such as `worker` for `worker-2`."""
        return client if client in self.scenario.all_clients else client.rpartition("-")[0]

    @property
    def changes(self) -> tuple[str, ...]:
        """The variant's changes to the base scenario, in the syntax of `--set`."""
        if self.variant is None:
            return ()
        variant = self.scenario.variants[self.variant]
        if variant.failure is not None and isinstance(steps := variant.patch.get("steps", {}), dict):
            added = list(filter(None, steps.values()))
            return tuple(told_patch({"steps": added})) if added else ()  # the other changes are those of every case
        return tuple(map(saved_override, told_patch(variant.patch)))

    @property
    def varied(self) -> tuple[tuple[str, str], ...]:
        """The path and this plan's value of each setting that is a variant's only change. Defaults are left out."""
        patches = (list(islice(told_patch(variant.patch), 2)) for variant in self.scenario.variants.values())
        paths = {changes[0].partition("=")[0] for changes in patches if len(changes) == 1}
        settings = {key: value for key, value in self.document.items() if key != "variants"} if paths else {}
        own = (change.partition("=") for change in told_patch(settings) if saved_override(change) == change)
        return tuple((path, value) for path, _, value in own if path in paths)
