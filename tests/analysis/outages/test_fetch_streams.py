"""Readers that share a client ID are told apart by their connections, or else bound each other's waits."""

import pytest

from fencepost.analysis.logs.connections import ObservedConnection
from fencepost.analysis.outages.tracking.backlog import ReadyRecords
from fencepost.analysis.outages.tracking.fetch_streams import FetchStream, FetchStreams
from fencepost.base.ids import TopicPartition

SECOND = 1_000_000
ORDERS = TopicPartition("orders", 0)


class Partition:
    """The record with offset n is ready at n seconds. The group is assigned the partition at 1 s."""

    def __init__(self, *earlier):
        self.records = ReadyRecords()
        for offset in range(20):
            self.records.add(offset + 1, 1, offset * SECOND)
        self.streams = FetchStreams(ORDERS, [FetchStream(connection, 0, 0, 1) for connection in earlier], SECOND)
        self.streams.assign("member-1", SECOND)
        self.committed = None

    def fetch(self, connection, at_s, first=None):
        offsets = range(at_s if first is None else first, at_s + 1)
        return self.streams.fetched(connection, offsets, self.records, at_s * SECOND, self.committed)

    def unseen_s(self, at_s):
        return max(self.streams.rivals_waits_us(self.records, at_s * SECOND), default=0) / SECOND


def connection(opened_s=0, node="b1"):
    return ObservedConnection(node, "rdkafka", "127.0.0.1", opened_s * SECOND)


def test_connection_that_read_before_the_assignment_counts_only_after_a_jump():
    cache = connection()
    partition = Partition(cache)
    counted = [partition.fetch(cache, 1), partition.fetch(cache, 2), partition.fetch(cache, 3, first=0)]
    assert counted == [False, False, True]


def test_connection_that_begins_elsewhere_stops_counting_once_the_group_reads_on():
    partition, member, tool = Partition(), connection(), connection(3)
    partition.committed = 1
    fetches = (member, 1), (member, 2), (member, 3), (tool, 3, 0), (member, 4), (tool, 4)
    counted = [partition.fetch(*fetch) for fetch in fetches]
    assert (counted[-2:], partition.unseen_s(5)) == ([True, False], 0)


@pytest.mark.parametrize(("stalls_at_s", "unseen_s"), [(3, 5), (9, 0)])
def test_slower_of_two_rivals_bounds_the_wait(stalls_at_s, unseen_s):
    partition, one, other = Partition(), connection(), connection()
    for at_s in range(1, 9):
        partition.fetch(other, at_s)
        if at_s < stalls_at_s:
            partition.fetch(one, at_s)
    assert partition.unseen_s(8) == unseen_s


@pytest.mark.parametrize("node", ["b1", "b2"])
def test_new_connection_continues_a_reader_unless_the_old_one_fetches_again(node):
    partition, old, new = Partition(), connection(), connection(2, node)
    partition.fetch(old, 1)
    old.may_be_half_open = True
    for at_s in range(2, 9):
        partition.fetch(new, at_s)
    assert partition.unseen_s(8) == 0
    partition.fetch(old, 8, first=2)
    assert partition.unseen_s(8) == 6


def test_former_owner_with_a_fetch_in_flight_is_no_rival():
    partition, former, owner = Partition(), connection(), connection()
    partition.fetch(former, 1)
    partition.streams.assign("member-2", 2 * SECOND)
    for fetch in (owner, 2), (former, 2), (owner, 3), (owner, 4):
        partition.fetch(*fetch)
    assert partition.unseen_s(15) == 0


def test_outsider_that_finds_the_new_leader_first_hides_no_wait():
    cache, member = connection(), connection()
    partition, moved = Partition(cache), connection(2, "b2")
    for fetch in (cache, 1), (member, 1), *((moved, at_s) for at_s in range(2, 9)):
        partition.fetch(*fetch)
    assert partition.unseen_s(8) == 6


@pytest.mark.parametrize("committed", [None, 0])
@pytest.mark.parametrize("tool_exits", [False, True])
def test_reader_that_starts_before_the_first_fetch_of_a_member_hides_no_wait(committed, tool_exits):
    partition, tool, member = Partition(), connection(1), connection(8)
    partition.committed = committed
    for at_s in range(1, 8):
        partition.fetch(tool, at_s)
    tool.closed_us = 7 * SECOND if tool_exits else None
    partition.fetch(member, 8, first=0)
    if not tool_exits:
        partition.fetch(tool, 8)
    assert partition.fetch(member, 9)
    assert partition.unseen_s(9) == 7


def test_rival_that_has_exited_stops_counting_once_the_group_commits_past_it():
    partition, member, tool = Partition(), connection(), connection()
    partition.fetch(member, 1)
    partition.fetch(tool, 1)
    tool.closed_us = 2 * SECOND
    for at_s in range(2, 9):
        partition.committed = at_s
        partition.fetch(member, at_s)
    assert partition.unseen_s(8) == 0
