# The results of Apache Kafka 4.2.0's tools. Do not edit; test_tools_against_kafka.py rewrites them.
get-offsets --topic orders:
  exit: 0
  out:
  - orders:0:10
  - orders:1:5
  err: []
  effect: []
get-offsets --topic orders --time earliest:
  exit: 0
  out:
  - orders:0:2
  - orders:1:0
  err: []
  effect: []
get-offsets --topic orders --time -2 --partitions 1:
  exit: 0
  out:
  - orders:1:0
  err: []
  effect: []
get-offsets --topic orders --time max-timestamp:
  exit: 0
  out:
  - orders:0:9
  - orders:1:4
  err: []
  effect: []
get-offsets --topic orders --time earliest-local:
  exit: 0
  out:
  - orders:0:2
  - orders:1:0
  err: []
  effect: []
get-offsets --topic orders --time 1700000006500:
  exit: 0
  out:
  - orders:0:7
  err: []
  effect: []
get-offsets --topic-partitions orders:1,pay.*:1-,events:
  exit: 0
  out:
  - events:0:3
  - orders:1:5
  - payments:1:1
  - payments:2:1
  err: []
  effect: []
get-offsets --topic __.*|events --exclude-internal-topics:
  exit: 0
  out:
  - events:0:3
  err: []
  effect: []
get-offsets --topic offline --command-config <impatient.properties>:
  exit: 0
  out:
  - offline:1:4
  err:
  - 'Skip getting offsets for topic-partition offline-0 due to error: org.apache.kafka.common.errors.TimeoutException: Timed out waiting for a node assignment. Call: listOffsets(api=METADATA)'
  effect: []
get-offsets --topic missing:
  exit: 1
  out: []
  err:
  - 'Error occurred: Could not match any topic-partitions with the specified filters'
  effect: []
get-offsets --topic orders --time yesterday:
  exit: 1
  out: []
  err:
  - 'Error occurred: Malformed time argument yesterday. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp'
  effect: []
log-dirs --describe --topic-list orders,events:
  exit: 0
  out:
  - Querying brokers for log directories information
  - Received log directory information from brokers 1,2
  - '{"brokers":[{"broker":1,"logDirs":[{"partitions":[{"partition":"orders-1","size":435,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d1"},{"partitions":[{"partition":"orders-0","size":870,"offsetLag":0,"isFuture":false},{"partition":"events-0","size":261,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d2"}]},{"broker":2,"logDirs":[{"partitions":[{"partition":"orders-1","size":435,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d1"},{"partitions":[{"partition":"orders-0","size":870,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d2"}]}],"version":1}'
  err: []
  effect: []
log-dirs --describe --topic-list orders --broker-list 2:
  exit: 0
  out:
  - Querying brokers for log directories information
  - Received log directory information from brokers 2
  - '{"brokers":[{"broker":2,"logDirs":[{"partitions":[{"partition":"orders-1","size":435,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d1"},{"partitions":[{"partition":"orders-0","size":870,"offsetLag":0,"isFuture":false}],"error":null,"logDir":"/d2"}]}],"version":1}'
  err: []
  effect: []
log-dirs --describe --broker-list 1,3:
  exit: 1
  out: []
  err:
  - 'ERROR: The given brokers do not exist from --broker-list: 3. Current existent brokers: 1,2'
  effect: []
dump-log --files <log>/00000000000000000000.log:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.log
  - 'Log starting offset: 0'
  - 'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 0 CreateTime: 1700000000000 size: 87 magic: 2 compresscodec: none crc: 2827057141 isvalid: true'
  - 'baseOffset: 1 lastOffset: 1 count: 1 baseSequence: 1 lastSequence: 1 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 87 CreateTime: 1700000001000 size: 87 magic: 2 compresscodec: none crc: 1639022250 isvalid: true'
  - 'baseOffset: 2 lastOffset: 2 count: 1 baseSequence: 2 lastSequence: 2 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 174 CreateTime: 1700000002000 size: 87 magic: 2 compresscodec: none crc: 2983138408 isvalid: true'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.log --print-data-log:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.log
  - 'Log starting offset: 0'
  - 'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 0 CreateTime: 1700000000000 size: 87 magic: 2 compresscodec: none crc: 2827057141 isvalid: true'
  - '| offset: 0 CreateTime: 1700000000000 keySize: 4 valueSize: 6 sequence: 0 headerKeys: [trace] key: key0 payload: value0'
  - 'baseOffset: 1 lastOffset: 1 count: 1 baseSequence: 1 lastSequence: 1 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 87 CreateTime: 1700000001000 size: 87 magic: 2 compresscodec: none crc: 1639022250 isvalid: true'
  - '| offset: 1 CreateTime: 1700000001000 keySize: 4 valueSize: 6 sequence: 1 headerKeys: [trace] key: key1 payload: value1'
  - 'baseOffset: 2 lastOffset: 2 count: 1 baseSequence: 2 lastSequence: 2 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 174 CreateTime: 1700000002000 size: 87 magic: 2 compresscodec: none crc: 2983138408 isvalid: true'
  - '| offset: 2 CreateTime: 1700000002000 keySize: 4 valueSize: 6 sequence: 2 headerKeys: [trace] key: key2 payload: value2'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.log --deep-iteration:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.log
  - 'Log starting offset: 0'
  - 'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 0 CreateTime: 1700000000000 size: 87 magic: 2 compresscodec: none crc: 2827057141 isvalid: true'
  - '| offset: 0 CreateTime: 1700000000000 keySize: 4 valueSize: 6 sequence: 0 headerKeys: [trace]'
  - 'baseOffset: 1 lastOffset: 1 count: 1 baseSequence: 1 lastSequence: 1 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 87 CreateTime: 1700000001000 size: 87 magic: 2 compresscodec: none crc: 1639022250 isvalid: true'
  - '| offset: 1 CreateTime: 1700000001000 keySize: 4 valueSize: 6 sequence: 1 headerKeys: [trace]'
  - 'baseOffset: 2 lastOffset: 2 count: 1 baseSequence: 2 lastSequence: 2 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 174 CreateTime: 1700000002000 size: 87 magic: 2 compresscodec: none crc: 2983138408 isvalid: true'
  - '| offset: 2 CreateTime: 1700000002000 keySize: 4 valueSize: 6 sequence: 2 headerKeys: [trace]'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.log --print-data-log --skip-record-metadata:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.log
  - 'Log starting offset: 0'
  - 'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 0 CreateTime: 1700000000000 size: 87 magic: 2 compresscodec: none crc: 2827057141 isvalid: true'
  - '| key: key0 payload: value0'
  - 'baseOffset: 1 lastOffset: 1 count: 1 baseSequence: 1 lastSequence: 1 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 87 CreateTime: 1700000001000 size: 87 magic: 2 compresscodec: none crc: 1639022250 isvalid: true'
  - '| key: key1 payload: value1'
  - 'baseOffset: 2 lastOffset: 2 count: 1 baseSequence: 2 lastSequence: 2 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 174 CreateTime: 1700000002000 size: 87 magic: 2 compresscodec: none crc: 2983138408 isvalid: true'
  - '| key: key2 payload: value2'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.log --max-bytes 200:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.log
  - 'Log starting offset: 0'
  - 'baseOffset: 0 lastOffset: 0 count: 1 baseSequence: 0 lastSequence: 0 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 0 CreateTime: 1700000000000 size: 87 magic: 2 compresscodec: none crc: 2827057141 isvalid: true'
  - 'baseOffset: 1 lastOffset: 1 count: 1 baseSequence: 1 lastSequence: 1 producerId: 999 producerEpoch: 0 partitionLeaderEpoch: 0 isTransactional: false isControl: false deleteHorizonMs: OptionalLong.empty position: 87 CreateTime: 1700000001000 size: 87 magic: 2 compresscodec: none crc: 1639022250 isvalid: true'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.index:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.index
  - 'offset: 1 position: 87'
  - 'offset: 2 position: 174'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.timeindex:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.timeindex
  - 'timestamp: 1700000001000 offset: 1'
  - 'timestamp: 1700000002000 offset: 2'
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.index --verify-index-only:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.index
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.index --index-sanity-check:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.index
  - <log>/00000000000000000000.index passed sanity check.
  err: []
  effect: []
dump-log --files <log>/00000000000000000000.timeindex --index-sanity-check:
  exit: 0
  out:
  - Dumping <log>/00000000000000000000.timeindex
  - <log>/00000000000000000000.timeindex passed sanity check.
  err: []
  effect: []
dump-log --files <log>/00000000000000000003.snapshot:
  exit: 0
  out:
  - Dumping <log>/00000000000000000003.snapshot
  - 'producerId: 999 producerEpoch: 0 coordinatorEpoch: -1 currentTxnFirstOffset: OptionalLong.empty lastTimestamp: 1700000002000 firstSequence: 2 lastSequence: 2 lastOffset: 2 offsetDelta: 0 timestamp: 1700000002000'
  err: []
  effect: []
dump-log --files <log>/00000000000000000099.log:
  exit: 1
  out:
  - Dumping <log>/00000000000000000099.log
  - 'Log starting offset: 99'
  err:
  - 'java.nio.file.NoSuchFileException: <log>/00000000000000000099.log'
  effect: []
topics --list:
  exit: 0
  out:
  - __consumer_offsets
  - __share_group_state
  - __transaction_state
  - degraded
  - events
  - inbox
  - movable
  - moving
  - offline
  - orders
  - payments
  - rolled
  - stranded
  - swapped
  err: []
  effect: []
topics --list --exclude-internal:
  exit: 0
  out:
  - degraded
  - events
  - inbox
  - movable
  - moving
  - offline
  - orders
  - payments
  - rolled
  - stranded
  - swapped
  err: []
  effect: []
topics --list --topic o.*,events:
  exit: 0
  out:
  - events
  - offline
  - orders
  err: []
  effect: []
topics --describe --topic orders:
  exit: 0
  out:
  - "Topic: orders\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2,retention.ms=86400000"
  - "\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "\tTopic: orders\tPartition: 1\tLeader: 2\tReplicas: 2,1\tIsr: 2,1\tElr:\tLastKnownElr:"
  err: []
  effect: []
topics --describe --topic degraded:
  exit: 0
  out:
  - "Topic: degraded\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2"
  - "\tTopic: degraded\tPartition: 0\tLeader: 1\tReplicas: 1,3\tIsr: 1\tElr: 3\tLastKnownElr:"
  - "\tTopic: degraded\tPartition: 1\tLeader: 2\tReplicas: 2,3\tIsr: 2\tElr: 3\tLastKnownElr:"
  err: []
  effect: []
topics --describe --topic offline:
  exit: 0
  out:
  - "Topic: offline\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: offline\tPartition: 0\tLeader: none\tReplicas: 3\tIsr:\tElr: 3\tLastKnownElr: 3"
  - "\tTopic: offline\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  err: []
  effect: []
topics --describe --topic moving:
  exit: 0
  out:
  - "Topic: moving\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=1"
  - "\tTopic: moving\tPartition: 0\tLeader: 1\tReplicas: 1,3,2\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 2\tElr:\tLastKnownElr:"
  - "\tTopic: moving\tPartition: 1\tLeader: 1\tReplicas: 1,3,2\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 2\tElr:\tLastKnownElr:"
  err: []
  effect: []
topics --describe --exclude-internal:
  exit: 0
  out:
  - "Topic: offline\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: offline\tPartition: 0\tLeader: none\tReplicas: 3\tIsr:\tElr: 3\tLastKnownElr: 3"
  - "\tTopic: offline\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "Topic: movable\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: movable\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: movable\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "Topic: swapped\tTopicId: <id>\tPartitionCount: 3\tReplicationFactor: 2\tConfigs: min.insync.replicas=1"
  - "\tTopic: swapped\tPartition: 0\tLeader: 1\tReplicas: 2,1\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "\tTopic: swapped\tPartition: 1\tLeader: 1\tReplicas: 2,1\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "\tTopic: swapped\tPartition: 2\tLeader: 1\tReplicas: 2,1\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "Topic: payments\tTopicId: <id>\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: payments\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: payments\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: payments\tPartition: 2\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "Topic: stranded\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: stranded\tPartition: 0\tLeader: none\tReplicas: 3,1\tIsr:\tAdding Replicas: 1\tRemoving Replicas:\tElr: 3\tLastKnownElr: 3"
  - "Topic: orders\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2,retention.ms=86400000"
  - "\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "\tTopic: orders\tPartition: 1\tLeader: 2\tReplicas: 2,1\tIsr: 2,1\tElr:\tLastKnownElr:"
  - "Topic: rolled\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1,index.interval.bytes=1,segment.ms=2500"
  - "\tTopic: rolled\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "Topic: degraded\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2"
  - "\tTopic: degraded\tPartition: 0\tLeader: 1\tReplicas: 1,3\tIsr: 1\tElr: 3\tLastKnownElr:"
  - "\tTopic: degraded\tPartition: 1\tLeader: 2\tReplicas: 2,3\tIsr: 2\tElr: 3\tLastKnownElr:"
  - "Topic: inbox\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: inbox\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "Topic: moving\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=1"
  - "\tTopic: moving\tPartition: 0\tLeader: 1\tReplicas: 1,3,2\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 2\tElr:\tLastKnownElr:"
  - "\tTopic: moving\tPartition: 1\tLeader: 1\tReplicas: 1,3,2\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 2\tElr:\tLastKnownElr:"
  - "Topic: events\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "\tTopic: events\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  err: []
  effect: []
