"""Lists every pair of operations: the first leaves its files behind, and the power fails throughout the second."""

from __future__ import annotations

from itertools import product
from typing import NamedTuple

from tests.search.power_loss.enumeration import lose_power_throughout
from tests.search.power_loss.replica import Replica
from tests.search.power_loss.voter import Voter


class Case(NamedTuple):
    subject: type[Replica | Voter]
    first: str
    second: str
    seed: int

    def run(self) -> int:
        """Return the number of disks that were checked. Raises AssertionError, with notes on the power loss."""
        subject = self.subject(self.seed)
        subject.prepare()
        getattr(subject, self.first)()
        subject.prepare()
        return lose_power_throughout(subject, getattr(subject, self.second))

    def __str__(self) -> str:
        return f"{self.first}-{self.second}-{self.seed}"


def cases_of(subject: type[Replica | Voter]) -> list[Case]:
    """Each pair gets an even and an odd seed."""
    pairs = product(subject.OPERATIONS, subject.OPERATIONS, range(2))
    return [Case(subject, first, second, seed) for seed, (first, second, _) in enumerate(pairs)]
