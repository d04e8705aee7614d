"""A measured time or count, which is only a lower bound if its wait was not over when the run ended."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

AT_LEAST = "≥"


@dataclass(frozen=True, slots=True)
class Amount:
    """A lower bound sorts after every exact amount, because a wait that had not ended is worse than any that had."""

    value: float
    is_lower_bound: bool = False

    @classmethod
    def greatest(cls, amounts: Collection[Amount]) -> Amount:
        """Return the greatest value, or 0. It is a lower bound if any of them could still grow beyond it."""
        value = max((amount.value for amount in amounts), default=0)
        return cls(value, any(amount.is_lower_bound for amount in amounts))

    def __lt__(self, other: Amount) -> bool:
        return (self.is_lower_bound, self.value) < (other.is_lower_bound, other.value)

    def is_as_exact_as(self, other: Amount) -> bool:
        """Whether both are exact, or both are lower bounds."""
        return self.is_lower_bound == other.is_lower_bound

    def text(self, format_value: Callable[[float], str]) -> str:
        """Format it for a table or a label, such as `≥60 s`."""
        prefix = AT_LEAST if self.is_lower_bound else ""
        return prefix + format_value(self.value)

    def phrase(self, format_value: Callable[[float], str], *, exact_prefix: str = "") -> str:
        """Format it for a sentence, such as `at least 60 s`."""
        prefix = "at least " if self.is_lower_bound else exact_prefix
        return prefix + format_value(self.value)
