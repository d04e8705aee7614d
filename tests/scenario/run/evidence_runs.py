"""Builds and runs small scenarios whose checks need evidence."""

from __future__ import annotations

from fencepost.analysis.report import RunResult
from fencepost.scenario import Document, make_plan, read_document, run_in_simulation

HEAD = """
lab: v1
name: evidence
duration: 2s
cluster:
  brokers: 3
  controllers: 1
  profile: fast
  config: {min.insync.replicas: 2, offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {partitions: 1, replication-factor: 3}}
"""


def document(text: str, *checks: str) -> Document:
    return {**read_document(HEAD + text), "expect": [{"id": f"c{n}", "finally": one} for n, one in enumerate(checks)]}


def run(text: str, *checks: str, overrides: tuple[str, ...] = ()) -> RunResult:
    return run_in_simulation(make_plan(document(text, *checks), None, overrides), 1, "again").result
