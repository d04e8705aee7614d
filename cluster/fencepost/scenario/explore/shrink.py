"""Shrink a failing scenario to a small one that fails in the same way (Zeller's delta debugging).

Candidates are tried in batches, so that all cores are used.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import islice

from fencepost.scenario.explore.reductions import REDUCTIONS, Reduction
from fencepost.scenario.language.document import Document

FirstAlike = Callable[[Sequence[Document]], int | None]
"""Runs documents and returns the index of the first that fails in the same way, or None."""


@dataclass(frozen=True, slots=True)
class Shrunk:
    """The smallest failing document and the number of trials. `is_minimal` means that no reduction applies."""

    document: Document
    tried: int
    is_minimal: bool


def shrink(
    document: Document,
    first_alike: FirstAlike,
    *,
    tries_max: int,
    batch: int = 1,
    reductions: Sequence[Reduction] = REDUCTIONS,
    is_allowed: Callable[[Document], bool] = lambda _: True,
) -> Shrunk:
    """Apply reductions until none helps or `tries_max` documents have been tried.

    Candidates that are not allowed are skipped without a trial, and so are those that have passed before.

    The result is deterministic for any `batch`, because the first candidate in order wins, not the first to finish.
    """
    passed: set[str] = set()

    def is_wanted(candidate: Document) -> bool:
        return repr(candidate) not in passed and is_allowed(candidate)

    def first_new_alike(candidates: Sequence[Document]) -> int | None:
        winner = first_alike(candidates)
        passed.update(map(repr, candidates[:winner]))
        return winner

    tried = 0
    has_shrunk = True
    while has_shrunk:
        has_shrunk = False
        for reduction in reductions:
            smaller, used = _exhaust(
                _filtered(reduction, is_wanted), document, first_new_alike, tries_max - tried, batch
            )
            tried += used
            has_shrunk = has_shrunk or smaller is not document
            document = smaller
            if tried >= tries_max:
                return Shrunk(document, tried, is_minimal=False)
    return Shrunk(document, tried, is_minimal=True)


def _filtered(reduction: Reduction, is_allowed: Callable[[Document], bool]) -> Reduction:
    return lambda document: filter(is_allowed, reduction(document))


def _exhaust(
    reduction: Reduction, document: Document, first_alike: FirstAlike, tries_max: int, batch: int
) -> tuple[Document, int]:
    """Apply one reduction for as long as it helps. Return the document and the number of trials."""
    tried = 0
    candidates = reduction(document)
    while tried < tries_max:
        batch_now = list(islice(candidates, min(batch, tries_max - tried)))
        if not batch_now:
            break
        tried += len(batch_now)
        winner = first_alike(batch_now)
        if winner is not None:
            document = batch_now[winner]
            candidates = reduction(document)
    return document, tried
