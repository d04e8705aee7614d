"""Reads the part of a cluster's state that a tool can change, with requests of its own. Each fact is a line of text."""

from __future__ import annotations

from tests.parity.tools.prepared_cluster import DOWN, LIVE

from fencepost.protocol.records import iterate_headers, read_batch_records

_DYNAMIC_SOURCES = {2: 1, 4: 2, 32: 8}
"""For topics, brokers and groups: the source of a config that was set on the resource itself."""
_DEFAULT_BROKER_SOURCE = 3
_ANY = 1


def state(cluster, tool):
    if not cluster.brokers_are_up:
        return set()
    cluster.settle()
    return {fact for part in _PARTS[tool] for fact in part(cluster)}


def _topics(cluster):
    return cluster.send("Metadata", topics=None).topics


def _partitions(cluster):
    for topic in _topics(cluster):
        for each in topic.partitions:
            name = f"{topic.name}-{each.partition_index}"
            if topic.name.startswith("placed"):  # by the controller, at random
                yield f"{name} has {len(each.replica_nodes)} replicas"
            else:
                yield f"{name} is on {list(each.replica_nodes)}, led by {each.leader_id}"


def _reassignments(cluster):
    def are_stuck(response):
        """Only a move that involves the stopped broker can stay."""
        return all(DOWN in each.replicas for topic in response.topics for each in topic.partitions)

    for topic in cluster.call("ListPartitionReassignments", topics=None, until=are_stuck).topics:
        for each in topic.partitions:
            yield f"{topic.name}-{each.partition_index} adds {each.adding_replicas}, removes {each.removing_replicas}"
    cluster.settle()


def _directories(cluster):
    def replicas(response):
        return [(d.log_dir, each) for d in response.results for topic in d.topics for each in topic.partitions]

    def are_moved(response):
        return not any(each.is_future_key for _, each in replicas(response))

    topics = [{"topic": "movable", "partitions": [1]}]
    for path, each in replicas(cluster.call("DescribeLogDirs", topics=topics, until=are_moved)):
        yield f"movable-{each.partition_index} is in {path}"


def _configs(cluster, kind, names, to=1):
    resources = [{"resource_type": kind, "resource_name": name, "configuration_keys": None} for name in names]
    for result in cluster.call("DescribeConfigs", to=to, resources=resources).results:
        source = _DYNAMIC_SOURCES[kind] if result.resource_name else _DEFAULT_BROKER_SOURCE
        for each in result.configs:
            if each.config_source == source:
                yield f"{result.resource_name or 'default'} has {each.name}={each.value}"


def _topic_configs(cluster):
    return _configs(cluster, 2, [topic.name for topic in _topics(cluster) if not topic.is_internal])


def _broker_configs(cluster):
    for number in LIVE:
        yield from _configs(cluster, 4, [str(number), ""], to=number)


def _group_configs(cluster):
    return _configs(cluster, 32, ["workers", "modern"])


def _users(cluster):
    for entry in cluster.call("DescribeClientQuotas").entries:
        entity = sorted(f"{part.entity_type} {part.entity_name}" for part in entry.entity)
        yield from (f"{', '.join(entity)} has {each.key}={each.value}" for each in entry.values)
    for user in cluster.call("DescribeUserScramCredentials", users=None).results:
        yield from (f"{user.user} has SCRAM {each.mechanism}, {each.iterations}" for each in user.credential_infos)


def _acls(cluster):
    anything = dict.fromkeys(("resource_type_filter", "pattern_type_filter", "operation", "permission_type"), _ANY)
    for resource in cluster.call("DescribeAcls", **anything).resources:
        name = f"{resource.resource_name} (type {resource.resource_type}, pattern {resource.pattern_type})"
        for each in resource.acls:
            yield f"{name}: {each.principal} at {each.host}, operation {each.operation}, type {each.permission_type}"


def _groups(cluster, *, are_shared):
    return [each.group_id for each in cluster.call("ListGroups").groups if (each.group_type == "share") == are_shared]


def _consumer_groups(cluster):
    names = [
        name
        for name in _groups(cluster, are_shared=False)
        if not name.startswith(("console-consumer-", "perf-consumer-"))
    ]
    for group in cluster.call("OffsetFetch", 9, groups=[{"group_id": name, "topics": None} for name in names]).groups:
        yield f"{group.group_id} exists"
        for topic in group.topics:
            for each in topic.partitions:
                yield f"{group.group_id} is at {each.committed_offset} in {topic.name}-{each.partition_index}"


def _share_groups(cluster):
    groups = [{"group_id": name, "topics": None} for name in _groups(cluster, are_shared=True)]
    for group in cluster.call("DescribeShareGroupOffsets", groups=groups).groups:
        yield f"{group.group_id} exists"
        for topic in group.topics:
            for each in topic.partitions:
                yield f"{group.group_id} starts at {each.start_offset} in {topic.topic_name}-{each.partition_index}"


def _transactions(cluster):
    def have_ended(response):
        return not any(each.transaction_state.startswith("Prepare") for each in response.transaction_states)

    for each in cluster.call("ListTransactions", until=have_ended).transaction_states:
        yield f"{each.transactional_id} is {each.transaction_state}"


def _producers(cluster):
    topics = [{"name": "payments", "partition_indexes": [0, 1, 2]}]
    for partition in cluster.call("DescribeProducers", topics=topics).topics[0].partitions:
        for each in partition.active_producers:
            if each.current_txn_start_offset >= 0:
                yield f"producer {each.producer_id} has an open transaction in payments-{partition.partition_index}"


def _features(cluster):
    response = cluster.call("ApiVersions", client_software_name="parity", client_software_version="1")
    return (f"{each.name} is {each.max_version_level}" for each in response.finalized_features)


def _voters(cluster):
    return (f"{each.replica_id} votes" for each in cluster.quorum().current_voters)


def _records(cluster):
    topics = [{"topic": "inbox", "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20}]}]
    log = cluster.call("Fetch", 12, replica_id=-1, topics=topics).responses[0].partitions[0].records
    for position, header in iterate_headers(log):
        for each in () if header.is_control else read_batch_records(log, position, header):
            value = f"{len(each.value)} letters" if each.value and each.value.isupper() else each.value  # random ones
            batch = f"compression {header.compression}, transactional {header.is_transactional}"
            yield f"inbox has {each.offset}: {each.key}, {value}, {each.headers}, {batch}"


_PARTS = {
    "acls": [_acls],
    "configs": [_topic_configs, _broker_configs, _group_configs, _users],
    "console-consumer": [_consumer_groups],
    "console-producer": [_records],
    "console-share-consumer": [_share_groups],
    "consumer-groups": [_consumer_groups],
    "consumer-perf-test": [_consumer_groups],
    "dump-log": [],
    "features": [_features],
    "get-offsets": [],
    "leader-election": [_reassignments, _partitions],
    "log-dirs": [],
    "metadata-quorum": [_voters],
    "producer-perf-test": [_transactions, _records],
    "reassign-partitions": [_reassignments, _partitions, _directories, _topic_configs, _broker_configs],
    "share-groups": [_share_groups],
    "topics": [_partitions, _topic_configs],
    "transactions": [_transactions, _producers],
}
