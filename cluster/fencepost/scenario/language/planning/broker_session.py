"""The brokers' session timeout. A short one ends an outage sooner, so every answer that shortens it states its risk."""

from __future__ import annotations

from fencepost.base.config.configs import Configs
from fencepost.scenario.language.planning.plan import Plan

BROKER_SESSION = "broker.session.timeout.ms"
SHORT_SESSION_RISK = "healthy brokers can be fenced when the active controller falls silent, or when they pause"
"""A broker needs several heartbeats and request timeouts to find the next controller. More heartbeats hardly help."""


def broker_configs(plan: Plan) -> Configs:
    """Return the configs with which the brokers start."""
    return Configs.of({**plan.cluster.presets, **plan.cluster.properties}, plan.cluster.profile)


def broker_session_ms(plan: Plan) -> int:
    """Return how long the controller waits for a broker's heartbeat."""
    return broker_configs(plan).integer(BROKER_SESSION)


def shortens_broker_session(before: Plan, after: Plan) -> bool:
    """Whether some changes shorten it, be that by its config or by a profile."""
    return broker_session_ms(after) < broker_session_ms(before)


def has_controller_failover(plan: Plan) -> bool:
    """Whether another controller can take over, and fence the brokers that have not found it in time."""
    return len(plan.cluster.controllers) > 1