topics --describe --under-replicated-partitions:
  exit: 0
  out:
  - "\tTopic: stranded\tPartition: 0\tLeader: none\tReplicas: 3,1\tIsr:\tAdding Replicas: 1\tRemoving Replicas:\tElr: 3\tLastKnownElr: 3"
  - "\tTopic: degraded\tPartition: 0\tLeader: 1\tReplicas: 1,3\tIsr: 1\tElr: 3\tLastKnownElr:"
  - "\tTopic: degraded\tPartition: 1\tLeader: 2\tReplicas: 2,3\tIsr: 2\tElr: 3\tLastKnownElr:"
  - "\tTopic: offline\tPartition: 0\tLeader: none\tReplicas: 3\tIsr:\tElr: 3\tLastKnownElr: 3"
  err: []
  effect: []
topics --describe --unavailable-partitions:
  exit: 0
  out:
  - "\tTopic: stranded\tPartition: 0\tLeader: none\tReplicas: 3,1\tIsr:\tAdding Replicas: 1\tRemoving Replicas:\tElr: 3\tLastKnownElr: 3"
  - "\tTopic: offline\tPartition: 0\tLeader: none\tReplicas: 3\tIsr:\tElr: 3\tLastKnownElr: 3"
  err: []
  effect: []
topics --describe --under-min-isr-partitions:
  exit: 0
  out:
  - "\tTopic: stranded\tPartition: 0\tLeader: none\tReplicas: 3,1\tIsr:\tAdding Replicas: 1\tRemoving Replicas:\tElr: 3\tLastKnownElr: 3"
  - "\tTopic: degraded\tPartition: 0\tLeader: 1\tReplicas: 1,3\tIsr: 1\tElr: 3\tLastKnownElr:"
  - "\tTopic: degraded\tPartition: 1\tLeader: 2\tReplicas: 2,3\tIsr: 2\tElr: 3\tLastKnownElr:"
  - "\tTopic: offline\tPartition: 0\tLeader: none\tReplicas: 3\tIsr:\tElr: 3\tLastKnownElr: 3"
  err: []
  effect: []
topics --describe --at-min-isr-partitions:
  exit: 0
  out:
  - "\tTopic: payments\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: payments\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: payments\tPartition: 2\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: rolled\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: offline\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: __share_group_state\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: movable\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: movable\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: __transaction_state\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr:\tLastKnownElr:"
  - "\tTopic: orders\tPartition: 1\tLeader: 2\tReplicas: 2,1\tIsr: 2,1\tElr:\tLastKnownElr:"
  - "\tTopic: inbox\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: __consumer_offsets\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  - "\tTopic: events\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr:\tLastKnownElr:"
  err: []
  effect: []
topics --describe --topics-with-overrides --exclude-internal:
  exit: 0
  out:
  - "Topic: offline\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "Topic: movable\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "Topic: swapped\tTopicId: <id>\tPartitionCount: 3\tReplicationFactor: 2\tConfigs: min.insync.replicas=1"
  - "Topic: payments\tTopicId: <id>\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "Topic: stranded\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "Topic: orders\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2,retention.ms=86400000"
  - "Topic: rolled\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1,index.interval.bytes=1,segment.ms=2500"
  - "Topic: degraded\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=2"
  - "Topic: inbox\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  - "Topic: moving\tTopicId: <id>\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: min.insync.replicas=1"
  - "Topic: events\tTopicId: <id>\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: min.insync.replicas=1"
  err: []
  effect: []
topics --describe --topic missing:
  exit: 1
  out:
  - 'Error while executing topic command : Topic ''missing'' does not exist as expected'
  err: []
  effect: []
topics --describe --topic missing --if-exists:
  exit: 0
  out: []
  err: []
  effect: []
topics --list --topic missing:
  exit: 0
  out: []
  err: []
  effect: []
topics --create --topic placed:
  exit: 0
  out:
  - Created topic placed.
  err: []
  effect:
  - + placed-0 has 1 replicas
topics --create --topic placed2 --partitions 3 --replication-factor 2:
  exit: 0
  out:
  - Created topic placed2.
  err: []
  effect:
  - + placed2-0 has 2 replicas
  - + placed2-1 has 2 replicas
  - + placed2-2 has 2 replicas
topics --create --topic my.topic --replica-assignment 2:1,1:2 --config retention.ms=5:
  exit: 0
  out:
  - 'WARNING: Due to limitations in metric names, topics with a period (''.'') or underscore (''_'') could collide. To avoid issues it is best to use either, but not both.'
  - Created topic my.topic.
  err: []
  effect:
  - + my.topic has retention.ms=5
  - + my.topic-0 is on [2, 1], led by 2
  - + my.topic-1 is on [1, 2], led by 1
topics --create --topic orders:
  exit: 1
  out:
  - 'Error while executing topic command : Topic ''orders'' already exists.'
  err: []
  effect: []
topics --create --topic orders --if-not-exists:
  exit: 0
  out: []
  err: []
  effect: []
topics --create --topic wide --replication-factor 4:
  exit: 1
  out:
  - 'Error while executing topic command : The target replication factor of 4 cannot be reached because only 3 broker(s) are registered.'
  err: []
  effect: []
topics --create --topic odd --config no.such=1:
  exit: 1
  out:
  - 'Error while executing topic command : Unknown topic config name: no.such'
  err: []
  effect: []
topics --create --topic a/b:
  exit: 1
  out:
  - 'Error while executing topic command : Topic name is invalid: ''a/b'' contains one or more characters other than ASCII alphanumerics, ''.'', ''_'' and ''-'''
  err: []
  effect: []
topics --create --topic both --replica-assignment 1 --partitions 2:
  exit: 1
  out: []
  err:
  - Option "[replica-assignment]" can't be used with option "[partitions]"
  effect: []
topics --create --topic both --replica-assignment 1 --replication-factor 2:
  exit: 1
  out: []
  err:
  - Option "[replica-assignment]" can't be used with option "[replication-factor]"
  effect: []
topics --alter --topic placed --partitions 2:
  exit: 0
  out: []
  err: []
  effect:
  - + placed-1 has 1 replicas
topics --alter --topic my.topic --partitions 3 --replica-assignment 2:1,1:2,2:1:
  exit: 0
  out: []
  err: []
  effect:
  - + my.topic-2 is on [2, 1], led by 2
topics --alter --topic orders --partitions 1:
  exit: 1
  out:
  - 'Error while executing topic command : The topic orders currently has 2 partition(s); 1 would not be an increase.'
  err: []
  effect: []
topics --alter --topic missing --partitions 3:
  exit: 1
  out:
  - 'Error while executing topic command : Topic ''missing'' does not exist as expected'
  err: []
  effect: []
topics --alter --topic missing --partitions 3 --if-exists:
  exit: 0
  out: []
  err: []
  effect: []
topics --alter --topic missing --if-exists:
  exit: 1
  out: []
  err:
  - Missing required argument "[partitions]"
  effect: []
topics --delete --topic placed --unavailable-partitions:
  exit: 1
  out: []
  err:
  - Option "[unavailable-partitions]" can't be used with option "[delete]"
  effect: []
topics --list --under-replicated-partitions:
  exit: 1
  out: []
  err:
  - Option "[under-replicated-partitions]" can't be used with option "[list]"
  effect: []
topics --describe --topics-with-overrides --unavailable-partitions:
  exit: 1
  out: []
  err:
  - Option "[unavailable-partitions]" can't be used with option "[topics-with-overrides]"
  effect: []
topics --delete --topic placed.*,my.topic:
  exit: 0
  out: []
  err: []
  effect:
  - '- my.topic has retention.ms=5'
  - '- my.topic-0 is on [2, 1], led by 2'
  - '- my.topic-1 is on [1, 2], led by 1'
  - '- my.topic-2 is on [2, 1], led by 2'
  - '- placed-0 has 1 replicas'
  - '- placed-1 has 1 replicas'
  - '- placed2-0 has 2 replicas'
  - '- placed2-1 has 2 replicas'
  - '- placed2-2 has 2 replicas'
topics --delete --topic missing:
  exit: 1
  out:
  - 'Error while executing topic command : Topic ''missing'' does not exist as expected'
  err: []
  effect: []
topics --delete --topic missing --if-exists:
  exit: 0
  out: []
  err: []
  effect: []
topics --list --describe:
  exit: 1
  out: []
  err:
  - 'Command must include exactly one action: --list, --describe, --create, --alter or --delete'
  effect: []
configs --describe --topic orders:
  exit: 0
  out:
  - 'Dynamic configs for topic orders are:'
  - ' min.insync.replicas=2 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:min.insync.replicas=2, DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1, DEFAULT_CONFIG:min.insync.replicas=1}'
  - ' retention.ms=86400000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=86400000}'
  err: []
  effect: []
configs --describe --topic orders --all:
  exit: 0
  out:
  - 'All configs for topic orders are:'
  - ' cleanup.policy=delete sensitive=false synonyms={DEFAULT_CONFIG:log.cleanup.policy=delete}'
  - ' compression.gzip.level=-1 sensitive=false synonyms={DEFAULT_CONFIG:compression.gzip.level=-1}'
  - ' compression.lz4.level=9 sensitive=false synonyms={DEFAULT_CONFIG:compression.lz4.level=9}'
  - ' compression.type=producer sensitive=false synonyms={DEFAULT_CONFIG:compression.type=producer}'
  - ' compression.zstd.level=3 sensitive=false synonyms={DEFAULT_CONFIG:compression.zstd.level=3}'
  - ' delete.retention.ms=86400000 sensitive=false synonyms={DEFAULT_CONFIG:log.cleaner.delete.retention.ms=86400000}'
  - ' file.delete.delay.ms=60000 sensitive=false synonyms={DEFAULT_CONFIG:log.segment.delete.delay.ms=60000}'
  - ' flush.messages=9223372036854775807 sensitive=false synonyms={DEFAULT_CONFIG:log.flush.interval.messages=9223372036854775807}'
  - ' flush.ms=9223372036854775807 sensitive=false synonyms={}'
  - ' follower.replication.throttled.replicas= sensitive=false synonyms={}'
  - ' index.interval.bytes=4096 sensitive=false synonyms={DEFAULT_CONFIG:log.index.interval.bytes=4096}'
  - ' leader.replication.throttled.replicas= sensitive=false synonyms={}'
  - ' local.retention.bytes=-2 sensitive=false synonyms={DEFAULT_CONFIG:log.local.retention.bytes=-2}'
  - ' local.retention.ms=-2 sensitive=false synonyms={DEFAULT_CONFIG:log.local.retention.ms=-2}'
  - ' max.compaction.lag.ms=9223372036854775807 sensitive=false synonyms={DEFAULT_CONFIG:log.cleaner.max.compaction.lag.ms=9223372036854775807}'
  - ' max.message.bytes=1048588 sensitive=false synonyms={DEFAULT_CONFIG:message.max.bytes=1048588}'
  - ' message.timestamp.after.max.ms=3600000 sensitive=false synonyms={DEFAULT_CONFIG:log.message.timestamp.after.max.ms=3600000}'
  - ' message.timestamp.before.max.ms=9223372036854775807 sensitive=false synonyms={DEFAULT_CONFIG:log.message.timestamp.before.max.ms=9223372036854775807}'
  - ' message.timestamp.type=CreateTime sensitive=false synonyms={DEFAULT_CONFIG:log.message.timestamp.type=CreateTime}'
  - ' min.cleanable.dirty.ratio=0.5 sensitive=false synonyms={DEFAULT_CONFIG:log.cleaner.min.cleanable.ratio=0.5}'
  - ' min.compaction.lag.ms=0 sensitive=false synonyms={DEFAULT_CONFIG:log.cleaner.min.compaction.lag.ms=0}'
  - ' min.insync.replicas=2 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:min.insync.replicas=2, DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1, DEFAULT_CONFIG:min.insync.replicas=1}'
  - ' preallocate=false sensitive=false synonyms={DEFAULT_CONFIG:log.preallocate=false}'
  - ' remote.log.copy.disable=false sensitive=false synonyms={}'
  - ' remote.log.delete.on.disable=false sensitive=false synonyms={}'
  - ' remote.storage.enable=false sensitive=false synonyms={}'
  - ' retention.bytes=-1 sensitive=false synonyms={DEFAULT_CONFIG:log.retention.bytes=-1}'
  - ' retention.ms=86400000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=86400000}'
  - ' segment.bytes=1073741824 sensitive=false synonyms={DEFAULT_CONFIG:log.segment.bytes=1073741824}'
  - ' segment.index.bytes=10485760 sensitive=false synonyms={DEFAULT_CONFIG:log.index.size.max.bytes=10485760}'
  - ' segment.jitter.ms=0 sensitive=false synonyms={}'
  - ' segment.ms=604800000 sensitive=false synonyms={}'
  - ' unclean.leader.election.enable=false sensitive=false synonyms={DEFAULT_CONFIG:unclean.leader.election.enable=false}'
  err: []
  effect: []
