"""Copies the schemas and records of a run's topics into its folder, so that it replays without the originals.

topic-files/
    orders-records/orders.jsonl
    orders-value-schema/order.avsc    with the files that it imports
"""

from __future__ import annotations

import glob
import shutil
from pathlib import Path

from fencepost.lab.output_files import own_files, remove_own, require_own, safe_name, writing
from fencepost.lab.schemas.message_names import split_message, with_message
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.workloads.topic_files import read_topic_schema

FOLDER = "topic-files"


def copy_patterns(plan: Plan, place: Path, subfolder: str = FOLDER) -> list[str]:
    """Return the files below `place` that `with_copied_files` would write or delete. Raises LabError."""
    sources, _ = _copies(plan, place, subfolder)
    if not sources:
        return []
    in_use = {source.resolve() for source in sources.values()}  # a scenario may name an earlier copy
    earlier = [path for path in own_files(place / subfolder) if path.resolve() not in in_use]
    new = [copy for copy, source in sources.items() if copy.resolve() != source.resolve()]
    return [glob.escape(path.relative_to(place).as_posix()) for path in dict.fromkeys((*earlier, *new))]


def with_copied_files(document: Document, plan: Plan, place: Path, subfolder: str = FOLDER) -> Document:
    """Copy the files, and return the document with their paths from `place`. Raises OSError and LabError."""
    sources, topics = _copies(plan, place, subfolder)
    if not topics:
        return document
    patterns = copy_patterns(plan, place, subfolder)
    require_own(place, patterns)
    remove_own(place, patterns)  # a schema could find an outdated type in the copies of an earlier run
    for copy, source in sources.items():
        if copy.resolve() != source.resolve():
            with writing(copy.parent, [glob.escape(copy.name)]):
                shutil.copyfile(source, copy)
    saved: Document = patched(document, {"cluster": {"topics": topics}})
    return saved


def _copies(plan: Plan, place: Path, subfolder: str) -> tuple[dict[Path, Path], dict[str, dict[str, str]]]:
    """Return the source of each copy, and the topics' keys that name the copies."""
    sources: dict[Path, Path] = {}
    saved_paths: dict[str, str] = {}  # topics may share a file
    topics: dict[str, dict[str, str]] = {}
    for name, topic in plan.scenario.cluster.topics.items():
        for key, file in topic.files.items():
            if file not in saved_paths:
                folder = Path(subfolder, safe_name(f"{name}-{key}"))
                files = {Path(file).name: Path(file)} if key == "records" else read_topic_schema(name, file).tree.files
                sources |= {place / folder / relative: source for relative, source in files.items()}
                _, message = split_message(file)
                saved_paths[file] = with_message((folder / next(iter(files))).as_posix(), message)
            topics.setdefault(name, {})[key] = saved_paths[file]
    return sources, topics
