"""Reads and writes the value of `faults=`: "random", a list of kinds, or a list of faults."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from pydantic import ValidationError

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.lab.quantities import parse_duration_us
from fencepost.scenario.explore.application_faults import KINDS, MOMENTS, TARGETS, TimedFault, allowed_verbs
from fencepost.scenario.language.keys.steps import FullStep
from fencepost.scenario.language.validation_errors import describe_error_detail
from fencepost.testing.schedules.selection import catalogue

FaultsArgument = str | Sequence[str] | Sequence[Mapping[str, Any]]
Listed = TimedFault | str
"""A fault, or the name of a schedule."""
FailingSends = Literal["any", "first", "none"]
"""Which sends random faults are meant to fail: any, only a producer's first to each topic, or none."""

_EXAMPLE = '{"kill": "billing", "for": "1s", "on": "commit 3 of billing"}'
_VALID = f'Write "random", a list of kinds ({", ".join(KINDS)}), or a list of faults such as [{_EXAMPLE}].'
_TRIGGER = re.compile(r"(?P<moment>\S+) (?P<number>[1-9][0-9]*) of (?P<machine>.+?)(?: \+ (?P<delay>\S+))?")
_STEP_ONLY = ("id", "at", "after", "when", "every")


@dataclass(frozen=True, slots=True)
class FaultChoice:
    """Random faults of some `kinds` (of all if there are none), or else the `listed` faults.

    A seed can have several numbered draws. The `spared` machines trigger no random faults.
    """

    kinds: tuple[str, ...] = ()
    listed: tuple[TimedFault, ...] | None = None
    draw: int = 0
    spared: frozenset[str] = frozenset()
    failing_sends: FailingSends = "any"
    aims_kills: bool = True
    schedule: str | None = None
    """The schedule to play. None lets the seed choose, and an empty string plays none."""
    abandoned: tuple[tuple[str, str], ...] = ()
    """The schedule of an earlier draw, and why its run does not count."""
    is_control: bool = False
    """Whether the schedule spares the application: gaps follow its input, and a broker returns once it has finished."""

    @property
    def may_fail_sends(self) -> bool:
        """Whether the faults are random, and include rejected writes."""
        return self.listed is None and "fail" in allowed_verbs(self.kinds).get("requests", ())

    @property
    def may_crash_clients(self) -> bool:
        """Whether the kinds include a kill, a stop or a pause of a machine."""
        return bool(allowed_verbs(self.kinds).get("clients"))


def read_faults(given: FaultsArgument) -> FaultChoice:
    """Parse the argument. Raises ValueError."""
    if given == "random":
        return FaultChoice()
    items: list[Any] = list(given) if isinstance(given, list | tuple) else []
    if items and all(isinstance(item, Mapping) for item in items):
        return listed_choice([_read_schedule(item) if "schedule" in item else _read_fault(item) for item in items])
    if not items or not all(item in KINDS for item in items):
        raise ValueError(f"faults={given!r} is not valid. {_VALID}")
    targets = list(allowed_verbs(items))
    for verb in items:
        if verb not in TARGETS and not any(verb in TARGETS[target] for target in targets):
            valid = ", ".join(dict.fromkeys(verb for target in targets for verb in TARGETS[target]))
            raise ValueError(f"faults={given!r}: {verb} is no fault of {' or '.join(targets)}. Those are: {valid}.")
    return FaultChoice(kinds=tuple(items))


def listed_choice(items: Sequence[Listed]) -> FaultChoice:
    """Return the choice of exactly these. Raises ValueError."""
    names = [item for item in items if isinstance(item, str)]
    if len(names) > 1:
        raise ValueError(f"faults: a run plays one schedule, not {' and '.join(names)}. Write a test for each.")
    faults = tuple(item for item in items if isinstance(item, TimedFault))
    return FaultChoice(listed=faults, schedule=names[0] if names else "")


def _read_schedule(given: Mapping[str, Any]) -> str:
    name, names = str(given["schedule"]), [schedule.name for schedule in catalogue()]
    if len(given) > 1:
        raise ValueError(f"faults: {given!r}: a schedule has its own steps and triggers. Remove the other keys.")
    if not any(f"{name}-".startswith(f"{start}-") for start in names):  # a variant adds the name of a topic
        raise ValueError(f"faults: a simulated test has no schedule {name!r}. It has {', '.join(names)}.")
    return name


def _read_fault(given: Mapping[str, Any]) -> TimedFault:
    step = {key: value for key, value in given.items() if key != "on"}
    trigger = _TRIGGER.fullmatch(str(given.get("on")))
    try:
        if trigger is None or trigger["moment"] not in MOMENTS or not step.keys().isdisjoint(_STEP_ONLY):
            raise ValueError(f'its only trigger is "on", as in {_EXAMPLE}. The events are {", ".join(MOMENTS)}')
        if step.keys().isdisjoint(BY_VERB):
            raise ValueError("it has no verb, such as kill: `fencepost faults --catalogue` lists them")
        FullStep.model_validate({"id": "fault", "at": "0s", **step})
        delay_ms = parse_duration_us(trigger["delay"] or "0s") // 1000
    except ValidationError as error:
        raise ValueError(f"faults: {given!r}: {'; '.join(map(describe_error_detail, error.errors()))}") from None
    except ValueError as error:
        raise ValueError(f"faults: {given!r}: {error}") from None
    return TimedFault(step, trigger["machine"], trigger["moment"], int(trigger["number"]), delay_ms)


def fault_text(fault: Listed) -> str:
    """Return a fault as an item of `faults=`."""
    if isinstance(fault, str):
        return json.dumps({"schedule": fault})
    delay = f" + {fault.delay_ms}ms" if fault.delay_ms else ""
    keys = {**fault.step, "on": f"{fault.moment} {fault.number} of {fault.machine}{delay}"}
    text = json.dumps(keys, ensure_ascii=False)
    return repr(keys) if any(isinstance(value, bool) or value is None for value in keys.values()) else text


def faults_text(faults: Sequence[Listed]) -> str:
    """Return the argument that injects these faults."""
    return f"faults=[{', '.join(map(fault_text, faults))}]"
