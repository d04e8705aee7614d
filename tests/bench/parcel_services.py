"""Three services in a chain, written with confluent-kafka: `parcel_services.py ROLE LOG [COMMIT]`.

The gateway and the tracker append the number of each record to their log, with the time.
"""

import os
import signal
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer

RATE = 4
COUNT = 100
MEMBER = {"auto.offset.reset": "earliest", "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}


def config(role):
    return {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "client.id": role}


def note(log, number):
    with open(log, "a") as file:
        print(number, time.monotonic(), file=file)


def gateway(log):
    producer, started_s = Producer(config("gateway")), time.monotonic()
    for number in range(COUNT):
        time.sleep(max(0, started_s + number / RATE - time.monotonic()))
        note(log, number)
        producer.produce("scans", str(number))
    producer.flush()
    signal.pause()


def messages(consumer, topic):
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.5)
        if message is not None and not message.error():
            yield message


def router(_log, commit):
    producer = Producer(config("router"))
    consumer = Consumer({**config("router"), **MEMBER, "group.id": "router", "enable.auto.commit": commit == "auto"})
    errors = []
    for message in messages(consumer, "scans"):
        producer.produce("events", message.value(), message.key(), on_delivery=lambda error, _: errors.append(error))
        if commit == "after":
            producer.flush()
            if error := errors.pop():
                raise KafkaException(error)
            try:
                consumer.commit(message, asynchronous=False)
            except KafkaException as error:  # the partition's next owner resumes at the previous commit
                print(error, file=sys.stderr)


def tracker(log):
    for message in messages(Consumer({**config("tracker"), **MEMBER, "group.id": "tracker"}), "events"):
        note(log, int(message.value()))


if __name__ == "__main__":
    {"gateway": gateway, "router": router, "tracker": tracker}[sys.argv[1]](*sys.argv[2:])
