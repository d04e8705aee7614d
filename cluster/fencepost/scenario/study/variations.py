"""What a sweep varies: a setting, by its path or a short name, and its values."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fencepost.base.config.configs import TOPIC_DEFINITIONS
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.client_files.precedence import without_unknown
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.config_from import CLIENT_FILES
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.language.setting_names import full_paths
from fencepost.scenario.study.ranges.values import is_range

_TOKEN = re.compile(r""""(?:\\.|[^"\\])*"|'[^']*'|.""", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Variation:
    """`name` is what the user called the setting. Each value is YAML, as after `--set PATH=`, or a range."""

    name: str
    values: tuple[str, ...]

    @property
    def has_range(self) -> bool:
        """Whether a value is written as `LOW..HIGH`."""
        return any(map(is_range, self.values))

    @property
    def stated_values(self) -> list[str]:
        """The values, with the two ends in place of a range."""
        return [end for value in self.values for end in (value.split("..") if is_range(value) else [value])]


def parse_variation(text: str) -> Variation:
    """Read `PATH=VALUE,VALUE`. A comma in brackets or quotes is part of its value. Raises ScenarioError."""
    name, equals, listed = text.partition("=")
    if not equals:
        raise ScenarioError([f"--vary {text!r}: write a setting, =, and values with commas, such as acks=1,all"])
    values, depth = [""], 0
    for token in _TOKEN.findall(listed):
        depth += (token in "([{") - (token in ")]}")
        if token == "," and not depth:
            values.append("")
        else:
            values[-1] += token
    return Variation(name.strip(), tuple(value.strip() for value in values))


def variations_of(values_by_name: Mapping[str, Sequence[object]]) -> list[Variation]:
    """Return the variations that a scenario or a Python caller states. Raises ScenarioError."""
    variations = []
    for name, values in values_by_name.items():
        if not isinstance(values, str):
            variations.append(Variation(name, tuple(map(value_text, values))))
        elif is_range(values):
            variations.append(Variation(name, (values,)))
        else:
            raise ScenarioError([f"sweep/vary/{name}: write a list, such as [1, all], or a range, such as 1s..60s"])
    return variations


def settled_by(variations: Sequence[Variation], document: Document) -> Document:
    """Return a scenario that need not state a varied setting which its clients' files leave unknown."""
    if CLIENT_FILES not in document:
        return document
    return without_unknown(document, [path for each in variations for path in full_paths(each.name, document)])


def value_text(value: object) -> str:
    """Return a value as it is written after `--set PATH=`."""
    is_structured = value is None or isinstance(value, bool | list | tuple | dict)
    return json.dumps(value, ensure_ascii=False) if is_structured else str(value)


def override_warning(path: str, plan: Plan) -> str:
    """Return a warning if a path is a broker config that topics override, or else an empty string."""
    section, _, name = path.rpartition("/")
    if section != "cluster/config":
        return ""
    synonyms = [key for key, config in TOPIC_DEFINITIONS.items() if name in (config.name, *dict(config.otherwise))]
    overriding = [
        f"cluster/topics/{topic_name}/config/{key}"
        for topic_name, topic in plan.scenario.cluster.topics.items()
        for key in synonyms
        if key in topic.config
    ]
    if not overriding:
        return ""
    topics = "a topic that overrides" if len(overriding) == 1 else f"{len(overriding)} topics that override"
    return f"{path} has no effect on {topics} it. Vary or remove {overriding[0]}"
