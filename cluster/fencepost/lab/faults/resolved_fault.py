"""A fault with its targets resolved to names, ready to inject."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.fault_catalogue import OPTIONS
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.log_dirs import absolute
from fencepost.base.units import US_PER_SECOND
from fencepost.lab.quantities import parse_duration_us


@dataclass(frozen=True, slots=True)
class ResolvedFault:
    """`names` are the targets, or the sources of a link that leads `towards` others. `sides` belong to a partition.

    A name may be ANY_CLIENT: every client other than the known `clients`. `rest` are the names that only the selector
    `rest` matched. `settings` are parsed options: microseconds, fractions of 1, bytes per second.
    """

    verb: str
    names: tuple[str, ...] = ()
    towards: tuple[str, ...] = ()
    sides: tuple[tuple[str, ...], ...] = ()
    settings: Mapping[str, Any] = field(default_factory=dict)
    clients: tuple[str, ...] = ()
    rest: tuple[str, ...] = ()

    @property
    def groups(self) -> tuple[tuple[str, ...], ...]:
        """The sides of a partition, the two ends of a link, or the targets alone."""
        return self.sides or ((self.names, self.towards) if self.towards else (self.names,))

    @property
    def targets(self) -> tuple[str, ...]:
        """Every node and client that the fault names."""
        return named(name for group in self.groups for name in group)

    @property
    def traced_sides(self) -> tuple[str, ...]:
        """The sides or link ends in the form of `StepFired.sides`."""
        return tuple(",".join(named(group)) for group in self.groups) if len(self.groups) > 1 else ()

    @property
    def open_sides(self) -> tuple[int, ...]:
        """The indexes of the groups that have ANY_CLIENT."""
        return tuple(index for index, group in enumerate(self.groups) if ANY_CLIENT in group)

    @property
    def spared(self) -> tuple[str, ...]:
        """The known clients that are in no group, although one has ANY_CLIENT."""
        return named(name for name in self.clients if name not in self.targets) if self.open_sides else ()

    @property
    def blocks_link(self) -> bool:
        """Whether the fault stops every message on its links, in at least one direction."""
        if self.verb not in ("drop", "hold"):
            return False
        is_selective = any(self.setting(name) for name in ("apis", "count", "nth"))
        is_certain = self.settings.get("rate", 1) >= 1
        return is_certain and not is_selective

    @property
    def directory(self) -> str:
        """The absolute path of the log directory to which a disk fault is limited, or an empty string."""
        return absolute(self.settings["directory"]) if "directory" in self.settings else ""

    def setting(self, name: str) -> Any:
        """Return an option's value, or None if it was not given."""
        return self.settings.get(name)

    def seconds(self, name: str) -> float:
        """Return a duration option, or its default, in seconds."""
        given = self.settings.get(name)
        return float(parse_duration_us(OPTIONS[name].default) if given is None else given) / US_PER_SECOND


def named(names: Iterable[str]) -> tuple[str, ...]:
    """Return each name once, without ANY_CLIENT."""
    return tuple(name for name in dict.fromkeys(names) if name != ANY_CLIENT)
