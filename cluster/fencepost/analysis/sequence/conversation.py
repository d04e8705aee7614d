"""The input of a sequence diagram: a run's trace events, and the messages that were observed."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from itertools import takewhile
from typing import Any, Protocol

from fencepost.analysis.account.harm import Harm
from fencepost.analysis.account.link import Account
from fencepost.analysis.account.reason import Now, Reason
from fencepost.analysis.account.run import IndexedRun
from fencepost.analysis.account.wording import sentence
from fencepost.analysis.cluster.processes import ENDED, Processes
from fencepost.analysis.sequence.sends import Sends
from fencepost.base.fault_catalogue import BY_VERB, kind_of
from fencepost.base.trace.events import NodeStarted, PhaseBegan, StepFired, Traced, TraceEvent
from fencepost.base.trace.selection import select, select_since
from fencepost.base.units import US_PER_SECOND
from fencepost.protocol.capture.message import CapturedMessage


def awaited(blocker: Callable[[Now], Reason | None], time_us: int) -> str:
    """Return the sentence that an account has for a moment of a wait, or an empty string if that is unexplained."""
    reason = blocker(Now(time_us, time_us))
    return sentence(reason).removesuffix(".") if reason else ""


class MessageSource(Protocol):
    """Messages in time order."""

    def between(
        self, start_us: float, end_us: float, apis: Collection[str] = (), parties: Collection[str] = ()
    ) -> Iterator[CapturedMessage]:
        """Yield those of a period, which includes its ends. `apis` and `parties` limit them, unless they are empty."""


class Conversation:
    """`limitation` explains what is missing. Times are shown from `zero_us`, by default the start of the clients.

    `accounts` are those of the run's result. A run that is still going has no result.
    """

    def __init__(
        self,
        trace: Sequence[Traced],
        messages: MessageSource,
        *,
        has_fields: bool = True,
        limitation: str = "",
        zero_us: int | None = None,
        accounts: Sequence[Account] = (),
    ) -> None:
        self.trace = trace
        self.accounts = accounts
        self.messages = messages
        self.has_fields = has_fields
        self.limitation = limitation
        if zero_us is None:
            zero_us = next((began.time_us for began in select(trace, PhaseBegan) if began.event.phase == "faults"), 0)
        self.zero_us = zero_us
        self.nodes = {started.event.node_id: started.node for started in select(trace, NodeStarted)}

    @property
    def harm(self) -> Harm | None:
        """The worst harm in the run's result."""
        return self.accounts[0].harm if self.accounts else None

    @cached_property
    def run(self) -> IndexedRun:
        """The trace, indexed for the account of any record."""
        return IndexedRun(self.trace, self.zero_us)

    def name(self, node_id: int) -> str:
        """Return a node's name."""
        return self.nodes.get(node_id, str(node_id))

    def seconds(self, time_us: int) -> float:
        """Return a time as it is shown."""
        return (time_us - self.zero_us) / US_PER_SECOND

    def events(self, start_us: int, end_us: float, *kinds: type[TraceEvent]) -> Iterator[Traced[Any]]:
        """Return the events of some kinds in a period, which includes its ends."""
        return takewhile(lambda traced: traced.time_us <= end_us, select_since(self.trace, start_us, kinds))

    def time_us(self, seconds: float) -> int:
        """Return the time in the trace for one that is shown."""
        return self.zero_us + round(seconds * US_PER_SECOND)

    @cached_property
    def processes(self) -> Processes:
        """When each node and client was away."""
        return Processes(self.trace)

    @cached_property
    def sends(self) -> Sends:
        """What the built-in producers sent."""
        return Sends(self.trace)

    @cached_property
    def controllers(self) -> set[str]:
        """The names of the controllers."""
        return {started.node for started in select(self.trace, NodeStarted) if "controller" in started.event.roles}

    @cached_property
    def faults(self) -> list[Traced[StepFired]]:
        """The steps that injected a fault or operated the cluster."""
        return [fired for fired in select(self.trace, StepFired) if fired.event.action in BY_VERB]

    def fault_that_stopped(self, node: str, time_us: int) -> str:
        """Return the step because of which a node is down at a time, or an empty string."""
        if self.processes.state(node, time_us) not in ENDED:
            return ""
        for fired in reversed(self.faults):
            step = fired.event
            if fired.time_us <= time_us and node in step.targets and kind_of(step.action).ends_process != "no":
                return step.step
        return ""
