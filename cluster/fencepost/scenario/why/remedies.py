"""What would help: the standard remedies, and the kinds of harm for which each is tried."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from fencepost.base.config.configs import TOPIC_DEFINITIONS, Configs
from fencepost.scenario.language.keys.client_configs import accepted_configs
from fencepost.scenario.language.keys.clients import Client
from fencepost.scenario.language.planning.plan import Plan
from fencepost.scenario.why.changes import Change, Path, patch_of
from fencepost.scenario.why.harm import Kind

Edits = dict[Path, Any]

_USUAL_REPLICAS = 3
_MIN_ISR = "min.insync.replicas"


@dataclass(frozen=True, slots=True)
class Remedy:
    """`edits` returns the values to set, and none if the scenario already has the remedy or cannot use it.

    `is_default`: it restores Kafka's default, so omitting the same setting would repeat the trial.
    """

    name: str
    harms: tuple[Kind, ...]
    edits: Callable[[Plan], Edits]
    is_default: bool = False


def _clients(applies: Callable[[Client], object], keys: Mapping[str, Any]) -> Callable[[Plan], Edits]:
    """Set keys of some clients. A key with a dot is a config, and `{}` in a value stands for the client's name."""

    def edits(plan: Plan) -> Edits:
        configs = {key for key in keys if "." in key}
        return {
            ("clients", name, *(["config"] if key in configs else []), key): name if value == "{}" else value
            for name, client in plan.clients.items()
            if applies(client) and configs <= accepted_configs(client, client.library)
            for key, value in keys.items()
        }

    return edits


def _shorter(config: str, value: int, applies: Callable[[Client], object]) -> Callable[[Plan], Edits]:
    return _clients(
        lambda client: applies(client) and int(client.config.get(config, value + 1)) > value, {config: value}
    )


def _broker(plan: Plan) -> Configs:
    return Configs.of(plan.cluster.properties, plan.cluster.profile)


def _shorter_on_brokers(config: str, value: int, others: Mapping[str, int]) -> Callable[[Plan], Edits]:
    def edits(plan: Plan) -> Edits:
        values = {config: value, **others} if _broker(plan).integer(config) > value else {}
        return {("cluster", "config", name): number for name, number in values.items()}

    return edits


def _topics(config: str, value: object, applies: Callable[[str, int], bool]) -> Callable[[Plan], Edits]:
    """Set a config of the topics for whose current value and replication factor `applies` is true."""
    return lambda plan: {
        ("cluster", "topics", name, "config", config): value
        for name, topic in plan.scenario.cluster.topics.items()
        if applies(_broker(plan).for_topic(topic.config).text(TOPIC_DEFINITIONS[config].name), topic.replication_factor)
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


def _is_classic_member(client: Client) -> bool:
    return client.group is not None and not client.has_member_epochs


_LOSS: tuple[Kind, ...] = ("lost", "dropped", "skipped")
_LAG: tuple[Kind, ...] = ("wait", "stall", "pending")
_WAIT: tuple[Kind, ...] = (*_LAG, "failed", "unwritable")

REMEDIES = (
    Remedy("acks=all", _LOSS, _clients(lambda client: client.produce and client.acks != "all", {"acks": "all"}), True),
    Remedy(
        "enable.idempotence=true",
        ("duplicates", "reordered"),
        _clients(
            lambda client: client.produce and client.acks == "all" and not client.is_idempotent,
            {"enable.idempotence": True},
        ),
        True,
    ),
    Remedy(
        "acks=all and idempotence",
        ("duplicates", "reordered"),
        _clients(lambda client: client.produce and client.acks != "all", {"acks": "all", "enable.idempotence": True}),
    ),
    Remedy("more replicas", (*_LOSS, *_WAIT), _more_replicas),
    Remedy(f"{_MIN_ISR}=2", _LOSS, _topics(_MIN_ISR, 2, lambda now, replicas: int(now) < 2 <= replicas)),
    Remedy(f"{_MIN_ISR}=2", _WAIT, _topics(_MIN_ISR, 2, lambda now, replicas: min(int(now), replicas) > 2)),
    Remedy(
        "unclean.leader.election.enable=false",
        _LOSS,
        _topics("unclean.leader.election.enable", False, lambda now, _: now == "true"),
        True,
    ),
    Remedy("flush.messages=1", ("lost",), _topics("flush.messages", 1, lambda now, _: now != "1")),
    Remedy(
        "commits after the work",
        ("skipped",),
        _clients(
            lambda client: client.group and client.commits_before_work, {"commit": "after", "enable.auto.commit": None}
        ),
        True,
    ),
    Remedy(
        "auto.offset.reset=earliest",
        ("skipped", "missed", "check"),
        _clients(lambda client: client.group and client.offset_reset != "earliest", {"auto.offset.reset": "earliest"}),
    ),
    Remedy(
        "isolation.level=read_committed",
        ("aborted",),
        _clients(lambda client: client.isolation != "read_committed", {"isolation.level": "read_committed"}),
    ),
    Remedy(
        "static membership",
        (*_LAG, "repeated"),
        _clients(lambda client: client.group and "group.instance.id" not in client.config, {"group.instance.id": "{}"}),
    ),
    Remedy(
        "max.poll.records=5",
        (*_LAG, "repeated"),
        _shorter("max.poll.records", 5, lambda client: client.group and client.work),
    ),
    Remedy("session.timeout.ms=6000", _LAG, _shorter("session.timeout.ms", 6_000, _is_classic_member)),
    Remedy("request.timeout.ms=3000", _WAIT, _shorter("request.timeout.ms", 3_000, lambda _: True)),
    Remedy(
        "transaction.timeout.ms=10000",
        _LAG,
        _shorter("transaction.timeout.ms", 10_000, lambda client: client.is_transactional),
    ),
    Remedy(
        "broker.session.timeout.ms=3000",
        _WAIT,
        _shorter_on_brokers("broker.session.timeout.ms", 3_000, {"broker.heartbeat.interval.ms": 500}),
    ),
    Remedy("replica.lag.time.max.ms=10000", _WAIT, _shorter_on_brokers("replica.lag.time.max.ms", 10_000, {})),
)  # fmt: skip


def remedies(plan: Plan, harms: Collection[Kind]) -> Iterator[tuple[Remedy, Change]]:
    """Yield the remedies for some kinds of harm that would change the scenario."""
    for remedy in REMEDIES:
        if not set(harms).isdisjoint(remedy.harms) and (edits := remedy.edits(plan)):
            yield remedy, Change("remedy", f"with {remedy.name}", patch_of(edits))
