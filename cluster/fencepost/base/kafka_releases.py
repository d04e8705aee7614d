"""What differs between Kafka's releases: the newest version of each API, and the rules that can change a result.

The feature levels of each release are in `features`, and its configs in `config`. Up to 3.9, the API versions are those
of ZooKeeper brokers, unless a caller asks for KRaft.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fencepost.base.features import DEFAULT_VERSION, VERSION_CONFIG

AS_VERSION_CONFIG = "fencepost.as.version"
ZOOKEEPER_COMPATIBILITY = "fencepost.zookeeper.compatibility.enable"

LAST_WITH_ZOOKEEPER = "3.9"
SINCE_ZOOKEEPER = f"{LAST_WITH_ZOOKEEPER}-{DEFAULT_VERSION}"
"""A range that stands in for a release. It behaves as its newest release, and also accepts what its oldest accepts."""

RELEASES: tuple[str, ...] = (
    "0.11",
    "1.0",
    "1.1",
    "2.0",
    "2.1",
    "2.2",
    "2.3",
    "2.4",
    "2.5",
    "2.6",
    "2.7",
    "2.8",
    "3.0",
    "3.1",
    "3.2",
    "3.3",
    "3.4",
    "3.5",
    "3.6",
    "3.7",
    "3.8",
    "3.9",
    "4.0",
    "4.1",
    "4.2",
    "4.3",
    "4.4",
)
"""The releases that a broker can emulate, oldest first."""

_NEWEST: Mapping[int, str] = {
    0: "0.11:3 1.0:5 2.0:6 2.1:7 2.4:8 2.8:9 3.7:10 3.8:11 4.0:12 4.1:13",  # Produce
    1: "0.11:5 1.0:6 1.1:7 2.0:8 2.1:10 2.3:11 2.7:12 3.1:13 3.5:15 3.7:16 3.9:17 4.1:18",  # Fetch
    2: "0.11:2 2.0:3 2.1:4 2.2:5 2.8:6 3.0:7 3.5:8 3.9:9 4.0:10 4.2:11",  # ListOffsets
    3: "0.11:4 1.0:5 2.0:6 2.1:7 2.3:8 2.4:9 2.8:11 3.1:12 4.0:13",  # Metadata
    8: "0.11:3 2.0:4 2.1:6 2.3:7 2.4:8 3.7:9 4.2:10",  # OffsetCommit
    9: "0.11:3 2.0:4 2.1:5 2.4:6 2.5:7 3.0:8 3.7:9 4.2:10",  # OffsetFetch
    10: "0.11:1 2.0:2 2.4:3 3.0:4 3.8:5 3.9:6",  # FindCoordinator
    11: "0.11:2 2.0:3 2.2:4 2.3:5 2.4:6 2.5:7 3.2:9",  # JoinGroup
    12: "0.11:1 2.0:2 2.3:3 2.4:4",  # Heartbeat
    13: "0.11:1 2.0:2 2.4:4 3.2:5",  # LeaveGroup
    14: "0.11:1 2.0:2 2.3:3 2.4:4 2.5:5",  # SyncGroup
    15: "0.11:1 2.0:2 2.3:3 2.4:5 4.0:6",  # DescribeGroups
    16: "0.11:1 2.0:2 2.4:3 2.6:4 3.8:5",  # ListGroups
    17: "0.11:0 1.0:1",  # SaslHandshake
    18: "0.11:1 2.0:2 2.4:3 3.9:4 4.4:5",  # ApiVersions
    19: "0.11:2 2.0:3 2.4:5 2.7:6 2.8:7",  # CreateTopics
    20: "0.11:1 2.0:2 2.1:3 2.4:4 2.7:5 2.8:6",  # DeleteTopics
    21: "0.11:0 2.0:1 2.6:2",  # DeleteRecords
    22: "0.11:0 2.0:1 2.4:2 2.5:3 2.7:4 3.8:5",  # InitProducerId
    23: "0.11:0 2.0:1 2.1:2 2.3:3 2.8:4",  # OffsetForLeaderEpoch
    24: "0.11:0 2.0:1 2.7:2 2.8:3 3.6:4 3.8:5",  # AddPartitionsToTxn
    25: "0.11:0 2.0:1 2.7:2 2.8:3 3.8:4",  # AddOffsetsToTxn
    26: "0.11:0 2.0:1 2.7:2 2.8:3 3.8:4 4.0:5",  # EndTxn
    27: "0.11:0 2.8:1 4.2:2",  # WriteTxnMarkers
    28: "0.11:0 2.0:1 2.1:2 2.5:3 3.8:4 4.0:5 4.4:6",  # TxnOffsetCommit
    29: "0.11:0 2.0:1 2.5:2 3.3:3",  # DescribeAcls
    30: "0.11:0 2.0:1 2.5:2 3.3:3",  # CreateAcls
    31: "0.11:0 2.0:1 2.5:2 3.3:3",  # DeleteAcls
    32: "0.11:0 1.1:1 2.0:2 2.6:3 2.8:4",  # DescribeConfigs
    33: "0.11:0 2.0:1 2.8:2",  # AlterConfigs
    34: "1.0:0 2.0:1 2.8:2",  # AlterReplicaLogDirs
    35: "1.0:0 2.0:1 2.6:2 3.2:3 3.3:4 4.3:5",  # DescribeLogDirs
    36: "1.0:0 2.2:1 2.5:2",  # SaslAuthenticate
    37: "1.0:0 2.0:1 2.5:2 2.7:3",  # CreatePartitions
    42: "1.1:0 2.0:1 2.4:2 4.4:3",  # DeleteGroups
    43: "2.2:0 2.4:2",  # ElectLeaders
    44: "2.3:0 2.4:1",  # IncrementalAlterConfigs
    45: "2.4:0 4.1:1",  # AlterPartitionReassignments
    46: "2.4:0",  # ListPartitionReassignments
    47: "2.4:0",  # OffsetDelete
    48: "2.6:0 2.8:1",  # DescribeClientQuotas
    49: "2.6:0 2.8:1",  # AlterClientQuotas
    50: "2.7:0",  # DescribeUserScramCredentials
    51: "2.7:0",  # AlterUserScramCredentials
    55: "4.0:2",  # DescribeQuorum
    57: "2.7:0 3.3:1 4.0:2",  # UpdateFeatures
    60: "2.8:0 3.7:1 4.0:2",  # DescribeCluster
    61: "2.8:0",  # DescribeProducers
    64: "4.0:0",  # UnregisterBroker
    65: "3.0:0",  # DescribeTransactions
    66: "3.0:0 3.8:1 4.1:2",  # ListTransactions
    68: "3.7:0 4.0:1",  # ConsumerGroupHeartbeat
    69: "3.8:0 4.0:1",  # ConsumerGroupDescribe
    74: "4.0:0 4.1:1",  # ListConfigResources
    75: "4.0:0",  # DescribeTopicPartitions
    76: "4.1:1",  # ShareGroupHeartbeat
    77: "4.1:1",  # ShareGroupDescribe
    78: "4.1:1 4.2:2",  # ShareFetch
    79: "4.1:1 4.2:2",  # ShareAcknowledge
    80: "4.0:0 4.2:1",  # AddRaftVoter
    81: "4.0:0",  # RemoveRaftVoter
    90: "4.1:0 4.2:1",  # DescribeShareGroupOffsets
    91: "4.1:0",  # AlterShareGroupOffsets
    92: "4.1:0",  # DeleteShareGroupOffsets
}
"""`2.0:6 2.1:7` means that version 6 is the newest in release 2.0, and version 7 from 2.1 on.

