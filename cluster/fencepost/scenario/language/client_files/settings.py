"""What the reader finds in a client's files."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from fencepost.scenario.language.keys.config_from import Place, Side

SIDES: tuple[Side, ...] = ("producer", "consumer")


@dataclass(frozen=True)
class Setting:
    """One entry of a file, under the library's name for it and in the library's unit."""

    name: str
    value: str | None
    """None removes an earlier value, unless there is a `problem`."""
    place: Place
    side: Side | None = None
    """The side that the file meant it for. None is both."""
    problem: str = ""
    """Why the value is unknown."""
    variables: tuple[str, ...] = ()
    """The placeholders whose defaults are in the value."""
    is_implied: bool = False
    """Whether it is a default of the framework, which the file does not state."""


@dataclass
class Reading:
    """The settings of one or more files. Of two with the same name, the later one wins."""

    settings: list[Setting] = field(default_factory=list)
    library: Literal["java", "librdkafka"] | None = None
    unused: list[tuple[Side | None, str, str]] = field(default_factory=list)
    """The side, the reason and the key of each entry that no built-in client can use."""
    homes: list[tuple[Side | None, Place]] = field(default_factory=list)
    """The sections in which a new setting belongs. The last one for a side wins."""
    listener: dict[str, Setting] = field(default_factory=dict)
    """What Spring's listener container means for a group's member, by the client's key."""
    group: str = ""
    """The `group.id`, which only an import uses."""


def side_named_in(text: str) -> Side | None:
    """Return the side that the name of a file or a section mentions, unless it mentions both."""
    sides = [side for side in SIDES if side in text.lower()]
    return sides[0] if len(sides) == 1 else None
