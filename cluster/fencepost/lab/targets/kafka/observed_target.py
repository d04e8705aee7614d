"""Apache Kafka with proxies that also report what clients send and receive, as a test of a program needs.

Those events are kept out of the run's trace. Its checks would compare them with leaders and logs that are only polled.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from fencepost.base.trace.event import Traced, TraceEvent
from fencepost.lab.targets.kafka.client_observer import ClientObserver
from fencepost.lab.targets.kafka.observed_logs import ObservedLogs
from fencepost.lab.targets.kafka.target import KafkaTarget
from fencepost.runtime.links import LinkRule

_PROXY = "proxy of "
"""Precedes the node of a client event, while that is put in order with the others."""


class ObservedKafkaTarget(KafkaTarget):
    """Implements `ObservesClients` and `PreviewsEvents`."""

    _previewers: Sequence[Callable[[Traced], None]] = ()

    async def start(self) -> None:
        logs = ObservedLogs(self._on_client_event)
        for name, proxies in self._proxies.items():
            for proxy in proxies:
                proxy.new_observer = partial(ClientObserver, logs, name)
        await super().start()

    def subscribe(self, on_event: Callable[[Traced], None]) -> None:
        super().subscribe(lambda traced: None if traced.node.startswith(_PROXY) else on_event(traced))

    def subscribe_with_clients(self, on_event: Callable[[Traced], None]) -> None:
        """Call back with the trace's events and those of the proxies, in order of time."""
        super().subscribe(
            lambda traced: on_event(Traced(traced.time_us, traced.node.removeprefix(_PROXY), traced.event))
        )

    @contextmanager
    def previewing(self, on_event: Callable[[Traced], None]) -> Iterator[None]:
        """Call back with the proxies' events at once."""
        self._previewers = [*self._previewers, on_event]
        try:
            yield
        finally:
            self._previewers = [previewer for previewer in self._previewers if previewer is not on_event]

    async def set_link_rule(self, rule_id: str, rules: Sequence[LinkRule]) -> None:
        """Apply link rules. Kafka's brokers follow the metadata as Raft observers, which the proxy calls Deliver."""

        def translated(rule: LinkRule) -> LinkRule:
            is_between_controllers = {rule.source, rule.target} <= set(self.spec.controllers)
            is_metadata = "FollowMetadata" in rule.apis and not is_between_controllers
            return replace(rule, apis=(*rule.apis, "Deliver")) if is_metadata else rule

        await super().set_link_rule(rule_id, list(map(translated, rules)))

    def _on_client_event(self, node: str, event: TraceEvent) -> None:
        for previewer in self._previewers:
            previewer(Traced(self.now_us(), node, event))
        self.emit(_PROXY + node, event)
