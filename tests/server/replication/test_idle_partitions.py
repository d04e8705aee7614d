"""Idle partitions, such as most of the internal ones, regain their full ISR on an overloaded machine."""

from __future__ import annotations

from unittest.mock import Mock

from replica_cluster import ReplicaCluster

from fencepost.server.storage.epochs import LeaderEpochs
from memory_disk import MemoryDisk


def test_follower_resends_all_positions_after_broker_epoch_change() -> None:
    """The leader keeps a broker epoch per partition, and never admits a follower with an old one to the ISR."""
    stream = ReplicaCluster(2).stream(2, 1)
    epoch = stream.send_request().broker_epoch
    requests = [stream.fetcher.request(each, 500, 1 << 20, 0) for each in (epoch, epoch + 1, epoch + 1)]
    assert [len(request.partitions) for request in requests] == [0, 1, 0]


def test_becoming_the_leader_of_an_idle_partition_does_not_wait_for_a_sync() -> None:
    """A sync per partition can outlast the broker's session: it is then fenced and elected again, endlessly."""
    disk = Mock(wraps=MemoryDisk())
    epochs = LeaderEpochs(disk, "orders-0")
    for epoch in (1, 2, 3):
        epochs.assign(epoch, 5)
    assert (LeaderEpochs(disk, "orders-0").entries, disk.replace.call_count) == (((3, 5),), 0)
    epochs.assign(4, 2)
    assert disk.replace.call_count == 1, "removing an epoch that may have had records is synced immediately"
