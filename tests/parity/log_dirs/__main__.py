"""Records the schedules on Apache Kafka, in about four minutes: `python -m tests.parity.log_dirs [NAME...]`.

A directory fails as in Kafka's own tests: a file takes its place.
"""

import asyncio
import shutil
import sys
import tempfile
from itertools import groupby
from pathlib import Path

import yaml
from tests.doubles.apache_kafka import StandaloneKafka
from tests.parity.log_dirs.driver import BROKERS, Driver
from tests.parity.log_dirs.schedules import SCHEDULES

from fencepost.lab.targets.kafka.cluster import free_ports
from fencepost.lab.targets.kafka.distribution import VERSION, find_distribution
from fencepost.lab.targets.kafka.node import KafkaNode

_HEADER = f"# Recorded on Apache Kafka {VERSION} by `python -m tests.parity.log_dirs`. Do not edit.\n"


class KafkaDriver(Driver):
    def __init__(self, directory, configs):
        super().__init__()
        self._nodes = {
            name: KafkaNode(node_id, directory / name, *free_ports(2), ("controller" if name == "c1" else "broker",))
            for name, node_id in {"c1": 101, **BROKERS}.items()
        }
        self.cluster = StandaloneKafka(find_distribution(), directory, configs=configs, nodes=[*self._nodes.values()])

    def address(self, broker):
        return self._nodes[broker].address

    def is_running(self, broker):
        return self.cluster.pid(self._nodes[broker]) is not None

    def own_path(self, broker, directory):
        return str(self.cluster.log_directories(self._nodes[broker]).get(directory, directory))

    async def change(self, verb, broker, *directory):
        if directory:
            _change_directory(verb, Path(self.own_path(broker, *directory)))
        else:
            await asyncio.to_thread(getattr(self.cluster, f"{verb}_node"), self._nodes[broker])


def _change_directory(verb, path):
    away = path.with_name(f"{path.name}.away")
    if verb == "fail":
        path.rename(away)
        path.touch()
    elif verb == "repair":
        path.unlink()
        away.rename(path)
    else:
        shutil.rmtree(path)


def main():
    for configs, names in groupby(sys.argv[1:] or SCHEDULES, key=lambda name: SCHEDULES[name][0]):
        with tempfile.TemporaryDirectory() as scratch:
            driver = KafkaDriver(Path(scratch).resolve(), configs)
            try:
                driver.cluster.start()
                asyncio.run(_record(driver, list(names)))
            finally:
                driver.cluster.stop()


async def _record(driver, names):
    for name in names:
        notes = await driver.run(SCHEDULES[name][1])
        text = yaml.safe_dump(notes, sort_keys=False, default_flow_style=None, width=120)
        (Path(__file__).parent / "recorded" / f"{name}.yaml").write_text(_HEADER + text)
        print(f"recorded {name}", flush=True)


if __name__ == "__main__":
    main()
