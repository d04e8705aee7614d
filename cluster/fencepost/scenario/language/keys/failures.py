"""The `failures` key of a scenario, and the table of its kinds. A new kind needs only an entry in `KINDS`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field, create_model

from fencepost.lab.quantities import parse_duration_us
from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import Strict
from fencepost.scenario.language.keys.field_types import DurationUs

FAILURES = "failures"
FAILURE_STEP = "failure"
"""The ID of the step that is the failure of a case."""
NO_FAILURE = "no-failure"
UNDER = "under"

Victim = Literal[
    "nothing", "broker", "all-brokers", "controller", "zone", "member", "deployment", "all-clients", "all-nodes", "disk"
]


@dataclass(frozen=True)
class Kind:
    """A kind of standard failure. It has a case for each `victim` whose roles differ. `verb` is their step."""

    victim: Victim
    verb: str
    options: Mapping[str, object] = field(default_factory=dict)
    """The step's other keys."""
    argument: str = ""
    """The verb's argument, if that is more than the victim, which replaces the braces."""
    numbers: Mapping[str, str | None] = field(default_factory=dict)
    """The durations that a user may change, with their defaults, if any. Each is a key of the step too."""
    step_keys: Mapping[str, str] = field(default_factory=dict)
    """The step's key for each number that has another name there."""
    description: str = ""
    """What its numbers mean."""
    has_lagging_cases: bool = False
    """Whether it can lose the records that followers lack."""
    has_aimed_cases: bool = False
    """Whether it does its worst in the short windows of `failure_windows`."""
    is_in_all: bool = True


_MAY_RETURN: Mapping[str, Any] = {
    "numbers": {"down": None},
    "step_keys": {"down": "for"},
    "description": "How long it stays down. By default, it does not come back.",
}

KINDS: Mapping[str, Kind] = {
    NO_FAILURE: Kind("nothing", "", is_in_all=False),
    "broker-crash": Kind("broker", "kill", has_lagging_cases=True, has_aimed_cases=True, **_MAY_RETURN),
    "broker-silent": Kind("broker", "isolate", has_aimed_cases=True),
    "broker-pause": Kind("broker", "pause", numbers={"for": "5s"}, description="How long a broker is frozen."),
    "slow-disk": Kind(
        "broker",
        "disk-slow",
        {"operations": ["write"]},
        numbers={"latency": "500ms", "for": "10s"},
        description="How much longer each write takes, and for how long.",
    ),
    "broker-restart": Kind(
        "all-brokers",
        "rolling-restart",
        {"up": "1s", "rejoin": "10m"},
        numbers={"down": "2s"},
        description="How long each broker stays down.",
    ),
    "controller-crash": Kind("controller", "kill", **_MAY_RETURN),
    "controller-silent": Kind("controller", "isolate"),
    "zone-crash": Kind("zone", "kill", has_lagging_cases=True, has_aimed_cases=True, **_MAY_RETURN),
    "zone-silent": Kind("zone", "isolate", has_aimed_cases=True),
    "consumer-crash": Kind(
        "member",
        "kill",
        numbers={"down": "2s"},
        step_keys={"down": "for"},
        description="How long a member stays down.",
        has_aimed_cases=True,
    ),
    "consumer-pause": Kind(
        "member", "pause", numbers={"for": "5s"}, description="How long a member is frozen.", has_aimed_cases=True
    ),
    "deploy": Kind(
        "deployment",
        "rolling-restart",
        {"surge": "25%", "unavailable": "25%"},  # Kubernetes' defaults
        numbers={"up": "10s"},
        description="How long a new instance takes to become ready.",
    ),
    "connection-silent": Kind("broker", "blackhole", argument="clients -> {}", has_aimed_cases=True),
    "client-cut": Kind(
        "all-clients", "isolate", numbers={"for": "10s"}, description="How long the clients are cut off."
    ),
    "power-loss": Kind(
        "all-nodes",
        "power-off",
        numbers={"down": "2s"},
        step_keys={"down": "for"},
        description="How long the nodes have no power.",
        is_in_all=False,
    ),
    "disk-loss": Kind("disk", "disk-error", is_in_all=False),
}

