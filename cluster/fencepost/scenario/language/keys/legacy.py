"""The `legacy` switches of a cluster. Each disables one safety mechanism through a broker config."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec import Struct

from fencepost.lab.selectors import did_you_mean
from fencepost.scenario.errors import ScenarioError


class Switch(Struct, frozen=True):
    """The value that selects a switch, the KIP that introduced the mechanism, and the config that disables it."""

    word: str
    kip: str
    config: str
    value: str


SWITCHES: Mapping[str, Switch] = {
    "truncation": Switch("high-watermark", "KIP-101", "legacy.truncation", "high-watermark"),
    "epoch-lookup": Switch("once", "KIP-279", "legacy.epoch.lookup", "once"),
    "consumer-fencing": Switch("none", "KIP-320", "legacy.consumer.fencing", "none"),
    "high-watermark": Switch("isr", "KIP-497", "legacy.high.watermark", "isr"),
    "transaction-verification": Switch("none", "KIP-890", "transaction.partition.verification.enable", "false"),
    "eligible-leader-replicas": Switch("none", "KIP-966", "eligible.leader.replicas.enable", "false"),
}


def legacy_properties(wanted: Mapping[str, str]) -> dict[str, str]:
    """Return the broker configs of a `legacy:` block. Raises ScenarioError for an unknown switch or value."""
    properties: dict[str, str] = {}
    for name, word in wanted.items():
        switch = SWITCHES.get(name)
        if switch is None:
            raise ScenarioError([f"cluster/legacy/{name}: no such switch{did_you_mean(name, tuple(SWITCHES))}"])
        if word != switch.word:
            raise ScenarioError([f"cluster/legacy/{name}: write {switch.word} to disable this part of {switch.kip}"])
        properties[switch.config] = switch.value
    return properties
