"""The state keys of headlines. Each is [text, detail, tone, earlier loss].

partition/orders-0/...   headline; condition, a `Condition`, so lower is worse; band, its [label, tone] on a timeline
topic/orders/...         headline, plain-headline; calm, if nothing is wrong
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator

from fencepost.analysis.views.folds.frame import FrameBuilder
from fencepost.analysis.views.headline.monitor import PartitionMonitor
from fencepost.analysis.views.headline.partition_text import partition_headline
from fencepost.analysis.views.headline.status import Condition, PartitionStatus
from fencepost.analysis.views.headline.topic_text import Surroundings, earlier_loss, internal_problem, topic_headline
from fencepost.base.ids import TopicPartition
from fencepost.base.units import US_PER_SECOND

_TROUBLES = {"killed": "down", "powered-off": "powered off"}
_CLIENT_TROUBLES = {"kill": "down", "stop": "stopped", "pause": "paused"}
_RUNNING = ("running", "started", "resumed")


class HeadlineFold:
    """Words the statuses that it is given. Call `settle` at the end of each frame."""

    def __init__(self, out: FrameBuilder, monitor: PartitionMonitor) -> None:
        self._out = out
        self._monitor = monitor
        self._statuses: defaultdict[str, dict[int, PartitionStatus]] = defaultdict(dict)
        self._changed: dict[str, None] = {}
        self._surroundings = Surroundings(monitor.quorum)
        self._faults_began_us = 0
        self.date: Callable[[int], str] = self._time_in_run
        """Formats the time of a loss. A running cluster shows the time of day instead."""

    def rank(self, key: TopicPartition, status: PartitionStatus) -> None:
        """Set a partition's status, without wording it."""
        self._statuses[key.topic][key.partition] = status
        self._changed[key.topic] = None
        self._out.put(f"partition/{status.partition}/condition", status.condition.value)

    def put(self, key: TopicPartition, status: PartitionStatus) -> None:
        """Set a partition's status, and word it."""
        self.rank(key, status)
        headline, prefix = partition_headline(status), f"partition/{status.partition}"
        band = [f"{status.leader} leads, {len(status.isr)} in sync", ""]
        if headline.label:
            band = [headline.label, headline.tone or "open"]
        earlier = earlier_loss([status], self.date)
        self._out.put(f"{prefix}/headline", [headline.text, headline.detail, headline.tone, earlier])
        self._out.put(f"{prefix}/band", band)

    def remove(self, topic: str) -> None:
        """Remove the headlines of a topic that was deleted."""
        self._statuses.pop(topic, None)
        self._changed.pop(topic, None)
        for name in ("headline", "plain-headline", "calm"):
            self._out.put(f"topic/{topic}/{name}", None)

    def settle(self) -> None:
        """Update the headlines of the topics that the frame has affected."""
        frame = self._out.frame
        has_changes = bool(frame.marks) or "connected" in frame.changes or "internal-health" in frame.changes
        if has_changes or self._monitor.quorum is not self._surroundings.quorum:
            if frame.changes.get("phase") == "faults":
                self._faults_began_us = frame.time_us
            before, self._surroundings = self._surroundings, self._current_surroundings()
            if self._surroundings != before:
                self._changed = dict.fromkeys(self._statuses)
        while self._changed:
            topic, _ = self._changed.popitem()
            self._put_topic(topic)

    def _put_topic(self, topic: str) -> None:
        statuses = [status for _, status in sorted(self._statuses[topic].items())]
        headline = topic_headline(topic, statuses, self._surroundings)
        records, orders = (earlier_loss(statuses, self.date, noun) for noun in ("record", "order"))
        is_cluster_calm = self._surroundings.quorum.can_elect and not self._surroundings.internal_problem
        is_calm = is_cluster_calm and all(now.condition == Condition.HEALTHY for now in statuses)
        self._out.put(f"topic/{topic}/headline", [headline.text, headline.detail, headline.tone, records])
        self._out.put(f"topic/{topic}/plain-headline", [headline.plain, headline.plain_detail, headline.tone, orders])
        self._out.put(f"topic/{topic}/calm", is_calm or None)

    def _current_surroundings(self) -> Surroundings:
        connected = self._out.state.get("connected") or ()
        abandoned = [(row["group"], row["partitions"]) for row in connected if row["problem"] == "disconnected"]
        internal = internal_problem(self._out.state.get("internal-health") or {})
        return Surroundings(self._monitor.quorum, list(self._troubled()), abandoned, internal)

    def _troubled(self) -> Iterator[tuple[str, str]]:
        cluster = self._out.cluster
        for name in sorted(self._out.state.get("nodes", ())):
            process = cluster.node(name).state
            if self._is_decommissioned(name):
                continue
            if process not in _RUNNING:
                yield name, _TROUBLES.get(process, process)
            elif name in self._monitor.quorum.cut_off:
                yield name, "cut off"
        for fault in cluster.active_steps.values():  # a snapshot has these, but not the states of clients
            if fault.action in _CLIENT_TROUBLES:
                for name in fault.targets:
                    if name not in cluster.nodes and self._out.state.get(f"client/{name}/state") not in _RUNNING:
                        yield name, _CLIENT_TROUBLES[fault.action]

    def _is_decommissioned(self, name: str) -> bool:
        """Whether a broker is stopped and no longer registered, so that the cluster does not miss it."""
        node, registrations = self._out.cluster.node(name), self._out.cluster.broker_states
        if node.state != "stopped" or "controller" in node.roles or not registrations:
            return False
        return node.node_id not in registrations or registrations[node.node_id].state == "unregistered"

    def _time_in_run(self, time_us: int) -> str:
        return f"{(time_us - self._faults_began_us) / US_PER_SECOND:.1f} s"
