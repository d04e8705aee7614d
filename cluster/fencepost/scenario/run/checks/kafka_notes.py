"""Finds the configs and the known differences from Apache Kafka that may have affected a run.

Everything is derived from the nodes' trace, so a run on Kafka itself has no notes. Each entry of
`kafka_differences.yaml` that can change a result names its detector in `DETECTORS`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import combinations
from math import inf

from msgspec import Struct

from fencepost.analysis.cluster.incarnations import with_incarnations
from fencepost.analysis.cluster.network import Network
from fencepost.analysis.report.remarks import Remark, remarks_of
from fencepost.analysis.wording import some_of
from fencepost.base.capacity import HANDLER_COUNT, QUEUE_LIMIT
from fencepost.base.config.configs import DEFINITIONS, GROUP_DEFINITIONS, SAFEGUARDS, TOPIC_DEFINITIONS, configs_by_name
from fencepost.base.config.ignored import ignored_configs, ignored_levels
from fencepost.base.config.presets import INITIAL_DELAY, REPLICATION_FACTORS
from fencepost.base.config.releases import ConfigTable, config_release
from fencepost.base.fault_catalogue import BY_VERB, CATALOGUE
from fencepost.base.ids import METADATA_TOPIC, NO_NODE, is_internal_topic
from fencepost.base.kafka_releases import release_order
from fencepost.base.plain_text import shown
from fencepost.base.trace.capacity import LoadMeasured
from fencepost.base.trace.events import (
    BrokerConfigApplied,
    ControllerActivated,
    FeatureApplied,
    LogStartMoved,
    NodeConfigured,
    NodeFaulted,
    NodeStarted,
    PartitionMetadataApplied,
    PhaseBegan,
    RaftVotersChanged,
    StepFired,
    TopicConfigApplied,
    Traced,
)
from fencepost.base.trace.faults import TimeSkipped
from fencepost.base.trace.groups import GroupConfigApplied
from fencepost.base.trace.log_dirs import ReplicaPlaced
from fencepost.base.trace.selection import select
from fencepost.server.restart_times import STARTUP_TIME

_CORRUPTING = frozenset(("damage", "bit-rot", "disk-misread"))
_LOSING_SYNCED_DATA = frozenset(kind.verb for kind in CATALOGUE if kind.damages_disk)
_DESTROYING = _LOSING_SYNCED_DATA | {kind.verb for kind in CATALOGUE if kind.loses_unsynced} | {"power-off"}

_FLUSH_SCHEDULER = "log.flush.scheduler.interval.ms"
_SEGMENT_BYTES = "log.segment.bytes"
_UNCLEAN_ELECTIONS = "unclean.leader.election.enable"
_MIN_ISR = "min.insync.replicas"
_OFFLINE, _BELOW_MIN_ISR = "offline", f"below {_MIN_ISR}"

_ConfigEvent = NodeConfigured | BrokerConfigApplied | TopicConfigApplied | GroupConfigApplied
_CONFIG_EVENTS: Mapping[type[_ConfigEvent], ConfigTable] = {
    NodeConfigured: DEFINITIONS,
    BrokerConfigApplied: DEFINITIONS,
    TopicConfigApplied: TOPIC_DEFINITIONS,
    GroupConfigApplied: GROUP_DEFINITIONS,
}


class _Run(Struct, frozen=True):
    """What a detector sees. Only the events since `since_us` count, and `steps` are those that fired since then."""

    trace: Sequence[Traced]
    controllers: Sequence[str]
    since_us: int
    steps: Sequence[StepFired]
    configs: Mapping[str, str]

    def has_step(self, verbs: Collection[str]) -> bool:
        return any(step.action in verbs for step in self.steps)

    def has_controller_step(self, verbs: Collection[str]) -> bool:
        """Whether such a step hit a controller. One that is limited to the files of partitions does not count."""
        return any(
            step.action in verbs and not set(step.targets).isdisjoint(self.controllers) and _covers_metadata(step)
            for step in self.steps
        )


def kafka_notes(
    trace: Sequence[Traced], controllers: Sequence[str], since_us: int = 0, *, presets: Mapping[str, str] | None = None
) -> tuple[Remark, ...]:
    """Return a remark for each ignored config, each of `presets` that applies, and each difference that was found."""
    broker: dict[str, str] = {}
    topic: dict[str, str] = {}
    events = [traced.event for traced in select(trace, NodeConfigured, BrokerConfigApplied, TopicConfigApplied)]
    for event in events:
        assert isinstance(event, NodeConfigured | BrokerConfigApplied | TopicConfigApplied)
        values = topic if isinstance(event, TopicConfigApplied) else broker
        values.update(text.partition("=")[::2] for text in event.configs)
    if not any(isinstance(event, NodeConfigured) for event in events):
        return ()
    notes = remarks_of("ignored", dict.fromkeys(_config_notes(trace)))
    if ("flush.ms" in topic or "log.flush.interval.ms" in broker) and _FLUSH_SCHEDULER not in broker:
        notes.append(Remark("ignored", f"flush.ms has no effect without {_FLUSH_SCHEDULER}, as in Kafka"))
    notes += remarks_of("unprotected", _min_isr_notes(trace, broker))
    topics = {event.topic for event in events if isinstance(event, TopicConfigApplied)}
    unused = {name for internal, name in REPLICATION_FACTORS.items() if internal not in topics}
    if _FLUSH_SCHEDULER not in broker and not list(select(trace, LogStartMoved)):
        unused.add(INITIAL_DELAY)
    notes += [
        Remark("preset", f"Fencepost set {name}={value}; Kafka's default is {DEFINITIONS[name].default}")
        for name, value in (presets or {}).items()
        if name not in unused
    ]
    if list(select(trace, TimeSkipped)):
        text = f"skip-time only expires data: {BY_VERB['skip-time'].limits}. Waits do not include that time"
        if "__transaction_state" in topics:
            text += ". Even a running producer's open transaction can time out in it"
        notes.append(Remark("difference", text))
    fired = [fired.event for fired in select(trace, StepFired) if fired.time_us >= since_us]
    run = _Run(trace, controllers, since_us, fired, broker)
    differences = [text for detect in DETECTORS.values() for text in detect(run)]
    if broker.get(SAFEGUARDS) == "true" and run.has_step(_DESTROYING):
        differences.insert(0, f"{SAFEGUARDS} is on, so records may have survived that Kafka loses")
    return (*notes, *(Remark("difference", f"differs from Kafka: {text}") for text in differences))


def _min_isr_notes(trace: Sequence[Traced], broker: Mapping[str, str]) -> list[str]:
    """Describe the topics with one replica that require more in sync. Kafka caps the minimum at that one."""
    stated = {one.event.topic: configs_by_name(one.event.configs) for one in select(trace, TopicConfigApplied)}
    if all(configs.get(_MIN_ISR, "1") == "1" for configs in (broker, *stated.values())):
        return []
    replicas = {one.event.topic: len(one.event.replicas) for one in select(trace, PartitionMetadataApplied)}
    unprotected: dict[str, list[str]] = {}
    for topic in sorted(name for name in replicas if replicas[name] == 1 and not is_internal_topic(name)):
        if (minimum := {**broker, **stated.get(topic, {})}.get(_MIN_ISR, "1")) != "1":
            unprotected.setdefault(minimum, []).append(shown(topic))
    return [
        f"{_MIN_ISR}={minimum} protects nothing in {some_of(topics, 'topics')}: there is only one replica"
        for minimum, topics in unprotected.items()
    ]


def _config_notes(trace: Sequence[Traced]) -> Iterator[str]:
    """Describe each value that the newest release of the run ignores, or with which it would not start."""
    static = _distinct_configs(trace, NodeConfigured)
    if not static:
        return
    releases = sorted(map(config_release, static), key=release_order)
    oldest, newest = releases[0], releases[-1]
    has_request_costs = any(load.event.handlers for load in select(trace, LoadMeasured))
    applied = (HANDLER_COUNT, QUEUE_LIMIT) if has_request_costs else ()
    for kind, table in _CONFIG_EVENTS.items():
        for values in static if kind is NodeConfigured else _distinct_configs(trace, kind):
            others = {name: value for name, value in values.items() if name not in applied}
            yield from ignored_configs(table, others, newest, is_dynamic=kind is not NodeConfigured)
    for feature in select(trace, FeatureApplied):
        yield from ignored_levels({feature.event.name: feature.event.level})
    yield from _elections_of_one_broker(trace)
    for size in filter(None, (values.get(_SEGMENT_BYTES) for values in static)):
        before, after = (DEFINITIONS.in_release(release)[_SEGMENT_BYTES] for release in (oldest, newest))
        if before.accepts(_SEGMENT_BYTES, size) and not after.accepts(_SEGMENT_BYTES, size):
            yield f"differs from Kafka: {newest} does not start with {_SEGMENT_BYTES}={size}, although {oldest} does"


def _elections_of_one_broker(trace: Sequence[Traced]) -> Iterator[str]:
    started = select(trace, NodeStarted)
    brokers = {start.event.node_id: start.node for start in started if "controller" not in start.event.roles}
    for applied in select(trace, BrokerConfigApplied):
        if applied.event.broker in brokers and _UNCLEAN_ELECTIONS in configs_by_name(applied.event.configs):
            name = brokers[applied.event.broker]
            yield f"{_UNCLEAN_ELECTIONS} of {name} is ignored: as in Kafka, only controllers read it; set it on a topic"


def _distinct_configs(trace: Sequence[Traced], kind: type[_ConfigEvent]) -> list[Mapping[str, str]]:
    return [configs_by_name(texts) for texts in dict.fromkeys(traced.event.configs for traced in select(trace, kind))]


def _covers_metadata(step: StepFired) -> bool:
    """Whether a step's file patterns can match the metadata log, or the node's own files next to it."""
    folders = (pattern.rpartition("/")[0] for pattern in step.files)
    return not step.files or any(not folder or fnmatchcase(f"{METADATA_TOPIC}-0", folder) for folder in folders)


def _raft_push(run: _Run) -> Iterator[str]:
    """Yield a note for each fault under which Kafka's controllers, which pull their log, may elect differently."""
    if run.has_controller_step(("disk-slow",)):
        yield "a slow disk also delays a Kafka controller's Raft messages, which can cost it the leadership"
    later_controllers = list(select(run.trace, ControllerActivated))[1:]
    if run.has_controller_step(("slow", "throttle")) and any(
        activation.time_us >= run.since_us for activation in later_controllers
    ):
        yield "on slow links between controllers, Kafka may elect a new one at another time"
    if len(run.controllers) > 1 and any(_silences_controllers(run, step) for step in run.steps):
        yield "after connections between controllers fall silent, Kafka may elect a new one at another time"


