"""The CPU time of features on a small input and on a large one, which shows growth that is worse than linear.

    python -m tests.bench.growth [CASE...]

A time includes the command, its workers, and the cluster or registry that serves it, which needs Linux. With BASELINE,
another installation runs each case too, unless it lacks the feature. A case that is stopped at the limit shows `>`.
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import psutil
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from tests.bench.baseline import programs
from tests.bench.clusters import NODES, create_topic, fencepost_cluster
from tests.bench.measures import processor_s, produce_and_wait
from tests.bench.project_file import write_records
from tests.bench.service_suite import BILLING, edited_source

LIMIT_S = 75
"""The CPU time at which one process is stopped."""

CONSUMED_RECORDS = 1000
_PR_SET_CHILD_SUBREAPER = 36
_VERDICT_CODES = (0, 1, 3)
_QUIET = {"log_level": 0}  # a client logs errors when its cluster stops

Document = dict[str, Any]


class OverLimit(Exception):
    """A command used more than `LIMIT_S`."""


def cpu_s() -> float:
    """Return the CPU time of all descendants so far, whether they have ended or not."""
    running_s = 0.0
    for process in psutil.Process().children(recursive=True):
        with contextlib.suppress(psutil.NoSuchProcess):
            running_s += sum(process.cpu_times()[:4])
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    return running_s + ended.ru_utime + ended.ru_stime


def timed(work: Callable[[], object]) -> float:
    before_s = cpu_s()
    work()
    return cpu_s() - before_s


def command(program: str, *words: object, codes: tuple[int, ...] = (0,)) -> float:
    """Run a command, and return its CPU time. Raises OverLimit."""
    limit = partial(resource.setrlimit, resource.RLIMIT_CPU, (LIMIT_S, LIMIT_S))
    before_s = cpu_s()
    done = subprocess.run([program, *map(str, words)], capture_output=True, text=True, check=False, preexec_fn=limit)
    used_s = cpu_s() - before_s
    if done.returncode < 0 and used_s > LIMIT_S - 1:
        raise OverLimit
    assert done.returncode in codes, done.stdout[-1000:] + done.stderr[-1000:]
    return used_s


def request(url: str, method: str, body: Document | None = None, token: str = "") -> Any:
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    content = None if body is None else json.dumps(body).encode()
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(urllib.request.Request(url, content, headers, method=method)) as response:
        return json.load(response)


def saved(name: str, document: Document) -> str:
    Path(name).write_text(json.dumps(document))
    return name


# --- the simulator ---------------------------------------------------------------------------------


def failover(partitions: int = 3, rate: int = 10) -> Document:
    return {
        "lab": "v2",
        "name": "growth",
        "duration": "8s",
        "cluster": {"controllers": 1, "topics": {"t": {"partitions": partitions, "replication-factor": 3}}},
        "clients": {
            "p1": {"produce": "t", "rate": f"{rate}/s", "config": {"linger.ms": 20}},
            "r1": {"consume": "t", "group": "g"},
        },
        "steps": [{"id": "crash", "at": "4s", "kill": "leader(t-0)", "for": "2s"}],
        "expect": [{"id": "durable", "finally": "no-lost-acks"}],
    }


def simulate(program: str, scenario: Document, *flags: str) -> float:
    return command(program, "run", saved("growth.yaml", scenario), *flags, codes=_VERDICT_CODES)


def with_check(program: str, partitions: int, **check: str) -> float:
    scenario = failover(partitions, rate=100)
    scenario["expect"] += [{"id": "more", **check}] if check else []
    return simulate(program, scenario, "--no-report")


def members(program: str, count: int) -> float:
    scenario = failover(count)
    scenario["clients"] |= {f"r{number + 1}": {"consume": "t", "group": "g"} for number in range(count)}
    return simulate(program, scenario)


def kills(program: str, count: int) -> float:
    scenario = failover(rate=5) | {"duration": f"{2 * count + 4}s"}
    scenario["cluster"]["profile"] = "fast"
    scenario["steps"] = [{"at": f"{2 * n + 2}s", "kill": f"b{n % 3 + 1}", "for": "1s"} for n in range(count)]
    return simulate(program, scenario)


def account_of_records(program: str, rate: int) -> float:
    return simulate(program, failover(rate=rate))


def account_of_partitions(program: str, partitions: int) -> float:
    return simulate(program, failover(partitions, rate=partitions))


def deployment(program: str, instances: int) -> float:
    """The number of restarts grows with the instances, and each restart concerns all of them."""
    scenario = failover(instances) | {"duration": f"{instances // 2 + 12}s"}
    scenario["clients"]["r1"]["instances"] = instances
    scenario["steps"] = [{"at": "6s", "rolling-restart": "r1", "down": "200ms", "up": "200ms"}]
    return simulate(program, scenario)


def instances(program: str, count: int) -> float:
    scenario = failover(count)
    scenario["clients"]["r1"]["instances"] = count
    scenario["steps"] = [{"at": "6s", "stop": "one(r1)", "for": "1s"}]
    return simulate(program, scenario)


def one_producer() -> Document:
    scenario = failover(partitions=1, rate=5) | {"duration": "3s"}
    scenario["cluster"]["profile"] = "fast"
    scenario["clients"] = {"p1": {"produce": "t", "rate": "5/s", "config": {"request.timeout.ms": 200}}}
    scenario["steps"] = [{"at": "1s", "kill": "leader(t-0)"}]
    return scenario


def vary(program: str, count: int) -> float:
    values = ",".join(map(str, range(count)))
    return simulate(program, one_producer(), f"--vary=linger.ms={values}", "--seeds=1", "--jobs=1")


def vary_range(program: str, width_ms: int) -> float:
    scenario = one_producer() | {"expect": [{"id": "no-errors", "finally": "failed(p1) == 0"}]}
    return simulate(program, scenario, f"--vary=delivery.timeout.ms=300..{300 + width_ms}", "--jobs=1")


# --- teaching and testing --------------------------------------------------------------------------


def grade(program: str, students: int) -> float:
    """One student in ten has an answer that no other has."""
    Path("class").mkdir()
    for number in range(students):
        parts = {"clients/p1/acks": "1", "clients/p1/config": f"linger.ms: {number // 10}"}
        answers = {"format": "fencepost-progress", "student": f"s{number}", "exercises": {"each-order-once": parts}}
        saved(f"class/{number}.json", answers)
    used_s = command(program, "grade", "class", "--output", "grades.csv")
    assert Path("grades.csv").read_text().count('"not solved"') == students
    return used_s


def export(program: str, count: int) -> float:
    files = [saved(f"own-{number}.yaml", one_producer() | {"name": f"own-{number}"}) for number in range(count)]
    return command(program, "export", "site", *files, "--only=none", "--jobs=1")


def quick_test(program: str, rate: int) -> float:
    Path("billing.py").write_text(edited_source(BILLING))
    options = ["--quick", f"--rate={rate}/s", *BILLING.options.split()]
    return command(program, "test", *options, "--", sys.executable, "billing.py", codes=_VERDICT_CODES)


# --- a running cluster -----------------------------------------------------------------------------


def project_file(program: str, topics: Document, *, is_repeated: bool = False) -> float:
    cluster = {"brokers": NODES, "combined": True, "topics": topics}
    file = saved("dev.yaml", {"lab": "v2", "name": "growth", "cluster": cluster})
    with fencepost_cluster(program=program) as peer:
        apply = partial(command, program, "up", "-d", "--name", peer.cluster, "--from", file)
        first_s = apply()
        return apply() if is_repeated else first_s


def project_topics(program: str, count: int, *, is_repeated: bool = False) -> float:
    topics = {f"topic-{number}": {"replication-factor": NODES} for number in range(count)}
    return project_file(program, topics, is_repeated=is_repeated)


def project_records(program: str, count: int) -> float:
    return project_file(program, {"orders": write_records(Path("orders.jsonl"), count)})


def consumed(program: str, partitions: int) -> float:
    """librdkafka has no fetch sessions, so each record causes a fetch that lists all of a broker's partitions."""
    with fencepost_cluster(program=program) as peer:
        create_topic(peer, "wide", partitions)
        producer = Producer({"bootstrap.servers": peer.bootstrap, "linger.ms": 0} | _QUIET)
        with contextlib.closing(Consumer({"bootstrap.servers": peer.bootstrap, "group.id": "g"})) as consumer:
            consumer.assign([TopicPartition("wide", number, 0) for number in range(partitions)])

            def relay(count: int) -> None:
                for number in range(count):
                    produce_and_wait(producer, "wide", number % partitions, [b"x" * 100])
                    message = consumer.poll(30)
                    assert message is not None and message.error() is None

            relay(CONSUMED_RECORDS)  # a partition's first record also creates its files
            before_s = processor_s(peer)
            relay(CONSUMED_RECORDS)
            return processor_s(peer) - before_s


