"""Sample Kubernetes resources, and the racks that are imported from them."""

STRIMZI, CONFLUENT = "kafka.strimzi.io/v1", "platform.confluent.io/v1beta1"


def racks(document):
    return [broker.get("rack") for broker in document["cluster"]["brokers"]]
