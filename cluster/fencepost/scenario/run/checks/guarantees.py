"""The weakest configuration that a plan can have at any time.

It determines what can be expected before a run (the fault budget of `explore`), and what is permitted when the brokers
are not traced (Apache Kafka, and a saved run's history file). A traced run is instead evaluated against the
configuration in effect at each moment: see `fencepost.analysis.causes.anomaly_causes`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from fencepost.analysis.cluster.setting import ACKS, ClientSetting, Setting, TopicSetting, topic_setting
from fencepost.base.config.configs import SAFEGUARDS, Configs
from fencepost.base.features import ELR_FEATURE
from fencepost.base.own_clients import READER
from fencepost.lab import ClusterSpec, TopicSpec
from fencepost.lab.operations.models import ConfigChange, CreateTopic, DeleteTopic, Elect, Operation, Produce
from fencepost.scenario.language.keys.cluster import PREFILL
from fencepost.scenario.language.keys.legacy import SWITCHES
from fencepost.scenario.language.keys.reconfiguration import ClientSettings, Reconfiguration
from fencepost.scenario.language.keys.scenario import Client
from fencepost.scenario.language.planning.plan import OperationAction, Plan


def cluster_setting(spec: ClusterSpec) -> Setting:
    """Return the configuration with which a cluster starts."""
    broker = Configs.of(spec.properties, spec.profile)
    return Setting(
        default_client=ClientSetting(idempotence=False),  # matches the producer of `Lab.produce`
        topics={
            topic.name: topic_setting(broker.for_topic(topic.configs), topic.replication_factor)
            for topic in spec.topics
        },
        default_topic=topic_setting(broker),
        eligible_leader_replicas=spec.initial_levels[ELR_FEATURE] > 0,
        legacy=tuple(name for name, switch in SWITCHES.items() if broker.text(switch.config) == switch.value),
        names={number: name for name, number in spec.node_ids.items()},
        voters=tuple(spec.controllers),
        has_dynamic_quorum=bool(spec.initial_voters),
        has_safeguards=broker.flag(SAFEGUARDS),
    )


def setting_of(plan: Plan) -> Setting:
    """Return a plan's clients, and for each topic the weakest configuration that its steps can produce."""
    spec = plan.cluster
    operations = {step.id: step.action.operation for step in plan.steps if isinstance(step.action, OperationAction)}
    clients = {READER: ClientSetting(isolation="read_committed")}
    clients |= {name: _client(name, plan) for name in plan.clients}
    clients |= {
        name: ClientSetting(str(operation.acks), idempotence=False)
        for name, operation in operations.items()
        if isinstance(operation, Produce)
    }
    if any(topic.records for topic in plan.scenario.cluster.topics.values()):
        clients[PREFILL] = ClientSetting()
    changes = [operation for operation in operations.values() if isinstance(operation, ConfigChange)]
    forced = {
        operation.unclean.rpartition("-")[0]
        for operation in operations.values()
        if isinstance(operation, Elect) and operation.unclean
    }
    static = Configs.of(spec.properties, spec.profile).values
    brokers = [
        Configs({**static, **values}) for values in _versions({}, [change for change in changes if change.broker])
    ]
    settings: defaultdict[str, list[TopicSetting]] = defaultdict(list)
    for topic in (*spec.topics, *_later_topics(operations.values(), brokers[0])):
        versions = _versions(topic.configs, [change for change in changes if change.topic == topic.name])
        settings[topic.name] += [
            topic_setting(broker.for_topic(own), topic.replication_factor) for broker in brokers for own in versions
        ]
    topics = {name: replace(_weakest(own), forced_election=name in forced) for name, own in settings.items()}
    return replace(cluster_setting(spec), clients=clients, topics=topics)


def _later_topics(operations: Iterable[Operation], broker: Configs) -> Iterator[TopicSpec]:
    """Yield the topics that steps create, and those that a client's request may create after a deletion."""
    default_factor = broker.integer("default.replication.factor")
    for operation in operations:
        if isinstance(operation, CreateTopic):
            topic = operation.spec()
            yield topic if topic.replication_factor > 0 else replace(topic, replication_factor=default_factor)
        elif isinstance(operation, DeleteTopic) and broker.flag("auto.create.topics.enable"):
            yield TopicSpec(operation.topic, broker.integer("num.partitions"), default_factor)


def _versions(initial: Mapping[str, str], changes: Iterable[ConfigChange]) -> list[Mapping[str, str]]:
    """Return the initial configs, and those after each change."""
    merged = ({**initial, **change.set_} for change in changes)
    return [initial, *({name: value for name, value in configs.items() if value is not None} for configs in merged)]


def _weakest(settings: Sequence[TopicSetting]) -> TopicSetting:
    """Combine the settings that a topic may have into one, with the value of each config that promises least."""
    first = settings[0]
    return TopicSetting(
        replication_factor=min(topic.replication_factor for topic in settings),
        min_insync_replicas=min(topic.min_insync_replicas for topic in settings),
        unclean_leader_election=any(topic.unclean_leader_election for topic in settings),
        flush_messages=first.flush_messages if len({topic.flush_messages for topic in settings}) == 1 else None,
        cleanup_policy=first.cleanup_policy
        if len({topic.cleanup_policy for topic in settings}) == 1
        else "compact,delete",
        retention_ms=min((topic.retention_ms for topic in settings if topic.retention_ms is not None), default=None),
        retention_bytes=min(
            (topic.retention_bytes for topic in settings if topic.retention_bytes is not None), default=None
        ),
        delete_retention_ms=min(topic.delete_retention_ms for topic in settings),
    )


def _weakest_version(name: str, plan: Plan) -> Client:
    client = plan.clients[name]
    changes = [step.action for step in plan.steps if isinstance(step.action, Reconfiguration)]
    own: list[ClientSettings] = [change for change in changes if change.client in (name, plan.stated_name(name))]
    own += [step.restart_settings[name] for step in plan.steps if name in step.restart_settings]
    versions = [client, *(change.applied_to(client) for change in own)]
    return min(versions, key=lambda version: (ACKS.index(str(version.acks)), not version.commits_before_work))


def _commits_polled_records(client: Client) -> bool:
    return client.commits_automatically and not client.stores_after_work


def _commits_poison(client: Client, plan: Plan) -> bool:
    """Whether a member may exit at a poison record. Closing its client then commits the whole batch."""
    has_poison = any(producer.poison and producer.produce in client.read_topics for producer in plan.clients.values())
    return has_poison and client.on_poison == "crash" and _commits_polled_records(client)


def _client(name: str, plan: Plan) -> ClientSetting:
    client, stated_name = _weakest_version(name, plan), plan.stated_name(name)
    return ClientSetting(
        acks="all" if client.is_transactional else str(client.acks),
        idempotence=client.is_idempotent,
        transactional=client.is_transactional,
        isolation=client.isolation,
        group=(client.group or "") if client.consume else "",  # `transact` does not report the records it reads
        commit="before" if client.commits_before_work or _commits_poison(client, plan) else "after",
        offset_reset=client.offset_reset,
        stores_offsets_early=client.library == "librdkafka" and _commits_polled_records(client),
        application="" if stated_name == name else stated_name,
    )