configs --describe --entity-type topics:
  exit: 0
  out:
  - 'Dynamic configs for topic payments are:'
  - 'Dynamic configs for topic stranded are:'
  - 'Dynamic configs for topic rolled are:'
  - ' index.interval.bytes=1 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:index.interval.bytes=1, DEFAULT_CONFIG:log.index.interval.bytes=4096}'
  - ' segment.ms=2500 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:segment.ms=2500}'
  - 'Dynamic configs for topic degraded are:'
  - ' min.insync.replicas=2 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:min.insync.replicas=2, DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1, DEFAULT_CONFIG:min.insync.replicas=1}'
  - 'Dynamic configs for topic offline are:'
  - 'Dynamic configs for topic __share_group_state are:'
  - 'Dynamic configs for topic movable are:'
  - 'Dynamic configs for topic swapped are:'
  - 'Dynamic configs for topic __transaction_state are:'
  - 'Dynamic configs for topic orders are:'
  - ' min.insync.replicas=2 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:min.insync.replicas=2, DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1, DEFAULT_CONFIG:min.insync.replicas=1}'
  - ' retention.ms=86400000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=86400000}'
  - 'Dynamic configs for topic inbox are:'
  - 'Dynamic configs for topic moving are:'
  - 'Dynamic configs for topic __consumer_offsets are:'
  - 'Dynamic configs for topic events are:'
  err: []
  effect: []
configs --describe --broker 1:
  exit: 0
  out:
  - 'Dynamic configs for broker 1 are:'
  - ' log.cleaner.backoff.ms=20000 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:log.cleaner.backoff.ms=20000, DEFAULT_CONFIG:log.cleaner.backoff.ms=15000}'
  err: []
  effect: []
configs --describe --broker-defaults:
  exit: 0
  out:
  - 'Default configs for brokers in the cluster are:'
  - ' min.insync.replicas=1 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1}'
  - ' transaction.partition.verification.enable=false sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:transaction.partition.verification.enable=false}'
  err: []
  effect: []
configs --describe --entity-type brokers:
  exit: 0
  out:
  - 'Dynamic configs for broker 1 are:'
  - ' log.cleaner.backoff.ms=20000 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:log.cleaner.backoff.ms=20000, DEFAULT_CONFIG:log.cleaner.backoff.ms=15000}'
  - 'Dynamic configs for broker 2 are:'
  - 'Default configs for brokers in the cluster are:'
  - ' min.insync.replicas=1 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1}'
  - ' transaction.partition.verification.enable=false sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:transaction.partition.verification.enable=false}'
  err: []
  effect: []
configs --describe --group workers:
  exit: 0
  out:
  - 'Dynamic configs for group workers are:'
  - ' share.auto.offset.reset=earliest sensitive=false synonyms={DYNAMIC_GROUP_CONFIG:share.auto.offset.reset=earliest}'
  err: []
  effect: []
configs --describe --entity-type groups:
  exit: 0
  out:
  - 'Dynamic configs for group disposable are:'
  - 'Dynamic configs for group lagging are:'
  - 'Dynamic configs for group workers are:'
  - ' share.auto.offset.reset=earliest sensitive=false synonyms={DYNAMIC_GROUP_CONFIG:share.auto.offset.reset=earliest}'
  - 'Dynamic configs for group modern are:'
  - 'Dynamic configs for group spare are:'
  - ' share.auto.offset.reset=earliest sensitive=false synonyms={DYNAMIC_GROUP_CONFIG:share.auto.offset.reset=earliest}'
  - 'Dynamic configs for group idle are:'
  - ' share.auto.offset.reset=earliest sensitive=false synonyms={DYNAMIC_GROUP_CONFIG:share.auto.offset.reset=earliest}'
  - 'Dynamic configs for group blind are:'
  - 'Dynamic configs for group active are:'
  err: []
  effect: []
configs --describe --entity-type users:
  exit: 0
  out:
  - Quota configs for the default user-principal are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  - Quota configs for user-principal 'alice' are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  - SCRAM credential configs for user-principal 'alice' are SCRAM-SHA-256=iterations=4096
  err: []
  effect: []
configs --describe --user alice:
  exit: 0
  out:
  - Quota configs for user-principal 'alice' are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  - SCRAM credential configs for user-principal 'alice' are SCRAM-SHA-256=iterations=4096
  err: []
  effect: []
configs --describe --user-defaults:
  exit: 0
  out:
  - Quota configs for the default user-principal are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  err: []
  effect: []
configs --describe --entity-type clients:
  exit: 0
  out:
  - Quota configs for client-id 'shop2' are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  err: []
  effect: []
configs --describe --user bob --client app:
  exit: 0
  out:
  - Quota configs for user-principal 'bob', client-id 'app' are consumer_byte_rate=5000000.0, producer_byte_rate=2.0E9
  err: []
  effect: []
configs --bootstrap-controller <controller> --describe --broker-defaults:
  exit: 0
  out:
  - 'Default configs for brokers in the cluster are:'
  - ' min.insync.replicas=1 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1}'
  - ' transaction.partition.verification.enable=false sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:transaction.partition.verification.enable=false}'
  err: []
  effect: []
configs --bootstrap-controller <controller> --describe --topic orders:
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-controller <controller> --describe --topic orders'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.UnsupportedEndpointTypeException: This Admin API is not yet supported when communicating directly with the controller quorum.'
  - 'Caused by: org.apache.kafka.common.errors.UnsupportedEndpointTypeException: This Admin API is not yet supported when communicating directly with the controller quorum.'
  effect: []
configs --describe --topic missing:
  exit: 0
  out:
  - The topic 'missing' doesn't exist and doesn't have dynamic config.
  err: []
  effect: []
configs --describe --broker 9:
  exit: 0
  out:
  - The broker '9' doesn't exist and doesn't have dynamic config.
  err: []
  effect: []
configs --alter --topic inbox --add-config retention.ms=99999999,cleanup.policy=[delete]:
  exit: 0
  out:
  - Completed updating config for topic inbox.
  err: []
  effect:
  - + inbox has cleanup.policy=delete
  - + inbox has retention.ms=99999999
configs --alter --topic movable --add-config-file <topic.properties>:
  exit: 0
  out:
  - Completed updating config for topic movable.
  err: []
  effect:
  - + movable has cleanup.policy=compact,delete
  - + movable has segment.ms=7200000
configs --alter --topic movable --delete-config segment.ms,cleanup.policy:
  exit: 0
  out:
  - Completed updating config for topic movable.
  err: []
  effect:
  - '- movable has cleanup.policy=compact,delete'
  - '- movable has segment.ms=7200000'
configs --alter --topic inbox --delete-config segment.ms:
  exit: 1
  out: []
  err:
  - 'Invalid config(s): segment.ms'
  effect: []
configs --alter --topic inbox --add-config retention.ms=soon:
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-server <b1> --alter --topic inbox --add-config retention.ms=soon'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.InvalidConfigurationException: retention.ms must be a whole number of type LONG, not ''soon'''
  - 'Caused by: org.apache.kafka.common.errors.InvalidConfigurationException: retention.ms must be a whole number of type LONG, not ''soon'''
  effect: []
configs --alter --topic inbox --add-config no.such=1:
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-server <b1> --alter --topic inbox --add-config no.such=1'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.InvalidConfigurationException: Unknown topic config name: no.such'
  - 'Caused by: org.apache.kafka.common.errors.InvalidConfigurationException: Unknown topic config name: no.such'
  effect: []
configs --alter --topic missing --add-config retention.ms=1:
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-server <b1> --alter --topic missing --add-config retention.ms=1'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.UnknownTopicOrPartitionException:'
  - 'Caused by: org.apache.kafka.common.errors.UnknownTopicOrPartitionException:'
  effect: []
configs --alter --broker 2 --add-config log.cleaner.backoff.ms=30000:
  exit: 0
  out:
  - Completed updating config for broker 2.
  err: []
  effect:
  - + 2 has log.cleaner.backoff.ms=30000
configs --alter --entity-type brokers --entity-default --add-config log.cleaner.backoff.ms=9:
  exit: 0
  out:
  - Completed updating default config for brokers in the cluster.
  err: []
  effect:
  - + default has log.cleaner.backoff.ms=9
configs --bootstrap-controller <controller> --alter --broker-defaults --delete-config log.cleaner.backoff.ms:
  exit: 0
  out:
  - Completed updating default config for brokers in the cluster.
  err: []
  effect:
  - '- default has log.cleaner.backoff.ms=9'
configs --alter --broker 1 --add-config log.dirs=/d3:
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-server <b1> --alter --broker 1 --add-config log.dirs=/d3'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.InvalidRequestException: log.dirs cannot be updated dynamically'
  - 'Caused by: org.apache.kafka.common.errors.InvalidRequestException: log.dirs cannot be updated dynamically'
  effect: []
configs --alter --group modern --add-config consumer.heartbeat.interval.ms=6000:
  exit: 0
  out:
  - Completed updating config for group modern.
  err: []
  effect:
  - + modern has consumer.heartbeat.interval.ms=6000
configs --alter --user carol --add-config producer_byte_rate=1024:
  exit: 0
  out:
  - Completed updating config for user carol.
  err: []
  effect:
  - + user carol has producer_byte_rate=1024.0
configs --alter --client-defaults --add-config consumer_byte_rate=123456789:
  exit: 0
  out:
  - Completed updating default config for clients in the cluster.
  err: []
  effect:
  - + client-id None has consumer_byte_rate=123456789.0
configs --describe --client-defaults:
  exit: 0
  out:
  - Quota configs for the default client-id are consumer_byte_rate=1.23456789E8
  err: []
  effect: []
configs --alter --user bob --client app --delete-config producer_byte_rate:
  exit: 0
  out:
  - Completed updating config for client app.
  err: []
  effect:
  - '- client-id app, user bob has producer_byte_rate=2000000000.0'
configs --alter --user carol --delete-config consumer_byte_rate:
  exit: 1
  out: []
  err:
  - 'Invalid config(s): consumer_byte_rate'
  effect: []
configs --alter --user carol --add-config no.such=1:
  exit: 1
  out: []
  err:
  - 'Only quota and SCRAM credential configs can be added for ''users'' using --bootstrap-server. Unexpected config names: Set(no.such)'
  effect: []
configs --alter --user dave --add-config SCRAM-SHA-512=[iterations=4100,password=secret]:
  exit: 0
  out:
  - Completed updating config for user dave.
  err: []
  effect:
  - + dave has SCRAM 2, 4100
configs --alter --user dave --delete-config SCRAM-SHA-512:
  exit: 0
  out:
  - Completed updating config for user dave.
  err: []
  effect:
  - '- dave has SCRAM 2, 4100'
'configs --alter --user dave --delete-config SCRAM-SHA-512 #2':
  exit: 1
  out: []
  err:
  - Error while executing config command with args '--bootstrap-server <b1> --alter --user dave --delete-config SCRAM-SHA-512'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.ResourceNotFoundException: Attempt to delete a user credential that does not exist'
  - 'Caused by: org.apache.kafka.common.errors.ResourceNotFoundException: Attempt to delete a user credential that does not exist'
  effect: []
acls --list:
  exit: 0
  out:
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=ord, patternType=PREFIXED)`:'
  - "\t(principal=User:carol, host=*, operation=WRITE, permissionType=ALLOW)"
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  - "\t(principal=User:bob, host=*, operation=WRITE, permissionType=DENY)"
  - 'Current ACLs for resource `ResourcePattern(resourceType=GROUP, name=lagging, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  err: []
  effect: []
acls --list --topic orders:
  exit: 0
  out:
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  - "\t(principal=User:bob, host=*, operation=WRITE, permissionType=DENY)"
  err: []
  effect: []
acls --list --topic orders --resource-pattern-type match:
  exit: 0
  out:
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=ord, patternType=PREFIXED)`:'
  - "\t(principal=User:carol, host=*, operation=WRITE, permissionType=ALLOW)"
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  - "\t(principal=User:bob, host=*, operation=WRITE, permissionType=DENY)"
  err: []
  effect: []
acls --list --principal User:alice:
  exit: 0
  out:
  - ACLs for principal `User:alice`
  - 'Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  - 'Current ACLs for resource `ResourcePattern(resourceType=GROUP, name=lagging, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  err: []
  effect: []
acls --bootstrap-controller <controller> --list --group lagging:
  exit: 0
  out:
  - 'Current ACLs for resource `ResourcePattern(resourceType=GROUP, name=lagging, patternType=LITERAL)`:'
  - "\t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)"
  err: []
  effect: []
acls --add --topic events --allow-principal User:dave:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=events, patternType=LITERAL)`:'
  - "\t(principal=User:dave, host=*, operation=ALL, permissionType=ALLOW)"
  err: []
  effect:
  - '+ events (type 2, pattern 3): User:dave at *, operation 2, type 3'
acls --add --cluster --deny-principal User:eve --deny-host 127.0.0.9 --operation Alter:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, patternType=LITERAL)`:'
  - "\t(principal=User:eve, host=127.0.0.9, operation=ALTER, permissionType=DENY)"
  err: []
  effect:
  - '+ kafka-cluster (type 4, pattern 3): User:eve at 127.0.0.9, operation 7, type 2'
acls --add --producer --idempotent --topic in --transactional-id t --allow-principal User:p:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=in, patternType=LITERAL)`:'
  - "\t(principal=User:p, host=*, operation=WRITE, permissionType=ALLOW)"
  - "\t(principal=User:p, host=*, operation=CREATE, permissionType=ALLOW)"
  - "\t(principal=User:p, host=*, operation=DESCRIBE, permissionType=ALLOW)"
  - 'Adding ACLs for resource `ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, patternType=LITERAL)`:'
  - "\t(principal=User:p, host=*, operation=IDEMPOTENT_WRITE, permissionType=ALLOW)"
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TRANSACTIONAL_ID, name=t, patternType=LITERAL)`:'
  - "\t(principal=User:p, host=*, operation=WRITE, permissionType=ALLOW)"
  - "\t(principal=User:p, host=*, operation=DESCRIBE, permissionType=ALLOW)"
  err: []
  effect:
  - '+ in (type 2, pattern 3): User:p at *, operation 4, type 3'
  - '+ in (type 2, pattern 3): User:p at *, operation 5, type 3'
  - '+ in (type 2, pattern 3): User:p at *, operation 8, type 3'
  - '+ kafka-cluster (type 4, pattern 3): User:p at *, operation 12, type 3'
  - '+ t (type 5, pattern 3): User:p at *, operation 4, type 3'
  - '+ t (type 5, pattern 3): User:p at *, operation 8, type 3'
