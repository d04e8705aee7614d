"""Suggestions for a topic name that does not exist."""

from __future__ import annotations

from collections.abc import Iterable
from difflib import get_close_matches


def similar_topic(name: str, topics: Iterable[str]) -> str | None:
    """Return the existing topic that a name is probably a misspelling of. A partition's name counts as its topic's."""
    by_lowercase = {topic.lower(): topic for topic in topics}
    return next((by_lowercase[near] for near in get_close_matches(name.lower(), by_lowercase, 1, cutoff=0.7)), None)


def topic_remedy(name: str, topics: Iterable[str], listing: str = "fencepost topics --list") -> str:
    """Return the remedy for an unknown topic. `listing` is the command that lists the topics."""
    similar = similar_topic(name, topics)
    return (f"Did you mean {similar}? " if similar else "") + f"`{listing}` lists the topics."
