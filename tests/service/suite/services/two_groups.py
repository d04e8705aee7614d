"""Copies each order to `invoices` in one group, and to `audit` in another.

After a failed write, a listener pauses, and then commits the order anyway.
"""

import os
import time
from threading import Thread

from confluent_kafka import Consumer, Producer

PAUSE_S = 20
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}


def copy_orders_to(topic):
    group = {"group.id": topic, "group.instance.id": topic}
    consumer = Consumer(brokers | group | {"enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    producer = Producer(brokers)
    errors = []
    while True:
        message = consumer.poll(0.1)
        if message is None or message.error():
            continue
        producer.produce(topic, message.value(), on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors.pop():
            time.sleep(PAUSE_S)
            producer = Producer(brokers)  # librdkafka remembers that a topic was denied
        consumer.commit(message, asynchronous=False)


for name in ("invoices", "audit"):
    Thread(target=copy_orders_to, args=[name]).start()
