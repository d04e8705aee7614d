"""Finds the producers whose `count` a check depends on, as `finally: acked(shop) == 50` does.

A run with `duration: settled` waits for those. It does not wait for any other `count`, which may last for hours.
"""

from __future__ import annotations

from fencepost.scenario.language.conditions.expressions import Expression, Scope, Term
from fencepost.scenario.language.keys.clients import source_topics
from fencepost.scenario.language.planning.plan import Plan

_OF_PARTITIONS = ("leo", "hw", "lso")
_RISING_WITH_RECORDS = ("sent", "acked", "consumed", "committed", "batches", "bytes", *_OF_PARTITIONS)


def awaited_producers(plan: Plan, condition: Expression, scope: Scope) -> list[str]:
    """Return the producers with a `count` that feed a number of records, until that number exceeds its bound."""
    if len(condition.terms) != 1 or len(condition.constants) != 1:
        return []
    (term,) = condition.terms
    if term.function not in _RISING_WITH_RECORDS:
        return []
    value, bound = term.read(scope) or 0, condition.constants[0](scope)
    may_yet_change = isinstance(value, int | float) and isinstance(bound, int | float) and value <= bound
    return [name for name in _sources(plan, term) if plan.clients[name].count] if may_yet_change else []


def _sources(plan: Plan, term: Term) -> list[str]:
    """Return the producers whose records a term counts, directly or through copiers."""
    clients = plan.clients
    if term.function in _OF_PARTITIONS:
        topic = term.subject.rpartition("-")[0]
        counted = {name for name, client in clients.items() if client.writes == topic}
    else:
        counted = {name for name in clients if not term.subject or term.subject in plan.names_of(name)}
    topics = {topic for name in counted for topic in source_topics(clients.values(), clients[name])}
    return [
        name for name, client in clients.items() if client.produce and (name in counted or client.produce in topics)
    ]