def _silences_controllers(run: _Run, step: StepFired) -> bool:
    network = Network([step], run.controllers)
    return any(network.is_silenced(*pair) for pair in combinations(run.controllers, 2))


def _metadata_in_memory(run: _Run) -> Iterator[str]:
    verbs = _LOSING_SYNCED_DATA
    wiped = {name for step in run.steps if step.action == "wipe" for name in step.targets}
    if list(select(run.trace, RaftVotersChanged)) and not wiped >= set(run.controllers):
        verbs -= {"wipe"}  # a dynamic quorum loses no committed metadata to a new disk
    if run.has_controller_step(verbs):
        yield "a controller may have lost its metadata log. If committed metadata is lost, Kafka's brokers may exit"


def _corrupt_files(run: _Run) -> Iterator[str]:
    if run.has_step(_CORRUPTING):
        yield "Fencepost rebuilds corrupt indexes and checkpoints, and checks batches that Kafka sends unchecked"


def _startup_time(run: _Run) -> Iterator[str]:
    if STARTUP_TIME in run.configs:
        return
    problems = set(_ended_by_restarts(run))
    if problem := next((text for text in (_OFFLINE, _BELOW_MIN_ISR) if text in problems), None):
        yield (
            f"a partition was {problem} until a broker restarted, which takes Kafka several seconds longer; "
            "state that time in cluster/restarts/startup-time"
        )