if TYPE_CHECKING:
    StandardKind = str
else:
    StandardKind = Literal[tuple(KINDS)]

_ALL = "all"
_KindOrAll = StandardKind | Literal["all"]
_LENGTH_US_MAX = 600_000_000


def _length(time_us: int) -> int:
    if not 1000 <= time_us <= _LENGTH_US_MAX:
        raise ValueError("must be from 1ms to 10m")
    return time_us


_Length = Annotated[DurationUs, AfterValidator(_length)]


def _listed_kinds(given: object, remedy: str = "write a list of kinds, such as [no-failure, deploy]") -> Sequence[str]:
    names = [given] if isinstance(given, str) else given
    if not isinstance(names, list) or not names:
        raise ValueError(remedy)
    for name in names:
        if not isinstance(name, str) or name not in KINDS:
            raise ValueError(f"unknown kind of failure {name!r}{did_you_mean(str(name), KINDS)}")
    return names


def _kinds_or_all(given: object) -> Sequence[str] | None:
    remedy = "write all, or a list of kinds such as [broker-crash, deploy]"
    if isinstance(given, list) and _ALL in given:
        further = [name for name in given if name != _ALL]
        return [_ALL, *_listed_kinds(further)] if further else None
    return None if given == _ALL else _listed_kinds(given, remedy)


KindList = Annotated[
    list[StandardKind], BeforeValidator(_listed_kinds, json_schema_input_type=StandardKind | list[StandardKind])
]


class Failures(Strict):
    """The keys of `failures`. The model that validates them adds the numbers of each kind."""

    kinds: Annotated[
        list[_KindOrAll] | None,
        BeforeValidator(_kinds_or_all, json_schema_input_type=Literal["all"] | list[_KindOrAll]),
    ] = Field(default=None, description="By default, all that apply.")
    at: _Length | None = Field(default=None, description="By default, soon after the clients have started.")

    @property
    def is_all(self) -> bool:
        """Whether it has the kinds of `all` that apply."""
        return self.kinds is None or _ALL in self.kinds

    @property
    def named_kinds(self) -> set[str]:
        """The kinds that it names itself, each of which must apply."""
        return set(self.kinds or ()) - {_ALL}

    def numbers_us(self, kind: str) -> dict[str, int]:
        """Return the numbers of a kind, by their keys in its step."""
        numbers = getattr(self, _attribute(kind)).model_dump(by_alias=True) if KINDS[kind].numbers else {}
        return {KINDS[kind].step_keys.get(key, key): time_us for key, time_us in numbers.items() if time_us}


def _attribute(key: str) -> str:
    return f"{key.replace('-', '_')}_"


def _numbers_field(name: str, kind: Kind) -> Any:
    fields: dict[str, Any] = {
        _attribute(key): (_Length | None, None) if text is None else (_Length, parse_duration_us(text))
        for key, text in kind.numbers.items()
    }
    model = create_model(name.title().replace("-", ""), __base__=Strict, __doc__=kind.description, **fields)
    return model, Field(default_factory=model)


if TYPE_CHECKING:
    _WithNumbers = Failures
else:
    _WithNumbers = create_model(
        "Failures",
        __base__=Failures,
        __doc__="The standard failures to try. Each case is a variant, in which the failure is the step `failure`.",
        **{_attribute(name): _numbers_field(name, kind) for name, kind in KINDS.items() if kind.numbers},
    )


def as_mapping(given: Any) -> Any:
    """Return the value of `failures` in its long form."""
    return given if isinstance(given, dict | Failures) else {"kinds": given}


FailuresKey = Annotated[
    _WithNumbers, BeforeValidator(as_mapping, json_schema_input_type=Literal["all"] | list[_KindOrAll] | _WithNumbers)
]
