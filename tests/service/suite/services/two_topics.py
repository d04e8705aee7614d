"""Writes an invoice and a receipt for each order, and a dead letter for one that it cannot parse.

Its first argument is a JSON file with the client's configuration. Any others are topics whose errors it ignores.
"""

import json
import sys
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Producer

config, ignored_topics = json.loads(Path(sys.argv[1]).read_text()), sys.argv[2:]
producer = Producer(config | {"enable.idempotence": True, "linger.ms": 0})
group = {"group.id": "billing", "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
consumer = Consumer(config | group | {"auto.offset.reset": "earliest", "enable.auto.commit": False})


def send(topic, value):
    errors = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] and topic not in ignored_topics:
        raise KafkaException(errors[0])


consumer.subscribe(["orders"])
try:
    while True:
        if (order := consumer.poll(0.1)) is None or order.error():
            continue
        try:
            json.loads(order.value())
        except (TypeError, ValueError):
            send("dead", order.value())
        else:
            send("invoices", order.value())
            send("receipts", order.value())
        consumer.commit(order, asynchronous=False)
finally:
    consumer.close()
