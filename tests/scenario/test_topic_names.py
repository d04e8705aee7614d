"""Kafka has three internal topics. Any other topic is a user's, even if its name begins with two underscores."""

import pytest

from fencepost.scenario import make_plan, run_in_simulation

ERASURE = [{"id": "crash", "at": "3s", "kill": "b2"}, {"id": "erase", "at": "3500ms", "wipe": "b2"}]


@pytest.mark.thorough
@pytest.mark.parametrize(("faults", "outcome"), [([], "holds"), (ERASURE, "violated")], ids=["kept", "lost"])
def test_created_topic_that_looks_internal_is_read_back(faults, outcome):
    document = {
        "lab": "v2",
        "name": "names",
        "duration": "4s",
        "cluster": {"brokers": 2, "controllers": 1, "topics": {"other": {"replicas": [["b1"]]}}},
        "clients": {"p1": {"produce": "__mine", "rate": "5/s", "acks": "all", "starts": "1s", "count": 5}},
        "steps": [{"id": "create", "at": "0s", "create-topic": {"topic": "__mine", "replicas": [["b2"]]}}, *faults],
        "expect": [{"id": "durable", "finally": "no-lost-acks"}],
    }
    result = run_in_simulation(make_plan(document), 1, "", is_hashing=False).result
    assert {check.id: check.outcome for check in result.checks}["durable"] == outcome
