"""The manual's table of what each Kafka release changes, from the tables that the nodes use."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from fencepost.base.config.configs import DEFINITIONS, GROUP_DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.release_changes import CLIENT_DEFAULTS_BEFORE
from fencepost.base.config.types import LONG_MAX, Basis, ConfigDefinition
from fencepost.base.features import BROKER_VERSIONS, UNKNOWN, supported_features
from fencepost.base.kafka_releases import RULES
from fencepost.client.producer.config import ProducerConfig

_TABLES = {"broker": DEFINITIONS, "topic": TOPIC_DEFINITIONS, "group": GROUP_DEFINITIONS}


def table() -> str:
    """Return the table, in which each release is compared with the one before it."""
    rows = [("From", "Subject", "Change"), ("---",) * 3]
    rows.append((BROKER_VERSIONS[0], "Feature levels", ", ".join(_levels("", BROKER_VERSIONS[0]))))
    for before, release in pairwise(BROKER_VERSIONS):
        rules = [rule for rule in RULES if rule.since == release]
        cells = [
            *(("Behavior", rule.change) for rule in rules if rule.is_modelled),
            ("Feature levels", ", ".join(_levels(before, release))),
            ("Defaults", "; ".join(_defaults(before, release))),
            ("**Not modelled**", ". ".join(rule.change for rule in rules if not rule.is_modelled)),
        ]
        rows += [(release, subject, text) for subject, text in cells if text]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def _levels(before: str, release: str) -> Iterator[str]:
    earlier = supported_features(before) if before else {}
    for name, feature in supported_features(release).items():
        if feature != earlier.get(name, UNKNOWN):
            optional = "" if feature.initial == feature.newest else f" (up to {feature.newest})"
            yield f"`{name}` {feature.initial}{optional}"


def _applied_in_both(
    resource: str, before: str, release: str
) -> Iterator[tuple[str, ConfigDefinition, ConfigDefinition]]:
    earlier = _TABLES[resource].in_release(before)
    for name, definition in _TABLES[resource].in_release(release).items():
        if name in earlier and definition.basis is Basis.EFFECTIVE:
            yield name, earlier[name], definition


def _defaults(before: str, release: str) -> Iterator[str]:
    for name, old, new in _applied_in_both("broker", before, release):
        if old.default != new.default:
            yield f"`{name}={new.default}`, was {'unlimited' if old.default == str(LONG_MAX) else f'`{old.default}`'}"
    for name, default in CLIENT_DEFAULTS_BEFORE.get(release, {}).items():
        yield f"a client's `{name}={getattr(ProducerConfig, name.replace('.', '_'))}`, was `{default}`"
