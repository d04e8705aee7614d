"""`committed-offsets-kept` covers offsets that are committed in a transaction."""

import pytest

from fencepost.analysis.cluster.setting import Setting
from fencepost.analysis.invariants.invariant_set import InvariantSet
from fencepost.analysis.invariants.registry import INVARIANTS
from fencepost.base.trace.events import Traced
from fencepost.base.trace.groups import OffsetFetched, TxnOffsetResolved
from fencepost.base.trace.transactions import TransactionStateChanged


@pytest.mark.parametrize(
    ("state", "fetched", "violations"), [("CompleteCommit", 9, 0), ("CompleteCommit", 4, 1), ("PrepareCommit", 4, 0)]
)
def test_older_offset_is_a_violation_once_the_transaction_is_complete(state, fetched, violations):
    invariant = INVARIANTS["committed-offsets-kept"]()
    invariants = InvariantSet([invariant], Setting())
    events = [
        TxnOffsetResolved("g", "t", 0, 9, producer_id=1, is_commit=True),
        TransactionStateChanged("job", state, producer_id=1, producer_epoch=0),
        OffsetFetched("g", "t", 0, fetched, epoch=0),
    ]
    for time_us, event in enumerate(events):
        invariants.on_event(Traced(time_us, "b1", event))
    assert invariant.count == violations
