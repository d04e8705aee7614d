"""Keeps one project's file from deleting the records of another. Projects share a cluster by using the same name.

The files in one directory are one project. A topic belongs to the project whose file created it, or else to the first
that declared it. Another project may declare it too, but needs `--adopt` to delete its records or its groups' offsets.
Release 0.14.0 recorded every file that declared a topic, so a topic may have two owners, and then both need `--adopt`.

A topic that no file has declared was created by hand or by a client. It counts as a project's only if it was created
while that project, and no other, used the cluster.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping, Sequence

from fencepost.analysis.wording import first_few
from fencepost.base.ids import is_internal_topic
from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.lab.spec import TopicSpec
from fencepost.project.deleting_configs import ConfigChange
from fencepost.project.state import AppliedFile, CurrentState, DesiredState

_PATH_LENGTH_MAX = 1000
_TOPICS_SHOWN_MAX = 20

_Claims = dict[str, set[str]]
"""Topics that are not, or may not be, a project's own, by the reason."""


def recorded_files(state: CurrentState, desired: DesiredState) -> dict[str, AppliedFile] | None:
    """Return the value of `Applied.files` once `desired` is applied. Deleted topics are dropped."""
    if not desired.file:
        return state.applied.files
    declared, existing = _declared(desired), _existing(state)
    if desired.adopts:
        return {desired.file: AppliedFile(tuple(sorted(declared if desired.resets else declared | existing)))}
    files = {
        path: AppliedFile(_among(file.topics, existing), _among(file.earlier_topics, existing))
        for path, file in (state.applied.files or {}).items()
    }
    of_others = {topic for path in _other_projects(state, desired) for topic in files[path].topics}
    topics = (declared - of_others).union(files.get(desired.file, AppliedFile()).topics)
    earlier = _earlier_topics(state, desired.file) - topics
    return files | {desired.file: AppliedFile(tuple(sorted(topics)), tuple(sorted(earlier)))}


def require_resettable(state: CurrentState, desired: DesiredState) -> None:
    """Raise LabError (usage) if a reset could delete records or offsets that are not the project's own."""
    if desired.adopts:
        return
    files = state.applied.files
    if files is not None and not any(_is_same_project(path, desired.file) for path in files):
        cause = f"{_shown(desired.file)} was never applied to cluster {state.name}, so it cannot reset it."
        raise _rejection([cause, *other_files(state, desired)])
    claims = _foreign_topics(state, desired)
    reason = "Created before this file was first applied"
    if files is None:
        reason = "Not in this file, and the cluster has no record of who created them"
    claims[reason] = (_earlier_topics(state, desired.file) & _unowned(state, desired)).difference(*claims.values())
    if lines := list(_lines(claims, _existing(state))):
        cause = f"A reset of cluster {state.name} would delete topics that {_shown(desired.file)} does not own:"
        command = f"fencepost topic delete TOPIC{name_flag(state.name)}"
        raise _rejection([cause, *lines], f"Delete those that are no longer needed with `{command}`.")


def require_harmless_configs(
    state: CurrentState, desired: DesiredState, topics: Sequence[TopicSpec], broker_defaults: Mapping[str, str]
) -> None:
    """Raise LabError (usage) if valid new configs could delete another project's records or offsets.

    `topics` and the dynamic `broker_defaults` are as the plan leaves them.
    """
    claims = {} if desired.adopts or not desired.file else _foreign_topics(state, desired)
    foreign = {topic for claimed in claims.values() for topic in claimed}
    if not foreign:
        return
    change = ConfigChange(state, desired, topics, broker_defaults)
    causes = {name: [*change.deleting_records(name), *change.deleting_offsets] for name in sorted(foreign)}
    if harmed := {name for name in causes if causes[name]}:
        configs = ", ".join(dict.fromkeys(config for name in causes for config in causes[name]))
        cause = f"Changing {configs} could delete another project's data in cluster {state.name}:"
        remedy = "State the value that these topics have now. Set a stricter one only for the file's own topics."
        raise _rejection([cause, *_lines(claims, harmed)], remedy)


def other_files(state: CurrentState, desired: DesiredState) -> Iterator[str]:
    """Yield a line for each file of another project that was applied to the cluster."""
    for path, file in _other_projects(state, desired).items():
        yield f"  The cluster follows {_shown(path)}, with {_names(file.topics) or 'no topics of its own'}."


def other_owners(state: CurrentState, desired: DesiredState, topic: str) -> list[str]:
    """Return the files of other projects that a topic belongs to."""
    files = {} if desired.adopts else _other_projects(state, desired)
    return [_shown(path) for path, file in files.items() if topic in file.topics]


def _is_same_project(file: str, other: str) -> bool:
    return os.path.dirname(file) == os.path.dirname(other)


def _other_projects(state: CurrentState, desired: DesiredState) -> dict[str, AppliedFile]:
    files = state.applied.files or {}
    return {path: file for path, file in files.items() if not _is_same_project(path, desired.file)}


def _earlier_topics(state: CurrentState, file: str) -> set[str]:
    """Return the topics that existed before any file of a project was applied. For a new project, that is all."""
    files = state.applied.files or {}
    return _existing(state).intersection(
        *(files[path].earlier_topics for path in files if _is_same_project(path, file))
    )


def _unowned(state: CurrentState, desired: DesiredState) -> set[str]:
    """Return the topics that no file has declared, not even this one."""
    files = state.applied.files or {}
    return _existing(state).difference(_declared(desired), *(file.topics for file in files.values()))


def _foreign_topics(state: CurrentState, desired: DesiredState) -> _Claims:
    existing, unowned, claims = _existing(state), _unowned(state, desired), {}
    for path, file in _other_projects(state, desired).items():
        claims[f"Declared by {_shown(path)}"] = existing.intersection(file.topics)
        claims[f"Created while {_shown(path)} was in use"] = unowned - _earlier_topics(state, path)
    return claims


def _lines(claims: _Claims, affected: set[str]) -> Iterator[str]:
    return (f"  {reason}: {_names(topics & affected)}" for reason, topics in claims.items() if topics & affected)


def _rejection(lines: list[str], *remedies: str) -> LabError:
    advice = [
        *remedies,
        "For another project, start its own cluster: add --name NAME and --port 0.",
        "If the checkout has moved, or all of the cluster's data is this project's, repeat the command with --adopt.",
    ]
    return LabError("\n".join([*lines, "Nothing was changed."]), "\n".join(advice), USAGE)


def _declared(desired: DesiredState) -> set[str]:
    return {topic.name for topic in desired.spec.topics}


def _existing(state: CurrentState) -> set[str]:
    return {name for name in state.image.topics if not is_internal_topic(name)}


def _among(topics: Collection[str], others: Collection[str]) -> tuple[str, ...]:
    return tuple(name for name in topics if name in others)


def _names(topics: Collection[str]) -> str:
    return ", ".join(first_few(sorted(topics), _TOPICS_SHOWN_MAX))


def _shown(path: str) -> str:
    return shown(path, _PATH_LENGTH_MAX)
