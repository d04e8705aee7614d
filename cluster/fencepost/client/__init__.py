"""A model of Apache Kafka 4.2's Java client, for workloads and for Fencepost's own reads and writes.

It has that client's config names, defaults and behavior under faults. State machines take the time as an argument, in
milliseconds, and do no I/O. `connection`, `network` and the classes that applications call drive them with asyncio.

With other configs and `rules`, the same client is a model of librdkafka.
"""
