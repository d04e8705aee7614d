"""The model of a running cluster does not keep the errors of a topic that it has forgotten."""

from __future__ import annotations

from fencepost.analysis.cluster.deleted_names import DeletedNames
from fencepost.analysis.outcomes.evidence import Evidence
from fencepost.base.ids import TopicPartition
from fencepost.base.trace.clients import RequestFailed
from fencepost.base.trace.events import Traced


def test_out_of_range_errors_are_forgotten_with_their_topic() -> None:
    reads = Evidence(0).ledger.reads
    event = RequestFailed("c1", "Fetch", "OFFSET_OUT_OF_RANGE", partitions=("orders-0", "orders-eu-0"))
    reads.handlers[event.kind](Traced(time_us=5, node="b1", event=event), event)
    reads.forget(DeletedNames(frozenset({"orders"}), frozenset(), frozenset(), {}))
    assert reads._last_out_of_range_us("c1", TopicPartition("orders", 0)) == -1
    assert reads._last_out_of_range_us("c1", TopicPartition("orders-eu", 0)) == 5