acls --add --producer --cluster --topic in2 --allow-principal User:p2:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=in2, patternType=LITERAL)`:'
  - "\t(principal=User:p2, host=*, operation=DESCRIBE, permissionType=ALLOW)"
  - "\t(principal=User:p2, host=*, operation=WRITE, permissionType=ALLOW)"
  - "\t(principal=User:p2, host=*, operation=CREATE, permissionType=ALLOW)"
  err: []
  effect:
  - '+ in2 (type 2, pattern 3): User:p2 at *, operation 4, type 3'
  - '+ in2 (type 2, pattern 3): User:p2 at *, operation 5, type 3'
  - '+ in2 (type 2, pattern 3): User:p2 at *, operation 8, type 3'
acls --add --consumer --topic in --group g --resource-pattern-type prefixed --allow-principal User:c:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=in, patternType=PREFIXED)`:'
  - "\t(principal=User:c, host=*, operation=READ, permissionType=ALLOW)"
  - "\t(principal=User:c, host=*, operation=DESCRIBE, permissionType=ALLOW)"
  - 'Adding ACLs for resource `ResourcePattern(resourceType=GROUP, name=g, patternType=PREFIXED)`:'
  - "\t(principal=User:c, host=*, operation=READ, permissionType=ALLOW)"
  err: []
  effect:
  - '+ g (type 3, pattern 4): User:c at *, operation 3, type 3'
  - '+ in (type 2, pattern 4): User:c at *, operation 3, type 3'
  - '+ in (type 2, pattern 4): User:c at *, operation 8, type 3'
acls --bootstrap-controller <controller> --add --group g2 --operation Read --allow-principal User:dave:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=GROUP, name=g2, patternType=LITERAL)`:'
  - "\t(principal=User:dave, host=*, operation=READ, permissionType=ALLOW)"
  err: []
  effect:
  - '+ g2 (type 3, pattern 3): User:dave at *, operation 3, type 3'
'acls --add --topic events --allow-principal User:dave #2':
  exit: 0
  out:
  - Acl (pattern=ResourcePattern(resourceType=TOPIC, name=events, patternType=LITERAL), entry=(principal=User:dave, host=*, operation=ALL, permissionType=ALLOW)) already exists.
  err: []
  effect: []
acls --add --group g --operation Write --allow-principal User:dave:
  exit: 1
  out: []
  err:
  - ResourceType GROUP only supports operations [READ, DESCRIBE_CONFIGS, ALL, DELETE, DESCRIBE, ALTER_CONFIGS]
  effect: []
acls --add --topic events --allow-principal dave:
  exit: 1
  out:
  - 'Error while executing ACL command: expected a string in format principalType:principalName but got dave'
  - 'java.lang.IllegalArgumentException: expected a string in format principalType:principalName but got dave'
  err: []
  effect: []
acls --add --topic events:
  exit: 1
  out: []
  err:
  - 'You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.'
  effect: []
acls --add --producer --group g --allow-principal User:x:
  exit: 1
  out: []
  err:
  - With --producer you must specify a --topic
  effect: []
acls --add --producer --topic in --operation Read --allow-principal User:x:
  exit: 1
  out: []
  err:
  - Option "[producer]" can't be used with option "[operation]"
  effect: []
acls --add --idempotent --topic in --allow-principal User:x:
  exit: 1
  out: []
  err:
  - The --idempotent option is only available if --producer is set
  effect: []
acls --remove --force --topic orders --principal User:bob:
  exit: 1
  out: []
  err:
  - The --principal option is only available if --list is set
  effect: []
acls --list --allow-principal User:bob:
  exit: 1
  out: []
  err:
  - Option "[list]" can't be used with option "[allow-principal]"
  effect: []
acls --add --producer --idempotent --topic in3 --resource-pattern-type prefixed --allow-principal User:p3:
  exit: 0
  out:
  - 'Adding ACLs for resource `ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, patternType=LITERAL)`:'
  - "\t(principal=User:p3, host=*, operation=IDEMPOTENT_WRITE, permissionType=ALLOW)"
  - 'Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=in3, patternType=PREFIXED)`:'
  - "\t(principal=User:p3, host=*, operation=DESCRIBE, permissionType=ALLOW)"
  - "\t(principal=User:p3, host=*, operation=CREATE, permissionType=ALLOW)"
  - "\t(principal=User:p3, host=*, operation=WRITE, permissionType=ALLOW)"
  err: []
  effect:
  - '+ in3 (type 2, pattern 4): User:p3 at *, operation 4, type 3'
  - '+ in3 (type 2, pattern 4): User:p3 at *, operation 5, type 3'
  - '+ in3 (type 2, pattern 4): User:p3 at *, operation 8, type 3'
  - '+ kafka-cluster (type 4, pattern 3): User:p3 at *, operation 12, type 3'
acls --remove --force --producer --idempotent --topic in3 --resource-pattern-type prefixed --allow-principal User:p3:
  exit: 0
  out: []
  err: []
  effect:
  - '- in3 (type 2, pattern 4): User:p3 at *, operation 4, type 3'
  - '- in3 (type 2, pattern 4): User:p3 at *, operation 5, type 3'
  - '- in3 (type 2, pattern 4): User:p3 at *, operation 8, type 3'
  - '- kafka-cluster (type 4, pattern 3): User:p3 at *, operation 12, type 3'
acls --remove --force --topic orders --deny-principal User:bob --operation Write:
  exit: 0
  out: []
  err: []
  effect:
  - '- orders (type 2, pattern 3): User:bob at *, operation 4, type 2'
acls --remove --force --producer --topic in --allow-principal User:p:
  exit: 0
  out: []
  err: []
  effect:
  - '- in (type 2, pattern 3): User:p at *, operation 4, type 3'
  - '- in (type 2, pattern 3): User:p at *, operation 5, type 3'
  - '- in (type 2, pattern 3): User:p at *, operation 8, type 3'
acls --remove --force --topic orders --resource-pattern-type match:
  exit: 0
  out: []
  err: []
  effect:
  - '- ord (type 2, pattern 4): User:carol at *, operation 4, type 3'
  - '- orders (type 2, pattern 3): User:alice at *, operation 3, type 3'
acls --bootstrap-controller <controller> --remove --force --group g2:
  exit: 0
  out: []
  err: []
  effect:
  - '- g2 (type 3, pattern 3): User:dave at *, operation 3, type 3'
acls --remove --force --topic missing:
  exit: 0
  out: []
  err: []
  effect: []
consumer-groups --list:
  exit: 0
  out:
  - blind
  - modern
  - active
  - disposable
  - lagging
  err: []
  effect: []
consumer-groups --list --state:
  exit: 0
  out:
  - GROUP STATE
  - blind Empty
  - modern Stable
  - active Stable
  - disposable Empty
  - lagging Empty
  err: []
  effect: []
consumer-groups --list --state stable --type:
  exit: 0
  out:
  - GROUP TYPE STATE
  - modern Consumer Stable
  - active Classic Stable
  err: []
  effect: []
consumer-groups --list --type consumer:
  exit: 0
  out:
  - GROUP TYPE
  - modern Consumer
  err: []
  effect: []
consumer-groups --list --state stabel:
  exit: 1
  out: []
  err:
  - 'Invalid state list ''stabel''. Valid states are: Assigning, Empty, Stable, PreparingRebalance, CompletingRebalance, Reconciling, Dead'
  effect: []
consumer-groups --list --type share:
  exit: 1
  out: []
  err:
  - 'Invalid types list ''share''. Valid types are: Consumer, Classic'
  effect: []
consumer-groups --describe --group lagging:
  exit: 0
  out:
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - lagging events 0 1 3 2 - - -
  - lagging orders 0 4 10 6 - - -
  - lagging orders 1 5 5 0 - - -
  err:
  - Consumer group 'lagging' has no active members.
  effect: []
consumer-groups --describe --group active --offsets --verbose:
  exit: 0
  out:
  - GROUP TOPIC PARTITION LEADER-EPOCH CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - active orders 0 0 7 10 3 <member> /127.0.0.1 shop
  - active events 0 0 2 3 1 - - -
  err: []
  effect: []
consumer-groups --describe --group modern:
  exit: 0
  out:
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - modern events 0 - 3 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  - modern orders 0 - 10 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  - modern orders 1 - 5 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  err: []
  effect: []
consumer-groups --describe --group blind:
  exit: 0
  out:
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - blind offline 0 0 - - - - -
  - blind offline 1 1 4 3 - - -
  err:
  - Consumer group 'blind' has no active members.
  effect: []
consumer-groups --describe --all-groups:
  exit: 0
  out:
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - active orders 0 7 10 3 <member> /127.0.0.1 shop
  - active events 0 2 3 1 - - -
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - blind offline 0 0 - - - - -
  - blind offline 1 1 4 3 - - -
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - disposable events 0 1 3 2 - - -
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - lagging events 0 1 3 2 - - -
  - lagging orders 0 4 10 6 - - -
  - lagging orders 1 5 5 0 - - -
  - GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
  - modern events 0 - 3 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  - modern orders 0 - 10 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  - modern orders 1 - 5 - AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop
  err:
  - Consumer group 'blind' has no active members.
  - Consumer group 'disposable' has no active members.
  - Consumer group 'lagging' has no active members.
  effect: []
consumer-groups --describe --group active --members:
  exit: 0
  out:
  - 'GROUP CONSUMER-ID GROUP-INSTANCE-ID HOST CLIENT-ID #PARTITIONS'
  - active <member> static-1 /127.0.0.1 shop 1
  err: []
  effect: []
consumer-groups --describe --group active --group modern --members --verbose:
  exit: 0
  out:
  - 'GROUP CONSUMER-ID GROUP-INSTANCE-ID HOST CLIENT-ID #PARTITIONS CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT'
  - active <member> static-1 /127.0.0.1 shop 1 - orders:0 - -
  - 'GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT'
  - modern AAAAAAAAAAAAAAAAAAAAAQ /127.0.0.1 shop 3 1 events:0;orders:0,1 1 events:0;orders:0,1
  err: []
  effect: []
consumer-groups --describe --group lagging --members:
  exit: 0
  out:
  - 'GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS'
  err:
  - Consumer group 'lagging' has no active members.
  effect: []
consumer-groups --describe --all-groups --state:
  exit: 0
  out:
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS'
  - active <b1> (1) range Stable 1
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS'
  - blind <b1> (1) - Empty 0
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS'
  - disposable <b1> (1) - Empty 0
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS'
  - lagging <b1> (1) - Empty 0
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS'
  - modern <b1> (1) uniform Stable 1
  err:
  - Consumer group 'blind' has no active members.
  - Consumer group 'disposable' has no active members.
  - Consumer group 'lagging' has no active members.
  effect: []
consumer-groups --describe --group modern --state --verbose:
  exit: 0
  out:
  - 'GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE GROUP-EPOCH TARGET-ASSIGNMENT-EPOCH #MEMBERS'
  - modern <b1> (1) uniform Stable 1 1 1
  err: []
  effect: []
consumer-groups --describe --group missing:
  exit: 0
  out:
  - 'Error: Executing consumer group command failed due to org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  err:
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  - 'Caused by: org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  effect: []
consumer-groups --describe --group workers:
  exit: 0
  out:
  - 'Error: Executing consumer group command failed due to org.apache.kafka.common.errors.GroupIdNotFoundException: Group workers is not a consumer group.'
  err:
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.GroupIdNotFoundException: Group workers is not a consumer group.'
  - 'Caused by: org.apache.kafka.common.errors.GroupIdNotFoundException: Group workers is not a consumer group.'
  effect: []
consumer-groups --reset-offsets --group lagging --topic orders --to-earliest:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 2
  - lagging orders 1 0
  err:
  - 'WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting this command and want to keep the current default behavior without prompting.'
  effect: []
consumer-groups --reset-offsets --group lagging --all-topics --to-latest --dry-run:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 10
  - lagging orders 1 5
  - lagging events 0 3
  err: []
  effect: []
consumer-groups --reset-offsets --group lagging --all-topics --to-current --dry-run --export:
  exit: 0
  out:
  - orders,0,4
  - orders,1,5
  - events,0,1
  err: []
  effect: []
consumer-groups --reset-offsets --group lagging --group disposable --topic events --to-earliest --dry-run --export:
  exit: 0
  out:
  - disposable,events,0,0
  - lagging,events,0,0
  err: []
  effect: []
consumer-groups --reset-offsets --group lagging --topic orders:0 --to-offset 8 --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 8
  err: []
  effect:
  - '- lagging is at 4 in orders-0'
  - + lagging is at 8 in orders-0
consumer-groups --reset-offsets --group lagging --topic orders --to-offset 0 --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 2
  - lagging orders 1 0
  err: []
  effect:
  - '- lagging is at 5 in orders-1'
  - '- lagging is at 8 in orders-0'
  - + lagging is at 0 in orders-1
  - + lagging is at 2 in orders-0
