"""Writes docs/reference/kafka.md from the API registry, the list of differences from Kafka, and the config table."""

from __future__ import annotations

import ast
from itertools import pairwise
from pathlib import Path

from fencepost.base import limits
from fencepost.base.config.configs import (
    CLIENT_METRICS_DEFINITIONS,
    DEFINITIONS,
    GROUP_DEFINITIONS,
    OWN_NAMES,
    PROFILES,
    TOPIC_DEFINITIONS,
)
from fencepost.base.config.releases import ADDED_IN, REMOVED_IN, why_missing
from fencepost.base.config.types import Basis, ConfigDefinition
from fencepost.base.features import DEFAULT_VERSION
from fencepost.server.broker import APIS
from fencepost.server.broker.kafka_differences import kafka_differences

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

_FOR_SECOND_OPINIONS = (
    "fencepost.first.controller.id",
    "fencepost.handoff.time.ms",
    "fencepost.loading.time.ms",
    "fencepost.replica.placement",
)
"""Configs that `--on sim,kafka` sets, and users do not. The page only names them."""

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
    group_timeouts = [config for config in timeouts if config.name.startswith("group.")]
    per_topic = [config for config in kafkas if config.topic_name and config not in timeouts]
    others = [config for config in kafkas if config not in timeouts and config not in per_topic]
    return _TEXT.format(
        apis=_table(("API", "Versions"), [(api.name, f"{api.oldest}-{api.newest}") for api in APIS]),
        departures=_table(("Kafka", "Fencepost"), differences),
        risks=_table(("Kafka", "Fencepost", "Effect"), risks),
        limits=_table(("Limit", "Applies to"), _limits()),
        timeouts=_described([config for config in timeouts if config not in group_timeouts]),
        group_timeouts=_table(("Config", "Default"), [(_code(each.name), _defaults(each)) for each in group_timeouts]),
        per_topic=_table(("Config", "Default"), [(_with_topic_name(each), _defaults(each)) for each in per_topic]),
        others=_table(("Config", "Default"), [(_with_releases(each.name), _defaults(each)) for each in others]),
        own=_described([config for config in own if config.name not in (*legacy, *_FOR_SECOND_OPINIONS)]),
        legacy=", ".join(map(_code, legacy)),
        second_opinion=", ".join(map(_code, _FOR_SECOND_OPINIONS)),
        ignored=_by_reason(Basis.IDLE),
        rejected=_by_reason(Basis.ABSENT),
        given=", ".join(_code(each.name) for each in _CONFIGS if each.basis is Basis.GIVEN),
    )


def _code(text: str | None) -> str:
    return f"`{text}`" if text else ""


def _names(config: ConfigDefinition, is_marked: bool = True) -> str:
    """Return a config's name, followed by that of its topic or group config if it differs."""
    name = _with_releases(config.name) if is_marked else _code(config.name)
    alias = config.topic_name or config.group_name
    if config.is_topic_only or config.is_group_only or alias in (None, "", config.name):
        return name
    return f"{name} ({_code(alias)})"


def _releases(name: str) -> str:
    """Return the releases that have a config, or an empty string if the default one does."""
    if not why_missing(name, DEFAULT_VERSION):
        return ""
    return f"before {REMOVED_IN[name]}" if name in REMOVED_IN else f"from {ADDED_IN[name]}"


def _with_releases(name: str) -> str:
    return f"{_code(name)} {_releases(name)}".rstrip()


def _by_release(configs: list[ConfigDefinition]) -> str:
    """List the default release's configs, and then the others under the releases that have them."""
    lists = []
    for releases in sorted({_releases(config.name) for config in configs}):
        names = ", ".join(_names(each, is_marked=False) for each in configs if _releases(each.name) == releases)
        lists.append(f"{releases.capitalize()}: {names}" if releases else names)
    return ". ".join(lists)


def _default(config: ConfigDefinition, profile: str) -> str:
    return _code(PROFILES[profile].get(config.name, config.default))


def _defaults(config: ConfigDefinition) -> str:
    """Return a config's default, followed by that of the fast profile if it differs."""
    default, fast = _default(config, "kafka"), _default(config, "fast")
    return default if fast == default else f"{default} ({fast})"


def _with_topic_name(config: ConfigDefinition) -> str:
    if config.is_topic_only:
        return f"{_code(config.name)} (topics only)"
    return _names(config)


def _described(configs: list[ConfigDefinition]) -> str:
    rows: list[tuple[str, ...]] = [(_names(config), _defaults(config), config.documentation) for config in configs]
    return _table(("Config", "Default", "Description"), rows)


def _by_reason(basis: Basis) -> str:
    configs: dict[str, list[ConfigDefinition]] = {}
    for config in _CONFIGS:
        if config.basis is basis:
            configs.setdefault(config.documentation, []).append(config)
    rows: list[tuple[str, ...]] = [(why[0].upper() + why[1:], _by_release(each)) for why, each in configs.items()]
    return _table(("Reason", "Configs"), rows)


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
