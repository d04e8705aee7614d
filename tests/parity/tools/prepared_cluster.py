"""A Fencepost cluster in which every tool has something to report.

Broker 3 is down. Controller 101 is the only voter, and 102 observes. No timeout expires and no client stays connected,
so the cluster changes only when a tool changes it.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from contextlib import contextmanager
from dataclasses import fields, is_dataclass
from pathlib import Path

from tests.parity.broker_connection import BrokerConnection, versions

from fencepost.base.errors import ErrorCode
from fencepost.base.ids import id_text
from fencepost.lab.security.credentials import ACL_CONFIGS
from fencepost.protocol.records import build_batch
from fencepost.server.broker.registry import APIS
from reserved_ports import reserved_port

LIVE, DOWN = (1, 2), 3
TIME_MS = 1_700_000_000_000
"""The timestamp of each partition's first record. The others follow at intervals of a second."""

_HOUR = "3600000"
_WAIT_S = 120
_CONFIGS = {
    **ACL_CONFIGS,
    "super.users": "User:ANONYMOUS",
    "fencepost.safeguards.enable": "false",
    "log.dirs": "/d1,/d2",
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "default.replication.factor": "1",
    "group.initial.rebalance.delay.ms": "0",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.heartbeat.interval.ms": "100",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "broker.heartbeat.interval.ms": "200",
    **dict.fromkeys(
        (
            "broker.session.timeout.ms",
            "controller.quorum.fetch.timeout.ms",
            "group.consumer.max.session.timeout.ms",
            "group.consumer.session.timeout.ms",
            "group.max.session.timeout.ms",
            "group.share.max.session.timeout.ms",
            "group.share.session.timeout.ms",
            "log.initial.task.delay.ms",
            "log.retention.check.interval.ms",
            "replica.lag.time.max.ms",
            "transaction.max.timeout.ms",
        ),
        _HOUR,
    ),
}
_TOPICS = {
    "__consumer_offsets": [(1,)],
    "__share_group_state": [(1,)],
    "__transaction_state": [(1,)],
    "orders": [(1, 2), (2, 1)],
    "events": [(1,)],
    "payments": [(1,), (1,), (1,)],
    "inbox": [(1,)],
    "rolled": [(1,)],
    "degraded": [(1, 3), (2, 3)],
    "offline": [(3,), (1,)],
    "stranded": [(3,)],
    "moving": [(1, 2), (1, 2)],
    "swapped": [(1, 2), (1, 2), (1, 2)],
    "movable": [(1,), (1,)],
}
_TOPIC_CONFIGS = {
    "orders": {"retention.ms": "86400000", "min.insync.replicas": "2"},
    "degraded": {"min.insync.replicas": "2"},
    "rolled": {"index.interval.bytes": "1", "segment.ms": "2500"},
}
_RECORDS = {("orders", 0): 10, ("orders", 1): 5, ("events", 0): 3, ("offline", 1): 4, ("rolled", 0): 4}
_COMMITS = {
    "lagging": {("orders", 0): 4, ("orders", 1): 5, ("events", 0): 1},
    "active": {("orders", 0): 7, ("events", 0): 2},
    "blind": {("offline", 0): 0, ("offline", 1): 1},
    "disposable": {("events", 0): 1},
}
_REASSIGNMENTS = {"moving": [(1, 3)] * 2, "stranded": [(3, 1)], "swapped": [(2, 1)] * 3}
"""The first two cannot complete. The third leaves partitions whose leader is not the preferred one."""

_ORDERS_0 = b"\0\0" + b"\0\0\0\1" + b"\0\6orders" + b"\0\0\0\1" + b"\0\0\0\0" + b"\xff" * 4
_SUBSCRIPTION = b"\0\0" + b"\0\0\0\1" + b"\0\6orders" + b"\xff" * 4
_TOPIC, _BROKER, _CLIENT_METRICS, _GROUP = 2, 4, 16, 32
_NEWEST = {api.name: api.newest for api in APIS}


@contextmanager
def prepared_cluster(home):
    cluster = PreparedCluster(home)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.close()