consumer-groups --reset-offsets --group lagging --all-topics --shift-by 3 --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 5
  - lagging orders 1 3
  - lagging events 0 3
  err: []
  effect:
  - '- lagging is at 0 in orders-1'
  - '- lagging is at 1 in events-0'
  - '- lagging is at 2 in orders-0'
  - + lagging is at 3 in events-0
  - + lagging is at 3 in orders-1
  - + lagging is at 5 in orders-0
consumer-groups --reset-offsets --group lagging --topic orders --to-datetime 2023-11-14T22:13:26.500Z --execute:
  exit: 0
  out:
  - 'Warn: Partition 1 from topic orders is empty. Falling back to latest known offset.'
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 7
  - lagging orders 1 5
  err: []
  effect:
  - '- lagging is at 3 in orders-1'
  - '- lagging is at 5 in orders-0'
  - + lagging is at 5 in orders-1
  - + lagging is at 7 in orders-0
consumer-groups --reset-offsets --group lagging --topic orders --by-duration PT1H --execute:
  exit: 0
  out:
  - 'Warn: Partition 0 from topic orders is empty. Falling back to latest known offset.'
  - 'Warn: Partition 1 from topic orders is empty. Falling back to latest known offset.'
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 10
  - lagging orders 1 5
  err: []
  effect:
  - '- lagging is at 7 in orders-0'
  - + lagging is at 10 in orders-0
consumer-groups --reset-offsets --group lagging --from-file <offsets.csv> --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging orders 0 6
  - lagging orders 1 5
  err: []
  effect:
  - '- lagging is at 10 in orders-0'
  - + lagging is at 6 in orders-0
consumer-groups --reset-offsets --group lagging --topic offline:1 --to-current --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - lagging offline 1 4
  err: []
  effect:
  - + lagging is at 4 in offline-1
consumer-groups --reset-offsets --group new --topic events --to-earliest --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - new events 0 0
  err: []
  effect:
  - + new exists
  - + new is at 0 in events-0
consumer-groups --reset-offsets --group lagging --topic inbox --shift-by 1 --execute:
  exit: 1
  out: []
  err:
  - Cannot shift offset for partition inbox-0 since there is no current committed offset
  effect: []
consumer-groups --reset-offsets --group lagging --topic missing --to-earliest --execute:
  exit: 0
  out:
  - 'Error: Executing consumer group command failed due to This server does not host this topic-partition.'
  err:
  - 'org.apache.kafka.common.errors.UnknownTopicOrPartitionException: This server does not host this topic-partition.'
  effect: []
consumer-groups --reset-offsets --group lagging --topic orders:7 --to-earliest --execute:
  exit: 0
  out:
  - 'Error: Executing consumer group command failed due to The partitions "orders-7" do not exist'
  err:
  - 'org.apache.kafka.common.errors.UnknownTopicOrPartitionException: The partitions "orders-7" do not exist'
  effect: []
consumer-groups --reset-offsets --group lagging --topic offline --to-earliest --execute:
  exit: 0
  out:
  - 'Error: Executing consumer group command failed due to The partitions "offline-0" have no leader'
  err:
  - 'org.apache.kafka.common.errors.LeaderNotAvailableException: The partitions "offline-0" have no leader'
  effect: []
consumer-groups --reset-offsets --group lagging --to-earliest --execute:
  exit: 1
  out: []
  err:
  - 'One of the reset scopes should be defined: --all-topics, --topic.'
  effect: []
consumer-groups --reset-offsets --group active --topic orders --to-earliest --execute:
  exit: 0
  out:
  - 'Error: Assignments can only be reset if the group ''active'' is inactive, but the current state is Stable.'
  - GROUP TOPIC PARTITION NEW-OFFSET
  err: []
  effect: []
consumer-groups --delete-offsets --group lagging --topic orders:1 --topic events:
  exit: 0
  out:
  - Request succeeded for deleting offsets from group lagging.
  - TOPIC PARTITION STATUS
  - events 0 Successful
  - orders 1 Successful
  err: []
  effect:
  - '- lagging is at 3 in events-0'
  - '- lagging is at 5 in orders-1'
consumer-groups --delete-offsets --group active --topic events:
  exit: 0
  out:
  - Request succeeded for deleting offsets from group active.
  - TOPIC PARTITION STATUS
  - events 0 Successful
  err: []
  effect:
  - '- active is at 2 in events-0'
consumer-groups --delete-offsets --group lagging --topic missing --topic orders:
  exit: 0
  out:
  - Request succeeded for deleting offsets from group lagging.
  - TOPIC PARTITION STATUS
  - 'missing - Error: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: This server does not host this topic-partition.'
  - orders 0 Successful
  - orders 1 Successful
  err: []
  effect:
  - '- lagging is at 6 in orders-0'
consumer-groups --delete-offsets --group active --topic orders:0:
  exit: 0
  out:
  - 'Error: Encountered some partition-level error, see the follow-up details.'
  - TOPIC PARTITION STATUS
  - 'orders 0 Error: org.apache.kafka.common.errors.GroupSubscribedToTopicException: Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.'
  err: []
  effect: []
consumer-groups --delete-offsets --group missing --topic orders:
  exit: 0
  out:
  - 'Error: The group id does not exist.'
  - TOPIC PARTITION STATUS
  - 'orders 0 Error: org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist.'
  - 'orders 1 Error: org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist.'
  err: []
  effect: []
consumer-groups --delete --group disposable:
  exit: 0
  out:
  - Deletion of requested consumer groups ('disposable') was successful.
  err: []
  effect:
  - '- disposable exists'
  - '- disposable is at 1 in events-0'
consumer-groups --delete --group new --group active:
  exit: 0
  out:
  - 'Error: Deletion of some consumer groups failed:'
  - '* Group ''active'' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: The group is not empty.'
  - 'These consumer groups were deleted successfully: ''new'''
  err: []
  effect:
  - '- new exists'
  - '- new is at 0 in events-0'
consumer-groups --delete --group active:
  exit: 0
  out:
  - 'Error: Deletion of some consumer groups failed:'
  - '* Group ''active'' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: The group is not empty.'
  err: []
  effect: []
consumer-groups --delete --group missing:
  exit: 0
  out:
  - 'Error: Deletion of some consumer groups failed:'
  - '* Group ''missing'' could not be deleted due to: org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist.'
  err: []
  effect: []
share-groups --list:
  exit: 0
  out:
  - idle
  - workers
  - spare
  err: []
  effect: []
share-groups --list --state:
  exit: 0
  out:
  - GROUP STATE
  - idle Empty
  - workers Stable
  - spare Empty
  err: []
  effect: []
share-groups --list --state stable:
  exit: 0
  out:
  - GROUP STATE
  - workers Stable
  err: []
  effect: []
share-groups --list --state stabel:
  exit: 1
  out: []
  err:
  - 'Invalid state list ''stabel''. Valid states are: Dead, Stable, Empty'
  effect: []
share-groups --describe --group workers:
  exit: 0
  out:
  - GROUP TOPIC PARTITION START-OFFSET LAG
  - workers events 0 1 2
  - workers orders 0 3 7
  - workers orders 1 3 2
  err: []
  effect: []
share-groups --describe --group idle --offsets --verbose:
  exit: 0
  out:
  - GROUP TOPIC PARTITION LEADER-EPOCH START-OFFSET LAG
  - idle events 0 0 1 2
  - idle orders 0 0 3 7
  - idle orders 1 0 3 2
  err: []
  effect: []
share-groups --describe --all-groups:
  exit: 0
  out:
  - GROUP TOPIC PARTITION START-OFFSET LAG
  - idle events 0 1 2
  - idle orders 0 3 7
  - idle orders 1 3 2
  - GROUP TOPIC PARTITION START-OFFSET LAG
  - spare events 0 1 2
  - spare orders 0 3 7
  - spare orders 1 3 2
  - GROUP TOPIC PARTITION START-OFFSET LAG
  - workers events 0 1 2
  - workers orders 0 3 7
  - workers orders 1 3 2
  err: []
  effect: []
share-groups --describe --group workers --members:
  exit: 0
  out:
  - 'GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS ASSIGNMENT'
  - workers AAAAAAAAAAAAAAAAAAAAAg /127.0.0.1 shop 2 orders:0,1
  err: []
  effect: []
share-groups --describe --group workers --members --verbose:
  exit: 0
  out:
  - 'GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS MEMBER-EPOCH ASSIGNMENT'
  - workers AAAAAAAAAAAAAAAAAAAAAg /127.0.0.1 shop 2 1 orders:0,1
  err: []
  effect: []
share-groups --describe --group idle --members:
  exit: 0
  out: []
  err:
  - Share group 'idle' has no active members.
  effect: []
share-groups --describe --all-groups --state:
  exit: 0
  out:
  - 'GROUP COORDINATOR (ID) STATE #MEMBERS'
  - idle <b1> (1) Empty 0
  - 'GROUP COORDINATOR (ID) STATE #MEMBERS'
  - spare <b1> (1) Empty 0
  - 'GROUP COORDINATOR (ID) STATE #MEMBERS'
  - workers <b1> (1) Stable 1
  err:
  - Share group 'idle' has no active members.
  - Share group 'spare' has no active members.
  effect: []
share-groups --describe --group workers --state --verbose:
  exit: 0
  out:
  - 'GROUP COORDINATOR (ID) STATE GROUP-EPOCH ASSIGNMENT-EPOCH #MEMBERS'
  - workers <b1> (1) Stable 1 1 1
  err: []
  effect: []
share-groups --describe --group missing:
  exit: 0
  out:
  - 'Error: Executing share group command failed due to org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  err:
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  - 'Caused by: org.apache.kafka.common.errors.GroupIdNotFoundException: Group missing not found.'
  effect: []
share-groups --reset-offsets --group idle --all-topics --to-latest --dry-run:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - idle orders 0 10
  - idle orders 1 5
  - idle events 0 3
  err: []
  effect: []
share-groups --reset-offsets --group idle --topic orders --to-latest:
  exit: 1
  out: []
  err:
  - 'Option [reset-offsets] takes the option: [execute] or [dry-run]'
  effect: []
share-groups --reset-offsets --group idle --topic orders:0 --to-earliest --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - idle orders 0 2
  err: []
  effect:
  - '- idle starts at 3 in orders-0'
  - + idle starts at 2 in orders-0
share-groups --reset-offsets --group idle --topic orders --to-datetime 2023-11-14T22:13:26.500Z --execute:
  exit: 0
  out:
  - 'Warn: Partition 1 from topic orders is empty. Falling back to latest known offset.'
  - GROUP TOPIC PARTITION NEW-OFFSET
  - idle orders 0 7
  - idle orders 1 5
  err: []
  effect:
  - '- idle starts at 2 in orders-0'
  - '- idle starts at 3 in orders-1'
  - + idle starts at 5 in orders-1
  - + idle starts at 7 in orders-0
share-groups --reset-offsets --group fresh --topic events --to-latest --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - fresh events 0 3
  err: []
  effect:
  - + fresh exists
  - + fresh starts at 3 in events-0
share-groups --reset-offsets --group workers --topic orders --to-earliest --execute:
  exit: 1
  out: []
  err:
  - Share group 'workers' is not empty.
  effect: []
share-groups --reset-offsets --group idle --topic missing --to-earliest --execute:
  exit: 0
  out:
  - 'Error: Executing share group command failed due to This server does not host this topic-partition.'
  err:
  - 'org.apache.kafka.common.errors.UnknownTopicOrPartitionException: This server does not host this topic-partition.'
  effect: []
share-groups --delete-offsets --group idle --topic events:
  exit: 0
  out:
  - TOPIC STATUS
  - events Successful
  err: []
  effect:
  - '- idle starts at 1 in events-0'
share-groups --delete-offsets --group idle --topic missing:
  exit: 0
  out:
  - TOPIC STATUS
  - 'missing Error: This server does not host this topic-partition.'
  err: []
  effect: []
share-groups --delete-offsets --group workers --topic orders:
  exit: 0
  out:
  - 'Error: The group is not empty.'
  - TOPIC STATUS
  - 'orders Error: The group is not empty.'
  err: []
  effect: []
share-groups --delete --group spare:
  exit: 0
  out:
  - Deletion of requested share groups ('spare') was successful.
  err: []
  effect:
  - '- spare exists'
  - '- spare starts at 1 in events-0'
  - '- spare starts at 3 in orders-0'
  - '- spare starts at 3 in orders-1'
share-groups --delete --group workers:
  exit: 0
  out:
  - 'Error: Deletion of some share groups failed:'
  - '* Group ''workers'' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: Share group ''workers'' is not EMPTY.'
  err: []
  effect: []
share-groups --delete --group lagging:
  exit: 0
  out:
  - 'Error: Deletion of some share groups failed:'
  - '* Group ''lagging'' could not be deleted due to: java.lang.IllegalArgumentException: Group ''lagging'' is not a share group.'
  err: []
  effect: []
share-groups --delete --group fresh --group workers:
  exit: 0
  out:
  - 'Error: Deletion of some share groups failed:'
  - '* Group ''workers'' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: Share group ''workers'' is not EMPTY.'
  - 'These share groups were deleted successfully: ''fresh'''
  err: []
  effect:
  - '- fresh exists'
  - '- fresh starts at 3 in events-0'
transactions list:
  exit: 0
  out:
  - "TransactionalId\tCoordinator\tProducerId\tTransactionState\t"
  - "elsewhere\t1\t2\tOngoing\t"
  - "open\t1\t0\tOngoing\t"
  - "stuck\t1\t1\tEmpty\t"
  err: []
  effect: []
