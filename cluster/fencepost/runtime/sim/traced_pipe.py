"""Pipes that trace each delivered or lost message for the web UI.

They use no randomness and schedule nothing, so tracing does not change the run.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import cache
from typing import Any

from fencepost.base.trace.events import Traced
from fencepost.base.trace.messages import MessageArrived, MessageLost
from fencepost.runtime.links import judge
from fencepost.runtime.sim.network import End, Message, Network, Pipe

_REPLIES = ("message_arrived", "end_arrived")
"""What a server's messages call on the client's side (`rpc_call`); all others are about the connection itself."""

_KAFKA_HEADER_BYTES = 12
"""The length of a request, its API, version and correlation id. A reply has its correlation id behind its length."""


_Named = tuple[str, bool, int]
"""A message's API (empty if it is not drawn), whether it is a response, and when it was sent."""


class Watch:
    """What all watched lanes of a network share: who is told, and which Kafka requests wait for their replies."""

    def __init__(self, tell: Callable[[Traced], None]) -> None:
        self.tell = tell
        self.asked: dict[tuple[int, bytes], str] = {}
        """APIs by the asking end's number and the correlation id."""

    def lane(self, network: Network, sender: End, receiver: End, api: str | None) -> Pipe:
        """Make a lane, as a network does for each way of a connection."""
        return TracedPipe(self, network, sender, receiver, api)


class TracedPipe(Pipe):
    """A lane whose messages are told. They arrive in the order in which they were sent."""

    __slots__ = ("_head", "_missing_bytes", "_under_way", "_watch")

    def __init__(self, watch: Watch, network: Network, sender: End, receiver: End, api: str | None) -> None:
        super().__init__(network, sender, receiver, api)
        self._watch = watch
        self._under_way: deque[_Named] = deque()
        self._missing_bytes = 0  # of a Kafka message that is sent in pieces
        self._head = b""  # a first piece that is too short to name its message

    def send(self, deliver: Callable[..., None], *arguments: Any) -> None:
        """Send, and note when."""
        Pipe.send(self, deliver, *arguments)
        named = self._named(deliver, arguments)
        self._under_way.append(named)
        if self.stored is not None and (len(self.stored) == 1 or self._is_stopped()):  # others wait for the lost one
            self._lost(named)

    def arrive(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Hand over, and tell before what comes of it."""
        api, is_reply, sent_us = named = self._under_way.popleft()
        if not self.receiver.is_open:
            self._lost(named)
        elif api:
            link = self.link
            self._watch.tell(
                Traced(self.loop.elapsed_us, link.target, MessageArrived(link.source, api, is_reply, sent_us))
            )
        Pipe.arrive(self, deliver, arguments)

    def undelivered(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> None:
        """Deal with a message for a process that is gone."""
        self._lost(self._under_way.popleft())
        super().undelivered(deliver, arguments)

    def _is_stopped(self) -> bool:
        return judge(self.link.rules, self.link.source, self.link.target, self.api).stops

    def _lost(self, named: _Named) -> None:
        if named[0]:
            self._watch.tell(Traced(self.loop.elapsed_us, self.link.source, MessageLost(self.link.target, *named)))

    def _take_kept(self) -> list[Message]:
        """Those that a loss of power took are never sent; the others leave now."""
        kept = len(self.stored or ())
        messages = super()._take_kept()
        now_us = self.loop.elapsed_us
        last = [self._under_way.pop() for _ in range(kept)][: len(messages)]  # the machine has lost the oldest
        self._under_way.extend((api, is_reply, now_us) for api, is_reply, _ in reversed(last))
        return messages

    def _named(self, deliver: Callable[..., None], arguments: tuple[Any, ...]) -> _Named:
        data = arguments[0] if arguments and isinstance(arguments[0], bytes) else b""
        now_us = self.loop.elapsed_us
        if not data:
            return ("", False, now_us)
        if self.api is not None:
            return (self.api, deliver.__name__ in _REPLIES, now_us)
        if self._missing_bytes > 0:  # it counts once, with its beginning
            self._missing_bytes -= len(data)
            return ("", False, now_us)
        data, self._head = self._head + data, b""
        size = int.from_bytes(data[:4], "big") + 4
        if len(data) < _KAFKA_HEADER_BYTES and len(data) < size:
            self._head = data
            return ("", False, now_us)
        self._missing_bytes = size - len(data)
        return (*self._kafka_api(data), now_us)

    def _kafka_api(self, data: bytes) -> tuple[str, bool]:
        """Name a Kafka message by its first bytes, and say whether it is a reply."""
        asked = self._watch.asked
        reply = asked.pop((self.receiver.number, data[4:8]), "")
        if reply:
            return reply, True
        if len(data) < _KAFKA_HEADER_BYTES:
            return "", False
        api = _kafka_names().get(data[4:6], "")
        asked[self.sender.number, data[8:12]] = api
        return api, False


@cache
def _kafka_names() -> dict[bytes, str]:
    from fencepost.server.broker.registry import APIS  # noqa: PLC0415 - a run loads it with its first broker

    return {api.key.to_bytes(2): api.name for api in APIS}
