"""One change during a run, and the sentences for the changes that happen together."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum
from operator import attrgetter
from typing import NamedTuple

from fencepost.analysis.wording import count, listed, some_of

MOMENT_S = 0.2
"""Changes within this time happen together."""

_PARTITIONS_MAX = 2


class Role(Enum):
    """What a change is to a run."""

    FAULT = 1
    REACTION = 2
    DETAIL = 3
    NOTE = 4
    """Only a live run prints it."""


class Wording(NamedTuple):
    """A sentence for one subject and for several. It may contain `{who}` and `{partitions}`."""

    role: Role
    singular: str
    plural: str = ""


class Change(NamedTuple):
    """Something that happened `at_s` seconds after the faults began."""

    at_s: float
    wording: Wording
    who: tuple[str, ...] = ()
    partition: str = ""
    title: str = ""
    """What `who` was until then, such as `the active controller`."""
    outcome: str = ""
    """A further sentence, such as `In sync: b2, b3.`"""

    @property
    def is_election(self) -> bool:
        """Whether `who` became the leader of `partition`."""
        return bool(self.partition) and self.wording.role is Role.REACTION


class Moment(NamedTuple):
    """The changes that happened together."""

    at_s: float
    text: str


def stated(at_s: float, role: Role, text: str) -> Change:
    """Return a change that has a sentence of its own."""
    return Change(at_s, Wording(role, text.replace("{", "{{").replace("}", "}}")))


def described(changes: Iterable[Change]) -> str:
    """Return one sentence for each wording among some changes."""
    alike: dict[Wording, list[Change]] = {}
    for change in changes:
        alike.setdefault(change.wording, []).append(change)
    return " ".join(map(_sentence, alike.values()))


def partitions_text(names: Sequence[str]) -> str:
    """Name a few partitions, or count many."""
    return listed(names) if len(names) <= _PARTITIONS_MAX else count(len(names), "partition")


def _sentence(changes: Sequence[Change]) -> str:
    first = changes[0]
    partitions = sorted({change.partition for change in changes})
    names = list(dict.fromkeys(name for change in changes for name in change.who))
    if first.is_election and len(partitions) <= _PARTITIONS_MAX:  # the first name is read as the first one's leader
        names = list(dict.fromkeys(change.who[0] for change in sorted(changes, key=attrgetter("partition"))))
    elif first.partition:
        names.sort()
    template = first.wording.plural if len(names or partitions) > 1 else first.wording.singular
    who = f"{names[0]}, {first.title}," if len(names) == 1 and first.title else some_of(names)
    text = (template or first.wording.singular).format(who=who, partitions=partitions_text(partitions))
    has_one_outcome = all(change.outcome == first.outcome for change in changes)
    return f"{text} {first.outcome}".rstrip() if has_one_outcome else text
