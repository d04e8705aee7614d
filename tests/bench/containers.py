"""The image's costs: an idle Compose project beside its nodes, and the start of one broker beside Apache Kafka's.

    python -m tests.bench.containers start          needs Java and Kafka's jars, but no engine
    python -m tests.bench.containers idle [IMAGE]   needs the image, and an engine on this Linux machine

Both brokers start as processes, from an empty directory until a topic can be created. The time that an engine takes to
create a container would be the same for both. Exits with 1 if a target is missed.
"""

from __future__ import annotations

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

import psutil
from tests.bench.baseline import FENCEPOST
from tests.bench.clusters import KAFKA, KAFKA_HEAP_MB, Peer
from tests.bench.measures import processor_s
from tests.doubles.apache_kafka import StandaloneKafka
from tests.lab.targets.docker.compose_project import running_project

from fencepost.lab.targets.docker.engine import IMAGE, open_engine
from fencepost.lab.targets.kafka.cluster import free_ports
from fencepost.lab.targets.kafka.distribution import KafkaDistribution, find_distribution
from fencepost.tools.admin.topics import create_topic
from fencepost.tools.client.protocol_client import ProtocolClient

START_RATIO_MAX = 0.2
IDLE_RATIO_MAX = 2.0
SETTLE_S = 10.0
IDLE_S = 60.0
START_FIGURES = ("time, s", "memory, MB", "CPU time, s")


@contextmanager
def _fencepost(directory: Path) -> Iterator[Peer]:
    port, controller = free_ports(2)
    variables = {
        "FENCEPOST_HOME": str(directory),
        "FENCEPOST_READY_FILE": str(directory / "ready"),
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@127.0.0.1:{controller}",
        "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}",
        "KAFKA_LOG_DIRS": str(directory / "data"),
    }
    with subprocess.Popen([FENCEPOST, "container"], env=os.environ | variables, stderr=subprocess.DEVNULL) as node:
        try:
            while not (directory / "ready").exists():
                assert node.poll() is None, "the node did not start"
                time.sleep(0.01)
            yield Peer("Fencepost", f"127.0.0.1:{port}", (node.pid,))
        finally:
            node.kill()


@contextmanager
def _kafka(distribution: KafkaDistribution, directory: Path) -> Iterator[Peer]:
    """Format and start a node, as Kafka's images do."""
    cluster = StandaloneKafka(distribution, directory, 1, heap_mb=KAFKA_HEAP_MB, is_full_size=True)
    try:
        cluster.start()
        yield Peer(KAFKA, cluster.bootstrap, (cluster.nodes[0].pid(),))
    finally:
        cluster.kill_node(cluster.nodes[0])


def _start_cost(start: Callable[[Path], AbstractContextManager[Peer]]) -> tuple[float, float, float]:
    began_s, children_s = time.perf_counter(), _ended_children_s()
    with (
        tempfile.TemporaryDirectory() as directory,
        start(Path(directory)) as peer,
        ProtocolClient(peer.bootstrap, 60_000) as client,
    ):
        client.wait_for_brokers(1, 60)
        create_topic(client, "first", 1, 1, None, configs={}, if_not_exists=False)
        resident_mb = psutil.Process(*peer.pids).memory_info().rss / 2**20  # with the libraries that others share here
        return time.perf_counter() - began_s, resident_mb, processor_s(peer) + _ended_children_s() - children_s


def _ended_children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def compare_starts(repeats: int) -> bool:
    """Print the medians of alternating starts, and return whether they meet the target."""
    distribution = find_distribution()
    ours, theirs, ratios = [], [], []
    for _ in range(repeats):
        theirs.append(_start_cost(lambda directory: _kafka(distribution, directory)))
        ours.append(_start_cost(_fencepost))
    for column, name in enumerate(START_FIGURES):
        own, other = (statistics.median(row[column] for row in rows) for rows in (ours, theirs))
        ratios.append(own / other)
        print(f"{name}: Fencepost {own:.2f}, Kafka {other:.2f}, ratio {own / other:.3f} (target: {START_RATIO_MAX})")
    return max(ratios) <= START_RATIO_MAX


def compare_idle(image: str) -> bool:
    """Print the CPU time of docker-compose.yml's containers and of its nodes. Return whether it meets the target.

    A container's cost includes its parent process, which runs the health checks. The engine's daemons are left out.
    """
    project = f"fencepost-bench-{os.getpid()}"
    with tempfile.TemporaryDirectory() as directory, running_project(project, Path(directory), image):
        containers = open_engine().containers.list(filters={"label": f"com.docker.compose.project={project}"})
        inits = [psutil.Process(container.attrs["State"]["Pid"]) for container in containers]
        nodes = Peer(project, "", tuple(node.pid for init in inits for node in init.children()))

        def used_s() -> tuple[float, float]:
            # The first four are the user and system times of a process, and of its children that have ended.
            return processor_s(nodes), sum(sum(each.cpu_times()[:4]) for one in inits for each in (one, one.parent()))

        time.sleep(SETTLE_S)
        before = used_s()
        time.sleep(IDLE_S)
        of_nodes, of_checks = ((new - old) / IDLE_S for old, new in zip(before, used_s(), strict=True))
    ratio = (of_nodes + of_checks) / of_nodes
    print(f"Of a core: nodes {of_nodes:.1%}, checks {of_checks:.1%}, ratio {ratio:.2f} (target: {IDLE_RATIO_MAX})")
    return ratio <= IDLE_RATIO_MAX


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measure", choices=["start", "idle"])
    parser.add_argument("image", nargs="?", default=IMAGE)
    parser.add_argument("--repeats", type=int, default=5, help="starts of each broker")
    given = parser.parse_args()
    is_met = compare_starts(given.repeats) if given.measure == "start" else compare_idle(given.image)
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main())
