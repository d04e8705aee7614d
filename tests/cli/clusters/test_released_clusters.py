"""`fencepost up` opens the data directory of each earlier release, and clients read all its records and offsets."""

import tarfile
import time

import pytest
from aiokafka.record.memory_records import MemoryRecords
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from tests.cli.command_line import ROOT, QuickShell, bootstrap, produce, read_all

RELEASED = ROOT / "tests" / "server" / "storage" / "released"
TIMEOUT_S = 60
COMMITTED_TRANSACTIONS = [f"t{transaction}-{number}".encode() for transaction in (0, 2) for number in range(5)]


class SampleShell(QuickShell):
    """Runs commands against the samples' cluster."""

    def run(self, *arguments):
        return super().run(*arguments, "--name", "compat")


def stored_records(data):
    """Decode a broker's user topics with aiokafka's reader, which is independent of the broker's."""
    partitions = {}
    for segment in sorted(data.glob("b1/[a-z]*-[0-9]/*.log")):
        topic, _, partition = segment.parent.name.rpartition("-")
        batches, records = MemoryRecords(segment.read_bytes()), partitions.setdefault((topic, int(partition)), [])
        while batches.has_next():
            if not (batch := batches.next_batch()).is_control_batch:
                records += [(one.offset, one.timestamp, one.key, one.value, one.headers) for one in batch]
    return partitions


def consume(servers, partitions, isolation):
    """Return the records of each partition, and the committed offset of the sample's group."""
    settings = {"group.id": "readers", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True}
    settings["fetch.wait.max.ms"] = 10  # only an empty response shows the end of a partition
    consumer = Consumer({"bootstrap.servers": servers, "isolation.level": isolation, **settings})
    records, unfinished = {key: [] for key in partitions}, set(partitions)
    try:
        consumer.assign([TopicPartition(*key, OFFSET_BEGINNING) for key in partitions])
        deadline_s = time.monotonic() + TIMEOUT_S
        while unfinished:
            assert time.monotonic() < deadline_s, unfinished
            if (one := consumer.poll(0.2)) is None:
                continue
            key = one.topic(), one.partition()
            if one.error() is None:
                records[key].append((one.offset(), one.timestamp()[1], one.key(), one.value(), one.headers() or []))
            else:
                assert one.error().code() == KafkaError._PARTITION_EOF
                unfinished.discard(key)
        return records, consumer.committed([TopicPartition("plain", 0)], TIMEOUT_S)[0].offset
    finally:
        consumer.close()


@pytest.mark.live
@pytest.mark.thorough
@pytest.mark.parametrize(
    ("release", "count"),
    [
        ("ecc2cb5", 330),
        ("fdc97b9", 329),
        ("16bf350", 329),
        ("7aba530", 329),
        ("3186b33", 329),
        ("1a96a38", 329),
        ("00c8ffe", 329),
        ("cdb1db7", 329),
        ("cd0b485", 329),
        ("d446b7c", 329),
        ("8304bc0", 329),
        ("c09599d", 329),
        ("0555ec8", 329),
        ("afa732f", 329),
        ("133bb43", 329),
        ("08fb34b", 329),
    ],
)
def test_released_cluster_serves_all_records_and_group_offsets(release, count, tmp_path):
    with tarfile.open(RELEASED / f"data-{release}.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    stored, shell = stored_records(tmp_path / "data"), SampleShell(tmp_path / "home")
    assert sum(map(len, stored.values())) == count
    # The samples age, so the default retention and compaction would remove their records and offsets.
    keep = ("log.retention.ms=-1", "log.cleaner.enable=false", "offsets.retention.minutes=2147483647")
    options = [f"--config={setting}" for setting in keep]
    try:
        started = shell.run("up", "--detach", "--port", "0", "--data-dir", str(tmp_path / "data"), *options)
        assert started.returncode == 0, started.stderr
        servers = bootstrap(shell)
        assert consume(servers, stored, "read_uncommitted") == (stored, 100)
        committed, _ = consume(servers, [("txn", 0)], "read_committed")
        assert [value for _, _, _, value, _ in committed["txn", 0]] == COMMITTED_TRANSACTIONS
        produce(shell, "txn", ["new"])
        assert read_all(shell, "txn", 11)[10:] == ["new"]
    finally:
        shell.run("down")
