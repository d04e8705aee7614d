"""What would help: the standard remedies, and the kinds of harm for which each is tried."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from math import ceil
from typing import Any

from fencepost.base.config.configs import TOPIC_DEFINITIONS
from fencepost.base.config.initial_levels import initial_level
from fencepost.base.config.presets import REPLICATION_FACTORS
from fencepost.base.features import DEFAULT_VERSION, GROUP_FEATURE, GROUP_PROTOCOLS
from fencepost.base.plain_text import shown
from fencepost.base.units import US_PER_SECOND
from fencepost.client.consumer.config import assignor_names
from fencepost.lab.faults.actions import FaultAction
from fencepost.lab.operations.models import ConfigChange, Quota, Reassign, SkipTime
from fencepost.scenario.language.keys.client_configs import ASSIGNORS, CLASSIC_ONLY
from fencepost.scenario.language.keys.clients import INSTANCES_MAX, Client, split_prefix
from fencepost.scenario.language.planning.broker_session import (
    broker_configs,
)
from fencepost.scenario.language.planning.plan import OperationAction, Plan, PlannedStep
from fencepost.scenario.why.changes import Change, Origin, Path, patch_of
from fencepost.scenario.why.setting_table import (
    companions,
    edits_text,
    is_classic_member,
    nearest_legal,
    trade_off_of_value,
)
from fencepost.scenario.why.values import client_number, number_at, own_name

Edits = dict[Path, Any]

_USUAL_REPLICAS = 3
_MIN_ISR = "min.insync.replicas"
_OFFSET_RETENTION = "offsets.retention.minutes"
_INTERNAL_TOPICS: Mapping[str, tuple[str, Callable[[Client], object]]] = {
    "__consumer_offsets": (_MIN_ISR, lambda client: client.group or client.share_group or client.transact),
    "__transaction_state": ("transaction.state.log.min.isr", lambda client: client.is_transactional),
    "__share_group_state": ("share.coordinator.state.topic.min.isr", lambda client: client.share_group),
}
"""The broker config with each one's minimum ISR, and whether a client needs the topic."""

_MORE_COPIES = "more disk space and replication traffic"
_GROWING_LOG = "the log keeps growing, so choose a limit that outlasts the longest absence of a reader"
_STRICTER_ISR = "writes with acks=all stop while only one replica is in sync"
_FINER_KEY = "to keep related records in order, choose a key with more values"
_MORE_PARTITIONS = "more processes to run, and added partitions move keys"
_OVERLOAD = ("hot-partition", "overloaded")
_RATE_FACTOR = 10
_SEGMENT_BYTES_MIN = 2**20
_LONG_TRANSACTION_MS = 600_000
_WAITS_FOR_ISR = "each send waits for all in-sync replicas"


@dataclass(frozen=True, slots=True)
class Remedy:
    """`edits` returns the values to set, and none if the scenario already has the remedy or cannot use it.

    `is_default`: it restores the behavior of the defaults, so omitting the same setting would repeat the trial.
    `links`: it is tried only if an account has a link of one of these kinds.
    `is_named_by_edits`: its label has the names and values that it sets, which depend on the scenario.
    `removes_cause`: others could only relieve a symptom, so `tune` tries it first, even if it reduces a margin.
    A remedy without a `trade_off` has one in `setting_table`, or weakens one of the `guarantees`.
    """

    name: str
    harms: tuple[str, ...]
    edits: Callable[[Plan], Edits]
    is_default: bool = False
    trade_off: str = ""
    origin: Origin = "standard"
    links: tuple[str, ...] = ()
    is_named_by_edits: bool = False
    removes_cause: bool = False


def _clients(applies: Callable[[Client], object], keys: Mapping[str, Any]) -> Callable[[Plan], Edits]:
    """Set keys of some clients. A key with a dot is Java's name of a config, and `{}` stands for the client's name."""

    def edits(plan: Plan) -> Edits:
        values: Edits = {}
        for name, client in plan.stated_clients.items():
            own_names = {key: own_name(client, key) for key in keys if "." in key}
            if applies(client) and all(own_names.values()):
                for key, value in keys.items():
                    place = ("config", own) if (own := own_names.get(key)) else (key,)
                    values["clients", name, *place] = name if value == "{}" else value
        return values

    return edits


