"""The `failures` key of a scenario: which standard failures to try, and their few numbers."""

from __future__ import annotations

from typing import Annotated, Any, Literal, get_args

from pydantic import AfterValidator, BeforeValidator, Field

from fencepost.lab.selectors import did_you_mean
from fencepost.lab.strict_models import Strict
from fencepost.scenario.language.keys.field_types import DurationUs

StandardKind = Literal[
    "broker-crash",
    "broker-silent",
    "broker-pause",
    "slow-disk",
    "broker-restart",
    "controller-crash",
    "controller-silent",
    "zone-crash",
    "zone-silent",
    "consumer-crash",
    "consumer-pause",
    "deploy",
]
KINDS: tuple[StandardKind, ...] = get_args(StandardKind)

FAILURES = "failures"
FAILURE_STEP = "failure"
"""The ID of the step that is the failure of a case."""

_ALL = "all"
_LENGTH_US_MAX = 600_000_000


def _length(time_us: int) -> int:
    if not 1000 <= time_us <= _LENGTH_US_MAX:
        raise ValueError("must be from 1ms to 10m")
    return time_us


_Length = Annotated[DurationUs, AfterValidator(_length)]


class Pause(Strict):
    """How long a process is frozen."""

    for_: _Length = 5_000_000


class SlowDisk(Strict):
    """How much longer each write takes, and for how long."""

    latency: _Length = 500_000
    for_: _Length = 10_000_000


class BrokerRestart(Strict):
    """How long each broker stays down."""

    down: _Length = 2_000_000


class ConsumerCrash(Strict):
    """How long the member stays down."""

    down: _Length = 2_000_000


class Deploy(Strict):
    """How long a new instance takes to become ready."""

    up: _Length = 10_000_000


def _kinds(given: object) -> object:
    if given == _ALL:
        return None
    names = [given] if isinstance(given, str) else given
    if not isinstance(names, list) or not names:
        raise ValueError("write all, or a list of kinds such as [broker-crash, deploy]")
    for name in names:
        if name not in KINDS:
            raise ValueError(f"unknown kind of failure {name!r}{did_you_mean(str(name), KINDS)}")
    return names


class Failures(Strict):
    """The standard failures to try. Each case becomes a variant, in which the failure is the step `failure`."""

    kinds: Annotated[
        list[StandardKind] | None, BeforeValidator(_kinds, json_schema_input_type=Literal["all"] | list[StandardKind])
    ] = Field(default=None, description="By default, all that apply.")
    at: _Length | None = Field(default=None, description="By default, soon after the clients have started.")
    broker_pause: Pause = Field(default_factory=Pause)
    slow_disk: SlowDisk = Field(default_factory=SlowDisk)
    broker_restart: BrokerRestart = Field(default_factory=BrokerRestart)
    consumer_crash: ConsumerCrash = Field(default_factory=ConsumerCrash)
    consumer_pause: Pause = Field(default_factory=Pause)
    deploy: Deploy = Field(default_factory=Deploy)


def as_mapping(given: Any) -> Any:
    """Return the value of `failures` in its long form."""
    return given if isinstance(given, dict | Failures) else {"kinds": given}


FailuresKey = Annotated[
    Failures, BeforeValidator(as_mapping, json_schema_input_type=Literal["all"] | list[StandardKind] | Failures)
]
