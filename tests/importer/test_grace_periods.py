"""`fencepost import` reads how long Kubernetes and Compose wait for a broker to stop."""

import pytest
import yaml

from fencepost.scenario import make_plan


def pod(seconds):
    return {"template": {"pod": {"terminationGracePeriodSeconds": seconds}}}


def strimzi(kafka, *pools):
    resources = [{"kind": "Kafka", "spec": {"kafka": {"config": {}, **kafka}}}]
    resources.append({"kind": "KafkaNodePool", "spec": {"replicas": 1, "roles": ["controller"], **pod(1)}})
    resources += [{"kind": "KafkaNodePool", "spec": {"replicas": 1, "roles": ["broker"], **pool}} for pool in pools]
    return yaml.safe_dump_all(resources)


def compose(**keys):
    return yaml.safe_dump({"services": {"kafka": {"image": "apache/kafka:4.2.0", **keys}}})


@pytest.mark.parametrize(
    ("text", "grace_s", "note"),
    [
        (strimzi({}, {}), 30, "shut down at once"),
        (strimzi(pod(120), {}), 120, ""),
        (strimzi(pod(120), pod(0)), 0, ""),
        (strimzi(pod(120), {"template": {"pod": {"priorityClassName": "high"}}}), 30, ""),
        (strimzi(pod(120), {"template": {"podSet": {}}}), 120, "pools with a template of their own"),
        (strimzi({}, pod(600), pod("45")), 45, "shortest grace period"),
        (strimzi({}, pod("$(GRACE)")), 30, "invalid value: terminationGracePeriodSeconds"),
        (compose(), 10, "shut down at once"),
        (compose(stop_grace_period="1m30s"), 90, ""),
        (compose(stop_grace_period="${GRACE:-2.5s}"), 2.5, ""),
        (compose(stop_grace_period="500ms"), 0.5, ""),
        (compose(stop_grace_period=45), 10, "invalid value: stop_grace_period"),
        (compose(stop_grace_period="1m", stop_signal="SIGKILL"), 0, ""),
    ],
    ids=range(13),
)
def test_grace_period_of_the_brokers_applies_to_every_stop(imported, text, grace_s, note):
    document, notes = imported(text)
    assert make_plan(document, "broker-restart").cluster.grace_us == grace_s * 1_000_000
    assert note in notes


def test_properties_do_not_say_how_a_broker_is_stopped(imported):
    document, notes = imported("node.id=1\nprocess.roles=broker")
    assert "restarts" not in document["cluster"]
    assert "grace" not in notes
