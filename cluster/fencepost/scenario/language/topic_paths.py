"""The paths of the files that a scenario's topics name. They are relative to the scenario's own file."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from fencepost.lab.schemas.message_names import split_message
from fencepost.lab.text_files import note_input
from fencepost.scenario.language.document import Document
from fencepost.scenario.language.keys.cluster import FILE_KEYS, is_file_name


def with_absolute_paths(document: Document, folder: Path) -> Document:
    """Return a scenario that no longer depends on its location, and so can be saved or sent to another process."""
    topics = ("cluster", "topics", "*")
    for parents in (topics, ("variants", "*", "patch", *topics)):
        document = _resolved(document, parents, folder)
    return document


def _resolved(part: Any, parents: tuple[str, ...], folder: Path) -> Any:
    """Resolve the paths of the topics below `parents`. A malformed part is left for validation to report."""
    if not isinstance(part, dict):
        return part
    if not parents:
        paths = {key: folder / part[key] for key in FILE_KEYS if is_file_name(part.get(key))}
        for path in paths.values():
            file, _ = split_message(path)
            note_input(file)
        return part | {key: str(path) for key, path in paths.items()}
    keys = [key for key in part if parents[0] in ("*", key)]
    return part | {key: _resolved(part[key], parents[1:], folder) for key in keys}
