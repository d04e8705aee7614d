"""What a network fault blocks, in one form for every way of writing it.

The lab resolves a fault to its cuts, builds the link rules from them, and traces them in `StepFired`.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from fencepost.base.fault_hits import ANY_CLIENT

EVERYONE = "**"
"""In a cut: every node and client, including those that are added later."""

Names = tuple[str, ...]


class Cut(NamedTuple):
    """No message from one of the `sources` reaches one of the `targets`. The opposite direction is another cut.

    Either end may have EVERYONE, or ANY_CLIENT, which stands for every client except the `spared` ones.
    With `apis`, only those requests and responses are stopped.
    """

    sources: Names
    targets: Names
    spared: Names = ()
    apis: Names = ()


def isolation(names: Names) -> tuple[Cut, ...]:
    """Cut each member off from all others, including the other isolated ones."""
    return link(names, (EVERYONE,), "both")


def link(sources: Names, targets: Names, direction: str = "forward", apis: Names = ()) -> tuple[Cut, ...]:
    """Cut the links between two groups in the forward, backward or both directions."""
    if not sources or not targets:
        return ()
    forward, backward = Cut(sources, targets, apis=apis), Cut(targets, sources, apis=apis)
    return {"forward": (forward,), "backward": (backward,), "both": (forward, backward)}[direction]


def split(sides: Sequence[Names], direction: str = "both") -> tuple[Cut, ...]:
    """Cut every link between members that share no side. Sides may overlap, and a member of two sides bridges them.

    The direction `forward` cuts only the traffic from an earlier side to a later one.
    """
    places: dict[str, tuple[int, ...]] = {}
    for index, side in enumerate(sides[::-1] if direction == "backward" else sides):
        for name in side:
            places[name] = (*places.get(name, ()), index)

    def is_cut(source: tuple[int, ...], target: tuple[int, ...]) -> bool:
        is_in_direction = direction == "both" or source[0] < target[0]
        return is_in_direction and set(source).isdisjoint(target)

    cuts: list[Cut] = []
    for place in dict.fromkeys(places.values()):
        sources = tuple(name for name in places if places[name] == place)
        cuts += link(sources, tuple(name for name in places if is_cut(place, places[name])))
    return tuple(cuts)


def ring(names: Names) -> tuple[Cut, ...]:
    """Cut every link except those between neighbors. The last and first members are neighbors too."""
    cuts: list[Cut] = []
    for index, name in enumerate(names):
        reached = name, names[index - 1], names[(index + 1) % len(names)]
        cuts += link((name,), tuple(other for other in names if other not in reached))
    return tuple(cuts)


def sparing(cuts: Iterable[Cut], known_clients: Iterable[str]) -> tuple[Cut, ...]:
    """Exclude the known clients from ANY_CLIENT, so that they are cut only where they are listed."""
    known = [name for name in dict.fromkeys(known_clients) if name != ANY_CLIENT]

    def spared(cut: Cut) -> Names:
        open_ends = [end for end in (cut.sources, cut.targets) if ANY_CLIENT in end]
        return tuple(name for name in known if any(name not in end for end in open_ends))

    return tuple(cut._replace(spared=spared(cut)) for cut in cuts)
