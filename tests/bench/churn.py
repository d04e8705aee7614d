"""Measures a supervisor's and a page's memory while topics, groups and transactional IDs come and go. Not part of CI.

    python -m tests.bench.churn [ROUNDS]

Each round creates a topic, writes to it in a transaction, commits a group's offset, and deletes the topic. The group
and the transactional ID then expire. It also recreates a topic whose name stays in use. A live page is open in
Chromium. It exits with 1 if ten times the rounds (100 by default) take more than 1.2 times the supervisor's memory.

A page keeps whatever is on its timeline. Its heap grows for about 500 rounds, until it drops the older half.
No fault is injected. For an hour after one, the supervisor also keeps what a saved experiment needs of each topic.
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import psutil
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from tests.bench.baseline import FENCEPOST
from tests.ui.exported_site import browser_page

RATIO_MAX = 1.2
CONFIGS = {
    "offsets.retention.check.interval.ms": 1000,
    "offsets.topic.num.partitions": 1,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1000,
    "transaction.state.log.num.partitions": 1,
    "transactional.id.expiration.ms": 5000,
}


def create(admin, name):
    admin.create_topics([NewTopic(name, 1, 1, config={"retention.ms": "600000"})])[name].result()


def reused_name():
    return f"reused-{threading.get_ident()}"


def use_once(admin, config, number):
    name, reused = f"scratch-{number}", reused_name()
    admin.delete_topics([reused])[reused].result()
    create(admin, reused)
    create(admin, name)
    producer = Producer(config | {"transactional.id": name})
    producer.list_topics(name)
    producer.list_topics(reused)
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(name, b"tea")
    producer.produce(reused, b"tea")
    producer.commit_transaction()
    consumer = Consumer(config | {"group.id": name})
    consumer.assign([TopicPartition(name, 0, 0)])
    consumer.commit(consumer.poll(), asynchronous=False)
    consumer.close()
    admin.delete_topics([name])[name].result()


def heap_mb(page):
    """Return the size of a page's JavaScript heap, without garbage."""
    devtools = page.context.new_cdp_session(page)
    devtools.send("HeapProfiler.collectGarbage")
    return devtools.send("Runtime.getHeapUsage")["usedSize"] / 1e6


def measure(ready, rounds):
    """Yield the megabytes of the supervisor and of the page after some rounds, and after ten times as many."""
    config = {"bootstrap.servers": ready["bootstrap"], "log_level": 0}
    admin = AdminClient(config)
    with browser_page() as page, ThreadPoolExecutor(20, initializer=lambda: create(admin, reused_name())) as pool:
        page.goto(ready["http"]["ui"])
        page.wait_for_selector("#stage")
        for numbers in (range(rounds), range(rounds, 10 * rounds)):
            list(pool.map(partial(use_once, admin, config), numbers))
            supervisor_mb = psutil.Process(ready["supervisor_pid"]).memory_info().rss / 1e6
            yield supervisor_mb, heap_mb(page)


def main(rounds=100):
    up = [FENCEPOST, "up", "-d", "--json", "--rm", "-n", "1", "-c", "1", "--port", "0", "--http", "0"]
    up += ["--until-exit-of", str(os.getpid()), *(f"--config={name}={value}" for name, value in CONFIGS.items())]
    with tempfile.TemporaryDirectory() as home:
        run = partial(subprocess.run, env={**os.environ, "FENCEPOST_HOME": home}, stdout=subprocess.PIPE, check=True)
        ready = json.loads(run(up).stdout)
        try:
            early, late = measure(ready, rounds)
        finally:
            run([FENCEPOST, "down"])
    for name, early_mb, late_mb in zip(("supervisor", "page"), early, late, strict=True):
        print(f"{name}: {early_mb:.0f} MB after {rounds} rounds, {late_mb:.0f} MB after {10 * rounds}")
    ratio = late[0] / early[0]
    print(f"the supervisor's ratio: {ratio:.2f} (target: at most {RATIO_MAX})")
    return int(ratio > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