transactions list --duration-filter 1 --transactional-id-pattern op.*:
  exit: 0
  out:
  - "TransactionalId\tCoordinator\tProducerId\tTransactionState\t"
  - "open\t1\t0\tOngoing\t"
  err: []
  effect: []
transactions describe --transactional-id open:
  exit: 0
  out:
  - "CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\tTransactionState\tTransactionTimeoutMs\tCurrentTransactionStartTimeMs\tTransactionDurationMs\tTopicPartitions\t"
  - "1\topen\t0\t0\tOngoing\t3600000\t<time>\t<duration>\tpayments-0\t"
  err: []
  effect: []
transactions describe --transactional-id stuck:
  exit: 0
  out:
  - "CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\tTransactionState\tTransactionTimeoutMs\tCurrentTransactionStartTimeMs\tTransactionDurationMs\tTopicPartitions\t"
  - "1\tstuck\t1\t0\tEmpty\t3600000\tNone\tNone\t\t"
  err: []
  effect: []
transactions describe --transactional-id missing:
  exit: 1
  out: []
  err:
  - 'Failed to describe transaction state of transactional-id `missing`: DescribeTransactions request for transactionalId `missing` failed because the ID could not be found. Enable debug logging for additional detail.'
  effect: []
transactions describe-producers --topic payments --partition 0:
  exit: 0
  out:
  - "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\t"
  - "0\t0\t-1\t0\t1700000000000\t0\t"
  - "1\t0\t-1\t0\t1700000000000\t1\t"
  err: []
  effect: []
transactions describe-producers --topic payments --partition 1 --broker-id 1:
  exit: 0
  out:
  - "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\t"
  - "1\t0\t-1\t0\t1700000000000\t0\t"
  err: []
  effect: []
transactions describe-producers --topic payments --partition 0 --broker-id 2:
  exit: 1
  out: []
  err:
  - 'Failed to describe producers for partition payments-0 on broker 2: Failed to describe active producers for partition payments-0 on brokerId 2. Enable debug logging for additional detail.'
  effect: []
transactions find-hanging --broker-id 1:
  exit: 0
  out:
  - "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t"
  - "payments\t0\t1\t0\t-1\t1\t1700000000000\t<duration>\t"
  - "payments\t1\t1\t0\t-1\t0\t1700000000000\t<duration>\t"
  - "payments\t2\t2\t0\t-1\t0\t1700000000000\t<duration>\t"
  err: []
  effect: []
transactions find-hanging --topic payments:
  exit: 0
  out:
  - "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t"
  - "payments\t0\t1\t0\t-1\t1\t1700000000000\t<duration>\t"
  - "payments\t1\t1\t0\t-1\t0\t1700000000000\t<duration>\t"
  - "payments\t2\t2\t0\t-1\t0\t1700000000000\t<duration>\t"
  err: []
  effect: []
transactions find-hanging --topic payments --partition 0 --max-transaction-timeout 1:
  exit: 0
  out:
  - "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t"
  - "payments\t0\t1\t0\t-1\t1\t1700000000000\t<duration>\t"
  err: []
  effect: []
transactions find-hanging --topic missing:
  exit: 1
  out: []
  err:
  - 'Failed to describe 1 topics: This server does not host this topic-partition.. Enable debug logging for additional detail.'
  effect: []
transactions find-hanging:
  exit: 1
  out: []
  err:
  - The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search
  effect: []
transactions abort --topic payments --partition 0 --start-offset 1:
  exit: 0
  out: []
  err: []
  effect:
  - '- producer 1 has an open transaction in payments-0'
transactions abort --topic payments --partition 1 --producer-id 1 --producer-epoch 0 --coordinator-epoch -1:
  exit: 0
  out: []
  err: []
  effect:
  - '- producer 1 has an open transaction in payments-1'
transactions abort --topic payments --partition 2 --start-offset 9:
  exit: 1
  out: []
  err:
  - Could not find any open transactions starting at offset 9 on partition payments-2
  effect: []
transactions forceTerminateTransaction --transactionalId open:
  exit: 0
  out: []
  err: []
  effect:
  - '- open is Ongoing'
  - '- producer 0 has an open transaction in payments-0'
  - + open is Empty
transactions forceTerminateTransaction --transactionalId elsewhere:
  exit: 0
  out: []
  err: []
  effect:
  - '- elsewhere is Ongoing'
  - + elsewhere is Empty
console-producer --topic inbox:
  exit: 0
  out: []
  err: []
  effect:
  - '+ inbox has 0: None, b''first'', (), compression 0, transactional False'
  - '+ inbox has 1: None, b''second'', (), compression 0, transactional False'
? console-producer --topic inbox --sync --reader-property parse.key=true --reader-property parse.headers=true --reader-property null.marker=NULL
: exit: 0
  out: []
  err: []
  effect:
  - '+ inbox has 2: b''k1'', b''v1'', ((''h'', b''1''), (''i'', None)), compression 0, transactional False'
  - '+ inbox has 3: b''k2'', None, ((''h'', b''2''),), compression 0, transactional False'
console-producer --topic inbox --compression-codec:
  exit: 0
  out: []
  err: []
  effect:
  - '+ inbox has 4: None, b''aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'', (), compression 1, transactional False'
console-producer --topic inbox --reader-property parse.key=true:
  exit: 1
  out: []
  err:
  - 'org.apache.kafka.common.KafkaException: No key separator found on line number 1: ''no key'''
  effect: []
console-producer --topic degraded --message-send-max-retries 1 --sync:
  exit: 1
  out: []
  err:
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.NotEnoughReplicasException: degraded-1 has 1 replicas in sync, min.insync.replicas is 2'
  - 'Caused by: org.apache.kafka.common.errors.NotEnoughReplicasException: degraded-1 has 1 replicas in sync, min.insync.replicas is 2'
  effect: []
console-producer --topic degraded --message-send-max-retries 1:
  exit: 0
  out: []
  err: []
  effect: []
producer-perf-test --topic inbox --num-records 2 --throughput -1 --reporting-interval 999999 --record-size 30:
  exit: 0
  out:
  - 2 records sent, <measured> records/sec (<measured> MB/sec), <measured> ms avg latency, <measured> ms max latency, <measured> ms 50th, <measured> ms 95th, <measured> ms 99th, <measured> ms 99.9th.
  err: []
  effect:
  - '+ inbox has 5: None, 30 letters, (), compression 0, transactional False'
  - '+ inbox has 6: None, 30 letters, (), compression 0, transactional False'
producer-perf-test --topic inbox --num-records 2 --throughput -1 --reporting-interval 999999 --payload-monotonic:
  exit: 0
  out:
  - 2 records sent, <measured> records/sec (<measured> MB/sec), <measured> ms avg latency, <measured> ms max latency, <measured> ms 50th, <measured> ms 95th, <measured> ms 99th, <measured> ms 99.9th.
  err: []
  effect:
  - '+ inbox has 7: None, b''0'', (), compression 0, transactional False'
  - '+ inbox has 8: None, b''1'', (), compression 0, transactional False'
? producer-perf-test --topic inbox --num-records 2 --throughput -1 --reporting-interval 999999 --payload-file <payloads.txt> --transactional-id perf
: exit: 0
  out:
  - 'Reading payloads from: <payloads.txt>'
  - 'Number of records read: 1'
  - 2 records sent, <measured> records/sec (<measured> MB/sec), <measured> ms avg latency, <measured> ms max latency, <measured> ms 50th, <measured> ms 95th, <measured> ms 99th, <measured> ms 99.9th.
  err: []
  effect:
  - '+ inbox has 10: None, b''only'', (), compression 0, transactional True'
  - '+ inbox has 9: None, b''only'', (), compression 0, transactional True'
  - + perf is CompleteCommit
producer-perf-test --topic inbox --num-records 2 --throughput -1 --reporting-interval 999999:
  exit: 1
  out: []
  err:
  - 'usage: kafka-producer-perf-test'
  - ' [-h] [--bootstrap-server BOOTSTRAP-SERVER] --topic TOPIC'
  - ' --num-records NUM-RECORDS [--payload-delimiter PAYLOAD-DELIMITER]'
  - ' --throughput THROUGHPUT'
  - ' [--producer-props PROP-NAME=PROP-VALUE [PROP-NAME=PROP-VALUE ...]]'
  - ' [--command-property PROP-NAME=PROP-VALUE [PROP-NAME=PROP-VALUE ...]]'
  - ' [--producer.config CONFIG-FILE] [--command-config CONFIG-FILE]'
  - ' [--print-metrics] [--transactional-id TRANSACTIONAL-ID]'
  - ' [--transaction-duration-ms TRANSACTION-DURATION]'
  - ' [--warmup-records WARMUP-RECORDS] [--reporting-interval INTERVAL-MS]'
  - ' (--record-size RECORD-SIZE | --payload-file PAYLOAD-FILE |'
  - ' --payload-monotonic)'
  - 'kafka-producer-perf-test: error: one of the arguments --record-size --'
  - payload-file --payload-monotonic is required
  effect: []
console-consumer --topic orders --partition 0 --offset 7 --max-messages 2:
  exit: 0
  out:
  - value7
  - value8
  err:
  - Processed a total of 2 messages
  effect: []
? console-consumer --topic orders --partition 0 --from-beginning --max-messages 1 --formatter-property print.key=true --formatter-property print.offset=true --formatter-property print.partition=true --formatter-property print.timestamp=true --formatter-property print.headers=true --formatter-property print.epoch=true --formatter-property print.delivery=true
: exit: 0
  out:
  - "CreateTime:1700000002000\tPartition:0\tOffset:2\tDelivery:NOT_PRESENT\tEpoch:NOT_PRESENT\ttrace:t2\tkey2\tvalue2"
  err:
  - Processed a total of 1 messages
  effect: []
console-consumer --include even.* --from-beginning --max-messages 3:
  exit: 0
  out:
  - value0
  - value1
  - value2
  err:
  - Processed a total of 3 messages
  effect: []
console-consumer --topic payments --partition 0 --offset 0 --max-messages 2:
  exit: 0
  out:
  - open
  - stuck
  err:
  - Processed a total of 2 messages
  effect: []
? console-consumer --topic inbox --from-beginning --max-messages 11 --isolation-level read_committed --formatter org.apache.kafka.tools.consumer.NoOpMessageFormatter
: exit: 0
  out: []
  err:
  - Processed a total of 11 messages
  effect: []
? console-consumer --topic orders --partition 0 --offset 2 --max-messages 1 --skip-message-on-error --value-deserializer org.apache.kafka.common.serialization.LongDeserializer
: exit: 0
  out: []
  err:
  - Processed a total of 1 messages
  effect: []
console-consumer --topic events --group reader --from-beginning --max-messages 2:
  exit: 0
  out:
  - value0
  - value1
  err:
  - Processed a total of 2 messages
  effect:
  - + reader exists
  - + reader is at 2 in events-0
console-consumer --topic orders --offset 1:
  exit: 1
  out: []
  err:
  - The partition is required when offset is specified.
  effect: []
share-groups --reset-offsets --group idle --topic events --to-earliest --execute:
  exit: 0
  out:
  - GROUP TOPIC PARTITION NEW-OFFSET
  - idle events 0 0
  err: []
  effect:
  - + idle starts at 0 in events-0
console-share-consumer --topic events --group idle --max-messages 1:
  exit: 0
  out:
  - value0
  err:
  - Processed a total of 1 messages
  effect:
  - '- idle starts at 0 in events-0'
  - + idle starts at 1 in events-0
console-share-consumer --topic events --group idle --max-messages 1 --reject:
  exit: 0
  out:
  - value1
  err:
  - Processed a total of 1 messages
  effect:
  - '- idle starts at 1 in events-0'
  - + idle starts at 2 in events-0
console-share-consumer --topic events --group idle --max-messages 1 --release:
  exit: 0
  out:
  - value2
  err:
  - Processed a total of 1 messages
  effect: []
console-share-consumer --topic events --release --reject:
  exit: 1
  out: []
  err:
  - At most one of --reject and --release may be specified.
  effect: []
consumer-perf-test --num-records 3 --timeout 60000 --topic events --group perf:
  exit: 0
  out:
  - start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
  - <start>, <end>, 0.0000, <rate>, 3, <5 figures>
  err: []
  effect:
  - + perf exists
  - + perf is at 3 in events-0
consumer-perf-test --num-records 3 --timeout 60000 --include even.* --hide-header:
  exit: 0
  out:
  - <start>, <end>, 0.0000, <rate>, 3, <5 figures>
  err: []
  effect: []
consumer-perf-test --num-records 3 --timeout 60000 --topic events --show-detailed-stats --reporting-interval 999999:
  exit: 0
  out:
  - time, threadId, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
  err: []
  effect: []
consumer-perf-test --topic events --num-records 3 --from-latest --timeout 300:
  exit: 0
  out:
  - start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
  - 'WARNING: Exiting before consuming the expected number of records: timeout (300 ms) exceeded. You can use the --timeout option to increase the timeout.'
  - <start>, <end>, 0.0000, <rate>, 0, <5 figures>
  err: []
  effect: []
leader-election --election-type preferred --topic swapped --partition 0:
  exit: 0
  out:
  - Successfully completed leader election (PREFERRED) for partitions swapped-0
  err: []
  effect:
  - '- swapped-0 is on [2, 1], led by 1'
  - + swapped-0 is on [2, 1], led by 2
