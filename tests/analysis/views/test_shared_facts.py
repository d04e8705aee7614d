"""What is on disk, and whether a client's error is current."""

import pytest
from tests.analysis.cluster.frame_story import Story

from fencepost.base.trace.clients import ProduceCompleted, RecordsFetched, RequestFailed
from fencepost.base.trace.events import LogFlushed, LogTruncated, NodeFaulted, NodeReady, WritebackConfigured

SECOND = 1_000_000
DURABLE = "replica/orders-0/b1/durable"


def wait(story, seconds):
    story.emit("b3", NodeReady(1), after_us=round(seconds * SECOND))


def written(*, has_writeback=True):
    """b1 has three old records and five new ones."""
    story = Story()
    if has_writeback:
        story.emit("lab", WritebackConfigured(2 * SECOND))
    story.metadata(1, 0, [1], 1)
    story.role("b1", "leader", 0)
    for offset in range(8):
        wait(story, 3 if offset == 3 else 0)
        story.append("b1", "leader", offset, 0)
    return story


@pytest.mark.parametrize(
    ("state", "flushed", "durable"), [("killed", 1, 8), ("powered-off", 1, 3), ("powered-off", 5, 5)]
)
def test_page_cache_is_written_back_only_while_the_broker_has_power(state, flushed, durable):
    story = written()
    story.emit("b1", LogFlushed("orders", 0, flushed))
    story.emit("lab", NodeFaulted("b1", state))
    wait(story, 9)
    assert story[DURABLE] == durable


def test_only_flushes_count_on_a_real_disk():
    story = written(has_writeback=False)
    story.emit("b1", LogFlushed("orders", 0, 2))
    wait(story, 60)
    assert story[DURABLE] == 2


@pytest.mark.parametrize("survivors", [6, 8])
def test_log_that_survived_a_power_loss_is_on_disk(survivors):
    story = written()
    story.emit("lab", NodeFaulted("b1", "powered-off"))
    story.role("b1", "follower", 1, end=survivors)
    assert story[DURABLE] == survivors


def test_record_at_a_reused_offset_waits_for_its_own_writeback():
    story = written()
    wait(story, 1.5)
    story.emit("b1", LogTruncated("orders", 0, from_offset=8, to_offset=2, leader_epoch=1))
    story.append("b1", "follower", 2, 1)
    wait(story, 1.5)
    assert story[DURABLE] == 2


def test_error_ends_with_a_success_of_the_same_request_and_partition():
    story = Story()
    story.emit("b1", RequestFailed("shop", "Produce", "NOT_ENOUGH_REPLICAS", partitions=("orders-0",)))
    story.emit("b1", ProduceCompleted("shop", "orders", 1, 0, 1, 0, -1))
    story.emit("b1", RecordsFetched("shop", "orders", 0, 0, 0, 1, 0, 1, 1))
    assert story["client/shop/failing"]
    story.emit("b1", ProduceCompleted("shop", "orders", 0, 0, 1, 0, -1))
    assert not story["client/shop/failing"] and story["client/shop/error"]


def test_missing_coordinator_counts_once_it_lasts_and_until_it_stops_recurring():
    story, error = Story(), RequestFailed("shop", "FindCoordinator", "COORDINATOR_NOT_AVAILABLE")
    story.emit("b1", error)
    assert not story["client/shop/failing"]
    story.emit("b1", error, after_us=2 * SECOND)
    assert story["client/shop/failing"]
    wait(story, 6)
    assert not story["client/shop/failing"]