Releases before the first entry do not have the API.
"""


_ONLY_WITH_KRAFT: Mapping[str, Mapping[int, int]] = {"3.9": {55: 2, 64: 0, 74: 0, 75: 0, 80: 0, 81: 0}}
"""The newest versions of the APIs that a release's KRaft brokers have and its ZooKeeper brokers lack."""


@dataclass(frozen=True, slots=True)
class Rule:
    """A change of behavior in a release. The manual lists each one."""

    since: str
    change: str

    def applies_to(self, release: str) -> bool:
        """Whether a release has the change. An empty one is the default."""
        return is_at_least(release or DEFAULT_VERSION, self.since)


# Eligible leader replicas, the transaction protocol and share groups depend on feature levels instead.
PRE_VOTE = Rule(
    "4.0", "A controller requests pre-votes, so one that returns from isolation does not depose the leader (KIP-996)"
)
SESSION_OUTLASTS_SHUTDOWN = Rule(
    "4.0", "After a graceful stop, a broker cannot register again until its old session has expired"
)
CONSUMER_PROTOCOL_FEATURE = Rule(
    "4.0",
    "`group.version` enables `group.protocol=consumer` (KIP-848). "
    "Before, a broker accepts it only if you add `consumer` to `group.coordinator.rebalance.protocols`",
)
OLDEST_API_VERSIONS_REMOVED = Rule(
    "4.0", "The oldest versions of many APIs are rejected (KIP-896), as are message formats 0 and 1"
)
IN_FLIGHT_LIMIT_IS_AN_ERROR = Rule(
    "4.0", "A Java producer rejects more than five requests in flight, instead of turning idempotence off"
)
RESET_BY_DURATION = Rule("4.0", "A Java consumer accepts `auto.offset.reset=by_duration:...` (KIP-1106)")
SHARE_CONSUMERS = Rule("4.1", "Share groups leave early access (KIP-932). Here, older releases have none")
REMOVED_CONFIGS_ARE_OVERLOOKED = Rule(
    "4.3", "A topic's configs can be changed although it has one that was removed. Before, that must be deleted first"
)
MOVES_IGNORE_KEPT_REPLICAS = Rule(
    "4.3", "A reassignment completes although a replica that stays is out of sync, unless it lowers the replica count"
)
ASSIGNMENT_EPOCHS = Rule(
    "4.3", "With `group.protocol=consumer`, a member with an old epoch can still commit the partitions that it keeps"
)


