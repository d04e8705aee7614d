"""The changes of a partition are read from the records of Apache Kafka's metadata log."""

import struct

from fencepost.lab.targets.kafka.metadata_log import partition_changes
from fencepost.protocol.records import build_batch

TOPIC, PARTITION, PARTITION_CHANGE, FEATURE_LEVEL, CLEAR_ELR = 2, 3, 5, 12, 28
TOPIC_ID = bytes(range(16))
ORDERS_0 = struct.pack(">i", 0) + TOPIC_ID


def batch(time_s: int, kind: int, fields: bytes) -> bytes:
    return bytes(build_batch([(None, bytes([1, kind, 0]) + fields, ())], timestamp_ms=time_s * 1000))


def ids(*brokers: int) -> bytes:
    return struct.pack(f">B{len(brokers)}i", len(brokers) + 1, *brokers)


def tagged(fields: dict[int, bytes]) -> bytes:
    return bytes([len(fields)]) + b"".join(bytes([tag, len(value)]) + value for tag, value in fields.items())


def test_each_change_yields_the_whole_state_of_its_partition():
    log = [
        batch(1, FEATURE_LEVEL, b"\x02a\x00\x01"),
        batch(1, TOPIC, b"\x07orders" + TOPIC_ID),
        batch(2, PARTITION, ORDERS_0 + ids(1, 2) + ids(1, 2) + ids() + ids() + struct.pack(">i", 1)),
        batch(3, PARTITION_CHANGE, ORDERS_0 + tagged({0: ids(), 1: struct.pack(">i", -1), 6: ids(1), 7: ids(2)})),
        batch(4, CLEAR_ELR, b"\x06other"),
        batch(5, CLEAR_ELR, b"\x01"),
    ]
    assert list(partition_changes(b"".join(log))) == [
        (2, "orders-0", {"leader": 1, "isr": (1, 2), "elr": (), "replicas": (1, 2)}),
        (3, "orders-0", {"leader": -1, "isr": (), "elr": (1,), "replicas": (1, 2)}),
        (5, "orders-0", {"leader": -1, "isr": (), "elr": (), "replicas": (1, 2)}),
    ]
