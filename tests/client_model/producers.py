"""Creates a producer for simulated brokers."""

from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.producer import Producer
from fencepost.lab.client.kafka_client import split_address


def new_producer(sim, properties):
    config = ProducerConfig.from_properties({"client.id": "app", **properties})
    return Producer(config, [split_address(address) for address in sim.bootstrap.split(",")])
