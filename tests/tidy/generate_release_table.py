"""The manual's table of what each Kafka release changes, from the tables that the nodes use."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from fencepost.base import kafka_releases
from fencepost.base.config.configs import DEFINITIONS, GROUP_DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.release_changes import CLIENT_DEFAULTS_BEFORE
from fencepost.base.config.types import LONG_MAX, Basis, ConfigDefinition
from fencepost.base.features import BROKER_VERSIONS, UNKNOWN, supported_features
from fencepost.client.producer.config import ProducerConfig

_TABLES = {"broker": DEFINITIONS, "topic": TOPIC_DEFINITIONS, "group": GROUP_DEFINITIONS}
_RULES = [rule for rule in vars(kafka_releases).values() if isinstance(rule, kafka_releases.Rule)]
_NOT_MODELLED = (
    ("4.0", "ZooKeeper is removed. Here, 3.9 always uses KRaft"),
    ("4.0", "In a mixed quorum, one 3.9 voter ends a pre-vote at once. Here, it only grants its own"),
    ("4.0", "The group coordinator is rewritten. Here, 3.9 has the new one"),
    ("4.0", "Without ELR, a broker that registers again leaves its ISRs. Here, it does so in 3.9 too"),
    ("4.2", "Streams groups (KIP-1071) are missing"),
    ("4.2", "Controllers cannot join the voters automatically (KIP-853)"),
    ("4.3", "Log directories cannot be cordoned (KIP-1066)"),
    ("4.3", "A group gets a new assignment at most once a second (KIP-1263). Here, it never waits"),
    ("4.4", "Dead-letter topics of share groups (KIP-1191) are missing"),
    ("4.4", "Controllers cannot be unregistered (KIP-1312)"),
)


def table() -> str:
    """Return the table, in which each release is compared with the one before it."""
    rows = [("From", "Subject", "Change"), ("---",) * 3]
    rows.append((BROKER_VERSIONS[0], "Feature levels", ", ".join(_levels("", BROKER_VERSIONS[0]))))
    for before, release in pairwise(BROKER_VERSIONS):
        cells = [
            *(("Behavior", rule.change) for rule in _RULES if rule.since == release),
            ("Feature levels", ", ".join(_levels(before, release))),
            ("Defaults", "; ".join(_defaults(before, release))),
            ("**Not modelled**", ". ".join(change for since, change in _NOT_MODELLED if since == release)),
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
