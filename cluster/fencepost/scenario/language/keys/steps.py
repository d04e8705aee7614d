"""The schema of a step: its trigger and one action. Actions and their options come from the fault catalogue."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import BeforeValidator, Field, create_model, model_validator

from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE, CHOICES, OPTIONS
from fencepost.lab.faults.actions import join_selectors, name_sides
from fencepost.lab.faults.instances import Strategy
from fencepost.lab.faults.options import check_option_names, check_settings, parse_option
from fencepost.lab.operations.models import OPERATIONS, TAKES_NAME_ALONE
from fencepost.lab.strict_models import BuiltOnUse, Strict, TextList
from fencepost.scenario.language.keys.clients import INSTANCES_MAX
from fencepost.scenario.language.keys.field_types import IDENTIFIER, DurationUs, Identifier
from fencepost.scenario.language.keys.reconfiguration import Reconfiguration
from fencepost.scenario.language.keys.rollout import RestartSettings

ACTIONS = (*BY_VERB, "heal", "reconfigure", "scale")


_WRITTEN_AS: Mapping[str, Any] = {
    "count": int,
    "flag": bool,
    "words": str | list[str],
    "share": str | float,
    "version": str | float,
    "partitions": str | int | list[str | int],
}
"""The JSON Schema types of the option kinds that are not strings."""

_PERIOD_US_MIN = 1_000


class Every(Strict):
    """A repeating trigger: every `period`, plus or minus `jitter`, `count` times or until the run ends."""

    period: DurationUs
    jitter: DurationUs = 0
    count: int | None = Field(None, ge=1)

    @model_validator(mode="after")
    def _time_passes(self) -> Every:
        if self.period == 0:
            raise ValueError("a period of 0s would never end: write how often, such as 15s")
        if self.period < _PERIOD_US_MIN:
            raise ValueError(f"a period of {self.period}us is below the limit: write 1ms or more")
        return self


def _every(given: object) -> object:
    return {"period": given} if isinstance(given, str | int) else given


def _time(given: object) -> object:
    """Reject the values of the other triggers with their corrected line."""
    if isinstance(given, str) and re.search("[<>=]", given):
        raise ValueError(f"{given!r} is not a duration: write `when: {given}`")
    if isinstance(given, str) and re.match(rf"{IDENTIFIER}(\.end| *\+)", given):
        raise ValueError(f"{given!r} is not a duration: write `after: {given}`")
    return given


def _rollout_limit(given: object) -> int | str:
    if not re.fullmatch("[0-9]{1,9}%?", text := str(given)):
        raise ValueError(f"write a number of instances or a whole percentage, such as 1 or 25%, not {given!r}")
    number = int(text.removesuffix("%"))
    return f"{number}%" if number and text.endswith("%") else number


_RolloutLimit = Annotated[int | str, BeforeValidator(_rollout_limit)]


class Step(Strict):
    """One step: a trigger, at most one action, and an optional name for its targets."""

    id: Identifier = Field("step", description="by default step-1, step-2 and so on, by position")
    at: Annotated[DurationUs, BeforeValidator(_time, json_schema_input_type=str)] | None = None
    after: str | None = None
    every: Annotated[Every, BeforeValidator(_every, json_schema_input_type=str | Every)] | None = None
    when: str | None = None
    timeout: DurationUs = 30_000_000
    on_timeout: Literal["skip", "fire"] = Field("skip", description="what the step does if `when` does not come true")
    heal: str | None = None
    reconfigure: Reconfiguration | None = None
    scale: str | None = Field(None, description="start or gracefully stop the highest instances of this client")
    to: int | None = Field(None, ge=0, le=INSTANCES_MAX, description="with scale: the new number of instances")
    surge: _RolloutLimit | None = Field(
        None, description="with rolling-restart: how many extra instances may run, such as 1 or 25% (rounded up)"
    )
    unavailable: _RolloutLimit | None = Field(
        None, description="with rolling-restart: how many instances may be missing, such as 1 or 25% (rounded down)"
    )
    set_: RestartSettings | None = Field(None, description="with rolling-restart: keys for the restarted clients")
    lost: bool = Field(
        False, description="with kill: the clients are gone, so their own waits and records do not count"
    )
    for_: DurationUs | None = None
    as_: Identifier | None = None
    optional: bool = Field(False, description="whether the run can pass if this step has no effect")
    note: str = ""

    @property
    def actions(self) -> tuple[str, ...]:
        """The actions that are set, by their names in the language."""
        return tuple(name for name in ACTIONS if getattr(self, _attribute(name)) is not None)

    def argument(self, action: str) -> Any:
        """Return the argument of an action."""
        return getattr(self, _attribute(action))

    @property
    def settings(self) -> Mapping[str, Any]:
        """The parsed values of the options that are set."""
        given = {name: getattr(self, _attribute(name)) for name in OPTIONS}
        return {name: value for name, value in given.items() if value is not None}

    @property
    def strategy(self) -> Strategy | None:
        """The limits of a rolling restart that replaces instances under new names."""
        if self.surge is None and self.unavailable is None:
            return None
        return Strategy(self.surge or 0, self.unavailable or 0)

    @model_validator(mode="after")
    def _one_trigger_one_action(self) -> Step:
        if len(self.actions) > 1:
            raise ValueError(f"a step has one action, not {' and '.join(self.actions)}")
        self._check_trigger()
        if not self.actions and self.when is None and not self.note:
            raise ValueError(
                "a step needs an action (kill, partition, slow, ...: `fencepost faults --catalogue`), a when or a note"
            )
        self._check_options()
        self._check_instance_keys()
        return self

    def _check_instance_keys(self) -> None:
        if self.lost and ("kill" not in self.actions or self.for_ is not None):
            raise ValueError("lost is for a kill without for")
        if (self.scale is None) != (self.to is None):
            raise ValueError("scale: CLIENT and to: NUMBER must be used together")
        if "rolling-restart" not in self.actions and (self.strategy is not None or self.set_ is not None):
            raise ValueError("surge, unavailable and set are for rolling-restart")
        if self.strategy is None:
            return
        if not self.surge and not self.unavailable:
            raise ValueError("surge and unavailable are both 0, so no instance could be replaced: raise one of them")
        if isinstance(self.unavailable, str) and int(self.unavailable.removesuffix("%")) > 100:
            raise ValueError(f"unavailable is at most 100%, not {self.unavailable}")
        if "down" in self.settings:
            raise ValueError(
                "with surge or unavailable, a replacement starts at once: "
                "leave down out, and set up to how long it takes to become ready"
            )
        if self.every is not None and self.every.count is None:
            raise ValueError("each surge needs new names: limit it, as in every: {period: 30s, count: 3}")

    def _check_trigger(self) -> None:
        if self.at is None and self.after is None and self.when is None and self.every is None:
            raise ValueError("a step needs a trigger: at, after, every or when")
        if self.at is not None and (self.after is not None or self.when is not None):
            raise ValueError("at cannot be combined with other triggers; after and when may be combined")
        if self.on_timeout == "fire" and self.when is None:
            raise ValueError("on-timeout is for a step with when")
        if self.every is not None and self.when is not None:
            raise ValueError("every cannot be combined with when; use at or after to set its start")

    def _check_options(self) -> None:
        verb = self.actions[0] if self.actions else ""
        kind = BY_VERB.get(verb)
        if kind is None:
            check_option_names(verb or "a step without an action", (), list(self.settings))
        else:
            check_settings(kind, self.settings)
        if self.optional and not verb:
            raise ValueError("optional is for a step that does something; other steps are always optional")
        if self.for_ is not None and self.reconfigure is not None:
            self.reconfigure.check_temporary()
        elif self.for_ is not None and (kind is None or not kind.is_lasting):
            raise ValueError(f"{verb or 'a step without an action'} has no undo, so for: does not apply")
        if self.as_ is not None and (kind is None or kind.takes == "operation"):
            raise ValueError(f"as: names a fault's targets, and {verb or 'a step without an action'} has none")


def _attribute(name: str) -> str:
    """Return the attribute name for a scenario key, such as `power_off` for `power-off`."""
    return name.replace("-", "_")


def _action_type(verb: str) -> Any:
    kind = BY_VERB[verb]
    if kind.takes == "sides":
        return Annotated[
            dict[str, TextList],
            BeforeValidator(name_sides, json_schema_input_type=dict[str, TextList] | list[TextList]),
        ]
    if kind.takes == "nodes":
        return Annotated[str, BeforeValidator(join_selectors, json_schema_input_type=str | list[str])]
    if verb in TAKES_NAME_ALONE:  # the JSON Schema must allow that too
        model = OPERATIONS[verb]
        return Annotated[model, BeforeValidator(lambda given: given, json_schema_input_type=str | model)]
    return Annotated[OPERATIONS[verb], BuiltOnUse(OPERATIONS[verb])] if kind.takes == "operation" else str


def _fields() -> dict[str, Any]:
    fields: dict[str, Any] = {}
    for kind in CATALOGUE:
        text = f"{kind.text}. Example: {kind.example}" if kind.example else kind.text
        fields[_attribute(kind.verb)] = (_action_type(kind.verb) | None, Field(None, description=text))
    for option in OPTIONS.values():
        written = Literal[CHOICES[option.kind]] if option.kind in CHOICES else _WRITTEN_AS.get(option.kind, str)
        parser = BeforeValidator(partial(parse_option, option.name), json_schema_input_type=written)
        fields[_attribute(option.name)] = (Annotated[object, parser] | None, Field(None, description=option.text))
    return fields


if TYPE_CHECKING:
    FullStep = Step
else:
    FullStep = create_model("Step", __base__=Step, __doc__=Step.__doc__, **_fields())
