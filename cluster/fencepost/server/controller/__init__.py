"""The controller's logic: pure request handlers over a metadata image, and the soft state of broker sessions.

To handle a request such as CreateTopics, a controller reads the metadata image. It returns a response, and records that
describe the change. Raft copies the records to the other controllers (`server/node/raft/quorum.py`). Once a majority
has them, the controller updates its image and responds, and each broker receives the records
(`server/node/metadata/follower.py`). Changes to groups and transactions follow a similar path in
`server/broker/coordinator/`.
"""

from fencepost.server.controller.acl_changes import create_acls, delete_acls
from fencepost.server.controller.brokers import (
    BrokerControlState,
    fence_broker,
    heartbeat,
    register_broker,
    unregister_broker,
)
from fencepost.server.controller.config_changes import alter_configs
from fencepost.server.controller.decision import ControllerResult
from fencepost.server.controller.directories import assign_replicas_to_directories, take_directories_offline
from fencepost.server.controller.feature_changes import update_features
from fencepost.server.controller.isr import alter_partitions
from fencepost.server.controller.leadership import balance_leaders, elect_unclean_leaders, remove_corrupt_replicas
from fencepost.server.controller.quota_changes import alter_client_quotas
from fencepost.server.controller.reassignments import alter_partition_reassignments
from fencepost.server.controller.recovery import ReplicaLogs
from fencepost.server.controller.requests import allocate_producer_ids, elect_leaders
from fencepost.server.controller.scram_changes import alter_scram_credentials
from fencepost.server.controller.sessions import BrokerSessions
from fencepost.server.controller.topics import create_partitions, create_topics, delete_topics

__all__ = [
    "BrokerControlState",
    "BrokerSessions",
    "ControllerResult",
    "ReplicaLogs",
    "allocate_producer_ids",
    "alter_client_quotas",
    "alter_configs",
    "alter_partition_reassignments",
    "alter_partitions",
    "alter_scram_credentials",
    "assign_replicas_to_directories",
    "balance_leaders",
    "create_acls",
    "create_partitions",
    "create_topics",
    "delete_acls",
    "delete_topics",
    "elect_leaders",
    "elect_unclean_leaders",
    "fence_broker",
    "heartbeat",
    "register_broker",
    "remove_corrupt_replicas",
    "take_directories_offline",
    "unregister_broker",
    "update_features",
]
