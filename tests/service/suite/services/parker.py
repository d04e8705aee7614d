"""Sends each order to an HTTP API, and parks it in a topic if that fails or the order is invalid.

Usage: parker.py URL TOPICS [MISTAKE]. It also reads the topic `retry`, if that is named. With `retry,dead`, a second
failure goes to `dead`. With the mistake `unchecked`, it ignores the result of a write to the last topic. With
`in-memory`, it keeps failed orders in a list instead. With `skips`, it pauses the partition for a while after a failed
write to the last topic, and then goes on with the next order. With `acks=0` or `acks=1`, it writes to the last topic
with those acks. With RETRY_S in the environment, it repeats a failed write for that many seconds.
With AUDIT in the environment, it first copies each order to that topic. With HANG, it stops working after a failed
write instead of exiting. With HANG=closed, it closes its consumer first.
"""

import http.client
import json
import os
import sched
import signal
import sys
import time
import urllib.request

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

PAUSE_S = 20


def deliver(order):
    if json.loads(order).get("invalid"):
        return False
    try:
        opener.open(url, order, timeout=3).close()
    except (OSError, http.client.HTTPException):
        time.sleep(0.05)
        return False
    return True


def write(producer, topic, order):
    errors = []
    try:
        producer.produce(topic, order, on_delivery=lambda error, _: errors.append(error))
    except KafkaException as error:  # librdkafka remembers that a topic was denied
        errors.append(error)
    producer.flush()
    return errors


def park(order, topic):
    """Return whether the order may be committed."""
    if "in-memory" in mistakes:
        waiting.append(order)
        return True
    is_last = topic == topics[-1]
    deadline = time.monotonic() + float(os.environ.get("RETRY_S", "0"))
    while any(errors := write(last_producer if is_last else producer, topic, order)) and time.monotonic() < deadline:
        time.sleep(1)
    if not any(errors) or (is_last and "unchecked" in mistakes):
        return True
    if is_last and "skips" in mistakes:
        return False
    if hang := os.environ.get("HANG"):
        if hang == "closed":
            consumer.close()
        signal.pause()
    sys.exit(f"Cannot park an order: {errors}")


def pause_after(message):
    partition = TopicPartition(message.topic(), message.partition())
    consumer.pause([partition])
    timers.enter(PAUSE_S, 0, consumer.resume, [[partition]])


url, names, *mistakes = sys.argv[1:]
topics = names.split(",")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
brokers = {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"]}
group = {"group.id": "parker"}
if os.environ.get("HANG") != "closed":  # a static member does not leave its group when it closes
    group["group.instance.id"] = os.environ["FENCEPOST_INSTANCE"]
producer = Producer(brokers | {"enable.idempotence": True})
weak_acks = dict(mistake.split("=") for mistake in mistakes if mistake.startswith("acks="))
last_producer = Producer(brokers | weak_acks) if weak_acks else producer
consumer = Consumer(brokers | group | {"enable.auto.commit": False, "auto.offset.reset": "earliest"})
consumer.subscribe(["orders", "retry"] if "retry" in topics else ["orders"])
waiting = []
timers = sched.scheduler()
while True:
    timers.run(blocking=False)
    while waiting and deliver(waiting[0]):
        waiting.pop(0)
    message = consumer.poll(0.1)
    if message is not None and not message.error():
        if audit := os.environ.get("AUDIT"):
            park(message.value(), audit)
        next_topic = topics[0] if message.topic() == "orders" else topics[-1]
        if deliver(message.value()) or park(message.value(), next_topic):
            consumer.commit(message)
        else:
            pause_after(message)
