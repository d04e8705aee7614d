"""Writes docs/reference/kafka.md from the API registry, the list of differences from Kafka, and the config table."""

from __future__ import annotations

import ast
from itertools import pairwise
from pathlib import Path

from tests.parity.kafka_differences import kafka_differences

from fencepost.base import limits
from fencepost.base.config.configs import (
    CLIENT_METRICS_DEFINITIONS,
    DEFINITIONS,
    GROUP_DEFINITIONS,
    OWN_NAMES,
    PROFILES,
    TOPIC_DEFINITIONS,
)
from fencepost.base.config.types import Basis, ConfigDefinition
from fencepost.server.broker.registry import APIS

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/kafka.md"

_LIMITS = (
    "CONNECTIONS_MAX",
    "FRAME_SIZE_BYTES_MAX",
    "REQUEST_ELEMENTS_MAX",
    "STRING_BYTES_MAX",
    "CONNECTION_REPLIES_PENDING_MAX",
    "CONNECTION_BYTES_PENDING_MAX",
    "RECORDS_READ_BYTES_MAX",
    "RECORDS_UNPACKED_BYTES_MAX",
    "PARTITIONS_PER_CLUSTER_MAX",
    "BROKERS_MAX",
    "CONTROLLERS_MAX",
)

_SET_BY_OPTIONS = (
    "fencepost.as.version",
    "fencepost.authorizer.protect.cluster",
    "fencepost.broker.version",
    "fencepost.first.controller.id",
    "fencepost.handoff.time.ms",
    "fencepost.initial.voters",
    "fencepost.loading.time.ms",
    "fencepost.recovery.bytes.per.second",
    "fencepost.replica.placement",
    "fencepost.shutdown.time.ms",
    "fencepost.startup.time.ms",
    "fencepost.trace.records.enable",
    "fencepost.zookeeper.compatibility.enable",
)
"""Configs that an option or a scenario's key sets, so that the page omits them."""

_TEXT = Path(__file__).with_name("kafka_page_template.md").read_text()

_CONFIGS = sorted(
    {
        *DEFINITIONS.values(),
        *TOPIC_DEFINITIONS.values(),
        *GROUP_DEFINITIONS.values(),
        *CLIENT_METRICS_DEFINITIONS.values(),
    },
    key=lambda each: each.name,
)


def page() -> str:
    """Return the expected content of the page."""
    listed = [difference for difference in kafka_differences() if not difference.is_internal]
    differences = [(entry.kafka, entry.fencepost) for entry in listed if not entry.risk]
    risks = [(entry.kafka, entry.fencepost, entry.risk) for entry in listed if entry.risk]
    supported = [config for config in _CONFIGS if config.basis is Basis.EFFECTIVE]
    own = [config for config in supported if config.name in OWN_NAMES]
    kafkas = [config for config in supported if config not in own]
    legacy = [config.name for config in own if config.name.startswith("legacy.")]
    timeouts = [config for config in kafkas if _default(config, "fast") != _default(config, "kafka")]
    others = [config for config in kafkas if config not in timeouts]
    return _TEXT.format(
        apis=", ".join(f"{api.name} {api.oldest}-{api.newest}" for api in APIS),
        departures=_table(("Kafka", "Fencepost"), differences),
        risks=_table(("Kafka", "Fencepost", "Effect"), risks),
        limits=_table(("Limit", "Applies to"), _limits()),
        timeouts=", ".join(_code(f"{each.name}={PROFILES['fast'][each.name]}") for each in timeouts),
        others=", ".join(_names(each) for each in others),
        own=_described([config for config in own if config.name not in (*legacy, *_SET_BY_OPTIONS)]),
    )


def _code(text: str | None) -> str:
    return f"`{text}`" if text else ""


def _names(config: ConfigDefinition) -> str:
    """Return the name by which a topic sets a config, or else the broker's name for it."""
    return _code(config.topic_name or config.name)


def _default(config: ConfigDefinition, profile: str) -> str:
    return _code(PROFILES[profile].get(config.name, config.default))


def _defaults(config: ConfigDefinition) -> str:
    """Return a config's default, followed by that of the fast profile if it differs."""
    default, fast = _default(config, "kafka"), _default(config, "fast")
    return default if fast == default else f"{default} ({fast})"


def _described(configs: list[ConfigDefinition]) -> str:
    rows: list[tuple[str, ...]] = [(_names(config), _defaults(config), config.documentation) for config in configs]
    return _table(("Config", "Default", "Description"), rows)


def _limits() -> list[tuple[str, ...]]:
    """Return the limits that clients can reach, each with the summary of its docstring in the `limits` module."""
    lines = ast.parse(Path(limits.__file__).read_text()).body
    meanings = {
        line.targets[0].id: text.value.value
        for line, text in pairwise(lines)
        if isinstance(line, ast.Assign) and isinstance(line.targets[0], ast.Name)
        if isinstance(text, ast.Expr) and isinstance(text.value, ast.Constant)
    }
    return [(f"{getattr(limits, name):,}", str(meanings[name]).partition("\n\n")[0]) for name in _LIMITS]


def _table(head: tuple[str, ...], rows: list[tuple[str, ...]]) -> str:
    lines = [head, ("---",) * len(head), *rows]
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |" for line in lines)
