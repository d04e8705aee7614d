"""The episodes that a run has, with the most instructive one first."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.episodes.election import elections
from fencepost.analysis.sequence.episodes.episode import Events, follows_fault, partition_of
from fencepost.analysis.sequence.episodes.failover import failovers
from fencepost.analysis.sequence.episodes.group import rebalances
from fencepost.analysis.sequence.episodes.transaction import transactions
from fencepost.analysis.sequence.query import Query
from fencepost.base.ids import is_internal_partition
from fencepost.base.own_clients import OWN_CLIENTS
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted
from fencepost.base.trace.events import PartitionRoleChanged, RaftRoleChanged
from fencepost.base.trace.selection import select


def suggestions(conversation: Conversation) -> list[Query]:
    """Return one query of each kind: the worst harm, a lost record, what followed a fault, then the rest."""
    voters = {traced.node for traced in select(conversation.trace, RaftRoleChanged)}
    episodes: dict[str, dict[str, list[Events]]] = {
        "election": {"": elections(conversation) if len(voters) > 1 else []},
        "failover": {
            name: episodes for name, episodes in failovers(conversation).items() if not is_internal_partition(name)
        },
        "transaction": transactions(conversation),
        "group": rebalances(conversation),
    }
    notable: list[Query] = []
    routine: list[Query] = []
    for kind, by_subject in episodes.items():
        for subject, of_subject in by_subject.items():
            if of_subject:
                is_notable = kind == "transaction" or follows_fault(conversation, of_subject[-1])
                (notable if is_notable else routine).append(Query(kind, subject))
    by_kind = {"harm": Query("harm")} if conversation.harm else {}
    for query in (*_lost_records(conversation), *notable, *_first_record(conversation), *routine, Query("all")):
        by_kind.setdefault(query.kind, query)
    return list(by_kind.values())


def _lost_records(conversation: Conversation) -> Iterator[Query]:
    """Yield the end offset of each new leader whose log ends before an acknowledged record."""
    acknowledged_ends: dict[str, int] = {}
    for traced in select(conversation.trace, ProduceCompleted, PartitionRoleChanged):
        event: Any = traced.event
        partition = partition_of(event)
        if isinstance(event, ProduceCompleted):
            if event.is_acknowledged:
                acknowledged_ends[partition] = event.base_offset + event.count
        elif event.role == "leader" and event.log_end_offset < acknowledged_ends.get(partition, 0):
            yield Query("record", f"{partition}@{event.log_end_offset}")


def _first_record(conversation: Conversation) -> Iterator[Query]:
    for traced in select(conversation.trace, ProduceAppended):
        if traced.event.client not in OWN_CLIENTS:
            yield Query("record", f"{partition_of(traced.event)}@{traced.event.base_offset}")
            return
