"""Hand-written events of producers and consumer groups."""

from tests.analysis.outcomes.traced_partition import BEGUN, append, commit, metadata, role
from tests.scenario.run.evidence_runs import document

from fencepost.analysis.outcomes.scope import CheckScope
from fencepost.base.trace import clients, groups, transactions
from fencepost.base.trace.events import (
    Traced,
)
from fencepost.scenario import make_plan
from fencepost.scenario.language.planning.plan import PlannedCheck
from fencepost.scenario.run.checks.evaluation import evaluate_trace


def evaluate(name, steps, step_us=1, **scope):
    trace = [Traced(index * step_us, node, event) for index, (node, event) in enumerate([*BEGUN, *steps])]
    check = PlannedCheck(name, "finally", name, name, None, None, None, None, "holds", scope=CheckScope(**scope))
    return evaluate_trace(make_plan(document("")).cluster, trace, [check])


def write(first, end, client="shop", *, acks=1, node="b1", epoch=0, checksum=0, **appended):
    batch = client, "orders", 0, first, end - first, epoch, acks, checksum or first + 100 * epoch + 1
    return [
        append(node, "leader", first, end - 1, epoch),
        (node, clients.ProduceAppended(*batch, **appended)),
        (node, clients.ProduceCompleted(*batch, responded=acks != 0, producer_id=appended.get("producer_id", -1))),
    ]


def stored(first, end):
    return [*write(first, end), commit("b1", end)]


def fetch(first, end, connection=1, node="b1", epoch=0):
    offsets = first, end - 1, end - first
    return node, clients.RecordsFetched("app", "orders", 0, *offsets, epoch, end, end, connection=connection)


def lookup(timestamp, offset, connection=1, node="b1"):
    return node, clients.OffsetListed("app", "orders", 0, timestamp, offset, connection)


def join(committed, member="m1"):
    return [
        ("b1", groups.GroupAssigned("billing", 1, member, ("orders-0",), "app")),
        ("b1", groups.OffsetFetched("billing", "orders", 0, committed, 0, "app")),
    ]


def committed(offset):
    return "b1", groups.OffsetCommitted("billing", 1, "orders", 0, offset, 0, "app")


def processed(*offsets):
    return [("lab", clients.RecordProcessed("billing", "orders", 0, offset)) for offset in offsets]


REUSED = [append("b2", "follower", 0, 1), metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 2)]

FAILOVER = [metadata("b2", 2, 1, (2,), at=2), role("b2", "leader", 1, 0)]


def transaction(state):
    return "b2", transactions.TransactionStateChanged("shop", state, 0, 0)
