"""The supervisor's end of an `Outbox`'s connection.

Each line is an instance's name and one of its events, as a JSON array. It gets no response, so the client never waits
for one. An empty line asks for a response, which says whether every event since the last response was recorded.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import reduce
from itertools import chain
from operator import or_
from types import GenericAlias

import msgspec

from fencepost.base.trace.event import TraceEvent
from fencepost.base.trace.histories import ClientOpened, RecordsPolled
from fencepost.testing.watching.intake import EVENTS, Intake, validate

_Event = reduce(or_, chain([ClientOpened], *EVENTS.values()))
_decoder: msgspec.json.Decoder[tuple[str, TraceEvent]] = msgspec.json.Decoder(GenericAlias(tuple, (str, _Event)))


async def read_histories(
    intake: Intake, emit: Callable[[str, TraceEvent], None], reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Add the events of one process to the trace, until it disconnects."""
    opened: dict[str, ClientOpened] = {}
    problem = ""
    while (line := await reader.readline()).endswith(b"\n"):  # a killed process may leave a partial line
        if line == b"\n":
            writer.write(msgspec.json.encode(problem) + b"\n")
            problem = ""
            continue
        try:
            name, event = _decoder.decode(line)
            if not isinstance(event, RecordsPolled):  # its values come from a broker, and it is the frequent one
                validate(event)
        except ValueError as error:
            problem = f"Invalid history: {error}."
            continue
        if isinstance(event, ClientOpened):
            opened[name] = event
        else:
            for accepted in intake.with_opening(name, opened[name], event):
                emit(name, accepted)
