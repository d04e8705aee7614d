"""A sequence diagram as JSON, as Mermaid, and as the data of the web UI's Sequence view."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from msgspec.structs import asdict

from fencepost.analysis.sequence.conversation import Conversation
from fencepost.analysis.sequence.diagram import SequenceDiagram, draw
from fencepost.analysis.sequence.query import KINDS, Query, QueryError, parse_query
from fencepost.analysis.sequence.rows import SequenceRow
from fencepost.analysis.sequence.suggestions import suggestions
from fencepost.base.plain_text import shown
from fencepost.base.trace.events import PhaseBegan
from fencepost.base.trace.selection import select
from fencepost.base.units import US_PER_SECOND
from fencepost.protocol.capture.message import DELIVERED

_VIEW_ROWS_MAX = 200
_MERMAID_SYNTAX = re.compile(r"[^\w ,.=@()\[\]/→–:-]|(?<=wrap):|:(?! )", re.IGNORECASE)
"""Whatever Mermaid could read as a separator, comment, directive, formula or tag."""


def row_json(row: SequenceRow, conversation: Conversation) -> dict[str, Any]:
    """Return a row as an object. Only a message has `api`, and only a state change has `event`."""
    shared = {"time_s": row.at_s, "text": row.text}
    if row.event is not None:
        return {**shared, "event": row.event.event.kind, "node": row.lanes[0] if row.lanes else None}
    if row.message is None:
        return shared
    details = asdict(row.message)
    del details["time_us"], details["position"]
    sent_us = details.pop("sent_us")
    return {**shared, "sent_s": None if sent_us is None else conversation.seconds(sent_us), **details}


def mermaid_lines(diagram: SequenceDiagram, limit: int | None = None) -> Iterator[str]:
    """Yield a Mermaid sequence diagram. Participants have aliases, because a client's name may be a keyword."""
    lanes = diagram.lanes(diagram.rows(limit)) or ["cluster"]
    aliases = {name: f"n{number}" for number, name in enumerate(lanes, 1)}
    yield "sequenceDiagram"
    for name, alias in aliases.items():
        yield f"    participant {alias} as {_mermaid_text(shown(name))}"
    for row in diagram.rows(limit):
        text, message = _mermaid_text(row.text), row.message
        if message is None:
            over = dict.fromkeys(row.lanes or (lanes[0], lanes[-1]))
            yield f"    Note over {','.join(aliases[name] for name in over)}: {text}"
        else:
            shaft = "--" if message.is_response else "-"
            head = ">>" if message.outcome == DELIVERED else "x"
            yield f"    {aliases[message.source]}{shaft}{head}{aliases[message.target]}: {text}"


def _mermaid_text(text: str) -> str:
    return _MERMAID_SYNTAX.sub(lambda match: f"#{ord(match[0])};", " ".join(text.split())) or "(no name)"


def _choices(queries: list[Query]) -> list[dict[str, str]]:
    """Return the buttons in a fixed order, so that they stay in place while a run continues."""
    ordered = sorted(dict.fromkeys(queries), key=lambda query: KINDS.index(query.kind))
    return [{"query": str(query), "kind": query.kind, "subject": query.subject} for query in ordered]


def _view_row(row: SequenceRow, conversation: Conversation) -> dict[str, Any]:
    described = {**row_json(row, conversation), "tone": row.tone}
    if row.message is not None and (position := row.message.position) is not None:
        described["position"] = {"at": position.since_us - conversation.zero_us, "nth": position.nth}
    return described


def view_json(conversation: Conversation, text: str) -> dict[str, Any]:
    """Return the start of a query's diagram, or the `problem` with it. `next` is the query for the rest."""
    suggested = suggestions(conversation)
    shared = {"choices": _choices(suggested), "limitation": conversation.limitation}
    try:
        diagram = draw(conversation, parse_query(text) if text else suggested[0])
    except QueryError as error:
        return {**shared, "query": text, "problem": str(error), "lanes": [], "rows": []}
    rows = list(diagram.rows(_VIEW_ROWS_MAX + 1))
    shared["choices"] = _choices([*suggested, diagram.query] if diagram.query.kind == "record" else suggested)
    rest = ""
    if len(rows) > _VIEW_ROWS_MAX:
        rest = str(replace(diagram.query, from_us=round(rows.pop().at_s * US_PER_SECOND)))
    heals = (began.time_us for began in select(conversation.trace, PhaseBegan) if began.event.phase == "heal")
    return {
        **shared,
        "faults_end_s": next(map(conversation.seconds, heals), None),
        "query": str(diagram.query),
        "title": diagram.title,
        "lanes": diagram.lanes(rows),
        "nodes": list(conversation.nodes.values()),
        "rows": [_view_row(row, conversation) for row in rows],
        "next": rest,
        "mermaid": "\n".join(mermaid_lines(diagram, _VIEW_ROWS_MAX)),
    }
