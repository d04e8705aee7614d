"""A move between log directories keeps the log equal through truncation, deletion and crashes."""

from random import Random
from uuid import UUID

import pytest

from fencepost.base.config.configs import Configs
from fencepost.base.errors import ErrorCode, KafkaError, NodeHalted
from fencepost.base.ids import TopicPartition
from fencepost.base.log_dirs import folder_of
from fencepost.base.ports import DiskError, SilentTracer
from fencepost.protocol.long_work import finish
from fencepost.protocol.records import build_batch
from fencepost.server.metadata import MetadataImage, PartitionState, TopicState, delta_between
from fencepost.server.replication import LogDirectories, Replicas
from fencepost.server.replication.retention import delete_records
from fencepost.server.replication.truncation import handle_offset_out_of_range
from memory_disk import MemoryDisk

KEY, TOPIC_ID = TopicPartition("orders", 0), UUID(int=7)


class Crash(Exception):
    pass


class Broker:
    """One broker's replicas, with a stand-in for the controller."""

    def __init__(self, log_dirs="/disk1,/disk2", disk=None):
        self.disk = disk or MemoryDisk()
        self.state = PartitionState(TOPIC_ID, (1, 2), (1,), 1)
        self.start(log_dirs)

    def start(self, log_dirs="/disk1,/disk2"):
        configs = Configs.of({"log.dirs": log_dirs} if log_dirs else {})
        directories = LogDirectories.open(self.disk, configs, "cluster", 1, Random(len(self.disk.files)))
        self.replicas = Replicas(1, self.disk, configs, SilentTracer(), directories=directories)
        self.replicas.open_logs(0)
        self.replicas.rename_stray_logs(self._image(), 0)
        self.lead()

    def _image(self):
        return MetadataImage(
            1, 1, "cluster", {"orders": TopicState("orders", TOPIC_ID, (self.state,))}, {TOPIC_ID: "orders"}
        )

    def lead(self, leader=1, directories=None):
        epoch = self.state.leader_epoch + 1
        directories = directories or self.state.directories
        self.state = PartitionState(TOPIC_ID, (1, 2), (leader,), leader, epoch, epoch, directories=directories)
        self.replicas.apply(delta_between(MetadataImage.empty("cluster"), self._image()), 0, 0)

    def write(self, *values):
        for value in values:
            batch = build_batch([(None, value, ()), (None, value, ())], timestamp_ms=1)
            assert self.replicas.get(KEY).append(memoryview(batch), 1, 0, 1).error is ErrorCode.NONE

    def content(self):
        log = self.replicas.get(KEY).log
        return log.log_start_offset, log.read(log.log_start_offset, 10**6, log.log_end_offset, True)

    def begin_move(self):
        target = self.replicas.directories.find("/disk2")
        assert self.replicas.moves.start(self.replicas.get(KEY), target, 0) is ErrorCode.NONE

    def catch_up(self):
        future = self.replicas.moves.get(KEY)
        for _ in range(20):
            self.replicas.moves.copy(future, 1, 1)
        return future

    def finish_move(self):
        future = self.catch_up()
        self.lead(directories=((1, future.directory.directory_id),))
        self.replicas.moves.promote(future, 1)

    @property
    def directory(self):
        return self.replicas.directories.holding(KEY).path


def moving_broker():
    broker = Broker()
    broker.write(b"a", b"b", b"c")
    broker.begin_move()
    broker.catch_up()
    return broker


def test_copy_follows_a_truncation_that_new_records_have_hidden():
    broker = moving_broker()
    broker.lead(leader=2)
    handle_offset_out_of_range(broker.replicas.get(KEY), 0, 2)
    broker.lead()
    broker.write(b"x", b"y", b"z")
    before = broker.content()
    broker.finish_move()
    assert (broker.directory, broker.content()) == ("/disk2", before)


