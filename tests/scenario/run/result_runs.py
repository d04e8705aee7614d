"""Runs a scenario from its text."""

from __future__ import annotations

from fencepost.scenario import make_plan, read_document, run_in_simulation

HEADER = """
lab: v2
name: result
duration: 6s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {replication-factor: 3}}
"""


def run(text, *overrides):
    return run_in_simulation(make_plan(read_document(HEADER + text), None, overrides), 1, "").result
