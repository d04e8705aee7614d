"""Trace events of individual network messages. The web UI draws them; no check uses them.

In the simulation they are a stream of their own beside the trace, and a run without a reader does not make them. Nodes
on processes tell only of messages that a fault took: what arrived can be seen from what came of it.
"""

from __future__ import annotations

from fencepost.base.trace.events import TraceEvent


class MessageArrived(TraceEvent, frozen=True):
    """A message reached this node. `api` names the RPC or Kafka's API that it asks, or answers when `is_reply`."""

    source: str
    api: str
    is_reply: bool
    sent_us: int


class MessageLost(TraceEvent, frozen=True):
    """A message that this node sent did not arrive: a fault took it, or its receiver was gone.

    TCP sends it again when the fault allows, which is told as another message. Without `sent_us` it was sent just then.
    """

    target: str
    api: str
    is_reply: bool
    sent_us: int = -1
