"""Reads how long Kubernetes and Docker Compose wait for a node to stop, and chooses one value for the cluster."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from fencepost.importer.inventory import Inventory
from fencepost.importer.notes import Notes
from fencepost.importer.yaml_values import config_text, mapping

_KUBERNETES_DEFAULT_S = 30
_COMPOSE_DEFAULT_S = 10
_KUBERNETES_KEY = "terminationGracePeriodSeconds"
_UNITS_MS = {"ns": 1e-6, "us": 1e-3, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000}
_PART = re.compile(r"(\d{1,9}(?:\.\d{1,9})?)(ns|us|ms|s|m|h)", re.ASCII)


def pod_grace_ms(notes: Notes, pool: Mapping[str, Any], kafka: Mapping[str, Any]) -> int:
    """Return the grace period of a Strimzi node pool. Its pod template replaces that of the Kafka resource."""
    template = mapping(pool, "template")
    pod = mapping(template if "pod" in template else mapping(kafka, "template"), "pod")
    if pod.get(_KUBERNETES_KEY) is None:
        return _KUBERNETES_DEFAULT_S * 1000
    if template and "pod" not in template:
        notes.assume(
            f"Assumed that the Kafka resource's {_KUBERNETES_KEY} applies to pools with a template of their own"
        )
    seconds = config_text(pod[_KUBERNETES_KEY])
    if not re.fullmatch(r"[0-9]{1,9}", seconds):
        notes.assume(f"Assumed Kubernetes' default of {_KUBERNETES_DEFAULT_S} s for an invalid value", _KUBERNETES_KEY)
        return _KUBERNETES_DEFAULT_S * 1000
    return int(seconds) * 1000


def service_grace_ms(notes: Notes, service: Mapping[str, Any]) -> int:
    """Return the grace period of a Compose service, which is written as `90s` or `1m30s`."""
    if config_text(service.get("stop_signal")).upper() in ("SIGKILL", "KILL", "9"):
        return 0
    text = config_text(service.get("stop_grace_period")).strip()
    if not text:
        return _COMPOSE_DEFAULT_S * 1000
    if text != "0" and _PART.sub("", text):
        notes.assume(f"Assumed Compose's default of {_COMPOSE_DEFAULT_S} s for an invalid value", "stop_grace_period")
        return _COMPOSE_DEFAULT_S * 1000
    return round(sum(float(number) * _UNITS_MS[unit] for number, unit in _PART.findall(text)))


def cluster_grace(inventory: Inventory) -> str:
    """Return the brokers' shortest grace period as a duration of the scenario language, or empty if none is known."""
    periods_ms = {node.grace_ms for node in inventory.brokers.values() if node.grace_ms is not None}
    if not periods_ms:
        return ""
    if len(periods_ms) > 1:
        inventory.notes.assume("Used the shortest grace period, because it differs between brokers")
    inventory.notes.assume(
        "Assumed that brokers start, recover and shut down at once; add their times beside the grace period in restarts"
    )
    shortest_ms = min(periods_ms)
    return f"{shortest_ms}ms" if shortest_ms % 1000 else f"{shortest_ms // 1000}s"