class PreparedCluster:
    def __init__(self, home):
        self.home = home
        self.names = {}
        """The values that differ between two such clusters, by the name that stands for each in commands and output."""
        self.brokers_are_up = True
        self._connections = {}
        self._topic_ids = {}
        self._barriers = 0

    def start(self):
        port = reserved_port(2)
        configs = [f"--config={name}={value}" for name, value in _CONFIGS.items()]
        configs.append(f"--config=fencepost.controller.port={port}")
        self._run("up", "-n", "3", "-c", "2", "--voters", "c1", "--port", "0", "--rack", "a,b,c", "-d", *configs)
        described = json.loads(self._run("ps", "--json"))
        nodes = {node["name"]: node for node in described["nodes"]}
        self.names = {
            "cluster": described["cluster_id"],
            "controller": f"127.0.0.1:{port}",
            **{name: node["kafka"] or node["rpc"] for name, node in nodes.items()},
        }
        self._connections = {number: BrokerConnection(self.names[f"b{number}"], "shop") for number in LIVE}
        self._connections[101] = BrokerConnection(self.names["controller"])
        self._add_topics()
        self._add_consumer_groups()
        self._add_share_groups()
        self._add_transactions()
        self._add_settings()
        self._stop_one_broker()
        quorum = self.quorum()
        for each in (*quorum.current_voters, *quorum.observers):
            if each.replica_id > DOWN:
                self.names[f"directory{each.replica_id}"] = id_text(each.replica_directory_id)
        (self.names["log"],) = map(str, Path(nodes["b1"]["directory"]).rglob("rolled-0"))
        closed = [
            Path(self.names["log"], name) for name in (f"{0:020}.index", f"{0:020}.timeindex", f"{3:020}.snapshot")
        ]
        self.call("DescribeCluster", until=lambda _: all(path.exists() and path.stat().st_size for path in closed))

    def stop_brokers(self):
        for number in LIVE:
            self._run("break", "kill", f"b{number}")
        self.brokers_are_up = False

    def close(self):
        for connection in self._connections.values():
            connection.close()
        self._run("down", "--purge")

    def send(self, api, version=None, *, to=1, **fields):
        """Return a node's response, whatever its errors."""
        return self._connections[to].request(api, version or min(_NEWEST[api], versions(api)[-1]), fields, _WAIT_S)

    def call(self, api, version=None, *, until=lambda response: True, **fields):
        """Repeat a request until its response has no error, and satisfies `until`."""
        deadline_s = time.monotonic() + _WAIT_S
        while _has_error(response := self.send(api, version, **fields)) or not until(response):
            assert time.monotonic() < deadline_s, f"{api} keeps returning {response}"
            time.sleep(0.005)
        return response

    def quorum(self):
        topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
        return self.call("DescribeQuorum", to=101, topics=topics).topics[0].partitions[0]

    def settle(self):
        """Wait until each live broker has applied all changes so far, which it has once it shows a later one."""
        self._barriers += 1
        value = str(100 + self._barriers)
        self._configure(_CLIENT_METRICS, "barrier", {"interval.ms": value})
        resource = {"resource_type": _CLIENT_METRICS, "resource_name": "barrier", "configuration_keys": ["interval.ms"]}
        for number in LIVE:
            self.call(
                "DescribeConfigs",
                to=number,
                resources=[resource],
                until=lambda response: [each.value for each in response.results[0].configs] == [value],
            )

    def _add_topics(self):
        for name, replicas in _TOPICS.items():
            topic = {
                "name": name,
                "num_partitions": -1,
                "replication_factor": -1,
                "assignments": [{"partition_index": n, "broker_ids": ids} for n, ids in enumerate(replicas)],
                "configs": [{"name": key, "value": value} for key, value in _TOPIC_CONFIGS.get(name, {}).items()],
            }
            self._topic_ids[name] = self.call("CreateTopics", topics=[topic]).topics[0].topic_id
            self.settle()  # one at a time, so that each replica always gets the same directory
        producer = {"producer_id": 999, "producer_epoch": 0}
        for (topic, partition), count in _RECORDS.items():
            for offset in range(count):
                record = (b"key%d" % offset, b"value%d" % offset, [("trace", b"t%d" % offset)])
                batch = build_batch([record], timestamp_ms=TIME_MS + 1000 * offset, base_sequence=offset, **producer)
                self._produce(topic, partition, batch)
        self.call("DeleteRecords", topics=[{"name": "orders", "partitions": [{"partition_index": 0, "offset": 2}]}])

    def _produce(self, topic, partition, batch, transactional_id=None):
        data = [{"name": topic, "partition_data": [{"index": partition, "records": bytes(batch)}]}]
        leader = _TOPICS[topic][partition][0]
        self.call("Produce", 11, to=leader, acks=-1, timeout=60_000, transactional_id=transactional_id, topic_data=data)

    def _add_consumer_groups(self):
        for group, offsets in _COMMITS.items():
            for (topic, partition), offset in offsets.items():
                commit = {"partition_index": partition, "committed_offset": offset, "committed_leader_epoch": 0}
                self.call("OffsetCommit", 9, group_id=group, topics=[{"name": topic, "partitions": [commit]}])
        joined = self.call(
            "JoinGroup",
            group_id="active",
            group_instance_id="static-1",
            session_timeout=int(_HOUR),
            rebalance_timeout=int(_HOUR),
            protocol_type="consumer",
            protocols=[{"name": "range", "metadata": _SUBSCRIPTION}],
        )
        self.names["member"] = joined.member_id
        self.call(
            "SyncGroup",
            3,
            group_id="active",
            generation_id=joined.generation_id,
            member_id=joined.member_id,
            assignments=[{"member_id": joined.member_id, "assignment": _ORDERS_0}],
        )
        self.call(
            "ConsumerGroupHeartbeat",
            group_id="modern",
            member_id="AAAAAAAAAAAAAAAAAAAAAQ",
            rebalance_timeout=int(_HOUR),
            subscribed_topic_names=["orders", "events"],
            topic_partitions=[],
        )

    def _add_share_groups(self):
        for group in ("workers", "idle", "spare"):
            self._configure(_GROUP, group, {"share.auto.offset.reset": "earliest"})
        self.settle()
        for group in ("workers", "idle", "spare"):
            topics = [
                {"topic_name": "orders", "partitions": [{"partition_index": n, "start_offset": 3} for n in (0, 1)]},
                {"topic_name": "events", "partitions": [{"partition_index": 0, "start_offset": 1}]},
            ]
            self.call("AlterShareGroupOffsets", group_id=group, topics=topics)
        self.call(
            "ShareGroupHeartbeat",
            group_id="workers",
            member_id="AAAAAAAAAAAAAAAAAAAAAg",
            subscribed_topic_names=["orders"],
            until=lambda response: response.assignment and response.assignment.topic_partitions,
        )

    def _add_transactions(self):
        """Open transactions in `payments`. Three hang, because their coordinator does not have the partition."""
        self._configure(_BROKER, "", {"transaction.partition.verification.enable": "false"})
        self.settle()
        for name, added, written in (("open", [0], [0]), ("stuck", [], [0, 1]), ("elsewhere", [1], [2])):
            producer = self.call("InitProducerId", 4, transactional_id=name, transaction_timeout=int(_HOUR))
            identity = {"producer_id": producer.producer_id, "producer_epoch": producer.producer_epoch}
            if added:
                fields = {"transactional_id": name, "topics": [{"name": "payments", "partitions": added}], **identity}
                self.call("AddPartitionsToTxn", 3, **{f"v3_and_below_{key}": each for key, each in fields.items()})
            for partition in written:
                record = (None, name.encode(), ())
                batch = build_batch([record], timestamp_ms=TIME_MS, base_sequence=0, transactional=True, **identity)
                self._produce("payments", partition, batch, name)

    def _add_settings(self):
        self._configure(_BROKER, "1", {"log.cleaner.backoff.ms": "20000"})
        for entity in ({"user": "alice"}, {"user": None}, {"client-id": "shop2"}, {"user": "bob", "client-id": "app"}):
            parts = [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()]
            rates = {"producer_byte_rate": 2e9, "consumer_byte_rate": 5e6}
            changes = [{"key": key, "value": rate} for key, rate in rates.items()]
            self.call("AlterClientQuotas", entries=[{"entity": parts, "ops": changes}])
        scram = {"name": "alice", "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": b"x" * 32}
        self.call("AlterUserScramCredentials", upsertions=[scram])
        literal, prefixed, read, write, deny, allow = 3, 4, 3, 4, 2, 3
        names = ("resource_type", "resource_name", "resource_pattern_type", "principal", "operation", "permission_type")
        acls = (
            (2, "orders", literal, "User:alice", read, allow),
            (2, "orders", literal, "User:bob", write, deny),
            (2, "ord", prefixed, "User:carol", write, allow),
            (3, "lagging", literal, "User:alice", read, allow),
        )
        self.call("CreateAcls", creations=[{"host": "*", **dict(zip(names, acl, strict=True))} for acl in acls])

    def _stop_one_broker(self):
        self._run("break", "stop", f"b{DOWN}")
        self.call("DescribeCluster", endpoint_type=1, until=lambda response: len(response.brokers) == len(LIVE))
        topics = [
            {"name": name, "partitions": [{"partition_index": n, "replicas": ids} for n, ids in enumerate(replicas)]}
            for name, replicas in _REASSIGNMENTS.items()
        ]
        self.call("AlterPartitionReassignments", topics=topics)
        self.settle()

    def _configure(self, resource_type, name, values):
        configs = [{"name": key, "value": value} for key, value in values.items()]
        resource = {"resource_type": resource_type, "resource_name": name, "configs": configs}
        self.call("IncrementalAlterConfigs", resources=[resource])

    def _run(self, *words):
        program = Path(sys.executable).with_name("fencepost")
        environment = {**os.environ, "FENCEPOST_HOME": str(self.home)}
        done = subprocess.run([program, *words], env=environment, check=False, capture_output=True, text=True)
        assert done.returncode == 0, f"fencepost {' '.join(words)} ended with {done.returncode}: {done.stderr}"
        return done.stdout


def _has_error(response):
    if isinstance(response, ErrorCode):
        return response is not ErrorCode.NONE
    if isinstance(response, tuple):
        return any(map(_has_error, response))
    return is_dataclass(response) and any(_has_error(getattr(response, each.name)) for each in fields(response))
