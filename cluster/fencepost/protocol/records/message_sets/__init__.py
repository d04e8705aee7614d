"""Converts between record batches and the message sets of Kafka 0.10 and older (formats 0 and 1), as Kafka 3.9 does.

Only requests and responses have message sets. Logs always have format 2.
"""

from fencepost.protocol.records.message_sets.down_conversion import down_convert
from fencepost.protocol.records.message_sets.up_conversion import UpConverted, is_message_set, up_convert

__all__ = ["UpConverted", "down_convert", "is_message_set", "up_convert"]
