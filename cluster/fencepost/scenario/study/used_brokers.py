"""Runs the rehearsals that choose the brokers of the standard failures."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from fencepost.lab.errors import LabError
from fencepost.runtime.sim import SimulationError
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.broker_targets import (
    BrokerChoice,
    any_broker,
    chosen,
    every_broker,
    unrehearsed,
)
from fencepost.scenario.language.planning.planner import plan_rehearsal, standard_failures
from fencepost.scenario.language.planning.standard_failures import SEEDS
from fencepost.scenario.language.planning.target_support import unsupported_features
from fencepost.scenario.study.broker_roles import choose_brokers
from fencepost.scenario.study.rehearsal import ClusterUse, rehearse

_SEEDS_MAX = 10
_CLIENT_TIMEOUT = re.compile(r"clients/[^/]+/config/[\w.]+\.ms=")


class Rehearsals(NamedTuple):
    """What the cases will run with: each set of overrides on each seed."""

    document: Document
    overrides: Sequence[tuple[str, ...]]
    seeds: range
    is_exact: bool = True
    """Whether they run in the simulator, and on no further seeds."""


BrokerFinder = Callable[[Rehearsals], BrokerChoice]


def without_client_timeouts(overrides: Sequence[str]) -> tuple[str, ...]:
    """Return the overrides that need a rehearsal of their own. How long a client waits gives no broker another role."""
    return tuple(override for override in overrides if not _CLIENT_TIMEOUT.match(override))


def used_brokers(request: Rehearsals, on_progress: Callable[[int, int], None] = lambda *_: None) -> BrokerChoice:
    """Simulate the rehearsals in this process. Raises ScenarioError.

    Before each, `on_progress` gets the number that have finished, and the most that are needed.
    """
    is_exact = request.is_exact and len(request.seeds) <= _SEEDS_MAX
    seed_count = len(request.seeds) if is_exact else min(max(len(request.seeds), SEEDS), _SEEDS_MAX)
    seeds = range(request.seeds.start, request.seeds.start + seed_count)
    planned = []
    distinct = {without_client_timeouts(overrides): overrides for overrides in request.overrides}
    for overrides in distinct.values():
        rehearsal = standard_failures(request.document, overrides, any_broker).rehearsal
        if rehearsal is not None:
            planned.append((plan_rehearsal(request.document, overrides, rehearsal.case), rehearsal))
    if not planned or any(unsupported_features(plan, "sim") for plan, _ in planned):
        return unrehearsed
    all_brokers = {target for plan, _ in planned for target in every_broker(plan)}
    uses: list[ClusterUse] = []
    for seed in seeds:
        for plan, rehearsal in planned:
            on_progress(len(uses), len(seeds) * len(planned))
            try:
                uses.append(rehearse(plan, rehearsal, seed))
            except (LabError, ScenarioError, SimulationError):  # the cases that have this error too will report it
                return unrehearsed
        targets = frozenset(choose_brokers(uses, is_exact=is_exact))
        is_undisturbed = not any(use.is_disturbed for use in uses)
        if is_undisturbed and targets == all_brokers:  # no further seed could add any
            break
    return partial(chosen, targets)
