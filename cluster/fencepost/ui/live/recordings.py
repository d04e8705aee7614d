"""Buffers the messages of one source, so that any number of browsers can follow it and resume after a disconnect."""

from __future__ import annotations

import asyncio
import json
import zlib
from collections import defaultdict, deque
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from typing import Any

from fencepost.analysis.cluster.deleted_names import drop_keys
from fencepost.analysis.views.encoding import encode_message
from fencepost.base.ids import TopicPartition

_ROWS_KEPT = 200
"""The newest batches and share states of each partition, from which views draw its records."""


class Recording:
    """A sequence of numbered messages. Above `bytes_max`, the oldest are compacted into a state snapshot."""

    has_charts = True

    def __init__(self, bytes_max: int | None = None) -> None:
        self._bytes_max = bytes_max
        self._bytes = 0
        self._messages: list[bytes] = []
        """Compressed, because a supervisor holds a live page's whole timeline."""
        self._first = 0
        self._summary: dict[str, Any] = {"state": {}}
        self._rows: defaultdict[tuple[str, str], deque[Any]] = defaultdict(lambda: deque(maxlen=_ROWS_KEPT))
        self._more = asyncio.Event()
        self._followers = 0
        self.has_ended = False
        self.state: Mapping[str, Any] = {}
        """The current state of a live cluster."""
        self.describe: Callable[[Iterable[TopicPartition]], None] | None = None
        """Completes that state for partitions that were not shown when it opened."""

    @property
    def is_followed(self) -> bool:
        """Whether a browser is connected."""
        return self._followers > 0

    @property
    def newest(self) -> int:
        """The number of the latest message, or -1."""
        return self._first + len(self._messages) - 1

    def add(self, message: Mapping[str, Any]) -> None:
        self.add_encoded(encode_message(message))

    def add_encoded(self, text: str) -> None:
        """Append a message that is already JSON."""
        self._messages.append(zlib.compress(text.encode(), level=1))
        self._bytes += len(text)
        if self._bytes_max is not None and self._bytes > self._bytes_max:
            self._summarize(len(self._messages) // 4)
        self.has_ended = text.startswith(('{"end":', '{"error":'))
        self._more.set()
        self._more = asyncio.Event()

    async def follow(self, after: int = -1) -> AsyncIterator[tuple[int, str]]:
        """Yield the messages after a given number, with their numbers, until the recording ends."""
        # a number past the end is from an earlier recording, so start over
        number = after + 1 if after <= self.newest else 0
        self._followers += 1
        try:
            while True:
                if number < self._first:
                    number = self._first
                    yield number - 1, encode_message(self._summary)
                elif number <= self.newest:
                    yield number, self._text_of(number)
                    number += 1
                elif self.has_ended:
                    return
                else:
                    await self._more.wait()
        finally:
            self._followers -= 1

    def _text_of(self, number: int) -> str:
        return zlib.decompress(self._messages[number - self._first]).decode()

    def _summarize(self, count: int) -> None:
        for text in map(self._text_of, range(self._first, self._first + count)):
            message = json.loads(text)
            self._bytes -= len(text)
            self._summary |= {key: message[key] for key in ("head", "state") if key in message}
            for frame in message.get("steps", ()):
                self._summary["state"] |= frame.get("changes", {})
                self._summary["t"] = frame["t"]
            for row in (row for part in (message, *message.get("steps", ())) for row in part.get("records", ())):
                partition, _, _, _, _, action, *_ = row
                if action in ("batch", "share"):
                    self._rows[partition, action].append(row)
        state = self._summary["state"]
        drop_keys(lambda key: state[key] is None, state)
        if "partitions" in state:
            existing = set(state["partitions"])
            drop_keys(lambda key: key[0] not in existing, self._rows)
        self._summary.pop("records", None)
        if self._rows:
            self._summary["records"] = [row for rows in self._rows.values() for row in rows]
        del self._messages[:count]
        self._first += count