def _lower(config: str, value: int, harms: tuple[str, ...], settings: Callable[[Plan], Edits]) -> Remedy:
    """Lower some settings to a value, or as near to it as is legal."""

    def edits(plan: Plan) -> Edits:
        legal = {path: nearest_legal(plan, path, value) for path in settings(plan)}
        return {path: new for path, new in legal.items() if (old := number_at(plan, path)) is None or old > new}

    trade_off = trade_off_of_value(config, value + 1, value)
    return Remedy(f"{config}={value}", harms, edits, trade_off=trade_off, is_named_by_edits=True)


def _lower_on_clients(config: str, value: int, harms: tuple[str, ...], applies: Callable[[Client], object]) -> Remedy:
    return _lower(config, value, harms, _clients(applies, {config: value}))


def _lower_on_brokers(config: str, value: int, harms: tuple[str, ...]) -> Remedy:
    return _lower(config, value, harms, lambda _: {("cluster", "config", config): value})


def _topics(config: str, value: object, applies: Callable[[str, int], bool]) -> Callable[[Plan], Edits]:
    """Set a config of the topics for whose current value and replication factor `applies` is true."""
    return lambda plan: {
        ("cluster", "topics", name, "config", config): value
        for name, topic in plan.scenario.cluster.topics.items()
        if applies(
            broker_configs(plan).for_topic(topic.config).text(TOPIC_DEFINITIONS[config].name), topic.replication_factor
        )
    }


def _more_replicas(plan: Plan) -> Edits:
    """Give topics three replicas. Listed replicas stay, and new ones go to other racks first."""
    racks = {broker.name: broker.rack for broker in plan.cluster.brokers if not broker.joins_later}
    wanted = min(_USUAL_REPLICAS, len(racks))

    def extended(replicas: list[str]) -> list[str]:
        used = {racks.get(broker) for broker in replicas}
        others = sorted(
            (broker for broker in racks if broker not in replicas), key=lambda broker: racks[broker] in used
        )
        return [*replicas, *others][:wanted]

    edits: Edits = {}
    for name, topic in plan.scenario.cluster.topics.items():
        if topic.replication_factor < wanted:
            edits["cluster", "topics", name, "replication-factor"] = wanted
            if topic.replicas:
                edits["cluster", "topics", name, "replicas"] = [extended(replicas) for replicas in topic.replicas]
    return edits


def _fitting_replication_factors(plan: Plan) -> Edits:
    """Lower each replication factor and minimum ISR to the number of brokers. A client may need several to fit."""
    brokers, configs = sum(not broker.joins_later for broker in plan.cluster.brokers), broker_configs(plan)
    min_isr_by_topic = needed_internal_topics(plan)
    factors = [REPLICATION_FACTORS[topic] for topic in min_isr_by_topic]
    names = [*factors, "default.replication.factor", *min_isr_by_topic.values()]
    return {("cluster", "config", name): brokers for name in names if configs.integer(name) > brokers}


