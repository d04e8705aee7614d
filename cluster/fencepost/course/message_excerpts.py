"""The few messages that a lesson's moment or an assignment's failure shows beside the logs."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import draw
from fencepost.analysis.sequence.episodes.everything import CONNECTION_EVENTS
from fencepost.analysis.sequence.exports import row_json
from fencepost.analysis.sequence.folding import folded
from fencepost.analysis.sequence.query import QueryError, parse_query
from fencepost.analysis.sequence.rows import SequenceRow
from fencepost.analysis.sequence.terminal import row_lines
from fencepost.base.trace.events import Traced
from fencepost.runtime.sim import Simulation
from fencepost.scenario.run.output.capture import MessageStore

_ROWS_MAX = 8


@dataclass(frozen=True, slots=True)
class MessageExcerpt:
    """The last messages and failed connections that a query selects. The logs beside it show the other changes."""

    conversation: Conversation
    lanes: Sequence[str]
    rows: Sequence[SequenceRow]

    def lines(self, width: int) -> list[str]:
        """Draw the messages for a terminal."""
        return list(row_lines(self.rows, self.lanes, width))

    def to_json(self) -> dict[str, Any]:
        """Return the data from which the web UI draws the messages."""
        rows = [{**row_json(row, self.conversation), "tone": row.tone} for row in self.rows]
        return {"lanes": list(self.lanes), "rows": rows}


def excerpt_of(conversation: Conversation, query: str) -> MessageExcerpt | None:
    """Return the end of a query's diagram, or None if it selects no message."""
    try:
        diagram = draw(conversation, parse_query(query))
    except QueryError:
        return None
    rows = list(deque(folded(filter(_is_about_network, diagram.all_rows())), _ROWS_MAX))
    return MessageExcerpt(conversation, diagram.lanes(rows), rows)


def _is_about_network(row: SequenceRow) -> bool:
    return row.event is None or isinstance(row.event.event, CONNECTION_EVENTS)


class LessonMessages:
    """Captures a simulation, so that a moment can have its excerpt before the run has ended."""

    def __init__(self) -> None:
        self._store = MessageStore()
        self._trace: list[Traced] = []

    def attach(self, simulation: Simulation, on_message: Callable[[Traced], None]) -> None:
        """Like `MessageStore.attach`."""
        self._store.attach(simulation, on_message)
        simulation.subscribe(self._trace.append)

    def excerpt_json(self, query: str) -> dict[str, Any] | None:
        """Return the excerpt of a query for the web UI, or None if the query is empty or selects nothing."""
        excerpt = excerpt_of(Conversation(self._trace, self._store), query) if query else None
        return None if excerpt is None else excerpt.to_json()
