"""Adds slow restarts and rolling upgrades to a generated schedule, for a scenario that states what they need."""

from __future__ import annotations

from random import Random

from fencepost.base.config.configs import Configs
from fencepost.base.features import (
    BROKER_VERSIONS,
    DEFAULT_VERSION,
    ELR_FEATURE,
    GROUP_FEATURE,
    METADATA_FEATURE,
    SHARE_FEATURE,
    TRANSACTION_FEATURE,
    behaves_like,
    supported_features,
)
from fencepost.scenario.explore.steps import StepList, log_uniform
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.planning.plan import Plan
from fencepost.server.restart_times import RECOVERY_RATE, SHUTDOWN_TIME, STARTUP_TIME

_UPGRADES = (METADATA_FEATURE, TRANSACTION_FEATURE, ELR_FEATURE, GROUP_FEATURE, SHARE_FEATURE)
_DOWNGRADES = (TRANSACTION_FEATURE, ELR_FEATURE)
"""Disabling a group protocol would only stop its clients."""
_ROLL_MARGIN_MS = 100
"""A roll that other faults delay is ended this long before the duration, or the run would be inconclusive."""


def add_restarts_and_upgrades(
    plan: Plan, rng: Random, steps: StepList, *, loses_data: bool, keeps_release: bool = False
) -> None:
    """Add the steps that the cluster calls for. Nothing is drawn for a cluster without restart times and versions.

    In a run that `loses_data`, every other shutdown must be clean and ELR must stay enabled.
    """
    configs = Configs.of(plan.cluster.properties, plan.cluster.profile)
    session_ms = min(configs.integer("broker.session.timeout.ms"), steps.duration_ms // 4)
    start_ms = session_ms + configs.integer(STARTUP_TIME)
    if not loses_data and any(map(configs.integer, (STARTUP_TIME, RECOVERY_RATE, SHUTDOWN_TIME))):
        for _ in range(rng.randint(1, 2)):
            _interrupted_restart(rng, steps, start_ms, configs.integer(SHUTDOWN_TIME))
    if not keeps_release and any(broker.version for broker in plan.cluster.brokers):
        _rolling_upgrade(plan, rng, steps, start_ms, may_downgrade=not loses_data)


def _interrupted_restart(rng: Random, steps: StepList, start_ms: int, shutdown_ms: int) -> None:
    """Restart a broker with a grace period that may be too short, then strike while it starts or recovers."""
    grace = f"{rng.uniform(0, 1.5 * shutdown_ms + 100):.0f}ms"
    first = steps.at(rng.uniform(0.05, 0.5) * steps.duration_ms, {"restart": "one(brokers)", "grace": grace})
    target = rng.choice((steps.targets_of(first), steps.targets_of(first), "one(brokers)", "active-controller"))
    strike: Document = rng.choice(({"kill": target}, {"stop": target, "grace": grace}, {"pause": target}))
    steps.after(first, shutdown_ms + rng.uniform(0, 2 * start_ms), strike, log_uniform(rng, 50, start_ms))


def _rolling_upgrade(plan: Plan, rng: Random, steps: StepList, start_ms: int, *, may_downgrade: bool) -> None:
    """Upgrade the nodes in turn, then the features. The controller rejects a level that comes too early."""
    brokers = sum(not broker.joins_later for broker in plan.cluster.brokers)
    turn_ms = rng.uniform(0.1, 1) * min(2 * start_ms, steps.duration_ms / (2 * brokers))
    is_beyond_default = behaves_like(broker.version for broker in plan.cluster.brokers) != DEFAULT_VERSION
    version = BROKER_VERSIONS[-1] if is_beyond_default else DEFAULT_VERSION
    features = supported_features(version)
    roll = {"rolling-restart": "brokers", "version": version, "down": "100ms", "up": f"{turn_ms:.0f}ms"}
    rolled_ms = brokers * turn_ms + start_ms
    at_ms = rng.uniform(100, 1000)
    lasts_ms = steps.duration_ms - at_ms - _ROLL_MARGIN_MS
    first = steps.at(at_ms, roll, lasts_ms)
    left_ms = max(1000, steps.duration_ms - 1000 - rolled_ms)
    times_ms = sorted(rolled_ms + rng.uniform(-0.1, 0.8) * left_ms for _ in _UPGRADES)
    for name, time_ms in zip(_UPGRADES, times_ms, strict=True):
        steps.after(first, max(0, time_ms), {"feature": {"upgrade": name, "to": features[name].initial}})
        if may_downgrade and name in _DOWNGRADES and rng.random() < 0.4:
            lower = {"downgrade": name, "to": rng.randrange(features[name].initial)}
            steps.after(first, max(0, time_ms) + rng.uniform(0, 0.5) * left_ms, {"feature": lower})
    if not plan.cluster.combined:
        controller_turn_ms = brokers * turn_ms / len(plan.cluster.controllers)
        steps.after(first, 0, {**roll, "rolling-restart": "controllers", "up": f"{controller_turn_ms:.0f}ms"}, lasts_ms)
