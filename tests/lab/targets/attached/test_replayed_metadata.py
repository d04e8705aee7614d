"""What a restarted node replays changes nothing for a watcher that attached later."""

from __future__ import annotations

import pytest

from fencepost.analysis.cluster.state import ClusterState
from fencepost.base.trace.events import NodeStarted, PartitionMetadataApplied, TopicDeleted, Traced
from fencepost.lab.targets.local import trace_stream
from fencepost.lab.targets.local.replayed_metadata import KnownMetadata, ReplayFilter


def applied(topic, offset, epoch=0):
    return PartitionMetadataApplied(topic, 0, 1, epoch, epoch, (1, 2), (1, 2), (), offset)


def test_only_metadata_that_still_held_or_is_new_is_kept():
    replay = ReplayFilter(KnownMetadata.of_state([applied("orders", 50, epoch=1)]))
    history = [applied("orders", 5), TopicDeleted("orders", 6), applied("gone", 7), applied("orders", 8)]
    current = [applied("orders", 9, epoch=1), applied("orders", 51, epoch=2), TopicDeleted("orders", 52)]
    assert list(filter(replay.keeps, [*history, *current, TopicDeleted("gone", 52)])) == current


def test_node_that_replayed_the_last_change_is_not_behind_a_snapshot():
    state = ClusterState()
    for node_id, offset in ((1, 50), (2, 9)):
        state.apply(Traced(0, f"b{node_id}", NodeStarted(node_id, ("broker",))))
        state.apply(Traced(0, f"b{node_id}", applied("orders", offset)))
    assert state.behind() == ()
    state.apply(Traced(1, "b1", applied("orders", 51, epoch=1)))
    assert state.behind() == ("b2",)


@pytest.mark.parametrize(
    ("release", "is_watchable"),
    [("", False), ("0.9.0", False), ("0.10.0", True), ("0.10.3", True), ("0.11.0", False)],
)
def test_watcher_follows_only_its_own_minor_release(monkeypatch, release, is_watchable):
    monkeypatch.setattr(trace_stream, "__version__", "0.10.0")
    assert trace_stream.can_watch(release) == is_watchable
