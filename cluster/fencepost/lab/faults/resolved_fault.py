"""A fault with its targets resolved to names, ready to inject."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from fencepost.base.fault_catalogue import OPTIONS
from fencepost.base.fault_hits import ANY_CLIENT
from fencepost.base.log_dirs import absolute
from fencepost.base.trace import cuts
from fencepost.base.trace.cuts import Cut
from fencepost.base.trace.events import StepFired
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
    def cuts(self) -> tuple[Cut, ...]:
        """What the fault blocks. Its link rules and its trace event are both built from this."""
        return cuts.sparing(self._cuts(), self.clients)

    def _cuts(self) -> tuple[Cut, ...]:
        direction = self.setting("direction")
        match self.verb:
            case "isolate" | "disconnect":
                return cuts.isolation(self.names)
            case "partition":
                return cuts.split(self.sides, direction or "both")
            case "ring":
                return cuts.ring(self.names)
            case "drop" | "hold" if self._hits_every_message:
                return cuts.link(self.names, self.towards, direction or "forward", tuple(self.setting("apis") or ()))
        return ()

    @property
    def _hits_every_message(self) -> bool:
        is_limited_in_number = "count" in self.settings or "nth" in self.settings
        return self.settings.get("rate", 1) >= 1 and not is_limited_in_number

    @property
    def silenced(self) -> tuple[Cut, ...]:
        """The links on which every open connection falls silent. That is no cut, because new connections work."""
        silences_at_once = self.verb == "blackhole" and not self.idle_us
        links = cuts.link(self.names, self.towards, "both") if silences_at_once else ()
        return cuts.sparing(links, self.clients)

    @property
    def idle_us(self) -> int:
        """How long a connection must be idle for a blackhole to silence it, or 0."""
        return int(self.settings.get("idle", 0))

    def fired(self, fault_id: str) -> StepFired:
        """Return the trace event of the fault's start."""
        open_sides = tuple(index for index, group in enumerate(self.groups) if ANY_CLIENT in group)
        return StepFired(
            fault_id,
            self.verb,
            self.targets,
            sides=tuple(",".join(named(group)) for group in self.groups) if len(self.groups) > 1 else (),
            directory=self.directory,
            open_sides=open_sides,
            spared=named(name for name in self.clients if name not in self.targets) if open_sides else (),
            cuts=self.cuts,
            silenced=self.silenced,
        )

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
