"""One Python method for each verb of the fault catalogue, shared by `Cluster`, `AioCluster`, `Sim` and `Lab`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypedDict, TypeVar

from fencepost.base.fault_catalogue import CATALOGUE, FaultKind
from fencepost.lab.faults.fault_methods import FaultMethods

R = TypeVar("R")

_STEP_OPTIONS = ("id", "timeout", "optional", "client_ids")


class FaultVerbs(ABC, FaultMethods[R]):
    """Provides `kill(...)`, `power_off(...)`, `elect(...)` and so on. A subclass implements `_inject`.

    The first argument is what follows the verb in a scenario step. An operator step also takes its mapping as keywords:
    `elect(preferred="orders-0")`.
    """

    _default_victim: str | None = None
    """The variable that `kill` binds when it is given no `as_`."""

    @abstractmethod
    def _inject(self, verb: str, argument: Any, options: dict[str, Any]) -> R:
        """Inject a fault. `options` have Python's spelling, such as `as_` and `for_`."""


def scenario_keys(keywords: Mapping[str, Any]) -> dict[str, Any]:
    """Spell Python keywords as a scenario does: `for_` as `for`, `replication_factor` as `replication-factor`."""
    return {name.rstrip("_").replace("_", "-"): value for name, value in keywords.items()}


def summary(kind: FaultKind) -> str:
    """Return the docstring of a verb's method."""
    options = f" Options: {', '.join(kind.options)}." if kind.options else ""
    return f"{kind.text[0].upper()}{kind.text[1:]}.{options}"


def _method(kind: FaultKind) -> Callable[..., Any]:
    def inject(
        self: FaultVerbs[R],
        targets: Any = None,
        *,
        as_: str | None = None,
        for_: str | None = None,
        selector: Any = None,  # `selector` and `sides` are Lab's names for `targets`
        sides: Any = None,
        **options: Any,
    ) -> R:
        if targets is None and kind.takes == "operation":
            targets = scenario_keys({name: options.pop(name) for name in list(options) if name not in _STEP_OPTIONS})
        elif targets is None:
            targets = sides if kind.takes == "sides" else selector
        if targets is None:
            raise TypeError(f"{inject.__name__}() needs a target, such as 'b1' or 'leader(orders-0)'")
        options |= {"as_": self._default_victim if as_ is None and kind.verb == "kill" else as_, "for_": for_}
        return self._inject(
            kind.verb, targets, {name: option for name, option in options.items() if option not in (None, "")}
        )

    inject.__name__ = inject.__qualname__ = kind.verb.replace("-", "_")
    inject.__doc__ = summary(kind)
    return inject


for _kind in CATALOGUE:
    setattr(FaultVerbs, _kind.verb.replace("-", "_"), _method(_kind))


class TopicKeys(TypedDict, total=False):
    """The keywords of `create_topic` that only a create-topic step has."""

    topic: str
    replicas: Sequence[str | Sequence[str]]


def topic_keys(name: str | Mapping[str, Any], partitions: int, **keys: Any) -> dict[str, Any]:
    """Return the mapping of a create-topic step for a call of `create_topic`, which also has positional arguments."""
    given = scenario_keys({"partitions": None if partitions == 1 else partitions, **keys})
    first = {"topic": name} if isinstance(name, str) else name
    return {**first, **{key: value for key, value in given.items() if value is not None}}
