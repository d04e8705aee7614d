"""Simulates a scenario, and lists the causes that its result gives."""

from __future__ import annotations

from fencepost.scenario import make_plan, read_document, run_in_simulation

HEADER = """
lab: v2
name: causes
duration: 8s
cluster:
  controllers: 1
  profile: fast
  config: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
  topics: {orders: {replicas: [[b1, b2, b3]], config: {min.insync.replicas: 1}}}
"""


def simulate(text, *overrides):
    plan = make_plan(read_document(HEADER + text), None, overrides)
    return plan, run_in_simulation(plan, 1, "", is_hashing=False)


def reasons(result, anomaly):
    """Return the reasons for one anomaly in a result's JSON, after checking the references of all of them."""
    for one in result["anomalies"]:
        assert one["permitted"], one["sentence"]
        assert one["proof"] or one["cause"] == "unknown", one["sentence"]
        assert all(fact["events"] for fact in one["proof"]), one["proof"]
        assert not any(fact["text"].startswith(" ") for fact in one["proof"]), "a fact lacks its node"
        assert one["event"] == "; ".join(fact["text"] for fact in one["proof"])
    return [one["reason"] for one in result["anomalies"] if one["name"] == anomaly]
