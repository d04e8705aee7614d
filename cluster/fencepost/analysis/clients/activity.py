"""Joins the three adapters."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from fencepost.analysis.clients.histories import Histories
from fencepost.analysis.clients.model import Client, Send
from fencepost.analysis.clients.requests import Requests
from fencepost.analysis.clients.subscribers import Subscribers
from fencepost.analysis.clients.workloads import Workloads
from fencepost.analysis.cluster.cluster_view import ClusterView
from fencepost.analysis.cluster.handlers import Handlers, dispatch
from fencepost.analysis.logs.writes import Writes
from fencepost.base.trace.event import Traced, event_class
from fencepost.base.trace.selection import select


class Clients:
    """The clients of a trace. Subscribe to what they do through `on`.

    Without `keeps_details`, memory does not grow with the number of records: there are no `failures`, a send is located
    only by a history, and the brokers' view of a producer is reported only as `attempted`.
    """

    def __init__(
        self, state: ClusterView | None = None, writes: Writes | None = None, *, keeps_details: bool = True
    ) -> None:
        """Create one adapter for each source that shows what clients did. All three report to the subscribers in `on`.

        `workloads` reads the events of Fencepost's built-in clients, `histories` the calls that an application's
        clients recorded, and `requests` what brokers saw. Without `keeps_details`, requests and failures are not kept,
        so that memory does not grow with the number of records.
        """
        view = state or ClusterView()
        self.on = Subscribers()
        self.workloads = Workloads(self.on, view, keeps_details=keeps_details)
        self.histories = Histories(self.on, keeps_details=keeps_details)
        self.requests = Requests(self.on, view, self.workloads, writes, keeps_details=keeps_details)
        self.failures: list[Send] = []
        """The records that ended without an acknowledgement according to their producers, in that order."""
        self._failed_probes: list[Send] = []
        self.handlers: list[Handlers] = [self.workloads.handlers, self.histories.handlers, self.requests.handlers]
        if keeps_details:
            self.on.opened.append(self.requests.on_opened)
            self.on.ended.append(self._keep_failure)
            self.on.withdrawn.append(self.failures.remove)

    def follow(self, trace: Iterable[Traced]) -> None:
        """Read the clients' own reports from a finished trace, without a model of the cluster."""
        adapters = self.workloads.handlers, self.histories.handlers
        for traced in select(trace, *(event_class(kind) for handlers in adapters for kind in handlers)):
            for handlers in adapters:
                dispatch(handlers, traced)

    def named(self, name: str) -> Iterator[Client]:
        """Yield the workloads and the recorded instances that a name means."""
        yield from (client for client in self.workloads.clients.values() if name in client.names)
        yield from (client for client in self.histories.instances.values() if name in client.names)

    def errors(self, *, of_probes: bool = False) -> Iterator[Send]:
        """Yield the sends that ended with an error, except those that the run's end or a deliberate abort ended."""
        failures = self._failed_probes if of_probes else self.failures
        return (send for send in failures if not (send.is_cut_off or send.is_aborted_on_purpose))

    def _keep_failure(self, send: Send) -> None:
        """Keep a record that its own producer reports as not acknowledged. A call without a record has the count 0."""
        if send.outcome != "acknowledged" and send.count and send.producer.source != "brokers" and not send.is_lost:
            (self._failed_probes if send.is_probe else self.failures).append(send)