def describe_groups(program: str, count: int) -> float:
    with fencepost_cluster(program=program) as peer:
        create_topic(peer, "t")
        admin = AdminClient({"bootstrap.servers": peer.bootstrap} | _QUIET)
        for group in (f"g{number}" for number in range(count)):
            offsets = ConsumerGroupTopicPartitions(group, [TopicPartition("t", 0, 0)])
            admin.alter_consumer_group_offsets([offsets])[group].result()
        return command(program, "consumer-groups", "--bootstrap-server", peer.bootstrap, "--describe", "--all-groups")


def verify(program: str, count: int) -> float:
    with fencepost_cluster("--trace", "--http=0", "--topic=in:3:3", "--topic=out:3:3", program=program) as peer:
        producer = Producer({"bootstrap.servers": peer.bootstrap} | _QUIET)
        for topic in ("in", "out"):
            for number in range(count):
                producer.produce(topic, b"tea", f"order-{number}")
            producer.flush()
        config = {"bootstrap.servers": peer.bootstrap, "group.id": "g", "auto.offset.reset": "earliest"}
        with contextlib.closing(Consumer(config)) as consumer:
            consumer.subscribe(["in"])
            while count:
                count -= len(consumer.consume(1000, 0.5))
        goal = {"goal": {"group": "g", "input": "in", "output": "out"}}
        return timed(partial(request, f"{peer.http['url']}/api/v1/verify", "POST", goal, peer.http["token"]))


