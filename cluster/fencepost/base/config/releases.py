"""The configs that a Kafka release has, with its defaults and limits."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from fencepost.base.config import release_changes
from fencepost.base.config.types import ConfigDefinition, read_table
from fencepost.base.features import BROKER_VERSIONS, DEFAULT_VERSION
from fencepost.base.kafka_releases import (
    RELEASES,
    SINCE_ZOOKEEPER,
    is_at_least,
    newest_release,
    oldest_release,
    release_for_clients,
)

ADDED_IN = {name: release for release, names in release_changes.ADDED.items() for name in names.split()}
REMOVED_IN = {name: release for release, names in release_changes.REMOVED.items() for name in names.split()}

_REPLACED = {
    release: {definition.name: definition for definition in read_table(text)}
    for release, text in release_changes.BEFORE.items()
}

CHANGED_NAMES = frozenset(name for replaced in _REPLACED.values() for name in replaced)
"""The broker configs whose definition depends on the release."""

_FUTURE_TIMESTAMP_LIMIT = "log.message.timestamp.after.max.ms"


class ConfigTable(dict[str, ConfigDefinition]):
    """The configs that one type of resource has in any release, by name."""

    def __init__(self, definitions: Mapping[str, ConfigDefinition]) -> None:
        super().__init__(definitions)
        self._by_release: dict[str, Mapping[str, ConfigDefinition]] = {}

    def in_release(self, release: str) -> Mapping[str, ConfigDefinition]:
        """Return the configs that a `config_release` has, as it defines them."""
        if release not in self._by_release:
            self._by_release[release] = {
                name: defined_in(release, definition)
                for name, definition in self.items()
                if not why_missing(name, release)
            }
        return self._by_release[release]


def config_release(values: Mapping[str, str]) -> str:
    """Return the release whose configs a node with these values has. The oldest known one stands for all before it."""
    stated = release_for_clients(values)
    if stated in BROKER_VERSIONS or stated == SINCE_ZOOKEEPER:
        return stated
    return BROKER_VERSIONS[0] if stated and stated in RELEASES else DEFAULT_VERSION


def defined_in(release: str, newest: ConfigDefinition) -> ConfigDefinition:
    """Return a config with the type, default, limits and update mode that it has in a release."""
    if release == SINCE_ZOOKEEPER:
        return _widened(defined_in(newest_release(release), newest), defined_in(oldest_release(release), newest))
    for changed_in, replaced in _REPLACED.items():
        if newest.name in replaced and not is_at_least(release, changed_in):
            return replace(
                replaced[newest.name],
                documentation=newest.documentation,
                basis=newest.basis,
                topic_name=newest.topic_name,
                group_name=newest.group_name,
                lab_least=newest.lab_least,
            )
    return newest


def _widened(current: ConfigDefinition, older: ConfigDefinition) -> ConfigDefinition:
    """Return a definition that also accepts the numbers, and by default the records, that an older one accepts."""
    if current.name == _FUTURE_TIMESTAMP_LIMIT:
        return older
    if current.ranges == older.ranges:
        return current
    if not current.ranges or not older.ranges:
        return replace(current, ranges=())
    minimums, maximums = zip(*current.ranges, *older.ranges, strict=True)
    return replace(current, ranges=((min(minimums), max(maximums)),))


def client_defaults(release: str) -> dict[str, str]:
    """Return the defaults in which a release's Java clients differ from the newest."""
    defaults: dict[str, str] = {}
    for changed_in, replaced in release_changes.CLIENT_DEFAULTS_BEFORE.items():
        if not is_at_least(release, changed_in):
            defaults = replaced | defaults
    return defaults


def is_removed(name: str, release: str) -> bool:
    """Whether a release, or one before it, removed a config."""
    return name in REMOVED_IN and is_at_least(oldest_release(release), REMOVED_IN[name])


def why_missing(name: str, release: str) -> str:
    """Return why a release lacks a config that another one has, or else an empty string."""
    if is_removed(name, release):
        return f"Kafka {REMOVED_IN[name]} removed it, and the version here is {release}"
    if name in ADDED_IN and not is_at_least(release, ADDED_IN[name]):
        return f"Kafka {ADDED_IN[name]} added it, and the version here is {release}"
    return ""
