"""The supported Kafka APIs, with their versions and handlers.

The ApiVersions response, the router and the documentation's list are all derived from `APIS`. The
versions are those of Kafka 4.2.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache

from msgspec import Struct
from msgspec.structs import replace

from fencepost.base.kafka_releases import OLDEST_API_VERSIONS_REMOVED, newest_version, oldest_release
from fencepost.protocol.wire import ApiKey
from fencepost.server.broker.apis import (
    add_offsets_to_txn,
    add_partitions_to_txn,
    add_raft_voter,
    alter_client_quotas,
    alter_configs,
    alter_partition_reassignments,
    alter_replica_log_dirs,
    alter_share_group_offsets,
    alter_user_scram_credentials,
    api_versions,
    consumer_group_describe,
    consumer_group_heartbeat,
    create_acls,
    create_partitions,
    create_topics,
    delete_acls,
    delete_groups,
    delete_records,
    delete_share_group_offsets,
    delete_topics,
    describe_acls,
    describe_client_quotas,
    describe_cluster,
    describe_configs,
    describe_groups,
    describe_log_dirs,
    describe_producers,
    describe_quorum,
    describe_share_group_offsets,
    describe_topic_partitions,
    describe_transactions,
    describe_user_scram_credentials,
    elect_leaders,
    end_txn,
    fetch,
    find_coordinator,
    heartbeat,
    incremental_alter_configs,
    init_producer_id,
    join_group,
    leave_group,
    list_config_resources,
    list_groups,
    list_offsets,
    list_partition_reassignments,
    list_transactions,
    metadata,
    offset_commit,
    offset_delete,
    offset_fetch,
    offset_for_leader_epoch,
    produce,
    remove_raft_voter,
    sasl_authenticate,
    sasl_handshake,
    share_acknowledge,
    share_fetch,
    share_group_describe,
    share_group_heartbeat,
    sync_group,
    txn_offset_commit,
    unregister_broker,
    update_features,
    write_txn_markers,
)
from fencepost.server.broker.requests.request import (
    Serve,
    serve_async,
    serve_async_with_header,
    serve_cached,
    serve_sync,
)
from fencepost.server.broker.requests.time_slicing import serve_time_sliced
from fencepost.server.broker.share.feature import if_share_groups_enabled


class Api(Struct, frozen=True):
    """One Kafka API: its key, name, inclusive range of supported versions, and handler.

    From `flexible_from` on, messages and headers have compact lengths and tagged fields (KIP-482). kio has this too,
    but loading its classes takes 10 ms per version, which would delay the first Produce request.
    """

    key: int
    name: str
    oldest: int
    newest: int
    flexible_from: int
    serve: Serve


def _listed(release: str, is_kraft: bool, is_controller: bool) -> tuple[Api, ...]:
    return tuple((CONTROLLER_APIS if is_controller else served_apis(release, is_kraft)).values())


NEVER = 100
"""The `flexible_from` of an API that has no flexible version."""

APIS: tuple[Api, ...] = (
    Api(0, "Produce", 3, 13, 9, produce.serve),
    Api(1, "Fetch", 4, 18, 12, fetch.serve),
    Api(2, "ListOffsets", 1, 11, 6, list_offsets.serve),
    Api(3, "Metadata", 0, 13, 9, metadata.serve),
    Api(8, "OffsetCommit", 2, 10, 8, serve_async_with_header(offset_commit.handle)),
    Api(9, "OffsetFetch", 1, 10, 6, serve_async_with_header(offset_fetch.handle)),
    Api(10, "FindCoordinator", 0, 6, 3, serve_async(find_coordinator.handle)),
    Api(11, "JoinGroup", 0, 9, 6, serve_async_with_header(join_group.handle)),
    Api(12, "Heartbeat", 0, 4, 4, serve_async(heartbeat.handle)),
    Api(13, "LeaveGroup", 0, 5, 4, serve_async(leave_group.handle)),
    Api(14, "SyncGroup", 0, 5, 4, serve_async_with_header(sync_group.handle)),
    Api(15, "DescribeGroups", 0, 6, 5, serve_async(describe_groups.handle)),
    Api(16, "ListGroups", 0, 5, 3, serve_sync(list_groups.handle)),
    Api(17, "SaslHandshake", 0, 1, NEVER, serve_sync(sasl_handshake.handle)),
    Api(18, "ApiVersions", 0, 4, 3, serve_cached(api_versions.handler_of(_listed))),
    Api(19, "CreateTopics", 2, 7, 5, serve_async(create_topics.handle)),
    Api(20, "DeleteTopics", 1, 6, 4, serve_async(delete_topics.handle)),
    Api(21, "DeleteRecords", 0, 2, 2, serve_async(delete_records.handle)),
    Api(22, "InitProducerId", 0, 5, 2, serve_async(init_producer_id.handle)),
    Api(23, "OffsetForLeaderEpoch", 2, 4, 4, serve_sync(offset_for_leader_epoch.handle)),
    Api(24, "AddPartitionsToTxn", 0, 5, 3, serve_async(add_partitions_to_txn.handle)),
    Api(25, "AddOffsetsToTxn", 0, 4, 3, serve_async(add_offsets_to_txn.handle)),
    Api(26, "EndTxn", 0, 5, 3, serve_async(end_txn.handle)),
    Api(27, "WriteTxnMarkers", 1, 2, 1, serve_async(write_txn_markers.handle)),
    Api(28, "TxnOffsetCommit", 0, 5, 3, serve_async_with_header(txn_offset_commit.handle)),
    Api(29, "DescribeAcls", 1, 3, 2, serve_sync(describe_acls.handle)),
    Api(30, "CreateAcls", 1, 3, 2, serve_async(create_acls.handle)),
    Api(31, "DeleteAcls", 1, 3, 2, serve_async(delete_acls.handle)),
    Api(32, "DescribeConfigs", 1, 4, 4, serve_time_sliced(describe_configs.handle)),
    Api(33, "AlterConfigs", 0, 2, 2, serve_async(alter_configs.handle)),
    Api(34, "AlterReplicaLogDirs", 1, 2, 2, serve_sync(alter_replica_log_dirs.handle)),
    Api(35, "DescribeLogDirs", 1, 4, 2, serve_sync(describe_log_dirs.handle)),
    Api(36, "SaslAuthenticate", 0, 2, 2, sasl_authenticate.serve),
    Api(37, "CreatePartitions", 0, 3, 2, serve_async(create_partitions.handle)),
    Api(42, "DeleteGroups", 0, 2, 2, serve_async(delete_groups.handle)),
    Api(43, "ElectLeaders", 0, 2, 2, serve_async(elect_leaders.handle)),
    Api(44, "IncrementalAlterConfigs", 0, 1, 1, serve_async(incremental_alter_configs.handle)),
    Api(45, "AlterPartitionReassignments", 0, 1, 0, serve_async(alter_partition_reassignments.handle)),
    Api(46, "ListPartitionReassignments", 0, 0, 0, serve_async(list_partition_reassignments.handle)),
    Api(47, "OffsetDelete", 0, 0, 1, serve_async(offset_delete.handle)),
    Api(48, "DescribeClientQuotas", 0, 1, 1, serve_sync(describe_client_quotas.handle)),
    Api(49, "AlterClientQuotas", 0, 1, 1, serve_async(alter_client_quotas.handle)),
    Api(50, "DescribeUserScramCredentials", 0, 0, 0, serve_sync(describe_user_scram_credentials.handle)),
    Api(51, "AlterUserScramCredentials", 0, 0, 0, serve_async(alter_user_scram_credentials.handle)),
    Api(55, "DescribeQuorum", 0, 2, 0, serve_async(describe_quorum.handle)),
    Api(57, "UpdateFeatures", 0, 2, 0, serve_async(update_features.handle)),
    Api(60, "DescribeCluster", 0, 2, 0, serve_sync(describe_cluster.handle)),
    Api(61, "DescribeProducers", 0, 0, 0, serve_sync(describe_producers.handle)),
    Api(64, "UnregisterBroker", 0, 0, 0, serve_async(unregister_broker.handle)),
    Api(65, "DescribeTransactions", 0, 0, 0, serve_sync(describe_transactions.handle)),
    Api(66, "ListTransactions", 0, 2, 0, serve_sync(list_transactions.handle)),
    Api(68, "ConsumerGroupHeartbeat", 0, 1, 0, serve_async_with_header(consumer_group_heartbeat.handle)),
    Api(69, "ConsumerGroupDescribe", 0, 1, 0, serve_async(consumer_group_describe.handle)),
    Api(74, "ListConfigResources", 0, 1, 0, serve_sync(list_config_resources.handle)),
    Api(75, "DescribeTopicPartitions", 0, 0, 0, serve_sync(describe_topic_partitions.handle)),
    Api(
        76,
        "ShareGroupHeartbeat",
        1,
        1,
        0,
        if_share_groups_enabled(serve_async_with_header(share_group_heartbeat.handle)),
    ),
    Api(77, "ShareGroupDescribe", 1, 1, 0, if_share_groups_enabled(serve_async(share_group_describe.handle))),
    Api(78, "ShareFetch", 1, 2, 0, if_share_groups_enabled(share_fetch.serve)),
    Api(79, "ShareAcknowledge", 1, 2, 0, if_share_groups_enabled(serve_async_with_header(share_acknowledge.handle))),
    Api(80, "AddRaftVoter", 0, 1, 0, serve_async(add_raft_voter.handle)),
    Api(81, "RemoveRaftVoter", 0, 0, 0, serve_async(remove_raft_voter.handle)),
    Api(
        90,
        "DescribeShareGroupOffsets",
        0,
        1,
        0,
        if_share_groups_enabled(serve_async(describe_share_group_offsets.handle)),
    ),
    Api(91, "AlterShareGroupOffsets", 0, 0, 0, if_share_groups_enabled(serve_async(alter_share_group_offsets.handle))),
    Api(
        92, "DeleteShareGroupOffsets", 0, 0, 0, if_share_groups_enabled(serve_async(delete_share_group_offsets.handle))
    ),
)

API_BY_KEY: Mapping[int, Api] = {api.key: api for api in APIS}

CONTROLLER_APIS: Mapping[int, Api] = {
    key: API_BY_KEY[key]
    for key in (
        ApiKey.SASL_HANDSHAKE,
        ApiKey.API_VERSIONS,
        ApiKey.CREATE_TOPICS,
        ApiKey.DELETE_TOPICS,
        ApiKey.DESCRIBE_ACLS,
        ApiKey.CREATE_ACLS,
        ApiKey.DELETE_ACLS,
        ApiKey.DESCRIBE_CONFIGS,
        ApiKey.ALTER_CONFIGS,
        ApiKey.SASL_AUTHENTICATE,
        ApiKey.CREATE_PARTITIONS,
        ApiKey.ELECT_LEADERS,
        ApiKey.INCREMENTAL_ALTER_CONFIGS,
        ApiKey.ALTER_PARTITION_REASSIGNMENTS,
        ApiKey.LIST_PARTITION_REASSIGNMENTS,
        ApiKey.ALTER_CLIENT_QUOTAS,
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
        ApiKey.DESCRIBE_QUORUM,
        ApiKey.UPDATE_FEATURES,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_BROKER,
        ApiKey.ADD_RAFT_VOTER,
        ApiKey.REMOVE_RAFT_VOTER,
    )
}
"""The APIs of a controller's listener: those that Kafka's `ControllerApis` serves to clients."""


@cache
def served_apis(release: str, is_kraft: bool = False) -> Mapping[int, Api]:
    """Return the APIs by key, with the versions of a Kafka release; those of 4.2 if `release` is empty."""
    if not release:
        return API_BY_KEY
    served: dict[int, Api] = {}
    oldest = oldest_release(release)
    for api in APIS:
        newest = newest_version(api.key, release, is_kraft=is_kraft)
        if newest is not None:
            existed = newest_version(api.key, oldest, is_kraft=is_kraft) is not None
            has_oldest_versions = existed and not OLDEST_API_VERSIONS_REMOVED.applies_to(oldest)
            served[api.key] = replace(api, oldest=0 if has_oldest_versions else api.oldest, newest=newest)
    return served
