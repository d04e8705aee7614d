"""The events and settings of a finished run, indexed on demand for the accounts."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cached_property
from operator import attrgetter
from typing import Any, TypeVar

from fencepost.analysis.account.link import Config
from fencepost.analysis.account.reason import Events, grouped, last_by, node_of, time_of
from fencepost.analysis.cluster.handlers import dispatch
from fencepost.analysis.cluster.processes import Processes
from fencepost.analysis.cluster.setting import Setting, TopicSetting
from fencepost.analysis.cluster.steps import StepExecution, Steps
from fencepost.analysis.logs.config_timeline import ConfigTimeline
from fencepost.base.config.configs import TOPIC_DEFINITIONS, configs_by_name
from fencepost.base.config.releases import is_removed
from fencepost.base.config.types import LONG_MAX
from fencepost.base.fault_catalogue import kind_of
from fencepost.base.ids import TopicPartition
from fencepost.base.key_hash import key_hash
from fencepost.base.trace import clients, events, shares
from fencepost.base.trace.events import Traced, TraceEvent
from fencepost.base.trace.packed import PackedEvents
from fencepost.base.trace.selection import select
from fencepost.base.trace.waits import WorkloadStarted
from fencepost.base.units import US_PER_SECOND

_Derived = TypeVar("_Derived")
_Kinds = tuple[type[TraceEvent], ...]

_TIMESTAMP_LIMITS = (
    "message.timestamp.before.max.ms",
    "message.timestamp.after.max.ms",
    "message.timestamp.difference.max.ms",
)

_NUMEROUS = {
    *(events.RecordSent, events.RecordAcknowledged, events.RecordConsumed, shares.ShareRecordProcessed),
    *(clients.ProduceAppended, clients.ProduceCompleted, clients.RecordsFetched, shares.ShareRecordsAcquired),
    *(events.HighWatermarkAdvanced, events.FollowerProgressed),
}
"""A run has these for each record or request. They are kept packed, so compare them with `==`, and not with `is`."""
_KEYS: dict[str, Callable[[Traced[Any]], object]] = {
    "node": node_of,
    "partition": attrgetter("event.topic", "event.partition"),
}


def reported_configs(client: str, *settings: str) -> tuple[Config, ...]:
    """Return the configs that a client has traced as `name=value`."""
    return tuple(Config(name, value, client) for name, value in configs_by_name(settings).items())


class IndexedRun:
    """`is_traced` is false for Apache Kafka, whose state is only polled. `zero_us` is when the faults began."""

    def __init__(
        self, trace: Sequence[Traced], zero_us: int, setting: Setting | None = None, *, is_traced: bool = True
    ) -> None:
        self.trace, self.zero_us, self.setting, self.is_traced = trace, zero_us, setting or Setting(), is_traced
        self._selections: dict[_Kinds, Events] = {}
        self._indexes: dict[tuple[_Kinds, str], dict[object, Events]] = {}
        self._derived: dict[Hashable, Any] = {}
        self._states: dict[TopicPartition, list[Traced[Any]]] = {}
        self._partitions: dict[str, tuple[TopicPartition, ...]] = {}
        self._client_configs: dict[str, dict[str, Config]] = {}
        starts = self.all(events.NodeStarted)
        self.names: dict[int, str] = {**self.setting.names} | {start.event.node_id: start.node for start in starts}
        controllers = {start.node for start in starts if "controller" in start.event.roles}
        self.voters = self.setting.voters or tuple(sorted(controllers))

    def seconds(self, time_us: int) -> float:
        """Return a time as a result states it."""
        return round((time_us - self.zero_us) / US_PER_SECOND, 3)

    def time_us(self, at_s: float) -> int:
        """Return the time in the trace, to the millisecond."""
        return self.zero_us + round(at_s * US_PER_SECOND)

    def name(self, node_id: int) -> str:
        """Return the name of a node."""
        return self.names.get(node_id, f"broker {node_id}")

    def all(self, *kinds: type[TraceEvent]) -> Events:
        """Return the events of some kinds, in the order of time."""
        if kinds not in self._selections:
            self._selections[kinds] = self._in_order(kinds)
        return self._selections[kinds]

    def _in_order(self, kinds: _Kinds) -> Events:
        """Share the events of a single kind, because each selection from a long trace makes new objects."""
        present = tuple(kind for kind in kinds if any(select(self.trace, kind))) if len(kinds) > 1 else kinds
        if present != kinds:
            return self.all(*present)
        selected = select(self.trace, *kinds)
        return sorted(selected, key=time_of) if _NUMEROUS.isdisjoint(kinds) else PackedEvents.of(selected)

    def of(self, *kinds: type[TraceEvent], **wanted: object) -> Events:
        """Return those with one `node`, one `partition`, or one value of any other field."""
        ((field, value),) = wanted.items()
        if (kinds, field) not in self._indexes:
            key_of = _KEYS.get(field) or attrgetter(f"event.{field}")
            selected = self.all(*kinds)
            if field == "partition" and isinstance(selected, PackedEvents):  # each is then searched from end to end
                self._indexes[kinds, field] = {**selected.split(key_of)}
            else:
                self._indexes[kinds, field] = grouped(selected, key_of)
        return self._indexes[kinds, field].get(value, ())

    def once(self, derive: Callable[..., _Derived], *arguments: Hashable) -> _Derived:
        """Return `derive(self, *arguments)`, which is computed only once. One wait can include thousands of sends."""
        key = derive, arguments
        if key not in self._derived:
            self._derived[key] = derive(self, *arguments)
        derived: _Derived = self._derived[key]
        return derived

    @cached_property
    def processes(self) -> Processes:
        """When each node and client was away."""
        return Processes(self.trace)

    @cached_property
    def steps(self) -> list[StepExecution]:
        """The firings of steps, without those of faults that hit nothing."""
        steps = Steps.of(self.trace)
        missed = steps.misses()
        return [step for name, step in steps.executions.items() if events.base_step(name) not in missed]

    @cached_property
    def lasting_faults(self) -> list[StepExecution]:
        """Those that last for a time, and leave the processes running."""
        return [
            step for step in self.steps if (kind := kind_of(step.event.action)).is_lasting and kind.spares_processes
        ]

    def states(self, partition: TopicPartition) -> Events:
        """Return each state of a partition, when the first node applied it."""
        if partition not in self._states:
            states = self._states[partition] = []
            for traced in self.of(events.PartitionMetadataApplied, partition=partition):
                if not states or states[-1].event.is_older_than(traced.event):
                    states.append(traced)
        return self._states[partition]

    def partitions(self, topic: str) -> tuple[TopicPartition, ...]:
        """Return the partitions that a topic has ever had."""
        if topic not in self._partitions:
            numbers = {traced.event.partition for traced in self.of(events.PartitionMetadataApplied, topic=topic)}
            self._partitions[topic] = tuple(TopicPartition(topic, number) for number in sorted(numbers))
        return self._partitions[topic]

    def coordinator_partition(self, topic: str, key: str) -> TopicPartition | None:
        """Return the partition whose leader coordinates a group or a transactional ID."""
        partitions = self.partitions(topic)
        return partitions[key_hash(key) % len(partitions)] if partitions else None

    def members(self, group: str) -> list[str]:
        """Return the built-in clients of a group."""
        return sorted({start.node for start in self.of(WorkloadStarted, group=group)})

    def workload(self, client: str, time_us: int) -> WorkloadStarted:
        """Return a client's settings at a time. They are empty unless it is built in."""
        starts = self.of(WorkloadStarted, node=client)
        start = last_by(starts, time_us) or next(iter(starts), None)
        return start.event if start else WorkloadStarted()

    def client_configs(self, client: str, *names: str) -> tuple[Config, ...]:
        """Return those of some configs whose values are known. It takes Java's names, and returns the library's."""
        if client not in self._client_configs:
            workload = self.workload(client, self.zero_us)
            stated = {config.name: config for config in reported_configs(client, *workload.configs)}
            renamed = {java: stated[own] for java, own in configs_by_name(workload.config_names).items()}
            self._client_configs[client] = stated | renamed
        known = self._client_configs[client]
        return tuple(known[name] for name in names if name in known)

    def configs_of_side(self, client: str, side: str, *names: str) -> tuple[Config, ...]:
        """Return some configs of a client's `producer` or `consumer`. A copier may state other values for each."""
        shared = self.client_configs(client, *names)
        return tuple(self._client_configs[client].get(f"{side}.{config.name}", config) for config in shared)

    def as_stated(self, config: Config) -> Config:
        """Return a copier's config with the prefix under which it has that value, as in `producer.linger.ms`."""
        stated = self.workload(config.owner, self.zero_us).configs
        names = (f"{side}.{config.name}" for side in ("producer", "consumer"))
        name = next((name for name in names if f"{name}={config.value}" in stated), config.name)
        return Config(name, config.value, config.owner)

    def client_us(self, client: str, name: str) -> int:
        """Return a client's config of milliseconds in microseconds, or 0 if it is not known."""
        return sum(round(1000 * float(config.value)) for config in self.client_configs(client, name))

    def broker_configs(self, node: str, time_us: int, *names: str) -> tuple[Config, ...]:
        """Return some numeric configs of a node at a time, if nodes report their configs."""
        timeline = self._timeline
        known = names if timeline.is_traced else ()
        return tuple(Config(name, str(timeline.lowest(name, node, time_us, time_us))) for name in known)

    def broker_flags(self, node: str, time_us: int, *names: str) -> tuple[Config, ...]:
        """Return some of a node's configs that are true or false at a time, if nodes report their configs."""
        if not self._timeline.is_traced:
            return ()
        configs = self._timeline.topic_configs("", node, time_us)
        return tuple(Config(name, str(configs.flag(name)).lower()) for name in names)

    def topic_configs(self, topic: str, node: str, time_us: int, *names: str) -> tuple[Config, ...]:
        """Return some configs of a topic at a time, if nodes report their configs."""
        if not self._timeline.is_traced:
            return ()
        configs = self._timeline.topic_configs(topic, node, time_us)
        return tuple(Config(name, configs.text(TOPIC_DEFINITIONS[name].name), topic) for name in names)

    def timestamp_limits(self, topic: str, node: str, time_us: int) -> tuple[Config, ...]:
        """Return the configs that limited the timestamps of a topic's records at a time."""
        if not self._timeline.is_traced:
            return ()
        configs = self._timeline.topic_configs(topic, node, time_us)
        if configs.text("log.message.timestamp.type") != "CreateTime":
            return ()
        known = (name for name in _TIMESTAMP_LIMITS if not is_removed(name, configs.release))
        finite = (name for name in known if configs.integer(f"log.{name}") < LONG_MAX)
        return self.topic_configs(topic, node, time_us, *finite)

    def topic_setting(self, topic: str, node: str, time_us: int) -> TopicSetting:
        """Return the newest configs of a topic at a time."""
        return self._timeline.during(topic, node, time_us, time_us)[-1]

    @cached_property
    def _timeline(self) -> ConfigTimeline:
        timeline = ConfigTimeline(self.setting)
        for traced in self.all(events.NodeConfigured, events.BrokerConfigApplied, events.TopicConfigApplied):
            dispatch(timeline.handlers, traced)
        return timeline

    def named(self, node_ids: Iterable[int]) -> tuple[str, ...]:
        """Return the names of some nodes, sorted."""
        return tuple(sorted(map(self.name, node_ids)))
