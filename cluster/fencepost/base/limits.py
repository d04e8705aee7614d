"""All resource limits, with assertions on the relations between them.

These are bounds of the implementation. What a user may tune is a config (`fencepost.base.config.configs`).
"""

from __future__ import annotations

FRAME_SIZE_BYTES_MAX = 100 * 1024 * 1024
"""Bytes in one request (Kafka's default `socket.request.max.bytes`)."""

RPC_MESSAGE_SIZE_BYTES_MAX = 128 * 1024 * 1024
"""The largest gRPC message between nodes; it must hold the largest fetch response and the largest snapshot."""

STRING_BYTES_MAX = 2**15 - 1
"""Bytes in one string of a request.

Older versions and coordinator records cannot hold more.
"""

ERROR_MESSAGE_LENGTH_MAX = 4_000
"""Characters in an error message, which may quote client input and must fit into a protocol string."""

CONNECTIONS_MAX = 10_000
"""Client connections per broker; further ones are closed."""

REMOVED_REQUESTS_LOGGED_MAX = 1_000
"""Pairs of a client and a removed request for which a broker remembers that it has logged the remedy."""

CONNECTION_REPLIES_PENDING_MAX = 1_000
"""Pending requests per connection; at the limit, the broker stops reading from it."""

CONNECTION_REQUESTS_PER_TURN = 16
"""Requests served from one connection before yielding to the others."""

CONNECTION_BYTES_PENDING_MAX = 64 * 1024 * 1024
"""Bytes of buffered requests and responses per connection; at the limit, its requests wait."""

RECORD_BATCH_OVERHEAD_BYTES = 61
"""The size of the v2 batch header, and therefore the minimum size of a batch."""

RECORD_OVERHEAD_BYTES_MAX = 21
"""The maximum size of a record without headers, excluding its key and value (Kafka: `MAX_RECORD_OVERHEAD`)."""

RECORDS_READ_BYTES_MAX = 55 * 1024 * 1024
"""Bytes returned by one fetch (Kafka's default `fetch.max.bytes`)."""

RECORDS_UNPACKED_BYTES_MAX = 64 * 1024 * 1024
"""Bytes in one produced batch after decompression."""

RAFT_ENTRY_BYTES_MAX = 1024 * 1024
"""The largest single Raft entry: one decision of the controller."""

RAFT_APPEND_BYTES_MAX = 4 * 1024 * 1024
"""The maximum entry bytes in one AppendEntries; one entry always fits."""

METADATA_UPDATE_BYTES_MAX = 1024 * 1024
"""Metadata entries sent to a broker at once; one entry always fits."""

METADATA_CHUNK_BYTES_MAX = 64 * 1024
"""Metadata in flight to a voter or broker that is catching up. A link must carry it within the request timeout."""

METADATA_CHUNK_ENTRIES_MAX = 2_000
"""The same limit in entries, because those of an idle controller have almost no data."""

RAFT_APPENDS_IN_FLIGHT_MAX = 16
"""Unacknowledged AppendEntries requests per follower."""

RAFT_MESSAGES_QUEUED_MAX = 64
"""Messages that wait for one peer's stream; the oldest are dropped, which Raft tolerates."""

RAFT_SNAPSHOT_BYTES_MAX = 64 * 1024 * 1024
"""The largest metadata snapshot, which is held in memory. Beyond it, the log is no longer trimmed."""

RAFT_ENTRIES_DESCRIBED = 20
"""How many of the metadata log's last entries are named for a watcher that attaches late."""

RAFT_ENTRIES_KEPT = 1_000
"""Entries retained below a snapshot, so that a slightly lagging node can catch up without one."""

CONTROLLERS_MAX = 9
"""Voters in the metadata quorum."""

PORT_MAX = 65_535
"""The highest TCP port."""

BROKERS_MAX = 64
"""Brokers in one cluster on one machine."""

PARTITIONS_PER_TOPIC_MAX = 10_000
"""Partitions of one topic."""

PARTITIONS_PER_CLUSTER_MAX = 10_000
"""Partitions per cluster.

Fencing a broker must fit into one metadata batch.
"""

REQUEST_ELEMENTS_MAX = 50_000
"""Array elements in one request.

That is enough for all partitions and their replicas.
"""