def release_for_clients(configs: Mapping[str, str]) -> str:
    """Return the release whose requests a node with these configs accepts. It is empty if they state none."""
    unstated = SINCE_ZOOKEEPER if configs.get(ZOOKEEPER_COMPATIBILITY) == "true" else ""
    return configs.get(VERSION_CONFIG) or configs.get(AS_VERSION_CONFIG) or unstated


def oldest_release(release: str) -> str:
    """Return the start of a range of releases, or else the release itself."""
    return LAST_WITH_ZOOKEEPER if release == SINCE_ZOOKEEPER else release


def newest_release(release: str) -> str:
    """Return the end of a range of releases, or else the release itself."""
    return DEFAULT_VERSION if release == SINCE_ZOOKEEPER else release


def release_order(release: str) -> int:
    """Return the key that sorts releases from oldest to newest."""
    return RELEASES.index(newest_release(release))


def newest_version(api_key: int, release: str, *, is_kraft: bool = False) -> int | None:
    """Return the newest version of an API in a release; None when it had none."""
    if is_kraft and api_key in _ONLY_WITH_KRAFT.get(release, {}):
        return _ONLY_WITH_KRAFT[release][api_key]
    position = release_order(release)
    newest = None
    for change in _NEWEST.get(api_key, "").split():
        since, _, version = change.partition(":")
        if RELEASES.index(since) <= position:
            newest = int(version)
    return newest


def has_features(release: str) -> bool:
    """Whether brokers of a release report finalized features, as KRaft brokers do."""
    return is_at_least(release, "4.0")


def is_at_least(release: str, other: str) -> bool:
    """Whether a release is the other one, or newer."""
    return release_order(release) >= release_order(other)