@contextlib.contextmanager
def registry(program: str) -> Iterator[str]:
    words = [program, "schema-registry", "--port", "0", "--file", "schemas.json"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
        try:
            yield next(found[0] for line in server.stdout if (found := re.search(r"http://[\d.]+:\d+", line)))
        finally:
            server.terminate()


def register(program: str, count: int) -> float:
    fields = [{"name": f"f{number}", "type": "string"} for number in range(20)]
    with registry(program) as url:
        before_s = cpu_s()
        for number in range(count):
            schema = json.dumps({"type": "record", "name": f"R{number}", "fields": fields})
            request(f"{url}/subjects/s{number}/versions", "POST", {"schema": schema})
        return cpu_s() - before_s


class Case(NamedTuple):
    unit: str
    small: int
    large: int
    measure: Callable[[str, int], float]
    needs: str = ""
    """A text in the output of `fencepost schema` that shows that an installation has the feature."""


def _check(**check: str) -> Case:
    return Case("partitions", 10, 1000, partial(with_check, **check))


_SINCE_0_12 = "value-schema"
CASES = {
    "no-check": _check(),
    "isr-full": _check(eventually="isr-full", within="30s", of="crash"),
    "group-lag": _check(always="lag(group:g) < 100000"),
    "client-lag": _check(always="lag(r1) < 100000"),
    "broker-metric": _check(always="metric(UnderReplicatedPartitions) < 100000"),
    "controller-metric": _check(always="metric(OfflinePartitionsCount) < 100000"),
    "replica-metric": _check(always="metric(LogEndOffset) < 100000"),
    "members": Case("members", 3, 300, members),
    "kills": Case("kills", 2, 200, kills),
    "account-records": Case("records/s", 50, 5000, account_of_records),
    "account-partitions": Case("partitions", 10, 1000, account_of_partitions),
    "instances": Case("instances", 3, 300, instances, _SINCE_0_12),
    "deployment": Case("instances", 1, 100, deployment, _SINCE_0_12),
    "vary": Case("values", 2, 200, vary),
    "range": Case("ms wide", 4000, 400_000, vary_range, _SINCE_0_12),
    "grade": Case("students", 3, 300, grade),
    "export": Case("scenarios", 1, 100, export),
    "test-quick": Case("records/s", 10, 1000, quick_test),
    "project-topics": Case("topics", 10, 1000, project_topics, _SINCE_0_12),
    "project-again": Case("topics", 10, 1000, partial(project_topics, is_repeated=True), _SINCE_0_12),
    "project-records": Case("records", 1000, 100_000, project_records, _SINCE_0_12),
    "consumer": Case(f"partitions, {CONSUMED_RECORDS:,} records", 3, 1000, consumed),
    "describe-groups": Case("groups", 3, 300, describe_groups),
    "verify": Case("records", 300, 30_000, verify),
    "register": Case("schemas", 10, 1000, register),
}


def cell(program: str, case: Case, size: int) -> str:
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        try:
            return f"{case.measure(program, size):.2f}"
        except OverLimit:
            return f">{LIMIT_S}"


def main(*names: str) -> None:
    """Print the table in Markdown."""
    if unknown := set(names) - set(CASES):
        sys.exit(f"There is no case {min(unknown)}. Choose from {', '.join(CASES)}.")
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  # a detached cluster becomes a child of this process
    began_s = time.monotonic()
    with tempfile.TemporaryDirectory() as home:
        os.environ["FENCEPOST_HOME"] = home
        schemas = {program: subprocess.check_output([program, "schema"], text=True) for program in programs()}
        for program in schemas:
            cell(program, CASES["members"], 1)  # fills the bytecode cache
        titles = ["small", "large", "baseline, small", "baseline, large"][: 2 * len(schemas)]
        print(f"| CPU time, s | sizes | {' | '.join(titles)} |\n| --- | --- |{' ---: |' * len(titles)}")
        for name in names or CASES:
            case, cells = CASES[name], []
            for program, schema in schemas.items():
                sizes = (case.small, case.large)
                cells += [cell(program, case, size) if case.needs in schema else "–" for size in sizes]
            print(f"| {name} | {case.small:,} and {case.large:,} {case.unit} | {' | '.join(cells)} |", flush=True)
    print(f"\nThis took {time.monotonic() - began_s:.0f} s, with a load average of {os.getloadavg()[0]:.1f}.")


if __name__ == "__main__":
    main(*sys.argv[1:])