def _ended_by_restarts(run: _Run) -> Iterator[str]:
    """Yield each problem of a partition that a broker ended, which had started while that problem lasted.

    A small ISR that only the final healing ends is left out. That is common, and its length is no measurement.
    """
    healings_us = [began.time_us for began in select(run.trace, PhaseBegan) if began.event.phase == "heal"]
    healing_us = min(healings_us, default=inf)
    started_us: dict[int, int] = {}
    min_isrs: dict[str, str | None] = {}
    latest: dict[tuple[str, int | None, int], PartitionMetadataApplied] = {}
    began_us: dict[tuple[object, str], int] = {}
    for traced, incarnation in with_incarnations(run.trace, NodeStarted, TopicConfigApplied, PartitionMetadataApplied):
        event = traced.event
        if isinstance(event, NodeStarted):
            started_us[event.node_id] = traced.time_us
            continue
        if isinstance(event, TopicConfigApplied):
            min_isrs[event.topic] = configs_by_name(event.configs).get(_MIN_ISR)
            continue
        assert isinstance(event, PartitionMetadataApplied)
        key = event.topic, incarnation, event.partition
        if key in latest and event.partition_epoch <= latest[key].partition_epoch:
            continue  # another node has applied it already
        joined = set(event.isr).difference(latest.get(key, event).isr)
        restarted = {broker for broker in joined if started_us.get(broker, -1) < healing_us}
        latest[key] = event
        min_isr = min(int(min_isrs.get(event.topic) or run.configs.get(_MIN_ISR, "1")), len(event.replicas))
        for problem, is_present, remedies in (
            (_OFFLINE, event.leader == NO_NODE, {event.leader}),
            (_BELOW_MIN_ISR, len(event.isr) < min_isr, restarted),
        ):
            if is_present:
                began_us.setdefault((key, problem), traced.time_us)
                continue
            since_us = began_us.pop((key, problem), -1)
            if any(run.since_us <= since_us <= started_us.get(broker, -1) for broker in remedies):
                yield problem


def _interrupted_move(run: _Run) -> Iterator[str]:
    """Yield a note for the first broker that went down while it moved a replica between log directories."""
    moving: dict[tuple[str, str, int], str] = {}
    for traced in select(run.trace, ReplicaPlaced, NodeFaulted):
        event = traced.event
        if isinstance(event, ReplicaPlaced):
            moving[traced.node, event.topic, event.partition] = event.moving_to
            continue
        assert isinstance(event, NodeFaulted)
        went_down = event.state in ("killed", "powered-off", "stopped") and traced.time_us >= run.since_us
        if went_down and any(target for (node, _, _), target in moving.items() if node == event.target):
            yield (
                f"{event.target} went down during a move between log directories. "
                "If the move was almost complete, Kafka keeps the copy, which can lack the last records"
            )
            return


DETECTORS: Mapping[str, Callable[[_Run], Iterator[str]]] = {
    "raft-push": _raft_push,
    "metadata-in-memory": _metadata_in_memory,
    "corrupt-files": _corrupt_files,
    "startup-time": _startup_time,
    "interrupted-move": _interrupted_move,
}
"""The detector of each difference, by the `warning` of its entry."""
