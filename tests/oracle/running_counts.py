"""Compares a result, which the oracle checks, with the counts that conditions read while a cluster runs."""

from tests.oracle.comparison import Disagreement

from fencepost.analysis.clients.trace_model import TraceModel
from fencepost.analysis.cluster.state import ClusterState


def running_counts(trace, result):
    """Yield the disagreements. The ledger is compacted as it grows, like that of a supervisor."""
    state = ClusterState()
    model = TraceModel(state, keeps_details=False, follows_reads=False)
    ledger = model.ledger
    for number, traced in enumerate(trace):
        model.apply(traced)
        if number % 500 == 0:
            ledger.acknowledgements.compact()
    if (lost := ledger.acknowledgements.lost_total()) not in (None, result["lost"]):
        yield Disagreement("wrong-count", "condition lost", str(result["lost"]), str(lost))
    if (acked := sum(topic["acked"] for topic in result["topics"])) != result["acked"]:
        yield Disagreement("wrong-count", "condition acked", str(acked), str(result["acked"]))
