"""Merges a project file into the scenario that names it with `cluster: {from: FILE}`.

This happens once, when the scenario's file is read. Variants, overrides, sweeps and saved runs see only the merged
cluster, and a document that still has the key is invalid. So the web UI, which plans documents that a link or a request
has given it, never reads a project file.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from fencepost.lab.errors import LabError
from fencepost.lab.text_files import read_text
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, read_document
from fencepost.scenario.language.keys.cluster import FROM
from fencepost.scenario.language.keys.config_from import CONFIG_FROM
from fencepost.scenario.language.node_counts import cluster_patch, with_patch
from fencepost.scenario.language.reduced_imports import reduction_notice
from fencepost.scenario.language.topic_paths import with_absolute_paths
from fencepost.scenario.language.validation_errors import line_of

_CHAIN_MAX = 16

_Notify = Callable[[str], None]


def read_scenario(path: Path) -> Document:
    """Return a scenario that does not depend on its location. Raises LabError if it is unreadable, or ScenarioError."""
    return located(read_document(read_text(path)), path.absolute().parent)


def located(
    document: Document, folder: Path, readers: tuple[Path, ...] = (), *, on_reduction: _Notify | None = None
) -> Document:
    """Resolve a scenario's paths against a folder, and merge its project and client files in. Raises ScenarioError.

    `readers` are the project files that led to this one. A malformed part is left for validation to report.
    `on_reduction` gets a sentence each time that a reduced import is merged in.
    """
    document = with_absolute_paths(document, folder)
    own = document.get("cluster", {})
    if "lesson" in document or not isinstance(own, dict):  # a lesson must work where its author's files are missing
        return document
    if _names_client_files(document):
        from fencepost.scenario.language.client_files.config_from import with_client_files  # noqa: PLC0415 (slow)

        document = with_client_files(document, folder)
    if FROM in own:
        document = document | {"cluster": _merged(own, folder, readers, on_reduction)}
    if not isinstance(document.get("variants"), dict):
        return document
    variants = dict(document["variants"])
    for name, variant in variants.items():
        match variant:
            case {"patch": {"cluster": {"from": file, **changes}}}:
                try:
                    wanted = _changed(_merged(own | {FROM: file}, folder, readers, on_reduction), changes)
                except ScenarioError as error:
                    raise ScenarioError([f"variant {name}: {problem}" for problem in error.problems]) from None
                patch = variant["patch"] | {"cluster": cluster_patch(document.get("cluster", {}), wanted)}
                variants[name] = variant | {"patch": patch}
    return document | {"variants": variants}


def _names_client_files(part: object) -> bool:
    return isinstance(part, dict) and (CONFIG_FROM in part or any(map(_names_client_files, part.values())))


def read_project(path: Path, *, notify: _Notify | None = None) -> Document:
    """Return the validated `cluster` of a project file. Raises ScenarioError, whose problems name that file.

    `notify` gets a sentence if the file is a scenario that has more to run than its cluster, or a reduced import.
    """
    document, cluster = _read_project(path, (), notify)
    if notify and (unused := [key for key in ("clients", "steps", "expect") if document.get(key)]):
        notify(f"Only `fencepost run` uses these keys of {path.name}: {', '.join(unused)}")
    return cluster


def _read_project(path: Path, readers: tuple[Path, ...], on_reduction: _Notify | None) -> tuple[Document, Document]:
    """Return the whole file, and its validated `cluster`."""
    from fencepost.scenario.language.planning.planner import make_plan  # noqa: PLC0415 (slow, and most files need none)

    try:
        text = read_text(path)
    except LabError as error:
        raise ScenarioError([f"{error.cause} {error.remedy}"]) from None
    if path.resolve() in readers:
        raise ScenarioError([f"{path} includes itself: remove one `from`"])
    if len(readers) >= _CHAIN_MAX:
        raise ScenarioError([f"more than {_CHAIN_MAX} files include each other"])
    try:
        document = located(
            read_document(text), path.absolute().parent, (*readers, path.resolve()), on_reduction=on_reduction
        )
        plan = make_plan(document)
    except ScenarioError as error:
        raise ScenarioError([_in_file(path, text, problem) for problem in error.problems]) from None
    cluster: Document | None = plan.document.get("cluster")
    if cluster is None:
        raise ScenarioError([f"{path} has no `cluster`: describe the topics there"])
    if on_reduction and (notice := reduction_notice(path, plan.scenario.imported, plan.cluster)):
        on_reduction(notice)
    return document, cluster


def _merged(own: Document, folder: Path, readers: tuple[Path, ...], on_reduction: _Notify | None) -> Document:
    """Return the cluster of a section's project file, with the section's other keys merged over it."""
    file, changes = own[FROM], {key: value for key, value in own.items() if key != FROM}
    if not isinstance(file, str) or not file.strip() or "\0" in file:
        raise ScenarioError([f"cluster/{FROM}: name one file, such as ../dev.yaml"])
    try:
        _, stated = _read_project(folder / file, readers, on_reduction)
        return _changed(stated, changes)
    except ScenarioError as error:
        raise ScenarioError([f"cluster/{FROM}: {problem}" for problem in error.problems]) from None


def _changed(cluster: Document, changes: object) -> Document:
    changed: Document = with_patch({"cluster": cluster}, {"cluster": changes})["cluster"]
    return changed


def _in_file(path: Path, text: str, problem: str) -> str:
    line = line_of(text, problem)
    return f"{path}: {problem}" if line is None else f"{path}:{line}: {problem}"
