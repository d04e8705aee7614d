"""One change to a scenario, as a merge patch that can also be saved as a variant."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from operator import getitem
from typing import Any, Literal

from fencepost.analysis.wording import some_of
from fencepost.base.plain_text import shown
from fencepost.scenario.errors import ScenarioError
from fencepost.scenario.language.document import Document, patched
from fencepost.scenario.language.planning.planner import make_plan

Path = tuple[str, ...]

Origin = Literal["standard", "stated", "probe", "bundle", "placement", "workload"]
"""What a change of settings is, which affects its place in the advice:

    standard   A standard remedy.
    stated     Another value for a setting that the scenario states.
    probe      Another value for a config that was at its default.
    bundle     A key that stands for many settings, such as `profile`.
    placement  The partition count of an internal topic, which decides which broker is a client's coordinator.
    workload   A property of the application or the hardware, which a user cannot simply configure.
"""

_NAMES_MAX = 3


@dataclass(frozen=True, slots=True)
class Change:
    """`label` continues "this run ...", as in `without step deploy`.

    `steps` are the steps that it omits on purpose, and `dependents` those that cannot run without what it omits.
    """

    kind: Literal["step", "client", "setting", "remedy"]
    label: str
    patch: Document
    steps: tuple[str, ...] = ()
    dependents: tuple[str, ...] = ()
    names_value: bool = False
    """Whether the label has the new value of its setting."""
    trade_off: str = ""
    """What a remedy gives up in general, whether or not the runs show it."""
    origin: Origin = "stated"
    cures: tuple[str, ...] = ()
    """The kinds of harm that it is known to help against."""
    links: tuple[str, ...] = ()
    """The kinds of link in an account that it is made for, if it is that specific."""

    @property
    def is_setting(self) -> bool:
        """Whether it changes settings, and keeps all steps and clients."""
        return self.kind in ("setting", "remedy")

    @property
    def can_be_cure(self) -> bool:
        """Whether it is a setting that a user could adopt, and that does more than avoid this run's fault."""
        return self.is_setting and self.origin not in ("placement", "workload")

    def applied_to(self, document: Document) -> Document:
        """Return the changed scenario."""
        changed: Document = patched(document, self.patch)
        return changed


def patch_of(values: Mapping[Path, Any]) -> Document:
    """Return the patch that sets each path to its value. None removes a key."""
    patch: Document = {}
    for path, value in values.items():
        reduce(lambda place, key: place.setdefault(key, {}), path[:-1], patch)[path[-1]] = value
    return patch


def paths_of(patch: Document) -> Iterator[Path]:
    """Yield the path of each value that a patch sets or removes."""
    for key, value in patch.items():
        yield from ((key, *rest) for rest in paths_of(value)) if isinstance(value, dict) else [(key,)]


def combined(changes: Sequence[Change]) -> Change:
    """Return one change that makes all of them. They must set different keys."""
    edits = {path: reduce(getitem, path, change.patch) for change in changes for path in paths_of(change.patch)}
    return Change("setting", ", and ".join(change.label for change in changes), patch_of(edits))


def can_combine(changes: Sequence[Change], document: Document) -> bool:
    """Whether some changes are valid together. Two of one config are not, because one may override the other."""
    keys = [key for change in changes for key in dict.fromkeys(path[-1] for path in paths_of(change.patch))]
    return len(set(keys)) == len(keys) and _is_valid(combined(changes).applied_to(document))


def runnable(change: Change, document: Document) -> Change | None:
    """Return the change without the checks that it makes invalid, or None if the scenario is invalid anyway."""
    changed = change.applied_to(document)
    if _is_valid(changed):
        return change
    if not _is_valid({**changed, "expect": []}):
        return None
    invalid = [check["id"] for check in changed["expect"] if not _is_valid({**changed, "expect": [check]})]
    return replace(change, patch={**change.patch, "expect": dict.fromkeys(invalid)})


def _is_valid(document: Document) -> bool:
    try:
        make_plan(document)
    except ScenarioError:
        return False
    return True


def names_text(names: Iterable[str]) -> str:
    """Format a few names, such as `w1, w2 and 4 more`."""
    return some_of(map(shown, names), items_max=_NAMES_MAX)
