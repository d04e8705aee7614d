"""Small scenarios whose clients have instances."""

from fencepost.base.trace.faults import ClientFaulted
from fencepost.scenario import make_plan, read_document, run_in_simulation

HEAD = """
lab: v2
name: instances
duration: 12s
cluster:
  brokers: 1
  controllers: 1
  config: {offsets.topic.num.partitions: 1, group.initial.rebalance.delay.ms: 0}
  topics: {orders: {partitions: 4}}
"""
SHOP = "produce: orders, rate: 2/s"
WORKER = "consume: orders, group: g, config: {auto.offset.reset: earliest, heartbeat.interval.ms: 500}"
CLIENTS = f"shop: {{{SHOP}, instances: 2}}, worker: {{{WORKER}, instances: 2}}"


def plan_of(steps="", expect="", clients=CLIENTS, overrides=()):
    text = f"{HEAD}clients: {{{clients}}}\nsteps: [{steps}]\nexpect: [{expect}]"
    return make_plan(read_document(text), None, overrides)


def run_of(*arguments, **keywords):
    return run_in_simulation(plan_of(*arguments, **keywords), 1, "")


def events(run, kind):
    return [traced.event for traced in run.trace if isinstance(traced.event, kind)]


def changes(run):
    return [f"{event.client} {event.state}" for event in events(run, ClientFaulted)]
