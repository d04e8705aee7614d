"""Sends each order to an HTTP API, and parks it in a topic if that fails or the order is invalid.

Usage: parker.py URL TOPICS [MISTAKE]. It also reads the topic `retry`, if that is named. With `retry,dead`, a second
failure goes to `dead`. With the mistake `unchecked`, it ignores the result of a write to the last topic. With
`in-memory`, it keeps failed orders in a list instead.
With AUDIT in the environment, it first copies each order to that topic.
"""

import http.client
import json
import os
import sys
import time
import urllib.request

from confluent_kafka import Consumer, KafkaException, Producer


def deliver(order):
    if json.loads(order).get("invalid"):
        return False
    try:
        opener.open(url, order, timeout=3).close()
    except (OSError, http.client.HTTPException):
        time.sleep(0.05)
        return False
    return True


def park(order, topic):
    if "in-memory" in mistakes:
        waiting.append(order)
        return
    errors = []
    try:
        producer.produce(topic, order, on_delivery=lambda error, _: errors.append(error))
    except KafkaException as error:  # librdkafka remembers that a topic was denied
        errors.append(error)
    producer.flush()
    is_ignored = "unchecked" in mistakes and topic == topics[-1]
    if any(errors) and not is_ignored:
        sys.exit(f"Cannot park an order: {errors}")


url, names, *mistakes = sys.argv[1:]
topics = names.split(",")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
group = {"group.id": "parker", "group.instance.id": os.environ["FENCEPOST_INSTANCE"]}
producer = Producer(brokers | {"enable.idempotence": True})
consumer = Consumer(brokers | group | {"enable.auto.commit": False, "auto.offset.reset": "earliest"})
consumer.subscribe(["orders", "retry"] if "retry" in topics else ["orders"])
waiting = []
while True:
    while waiting and deliver(waiting[0]):
        waiting.pop(0)
    message = consumer.poll(0.1)
    if message is not None and not message.error():
        if audit := os.environ.get("AUDIT"):
            park(message.value(), audit)
        if not deliver(message.value()):
            park(message.value(), topics[0] if message.topic() == "orders" else topics[-1])
        consumer.commit(message)
