"""What a result says about the records of built-in clients."""

import pytest
from tests.scenario.run.evidence_runs import document

from fencepost.scenario import make_plan, run_in_simulation


def run(clients, steps, **keys):
    return run_in_simulation(make_plan({**document(""), "clients": clients, "steps": steps, **keys}), 1, "again").result


@pytest.mark.thorough
@pytest.mark.parametrize(("retries", "loses_response", "failed"), [(0, False, 1), (1, False, 1), (1, True, 0)])
def test_record_has_failed_only_if_every_attempt_was_rejected(retries, loses_response, failed):
    config = {"retries": retries, "enable.idempotence": False, "retry.backoff.ms": 1000}
    shop = {"produce": "orders", "library": "java", "count": 1, "starts": "100ms", "config": config}
    reject = {"id": "reject", "fail": "brokers", "apis": ["Produce"], "error": "NOT_ENOUGH_REPLICAS"}
    lose = {"id": "lose", "at": "0s", "lose-reply": "brokers", "apis": ["Produce"], "count": 1}
    steps = [lose, {**reject, "at": "500ms"}] if loses_response else [{**reject, "at": "0s"}]
    result = run({"shop": shop}, steps, duration="3s")
    assert (result.failed, result.unknown, result.records[0].rejected) == (failed, 1 - failed, failed)


@pytest.mark.thorough
def test_story_of_a_lost_record_has_the_reassignment_of_its_partition():
    cluster = {"brokers": 2, "controllers": 1, "profile": "fast", "topics": {"orders": {"replicas": [["b1"]]}}}
    steps = [
        {"id": "move", "at": "1s", "reassign": {"partition": "orders-0", "to": ["b2"]}},
        {"id": "wipe", "at": "4s", "wipe": "b2"},
    ]
    result = run({"shop": {"produce": "orders", "count": 1}}, steps, cluster=cluster, duration="6s")
    texts = [one.text for one in result.history.entries if "reassignment" in one.text]
    assert texts == ["A reassignment of orders-0 begins", "A reassignment of orders-0 ends"]
