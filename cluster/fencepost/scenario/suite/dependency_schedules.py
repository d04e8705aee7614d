"""Make schedules for each dependency of a service, from files in which `dependency` stands for its name."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from fencepost.lab.text_files import read_text
from fencepost.scenario.language.program import REGISTRY
from fencepost.scenario.suite.schedules import Schedule, parse_schedule

FOLDER = "dependencies"
PLACEHOLDER = "dependency"


def dependency_schedules(suite: Path, names: Iterable[str], *, has_registry: bool) -> list[Schedule]:
    """Return the schedules in a suite's subdirectory that apply. Raises LabError."""
    schedules = [
        parse_schedule(path, read_text(path).replace(PLACEHOLDER, name))
        for name in names
        for path in _files(suite, PLACEHOLDER)
    ]
    return schedules + [parse_schedule(path, read_text(path)) for path in _files(suite, REGISTRY) if has_registry]


def _files(suite: Path, word: str) -> Sequence[Path]:
    return sorted((suite / FOLDER).glob(f"*{word}*.yaml"))