'leader-election --election-type preferred --topic swapped --partition 0 #2':
  exit: 0
  out:
  - Valid replica already elected for partitions swapped-0
  err: []
  effect: []
leader-election --election-type PREFERRED --path-to-json-file <elect.json>:
  exit: 0
  out:
  - Successfully completed leader election (PREFERRED) for partitions swapped-1
  - Valid replica already elected for partitions orders-0
  err: []
  effect:
  - '- swapped-1 is on [2, 1], led by 1'
  - + swapped-1 is on [2, 1], led by 2
leader-election --election-type preferred --all-topic-partitions:
  exit: 1
  out:
  - Successfully completed leader election (PREFERRED) for partitions swapped-2
  - 'Error completing leader election (PREFERRED) for partition: offline-0: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync.'
  - 'Error completing leader election (PREFERRED) for partition: stranded-0: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync.'
  err:
  - 2 replica(s) could not be elected
  - 'org.apache.kafka.tools.AdminCommandFailedException: 2 replica(s) could not be elected'
  - "\tSuppressed: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync."
  - "\tSuppressed: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync."
  effect:
  - '- swapped-2 is on [2, 1], led by 1'
  - + swapped-2 is on [2, 1], led by 2
leader-election --election-type preferred --topic offline --partition 0:
  exit: 1
  out:
  - 'Error completing leader election (PREFERRED) for partition: offline-0: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync.'
  err:
  - 1 replica(s) could not be elected
  - 'org.apache.kafka.tools.AdminCommandFailedException: 1 replica(s) could not be elected'
  - "\tSuppressed: org.apache.kafka.common.errors.PreferredLeaderNotAvailableException: The preferred leader is not in sync."
  effect: []
leader-election --election-type unclean --topic offline --partition 0:
  exit: 1
  out:
  - 'Error completing leader election (UNCLEAN) for partition: offline-0: org.apache.kafka.common.errors.EligibleLeadersNotAvailableException: No replica of the partition is running.'
  err:
  - 1 replica(s) could not be elected
  - 'org.apache.kafka.tools.AdminCommandFailedException: 1 replica(s) could not be elected'
  - "\tSuppressed: org.apache.kafka.common.errors.EligibleLeadersNotAvailableException: No replica of the partition is running."
  effect: []
leader-election --election-type preferred --topic missing --partition 0:
  exit: 1
  out:
  - 'Error completing leader election (PREFERRED) for partition: missing-0: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: There is no partition missing-0.'
  err:
  - 1 replica(s) could not be elected
  - 'org.apache.kafka.tools.AdminCommandFailedException: 1 replica(s) could not be elected'
  - "\tSuppressed: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: There is no partition missing-0."
  effect: []
leader-election --election-type unclean --topic stranded --partition 0:
  exit: 0
  out:
  - Successfully completed leader election (UNCLEAN) for partitions stranded-0
  err: []
  effect:
  - '- stranded-0 is on [3, 1], led by -1'
  - + stranded-0 is on [3, 1], led by 1
reassign-partitions --list:
  exit: 0
  out:
  - 'Current partition reassignments:'
  - 'moving-0: replicas: 1,3,2. adding: 3. removing: 2.'
  - 'moving-1: replicas: 1,3,2. adding: 3. removing: 2.'
  - 'stranded-0: replicas: 3,1. adding: 1.'
  err: []
  effect: []
reassign-partitions --bootstrap-controller <controller> --list:
  exit: 0
  out:
  - 'Current partition reassignments:'
  - 'moving-0: replicas: 1,3,2. adding: 3. removing: 2.'
  - 'moving-1: replicas: 1,3,2. adding: 3. removing: 2.'
  - 'stranded-0: replicas: 3,1. adding: 1.'
  err: []
  effect: []
reassign-partitions --generate --topics-to-move-json-file <topics.json> --broker-list 2:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[1],"log_dirs":["/d2"]}]}'
  - Proposed partition reassignment configuration
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[2],"log_dirs":["any"]}]}'
  err: []
  effect: []
reassign-partitions --generate --topics-to-move-json-file <topics.json> --broker-list 2 --disable-rack-aware:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[1],"log_dirs":["/d2"]}]}'
  - Proposed partition reassignment configuration
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[2],"log_dirs":["any"]}]}'
  err: []
  effect: []
reassign-partitions --generate --topics-to-move-json-file <topics.json> --broker-list 2,3:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[1],"log_dirs":["/d2"]}]}'
  - Proposed partition reassignment configuration
  - '{"version":1,"partitions":[{"topic":"events","partition":0,"replicas":[2],"log_dirs":["any"]}]}'
  err: []
  effect: []
reassign-partitions --generate --topics-to-move-json-file <no-topics.json> --broker-list 2:
  exit: 1
  out:
  - 'Error: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  - 'Caused by: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  err: []
  effect: []
reassign-partitions --reassignment-json-file <mixed.json> --verify:
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - Reassignment of partition events-0 is completed.
  - Reassignment of partition moving-0 is still in progress.
  - There is no active reassignment of partition orders-0, but replica set is 1,2 rather than 2,1.
  err: []
  effect: []
reassign-partitions --reassignment-json-file <no-topic.json> --verify:
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - There is no active reassignment of partition missing-0, but replica set is rather than 1.
  err: []
  effect: []
reassign-partitions --reassignment-json-file <move.json> --execute:
  exit: 1
  out:
  - Cannot execute because there is an existing partition assignment. Use --additional to override this and create a new partition assignment in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.
  err: []
  effect: []
