"""The running count of lost records, in a ledger that is compacted like a supervisor's."""

import pytest
from tests.analysis.outcomes.group_events import FAILOVER, stored, transaction, write
from tests.analysis.outcomes.traced_partition import BEGUN, append, commit, metadata, role

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState
from fencepost.analysis.logs import acknowledgements
from fencepost.base.trace.events import NodeStarted, TopicDeleted, Traced
from fencepost.base.trace.transactions import TransactionEnded


def ledger_after(steps, after_compaction=()):
    state = ClusterState()
    model = TraceModel(state, keeps_details=False, follows_reads=False)
    ledger = model.ledger
    started = [(f"b{number}", NodeStarted(number, ("broker",))) for number in (1, 2, 3)]
    for time_us, (node, event) in enumerate([*started, *BEGUN, *steps]):
        traced = Traced(time_us, node, event)
        model.apply(traced)
    ledger.acknowledgements.compact()
    model.apply(*(Traced(time_us, node, event) for node, event in after_compaction))
    return ledger


def transactions(count):
    """Each has one record, and a marker at the next offset."""
    for first in range(0, 2 * count, 2):
        yield transaction("Ongoing")
        yield from write(first, first + 1, transactional_id="shop", producer_id=0)
        yield transaction("PrepareCommit")
        yield append("b1", "leader", first + 1, first + 1)
        yield "b1", TransactionEnded("orders", 0, first + 1, 0, 0, True, first)
        yield commit("b1", first + 2)


def test_lost_records_stay_lost_when_their_topic_is_deleted_and_created_again():
    deleted = [*write(0, 2), *FAILOVER, *((node, TopicDeleted("orders", 5)) for node in ("b1", "b2", "b3"))]
    created = [metadata("b1", 1, 0, at=6), role("b1", "leader", 0, 0), *stored(0, 1)]
    assert [ledger_after(steps).acknowledgements.lost_total() for steps in (deleted, deleted + created)] == [2, 2]


@pytest.mark.thorough
@pytest.mark.parametrize("count", [100, 200])
def test_compaction_keeps_a_fixed_number_of_transactions_and_all_lost_ones(monkeypatch, count):
    monkeypatch.setattr(acknowledgements, "_TRANSACTIONAL_BATCHES_KEPT", 5)
    monkeypatch.setattr(acknowledgements, "_RANGES_KEPT", 20)
    (account,) = ledger_after(transactions(count)).acknowledgements._by_log.values()
    assert [len(offsets) for offsets in account.acknowledged.values()] == [20]
    assert ledger_after([*transactions(count), *FAILOVER]).acknowledgements.lost_total() == count


def test_loss_that_reaches_released_transactions_is_not_undercounted(monkeypatch):
    monkeypatch.setattr(acknowledgements, "_TRANSACTIONAL_BATCHES_KEPT", 1)
    monkeypatch.setattr(acknowledgements, "_RANGES_KEPT", 3)
    assert ledger_after(transactions(10)).acknowledgements.lost_total() == 0
    assert ledger_after(transactions(10), FAILOVER).acknowledgements.lost_total() is None