@pytest.mark.parametrize("event", ["move", "cancelled-move", "failed-directory", "shutdown"])
def test_log_that_the_broker_has_given_up_cannot_use_its_files(event):
    broker = moving_broker()
    replicas = broker.replicas
    current, future = replicas.get(KEY).log, replicas.moves.get(KEY).log
    give_up, logs = {
        "move": (broker.finish_move, [current, future]),
        "cancelled-move": (lambda: replicas.moves.cancel(KEY), [future]),
        "failed-directory": (lambda: replicas.get(KEY).disk_failed(DiskError()), [current, future]),
        "shutdown": (replicas.close, [current]),
    }[event]
    give_up()
    before = broker.disk.copy()
    for log in logs:
        for write in (log.roll, log.checkpoint, log.cleaning.allow_gaps):
            with pytest.raises(DiskError, match="no longer open"):
                write()
        with pytest.raises(KafkaError, match="no longer open"):
            log.read(0, 10**6, log.log_end_offset, True)
    assert broker.disk.files == before.files


def test_copy_starts_at_a_log_start_offset_inside_a_batch():
    broker = Broker()
    broker.write(b"a", b"b", b"c")
    delete_records(broker.replicas.get(KEY), 3)
    before = broker.content()
    broker.begin_move()
    broker.finish_move()
    broker.start()
    assert (broker.directory, broker.content()) == ("/disk2", before)


@pytest.mark.parametrize(("source", "target"), [("/disk1", "/disk2"), ("/disk2", "/disk1")])
def test_log_that_was_moved_by_hand_is_reported_lost_only_once(source, target):
    broker = moving_broker()
    if source == "/disk2":
        broker.finish_move()
    broker.replicas.moves.cancel(KEY)
    broker.replicas.close()
    broker.disk.rename(f"{folder_of(source)}/{KEY}", f"{folder_of(target)}/{KEY}")
    broker.start()
    assert (broker.directory, len(broker.replicas.lost_logs())) == (target, 1)
    broker.replicas.close()
    broker.start()
    assert broker.replicas.lost_logs() == []


def test_copy_does_not_replace_a_log_that_has_synced_more():
    broker = moving_broker()
    log = broker.replicas.get(KEY).log
    log.finish_flush(log.begin_flush(), 1)
    broker.finish_move()
    assert broker.directory == "/disk1"


@pytest.mark.parametrize("renames", [0, 1, 2])
def test_crash_at_any_rename_of_the_promotion_loses_nothing(renames, monkeypatch):
    broker = moving_broker()
    broker.write(b"d")
    before, rename, left = broker.content(), broker.disk.rename, [renames]

    def rename_until_crash(source, target):
        if left[0]:
            rename(source, target)
        left[0] -= 1
        if left[0] <= 0:
            raise Crash

    with monkeypatch.context() as patch, pytest.raises(Crash):
        patch.setattr(broker.disk, "rename", rename_until_crash)
        broker.finish_move()
    broker.start()
    if broker.replicas.moves.get(KEY):
        broker.finish_move()
    assert (broker.directory, broker.content()) == ("/disk2", before)
    assert not broker.disk.exists("log-dirs/disk1/orders-0")


def test_two_logs_of_one_partition_stop_the_broker_and_both_are_kept():
    broker = Broker()
    broker.write(b"a")
    for path in list(broker.disk.files):
        if "orders-0/" in path:
            broker.disk.replace(path.replace("disk1", "disk2"), bytes(broker.disk.files[path]))
    with pytest.raises(NodeHalted, match="orders-0 has a log in both /disk1 and /disk2"):
        broker.start()
    assert broker.disk.exists("log-dirs/disk1/orders-0") and broker.disk.exists("log-dirs/disk2/orders-0")


@pytest.mark.parametrize("log_dirs", ["", "/var/lib/kafka"])
def test_broker_that_gains_a_directory_keeps_its_logs(log_dirs):
    broker = Broker(log_dirs)
    broker.write(b"a")
    before = broker.content()
    assert broker.disk.exists("orders-0") and not broker.disk.exists("log-dirs")
    broker.start()
    assert (broker.directory, broker.content()) == ("/disk1", before)
    with pytest.raises(KafkaError, match=r"Set log\.dirs as it was"):
        broker.start(log_dirs)
    broker.start("/disk1")
    assert broker.content() == before


def test_retention_pauses_during_a_move():
    """`ReplicaManager.alterReplicaLogDirs` pauses the cleaner, and `LogManager.cleanupLogs` skips paused logs."""
    broker = Broker()
    broker.write(b"a")
    broker.begin_move()
    finish(broker.replicas.enforce_retention(10**12))
    assert broker.content()[0] == 0
    broker.replicas.moves.cancel(KEY)
    finish(broker.replicas.enforce_retention(10**12))
    assert broker.content()[0] == 2
