"""Selects the configs that a scenario can use.

This is an allowlist: a value is copied only if its name is known, it has an effect, and it is valid.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from fencepost.base.config.releases import ConfigTable
from fencepost.base.config.types import Basis
from fencepost.base.errors import KafkaError
from fencepost.importer.inventory import Inventory
from fencepost.importer.notes import Notes
from fencepost.tools.errors import usage

_NAME = re.compile(
    r"[a-z][a-z0-9]{0,24}(?:\.[a-z0-9_-]{1,25})+|listeners|port|retries|opts|partitioner|debug|log_level"
)
_SECURITY = re.compile(r"ssl|sasl|password|secret|token|jaas|auth|principal|security|super\.users|\.acl\b|credential")
_DURABILITY = re.compile(r"min\.insync|min\.isr|replication\.factor|unclean\.leader\.election\.enable")
_IRRELEVANT = re.compile(
    r"^(?:listener|log4j|tools\.log4j|jmx|advertised|kafka\.rest|rest)\.|^(?:port|host\.name)$|opts$"
    r"|metric|telemetry|monitor|license|schema\.registry|message\.format\.version|inter\.broker\.protocol\.version"
)
"""Among the configs that the release does not have, those that cannot affect placement or durability."""

_RELEVANT_BUT_NOT_MODELED = (
    *("remote.storage.enable", "remote.log.storage.system.enable", "cordoned.log.dirs"),
    *("create.topic.policy.class.name", "controller.quorum.auto.join.enable", "offsets.commit.required.acks"),
)
_REASONS = {
    Basis.GIVEN: "Fencepost assigns addresses and directories",
    Basis.ABSENT: "not supported",
    Basis.IDLE: "no effect in Fencepost",
}


def server_configs(given: Mapping[str, str], table: ConfigTable, inventory: Inventory) -> dict[str, str]:
    """Return the usable broker or topic configs. Raises LabError for an invalid value that decides durability."""
    kept, notes, version = {}, inventory.notes, inventory.version
    for name, value in without_secrets(given, notes).items():
        definition = table.in_release(version).get(name)
        if name.startswith("zookeeper."):
            notes.omit("ZooKeeper settings", name)
        elif definition is None:
            # A vendor's broker or an older release may read it.
            record = notes.omit if _IRRELEVANT.search(name) else notes.cannot_apply
            record(f"not a Kafka {version} config", name)
        elif name in _RELEVANT_BUT_NOT_MODELED and value not in ("", definition.default):
            notes.cannot_apply("not supported", name)
        elif definition.basis is not Basis.EFFECTIVE:
            notes.omit(_REASONS[definition.basis], name)
        elif name in ("log.dirs", "metadata.log.dir"):
            notes.omit(_REASONS[Basis.GIVEN], name)
        elif name.endswith(".throttled.replicas"):
            notes.omit("belongs to a reassignment", name)
        else:
            try:
                definition.check(name, definition.kept(value), in_lab=True)
                kept[name] = definition.kept(value)
            except KafkaError:
                if _DURABILITY.search(name):
                    raise invalid_value(name) from None
                notes.cannot_apply("the value is a placeholder, invalid or not supported", name)
    return kept


def without_secrets(given: Mapping[str, str], notes: Notes) -> dict[str, str]:
    """Return the entries that look like configs, except security settings."""
    kept = {}
    for name, value in given.items():
        if not _NAME.fullmatch(name):  # a stray line of a key or password is parsed as a name
            notes.assume("Assumed that entries which do not look like Kafka configs have no effect")
        elif _SECURITY.search(name):
            notes.omit("security settings are never copied", name)
        else:
            kept[name] = value
    return kept


def invalid_value(name: str) -> Exception:
    """Return the error for a config on whose value the results depend."""
    return usage(f"The value of {name} is invalid or a placeholder.", "The results depend on it: give its real value.")
