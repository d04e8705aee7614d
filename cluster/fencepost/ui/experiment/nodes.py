"""The brokers, controllers and zones of the form, as counts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import count, cycle, islice
from string import ascii_lowercase
from typing import Any

from fencepost.analysis.wording import listed
from fencepost.lab.errors import USAGE, LabError
from fencepost.scenario import Document, ScenarioError
from fencepost.scenario.language.document import read_value
from fencepost.scenario.language.keys.cluster import ClusterSection
from fencepost.scenario.language.node_counts import Nodes, in_racks, is_listed, numbered, racks_of, resized
from fencepost.scenario.language.setting_values import stated_value
from fencepost.ui.experiment.draft import ExperimentDraft
from fencepost.ui.experiment.scenario_text import one_value

BROKERS, CONTROLLERS = NODE_PATHS = ("cluster/brokers", "cluster/controllers")
ZONES = "cluster/zones"
"""A field of the form, and no key of a scenario."""

_DIGITS_MAX = 3


class NodeLayout:
    """The nodes that the form shows. `values` has one value for each path, or those that are varied."""

    def __init__(self, draft: ExperimentDraft) -> None:
        cluster = draft.document.get("cluster")
        self._cluster: Document = cluster if isinstance(cluster, dict) else {}
        self.values: dict[str, list[Any]] = {path: [self._cluster.get(_key(path))] for path in NODE_PATHS}
        for variation in draft.variations:
            for path in filter(NODE_PATHS.__contains__, draft.paths_of(variation.name)):
                self.values[path] = [in_racks(self._cluster, _key(path), read_value(each)) for each in variation.values]

    @property
    def zones(self) -> list[str]:
        """The racks that have a node."""
        return racks_of([*self._listed(BROKERS), *self._listed(CONTROLLERS)])

    def rack_warnings(self, written: Document) -> dict[str, str]:
        """Return a warning for each client's rack that has no node, by path. `written` has the values by path."""
        warnings = {}
        for path, value in written.items():
            racks = map(str, value if isinstance(value, list) else [value])
            is_rack = path.startswith("clients/") and path.endswith("/rack")
            if is_rack and (unknown := [rack for rack in racks if rack not in self.zones]):
                known = f"The nodes are in {listed(self.zones)}" if self.zones else "The nodes have no zones"
                warnings[path] = f"{path}: no node is in {listed(unknown)}. {known}."
        return warnings

    def shown(self, path: str, text: str) -> str:
        """Return a list of nodes as its length, unless that count stands for other nodes."""
        nodes = read_value(text)
        with suppress(LabError):
            if is_listed(nodes) and self._resized(path, len(nodes)) == nodes:
                return str(len(nodes))
        return text

    def written(self, path: str, text: str) -> str:
        """Return a typed count as a list that keeps the nodes' racks and other keys. Raises LabError."""
        if not self._listed(path):
            return text
        with suppress(ScenarioError):
            if is_listed(value := read_value(text)):
                return text
            text = str(_default_count(path)) if value is None else text
        if not (total := _count(text)):
            raise LabError(f"{text} is not a number of {_key(path)}.", "Write one or several, such as 3, 6.", USAGE)
        return one_value(self._resized(path, total))

    def in_zones(self, typed: str) -> tuple[list[str], dict[str, list[str]]]:
        """Return the names of a typed number of zones, and the values that spread the nodes. Raises LabError."""
        if (total := _count(typed or "0")) is None:
            raise LabError(f"{typed} is not a number of zones.", "Write one number, such as 3.", USAGE)
        unused = (name for name in _zone_names() if name not in self.zones)
        zones = [*self.zones, *islice(unused, total)][:total]
        paths = (BROKERS,) if self._cluster.get("combined") is True else NODE_PATHS
        lists = {path: [_as_list(path, value) for value in self.values[path]] for path in paths}
        _require_filled(min(map(len, lists[BROKERS])), total)
        return zones, {path: [one_value(_spread(path, nodes, zones)) for nodes in lists[path]] for path in paths}

    def _listed(self, path: str) -> Nodes:
        stated: Any = self._cluster.get(_key(path))  # a range of counts keeps its racks
        return max(filter(is_listed, self.values[path]), key=len, default=stated if racks_of(stated) else [])

    def _resized(self, path: str, total: int) -> Nodes:
        racks = racks_of(self._listed(BROKERS))
        if path == BROKERS:
            _require_filled(total, len(racks))
        return resized(_key(path), self._listed(path), total, racks)


def without_racks(draft: ExperimentDraft, path: str, text: str) -> str:
    """Return a count as a list of nodes without racks, if as an option it would keep the racks of a draft."""
    has_racks = racks_of(stated_value(draft.document, path.split("/")))
    return one_value(_as_list(path, text)) if has_racks and _count(text) else text


def _require_filled(brokers: int, zones: int) -> None:
    if brokers < zones:
        raise LabError(f"{zones} zones need at least {zones} brokers.", "Use fewer zones, or more brokers.", USAGE)


def _spread(path: str, nodes: Nodes, zones: Sequence[str]) -> Nodes | int:
    if zones:
        return [node | {"rack": zone} for node, zone in zip(nodes, cycle(zones))]
    plain = [{key: value for key, value in node.items() if key != "rack"} for node in nodes]
    return len(plain) if plain == _as_list(path, len(plain)) else plain


def _as_list(path: str, value: Any) -> Nodes:
    if is_listed(value):
        return list(value)
    if not (total := _default_count(path) if value is None else _count(str(value))):
        raise LabError(f"{value} is not a number of {_key(path)}.", "Correct that first.", USAGE)
    return numbered(_key(path), total)


def _count(text: str) -> int | None:
    return int(text) if text.isascii() and text.isdecimal() and len(text) <= _DIGITS_MAX else None


def _zone_names() -> Iterator[str]:
    yield from ascii_lowercase
    yield from (f"zone-{number}" for number in count(len(ascii_lowercase) + 1))


def _key(path: str) -> str:
    return path.rpartition("/")[2]


def _default_count(path: str) -> int:
    return int(ClusterSection.model_fields[_key(path)].default)
