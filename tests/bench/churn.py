"""Measures a supervisor's memory while topics, groups and transactional IDs come and go. Not part of CI.

    python -m tests.bench.churn [ROUNDS]

Each round creates a topic, writes to it in a transaction, commits a group's offset, and deletes the topic. The group
and the transactional ID then expire. A client follows the stream of a live page. It exits with 1 if ten times the
rounds (100 by default) take more than 1.2 times the memory.
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import psutil
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from tests.bench.baseline import FENCEPOST

RATIO_MAX = 1.2
CONFIGS = {
    "offsets.retention.check.interval.ms": 1000,
    "offsets.topic.num.partitions": 1,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 1000,
    "transaction.state.log.num.partitions": 1,
    "transactional.id.expiration.ms": 5000,
}


def use_once(admin, config, number):
    name = f"scratch-{number}"
    admin.create_topics([NewTopic(name, 1, 1, config={"retention.ms": "600000"})])[name].result()
    producer = Producer(config | {"transactional.id": name})
    producer.list_topics(name)
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(name, b"tea")
    producer.commit_transaction()
    consumer = Consumer(config | {"group.id": name})
    consumer.assign([TopicPartition(name, 0, 0)])
    consumer.commit(consumer.poll(), asynchronous=False)
    consumer.close()
    admin.delete_topics([name])[name].result()


def follow_page(http):
    request = urllib.request.Request(f"{http['url']}/api/watch?cluster=default")
    request.add_header("Authorization", f"Bearer {http['token']}")
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as stream:
        while stream.read(1 << 16):
            pass


def measure(ready, rounds):
    """Yield the supervisor's resident megabytes after some rounds, and after ten times as many."""
    page = threading.Thread(target=follow_page, args=(ready["http"],), daemon=True)
    page.start()
    config = {"bootstrap.servers": ready["bootstrap"], "log_level": 0}
    admin = AdminClient(config)
    with ThreadPoolExecutor(20) as pool:
        for numbers in (range(rounds), range(rounds, 10 * rounds)):
            list(pool.map(partial(use_once, admin, config), numbers))
            assert page.is_alive(), "the page's stream has ended"
            yield psutil.Process(ready["supervisor_pid"]).memory_info().rss / 1e6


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
    print(f"{rounds} rounds: {early:.0f} MB; {10 * rounds} rounds: {late:.0f} MB; ratio {late / early:.2f}")
    return int(late > RATIO_MAX * early)


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
