"""The warnings of commands that set a config which has no effect."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from fencepost.base.config.configs import DEFINITIONS, GROUP_DEFINITIONS, TOPIC_DEFINITIONS
from fencepost.base.config.ignored import ignored_configs
from fencepost.base.config.releases import ConfigTable
from fencepost.base.features import BROKER_VERSIONS
from fencepost.cli.show import say

if TYPE_CHECKING:
    from fencepost.tools.client.protocol_client import ProtocolClient

_TABLES = {"brokers": DEFINITIONS, "groups": GROUP_DEFINITIONS, "topics": TOPIC_DEFINITIONS}


def warn_of_ignored(table: ConfigTable, values: Mapping[str, str], release: str, *, is_dynamic: bool = False) -> None:
    """Print a warning for each value that has no effect on a cluster of Fencepost's."""
    for warning in ignored_configs(table, values, release, is_dynamic=is_dynamic):
        say(f"Warning: {warning}.")


def warn_if_cluster_ignores(client: ProtocolClient, entity_type: str, values: Mapping[str, str]) -> None:
    """Do the same for the values that a tool has set. Its cluster may be Apache Kafka, which applies them."""
    from fencepost.tools.admin.configs import ConfigCalls

    table = _TABLES[entity_type]
    may_be_ignored = any(ignored_configs(table, values, version, is_dynamic=True) for version in BROKER_VERSIONS)
    if may_be_ignored and (release := ConfigCalls(client).fencepost_release()):
        warn_of_ignored(table, values, release, is_dynamic=True)


def warn_unless_apache_kafka(client: ProtocolClient, warnings: Sequence[str]) -> None:
    """Print warnings that apply to every release of a cluster of Fencepost's."""
    from fencepost.tools.admin.configs import ConfigCalls

    if warnings and ConfigCalls(client).fencepost_release():
        for warning in warnings:
            say(f"Warning: {warning}.")
