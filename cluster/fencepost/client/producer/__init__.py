"""The producer. A record goes from `producer` through `accumulator` and `sender` to its partition's leader."""

from fencepost.client.producer.batch import RecordMetadata
from fencepost.client.producer.config import ProducerConfig
from fencepost.client.producer.producer import Producer

__all__ = ["Producer", "ProducerConfig", "RecordMetadata"]