PARTITION_CHANGE_BYTES_MAX = 100
"""The size of one partition's change in a controller decision, for common replication factors."""

TOPIC_NAME_LENGTH_MAX = 249
"""Kafka's own limit, from file-name lengths."""

PRODUCER_BATCHES_REMEMBERED = 5
"""Batches per producer whose sequence numbers are kept to recognise duplicates (KIP-98)."""

CLIENT_METERS_MAX = 10_000
"""Clients whose quota usage a broker tracks. At the limit, the oldest entry is evicted."""

NODE_LOG_BYTES_MAX = 8 << 20
"""A node's `node.log` is renamed to `node.log.1` at this size."""

NODE_LOG_LINES_KEPT = 2_000
"""The latest lines of its log that a node keeps in memory, for watchers on other hosts."""

IDLE_CLIENT_IDS_MAX = 10_000
"""Client IDs that a supervisor remembers once they have been idle for an hour. Each takes about 4 KB."""

DELETED_NAMES_KEPT = 50
"""The newest deleted topics that a supervisor or a live view remembers, and likewise groups and transactional IDs."""

DELETED_NAME_AGE_US_MAX = 600_000_000
"""How long it remembers them."""

RPC_TOKEN_BYTES_MAX = 7 << 10
"""A bearer token for the gRPC port. gRPC rejects some calls with more than 8 KiB of headers."""

RPC_TOKEN_USERS_MAX = 32
"""Passwords that such a token proves."""

RPC_TOKEN_CHECKS_MAX = 256
"""Results of checking tokens that a node keeps."""

WATCHERS_MAX = 8
"""Trace streams that one node serves at a time."""

TRACE_FEED_BYTES_MAX = 4 << 20
"""Unsent events of one trace stream. Beyond this the node ends the stream, and its watcher has a gap."""

FREEZE_S = 10.0
"""A node that a watcher has frozen continues after this time, if it was not killed after all."""

START_TRACE_BYTES_MAX = 1 << 20
"""The first events of a process, which it keeps until a watcher has had time to connect."""

assert 4 * ERROR_MESSAGE_LENGTH_MAX <= STRING_BYTES_MAX
assert RECORDS_READ_BYTES_MAX < FRAME_SIZE_BYTES_MAX < RPC_MESSAGE_SIZE_BYTES_MAX
assert RECORDS_READ_BYTES_MAX < CONNECTION_BYTES_PENDING_MAX
assert RAFT_ENTRY_BYTES_MAX <= RAFT_APPEND_BYTES_MAX < RPC_MESSAGE_SIZE_BYTES_MAX
assert RAFT_SNAPSHOT_BYTES_MAX < RPC_MESSAGE_SIZE_BYTES_MAX
assert PARTITIONS_PER_TOPIC_MAX <= PARTITIONS_PER_CLUSTER_MAX
assert 5 * PARTITIONS_PER_CLUSTER_MAX <= REQUEST_ELEMENTS_MAX
assert PARTITIONS_PER_CLUSTER_MAX * PARTITION_CHANGE_BYTES_MAX <= RAFT_ENTRY_BYTES_MAX
assert RAFT_ENTRY_BYTES_MAX <= METADATA_UPDATE_BYTES_MAX < RPC_MESSAGE_SIZE_BYTES_MAX

LOG_DIRS_MAX = 32
"""Log directories of one broker."""

PREFERRED_LOG_DIRS_MAX = 10_000
"""Directories that a broker remembers for replicas that it does not have yet."""

CAPTURE_SHARE_MAX = 0.2
"""The share of each second that a live node spends decoding captured messages. It counts the others as skipped."""

CAPTURED_FIELDS_BYTES_MAX = 64 * 1024
"""A live message whose fields are longer than this as JSON is captured without them."""

CAPTURE_BUFFER_BYTES_MAX = 16 * 1024 * 1024
"""The captured messages and events that the supervisor keeps, and that each of its readers keeps."""

LONG_SIMULATION_S = 6 * 3600
"""From this duration of a run or a fault, the step `skip-time` is advised."""

SKIP_SETTLING_MS = 500
"""How long the step `skip-time` gives brokers to run their expiry checks, and to replicate the deletions."""
