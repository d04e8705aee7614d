"""Tells a goal's application from the other clients of its test, so that a cause does not blame it for them."""

from __future__ import annotations

from collections.abc import Sequence

from fencepost.analysis.clients.ledger import Ledger
from fencepost.base.ids import partition_key
from fencepost.base.trace.clients import ProduceAppended, ProduceCompleted, RecordsFetched
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import TxnOffsetCommitted
from fencepost.testing.goals.goal import Goal


class ApplicationClients:
    """Its consumers use the goal's group. Its transactions have the goal's output, or that group's offsets."""

    def __init__(self, goal: Goal, trace: Sequence[Traced], ledger: Ledger) -> None:
        self._goal, self._ledger = goal, ledger
        self._producer_ids: set[int] = set()
        self._client_ids: set[str] = set()
        outputs = goal.output_topics
        for event in (traced.event for traced in trace):
            if isinstance(event, ProduceAppended) and event.topic in outputs:
                self._producer_ids.add(event.producer_id)
            elif goal.group and getattr(event, "group", "") == goal.group:
                if isinstance(event, TxnOffsetCommitted):
                    self._producer_ids.add(event.producer_id)
                elif client := getattr(event, "client", ""):
                    self._client_ids.add(client)

    def is_of_another(self, traced: Traced) -> bool:
        """Whether an event is about another client. The ledger must have applied it last."""
        goal = self._goal
        match event := traced.event:
            case ProduceAppended() | ProduceCompleted() if event.topic in goal.input:
                return True
            case ProduceAppended():
                return bool(event.transactional_id) and event.producer_id not in self._producer_ids
            case RecordsFetched() if self._client_ids:
                return event.client not in self._client_ids or self._is_for_another_group(traced.node, event)
        return bool(goal.group) and getattr(event, "group", "") not in ("", goal.group)

    def _is_for_another_group(self, node: str, fetch: RecordsFetched) -> bool:
        connection = self._ledger.connections.get(node, fetch.connection, fetch.client)
        cursors = self._ledger.reads.cursors[partition_key(fetch.topic, fetch.partition)].values()
        return any(one.connection is connection and one.group != self._goal.group for one in cursors)
