"""Make schedules for each dependency of a service, from files in which `dependency` stands for its name."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import product
from pathlib import Path

from fencepost.lab.errors import USAGE, LabError
from fencepost.runtime.desktop_files import is_desktop_file
from fencepost.scenario.language.document import read_document
from fencepost.scenario.language.keys.field_types import IDENTIFIER
from fencepost.scenario.language.programs.program import REGISTRY
from fencepost.service.suite.catalogue import schedule_text
from fencepost.service.suite.output_schedules import for_topic
from fencepost.service.suite.schedules import SERVICE, FaultSchedule, parse_schedule

FOLDER = "dependencies"
PLACEHOLDER = "dependency"
_SINK = "sink"
_RESERVED = (SERVICE, "brokers", "controllers", "nodes", REGISTRY)


def dependency_schedules(
    suite: Path,
    names: Collection[str],
    *,
    has_registry: bool,
    sinks: Collection[str] = (),
    error_topics: Sequence[str] = (),
) -> list[FaultSchedule]:
    """Return the schedules in a suite's subdirectory that apply. Raises LabError.

    `error_topics` are the service's dead-letter topics, and those that may be retry topics.
    """
    names = list(dict.fromkeys([*names, *sinks]))
    if reserved := [name for name in names if name in _RESERVED]:
        cause = f"A dependency or a sink cannot be named {reserved[0]}, which means something else in a schedule."
        raise LabError(cause, "Choose another name, such as db.", USAGE)
    if invalid := [name for name in names if not re.fullmatch(IDENTIFIER, name)]:
        cause = f"--dependency: the name {invalid[0]!r} must be in lower case, with dashes between words."
        raise LabError(cause, "For example: db=localhost:5432", USAGE)
    schedules = [
        _from_template(path, schedule_text(path).replace(PLACEHOLDER, name))
        for name in names
        for path in _files(suite, PLACEHOLDER)
    ]
    schedules += [
        _from_template(path, re.sub(rf"\b{_SINK}\b", name, schedule_text(path)))
        for name in sinks
        for path in _files(suite, _SINK)
    ]
    # A sink is also a dependency. Its own version of a schedule replaces the one with the same name.
    schedules = _for_each_topic({schedule.name: schedule for schedule in schedules}.values(), error_topics)
    return schedules + [parse_schedule(path, schedule_text(path)) for path in _files(suite, REGISTRY) if has_registry]


def covers_error_path(suite: Path) -> bool:
    """Whether a suite tests the durability of dead letters. A copy without those files gets no such variants either."""
    return bool(_files(suite, "-and-leader-loss"))


def _for_each_topic(schedules: Collection[FaultSchedule], topics: Sequence[str]) -> list[FaultSchedule]:
    """Replace each schedule that tests the acks of one topic with a variant for each of `topics`."""
    by_name = {schedule.name: schedule for schedule in schedules if not schedule.verify.needs_weak_acks}
    originals = (schedule for schedule in schedules if schedule.verify.needs_weak_acks)
    for original, topic in product(originals, dict.fromkeys(topics)):
        variant = for_topic(original, topic, f"{original.description}, in {topic}", by_name)
        by_name[variant.name] = replace(variant, is_for_error_path=True)
    return list(by_name.values())


def _from_template(path: Path, text: str) -> FaultSchedule:
    return replace(parse_schedule(path, text), template=read_document(schedule_text(path))["name"])


def _files(suite: Path, word: str) -> Sequence[Path]:
    return sorted(path for path in (suite / FOLDER).glob(f"*{word}*.yaml") if not is_desktop_file(path.name))
