"""Removes the solution from an exercise before it is saved, exported or shown."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from fencepost.base.fault_catalogue import BY_VERB
from fencepost.scenario.language.document import Document

_SECRET = ("solution", "wrong")
_MEASURING = ("always", "never", "sometimes", "eventually", "finally", "client", "group")


def without_solution(document: Document) -> Document:
    """Return a document without the parts that reveal an exercise's solution. Other scenarios are returned unchanged.

    That includes its variants, where authors try out their answers.
    """
    lesson = document.get("lesson") or {}
    if not lesson.get("exercise"):
        return document
    kept = {key: lesson[key] for key in ("title", "chapter", "terms") if key in lesson}
    exercise = {key: value for key, value in lesson["exercise"].items() if key not in _SECRET}
    if protected := protected_clients(document):  # the default depends on the solution
        exercise["protected"] = protected
    scenario = {key: value for key, value in document.items() if key != "variants"}
    return {**scenario, "lesson": {**kept, "teaches": "", "exercise": exercise}}


def protected_clients(document: Document) -> list[str]:
    """Return the clients that the steps of an answer cannot target.

    Disabling a client that a check measures would change the measurement without touching the exercise's subject.
    """
    exercise = document["lesson"]["exercise"]
    if (given := exercise.get("protected")) is not None:
        return [given] if isinstance(given, str) else list(given)
    steps = (exercise.get("solution") or {}).get("steps")
    if not steps:
        return []
    clients = document.get("clients") or {}
    needed = targeted_clients(steps.values() if isinstance(steps, dict) else steps, clients)
    measured = _words([check.get(key) for check in document.get("expect") or () for key in _MEASURING])
    return [name for name, client in clients.items() if name not in needed and measured & {name, client.get("group")}]


def targeted_clients(steps: Iterable[Any], clients: Iterable[str]) -> set[str]:
    """Return the clients that steps name, or select together with all others."""
    words: set[str] = set()
    for step in steps:
        if isinstance(step, dict):
            for key, value in step.items():
                if key == "partition":
                    words |= _words(value) - {"rest"}  # here, `rest` is usually the healthy side
                elif key in BY_VERB or key in ("clients", "reconfigure", "scale"):
                    words |= _words(value)
    return set(clients) if words & {"clients", "rest"} else words.intersection(clients)


def _words(value: Any) -> set[str]:
    if isinstance(value, dict | list):
        return set().union(*map(_words, value.values() if isinstance(value, dict) else value))
    return set(re.findall(r"[\w.-]+", value.replace("->", " "))) if isinstance(value, str) else set()
