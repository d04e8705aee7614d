"""The steps of a run as periods: which were active during an outage, and which ended or fired while it lasted.

An outage does not count as ended by a step for the end of a rolling restart, or for the return of a broker without
which its partitions had resumed.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from fencepost.analysis.cluster.event_text import step_text
from fencepost.analysis.cluster.faults import sides_of
from fencepost.analysis.cluster.steps import StepExecution, Steps
from fencepost.analysis.outages.periods import Period
from fencepost.analysis.outages.thresholds import HANDOVER_US, OUTAGE_US
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.plain_text import shown
from fencepost.base.trace.event import Traced
from fencepost.base.trace.events import base_step
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import OperationRequested

_TEXT_LENGTH_MAX = 200
_LASTING_OPERATIONS = (
    "config",
    "reassign",
    "quota",
    "revoke",
    "password",
    "delete-topic",
    "remove-controller",
    "reconfigure",
    "scale",
)
"""Steps that take an instant, and whose change stays."""


class StepPeriod(NamedTuple):
    """One execution of a step. An instantaneous one ends when it fires. One that is still active has no end."""

    name: str
    action: str
    targets: tuple[str, ...]
    text: str
    fired_us: int
    ended_us: int | None
    is_rejected: bool
    link_ends: Sequence[Sequence[str]] = ()
    """The nodes at either end of a faulty link."""

    @property
    def is_instantaneous(self) -> bool:
        """Whether it has no duration."""
        return self.ended_us == self.fired_us

    def is_active_during(self, period: Period) -> bool:
        """Whether this step of a scenario had an effect at any time in a period. A rejected step had none.

        An instantaneous step, such as a restart, counts as active for a second, or for good if its change stays.
        """
        if self.is_rejected or self.fired_us > period.ended_us:
            return False
        if self.is_instantaneous:
            return self.action in _LASTING_OPERATIONS or self.fired_us >= period.began_us - OUTAGE_US
        return self.ended_us is None or self.ended_us >= period.began_us


def steps_of(trace: Sequence[Traced]) -> list[StepPeriod]:
    """Return the steps that act on the cluster or on a client, in the order in which they fired.

    A step is an action of the scenario, such as a fault. One without a duration ends when it fires. `link_ends` has the
    nodes at either end of a faulty link, and is empty for a network partition.
    """
    recorded_steps = Steps.of(trace)
    arguments = {traced.event.step: traced.event.arguments for traced in select(trace, OperationRequested)}
    steps = []
    for execution in recorded_steps.executions.values():
        event, name = execution.event, base_step(execution.event.step)
        if event.action in (*BY_VERB, "reconfigure", "scale"):  # BY_VERB has the actions of the fault catalogue
            text = shown(f"{step_text(event)} {arguments.get(event.step, event.options)}".strip(" →"), _TEXT_LENGTH_MAX)
            is_rejected = name in recorded_steps.refused
            text = f"rejected: {text}" if is_rejected else text
            ended_us = execution.ended_us if _has_duration(execution) else execution.fired_us
            link_ends = () if event.action == "partition" else sides_of(event)
            fired_us = execution.fired_us
            steps.append(
                StepPeriod(name, event.action, event.targets, text, fired_us, ended_us, is_rejected, link_ends)
            )
    return steps


def _has_duration(execution: StepExecution) -> bool:
    """Whether a step stays active after it has fired: a lasting fault, or a change of configs that was undone."""
    is_temporary_change = execution.event.action == "reconfigure" and execution.ended_us is not None
    return is_temporary_change or kind_of(execution.event.action).is_lasting


def last_to_end(steps: Sequence[StepPeriod], period: Period, absent_brokers: Collection[str]) -> StepPeriod | None:
    """Return the scenario's last step whose end may have ended an outage, or None.

    The step must have ended during the outage, or at most `HANDOVER_US` after it. An end in the first half second does
    not count, or in the first half of an outage that is shorter than a second.

    `absent_brokers` were still away when service resumed, so a step on them or on their links did not end the outage.
    Neither did a rolling restart, whose nodes return without help.
    """
    first_us, last_us = period.began_us + min(OUTAGE_US, period.length_us) // 2, period.ended_us + HANDOVER_US

    def are_all_absent(names: Sequence[str]) -> bool:
        return bool(names) and all(name in absent_brokers for name in names)

    def may_have_ended_outage(step: StepPeriod) -> bool:
        has_ended_inside = step.ended_us is not None and first_us < step.ended_us <= last_us
        is_on_absent_brokers = are_all_absent(step.targets) or any(map(are_all_absent, step.link_ends))
        return has_ended_inside and not (is_on_absent_brokers or step.is_rejected or step.action == "rolling-restart")

    return max(filter(may_have_ended_outage, steps), key=lambda step: step.ended_us or 0, default=None)
