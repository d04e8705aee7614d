"""The cluster and the views with which snapshots are compared."""

from functools import cache

from fencepost.base.trace.events import PhaseBegan
from fencepost.lab import LAB
from fencepost.scenario import make_plan, read_document, run_in_simulation

SHARED_CLUSTER = """
lab: v1
name: shared
duration: 5s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
clients:
  p1: {produce: orders, rate: 20/s, acks: 1}
  r1: {consume: orders, group: billing}
steps:
  - {id: split, at: 2s, partition: {old: ["leader(orders-0)", clients], new: [rest]}, for: 2s}
"""


@cache
def brokers_view(text, variant=None):
    """Return a cluster and its trace without the workloads' own events, and the span of the faults."""
    plan = make_plan(read_document(text), variant)
    trace = list(run_in_simulation(plan, 1, "again").trace)
    phases = {one.event.phase: one.time_us for one in trace if isinstance(one.event, PhaseBegan)}
    nodes = (*plan.cluster.node_names, LAB)
    seen = [one for one in trace if one.node in nodes and not isinstance(one.event, PhaseBegan)]
    return plan.cluster, seen, phases["faults"], phases["heal"]
