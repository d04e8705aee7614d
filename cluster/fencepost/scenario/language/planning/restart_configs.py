"""Turns a cluster's restart times and stated feature levels into the configs that implement them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from fencepost.base.config.initial_levels import LEVEL_CONFIGS
from fencepost.base.features import (
    DEFAULT_VERSION,
    ELR_CONFIG,
    ELR_FEATURE,
    ELR_MIN_METADATA_VERSION,
    INITIAL_LEVEL_CONFIGS,
    METADATA_FEATURE,
    behaves_like,
    supported_features,
    unsupported_level,
)
from fencepost.lab.spec import BrokerSpec
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.keys.cluster import Restarts
from fencepost.server.restart_times import RECOVERY_RATE, SHUTDOWN_TIME, STARTUP_TIME


def restart_properties(restarts: Restarts) -> dict[str, str]:
    """Return the configs for the times that are stated."""
    values = {
        STARTUP_TIME: None if restarts.startup_time is None else restarts.startup_time // 1000,
        RECOVERY_RATE: None if restarts.recovery_rate is None else round(restarts.recovery_rate),
        SHUTDOWN_TIME: None if restarts.shutdown_time is None else restarts.shutdown_time // 1000,
    }
    return {name: str(value) for name, value in values.items() if value is not None}


def feature_properties(levels: Mapping[str, int], brokers: Sequence[BrokerSpec]) -> dict[str, str]:
    """Return the configs for the stated levels. Raises ScenarioError if the cluster could not start with one."""
    newest = behaves_like(broker.version for broker in brokers)
    features = supported_features(newest)
    for name, level in levels.items():
        if name not in LEVEL_CONFIGS or unsupported_level(newest, name, level):
            ranges = ", ".join(
                f"{feature}: {features[feature].oldest} to {features[feature].newest}" for feature in LEVEL_CONFIGS
            )
            raise ScenarioError([f"cluster/features/{name}: {level} is not supported; the features are {ranges}"])
        for broker in brokers:
            if not broker.joins_later and (reason := unsupported_level(broker.version, name, level)):
                problem = f"{broker.name} has version {broker.version or DEFAULT_VERSION}, which {reason}"
                raise ScenarioError([f"cluster/features/{name}: {problem}"])
    if levels.get(METADATA_FEATURE, ELR_MIN_METADATA_VERSION) < ELR_MIN_METADATA_VERSION:
        if levels.get(ELR_FEATURE):
            problem = f"it needs {METADATA_FEATURE} {ELR_MIN_METADATA_VERSION} or higher"
            raise ScenarioError([f"cluster/features/{ELR_FEATURE}: {problem}"])
        levels = {**levels, ELR_FEATURE: 0}
    return _properties(levels)


def _properties(levels: Mapping[str, int]) -> dict[str, str]:
    properties = {}
    for name, level in levels.items():
        if name == ELR_FEATURE:
            properties[ELR_CONFIG] = "true" if level else "false"
        else:
            properties[INITIAL_LEVEL_CONFIGS[name]] = str(level)
    return properties
