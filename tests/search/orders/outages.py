"""Lists every way in which three nodes fail one after the other, and return."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import permutations, product

from fencepost.scenario import Document

FAULTS = ("stop", "kill", "power-off", "wipe")
FAILURES = ("first", "second", "third")
ORDERS = tuple(permutations(range(3)))


@dataclass(frozen=True, slots=True)
class Times:
    """When the nodes fail, when the first returns, and the gap between two that do not return together."""

    failures_ms: tuple[int, int, int]
    return_ms: int
    apart_ms: int
    together_ms: int = 5


@dataclass(frozen=True, slots=True)
class Outage:
    """`failing` has the nodes' indexes in order of failure. `faults` and `return_ranks` are in that order too."""

    faults: tuple[str, ...]
    return_ranks: tuple[int, ...]
    is_together: bool
    is_trimmed: bool
    failing: tuple[int, ...]

    def returns_ms(self, times: Times) -> list[int]:
        gap_ms = times.together_ms if self.is_together else times.apart_ms
        return [times.return_ms + gap_ms * rank for rank in self.return_ranks]

    def steps(self, nodes: Sequence[str], times: Times) -> list[Document]:
        failures = zip(FAILURES, self.failing, self.faults, times.failures_ms, self.returns_ms(times), strict=True)
        return [
            step(name, at_ms, {fault: nodes[index], "for": f"{back_ms - at_ms}ms"})
            for name, index, fault, at_ms, back_ms in failures
        ]


OUTAGES = tuple(
    Outage(*choices) for choices in product(product(FAULTS, repeat=3), ORDERS, (True, False), (False, True), ORDERS)
)


@dataclass(frozen=True, slots=True)
class Case:
    """A scenario, and whether its schedule obliges the safeguards to keep every record."""

    document: Document
    must_keep: bool


RECORDS = 3
"""The size of a write. It exceeds the one record with which a run tests its recovery."""

KEPT = ("records-kept", "offsets-kept")
"""The IDs of the checks that may fail unless a case `must_keep`."""


def checks_of(records: int, condition: str) -> list[Document]:
    """Check by a condition that the records were written in time, and that they and their offsets were kept."""
    return [
        {"id": "written", "always": condition, "between": ["second", "third"]},
        {"id": KEPT[0], "finally": "no-lost-acks"},
        {"id": KEPT[1], "finally": f"hw(orders-0) >= {records}"},
    ]


def step(name: str, at_ms: int, action: Document) -> Document:
    return {"id": name, "at": f"{at_ms}ms", **action}