def _fitting_retention(plan: Plan) -> Edits:
    """Let the replicas fill half of a disk. Retention counts for each partition, and spares its active segment."""
    cluster = plan.scenario.cluster
    own_sizes = [broker.capacity for broker in cluster.brokers] if isinstance(cluster.brokers, list) else []
    if not (capacity := min(filter(None, [cluster.storage.capacity, *own_sizes]), default=0)):
        return {}
    replicas = sum(topic.partitions * topic.replication_factor for topic in plan.cluster.topics)
    share = capacity // (2 * max(1, ceil(replicas / len(plan.cluster.brokers))))
    segment = max(_SEGMENT_BYTES_MIN, share // 2)
    retention = _topics("retention.bytes", share, lambda now, _: not 0 <= int(now) <= share)(plan)
    return retention | _topics("segment.bytes", segment, lambda now, _: int(now) > segment)(plan)


def _stricter_isr(plan: Plan) -> Edits:
    """The minimum ISR does not delay an acknowledgement with acks=0 or acks=1, so it saves no such record."""
    acks = {(client.writes, client.acks == "all") for client in plan.clients.values()}
    unaffected = {topic for topic, _ in acks if (topic, True) not in acks}
    edits = _topics(_MIN_ISR, 2, lambda now, replicas: int(now) < 2 <= replicas)(plan)
    return {path: value for path, value in edits.items() if path[2] not in unaffected}


def _flush_each_write(plan: Plan) -> Edits:
    """Only a power loss destroys unsynced writes. Without one, a sync merely changes the timing."""
    has_power_loss = any(step.verb in ("power-off", "torn-write") for step in plan.steps)
    return _topics("flush.messages", 1, lambda now, _: now != "1")(plan) if has_power_loss else {}


def _has_weak_acks(client: Client) -> bool:
    return client.writes is not None and not client.is_transactional and client.acks != "all"


def _commits_before_sends(client: Client) -> bool:
    return client.is_plain_copier and not client.commits_after_sends


def _stores_offsets_early(client: Client) -> bool:
    return client.library == "librdkafka" and client.commits_automatically and not client.stores_after_work


def _is_uncompressed(client: Client) -> bool:
    return client.size > 0 and own_name(client, "compression.type") not in client.config


def _rebalances_eagerly(client: Client) -> bool:
    is_cooperative = assignor_names(client.merged_config.get(ASSIGNORS, "")) == ["cooperative-sticky"]
    return is_classic_member(client) and client.library != "aiokafka" and not is_cooperative


def _commits_without_listener(client: Client) -> bool:
    is_java_member = client.library == "java" and client.consume is not None and client.group is not None
    return is_java_member and not client.commits_automatically and client.on_revoke != "commit"


def _new_protocol(plan: Plan) -> Edits:
    """Move the classic members to KIP-848, in which the broker has their timeouts and their assignor."""
    configs = broker_configs(plan)
    has_feature = initial_level(configs, GROUP_FEATURE, plan.cluster.config_release or DEFAULT_VERSION) >= 1
    if not has_feature or "consumer" not in configs.text(GROUP_PROTOCOLS).split(","):
        return {}
    edits = _clients(is_classic_member, {"group.protocol": "consumer"})(plan)
    names = [name for _, name, *_ in edits]
    return edits | {
        ("clients", name, "config", config): None
        for name in names
        for config in plan.stated_clients[name].config
        if split_prefix(config)[1] in CLASSIC_ONLY
    }


def _five_records_outlast_a_poll(client: Client) -> bool:
    interval_ms = client_number(client, "max.poll.interval.ms")
    return interval_ms is not None and 5 * client.work >= 1000 * interval_ms


def _skip_poison(plan: Plan) -> Edits:
    poisoned = {client.writes for client in plan.clients.values() if client.poison}

    def crashes(client: Client) -> bool:
        reads_poison = not poisoned.isdisjoint(client.read_topics)
        return bool(client.group or client.share_group) and reads_poison and client.on_poison == "crash"

    return _clients(crashes, {"on-poison": "skip"})(plan)


_LOSS: tuple[str, ...] = ("lost", "dropped", "skipped")
_LAG: tuple[str, ...] = ("wait", "stall", "pending")
_WAIT: tuple[str, ...] = (*_LAG, "failed", "unknown", "unwritable", "downtime")

REMEDIES = (
    Remedy(
        "acks=all",
        _LOSS,
        _clients(_has_weak_acks, {"acks": "all"}),
        is_default=True,
        trade_off=_WAITS_FOR_ISR,
    ),
    Remedy(
        "enable.idempotence=true",
        ("duplicates", "reordered"),
        _clients(
            lambda client: client.writes and client.acks == "all" and not client.is_idempotent,
            {"enable.idempotence": True},
        ),
        is_default=True,
    ),
    Remedy(
        "acks=all and idempotence",
        ("duplicates", "reordered"),
        _clients(_has_weak_acks, {"acks": "all", "enable.idempotence": True}),
        trade_off=_WAITS_FOR_ISR,
    ),
    Remedy("more replicas", (*_LOSS, *_WAIT), _more_replicas, trade_off=_MORE_COPIES),
    Remedy(
        f"{_MIN_ISR}=2",
        _LOSS,
        _stricter_isr,
        trade_off=_STRICTER_ISR,
    ),
    Remedy(
        f"{_MIN_ISR}=2",
        _WAIT,
        _topics(_MIN_ISR, 2, lambda now, replicas: min(int(now), replicas) > 2),
    ),
    Remedy(
        "unclean.leader.election.enable=false",
        _LOSS,
        _topics("unclean.leader.election.enable", False, lambda now, _: now == "true"),
        is_default=True,
        trade_off="a partition stays offline until an eligible replica returns",
    ),
    Remedy(
        "flush.messages=1",
        ("lost",),
        _flush_each_write,
        trade_off="each write waits for the disk",
    ),
    Remedy(
        "enable.auto.offset.store=false",
        ("skipped",),
        _clients(_stores_offsets_early, {"enable.auto.offset.store": False}),
        is_default=True,
        trade_off="the application must store each record's offset after its work",
    ),
    Remedy(
        "commits after the work",
        ("skipped",),
        _clients(
            lambda client: client.group and client.commits_before_work, {"commit": "after", "enable.auto.commit": None}
        ),
        is_default=True,
    ),
    Remedy(
        "commit=after",
        (*_LOSS, "failed", "unknown", "check"),
        _clients(_commits_before_sends, {"commit": "after", "enable.auto.commit": None}),
        trade_off="each batch waits for its acknowledgements, and a crash repeats it",
        links=("early-commit",),
        removes_cause=True,
    ),
    Remedy(
        "auto.offset.reset=earliest",
        ("skipped", "missed", "check"),
        _clients(lambda client: client.group and client.offset_reset != "earliest", {"auto.offset.reset": "earliest"}),
        trade_off="a group without a valid offset reads the whole log",
    ),
    Remedy(
        "isolation.level=read_committed",
        ("aborted",),
        _clients(lambda client: client.isolation != "read_committed", {"isolation.level": "read_committed"}),
        trade_off="readers wait for open transactions",
    ),
    Remedy(
        "static membership",
        (*_LAG, "repeated"),
        _clients(
            lambda client: client.group and "group.instance.id" not in client.merged_config, {"group.instance.id": "{}"}
        ),
        trade_off="the partitions of a stopped member wait for its session timeout",
    ),
    Remedy(
        f"{ASSIGNORS}=cooperative-sticky",
        _LAG,
        _clients(_rebalances_eagerly, {ASSIGNORS: "cooperative-sticky"}),
        trade_off="moving a partition takes two rebalances",
    ),
    Remedy(
        "group.protocol=consumer",
        _LAG,
        _new_protocol,
        trade_off="it needs Kafka 4.0, and the brokers set the session timeout",
    ),
    Remedy(
        "a commit after each batch",
        ("repeated",),
        _clients(lambda client: client.commits_automatically, {"commit": "after", "enable.auto.commit": None}),
        trade_off="more commits",
    ),
    Remedy(
        "on-revoke=commit",
        ("repeated",),
        _clients(_commits_without_listener, {"on-revoke": "commit"}),
        trade_off="a partition moves only after its owner's current batch",
    ),
    Remedy("on-poison=skip", (*_LAG, "missed", "repeated"), _skip_poison),
    _lower_on_clients("max.poll.records", 5, (*_LAG, "repeated"), lambda client: client.group and client.work),
    replace(
        _lower_on_clients("max.poll.records", 1, (*_LAG, "repeated"), _five_records_outlast_a_poll),
        trade_off="a poll and a commit for each record",
    ),
    _lower_on_clients("session.timeout.ms", 6_000, _LAG, is_classic_member),
    _lower_on_clients("request.timeout.ms", 3_000, _WAIT, lambda _: True),
    _lower_on_clients("transaction.timeout.ms", 10_000, _LAG, lambda client: client.is_transactional),
    Remedy(
        "transaction=1s",
        _LAG,
        _clients(lambda client: (client.transaction or 0) > US_PER_SECOND, {"transaction": "1s"}),
        trade_off="more commits, and fewer records are written atomically",
        links=("transaction", "open-transaction"),
    ),
    _lower_on_brokers("broker.session.timeout.ms", 3_000, _WAIT),
    _lower_on_brokers("replica.lag.time.max.ms", 10_000, _WAIT),
    Remedy(
        "message.timestamp.type=LogAppendTime",
        (*_LAG, "skipped", "missed", "unread", "check"),
        _topics("message.timestamp.type", "LogAppendTime", lambda now, _: now == "CreateTime"),
        trade_off="records get the broker's time instead of the producer's",
        links=("old-timestamps",),
        removes_cause=True,
    ),
    Remedy(
        "replication factors that fit the brokers",
        (*_WAIT, "missed", "check"),
        _fitting_replication_factors,
        is_default=True,
        trade_off="fewer copies of the state; more brokers would help too",
        links=("too-few-brokers",),
        is_named_by_edits=True,
        removes_cause=True,
    ),
    Remedy(
        "retention that fits the disks",
        (*_WAIT, "check"),
        _fitting_retention,
        trade_off="records are deleted sooner",
        links=("disk-filled",),
        is_named_by_edits=True,
        removes_cause=True,
    ),
    Remedy(
        "compression.type=lz4",
        _WAIT,
        _clients(_is_uncompressed, {"compression.type": "lz4"}),
        trade_off="more CPU time, and your data may compress less",
        origin="probe",
    ),
)


def _fixed(edits: Edits) -> Callable[[Plan], Edits]:
    return lambda _: edits


def _on_brokers(config: str, value: int, harms: tuple[str, ...], trade_off: str = "") -> Remedy:
    name = f"{config}={value}" + (" on the brokers" if config in TOPIC_DEFINITIONS else "")
    return Remedy(name, harms, _fixed({("cluster", "config", config): value}), trade_off=trade_off)


def needed_internal_topics(plan: Plan) -> dict[str, str]:
    """Return the internal topics that the clients need, each with the broker config of its minimum ISR."""
    clients = plan.clients.values()
    return {topic: config for topic, (config, needs) in _INTERNAL_TOPICS.items() if any(map(needs, clients))}


def _for_internal_topics(plan: Plan) -> Iterator[Remedy]:
    """Yield more replicas, and a lower or higher minimum ISR, for each internal topic that a client needs."""
    configs = broker_configs(plan)
    most_replicas = min(_USUAL_REPLICAS, sum(not broker.joins_later for broker in plan.cluster.brokers))
    lost_state, waits = ("lost", "skipped", "repeated", "duplicates"), (*_WAIT, "missed")
    for topic, min_isr_config in needed_internal_topics(plan).items():
        replicas = configs.integer(REPLICATION_FACTORS[topic])
        min_isr = min(configs.integer(min_isr_config), replicas)
        if replicas < most_replicas:
            yield _on_brokers(REPLICATION_FACTORS[topic], most_replicas, (*lost_state, *waits), _MORE_COPIES)
        if min_isr > 1:
            yield _on_brokers(min_isr_config, min_isr - 1, waits)
        elif replicas > 1:
            yield _on_brokers(min_isr_config, 2, lost_state, _STRICTER_ISR)


def _for_large_records(plan: Plan) -> Iterator[Remedy]:
    """Raise the producer's and the topic's size limits together, because a record must pass both."""
    for name, client in plan.stated_clients.items():
        if (topic := plan.scenario.cluster.topics.get(client.produce or "")) is None:
            continue
        of_topic = broker_configs(plan).for_topic(topic.config).integer("message.max.bytes")
        request_limit = own_name(client, "max.request.size") or "max.request.size"
        limits: dict[Path, int | None] = {
            ("clients", name, "config", request_limit): client_number(client, "max.request.size"),
            ("cluster", "topics", client.topic, "config", "max.message.bytes"): of_topic,
        }
        wanted = 2 * client.size
        if edits := {path: wanted for path, limit in limits.items() if limit is not None and limit < wanted}:
            label = " and ".join(f"{path[-1]}={wanted}" for path in edits)
            yield Remedy(label, ("failed", "lost", "dropped"), _fixed(edits), trade_off="requests need more memory")


def _for_backlogs(plan: Plan) -> Iterator[Remedy]:
    """Give a consumer whose work takes time twice as many instances, and then one for each partition."""
    partitions = {topic.name: topic.partitions for topic in plan.cluster.topics}
    for name, client in plan.stated_clients.items():
        if client.group is None or not client.work:
            continue
        members = sum(other.instances or 1 for other in plan.stated_clients.values() if other.group == client.group)
        if client.instances is None and members > 1:
            continue  # a fault on this one member would hit all of its instances
        count = client.instances or 1
        spare = sum(partitions.get(topic, 1) for topic in client.read_topics) - members
        most = min(count + spare, INSTANCES_MAX)
        for wanted in sorted({min(2 * count, most), most} if most > count else ()):
            edits = _fixed({("clients", name, "instances"): wanted})
            yield Remedy(f"{shown(name)}/instances={wanted}", _LAG, edits, trade_off="more processes to run")


def _for_hot_partitions(plan: Plan) -> Iterator[Remedy]:
    """Spread a skewed load over the partitions, and add partitions if each already has a member of its own."""
    workers = {name: client for name, client in plan.stated_clients.items() if client.group and client.work}
    for name, client in plan.stated_clients.items():
        is_processed = any(client.produce in worker.read_topics for worker in workers.values())
        if is_processed and (client.keys is not None or client.partition is not None):
            stated = plan.document["clients"][name].keys() & {"keys", "partition"}
            edits: Edits = {("clients", name, key): None for key in sorted(stated)}
            label = f"the records of {shown(name)} spread over all partitions"
            yield Remedy(label, _LAG, _fixed(edits), trade_off=_FINER_KEY, links=_OVERLOAD)
    for name, worker in workers.items():
        topic = plan.scenario.cluster.topics.get(worker.topic)
        members = sum(other.instances or 1 for other in workers.values() if other.group == worker.group)
        if topic is not None and not topic.replicas and members == (worker.instances or 1) >= topic.partitions:
            wanted = min(2 * members, INSTANCES_MAX)
            edits = {("cluster", "topics", worker.topic, "partitions"): wanted, ("clients", name, "instances"): wanted}
            label = f"{shown(worker.topic)}/partitions={wanted} and {shown(name)}/instances={wanted}"
            yield Remedy(label, _LAG, _fixed(edits), trade_off=_MORE_PARTITIONS, links=_OVERLOAD)


def _for_throttles(plan: Plan) -> Iterator[Remedy]:
    """Raise each throttle and quota that a step sets. Also lower a throttle, because copying competes with clients."""
    for step in plan.steps:
        match step.action:
            case OperationAction(Reassign(throttle=float(rate))):
                yield from _rates(step, {"throttle": rate}, (_RATE_FACTOR, 1 / _RATE_FACTOR), ("reassign",))
            case OperationAction(Quota() as quota):
                rates = {"producer-byte-rate": quota.producer_byte_rate, "consumer-byte-rate": quota.consumer_byte_rate}
                limits = {key: rate for key, rate in rates.items() if isinstance(rate, int)}
                yield from _rates(step, limits, (_RATE_FACTOR,), ("quota",))
            case OperationAction(ConfigChange(set_=configs)):
                limits = {key: int(text) for key, text in configs.items() if text and key.endswith(".throttled.rate")}
                yield from _rates(step, limits, (_RATE_FACTOR, 1 / _RATE_FACTOR), ("config", "set"))


def _rates(step: PlannedStep, rates: Mapping[str, float], factors: tuple[float, ...], place: Path) -> Iterator[Remedy]:
    """Yield a step's rates of bytes per second, times each factor. A config has no unit."""
    for factor in factors if rates else ():
        values = {key: _rate_value(key, max(1, round(factor * rate))) for key, rate in rates.items()}
        label = " and ".join(f"{key}={value}" for key, value in values.items())
        edits: Edits = {("steps", step.id, *place, key): value for key, value in values.items()}
        trade_off = trade_off_of_value(next(iter(rates)), 1, factor)
        yield Remedy(f"{label} in step {shown(step.id)}", _WAIT, _fixed(edits), trade_off=trade_off)


def _rate_value(key: str, rate: int) -> str | int:
    if "." in key:
        return rate
    units = ((10**6, "MB/s"), (10**3, "KB/s"), (1, "B/s"))
    return next(f"{rate // size}{unit}" for size, unit in units if rate % size == 0)


def _clock_jump_us(step: PlannedStep) -> int:
    match step.action:
        case OperationAction(SkipTime() as skip):
            return 1000 * skip.duration_ms
        case FaultAction(settings=settings):
            return abs(int(settings.get("bump") or settings.get("strobe") or 0))
    return 0


def _elapsed_ms(plan: Plan) -> int:
    """Return the most time that can pass on a broker's clock during the run."""
    elapsed_us = plan.scenario.duration
    for step in plan.steps:
        firings = 1
        if step.every is not None:
            firings = step.every.count or ceil(plan.scenario.duration / step.every.period_us)
        elapsed_us += firings * _clock_jump_us(step)
    return elapsed_us // 1000


def _for_expiry(plan: Plan) -> Iterator[Remedy]:
    """Keep offsets and records for longer, if they can expire in the run. A group that was away may need both."""
    harms = (*_LAG, "skipped", "missed", "unread", "repeated", "check")
    clients, elapsed_ms = plan.clients.values(), _elapsed_ms(plan)
    of_records = _topics("retention.ms", -1, lambda now, _: 0 <= int(now) <= elapsed_ms)
    records = Remedy("retention.ms=-1", harms, of_records, trade_off=_GROWING_LOG)
    yield records

    elapsed_minutes = elapsed_ms // 60_000
    can_expire = broker_configs(plan).integer(_OFFSET_RETENTION) <= elapsed_minutes
    if can_expire and any(client.commits_offsets for client in clients):
        offsets = _on_brokers(_OFFSET_RETENTION, 2 * elapsed_minutes, harms, "unused groups are kept for longer")
        yield offsets
        if record_edits := records.edits(plan):
            both = _fixed(offsets.edits(plan) | record_edits)
            yield Remedy(f"{records.name} and {offsets.name}", harms, both, trade_off=_GROWING_LOG)


def _for_idle_connections(plan: Plan) -> Iterator[Remedy]:
    """Close an idle connection before the network silently drops it."""
    faults = [step.action.settings for step in plan.steps if isinstance(step.action, FaultAction)]
    if idle_us := min((int(settings["idle"]) for settings in faults if settings.get("idle")), default=0):
        remedy = _lower_on_clients("connections.max.idle.ms", idle_us // 2000, (*_WAIT, "check"), lambda _: True)
        yield replace(remedy, removes_cause=True)


def _for_slow_copiers(plan: Plan) -> Iterator[Remedy]:
    """Fit the work on a batch into a transaction."""
    harms = (*_WAIT, "missed", "check")

    def is_slow(client: Client) -> bool:
        return client.transact is not None and client.work > 0

    yield _lower_on_clients("max.poll.records", 1, harms, is_slow)
    paths = _clients(is_slow, {"transaction.timeout.ms": _LONG_TRANSACTION_MS})(plan)
    legal = {path: nearest_legal(plan, path, _LONG_TRANSACTION_MS) for path in paths}
    edits = _fixed({path: value for path, value in legal.items() if (number_at(plan, path) or 0) < value})
    trade_off = trade_off_of_value("transaction.timeout.ms", 0, _LONG_TRANSACTION_MS)
    yield Remedy("a longer transaction.timeout.ms", harms, edits, trade_off=trade_off, is_named_by_edits=True)


_OF_PLAN = (
    *(_for_internal_topics, _for_large_records, _for_backlogs, _for_hot_partitions, _for_throttles, _for_expiry),
    *(_for_idle_connections, _for_slow_copiers),
)


def remedies(plan: Plan, harms: Collection[str], links: Collection[str] = ()) -> Iterator[tuple[Remedy, Change]]:
    """Yield the remedies that would change the scenario, for some kinds of harm and of links in their accounts."""
    for remedy in (*REMEDIES, *(remedy for source in _OF_PLAN for remedy in source(plan))):
        has_link = not remedy.links or not set(links).isdisjoint(remedy.links)
        fills_disks = remedy.edits is _more_replicas and "disk-filled" in links
        if has_link and not fills_disks and not set(harms).isdisjoint(remedy.harms) and (edits := remedy.edits(plan)):
            required = companions(plan, edits)
            names = edits_text(edits) if remedy.is_named_by_edits else [remedy.name]
            change = Change(
                "remedy",
                f"with {' and '.join([*names, *edits_text(required)])}",
                patch_of(edits | required),
                names_value=remedy.is_named_by_edits or "=" in remedy.name,
                trade_off=remedy.trade_off,
                origin=remedy.origin,
                cures=remedy.harms,
                links=remedy.links,
            )
            yield remedy, change
