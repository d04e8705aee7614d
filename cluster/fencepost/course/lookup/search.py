"""Answers a query with the definitions of the names in it, and the pages that match it best.

Pages are ranked with BM25, on single words and on adjacent pairs. An exported site has no Python, so
ui/frontend/course/search.js repeats this module. tests/course/test_lookup.py compares the two.
"""

from __future__ import annotations

import math
from dataclasses import asdict, dataclass
from itertools import pairwise
from typing import Any

from fencepost.course.lookup.index import Definition, Index, Page
from fencepost.course.lookup.words import REWRITES, STOP_WORDS, SUFFIX, SYNONYMS, split_words, stems

_LIMITS = {"definitions": 2, "pages": 5, "name_words": 10, "query_length": 1000}
_WEIGHTS = {
    "heading": 3.0,  # a word in a title or a summary counts this often
    "pair": 0.5,
    "definition": 0.3,  # of a word that only the definition of an error or a config has
    "saturation": 2.0,  # BM25's k1
    "exact": 100.0,  # the bonus for showing an error, a config, or a term that is the whole query
}
_BASIC_TERMS = (
    *("record", "topic", "Partition", "Offset", "Broker", "Replica", "Leader", "Follower"),
    *("Produce", "Producer", "Consumer"),
)
"""Most questions use these in passing. They are defined only for a query that consists of names."""


@dataclass(frozen=True, slots=True)
class Answer:
    """The results, best first."""

    definitions: list[Definition]
    pages: list[Page]


@dataclass(frozen=True, slots=True)
class _Mention:
    """Some words of a query that name a definition. It is exact if they cannot be there in passing."""

    definition: Definition
    words: list[str]
    is_exact: bool


def search(index: Index, query: str) -> Answer:
    """Look up a question, a term, a config, an error or a symptom."""
    query = query[: _LIMITS["query_length"]]
    mentions = _mentions(index, split_words(query))
    named = {word for mention in mentions for word in mention.words}
    others = [word for word in dict.fromkeys(split_words(query)) if word not in named]
    # The words around an error are usually its message, but those around a config are the user's own.
    if any(mention.definition.kind == "error" for mention in mentions):
        mentions = [mention for mention in mentions if mention.is_exact]
    exact = _first_definitions([mention.definition for mention in mentions if mention.is_exact])

    explained = [definition.text for definition in exact if definition.kind in ("error", "config")]
    phrases = dict.fromkeys(stems(" ".join(explained)), _WEIGHTS["definition"])
    phrases |= dict.fromkeys(stems(query), 1.0)
    phrases |= dict.fromkeys(map("  ".join, pairwise(stems(query))), _WEIGHTS["pair"])
    scores = [_WEIGHTS["exact"] * sum(page.name in definition.shown_in for definition in exact) for page in index.pages]
    for phrase, weight in phrases.items():
        counts = _counts(index, phrase)
        rarity = _rarity(counts)
        for position, count in enumerate(counts):
            scores[position] += weight * rarity * count / (count + _WEIGHTS["saturation"])
    ranked = sorted(zip(scores, index.pages, strict=True), key=lambda scored: -scored[0])
    pages = [page for score, page in ranked[: _LIMITS["pages"]] if score]

    subjects = [mention.definition for mention in mentions]
    has_only_names = STOP_WORDS.issuperset(others)
    if not has_only_names:  # the definitions of a sentence's terms must not displace its answer
        is_answered = bool(pages) and pages[0].kind == "question"
        terms = [definition for definition in subjects if definition.name not in _BASIC_TERMS]
        subjects = [] if is_answered else terms[:1]
    return Answer(_first_definitions(exact + subjects), pages)


def for_browser(index: Index) -> dict[str, Any]:
    """Return an index and the search's tables as JSON data."""
    words = {"rewrites": REWRITES, "suffix": SUFFIX, "stop_words": sorted(STOP_WORDS), "synonyms": SYNONYMS}
    return asdict(index) | words | {"limits": _LIMITS, "weights": _WEIGHTS, "basic_terms": _BASIC_TERMS}


def _mentions(index: Index, words: list[str]) -> list[_Mention]:
    """Find the defined names from left to right, and prefer the longest."""
    mentions, start = [], 0
    while start < len(words):
        for end in range(min(len(words), start + _LIMITS["name_words"]), start, -1):
            key = "".join(words[start:end])
            position = index.names.get(key, index.names.get(key.removesuffix("s")))
            if position is None:
                continue
            definition = index.definitions[position]
            is_whole_query = STOP_WORDS.issuperset(words[:start] + words[end:])
            is_exact = is_whole_query or definition.kind in ("error", "config")
            if is_exact or definition.kind == "term":  # Fencepost's terms, such as "check", are everyday words
                mentions.append(_Mention(definition, words[start:end], is_exact))
            break
        start = end
    return mentions


def _first_definitions(definitions: list[Definition]) -> list[Definition]:
    return list({definition.name: definition for definition in definitions}.values())[: _LIMITS["definitions"]]


def _counts(index: Index, phrase: str) -> list[float]:
    padded = f" {phrase} "
    # A long page has every common word, so a body's count is scaled to the mean length.
    mean_length = sum(len(page.body) for page in index.pages) / len(index.pages)
    return [
        _WEIGHTS["heading"] * page.heading.count(padded)
        + page.body.count(padded) * mean_length / max(len(page.body), mean_length)
        for page in index.pages
    ]


def _rarity(counts: list[float]) -> float:
    """Return BM25's inverse document frequency."""
    return math.log((len(counts) + 1) / (sum(map(bool, counts)) + 0.5))
