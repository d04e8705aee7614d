"""Keeps one project's file from deleting the records of another. Projects share a cluster by using the same name.

A cluster records each file that was applied to it. A topic that a file does not declare is another's if another file
declared it, or if it existed before this file was first applied. Any other topic was created while the file was in use,
so a reset deletes it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from fencepost.analysis.wording import first_few
from fencepost.base.ids import is_internal_topic
from fencepost.base.plain_text import shown
from fencepost.lab.errors import USAGE, LabError
from fencepost.lab.home import name_flag
from fencepost.project.state import AppliedFile, CurrentState, DesiredState

_PATH_LENGTH_MAX = 1000
_TOPICS_SHOWN_MAX = 20


def recorded_files(state: CurrentState, desired: DesiredState) -> dict[str, AppliedFile] | None:
    """Return the value of `Applied.files` once `desired` is applied. Deleted topics are dropped."""
    if not desired.file:
        return state.applied.files
    declared, existing = _declared(desired), _existing(state)
    if desired.adopts:
        return {desired.file: AppliedFile(tuple(sorted(declared)))}
    files = {
        path: AppliedFile(_among(file.topics, existing), _among(file.earlier_topics, existing))
        for path, file in (state.applied.files or {}).items()
    }
    own = files.get(desired.file, AppliedFile(earlier_topics=tuple(existing)))
    topics, earlier = declared.union(own.topics), set(own.earlier_topics) - declared
    return files | {desired.file: AppliedFile(tuple(sorted(topics)), tuple(sorted(earlier)))}


def require_ownership(state: CurrentState, desired: DesiredState) -> None:
    """Raise LabError (usage) if applying a file could delete records that are not its own."""
    if not desired.file or desired.adopts:
        return
    if desired.resets:
        _require_applied(state, desired)
        _require_own_topics(state, desired)
    elif desired.deleting_configs and (others := list(_topics_of_other_files(state, desired))):
        configs = ", ".join(desired.deleting_configs)
        cause = f"Changing {configs} could delete records of another file in cluster {state.name}:"
        raise _rejection([cause, *others], "Keep the brokers' value, and set it for the file's own topics.")


def other_files(state: CurrentState, desired: DesiredState) -> Iterator[str]:
    """Yield a line for each other file that was applied to the cluster."""
    for path, file in (state.applied.files or {}).items():
        if path != desired.file:
            yield f"  The cluster follows {_shown(path)}, with {_names(file.topics) or 'no topics'}."


def other_owners(state: CurrentState, desired: DesiredState, topic: str) -> list[str]:
    """Return the other files that declare a topic. Each of them may reset it."""
    files = {} if desired.adopts else state.applied.files or {}
    return [_shown(path) for path, file in files.items() if path != desired.file and topic in file.topics]


def _require_applied(state: CurrentState, desired: DesiredState) -> None:
    files = state.applied.files
    if files is None or desired.file in files:  # without a record, the topics decide
        return
    cause = f"{_shown(desired.file)} was never applied to cluster {state.name}, so it cannot reset it."
    raise _rejection([cause, *other_files(state, desired)])


def _require_own_topics(state: CurrentState, desired: DesiredState) -> None:
    files = state.applied.files
    undeclared = _existing(state) - _declared(desired)
    if files is None:
        earlier, reason = undeclared, "Not in this file, and the cluster has no record of who created them"
    else:
        of_files = {topic for file in files.values() for topic in file.topics}
        earlier = undeclared.intersection(files[desired.file].earlier_topics) - of_files
        reason = "Created before this file was first applied"
    lines = list(_topics_of_other_files(state, desired))
    if earlier:
        lines.append(f"  {reason}: {_names(earlier)}")
    if lines:
        cause = f"A reset of cluster {state.name} would delete topics that {_shown(desired.file)} does not own:"
        command = f"fencepost topic delete TOPIC{name_flag(state.name)}"
        raise _rejection([cause, *lines], f"Delete those that are no longer needed with `{command}`.")


def _topics_of_other_files(state: CurrentState, desired: DesiredState) -> Iterator[str]:
    """Yield a line for each other file whose topics exist, and are not declared by this one."""
    undeclared = _existing(state) - _declared(desired)
    for path, file in (state.applied.files or {}).items():
        if path != desired.file and (topics := _among(file.topics, undeclared)):
            yield f"  Declared by {_shown(path)}: {_names(topics)}"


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