reassign-partitions --reassignment-json-file <stuck.json> --execute --additional:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"offline","partition":0,"replicas":[3],"log_dirs":["any"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - Successfully started partition reassignment for offline-0
  err: []
  effect:
  - '- offline-0 is on [3], led by -1'
  - + offline-0 adds (1,), removes (3,)
  - + offline-0 is on [1, 3], led by -1
reassign-partitions --reassignment-json-file <stuck.json> --cancel --preserve-throttles:
  exit: 1
  out:
  - 'Error cancelling partition reassignment for:'
  - 'offline-0: Unable to revert partition assignment for offline:0 because it would require an unclean leader election.'
  err: []
  effect: []
topics --delete --topic offline,stranded:
  exit: 0
  out: []
  err: []
  effect:
  - '- offline-0 is on [1, 3], led by -1'
  - '- offline-1 is on [1], led by 1'
  - '- stranded-0 is on [3, 1], led by 1'
reassign-partitions --reassignment-json-file <also-moving.json> --cancel --preserve-throttles:
  exit: 0
  out:
  - 'Successfully cancelled partition reassignment for: moving-1'
  - None of the specified partition moves are active.
  err: []
  effect:
  - '- moving-1 adds (3,), removes (2,)'
  - '- moving-1 is on [1, 3, 2], led by 1'
  - + moving-1 is on [1, 2], led by 1
? reassign-partitions --reassignment-json-file <moving.json> --bootstrap-controller <controller> --cancel --preserve-throttles
: exit: 0
  out:
  - 'Successfully cancelled partition reassignment for: moving-0'
  - None of the specified partition moves are active.
  err: []
  effect:
  - '- moving-0 adds (3,), removes (2,)'
  - '- moving-0 is on [1, 3, 2], led by 1'
  - + moving-0 is on [1, 2], led by 1
'reassign-partitions --list #2':
  exit: 0
  out:
  - No partition reassignments found.
  err: []
  effect: []
reassign-partitions --reassignment-json-file <move.json> --execute --throttle 5000000:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"movable","partition":0,"replicas":[1],"log_dirs":["/d1"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - 'Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.'
  - The inter-broker throttle limit was set to 5000000 B/s
  - Successfully started partition reassignment for movable-0
  err: []
  effect:
  - '- movable-0 is on [1], led by 1'
  - + 1 has follower.replication.throttled.rate=5000000
  - + 1 has leader.replication.throttled.rate=5000000
  - + 2 has follower.replication.throttled.rate=5000000
  - + 2 has leader.replication.throttled.rate=5000000
  - + movable has follower.replication.throttled.replicas=0:2
  - + movable has leader.replication.throttled.replicas=0:1
  - + movable-0 is on [2], led by 2
reassign-partitions --reassignment-json-file <move.json> --verify --preserve-throttles:
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - Reassignment of partition movable-0 is completed.
  err: []
  effect: []
reassign-partitions --reassignment-json-file <move.json> --verify:
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - Reassignment of partition movable-0 is completed.
  - Clearing broker-level throttles on brokers 1,2
  - Clearing topic-level throttles on topic movable
  err: []
  effect:
  - '- 1 has follower.replication.throttled.rate=5000000'
  - '- 1 has leader.replication.throttled.rate=5000000'
  - '- 2 has follower.replication.throttled.rate=5000000'
  - '- 2 has leader.replication.throttled.rate=5000000'
  - '- movable has follower.replication.throttled.replicas=0:2'
  - '- movable has leader.replication.throttled.replicas=0:1'
'reassign-partitions --reassignment-json-file <move.json> --verify #2':
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - Reassignment of partition movable-0 is completed.
  - Clearing broker-level throttles on brokers 1,2
  - Clearing topic-level throttles on topic movable
  err: []
  effect: []
reassign-partitions --reassignment-json-file <back.json> --execute --throttle 6000000:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"movable","partition":0,"replicas":[2],"log_dirs":["/d1"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - 'Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.'
  - The inter-broker throttle limit was set to 6000000 B/s
  - Successfully started partition reassignment for movable-0
  err: []
  effect:
  - '- movable-0 is on [2], led by 2'
  - + 1 has follower.replication.throttled.rate=6000000
  - + 1 has leader.replication.throttled.rate=6000000
  - + 2 has follower.replication.throttled.rate=6000000
  - + 2 has leader.replication.throttled.rate=6000000
  - + movable has follower.replication.throttled.replicas=0:1
  - + movable has leader.replication.throttled.replicas=0:2
  - + movable-0 is on [1], led by 1
reassign-partitions --reassignment-json-file <back.json> --cancel:
  exit: 0
  out:
  - None of the specified partition reassignments are active.
  - None of the specified partition moves are active.Clearing broker-level throttles on brokers 1,2
  - Clearing topic-level throttles on topic movable
  err: []
  effect:
  - '- 1 has follower.replication.throttled.rate=6000000'
  - '- 1 has leader.replication.throttled.rate=6000000'
  - '- 2 has follower.replication.throttled.rate=6000000'
  - '- 2 has leader.replication.throttled.rate=6000000'
  - '- movable has follower.replication.throttled.replicas=0:1'
  - '- movable has leader.replication.throttled.replicas=0:2'
reassign-partitions --reassignment-json-file <first-disk.json> --execute --replica-alter-log-dirs-throttle 7000000:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"movable","partition":1,"replicas":[1],"log_dirs":["/d2"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - 'Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.'
  - The replica-alter-dir throttle limit was set to 7000000 B/s
  - Successfully started partition reassignment for movable-1
  - Successfully started moving log directory to /d1 for replica movable-1 with broker 1
  err: []
  effect:
  - '- movable-1 is in /d2'
  - + 1 has replica.alter.log.dirs.io.max.bytes.per.second=7000000
  - + movable-1 is in /d1
reassign-partitions --reassignment-json-file <second-disk.json> --execute:
  exit: 0
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"movable","partition":1,"replicas":[1],"log_dirs":["/d1"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - Successfully started partition reassignment for movable-1
  - Successfully started moving log directory to /d2 for replica movable-1 with broker 1
  err: []
  effect:
  - '- movable-1 is in /d1'
  - + movable-1 is in /d2
reassign-partitions --reassignment-json-file <second-disk.json> --verify:
  exit: 0
  out:
  - 'Status of partition reassignment:'
  - Reassignment of partition movable-1 is completed.
  - Reassignment of replica movable-1-1 completed successfully.
  - Clearing broker-level throttles on brokers 1,2
  - Clearing topic-level throttles on topic movable
  err: []
  effect:
  - '- 1 has replica.alter.log.dirs.io.max.bytes.per.second=7000000'
reassign-partitions --reassignment-json-file <no-disk.json> --execute:
  exit: 1
  out:
  - Current partition replica assignment
  - '{"version":1,"partitions":[{"topic":"movable","partition":1,"replicas":[1],"log_dirs":["/d2"]}]}'
  - Save this to use as the --reassignment-json-file option during rollback
  - Successfully started partition reassignment for movable-1
  - 'Error: Failed to alter dir for movable-1-1'
  - 'org.apache.kafka.tools.AdminCommandFailedException: Failed to alter dir for movable-1-1'
  - 'Caused by: java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.LogDirNotFoundException: The user-specified log directory is not found in the broker config.'
  - 'Caused by: org.apache.kafka.common.errors.LogDirNotFoundException: The user-specified log directory is not found in the broker config.'
  err: []
  effect: []
reassign-partitions --reassignment-json-file <no-broker.json> --execute --throttle 1000:
  exit: 1
  out:
  - 'Error: Unknown broker id 9'
  - 'org.apache.kafka.tools.AdminCommandFailedException: Unknown broker id 9'
  err: []
  effect: []
reassign-partitions --reassignment-json-file <no-partition.json> --execute:
  exit: 1
  out:
  - 'Error: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Unable to find partition: movable-7'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Unable to find partition: movable-7'
  - 'Caused by: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Unable to find partition: movable-7'
  err: []
  effect: []
reassign-partitions --reassignment-json-file <no-topic.json> --execute:
  exit: 1
  out:
  - 'Error: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  - 'Caused by: org.apache.kafka.common.errors.UnknownTopicOrPartitionException: Topic missing not found.'
  err: []
  effect: []
reassign-partitions --reassignment-json-file <move.json> --bootstrap-controller <controller> --execute:
  exit: 1
  out: []
  err:
  - Option "[bootstrap-controller]" can't be used with action "[execute]"
  effect: []
topics --create --topic agreed --replica-assignment 1 --partitions 1:
  exit: 1
  out: []
  err:
  - Option "[replica-assignment]" can't be used with option "[partitions]"
  effect: []
acls --add --consumer --topic in --allow-principal User:x:
  exit: 1
  out: []
  err:
  - With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.
  effect: []
acls --add --producer --topic in --deny-principal User:x:
  exit: 1
  out: []
  err:
  - Option "[producer]" can't be used with option "[deny-principal]"
  effect: []
configs --alter --user dave --add-config SCRAM-SHA-512=[password=x],producer_byte_rate=9:
  exit: 1
  out: []
  err:
  - Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.
  effect: []
reassign-partitions --reassignment-json-file <stopped-broker.json> --execute:
  exit: 1
  out:
  - 'Error: Unknown broker id 3'
  - 'org.apache.kafka.tools.AdminCommandFailedException: Unknown broker id 3'
  err: []
  effect: []
features describe:
  exit: 0
  out:
  - "Feature: eligible.leader.replicas.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: group.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: kraft.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: metadata.version\tSupportedMinVersion: 3.3-IV3\tSupportedMaxVersion: 4.2-IV1\tFinalizedVersionLevel: 4.2-IV1\tEpoch: <offset>"
  - "Feature: share.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: transaction.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 2\tFinalizedVersionLevel: 2\tEpoch: <offset>"
  err: []
  effect: []
features --bootstrap-controller <controller> describe:
  exit: 0
  out:
  - "Feature: eligible.leader.replicas.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: group.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: kraft.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: metadata.version\tSupportedMinVersion: 3.3-IV3\tSupportedMaxVersion: 4.2-IV1\tFinalizedVersionLevel: 4.2-IV1\tEpoch: <offset>"
  - "Feature: share.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: transaction.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 2\tFinalizedVersionLevel: 2\tEpoch: <offset>"
  err: []
  effect: []
features downgrade --feature transaction.version=1 --dry-run:
  exit: 0
  out:
  - transaction.version can be downgraded to 1.
  err: []
  effect: []
features downgrade --feature transaction.version=1:
  exit: 0
  out:
  - transaction.version was downgraded to 1.
  err: []
  effect:
  - '- transaction.version is 2'
  - + transaction.version is 1
features disable --feature share.version --feature group.version:
  exit: 0
  out:
  - group.version was disabled.
  - share.version was disabled.
  err: []
  effect:
  - '- group.version is 1'
  - '- share.version is 1'
features upgrade --feature share.version=1 --dry-run:
  exit: 0
  out:
  - share.version can be upgraded to 1.
  err: []
  effect: []
features --bootstrap-controller <controller> upgrade --feature share.version=1 --feature group.version=1:
  exit: 0
  out:
  - group.version was upgraded to 1.
  - share.version was upgraded to 1.
  err: []
  effect:
  - + group.version is 1
  - + share.version is 1
features downgrade --feature metadata.version=28 --unsafe:
  exit: 0
  out:
  - metadata.version was downgraded to 28.
  err: []
  effect:
  - '- metadata.version is 29'
  - + metadata.version is 28
features downgrade --release-version 4.0.1:
  exit: 1
  out:
  - Could not downgrade eligible.leader.replicas.version to 0. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade group.version to 1. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade kraft.version to 1. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade metadata.version to 25. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade share.version to 0. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade streams.version to 0. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  - Could not downgrade transaction.version to 2. Invalid update version 2 for feature transaction.version. Can't downgrade to a higher level; it is 1 now.
  err:
  - 7 out of 7 operation(s) failed.
  effect: []
features upgrade --release-version 4.2-IV0 --dry-run:
  exit: 0
  out:
  - eligible.leader.replicas.version can be upgraded to 1.
  - group.version can be upgraded to 1.
  - kraft.version can be upgraded to 1.
  - metadata.version can be upgraded to 28.
  - share.version can be upgraded to 1.
  - transaction.version can be upgraded to 2.
  err: []
  effect: []
features upgrade --release-version 4.2:
  exit: 0
  out:
  - eligible.leader.replicas.version was upgraded to 1.
  - group.version was upgraded to 1.
  - kraft.version was upgraded to 1.
  - metadata.version was upgraded to 29.
  - share.version was upgraded to 1.
  - streams.version was upgraded to 1.
  - transaction.version was upgraded to 2.
  err: []
  effect:
  - '- metadata.version is 28'
  - '- transaction.version is 1'
  - + metadata.version is 29
  - + streams.version is 1
  - + transaction.version is 2
features upgrade --release-version 4.1:
  exit: 1
  out:
  - Could not upgrade eligible.leader.replicas.version to 1. Invalid update version 27 for feature metadata.version. Can't downgrade the level of this feature unless the upgrade type is a downgrade.
  - Could not upgrade group.version to 1. Invalid update version 27 for feature metadata.version. Can't downgrade the level of this feature unless the upgrade type is a downgrade.
  - Could not upgrade kraft.version to 1. Invalid update version 27 for feature metadata.version. Can't downgrade the level of this feature unless the upgrade type is a downgrade.
  - Could not upgrade metadata.version to 27. Invalid update version 27 for feature metadata.version. Can't downgrade the level of this feature unless the upgrade type is a downgrade.
  - Could not upgrade transaction.version to 2. Invalid update version 27 for feature metadata.version. Can't downgrade the level of this feature unless the upgrade type is a downgrade.
  err:
  - 5 out of 5 operation(s) failed.
  effect: []
features downgrade --release-version 3.9:
  exit: 1
  out:
  - Could not downgrade eligible.leader.replicas.version to 0. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade group.version to 0. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade kraft.version to 1. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade metadata.version to 21. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade share.version to 0. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade streams.version to 0. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  - Could not downgrade transaction.version to 0. Invalid update version 21 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  err:
  - 7 out of 7 operation(s) failed.
  effect: []
features upgrade --release-version 9.9:
  exit: 1
  out: []
  err:
  - 'Unknown metadata.version ''9.9''. Supported metadata.version are: 3.3-IV3, 3.4-IV0, 3.5-IV0, 3.5-IV1, 3.5-IV2, 3.6-IV0, 3.6-IV1, 3.6-IV2, 3.7-IV0, 3.7-IV1, 3.7-IV2, 3.7-IV3, 3.7-IV4, 3.8-IV0, 3.9-IV0, 4.0-IV0, 4.0-IV1, 4.0-IV2, 4.0-IV3, 4.1-IV0, 4.1-IV1, 4.2-IV0, 4.2-IV1, 4.3-IV0'
  effect: []
features upgrade --release-version 4.2 --feature share.version=1:
  exit: 1
  out: []
  err:
  - Can not specify `release-version` with other feature flags.
  effect: []
features downgrade --feature metadata.version=20:
  exit: 1
  out:
  - Could not downgrade metadata.version to 20. Invalid update version 20 for feature metadata.version. Refusing to perform the requested downgrade because it might delete metadata information.
  err:
  - 1 out of 1 operation(s) failed.
  effect: []
features upgrade --feature transaction.version=9:
  exit: 1
  out:
  - Could not upgrade transaction.version to 9. Invalid update version 9 for feature transaction.version. Supported levels are 0 to 2.
  err:
  - 1 out of 1 operation(s) failed.
  effect: []
features upgrade --feature no.such=1:
  exit: 1
  out:
  - Could not upgrade no.such to 1. Invalid update version 1 for feature no.such. The cluster does not support this feature, only metadata.version, kraft.version, eligible.leader.replicas.version, group.version, share.version, transaction.version, streams.version.
  err:
  - 1 out of 1 operation(s) failed.
  effect: []
features upgrade --feature transaction.version=2 --feature transaction.version=1:
  exit: 1
  out: []
  err:
  - Feature transaction.version was specified more than once.
  effect: []
metadata-quorum describe --status:
  exit: 0
  out:
  - 'ClusterId: <cluster>'
  - 'LeaderId: 101'
  - 'LeaderEpoch: 1'
  - 'HighWatermark: <offset>'
  - 'MaxFollowerLag: 0'
  - 'MaxFollowerLagTimeMs: 0'
  - 'CurrentVoters: [{"id": 101, "directoryId": "<directory101>", "endpoints": ["CONTROLLER://<c1>"]}]'
  - 'CurrentObservers: [{"id": 102, "directoryId": "<directory102>", "endpoints": ["CONTROLLER://<c2>"]}, {"id": 1}, {"id": 2}]'
  err: []
  effect: []
metadata-quorum --command-config <c2.properties> add-controller --dry-run:
  exit: 0
  out:
  - 'DRY RUN of adding controller 102 with directory id <directory102> and endpoints: CONTROLLER://<c2>'
  err: []
  effect: []
metadata-quorum --command-config <c2.properties> add-controller:
  exit: 0
  out:
  - 'Added controller 102 with directory id <directory102> and endpoints: CONTROLLER://<c2>'
  err: []
  effect:
  - + 102 votes
metadata-quorum describe --replication:
  exit: 0
  out:
  - "NodeId\tDirectoryId\tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus\t"
  - "101\t<directory101>\t<offset>\t<lag>\t<time>\t<time>\tLeader\t"
  - "102\t<directory102>\t<offset>\t<lag>\t<time>\t<time>\tFollower\t"
  - "1\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<time>\t<time>\tObserver\t"
  - "2\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<time>\t<time>\tObserver\t"
  err: []
  effect: []
metadata-quorum describe --replication --human-readable:
  exit: 0
  out:
  - "NodeId\tDirectoryId\tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus\t"
  - "101\t<directory101>\t<offset>\t<lag>\t<age> ms ago\t<age> ms ago\tLeader\t"
  - "102\t<directory102>\t<offset>\t<lag>\t<age> ms ago\t<age> ms ago\tFollower\t"
  - "1\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<age> ms ago\t<age> ms ago\tObserver\t"
  - "2\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<age> ms ago\t<age> ms ago\tObserver\t"
  err: []
  effect: []
metadata-quorum remove-controller --controller-id 102 --controller-directory-id=<directory102> --dry-run:
  exit: 0
  out:
  - DRY RUN of removing KRaft controller 102 with directory id <directory102>
  err: []
  effect: []
? metadata-quorum --bootstrap-controller <controller> remove-controller --controller-id 102 --controller-directory-id=<directory102>
: exit: 0
  out:
  - Removed KRaft controller 102 with directory id <directory102>
  err: []
  effect:
  - '- 102 votes'
metadata-quorum remove-controller --controller-id 102 --controller-directory-id=<directory102>:
  exit: 1
  out: []
  err:
  - 'org.apache.kafka.common.errors.VoterNotFoundException: 102 with directory <directory102> is not among the voters: 101 with directory <directory101>.'
  - 'java.util.concurrent.ExecutionException: org.apache.kafka.common.errors.VoterNotFoundException: 102 with directory <directory102> is not among the voters: 101 with directory <directory101>.'
  - 'Caused by: org.apache.kafka.common.errors.VoterNotFoundException: 102 with directory <directory102> is not among the voters: 101 with directory <directory101>.'
  effect: []
metadata-quorum describe:
  exit: 1
  out: []
  err:
  - One of --status or --replication must be specified with describe sub-command
  effect: []
metadata-quorum --bootstrap-controller <controller> describe --status:
  exit: 0
  out:
  - 'ClusterId: <cluster>'
  - 'LeaderId: 101'
  - 'LeaderEpoch: 1'
  - 'HighWatermark: <offset>'
  - 'MaxFollowerLag: 0'
  - 'MaxFollowerLagTimeMs: 0'
  - 'CurrentVoters: [{"id": 101, "directoryId": "<directory101>", "endpoints": ["CONTROLLER://<c1>"]}]'
  - 'CurrentObservers: [{"id": 102, "directoryId": "<directory102>", "endpoints": ["CONTROLLER://<c2>"]}, {"id": 1}, {"id": 2}]'
  err: []
  effect: []
metadata-quorum --bootstrap-controller <controller> describe --replication:
  exit: 0
  out:
  - "NodeId\tDirectoryId\tLogEndOffset\tLag\tLastFetchTimestamp\tLastCaughtUpTimestamp\tStatus\t"
  - "101\t<directory101>\t<offset>\t<lag>\t<time>\t<time>\tLeader\t"
  - "102\t<directory102>\t<offset>\t<lag>\t<time>\t<time>\tObserver\t"
  - "1\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<time>\t<time>\tObserver\t"
  - "2\tAAAAAAAAAAAAAAAAAAAAAA\t<offset>\t<lag>\t<time>\t<time>\tObserver\t"
  err: []
  effect: []
'features --bootstrap-controller <controller> describe #2':
  exit: 0
  out:
  - "Feature: eligible.leader.replicas.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: group.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: kraft.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: metadata.version\tSupportedMinVersion: 3.3-IV3\tSupportedMaxVersion: 4.2-IV1\tFinalizedVersionLevel: 4.2-IV1\tEpoch: <offset>"
  - "Feature: share.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: streams.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 1\tFinalizedVersionLevel: 1\tEpoch: <offset>"
  - "Feature: transaction.version\tSupportedMinVersion: 0\tSupportedMaxVersion: 2\tFinalizedVersionLevel: 2\tEpoch: <offset>"
  err: []
  effect: []
