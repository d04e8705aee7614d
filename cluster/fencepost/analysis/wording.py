"""Formats counts, offsets, lists of names and changes of processes for use in sentences."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fencepost.analysis.plurals import noun_for


def count(number: int, what: str = "record") -> str:
    """Format a count, such as `1 record` or `2 records`."""
    return f"{number} {noun_for(number, what)}"


def listed(names: Sequence[str]) -> str:
    """Format names, such as `b1, b2 and b3`."""
    return names[0] if len(names) == 1 else ", ".join(names[:-1]) + " and " + names[-1] if names else "none"


def first_few(names: Sequence[str], limit: int) -> Sequence[str]:
    """Return up to `limit` names, followed by an item such as `2 more` if there are others."""
    return names if len(names) <= limit else [*names[:limit], f"{len(names) - limit:,} more"]


def first_few_text(names: Sequence[str], limit: int) -> str:
    """Join up to `limit` names with commas, and count the others, as in `b1, b2 and 2 more`."""
    return ", ".join(names) if len(names) <= limit else listed(first_few(names, limit))


def some_of(names: Iterable[str], plural: str = "", *, items_max: int = 4) -> str:
    """List names in a sentence, as in `a, b, c and 2 more partitions`. The count is one of the items."""
    texts = list(names)
    if len(texts) > items_max:
        *texts, rest = first_few(texts, items_max - 1)
        texts.append(f"{rest} {plural}".rstrip())
    return listed(texts)


def process_change(state: str, *, is_plural: bool = False) -> str:
    """Return the verb phrase for a process that enters a traced state, such as `is killed` or `loses power`."""
    if state == "powered-off":
        return "lose power" if is_plural else "loses power"
    return f"are {state}" if is_plural else f"is {state}"


def span(first: int, end: int) -> str:
    """Format the offsets from `first` up to `end`, exclusive."""
    return str(first) if end - first == 1 else f"{first}–{end - 1}"
